-- The distinct logins of the sessions that begin within 3 s, because a client can connect for a single statement.
-- The argument of pg_stat_get_activity is always null. It depends on the row, so that each row takes a new sample.
WITH RECURSIVE samples (number, sessions) AS (
    SELECT 0, NULL::jsonb
    UNION ALL
    SELECT
        samples.number + length(pg_sleep(0.002)::text || pg_stat_clear_snapshot()::text) + 1,
        (
            SELECT jsonb_agg(DISTINCT jsonb_build_object(
                'address', host(a.client_addr), 'role', r.rolname, 'database', d.datname, 'tls', a.ssl
            ))
            FROM pg_stat_get_activity(nullif(samples.number, samples.number)) AS a
            INNER JOIN pg_roles AS r ON a.usesysid = r.oid
            INNER JOIN pg_database AS d ON a.datid = d.oid
            WHERE
                a.backend_type = 'client backend'
                AND a.backend_start > now()
                AND a.application_name !~ '^(Patroni|raftfleet)'
                AND (a.client_addr IS NOT NULL OR r.rolname <> session_user)
        )
    FROM samples
    WHERE clock_timestamp() < now() + interval '3 s'
)

SELECT coalesce(jsonb_agg(DISTINCT logins.login), '[]')
FROM samples, jsonb_array_elements(samples.sessions) AS logins (login);
