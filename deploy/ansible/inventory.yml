# Sample inventory. Store the passwords in a vault. A host may also have a pgbaton_site, such as dc1.
pgbaton:
  hosts:
    n1: {ansible_host: 10.0.0.1, pgbaton_address: 10.0.0.1}
    n2: {ansible_host: 10.0.0.2, pgbaton_address: 10.0.0.2}
    n3: {ansible_host: 10.0.0.3, pgbaton_address: 10.0.0.3}
  vars:
    pgbaton_package: ../../build/deb/pgbaton_0.9.0-1_amd64.deb # Or the rpm.
    pgbaton_postgresql: 15 # Debian 12 has 15, Debian 13 has 17, and Ubuntu 22.04 has 14.
    pgbaton_raft_password: ""
    pgbaton_superuser_password: ""
    pgbaton_replication_password: ""
    # pgbaton_layout: pgdg # On RHEL and its rebuilds: use the PGDG packages.
    # pgbaton_tls_only: true
    # pgbaton_backup: /srv/backup
    # pgbaton_from_server: true
    # pgbaton_tune: true
    # pgbaton_config: {postgresql: {copy_log: true, parameters: {max_connections: 200}}}
