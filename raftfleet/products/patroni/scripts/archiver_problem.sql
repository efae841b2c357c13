-- How the archiver is failing now, or an empty string.
WITH ready AS (SELECT left(name, -6) AS name, modification FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'),

waiting AS (SELECT count(*) AS files, min(modification) AS since FROM ready),

archiver AS (SELECT max(backend_start) AS started FROM pg_stat_activity WHERE backend_type = 'archiver')

SELECT to_json(CASE
    WHEN current_setting('archive_mode') = 'off' OR (pg_is_in_recovery() AND current_setting('archive_mode') = 'on') OR files = 0
        THEN ''
    -- A failure counts only while its file still waits.
    WHEN last_failed_time > greatest(last_archived_time, pg_postmaster_start_time()) AND last_failed_wal IN (SELECT name FROM ready)
        THEN 'the last attempt to archive ' || last_failed_wal || ' failed'
    -- If the shell cannot run the command, the archiver exits without counting a failure. It is listed since PostgreSQL 14.
    WHEN started IS NULL AND current_setting('server_version_num')::int >= 140000 AND since < now() - interval '2 s'
        THEN 'the archiver has failed and exited, as it does if the program of archive_command is missing'
    WHEN greatest(since, last_archived_time, started, pg_postmaster_start_time()) < now() - interval '1 min' AND started IS NOT NULL
        THEN 'the archiver has failed to archive any file for more than a minute'
    ELSE ''
END)
FROM pg_stat_archiver, waiting, archiver;
