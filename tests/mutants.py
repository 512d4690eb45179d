#!/usr/bin/env python3
"""Planted bugs: each rule is taken away alone, and the simulator or a test has to notice.

usage: tests/mutants.py [--seeds=N] [--find-only] [name...]

Works on a copy of the tree, in build/mutants. A bug is a piece of text that is replaced in one
file; if the text is not found exactly once the list has to be brought up to date, and that is a
failure, which --find-only looks for alone. What noticed first is printed: a seed, or a unit test of
the file's folder. The last line is "N passed, N failed".
"""

import argparse
import collections
import os
import pathlib
import re
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent
TREE = ROOT / "build" / "mutants" / "tree"
FOLDERS = "base raft peer ha node machine pgctl api conf daemon"
COPIED = ["base", "raft", "peer", "ha", "node", "pgctl", "machine", "api", "conf", "daemon",
          "cli", "docs", "tests", "Makefile"]
ENVIRONMENT = {**os.environ, "PGBATON_BUILD": str(TREE / "out")}

BUILD_SECONDS = 900  # Also the tests', which have limits of their own.
SIM_SECONDS = 900
E2E_SECONDS = 600
FIRST_SEEDS = 20  # The other seeds take longer than the unit tests, so they come last.

# Name, what is taken away, file, then each text and its replacement. The numbers are those of
# docs/dev/architecture.md; rules that speak of synchronous modes come with these.
MUTANTS = [
    # Answering a round.
    ("rule-1-newer-epoch", "a voter answers although its log holds a newer epoch", "ha/rules/lease.c",
     "if (log->epoch > epoch) {", "if (false) {"),
    ("rule-1-not-applied", "only applied entries count for a member's epoch", "ha/known.c",
     "epoch = u64_max(epoch, ha->log.tail[i].epoch);", "epoch = u64_max(epoch, 0);"),
    ("rule-1-grant", "a voter answers a grant that is not in its log", "ha/rules/lease.c",
     "if (!log->holds_grant) {", "if (false) {"),
    ("rule-2-round-number", "an answer to an old round counts for the new one", "ha/rules/lease.c",
     "round->start_id != holder->start_id || round->number != flight->number ||",
     "round->start_id != holder->start_id ||"),
    ("rule-2-start", "an answer to a round of the daemon before counts", "ha/rules/lease.c",
     "round->start_id != holder->start_id || round->number != flight->number ||",
     "round->number != flight->number ||"),
    ("rule-3-ttl", "a ttl that the log does not name is answered", "ha/rules/lease.c",
     "if (ttl_ms == 0 || ttl_ms > log->ttl_max_ms) {", "if (ttl_ms == 0) {"),
    ("rule-3-short", "a voter waits for half of what it gave", "ha/rules/lease.c",
     "const uint64_t until_ms = time_add(now_ms, time_lengthen(ttl_ms) + 1);",
     "const uint64_t until_ms = time_add(now_ms, time_lengthen(ttl_ms / 2));"),
    ("rule-3-at-once", "a shorter ttl is in force before the longer has passed", "ha/leader/upkeep.c",
     "time_since(ha->now_ms, ha->upkeep.ttl_seen_ms) >= wait_ms) {",
     "time_since(ha->now_ms, ha->upkeep.ttl_seen_ms) >= wait_ms || true) {"),
    ("rule-3-granted", "a primary that was granted before it ends the wait", "ha/leader/upkeep.c",
     "ha->cluster.last.grant_index > ha->cluster.ttl_index;", "true;"),
    ("woken-beside-restarted", "a machine that wakes ignores a successor with a restarted daemon",
     "ha/member/standstill.c", "u64_max(status->ready_epoch, status->writable_epoch)",
     "status->ready_epoch"),
    ("promotion-from-outside", "a failed promotion passes for a timeline of the other site",
     "ha/rules/rejoin.c", "grant->standby && may_have_own_timeline(",
     "false && may_have_own_timeline("),
    ("namesake-while-starting", "a server that still starts follows a namesake of its timeline",
     "ha/rules/rejoin_plan.c", "return !may_hide_namesake(input) ||", "return true ||"),
    ("orphans-beside-stopped-guard", "sessions outlive their postmaster while the guard is stopped",
     "pgctl/local/action/stop_uv.c", "    step_poll(local, LOCAL_POLL_MS, kill_without_guard);\n",
     ""),
    ("rule-36-grantee", "a grantee is promoted with a foreign timeline that came after the choice",
     "ha/member/grantee.c", "FLAW_FORKED | FLAWS_FOREIGN_WAL;",
     "FLAW_FORKED | FLAW_FOREIGN_TABLES;"),
    ("rule-36-hand-over", "a foreign timeline passes for all WAL of the stopped primary",
     "ha/candidates.c", "has_later_timeline(ha, status));",
     "false);"),
    ("rule-21-demotion", "a demotion that was refused lets a node lead without a proof",
     "ha/candidates.c", " || cluster->sync_count > 0)",
     ")"),
    ("twin-confirms", "commits wait for a name under which another machine streams too",
     "ha/sync.c", " && !pg_has_twins(&ha->facts, member->name)", ""),
    ("removed-streams", "a node that was removed confirms commits under the name of its successor",
     "ha/member/standby.c", "if (ha->was_removed) {", "if (ha->was_removed && false) {"),
    ("removed-forgets", "a node that was removed streams again when it hears nobody",
     "ha/ha.c", "(ha->was_removed || raft->left_out)", "raft->left_out"),
    ("names-begin-unknown", "a new daemon does not know that commits only begin to wait",
     "ha/sync.c", "older->wanted == 0 || has_standby(older, ha->self)", "(older == NULL)"),
    ("name-in-pause", "commits wait for a new name under which nobody streams in a pause",
     "ha/leader/upkeep.c", "known != NULL && ha->cluster.pause_index != 0", "false"),
    ("backlog-untold", "the replicas do not learn which WAL the archive lacks",
     "ha/status.c", "facts->writable ? facts->unarchived :", "false ? facts->unarchived :"),
    ("demotion-unchecked", "the successor of a lost primary ends a demotion without a check",
     "ha/member/upstream.c", "PG_DEMOTION_OWN : PG_DEMOTION_TAKEN_OVER", "PG_DEMOTION_OWN : PG_DEMOTION_NONE"),
    ("demotion-handed-over", "a primary that dies in a demotion is replaced, and archives nothing",
     "ha/leader/watch_primary.c", "in_place && ha_is_changing_kind(ha)", "false"),
    ("demotion-passed-over", "a primary that is back in a demotion is not preferred",
     "ha/candidates.c", "cluster->last.standby != ha->dynamic.standby_cluster",
     "cluster->last.standby && !ha->dynamic.standby_cluster"),
    ("fence-awaited", "a primary that comes back is granted before it says that it is gone",
     "ha/leader/next_primary.c", "basis == BASIS_TIME && is_about_to_fence(ha, node, status)", "false"),
    ("fork-leads", "a standby cluster with nothing but forks gets no leader", "ha/member/pledge.c",
     "(has_no_data(ha) || is_last_resort(ha))", "has_no_data(ha)"),
    ("rewind-file-copy", "a copy of a database in the WAL after a rewind is not seen", "pgctl/format/wal.c",
     "search->has_file_copy = true;", ""),
    ("rewind-in-vain", "tables that need WAL of a lost primary follow the next one",
     "ha/rules/rejoin_plan.c", "if (has(input, FLAW_TABLES_AHEAD) &&", "if (false &&"),
    ("sync-until-demoted", "commits wait for nobody as soon as a demotion is asked for",
     "ha/sync.c", "standby_cluster && ha->cluster.last.standby)", "standby_cluster)"),
    ("rule-36-astray", "WAL of a foreign timeline makes a replica the best one",
     "ha/member/datadir.c", "!facts->record.restored &&", "false &&"),
    ("rule-36-forgotten", "a foreign timeline passes for that of the next grant",
     "ha/member/standby.c", "    remember_if_disowned(ha);", ""),
    ("rule-36-stream", "a timeline that a stream brings before its grant counts as a fork",
     "ha/member/standby.c", "(has_no_upstream || has_only_archive) &&", ""),
    ("rule-36-late", "a timeline of this cluster counts as a fork if its grant comes late",
     "ha/member/standby.c", "origin->cluster != ha->raft.cluster", "true"),
    ("rule-36-slow", "the timeline of a stranger gets time, and the next grant takes its number",
     "ha/member/standby.c", "&& !is_strangers &&", "&& (!is_strangers || true) &&"),
    ("rule-36-our-name", "a copy of whole machines passes for this cluster",
     "ha/member/standby.c", "< LATE_GRANT_MS", "!= UINT64_MAX"),
    ("rule-36-wakes", "a daemon that wakes rewinds a standby that has gone on",
     "ha/member/standby.c", "is_ahead = !upstream.unproven &&", "is_ahead = false &&"),
    ("archived-timeline", "a standby asks for ever for a lost timeline from the archive",
     "ha/rules/rejoin_plan.c", "return !input->follows.was_restarted &&", "return false &&"),
    ("later-start", "a standby follows with WAL behind the point where a grant went on",
     "ha/rules/rejoin.c", " && end.lsn <= grant->start.lsn;", ";"),
    ("later-start-branch", "a standby of a branch that was given up follows by its timeline",
     "ha/rules/rejoin.c", "is_continued && grant == marked;", "is_continued;"),
    ("rule-36-unnamed", "a promotion does not put the cluster into the name of its timeline",
     "ha/member/grantee.c", "        .cluster = ha->raft.cluster,\n", ""),
    ("rule-32-twins", "pg_rewind may take the timelines of two sites for one", "pgctl/format/history.c",
     "if (their_part.next_name != our_part.next_name) {", "if (false) {"),
    ("rule-32-replayed", "only the WAL that is replayed already is compared",
     "ha/member/upstream.c", "end.lsn =\n        u64_max(end.lsn, ha->standby.started_end.lsn);",
     ""),
    ("rule-32-open-end", "WAL whose end nobody knows counts as that of the server that it follows",
     "ha/member/upstream.c", "!upstream->remote && is_end_open(ha, upstream);",
     "!upstream->remote && is_end_open(ha, upstream) && false;"),
    ("rule-21-own-name", "a member acknowledges commits under the name of another one",
     "ha/member/upstream.c", "known != NULL ? known : &ha->settings.member;",
     "known != NULL && false ? known : &ha->settings.member;"),
    ("fetch-patience", "the leader does not wait for a standby that fetches the last WAL",
     "ha/leader/watch_primary.c", "(stopped->end_final && somebody_fetches(ha))",
     "(stopped->end_final && somebody_fetches(ha) && false)"),
    ("fetch-forked", "a standby with WAL of its own fetches the last WAL of the primary",
     "ha/member/tail.c", " && !facts->record.forked", ""),
    ("fetch-never-planned", "a switchover is broken off if the stream of its candidate has ended",
     "ha/member/tail.c", "stopped->planned ? waits_for_stream(ha) :", "stopped->planned ||"),
    ("names-unseen", "names that the session of the daemon has not read stay in effect",
     "pgctl/local/monitor/sync_uv.c", "is_to_count != (replica->sync_priority > 0)", "false"),
    ("names-no-checkpoint", "names count again before the checkpointer has read them",
     "pgctl/local/monitor/sync_uv.c", "(local->sync_names->was_on && local->facts.writable);", "false;"),
    ("names-without-session", "a standby with any names is promoted without seeing the new ones",
     "pgctl/local/monitor/sync_uv.c", "return local->sync_names->was_holding && !local", "return !local"),
    ("names-twin", "what a copy of a replica confirms counts as confirmed by the replica",
     "pgctl/local/monitor/sync_uv.c", "has_twin(facts, replica) ||", "false ||"),
    ("stranger-without-slot", "a stranger confirms commits for a member that is away",
     "pgctl/local/monitor/sync_uv.c", "return local->pg.use_slots && replica", "return false && replica"),
    ("stranger-with-slot", "a copy of a member confirms commits on the slot of this member",
     "pgctl/local/monitor/sync_uv.c", "(has_copy && passes_member(local, replica))", "false"),
    ("names-for-a-moment", "names that were empty between two looks leave the proof as it is",
     "pgctl/local/monitor/sync_uv.c", "if (is_foreign && facts->writable", "if (false && facts->writable"),
    ("names-new-daemon", "a new daemon counts on names that the checkpointer has not read",
     "pgctl/local/monitor/sync_uv.c", "(local->sync.begins &&", "(false &&"),
    ("backlog-archive-down", "an archive that is down passes for one that has the file",
     "pgctl/local/monitor/backlog_uv.c", "return backlog->refusal == BACKLOG_ARCHIVE_WORKS;", "return true;"),
    ("backlog-half-a-file", "half a file in the archive passes for the whole one",
     "pgctl/datadir/files_archive_sys.c", "if (!have_same_bytes(own, restored)) {", "if (false) {"),
    ("pledge-under-lease", "a standby stops receiving while the old primary may still commit",
     "ha/suspicion.c", "time_since(rounds_wait_left(ha), for_drift_ms)",
     "time_since(rounds_wait_left(ha), 2 * for_drift_ms)"),
    ("volume-gone-replays", "a standby whose volume is gone goes on with its replay", "ha/member/standby.c",
     "(facts->unfit == PG_UNFIT_BROKEN || facts->lost == PG_LOST_DISK)", "false"),
    ("volume-gone-chosen", "a standby that has just lost files is a candidate", "ha/member/unfit.c",
     "facts->unfit == PG_UNFIT_BROKEN && facts->in_recovery", "false"),
    ("volume-written-below", "what replay wrote below a mount point passes for the tablespace",
     "pgctl/datadir/files_places_sys.c", " || is_below_mount_point(absence->files, dir)", ""),
    ("volume-wal-below", "a segment below a mount point passes for the WAL",
     "pgctl/datadir/files_volume_sys.c", "files_check_volumes(files, path, &err) != STATUS_OK", "false"),
    ("skip-after-writes", "clients commit before the WAL that subscribers have passed is left out",
     "pgctl/local/service/conf_uv.c", "if (local->awaits.holds_writes) {", "if (false) {"),
    ("volume-cloned-below", "a clone writes below the mount point of a volume that is gone",
     "pgctl/datadir/files_places_sys.c", "plan->gives_up_volumes ? STATUS_OK :", "true ? STATUS_OK :"),
    ("switchover-no-login", "the primary does not try whether it could follow the candidate",
     "ha/member/grantee.c", "upstream_set_server(&upstream, next);", ""),
    ("restart-logs-in", "a restart depends on the candidate of a switchover that waits",
     "ha/member/grantee.c", "ha->leaving || !request_may_begin(ha) ||", "ha->leaving || !request_is_due(ha) ||"),
    ("fetch-any-end", "a daemon gives WAL although its files end elsewhere now",
     "pgctl/local/action/tail_uv.c", "is_same_end(local->facts.wal_end, question->end);", "true;"),
    ("fetch-other-epoch", "a standby without the first commit of the epoch fetches its last WAL",
     "ha/member/tail.c", "postgres_marker(ha) == ha->cluster.epoch;", "true;"),
    ("timeline-outside", "after a failed promotion of a standby cluster its timeline is used again",
     "ha/state/cluster.c", "return i > 0 && cluster->history[i - 1].standby &&",
     "return false && cluster->history[i - 1].standby &&"),
    ("rule-21-old-files", "a primary whose files are an old copy proves that nothing is lost",
     "ha/sync.c", "!was_rolled_back(ha, rule->owner, other)) {",
     "(!was_rolled_back(ha, rule->owner, other) || true)) {"),
    ("rule-33-lost-wal", "a standby that has lost WAL proves that no commit is lost", "ha/sync.c",
     "if (status == NULL || status->member.data_dir_id != data_dir_id || status->writable ||\n        status->lost_wal) {",
     "if (status == NULL || status->member.data_dir_id != data_dir_id || status->writable ||\n        false) {"),
    ("rule-33-in-place", "a primary that has lost WAL is started in place", "ha/leader/watch_primary.c",
     "ha_known_status(ha, ha->cluster.last.node)->lost_wal;", "false;"),
    ("rule-33-grantee", "a grantee that has lost WAL starts again under its grant", "ha/member/grantee.c",
     "           postgres_has_had_more(ha, end_lsn);",
     "           postgres_has_had_more(ha, end_lsn) && false;"),
    ("rule-33-unknown-end", "a grantee starts although nobody knows where its WAL ends",
     "ha/member/grantee.c", "           has_lost_commits(ha, 0);", "           false;"),
    ("rule-33-replay", "a grantee is promoted before its replay has shown what it has",
     "ha/member/grantee.c", "(!replays_still(facts) || (facts->position.lsn >=",
     "(true || (facts->position.lsn >="),
    ("slots-old-settings", "a daemon that starts drops slots by older settings", "ha/member/slots.c",
     "if (ha->slots_told_ms == 0 && (", "if (false && ("),
    ("forks-none", "a replica restores what a replaced primary wrote behind the fork", "ha/rules/rejoin.c",
     "if (fork.lsn != 0 && fork.timeline != 0 &&", "if (false && fork.timeline != 0 &&"),
    ("rule-29-old-copy", "replicas follow an old copy of the primary", "ha/status.c",
     "if (wall_ms != 0 && peer->heard_ms != 0 &&", "if (false && peer->heard_ms != 0 &&"),
    ("rule-34-missing", "a primary that was down goes on on its timeline, whoever is missing",
     "ha/leader/watch_primary.c", "return old != NULL && old->writable_start_id == old->status.start_id;",
     "return old != NULL;"),
    ("rule-34-removed", "a primary that was down goes on on its timeline after a removal",
     "ha/leader/watch_primary.c", "        return FILES_UNTOLD;", "        return FILES_NEWEST;"),
    ("rule-34-alone", "a primary that was down goes on alone on its timeline", "ha/leader/watch_primary.c",
     "!member->witness && !ha_in_raft(ha, member->id)", "false"),
    ("rule-34-rewinding", "a node that is being rewound has told its end", "ha/member/standby.c",
     "return true; /* pg_rewind even", "return false; /* pg_rewind even"),
    ("rule-34-marked", "a grantee that was down after its marker starts again in that epoch",
     "ha/member/grantee.c", "return ha->facts.record.marker_epoch == ha->cluster.epoch ||", "return"),
    ("rule-34-unmarked", "a grantee that was down before its marker starts again in that epoch",
     "ha/member/grantee.c", "(ha->cluster.served.epoch != 0 && !was_there);", "false;"),
    ("rule-34-stale", "what a standby said before the power cut counts as its end",
     "ha/leader/watch_primary.c", "peer->heard_ms >= ha->leader.handover_ms + CATCH_UP_MS && ", ""),
    ("rule-34-late", "a late status of a standby that streams counts as its end",
     "ha/leader/watch_primary.c", " && !gets_wal);", " && (gets_wal || true));"),
    ("rule-9-promoted", "old WAL behind the start of a promotion counts as that of its epoch",
     "ha/state/cluster.c", ": !grant->promotes;", ": true;"),
    ("rule-32-unserved", "a primary that never served follows a namesake before it knows its end",
     "ha/rules/rejoin_plan.c", "writer != NULL && !writer->standby",
     "writer != NULL && writer->served && !writer->standby"),
    ("rule-32-ahead", "WAL that the standby leader cannot compare gets its epoch",
     "ha/member/upstream.c", "end.timeline < upstream->timeline && end.lsn > upstream->marker_lsn", "false"),
    ("rule-14-emptied", "a paused primary says that it is gone before it has the whole log",
     "ha/member/postgres.c", "last->standby || !ha->raft.member ||", "last->standby ||"),
    ("rule-35-named", "replicas follow a primary that had lost WAL, or are rewound to it",
     "ha/leader/next_primary.c", "    command.torn = status->torn;\n", ""),
    ("rule-35-crossed", "a replica that has streamed from torn tables is a candidate",
     "ha/member/datadir.c", "    return record->follow_epoch != 0 && known <", "    return false && known <"),
    ("rule-35-streams-on",
     "a replica with other tables streams on from a primary that had lost WAL",
     "ha/member/standby.c", "if (datadir_has(ha, FLAW_ACROSS_TEAR) &&", "if (false &&"),
    ("failover-stale", "a failover is made long after the operator has given up",
     "ha/state/cluster.c", "request.set_wall_ms = command->wall_ms;", "request.set_wall_ms = 0;"),
    ("failover-waits", "a failover waits for a majority",
     "ha/asks.c", "(is_failover && ha->cluster", "(is_failover && false && ha->cluster"),
    ("failover-no-tail", "in a pause the named node does not fetch the last WAL of the primary",
     "ha/member/paused.c", "ha->cluster.request.to == ha->self &&", "false &&"),
    ("failover-in-place", "a failover in a pause starts the stopped primary again",
     "ha/leader/watch_primary.c", " !is_unwanted;", " (!is_unwanted || true);"),
    ("rule-35-inherited", "the next epoch of torn tables passes for whole",
     "ha/state/cluster.c", "    while (grant != NULL && !grant->torn) {\n        grant = cluster_parent_of(cluster, grant);",
     "    while (grant != NULL && !grant->torn) {\n        grant = NULL;"),
    ("pause-stop-not-pressed", "a fast stop that a pause overtakes ends with the lease",
     "ha/member/paused.c", "        grantee_press_stop(ha);\n", ""),
    ("sync-trailing", "commits go on waiting for a standby that slows the clients",
     "ha/sync.c", " && !trails(ha, node, TRAIL_MS)", ""),
    ("named-again", "a failover that has failed is made again, and loses commits that are back",
     "ha/leader/next_primary.c", "(request->granted_epoch != 0 || request", "(request"),
    ("named-before-loss", "a failover from a healthy primary loses commits when that primary dies",
     "ha/leader/next_primary.c", " || request_met_primary(ha))", ")"),
    ("rule-27-named-early", "a failover from a healthy primary overrules the pause when that is cut off",
     "ha/pause.c", "!request_met_primary(ha);", "true;"),
    ("pause-late-failover", "a failover from before a pause replaces a primary that still runs",
     "ha/asks.c", "&& command->unpaused &&", "&& false &&"),
    ("rule-34-replaying", "what a standby has replayed so far counts as its end",
     "ha/leader/watch_primary.c", " || status->may_have_more", ""),
    ("rule-9-new-files", "WAL from outside counts as ours if it came through the old primary",
     "ha/state/cluster.c", "(followed->standby || followed->data_dir_id == grant->data_dir_id)", "true"),
    ("handover-other-files", "a standby that has all of another data directory counts as complete",
     "ha/leader/watch_primary.c", "stopped->end_final && has_same_files(ha) ?", "stopped->end_final ?"),
    ("unfit-for-ever", "new files that were unfit once never get the first grant",
     "ha/member/unfit.c", "(facts->run == PG_RUN_UP || ha->cluster.last.epoch == 0)", "facts->run == PG_RUN_UP"),
    ("rule-33-backup", "a restored backup of the primary tells where its WAL ended",
     "ha/member/datadir.c", " || is_old_backup(ha));", ");"),
    ("rule-33-backup-grantee", "a backup in the place of the grantee is promoted",
     "ha/member/grantee.c", "outdated = FLAW_OLD_BACKUP | ", "outdated = "),
    ("rule-33-reset-chosen", "a node is chosen for the position that pg_resetwal has given it",
     "ha/candidates.c", " || status->was_reset", ""),
    ("rule-33-reset-end", "replicas are measured against the position of pg_resetwal",
     "ha/member/postgres.c", "stopped->end_final || datadir_has(ha, FLAW_RESET)",
     "stopped->end_final"),
    ("rule-33-reset-marker", "replicas follow a primary that has written other WAL since its reset",
     "ha/member/postgres.c", "    if (datadir_has(ha, FLAW_RESET)) {", "    if (false) {"),
    ("rule-33-reset-grantee", "a grantee starts after pg_resetwal", "ha/member/grantee.c",
     "(is_named(ha) ? 0 : FLAW_RESET)", "0"),
    ("rule-33-mark-timeline", "the high-water mark is forgotten at a start in place",
     "pgctl/record.c", "(mark->timeline == 0 ||", "(true ||"),
    ("rule-33-damaged-async", "an asynchronous grantee whose promotion ended too early tries it again",
     "ha/member/grantee.c", "(ha->cluster.sync_count > 0 || is_damaged)", "(ha->cluster.sync_count > 0 || (is_damaged && false))"),
    ("rule-32-namesake", "a replica follows the other site before it knows where its WAL ends",
     "ha/rules/rejoin_plan.c", "(!input->follows.is_current && may_hide_namesake(input))", "false"),
    ("rule-35-torn", "a primary that has lost WAL follows the next one with its tables",
     "ha/member/datadir.c", "return datadir_wrote_last(ha) &&", "return false &&"),
    ("rule-35-open", "it follows before its replay has shown whether it has lost WAL",
     "ha/member/datadir.c", "may_be_torn(ha) && find_own_end(ha) == 0;", "may_be_torn(ha) && false;"),
    ("in-place-other-files", "the copy of a replica goes on in the place of a synchronous primary",
     "ha/leader/watch_primary.c", "if (ha->cluster.sync_count > 0 && !has_same_files(ha))", "if (false)"),
    ("rule-34-old-marker", "a standby that has missed a start in place shows no loss of WAL",
     "ha/candidates.c",
     "cluster_marker_at(&ha->cluster, status->marker_epoch, NULL, status->position) ==",
     "status->marker_epoch =="),
    ("disk-in-doubt", "a primary whose disk has failed decides to wait for nobody", "ha/sync.c",
     "ha->facts.disk_in_doubt && has_standby", "false && has_standby"),
    ("rule-21-bypassed-on", "commits without a standby are forgotten when the primary is granted again",
     "ha/sync.c", "cluster_marker_at(&ha->cluster, primary->bypassed_epoch, NULL, bypassed.at);",
     "primary->bypassed_epoch;"),
    ("rule-21-bypassed", "standbys prove commits that were acknowledged without them",
     "ha/sync.c", "&& !lacks_bypassed(ha, end);", "&& (!lacks_bypassed(ha, end) || true);"),
    ("rejoin-namesake", "a marker of a cluster before is taken for that of a new epoch",
     "ha/state/cluster.c", "return grant != NULL && first->parent >= first->epoch &&",
     "return false && grant != NULL && first->parent >= first->epoch &&"),
    ("rule-23-serving", "SERVING after a proven grant says that older leases are over",
     "ha/state/cluster.c", "(grant->served && !grant->proven) ||", "grant->served ||"),
    ("rule-23-at-once", "older leases count as over before their time has passed", "ha/leader/upkeep.c",
     "        time_since(ha->now_ms, ha->log.granted_ms) >= time_lengthen(cluster_ttl_max(cluster))) {",
     "        true) {"),
    ("rule-23-members", "the membership changes while older leases may run", "ha/leader/upkeep.c",
     "(upkeep_serves(ha) && cluster_older_is_over(&ha->cluster));", "upkeep_serves(ha);"),
    ("rule-23-proof", "a node takes over before the lease ends, and may lack commits",
     "ha/leader/next_primary.c", "sync_may_be_proven(ha, &command.sync) && sync_has_everything(ha, node)",
     "sync_may_be_proven(ha, &command.sync)"),
    ("rule-24-beside", "two primaries, and one of them waits for no standby", "ha/state/cluster.c",
     "(rule.wanted == 0 && !cluster_older_is_over(cluster))", "false"),
    ("rule-24-covered", "a proof although some commits waited for nobody", "ha/sync.c",
     "if (ha->cluster.sync[i].wanted == 0) {", "if (false) {"),
    ("rule-26-steady", "a new primary is suspected as soon as an old one", "ha/suspicion.c",
     "time_since(ha->now_ms, ha->log.phase_since_ms) >= STEADY_TTLS * ha_ttl(ha) &&", "true &&"),
    ("rule-26-restart", "a daemon that is restarted counts as a lost node", "ha/suspicion.c",
     "(primary->down_ms < ha->rounds.seen_ms || ha->rounds.upstream_ended) &&", "true &&"),
    ("rule-26-busy", "a primary that sends WAL counts as a lost node", "ha/suspicion.c",
     "if (ha->rounds.looked_seen_ms != ha->rounds.seen_ms || gets_more) {",
     "(void)gets_more;\n    if (ha->rounds.looked_seen_ms != ha->rounds.seen_ms) {"),
    ("hold-order", "the primary stops while clients of PgBouncer still work", "ha/member/grantee.c",
     "if (hold_ask(ha)) {", "if (hold_ask(ha) || true) {"),
    ("hold-end", "clients of PgBouncer wait for ever for a primary", "ha/member/hold.c",
     "time_since(ha->now_ms, hold->since_ms) >= HOLD_MOST_MS", "false"),
    ("rule-27-revoked", "a paused epoch is revoked when its primary is not heard", "ha/state/cluster.c",
     "return cluster->pause_index != 0 && cluster->phase == CLUSTER_SERVING &&", "return false &&"),
    ("rule-27-armed", "the pause ends while the guard has no deadline", "ha/pause.c",
     "primary != NULL && pause_is_known_guarded(ha, primary) &&", "primary != NULL &&"),
    ("pause-two-writers", "a primary that was replaced in a pause writes on", "ha/member/unguarded.c",
     "if (pause_stands(ha) && (ha->cluster.last.node == ha->self || !ha_settled(ha))) {",
     "if (pause_stands(ha)) {"),
    ("pause-old-failover", "a failover that was asked for before a pause replaces a paused primary",
     "ha/pause.c", "cluster_older_is_over(cluster) && !is_node_named(ha)) {",
     "cluster_older_is_over(cluster)) {"),
    ("pause-files-open", "a replaced primary can be started writable", "ha/member/paused.c",
     "return close_files(ha) || fetch", "return fetch"),
    ("pause-found-late", "a primary that was started just before the end gets no lease",
     "ha/member/paused.c", "if (unguarded_runs(ha) || (why", "if ((why"),
    ("rule-27-once", "a guard is free again for the same pause", "pgctl/guard/deadline.c",
     "return deadline->is_free ? GUARD_REFUSAL_NONE : GUARD_REFUSAL_FREED;", ";"),
    ("rule-27-recorded", "what had ended before a pause is left to users", "pgctl/guard/deadline.c",
     "if (deadline->armed_epoch == 0 && !event->recorded) {", "if (false) {"),
    ("rule-27-gone", "what users may start again is said to be gone", "ha/member/postgres.c",
     "if (pause_stands(ha) || last->standby ||", "if (last->standby ||"),
    ("standby-fenced", "a standby cluster is promoted while an older primary may still run",
     "ha/leader/next_primary.c", "(old_is_gone(ha) && cluster_older_is_over(&ha->cluster))) {",
     "old_is_gone(ha)) {"),
    ("rule-31-lease", "a standby leader serves while an older primary may still run",
     "ha/member/standby.c",
     "ha->grant.ready_at.timeline != at.timeline\n                                       : grantee_has_lease(ha)) {",
     "ha->grant.ready_at.timeline != at.timeline : true) {"),
    ("standby-line", "a standby leader does not ask whether its WAL is that of the primary outside",
     "ha/member/upstream.c", ".remote = true,\n        .unproven = true,", ".remote = true,"),
    ("stop-unsent", "a primary stops although its WAL does not get to the candidate",
     "ha/candidates.c", "candidate->streaming = gets_wal(ha, status);",
     "candidate->streaming = status->streaming;"),
    ("cascade-circle", "replicas whose tags lead in a circle stream from each other",
     "ha/member/cascade.c", "is_in_circle(ha, above) || sync_waits_for(ha, ha->self)) {",
     "sync_waits_for(ha, ha->self)) {"),
    ("copies-at-once", "all replicas restart at once for their copies of slots", "ha/member/copies.c",
     "        is_another_first(ha)) {", "        false) {"),
    ("standstill-word", "a primary that wakes does not believe what the others say", "ha/member/standstill.c",
     "known > epoch && known <= status->log_epoch", "false && known > epoch"),
    ("standstill-silence", "who refuses a round of a woken primary does not say why", "ha/rounds.c",
     "} else if (ha_log_epoch(ha) > round->epoch) {", "} else if (false) {"),
    ("standstill-late", "an answer from before the pause renews the guard", "ha/ha.c",
     "    standstill_watch_clocks(ha); /* Before the event, which may have waited while we were paused. */\n",
     "", "    take(ha, event);\n", "    take(ha, event);\n    standstill_watch_clocks(ha);\n"),
    ("standstill-ignored", "a machine that wakes writes on for the rest of its lease",
     "ha/member/postgres.c", "if (why != NULL && !is_killed", "if (false && !is_killed"),
    ("standstill-start", "a grantee starts PostgreSQL by an answer from before the pause",
     "ha/member/grantee.c", "!standstill_is_in_doubt(ha) &&", ""),
    ("standstill-log", "a primary that reads of its successor finishes what it is doing",
     "ha/member/standstill.c",
     "last->epoch > facts->start_epoch && facts->start_epoch != 0) {", "false) {"),
    ("standstill-guard", "the guard trusts a boot clock that stood still", "pgctl/guard/deadline.c",
     "    if (is_first || jump_ms < least_ms ||",
     "    if (true || is_first || jump_ms < least_ms ||"),
    ("standstill-clock", "a primary trusts its lease although its clocks part", "ha/member/standstill.c",
     "ha->vm_pause.doubt_ms = ha->now_ms;", "ha->vm_pause.doubt_ms = 0;"),
    ("rule-10", "a candidate may be behind a standby whose pledge is counted", "ha/sync.c",
     ": is_behind(end, other)", ": false"),
    ("rule-17", "a grant ends the rules by which commits were acknowledged before", "ha/state/cluster.c",
     "    append_sync(cluster, rule->wanted > 0 ? rule : &asynchronous);",
     "    cluster->sync_count = rule->wanted > 0 ? 0 : cluster->sync_count;\n"
     "    append_sync(cluster, rule->wanted > 0 ? rule : &asynchronous);"),
    ("rule-18", "the old rule goes before the standbys of the new one have everything", "ha/sync.c",
     "count >= newest->wanted;", "true;"),
    ("rule-18-effect", "the old rule goes before PostgreSQL follows the new one", "ha/sync.c",
     "return lsn != 0 && standbys_have", "return standbys_have"),
    ("rule-22", "the rules of the old primary go as soon as the new one serves", "ha/sync.c",
     "return lsn != 0 && standbys_have(ha, lsn);",
     "return lsn != 0 && (ha->facts.sync_lsn == 0 || standbys_have(ha, lsn));"),
    ("rule-22-start", "older rules count as proven for a node with less than the last primary had",
     "ha/sync.c", "return !is_behind(end, (struct end){",
     "return true || !is_behind(end, (struct end){"),
    ("sync-option", "a primary whose command line lets commits wait for nobody is not waited for",
     "pgctl/sql/facts_pq.c", "facts->has_sync_option || text_equal", "text_equal"),
    ("rule-12-promoted", "every grantee passes for one whose promotion has dropped half a record",
     "ha/member/grantee.c", "return facts->run == PG_RUN_UP && !facts->in_recovery &&",
     "return facts->run == PG_RUN_UP || !facts->in_recovery &&"),
    ("replacement-lags", "a primary gives way to a standby without its marker, whatever that lacks",
     "ha/candidates.c", "if ((why_not == CHOOSE_ELIGIBLE ||", "if (is_before_marker || (why_not == CHOOSE_ELIGIBLE ||"),
    ("rule-13", "/primary answers 200 before SERVING is decided", "ha/report/view.c",
     "serving = ha->cluster.phase == CLUSTER_SERVING && ha_is_granted(ha);",
     "serving = ha_is_granted(ha);"),
    ("rule-31-older", "the grant after a standby leader is fenced, whatever ran before it",
     "ha/leader/next_primary.c", "if (ha->cluster.last.epoch == 0 || (old_is_gone(ha) &&",
     "if (ha->cluster.last.epoch == 0 || ha->cluster.last.standby || (old_is_gone(ha) &&"),
    ("sync-priority", "commits wait for the standby with the lowest sync_priority", "ha/sync.c",
     "one->sync_priority > other->sync_priority;", "one->sync_priority < other->sync_priority;"),
    ("rule-20", "who changes the rule need not have seen the newest one", "ha/state/cluster.c",
     "&& command->sync_version == cluster->sync_version;", ";"),
    ("rule-21", "a node is granted although it may lack a synchronous commit", "ha/candidates.c",
     "is_unproven(ha, status, sync_has_everything(ha, node));", "is_unproven(ha, status, true);"),
    ("rule-21-data", "a pledge counts with any data directory", "ha/sync.c",
     "status->member.data_dir_id != data_dir_id || status->writable", "status->writable"),
    ("sync-alone", "a primary that wrote alone is followed by a node that lacks commits", "ha/sync.c",
     "standby->node == rule->owner ? !has_all_of(end, other) :", "standby->node != rule->owner &&"),
    ("rule-22-own", "the last grant vouches for commits that were acknowledged after it",
     "ha/sync.c", "if (is_of_grantee(rule, grant)) {",
     "if (is_of_grantee(rule, grant) && false) {"),
    ("sync-gate", "a standby is promoted before its commits wait", "ha/member/grantee.c",
     "!= NULL && !sync_is_in_effect(ha)) {", "!= NULL && !sync_is_in_effect(ha) && false) {"),
    ("sync-followed", "a primary that was followed acknowledges on", "ha/sync.c",
     "newest->owner != ha->self : was_followed(ha)", "newest->owner != ha->self : false"),
    ("wal-turn", "all replicas without WAL are cloned at the same time", "ha/member/copies.c",
     "        is_another_first(ha)) {", "        false) {"),
    ("wal-circle", "a replica that lacks WAL again is cloned again at once", "ha/member/supply.c",
     "turn_backoff_ms(&ha->supply.turn, PAUSE_FIRST_MS, PAUSE_MOST_MS, ha->now_ms);", "0;"),
    ("copy-circle", "a node whose copies do not fit is copied again at once, for ever",
     "ha/rules/rejoin_plan.c", "return input->clone.is_due ?", "return true ?"),
    ("timeline-sought", "a standby asks for ever for a timeline that nobody continued",
     "ha/rules/rejoin_plan.c", "return input->follows.epoch != 0 &&", "return false &&"),
    ("timeline-twice", "two nodes begin the same timeline", "ha/member/grantee.c",
     ".timeline = cluster_free_timeline(&ha->cluster),", ".timeline = 0,"),
    ("pledge-rank", "a node whose server restarts after its pledge counts as one that has less",
     "ha/member/postgres.c", "if (end.lsn == 0 && is_pledged) {", "if (false && is_pledged) {"),
    ("rule-19-store", "a node whose store was emptied acts on the first piece of the log",
     "ha/known.c", "(ha->raft.member || ha->cluster.epoch == 0) && ", ""),
    ("forked-behind", "a replica that somebody made writable follows the next primary",
     "ha/member/datadir.c",
     "return timeline <= record->follow_timeline || is_timeline_of_another(ha, timeline);",
     "return timeline == record->follow_timeline;"),
    ("follow-unasked", "a server that somebody else started follows without a proof",
     "ha/rules/rejoin_plan.c", "input->primary->unproven && !input->end.is_known", "false"),
    ("reinit-at-once", "the data of a synchronous standby are removed while commits count on them",
     "ha/member/standby.c", "(ha->facts.run != PG_RUN_UP || !sync_counts_on_data(ha) ||", "(true ||"),
    ("standby-epoch", "WAL from outside is that of our own grant with the same timeline number",
     "pgctl/record.c", "upstream->end_is_open ? 0 : upstream->epoch;",
     "upstream->end_is_open ? 0 : record_epoch_at(record, end);"),
    ("damage-own", "an old primary whose WAL is damaged loses what only it has",
     "ha/member/standby.c", "datadir_wrote_last(ha) ||", ""),
    ("damage-machine", "a replica whose disk is full is cloned", "ha/member/damage.c",
     "has_died(ha) && ha->facts.files_at_fault &&", "has_died(ha) &&"),
    ("wal-silence", "a replica is healthy however long it gets nothing", "ha/member/supply.c",
     "return time_has_lasted(ha->supply.hungry_ms,",
     "return false && time_has_lasted(ha->supply.hungry_ms,"),
    ("replay-blocked", "a standby whose replay is blocked is promoted as it is", "ha/member/grantee.c",
     "if (facts->run == PG_RUN_UP && facts->replay_blocked) {", "if (false) {"),
    ("rule-4-restart", "a restarted voter does not wait", "ha/rules/lease.c",
     "if (!knows_older) {", "if (false) {"),
    ("rule-4-silence", "a restarted voter waits also when the epoch has served", "ha/rules/lease.c",
     "if (!knows_older) {", "if (true) {"),
    ("rule-4-other-node", "a restarted voter does not wait for a grant to another node",
     "ha/state/cluster.c", "before->node == last->node && is_over_before", "is_over_before"),
    ("rule-4-older-runs", "a restarted voter does not wait although a still older lease may run",
     "ha/state/cluster.c", " && is_over_before(cluster, before);", ";"),
    ("rule-4-own-lease", "a primary whose daemon was restarted waits for its own lease",
     "ha/rules/lease.c", "log->holds_serving || log->goes_on;", "log->holds_serving;"),
    ("restart-told-late", "the voters learn of the first round of a daemon one round late",
     "ha/rules/lease.c", "        holder->next_send_ms = now_ms;\n", ""),
    ("pause-suspicion", "a suspicion from the time of a pause revokes the grant after it",
     "ha/leader/watch_primary.c", " && !status->left_alone;", ";"),
    ("stay-never", "a standby with all WAL takes over, whatever else is lost", "ha/leader/watch_primary.c",
     "const bool stays = why_stay != NULL || ", "const bool stays = "),
    ("stay-too-long", "a primary starts in place although its recovery takes too long",
     "ha/in_place.c", " && !leader_start_takes_too_long(ha, stopped));", ");"),
    ("stay-unfit", "a primary that could not serve stays for its slots", "ha/member/stay.c",
     " || ha->unfit.epoch == epoch", ""),
    ("unfit-frozen", "a primary that waits for its disk is killed before its lease ends",
     "ha/member/unfit.c", "if (is_unkillable(ha) || ha->dynamic.pause) {", "if (ha->dynamic.pause) {"),
    ("unfit-shortcut", "primary_start_timeout ends a silent primary before primary_probe_timeout",
     "ha/member/unfit.c", "PG_UNFIT_SILENT && unfit_is_known(ha, ha->now_ms) &&", "PG_UNFIT_SILENT &&"),
    ("copies-nofailover", "a nofailover replica restarts for copies of slots", "ha/member/copies.c",
     " && !ha->slots.needs_no_copies", ""),
    ("slots-dropped-in-pause", "slots are dropped in a pause", "pgctl/sql/slot_plan.c",
     "if (scene->is_paused || ", "if ("),
    ("clone-in-pause", "a node is rebuilt in a pause", "ha/member/supply.c",
     "if (ha->dynamic.pause) {", "if (false) {"),
    ("clone-one-spare", "old files go while only one other copy runs", "ha/member/supply.c",
     "count >= SPARE_COPIES", "count >= 1"),
    ("rule-iii", "a voter does not wait after its answers", "ha/rules/lease.c",
     "if (answer->node != node && answer->epoch < epoch) {", "if (false) {"),
    ("rule-5-position", "votes before the log position is compared", "raft/election.c",
     "    if (!raft->position_checked) {\n        return RAFT_NOTE_REFUSED_NOT_CHECKED;",
     "    if (false) {\n        return RAFT_NOTE_REFUSED_NOT_CHECKED;"),
    ("rule-5-answer", "answers rounds before the log position is compared", "ha/rules/lease.c",
     "if (!log->position_checked) {", "if (false) {"),
    ("rule-5-named", "acts by a membership that means the store before", "ha/rounds.c",
     "ha->raft.position_checked && ha->raft.member &&", "ha->raft.position_checked &&"),
    ("rule-16-joined", "a new member does not wait for the failsafe lease before it", "ha/ha.c",
     "if (raft->member && !ha->raft.member) {", "if (false) {"),

    # Suspicion and choice.
    ("rule-6-completed", "hearing a round is enough, completed or not", "ha/rounds.c",
     "    if (completed_number > ha->rounds.seen_number) {", "    if (completed_number >= 0) {"),
    ("rule-6-failed", "a grantee that failed goes on sending rounds", "ha/rounds.c",
     "        ha->grant.failed_epoch == epoch || facts->guard_fenced >= epoch) {", "        false) {"),
    ("rule-7-failed", "a grantee that failed is chosen again at once", "ha/candidates.c",
     "candidate->rests = ", "candidate->rests = false && "),
    ("rule-7-slow", "slow replay is a failure", "ha/leader/watch_primary.c",
     "if (ha->cluster.phase != CLUSTER_GRANTED || status == NULL) {", "if (true) {"),
    ("unfit-stays", "a primary that cannot serve stays for ever", "ha/member/unfit.c",
     "if (unfit_is_known(ha, ha->now_ms) && candidates_have_replacement(ha)) {", "if (false) {"),
    ("unfit-alone", "a primary that cannot serve gives way although nobody can replace it",
     "ha/member/unfit.c", "if (unfit_is_known(ha, ha->now_ms) && candidates_have_replacement(ha)) {",
     "if (unfit_is_known(ha, ha->now_ms)) {"),
    ("unfit-silent", "the only server that answers nobody is never started again", "ha/member/unfit.c",
     "return is_silent_for_long(ha) ? UNFIT_KILL : UNFIT_BEAR;", "return UNFIT_BEAR;"),
    ("unfit-undead", "a server that cannot be killed keeps its lease", "ha/member/grantee.c",
     "    if (cannot_be_killed(ha)) {", "    if (cannot_be_killed(ha) && false) {"),
    ("unfit-deaths", "a primary that dies again and again is always started in place",
     "ha/member/unfit.c", "first_ms != 0 && time_since(ha->now_ms, first_ms) < DEATHS_MS;",
     "false;"),
    ("rule-8-cut", "a standby pledges while its receiver runs", "ha/member/pledge.c",
     "(facts->conninfo_set && ha->done.cut_epoch != ha->cluster.epoch) ||\n        facts->receiver_running ||",
     "false ||"),
    ("rule-8-conninfo", "a receiver that is not running may come back after the pledge",
     "ha/member/pledge.c",
     "(facts->conninfo_set && ha->done.cut_epoch != ha->cluster.epoch) ||\n        facts->receiver_running ||",
     "facts->receiver_running ||"),
    ("rule-8-follow", "a standby follows while the grant is revoked", "ha/member/standby.c",
     "        pledge_plan(ha);\n", "        pledge_plan(ha);\n        follow(ha);\n"),
    ("rule-9-continued", "a promotion does not record whose commits it continues", "ha/member/grantee.c",
     ".marker_epoch = postgres_marker(ha),", ".marker_epoch = 0,"),
    ("rule-9-promoted-again", "a standby that was not told whose WAL it gets goes by its record",
     "ha/state/cluster.c",
     "    return end.timeline != own_timeline(cluster, had) &&\n",
     "    return end.timeline == UINT32_MAX &&\n"),
    ("rule-9-outside", "WAL from outside is that of the grant whose timeline has the same number",
     "ha/state/cluster.c", "one->epoch < grant->epoch) {", "one->epoch < epoch) {"),
    ("rule-9-marker", "the choice goes by LSN alone", "ha/rules/choose.c",
     "if (a->marker_epoch != b->marker_epoch) {", "if (false) {"),
    ("rule-9-position", "the choice does not go by LSN", "ha/rules/choose.c",
     "if (a->position.lsn != b->position.lsn && input->moment != CHOOSE_STOPPED) {",
     "if (false) {"),
    ("rule-9-timeline", "what has the primary's timeline is on its line", "ha/rules/rejoin.c",
     "if (end.timeline != 0 && end.timeline != timeline) {", "if (false) {"),
    ("rule-9-hidden", "a line is left where a promotion without a first commit ended", "ha/rules/rejoin.c",
     "return is_told && end.lsn <= limit.lsn;", "return (is_told || true) && end.lsn <= limit.lsn;"),
    ("rule-9-site", "WAL of another site is taken for that of the first epoch after it",
     "ha/rules/rejoin.c", "return !cluster_may_be_foreign(cluster, first, first->parent, record) &&",
     "return (!cluster_may_be_foreign(cluster, first, first->parent, record) || true) &&"),
    ("rule-11-fenced", "an unserved grant whose server is gone is fenced", "ha/leader/leader.c",
     "return last->epoch == 0 || last->served || last->fenced;", "return true;"),
    ("rule-11-gone", "every grant is fenced", "ha/leader/next_primary.c",
     "if (ha->cluster.last.epoch == 0 || (old_is_gone(ha) &&"
     " cluster_older_is_over(&ha->cluster))) {", "if (true) {"),
    ("rule-11-process", "\"gone\" is said while processes are left", "ha/member/postgres.c",
     "return facts->run == PG_RUN_STOPPED || (", "return facts->run != PG_RUN_UP || ("),
    ("rule-12-position", "a grantee does not look at what it has", "ha/member/grantee.c",
     "    if (refusal != NULL) {", "    if (false) {"),
    ("rule-12-directory", "a grantee does not look whose data directory it has", "ha/member/grantee.c",
     "if (grant->data_dir_id != 0 && facts->record.data_dir_id != grant->data_dir_id) {",
     "if (false) {"),
    ("rule-14-serving", "a writable start after SERVING", "ha/member/grantee.c",
     "    } else if (ha->cluster.phase == CLUSTER_GRANTED) {\n        prepare(ha);",
     "    } else if (ha->facts.run == PG_RUN_STOPPED || ha->cluster.phase == CLUSTER_GRANTED) {\n"
     "        ha->grant.ready_epoch = ha->facts.run == PG_RUN_STOPPED ? 0 : ha->grant.ready_epoch;\n"
     "        prepare(ha);"),
    ("rule-14-told", "a writable start after SERVING, of which only the others know",
     "ha/member/grantee.c", "if (!grantee_has_lease(ha) || has_served(ha)) {",
     "(void)has_served;\n    if (!grantee_has_lease(ha)) {"),
    ("rule-14-gone", "\"gone\" is said while this epoch can still be started", "ha/member/postgres.c",
     "ha->log.phase_index <= ha->log.durable_index;\n\n    /* In a pause", "true;\n\n    /* In a pause",
     "const bool is_over = (last->served || ha->cluster.phase == CLUSTER_REVOKED) &&",
     "const bool is_over ="),
    ("rule-15-anybody", "any leader changes the membership", "ha/leader/upkeep.c",
     "const bool is_free = may_change_members(ha);", "const bool is_free = true;"),
    ("rule-15-failsafe", "the membership changes while a failsafe lease may run",
     "ha/leader/next_primary.c",
     "(fenced || failsafe_ends(ha))", "(fenced || true || failsafe_ends(ha))"),
    ("rule-15-at-once", "the membership changes while the last failsafe round is under way",
     "ha/leader/upkeep.c",
     "time_since(ha->now_ms, ha->leader.nobody_ms) >=\n                                   time_lengthen(cluster_ttl_max(&ha->cluster))",
     "time_since(ha->now_ms, ha->leader.nobody_ms) >= 500"),
    ("rule-15-witness", "any leader turns a witness into a standby", "ha/leader/upkeep.c",
     "known->witness != member.witness &&", "false &&"),
    ("rule-15-asked", "any leader removes a member when it is asked to", "ha/asks.c",
     "if (upkeep_serves(ha) && cluster_older_is_over", "if (cluster_older_is_over"),
    ("rule-15-granted", "a grantee that has not served yet removes a member", "ha/leader/upkeep.c",
     "ha->cluster.phase == CLUSTER_SERVING && rounds_lease_stands(ha);", "true;"),
    ("rule-25-between", "two changes of the membership between two rounds", "ha/rounds.c",
     "           lease_holder_stands(&ha->holder, &members) && !may_have_longer_lease(ha);",
     "           members.voter_count > 0 && !may_have_longer_lease(ha);"),
    ("rule-25-ttl", "a longer lease of the daemon before is forgotten", "ha/rounds.c",
     "return ha->holder.expires_ms < time_add(", "return false && ha->holder.expires_ms < time_add("),
    ("rule-16-first", "a failsafe quorum begins a lease", "ha/rules/lease.c",
     "if (members->failsafe_count == 0 || !lease_holder_runs(holder, now_ms)) {",
     "if (members->failsafe_count == 0) {"),
    ("rule-16-membership", "a failsafe quorum of a membership only the primary believes in",
     "ha/rounds.c",
     "for (uint32_t i = 0; i < ha->raft.decided_count; i++) {",
     "for (uint32_t i = 0; i < 0; i++) {"),
    ("rule-16-witness", "a witness that runs PostgreSQL counts only when that is applied",
     "ha/rounds.c",
     "if (ha->log.tail[i].server == node) {", "if (false) {"),
    ("rule-16-own-wait", "a grantee does not wait for what it gave itself", "ha/rounds.c",
     "return has_waited(ha);", "return has_waited(ha) || true;"),
    ("rule-19-settled", "acts before all that binds is applied", "ha/known.c",
     "        if (ha->log.tail[i].binding) {\n            return false;",
     "        if (false) {\n            return false;"),
    ("rule-19-mine", "acts on a grant although its log holds a newer epoch", "ha/known.c",
     "return ha_is_granted(ha) && ha_settled(ha) && ha_log_epoch(ha) == ha->cluster.epoch;",
     "return ha_is_granted(ha);"),
    ("standstill-fast-stop", "a replaced primary that wakes writes on until its fast stop begins",
     "ha/member/postgres.c", "why != NULL && !is_killed &&", "why != NULL && !is_killed && ha->action.kind != PG_ACTION_STOP &&"),

    # Versions side by side.
    ("newer-command", "a command is proposed that some member does not know", "ha/known.c",
     "member == NULL ? one->voter : member->level < needed", "member == NULL && one->voter"),
    ("member-majority", "a removal leaves the majority with nodes that are lost", "ha/asks.c",
     "return hears_majority(ha, node) ? NULL", "return true ? NULL"),
    ("member-too-old", "a new node gets a vote and does not know the synchronous rules",
     "ha/leader/admission.c", "level < cluster_level_in_use(&ha->cluster);", "false;"),
    ("newer-status", "a status with an enumerator of a newer version is dropped",
     "ha/state/fields_msgpack.c",
     "return field->unknown != FIELD_NEEDED;", "return false;"),
    ("newer-epoch", "the epoch in a command of a newer version does not count", "ha/state/cluster.c",
     "    case COMMAND_NONE: /* Of a newer version: its epoch counts like any other. */\n",
     "    case COMMAND_NONE:\n        return 0;\n"),
    ("newer-state", "a snapshot loses the fields of a newer version", "ha/state/command_msgpack.c",
     "    fields_pack_raw(&packer, cluster->unknown, cluster->unknown_size);\n", ""),

    # The lease itself, and what is done under it.
    ("lease-from-receipt", "the lease counts from the receipt of the answers", "ha/rules/lease.c",
     "u64_max(holder->expires_ms, end_of(flight));",
     "u64_max(holder->expires_ms, now_ms + time_shorten(flight->ttl_ms));"),
    ("lease-no-majority", "one answer less than a majority is enough", "ha/rules/lease.c",
     "return count * 2 > members->voter_count;", "return count * 2 + 1 >= members->voter_count;"),
    ("lease-learner", "learners count for the lease", "ha/rounds.c",
     "        if (ha->raft.members[i].voter) {\n            members.voters",
     "        if (true) {\n            members.voters"),
    ("lease-no-drift", "the lease is not shortened by the drift", "ha/rules/lease.c",
     "return flight->sent_ms + time_shorten(flight->ttl_ms);",
     "return flight->sent_ms + flight->ttl_ms;"),
    ("grant-no-majority", "GRANT without the pledges of a majority", "ha/leader/next_primary.c",
     "    if (pledged * 2 <= voters) {", "    if (pledged == 0) {"),
    ("grant-not-on-disk", "a pledge counts before it is on the voter's disk", "ha/status.c",
     "i < ha->log.tail_count && ha->log.tail[i].index <= ha->log.durable_index;\n         i++) {",
     "i < ha->log.tail_count; i++) {"),
    ("grant-decided-not-on-disk", "a pledge counts when the others have decided it", "ha/status.c",
     "ha->cluster.phase == CLUSTER_REVOKED && ha->log.phase_index > ha->log.durable_index", "false"),
    ("grant-lag", "maximum_lag_on_failover is not looked at", "ha/rules/choose.c",
     "!input->covered && choose_lag(input, candidate) > input->maximum_lag_bytes", "false"),
    ("grant-lag-forgotten", "the lag's reference is forgotten with the primary's daemon",
     "ha/known.c", "peer->told_epoch >= epoch ? peer->told_lsn",
     "peer->told_epoch > epoch ? peer->told_lsn"),
    ("grant-lag-restart", "the lag's reference is forgotten when all daemons restart",
     "ha/candidates.c", "u64_max(ha->cluster.flushed_lsn, ", "u64_max(served->served_at.lsn, "),
    ("grant-lag-unasked", "the position of the primary is not kept while a member lags",
     "ha/leader/upkeep.c", "    keep_position(ha);\n", "    (void)keep_position;\n"),
    ("grant-lag-late", "a late position of an older epoch counts", "ha/state/cluster.c",
     "command->parent != cluster->served.epoch ||", "command->parent == 0 ||"),
    ("served-once", "after 64 grants that failed the cluster never served", "ha/state/cluster.c",
     "return cluster->served.epoch != 0 ? &cluster->served : NULL;",
     "return cluster->served.epoch != 0 && cluster->served.epoch >= cluster->history[0].epoch\n"
     "               ? &cluster->served\n               : NULL;"),
    ("grant-lag-line", "what lies on a line that was left counts as had", "ha/rules/choose.c",
     "has_lsn = has_lsn < candidate->shared_lsn ? has_lsn : candidate->shared_lsn;", ""),
    ("initdb-once", "an initdb that was cut off is never made again", "ha/member/standby.c",
     "(ha->facts.data == PG_DATA_EMPTY || ha->facts.data == PG_DATA_PARTIAL);",
     "ha->facts.data == PG_DATA_EMPTY;"),
    ("initdb-unasked", "initdb by who was named before and does not know of the next", "ha/member/standby.c",
     "           leader->applied_index <= ha->log.applied_index &&\n", ""),
    ("reinit-primary", "who was to be rebuilt as a replica is when it was primary", "ha/member/local.c",
     "        ha->reinit.wanted = false;\n        ha_note(", "        ha_note("),
    ("stopped-and-lost", "a stopped primary that is lost is waited for, and handed back to",
     "ha/leader/leader.c", "*grantee = ha_fresh_status(ha, ha->cluster.last.node);",
     "*grantee = ha_known_status(ha, ha->cluster.last.node);"),
    ("grant-lag-switchover", "a switchover has its way also when the primary died before it",
     "ha/request.c", "decides = request->kind == CLUSTER_REQUEST_FAILOVER ||", "decides = true ||"),
    ("tag-switchover", "a switchover makes a node primary that is tagged nofailover",
     "ha/rules/choose.c", "candidate->nofailover && !candidate->old_primary &&", "false &&"),
    ("request-removed", "a primary stops for a candidate that is no member any more",
     "ha/rules/choose.c", "if (!candidate->member) {", "if (false) {"),
    ("request-late", "a switchover whose hour was missed is made up for", "ha/request.c",
     "return scheduled_ms != 0 &&", "return false &&"),
    ("grant-lag-served", "after a grant that failed everybody may lack anything",
     "ha/candidates.c",
     "= cluster_last_served(&ha->cluster);",
     "= ha->cluster.last.served ? &ha->cluster.last : NULL;"),
    ("follow-once", "whether the line was left is looked at once only", "ha/rules/rejoin_plan.c",
     " && pg_is_streaming(input->facts)", ""),
    ("unguarded-for-ever", "while a server without a guard is waited for nobody is admitted",
     "ha/leader/next_primary.c",
     "nobody_can(ha, fenced); /* It may have stopped, and its node be out of the membership. */", ""),
    ("rule-28-ended", "a writable server without a guard is never ended", "ha/member/unguarded.c",
     "|| has_waited_too_long(ha))) {", "|| (false && has_waited_too_long(ha)))) {"),
    ("rule-28-again", "whoever runs a writable server without a guard is granted", "ha/member/unguarded.c",
     "if (last->node != ha->self || last->standby) {", "if (true) {\n        return true;"),
    ("rule-28-beside", "another node is granted beside a server without a guard",
     "ha/leader/next_primary.c", "    if (unguarded != 0) {", "    if (false) {"),
    ("rule-28-blocks", "a lost node that ran a server without a guard blocks the cluster",
     "ha/leader/next_primary.c", "!(has_served && has_been_ended(ha, node))) {",
     "!(has_served && false && has_been_ended(ha, node))) {"),
    ("rule-29-forked", "a standby that somebody made writable follows with what it wrote",
     "ha/member/datadir.c", "    if (!is_stopped && !unguarded_runs(ha)) {", "    if (true) {"),
    ("rule-29-chosen", "a standby with WAL of its own is chosen", "ha/status.c",
     "datadir_has(ha, FLAW_REWIND_ONLY) ? PG_DATA_PARTIAL", "false ? PG_DATA_PARTIAL"),
    ("rule-29-stopped", "a replica that was started as a primary passes for a candidate",
     "ha/member/datadir.c", "is_stopped ? is_forked(ha)", "false ? is_forked(ha)"),
    ("rule-29-streams", "a standby with WAL of its own streams on", "ha/rules/rejoin_plan.c",
     "!input->facts->record.forked;", "true;"),
    ("handover-incomplete", "HANDOVER before the shutdown checkpoint has arrived",
     "ha/rules/choose.c", "return lag > 0 ? CHOOSE_INCOMPLETE : CHOOSE_ELIGIBLE;",
     "return CHOOSE_ELIGIBLE;"),
    ("handover-unsure-end", "the end of WAL that is sure is taken for the end", "ha/member/postgres.c",
     "        if (ha->facts.wal_end.lsn != 0) {\n            ha->stopped.end = done->position;",
     "        if (true) {\n            ha->stopped.end = done->position;"),
    ("stop-unprepared", "a planned stop waits for the checkpoint when nobody is served",
     "ha/member/grantee.c",
     "if (is_prepared(ha) || is_overdue) {", "(void)is_prepared;\n    if (true || is_overdue) {"),
    ("stop-rounds", "the rounds end while a planned stop goes on", "ha/rounds.c",
     ": time_add(ha->grant.stopping_ms, grantee_stop_patience(ha));", ": ha->grant.stopping_ms;"),
    ("stop-not-pressed", "a fast stop that takes too long ends with the lease", "ha/member/grantee.c",
     "    if (ha->grant.stopping_epoch == epoch) {\n        grantee_press_stop(ha);",
     "    if (ha->grant.stopping_epoch == epoch) {\n        (void)grantee_press_stop;"),
    ("stop-holds-up", "what comes before a stop holds up the next grant", "ha/member/postgres.c",
     "(ha->action.kind == PG_ACTION_NONE || ha->action.kind == PG_ACTION_PREPARE_STOP) &&",
     "ha->action.kind == PG_ACTION_NONE &&"),
    ("promote-no-lease", "promotion before the lease runs", "ha/member/grantee.c",
     "if (!grantee_has_lease(ha) || has_served(ha)) {", "if (has_served(ha)) {"),

    # The guard.
    ("guard-no-fence", "the guard never begins its fence", "pgctl/guard/deadline.c",
     "        deadline->now_ms >= binding(deadline).fence_ms) {", "        false) {"),
    ("guard-no-kill", "what does not stop by itself is not killed", "pgctl/guard/deadline.c",
     "deadline->phase == GUARD_PHASE_FENCING && deadline->now_ms >= kill_ms(deadline)) {",
     "false) {",
     "        return kill_ms(deadline);", "        return TIME_NEVER;"),
    ("guard-no-timer", "a guard that is stopped outlives the deadline", "pgctl/guard/deadline.c",
     "    return binding(deadline).end_ms;", "    return TIME_NEVER;"),
    ("guard-late-renewal", "the guard takes a renewal after the fence", "pgctl/guard/deadline.c",
     "    if (is_fenced(deadline)) {\n        return GUARD_REFUSAL_FENCED;\n    }\n    return deadline->phase",
     "    if (is_fenced(deadline)) {\n        return GUARD_REFUSAL_NONE;\n    }\n    return deadline->phase"),
    ("guard-lower-epoch", "the guard takes a lower epoch", "pgctl/guard/deadline.c",
     "return epoch < deadline->highest_epoch ? GUARD_REFUSAL_EPOCH_LOW : GUARD_REFUSAL_NONE;",
     "return GUARD_REFUSAL_NONE;",
     "ASSERT(epoch > deadline->highest_epoch || is_free_for(deadline, epoch));", ""),
    ("guard-second-start", "the guard starts a second server under an epoch",
     "pgctl/guard/deadline.c",
     "    if (epoch <= deadline->ended_epoch) {\n        return GUARD_REFUSAL_EPOCH_ENDED;\n    }\n"
     "    /* The highest itself",
     "    /* The highest itself",
     "ASSERT(epoch > deadline->highest_epoch || is_free_for(deadline, epoch));", ""),
    ("guard-orphans", "the backends of a killed postmaster are left alone",
     "pgctl/guard/deadline.c",
     "            begin_killing(deadline);\n        } else {",
     "            deadline->phase = GUARD_PHASE_IDLE;\n        } else {"),
    ("guard-only-postmaster", "the guard kills the postmaster and not its backends",
     "pgctl/guard/tree_sys.c",
     "if (kill_all && kill(pid, SIGKILL) == -1 && errno == EPERM) {",
     "if (kill_all && pid == tree->server_pid && kill(pid, SIGKILL) == -1 && errno == EPERM) {"),
    ("guard-margin", "the guard kills without knowing how long that takes",
     "pgctl/guard/loop_sys.c", "loop->kill_margin_ms + SWEEPS_SET_ASIDE * took_ms);",
     "loop->kill_margin_ms);"),
    ("orphans-replaced", "backends whose program was replaced on disk are not found",
     "pgctl/os/proc_sys.c", "if (text_ends_with(target, deleted)) {", "if (false) {"),
    ("orphans-named", "backends of a program with another name are not found",
     "pgctl/os/proc_sys.c", "read_title(pid, title) && text_starts_with(title, TITLE_PREFIX)", "false"),

    # One node goes on alone.
    ("recover-unheard", "an old member retires for any cluster, or for none", "raft/recover.c",
     "if (raft->hard.cluster_id != 0 && came_later(message->cluster_id, raft->hard.cluster_id)) {",
     "if (false) {"),
    ("recover-same-id", "the new cluster has the id of the old one", "raft/recover.c",
     "raft->hard.cluster_id = next_id(raft->hard.cluster_id, raft->settings.new_cluster_id);", ";"),
    ("recover-votes", "a member that retired votes again", "raft/view.c",
     "member->kind == RAFT_MEMBER_VOTER && !raft_is_retired(raft);",
     "member->kind == RAFT_MEMBER_VOTER;"),
    ("recover-forgets", "a member that retired does not know it after a restart", "raft/recover.c",
     "raft->hard_changed = true;\n        raft->kept_ms = 0;", "raft->kept_ms = 0;"),
    ("recover-answering", "a node goes on alone while another voter answers", "raft/recover.c",
     "raft_answering_voter(raft, event->kept, event->kept_count)[0] != '\\0') {", "false) {"),
    ("recover-epochs", "a node that went on alone counts on where the lost nodes did",
     "ha/state/cluster.h",
     "return (cluster_era(epoch) + 1 + random % CLUSTER_ERA_CHOICES) * CLUSTER_ERA_EPOCHS + 1;",
     "return epoch + 1 + 0 * random;"),
    ("recover-rewinds", "a lost node is rewound, although nobody knows its timelines",
     "ha/rules/rejoin.c", "cluster_era(record->marker_epoch) != cluster_era(cluster->last.epoch)",
     "false"),
    ("recover-through", "a lost node is taken for one that followed the next primary",
     "ha/state/cluster.c", "if (cluster_era(epoch) != cluster_era(grant->epoch)) {", "if (false) {"),
    ("recover-left-behind", "emptied nodes begin a second cluster with data that were left behind",
     "raft/formation.c", "return !raft->settings.joins_only;", "return raft != NULL;"),

    # Raft.
    ("raft-vote-not-durable", "a vote leaves before it is on disk", "raft/raft.c",
     "message->after_persist = !durable;", "message->after_persist = false;"),
    ("raft-own-vote", "a candidate counts its own vote before it is on disk", "raft/election.c",
     "} else if (raft_hard_is_durable(raft)) {\n            raft_leader_start",
     "} else {\n            raft_leader_start"),
    ("raft-ack-not-durable", "entries are acknowledged before they are on disk", "raft/follower.c",
     "return u64_min(raft->durable_index, raft->verified_index);", "return raft->verified_index;"),
    ("raft-learner-votes", "learners count for elections", "raft/election.c",
     "        if (member->kind == RAFT_MEMBER_VOTER) {\n            votes[count++]",
     "        if (true) {\n            votes[count++]"),
    ("raft-learner-commits", "learners count for commits", "raft/leader.c",
     "        if (member->kind != RAFT_MEMBER_VOTER) {\n            continue;\n        }\n"
     "        if (member->id == raft->self) {\n            values",
     "        if (member->id == raft->self) {\n            values"),
    ("raft-old-term", "an entry of an older term is decided by counting", "raft/leader.c",
     "if (index > raft->commit_index && raft_term_at(raft, index) == raft->hard.term) {",
     "if (index > raft->commit_index) {"),
    ("raft-gives-way", "two nodes that ask for pre-votes at once go on to the vote",
     "raft/election.c", "    return message->from > raft->self;", "    return false;"),
    ("raft-short-log", "a vote for a shorter log", "raft/election.c",
     "return is_up_to_date(raft, message) ? RAFT_NOTE_NONE : RAFT_NOTE_REFUSED_VOTE_LOG;",
     "(void)is_up_to_date;\n    return RAFT_NOTE_NONE;"),
    ("raft-two-votes", "a second vote in a term", "raft/election.c",
     "return raft->hard.voted_for == 0 && raft->hard.term > raft->loaded_term;",
     "return raft->role != RAFT_LEADER;"),
    ("raft-loaded-term", "a vote in the term that the store held at the start", "raft/election.c",
     "return raft->hard.voted_for == 0 && raft->hard.term > raft->loaded_term;",
     "return raft->hard.voted_for == 0;"),
    ("raft-unchecked", "a vote before the position is compared with the others",
     "raft/election.c",
     "    if (!raft->position_checked) {\n        return RAFT_NOTE_REFUSED_NOT_CHECKED;\n    }\n", ""),
    ("raft-half", "half of the voters are a majority", "raft/quorum.c",
     "return voter_count / 2 + 1;", "return (voter_count + 1) / 2;"),
    ("raft-two-formations", "a new cluster is led by a majority of those who formed it",
     "raft/election.c",
     "    return listed < voter_count ? listed : voter_count;", "    return majority;"),
    ("raft-no-previous", "entries are taken whatever is in front of them", "raft/follower.c",
     "    if (!prev_matches(raft, message)) {\n        if (has_f",
     "    if (!prev_matches(raft, message) && message->prev_index > raft_last_index(raft)) {\n"
     "        if (has_f"),
    ("raft-commit-unverified", "a follower decides a tail that is not the leader's",
     "raft/follower.c",
     "raft_commit_to(raft, u64_min(message->commit_index, raft->verified_index));",
     "raft_commit_to(raft, u64_min(message->commit_index, raft_last_index(raft)));"),
    ("raft-apply-not-durable", "what is not on the own disk is handed out as decided",
     "raft/raft.c",
     "raft->commit_index < raft->durable_index ? raft->commit_index : raft->durable_index;",
     "raft->commit_index;"),
    ("raft-snapshot-tail", "a snapshot drops what was acknowledged behind it", "raft/follower.c",
     "if (raft_term_at(raft, snapshot->index) == snapshot->term) {", "if (false) {"),
    ("raft-wiped-votes", "a store that was wiped goes on under the old name", "raft/raft.c",
     "    if (message->to_incarnation != raft->hard.incarnation) {",
     "    if (false) {"),
    ("raft-wiped-answers", "who was wiped is taken for who it was", "raft/raft.c",
     "(sender == NULL || sender->incarnation != message->from_incarnation)) {",
     "sender == NULL) {"),
    ("raft-rolled-back", "a store that was rolled back goes on", "raft/follower.c",
     "        if (has_forgotten(raft, message)) {",
     "        if (false && has_forgotten(raft, message)) {"),
    ("raft-memory-ignored", "what the others remember of a store is not believed", "raft/hello.c",
     "if (!is_only_member(raft) && raft_memory_is_lost(raft, &memory)) {",
     "if (false && !is_only_member(raft)) {"),
    ("raft-decided-late", "a restarted node learns what is decided from a leader only",
     "raft/hello.c",
     "    if (raft->role != RAFT_LEADER && message->cluster_id != 0 &&",
     "    if (false && message->cluster_id != 0 &&"),
    ("raft-decided-elsewhere", "what is decided in another log counts as decided in ours",
     "raft/hello.c",
     "message->prev_term == raft_term_at(raft, message->prev_index)) {", "true) {"),
    ("raft-decided-later-term", "what a term decided that we do not know counts as in our leader's log",
     "raft/hello.c", " && message->term <= raft->hard.term &&", " &&"),
    ("raft-mark-ignored", "a store that shows less than its mark goes on", "raft/raft.c",
     "raft_memory_check_mark(raft);", "(void)raft_memory_check_mark;"),
    ("raft-mark-falls", "the mark falls after a start", "raft/memory.c",
     "mark->incarnation != raft->hard.incarnation || mark->term < raft->hard.term ||\n"
     "        mark->index < raft->verified_index",
     "mark != NULL"),
    ("raft-slow-is-rot", "a store that a slow disk does not show in time is thrown away",
     "raft/disk_sys.c", "err, TIMEOUT,", "err, CORRUPT,"),
    ("raft-killed-is-rot", "a store whose reader was killed is thrown away", "raft/disk_sys.c",
     "err, IO,\n            \"something", "err, CORRUPT,\n            \"something"),
    ("raft-mark-first", "the mark is written before what it is about", "raft/store_uv.c",
     "    enum status status = write_entries(self, batch, err);\n",
     "    enum status status = mark_write(self->mark_dir, mark, err);\n\n"
     "    status = status == STATUS_OK ? write_entries(self, batch, err) : status;\n"),
    ("raft-mark-late", "answers leave before the mark is on disk", "raft/store_uv.c",
     "status == STATUS_OK && !is_same(mark, &self->mark)",
     "status == STATUS_OK && !is_same(mark, &self->mark) && self->done_number > 0"),
    ("raft-old-hello", "a store that was lost is brought back into the membership",
     "raft/member.c", "            peer->hello_ms = 0;", "            ;"),
    ("raft-two-changes", "the membership changes before the last change is decided",
     "raft/member.c",
     "if (!raft_leader_ready(raft) || raft->config.index > raft->commit_index ||",
     "if (!raft_leader_ready(raft) ||",
     "    ASSERT(raft->config.index <= raft->commit_index);\n", ""),
    ("raft-early-change", "the membership changes before the new leader has decided anything",
     "raft/member.c",
     "if (!raft_leader_ready(raft) || raft->config.index > raft->commit_index ||",
     "if (raft->config.index > raft->commit_index ||",
     "    ASSERT(raft_leader_ready(raft));\n", ""),
    ("raft-commit-early", "the leader counts its own entries before they are on disk",
     "raft/leader.c",
     "index = quorum_of(raft, offsetof(struct progress, match_index), "
     "raft->durable_index);",
     "index = quorum_of(raft, offsetof(struct progress, match_index), "
     "raft_last_index(raft));"),

    # Both cores joined.
    ("node-applied-first", "an entry is applied before ha/ hears that it is in the log",
     "raft/driver.c", "    tell_log(driver, &update);\n    apply(driver, &update);\n",
     "    apply(driver, &update);\n    tell_log(driver, &update);\n"),
    ("node-appended-untold", "ha/ hears of an entry only when it is decided", "node/log.c",
     "    ha_log_appended(engine->ha, entry->index, entry->term, decode(engine, entry));\n", ""),
    ("node-truncated-untold", "ha/ does not hear that an entry is cut off", "node/log.c",
     "    ha_log_truncated(engine->ha, from_index);\n", ""),
    ("node-to-stranger", "ha/ talks to a node that is no member", "node/carry_out.c",
     "        for (uint32_t j = 0; j < config->count; j++) {",
     "        if (message->to != 0) {\n"
     "            engine->ops->send(engine->owner, message->to, FRAME_CHANNEL_HA, engine->frame,\n"
     "                (uint32_t)size);\n        }\n"
     "        for (uint32_t j = 0; j < config->count && message->to == 0; j++) {"),
    ("node-from-stranger", "ha/ listens to a node that is no member", "node/engine.c",
     "is_member = raft_config_find(raft_config(engine->raft), from) != NULL;", "is_member = true;"),
    ("node-false-name", "Raft takes a message that one node sends in the name of another",
     "node/engine.c", "    if (message->from == from) {", "    if (from != 0) {"),
    ("node-snapshot-index", "a snapshot is named after the entry in front of its last",
     "node/log.c", "            .index = applied_index,", "            .index = applied_index - 1,"),
    ("node-refusal-untold", "ha/ does not hear that Raft has refused a proposal",
     "node/carry_out.c", "        ha_proposal_refused(engine->ha, command->kind);\n", ""),
    ("node-event-lost", "what moves while a step is carried out is no reason for another step",
     "node/log.c", "    engine->log_moved = true;\n", ""),
    ("node-config-untold", "ha/ goes on with the dynamic configuration before", "node/carry_out.c",
     "is_read ? &dynamic : NULL", "is_read && false ? &dynamic : NULL"),
    ("node-after-end", "a node whose store has lost its memory goes on", "node/engine.c",
     "    if (engine->has_ended) {\n        return false;\n    }\n", ""),

    # Not safety, but the reason for it all.
    ("raft-left-out", "who was called in by a lost leader waits for ever", "raft/formation.c",
     "return raft_is_left_out(raft) && !raft_is_voter(raft);",
     "return raft_is_left_out(raft) && false;"),
    ("raft-removed-returns", "who was removed comes back by itself", "raft/formation.c",
     "return raft_is_left_out(raft) && !raft_is_voter(raft);",
     "return raft_is_left_out(raft);"),
    ("suspect-never", "nobody ever suspects the primary", "ha/suspicion.c",
     "!= 0 && rounds_silent_ms(ha) >= patience_ms;", "!= 0 && false;"),
    ("one-way-only", "rounds wait for a connection that a bad network holds up", "peer/mesh_uv.c",
     "channel == FRAME_CHANNEL_HA && link_is_behind(link);", "false;"),
    ("suspect-at-once", "one missed round is suspicious", "ha/suspicion.c",
     "!= 0 && rounds_silent_ms(ha) >= patience_ms;",
     "!= 0 && rounds_silent_ms(ha) >= patience_ms / 4;"),
    # The first epoch, and planned changes.
    ("first-epoch-untold", "a standby is promoted beside a primary whose daemon is missing",
     "ha/leader/first_epoch.c", "if (status->streaming && !writable_known) {", "if (false) {"),
    ("rule-30-stale", "a replica is promoted while the last primary may still come",
     "ha/leader/next_primary.c", "from_before == 0 &&\n        node != input->named &&", "from_before != 0 &&"),
    ("rule-30-replaced", "a primary that was replaced before the first epoch is granted",
     "ha/leader/first_epoch.c", "if (pledge != NULL ? is_ahead(pledge, found) : ", "if (false && "),
    ("promote-directory", "whoever types pg_ctl promote has promoted a replica", "pgctl/datadir/files_sys.c",
     "symlink(PROMOTE_LINK, path) == -1", "mkdir(path, 0700) == -1"),
    ("signal-unwatched", "a primary without its signal file is gone while another one starts",
     "pgctl/local/watch_uv.c", "!files_is_protected(&local->files));", "false);"),
    ("signal-late", "a primary that recovers can be restarted writable by others",
     "pgctl/local/action/start_uv.c", "        watch_protect(local);\n", ""),
    ("guard-leaves-backends", "the backends of a killed guard write on",
     "pgctl/guard/reaper_sys.c", "    kill_rest(&tree, cgroup, address);\n", ""),
    ("guard-any-lease", "whoever speaks to the guard can make the lease an hour longer",
     "pgctl/guard/deadline.c", "time_add(deadline->now_ms, deadline->limit_ms)",
     "time_add(deadline->now_ms, GUARD_LEASE_MAX_MS)"),
    ("unguarded-silent", "a writable server whose connections are taken runs on without a guard",
     "ha/member/unguarded.c", ": facts->in_production);", ": false);"),
    ("switchover-past-end", "a standby that left the primary's line takes over as complete",
     "ha/rules/choose.c", "return input->clean_end && candidate->position.lsn >", "return false && 1 >"),
    ("start-leaving", "a primary that died is started again on a node that is about to exit",
     "ha/leader/watch_primary.c", "judge_again(ha) == CHOOSE_ELIGIBLE &&", "heard &&"),
    ("files-old", "the last primary goes on with an old copy of its files, and newer rows are lost",
     "ha/leader/watch_primary.c", "} else if (files == FILES_OLD) {", "} else if (false) {"),
    ("disk-no-connection", "a disk that stands still goes unnoticed while all connections are in use",
     "pgctl/local/monitor/probe_uv.c", "local->facts.sql_ok && local->facts.wal_stood_ms >= SILENT_MS", "false"),
    ("passed-any", "any later timeline passes for that of the primary",
     "ha/rules/rejoin.c", "end.timeline == primary_timeline && end.timeline > record->follow_timeline;",
     "end.timeline > record->follow_timeline + primary_timeline * 0;"),
    ("rule-36-vouch", "a grantee that has not begun vouches for a foreign timeline",
     "ha/member/datadir.c", "(last->served || pause_is_set(ha) ||", "(true ||"),
    ("rule-36-unheard", "a standby that hears no leader is rewound by its old grants",
     "ha/member/standby.c", "if (leader_of_our_epoch(ha) == NULL) {", "if (false) {"),
    ("passed-backup", "a backup of another branch passes for a standby that has gone on",
     "ha/rules/rejoin.c", "followed->served_at.timeline == record->follow_timeline &&", ""),
    ("diverged-streams", "a stream wipes out the reason why a replica may not follow",
     "ha/member/postgres.c",
     "&&\n        (ha->standby.diverged_epoch == 0 || ha->standby.diverged_epoch != epoch) &&",
     "&&"),
    ("disk-idle", "WAL that nobody tries to flush passes for a disk that stands still",
     "pgctl/local/monitor/probe_uv.c", "memory->wal_waits && memory->flush_waits", "memory->wal_waits"),
    ("disk-stuck", "processes that wait for their turn to write WAL are not seen",
     "pgctl/sql/facts_pq.c", "'{walwrite,walsync,", "'{walsync,"),
    # A suspended primary.
    ("rule-37-fresh", "a round from before the freeze thaws", "ha/member/suspension.c",
     "round > suspension->stale_round &&", ""),
    ("rule-37-number", "a thaw counts although the clock has jumped again", "pgctl/guard/deadline.c",
     "if (event->freeze != deadline->freeze.number) {", "if (false) {"),
    ("rule-37-stop", "a frozen server gets a signal for which it would have to run",
     "pgctl/guard/deadline.c", "mode == GUARD_STOP_KILL || deadline->freeze.is_frozen",
     "mode == GUARD_STOP_KILL"),
    ("rule-38-writable", "a frozen server is not reported as writable", "ha/status.c",
     "facts->freeze.is_frozen || unguarded_runs(ha)", "unguarded_runs(ha)"),
    ("rule-38-gone", "a frozen server is reported as gone", "ha/member/postgres.c",
     "static bool writable_is_gone(const struct pg_facts *facts)\n{\n    return ",
     "static bool writable_is_gone(const struct pg_facts *facts)\n{\n    return facts->freeze.is_frozen || "),
    ("rule-39", "a frozen server is held although another node was granted", "ha/member/suspension.c",
     "if (overtaken != NULL || !has_no_grant_between(ha) || ha->raft.retired) {",
     "if (!has_no_grant_between(ha) && false) {", " || !unguarded_may_go_on(ha)) {", ") {",
     "} else if (is_due) {", "} else {"),
    ("suspension-rings", "the timer of the lease ends a frozen server", "pgctl/guard/deadline.c",
     "    return binding(deadline).end_ms;", "    return deadline->armed.end_ms;"),
    ("suspension-outage", "the first two nodes that meet after an outage replace the primary",
     "ha/outage.c", "return ha->outage.over_ms != 0 &&", "return false && ha->outage.over_ms != 0 &&"),
    ("suspension-heard", "the leader hears a suspended primary and grants another node",
     "ha/leader/next_primary.c", "return status->suspension.state == HA_SUSPENSION_FROZEN;",
     "return status == NULL;"),
    ("suspension-standbys", "after an outage commits wait for no standby", "ha/sync.c",
     "if (!serves_here(ha) || is_in_outage(ha)) {", "if (!serves_here(ha) || (is_in_outage(ha) && false)) {"),
    # Limits.
    ("config-too-large", "a configuration that an older member cannot store is taken", "ha/config_size.c",
     "member->level < CLUSTER_LEVEL_LARGE_CONFIG", "false"),
    # A new cluster.
    ("initdb-without-watchdog", "a node that could never be primary makes the cluster",
     "ha/leader/first_epoch.c", "if (status->watchdog_failed) {", "if (false) {"),
    # Clusters from Patroni.
    ("first-epoch-standby", "an adopted standby cluster waits for the daemon of the other site",
     "ha/leader/first_epoch.c", "writable != 0 || ha->dynamic.standby_cluster, reason",
     "writable != 0, reason"),
    ("rewind-login", "a refused login never counts as a failed rewind", "pgctl/local/service/connect_uv.c",
     "local->action.kind == PG_ACTION_REWIND &&", "false &&"),
    # Voters that leave in order.
    ("leave-first-stop", "the first stop takes a vote", "ha/leader/votes.c",
     "roll->voters > 1 && roll->staying * 2 <= roll->members &&",
     "roll->voters > 1 && roll->staying < roll->members &&",
     "(roll->is_urged && stays(ha, ha->self))", "(roll->asking != 0 && stays(ha, ha->self))"),
    ("leave-both-first", "a node that is being stopped counts as one that stays", "ha/known.c",
     "status != NULL && !status->leaving && ha_is_connected(ha, node) &&",
     "status != NULL && ha_is_connected(ha, node) &&"),
    ("leave-absent-last", "the node that leaves loses its vote before the absent ones",
     "ha/leader/votes.c", "(!is_reliable || roll->first_to_lose == 0)", "roll->first_to_lose == 0"),
    ("leave-rule-25", "votes are taken without rules 15, 23 and 25", "ha/leader/votes.c",
     "!may_change && serves && (takes || next_voter != 0)", "!may_change && serves && !takes && next_voter != 0",
     "} else if (may_change && takes) {", "} else if (takes) {"),
    ("leave-long-round", "votes wait for the next round of a long ttl before they move",
     "ha/leader/votes.c", "lease_holder_hurry(&ha->holder);", "(void)0;"),
    ("leave-no-leadership", "a primary that leaves never gets the leadership", "ha/leader/upkeep.c",
     "!(ha->leaving || votes_release_is_awaited(ha)));", "true);"),
    ("leave-slow-successor", "a node ends while its successor still takes over", "ha/member/leave.c",
     "(ha->cluster.phase != CLUSTER_GRANTED && time_since(", "(time_since("),
    ("leave-old-copy", "an old copy of the last primary goes on in place", "ha/member/pledge.c",
     "facts->wal_end.lsn >= ha->cluster.flushed_lsn &&", ""),
    ("rule-40-absent", "a node that is away does not get its vote back", "ha/leader/votes.c",
     "&& !has_just_joined ? roll->absent : 0;", "&& false ? roll->absent : 0;"),
    ("rule-40-minority", "votes return before a majority of the members is back", "ha/leader/votes.c",
     "if (roll->staying * 2 <= roll->members) {", "if (false) {"),
    ("rule-40-half", "the primary stops half way when it takes the votes", "ha/leader/votes.c",
     "(roll->has_lost_vote || (roll->is_urged", "((roll->is_urged"),
    ("rule-40-mark", "a node that never had a vote is marked too", "ha/leader/votes.c",
     " && ha_votes_when_whole(ha, member) &&\n           (member->voter || status == NULL || !status->novote);",
     ";"),
    ("rule-40-bear", "an absent node gets a vote although that costs the majority", "raft/member.c",
     "is_absent ? can_bear_absent_voter(raft) :", "is_absent ? true :"),
    ("rule-40-learns", "a node learns of its lost vote only from the newest membership", "raft/member.c",
     "if (config.index <= raft->commit_index) {", "if (config.index <= raft->commit_index || taken_index != 0) {"),
    ("rule-41-lingers", "a replica does not wait for a shutdown of the others", "ha/leader/votes.c",
     "roll.is_urged || !ha_known_status(ha, member->id)->lingers;", "true;"),
    ("rule-41-takes", "a primary that is being stopped takes votes", "ha/leader/votes.c",
     "(roll->is_urged && stays(ha, ha->self))", "roll->is_urged"),
    ("rule-41-serves-on", "a primary hands over at once to a node that would be alone", "ha/member/grantee.c",
     "ha->leaving && !leave_serves_on(ha) ?", "ha->leaving ?"),
    ("rule-41-record", "a shutdown is not recorded", "ha/leader/watch_primary.c",
     "if (is_shutdown && stopped->end_final) {", "if (false) {"),
    ("rule-41-holds", "after a shutdown a node is chosen that lacks some WAL", "ha/candidates.c",
     "input->moment == CHOOSE_REVOKED && cluster_was_shut_down(cluster) &&", "false &&"),
    ("rule-41-proves", "the record of a shutdown is no proof", "ha/sync.c",
     "return cluster_was_shut_down(cluster) && cluster->last.served &&", "return false &&"),
    ("rule-41-era", "a new era keeps the record of a shutdown", "ha/state/cluster.c",
     "cluster->shutdown_epoch = 0;", ""),
    ("rule-42-asks", "the only voter does not ask the members after a boot", "ha/ha.c",
     "ha->alone.has_asked = settings->was_alone;", "ha->alone.has_asked = true;"),
    ("rule-42-proposes", "a voter decides while it asks the members", "ha/known.c",
     "ha_has_applied_all(ha) &&\n           !ha_must_ask_members(ha);", "ha_has_applied_all(ha);"),
    ("rule-42-round", "a voter answers rounds while it asks the members", "ha/rounds.c",
     " && !ha_must_ask_members(ha),", ","),
    ("rule-42-store", "an emptied store answers for its member", "raft/recover.c",
     "peer->mate_incarnation == member->incarnation && ", ""),
    ("rule-42-hears", "a member answers although it hears no leader", "ha/era.c",
     "status->heard_primary_ms == HEARD_MS ||", "true ||"),
    ("rule-42-again", "a few voters that were without a leader do not ask again", "ha/era.c",
     "if (era_heard_primary_ms(ha) == 0 && !ha_is_alone(ha)) {", "if (false) {"),
    ("era-waits", "a restarted voter waits for the primary that begins an era", "ha/state/cluster.c",
     "return before != NULL && before->node",
     "return before != NULL && before->epoch + 1 == last->epoch && before->node"),
    ("rule-42-joins", "a few voters take in a store that was emptied for an era", "ha/leader/upkeep.c",
     "!may_be_left_behind(ha);", "true;"),
    ("rule-43-counts", "an era does not wait for a majority with empty stores", "ha/era.c",
     "count_emptied(ha) >= alone->era_needs", "count_emptied(ha) >= 1"),
    ("rule-43-waits", "an era does not wait for the leases that its members gave", "ha/era.c",
     "ha->voter.start_ms = ha->now_ms;", ""),
    ("rule-43-heard", "a member that has heard the old primary empties its store", "ha/era.c",
     "ha->alone.primary == node ? ha->start_ms : find_heard_ms(ha);", "ha->start_ms;"),
    ("rule-43-started", "a member forgets at a restart that it may have heard the old primary", "ha/era.c",
     "return u64_max(ha->alone.primary_ms, ha->start_ms);", "return ha->alone.primary_ms;"),
    ("rule-43-refuses", "an era begins although a member hears the primary", "ha/era.c",
     "if (somebody_heard_primary(ha)) {", "if (false) {"),
    ("rule-43-dropped", "a member that was dropped takes itself for kept", "raft/recover.c",
     "message->kind == RAFT_HELLO_ANSWER && message->accepted &&", "message->kind == RAFT_HELLO_ANSWER &&"),
    ("rule-43-rewinds", "the old primary is rewound like a replica that was kept", "ha/rules/rejoin.c",
     "marked->data_dir_id != record->data_dir_id;", "true;"),
    ("rule-44-proven", "the first grant of an era may be proven", "ha/sync.c",
     "sync_covers_all(ha) && !cluster_begins_era(&ha->cluster) &&", "sync_covers_all(ha) &&"),
    ("rule-44-history", "the history does not say that an era may have lost commits", "ha/sync.c",
     "if (cluster_begins_era(&ha->cluster) && served != NULL &&", "if (false && served != NULL &&"),
    ("raft-half-demoted", "a voter gets the entry that takes its vote before it is committed",
     "raft/leader.c", "if (raft_member_is_losing_vote(raft, member)) {", "if (false) {"),
    ("raft-single-voter-copy", "a single voter does not ask its learners", "raft/hello.c",
     "raft->config.count == 1;", "raft_config_voter_count(&raft->config) == 1;"),
    ("era-not-begun", "a primary that goes on alone stays in the epoch of the lost nodes",
     "ha/leader/watch_primary.c", "cluster->era_epoch > cluster->epoch &&", "false &&"),
    # The forecast.
    ("forecast-lag", "the forecast takes no notice of maximum_lag_on_failover", "ha/candidates.c",
     "    candidates_begin(ha, CHOOSE_REVOKED, input);\n",
     "    candidates_begin(ha, CHOOSE_REVOKED, input);\n    input->maximum_lag_bytes = UINT64_MAX;\n"),
    # A monitor that does not run.
    ("monitor-signals", "signal files and ALTER SYSTEM are not watched", "pgctl/local/monitors_uv.c",
     "{.run = watch_keep_signals},", ""),
    ("monitor-held", "sessions that hold up log-ins stay", "pgctl/local/monitors_uv.c",
     "{.run = held_watch, .forget = held_forget},", ""),
    ("monitor-edits", "changes in the files are not seen", "pgctl/local/monitors_uv.c",
     "{.run = edits_watch, .forget = edits_forget},", ""),
    ("monitor-checkpoint", "no checkpoint follows a promotion", "pgctl/local/monitors_uv.c",
     "{.run = checkpoint_after_promotion},", ""),
    ("monitor-slots", "no slot is made", "pgctl/local/monitors_uv.c",
     "{.run = slots_tend},", ""),
    ("monitor-sync", "commits wait for no standby", "pgctl/local/monitors_uv.c",
     "{.run = sync_tend, .forget = sync_forget},", ""),
    ("monitor-unconfirmed", "commits that did not wait are not counted", "pgctl/local/monitors_uv.c",
     "{.run = unconfirmed_watch},", ""),
    ("monitor-probe", "a server that serves nobody is not found", "pgctl/local/monitors_uv.c",
     "{.moment = MONITOR_EACH_TICK, .run = probe_tick, .forget = probe_forget},", ""),
]

