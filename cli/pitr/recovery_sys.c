#include "cli/pitr/recovery_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/pgbackrest/shell.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "base/path.h"
#include "cli/kit/await.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/pitr/feed_sys.h"
#include "cli/pitr/fetch_sys.h"
#include "cli/pitr/log_sys.h"
#include "cli/pitr/retry_sys.h"
#include "cli/pitr/scan_sys.h"
#include "cli/pitr/subset_sys.h"
#include "cli/pitr/timelines_sys.h"
#include "findings/collect/restore_sys.h"
#include "pgctl/format/settings.h"
#include "pgctl/record.h"

#define OUTPUT_SIZE  65536
#define POLL_MS      20
#define STOP_SECONDS 3600
#define LAST_BYTES   ((uint64_t)64 << 20) /* Of a volume stay free for the primary. */
#define TICK_MS      10                   /* The time of a file may be this much too early. */
#define LOG_NAME     "restore.log"

#define KEPT ".of-backup"

static const char *const config_files[] = {
    "postgresql.conf", "postgresql.auto.conf", "pg_hba.conf", "pg_ident.conf"};

/* What PostgreSQL logs, with lc_messages = C. */
#define LOG_TOO_SHORT   "recovery ended before configured recovery target was reached"
#define LOG_LAST_COMMIT "last completed transaction was at log time "
#define LOG_NO_START    "could not locate required checkpoint record"
#define LOG_CONSISTENT  "consistent recovery state reached"
#define LOG_NO_END      "WAL ends before "

/* --- The configuration --- */

const char *recovery_path(const struct recovery *recovery, const char *name)
{
    static char path[LINKS_FILE_SIZE];

    path_print(path, sizeof path, "%s/%s", recovery->dir, name);
    return path;
}

static enum status put(
    const struct recovery *recovery, const char *name, const char *text, struct err *err)
{
    return file_replace(recovery_path(recovery, name), text, strlen(text), 0600, err);
}

static enum status remove_all(
    const struct recovery *recovery, const char *const names[], size_t count, struct err *err)
{
    enum status status = STATUS_OK;

    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        status = file_remove(recovery_path(recovery, names[i]), err);
    }
    return status;
}

/* The backup's own files stay under second names, because add_inherited() still reads them. */
static enum status keep_config(const struct recovery *recovery, bool puts_back, struct err *err)
{
    for (size_t i = 0; i < ARRAY_SIZE(config_files) && recovery->use == RECOVERY_ALONE; i++) {
        const char *path = recovery_path(recovery, config_files[i]);
        const char *kept = LINKS_PATH("%s" KEPT, path);

        if ((puts_back ? rename(kept, path) : link(path, kept)) != 0 && errno != ENOENT) {
            return ERR(err, IO, "could not keep \"%s\": %s", path, strerror(errno));
        }
    }
    return STATUS_OK;
}

/* A parameter that this version lacks keeps its default, and so does each one if the node has a
 * mistake in its files. Then the recovery says what it misses. */
static void inherit(const struct recovery *recovery, const char *name, struct text *conf)
{
    static char value[OUTPUT_SIZE];
    const bool has_node = recovery->live != NULL;
    const char *data = has_node ? recovery->live : recovery->dir;
    const char *file = has_node ? recovery->live_config : recovery_path(recovery, config_files[0]);
    const char *program = DIRS_PATH("%s/postgres", recovery->programs);
    const char *option = DIRS_PATH("--config_file=%s", file);
    const char *const words[] = {program, "-C", name, "-D", data, option, NULL};
    char complaints[256];
    struct text output;
    struct text errors;
    const struct run run = {
        .argv = words, .limit_ms = RUN_SHORT_MS, .output = &output, .errors = &errors};
    struct err err;

    text_init(&output, value, sizeof value);
    text_init(&errors, complaints, sizeof complaints);
    if (run_process(&run, &err) != 0) {
        return;
    }
    value[strcspn(value, "\n")] = '\0';
    if (!text_equal(value, "minimal")) { /* SETTINGS_CLOSED_LINE */
        settings_add(conf, name, value);
    }
}

