/*
 * In these tests segment N arrives in second 10 * N + 9, and has its last commit in 10 * N + 5. A
 * backup within segment N can be restored from second 10 * N + 1 on.
 */
#include "backup/windows.h"

#include <string.h>

#include "backup/calendar.h"
#include "backup/pgbackrest/call.h"
#include "backup/pgbackrest/listing.h"
#include "backup/pgbackrest/verify.h"
#include "backup/plan.h"
#include "backup/retention.h"
#include "tests/lib/test.h"

#define SEGMENT   (UINT32_C(1) << 24)
#define DAY_MS    UINT64_C(86400000)
#define FORK_IN_5 "1\t0/5000100\tno recovery target specified\n"

static struct {
    struct backups_item items[16];
    struct backups backups;
    struct backups_archive archive;
    struct backups_listing listing;
    struct backups_source source;
    struct backups_primary primary;
    struct backups_damage damage;
    struct conf_backup conf;
    struct backups_program program;
    struct backups_expiry_facts facts;
} world;

static const char *read_history(void *owner, uint32_t timeline)
{
    (void)owner;
    return backups_archive_has_history(&world.archive, timeline) ? world.primary.history : NULL;
}

static uint64_t find_commit_us(void *owner, const struct backups_plan *plan)
{
    (void)owner;
    return (plan->reach.end.lsn / SEGMENT * 10000 - 5000) * 1000;
}

/* A pipe may cut the output anywhere. */
static void list(const char *text)
{
    for (; *text != '\0'; text++) {
        backups_listing_read(&world.listing, text, 1);
    }
}

static void begin(void)
{
    memset(&world, 0, sizeof world);
    world.backups =
        (struct backups){.items = world.items, .segment_bytes = SEGMENT, .archive_id = "15-1"};
    backups_archive_init(&world.archive, SEGMENT);
    world.listing = (struct backups_listing){.backups = &world.backups, .archive = &world.archive};
    world.source = (struct backups_source){
        .backups = &world.backups,
        .archive = &world.archive,
        .present = 1,
        .read_history = read_history,
        .find_commit_us = find_commit_us,
    };
    world.primary.history = "";
    world.conf =
        (struct conf_backup){.stanza = "ha", .keep = 2, .every_ms = 10000, .full_every_ms = 100000};
    world.facts = (struct backups_expiry_facts){
        .backups = &world.backups,
        .conf = &world.conf,
        .program = &world.program,
        .timeline = 1,
        .history = "",
    };
    list("{\".\":{\"type\":\"path\"}");
}

AROUND_EACH_TEST(begin, NULL);

static void archive(unsigned timeline, unsigned first, unsigned last)
{
    char entry[200];

    for (unsigned n = first; n <= last; n++) {
        text_print(
            entry, sizeof entry,
            ",\"%08X%08X/%08X%08X%08X-0db0.zst\":{\"type\":\"file\",\"size\":60,\"time\":%u}",
            timeline, n / 256, timeline, n / 256, n % 256, 10 * n + 9);
        list(entry);
    }
}

static void archive_history_2(void)
{
    list(",\"00000002.history\":{\"type\":\"file\",\"size\":41,\"time\":1}");
}

static struct backups_item *back_up(unsigned timeline, unsigned segment)
{
    struct backups_item *item = &world.items[world.backups.count++];

    *item = (struct backups_item){
        .is_full = true,
        .is_current = true,
        .timeline = timeline,
        .cluster = 7,
        .start_wall_ms = (uint64_t)segment * 10000,
        .stop_wall_ms = (uint64_t)segment * 10000,
        .stop_lsn = (uint64_t)segment * SEGMENT + 64,
    };
    text_print(item->label, sizeof item->label, "2026-%03uF", segment);
    text_print(item->start_segment, sizeof item->start_segment, "%08X%016X", timeline, segment);
    memcpy(item->stop_segment, item->start_segment, sizeof item->stop_segment);
    return item;
}