# What only a test against the real thing can notice: processes, and the order of writes.
IO_TESTS = {
    "monitor-signals": "test_pgctl_local_takeover",
    "monitor-held": "test_pgctl_local_health",
    "monitor-edits": "test_pgctl_local_sync",
    "monitor-checkpoint": "test_pgctl_local_promote",
    "monitor-slots": "test_pgctl_local_promote",
    "monitor-sync": "test_pgctl_local_sync",
    "monitor-unconfirmed": "test_pgctl_local_sync",
    "monitor-probe": "test_pgctl_local_health",
    "guard-only-postmaster": "test_guard",
    "guard-margin": "test_guard",
    "guard-leaves-backends": "test_guard",
    "promote-directory": "test_pgctl_datadir_protect",
    "disk-no-connection": "test_pgctl_local_health",
    "disk-idle": "test_pgctl_local_health",
    "disk-stuck": "test_pgctl_local_health",
    "signal-unwatched": "test_pgctl_local_takeover",
    "orphans-beside-stopped-guard": "test_pgctl_local_replay",
    "signal-late": "test_pgctl_local_takeover",
    "fetch-any-end": "test_pgctl_local_crash",
    "volume-written-below": "test_pgctl_datadir_files",
    "volume-wal-below": "test_pgctl_datadir_files",
    "volume-cloned-below": "test_pgctl_datadir_files",
    "skip-after-writes": "test_pgctl_local_replay",
    "names-unseen": "test_pgctl_local_sync",
    "names-no-checkpoint": "test_pgctl_local_sync",
    "names-without-session": "test_pgctl_local_sync",
    "names-twin": "test_pgctl_local_sync",
    "sync-option": "test_pgctl_sql_facts",
    "orphans-replaced": "test_pgctl_os_proc",
    "orphans-named": "test_pgctl_os_proc",
    "raft-slow-is-rot": "test_raft_disk_sys",
    "raft-killed-is-rot": "test_raft_disk_sys",
    "raft-mark-first": "test_raft_store_uv",
    "raft-mark-late": "test_raft_store_uv",
    "one-way-only": "test_peer_mesh_uv",
}