static void add_inherited(const struct recovery *recovery, struct text *conf)
{
    static const char *const names[] = {
        "shared_preload_libraries",
        "dynamic_library_path",
        "extension_control_path",
        "dynamic_shared_memory_type",
        "max_connections",
        "max_locks_per_transaction",
        "max_prepared_transactions",
        "max_replication_slots",
        "max_active_replication_origins",
        "track_commit_timestamp",
        "wal_level",
        "wal_log_hints",
        "timezone",
    };
    const bool has_node = recovery->live != NULL;
    struct controldata control;
    struct err none;

    /* The backup may have no configuration. */
    if (!has_node &&
        server_read_control(recovery->programs, recovery->dir, &control, &none) == STATUS_OK) {
        text_addf(
            conf, "max_prepared_transactions = %" PRIu32 "\n", control.max_prepared_transactions);
    }
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        inherit(recovery, names[i], conf);
    }
}

/* Only a node knows beforehand whether a tablespace is newer than the backup. Elsewhere the
 * restore_command looks at each segment, so that the archive is read only once. */
static bool screens(const struct recovery *recovery)
{
    return recovery->live == NULL && recovery->plan.last_lsn == 0 &&
           (recovery->use != RECOVERY_ALONE || recovery->is_trial) && retry_can_serve();
}

static void add_target(const struct recovery *recovery, struct text *conf)
{
    char bytes[BACKUP_COMMAND_SIZE];

    if (recovery->plan.label[0] == '\0') {
        text_add(conf, "restore_command = 'false'\nrecovery_target_timeline = 'current'\n");
        return;
    }
    retry_print_command(&recovery->backup, screens(recovery), bytes);
    settings_add(conf, "restore_command", bytes);
    if (recovery->plan.last_lsn != 0 || recovery->target.kind == BACKUPS_TO_LSN) {
        const bool is_last = recovery->plan.last_lsn != 0;

        pg_lsn_print(is_last ? recovery->plan.last_lsn : recovery->target.lsn, bytes);
        settings_add(conf, "recovery_target_lsn", bytes);
        settings_add(conf, "recovery_target_inclusive", is_last ? "on" : "off");
    } else if (recovery->target.kind == BACKUPS_TO_TIME) {
        settings_add(
            conf, "recovery_target_time",
            recovery_print_time(recovery, recovery->target.wall_us, bytes));
    }
    if (recovery->plan.lacks_history) { /* PostgreSQL refuses the number of such a timeline. */
        text_add(conf, "recovery_target_timeline = 'current'\n");
    } else {
        text_addf(conf, "recovery_target_timeline = '%" PRIu32 "'\n", recovery->plan.line);
    }
    text_add(conf, "recovery_target_action = 'promote'\n");
}

/* The files say it all, so that a later start by hand is as harmless as the first one. */
static enum status configure(const struct recovery *recovery, struct err *err)
{
    static const char fixed[] =
        "# Written by `" CTL_NAME " restore`.\n"
        "max_worker_processes = 0   # So no subscription and no job of an extension runs.\n"
        "max_logical_replication_workers = 0\n"
        "max_wal_senders = 0\n"
        "hot_standby = off\n"
        "autovacuum = off\n"
        "huge_pages = off\n"
        "max_wal_size = 256MB\n"
        "unix_socket_directories = '.'\n"
        "unix_socket_permissions = 0700   # pg_hba.conf trusts this socket.\n"
        "lc_messages = 'C'\n"
        "log_min_error_statement = panic\n";
    const char *hba = recovery->hba != NULL ? recovery->hba : RECOVERY_SOCKET_RULE;
    static const char *const foreign[] = {"standby.signal",           RECORD_FILE_NAME,
                                          (RECORD_MEMBERS_FILE_NAME), (RECORD_REMOVED_FILE_NAME),
                                          (PRODUCT_NAME ".history"),  LOG_NAME};
    static char bytes[OUTPUT_SIZE];
    const char *until_promotion = recovery->use == RECOVERY_COPY ? "fsync = off\n" : "";
    struct text conf;
    enum status status = remove_all(recovery, foreign, ARRAY_SIZE(foreign), err);

