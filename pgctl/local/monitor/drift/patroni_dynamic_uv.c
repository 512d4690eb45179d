#include "pgctl/local/monitor/drift/patroni_dynamic_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/log.h"
#include "base/text.h"
#include "conf/tree_json.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/local/core/job_uv.h"

#define JSON_BYTES ((size_t)1024 * 1024) /* More than twice the largest configuration. */

struct dynamic_copy {
    int64_t loaded_wall_ms; /* When PostgreSQL had read its settings, at the last write. */
};
LOCAL_STATE(dynamic_copy);

static enum status work_write(struct job *job, struct err *err)
{
    return files_write_dynamic_copy(&job->files, job->text, err);
}

static void after_write(struct local *local, struct job *job)
{
    (void)local;
    if (job->status != STATUS_OK) {
        log_warning("%s; will retry after the next reload", job->err.text);
    }
}

/* Each change of the configuration ends in a reload. */
void dynamic_copy_watch(struct local *local)
{
    struct dynamic_copy *copy = local->dynamic_copy;
    struct text text;
    struct err err;
    struct job *job;
    char *json;

    /* A new daemon has the configuration of the cluster when it is told a rule for commits. */
    if (local->sync.id == 0 || local->dynamic.root == NULL ||
        copy->loaded_wall_ms == local->up.memory.conf_load_wall_ms) {
        return;
    }
    copy->loaded_wall_ms = local->up.memory.conf_load_wall_ms;
    json = malloc(JSON_BYTES);
    ASSERT(json != NULL);
    text_init(&text, json, JSON_BYTES - 1);
    if (tree_json_print(local->dynamic.root, 0, &text, &err) != STATUS_OK) {
        log_warning("could not write patroni.dynamic.json: %s", err.text);
        free(json);
        return;
    }
    memcpy(&json[text.length], "\n", sizeof "\n");
    job = job_new(local, work_write, after_write);
    job->text = json;
    job_submit(job);
}

void dynamic_copy_forget(struct local *local)
{
    local->dynamic_copy->loaded_wall_ms = 0;
}
