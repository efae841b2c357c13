io:setopts([{encoding, unicode}]),
{ok, {Given, GivenCookie, CookieFile}} = io:read(''),
{ok, ThisHost} = inet:gethostname(),
[Name, Host | _] = string:split(Given, "@") ++ string:split(ThisHost, "."),
Node = list_to_atom(Name ++ "@" ++ Host),
Reserve = fun Next(Number) ->
  Client = "raftfleet-client-" ++ integer_to_list(Number),
  case gen_udp:open(0, [{ifaddr, {local, list_to_binary([0, Client])}}, {active, false}]) of
    {ok, _} -> Client;
    {error, eaddrinuse} -> Next(Number + 1)
  end
end,
{ok, _} = net_kernel:start(list_to_atom(Reserve(1) ++ "@" ++ Host), #{
  name_domain => case lists:member($., Host) of true -> longnames; false -> shortnames end,
  dist_listen => false, hidden => true, net_ticktime => 4}),
Cookie = case GivenCookie of "" -> file:read_file(CookieFile); _ -> {ok, GivenCookie} end,
[erlang:set_cookie(Node, binary_to_atom(string:trim(iolist_to_binary(Text)))) || {ok, Text} <- [Cookie]],
Evaluate = fun
  ([{string, _, Mark}]) -> Mark;
  (_) when element(1, Cookie) == error ->
    ["error: cannot read the cookie in ", CookieFile, ": ", file:format_error(element(2, Cookie))];
  (Query) ->
    try element(2, erpc:call(Node, erl_eval, exprs, [Query, []], 700))
    catch
      error:{erpc, timeout} -> "error: no response in time";
      error:{erpc, noconnection} ->
        case [Port || {ok, Names} <- [net_adm:names(Host)], {Known, Port} <- Names, Known == Name] of
          [] -> ["error: no Erlang node named ", atom_to_list(Node), " is running"];
          _ -> ["error: ", atom_to_list(Node), " rejected the connection"]
        end;
      _:Reason -> io_lib:format("error: the query failed: ~0P", [Reason, 12])
    end
end,
(fun Loop() ->
  case io:parse_erl_exprs('') of
    {ok, Query, _} -> io:format("~ts~n", [Evaluate(Query)]), Loop();
    _ -> halt()
  end
end)().
