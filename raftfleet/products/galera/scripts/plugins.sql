-- Lists the libraries in mysql.plugin that the running server has loaded.
SELECT DISTINCT CONCAT('library=', dl) AS line
FROM mysql.plugin
WHERE CAST(dl AS BINARY) IN (SELECT CAST(loaded.plugin_library AS BINARY) FROM information_schema.plugins AS loaded);
