% Returns the message counts of the classic and quorum queues that the node leads, as JSON. Counting stops after 0.3 s.
% `removals` has all nodes' counters of delivered and dropped messages, from before and after the counting.
Deadline = erlang:monotonic_time(millisecond) + 300,
Removals = fun() ->
  Nodes = lists:sort([node() | nodes()]),
  #{starts => erlang:phash2(erpc:multicall(Nodes, erlang, whereis, [rabbit_sup], 50) ++ erpc:multicall(Nodes, erlang, system_info, [creation], 50)),
    counters => [case Reply of
        {ok, Overview} -> [[if is_map(Labels) -> Labels; true -> maps:from_list(Labels) end,
            maps:with([messages_delivered_total, messages_dead_lettered_expired_total, messages_dead_lettered_maxlen_total], Counters)]
          || {Labels, Counters} <- maps:to_list(Overview)];
        _ -> null end
      || Reply <- erpc:multicall(Nodes, rabbit_global_counters, overview, [], 50)]} end,
% The third field from the end of a quorum queue's state is the time at which it last had a consumer.
Query = fun(State) ->
  {rabbit_fifo:query_messages_total(State), rabbit_fifo:query_stat(State), case element(tuple_size(State) - 2, State) of Time when is_integer(Time) -> Time; _ -> 0 end} end,
Count = fun
  (rabbit_quorum_queue, Server) ->
    {ok, {{Index, _}, {Total, {Ready, Consumers}, LastActive}}, _} = ra:local_query(Server, Query, 100),
    #{messages => Total, ready => Ready, consumers => Consumers, last_active => LastActive, index => Index};
  (rabbit_classic_queue, Pid) ->
    {ok, [{_, Total}, {_, Ready}, {_, Consumers}]} = gen_server2:call(Pid, {info, [messages, messages_ready, consumers]}, 100),
    #{messages => Total, ready => Ready, consumers => Consumers} end,
CountAll = fun Next(Queues) ->
  case erlang:monotonic_time(millisecond) < Deadline andalso Queues of
    [Queue | Others] ->
      {_, Vhost, _, Name} = amqqueue:get_name(Queue),
      [[Vhost, Name, try Count(amqqueue:get_type(Queue), amqqueue:get_pid(Queue)) catch _:_ -> null end] | Next(Others)];
    _ -> [] end end,
Before = Removals(),
ByType = maps:groups_from_list(fun amqqueue:get_type/1, lists:filter(fun amqqueue:is_durable/1, rabbit_db_queue:get_all())),
ByLeader = maps:groups_from_list(fun amqqueue:qnode/1, maps:get(rabbit_quorum_queue, ByType, []) ++ maps:get(rabbit_classic_queue, ByType, [])),
Counts = CountAll(maps:get(node(), ByLeader, [])),
rabbit_json:encode(#{queues => Counts, removals => [Before, Removals()]}).
