# docs/automation.md explains these, and the five variables that have no default.
pgbaton_group: pgbaton
pgbaton_cluster: ha
pgbaton_site: ""
pgbaton_postgresql: 15
pgbaton_layout: ""
# pgbaton_row is undefined before the role runs. An earlier task gets Debian's directory, or an error if the facts show another system.
pgbaton_data_dir: >-
  {{ pgbaton_row.home | default('/var/lib/postgresql') if ansible_facts.os_family | default('Debian') == 'Debian' else
     pgbaton_row.home }}/{{ pgbaton_postgresql }}/{{ pgbaton_cluster }}
pgbaton_pg_hba:
  - local all all peer
  - host all all samenet scram-sha-256
pgbaton_dcs:
  synchronous_mode: quorum
pgbaton_config: {}
pgbaton_settings: {}
pgbaton_tls: false
pgbaton_tls_only: false
pgbaton_backup: ""
pgbaton_tune: false
pgbaton_pgbouncer: false
pgbaton_from_server: false
pgbaton_from_backup: {}
pgbaton_standby_of: ""
pgbaton_wait_seconds: 600
pgbaton_reboot: if_needed
pgbaton_defer_seconds: 0
