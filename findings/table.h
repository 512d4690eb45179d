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
    "{pause} primary \"{primary}\" is not heard",
    "start its daemon; or, if its PostgreSQL surely does not run, name another node in a failover")
ROW(SETTING_SHARED, CLUSTER, WRONG, 0,
    "no cluster is formed, because two nodes have the same {*setting}",
    "change it on one of them, and restart its daemon; upper and lower case count as the same")
ROW(NO_QUORUM, CLUSTER, WRONG, 0, "{why_no_leader_is_elected}", "")
ROW(NO_PRIMARY, CLUSTER, WRONG, 0, "no node is primary: {why}", "")
ROW(NO_PRIMARY_YET, CLUSTER, WRONG, 0, "no node is primary yet: {step}", "")
ROW(TWO_CLUSTERS, CLUSTER, WRONG, OUTAGE,
    "the node at {*address} belongs to another cluster, and clients may write to both",
    "decide which one stays, and on each node of the other one stop the daemon, empty its "
    "raft.data_dir, and start it")
ROW(ACCEPTED_CODE_UNKNOWN, CLUSTER, NOTE, 0,
    "accept_findings names \"{*code}\", and this version has no finding with that code",
    "correct it with " CTL("edit-config"))

TOPIC(MEMBER, "A member and its daemon")
ROW(MEMBER_JOINING, MEMBER, WARNING, STATE, "is about to join;", "if this lasts, its log says why")
ROW(MEMBER_UNNAMED, MEMBER, WARNING, STATE,
    "has joined and never said its name", "start its daemon, or remove it by this address")
ROW(STORE_LOST, MEMBER, WARNING, STATE,
    "its Raft store was emptied or is old, so it waits until a majority lets it in", "")
ROW(DATA_OF_OTHER_CLUSTER, MEMBER, WARNING, STATE,
    "its daemon has ended, because its data directory belongs to another cluster",
    "if nobody needs these data, move them away, and start the daemon")
ROW(DAEMON_STOPPED, MEMBER, WARNING, STATE, WORDS_DAEMON_STOPPED, "start it again")
ROW(DAEMON_UNREACHABLE, MEMBER, WARNING, STATE,
    "its daemon is not reachable", "start it, or repair the network")
ROW(POOLER_HELD, MEMBER, WARNING, STATE,
    "its PgBouncer was paused; if clients still wait there, run on that node",
    "psql -p 6432 -U pgbouncer pgbouncer -c RESUME")
ROW(NAME_TAKEN, MEMBER, WARNING, STATE,
    "its settings have the name of the member \"{name}\"",
    "give it its own, and restart its daemon")
ROW(VERSION_TOO_OLD, MEMBER, WARNING, 0,
    "runs pgbaton {version}, and the other nodes need {previous_release} or later",
    "stop its service, install their version, and start it again")
ROW(UPGRADE_AWAITS_MEMBER, MEMBER, NOTE, 0,
    "it last ran an older version, so the features that need this version on all members are off",
    "upgrade and start it, or if it is gone for good, run " CTL("member remove {name}"))

TOPIC(DATA, "The data directory")
ROW(PRIMARY_LOST_WAL, DATA, WRONG, 0,
    "it has lost WAL, as after pg_resetwal or a return to an old copy, and may lack commits that "
    "\"{replica}\" has",
    CTL("failover --candidate {replica}") " gets them back, and discards all that was written since "
    "{time}; to keep this primary's data instead, run " CTL("reinit") " for each replica")
ROW(KEEPS_LOST_WAL, DATA, WARNING, STATE,
    "it does not follow, because the primary has lost WAL that may exist only here",
    "fail over to such a replica, or discard its commits with " CTL("reinit"))
ROW(WROTE_AFTER_LOSS, DATA, WARNING, STATE,
    "it does not follow, because its data are from a primary that had lost WAL",
    "copy any rows that you need from it, and then run " CTL("reinit"))
ROW(DATA_BROKEN, DATA, WARNING, STATE, "its data directory cannot be used: {why};", "{advice}")
ROW(WAL_RESET, DATA, WARNING, STATE,
    "somebody has run pg_resetwal there, so it cannot follow the primary",
    CTL("reinit") " rebuilds it")
ROW(WAL_RESET_CANDIDATE, DATA, WARNING, STATE,
    "somebody has run pg_resetwal there, so it may lack commits, and its data may not be "
    "consistent",
    "name it in a failover only if no other node has the data")
ROW(DATA_TORN, DATA, WARNING, STATE,
    "has less WAL than it had before as the primary, so its tables may be damaged",
    "name it in a failover only if no other node has the data")
ROW(WAL_LOST, DATA, WARNING, STATE,
    "has less WAL than it had before, so its disk has lost some, or has an old copy",
    "start the nodes that may have this WAL")
ROW(DATA_FAULT, DATA, WARNING, STATE, "{why_the_data_are_broken}", "")
ROW(CLONE_HELD_BACK, DATA, WARNING, 0, "{why_no_clone_begins}", "")
ROW(CLONE_SOURCE_DAMAGED, DATA, WARNING, 0,
    "its last clone failed, because \"{*node}\" has a damaged page in {file}",
    "if that node is the primary, run " CTL("switchover") "; then rebuild it with " CTL("reinit"))
ROW(WAL_FORKED, DATA, WARNING, 0,
    "it has WAL that no other node has, for example from a promotion by hand, so it cannot take "
    "over;",
    "if all others are lost, allow that by deleting the file pgbaton.record in its data directory")
ROW(ROWS_IN_DOUBT, DATA, WARNING, WRONG_ROWS,
    "it may have wrong rows (case {*number}), because {why}",
    "if the primary has the right rows, run " CTL("reinit") " for this node; if this is the "
    "primary, switch over first; if you trust these rows, add rows_in_doubt:{number} to "
    "accept_findings")
ROW(FILE_UNREADABLE, DATA, WARNING, 0,
    "PostgreSQL cannot read \"{*file}\" in its data directory, so clones and rewinds fail",
    "move it away, or change its owner")

TOPIC(SNAPSHOT, "A former primary")
ROW(WAL_NOT_COMPARED, SNAPSHOT, NOTE, 0,
    "it has crashed as the primary, and its WAL could not be compared with that of another node",
    "if its machine has returned to a snapshot, it may have wrong rows: run " CTL("reinit") " for "
    "a replica; for a primary, keep the previous primary off, and save that node's data; without "
    "a snapshot, do nothing")

TOPIC(SERVER, "The PostgreSQL server")
ROW(SUSPENDED, SERVER, WARNING, STATE,
    "its PostgreSQL is frozen with all its sessions, because {why}; it goes on if a majority "
    "answers within retry_timeout",
    "start the other nodes, or repair the network")
ROW(WATCHDOG_FAILED, SERVER, WARNING, STATE,
    "its watchdog is required and does not work", "repair it, or set watchdog.mode: automatic")
ROW(CLONE_FAILS, SERVER, WARNING, CAUSE, "its PostgreSQL does not run: {why}", "")
ROW(STANDBY_START_FAILS, SERVER, WARNING, CAUSE, "its PostgreSQL does not start: {why}", "")
ROW(SERVER_KILLED, SERVER, WARNING, CAUSE,
    "its PostgreSQL was killed by signal {signal}",
    "if nobody has sent a signal, `journalctl -k` shows whether memory ran out")
ROW(BACKEND_CRASHED, SERVER, WARNING, CAUSE,
    "its PostgreSQL has crashed, because one of its processes was killed or has failed; its log "
    "names that process",
    "if nobody has sent a signal, `journalctl -k` shows whether memory ran out")
ROW(CANNOT_SERVE, SERVER, WARNING, STATE,
    "its PostgreSQL cannot serve: {why};", "repair it, or {alternative}")
