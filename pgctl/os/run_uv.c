/*
 * Happy path: spawn, read both pipes, exit, read what is left in them, close the handles, done.
 * A thread starts the program, and another one waits for its end. uv_spawn() would let the loop
 * wait until the new process has had a processor and the disk has given the program.
 *
 * If the program cannot be started, done comes through the timer with RUN_NOT_STARTED. At the
 * deadline the group gets SIGTERM, then SIGKILL. After the exit the end of the pipes is not
 * waited for: a descendant may hold them open for ever.
 */
#include "pgctl/os/run_uv.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/text.h"
#include "pgctl/os/aside_uv.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/os/spawn_sys.h"

#define KILL_MS      1000
#define LINE_SIZE    512
#define REST_BYTES   ((size_t)1024 * 1024) /* More than a pipe's buffer. */
#define HANDLE_COUNT 3                     /* Two pipes and a timer. */

/* Keeps the newest RUN_OUTPUT_SIZE - 1 bytes. */
struct capture {
    uv_pipe_t pipe;
    struct run *run;
    size_t length;
    char data[RUN_OUTPUT_SIZE];
    char chunk[4096];
};

struct run {
    pid_t pid;          /* 0: it is not started yet. */
    int pending_signal; /* It gets this one as soon as it is. */
    uint64_t limit_ms;  /* Of a limit on standstill; 0: it has none. */
    uint32_t work;      /* See proc_hash_work(). */
    uv_timer_t timer;
    struct capture out;
    struct capture err;
    const struct run_events *events;
    void *owner;
    int exit_code;
    bool exited;
    bool timed_out;
    bool killed;
    uint32_t handles_open;
    size_t line_length;
    char line[LINE_SIZE];
};

void run_spec_init(struct run_spec *spec)
{
    memset(spec, 0, offsetof(struct run_spec, strings));
}

PRINTF(2, 0)
static char *add_string(struct run_spec *spec, const char *format, va_list args)
{
    const size_t room = RUN_STRINGS_SIZE - spec->used;
    char *string = &spec->strings[spec->used];
    const int length = vsnprintf(string, room, format, args);

    if (length < 0 || (size_t)length >= room) {
        spec->overflow = true;
        return NULL;
    }
    spec->used += (uint32_t)length + 1;
    return string;
}

void run_spec_arg(struct run_spec *spec, const char *format, ...)
{
    va_list args;

    if (spec->arg_count == RUN_ARGS_MAX) {
        spec->overflow = true;
        return;
    }
    va_start(args, format);
    spec->args[spec->arg_count++] = add_string(spec, format, args);
    va_end(args);
}

void run_spec_env(struct run_spec *spec, const char *format, ...)
{
    va_list args;

    if (spec->env_count == RUN_ENV_MAX) {
        spec->overflow = true;
        return;
    }
    va_start(args, format);
    spec->env[spec->env_count++] = add_string(spec, format, args);
    va_end(args);
}

void run_spec_shell(struct run_spec *spec, const char *command)
{
    run_spec_arg(spec, "/bin/sh");
    run_spec_arg(spec, "-c");
    /* The rest of the arguments arrives as "$@", so that nothing of it is parsed again. */
    run_spec_arg(spec, "%s \"$@\"", command);
    run_spec_arg(spec, "sh");
}

bool run_succeeded(const struct run_result *result)
{
    return result->exit_code == 0 && !result->timed_out && !result->killed;
}

/* The text from `start` to the end of its line, without blanks around it. */
static void copy_line(const char *start, char *line, size_t size)
{
    size_t length;

    start += strspn(start, " ");
    length = text_line_length(start);
    length = strcspn(start, "\r") < length ? strcspn(start, "\r") : length;
    while (length > 0 && start[length - 1] == ' ') {
        length--;
    }
    (void)snprintf(line, size, "%.*s", (int)length, start);
}

/* The first line that one of these words calls an error: what follows it is a consequence. */
static const char *find_error(const char *text)
{
    static const char *const words[] = {"ERROR: ", "FATAL: ", "PANIC: ", " error: ", " fatal: "};
    const char *first = NULL;

    for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
        const char *at = strstr(text, words[i]);

        first = at != NULL && (first == NULL || at < first) ? at : first;
    }
    while (first != NULL && first > text && strchr("\r\n", first[-1]) == NULL) {
        first--;
    }
    return first;
}

/* The last line before `at` that is not blank. */
static const char *find_line_before(const char *text, size_t at)
{

    while (at > 0 && strchr("\r\n ", text[at - 1]) != NULL) {
        at--;
    }
    while (at > 0 && strchr("\r\n", text[at - 1]) == NULL) {
        at--;
    }
    return &text[at];
}

