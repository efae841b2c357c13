% Returns the durable queues and streams that cannot lose a node, and the placements of the others, as JSON.
% The functions that run once for each queue are compiled ones, because interpreted code is too slow for thousands.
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
