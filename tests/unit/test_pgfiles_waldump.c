#include "pgfiles/waldump.h"

#include "base/when.h"
#include "tests/lib/test.h"

#define HEAD "rmgr: Transaction len (rec/tot): 34/ 34, tx: 735, lsn: 0/0155D4E8, prev 0/0155D4A8, "

TEST(test_a_commit_has_its_transaction_and_its_time)
{
    struct waldump_record record;
    struct when when;
    uint64_t wall_ms = 0;

    assert_true(waldump_read_line(
        HEAD "desc: COMMIT 2026-03-01 02:04:11.250123 UTC; rels: base/5/16384", &record));
    assert_int_equal(record.kind, WAL_KIND_COMMIT);
    assert_int_equal(record.xid, 735);
    assert_true(when_parse(record.time, &when) && when_to_wall_ms(&when, &wall_ms));
    assert_int_equal(wall_ms, UINT64_C(1772330651250));

    assert_true(
        waldump_read_line(HEAD "desc: COMMIT_PREPARED 742: 2026-03-01 02:04:12.5 UTC", &record));
    assert_int_equal(record.kind, WAL_KIND_COMMIT_PREPARED);
    assert_int_equal(record.prepared_xid, 742);
    assert_string_equal(record.time, "2026-03-01 02:04:12.5 UTC");
}

TEST(test_the_name_of_a_prepared_transaction_makes_no_commit)
{
    struct waldump_record record;

    assert_true(waldump_read_line(
        HEAD "desc: PREPARE gid desc: COMMIT 2030-01-01 00:00:00: 2026-03-01", &record));
    assert_int_equal(record.kind, WAL_KIND_PREPARE);
    assert_false(waldump_read_line("pg_waldump: error: error in WAL record at 0/1", &record));
}
