/*
 * The normal way: PAUSE, which PgBouncer answers when the last transaction has ended. Then the file
 * with the new primary, RELOAD, and RESUME.
 *
 * A command that fails is sent again after a second, on a new connection. Only the PAUSE of
 * somebody else and a RESUME without any PAUSE are no failures.
 *
 * PAUSE breaks off the logins of PgBouncer at the server, and takes them for failed ones. So the
 * first clients after RESUME would get the error "server login has been failing". Therefore we look
 * at its connections first, and wait until none logs in. The same holds for RECONNECT.
 *
 * A RELOAD frees the TLS settings that a login at the server still uses. PgBouncer 1.24 and 1.26
 * can crash when that handshake ends, unless the mode is verify-full. So a RELOAD waits for logins
 * too. Only one that brings another server need not wait, because it breaks them off.
 *
 * After a crash a login has often failed before the PAUSE. Until the next one has succeeded, that
 * pool refuses each client that does not wait already, and no command makes it forget. So RESUME
 * comes no sooner than PgBouncer may try again, which keeps that time as short as one login.
 *
 * After each RELOAD we look for connections that are meant for the primary and still wait for
 * another member, and end them (stuck_connections_pq.c). So nobody needs to know whether the change
 * was planned: after a planned one there are none, and a suspension changes no address.
 *
 * A client that came by the floating address is stranded when that moves. It has got an error from
 * the next holder, but PgBouncer does not know that, and would run what it has queued. So a sweep
 * ends those clients before RELOAD and RESUME. Before 1.24 there is no KILL_CLIENT, and KILL is
 * refused in a pause. There the kernel ends their connections, which PgBouncer notices because it
 * reads once more before it goes on. That fails if its buffer is full or more bytes wait. Only then
 * a short query_wait_timeout ends all clients that wait, and RELOAD takes that setting back.
 */
#include "pgctl/pgbouncer/pgbouncer_uv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/os/run_uv.h"
#include "pgctl/os/subprogram_sys.h"
#include "pgctl/pgbouncer/stuck_connections_pq.h"
#include "pgctl/sql/login.h"
#include "pgctl/sql/sql_uv.h"

#define AGAIN_MS   1000
#define CONNECT_MS 1000
#define ANSWER_MS  2000
#define LOGINS_MS  3000 /* We wait this long until no login is under way ... */
#define LOOK_MS    10   /* ... and look so often. */
#define RETRY_MS   100  /* server_login_retry, as we write it. */
#define TEXT_SIZE  (CONF_DATABASES_MAX * (CONF_DATABASE_SIZE + CONF_HOST_MAX + 32))

enum state {
    STATE_UNKNOWN, /* What it was told last may have arrived or not. */
    STATE_OPEN,    /* Clients go through. */
    STATE_HELD,    /* They wait. */
};

#define EXPIRE_MS 3000 /* PgBouncer looks at its time limits three times a second. */

enum sweep {
    SWEEP_DONE,
    SWEEP_LOOK,
    SWEEP_MEASURE, /* How large is its buffer? */
    SWEEP_ABORT,   /* A worker thread has `abort`. */
    SWEEP_EXPIRE,
    SWEEP_AWAIT,
};

static const char *const sweep_commands[] = {
    [SWEEP_LOOK] = "SHOW SOCKETS",
    [SWEEP_MEASURE] = "SHOW CONFIG",
    [SWEEP_EXPIRE] = "SET query_wait_timeout = '0.05'",
    [SWEEP_AWAIT] = "SHOW SOCKETS",
};

struct abort {
    uv_work_t work;
    struct stuck_stranded stranded;
    struct err doubt; /* Why a queued statement might run all the same; "": none can. */
};

