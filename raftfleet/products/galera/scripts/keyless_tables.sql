-- Lists the InnoDB tables without a primary key.
SET STATEMENT max_statement_time = 6 FOR
SELECT CONCAT('table=', table_schema, '.', table_name) AS line
FROM (
    SELECT table_schema, table_name, 1 AS innodb, 0 AS keyed
    FROM information_schema.tables
    WHERE
        table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
        AND engine = 'InnoDB'
        AND table_type IN ('BASE TABLE', 'SYSTEM VERSIONED')
    UNION ALL
    SELECT table_schema, table_name, 0 AS innodb, 1 AS keyed
    FROM information_schema.columns
    WHERE
        table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
        AND column_key = 'PRI'
) AS tables_and_keys
GROUP BY table_schema, table_name
HAVING MAX(innodb) AND NOT MAX(keyed)
LIMIT 1000;

-- This fails for a user without global privileges, whose list would be incomplete.
SELECT 'complete' FROM mysql.db LIMIT 0;