# Bugs that show only in a whole cluster: the file in tests/e2e, and words of the test's name.
E2E_TESTS = {
    "rewind-login": ("test_adopt.py", "diverged"),
    "stranger-without-slot": ("test_sync.py", "a_stranger_has_confirmed and False"),
    "stranger-with-slot": ("test_sync.py", "a_stranger_has_confirmed and True"),
    "names-for-a-moment": ("test_sync.py", "empty_for_a_moment"),
    "names-new-daemon": ("test_sync.py", "the_checkpointer_has_not_read"),
    "backlog-archive-down": ("test_archive.py", "archive_that_goes_down"),
    "backlog-half-a-file": ("test_archive.py", "half_a_file"),
}


class RunnerError(Exception):
    """This run says nothing about the bug."""


def run(command, seconds):
    try:
        return subprocess.run(command, cwd=TREE, capture_output=True, text=True, timeout=seconds,
                              env=ENVIRONMENT, check=False)
    except subprocess.TimeoutExpired as error:
        raise RunnerError(f"{command[0]}: not done after {seconds} s") from error


def make(*targets):
    return run(["make", "--no-print-directory", "-j2", f"FOLDERS={FOLDERS}", "OUT=out",
                "CFLAGS=-Wno-error -w", *targets], BUILD_SECONDS)


