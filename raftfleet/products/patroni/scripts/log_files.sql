SELECT CASE current_setting('logging_collector') WHEN 'on' THEN
CASE WHEN current_setting('log_directory') NOT LIKE '/%' THEN current_setting('data_directory') || '/' ELSE '' END
|| current_setting('log_directory') || '/' || regexp_replace(current_setting('log_filename'), '%[A-Za-z]', '*', 'g')
ELSE 'output' END;
