/*
 * The file "restart" in raft.data_dir keeps a scheduled restart for the next daemon.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/path.h"
#include "base/text.h"
#include "daemon/daemon_impl_uv.h"
#include "ha/report/view.h"

void schedule_load(struct daemon *daemon, struct ha_schedule *schedule)
{
    struct schedule_file *file = &daemon->schedule_file;
    struct ha_schedule found = {0};
    char *at = file->text;

    path_print(file->path, sizeof file->path, "%s/restart", daemon->data_dir);
    file->status = file_read(file->path, file->text, sizeof file->text, NULL, &file->err);
    if (file->status == STATUS_OK) {
        found.restart.at_wall_ms = strtoull(at, &at, 10);
        found.start_id = strtoull(at, &at, 10);
        found.restart.pending_only = strtoull(at, &at, 10) != 0;
        found.restart.below_version = (uint32_t)strtoull(at, &at, 10);
        found.restart.timeout_ms = strtoull(at, &at, 10);
        if (*at == ':' && text_copy(found.restart.role, sizeof found.restart.role, &at[1])) {
            *schedule = found;
            return;
        }
        file->status = ERR(&file->err, INVALID, "\"%s\" is damaged", file->path);
    }
    if (file->status != STATUS_NOT_FOUND) {
        log_warning("%s; schedule the restart of this node again", file->err.text);
    }
}

static void work_write(uv_work_t *work)
{
    struct schedule_file *file = container_of(work, struct schedule_file, work);

    file->status = file->text[0] == '\0'
                       ? file_remove(file->path, &file->err)
                       : file_replace(file->path, file->text, strlen(file->text), 0600, &file->err);
}

static void on_written(uv_work_t *work, int status)
{
    struct schedule_file *file = container_of(work, struct schedule_file, work);

    ASSERT(status == 0); /* The work is never cancelled. */
    file->is_writing = false;
    if (file->status != STATUS_OK) {
        log_error(
            "this change to the scheduled restart will be lost if the daemon restarts: %s",
            file->err.text);
    }
}

void schedule_keep(struct daemon *daemon)
{
    const struct ha_schedule now = ha_schedule(engine_ha(daemon->engine));
    struct schedule_file *file = &daemon->schedule_file;
    char text[sizeof file->text] = "";
    int rc;

    if (now.restart.at_wall_ms != 0) {
        text_print(
            text, sizeof text, "%" PRIu64 " %" PRIu64 " %d %u %" PRIu64 ":%s",
            now.restart.at_wall_ms, now.start_id, now.restart.pending_only,
            now.restart.below_version, now.restart.timeout_ms, now.restart.role);
    }
    if (!file->is_writing && !text_equal(text, file->text)) {
        text_copy_cut(file->text, sizeof file->text, text);
        file->is_writing = true;
        rc = uv_queue_work(&daemon->loop, &file->work, work_write, on_written);
        ASSERT(rc == 0); /* libuv refuses only a missing work function. */
    }
}
