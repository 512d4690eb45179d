# All settings of a pgbaton node. A setting that is commented out shows its default or
# an example. The parentheses show the allowed values, the default, and when a change takes
# effect: after a reload, after a restart of the daemon, or only in a new cluster.
# Settings marked "no effect" are accepted for compatibility with Patroni; the comment
# explains why they do nothing. pgbaton --generate-sample-config prints this file.
# Any password can be read from a file: specify password_file: PATH instead of password.

# The name of the cluster. It must be the same on every node, and is used as PostgreSQL's cluster_name. (restart)
scope: demo
# There is no external configuration store, so no path prefix is needed. (no effect)
#namespace: /service
# The name of this node. It must be unique in the cluster. (restart)
name: n1
# The data center or zone of this node. Cloning and failover prefer nodes in the same site. (reload)
#site: dc1
# Makes this node a witness, which votes but does not run PostgreSQL. A witness has no postgresql section. (default false; restart)
#witness: false
# The daemon has no thread pool to configure. (no effect)
#thread_pool_size: 5
# The daemon has no thread pool to configure. (no effect)
#thread_stack_size: 512kB

log:
  # The log format. With json, each line is an object with the fields listed in log.format. (plain|json; default plain; reload)
  #type: plain
  # The lowest severity that is logged. (DEBUG|INFO|WARNING|ERROR|CRITICAL; default INFO; reload)
  #level: INFO
  # There are no tracebacks. (no effect)
  #traceback_level: ERROR
  # The format of a log line, using the field names of Python's logging module. With type json, it can be a list of fields, where {field: other name} renames a field. (default %(asctime)s %(levelname)s: %(message)s; reload)
  #format: "%(asctime)s %(levelname)s: %(message)s"
  # Timestamps always have the format YYYY-MM-DD HH:MM:SS,mmm. (no effect)
  #dateformat: "%Y-%m-%d"
  # Extra fields to add to each JSON log line. (reload)
  #static_fields: {app: pgbaton}
  # The size of the log queue is fixed at 64 KiB. (no effect)
  #max_queue_size: 1000
  # The directory for the log file. If it is not set, the daemon logs to standard error. (reload)
  #dir: /var/log/pgbaton
  # The permissions of the log file. (0..0777; default 0644; reload)
  #mode: 0644
  # The log file is rotated before it exceeds this size. 0 disables rotation. (0..; default 25000000; reload)
  #file_size: 25000000
  # The number of rotated log files to keep. Above 1000, only 1000 files are kept, and each grows larger to make up for it. (0..; default 4; reload)
  #file_num: 4
  # It applies only to Python's loggers. (no effect)
  #loggers: {urllib3: WARNING}
  # Heartbeats are not logged. (no effect)
  #deduplicate_heartbeat_logs: false

restapi:
  # The address and port on which the REST API listens. (default port 8008; restart)
  listen: 0.0.0.0:8008
  # The address at which other nodes and tools connect to the REST API. (default port 8008; restart)
  connect_address: 10.0.0.1:8008
  authentication:
    # The user name required for API requests that make changes. (reload)
    #username: admin
    # The password required for API requests that make changes. (reload)
    #password: secret
    # A second password that the API accepts during a password change. (reload)
    #next_password: secret
  # The user name and password in one string, as in older configuration files. (reload)
  #auth: admin:secret
  # The server certificate of the API, in PEM format. Setting it enables HTTPS. (restart)
  #certfile: /etc/pgbaton/api.crt
  # The private key of the certificate, if it is in a separate file. (restart)
  #keyfile: /etc/pgbaton/api.key
  # The password of the private key. (restart)
  #keyfile_password: secret
  # The CA certificates used to verify client certificates. (restart)
  #cafile: /etc/pgbaton/ca.crt
  # The GnuTLS priority string for HTTPS. If you specify an OpenSSL cipher list instead, the API ignores it and uses TLS 1.2 or later with strong ciphers. (restart)
  #ciphers: SECURE128:-VERS-ALL:+VERS-TLS1.3
  # With optional, requests that make changes require a client certificate. With required, all requests do. (none|optional|required; default none; restart)
  #verify_client: none
  # The hosts and networks that may make changes through the API. If no allowlist, password or client certificates are configured, only root and the PostgreSQL user on the node itself may make changes. (reload)
  #allowlist: [10.0.0.0/24]
  # Also allows the members of the cluster to make changes. (default false; reload)
  #allowlist_include_members: false
  # Extra headers to add to every response. (reload)
  #http_extra_headers: {X-Frame-Options: SAMEORIGIN}
  # Extra headers to add to every HTTPS response. (reload)
  #https_extra_headers: {Strict-Transport-Security: max-age=31536000}
  # The number of connections that can wait to be accepted. Values below 64 are treated as 64. (0..4096; default 5; restart)
  #request_queue_size: 5
  # A single thread answers all requests from memory. (no effect)
  #thread_pool_size: 5
  # Controls how much detail the Server header contains. (original|productonly|minimal; default original; reload)
  #server_tokens: original

