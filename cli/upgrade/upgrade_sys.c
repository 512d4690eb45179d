#include "cli/upgrade/upgrade_sys.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/file_sys.h"
#include "base/text.h"
#include "cli/run_sys.h"
#include "pgctl/os/programs_sys.h"
#include "pgctl/sql/session.h"
#include "pgctl/version.h"

#define OUTPUT_SIZE    65536
#define OPTION_SIZE    (UPGRADE_PATH_SIZE + 32)
#define HBA_FILE_BYTES ((size_t)1 << 24)
#define STOP_TRIES     600 /* A minute. */

/* --- Programs --- */

static enum status run(
    const char *dir, const char *const arguments[], char output[OUTPUT_SIZE], struct err *err)
{
    const char *words[16] = {NULL};
    char program[OPTION_SIZE];

    (void)snprintf(program, sizeof program, "%s/%s", dir, arguments[0]);
    words[0] = program;
    for (size_t i = 1; arguments[i] != NULL && i < ARRAY_SIZE(words) - 1; i++) {
        words[i] = arguments[i];
    }
    if (run_program(words, output, OUTPUT_SIZE) != 0) {
        (void)fputs(output, stderr);
        return ERR(err, REFUSED, "%s failed", program);
    }
    return STATUS_OK;
}

/* Line 4 of the file has the port, and line 5 the directory of the socket. */
static enum status find_server(const struct upgrade *upgrade, struct err *err)
{
    char path[OPTION_SIZE];
    char text[4096];
    char *lines[5];
    char *at = text;
    enum status status;

    (void)snprintf(path, sizeof path, "%s/postmaster.pid", upgrade->old_data);
    status = file_read(path, text, sizeof text, NULL, err);
    if (status != STATUS_OK) {
        return status;
    }
    for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
        lines[i] = strsep(&at, "\n");
        if (lines[i] == NULL) {
            return ERR(err, INVALID, "\"%s\" does not say where PostgreSQL listens", path);
        }
    }
    if (setenv("PGPORT", lines[3], 1) != 0 || setenv("PGHOST", lines[4], 1) != 0 ||
        setenv("PGUSER", upgrade->user, 1) != 0 ||
        (upgrade->password != NULL && setenv("PGPASSWORD", upgrade->password, 1) != 0)) {
        return ERR(err, IO, "out of memory");
    }
    return STATUS_OK;
}

/* The fields of the rows are lines. What the owner of the database has set there has no effect. */
static enum status ask(
    const struct upgrade *upgrade, const char *database, const char *sql, char output[OUTPUT_SIZE],
    struct err *err)
{
    const struct session session = {.server_major = upgrade->from, .is_superuser = true};
    char options[SESSION_OPTIONS_SIZE];
    enum status status;
    struct text text;

    text_init(&text, options, sizeof options);
    session_add_options(&session, &text);
    /* In an option, a name with "=" would be taken for a whole connection string. */
    if (setenv("PGDATABASE", database, 1) != 0 || setenv("PGOPTIONS", options, 1) != 0) {
        return ERR(err, IO, "out of memory");
    }
    status =
        run(upgrade->old_programs,
            (const char *const[]){
                "psql", "-XAtqw", "-F", "\n", "-v", "ON_ERROR_STOP=1", "-c", sql, NULL},
            output, err);
    (void)setenv("PGOPTIONS", "-c role=none", 1); /* pg_upgrade sets what else it needs. */
    if (status != STATUS_OK && strstr(output, "no pg_hba.conf entry") != NULL) {
        return ERR(
            err, REFUSED,
            "pg_upgrade connects through the Unix socket, and pg_hba.conf does not allow it; add "
            "\"local all %s %s\" to postgresql.pg_hba with `pgbatonctl edit-config`",
            upgrade->user, upgrade->password == NULL ? "peer" : "scram-sha-256");
    }
    return status;
}

/* --- The new directory --- */

/* Without a directory of that version in the path, the version is added to its end. */
static void name_new_data(struct upgrade *upgrade)
{
    char version[16];
    const char *at;

    (void)snprintf(version, sizeof version, "/%u/", upgrade->from);
    at = strstr(upgrade->old_data, version);
    if (at == NULL) {
        (void)snprintf(
            upgrade->new_data, sizeof upgrade->new_data, "%.1000s-%u", upgrade->old_data,
            upgrade->to);
        return;
    }
    (void)snprintf(
        upgrade->new_data, sizeof upgrade->new_data, "%.*s/%u/%s", (int)(at - upgrade->old_data),
        upgrade->old_data, upgrade->to, at + strlen(version));
}

