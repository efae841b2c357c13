# Run a command on the controller that upgrades or downgrades the current host's node.
#
# Inputs: way (the command).
- name: "Run {{ way }}"
  command: "{{ way }}"
  delegate_to: localhost
