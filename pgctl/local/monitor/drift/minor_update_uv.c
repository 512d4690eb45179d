/*
 * Each new WAL receiver loads libpqwalreceiver.so, and after an update that library may need a
 * symbol which the running server lacks. Only PostgreSQL's log says so, and that may be anywhere.
 * So a new session loads the same library, and gets the same error.
 */
#include "pgctl/local/monitor/drift/minor_update_uv.h"

#include <stdio.h>
#include <sys/stat.h>

#include "base/log.h"
#include "base/path.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"

struct installed {
    bool is_looking;
    uint64_t start_id; /* Of the server for which the look began. */
    uint64_t asked;    /* The stamp of the program that is asked for its version, ... */
    uint64_t answered; /* ... and of the one that has answered. */
    struct sql *sql;
};
LOCAL_STATE(installed);

static void tell(struct local *local, uint32_t version, bool cannot_load)
{
    struct pg_facts *facts = &local->facts;

    if (facts->installed_version != version || facts->cannot_load_receiver != cannot_load) {
        facts->installed_version = version;
        facts->cannot_load_receiver = cannot_load;
        local_flush(local);
    }
}

/* --- The library. --- */

static void on_loaded(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    if (result->failure == SQL_FAILURE_DAMAGE) {
        log_warning("PostgreSQL cannot load its WAL receiver since its update: %s", result->text);
        tell(local, local->facts.installed_version, true);
    } else if (result->failure != SQL_FAILURE_NONE) {
        log_debug("it is not known whether the WAL receiver can be loaded: %s", result->text);
    }
    connect_close(&local->installed->sql);
}

static void on_connected(void *owner)
{
    (void)owner; /* The query waits already. */
}

static void on_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    (void)failure;
    (void)err; /* The query has had it. */
    connect_close(&((struct local *)owner)->installed->sql);
}

static void try_library(struct local *local)
{
    static const struct sql_events events = {on_connected, on_failed, connect_on_closed};
    static const char load[] = "LOAD 'libpqwalreceiver'";
    const struct connect_limits limits = {.connect_ms = LOCAL_QUERY_MS};
    const struct pg_facts *facts = &local->facts;
    struct sql **sql = &local->installed->sql;
    struct err err;

    if (facts->installed_version == 0 || !facts->in_recovery || !local->following ||
        local->conf_files->conninfo[0] == '\0' || pg_is_streaming(facts)) {
        tell(local, facts->installed_version, false);
        return;
    }
    if (facts->cannot_load_receiver || *sql != NULL || local->busy) {
        return;
    }
    if (connect_here(local, limits, &events, sql, &err) != STATUS_OK ||
        sql_query(*sql, load, 2 * LOCAL_QUERY_MS, on_loaded, local, &err) != STATUS_OK) {
        log_debug("%s", err.text); /* The next look tries it again. */
        connect_close(sql);
    }
}

/* --- The program. --- */

static bool is_same_server(const struct local *local)
{
    return !local->closing && local->facts.run == PG_RUN_UP &&
           local->facts.start_id == local->installed->start_id;
}

/* 0 unless the output names another minor version of the running server. */
static uint32_t read_version(const char *output, uint32_t running)
{
    unsigned major = 0;
    unsigned minor = 0;

    /* NOLINTNEXTLINE(cert-err34-c): the widths keep the numbers in range. */
    if (sscanf(output, "postgres (PostgreSQL) %4u.%4u", &major, &minor) != 2 ||
        major != running / 10000 || minor == running % 10000) {
        return 0;
    }
    return major * 10000 + minor;
}

static void on_version(void *owner, const struct run_result *result)
{
    struct local *local = owner;

    local->installed->is_looking = false;
    if (!run_succeeded(result)) {
        /* The package may be half installed, so the next look asks again. */
        log_debug("the installed PostgreSQL does not tell its version: %s", result->errors);
    } else if (is_same_server(local)) {
        local->installed->answered = local->installed->asked;
        tell(local, read_version(result->output, local->facts.server_version), false);
    }
    local_unhold(local);
}

static void ask_version(struct local *local)
{
    static const struct run_events events = {.done = on_version};
    struct run_spec spec;

    local_spec(local, &spec, LOCAL_QUERY_MS);
    local_program(local, local->pg.bin_name.postgres, "postgres", &spec);
    run_spec_arg(&spec, "--version");
    local->installed->is_looking = true;
    local_hold(local);
    (void)run_start(local->loop, &spec, &events, local);
}

struct look_args {
    char program[FILES_PATH_SIZE];
    int server_pid;
    uint64_t stamp; /* It changes with the file; 0: the server runs that file, or it is missing. */
};

static enum status work_look(struct job *job, struct err *err)
{
    struct look_args *args = job_args(job, sizeof *args);
    struct stat program;
    struct stat running;
    char path[32];

    (void)err;
    path_print(path, sizeof path, "/proc/%d/exe", args->server_pid);
    if (stat(args->program, &program) == 0 &&
        (stat(path, &running) != 0 || running.st_ino != program.st_ino ||
         running.st_dev != program.st_dev)) {
        args->stamp = ((uint64_t)program.st_ctim.tv_sec << 32) ^ program.st_ino;
    }
    return STATUS_OK;
}

static void after_look(struct local *local, struct job *job)
{
    const struct look_args *args = job_args(job, sizeof *args);
    struct installed *installed = local->installed;

    installed->is_looking = false;
    if (!is_same_server(local)) {
        return;
    }
    if (args->stamp == installed->answered) {
        try_library(local);
        return;
    }
    installed_forget(local);
    local_flush(local);
    installed->asked = args->stamp;
    if (args->stamp != 0) {
        ask_version(local);
    }
}

void installed_watch(struct local *local)
{
    struct look_args args = {.server_pid = (int)local->status.server_pid};
    struct run_spec spec;

    run_spec_init(&spec);
    local_program(local, local->pg.bin_name.postgres, "postgres", &spec);
    if (local->installed->is_looking || spec.overflow) {
        return;
    }
    text_copy_cut(args.program, sizeof args.program, spec.args[0]);
    local->installed->is_looking = true;
    local->installed->start_id = local->facts.start_id;
    job_submit(JOB_NEW(local, work_look, after_look, args));
}

void installed_forget(struct local *local)
{
    connect_close(&local->installed->sql);
    local->installed->answered = 0;
    local->facts.installed_version = 0;
    local->facts.cannot_load_receiver = false;
}
