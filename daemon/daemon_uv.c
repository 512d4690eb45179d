/*
 * The loop and the life of the process: start, reload, stop, start over.
 */
#include "daemon/daemon_uv.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/http/kept_sys.h"
#include "base/act.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/log_sys.h"
#include "base/name.h"
#include "base/notify_sys.h"
#include "base/text.h"
#include "base/time.h"
#include "conf/environment_sys.h"
#include "conf/tree_json.h"
#include "daemon/certificate_renewal_uv.h"
#include "daemon/certificates.h"
#include "daemon/daemon_impl_uv.h"
#include "daemon/events_uv.h"
#include "daemon/formation_uv.h"
#include "daemon/hold_logins_uv.h"
#include "daemon/limit_sys.h"
#include "daemon/memory_sys.h"
#include "daemon/replace_sys.h"
#include "daemon/slow_turns.h"
#include "daemon/surroundings_uv.h"
#include "daemon/vip/tickle_uv.h"
#include "raft/store_lmdb.h"

/* At the end the daemon waits this long for the last lines of the log. */
#define LAST_LINES_MS 1000

/* If nothing was done with PostgreSQL for this long, the last action is over. */
#define CALM_MS 10000

void daemon_report_problems(const struct problems *problems, bool is_fatal)
{
    for (uint32_t i = 0; i < problems->count; i++) {
        if (problems->items[i].is_error && is_fatal) {
            log_error("%s", problems->items[i].text);
        } else {
            log_warning("%s", problems->items[i].text);
        }
    }
}

static enum status open_log(const struct conf *conf, struct err *err)
{
    char static_fields[1024];
    struct text text;
    const struct log_settings settings = {
        .level = (enum log_level)conf->log.level,
        .format = conf->log.format,
        .json = conf->log.type == CONF_LOG_JSON,
        .static_fields = conf->log.static_fields != NULL ? static_fields : NULL,
        .dir = conf->log.dir,
        .file_size = (uint64_t)conf->log.file_size_bytes,
        .file_num = (uint64_t)conf->log.file_num,
        .mode = conf->log.mode == CONF_UNSET ? 0 : (uint32_t)conf->log.mode,
    };

    text_init(&text, static_fields, sizeof static_fields);
    if (conf->log.static_fields != NULL) {
        const enum status status = tree_json_print(conf->log.static_fields, 0, &text, err);

        if (status != STATUS_OK) {
            err_add_context(err, "log.static_fields");
            return status;
        }
    }
    return log_sys_open(&settings, err);
}

/* The node has to come up even if the disk of its log is full, or is not mounted. */
static enum status open_first_log(const struct conf *conf, struct err *err)
{
    struct conf without_file = *conf;
    enum status status = open_log(conf, err);
    struct err cause = *err;

    if (status != STATUS_IO) {
        return status;
    }
    without_file.log.dir = NULL;
    status = open_log(&without_file, err);
    if (status == STATUS_OK) {
        log_error("logging to standard error until the next reload: %s", cause.text);
    }
    return status;
}

/* Timer: set before each wait, because any event may have moved what is due next. */

static void on_wake(uv_timer_t *timer)
{
    struct daemon *daemon = container_of(timer, struct daemon, wake);

    engine_tick(daemon->engine, daemon_time());
}

static void on_before_wait(uv_prepare_t *handle)
{
    struct daemon *daemon = container_of(handle, struct daemon, before_wait);
    uint64_t span_ms;
    int rc;

    if (clients_lead(daemon)) {
        daemon_feed(daemon, (struct ha_event){.kind = HA_EVENT_HELD});
    }
    logins_keep(daemon);
    postgres_keep_address(daemon);
    tickle_keep(daemon);
    reload_answer(daemon);
    events_look(daemon);
    alone_keep_note(daemon);
    schedule_keep(daemon);
    span_ms = time_since(engine_wake_ms(daemon->engine), clock_boot_ms());
    /* libuv's clock only wakes us. What is due is decided by CLOCK_BOOTTIME, in the cores. */
    uv_update_time(&daemon->loop);
    rc = uv_timer_start(&daemon->wake, on_wake, span_ms, 0);
    ASSERT(rc == 0);
}

