# Changes to patroni.yml, as in Patroni's pages on configuration and security.
log: {dir: /var/log/patroni}
restapi:
  listen: ADDRESS:8009
  connect_address: ADDRESS:8009
  certfile: /etc/tls/server.crt
  keyfile: /etc/tls/server.key
  cafile: /etc/tls/ca.crt
  verify_client: required
  authentication: {username: patroni, password: madeup}
ctl: {cacert: /etc/tls/ca.crt, certfile: /etc/tls/server.crt, keyfile: /etc/tls/server.key}
bootstrap:
  dcs: {ttl: 20, loop_wait: 2, retry_timeout: 8}
postgresql:
  listen: 0.0.0.0:5433
  connect_address: ADDRESS:5433
  parameters: {unix_socket_directories: ".."}