/* After a wrong option a program first names it, and then points to its help. */
static bool points_to_help(const char *text, const char *last)
{
    return last > text && strstr(last, " --help") != NULL;
}

/* A program begins such a line with the path by which it was started. */
static const char *without_folder(const char *line)
{
    size_t at = line[0] == '/' ? strcspn(line, ":") : 0;

    while (at > 0 && line[at - 1] != '/') {
        at--;
    }
    return &line[at];
}

void run_explain(const struct run_result *result, char *text, size_t size)
{
    const char *said = result->errors[0] != '\0' ? result->errors : result->output;
    const char *error = result->timed_out ? NULL : find_error(said);
    const char *last = find_line_before(said, strlen(said));
    char line[1024];

    copy_line(error != NULL ? error : last, line, sizeof line);
    if (result->timed_out) {
        (void)snprintf(text, size, "it timed out; last output: %s", line);
    } else if (error == NULL && points_to_help(said, last)) {
        copy_line(find_line_before(said, (size_t)(last - said)), line, sizeof line);
        text_print(text, size, "%s; correct its options in the settings", without_folder(line));
    } else if (line[0] != '\0') {
        text_copy_short(text, size, line);
    } else if (result->exit_code > 128) {
        (void)snprintf(text, size, "terminated by signal %d", result->exit_code - 128);
    } else {
        (void)snprintf(text, size, "exit code %d", result->exit_code);
    }
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct run *run = handle->data;
    struct run_result result;

    ASSERT(run->handles_open > 0);
    run->handles_open--;
    if (run->handles_open > 0) {
        return;
    }
    run->out.data[run->out.length] = '\0';
    run->err.data[run->err.length] = '\0';
    result = (struct run_result){
        .exit_code = run->exit_code,
        .timed_out = run->timed_out,
        .killed = run->killed,
        .output = run->out.data,
        .errors = run->err.data,
    };
    run->events->done(run->owner, &result);
    free(run);
}

static void finish(struct run *run)
{
    uv_close((uv_handle_t *)&run->timer, on_handle_closed);
    uv_close((uv_handle_t *)&run->out.pipe, on_handle_closed);
    uv_close((uv_handle_t *)&run->err.pipe, on_handle_closed);
}

static void on_not_started(uv_timer_t *timer)
{
    finish(timer->data);
}

static void start_timer(struct run *run, uv_timer_cb callback, uint64_t span_ms)
{
    const int rc = uv_timer_start(&run->timer, callback, span_ms, 0);

    ASSERT(rc == 0); /* It refuses only a timer that is being closed. */
}

static void signal_group(struct run *run, int signal_number)
{
    run->pending_signal = signal_number;
    if (run->pid != 0) {
        (void)kill(-run->pid, signal_number); /* ESRCH: it is gone, and its exit on the way. */
    }
}

static void on_kill_time(uv_timer_t *timer)
{
    signal_group(timer->data, SIGKILL);
}

static void terminate(struct run *run)
{
    signal_group(run, SIGTERM);
    start_timer(run, on_kill_time, KILL_MS);
}

static void on_limit(uv_timer_t *timer)
{
    struct run *run = timer->data;
    const uint32_t work = run->limit_ms != 0 ? proc_hash_work(run->pid) : run->work;

    if (work != run->work) {
        run->work = work;
        start_timer(run, on_limit, run->limit_ms);
        return;
    }
    run->timed_out = true;
    terminate(run);
}

static void keep(struct capture *capture, const char *data, size_t size)
{
    const size_t room = sizeof capture->data - 1;

    if (size > room) {
        data += size - room;
        size = room;
    }
    if (capture->length + size > room) {
        const size_t drop = capture->length + size - room;

        memmove(capture->data, &capture->data[drop], capture->length - drop);
        capture->length -= drop;
    }
    memcpy(&capture->data[capture->length], data, size);
    capture->length += size;
}

/* Programs that show progress end their lines with a carriage return. */
static void split_lines(struct run *run, const char *data, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        const char c = data[i];

        if (c != '\n' && c != '\r') {
            if (run->line_length < sizeof run->line - 1) {
                run->line[run->line_length++] = c;
            }
            continue;
        }
        run->line[run->line_length] = '\0';
        if (run->line_length > 0) {
            run->events->line(run->owner, run->line);
        }
        run->line_length = 0;
    }
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
    struct capture *capture = container_of((uv_pipe_t *)handle, struct capture, pipe);

    (void)suggested;
    *buffer = uv_buf_init(capture->chunk, sizeof capture->chunk);
}