/* Memory. What a start, a clone or a failover needed, peace does not: it is given back later, so
 * that nothing waits for it. */

static void on_calm(uv_timer_t *timer)
{
    (void)timer;
    memory_trim();
}

void daemon_await_calm(struct daemon *daemon)
{
    const int rc = uv_timer_start(&daemon->calm, on_calm, CALM_MS, 0);

    ASSERT(rc == 0);
}

/* A daemon that hangs is killed by systemd, and the next one takes over PostgreSQL. */

static void on_alive(uv_timer_t *timer)
{
    (void)timer;
    notify_state("WATCHDOG=1");
}

static void start_alive(struct daemon *daemon)
{
    const uint64_t every_ms = notify_watchdog_ms();
    int rc = uv_timer_init(&daemon->loop, &daemon->alive);

    ASSERT(rc == 0);
    if (every_ms > 0) {
        rc = uv_timer_start(&daemon->alive, on_alive, every_ms, every_ms);
        ASSERT(rc == 0);
    }
}

/* Signals. */

void daemon_close_stop_signals(struct daemon *daemon)
{
    if (!uv_is_closing((uv_handle_t *)&daemon->on_term)) {
        uv_close((uv_handle_t *)&daemon->on_term, NULL);
        uv_close((uv_handle_t *)&daemon->on_int, NULL);
    }
}

static void on_stop_signal(uv_signal_t *handle, int number)
{
    struct daemon *daemon = handle->data;

    log_info("signal %d: stopping", number);
    if (daemon->local != NULL) {
        local_note_stop_signal(daemon->local);
    }
    if (daemon->closing) {
        daemon_close_stop_signals(daemon);
        return;
    }
    notify_state("STOPPING=1");
    daemon->was_told_to_stop = true;
    if (daemon->mover != NULL) {
        daemon_stop(daemon, 0);
        return;
    }
    if (ha_cluster(engine_ha(daemon->engine))->pause_index != 0) {
        log_warning("the cluster is paused, and only a running daemon can detect that the "
                    "primary's data was replaced by an old copy: if you start such a copy while "
                    "the daemon is stopped, run `reinit` for each replica");
    }
    daemon_feed(
        daemon, (struct ha_event){
                    .kind = HA_EVENT_LOCAL, .local = &(struct ha_local){.kind = HA_LOCAL_LEAVE}});
}

static void on_reload_signal(uv_signal_t *handle, int number)
{
    struct daemon *daemon = handle->data;

    (void)number;
    if (daemon->mover != NULL) {
        log_warning(
            "this node is waiting to join, and rereads its settings only at its next start");
        notify_reloading();
        notify_state("READY=1");
        return;
    }
    daemon_reload(daemon);
}

static void on_replace_signal(uv_signal_t *handle, int number)
{
    struct daemon *daemon = handle->data;

    if (daemon->was_told_to_stop) {
        log_info("signal %d is ignored, because this daemon is stopping", number);
        return;
    }
    replace_begin(daemon);
}

static void on_child_signal(uv_signal_t *handle, int number)
{
    (void)number;
    if (!replace_reap()) {
        (void)uv_signal_stop(handle); /* It never fails. */
    }
}

/* `waiting` becomes one of those that need a restart; "" if none does. */
static void report_changes(
    const struct daemon *daemon, const struct conf *fresh, char waiting[HA_SETTING_SIZE])
{
    struct conf_change changes[32];
    const size_t count = conf_diff(&daemon->conf.conf, fresh, changes, ARRAY_SIZE(changes));

    waiting[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        if (text_equal(changes[i].path, "raft.partner_addrs") &&
            formation_knows_partners(daemon, fresh)) {
            continue;
        }
        if (changes[i].needs_restart) {
            text_copy_cut(waiting, HA_SETTING_SIZE, changes[i].path);
        } else {
            act_record(EVENT_CONFIG, "%s was changed in its settings", changes[i].path);
        }
        log_info(
            "setting %s has changed%s", changes[i].path,
            changes[i].needs_restart ? "; it takes effect at the next start of this daemon" : "");
    }
}

