/*
 * findings/table_check.h - the rows about machines, databases and the layout of a cluster, and
 * those that only `pgbatonctl check` finds. table.h includes it, and explains the columns.
 */
#ifdef ROW
/* clang-format off */

TOPIC(DATABASES, "The databases")
SHARED(WRAPAROUND_STOP, DATABASES, WARNING, WRONG, "database", OUTAGE,
    "PostgreSQL refuses writes to avoid wraparound, because the database \"{*database}\"{more} has "
    "very old rows that are not frozen",
    "finish old transactions, including prepared ones, drop unused slots, and run VACUUM in that "
    "database")
SHARED(WRAPAROUND_NEAR, DATABASES, WARNING, WRONG, "database", 0,
    "the database \"{*database}\"{more} has very old rows that are not frozen, so PostgreSQL will "
    "refuse writes to avoid wraparound",
    "finish old transactions, including prepared ones, drop unused slots, and run VACUUM in that "
    "database")
SHARED(PAGES_DAMAGED, DATABASES, WARNING, WRONG, "database", WRONG_ROWS,
    "the database \"{*database}\"{more} has damaged pages",
    "find them in PostgreSQL's log, and check the disk; if this node is the primary, run "
    CTL("switchover") ". Once another node reads those tables without an error, run "
    CTL("reinit") " for this node. If the pages were repaired instead, run SELECT pg_stat_reset() "
    "in that database on this node, or add pages_damaged to accept_findings")
SHARED(COLLATION_CHANGED, DATABASES, NOTE, WRONG, "database", 0,
    "the database \"{*database}\"{more} was created with a different version of the C library or "
    "ICU, so its indexes on text may miss rows",
    "run REINDEX DATABASE in that database, and then ALTER DATABASE ... REFRESH COLLATION VERSION")
SHARED(PREPARED_TRANSACTION_OLD, DATABASES, NOTE, WARNING, "database", 0,
    "the prepared transaction {*xid}{more} has been open for more than five minutes; it holds its "
    "locks, and keeps VACUUM from removing dead rows",
    "find its gid in pg_prepared_xacts, and run COMMIT PREPARED or ROLLBACK PREPARED, whichever "
    "its transaction manager decided")
SHARED(TRANSACTION_IDLE, DATABASES, NOTE, WARNING, "database", 0,
    "the session with pid {*pid}{more} has been idle in a transaction for more than five minutes; "
    "it holds its locks, and keeps VACUUM from removing dead rows",
    "check pg_stat_activity, and terminate the session with pg_terminate_backend() if it is "
    "abandoned")
SHARED(DATABASE_CLOSED, DATABASES, NOTE, NOTE, "database", 0,
    "the database \"{*database}\"{more} does not accept client connections",
    "if that is not intended, run ALTER DATABASE ... ALLOW_CONNECTIONS true CONNECTION LIMIT -1")
SHARED(DATABASE_READ_ONLY, DATABASES, NOTE, NOTE, "database", 0,
    "the database \"{*database}\"{more} has default_transaction_read_only, so its clients cannot "
    "write",
    "if that is not intended, run ALTER DATABASE ... RESET default_transaction_read_only")
SHARED(PASSWORD_EXPIRED, DATABASES, NOTE, NOTE, "database", 0,
    "the password of the role \"{*role}\"{more} has expired, so its clients cannot log in",
    "run ALTER ROLE ... VALID UNTIL with a later time; if the role is unused, set it to NOLOGIN")

TOPIC(MACHINE, "The machine")
SHARED(SERVER_CERTIFICATE_EXPIRED, MACHINE, WARNING, WRONG, "certificate", SHUTS_OUT | RANKS_LAST | RISK,
    "the TLS certificate of its PostgreSQL has expired, so clients that verify it cannot connect",
    "replace the certificate in ssl_cert_file (and ssl_key_file, if the key is new), and run "
    "SELECT pg_reload_conf()")
