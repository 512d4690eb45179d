#include "cli/upgrade/consumers_sys.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/time.h"
#include "cli/kit/await.h"
#include "cli/kit/run_sys.h"
#include "cli/upgrade/dirs_sys.h"
#include "cli/upgrade/slots_sys.h"
#include "cli/upgrade/survey_sys.h"
#include "pgctl/os/proc_sys.h"

#define POLL_MS      200
#define ANSWER_MS    10000
#define RECONNECT_MS 5000 /* A subscription connects again after this time. */
#define CHILDREN_MAX 100000
#define LIST_SIZE    4096

#define SLOTS " FROM pg_replication_slots WHERE plugin IS NOT NULL AND NOT temporary"

/* The seconds that a consumer gets to confirm. The server waits as long for a silent one. */
#define PATIENCE                                                                      \
    "(SELECT greatest(5, least(60, nullif(setting::int, 0) / 1000)) FROM pg_settings" \
    " WHERE name = 'wal_sender_timeout')"

static uint32_t read_number(const struct query *query, uint32_t row, uint32_t column)
{
    return (uint32_t)strtoul(query_value(query, row, column), NULL, 10);
}

/* --- Before the downtime --- */

/* The daemon would make a new slot of that name, and the subscriber would not notice the gap. */
static const struct survey_finding is_lost = {
    .sql = "SELECT slot_name" SLOTS,
    .is_refusal = true,
    .before = "an upgrade loses the logical slot \"",
    .after = "\", and its subscriber would miss changes: stop writes, let the subscriber catch up, "
             "remove the slot from `slots` and drop it; recreate it afterwards",
};

static const struct survey_finding is_unusable = {
    .sql = "SELECT slot_name" SLOTS " AND (invalidation_reason IS NOT NULL OR (pg_stat_file(concat("
           "'pg_replslot/', slot_name, '/" UPGRADE_SLOTS_UNREADY "'), true)).size IS NOT NULL)",
    .is_refusal = true,
    .before = "the logical slot \"",
    .after = "\" can no longer be read, so it cannot be upgraded: see \"A logical slot is lost\" "
             "in docs/troubleshooting.md",
};

/* pg_upgrade sees the values that are in effect. With others the new version might not start. */
static const struct survey_finding is_pending = {
    .sql = "SELECT name FROM pg_settings WHERE pending_restart AND name IN ('wal_level',"
           " 'max_replication_slots') AND EXISTS (SELECT" SLOTS ")",
    .is_refusal = true,
    .before = "the logical slots depend on ",
    .after = ", which is pending a restart: restart PostgreSQL first",
};

enum column {
    COLUMN_NAME,
    COLUMN_ACTIVE,
    COLUMN_CONFIRMED,
    COLUMN_END,
    COLUMN_TIMELINE,
    COLUMN_LAG,
};

/* The slots that have no consumer, or have not confirmed `target`. */
static enum status ask_late(struct query *query, const char *target, struct err *err)
{
    char sql[1024];

    sql_print(
        sql, sizeof sql,
        "SELECT slot_name, active, coalesce(confirmed_flush_lsn, '0/0'), "
        "pg_current_wal_flush_lsn(),"
        " ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int8,"
        " pg_size_pretty(coalesce(pg_current_wal_flush_lsn() - confirmed_flush_lsn, 0))" SLOTS
        " AND (active AND confirmed_flush_lsn >= '%s') IS NOT TRUE ORDER BY 1",
        target);
    return query_run(query, sql, err);
}

static bool is_active(const struct query *query, uint32_t row)
{
    return text_equal(query_value(query, row, COLUMN_ACTIVE), "t");
}

/* pg_upgrade's own test works only after the stop. This one also counts other databases. */
static bool has_read_all(const struct upgrade *upgrade, const struct query *query, uint32_t row)
{
    const char *confirmed = query_value(query, row, COLUMN_CONFIRMED);
    const char *end = query_value(query, row, COLUMN_END);
    const char *const argv[] = {
        DIRS_PATH("%s/pg_waldump", upgrade->old_programs),
        DIRS_PATH("--path=%s/pg_wal", upgrade->old_data),
        DIRS_PATH("--timeline=%s", query_value(query, row, COLUMN_TIMELINE)),
        DIRS_PATH("--start=%s", confirmed),
        DIRS_PATH("--end=%s", end),
        "--rmgr=Transaction",
        "--rmgr=LogicalMessage",
        "--limit=1",
        NULL};
    char output[LIST_SIZE];

    return text_equal(confirmed, end) ||
           (run_program(argv, output, sizeof output) == 0 && strstr(output, "rmgr:") == NULL);
}

/* Adds the slots that stand in the way to `names`. True if one of them has a consumer. */
static bool name_late(const struct upgrade *upgrade, const struct query *query, struct text *names)
{
    bool has_consumer = false;

    for (uint32_t row = 0; row < query_row_count(query); row++) {
        if (is_active(query, row) || !has_read_all(upgrade, query, row)) {
            text_addf(
                names, "%s\"%s\" (%s, %s behind)", names->length == 0 ? "" : ", ",
                query_value(query, row, COLUMN_NAME), is_active(query, row) ? "lagging" : "idle",
                query_value(query, row, COLUMN_LAG));
            has_consumer |= is_active(query, row);
        }
    }
    return has_consumer;
}

static void tell_idle(const struct query *query)
{
    for (uint32_t row = 0; row < query_row_count(query); row++) {
        (void)printf(
            "The logical slot \"%s\" has no consumer, and no unread changes. If anything is "
            "committed before PostgreSQL stops, the upgrade is rolled back\n",
            query_value(query, row, COLUMN_NAME));
    }
}

