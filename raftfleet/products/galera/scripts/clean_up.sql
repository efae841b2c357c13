DELIMITER //
BEGIN NOT ATOMIC
IF NOT EXISTS (SELECT * FROM raftfleet.raftfleet USE INDEX (PRIMARY)) THEN
  IF EXISTS (SELECT 1 FROM information_schema.tables WHERE table_schema = 'raftfleet' AND BINARY table_name <> 'raftfleet'
    UNION SELECT 1 FROM information_schema.routines WHERE routine_schema = 'raftfleet'
    UNION SELECT 1 FROM information_schema.events WHERE event_schema = 'raftfleet')
  THEN DROP TABLE raftfleet.raftfleet; ELSE DROP DATABASE raftfleet; END IF;
END IF;
END//
DELIMITER ;
SELECT 'done';
