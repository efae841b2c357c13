rebuild: >-
  run `etcdctl member remove ID`, stop the member and rename its data directory. Then run `etcdctl member add NAME --peer-urls=URL`,
  and start it with the printed settings