SHARED(DISK_UNWRITABLE, MACHINE, WARNING, WRONG, "disk", 0,
    "nothing can be written to {*setting}: {why};",
    "check `dmesg` for disk errors, fix the disk, and reboot the machine. Do this one node at a "
    "time, replicas first: a daemon that cannot write its Raft log cannot take part in a change of "
    "primary")
SHARED(DISK_NEARLY_FULL, MACHINE, WARNING, WRONG, "disk space", RISK,
    "the disk of {*setting} is more than 95 % full, and a full disk stops this node{outlook}",
    "free disk space, or enlarge the disk; never delete files in pg_wal")
SHARED(DISK_LOW, MACHINE, WARNING, WARNING, "disk space", 0,
    "the disk of {*setting} is {percent} % full, and a full disk stops this node{outlook}",
    "free disk space, or enlarge the disk; " CTL("check") " on a node lists the largest tables")
SHARED(CERTIFICATE_UNREADABLE, MACHINE, NOTE, WRONG, "certificate", 0,
    "{*setting} cannot be read",
    "make the file readable by PostgreSQL's user, and check that it is a certificate in PEM format")
SHARED(CERTIFICATE_EXPIRED, MACHINE, WARNING, WRONG, "certificate", 0,
    "{*setting} expired {days} days ago",
    "replace the certificate, and run `systemctl reload pgbaton`")
SHARED(CERTIFICATE_EXPIRES, MACHINE, NOTE, WARNING, "certificate", 0,
    "{*setting} expires in {days} days",
    "replace the certificate, and run `{reload}`")
SHARED(WATCHDOG_MISSING, MACHINE, NOTE, WARNING, "watchdog", 0,
    "the machine has no watchdog, so nothing resets it if PostgreSQL cannot be stopped in time",
    "`modprobe softdog`, and `echo softdog >/etc/modules-load.d/softdog.conf`; or set "
    "watchdog.mode: off")
SHARED(WATCHDOG_REFUSED, MACHINE, NOTE, WARNING, "watchdog", 0,
    "PostgreSQL's user cannot write to watchdog.device",
    "`chown postgres /dev/watchdog`, and for the next boot `echo 'KERNEL==\"watchdog\", "
    "OWNER=\"postgres\"' >/etc/udev/rules.d/61-watchdog.rules`; or set watchdog.mode: off")
SHARED(CLOCK_NOT_KEPT, MACHINE, NOTE, WARNING, "time service", 0,
    "the clock of this machine is not synchronized by a time service",
    "install the package chrony, or run `timedatectl set-ntp true`")

TOPIC(LAYOUT, "The layout of the cluster")
SHARED(FEW_VOTES, LAYOUT, NOTE, WARNING, "votes", 0,
    "the cluster has only {votes} of the 3 votes that a failover needs",
    "add nodes until there are three voters; one of them can be a witness without PostgreSQL: "
    "`witness: true`")
SHARED(STRICT_MODE_IN_VAIN, LAYOUT, NOTE, WARNING, "synchronous", 0,
    "synchronous_mode_strict has no effect without synchronous_mode",
    CTL("edit-config -s synchronous_mode=quorum"))
SHARED(SYNC_COUNT_LOW, LAYOUT, NOTE, WARNING, "synchronous", 0,
    "if the primary and {count} of the replicas fail at the same time, automatic failover may be "
    "impossible, because commits wait for only {count} of the replicas",
    CTL("edit-config -s synchronous_node_count={better}"))
SHARED(SITE_MISSING, LAYOUT, NOTE, WARNING, "site", 0,
    "{*member} has no site although other members have one, so the failover forecast assumes that "
    "it survives the loss of any site",
    "set `site` in its settings, and run " CTL("reload"))
SHARED(DAEMON_VERSIONS_DIFFER, LAYOUT, NOTE, WARNING, "version", 0,
    PRODUCT_NAME " versions differ: {versions};",
    "install the newest one on all nodes")