    text_init(&conf, bytes, sizeof bytes);
    text_addf(&conf, "%sport = %" PRIu32 "\n", fixed, recovery->port);
    /* With an empty command the files of the new timeline wait for the archiver of the cluster. */
    text_add(
        &conf, recovery->use == RECOVERY_COPY
                   ? "listen_addresses = '127.0.0.1'\narchive_mode = off\n"
                   : "listen_addresses = ''\narchive_mode = on\n");
    add_inherited(recovery, &conf);
    add_target(recovery, &conf);
    status =
        status != STATUS_OK ? status : put(recovery, "postgresql.auto.conf", until_promotion, err);
    status = status != STATUS_OK ? status : put(recovery, "postgresql.conf", bytes, err);
    status = status != STATUS_OK ? status : put(recovery, "pg_hba.conf", hba, err);
    status = status != STATUS_OK ? status : put(recovery, "pg_ident.conf", "", err);
    return status != STATUS_OK ? status : put(recovery, "recovery.signal", "", err);
}

/* --- The replay --- */

static const char *read_log(const struct recovery *recovery, uint32_t lines)
{
    return recovery_log_tail(recovery_path(recovery, LOG_NAME), lines);
}

/* Reads a time of the log, which ends before one of the characters `ends`. 0 if there is none. */
static uint64_t parse_time_us(const char *at, const char *ends)
{
    char time[WHEN_SIZE];
    struct when when;
    uint64_t wall_ms;

    (void)snprintf(time, WHEN_SIZE, "%.*s", (int)strcspn(at, ends), at);
    return when_parse(time, &when) && when.has_zone && when_to_wall_ms(&when, &wall_ms)
               ? wall_ms * 1000 + (uint64_t)when.microsecond % 1000
               : 0;
}

/* 0 if the recovery has replayed no commit. */
static uint64_t find_last_commit_us(const struct recovery *recovery)
{
    const char *at = strstr(read_log(recovery, 200), LOG_LAST_COMMIT);

    return at == NULL ? 0 : parse_time_us(at + strlen(LOG_LAST_COMMIT), "\n");
}

/* Until the data are consistent, a template may have changes from later in the backup. A database
 * that replay copies from it gets them too. */
static void warn_of_copies(const struct recovery *recovery, uint64_t begun_wall_ms)
{
    static char bytes[OUTPUT_SIZE];
    const char *line = recovery_log_find(recovery_path(recovery, LOG_NAME), LOG_CONSISTENT);
    const uint64_t consistent_us = line != NULL ? parse_time_us(line, "[") : 0;
    struct text oids;

    text_init(&oids, bytes, sizeof bytes);
    if (consistent_us == 0 ||
        !server_list_new_databases(
            recovery->dir, begun_wall_ms, consistent_us / 1000 - TICK_MS, &oids)) {
        (void)printf(
            "Warning: could not determine whether a database was copied during the backup\n");
    } else if (bytes[0] != '\0') {
        (void)printf(
            "Warning: a database was created or moved during backup %s, so check its rows (OID%s "
            "in pg_database). They are correct if it was created with the strategy wal_log, the "
            "default since PostgreSQL 15, or from a template that was not modified. If they are "
            "wrong, restore to a time before the end of this backup, or after the next one\n",
            recovery->plan.label, bytes);
    }
}

static bool has_logged(const struct recovery *recovery, const char *words)
{
    return strstr(read_log(recovery, 200), words) != NULL;
}

static enum status explain_end(const struct recovery *recovery, struct err *err)
{
    const char *outage = strstr(read_log(recovery, 200), RETRY_GAVE_UP);

    if (outage != NULL) {
        return ERR(err, TIMEOUT, "%.*s", (int)text_line_length(outage), outage);
    }
    if (has_logged(recovery, RETRY_HELD)) {
        return ERR(err, REFUSED, "an archived segment is damaged, or creates a tablespace");
    }
    if (subset_has_broken_replay(recovery, read_log(recovery, 200))) {
        return ERR(err, IO, "the recovery of a single database failed");
    }
    if (!has_logged(recovery, LOG_TOO_SHORT) ||
        (recovery->plan.closing_lsn == 0 &&
         scan_judge_end(recovery, find_last_commit_us(recovery), err) != STATUS_OK)) {
        (void)fputs(read_log(recovery, 8), stderr);
    }
    return has_logged(recovery, LOG_NO_START) || has_logged(recovery, LOG_NO_END)
               ? ERR(err, CORRUPT,
                     "recovery failed, because WAL that the backup needs is unreadable")
               : ERR(err, IO, "recovery failed; the end of its log is shown above");
}

