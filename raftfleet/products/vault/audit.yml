# The audit rules for Vault with integrated storage. docs/reference/audit-rules.md documents the keys.
#
# Limits of the audit and of the cluster state:
# - Standbys do not report their settings, so only changed files are reported. Only audit devices of the type `file` are checked.
# - Cloud KMS and PKCS #11 seals, seal tokens in files, and licenses are unchecked. The certificates of `retry_join` are not compared.
restart_procedure: >-
  begin only if `vault operator raft autopilot state` shows all servers as healthy and a failure tolerance of at least 1. A restarted node
  is sealed, so have enough unseal keys at hand, or check that the auto-unseal service works. Restart and unseal one node at a time, the
  active node last. After each node, wait until autopilot reports it as healthy, and do not continue otherwise. Requests fail for some
  seconds when the active node stops. Before an upgrade, take a snapshot and set `disable_mlock`, which Vault 1.20 and later require
recommendations_with_restart: [performance-multiplier]

facts:
  stored_membership: none    # see `autopilot-unhealthy`
  running_settings: none    # see `configuration-changed`
  peer_addresses:
    about: The `cluster_addr` of the other nodes, the addresses of `retry_join`, and that of a transit seal.
    function: vault.peer_addresses
  peer_tls: none    # Vault issues the certificates of its cluster port itself
  identities: Identities.literal(dict(node_id=next_node_id), 'node_id')
  start_requirements:
    about: >-
      The node's databases, files and listeners. With a transit seal, the node's user sends `GET /v1/auth/token/lookup-self` and
      `GET /v1/sys/internal/ui/mounts/MOUNT` with the seal's token to the seal's address.
    secret: true
    function: vault.start_requirements
    if_unknown: {environment: {}, data_directories: []}
  start_conflicts: {applies: running and not deployed, function: vault.start_conflicts}
  transit_seal: {secret: true, function: vault.transit_seal}

  # --- the configuration, in HCL or JSON ---------------------------------------------------------------------------------
  statements: {secret: true, function: vault.statements}
  assigned: {secret: true, function: vault.assigned}
  tls_statements: {secret: true, function: vault.tls_statements}
  certificate_files: {function: vault.certificate_files}
  required_files: {function: vault.required_files}
  tls_ports: "[ports.api] if Vault.serves_tls(tls_statements) else []"
  client_only_tls: {function: vault.client_only_tls}
  zone: assigned.autopilot_redundancy_zone | default(none)
  syntax: {secret: true, function: vault.syntax}
  config_error: {applies: files | length > 0, function: vault.config_error, value: answer or setting_error}
  setting_error: {function: vault.start_setting_error}
  sets_mlock:
    applies: files | length > 0
    value: "'disable_mlock' in statements | lower or next_environment.VAULT_DISABLE_MLOCK | default('') != ''"
  ignored_settings: {applies: not deployed, function: vault.ignored_settings}
  config_paths: {paths: files | list}
  next_api_address: next_environment.VAULT_API_ADDR | default(assigned.api_addr) | default('')
  next_node_id: next_environment.VAULT_RAFT_NODE_ID | default(assigned.node_id) | default('')
  next_seal: {applies: files | length > 0, function: vault.next_seal}
  next_seal_types: {function: vault.next_seal_types}
  plugins:
    applies: assigned.plugin_directory is defined
    as_node: true
    command: ls -- {{ assigned.plugin_directory | quote }}
    value: answer.split() | sort | join(', ') if status == 0 else ''
  plugin_checksums:
    applies: running and assigned.plugin_directory is defined
    as_node: true
    command: {file: scripts/plugin_checksums.sh, with: {directory: assigned.plugin_directory}}
    value: Vault.plugin_files(answer) if status == 0 else undef('sha256sum is not installed')
  plugin_catalog:
    about: The registered plugins. They and the mounts are read only if the node has a `plugin_directory`.
    ask: {api: {path: /v1/sys/plugins/catalog, headers: {X-Vault-Token: "{{ vault_token }}"}}}
    value: (answer | from_json).data.detailed    # `json` would mask the names under the key `secret`
    needs: "`vault_token` with `read` on sys/plugins/catalog"
  engine_plugins:
    ask: {api: {path: /v1/sys/mounts, headers: {X-Vault-Token: "{{ vault_token }}"}}}
    value: Vault.plugin_mounts(json.data, 'secret')
    needs: "`vault_token` with `read` on sys/mounts"
  auth_plugins:
    ask: {api: {path: /v1/sys/auth, headers: {X-Vault-Token: "{{ vault_token }}"}}}
    value: Vault.plugin_mounts(json.data, 'auth')
    needs: "`vault_token` with `read` on sys/auth"
  running_plugins:
    about: The commands of the plugins that the active node runs, by their checksums.
    applies: plugin_checksums
    on_leader: true
    command: {file: scripts/running_plugins.sh}
    value: Vault.running_plugins(answer) if status == 0 else undef('cannot inspect the processes of the plugins')
    needs: root
  start_changes:
    applies: plugin_checksums is not none
    function: vault.start_changes
    if_unknown: {plugin_catalog: null, running_plugins: null}
  shared_settings: {function: vault.shared_settings}

  # --- the running cluster -----------------------------------------------------------------------------------------------
  seal:
    ask: {api: /v1/sys/seal-status}
    value: Vault.seal(json)
  node_ids: {once: true, value: raft_addresses | list}
  raft_addresses:
    about: The address of each server in the Raft configuration, by its id.
    once: true
    ask: {api: {path: /v1/sys/storage/raft/configuration, headers: &token {X-Vault-Token: "{{ vault_token }}"}}}
    value: json.data.config.servers | items2dict(key_name='node_id', value_name='address')
    needs: "`vault_token` with `read` on sys/storage/raft/configuration"
  autopilot:
    once: true
    ask: {api: {path: /v1/sys/storage/raft/autopilot/state, headers: *token}}
    value: none if status == 404 else Vault.autopilot(json.data)    # autopilot is disabled
    needs: "`vault_token` with `read` on sys/storage/raft/autopilot/state"
  audit_table:
    secret: true
    once: true
    ask: {api: {path: /v1/sys/audit, headers: *token}}
    value: json.data
    needs: "`vault_token` with `read` and `sudo` on sys/audit"
  audit_devices:
    about: The paths of the enabled audit devices.
    once: true
    value: audit_table | list
  audit_files: audit_table.values() | map(attribute='options.file_path', default='') | select('match', '/(?!dev/)') | list
  runtime_paths: dict(audit_files | product(['write']))
  unwritable_audit_files:
    applies: audit_files
    as_node: true
    command:
      file: scripts/unwritable_files.sh
      with: {files: audit_files, executable_files: Vault.executable_files(audit_table)}
    value: Vault.unwritable_files(audit_files, answer.splitlines(), unit_access)
    if_unknown: {unit_access: {}}
  has_no_audit_device:
    about: Whether audit devices are enabled, and the node could write to none of them.
    value: audit_devices | length > 0 and (unwritable_audit_files or []) | length == audit_devices | length

  # --- the cluster state -------------------------------------------------------------------------------------------------
  health:
    about: The problem that sys/health reports.
    ask: {api: "/v1/sys/health?standbyok=true&perfstandbyok=true"}
    value: Vault.health(json)
  secrets_engines:
    once: true
    ask: {api: {path: /v1/sys/mounts, headers: *token}}
    value: Vault.mounts(json.data, 'secrets engine', '')
    needs: &state_policy "`vault_token` with `read` on sys/mounts and sys/auth, and `list` on sys/policies/acl"
  auth_methods:
    once: true
    ask: {api: {path: /v1/sys/auth, headers: *token}}
    value: Vault.mounts(json.data, 'auth method', 'auth/')
    needs: *state_policy
  acl_policies:
    once: true
    ask: {api: {path: "/v1/sys/policies/acl?list=true", headers: *token}}
    value: Vault.policies(json.data['keys'])
    needs: *state_policy
  objects:
    about: The secrets engines, auth methods and ACL policies of the root namespace.
    once: true
    value: secrets_engines + auth_methods + acl_policies
  userpass_users:
    applies: auth_methods | selectattr('name', 'eq', 'auth/userpass') | list
    ask: {api: {path: "/v1/auth/userpass/users?list=true", headers: *token}}
    value: Vault.accounts(status, json, 'user', 'auth/userpass/')
    needs: "`vault_token` with `list` on auth/userpass/users"
  approle_roles:
    applies: auth_methods | selectattr('name', 'eq', 'auth/approle') | list
    ask: {api: {path: "/v1/auth/approle/role?list=true", headers: *token}}
    value: Vault.accounts(status, json, 'role', 'auth/approle/')
    needs: "`vault_token` with `list` on auth/approle/role"
  state_launchers: "{'scripts': ['docker-entrypoint.sh'], 'clients': 'vault (secrets|auth|delete) '}"
  state_log: {function: vault.replicated_log}
  state_accounts:
    about: The names in the auth methods userpass and approle at their default paths. Only `observe` reads them.
    once: true
    applies: in_procedure
    value: (userpass_users or []) + (approle_roles or [])
  state_omissions: {function: vault.omissions}
  client_addresses:
    about: The node's `api_addr`. The rule `api-address-loopback` reports a loopback address.
    applies: running
    function: vault.client_addresses

  # --- the next stop ---------------------------------------------------------------------------------------------------
  can_list_requests:
    applies: running and leader
    ask: {api: {path: /v1/sys/capabilities-self, headers: *token, body: {paths: [sys/in-flight-req]}}}
    value: json.capabilities | intersect(['root', 'read']) | length > 0
    needs: "`vault_token` with the policy `default`"
  requests_in_flight:
    secret: true
    ask: {api: {path: /v1/sys/in-flight-req, headers: *token}}
    value: json if status == 200 else undef('the request failed')
  stop_obstacles: {applies: can_list_requests, function: vault.stop_obstacles}
  stop_waits: Stop.client_waits(stopping_node, ports.api, step_down=true)
  stop_sequence: >-
    'the active node waits up to `default_max_request_duration` for open requests, and then for its plugins and lease revocations'
  switchover_sequence: >-
    'the active node waits up to `default_max_request_duration` for open requests, and needs an unsealed standby that has caught
    up'

