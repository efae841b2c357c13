% Returns the stored members as JSON.
StoredMembers = case erlang:function_exported(rabbit_nodes, list_members, 0) of
  true -> rabbit_nodes:list_members(); false -> mnesia:system_info(db_nodes) end,
rabbit_json:encode(#{
  group => <<"the cluster">>, voters => length(StoredMembers), absent => StoredMembers -- [node() | nodes()],
  needs_majority => lists:member(khepri_db, maps:keys(rabbit_feature_flags:list(enabled)))
    orelse application:get_env(rabbit, cluster_partition_handling, ignore) == pause_minority}).
