#include "cli/pitr/subset_sys.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/number.h"
#include "cli/pitr/contents_sys.h"
#include "cli/pitr/links_sys.h"
#include "pgctl/sql/sql_pq.h"

#define MB          UINT64_C(1000000)
#define SPARE_BYTES (400 * MB) /* As in the plan of each restore. */
#define NAMES_SIZE  200
#define NAMES_MORE  ", and more"

enum column {
    NAME,
    OID
};

static void add_name(struct text *names, const char *name)
{
    if (text_starts_with(name, "template") || text_ends_with(names->data, NAMES_MORE)) {
        return;
    }
    if (names->length + strlen(", ") + strlen(name) + sizeof NAMES_MORE > names->size) {
        text_add(names, NAMES_MORE);
        return;
    }
    text_addf(names, "%s%s", names->length == 0 ? "" : ", ", name);
    text_flatten(names->data);
}

/* --- Before the fetch --- */

/* pgBackRest always restores the built-in databases. */
static void leave_out_others(struct recovery_plan *plan, const struct contents *contents)
{
    for (size_t i = 0; i < contents->database_count; i++) {
        const struct contents_database *database = &contents->databases[i];

        if (database->oid != plan->database_oid &&
            !backups_is_built_in(database->name, database->oid)) {
            plan->bytes -= u64_min(database->bytes, plan->bytes);
        }
    }
}

enum status subset_plan(struct recovery *recovery, struct err *err)
{
    struct recovery_plan *plan = &recovery->plan;
    const char *wanted = recovery->database;
    const struct contents *contents = NULL;
    char bytes[NAMES_SIZE];
    struct text names;
    bool is_known;

    if (contents_read(&recovery->backup, plan->label, &contents, err) != STATUS_OK) {
        return err->status;
    }
    text_init(&names, bytes, sizeof bytes);
    plan->whole_bytes = plan->bytes;
    plan->database_oid = 0;
    for (size_t i = 0; i < contents->database_count; i++) {
        add_name(&names, contents->databases[i].name);
        if (text_equal(contents->databases[i].name, wanted)) {
            plan->database_oid = contents->databases[i].oid;
        }
    }
    is_known = plan->database_oid != 0 || backups_is_built_in(wanted, UINT32_MAX);
    if (!is_known && plan->serves_database) {
        (void)printf(
            "The database \"%s\" is newer than the backup, so the copy includes all databases\n",
            wanted);
        plan->part = RECOVERY_ALL;
        return STATUS_OK;
    }
    plan->part = RECOVERY_ONE;
    leave_out_others(plan, contents);
    if (is_known) {
        (void)printf(
            "For database \"%s\", the restore fetches %" PRIu64 " MB\n", wanted, plan->bytes / MB);
    } else {
        (void)printf(
            "Warning: the backup has no database \"%s\". It contains: %s. WAL is first replayed "
            "without the data of those databases, to find out whether yours was created later\n",
            wanted, bytes);
    }
    return STATUS_OK;
}

/* --- After the replay --- */

static enum status take_all(struct recovery *recovery, const char *cause, struct err *err)
{
    struct recovery_plan *plan = &recovery->plan;
    const uint64_t needed = plan->whole_bytes + plan->whole_bytes / 10 + SPARE_BYTES;
    const uint64_t more = needed - u64_min(links_used_bytes(recovery->dir), needed);

    if (links_free_bytes(recovery->dir) < more) {
        return ERR(
            err, FULL,
            "the copy needs all databases and %" PRIu64
            " MB, because %s. Free up disk space, or use --into on another volume",
            needed / MB, cause);
    }
    (void)printf("The restore starts again and now includes all databases, because %s\n", cause);
    plan->part = RECOVERY_ALL;
    plan->bytes = plan->whole_bytes;
    return STATUS_OK;
}

/* Replay changes the empty pages too. That works only if WAL first brings an image of each, which
 * it does not without full_page_writes, nor for each page of a hash index. */
bool subset_has_broken_replay(const struct recovery *recovery, const char *log)
{
    const bool is_in_redo = strstr(log, "CONTEXT:  WAL redo at ") != NULL;

    return recovery->plan.part == RECOVERY_ONE && strstr(log, "No space left") == NULL &&
           (strstr(log, "PANIC:  WAL contains references to invalid pages") != NULL ||
            (is_in_redo && strstr(log, "PANIC:  ") != NULL));
}

enum status subset_give_up(struct recovery *recovery, struct err *err)
{
    return take_all(
        recovery,
        "replay failed without the pages of the other databases, which happens with a hash index "
        "or with full_page_writes off",
        err);
}

/* DROP DATABASE would cost a checkpoint for each, and refuses one that has a subscription. So they
 * get the mark of an invalid database, without which a login would speak of damaged files. */
static enum status close_others(struct query *query, uint32_t oid, struct err *err)
{
    char sql[256];

    sql_print(
        sql, sizeof sql,
        "UPDATE pg_database SET datallowconn = false, datconnlimit = -2"
        " WHERE oid >= %d AND oid <> %" PRIu32 " AND datname NOT IN ('postgres', 'template1')",
        BACKUPS_FIRST_USER_OID, oid);
    return query_run(query, sql, err);
}

static enum status judge(struct recovery *recovery, struct query *query, struct err *err)
{
    char bytes[NAMES_SIZE];
    struct text names;
    uint32_t oid = 0;

    text_init(&names, bytes, sizeof bytes);
    for (uint32_t row = 0; row < query_row_count(query); row++) {
        add_name(&names, query_value(query, row, NAME));
        if (text_equal(query_value(query, row, NAME), recovery->database)) {
            oid = (uint32_t)strtoul(query_value(query, row, OID), NULL, 10);
        }
    }
    if (oid == 0) {
        return ERR(
            err, INVALID,
            "--database: there was no database \"%s\" at that point; check the name and --to. The "
            "databases were: %s",
            recovery->database, bytes);
    }
    if (recovery->plan.part == RECOVERY_ALL) {
        return STATUS_OK;
    }
    if (oid != recovery->plan.database_oid && oid >= BACKUPS_FIRST_USER_OID) {
        char cause[NAMES_SIZE];

        /* Replay may copy a new database from any other one. */
        text_print(
            cause, sizeof cause, "the database \"%s\" was created or renamed after the backup",
            recovery->database);
        return take_all(recovery, cause, err);
    }
    return close_others(query, oid, err);
}

enum status subset_check(struct recovery *recovery, struct err *err)
{
    static const char sql[] =
        "SELECT datname, oid FROM pg_database WHERE datconnlimit <> -2 ORDER BY 1";
    struct query *query;
    enum status status = recovery_ask(recovery, "template1", sql, &query, err);

    if (status != STATUS_OK) {
        query_close(query);
        status = recovery_ask(recovery, "postgres", sql, &query, err);
    }
    if (status == STATUS_OK) {
        status = judge(recovery, query, err);
    } else {
        err_add_context(err, "could not query the copy for its databases, so omit --database");
    }
    query_close(query);
    return status;
}
