/*
 * Synchronous commits: PostgreSQL is told for which standbys they wait, and we see to it that it
 * does.
 *
 * A reload takes effect at another moment in each process. Only a new session shows what the
 * postmaster has read, and by then all its children have been told. But whether commits wait at
 * all is a flag that the checkpointer sets, which may be busy. So when waiting begins we ask for a
 * checkpoint, which it does not start before it has read the files. And a WAL sender that hangs may
 * acknowledge by the old names when it goes on, so we wait until each has left them.
 *
 * Where the daemon has no names, the user may have some among the parameters. They are only written
 * and watched: no failover relies on them.
 *
 * A standby that is about to be promoted needs less than that, see ends_holding().
 */
#include "pgctl/local/monitor/replication/sync_uv.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/amount.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/files_disk_sys.h"
#include "pgctl/effects/long_work.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/health/effects_uv.h"
#include "pgctl/local/monitor/health/held_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/priority_uv.h"
#include "pgctl/local/service/sessions_uv.h"
#include "pgctl/local/slots/slots_uv.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/sql/session.h"
#include "pgctl/standby_name.h"
#include "pgfiles/position.h"

LOCAL_STATE(sync_names);

#define EVERY_MS  100
#define ALONE_MS  5000 /* By then a majority has decided whether they go on without standbys. */
#define APPLY_MS  5000 /* A commit that just needed its time is done by then. */
#define MOVES_MS  4000 /* A standby that has confirmed nothing new for this long stands still. */
#define TOLD_MS   2500 /* By then a member has told what it does. */
#define TRIES_MAX 20   /* In a row, with a new session each. */

#define BEHIND_LSN 1048576 /* No bulk write has left a standby that lacks less. */

static const char lag_advice[] =
    "WAL is arriving more slowly than it was written: wait, or slow down or stop the bulk write; "
    "if there is none, check the network and the standbys' disks";

static void ask(struct local *local);

static bool has_own_names(const struct local *local)
{
    return local->sync.holds || local->sync.wanted > 0;
}

/* The daemon's names, or else the user's. Two texts that are cut off here count as the same. */
static void print_names(struct local *local, char names[PG_SYNC_SIZE])
{
    struct text text;

    text_init(&text, names, PG_SYNC_SIZE);
    pg_sync_names(&local->sync, &text);
    if (!has_own_names(local) && pgparams_given_standby_names(&local->pg)[0] != '\0') {
        struct pgparams *pgparams = calloc(1, sizeof *pgparams);
        const size_t used = local->tree.used;
        const char *users;

        ASSERT(pgparams != NULL);
        local_conf_params(local, NULL, local_role(local), &local->refused, pgparams);
        users = pgparams_find(pgparams, "synchronous_standby_names");
        text_copy_cut(names, PG_SYNC_SIZE, users == NULL ? "" : users);
        free(pgparams);
        local->tree.used = used;
    }
}

static bool are_same_names(const char *in_effect, const char *printed)
{
    return strncmp(in_effect, printed, PG_SYNC_SIZE - 1) == 0;
}

/* For how many standbys the user's own names make a commit wait: "ANY 2 (a, b)", "2 (a, b)", or one
 * for "a, b". 0: they do not count. */
static uint32_t count_users_standbys(struct local *local)
{
    char names[PG_SYNC_SIZE];

    print_names(local, names);
    if (has_own_names(local) || names[strspn(names, " ")] == '\0') {
        return 0;
    }
    return names[strcspn(names, "(\"")] == '('
               ? (uint32_t)strtoul(&names[strcspn(names, "0123456789(")], NULL, 10)
               : 1;
}

/* While names of somebody else may be in effect, no commit is known to be on a standby. */
static void note_bypassed(struct local *local, uint64_t lsn)
{
    if (local->sync_names->is_bypassed && local->facts.writable && local->sync.wanted > 0) {
        local->facts.bypassed_lsn = u64_max(local->facts.bypassed_lsn, lsn);
        local_flush(local);
    }
}

static void finish(struct local *local, uint64_t lsn)
{
    note_bypassed(local, lsn);
    if (local->sync_names->is_bypassed && local->facts.bypassed_lsn == lsn && lsn != 0) {
        char text[PG_LSN_TEXT_SIZE];

        pg_lsn_print(lsn, text);
        log_warning(
            "commits up to %s may have been acknowledged without a standby; only a replica that "
            "has this WAL is promoted automatically",
            text);
    }
    local->sync_names->is_bypassed = false;
    if (local->sync_names->was_on) {
        char names[PG_SYNC_SIZE];

        print_names(local, names);
        log_info("synchronous_standby_names in effect: '%s'", names);
    }
    local->sync_names->why_failed[0] = '\0';
    local->sync_names->was_holding = local->sync.holds;
    local->facts.sync_id = local->sync.id;
    local->facts.sync_lsn = lsn;
    local_flush(local);
}

