/*
 * A machine that loses its power closes no connection, and a session that waits for its answer
 * sends nothing. So the holder of the floating address reports its sessions to the members, and
 * the next holder sends each client a segment with wrong numbers. The client corrects them, and our
 * kernel, which has no such connection, answers with a reset that has the right ones.
 *
 * A holder that is lost has not reported its last sessions. So after the rounds for the known ones,
 * the next holder probes the ports that those may have (probe.h).
 *
 * parting_uv.h has the part of a holder that still runs when the address leaves it.
 *
 * All of this is best effort, and no failover waits for it. A worker thread does what grows with
 * the sessions, one job at a time.
 */
#include "daemon/vip/tickle_uv.h"

#include <stdlib.h>
#include <string.h>

#include "api/api.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/clock_sys.h"
#include "base/ip_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "conf/value.h"
#include "daemon/daemon_impl_uv.h"
#include "daemon/vip/parting_uv.h"
#include "daemon/vip/probe.h"
#include "daemon/vip/tickle_sys.h"
#include "ha/report/view.h"

/* The holder looks this often, unless that would take too much of a processor or of the link. */
#define LOOK_MS           200
#define EARLY_MS          50  /* A look comes this much sooner if the loop is awake anyway. */
#define LOOK_SHARE        100 /* It takes one part in this many. */
#define REPORT_BYTES_A_MS 64

/* Linux answers one wrong segment of a connection in 500 ms. After the quick rounds the pauses
 * double. The rounds outlast the old lease, and the announcement of the address that follows it. */
#define ROUND_MS        550
#define QUICK_ROUNDS    4
#define ROUND_MOST_MS   5000
#define ANNOUNCEMENT_MS 5500

#define BATCH    100 /* Segments in one go ... */
#define BATCH_MS 5   /* ... and the pause after it. */

#define PROBE_BATCH_MS    50     /* So there are at most 2,000 probes a second. */
#define PROBES_MOST_MS    600000 /* For all of them. */
#define SYN_PAUSE_MOST_MS 64000  /* Between two SYNs of a login, with the defaults of Linux. */

/* A holder whose loop has stood still for this long may have missed sessions that are gone now. */
#define STANDSTILL_MS 1000

#define TELL_AGAIN_MS 1000

/* A successor may fail before it has sent, so the reports of some epochs are kept. */
#define REPORTS 4

struct report {
    struct tickle_head head; /* Epoch 0: this place is free. */
    uint8_t *bytes;
    uint32_t size;
    uint32_t untold; /* A bit for each place in the member table. */
};

/* Only the worker thread has it while `is_working`. */
struct job {
    uv_work_t work;
    struct tickle_doors doors;
    struct tickle_head head;
    enum status status;
    struct err err;
    /* A look. */
    uint8_t *bytes;
    uint32_t size;
    uint64_t cost_us;
    uint64_t stamp; /* Of the last report; 0: the next look makes one in any case. */
    /* A batch. */
    struct tickle_session sessions[BATCH];
    uint32_t count;
    uint32_t sent;
    bool has_waited; /* The firewall had no room for probes, so none was sent. */
};

struct rounds {
    uint32_t number; /* Of those that are over. */
    uint32_t report; /* The next session is in this report ... */
    uint32_t next;   /* ... and has this number. */
    uint32_t sent;   /* In this round. */
    uint64_t began_ms;
    uint64_t due_ms;
    uint64_t end_ms; /* The first round that ends after this time is the last one. */
    bool are_over;
    bool has_failed; /* In any round. */
};

struct probes {
    struct probe_plan plan;
    uint64_t due_ms;
    uint64_t end_ms;
    uint32_t sent;
    struct err failure; /* The last one; "": none. */
};

struct tickle {
    uv_timer_t timer;
    struct daemon *daemon;
    bool is_closed;
    bool is_working;
    struct job job;

    struct tickle_doors doors; /* With the addresses that the guard has set. */
    uint64_t epoch;            /* In which this node holds them; 0: it does not. */
    uint64_t look_ms;
    struct rounds rounds;
    uint64_t turn_ms; /* Of the last call of tickle_keep(). */

    struct probe_clients clients;
    uint64_t lost_epoch; /* The holders up to this epoch may not have left in an orderly way. */
    uint64_t lost_ms;    /* When this node learned that. */
    uint64_t revoked_epoch;
    struct probes *probes; /* NULL: none are left to send. */

