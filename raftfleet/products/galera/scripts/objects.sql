-- Lists the databases and tables as one JSON array per line. It waits for no lock.
SET lock_wait_timeout = 0;

-- These two queries read only directories.
SELECT JSON_ARRAY('database', schema_name) AS line
FROM information_schema.schemata
WHERE schema_name NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema');

SET STATEMENT max_statement_time = 3 FOR
SELECT JSON_ARRAY('table', table_schema, table_name) AS line
FROM information_schema.tables
WHERE table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema');

-- Reading TABLE_ROWS opens each table. Many tables would flush the table cache, and these engines would contact other servers.
SET @opens_tables = (SELECT FOUND_ROWS() <= 1000 AND NOT EXISTS (
    SELECT 1 FROM information_schema.engines WHERE engine IN ('CONNECT', 'FEDERATED', 'S3', 'SPHINX', 'SPIDER')
));

SET STATEMENT max_statement_time = 3 FOR
SELECT JSON_ARRAY(
    'status', table_schema, table_name, engine, table_rows, data_length, IF(engine IS NULL, table_comment, '')
) AS line
FROM information_schema.tables
WHERE @opens_tables AND table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') AND table_type <> 'VIEW';

-- This also fails for a user without global privileges, whose list would be incomplete.
SET STATEMENT max_statement_time = 3 FOR
SELECT JSON_ARRAY(
    'status', database_name, SUBSTRING_INDEX(table_name, '#P#', 1), 'InnoDB', SUM(n_rows), SUM(clustered_index_size) * @@innodb_page_size, ''
) AS line
FROM mysql.innodb_table_stats
WHERE NOT @opens_tables
GROUP BY database_name, SUBSTRING_INDEX(table_name, '#P#', 1);

-- Each node has its own estimates, and a restart replaces them with the saved estimates.
SELECT JSON_ARRAY('epoch', HEX(CRC32(CONCAT(@@hostname, @@port, @opens_tables, UNIX_TIMESTAMP() - variable_value)) DIV 256)) AS line
FROM information_schema.global_status
WHERE variable_name = 'UPTIME';

-- This releases the metadata locks if the server's default is autocommit = OFF.
COMMIT;
SET lock_wait_timeout = DEFAULT;
