/*
 * Node a leaves the line of its primary b and is rewound, or the rewind fails. The cases are one
 * story and run in order.
 */
#include "tests/lib/local_lab.h"
#include "tests/lib/postgres.h"

#include <stdio.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "pgctl/datadir/files_sys.h"
#include "pgctl/local/local_impl_uv.h"
#include "pgctl/os/run_uv.h"

/* The checkpoint that would tell of the new timeline has not been made, and pg_rewind goes by it.
 */
TEST(test_a_standby_that_somebody_promoted_is_rewound)
{
    sql(b, "INSERT INTO t SELECT generate_series(1, 1000)", NULL, 0);
    WAIT_FOR(a, a->facts.replayed_lsn >= sql_lsn(b, "SELECT pg_current_wal_lsn()"));
    WAIT_FOR(a, a->local->job_first == NULL);      /* None is about to make the file again. */
    assert_int_not_equal(pg_ctl(a, "promote"), 0); /* Only with force. */
    remove_file(a, "promote");
    assert_int_equal(pg_ctl(a, "promote"), 0);
    do_stop(a, PG_STOP_KILL);
    /* The recovery before the rewind has no setting that PostgreSQL refuses. */
    configure(a, "{\"postgresql\": {\"parameters\": {\"io_methot\": \"worker\"}}}");
    do_towards(a, PG_ACTION_REWIND, b);
    configure(a, "{}");
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
}

static void on_load_done(void *owner, const struct run_result *result)
{
    bool *ended = owner;

    (void)result;
    *ended = true;
}

/* pg_rewind has connected to its source when it sees that it cannot do its work. */
TEST(test_a_rewind_that_is_refused_leaves_the_database_whole)
{
    char path[TEST_PATH_SIZE];
    char hidden[TEST_PATH_SIZE];
    char name[64];
    struct pg_action rewind;

    do_simple(a, PG_ACTION_CUT, 0);
    do_simple(a, PG_ACTION_PROMOTE, 6);
    sql(a, "INSERT INTO t SELECT generate_series(1, 1000)", NULL, 0);
    do_stop(a, PG_STOP_FAST);
    (void)snprintf(name, sizeof name, "pg_wal/%08X.history", a->done.position.timeline);
    test_path(path, a->data, name);
    test_path(hidden, a->dir, "history");
    assert_int_equal(rename(path, hidden), 0);
    rewind = towards(PG_ACTION_REWIND, b);
    assert_int_equal(run_action(a, &rewind), PG_RESULT_REFUSED);
    WAIT_FOR(a, a->facts.data == PG_DATA_VALID && !a->facts.record.partial);
    assert_int_equal(rename(hidden, path), 0);
}

static void set_pg_rewind(struct node_under_test *node, const char *program)
{
    node->effective->postgresql.bin_name.pg_rewind = program;
    local_configure(node->local, &node->file.conf, node->effective);
}

/* It is tried again, and does not count against the data. */
TEST(test_a_rewind_that_the_source_ends_has_only_failed)
{
    static const char *const commands[] = {
        "echo \"SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
        " WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()\" |"
        " PGPASSWORD=secret psql -h127.0.0.1 -p$PORT -Upostgres postgres",
        "echo 'connection to server at \"b\" failed: FATAL:  sorry, too many clients already' >&2",
    };
    char script[TEST_PATH_SIZE];

    test_path(script, a->dir, "pg_rewind.sh");
    set_pg_rewind(a, script);
    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        const struct pg_action rewind = towards(PG_ACTION_REWIND, b);
        char text[512];
        struct err err;

        (void)snprintf(
            text, sizeof text, "#!/bin/sh\nPORT=%u\n%s\nexit 1\n", (unsigned)b->port, commands[i]);
        test_ok(file_replace(script, text, strlen(text), 0755, &err), &err);
        assert_int_equal(run_action(a, &rewind), PG_RESULT_FAILED);
        WAIT_FOR(a, a->facts.data == PG_DATA_VALID && !a->facts.record.partial);
    }
    set_pg_rewind(a, NULL);
}

/* pg_rewind takes the files of the source, and the record is one of them. */
TEST(test_a_rewind_that_breaks_off_leaves_no_database)
{
    static const char *const commands[] = {
        ": >$DATA/pgbaton.record", "cp $SOURCE/pgbaton.record $DATA"};
    const struct pg_record record = a->local->record;
    char script[TEST_PATH_SIZE];

    test_path(script, a->dir, "pg_rewind.sh");
    set_pg_rewind(a, script);
    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        const struct pg_action rewind = towards(PG_ACTION_REWIND, b);
        struct files_look look;
        char text[4 * TEST_PATH_SIZE];
        struct err err;

        (void)snprintf(
            text, sizeof text,
            "#!/bin/sh\necho need to copy 9 MB >&2\nDATA=%s\nSOURCE=%s\n%s\nexit 1\n", a->data,
            b->data, commands[i]);
        test_ok(file_replace(script, text, strlen(text), 0755, &err), &err);
        assert_int_equal(run_action(a, &rewind), PG_RESULT_FAILED);
        files_look_at(&a->local->files, &look);
        assert_int_equal(look.data, PG_DATA_PARTIAL);
        /* It is whole after all, for the tests that follow. */
        test_ok(files_write_record(&a->local->files, &record, &err), &err);
        test_ok(files_clear_partial(&a->local->files, &err), &err);
        WAIT_FOR(a, a->facts.data == PG_DATA_VALID && !a->facts.record.partial);
    }
    set_pg_rewind(a, NULL);
}

