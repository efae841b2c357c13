% Returns the node's resource limits, alarms, feature flags, plugins, TLS listeners and cookie file, as JSON.
% `InEffect` has the limits that `rabbitmqctl` can change until the next restart.
Text = fun unicode:characters_to_binary/1,
Number = fun(Value) when is_number(Value) -> Value; (_) -> null end,
Context = rabbit_prelaunch:get_context(),
{MemoryUsed, MemoryLimit} = vm_memory_monitor:get_memory_use(bytes),
{ok, [[Home] | _]} = init:get_argument(home),
CookieFile = filename:join(Home, ".erlang.cookie"),
Cookie = atom_to_binary(erlang:get_cookie()),
CookieProblem = case {init:get_argument(setcookie), file:read_file(CookieFile), file:read_file_info(CookieFile)} of
  {error, {ok, Stored}, {ok, Info}} when element(8, Info) band 8#077 == 0 ->
    case string:trim(Stored) of Cookie -> ""; _ -> "differs from the cookie of the running node" end;
  {error, {ok, _}, _} -> "is accessible to other users than its owner";
  {error, {error, Reason}, _} ->
    case filelib:is_file(filename:join(filename:basedir(user_config, "erlang"), ".erlang.cookie")) of
      true -> ""; false -> ["cannot be read: ", file:format_error(Reason)] end;
  _ -> "" end,
Bytes = fun Parse({absolute, Size}) -> Parse(Size);
  Parse(Size) when is_list(Size); is_binary(Size) -> element(2, rabbit_resource_monitor_misc:parse_information_unit(unicode:characters_to_list(Size)));
  Parse(Size) -> Size end,
Applications = [App || {App, _, _} <- application:loaded_applications(), App == rabbit orelse lists:prefix("rabbitmq_", atom_to_list(App))],
% A start chooses one of the configured levels, or else `info`.
Levels = fun Find({level, Level}) -> [Level];
  Find({_, Nested}) -> Find(Nested);
  Find(List) when is_list(List) -> lists:flatmap(Find, [Entry || Entry = {_, _} <- List]);
  Find(_) -> [] end,
#{level := LogLevel} = logger:get_primary_config(),
StartLevels = [info | Levels(application:get_env(rabbit, log, []))] ++ [Given || #{log_levels := Named = #{}} <- [Context], Given <- maps:values(Named)],
% A main file in the classic format takes the place of advanced.config.
[AdvancedFile | _] = [File || #{main_config_file := File} <- [Context], lists:suffix(".config", File)] ++ [maps:get(advanced_config_file, Context)],
InEffect = [{atom_to_binary(Setting), Text(io_lib:format("~0tp", [Limit]))} || {Setting, Limit} <- [
    {disk_free_limit, rabbit_disk_monitor:get_disk_free_limit()},
    {vm_memory_high_watermark, vm_memory_monitor:get_vm_memory_high_watermark()}],
  Configured <- [Bytes(application:get_env(rabbit, Setting, none))], is_number(Configured), Configured /= Bytes(Limit)],
rabbit_json:encode(#{
  node => node(),
  alarms => [Resource || {{resource_limit, Resource, Node}, _} <- rabbit_alarm:get_local_alarms(), Node == node()],
  drained => rabbit_maintenance:is_being_drained_local_read(node()),
  memory_used => Number(MemoryUsed), memory_limit => Number(MemoryLimit),
  memory_total => Number(vm_memory_monitor:get_total_memory()),
  disk_free => Number(rabbit_disk_monitor:get_disk_free()), disk_limit => Number(rabbit_disk_monitor:get_disk_free_limit()),
  open_files => proplists:get_value(max_fds, lists:flatten(erlang:system_info(check_io))),
  disabled_flags => maps:keys(rabbit_feature_flags:list(disabled, stable)),
  new_queue_members => application:get_env(rabbit, quorum_cluster_size, 3),
  plugins => lists:sort(rabbit_plugins:read_enabled(rabbit_plugins:enabled_plugins_file())),
  tls_ports => lists:usort([element(6, L) || L <- rabbit_networking:node_listeners(node()),
    re:run(atom_to_list(element(3, L)), "ssl|https") /= nomatch]),
  libraries => Text(maps:get(plugins_path, Context)), advanced_file => Text(AdvancedFile),
  applications => lists:sort(Applications), unsaved_log_level => [LogLevel] -- StartLevels,
  cookie_path => Text(CookieFile), start_problem => Text(CookieProblem),
  overridden => [Text(Key) || App <- [kernel, aten, ra, osiris | Applications], {ok, Given} <- [init:get_argument(App)], [Key | _] <- Given],
  settings => maps:from_list(InEffect)}).
