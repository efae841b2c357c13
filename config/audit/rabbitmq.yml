# The audit rules for RabbitMQ. docs/reference/audit-rules.md documents the keys.
restart_procedure: >-
  begin only if all nodes are running. Restart one node at a time, and only if `rabbitmq-queues check_if_node_is_quorum_critical` succeeds
  on it. Afterwards, wait until `rabbitmqctl await_startup` and `rabbitmq-diagnostics check_alarms` succeed there, and do not continue
  otherwise. The node's clients have to reconnect, and its classic queues are unavailable meanwhile and lose their transient messages.
  Before an upgrade, enable all stable feature flags
recommendations_with_restart: [poll-interval]

facts:
  compared:
    about: The settings that are compared between nodes and with the files, each with its Erlang application and key.
    value: >-
      {'vm_memory_high_watermark': 'rabbit, vm_memory_high_watermark', 'disk_free_limit': 'rabbit, disk_free_limit',
      'heartbeat': 'rabbit, heartbeat', 'channel_max': 'rabbit, channel_max', 'consumer_timeout': 'rabbit, consumer_timeout',
      'max_message_size': 'rabbit, max_message_size', 'auth_backends': 'rabbit, auth_backends',
      'quorum_queue.initial_cluster_size': 'rabbit, quorum_cluster_size', 'net_ticktime': 'kernel, net_ticktime',
      'raft.adaptive_failure_detector.poll_interval': 'aten, poll_interval'}
  read_settings:
    about: An Erlang expression for those settings as text.
    value: >-
      'maps:from_list([{list_to_binary(Name), iolist_to_binary(io_lib:format("~0tp", [Value]))} || {Name, App, Key} <- [{"'
      ~ compared | dictsort | map('join', '", ') | join('}, {"') ~ '}], {ok, Value} <- [application:get_env(App, Key)]])'

  # A fact is inserted into a query as a quoted string, which `from_json` turns back into code. `InEffect` has the limits
  # that `rabbitmqctl` can change until the next restart.
  broker:
    about: The node's resource limits, alarms, feature flags, plugins, TLS listeners and cookie file.
    needs: &system_user permission to run commands as `rabbitmq_system_user`
    ask:
      erlang: >-
        Text = fun unicode:characters_to_binary/1,
        Number = fun(Value) when is_number(Value) -> Value; (_) -> null end,
        Context = rabbit_prelaunch:get_context(),
        {MemoryUsed, MemoryLimit} = vm_memory_monitor:get_memory_use(bytes),
        {ok, [[Home] | _]} = init:get_argument(home),
        CookieFile = filename:join(Home, ".erlang.cookie"),
        Cookie = atom_to_binary(erlang:get_cookie()),
        CookieProblem = case {init:get_argument(setcookie), file:read_file(CookieFile), file:read_file_info(CookieFile)} of
          {error, {ok, Stored}, {ok, Info}} when element(8, Info) band 8#077 == 0 ->
            case string:trim(Stored) of Cookie -> ""; _ -> "differs from the cookie of the running node" end;
          {error, {ok, _}, _} -> "is accessible to other users than its owner";
          {error, {error, Reason}, _} ->
            case filelib:is_file(filename:join(filename:basedir(user_config, "erlang"), ".erlang.cookie")) of
              true -> ""; false -> ["cannot be read: ", file:format_error(Reason)] end;
          _ -> "" end,
        InEffect = [{atom_to_binary(Setting), Text(io_lib:format("~0tp", [Limit]))} || {Setting, Limit} <- [
            {disk_free_limit, rabbit_disk_monitor:get_disk_free_limit()},
            {vm_memory_high_watermark, vm_memory_monitor:get_vm_memory_high_watermark()}],
          is_number(application:get_env(rabbit, Setting, none))],
        rabbit_json:encode(#{
          node => node(),
          alarms => [Resource || { {resource_limit, Resource, Node}, _} <- rabbit_alarm:get_local_alarms(), Node == node()],
          drained => rabbit_maintenance:is_being_drained_local_read(node()),
          memory_used => Number(MemoryUsed), memory_limit => Number(MemoryLimit),
          memory_total => Number(vm_memory_monitor:get_total_memory()),
          disk_free => Number(rabbit_disk_monitor:get_disk_free()), disk_limit => Number(rabbit_disk_monitor:get_disk_free_limit()),
          open_files => proplists:get_value(max_fds, lists:flatten(erlang:system_info(check_io))),
          disabled_flags => maps:keys(rabbit_feature_flags:list(disabled, stable)),
          new_queue_members => application:get_env(rabbit, quorum_cluster_size, 3),
          plugins => lists:sort(rabbit_plugins:read_enabled(rabbit_plugins:enabled_plugins_file())),
          tls_ports => lists:usort([element(6, L) || L <- rabbit_networking:node_listeners(node()),
            re:run(atom_to_list(element(3, L)), "ssl|https") /= nomatch]),
          libraries => Text(maps:get(plugins_path, Context)), advanced_file => Text(maps:get(advanced_config_file, Context)),
          cookie_path => Text(CookieFile), start_problem => Text(CookieProblem),
          overridden => [Text(Key) || App <- [rabbit, kernel, aten], {ok, Given} <- [init:get_argument(App)], [Key | _] <- Given],
          settings => maps:merge({{ read_settings | from_json }}, maps:from_list(InEffect))}).
    value: json
  erlang_node: broker.node

  # The functions that run once for each queue are compiled ones, because interpreted code is too slow for thousands.
  queues:
    about: >-
      The durable queues and streams of all virtual hosts. `fragile` lists those that cannot lose a node, and `placements`
      describes each set of nodes that holds the other queues.
    once: true
    needs: *system_user
    ask:
      erlang: >-
        Durable = lists:filter(fun amqqueue:is_durable/1, rabbit_amqqueue:list()),
        {_, Kept} = lists:partition(fun amqqueue:is_auto_delete/1, lists:filter(fun rabbit_amqqueue:is_not_exclusive/1, Durable)),
        ByType = maps:groups_from_list(fun amqqueue:get_type/1, Kept),
        Placed = [{Kind, Members, [Node || Node <- Members, lists:member(Node, [node() | nodes()])], lists:map(fun amqqueue:get_name/1, Queues)}
          || {Type, Kind, NodesOf} <- [{rabbit_classic_queue, 'classic queue', fun amqqueue:qnode/1},
              {rabbit_quorum_queue, 'quorum queue', fun rabbit_amqqueue:get_quorum_nodes/1},
              {rabbit_stream_queue, stream, fun rabbit_amqqueue:get_quorum_nodes/1}],
            {Nodes, Queues} <- maps:to_list(maps:groups_from_list(NodesOf, maps:get(Type, ByType, []))),
            Members <- [lists:flatten([Nodes])]],
        {Fragile, Others} = lists:partition(fun({_, Members, Running, _}) -> length(Running) - 1 =< length(Members) div 2 end, Placed),
        rabbit_json:encode(#{
          fragile => [#{name => Name, vhost => Vhost, kind => Kind, members => Members, online => Running}
            || {Kind, Members, Running, Names} <- Fragile, {_, Vhost, _, Name} <- Names],
          placements => [#{name => Name, vhost => Vhost, count => length(Names), members => Members}
            || {_, Members, _, Names} <- Others, {_, Vhost, _, Name} <- [lists:min(Names)]]}).
    value: json

  transient_messages:
    about: The node's classic queues that hold messages which are not persistent. Exclusive and auto-delete queues are ignored.
    needs: *system_user
    ask:
      erlang: >-
        Local = maps:get(node(), maps:groups_from_list(fun amqqueue:qnode/1, rabbit_amqqueue:list()), []),
        Classic = maps:get(rabbit_classic_queue, maps:groups_from_list(fun amqqueue:get_type/1, Local), []),
        {_, Kept} = lists:partition(fun amqqueue:is_auto_delete/1, lists:filter(fun rabbit_amqqueue:is_not_exclusive/1, Classic)),
        rabbit_json:encode([#{name => Name, vhost => Vhost, count => All - Persistent} || Queue <- Kept,
          [{_, {_, Vhost, _, Name}}, {_, All}, {_, Persistent}] <- [catch rabbit_amqqueue:info(Queue, [name, messages, messages_persistent])],
          All > Persistent]).
    value: json | rejectattr('name', 'match', 'raftfleet') | list

  next_start:
    about: The result of checking `rabbitmq.conf`, `conf.d` and `advanced.config` against the schemas of RabbitMQ and its plugins.
    applies: "'$(' not in text"     # it would need the environment of the next start
    as_node: true
    runs: "[rabbitmq_erl]"          # whoever can change the plugins controls the node's user already
    command:
      file: rabbitmq/check_configuration.sh
      with:
        erl: rabbitmq_erl
        libraries: broker.libraries
        advanced_file: broker.advanced_file
        conf_files: files | reject('search', 'env[^/]*$') | list
        read_settings: read_settings
    value: "{'error': json.error, 'settings': json.settings | default(none)}"
  config_error: next_start.error if next_start else none

  # RabbitMQ itself sets some keys while it starts, such as the poll interval.
  # A key is therefore compared only if the files or the defaults of `rabbit` and `kernel` have it.
  next_settings:
    applies: next_start and next_start.settings
    value: >-
      dict(next_start.settings | dictsort | rejectattr(0, 'in',
      compared | dictsort | selectattr(1, 'search', ', (' ~ broker.overridden | map('regex_escape') | join('|') ~ ')$') | map('first') | list))
  running_settings:
    applies: next_settings is not none
    value: dict(broker.settings | dictsort | selectattr(0, 'in', next_settings))
  settings_source: "'rabbitmq.conf'"
  shared_settings: "broker.settings | combine({'enabled_plugins': broker.plugins | join(', ') or 'empty'})"
  required_files: config | dictsort | selectattr(0, 'search', 'ssl.*[.](cacert|cert|key)file$') | map('last') | unique | list
  certificate_files: config | dictsort | selectattr(0, 'search', 'ssl.*[.](cacert|cert)file$') | map('last') | unique | list
  tls_ports: broker.tls_ports