/* One process of PgBouncer. */
struct console {
    struct pgbouncer *pgbouncer;
    char host[CONF_HOST_MAX];
    struct proc_user user;
    struct sql *sql;     /* NULL: there is nothing to do, or it has failed. */
    const char *command; /* What it does now; NULL: nothing. */
    struct run *rescuer; /* See start_rescuer(); NULL: none runs. */
    enum state state;
    uint64_t read_number;   /* Of the file that it was last told to read; 0: none. */
    bool must_reload;       /* Even if that file has not changed. */
    bool fails;             /* The log says so. */
    bool rests;             /* It has failed, and is tried again when the timer is over. */
    bool logs_in;           /* It logs in at a server, or a sweep waits. The timer looks again. */
    bool may_pause;         /* It does not, or we have waited long enough. */
    bool must_reconnect;    /* It comes after all else. */
    bool may_go_on;         /* As `may_pause`, for the next command outside a hold. */
    uint64_t login_ms;      /* Since when that command waits for logins; 0: it does not. */
    bool may_be_stuck;      /* It has read the file, and we have not looked at its sockets since. */
    bool may_be_killed;     /* A KILL may have had no RESUME. */
    char *led;              /* See stuck_list_led(); NULL: it was not asked since the RELOAD. */
    struct stuck_plan plan; /* These commands go before all others. */
    uint32_t done_count;    /* Of them. */
    bool must_sweep;        /* A sweep begins when the last command has ended. */
    enum sweep sweep;
    struct abort abort;
    bool has_short_timeout; /* Until a RELOAD has succeeded. */
    uint64_t resume_ms;     /* No RESUME comes before this time. */
    uint64_t expire_ms;     /* When SWEEP_AWAIT began. */
};

struct pgbouncer {
    uv_loop_t *loop;
    const struct conf_pgbouncer *conf; /* A reload may move its texts. */
    uv_timer_t again;                  /* What has failed, or takes too long. */
    bool holds;
    bool is_after_crash;  /* The last hold began with one. */
    uint64_t asked_ms;    /* When the last hold began or ended. */
    bool has_certificate; /* Of ours. After a failure nobody knows which one it has read. */
    bool is_closing;
    bool is_closed;      /* The timer. */
    uint32_t open_count; /* Connections and rescuers, until libuv has closed them. */

    /* The file. A worker thread has `text` while it writes. */
    char host[CONF_HOST_MAX];
    uint16_t port;
    uint64_t wanted_number; /* Grows with each new address; 0: none is known yet. */
    uint64_t written_number;
    uint64_t failed_number; /* This could not be written, and nobody waits for it now. */
    struct write {
        uv_work_t work;
        bool is_running;
        uint64_t since_ms;
        uint64_t number;
        char path[4096];
        char text[TEXT_SIZE];
        size_t size;
        enum status status;
        struct err err;
    } write;

    struct stuck_server *others; /* Beside the primary that is in `host`. */
    uint32_t other_count;
    struct stuck_addresses lost;

    uint32_t count;
    struct console consoles[CONF_POOLERS_MAX];
};

static void advance(struct pgbouncer *pgbouncer);

static void finish_closing(struct pgbouncer *pgbouncer)
{
    if (pgbouncer->is_closed && pgbouncer->open_count == 0 && !pgbouncer->write.is_running) {
        for (uint32_t i = 0; i < pgbouncer->count; i++) {
            free(pgbouncer->consoles[i].led);
            free(pgbouncer->consoles[i].abort.stranded.connections);
        }
        free(pgbouncer->others);
        free(pgbouncer);
    }
}

/* --- The file with the databases --- */

static void add_database(
    struct text *text, const char *name, const char *options, const struct pgbouncer *pgbouncer)
{
    text_addf(
        text, "%s = host=%s port=%u %s\n", name, pgbouncer->host, (unsigned)pgbouncer->port,
        options);
}

static void print_databases(const struct pgbouncer *pgbouncer, struct text *text)
{
    const struct node *databases = pgbouncer->conf->databases;

    text_add(text, "; pgbaton writes this file anew when the primary changes.\n[databases]\n");
    if (databases == NULL) {
        add_database(text, "*", "", pgbouncer);
    }
    for (const struct node *at = databases == NULL ? NULL : databases->first; at != NULL;
         at = at->next) {
        /* PgBouncer would refuse the whole file. The check of the settings has warned. */
        if (at->key[strspn(at->key, CONF_DATABASE_LETTERS)] == '\0') {
            add_database(text, at->key, node_text(at) == NULL ? "" : node_text(at), pgbouncer);
        }
    }
}

static void work_write(uv_work_t *work)
{
    struct write *write = container_of(work, struct write, work);

    write->status =
        file_replace_if_changed(write->path, write->text, write->size, 0644, NULL, &write->err);
}

static void on_again(uv_timer_t *timer);

/* At the latest after this time. */
static void try_again_later(struct pgbouncer *pgbouncer, uint64_t span_ms)
{
    uv_timer_t *timer = &pgbouncer->again;
    int rc;

    if (!uv_is_closing((const uv_handle_t *)timer) &&
        !(uv_is_active((const uv_handle_t *)timer) && uv_timer_get_due_in(timer) <= span_ms)) {
        rc = uv_timer_start(timer, on_again, span_ms, 0);
        ASSERT(rc == 0);
    }
}

