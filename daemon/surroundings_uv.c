#include "daemon/surroundings_uv.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "daemon/daemon_impl_uv.h"
#include "daemon/events_uv.h"
#include "daemon/open_ports_uv.h"
#include "daemon/pgbouncer/auth_uv.h"
#include "findings/collect/passwords.h"
#include "ha/findings/collect.h"
#include "ha/report/view.h"

struct surroundings {
    uv_timer_t timer;
    struct daemon *daemon;
    struct open_ports *open_ports;
};

void daemon_report(struct daemon *daemon, enum finding_topic topic, const struct findings *found)
{
    (void)findings_replace(&daemon->findings, topic, found);
}

static void tell_names(const struct conf_tls *tls, struct ha_surroundings *found)
{
    struct text names;

    text_init(&names, found->tls_names, sizeof found->tls_names);
    for (const struct node *at = tls->names == NULL ? NULL : tls->names->first; at != NULL;
         at = at->next) {
        text_addf(&names, "%s%s", names.length == 0 ? "" : ", ", node_text(at));
    }
    if (tls->node_file == NULL || text_overflowed(&names)) {
        text_copy_cut(found->tls_names, sizeof found->tls_names, "*");
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct surroundings *around = timer->data;
    struct daemon *daemon = around->daemon;
    const struct machine *machine = &daemon->machine;
    struct ha_surroundings found = {
        .findings = daemon->findings, .restore_test = daemon->restore_test};

    open_ports_try_members(
        around->open_ports, engine_ha(daemon->engine),
        (uint64_t)daemon->effective->dynamic.port_probe_interval_ms, &found);
    open_ports_try_poolers(around->open_ports, &daemon->conf.conf.pgbouncer, &found.findings);
    pgbouncer_auth_collect(daemon, &found.findings);
    if (daemon->local != NULL) {
        local_compare_libraries(daemon->local, ha_primary_libraries(engine_ha(daemon->engine)));
        local_allow_sort_record(daemon->local, ha_has_safe_defaults(engine_ha(daemon->engine)));
    }
    if (daemon->local != NULL && events_store(daemon) != NULL) {
        collect_subscribers(
            engine_ha(daemon->engine), events_store(daemon),
            local_may_have_subscribers_ahead(daemon->local), &found.findings);
    }
    collect_passwords(&daemon->conf.conf, &found.findings);
    tell_names(&daemon->conf.conf.tls, &found);
    text_copy_cut(found.libc, sizeof found.libc, machine->libc);
    machine_collect(machine, clock_wall_ms(), &found.findings);
    if (machine->wal_disk < machine->disk_count) {
        found.wal_free_bytes = machine->disks[machine->wal_disk].free_bytes;
        found.wal_size_bytes = machine->disks[machine->wal_disk].size_bytes;
    }
    daemon_feed(daemon, (struct ha_event){.kind = HA_EVENT_SURROUNDINGS, .surroundings = &found});
    if (!daemon->closing) {
        carrier_watch(daemon);
    }
}

void surroundings_open(struct daemon *daemon)
{
    struct surroundings *around = calloc(1, sizeof *around);
    int rc;

    ASSERT(around != NULL);
    carrier_watch(daemon);
    around->daemon = daemon;
    around->open_ports = open_ports_create(&daemon->loop);
    rc = uv_timer_init(&daemon->loop, &around->timer);
    ASSERT(rc == 0);
    around->timer.data = daemon->surroundings = around;
    rc = uv_timer_start(&around->timer, on_timer, OPEN_PORTS_EVERY_MS, OPEN_PORTS_EVERY_MS);
    ASSERT(rc == 0);
}

static void free_data(uv_handle_t *handle)
{
    free(handle->data);
}

void surroundings_close(struct daemon *daemon)
{
    if (daemon->surroundings != NULL) {
        open_ports_destroy(daemon->surroundings->open_ports);
        uv_close((uv_handle_t *)&daemon->surroundings->timer, free_data);
        daemon->surroundings = NULL;
    }
}
