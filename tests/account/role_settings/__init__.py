"""The annotation role-settings."""