static void on_again(uv_timer_t *timer)
{
    struct pgbouncer *pgbouncer = container_of(timer, struct pgbouncer, again);
    const struct write *write = &pgbouncer->write;

    if (!write->is_running) {
        pgbouncer->failed_number = 0;
    } else if (time_since(clock_boot_ms(), write->since_ms) >= AGAIN_MS) {
        pgbouncer->failed_number = pgbouncer->wanted_number; /* Its disk hangs. Clients go on. */
    } else {
        try_again_later(pgbouncer, AGAIN_MS);
    }
    for (uint32_t i = 0; i < pgbouncer->count; i++) {
        pgbouncer->consoles[i].rests = false;
        pgbouncer->consoles[i].logs_in = false;
    }
    advance(pgbouncer);
}

static void on_written(uv_work_t *work, int status)
{
    struct write *write = container_of(work, struct write, work);
    struct pgbouncer *pgbouncer = container_of(write, struct pgbouncer, write);

    ASSERT(status == 0); /* It is never cancelled. */
    write->is_running = false;
    if (write->status == STATUS_OK) {
        pgbouncer->written_number = write->number;
    } else {
        log_error("could not give PgBouncer the address of the primary: %s", write->err.text);
        pgbouncer->failed_number = write->number;
        try_again_later(pgbouncer, AGAIN_MS);
    }
    advance(pgbouncer);
    finish_closing(pgbouncer);
}

/* True if the file is as it should be, or nobody should wait for it. */
static bool keep_file(struct pgbouncer *pgbouncer)
{
    struct write *write = &pgbouncer->write;
    struct text text;
    int rc;

    if (pgbouncer->written_number == pgbouncer->wanted_number ||
        pgbouncer->failed_number == pgbouncer->wanted_number) {
        return true;
    }
    if (!write->is_running) {
        text_init(&text, write->text, sizeof write->text);
        print_databases(pgbouncer, &text);
        ASSERT(!text_overflowed(&text)); /* The settings have been checked. */
        text_copy_cut(write->path, sizeof write->path, pgbouncer->conf->databases_file);
        write->size = strlen(write->text);
        write->number = pgbouncer->wanted_number;
        write->is_running = true;
        write->since_ms = clock_boot_ms();
        rc = uv_queue_work(pgbouncer->loop, &write->work, work_write, on_written);
        ASSERT(rc == 0); /* It refuses only a missing work function. */
        try_again_later(pgbouncer, AGAIN_MS);
    }
    return false;
}

/* --- One console --- */

static void hang_up(struct console *console)
{
    struct sql *sql = console->sql;

    console->sql = NULL;
    console->command = NULL;
    if (sql != NULL) {
        sql_close(sql);
    }
}

static void drop_plan(struct console *console)
{
    free(console->plan.commands);
    console->plan = (struct stuck_plan){.commands = NULL};
    console->done_count = 0;
}

static void fail(struct console *console, const char *why)
{
    if (!console->fails) {
        log_warning(
            "PgBouncer at %s port %d is not responding: %s; until it responds, its clients see "
            "errors when the primary changes",
            console->host, (int)console->pgbouncer->conf->port, why);
    }
    console->fails = true;
    console->rests = true;
    console->state = STATE_UNKNOWN;
    console->read_number = 0;
    console->must_reload = console->pgbouncer->has_certificate || console->has_short_timeout;
    console->must_sweep = console->pgbouncer->lost.count > 0;
    if (console->sweep != SWEEP_ABORT) {
        console->sweep = SWEEP_DONE;
    }
    hang_up(console);
    if (console->plan.count > 0) {
        console->may_be_killed = console->pgbouncer->conf->kill_on_failover;
        drop_plan(console); /* Another process of PgBouncer gives its numbers to other clients. */
    }
    try_again_later(console->pgbouncer, AGAIN_MS);
}

/* Can a login at the server outlast the next RELOAD? A daemon that starts does not know. */
static bool may_keep_logins(const struct console *console)
{
    return console->state != STATE_HELD &&
           (console->read_number == 0 ||
            console->read_number == console->pgbouncer->written_number);
}

