/*
 * Logins wait in two places. At the floating address their SYNs wait in the kernel
 * (vip/syn_queue_sys.h). In a load balancer they wait because its health check gets a "no"
 * (balancers.h). When no new login can come any more, those that are under way get time to end, and
 * then the engine hears that it may stop PostgreSQL.
 *
 * The engine also hears when many SYNs wait, and when the primary is crowded (ha/crowd.h).
 *
 * All of this is best effort: if a step fails, the stop goes on, and logins are refused meanwhile.
 * A thread does the steps, one at a time.
 */
#include "daemon/hold_logins_uv.h"

#include <stdlib.h>

#include "api/api.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/ip_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "conf/value.h"
#include "daemon/balancers.h"
#include "daemon/daemon_impl_uv.h"
#include "daemon/syn_count_sys.h"
#include "daemon/vip/syn_queue_sys.h"
#include "ha/crowd.h"
#include "ha/report/view.h"
#include "pgctl/os/aside_uv.h"
#include "pgctl/os/logins_sys.h"
#include "pgctl/os/vip_interface_sys.h"

#define POOLER_LOGIN_MS   100 /* PgBouncer does not show its logins, so they get this long. */
#define IDLE_LOGINS_MS    500 /* A client that hangs in its login holds the stop up this long ... */
#define BUSY_LOGINS_MS    2000 /* ... and a machine that is overloaded this long. */
#define LOOK_WHILE_DUE_MS 3
#define COUNT_EVERY_MS    250
#define CROWD_LOGINS      32 /* With this many under way, the login of a replica may take seconds. */

/* Only the thread has it while `is_working`. */
struct job {
    struct syn_queue queue;
    struct guard_address vip;
    char interface[sizeof((struct guard_address_item){0}).interface]; /* "": by the network. */
    uint16_t ports[HA_PORTS];   /* Those that are to be held; 0: not this one. */
    uint64_t most_ms[HA_PORTS]; /* For how long. */
    bool have_left;
    uint32_t released;
    pid_t postmaster;
    uint16_t port;      /* Where it listens, ... */
    uint32_t under_way; /* ... and how many logins it has. */
    enum status status;
    struct err err;
};

struct logins {
    uv_timer_t timer;
    struct daemon *daemon; /* NULL: it is closing. */
    bool is_working;
    struct job job;

    /* These three name a wait by its `since_ms`. */
    uint64_t held[HA_PORTS]; /* The kernel was told of it; 0: of none. */
    uint64_t settled;        /* The logins that were under way at its beginning have ended. */
    uint64_t crowded;        /* The engine has heard that many logins are in it. */
    uint64_t held_ms;        /* When the kernel last took a port. */
    bool have_left;          /* As the engine last said. */
    uint64_t counted_ms;     /* When the logins at the server were last counted. */
    struct balancers balancers;

    bool was_tried;          /* Since the key was turned on. */
    struct err hold_failure; /* Of the last hold or trial; "": none. */
    struct err send_failure; /* Of the last release that had logins; "": none. */
};

static bool holds_syns(const struct daemon *daemon)
{
    return daemon->conf.conf.vip != NULL && daemon->conf.conf.vip_hold_logins;
}

/* --- The work of the thread. --- */

static enum status open_queue(struct job *job)
{
    struct syn_addresses addresses = {.count = 0};

    for (uint32_t i = 0; i < job->vip.count; i++) {
        struct guard_address_item *item = &job->vip.items[i];

        if (ip_parse(item->address, &addresses.items[addresses.count])) {
            addresses.interfaces[addresses.count++] =
                interface_index(job->interface[0] == '\0' ? NULL : job->interface, item);
        }
    }
    return syn_queue_open(&job->queue, &addresses, &job->err);
}

static void work_try(void *context)
{
    struct job *job = &((struct logins *)context)->job;

    job->status = open_queue(job);
    syn_queue_close(&job->queue);
}

