- name: say when it takes effect
  debug:
    msg: "{{ inventory_hostname }} has new files; a running node uses them after its next restart"
