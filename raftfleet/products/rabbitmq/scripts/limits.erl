rabbit_json:encode(lists:usort([
  Bound#{setting => iolist_to_binary(io_lib:format("a RabbitMQ policy sets ~s to ~w", [Key, Value]))}
  || Name <- [{{ partitions | join(', ') }}],
    {ok, Queue} <- [{ok, _} = rabbit_amqqueue:lookup(
      rabbit_misc:r(<<{{ rabbitmq_vhost | to_json(ensure_ascii=false) }}/utf8>>, queue, list_to_binary(Name)))],
    Drops <- [lists:member(rabbit_policy:get(<<"overflow">>, Queue), [undefined, <<"drop-head">>, <<"reject-publish-dlx">>])],
    Key <- ["delivery-limit", "message-ttl", "expires"] ++ [Length || Length <- ["max-length", "max-length-bytes"], Drops],
    Value <- [rabbit_policy:get(list_to_binary(Key), Queue)], is_integer(Value), Value >= 0,
    Bound <- [case Key of
      "delivery-limit" -> #{};
      "max-length" -> #{messages => Value};
      "max-length-bytes" -> #{messages => Value div 1024};
      _ -> #{seconds => Value / 1000} end]])).
