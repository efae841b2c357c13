defects:
  Expected first catchup entry to be a snapshot and peerstate: >-
    a known defect of NATS makes a former leader discard its unreplicated entries one at a time, which can take minutes
rebuild: >-
  check that every stream has a current replica elsewhere. Stop the server, rename the directory `jetstream` in its `store_dir`, and
  start it with the same `server_name`