/* The owner would start a server at once, and believe where its WAL ends. */
TEST(test_a_rewind_that_is_cancelled_leaves_no_database)
{
    static const char text[] = "#!/bin/sh\necho need to copy 9 MB >&2\nexec sleep 600\n";
    const struct pg_action rewind = towards(PG_ACTION_REWIND, b);
    struct pg_action stop = new_action(PG_ACTION_STOP);
    char script[TEST_PATH_SIZE];
    struct err err;

    test_path(script, a->dir, "pg_rewind.sh");
    test_ok(file_replace(script, text, strlen(text), 0755, &err), &err);
    set_pg_rewind(a, script);
    local_start(a->local, &rewind);
    WAIT_FOR(a, strstr(a->facts.progress, "need to copy") != NULL);
    stop.stop = PG_STOP_IMMEDIATE;
    local_start(a->local, &stop);
    WAIT_FOR(a, a->cancelled.id == rewind.id);
    assert_int_equal(a->facts.data, PG_DATA_PARTIAL);
    WAIT_FOR(a, a->done.id == stop.id);
    test_ok(files_clear_partial(&a->local->files, &err), &err); /* For the tests that follow. */
    WAIT_FOR(a, a->facts.data == PG_DATA_VALID && !a->facts.record.partial);
    set_pg_rewind(a, NULL);
}

/*
 * What the source writes while pg_rewind works is needed for consistency, and only streaming
 * brings it: the standby is pointed at its upstream before it accepts connections.
 */
TEST(test_a_rewind_under_load_becomes_consistent_by_streaming)
{
    static const struct run_events load_events = {.done = on_load_done};
    static struct run_spec spec;
    bool ended = false;
    struct run *load;
    char script[TEST_PATH_SIZE];
    const char *words = "INSERT INTO t SELECT generate_series(1, 50);\n";
    struct err err;

    test_path(script, folder, "load.sql");
    test_ok(file_replace(script, words, strlen(words), 0644, &err), &err);
    run_spec_init(&spec);
    run_spec_env(&spec, "PGPASSWORD=secret");
    run_spec_arg(&spec, TEST_POSTGRES "/bin/pgbench");
    run_spec_arg(&spec, "-n");
    run_spec_arg(&spec, "-c2");
    run_spec_arg(&spec, "-T600");
    run_spec_arg(&spec, "-f%s", script);
    run_spec_arg(&spec, "-h127.0.0.1");
    run_spec_arg(&spec, "-p%u", (unsigned)b->port);
    run_spec_arg(&spec, "-Upostgres");
    run_spec_arg(&spec, "postgres");
    load = run_start(&loop, &spec, &load_events, &ended);
    WAIT_FOR(b, ended || b->facts.position.lsn > b->facts.marker_lsn + 1000000);
    assert_false(ended);
    configure(a, "{\"postgresql\": {\"parameters\": {\"restore_command\": \"false\"}}}");
    do_towards(a, PG_ACTION_REWIND, b); /* pg_rewind looks for the command in the files. */
    configure(a, "{}");
    do_simple(a, PG_ACTION_START_STANDBY, 0);
    do_towards(a, PG_ACTION_FOLLOW, b);
    WAIT_FOR(a, text_equal(a->facts.receiver_state, "streaming"));
    assert_int_equal(a->facts.run, PG_RUN_UP);
    assert_int_equal(a->facts.record.marker_epoch, 5);
    assert_false(ended);
    run_kill(load);
    WAIT_FOR(b, ended);
}

TEST(test_a_stop_cancels_a_clone_and_leaves_it_partial)
{
    struct pg_action clone = towards(PG_ACTION_CLONE, b);
    struct pg_action stop = new_action(PG_ACTION_STOP);

    clone.is_reinit = true; /* Any other clone brings the old files back. */
    do_stop(a, PG_STOP_IMMEDIATE);
    stop.stop = PG_STOP_IMMEDIATE;
    local_start(a->local, &clone);
    WAIT_FOR(a, a->facts.data == PG_DATA_PARTIAL);
    local_start(a->local, &stop);
    WAIT_FOR(a, a->done.id == stop.id);
    assert_int_equal(a->cancelled.id, clone.id);
    assert_int_equal(a->done.result, PG_RESULT_OK);
    WAIT_FOR(a, a->facts.data == PG_DATA_PARTIAL || a->facts.data == PG_DATA_EMPTY);
    do_towards(a, PG_ACTION_CLONE, b);
    assert_int_equal(a->facts.data, PG_DATA_VALID);
    assert_int_equal(a->facts.record.marker_epoch, 5);
}

TEST(test_a_rewind_that_cannot_reach_its_source_changes_nothing)
{
    struct pg_action action = towards(PG_ACTION_REWIND, b);
    const uint64_t id = a->facts.record.data_dir_id;

    action.upstream.port = 1;
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    assert_true(text_starts_with(a->done.text, "could not connect"));
    WAIT_FOR(a, a->facts.data == PG_DATA_VALID);
    assert_int_equal(a->facts.record.data_dir_id, id);
    assert_false(a->facts.record.partial);
}

TEST(test_a_rewind_for_an_older_timeline_of_its_source_changes_nothing)
{
    struct pg_action action = towards(PG_ACTION_REWIND, b);
    const uint64_t id = a->facts.record.data_dir_id;

    action.upstream.timeline--;
    assert_int_equal(run_action(a, &action), PG_RESULT_FAILED);
    assert_true(text_starts_with(a->done.text, "the source was promoted again"));
    WAIT_FOR(a, a->facts.data == PG_DATA_VALID);
    assert_int_equal(a->facts.record.data_dir_id, id);
}

static void set_up(void)
{
    set_up_nodes();
    make_primary();
    make_standby();
    switch_over(5);
}

STORY(set_up);