/* --- Files. --- */

/* With the names that this standby has, no commit is acknowledged at all. So it may be promoted,
 * whenever each of its processes takes the new ones. */
static bool ends_holding(const struct local *local)
{
    return local->sync_names->was_holding && !local->sync.holds && local->facts.in_recovery;
}

/* Nobody can log in to see the names. */
static bool needs_no_session(const struct local *local)
{
    return ends_holding(local) && (local->sync_names->login_hangs || local->facts.mute);
}

static void after_files(struct local *local, struct job *job)
{
    local->sync_names->writes = false;
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
        text_copy_cut(
            local->sync_names->why_failed, sizeof local->sync_names->why_failed, job->err.text);
        return; /* Tried again with one of the next status queries. */
    }
    edits_reload(local);
    if (needs_no_session(local) && local->sync_names->written_id == local->sync.id) {
        finish(local, 0);
    } else if (ends_holding(local) && local->sync_names->tries == 0) {
        local->sync_names->tried_ms = clock_boot_ms();
        watch_eagerly(local);
    } else {
        ask(local);
    }
}

/* This daemon may not have given the standby an upstream yet. Files without an upstream would end
 * its stream. The daemon will write them when it sets the upstream. But a grantee gets none any
 * more, and is promoted only when it has the names. */
static bool may_write(const struct local *local)
{
    return !local->facts.in_recovery || local->following || local->cut || !local->sync.holds;
}

static void write_files(struct local *local)
{
    if (may_write(local)) {
        local->sync_names->writes = true;
        local->sync_names->written_id = local->sync.id;
        local_write_files(local, after_files);
    }
}

/* --- What is in effect. --- */

static void on_checkpoint(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    connect_close(&local->sync_names->sql);
    if (result->failure != SQL_FAILURE_NONE) {
        watch_warn(local, "the checkpoint required to enable synchronous commits failed", result);
        return;
    }
    local->sync_names->was_off = false;
    local->sync_names->has_checkpointed = true;
    ask(local);
}

static void on_released(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (result->failure != SQL_FAILURE_NONE) {
        watch_warn(
            local, "commits that are waiting now may have to wait for the next commit", result);
    }
    connect_close(&local->sync_names->sql);
}

/* PostgreSQL goes through the commits that wait when a standby answers. One that has everything
 * answers only every ten seconds, so it gets something new. */
static bool release(struct local *local)
{
    struct err err;

    if (sql_query(
            local->sync_names->sql, SESSION_COMMIT_MESSAGE("'synchronous'"), LOCAL_QUERY_MS,
            on_released, local, &err) != STATUS_OK) {
        log_warning("%s", err.text);
        return false;
    }
    return true;
}

/* A sender that keeps its old priority may keep the place of the new synchronous standby. Then no
 * commit ends. Its standby connects again by itself. */
static void end_if_it_hangs(struct local *local, pid_t sender)
{
    if (sessions_is_deaf(&local->sync_names->stale, sender) && !local->dynamic.pause) {
        log_warning(
            "a WAL sender did not apply the new synchronous_standby_names; terminating it: pid=%ld",
            (long)sender);
        local->sync_names->stale.since_ms = clock_boot_ms();
        (void)proc_signal(sender, SIGTERM); /* It may have ended already. */
        (void)proc_signal(sender, SIGCONT);
    }
}

/* The daemon before this one may have ended while it waited for the checkpoint. */
static bool needs_checkpoint(const struct local *local)
{
    return local->sync_names->was_off ||
           (local->sync.begins && !local->facts.in_recovery && local->first_sync_id == 0 &&
            !local->sync_names->has_checkpointed);
}

/* The daemon quotes each of its names but one. */
static bool is_none_of_ours(const struct local *local, const char *names)
{
    return (strchr(names, '"') == NULL && strstr(names, STANDBY_NAME_STRICT) == NULL) ||
           text_equal(names, pgparams_given_standby_names(&local->pg));
}

