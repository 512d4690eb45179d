/* What the schedule does after a failure. tests/years has the rest. */
#include <string.h>

#include "backup/schedule/state.h"
#include "tests/lib/test.h"

#define NO_ROOM "[064]: No space left on device"
#define DAY_MS  BACKUPS_DAY_MS

static struct conf_backup conf;
static struct schedule_facts facts;
static struct schedule schedule;
static struct schedule_update update;
static struct backups_item items[2][8]; /* The schedule still reads those of the last look. */
static struct backups_item stored[8];
static struct backups repository;

static void end_task(enum schedule_task task, struct schedule_result result)
{
    const struct schedule_event event = {.kind = SCHEDULE_ENDED, .task = task, .result = &result};

    result.output = result.output != NULL ? result.output : "";
    result.errors = "";
    if (task != SCHEDULE_VERIFY) {
        schedule.running.task = task;
    }
    schedule_step(&schedule, &facts, &event, &update);
}

static void end_chore(enum schedule_task task, const char *failure)
{
    schedule.chores.has_tried_verify |= task == SCHEDULE_VERIFY;
    end_task(task, (struct schedule_result){.failure = failure});
}

/* The survey that follows is left out. */
static void look(void)
{
    repository.items = items[schedule_items(&schedule) == items[0] ? 1 : 0];
    memcpy(repository.items, stored, sizeof stored);
    end_task(SCHEDULE_INFO, (struct schedule_result){.failure = "", .backups = &repository});
    schedule.running.task = SCHEDULE_NOTHING;
}

static void back_up_by_hand(bool is_full)
{
    struct backups_item *item = &stored[repository.count++];

    facts.now_wall_ms += 60000;
    *item = (struct backups_item){
        .is_full = is_full,
        .is_current = true,
        .timeline = 1,
        .start_wall_ms = facts.now_wall_ms - 2000,
        .stop_wall_ms = facts.now_wall_ms - 2000,
    };
    text_print(item->label, sizeof item->label, "%u", (unsigned)repository.count);
    look();
}

static void begin_with_a_backup(void)
{
    static const struct schedule_answer answer = {.history = "", .archives = true};

    conf = (struct conf_backup){
        .stanza = "demo", .directory = "/share", .every_ms = DAY_MS, .full_every_ms = 7 * DAY_MS};
    facts = (struct schedule_facts){
        .now_ms = 1000,
        .now_wall_ms = 20000 * DAY_MS,
        .conf = &conf,
        .system_id = 7,
        .segment_bytes = 16 << 20,
        .is_primary = true,
        .timeline = 1,
        .gap = "",
        .answer = &answer,
    };
    memset(&schedule, 0, sizeof schedule);
    schedule.place = backups_place(&conf);
    schedule.node.primary_ms = 1;
    schedule.look.mark = SCHEDULE_MARK_FOUND;
    schedule.survey.program = (struct backups_program){.annotates = true, .expires = true};
    repository = (struct backups){.has_stanza = true, .system_id = 7};
    back_up_by_hand(true);
}

AROUND_EACH_TEST(begin_with_a_backup, NULL);

static bool warns(void)
{
    struct findings found = {0};
    struct pg_backups shown;
    struct finding finding;

    schedule_report(&schedule, &facts, &shown, &found);
    return findings_find(&found, FINDING_BACKUP_FAILS, &finding);
}

static enum schedule_task next_chore(void)
{
    return schedule_find_chore(&schedule, &facts);
}

/* As after a verification. */
static void have_a_note(void)
{
    schedule.look.verified.wall_ms = facts.now_wall_ms;
    look();
}

