#include "cli/restore/copy_sys.h"

#include <errno.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "cli/kit/run_sys.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/restore/line.h"
#include "cli/restore/serving_sys.h"
#include "cli/restore/sets_sys.h"
#include "cli/upgrade/carry_sys.h"
#include "cli/upgrade/dirs_sys.h"
#include "cli/upgrade/server_sys.h"
#include "conf/backup.h"
#include "conf/tree_json.h"
#include "pgctl/format/backups_yaml.h"
#include "pgctl/format/settings.h"
#include "pgctl/record.h"

#define OUTPUT_SIZE  65536
#define COMMAND_SIZE (BACKUP_COMMAND_SIZE + (size_t)COPY_TABLESPACES_MAX * 2 * UPGRADE_PATH_SIZE)
#define POLL_SECONDS 0.1
#define TELL_MS      30000
#define LAST_BYTES   ((uint64_t)64 << 20) /* Of a volume stay free for the primary. */
#define PORT_TRIES   100

#define LOG_NAME   "restore.log"
#define NO_HISTORY "# The cluster has used the number of this timeline.\n"

/* What PostgreSQL logs, with lc_messages = C. */
#define LOG_TOO_SHORT   "recovery ended before configured recovery target was reached"
#define LOG_LAST_COMMIT "last completed transaction was at log time "

/* --- Files and programs --- */

static const char *path_of(const struct restore *restore, const char *name)
{
    static char path[UPGRADE_FILE_SIZE];

    (void)snprintf(path, sizeof path, "%s/%s", restore->node.upgrade.new_data, name);
    return path;
}

static enum status put(
    const struct restore *restore, const char *name, const char *text, struct err *err)
{
    return file_replace(path_of(restore, name), text, strlen(text), 0600, err);
}

static enum status remove_all(
    const struct restore *restore, const char *const names[], size_t count, struct err *err)
{
    enum status status = STATUS_OK;

    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        status = file_remove(path_of(restore, names[i]), err);
    }
    return status;
}

/* With exec it ends together with this process. */
static void begin_command(
    const struct restore *restore, const char *data, char *bytes, struct text *command)
{
    text_init(command, bytes, COMMAND_SIZE);
    text_add(command, "exec ");
    backup_add_command(command, &restore->backup, data);
}

static enum status run_command(
    const struct text *command, char *output, size_t size, struct err *err)
{
    if (text_overflowed(command)) {
        return ERR(err, INVALID, "the paths are too long for a command of pgBackRest");
    }
    if (run_program((const char *const[]){"/bin/sh", "-c", command->data, NULL}, output, size) !=
        0) {
        (void)fputs(output, stderr);
        return ERR(err, IO, "pgBackRest has failed or was interrupted");
    }
    return STATUS_OK;
}

/* --- Tablespaces --- */

/* The replay of CREATE TABLESPACE takes its path from the WAL, and nothing can change that. */
static enum status match_tablespace(const struct sets_link *link, void *context, struct err *err)
{
    struct copy_tablespaces *tablespaces = context;

    for (uint32_t i = 0; i < tablespaces->count && link->oid != NULL; i++) {
        if (text_equal(tablespaces->items[i].oid, link->oid)) {
            text_copy_cut(tablespaces->items[i].place, UPGRADE_PATH_SIZE, link->target);
            return STATUS_OK;
        }
    }
    return link->oid == NULL
               ? STATUS_OK
               : ERR(err, REFUSED,
                     "the tablespace in \"%s\" is newer than the backup, so a recovery on this "
                     "machine could overwrite its present files. Choose a time after a later "
                     "backup, run pgBackRest on another machine, or see \"Begin again at a point "
                     "in time\" in the page on backups",
                     link->target);
}

static enum status read_tablespaces(
    const struct node *info, struct copy_tablespaces *tablespaces, struct err *err)
{
    const struct node *backups = info->first == NULL ? NULL : tree_child(info->first, "backup");
    const struct node *list = backups == NULL ? NULL : tree_child(backups->first, "tablespace");

    if (list == NULL) {
        return ERR(
            err, INVALID,
            "pgBackRest does not list the tablespaces of the backup: install a newer one");
    }
    for (const struct node *at = list->first; at != NULL; at = at->next) {
        struct copy_tablespace *item = &tablespaces->items[tablespaces->count];

        if (tablespaces->count++ == COPY_TABLESPACES_MAX) {
            return ERR(
                err, INVALID, "a restore takes at most %d tablespaces", COPY_TABLESPACES_MAX);
        }
        text_copy_cut(item->oid, sizeof item->oid, member_field(at, "oid"));
        text_copy_cut(item->place, sizeof item->place, member_field(at, "destination"));
    }
    return STATUS_OK;
}

