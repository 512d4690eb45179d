/*
 * findings/table.h - one row for each finding. README.md has the recipe for a new one.
 *
 * TOPIC(topic, title) names what one collector keeps, and replaces as a whole.
 * ROW(code, topic, level, traits, sentence, remedy)
 *
 *   code      Users see it in lower case. Programs and accept_findings use it, so it never changes.
 *   level     NOTE: advice, or a state that may be meant. It changes no verdict and no exit status.
 *             WARNING: a failover would fail or lose data, or clients will be harmed.
 *             WRONG: somebody has to act now. Without OUTAGE the verdict is still a warning.
 *   traits    0, or some of these:
 *     OUTAGE      On the primary, clients are not served. There it is wrong, and so is the verdict.
 *     SHUTS_OUT   An OUTAGE on which ha/member/unfit.c decides. Never use it for what a log says.
 *     RANKS_LAST  Among replicas with the same WAL, one with this finding takes over last.
 *     WRONG_ROWS  Queries on this node may return wrong rows. As a replica it takes over last, and
 *                 fails the health checks for reads; see enum ha_wrong_rows.
 *     STATE       It says why a member is not at work, and is wrong for as long as that is so.
 *     CAUSE       A STATE that the node itself knows. People read it in the place of its symptoms.
 *     RISK        It is about clients, so it is shown only while PostgreSQL runs.
 *     SETTING     Its sentence begins with NOT_IN_EFFECT.
 *   sentence  What is the matter. {name} stands for an argument, and these come in the order in
 *             which the names first appear. {*name} is also the subject. PRIVATE("...") at the end
 *             is the detail, which may have users' data and never leaves its node. A ";" at the
 *             end takes the place of the colon before the remedy.
 *   remedy    What helps; "" if the sentence or an argument says it.
 *
 * SHARED(code, topic, level, level in check, label, traits, sentence, remedy) is a row that `check`
 * also collects itself. For a daemon most of these are notes, because clients are served. But
 * monitoring relies on the exit status that a release has given them. The label heads their line.
 *
 * Findings of one level are shown in the order of their rows. A file that includes this one defines
 * ROW or TOPIC before.
 */
#ifndef TOPIC
#define TOPIC(...)
#endif
#ifndef ROW
#define ROW(...)
#endif
#ifndef SHARED
#define SHARED(code, topic, level, in_check, label, ...) ROW(code, topic, level, __VA_ARGS__)
#endif
/* clang-format off */

TOPIC(CLUSTER, "The cluster")
ROW(PAUSED_PRIMARY_SILENT, CLUSTER, WRONG, 0,
    "{pause} primary \"{primary}\" is not responding",
    "start its daemon; or, if you are sure that its PostgreSQL is stopped, fail over to another "
    "node")
ROW(SETTING_SHARED, CLUSTER, WRONG, 0,
    "the cluster cannot form, because two nodes have the same {*setting}",
    "change that setting on one of the two nodes, and restart its daemon; the comparison is "
    "case-insensitive")
ROW(NO_QUORUM, CLUSTER, WRONG, 0, "{why_no_leader_is_elected}", "")
ROW(NO_PRIMARY, CLUSTER, WRONG, 0, "no node is primary: {why}", "")
ROW(NO_PRIMARY_YET, CLUSTER, WRONG, 0, "no node is primary yet: {step}", "")
ROW(TWO_CLUSTERS, CLUSTER, WRONG, OUTAGE,
    "the node at {*address} belongs to another cluster, and clients may write to both clusters",
    "decide which cluster to keep; then, on each node of the other cluster, stop the daemon, "
    "delete the contents of raft.data_dir, and start the daemon")
ROW(ACCEPTED_CODE_UNKNOWN, CLUSTER, NOTE, 0,
    "accept_findings contains \"{*code}\", which is not a finding code in this version",
    "correct it with " CTL("edit-config"))

TOPIC(MEMBER, "A member and its daemon")
ROW(MEMBER_JOINING, MEMBER, WARNING, STATE,
    "is about to join;",
    "if this persists, check its log")
ROW(MEMBER_UNNAMED, MEMBER, WARNING, STATE,
    "joined the cluster, but never reported its name",
    "start its daemon, or remove the member, with its address in place of a name")
ROW(STORE_LOST, MEMBER, WARNING, STATE,
    "its Raft store was emptied or is outdated, so it is waiting for a majority to readmit it", "")
ROW(DATA_OF_OTHER_CLUSTER, MEMBER, WARNING, STATE,
    "its daemon exited, because its PostgreSQL data directory belongs to another cluster",
    "if you do not need that data, move it away, and start the daemon")
ROW(DAEMON_STOPPED, MEMBER, WARNING, STATE, WORDS_DAEMON_STOPPED, "start it again")
ROW(DAEMON_UNREACHABLE, MEMBER, WARNING, STATE,
    "its daemon is not reachable",
    "start it, or fix the network")
ROW(POOLER_HELD, MEMBER, WARNING, STATE,
    "its PgBouncer was paused; if clients still wait there, run on that node",
    "psql -p 6432 -U pgbouncer pgbouncer -c RESUME")
ROW(NAME_TAKEN, MEMBER, WARNING, STATE,
    "its settings use the same name as member \"{name}\"",
    "set a unique `name` in its settings, and restart its daemon")
ROW(VERSION_TOO_OLD, MEMBER, WARNING, 0,
    "runs pgbaton {version}, but the other nodes require {previous_release} or later",
    "stop its service, install the version that the other nodes run, and start the service again")
ROW(UPGRADE_AWAITS_MEMBER, MEMBER, NOTE, 0,
    "it last ran an older version of pgbaton, so features that require the newer version on all "
    "members are disabled",
    "upgrade and start that node, or if it is permanently gone, run " CTL("member remove {name}"))

TOPIC(DATA, "The data directory")
ROW(PRIMARY_LOST_WAL, DATA, WRONG, 0,
    "it is the primary, but it lost WAL (for example through pg_resetwal or a revert to an old "
    "copy), and may be missing commits that \"{replica}\" has",
    "to recover those commits, run " CTL("failover --candidate {replica}") ", which discards "
    "everything written since {time}. To keep this primary's data instead, run " CTL("reinit")
    " for each replica")
ROW(KEEPS_LOST_WAL, DATA, WARNING, STATE,
    "it is not following the primary, because the primary lost WAL that may exist only on this "
    "replica",
    "to keep the commits in that WAL, fail over to a replica that has it; to discard them, run "
    CTL("reinit"))
ROW(WROTE_AFTER_LOSS, DATA, WARNING, STATE,
    "it is not following the primary, because its data comes from an earlier primary that had lost "
    "WAL",
    "copy any rows that you need from this node, and then run " CTL("reinit"))
ROW(DATA_BROKEN, DATA, WARNING, STATE, "its data directory cannot be used: {why};", "{advice}")
ROW(WAL_RESET, DATA, WARNING, STATE,
    "pg_resetwal was run on it, so it cannot follow the primary",
    "rebuild it with " CTL("reinit"))
ROW(WAL_RESET_CANDIDATE, DATA, WARNING, STATE,
    "pg_resetwal was run on it, so it may be missing commits, and its data may be inconsistent",
    "fail over to it only if no other node has the data")
ROW(DATA_TORN, DATA, WARNING, STATE,
    "has less WAL than it had before as the primary, so its tables may be damaged",
    "fail over to it only if no other node has the data")
ROW(WAL_LOST, DATA, WARNING, STATE,
    "has less WAL than it had before, so its disk lost writes or was reverted to an old copy",
    "start the nodes that may have the missing WAL")
ROW(DATA_FAULT, DATA, WARNING, STATE, "{why_the_data_are_broken}", "")
ROW(CLONE_HELD_BACK, DATA, WARNING, 0, "{why_no_clone_begins}", "")
ROW(CLONE_SOURCE_DAMAGED, DATA, WARNING, 0,
    "its last clone failed, because \"{*node}\" has a damaged page in {file}",
    "if that node is the primary, run " CTL("switchover") "; then rebuild \"{node}\" with "
    CTL("reinit"))
ROW(WAL_FORKED, DATA, WARNING, 0,
    "it has WAL that no other node has, for example from a manual promotion, so it cannot take "
    "over;",
    "if all other nodes are lost, delete the file pgbaton.record in its data directory to let it "
    "take over")
ROW(ROWS_IN_DOUBT, DATA, WARNING, WRONG_ROWS,
    "it may have incorrect rows (case {*number}), because {why}",
    "if this node is the primary, switch over first; then, if the primary has the correct rows, "
    "run " CTL("reinit") " for this node. If you trust this node's rows instead, add "
    "rows_in_doubt:{number} to accept_findings")
ROW(FILE_UNREADABLE, DATA, WARNING, 0,
    "PostgreSQL cannot read \"{*file}\" in its data directory, so clones and rewinds fail",
    "move that file out of the data directory, or change its owner")

