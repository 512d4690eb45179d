/*
 * What the daemon sees when sessions wait. Node a is the primary, and b its standby. The cases are
 * one story and run in order.
 */
#include "tests/lib/local_lab.h"

#include <string.h>

#include "pgctl/local/local_impl_uv.h"
#include "pgctl/local/monitor/health/effects_uv.h"
#include "tests/lib/found.h"
#include "tests/lib/query.h"
#include "tests/lib/slow_standby.h"

#define SLEEP "; SELECT pg_sleep(600)"

static pid_t clients[4];
static size_t client_count;

static void start_client(const struct node_under_test *node, const char *query)
{
    assert_true(client_count < ARRAY_SIZE(clients));
    clients[client_count++] = query_start("tenant", node->port, query);
}

static void end_clients(void)
{
    static const char end[] =
        "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE usename = 'tenant'";
    int result;

    WAIT_SQL(a, end, "0");
    WAIT_SQL(b, end, "0");
    while (client_count > 0) {
        WAIT_FOR(a, has_ended(clients[client_count - 1], &result));
        client_count--;
    }
}

static void wait_for_sleeper(const struct node_under_test *node)
{
    WAIT_SQL(node, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'", "1");
}

static bool is_blocked_by(
    const struct node_under_test *node, enum sample_blocker_kind kind, struct sample_blocker *found)
{
    const struct sample *sample = effects_sample(node->local);

    /* The database with the most sessions comes first. */
    *found = sample != NULL ? sample->databases[0].blocker : (struct sample_blocker){.waiters = 0};
    return found->waiters != 0 && found->kind == kind;
}

TEST(test_a_lock_has_its_holder_on_the_primary_and_the_replay_on_a_standby)
{
    struct sample_blocker blocker;

    start_client(a, "ALTER TABLE t ADD forgotten int" SLEEP);
    wait_for_sleeper(a);
    sql(a, "CREATE TABLE flushes_the_lock ()", NULL, 0);
    catch_up(b, a);
    start_client(a, "TABLE t");
    start_client(b, "TABLE t");
    WAIT_FOR(a, is_blocked_by(a, SAMPLE_BLOCKER_SESSION, &blocker));
    assert_string_equal(blocker.role, "tenant");
    assert_in_range(blocker.age_ms, 1000, 10 * PATIENCE_MS); /* A waiter counts after a second. */
    WAIT_FOR(b, is_blocked_by(b, SAMPLE_BLOCKER_REPLAY, &blocker));
    end_clients();
}

/* Here the primary has no holder any more. */
TEST(test_readers_queue_behind_a_replay_that_waits_for_a_query)
{
    struct sample_blocker blocker;

    sql(a, "CREATE TABLE flushes_the_end ()", NULL, 0);
    catch_up(b, a);
    start_client(b, "TABLE t" SLEEP);
    wait_for_sleeper(b);
    sql(a, "ALTER TABLE t ADD committed int", NULL, 0);
    WAIT_SQL(b, "SELECT count(*) FROM pg_locks WHERE NOT granted", "1");
    start_client(b, "TABLE t");
    WAIT_FOR(b, is_blocked_by(b, SAMPLE_BLOCKER_REPLAY_WAITS, &blocker));
    end_clients();
}

TEST(test_a_commit_that_waits_for_a_standby_keeps_its_locks)
{
    struct sample_blocker blocker;

    set_sync(a, wait_for_standby("c"), "\"c\"");
    start_client(a, "SET synchronous_commit = on; TRUNCATE t");
    WAIT_SQL(a, "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'", "1");
    start_client(a, "TABLE t");
    WAIT_FOR(a, is_blocked_by(a, SAMPLE_BLOCKER_COMMIT, &blocker));
    set_sync(a, (struct pg_sync){.wanted = 0}, "");
    end_clients();
}

static bool commits_have(const char *words)
{
    return strstr(found_of(&a->facts.findings, TOPIC_COMMITS), words) != NULL;
}

TEST(test_a_standby_that_a_bulk_load_outruns_needs_no_repair)
{
    static const char load[] =
        "INSERT INTO bulk SELECT repeat('x', 1000) FROM generate_series(1, 3000)" SLEEP;
    char first[PG_TEXT_SIZE];
    uint64_t progress_ms;

    sql(a, "CREATE TABLE bulk (filler text); GRANT ALL ON bulk TO tenant", NULL, 0);
    sql(a, "SELECT pg_create_physical_replication_slot('c')", NULL, 0);
    slow_standby_open(a->port, sql_lsn(a, "SELECT pg_current_wal_flush_lsn()"));
    slow_standby_confirm();
    set_sync(a, wait_for_standby("c"), "\"c\"");
    start_client(a, load);
    WAIT_FOR(
        a, (slow_standby_confirm(), commits_have("comes from a write transaction of the role")));
    assert_true(commits_have("commits_wait: every commit waits, because the synchronous standbys "
                             "are streaming, but are "));
    assert_true(commits_have("\"tenant\" in the database \"postgres\" (pid "));
    assert_false(commits_have("fix"));

    /* A planned stop is given up when nothing moves, and a newer age is no move. */
    progress_ms = a->facts.progress_ms;
    text_copy_cut(first, sizeof first, a->facts.progress);
    WAIT_FOR(a, (slow_standby_confirm(), !text_equal(first, a->facts.progress)));
    assert_int_equal(a->facts.progress_ms, progress_ms);
}

/* PostgreSQL still says that it streams, and the load still runs. */
TEST(test_a_standby_that_confirms_nothing_more_needs_repair)
{
    WAIT_FOR(a, commits_have("too few synchronous standbys are receiving WAL: fix them"));
    assert_sql(
        a, "SELECT state FROM pg_stat_replication WHERE application_name = 'c'", "streaming");
}

TEST(test_the_same_holds_for_a_standby_that_the_user_has_named)
{
    set_sync(a, (struct pg_sync){.wanted = 0}, "");
    reload_with(a, "{\"postgresql\": {\"parameters\": {\"synchronous_standby_names\": \"c\"}}}");
    WAIT_SQL(a, "SELECT sync_state FROM pg_stat_replication WHERE application_name = 'c'", "sync");
    start_client(a, "SET synchronous_commit = on; INSERT INTO bulk VALUES ('waits')");
    WAIT_FOR(a, (slow_standby_confirm(), commits_have("does not confirm them: WAL is arriving")));
    slow_standby_close();
    end_clients();
}

static void set_up(void)
{
    set_up_nodes();
    make_primary();
    sql(a, "CREATE ROLE tenant LOGIN PASSWORD 'secret'", NULL, 0);
    make_standby();
    sql(a, "ALTER TABLE t OWNER TO tenant", NULL, 0);
    reload_with(b, "{\"postgresql\": {\"parameters\": {\"max_standby_streaming_delay\": -1}}}");
}

STORY(set_up);
