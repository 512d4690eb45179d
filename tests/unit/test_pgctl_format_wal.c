#include "pgctl/format/wal.h"

#include <string.h>

#include "tests/lib/test.h"

static const struct wal_shape usual = {.segment_bytes = 16777216, .page_bytes = 8192};

TEST(test_segment_names_are_places)
{
    uint32_t timeline = 0;
    uint64_t lsn = 0;

    assert_true(wal_segment_parse("000000010000000000000001", usual, &timeline, &lsn));
    assert_int_equal(timeline, 1);
    assert_int_equal(lsn, 0x1000000);
    assert_true(wal_segment_parse("0000000A00000002000000FF", usual, &timeline, &lsn));
    assert_int_equal(timeline, 10);
    assert_int_equal(lsn, UINT64_C(0x2FF000000));
}

TEST(test_a_place_has_the_name_of_its_segment)
{
    static const struct wal_shape largest = {.segment_bytes = 1073741824, .page_bytes = 8192};
    char name[WAL_SEGMENT_NAME_SIZE];

    wal_segment_print(1, 0x1511A88, usual, name);
    assert_string_equal(name, "000000010000000000000001");
    wal_segment_print(10, UINT64_C(0x2FF000000), usual, name);
    assert_string_equal(name, "0000000A00000002000000FF");
    wal_segment_print(UINT32_MAX, UINT64_MAX, largest, name);
    assert_string_equal(name, "FFFFFFFFFFFFFFFF00000003");
}

TEST(test_other_names_are_no_segments)
{
    static const char *const names[] = {
        "",
        "archive_status",
        "00000002.history",
        "000000010000000000000001.partial",
        "00000001000000000000000g",
        "000000010000000000000001.00000028.backup",
        "00000001000000000000001",
        "00000001000000000000000a"};

    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        uint32_t timeline = 0;
        uint64_t lsn = 0;

        assert_false(wal_segment_parse(names[i], usual, &timeline, &lsn));
    }
}

TEST(test_a_record_ends_behind_its_bytes_and_the_headers_between)
{
    static const struct {
        uint64_t lsn;
        uint32_t bytes;
        uint64_t end;
    } cases[] = {
        {0x1511A88, 114,        0x1511B00}, /* Padded to 8. */
        {0x1511A88, 120,        0x1511B00},
        {0x1001F88, 120,        0x1002000}, /* To the last byte of the page. */
        {0x1001F88, 121,        0x1002020}, /* One byte more: a header, and the byte padded. */
        {0x1001F88, 120 + 8168, 0x1004000}, /* A whole page more. */
        {0x1001F88, 120 + 8169, 0x1004020},
        {0x1FFFF88, 121,        0x2000030}, /* The first page of a segment has a longer one. */
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(wal_record_end(cases[i].lsn, cases[i].bytes, usual), cases[i].end);
    }
}

TEST(test_the_next_record_is_behind_this_one_or_in_the_next_segment)
{
    assert_int_equal(wal_record_next(0x1511A88, 114, usual), 0x1511B00);
    assert_int_equal(wal_record_next(0x1511A88, 25, usual), 0x1511AA8);
    assert_int_equal(wal_record_begin(0x1511AA8, usual), 0x1511AA8);
    assert_int_equal(wal_record_begin(0x1512000, usual), 0x1512018);
    assert_int_equal(wal_record_begin(0x2000000, usual), 0x2000028);
    assert_int_equal(wal_record_next(UINT64_C(0x203000148), 24, usual), UINT64_C(0x204000000));
    assert_int_equal(wal_record_next(UINT64_C(0x203FFFFE8), 24, usual), UINT64_C(0x204000000));
}

TEST(test_the_end_of_wal_is_in_the_complaint)
{
    static const struct {
        const char *words;
        enum wal_stop stop;
        uint64_t lsn;
    } cases[] = {
        {"pg_waldump: error: error in WAL record at 0/1511A88: invalid record length at 0/1511B00: "
         "wanted 24, got 0\n",                                                         WAL_STOP_AT_END,  0x1511B00},
        {"pg_waldump: fatal: error in WAL record at 0/1511A88: record with incorrect prev-link "
         "0/1 at 0/1511B00\n",                                                         WAL_STOP_AFTER,   0x1511A88},
        {"pg_waldump: error: error in WAL record at 0/1511A88: unexpected pageaddr 0/0 in log "
         "segment 000000010000000000000001, offset 8192\n",                            WAL_STOP_AFTER,   0x1511A88},
        {"pg_waldump: error: could not find file \"000000010000000000000004\": No such file\n",
         WAL_STOP_NO_SEGMENT,                                                                                     0x4000000},
        {"pg_waldump: error: could not find file \"0004\": No such file\n",                     WAL_STOP_UNKNOWN, 0        },
        {"pg_waldump: error: could not find a valid record after 0/1000000\n",                  WAL_STOP_UNKNOWN, 0        },
        {"",                                                                                    WAL_STOP_UNKNOWN, 0        },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        uint64_t lsn = 0;

        assert_int_equal(wal_stop_parse(cases[i].words, usual, &lsn), cases[i].stop);
        assert_int_equal(lsn, cases[i].lsn);
    }
}