ctl:
  authentication:
    # The user name that pgbatonctl sends to the API. The default is the one in the restapi section. (reload)
    #username: admin
    # The password that pgbatonctl sends to the API. The default is the one in the restapi section. (reload)
    #password: secret
  # The user name and password in one string, as in older configuration files. (reload)
  #auth: admin:secret
  # With true, pgbatonctl does not verify the certificate of the API. (default false; reload)
  #insecure: false
  # The CA certificates used to verify the certificate of the API. The default is restapi.cafile. (reload)
  #cacert: /etc/pgbaton/ca.crt
  # The client certificate that pgbatonctl presents to the API. (reload)
  #certfile: /etc/pgbaton/client.crt
  # The private key of the client certificate. (reload)
  #keyfile: /etc/pgbaton/client.key
  # The password of the private key. (reload)
  #keyfile_password: secret
  # The API addresses that pgbatonctl tries, in order. The default is this node, then its partners. (reload)
  #hosts: ["http://10.0.0.1:8008"]

raft:
  # The address at which the other nodes connect to Raft on this node. (default port 2222; restart)
  self_addr: 10.0.0.1:2222
  # The address and port on which Raft listens. The default is raft.self_addr. (default port 2222; restart)
  #bind_addr: 0.0.0.0:2222
  # The raft.self_addr of every other node. It is used until this node has joined the cluster. After that, the cluster's own member list is used. (default port 2222; restart)
  partner_addrs: ["10.0.0.2:2222", "10.0.0.3:2222"]
  # With true, nodes without a Raft store wait for all partners before they form a cluster. With false, a majority is enough, so nodes that have lost their disks can form a second cluster. (default true; restart)
  #wait_for_partners: true
  # For nodes that have moved: maps the old address, which is still their raft.self_addr, to their current address. (restart)
  #moved_addrs: {"10.0.0.2:2222": "10.9.0.2:2222"}
  # The directory of the Raft store, which holds the replicated log. (default .; restart)
  data_dir: /var/lib/pgbaton
  # The password shared by all nodes. Connections between nodes use TLS 1.3 with a key derived from it. (restart)
  password: change me
  # The previous password. While you change the password node by node, it lets this node communicate with nodes that have only the previous one. (restart)
  #old_password: secret
  # The certificate of this node, if the nodes authenticate each other with certificates instead of a password. The daemon reloads the file automatically when it is renewed. (restart)
  #certfile: /etc/pgbaton/raft.crt
  # The private key of that certificate. (restart)
  #keyfile: /etc/pgbaton/raft.key
  # The CA certificates used to verify the certificates of the other nodes. (restart)
  #cafile: /etc/pgbaton/ca.crt
  # Disables encryption between the nodes. Use it only for experiments. (default false; restart)
  #insecure: false
  # The interval between heartbeats of the Raft leader. An election starts after five to seven missed heartbeats. (0.01..10; default 0.1; restart)
  #heartbeat: 0.1
  # The value is derived from raft.heartbeat. (no effect)
  #min_timeout: 0.4
  # The value is derived from raft.heartbeat. (no effect)
  #max_timeout: 1.4
  # The value is derived from raft.heartbeat. (no effect)
  #connection_timeout: 3.5
  # The value is derived from raft.heartbeat. (no effect)
  #append_entries_period: 0.1
  # The value is derived from raft.heartbeat. (no effect)
  #connection_retry_time: 5.0
  # The value is derived from raft.heartbeat. (no effect)
  #leader_fallback_timeout: 30.0