SHARED(C_LIBRARIES_DIFFER, LAYOUT, NOTE, WARNING, "version", 0,
    "C library versions differ: {versions}",
    "PostgreSQL uses this library to sort text, so after a failover indexes on text may miss rows; "
    "upgrade all nodes to the same operating system release, and run REINDEX as soon as the "
    "primary runs that release")
SHARED(POSTGRESQL_UPDATE_PENDING, LAYOUT, NOTE, WARNING, "PostgreSQL", 0,
    "{major}.{running} is running here, but {major}.{installed} is installed",
    "when the new version is installed on all nodes, run " CTL("{restart_command}"))
SHARED(SERVER_VERSIONS_DIFFER, LAYOUT, NOTE, WARNING, "version", 0,
    "PostgreSQL versions differ: {versions};",
    "install the newest one on all nodes, and then run " CTL("restart CLUSTER"))

TOPIC(OUTLOOK, "In `check` and on the status page, without an effect on the verdict")
ROW(OPERATION_UNFINISHED, OUTLOOK, WARNING, 0,
    "the cluster is paused for the {*operation} on {node}, which is still running or was "
    "interrupted;",
    "run the same " CTL("{operation}") " there again to watch or continue it, or roll it back "
    "with " CTL("{way_back}"))
ROW(CLUSTER_PAUSED, OUTLOOK, WARNING, 0,
    "the cluster is paused, so there is no failover", CTL("resume"))
ROW(FAILOVER_IMPOSSIBLE, OUTLOOK, WARNING, 0, "{why_no_node_takes_over}", "{advice}")
ROW(SITE_AT_RISK, OUTLOOK, WARNING, 0, "{what_the_loss_of_a_site_would_do}", "{advice}")
ROW(LOSS_UNACKNOWLEDGED, OUTLOOK, WARNING, 0, "{what_a_failover_has_lost}",
    "see " CTL("lost") ", and then run " CTL("lost --acknowledge"))
ROW(MEMBER_NOT_READY, OUTLOOK, WARNING, 0,
    "{role}, {state}",
    "check again later; " CTL("list -w 2") " shows the progress")
ROW(RESTART_PENDING, OUTLOOK, WARNING, 0,
    "new settings require a restart of PostgreSQL",
    "{first}" CTL("restart {scope} {name}"))

TOPIC(CHECK_CLUSTER, "Only in `check`: what the nodes answer")
ROW(NO_NODE_ANSWERS, CHECK_CLUSTER, WRONG, OUTAGE, "{why}", "{advice}")
ROW(SCOPE_DIFFERS, CHECK_CLUSTER, WRONG, OUTAGE, "{why}",
    "correct the cluster name in the command, or `scope` in the settings if you specified none")
ROW(PRIMARY_IMPAIRED, CHECK_CLUSTER, WRONG, OUTAGE,
    "{what_it_does_not_do}",
    "see the line about this member for the reason")
ROW(HEALTH_CHECKS_FIND_NONE, CHECK_CLUSTER, WRONG, OUTAGE,
    "has no node to send writes to: no node answers 200 to OPTIONS /primary",
    "see the other lines; during a failover, check again in a few seconds")
ROW(HEALTH_CHECKS_FIND_TWO, CHECK_CLUSTER, WRONG, OUTAGE,
    "more than one node answered as the primary, so clients may write to each: {nodes}",
    "stop the daemon of the node that the others do not list as Leader, and keep its data "
    "directory until you have saved what was written there")
ROW(NAME_SHARED, CHECK_CLUSTER, WRONG, 0,
    "{address} and {other_address} have the same member name",
    "set a unique `name` in the settings of one of them, and run `systemctl restart pgbaton` there")
ROW(NOT_A_MEMBER, CHECK_CLUSTER, WRONG, 0,
    "its daemon is running, but it is not a member of the cluster",
    "see the lines about the network, and `journalctl -u pgbaton` there")