static enum status check_programs(const struct upgrade *upgrade, struct err *err)
{
    char output[OUTPUT_SIZE];
    char version[64];
    enum status status;

    if (!programs_are_in(upgrade->new_programs, "pg_upgrade")) {
        return ERR(
            err, NOT_FOUND,
            "there is no pg_upgrade in \"%s\"; install PostgreSQL %u, or correct "
            "--bin-dir",
            upgrade->new_programs, upgrade->to);
    }
    status = run(
        upgrade->new_programs, (const char *const[]){"postgres", "--version", NULL}, output, err);
    (void)snprintf(version, sizeof version, "(PostgreSQL) %u", upgrade->to);
    if (status == STATUS_OK && strstr(output, version) == NULL) {
        return ERR(
            err, INVALID, "\"%s\" has another version: %.*s", upgrade->new_programs,
            (int)strcspn(output, "\n"), output);
    }
    return status;
}

uint32_t upgrade_read_version(const char *data)
{
    char path[OPTION_SIZE];
    char version[32];
    struct err err;

    (void)snprintf(path, sizeof path, "%s/PG_VERSION", data);
    return file_read(path, version, sizeof version, NULL, &err) == STATUS_OK
               ? (uint32_t)strtoul(version, NULL, 10)
               : 0;
}

enum status upgrade_find_again(
    const struct conf_postgresql *conf, const struct conf_postgresql *now, uint32_t to,
    struct upgrade *upgrade, struct err *err)
{
    *upgrade = (struct upgrade){
        .from = upgrade_read_version(conf->data_dir),
        .to = to,
        .user = conf->superuser.username,
        .password = conf->superuser.password};
    text_copy_cut(upgrade->old_data, sizeof upgrade->old_data, conf->data_dir);
    text_copy_cut(upgrade->new_data, sizeof upgrade->new_data, now->data_dir);
    text_copy_cut(upgrade->new_programs, sizeof upgrade->new_programs, now->bin_dir);
    if (conf->bin_dir != NULL) {
        text_copy_cut(upgrade->old_programs, sizeof upgrade->old_programs, conf->bin_dir);
    } else if (!programs_find(
                   "postgres", "", "", upgrade->from, upgrade->old_programs,
                   sizeof upgrade->old_programs)) {
        upgrade->old_programs[0] = '\0'; /* Then no server runs that has to be stopped. */
    }
    return check_programs(upgrade, err);
}

enum status upgrade_find(
    const struct conf_postgresql *conf, uint32_t to, const char *new_programs, const char *new_data,
    struct upgrade *upgrade, struct err *err)
{
    char path[OPTION_SIZE];
    char version[32];
    enum status status;

    *upgrade = (struct upgrade){
        .to = to, .user = conf->superuser.username, .password = conf->superuser.password};
    text_copy_cut(upgrade->old_data, sizeof upgrade->old_data, conf->data_dir);
    (void)snprintf(path, sizeof path, "%s/PG_VERSION", conf->data_dir);
    status = file_read(path, version, sizeof version, NULL, err);
    if (status != STATUS_OK) {
        return status;
    }
    upgrade->from = (uint32_t)strtoul(version, NULL, 10);
    if (to <= upgrade->from) {
        return ERR(
            err, INVALID, "the data are of version %u; --to names a newer one", upgrade->from);
    }
    (void)snprintf(path, sizeof path, "%s/postgresql.conf", conf->data_dir);
    if (!file_exists(path)) {
        return ERR(
            err, INVALID,
            "the configuration of PostgreSQL is not in \"%s\"; run pg_upgrade by hand",
            conf->data_dir);
    }
    if (conf->bin_dir != NULL) {
        text_copy_cut(upgrade->old_programs, sizeof upgrade->old_programs, conf->bin_dir);
    } else if (!programs_find(
                   "postgres", "", "", upgrade->from, upgrade->old_programs,
                   sizeof upgrade->old_programs)) {
        return ERR(err, NOT_FOUND, "the programs of PostgreSQL %u are missing", upgrade->from);
    }
    if (new_programs != NULL) {
        text_copy_cut(upgrade->new_programs, sizeof upgrade->new_programs, new_programs);
    } else if (!programs_find(
                   "postgres", "", "", to, upgrade->new_programs, sizeof upgrade->new_programs)) {
        return ERR(err, NOT_FOUND, "install PostgreSQL %u, or say where it is: --bin-dir", to);
    }
    if (new_data != NULL) {
        text_copy_cut(upgrade->new_data, sizeof upgrade->new_data, new_data);
    } else {
        name_new_data(upgrade);
    }
    return check_programs(upgrade, err);
}

