#include "cli/upgrade/upgrade_sys.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/file_sys.h"
#include "base/path.h"
#include "base/text.h"
#include "cli/kit/await.h"
#include "cli/kit/installed_sys.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/upgrade/consumers_sys.h"
#include "cli/upgrade/dirs_sys.h"
#include "cli/upgrade/slots_sys.h"
#include "cli/upgrade/survey_sys.h"
#include "pgctl/format/settings.h"
#include "pgctl/os/programs_sys.h"
#include "pgctl/sql/session.h"
#include "pgctl/version.h"
#include "pgfiles/postmaster_pid.h"

#define OUTPUT_SIZE   65536
#define TIMELINE_STEP 1000
#define WORDS_MAX     16
#define STOP_SECONDS  3600 /* A stop has a checkpoint. */
#define POLL_MS       100

/* --- Programs --- */

static char output[OUTPUT_SIZE]; /* Of the last program. */

enum status upgrade_run_program(const char *const argv[], struct err *err)
{
    struct text text;

    text_init(&text, output, OUTPUT_SIZE);
    if (run_process(&(struct run){.argv = argv, .output = &text}, err) != 0) {
        (void)fputs(output, stderr);
        return err->status = STATUS_REFUSED;
    }
    return STATUS_OK;
}

static enum status check_programs(const struct upgrade *upgrade, struct err *err)
{
    enum status status;

    if (!programs_are_in(upgrade->new_programs, "pg_upgrade")) {
        return ERR(
            err, NOT_FOUND,
            "there is no pg_upgrade in \"%s\"; install PostgreSQL %u, or correct "
            "--bin-dir",
            upgrade->new_programs, upgrade->to);
    }
    status = upgrade_run_program(
        (const char *[]){DIRS_PATH("%s/postgres", upgrade->new_programs), "--version", NULL}, err);
    if (status == STATUS_OK && strstr(output, DIRS_PATH("(PostgreSQL) %u", upgrade->to)) == NULL) {
        return ERR(
            err, INVALID, "\"%s\" contains a different version: %.*s", upgrade->new_programs,
            (int)strcspn(output, "\n"), output);
    }
    return status;
}

void upgrade_find_old(const struct conf_postgresql *conf, struct upgrade *upgrade)
{
    *upgrade = (struct upgrade){
        .from = server_read_version(conf->data_dir),
        .user = conf->superuser.username,
        .password = conf->superuser.password};
    text_copy_cut(upgrade->old_data, sizeof upgrade->old_data, conf->data_dir);
    (void)this_node_find_programs(conf, upgrade->from, upgrade->old_programs);
}

enum status upgrade_find_again(
    const struct conf_postgresql *now, struct upgrade *upgrade, struct err *err)
{
    text_copy_cut(upgrade->new_data, sizeof upgrade->new_data, now->data_dir);
    text_copy_cut(upgrade->new_programs, sizeof upgrade->new_programs, now->bin_dir);
    if (!text_equal(now->config_dir, now->data_dir)) {
        text_copy_cut(upgrade->new_config, sizeof upgrade->new_config, now->config_dir);
    }
    return check_programs(upgrade, err);
}

enum status upgrade_find(
    const char *new_programs, const char *new_data, struct upgrade *upgrade, struct err *err)
{
    if (upgrade->from == 0) {
        return ERR(
            err, NOT_FOUND,
            "could not read \"%s/PG_VERSION\": run this command as root, on a node that has data",
            upgrade->old_data);
    }
    if (upgrade->to <= upgrade->from) {
        return ERR(
            err, INVALID, "the data are from version %u; specify a newer version with --to",
            upgrade->from);
    }
    if (upgrade->old_programs[0] == '\0') {
        return ERR(err, NOT_FOUND, "the PostgreSQL %u binaries are missing", upgrade->from);
    }
    if (new_programs != NULL && new_programs[0] != '/') {
        return ERR(err, INVALID, "--bin-dir \"%s\": specify an absolute path", new_programs);
    }
    if (new_programs != NULL) {
        text_copy_cut(upgrade->new_programs, sizeof upgrade->new_programs, new_programs);
    } else if (!installed_find(upgrade->to, upgrade->new_programs, sizeof upgrade->new_programs)) {
        return ERR(
            err, NOT_FOUND, "install PostgreSQL %u, or specify its location with --bin-dir",
            upgrade->to);
    }
    dirs_copy_path(upgrade->new_data, new_data == NULL ? "" : new_data);
    return check_programs(upgrade, err);
}