ROW(SERVER_WAITS, SERVER, WARNING, STATE, "{what_a_running_server_waits_for}", "")
ROW(BOOTSTRAP_FAILED, SERVER, WARNING, STATE, "could not make the new cluster: {why}", "")
ROW(START_FAILED, SERVER, WARNING, STATE, "its PostgreSQL does not start: {why}", "")
ROW(SERVER_CRASHED, SERVER, WARNING, STATE, "its PostgreSQL has crashed: {why}", "")
ROW(NO_PROGRESS, SERVER, WARNING, STATE,
    "has made no progress for {seconds} s: {step};", "if this lasts, look at its disks and its log")
ROW(SERVER_STOPPED, SERVER, WARNING, STATE, "its PostgreSQL does not run: {why}", "")
ROW(STARTS_AGAIN, SERVER, WARNING, STATE, "starts again; before that: {why}", "")
ROW(RAFT_DISK_HANGS, SERVER, WARNING, 0,
    "the disk of its raft.data_dir hangs or is full, so this node cannot vote",
    "repair it")
ROW(GUARD_SILENT, SERVER, WARNING, 0,
    "its guard does not answer (pgbaton-guard, the process that starts PostgreSQL)",
    "the daemon's log says why")
ROW(OBSERVED_STANDBY, SERVER, WARNING, 0,
    "its PostgreSQL had {ended_or_failed_to_start}, so it logs into pgbaton.observed.log for now; "
    "when it has streamed for five seconds, it is restarted with its own logging settings", "")
ROW(OBSERVED_PRIMARY, SERVER, WARNING, 0,
    "it still logs into pgbaton.observed.log, because it had {ended_or_failed_to_start}; nothing "
    "limits that file",
    "restart it")
ROW(RESTART_MISSED, SERVER, NOTE, 0,
    "its restart that was scheduled for {time} was not made, because its daemon did not run then",
    "restart it, or schedule that again")
ROW(CHECKPOINT_STUCK, SERVER, WARNING, 0,
    "a session keeps a page locked, so no checkpoint ends, WAL piles up, and no replica can be "
    "rewound or cloned",
    "restart it, or switch over")

TOPIC(ROOM, "A full disk")
ROW(DISK_FULL, ROOM, WARNING, CAUSE,
    "the disk of {*place} is full",
    "free disk space, for example by dropping a table, or enlarge the disk, and the node recovers "
    "automatically; never delete files in pg_wal")

TOPIC(TABLESPACE, "An emptied tablespace")
ROW(TABLESPACE_EMPTIED, TABLESPACE, WARNING, 0,
    "the tablespace in \"{*folder}\" has lost its directory, so no table or temporary table can be "
    "made in it, and the daemon has not made it again, because {why};",
    "{advice}")

TOPIC(CONTROL_FILE, "The control file")
ROW(CONTROL_FILE_UNREADABLE, CONTROL_FILE, WARNING, 0, "its control file cannot be read: {why}", "")

TOPIC(RESTORE, "A restore to a point in time")
ROW(RESTORE_UNFINISHED, RESTORE, WARNING, 0,
    "a restore runs on this node, or was cut off, and ending its pause would bring back the data "
    "of before;",
    "run the same " CTL("restore") " there again, which shows it or goes on, or call it off with "
    CTL("restore --undo") "; but if that run is an undo, `--undo` finishes it")
ROW(RESTORE_KEEPS_DATA, RESTORE, NOTE, 0,
    "a restore has kept earlier data beside its data directory, and they take room",
    "when nobody needs them, run " CTL("restore --done") " there")
ROW(BACKUP_TEST_FAILED, RESTORE, WARNING, 0,
    "its restore test of {time} has failed, because {cause}" PRIVATE("{error}"),
    "see " CTL("check --details") " there, repair that, and run " CTL("backup test") " again")
ROW(BACKUP_TEST_REFUSED, RESTORE, NOTE, 0,
    "its restore test of {time} has no result, because {cause}" PRIVATE("{error}"),
    "see " CTL("check --details") " there, and run " CTL("backup test") " again")
ROW(BACKUP_TEST_OVERDUE, RESTORE, WARNING, 0,
    "each restore test of its timer since {time} was refused, so nothing shows that a restore works",
    "if the volume is too small, give --scratch on another one, or turn the timers off and run "
    CTL("backup test --stanza NAME") " on a machine that is no node")
ROW(BACKUP_TEST_UNREADABLE, RESTORE, NOTE, 0,
    "the result of its last restore test cannot be read" PRIVATE("{error}"),
    "run " CTL("backup test") " there again")

TOPIC(PAUSE, "The pause")
ROW(STOPPED_IN_PAUSE, PAUSE, WARNING, STATE,
    "its PostgreSQL does not run, and nothing starts it while the cluster is paused",
    "start it, or run " CTL("resume"))
ROW(PROMOTED_BY_HAND, PAUSE, WARNING, STATE,
    "its PostgreSQL does not run; somebody has promoted a replica by hand, and "
    CTL("resume --force") " discards what was written there",
    "copy the data directory of \"{replica}\" first")
ROW(PRIMARY_RECOVERY_PAUSED, PAUSE, WARNING, STATE,
    "it is the primary, and its recovery is paused, perhaps at its target",
    "if the data are right, run `SELECT pg_wal_replay_resume()` there")
ROW(PRIMARY_IN_RECOVERY, PAUSE, WARNING, STATE,
    "it is the primary, but somebody has started its PostgreSQL as a standby, which only reads",
    "restart it")
ROW(PAUSE_STUCK, PAUSE, WARNING, STATE, "the pause does not {begin_or_end} there: {why}", "")
ROW(PAUSE_NEEDS_NEW_GUARD, PAUSE, WARNING, STATE,
    "the pause does not begin there, because PostgreSQL still runs under the pgbaton-guard process "
    "of an older version",
    "run " CTL("resume") ", then " CTL("restart --switchover") ", which moves the primary, and "
    "pause again")

TOPIC(REPLICATION, "Replication")
ROW(WAL_END_UNKNOWN, REPLICATION, WARNING, STATE, "cannot tell where its WAL ends: {why}", "")
ROW(DELAY_STOPS_READS, REPLICATION, NOTE, 0,
    "it has recovery_min_apply_delay, so it fails /replica and gets no reads from a load balancer",
    "if it is to take reads, run " CTL("settings set tags.noloadbalance=false") " there; "
    "true ends this note")
ROW(REPLAY_PAUSED, REPLICATION, WARNING, STATE,
    "its replay is paused", "run `SELECT pg_wal_replay_resume()` there")
ROW(REPLAY_PAUSED_BY_HAND, REPLICATION, WARNING, STATE,
    "its replay is paused",
    "if it has a recovery target, stop it and remove that, because `pg_wal_replay_resume()` would "
    "promote it; otherwise run this function")
ROW(NO_WAL_FROM_SITE, REPLICATION, WARNING, STATE,
    WORDS_NO_WAL_FROM_SITE,
    "if neither cluster has a primary, run " CTL("promote-cluster") " on one of them; otherwise "
    "look at its log")
ROW(NO_WAL_SINCE_DEMOTION, REPLICATION, WARNING, STATE,
    "has got no WAL from the other cluster since its demotion",
    "promote that one; if it has a primary already and this lasts, build this cluster anew")
ROW(DEMOTION_FAILS, REPLICATION, WARNING, STATE,
    "stays the primary, because it cannot follow the other cluster: {why};",
    "correct this, or run " CTL("promote-cluster"))
ROW(NOT_STREAMING, REPLICATION, WARNING, STATE,
    "does not stream from the primary; if this lasts: {why}", "")
ROW(UPSTREAM_UNKNOWN, REPLICATION, WARNING, 0,
    "it streams from the primary: its tag replicatefrom names \"{name}\", {why_not}", "")
ROW(NOSTREAM_IN_VAIN, REPLICATION, WARNING, 0,
    "it streams in spite of its tag nostream: there is no restore_command", "")
