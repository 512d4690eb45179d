#include <string.h>

#include "cli/pitr/stop.h"
#include "tests/lib/test.h"

#define PAGE_BYTES   128 /* So that each part of a record crosses a page in some case. */
#define DROPPER      77
#define YEAR_2000_US UINT64_C(946684800000000)

static const struct wal_shape shape = {.segment_bytes = 4 * PAGE_BYTES, .page_bytes = PAGE_BYTES};
static uint8_t wal[4 * RECORDS_KEPT_BYTES];
static uint64_t places[16]; /* Of the records of the story. */

static uint64_t add(uint64_t lsn, uint8_t *record, uint32_t bytes)
{
    memcpy(record, &bytes, sizeof bytes);
    for (uint32_t i = 0; i < bytes; i++) {
        if (lsn % PAGE_BYTES == 0) {
            memcpy(&wal[lsn + 8], &lsn, sizeof lsn);
            memcpy(&wal[lsn + 16], &(uint32_t){i == 0 ? 0 : bytes - i}, sizeof bytes);
            if (lsn % shape.segment_bytes == 0) {
                memcpy(&wal[lsn + 32], &shape, sizeof shape);
            }
            lsn = wal_record_begin(lsn, shape);
        }
        wal[lsn++] = record[i];
    }
    return (lsn + 7) / 8 * 8;
}

/* Each letter is a record: a Commit, a Long commit, a commit in the Future, the Mark of the DROP,
 * that of anOther row, the DROP's Delete and its Abort, a Shutdown, and a new Tablespace. */
static void search_in(const char *story, uint32_t shift, struct stop_search *search)
{
    static const char letters[] = "CLFMODAST";
    static const uint8_t kinds[][2] = {
        {0x80, 1 },
        {0,    1 },
        {0,    1 },
        {0x70, 10},
        {0x70, 10},
        {0x10, 10},
        {0x20, 1 },
        {0,    0 },
        {0,    5 }
    };
    static const uint32_t address[] = {1664, 0, 1262, 0};
    static uint8_t record[2 * RECORDS_KEPT_BYTES];
    uint64_t lsn = shape.segment_bytes;

    memset(wal, 0, sizeof wal);
    for (size_t i = 0; story[i] != '\0'; i++) {
        const bool has_block = story[i] == 'M' || story[i] == 'O';
        const uint32_t at = has_block ? 44 : 24;
        const uint32_t bytes = story[i] == 'L' ? RECORDS_KEPT_BYTES + 999 : 8 + shift;

        memset(record, 0, sizeof record);
        record[4] = story[i] == 'D' || story[i] == 'A' ? DROPPER : 0;
        memcpy(&record[16], kinds[strchr(letters, story[i]) - letters], 2);
        memcpy(&record[28], address, has_block ? sizeof address : 0);
        record[at] = 254;
        memcpy(&record[at + 1], &bytes, sizeof bytes);
        record[at + 5] = story[i] == 'F' || story[i] == 'O' ? 9 : 4; /* The time, or the row. */
        places[i] = wal_record_begin(lsn, shape);
        lsn = add(lsn, record, at + 5 + bytes);
    }
    search->shape = shape;
    for (uint64_t page = shape.segment_bytes; page < lsn + PAGE_BYTES; page += PAGE_BYTES) {
        stop_read_page(search, &wal[page], page);
    }
}

TEST(test_only_a_drop_that_is_under_way_is_worth_later_commits)
{
    static const struct {
        const char *story;
        bool avoids;
    } cases[] = {
        {"LCMDO",  true },
        {"MCMCDC", true },
        {"CCMDS",  true },
        {"CCMDAC", false},
        {"CCMDSC", false},
        {"CCMC",   false},
        {"CCO",    false},
    };

    for (uint32_t shift = 0; shift < PAGE_BYTES; shift += 3) {
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
            struct stop_search search = {
                .row = {.file = 1262, .offset = 4, .xmax = DROPPER}
            };

            search_in(cases[i].story, shift, &search);
            assert_int_equal(stop_avoids_drop(&search), cases[i].avoids);
            assert_true(!cases[i].avoids || search.before_lsn == places[1]);
        }
    }
}

TEST(test_a_tablespace_counts_up_to_the_first_later_commit)
{
    static const char *const stories[] = {"CFTC", "LTTFC", "CTCF"};

    for (size_t i = 0; i < ARRAY_SIZE(stories); i++) {
        struct stop_search search = {.until_wall_us = YEAR_2000_US + 4};

        search_in(stories[i], 0, &search);
        assert_true(search.is_over);
        assert_int_equal(search.last_wall_us, search.until_wall_us);
        assert_int_equal(search.before_lsn, i == 0 ? 0 : places[0]);
        assert_int_equal(search.loses_commits, i == 2);
    }
}

static uint32_t count_held_segments(const char *story, uint32_t shift)
{
    struct stop_search search = {.until_lsn = 0};
    uint32_t count = 0;

    search_in(story, shift, &search);
    for (uint64_t lsn = shape.segment_bytes; lsn <= search.last_lsn; lsn += shape.segment_bytes) {
        count += records_may_create_tablespace(&wal[lsn], shape.segment_bytes) ? 1 : 0;
    }
    return count;
}

TEST(test_one_segment_alone_shows_a_tablespace_wherever_it_is_cut)
{
    for (uint32_t shift = 0; shift < shape.segment_bytes; shift++) {
        assert_int_equal(count_held_segments("CTC", shift), 1);
        assert_int_equal(count_held_segments("CMC", shift), 0);
    }
    assert_true(records_may_create_tablespace(wal, shape.segment_bytes)); /* It has no header. */
}
