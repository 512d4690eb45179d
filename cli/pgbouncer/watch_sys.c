#include "cli/pgbouncer/watch_sys.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/journal_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "cli/ctl.h"
#include "cli/kit/run_sys.h"
#include "pgctl/pgbouncer/names.h"
#include "pgctl/pgbouncer/port_file_sys.h"

#define END_MS      2000 /* A PgBouncer that is still there by then hangs. */
#define END_POLL_MS 20

/* All that comes from one reading of the settings file. */
struct reading {
    struct this_node node;
    struct ctl *ctl;
};

struct loop {
    const char *path;
    struct timespec changed; /* When the file was changed that was last read, or tried. */
    struct reading *reading;
    struct watcher watcher;
    struct watch watch;
    uint64_t closed_ms;
    /* PgBouncer was seen to listen as the file says. A watcher may die between its two steps. */
    bool is_verified;
    bool has_ended_it;
    struct err told; /* The last error in the log. */
};

/* --- The settings --- */

static void drop_reading(struct reading *reading)
{
    if (reading != NULL) {
        conf_unload(&reading->node.file);
        ctl_destroy(reading->ctl);
        free(reading);
    }
}

static enum status fill_reading(const char *path, struct reading *reading, struct err *err)
{
    const struct conf_pgbouncer *conf = &reading->node.file.conf.pgbouncer;

    if (ctl_create(&reading->ctl, err) != STATUS_OK ||
        ctl_configure(reading->ctl, path, NULL, false, err) != STATUS_OK ||
        this_node_load(path, &reading->node, err) != STATUS_OK) {
        return err->status;
    }
    if (conf->directory == NULL || conf->hosts == NULL || conf->hosts->first == NULL ||
        conf->databases_file == NULL) {
        return ERR(
            err, INVALID, "the keys that `pgbouncer enable` writes are missing from the settings");
    }
    this_node_apply(&reading->node, this_node_stored_config(&reading->node, &reading->ctl->tree));
    return STATUS_OK;
}

/* Turning on TLS changes how the members are asked. After a failure the last settings stay. */
static enum status follow_settings(struct loop *loop, struct err *err)
{
    struct reading *reading;
    struct stat info;

    if (stat(loop->path, &info) != 0) {
        return ERR(err, IO, "could not read \"%s\": %s", loop->path, strerror(errno));
    }
    if (loop->reading != NULL && info.st_ctim.tv_sec == loop->changed.tv_sec &&
        info.st_ctim.tv_nsec == loop->changed.tv_nsec) {
        return STATUS_OK;
    }
    loop->changed = info.st_ctim;
    reading = calloc(1, sizeof *reading);
    ASSERT(reading != NULL);
    if (fill_reading(loop->path, reading, err) != STATUS_OK) {
        drop_reading(reading);
        return err->status;
    }
    drop_reading(loop->reading);
    loop->reading = reading;
    loop->watcher.node = &reading->node;
    loop->watcher.client = reading->ctl->client;
    loop->watcher.scope = reading->ctl->settings.scope;
    return STATUS_OK;
}

/* --- The acts --- */

/* An error that lasts is told once. */
static void tell(struct loop *loop, const char *what, const struct err *err)
{
    if (!text_equal(loop->told.text, err->text)) {
        log_error("%s: %s", what, err->text);
    }
    loop->told = *err;
}

/* SIGINT and SIGTERM would wait for the clients. Its unit starts it again. */
static void end_pgbouncer(struct loop *loop)
{
    const pid_t pid = watch_find_process(&loop->watcher);
    const uint64_t begun_ms = clock_boot_ms();

    watch_hang_up(&loop->watcher);
    loop->is_verified = false;
    loop->has_ended_it = pid != 0;
    if (pid != 0 && kill(pid, SIGQUIT) != 0 && errno != ESRCH) {
        log_error("could not terminate PgBouncer: %s", strerror(errno));
    }
    while (pid != 0 && kill(pid, 0) == 0) {
        if (time_since(clock_boot_ms(), begun_ms) >= END_MS) {
            (void)kill(pid, SIGKILL); /* It fails only if the process has just ended. */
            break;
        }
        (void)poll(NULL, 0, END_POLL_MS);
    }
}

