#include "pgctl/local/slots/slot_record_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/log.h"
#include "pgctl/format/slot_names.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/sql/session.h"

#define STATEMENT_BYTES 512 /* Without the names. */

struct slot_record {
    char *names;     /* As the setting should be; NULL: this server is not known as a primary. */
    bool is_due;     /* Each look renews this after a failure. */
    bool is_current; /* The catalog has `names`, or a query is under way. */
    bool has_failed; /* The log has said why. */
};
LOCAL_STATE(slot_record);

void slot_record_forget(struct local *local)
{
    free(local->slot_record->names);
    *local->slot_record = (struct slot_record){.names = NULL};
}

void slot_record_take(struct local *local, const struct slot_scene *scene)
{
    struct slot_record *record = local->slot_record;
    const size_t size = (size_t)scene->found_count * PG_NAME_SIZE + 1;
    struct text names;
    char *bytes;

    if (scene->in_recovery) {
        slot_record_forget(local);
        return;
    }
    bytes = malloc(size);
    ASSERT(bytes != NULL);
    text_init(&names, bytes, size);
    for (uint32_t i = 0; i < scene->found_count; i++) {
        if (scene->found[i].is_for_changes) {
            text_addf(&names, "%s%s", names.length == 0 ? "" : " ", scene->found[i].name);
        }
    }
    record->is_current =
        record->is_current && record->names != NULL && text_equal(record->names, bytes);
    record->is_due = !record->is_current;
    free(record->names);
    record->names = bytes;
}

static void fail(struct local *local, const struct sql_result *result)
{
    if (!local->slot_record->has_failed) {
        watch_warn(local, "could not record the names of the logical slots for backups", result);
    }
    local->slot_record->has_failed = true;
    local->slot_record->is_current = false;
}

static void on_written(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (result->failure != SQL_FAILURE_NONE) {
        fail(local, result);
    } else {
        local->slot_record->has_failed = false;
    }
}

/* The message marks the transaction as the daemon's, so no report counts it as lost. */
static bool ask_to_write(struct local *local, const char *names)
{
    const size_t size = strlen(names) + STATEMENT_BYTES;
    char *bytes = malloc(size);
    struct text sql;
    bool is_sent;

    ASSERT(bytes != NULL);
    text_init(&sql, bytes, size);
    text_add(&sql, "SET LOCAL lock_timeout = '1s'; ALTER DATABASE template0 ");
    if (names[0] == '\0') {
        text_add(&sql, "RESET " SLOT_NAMES_SETTING);
    } else {
        text_addf(&sql, "SET " SLOT_NAMES_SETTING " = '%s'", names);
    }
    text_add(&sql, "; " SESSION_COMMIT_MESSAGE("'slots'"));
    ASSERT(!text_overflowed(&sql));
    is_sent = watch_ask(local, bytes, on_written);
    free(bytes);
    return is_sent;
}

static void on_read(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct slot_record *record = local->slot_record;

    if (result->failure != SQL_FAILURE_NONE) {
        fail(local, result);
    } else if (
        result->row_count == 1 && record->names != NULL &&
        !text_equal(sql_cell(result, 0, 0), record->names) &&
        (local->busy || !local->facts.writable || !ask_to_write(local, record->names))) {
        record->is_current = false;
    }
}

void slot_record_watch(struct local *local)
{
    static const char query[] = "SET LOCAL lock_timeout = '100ms'; SELECT " SLOT_NAMES_RECORDED_SQL
                                " WHERE current_setting('archive_mode') <> 'off'";
    struct slot_record *record = local->slot_record;

    if (record->is_due && local->facts.writable && !local->dynamic.pause &&
        watch_ask(local, query, on_read)) {
        record->is_due = false;
        record->is_current = true;
    }
}
