# Prints when the running server's certificate expires. The server reports that only in a TLS session. In: $socket.
mariadb --no-defaults --socket="$socket" --skip-ssl-verify-server-cert --ssl \
  -NBe "SHOW STATUS LIKE 'Ssl_server_not_after'" </dev/null 2>&1