/* The windows in seconds, "+" if the last one is open, and the damage. */
static const char *windows(void)
{
    static char line[1200];
    struct pg_windows shown;
    struct text text;

    backups_find_damage(&world.source, &world.primary, world.items, &world.damage);
    shown = backups_find_windows(&world.source, &world.damage);
    text_init(&text, line, sizeof line);
    for (uint32_t i = 0; i < shown.count; i++) {
        text_addf(
            &text, "[%u %u]", (unsigned)(shown.items[i].from_wall_ms / 1000),
            (unsigned)(shown.items[i].to_wall_ms / 1000));
    }
    text_addf(&text, "%s%s", shown.is_open ? "+" : "", world.damage.note.words);
    return line;
}

static const char *verify(const char *output)
{
    struct backups_verify found;
    const char *why;

    backups_verify_begin(&found, &world.backups, 45000);
    backups_verify_read(&found, &world.backups, output, strlen(output));
    why = backups_verify_end(&found, &world.backups);
    world.backups.verified = found.note;
    backups_mark_broken(&world.backups);
    return why;
}

TEST(test_a_whole_archive_gives_one_open_window)
{
    back_up(1, 2);
    back_up(1, 9);
    archive(1, 1, 600);
    assert_non_null(backups_listing_why_unusable(&world.listing));
    list("}\n");
    assert_null(backups_listing_why_unusable(&world.listing));
    assert_string_equal(windows(), "[21 6009]+");
    world.items[1].tablespace_wall_ms = 70000;
    assert_string_equal(windows(), "[21 70][91 6009]+");
}

TEST(test_a_hole_ends_a_window_at_its_last_commit)
{
    back_up(1, 2);
    archive(1, 2, 4);
    list(",\"0000000100000000/000000010000000000000005-0d.gz\":{\"size\":0,\"time\":1}"
         ",\"0000000100000000/000000010000000000000005-0d.gz.pgbackrest.tmp\":{\"time\":1}"
         ",\"0000000100000000/000000010000000000000005.partial-0d.gz\":{\"time\":1}");
    archive(1, 6, 9);
    assert_string_equal(windows(), "[21 45] 000000010000000000000005");
    assert_true(world.damage.has_ended);
    back_up(1, 8);
    assert_string_equal(windows(), "[21 45][81 99]+ 000000010000000000000005");
    assert_false(world.damage.has_ended);
    world.primary.edge = &world.items[1];
    assert_string_equal(windows(), "[21 45][81 99]+");
    world.primary.edge = NULL;
    world.items[1].follows_gap = true;
    assert_string_equal(windows(), "[21 45][81 99]+");
}

TEST(test_a_gap_beyond_retention_is_no_damage_if_the_edge_is_on_another_line)
{
    world.source.present = 2;
    world.primary.history = FORK_IN_5;
    back_up(1, 2);
    world.primary.edge = back_up(1, 6);
    back_up(2, 8)->is_full = false;
    archive(1, 2, 3);
    archive(1, 6, 6);
    archive_history_2();
    archive(2, 5, 9);
    assert_string_equal(windows(), "[21 35][81 99]+");
    world.primary.edge = &world.items[0];
    assert_string_equal(windows(), "[21 35][81 99]+ 000000010000000000000004");
}

TEST(test_a_damaged_last_segment_is_not_the_end_of_the_archive)
{
    back_up(1, 2);
    archive(1, 2, 4);
    list(",\"0000000100000000/000000010000000000000005-0d.gz\":{\"size\":0,\"time\":1}");
    assert_string_equal(windows(), "[21 45] 000000010000000000000005");
    begin();
    back_up(1, 2);
    backups_note_add(&world.backups.verified, "000000010000000000000005");
    archive(1, 2, 5);
    assert_string_equal(windows(), "[21 45] 000000010000000000000005");
}

TEST(test_wal_that_is_on_its_way_is_no_gap)
{
    back_up(1, 2);
    archive(1, 2, 3);
    archive_history_2();
    archive(2, 5, 6);
    world.source.present = 2;
    world.primary.history = FORK_IN_5;
    assert_string_equal(windows(), "[21 35] 000000010000000000000004");
    world.primary.unarchived = (struct pg_position){.timeline = 1, .lsn = UINT64_C(4) * SEGMENT};
    assert_string_equal(windows(), "[21 39]+");
    assert_true(world.damage.awaits_wal);
}