def files_of(root):
    found = set()
    for name in COPIED:
        path = root / name
        found |= {path} if path.is_file() else {each for each in path.rglob("*") if each.is_file()}
    return {each.relative_to(root) for each in found}


def copy_tree():
    """Only what differs is written, with the time of now: make has to see what an earlier run left
    behind, and must not build everything anew."""
    TREE.mkdir(parents=True, exist_ok=True)
    wanted = files_of(ROOT)
    for name in files_of(TREE) - wanted:
        (TREE / name).unlink()
    for name in wanted:
        content = (ROOT / name).read_bytes()
        target = TREE / name
        if not target.exists() or target.read_bytes() != content:
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_bytes(content)
            shutil.copymode(ROOT / name, target)


def simulate(first, last):
    """The first seed that failed, or None. Anything but a full count is an error of this runner:
    a program that did not run has noticed nothing."""
    found = run(["out/pgbaton-sim", f"--seed={first}", f"--seeds={last - first + 1}", "--quiet",
                 "--first"], SIM_SECONDS)
    totals = re.search(r"^(\d+) passed, (\d+) failed$", found.stdout, re.MULTILINE)
    failed = re.findall(r"^FAILED: --seed=(\d+)$", found.stdout, re.MULTILINE)
    if totals is None or found.returncode != (1 if failed else 0) or int(totals[2]) != len(failed):
        raise RunnerError(f"the simulator did not run: {found.stdout[-200:]}{found.stderr[-200:]}")
    return failed[0] if failed else None