/* What PgBouncer should be told now; NULL: it does all that it should. */
static const char *next_command(const struct console *console)
{
    const struct pgbouncer *pgbouncer = console->pgbouncer;

    if (console->plan.count > 0) {
        return console->plan.commands[console->done_count].text;
    }
    if (console->sweep != SWEEP_DONE) {
        return sweep_commands[console->sweep];
    }
    if (console->has_short_timeout && console->must_reload) {
        return "RELOAD"; /* Even if the next pause has begun. */
    }
    if (pgbouncer->holds && console->state == STATE_HELD) {
        return NULL;
    }
    if (pgbouncer->holds) {
        return console->may_pause ? "PAUSE" : "SHOW SERVERS";
    }
    if (console->read_number != pgbouncer->written_number || console->must_reload) {
        return console->may_go_on || !may_keep_logins(console) ? "RELOAD" : "SHOW SERVERS";
    }
    if (console->state != STATE_OPEN) {
        return "RESUME";
    }
    if (console->may_be_killed || (console->may_be_stuck && console->led == NULL)) {
        return "SHOW DATABASES";
    }
    if (console->may_be_stuck) {
        return "SHOW SOCKETS";
    }
    if (console->must_reconnect && !pgbouncer->is_closing) {
        return console->may_go_on ? "RECONNECT" : "SHOW SERVERS";
    }
    return NULL;
}

static bool has_cell(
    const struct sql_result *result, uint32_t row, uint32_t column, const char *text)
{
    const char *cell = sql_cell(result, row, column);

    return cell != NULL && text_equal(cell, text);
}

/* The place of the column "state" depends on the version, and "addr" follows it. Before a RELOAD
 * that may bring another server, only the logins at that server count. */
static bool shows_login(const struct console *console, const struct sql_result *result)
{
    const struct pgbouncer *pgbouncer = console->pgbouncer;
    const bool counts_all = pgbouncer->holds || console->read_number == pgbouncer->written_number;

    for (uint32_t row = 0; row < result->row_count; row++) {
        for (uint32_t column = 3; column < 5 && column + 1 < result->column_count; column++) {
            if (has_cell(result, row, column, "new") &&
                (counts_all || has_cell(result, row, column + 1, pgbouncer->host))) {
                return true;
            }
        }
    }
    return false;
}

static void note_logins(struct console *console, bool logs_in)
{
    struct pgbouncer *pgbouncer = console->pgbouncer;
    const uint64_t now_ms = clock_boot_ms();
    bool may_go_on;

    if (pgbouncer->holds) {
        may_go_on = !logs_in || time_since(now_ms, pgbouncer->asked_ms) >= LOGINS_MS;
        console->may_pause = console->may_pause || may_go_on;
    } else {
        console->login_ms = console->login_ms == 0 ? now_ms : console->login_ms;
        may_go_on = !logs_in || time_since(now_ms, console->login_ms) >= LOGINS_MS;
        console->may_go_on = may_go_on;
    }
    if (!may_go_on) {
        console->logs_in = true;
        try_again_later(pgbouncer, LOOK_MS);
    }
}

static void make_plan(struct console *console, const char *command, const struct sql_result *result)
{
    const struct pgbouncer *pgbouncer = console->pgbouncer;
    struct stuck_plan *plan = &console->plan;

    plan->commands = calloc(((size_t)result->row_count * 2) + 1, sizeof *plan->commands);
    ASSERT(plan->commands != NULL);
    if (text_equal(command, "SHOW DATABASES")) {
        free(console->led);
        console->led = stuck_list_led(result, pgbouncer->host, pgbouncer->port);
        if (console->may_be_killed) {
            stuck_plan_resumes(result, plan);
            if (plan->count > 0) {
                log_warning(
                    "PgBouncer at %s: resuming paused databases, because a daemon may have left "
                    "them paused; if you paused them, run PAUSE again",
                    console->host);
            }
        }
        console->may_be_killed = false;
    } else {
        console->may_be_stuck = false;
        stuck_plan_ends(
            result, console->led, pgbouncer->others, pgbouncer->other_count,
            pgbouncer->conf->kill_on_failover, plan);
        if (plan->count > 0) {
            log_info(
                "PgBouncer at %s: closing connections that are still waiting for a former primary",
                console->host);
        }
    }
    if (plan->left_count > 0) {
        log_warning(
            "PgBouncer at %s: %u connections are still waiting for a former primary, and occupy "
            "the pool; with pgbouncer.kill_on_failover the daemon would close them",
            console->host, plan->left_count);
    }
    if (plan->count == 0) {
        drop_plan(console);
    }
}