static void work_hold(void *context)
{
    struct job *job = &((struct logins *)context)->job;

    job->status = job->queue.is_open ? STATUS_OK : open_queue(job);
    for (uint32_t i = 0; i < HA_PORTS && job->status == STATUS_OK; i++) {
        if (job->ports[i] != 0) {
            job->status = syn_queue_hold(&job->queue, job->ports[i], job->most_ms[i], &job->err);
        }
    }
}

static void work_settle(void *context)
{
    logins_await(((struct logins *)context)->job.postmaster, IDLE_LOGINS_MS, BUSY_LOGINS_MS);
}

static void work_count(void *context)
{
    struct job *job = &((struct logins *)context)->job;

    job->under_way = logins_count(job->postmaster, job->port);
}

static void work_release(void *context)
{
    struct job *job = &((struct logins *)context)->job;

    job->released = 0;
    job->status = job->queue.is_open
                      ? syn_queue_release(&job->queue, job->have_left, &job->released, &job->err)
                      : STATUS_OK;
    syn_queue_close(&job->queue);
}

/* --- The jobs. --- */

static void wind_down(struct logins *logins);

static void on_done(void *context)
{
    struct logins *logins = context;

    logins->is_working = false;
    if (logins->daemon == NULL) {
        wind_down(logins);
    }
}

static void note_result(struct err *last, const struct job *job, const char *effect)
{
    if (job->status == STATUS_OK) {
        last->text[0] = '\0';
        return;
    }
    if (last->text[0] == '\0') {
        log_warning("vip: %s: %s", effect, job->err.text);
    }
    *last = job->err;
}

static void on_held(void *context)
{
    struct logins *logins = context;

    logins->held_ms = clock_boot_ms();
    note_result(
        &logins->hold_failure, &logins->job, "logins are refused during a change of primary");
    on_done(logins);
}

static void on_released(void *context)
{
    struct logins *logins = context;
    const struct job *job = &logins->job;

    if (job->released > 0 && job->status == STATUS_OK) {
        log_info(
            "vip: %u logins were held, and now continue %s", job->released,
            job->have_left ? "on the next primary" : "here");
    }
    if (job->released > 0 || job->status != STATUS_OK) {
        note_result(&logins->send_failure, job, "logins are delayed by an extra second");
    }
    on_done(logins);
}

static void begin_job(struct logins *logins, aside_step *work, aside_step *done)
{
    ASSERT(!logins->is_working);
    logins->is_working = true;
    aside_start(logins->timer.loop, work, done, logins);
}

static void copy_addresses(const struct conf *conf, struct job *job)
{
    _Static_assert(GUARD_ADDRESSES_MAX <= SYN_QUEUE_ADDRESSES_MAX, "each address has a rule");
    job->vip.count = 0;
    for (const struct node *at = conf->vip->first;
         at != NULL && job->vip.count < GUARD_ADDRESSES_MAX; at = at->next) {
        struct guard_address_item *item = &job->vip.items[job->vip.count];

        if (value_network(node_text(at), item->address, sizeof item->address, &item->bits)) {
            job->vip.count++;
        }
    }
    text_copy_cut(
        job->interface, sizeof job->interface,
        conf->vip_interface == NULL ? "" : conf->vip_interface);
}

/* False if the kernel has all ports that are wanted. */
static bool hold_ports(struct logins *logins, const struct ha_waiting_logins *wanted)
{
    const struct conf *conf = &logins->daemon->conf.conf;
    const uint16_t numbers[HA_PORTS] = {
        [HA_PORT_POOLER] = (uint16_t)conf->pgbouncer.port,
        [HA_PORT_SERVER] = (uint16_t)conf->postgresql.listen.port,
    };
    bool has_new_one = false;

    for (uint32_t i = 0; i < HA_PORTS; i++) {
        const bool is_new = wanted->ports[i].since_ms != logins->held[i];

        logins->job.ports[i] = is_new ? numbers[i] : 0;
        logins->job.most_ms[i] = wanted->ports[i].most_ms;
        logins->held[i] = wanted->ports[i].since_ms;
        has_new_one = has_new_one || is_new;
    }
    if (has_new_one) {
        copy_addresses(conf, &logins->job);
        begin_job(logins, work_hold, on_held);
    }
    return has_new_one;
}