TEST(test_each_time_is_judged_on_the_line_that_served_then)
{
    back_up(1, 2);
    back_up(1, 9);
    archive(1, 2, 6);
    archive(1, 8, 10);
    archive(2, 5, 20);
    world.source.present = 2;
    world.primary.history = FORK_IN_5;
    assert_string_equal(windows(), "[21 65][91 105] 00000002");
    archive_history_2();
    assert_string_equal(windows(), "[21 209]+");
    world.primary.history = FORK_IN_5 BACKUPS_RESTORED "1 at 120000\n";
    assert_string_equal(windows(), "[21 65][91 105][120 209]+ 000000010000000000000007");
    assert_int_equal(
        backups_plan(&world.source, &(struct backups_target){.wall_us = 110000000}).verdict,
        BACKUPS_GAP);
    /* That timeline has ended with segment 10, and then with segment 11, which is missing. */
    world.primary.history = FORK_IN_5 BACKUPS_RESTORED "1 at 120000 before 184549376\n";
    assert_string_equal(windows(), "[21 65][91 209]+ 000000010000000000000007");
    world.primary.history = FORK_IN_5 BACKUPS_RESTORED "1 at 120000 before 201326592\n";
    assert_string_equal(windows(), "[21 65][91 105][120 209]+ 000000010000000000000007");
    world.backups.count = 1;
    assert_string_equal(windows(), "[21 65][120 209]+ 000000010000000000000007");
}

TEST(test_expired_wal_is_no_damage_but_that_of_a_backup_is)
{
    for (unsigned n = 2; n <= 8; n += 2) {
        back_up(1, n)->has_bad_pages = n >= 6;
        archive(1, n, n);
    }
    assert_string_equal(windows(), "[41 41][81 89]+");
    back_up(1, 9);
    assert_string_equal(windows(), "[41 41][81 89]+ 2026-009F");
}

TEST(test_a_loss_between_two_backups_is_no_expiry_if_older_wal_is_there)
{
    back_up(1, 2);
    back_up(1, 5);
    back_up(1, 7);
    archive(1, 2, 5);
    archive(1, 7, 8);
    assert_string_equal(windows(), "[21 55][71 89]+ 000000010000000000000006");
}

TEST(test_of_many_windows_the_oldest_and_the_newest_are_shown)
{
    for (unsigned n = 1; n < 18; n += 3) {
        back_up(1, n)->cluster = 0;
        archive(1, n, n + 1);
    }
    assert_string_equal(windows(), "[11 25][101 115][131 145][161 179]+");
    for (unsigned n = 0; n < BACKUPS_RUNS_MAX; n++) {
        archive(1, 20 + 2 * n, 20 + 2 * n);
    }
    list("}");
    assert_non_null(backups_listing_why_unusable(&world.listing));
}

TEST(test_a_timeline_or_a_backup_of_another_cluster_is_found)
{
    archive_history_2();
    assert_int_equal(backups_find_foreign_timeline(&world.source, &world.primary, NULL), 2);
    world.source.present = 2;
    world.primary.history = FORK_IN_5;
    assert_int_equal(backups_find_foreign_timeline(&world.source, &world.primary, FORK_IN_5), 0);
    assert_int_equal(
        backups_find_foreign_timeline(&world.source, &world.primary, "1\t0/4000000\tother\n"), 2);
    back_up(1, 1)->cluster = 0;
    assert_false(backups_belong_to_other(&world.backups, 8));
    back_up(1, 2);
    assert_true(backups_belong_to_other(&world.backups, 8));
    back_up(1, 3)->cluster = 8;
    assert_false(backups_belong_to_other(&world.backups, 7));
}

TEST(test_what_verify_refuses_is_not_promised)
{
    back_up(1, 2);
    back_up(1, 4);
    back_up(1, 7)->is_full = false;
    assert_non_null(verify("stanza: ha\nstatus: error\n  No usable backup.info file\n"));
    assert_non_null(verify("  archiveId: 15-1, total WAL checked: 9, total valid WAL: 8\n"
                           "  backup: 2026-002F, status: valid, total files checked: 9\n"));
    assert_null(verify(
        "P01 INFO: invalid checksum '13-2/0000000100000000/000000010000000000000003-1a.gz'\n"
        "P01 INFO: invalid result 15-1/0000000100000000/000000010000000000000006-1a.gz: [29]\n"
        "  archiveId: 15-1, total WAL checked: 9, total valid WAL: 8\n"
        "  backup: 2026-002F, status: valid, total files checked: 9\n"
        "  backup: 2026-004F, status: invalid, total files checked: 9\n"
        "  backup: 2026-007F, status: in-progress, total files checked: 0\n"));
    assert_string_equal(world.backups.verified.words, " 000000010000000000000006 2026-004F");
    archive(1, 2, 9);
    assert_string_equal(windows(), "[21 55] 2026-004F 000000010000000000000006");
}