TEST(test_a_history_says_to_which_timeline_a_position_belongs)
{
    static const char history[] = "1\t0/3000060\tno recovery target specified\n"
                                  "\n"
                                  "# 2 is a comment\n"
                                  "2\t1/5000000\tbefore 2000-01-01 00:00:00+00\n"
                                  "4\t1/6000028\tno recovery target specified";
    static const struct {
        uint64_t lsn;
        uint32_t timeline;
    } cases[] = {
        {0,           1},
        {0x300005F,   1},
        {0x3000060,   2}, /* All of timeline 1 is there: the next byte is on the next one. */
        {0x104FFFFFF, 2},
        {0x105000000, 4}, /* 3 was never written on. */
        {0x106000028, 7},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(wal_history_timeline(history, cases[i].lsn, 7), cases[i].timeline);
    }
    assert_int_equal(wal_history_timeline("", 5, 3), 3);
    assert_int_equal(wal_history_timeline("1 0/", 5, 3), 3);
}

TEST(test_a_record_that_the_last_segment_cuts_off_does_not_count)
{
    static const struct {
        uint64_t page_lsn;
        uint32_t rest;       /* Of a record that began before the page. */
        uint32_t records[2]; /* The lengths of those that begin in it. */
        uint64_t end_lsn;    /* 0: this page does not tell. */
    } cases[] = {
        {0x1FFE000, 8169, {0},        0        },
        {0x1FFE000, 8168, {0},        0x2000000},
        {0x1FFE000, 100,  {8064},     0x2000000},
        {0x1FFE000, 100,  {8065},     0x1FFE080},
        {0x1FFE000, 0,    {41, 9000}, 0x1FFE048},
        {0x1FFE000, 0,    {9000},     0x1FFE000},
        {0x1000000, 8,    {20000000}, 0x1000030},
        {0x1800000, 8,    {24},       0x2000000}, /* A switch, ... */
        {0x1800000, 8,    {0},        0x2000000}, /* ... and the rest of one. */
    };
    uint8_t page[8192];

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        size_t at = (cases[i].page_lsn == 0x1000000 ? 40 : 24) + (cases[i].rest + 7) / 8 * 8;
        uint64_t end_lsn = 0;

        memset(page, 0, sizeof page);
        assert_false(wal_page_find_end(page, cases[i].page_lsn, usual, 0x2000000, &end_lsn));
        memcpy(&page[8], &cases[i].page_lsn, 8);
        memcpy(&page[16], &cases[i].rest, 4);
        for (size_t j = 0; j < 2 && cases[i].records[j] != 0; j++) {
            memcpy(&page[at], &cases[i].records[j], 4);
            at += (cases[i].records[j] + 7) / 8 * 8;
        }
        assert_int_equal(
            wal_page_find_end(page, cases[i].page_lsn, usual, 0x2000000, &end_lsn),
            cases[i].end_lsn != 0);
        assert_int_equal(end_lsn, cases[i].end_lsn);
    }
}

/* Two pages. The second record begins at `at`, and has these two bytes for its kind. */
static bool finds_file_copy(uint32_t at, uint8_t info, uint8_t manager, uint32_t from)
{
    const uint64_t lsns[] = {0x1002000, 0x1004000};
    const uint32_t sizes[] = {at - 24, 48};
    const uint32_t rest = at + 48 > 8192 ? at + 48 - 8192 : 0;
    const uint32_t kind_at = at + 16 < 8192 ? at + 16 : at + 16 + 24;
    struct wal_search search = {.shape = usual, .from_lsn = lsns[0] + from};
    static uint8_t wal[2 * 8192];

    memset(wal, 0, sizeof wal);
    memcpy(&wal[8], &lsns[0], 8);
    memcpy(&wal[24], &sizes[0], 4);
    memcpy(&wal[at], &sizes[1], 4);
    memcpy(&wal[8192 + 8], &lsns[1], 8);
    memcpy(&wal[8192 + 16], &rest, 4);
    wal[kind_at] = info;
    wal[kind_at + 1] = manager;
    assert_false(wal_search_page(&search, wal, 0x2002000)); /* A recycled segment. */
    assert_true(wal_search_page(&search, wal, lsns[0]));
    assert_true(wal_search_page(&search, &wal[8192], lsns[1]));
    return wal_search_has_file_copy(&search);
}

