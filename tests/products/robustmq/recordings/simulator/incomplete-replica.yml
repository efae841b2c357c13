robustmq:
  versions-differ: unchecked
  known-defects: unchecked
  incomplete-replica:
    warning: 10.77.241.13
    evidence:
    - the node stores 34 tenants, but 10.77.241.11 stores 42
    - the node stores 34 tenants, but 10.77.241.12 stores 42
    blocks_restarts: true