TEST(test_a_damaged_bundle_spoils_the_backups_that_build_on_it)
{
    static const char *const labels[] = {"1F", "1F_2D", "1F_3I", "4F", "4F_5D", "4F_6I", "4F_7D"};
    char output[1024];
    struct text text;

    text_init(&text, output, sizeof output);
    text_add(&text, "P01 INFO: invalid checksum '1F/bundle/1'\n");
    text_add(&text, "P01 INFO: file missing '4F_5D/bundle/2'\n");
    for (size_t i = 0; i < ARRAY_SIZE(labels); i++) {
        struct backups_item *item = back_up(1, 2);

        text_copy_cut(item->label, sizeof item->label, labels[i]);
        item->is_full = text_ends_with(labels[i], "F");
        text_addf(&text, "backup: %s, status: %s\n", labels[i], i % 4 == 0 ? "invalid" : "valid");
    }
    assert_null(verify(output));
    assert_string_equal(world.backups.verified.words, " 1F_2D 1F_3I 4F_6I 1F 4F_5D");
}

TEST(test_a_note_that_is_full_still_has_each_damaged_segment)
{
    static char output[20000];
    struct text text;

    text_init(&text, output, sizeof output);
    for (unsigned n = 200; n >= 3; n--) {
        text_addf(&text, "invalid checksum '15-1/0000000100000000/00000001%016X-1a.gz'\n", n);
    }
    text_add(&text, "backup: 2026-002F, status: valid\n");
    assert_null(verify(output));
    archive(1, 2, 201);
    assert_int_equal(world.archive.run_count, 3);
    assert_int_equal(world.archive.runs[0].end_lsn, UINT64_C(3) * SEGMENT);
    assert_int_equal(world.archive.runs[2].begin_lsn, UINT64_C(201) * SEGMENT);
}

TEST(test_a_repair_comes_once_a_day_and_lets_nothing_expire)
{
    back_up(1, 10);
    back_up(1, 20);
    assert_int_equal(backups_plan_expiry(&world.facts).fulls, 2);
    world.backups.damage.wall_ms = 210000;
    backups_note_add(&world.backups.damage, "2026-010F");
    assert_int_equal(backups_find_need(&world.backups), BACKUPS_NEED_ANY);
    backups_note_add(&world.backups.damage, "000000010000000000000015");
    assert_int_equal(backups_find_need(&world.backups), BACKUPS_NEED_FULL);
    back_up(1, 25)->is_repair = true;
    assert_int_equal(backups_find_need(&world.backups), BACKUPS_NEED_NONE);
    assert_int_equal(backups_plan_expiry(&world.facts).fulls, 3);
    assert_false(backups_may_repair(&world.backups, DAY_MS));
    assert_true(backups_may_repair(&world.backups, DAY_MS + 250000));
    assert_true(backups_want_full(&world.backups, &world.conf, 300000));
}

TEST(test_the_last_sound_backup_stays_and_its_wal_for_one_more_period)
{
    struct backups_expiry expiry;

    for (unsigned n = 10; n <= 40; n += 10) {
        back_up(1, n)->has_bad_pages = n > 20;
    }
    expiry = backups_plan_expiry(&world.facts);
    assert_true(expiry.kept == &world.items[1] && expiry.first == NULL && expiry.keeps_diffs);
    assert_true(expiry.fulls == 3 && expiry.wal_fulls == 0);
    world.program.total_bytes = 1000;
    assert_int_equal(backups_plan_expiry(&world.facts).wal_fulls, 2);
    world.program.total_bytes = 0;
    back_up(1, 50)->is_broken = true;
    expiry = backups_plan_expiry(&world.facts);
    assert_true(expiry.first == &world.items[2] && expiry.fulls == 0 && expiry.wal_fulls == 0);
    back_up(1, 60)->lacks_wal = true;
    assert_int_equal(backups_plan_expiry(&world.facts).wal_fulls, 2);
    back_up(1, 70);
    expiry = backups_plan_expiry(&world.facts);
    assert_true(expiry.kept == NULL && expiry.first == NULL && expiry.fulls == 2);
    world.conf.verify = true;
    world.backups.verified.wall_ms = 650000;
    assert_ptr_equal(backups_plan_expiry(&world.facts).kept, &world.items[1]);
}