bootstrap:
  dcs:
    # The duration of the leader lease. A failed primary is replaced after about this time. Values above one hour are treated as one hour. (1..86400; default 2; reload)
    ttl: 2
    # The daemon checks PostgreSQL once a second, and reacts to changes immediately. (no effect)
    #loop_wait: 10
    # A primary that loses its quorum is frozen, and is killed if the quorum does not return within this time. With 0, it is stopped immediately. (0..; default 10; reload)
    #retry_timeout: 10
    # A replica that lags by more than this is not promoted. (0..; default 1048576; reload)
    #maximum_lag_on_failover: 1048576
    # A replica that stays more than this far behind the most advanced replica is not used as a synchronous replica. -1 means no limit. (-1..; default -1; reload)
    #maximum_lag_on_syncnode: -1
    # The number of timelines that GET /history shows. 0 shows all. (0..; default 0; reload)
    #max_timelines_history: 0
    # A replica on an old timeline is never promoted. (no effect)
    #check_timeline: false
    # How long a failed primary may take to recover on its own node before a failover. With 0, the failover is immediate. (0..86400; default 300; reload)
    #primary_start_timeout: 300
    # The old name of primary_start_timeout. (0..86400; reload)
    #master_start_timeout: 300
    # With true, a primary whose PostgreSQL has crashed always restarts on the same node, if it can. With false, a replica takes over if that loses no data. (default false; reload)
    #keep_primary_after_crash: false
    # Allows the daemon to terminate user sessions that block all logins, or that block replay on a replica. With false, `list` only reports them. Superuser sessions are only reported either way. However, any session that blocks a change of primary is terminated. (default true; reload)
    #end_blocking_sessions: true
    # A primary that is running but accepts no logins or commits is replaced after this time. A replica that refuses all logins for this long returns 503, and is restarted if its shared memory was deleted. 0 disables all of this. (0..86400; default 30; reload)
    #primary_probe_timeout: 30
    # If a fast shutdown of the primary takes longer than this, it becomes an immediate shutdown. 0 means 30 s. (0..86400; default 0; reload)
    #primary_stop_timeout: 0
    # The old name of primary_stop_timeout. (0..86400; reload)
    #master_stop_timeout: 0
    # Before a switchover, the candidate spends up to this long loading the blocks that the primary has cached. Clients are served during this time. 0 disables prewarming. If you do not set it, prewarming takes at most 8 s for POST /switchover, and 3 s for the switchover when you stop the primary's daemon. (0..3600; default 30; reload)
    #prewarm_timeout: 30
    # With true, a switchover, restart or reboot does not wait for your own archive_command, and the next primary archives the remaining WAL. It is not needed with the archive command of auto_backup. (default false; reload)
    #hand_over_archiving: false
    # Findings (problems that `list` or `check` reports) to downgrade to notes. Each entry is a finding's code, optionally followed by @MEMBER, :SUBJECT, or both. (reload)
    #accept_findings: [fsync_off@n3]
    # The rejects that were added by hand to the primary's pg_hba.conf. The primary maintains this list, and each node adds it to its own rules. (reload)
    #manual_rejects: []
    # The nodes on which `pgbouncer enable` was run. While the list is not empty, the primary maintains the role that PgBouncer uses to look up passwords. An empty list drops that role. (reload)
    #pgbouncer_nodes: [n1, n2]
    # How often a node opens a test connection to each other member, to detect a firewall that blocks the PostgreSQL or HTTP port. Values below 2 s are treated as 2 s, and 0 disables the test. (0..3600; default 30; reload)
    #port_probe_interval: 30
    # There is no leader race: the Raft leader chooses the next primary. (no effect)
    #primary_race_backoff: 0
    # With on or quorum, a commit waits until replicas have received it, so a failover loses no commits. With on, it waits for specific replicas; with quorum, for whichever respond first. A new cluster is created with quorum unless its settings specify a mode. (off|on|quorum; default off; reload)
    #synchronous_mode: off
    # Controls what happens when no replica is available. With true, commits wait for one. With false, they continue without one. (default false; reload)
    #synchronous_mode_strict: false
    # The number of replicas that must confirm a commit. (1..15; default 1; reload)
    #synchronous_node_count: 1
    # Restricts synchronous replicas to the primary's site (local) or to other sites (remote), or prefers one of the two. With balanced, they are chosen from each site in turn. (any|local_only|remote_only|prefer_local|prefer_remote|balanced; default any; reload)
    #synchronous_cross_site: any
    # With true, the subscriber of a failover slot receives a commit only after all synchronous replicas have it. Requires synchronous_mode and PostgreSQL 17 or later. (default false; reload)
    #manage_synchronized_standby_slots: false
    # With true, PostgreSQL offers TLS with a self-signed certificate, unless your own settings override that. A new cluster without tls.authority_secret is created with true. (default false; reload)
    #self_signed_tls: false
    # Declares that the other site has the same tls.authority_secret, so that the nodes verify server certificates even in a standby cluster. invite-cluster sets it for both sites. (default false; reload)
    #shared_authority: false
    # With true, the next primary waits until the old primary's lease has expired. With false, a synchronous failover is faster, but clients can read stale rows from the old primary. A new cluster is created with true. (default false; reload)
    #strict_reads: false
    # A primary that has lost its quorum keeps serving as long as it can reach every member that runs PostgreSQL. (default false; reload)
    #failsafe_mode: false
    tuned_for:
      # The amount of memory from which shared_buffers, work_mem and similar parameters are derived, unless you set them. A node with less memory uses lower values. `pgbatonctl tune` sets it. (67108864..; reload)
      #memory: 8GB
      # The number of processors from which the parallel worker settings are derived, unless you set them. It works like tuned_for.memory. (1..; reload)
      #processors: 4
      measured:
        # The memory that `pgbatonctl tune` last measured. If you set tuned_for.memory lower than this, tune keeps your value. (1..; reload)
        #memory: 8GB
        # The same as tuned_for.measured.memory, for tuned_for.processors. (1..; reload)
        #processors: 4
    # Disables all automatic actions: there is no failover, and the daemons do not start or stop PostgreSQL. (default false; reload)
    #pause: false
    pgbaton_operation:
      # The command that paused the cluster. The command sets this section, which is removed when that pause ends. (reload)
      #kind: restore
      # The member on which that command runs. (reload)
      #node: n1
      # The pgbatonctl arguments that undo that command. (reload)
      #back: restore --undo
    # How long the slot of an absent member is kept. The same limit applies to unused slots that pgbaton does not know, and to a replica's copy of a logical slot that the primary has lost. (0..31536000; default 30min; reload)
    #member_slots_ttl: 30min
    # Permanent replication slots, at most 256. They are kept on every node, so that a consumer or subscriber can continue on the next primary. (reload)
    #slots: {archive: {type: physical}}
    # The old name of slots. (reload)
    #permanent_slots: {}
    # The old name of slots. (reload)
    #permanent_replication_slots: {}
    # Replication slots that the daemon does not manage. (reload)
    #ignore_slots: [{name: b, type: logical}]
    standby_cluster:
      # Makes this a standby cluster, which replicates from the primary of another cluster at this host. Separate multiple hosts with commas. (reload)
      #host: 10.1.0.1
      # The port of the source primary. If it is not set, 5432 is used. (reload)
      #port: 5432
      # The replication slot to use on the source primary. You must create it yourself. (reload)
      #primary_slot_name: site_b
      # The methods used to clone the source primary. (reload)
      #create_replica_methods: [basebackup]
      # The command that fetches WAL from the archive of the source cluster. (reload)
      #restore_command: cp /archive/%f %p
      # The command that removes WAL that is no longer needed from that archive. (reload)
      #archive_cleanup_command: pg_archivecleanup /archive %r
      # The standby leader delays WAL replay by this long. (reload)
      #recovery_min_apply_delay: 1h
    auto_backup:
      # The name of a pgBackRest stanza. If it is set, the primary archives WAL and takes backups. Archiving starts at the next restart of PostgreSQL. (reload)
      #stanza: ha
      # The repository directory, which all nodes must share. If it is not set, repo1 in pgbackrest.conf is used. (reload)
      #directory: /srv/backup
      # The number of full backups to keep, together with all later backups and WAL. If it is not set, the retention settings in pgbackrest.conf apply. (1..9999999; reload)
      #keep: 2
      # Keeps enough backups to restore to any time within this many days, even if that takes more full backups than auto_backup.keep. The extra backups expire early if the repository's disk is nearly full. `setup` and `backup enable` set this to 7. (0..36500; default 0; reload)
      #keep_days: 0
      # The interval between backups. (10..31536000; default 24h; reload)
      #every: 24h
      # The time of day of the backup, in UTC. Further backups are due at intervals of auto_backup.every from that time. (default 02:00; reload)
      #at: 02:00
      # The interval between full backups. The backups in between contain only what has changed. (0..31536000; default 7d; reload)
      #full_every: 7d
      # After each full backup, the primary verifies the whole repository before anything expires. An object store may charge for these reads. `setup` and `backup enable` set this. (default false; reload)
      #verify: false
      # Backups use zstd compression and half of the processors, up to four. Your own pgBackRest options take precedence. `setup` and `backup enable` set this for a new stanza. (default false; reload)
      #fast: false
      # If unarchived WAL is about to fill the disk, pgbaton drops it to keep the database running. You cannot restore to a time between that point and the next backup. `setup` sets this to true when it configures backups. (default false; reload)
      #allow_gap: false
      # The interval between backups to each additional repository in pgbackrest.conf, such as repo2. With 0, those repositories receive only WAL. `backup enable repo2` sets 24h. (0..31536000; default 0; reload)
      #offsite_every: 0
      # The same as auto_backup.at, for the additional repositories. (default 04:00; reload)
      #offsite_at: 04:00
      # The same as auto_backup.full_every, for the additional repositories. (0..31536000; default 7d; reload)
      #offsite_full_every: 7d
      # Allows the cluster to take over a stanza whose database has this system identifier. `pgbatonctl upgrade` sets it. (reload)
      #upgraded_from: 7301234567890123456
    # The settings of the postgresql section, for all nodes. Addresses, directories and passwords are ignored here. (reload)
    #postgresql: {use_pg_rewind: true, parameters: {max_connections: 200}}
  # How the first data directory is created: initdb, or the name of a section under bootstrap. In that section, command restores a backup, and recovery_conf holds the recovery settings. (default initdb; new cluster)
  #method: initdb
  # Options for initdb: a list of flags and {option: value} entries, or a map of options. By default, auth-local is peer, auth-host is scram-sha-256, the encoding is UTF8 if the locale allows it, and data checksums are enabled. no-data-checksums disables them in every PostgreSQL version. (new cluster)
  initdb: [{encoding: UTF8}, data-checksums]
  # In PostgreSQL 15 and older, any user can crash all replicas with a logical message of 1 GB. With true, the catalog is changed after initdb to limit messages to 256 MB. (default false; new cluster)
  #limit_logical_messages: false
  # Rules to add at the top of the pg_hba.conf that initdb creates. In a standby cluster, reject rules and rules for the nodes' own logins go above the source cluster's rules, and the rest go below. (new cluster)
  pg_hba: ["host replication replicator 10.0.0.0/24 scram-sha-256", "host all all 10.0.0.0/24 scram-sha-256"]
  # Roles to create in a new cluster. Each role name maps to a password and to options of CREATE ROLE. (new cluster)
  #users: {app: {password: secret, options: [createdb]}}
  # A command to run when a new cluster is up. It receives a connection string. (new cluster)
  #post_bootstrap: /usr/local/bin/first.sh
  # The old name of bootstrap.post_bootstrap. (new cluster)
  #post_init: /usr/local/bin/first.sh