/* `query` has the present position, and the patience. */
static enum status await_consumers(
    const struct upgrade *upgrade, struct query *query, struct err *err)
{
    static char list[16 * LIST_SIZE];
    const uint64_t since_ms = clock_boot_ms();
    struct await await = await_begin(NULL, (uint64_t)read_number(query, 0, 1) * 1000, POLL_MS);
    char target[32];
    struct text names;
    bool may_come;

    text_copy_cut(target, sizeof target, query_value(query, 0, 0));
    do {
        if (ask_late(query, target, err) != STATUS_OK) {
            return err->status;
        }
        text_init(&names, list, sizeof list);
        may_come = name_late(upgrade, query, &names) ||
                   time_since(clock_boot_ms(), since_ms) < RECONNECT_MS;
        if (names.length == 0) {
            tell_idle(query);
            return STATUS_OK;
        }
        await_tell(&await, "Waiting for the consumers of these logical slots: %s", list);
    } while (may_come && await_more(&await));
    (void)fprintf(stderr, "These logical slots have unread changes: %s\n", list);
    return ERR(
        err, INVALID,
        "pg_upgrade would reject these slots. Keep each consumer connected until it has caught up, "
        "and during the upgrade. If a consumer cannot stay connected, stop writes and let it read "
        "everything. Drop a slot that you no longer need, and remove it from `slots`");
}

enum status consumers_check(const struct upgrade *upgrade, struct err *err)
{
    struct query *query = NULL;
    enum status status;

    if (!upgrade_slots_are_kept(upgrade)) {
        return survey_tell(upgrade, &is_lost, err);
    }
    if (survey_tell(upgrade, &is_unusable, err) != STATUS_OK ||
        survey_tell(upgrade, &is_pending, err) != STATUS_OK) {
        return err->status;
    }
    status = survey_ask(
        upgrade, "SELECT pg_current_wal_flush_lsn(), " PATIENCE " WHERE NOT pg_is_in_recovery()",
        &query, err);
    if (status == STATUS_OK && query_row_count(query) > 0) {
        status = await_consumers(upgrade, query, err);
    }
    query_close(query);
    return status;
}

/* --- The stop --- */

/* Signals the processes in `senders` that the server still has. False if there are none. */
static bool disconnect(const char *data, const struct query *senders)
{
    struct postmaster postmaster;
    struct err gone;
    uint32_t count = 0;
    pid_t *children = server_read_pid(data, &postmaster, &gone) == STATUS_OK && postmaster.pid > 0
                          ? proc_list_children(postmaster.pid, CHILDREN_MAX, &count)
                          : NULL;
    bool has_any = false;

    for (uint32_t i = 0; children != NULL && i < count; i++) {
        for (uint32_t row = 0; row < query_row_count(senders); row++) {
            has_any |= children[i] == (pid_t)read_number(senders, row, 0) &&
                       proc_signal(children[i], SIGTERM);
        }
    }
    free(children);
    return has_any;
}

enum status consumers_stop_server(
    const struct upgrade *upgrade, bool is_new, uint32_t seconds, struct err *err)
{
    static const char sql[] = "SELECT active_pid, " PATIENCE
                              " FROM pg_replication_slots WHERE plugin IS NOT NULL AND active";
    const struct server_login login = {.database = "template1", .statement_timeout_ms = ANSWER_MS};
    const char *programs = is_new ? upgrade->new_programs : upgrade->old_programs;
    const char *data = is_new ? upgrade->new_data : upgrade->old_data;
    struct query *senders = NULL;
    struct err ignored; /* The last stop reports a server that does not answer or stop. */

    if (server_may_run(data) && upgrade_slots_exist(data) &&
        survey_query(upgrade, is_new, login, sql, &senders, &ignored) == STATUS_OK &&
        query_row_count(senders) > 0) {
        uint32_t wait = read_number(senders, 0, 1);

        /* A WAL sender with full buffers needs two signals. */
        for (uint32_t tries = 0;
             tries < 3 && server_stop(programs, data, wait, false, &ignored) != STATUS_OK &&
             disconnect(data, senders);
             tries++) {
            wait = 1;
        }
    }
    query_close(senders);
    return server_stop(programs, data, seconds, false, err);
}

/* --- Afterwards --- */

/* Each line of pg_upgrade's report has the name of a slot in quotes. */
static enum status read_report(const char *path, const char *name, void *context, struct err *err)
{
    struct text *names = context;
    char *report = NULL;
    size_t length = 0;
    char *rest = NULL;

    (void)name;
    if (file_read_alloc(
            DIRS_PATH("%s/invalid_logical_slots.txt", path), 1 << 20, &report, &length, err) !=
        STATUS_OK) {
        return STATUS_OK; /* It has failed for another reason. */
    }
    for (char *line = strtok_r(report, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        const char *slot = strchr(line, '"');

        if (slot != NULL) {
            text_addf(
                names, "%s\"%.*s\"", names->length == 0 ? "" : ", ", (int)strcspn(slot + 1, "\""),
                slot + 1);
        }
    }
    free(report);
    return STATUS_OK;
}

bool consumers_were_rejected(const struct upgrade *upgrade, struct err *err)
{
    static char list[16 * LIST_SIZE];
    struct text names;
    struct err ignored; /* Then the caller reports the failure of pg_upgrade itself. */

    text_init(&names, list, sizeof list);
    if (dirs_each(
            DIRS_PATH("%s/pg_upgrade_output.d", upgrade->new_data), read_report, &names,
            &ignored) != STATUS_OK ||
        names.length == 0) {
        return false;
    }
    (void)fprintf(stderr, "These logical slots had unread changes at the stop: %s\n", list);
    (void)ERR(
        err, INVALID,
        "pg_upgrade rejected these slots, so the cluster continues on the old version, with all "
        "slots. Let their consumers catch up, keep them connected, and run the command again");
    return true;
}
