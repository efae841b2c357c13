% Returns the internal users with their tags and permissions, as JSON. These calls return no password hashes.
ByUser = maps:groups_from_list(fun(Row) -> proplists:get_value(user, Row) end, fun maps:from_list/1,
  rabbit_auth_backend_internal:list_permissions() ++ rabbit_auth_backend_internal:list_topic_permissions()),
rabbit_json:encode([#{name => Name, privileges => [lists:sort(Tags), lists:sort(maps:get(Name, ByUser, []))]}
  || #{user := Name, tags := Tags} <- lists:map(fun maps:from_list/1, rabbit_auth_backend_internal:list_users())]).
