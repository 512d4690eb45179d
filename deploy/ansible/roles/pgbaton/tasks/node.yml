- name: Install
  ansible.builtin.import_tasks: install.yml

- name: Create the cluster's certificate authority
  ansible.builtin.command: pgbatonctl tls new-secret
  when: pgbaton_wants_tls and not pgbaton_authority and not pgbaton_has_own_authority and not ansible_check_mode
  register: pgbaton_made
  changed_when: true
  no_log: true

- name: Save the CA secret for the other nodes # noqa no-handler
  ansible.builtin.set_fact:
    pgbaton_new_authority: "{{ pgbaton_made.stdout }}"
  when: pgbaton_made is changed
  no_log: true

- name: Bootstrap the cluster
  ansible.builtin.include_tasks: start.yml
  when: pgbaton_is_new and inventory_hostname == pgbaton_nodes[0] and pgbaton_nodes | length > 1
  vars:
    pgbaton_is_first: true

# From here on the first node has the same settings as the others. If it loses its disk, it joins.
- name: Run as a regular member
  ansible.builtin.import_tasks: start.yml

- name: Wait until PostgreSQL has its certificate
  ansible.builtin.command: >-
    openssl s_client -starttls postgres -connect {{ pgbaton_wanted.postgresql.connect_address }}
    -CAfile {{ pgbaton_wanted.raft.data_dir }}/tls-ca.crt -verify_return_error -brief
  args:
    stdin: ""
  register: pgbaton_handshake
  until: pgbaton_handshake.rc == 0
  retries: 30
  delay: 1
  when: pgbaton_lacks_certificates and not ansible_check_mode
  changed_when: false
