#include "pgctl/record.h"

#include <string.h>

#include "base/text.h"
#include "tests/lib/test.h"

static const struct pg_record full = {
    .data_dir_id = UINT64_MAX,
    .marker_epoch = UINT64_MAX,
    .follow_epoch = UINT64_MAX,
    .follow_timeline = UINT32_MAX,
    .follow_lsn = UINT64_MAX,
    .partial = true,
    .forked = true,
    .fork_has_data = true,
    .restored = true,
    .left_behind = true,
    .free_epoch = UINT64_MAX,
    .promised_lsn = UINT64_MAX,
    .has_own_signal = true,
    .doubt = UINT64_MAX,
    .doubt_id = UINT64_MAX - 1,
    .kept_epoch = UINT64_MAX - 2,
    .is_kept_alone = true,
    .wal_loss =
        {.wall_ms = UINT64_MAX, .epoch = UINT64_MAX - 3, .lsn = UINT64_MAX - 4, .is_kept = true},
};

TEST(test_a_record_comes_back_as_it_was)
{
    char text[RECORD_TEXT_SIZE];
    struct pg_record back;
    struct err err;

    record_print(&full, text);
    test_ok(record_parse(text, &back, &err), &err);
    assert_int_equal(back.data_dir_id, full.data_dir_id);
    assert_int_equal(back.marker_epoch, full.marker_epoch);
    assert_int_equal(back.follow_epoch, full.follow_epoch);
    assert_int_equal(back.follow_timeline, full.follow_timeline);
    assert_int_equal(back.follow_lsn, full.follow_lsn);
    assert_true(back.partial);
    assert_true(back.forked);
    assert_true(back.fork_has_data);
    assert_true(back.restored);
    assert_true(back.left_behind);
    assert_int_equal(back.free_epoch, full.free_epoch);
    assert_int_equal(back.promised_lsn, full.promised_lsn);
    assert_true(back.has_own_signal);
    assert_int_equal(back.doubt, full.doubt);
    assert_int_equal(back.doubt_id, full.doubt_id);
    assert_int_equal(back.kept_epoch, full.kept_epoch);
    assert_true(back.is_kept_alone);
    assert_int_equal(back.wal_loss.wall_ms, full.wal_loss.wall_ms);
    assert_int_equal(back.wal_loss.epoch, full.wal_loss.epoch);
    assert_int_equal(back.wal_loss.lsn, full.wal_loss.lsn);
    assert_true(back.wal_loss.is_kept);
}

TEST(test_any_changed_byte_is_noticed)
{
    char text[RECORD_TEXT_SIZE];
    size_t length;

    record_print(&full, text);
    length = strlen(text);
    for (size_t i = 0; i < length - 1; i++) {
        struct pg_record back;
        struct err err;
        const char kept = text[i];

        text[i] = (char)(kept ^ 1);
        assert_int_not_equal(record_parse(text, &back, &err), STATUS_OK);
        assert_int_equal(back.data_dir_id, 0);
        text[i] = kept;
    }
}

TEST(test_any_cut_is_noticed)
{
    char text[RECORD_TEXT_SIZE];

    record_print(&full, text);
    for (size_t length = strlen(text) - 2; length > 0; length--) {
        struct pg_record back;
        struct err err;

        text[length] = '\0';
        assert_int_not_equal(record_parse(text, &back, &err), STATUS_OK);
    }
}

TEST(test_a_followed_epoch_counts_once_its_first_commit_is_there)
{
    const struct pg_record record = {
        .data_dir_id = 1,
        .marker_epoch = 4,
        .follow_epoch = 5,
        .follow_timeline = 7,
        .follow_lsn = 1000};

    assert_int_equal(record_epoch_at(&record, (struct pg_position){7, 999}), 4);
    assert_int_equal(record_epoch_at(&record, (struct pg_position){7, 1000}), 5);
    assert_int_equal(record_epoch_at(&record, (struct pg_position){6, 5000}), 4);
    assert_int_equal(record_epoch_at(&record, (struct pg_position){8, 5000}), 4);
    assert_int_equal(record_epoch_at(&record, (struct pg_position){0}), 4);
}

