- name: say when it takes effect
  debug:
    msg: "{{ inventory_hostname }} has a new configuration; a running Patroni uses it after its next restart"
