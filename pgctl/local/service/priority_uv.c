/*
 * While the primary changes, all clients connect again and again. Their log-ins take the processors
 * from the few processes for which they wait. So these go first for a second (decision 0037): the
 * postmaster, replay, both ends of the stream, and the session of the daemon.
 */
#include "pgctl/local/service/priority_uv.h"

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/time.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/os/priority_sys.h"
#include "pgctl/os/proc_sys.h"

LOCAL_STATE(priority);

#define RAISED_MS 1000
#define HASTE_MS  300
#define LOOK_MS   3  /* Nothing tells of a new WAL sender or receiver before its log-in is over. */
#define NEWEST    16 /* A postmaster does not start more processes in that time. */
#define AGAIN_MS  120

/* Anybody can pass for a WAL sender, and many of them would take the processor from the daemon. */
#define STREAMS_MAX 4

static void start_timer(struct local *local, uv_timer_cb next, uint64_t after_ms)
{
    const int rc = local->closing ? 0 : uv_timer_start(&local->priority->timer, next, after_ms, 0);

    ASSERT(rc == 0); /* It refuses only a timer that is being closed. */
}

static void restore_child(void *context, pid_t pid)
{
    bool *is_done = context;

    *is_done = priority_restore(pid) && *is_done;
}

bool local_restore_priority(struct local *local)
{
    const pid_t server = (pid_t)local->status.server_pid;
    bool is_done = priority_restore(server);

    /* While children end, the kernel may leave others out of its list. */
    for (int pass = 0; pass < 2; pass++) {
        proc_each_newest(server, UINT32_MAX, restore_child, &is_done);
    }
    return is_done;
}

static void on_over(uv_timer_t *timer)
{
    struct local *local = timer->data;

    if (promote_is_under_way(local) || !local_restore_priority(local)) {
        start_timer(local, on_over, AGAIN_MS);
    }
}

static void raise_stream(void *context, pid_t pid)
{
    struct local *local = context;

    if (local->priority->streams < STREAMS_MAX &&
        proc_is_stream(pid, local->pg.replication.username) && priority_raise(pid)) {
        local->priority->streams++;
    }
}

static void on_look(uv_timer_t *timer)
{
    struct local *local = timer->data;
    const bool is_over = time_since(clock_boot_ms(), local->priority->since_ms) >= RAISED_MS;

    proc_each_newest((pid_t)local->status.server_pid, NEWEST, raise_stream, local);
    start_timer(local, is_over ? on_over : on_look, LOOK_MS);
}

static void raise_session(void *context, pid_t pid)
{
    const struct local *local = context;

    if (local->watch_up && pid == sql_backend_pid(local->watch)) {
        (void)priority_raise(pid);
    }
}

void local_raise_priority(struct local *local)
{
    const pid_t server = (pid_t)local->status.server_pid;

    local->priority->since_ms = clock_boot_ms();
    if (!priority_has_own()) {
        return;
    }
    if (!local->facts.writable) { /* A primary has none, and may have a thousand children. */
        (void)priority_raise(proc_find_child(server, "startup", NULL));
    }
    (void)priority_raise(server);
    proc_each_newest(server, UINT32_MAX, raise_session, local);
    local->priority->streams = 0;
    start_timer(local, on_look, LOOK_MS);
}

bool local_is_in_haste(const struct local *local)
{
    return time_since(clock_boot_ms(), local->priority->since_ms) < HASTE_MS;
}

void local_tidy_priority(struct local *local)
{
    if (!uv_is_active((const uv_handle_t *)&local->priority->timer)) {
        start_timer(local, on_over, 0);
    }
}
