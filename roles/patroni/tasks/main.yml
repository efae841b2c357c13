# Installs PostgreSQL and Patroni from Debian's packages, as a test cluster for drills.
- name: Check that a password is set
  assert:
    that: postgresql_password | length > 0
    fail_msg: set postgresql_password, which the nodes use to connect to each other

- name: Create the createcluster.d directory
  file:
    path: /etc/postgresql-common/createcluster.d
    state: directory
    mode: "0755"

- name: Prevent the package from creating a default cluster
  copy:
    content: "create_main_cluster = false\n"
    dest: /etc/postgresql-common/createcluster.d/patroni.conf
    mode: "0644"

- name: Install PostgreSQL and Patroni
  apt:
    name: ["postgresql-{{ postgresql_version }}", patroni, python3-etcd]
    install_recommends: false

- name: Configure Patroni
  template:
    src: config.yml.j2
    dest: /etc/patroni/config.yml
    owner: postgres
    group: postgres
    mode: "0600"
  notify: say when it takes effect

- name: Start Patroni at boot
  systemd:
    name: patroni
    enabled: true
