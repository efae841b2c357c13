-- Lists checksums of each table's columns and indexes, and the sequences, as one JSON array per line. It waits for no lock.
SET lock_wait_timeout = 0, group_concat_max_len = 1048576, max_statement_time = 3, @is_small = NULL, @sequences = NULL;

-- Many tables would flush the cache of table definitions, and these engines could contact other servers.
SET @is_small = (
    SELECT COUNT(table_name) <= 1000 FROM information_schema.tables
    WHERE table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
) AND NOT EXISTS (SELECT 1 FROM information_schema.engines WHERE engine IN ('CONNECT', 'FEDERATED', 'S3', 'SPHINX', 'SPIDER'));

SELECT JSON_ARRAY('table', table_schema, table_name) AS line
FROM information_schema.tables
WHERE @is_small AND table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema');

SELECT JSON_ARRAY('part', table_schema, table_name, SUM(CRC32(CONCAT_WS(
    ' ', ordinal_position, column_name, column_type, is_nullable, column_default, collation_name, extra, generation_expression
)))) AS line
FROM information_schema.columns
WHERE @is_small AND table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
GROUP BY BINARY table_schema, BINARY table_name;

SELECT JSON_ARRAY('part', table_schema, table_name, SUM(CRC32(CONCAT_WS(' ', index_name, seq_in_index, column_name, non_unique)))) AS line
FROM information_schema.statistics
WHERE @is_small AND table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
GROUP BY BINARY table_schema, BINARY table_name;

-- LASTVAL changes nothing. It makes the statement fail if a view, which could run a user's code, has replaced the sequence.
-- Galera replicates only InnoDB's sequences.
SET @sequences = (
    SELECT GROUP_CONCAT(
        'SELECT JSON_ARRAY(''sequence'', _utf8mb4 0x', HEX(table_schema), ', _utf8mb4 0x', HEX(table_name),
        ', next_not_cached_value, start_value, increment, cache_size, cycle_option, LASTVAL(', name, ')) FROM ', name SEPARATOR ' UNION ALL '
    )
    FROM (
        SELECT table_schema, table_name, CONCAT('`', REPLACE(table_schema, '`', '``'), '`.`', REPLACE(table_name, '`', '``'), '`') AS name
        FROM information_schema.tables
        WHERE @is_small AND table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
            AND table_type = 'SEQUENCE' AND engine = 'InnoDB'
    ) AS names
);
EXECUTE IMMEDIATE COALESCE(@sequences, 'DO 0');

-- A rename keeps InnoDB's table ID, which differs between the nodes. The handler covers a user without the privilege PROCESS.
EXECUTE IMMEDIATE 'BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR SQLEXCEPTION DO 0;
SELECT JSON_ARRAY(''id'', name, CONCAT(HEX(CRC32(CONCAT(@@hostname, @@port))), ''-'', table_id)) AS line
FROM information_schema.innodb_sys_tables WHERE @is_small; END';

SELECT JSON_ARRAY('end', @is_small, @@auto_increment_increment) AS line;
COMMIT;
SET lock_wait_timeout = DEFAULT, group_concat_max_len = DEFAULT, max_statement_time = DEFAULT;
