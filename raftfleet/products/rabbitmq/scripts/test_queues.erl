% Returns the names of the drills' queues in the node's own metadata, as JSON.
rabbit_json:encode([Name || {_, _, _, Name = <<"raftfleet-", _/binary>>} <- lists:map(fun amqqueue:get_name/1, rabbit_db_queue:get_all())]).