rules:
  manual-unseal:
    about: The cluster has a Shamir seal, so a node that restarts needs people with unseal keys.
    kind: return
    applies: not vault_unsealed_externally | bool
    when: seal.kind == 'Shamir'
    evidence: the node has a Shamir seal, and needs {{ seal.threshold }} unseal keys after every start
    consequence: >-
      after a crash or a reboot, the node stays sealed until someone unseals it. The service stops once fewer than {{ quorum }}
      nodes are unsealed
    fix: >-
      if a tool unseals the nodes, set `vault_unsealed_externally: true`. Otherwise take a snapshot, and follow Vault's seal migration
      guide in a maintenance window. Restart each standby with the `seal` stanza, and run `vault operator unseal -migrate` on it. Then
      step down the active node, and wait until its successor has completed the migration before you restart it with the stanza. From then
      on, losing the key in the seal service loses all data, including that of new snapshots
    fix_restarts: true

  node-sealed:
    about: A node is running but sealed. That is critical if the cluster could not lose another node.
    kind: return
    applies: running
    when: seal.sealed
    critical: voters | difference(voters_out) | length <= quorum or loses_quorum
    evidence: the node is sealed
    consequence: the node does not vote or replicate, although its unit is active
    causes:
      auto-unseal:
        when: seal.kind != 'Shamir'
        fix: >-
          find out from the node's log whether it has joined the cluster, and whether it can use the seal service. If an operator has
          sealed it, run `vault operator unseal` with the recovery keys
    fix: unless it was sealed on purpose, run `vault operator unseal` on the node
    refuses: [node-loss]
    out_now: true

  learner-not-promoted:
    extends: true
    evidence: "{{ item }} is a non-voter"
    fix: >-
      autopilot promotes a server once it has been healthy for `server_stabilization_time`, so find the reason with
      `vault operator raft autopilot state`. A server that has joined with `retry_join_as_non_voter` or `-non-voter` is never promoted,
      and neither is the spare server of a redundancy zone. If that is intended, accept this finding

  autopilot-unhealthy:
    about: >-
      Autopilot reports an unhealthy server, such as a replaced node that is still a voter. That is critical if the failure
      tolerance is 0.
    kind: placement
    applies: autopilot
    out_of_scope:
      when: autopilot is none
      reason: autopilot is disabled, so compare the servers in `vault operator raft list-peers` and their applied indexes in `vault status`
    for_each: autopilot.unhealthy
    critical: autopilot.tolerance < (voters_at_risk | length or 1)
    evidence: "the server {{ item }} is unhealthy, and the failure tolerance of the {{ autopilot.voters }} voters is {{ autopilot.tolerance }}"
    consequence: the cluster loses its quorum if {{ 'more than ' ~ autopilot.tolerance ~ ' further voters fail' if autopilot.tolerance else 'one more voter fails' }}
    fix: >-
      start and unseal the server, and wait until it has caught up. Run `vault operator raft remove-peer ID` only for a server that is
      lost for good, and join a replacement unless three healthy voters remain. A removed server cannot rejoin with its data
    refuses: [node-loss]
    transient: true
    follows_from: [cluster-split]

  seal-changed:
    about: The configuration has another kind of seal than the running node.
    kind: restart
    applies: next_seal
    out_of_scope: &no_files
      when: next_seal is none
      reason: the audit cannot locate the node's configuration files
    when: next_seal != seal.kind
    critical: loses_quorum
    evidence: the node runs with {{ seal.kind }}, but its configuration selects {{ next_seal }}
    consequence: after its next start, the node cannot be unsealed without a seal migration
    fix: >-
      restore the seal configuration with which the node was started. If a seal migration is in progress, complete it as Vault's guide
      describes
    refuses: [restart]
    out_after_restart: true

  mlock-not-configured:
    about: The configuration does not set `disable_mlock`, which Vault 1.20 and later require with integrated storage.
    kind: restart
    applies: sets_mlock is not none
    out_of_scope: *no_files
    when: not sets_mlock and version is not match('v?1[.]1?[0-9][.]')
    critical: loses_quorum
    evidence: the configuration does not set `disable_mlock`
    consequence: the node cannot start again after a crash, a restart or a reboot
    fix: set `disable_mlock = true`, and check that the host's swap is disabled or encrypted
    refuses: [restart]
    out_after_restart: true

  node-id-changed:
    about: The configured `node_id` is not in the Raft configuration.
    kind: restart
    applies: next_node_id
    out_of_scope: *no_files
    when: next_node_id not in node_ids
    critical: loses_quorum
    evidence: "`node_id` is {{ next_node_id }}, but the cluster's servers are {{ node_ids | join(', ') }}"
    consequence: after its next start, the node is not a member under that id and cannot become the active node
    fix: restore the `node_id` that `vault operator raft list-peers` shows for the node's address
    refuses: [restart]
    out_after_restart: true
    follows_from: [cluster-split]

  configuration-changed:
    about: A configuration file is newer than the node's process. Vault reloads only a few settings on SIGHUP.
    kind: restart
    triggered_by: restart
    triggered_action: check that the change is intended before another node restarts. If it is not, undo it on every node
    out_of_scope: *no_files
    for_each: config_paths
    item: item.path
    when: item.changed
    evidence: "{{ item.path }} was changed after the node started"
    consequence: the next crash or restart applies an untested configuration, possibly in the middle of an incident
    fix: >-
      review the change, and undo it unless it is intended. Then restart the node
    fix_restarts: true

  api-address-loopback:
    about: A node advertises a loopback address as `api_addr`.
    kind: role
    triggered_by: promotion
    triggered_action: >-
      run `vault operator step-down` on the active node if another node has a correct `api_addr`, and then correct the setting
    out_of_scope: *no_files
    when: next_api_address is search('//(127[.]|localhost|\[::1\])') and address is not match('127[.]|::1$|localhost$')
    evidence: "`api_addr` is {{ next_api_address }}"
    consequence: while this node is active, the standbys redirect clients to an address that they cannot reach
    fix: >-
      set `api_addr` to an address that clients can reach and that the node's certificate is valid for, and restart the node
    fix_restarts: true

  audit-file-not-writable:
    about: >-
      A node cannot write the file of an audit device. Only the active node opens it. That is critical if no standby has a
      working audit device.
    kind: role
    for_each: unwritable_audit_files or []
    critical: nodes | rejectattr('leader') | rejectattr('has_no_audit_device') | list | length == 0
    evidence: "{{ user }} cannot create or write {{ item }}"
    consequence: without a working audit device, this node cannot serve requests as the active node
    causes:
      unit:
        when: unit_access.get(item)
        fix: >-
          add the directory to `ReadWritePaths=` in a drop-in of the node's unit, or remove the setting that restricts it, and run
          `systemctl daemon-reload`. Then restart the node
        fix_restarts: true
    fix: create the directory on every node, and give Vault's user write and execute permission on it
    refuses:
      failover: has_no_audit_device

  single-audit-device:
    about: Only one audit device is enabled, and Vault refuses every request that it cannot log.
    kind: setting
    when: audit_devices | length == 1
    evidence: "the only audit device is {{ audit_devices[0] }}"
    consequence: if that device fails, for example because its disk is full, Vault stops serving requests and does not fail over
    fix: >-
      prepare another destination on every node, such as a rotated file on another disk, and then enable a second audit device for it.
      Avoid a destination that can block, such as a TCP socket, because requests wait for every device

  settings-differ:
    extends: true
    fix: >-
      give all nodes the value of the active node, and restart those whose configuration changes. Copy missing plugins, and delete none.
      Another kind of seal than the running one needs a seal migration
    fix_restarts: true

  invalid-configuration:
    extends: true
    out_of_scope: *no_files

  missing-file:
    extends: true
    out_of_scope: *no_files

  cluster-split:
    extends: true
    fix: >-
      {{ Replicas.split_precautions() }} stop it, rename its Raft directory, and create an empty one with the same owner. Start it with
      only the chosen part in `retry_join`, and unseal it with that part's keys. Do not run `vault operator init` on it