/* --- pg_upgrade --- */

static enum status run_pg_upgrade(
    const struct upgrade *upgrade, const char *last_option, struct err *err)
{
    char output[OUTPUT_SIZE];
    char options[4][OPTION_SIZE];

    (void)snprintf(options[0], OPTION_SIZE, "--old-bindir=%s", upgrade->old_programs);
    (void)snprintf(options[1], OPTION_SIZE, "--new-bindir=%s", upgrade->new_programs);
    (void)snprintf(options[2], OPTION_SIZE, "--old-datadir=%s", upgrade->old_data);
    (void)snprintf(options[3], OPTION_SIZE, "--new-datadir=%s", upgrade->new_data);
    return run(
        upgrade->new_programs,
        (const char *const[]){
            "pg_upgrade", options[0], options[1], options[2], options[3], "--link", last_option,
            NULL},
        output, err);
}

/* What pg_upgrade does not take over, and what it wants to be the same. */
static enum status run_initdb(const struct upgrade *upgrade, struct err *err)
{
    static const char sql[] =
        "SELECT pg_encoding_to_char(encoding), datcollate, datctype,"
        " current_setting('lc_messages'), current_setting('lc_monetary'),"
        " current_setting('lc_numeric'), current_setting('lc_time'),"
        " (SELECT setting::bigint / 1048576 FROM pg_settings WHERE name = 'wal_segment_size'),"
        " current_setting('data_checksums'), current_setting('data_directory_mode')"
        " FROM pg_database WHERE datname = 'template0'";
    static const char *const names[] = {
        "--encoding",    "--lc-collate", "--lc-ctype", "--lc-messages",
        "--lc-monetary", "--lc-numeric", "--lc-time",  "--wal-segsize",
    };
    char output[OUTPUT_SIZE];
    char options[ARRAY_SIZE(names) + 1][OPTION_SIZE];
    const char *words[ARRAY_SIZE(names) + 6] = {"initdb", "--no-sync"};
    size_t count = 2;
    char *at = output;
    enum status status = ask(upgrade, "template1", sql, output, err);

    if (status != STATUS_OK) {
        return status;
    }
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        (void)snprintf(options[i], OPTION_SIZE, "%s=%s", names[i], strsep(&at, "\n"));
        words[count++] = options[i];
    }
    if (text_equal(strsep(&at, "\n"), "on")) {
        words[count++] = "--data-checksums";
    } else if (pg_has_checksums_by_default(upgrade->to)) {
        words[count++] = "--no-data-checksums";
    }
    if (text_equal(strsep(&at, "\n"), "0750")) {
        words[count++] = "--allow-group-access";
    }
    (void)snprintf(options[ARRAY_SIZE(names)], OPTION_SIZE, "--pgdata=%s", upgrade->new_data);
    words[count] = options[ARRAY_SIZE(names)];
    return run(upgrade->new_programs, words, output, err);
}

/*
 * The daemon has taken a right from everybody in the databases of older versions. Since 17 the
 * function has other parameters, and pg_upgrade would fail half way because it does not find the
 * old one.
 */
enum status upgrade_smooth(const struct upgrade *upgrade, struct err *err)
{
    static const char grant[] =
        "GRANT EXECUTE ON FUNCTION pg_catalog.pg_logical_emit_message(boolean, text, text),"
        " pg_catalog.pg_logical_emit_message(boolean, text, bytea) TO PUBLIC";
    char databases[OUTPUT_SIZE];
    char output[OUTPUT_SIZE];
    char *at = databases;
    const char *name;
    enum status status = find_server(upgrade, err);

    if (pg_flushes_messages(upgrade->from) || !pg_flushes_messages(upgrade->to)) {
        return status;
    }
    if (status == STATUS_OK) {
        status =
            ask(upgrade, "template1", "SELECT datname FROM pg_database WHERE datallowconn",
                databases, err);
    }
    while (status == STATUS_OK && (name = strsep(&at, "\n")) != NULL && name[0] != '\0') {
        status = ask(upgrade, name, grant, output, err);
    }
    return status;
}

/* It writes files into the directory in which it runs, and has its sockets there. */
static enum status enter_parent(const struct upgrade *upgrade, struct err *err)
{
    char parent[UPGRADE_PATH_SIZE];
    char *end;
    enum status status;