    struct tickle_doors held; /* As `doors` were while `epoch` was not 0. */
    struct parting *parting;  /* NULL: no sessions of this node wait for a holder. */
    uint64_t parting_epoch;

    struct report reports[REPORTS];
    uint64_t members[CLUSTER_MEMBERS_MAX]; /* Those of whom `untold` speaks. */
    uint64_t tell_ms;

    struct err look_failure; /* Of the last look; "": none. */
    struct err send_failure; /* When this node last sent, or at its start; "": none. */
};

/* --- The reports. --- */

static void forget(struct report *report)
{
    free(report->bytes);
    *report = (struct report){.bytes = NULL};
}

/* The report of this epoch, or else the place that is missed least. */
static struct report *find_place(struct tickle *tickle, uint64_t epoch)
{
    struct report *oldest = &tickle->reports[0];

    for (struct report *report = oldest; report < &tickle->reports[REPORTS]; report++) {
        if (report->head.epoch == epoch) {
            return report;
        }
        oldest = report->head.epoch < oldest->head.epoch ? report : oldest;
    }
    return oldest;
}

static void forget_settled(struct tickle *tickle)
{
    for (uint32_t i = 0; i < REPORTS; i++) {
        const struct tickle_head *head = &tickle->reports[i].head;

        for (uint32_t k = 0; k < REPORTS && head->is_settled; k++) {
            if (tickle->reports[k].head.epoch < head->epoch) {
                forget(&tickle->reports[k]);
            }
        }
    }
}

/* The caller frees the sessions. */
static struct tickle_session *read_sessions(const uint8_t *bytes, uint32_t size, uint32_t count)
{
    struct tickle_session *sessions = malloc(((size_t)count + 1) * sizeof *sessions);

    ASSERT(sessions != NULL);
    (void)tickle_read(bytes, size, 0, sessions, count);
    return sessions;
}

/* The new report is about to take the place of `old`. */
static void note_clients(
    struct tickle *tickle, const struct report *old, const struct tickle_head *head,
    const uint8_t *bytes, uint32_t size)
{
    const uint32_t old_count = old->head.epoch == head->epoch ? old->head.count : 0;
    struct tickle_session *before = read_sessions(old->bytes, old->size, old_count);
    struct tickle_session *after = read_sessions(bytes, size, head->count);

    probe_note(
        &tickle->clients, (struct probe_sessions){before, old_count},
        (struct probe_sessions){after, head->count}, clock_boot_ms());
    free(before);
    free(after);
}

static void note_loss(struct tickle *tickle, uint64_t epoch)
{
    tickle->lost_epoch = u64_max(tickle->lost_epoch, epoch);
    tickle->lost_ms = clock_boot_ms();
}

static void store(
    struct tickle *tickle, const struct tickle_head *head, const uint8_t *bytes, uint32_t size,
    uint32_t untold)
{
    struct report *report = find_place(tickle, head->epoch);
    uint8_t *copy;

    if (report->size == size && memcmp(report->bytes, bytes, size) == 0) {
        return;
    }
    /* The probes are planned at the end of the rounds, and need the ports from before the loss. */
    if (head->epoch != tickle->epoch || tickle->rounds.are_over) {
        note_clients(tickle, report, head, bytes, size);
    }
    copy = realloc(report->bytes, size);
    ASSERT(copy != NULL);
    memcpy(copy, bytes, size);
    *report = (struct report){.head = *head, .bytes = copy, .size = size, .untold = untold};
    forget_settled(tickle);
}

static void tell_members(struct tickle *tickle, uint64_t now_ms)
{
    const struct daemon *daemon = tickle->daemon;
    const struct cluster *cluster = ha_cluster(engine_ha(daemon->engine));
    const uint64_t self = raft_id(daemon->self_address);

    if (now_ms < tickle->tell_ms) {
        return;
    }
    for (uint32_t place = 0; place < CLUSTER_MEMBERS_MAX; place++) {
        const struct cluster_member *member = &cluster->members[place];
        const bool is_new = tickle->members[place] != member->id;
        const uint32_t bit = 1U << place;

        tickle->members[place] = member->id;
        if (member->id == 0 || member->id == self || member->witness) {
            continue;
        }
        for (struct report *report = tickle->reports; report < &tickle->reports[REPORTS];
             report++) {
            if (report->bytes == NULL || (!is_new && (report->untold & bit) == 0)) {
                continue;
            }
            report->untold &= ~bit;
            if (!mesh_send(
                    daemon->mesh, member->id, FRAME_CHANNEL_SESSIONS, report->bytes,
                    report->size)) {
                report->untold |= bit;
                tickle->tell_ms = now_ms + TELL_AGAIN_MS;
            }
        }
    }
}