/* The settings as they are now, but for those that need a restart. False if they are wrong. */
static bool load_again(
    struct daemon *daemon, struct conf_file *fresh, char waiting[HA_SETTING_SIZE])
{
    const struct conf *running = &daemon->conf.conf;
    struct problems *problems = &daemon->problems;

    problems_init(problems);
    if (conf_load(
            fresh, daemon->conf_path, (const char *const *)environ, CONF_CHECK_START, problems) !=
        STATUS_OK) {
        daemon_report_problems(problems, true);
        return false;
    }
    daemon_report_problems(problems, true);
    reload_note_mistakes(daemon, problems);
    report_changes(daemon, &fresh->conf, waiting);
    problems_init(problems);
    conf_keep_running(&fresh->conf, &fresh->tree, running, daemon->conf_path, problems);
    if (problems->error_count == 0) {
        return true; /* The warnings are those from above. */
    }
    daemon_report_problems(problems, true);
    conf_unload(fresh);
    return false;
}

static void tell_caller(struct daemon *daemon, const struct problems *problems)
{
    for (uint32_t i = 0; i < problems->count; i++) {
        if (problems->items[i].is_error) {
            reload_add_failure(daemon, problems->items[i].text);
        }
    }
}

/* The log has all problems, and `list` shows the first one. */
static void note_first_error(const struct problems *problems, struct ha_settings *settings)
{
    uint32_t first = 0;

    while (first < problems->count && !problems->items[first].is_error) {
        first++;
    }
    text_copy_short(
        settings->fault, sizeof settings->fault,
        first < problems->count ? problems->items[first].text : "see its log for the reason");
}

static void refuse_reload(struct daemon *daemon)
{
    const struct problems *problems = &daemon->problems;
    struct ha_settings settings;

    log_error("the settings were not reloaded; the old ones remain in effect");
    reload_add_failure(daemon, "the old settings remain in effect; fix this, and reload again:");
    tell_caller(daemon, problems);
    settings_ha(daemon, &settings);
    note_first_error(problems, &settings);
    daemon_feed(daemon, (struct ha_event){.kind = HA_EVENT_SETTINGS, .settings = &settings});
}

/* Takes the new settings over; wrong ones are refused and the old ones stay. */
void daemon_reload(struct daemon *daemon)
{
    struct conf_file fresh;
    struct conf_file old = daemon->conf;
    struct ha_settings settings;
    char waiting[HA_SETTING_SIZE];
    struct err err;

    notify_reloading();
    reload_begin(daemon);
    if (!load_again(daemon, &fresh, waiting)) {
        refuse_reload(daemon);
        notify_state("READY=1");
        return;
    }
    daemon->conf = fresh;
    if (open_log(&fresh.conf, &err) != STATUS_OK) {
        log_error("%s", err.text);
        reload_add_failure(daemon, err.text);
    }
    renewal_take_settings(daemon);
    /* The parts that use them keep their old certificates, and log why. */
    problems_init(&daemon->problems);
    certificates_check(&fresh.conf, &daemon->problems);
    tell_caller(daemon, &daemon->problems);
    text_copy_cut(daemon->reloaded.waiting, sizeof daemon->reloaded.waiting, waiting);
    settings_ha(daemon, &settings);
    text_copy_cut(settings.waiting, sizeof settings.waiting, waiting);
    if (daemon->problems.error_count > 0) { /* The next start would fail for such a file. */
        note_first_error(&daemon->problems, &settings);
    }
    if (daemon->local != NULL) {
        local_ask_reload(daemon->local);
    }
    settings_renew(daemon);
    http_reload(daemon);
    mesh_renew_certificates(daemon->mesh);
    conf_unload(&old);
    daemon_feed(daemon, (struct ha_event){.kind = HA_EVENT_SETTINGS, .settings = &settings});
    notify_state("READY=1");
}

static void open_signal(
    struct daemon *daemon, uv_signal_t *handle, uv_signal_cb on_signal, int number)
{
    int rc = uv_signal_init(&daemon->loop, handle);

    ASSERT(rc == 0);
    handle->data = daemon;
    rc = uv_signal_start(handle, on_signal, number);
    ASSERT(rc == 0);
}

/* Stopping: each part reports closed, then the loop has nothing left to do. */

void daemon_closed_part(struct daemon *daemon)
{
    (void)daemon; /* The loop ends by itself when the last handle is gone. */
}