def unit_tests(path):
    """The unit tests of the top folder of `path`. The guard is a program of its own."""
    folders = pathlib.Path(path).parts
    prefix = "test_guard_" if "guard" in folders else f"test_{folders[0]}_"
    return sorted(f"out/tests/unit/{each.stem}" for each in
                  (TREE / "tests/unit").glob(prefix + "*.c"))


def failing_tests(target, variable, programs):
    """The programs among these in which a test failed."""
    found = make(target, f"{variable}={' '.join(programs)}")
    if not re.search(r"^\d+ passed, \d+ failed, \d+ skipped$", found.stdout, re.MULTILINE):
        raise RunnerError(f"the tests did not run: {found.stdout[-200:]}{found.stderr[-200:]}")
    return re.findall(r"^FAILED +(\S+)", found.stdout, re.MULTILINE)


def fails_end_to_end(file, words):
    built = make("all", f"FOLDERS={FOLDERS} cli")
    if built.returncode != 0:
        raise RunnerError(f"the programs do not compile: {built.stderr[-300:]}")
    found = run([sys.executable, "-m", "pytest", "-q", f"tests/e2e/{file}", "-k", words], E2E_SECONDS)
    outcome = re.search(r"^1 (passed|failed), \d+ deselected", found.stdout, re.MULTILINE)
    if outcome is None:
        raise RunnerError(f"the test did not run: {found.stdout[-200:]}{found.stderr[-200:]}")
    return outcome[1] == "failed"


