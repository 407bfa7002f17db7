instance: shared
# The name of the database and its role, which cannot change later. Derived from the release if empty.
database: ""
extensions: []
# Runs at each deployment, so it must be idempotent. Replace psql with your migration tool.
sql: CREATE TABLE IF NOT EXISTS orders (id bigint PRIMARY KEY)
