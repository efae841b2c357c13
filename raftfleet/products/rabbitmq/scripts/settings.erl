rabbit_json:encode(#{
  ports => maps:from_list([{element(3, L), element(6, L)} || L <- rabbit_networking:node_listeners(node())]),
  data_dir => unicode:characters_to_binary(rabbit:data_dir()),
  ra_dirs => [unicode:characters_to_binary(Dir) || Key <- [data_dir, wal_data_dir], {ok, Dir} <- [application:get_env(ra, Key)]],
  logs => [unicode:characters_to_binary(File) || File = "/" ++ _ <- rabbit:log_locations()],
  poll_interval => application:get_env(aten, poll_interval, null)}).
