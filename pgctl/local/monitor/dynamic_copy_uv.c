#include "pgctl/local/monitor/dynamic_copy_uv.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/log.h"
#include "base/text.h"
#include "conf/tree_json.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/local/job_uv.h"

#define JSON_BYTES ((size_t)256 * 1024) /* Several times the largest configuration. */

struct dynamic_copy {
    bool is_written;
    uint32_t crc;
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
        log_warning("%s; it is tried again when the configuration changes", job->err.text);
    }
}

static void submit(struct local *local, char *json)
{
    struct job *job = job_new(local, work_write, after_write);

    job->text = json;
    job_submit(job);
}

void dynamic_copy_watch(struct local *local)
{
    struct dynamic_copy *copy = local->dynamic_copy;
    struct text text;
    struct err err;
    uint32_t crc;
    char *json;

    /* A new daemon has the configuration of the cluster when it is told a rule for commits. */
    if (local->sync.id == 0 || local->dynamic.root == NULL) {
        return;
    }
    json = malloc(JSON_BYTES);
    ASSERT(json != NULL);
    text_init(&text, json, JSON_BYTES);
    if (tree_json_print(local->dynamic.root, 0, &text, &err) != STATUS_OK) {
        json[0] = '\0';
        text.length = 0;
    }
    crc = crc32c(0, json, text.length);
    if (copy->is_written && copy->crc == crc) {
        free(json);
        return;
    }
    *copy = (struct dynamic_copy){.is_written = true, .crc = crc};
    if (text.length == 0) {
        log_warning("patroni.dynamic.json is not written: %s", err.text);
        free(json);
        return;
    }
    text_add(&text, "\n");
    submit(local, json);
}

void dynamic_copy_forget(struct local *local)
{
    local->dynamic_copy->is_written = false;
}
