#include "pgctl/local/monitor/drift/bans_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/act.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "pgctl/datadir/hba_bans_sys.h"
#include "pgctl/datadir/hba_own_sys.h"
#include "pgctl/datadir/hba_record_sys.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/hba_uv.h"
#include "pgctl/sql/sql_pq.h"

#define AGAIN_MS     5000
#define LINES_BYTES  ((size_t)1 << 20)
#define GROUPS_BYTES 8192

struct bans {
    uint32_t looks; /* That are under way. */
    bool leads;     /* At the last status. */
    bool has_looked_at_end;
    int64_t load_wall_ms; /* The reload of the last look. */
    uint64_t again_ms;    /* When the next look is due without a reload; 0: never. */
    bool needs_groups;
    bool knows_groups; /* For the next look. */
    char groups[GROUPS_BYTES];
};
LOCAL_STATE(bans);

struct look_args {
    int64_t load_wall_ms; /* A file that was written later does not count. */
    bool has_counted;
    struct hba_spread spread;
};

static enum status work_look(struct job *job, struct err *err)
{
    struct look_args *args = job_args(job, sizeof *args);
    struct hba_edit *edit = &job->hba_edit;
    char *kept = NULL;
    char *file = NULL;
    enum status status = hba_record_read(edit, HBA_RECORD_LOCAL, &kept, err);

    if (status == STATUS_OK) {
        status = edit->is_own ? hba_own_read(&job->files, args->load_wall_ms, edit, &file, err)
                              : hba_edits_read(&job->files, args->load_wall_ms, &file, err);
    }
    if (file != NULL) {
        const uint32_t major = hba_read_major(&job->files);
        struct text lines;

        job->text = malloc(LINES_BYTES); /* More than a configuration can take. */
        ASSERT(job->text != NULL);
        text_init(&lines, job->text, LINES_BYTES);
        args->spread = hba_bans_spread(edit, file, major, kept, &lines);
        args->has_counted = true;
        /* Only a write knows whether the node has stopped being a replica. */
        if (args->spread.is_sound && !text_equal(kept, HBA_ALL_LOCAL)) {
            status = hba_record_narrow(edit, kept, major, file, err);
        }
    }
    free(file);
    free(kept);
    return status;
}

/* Only a later look shows whether the cluster has taken the change. */
static void store(struct local *local, const char *lines, struct hba_spread *spread)
{
    const enum status status = local->events->store_bans(local->owner, lines);

    if (status == STATUS_FULL) {
        text_copy_cut(spread->local_roles, sizeof spread->local_roles, "some roles");
        spread->why_local = "the configuration has no room for it";
        return;
    }
    local->bans->again_ms = clock_boot_ms() + AGAIN_MS;
    if (status == STATUS_OK) {
        act_log(
            "settings",
            "pg_hba.conf was edited on the primary, so manual_rejects is being changed for all "
            "nodes: %u added or updated, %u removed",
            spread->changed, spread->lifted);
    }
}

static void after_look(struct local *local, struct job *job)
{
    struct look_args *args = job_args(job, sizeof *args);
    struct hba_spread *spread = &args->spread;
    struct findings found = {0};

    local->bans->looks--;
    if (job->status != STATUS_OK) {
        log_error("could not check pg_hba.conf for manual rejects: %s", job->err.text);
    }
    if (local->closing || !args->has_counted) {
        return;
    }
    if (!hba_has_bans(local, job->hba_edit.bans)) { /* The settings have changed meanwhile. */
        local->bans->again_ms = clock_boot_ms();
        return;
    }
    if (spread->changed + spread->lifted > 0) {
        store(local, job->text, spread);
    }
    if (spread->lacks_ban && !local->dynamic.pause) {
        log_warning("pg_hba.conf was replaced by a file that lacks a line of manual_rejects, so "
                    "that line is added again; to lift the ban, delete the line from the new file");
        hba_defer(local);
    }
    /* The user's own files may all have that reject, and hba_differs reports those that do not. */
    if (spread->why_local != NULL && local->bans->leads && !job->hba_edit.is_own) {
        findings_add(&found, FINDING_HBA_REJECT_LOCAL, spread->local_roles, spread->why_local);
    }
    local->bans->needs_groups = spread->needs_groups;
    (void)problem_tell(local, TOPIC_BANS, &found);
}

