/*
 * A pipe tells the loop that the work is done. With uv_async_send() the loop would spin until the
 * thread that woke it has a processor again, and on a crowded machine that takes long.
 */
#include "pgctl/os/aside_uv.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/attr.h"
#include "pgctl/os/priority_sys.h"

#define STACK_BYTES ((size_t)1024 * 1024) /* It takes memory only where it is used. */

struct aside {
    uv_poll_t poll;
    uv_work_t request;
    aside_step *work;
    aside_step *done;
    void *context;
    int ends[2];
    atomic_bool is_done;
};

static void run_thread(void *argument)
{
    struct aside *aside = argument;
    const int fd = aside->ends[1];

    priority_raise_thread();
    aside->work(aside->context);
    atomic_store(&aside->is_done, true); /* From here on the loop may free it. */
    (void)!write(fd, "", 1);             /* The pipe is empty, and stays open until it is read. */
    (void)close(fd);
}

static void finish(struct aside *aside)
{
    aside->done(aside->context);
    free(aside);
}

static void on_closed(uv_handle_t *handle)
{
    struct aside *aside = container_of((uv_poll_t *)handle, struct aside, poll);

    (void)close(aside->ends[0]);
    finish(aside);
}

/*
 * An event may belong to an earlier file with the same number. If libpq closes a socket while a new
 * child process still shares it, epoll reports that socket until the child has run its exec.
 */
static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct aside *aside = container_of(poll, struct aside, poll);

    (void)events;
    if (atomic_load(&aside->is_done)) {
        uv_close((uv_handle_t *)poll, on_closed);
    } else if (status < 0) { /* libuv has stopped the handle. */
        const int rc = uv_poll_start(poll, UV_READABLE, on_readable);

        ASSERT(rc == 0);
    }
}

static bool start_thread(uv_loop_t *loop, struct aside *aside)
{
    const uv_thread_options_t options = {
        .flags = UV_THREAD_HAS_STACK_SIZE, .stack_size = STACK_BYTES};
    uv_thread_t thread;
    int rc;

    if (pipe2(aside->ends, O_CLOEXEC) == -1) {
        return false;
    }
    if (uv_thread_create_ex(&thread, &options, run_thread, aside) != 0) {
        (void)close(aside->ends[0]);
        (void)close(aside->ends[1]);
        return false;
    }
    rc = pthread_detach(thread);
    ASSERT(rc == 0);
    rc = uv_poll_init(loop, &aside->poll, aside->ends[0]);
    ASSERT(rc == 0);
    rc = uv_poll_start(&aside->poll, UV_READABLE, on_readable);
    ASSERT(rc == 0);
    return true;
}

static void work_in_pool(uv_work_t *request)
{
    const struct aside *aside = container_of(request, struct aside, request);

    aside->work(aside->context);
}

static void after_pool(uv_work_t *request, int status)
{
    ASSERT(status == 0); /* It is never cancelled. */
    finish(container_of(request, struct aside, request));
}

void aside_start(uv_loop_t *loop, aside_step *work, aside_step *done, void *context)
{
    struct aside *aside = calloc(1, sizeof *aside);

    ASSERT(aside != NULL);
    aside->work = work;
    aside->done = done;
    aside->context = context;
    if (!start_thread(loop, aside)) {
        const int rc = uv_queue_work(loop, &aside->request, work_in_pool, after_pool);

        ASSERT(rc == 0); /* It refuses only a missing work function. */
    }
}
