# Settings with which record_release.py tries to run a new cluster. It keeps those that run.
#
#   file     is merged into the settings file of the lab, and dcs into its bootstrap.dcs
#   mode     of the file, if not 600
#   nodes    their number, if not 1
#   show     parameters whose values on the primary are recorded
#   effects  what the primary must show, if the release starts but cannot show it itself

a file that everybody can read:
  mode: "644"
a file that its group can write:
  mode: "660"
a name with an umlaut:
  file: {name: zürich-1}
a name with dots and capitals:
  file: {name: DB1.example.org}
a scope with an umlaut and a blank:
  file: {scope: büro eins}
a lease of two hours:
  dcs: {ttl: 7200}
  # 8dcf003 starts with it, but its guard refuses a lease of more than an hour.
  effects: {ttl: 7200, members: [n1]}
a lease of fifty minutes:
  dcs: {ttl: 3000}
the timings of Patroni:
  dcs: {ttl: 30, loop_wait: 10, retry_timeout: 10, master_start_timeout: 300}
keys of one's own:
  dcs: {owner: team-db, contact: {mail: dba@example.org}}
options with dashes for pg_basebackup:
  nodes: 2
  file: {postgresql: {basebackup: [--verbose, {--max-rate: 100M}]}}
  # 8dcf003 starts with it, but adds two more dashes, so that a clone fails.
  effects: {members: [n1, n2]}
options with dashes for initdb:
  file: {bootstrap: {initdb: [--data-checksums, {--encoding: UTF8}]}}
  show: [data_checksums, server_encoding]
  effects: {data_checksums: "on", server_encoding: UTF8, members: [n1]}
serializable transactions for the cluster:
  dcs: {postgresql: {parameters: {default_transaction_isolation: serializable}}}
  show: [default_transaction_isolation]
parameters of one node:
  file:
    postgresql:
      parameters:
        default_transaction_isolation: repeatable read
        statement_timeout: 90s
        idle_in_transaction_session_timeout: 10min
        search_path: '"$user", app'
        work_mem: 8MB
        app.tenant: "o'neill"
  show:
    - default_transaction_isolation
    - statement_timeout
    - idle_in_transaction_session_timeout
    - search_path
    - work_mem
    - app.tenant
synchronous standbys of one's own:
  nodes: 2
  # The roles of a new cluster are made before there is a standby to wait for.
  dcs: {postgresql: {parameters: {synchronous_standby_names: ANY 1 (*), synchronous_commit: local}}}
  show: [synchronous_standby_names, synchronous_commit]
tags and sections that Patroni has:
  file:
    namespace: /db/
    tags: {nofailover: false, clonefrom: true, rack: 7}
    log: {level: DEBUG, traceback_level: ERROR}
a suspension and the reactions to a crash:
  dcs: {retry_timeout: 0, keep_primary_after_crash: true, end_blocking_sessions: false}
variables for PostgreSQL:
  file: {postgresql: {environment: {PGCLIENTENCODING: LATIN1}}}
  show: [client_encoding]
a site, and the keys for sites, caches and slots:
  nodes: 2
  file: {site: dc1}
  dcs:
    synchronous_mode: true
    synchronous_cross_site: prefer_remote
    prewarm_timeout: 5
    manage_synchronized_standby_slots: false
parameters for the size of a machine:
  dcs: {tuned_for: {memory: 512MB, processors: 1}}
  show: [effective_cache_size, work_mem, maintenance_work_mem, max_parallel_workers]
a copy of the log, and the keys for notices, findings and probes:
  file:
    on_event: cat >/dev/null
    on_event_delay: 5
    vip_tickle: false
    postgresql: {copy_log: true}
  dcs: {accept_findings: [no_backup, "database_closed@n1:shop"], port_probe_interval: 0}
  show: [log_line_prefix]
the keys for a first start, a lost link, risks and the archive:
  nodes: 2
  file:
    raft: {wait_for_partners: true}
    vip_switchover: true
    on_event: cat >/dev/null
    on_event_risk_delay: 600
  dcs:
    hand_over_archiving: true
    tuned_for: {memory: 512MB, processors: 1, measured: {memory: 8GB, processors: 4}}
  show: [effective_cache_size, max_parallel_workers]
the keys for a second password, and for the reach of backups:
  nodes: 2
  file:
    restapi: {authentication: {next_password: the-next-one}}
    postgresql:
      authentication:
        superuser: {next_password: the-next-one}
        replication: {next_password: the-next-one}
  dcs: {auto_backup: {keep_days: 7, allow_gap: true}, pgbouncer_nodes: []}
the key for logins at the VIP:
  file: {vip_hold_logins: true}
the keys for self-signed certificates, strict reads and off-site backups:
  nodes: 2
  dcs:
    self_signed_tls: true
    synchronous_mode: quorum
    strict_reads: true
    auto_backup: {offsite_every: 1d, offsite_full_every: 14d}
  show: [ssl]
