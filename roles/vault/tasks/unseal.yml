- name: Submit the key shares
  uri:
    url: "{{ vault_api }}/sys/unseal"
    ca_path: "{{ vault_ca_path }}"
    method: PUT
    body: {key: "{{ item }}"}
    body_format: json
  loop: "{{ (lookup('file', vault_init_file) | from_json).keys_base64[:vault_key_threshold | int] }}"
  register: vault_unsealed
  until: vault_unsealed.status == 200
  retries: 60
  delay: 1
  changed_when: true
  no_log: true
