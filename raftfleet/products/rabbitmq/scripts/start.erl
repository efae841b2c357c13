% Returns the paths of the running node, and the problems of the files and names that only a start reads, as JSON.
% A parser's error is omitted, because it can quote a password.
StartContext = rabbit_prelaunch:get_context(),
Sentence = fun(Format, Values) -> unicode:characters_to_binary(io_lib:format(Format, Values)) end,
#{enabled_plugins_file := PluginsFile, feature_flags_file := FlagsFile, plugins_path := PluginsPath} = StartContext,
Unparsable = [Sentence("~ts is unreadable or is not one Erlang list", [TermFile]) || TermFile <- [PluginsFile, FlagsFile],
  case file:consult(TermFile) of
    {ok, [Term]} -> not is_list(Term); {ok, []} -> TermFile == FlagsFile; {error, enoent} -> false; _ -> true end],
Uninstalled = [Sentence("~ts is an enabled plugin, but is not installed", [Plugin])
  || {ok, [Enabled]} <- [file:consult(PluginsFile)], is_list(Enabled), Plugin <- Enabled, is_atom(Plugin),
    [] == lists:append([filelib:wildcard(atom_to_list(Plugin) ++ "{,-*,.ez}", Directory) || Directory <- string:lexemes(PluginsPath, ":")])],
[_, OwnHost] = string:split(atom_to_list(node()), "@"),
Unresolved = [Sentence("the host ~ts in the name of the node does not resolve", [OwnHost])
  || {error, nxdomain} <- [inet:getaddr(OwnHost, inet, 1000)], {error, nxdomain} <- [inet:getaddr(OwnHost, inet6, 1000)]],
rabbit_json:encode(#{
  node => node(), long_names => net_kernel:longnames(), data_directory => Sentence("~ts", [rabbit:data_dir()]),
  provided => [Provided || Class <- [runtime_parameter, exchange, policy_validator], {Provided, _} <- rabbit_registry:lookup_all(Class)],
  problems => Unparsable ++ Uninstalled ++ Unresolved}).