/* --- pg_upgrade --- */

enum status upgrade_ask(const struct upgrade *upgrade, struct upgrade_facts *facts, struct err *err)
{
    static const char sql[] =
        "SELECT rolname, current_setting('archive_mode') <> 'off' OR "
        "current_setting('restore_command') <> '',"
        " left(pg_walfile_name(pg_current_wal_lsn()), 8) FROM pg_authid WHERE oid = 10";
    struct query *query = NULL;
    const enum status status = survey_ask(upgrade, sql, &query, err);

    if (status == STATUS_OK) {
        const uint32_t timeline = (uint32_t)strtoul(query_value(query, 0, 2), NULL, 16);

        text_copy_cut(facts->first_user, sizeof facts->first_user, query_value(query, 0, 0));
        facts->timeline =
            text_equal(query_value(query, 0, 1), "t")
                ? ((timeline + TIMELINE_STEP / 2) / TIMELINE_STEP + 1) * TIMELINE_STEP + 1
                : 0;
    }
    query_close(query);
    return status;
}

/*
 * `old_data` is the directory, or its shadow. When pg_upgrade starts the old server, only our user
 * can open its socket. So that server trusts everybody, by the file that initdb has written.
 */
static enum status run_pg_upgrade(
    const struct upgrade *upgrade, const struct upgrade_facts *facts, const char *old_data,
    const char *last_option, struct err *err)
{
    char config[UPGRADE_FILE_SIZE];
    char server[4 * UPGRADE_FILE_SIZE];
    const bool has_password =
        upgrade->password != NULL && text_equal(facts->first_user, upgrade->user);
    char options[SESSION_OPTIONS_SIZE];
    struct text text;
    enum status status;

    /* pg_upgrade sets what else it needs. It sends the hash of each role's password to the new
     * server, whose statistics of statements outlast a stop. That server has only limits that the
     * old one knows too. */
    text_init(&text, options, sizeof options);
    text_add(&text, "-c role=none -c pg_stat_statements.track=none");
    session_add_limits(
        &(struct session){.server_major = upgrade->from, .is_superuser = true}, &text);
    if (setenv("PGOPTIONS", options, 1) != 0 || unsetenv("PGHOST") != 0 ||
        (has_password && setenv("PGPASSWORD", upgrade->password, 1) != 0)) {
        return ERR(err, IO, "out of memory");
    }
    dirs_config_file(upgrade, false, config);
    (void)snprintf(
        server, sizeof server,
        "--old-options=-c config_file='%s' -c data_directory='%s' -c hba_file='%s/pg_hba.conf'",
        config, upgrade->old_data, upgrade->new_data);
    status = upgrade_run_program(
        (const char *[]){
            DIRS_PATH("%s/pg_upgrade", upgrade->new_programs), "-b", upgrade->old_programs, "-B",
            upgrade->new_programs, "-d", old_data, "-D", upgrade->new_data, "-U", facts->first_user,
            server, "--link", last_option, NULL},
        err);
    if (status != STATUS_OK && !text_equal(facts->first_user, upgrade->user)) {
        err_add_context(
            err,
            "the role \"%s\", which initdb created, must be able to log in through the Unix socket "
            "without a password",
            facts->first_user);
    }
    return status;
}

