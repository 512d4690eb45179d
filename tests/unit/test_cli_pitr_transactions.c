#include <string.h>

#include "cli/pitr/changes.h"
#include "cli/pitr/transactions.h"
#include "tests/lib/test.h"

#define SHOP       16400
#define ORDERS     16500
#define SPACE      1663
#define WITH_PARTS 0x80

/* The data of a commit are two words of time, the bits of its parts, and the parts. */
#define WORDS(...) (uint32_t[]){__VA_ARGS__}, sizeof((uint32_t[]){__VA_ARGS__})

static uint32_t oids[] = {ORDERS};
static struct table_file files[] = {
    {ORDERS,     0,     false},
    {ORDERS + 9, SPACE, true }
};
static const struct table table = {SHOP, 1, oids, 2, files};
static struct transactions all;
static struct records records;

static void begin(void)
{
    memset(&all, 0, sizeof all);
    all.major = 15;
    all.table = &table;
}

AROUND_EACH_TEST(begin, NULL);

static void append(const void *bytes, size_t size)
{
    const size_t room = RECORDS_KEPT_BYTES - records.total_bytes;

    memcpy(&records.bytes[records.total_bytes], bytes, size < room ? size : room);
    records.total_bytes += (uint32_t)size;
}

static void begin_record(uint32_t kind, uint32_t xid)
{
    records.total_bytes = WAL_RECORD_BYTES_MIN;
    memcpy(&records.bytes[4], &xid, sizeof xid);
    records.bytes[16] = (uint8_t)kind;
    records.bytes[17] = (uint8_t)(kind >> 8);
}

static void end_record(const uint32_t *data, uint32_t size)
{
    append((uint8_t[]){254}, 1);
    append(&size, sizeof size);
    append(data, size);
}

static void feed(uint32_t kind, uint32_t xid, const uint32_t *data, uint32_t size)
{
    begin_record(kind, xid);
    end_record(data, size);
    transactions_read(&all, &records);
}

/* `image` has the flags of a compressed image with a hole, or is 0. */
static void change(
    uint32_t kind, uint32_t xid, struct records_file file, uint8_t image, uint32_t flags)
{
    begin_record(kind, xid);
    append((uint8_t[]){0, image != 0 ? 0x10 : 0, 0, 0}, 4);
    append((uint8_t[]){0, 0, 0, 0, image, 0, 0}, image != 0 ? 7 : 0);
    append(&file, sizeof file);
    append(WORDS(1));
    end_record(WORDS(xid, flags << 24));
    transactions_read(&all, &records);
}

static void delete_row(uint32_t xid)
{
    change(WAL_KIND_DELETE, xid, (struct records_file){SPACE, SHOP, ORDERS}, 0, 0);
}

static struct transaction end(uint32_t xid, const uint32_t *data, uint32_t size)
{
    struct commit commit;

    begin_record(WAL_KIND_COMMIT | WITH_PARTS, xid);
    end_record(data, size);
    commit = commit_read(&records, all.major);
    return transactions_end(&all, &records, &commit);
}

TEST(test_only_rows_of_the_tables_files_count)
{
    const struct records_file own = {SPACE + 1, SHOP, ORDERS};
    struct transaction sum;

    change(WAL_KIND_DELETE, 5, own, 0x05, 0);
    change(WAL_KIND_DELETE, 5, own, 0, 0x08);
    change(WAL_KIND_DELETE, 5, own, 0, 0x10);
    change(WAL_KIND_HOT_UPDATE, 5, (struct records_file){SPACE, SHOP, ORDERS + 9}, 0, 0);
    change(WAL_KIND_UPDATE, 5, (struct records_file){SPACE + 1, SHOP, ORDERS + 9}, 0, 0);
    change(WAL_KIND_UPDATE, 5, (struct records_file){SPACE, SHOP + 1, ORDERS}, 0, 0);
    change(WAL_KIND_UPDATE, 5, (struct records_file){SPACE, SHOP, ORDERS + 1}, 0, 0);
    all.major = 14;
    change(WAL_KIND_DELETE, 5, own, 0x03, 0);
    sum = end(5, WORDS(0, 0, 0));
    assert_int_equal(sum.deleted, 2);
    assert_int_equal(sum.updated, 2);
}