/* It may have lost its memory, even if it was the holder itself. So it gets all that is known. */
void tickle_peer_up(struct daemon *daemon, uint64_t node)
{
    struct tickle *tickle = daemon->tickle;

    for (uint32_t place = 0; tickle != NULL && place < CLUSTER_MEMBERS_MAX; place++) {
        if (tickle->members[place] == node) {
            tickle->members[place] = 0;
            tickle->tell_ms = 0;
        }
    }
    /* A holder that boots before the others can fail over may hand over as if it were planned. */
    for (uint32_t i = 0; tickle != NULL && i < REPORTS; i++) {
        if (tickle->reports[i].head.holder == node) {
            note_loss(tickle, tickle->reports[i].head.epoch);
        }
    }
}

void tickle_received(struct daemon *daemon, uint64_t from, const uint8_t *bytes, uint32_t size)
{
    const struct raft_config *config = raft_config(engine_raft(daemon->engine));
    struct tickle *tickle = daemon->tickle;
    struct tickle_head head;

    /* A node that is joining does not know the members yet. */
    if (tickle == NULL || (raft_config_find(config, from) == NULL &&
                           raft_config_find(config, raft_id(daemon->self_address)) != NULL)) {
        return;
    }
    if (!tickle_decode(bytes, size, &head)) {
        log_debug("peer %016llx has sent no report of sessions", (unsigned long long)from);
    } else if (from == head.holder || find_place(tickle, head.epoch)->head.epoch != head.epoch) {
        store(tickle, &head, bytes, size, 0); /* What another node passes on may be older. */
        if (head.holder == raft_id(daemon->self_address)) {
            note_loss(tickle, head.epoch); /* This daemon has lost its memory. */
        }
    }
}

/* --- The jobs. --- */

static void release(struct tickle *tickle)
{
    if (tickle->is_closed && !tickle->is_working) {
        for (uint32_t i = 0; i < REPORTS; i++) {
            forget(&tickle->reports[i]);
        }
        free(tickle->probes);
        free(tickle);
    }
}

static void begin_job(struct tickle *tickle, uv_work_cb work, uv_after_work_cb done)
{
    int rc;

    tickle->is_working = true;
    tickle->job.doors = tickle->doors;
    tickle->job.head = (struct tickle_head){
        .epoch = tickle->epoch,
        .holder = raft_id(tickle->daemon->self_address),
        .is_settled = tickle->rounds.are_over,
        .is_partial = true,
    };
    rc = uv_queue_work(&tickle->daemon->loop, &tickle->job.work, work, done);
    ASSERT(rc == 0); /* It refuses only a missing work function. */
}

static void note_failure(struct err *last, const struct job *job)
{
    if (job->status != STATUS_OK) {
        if (last->text[0] == '\0') {
            log_warning("vip: sessions may hang after a failover: %s", job->err.text);
        }
        *last = job->err;
    }
}

static uint64_t take_stamp(uint64_t epoch, bool is_settled, const struct tickle_doors *doors)
{
    return tickle_stamp(
        hash64(epoch * 2 + is_settled, doors->addresses, doors->count * sizeof *doors->addresses));
}

/* Without an epoch it only finds out whether this node could do its part. */
static void work_look(uv_work_t *work)
{
    struct job *job = container_of(work, struct job, work);
    const uint64_t stamp = take_stamp(job->head.epoch, job->head.is_settled, &job->doors);
    struct tickle_list list;

    job->status = STATUS_OK;
    job->bytes = NULL;
    job->cost_us = job->size = 0;
    if (stamp != 0 && stamp == job->stamp) {
        return;
    }
    job->bytes = malloc(TICKLE_REPORT_MAX);
    ASSERT(job->bytes != NULL);
    job->status = tickle_list(&job->doors, &list, &job->err);
    job->cost_us = list.cost_us;
    if (job->status == STATUS_OK && job->head.epoch == 0) {
        job->status = tickle_try(&job->doors, &job->err);
    } else if (job->status == STATUS_OK) {
        job->head.count = list.count;
        job->size = tickle_encode(&job->head, list.sessions, job->bytes);
        if (job->head.count < list.found) {
            job->status =
                ERR(&job->err, REFUSED, "only %u of the %u sessions fit in a report",
                    job->head.count, list.found);
        }
    }
    job->stamp = job->status == STATUS_OK ? stamp : 0;
    free(list.sessions);
}