TOPIC(SNAPSHOT, "A former primary")
ROW(WAL_NOT_COMPARED, SNAPSHOT, NOTE, 0,
    "it crashed while it was the primary, and its WAL could not be compared with another node's",
    "no action is needed unless its machine was reverted to a snapshot. In that case it may have "
    "incorrect rows: if it is a replica, run " CTL("reinit") "; if it is the primary, keep the "
    "previous primary stopped, and save that node's data")

TOPIC(SERVER, "The PostgreSQL server")
ROW(SUSPENDED, SERVER, WARNING, STATE,
    "its PostgreSQL is frozen with all its sessions, because {why}; it resumes if a majority "
    "responds within retry_timeout",
    "start the other nodes, or fix the network")
ROW(WATCHDOG_FAILED, SERVER, WARNING, STATE,
    "its watchdog is required, but is not working",
    "fix the watchdog, or set watchdog.mode: automatic")
ROW(CLONE_FAILS, SERVER, WARNING, CAUSE,
    "its PostgreSQL is not running: {why}", "")
ROW(STANDBY_START_FAILS, SERVER, WARNING, CAUSE, "its PostgreSQL does not start: {why}", "")
ROW(SERVER_KILLED, SERVER, WARNING, CAUSE,
    "its PostgreSQL was killed by signal {signal}",
    "unless a user sent the signal, check `journalctl -k` for an out-of-memory kill")
ROW(BACKEND_CRASHED, SERVER, WARNING, CAUSE,
    "its PostgreSQL crashed, because one of its processes was killed or failed; its log shows "
    "which one",
    "unless a user sent a signal, check `journalctl -k` for an out-of-memory kill")
ROW(CANNOT_SERVE, SERVER, WARNING, STATE,
    "its PostgreSQL cannot serve: {why};",
    "fix the cause, or {alternative}")
ROW(SERVER_WAITS, SERVER, WARNING, STATE, "{what_a_running_server_waits_for}", "")
ROW(BOOTSTRAP_FAILED, SERVER, WARNING, STATE,
    "could not initialize the new cluster: {why}", "")
ROW(START_FAILED, SERVER, WARNING, STATE, "its PostgreSQL does not start: {why}", "")
ROW(SERVER_CRASHED, SERVER, WARNING, STATE,
    "its PostgreSQL crashed: {why}", "")
ROW(NO_PROGRESS, SERVER, WARNING, STATE,
    "has made no progress for {seconds} s: {step};",
    "if this persists, check its disks and its log")
ROW(SERVER_STOPPED, SERVER, WARNING, STATE,
    "its PostgreSQL is not running: {why}", "")
ROW(STARTS_AGAIN, SERVER, WARNING, STATE,
    "is starting again; previous problem: {why}", "")
ROW(RAFT_DISK_HANGS, SERVER, WARNING, 0,
    "the disk of its raft.data_dir is hung or full, so this node cannot vote",
    "fix that disk")
ROW(GUARD_SILENT, SERVER, WARNING, 0,
    "its guard is not responding (pgbaton-guard, the process that starts PostgreSQL)",
    "check the daemon's log")
ROW(OBSERVED_STANDBY, SERVER, WARNING, 0,
    "its PostgreSQL {ended_or_failed_to_start}, so it temporarily logs to pgbaton.observed.log; "
    "after five seconds of streaming, it is restarted with its own logging settings", "")
ROW(OBSERVED_PRIMARY, SERVER, WARNING, 0,
    "its PostgreSQL still logs to pgbaton.observed.log, because it {ended_or_failed_to_start} "
    "earlier; that file has no size limit",
    "restart PostgreSQL")
ROW(RESTART_MISSED, SERVER, NOTE, 0,
    "the restart scheduled for {time} was missed, because its daemon was not running then",
    "restart it now, or schedule another restart")
ROW(CHECKPOINT_STUCK, SERVER, WARNING, 0,
    "a session is holding a page lock, so checkpoints cannot complete, WAL accumulates, and "
    "replicas cannot be rewound or cloned",
    "restart PostgreSQL, or switch over")

TOPIC(ROOM, "A full disk")
ROW(DISK_FULL, ROOM, WARNING, CAUSE,
    "the disk of {*place} is full",
    "free disk space, for example by dropping a table, or enlarge the disk, and the node recovers "
    "automatically; never delete files in pg_wal")

TOPIC(TABLESPACE, "An emptied tablespace")
ROW(TABLESPACE_EMPTIED, TABLESPACE, WARNING, 0,
    "the tablespace in \"{*folder}\" lost its directory, so tables and temporary tables cannot be "
    "created in it; the daemon did not recreate the directory, because {why};",
    "{advice}")

TOPIC(CONTROL_FILE, "The control file")
ROW(CONTROL_FILE_UNREADABLE, CONTROL_FILE, WARNING, 0, "its control file cannot be read: {why}", "")

TOPIC(RESTORE, "A restore to a point in time")
ROW(RESTORE_UNFINISHED, RESTORE, WARNING, 0,
    "a restore is running on this node or was interrupted, and resuming the cluster would bring "
    "back the data from before the restore;",
    "run the same " CTL("restore") " there again to watch or continue it, or cancel it with "
    CTL("restore --undo") "; if the unfinished run is itself an undo, `--undo` completes it")
ROW(RESTORE_KEEPS_DATA, RESTORE, NOTE, 0,
    "a restore kept the previous data next to its data directory, which uses disk space",
    "when you no longer need that data, run " CTL("restore --done") " there")
ROW(BACKUP_TEST_FAILED, RESTORE, WARNING, 0,
    "its restore test of {time} failed, because {cause}" PRIVATE("{error}"),
    "see " CTL("check --details") " there, fix the cause, and run " CTL("backup test") " again")
ROW(BACKUP_TEST_REFUSED, RESTORE, NOTE, 0,
    "its restore test of {time} has no result, because {cause}" PRIVATE("{error}"),
    "see " CTL("check --details") " there, and run " CTL("backup test") " again")
ROW(BACKUP_TEST_OVERDUE, RESTORE, WARNING, 0,
    "every scheduled restore test since {time} was refused, so there is no evidence that a "
    "restore works",
    "if the volume that the test restores to is too small, specify another one with --scratch, or "
    "disable the timers and run " CTL("backup test --stanza NAME") " on a machine outside the "
    "cluster")
ROW(BACKUP_TEST_UNREADABLE, RESTORE, NOTE, 0,
    "the result of its last restore test cannot be read" PRIVATE("{error}"),
    "run " CTL("backup test") " there again")

TOPIC(PAUSE, "Pause mode")
ROW(STOPPED_IN_PAUSE, PAUSE, WARNING, STATE,
    "its PostgreSQL is not running, and is not started automatically while the cluster is paused",
    "start it, or run " CTL("resume"))
ROW(PROMOTED_BY_HAND, PAUSE, WARNING, STATE,
    "its PostgreSQL is not running; a replica was promoted manually, and " CTL("resume --force")
    " discards what was written to that replica",
    "before you resume, copy the data directory of \"{replica}\", the promoted replica")
ROW(PRIMARY_RECOVERY_PAUSED, PAUSE, WARNING, STATE,
    "it is the primary, but its recovery is paused, possibly at the recovery target",
    "if the data is correct, run `SELECT pg_wal_replay_resume()` there")
ROW(PRIMARY_IN_RECOVERY, PAUSE, WARNING, STATE,
    "it is the primary, but its PostgreSQL was started manually as a read-only standby",
    "restart its PostgreSQL")
ROW(PAUSE_STUCK, PAUSE, WARNING, STATE,
    "the pause cannot {begin_or_end} on this node: {why}", "")
ROW(PAUSE_NEEDS_NEW_GUARD, PAUSE, WARNING, STATE,
    "the pause cannot begin on this node, because PostgreSQL still runs under the pgbaton-guard "
    "process of an older version",
    "run " CTL("resume") ", then " CTL("restart --switchover") ", which moves the primary, and "
    "pause again")

TOPIC(REPLICATION, "Replication")
ROW(WAL_END_UNKNOWN, REPLICATION, WARNING, STATE,
    "cannot determine where its WAL ends: {why}", "")
ROW(DELAY_STOPS_READS, REPLICATION, NOTE, 0,
    "recovery_min_apply_delay is set, so it fails the /replica health check and gets no reads "
    "from a load balancer",
    "to let it serve reads, run " CTL("settings set tags.noloadbalance=false") " there; to keep "
    "reads away from it and clear this note, set that tag to true")
ROW(REPLAY_PAUSED, REPLICATION, WARNING, STATE,
    "its replay is paused", "run `SELECT pg_wal_replay_resume()` there")
ROW(REPLAY_PAUSED_BY_HAND, REPLICATION, WARNING, STATE,
    "its replay is paused",
    "if it has a recovery target, stop its PostgreSQL and remove the target, because "
    "`pg_wal_replay_resume()` would promote it; otherwise run that function")
