# Check the content, because the file may be the simulator's placeholder.
- name: Check for an existing certificate
  command: grep -q "BEGIN CERTIFICATE" {{ robustmq_home }}/config/certs/cert.pem
  register: certificate
  changed_when: false
  failed_when: certificate.rc > 2
  check_mode: false

- name: Create a self-signed certificate
  shell:
    cmd: >-
      openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj "/CN={{ inventory_hostname }}"
      -keyout key.pem -out cert.pem.part 2>&1 && chmod 600 key.pem && mv cert.pem.part cert.pem
    chdir: "{{ robustmq_home }}/config/certs"
  when: certificate.rc != 0
  notify: say when it takes effect