ROW(MEMBER_REMOVED, CHECK_CLUSTER, WRONG, 0,
    "its daemon is running, but it was removed from the cluster",
    "stop its daemon; to let the node join again, delete the contents of its raft.data_dir, and "
    "start the daemon")
ROW(MEMBER_UNHEARD, CHECK_CLUSTER, WRONG, 0,
    "the other nodes cannot reach it",
    "run `systemctl start pgbaton` there; if it is permanently gone, run "
    CTL("member remove {name}"))
ROW(API_UNREACHABLE, CHECK_CLUSTER, WRONG, 0,
    "{why}",
    "make the port in its restapi.connect_address reachable from this machine; HAProxy needs that "
    "port too")
ROW(PEER_UNCONNECTED, CHECK_CLUSTER, WRONG, 0,
    "has no connection to {*address}: {why}",
    "both nodes need the same scope and raft.password, valid certificates, and open firewall "
    "ports; if the connection is refused, check raft.bind_addr on the other node, and make sure "
    "that its /etc/hosts does not map its host name to 127.0.1.1")
ROW(MEMBERS_MISSING, CHECK_CLUSTER, WARNING, 0,
    "the settings list {nodes} nodes, but the cluster has {members} members",
    "if a node has not joined yet, start its daemon; if one was permanently removed, run "
    CTL("settings set raft.partner_addrs='{other_members}'") " here")
ROW(PARTNERS_UNLISTED, CHECK_CLUSTER, WARNING, 0,
    "the settings list no partners, so this node would start a second cluster if it lost its disk",
    "run " CTL("settings set raft.partner_addrs='{other_members}'") " here")
ROW(VOTES_GIVEN_UP, CHECK_CLUSTER, WARNING, 0,
    "the cluster has only {votes} of the 3 votes that a failover needs",
    "start the daemons that are stopped, so that they become voters again")
ROW(VOTERS_SILENT, CHECK_CLUSTER, WARNING, 0,
    "the cluster has {votes} voters, but only {answers} of them respond, and a majority is "
    "{majority}", "")
ROW(FAILOVER_AT_RISK, CHECK_CLUSTER, WARNING, 0, "{what_a_failover_would_cost}", "{advice}")
ROW(REPLAY_LONG, CHECK_CLUSTER, WARNING, 0, "{how_long_a_promotion_would_replay}", "{advice}")
ROW(RAFT_DISK_SLOW, CHECK_CLUSTER, WARNING, 0,
    "a write to the disk of raft.data_dir takes {ms} ms",
    "move raft.data_dir to a faster or less busy disk")
ROW(ARCHIVE_CAN_STOP_DATABASE, CHECK_CLUSTER, NOTE, 0,
    "if archiving fails for a long time, WAL fills the disks and the database stops",
    "to allow a gap in the archive instead, run " CTL("edit-config -s auto_backup.allow_gap=true"))
ROW(CLOCKS_DIFFER, CHECK_CLUSTER, WARNING, 0,
    "the clock of {node} is {seconds} s ahead of the clock of {other_node}",
    "synchronize the clocks with a time service: install the package chrony")
ROW(STORED_SETTING_INVALID, CHECK_CLUSTER, WARNING, 0,
    "{why}", "correct it with " CTL("edit-config"))
ROW(SUSPENSION_IMPOSSIBLE, CHECK_CLUSTER, WARNING, 0,
    "PostgreSQL has no cgroup, so it cannot be suspended (frozen) to wait for a majority: if this "
    "node is the primary and has no majority for one ttl, PostgreSQL is stopped and all sessions "
    "are terminated",
    "suspension requires Linux 5.14 or newer with cgroup v2, and a service with `Delegate=yes`, "
    "like the packaged one. If the machine meets these requirements, restart the service, which "
    "also restarts PostgreSQL. Otherwise set retry_timeout: 0 to disable suspension and this "
    "warning, and set a ttl longer than the network outages that the primary should survive")
