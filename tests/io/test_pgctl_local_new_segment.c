/*
 * A standby does not fill a new WAL segment with zeros while a change of primary waits for it. The
 * cases are one story and run in order.
 */
#include "tests/lib/local_lab.h"

#include <stdio.h>
#include <sys/stat.h>

#include "base/text.h"
#include "pgctl/local/local_impl_uv.h"

#define LINE "wal_init_zero = 'off'"

static bool expects_stop_and_shows(const char *value)
{
    local_expect_upstream_stop(b->local);
    return file_has(b, "postgresql.conf", LINE) && shows(b, "wal_init_zero", value);
}

/* It asks for one segment after the other, because the first ones may be there already. */
static bool gets_sparse_segment(void)
{
    char name[32];
    char path[TEST_PATH_SIZE + 64];
    struct stat file;

    sql(a, "SELECT pg_switch_wal()", NULL, 0);
    sql(a, "INSERT INTO t VALUES (1)", NULL, 0);
    sql(a, "SELECT pg_walfile_name(pg_current_wal_lsn())", name, sizeof name);
    catch_up(b, a);
    (void)snprintf(path, sizeof path, "%s/pg_wal/%s", b->data, name);
    assert_int_equal(stat(path, &file), 0);
    return file.st_blocks * 512 < file.st_size / 2;
}

TEST(test_the_segment_of_a_stop_is_not_filled)
{
    char receiver[16];

    sql(b, "SELECT pid FROM pg_stat_wal_receiver", receiver, sizeof receiver);
    assert_true(shows(b, "wal_init_zero", "on"));
    WAIT_FOR(b, expects_stop_and_shows("off") && gets_sparse_segment());
    assert_sql(b, "SELECT pid FROM pg_stat_wal_receiver", receiver);
}

TEST(test_it_is_set_back_if_the_stop_does_not_come)
{
    WAIT_FOR(b, shows(b, "wal_init_zero", "on"));
}

TEST(test_a_nearly_full_disk_gets_its_zeros)
{
    b->local->facts.wal_lacks_room = true;
    local_expect_upstream_stop(b->local);
    b->local->facts.wal_lacks_room = false;
    do_simple(b, PG_ACTION_RELOAD, 0);
    assert_false(file_has(b, "postgresql.conf", LINE));
}

TEST(test_a_setting_of_the_user_wins)
{
    reload_with(b, "{\"postgresql\": {\"parameters\": {\"wal_init_zero\": \"on\"}}}");
    WAIT_FOR(b, expects_stop_and_shows("on"));
    assert_sql(
        b,
        "SELECT string_agg(setting, ' ') FROM pg_file_settings"
        " WHERE name = 'wal_init_zero' AND applied",
        "on");
    reload_with(b, "{}");
}

TEST(test_a_promoted_standby_fills_its_segments)
{
    WAIT_FOR(b, expects_stop_and_shows("off"));
    switch_over(2);
    WAIT_FOR(b, shows(b, "wal_init_zero", "on"));
}

TEST(test_it_is_off_until_a_new_timeline_has_arrived)
{
    struct pg_action follow = towards(PG_ACTION_FOLLOW, b);

    follow.end = (struct pg_position){.timeline = 2, .lsn = a->facts.position.lsn};
    expect_ok(a, &follow);
    assert_false(file_has(a, "postgresql.conf", LINE));
    follow = towards(PG_ACTION_FOLLOW, b);
    follow.end = (struct pg_position){.timeline = 1, .lsn = a->facts.position.lsn};
    expect_ok(a, &follow);
    assert_true(file_has(a, "postgresql.conf", LINE));
    WAIT_FOR(a, !file_has(a, "postgresql.conf", LINE) && shows(a, "wal_init_zero", "on"));
}

static void set_up(void)
{
    set_up_nodes();
    make_primary();
    make_standby();
}

STORY(set_up);