static void verify_port(struct loop *loop)
{
    bool is_open;

    if (loop->is_verified || !watch_ask_port(&loop->watcher, &is_open)) {
        return;
    }
    loop->is_verified = true;
    if (is_open != loop->watch.is_closed) {
        return;
    }
    if (loop->has_ended_it || watch_find_process(&loop->watcher) == 0) {
        log_error(
            "PgBouncer ignores " POOLER_PORT_FILE
            "; remove listen_addr from your own PgBouncer settings, and run `pgbouncer enable`");
    } else {
        end_pgbouncer(loop);
    }
}

static void print_why(
    const struct watcher *watcher, const struct watch_look *look, char why[PORT_FILE_WHY_SIZE])
{
    const char *host = watcher->server.host;

    if (look->way == WATCH_WAY_HANGS) {
        text_print(why, PORT_FILE_WHY_SIZE, "it did not respond");
    } else if (look->leader == WATCH_LEADER_UNKNOWN) {
        text_print(why, PORT_FILE_WHY_SIZE, "this node was cut off from the others");
    } else if (look->leader == WATCH_LEADER_ELSEWHERE) {
        text_print(
            why, PORT_FILE_WHY_SIZE, "it pointed to %s while %s was the leader", host,
            watcher->leader);
    } else if (look->way == WATCH_WAY_READS) {
        text_print(why, PORT_FILE_WHY_SIZE, "it pointed to a read-only server");
    } else {
        text_print(
            why, PORT_FILE_WHY_SIZE, "it could not %s the leader %s: %s",
            look->way == WATCH_WAY_REFUSED ? "log in to" : "reach", watcher->leader,
            watcher->trouble.text);
    }
}

static void act(struct loop *loop, const struct watch_look *look, bool closes)
{
    char why[PORT_FILE_WHY_SIZE];
    struct err err;

    print_why(&loop->watcher, look, why);
    if ((closes ? port_file_close(why, &err) : port_file_open(&err)) != STATUS_OK) {
        tell(loop, "could not open or close PgBouncer's port", &err);
        return;
    }
    if (closes) {
        log_warning("PgBouncer disconnects its clients and closes its port, because %s", why);
    } else {
        log_info("PgBouncer opens its port again, because it can reach the leader");
    }
    loop->watch.is_closed = closes;
    loop->closed_ms = clock_boot_ms();
    end_pgbouncer(loop);
}

/* --- The loop --- */

static void take_turn(struct loop *loop)
{
    struct watch_look look = {.leader = WATCH_LEADER_NONE};
    enum watch_act wanted;
    struct err err;

    if (follow_settings(loop, &err) != STATUS_OK) {
        tell(loop, "the watcher keeps its previous settings", &err);
    }
    verify_port(loop);
    look.way = watch_look_at_way(&loop->watcher, loop->watch.is_closed);
    if (look.way == WATCH_WAY_SILENT) {
        look.has_traffic = watch_sees_traffic(&loop->watcher);
    } else {
        loop->watcher.last_packet[0] = '\0';
    }
    if (watch_needs_members(look.way)) {
        watch_ask_members(&loop->watcher, &look);
    }
    wanted = watch_step(&loop->watch, &look, clock_boot_ms());
    if (wanted != WATCH_LEAVE) {
        act(loop, &look, wanted == WATCH_CLOSE);
    }
}

int watch_run(const char *path)
{
    struct loop loop = {.path = path, .closed_ms = clock_boot_ms()};
    char why[PORT_FILE_WHY_SIZE];
    struct err err;

    if (path == NULL) {
        return ctl_error("the watcher needs the settings file of a node");
    }
    if (run_become(RUN_POSTGRES, &err) != STATUS_OK || port_file_claim(&err) != STATUS_OK ||
        follow_settings(&loop, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    log_set_journal(journal_reads_stderr());
    loop.watch.is_closed = port_file_is_closed(why);
    for (;;) {
        const uint64_t begun_ms = clock_boot_ms();
        const uint64_t closed_ms = loop.watch.is_closed ? time_since(begun_ms, loop.closed_ms) : 0;

        take_turn(&loop);
        (void)poll(NULL, 0, (int)time_since(begun_ms + watch_rest_ms(closed_ms), clock_boot_ms()));
    }
}