static enum status await_promotion(
    const struct recovery *recovery, struct feed *feed, struct err *err)
{
    struct await await = await_begin(NULL, AWAIT_FOR_EVER, POLL_MS);
    struct postmaster postmaster;

    while (server_read_pid(recovery->dir, &postmaster, err) != STATUS_OK || !postmaster.is_ready) {
        if (!server_may_run(recovery->dir)) {
            return explain_end(recovery, err);
        }
        if (recovery->plan.label[0] != '\0' &&
            (links_free_bytes(recovery->dir) < LAST_BYTES ||
             links_free_bytes(recovery_path(recovery, "pg_wal")) < LAST_BYTES)) {
            return ERR(err, FULL, "recovery was stopped, because the disk is nearly full");
        }
        if (await_is_late(&await)) {
            (void)fputs(read_log(recovery, 1), stdout);
            (void)fflush(stdout);
        }
        if (!feed_serve(feed, POLL_MS)) {
            return ERR(err, REFUSED, "the recovery was interrupted");
        }
    }
    return STATUS_OK;
}

/* PostgreSQL would sync each file at its start, and each segment that it gets. Nobody wants half a
 * copy after a power cut, and all its files lie on one volume. So one sync at the end is enough. */
static enum status sync_copy(const struct recovery *recovery, struct err *err)
{
    struct postmaster postmaster;
    enum status status = STATUS_OK;
    int fd;

    if (put(recovery, "postgresql.auto.conf", "", err) != STATUS_OK ||
        server_read_pid(recovery->dir, &postmaster, err) != STATUS_OK) {
        return err->status;
    }
    if (postmaster.pid <= 0 || kill(postmaster.pid, SIGHUP) != 0) {
        return ERR(err, IO, "the server in \"%s\" exited after recovery", recovery->dir);
    }
    fd = open(recovery->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd == -1) {
        return ERR(err, IO, "could not open \"%s\": %s", recovery->dir, strerror(errno));
    }
    if (syncfs(fd) != 0) {
        status = ERR(err, IO, "could not sync \"%s\": %s", recovery->dir, strerror(errno));
    }
    (void)close(fd);
    return status;
}

enum status recovery_replay(const struct recovery *recovery, struct err *err)
{
    struct feed feed;
    enum status status;

    if (timelines_lend(recovery, err) != STATUS_OK || configure(recovery, err) != STATUS_OK) {
        return err->status;
    }
    if (server_start(recovery->programs, recovery->dir, LOG_NAME, err) != STATUS_OK) {
        return file_exists(recovery_path(recovery, LOG_NAME)) ? explain_end(recovery, err)
                                                              : err->status;
    }
    /* The server has read its checkpoint by now, so it asks for the other segments in order. */
    feed_begin(&feed, recovery);
    status = await_promotion(recovery, &feed, err);
    feed_end(&feed);
    if (status == STATUS_OK && recovery->use == RECOVERY_COPY) {
        status = sync_copy(recovery, err);
    }
    return status;
}

/* The login points into the rest. */
struct private_login {
    struct server_login login;
    struct conf_user user;
    char port[16];
};

static enum status enter(
    const struct recovery *recovery, const char *database, struct private_login *at,
    struct err *err)
{
    at->user = (struct conf_user){.username = recovery->user};
    (void)snprintf(at->port, sizeof at->port, "%" PRIu32, recovery->port);
    at->login = (struct server_login){
        .host = "/proc/self/cwd", /* The path of a socket must be short. */
        .port = at->port,
        .user = &at->user,
        .database = database,
        .major = server_read_version(recovery->dir)};
    return chdir(recovery->dir) == 0 ? STATUS_OK
                                     : ERR(err, IO, "could not change to directory \"%s\": %s",
                                           recovery->dir, strerror(errno));
}

