# The audit rules for RabbitMQ. docs/reference/audit-rules.md documents the keys.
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
    needs: &cookie permission to run commands as `rabbitmq_system_user`, or `rabbitmq_erlang_cookie`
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
          plugins => lists:sort(rabbit_plugins:enabled_plugins()),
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
    needs: *cookie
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

  # This is the translation that a starting node does. It runs in an Erlang VM of its own, which connects to no node.
  # An exception is not printed, because it can quote passwords.
  next_start:
    about: The result of checking `rabbitmq.conf`, `conf.d` and `advanced.config` against the schemas of RabbitMQ and its plugins.
    applies: "'$(' not in text"     # it would need the environment of the next start
    as_node: true
    command: >-
      {% set check %}
      Schemas = fun(Pattern) -> cuttlefish_schema:files([filename:join(Directory, File)
        || Path <- code:get_path(), re:run(Path, Pattern) /= nomatch, Directory <- [filename:join(filename:dirname(Path), "priv/schema")],
          {ok, Files} <- [erl_prim_loader:list_dir(Directory)], File <- Files, lists:suffix(".schema", File)]) end,
      [Advanced | ConfFiles] = init:get_plain_arguments(),
      Result = try
      Translated = case cuttlefish_conf:files(ConfFiles) of
        {errorlist, _} = Errors -> {error, syntax, Errors};
        Conf -> case cuttlefish_generator:map(Schemas("/rabbit(-[^/]*)?/ebin$"), Conf) of
          {error, _, _} -> cuttlefish_generator:map(Schemas(""), Conf); Config -> Config end end,
      case {Translated, file:consult(Advanced)} of
        { {error, _, {errorlist, [Error | _]} }, _} -> #{error => unicode:characters_to_binary(cuttlefish_error:xlate(Error))};
        {_, {error, {Line, _, _} } } -> #{error => iolist_to_binary(io_lib:format("Syntax error in ~s on line ~w", [Advanced, Line]))};
        {_, Terms} ->
          application:load(rabbit),
          [application:set_env(App, Key, Value) || {App, Values} <- Translated ++ [Term || {ok, [Given]} <- [Terms], Term <- Given],
            {Key, Value} <- Values],
          #{error => <<>>, settings => {{ read_settings }}} end
      catch _:_ -> <<"the configuration check itself failed">> end,
      io:format("~s~n", [rabbit_json:encode(Result)]), halt().
      {% endset -%}
      ERL_CRASH_DUMP_SECONDS=0 ERL_LIBS={{ broker.libraries | quote }} {{ rabbitmq_erl | quote }} -noshell +S 1:1 +sbwt none
      -boot no_dot_erlang -kernel logger_level none -eval {{ check | quote }} -extra {{ broker.advanced_file | quote }}
      {{ files | reject('search', 'env[^/]*$') | map('quote') | join(' ') }}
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
    fix: "declare the queue again with `x-queue-type: quorum`, and move its messages, for example with a shovel"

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
    fix: give it three running members, with `rabbitmq-queues grow NODE all` or `rabbitmq-streams add_replica STREAM NODE`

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
    fix: move members with `rabbitmq-queues add_member` and `delete_member`. RabbitMQ does not consider zones when it places them

  new-queues-not-replicated:
    about: New quorum queues get fewer than three members.
    kind: data
    applies: cluster_size >= 3
    when: broker.new_queue_members < 3
    evidence: "`quorum_queue.initial_cluster_size` is {{ broker.new_queue_members }}"
    consequence: a queue that is declared through this node does not survive the loss of one of its members
    fix: set it to 3 or more

  resource-alarm:
    about: A memory or disk alarm is in effect.
    kind: headroom
    when: broker.alarms
    critical: true
    evidence: the node has a {{ broker.alarms | join(' and a ') }} alarm
    consequence: all nodes block their publishers until the alarm clears
    fix: free memory or disk space, or correct `vm_memory_high_watermark` or `disk_free_limit`

  near-resource-alarm:
    about: A node uses over 80% of its memory limit, or has less than 1.5 times its `disk_free_limit` free.
    kind: headroom
    when: not broker.alarms and (broker.memory_used > 0.8 * broker.memory_limit or broker.disk_free < 1.5 * broker.disk_limit)
    evidence: >-
      {% if broker.memory_used > 0.8 * broker.memory_limit -%}
      the node uses {{ broker.memory_used | human_readable }} of memory, and its limit is {{ broker.memory_limit | human_readable }}
      {%- else %}{{ broker.disk_free | human_readable }} of disk space are free, and the limit is {{ broker.disk_limit | human_readable }}{% endif %}
    consequence: the connections and the backlog of a failed node can raise an alarm here, which blocks the publishers of all nodes
    fix: add memory or disk space, or shorten the queues

  disk-free-limit:
    about: "`disk_free_limit` is below both 2 GB and the memory limit. The default of 50 MB is meant for development."
    kind: headroom
    when: broker.disk_limit < [broker.memory_limit, 2000000000] | min
    evidence: "`disk_free_limit` is {{ broker.disk_limit | human_readable }}"
    consequence: the disk can fill up before the alarm blocks the publishers, and the node then crashes
    fix: set `disk_free_limit.absolute` to about the memory limit, {{ broker.memory_limit | human_readable }}

  memory-watermark:
    about: The memory limit is above 70% of the host's memory.
    kind: headroom
    when: broker.memory_limit > 0.701 * broker.memory_total
    evidence: the memory limit is {{ broker.memory_limit | human_readable }} of {{ broker.memory_total | human_readable }}
    consequence: the kernel can kill the node for lack of memory before the alarm blocks the publishers
    fix: set `vm_memory_high_watermark.relative` to between 0.4 and 0.7

  open-files-limit:
    about: The node is allowed fewer than the 50,000 open files that RabbitMQ recommends.
    kind: headroom
    when: broker.open_files < 50000
    evidence: the node is allowed {{ broker.open_files }} open files
    consequence: when the clients of a failed node reconnect, this node can run out of file descriptors
    fix: set `LimitNOFILE=65536` in the node's unit, and restart it

  erlang-cookie:
    about: The cookie file is missing, has changed, or has permissions that Erlang rejects.
    kind: restart
    when: broker.start_problem
    critical: not keeps_quorum
    evidence: "{{ broker.cookie_path }} {{ broker.start_problem }}"
    consequence: the node cannot start again, or cannot rejoin the cluster, after a crash, a restart or a reboot
    fix: restore the cluster's cookie in that file, owned by the node's user and with mode 400
    refuses: [restart]

  maintenance-mode:
    about: A node was left in maintenance mode.
    kind: role
    when: broker.drained
    evidence: the node is drained
    consequence: it accepts no clients, so it cannot take over those of a failed node
    fix: run `rabbitmq-upgrade revive`

  feature-flags-disabled:
    about: Stable feature flags are disabled.
    kind: restart
    for_each: broker.disabled_flags
    evidence: the feature flag {{ item }} is disabled
    consequence: a node that is upgraded to a release that requires the flag refuses to start
    fix: run `rabbitmqctl enable_feature_flag all`