void daemon_stop(struct daemon *daemon, int exit_status)
{
    if (daemon->closing) {
        return;
    }
    daemon->closing = true;
    daemon->exit_status = exit_status;
    uv_close((uv_handle_t *)&daemon->before_wait, NULL);
    uv_close((uv_handle_t *)&daemon->wake, NULL);
    uv_close((uv_handle_t *)&daemon->calm, NULL);
    uv_close((uv_handle_t *)&daemon->alive, NULL);
    uv_close((uv_handle_t *)&daemon->keep_hosts, NULL);
    /* Otherwise a second signal has to end the wait for the archive. */
    if (daemon->local == NULL || !daemon->was_told_to_stop) {
        daemon_close_stop_signals(daemon);
    }
    uv_close((uv_handle_t *)&daemon->on_hup, NULL);
    uv_close((uv_handle_t *)&daemon->on_usr2, NULL);
    uv_close((uv_handle_t *)&daemon->on_child, NULL);
    replace_close(daemon);
    events_close(daemon);
    move_close(daemon);
    machine_close(daemon);
    renewal_close(daemon);
    surroundings_close(daemon);
    tickle_close(daemon);
    logins_close(daemon);
    clients_close(daemon);
    http_close(daemon);
    if (daemon->local != NULL) {
        if (daemon_ends_for_good(daemon)) {
            local_dismiss_guard(daemon->local);
        }
        local_close(daemon->local);
    }
    if (daemon->mesh != NULL) {
        mesh_close(daemon->mesh);
    }
    if (daemon->store != NULL) {
        store_uv_close(daemon->store);
    }
}

static void release(struct daemon *daemon)
{
    events_release(daemon);
    free(daemon->mover);
    free(daemon->engine);
    conf_effective_destroy(daemon->effective);
    free(daemon->initial_config);
    free(daemon->new_config);
    free(daemon->kept_config);
    conf_unload(&daemon->conf);
}

/* libpq prefers it to the password file, so no replica would stream. No thread reads it yet. */
static void forget_password_variable(const struct conf *conf)
{
    if (getenv("PGPASSWORD") != NULL && conf->postgresql.replication.password != NULL) {
        log_warning(
            "PGPASSWORD is ignored and not passed on; postgresql.authentication is used instead");
        (void)unsetenv("PGPASSWORD"); /* It fails only for a wrong name. */
    }
}

static enum status start(struct daemon *daemon, struct err *err)
{
    enum status status;
    int rc;

    problems_init(&daemon->problems);
    status = conf_load(
        &daemon->conf, daemon->conf_path, (const char *const *)environ, CONF_CHECK_START,
        &daemon->problems);
    daemon_report_problems(&daemon->problems, true);
    if (status != STATUS_OK) {
        return ERR(err, INVALID, "the settings cannot be used");
    }
    reload_note_mistakes(daemon, &daemon->problems);
    if (!text_copy(daemon->data_dir, sizeof daemon->data_dir, daemon->conf.conf.raft.data_dir)) {
        return ERR(err, INVALID, "raft.data_dir: too long");
    }
    status = open_first_log(&daemon->conf.conf, err);
    if (status != STATUS_OK) {
        return status;
    }
    log_info(
        PRODUCT_NAME " " PRODUCT_VERSION ", member \"%s\" of cluster \"%s\"",
        daemon->conf.conf.name, daemon->conf.conf.scope);
    status = environment_set(daemon->conf.conf.postgresql.environment, err);
    if (status == STATUS_OK) {
        status = settings_take(daemon, err);
    }
    if (status != STATUS_OK) {
        return status;
    }
    forget_password_variable(&daemon->conf.conf);
    rc = uv_prepare_init(&daemon->loop, &daemon->before_wait);
    ASSERT(rc == 0);
    rc = uv_timer_init(&daemon->loop, &daemon->wake);
    ASSERT(rc == 0);
    rc = uv_timer_init(&daemon->loop, &daemon->calm);
    ASSERT(rc == 0);
    daemon_await_calm(daemon);
    start_alive(daemon);
    open_signal(daemon, &daemon->on_term, on_stop_signal, SIGTERM);
    open_signal(daemon, &daemon->on_int, on_stop_signal, SIGINT);
    open_signal(daemon, &daemon->on_hup, on_reload_signal, SIGHUP);
    open_signal(daemon, &daemon->on_usr2, on_replace_signal, SIGUSR2);
    open_signal(daemon, &daemon->on_child, on_child_signal, SIGCHLD);
    on_child_signal(&daemon->on_child, SIGCHLD); /* Some may have ended already. */
    replace_hold_signals(false);
    machine_open(daemon);