static void on_names(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    char wanted[PG_SYNC_SIZE];
    const char *names;
    uint64_t lsn = 0;
    struct err err;

    local->sync_names->login_hangs =
        result->failure == SQL_FAILURE_TIMEOUT || result->failure == SQL_FAILURE_TOO_MANY;
    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1 ||
        !pg_lsn_parse(sql_cell(result, 0, 2), &lsn)) {
        watch_warn(local, "could not read synchronous_standby_names", result);
        /* The session of the status query may be older than the access lines. */
        (void)connect_other_way(local, local->sync_names->sql, result->failure, result->text);
        connect_close(&local->sync_names->sql);
        if (result->failure == SQL_FAILURE_FULL) {
            held_make_room(local);
        }
        /* Commits that wait may have all connections, and only the new names end their wait. */
        if (local->sync_names->tries % TRIES_MAX == 1 || needs_no_session(local)) {
            write_files(local);
        }
        if (!needs_no_session(local) && !local->sync.holds) {
            watch_note_failure(local, result->failure);
        }
        return;
    }
    print_names(local, wanted);
    names = sql_cell(result, 0, 0);
    if (!are_same_names(names, wanted) && local->sync_names->checked_id == local->sync.id) {
        log_error(
            "synchronous_standby_names was set to '%s' in a file, and the change is reverted; "
            "change synchronous_mode or postgresql.parameters with " CTL_NAME
            " edit-config instead",
            names);
        local->sync_names->is_bypassed = true;
    }
    note_bypassed(local, lsn);
    local->sync_names->checked_id = 0;
    if (!are_same_names(names, wanted)) {
        /* The files may have had no names for a moment, between the user's and ours. */
        local->sync_names->was_off = local->sync_names->was_off || is_none_of_ours(local, names);
        connect_close(&local->sync_names->sql);
        if (local->sync_names->tries % TRIES_MAX == 1) {
            write_files(local);
        } else if (local->sync_names->tries % TRIES_MAX != 0) {
            ask(local);
        }
        return;
    }
    if (has_own_names(local) && sql_cell(result, 0, 1) != NULL) {
        end_if_it_hangs(local, (pid_t)strtol(sql_cell(result, 0, 1), NULL, 10));
        connect_close(&local->sync_names->sql); /* Asked again soon. */
        return;
    }
    local->sync_names->stale = (struct told){.pid = 0};
    if (needs_checkpoint(local) && has_own_names(local)) {
        if (sql_query(local->sync_names->sql, "CHECKPOINT", 0, on_checkpoint, local, &err) !=
            STATUS_OK) {
            log_warning("%s", err.text);
            connect_close(&local->sync_names->sql);
        }
        return;
    }
    finish(local, lsn);
    if (lsn == 0 || wanted[0] == '\0' || !release(local)) {
        connect_close(&local->sync_names->sql);
    }
}

static void on_connected(void *owner)
{
    (void)owner; /* The query waits in its queue. */
}

static void on_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    struct local *local = owner;

    (void)failure;
    if (local->sync_names->sql != NULL) { /* Else its query has failed, which said so. */
        log_debug("synchronous_standby_names: %s", err->text);
        connect_close(&local->sync_names->sql);
    }
}

static const struct sql_events events = {
    .connected = on_connected,
    .failed = on_failed,
    .closed = connect_on_closed,
};

/* The names, the pid of a WAL sender that goes by other names, and then the position. Such a sender
 * acknowledges for a standby that is not among them, or not for one that is. PostgreSQL compares
 * names without regard to case. */
static const char question[] =
    "WITH server AS MATERIALIZED ("
    "SELECT pg_catalog.current_setting('synchronous_standby_names') AS names,"
    " pg_catalog.pg_is_in_recovery() AS in_recovery),"
    " sender AS MATERIALIZED ("
    "SELECT s.pid, s.state, s.sync_priority OPERATOR(pg_catalog.>) 0 AS counts,"
    " pg_catalog.strpos(pg_catalog.lower(names), pg_catalog.lower(pg_catalog.concat('\"',"
    " pg_catalog.replace(a.application_name, '\"', '\"\"'), '\"'))) OPERATOR(pg_catalog.>) 0"
    " AS is_named"
    " FROM server, pg_catalog.pg_stat_get_wal_senders() s"
    " JOIN pg_catalog.pg_stat_get_activity(NULL) a ON a.pid OPERATOR(pg_catalog.=) s.pid"
    " WHERE NOT in_recovery)"
    " SELECT names,"
    " (SELECT pg_catalog.min(pid) FROM sender"
    " WHERE CASE WHEN state OPERATOR(pg_catalog.=) 'streaming'"
    " THEN counts OPERATOR(pg_catalog.<>) is_named ELSE counts AND NOT is_named END),"
    " CASE WHEN in_recovery THEN '0/0'::pg_catalog.pg_lsn"
    " ELSE pg_catalog.pg_current_wal_flush_lsn() END"
    " FROM server";

