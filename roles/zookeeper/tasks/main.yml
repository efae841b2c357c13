- name: Check whether ZooKeeper is installed
  stat:
    path: /usr/share/java/zookeeper.jar
  register: zookeeper_program

- name: Fail if ZooKeeper is missing
  fail:
    msg: "{{ inventory_hostname }} has no ZooKeeper: apt-get install --no-install-recommends zookeeper"
  when: not zookeeper_program.stat.exists

- name: Create the configuration and data directories
  file:
    path: "{{ item }}"
    state: directory
    owner: zookeeper
    mode: "0755"
  loop:
    - /etc/zookeeper/raftfleet
    - "{{ zookeeper_data_dir }}"

- name: Write the server id
  copy:
    content: "{{ groups[raft_group | default('raft')].index(inventory_hostname) + 1 }}\n"
    dest: "{{ zookeeper_data_dir }}/myid"
    mode: "0644"

- name: Copy the jars of another release
  copy:
    src: "{{ zoo_jars }}/"
    dest: /opt/zookeeper
    mode: "0644"
    directory_mode: "0755"
  when: zoo_jars != ''

- name: Write the configuration
  template:
    src: "{{ item }}"
    dest: /etc/zookeeper/raftfleet/{{ item }}
    mode: "0644"
  loop: [zoo.cfg, log4j.properties]

- name: Write the systemd unit
  template:
    src: zookeeper.service
    dest: /etc/systemd/system/zookeeper.service
    mode: "0644"

- name: Start ZooKeeper
  systemd:
    name: zookeeper
    daemon_reload: true
    enabled: true
    state: started