    status = daemon_open_engine(daemon, err);
    if (status == STATUS_OK) {
        daemon_open_hosts(daemon);
        status = peers_open(daemon, err);
    }
    if (status != STATUS_OK || daemon->mover != NULL) {
        return status;
    }
    events_open(daemon);
    surroundings_open(daemon);
    tickle_open(daemon);
    logins_open(daemon);
    if (daemon->conf.conf.pgbouncer.hosts != NULL) {
        daemon->pgbouncer = pgbouncer_open(&daemon->loop, &daemon->conf.conf.pgbouncer);
    }
    renewal_take_settings(daemon);
    status = postgres_open(daemon, err);
    if (status == STATUS_OK) {
        status = http_open(daemon, err);
    }
    return status;
}

/* A turn that took long delays lease rounds: say so, with how long. */
static void run_loop(struct daemon *daemon)
{
    uint64_t before_ms = clock_boot_ms();
    struct turns turns = {0};

    while (uv_run(&daemon->loop, UV_RUN_ONCE) != 0) {
        const uint64_t after_ms = clock_boot_ms();
        const uint64_t idle_ms = uv_metrics_idle_time(&daemon->loop) / 1000000;
        const uint64_t busy_ms =
            time_since(time_since(after_ms, before_ms), time_since(idle_ms, daemon->idle_ms));
        const uint64_t ttl_ms = ha_cluster(engine_ha(daemon->engine))->ttl_ms;
        char line[TURNS_LINE_SIZE];

        if (turns_note(&turns, busy_ms, ttl_ms, after_ms, line)) {
            log_warning("%s", line);
        }
        daemon->idle_ms = idle_ms;
        before_ms = after_ms;
    }
}

int daemon_main(const char *conf_path, char *const argv[])
{
    struct daemon *daemon;
    char data_dir[sizeof daemon->data_dir];
    struct err err;
    bool start_over;
    int exit_status;
    int rc;

    kept_take();
    memory_limit_heap();
    daemon = calloc(1, sizeof *daemon);
    ASSERT(daemon != NULL);
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGCHLD, SIG_DFL); /* If it were ignored, children would leave no exit code. */
    limit_raise_files();
    daemon->conf_path = conf_path;
    rc = uv_loop_init(&daemon->loop);
    ASSERT(rc == 0);
    rc = uv_loop_configure(&daemon->loop, UV_METRICS_IDLE_TIME);
    ASSERT(rc == 0);
    if (start(daemon, &err) != STATUS_OK) {
        log_critical("%s", err.text);
        return 1;
    }
    replace_offer();
    notify_state("READY=1");
    if (daemon->mover == NULL) {
        rc = uv_prepare_start(&daemon->before_wait, on_before_wait);
        ASSERT(rc == 0);
        engine_tick(daemon->engine, daemon_time());
    }
    run_loop(daemon);

    exit_status = daemon->exit_status;
    start_over = daemon->start_over;
    memcpy(data_dir, daemon->data_dir, sizeof data_dir);
    rc = uv_loop_close(&daemon->loop);
    if (rc != 0) {
        log_warning("the event loop did not close cleanly: %s", uv_strerror(rc));
    }
    release(daemon);
    free(daemon);
    if (start_over) {
        if (store_lmdb_reset(data_dir, &err) != STATUS_OK) {
            log_critical("%s", err.text);
            return 1;
        }
        (void)log_sys_flush(LAST_LINES_MS);
        (void)execv("/proc/self/exe", argv);
        log_critical("could not restart the daemon: %s", strerror(errno));
        return 1;
    }
    log_info("stopped");
    (void)log_sys_flush(LAST_LINES_MS);
    return exit_status;
}
