vault:
  node-sealed:
    critical: 10.77.219.12
    evidence:
    - the node is sealed
    refuses: node-loss
    blocks_restarts: true
  autopilot-unhealthy:
    critical: 10.77.219.11, 10.77.219.12, 10.77.219.13
    evidence:
    - the server vault-n2 is unhealthy, and the failure tolerance of the 3 voters is 0
    refuses: node-loss
    blocks_restarts: true
  manual-unseal:
    warning: 10.77.219.11, 10.77.219.12, 10.77.219.13
    evidence:
    - the node has a Shamir seal, and needs 2 unseal keys after every start
    fix_restarts: true