static void ask(struct local *local)
{
    struct err err;

    if (local->closing || local->sync_names->sql != NULL || !watch_is_up(local)) {
        return;
    }
    local->sync_names->tried_ms = clock_boot_ms();
    local->sync_names->tries++;
    if (connect_here(
            local, (struct connect_limits){.connect_ms = LOCAL_QUERY_MS}, &events,
            &local->sync_names->sql, &err) != STATUS_OK) {
        log_warning("%s", err.text);
        return;
    }
    if (sql_query(local->sync_names->sql, question, LOCAL_QUERY_MS, on_names, local, &err) !=
        STATUS_OK) {
        log_warning("%s", err.text);
        connect_close(&local->sync_names->sql);
    }
}

/* If they are not the new ones, sync_tend() asks again, and soon with a new session. */
static void on_shown(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    char wanted[PG_SYNC_SIZE];

    print_names(local, wanted);
    /* While a wrong line becomes a comment, this session may take a reload that others refused. */
    if (ends_holding(local) && !local->edits_running && result->failure == SQL_FAILURE_NONE &&
        result->row_count == 1 && are_same_names(sql_cell(result, 0, 0), wanted)) {
        finish(local, 0);
    }
}

/* All clients wait for this promotion, and a log-in would queue behind theirs. The session that is
 * open shows well enough that PostgreSQL does not ignore the reload. */
static void ask_open_session(struct local *local)
{
    (void)watch_ask(local, "SHOW synchronous_standby_names", on_shown);
}

/* While a server starts or is promoted its files are being written anyway. */
static bool is_in_the_way(const struct local *local)
{
    return (local->busy && local->action.kind != PG_ACTION_PREPARE_STOP) ||
           watch_is_recovered_by_hand(local);
}

void sync_tend(struct local *local)
{
    const struct pg_sync *wanted = &local->sync;

    if (wanted->id == 0 || local->facts.sync_id == wanted->id || local->sync_names->sql != NULL ||
        local->sync_names->writes || !watch_is_up(local) || is_in_the_way(local)) {
        return;
    }
    if (!wanted->holds && wanted->wanted == 0 && !local->sync_names->was_on) {
        finish(local, local->facts.position.lsn); /* Nothing has ever been asked for. */
    } else if (ends_holding(local) && local->sync_names->written_id != wanted->id) {
        local_raise_priority(local);
        write_files(local);
    } else if (time_since(clock_boot_ms(), local->sync_names->tried_ms) >= EVERY_MS) {
        ask(local);
    } else if (ends_holding(local)) {
        ask_open_session(local);
    }
}

/* Without a session nothing tells when a reload takes effect. But a server that starts reads the
 * names before it lets anybody in, so one that was started with others is started again. */
void sync_tend_mute(struct local *local)
{
    const struct pg_sync *wanted = &local->sync;
    const bool was_never_asked = wanted->wanted == 0 && !local->sync_names->was_on;

    /* While the commits of this server would have to wait, it is not about to be promoted. */
    if (wanted->id == 0 || wanted->holds || local->facts.sync_id == wanted->id || local->busy ||
        local->sync_names->writes) {
        return;
    }
    if (was_never_asked || local->first_sync_id == wanted->id) {
        finish(local, 0);
    } else if (needs_no_session(local)) {
        write_files(local);
    } else if (
        (local->cut || !local->dynamic.pause) &&
        proc_signal((pid_t)local->status.server_pid, SIGINT)) {
        /* In a pause a standby is cut only for a failover that somebody has asked for. */
        log_info("restarting PostgreSQL with the new synchronous_standby_names");
        local->start.stop_asked = true;
    }
}

static bool is_named(const struct pg_sync *rule, const char *name)
{
    for (uint32_t i = 0; i < rule->count; i++) {
        if (standby_name_is_of(name, rule->standbys[i].name)) {
            return true;
        }
    }
    return false;
}

/* A copy of a replica has its application_name too. */
static bool has_twin(const struct pg_facts *facts, const struct pg_replica *replica)
{
    for (uint32_t i = 0; i < facts->replica_count && replica->sync_priority > 0; i++) {
        const struct pg_replica *other = &facts->replicas[i];

        if (other != replica && other->sync_priority > 0 && other->flushed_lsn != 0 &&
            replica->flushed_lsn != 0 &&
            text_equal_nocase(other->application_name, replica->application_name)) {
            return true;
        }
    }
    return false;
}

