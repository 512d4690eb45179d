/*
 * Callbacks of the settings. A new one ends the one that still runs; on_reload has a place of
 * its own. Nobody waits for them, and a failure is only reported. But a daemon that
 * ends lets the last one finish: it may be the one that takes the primary's address away.
 */
#include "pgctl/local/service/callback_uv.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/log.h"
#include "base/text.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/check_uv.h"
#include "pgctl/local/service/conf_uv.h"

#define LEAVE_MS 5000

struct callback_run {
    struct local *local;
    struct run *run;
    const char *name;
};

/* The scripts that run. */
struct callbacks {
    struct callback_run *running;
    struct callback_run *reload;
    bool reload_asked;
    uint64_t reload_hash; /* Of the settings that the last on_reload was about, see check.hash. */
};
LOCAL_STATE(callbacks);

/* A script may be what leads the clients to the primary. `name` is "" after a success. */
static void note_result(struct local *local, const char *name, int exit_code)
{
    struct pg_clients *clients = &local->facts.clients;

    text_copy_cut(clients->failed_callback, sizeof clients->failed_callback, name);
    clients->callback_exit_code = exit_code;
    local_flush(local);
}

static void on_done(void *owner, const struct run_result *result)
{
    struct callback_run *callback = owner;
    struct local *local = callback->local;

    log_debug("callback ended, exit code %d", result->exit_code);
    if (local->callbacks->running == callback) {
        local->callbacks->running = NULL;
        note_result(local, run_succeeded(result) ? "" : callback->name, result->exit_code);
    }
    if (local->callbacks->reload == callback) {
        local->callbacks->reload = NULL;
    }
    free(callback);
    local_unhold(local);
}

static const char *command_of(const struct local *local, enum pg_callback callback)
{
    const struct conf_callbacks *callbacks = &local->pg.callbacks;

    switch (callback) {
    case PG_CALLBACK_NONE:
        return NULL;
    case PG_CALLBACK_START:
        return callbacks->on_start;
    case PG_CALLBACK_STOP:
        return callbacks->on_stop;
    case PG_CALLBACK_RESTART:
        return callbacks->on_restart;
    case PG_CALLBACK_RELOAD:
        return callbacks->on_reload;
    case PG_CALLBACK_ROLE_CHANGE:
        return callbacks->on_role_change;
    }
    UNREACHABLE();
}

static const char *action_name(enum pg_callback callback)
{
    switch (callback) {
    case PG_CALLBACK_NONE:
        return "";
    case PG_CALLBACK_START:
        return "on_start";
    case PG_CALLBACK_STOP:
        return "on_stop";
    case PG_CALLBACK_RESTART:
        return "on_restart";
    case PG_CALLBACK_RELOAD:
        return "on_reload";
    case PG_CALLBACK_ROLE_CHANGE:
        return "on_role_change";
    }
    UNREACHABLE();
}

void local_ask_reload(struct local *local)
{
    local->callbacks->reload_asked = true;
    (void)problem_forget(local, TOPIC_ALTER_SYSTEM);
    note_result(local, "", 0);
    /* What kept the server from starting may be gone by now, or a certificate may be new. */
    if (local->went_back || check_has_tls_files(local)) {
        check_forget(local);
    }
}

/* Each change of the cluster's configuration ends in a reload, even that of a pause. */
static bool is_reload_told(struct local *local)
{
    const uint64_t hash = local->check->hash;
    const bool is_told =
        local->callbacks->reload_asked || hash == 0 || hash != local->callbacks->reload_hash;

    local->callbacks->reload_asked = false;
    local->callbacks->reload_hash = hash;
    return is_told;
}

void local_callback(
    struct local *local, enum pg_callback callback, const char *role, const char *scope)
{
    static const struct run_events events = {.done = on_done};
    struct callback_run **place =
        callback == PG_CALLBACK_RELOAD ? &local->callbacks->reload : &local->callbacks->running;
    const char *command = command_of(local, callback);
    struct run_spec spec;

    if ((callback == PG_CALLBACK_RELOAD && !is_reload_told(local)) || command == NULL ||
        command[0] == '\0' || local->closing) {
        return;
    }
    if (*place != NULL) {
        run_kill((*place)->run);
    }
    *place = calloc(1, sizeof **place);
    ASSERT(*place != NULL);
    local_script_spec(local, &spec);
    spec.inherits_output = true;
    run_spec_shell(&spec, command);
    run_spec_arg(&spec, "%s", action_name(callback));
    run_spec_arg(&spec, "%s", role);
    run_spec_arg(&spec, "%s", scope);
    local_hold(local);
    (*place)->local = local;
    (*place)->name = action_name(callback);
    (*place)->run = run_start(local->loop, &spec, &events, *place);
}

void local_callback_spec(const struct local *local, struct run_spec *spec)
{
    local_script_spec(local, spec);
}

void callbacks_close(struct local *local)
{
    if (local->callbacks->running != NULL) {
        run_limit(local->callbacks->running->run, LEAVE_MS);
    }
    if (local->callbacks->reload != NULL) {
        run_limit(local->callbacks->reload->run, LEAVE_MS);
    }
}