ROW(FINDINGS_LEFT_OUT, CHECK_CLUSTER, NOTE, 0,
    "{count} more findings did not fit in the daemons' reports; none is more severe than those "
    "shown",
    "fix the findings shown, and check again")
ROW(SUSPENSION_NEEDS_RESTART, CHECK_CLUSTER, NOTE, 0,
    "PostgreSQL cannot be suspended (frozen) to wait for a majority until it is restarted, which "
    "is not urgent. Until then, if this node is the primary and has no majority for one ttl, "
    "PostgreSQL is stopped and all sessions are terminated", "")
ROW(TICKLE_MISSING, CHECK_CLUSTER, NOTE, 0,
    "{why}, so if the primary loses power or its network link, sessions that are waiting for a "
    "response may hang until the client's keepalive times out, by default after two hours", "")
ROW(LOGINS_NOT_HELD, CHECK_CLUSTER, NOTE, 0,
    "{why}. So when this node hands over or restarts, logins at the VIP are refused or wait longer",
    "")
ROW(LOGIN_HOLD_OFF, CHECK_CLUSTER, NOTE, 0,
    "logins at the VIP are refused while the primary changes, because vip_hold_logins is off on "
    "{members}",
    "run `pgbatonctl settings set vip_hold_logins=true` on those nodes to make logins wait for the "
    "next primary")

TOPIC(CHECK_HERE, "Only in `check`: the machine on which it runs")
ROW(SETTING_INVALID, CHECK_HERE, WRONG, 0, "{what_is_wrong_in_the_settings}", "")
ROW(SETTING_DOUBTFUL, CHECK_HERE, WARNING, 0, "{what_should_change_in_the_settings}", "")
ROW(NAME_IN_USE, CHECK_HERE, WRONG, 0,
    "{other_address} already uses this member name, and this node is {address}",
    "set a unique `name` in this node's settings")
ROW(ADDRESS_LOOPBACK, CHECK_HERE, WRONG, 0,
    "{*setting}: \"{host}\" is a loopback address, which the other nodes cannot reach",
    "specify this machine's network address, or correct /etc/hosts; this machine has {addresses}")
ROW(ADDRESS_FOREIGN, CHECK_HERE, WRONG, 0,
    "{*setting}: {host} is not an address of this machine, so the settings may be those of another "
    "node",
    "change `name` and the addresses in the settings; this machine has {addresses}")
ROW(ADDRESS_FORWARDED, CHECK_HERE, WARNING, 0,
    "{*setting}: {host} is not an address of this machine, so the settings may be those of another "
    "node",
    "unless that address is forwarded to this machine, change `name` and the addresses in the "
    "settings; this machine has {addresses}")
ROW(ADDRESS_CHANGED, CHECK_HERE, WRONG, 0,
    "{*setting}: {host} is no longer an address of this machine, which now has {addresses}",
    "the cluster identifies this node by raft.self_addr, so first read \"New addresses\" in "
    "docs/membership.md. If this machine is a clone, keep its daemon stopped")
ROW(ADDRESS_CHANGED_OR_FORWARDED, CHECK_HERE, WARNING, 0,
    "{*setting}: {host} is not an address of this machine, which has {addresses}",
    "unless that address is forwarded to this machine or listed in the other nodes' "
    "raft.moved_addrs, follow \"New addresses\" in docs/membership.md")
ROW(PARTNER_MAY_HAVE_MOVED, CHECK_HERE, WRONG, 0,
    "{*address} cannot be reached: {why}",
    "this machine seems to have a new address. If that node also has one, do not edit "
    "raft.partner_addrs, but follow \"New addresses\" in docs/membership.md. Otherwise start that "
    "node's machine, or open this port in the firewalls")