static void on_looked(uv_work_t *work, int status)
{
    struct tickle *tickle = container_of(work, struct tickle, job.work);
    struct job *job = &tickle->job;

    ASSERT(status == 0); /* It is never cancelled. */
    tickle->is_working = false;
    /* A later look does not show whether this node can send. */
    note_failure(job->head.epoch == 0 ? &tickle->send_failure : &tickle->look_failure, job);
    if (job->status == STATUS_OK) {
        tickle->look_failure.text[0] = '\0';
    }
    /* Once the address is gone, a list without sessions would erase the one that is needed. */
    if (job->head.epoch != tickle->epoch) {
        job->stamp = 0;
    } else if (job->size > 0) {
        store(tickle, &job->head, job->bytes, job->size, UINT32_MAX);
        tickle->tell_ms = 0;
    }
    tickle->look_ms =
        clock_boot_ms() +
        u64_max(u64_max(LOOK_MS, job->size / REPORT_BYTES_A_MS), job->cost_us * LOOK_SHARE / 1000);
    free(job->bytes);
    release(tickle);
}

static void work_send(uv_work_t *work)
{
    struct job *job = container_of(work, struct job, work);

    job->status = tickle_send(&job->doors, job->sessions, job->count, &job->sent, &job->err);
}

static void on_sent(uv_work_t *work, int status)
{
    struct tickle *tickle = container_of(work, struct tickle, job.work);

    ASSERT(status == 0); /* It is never cancelled. */
    tickle->is_working = false;
    note_failure(&tickle->send_failure, &tickle->job);
    if (tickle->job.status == STATUS_OK && tickle->job.sent > 0 && !tickle->rounds.has_failed) {
        tickle->send_failure.text[0] = '\0';
    }
    tickle->rounds.has_failed |= tickle->job.status != STATUS_OK;
    tickle->rounds.sent += tickle->job.sent;
    tickle->rounds.due_ms = clock_boot_ms() + BATCH_MS;
    release(tickle);
}

/* --- The probes. --- */

static bool lacks_sessions(const struct tickle *tickle, const struct tickle_head *head)
{
    return head->is_partial && head->epoch <= tickle->lost_epoch && head->epoch != tickle->epoch;
}

/*
 * A probe can spoil the entry of a login in the client's connection tracking, as long as its SYN
 * has no answer. The pauses between SYNs double, so the probes wait for as long as the outage has
 * lasted.
 */
static void plan_probes(struct tickle *tickle, uint64_t now_ms)
{
    const uint64_t outage_ms = time_since(tickle->rounds.began_ms, tickle->lost_ms);
    bool are_needed = false;

    for (const struct report *report = tickle->reports; report < &tickle->reports[REPORTS];
         report++) {
        if (lacks_sessions(tickle, &report->head)) {
            note_clients(tickle, report, &report->head, report->bytes, report->size);
            are_needed = true;
        }
    }
    if (!are_needed) {
        return;
    }
    free(tickle->probes);
    tickle->probes = calloc(1, sizeof *tickle->probes);
    ASSERT(tickle->probes != NULL);
    probe_plan(&tickle->clients, tickle->lost_ms, &tickle->probes->plan);
    tickle->probes->due_ms = now_ms + u64_min(outage_ms, SYN_PAUSE_MOST_MS);
    tickle->probes->end_ms = tickle->probes->due_ms + PROBES_MOST_MS;
    if (tickle->probes->plan.clients.count > 0) {
        log_info(
            "vip: probing %u client addresses for sessions that the failed primary did not report",
            tickle->probes->plan.clients.count);
    }
}