tags:
  # This node is never promoted automatically. (default false; reload)
  #nofailover: false
  # Among otherwise equal candidates, the one with the highest priority is promoted. A node with priority 0 is never promoted automatically. (default 1; reload)
  #failover_priority: 1
  # This node joins as a read replica. It does not vote, and is never promoted automatically. (default false; reload)
  #novote: false
  # This node is not used as a synchronous replica, unless synchronous_mode_strict is set and no other replica is available. (default false; reload)
  #nosync: false
  # With synchronous_mode on, the replicas with the highest priority are chosen as synchronous. 0 is the same as nosync. (default 1; reload)
  #sync_priority: 1
  # New replicas are cloned from this node if possible. (default false; reload)
  #clonefrom: false
  # The health checks for read traffic return 503 on this node. recovery_min_apply_delay implies this tag, unless you set the tag to false. (default false; reload)
  #noloadbalance: false
  # The name of the member from which this replica streams. If that is not possible, it streams from the primary. (reload)
  #replicatefrom: n2
  # This replica does not stream. It gets WAL only from the archive, using restore_command. (default false; reload)
  #nostream: false
# The virtual IP addresses (VIPs) at which clients reach the primary, whichever node it runs on. Specify the same list on every node. Only the primary holds the addresses. (restart)
#vip: [10.0.0.100/24]
# The network interface for the VIP. The default is the interface that is in the same network. (restart)
#vip_interface: eth0
# If the VIP's interface on the primary loses its link, switches over to a node whose link is up, at most once an hour. (default false; reload)
#vip_switchover: false
# The node that takes over the VIP resets the client connections to the old primary, which would otherwise hang. With false, this node neither resets connections nor tells the other nodes which ones to reset. (default true; reload)
#vip_tickle: true
# During a switchover or restart of this primary, new connections to the VIP wait up to 10 seconds for the next primary. With false, they are refused. (default true; reload)
#vip_hold_logins: true

