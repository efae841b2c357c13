% Returns the quorum queues that the node leads and that can lose no message by themselves, as JSON. It stops after 0.2 s.
% Such a queue has no consumer and no length limit. Its first message has no TTL, and messages expire only from the head.
% Since 4.3, each priority, the returned messages and the delayed messages have their own head, so only one of them can be in use.
% The third field from the end of its state is `last_active`. Since 4.3, the state also has a time that a purge advances.
Deadline = erlang:monotonic_time(millisecond) + 200,
Query = fun(State) ->
  try
    #{num_consumers := 0, num_ready_messages := Ready, config := #{max_length := undefined, max_bytes := undefined}} =
      Overview = rabbit_fifo:overview(State),
    true = case Overview of
      #{num_active_priorities := Priorities} ->
        Priorities + min(1, maps:get(num_ready_messages_return, Overview, 0)) =< 1 andalso maps:get(num_delayed_messages, Overview, 0) == 0;
      _ -> true end,
    true = case rabbit_fifo:query_peek(1, State) of
      {error, no_message_at_pos} -> true;
      {ok, [_ | Header]} -> is_integer(Header) orelse not maps:is_key(expiry, Header) end,
    [Ready, case element(tuple_size(State) - 2, State) of Time when is_integer(Time) -> Time; _ -> 0 end]
  catch _:_ -> null end end,
Read = fun Next(Queues) ->
  case erlang:monotonic_time(millisecond) < Deadline andalso Queues of
    [Queue | Others] ->
      {_, Vhost, _, Name} = amqqueue:get_name(Queue),
      case catch ra:local_query(amqqueue:get_pid(Queue), Query, 100) of
        {ok, {_, [_, _] = Values}, _} -> [[Vhost, Name | Values] | Next(Others)];
        _ -> Next(Others) end;
    _ -> [] end end,
ByLeader = maps:groups_from_list(fun amqqueue:qnode/1, rabbit_db_queue:get_all_by_type(rabbit_quorum_queue)),
rabbit_json:encode(Read(maps:get(node(), ByLeader, []))).