ROW(NO_WAL_FROM_SITE, REPLICATION, WARNING, STATE,
    WORDS_NO_WAL_FROM_SITE,
    "if neither cluster has a primary, run " CTL("promote-cluster") " on one of them; otherwise "
    "check this node's log")
ROW(NO_WAL_SINCE_DEMOTION, REPLICATION, WARNING, STATE,
    "has received no WAL from the other cluster since its demotion",
    "promote the other cluster; if that cluster already has a primary and this persists, rebuild "
    "this cluster")
ROW(DEMOTION_FAILS, REPLICATION, WARNING, STATE,
    "remains the primary, because it cannot follow the other cluster: {why};",
    "fix the cause, or run " CTL("promote-cluster"))
ROW(NOT_STREAMING, REPLICATION, WARNING, STATE,
    "is not streaming from the primary; if this persists: {why}", "")
ROW(UPSTREAM_UNKNOWN, REPLICATION, WARNING, 0,
    "it streams from the primary, because its replicatefrom tag specifies \"{name}\", {why_not}",
    "")
ROW(NOSTREAM_IN_VAIN, REPLICATION, WARNING, 0,
    "it streams despite its nostream tag, because there is no restore_command", "")
ROW(WAITS_FOR_ARCHIVE, REPLICATION, WARNING, 0,
    "it is waiting for WAL from the current primary to appear in the archive",
    "run SELECT pg_switch_wal() on the primary; if that does not help, check archive_command on "
    "the primary and restore_command on this replica; if both work, the archive has a gap: reinit "
    "this replica")
ROW(RESTARTS_FOR_SLOTS, REPLICATION, WARNING, 0,
    "the daemon is restarting its PostgreSQL to load copies of logical slots",
    "this is expected, so wait")
ROW(RECEIVER_NOT_LOADED, REPLICATION, WARNING, CAUSE,
    "it is not streaming, because PostgreSQL was updated while running, and cannot load the new "
    "WAL receiver",
    "run " CTL("restart {member}"))
ROW(RESTARTS_FOR_UPDATE, REPLICATION, WARNING, 0,
    "the daemon is restarting its PostgreSQL, which could not stream after a minor update",
    "wait until it streams")
ROW(REPLAY_STANDS, REPLICATION, WARNING, 0,
    "its WAL replay is stalled, so it could not take over quickly",
    "check its disks, and look for queries that block replay; otherwise run "
    CTL("restart {member}") "; if it stalls again, install the same minor version on all nodes, "
    "and rebuild it with reinit")
ROW(STREAM_SILENT, REPLICATION, WARNING, 0,
    "it is connected, but receives no WAL although the primary is writing",
    "check the network, its disk, and its WAL sender")
ROW(SLOTS_USED_UP, REPLICATION, WARNING, 0,
    "it cannot create more replication slots, because all are in use",
    "raise max_replication_slots and restart, or drop unused slots")

TOPIC(COMMITS, "Synchronous commits")
ROW(COMMITS_WAIT, COMMITS, WARNING, OUTAGE,
    WORDS_COMMITS_WAIT ", because {standbys_lack_wal_or_are_behind}", "{repair_or_wait}")
ROW(COMMITS_WAIT_FOR_NAMED, COMMITS, WARNING, OUTAGE,
    WORDS_COMMITS_WAIT ", because too few standbys listed in synchronous_standby_names (in "
    "postgresql.parameters) are receiving WAL",
    "fix those standbys, or change the parameter")
ROW(SYNC_NAMES_UNWRITTEN, COMMITS, WARNING, 0, "{why_the_names_cannot_be_written}", "")
ROW(CONFIRMATION_FORGED, COMMITS, WARNING, 0,
    "commits may be lost: a replication client used a replica's application_name to pose as that "
    "replica, and confirmed WAL that this primary had not written yet",
    "terminate that client, then restart PostgreSQL")
ROW(STRANGER_CONFIRMS, COMMITS, WARNING, 0,
    "commits may be lost: an unknown client confirms them in place of a replica, by using that "
    "replica's application_name",
    "terminate or rename the connection \"{*name}\" from {address}")
ROW(COMMITS_WAIT_FOR_DISK, COMMITS, WARNING, 0,
    "commits may be waiting for a replica that is gone, because the disk of the data directory is "
    "failing or hung",
    "fix that disk")
ROW(SYNC_NEEDS_CHECKPOINT, COMMITS, WARNING, 0,
    "until a checkpoint completes, commits might not wait for any replica, so there is no "
    "automatic failover",
    "if this persists, check the checkpointer process")
ROW(NAMED_STANDBY_SILENT, COMMITS, WARNING, 0,
    "commits are waiting for a standby that is listed in synchronous_standby_names (in "
    "postgresql.parameters), but does not confirm them",
    "{repair_or_wait}")
ROW(WAL_SENDER_HANGS, COMMITS, WARNING, 0,
    "commits are waiting for a hung WAL sender",
    "check the disk of the data directory")
ROW(SYNC_NAMES_NOT_TAKEN, COMMITS, WARNING, 0,
    "commits are waiting, because PostgreSQL has not applied the new synchronous_standby_names; "
    "its postmaster may be hung", "")
ROW(CHECKPOINTER_HANGS, COMMITS, WARNING, 0,
    "commits are still waiting for a replica, because the checkpointer is hung",
    "check the disks, or restart PostgreSQL")
ROW(COMMITS_WAIT_FOR_REPLAY, COMMITS, WARNING, 0,
    "commits with synchronous_commit = remote_apply are waiting for replay on the synchronous "
    "standbys",
    "on those standbys, resume replay, remove the apply delay, or cancel the blocking query; after "
    "a bulk write, wait. Setting synchronous_commit to on also ends the wait, but reads on the "
    "replicas may then miss commits")
ROW(CONFIRMS_TWICE, COMMITS, WARNING, 0,
    "a replica that has just rebooted may count as two synchronous standbys, which leaves a commit "
    "on too few nodes",
    "set postgresql.use_slots: true")

TOPIC(LOCKS, "Sessions that block a node")
ROW(SESSION_BLOCKS, LOCKS, WARNING, 0,
    "session {pid} of {role} ({activity}) is blocking {what}",
    "wait, or terminate session {pid}")
ROW(CATALOGUE_LOCKED_BY_PREPARED, LOCKS, WARNING, 0,
    "a prepared transaction holds a lock on the system catalog, which blocks all logins",
    "run COMMIT PREPARED or ROLLBACK PREPARED in a session that is still open")
ROW(CATALOGUE_LOCKED, LOCKS, WARNING, 0,
    "a lock on the system catalog is blocking logins, and the daemon cannot find out which "
    "session holds it",
    "query pg_locks in a session that is still open")

TOPIC(REPLAY, "Queries that block replay")
ROW(QUERY_HOLDS_REPLAY, REPLAY, WARNING, 0,
    "a long query of {*role} (pid {pid}) is blocking WAL replay",
    "wait, or terminate that session; PostgreSQL cancels the query after "
    "max_standby_streaming_delay; hot_standby_feedback = on prevents most such conflicts, but the "
    "primary then keeps dead rows for as long as the query runs")

TOPIC(LOGIN, "Logins")
ROW(CLIENT_LOGIN_FAILS, LOGIN, WARNING, SHUTS_OUT | RANKS_LAST,
    "clients cannot log in: {why};", "{advice}")
ROW(POSTMASTER_HANGS, LOGIN, WARNING, SHUTS_OUT | RANKS_LAST,
    "clients cannot log in, because its postmaster is hung",
    "check its disk, or restart PostgreSQL")
ROW(CLIENT_LOGIN_SLOW, LOGIN, WARNING, SHUTS_OUT | RANKS_LAST,
    "client logins time out; they may be waiting for a lock on the system catalog",
    "if pg_locks shows waiters, terminate the oldest transactions on the primary; otherwise check "
    "the load of this machine, and the services that pg_hba uses, such as DNS or LDAP")
ROW(CLIENTS_KEPT_OUT, LOGIN, WARNING, SHUTS_OUT | RANKS_LAST,
    "clients cannot log in until this replica has caught up: the daemon blocks logins, because it "
    "had to kill a session that was blocking the replica;",
    "the daemon's log shows the pid")
ROW(PROCESSES_USED_UP, LOGIN, WARNING, SHUTS_OUT | RANKS_LAST,
    "clients cannot log in: PostgreSQL cannot start any more processes;",
    "terminate sessions; rule out a lack of memory before you raise TasksMax of the systemd "
    "service")
ROW(DAEMON_LOCKED_OUT, LOGIN, WARNING, 0,
    "the daemon could not log in again: {why};", "{advice}")
ROW(NO_SUPERUSER, LOGIN, WARNING, 0,
    "\"{*role}\" is not a superuser, and the daemon requires one;",
    "see authentication.superuser")
ROW(REPLICAS_LOCKED_OUT, LOGIN, WARNING, 0,
    "a replica that reconnects will be refused: {why}", "")
ROW(STREAM_LOGIN_FAILS, LOGIN, WARNING, 0,
    "a new replication connection would fail: {why};",
    "{advice}")
