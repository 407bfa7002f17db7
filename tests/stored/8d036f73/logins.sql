-- The privileges that this commit granted to its PostgreSQLLogins.

\connect orders
SET ROLE orders;
GRANT CONNECT ON DATABASE orders TO orders_reader;
GRANT USAGE ON SCHEMA public TO orders_reader;
ALTER DEFAULT PRIVILEGES GRANT USAGE ON SCHEMAS TO orders_reader;
ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO orders_reader;
ALTER DEFAULT PRIVILEGES GRANT SELECT ON SEQUENCES TO orders_reader;

-- A migration has created what the Custom logins list, and this commit has granted it.
CREATE SCHEMA reporting CREATE TABLE daily ();
CREATE TABLE outbox (id int GENERATED ALWAYS AS IDENTITY);
GRANT CONNECT, TEMPORARY ON DATABASE orders TO orders_relay;
GRANT USAGE ON SCHEMA public, reporting TO orders_relay;
GRANT SELECT ON reporting.daily TO orders_relay;
GRANT SELECT, INSERT, UPDATE, DELETE ON outbox TO orders_relay;
ALTER DEFAULT PRIVILEGES IN SCHEMA reporting GRANT SELECT ON TABLES TO orders_relay;
ALTER DEFAULT PRIVILEGES IN SCHEMA reporting GRANT SELECT ON SEQUENCES TO orders_relay;
CREATE SCHEMA api;
CREATE FUNCTION api.place_order() RETURNS int LANGUAGE sql AS 'SELECT 1';
REVOKE EXECUTE ON FUNCTION api.place_order FROM PUBLIC;
CREATE TABLE users (id int, name text, secret text);
GRANT CONNECT ON DATABASE orders TO orders_shop;
GRANT USAGE ON SCHEMA api, public TO orders_shop;
GRANT EXECUTE ON FUNCTION api.place_order TO orders_shop;
GRANT SELECT (id, name) ON users TO orders_shop;

\connect monthly_reports
SET ROLE monthly_reports_owner;
GRANT CONNECT, TEMPORARY ON DATABASE monthly_reports TO monthly_reports_worker;
GRANT USAGE ON SCHEMA public TO monthly_reports_worker;
ALTER DEFAULT PRIVILEGES GRANT USAGE ON SCHEMAS TO monthly_reports_worker;
ALTER DEFAULT PRIVILEGES GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO monthly_reports_worker;
ALTER DEFAULT PRIVILEGES GRANT SELECT, USAGE, UPDATE ON SEQUENCES TO monthly_reports_worker;
