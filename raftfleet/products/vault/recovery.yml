rebuild: >-
  stop the server, run `vault operator raft remove-peer ID` on the active node and rename the server's data. Then start it, run
  `vault operator raft join ADDRESS` with the active node's address, and unseal it