tls:
  # The key of the cluster's own certificate authority (CA), as printed by `pgbatonctl tls new-secret`. It must be the same on every node. The node uses it to issue and renew its own certificate for PostgreSQL and the API, unless you have configured one. (reload)
  #authority_secret: secret
  # The key of a second CA that the node trusts while the CA is being replaced. (reload)
  #other_authority_secret: secret
  # Host names and addresses to include in the certificate, in addition to the node's own and the VIP. (reload)
  #names: [db.example.com]
  # With true, replication, the daemon's connections and pgbatonctl's HTTP requests verify the certificates of the nodes. Set it to false until all nodes have a certificate. (default true; reload)
  #verify: true
  # Which requests from other machines the API accepts without TLS: all, only health checks and /patroni, or none. (all|health|none; default all; reload)
  #plain_http: all
# A command to run when the primary changes, or the cluster's health verdict (ok, warning or wrong) does. It receives JSON on standard input. Set it on every node; only one of them runs it. (reload)
#on_event: /usr/local/bin/notify.sh
# How long on_event waits after the health verdict changes. If the verdict changes back within this time, on_event does not run. (1..86400; default 30; reload)
#on_event_delay: 30
# on_event also runs when a pause or replication lag has made failover impossible for this long. 0 disables this. (0..604800; default 0; reload)
#on_event_risk_delay: 0

