- hosts: all
  gather_facts: false
  drill: {id: no-fault, expects: [terms-monotonic], watch: 0.5}
  tasks: []
