-- The status of the WAL receiver. Its row has no status for a role without pg_read_all_stats.
SELECT to_json(CASE
    WHEN NOT pg_is_in_recovery() THEN 'primary'
    WHEN pg_is_wal_replay_paused() THEN 'paused in its replay'
    ELSE coalesce((SELECT coalesce(status, 'streaming') FROM pg_stat_wal_receiver), 'not connected')
END);
