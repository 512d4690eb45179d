/*
 * The guard: found or started, told about the watchdog, asked to adopt a server that runs.
 */
#include "pgctl/local/guard_uv.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/freeze_uv.h"
#include "pgctl/local/service/address_uv.h"
#include "pgctl/local/watch_uv.h"

#define RENEW_POLL_MS 20
#define RENEW_MS      5000

/* A guard that does not come up is not started as fast as the daemon tries to connect. */
#define SPAWNS_AT_ONCE 20
#define SPAWN_EVERY_MS 1000

/* The connection to the guard, and its starts. */
struct guard_link {
    bool is_open;
    uint32_t spawns;     /* How often one was started since the last one was up, ... */
    uint64_t spawn_ms;   /* ... and when last. */
    local_step *renewed; /* What the action does when the guard was replaced. */
    uint64_t renew_ms;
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

static const char *watchdog_device(const struct local *local)
{
    return local->conf->watchdog.device != NULL ? local->conf->watchdog.device : "/dev/watchdog";
}

void local_guard_judge_watchdog(struct local *local)
{
    const struct guard_status *status = &local->status;
    /* The guard opens it only for a primary, because that arms it. Then it would be too late. */
    const bool has_failed = status->watchdog_mode == GUARD_WATCHDOG_REQUIRED &&
                            (status->watchdog_state == GUARD_WATCHDOG_IS_OFF
                                 ? !file_is_writable(watchdog_device(local))
                                 : status->watchdog_state == GUARD_WATCHDOG_IS_FAILED);

    if (has_failed != local->facts.watchdog_failed) {
        local->facts.watchdog_failed = has_failed;
        local_flush(local);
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
    text_copy_cut(watchdog.device, sizeof watchdog.device, watchdog_device(local));
    (void)guard_client_watchdog(&local->guard, &watchdog); /* Sent again when it comes up. */
    if (local->lease_ms != 0) {
        (void)guard_client_limit(&local->guard, local->lease_ms);
    }
}

static void on_up(void *owner)
{
    struct local *local = owner;

    local->facts.guard_ok = true;
    local->guard_is_old = false;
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
        log_warning("lost the guard: %s", err->text);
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
    if (refused != NULL && refused->refusal == GUARD_REFUSAL_UNKNOWN) {
        local->guard_is_old = true; /* It has the old protection until it ends. */
        return;
    }
    if (refused != NULL) {
        log_warning("the guard refused \"%s\": %s", guard_type_name(type), refused->text);
    }
}

static void on_exited(void *owner, int64_t exit_code, int term_signal)
{
    (void)owner;
    log_warning(
        "the guard has ended, exit code %lld, signal %d", (long long)exit_code, term_signal);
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
        return ERR(err, INVALID, "raft.data_dir is too long for a socket in it");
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

void local_dismiss_guard(struct local *local)
{
    if (guard_client_is_up(&local->guard) && guard_client_shutdown(&local->guard) == 0) {
        log_warning("the guard could not be told to end");
    }
}

/* True if an upgrade has replaced the program of this idle guard since it was started. */
static bool is_outdated(const struct local *local)
{
    char path[32];
    struct stat runs;
    struct stat installed;

    if (local->status.watchdog_state == GUARD_WATCHDOG_IS_ARMED) {
        return false; /* It feeds a watchdog that cannot be stopped, so it must not end. */
    }
    (void)snprintf(path, sizeof path, "/proc/%u/exe", (unsigned)local->status.guard_pid);
    return stat(path, &runs) == 0 && stat(local->guard_path, &installed) == 0 &&
           (runs.st_ino != installed.st_ino || runs.st_dev != installed.st_dev);
}

static void await_guard(struct local *local)
{
    if ((watch_is_gone(local) && !is_outdated(local)) ||
        time_since(clock_boot_ms(), local->guard_link->renew_ms) >= RENEW_MS) {
        local->guard_link->renewed(local); /* It says what is wrong, if there is no guard. */
    } else {
        step_poll(local, RENEW_POLL_MS, await_guard);
    }
}

bool local_renew_guard(struct local *local, local_step *next)
{
    if (!watch_is_gone(local) || !is_outdated(local)) {
        return false;
    }
    log_info("the guard is replaced by that of the installed version");
    local->guard_link->renewed = next;
    local->guard_link->renew_ms = clock_boot_ms();
    local_dismiss_guard(local);
    local->facts.guard_ok = false; /* It is not lost. */
    step_poll(local, RENEW_POLL_MS, await_guard);
    return true;
}
