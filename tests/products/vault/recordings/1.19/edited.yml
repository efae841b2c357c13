vault:
  quorum-in-one-zone: unchecked
  start-would-fail: unchecked
  start-at-risk: unchecked
  start-at-risk-after-reboot: unchecked
  missing-file:
    critical: 10.77.219.11
    evidence:
    - /opt/vault/tls/gone.key does not exist
    refuses: restart
    blocks_restarts: true
  invalid-configuration:
    critical: 10.77.219.13
    evidence:
    - the braces in the configuration do not match
    refuses: restart
    blocks_restarts: true
  seal-changed:
    critical: 10.77.219.12
    evidence:
    - the node runs with Shamir, but its configuration selects auto-unseal
    refuses: restart
    blocks_restarts: true
  node-id-changed:
    critical: 10.77.219.11
    evidence:
    - '`node_id` is other, but the cluster''s servers are vault-n1, vault-n3, vault-n2'
    refuses: restart
    blocks_restarts: true
  audit-file-not-writable:
    critical: 10.77.219.12, 10.77.219.13
    evidence:
    - vault cannot create or write /var/log/audit log/vault/audit.log
    refuses: failover
    blocks_restarts: true
  settings-differ:
    warning: 10.77.219.11, 10.77.219.12, 10.77.219.13
    evidence:
    - seal is Shamir on 10.77.219.11, 10.77.219.13; auto-unseal on 10.77.219.12
    - the content of plugin_directory is database on 10.77.219.11; empty on 10.77.219.12, 10.77.219.13
    fix_restarts: true
  manual-unseal:
    warning: 10.77.219.11, 10.77.219.12, 10.77.219.13
    evidence:
    - the node has a Shamir seal, and needs 2 unseal keys after every start
    fix_restarts: true
  configuration-changed:
    warning: 10.77.219.11, 10.77.219.12, 10.77.219.13
    evidence:
    - /etc/vault.d/vault.hcl was changed after the node started
    fix_restarts: true
  api-address-loopback:
    warning: 10.77.219.12
    evidence:
    - '`api_addr` is https://127.0.0.1:8300'
    fix_restarts: true
  single-audit-device:
    warning: 10.77.219.11, 10.77.219.12, 10.77.219.13
    evidence:
    - the only audit device is file/
