# A cluster with a source has its pg_hba in its configuration.
- name: Allow new nodes in pg_hba, and require TLS if configured
  ansible.builtin.command:
    cmd: pgbatonctl edit-config --apply - --force
    stdin: "{{ {'postgresql': {'pg_hba': pgbaton_source_hba}} | to_json }}"
  delegate_to: "{{ pgbaton_asked_host }}"
  when: pgbaton_cluster_had.postgresql.pg_hba | default(pgbaton_source_hba) != pgbaton_source_hba
  run_once: true # noqa run-once[task]
  changed_when: true
  no_log: true # A line for LDAP or RADIUS has a secret.
