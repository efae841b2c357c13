-- The extension and the external authentication methods with which failed logins can lock a role out.
WITH entries AS (
    SELECT database, user_name, auth_method
    FROM pg_hba_file_rules
    WHERE type <> 'local' AND auth_method IN ('ldap', 'pam', 'radius', 'bsd')
)

SELECT jsonb_build_object(
    'max_auth_failure', current_setting('credcheck.max_auth_failure', TRUE),
    'external', array(SELECT to_jsonb(entries) FROM entries)
);
