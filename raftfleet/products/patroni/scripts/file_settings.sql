-- The settings whose next value differs from the running value, and the errors in PostgreSQL's configuration files.

-- Reading pg_file_settings sets `pending_restart` in this session. That separates a value that needs a restart from an
-- invalid value, because both have the same error.
SELECT count(*) FROM pg_file_settings \gset

WITH files AS (
    SELECT
        f.*, s.pending_restart, s.setting AS raw, s.vartype, s.source,
        CASE WHEN s.name IS NOT NULL THEN current_setting(s.name) END AS running
    FROM pg_file_settings AS f
    LEFT JOIN pg_settings AS s ON lower(f.name) = lower(s.name)
),

changed AS (
    -- Changes that need a restart.
    SELECT
        name,
        current_setting(name) AS running,
        coalesce(
            (SELECT setting FROM files WHERE lower(files.name) = lower(s.name) ORDER BY seqno DESC LIMIT 1),
            'the default'
        ) AS next
    FROM pg_settings AS s
    WHERE pending_restart
    UNION ALL
    -- Changes since the last reload.
    SELECT name, running, setting
    FROM files
    WHERE
        applied
        AND source IN ('default', 'configuration file')
        AND lower(setting) NOT IN (lower(raw), lower(running))
        AND (vartype <> 'bool' OR (setting ~* '^(on|t|y|1)') <> (raw = 'on'))
        AND (pg_stat_file(sourcefile)).modification > pg_conf_load_time()
),

classified AS (
    SELECT name, running, next, name ~ 'command|conninfo|pass|secret|key$|token' AS is_secret FROM changed
),

masked AS (
    SELECT
        name,
        CASE WHEN is_secret THEN 'different' ELSE coalesce(nullif(running, ''), 'empty') END AS running,
        CASE WHEN is_secret THEN 'changed' ELSE coalesce(nullif(next, ''), 'empty') END AS next
    FROM classified
),

errors AS (
    SELECT
        concat(sourcefile, ' line ', sourceline, ': ', name || ': ', error) AS text,
        sourcefile = current_setting('config_file') AS generated,
        NULL AS line
    FROM files
    WHERE error IS NOT NULL AND pending_restart IS NOT TRUE AND error !~ 'without restarting'
    UNION ALL
    SELECT
        concat(current_setting('hba_file'), ' line ', line_number, ': ', error) AS text,
        FALSE AS generated,
        split_part(pg_read_file(current_setting('hba_file')), chr(10), line_number) AS line
    FROM pg_hba_file_rules
    WHERE error IS NOT NULL AND error !~ 'cannot match'
)

SELECT json_build_object(
    'running', (SELECT coalesce(json_object_agg(name, running), '{}') FROM masked),
    'next', (SELECT coalesce(json_object_agg(name, next), '{}') FROM masked),
    'values', (SELECT json_object_agg(name, setting ORDER BY seqno) FROM files WHERE name IS NOT NULL),
    'written', (
        SELECT json_object_agg(name, setting) FROM files WHERE sourcefile = current_setting('config_file') AND raw IS NOT NULL
    ),
    'errors', (SELECT coalesce(json_agg(errors), '[]') FROM errors)
);
