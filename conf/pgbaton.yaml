# The settings of one node of pgbaton, with every key. A key after a # shows its
# default or an example. The brackets say what is allowed, the default, and when a change
# takes effect: after a reload, after a restart of the daemon, or in a new cluster only.
# Keys with no effect are those that users of Patroni have in their files; the text says
# why they do nothing here. pgbaton --generate-sample-config prints this file.
# Each password can come from a file: write password_file: PATH in place of password.

# The name of the cluster. It is the same on every node, and PostgreSQL's cluster_name. (restart)
scope: demo
# There is no external store whose paths would need it. (no effect)
#namespace: /service
# The name of this node. No other node of the cluster has it. (restart)
name: n1
# The data centre or zone of this node. Clones and failovers prefer nodes of the same site. (reload)
#site: dc1
# A witness votes and runs no PostgreSQL. It has no section postgresql. (default false; restart)
#witness: false
# One thread does all the work. (no effect)
#thread_pool_size: 5
# One thread does all the work. (no effect)
#thread_stack_size: 512kB

log:
  # With json each line is an object with the fields that log.format names. (plain|json; default plain; reload)
  #type: plain
  # Less important lines are not written. (DEBUG|INFO|WARNING|ERROR|CRITICAL; default INFO; reload)
  #level: INFO
  # There are no tracebacks. (no effect)
  #traceback_level: ERROR
  # The shape of a line, with the fields of Python's logging. For type json it may be a list of fields, and {field: other name}. (default %(asctime)s %(levelname)s: %(message)s; reload)
  #format: "%(asctime)s %(levelname)s: %(message)s"
  # Times are always written as YYYY-MM-DD HH:MM:SS,mmm. (no effect)
  #dateformat: "%Y-%m-%d"
  # These fields are added to each line of JSON. (reload)
  #static_fields: {app: pgbaton}
  # The queue always holds 64 KiB of lines. (no effect)
  #max_queue_size: 1000
  # The log goes to a file in this directory. Without it the log goes to standard error. (reload)
  #dir: /var/log/pgbaton
  # The permission bits of the log file. (0..0777; default 0644; reload)
  #mode: 0644
  # A log file is rotated before it grows past this size. 0: it is never rotated. (0..; default 25000000; reload)
  #file_size: 25000000
  # This many rotated files are kept. In place of more than 1000, 1000 larger ones are. (0..; default 4; reload)
  #file_num: 4
  # These are levels of Python's loggers. (no effect)
  #loggers: {urllib3: WARNING}
  # No line is written for a heartbeat. (no effect)
  #deduplicate_heartbeat_logs: false

restapi:
  # The API listens here. (default port 8008; restart)
  listen: 0.0.0.0:8008
  # Other nodes and tools reach the API here. (default port 8008; restart)
  connect_address: 10.0.0.1:8008
  authentication:
    # A caller that changes something through the API must give this name. (reload)
    #username: admin
    # A caller that changes something through the API must give this password. (reload)
    #password: secret
    # The API also takes this password, while the password is being changed. (reload)
    #next_password: secret
  # Name and password in one text, as older files have them. (reload)
  #auth: admin:secret
  # The certificate of the API (PEM). With it the API speaks HTTPS. (restart)
  #certfile: /etc/pgbaton/api.crt
  # The key of the certificate, if it is not in the same file. (restart)
  #keyfile: /etc/pgbaton/api.key
  # The password of that key. (restart)
  #keyfile_password: secret
  # These authorities sign the certificates of clients. (restart)
  #cafile: /etc/pgbaton/ca.crt
  # The priority string of GnuTLS for HTTPS. A list of OpenSSL stands for TLS 1.2 and later with strong ciphers. (restart)
  #ciphers: SECURE128:-VERS-ALL:+VERS-TLS1.3
  # With optional, a caller that changes something must show a certificate. With required, every caller must. (none|optional|required; default none; restart)
  #verify_client: none
  # Only these hosts and networks may change something. Without a list, a login or client certificates, only root and PostgreSQL's user may, on the node itself. (reload)
  #allowlist: [10.0.0.0/24]
  # The members of the cluster may change something, too. (default false; reload)
  #allowlist_include_members: false
  # These headers are added to every answer. (reload)
  #http_extra_headers: {X-Frame-Options: SAMEORIGIN}
  # These headers are added to every answer over HTTPS. (reload)
  #https_extra_headers: {Strict-Transport-Security: max-age=31536000}
  # This many connections may wait to be accepted. At least 64 always may. (0..4096; default 5; restart)
  #request_queue_size: 5
  # One thread answers everything, from memory. (no effect)
  #thread_pool_size: 5
  # It decides how much the header Server tells. (original|productonly|minimal; default original; reload)
  #server_tokens: original