enum status recovery_ask(
    const struct recovery *recovery, const char *database, const char *sql, struct query **query,
    struct err *err)
{
    struct private_login at;
    const enum status status = enter(recovery, database, &at, err);

    *query = NULL;
    return status != STATUS_OK ? status : server_query(&at.login, sql, query, err);
}

enum status recovery_run_secret(
    const struct recovery *recovery, const char *database, const char *sql, struct err *err)
{
    struct private_login at;
    enum status status = enter(recovery, database, &at, err);

    if (status == STATUS_OK) {
        struct sql_pq *pq = server_connect(&at.login);

        status = server_run_secret(pq, sql, SERVER_PATIENCE_MS, err);
        sql_pq_destroy(pq);
    }
    return status;
}

enum status recovery_end(const struct recovery *recovery, struct err *err)
{
    enum status status = server_stop(recovery->programs, recovery->dir, STOP_SECONDS, true, err);

    status = status != STATUS_OK ? status : timelines_take_back(recovery, err);
    status = status != STATUS_OK
                 ? status
                 : remove_all(recovery, config_files, ARRAY_SIZE(config_files), err);
    status = status != STATUS_OK ? status : keep_config(recovery, true, err);
    return status != STATUS_OK ? status : file_remove(recovery_path(recovery, LOG_NAME), err);
}

/* --- The whole work --- */

/* pgBackRest links a tablespace only after it has found its place empty. Replay does not look. */
static enum status empty_fetched(const struct link *link, void *context, struct err *err)
{
    static struct fetch_tablespaces fetched;
    enum status status = fetch_find_tablespaces(context, &fetched, err);

    for (uint32_t i = 0; status == STATUS_OK && link->oid != NULL && i < fetched.count; i++) {
        if (text_equal(link->oid, fetched.items[i].oid)) {
            status = links_empty(link->target, RESTORE_NEW, err);
        }
    }
    return status;
}

enum status recovery_discard(const struct recovery *recovery, struct err *err)
{
    struct recovery context = *recovery;
    enum status status = server_stop(recovery->programs, recovery->dir, STOP_SECONDS, true, err);

    if (status == STATUS_OK && recovery->use == RECOVERY_ALONE) {
        status = links_each(recovery->dir, empty_fetched, &context, err);
    }
    return status != STATUS_OK ? status : links_empty(recovery->dir, RESTORE_NEW, err);
}

static enum status fetch_a_whole_backup(struct recovery *recovery, struct err *err)
{
    const bool scans = recovery->plan.last_lsn == 0;

    for (;;) {
        if (scans && recovery->live != NULL && scan_tablespaces(recovery, err) != STATUS_OK) {
            return err->status;
        }
        if (fetch_backup(recovery, err) == STATUS_OK) {
            return scans && recovery->live == NULL && !screens(recovery)
                       ? scan_tablespaces(recovery, err)
                       : STATUS_OK;
        }
        if (err->status != STATUS_CORRUPT || !scans) {
            return err->status;
        }
        (void)printf(
            "The backup %s is damaged, so the restore continues with an older one\n",
            recovery->plan.label);
        if (recovery_discard(recovery, err) != STATUS_OK ||
            recovery_plan(recovery, err) != STATUS_OK) {
            err_add_context(err, "no older backup can replace the damaged one");
            return err->status;
        }
    }
}

/* PostgreSQL reaches a time only at a later commit. If the archive ends with the target itself,
 * or with the stop for a restore, the server starts again without a target. */
static enum status replay_to_target(struct recovery *recovery, struct err *err)
{
    const uint64_t begun_wall_ms = clock_wall_ms();
    struct recovery to_end = *recovery;
    enum status status = recovery_replay(recovery, err);
    const bool is_short = status != STATUS_OK && has_logged(recovery, LOG_TOO_SHORT);
    const uint64_t commit_us = find_last_commit_us(recovery);
    char time[WHEN_SIZE];