static void look(struct local *local, int64_t load_wall_ms)
{
    struct bans *bans = local->bans;
    struct job *job;

    if (local->closing || local->events->store_bans == NULL) {
        return;
    }
    job = JOB_NEW(local, work_look, after_look, (struct look_args){.load_wall_ms = load_wall_ms});
    hba_describe(local, bans->knows_groups ? bans->groups : NULL, &job->hba_edit);
    bans->knows_groups = false;
    bans->again_ms = 0;
    bans->looks++;
    job_submit_aside(job);
}

/* --- The groups of the daemon's roles. A ban of one of them would apply to those roles too. --- */

static void on_groups(void *owner, const struct sql_result *result)
{
    struct bans *bans = ((struct local *)owner)->bans;
    struct text groups;

    text_init(&groups, bans->groups, sizeof bans->groups);
    for (uint32_t row = 0; result->failure == SQL_FAILURE_NONE && row < result->row_count; row++) {
        text_addf(&groups, "+%s\n", sql_cell(result, row, 0));
    }
    bans->knows_groups = result->failure == SQL_FAILURE_NONE && !text_overflowed(&groups);
    bans->again_ms = clock_boot_ms() + (bans->knows_groups ? 0 : AGAIN_MS);
    if (!bans->knows_groups) {
        log_warning(
            "a manual reject of a group waits, because the groups of the daemon's roles are not "
            "known: %s",
            result->failure != SQL_FAILURE_NONE ? result->text : "there are too many");
    }
}

static bool ask_groups(struct local *local)
{
    const struct conf_user *const users[] = {&local->pg.replication, &local->pg.rewind_user};
    char query[1024];
    struct text sql;

    text_init(&sql, query, sizeof query);
    text_add(&sql, "WITH RECURSIVE r(id) AS (SELECT oid FROM pg_authid WHERE rolname IN (");
    sql_add_literal(&sql, local_superuser(local));
    for (size_t i = 0; i < ARRAY_SIZE(users); i++) {
        text_add(&sql, ", ");
        sql_add_literal(&sql, users[i]->username == NULL ? "" : users[i]->username);
    }
    text_add(
        &sql, ") UNION SELECT roleid FROM pg_auth_members, r WHERE member = id)"
              " SELECT pg_get_userbyid(id) FROM r");
    return watch_ask(local, query, on_groups);
}

void bans_watch(struct local *local)
{
    struct bans *bans = local->bans;
    const int64_t load_wall_ms = local->up.memory.conf_load_wall_ms;
    const bool ends = local->busy && local->action.kind == PG_ACTION_PREPARE_STOP;

    bans->leads = hba_leads(local);
    bans->has_looked_at_end = bans->has_looked_at_end && ends;
    if (!bans->leads) {
        (void)problem_forget(local, TOPIC_BANS);
        return;
    }
    if (bans->needs_groups && !local->up.is_locked && !local->busy) {
        bans->needs_groups = !ask_groups(local);
    }
    if (bans->looks > 0 || local_is_writing_files(local)) {
        return;
    }
    if (ends && !bans->has_looked_at_end) {
        bans->has_looked_at_end = true;
        look(local, INT64_MAX);
    } else if (
        load_wall_ms != bans->load_wall_ms ||
        (bans->again_ms != 0 && clock_boot_ms() >= bans->again_ms)) {
        bans->load_wall_ms = load_wall_ms;
        look(local, load_wall_ms);
    }
}

void bans_forget(struct local *local)
{
    struct bans *bans = local->bans;

    if (bans->leads && hba_knows_file(local)) {
        look(local, INT64_MAX);
    }
    *bans = (struct bans){.looks = bans->looks};
    (void)problem_forget(local, TOPIC_BANS);
}
