"""PostgreSQLTenant: a database and its owner's account (role, password and Secret)."""