static void look_for_stranded(struct console *console, const struct sql_result *sockets)
{
    struct stuck_stranded *stranded = &console->abort.stranded;
    const size_t room = (size_t)sockets->row_count + 1;

    free(stranded->connections);
    *stranded = (struct stuck_stranded){.connections = calloc(room, sizeof(struct connection))};
    console->plan.commands = calloc(room, sizeof *console->plan.commands);
    ASSERT(stranded->connections != NULL && console->plan.commands != NULL);
    stuck_plan_stranded(sockets, &console->pgbouncer->lost, &console->plan, stranded);
    if (console->sweep == SWEEP_LOOK && console->plan.count + stranded->count > 0) {
        log_info(
            "PgBouncer at %s: disconnecting %u clients that connected through the VIP",
            console->host, console->plan.count + stranded->count);
    }
    if (console->plan.count == 0) {
        drop_plan(console);
    }
}

static void work_abort(uv_work_t *work)
{
    struct abort *job = container_of(work, struct abort, work);
    struct err err;

    for (uint32_t i = 0; i < job->stranded.count; i++) {
        if (connection_abort(&job->stranded.connections[i], &err) != STATUS_OK) {
            job->doubt = err;
        }
    }
}

static void on_aborted(uv_work_t *work, int status)
{
    struct console *console = container_of(work, struct console, abort.work);

    ASSERT(status == 0); /* It is never cancelled. */
    console->sweep = SWEEP_DONE;
    if (console->abort.doubt.text[0] != '\0' && console->abort.stranded.waiting_count > 0) {
        log_warning(
            "PgBouncer at %s: disconnecting all waiting clients, because %s; with PgBouncer 1.24, "
            "clients that did not connect through the VIP would stay connected",
            console->host, console->abort.doubt.text);
        console->sweep = SWEEP_EXPIRE;
        console->has_short_timeout = true;
        console->must_reload = true;
    }
    advance(console->pgbouncer);
}

static void begin_abort(struct console *console, const struct sql_result *config)
{
    struct abort *job = &console->abort;
    int rc;

    job->doubt.text[0] = '\0';
    if (job->stranded.most_buffered >= stuck_buffer_size(config)) {
        (void)ERR(&job->doubt, FULL, "a queued statement fills its buffer");
    }
    console->sweep = SWEEP_ABORT;
    rc = uv_queue_work(console->pgbouncer->loop, &job->work, work_abort, on_aborted);
    ASSERT(rc == 0); /* It refuses only a missing work function. */
}

static void await_expiry(struct console *console, const struct sql_result *sockets)
{
    look_for_stranded(console, sockets);
    if (console->abort.stranded.waiting_count == 0) {
        console->sweep = SWEEP_DONE;
    } else if (time_since(clock_boot_ms(), console->expire_ms) >= EXPIRE_MS) {
        log_error(
            "PgBouncer at %s still has clients that connected through the VIP, so their queued "
            "statements may still run",
            console->host);
        console->sweep = SWEEP_DONE;
    } else {
        console->logs_in = true;
        try_again_later(console->pgbouncer, LOOK_MS);
    }
}

static void note_sweep(struct console *console, const struct sql_result *result)
{
    if (result->failure != SQL_FAILURE_NONE) { /* The other clients must go on. */
        log_error("PgBouncer at %s rejected %s: %s", console->host, console->command, result->text);
        console->sweep = SWEEP_DONE;
    } else if (console->sweep == SWEEP_LOOK) {
        look_for_stranded(console, result);
        console->sweep = console->abort.stranded.count > 0 ? SWEEP_MEASURE : SWEEP_DONE;
    } else if (console->sweep == SWEEP_MEASURE) {
        begin_abort(console, result);
    } else if (console->sweep == SWEEP_EXPIRE) {
        console->expire_ms = clock_boot_ms();
        console->sweep = SWEEP_AWAIT;
    } else {
        await_expiry(console, result);
    }
    console->command = NULL;
}

/* A refusal does not stop the plan. Usually the client has gone by itself. */
static void note_step(struct console *console, const struct sql_result *result)
{
    if (result->failure != SQL_FAILURE_NONE) {
        log_info("PgBouncer at %s rejected %s: %s", console->host, console->command, result->text);
    } else if (!text_starts_with(console->command, "KILL_CLIENT")) {
        log_info("PgBouncer at %s: %s", console->host, console->command);
    }
    console->command = NULL;
    if (++console->done_count == console->plan.count) {
        drop_plan(console);
    }
}