ROW(HOST_UNKNOWN, CHECK_HERE, WRONG, 0,
    "{*setting}: this machine cannot resolve the host name \"{host}\"",
    "specify an IP address, or add the name to /etc/hosts on all nodes")
ROW(PORT_TAKEN, CHECK_HERE, WRONG, 0,
    "another program is listening on {port}, the port of {*setting}",
    "`ss -ltnp 'sport = :{port}'` shows which; stop it{how}, or specify another port")
ROW(PARTNER_UNREACHABLE, CHECK_HERE, WRONG, 0,
    "{*address} cannot be reached: {why}",
    "correct raft.partner_addrs, start the machine, or open this port in the firewalls, in both "
    "directions")
ROW(FIREWALL_CLOSED, CHECK_HERE, NOTE, 0,
    "the firewall of this machine, {firewall}, may block {ports} for the node at {*address}",
    "to allow only that node, run `{commands}`")
ROW(DIRECTORY_IN_MEMORY, CHECK_HERE, WRONG, 0,
    "{*setting}: {path} is in memory, and a reboot would empty it",
    "specify a directory on a disk")
ROW(DIRECTORY_UNWRITABLE, CHECK_HERE, WRONG, 0,
    "{*setting}: this user cannot write to {path}",
    "run this command as the daemon's user (`sudo -u postgres`); if you already did, run `chown "
    "-R postgres: {path}`")
ROW(DIRECTORY_MISSING, CHECK_HERE, WRONG, 0,
    "{*setting}: this user cannot write to {path}",
    "`install -d -o postgres -g postgres -m 700 {path}`")
ROW(DIRECTORY_NOT_EMPTY, CHECK_HERE, WRONG, 0,
    "postgresql.data_dir: {path} has files, but no database",
    "specify an empty directory, or one that does not exist yet")
ROW(DIRECTORY_HAS_DATABASE, CHECK_HERE, WARNING, 0,
    "postgresql.data_dir: {path} contains a database that does not belong to this cluster",
    "this is expected if pgbaton is to manage an existing primary and its replicas; otherwise "
    "only one node may bring data into a new cluster, so on all others specify a directory that "
    "does not exist yet. Data whose system identifier differs from the cluster's is not replaced "
    "automatically")
ROW(POSTGRESQL_MISSING, CHECK_HERE, WRONG, 0,
    "there is no program \"{*program}\"{in}{directory}",
    "install PostgreSQL, the same version on all nodes, or correct postgresql.bin_dir")
ROW(POSTGRESQL_INCOMPLETE, CHECK_HERE, NOTE, 0,
    "PostgreSQL is running, but a failover or a rewind may need the program \"{*program}\", which "
    "is missing",
    "{how_to_install}")
ROW(POSTGRESQL_BROKEN, CHECK_HERE, WRONG, 0,
    "{directory}/postgres cannot be run",
    "`{directory}/postgres --version` shows why")
ROW(POSTGRESQL_TOO_OLD, CHECK_HERE, WRONG, 0,
    "{version} is too old", "install PostgreSQL {major} or later")
ROW(POSTGRESQL_OF_OTHER_MAJOR, CHECK_HERE, WRONG, 0,
    "the data directory is version {major}, but {directory} is {version}",
    "set postgresql.bin_dir to the binaries of version {major}")
ROW(PACKAGE_REMOVABLE, CHECK_HERE, NOTE, 0,
    "the package {*package} is in use here, but `apt autoremove` removes it as soon as no other "
    "package depends on it",
    "run `apt-mark manual {package}`")
ROW(FIRST_START_WOULD_FAIL, CHECK_HERE, WRONG, 0,
    "PostgreSQL would not start: {why}",
    "correct postgresql.parameters, or bootstrap.dcs.postgresql.parameters")
ROW(SERVER_UNREACHABLE, CHECK_HERE, WRONG, 0,
    "{why}",
    "make the port in its postgresql.connect_address reachable from this node, and check that its "
    "postgresql.listen is not limited to localhost")
