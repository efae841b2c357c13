-- The entries of pg_hba.conf in their order. Their options can hold passwords, so only `clientcert` is selected.
SELECT json_build_object(
    'entries', (
        SELECT coalesce(json_agg(json_build_object(
            'type', type,
            'databases', database,
            'users', user_name,
            'address', address,
            'netmask', netmask,
            'method', auth_method,
            'needs_certificate', array_to_string(options, ' ') ~ '(^| )clientcert='
        ) ORDER BY position), '[]')
        FROM (SELECT *, row_number() OVER () AS position FROM pg_hba_file_rules) AS entries
    ),
    'is_loaded', (pg_stat_file(current_setting('hba_file'))).modification <= pg_conf_load_time(),
    'tls', current_setting('ssl') = 'on'
);