enum status copy_find_tablespaces(
    const struct restore *restore, struct copy_tablespaces *tablespaces, struct err *err)
{
    static char output[BACKUPS_JSON_MAX];
    static char bytes[COMMAND_SIZE];
    struct node *info = NULL;
    struct text command;
    enum status status;

    tablespaces->count = 0;
    begin_command(restore, NULL, bytes, &command);
    backup_add_option(&command, "set", restore->facts.label);
    text_add(&command, " --log-level-console=off --log-level-stderr=error --output=json info");
    status = run_command(&command, output, sizeof output, err);
    if (status == STATUS_OK) {
        status = tree_json_parse(&restore->node.ctl->tree, output, strlen(output), &info, err);
    }
    status = status != STATUS_OK ? status : read_tablespaces(info, tablespaces, err);
    return status != STATUS_OK
               ? status
               : sets_each_link(restore->node.upgrade.old_data, match_tablespace, tablespaces, err);
}

/* --- The files of the backup --- */

/* The WAL gets a directory on the volume that the node has for it. */
static enum status link_wal(const struct sets_link *link, void *context, struct err *err)
{
    const struct restore *restore = context;
    char dir[UPGRADE_PATH_SIZE];
    char states[UPGRADE_FILE_SIZE];
    enum status status;

    if (link->oid != NULL) {
        return STATUS_OK;
    }
    sets_name(link->target, RESTORE_NEW, dir);
    (void)snprintf(states, sizeof states, "%s/archive_status", dir);
    status = file_remove_tree(path_of(restore, "pg_wal"), err);
    status =
        status != STATUS_OK ? status : file_replace_by_link(path_of(restore, "pg_wal"), dir, err);
    status = status != STATUS_OK ? status : dirs_make(dir, link->target, err);
    return status != STATUS_OK ? status : dirs_make(states, link->target, err);
}

static enum status move_up(const char *path, const char *name, void *context, struct err *err)
{
    return file_rename(path, path_of(context, name), err);
}

/* pgBackRest's own file may have options for a restore in place. Without them it writes only into
 * empty directories, and only into those that are named here. */
static enum status fetch(struct restore *restore, struct err *err)
{
    static const char options[] =
        " --no-delta --no-link-all --reset-link-map --reset-tablespace-map-all --reset-db-include"
        " --reset-db-exclude --reset-recovery-option --target-timeline=current" BACKUP_QUIET
        " restore";
    static struct copy_tablespaces tablespaces;
    static char bytes[COMMAND_SIZE];
    const struct upgrade *upgrade = &restore->node.upgrade;
    char output[OUTPUT_SIZE];
    char data[UPGRADE_PATH_SIZE];
    struct text command;

    if (copy_find_tablespaces(restore, &tablespaces, err) != STATUS_OK) {
        return err->status;
    }
    /* A copy has its tablespaces in its data directory, which pgBackRest would refuse. */
    sets_name(upgrade->new_data, restore->is_copy ? "/" PRODUCT_NAME ".fetched" : "", data);
    begin_command(restore, data, bytes, &command);
    backup_add_option(&command, "set", restore->facts.label);
    /* A restore empties the spool, which the primary may use. */
    backup_add_option(&command, "spool-path", path_of(restore, "no-spool"));
    for (uint32_t i = 0; i < tablespaces.count; i++) {
        const struct copy_tablespace *item = &tablespaces.items[i];
        char pair[UPGRADE_FILE_SIZE];

        if (restore->is_copy) {
            (void)snprintf(
                pair, sizeof pair, "%s=%s/tablespace-%s", item->oid, upgrade->new_data, item->oid);
        } else {
            (void)snprintf(pair, sizeof pair, "%s=%s" RESTORE_NEW, item->oid, item->place);
        }
        backup_add_option(&command, "tablespace-map", pair);
    }
    text_add(&command, options);
    (void)printf("Restoring the backup into \"%s\"\n", upgrade->new_data);
    (void)fflush(stdout);
    if (run_command(&command, output, sizeof output, err) != STATUS_OK) {
        return err->status;
    }
    if (!restore->is_copy) {
        return sets_each_link(upgrade->old_data, link_wal, restore, err);
    }
    if (dirs_each(data, move_up, restore, err) != STATUS_OK) {
        return err->status;
    }
    return rmdir(data) == 0 ? STATUS_OK
                            : ERR(err, IO, "could not remove \"%s\": %s", data, strerror(errno));
}