TEST(test_a_backup_by_hand_brings_one_more_try_of_each_failed_chore)
{
    static const enum schedule_task chores[] = {
        SCHEDULE_ANNOTATE, SCHEDULE_EXPIRE, SCHEDULE_VERIFY};

    for (size_t i = 0; i < ARRAY_SIZE(chores); i++) {
        begin_with_a_backup();
        conf.verify = chores[i] == SCHEDULE_VERIFY;
        if (chores[i] == SCHEDULE_ANNOTATE) {
            have_a_note();
        }
        for (int tries = 0; tries < 2; tries++) {
            end_chore(chores[i], NO_ROOM);
            look();
            assert_int_equal(next_chore(), SCHEDULE_NOTHING);
            back_up_by_hand(false);
            assert_int_equal(next_chore(), chores[i]);
            assert_true(warns());
        }
    }
}

TEST(test_the_warning_ends_when_each_chore_has_succeeded)
{
    have_a_note();
    end_chore(SCHEDULE_EXPIRE, NO_ROOM);
    end_chore(SCHEDULE_ANNOTATE, NO_ROOM);
    back_up_by_hand(false);
    end_chore(SCHEDULE_ANNOTATE, "");
    assert_true(warns());
    end_chore(SCHEDULE_EXPIRE, "");
    assert_false(warns());
}

TEST(test_a_full_backup_by_hand_lets_nothing_expire)
{
    end_chore(SCHEDULE_EXPIRE, NO_ROOM);
    back_up_by_hand(true);
    assert_int_equal(next_chore(), SCHEDULE_NOTHING);
    back_up_by_hand(false);
    assert_int_equal(next_chore(), SCHEDULE_NOTHING);
    assert_true(warns());
}

TEST(test_a_verification_by_hand_ends_the_warning_of_a_failed_one)
{
    end_chore(SCHEDULE_VERIFY, NO_ROOM);
    look();
    assert_true(warns());
    have_a_note();
    assert_false(warns());
}

TEST(test_a_note_that_has_arrived_ends_the_warning_of_its_annotate)
{
    have_a_note();
    end_chore(SCHEDULE_ANNOTATE, NO_ROOM);
    repository.verified = schedule.look.verified;
    look();
    assert_false(warns());
}

static uint64_t pause_after_many_failures(enum schedule_task task, const char *failure)
{
    schedule.look.is_current = true;
    for (int i = 0; i < 20; i++) {
        end_task(task, (struct schedule_result){.failure = failure, .exit_code = 1});
        schedule.running.task = SCHEDULE_NOTHING;
    }
    return schedule_wake_ms(&schedule, &facts) - facts.now_ms;
}

TEST(test_a_directory_that_refuses_is_asked_again_within_seconds)
{
    assert_int_equal(pause_after_many_failures(SCHEDULE_FIND_DIRECTORY, "status 1"), 5000);
    assert_int_equal(pause_after_many_failures(SCHEDULE_FIND_RIGHTS, "status 1"), 5000);
    assert_int_equal(pause_after_many_failures(SCHEDULE_INFO, "Permission denied"), 5000);
}

static bool has_made_mark;

/* A whole look of a new daemon, up to its survey. True if it has accepted the repository. */
static bool accepts(const struct backups *found, bool has_mark)
{
    const struct schedule_turn turn = {.schedule = &schedule, .facts = &facts, .update = &update};

    schedule.place = backups_place(&conf);
    schedule.look = (struct schedule_look){.is_current = false};
    schedule.running.task = update.task = SCHEDULE_NOTHING;
    has_made_mark = false;
    schedule_begin_look(&turn);
    for (int i = 0; i < 10 && update.task != SCHEDULE_NOTHING && update.task <= SCHEDULE_INFO;
         i++) {
        const bool is_false =
            update.task == SCHEDULE_FIND_MARK && !has_mark && conf.directory != NULL;

        has_made_mark |= update.task == SCHEDULE_MAKE_MARK;
        end_task(
            update.task, (struct schedule_result){
                             .failure = is_false ? "status 1" : "",
                             .exit_code = is_false,
                             .output = has_mark ? "n1\n" : "",
                             .backups = found});
    }
    assert_true(
        schedule.look.failure[0] == '\0' || schedule.look.trouble == FINDING_BACKUP_NOT_MOUNTED);
    schedule.running.task = SCHEDULE_NOTHING;
    return schedule.look.failure[0] == '\0';
}

