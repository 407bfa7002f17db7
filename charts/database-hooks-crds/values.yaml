# The CRDs have a separate chart because Helm never upgrades a crds/ directory. Uninstalling keeps
# them, because deleting a CRD deletes every object of its kind.

# Labels for every object. They change no label that the chart sets.
commonLabels: {}

# PostgreSQLInstance, PostgreSQLTenant and PostgreSQLLogin.
postgresql: true

# DruidIngestion. If druid-operator is installed, its release owns this CRD: leave this disabled and
# apply crds/druidingestions.druid.apache.org.yaml with kubectl.
druid: false

# PostgresCluster. Never enable this if PGO or another operator provides the CRD. See crds/init-sql.
initSql: false

# A ValidatingAdmissionPolicy and its binding, with which kubectl warns about a mistyped annotation
# on any of these kinds. It rejects nothing, and uninstalling removes it. Disable this if the
# installer may not manage those two cluster-scoped kinds.
optionWarnings: true
