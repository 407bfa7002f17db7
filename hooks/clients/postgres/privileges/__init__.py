"""A login's privileges in its Tenant's database: read (catalog), diff (plan), apply (owner)."""
