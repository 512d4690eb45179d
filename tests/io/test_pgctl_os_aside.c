/*
 * Work on a thread of its own, pgctl/os/aside_uv.c.
 */
#include "pgctl/os/aside_uv.h"

#include <fcntl.h>
#include <unistd.h>

#include "tests/lib/test.h"

struct errand {
    uv_sem_t may_end;
    bool is_done;
};

static void work(void *context)
{
    struct errand *errand = context;

    uv_sem_wait(&errand->may_end);
}

static void done(void *context)
{
    struct errand *errand = context;

    errand->is_done = true;
}

static void on_unexpected(uv_poll_t *poll, int status, int events)
{
    (void)poll;
    fail_msg("unexpected status %d and events %d", status, events);
}

/* Leaves an entry in epoll that reports an error for the lowest free descriptor. The result is the
 * copy that keeps this entry alive, as a child does between its start and its exec. */
static int leave_stale_entry(uv_loop_t *loop, uv_poll_t *poll)
{
    int ends[2];
    int reader;

    assert_int_equal(pipe2(ends, O_CLOEXEC), 0);
    reader = dup(ends[0]);
    assert_int_not_equal(reader, -1);
    assert_int_equal(dup2(ends[1], ends[0]), ends[0]);
    assert_int_equal(uv_poll_init(loop, poll, ends[0]), 0);
    assert_int_equal(uv_poll_start(poll, UV_READABLE, on_unexpected), 0);
    (void)uv_run(loop, UV_RUN_NOWAIT);
    assert_int_equal(close(ends[0]), 0); /* libpq closes its socket before we hear of it. */
    uv_close((uv_handle_t *)poll, NULL);
    assert_int_equal(close(reader), 0);
    return ends[1];
}

TEST(test_an_error_of_an_earlier_file_with_the_same_number_loses_no_work)
{
    struct errand errand = {.is_done = false};
    uv_loop_t loop;
    uv_poll_t poll;
    int copy;

    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(uv_sem_init(&errand.may_end, 0), 0);
    copy = leave_stale_entry(&loop, &poll);

    aside_start(&loop, work, done, &errand);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    assert_false(errand.is_done);
    assert_int_equal(close(copy), 0);
    uv_sem_post(&errand.may_end);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_true(errand.is_done);

    uv_sem_destroy(&errand.may_end);
    assert_int_equal(uv_loop_close(&loop), 0);
}
