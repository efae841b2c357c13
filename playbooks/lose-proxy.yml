# Lose proxy: stop each HAProxy, PgBouncer and keepalived that has a standby, in turn, until the application works without it.
#
# Risk (medium): stops one proxy at a time; its clients have to reconnect.
#
# Behind a virtual address, the drill stops the proxy on the host that has the address, and then on each host to which the
# address moves. This tests the check script of keepalived. raftfleet does not move the address back.
- name: "Lose proxy: stop each proxy that has a standby"
  hosts: "{{ raft_group | default('raft') }}"
  gather_facts: false
  drill:
    id: lose-proxy
    suite: {level: standard, exclusive: true}
    requires: [standby-proxies]
    expects: [standard, path-fails-over]
  tasks:
    - name: Stop each proxy that has a standby, and start it again
      raft_stop:
        node: proxies
