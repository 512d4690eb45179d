/*
 * The kernel lets a reader of a title wait while that process changes its memory, as it does when
 * it ends. Among a thousand that end at once, one read can take longer than a lease.
 */
#include "pgctl/local/service/children_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/os/priority_sys.h"

#define STALE_MS       3000  /* The pids of an older look may belong to other processes by now. */
#define WANTED_MS      12000 /* The slowest of those who list sessions ask every five seconds. */
#define LIST_EVERY_MS  250
#define COUNT_EVERY_MS 100 /* While nobody asks. */

/* What a thread finds out again and again about a server that stops. */
struct errand {
    bool is_running;
    pid_t server; /* The result is about this server, ... */
    uint32_t result;
    uint64_t begun_ms; /* ... and the last errand has begun then. */
    uint32_t fewest;   /* The fewest sessions that were counted. */
};

struct children {
    struct census census;
    bool are_many;
    bool is_counting;
    bool is_urgent;              /* See priority_set_urgent(). */
    struct proc_sessions listed; /* Only of many sessions, and only while somebody wants them. */
    uint64_t listed_ms;
    uint64_t wanted_ms;
    bool is_listing;
    struct errand ending;
    struct errand unsent;
};
LOCAL_STATE(children);

static pid_t server_of(const struct local *local)
{
    return (pid_t)local->status.server_pid;
}

/* A question changes only what this file remembers, so those who ask need not change `local`. */
static struct local *owner_of(const struct local *local)
{
    return local->tick.data;
}

static struct job *with_scope(struct job *job)
{
    job->text = strdup(job->local->conf->scope);
    ASSERT(job->text != NULL);
    return job;
}

/* --- The census. --- */

struct count_args {
    pid_t server;
    struct census census;
};

static enum status work_count(struct job *job, struct err *err)
{
    struct count_args *args = job_args(job, sizeof *args);

    (void)err;
    if (!census_take(&args->census, args->server, UINT32_MAX)) {
        census_free(&args->census);
    }
    return STATUS_OK;
}

static void after_count(struct local *local, struct job *job)
{
    struct count_args *args = job_args(job, sizeof *args);
    struct children *children = local->children;

    children->is_counting = false;
    if (!local->closing && children->are_many && args->server == server_of(local)) {
        census_free(&children->census);
        children->census = args->census;
    } else {
        census_free(&args->census);
    }
}

/* True if the census is of this moment. */
static bool count(const struct local *local)
{
    struct children *children = local->children;

    children->are_many = !census_take(&children->census, server_of(local), CHILDREN_FEW);
    if (children->are_many && !children->is_counting && !local->closing) {
        children->is_counting = true;
        job_submit_aside(JOB_NEW(
            owner_of(local), work_count, after_count,
            (struct count_args){server_of(local), census_copy_sessions(&children->census)}));
    }
    return !children->are_many;
}

const struct census *children_census(const struct local *local, uint64_t since_ms)
{
    const struct census *census = &local->children->census;

    return count(local) || (census->parent == server_of(local) && census->begun_ms > since_ms &&
                            time_since(clock_boot_ms(), census->begun_ms) < STALE_MS)
               ? census
               : NULL;
}

pid_t children_find(const struct local *local, const char *kind, char title[PROC_TITLE_SIZE])
{
    return census_find(children_census(local, 0), kind, title);
}

void children_each(
    const struct local *local, const char *kind, children_visit *visit, void *context)
{
    const struct census *census = children_census(local, 0);

    for (uint32_t i = 0; census != NULL && i < census->other_count; i++) {
        if (proc_title_is_kind(census->others[i].title, kind)) {
            visit(context, census->others[i].pid, census->others[i].title);
        }
    }
}

/* --- What the sessions do. --- */

struct list_args {
    pid_t server;
    uint64_t begun_ms;
    struct proc_sessions all;
};

static enum status work_list(struct job *job, struct err *err)
{
    struct list_args *args = job_args(job, sizeof *args);

    (void)err;
    args->all = proc_list_sessions(args->server, job->text);
    return STATUS_OK;
}

static void forget_list(struct children *children)
{
    free(children->listed.items);
    children->listed = (struct proc_sessions){.items = NULL};
    children->listed_ms = 0;
}

static void after_list(struct local *local, struct job *job)
{
    struct list_args *args = job_args(job, sizeof *args);
    struct children *children = local->children;

    children->is_listing = false;
    forget_list(children);
    if (!local->closing && args->server == server_of(local)) {
        children->listed = args->all;
        children->listed_ms = args->begun_ms;
    } else {
        free(args->all.items);
    }
}

static void list_again(const struct local *local)
{
    struct children *children = local->children;
    const uint64_t now_ms = clock_boot_ms();

    if (!children->is_listing && !local->closing &&
        time_since(now_ms, children->listed_ms) >= LIST_EVERY_MS) {
        children->is_listing = true;
        job_submit_aside(with_scope(JOB_NEW(
            owner_of(local), work_list, after_list,
            (struct list_args){.server = server_of(local), .begun_ms = now_ms})));
    }
}

static struct proc_sessions copy_sessions(struct proc_sessions some)
{
    const struct proc_sessions copy = {
        .items = malloc((some.count + 1) * sizeof *some.items), .count = some.count};

    ASSERT(copy.items != NULL);
    if (some.count > 0) {
        memcpy(copy.items, some.items, some.count * sizeof *some.items);
    }
    return copy;
}

void children_want_sessions(const struct local *local)
{
    local->children->wanted_ms = clock_boot_ms();
    if (local->children->are_many) {
        list_again(local);
    }
}

struct proc_sessions children_list_sessions(const struct local *local)
{
    struct children *children = local->children;
    const bool are_few = count(local);

