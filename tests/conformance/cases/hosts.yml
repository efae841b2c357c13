# The inventory of every case that brings none: all hosts are this machine.
all:
  vars: {ansible_connection: local}
  hosts:
    solo: {}
  children:
    fleet:
      children:
        north:
          hosts: {n1: {}, n2: {}, n3: {}}
        south:
          hosts: {s1: {}, s2: {}}
    seed:
      hosts: {n1: {}, s1: {}}