/* This shows a stranger even while the member with its name is away. */
static bool lacks_slot(const struct local *local, const struct pg_replica *replica)
{
    char usual[PG_NAME_SIZE];

    pg_slot_name(replica->application_name, usual, sizeof usual);
    return local->pg.use_slots && replica->sync_priority > 0 && replica->flushed_lsn != 0 &&
           text_equal(replica->state, "streaming") && !text_equal(replica->slot, usual) &&
           slots_find(local, replica->slot) == NULL;
}

/* A copy of a replica has its slot too. It confirms WAL which that member says it does not have. */
static bool passes_member(const struct local *local, const struct pg_replica *replica)
{
    const struct pg_slot *slot = slots_find(local, replica->slot);

    return slot != NULL && slot->is_idle && replica->flushed_lsn > slot->lsn;
}

/* A member that has just begun to stream has not said so yet. */
static bool is_passed_for_long(struct local *local)
{
    bool is_passed = false;

    for (uint32_t i = 0; i < local->facts.replica_count; i++) {
        is_passed = is_passed || passes_member(local, &local->facts.replicas[i]);
    }
    if (!is_passed || local->sync_names->passed_ms == 0) {
        local->sync_names->passed_ms = is_passed ? clock_boot_ms() : 0;
    }
    return is_passed && time_since(clock_boot_ms(), local->sync_names->passed_ms) >= TOLD_MS;
}

/* PostgreSQL takes the word of every WAL sender whose client calls itself like a standby. A
 * subscription does so if it has the name of a node, and so may any role with REPLICATION. The
 * word counts until the server ends, even if it is about WAL that is not written yet. */
static const struct pg_replica *note_impostors(struct local *local)
{
    struct pg_facts *facts = &local->facts;
    const struct pg_replica *found = NULL;
    const bool has_copy = is_passed_for_long(local);

    for (uint32_t i = 0; i < facts->replica_count; i++) {
        const struct pg_replica *replica = &facts->replicas[i];

        if (is_named(&local->sync, replica->application_name) &&
            (!text_equal(replica->user_name, local->pg.replication.username) ||
             has_twin(facts, replica) || lacks_slot(local, replica) ||
             (has_copy && passes_member(local, replica)))) {
            local->sync_names->forged_lsn =
                u64_max(local->sync_names->forged_lsn, replica->flushed_lsn);
            found = found == NULL || lacks_slot(local, replica) ? replica : found;
        }
    }
    facts->bypassed_lsn = u64_max(facts->bypassed_lsn, local->sync_names->forged_lsn);
    return found;
}

/* True if a commit waits although enough standbys get WAL. */
static bool waits_in_vain(struct local *local)
{
    const bool waits = local->facts.writable && !local->sync.holds &&
                       local->sync_names->alone_ms == 0 && local->up.memory.waiting_xid != 0;

    if (!waits || local->sync_names->apply_xid != local->up.memory.waiting_xid) {
        local->sync_names->apply_xid = waits ? local->up.memory.waiting_xid : 0;
        local->sync_names->apply_ms = clock_boot_ms();
    }
    return waits && time_since(clock_boot_ms(), local->sync_names->apply_ms) >= APPLY_MS;
}

static enum finding_code find_vain_wait(const struct local *local)
{
    if (local->sync_names->stale.pid != 0) {
        return FINDING_WAL_SENDER_HANGS;
    }
    if (local->facts.sync_id != local->sync.id) {
        return FINDING_SYNC_NAMES_NOT_TAKEN;
    }
    /* Only the checkpointer tells the sessions that there are no names any more. */
    return local->sync.wanted == 0 ? FINDING_CHECKPOINTER_HANGS : FINDING_COMMITS_WAIT_FOR_REPLAY;
}

static enum status work_try_disk(struct job *job, struct err *err)
{
    return files_try_write(&job->files, err);
}

static void after_try_disk(struct local *local, struct job *job)
{
    local->sync_names->tries_disk = false;
    if (job->status == STATUS_OK) {
        local->facts.disk_in_doubt = false;
        local_flush(local);
    }
}

/* WAL senders end when the disk fails, and the postmaster may live on for many seconds. */
static void doubt_disk(struct local *local, bool has_nobody)
{
    if (has_nobody != local->sync_names->has_nobody) {
        local->sync_names->has_nobody = local->facts.disk_in_doubt = has_nobody;
    }
    if (local->facts.disk_in_doubt && !local->sync_names->tries_disk) {
        local->sync_names->tries_disk = true;
        job_submit(job_new(local, work_try_disk, after_try_disk));
    }
}

