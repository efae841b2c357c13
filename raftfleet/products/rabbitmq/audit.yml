# The audit rules for RabbitMQ. docs/reference/audit-rules.md documents the keys.
#
# Limits of the audit and of the cluster state:
# - The configuration is not checked if it interpolates variables with `$(NAME)`. Definitions from a URL are unchecked.
# - Password hashes are salted, so `start-changes-state` also reports a file that has another hash of the same password.
# - The purge of a quorum queue is detected across restarts only under the conditions in scripts/idle_queues.erl.
# - Exclusive, auto-delete and transient queues are ignored, and queues that can expire are allowed to disappear.
restart_procedure: >-
  begin only if all nodes are running. Restart one node at a time, and only if `rabbitmq-queues check_if_node_is_quorum_critical` succeeds
  on it. Afterwards, wait until `rabbitmqctl await_startup` and `rabbitmq-diagnostics check_alarms` succeed there, and do not continue
  otherwise. The node's clients have to reconnect, and its classic queues are unavailable meanwhile and lose their transient messages.
  Before an upgrade, enable all stable feature flags
recommendations_with_restart: [poll-interval]

facts:
  peer_addresses:
    about: The ports of epmd and of the Erlang distribution, at the hosts in the other nodes' names.
    function: rabbitmq.peer_addresses
  peer_tls: Tls.not_compared(arguments | select('match', 'inet6?_tls$') | list)
  seeds_in_configuration: >-
    config | dictsort | selectattr(0, 'match', 'cluster_formation.(classic_config.nodes|dns.hostname)') | map('last') | reject('search',
    'localhost') | list
  identities: {applies: running, function: rabbitmq.identities}
  start_requirements:
    about: The node's cookie, data, definitions, listeners, certificates and host name.
    function: rabbitmq.start_requirements
    if_unknown: {unreadable_login_files: [], reachable_node: null}
  distribution_file: {function: rabbitmq.distribution_file}
  distribution_options:
    about: The file with the TLS options of the Erlang distribution.
    secret: true
    applies: distribution_file and supervisor != 'pod'
    as_node: true
    command: head -c 65536 -- {{ distribution_file | quote }}
    value: answer if status == 0 else ''
  certificate_usages: {secret: true, function: rabbitmq.certificate_usages}
  stored_membership:
    applies: running and not deployed
    needs: permission to run commands as `rabbitmq_system_user`
    ask: {erlang: {file: scripts/membership.erl}}
    value: json
  start_conflicts: {applies: running and not deployed, value: renamed or reported_conflicts}
  reported_conflicts: {applies: not renamed, function: rabbitmq.start_conflicts}
  definitions_file: >-
    config.get('load_definitions') or config.get('management.load_definitions') or config.get('definitions.local.path') or ''
  definitions:
    about: The definitions that the next start imports, if they are in one file of less than 500 kB.
    secret: true
    applies: definitions_file is match('/') and supervisor != 'pod'
    as_node: true
    command: find -L {{ definitions_file | quote }} -maxdepth 0 -type f -size -500k -exec cat {} +
    value: answer if status == 0 else ''
  larger_definitions:
    about: The definitions that the next start imports, if they are in a larger file or in a directory.
    secret: true
    applies: definitions == ''
    as_node: true
    command: find -L {{ definitions_file | quote }} -maxdepth 1 -type f -size -16000k | sort | while IFS= read -r file; do cat -- "$file"; done
  running_definitions:
    about: The users, permissions, policies and parameters, if the next start imports definitions.
    secret: true
    applies: definitions is not none
    needs: permission to run commands as `rabbitmq_system_user`
    ask: {erlang: {file: scripts/definitions.erl}}
    value: answer | from_json    # `json` would add the hash of every user to the values that are masked
  imported_definitions: {secret: true, applies: running and definitions is not none, function: rabbitmq.imported_definitions}
  start_passwords: {secret: true, applies: running and definitions is not none, function: rabbitmq.start_passwords}
  start_changes: {applies: running and not deployed and definitions is not none, function: rabbitmq.start_changes}
  boot_context:
    about: The node's name and data directory, the types that its plugins provide, and the problems of its files of plugins and feature flags.
    needs: permission to run commands as `rabbitmq_system_user`
    ask: {erlang: {file: scripts/start.erl}}
    value: json
  # Queries need the node's name and cookie too, so both are checked without a query.
  next_identity: {function: rabbitmq.start_identity}
  renamed:
    about: A sentence if the name of the next start differs from that of the running node's PID file.
    applies: next_identity and supervisor in ['systemd', 'commands']
    command: {file: scripts/renamed.sh, with: {name: next_identity.name, base: next_identity.base}}
    value: answer.splitlines() if status == 0 else undef('the command failed')
  unreadable_login_files:
    paths: Rabbitmq.start_cookie(arguments)
    value: answer | selectattr('exists') | rejectattr('readable') | map(attribute='path') | list
  reachable_node: {applies: not unreadable_login_files, value: "dict(name=boot_context.node, directories=data_directories)"}

  compared:
    about: The settings that are also compared between nodes, each with its Erlang application and key.
    function: rabbitmq.compared
  read_settings:
    about: An Erlang expression for those settings as text, and for all other settings in `others`.
    function: rabbitmq.read_settings
  # A fact is inserted into a query as a quoted string, which `from_json` turns back into code.
  running_environment:
    about: Those settings in the environment of the running Erlang applications.
    needs: &system_user permission to run commands as `rabbitmq_system_user`
    secret: true
    ask: {erlang: "rabbit_json:encode({{ read_settings | from_json }})."}
    value: json
  application_settings: running_environment.settings

  broker:
    about: The node's resource limits, alarms, feature flags, plugins, TLS listeners and cookie file.
    needs: *system_user
    ask: {erlang: {file: scripts/broker.erl}}
    value: dict(json, settings=application_settings | combine(json.settings))
  erlang_node: broker.node

  queues:
    about: >-
      The durable queues and streams of all virtual hosts. `fragile` lists those that cannot lose a node, and `placements`
      describes each set of nodes that holds the other queues.
    once: true
    needs: *system_user
    ask: {erlang: {file: scripts/queues.erl}}
    value: json

  transient_messages:
    about: The node's classic queues that hold messages which are not persistent. Exclusive and auto-delete queues are ignored.
    needs: *system_user
    ask: {erlang: {file: scripts/transient_messages.erl}}
    value: json | rejectattr('name', 'match', 'raftfleet') | list

  translation:
    secret: true
    about: The result of checking `rabbitmq.conf`, `conf.d` and `advanced.config` against the schemas of RabbitMQ and its plugins.
    applies: "'$(' not in text"     # it would need the environment of the next start
    as_node: true
    runs: "[rabbitmq_erl]"          # whoever can change the plugins controls the node's user already
    command:
      file: scripts/check_configuration.sh
      with:
        erl: rabbitmq_erl
        applications: broker.applications
        libraries: broker.libraries
        advanced_file: broker.advanced_file
        conf_files: files | reject('search', 'env[^/]*$') | list
        read_settings: read_settings
    value: Rabbitmq.check_result(json)
  next_start: {applies: translation, value: "dict(error=translation.error, settings=translation.settings)"}
  config_error: next_start.error if next_start else none

  # RabbitMQ itself sets some keys while it starts, such as the poll interval.
  # A key is therefore compared only if the files or the defaults of `rabbit` and `kernel` have it.
  next_settings:
    applies: next_start and next_start.settings
    function: rabbitmq.next_settings
    value: answer | combine(other_changes.next)
  other_changes: {applies: next_start and next_start.settings, function: rabbitmq.other_changes}
  running_settings:
    applies: next_settings is not none
    value: dict(broker.settings | dictsort | selectattr(0, 'in', next_settings)) | combine(other_changes.running)
  settings_source: "'rabbitmq.conf'"
  ignored_settings: {applies: not deployed, function: rabbitmq.ignored_settings}
  shared_settings: "broker.settings | combine({'enabled_plugins': broker.plugins | join(', ') or 'empty'})"
  required_files: config | dictsort | selectattr(0, 'search', 'ssl.*[.](cacert|cert|key)file$') | map('last') | unique | list
  certificate_files: {function: rabbitmq.certificate_files}
  tls_ports: broker.tls_ports
  client_only_tls: {function: rabbitmq.client_only_tls}

  health:
    about: The node's resource alarms, its stopped virtual hosts and its maintenance mode.
    needs: *system_user
    ask: {erlang: {file: scripts/health.erl}}
    value: json | join(', and ')
  replicas:
    about: The virtual hosts, the durable exchanges, and the node's replicas of durable queues and streams.
    needs: *system_user
    ask: {erlang: {file: scripts/replicas.erl}}
    value: json
  messages:
    about: The message counts of the queues that the node leads.
    needs: *system_user
    ask: {erlang: {file: scripts/messages.erl}}
    value: json
  idle_queues:
    about: The quorum queues that the node leads and that can lose no message by themselves. Only drills and `observe` read them.
    applies: in_drill
    needs: *system_user
    ask: {erlang: {file: scripts/idle_queues.erl}}
    value: json
  objects: {function: rabbitmq.objects}
  non_voting_queues: {function: rabbitmq.non_voting_queues}
  replica_data:
    about: The applied index and the message count of the node's member of each quorum queue.
    needs: *system_user
    ask: {erlang: {file: scripts/replica_data.erl}}
    value: Rabbitmq.replica_data(json)
  state_launchers: "{'scripts': ['docker-entrypoint.sh', 'rabbitmq-server'], 'clients': 'rabbitmqadmin|rabbitmqctl .*(delete|eval)'}"
  state_log:
    needs: *system_user
    ask: {erlang: {file: scripts/test_queues.erl}}
    value: Rabbitmq.replicated_log(json)
  state_accounts:
    about: The internal users, with their tags, permissions and password hashes. Only drills and `observe` read them.
    once: true
    needs: *system_user
    ask: {erlang: {file: scripts/accounts.erl}}
    value: Passwords.with_digests(answer | from_json)
  node_accounts:
    about: The node's own copy of those users. Only an audit reads it.
    secret: true
    applies: running and not in_drill
    needs: *system_user
    ask: {erlang: {file: scripts/accounts.erl}}
    value: Passwords.replicated(answer | from_json)

  # --- the clients' access ---------------------------------------------------------------------------------------------
  client_access:
    about: The addresses and users of the node's AMQP connections, and the settings with which it refuses clients.
    applies: running
    needs: *system_user
    ask: {erlang: {file: scripts/client_access.erl}}
    value: Rabbitmq.client_access(json, node, address)

  # --- the next stop ---------------------------------------------------------------------------------------------------
  stop_sequence: >-
    'a node waits up to 10 minutes for each queue and message store. `rabbitmq-diagnostics maybe_stuck` lists the blocked
    processes'

