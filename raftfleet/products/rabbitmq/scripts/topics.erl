Durable = lists:filter(fun rabbit_amqqueue:is_not_exclusive/1, lists:filter(fun amqqueue:is_durable/1, rabbit_amqqueue:list())),
{_, Kept} = lists:partition(fun amqqueue:is_auto_delete/1, Durable),
ByType = maps:groups_from_list(fun amqqueue:get_type/1, Kept),
Prefix = fun(<<{{ rabbitmq_vhost | to_json(ensure_ascii=false) }}/utf8>>) -> <<>>; (<<"/">>) -> <<"%2F_">>; (Other) -> <<Other/binary, "_">> end,
rabbit_json:encode(maps:from_list([{iolist_to_binary([Prefix(Vhost), Name]), length(Members)}
  || {Type, NodesOf} <- [{rabbit_classic_queue, fun amqqueue:qnode/1},
      {rabbit_quorum_queue, fun rabbit_amqqueue:get_quorum_nodes/1}, {rabbit_stream_queue, fun rabbit_amqqueue:get_quorum_nodes/1}],
    {Nodes, Queues} <- maps:to_list(maps:groups_from_list(NodesOf, maps:get(Type, ByType, []))),
    Members <- [lists:flatten([Nodes])], lists:member(node(), Members),
    {_, Vhost, _, Name} <- lists:map(fun amqqueue:get_name/1, Queues)])).
