-- The settings that all nodes should have in common. A command can hold a password, so only its checksum is returned.
SELECT json_object_agg(
    name,
    CASE
        WHEN name LIKE '%command' AND setting NOT IN ('', '(disabled)')
            THEN 'a command with the checksum ' || left(encode(sha256(convert_to(setting, 'UTF8')), 'hex'), 4)
        ELSE current_setting(name)
    END
)
FROM pg_settings
WHERE name IN (
    'archive_mode', 'archive_command', 'archive_library', 'archive_timeout', 'fsync',
    'full_page_writes', 'synchronous_commit', 'wal_level', 'wal_log_hints', 'wal_keep_size', 'max_slot_wal_keep_size',
    'max_connections', 'max_wal_senders', 'max_replication_slots', 'max_prepared_transactions', 'max_locks_per_transaction',
    'max_worker_processes', 'shared_preload_libraries', 'shared_buffers', 'work_mem', 'ssl', 'TimeZone',
    'statement_timeout', 'default_transaction_isolation', 'default_transaction_read_only', 'autovacuum'
);