ROW(REPLICATION_ROLE_REFUSED, CHECK_HERE, WRONG, 0,
    "refuses logins as \"{*role}\" from this node, which needs them for replication: {why}",
    "{advice}")
ROW(REWIND_ROLE_REFUSED, CHECK_HERE, WARNING, 0,
    "refuses logins as \"{*role}\" from this node, which needs them for pg_rewind: {why}",
    "{advice}")
ROW(SERVER_SLOW, CHECK_HERE, WARNING, 0,
    "a login as \"{*role}\" from this node takes {ms} ms, and the daemon's logins time out after "
    "3 s, so while this persists, this node cannot be rewound or cloned from that member",
    "check the load of this machine and of that member, and the services that the member's pg_hba "
    "uses, such as LDAP")
ROW(SERVICE_DISABLED, CHECK_HERE, WARNING, 0,
    "the daemon does not start at boot",
    "`systemctl enable pgbaton`")
/* With --now it would stop a PostgreSQL that the daemon has taken over from that service. */
ROW(POSTGRESQL_SERVICE_ENABLED, CHECK_HERE, WARNING, 0,
    "PostgreSQL's own service also starts at boot, and may take the port",
    "`systemctl disable {service}`")
ROW(SAMENET_MOVED, CHECK_HERE, NOTE, 0,
    "samenet in pg_hba matches only the networks of this cluster's nodes, so it does not admit "
    "clients in the network of {other_cluster}",
    "to allow those clients, run " CTL("admit NET") " on a node, with their network as NET")
ROW(HAPROXY_LACKS_NODE, CHECK_HERE, WRONG, 0,
    "its configuration here does not list this node, so clients could not reach this node as the "
    "primary",
    "add {host}:{port} to the servers in haproxy.cfg, and run `systemctl reload haproxy`")
ROW(HAPROXY_ASKS_NO_ROLE, CHECK_HERE, WARNING, 0,
    "its configuration here does not check which node is the primary, so writes also go to "
    "replicas",
    "add `option httpchk OPTIONS /primary`, and `check port 8008` to each server")
ROW(RESTORE_WOULD_REFUSE, CHECK_HERE, NOTE, 0,
    CTL("restore") " of the whole cluster would be refused on this node: {reason_and_remedy}", "")
ROW(BACKUP_NOT_ENCRYPTED, CHECK_HERE, WARNING, 0,
    "backups are not encrypted, because pgbackrest.conf has repo1-cipher-pass without "
    "repo1-cipher-type",
    "a stanza cannot change its cipher, so on each node put repo1-cipher-type=aes-256-cbc into a "
    "section [NEW] of that file, and run " CTL("backup enable --stanza NEW"))
ROW(POOLER_CLIENTS_WAIT, CHECK_HERE, WRONG, 0,
    "at {*host}: a client has been waiting for {seconds} s, so PgBouncer is paused, has a full "
    "pool, or cannot reach the primary",
    "if the primary is up, run SHOW POOLS on PgBouncer's admin console; RESUME ends a pause")
ROW(POOLER_CONSOLE_CLOSED, CHECK_HERE, WARNING, 0,
    "at {*host}: the daemon cannot pause PgBouncer before a planned change of primary: {why}",
    "`systemctl start pgbouncer`; or correct the pgbouncer section of the settings, and "
    "admin_users in pgbouncer.ini")
ROW(POOLER_IN_SESSION_MODE, CHECK_HERE, WARNING, 0,
    "at {*host}: with pool_mode = session, clients see an error when the primary changes",
    "if your clients do not rely on session state, set pool_mode = transaction; otherwise set "
    "pgbouncer.pause_timeout to 0")