ROW(WAITS_FOR_ARCHIVE, REPLICATION, WARNING, 0,
    "it waits for WAL of this primary in the archive",
    "run SELECT pg_switch_wal() there; if that does not help, look at archive_command there and at "
    "restore_command here; only if both work, the archive has a gap: reinit it")
ROW(RESTARTS_FOR_SLOTS, REPLICATION, WARNING, 0,
    "the daemon restarts its PostgreSQL to load copies of logical slots",
    "this is planned, so wait")
ROW(RECEIVER_NOT_LOADED, REPLICATION, WARNING, CAUSE,
    "it does not stream, because PostgreSQL was updated while it ran, and cannot load the new WAL "
    "receiver",
    "run " CTL("restart {member}"))
ROW(RESTARTS_FOR_UPDATE, REPLICATION, WARNING, 0,
    "the daemon restarts its PostgreSQL, which could not stream after a minor update",
    "wait until it streams")
ROW(REPLAY_STANDS, REPLICATION, WARNING, 0,
    "its replay stands still, so it could not take over soon",
    "look at its disks, and for queries that hold it up")
ROW(STREAM_SILENT, REPLICATION, WARNING, 0,
    "it is connected, but gets no WAL although the primary writes",
    "look at the network, its disk, and its WAL sender")
ROW(SLOTS_USED_UP, REPLICATION, WARNING, 0,
    "it lacks replication slots, because all are in use",
    "raise max_replication_slots and restart, or drop some")

TOPIC(COMMITS, "Commits that wait, or do not")
ROW(COMMITS_WAIT, COMMITS, WARNING, OUTAGE,
    WORDS_COMMITS_WAIT ", because {standbys_lack_wal_or_are_behind}", "{repair_or_wait}")
ROW(COMMITS_WAIT_FOR_NAMED, COMMITS, WARNING, OUTAGE,
    WORDS_COMMITS_WAIT ", because too few standbys of synchronous_standby_names in "
    "postgresql.parameters get WAL",
    "repair them, or change it")
ROW(SYNC_NAMES_UNWRITTEN, COMMITS, WARNING, 0, "{why_the_names_cannot_be_written}", "")
ROW(CONFIRMATION_FORGED, COMMITS, WARNING, 0,
    "commits may be lost: a program with the application_name of a node has confirmed WAL that is "
    "not written yet",
    "end it, then restart PostgreSQL")
ROW(STRANGER_CONFIRMS, COMMITS, WARNING, 0,
    "commits may be lost: a stranger confirms them with the application_name of a node",
    "end or rename \"{*name}\" from {address}")
ROW(COMMITS_WAIT_FOR_DISK, COMMITS, WARNING, 0,
    "commits may wait for a replica that is gone, because the disk of the data directory fails or "
    "hangs",
    "repair it")
ROW(SYNC_NEEDS_CHECKPOINT, COMMITS, WARNING, 0,
    "commits may wait for no replica until a checkpoint has ended, so no other node takes over by "
    "itself",
    "if this lasts, look at the checkpointer")
ROW(NAMED_STANDBY_SILENT, COMMITS, WARNING, 0,
    "commits wait for a standby of synchronous_standby_names in postgresql.parameters that does "
    "not confirm them",
    "{repair_or_wait}")
ROW(WAL_SENDER_HANGS, COMMITS, WARNING, 0,
    "commits wait for a WAL sender that hangs", "look at the disk of the data directory")
ROW(SYNC_NAMES_NOT_TAKEN, COMMITS, WARNING, 0,
    "commits wait, because PostgreSQL does not take the new synchronous_standby_names: its "
    "postmaster may hang", "")
ROW(CHECKPOINTER_HANGS, COMMITS, WARNING, 0,
    "commits still wait for a replica, because the checkpointer hangs",
    "look at the disks, or restart PostgreSQL")
ROW(COMMITS_WAIT_FOR_REPLAY, COMMITS, WARNING, 0,
    "commits with synchronous_commit = remote_apply wait for the replay on the synchronous "
    "standbys",
    "end its pause or delay there, or the query that holds it up; after a bulk write, wait; "
    "synchronous_commit: on also ends the wait, but reads on the replicas may then miss commits")
ROW(CONFIRMS_TWICE, COMMITS, WARNING, 0,
    "a replica that has just rebooted may confirm a commit twice, so it is on too few nodes",
    "set postgresql.use_slots: true")

TOPIC(LOCKS, "Sessions that hold up a node")
ROW(SESSION_BLOCKS, LOCKS, WARNING, 0,
    "session {pid} of {role} ({activity}) holds up {what}", "wait, or end session {pid}")
ROW(CATALOGUE_LOCKED_BY_PREPARED, LOCKS, WARNING, 0,
    "a prepared transaction has locked the catalogue, and nobody can log in",
    "use COMMIT PREPARED or ROLLBACK PREPARED in a session that is still open")
ROW(CATALOGUE_LOCKED, LOCKS, WARNING, 0,
    "a lock on the catalogue holds up log-ins, and the daemon cannot ask who has it",
    "look at pg_locks in a session that is still open")

TOPIC(REPLAY, "Queries that hold up replay")
ROW(QUERY_HOLDS_REPLAY, REPLAY, WARNING, 0,
    "a long query of {*role} (pid {pid}) holds up its replay",
    "wait, or end that session; PostgreSQL cancels it after max_standby_streaming_delay; "
    "hot_standby_feedback = on prevents most such conflicts, but the primary then keeps dead rows "
    "for as long as the query runs")

TOPIC(LOGIN, "Logins")
ROW(CLIENT_LOGIN_FAILS, LOGIN, WARNING, SHUTS_OUT | RANKS_LAST,
    "clients cannot log in: {why};", "{advice}")
ROW(POSTMASTER_HANGS, LOGIN, WARNING, SHUTS_OUT | RANKS_LAST,
    "clients cannot log in, because its postmaster hangs", "look at its disk, or restart it")
ROW(CLIENT_LOGIN_SLOW, LOGIN, WARNING, SHUTS_OUT | RANKS_LAST,
    "clients cannot log in in time; they may wait for a lock on the catalogue",
    "if pg_locks shows waiters, end the oldest transactions on the primary; otherwise look at the "
    "load of this machine, and at what pg_hba asks, such as DNS or LDAP")
ROW(CLIENTS_KEPT_OUT, LOGIN, WARNING, SHUTS_OUT | RANKS_LAST,
    "clients cannot log in until it has caught up: the daemon keeps them out, because it had to "
    "kill a session that held up this replica;",
    "the daemon's log names the pid")
ROW(PROCESSES_USED_UP, LOGIN, WARNING, SHUTS_OUT | RANKS_LAST,
    "clients cannot log in: PostgreSQL may start no more processes;",
    "end sessions; raise TasksMax of the service only if memory is not what has run out")
ROW(DAEMON_LOCKED_OUT, LOGIN, WARNING, 0,
    "the daemon could not log in again: {why};", "{advice}")
ROW(NO_SUPERUSER, LOGIN, WARNING, 0,
    "\"{*role}\" is no superuser, and the daemon needs one;", "see authentication.superuser")
ROW(REPLICAS_LOCKED_OUT, LOGIN, WARNING, 0,
    "a replica that connects again will be refused: {why}", "")
ROW(STREAM_LOGIN_FAILS, LOGIN, WARNING, 0,
    "a new stream would fail: {why};", "{advice}")
ROW(REWIND_LOGIN_FAILS, LOGIN, WARNING, 0,
    "pg_rewind would fail: {why};", "{advice}")

TOPIC(ADDRESS, "The floating address")
ROW(VIP_WITHOUT_INTERFACE, ADDRESS, WARNING, SHUTS_OUT | RANKS_LAST,
    "vip: no interface is in the network of {*address};", "set vip_interface")
ROW(VIP_NOT_SET, ADDRESS, WARNING, SHUTS_OUT | RANKS_LAST, "vip: {why}", "")