static void release(struct logins *logins)
{
    logins->held[HA_PORT_POOLER] = logins->held[HA_PORT_SERVER] = 0;
    logins->job.have_left = logins->have_left;
    begin_job(logins, work_release, on_released);
}

/* Begins the job that brings the kernel nearer to what is wanted, if there is one. */
static void follow(struct logins *logins, const struct ha_waiting_logins *wanted)
{
    bool is_over = false;

    for (uint32_t i = 0; i < HA_PORTS; i++) {
        is_over = is_over || (logins->held[i] != 0 && logins->held[i] != wanted->ports[i].since_ms);
    }
    if (is_over) {
        release(logins);
    } else if (!holds_syns(logins->daemon)) {
        logins->was_tried = false;
    } else if (!hold_ports(logins, wanted) && !logins->was_tried && !logins->job.queue.is_open) {
        /* People are to hear of a kernel that cannot do it before a switchover. This also loads the
         * modules, which would take too long then. */
        logins->was_tried = true;
        copy_addresses(&logins->daemon->conf.conf, &logins->job);
        begin_job(logins, work_try, on_held);
    }
}

/* --- When PostgreSQL may stop. --- */

static bool is_pooler_quiet(const struct logins *logins)
{
    return !holds_syns(logins->daemon) ||
           (!logins->is_working &&
            (logins->daemon->pgbouncer == NULL || !logins->job.queue.is_open ||
             time_since(clock_boot_ms(), logins->held_ms) >= POOLER_LOGIN_MS));
}

/* It begins the wait for the logins that are under way, as soon as no new one can come. */
static bool is_server_quiet(struct logins *logins, uint64_t since_ms)
{
    const bool is_watched = balancers_watch(&logins->balancers, since_ms);

    if (logins->is_working) {
        return !holds_syns(logins->daemon) && !is_watched;
    }
    if (logins->settled == since_ms || (!logins->job.queue.is_open && !is_watched)) {
        return true;
    }
    if (balancers_know(&logins->balancers, since_ms, clock_boot_ms())) {
        logins->settled = since_ms;
        logins->job.postmaster = local_server_pid(logins->daemon->local);
        begin_job(logins, work_settle, on_done);
    }
    return false;
}

/* --- Crowds. --- */

/* True once for each wait. */
static bool has_become_crowd(struct logins *logins, uint64_t since_ms)
{
    if (since_ms == 0 || logins->crowded == since_ms || logins->is_working ||
        !logins->job.queue.is_open ||
        syn_count_waiting(logins->job.queue.packets_fd) <= HA_FEW_LOGINS) {
        return false;
    }
    logins->crowded = since_ms;
    return true;
}

/* True once for each count that has found many. It begins the next count when that is due. */
static bool is_server_crowded(struct logins *logins)
{
    const struct ha *ha = engine_ha(logins->daemon->engine);
    struct job *job = &logins->job;

    if (logins->is_working) {
        return false;
    }
    if (job->under_way >= CROWD_LOGINS) {
        if (!crowd_was_seen(ha) && crowd_is_suspected(ha)) {
            log_info(
                "%u logins are queued ahead of a synchronous replica that is connecting; it "
                "remains synchronous for up to %d s",
                job->under_way, CROWD_PATIENCE_MS / 1000);
        }
        job->under_way = 0;
        return true;
    }
    if (time_since(clock_boot_ms(), logins->counted_ms) >= COUNT_EVERY_MS &&
        crowd_is_suspected(ha)) {
        logins->counted_ms = clock_boot_ms();
        job->postmaster = local_server_pid(logins->daemon->local);
        job->port = (uint16_t)logins->daemon->conf.conf.postgresql.listen.port;
        begin_job(logins, work_count, on_done);
    }
    return false;
}

/* --- Each turn of the loop. --- */