static void note_success(struct console *console, const char *command)
{
    const struct pgbouncer *pgbouncer = console->pgbouncer;

    console->fails = false;
    if (text_equal(command, "RELOAD")) {
        console->has_short_timeout = false;
    }
    if (text_equal(command, "RELOAD") && pgbouncer->written_number == 0) {
        log_info("PgBouncer at %s reloaded its certificate", console->host);
    } else if (text_equal(command, "RELOAD")) {
        console->may_be_stuck = pgbouncer->other_count > 0;
        free(console->led);
        console->led = NULL;
        log_info(
            "PgBouncer at %s: clients are routed to %s:%u", console->host, pgbouncer->host,
            (unsigned)pgbouncer->port);
    } else if (text_equal(command, "RECONNECT")) {
        console->must_reconnect = false;
        log_info("PgBouncer at %s is reconnecting", console->host);
    } else if (text_equal(command, "PAUSE")) {
        console->state = STATE_HELD;
        console->resume_ms = pgbouncer->is_after_crash ? clock_boot_ms() + RETRY_MS : 0;
        log_info("PgBouncer at %s: clients are paused", console->host);
    } else {
        console->state = STATE_OPEN;
        log_info("PgBouncer at %s: clients are resumed", console->host);
    }
}

static void on_result(void *owner, const struct sql_result *result)
{
    struct console *console = owner;
    const char *command = console->command;
    /* "already suspended/paused", "pooler is not paused/suspended". There is no code for it. */
    const bool is_so = strstr(result->text, "paused") != NULL;
    const bool has_answered = result->failure == SQL_FAILURE_NONE || result->sqlstate[0] != '\0';

    if (console->plan.count > 0 && has_answered) {
        note_step(console, result);
    } else if (console->sweep != SWEEP_DONE && has_answered) {
        note_sweep(console, result);
    } else if (result->failure == SQL_FAILURE_NONE || is_so) {
        console->command = NULL;
        if (text_equal(command, "SHOW SERVERS")) {
            note_logins(console, shows_login(console, result));
        } else if (text_starts_with(command, "SHOW")) {
            make_plan(console, command, result);
        } else {
            note_success(console, command);
        }
    } else if (text_equal(command, "RELOAD") && result->sqlstate[0] != '\0') {
        /* Something in its settings is wrong. Clients must go on all the same. */
        log_warning("PgBouncer at %s could not reload: %s", console->host, result->text);
        console->command = NULL;
    } else {
        fail(console, result->text);
    }
    advance(console->pgbouncer);
}

static void on_connected(void *owner)
{
    (void)owner; /* The command waits in the queue. */
}

static void on_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    struct console *console = owner;

    (void)failure;
    if (console->sql != NULL) { /* No command was under way. */
        fail(console, err->text);
        advance(console->pgbouncer);
    }
}

static void on_closed(void *owner)
{
    struct console *console = owner;

    console->pgbouncer->open_count--;
    finish_closing(console->pgbouncer);
}

static const struct sql_events events = {
    .connected = on_connected,
    .failed = on_failed,
    .closed = on_closed,
};

static enum status dial(struct console *console, struct err *err)
{
    const struct conf_pgbouncer *conf = console->pgbouncer->conf;
    struct sql_setting settings[SQL_SETTINGS_MAX];
    struct sql_settings target = {.settings = settings, .connect_timeout_ms = CONNECT_MS};
    char port[12];
    enum status status;

    (void)snprintf(port, sizeof port, "%d", (int)conf->port);
    target.setting_count = login_pgbouncer(conf, console->host, port, settings);
    if (sql_pq_has_require_auth()) { /* Anybody may listen at a port while PgBouncer is down. */
        target.setting_count =
            login_add(settings, target.setting_count, "require_auth", LOGIN_NOT_CLEAR);
    }
    if (proc_find_socket_owner(console->host, (unsigned)conf->port, &console->user)) {
        target.user = &console->user;
    }
    status = sql_open(&console->sql, console->pgbouncer->loop, &target, &events, console, err);
    if (status == STATUS_OK) {
        console->pgbouncer->open_count++;
    } else {
        console->sql = NULL;
    }
    return status;
}

static void on_rescuer_done(void *owner, const struct run_result *result)
{
    struct console *console = owner;
    char why[256];

    if (!result->killed) {
        run_explain(result, why, sizeof why);
        log_warning("PgBouncer at %s stays paused if this daemon dies now: %s", console->host, why);
    }
    console->rescuer = NULL;
    on_closed(console);
}

