/*
 * While the primary changes, all clients connect again and again. Their log-ins take the processors
 * from the few processes for which they wait. So these go first for a second (decision 0037): the
 * postmaster, replay, both ends of the stream, and the session of the daemon.
 */
#include "pgctl/local/service/priority_uv.h"

#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/time.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/os/priority_sys.h"
#include "pgctl/os/proc_sys.h"

LOCAL_STATE(priority);

#define RAISED_MS 1000
#define HASTE_MS  300
#define LOOK_MS   3  /* Nothing tells of a new WAL sender or receiver before its log-in is over. */
#define NEWEST    16 /* A postmaster does not start more processes in that time. */
#define AGAIN_MS  120

#define LOOK_MANY_MS 15 /* A census of thousands of sessions takes a millisecond. */
/* Once WAL flows, commits wait no longer, and quick looks would only slow down the logins. */
#define LOOK_LATE_MS 50

/* Anybody can pass for a WAL sender, and many of them would take the processor from the daemon. */
#define STREAMS_MAX 4

static void start_timer(struct local *local, uv_timer_cb next, uint64_t after_ms)
{
    const int rc = local->closing ? 0 : uv_timer_start(&local->priority->timer, next, after_ms, 0);

    ASSERT(rc == 0); /* It refuses only a timer that is being closed. */
}

static void on_over(uv_timer_t *timer);

static void tidy(struct local *local, uint64_t after_ms)
{
    if (!uv_is_active((const uv_handle_t *)&local->priority->timer)) {
        start_timer(local, on_over, after_ms);
    }
}

static void restore_child(void *context, pid_t pid)
{
    bool *is_done = context;

    *is_done = priority_restore(pid) && *is_done;
}

static bool restore_all(pid_t server)
{
    bool is_done = priority_restore(server);

    /* While children end, the kernel may leave others out of its list. */
    for (int pass = 0; pass < 2; pass++) {
        proc_each_newest(server, UINT32_MAX, restore_child, &is_done);
    }
    return is_done;
}

void local_restore_priority(struct local *local)
{
    (void)restore_all((pid_t)local->status.server_pid); /* The next daemon does the rest. */
}

struct restore_args {
    pid_t server;
    bool is_done;
};

static enum status work_restore(struct job *job, struct err *err)
{
    struct restore_args *args = job_args(job, sizeof *args);

    (void)err;
    args->is_done = restore_all(args->server);
    return STATUS_OK;
}

static void after_restore(struct local *local, struct job *job)
{
    const struct restore_args *args = job_args(job, sizeof *args);

    local->priority->is_restoring = false;
    if (!args->is_done) {
        tidy(local, AGAIN_MS);
    }
}

static void on_over(uv_timer_t *timer)
{
    struct local *local = timer->data;

    if (promote_is_under_way(local) || local->priority->is_restoring) {
        start_timer(local, on_over, AGAIN_MS);
        return;
    }
    local->priority->is_restoring = true;
    job_submit_aside(JOB_NEW(
        local, work_restore, after_restore,
        (struct restore_args){.server = (pid_t)local->status.server_pid}));
}

static void on_look(uv_timer_t *timer)
{
    struct local *local = timer->data;
    const bool is_over = time_since(clock_boot_ms(), local->priority->since_ms) >= RAISED_MS;
    const struct census *census = children_census(local, 0);
    uint64_t next_ms =
        census == NULL || census->session_count > CHILDREN_FEW ? LOOK_MANY_MS : LOOK_MS;

    for (uint32_t i = 0; census != NULL && i < census->other_count && i < NEWEST; i++) {
        const struct census_child *child = &census->others[census->other_count - 1 - i];

        if (!proc_title_is_stream(child->title, local->pg.replication.username)) {
            continue;
        }
        if (local->priority->streams < STREAMS_MAX && priority_raise(child->pid)) {
            local->priority->streams++;
        }
        if (child->pid != local->start.stale_receiver &&
            strstr(child->title, " streaming ") != NULL) {
            next_ms = LOOK_LATE_MS;
        }
    }
    start_timer(local, is_over ? on_over : on_look, next_ms);
}

/* Only the server says which pid our session has. */
static void raise_session(struct local *local, const struct census *census)
{
    const pid_t own = local->watch_up ? sql_backend_pid(local->watch) : 0;

    for (uint32_t i = 0; census != NULL && i < census->session_count; i++) {
        if (census->sessions[i] == own) {
            (void)priority_raise(own);
        }
    }
}

void local_raise_priority(struct local *local)
{
    const struct census *census;

    local->priority->since_ms = clock_boot_ms();
    if (!priority_has_own()) {
        return;
    }
    census = children_census(local, 0);
    (void)priority_raise(census_find(census, "startup", NULL));
    (void)priority_raise((pid_t)local->status.server_pid);
    raise_session(local, census);
    local->priority->streams = 0;
    start_timer(local, on_look, LOOK_MS);
}

bool local_is_in_haste(const struct local *local)
{
    return time_since(clock_boot_ms(), local->priority->since_ms) < HASTE_MS;
}

void local_tidy_priority(struct local *local)
{
    tidy(local, 0);
}