/* --- Timelines --- */

static const char *state_of(const struct restore *restore, uint32_t timeline, const char *state)
{
    char name[64];

    (void)snprintf(
        name, sizeof name, "pg_wal/archive_status/%08" PRIX32 ".history.%s", timeline, state);
    return path_of(restore, name);
}

static enum status lend_history(const struct restore *restore, uint32_t timeline, struct err *err)
{
    const struct upgrade *upgrade = &restore->node.upgrade;
    const bool is_later = timeline > restore->facts.line;
    char path[UPGRADE_FILE_SIZE];
    char *lent = NULL;
    enum status status;

    if (is_later && file_exists(state_of(restore, timeline, "ready"))) {
        return ERR(
            err, REFUSED,
            "an undo that broke off has given \"%s\" timeline %" PRIu32 ", and the cluster has "
            "used that number since. Use `restore --to` with the time of the restore",
            upgrade->new_data, timeline);
    }
    serving_history_path(upgrade->new_data, timeline, path);
    if (file_exists(path)) {
        return STATUS_OK;
    }
    status = serving_read_history(upgrade->old_data, timeline, &lent, err);
    if (status == STATUS_NOT_FOUND) {
        return is_later ? file_replace(path, NO_HISTORY, strlen(NO_HISTORY), 0600, err) : STATUS_OK;
    }
    if (status == STATUS_OK) {
        status = file_replace(state_of(restore, timeline, "done"), "", 0, 0600, err);
    }
    status = status != STATUS_OK ? status : file_replace(path, lent, strlen(lent), 0600, err);
    free(lent);
    return status;
}

/* PostgreSQL takes the first number without a history. The archive may lack some, because it is
 * younger than they are, or has failed. */
static enum status lend_histories(const struct restore *restore, struct err *err)
{
    enum status status = STATUS_OK;

    for (uint32_t at = 2; at <= restore->facts.highest && status == STATUS_OK; at++) {
        status = lend_history(restore, at, err);
    }
    return status;
}

static enum status remove_stand_in(const char *path, const char *name, void *none, struct err *err)
{
    char text[sizeof NO_HISTORY];
    struct err other;

    (void)none;
    return text_ends_with(name, ".history") &&
                   file_read(path, text, sizeof text, NULL, &other) == STATUS_OK &&
                   text_equal(text, NO_HISTORY)
               ? file_remove(path, err)
               : STATUS_OK;
}

/* The file waits for the archiver of the cluster, so the archive gets it with the comments. */
static enum status note_left(const struct restore *restore, uint32_t timeline, struct err *err)
{
    const struct upgrade *upgrade = &restore->node.upgrade;
    char path[UPGRADE_FILE_SIZE];
    char *own = NULL;
    char *left = NULL;
    enum status status = serving_read_history(upgrade->new_data, timeline, &own, err);

    if (status == STATUS_OK) {
        status = serving_read_history(upgrade->old_data, restore->facts.timeline, &left, err);
    }
    if (status == STATUS_OK) {
        const size_t size = strlen(own) + strlen(left) + CONF_NAME_MAX + 256;
        char *bytes = malloc(size);
        struct text text;

        ASSERT(bytes != NULL);
        text_init(&text, bytes, size);
        text_add(&text, own);
        line_add_left(&text, left, restore->facts.timeline, restore->facts.left_wall_ms);
        if (text_equal(restore->facts.in, RESTORE_NEW)) {
            line_add_kept(&text, restore->facts.timeline, restore->node.file.conf.name);
        }
        serving_history_path(upgrade->new_data, timeline, path);
        status = file_replace(path, bytes, text.length, 0600, err);
        free(bytes);
    }
    free(own);
    free(left);
    return status;
}

/* --- Its configuration --- */

/* A parameter that this version lacks keeps its default, and so does each one if the node has a
 * mistake in its files. Then the recovery says what it misses. */