ROW(REWIND_LOGIN_FAILS, LOGIN, WARNING, 0,
    "pg_rewind would fail: {why};", "{advice}")

TOPIC(ADDRESS, "The virtual IP")
ROW(VIP_WITHOUT_INTERFACE, ADDRESS, WARNING, SHUTS_OUT | RANKS_LAST,
    "vip: no interface is in the network of {*address};", "set vip_interface")
ROW(VIP_NOT_SET, ADDRESS, WARNING, SHUTS_OUT | RANKS_LAST, "vip: {why}", "")

TOPIC(LINK, "The network link of the virtual IP")
ROW(VIP_LINK_DOWN, LINK, WARNING, SHUTS_OUT | RANKS_LAST,
    "vip: the interface {*interface} is down or has no carrier, so clients cannot reach {address} "
    "on this node",
    "fix that link; if this is the primary, run " CTL("switchover"))

TOPIC(LOCALE, "Locales")
ROW(LOCALE_MISSING, LOCALE, WARNING, SHUTS_OUT | RANKS_LAST,
    "at least one database refuses all logins here, because this machine is missing its "
    "locale{name};",
    "install the locale, and restart PostgreSQL")

TOPIC(SORT_ORDER, "The sort order of text")
ROW(INDEXES_NEED_REBUILD, SORT_ORDER, WARNING, RISK,
    "indexes of the database \"{*database}\"{more} were written with different sort orders of "
    "text, so queries may miss rows, and unique indexes may accept duplicates",
    "run REINDEX DATABASE in that database, and then {statement}")
ROW(SORT_ORDER_DIFFERS, SORT_ORDER, WARNING, WRONG_ROWS | RISK,
    "it sorts text differently than the indexes of the database \"{*database}\"{more} expect, so "
    "queries here may miss rows",
    "install the primary's versions of the C library, its locales and ICU, and restart PostgreSQL; "
    "to move the cluster to this node's versions instead, run "
    CTL("switchover --allow-different-sort-order") ", and rebuild the indexes that the new primary "
    "reports")

TOPIC(EXTENSIONS, "Extensions")
ROW(EXTENSION_MISSING, EXTENSIONS, WARNING, RANKS_LAST,
    "this machine is missing the library {library} of the extension \"{*extension}\", so queries "
    "that use it in the database \"{database}\" fail here, including after a failover",
    "install its package, as on the other nodes")

TOPIC(ARCHIVE_PATH, "Your own archive_command with pgBackRest")
ROW(ARCHIVE_PATH_WRONG, ARCHIVE_PATH, WARNING, 0,
    "this node cannot archive WAL as the primary, because pg1-path in its pgbackrest.conf is "
    "{path}, but its data directory is {data_dir}",
    "set pg1-path={data_dir} in the stanza's section of that file on this node")
ROW(ARCHIVE_COMMAND_PATH_WRONG, ARCHIVE_PATH, WARNING, 0,
    "this node cannot archive WAL as the primary, because archive_command has --pg1-path={path}, "
    "but its data directory is {data_dir}",
    "use --pg1-path=\"$PWD\" in that command, which works on all nodes")

TOPIC(ARCHIVE, "The archive")
ROW(ARCHIVE_PROGRAM_MISSING, ARCHIVE, WARNING, 0,
    "WAL is not archived and is filling the disk: archive_command needs the program "
    "\"{*program}\", which is missing on this node", "")
ROW(ARCHIVE_FAILS, ARCHIVE, WARNING, 0,
    "WAL is not archived and is filling the disk: archive_command {fails_or_hangs}", "")
ROW(ARCHIVE_MODE_LEFT, ARCHIVE, WARNING, 0,
    "backups are disabled, but PostgreSQL still keeps WAL for archiving until disk space runs low",
    "run " CTL("restart --pending") ", or enable backups again")
ROW(OLD_WAL_WAITS, ARCHIVE, WARNING, 0,
    "WAL from when it was the primary is not archived yet; once this node follows a new primary, "
    "that primary archives the WAL, or a gap is reported here", "")
ROW(OLD_WAL_UNARCHIVED, ARCHIVE, WARNING, 0,
    "WAL from when it was the primary was not archived",
    "take a new backup, because older ones cannot be recovered past this gap")
ROW(OLD_WAL_REFUSED, ARCHIVE, WARNING, 0,
    "it has WAL from when it was the primary, and the archive does not accept that WAL",
    "fix the archive soon, because as a replica this node removes old WAL; the daemon's log has "
    "the error")
ROW(WAL_GIVEN_UP, ARCHIVE, WARNING, 0,
    "WAL up to {*file} was dropped before it was archived, to keep the disk from filling, so you "
    "cannot restore to a time between that gap and the next backup",
    "fix archiving if it is failing; a new backup starts automatically once archiving keeps up; a "
    "standby cluster that reads only the archive must be rebuilt")
ROW(ARCHIVE_GAP, ARCHIVE, WARNING, 0,
    "the archive may be missing WAL of an earlier primary up to {*file}",
    "take a new backup, because older ones cannot be recovered past a gap")
ROW(ARCHIVE_DIVERGED, ARCHIVE, WARNING, 0,
    "its WAL diverged from timeline {timeline} in the archive, so it cannot replay that timeline",
    "set standby_cluster.host so that it can be rewound, or restore a new backup")
ROW(ARCHIVE_LACKS_WAL, ARCHIVE, WARNING, 0,
    "the archive is missing WAL before timeline {timeline}, so a promotion here would lose "
    "commits;",
    "if this persists, set standby_cluster.host, or restore a new backup")
ROW(RESTORE_HANGS, ARCHIVE, WARNING, 0,
    "its restore_command is hung, so it receives no WAL",
    "fix access to the archive, or remove restore_command and restart this node")

TOPIC(OVERFLOW, "Unarchived WAL")
ROW(ARCHIVE_FILLS_DISK, OVERFLOW, WARNING, 0,
    "unarchived WAL will soon fill the disk, which stops PostgreSQL",
    "fix archiving if it is failing, reduce the write load, or allow a gap in the archive with "
    CTL("edit-config -s auto_backup.allow_gap=true") ", which has no effect while the cluster is "
    "paused")
ROW(WAL_OUTRUNS_ARCHIVE, OVERFLOW, WARNING, 0,
    "WAL is written faster than it is archived, and disk space is low; if this continues, the "
    "unarchived WAL is dropped, which leaves a gap in the archive",
    "reduce the write load, or enlarge the volume of pg_wal")
ROW(DOWN_MEMBER_KEEPS_WAL, OVERFLOW, WARNING, 0,
    "WAL is filling the disk, because the slot \"{*slot}\" retains it for a member that is down "
    "or cannot stream",
    "fix or remove that member. If that member's disk is full or auto_backup.allow_gap is on, the "
    "daemon drops the WAL just before this disk fills, unless the cluster is paused. The member "
    "must then be cloned")
ROW(SLOT_KEEPS_WAITING_WAL, OVERFLOW, WARNING, 0,
    "unarchived WAL will soon fill the disk, and allowing a gap in the archive would free no "
    "space, because the slot \"{*slot}\" also retains that WAL",
    "start the slot's consumer, drop the slot, or set max_slot_wal_keep_size")

TOPIC(SLOT_WAL, "WAL that a slot retains")
ROW(SLOT_RETAINS_WAL, SLOT_WAL, WARNING, 0,
    "the replication slot \"{*slot}\" retains {size} of WAL on a disk that has {room} free",
    "make sure that its consumer confirms changes, and that no transaction stays open; if the "
    "consumer can be rebuilt, stop it, and drop the slot with pg_drop_replication_slot()")

TOPIC(SLOT_CONSUMERS, "The consumers of logical slots")
ROW(SLOT_FILLS_DISK, SLOT_CONSUMERS, WARNING, 0,
    "the logical slot \"{*slot}\" is filling the disk; if this continues, the daemon drops the "
    "slot, and its consumer needs a new snapshot",
    "fix the consumer, or enlarge the volume of pg_wal. To keep the slot even if the disk fills, "
    "set max_slot_wal_keep_size to -1")
ROW(SLOT_DROPPED_FOR_SPACE, SLOT_CONSUMERS, WARNING, 0,
    "the logical slot \"{*slot}\" was dropped, because its WAL was about to fill the disk. Its "
    "consumer is missing changes, so a physical slot blocks the name;",
    "see \"A logical slot is lost\" in docs/troubleshooting.md")
ROW(SLOT_CONSUMER_STUCK, SLOT_CONSUMERS, WARNING, 0,
    "the consumer of the logical slot \"{*slot}\" {is_connected_or_keeps_reconnecting}, but does "
    "not confirm the changes that are waiting for it",
    "check the consumer's log. If it is meant to confirm rarely, add slot_consumer_stuck:{slot} to "
    "accept_findings")

