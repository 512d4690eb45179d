#include <string.h>

#include "cli/pitr/drops.h"
#include "tests/lib/test.h"

#define PAGE_BYTES   (4 * RECORDS_KEPT_BYTES) /* The tests of stop.c cross pages. */
#define YEAR_2000_US UINT64_C(946684800000000)
#define WITH_PARTS   0x80
#define SHOP         16400

/* The data of a commit are two words of time, the bits of its parts, and the parts. */
#define ADD(kind, xid, ...) \
    add(kind, xid, (uint32_t[]){__VA_ARGS__}, sizeof((uint32_t[]){__VA_ARGS__}))

static uint8_t page[PAGE_BYTES];
static uint32_t used;
static struct drop found[2 * DROPS_OPEN_MAX];

static void begin(void)
{
    memset(page, 0, sizeof page);
    used = 40;
}

AROUND_EACH_TEST(begin, NULL);

static uint64_t add(uint32_t kind, uint32_t xid, const uint32_t *data, uint32_t size)
{
    const uint32_t lsn = used;
    const uint32_t total = 29 + size;

    memcpy(&page[lsn], &total, sizeof total);
    memcpy(&page[lsn + 4], &xid, sizeof xid);
    page[lsn + 16] = (uint8_t)kind;
    page[lsn + 17] = (uint8_t)(kind >> 8);
    page[lsn + 24] = 254;
    memcpy(&page[lsn + 25], &size, sizeof size);
    memcpy(&page[lsn + 29], data, size);
    used += (total + 7) / 8 * 8;
    return lsn;
}

static void take(void *owner, const struct drop *drop)
{
    uint32_t *count = owner;

    found[(*count)++] = *drop;
}

static uint32_t count_drops(uint32_t major)
{
    const struct wal_shape shape = {PAGE_BYTES, PAGE_BYTES};
    uint32_t count = 0;
    struct drops_search search = {.major = major, .take = take, .owner = &count};

    drops_read_page(&search, (struct records_page){.shape = shape, .bytes = page});
    drops_finish(&search);
    return count;
}

TEST(test_only_commits_that_remove_files_are_found)
{
    const uint64_t lsn =
        ADD(WAL_KIND_COMMIT | WITH_PARTS, 1, 5, 0, 7, SHOP, 1663, 1, 99, 2, 1663, SHOP, 8, 1663,
            SHOP, 9);

    ADD(WAL_KIND_COMMIT, 2, 6, 0);
    ADD(WAL_KIND_COMMIT | WITH_PARTS, 3, 6, 0, 1, SHOP, 1663);
    ADD(WAL_KIND_ABORT | WITH_PARTS, 4, 6, 0, 4, 1, 1663, SHOP, 8);
    ADD(WAL_KIND_COMMIT_PREPARED | WITH_PARTS, 0, 7, 0, 4, 1, 1663, SHOP + 1, 8);
    assert_int_equal(count_drops(15), 2);
    assert_int_equal(found[0].lsn, lsn);
    assert_int_equal(found[0].wall_us, YEAR_2000_US + 5);
    assert_int_equal(found[0].database, SHOP);
    assert_int_equal(found[0].files, 2);
    assert_int_equal(found[1].database, SHOP + 1);
}

TEST(test_a_commit_with_too_many_subtransactions_is_still_found)
{
    static const uint32_t data[20010] = {5, 0, 7, SHOP, 1663, 20000, [20006] = 1};

    add(WAL_KIND_COMMIT | WITH_PARTS, 1, data, sizeof data);
    assert_int_equal(count_drops(15), 1);
    assert_int_equal(found[0].kind, DROP_UNREAD);
    assert_int_equal(found[0].database, SHOP);
}

TEST(test_a_database_has_the_place_of_its_drop_and_the_time_of_its_commit)
{
    const uint64_t lsn = ADD(WAL_KIND_DROP_DATABASE, 1, SHOP, 1, 1663);

    ADD(WAL_KIND_DROP_DATABASE, 0, SHOP + 1, 1, 1663);
    ADD(WAL_KIND_DROP_DATABASE_UNTIL_14, 2, SHOP + 2, 1, 1663);
    ADD(WAL_KIND_COMMIT, 2, 5, 0);
    ADD(WAL_KIND_COMMIT, 1, 6, 0);
    assert_int_equal(count_drops(15), 1);
    assert_int_equal(found[0].kind, DROP_DATABASE);
    assert_int_equal(found[0].lsn, lsn);
    assert_int_equal(found[0].wall_us, YEAR_2000_US + 6);
    assert_int_equal(count_drops(14), 1);
    assert_int_equal(found[0].database, SHOP + 2);
}

TEST(test_each_database_is_found_even_without_its_commit)
{
    for (uint32_t xid = 1; xid <= DROPS_OPEN_MAX + 1; xid++) {
        ADD(WAL_KIND_DROP_DATABASE, xid, SHOP, 1, 1663);
    }
    assert_int_equal(count_drops(15), DROPS_OPEN_MAX + 1);
}
