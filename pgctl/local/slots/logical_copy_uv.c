/*
 * A copy from a seed (logical_seed_uv.c) takes the place of the physical slot that holds its name.
 *
 * 1. A claim is written. It says that the name is the daemon's, whatever a crash leaves there.
 * 2. The physical slot is dropped, and the seed is copied to its name.
 * 3. The copy gets the flag two_phase if the original has it, and is advanced to the consumer.
 * 4. The copy gets its notes, and the claim is removed. Now the copy is ready.
 *
 * A claim that is left over is settled before the next round or a promotion looks at the slots: its
 * slot becomes a copy that is not ready, and a promotion blocks that.
 *
 * The copy needs no barrier, because PostgreSQL invalidates it if a catalog row that it needs is
 * removed. A standby refuses the flag `failover`, so logical_flag_uv.c sets that after a promotion.
 */
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/datadir/files_slots_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/slots/logical_uv.h"
#include "pgctl/version.h"

#define STATEMENT_BYTES 1024

struct claim_args {
    char name[PG_NAME_SIZE];
    uint64_t round;
};

static void claim(struct local *local);
static void copy_seed(struct local *local, struct job *job);
static void advance(void *owner, const struct sql_result *result);
static void finish(void *owner, const struct sql_result *result);

/*
 * A copy with two_phase sends a transaction again that was prepared before the copy got the flag,
 * and omits one that the original has not sent yet. So it waits until all of these have finished.
 */
static bool has_passed(const struct logical_slot *slot, const struct logical_seed *seed)
{
    return slot->there.has_two_phase
               ? slot->there.restart_lsn >= u64_max(seed->lsn, slot->first_lsn)
               : slot->there.confirmed_lsn >= seed->lsn;
}

bool logical_has_failed(const struct logical_slot *slot)
{
    return slot->failed_ms != 0 && time_since(clock_boot_ms(), slot->failed_ms) < LOGICAL_RETRY_MS;
}

bool logical_copy_from_seed(struct local *local, const struct logical_slot *slot)
{
    const struct logical_seed *seed = logical_find_seed(local, slot);

    if (!logical_uses_seed(local, slot) || seed == NULL || seed->lsn == 0 ||
        !logical_is_alive(&slot->there) || !has_passed(slot, seed) ||
        local->facts.replayed_lsn < slot->first_lsn || logical_has_failed(slot)) {
        return false;
    }
    claim(local);
    return true;
}

/* The next round settles the claim, and holds the name again. NULL: `why` is noted already. */
static void give_up(struct local *local, const char *why)
{
    if (why != NULL) {
        logical_note_failure(local, why);
    }
    logical_current(local)->failed_ms = clock_boot_ms();
    local->logical->is_asked = true;
    logical_end_round(local);
}

static void submit(struct local *local, job_work *work, job_next *next)
{
    struct job *job = job_new(local, work, next);
    struct claim_args *args = job_args(job, sizeof *args);

    text_copy_cut(args->name, sizeof args->name, logical_current(local)->name);
    args->round = local->logical->round;
    job_submit(job);
}

/* --- 1. --- */

static enum status work_claim(struct job *job, struct err *err)
{
    const struct claim_args *args = job_args(job, sizeof *args);

    return files_claim_slot(&job->files, args->name, err);
}

static void claim(struct local *local)
{
    local->logical->claims = LOGICAL_CLAIMS_POSSIBLE;
    local->logical->is_naming = true;
    submit(local, work_claim, copy_seed);
}

/* --- 2. --- */