def plant(mutant):
    """Returns the file and its text before."""
    path, changes = mutant[2], mutant[3:]
    target = TREE / path
    before = text = target.read_text()
    for old, new in zip(changes[::2], changes[1::2]):
        if text.count(old) != 1:
            raise RunnerError(f"{path}: found {text.count(old)} times: {old!r}")
        text = text.replace(old, new)
    target.write_text(text)
    return target, before


def who_notices(name, path, seeds):
    if name in E2E_TESTS:
        return f"e2e: {E2E_TESTS[name][0]}" if fails_end_to_end(*E2E_TESTS[name]) else None
    if name in IO_TESTS:
        built = make("out/pgbaton-guard")
        if built.returncode != 0:
            raise RunnerError(f"{path}: does not compile: {built.stderr[-300:]}")
        failing = failing_tests("io", "IO", [f"out/tests/io/{IO_TESTS[name]}"])
        return f"io: {failing[0]}" if failing else None
    built = make("out/pgbaton-sim")
    if built.returncode != 0:
        raise RunnerError(f"{path}: does not compile: {built.stderr[-300:]}")
    first_seeds = min(seeds, FIRST_SEEDS)
    if seed := simulate(1, first_seeds):
        return f"sim: seed {seed}"
    # One by one, the likeliest first: to link all of them takes longer than to run them.
    for program in sorted(unit_tests(path), key=lambda name: pathlib.Path(path).stem not in name):
        if failing := failing_tests("unit", "UNIT", [program]):
            return f"unit: {failing[0]}"
    if seeds > first_seeds and (seed := simulate(first_seeds + 1, seeds)):
        return f"sim: seed {seed}"
    return None