ctl:
  authentication:
    # The command line gives this name to the API. The default is that of restapi. (reload)
    #username: admin
    # The command line gives this password to the API. The default is that of restapi. (reload)
    #password: secret
  # Name and password in one text, as older files have them. (reload)
  #auth: admin:secret
  # The command line does not check the certificates of the API. (default false; reload)
  #insecure: false
  # These authorities sign the certificates of the API. The default is restapi.cafile. (reload)
  #cacert: /etc/pgbaton/ca.crt
  # The command line shows this certificate to the API. (reload)
  #certfile: /etc/pgbaton/client.crt
  # The key of that certificate. (reload)
  #keyfile: /etc/pgbaton/client.key
  # The password of that key. (reload)
  #keyfile_password: secret
  # The command line tries these addresses of the API, one after the other. The default is this node, then its partners. (reload)
  #hosts: ["http://10.0.0.1:8008"]

raft:
  # The other nodes reach the consensus of this node here. (default port 2222; restart)
  self_addr: 10.0.0.1:2222
  # The consensus listens here. The default is raft.self_addr. (default port 2222; restart)
  #bind_addr: 0.0.0.0:2222
  # The raft.self_addr of every other node. It is read until the node has joined; from then on the cluster's own list counts. (default port 2222; restart)
  partner_addrs: ["10.0.0.2:2222", "10.0.0.3:2222"]
  # Nodes without a Raft store begin a cluster only with all partners. With false a majority is enough, so nodes that have lost their disks may begin a second one. (default true; restart)
  #wait_for_partners: true
  # The present addresses of nodes whose raft.self_addr is an address that they had before. (restart)
  #moved_addrs: {"10.0.0.2:2222": "10.9.0.2:2222"}
  # The directory of the replicated log. (default .; restart)
  data_dir: /var/lib/pgbaton
  # All nodes share this password. They speak TLS 1.3 with a key that is made of it. (restart)
  password: change me
  # While the password is being changed node by node, the nodes that still have only this one are understood. (restart)
  #old_password: secret
  # The nodes know each other by certificates instead of a password. This is the one of this node. If the file is renewed, the daemon reads it again by itself. (restart)
  #certfile: /etc/pgbaton/raft.crt
  # The key of that certificate. (restart)
  #keyfile: /etc/pgbaton/raft.key
  # These authorities sign the certificates of the other nodes. (restart)
  #cafile: /etc/pgbaton/ca.crt
  # The nodes speak plain text. This is for experiments only. (default false; restart)
  #insecure: false
  # The Raft leader sends a heartbeat this often. After five to seven missed ones there is an election. (0.01..10; default 0.1; restart)
  #heartbeat: 0.1
  # It follows from raft.heartbeat. (no effect)
  #min_timeout: 0.4
  # It follows from raft.heartbeat. (no effect)
  #max_timeout: 1.4
  # It follows from raft.heartbeat. (no effect)
  #connection_timeout: 3.5
  # It follows from raft.heartbeat. (no effect)
  #append_entries_period: 0.1
  # It follows from raft.heartbeat. (no effect)
  #connection_retry_time: 5.0
  # It follows from raft.heartbeat. (no effect)
  #leader_fallback_timeout: 30.0

