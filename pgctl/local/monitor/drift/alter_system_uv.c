#include "pgctl/local/monitor/drift/alter_system_uv.h"

#include <ctype.h>
#include <sys/stat.h>

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/path.h"
#include "base/time.h"
#include "findings/alter_system.h"
#include "pgctl/datadir/hba_edits_sys.h"
#include "pgctl/format/inheritance.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/hba_uv.h"

#define MERGE_AGAIN_MS 60000
#define OVERDUE_MS     30000

struct reading {
    int64_t conf_wall_ms; /* When the server read its settings. */
    int64_t changed_ns;   /* When postgresql.auto.conf was written. */
};

struct by_hand {
    bool is_looking;
    bool has_failed;    /* The log has said why the last look failed. */
    uint64_t merged_ms; /* When a write began that has not succeeded; else 0. */
    uint32_t asked_sum; /* Of the edited pg_hba.conf about which the server was last asked. */
    struct reading asked;
    struct reading answered;
};
LOCAL_STATE(by_hand);

/* --- Parameters. --- */

/* It reads the files, because our session has values of its own. */
static const char query[] =
    "SET LOCAL lock_timeout = '100ms';"
    " WITH line AS MATERIALIZED (SELECT DISTINCT ON (1, 2) lower(name) AS name,"
    " sourcefile LIKE '%/postgresql.auto.conf' AS is_altered, setting"
    " FROM pg_show_all_file_settings() WHERE name IS NOT NULL AND setting IS NOT NULL"
    " ORDER BY 1, 2, seqno DESC)"
    " SELECT a.name, a.setting, a.setting IS DISTINCT FROM coalesce(f.setting, s.boot_val)"
    " FROM line a LEFT JOIN line f ON f.name = a.name AND NOT f.is_altered"
    " LEFT JOIN pg_show_all_settings() s ON lower(s.name) = a.name"
    " WHERE a.is_altered ORDER BY a.name COLLATE \"C\"";

enum column {
    COLUMN_NAME,
    COLUMN_VALUE,
    COLUMN_HAS_EFFECT,
};

/* These have findings of their own, and must not become the cluster's. Of the shared parameters
 * only wal_keep_size is not on the command line. */
static bool is_left_out(const char *name)
{
    return pgparams_is_daemons(name) || text_starts_with(name, INHERITANCE_MARK) ||
           (pgparams_is_shared(name) && !text_equal(name, "wal_keep_size")) ||
           text_equal(name, "default_transaction_read_only");
}

/* A name that does not fit is compared like any other, which at worst gives a note. */
static void tell_own_parameters(struct local *local)
{
    const struct node *const maps[] = {
        tree_get(local->conf->root, "postgresql.parameters"),
        local->pg.parameters_primary,
        local->pg.parameters_replica,
        local->pg.parameters_standby_leader,
    };
    struct text names;

    text_init(&names, local->facts.clients.own_parameters, PG_OWN_PARAMETERS_SIZE);
    text_add(&names, " ");
    for (size_t i = 0; i < ARRAY_SIZE(maps); i++) {
        if (maps[i] == NULL || maps[i]->kind != NODE_MAP) {
            continue;
        }
        for (const struct node *at = maps[i]->first; at != NULL; at = at->next) {
            text_addf(&names, "%s ", at->key);
        }
    }
    for (size_t i = 0; i < names.length; i++) {
        names.data[i] = (char)tolower((unsigned char)names.data[i]);
    }
}

static void on_parameters(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct altered_list list;

    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("it is not known what ALTER SYSTEM has set: %s", result->text);
        return; /* It is asked again. */
    }
    altered_begin(&list, local->facts.clients.altered, PG_ALTERED_SIZE);
    for (uint32_t row = 0; row < result->row_count; row++) {
        const char *name = sql_cell(result, row, COLUMN_NAME);

        if (!is_left_out(name)) {
            altered_add(
                &list, name, sql_cell(result, row, COLUMN_VALUE),
                text_equal(sql_cell(result, row, COLUMN_HAS_EFFECT), "t"));
        }
    }
    altered_end(&list);
    tell_own_parameters(local);
    local->by_hand->answered = local->by_hand->asked;
    local_flush(local);
}

static void ask_parameters(struct local *local, int64_t changed_ns)
{
    struct by_hand *by_hand = local->by_hand;
    const struct reading now = {local->up.memory.conf_load_wall_ms, changed_ns};
    const bool is_known = now.conf_wall_ms == by_hand->answered.conf_wall_ms &&
                          now.changed_ns == by_hand->answered.changed_ns;

    if (!is_known && local->watch_up && !local->busy && !local->up.is_locked &&
        watch_ask(local, query, on_parameters)) {
        by_hand->asked = now;
    }
}

/* --- The files. --- */

struct look_args {
    bool has_generated_hba;
    enum hba_file_state state;
    int64_t changed_ns;
};

static enum status work_look(struct job *job, struct err *err)
{
    struct look_args *args = job_args(job, sizeof *args);
    char path[FILES_PATH_SIZE + 32];
    struct stat info;