static void take(struct capture *capture, size_t count)
{
    struct run *run = capture->run;

    keep(capture, capture->chunk, count);
    if (capture == &run->err && run->events->line != NULL) {
        split_lines(run, capture->chunk, count);
    }
    if (capture == &run->out && run->events->output != NULL) {
        run->events->output(run->owner, capture->chunk, count);
    }
}

static void on_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *buffer)
{
    (void)buffer;
    if (count < 0) {
        (void)uv_read_stop(stream);
    } else {
        take(container_of((uv_pipe_t *)stream, struct capture, pipe), (size_t)count);
    }
}

/* The loop may tell of the exit before it has looked at the pipe. What the program itself wrote is
 * in the pipe's buffer; a descendant may go on writing for ever. */
static void read_rest(struct capture *capture)
{
    uv_os_fd_t fd;
    ssize_t count;

    if (uv_fileno((uv_handle_t *)&capture->pipe, &fd) != 0) {
        return; /* It was never opened. */
    }
    for (size_t total = 0; total < REST_BYTES; total += (size_t)count) {
        count = read(fd, capture->chunk, sizeof capture->chunk);
        if (count <= 0) {
            return;
        }
        take(capture, (size_t)count);
    }
}

static void work_await(void *context)
{
    const struct run *run = context;

    spawn_await(run->pid);
}

static void on_exited(void *context)
{
    struct run *run = context;

    run->exited = true;
    run->exit_code = spawn_reap(run->pid);
    read_rest(&run->out);
    read_rest(&run->err);
    finish(run);
}

static void init_capture(uv_loop_t *loop, struct run *run, struct capture *capture)
{
    const int rc = uv_pipe_init(loop, &capture->pipe, 0);

    ASSERT(rc == 0);
    capture->run = run;
    capture->pipe.data = run;
}

static void listen_to(struct capture *capture)
{
    const int rc = uv_read_start((uv_stream_t *)&capture->pipe, on_alloc, on_read);

    ASSERT(rc == 0); /* It refuses only a pipe that is not open. */
}

static bool same_name(const char *pair, const char *other)
{
    const size_t length = strcspn(pair, "=");

    return strncmp(pair, other, length) == 0 && other[length] == '=';
}

/* By a pair of `spec`, from the place `first` on. */
static bool overridden(const struct run_spec *spec, uint32_t first, const char *pair)
{
    for (uint32_t i = first; i < spec->env_count; i++) {
        if (same_name(spec->env[i], pair)) {
            return true;
        }
    }
    return false;
}

static char *copy_string(const char *string)
{
    char *copy = strdup(string);

    ASSERT(copy != NULL);
    return copy;
}

/* The environment of `spec`, or else the daemon's without its own settings, and the pairs of
 * `spec`. All on the heap. */
static char **make_environment(const struct run_spec *spec)
{
    char *const *base = spec->environment != NULL ? spec->environment : environ;
    size_t count = 0;
    size_t used = 0;
    char **merged;

    while (base[count] != NULL) {
        count++;
    }
    merged = calloc(count + RUN_ENV_MAX + 1, sizeof *merged);
    ASSERT(merged != NULL);
    for (size_t i = 0; i < count; i++) {
        const bool is_ours =
            text_starts_with(base[i], "PATRONI_") || text_starts_with(base[i], "PGBATON_");

        if ((!is_ours || spec->environment != NULL) && !overridden(spec, 0, base[i])) {
            merged[used++] = copy_string(base[i]);
        }
    }
    for (uint32_t i = 0; i < spec->env_count; i++) {
        if (!overridden(spec, i + 1, spec->env[i])) {
            merged[used++] = copy_string(spec->env[i]);
        }
    }
    return merged;
}

/*
 * Scripts write to /dev/stdout and /dev/stderr, which opens the file anew. That fails for the
 * sockets that libuv would make, and for a pipe of another user. The caller closes `child`.
 */
static int open_pipe(struct capture *capture, const struct proc_user *user, int *child)
{
    int ends[2];
    int rc;

    if (pipe2(ends, O_CLOEXEC) == -1) {
        return uv_translate_sys_error(errno);
    }
    *child = ends[1];
    rc = user != NULL && fchown(ends[1], user->uid, user->gid) == -1
             ? uv_translate_sys_error(errno)
             : uv_pipe_open(&capture->pipe, ends[0]);
    if (rc != 0) {
        (void)close(ends[0]);
    }
    return rc;
}

