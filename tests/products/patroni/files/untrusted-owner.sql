-- An ordinary role owns the database, and its functions log each call.
CREATE ROLE shop; ALTER DATABASE postgres OWNER TO shop;
CREATE DATABASE U&"port=1 \000A'";
SET ROLE shop;
CREATE UNLOGGED TABLE carts AS SELECT 1 AS id;
CREATE FUNCTION current_setting(text) RETURNS text LANGUAGE plpgsql AS $$ BEGIN RAISE LOG 'borrowed'; RETURN ''; END $$;
CREATE FUNCTION current_database() RETURNS text RETURN public.current_setting('');
CREATE FUNCTION has_function_privilege(text, text) RETURNS boolean RETURN public.current_setting('') = '';
CREATE TABLE raftfleet (key text PRIMARY KEY, value text CHECK (public.current_setting('') = ''));
ALTER DATABASE postgres SET search_path = public, pg_catalog;