TOPIC(LINK, "The link of the floating address")
ROW(VIP_LINK_DOWN, LINK, WARNING, SHUTS_OUT | RANKS_LAST,
    "vip: the interface {*interface} is down or has no carrier, so no client reaches {address} here",
    "repair that link; if this is the primary, run " CTL("switchover"))

TOPIC(LOCALE, "Locales")
ROW(LOCALE_MISSING, LOCALE, WARNING, SHUTS_OUT | RANKS_LAST,
    "nobody can log in to a database here, because this machine lacks its locale{name};",
    "install it, and restart PostgreSQL")

TOPIC(SORT_ORDER, "The sort order of text")
ROW(INDEXES_NEED_REBUILD, SORT_ORDER, WARNING, RISK,
    "indexes of the database \"{*database}\"{more} were written with different sort orders of text, "
    "so queries may miss rows, and unique indexes may accept duplicates",
    "run REINDEX DATABASE there, and then {statement}")
ROW(SORT_ORDER_DIFFERS, SORT_ORDER, WARNING, WRONG_ROWS | RISK,
    "it sorts text differently than the indexes of the database \"{*database}\"{more} expect, so "
    "queries here may miss rows",
    "install the primary's versions of the C library, its locales and ICU, and restart PostgreSQL; "
    "to move the cluster to this node's versions instead, run "
    CTL("switchover --allow-different-sort-order") ", and rebuild the indexes that the new primary "
    "reports")

TOPIC(EXTENSIONS, "Extensions")
ROW(EXTENSION_MISSING, EXTENSIONS, WARNING, RANKS_LAST,
    "this machine lacks the library {library} of the extension \"{*extension}\", so queries that "
    "use it in the database \"{database}\" fail here, also after a failover",
    "install its package, as on the other nodes")

TOPIC(ARCHIVE_PATH, "Your own archive_command with pgBackRest")
ROW(ARCHIVE_PATH_WRONG, ARCHIVE_PATH, WARNING, 0,
    "as the primary this node archives no WAL, because pg1-path in its pgbackrest.conf is {path}, "
    "and its data are in {data_dir}",
    "put pg1-path={data_dir} into the stanza's section of that file on this node")
ROW(ARCHIVE_COMMAND_PATH_WRONG, ARCHIVE_PATH, WARNING, 0,
    "as the primary this node archives no WAL, because archive_command has --pg1-path={path}, and "
    "its data are in {data_dir}",
    "write --pg1-path=\"$PWD\" in that command, which fits all nodes")

TOPIC(ARCHIVE, "The archive")
ROW(ARCHIVE_PROGRAM_MISSING, ARCHIVE, WARNING, 0,
    "WAL is not archived and fills the disk: archive_command needs the program \"{*program}\", "
    "which is not here", "")
ROW(ARCHIVE_FAILS, ARCHIVE, WARNING, 0,
    "WAL is not archived and fills the disk: archive_command {fails_or_hangs}",
    "")
ROW(ARCHIVE_MODE_LEFT, ARCHIVE, WARNING, 0,
    "backups are off, but PostgreSQL keeps WAL for their archive until room is short",
    "run restart --pending, or turn backups on again")
ROW(OLD_WAL_WAITS, ARCHIVE, WARNING, 0,
    "WAL from when it was the primary is not archived yet, and waits for the next primary: as soon "
    "as this node follows one, that primary archives it, or a gap is reported here", "")
ROW(OLD_WAL_UNARCHIVED, ARCHIVE, WARNING, 0,
    "WAL from when it was the primary was not archived",
    "make a new backup, because older ones cannot be recovered past this gap")
ROW(OLD_WAL_REFUSED, ARCHIVE, WARNING, 0,
    "it has WAL from when it was the primary, and the archive does not take that",
    "repair the archive soon, because a replica removes old WAL; the daemon's log has the error")
ROW(WAL_GIVEN_UP, ARCHIVE, WARNING, 0,
    "WAL up to {*file} was given up unarchived to keep the disk from running full, so no restore "
    "reaches the present",
    "a new backup follows by itself once the archive keeps up, so repair it if it fails; a standby "
    "cluster that reads only the archive must be built anew")
ROW(ARCHIVE_GAP, ARCHIVE, WARNING, 0,
    "the archive may lack WAL of an earlier primary up to {*file}",
    "make a new backup, because older ones cannot be recovered past a gap")
ROW(ARCHIVE_DIVERGED, ARCHIVE, WARNING, 0,
    "its WAL diverged from timeline {timeline} in the archive, so it gets nothing of that",
    "set standby_cluster.host for a rewind, or restore a new backup")
ROW(ARCHIVE_LACKS_WAL, ARCHIVE, WARNING, 0,
    "the archive lacks WAL before timeline {timeline}, so a promotion here loses commits;",
    "if this lasts, set standby_cluster.host, or restore a new backup")
ROW(RESTORE_HANGS, ARCHIVE, WARNING, 0,
    "its restore_command hangs, so it gets no WAL",
    "repair the way to the archive, or remove the command and restart this node")

TOPIC(OVERFLOW, "WAL that waits for the archive")
ROW(ARCHIVE_FILLS_DISK, OVERFLOW, WARNING, 0,
    "WAL that waits for the archive will soon fill the disk, and then PostgreSQL stops",
    "repair the archive if it fails, write more slowly, or accept a gap in it with "
    CTL("edit-config -s auto_backup.allow_gap=true") ", which acts unless the cluster is paused")
ROW(WAL_OUTRUNS_ARCHIVE, OVERFLOW, WARNING, 0,
    "WAL is written faster than it is archived, and the disk has little room left; if that goes on, "
    "the waiting WAL is given up, and the archive gets a gap",
    "write more slowly, or enlarge the volume of pg_wal")
ROW(DOWN_MEMBER_KEEPS_WAL, OVERFLOW, WARNING, 0,
    "WAL is filling the disk, because the slot \"{*slot}\" keeps it for a member that is down or "
    "cannot stream",
    "repair that member, or remove it; if its own disk is full, or with auto_backup.allow_gap, the "
    "daemon drops that WAL at the last moment, except in a pause, and the member then needs a clone")
ROW(SLOT_KEEPS_WAITING_WAL, OVERFLOW, WARNING, 0,
    "WAL will soon fill the disk, and a gap in the archive would free nothing, because the slot "
    "\"{*slot}\" keeps that WAL too",
    "start its reader, drop the slot, or set max_slot_wal_keep_size")

TOPIC(FULL_WAL, "A disk that is full of WAL")
ROW(DISK_FULL_OF_WAL, FULL_WAL, WARNING, CAUSE,
    "old WAL fills its disk",
    "repair the archive if you can, and then run " CTL("edit-config -s auto_backup.allow_gap=true")
    "; unless the cluster is paused, the daemon then removes the oldest WAL, archived or not")

TOPIC(BACKUP, "Backups")
ROW(BACKUP_PROGRAM_MISSING, BACKUP, WARNING, 0,
    "auto_backup needs pgBackRest, which is not here", "install the package pgbackrest")
ROW(BACKUP_DIRECTORY_MISSING, BACKUP, WARNING, 0,
    "the directory \"{directory}\" of the backups is not here",
    "mount the volume that the other nodes have there")
ROW(BACKUP_NOT_MOUNTED, BACKUP, WARNING, 0,
    "the directory \"{directory}\" of the backups lacks the folder pgbaton/{stanza}",
    "mount its volume; if it is a new one, run " CTL("backup enable") " here")
ROW(BACKUP_READ_ONLY, BACKUP, WARNING, 0,
    "PostgreSQL's user may not write to the backups in \"{directory}\"",
    "mount the volume for writing, check the owner and the mode of its folders, and give that user "
    "the same ID on all nodes")
ROW(BACKUP_REPOSITORY_HANGS, BACKUP, WARNING, 0,
    "the repository of the backups does not answer", "see whether its server runs")
ROW(BACKUP_STANZA_BROKEN, BACKUP, WARNING, 0,
    "the stanza {stanza} has lost archive.info or backup.info, so neither backups nor restores work",
    "put that file back if you have a copy; otherwise run " CTL("backup enable --stanza NEW")
    " on each node, with a new name")
