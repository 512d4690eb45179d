#include "cli/restore/serving_sys.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "cli/kit/run_sys.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/upgrade/server_sys.h"
#include "pgctl/sql/session.h"

#define OUTPUT_SIZE   16384
#define HISTORY_BYTES ((size_t)16 << 20)
#define POLL_SECONDS  0.1
#define ARCHIVE_MS    20000 /* For each segment. */

/* --- As the owner --- */

struct work {
    struct restore *restore;
    serving_step *step;
    FILE *facts;
};

static int work(void *argument)
{
    const struct work *work = argument;
    struct restore *restore = work->restore;
    const struct node *variables = tree_get(restore->node.file.root, "postgresql.environment");
    struct err err;

    if (upgrade_set_environment(variables, &err) != STATUS_OK ||
        work->step(restore, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return pwrite(fileno(work->facts), &restore->facts, sizeof restore->facts, 0) ==
                   (ssize_t)sizeof restore->facts
               ? CTL_OK
               : ctl_error("could not write a temporary file: %s", strerror(errno));
}

/* The data directory is away for a moment, or for longer after a power cut. */
static void find_owned(const struct restore *restore, char path[UPGRADE_FILE_SIZE])
{
    const char *data = restore->node.upgrade.old_data;

    (void)snprintf(
        path, UPGRADE_FILE_SIZE, "%s%s", data, file_exists(data) ? "" : restore->facts.out);
}

int serving_as_owner(struct restore *restore, serving_step *step)
{
    /* It is in memory, so that a full disk does not stop the way back. */
    struct work task = {
        .restore = restore,
        .step = step,
        .facts = fdopen(memfd_create("facts", MFD_CLOEXEC), "w+")};
    struct restore_facts *facts = &restore->facts;
    char owned[UPGRADE_FILE_SIZE];
    int status;

    if (task.facts == NULL) {
        return ctl_error("could not make a temporary file: %s", strerror(errno));
    }
    find_owned(restore, owned);
    status =
        file_exists(owned) ? run_as_owner(owned, work, &task) : ctl_error("\"%s\" is gone", owned);
    if (status == -1 || (status == CTL_OK && fread(facts, sizeof *facts, 1, task.facts) != 1)) {
        status = ctl_error("the process that did this step was killed");
    }
    facts->label[sizeof facts->label - 1] = facts->roles[sizeof facts->roles - 1] = '\0';
    facts->in[sizeof facts->in - 1] = facts->out[sizeof facts->out - 1] = '\0';
    (void)fclose(task.facts); /* Was only read here. */
    return status;
}

/* --- Files --- */

enum status serving_read_control(
    const struct restore *restore, const char *dir, struct controldata *control, struct err *err)
{
    char program[UPGRADE_FILE_SIZE];
    char output[OUTPUT_SIZE];

    (void)snprintf(
        program, sizeof program, "%s/pg_controldata", restore->node.upgrade.old_programs);
    return run_program((const char *const[]){program, dir, NULL}, output, sizeof output) == 0
               ? controldata_parse(output, control, err)
               : ERR(err, IO, "%s cannot read \"%s\": %s", program, dir, output);
}

void serving_history_path(const char *dir, uint32_t timeline, char path[UPGRADE_FILE_SIZE])
{
    (void)snprintf(path, UPGRADE_FILE_SIZE, "%s/pg_wal/%08" PRIX32 ".history", dir, timeline);
}

enum status serving_read_history(const char *dir, uint32_t timeline, char **text, struct err *err)
{
    char path[UPGRADE_FILE_SIZE];

    if (timeline == 1) {
        *text = calloc(1, 1);
        ASSERT(*text != NULL);
        return STATUS_OK;
    }
    serving_history_path(dir, timeline, path);
    return file_read_alloc(path, HISTORY_BYTES, text, NULL, err);
}

/* An archive_command that hangs holds up a fast stop for ever. */
enum status serving_stop(const struct restore *restore, const char *dir, struct err *err)
{
    static const char *const modes[] = {"--mode=fast", "--mode=immediate"};
    const bool serves = text_equal(dir, restore->node.upgrade.old_data);
    char program[UPGRADE_FILE_SIZE];
    char output[OUTPUT_SIZE] = "";

    (void)snprintf(program, sizeof program, "%s/pg_ctl", restore->node.upgrade.old_programs);
    for (size_t i = 0; i < ARRAY_SIZE(modes) && upgrade_may_run(dir); i++) {
        const char *const words[] = {
            program, "stop", modes[i], serves ? "--timeout=60" : "--timeout=3600", "-D", dir, NULL};

        if (run_program(words, output, sizeof output) == 0) {
            return STATUS_OK;
        }
    }
    return upgrade_may_run(dir)
               ? ERR(err, IO, "the PostgreSQL of \"%s\" does not stop: %s", dir, output)
               : STATUS_OK;
}

/* --- The primary --- */

/* Always call query_close() afterwards. */
static enum status ask(
    const struct restore *restore, const char *sql, struct query **query, struct err *err)
{
    const struct upgrade *upgrade = &restore->node.upgrade;
    const struct node *leader =
        restore->cluster == NULL ? NULL : member_find_leader(restore->cluster);
    struct server server = {.upgrade = upgrade, .major = upgrade->from};

    *query = NULL;
    if (leader == NULL) {
        return ERR(err, NOT_FOUND, "the cluster has no primary");
    }
    /* pgBackRest logs in through the socket as well. */
    if (text_equal(member_field(leader, "name"), restore->node.file.conf.name)) {
        return server_find(upgrade, false, &server, err) == STATUS_OK
                   ? server_ask(&server, "template1", sql, query, err)
                   : err->status;
    }
    text_copy_cut(server.socket_dir, sizeof server.socket_dir, member_field(leader, "host"));
    text_copy_cut(server.port, sizeof server.port, member_field(leader, "port"));
    return server_ask(&server, "template1", sql, query, err);
}

enum status serving_ask_timeline(const struct restore *restore, uint32_t *timeline, struct err *err)
{
    struct query *query;
    const enum status status =
        ask(restore, "SELECT left(pg_walfile_name(pg_current_wal_insert_lsn()), 8)", &query, err);

    if (status == STATUS_OK) {
        *timeline = (uint32_t)strtoul(query_value(query, 0, 0), NULL, 16);
    }
    query_close(query);
    return status;
}

enum status serving_tell_slots(const struct restore *restore, struct err *err)
{
    static const char sql[] =
        "SELECT (SELECT string_agg(slot_name, ', ' ORDER BY slot_name) FROM pg_replication_slots"
        " WHERE slot_type = 'logical' AND NOT temporary),"
        " (SELECT string_agg(regexp_replace(subname, '[[:cntrl:]]', '?', 'g'), ', '"
        " ORDER BY subname) FROM pg_subscription)";
    struct query *query;
    const enum status status = ask(restore, sql, &query, err);

    if (status == STATUS_OK && query_value(query, 0, 0) != NULL) {
        (void)printf(
            "The readers of these logical slots have changes that the cluster will not have, so "
            "load them anew: %s\n",
            query_value(query, 0, 0));
    }
    if (status == STATUS_OK && query_value(query, 0, 1) != NULL) {
        (void)printf(
            "The publishers of these subscriptions do not send the lost changes again, so copy "
            "their tables anew: %s\n",
            query_value(query, 0, 1));
    }
    query_close(query);
    return status;
}

/* The archiver takes the oldest file first, and removes the mark of each. */
static enum status await_archive(struct query *query, struct err *err)
{
    uint64_t end_ms = 0;
    uint64_t waiting = UINT64_MAX;
    char sql[256];

    (void)snprintf(
        sql, sizeof sql,
        "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name ~ '^.{24}.ready$' AND"
        " left(name, 24) COLLATE \"C\" <= '%.24s'",
        query_value(query, 0, 0));
    while (query_run(query, sql, err) == STATUS_OK) {
        const uint64_t count = strtoull(query_value(query, 0, 0), NULL, 10);

        if (count == 0) {
            return STATUS_OK;
        }
        end_ms = count < waiting ? clock_boot_ms() + ARCHIVE_MS : end_ms;
        waiting = count;
        if (clock_boot_ms() >= end_ms) {
            return ERR(err, TIMEOUT, "its archiver makes no progress; PostgreSQL's log says why");
        }
        if (!prompt_pause(POLL_SECONDS)) {
            exit(CTL_FAILED); /* Ctrl-C, and nothing was made yet. */
        }
    }
    return err->status;
}

void serving_archive(const struct restore *restore)
{
    struct query *query;
    struct err err;

    if (ask(restore, SESSION_COMMIT_MESSAGE("'restore'"), &query, &err) != STATUS_OK ||
        query_run(query, "SELECT pg_walfile_name(pg_switch_wal())", &err) != STATUS_OK ||
        await_archive(query, &err) != STATUS_OK) {
        (void)printf("The archive may lack the newest WAL of the cluster: %s\n", err.text);
    }
    query_close(query);
}

static void add_literal(struct text *sql, const char *value)
{
    text_add(sql, "E'");
    for (value = value == NULL ? "" : value; *value != '\0'; value++) {
        text_addf(sql, "%s%c", *value == '\'' || *value == '\\' ? "\\" : "", *value);
    }
    text_add(sql, "'");
}

/* The hashes of the passwords come along, and never the passwords themselves. */
enum status serving_ask_roles(struct restore *restore, struct err *err)
{
    const struct conf_postgresql *conf = &restore->node.file.conf.postgresql;
    const struct conf_user *users[] = {&conf->superuser, &conf->replication, &conf->rewind_user};
    char bytes[RESTORE_ROLES_SIZE];
    struct query *query;
    struct text sql;
    enum status status;

    text_init(&sql, bytes, sizeof bytes);
    text_add(
        &sql, "SELECT string_agg(format('DO %L; ALTER ROLE %I LOGIN %s %s PASSWORD %L VALID UNTIL"
              " %L;', format('BEGIN CREATE ROLE %I; EXCEPTION WHEN duplicate_object THEN END',"
              " rolname), rolname, CASE WHEN rolsuper THEN 'SUPERUSER' END,"
              " CASE WHEN rolreplication THEN 'REPLICATION' END, rolpassword,"
              " coalesce(rolvaliduntil, 'infinity')), '') FROM pg_authid"
              " WHERE rolname IN (session_user");
    for (size_t i = 0; i < ARRAY_SIZE(users); i++) {
        text_add(&sql, ", ");
        add_literal(&sql, users[i]->username);
    }
    text_add(&sql, ")");
    status = ask(restore, bytes, &query, err);
    if (status == STATUS_OK &&
        !text_copy(restore->facts.roles, sizeof restore->facts.roles, query_value(query, 0, 0))) {
        status = ERR(err, INVALID, "the passwords of the daemon's roles are too long");
    }
    query_close(query);
    return status;
}

enum status serving_leave(struct restore *restore, struct err *err)
{
    struct restore_facts *facts = &restore->facts;
    uint32_t timeline = 0;
    struct query *query;
    struct err ignored;

    if (serving_ask_timeline(restore, &timeline, err) != STATUS_OK || timeline != facts->timeline) {
        return ERR(
            err, REFUSED,
            "the primary has stopped or changed meanwhile. Look at `" CTL_NAME
            " list`, and run the command again on the node of the primary");
    }
    /* It makes the stop short. If it fails, the stop takes longer. */
    (void)!ask(restore, "CHECKPOINT", &query, &ignored);
    query_close(query);
    facts->left_wall_ms = clock_wall_ms();
    serving_archive(restore);
    return serving_ask_roles(restore, err);
}
