/*
 * The only voter leaves a note that it runs, so that its next daemon can tell a restart of the
 * service from a boot or a long stop (rule 42). A whole cluster writes nothing.
 *
 * The note is a symbolic link, which needs no room on a full volume. Its text is the kernel's id of
 * this boot, and the time since that boot.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/path.h"
#include "base/text.h"
#include "daemon/daemon_impl_uv.h"

#define NOTE_EVERY_MS 5000
#define NOTE_SIZE     128

struct place {
    char path[sizeof((struct daemon *)NULL)->data_dir + sizeof "/alone"];
    char boot[NOTE_SIZE / 2];
};

static enum status find_place(const struct daemon *daemon, struct place *place, struct err *err)
{
    const enum status status =
        file_read("/proc/sys/kernel/random/boot_id", place->boot, sizeof place->boot, NULL, err);

    path_print(place->path, sizeof place->path, "%s/alone", daemon->data_dir);
    if (status == STATUS_OK) {
        place->boot[strcspn(place->boot, "\n")] = '\0';
    }
    return status;
}

/* A note that cannot be read counts as none. Then the node asks the other members. */
bool alone_was_lately(const struct daemon *daemon)
{
    const uint64_t now_ms = clock_boot_ms();
    char note[NOTE_SIZE] = "";
    struct place place;
    struct err err;
    uint64_t then_ms;

    if (find_place(daemon, &place, &err) != STATUS_OK ||
        readlink(place.path, note, sizeof note - 1) <= 0 || !text_starts_with(note, place.boot)) {
        return false;
    }
    then_ms = strtoull(&note[strlen(place.boot)], NULL, 10);
    return then_ms <= now_ms && now_ms - then_ms < HA_ALONE_MS;
}

static void work_note(uv_work_t *work)
{
    struct alone_note *alone = container_of(work, struct alone_note, work);
    char note[NOTE_SIZE];
    struct place place;

    alone->status = find_place(container_of(alone, struct daemon, alone_note), &place, &alone->err);
    if (alone->status == STATUS_OK) {
        (void)snprintf(
            note, sizeof note, "%s %llu", place.boot, (unsigned long long)clock_boot_ms());
        alone->status = file_replace_by_link(place.path, note, &alone->err);
    }
}

static void on_written(uv_work_t *work, int status)
{
    struct alone_note *alone = container_of(work, struct alone_note, work);

    ASSERT(status == 0); /* It is never cancelled. */
    alone->is_writing = false;
    if (alone->status != STATUS_OK && !alone->has_failed) {
        log_warning(
            "%s; as a result, after a stop this node serves again only when it can reach a "
            "majority of the members",
            alone->err.text);
    }
    alone->has_failed = alone->status != STATUS_OK;
}

void alone_keep_note(struct daemon *daemon)
{
    struct alone_note *alone = &daemon->alone_note;
    int rc;

    if (alone->is_writing || !ha_is_alone(engine_ha(daemon->engine)) ||
        clock_boot_ms() < alone->due_ms) {
        return;
    }
    alone->due_ms = clock_boot_ms() + NOTE_EVERY_MS;
    alone->is_writing = true;
    rc = uv_queue_work(&daemon->loop, &alone->work, work_note, on_written);
    ASSERT(rc == 0); /* It refuses only a missing work function. */
}