static void end_probes(struct tickle *tickle, bool is_done)
{
    const struct probes *probes = tickle->probes;

    if (!is_done || probes->failure.text[0] != '\0') {
        log_warning(
            "vip: sent %u probes, but sessions of the failed primary may still hang: %s",
            probes->sent,
            is_done ? probes->failure.text
                    : "the remaining probes were not sent within ten minutes");
    } else if (probes->plan.clients.count > 0) {
        log_info("vip: sent %u probes", probes->sent);
    }
    free(tickle->probes);
    tickle->probes = NULL;
}

static void work_probe(uv_work_t *work)
{
    struct job *job = container_of(work, struct job, work);

    job->has_waited = !tickle_has_room();
    if (!job->has_waited) {
        job->status = tickle_probe(&job->doors, job->sessions, job->count, &job->sent, &job->err);
    }
}

static void on_probed(uv_work_t *work, int status)
{
    struct tickle *tickle = container_of(work, struct tickle, job.work);
    struct probes *probes = tickle->probes;
    const struct job *job = &tickle->job;

    ASSERT(status == 0); /* It is never cancelled. */
    tickle->is_working = false;
    probes->due_ms = clock_boot_ms() + PROBE_BATCH_MS;
    if (!job->has_waited) {
        probes->sent += job->sent;
        if (job->status == STATUS_OK) {
            probe_advance(&probes->plan, job->count);
        } else {
            probes->failure = job->err;
            probe_skip_range(&probes->plan);
        }
    }
    release(tickle);
}

static bool do_logins_wait(const struct daemon *daemon)
{
    struct ha_waiting_logins waiting;

    ha_waiting_logins(engine_ha(daemon->engine), &waiting);
    return waiting.ports[HA_PORT_POOLER].since_ms != 0 ||
           waiting.ports[HA_PORT_SERVER].since_ms != 0;
}

static void send_probes(struct tickle *tickle, uint64_t now_ms)
{
    struct job *job = &tickle->job;

    job->count = probe_peek(&tickle->probes->plan, job->sessions, BATCH);
    if (job->count == 0 || now_ms >= tickle->probes->end_ms) {
        end_probes(tickle, job->count == 0);
    } else if (do_logins_wait(tickle->daemon)) {
        tickle->probes->due_ms = now_ms + PROBE_BATCH_MS;
    } else {
        begin_job(tickle, work_probe, on_probed);
    }
}

/* --- The rounds. --- */

static void end_round(struct rounds *rounds, uint64_t now_ms)
{
    const uint32_t slow = rounds->number < QUICK_ROUNDS ? 0 : rounds->number - QUICK_ROUNDS + 1;

    if (rounds->number == 0 && rounds->sent > 0) {
        log_info("vip: resetting %u connections left by the previous primary", rounds->sent);
    }
    *rounds = (struct rounds){
        .number = rounds->number + 1,
        .due_ms = now_ms + u64_min((uint64_t)ROUND_MS << u64_min(slow, 8), ROUND_MOST_MS),
        .began_ms = rounds->began_ms,
        .end_ms = rounds->end_ms,
        .has_failed = rounds->has_failed,
        .are_over = now_ms >= rounds->end_ms,
    };
}

static void send_batch(struct tickle *tickle, uint64_t now_ms)
{
    struct rounds *rounds = &tickle->rounds;
    struct job *job = &tickle->job;

    for (; rounds->report < REPORTS; rounds->report++, rounds->next = 0) {
        const struct report *report = &tickle->reports[rounds->report];

        job->count =
            report->head.epoch == tickle->epoch
                ? 0
                : tickle_read(report->bytes, report->size, rounds->next, job->sessions, BATCH);
        if (job->count > 0) {
            rounds->next += job->count;
            begin_job(tickle, work_send, on_sent);
            return;
        }
    }
    end_round(rounds, now_ms);
    if (rounds->are_over) {
        plan_probes(tickle, now_ms);
    }
}

/* Of the next batch, of a round or of probes. */
static uint64_t find_due_ms(const struct tickle *tickle)
{
    if (!tickle->rounds.are_over) {
        return tickle->rounds.due_ms;
    }
    return tickle->probes == NULL ? UINT64_MAX : tickle->probes->due_ms;
}

/* --- When the addresses come and go. --- */

static void on_last_report(
    void *owner, const struct tickle_head *head, const uint8_t *bytes, uint32_t size)
{
    struct tickle *tickle = owner;

    store(tickle, head, bytes, size, UINT32_MAX);
    tickle->tell_ms = 0;
    tickle->job.stamp = 0; /* After a thaw the next look must replace it. */
}