static void add_inherited(const struct restore *restore, struct text *conf)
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
    const struct upgrade *upgrade = &restore->node.upgrade;
    char program[UPGRADE_FILE_SIZE];
    char file[UPGRADE_FILE_SIZE];
    char value[4096];

    (void)snprintf(program, sizeof program, "%s/postgres", upgrade->old_programs);
    dirs_config_file(upgrade, false, file);
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        const char *const words[] = {
            "/bin/sh", "-c",     "exec \"$0\" -C \"$1\" -D \"$2\" --config_file=\"$3\" 2>/dev/null",
            program,   names[i], upgrade->old_data,
            file,      NULL};

        if (run_program(words, value, sizeof value) == 0 &&
            !text_equal(value, "minimal\n")) { /* SETTINGS_CLOSED_LINE */
            value[strcspn(value, "\n")] = '\0';
            settings_add(conf, names[i], value);
        }
    }
}

static void add_target(const struct restore *restore, struct text *conf)
{
    char bytes[BACKUP_COMMAND_SIZE];
    struct text value;

    if (restore->facts.label[0] == '\0') {
        text_add(conf, "restore_command = 'false'\nrecovery_target_timeline = 'current'\n");
        return;
    }
    backup_print_wal_command(
        &restore->backup, NULL,
        "--pg1-path=\"$PWD\" --no-archive-async" BACKUP_QUIET " " BACKUP_GET, bytes);
    settings_add(conf, "restore_command", bytes);
    text_init(&value, bytes, sizeof bytes);
    when_format(&restore->to, &value);
    settings_add(conf, "recovery_target_time", bytes);
    text_addf(conf, "recovery_target_timeline = '%" PRIu32 "'\n", restore->facts.line);
    text_add(conf, "recovery_target_action = 'promote'\n");
}

/* The files say it all, so that a later start by hand is as harmless as the first one. */
static enum status configure(const struct restore *restore, struct err *err)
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
    static const char hba[] = "local all all trust\nhost all all 127.0.0.1/32 md5\n";
    static const char *const foreign[] = {
        "standby.signal", RECORD_FILE_NAME, PRODUCT_NAME ".history", LOG_NAME};
    static char bytes[OUTPUT_SIZE];
    struct text conf;
    enum status status = remove_all(restore, foreign, ARRAY_SIZE(foreign), err);

    text_init(&conf, bytes, sizeof bytes);
    text_addf(&conf, "%sport = %" PRIu32 "\n", fixed, restore->port);
    /* With an empty command the files of the new timeline wait for the archiver of the cluster. */
    text_add(
        &conf, restore->is_copy ? "listen_addresses = '127.0.0.1'\narchive_mode = off\n"
                                : "listen_addresses = ''\narchive_mode = on\n");
    add_inherited(restore, &conf);
    add_target(restore, &conf);
    status = status != STATUS_OK ? status : put(restore, "postgresql.auto.conf", "", err);
    status = status != STATUS_OK ? status : put(restore, "postgresql.conf", bytes, err);
    status = status != STATUS_OK ? status : put(restore, "pg_hba.conf", hba, err);
    status = status != STATUS_OK ? status : put(restore, "pg_ident.conf", "", err);
    return status != STATUS_OK ? status : put(restore, "recovery.signal", "", err);
}

enum status copy_find_port(uint32_t *port, bool only_this, struct err *err)
{
    for (uint32_t at = *port; at < *port + (only_this ? 1 : PORT_TRIES); at++) {
        const struct sockaddr_in address = {
            .sin_family = AF_INET,
            .sin_port = htons((uint16_t)at),
            .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
        const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        const int on = 1;
        const bool is_free = setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
                             bind(fd, (const struct sockaddr *)&address, sizeof address) == 0;

        (void)close(fd); /* Nothing was sent. */
        if (is_free) {
            *port = at;
            return STATUS_OK;
        }
    }
    return ERR(err, NOT_FOUND, "port %" PRIu32 " is not free: give another with --port", *port);
}

/* --- The recovery --- */

static const char *read_log(const struct restore *restore, const char *lines)
{
    static char output[OUTPUT_SIZE];
    const char *const words[] = {"tail", "-n", lines, path_of(restore, LOG_NAME), NULL};

    (void)run_program(words, output, sizeof output); /* If it fails, its output says why. */
    return output;
}

/* "" if the recovery has replayed no commit. */
static void find_last_commit(const struct restore *restore, char time[WHEN_SIZE])
{
    const char *at = strstr(read_log(restore, "200"), LOG_LAST_COMMIT);

    at = at == NULL ? "" : at + strlen(LOG_LAST_COMMIT);
    (void)snprintf(time, WHEN_SIZE, "%.*s", (int)strcspn(at, "\n"), at);
}

static enum status explain_end(const struct restore *restore, struct err *err)
{
    char time[WHEN_SIZE];