#define OPTION(name, value) "\n  --" name "   what it does\n      " value
#define PROGRAM(version, expires, retention, type)                              \
    inquire(                                                                    \
        "pgBackRest " version "\n",                                             \
        OPTION("expire-auto", expires) OPTION("repo-retention-full", retention) \
            OPTION("repo-retention-full-type", type))

static struct backups_program inquire(const char *version, const char *options)
{
    const char *const answers[BACKUPS_ASK_NOTHING] = {
        [BACKUPS_ASK_VERSION] = version,
        [BACKUPS_ASK_OPTIONS] = options,
        [BACKUPS_ASK_RETENTION] = "Text.\ncurrent:\n  repo1: 1\n  repo2: 9\n",
        [BACKUPS_ASK_RETENTION_TYPE] = "Text.\ncurrent:\n  repo2: time\ndefault: count\n",
        [BACKUPS_ASK_ROOM] = "512 9 2\n",
    };
    struct backups_inquiry inquiry = {.question = BACKUPS_ASK_VERSION};
    struct backups_call call;

    world.conf.directory = "/srv/backup";
    while (backups_inquiry_ask(&inquiry, &world.conf, &call)) {
        backups_inquiry_answer(&inquiry, answers[inquiry.question]);
    }
    return inquiry.program;
}

TEST(test_the_retention_of_the_users_file_holds)
{
    world.conf.keep = CONF_UNSET;
    for (unsigned n = 10; n <= 40; n += 10) {
        back_up(1, n);
    }
    assert_false(PROGRAM("2.40", "", "", "").annotates);
    assert_false(PROGRAM("2.45", "[current=false]", "", "").expires);
    assert_false(PROGRAM("2.45", "", "[current=many]", "").expires);
    assert_false(inquire("pgBackRest 2.45\n", NULL).expires);
    world.program = PROGRAM("2.45", "", "", "[current=count]");
    assert_true(world.program.annotates && world.program.expires);
    assert_int_equal(world.program.free_bytes, 1024);
    assert_int_equal(backups_plan_expiry(&world.facts).fulls, 0);
    world.program = PROGRAM("2.55.1", "", "[current=<multi>]", "");
    assert_int_equal(backups_plan_expiry(&world.facts).fulls, 1);
    world.program = PROGRAM("2.45", "", "[current=1]", "[current=time]");
    world.facts.now_wall_ms = DAY_MS + 250000;
    assert_int_equal(backups_plan_expiry(&world.facts).fulls, 3);
}

TEST(test_a_public_reason_quotes_no_value)
{
    static const char *const cases[][2] = {
        {"[041]: unable to open '/r/a': [13] Permission denied",
         "unable to open '/r/a': [13] Permission denied"      },
        {"[049]: unable to connect to 'bucket.s3.test:443': [111] Connection refused",
         "unable to connect to [...]"                         },
        {"[029]: key/value found outside of section at line 1: pass=secret",
         "key/value found outside of section at line 1[...]"  },
        {"[032]: 'secret' is not valid for 'process-max' option",
         "an option in its configuration has an invalid value"},
    };
    char reason[200];

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        backups_public_reason(cases[i][0], reason, sizeof reason);
        assert_string_equal(reason, cases[i][1]);
    }
}

/* The plan of a machine that has only the repository. 0 seconds stand for the latest data. */
static struct backups_plan plan_alone(uint64_t seconds)
{
    const struct backups_target target = {
        .kind = seconds == 0 ? BACKUPS_TO_LATEST : BACKUPS_TO_TIME, .wall_us = seconds * 1000000};
    struct backups_source source = world.source;

