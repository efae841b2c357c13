% Returns the node's problems as a JSON list. These are the checks `check_local_alarms` and `check_virtual_hosts`
% of `rabbitmq-diagnostics`, and the maintenance mode.
rabbit_json:encode(lists:map(fun erlang:iolist_to_binary/1,
  [["a ", atom_to_list(Resource), " alarm blocks publishers"]
    || {{resource_limit, Resource, Node}, _} <- rabbit_alarm:get_local_alarms(), Node == node()]
  ++ [["the virtual host ", Vhost, " is down"] || Vhost <- rabbit_vhost:list_names(), not rabbit_vhost_sup_sup:is_vhost_alive(Vhost)]
  ++ ["the node is in maintenance mode" || rabbit_maintenance:is_being_drained_local_read(node())])).