    if (status == STATUS_OK || is_short) {
        warn_of_copies(recovery, begun_wall_ms);
    }
    if (is_short) {
        to_end.target.kind = BACKUPS_TO_LATEST;
        status = scan_judge_end(recovery, commit_us, err);
        if (status != STATUS_OK && recovery->plan.closing_lsn != 0) {
            recovery->plan.least_lsn = recovery->plan.closing_lsn;
            status = STATUS_OK;
        }
        status = status != STATUS_OK ? status : recovery_replay(&to_end, err);
        if (status == STATUS_OK && find_last_commit_us(recovery) > recovery->target.wall_us) {
            status =
                ERR(err, REFUSED, "new WAL just arrived in the archive. Run this command again");
        }
    }
    if (status == STATUS_OK) {
        (void)printf(
            "The last commit in the restored data is %s%s\n",
            commit_us == 0 ? "in the backup" : "from ",
            commit_us == 0 ? "" : recovery_print_time(recovery, commit_us, time));
    }
    return status;
}

/* If the restore_command has held a segment back, a search finds the last record that is safe. The
 * server then goes on from where it was. */
static enum status replay_safely(struct recovery *recovery, struct err *err)
{
    const enum status status = replay_to_target(recovery, err);

    if (status == STATUS_OK || !has_logged(recovery, RETRY_HELD)) {
        return status;
    }
    if (scan_tablespaces(recovery, err) != STATUS_OK) {
        return err->status;
    }
    return replay_to_target(recovery, err);
}

/* The data are not yet right if the next round must stop earlier, or needs more databases. */
static enum status check_round(struct recovery *recovery, bool *is_right, struct err *err)
{
    const struct recovery_plan before = recovery->plan;

    if (scan_databases(recovery, err) != STATUS_OK) {
        return err->status;
    }
    *is_right = recovery->plan.last_lsn == before.last_lsn;
    if (!*is_right || recovery->database == NULL) {
        return STATUS_OK;
    }
    if (subset_check(recovery, err) != STATUS_OK) {
        return err->status;
    }
    recovery->plan.least_lsn = before.least_lsn;
    *is_right = recovery->plan.part == before.part;
    return STATUS_OK;
}

static enum status make(struct recovery *recovery, struct err *err)
{
    const char *dir = recovery->dir;
    enum status status = recovery->use == RECOVERY_BESIDE ? dirs_make(dir, recovery->live, err)
                                                          : file_make_dirs(dir, 0700, err);

    if (status == STATUS_OK && recovery->use != RECOVERY_BESIDE && chmod(dir, 0700) != 0) {
        status = ERR(err, IO, "could not set the mode of \"%s\": %s", dir, strerror(errno));
    }
    while (status == STATUS_OK && (status = fetch_a_whole_backup(recovery, err)) == STATUS_OK) {
        bool is_right = false;

        if (recovery->use == RECOVERY_ALONE &&
            server_read_control(recovery->programs, dir, &recovery->of_backup, err) != STATUS_OK) {
            return err->status;
        }
        (void)printf("Replaying WAL from the archive\n");
        status = keep_config(recovery, false, err);
        status = status != STATUS_OK ? status : replay_safely(recovery, err);
        if (status == STATUS_OK) {
            status = check_round(recovery, &is_right, err);
        } else if (
            status == STATUS_IO && subset_has_broken_replay(recovery, read_log(recovery, 200))) {
            status = subset_give_up(recovery, err);
        }
        if (status != STATUS_OK || is_right) {
            break;
        }
        status = recovery_discard(recovery, err);
    }
    return status;
}

enum status recovery_run(struct recovery *recovery, struct err *err)
{
    const bool was_there = file_exists(recovery->dir);
    struct err why;

    if (!place_is_empty(recovery->dir)) {
        return ERR(err, INVALID, "\"%s\" is not empty; specify a new directory", recovery->dir);
    }
    while (make(recovery, err) != STATUS_OK) {
        /* recovery_ask() has entered the directory, and pgBackRest fails in one that is gone. */
        (void)!chdir("/");
        if (recovery_discard(recovery, &why) != STATUS_OK ||
            (!was_there && file_remove_tree(recovery->dir, &why) != STATUS_OK)) {
            (void)ctl_fail(&why);
            return err->status;
        }
        if (recovery_fall_back(recovery, err) != STATUS_OK) {
            return err->status;
        }
    }
    return STATUS_OK;
}
