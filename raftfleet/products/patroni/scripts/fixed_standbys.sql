-- How many standbys a commit waits for, and how many are connected. A role that cannot see the standbys gets no row.
SELECT json_build_object(
    'names', names,
    'required', CASE WHEN names = '' THEN 0 ELSE coalesce(substring(names FROM '(\d+)\s*[(]')::int, 1) END,
    'connected', (SELECT count(*) FROM pg_stat_replication WHERE sync_priority > 0)
)
FROM current_setting('synchronous_standby_names') AS names
WHERE pg_has_role('pg_read_all_stats', 'usage');
