-- The distinct logins of the current sessions, the roles that can have sessions, and the databases.
WITH RECURSIVE sessions AS (
    SELECT DISTINCT
        host(a.client_addr) AS address,
        a.usename AS role,
        a.datname AS database,
        coalesce(s.ssl, FALSE) AS tls,
        CASE WHEN a.datname IS NULL OR a.application_name ~ '^(Patroni|raftfleet)' THEN a.application_name END AS application
    FROM pg_stat_activity AS a
    LEFT JOIN pg_stat_ssl AS s ON a.pid = s.pid
    WHERE
        a.backend_type IN ('client backend', 'walsender')
        AND a.usename IS NOT NULL
        AND (a.client_addr IS NOT NULL OR a.usename <> session_user)
    LIMIT 5001
),

roles AS (
    SELECT oid, rolname, rolcanlogin, rolvaliduntil, rolpassword
    FROM pg_authid
    WHERE rolcanlogin OR rolname IN (SELECT sessions.role FROM sessions)
    ORDER BY rolname IN (SELECT sessions.role FROM sessions) DESC, oid ASC
    LIMIT 5000
),

-- pg_has_role would count a superuser as a member of every role, which pg_hba.conf does not.
memberships AS (
    SELECT oid AS member, oid AS roleid FROM roles
    UNION
    SELECT m.member, g.roleid FROM memberships AS m INNER JOIN pg_auth_members AS g ON m.roleid = g.member
),

role_groups AS (
    SELECT member, json_agg(pg_get_userbyid(roleid)) AS names FROM memberships GROUP BY member
)

SELECT json_build_object(
    'sessions', (SELECT coalesce(json_agg(sessions), '[]') FROM sessions),
    'roles', (
        SELECT json_object_agg(r.rolname, json_build_object(
            'groups', g.names,
            'can_login', r.rolcanlogin,
            'is_expired', coalesce(r.rolvaliduntil < now(), FALSE),
            'verifier', CASE WHEN r.rolpassword IS NULL THEN '' WHEN r.rolpassword ~ '^md5' THEN 'md5' ELSE 'scram' END
        ))
        FROM roles AS r INNER JOIN role_groups AS g ON r.oid = g.member
    ),
    'databases', array(SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate ORDER BY oid LIMIT 1000)
);
