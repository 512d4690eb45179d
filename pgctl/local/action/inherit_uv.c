#include "pgctl/local/action/inherit_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/act.h"
#include "base/log.h"
#include "pgctl/datadir/files_inheritance_sys.h"
#include "pgctl/format/inheritance.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/service/conf_uv.h"

struct inherit {
    local_step *next;
    bool is_last_try;
    char record[4 * INHERITANCE_VALUE_SIZE]; /* Of the valid values only search_path is long. */
    uint64_t applied_id;                     /* The action that has applied `record`. */
    uint32_t index;                          /* Of the parameter that is on trial. */
    uint32_t skipped;
};
LOCAL_STATE(inherit);

struct inherit_args {
    uint32_t skipped;
    uint32_t changed;
};

static void give_up(struct local *local, const char *why)
{
    log_write(
        local->inherit->is_last_try ? LOG_WARNING : LOG_DEBUG,
        "could not take over what ALTER SYSTEM may have set on the previous primary, so compare "
        "postgresql.auto.conf on both nodes: %s",
        why);
    local->inherit->next(local);
}

static enum status work_inherit(struct job *job, struct err *err)
{
    struct inherit_args *args = job_args(job, sizeof *args);

    return files_inherit(&job->files, job->text, args->skipped, &args->changed, err);
}

static void after_inherit(struct local *local, struct job *job)
{
    const struct inherit_args *args = job_args(job, sizeof *args);
    char names[512];
    struct text text;

    if (job->status != STATUS_OK) {
        give_up(local, job->err.text);
        return;
    }
    local->inherit->applied_id = local->action.id;
    local->missed_parameters = args->skipped;
    if (args->changed != 0) {
        edits_reload(local);
        text_init(&text, names, sizeof names);
        inheritance_add_names(args->changed, &text);
        act_log(
            "settings", "took over what ALTER SYSTEM has set or reset on the previous primary: %s",
            names);
    }
    local->inherit->next(local);
}

static void write_file(struct local *local)
{
    const struct inherit_args args = {.skipped = local->inherit->skipped};
    struct job *job = JOB_NEW(local, work_inherit, after_inherit, args);

    job->text = strdup(local->inherit->record);
    ASSERT(job->text != NULL);
    job->may_fail = true;
    job_submit_action(job);
}

static void try_next(struct local *local);

static void on_tried(struct local *local, const struct sql_result *result)
{
    struct inherit *inherit = local->inherit;

    if (result->failure == SQL_FAILURE_STATEMENT) {
        inherit->skipped |= UINT32_C(1) << inherit->index;
        act_log(
            "settings",
            "did not take over the previous primary's %s, because its value is invalid on this "
            "node; install what is missing, and repeat ALTER SYSTEM here",
            inheritance_name(inherit->index));
        log_info("PostgreSQL has refused that value: %s", result->text);
    } else if (result->failure != SQL_FAILURE_NONE) {
        give_up(local, result->text);
        return;
    }
    inherit->index++;
    try_next(local);
}

/* The value lasts only for this statement. Bytes beyond ASCII are valid only in the names of
 * schemas, where they are letters, and their encoding may not be that of our session. */
static void try_value(struct local *local, const char *name, char *value)
{
    char query[2 * INHERITANCE_VALUE_SIZE + 128];
    struct text text;

    for (char *at = value; *at != '\0'; at++) {
        if ((unsigned char)*at > 127) {
            *at = 'x';
        }
    }
    text_init(&text, query, sizeof query);
    text_addf(&text, "SELECT pg_catalog.set_config('%s', ", name);
    sql_add_literal(&text, value);
    text_add(&text, ", true) IS NULL");
    ASSERT(!text_overflowed(&text));
    step_sql(local, local->watch, query, LOCAL_QUERY_MS, on_tried);
}

/* PostgreSQL does not start with an invalid value in a file. A text search configuration is an
 * exception: it may exist in one database only, and a file may name any. */
static void try_next(struct local *local)
{
    struct inherit *inherit = local->inherit;
    char value[INHERITANCE_VALUE_SIZE];

    for (; inherit->index < INHERITANCE_COUNT; inherit->index++) {
        const char *name = inheritance_name(inherit->index);

        if (inheritance_find(inherit->record, inherit->index, value) &&
            !text_equal(name, "default_text_search_config")) {
            try_value(local, name, value);
            return;
        }
    }
    write_file(local);
}

static void on_record(struct local *local, const struct sql_result *result)
{
    struct inherit *inherit = local->inherit;

    if (result->failure != SQL_FAILURE_NONE) {
        give_up(local, result->text);
    } else if (
        result->row_count == 0 || (inherit->applied_id == local->action.id &&
                                   text_equal(inherit->record, sql_cell(result, 0, 0)))) {
        local->missed_parameters = inherit->skipped;
        inherit->next(local);
    } else if (!text_copy(inherit->record, sizeof inherit->record, sql_cell(result, 0, 0))) {
        give_up(local, "the setting " INHERITANCE_SETTING " of template0 is too long");
    } else {
        inherit->applied_id = 0;
        inherit->index = inherit->skipped = 0;
        try_next(local);
    }
}

static void begin(struct local *local, bool is_last_try, local_step *next)
{
    local->inherit->next = next;
    local->inherit->is_last_try = is_last_try;
    local->missed_parameters = UINT32_MAX;
    if (local->action.inherits) {
        step_sql(local, local->watch, INHERITANCE_QUERY, LOCAL_QUERY_MS, on_record);
    } else {
        next(local);
    }
}

void inherit_in_recovery(struct local *local, local_step *next)
{
    if (local->was_mute || !local->watch_up || local->up.is_locked) {
        next(local);
    } else {
        begin(local, false, next);
    }
}

void inherit_after_recovery(struct local *local, local_step *next)
{
    begin(local, true, next);
}
