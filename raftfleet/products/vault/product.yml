driver: {name: vault, class_name: VaultClient}
compared_settings:
  timeouts: [performance_multiplier, seal]
  identifiers: [cluster_name]
demo:
  needs:
    vault: micromamba create -y -p /tmp/vault -c conda-forge vault && install /tmp/vault/bin/vault /usr/local/bin
  disk_mb: 700
