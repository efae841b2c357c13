-- PostgreSQL's settings and its library directory, locales and tablespaces.
-- Settings that can hold a password, and those of extensions, are omitted.
SELECT
    json_object_agg(name, current_setting(name))::jsonb
    || jsonb_build_object('libraries', (SELECT c.setting FROM pg_config AS c WHERE c.name = 'PKGLIBDIR'))
    || jsonb_build_object('locales', ARRAY(SELECT DISTINCT unnest(ARRAY[d.datcollate, d.datctype]) FROM pg_database AS d WHERE d.datallowconn))
    || jsonb_build_object('tablespaces', ARRAY(SELECT 'pg_tblspc/' || t.oid FROM pg_tablespace AS t WHERE t.spcname !~ '^pg_'))
FROM pg_settings
WHERE name !~ '_command$|conninfo|pass|[.]';