/* This child outlives the daemon, and ends the PAUSE if the daemon dies. */
static void start_rescuer(struct console *console)
{
    static const struct run_events rescuer_events = {.done = on_rescuer_done};
    const struct conf_pgbouncer *conf = console->pgbouncer->conf;
    struct run_spec spec;

    run_spec_init(&spec);
    run_spec_arg(&spec, SUBPROGRAM_FILE);
    run_spec_arg(&spec, SUBPROGRAM_RESUME);
    run_spec_arg(&spec, "%s", console->host);
    run_spec_arg(&spec, "%d", (int)conf->port);
    run_spec_env(&spec, "PGUSER=%s", conf->username == NULL ? "" : conf->username);
    run_spec_env(&spec, "PGPASSWORD=%s", conf->password == NULL ? "" : conf->password);
    run_spec_env(&spec, "PGREQUIREAUTH=" LOGIN_NOT_CLEAR);
    run_spec_env(&spec, "PGCONNECT_TIMEOUT=10");
    if (proc_find_socket_owner(console->host, (unsigned)conf->port, &console->user)) {
        spec.user = &console->user;
    }
    console->pgbouncer->open_count++;
    console->rescuer = run_start(console->pgbouncer->loop, &spec, &rescuer_events, console);
}

static void tell(struct console *console, const char *command)
{
    const uint32_t patience_ms = text_equal(command, "PAUSE") ? 0 : ANSWER_MS;
    struct err err;
    enum status status = console->sql == NULL ? dial(console, &err) : STATUS_OK;

    if (status == STATUS_OK) {
        console->command = command;
        if (!text_equal(command, "SHOW SERVERS")) { /* The last look counts only for one command. */
            console->may_go_on = false;
            console->login_ms = 0;
        }
        if (text_equal(command, "PAUSE") && console->rescuer == NULL) {
            start_rescuer(console);
        }
        if (text_equal(command, "RELOAD")) {
            console->read_number = console->pgbouncer->written_number;
            console->must_reload = false;
        }
        status = sql_query(console->sql, command, patience_ms, on_result, console, &err);
    }
    if (status != STATUS_OK) {
        fail(console, err.text);
    }
}

/* True if nothing is left to do for it. */
static bool advance_console(struct console *console)
{
    const struct pgbouncer *pgbouncer = console->pgbouncer;
    const char *command;

    if (console->command != NULL) {
        if (pgbouncer->holds || !text_equal(console->command, "PAUSE")) {
            return false;
        }
        hang_up(console); /* It would wait for transactions that nobody waits for any more. */
        console->state = STATE_UNKNOWN;
    }
    if (console->rescuer != NULL && !pgbouncer->holds &&
        (console->state == STATE_OPEN || console->rests)) {
        run_kill(console->rescuer);
    }
    if (console->sweep == SWEEP_ABORT) {
        return false;
    }
    if (console->must_sweep && console->sweep == SWEEP_DONE && !pgbouncer->holds) {
        console->must_sweep = false;
        console->sweep = SWEEP_LOOK;
    }
    command = next_command(console);
    if (command == NULL) {
        hang_up(console);
        return true;
    }
    if (console->rests) {
        return true;
    }
    if (console->logs_in && (console->sweep == SWEEP_AWAIT || pgbouncer->holds ||
                             text_equal(command, "SHOW SERVERS"))) {
        return false;
    }
    if (text_equal(command, "RESUME") && clock_boot_ms() < console->resume_ms) {
        try_again_later(console->pgbouncer, LOOK_MS);
        return false;
    }
    tell(console, command);
    return false;
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct pgbouncer *pgbouncer = container_of((uv_timer_t *)handle, struct pgbouncer, again);

    pgbouncer->is_closed = true;
    finish_closing(pgbouncer);
}

static void advance(struct pgbouncer *pgbouncer)
{
    bool is_done = keep_file(pgbouncer) || pgbouncer->holds;

    if (is_done) {
        for (uint32_t i = 0; i < pgbouncer->count; i++) {
            is_done = advance_console(&pgbouncer->consoles[i]) && is_done;
        }
    }
    if (is_done && pgbouncer->is_closing && !uv_is_closing((uv_handle_t *)&pgbouncer->again)) {
        uv_close((uv_handle_t *)&pgbouncer->again, on_timer_closed);
    }
}

/* --- What the caller wants --- */

struct pgbouncer *pgbouncer_open(uv_loop_t *loop, const struct conf_pgbouncer *conf)
{
    struct pgbouncer *pgbouncer = calloc(1, sizeof *pgbouncer);
    int rc;

