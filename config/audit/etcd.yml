# The audit rules for etcd. docs/reference/audit-rules.md documents the keys.
facts:
  running_settings: dict(environment | dictsort | selectattr(0, 'match', 'ETCD_'))
  next_settings: dict(next_environment | dictsort | selectattr(0, 'match', 'ETCD_'))
  certificate_files: next_settings | dictsort | selectattr(0, 'search', '(CERT|CA)_FILE$') | map('last') | unique | list
  required_files: next_settings | dictsort | selectattr(0, 'search', '_FILE$') | map('last') | unique | list
  tls_ports: "[ports.client] if running_settings.ETCD_LISTEN_CLIENT_URLS | default('') is match('https') else []"