/* True if too few standbys stream that the user's own names match. */
static bool lacks_users_standbys(struct local *local)
{
    const struct pg_facts *facts = &local->facts;
    uint32_t count = 0;

    for (uint32_t i = 0; i < facts->replica_count; i++) {
        count += text_equal(facts->replicas[i].state, "streaming") &&
                 facts->replicas[i].sync_priority > 0;
    }
    return facts->writable && count < count_users_standbys(local);
}

/* Commits wait for it, or will as soon as it has caught up. */
static bool is_awaited(const struct local *local, const struct pg_replica *replica)
{
    const bool is_listed = has_own_names(local) ? is_named(&local->sync, replica->application_name)
                                                : replica->sync_priority > 0;

    return is_listed && (text_equal(replica->state, "catchup") ||
                         (text_equal(replica->state, "streaming") &&
                          !text_equal(replica->sync_state, "potential")));
}

/* The newest WAL that enough standbys have on their disks; 0 if too few are connected. */
static uint64_t find_reached(struct local *local)
{
    const struct pg_facts *facts = &local->facts;
    const uint32_t wanted = has_own_names(local) ? local->sync.wanted : count_users_standbys(local);
    uint64_t reached = 0;

    for (uint32_t i = 0; i < facts->replica_count && wanted > 0; i++) {
        const uint64_t lsn = facts->replicas[i].flushed_lsn;
        uint32_t count = 0;

        for (uint32_t k = 0; k < facts->replica_count; k++) {
            count +=
                is_awaited(local, &facts->replicas[k]) && facts->replicas[k].flushed_lsn >= lsn;
        }
        reached = count >= wanted ? u64_max(reached, lsn) : reached;
    }
    return reached;
}

static void note_reached(struct local *local)
{
    struct sync_names *names = local->sync_names;
    const uint64_t lsn = local->facts.writable ? find_reached(local) : 0;

    if (lsn == 0 || names->reached_lsn == 0) {
        names->reached_ms = 0;
    } else if (lsn > names->reached_lsn) {
        names->reached_ms = clock_boot_ms();
    }
    names->reached_lsn = lsn;
}

/* A standby that is cut off still counts as streaming, so only its confirmations show that it is
 * merely slow. The last ones before a cut may be seen together with the beginning of the wait. */
static bool standbys_lag(const struct local *local)
{
    const struct sync_names *names = local->sync_names;

    return names->reached_ms != 0 && time_since(clock_boot_ms(), names->reached_ms) < MOVES_MS &&
           names->reached_lsn + BEHIND_LSN <= local->facts.position.lsn;
}

static void tell_lag(const struct local *local, struct findings *found)
{
    const struct sample *sample = effects_sample(local);
    char why[FINDING_TEXT_SIZE];
    struct text text;

    text_init(&text, why, sizeof why);
    text_add(&text, "the synchronous standbys are streaming, but are ");
    amount_add_bytes(&text, local->facts.position.lsn - local->sync_names->reached_lsn);
    text_add(&text, " behind");
    if (sample != NULL && sample->writer.pid != 0) {
        text_add(&text, "; the WAL probably comes from ");
        long_work_add_job(&sample->writer, &text);
    }
    text_flatten(why); /* Users choose the names. */
    findings_add(found, FINDING_COMMITS_WAIT, why, lag_advice);
}

static void tell_vain_wait(struct local *local, struct findings *found)
{
    if (count_users_standbys(local) > 0) {
        findings_add(
            found, FINDING_NAMED_STANDBY_SILENT,
            standbys_lag(local) ? lag_advice : "fix that standby, or change the parameter");
    } else {
        findings_add(found, find_vain_wait(local));
    }
}

/* Of these, each may follow from the one before. */
static void find_wait(struct local *local, struct findings *found)
{
    const struct pg_facts *facts = &local->facts;
    const struct sync_names *names = local->sync_names;
    const bool is_slow =
        facts->writable && time_since(clock_boot_ms(), names->tried_ms) >= ALONE_MS;

    if (facts->sync_failed) {
        findings_add(found, FINDING_SYNC_NAMES_UNWRITTEN, names->why_failed);
    } else if (
        (facts->disk_in_doubt && time_since(clock_boot_ms(), names->alone_ms) >= ALONE_MS) ||
        (is_slow && names->writes)) {
        findings_add(found, FINDING_COMMITS_WAIT_FOR_DISK);
    } else if (is_slow && local->sync.wanted > 0 && names->sql != NULL && needs_checkpoint(local)) {
        findings_add(found, FINDING_SYNC_NEEDS_CHECKPOINT);
    } else if (lacks_users_standbys(local)) {
        local->facts.commits_wait = true;
        findings_add(found, FINDING_COMMITS_WAIT_FOR_NAMED);
    } else if (waits_in_vain(local)) {
        tell_vain_wait(local, found);
    } else if (facts->commits_wait && standbys_lag(local)) {
        tell_lag(local, found);
    } else if (facts->commits_wait) {
        findings_add(
            found, FINDING_COMMITS_WAIT, "too few synchronous standbys are receiving WAL",
            local->sync.strict ? "fix them, or run edit-config -s synchronous_mode_strict=false"
                               : "fix them");
    }
}