def try_mutant(mutant, seeds):
    """Returns what noticed it, or None."""
    target, before = plant(mutant)
    try:
        return who_notices(mutant[0], mutant[2], seeds)
    finally:
        target.write_text(before)


def check_unmutated(mutants, seeds):
    """Without this, whatever fails by itself would seem to notice every bug."""
    built = make("out/pgbaton-sim", "out/pgbaton-guard")
    if built.returncode != 0:
        raise RunnerError(f"the tree does not compile: {built.stderr[-600:]}")
    seed = simulate(1, seeds)
    if seed is not None:
        raise RunnerError(f"seed {seed} fails without any planted bug")
    units = sorted({test for mutant in mutants for test in unit_tests(mutant[2])})
    ios = sorted({f"out/tests/io/{IO_TESTS[mutant[0]]}" for mutant in mutants
                  if mutant[0] in IO_TESTS})
    failing = failing_tests("unit", "UNIT", units)
    failing += failing_tests("io", "IO", ios) if ios else []
    failing += [name for name, *_ in mutants
                if name in E2E_TESTS and fails_end_to_end(*E2E_TESTS[name])]
    if failing:
        raise RunnerError(f"fails without any planted bug: {' '.join(failing)}")


def find_texts(mutants):
    """Every text is to be found once in the file that it names. Returns the exit status."""
    lost = 0
    for name, _, path, *changes in mutants:
        text = (ROOT / path).read_text()
        for old, new in zip(changes[::2], changes[1::2]):
            if text.count(old) != 1:
                lost += 1
                print(f"{name}: {path}: found {text.count(old)} times: {old!r}")
            text = text.replace(old, new)
    return 1 if lost else 0


