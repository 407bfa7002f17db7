"""PostgreSQLTenant: an account whose role owns a database."""