bootstrap:
  dcs:
    # A primary serves under a lease of this length. A lost primary is replaced after about this time. More than an hour counts as an hour. (1..86400; default 2; reload)
    ttl: 2
    # The daemon looks at PostgreSQL once a second, and it reacts to changes at once. (no effect)
    #loop_wait: 10
    # A primary without a majority is frozen, and waits this long for one. Then it is killed. 0: it is stopped at once. (0..; default 10; reload)
    #retry_timeout: 10
    # A replica that is further behind is not promoted. (0..; default 1048576; reload)
    #maximum_lag_on_failover: 1048576
    # Commits do not wait for a replica that stays further behind the best one. -1: no limit. (-1..; default -1; reload)
    #maximum_lag_on_syncnode: -1
    # GET /history shows this many timelines. With 0 it shows all. (0..; default 0; reload)
    #max_timelines_history: 0
    # A replica on an old timeline is never promoted. (no effect)
    #check_timeline: false
    # A failed primary has this long to come back where it was. With 0 another one takes over at once. (0..86400; default 300; reload)
    #primary_start_timeout: 300
    # The old name of primary_start_timeout. (0..86400; reload)
    #master_start_timeout: 300
    # After a crash of PostgreSQL the primary always starts again on its own node, if it can. Otherwise a replica takes over if nothing is lost by that. (default false; reload)
    #keep_primary_after_crash: false
    # The daemon may end sessions of users that keep everybody from logging in or a replica from replaying. With false it only names them in list, as it does with those of superusers. A session that holds up a change of primary is always ended. (default true; reload)
    #end_blocking_sessions: true
    # A primary that lives but lets nobody log in or commit is replaced after this time. A replica that refuses every log-in then answers 503, and is restarted if its shared memory was deleted. With 0 none of this happens. (0..86400; default 30; reload)
    #primary_probe_timeout: 30
    # A fast stop of a primary that takes longer becomes an immediate one. 0 stands for 30 s. (0..86400; default 0; reload)
    #primary_stop_timeout: 0
    # The old name of primary_stop_timeout. (0..86400; reload)
    #master_stop_timeout: 0
    # Before a switchover the candidate reads what the primary has cached, for at most this long. Clients are served meanwhile. 0 turns it off. Unless you set it, the warming takes at most 8 s for POST /switchover, and 3 s when the daemon is stopped. (0..3600; default 30; reload)
    #prewarm_timeout: 30
    # A switchover, restart or reboot does not wait for your own archive_command, and the next primary archives the last WAL. The command of auto_backup needs no such key. (default false; reload)
    #hand_over_archiving: false
    # These findings are meant, so they count as notes. Each entry is a code, and may go on with @MEMBER, with :SUBJECT, or with both. (reload)
    #accept_findings: [fsync_off@n3]
    # The nodes on which `pgbouncer enable` has run. While there is one, the primary keeps the role by which PgBouncer looks up passwords. An empty list drops that role. (reload)
    #pgbouncer_nodes: [n1, n2]
    # A node opens one connection to each other member in this time, to find a firewall before the port of PostgreSQL or HTTP. Less than 2 s counts as 2 s, and 0 turns it off. (0..3600; default 30; reload)
    #port_probe_interval: 30
    # There is no race: the leader chooses the next primary. (no effect)
    #primary_race_backoff: 0
    # With on and quorum a commit waits until replicas have it, and a failover loses none. With on it waits for chosen replicas, with quorum for the quickest. A new cluster stores quorum unless its settings name a mode. (off|on|quorum; default off; reload)
    #synchronous_mode: off
    # With true, commits wait for a replica if none is there. With false they do not wait. (default false; reload)
    #synchronous_mode_strict: false
    # This many replicas must have a commit. (1..15; default 1; reload)
    #synchronous_node_count: 1
    # Commits wait only, or first, for replicas in the site of the primary (local) or in other sites (remote). With balanced the sites take turns. (any|local_only|remote_only|prefer_local|prefer_remote|balanced; default any; reload)
    #synchronous_cross_site: any
    # With true, the subscriber of a slot with failover gets a commit only when all synchronous replicas have it. It needs synchronous_mode, and PostgreSQL 17 or later. (default false; reload)
    #manage_synchronized_standby_slots: false
    # With true, PostgreSQL offers TLS with a self-signed certificate, unless your settings say otherwise. A new cluster without tls.authority_secret stores true. (default false; reload)
    #self_signed_tls: false
    # With true the other site has the same tls.authority_secret, so the nodes verify servers even in a standby cluster. invite-cluster sets it for both sites. (default false; reload)
    #shared_authority: false
    # With true, which a new cluster stores, the next primary waits for the lease of the old one. With false a synchronous failover is faster, but clients can read old rows there. (default false; reload)
    #strict_reads: false
    # A primary without a majority keeps serving while every member that runs PostgreSQL answers it. (default false; reload)
    #failsafe_mode: false
    tuned_for:
      # shared_buffers, work_mem and the like follow from this memory, unless you set them. A node with less memory takes less. `pgbatonctl tune` sets it. (67108864..; reload)
      #memory: 8GB
      # The numbers of parallel workers follow from this many processors in the same way. (1..; reload)
      #processors: 4
      measured:
        # What `pgbatonctl tune` has last found. It keeps a tuned_for.memory that is lower. (1..; reload)
        #memory: 8GB
        # The same for tuned_for.processors. (1..; reload)
        #processors: 4
    # Nothing happens by itself: no failover, and nobody starts or stops PostgreSQL. (default false; reload)
    #pause: false
    pgbaton_operation:
      # The command that holds the pause. It sets this section, which ends with that pause. (reload)
      #kind: restore
      # The member on which that command runs. (reload)
      #node: n1
      # The words after pgbatonctl that take that command back. (reload)
      #back: restore --undo
    # The slot of a member that has vanished is kept this long, and so is an unknown slot without a consumer, and the copy of an ordinary logical slot without one. (0..31536000; default 30min; reload)
    #member_slots_ttl: 30min
    # Every node has these slots, so that a reader or subscriber goes on at the next primary. There may be 256. (reload)
    #slots: {archive: {type: physical}}
    # The old name of slots. (reload)
    #permanent_slots: {}
    # The old name of slots. (reload)
    #permanent_replication_slots: {}
    # The daemon leaves these slots alone. (reload)
    #ignore_slots: [{name: b, type: logical}]
    standby_cluster:
      # The cluster follows the primary of another cluster, at this host. Several hosts have commas. (reload)
      #host: 10.1.0.1
      # The port of that primary. If it is absent, it is 5432. (reload)
      #port: 5432
      # The replication slot there. You have to make it. (reload)
      #primary_slot_name: site_b
      # The methods that copy that primary. (reload)
      #create_replica_methods: [basebackup]
      # Fetches WAL from the archive of that cluster. (reload)
      #restore_command: cp /archive/%f %p
      # Removes WAL that is not needed any more from that archive. (reload)
      #archive_cleanup_command: pg_archivecleanup /archive %r
      # The leader replays WAL this much later. (reload)
      #recovery_min_apply_delay: 1h
    auto_backup:
      # With the name of a stanza of pgBackRest, the primary archives its WAL and makes backups. The archive begins with the next restart of PostgreSQL. (reload)
      #stanza: ha
      # The repository is this directory, which all nodes share. Without it, it is repo1 of pgbackrest.conf. (reload)
      #directory: /srv/backup
      # This many full backups are kept, with all later backups and WAL. Without it, pgbackrest.conf says what expires. (1..9999999; reload)
      #keep: 2
      # A restore can go back at least this many days, even if that takes more full backups than auto_backup.keep. These expire early if their volume is nearly full. `setup` and `backup enable` set 7. (0..36500; default 0; reload)
      #keep_days: 0
      # A backup is due this often. (10..31536000; default 24h; reload)
      #every: 24h
      # Backups are due at this time of day, in UTC, and in steps of auto_backup.every from it. (default 02:00; reload)
      #at: 02:00
      # A backup is a full one this often. The others have only what has changed since. (0..31536000; default 7d; reload)
      #full_every: 7d
      # The directory counts only if it has the folder pgbaton/STANZA, so that a mount point without its volume gets no backups. `setup` and `backup enable` make it, and set this. (default false; reload)
      #require_mark: false
      # After each full backup the primary reads the whole repository, before anything expires. An object store may bill that. `setup` and `backup enable` set this. (default false; reload)
      #verify: false
      # Backups use zstd, and half of the processors up to four. Your own options of pgBackRest win. `setup` and `backup enable` set this for a new stanza. (default false; reload)
      #fast: false
      # If WAL that waits for the archive is about to fill the disk, pgbaton drops it to keep the database running. You cannot restore to a time between then and the next backup. `setup` sets this. (default false; reload)
      #allow_gap: false
      # A backup is due this often in each further repository of pgbackrest.conf, such as repo2. With 0 they receive only WAL. `backup enable repo2` sets 24h. (0..31536000; default 0; reload)
      #offsite_every: 0
      # The same as auto_backup.at, for the further repositories. (default 04:00; reload)
      #offsite_at: 04:00
      # The same as auto_backup.full_every, for the further repositories. (0..31536000; default 7d; reload)
      #offsite_full_every: 7d
      # The cluster may take over a stanza whose database has this system identifier. `pgbatonctl upgrade` sets it. (reload)
      #upgraded_from: 7301234567890123456
    # These settings are those of the section postgresql, for all nodes. Addresses, directories and passwords do not count here. (reload)
    #postgresql: {use_pg_rewind: true, parameters: {max_connections: 200}}
  # What makes the first data directory: initdb, or the name of a section here with a command that restores a backup, and with recovery_conf. (default initdb; new cluster)
  #method: initdb
  # The options of initdb: flags, and {option: value}; or a map of options. Unless they are given, auth-local is peer and auth-host is scram-sha-256, the encoding is UTF8 if the locale allows it, and data checksums are on. no-data-checksums turns them off in every version. (new cluster)
  initdb: [{encoding: UTF8}, data-checksums]
  # Up to PostgreSQL 15 any user can crash all replicas with a logical message of 1 GB. With true, initdb is followed by a change of the catalogue that limits messages to 256 MB. (default false; new cluster)
  #limit_logical_messages: false
  # These lines come before those of the pg_hba.conf that initdb made. In a standby cluster only the rejects and the logins of the nodes come before the lines of the source. (new cluster)
  pg_hba: ["host replication replicator 10.0.0.0/24 scram-sha-256", "host all all 10.0.0.0/24 scram-sha-256"]
  # These roles are made in a new cluster. Each name has a password and options of CREATE ROLE. (new cluster)
  #users: {app: {password: secret, options: [createdb]}}
  # This command is run with a connection string when a new cluster is up. (new cluster)
  #post_bootstrap: /usr/local/bin/first.sh
  # The old name of bootstrap.post_bootstrap. (new cluster)
  #post_init: /usr/local/bin/first.sh