pgbouncer:
  # The Unix socket directory or the address of PgBouncer on this machine. The daemon pauses PgBouncer before a planned change of the primary, and resumes it afterwards. If there are several PgBouncer processes, list one directory for each. (restart)
  #hosts: [/var/run/postgresql]
  # The port of PgBouncer. (1..65535; default 6432; restart)
  #port: 6432
  # A user in PgBouncer's admin_users. The default, pgbouncer, can connect through a Unix socket without a password if PgBouncer runs as the same operating system user as PostgreSQL. (default pgbouncer; restart)
  #username: pgbouncer
  # The password of that user. (restart)
  #password: secret
  # How long a planned stop of this primary waits for open transactions that use PgBouncer on any node. Other PgBouncer clients wait during this time. (0..30; default 5; reload)
  #pause_timeout: 5
  # The daemon writes PgBouncer's [databases] section to this file, with the address of the primary, and reloads PgBouncer. Add the line %include FILE to your pgbouncer.ini. (restart)
  #databases_file: /var/lib/postgresql/databases.ini
  # The databases to list in that file, with their options other than host and port. The default is all databases, with no further options. (restart)
  #databases: {app: pool_size=50, "*": ""}
  # PgBouncer before 1.24 cannot close individual connections to a failed primary. With true, if those connections fill a pool, the daemon disconnects all clients of that database, including idle ones. True also makes the daemon resume all paused databases each time it starts. Requires databases_file. (default false; reload)
  #kill_on_failover: false
  # After the primary fails, clients of this PgBouncer wait up to this long for the next primary. With 0, they get errors until then. (0..60; default 0; reload)
  #hold_after_crash: 0
  # The directory in which the daemon maintains PgBouncer's auth_file, and an auth_hba_file with the primary's pg_hba rules. `pgbouncer enable` sets this. (restart)
  #directory: /var/lib/postgresql/pgbouncer

watchdog:
  # With automatic or required, a kernel watchdog is armed while this node is the primary. (off|automatic|required; default automatic; reload)
  #mode: automatic
  # The path of the watchdog device. (default /dev/watchdog; reload)
  #device: /dev/watchdog
  # The watchdog fires this long before ttl expires; with -1, after half of ttl. However, it always waits at least 99 % of ttl, so that the guard can stop PostgreSQL first. (-1..3600; default 5; reload)
  #safety_margin: 5
  # With testing, the device is a FIFO instead of a real watchdog. (default|testing; default default; reload)
  #driver: default

guard:
  # The path of the guard program. By default, the daemon looks in its own directory, then in PATH. (restart)
  #program: /usr/lib/pgbaton/pgbaton-guard
  # If the leader lease is not renewed, PostgreSQL is stopped this long before the lease expires. The value is capped at a quarter of ttl. The default is derived from ttl. (0.01..60; reload)
  #kill_budget: 0.3

