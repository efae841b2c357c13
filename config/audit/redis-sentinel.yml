# The audit rules for Sentinels that are a cluster of their own. docs/reference/audit-rules.md documents the keys.
facts:
  monitored:
    about: The Sentinel's settings for the master.
    ask: {sentinel: "SENTINEL MASTER {{ redis_sentinel_name }}\r\nPING"}
    value: dict(answer.splitlines()[2::2] | batch(2) | list) if answer is match('[*]') else undef('the request failed')
    needs: the ACL permission +sentinel
  config_file:
    ask: {sentinel: "INFO server\r\nPING"}
    value: fields.config_file
    needs: the ACL permission +info
  # A Sentinel stores its state in its configuration file, and refuses to start if that file is read-only.
  data_directories: "[config_file | dirname]"
  data_paths: {paths: "[config_file]"}
  config_directory: {paths: data_directories}

  shared_settings: >-
    dict(monitored | dictsort | selectattr(0, 'in', ['quorum', 'down-after-milliseconds', 'failover-timeout', 'parallel-syncs']))
  running_settings:
    applies: files | length > 0
    value: shared_settings | combine(dict(master=monitored.ip ~ ' ' ~ monitored.port))
  next_monitor: >-
    text | regex_findall('(?im)^\s*sentinel\s+monitor\s+"?' ~ redis_sentinel_name | regex_escape ~ '"?\s+(\S+)\s+(\d+)\s+(\d+)')
    | last | default([])
  # The Sentinel reports an address, even if its file has a host name.
  next_settings:
    applies: files | length > 0
    value: >-
      {'down-after-milliseconds': '30000', 'failover-timeout': '180000', 'parallel-syncs': '1', 'quorum': next_monitor[2],
      'master': (next_monitor[0] if next_monitor[0] is match('[\d.]+$') else monitored.ip) ~ ' ' ~ next_monitor[1]}
      | combine(dict(text | regex_findall('(?im)^\s*sentinel\s+(down-after-milliseconds|failover-timeout|parallel-syncs)\s+"?'
      ~ redis_sentinel_name | regex_escape ~ '"?\s+(\d+)'))) if next_monitor else {}
  settings_source: files | first | default('the configuration')

  tls_files: >-
    config | dictsort | selectattr(0, 'match', 'tls-.*-file$') | selectattr(1) | list
    if config['tls-port'] | default(0) | int or config['tls-replication'] | default('') == 'yes' else []
  certificate_files: tls_files | selectattr(0, 'search', 'cert') | map('last') | unique | list
  required_files: >-
    tls_files | map('last') | list + text | regex_findall('(?m)^\s*(?:include|aclfile)\s+"?([^"\s]+)') | reject('search', '[*]') | list
    + text | regex_findall('(?im)^\s*sentinel\s+(?:notification|client-reconfig)-script\s+\S+\s+"?([^"\s]+)')
  tls_ports: "[config['tls-port'] | int] if config['tls-port'] | default(0) | int else []"

rules:
  sentinel-directory-not-writable:
    about: A Sentinel cannot write to the directory of its configuration file, where it creates each new version of that file.
    kind: restart
    for_each: config_directory
    item: item.path
    when: not item.writable
    evidence: "{{ item.path }} is not writable for {{ user }}"
    consequence: the Sentinel cannot record a failover, and monitors the former master after its next restart
    fix: move the configuration file to a directory that the Sentinel's user can write to