/* What pg_upgrade does not take over, and what it wants to be the same. */
static enum status run_initdb(
    const struct upgrade *upgrade, const struct upgrade_facts *facts, struct err *err)
{
    const char *sql = DIRS_PATH(
        "SELECT concat('--encoding=', pg_encoding_to_char(encoding)),"
        " concat('--lc-collate=', datcollate), concat('--lc-ctype=', datctype),"
        " concat('--wal-segsize=', pg_size_bytes(current_setting('wal_segment_size')) / 1048576),"
        " CASE current_setting('data_checksums') WHEN 'on' THEN '--data-checksums' ELSE %s END,"
        " CASE current_setting('data_directory_mode') WHEN '0750' THEN '--allow-group-access' END"
        " FROM pg_database WHERE datname = 'template0'",
        pg_has_checksums_by_default(upgrade->to) ? "'--no-data-checksums'" : "NULL");
    struct query *query = NULL;
    enum status status = survey_ask(upgrade, sql, &query, err);

    if (status == STATUS_OK) {
        const char *words[WORDS_MAX] = {
            DIRS_PATH("%s/initdb", upgrade->new_programs),
            "--no-sync",
            "--auth=trust",
            "--pgdata",
            upgrade->new_data,
            "--username",
            facts->first_user};
        size_t count = 7;

        for (uint32_t i = 0; i < query_column_count(query); i++) {
            words[count] = query_value(query, 0, i);
            count += words[count] != NULL;
        }
        if (upgrade->new_wal[0] != '\0') {
            words[count++] = "--waldir";
            words[count] = upgrade->new_wal;
            status = dirs_make(upgrade->new_wal, upgrade->old_wal, err);
        }
        status = status != STATUS_OK ? status : upgrade_run_program(words, err);
    }
    query_close(query);
    return status;
}

/* The servers that pg_upgrade starts need these to make the schema and the slots. The others could
 * only do harm there, such as an archive_command. */
static enum status put_parameters(const struct upgrade *upgrade, struct err *err)
{
    static const char sql[] =
        "SELECT name, setting FROM pg_settings WHERE source <> 'default' AND name IN"
        " ('shared_preload_libraries', 'dynamic_library_path', 'max_locks_per_transaction',"
        " 'max_connections', 'max_prepared_transactions', 'max_worker_processes',"
        " 'track_commit_timestamp', 'dynamic_shared_memory_type', 'wal_level',"
        " 'max_replication_slots', 'output_plugin_libraries')";
    char lines[OUTPUT_SIZE];
    char moved[OUTPUT_SIZE];
    struct query *query = NULL;
    struct moves moves;
    struct text text;
    const enum status status = survey_ask(upgrade, sql, &query, err);

    text_init(&text, lines, sizeof lines);
    for (uint32_t i = 0; status == STATUS_OK && i < query_row_count(query); i++) {
        settings_add(&text, query_value(query, i, 0), query_value(query, i, 1));
    }
    query_close(query);
    dirs_moves(upgrade, false, &moves);
    text_init(&text, moved, sizeof moved);
    moves_apply(&moves, lines, &text);
    return status != STATUS_OK ? status
                               : file_replace(
                                     DIRS_PATH("%s/postgresql.auto.conf", upgrade->new_data), moved,
                                     text.length, 0600, err);
}

/* It writes files into the directory in which it runs, and has its sockets there. */
static enum status enter_parent(const struct upgrade *upgrade, struct err *err)
{
    const char *parent = DIRS_PATH("%s/..", upgrade->new_data);

    return chdir(parent) == 0
               ? STATUS_OK
               : ERR(err, IO, "could not change to directory \"%s\": %s", parent, strerror(errno));
}

static enum status link_entry(const char *path, const char *name, void *context, struct err *err)
{
    return file_replace_by_link(DIRS_PATH("%s/%s", (const char *)context, name), path, err);
}

/* The shadow's postmaster.pid gets the absolute path of the socket. */
static enum status write_pid_file(const char *socket_dir, const char *shadow, struct err *err)
{
    const char *path = DIRS_PATH("%s/postmaster.pid", shadow);
    char lines[4096];
    char changed[sizeof lines + UPGRADE_FILE_SIZE];
    struct text text;

