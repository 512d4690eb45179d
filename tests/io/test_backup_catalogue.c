#include "backup/pgbackrest/info_yaml.h"

#include <stdlib.h>
#include <string.h>

#include "backup/calendar.h"
#include "backup/pgbackrest/output.h"
#include "backup/retention.h"
#include "base/assert.h"
#include "base/text.h"
#include "tests/lib/test.h"

#define HOUR_MS UINT64_C(3600000)
#define DAY_MS  (24 * HOUR_MS)
#define BEGIN   (20000 * DAY_MS) /* A midnight. */

#define ITEM(database, type)                                                             \
    "{\"archive\":{\"start\":\"0000001A0000000000000002\",\"stop\":null},\"database\":{" \
    "\"id\":" #database                                                                  \
    ",\"repo-key\":1},\"info\":{\"size\":23000000},\"label\":\"20260301-020000F\","      \
    "\"lsn\":{\"start\":\"0/2000028\",\"stop\":\"1/138\"},\"prior\":null,"               \
    "\"timestamp\":{\"start\":100,\"stop\":160},\"type\":\"" type "\"}"
#define HEAD                                                                                     \
    "[{\"archive\":[{\"database\":{\"id\":2},\"id\":\"15-2\",\"max\":\"0000001A00000001000000FF" \
    "\"}],\"backup\":["
#define TAIL                                                                         \
    "],\"db\":[{\"id\":1,\"system-id\":7000000000000000001,\"version\":\"13\"},"     \
    "{\"id\":2,\"system-id\":18000000000000000001,\"version\":\"15\"}],\"status\":{" \
    "\"code\":0,\"lock\":{\"backup\":{\"held\":true}},\"message\":\"ok\"}}]\n"

static const struct conf_backup daily = {
    .every_ms = DAY_MS, .at_ms = 2 * HOUR_MS, .full_every_ms = 7 * DAY_MS};

static enum status parse(const char *json, struct backups *backups, struct err *err)
{
    return backups_parse(json, strlen(json), backups, err);
}

TEST(test_backups_of_both_databases_of_a_stanza_are_read)
{
    struct backups found;
    struct err err;

    assert_int_equal(
        parse(HEAD ITEM(1, "full") "," ITEM(2, "full") "," ITEM(2, "diff") TAIL, &found, &err),
        STATUS_OK);
    assert_true(found.has_stanza && found.is_locked);
    assert_true(found.system_id == UINT64_C(18000000000000000001));
    assert_string_equal(found.archive_max, "0000001A00000001000000FF");
    assert_int_equal(found.items[0].major, 13);
    assert_ptr_equal(backups_oldest(&found), &found.items[1]);
    assert_ptr_equal(backups_newest(&found), &found.items[2]);
    assert_false(found.items[2].is_full);
    assert_int_equal(found.items[2].timeline, 26);
    assert_int_equal(found.items[2].stop_lsn, 0x100000138);
    assert_int_equal(found.items[2].stop_wall_ms, 160000);
    assert_int_equal(backups_owner(&found, &daily, 7000000000000000001), BACKUPS_INHERITED);
    backups_free(&found);
}

TEST(test_annotations_and_the_size_of_a_segment_are_read)
{
    static const char json[] = HEAD
        "{annotation: {pgbaton-cluster: '000000ab', pgbaton-node: n2, pgbaton-reason: repair,"
        " pgbaton-verified: '7000 1-1F', pgbaton-damage: '9000 $(x)'}, label: 1-1F, error: true,"
        " archive: {start: '000000010000000000000009'}, lsn: {start: 0/900028}, database: {id: 2},"
        " timestamp: {stop: 1}}" TAIL;
    struct backups found;
    struct err err;

    assert_int_equal(parse(json, &found, &err), STATUS_OK);
    assert_int_equal(found.segment_bytes, 1 << 20);
    assert_int_equal(found.items[0].cluster, 0xab);
    assert_true(found.items[0].is_repair && found.items[0].is_broken);
    assert_true(found.items[0].has_bad_pages);
    assert_int_equal(found.damage.wall_ms, 0);
    backups_free(&found);
}