    ASSERT(pgbouncer != NULL);
    pgbouncer->loop = loop;
    pgbouncer->conf = conf;
    for (const struct node *at = conf->hosts->first; at != NULL; at = at->next) {
        struct console *console = &pgbouncer->consoles[pgbouncer->count++];

        ASSERT(pgbouncer->count <= CONF_POOLERS_MAX); /* The settings have been checked. */
        console->pgbouncer = pgbouncer;
        console->may_be_killed = conf->kill_on_failover;
        text_copy_cut(console->host, sizeof console->host, node_text(at));
    }
    rc = uv_timer_init(loop, &pgbouncer->again);
    ASSERT(rc == 0);
    advance(pgbouncer);
    return pgbouncer;
}

static void hold(struct pgbouncer *pgbouncer, bool holds, bool at_once)
{
    if (pgbouncer->holds != holds) {
        pgbouncer->holds = holds;
        pgbouncer->asked_ms = clock_boot_ms();
        pgbouncer->is_after_crash = holds ? at_once : pgbouncer->is_after_crash;
        for (uint32_t i = 0; i < pgbouncer->count; i++) {
            pgbouncer->consoles[i].rests = false;
            pgbouncer->consoles[i].logs_in = false;
            pgbouncer->consoles[i].may_pause = at_once;
            pgbouncer->consoles[i].may_go_on = false;
        }
        advance(pgbouncer);
    }
}

void pgbouncer_hold(struct pgbouncer *pgbouncer, bool holds)
{
    hold(pgbouncer, holds, false);
}

void pgbouncer_hold_at_once(struct pgbouncer *pgbouncer)
{
    hold(pgbouncer, true, true);
}

void pgbouncer_set_lost(struct pgbouncer *pgbouncer, const struct stuck_addresses *lost)
{
    const bool is_new = lost->count > pgbouncer->lost.count;

    pgbouncer->lost = *lost;
    if (is_new) {
        for (uint32_t i = 0; i < pgbouncer->count; i++) {
            pgbouncer->consoles[i].must_sweep = true;
        }
        advance(pgbouncer);
    }
}

bool pgbouncer_lead_to(struct pgbouncer *pgbouncer, const char *host, uint16_t port)
{
    if (pgbouncer->conf->databases_file == NULL ||
        (text_equal(pgbouncer->host, host) && pgbouncer->port == port)) {
        return false;
    }
    text_copy_cut(pgbouncer->host, sizeof pgbouncer->host, host);
    pgbouncer->port = port;
    pgbouncer->wanted_number++;
    pgbouncer->other_count = 0;
    advance(pgbouncer);
    return true;
}

void pgbouncer_reload(struct pgbouncer *pgbouncer)
{
    pgbouncer->has_certificate = true;
    for (uint32_t i = 0; i < pgbouncer->count; i++) {
        pgbouncer->consoles[i].must_reload = true;
    }
    advance(pgbouncer);
}

void pgbouncer_reconnect(struct pgbouncer *pgbouncer)
{
    for (uint32_t i = 0; i < pgbouncer->count; i++) {
        pgbouncer->consoles[i].must_reconnect = true;
    }
    advance(pgbouncer);
}

bool pgbouncer_must_reconnect(const struct pgbouncer *pgbouncer)
{
    for (uint32_t i = 0; i < pgbouncer->count; i++) {
        if (pgbouncer->consoles[i].must_reconnect) {
            return true;
        }
    }
    return false;
}

void pgbouncer_add_other(struct pgbouncer *pgbouncer, const char *address, uint16_t port)
{
    struct stuck_server *others =
        realloc(pgbouncer->others, (pgbouncer->other_count + 1) * sizeof *others);
    struct stuck_server *other;

    ASSERT(others != NULL);
    pgbouncer->others = others;
    other = &others[pgbouncer->other_count++];
    text_copy_cut(other->address, sizeof other->address, address);
    other->port = port;
}

bool pgbouncer_is_held(const struct pgbouncer *pgbouncer)
{
    for (uint32_t i = 0; i < pgbouncer->count; i++) {
        if (pgbouncer->consoles[i].state != STATE_HELD && !pgbouncer->consoles[i].rests) {
            return false;
        }
    }
    return true;
}

void pgbouncer_close(struct pgbouncer *pgbouncer)
{
    pgbouncer->is_closing = true;
    pgbouncer_hold(pgbouncer, false);
    advance(pgbouncer);
}
