# Inject one fault of the drill `mix`. The seed determines its kind, target node and duration.
#
# Every kind is used once before any kind repeats. A round takes at least 10 s, so that the mix lasts as long as requested.
#
# Inputs: mix_seed, round (a number), mix_kinds, root_disk.
- name: Choose the fault and the target node
  set_fact:
    chosen_at: "{{ now(utc=true).timestamp() }}"
    chosen:
      kind: "{{ (mix_kinds | shuffle(seed=mix_seed ~ ''))[round % (mix_kinds | length)] }}"
      node: "{{ raft.nodes | random(seed=mix_seed ~ '-' ~ round) }}"
      seconds: "{{ range(1, 10) | random(seed=mix_seed ~ '-' ~ round) }}"
  run_once: true

- name: "Pause {{ chosen.node }} for {{ chosen.seconds }} s"
  raft_pause:
    node: "{{ chosen.node }}"
    seconds: "{{ chosen.seconds }}"
  when: chosen.kind == 'pause'

- name: "Partition {{ chosen.node }} for {{ chosen.seconds }} s: {{ chosen.kind }}"
  raft_partition:
    node: "{{ chosen.node }}"
    direction: "{{ {'partition-in': 'in', 'partition-out': 'out'}[chosen.kind] | default('both') }}"
    seconds: "{{ chosen.seconds }}"
  when: chosen.kind in ['partition', 'partition-in', 'partition-out']

- name: "Kill {{ chosen.node }}"
  raft_kill:
    node: "{{ chosen.node }}"
  when: chosen.kind == 'kill'

- name: "Start {{ chosen.node }} again"
  raft_start:
    node: "{{ chosen.node }}"
  when: chosen.kind == 'kill'

- name: "Slow down the links of {{ chosen.node }} for {{ chosen.seconds }} s"
  raft_slow_link:
    node: "{{ chosen.node }}"
    delay: 0.1
    jitter: 0.05
    loss: 1
    seconds: "{{ chosen.seconds }}"
  when: chosen.kind == 'slow link'

- name: "Load the CPUs on the host of {{ chosen.node }} for {{ chosen.seconds }} s"
  raft_cpu_load:
    node: "{{ chosen.node }}"
    seconds: "{{ chosen.seconds }}"
  when: chosen.kind == 'busy host'

- name: "Shift the clock of {{ chosen.node }} forward for {{ chosen.seconds }} s"
  raft_clock_jump:
    node: "{{ chosen.node }}"
    seconds: "{{ chosen.seconds }}"
  when: chosen.kind == 'wrong clock'

- name: "Block the disk syncs of {{ chosen.node }} for {{ chosen.seconds }} s"
  raft_disk:
    node: "{{ chosen.node }}"
    seconds: "{{ chosen.seconds }}"
  when: chosen.kind == 'hanging disk'

- name: "Cut the power of {{ chosen.node }} for {{ chosen.seconds }} s"
  raft_power_off:
    node: "{{ chosen.node }}"
    seconds: "{{ chosen.seconds }}"
  when: chosen.kind == 'power'

- include_tasks: fill-disk.yml
  vars:
    victim: "{{ chosen.node }}"
    seconds: "{{ chosen.seconds }}"
    free_mb: 0
    catch_up: 5
  when: chosen.kind == 'full disk'

- name: Wait until all nodes agree
  raft_wait:
    for: agreement

- name: Wait until every node has caught up
  raft_wait:
    for: converged

- name: Wait until the next fault is due
  wait_for:
    timeout: "{{ [0, 10 - ([now(utc=true).timestamp() - chosen_at, lasted] | max)] | max }}"
  vars:
    lasted: "{{ 0 if chosen.kind == 'kill' else chosen.seconds }}"    # no real time passes under --plan
  run_once: true
