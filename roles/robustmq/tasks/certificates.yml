# The broker serves MQTT, WebSocket, QUIC and NATS over TLS, and exits with status 1 if the certificate or key is
# missing.
- name: Create the certificate directory
  file:
    path: "{{ robustmq_home }}/config/certs"
    state: directory
    mode: "0700"

- name: Copy the configured certificate and key
  copy:
    src: "{{ item.from }}"
    dest: "{{ robustmq_home }}/config/certs/{{ item.to }}"
    mode: "0600"
  loop:
    - {from: "{{ robustmq_tls_cert }}", to: cert.pem}
    - {from: "{{ robustmq_tls_key }}", to: key.pem}
  when: robustmq_tls_cert | length > 0
  notify: say when it takes effect

- name: Write placeholder certificate files for the simulator
  copy:
    content: "The simulator speaks no TLS; it only looks whether this file is here.\n"
    dest: "{{ robustmq_home }}/config/certs/{{ item }}"
    mode: "0600"
  loop: [cert.pem, key.pem]
  when: robustmq_tls_cert | length == 0 and robustmq_binary == 'simulator'

- include_tasks: self-signed.yml
  when: robustmq_tls_cert | length == 0 and robustmq_binary != 'simulator'