TOPIC(FULL_WAL, "A disk that is full of WAL")
ROW(DISK_FULL_OF_WAL, FULL_WAL, WARNING, CAUSE,
    "its disk is full of old WAL",
    "fix the archive if you can, and then run " CTL("edit-config -s auto_backup.allow_gap=true")
    "; unless the cluster is paused, the daemon then removes the oldest WAL, archived or not")

TOPIC(BACKUP, "Backups")
ROW(BACKUP_PROGRAM_MISSING, BACKUP, WARNING, 0,
    "auto_backup requires pgBackRest, which is not installed on this node",
    "install the package pgbackrest")
ROW(BACKUP_DIRECTORY_MISSING, BACKUP, WARNING, 0,
    "the backup directory \"{directory}\" does not exist on this node",
    "mount the same volume at that path as on the other nodes")
ROW(BACKUP_NOT_MOUNTED, BACKUP, WARNING, 0,
    "the backup repository \"{directory}\" has neither the stanza nor the mark pgbaton/{stanza}",
    "mount its volume; if the repository is new, run " CTL("backup enable") " here")
ROW(BACKUP_READ_ONLY, BACKUP, WARNING, 0,
    "PostgreSQL's user cannot write to the backups in \"{directory}\"",
    "mount the volume read-write, check the owner and mode of its directories, and give that user "
    "the same uid on all nodes")
ROW(BACKUP_REPOSITORY_HANGS, BACKUP, WARNING, 0,
    "the backup repository is not responding",
    "check that its server is running")
ROW(BACKUP_STANZA_BROKEN, BACKUP, WARNING, 0,
    "the stanza {stanza} is missing archive.info or backup.info, so neither backups nor restores "
    "work",
    "put that file back if you have a copy; otherwise run " CTL("backup enable --stanza NEW")
    " on each node, where NEW is a new stanza name")
ROW(BACKUP_REPOSITORY_FAILS, BACKUP, WARNING, 0,
    "a backup repository is unavailable on this node: {reason}" PRIVATE("{error}"), "")
ROW(BACKUP_REPOSITORY_DIFFERS, BACKUP, WARNING, 0,
    "its repository is missing the last backup of {primary}, so after a failover WAL would be "
    "archived to a different repository",
    "use the same volume and the same pgbackrest.conf on both nodes")
ROW(BACKUP_STANZA_FOREIGN, BACKUP, WARNING, 0,
    "the stanza {stanza} belongs to another PostgreSQL cluster, so it accepts neither WAL nor "
    "backups",
    "set auto_backup.stanza to another name with " CTL("edit-config"))
ROW(BACKUP_NEEDS_ARCHIVE_MODE, BACKUP, WARNING, 0,
    "backups require archive_mode, which is off on this node",
    "remove any archive_mode = off from your settings, then run " CTL("restart --pending"))
ROW(BACKUP_FAILS, BACKUP, WARNING, 0,
    "pgBackRest's {command} failed and will be retried: {reason}" PRIVATE("{error}"), "")
ROW(BACKUP_DAMAGED, BACKUP, WARNING, 0,
    "the {kind} {name} in the repository is damaged or missing, so restores that need it fail",
    "find the cause; if no new backup starts automatically, run " CTL("backup now --full"))
ROW(BACKUP_WINDOW_ENDED, BACKUP, WARNING, 0,
    "the archive has a gap after the last backup, so you cannot restore past that gap",
    "if no new backup starts automatically, run " CTL("backup now"))
ROW(BACKUP_PAGES_DAMAGED, BACKUP, WARNING, 0,
    "the last backup found a damaged page in {file} on {node}",
    "switch over to another node, run " CTL("backup now --full") " on the new primary, and if that "
    "backup finds no damage, reinit the damaged node")
ROW(BACKUP_TIMELINE_FOREIGN, BACKUP, WARNING, 0,
    "another server archived timeline {timeline}, so the archive rejects this cluster's timeline "
    "with the same number",
    "stop that server, or restart it with archive_mode = off; then move {files} out of "
    "archive/{stanza}/{folder} in the repository")
ROW(BACKUP_STANZA_SHARED, BACKUP, WARNING, 0,
    "another cluster with a copy of this cluster's data wrote the backup {label} to the stanza "
    "{stanza}",
    "if both clusters are running, give the copy its own auto_backup.stanza, and remove the "
    "copy's backups with pgBackRest's `expire --set`")
ROW(BACKUP_ROOM_SHORT, BACKUP, WARNING, 0,
    "the backup volume has only {free} of {size} free; once it is full, WAL fills this node's disk",
    "enlarge the volume or remove other files; if backups use most of it, lower auto_backup.keep")
ROW(BACKUP_OVERDUE, BACKUP, WARNING, 0,
    "a backup is overdue (the last one was at {time})",
    "if the cluster is paused, resume it; otherwise check the daemon's log to see what pgBackRest "
    "is doing")
ROW(BACKUP_FULL_OVERDUE, BACKUP, WARNING, 0,
    "a full backup is overdue (the last one was at {time}), so old backups do not expire",
    "if the cluster is paused, resume it; if your own timer keeps pgBackRest busy, run it less "
    "often")
ROW(ARCHIVE_OVERDUE, BACKUP, WARNING, 0,
    "WAL has been waiting to be archived for 15 minutes, so it is filling the disk and is not "
    "available for a restore",
    "if the repository works and is only slow, set archive-async in pgbackrest.conf")
ROW(BACKUP_CIPHER_MISSING, BACKUP, WARNING, 0,
    "{*repository} stores backups and WAL unencrypted, although {other} is encrypted",
    "a stanza's cipher cannot be changed, so on each node set cipher-type, cipher-pass and a new "
    "path for that repository in pgbackrest.conf, and run " CTL("backup enable {repository}"))
ROW(BACKUP_UID_DIFFERS, BACKUP, NOTE, 0,
    "the backups belong to uid {owner}, but PostgreSQL's user has uid {uid} here",
    "if the other nodes use uid {owner}, stop the processes of PostgreSQL's user here, and change "
    "that user and its local files to uid {owner}. Do not change the owner on the share")
ROW(BACKUP_UID_UNKNOWN, BACKUP, NOTE, 0,
    "the backups belong to uid 65534, which NFS shows for an owner that it cannot translate, and "
    "PostgreSQL's user has uid {uid} here",
    "give that user the same uid on all nodes, and check the export and idmapd.conf")
ROW(BACKUP_UNREADABLE, BACKUP, NOTE, 0,
    "the backup {label} cannot be read for a restore, so it is not counted: {reason}"
    PRIVATE("{error}"), "")
ROW(BACKUP_REACH_SHORT, BACKUP, NOTE, 0,
    "the backups cover less than the {days} days of auto_backup.keep_days, because the backup "
    "volume was nearly full",
    "enlarge the volume, or lower that setting")
ROW(BACKUP_OTHER_REPOSITORY, BACKUP, NOTE, 0,
    "repo{*number} of pgbackrest.conf receives all WAL, but the daemon takes no backups there, so "
    "nothing expires",
    "unless your own timer takes backups there, run " CTL("backup enable repo{number}"))
ROW(BACKUP_OPTION_IGNORED, BACKUP, NOTE, 0,
    "pgBackRest warns about its configuration: {warning}" PRIVATE("{words}"),
    "correct pgbackrest.conf or its environment variables, because that option has no effect")
ROW(NO_BACKUP_YET, BACKUP, NOTE, 0, "the first backup has not been made yet", "")
ROW(ARCHIVE_DISCARDS, BACKUP, NOTE, 0,
    "its archive_command reports success without archiving any WAL",
    "set a real command, or remove it and run " CTL("backup enable DIR"))
ROW(NO_BACKUP, BACKUP, NOTE, 0,
    "the cluster archives no WAL, so point-in-time recovery is not possible",
    "enable backups with " CTL("backup enable DIR"))

TOPIC(BACKUP_WAL, "The WAL of a backup")
ROW(BACKUP_MET_FILE_COPY, BACKUP_WAL, NOTE, 0,
    "a database was created or moved during the backup that began at {time}, so that database may "
    "have incorrect rows after a restore from that backup",
    "the primary repeats such a backup once; if this note persists, run " CTL("backup now"))

TOPIC(SLOTS, "Logical slots")
ROW(SLOT_NOT_MADE, SLOTS, WARNING, 0,
    "the logical slot \"{*slot}\" was not created: {why}", "")
ROW(SLOT_WAITS, SLOTS, WARNING, 0,
    "the logical slot \"{*slot}\" is not created yet: it is waiting for open transactions to "
    "finish;",
    "see pg_stat_activity and pg_prepared_xacts")
ROW(SLOT_LOST_IN_FAILOVER, SLOTS, WARNING, 0,
    "the logical slot \"{*slot}\" did not survive a failover or restore: any subscriber that used it misses "
    "changes, unless you switch over to a replica that has a ready copy;",
    "see \"A logical slot is lost\" in docs/troubleshooting.md")
ROW(SLOT_LOST_WAL, SLOTS, WARNING, 0,
    "the logical slot \"{*slot}\" has lost its WAL",
    "see \"A logical slot is lost\" in docs/troubleshooting.md")