postgresql:
  # The addresses and port on which PostgreSQL listens. (default port 5432; restart)
  listen: 0.0.0.0:5432
  # The address at which clients and other nodes connect to PostgreSQL. (default port 5432; restart)
  connect_address: 10.0.0.1:5432
  # It is not published. To show the address of a pooler in /cluster, put it in a tag. (no effect)
  #proxy_address: 10.0.0.1:6432
  # The data directory of PostgreSQL. (restart)
  data_dir: /var/lib/postgresql/data
  # The directory that contains postgresql.conf. The default is the directory with which PostgreSQL was last started, as in Debian's layout, or else data_dir. (restart)
  #config_dir: /etc/postgresql
  # The password file that the daemon writes for the client programs it runs. The default is <data_dir>.pgpass. If the daemon cannot write there, it uses <raft.data_dir>/pgpass. (restart)
  #pgpass: /var/lib/postgresql/.pgpass_pgbaton
  # Environment variables to set for PostgreSQL, its utilities and your own commands. (restart)
  #environment: {WALG_S3_PREFIX: "s3://backups"}
  authentication:
    superuser:
      # The name of the superuser role. (reload)
      username: postgres
      # The password of the superuser role. (reload)
      password: secret
      # During a password change, the daemon tries this password if the current one is rejected. (reload)
      #next_password: secret
      # The libpq option sslmode. (disable|allow|prefer|require|verify-ca|verify-full; reload)
      #sslmode: prefer
      # The libpq option sslkey. (reload)
      #sslkey: /etc/pgbaton/pg.key
      # The libpq option sslpassword. (reload)
      #sslpassword: secret
      # The libpq option sslcert. (reload)
      #sslcert: /etc/pgbaton/pg.crt
      # The libpq option sslrootcert. (reload)
      #sslrootcert: /etc/pgbaton/ca.crt
      # The libpq option sslcrl. (reload)
      #sslcrl: /etc/pgbaton/ca.crl
      # The libpq option sslcrldir. (reload)
      #sslcrldir: /etc/pgbaton/crl
      # The libpq option sslnegotiation (libpq 17 and later). (postgres|direct; reload)
      #sslnegotiation: postgres
      # The libpq option gssencmode. (disable|prefer|require; reload)
      #gssencmode: prefer
      # The libpq option channel_binding. (disable|prefer|require; reload)
      #channel_binding: prefer
    replication:
      # The name of the replication role. (reload)
      username: replicator
      # The password of the replication role. (reload)
      password: secret
      # During a password change, the daemon tries this password if the current one is rejected. (reload)
      #next_password: secret
      # The libpq option sslmode. (disable|allow|prefer|require|verify-ca|verify-full; reload)
      #sslmode: prefer
      # The libpq option sslkey. (reload)
      #sslkey: /etc/pgbaton/pg.key
      # The libpq option sslpassword. (reload)
      #sslpassword: secret
      # The libpq option sslcert. (reload)
      #sslcert: /etc/pgbaton/pg.crt
      # The libpq option sslrootcert. (reload)
      #sslrootcert: /etc/pgbaton/ca.crt
      # The libpq option sslcrl. (reload)
      #sslcrl: /etc/pgbaton/ca.crl
      # The libpq option sslcrldir. (reload)
      #sslcrldir: /etc/pgbaton/crl
      # The libpq option sslnegotiation (libpq 17 and later). (postgres|direct; reload)
      #sslnegotiation: postgres
      # The libpq option gssencmode. (disable|prefer|require; reload)
      #gssencmode: prefer
      # The libpq option channel_binding. (disable|prefer|require; reload)
      #channel_binding: prefer
    rewind:
      # The name of the rewind role. (reload)
      #username: rewind
      # The password of the rewind role. (reload)
      #password: secret
      # During a password change, the daemon tries this password if the current one is rejected. (reload)
      #next_password: secret
      # The libpq option sslmode. (disable|allow|prefer|require|verify-ca|verify-full; reload)
      #sslmode: prefer
      # The libpq option sslkey. (reload)
      #sslkey: /etc/pgbaton/pg.key
      # The libpq option sslpassword. (reload)
      #sslpassword: secret
      # The libpq option sslcert. (reload)
      #sslcert: /etc/pgbaton/pg.crt
      # The libpq option sslrootcert. (reload)
      #sslrootcert: /etc/pgbaton/ca.crt
      # The libpq option sslcrl. (reload)
      #sslcrl: /etc/pgbaton/ca.crl
      # The libpq option sslcrldir. (reload)
      #sslcrldir: /etc/pgbaton/crl
      # The libpq option sslnegotiation (libpq 17 and later). (postgres|direct; reload)
      #sslnegotiation: postgres
      # The libpq option gssencmode. (disable|prefer|require; reload)
      #gssencmode: prefer
      # The libpq option channel_binding. (disable|prefer|require; reload)
      #channel_binding: prefer
  # The name of the configuration file without .conf. (default postgresql; restart)
  #config_base_name: postgresql
  # The directory of the PostgreSQL binaries. If it is not set, the daemon searches PATH, then the directories that packages use. (reload)
  #bin_dir: /usr/lib/postgresql/15/bin
  bin_name:
    # The daemon does not run pg_ctl. (no effect)
    #pg_ctl: pg_ctl
    # An alternative name for the initdb binary. (default initdb; reload)
    #initdb: initdb
    # An alternative name for the pg_controldata binary. (default pg_controldata; reload)
    #pg_controldata: pg_controldata
    # An alternative name for the pg_basebackup binary. (default pg_basebackup; reload)
    #pg_basebackup: pg_basebackup
    # An alternative name for the postgres binary. (default postgres; reload)
    #postgres: postgres
    # The daemon does not run pg_isready. (no effect)
    #pg_isready: pg_isready
    # An alternative name for the pg_rewind binary. (default pg_rewind; reload)
    #pg_rewind: pg_rewind
  # The database to which the daemon connects. (default postgres; reload)
  #database: postgres
  # With true, the daemon gets a copy of PostgreSQL's standard error, and counts the errors to judge the cluster's health. This takes effect at the next start of PostgreSQL. The daemon also sets log_line_prefix, unless it is in postgresql.parameters. (default false; reload)
  #copy_log: false
  # The connection string passed to your own commands uses the Unix socket instead of the TCP address. (default false; reload)
  #use_unix_socket: false
  # The daemon does not open a replication connection to the local PostgreSQL. (no effect)
  #use_unix_socket_repl: false
  # Every node keeps a replication slot for every other member. Only the cluster-wide value is used. (default true; reload)
  #use_slots: true
  # Uses pg_rewind on a node whose timeline has diverged from the primary's. (default true; reload)
  #use_pg_rewind: true
  # Additional options for pg_rewind. (reload)
  #rewind: [debug]
  # If pg_rewind fails on a node, the node is cloned again. Data that exists only on that node is lost. (default false; reload)
  #remove_data_directory_on_rewind_failure: false
  # A node whose timeline has diverged is cloned again, even if pg_rewind is disabled or cannot be used. Data that exists only on that node is lost. (default false; reload)
  #remove_data_directory_on_diverged_timelines: false
  # A replica is cloned again if it needs WAL that the primary has removed, or if its files are damaged. No data is lost, because the primary has it all. (default true; reload)
  #remove_data_directory_on_missing_wal: true
  # Before a node is rewound or cloned, WAL that exists only on that node is copied to <data_dir>.lost. Old copies are removed when the total exceeds this size. `pgbatonctl lost` lists the copies. (0..; default 256MB; reload)
  #lost_wal_keep_size: 256MB
  # The methods for creating a replica, tried in order until one succeeds. Each method except basebackup needs its own section under postgresql. (reload)
  #create_replica_methods: [basebackup]
  # The old name of create_replica_methods. (reload)
  #create_replica_method: [basebackup]
  # Additional options for pg_basebackup. (reload)
  #basebackup: [{max-rate: 100M}]
  # The daemon does not wait for a replica to finish starting. (no effect)
  #pg_ctl_timeout: 60
  callbacks:
    # A command to run after PostgreSQL is reloaded. (reload)
    #on_reload: /usr/local/bin/callback.sh
    # A command to run after PostgreSQL restarts. (reload)
    #on_restart: /usr/local/bin/callback.sh
    # A command to run when the role of the node changes. (reload)
    #on_role_change: /usr/local/bin/callback.sh
    # A command to run after PostgreSQL starts. (reload)
    #on_start: /usr/local/bin/callback.sh
    # A command to run after PostgreSQL stops. (reload)
    #on_stop: /usr/local/bin/callback.sh
  # A command to run before a promotion. If it fails, the node is not promoted. (reload)
  #pre_promote: /usr/local/bin/pre_promote.sh
  # A command to run before every stop of PostgreSQL. Its exit status is ignored. (reload)
  #before_stop: /usr/local/bin/before_stop.sh
  # The Kerberos service name. (reload)
  #krbsrvname: postgres
  # A configuration file to include first, instead of the original postgresql.conf. (reload)
  #custom_conf: /etc/postgresql/custom.conf
  # Recovery settings for replicas. (reload)
  #recovery_conf: {restore_command: "cp /archive/%f %p"}
  # PostgreSQL configuration parameters. (reload)
  #parameters: {shared_buffers: 1GB}
  # Parameters that apply only to the primary. (reload)
  #parameters_primary: {archive_timeout: 60}
  # Parameters that apply only to replicas. (reload)
  #parameters_replica: {statement_timeout: 60s}
  # Parameters that apply only to the leader of a standby cluster. (reload)
  #parameters_standby_leader: {}
  # The complete contents of pg_hba.conf, as a list of lines. (reload)
  #pg_hba: ["local all all peer", "host replication replicator 10.0.0.0/24 scram-sha-256"]
  # The complete contents of pg_hba.conf on the primary. (reload)
  #pg_hba_primary: ["local all all peer", "host replication replicator 10.0.0.0/24 scram-sha-256"]
  # The complete contents of pg_hba.conf on replicas. (reload)
  #pg_hba_replica: ["local all all peer", "host replication replicator 10.0.0.0/24 scram-sha-256"]
  # The complete contents of pg_hba.conf on the leader of a standby cluster. (reload)
  #pg_hba_standby_leader: ["local all all peer", "host replication replicator 10.0.0.0/24 scram-sha-256"]
  # The complete contents of pg_ident.conf, as a list of lines. (reload)
  #pg_ident: ["map system_user role"]
  # The complete contents of pg_ident.conf on the primary. (reload)
  #pg_ident_primary: []
  # The complete contents of pg_ident.conf on replicas. (reload)
  #pg_ident_replica: []
  # The complete contents of pg_ident.conf on the leader of a standby cluster. (reload)
  #pg_ident_standby_leader: []
