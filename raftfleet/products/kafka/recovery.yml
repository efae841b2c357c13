rebuild: >-
  check that every partition has an in-sync replica elsewhere. Stop the node, rename its log directories, run `kafka-storage.sh format`
  with the cluster's ID, and start it. A controller in a dynamic quorum also has to be removed and added with `kafka-metadata-quorum.sh`