def read_arguments():
    parser = argparse.ArgumentParser(usage=__doc__.split("usage: ")[1].split("\n")[0])
    parser.add_argument("--seeds", type=int, default=500)
    parser.add_argument("--find-only", action="store_true")
    parser.add_argument("names", nargs="*")
    arguments = parser.parse_args()
    known = {mutant[0] for mutant in MUTANTS}
    unknown = [name for name in arguments.names if name not in known]
    if unknown:
        parser.error(f"not in the list: {' '.join(unknown)}")
    return arguments


def main():
    arguments = read_arguments()
    mutants = [each for each in MUTANTS if not arguments.names or each[0] in arguments.names]
    if arguments.find_only:
        return find_texts(mutants)
    copy_tree()
    try:
        check_unmutated(mutants, arguments.seeds)
    except RunnerError as error:
        print(f"ERROR   {error}")
        print(f"0 passed, {len(mutants)} failed")
        return 1
    print(f"unmutated: {arguments.seeds} seeds and all tests pass", flush=True)
    noticed_by = collections.Counter()
    for mutant in mutants:
        try:
            noticed = try_mutant(mutant, arguments.seeds)
        except RunnerError as error:
            noticed_by["error"] += 1
            print(f"ERROR   {mutant[0]}: {error}", flush=True)
            continue
        noticed_by[noticed.split(":")[0] if noticed else "nobody"] += 1
        print(f"{'caught ' if noticed else 'MISSED '} {mutant[0]}: {mutant[1]}"
              f"{f' ({noticed})' if noticed else ''}", flush=True)
    passed = sum(noticed_by[level] for level in ("sim", "unit", "io", "e2e"))
    print(f"noticed by the simulator {noticed_by['sim']}, by a unit test {noticed_by['unit']}, "
          f"by an io test {noticed_by['io']}, by an end-to-end test {noticed_by['e2e']}, "
          f"by nobody {noticed_by['nobody']}")
    print(f"{passed} passed, {len(mutants) - passed} failed")
    return 0 if passed == len(mutants) else 1


if __name__ == "__main__":
    sys.exit(main())