    (void)fputs(read_log(restore, "8"), stderr);
    if (strstr(read_log(restore, "200"), LOG_TOO_SHORT) == NULL) {
        return ERR(err, IO, "the recovery has failed; the end of its log is above");
    }
    find_last_commit(restore, time);
    return ERR(
        err, NOT_FOUND,
        "the archive does not reach that time. It has %s%s, and the WAL behind that is missing or "
        "cannot be read. Choose an earlier time, or repair the archive",
        time[0] == '\0' ? "no commit after the backup" : "commits up to ", time);
}

static bool is_ready(const struct restore *restore)
{
    char text[4096];
    struct err none;

    return file_read(path_of(restore, "postmaster.pid"), text, sizeof text, NULL, &none) ==
               STATUS_OK &&
           strstr(text, "\nready") != NULL;
}

static enum status await_recovery(const struct restore *restore, struct err *err)
{
    const char *dir = restore->node.upgrade.new_data;
    uint64_t tell_ms = clock_boot_ms() + TELL_MS;

    while (!is_ready(restore)) {
        if (!upgrade_may_run(dir)) {
            return explain_end(restore, err);
        }
        if (restore->facts.label[0] != '\0' &&
            (sets_free_bytes(dir) < LAST_BYTES ||
             sets_free_bytes(path_of(restore, "pg_wal")) < LAST_BYTES)) {
            return ERR(err, FULL, "the recovery was ended, because its disk is nearly full");
        }
        if (clock_boot_ms() >= tell_ms) {
            (void)fputs(read_log(restore, "1"), stdout);
            tell_ms = clock_boot_ms() + TELL_MS;
        }
        if (!prompt_pause(POLL_SECONDS)) {
            return ERR(err, REFUSED, "the recovery was interrupted");
        }
    }
    return STATUS_OK;
}

static enum status recover(const struct restore *restore, struct err *err)
{
    const struct upgrade *upgrade = &restore->node.upgrade;
    char program[UPGRADE_FILE_SIZE];
    char output[OUTPUT_SIZE];

    if (lend_histories(restore, err) != STATUS_OK || configure(restore, err) != STATUS_OK) {
        return err->status;
    }
    (void)snprintf(program, sizeof program, "%s/pg_ctl", upgrade->old_programs);
    /* pg_ctl hands the name of the log to a shell. */
    if (chdir(upgrade->new_data) != 0) {
        return ERR(err, IO, "could not enter \"%s\": %s", upgrade->new_data, strerror(errno));
    }
    if (run_program(
            (const char *const[]){
                program, "start", "--silent", "--timeout=86400", "-D", ".", "-l", LOG_NAME, NULL},
            output, sizeof output) != 0) {
        (void)fputs(file_exists(LOG_NAME) ? "" : output, stderr);
        return explain_end(restore, err);
    }
    return await_recovery(restore, err);
}

/* The daemon must be able to log in, whatever the passwords were at that time. */
static enum status finish(const struct restore *restore, struct err *err)
{
    const struct upgrade *upgrade = &restore->node.upgrade;
    /* The path of a socket must be short. */
    struct server server = {
        .upgrade = upgrade, .major = upgrade->from, .socket_dir = "/proc/self/cwd"};
    struct query *query = NULL;
    enum status status;

    (void)snprintf(server.port, sizeof server.port, "%" PRIu32, restore->port);
    status = server_ask(&server, "template1", restore->facts.roles, &query, err);
    query_close(query);
    if (status != STATUS_OK) {
        err_add_context(err, "the daemon could not log in to these data");
        return status;
    }
    return serving_stop(restore, upgrade->new_data, err);
}

static enum status remove_entry(const char *path, const char *name, void *none, struct err *err)
{
    (void)name;
    (void)none;
    return file_remove_tree(path, err);
}

enum status copy_discard(struct restore *restore, struct err *err)
{
    const char *data = restore->node.upgrade.old_data;
    char dir[UPGRADE_PATH_SIZE];

    sets_name(data, RESTORE_NEW, dir);
    return serving_stop(restore, dir, err) == STATUS_OK ? sets_remove(data, RESTORE_NEW, err)
                                                        : err->status;
}

/* The directory of --into was empty, or did not exist. */
static enum status discard_copy(const struct restore *restore, bool was_there, struct err *err)
{
    const char *dir = restore->node.upgrade.new_data;

