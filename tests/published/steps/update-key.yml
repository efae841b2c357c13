# Writes the key `one` of NATS' stream ten times, each time until that is acknowledged.
- raft_wait: {for: leader}
- shell: |
    exec 3<>/dev/tcp/127.0.0.1/4222
    printf '%s\r\n' 'CONNECT {"verbose": false}' 'SUB done 1' 'PUB raftfleet.one done 1' {{ item }} >&3
    timeout 2 grep -m 1 '"seq":[1-9]' <&3
  args: {executable: /bin/bash}
  loop: "{{ range(10) }}"
  register: updated
  until: updated.rc == 0
  retries: 10
  delay: 0
