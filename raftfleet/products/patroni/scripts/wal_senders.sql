-- The WAL senders with their positions. A shutdown waits until `confirmed` has reached `sent`.
WITH senders AS (
    SELECT
        r.pid, r.application_name, r.state, s.slot_name, s.slot_type, a.wait_event,
        coalesce(host(r.client_addr), 'the local socket') AS client,
        coalesce(r.sent_lsn - '0/0', 0) AS sent,
        coalesce(r.write_lsn - '0/0', 0) AS received,
        coalesce(r.flush_lsn - '0/0', r.write_lsn - '0/0', 0) AS confirmed,
        coalesce(extract(EPOCH FROM r.flush_lag), 0) AS confirmation_lag,
        to_jsonb(r.*) ->> 'reply_time' AS reply_time -- since PostgreSQL 12
    FROM pg_stat_replication AS r
    LEFT JOIN pg_replication_slots AS s ON r.pid = s.active_pid
    LEFT JOIN pg_stat_activity AS a ON r.pid = a.pid
)

SELECT json_build_object(
    'time', extract(EPOCH FROM clock_timestamp()),
    'timeout', (SELECT setting::int / 1000.0 FROM pg_settings WHERE name = 'wal_sender_timeout'),
    'senders', (SELECT coalesce(json_agg(senders), '[]') FROM senders)
);