/* One that hangs or is cut off still counts as streaming, for up to wal_sender_timeout. So it has
 * to have what this server had written when enough standbys were there last. */
void sync_find_waits(struct local *local)
{
    const struct pg_facts *facts = &local->facts;
    const struct pg_sync *rule = &local->sync;
    /* Of the status before: within one status, a true confirmation may be newer than the position.
     */
    const bool is_forged = facts->writable && local->sync_names->forged_lsn > facts->position.lsn;
    const struct pg_replica *impostor = facts->writable ? note_impostors(local) : NULL;
    struct findings found = {0};
    uint32_t count = 0;

    for (uint32_t i = 0; i < facts->replica_count; i++) {
        count += text_equal(facts->replicas[i].state, "streaming") &&
                 facts->replicas[i].flushed_lsn >= local->sync_names->alone_lsn &&
                 is_named(rule, facts->replicas[i].application_name);
    }
    if (!facts->writable || count >= rule->wanted) {
        local->sync_names->alone_ms = 0;
        local->sync_names->alone_lsn = facts->writable ? facts->position.lsn : 0;
    } else if (local->sync_names->alone_ms == 0) {
        local->sync_names->alone_ms = clock_boot_ms();
    }
    doubt_disk(local, local->sync_names->alone_ms != 0 && count == 0);
    local->facts.commits_wait =
        local->sync_names->alone_ms != 0 &&
        time_since(clock_boot_ms(), local->sync_names->alone_ms) >= ALONE_MS;
    local->facts.commits_wait_ms = facts->commits_wait ? local->sync_names->alone_ms : 0;
    local->facts.sync_failed = local->sync_names->why_failed[0] != '\0';
    if (is_forged) {
        findings_add(&found, FINDING_CONFIRMATION_FORGED);
    } else if (impostor != NULL) {
        findings_add(
            &found, FINDING_STRANGER_CONFIRMS, impostor->application_name,
            impostor->client_address[0] != '\0' ? impostor->client_address : "this machine");
    }
    /* A slot lets only one WAL sender run. PostgreSQL counts senders, not machines. */
    if (facts->writable && rule->wanted > 1 && !local->pg.use_slots) {
        findings_add(&found, FINDING_CONFIRMS_TWICE);
    }
    note_reached(local);
    find_wait(local, &found);
    (void)problem_tell(local, TOPIC_COMMITS, &found);
}

/*
 * Each process reads the files by itself after a reload, and an idle session does so late. If the
 * files have an error by then, or are as before, our session never sees names that the others took.
 * But each WAL sender tells whether it counts.
 */
static bool senders_disagree(const struct local *local)
{
    const struct pg_facts *facts = &local->facts;
    const struct pg_sync *rule = &local->sync;

    for (uint32_t i = 0; i < facts->replica_count && !facts->in_recovery; i++) {
        const struct pg_replica *replica = &facts->replicas[i];
        const bool is_to_count =
            !rule->holds && rule->wanted > 0 && is_named(rule, replica->application_name);

        if (text_equal(replica->state, "streaming") && replica->flushed_lsn != 0 &&
            is_to_count != (replica->sync_priority > 0)) {
            return true;
        }
    }
    return false;
}

static void begin(struct local *local)
{
    local->sync_names->why_failed[0] = '\0';
    local->facts.sync_failed = false;
    local->sync_names->tries = 0;
    local->sync_names->tried_ms = 0;
    local->facts.sync_id = local->facts.sync_lsn = 0;
    sync_tend(local);
}

void local_set_sync(struct local *local, const struct pg_sync *sync)
{
    ASSERT(sync->id > local->sync.id);
    /* Other names may have taken effect without our seeing it. */
    local->sync_names->was_holding = local->sync_names->was_holding && local->sync.holds;
    local->sync = *sync;
    local->sync_names->was_on = local->sync_names->was_on || sync->holds || sync->wanted > 0;
    begin(local);
}

