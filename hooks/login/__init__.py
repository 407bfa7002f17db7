"""PostgreSQLLogin: an account with read-only or read-write privileges in a Tenant's database."""
