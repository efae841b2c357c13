{% set vhost = '%2F' if rabbitmq_vhost == '/' else rabbitmq_vhost | regex_escape -%}
Short = fun(Node) -> re:replace(atom_to_binary(Node), "^rabbit@", "", [{return, binary}]) end,
Read = fun(Group) -> ra:key_metrics({Group, node()}) end,
Statuses = fun() ->
  {ok, Wanted} = re:compile(case {{ rabbitmq_queues | to_json }} of
    "" -> case ets:info(rabbit_khepri_queue, size) > 100 of true -> "^raftfleet"; false -> "" end;
    Given -> "^raftfleet|" ++ Given end),
  First = [{Group, Name, Read(Group)} || {Group, _, _} <- ets:tab2list(ra_state),
    Name <- [re:replace(atom_to_binary(Group), {{ ('^' ~ vhost ~ '_') | to_json }}, "", [{return, binary}, unicode])],
    Group == rabbitmq_metadata orelse re:run(Name, Wanted) /= nomatch],
  timer:sleep(1),
  [{Group, #{name => Name, state => State, term => Term, applied => max(Applied, Snapshot), learner => Membership /= voter,
      leader => case ra_leaderboard:lookup_leader(Group) of {_, Leader} -> Short(Leader); _ -> null end,
      members => case ra_leaderboard:lookup_members(Group) of undefined -> null; All -> [Short(Node) || {_, Node} <- All] end}}
    || {Group, Name, Before = #{term := Term}} <- First,
      #{state := State, membership := Membership, last_applied := Applied, snapshot_index := Snapshot} <-
        [case Read(Group) of After = #{term := Term} -> After; _ -> Before end],
      not lists:member(State, [init, recover, recovered, noproc, unknown, terminating_leader, terminating_follower])]
end,
case rabbit:is_running() andalso {rabbit_khepri:get_feature_state(), lists:keytake(rabbitmq_metadata, 1, Statuses())} of
  false -> "error: RabbitMQ is starting, stopping or stopped";
  {disabled, _} -> "error: the metadata store is Mnesia";
  {_, false} -> "error: the metadata store is not running";
  {_, {value, {_, Metadata}, Queues}} ->
    rabbit_json:encode(Metadata#{node => Short(node()), queues => [Queue || {_, Queue} <- Queues]})
end.