ROW(SUBSCRIBER_AHEAD, SLOTS, WARNING, 0,
    "the subscriber of the logical slot \"{*slot}\" was too far ahead of the new primary at a "
    "failover, and is missing changes",
    "see \"A logical slot is lost\" in docs/troubleshooting.md")
ROW(SUBSCRIBERS_MAY_LACK, SLOTS, WARNING, 0,
    "logical subscribers may miss the first commits after a failover (epoch {*epoch}), because the "
    "former primary \"{former}\" may have sent them WAL beyond the point where the new primary "
    "continued",
    "start that node; if this persists, compare the subscribers' tables, and add "
    "subscribers_may_lack:{epoch} to accept_findings")
ROW(SLOT_DIFFERS, SLOTS, WARNING, 0,
    "the logical slot \"{*slot}\" has a different plugin or database than `slots` specifies",
    "correct `slots` in the configuration, or drop the slot")
ROW(SUBSCRIBER_WAITS, SLOTS, WARNING, 0,
    "the subscriber of the slot \"{*slot}\" is waiting for \"{replica}\" in "
    "synchronized_standby_slots, which is lagging or not receiving WAL",
    "fix that replica")
ROW(SUBSCRIBER_WAITS_IN_VAIN, SLOTS, WARNING, 0,
    "the subscriber of the slot \"{*slot}\" is waiting for \"{name}\", which is not a physical "
    "slot here",
    "remove that name from synchronized_standby_slots")
ROW(SLOT_RESTART_HELD, SLOTS, WARNING, 0,
    "a failover to it would lose a logical slot: it needs a restart to load its copy, and is not "
    "restarted automatically while no other replica can take its place",
    "run `" CTL_NAME " restart {node}` when the cluster can do without it for a moment, or switch "
    "over to it")
ROW(SLOT_RESTART_WAITS, SLOTS, WARNING, 0,
    "a failover to it would lose a logical slot: it needs a restart to load its copy of the slot, "
    "and the restart is waiting for the dump, backup or transaction of process {pid}",
    "wait, or run `" CTL_NAME " restart {node}`, which terminates that process")
ROW(SLOT_REMOVAL_WAITS, SLOTS, WARNING, 0,
    "it needs a restart to remove its copy of a logical slot, and the restart is waiting for the "
    "dump, backup or transaction of process {pid}",
    "wait, or run `" CTL_NAME " restart {node}`, which terminates that process")
ROW(SLOT_COPY_FAILS, SLOTS, WARNING, 0,
    "a failover to it would lose the logical slot \"{*slot}\": {why}", "")
ROW(SLOTS_UNTOLD, SLOTS, WARNING, 0,
    "cannot read the logical slots of \"{upstream}\": {why}", "")
ROW(SLOT_COPY_BEHIND_REPLICA, SLOTS, WARNING, 0,
    "its copy of the logical slot \"{*slot}\" retains WAL, because PostgreSQL cannot advance it "
    "on a cascading replica",
    "remove the replicatefrom tag, or reinit this node")
ROW(SLOT_COPY_STANDS, SLOTS, WARNING, 0,
    "its copy of the logical slot \"{*slot}\" retains WAL, because PostgreSQL no longer advances "
    "it",
    "{advice}")
ROW(SLOT_ONLY_ON_REPLICA, SLOTS, WARNING, 0,
    "the primary is missing the logical slot \"{*slot}\"",
    "to recover the slot, switch over to this replica; its copy is dropped after member_slots_ttl")
ROW(SLOT_ONLY_IN_SITE, SLOTS, WARNING, 0,
    "it may have the only copy of the logical slot \"{*slot}\". Unless {upstream} also has the "
    "slot, the subscriber can continue only after this node is promoted. The copy retains WAL, and "
    "is dropped after member_slots_ttl", "")

TOPIC(BLOCKED_SLOTS, "Logical slots that were created on a replica")
ROW(REPLICA_SLOT_BLOCKED, BLOCKED_SLOTS, WARNING, 0,
    "the logical slot \"{*slot}\" was removed from this node, so its consumer is missing changes, "
    "and a physical slot blocks its name",
    "stop the consumer, drop that slot on this node, and let the consumer take a new snapshot")

TOPIC(DURABILITY, "What a failover or a power cut would lose")
ROW(FSYNC_OFF, DURABILITY, WARNING, 0,
    "fsync is off: a power failure destroys its data, including commits that it has acknowledged;",
    "turn fsync on")
ROW(SYNC_OVERRIDDEN, DURABILITY, WARNING, 0,
    "its command line overrides synchronous_commit or synchronous_standby_names, so a failover may "
    "lose commits",
    "run " CTL_NAME " restart")
ROW(SYNC_COMMIT_OFF, DURABILITY, WARNING, 0,
    "its synchronous_commit setting does not wait for replicas, so a failover may lose commits "
    "despite synchronous_mode",
    "set synchronous_commit to on")
ROW(STANDBY_NAME_TWICE, DURABILITY, WARNING, 0,
    "two machines are streaming under the name \"{*name}\", so neither is used as a synchronous "
    "standby",
    "rename the one that is a cloned machine or belongs to another cluster")
ROW(SYNC_MODE_ONLY_IN_FILE, DURABILITY, WARNING, 0,
    "synchronous_mode in its settings file has no effect, because bootstrap.dcs applies only to a "
    "new cluster",
    "set it with " CTL_NAME " edit-config")
ROW(SYNC_SITE_EMPTY, DURABILITY, WARNING, 0,
    "synchronous_cross_site excludes every replica that is streaming, so {consequence}",
    "start a replica in {site}, or change that setting")
ROW(NO_SYNC_REPLICA, DURABILITY, WARNING, 0,
    "there is no synchronous replica, so commits are asynchronous;",
    "if this node fails, there is no automatic failover; if this persists, fix a replica, or "
    "check the tags nosync and sync_priority")
ROW(PAUSED_REPLICA_AWAITED, DURABILITY, WARNING, 0,
    "replay is paused on {*replica}, so that replica cannot connect to this primary",
    "run SELECT pg_wal_replay_resume() on {replica}")
ROW(SYNC_NOT_YET, DURABILITY, WARNING, 0,
    "synchronous_mode does not protect all commits yet: a failover may lose commits until the "
    "replicas have everything that was written before it took effect", "")
ROW(TOO_FEW_SYNC_REPLICAS, DURABILITY, WARNING, 0,
    "commits wait for only {count} of the {wanted} replicas that synchronous_node_count requires",
    "fix or add a replica without the tags nosync and replicatefrom{with_little_lag}, or lower "
    "synchronous_node_count")
ROW(SOME_COMMITS_ASYNC, DURABILITY, WARNING, 0,
    "a role, database or subscription lowers synchronous_commit (or has settings that are too long "
    "to check), so a failover takes longer and may lose its commits",
    "to find that setting, run \\drds and \\dRs+ in psql")
ROW(PRIMARY_ALONE, DURABILITY, WARNING, 0,
    "it is running alone, so no other node can take over",
    "start the other nodes")
ROW(ONLY_VOTE, DURABILITY, WARNING, 0,
    "it is the only voter until {majority} of the {count} members are running, so no other node "
    "takes over if it fails",
    "start the other nodes")
ROW(SLOT_NOT_COPIED, DURABILITY, WARNING, 0,
    "a failover would lose the logical slot \"{*slot}\", which is not copied because {why}",
    "change that; if the slot is unused, drop it, and if it may be lost, add it to ignore_slots")
ROW(SLOT_COPY_UNREADY, DURABILITY, WARNING, 0,
    "a failover to it would lose a logical slot, because its copy is not ready yet", "{advice}")
ROW(CANNOT_REWIND, DURABILITY, WARNING, 0,
    "after a failover it cannot be rewound",
    "enable full_page_writes and wal_log_hints, or enable remove_data_directory_on_rewind_failure")

TOPIC(EFFECTS, "Problems that affect clients")
ROW(CLIENTS_BLOCKED, EFFECTS, WARNING, OUTAGE | RISK,
    "throughput in the database \"{*database}\" has collapsed, because {count} sessions are "
    "waiting for locks behind {blocker}",
    "{advice_that_fits_the_blocker}")
ROW(CLIENTS_REFUSED, EFFECTS, WARNING, OUTAGE | RISK,
    "throughput in the database \"{*database}\" has collapsed, and {count} logins{of_role} were "
    "refused in {seconds} s with {error}",
    "PostgreSQL's log shows the client and the reason{last_change}")
ROW(CLIENTS_FAIL, EFFECTS, WARNING, OUTAGE | RISK,
    "throughput in the database \"{*database}\" has collapsed, and at least {sessions} sessions "
    "failed {count} times in {seconds} s with {error}" PRIVATE("{message}"),
    "PostgreSQL's log has the messages and the statements{last_change}")
