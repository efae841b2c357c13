% Returns the applied index and the message count of the node's members of replicated quorum queues, as JSON.
% One local query reads both. After 0.3 s, the remaining queues are listed without them. All nodes use the same order.
Queues = lists:sort([{amqqueue:get_name(Queue), element(1, amqqueue:get_pid(Queue))}
  || Queue <- rabbit_amqqueue:list_local_quorum_queues(), length(rabbit_amqqueue:get_quorum_nodes(Queue)) > 1]),
Deadline = erlang:monotonic_time(millisecond) + 300,
Count = fun(Process) ->
  case erlang:monotonic_time(millisecond) < Deadline andalso (catch ra:local_query({Process, node()}, fun rabbit_fifo:query_messages_total/1, 100)) of
    {ok, {{Index, Term}, Messages}, _} when is_integer(Messages) -> #{index => Index, term => Term, messages => Messages};
    _ -> #{} end end,
rabbit_json:encode([maps:merge(#{vhost => Vhost, name => Name}, Count(Process)) || {{_, Vhost, _, Name}, Process} <- Queues]).
