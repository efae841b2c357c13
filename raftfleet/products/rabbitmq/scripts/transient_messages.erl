% Returns the node's classic queues that hold messages which are not persistent, as JSON.
Local = maps:get(node(), maps:groups_from_list(fun amqqueue:qnode/1, rabbit_amqqueue:list()), []),
Classic = maps:get(rabbit_classic_queue, maps:groups_from_list(fun amqqueue:get_type/1, Local), []),
{_, Kept} = lists:partition(fun amqqueue:is_auto_delete/1, lists:filter(fun rabbit_amqqueue:is_not_exclusive/1, Classic)),
rabbit_json:encode([#{name => Name, vhost => Vhost, count => All - Persistent} || Queue <- Kept,
  [{_, {_, Vhost, _, Name}}, {_, All}, {_, Persistent}] <- [catch rabbit_amqqueue:info(Queue, [name, messages, messages_persistent])],
  All > Persistent]).