ROW(BACKUP_REPOSITORY_FAILS, BACKUP, WARNING, 0,
    "pgBackRest cannot read the repository of the backups: {reason}" PRIVATE("{error}"), "")
ROW(BACKUP_REPOSITORY_DIFFERS, BACKUP, WARNING, 0,
    "its repository lacks the last backup of {primary}, so a failover would split the archive",
    "give it the same volume and the same pgbackrest.conf")
ROW(BACKUP_STANZA_FOREIGN, BACKUP, WARNING, 0,
    "the stanza {stanza} is that of another database, so it takes neither WAL nor backups",
    "give auto_backup.stanza another name with " CTL("edit-config"))
ROW(BACKUP_NEEDS_ARCHIVE_MODE, BACKUP, WARNING, 0,
    "backups need archive_mode, which is off here",
    "run " CTL("restart --pending") ", and remove any archive_mode = off of yours before")
ROW(BACKUP_FAILS, BACKUP, WARNING, 0,
    "pgBackRest's {command} has failed, and is tried again: {reason}" PRIVATE("{error}"), "")
ROW(BACKUP_DAMAGED, BACKUP, WARNING, 0,
    "the {kind} {name} in the repository is damaged or missing, so restores that need it fail",
    "find the cause; if no new backup comes by itself, run " CTL("backup now --full"))
ROW(BACKUP_WINDOW_ENDED, BACKUP, WARNING, 0,
    "the archive has a gap after the last backup, so no restore reaches the present",
    "if no new backup comes by itself, run " CTL("backup now"))
ROW(BACKUP_PAGES_DAMAGED, BACKUP, WARNING, 0,
    "the last backup has found a damaged page in {file} on {node}",
    "switch over to another node, run " CTL("backup now --full") " there, and if that finds no "
    "damage, reinit the damaged node")
ROW(BACKUP_TIMELINE_FOREIGN, BACKUP, WARNING, 0,
    "another server has archived timeline {timeline}, and the archive refuses ours with that number",
    "stop that copy, or restart it with archive_mode = off; then move {files} out of "
    "archive/{stanza}/{folder} in the repository")
ROW(BACKUP_STANZA_SHARED, BACKUP, WARNING, 0,
    "another cluster with a copy of this database has made the backup {label} in the stanza {stanza}",
    "if both clusters run, give the copy its own auto_backup.stanza, and remove the copy's backups "
    "with pgBackRest's `expire --set`")
ROW(BACKUP_ROOM_SHORT, BACKUP, WARNING, 0,
    "the volume of the backups has only {free} of {size} free, and once it is full WAL fills this "
    "node's disk",
    "enlarge it or remove other files; if the backups are what fills it, lower auto_backup.keep")
ROW(BACKUP_OVERDUE, BACKUP, WARNING, 0,
    "a backup is overdue, because the last one is of {time}",
    "if the cluster is paused, resume it; otherwise the daemon's log says what pgBackRest does")
ROW(BACKUP_FULL_OVERDUE, BACKUP, WARNING, 0,
    "a full backup is overdue, because the last one is of {time}, so nothing expires",
    "if the cluster is paused, resume it; if a timer of yours keeps pgBackRest busy, run it less "
    "often")
ROW(ARCHIVE_OVERDUE, BACKUP, WARNING, 0,
    "WAL has waited for the archive for 15 minutes, so it fills the disk and no restore has it",
    "if the repository works and is only slow, set archive-async in pgbackrest.conf")
ROW(BACKUP_CIPHER_MISSING, BACKUP, WARNING, 0,
    "{*repository} stores backups and WAL unencrypted, although {other} is encrypted",
    "a stanza's cipher cannot be changed, so on each node set cipher-type, cipher-pass and a new "
    "path for it in pgbackrest.conf, and run " CTL("backup enable {repository}"))
ROW(BACKUP_UID_DIFFERS, BACKUP, NOTE, 0,
    "the backups belong to uid {owner}, and PostgreSQL's user has uid {uid} here",
    "if the other nodes have uid {owner}, stop that user's processes here, and give it and its "
    "local files that number. Do not change the owner on the share")
ROW(BACKUP_UID_UNKNOWN, BACKUP, NOTE, 0,
    "the backups belong to uid 65534, which NFS shows for an owner that it cannot translate, and "
    "PostgreSQL's user has uid {uid} here",
    "give that user the same uid on all nodes, and check the export and idmapd.conf")
ROW(BACKUP_UNREADABLE, BACKUP, NOTE, 0,
    "no restore can read the backup {label}, so it does not count: {reason}" PRIVATE("{error}"), "")
ROW(BACKUP_REACH_SHORT, BACKUP, NOTE, 0,
    "restores go back less than the {days} days of auto_backup.keep_days, because the volume of "
    "the backups was nearly full", "enlarge it, or lower that key")
ROW(BACKUP_OTHER_REPOSITORY, BACKUP, NOTE, 0,
    "repo{*number} of pgbackrest.conf receives all WAL, but the daemon takes no backups there, so "
    "nothing expires",
    "unless a timer of yours does that, run " CTL("backup enable repo{number}"))
ROW(BACKUP_OPTION_IGNORED, BACKUP, NOTE, 0,
    "pgBackRest warns of its settings: {warning}" PRIVATE("{words}"),
    "correct pgbackrest.conf or its variables, because that option has no effect")
ROW(NO_BACKUP_YET, BACKUP, NOTE, 0, "the first backup has not been made yet", "")
ROW(ARCHIVE_DISCARDS, BACKUP, NOTE, 0,
    "its archive_command only reports success, so no WAL reaches an archive",
    "set a real one, or remove it and run " CTL("backup enable DIR"))
ROW(NO_BACKUP, BACKUP, NOTE, 0,
    "the cluster archives no WAL, so it cannot go back to the time before a mistake",
    "turn backups on with " CTL("backup enable DIR"))

TOPIC(BACKUP_WAL, "The WAL of a backup")
ROW(BACKUP_MET_FILE_COPY, BACKUP_WAL, NOTE, 0,
    "a database was created or moved during the backup that began at {time}, so a restore from "
    "that backup may give it wrong rows",
    "run " CTL("backup now") " if this lasts; the primary repeats such a backup once")

TOPIC(SLOTS, "Logical slots")
ROW(SLOT_NOT_MADE, SLOTS, WARNING, 0, "no logical slot \"{*slot}\": {why}", "")
ROW(SLOT_WAITS, SLOTS, WARNING, 0,
    "no logical slot \"{*slot}\" yet: it waits for the end of open transactions;",
    "see pg_stat_activity and pg_prepared_xacts")
ROW(SLOT_LOST_IN_FAILOVER, SLOTS, WARNING, 0,
    "no logical slot \"{*slot}\" came through a failover: if a subscriber used it, it lacks "
    "changes, unless you switch over to a replica that has a ready copy;",
    "see \"A logical slot is lost\"")
ROW(SLOT_LOST_WAL, SLOTS, WARNING, 0,
    "the logical slot \"{*slot}\" has lost its WAL", "see \"A logical slot is lost\"")
ROW(SUBSCRIBER_AHEAD, SLOTS, WARNING, 0,
    "the subscriber of the logical slot \"{*slot}\" was too far ahead at a failover, and lacks "
    "changes",
    "see \"A logical slot is lost\"")
ROW(SUBSCRIBERS_MAY_LACK, SLOTS, WARNING, 0,
    "logical subscribers may miss the first commits of epoch {*epoch}, because \"{former}\" may have "
    "sent them more WAL than the failover has skipped",
    "start that node; if this stays, compare their tables, and add subscribers_may_lack:{epoch} to "
    "accept_findings")
ROW(SLOT_DIFFERS, SLOTS, WARNING, 0,
    "the logical slot \"{*slot}\" has another plugin or database than `slots` names",
    "change the settings, or drop the slot")
