# The audit rules for etcd. docs/reference/audit-rules.md documents the keys.
#
# Limits of the audit and of the cluster state:
# - The flags are parsed with `--version`, and only by etcd itself, not by a wrapper. A start script's options are assumed to stay the
#   same.
# - A login, which 3.6 needs for the status, adds an entry to the Raft log, but changes no key or revision.
# - The leases of a large prefix are only sampled. Beyond the limits in state.py, only the total of the keys is recorded.
format: yaml
restart_procedure: >-
  begin only if all members are running and at least three of them vote. Change and restart one member at a time, the leader last.
  After each member, wait until `etcdctl endpoint status --cluster` shows all members with about the same applied index, and do not
  continue if it does not. The member's clients have to reconnect, and writes pause while the leadership moves
recommendations_with_restart: [pre-vote, election-timeout, fsync]

facts:
  stored_membership: none    # this file has its own rule `absent-voter`
  peer_addresses:
    about: The peer URLs in the member list.
    function: etcd.peer_addresses
  seeds_in_configuration: Peers.seeds(Peers.at('peer', given_options['initial-cluster'] | default('') | regex_findall('=([^,]+)')))
  identities: Identities.literal(next_settings, 'name')
  start_requirements:
    about: The member's data, listeners and log files.
    function: etcd.start_requirements
    if_unknown: {needs_snapshot: false}
  peer_tls: {function: etcd.peer_tls}
  start_conflicts: {applies: running and not deployed, function: etcd.start_conflicts}
  needs_snapshot:
    about: Whether the first WAL segment is gone, in a release that then replays the WAL from a snapshot file.
    applies: running and supervisor in ['systemd', 'commands'] and version is match('v?3[.][0-6][.]')
    paths: "[next_settings['wal-dir'] | default(next_data_dir ~ '/member/wal') ~ '/0000000000000000-0000000000000000.wal']"
    value: not answer[0].exists

  # --- the member's options, by the names of their flags ---------------------------------------------------------------
  # A configuration file replaces all other options. Without one, they come from flags and from ETCD_ variables.
  process_options:
    secret: true
    value: Etcd.options_in_environment(environment) | combine(options)
  next_variables:
    secret: true
    value: Etcd.options_in_environment(next_environment)
  started_directly:
    about: Whether the supervisor starts etcd itself. The options that a start script adds are assumed to stay the same.
    value: >-
      supervisor in ['systemd', 'container', 'pod']
      and next_arguments | first | default('') | basename is match('etcd(-v?[\d.]+)?$')
  script_options:
    secret: true
    applies: not started_directly
    value: process_options | combine(next_variables, options)
  start_options:
    secret: true
    value: next_variables | combine(next_options) if started_directly else script_options
  config_file: start_options['config-file'] | default(files | first) | default('')
  peer_security:
    secret: true
    value: config['peer-transport-security'] | default({}, true)
  given_options: {secret: true, function: etcd.given_options}
  default_options: {function: etcd.default_options}
  # These can hold secrets, or etcd reads them only until the member has data. `force-new-cluster` has its own rule,
  # because a restart is the wrong way to resolve that difference.
  omitted_options: "'pass|secret|token$|^discovery|^initial-(cluster|advertise)|transport-security$|^force-new'"
  next_settings: Etcd.settings(given_options, default_options, omitted_options)
  # etcd does not report the options that it read from a file. The rule `config-file-changed` covers that case.
  running_settings:
    applies: running and not config_file
    value: Etcd.settings(process_options, default_options, omitted_options)
  environment_files:
    applies: supervisor == 'systemd' and not deployed and not config_file
    command: {file: scripts/environment_files.sh, with: {service: service}}
    value: answer.split()
  settings_source: >-
    config_file or (environment_files or []) | join(' or ')
    or {'systemd': 'the unit', 'pod': 'the manifest'}.get(supervisor, 'the configuration')
  config_file_status:
    applies: running and 'config-file' in start_options
    paths: "[config_file]"
    value: answer[0]
  ignored_settings: {applies: not deployed, function: etcd.ignored_settings}
  shared_settings: >-
    dict(next_settings | dictsort | selectattr(0, 'in', default_options)
    | rejectattr(0, 'in', ['name', 'unsafe-no-fsync']))

  # --- files and certificates ------------------------------------------------------------------------------------------
  client_tls: {function: etcd.client_tls}
  tls_files: {function: etcd.tls_files}
  certificate_files: tls_files | selectattr(0, 'search', '(cert|ca)-file$') | map('last') | unique | list
  client_only_tls: {function: etcd.client_only_tls}
  required_files: >-
    tls_files | map('last') | list + given_options['auth-token'] | default('') | regex_findall('(?:pub|priv)-key=([^,]+)')
  advertised_tls_ports:
    applies: running and supervisor != 'container'    # a container's URLs need not be reachable from its host
    value: members | selectattr('id', 'eq', member_id) | map(attribute='tls_ports') | flatten
  tls_ports: "advertised_tls_ports or ([ports.client] if running and supervisor == 'container' and client_tls else [])"

  # --- what etcd would reject at the next start ------------------------------------------------------------------------
  next_flags: {secret: true, function: etcd.next_flags}
  shadowed_variables: next_flags | select('in', next_variables) | list if started_directly else []
  malformed_options: {function: etcd.malformed_options}
  option_error: {function: etcd.option_error}
  # --version comes last, because a later --version=false would start a second member.
  flag_error:
    about: The error in the flags of the next start. With `--version`, etcd parses its flags and exits before it opens a file or a port.
    applies: supervisor == 'systemd' and started_directly and next_flags and not option_error
    binary: next_arguments[0]
    command: >-
      "$binary" {{ Etcd.flags(next_flags) | map('quote') | join(' ') }} --version
    value: answer | regex_search('(?m)^(flag provided but|invalid ).*') or ('' if status == 0 else undef('the binary failed'))
  config_error: option_error or flag_error or Etcd.bootstrap_error(given_options)
  forces_new_cluster: given_options['force-new-cluster'] | default('') | string | lower in ['true', 't', '1']
  next_data_dir: next_settings['data-dir'] | default(next_settings.name ~ '.etcd')
  next_data:
    about: The write-ahead log and the database, where the next start would look for them.
    applies: running and (config_file or supervisor not in ['container', 'pod'])    # a container's options cannot change
    paths: "[next_settings['wal-dir'] | default(next_data_dir ~ '/member/wal'), next_data_dir ~ '/member/snap/db']"

  # --- the running cluster ---------------------------------------------------------------------------------------------
  # With the v2 handler of 3.4 and 3.5, a request for /health adds an entry to the WAL, with which 3.6 later refuses to start.
  exposition: {http: {client: /metrics}}
  health: Etcd.health(exposition, state.alarms)
  replica_data: {function: etcd.replica_data}
  objects: {once: true, adapter: key_space}
  metrics:
    applies: running
    value: Etcd.metrics(exposition)
  database:
    about: The size of the member's database, the part that is in use and the quota in bytes, and its uncompacted revisions.
    applies: running
    function: etcd.database
  member_id: {function: etcd.member_id}
  next_quota: next_settings['quota-backend-bytes'] | int or 2 * 1024 ** 3
  members: {once: true, adapter: members, needs: "`etcd_user` and `etcd_password`"}
  connected_members:
    about: The IDs of the leader and of the members that are connected to it.
    once: true
    function: etcd.connected_members
  connected_voters: {once: true, value: "members | rejectattr('learner') | selectattr('id', 'in', connected_members) | list | length"}
  state_accounts: {once: true, adapter: accounts}
  state_log: {function: etcd.replicated_log}

  # --- the next stop ---------------------------------------------------------------------------------------------------
  stop_duration: {applies: "version is not match('v?3[.][0-4][.]')", function: etcd.stop_duration}
  stop_waits: Stop.client_waits(stopping_node, ports.client)
  stop_sequence: >-
    'a member waits for open requests and streams, for the transfer of its leadership, and for a running defragmentation or
    snapshot'
  switchover_sequence: >-
    'the leader waits until the candidate has its whole log. `etcdctl endpoint status --cluster` shows both indexes'