ROW(CLIENTS_SLOW, EFFECTS, WARNING, OUTAGE | RISK,
    "throughput in the database \"{*database}\" has collapsed, and {count} sessions are running "
    "slow statements, which mostly {wait}",
    "find these statements in pg_stat_activity, and EXPLAIN one of them{last_change}")
ROW(LOGINS_REFUSED, EFFECTS, WARNING, RISK,
    "a client of the database \"{*database}\" is losing its sessions, and {count} logins{of_role} "
    "were refused in {seconds} s with {error}",
    "PostgreSQL's log shows the client and the reason{last_change}")
ROW(TRANSACTIONS_FAIL, EFFECTS, WARNING, RISK,
    "{count} transactions in the database \"{*database}\" failed with {error} in {seconds} s, far "
    "more than usual" PRIVATE("{message}"),
    "PostgreSQL's log has the messages and the statements{last_change}")
ROW(LOCK_WAITS, EFFECTS, WARNING, RISK,
    "sessions in the database \"{*database}\" ({count} now) have been waiting a long time for "
    "locks behind {blocker}",
    "{advice_that_fits_the_blocker}")
ROW(LOG_NOT_READ, EFFECTS, NOTE, RISK,
    "health monitoring cannot detect refused logins or error codes, because the daemon cannot read "
    "PostgreSQL's log",
    "set postgresql.copy_log to true with " CTL("edit-config") ", and restart PostgreSQL; with "
    "logging_collector, add csvlog to log_destination instead")
ROW(LOG_NOT_COUNTABLE, EFFECTS, NOTE, RISK,
    "health monitoring cannot detect refused logins or error codes, because PostgreSQL's log does "
    "not contain the required information",
    "log_line_prefix needs %e, %p, %u and %d, each with some text after it; log_destination needs "
    "stderr; log_min_messages must include errors. With logging_collector, csvlog needs no prefix")

TOPIC(CLIENTS, "Problems that affect clients")
ROW(ALL_LOGINS_FAIL, CLIENTS, WARNING, SHUTS_OUT | RANKS_LAST | RISK, "{why_every_login_fails}", "")
ROW(READ_ONLY_BY_ALTER_SYSTEM, CLIENTS, WARNING, SHUTS_OUT | RANKS_LAST,
    "clients cannot write while this node is the primary, because ALTER SYSTEM made it read-only",
    "run ALTER SYSTEM RESET default_transaction_read_only there, and reload")
ROW(READ_ONLY_BY_FILE, CLIENTS, WARNING, SHUTS_OUT | RISK,
    "clients cannot write, because {*file} sets default_transaction_read_only",
    "remove that setting from the file, or from postgresql.parameters with " CTL("edit-config"))
ROW(CONNECTIONS_USED_UP, CLIENTS, WARNING, SHUTS_OUT | RISK,
    "new clients are refused, because {used} connections are in use, and max_connections allows "
    "{limit} for ordinary roles; the role \"{role}\" uses the most",
    "check pg_stat_activity: if sessions are waiting for a lock or a standby, resolve that, "
    "because more sessions would only queue; otherwise terminate idle sessions, reduce the pool "
    "sizes, or raise max_connections")
ROW(ROLE_AT_LIMIT, CLIENTS, WARNING, RISK,
    "new clients of the role \"{*role}\" are refused, because it has reached its CONNECTION LIMIT "
    "of {limit}",
    "check pg_stat_activity: if sessions are waiting for a lock or a standby, resolve that, "
    "because more sessions would only queue; otherwise terminate idle sessions, or raise the limit")
ROW(DATABASE_AT_LIMIT, CLIENTS, WARNING, RISK,
    "new clients of the database \"{*database}\" are refused, because it has reached its "
    "CONNECTION LIMIT of {limit}",
    "check pg_stat_activity: if sessions are waiting for a lock or a standby, resolve that, "
    "because more sessions would only queue; otherwise terminate idle sessions, or raise the limit")
ROW(SLOT_FORGOTTEN, CLIENTS, WARNING, RISK,
    "the replication slot \"{*slot}\" is inactive, and retains {size} of WAL on a disk that has "
    "{room} free; a full disk stops PostgreSQL",
    "start its consumer; if the consumer is permanently gone or can be rebuilt, drop the slot "
    "with pg_drop_replication_slot() and remove it from `slots`")
ROW(WAL_VOLUME_NEARLY_FULL, CLIENTS, WARNING, 0,
    "its pg_wal volume is nearly full, and a primary needs free space there",
    "free disk space or enlarge the volume, but never delete files in pg_wal; "
    "pg_replication_slots shows whether a slot retains WAL")
ROW(CONNECTIONS_NEARLY_USED_UP, CLIENTS, WARNING, RISK,
    "new clients will soon be refused, because {used} connections are in use, and max_connections "
    "allows {limit} for ordinary roles; the role \"{role}\" uses the most",
    "check pg_stat_activity: if sessions are waiting for a lock or a standby, resolve that, "
    "because more sessions would only queue; otherwise terminate idle sessions, reduce the pool "
    "sizes, or raise max_connections")
ROW(ADDRESS_NOT_BOUND, CLIENTS, WARNING, RISK,
    "its PostgreSQL is not listening on {*address} from postgresql.listen, so clients cannot "
    "connect to that address",
    "add this address to the machine, or remove it from the setting; then restart PostgreSQL")
ROW(CALLBACK_FAILED, CLIENTS, WARNING, RISK,
    "its callback {*callback} failed with exit status {status}, and clients may depend on it",
    "check the daemon's log, and run the script manually; " CTL("reload") " clears this finding")

TOPIC(ON_EVENT, "Notifications")
ROW(ON_EVENT_FAILED, ON_EVENT, NOTE, 0,
    "its on_event command failed with exit status {status}, so you might not be notified of a "
    "failover",
    "check the daemon's log; this note clears when the command succeeds on that node, or when "
    "on_event is removed")

TOPIC(POOLER, "PgBouncer")
ROW(POOLER_NOT_ENABLED, POOLER, WARNING, 0,
    "its settings specify a PgBouncer that is not set up on its machine, for example after "
    "`member add`",
    "on that node, install the package pgbouncer and run " CTL("pgbouncer enable") "; or run "
    CTL("pgbouncer disable") " if it does not need one")
ROW(POOLER_DOWN, POOLER, WARNING, RISK,
    "its PgBouncer is not listening on {*host}, so clients that connect through it are refused",
    "start PgBouncer, or correct the pgbouncer section of the settings")
ROW(POOLER_CLOSED, POOLER, WARNING, 0,
    "its PgBouncer closed its port to send clients to another node, because {why}",
    "the port reopens automatically when PgBouncer reaches the leader. If it stays closed, run "
    CTL("check") " on that node")
ROW(POOLER_HEADING_REPEATED, POOLER, WARNING, 0,
    "its PgBouncer refuses all logins after a reload or restart, because {place} repeats the "
    "section header [pgbouncer], which resets all settings",
    "delete that line, and run " CTL("pgbouncer enable") " on that node")
ROW(POOLER_ROLE_NOT_KEPT, POOLER, WARNING, RISK,
    "the role that PgBouncer uses to look up passwords is not kept up to date: {why}", "")
ROW(POOLER_RULES_STALE, POOLER, WARNING, 0,
    "its PgBouncer cannot update its rules from the primary's pg_hba, and keeps the previous "
    "ones: {why}", "")
ROW(POOLER_RULE_HIDES, POOLER, WARNING, 0,
    "its PgBouncer rejects clients that line {later} of the primary's pg_hba.conf allows, because "
    "PgBouncer does not support {what} in line {*line}",
    "rewrite line {line} with plain names and a numeric network address, or move line {later} "
    "above it if that admits no unwanted clients")
ROW(POOLER_RULE_REJECTS, POOLER, NOTE, 0,
    "its PgBouncer rejects all clients that line {*line} of the primary's pg_hba.conf may match, "
    "because PgBouncer does not support {what}",
    "for clients that need PgBouncer, add a line above that one with plain names, a numeric "
    "network address and scram-sha-256")

/* These come first, because they explain findings of the next topic. */
TOPIC(BY_HAND, "Edits of a generated pg_hba.conf")
ROW(HBA_EDITED, BY_HAND, NOTE, 0,
    "its pg_hba.conf was edited manually, and on this node the edit overrides postgresql.pg_hba",
    CTL("edit-config --take {member}:pg_hba") " applies its rules to the whole cluster; to "
    "discard the edit, delete the file and run " CTL("reload {member}"))
ROW(OWN_HBA_EDITED, BY_HAND, NOTE, 0,
    "its pg_hba.conf was edited manually, and on this node the edit overrides postgresql.pg_hba",
    "make the same change in postgresql.pg_hba of its settings file (or in its role's list, such "
    "as pg_hba_replica); to discard the edit, delete pg_hba.conf and run " CTL("reload {member}"))