tags:
  # This node never becomes primary by itself. (default false; reload)
  #nofailover: false
  # Among equal candidates the one with the highest priority becomes primary. With 0 a node never does. (default 1; reload)
  #failover_priority: 1
  # This node joins as a replica for reads: it gets no vote, and never becomes primary by itself. (default false; reload)
  #novote: false
  # Commits wait for this node only with synchronous_mode_strict, if no other is there. (default false; reload)
  #nosync: false
  # With synchronous_mode on, commits wait for the replicas with the highest priority; 0 is nosync. (default 1; reload)
  #sync_priority: 1
  # New replicas are copied from this node if possible. (default false; reload)
  #clonefrom: false
  # The health checks for reading answer 503 on this node. recovery_min_apply_delay implies this tag, unless you set it to false. (default false; reload)
  #noloadbalance: false
  # This replica streams from the member with this name if possible, else from the primary. (reload)
  #replicatefrom: n2
  # This replica gets its WAL from the archive alone, by restore_command. (default false; reload)
  #nostream: false
# Clients reach the primary at these addresses, on whichever node it runs. They are the same on every node. Only the primary has them. (restart)
#vip: [10.0.0.100/24]
# The addresses of vip are set on this interface. Without it, it is the one that is in the same network. (restart)
#vip_interface: eth0
# If the interface of vip loses its link on the primary, it switches over to a node that has its link, at most once an hour. (default false; reload)
#vip_switchover: false
# The node that takes the addresses of vip over ends the dead sessions of the old primary, which would otherwise hang. With false this node neither ends any nor reports its own. (default true; reload)
#vip_tickle: true
# While this primary hands over or restarts, new logins at the addresses of vip wait for the next primary, for up to 10 seconds. With false they are refused. (default true; reload)
#vip_hold_logins: true

