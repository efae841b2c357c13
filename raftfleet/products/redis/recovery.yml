# A replica retries its synchronization every second.
fatal:
  - ^Unable to AUTH to (MASTER|PRIMARY).*(WRONGPASS|password)
  - ^(MASTER|PRIMARY) aborted replication with an error. -?(NOAUTH|NOPERM)
  - ^Unexpected reply to PSYNC from (master|primary). -(NOAUTH|NOPERM)
  - ^Opening the temp file needed for .* (Permission denied|Read-only file system)
  - ^Can't handle RDB format version
rebuild: >-
  stop the server, move its RDB and AOF files away, and start it with `replicaof` set to the current master
