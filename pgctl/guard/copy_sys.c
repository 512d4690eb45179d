/*
 * A pipe mixes the long lines of several writers only while it is full. So the pipe is large, and a
 * burst waits in a queue here until the reader of the log has taken it.
 */
#include "pgctl/guard/copy_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/name.h"

#define PIPE_BYTES      ((size_t)1 << 20) /* By default Linux allows no more. */
#define QUEUE_BYTES     (16 * PIPE_BYTES)
#define KEPT_BYTES      65536 /* The rest of an empty queue takes no memory. */
#define FIRST_WRITER_MS 30000

struct queue {
    char *bytes;
    size_t begin;
    size_t end;
};

/* If nobody reads the log any more, the lines are lost, as they would be without this process. */
static void pass_on(const char *bytes, size_t size)
{
    while (size > 0) {
        const ssize_t count = write(STDERR_FILENO, bytes, size);

        if (count > 0) {
            bytes += count;
            size -= (size_t)count;
        } else if (errno == EAGAIN) {
            (void)poll(&(struct pollfd){.fd = STDERR_FILENO, .events = POLLOUT}, 1, -1);
        } else if (errno != EINTR) {
            return;
        }
    }
}

/* One write takes whole lines of at most PIPE_BUF bytes together, or one longer line. So the lines
 * of the daemon do not land inside them. */
static size_t measure_lines(const char *bytes, size_t size)
{
    const char *end;

    if (size <= PIPE_BUF) {
        return size;
    }
    end = memrchr(bytes, '\n', PIPE_BUF);
    end = end != NULL ? end : memchr(bytes, '\n', size);
    return end != NULL ? (size_t)(end - bytes) + 1 : size;
}

static void copy_lines(const char *bytes, size_t size)
{
    while (size > 0) {
        const size_t length = measure_lines(bytes, size);

        if (write(STDOUT_FILENO, bytes, length) != (ssize_t)length) {
            return; /* The daemon has enough to count. */
        }
        bytes += length;
        size -= length;
    }
}

/* Returns what read() does. One read empties the pipe, so it never ends inside what PostgreSQL has
 * written at once. The queue must have room for that. */
static ssize_t take_in(struct queue *queue)
{
    const ssize_t count = read(STDIN_FILENO, &queue->bytes[queue->end], PIPE_BYTES);

    if (count > 0) {
        copy_lines(&queue->bytes[queue->end], (size_t)count);
        queue->end += (size_t)count;
    }
    return count;
}

static void empty_queue(struct queue *queue)
{
    while (queue->begin < queue->end) {
        const size_t length = measure_lines(&queue->bytes[queue->begin], queue->end - queue->begin);

        pass_on(&queue->bytes[queue->begin], length);
        queue->begin += length;
        if (queue->end + PIPE_BYTES <= QUEUE_BYTES) {
            (void)take_in(queue); /* The caller's next read meets an end or an error again. */
        }
    }
    if (queue->end > KEPT_BYTES) {
        (void)madvise(&queue->bytes[KEPT_BYTES], queue->end - KEPT_BYTES, MADV_DONTNEED);
    }
    queue->begin = queue->end = 0;
}

/* The daemon goes before ordinary processes, and a flood of errors must not. */
static void settle(void)
{
    (void)prctl(PR_SET_NAME, PRODUCT_NAME "-log", 0, 0, 0);
    (void)close_range(STDERR_FILENO + 1, ~0U, 0);
    (void)sched_setscheduler(0, SCHED_OTHER, &(struct sched_param){.sched_priority = 0});
    (void)setpriority(PRIO_PROCESS, 0, 0);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGHUP, SIG_IGN);
    (void)signal(SIGINT, SIG_IGN);
    /* By this lock the daemon learns our pid. */
    (void)fcntl(STDIN_FILENO, F_SETLK, &(struct flock){.l_type = F_RDLCK});
}

int copy_run(void)
{
    struct queue queue = {
        .bytes =
            mmap(NULL, QUEUE_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)};
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    pid_t pid;

    if (queue.bytes == MAP_FAILED) {
        return EXIT_FAILURE;
    }
    (void)madvise(queue.bytes, QUEUE_BYTES, MADV_NOHUGEPAGE); /* This only saves memory. */
    (void)fcntl(STDIN_FILENO, F_SETPIPE_SZ, (int)PIPE_BYTES); /* A smaller pipe works too. */
    pid = fork();
    if (pid != 0) {
        return pid > 0 ? EXIT_SUCCESS : EXIT_FAILURE;
    }
    settle();
    (void)poll(&input, 1, FIRST_WRITER_MS);
    /* When the machine shuts down, PostgreSQL has its last words after everybody got SIGTERM. */
    (void)signal(SIGTERM, SIG_IGN);
    for (;;) {
        const ssize_t count = take_in(&queue);

        if (count > 0) {
            empty_queue(&queue);
        } else if (count == -1 && (errno == EAGAIN || errno == EINTR)) {
            (void)poll(&input, 1, -1);
        } else {
            return count == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
        }
    }
}