    source.present = 0;
    return backups_plan(&source, &target);
}

TEST(test_archiving_may_begin_on_any_timeline)
{
    world.source.present = 2;
    world.primary.history = FORK_IN_5;
    back_up(2, 7);
    archive(2, 6, 9);
    assert_string_equal(windows(), "[71 99]+");
    assert_int_equal(plan_alone(0).verdict, BACKUPS_RESTORES);
    assert_true(plan_alone(0).lacks_history && plan_alone(0).timeline == 2);
    assert_int_equal(plan_alone(71).verdict, BACKUPS_RESTORES);
    assert_int_equal(plan_alone(70).verdict, BACKUPS_TOO_EARLY);
}

TEST(test_both_sides_of_a_lost_history_restore_without_a_node)
{
    world.source.present = 2;
    world.primary.history = FORK_IN_5;
    text_copy_cut(world.backups.archive_max, BACKUPS_SEGMENT_SIZE, "000000020000000000000009");
    back_up(1, 2);
    back_up(2, 7);
    archive(1, 2, 4);
    archive(2, 5, 9);
    assert_string_equal(windows(), "[21 45][71 99]+ 00000002");
    for (uint64_t seconds = 1; seconds < 99; seconds++) {
        const bool is_promised = (seconds >= 21 && seconds <= 45) || seconds >= 71;

        assert_int_equal(plan_alone(seconds).verdict == BACKUPS_RESTORES, is_promised);
    }
    assert_ptr_equal(plan_alone(0).backup, &world.items[1]);
    /* The backup is that of a copy. Or it is that of a clone, because timeline 1 goes on. */
    world.items[1].cluster = 8;
    assert_int_equal(plan_alone(0).verdict, BACKUPS_BRANCHES);
    world.items[1].cluster = 7;
    archive(1, 5, 8);
    assert_int_equal(plan_alone(0).verdict, BACKUPS_BRANCHES);
}

TEST(test_folders_may_be_listed_in_any_order_and_behind_a_warning)
{
    back_up(1, 2);
    archive(1, 512, 600);
    archive(1, 2, 255);
    list("P00   WARN: configuration file contains invalid option 'x'\n");
    archive(1, 256, 550);
    assert_int_equal(world.archive.run_count, 1);
    assert_string_equal(windows(), "[21 6009]+");
}

TEST(test_a_backup_that_verify_passes_over_is_lost)
{
    back_up(1, 1);
    text_copy_cut(back_up(1, 2)->label, BACKUPS_LABEL_SIZE, "2026-001F_2026-002D");
    back_up(1, 4);
    assert_null(verify(
        "  backup: 2026-001F_2026-002D, status: valid\n  backup: 2026-004F, status: valid\n"));
    assert_string_equal(world.backups.verified.words, " 2026-001F 2026-001F_2026-002D");
}

TEST(test_full_backups_by_hand_do_not_shorten_the_reach_while_there_is_room)
{
    static const uint64_t days[] = {3, 10, 17, 19, 19};
    struct backups_expiry expiry;

    for (unsigned i = 0; i < ARRAY_SIZE(days); i++) {
        back_up(1, i + 1)->stop_wall_ms = days[i] * DAY_MS;
    }
    world.conf.full_every_ms = 7 * DAY_MS;
    world.facts.now_wall_ms = 20 * DAY_MS;
    assert_int_equal(backups_plan_expiry(&world.facts).fulls, 2);
    world.conf.keep_days = 7;
    assert_int_equal(backups_plan_expiry(&world.facts).fulls, 4);
    world.items[1].is_broken = true;
    assert_int_equal(backups_plan_expiry(&world.facts).fulls, 5);
    world.items[1].is_broken = false;
    world.program = (struct backups_program){.total_bytes = 1000, .free_bytes = 40};
    for (uint32_t fulls = 4; fulls >= 2; fulls--, world.backups.items++, world.backups.count--) {
        expiry = backups_plan_expiry(&world.facts);
        assert_int_equal(expiry.fulls, fulls);
        assert_int_equal(expiry.yields, fulls < 4);
    }
    expiry = backups_plan_expiry(&world.facts);
    assert_true(expiry.fulls == 2 && !expiry.yields);
}