TEST(test_a_missing_passphrase_is_named)
{
    static const char output[] =
        "[{\"cipher\":\"none\",\"repo\":[{\"cipher\":\"none\",\"key\":2,\"status\":{\"code\":99,"
        "\"message\":\"[FormatError] unable to load info file:\\nFormatError: key/value found "
        "outside of section at line 1: Salted__\x93\x01\xff\"}}]}]";
    struct backups found;
    struct err err;

    assert_int_equal(backups_parse(output, strlen(output), &found, &err), STATUS_IO);
    assert_non_null(strstr(err.text, "repo2-cipher-pass"));
}

TEST(test_a_file_counts_as_sent_only_if_just_the_other_repositories_refuse)
{
    static const char some[] = "ERROR: [104]: archive-push command encountered error(s):\n"
                               "       repo1: [FileOpenError] unable to load info file\n"
                               "       repo3: [FileWriteError] No space left on device\n";
    char why[256];

    assert_false(backups_find_refusal(104, some, 2, why, sizeof why));
    assert_true(backups_find_refusal(104, some, 3, why, sizeof why));
    assert_string_equal(why, "[FileWriteError] No space left on device");
    assert_true(backups_find_refusal(143, some, 2, why, sizeof why));
    assert_true(backups_find_refusal(104, "ERROR: [104]: other words\n", 2, why, sizeof why));
    /* archive-push-queue-max has dropped it. */
    assert_true(backups_find_refusal(0, "WARN: dropped WAL file\n", 2, why, sizeof why));
}

TEST(test_thousands_of_backups_are_read)
{
    char *json = malloc(BACKUPS_JSON_MAX);
    struct backups found;
    struct text text;
    struct err err;

    text_init(&text, json, BACKUPS_JSON_MAX);
    text_add(&text, HEAD ITEM(2, "full"));
    for (int i = 1; i < 3000; i++) {
        text_add(&text, "," ITEM(2, "diff"));
    }
    text_add(&text, TAIL);
    assert_int_equal(parse(json, &found, &err), STATUS_OK);
    assert_int_equal(found.count, 3000);
    backups_free(&found);
    free(json);
}

TEST(test_a_repository_that_cannot_be_read_is_not_an_empty_one)
{
    static const char *const odd[] = {"", "[]", "[{}]", "{", "[1]", HEAD "{}" TAIL};
    struct backups found;
    struct err err;

    assert_int_equal(parse("[{\"status\":{\"code\":1}}]", &found, &err), STATUS_OK);
    assert_int_equal(backups_owner(&found, &daily, 1), BACKUPS_NOBODYS);
    assert_int_equal(
        parse(
            "[{\"repo\":[{\"status\":{\"code\":99,\"message\":\"unable to load:\\nPermission "
            "denied\\nHINT: more\"}}],\"status\":{\"code\":99,\"message\":\"other\"}}]",
            &found, &err),
        STATUS_IO);
    assert_string_equal(err.text, "Permission denied");
    for (size_t i = 0; i < ARRAY_SIZE(odd); i++) {
        assert_int_equal(parse(odd[i], &found, &err), STATUS_INVALID);
    }
}

TEST(test_the_stanza_of_another_database_is_taken_over_only_after_an_upgrade)
{
    const struct backups found = {.has_stanza = true, .system_id = 71};

    assert_int_equal(backups_owner(&found, &daily, 71), BACKUPS_OURS);
    assert_int_equal(backups_owner(&found, &daily, 72), BACKUPS_FOREIGN);
    assert_int_equal(
        backups_owner(&found, &(struct conf_backup){.upgraded_from = "70"}, 72), BACKUPS_FOREIGN);
    assert_int_equal(
        backups_owner(&found, &(struct conf_backup){.upgraded_from = "71"}, 72), BACKUPS_INHERITED);
}

static struct backups_item made(uint64_t start_ms, uint64_t stop_ms, bool is_full)
{
    return (struct backups_item){
        .is_current = true,
        .is_full = is_full,
        .start_wall_ms = BEGIN + start_ms,
        .stop_wall_ms = BEGIN + stop_ms};
}