rules:
  classic-queues:
    about: A durable classic queue is stored on one node. RabbitMQ 4 ignores mirroring policies.
    kind: data
    for_each: queues.fragile
    item: &queue_name "item.name if item.vhost == '/' else item.vhost ~ '/' ~ item.name"
    when: item.kind == 'classic queue'
    nodes: &queue_nodes nodes | selectattr('erlang_node', 'in', items | map(attribute='online') | flatten | unique | list) | map(attribute='node')
    critical: true
    evidence: the classic queue {{ '' if item.vhost == '/' else item.vhost ~ '/' }}{{ item.name }} is stored only on {{ item.members[0] }}
    consequence: while that node is down, the queue accepts and delivers no messages. If its disk is lost, so are the messages
    fix: >-
      a queue's type cannot be changed, so declare a new queue with `x-queue-type: quorum`. Give it the same bindings before you remove
      those of the old queue, which can duplicate messages. Move the publishers, and move the consumers once they have emptied the old
      queue. Then run `rabbitmqctl delete_queue --vhost VHOST QUEUE --if-empty --if-unused`

  messages-lost-at-restart:
    about: A classic queue holds messages that are transient, or the queue itself is not durable.
    kind: restart
    for_each: transient_messages
    item: *queue_name
    critical: true
    evidence: the queue {{ '' if item.vhost == '/' else item.vhost ~ '/' }}{{ item.name }} does not persist {{ item.count }} of its messages
    consequence: a restart or a crash of the node deletes those messages
    fix: publish persistent messages (delivery mode 2) to durable queues, and wait until the consumers have processed the transient messages
    refuses: [restart]

  too-few-queue-members:
    about: A quorum queue or a stream would lose its majority with one node, for example because it was declared before the other nodes joined.
    kind: data
    for_each: queues.fragile
    item: *queue_name
    when: item.kind != 'classic queue'
    nodes: *queue_nodes
    critical: true
    evidence: >-
      the {{ item.kind }} {{ '' if item.vhost == '/' else item.vhost ~ '/' }}{{ item.name }}
      {% if item.members | length == 1 %}has only one member, {{ item.members[0] }}
      {% else %}needs {{ item.members | length // 2 + 1 }} of its {{ item.members | length }} members, and runs on
      {{ item.online | join(', ') or 'no node' }}{% endif %}
    consequence: while one of those nodes is down, it accepts and delivers no messages
    fix: >-
      start the members that are down. If it has fewer than three, add one at a time on a node with enough disk space for a full copy. For
      a queue, run `rabbitmq-queues add_member --vhost VHOST QUEUE NODE`, and wait until
      `rabbitmq-queues quorum_status --vhost VHOST QUEUE` shows the member as a voter. For a stream, run
      `rabbitmq-streams add_replica --vhost VHOST STREAM NODE`, and wait until `rabbitmq-streams stream_status --vhost VHOST STREAM` shows
      that the replica has caught up
    blocks_restarts: true

  queue-majority-in-one-zone:
    about: The cluster survives the loss of a zone, but a quorum queue or a stream has half of its members or more there.
    kind: placement
    applies: nodes | selectattr('declared_zone') | list and not single_points
    for_each: queues.placements
    item: *queue_name
    when: >-
      2 * (nodes | selectattr('erlang_node', 'in', item.members) | selectattr('declared_zone') | groupby('declared_zone')
      | map('last') | map('length') | max | default(0)) >= item.members | length
    nodes: nodes | selectattr('erlang_node', 'in', items | map(attribute='members') | flatten) | map(attribute='node')
    evidence: >-
      the members of {{ '' if item.vhost == '/' else item.vhost ~ '/' }}{{ item.name }}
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
    fix: >-
      let consumers work off the backlog, or add memory or disk space. Delete no files in the data directory. If a limit was set by
      mistake, correct it in rabbitmq.conf and with `rabbitmqctl set_disk_free_limit` or `set_vm_memory_high_watermark`

  near-resource-alarm:
    about: A node uses over 80% of its memory limit, or has less than 1.5 times its `disk_free_limit` free.
    kind: headroom
    when: not broker.alarms and (broker.memory_used > 0.8 * broker.memory_limit or broker.disk_free < 1.5 * broker.disk_limit)
    evidence: >-
      {% if broker.memory_used > 0.8 * broker.memory_limit -%}
      the node uses {{ broker.memory_used | human_readable }} of memory, and its limit is {{ broker.memory_limit | human_readable }}
      {%- else %}{{ broker.disk_free | human_readable }} of disk space are free, and the limit is {{ broker.disk_limit | human_readable }}{% endif %}
    consequence: the connections and the backlog of a failed node can raise an alarm here, which blocks the publishers of all nodes
    fix: add memory or disk space, or let consumers work off the backlog

  disk-free-limit:
    about: "`disk_free_limit` is below both 2 GB and the memory limit. The default of 50 MB is meant for development."
    kind: headroom
    when: broker.disk_limit < [broker.memory_limit, 2000000000] | min
    evidence: "`disk_free_limit` is {{ broker.disk_limit | human_readable }}"
    consequence: the disk can fill up before the alarm blocks the publishers, and the node then crashes
    fix: >-
      {% set limit = [nodes | map(attribute='broker.memory_limit') | max, 2000000000] | min %}
      {% if nodes | map(attribute='broker.disk_free') | map('int') | min < 2 * limit %}
      first add disk space until every node has {{ (2 * limit) | human_readable }} free, and repeat the audit. Do not raise the limit yet.
      {% else %}
      run `rabbitmqctl set_disk_free_limit {{ limit }}` on each of these nodes, and set `disk_free_limit.absolute = {{ limit }}` in
      rabbitmq.conf.
      {% endif %}
      All publishers are blocked while any node has less free space than its limit

  memory-watermark:
    about: The memory limit is above 70% of the host's memory.
    kind: headroom
    when: broker.memory_limit > 0.701 * broker.memory_total
    evidence: the memory limit is {{ broker.memory_limit | human_readable }} of {{ broker.memory_total | human_readable }}
    consequence: the kernel can kill the node for lack of memory before the alarm blocks the publishers
    fix: >-
      {% for peer in nodes if peer.node in affected and peer.broker.memory_used > 0.45 * peer.broker.memory_total %}
      {% if loop.first %}do not lower the limit yet. First add memory until each node uses less than 45% of it, and repeat the
      audit.{% endif %}
      {% else %}
      if the memory use stays well below 60% at peak load too, run `rabbitmqctl set_vm_memory_high_watermark 0.6` on each of these nodes.
      Replace the limit in rabbitmq.conf with `vm_memory_high_watermark.relative = 0.6`.
      {% endfor %}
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
    critical: not keeps_quorum
    evidence: "{{ broker.cookie_path }} {{ broker.start_problem }}"
    consequence: the node cannot start again, or cannot rejoin the cluster, after a crash, a restart or a reboot
    fix: restore the cookie of the running nodes in that file, owned by the node's user and with mode 400. That needs no restart
    refuses: [restart]

  maintenance-mode:
    about: A node was left in maintenance mode.
    kind: role
    when: broker.drained
    evidence: the node is drained
    consequence: it accepts no clients, so it cannot take over those of a failed node
    fix: >-
      once the maintenance has ended, run `rabbitmq-upgrade revive` on the node
    blocks_restarts: true

  feature-flags-disabled:
    about: Stable feature flags are disabled.
    kind: restart
    for_each: broker.disabled_flags
    evidence: the feature flag {{ item }} is disabled
    consequence: a node that is upgraded to a release that requires the flag refuses to start
    fix: >-
      when all nodes are running the same release, and you will not return to an older one, run `rabbitmqctl enable_feature_flag all` on
      one node. That cannot be undone, and some flags migrate data, so choose a quiet time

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