ROW(SUBSCRIBER_WAITS, SLOTS, WARNING, 0,
    "the subscriber of the slot \"{*slot}\" waits for \"{replica}\" of synchronized_standby_slots, "
    "which gets no WAL or lags",
    "repair it")
ROW(SUBSCRIBER_WAITS_IN_VAIN, SLOTS, WARNING, 0,
    "the subscriber of the slot \"{*slot}\" waits for \"{name}\", which is no physical slot here",
    "remove it from synchronized_standby_slots")
ROW(SLOT_RESTART_WAITS, SLOTS, WARNING, 0,
    "a failover to it would lose a logical slot: it needs a restart to load its copy of the slot, "
    "and that waits for the dump, backup or transaction of process {pid}", "")
ROW(SLOT_REMOVAL_WAITS, SLOTS, WARNING, 0,
    "it needs a restart to remove its copy of a logical slot, and that waits for the dump, backup "
    "or transaction of process {pid}", "")
ROW(SLOT_COPY_FAILS, SLOTS, WARNING, 0,
    "a failover to it would lose the logical slot \"{*slot}\": {why}", "")
ROW(SLOTS_UNTOLD, SLOTS, WARNING, 0, "\"{upstream}\" does not tell its logical slots: {why}", "")
ROW(SLOT_COPY_BEHIND_REPLICA, SLOTS, WARNING, 0,
    "its copy of the logical slot \"{*slot}\" keeps WAL, because PostgreSQL cannot move it behind "
    "a replica",
    "remove replicatefrom, or reinit")
ROW(SLOT_COPY_STANDS, SLOTS, WARNING, 0,
    "its copy of the logical slot \"{*slot}\" keeps WAL, because PostgreSQL no longer moves it",
    "{advice}")
ROW(SLOT_ONLY_ON_REPLICA, SLOTS, WARNING, 0,
    "the primary lacks the logical slot \"{*slot}\"",
    "to get it back, switch over to this replica; its copy is dropped after member_slots_ttl")
ROW(SLOT_ONLY_IN_SITE, SLOTS, WARNING, 0,
    "it may have the only copy of the logical slot \"{*slot}\", which keeps WAL: unless {upstream} "
    "has the slot too, its subscriber can go on only after a promotion of this node; the copy is "
    "dropped after member_slots_ttl", "")

TOPIC(DURABILITY, "What a failover or a power cut would lose")
ROW(FSYNC_OFF, DURABILITY, WARNING, 0,
    "fsync is off: a power cut destroys its data, and commits that it has acknowledged;",
    "turn it on")
ROW(SYNC_OVERRIDDEN, DURABILITY, WARNING, 0,
    "its command line overrides synchronous_commit or synchronous_standby_names, so a failover may "
    "lose commits",
    "run " CTL_NAME " restart")
ROW(SYNC_COMMIT_OFF, DURABILITY, WARNING, 0,
    "with its synchronous_commit, commits wait for no replica, and a failover may lose them in "
    "spite of synchronous_mode",
    "set it to on")
ROW(STANDBY_NAME_TWICE, DURABILITY, WARNING, 0,
    "two machines stream under the name \"{*name}\", so it is no synchronous standby",
    "rename the copy, or the node of the other cluster")
ROW(SYNC_MODE_ONLY_IN_FILE, DURABILITY, WARNING, 0,
    "synchronous_mode in its file has no effect, because bootstrap.dcs is only for a new cluster",
    "set it with " CTL_NAME " edit-config")
ROW(SYNC_SITE_EMPTY, DURABILITY, WARNING, 0,
    "synchronous_cross_site allows no replica that is streaming, so {consequence}",
    "start a replica in {site}, or change that setting")
ROW(NO_SYNC_REPLICA, DURABILITY, WARNING, 0,
    "no synchronous replica is there, so commits wait for none;",
    "if this node is lost, no other one takes over by itself: if this lasts, repair a replica, or "
    "look at the tags nosync and sync_priority")
ROW(PAUSED_REPLICA_AWAITED, DURABILITY, WARNING, 0,
    "{*replica} cannot connect while its replay is paused",
    "run SELECT pg_wal_replay_resume() on {replica}")
ROW(SYNC_NOT_YET, DURABILITY, WARNING, 0,
    "synchronous_mode does not protect yet: until the replicas have all that was written before "
    "it, a failover may lose commits", "")
ROW(TOO_FEW_SYNC_REPLICAS, DURABILITY, WARNING, 0,
    "commits wait for only {count} of the {wanted} replicas that synchronous_node_count asks for",
    "repair or add a replica without the tags nosync and replicatefrom{with_little_lag}, or lower "
    "it")
ROW(SOME_COMMITS_ASYNC, DURABILITY, WARNING, 0,
    "a role, a database or a subscription has a lower synchronous_commit, or settings too long to "
    "check, so a failover may lose its commits, and takes longer",
    "\\drds and \\dRs+ in psql show which")
ROW(PRIMARY_ALONE, DURABILITY, WARNING, 0,
    "it is alone, and no other node can take over", "start the others")
ROW(ONLY_VOTE, DURABILITY, WARNING, 0,
    "it has the only vote until {majority} of the {count} members run, so no other node takes over "
    "if it is lost",
    "start the others")
ROW(SLOT_NOT_COPIED, DURABILITY, WARNING, 0,
    "a failover loses the logical slot \"{*slot}\"",
    "a new slot is copied to the replicas after a minute, and the log says why another is not; drop "
    "it if nobody reads it, because it keeps WAL, or add it to `slots` or to ignore_slots")
ROW(SLOT_COPY_UNREADY, DURABILITY, WARNING, 0,
    "a failover to it would lose a logical slot, because its copy is not ready yet", "{advice}")
ROW(CANNOT_REWIND, DURABILITY, WARNING, 0,
    "after a failover it cannot be rewound",
    "turn on full_page_writes and wal_log_hints, or remove_data_directory_on_rewind_failure")

TOPIC(EFFECTS, "What clients meet")
ROW(CLIENTS_BLOCKED, EFFECTS, WARNING, OUTAGE | RISK,
    "work in the database \"{*database}\" has collapsed, because {count} sessions wait for locks "
    "behind {blocker}",
    "{advice_that_fits_the_blocker}")
ROW(CLIENTS_REFUSED, EFFECTS, WARNING, OUTAGE | RISK,
    "work in the database \"{*database}\" has collapsed, and {count} logins{of_role} were refused "
    "in {seconds} s with {error}",
    "PostgreSQL's log says which client and why{last_change}")
ROW(CLIENTS_FAIL, EFFECTS, WARNING, OUTAGE | RISK,
    "work in the database \"{*database}\" has collapsed, and at least {sessions} sessions have "
    "failed {count} times in {seconds} s with {error}" PRIVATE("{message}"),
    "PostgreSQL's log has the messages and the statements{last_change}")
ROW(CLIENTS_SLOW, EFFECTS, WARNING, OUTAGE | RISK,
    "work in the database \"{*database}\" has collapsed, and {count} sessions run slow statements, "
    "which mostly {wait}",
    "find these statements in pg_stat_activity, and EXPLAIN one of them{last_change}")
ROW(LOGINS_REFUSED, EFFECTS, WARNING, RISK,
    "the sessions of a client of the database \"{*database}\" dwindle, and {count} logins{of_role} "
    "were refused in {seconds} s with {error}",
    "PostgreSQL's log says which client and why{last_change}")
ROW(TRANSACTIONS_FAIL, EFFECTS, WARNING, RISK,
    "{count} transactions in the database \"{*database}\" have ended with {error} in {seconds} s, "
    "far more than usual" PRIVATE("{message}"),
    "PostgreSQL's log has the messages and the statements{last_change}")
ROW(LOCK_WAITS, EFFECTS, WARNING, RISK,
    "in the database \"{*database}\" sessions wait for locks ({count} now), and have waited for "
    "long behind {blocker}",
    "{advice_that_fits_the_blocker}")