TEST(test_a_copy_of_a_database_is_found_wherever_its_record_begins)
{
    for (uint32_t at = 48; at < 8192; at += 8) {
        assert_true(finds_file_copy(at, 0x01, 4, at));
        assert_false(finds_file_copy(at, 0x01, 4, at + 8));
        assert_false(finds_file_copy(at, 0x10, 4, 0));
        assert_false(finds_file_copy(at, 0x00, 10, 0));
    }
}

/* A checkpoint of 114 bytes begins at `lsn`, and `more` bytes of WAL follow it. */
static bool ends_in_shutdown(uint64_t lsn, uint8_t kind, uint64_t redo_lsn, uint32_t more)
{
    static uint8_t pages[2 * 8192];
    const uint32_t bytes = 114;
    const uint64_t end_lsn = wal_record_end(wal_record_end(lsn, bytes, usual), more, usual);
    const uint64_t first_lsn = ((end_lsn - 1) / 8192 - 1) * 8192;
    uint8_t record[120] = {[16] = kind};

    memcpy(record, &bytes, sizeof bytes);
    memcpy(&record[26], &redo_lsn, sizeof redo_lsn);
    memset(pages, 0xee, sizeof pages);
    for (uint32_t at = 0; at < sizeof record; at++) {
        lsn = wal_record_begin(lsn, usual);
        pages[lsn++ - first_lsn] = record[at];
    }
    return wal_ends_in_shutdown(pages, usual, end_lsn);
}

TEST(test_a_shutdown_is_found_only_at_the_end_of_wal_wherever_a_page_cuts_it)
{
    static const uint64_t borders[] = {0x3004000, 0x4000000};

    for (size_t i = 0; i < 2; i++) {
        for (uint64_t lsn = borders[i] - 400; lsn < borders[i] + 400; lsn += 8) {
            lsn = wal_record_begin(lsn, usual);
            assert_true(ends_in_shutdown(lsn, 0x00, lsn, 0));
            assert_false(ends_in_shutdown(lsn, 0x10, lsn, 0));
            assert_false(ends_in_shutdown(lsn, 0x00, lsn - 56, 0));
            assert_false(ends_in_shutdown(lsn, 0x00, lsn, 56));
        }
    }
}

static void put_database_record(uint8_t *record, uint8_t info, const uint32_t *data, uint8_t bytes)
{
    const uint32_t size = 26U + bytes;

    memcpy(record, &size, 4);
    record[16] = info;
    record[17] = 4;
    record[24] = 255;
    record[25] = bytes;
    memcpy(&record[26], data, bytes);
}

/* Two pages. At `at` the database 16400 is copied into the tablespace 1663. A record of the kind
 * `info` follows. */
static bool finds_drop(uint32_t at, uint16_t magic, uint8_t info, struct wal_copy dropped)
{
    const uint64_t lsns[] = {0x1002000, 0x1004000};
    const uint32_t filler = at - 24;
    const uint32_t end = at + 48 > 8192 ? at + 42 : at + 48 + 38;
    const uint32_t rest = end > 8192 && at + 48 != 8192 ? end - 8192 : 0;
    struct wal_search search = {.shape = usual, .from_lsn = lsns[0]};
    static uint8_t wal[2 * 8192];

    memset(wal, 0, sizeof wal);
    memcpy(&wal[24], &filler, 4);
    put_database_record(&wal[at], 0x01, (const uint32_t[]){16400, 1663, 4, 1663}, 16);
    put_database_record(
        &wal[at + 48], info, (const uint32_t[]){dropped.database, 1, dropped.tablespace}, 12);
    memmove(&wal[8192 + 24], &wal[8192], 128);
    memcpy(&wal[8192 + 16], &rest, 4);
    for (size_t i = 0; i < 2; i++) {
        memcpy(&wal[i * 8192], &magic, 2);
        memcpy(&wal[i * 8192 + 8], &lsns[i], 8);
        assert_true(wal_search_page(&search, &wal[i * 8192], lsns[i]));
    }
    assert_int_equal(search.oldest_oid, 16400);
    return wal_search_drops_each_copy(&search);
}

TEST(test_a_copy_ends_only_with_the_drop_of_its_own_directory)
{
    const uint16_t of_14 = 0xD10D;
    const uint16_t of_15 = 0xD110;

    for (uint32_t at = 8000; at < 8192; at += 8) {
        assert_true(finds_drop(at, of_14, 0x11, (struct wal_copy){16400, 1663}));
        assert_true(finds_drop(at, of_15, 0x21, (struct wal_copy){16400, 1663}));
        assert_false(finds_drop(at, of_15, 0x11, (struct wal_copy){16400, 1663}));
        assert_false(finds_drop(at, of_15, 0x21, (struct wal_copy){16401, 1663}));
        assert_false(finds_drop(at, of_15, 0x21, (struct wal_copy){16400, 16390})); /* A move. */
    }
}