    if (serving_stop(restore, dir, err) != STATUS_OK) {
        return err->status;
    }
    return was_there ? dirs_each(dir, remove_entry, NULL, err) : file_remove_tree(dir, err);
}

static enum status make(struct restore *restore, struct err *err)
{
    const char *dir = restore->node.upgrade.new_data;
    char time[WHEN_SIZE];
    enum status status = dirs_make(dir, restore->node.upgrade.old_data, err);

    if (status == STATUS_OK && restore->is_copy && chmod(dir, 0700) != 0) {
        status = ERR(err, IO, "could not set the mode of \"%s\": %s", dir, strerror(errno));
    }
    if (status != STATUS_OK || fetch(restore, err) != STATUS_OK) {
        return err->status;
    }
    (void)printf("Replaying WAL from the archive\n");
    if (recover(restore, err) != STATUS_OK) {
        return err->status;
    }
    find_last_commit(restore, time);
    (void)printf(
        "The last commit of the restored data is %s%s\n",
        time[0] == '\0' ? "in the backup" : "that of ", time);
    if (restore->is_copy) {
        return STATUS_OK;
    }
    return serving_ask_roles(restore, err) == STATUS_OK ? finish(restore, err) : err->status;
}

enum status copy_restore(struct restore *restore, struct err *err)
{
    const bool was_there = file_exists(restore->node.upgrade.new_data);
    struct err why;

    serving_archive(restore);
    if (make(restore, err) == STATUS_OK) {
        return STATUS_OK;
    }
    if (chdir("/") == 0 && (restore->is_copy ? discard_copy(restore, was_there, &why)
                                             : copy_discard(restore, &why)) != STATUS_OK) {
        (void)ctl_fail(&why);
    }
    return err->status;
}

/* --- Ready to serve --- */

static enum status check_timelines(
    const struct restore *restore, uint32_t *timeline, struct err *err)
{
    const struct upgrade *upgrade = &restore->node.upgrade;
    struct controldata coming;
    struct controldata going;

    if (serving_read_control(restore, upgrade->new_data, &coming, err) != STATUS_OK ||
        serving_read_control(restore, upgrade->old_data, &going, err) != STATUS_OK) {
        return err->status;
    }
    *timeline = coming.timeline;
    if (coming.state != CONTROL_STATE_SHUT_DOWN) {
        return ERR(
            err, REFUSED, "the server of \"%s\" has not stopped in order", upgrade->new_data);
    }
    return going.timeline <= restore->facts.timeline && coming.timeline > restore->facts.highest
               ? STATUS_OK
               : ERR(err, REFUSED, "the cluster has begun another timeline meanwhile");
}

/* The files get a new id and no marker. They keep the note that they were left to their users,
 * without which a power cut would end the pause. */
static enum status give_record(const struct restore *restore, struct err *err)
{
    char path[UPGRADE_FILE_SIZE];
    char text[RECORD_TEXT_SIZE];
    struct pg_record going;

    (void)snprintf(path, sizeof path, "%s/" RECORD_FILE_NAME, restore->node.upgrade.old_data);
    if (file_read(path, text, sizeof text, NULL, err) != STATUS_OK ||
        record_parse(text, &going, err) != STATUS_OK) {
        return err->status;
    }
    record_print(
        &(struct pg_record){.data_dir_id = clock_random_u64(), .free_epoch = going.free_epoch},
        text);
    return put(restore, RECORD_FILE_NAME, text, err);
}

enum status copy_seal(struct restore *restore, struct err *err)
{
    static const char *const own[] = {
        "postgresql.conf", "postgresql.auto.conf", "pg_hba.conf", "pg_ident.conf", LOG_NAME};
    const struct upgrade *upgrade = &restore->node.upgrade;
    uint32_t timeline = 0;
    char wal[UPGRADE_FILE_SIZE];
    enum status status = serving_stop(restore, upgrade->new_data, err);

    if (status == STATUS_OK && text_starts_with(restore->facts.in, RESTORE_BEFORE)) {
        status = recover(restore, err);
        status = status != STATUS_OK ? status : finish(restore, err);
    }
    text_copy_cut(wal, sizeof wal, path_of(restore, "pg_wal"));
    status = status != STATUS_OK ? status : check_timelines(restore, &timeline, err);
    status = status != STATUS_OK ? status : dirs_each(wal, remove_stand_in, NULL, err);
    status = status != STATUS_OK ? status : note_left(restore, timeline, err);
    status = status != STATUS_OK ? status : remove_all(restore, own, ARRAY_SIZE(own), err);
    status = status != STATUS_OK ? status : give_record(restore, err);
    return status != STATUS_OK ? status : carry_own_files(upgrade, err);
}