static const struct backups nothing;
static const struct backups empty_stanza = {.has_stanza = true, .system_id = 7};

TEST(test_a_directory_needs_its_mark_unless_it_has_our_backups)
{
    facts.timeline = 2;
    assert_false(accepts(&nothing, false));
    assert_int_equal(schedule_wake_ms(&schedule, &facts), facts.now_ms + 5000);
    assert_false(accepts(&empty_stanza, false));
    assert_true(accepts(&nothing, true) && !has_made_mark);
    assert_true(accepts(&repository, false) && has_made_mark);
    repository.system_id = 8;
    assert_true(accepts(&repository, false) && !has_made_mark);
}

TEST(test_a_repository_of_the_file_needs_its_mark_or_its_stanza)
{
    facts.timeline = 2;
    conf.directory = NULL;
    assert_false(accepts(&nothing, false));
    assert_true(accepts(&nothing, true));
    assert_true(accepts(&repository, false) && !has_made_mark);
}

TEST(test_only_the_first_primary_of_a_new_cluster_marks_an_empty_directory)
{
    facts.written_lsn = 9 * (uint64_t)facts.segment_bytes;
    facts.unarchived = (struct pg_position){1, facts.segment_bytes};
    assert_true(accepts(&nothing, false) && has_made_mark);
    facts.is_primary = false;
    assert_true(accepts(&nothing, false) && !has_made_mark);
    facts.is_primary = true;
    facts.unarchived.lsn += facts.segment_bytes;
    assert_false(accepts(&nothing, false));
}

TEST(test_a_further_repository_gets_a_stanza_only_with_the_first_backup)
{
    conf = repos_conf(&conf, 2);
    assert_true(accepts(&nothing, false));
    assert_int_equal(schedule_find_missing(&schedule, &facts), SCHEDULE_NOTHING);
    facts.is_new = true;
    assert_int_equal(schedule_find_missing(&schedule, &facts), SCHEDULE_CREATE);
}

TEST(test_an_object_store_is_asked_again_when_it_takes_wal)
{
    static const struct schedule_answer works = {.history = "", .verified = "", .tablespaces = ""};

    conf.directory = NULL;
    schedule.place = backups_place(&conf);
    schedule.node.answered_timeline = facts.timeline;
    schedule.node.archiver_fails = true;
    assert_int_equal(pause_after_many_failures(SCHEDULE_INFO, "Permission denied"), 600000);
    facts.answer = &works;
    schedule_step(&schedule, &facts, &(struct schedule_event){.kind = SCHEDULE_ANSWERED}, &update);
    assert_int_equal(schedule_wake_ms(&schedule, &facts), facts.now_ms);
}

static void let_the_daemon_back_up(void)
{
    const struct schedule_turn turn = {.schedule = &schedule, .facts = &facts, .update = &update};

    update = (struct schedule_update){0};
    schedule_begin_missing(&turn, SCHEDULE_BACKUP);
    end_task(SCHEDULE_BACKUP, (struct schedule_result){.failure = ""});
    back_up_by_hand(false);
}

TEST(test_a_backup_that_met_a_file_copy_is_repeated_once)
{
    assert_int_equal(schedule_find_missing(&schedule, &facts), SCHEDULE_NOTHING);
    facts.met_file_copy = true;
    for (int day = 0; day < 2; day++) {
        assert_int_equal(schedule_find_missing(&schedule, &facts), SCHEDULE_BACKUP);
        let_the_daemon_back_up();
        assert_int_equal(schedule_find_missing(&schedule, &facts), SCHEDULE_NOTHING);
        facts.now_wall_ms += DAY_MS;
        let_the_daemon_back_up();
    }
}
