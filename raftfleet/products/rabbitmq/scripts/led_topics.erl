{% set vhost = '%2F' if rabbitmq_vhost == '/' else rabbitmq_vhost | regex_escape -%}
rabbit_json:encode([re:replace(atom_to_binary(Group), {{ ('^' ~ vhost ~ '_') | to_json }}, "", [{return, binary}, unicode])
  || {Group, leader, _} <- ets:tab2list(ra_state)]).