/* The cluster has lost all its Raft stores, and counts from 1 again. */
TEST(test_a_lower_epoch_replaces_a_higher_one_of_before)
{
    struct pg_record record = {
        .data_dir_id = 1,
        .marker_epoch = 6,
        .follow_epoch = 1,
        .follow_timeline = 7,
        .follow_lsn = 1000};

    assert_int_equal(record_epoch_at(&record, (struct pg_position){7, 999}), 6);
    assert_int_equal(record_epoch_at(&record, (struct pg_position){7, 1000}), 1);
    record.follow_lsn = 0; /* Where its first commit ended is not known. */
    assert_int_equal(record_epoch_at(&record, (struct pg_position){7, 2000}), 6);
}

/* A standby cluster follows a primary that has begun its next timeline meanwhile. */
TEST(test_wal_that_goes_on_outside_is_of_that_epoch_on_each_timeline)
{
    const struct pg_position end = {6, 900};
    struct pg_upstream upstream = {.epoch = 5, .timeline = 6, .marker_lsn = 1000};
    struct pg_record record = {.data_dir_id = 1, .marker_epoch = 4};

    record_follow(&record, &upstream, end);
    assert_int_equal(record_epoch_at(&record, (struct pg_position){7, 5000}), 4);
    upstream.unproven = true;
    record_follow(&record, &upstream, end);
    assert_int_equal(record_epoch_at(&record, (struct pg_position){7, 5000}), 5);
}

TEST(test_the_high_water_mark_falls_only_for_a_primary_or_other_files)
{
    static struct pg_facts facts = {.record = {.data_dir_id = 7}, .in_recovery = true};
    struct pg_high_water mark = {.data_dir_id = 7, .lsn = 5000};

    facts.whole_lsn = 3000;
    record_raise_high_water(&mark, &facts, true);
    record_raise_high_water(&mark, &facts, false); /* The rules may outlive the mode. */
    facts.in_recovery = false;                     /* Somebody has started it by hand. */
    record_raise_high_water(&mark, &facts, true);
    assert_int_equal(mark.lsn, 5000);
    facts.writable = true;
    record_raise_high_water(&mark, &facts, true);
    assert_int_equal(mark.lsn, 3000);
    facts = (struct pg_facts){.record = {.data_dir_id = 8}, .in_recovery = true, .whole_lsn = 100};
    record_raise_high_water(&mark, &facts, true);
    assert_int_equal(mark.data_dir_id, 7); /* Somebody may put those files back. */
    text_copy_cut(facts.receiver_state, sizeof facts.receiver_state, "streaming");
    record_raise_high_water(&mark, &facts, true);
    assert_int_equal(mark.lsn, 100);
    facts.whole_lsn = 50;
    facts.record.marker_epoch = 2; /* An operator has named a primary that had less. */
    record_raise_high_water(&mark, &facts, true);
    assert_int_equal(mark.lsn, 50);
    record_raise_high_water(&mark, &facts, false);
    assert_int_equal(mark.lsn, 0);
}

/* It streamed on after a restart of the primary, and its daemon learns that only later (seed
 * 5090597). */
TEST(test_the_mark_outlives_an_epoch_but_not_a_timeline)
{
    static struct pg_facts facts = {
        .record = {.data_dir_id = 7, .marker_epoch = 3},
        .position = {.timeline = 2               },
        .in_recovery = true,
        .whole_lsn = 5000,
    };
    struct pg_high_water mark = {0};

    record_raise_high_water(&mark, &facts, true);
    facts.whole_lsn = 4000;
    facts.record.marker_epoch = 4;
    facts.record.follow_timeline = 2;
    record_raise_high_water(&mark, &facts, true);
    assert_int_equal(mark.lsn, 5000);
    facts.record.marker_epoch = 5;
    facts.record.follow_timeline = 3;
    record_raise_high_water(&mark, &facts, true);
    assert_int_equal(mark.lsn, 4000);
}

TEST(test_a_second_doubt_never_narrows_the_first)
{
    struct pg_record record = full;
    char text[RECORD_TEXT_SIZE];
    struct err err;

    record.doubt = PG_DOUBT_NONE;
    record_add_doubt(&record, PG_DOUBT_FILE_COPY, 1, UINT32_MAX - 1);
    record_add_doubt(&record, PG_DOUBT_FILE_COPY, UINT64_MAX, UINT32_MAX);
    record_print(&record, text);
    test_ok(record_parse(text, &record, &err), &err);
    assert_int_equal(record.doubt_oid, UINT32_MAX - 1);
    record_add_doubt(&record, PG_DOUBT_WAL_CHANGED, 2, 0);
    record_add_doubt(&record, PG_DOUBT_FILE_COPY, 3, 16400);
    assert_int_equal(record.doubt_oid, 0);
}