static void begin_parting(struct tickle *tickle)
{
    const struct report *report = find_place(tickle, tickle->epoch);
    const struct tickle_head head = {
        .epoch = tickle->epoch,
        .holder = raft_id(tickle->daemon->self_address),
        .is_settled = tickle->rounds.are_over,
        .is_partial = time_since(clock_boot_ms(), tickle->turn_ms) >= STANDSTILL_MS,
    };

    tickle->parting_epoch = tickle->epoch;
    tickle->parting = parting_begin(
        &tickle->daemon->loop, &tickle->held, &head, report->bytes,
        report->head.epoch == tickle->epoch ? report->size : 0, on_last_report, tickle);
}

static void end_parting(struct tickle *tickle, enum parting_end end)
{
    if (tickle->parting != NULL) {
        parting_close(tickle->parting, end);
        tickle->parting = NULL;
    }
}

static bool serves_elsewhere(const struct daemon *daemon)
{
    struct ha_pooler pooler;

    ha_pooler(engine_ha(daemon->engine), &pooler);
    return pooler.primary != NULL && pooler.primary->id != raft_id(daemon->self_address);
}

static void keep_parting(struct tickle *tickle)
{
    if (!tickle->daemon->conf.conf.vip_tickle ||
        (parting_has_reported(tickle->parting) && serves_elsewhere(tickle->daemon))) {
        end_parting(tickle, PARTING_END_NONE);
    } else if (tickle->epoch != 0) {
        /* The rounds leave out the sessions of their own epoch, which goes on after a thaw. */
        end_parting(
            tickle, tickle->epoch == tickle->parting_epoch ? PARTING_END_DEAD : PARTING_END_NONE);
    } else if (tickle->doors.count == 0) {
        parting_note_removal(tickle->parting);
    }
}

static void follow_addresses(struct tickle *tickle, uint64_t now_ms)
{
    const struct ha *ha = engine_ha(tickle->daemon->engine);
    struct ha_health health;
    uint64_t epoch;

    if (ha_cluster(ha)->phase == CLUSTER_REVOKED &&
        ha_cluster(ha)->last.epoch > tickle->revoked_epoch) {
        tickle->revoked_epoch = ha_cluster(ha)->last.epoch;
        note_loss(tickle, tickle->revoked_epoch);
    }
    ha_health(ha, now_ms, &health);
    epoch = health.primary && tickle->doors.count > 0 && tickle->daemon->conf.conf.vip_tickle
                ? ha_cluster(ha)->epoch
                : 0;
    if (epoch != 0 && epoch != tickle->epoch) {
        tickle->rounds = (struct rounds){
            .began_ms = now_ms,
            .end_ms = now_ms + cluster_ttl_max(ha_cluster(ha)) + ANNOUNCEMENT_MS,
        };
        tickle->look_ms = 0;
    }
    if (epoch != 0) {
        tickle->held = tickle->doors;
    } else if (tickle->epoch != 0) {
        begin_parting(tickle);
    }
    tickle->epoch = epoch;
    if (tickle->parting != NULL) {
        keep_parting(tickle);
    }
}

static void on_timer(uv_timer_t *timer)
{
    tickle_keep(container_of(timer, struct tickle, timer)->daemon);
}

/* The kernel answers a stamp from its counters, which costs less than waking a thread. */
static void look(struct tickle *tickle, uint64_t now_ms)
{
    if (tickle->job.stamp != 0 &&
        tickle->job.stamp == take_stamp(tickle->epoch, tickle->rounds.are_over, &tickle->doors)) {
        tickle->look_ms = now_ms + LOOK_MS;
    } else {
        begin_job(tickle, work_look, on_looked);
    }
}

