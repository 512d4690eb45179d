/*
 * A consumer that finds no slot creates a new one, and silently skips changes. So one statement
 * drops the slot and blocks its name, and PostgreSQL finishes it even if the daemon dies.
 */
#include "pgctl/local/monitor/health/slot_drop_uv.h"

#include "base/act.h"
#include "base/assert.h"
#include "base/log.h"
#include "base/name.h"
#include "base/number.h"
#include "base/text.h"
#include "pgctl/datadir/files_slots_sys.h"
#include "pgctl/datadir/slot_block_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/slots/logical_uv.h"

/* A WAL sender whose consumer does not read needs a second signal, and a consumer may reconnect at
 * once. */
#define TRIES 25

#define SQLSTATE_IN_USE    "55006"
#define SQLSTATE_DUPLICATE "42710"

struct slot_drop {
    struct slot_victim victim;
    bool is_open; /* It is not known yet what has become of the victim. */
    bool is_gone; /* It is dropped, and its name is not blocked yet. */
    bool was_primary;
    bool owes_checkpoint;
    uint32_t tries;
    local_step *next;
};
LOCAL_STATE(slot_drop);

/* --- After the drop. --- */

struct mark_args {
    char name[PG_NAME_SIZE];
    bool is_of_primary;
    bool is_unknown; /* Without this mark the daemon would drop the placeholder as unused. */
};

static enum status work_mark(struct job *job, struct err *err)
{
    const struct mark_args *args = job_args(job, sizeof *args);
    enum status status = STATUS_OK;

    if (args->is_unknown) {
        status = files_flag_slot(&job->files, args->name, SLOT_BLOCKED_FILE, err);
    }
    if (args->is_of_primary && status == STATUS_OK) {
        status = files_flag_slot(&job->files, args->name, SLOT_DROPPED_FILE, err);
    }
    return status;
}

static void mark(struct local *local, const struct slot_drop *drop)
{
    struct mark_args args = {
        .is_of_primary = drop->was_primary,
        .is_unknown = !drop->was_primary || logical_find(local->logical, drop->victim.name) == NULL,
    };

    text_copy_cut(args.name, sizeof args.name, drop->victim.name);
    job_submit(JOB_NEW(local, work_mark, NULL, args));
}

/* The replica holds only the name until the consumer has advanced. */
static void forget_copy(struct local *local, const struct slot_victim *victim)
{
    struct logical_slot *slot = logical_find(local->logical, victim->name);

    if (slot != NULL) {
        slot->yielded_lsn = u64_max(u64_max(slot->there.confirmed_lsn, victim->confirmed_lsn), 1);
        logical_forget_files(slot);
        slot->is_ready = false;
    }
    logical_look_again(local);
}

/* Similar events are merged by their first words, so each begins with the name. */
static void finish(struct local *local)
{
    struct slot_drop *drop = local->slot_drop;
    const struct slot_victim *victim = &drop->victim;

    drop->is_open = false;
    drop->owes_checkpoint = drop->was_primary;
    act_log(
        "slot", "\"%s\", %s, was dropped, because it retained %s of WAL and only %s were free; %s",
        victim->name, victim->is_copy ? "the copy of a logical slot" : "a logical slot",
        finding_bytes(victim->retained_bytes), finding_bytes(victim->free_bytes),
        victim->is_copy ? "a failover to this node would lose the slot"
                        : "its name is blocked, and its consumer needs a new snapshot");
    if (victim->is_copy) {
        forget_copy(local, victim);
    } else {
        mark(local, drop);
        local->logical->is_asked = true;
    }
}

/* --- The statement. --- */

