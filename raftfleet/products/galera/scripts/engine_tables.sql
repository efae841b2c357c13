-- Lists the tables whose storage engine Galera does not replicate by default.
SET STATEMENT max_statement_time = 6 FOR
SELECT CONCAT('table=', table_schema, '.', table_name, '=', engine) AS line
FROM information_schema.tables
WHERE
    table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
    AND table_type <> 'TEMPORARY'
    AND engine IN ('MyISAM', 'Aria', 'MEMORY', 'ARCHIVE', 'CSV', 'ROCKSDB')
LIMIT 1000;

-- This fails for a user without global privileges, whose list would be incomplete.
SELECT 'complete' FROM mysql.db LIMIT 0;
