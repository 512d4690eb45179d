#include "pgctl/format/lost.h"

#include "tests/lib/test.h"

#define HEAD(lsn) "rmgr: Transaction len (rec/tot):     46/    46, tx:        735, lsn: " lsn ", "

TEST(test_commits_are_counted_and_nothing_else)
{
    struct pg_lost_wal lost = {0};
    struct lost_own own = {0};

    lost_count_line(&lost, &own, HEAD("0/0155D4E8") "desc: ABORT 2026-12-23 21:58:07.000001 UTC\n");
    assert_int_equal(lost.transactions, 0);
    lost_count_line(
        &lost, &own, HEAD("0/0155D4E8") "desc: COMMIT 2026-12-23 21:58:08.123456 UTC\n");
    lost_count_line(
        &lost, &own,
        HEAD("0/0155D600") "desc: COMMIT 2026-12-23 21:58:09.5 UTC; inval msgs: catcache 7");
    lost_count_line(
        &lost, &own,
        HEAD("0/0155D700") "desc: COMMIT_PREPARED 742: 2026-12-23 21:58:10.000001 UTC\n");
    lost_count_line(&lost, &own, "pg_waldump: error: error in WAL record at 0/155D718");
    assert_int_equal(lost.transactions, 3);
    assert_string_equal(lost.first_commit, "2026-12-23 21:58:08.123456 UTC");
    assert_string_equal(lost.last_commit, "2026-12-23 21:58:10.000001 UTC");
}

/* Its client was told that it can be committed, whatever happens. */
TEST(test_a_prepared_transaction_is_counted_once)
{
    struct pg_lost_wal lost = {0};
    struct lost_own own = {0};

    lost_count_line(
        &lost, &own, HEAD("0/0155D400") "desc: PREPARE gid desc: COMMIT 20\033[2J: 2026-12-23\n");
    assert_int_equal(lost.transactions, 1);
    assert_string_equal(lost.first_commit, "20");
    lost_count_line(&lost, &own, "tx: 0, desc: COMMIT_PREPARED 735: 2026-12-23 21:58:10.1 UTC\n");
    assert_int_equal(lost.transactions, 1);
    lost_count_line(&lost, &own, "tx: 736, desc: PREPARE gid x: 2026-12-23 21:58:11.1 UTC\n");
    lost_count_line(&lost, &own, "tx: 0, desc: ABORT_PREPARED 736: 2026-12-23 21:58:12.1 UTC\n");
    lost_count_line(&lost, &own, "tx: 0, desc: ABORT_PREPARED 700: 2026-12-23 21:58:13.1 UTC\n");
    assert_int_equal(lost.transactions, 1);
}

TEST(test_a_commit_of_the_daemon_is_no_loss)
{
    static const char commit[] = HEAD("0/0155D528") "desc: COMMIT 2026-12-23 21:58:08.123456 UTC\n";
    struct pg_lost_wal lost = {0};
    struct lost_own own = {0};

    lost_count_line(&lost, &own, "rmgr: LogicalMessage tx:        734, " LOST_OWN_MESSAGE);
    lost_count_line(&lost, &own, commit);
    assert_int_equal(lost.transactions, 1);
    /* The name of a prepared transaction may have a line break, and then such a line. */
    lost_count_line(&lost, &own, "rmgr: LogicalMessage tx:        735, " LOST_OWN_MESSAGE);
    lost_count_line(&lost, &own, commit);
    assert_int_equal(lost.transactions, 2);
    own = (struct lost_own){0};
    lost_count_line(&lost, &own, "rmgr: LogicalMessage tx:        735, " LOST_OWN_MESSAGE);
    lost_count_line(&lost, &own, commit);
    assert_int_equal(lost.transactions, 2);
}

TEST(test_nor_is_one_whose_message_was_rolled_back)
{
    struct pg_lost_wal lost = {0};
    struct lost_own own = {0};

    lost_count_line(&lost, &own, "rmgr: LogicalMessage tx:        735, " LOST_OWN_MESSAGE);
    lost_count_line(&lost, &own, "tx: 735, desc: ABORT 2026-12-23 21:58:08.1 UTC\n");
    lost_count_line(&lost, &own, "tx: 734, desc: COMMIT 2026-12-23 21:58:08.2 UTC\n");
    assert_int_equal(lost.transactions, 0);
    lost_count_line(&lost, &own, "tx: 737, desc: ABORT 2026-12-23 21:58:09.1 UTC\n");
    lost_count_line(&lost, &own, "tx: 736, desc: COMMIT 2026-12-23 21:58:09.2 UTC\n");
    assert_int_equal(lost.transactions, 1);
}

TEST(test_a_report_comes_back_as_it_was)
{
    const struct pg_lost_wal lost = {
        .wall_ms = UINT64_MAX,
        .timeline = UINT32_MAX,
        .from_lsn = 0x4000000,
        .to_lsn = UINT64_MAX,
        .transactions = UINT64_MAX,
        .first_commit = "2026-12-23 21:58:08.123456 UTC",
        .last_commit = "2026-12-23 21:58:10.000001 UTC",
    };
    char text[LOST_REPORT_SIZE];
    struct pg_lost_wal back;

    lost_print(&lost, text);
    assert_true(lost_parse(text, &back));
    assert_int_equal(back.wall_ms, lost.wall_ms);
    assert_int_equal(back.timeline, lost.timeline);
    assert_int_equal(back.from_lsn, lost.from_lsn);
    assert_int_equal(back.to_lsn, lost.to_lsn);
    assert_int_equal(back.transactions, lost.transactions);
    assert_string_equal(back.first_commit, lost.first_commit);
    assert_string_equal(back.last_commit, lost.last_commit);
    assert_false(lost_parse("wall_ms: 1\n", &back)); /* Cut off. */
}

#define LEFT_1 "# pgbaton left timeline 1 at 90000 before 2048\n"

TEST(test_only_an_undo_brings_transactions_back)
{
    struct pg_lost_wal lost = {.wall_ms = 91000, .timeline = 1, .from_lsn = 0x100, .to_lsn = 0x900};

    assert_true(lost_is_back(&lost, "1\t0/900\tundo\n" LEFT_1));
    assert_false(lost_is_back(&lost, "1\t0/100\trestore\n" LEFT_1));
    assert_false(lost_is_back(&lost, "1\t0/8F8\tonly a part\n" LEFT_1));
    assert_false(lost_is_back(&lost, "1\t0/900\tfailover\n"));
    lost.wall_ms = 1000;
    assert_false(lost_is_back(&lost, "1\t0/900\tundo\n" LEFT_1));
}
