"""The condition reasons besides Ready and Reconciling. Alerts and scripts depend on them."""

INVALID_SPEC = "InvalidSpec"
IMMUTABLE_FIELD = "ImmutableField"
DEPENDENCY_UNAVAILABLE = "DependencyUnavailable"
INSTANCE_NOT_READY = "InstanceNotReady"
CONFLICT = "Conflict"
PROVISIONING_FAILED = "ProvisioningFailed"
CREDENTIAL_PROJECTION_FAILED = "CredentialProjectionFailed"
TENANT_NOT_READY = "TenantNotReady"

FAILURES = frozenset({CONFLICT, DEPENDENCY_UNAVAILABLE, PROVISIONING_FAILED})
