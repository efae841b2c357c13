# Install the binary and the configuration of every node on its host. No node is started or stopped.
#
# The role `node` does this for every system. If the nodes need additional setup, set raft_role to a role that performs it.
- name: Deploy
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  roles:
    - node
  tasks:
    - name: Install certificates if the product requires them
      include_role:
        name: robustmq
        tasks_from: certificates
      when: raft_system | default('robustmq') == 'robustmq'

    - name: Apply the role named in raft_role
      include_role:
        name: "{{ raft_role }}"
      when: raft_role is defined