    children_want_sessions(local);
    if (are_few) {
        return proc_list_sessions(server_of(local), local->conf->scope);
    }
    if (time_since(clock_boot_ms(), children->listed_ms) >= STALE_MS) {
        forget_list(children);
    }
    return copy_sessions(children->listed);
}

struct signal_args {
    struct proc_sessions some;
    int signal_number;
    bool whatever_they_do;
};

/* The address of the client ends with its port, or is "[local]". */
static size_t measure_client(const char *client)
{
    size_t length = strlen(client);

    while (length > 0 && client[length - 1] != ')' && client[length - 1] != ']') {
        length--;
    }
    return length > 0 ? length : PROC_TITLE_SIZE;
}

static enum status work_signal(struct job *job, struct err *err)
{
    const struct signal_args *args = job_args(job, sizeof *args);
    struct proc_session now;

    (void)err;
    for (uint32_t i = 0; i < args->some.count; i++) {
        const struct proc_session *then = &args->some.items[i];
        const size_t length =
            args->whatever_they_do ? measure_client(then->client) : PROC_TITLE_SIZE;

        if (proc_read_session(then->pid, job->text, &now) &&
            strncmp(now.client, then->client, length) == 0) {
            (void)proc_signal(then->pid, args->signal_number); /* It may have ended just now. */
        }
    }
    return STATUS_OK;
}

void children_signal(
    const struct local *local, struct proc_sessions some, int signal_number, bool whatever_they_do)
{
    struct job *job;

    if (!local->children->are_many) {
        for (uint32_t i = 0; i < some.count; i++) {
            (void)proc_signal(some.items[i].pid, signal_number); /* It may have ended by itself. */
        }
        return;
    }
    some = copy_sessions(some);
    job = JOB_NEW(
        owner_of(local), work_signal, NULL,
        (struct signal_args){some, signal_number, whatever_they_do});
    job->memory = some.items;
    job_submit_aside(with_scope(job));
}

/* --- A server that stops. --- */

struct errand_args {
    struct errand *errand; /* Only for the loop. */
    pid_t server;
    struct proc_connections senders;
    uint32_t result;
};

static enum status work_end_sessions(struct job *job, struct err *err)
{
    struct errand_args *args = job_args(job, sizeof *args);

    (void)err;
    args->result = (uint32_t)proc_end_clients(args->server, job->text, "");
    return STATUS_OK;
}

static enum status work_hash_unsent(struct job *job, struct err *err)
{
    struct errand_args *args = job_args(job, sizeof *args);

    (void)err;
    args->result = proc_hash_unsent(args->server, &args->senders);
    return STATUS_OK;
}

static void after_errand(struct local *local, struct job *job)
{
    const struct errand_args *args = job_args(job, sizeof *args);

    (void)local;
    args->errand->is_running = false;
    args->errand->result = args->server == args->errand->server ? args->result : 0;
}

/* Only what WAL senders send is progress. Clients that are refused get answers without end. */
static void add_sender(void *context, pid_t pid, const char *title)
{
    (void)pid;
    proc_add_connection(context, title);
}

/* Begins the next errand. False if the last result shows no standstill: the thread is late, or
 * fewer sessions are left than ever before. While many end, the errand would only take the daemon's
 * share of the processors. */
static bool run_errand(const struct local *local, struct errand *errand, job_work *work)
{
    const struct census *census = children_census(local, 0);
    const uint64_t now_ms = clock_boot_ms();
    bool have_ended;

    if (errand->server != server_of(local)) {
        *errand = (struct errand){
            .is_running = errand->is_running, .server = server_of(local), .fewest = UINT32_MAX};
    }
    have_ended = census != NULL && census->session_count < errand->fewest;
    errand->fewest = have_ended ? census->session_count : errand->fewest;
    if (!errand->is_running && !(have_ended && local->children->are_many)) {
        struct errand_args args = {errand, errand->server, {.server_port = local_port(local)}, 0};

        children_each(local, "walsender", add_sender, &args.senders);
        errand->is_running = true;
        errand->begun_ms = now_ms;
        job_submit_aside(with_scope(JOB_NEW(owner_of(local), work, after_errand, args)));
    }
    return !have_ended && time_since(now_ms, errand->begun_ms) < LOCAL_TICK_MS / 2;
}

pid_t children_end_sessions(const struct local *local)
{
    struct errand *errand = &local->children->ending;

    return run_errand(local, errand, work_end_sessions) ? (pid_t)errand->result : 0;
}

uint32_t children_hash_stop(const struct local *local)
{
    struct errand *errand = &local->children->unsent;
    const bool knows_senders = children_census(local, 0) != NULL;

    return knows_senders && run_errand(local, errand, work_hash_unsent) ? errand->result
                                                                        : (uint32_t)clock_boot_ms();
}

/* --- The life of this state. --- */

/* Not in peace: anybody who reaches the daemon's ports can keep it busy. */
static void set_urgent(struct children *children, bool is_urgent)
{
    if (is_urgent != children->is_urgent && priority_set_urgent(is_urgent)) {
        children->is_urgent = is_urgent;
    }
}

void children_tick(struct local *local)
{
    struct children *children = local->children;
    const uint64_t now_ms = clock_boot_ms();

    /* A few may be many at the next question, and that one needs a census. */
    if (time_since(now_ms, children->census.begun_ms) >= COUNT_EVERY_MS) {
        (void)count(local);
    }
    set_urgent(children, children->are_many && (local->busy || local->closely));
    if (children->are_many && children->wanted_ms != 0 &&
        time_since(now_ms, children->wanted_ms) < WANTED_MS) {
        list_again(local);
    } else {
        forget_list(children);
    }
}

void children_forget(struct local *local)
{
    set_urgent(local->children, false);
    census_free(&local->children->census);
    forget_list(local->children);
}