static void add_slot(const struct slot_drop *drop, struct text *sql)
{
    char lsn[PG_LSN_TEXT_SIZE];

    text_add(
        sql, " FROM pg_catalog.pg_get_replication_slots()"
             " WHERE slot_name::pg_catalog.text OPERATOR(pg_catalog.=) ");
    sql_add_literal(sql, drop->victim.name);
    if (!drop->is_gone) {
        pg_lsn_print(drop->victim.restart_lsn, lsn);
        text_addf(sql, " AND restart_lsn OPERATOR(pg_catalog.<=) '%s'", lsn);
    }
}

/* The last statement returns a row if it has blocked the name. */
static void add_statements(const struct slot_drop *drop, struct text *sql)
{
    text_add(
        sql, "SET LOCAL statement_timeout = 0;"
             " SELECT pg_catalog.pg_terminate_backend(active_pid), pg_catalog.pg_sleep(0.02)");
    add_slot(drop, sql);
    text_add(sql, " AND active; SELECT pg_catalog.pg_drop_replication_slot(slot_name)");
    if (drop->is_gone) {
        add_slot(drop, sql);
        text_add(sql, "; SELECT pg_catalog.pg_create_physical_replication_slot(");
        sql_add_literal(sql, drop->victim.name);
        text_add(sql, ")");
    } else {
        text_add(sql, ", pg_catalog.pg_create_physical_replication_slot(slot_name)");
        add_slot(drop, sql);
        text_add(sql, " AND NOT active");
    }
}

static void on_answer(void *owner, const struct sql_result *result);

static bool ask(struct local *local)
{
    char data[1536];
    struct text sql;

    text_init(&sql, data, sizeof data);
    add_statements(local->slot_drop, &sql);
    ASSERT(!text_overflowed(&sql));
    return watch_ask(local, data, on_answer);
}

static void on_answer(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct slot_drop *drop = local->slot_drop;
    const bool has_failed = result->failure != SQL_FAILURE_NONE;
    /* The consumer has created its slot again, between the drop and the placeholder. */
    const bool was_overtaken = has_failed && text_equal(result->sqlstate, SQLSTATE_DUPLICATE);
    const bool may_repeat =
        !has_failed || was_overtaken || text_equal(result->sqlstate, SQLSTATE_IN_USE);

    drop->is_gone = drop->is_gone || was_overtaken;
    if (!has_failed && result->row_count == 1) {
        finish(local);
    } else if (may_repeat && ++drop->tries < TRIES && !local->busy && ask(local)) {
        return;
    } else {
        log_warning(
            "could not drop the slot \"%s\", whose WAL is filling the disk: %s", drop->victim.name,
            has_failed ? result->text : "its consumer has advanced, or does not disconnect");
    }
    drop->next(local);
}

bool slot_drop_begin(struct local *local, const struct slot_victim *victim, local_step *next)
{
    struct slot_drop *drop = local->slot_drop;

    *drop = (struct slot_drop){
        .victim = *victim,
        .was_primary = !local->facts.in_recovery,
        .owes_checkpoint = drop->owes_checkpoint,
        .next = next,
    };
    drop->is_open = ask(local);
    return drop->is_open;
}

const char *slot_drop_in_doubt(const struct local *local)
{
    return local->slot_drop->is_open ? local->slot_drop->victim.name : NULL;
}

bool slot_drop_settle(struct local *local, enum slot_drop_found found, local_step *next)
{
    struct slot_drop *drop = local->slot_drop;

    if (found == SLOT_DROP_FOUND_PLACEHOLDER) {
        finish(local);
        return false;
    }
    drop->is_gone = drop->is_gone || found == SLOT_DROP_FOUND_NOTHING;
    drop->is_open = drop->is_gone;
    drop->tries = 0;
    drop->next = next;
    return drop->is_gone && ask(local);
}

bool slot_drop_takes_checkpoint(struct local *local)
{
    const bool is_owed = local->slot_drop->owes_checkpoint;

    local->slot_drop->owes_checkpoint = false;
    return is_owed;
}

void slot_drop_forget(struct local *local)
{
    *local->slot_drop = (struct slot_drop){.is_open = false};
}
