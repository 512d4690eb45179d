# `setup --from-server` takes only one server from this service, and may give it back.
- name: Disable the distribution's PostgreSQL service
  ansible.builtin.systemd:
    name: "{{ pgbaton_row.server_unit }}"
    enabled: false
  when:
    - inventory_hostname not in pgbaton_with_server + (pgbaton_nodes[:1] if pgbaton_takes_server else [])
    - not (ansible_check_mode and pgbaton_row.server_package in pgbaton_missing.stdout_lines | default([]))