rules:
  classic-queues:
    about: A durable classic queue is stored on one node. RabbitMQ 4 ignores mirroring policies.
    kind: data
    for_each: queues.fragile
    item: Rabbitmq.queue_name(item)
    when: item.kind == 'classic queue'
    nodes: &queue_nodes nodes | selectattr('erlang_node', 'in', items | map(attribute='online') | flatten | unique | list) | map(attribute='node')
    critical: true
    evidence: the classic queue {{ Rabbitmq.queue_name(item) }} is stored only on {{ item.members[0] }}
    consequence: while that node is down, the queue accepts and delivers no messages. If its disk is lost, so are the messages
    fix: >-
      a queue's type cannot be changed, so declare a new queue with `x-queue-type: quorum`. Give it the same bindings before you remove
      those of the old queue, which can duplicate messages. Move the publishers, and move the consumers once they have emptied the old
      queue. Then run `rabbitmqctl delete_queue --vhost VHOST QUEUE --if-empty --if-unused`

  messages-lost-at-restart:
    about: A classic queue holds messages that are transient, or the queue itself is not durable.
    kind: restart
    for_each: transient_messages
    item: Rabbitmq.queue_name(item)
    critical: true
    evidence: the queue {{ Rabbitmq.queue_name(item) }} does not persist {{ item.count }} of its messages
    consequence: a restart or a crash of the node deletes those messages
    fix: publish persistent messages (delivery mode 2) to durable queues, and wait until the consumers have processed the transient messages
    refuses: [restart]
    expendable: true

  too-few-queue-members:
    about: A quorum queue or a stream would lose its majority with one node, for example because it was declared before the other nodes joined.
    kind: data
    for_each: queues.fragile
    item: Rabbitmq.queue_name(item)
    when: item.kind != 'classic queue'
    nodes: *queue_nodes
    critical: true
    evidence: >-
      the {{ item.kind }} {{ Rabbitmq.queue_name(item) }}
      {% if item.members | length == 1 %}has only one member, {{ item.members[0] }}
      {% else %}needs {{ item.members | length // 2 + 1 }} of its {{ item.members | length }} members, and runs on
      {{ item.online | join(', ') or 'no node' }}{% endif %}
    consequence: while one of those nodes is down, it accepts and delivers no messages
    causes:
      members-down:
        when: item.members | length > 2
        fix: start the members on {{ item.members | difference(item.online) | sort | join(', ') }}, and wait until they have caught up
    fix: >-
      start the members that are down. If it has fewer than three, add one at a time on a node with enough disk space for a full copy. For
      a queue, run `rabbitmq-queues add_member --vhost VHOST QUEUE NODE`, and wait until
      `rabbitmq-queues quorum_status --vhost VHOST QUEUE` shows the member as a voter. For a stream, run
      `rabbitmq-streams add_replica --vhost VHOST STREAM NODE`, and wait until `rabbitmq-streams stream_status --vhost VHOST STREAM` shows
      that the replica has caught up
    refuses: [restart]
    transient: true

  queue-member-not-promoted:
    about: A member of a quorum queue is not a voter, because it was added as a non-voter or has not caught up.
    kind: placement
    for_each: non_voting_queues
    evidence: its member of the quorum queue {{ item }} is not a voter
    consequence: it cannot become leader and does not count towards the quorum, so the queue tolerates fewer failures than its size suggests
    fix: >-
      run `rabbitmq-queues quorum_status --vhost VHOST QUEUE`. A `promotable` member becomes a voter once it has caught up. If a
      `non_voter` is meant to vote, run `rabbitmq-queues delete_member --vhost VHOST QUEUE NODE`, which deletes its copy, and then
      `rabbitmq-queues add_member --vhost VHOST QUEUE NODE`
    transient: true

  queue-majority-in-one-zone:
    about: The cluster survives the loss of a zone, but a quorum queue or a stream has half of its members or more there.
    kind: placement
    applies: nodes | selectattr('declared_zone') | list and not single_points
    for_each: queues.placements
    item: Rabbitmq.queue_name(item)
    when: 2 * Rabbitmq.most_in_one_zone(item.members, nodes | items2dict('erlang_node', 'declared_zone')) >= item.members | length
    nodes: nodes | selectattr('erlang_node', 'in', items | map(attribute='members') | flatten) | map(attribute='node')
    critical: true
    evidence: >-
      the members of {{ Rabbitmq.queue_name(item) }}
      {%- if item.count > 1 %} and {{ item.count - 1 }} more{% endif %} are {{ item.members | join(', ') }}
    consequence: while that zone is down, those queues accept and deliver no messages
    fix: >-
      with all nodes running, move one member at a time. First run `rabbitmq-queues add_member --vhost VHOST QUEUE NODE` for a node in
      another zone that has enough disk space. Only when `rabbitmq-queues quorum_status --vhost VHOST QUEUE` shows it as a voter, run
      `rabbitmq-queues delete_member --vhost VHOST QUEUE NODE` for the old member, which deletes its copy. For a stream, use
      `add_replica`, `stream_status` and `delete_replica` of `rabbitmq-streams`

  new-queues-not-replicated:
    about: New quorum queues get fewer than three members.
    kind: data
    applies: cluster_size >= 3
    when: broker.new_queue_members < 3
    evidence: "`quorum_queue.initial_cluster_size` is {{ broker.new_queue_members }}"
    consequence: a queue that is declared through this node does not survive the loss of one of its members
    fix: >-
      set `quorum_queue.initial_cluster_size = 3` in rabbitmq.conf, and restart the node. Existing queues keep their members
    fix_restarts: true

  resource-alarm:
    about: A memory or disk alarm is in effect.
    kind: headroom
    when: broker.alarms
    critical: true
    evidence: the node has a {{ broker.alarms | join(' and a ') }} alarm
    consequence: all nodes block their publishers until the alarm clears
    causes:
      disk:
        when: broker.alarms == ['disk']
        fix: >-
          add disk space, or let consumers work off the backlog. Delete no files in the data directory. If the limit was set by mistake,
          correct it in rabbitmq.conf and with `rabbitmqctl set_disk_free_limit`
      memory:
        when: broker.alarms == ['memory']
        fix: >-
          add memory, or let consumers work off the backlog. If the limit was set by mistake, correct it in rabbitmq.conf and with
          `rabbitmqctl set_vm_memory_high_watermark`
    fix: >-
      let consumers work off the backlog, or add memory or disk space. Delete no files in the data directory. If a limit was set by
      mistake, correct it in rabbitmq.conf and with `rabbitmqctl set_disk_free_limit` or `set_vm_memory_high_watermark`

  near-resource-alarm:
    about: A node uses over 80% of its memory limit, or has less than 1.5 times its `disk_free_limit` free.
    kind: headroom
    when: not broker.alarms and (Rabbitmq.is_low_on_memory(broker) or Rabbitmq.is_low_on_disk(broker))
    evidence: >-
      {% if Rabbitmq.is_low_on_memory(broker) -%}
      the node uses {{ broker.memory_used | human_readable }} of memory, and its limit is {{ broker.memory_limit | human_readable }}
      {%- else %}{{ broker.disk_free | human_readable }} of disk space are free, and the limit is {{ broker.disk_limit | human_readable }}{% endif %}
    consequence: the connections and the backlog of a failed node can raise an alarm here, which blocks the publishers of all nodes
    causes:
      memory:
        when: Rabbitmq.is_low_on_memory(broker)
        fix: add memory, or let consumers work off the backlog
    fix: add disk space, or let consumers work off the backlog

  disk-free-limit:
    about: "`disk_free_limit` is below both 2 GB and the memory limit. The default of 50 MB is meant for development."
    kind: headroom
    when: Rabbitmq.amount(broker, 'disk_limit') < Rabbitmq.safe_disk_limit([broker])
    evidence: "`disk_free_limit` is {{ broker.disk_limit | human_readable }}"
    consequence: the disk can fill up before the alarm blocks the publishers, and the node then crashes
    fix: >-
      {% if Rabbitmq.has_room_for_disk_limit(nodes | map(attribute='broker') | list) %}
      run `rabbitmqctl set_disk_free_limit {{ Rabbitmq.safe_disk_limit(nodes | map(attribute='broker')) }}` on each of these nodes, and set
      `disk_free_limit.absolute = {{ Rabbitmq.safe_disk_limit(nodes | map(attribute='broker')) }}` in rabbitmq.conf.
      {% else %}
      first add disk space until every node has {{ (2 * Rabbitmq.safe_disk_limit(nodes | map(attribute='broker'))) | human_readable }} free,
      and repeat the audit. Do not raise the limit yet.
      {% endif %}
      All publishers are blocked while any node has less free space than its limit

  memory-watermark:
    about: The memory limit is above 70% of the host's memory.
    kind: headroom
    when: Rabbitmq.amount(broker, 'memory_limit') > 0.701 * Rabbitmq.amount(broker, 'memory_total')
    evidence: the memory limit is {{ broker.memory_limit | human_readable }} of {{ broker.memory_total | human_readable }}
    consequence: the kernel can kill the node for lack of memory before the alarm blocks the publishers
    fix: >-
      {% if Rabbitmq.highest_memory_share(nodes | selectattr('node', 'in', affected) | map(attribute='broker')) > 0.45 %}
      do not lower the limit yet. First add memory until each node uses less than 45% of it, and repeat the audit.
      {% else %}
      if the memory use stays well below 60% at peak load too, run `rabbitmqctl set_vm_memory_high_watermark 0.6` on each of these nodes.
      Replace the limit in rabbitmq.conf with `vm_memory_high_watermark.relative = 0.6`.
      {% endif %}
      All publishers are blocked while any node uses more memory than its limit

  open-files-limit:
    about: The node is allowed fewer than the 50,000 open files that RabbitMQ recommends.
    kind: headroom
    when: broker.open_files < 50000
    evidence: the node is allowed {{ broker.open_files }} open files
    consequence: when the clients of a failed node reconnect, this node can run out of file descriptors
    fix: >-
      set `LimitNOFILE=65536` in a drop-in of the node's unit, run `systemctl daemon-reload`, and restart the node
    fix_restarts: true

  erlang-cookie:
    about: The cookie file is missing, has changed, or has permissions that Erlang rejects.
    kind: restart
    when: broker.start_problem
    critical: loses_quorum
    evidence: "{{ broker.cookie_path }} {{ broker.start_problem }}"
    consequence: the node cannot start again, or cannot rejoin the cluster, after a crash, a restart or a reboot
    causes:
      mode:
        when: broker.start_problem is match('is accessible')
        fix: run `chmod 400 {{ broker.cookie_path | quote }}`. That needs no restart
    fix: restore the cookie of the running nodes in that file, owned by the node's user and with mode 400. That needs no restart
    refuses: [restart]
    out_after_restart: true

  maintenance-mode:
    about: A node was left in maintenance mode.
    kind: role
    when: broker.drained
    evidence: the node is drained
    consequence: it accepts no clients, so it cannot take over those of a failed node
    fix: >-
      once the maintenance has ended, run `rabbitmq-upgrade revive` on the node
    refuses: [node-loss]

  feature-flags-disabled:
    about: Stable feature flags are disabled.
    kind: restart
    for_each: broker.disabled_flags
    evidence: the feature flag {{ item }} is disabled
    consequence: a node that is upgraded to a release that requires the flag refuses to start
    fix: >-
      when all nodes are running the same release, and you will not return to an older one, run `rabbitmqctl enable_feature_flag all` on
      one node. That cannot be undone, and some flags migrate data, so choose a quiet time

  start-changes-state:
    extends: true
    for_each: Rabbitmq.with_salts_per_host(start_changes, nodes | map(attribute='start_changes'), cluster_size)

  pending-changes:
    extends: true
    fix: >-
      make the configuration match the running node, which needs no restart. Restart only if the change is intended, and affects neither
      the identity of the node nor the location of its data. Every node needs more free space than `disk_free_limit`, and has to use less
      memory than `vm_memory_high_watermark`, or all publishers are blocked
    fix_restarts: true

  settings-differ:
    extends: true
    fix: >-
      give all nodes the same value, and restart those that change. Keep every plugin and authentication backend that clients use, and
      choose the most permissive limit. Every node needs more free space than `disk_free_limit`, and has to use less memory than
      `vm_memory_high_watermark`, or all publishers are blocked
    fix_restarts: true

  start-conflicts-with-state:
    extends: true
    fix: >-
      keep the node running, and restore the setting, file, plugin or host name with which it started

  cluster-split:
    extends: true
    fix: >-
      {{ Replicas.split_precautions() }} check that it has the same Erlang cookie, and run `rabbitmqctl stop_app`, `rabbitmqctl
      join_cluster NODE` and `rabbitmqctl start_app` on it. That deletes its queues and definitions

  client-locked-out:
    extends: true
    for_each: Lockouts.refused_clients(client_access, nodes | map(attribute='client_access'), cluster_size)
    consequence: if this node fails, the client cannot move to those nodes
    fix: >-
      if the client is supposed to have access, give the other nodes the same `listeners` and `auth_mechanisms`, and restart them. If it
      logs in as `guest`, create a user for it, and keep `guest` in `loopback_users`
    fix_restarts: true
    refuses: {restart: &no_other_node items | selectattr('certain') | list, partition: *no_other_node}
    triggered_by: restart
    triggered_action: check that the client has reconnected