ROW(HBA_EDIT_SET_ASIDE, BY_HAND, WARNING, 0,
    "manually added lines in its pg_hba.conf were commented out and have no effect; comments in "
    "the file explain why",
    "in that file, correct each line that begins with \"# Set aside by pgbaton:\" and remove that "
    "prefix, or delete the line; then run " CTL("reload {member}"))
ROW(HBA_WRITE_WAITS, BY_HAND, WARNING, 0,
    "its pg_hba.conf or pg_ident.conf is not updated, because a program keeps it open for writing",
    "let that program finish, or end it; `fuser` shows which one it is")

TOPIC(BANS, "Manual rejects in the primary's pg_hba.conf")
ROW(HBA_REJECT_LOCAL, BANS, WARNING, 0,
    "the reject of {*roles} in its pg_hba.conf applies only to this node, because {why}",
    "add the rules to postgresql.pg_hba for all nodes, or to postgresql.pg_hba_primary")

TOPIC(PEERS, "What the other nodes see, and how the nodes differ")
ROW(PORT_CLOSED, PEERS, WARNING, OUTAGE,
    "its PostgreSQL is running, but no other node can connect to port {port} of {host}, so "
    "{consequence}",
    "open this port in the firewalls, or correct postgresql.listen")
ROW(PORT_CLOSED_TO_SOME, PEERS, WARNING, 0,
    "its PostgreSQL is running, but {node} cannot connect to port {port} of {host}, so "
    "{consequence}",
    "open this port in the firewalls, or correct postgresql.listen")
ROW(API_CLOSED, PEERS, WARNING, 0,
    "other nodes can no longer connect to its REST API at {url}, so HAProxy may mark it as down",
    "open this port in the firewalls, or correct restapi.listen")
ROW(VIP_DIFFERS, PEERS, WARNING, OUTAGE,
    "it has {own_vip}, but {node} has vip {vip}, so no machine has that address {when}",
    "set the same vip on all nodes, and restart each daemon whose setting you change")
ROW(CRASH_LOOP, PEERS, WARNING, 0,
    "backends in this cluster crashed at least {count} times in the last five minutes, and each "
    "crash terminates all sessions on its node",
    CTL("why --all") " shows where, and whether disk space or memory ran out")
ROW(TLS_NAMES_DIFFER, PEERS, NOTE, 0,
    "its tls.names is missing some of the primary's names ({names}), so clients that verify such "
    "a name cannot connect after a failover to it",
    "add the names that clients use, and run " CTL("reload"))
ROW(HBA_DIFFERS, PEERS, WARNING, 0,
    "its pg_hba.conf has different client rules than the primary {primary} ({count} here, "
    "{primarys_count} there), so a failover changes who can log in",
    "compare pg_hba_file_rules on both nodes, and put the rules in postgresql.pg_hba with "
    CTL("edit-config"))
ROW(PARAMETER_DIFFERS, PEERS, NOTE, 0,
    "ALTER SYSTEM set {*parameter} here, but not to the same value on {other}, so the two nodes "
    "can behave differently",
    CTL("edit-config --take {member}:{parameter}") " applies it to the whole cluster; ALTER "
    "SYSTEM RESET on this node reverts it")
ROW(MORE_PARAMETERS_DIFFER, PEERS, NOTE, 0,
    "ALTER SYSTEM set more parameters here than can be listed, and they differ on {other}",
    "compare postgresql.auto.conf on both nodes, and move the lines to postgresql.parameters")

TOPIC(FILES, "Lines in PostgreSQL's configuration files")
ROW(LINE_INVALID, FILES, WARNING, SETTING,
    NOT_IN_EFFECT "{*file}:{line}: {why};", "correct this line")
ROW(LINE_STOPS_START, FILES, WARNING, SETTING,
    NOT_IN_EFFECT "{*file}:{line}: {why};", "correct this line, or PostgreSQL " WORDS_NO_START)
ROW(LINE_COMMENTED_OUT, FILES, WARNING, SETTING,
    NOT_IN_EFFECT "{*file}:{line}: {why}; the line was commented out",
    "correct the line, then run reload")
ROW(INCLUDE_MISSING, FILES, WARNING, SETTING, NOT_IN_EFFECT "{why}", "")

TOPIC(PARAMETERS, "Settings that PostgreSQL rejects")
ROW(AUTH_LINES_REFUSED, PARAMETERS, WARNING, SETTING, NOT_IN_EFFECT "postgresql.{why}", "")
ROW(LIBRARY_REFUSED, PARAMETERS, WARNING, SETTING | RANKS_LAST,
    NOT_IN_EFFECT "postgresql.parameters.{*parameter}: PostgreSQL says: {why}", "")
ROW(PARAMETER_REFUSED, PARAMETERS, WARNING, SETTING,
    NOT_IN_EFFECT "postgresql.parameters.{*parameter}: PostgreSQL says: {why}", "")
ROW(SETTINGS_STOP_START, PARAMETERS, WARNING, SETTING,
    NOT_IN_EFFECT "PostgreSQL would not start: {why}", "")
ROW(TLS_FILES_REFUSED, PARAMETERS, WARNING, 0,
    "PostgreSQL cannot load its files for TLS, and " WORDS_NO_START ": {why};",
    "fix or restore that file, and run " CTL("reload"))
ROW(SETTINGS_TAKEN_BACK, PARAMETERS, WARNING, SETTING,
    NOT_IN_EFFECT "PostgreSQL uses its previous settings until a reload, because it did not start "
    "with the new ones: {why}", "")

TOPIC(ALTER_SYSTEM, "What ALTER SYSTEM has set")
ROW(ALTER_SYSTEM_TAKEN_BACK, ALTER_SYSTEM, WARNING, SETTING,
    NOT_IN_EFFECT "the ALTER SYSTEM changes since the last start were reverted, because PostgreSQL "
    "did not start with them: {why};",
    "the reverted lines are in postgresql.auto.conf.refused, and a reload of the daemon clears "
    "this finding")
ROW(LIBRARIES_TAKEN_BACK, ALTER_SYSTEM, WARNING, SETTING,
    NOT_IN_EFFECT "the libraries set by ALTER SYSTEM were reverted, because all logins failed: "
    "{why}", "")

TOPIC(PROGRAMS, "Programs specified in the settings")
ROW(BIN_DIR_EMPTY, PROGRAMS, WARNING, SETTING,
    NOT_IN_EFFECT "postgresql.bin_dir: the PostgreSQL binaries are not in that directory;",
    "correct that setting, then run reload")
ROW(RESTORE_ENDS_SERVER, PROGRAMS, WARNING, SETTING,
    NOT_IN_EFFECT "restore_command: it makes PostgreSQL exit, because it cannot run a program or "
    "has a % that is not a placeholder;",
    "correct that setting, then run reload")
ROW(RESTORE_LEFT_OUT, PROGRAMS, WARNING, SETTING,
    NOT_IN_EFFECT "restore_command: it hung during a change of primary;",
    "fix access to the archive, then run reload")
ROW(PROGRAM_MISSING, PROGRAMS, WARNING, SETTING,
    NOT_IN_EFFECT "{*setting}: there is no program \"{program}\" here;",
    "install the program, then run reload")

TOPIC(TLS, "The cluster's own certificate authority")
ROW(CERTIFICATE_NOT_RENEWED, TLS, WARNING, 0,
    "it cannot issue or renew its certificate: {why};",
    "fix the cause, and the daemon retries within seconds")
ROW(MEMBER_WITHOUT_TLS, TLS, WARNING, 0,
    "it requires TLS, but {*member} does not, so it may be unable to replicate from that node;",
    "use the same tls section on all nodes")
ROW(TLS_NOT_VERIFIED, TLS, NOTE, 0,
    "it does not verify the certificates of the other nodes;",
    "run " CTL("tls enable") " there; with your own certificates, set sslmode: verify-full for "
    "each role instead, as docs/certificates.md shows")

TOPIC(PASSWORDS, "Passwords")
ROW(ROTATION_UNFINISHED, PASSWORDS, NOTE, 0,
    "a password rotation is unfinished, and its settings have two values for {secrets};",
    "unless the rotation is still running, finish it: run " CTL("secrets rotate") " again on all "
    "nodes, with the same arguments as before")

TOPIC(SETTINGS, "Other settings that have no effect")
ROW(RELOAD_FAILED, SETTINGS, WARNING, 0, "its settings were not reloaded: {why}", "")
ROW(DAEMON_NEEDS_RESTART, SETTINGS, WARNING, SETTING,
    NOT_IN_EFFECT "{*setting} has changed in its settings file", "restart its daemon")
ROW(ALTER_SYSTEM_OVERRIDDEN, SETTINGS, WARNING, 0,
    "ALTER SYSTEM has no effect on {*parameter}", "use " CTL_NAME " edit-config")
ROW(RESTORE_COMMAND_IN_VAIN, SETTINGS, WARNING, 0,
    "{*place}: restore_command has no effect there",
    "move it to postgresql.recovery_conf in the settings")

#include "findings/table_check.h"

/* clang-format on */
#undef ROW
#undef SHARED
#undef TOPIC