/* In a pause, what people set stays. Until then no commit is known to be on a standby. */
static bool leaves_names_alone(const struct local *local)
{
    return local->dynamic.pause && !local->sync.holds;
}

void sync_check_again(struct local *local)
{
    if (local->sync_names->was_on && local->facts.sync_id != 0 && !leaves_names_alone(local)) {
        local->sync_names->checked_id = local->facts.sync_id;
        begin(local);
        local_flush(local);
    }
}

void sync_suspect(struct local *local)
{
    local->sync_names->is_bypassed = local->sync_names->was_on;
    local->sync_names->was_holding = false;
    /* The checkpointer may have read an empty value that no session has shown us. */
    local->sync_names->was_off =
        local->sync_names->was_off || (local->sync_names->was_on && local->facts.writable);
    note_bypassed(local, local->facts.position.lsn);
    sync_check_again(local);
}

static void on_roles(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("%s", result->text); /* Asked again with a later status. */
        return;
    }
    facts_pq_read_roles(&local->up.memory, result, &local->facts);
    local_flush(local);
}

static void ask_roles(struct local *local)
{
    if (local->busy ||
        time_since(clock_boot_ms(), local->sync_names->roles_ms) < LOCAL_TICK_MS / 2) {
        return;
    }
    local->sync_names->roles_ms = clock_boot_ms();
    (void)watch_ask(local, facts_pq_roles_query(), on_roles);
}

/* A script that frees waiting commits may empty the names, and have them back before we look. */
static void doubt_reload(struct local *local)
{
    struct pg_facts *facts = &local->facts;
    /* A new session has an older time. Our own reload shows in one of the next two answers. */
    const bool is_foreign =
        local->up.memory.conf_load_wall_ms > local->sync_names->conf_wall_ms &&
        local->sync_names->conf_wall_ms != 0 &&
        time_since(local->sync_names->watched_ms, local->reloaded_ms) >= LOCAL_TICK_MS;

    local->sync_names->watched_ms = clock_boot_ms();
    local->sync_names->conf_wall_ms = local->up.memory.conf_load_wall_ms;
    if (is_foreign && facts->writable && local->sync_names->alone_ms != 0) {
        log_warning("the settings were reloaded externally while commits were waiting, which may "
                    "have released those commits; only a replica that has all WAL up to now is "
                    "promoted automatically");
        facts->bypassed_lsn = u64_max(facts->bypassed_lsn, facts->position.lsn);
    }
}

void sync_watch(struct local *local)
{
    doubt_reload(local);
    ask_roles(local);
    local->sync_names->is_bypassed = local->sync_names->is_bypassed || local->facts.has_sync_option;
    note_bypassed(local, local->facts.position.lsn);
    /* The status may be older than the names that have just taken effect. */
    if (time_since(clock_boot_ms(), local->sync_names->tried_ms) >= LOCAL_TICK_MS / 2 &&
        senders_disagree(local) && count_users_standbys(local) == 0) {
        local->sync_names->is_bypassed =
            local->sync_names->is_bypassed ||
            (local->sync_names->was_on && local->facts.sync_id != 0 && leaves_names_alone(local));
        sync_check_again(local);
    } else if (local->sync_names->is_bypassed && !local->facts.has_sync_option) {
        sync_check_again(local); /* A pause has put it off. */
    }
}

void sync_take_back(struct local *local, const char *names)
{
    char wanted[PG_SYNC_SIZE];

    print_names(local, wanted);
    if (!are_same_names(names, wanted)) {
        local->sync_names->was_on = true;
        sync_suspect(local);
    }
}

void sync_forget(struct local *local)
{
    local->facts.sync_id = local->facts.sync_lsn = 0;
    local->facts.bypassed_lsn = 0; /* ha/ remembers it. */
    local->sync_names->is_bypassed = local->sync_names->was_holding =
        local->sync_names->login_hangs = false;
    local->sync_names->alone_ms = local->sync_names->alone_lsn = local->sync_names->forged_lsn = 0;
    local->sync_names->apply_xid = 0;
    local->sync_names->reached_lsn = local->sync_names->reached_ms = 0;
    local->sync_names->conf_wall_ms = 0;
    local->sync_names->stale = (struct told){.pid = 0};
    local->facts.has_sync_option = false;
    local->sync_names->has_nobody = local->facts.disk_in_doubt = false;
    local->sync_names->why_failed[0] = '\0';
    local->facts.sync_failed = false;
    local->sync_names->has_checkpointed = false;
    local->sync_names->was_off = false; /* The next server reads the names when it starts. */
    connect_close(&local->sync_names->sql);
}
