% Returns the addresses and users of the node's AMQP connections, as JSON. It stops after 1 s.
Deadline = erlang:monotonic_time(millisecond) + 1000,
rabbit_json:encode(lists:usort([
  #{address => list_to_binary(rabbit_misc:ntoa(Host)), login => User}
  || Pid <- rabbit_networking:local_connections(), erlang:monotonic_time(millisecond) < Deadline,
    [{_, Host}, {_, User}] <- [catch rabbit_networking:connection_info(Pid, [peer_host, user])],
    is_tuple(Host), is_binary(User)])).
