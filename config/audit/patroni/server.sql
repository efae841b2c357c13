-- PostgreSQL's settings and its library directory. Settings that can hold a password, and those of extensions, are omitted.
SELECT
    json_object_agg(name, current_setting(name))::jsonb
    || jsonb_build_object('libraries', (SELECT c.setting FROM pg_config AS c WHERE c.name = 'PKGLIBDIR'))
FROM pg_settings
WHERE name !~ '_command$|conninfo|pass|[.]';