tls:
  # The key of the cluster's own certificate authority, as `pgbatonctl tls new-secret` prints it. It is the same on every node. With it the node issues and renews its own certificate for PostgreSQL and the API, unless you have given them one. (reload)
  #authority_secret: secret
  # While the authority is being replaced, the node trusts this one too. (reload)
  #other_authority_secret: secret
  # The certificate also has these host names and addresses, beside those of the node and of vip. (reload)
  #names: [db.example.com]
  # Replication, the daemon's logins and pgbatonctl's HTTP calls verify the certificates of the nodes. Set it to false while some nodes have none yet. (default true; reload)
  #verify: true
  # Which calls of other machines the API answers without TLS: all, only health checks and /patroni, or none. (all|health|none; default all; reload)
  #plain_http: all
# This command gets JSON on its standard input after each change of the primary, and when the verdict has changed. Give it to every node: one of them runs it. (reload)
#on_event: /usr/local/bin/notify.sh
# on_event is told if the verdict has not changed back after this long. (1..86400; default 30; reload)
#on_event_delay: 30
# on_event is told if a pause or lag has forbidden a failover for this long. 0: never. (0..604800; default 0; reload)
#on_event_risk_delay: 0

pgbouncer:
  # The PgBouncer on this machine: the directory of its Unix socket, or its address. Before a planned change of the primary the daemon pauses it, and then resumes it. Several processes of PgBouncer have a directory each. (restart)
  #hosts: [/var/run/postgresql]
  # The port of PgBouncer. (1..65535; default 6432; restart)
  #port: 6432
  # A user who may give commands to PgBouncer (admin_users). The default may do so through a Unix socket, without a password, if PgBouncer runs as PostgreSQL's user. (default pgbouncer; restart)
  #username: pgbouncer
  # The password of that user. (restart)
  #password: secret
  # A planned stop of this primary waits this long for transactions that come through a PgBouncer, on whichever node. Other clients of PgBouncer wait meanwhile. (0..30; default 5; reload)
  #pause_timeout: 5
  # The daemon writes the section [databases] of PgBouncer to this file, with the address of the primary, and has PgBouncer read it. Your pgbouncer.ini has the line %include FILE. (restart)
  #databases_file: /var/lib/postgresql/databases.ini
  # The databases in that file, with what they have beside host and port. The default is all databases, with nothing else. (restart)
  #databases: {app: pool_size=50, "*": ""}
  # If connections to a lost primary fill a pool, and PgBouncer cannot end them one by one (before 1.24), the daemon ends all clients of that database, also the idle ones. Each start of the daemon then resumes all paused databases. It needs databases_file. (default false; reload)
  #kill_on_failover: false
  # If the primary is lost, clients of this PgBouncer wait for the next one for up to this long. 0: they get errors meanwhile. (0..60; default 0; reload)
  #hold_after_crash: 0
  # Here the daemon keeps PgBouncer's auth_file, and the primary's pg_hba as its auth_hba_file. `pgbouncer enable` sets this. (restart)
  #directory: /var/lib/postgresql/pgbouncer

