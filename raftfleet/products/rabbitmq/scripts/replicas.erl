% Returns the virtual hosts, the durable exchanges, and the node's replicas of durable queues and streams, as JSON.
% Similar queues are handled together by compiled functions, because interpreted code is too slow for thousands.
Durable = lists:filter(fun rabbit_amqqueue:is_not_exclusive/1, lists:filter(fun amqqueue:is_durable/1, rabbit_db_queue:get_all())),
{_, Kept} = lists:partition(fun amqqueue:is_auto_delete/1, Durable),
ByType = maps:groups_from_list(fun amqqueue:get_type/1, Kept),
Each = fun(Function, Argument, List) -> lists:zipwith(Function, lists:duplicate(length(List), Argument), List) end,
Column = fun(Number, Tuples) -> Each(fun erlang:element/2, Number, Tuples) end,
Describe = fun(Kind, Members, Queues) ->
  Names = lists:map(fun amqqueue:get_name/1, Queues),
  Pids = lists:map(fun amqqueue:get_pid/1, Queues),
  #{kind => Kind, members => length(Members), vhosts => Column(2, Names), names => Column(4, Names),
    expires_by_argument => Each(fun proplists:is_defined/2, <<"x-expires">>, lists:map(fun amqqueue:get_arguments/1, Queues)),
    expires_by_policy => lists:map(fun erlang:is_integer/1, Each(fun rabbit_policy:get/2, <<"expires">>, Queues)),
    processes => case Kind of
      'classic queue' -> lists:map(fun rabbit_process:is_process_alive/1, Pids);
      'quorum queue' -> Column(1, Pids);
      stream -> [] end} end,
rabbit_json:encode(#{
  vhosts => rabbit_vhost:list_names(),
  exchanges => [[Vhost, Name] || Exchange <- rabbit_exchange:list(),
    [_, {_, Vhost, _, Name}, _Type, _Durable = true, _AutoDelete = false | _] <- [tuple_to_list(Exchange)]],
  ra_states => element(2, rabbit_quorum_queue:all_replica_states()),
  streams => [[Vhost, Name, First, Last]
    || {{Role, {resource, Vhost, queue, Name}}, #{first_offset := First, offset := Last}} <- maps:to_list(osiris_counters:overview()),
      Role == osiris_writer orelse Role == osiris_replica],
  queues => [Describe(Kind, Members, Queues)
    || {Type, Kind, NodesOf} <- [{rabbit_classic_queue, 'classic queue', fun amqqueue:qnode/1},
        {rabbit_quorum_queue, 'quorum queue', fun rabbit_amqqueue:get_quorum_nodes/1},
        {rabbit_stream_queue, stream, fun rabbit_amqqueue:get_quorum_nodes/1}],
      {Nodes, Queues} <- maps:to_list(maps:groups_from_list(NodesOf, maps:get(Type, ByType, []))),
      Members <- [lists:flatten([Nodes])], lists:member(node(), Members)]}).
