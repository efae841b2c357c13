-- Lists the row counts that InnoDB has saved for each table and partition. A restart keeps them. It opens none of the user's tables.
SET STATEMENT max_statement_time = 3, lock_wait_timeout = 0 FOR
SELECT JSON_ARRAY('saved', database_name, table_name, n_rows) AS line
FROM mysql.innodb_table_stats;

-- This releases the metadata lock if the server's default is autocommit = OFF.
COMMIT;
