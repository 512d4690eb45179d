# Node 2 of 3. The other nodes use the same file, with their own name and addresses.
# pgbaton.yaml lists all keys with their defaults.
scope: demo
name: n2

restapi:
  listen: 0.0.0.0:8008
  connect_address: 10.0.0.2:8008
  authentication:
    username: admin
    password: change-me-api

raft:
  self_addr: 10.0.0.2:2222
  partner_addrs: [10.0.0.1:2222, 10.0.0.3:2222]
  data_dir: /var/lib/pgbaton
  password: change-me-to-a-long-random-text # the same on every node

bootstrap:
  dcs: # the initial cluster-wide configuration; change it later with pgbatonctl edit-config
    synchronous_mode: quorum # commits wait for a replica, so a failover does not lose them
    ttl: 2 # a lost primary is replaced in about two seconds; without synchronous_mode, use 10
    postgresql:
      use_pg_rewind: true
      parameters:
        max_connections: 200
  initdb:
    - encoding: UTF8
    - data-checksums
  pg_hba:
    - host replication replicator 10.0.0.0/24 scram-sha-256
    - host all all 10.0.0.0/24 scram-sha-256

postgresql:
  listen: 0.0.0.0:5432
  connect_address: 10.0.0.2:5432
  data_dir: /var/lib/postgresql/15/demo
  bin_dir: /usr/lib/postgresql/15/bin
  authentication:
    superuser:
      username: postgres
      password: change-me-superuser
    replication:
      username: replicator
      password: change-me-replication

watchdog:
  mode: automatic # with required, a node without a watchdog never becomes primary