    if (file_read(path, lines, sizeof lines, NULL, err) != STATUS_OK) {
        return err->status;
    }
    text_init(&text, changed, sizeof changed);
    postmaster_pid_replace_socket_dir(lines, socket_dir, &text);
    text_add(&text, "\n"); /* The last line has an end, even if the server's has none yet. */
    return file_replace(path, changed, text.length, 0600, err);
}

/* pg_upgrade takes a socket directory such as "." for the name of a host. So it gets a shadow of
 * the data directory, which consists of links and says it better. */
static enum status run_check(
    const struct upgrade *upgrade, const struct upgrade_facts *facts, struct err *err)
{
    char shadow[UPGRADE_PATH_SIZE + 8];
    struct postmaster postmaster;
    struct err why;
    enum status status;

    if (server_read_pid(upgrade->old_data, &postmaster, &why) != STATUS_OK ||
        !postmaster.has_relative_socket) {
        return run_pg_upgrade(upgrade, facts, upgrade->old_data, "--check", err);
    }
    path_print(shadow, sizeof shadow, "%s/shadow", upgrade->new_data);
    status = file_make_dirs(shadow, 0700, err);
    status = status != STATUS_OK ? status : dirs_each(upgrade->old_data, link_entry, shadow, err);
    status = status != STATUS_OK ? status : write_pid_file(postmaster.socket_dir, shadow, err);
    status = status != STATUS_OK ? status : run_pg_upgrade(upgrade, facts, shadow, "--check", err);
    return file_remove_tree(shadow, status == STATUS_OK ? err : &why) == STATUS_OK ||
                   status != STATUS_OK
               ? status
               : err->status;
}

enum status upgrade_make_new(const struct upgrade *upgrade, struct err *err)
{
    struct upgrade_facts facts;
    enum status status = upgrade_ask(upgrade, &facts, err);

    status = status != STATUS_OK ? status : dirs_make(upgrade->new_data, upgrade->old_data, err);
    status = status != STATUS_OK ? status : enter_parent(upgrade, err);
    status = status != STATUS_OK ? status : run_initdb(upgrade, &facts, err);
    return status != STATUS_OK ? status : put_parameters(upgrade, err);
}

enum status upgrade_prepare(const struct upgrade *upgrade, struct err *err)
{
    struct upgrade_facts facts;

    if (survey_check(upgrade, err) != STATUS_OK || consumers_check(upgrade, err) != STATUS_OK ||
        upgrade_ask(upgrade, &facts, err) != STATUS_OK ||
        upgrade_make_new(upgrade, err) != STATUS_OK) {
        return err->status = STATUS_INVALID; /* There are no logs to keep. */
    }
    return run_check(upgrade, &facts, err);
}

enum status upgrade_stop(const struct upgrade *upgrade, struct err *err)
{
    const enum status status = consumers_stop_server(upgrade, false, STOP_SECONDS, err);

    return status == STATUS_OK ? consumers_stop_server(upgrade, true, STOP_SECONDS, err) : status;
}