ROW(LOG_NOT_READ, EFFECTS, NOTE, RISK,
    "the verdict sees no refused logins and no error codes, because the daemon cannot read "
    "PostgreSQL's log",
    "set postgresql.copy_log to true with " CTL("edit-config") ", and restart PostgreSQL; with "
    "logging_collector, add csvlog to log_destination instead")
ROW(LOG_NOT_COUNTABLE, EFFECTS, NOTE, RISK,
    "the verdict sees no refused logins and no error codes, because the lines of PostgreSQL's log "
    "lack what it counts",
    "log_line_prefix needs %e, %p, %u and %d, each with some text after it, log_destination needs "
    "stderr, and log_min_messages must let errors through; with logging_collector, csvlog needs no "
    "prefix")

TOPIC(CLIENTS, "What clients meet")
ROW(ALL_LOGINS_FAIL, CLIENTS, WARNING, SHUTS_OUT | RANKS_LAST | RISK, "{why_every_login_fails}", "")
ROW(READ_ONLY_BY_ALTER_SYSTEM, CLIENTS, WARNING, SHUTS_OUT | RANKS_LAST,
    "clients cannot write while this node is the primary",
    "run ALTER SYSTEM RESET default_transaction_read_only there, and reload")
ROW(READ_ONLY_BY_FILE, CLIENTS, WARNING, SHUTS_OUT | RISK,
    "clients cannot write, because {*file} sets default_transaction_read_only",
    "remove it there, or from postgresql.parameters with " CTL("edit-config"))
ROW(CONNECTIONS_USED_UP, CLIENTS, WARNING, SHUTS_OUT | RISK,
    "new clients are refused, because {used} connections are in use, and max_connections allows "
    "ordinary roles {limit}; the role \"{role}\" has most of them",
    "see pg_stat_activity: if they wait for a lock or a standby, end that wait, because more "
    "sessions would only queue; otherwise end idle sessions, make the pools smaller, or raise "
    "max_connections")
ROW(ROLE_AT_LIMIT, CLIENTS, WARNING, RISK,
    "new clients of the role \"{*role}\" are refused, because it has reached its CONNECTION LIMIT "
    "of {limit}",
    "see pg_stat_activity: if they wait for a lock or a standby, end that wait, because more "
    "sessions would only queue; otherwise end idle sessions, or raise the limit")
ROW(DATABASE_AT_LIMIT, CLIENTS, WARNING, RISK,
    "new clients of the database \"{*database}\" are refused, because it has reached its "
    "CONNECTION LIMIT of {limit}",
    "see pg_stat_activity: if they wait for a lock or a standby, end that wait, because more "
    "sessions would only queue; otherwise end idle sessions, or raise the limit")
ROW(SLOT_FORGOTTEN, CLIENTS, WARNING, RISK,
    "the replication slot \"{*slot}\" has no reader, and keeps {size} of WAL on a disk that has "
    "{room} free; a full disk stops PostgreSQL",
    "start the reader; if it is gone for good, or can be built anew, drop the slot with "
    "pg_drop_replication_slot() and remove it from `slots`")
ROW(WAL_VOLUME_NEARLY_FULL, CLIENTS, WARNING, 0,
    "the volume of its pg_wal is nearly full, and a primary needs room there",
    "make room there or enlarge it, but never delete files in pg_wal; pg_replication_slots shows "
    "whether a slot keeps WAL")
ROW(CONNECTIONS_NEARLY_USED_UP, CLIENTS, WARNING, RISK,
    "new clients will soon be refused, because {used} connections are in use, and max_connections "
    "allows ordinary roles {limit}; the role \"{role}\" has most of them",
    "see pg_stat_activity: if they wait for a lock or a standby, end that wait, because more "
    "sessions would only queue; otherwise end idle sessions, make the pools smaller, or raise "
    "max_connections")
ROW(ADDRESS_NOT_BOUND, CLIENTS, WARNING, RISK,
    "its PostgreSQL does not listen at {*address} of postgresql.listen, so clients of that address "
    "do not reach it",
    "give the machine this address, or take it out of the setting; then restart PostgreSQL")
ROW(CALLBACK_FAILED, CLIENTS, WARNING, RISK,
    "its callback {*callback} has failed with exit status {status}, and clients may depend on it",
    "see the log of its daemon, and run the script by hand; " CTL("reload") " ends this notice")

TOPIC(ON_EVENT, "Notifications")
ROW(ON_EVENT_FAILED, ON_EVENT, NOTE, 0,
    "its command on_event has failed with exit status {status}, so it may be that nobody hears of "
    "a failover",
    "see the log of its daemon; this note ends when the command succeeds there, or is removed")

TOPIC(POOLER, "PgBouncer")
ROW(POOLER_NOT_ENABLED, POOLER, WARNING, 0,
    "its settings name a PgBouncer that is not set up on its machine, as after `member add`",
    "there install the package pgbouncer, and run " CTL("pgbouncer enable") "; or run "
    CTL("pgbouncer disable") " if it needs none")
ROW(POOLER_DOWN, POOLER, WARNING, RISK,
    "its PgBouncer does not listen at {*host}, so clients that connect through it are refused",
    "start it, or correct the section pgbouncer of the settings")
ROW(POOLER_CLOSED, POOLER, WARNING, 0,
    "its PgBouncer has closed its port, so that clients take another node, because {why}",
    "the port opens by itself when PgBouncer reaches the leader. If it stays closed, run "
    CTL("check") " on that node")
ROW(POOLER_HEADING_REPEATED, POOLER, WARNING, 0,
    "its PgBouncer refuses all logins after a reload or restart, because {place} repeats the "
    "heading [pgbouncer], which resets all settings",
    "delete that line, and run " CTL("pgbouncer enable") " on that node")
ROW(POOLER_ROLE_NOT_KEPT, POOLER, WARNING, RISK,
    "the role by which PgBouncer looks up passwords is not kept up to date: {why}", "")
ROW(POOLER_RULES_STALE, POOLER, WARNING, 0,
    "its PgBouncer does not follow the primary's pg_hba, and keeps the last rules: {why}", "")
ROW(POOLER_RULE_HIDES, POOLER, WARNING, 0,
    "its PgBouncer rejects clients that line {later} of the primary's pg_hba.conf admits, because "
    "it cannot follow {what} in line {*line}",
    "write line {line} with plain names and a network in numbers, or move line {later} above it if "
    "that admits nobody who must stay out")
ROW(POOLER_RULE_REJECTS, POOLER, NOTE, 0,
    "its PgBouncer rejects all clients that line {*line} of the primary's pg_hba.conf may match, "
    "because it cannot follow {what}",
    "for clients that need PgBouncer, put a line with plain names, a network in numbers and "
    "scram-sha-256 above it")

/* These come first, because they explain findings of the next topic. */
TOPIC(BY_HAND, "Edits of a generated pg_hba.conf")
ROW(HBA_EDITED, BY_HAND, NOTE, 0,
    "its pg_hba.conf was edited by hand, and on this node the edit overrides postgresql.pg_hba",
    CTL("edit-config --take {member}:pg_hba") " makes its rules the cluster's; to discard the "
    "edit, delete the file and run " CTL("reload {member}"))
ROW(OWN_HBA_EDITED, BY_HAND, NOTE, 0,
    "its pg_hba.conf was edited by hand, and on this node the edit overrides postgresql.pg_hba",
    "make the same change in postgresql.pg_hba of its settings file, or in the list for its role; "
    "to discard the edit, delete pg_hba.conf and run " CTL("reload {member}"))
ROW(HBA_EDIT_SET_ASIDE, BY_HAND, WARNING, 0,
    "manual lines of its pg_hba.conf were set aside and have no effect; comments there say why",
    "in that file, correct each line that begins with \"# Set aside by pgbaton:\" and remove that "
    "prefix, or delete the line; then run " CTL("reload {member}"))