rules:
  alarm-active:
    about: An alarm is active, so the cluster rejects writes.
    kind: headroom
    applies: running
    for_each: state.alarms
    critical: true
    evidence: the alarm {{ item }} is active
    consequence: every member rejects writes until the alarm is disarmed, and a failover does not change that
    fix: >-
      {% if 'CORRUPT' in items %}compare the members' hashes with `etcdctl endpoint hashkv --cluster`. If no majority has the same
      hash, delete nothing, and restore a backup to a new cluster. Otherwise back up a member of that majority with
      `etcdctl snapshot save FILE`, and verify the file with `etcdctl snapshot status FILE` (`etcdutl` from 3.6 on). Replace only the
      members that differ, one at a time: run `etcdctl member remove ID`, stop the member and rename its data directory. Run
      `etcdctl member add NAME --peer-urls URL`, start the member with the printed settings, and wait until its hash matches.
      {% else %}save a backup on another disk with `etcdctl snapshot save FILE`, and verify it with `etcdctl snapshot status FILE`
      (`etcdutl` from 3.6 on). Run `etcdctl compact --physical REVISION` with the current revision. That deletes the earlier versions
      of all keys, and cancels watches that lag behind. Run `etcdctl defrag` on one member at a time, the leader last. It blocks the
      member until it returns, and needs disk space for a copy of the database. If a database is still near its quota, apply the fix
      for backend-quota. {% endif %}Finally, run `etcdctl alarm disarm`
    fix_restarts: >-
      'CORRUPT' in items
    refuses:
      node-loss: &corrupt items is contains('CORRUPT')
      failover: *corrupt

  backend-quota:
    about: A member's database has reached 80% of its quota.
    kind: headroom
    applies: running
    when: 0 < 0.8 * database.quota <= database.size
    evidence: >-
      the database has {{ database.size | human_readable }} of its quota of {{ database.quota | human_readable }},
      and {{ database.in_use | human_readable }} are in use
    consequence: when one member reaches its quota, the whole cluster raises the alarm NOSPACE and rejects writes
    causes:
      fragmented:
        when: database.in_use < database.quota / 2
        fix: >-
          run `etcdctl defrag` on one member at a time, the leader last. It blocks the member until it returns, and needs disk space for a
          copy of the database
        fix_restarts: false
    fix: raise `quota-backend-bytes` on all members and restart them. Each host needs enough memory and disk space for the new quota
    fix_restarts: true

  quota-exceeded-after-restart:
    about: A member's database is larger than the quota that its next start would set.
    kind: restart
    applies: running
    when: 0 < next_quota <= database.size and next_quota != database.quota
    critical: true
    evidence: >-
      the database has {{ database.size | human_readable }}, but {{ settings_source }} gives a quota of {{ next_quota | human_readable }}
    consequence: after this member restarts, the next write raises the alarm NOSPACE, and the whole cluster rejects writes
    fix: >-
      set `quota-backend-bytes` to {{ database.quota }}, the quota of the running process.
      {% if supervisor in ['container', 'pod'] %}That replaces the member's container{% else %}The member does not have to be
      restarted{% endif %}
    refuses: [restart]
    fix_restarts: supervisor in ['container', 'pod']

  no-compaction:
    about: A member has no automatic compaction, and no client such as Kubernetes compacts the history.
    kind: headroom
    applies: running
    when: >-
      next_settings['auto-compaction-retention'] is match('0+[a-z]*$')
      and (database.compacted <= 0 or database.revision - database.compacted > 1000000)
    evidence: >-
      `auto-compaction-retention` is 0, and the history
      {{ 'has never been compacted' if database.compacted <= 0 else 'was last compacted at revision %d' % database.compacted }}
    consequence: while this member is leader, the database grows with every write until it reaches its quota
    fix: >-
      compaction deletes the earlier versions of all keys, so find out how far back your clients read or resume watches. Save a backup
      with `etcdctl snapshot save FILE`, and verify it with `etcdctl snapshot status FILE` (`etcdutl` from 3.6 on). Then set
      `auto-compaction-mode=periodic` and a retention that covers that time, such as `auto-compaction-retention=24h`, and restart the
      members
    fix_restarts: true

  force-new-cluster:
    about: The option `force-new-cluster` is still set after a recovery.
    kind: restart
    when: forces_new_cluster
    critical: voters | length > 1
    evidence: "`force-new-cluster` is set in {{ settings_source }}"
    consequence: >-
      at its next start, the member forms a cluster of its own and accepts writes alone. The other members shut down as if they had been removed
    fix: >-
      remove the option, and run `systemctl daemon-reload` if it was in a unit. {% if supervisor in ['container', 'pod'] %}That
      replaces the member's container{% else %}The member does not have to be restarted{% endif %}
    refuses: [restart]
    fix_restarts: supervisor in ['container', 'pod']
    out_after_restart: true

  data-not-found-at-restart:
    about: The next start would not find the member's data, or could not write to it.
    kind: restart
    applies: next_data
    for_each: next_data
    item: item.path
    when: not item.writable
    critical: loses_quorum
    evidence: "{{ item.path }} {{ 'is not writable for ' ~ user if item.exists else 'does not exist' }}"
    consequence: the member cannot rejoin after a crash, a restart or a reboot, because the cluster expects it to have its data
    causes:
      permissions:
        when: item.exists
        fix: keep the member running, and make {{ user }} the owner of {{ item.path }}, with write permission
        fix_restarts: false
    fix: >-
      keep the member running. Set `data-dir` and `wal-dir` in {{ settings_source }} to the directories of the running process, and
      correct their owner. {% if keeps_quorum %}If the files were deleted, check that all members are healthy, and back up an
      unaffected member with `etcdctl snapshot save FILE`. Then replace one affected member at a time: run `etcdctl member remove ID`,
      stop the member and rename its data directory. Run `etcdctl member add NAME --peer-urls URL`, start the member with the printed
      settings, and wait until it is healthy {% else %}If the files were deleted, the running members can have the only copy of the
      data. Stop none of them until you have copied the keys to a new cluster with `etcdctl make-mirror`, and verified the
      copy. That command runs until you stop it, and copies no users, roles or leases{% endif %}
    refuses: [restart]
    fix_restarts: keeps_quorum and items | rejectattr('exists') | list
    out_after_restart: true

  config-file-changed:
    about: The file of `--config-file` was modified after the member started. etcd reads it only when it starts.
    kind: restart
    triggered_by: restart
    triggered_action: check that the change is intended before another node restarts. If it is not, undo it on every node
    applies: config_file_status
    when: config_file_status.changed
    evidence: "{{ config_file }} is newer than the running process"
    consequence: the next crash or restart applies the changes, possibly in the middle of an incident
    fix: >-
      review the changes. Undo those that are not intended, and those that affect the member's URLs, its use of TLS or the location of
      its data. Restart the members to apply the rest
    fix_restarts: true

  absent-voter:
    about: A voting member that is not in the inventory has never started, or is not connected. It still counts towards the quorum.
    kind: placement
    for_each: members | rejectattr('learner') | rejectattr('id', 'in', connected_members)
    item: item.name or item.id
    when: not item.name or item.name in voters | difference(nodes | map(attribute='node'))
    critical: connected_voters - (voters_at_risk | length or 1) < quorum
    evidence: >-
      member {{ item.id }} ({{ item.peer_urls | join(', ') }}) {{ 'is not connected' if item.name else 'has never started' }}:
      {{ connected_voters }} of {{ voters | length }} voters are connected, and {{ quorum }} are needed
    consequence: >-
      {{ 'the loss of one more member stops the cluster' if connected_voters <= quorum else 'the cluster tolerates fewer failures than its size suggests' }}
    fix: start the member. If it will never return, run `etcdctl member remove ID`. A removed member cannot rejoin with its data
    refuses:
      node-loss: connected_voters <= quorum
    follows_from: [cluster-split]

  member-not-in-inventory:
    about: A connected voting member is missing from the inventory.
    kind: drift
    for_each: members | selectattr('id', 'in', connected_members)
    when: item.name in voters | difference(nodes | map(attribute='node'))
    evidence: member {{ item.name }} ({{ item.peer_urls | join(', ') }}) is not in the inventory
    consequence: its host and configuration are not audited, and its placement is unknown
    fix: "{{ (unlisted_members and unlisted_members.advice) or 'add its host to the inventory' }}"

  learner-not-promoted:
    about: A member is still a learner.
    kind: placement
    for_each: members | selectattr('learner')
    item: item.name or item.id
    evidence: >-
      member {{ item.name or item.id }} ({{ item.peer_urls | join(', ') }}) is a learner{{ '' if item.name else ' that has never started' }}
    consequence: it does not vote, and by default etcd refuses to add another learner to replace a failed member
    # With authentication, a follower cannot forward a promotion (etcd#20757).
    fix: >-
      if the member is meant to vote, wait until it has caught up, and run `etcdctl member promote ID` on the leader. The member then
      counts towards the quorum. If it is not needed, run `etcdctl member remove ID`, which shuts it down

  # --- the fixes of general rules ----------------------------------------------------------------------------------------
  settings-differ:
    extends: true
    fix: >-
      give all members the same value, and restart those that you change. Choose the largest quota, size limit or retention, because a
      smaller value can reject writes or delete history. Require certificates only after all clients and peers present them
    fix_restarts: true

  replicas-differ:
    extends: true
    fix: >-
      {{ Replicas.precautions(items, keeps_quorum) }} {% if Replicas.can_replace(items, keeps_quorum) %}
      run `etcdctl snapshot save FILE` and `etcdctl member remove ID` on another member. Stop the removed member and rename its data
      directory. Run `etcdctl member add NAME --peer-urls URL`, start the member with the printed settings, and repeat the audit{% endif %}

  duplicate-identity:
    extends: true
    consequence: after its next start, the copy appears under the other member's name. It keeps the member ID that is stored in its data
    fix: in the configuration of the copy, restore the name that `etcdctl member list` shows for its peer URL
    refuses: []
    critical: false

  cluster-split:
    extends: true
    fix: >-
      {{ Replicas.split_precautions() }} stop it and rename its data directory. On the chosen part, remove the member if it is listed, and
      run `etcdctl member add NAME --peer-urls URL`. Start the member with the printed settings and without `force-new-cluster`. A part
      with one member accepts no writes until then