TEST(test_a_prepared_commit_names_its_transaction_behind_all_lists)
{
    delete_row(5);
    delete_row(6);
    assert_int_equal(end(0, WORDS(0, 0, 256 | 8 | 16, 1, 7, 7, 7, 1, 7, 7, 7, 7, 5)).deleted, 1);
    all.major = 18;
    assert_int_equal(end(0, WORDS(0, 0, 256 | 16, 1, 7, 7, 7, 7, 6)).deleted, 1);
    assert_false(all.has_lost);
}

TEST(test_ended_transactions_leave_nothing_behind)
{
    const uint32_t open_count = TRANSACTIONS_RELATIONS_MAX - 1;

    for (uint32_t i = 1; i <= 10 * TRANSACTIONS_SLOTS + open_count; i++) {
        const uint32_t xid = i * i * 2 + i; /* These collide, unlike IDs that follow each other. */

        if (i <= 10 * TRANSACTIONS_SLOTS) {
            delete_row(xid);
            feed(WAL_KIND_LOCK, xid, WORDS(1, xid, SHOP, ORDERS));
            feed(WAL_KIND_LOCK, 0, WORDS(1, xid + 1, SHOP, ORDERS));
        }
        if (i > open_count) {
            const uint32_t old = i - open_count;
            struct transaction sum = end(old * old * 2 + old, WORDS(0, 0, 0));

            assert_true(sum.deleted == 1 && sum.locks_table && !sum.lacks_relations);
            assert_int_equal(transactions_relation(&all, sum.first_relation)->number, ORDERS);
            transactions_forget(&all, &sum);
        }
    }
    assert_int_equal(all.open_count, 0);
}

TEST(test_more_subtransactions_than_slots_give_a_rough_count)
{
    enum {
        COUNT = 64 * 1000
    };
    static uint32_t commit[4 + COUNT] = {0, 0, 2, COUNT};
    uint32_t assignment[2 + 64] = {5, 64};
    struct transaction sum;

    for (uint32_t i = 0; i < COUNT; i++) {
        commit[4 + i] = assignment[2 + i % 64] = 6 + i;
        if (i % 64 == 63) {
            feed(WAL_KIND_ASSIGNMENT, 6 + i, assignment, sizeof assignment);
        }
        delete_row(6 + i);
    }
    sum = end(5, commit, sizeof commit);
    assert_true(sum.is_rough && !all.has_lost);
    assert_int_equal(sum.deleted, COUNT);
    assert_int_equal(all.open_count, 0);
}

TEST(test_too_many_open_transactions_are_told)
{
    for (uint32_t xid = 1; xid <= TRANSACTIONS_OPEN_MAX; xid++) {
        delete_row(xid);
    }
    delete_row(1);
    assert_false(all.has_lost);
    delete_row(TRANSACTIONS_OPEN_MAX + 1);
    assert_true(all.has_lost);
}

TEST_WITH(test_the_largest_commits_stay_and_the_earliest_of_equal_ones, NULL, NULL)
{
    struct changes changes = {.count = 0};

    for (uint64_t lsn = 0; lsn < 1000; lsn++) {
        changes_add(
            &changes, (struct change){.lsn = lsn, .deleted = lsn == 500 ? 9 : 0, .updated = 1});
    }
    assert_int_equal(changes.seen_count, 1000);
    assert_true(changes.deleted == 9 && changes.updated == 1000);
    assert_true(changes.first_delete.lsn == 500 && changes.first_update.updated == 1);
    assert_int_equal(changes.first_update.lsn, 0);
    assert_int_equal(changes.count, CHANGES_KEPT);
    assert_int_equal(changes.largest[0].lsn, 500);
    assert_int_equal(changes.largest[CHANGES_KEPT - 1].lsn, CHANGES_KEPT - 2);
}
