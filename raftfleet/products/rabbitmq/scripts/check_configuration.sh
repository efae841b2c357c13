# Translates RabbitMQ's configuration as a starting node does, in an Erlang VM that connects to no node.
# In: $erl; $libraries, the plugins path; $advanced_file; $conf_files and $applications, one per line; $read_settings, an Erlang
# expression.
# Prints a JSON object with `error` and the result of that expression. An exception is not printed, because it can quote passwords.
# RabbitMQ's validator `dir_writable` creates and deletes a file in the directory, so `ReadOnly` replaces it.
check='
IsWritable = fun(Directory) -> case file:read_file_info(Directory) of
  {ok, Info} -> element(3, Info) == directory andalso lists:member(element(4, Info), [write, read_write]);
  _ -> false end end,
ReadOnly = cuttlefish_validator:parse({validator, "dir_writable", "Directory must be writable", IsWritable}),
Schemas = fun(Pattern) ->
  {Translations, Mappings, Validators} = cuttlefish_schema:files([filename:join(Directory, File)
    || Path = "/" ++ _ <- code:get_path(), re:run(Path, Pattern) /= nomatch,
      Directory <- [filename:join(filename:dirname(Path), "priv/schema")],
      {ok, Files} <- [erl_prim_loader:list_dir(Directory)], File <- Files, lists:suffix(".schema", File)]),
  {Translations, Mappings, cuttlefish_validator:replace(ReadOnly, Validators)} end,
Advanced = os:getenv("advanced_file"),
Result = try
  Translated = case cuttlefish_conf:files(string:lexemes(os:getenv("conf_files"), "\n")) of
    {errorlist, _} = Errors -> {error, syntax, Errors};
    Conf -> case cuttlefish_generator:map(Schemas("/rabbit(-[^/]*)?/ebin$"), Conf) of
      {error, _, _} -> cuttlefish_generator:map(Schemas(""), Conf);
      Config -> Config end end,
  case {Translated, file:consult(Advanced)} of
    {{error, _, {errorlist, [Error | _]}}, _} -> #{error => unicode:characters_to_binary(cuttlefish_error:xlate(Error))};
    {_, {error, {Line, _, _}}} -> #{error => iolist_to_binary(io_lib:format("Syntax error in ~s on line ~w", [Advanced, Line]))};
    {_, Terms} ->
      [application:load(list_to_atom(App)) || App <- string:lexemes(os:getenv("applications"), "\n")],
      [application:set_env(App, Key, Value)
        || {App, Values} <- Translated ++ [Term || {ok, [Given]} <- [Terms], Term <- Given], {Key, Value} <- Values],
      maps:put(error, <<>>, '$read_settings') end
catch _:_ -> <<"the configuration check itself failed">> end,
io:format("~s~n", [rabbit_json:encode(Result)]), halt().'

export applications advanced_file conf_files ERL_CRASH_DUMP_SECONDS=0 ERL_LIBS="$libraries"
# With its default allocators and its tables of processes and ports, the VM takes over twice the memory.
export MALLOC_ARENA_MAX=1 MALLOC_MMAP_THRESHOLD_=16384
exec "$erl" -noshell +S 1:1 +sbwt none +P 1024 +Q 1024 +SDio 1 +Mea min \
  -boot no_dot_erlang -kernel logger_level none -eval "$check"