watchdog:
  # With automatic and required a kernel watchdog is armed while this node is primary. (off|automatic|required; default automatic; reload)
  #mode: automatic
  # The device of the watchdog. (default /dev/watchdog; reload)
  #device: /dev/watchdog
  # The watchdog fires this long before ttl ends, and with -1 after half of ttl. But it is the last resort: it never fires before the guard had 99 % of ttl to end PostgreSQL. (-1..3600; default 5; reload)
  #safety_margin: 5
  # With testing the device is a FIFO. (default|testing; default default; reload)
  #driver: default

guard:
  # The path of the guard. The default is beside the daemon, else in PATH. (restart)
  #program: /usr/lib/pgbaton/pgbaton-guard
  # A PostgreSQL whose lease is not renewed is stopped this long before the lease ends, but at most a quarter of ttl. The default follows from ttl. (0.01..60; reload)
  #kill_budget: 0.3

postgresql:
  # PostgreSQL listens here. (default port 5432; restart)
  listen: 0.0.0.0:5432
  # Clients and other nodes reach PostgreSQL here. (default port 5432; restart)
  connect_address: 10.0.0.1:5432
  # It is not published. If a tag has the address of the pooler, /cluster shows it. (no effect)
  #proxy_address: 10.0.0.1:6432
  # The data directory. (restart)
  data_dir: /var/lib/postgresql/data
  # The directory of postgresql.conf. The default is the one with which PostgreSQL was last started, as in Debian's layout, or else data_dir. (restart)
  #config_dir: /etc/postgresql
  # The daemon writes this password file for programs that connect. The default is data_dir with .pgpass at its end, or pgpass in raft.data_dir if the daemon may not write there. (restart)
  #pgpass: /var/lib/postgresql/.pgpass_pgbaton
  # The daemon sets these variables for PostgreSQL, its programs and your commands. (restart)
  #environment: {WALG_S3_PREFIX: "s3://backups"}
  authentication:
    superuser:
      # The name of the role superuser. (reload)
      username: postgres
      # The password of the role superuser. (reload)
      password: secret
      # The daemon tries this one if the password is refused, while that is being changed. (reload)
      #next_password: secret
      # The option sslmode of libpq. (disable|allow|prefer|require|verify-ca|verify-full; reload)
      #sslmode: prefer
      # The option sslkey of libpq. (reload)
      #sslkey: /etc/pgbaton/pg.key
      # The option sslpassword of libpq. (reload)
      #sslpassword: secret
      # The option sslcert of libpq. (reload)
      #sslcert: /etc/pgbaton/pg.crt
      # The option sslrootcert of libpq. (reload)
      #sslrootcert: /etc/pgbaton/ca.crt
      # The option sslcrl of libpq. (reload)
      #sslcrl: /etc/pgbaton/ca.crl
      # The option sslcrldir of libpq. (reload)
      #sslcrldir: /etc/pgbaton/crl
      # The option sslnegotiation of libpq, version 17 and later. (postgres|direct; reload)
      #sslnegotiation: postgres
      # The option gssencmode of libpq. (disable|prefer|require; reload)
      #gssencmode: prefer
      # The option channel_binding of libpq. (disable|prefer|require; reload)
      #channel_binding: prefer
    replication:
      # The name of the role replication. (reload)
      username: replicator
      # The password of the role replication. (reload)
      password: secret
      # The daemon tries this one if the password is refused, while that is being changed. (reload)
      #next_password: secret
      # The option sslmode of libpq. (disable|allow|prefer|require|verify-ca|verify-full; reload)
      #sslmode: prefer
      # The option sslkey of libpq. (reload)
      #sslkey: /etc/pgbaton/pg.key
      # The option sslpassword of libpq. (reload)
      #sslpassword: secret
      # The option sslcert of libpq. (reload)
      #sslcert: /etc/pgbaton/pg.crt
      # The option sslrootcert of libpq. (reload)
      #sslrootcert: /etc/pgbaton/ca.crt
      # The option sslcrl of libpq. (reload)
      #sslcrl: /etc/pgbaton/ca.crl
      # The option sslcrldir of libpq. (reload)
      #sslcrldir: /etc/pgbaton/crl
      # The option sslnegotiation of libpq, version 17 and later. (postgres|direct; reload)
      #sslnegotiation: postgres
      # The option gssencmode of libpq. (disable|prefer|require; reload)
      #gssencmode: prefer
      # The option channel_binding of libpq. (disable|prefer|require; reload)
      #channel_binding: prefer
    rewind:
      # The name of the role rewind. (reload)
      #username: rewind
      # The password of the role rewind. (reload)
      #password: secret
      # The daemon tries this one if the password is refused, while that is being changed. (reload)
      #next_password: secret
      # The option sslmode of libpq. (disable|allow|prefer|require|verify-ca|verify-full; reload)
      #sslmode: prefer
      # The option sslkey of libpq. (reload)
      #sslkey: /etc/pgbaton/pg.key
      # The option sslpassword of libpq. (reload)
      #sslpassword: secret
      # The option sslcert of libpq. (reload)
      #sslcert: /etc/pgbaton/pg.crt
      # The option sslrootcert of libpq. (reload)
      #sslrootcert: /etc/pgbaton/ca.crt
      # The option sslcrl of libpq. (reload)
      #sslcrl: /etc/pgbaton/ca.crl
      # The option sslcrldir of libpq. (reload)
      #sslcrldir: /etc/pgbaton/crl
      # The option sslnegotiation of libpq, version 17 and later. (postgres|direct; reload)
      #sslnegotiation: postgres
      # The option gssencmode of libpq. (disable|prefer|require; reload)
      #gssencmode: prefer
      # The option channel_binding of libpq. (disable|prefer|require; reload)
      #channel_binding: prefer
  # The name of the configuration file without .conf. (default postgresql; restart)
  #config_base_name: postgresql
  # The directory of PostgreSQL's programs. Without it they are looked for in PATH, then where packages put them. (reload)
  #bin_dir: /usr/lib/postgresql/15/bin
  bin_name:
    # The daemon does not run pg_ctl. (no effect)
    #pg_ctl: pg_ctl
    # Another name for the program initdb. (default initdb; reload)
    #initdb: initdb
    # Another name for the program pg_controldata. (default pg_controldata; reload)
    #pg_controldata: pg_controldata
    # Another name for the program pg_basebackup. (default pg_basebackup; reload)
    #pg_basebackup: pg_basebackup
    # Another name for the program postgres. (default postgres; reload)
    #postgres: postgres
    # The daemon does not run pg_isready. (no effect)
    #pg_isready: pg_isready
    # Another name for the program pg_rewind. (default pg_rewind; reload)
    #pg_rewind: pg_rewind
  # The daemon connects to this database. (default postgres; reload)
  #database: postgres
  # From PostgreSQL's next start on, the daemon gets a copy of what it writes to standard error, and counts the errors for the verdict. It also sets log_line_prefix, unless postgresql.parameters has one. (default false; reload)
  #copy_log: false
  # Your commands get the Unix socket in their connection string, not the address. (default false; reload)
  #use_unix_socket: false
  # The daemon makes no replication connection to its own PostgreSQL. (no effect)
  #use_unix_socket_repl: false
  # Every node keeps a replication slot for every other member. Only the cluster-wide setting counts. (default true; reload)
  #use_slots: true
  # A node whose history has left that of the primary is rewound. (default true; reload)
  #use_pg_rewind: true
  # Further options of pg_rewind. (reload)
  #rewind: [debug]
  # A node on which pg_rewind failed is cloned. What only this node has is lost. (default false; reload)
  #remove_data_directory_on_rewind_failure: false
  # The same, even if pg_rewind is off or cannot help. (default false; reload)
  #remove_data_directory_on_diverged_timelines: false
  # A replica that needs WAL which the primary has removed is cloned, and so is one whose files are damaged. It has nothing that the primary lacks. (default true; reload)
  #remove_data_directory_on_missing_wal: true
  # Before a node is rewound or cloned, WAL that only this node has is copied to <data_dir>.lost. Old copies are removed when they need more room than this. `pgbatonctl lost` lists them. (0..; default 256MB; reload)
  #lost_wal_keep_size: 256MB
  # A new replica is made by the first of these methods that succeeds. Each method but basebackup has a map of its own here. (reload)
  #create_replica_methods: [basebackup]
  # The old name of create_replica_methods. (reload)
  #create_replica_method: [basebackup]
  # Further options of pg_basebackup. (reload)
  #basebackup: [{max-rate: 100M}]
  # The daemon does not wait for a replica that starts. (no effect)
  #pg_ctl_timeout: 60
  callbacks:
    # This command is run after a reload. (reload)
    #on_reload: /usr/local/bin/callback.sh
    # This command is run after a restart. (reload)
    #on_restart: /usr/local/bin/callback.sh
    # This command is run when the role changes. (reload)
    #on_role_change: /usr/local/bin/callback.sh
    # This command is run after a start. (reload)
    #on_start: /usr/local/bin/callback.sh
    # This command is run after a stop. (reload)
    #on_stop: /usr/local/bin/callback.sh
  # This command is run before a promotion. If it fails, the node is not promoted. (reload)
  #pre_promote: /usr/local/bin/pre_promote.sh
  # This command is run before every stop. Its result does not count. (reload)
  #before_stop: /usr/local/bin/before_stop.sh
  # The service name for Kerberos. (reload)
  #krbsrvname: postgres
  # This file is included first, in place of the postgresql.conf that was found. (reload)
  #custom_conf: /etc/postgresql/custom.conf
  # The recovery settings of replicas. (reload)
  #recovery_conf: {restore_command: "cp /archive/%f %p"}
  # The parameters of PostgreSQL. (reload)
  #parameters: {shared_buffers: 1GB}
  # Parameters that only the primary has. (reload)
  #parameters_primary: {archive_timeout: 60}
  # Parameters that only replicas have. (reload)
  #parameters_replica: {statement_timeout: 60s}
  # Parameters that only the leader of a standby cluster has. (reload)
  #parameters_standby_leader: {}
  # All lines of pg_hba.conf. (reload)
  #pg_hba: ["local all all peer", "host replication replicator 10.0.0.0/24 scram-sha-256"]
  # All lines of pg_hba.conf on the primary. (reload)
  #pg_hba_primary: ["local all all peer", "host replication replicator 10.0.0.0/24 scram-sha-256"]
  # All lines of pg_hba.conf on replicas. (reload)
  #pg_hba_replica: ["local all all peer", "host replication replicator 10.0.0.0/24 scram-sha-256"]
  # All lines of pg_hba.conf on the leader of a standby cluster. (reload)
  #pg_hba_standby_leader: ["local all all peer", "host replication replicator 10.0.0.0/24 scram-sha-256"]
  # All lines of pg_ident.conf. (reload)
  #pg_ident: ["map system_user role"]
  # All lines of pg_ident.conf on the primary. (reload)
  #pg_ident_primary: []
  # All lines of pg_ident.conf on replicas. (reload)
  #pg_ident_replica: []
  # All lines of pg_ident.conf on the leader of a standby cluster. (reload)
  #pg_ident_standby_leader: []
