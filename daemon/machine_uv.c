/*
 * Looks at the machine on a worker thread, for GET /state and for the verdict.
 */
#include <string.h>

#include "backup/catalogue.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "daemon/daemon_impl_uv.h"
#include "daemon/surroundings_uv.h"
#include "findings/collect/machine_sys.h"
#include "findings/collect/restore_sys.h"
#include "findings/collect/restore_test_sys.h"
#include "ha/report/view.h"

#define LOOK_EVERY_MS 5000
#define GLANCE_MS     100 /* `restore` waits until this daemon has noticed its end. */
#define WHOLE_EVERY   12  /* The looks in between are only at what changes quickly. */

static void look_at_rehearsal(struct machine_watch *watch)
{
    struct restore_test_record record = {.place = 0};

    for (uint32_t i = 0; i < watch->places.dir_count; i++) {
        const struct machine_place *dir = &watch->places.dirs[i];

        if (text_equal(dir->setting, "raft.data_dir")) {
            restore_test_collect(dir->path, watch->backups_place, &record, &watch->restores);
        }
    }
    watch->restore_test = (struct ha_restore_test){
        .passed_wall_ms = record.passed_wall_ms,
        .took_ms = record.took_ms,
        .failed_wall_ms = record.failure.wall_ms,
        .refused_wall_ms = record.refusal.wall_ms};
}

static void work_look(uv_work_t *work)
{
    struct machine_watch *watch = container_of(work, struct machine_watch, work);

    restore_collect(&watch->places, &watch->restores);
    look_at_rehearsal(watch);
    if (watch->glances != 0) {
        return;
    }
    if (watch->looks++ % WHOLE_EVERY == 0 || watch->daemon_has_read) {
        machine_look(&watch->places, &watch->found);
    } else {
        machine_look_again(&watch->places, &watch->found);
    }
}

static void on_timer(uv_timer_t *timer);

static void on_looked(uv_work_t *work, int status)
{
    struct machine_watch *watch = container_of(work, struct machine_watch, work);
    struct daemon *daemon = container_of(watch, struct daemon, machine_watch);

    ASSERT(status == 0); /* It is never cancelled. */
    watch->is_looking = false;
    if (watch->glances == 0) {
        machine_keep_in_use(
            &watch->found, &daemon->machine, watch->daemon_has_read, watch->server_has_read);
        daemon->machine = watch->found;
        growth_describe(
            &watch->growth, &daemon->machine,
            daemon->local == NULL || daemon->closing ? NULL : local_sizes(daemon->local),
            clock_boot_ms());
    }
    daemon_report(daemon, TOPIC_RESTORE, &watch->restores);
    daemon->restore_test = watch->restore_test;
    /* libuv refuses only a timer that is being closed. */
    if (findings_find(&watch->restores, FINDING_RESTORE_UNFINISHED, NULL) &&
        uv_timer_start(&watch->timer, on_timer, GLANCE_MS, LOOK_EVERY_MS) == 0) {
        watch->glances = (watch->glances + 1) % (LOOK_EVERY_MS / GLANCE_MS);
    } else {
        watch->glances = 0;
    }
}

/* A look takes long if a disk hangs. The next one waits for it. */
static void on_timer(uv_timer_t *timer)
{
    struct machine_watch *watch = container_of(timer, struct machine_watch, timer);
    struct daemon *daemon = container_of(watch, struct daemon, machine_watch);
    const int64_t reload_wall_ms =
        daemon->engine == NULL ? 0 : ha_server_reload_wall_ms(engine_ha(daemon->engine));
    int rc;

    if (watch->is_looking) {
        return;
    }
    if (watch->glances == 0) {
        machine_find_places(
            &daemon->conf.conf, &daemon->effective->postgresql,
            daemon->local == NULL || daemon->closing ? "" : local_server_certificate(daemon->local),
            &watch->places);
        watch->backups_place = backups_place(&daemon->effective->dynamic.backup);
        watch->daemon_has_read = watch->was_reloaded;
        watch->was_reloaded = false;
        watch->server_has_read = reload_wall_ms != watch->server_reload_wall_ms;
        watch->server_reload_wall_ms = reload_wall_ms;
    }
    watch->is_looking = true;
    rc = uv_queue_work(&daemon->loop, &watch->work, work_look, on_looked);
    ASSERT(rc == 0); /* It refuses only a missing work function. */
}

void machine_open(struct daemon *daemon)
{
    int rc = uv_timer_init(&daemon->loop, &daemon->machine_watch.timer);

    ASSERT(rc == 0);
    rc = uv_timer_start(&daemon->machine_watch.timer, on_timer, 0, LOOK_EVERY_MS);
    ASSERT(rc == 0);
}

void machine_close(struct daemon *daemon)
{
    uv_close((uv_handle_t *)&daemon->machine_watch.timer, NULL);
}