/* The server of this directory, if pg_upgrade has started it, which it does with the option -b. */
static pid_t find_left_server(const char *data)
{
    char text[4096];
    size_t length = 0;
    bool has_option = false;
    bool has_data = false;
    struct err err;
    struct postmaster postmaster;
    const pid_t pid = server_read_pid(data, &postmaster, &err) == STATUS_OK ? postmaster.pid : 0;

    if (pid <= 0 ||
        file_read(DIRS_PATH("/proc/%ld/cmdline", (long)pid), text, sizeof text, &length, &err) !=
            STATUS_OK) {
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
    struct await await = await_begin(NULL, (uint64_t)STOP_SECONDS * 1000, POLL_MS);

    for (size_t i = 0; i < ARRAY_SIZE(dirs); i++) {
        const pid_t pid = find_left_server(dirs[i]);

        if (pid != 0 && kill(pid, SIGINT) != 0 && errno != ESRCH) {
            return ERR(err, IO, "could not stop the server with pid %ld", (long)pid);
        }
        while (pid != 0 && find_left_server(dirs[i]) == pid) {
            if (!await_more(&await) && !await.is_interrupted) {
                return ERR(err, TIMEOUT, "the server with pid %ld did not stop", (long)pid);
            }
        }
    }
    return STATUS_OK;
}

/*
 * pg_upgrade begins with timeline 1 again. In an archive the files of both versions would then have
 * the same names, and the replicas of each would follow the timelines of the other one. PostgreSQL
 * looks for a later timeline only up to the first one that is missing, so a gap parts them.
 */
static enum status set_timeline(const struct upgrade *upgrade, uint32_t timeline, struct err *err)
{
    static const char history[] =
        "# This timeline begins with an upgrade, and has none before it.\n";
    const char *segment = DIRS_PATH("%08X0000000000000001", timeline);
    const char *path = DIRS_PATH("%s/pg_wal/%08X.history", upgrade->new_data, timeline);
    const char *reset[] = {
        DIRS_PATH("%s/pg_resetwal", upgrade->new_programs), "-l", segment, upgrade->new_data, NULL};
    const char *postgres = DIRS_PATH("%s/postgres", upgrade->new_programs);
    const char *start[] = {
        postgres,    "--single", "-D", upgrade->new_data, "--shared_preload_libraries=",
        "template1", NULL};

    if (upgrade_run_program(reset, err) != STATUS_OK ||
        file_replace(path, history, strlen(history), 0600, err) != STATUS_OK) {
        return err->status;
    }
    /* Only a start writes the parameters into the control file again. This one gets no input, so it
     * ends at once, and opens no table. */
    return upgrade_run_program(start, err);
}

/* The files of the node take their place. */
static enum status remove_configuration(const struct upgrade *upgrade, struct err *err)
{
    static const char *const names[] = {
        "postgresql.conf", "postgresql.auto.conf", "pg_hba.conf", "pg_ident.conf"};
    enum status status = STATUS_OK;

    for (size_t i = 0; i < ARRAY_SIZE(names) && status == STATUS_OK; i++) {
        status = file_remove(DIRS_PATH("%s/%s", upgrade->new_data, names[i]), err);
    }
    return status;
}

enum status upgrade_run(
    const struct upgrade *upgrade, const struct upgrade_facts *facts, struct err *err)
{
    enum status status = enter_parent(upgrade, err);

    status =
        status != STATUS_OK ? status : run_pg_upgrade(upgrade, facts, upgrade->old_data, NULL, err);
    (void)unlink("delete_old_cluster.sh"); /* After the way back it would delete all data. */
    if (status == STATUS_OK && facts->timeline != 0) {
        status = set_timeline(upgrade, facts->timeline, err);
    }
    status = status != STATUS_OK ? status : upgrade_slots_carry(upgrade, facts->first_user, err);
    return status != STATUS_OK ? status : remove_configuration(upgrade, err);
}

/* --- The way back --- */

bool upgrade_has_run(const struct upgrade *upgrade)
{
    return file_exists(DIRS_PATH("%s/global/pg_control.old", upgrade->old_data));
}

bool upgrade_is_whole(const struct upgrade *upgrade)
{
    return file_exists(DIRS_PATH("%s/global/pg_control", upgrade->old_data));
}

/* If a node goes on too early, it meets the old cluster, and gets a copy of the old version. */
bool upgrade_is_in_use(const struct upgrade *upgrade)
{
    return server_read_version(upgrade->new_data) == upgrade->to &&
           file_exists(DIRS_PATH("%s/pgbaton.record", upgrade->new_data));
}

/* pg_upgrade renames the control file before it links the others. */
enum status upgrade_undo(const struct upgrade *upgrade, struct err *err)
{
    return file_rename(
        DIRS_PATH("%s/global/pg_control.old", upgrade->old_data),
        DIRS_PATH("%s/global/pg_control", upgrade->old_data), err);
}
