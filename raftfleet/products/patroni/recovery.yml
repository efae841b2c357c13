# Patroni keeps running, and retries a start of PostgreSQL or a rewind in every loop.
fatal:
  - ^could not (load|access) (server certificate|root certificate|private key) file
  - ^private key file .* (has group or world access|must be owned by)
  - ^could not load (\S*pg_hba\.conf|library)
  - ^could not access file "[^$"]+". No such file    # in `shared_preload_libraries`. A function's library begins with $libdir
  - ^configuration file .* contains errors
  - ^data directory .* has (invalid permissions|wrong ownership)
  - ^(could not locate a valid checkpoint record|database files are incompatible with server)
  - could not connect to the primary server.*(password authentication failed|no pg_hba\.conf entry)
  - ^Failed to rewind from health?y
rebuild: run `patronictl reinit CLUSTER MEMBER` with the names from `patronictl list`