/* True if the engine has got an event, so that it may want something else now. */
static bool step(struct logins *logins, struct ha_waiting_logins *wanted)
{
    const struct ha_waiting_port *server = &wanted->ports[HA_PORT_SERVER];
    struct daemon *daemon = logins->daemon;

    ha_waiting_logins(engine_ha(daemon->engine), wanted);
    logins->have_left = wanted->have_left;
    if (!logins->is_working) {
        follow(logins, wanted);
    }
    if (wanted->ports[HA_PORT_POOLER].is_awaited && is_pooler_quiet(logins)) {
        daemon_feed(daemon, (struct ha_event){.kind = HA_EVENT_POOLER_QUIET});
        return true;
    }
    if (server->is_awaited && is_server_quiet(logins, server->since_ms)) {
        daemon_feed(daemon, (struct ha_event){.kind = HA_EVENT_SERVER_QUIET});
        return true;
    }
    if (has_become_crowd(logins, server->since_ms)) {
        daemon_feed(daemon, (struct ha_event){.kind = HA_EVENT_CROWD_WAITS});
        return true;
    }
    if (server->since_ms == 0 && is_server_crowded(logins)) {
        daemon_feed(daemon, (struct ha_event){.kind = HA_EVENT_SERVER_CROWDED});
        return true;
    }
    return false;
}

/* It only makes the loop turn. */
static void on_timer(uv_timer_t *timer)
{
    (void)timer;
}

void logins_keep(struct daemon *daemon)
{
    struct ha_waiting_logins wanted;
    int rc;

    /* An event may end the daemon. There is one for each port, and one for a crowd. */
    for (uint32_t i = 0; i <= HA_PORTS + 1; i++) {
        if (daemon->logins == NULL) {
            return;
        }
        if (!step(daemon->logins, &wanted)) {
            break;
        }
    }
    if (daemon->logins != NULL &&
        (wanted.ports[HA_PORT_POOLER].is_awaited || wanted.ports[HA_PORT_SERVER].is_awaited)) {
        rc = uv_timer_start(&daemon->logins->timer, on_timer, LOOK_WHILE_DUE_MS, 0);
        ASSERT(rc == 0);
    }
}

void logins_balancer_told(void *owner, const struct ip *balancer, bool may_come)
{
    struct logins *logins = ((struct daemon *)owner)->logins;

    if (logins != NULL) {
        balancers_note(&logins->balancers, balancer, may_come, clock_boot_ms());
    }
}

void logins_show(const struct daemon *daemon, struct api_login_hold *shown)
{
    const struct logins *logins = daemon->logins;
    const bool is_used = logins != NULL && daemon->conf.conf.vip != NULL;

    *shown = (struct api_login_hold){.state = is_used ? "off" : "unused", .why = ""};
    if (is_used && holds_syns(daemon)) {
        shown->why = logins->hold_failure.text[0] != '\0' ? logins->hold_failure.text
                                                          : logins->send_failure.text;
        shown->state = shown->why[0] == '\0' ? "on" : "failing";
    }
}

/* --- The beginning and the end. --- */

void logins_open(struct daemon *daemon)
{
    struct logins *logins;
    int rc;

    if (daemon->conf.conf.witness) {
        return;
    }
    logins = daemon->logins = calloc(1, sizeof *logins);
    ASSERT(logins != NULL);
    logins->daemon = daemon;
    rc = uv_timer_init(&daemon->loop, &logins->timer);
    ASSERT(rc == 0);
}

static void on_closed(uv_handle_t *handle)
{
    free(container_of((uv_timer_t *)handle, struct logins, timer));
}

static void wind_down(struct logins *logins)
{
    if (logins->is_working) {
        return;
    }
    if (logins->job.queue.is_open) {
        release(logins);
    } else {
        uv_close((uv_handle_t *)&logins->timer, on_closed);
    }
}

void logins_close(struct daemon *daemon)
{
    struct logins *logins = daemon->logins;
    struct ha_waiting_logins wanted;

    if (logins == NULL) {
        return;
    }
    /* The last step may have brought another primary. */
    ha_waiting_logins(engine_ha(daemon->engine), &wanted);
    logins->have_left = wanted.have_left;
    logins->daemon = NULL;
    daemon->logins = NULL;
    wind_down(logins);
}