    text_copy_cut(parent, sizeof parent, upgrade->new_data);
    end = strrchr(parent, '/');
    if (upgrade->new_data[0] != '/' || end == parent) {
        return ERR(err, INVALID, "--data-dir \"%s\": give a whole path", upgrade->new_data);
    }
    *end = '\0';
    status = file_make_dirs(parent, 0700, err);
    if (status == STATUS_OK && chdir(parent) != 0) {
        return ERR(err, IO, "could not enter \"%s\": %s", parent, strerror(errno));
    }
    return status;
}

/* pg_upgrade finds such a name only when the cluster has stopped, and does not say which it is. Who
 * may create databases may choose it. */
static enum status check_names(const struct upgrade *upgrade, struct err *err)
{
    static const char sql[] =
        "SELECT pg_catalog.translate(datname, E'\\n\\r', '**') FROM pg_catalog.pg_database"
        " WHERE datname OPERATOR(pg_catalog.~) E'[\\n\\r]' LIMIT 1";
    char output[OUTPUT_SIZE] = "";
    const enum status status = ask(upgrade, "template1", sql, output, err);

    if (status != STATUS_OK || output[0] == '\0') {
        return status;
    }
    output[strcspn(output, "\n")] = '\0';
    text_flatten(output);
    return ERR(
        err, INVALID,
        "pg_upgrade cannot take over a database with a line feed in its name: rename or drop "
        "\"%.80s\", where each * may be one",
        output);
}

/* The daemon would make a new slot of that name, and the subscriber would not notice the gap. */
static enum status check_slots(const struct upgrade *upgrade, struct err *err)
{
    static const char sql[] = "SELECT slot_name FROM pg_catalog.pg_replication_slots"
                              " WHERE plugin IS NOT NULL AND NOT temporary LIMIT 1";
    char output[OUTPUT_SIZE] = "";
    const enum status status = ask(upgrade, "template1", sql, output, err);

    if (status != STATUS_OK || output[0] == '\0') {
        return status;
    }
    return ERR(
        err, INVALID,
        "an upgrade loses the logical slot \"%.*s\", and its subscriber would miss changes: stop "
        "the writers, let it catch up, take it out of `slots` and drop it; make it again "
        "afterwards",
        (int)strcspn(output, "\n"), output);
}

/* They are not copied, because a parameter that the new version lacks would keep it down. */
static enum status tell_altered(const struct upgrade *upgrade, struct err *err)
{
    static const char sql[] =
        "SELECT pg_catalog.string_agg(name, ', ') FROM pg_catalog.pg_file_settings"
        " WHERE sourcefile OPERATOR(pg_catalog.~) 'postgresql[.]auto[.]conf$'";
    char output[OUTPUT_SIZE] = "";
    const enum status status = ask(upgrade, "template1", sql, output, err);

    if (status == STATUS_OK && strcspn(output, "\n") > 0) {
        (void)printf(
            "What ALTER SYSTEM has set is left behind. Put it into postgresql.parameters first: %s",
            output);
    }
    return status;
}

enum status upgrade_prepare(const struct upgrade *upgrade, struct err *err)
{
    enum status status;

    if (file_exists(upgrade->new_data)) {
        return ERR(
            err, INVALID, "\"%s\" exists already; remove it, or name another directory: --data-dir",
            upgrade->new_data);
    }
    status = enter_parent(upgrade, err);
    status = status != STATUS_OK ? status : find_server(upgrade, err);
    status = status != STATUS_OK ? status : check_names(upgrade, err);
    status = status != STATUS_OK ? status : check_slots(upgrade, err);
    status = status != STATUS_OK ? status : tell_altered(upgrade, err);
    status = status != STATUS_OK ? status : run_initdb(upgrade, err);
    return status != STATUS_OK ? status : run_pg_upgrade(upgrade, "--check", err);
}

/* Who may log in stays as it was. */
static enum status copy_file(const struct upgrade *upgrade, const char *name, struct err *err)
{
    char path[OPTION_SIZE];
    char *text = NULL;
    size_t length = 0;
    enum status status;

    (void)snprintf(path, sizeof path, "%s/%s", upgrade->old_data, name);
    status = file_read_alloc(path, HBA_FILE_BYTES, &text, &length, err);
    if (status == STATUS_OK) {
        (void)snprintf(path, sizeof path, "%s/%s", upgrade->new_data, name);
        status = file_replace(path, text, length, 0600, err);
        free(text);
    }
    return status;
}

static enum status stop(const char *programs, const char *dir, struct err *err)
{
    char output[OUTPUT_SIZE];
    char data[OPTION_SIZE];
    char pid[OPTION_SIZE];

