#include "cli/restore/serving_primary_sys.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "base/number.h"
#include "base/path.h"
#include "base/time.h"
#include "cli/kit/await.h"
#include "cli/kit/run_sys.h"
#include "cli/member.h"
#include "cli/pitr/repository/repository_sys.h"
#include "cli/restore/directory_sets_sys.h"
#include "pgctl/format/wal.h"
#include "pgctl/sql/session.h"
#include "pgctl/sql/sql_pq.h"

#define NOTE_SIZE  64
#define POLL_MS    25
#define ARCHIVE_MS 20000 /* For each segment. */
#define CATALOG_MS 10000
#define LIST_MS    2000
#define TMP        ".tmp"

struct work {
    struct restore *restore;
    serving_step *step;
    struct {
        struct restore_facts facts;
        struct recovery_plan plan;
    } result;
};

static int run_step(void *argument)
{
    struct work *work = argument;
    struct err err;
    enum status status;

    (void)setvbuf(stdout, NULL, _IOLBF, BUFSIZ); /* A pipe gets the progress at once too. */
    status = work->step(work->restore, &err);
    work->result.facts = work->restore->facts;
    work->result.plan = work->restore->recovery.plan;
    return status == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

int serving_as_owner(struct restore *restore, serving_step *step)
{
    struct restore_facts *facts = &restore->facts;
    struct recovery_plan *plan = &restore->recovery.plan;
    struct work work = {.restore = restore, .step = step};
    char owned[DIRS_PATH_SIZE];
    const struct run run = {
        .work = run_step,
        .argument = &work,
        .user = restore->recovery.live != NULL ? owned : RUN_POSTGRES,
        .dir = "/",
        .environment = tree_get(restore->node.file.root, "postgresql.environment"),
        .result = &work.result,
        .result_size = sizeof work.result,
        .outlives_signals = true};
    struct err err;
    int status;

    /* The data directory is away for a moment, or for longer after a power cut. */
    sets_name(restore->data, file_exists(restore->data) ? "" : facts->out, owned);
    if (restore->recovery.use == RECOVERY_BESIDE && facts->in[0] != '\0') {
        sets_name(
            restore->data, restore->stage == RESTORE_BACK ? facts->out : facts->in,
            restore->recovery.dir);
    }
    status = run_process(&run, &err);
    if (status == CTL_OK) {
        *facts = work.result.facts;
        *plan = work.result.plan;
        plan->label[sizeof plan->label - 1] = facts->roles[sizeof facts->roles - 1] = '\0';
        facts->in[sizeof facts->in - 1] = facts->out[sizeof facts->out - 1] = '\0';
        facts->subscribed[sizeof facts->subscribed - 1] = '\0';
    }
    return status < 0 ? ctl_fail(&err) : status;
}

/* An archive_command that hangs holds up a fast stop for ever. */
enum status serving_stop(const struct restore *restore, const char *dir, struct err *err)
{
    return server_stop(
        restore->programs, dir, text_equal(dir, restore->data) ? 60 : 3600, true, err);
}

/* Always call query_close() afterwards. */
static enum status ask_in(
    const struct restore *restore, const char *database, uint32_t limit_ms, const char *sql,
    struct query **query, struct err *err)
{
    const struct node *leader =
        restore->cluster == NULL ? NULL : member_find_leader(restore->cluster);
    struct server_login login = {
        .user = &restore->node.postgresql.superuser,
        .database = database,
        .major = restore->major,
        .statement_timeout_ms = limit_ms};
    struct postmaster own;
    bool is_here;

    *query = NULL;
    if (leader == NULL) {
        return ERR(err, NOT_FOUND, "the cluster has no primary");
    }
    /* pgBackRest logs in through the socket as well. */
    is_here = text_equal(member_field(leader, "name"), restore->node.file.conf.name);
    if (is_here && server_find_socket(restore->data, &own, err) != STATUS_OK) {
        return err->status;
    }
    login.host = is_here ? own.socket_dir : member_field(leader, "host");
    login.port = is_here ? own.port : member_field(leader, "port");
    return server_query(&login, sql, query, err);
}

static enum status ask(
    const struct restore *restore, const char *sql, struct query **query, struct err *err)
{
    return ask_in(restore, "template1", 0, sql, query, err);
}

enum status serving_ask_catalog(
    const struct restore *restore, const char *database, const char *sql, struct query **query,
    struct err *err)
{
    return ask_in(restore, database, CATALOG_MS, sql, query, err);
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

void serving_each_database(const struct restore *restore, serving_visitor *visit, void *owner)
{
    struct query *query;
    struct err err; /* serving_archive() tells of a primary that does not answer. */

    if (ask(restore, "SELECT oid, datname FROM pg_database", &query, &err) == STATUS_OK) {
        for (uint32_t row = 0; row < query_row_count(query); row++) {
            const uint32_t oid = (uint32_t)strtoul(query_value(query, row, 0), NULL, 10);

            visit(owner, oid, query_value(query, row, 1));
        }
    }
    query_close(query);
}

enum status serving_tell_slots(const struct restore *restore, struct err *err)
{
    static const char sql[] =
        "SELECT (SELECT string_agg(slot_name, ', ' ORDER BY slot_name) FROM pg_replication_slots"
        " WHERE slot_type = 'logical' AND NOT temporary),"
        " (SELECT string_agg(regexp_replace(subname, '[[:cntrl:]]', '?', 'g'), ', '"
        " ORDER BY subname) FROM pg_subscription WHERE subslotname IS NOT NULL)";
    struct query *query;
    const enum status status = ask(restore, sql, &query, err);

    if (status == STATUS_OK && query_value(query, 0, 0) != NULL) {
        (void)printf(
            "The names of these logical slots will be blocked. Their consumers received changes "
            "that the cluster will no longer have, so resynchronize them: %s\n",
            query_value(query, 0, 0));
    }
    if (status == STATUS_OK && query_value(query, 0, 1) != NULL) {
        (void)printf(
            "These subscriptions will be disabled. Their publishers do not resend the lost "
            "changes, so copy their tables again: %s\n",
            query_value(query, 0, 1));
    }
    query_close(query);
    return status;
}

/* False if the archiver has made no progress for too long. */
static bool bear_with(struct await *await, bool has_moved)
{
    if (has_moved) {
        await_extend(await);
    }
    if (await_more(await)) {
        return true;
    }
    if (await->is_interrupted) {
        exit(CTL_FAILED); /* Nothing was made yet. */
    }
    return false;
}

/* Each daemon notes the oldest file that the archive may lack, as "ID TIMELINE LSN". */
void serving_await_backlog(const struct restore *restore)
{
    const uint32_t present = restore->recovery.plan.timeline;
    struct await await = await_begin(NULL, ARCHIVE_MS, POLL_MS);
    char path[LINKS_FILE_SIZE];
    char before[NOTE_SIZE] = "";
    char note[NOTE_SIZE];
    struct err none;

    if (present == 0) {
        return;
    }
    path_print(path, sizeof path, "%s/unarchived", restore->node.file.conf.raft.data_dir);
    while (file_read(path, note, sizeof note, NULL, &none) == STATUS_OK) {
        const unsigned long timeline = strtoul(note + strcspn(note, " "), NULL, 16);

        if (timeline == 0 || timeline >= present) {
            return;
        }
        if (before[0] == '\0' || await_is_late(&await)) {
            (void)printf(
                "Waiting until the primary has archived the WAL of timeline %lu\n", timeline);
            (void)fflush(stdout);
        }
        if (!bear_with(&await, !text_equal(note, before))) {
            (void)printf(
                "Archiving is not making progress, so the restore continues without that WAL\n");
            return;
        }
        text_copy_cut(before, sizeof before, note);
    }
}

/* pgBackRest writes a segment as NAME-CHECKSUM with a temporary suffix, and then renames it. */
static bool lists_segment(const char *listing, const char *segment)
{
    for (const char *at = listing; (at = strstr(at, segment)) != NULL; at++) {
        const size_t length = strcspn(at, "\"");

        if (at[strlen(segment)] == '-' &&
            strncmp(at + length - strlen(TMP), TMP, strlen(TMP)) != 0) {
            return true;
        }
    }
    return false;
}

/* Counts the segments in `names`, which has no separators, that the restore's repository lacks. */
static enum status count_missing(
    const struct restore *restore, const char *names, uint64_t *count, struct err *err)
{
    const struct repository repository = {.backup = restore->recovery.backup};
    char folder[BACKUPS_FOLDER_DIGITS + 1] = "";
    char segment[WAL_SEGMENT_NAME_SIZE];
    struct backups_call call;
    struct backups backups;
    char *listing = NULL;
    enum status status = repository_read(&repository, &backups, err);

    if (status != STATUS_OK) {
        return status;
    }
    for (*count = 0; *names != '\0'; names += strlen(segment)) {
        text_print(segment, sizeof segment, "%.24s", names);
        if (listing == NULL || !text_starts_with(segment, folder)) {
            free(listing);
            listing = NULL;
            text_print(folder, sizeof folder, "%.*s", BACKUPS_FOLDER_DIGITS, segment);
            backups_call_listing(&call, &repository.backup, &backups, folder);
            status = repository_run(&repository, &call, &listing, err);
        }
        if (status != STATUS_OK) {
            backups_free(&backups);
            return status;
        }
        *count += !lists_segment(listing, segment);
    }
    free(listing);
    backups_free(&backups);
    return STATUS_OK;
}

/* The archiver takes the oldest file first, and removes the mark of each. While one of several
 * repositories is away, the marks stay although the others get the files. A copy needs only one. */
static enum status await_archive(
    const struct restore *restore, struct query *query, struct err *err)
{
    struct await await = await_begin(NULL, ARCHIVE_MS, POLL_MS);
    bool may_list = restore->recovery.use == RECOVERY_COPY;
    uint64_t listed_ms = clock_boot_ms();
    uint64_t waiting = UINT64_MAX;
    char sql[320];

    sql_print(
        sql, sizeof sql,
        "SELECT count(*), string_agg(left(name, 24), '' ORDER BY name)"
        " FROM pg_ls_archive_statusdir() WHERE name ~ '^.{24}.ready$' AND"
        " left(name, 24) COLLATE \"C\" <= '%.24s'",
        query_value(query, 0, 0));
    while (query_run(query, sql, err) == STATUS_OK) {
        uint64_t count = u64_min(strtoull(query_value(query, 0, 0), NULL, 10), waiting);
        uint64_t missing = count;
        struct err unread; /* Then only the marks count, and the plan reports the cause. */

        if (count != 0 && may_list && time_since(clock_boot_ms(), listed_ms) >= LIST_MS) {
            may_list =
                count_missing(restore, query_value(query, 0, 1), &missing, &unread) == STATUS_OK;
            count = may_list ? u64_min(count, missing) : count;
            listed_ms = clock_boot_ms();
        }
        if (count == 0) {
            return STATUS_OK;
        }
        await_tell(&await, "%" PRIu64 " WAL files are not archived yet", count);
        if (!bear_with(&await, count < waiting)) {
            return ERR(err, TIMEOUT, "the archiver is not making progress; see the PostgreSQL log");
        }
        waiting = count;
    }
    return err->status;
}

bool serving_archive(struct restore *restore)
{
    struct query *query;
    struct err err;
    bool is_done = false;

    if (ask(restore, "SELECT pg_current_wal_insert_lsn() - '0/0'", &query, &err) == STATUS_OK) {
        restore->recovery.plan.written_lsn = strtoull(query_value(query, 0, 0), NULL, 10);
        is_done = query_run(query, SESSION_COMMIT_MESSAGE("'restore'"), &err) == STATUS_OK &&
                  query_run(query, "SELECT pg_walfile_name(pg_switch_wal())", &err) == STATUS_OK &&
                  await_archive(restore, query, &err) == STATUS_OK;
    }
    if (!is_done && restore->recovery.live != NULL) {
        (void)printf("The cluster's newest WAL may be missing from the archive: %s\n", err.text);
    }
    query_close(query);
    return is_done;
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

static enum status ask_replication(struct restore *restore, struct err *err)
{
    static const char sql[] =
        "SELECT ARRAY(SELECT subslotname FROM pg_subscription WHERE subslotname IS NOT NULL),"
        " current_setting('max_replication_slots')";
    struct restore_facts *facts = &restore->facts;
    struct query *query;
    const enum status status = ask(restore, sql, &query, err);

    if (status == STATUS_OK) {
        if (!text_copy(facts->subscribed, sizeof facts->subscribed, query_value(query, 0, 0))) {
            facts->subscribed[0] = '\0';
        }
        facts->most_slots = (uint32_t)strtoul(query_value(query, 0, 1), NULL, 10);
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

    if (serving_ask_timeline(restore, &timeline, err) != STATUS_OK ||
        timeline != restore->recovery.plan.timeline) {
        return ERR(
            err, REFUSED,
            "the primary stopped or changed in the meantime. Check `" CTL_NAME
            " list`, and run the command again on the primary");
    }
    /* It makes the stop short. If it fails, the stop takes longer. */
    (void)!ask(restore, "CHECKPOINT", &query, &ignored);
    query_close(query);
    facts->left_wall_ms = clock_wall_ms();
    (void)serving_archive(restore);
    return ask_replication(restore, err) == STATUS_OK ? serving_ask_roles(restore, err)
                                                      : err->status;
}
