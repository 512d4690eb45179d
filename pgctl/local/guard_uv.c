/*
 * The guard: found or started, told about the watchdog, asked to adopt a server that runs.
 */
#include "pgctl/local/guard_uv.h"

#include <string.h>

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/freeze_uv.h"
#include "pgctl/local/service/address_uv.h"
#include "pgctl/local/watch_uv.h"

/* A guard that does not come up is not started as fast as the daemon tries to connect. */
#define SPAWNS_AT_ONCE 20
#define SPAWN_EVERY_MS 1000

/* The connection to the guard, and its starts. */
struct guard_link {
    bool is_open;
    uint32_t spawns;   /* How often one was started since the last one was up, ... */
    uint64_t spawn_ms; /* ... and when last. */
};
LOCAL_STATE(guard_link);

static void spawn(struct local *local)
{
    const struct guard_spawn how = {.program = local->guard_path, .out_fd = -1, .err_fd = -1};
    struct err err;

    if (local->guard_link->spawns >= SPAWNS_AT_ONCE &&
        time_since(clock_boot_ms(), local->guard_link->spawn_ms) < SPAWN_EVERY_MS) {
        return;
    }
    local->guard_link->spawns++;
    local->guard_link->spawn_ms = clock_boot_ms();
    if (guard_client_spawn(&local->guard, &how, &err) != STATUS_OK) {
        log_error("could not start the guard: %s", err.text);
    }
}

void local_guard_configure(struct local *local)
{
    struct guard_watchdog watchdog = {
        .mode = (enum guard_watchdog_mode)local->conf->watchdog.mode,
        .driver = (enum guard_watchdog_driver)local->conf->watchdog.driver,
    };

    /* While ttl changes, a lease may still be as long as the old one. */
    watchdog.timeout_s = guard_watchdog_timeout_s(
        u64_max((uint64_t)local->dynamic.ttl_ms, local->lease_ms),
        local->conf->watchdog.safety_margin_ms);
    text_copy_cut(watchdog.device, sizeof watchdog.device, local_watchdog_device(local));
    (void)guard_client_watchdog(&local->guard, &watchdog); /* Sent again when it comes up. */
    if (local->lease_ms != 0) {
        (void)guard_client_limit(&local->guard, local->lease_ms);
    }
}

static void on_up(void *owner)
{
    struct local *local = owner;

    local->facts.guard_ok = true;
    local->guard_link->spawns = 0;
    local->adopt_tried = false;
    local->adopt_request = 0;
    address_begin(local);
    local_guard_configure(local);
    local_flush(local);
}

static void on_down(void *owner, const struct err *err)
{
    struct local *local = owner;

    if (local->facts.guard_ok) {
        log_warning("lost the connection to the guard: %s", err->text);
    }
    local->facts.guard_ok = false;
    if (err->status == STATUS_NOT_FOUND && !local->closing) {
        spawn(local);
    }
    if (local->awaits.guard_request != 0) {
        local->awaits.guard_request = 0;
        local_fail(local, "the connection to the guard was lost: %s", err->text);
    }
    local_flush(local);
}

static void on_status(void *owner, const struct guard_status *status)
{
    watch_guard_status(owner, status);
    freeze_note_status(owner);
}

static void on_answer(
    void *owner, uint32_t request, enum guard_type type, const struct guard_refused *refused)
{
    struct local *local = owner;

    if (local->awaits.guard_request == request && local->guard_generation == local->generation) {
        local->awaits.guard_request = 0;
        local->guard_next(local, refused);
        return;
    }
    if (local->adopt_request == request) {
        watch_adoption_answered(local, refused);
        return;
    }
    if (type == GUARD_ADDRESS) {
        address_answered(local, refused);
        return;
    }
    if (type == GUARD_HOLD || type == GUARD_THAW) {
        return; /* The guard logs a refusal, and its status says what became of the server. */
    }
    if (refused != NULL) {
        log_warning("the guard refused \"%s\": %s", guard_type_name(type), refused->text);
    }
}

static void on_exited(void *owner, int64_t exit_code, int term_signal)
{
    (void)owner;
    log_warning("the guard exited, exit code %lld, signal %d", (long long)exit_code, term_signal);
}

static void on_closed(void *owner)
{
    local_unhold(owner);
}

static const struct guard_client_events events = {
    .up = on_up,
    .down = on_down,
    .status = on_status,
    .answer = on_answer,
    .exited = on_exited,
    .closed = on_closed,
};

enum status local_guard_open(struct local *local, struct err *err)
{
    char path[GUARD_PATH_MAX];
    struct text text;
    enum status status;

    text_init(&text, path, sizeof path);
    text_addf(
        &text, "%s/guard.sock",
        local->conf->raft.data_dir != NULL ? local->conf->raft.data_dir : ".");
    if (text_overflowed(&text)) {
        return ERR(err, INVALID, "the path of raft.data_dir is too long for a socket");
    }
    status = guard_client_open(&local->guard, local->loop, path, &events, local, err);
    if (status == STATUS_OK) {
        local->guard_link->is_open = true;
        local_hold(local);
    }
    return status;
}

void local_guard_close(struct local *local)
{
    if (local->guard_link->is_open) {
        local->guard_link->is_open = false;
        guard_client_close(&local->guard);
    }
}
