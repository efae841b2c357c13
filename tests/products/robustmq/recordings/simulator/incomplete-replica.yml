robustmq:
  versions-differ: unchecked
  known-defects: unchecked
  incomplete-replica:
    critical: 10.77.47.13
    evidence:
    - 10.77.47.13 has 11 tenants in the metadata, but 10.77.47.11 and 10.77.47.12 have 20 tenants at the same applied index 77 of the voters 1,
      2, 3
    refuses: node-loss, failover
    blocks_restarts: true
