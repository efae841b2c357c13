-- Lists the appliers that have been waiting for a lock, and the transactions whose rollback would take long.
SELECT CONCAT('applier=', state) AS line
FROM information_schema.processlist
WHERE user = 'system user' AND command NOT LIKE 'Slave%' AND state LIKE 'Waiting for %lock' AND time >= 10;

-- This fails without the privilege PROCESS, which both lists need.
SELECT CONCAT('transaction=', trx_mysql_thread_id) AS line
FROM information_schema.innodb_trx
WHERE trx_rows_modified >= 1000000;