    (void)snprintf(pid, sizeof pid, "%s/postmaster.pid", dir);
    (void)snprintf(data, sizeof data, "--pgdata=%s", dir);
    return !file_exists(pid)
               ? STATUS_OK
               : run(programs,
                     (const char *const[]){"pg_ctl", "stop", "--mode=fast", "--silent", data, NULL},
                     output, err);
}

enum status upgrade_stop(const struct upgrade *upgrade, struct err *err)
{
    const enum status status = stop(upgrade->old_programs, upgrade->old_data, err);

    return status == STATUS_OK ? stop(upgrade->new_programs, upgrade->new_data, err) : status;
}

/* The server of this directory, if pg_upgrade has started it, which it does with the option -b. */
static pid_t find_left_server(const char *data)
{
    char path[OPTION_SIZE];
    char text[4096];
    size_t length = 0;
    bool has_option = false;
    bool has_data = false;
    struct err err;
    pid_t pid;

    (void)snprintf(path, sizeof path, "%s/postmaster.pid", data);
    if (file_read(path, text, sizeof text, NULL, &err) != STATUS_OK) {
        return 0;
    }
    pid = (pid_t)strtol(text, NULL, 10);
    (void)snprintf(path, sizeof path, "/proc/%ld/cmdline", (long)pid);
    if (pid <= 0 || file_read(path, text, sizeof text, &length, &err) != STATUS_OK) {
        return 0; /* It was there before a power cut. */
    }
    for (const char *at = text; at < text + length; at += strlen(at) + 1) {
        has_option = has_option || text_equal(at, "-b");
        has_data = has_data || text_equal(at, data);
    }
    return has_option && has_data ? pid : 0;
}

enum status upgrade_end_servers(const struct upgrade *upgrade, struct err *err)
{
    const char *const dirs[] = {upgrade->old_data, upgrade->new_data};
    const struct timespec pause = {.tv_nsec = 100000000};

    for (size_t i = 0; i < ARRAY_SIZE(dirs); i++) {
        const pid_t pid = find_left_server(dirs[i]);

        if (pid != 0 && kill(pid, SIGINT) != 0 && errno != ESRCH) {
            return ERR(err, IO, "could not stop the server with pid %ld", (long)pid);
        }
        for (int tries = 0; pid != 0 && find_left_server(dirs[i]) == pid; tries++) {
            if (tries == STOP_TRIES) {
                return ERR(err, TIMEOUT, "the server with pid %ld does not stop", (long)pid);
            }
            (void)nanosleep(&pause, NULL);
        }
    }
    return STATUS_OK;
}

enum status upgrade_run(const struct upgrade *upgrade, struct err *err)
{
    enum status status = enter_parent(upgrade, err);

    status = status != STATUS_OK ? status : run_pg_upgrade(upgrade, NULL, err);
    (void)unlink("delete_old_cluster.sh"); /* After the way back it would delete all data. */
    status = status != STATUS_OK ? status : copy_file(upgrade, "pg_hba.conf", err);
    return status != STATUS_OK ? status : copy_file(upgrade, "pg_ident.conf", err);
}

/* --- The way back --- */

static void away_path(const struct upgrade *upgrade, char path[OPTION_SIZE])
{
    (void)snprintf(path, OPTION_SIZE, "%s/global/pg_control.old", upgrade->old_data);
}

bool upgrade_has_run(const struct upgrade *upgrade)
{
    char away[OPTION_SIZE];

    away_path(upgrade, away);
    return file_exists(away);
}

bool upgrade_is_whole(const struct upgrade *upgrade)
{
    char path[OPTION_SIZE];

    (void)snprintf(path, sizeof path, "%s/global/pg_control", upgrade->old_data);
    return file_exists(path);
}

/* If a node goes on too early, it meets the old cluster, and gets a copy of the old version. */
bool upgrade_is_in_use(const struct upgrade *upgrade)
{
    char path[OPTION_SIZE];

    (void)snprintf(path, sizeof path, "%s/pgbaton.record", upgrade->new_data);
    return upgrade_read_version(upgrade->new_data) == upgrade->to && file_exists(path);
}

/* pg_upgrade renames the control file before it links the others. */
enum status upgrade_undo(const struct upgrade *upgrade, struct err *err)
{
    char away[OPTION_SIZE];
    char path[OPTION_SIZE];

    (void)snprintf(path, sizeof path, "%s/global/pg_control", upgrade->old_data);
    away_path(upgrade, away);
    return file_rename(away, path, err);
}

enum status upgrade_remove(const struct upgrade *upgrade, struct err *err)
{
    return file_remove_tree(upgrade->new_data, err);
}
