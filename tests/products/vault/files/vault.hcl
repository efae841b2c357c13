cluster_addr  = "https://$address:8301"
api_addr      = "https://$address:8300"
disable_mlock = true

listener "tcp" {
  address            = "0.0.0.0:8300"
  tls_cert_file      = "/opt/vault/tls/server.crt"
  tls_key_file       = "/opt/vault/tls/server.key"
  tls_client_ca_file = "/opt/vault/tls/ca.crt"
}

storage "raft" {
  path    = "/opt/vault/data"
  node_id = "vault-$host"
  performance_multiplier = 2
  autopilot_reconcile_interval = "1s"
  autopilot_update_interval    = "1s"

  retry_join {
    leader_api_addr     = "https://$first:8300"
    leader_ca_cert_file = "/opt/vault/tls/ca.crt"
  }
}