ROW(POOLER_KEEPALIVES_SLOW, CHECK_HERE, WARNING, 0,
    "at {*host}: without short TCP keepalives, connections to a lost primary keep PgBouncer's pool full for minutes",
    "in pgbouncer.ini set tcp_keepalive = 1, tcp_keepidle = 1, tcp_keepintvl = 1 and "
    "tcp_keepcnt = 2")
ROW(POOLER_RETRIES_LONG, CHECK_HERE, WARNING, 0,
    "at {*host}: queries that were sent to a lost primary keep PgBouncer's pool full for minutes",
    "{first}put net.ipv4.tcp_retries2 = 5 into /etc/sysctl.d/60-" PRODUCT_NAME ".conf, and run "
    "`sysctl --system`")
ROW(POOLER_USER_TIMEOUT, CHECK_HERE, NOTE, 0,
    "at {*host}: tcp_user_timeout also disconnects healthy sessions, such as a large COPY that "
    "waits for a lock",
    "remove tcp_user_timeout from pgbouncer.ini, put net.ipv4.tcp_retries2 = 5 into "
    "/etc/sysctl.d/60-" PRODUCT_NAME ".conf, and run `sysctl --system`")
ROW(POOLER_LOGIN_FAILS, CHECK_HERE, WRONG, 0,
    "at {*host}: a login through PgBouncer does not reach the primary: {why}",
    "if the primary is up, see `journalctl -u pgbouncer`; " CTL("pgbouncer enable") " rewrites "
    "PgBouncer's configuration")
ROW(POOLER_PORT_CLOSED, CHECK_HERE, WARNING, 0,
    "at {*host}: it closed its port to send clients to another node, because {why}",
    "the port reopens automatically when PgBouncer reaches the leader, whose address it gets from "
    "this node's daemon. On a node that has left the cluster, run " CTL("pgbouncer disable"))
ROW(POOLER_UNWATCHED, CHECK_HERE, NOTE, 0,
    "at {*host}: its watcher, the process that closes and reopens its port automatically, is not "
    "running. While this node's daemon is down, a change of primary leaves its clients with a "
    "read-only server",
    CTL("pgbouncer enable") " starts the watcher without disconnecting any session")
ROW(POOLER_BY_HAND, CHECK_HERE, NOTE, 0,
    "at {*host}: it was set up manually, so its port is not closed automatically. While this "
    "node's daemon is down, a change of primary leaves its clients with a read-only server",
    "stop PgBouncer whenever the daemon stays down, or let " CTL("pgbouncer enable") " set it up")
ROW(POOLER_LACKS_TLS, CHECK_HERE, WRONG, 0,
    "at {*host}: it has server_tls_sslmode = disable, but pg_hba requires TLS for clients",
    "add the TLS settings from docs/certificates.md to pgbouncer.ini, and reload PgBouncer")
ROW(POOLER_MIXES_STATEMENTS, CHECK_HERE, NOTE, 0,
    "at {*host}: it does not track prepared statements, so with the defaults of JDBC, psycopg 3 "
    "and other drivers a client can run another client's statement",
    "use PgBouncer 1.21 or later with max_prepared_statements, or turn prepared statements off in "
    "each driver")
ROW(POOLER_POOLS_TOO_LARGE, CHECK_HERE, NOTE, 0,
    "at {*host}: with these pool sizes, the PgBouncers of all nodes can open {count} connections "
    "in total, but max_connections is {most}",
    "lower max_db_connections in PgBouncer, or raise max_connections")
ROW(POOLER_NOT_FREED, CHECK_HERE, NOTE, 0,
    "at {*host}: if the primary's machine is lost, PgBouncer's pool stays full until the kernel "
    "times out the connections to that node",
    "{advice}")
ROW(POOLER_LOGIN_RETRY_LONG, CHECK_HERE, NOTE, 0,
    "at {*host}: after a crash of PostgreSQL, PgBouncer may refuse clients for {seconds} s",
    "set server_login_retry = 0.1 in pgbouncer.ini to shorten that time")

/* clang-format on */
#endif