    path_print(path, sizeof path, "%s/postgresql.auto.conf", job->files.data_dir);
    if (stat(path, &info) == 0) {
        args->changed_ns = (int64_t)info.st_ctim.tv_sec * 1000000000 + info.st_ctim.tv_nsec;
    }
    if (!args->has_generated_hba) {
        args->state = HBA_FILE_AS_WRITTEN;
        return STATUS_OK;
    }
    return hba_edits_look(&job->files, &job->hba_edit, &args->state, err);
}

static bool has_clusters_hba(const struct local *local)
{
    return tree_get(local->conf->root, "postgresql.pg_hba") == NULL &&
           local->pg.pg_hba_primary == NULL && local->pg.pg_hba_replica == NULL &&
           local->pg.pg_hba_standby_leader == NULL;
}

static void on_mistakes(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("it is not known whether pg_hba.conf has a mistake: %s", result->text);
        local->by_hand->asked_sum = 0; /* It is asked again. */
        return;
    }
    hba_note_refusal(local, result->row_count > 0 ? local->by_hand->asked_sum : 0);
    if (result->row_count > 0) {
        local->by_hand->asked_sum = 0; /* The mistake may be a missing file, which can appear. */
    }
}

/* A server ignores each reload of a file with a mistake, even one of the daemon's own changes. */
static void ask_mistakes(struct local *local, uint32_t sum)
{
    static const char mistakes[] = "SELECT line_number FROM pg_hba_file_rules"
                                   " WHERE type IS NULL OR error !~ 'cannot match' LIMIT 1";

    if (sum != local->by_hand->asked_sum && local->watch_up && !local->busy &&
        !local->up.is_locked && watch_ask(local, mistakes, on_mistakes)) {
        local->by_hand->asked_sum = sum;
    }
}

/* A file that was replaced whole may lock out the members, and an edit may lock out one that has
 * joined since the last write. Only a reload shows that a script has written all of its file. */
static bool needs_merge(struct local *local, enum hba_file_state state, const struct hba_edit *edit)
{
    const uint64_t merged_ms = local->by_hand->merged_ms;

    if (local->busy || local_is_writing_files(local) ||
        (merged_ms != 0 && time_since(clock_boot_ms(), merged_ms) < MERGE_AGAIN_MS)) {
        return false;
    }
    if (hba_overdue_ms(local) != 0) {
        return true;
    }
    if (state == HBA_FILE_AS_WRITTEN || local->dynamic.pause || edit->is_deferred) {
        return false;
    }
    return hba_has_old_members(local) ||
           (state == HBA_FILE_NO_SUM && !hba_has_kept(local, edit->sum) &&
            edit->written_wall_ms <= local->up.memory.conf_load_wall_ms);
}

static void after_merge(struct local *local, struct job *job)
{
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
        return;
    }
    local->by_hand->merged_ms = 0;
    if (hba_overdue_ms(local) == 0) { /* PostgreSQL must not load half a file. */
        edits_reload(local);
    }
}

static void after_look(struct local *local, struct job *job)
{
    const struct look_args *args = job_args(job, sizeof *args);
    const struct hba_edit *edit = &job->hba_edit;
    struct findings found = {0};

    local->by_hand->is_looking = false;
    if (local->closing || local->facts.run != PG_RUN_UP) {
        return;
    }
    if (job->status != STATUS_OK && !local->by_hand->has_failed) {
        log_warning("could not check pg_hba.conf for edits, or copy it: %s", job->err.text);
    }
    local->by_hand->has_failed = job->status != STATUS_OK;
    if (args->state == HBA_FILE_SET_ASIDE) {
        findings_add(&found, FINDING_HBA_EDIT_SET_ASIDE, local->conf->name);
    } else if (args->state != HBA_FILE_AS_WRITTEN && !hba_is_as_set(local, edit->sum)) {
        findings_add(
            &found, has_clusters_hba(local) ? FINDING_HBA_EDITED : FINDING_OWN_HBA_EDITED,
            local->conf->name);
    }
    if (hba_overdue_ms(local) >= OVERDUE_MS && local->by_hand->merged_ms == 0) {
        findings_add(&found, FINDING_HBA_WRITE_WAITS);
    }
    if (needs_merge(local, args->state, edit)) {
        local->by_hand->merged_ms = clock_boot_ms();
        local_write_files(local, after_merge);
    } else if (args->state != HBA_FILE_AS_WRITTEN) {
        ask_mistakes(local, edit->sum);
    }
    (void)problem_tell(local, TOPIC_BY_HAND, &found);
    ask_parameters(local, args->changed_ns);
}

void by_hand_watch(struct local *local)
{
    struct look_args args = {.has_generated_hba = local->conf_files->has_generated_hba};
    struct job *job;

    if (local->by_hand->is_looking || local_is_writing_files(local)) {
        return;
    }
    job = JOB_NEW(local, work_look, after_look, args);
    hba_describe(local, NULL, &job->hba_edit);
    local->by_hand->is_looking = true;
    job_submit(job);
}

void by_hand_forget(struct local *local)
{
    local->by_hand->answered = (struct reading){.changed_ns = 0};
    local->facts.clients.altered[0] = '\0';
    local->by_hand->asked_sum = 0;
    hba_forget(local);
    (void)problem_forget(local, TOPIC_BY_HAND);
}
