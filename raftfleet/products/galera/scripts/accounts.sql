-- Lists the accounts, and checksums of their grants, as one JSON array per line. It selects no password hashes.
-- A state snapshot transfer replaces the default accounts that are named after the node's host.
-- The first SELECT of the union names its columns.
-- noqa: disable=AL03
SET STATEMENT max_statement_time = 3 FOR
SELECT JSON_ARRAY(
    'account', CONVERT(user USING utf8mb4), CONVERT(host USING utf8mb4), MAX(is_role), SUM(CRC32(privileges)),
    user IN ('', 'root') AND host = LOWER(@@hostname)
) AS line
FROM (
    SELECT user, host, JSON_CONTAINS(priv, 'true', '$.is_role') IS TRUE AS is_role, BINARY CONCAT_WS(
        ' ', JSON_VALUE(priv, '$.access'), JSON_CONTAINS(priv, 'true', '$.account_locked') IS TRUE, NULLIF(JSON_VALUE(priv, '$.default_role'), '')
    ) AS privileges FROM mysql.global_priv
    UNION ALL
    SELECT user, host, NULL, BINARY CONCAT(
        db, select_priv, insert_priv, update_priv, delete_priv, create_priv, drop_priv, grant_priv, references_priv, index_priv, alter_priv,
        create_tmp_table_priv, lock_tables_priv, create_view_priv, show_view_priv, create_routine_priv, alter_routine_priv, execute_priv,
        event_priv, trigger_priv, delete_history_priv
    ) FROM mysql.db
    UNION ALL
    SELECT user, host, NULL, BINARY CONCAT_WS(' ', db, table_name, table_priv) FROM mysql.tables_priv
    UNION ALL
    SELECT user, host, NULL, BINARY CONCAT_WS(' ', db, table_name, column_name, column_priv) FROM mysql.columns_priv
    UNION ALL
    SELECT user, host, NULL, BINARY CONCAT_WS(' ', db, routine_name, proc_priv) FROM mysql.procs_priv
    UNION ALL
    SELECT user, host, NULL, BINARY CONCAT_WS(' ', role, admin_option) FROM mysql.roles_mapping
) AS grants
GROUP BY user, host
HAVING MAX(is_role) IS NOT NULL;

COMMIT;