void tickle_keep(struct daemon *daemon)
{
    struct tickle *tickle = daemon->tickle;
    const uint64_t now_ms = clock_boot_ms();
    uint64_t due_ms;
    int rc;

    if (tickle == NULL) {
        return;
    }
    follow_addresses(tickle, now_ms);
    tickle->turn_ms = now_ms;
    tell_members(tickle, now_ms);
    if (tickle->probes != NULL && tickle->epoch == 0 && !tickle->is_working &&
        (!daemon->conf.conf.vip_tickle || serves_elsewhere(daemon))) {
        free(tickle->probes);
        tickle->probes = NULL;
    }
    if (tickle->epoch == 0 || tickle->is_working) {
        return;
    }
    if (now_ms >= find_due_ms(tickle) && tickle->rounds.are_over) {
        send_probes(tickle, now_ms);
    } else if (now_ms >= find_due_ms(tickle)) {
        send_batch(tickle, now_ms);
    }
    if (!tickle->is_working && now_ms + EARLY_MS >= tickle->look_ms) {
        look(tickle, now_ms);
    }
    if (!tickle->is_working) {
        due_ms = u64_min(tickle->look_ms, find_due_ms(tickle));
        rc = uv_timer_start(&tickle->timer, on_timer, u64_max(time_since(due_ms, now_ms), 1), 0);
        ASSERT(rc == 0);
    }
}

/* --- The settings. --- */

static void add_door(struct tickle_doors *doors, const char *address)
{
    if (doors->count < TICKLE_ADDRESSES_MAX && ip_parse(address, &doors->addresses[doors->count])) {
        doors->count++;
    }
}

void tickle_note_addresses(struct daemon *daemon, const char *addresses)
{
    if (daemon->tickle == NULL) {
        return;
    }
    daemon->tickle->doors.count = 0;
    daemon->tickle->doors.ports[0] = (uint16_t)daemon->conf.conf.postgresql.listen.port;
    daemon->tickle->doors.ports[1] = (uint16_t)daemon->conf.conf.pgbouncer.port;
    for (; *addresses != '\0'; addresses += strspn(addresses, ", ")) {
        const size_t length = strcspn(addresses, ",");
        char address[IP_TEXT_SIZE];

        text_copy_cut(address, u64_min(sizeof address, length + 1), addresses);
        add_door(&daemon->tickle->doors, address);
        addresses += length;
    }
}

void tickle_show(const struct daemon *daemon, struct api_tickle *shown)
{
    const struct tickle *tickle = daemon->tickle;
    uint64_t newest = 0;

    *shown = (struct api_tickle){.state = tickle == NULL ? "unused" : "off", .why = ""};
    if (tickle == NULL || !daemon->conf.conf.vip_tickle) {
        return;
    }
    shown->why = tickle->look_failure.text[0] != '\0' ? tickle->look_failure.text
                                                      : tickle->send_failure.text;
    shown->state = shown->why[0] == '\0' ? "on" : "failing";
    for (uint32_t i = 0; i < REPORTS; i++) {
        const struct tickle_head *head = &tickle->reports[i].head;

        shown->earlier += head->count;
        if (head->epoch > newest) {
            newest = head->epoch;
            shown->sessions = head->count;
        }
    }
    shown->earlier -= shown->sessions;
}

void tickle_open(struct daemon *daemon)
{
    const struct conf *conf = &daemon->conf.conf;
    struct tickle *tickle;
    int rc;

    if (conf->vip == NULL || conf->witness) {
        return;
    }
    tickle = daemon->tickle = calloc(1, sizeof *tickle);
    ASSERT(tickle != NULL);
    tickle->daemon = daemon;
    rc = uv_timer_init(&daemon->loop, &tickle->timer);
    ASSERT(rc == 0);
    /* People are to hear of a missing right before a failover. */
    for (const struct node *at = conf->vip->first; at != NULL; at = at->next) {
        char address[IP_TEXT_SIZE];
        uint32_t bits;

        if (value_network(node_text(at), address, sizeof address, &bits)) {
            add_door(&tickle->doors, address);
        }
    }
    begin_job(tickle, work_look, on_looked);
    tickle->doors.count = 0;
}

static void on_closed(uv_handle_t *handle)
{
    struct tickle *tickle = container_of((uv_timer_t *)handle, struct tickle, timer);

    tickle->is_closed = true;
    release(tickle);
}

void tickle_close(struct daemon *daemon)
{
    struct tickle *tickle = daemon->tickle;

    if (tickle == NULL) {
        return;
    }
    if (tickle->epoch != 0) {
        begin_parting(tickle);
    }
    end_parting(tickle, daemon_ends_for_good(daemon) ? PARTING_END_ALL : PARTING_END_DEAD);
    uv_close((uv_handle_t *)&tickle->timer, on_closed);
    daemon->tickle = NULL;
}
