/*
 * All of this is best effort, and neither the guard nor a failover waits for it. A thread does one
 * job at a time.
 */
#include "daemon/vip/parting_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/log.h"
#include "daemon/vip/reset_sys.h"
#include "pgctl/os/aside_uv.h"
#include "pgctl/os/vip_interface_sys.h"

#define LOOK_MS 200 /* Whether the addresses have left. */

/* After a planned change they have a holder again before the first round. A client forgets where
 * they were some seconds after its first unanswered packet, so the rounds must not be slower. */
#define ROUND_MS 1000

#define TRIES      3
#define LAST_TRIES 2 /* A stop waits for these. */

struct parting {
    uv_timer_t timer;
    parting_report *report; /* NULL: it was made, or nobody wants it. */
    void *owner;
    bool is_working;
    bool is_removal_known;
    bool is_closing;
    bool is_last_job;
    bool has_warned;

    /* Only the thread has these while `is_working`. */
    struct tickle_doors doors;
    struct tickle_head head;
    struct reset_list list;
    bool has_left;
    bool spares_open;
    uint32_t pass_count; /* Of this job. */
    uint32_t reset_count;
    enum status status;
    struct err err;

    enum parting_end end;
};

/* --- The work of the thread. --- */

static bool has_any_address(const struct tickle_doors *doors)
{
    for (uint32_t i = 0; i < doors->count; i++) {
        if (interface_may_have(&doors->addresses[i])) {
            return true;
        }
    }
    return false;
}

/* The sessions of the earlier report stay, because the kernel may have ended one just now with a
 * reset that it could not send. */
static void complete_list(struct parting *parting)
{
    struct reset_list *list = &parting->list;
    struct tickle_list last;

    parting->status = tickle_list_last(&parting->doors, &last, &parting->err);
    memcpy(&list->sessions[list->count], last.sessions, last.count * sizeof *last.sessions);
    list->count = tickle_unite(list->sessions, list->count + last.count);
    free(last.sessions);
    list->tries_left = malloc((size_t)list->count + 1);
    ASSERT(list->tries_left != NULL);
    memset(list->tries_left, TRIES, list->count);
}

static void work(void *context)
{
    struct parting *parting = context;

    if (!parting->has_left && !has_any_address(&parting->doors)) {
        parting->has_left = true;
        complete_list(parting);
    }
    for (uint32_t i = 0; parting->has_left && i < parting->pass_count; i++) {
        uint32_t count = 0;
        const enum status status = reset_sessions(
            &parting->doors, &parting->list, parting->spares_open, &count, &parting->err);

        parting->status = status == STATUS_OK ? parting->status : status;
        parting->reset_count += count;
    }
}

/* --- The jobs. --- */

static void on_done(void *context);

static void begin_job(struct parting *parting, uint32_t pass_count, bool spares_open)
{
    parting->is_working = true;
    parting->pass_count = pass_count;
    parting->spares_open = spares_open;
    parting->reset_count = 0;
    parting->status = STATUS_OK;
    aside_start(parting->timer.loop, work, on_done, parting);
}

static void on_timer(uv_timer_t *timer)
{
    struct parting *parting = container_of(timer, struct parting, timer);

    begin_job(parting, parting->has_left ? 1 : 0, true);
}

static void work_after(struct parting *parting, uint64_t span_ms)
{
    const int rc = uv_timer_start(&parting->timer, on_timer, span_ms, 0);

    ASSERT(rc == 0);
}

static void on_closed(uv_handle_t *handle)
{
    struct parting *parting = container_of((uv_timer_t *)handle, struct parting, timer);

    free(parting->list.sessions);
    free(parting->list.tries_left);
    free(parting);
}

static void wind_down(struct parting *parting)
{
    if (parting->end == PARTING_END_NONE || parting->is_last_job) {
        uv_close((uv_handle_t *)&parting->timer, on_closed);
    } else {
        parting->is_last_job = true;
        begin_job(parting, LAST_TRIES, parting->end == PARTING_END_DEAD);
    }
}

static void make_report(struct parting *parting)
{
    uint8_t *bytes = malloc(TICKLE_REPORT_MAX);
    uint32_t size;

    ASSERT(bytes != NULL);
    parting->head.count = parting->list.count;
    size = tickle_encode(&parting->head, parting->list.sessions, bytes);
    parting->report(parting->owner, &parting->head, bytes, size);
    parting->report = NULL;
    free(bytes);
}

static bool has_tries_left(const struct reset_list *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->tries_left[i] > 0) {
            return true;
        }
    }
    return false;
}

static void on_done(void *context)
{
    struct parting *parting = context;

    parting->is_working = false;
    if (parting->reset_count > 0) {
        log_info(
            "vip: the VIP has left this node; resetting %u connections that still used it",
            parting->reset_count);
    }
    if (parting->status != STATUS_OK && !parting->has_warned) {
        parting->has_warned = true;
        log_warning("vip: sessions may hang until a node holds the VIP: %s", parting->err.text);
    }
    if (parting->is_closing) {
        wind_down(parting);
    } else if (!parting->has_left) {
        work_after(parting, LOOK_MS);
    } else {
        if (parting->report != NULL) {
            make_report(parting);
        }
        if (has_tries_left(&parting->list)) {
            work_after(parting, ROUND_MS);
        }
    }
}

/* --- For the holder. --- */

struct parting *parting_begin(
    uv_loop_t *loop, const struct tickle_doors *doors, const struct tickle_head *head,
    const uint8_t *bytes, uint32_t size, parting_report *report, void *owner)
{
    struct parting *parting = calloc(1, sizeof *parting);
    struct reset_list *list;
    uint32_t count;
    int rc;

    ASSERT(parting != NULL);
    parting->report = report;
    parting->owner = owner;
    parting->doors = *doors;
    parting->head = *head;
    /* There is room for two lists. Only the pages that are written cost memory. */
    list = &parting->list;
    list->sessions = malloc(sizeof *list->sessions * 2 * TICKLE_SESSIONS_MAX);
    ASSERT(list->sessions != NULL);
    count = tickle_read(bytes, size, 0, list->sessions, TICKLE_SESSIONS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        /* The report may have come back from another node, and it decides in whose name we send. */
        if (tickle_has_address(doors, &list->sessions[i].server)) {
            list->sessions[list->count++] = list->sessions[i];
        }
    }
    rc = uv_timer_init(loop, &parting->timer);
    ASSERT(rc == 0);
    work_after(parting, 0);
    return parting;
}

void parting_note_removal(struct parting *parting)
{
    if (!parting->is_removal_known && !parting->is_working && !parting->has_left) {
        parting->is_removal_known = true;
        work_after(parting, 0);
    }
}

bool parting_has_reported(const struct parting *parting)
{
    return parting->report == NULL;
}

void parting_close(struct parting *parting, enum parting_end end)
{
    const int rc = uv_timer_stop(&parting->timer);

    ASSERT(rc == 0);
    parting->is_closing = true;
    parting->end = end;
    if (!parting->is_working) {
        wind_down(parting);
    }
}