TOPIC(PEERS, "What the other nodes see, and how the nodes differ")
ROW(PORT_CLOSED, PEERS, WARNING, OUTAGE,
    "its PostgreSQL runs, but no other node can connect to port {port} of {host}, so {consequence}",
    "open this port in the firewalls, or correct postgresql.listen")
ROW(PORT_CLOSED_TO_SOME, PEERS, WARNING, 0,
    "its PostgreSQL runs, but {node} cannot connect to port {port} of {host}, so {consequence}",
    "open this port in the firewalls, or correct postgresql.listen")
ROW(API_CLOSED, PEERS, WARNING, 0,
    "other nodes can no longer connect to its REST API at {url}, so HAProxy may take it for down",
    "open this port in the firewalls, or correct restapi.listen")
ROW(VIP_DIFFERS, PEERS, WARNING, OUTAGE,
    "it has {own_vip}, and {node} has vip {vip}, so no machine has that address {when}",
    "give all nodes the same vip, and restart the daemons that you change")
ROW(CRASH_LOOP, PEERS, WARNING, 0,
    "backends of this cluster have crashed at least {count} times in the last five minutes, and "
    "each crash ends all sessions of its node",
    CTL("why --all") " tells where, and whether disk space or memory ran out")
ROW(TLS_NAMES_DIFFER, PEERS, NOTE, 0,
    "its tls.names lack some of the primary's ({names}), so clients that verify such a name are "
    "refused after a failover to it",
    "add the names that clients use, and run " CTL("reload"))
ROW(HBA_DIFFERS, PEERS, WARNING, 0,
    "its pg_hba.conf has other lines for clients than that of the primary {primary} ({count} here, "
    "{primarys_count} there), so a failover changes who can log in",
    "compare pg_hba_file_rules on both, and keep the lines in postgresql.pg_hba with "
    CTL("edit-config"))
ROW(PARAMETER_DIFFERS, PEERS, NOTE, 0,
    "ALTER SYSTEM has set {*parameter} here, and not to the same value on {other}, so a failover "
    "can change it",
    CTL("edit-config --take {member}:{parameter}") " makes it the cluster's, and ALTER SYSTEM "
    "RESET there takes it back")
ROW(MORE_PARAMETERS_DIFFER, PEERS, NOTE, 0,
    "ALTER SYSTEM has set more parameters here than can be named, and they differ on {other}",
    "compare postgresql.auto.conf on both, and move the lines to postgresql.parameters")

TOPIC(FILES, "Lines in PostgreSQL's configuration files")
ROW(LINE_INVALID, FILES, WARNING, SETTING,
    NOT_IN_EFFECT "{*file}:{line}: {why};", "correct this line")
ROW(LINE_STOPS_START, FILES, WARNING, SETTING,
    NOT_IN_EFFECT "{*file}:{line}: {why};", "correct this line, or PostgreSQL " WORDS_NO_START)
ROW(LINE_COMMENTED_OUT, FILES, WARNING, SETTING,
    NOT_IN_EFFECT "{*file}:{line}: {why}; the line is a comment now", "correct it, then run reload")
ROW(INCLUDE_MISSING, FILES, WARNING, SETTING, NOT_IN_EFFECT "{why}", "")

TOPIC(PARAMETERS, "Settings that PostgreSQL refuses")
ROW(AUTH_LINES_REFUSED, PARAMETERS, WARNING, SETTING, NOT_IN_EFFECT "postgresql.{why}", "")
ROW(LIBRARY_REFUSED, PARAMETERS, WARNING, SETTING | RANKS_LAST,
    NOT_IN_EFFECT "postgresql.parameters.{*parameter}: PostgreSQL says: {why}", "")
ROW(PARAMETER_REFUSED, PARAMETERS, WARNING, SETTING,
    NOT_IN_EFFECT "postgresql.parameters.{*parameter}: PostgreSQL says: {why}", "")
ROW(SETTINGS_STOP_START, PARAMETERS, WARNING, SETTING,
    NOT_IN_EFFECT "PostgreSQL would not start: {why}", "")
ROW(TLS_FILES_REFUSED, PARAMETERS, WARNING, 0,
    "PostgreSQL cannot load its files for TLS, and " WORDS_NO_START ": {why};",
    "repair or restore that file, and run " CTL("reload"))
ROW(SETTINGS_TAKEN_BACK, PARAMETERS, WARNING, SETTING,
    NOT_IN_EFFECT "it has the settings of its last start until a reload, because it did not start "
    "with the new ones: {why}", "")

TOPIC(ALTER_SYSTEM, "What ALTER SYSTEM has set")
ROW(ALTER_SYSTEM_TAKEN_BACK, ALTER_SYSTEM, WARNING, SETTING,
    NOT_IN_EFFECT "what ALTER SYSTEM set last, because PostgreSQL did not start with it: {why};",
    "postgresql.auto.conf.refused has those lines, and a reload of the daemon ends this notice")
ROW(LIBRARIES_TAKEN_BACK, ALTER_SYSTEM, WARNING, SETTING,
    NOT_IN_EFFECT "the libraries that ALTER SYSTEM has set, because nobody could log in: {why}", "")

TOPIC(PROGRAMS, "Programs that the settings name")
ROW(BIN_DIR_EMPTY, PROGRAMS, WARNING, SETTING,
    NOT_IN_EFFECT "postgresql.bin_dir: PostgreSQL's programs are not there;",
    "correct it, then run reload")
ROW(RESTORE_ENDS_SERVER, PROGRAMS, WARNING, SETTING,
    NOT_IN_EFFECT "restore_command: it ends PostgreSQL, because it cannot run a program or has a % "
    "that is no placeholder;",
    "correct that, then run reload")
ROW(RESTORE_LEFT_OUT, PROGRAMS, WARNING, SETTING,
    NOT_IN_EFFECT "restore_command: it hung while the primary changed;",
    "repair the way to the archive, then run reload")
ROW(PROGRAM_MISSING, PROGRAMS, WARNING, SETTING,
    NOT_IN_EFFECT "{*setting}: there is no program \"{program}\" here;",
    "install it, then run reload")

TOPIC(TLS, "The cluster's own certificate authority")
ROW(CERTIFICATE_NOT_RENEWED, TLS, WARNING, 0, "it cannot issue or renew its certificate: {why};",
    "repair that, and the daemon tries again within seconds")
ROW(MEMBER_WITHOUT_TLS, TLS, WARNING, 0,
    "it requires TLS, and {*member} does not, so it may be unable to follow that node;",
    "give all nodes the same section tls")
ROW(TLS_NOT_VERIFIED, TLS, NOTE, 0,
    "it does not verify the certificates of the other nodes;",
    "run " CTL("tls enable") " there; with your own certificates, set sslmode: verify-full for "
    "each role instead, as docs/certificates.md shows")

TOPIC(PASSWORDS, "Passwords")
ROW(ROTATION_UNFINISHED, PASSWORDS, NOTE, 0,
    "a change of passwords is unfinished, and its settings have two for {secrets};",
    "unless it is still under way, finish it: run " CTL("secrets rotate") " again on all nodes, "
    "with the same words as before")

TOPIC(SETTINGS, "Other settings without an effect")
ROW(RELOAD_FAILED, SETTINGS, WARNING, 0, "its settings were not reloaded: {why}", "")
ROW(DAEMON_NEEDS_RESTART, SETTINGS, WARNING, SETTING,
    NOT_IN_EFFECT "{*setting} has changed in its settings file", "restart its daemon")
ROW(ALTER_SYSTEM_OVERRIDDEN, SETTINGS, WARNING, 0,
    "ALTER SYSTEM has no effect on {*parameter}", "use " CTL_NAME " edit-config")
ROW(RESTORE_COMMAND_IN_VAIN, SETTINGS, WARNING, 0,
    "{*place}: restore_command has no effect there",
    "move it to postgresql.recovery_conf of the settings")

#include "findings/table_check.h"

/* clang-format on */
#undef ROW
#undef SHARED
#undef TOPIC