static void copy_seed(struct local *local, struct job *job)
{
    const struct claim_args *args = job_args(job, sizeof *args);
    const struct logical_slot *slot;
    const struct logical_seed *seed;
    char statement[STATEMENT_BYTES];
    struct text sql;

    if (!local->logical->running || local->logical->round != args->round ||
        logical_is_over(local)) {
        return;
    }
    slot = logical_current(local);
    seed = logical_find_seed(local, slot);
    if (job->status != STATUS_OK) {
        give_up(local, job->err.text);
        return;
    }
    if (seed == NULL || seed->lsn == 0) {
        logical_end_round(local);
        return;
    }
    text_init(&sql, statement, sizeof statement);
    text_addf(
        &sql,
        "SELECT pg_catalog.pg_drop_replication_slot('%s');"
        " SELECT pg_catalog.pg_copy_logical_replication_slot('%s', '%s', false, ",
        slot->name, seed->name, slot->name);
    sql_add_literal(&sql, slot->there.plugin);
    text_add(&sql, ")");
    ASSERT(!text_overflowed(&sql));
    if (!logical_ask_database(local, seed->database, statement, LOCAL_QUERY_MS, advance)) {
        give_up(local, NULL);
    }
}

/* --- 3. --- */

static void advance(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct logical_slot *slot = logical_current(local);
    char statement[STATEMENT_BYTES];
    char lsn[PG_LSN_TEXT_SIZE];
    struct text sql;

    local->logical->is_naming = false;
    logical_forget_files(slot);
    if (result->failure != SQL_FAILURE_NONE) {
        give_up(local, logical_words_of(result));
        return;
    }
    if (logical_is_over(local)) {
        return;
    }
    text_init(&sql, statement, sizeof statement);
    /* PostgreSQL would log some lines. The limit of '0/1' ends the decoding at its first record. */
    text_add(&sql, "SET log_min_messages = fatal; SET client_connection_check_interval = 1000;");
    if (slot->there.has_two_phase) {
        text_addf(
            &sql,
            " SELECT FROM pg_catalog.pg_logical_slot_peek_binary_changes('%s', '0/1', 1,"
            " 'proto_version', '3', 'publication_names', 'pgbaton', 'two_phase', 'on');",
            slot->name);
    }
    pg_lsn_print(slot->there.confirmed_lsn, lsn);
    text_addf(&sql, " SELECT pg_catalog.pg_replication_slot_advance('%s', '%s')", slot->name, lsn);
    ASSERT(!text_overflowed(&sql));
    if (!logical_ask_database(local, slot->there.database, statement, 0, finish)) {
        give_up(local, NULL);
    }
}

/* --- 4. --- */

static enum status work_release(struct job *job, struct err *err)
{
    const struct claim_args *args = job_args(job, sizeof *args);

    return files_release_slot(&job->files, args->name, err);
}

/* The next round sees the ready copy. */
static void after_release(struct local *local, struct job *job)
{
    const struct claim_args *args = job_args(job, sizeof *args);

    if (job->status != STATUS_OK) {
        log_warning("%s", job->err.text);
    } else {
        log_info("the copy of the logical slot \"%s\" is ready for a failover", args->name);
    }
    local->logical->is_asked = true;
    watch_soon(local);
}

static void finish(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct logical_slot *slot = logical_current(local);

    if (result->failure != SQL_FAILURE_NONE) {
        give_up(local, logical_words_of(result));
        return;
    }
    slot->here = (struct logical_side){.kind = LOGICAL_KIND_LOGICAL, .is_tracked = true};
    slot->mark = LOGICAL_MARK_READY;
    slot->is_ready = true;
    slot->why[0] = '\0';
    logical_mirror_notes(local, slot);
    submit(local, work_release, after_release);
    if (!logical_is_over(local)) {
        local->logical->at++;
        logical_next_slot(local);
    }
}

/* --- Claims that are left over. --- */

static enum status work_settle(struct job *job, struct err *err)
{
    return files_settle_claims(&job->files, false, err);
}

static void after_settle(struct local *local, struct job *job)
{
    if (job->status != STATUS_OK) {
        log_warning("%s", job->err.text);
    }
    local->logical->claims = LOGICAL_CLAIMS_NONE;
    watch_soon(local);
}

bool logical_settle_claims(struct local *local)
{
    if (!pg_decodes_on_standby(local->data_version)) {
        return true;
    }
    if (local->logical->claims == LOGICAL_CLAIMS_POSSIBLE) {
        local->logical->claims = LOGICAL_CLAIMS_SETTLING;
        job_submit(job_new(local, work_settle, after_settle));
    }
    return local->logical->claims == LOGICAL_CLAIMS_NONE;
}