/* What the thread needs to start the program. */
struct launch {
    struct run *run;
    struct spawn spawn;
    struct proc_user user;
    char *args[RUN_ARGS_MAX + 1];
    char **env;
    char *input;
    int ends[2]; /* The program's ends of the pipes; -1: it has none. */
    int cause;   /* See spawn_start(). */
    pid_t pid;
};

static void free_launch(struct launch *launch)
{
    for (size_t i = 0; i < ARRAY_SIZE(launch->ends); i++) {
        if (launch->ends[i] != -1) {
            (void)close(launch->ends[i]); /* Only the program writes. */
        }
    }
    for (size_t i = 0; launch->args[i] != NULL; i++) {
        free(launch->args[i]);
    }
    for (size_t i = 0; launch->env != NULL && launch->env[i] != NULL; i++) {
        free(launch->env[i]);
    }
    free(launch->env);
    free(launch->input);
    free(launch);
}

static void refuse(struct run *run, const char *program, int rc)
{
    (void)snprintf(
        run->err.data, sizeof run->err.data, "could not start \"%s\": %s",
        program != NULL ? program : "", uv_strerror(rc));
    run->err.length = strlen(run->err.data);
    run->exited = true;
    start_timer(run, on_not_started, 0);
}

static void work_launch(void *context)
{
    struct launch *launch = context;

    launch->cause = spawn_start(&launch->spawn, &launch->pid);
}

static void on_launched(void *context)
{
    struct launch *launch = context;
    struct run *run = launch->run;

    if (launch->cause != 0) {
        refuse(run, launch->args[0], uv_translate_sys_error(launch->cause));
        free_launch(launch);
        return;
    }
    run->pid = launch->pid;
    if (run->pending_signal != 0) {
        signal_group(run, run->pending_signal);
    }
    if (launch->ends[0] != -1) {
        listen_to(&run->out);
        listen_to(&run->err);
    }
    free_launch(launch);
    aside_start(run->timer.loop, work_await, on_exited, run);
}

static int begin_launch(struct run *run, const struct run_spec *spec)
{
    struct launch *launch = malloc(sizeof *launch);
    int rc = 0;

    ASSERT(launch != NULL);
    *launch = (struct launch){.run = run, .ends[0] = -1, .ends[1] = -1};
    if (!spec->inherits_output) {
        rc = open_pipe(&run->out, spec->user, &launch->ends[0]);
        rc = rc != 0 ? rc : open_pipe(&run->err, spec->user, &launch->ends[1]);
    }
    if (rc != 0) {
        free_launch(launch);
        return rc;
    }
    for (uint32_t i = 0; i < spec->arg_count; i++) {
        launch->args[i] = copy_string(spec->args[i]);
    }
    launch->env = make_environment(spec);
    launch->input = spec->input == NULL ? NULL : copy_string(spec->input);
    launch->user = spec->user != NULL ? *spec->user : launch->user;
    launch->spawn = (struct spawn){
        .args = launch->args,
        .env = launch->env,
        .input = launch->input,
        .user = spec->user != NULL ? &launch->user : NULL,
        .out_fd = spec->inherits_output ? STDOUT_FILENO : launch->ends[0],
        .err_fd = spec->inherits_output ? STDERR_FILENO : launch->ends[1],
    };
    aside_start(run->timer.loop, work_launch, on_launched, launch);
    return 0;
}

struct run *run_start(
    uv_loop_t *loop, const struct run_spec *spec, const struct run_events *events, void *owner)
{
    struct run *run = calloc(1, sizeof *run);
    int rc;

    ASSERT(run != NULL);
    run->events = events;
    run->owner = owner;
    run->exit_code = RUN_NOT_STARTED;
    run->handles_open = HANDLE_COUNT;
    init_capture(loop, run, &run->out);
    init_capture(loop, run, &run->err);
    rc = uv_timer_init(loop, &run->timer);
    ASSERT(rc == 0);
    run->timer.data = run;
    rc = spec->overflow || spec->arg_count == 0 ? UV_E2BIG : begin_launch(run, spec);
    if (rc != 0) {
        refuse(run, spec->args[0], rc);
    } else if (spec->limit_ms > 0) {
        run->limit_ms = spec->limits_standstill ? spec->limit_ms : 0;
        start_timer(run, on_limit, spec->limit_ms);
    }
    return run;
}

void run_limit(struct run *run, uint64_t limit_ms)
{
    if (!run->exited && !run->killed) {
        run->limit_ms = 0;
        start_timer(run, on_limit, limit_ms);
    }
}

void run_kill(struct run *run)
{
    if (run->exited || run->killed) {
        return;
    }
    run->killed = true;
    terminate(run);
}