TEST(test_a_backup_is_due_from_its_time_until_it_is_made)
{
    struct backups_item item = made(HOUR_MS, HOUR_MS, true);
    struct backups found = {.items = &item};
    const uint64_t next_ms = BEGIN + DAY_MS + 2 * HOUR_MS;

    assert_int_equal(backups_due_wall_ms(&found, &daily, BEGIN), 0);
    assert_false(backups_are_overdue(&found, &daily, BEGIN));
    found.count = 1;
    assert_int_equal(backups_due_wall_ms(&found, &daily, next_ms), BEGIN + 2 * HOUR_MS);
    item = made(2 * HOUR_MS, 2 * HOUR_MS, true);
    assert_int_equal(backups_due_wall_ms(&found, &daily, BEGIN + 2 * HOUR_MS), next_ms);
    item = made(HOUR_MS, 4 * HOUR_MS, true);
    assert_int_equal(backups_due_wall_ms(&found, &daily, BEGIN + 5 * HOUR_MS), next_ms);
    /* A quarter of a day, and twice the time of the last full backup. */
    assert_false(backups_are_overdue(&found, &daily, next_ms + 12 * HOUR_MS));
    assert_true(backups_are_overdue(&found, &daily, next_ms + 12 * HOUR_MS + 1));
    /* It was made with a clock that was ahead. */
    assert_int_equal(backups_due_wall_ms(&found, &daily, BEGIN), BEGIN);
}

TEST(test_only_the_schedule_asks_for_a_further_full_backup)
{
    struct backups_item items[] = {
        made(3 * HOUR_MS, 4 * HOUR_MS, true),
        made(5 * DAY_MS + 2 * HOUR_MS, 5 * DAY_MS + 3 * HOUR_MS, false)};
    struct backups found = {.items = items};

    assert_true(backups_want_full(&found, &daily, BEGIN));
    found.count = 2;
    assert_false(backups_want_full(&found, &daily, BEGIN + 6 * DAY_MS + 2 * HOUR_MS));
    items[1] = made(6 * DAY_MS + 2 * HOUR_MS, 6 * DAY_MS + 3 * HOUR_MS, false);
    assert_false(backups_want_full(&found, &daily, BEGIN + 7 * DAY_MS + HOUR_MS));
    assert_true(backups_want_full(&found, &daily, BEGIN + 7 * DAY_MS + 2 * HOUR_MS));
}

TEST(test_a_restore_asks_for_a_backup_and_puts_the_expiry_off)
{
    static const char history[] =
        "1\t0/5000000\tno recovery target specified\n" BACKUPS_RESTORED "3 at 1000\n"
        "2\t0/9000000\tbefore 2026-03-01 12:00:00+00\n";

    assert_true(backups_lead_to(&(struct backups_item){.timeline = 1}, 1, ""));
    assert_true(
        backups_lead_to(&(struct backups_item){.timeline = 2, .stop_lsn = 0x9000000}, 4, history));
    assert_false(
        backups_lead_to(&(struct backups_item){.timeline = 2, .stop_lsn = 0x9000001}, 4, history));
    assert_false(backups_lead_to(&(struct backups_item){.timeline = 3}, 4, history));
    assert_true(backups_may_expire("1\t0/5000000\tat restore point\n", 2000));
    assert_false(backups_may_expire(history, 7 * DAY_MS));
    assert_true(backups_may_expire(history, 7 * DAY_MS + 1000));
}

TEST(test_a_warning_in_front_of_the_answer_is_skipped)
{
    struct backups found;
    struct err err;

    assert_int_equal(
        parse(
            "P00   WARN: configuration file contains invalid option 'x'\n" HEAD ITEM(2, "full")
                TAIL,
            &found, &err),
        STATUS_OK);
    assert_int_equal(found.count, 1);
    backups_free(&found);
}

TEST(test_a_backup_of_cron_does_not_serve_the_slot_of_a_full_one)
{
    const uint64_t slot_ms = 7 * DAY_MS + 2 * HOUR_MS;
    struct backups_item items[] = {
        made(2 * HOUR_MS, 3 * HOUR_MS, true), made(slot_ms, slot_ms + 60000, false)};
    const struct backups found = {.count = 2, .items = items};
    const uint64_t now_ms = BEGIN + slot_ms + HOUR_MS;

    assert_int_equal(backups_due_wall_ms(&found, &daily, now_ms), BEGIN + slot_ms);
    assert_true(backups_want_full(&found, &daily, now_ms));
    assert_false(backups_full_is_overdue(&found, &daily, now_ms));
    assert_true(backups_full_is_overdue(&found, &daily, now_ms + 8 * HOUR_MS));
    assert_false(backups_are_overdue(&found, &daily, now_ms + 8 * HOUR_MS));
    /* The schedule has made that one itself, when full_every was still longer. */
    items[1].is_scheduled = true;
    assert_int_equal(backups_due_wall_ms(&found, &daily, now_ms), BEGIN + slot_ms + DAY_MS);
}
