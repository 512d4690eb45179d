/*
 * The core of the archive, one event at a time. Each test plays the runner, and ends the tasks that
 * it cares about. The simulated years try whole clusters.
 */
#include <string.h>

#include "backup/archive/state.h"
#include "base/text.h"
#include "tests/lib/test.h"

#define SEGMENT (UINT64_C(16) << 20)
#define GAP     "000000020000000000000010"

#define NOTE    ARCHIVE_LANE_NOTE
#define BACKLOG ARCHIVE_LANE_BACKLOG
#define FORMER  ARCHIVE_LANE_FORMER
#define WATCH   ARCHIVE_LANE_WATCH
#define STOP    ARCHIVE_LANE_STOP
#define PAUSE   ARCHIVE_LANE_PAUSE
#define SERVICE ARCHIVE_LANE_SERVICE
#define LAST    ARCHIVE_LANE_LAST_WAL

static struct archive archive;
static struct archive_facts facts;
static struct archive_archiver archiver; /* What the server answers. */
static struct archive_note stored;
static struct archive_update update;
static struct archive_topic told;
static uint64_t now_ms;

static struct pg_position file(uint32_t timeline, uint64_t segment)
{
    return (struct pg_position){.timeline = timeline, .lsn = segment * SEGMENT};
}

/* The primary of timeline 2, with auto_backup. */
static void reset(void)
{
    memset(&archive, 0, sizeof archive);
    facts = (struct archive_facts){
        .data_dir_id = 7,
        .shape = {.segment_bytes = SEGMENT, .page_bytes = 8192},
        .control_timeline = 2,
        .start_id = 1,
        .position = file(2, 40),
        .is_primary = true,
        .answers = true,
        .switches_without_command = true,
        .has_auto_backup = true,
        .allows_gap = true,
    };
    archiver = (struct archive_archiver){
        .mode = ARCHIVE_MODE_ON, .command = ARCHIVE_COMMAND_OWN, .keep_bytes = 8 * SEGMENT};
    stored = (struct archive_note){.oldest = file(2, 40)};
    told = (struct archive_topic){.count = 0};
    now_ms = 1000000;
}

AROUND_EACH_TEST(reset, NULL);

/* --- The runner. --- */

static void step(struct archive_event event)
{
    event.facts = &facts;
    archive_step(&archive, &event, now_ms, &update);
    for (uint32_t i = 0; i < update.topic_count; i++) {
        told = update.topics[i].topic == TOPIC_ARCHIVE ? update.topics[i] : told;
    }
}

static void feed(enum archive_event_kind kind)
{
    step((struct archive_event){.kind = kind});
}

static enum archive_task_kind runs(enum archive_lane lane)
{
    return archive.running[lane].kind;
}

static void end(enum archive_lane lane, enum archive_task_kind kind, struct archive_result result)
{
    assert_int_equal(runs(lane), kind);
    result.why = "the test says so";
    step((struct archive_event){.kind = ARCHIVE_ENDED, .lane = lane, .result = &result});
}

static void succeed(enum archive_lane lane, enum archive_task_kind kind)
{
    end(lane, kind, (struct archive_result){.outcome = ARCHIVE_DONE});
}

static void refuse(enum archive_lane lane, enum archive_task_kind kind)
{
    end(lane, kind, (struct archive_result){.outcome = ARCHIVE_FAILED, .exit_code = 1});
}

static void answer(enum archive_lane lane)
{
    end(lane, ARCHIVE_ASK, (struct archive_result){.archiver = archiver});
}

static void keep_note(void)
{
    if (runs(NOTE) == ARCHIVE_READ_NOTE) {
        end(NOTE, ARCHIVE_READ_NOTE, (struct archive_result){.note = stored});
    }
    while (runs(NOTE) == ARCHIVE_WRITE_NOTE) {
        stored = archive.running[NOTE].note;
        succeed(NOTE, ARCHIVE_WRITE_NOTE);
    }
}

/* So many seconds pass, and then the server answers all that is asked. */
static void live(uint64_t seconds)
{
    now_ms += seconds * 1000;
    feed(ARCHIVE_TICK);
    keep_note();
    feed(ARCHIVE_STATUS);
    if (runs(BACKLOG) == ARCHIVE_ASK) {
        answer(BACKLOG);
    }
    if (runs(WATCH) == ARCHIVE_ASK) {
        answer(WATCH);
    }
    keep_note();
}

static void find(struct pg_position found, enum archive_place place)
{
    end(BACKLOG, ARCHIVE_FIND_BACKLOG,
        (struct archive_result){.file = found, .place = place, .begin_lsn = 40 * SEGMENT});
}

static void hear(struct pg_position oldest, bool primary_serves)
{
    step((struct archive_event){
        .kind = ARCHIVE_NEWS, .file = oldest, .primary_serves = primary_serves});
}

static bool tells(enum finding_code code)
{
    return told.count == 1 && told.findings[0].code == code;
}

static void begin_action(enum pg_action_kind kind, bool is_switchover)
{
    facts.action = (struct archive_action){
        .id = facts.action.id + 1,
        .kind = kind,
        .is_running = true,
        .is_switchover = is_switchover,
        .has_successor = is_switchover,
        .successor_archives = is_switchover,
    };
}

/* --- The backlog. --- */

TEST(test_a_short_backlog_goes_to_the_archiver_and_a_long_one_to_the_daemon)
{
    stored.oldest = file(1, 23);
    live(1);
    find(file(1, 23), ARCHIVE_IS_THERE);
    assert_string_equal(archive.running[BACKLOG].name, "000000010000000000000017");
    succeed(BACKLOG, ARCHIVE_PUSH);
    succeed(BACKLOG, ARCHIVE_MARK_DONE);
    find(file(1, 24), ARCHIVE_IS_THERE);
    succeed(BACKLOG, ARCHIVE_QUEUE);
    assert_int_equal(update.note.oldest.lsn, 24 * SEGMENT);
    live(1);
    find(file(0, 0), ARCHIVE_IS_THERE);
    assert_int_equal(update.note.oldest.timeline, 2);
}

TEST(test_older_segments_keep_waiting_only_for_the_own_command)
{
    stored.oldest = file(1, 30);
    live(1);
    assert_true(archive.running[BACKLOG].marks_older && archive.running[BACKLOG].spares_waiting);
    refuse(BACKLOG, ARCHIVE_FIND_BACKLOG);
    archiver.command = ARCHIVE_COMMAND_USERS;
    live(1);
    assert_true(archive.running[BACKLOG].marks_older && !archive.running[BACKLOG].spares_waiting);
}

TEST(test_a_refusal_counts_only_if_the_archiver_has_succeeded_since)
{
    stored.oldest = file(1, 30);
    archiver.command = ARCHIVE_COMMAND_USERS;
    archiver.archived_count = 5;
    live(1);
    for (int i = 0; i < 4; i++) {
        find(file(1, 30), ARCHIVE_IS_THERE);
        refuse(BACKLOG, ARCHIVE_PUSH);
        assert_int_equal(runs(BACKLOG), ARCHIVE_NOTHING);
        archiver.archived_count += i == 3 ? 1 : 0;
        live(1);
        if (i < 3) {
            succeed(BACKLOG, ARCHIVE_SWITCH_WAL);
        }
    }
    find(file(1, 30), ARCHIVE_IS_THERE);
    refuse(BACKLOG, ARCHIVE_PUSH);
    end(BACKLOG, ARCHIVE_COMPARE, (struct archive_result){.outcome = ARCHIVE_DIFFERS});
    assert_string_equal(archive_gap(&archive), "00000001000000000000001E");
}

TEST(test_an_empty_command_keeps_the_note_and_no_archiving_drops_it)
{
    stored.oldest = file(1, 30);
    archiver.command = ARCHIVE_COMMAND_EMPTY;
    live(1);
    find(file(1, 30), ARCHIVE_IS_THERE);
    assert_int_equal(runs(BACKLOG), ARCHIVE_NOTHING);
    assert_int_equal(update.note.oldest.timeline, 1);
    archiver.mode = ARCHIVE_MODE_OFF;
    live(1);
    assert_int_equal(update.note.oldest.timeline, 0);
}

TEST(test_only_a_partial_segment_is_taken_off_the_list_when_it_fails)
{
    archiver.fails = archiver.failed_waits = archiver.failed_just_now = true;
    text_copy_cut(archiver.failed, sizeof archiver.failed, GAP);
    live(1);
    find(file(0, 0), ARCHIVE_IS_THERE);
    assert_int_equal(runs(ARCHIVE_LANE_PARTIAL), ARCHIVE_NOTHING);
    text_copy_cut(archiver.failed, sizeof archiver.failed, GAP ".partial");
    live(10);
    assert_int_equal(runs(ARCHIVE_LANE_PARTIAL), ARCHIVE_MARK_DONE);
    assert_string_equal(archive.running[ARCHIVE_LANE_PARTIAL].name, GAP ".partial");
}

TEST(test_a_failure_is_no_finding_once_nothing_waits)
{
    archiver.fails = archiver.failed_waits = true;
    live(1);
    assert_true(tells(FINDING_ARCHIVE_FAILS));
    archiver.failed_waits = false;
    live(10);
    assert_int_equal(told.count, 0);
}

TEST(test_a_gap_outlasts_the_daemon_and_a_demotion_until_a_later_backup)
{
    stored.oldest = file(1, 30);
    live(1);
    find(file(1, 30), ARCHIVE_IS_REMOVED);
    refuse(NOTE, ARCHIVE_WRITE_NOTE);
    live(5);
    memset(&archive, 0, sizeof archive);
    live(1);
    find(file(0, 0), ARCHIVE_IS_THERE);
    assert_true(tells(FINDING_ARCHIVE_GAP));
    begin_action(PG_ACTION_PREPARE_STOP, false);
    feed(ARCHIVE_DEMOTING);
    assert_int_equal(update.verdict, ARCHIVE_REFUSE);

    text_copy_cut(archiver.newest_backup, ARCHIVE_NAME_SIZE, GAP ".00000028.backup.done");
    live(10);
    assert_int_equal(told.count, 0);
    assert_string_equal(stored.gap, "");
    feed(ARCHIVE_DEMOTING);
    assert_int_equal(update.verdict, ARCHIVE_GO_ON);
}

/* --- A former primary. --- */

static void be_former_primary(void)
{
    facts.is_primary = false;
    archiver.is_standby = true;
    archiver.waiting_count = 1;
    archiver.oldest_waiting = archiver.newest_waiting = file(2, 40);
}

TEST(test_a_former_primary_sends_a_segment_once_its_successor_has_passed_it)
{
    be_former_primary();
    facts.follows = true;
    hear(file(2, 40), true);
    live(1);
    end(FORMER, ARCHIVE_FIND_WAITING, (struct archive_result){.file = file(2, 40)});
    assert_int_equal(runs(FORMER), ARCHIVE_NOTHING);
    hear(file(3, 41), true);
    live(10);
    end(FORMER, ARCHIVE_FIND_WAITING, (struct archive_result){.file = file(2, 40)});
    refuse(FORMER, ARCHIVE_PUSH);
    live(10);
    assert_true(tells(FINDING_OLD_WAL_REFUSED));
}

TEST(test_a_promotion_keeps_waiting_segments_only_for_the_own_command)
{
    be_former_primary();
    live(1);
    feed(ARCHIVE_PROMOTING);
    assert_int_equal(update.drops, ARCHIVE_DROPS_HISTORIES);
    archiver.command = ARCHIVE_COMMAND_USERS;
    live(10);
    feed(ARCHIVE_PROMOTING);
    assert_int_equal(update.drops, ARCHIVE_DROPS_ALL);
}

TEST(test_a_promotion_before_the_first_look_keeps_them_with_auto_backup)
{
    be_former_primary();
    feed(ARCHIVE_TICK);
    keep_note();
    feed(ARCHIVE_PROMOTING);
    assert_int_equal(update.drops, ARCHIVE_DROPS_HISTORIES);
}

TEST(test_a_refusal_does_not_outlast_a_time_as_the_primary)
{
    be_former_primary();
    facts.follows = true;
    hear(file(3, 41), true);
    live(1);
    end(FORMER, ARCHIVE_FIND_WAITING, (struct archive_result){.file = file(2, 40)});
    refuse(FORMER, ARCHIVE_PUSH);
    feed(ARCHIVE_PROMOTING);
    live(10);
    assert_int_equal(told.count, 0);
}

TEST(test_old_wal_is_called_unarchived_only_if_the_primary_takes_no_backlog)
{
    be_former_primary();
    live(1);
    assert_true(tells(FINDING_OLD_WAL_WAITS));
    facts.follows = true;
    hear(file(0, 0), false);
    live(60);
    live(60);
    assert_true(tells(FINDING_OLD_WAL_WAITS));
    hear(file(0, 0), true);
    live(1);
    assert_int_equal(told.count, 0); /* A new primary needs a moment to say so. */
    live(10);
    assert_true(tells(FINDING_OLD_WAL_UNARCHIVED));
}

TEST(test_marks_that_a_successor_has_passed_are_no_finding)
{
    be_former_primary();
    stored.oldest = file(3, 41);
    live(1);
    assert_int_equal(told.count, 0);
    facts.follows = true;
    live(10);
    live(10);
    assert_int_equal(told.count, 0);
}

/* --- The stop. --- */

static enum archive_verdict drain(bool is_switchover)
{
    begin_action(PG_ACTION_PREPARE_STOP, is_switchover);
    feed(ARCHIVE_DRAIN);
    answer(STOP);
    return update.verdict;
}

TEST(test_the_drain_waits_while_the_queue_shrinks)
{
    live(1);
    archiver.waiting_count = 20;
    assert_int_equal(drain(true), ARCHIVE_NO_VERDICT);
    assert_int_equal(archive_waits(&archive, facts.action.id), ARCHIVE_WAITS_FOR_QUEUE);
    while (update.verdict == ARCHIVE_NO_VERDICT) {
        assert_true(archiver.waiting_count > 2 && update.wake_ms > now_ms);
        archiver.waiting_count--;
        now_ms += 9000;
        feed(ARCHIVE_TICK);
        answer(STOP);
    }
    assert_int_equal(update.verdict, ARCHIVE_GO_ON);
    assert_int_equal(archiver.waiting_count, 2);
}

TEST(test_only_a_switchover_that_loses_wal_is_refused)
{
    live(1);
    archiver.fails = true;
    archiver.waiting_count = 7;
    assert_int_equal(drain(true), ARCHIVE_GO_ON);
    archiver.waiting_count = 8; /* The stop ends the ninth. */
    assert_int_equal(drain(true), ARCHIVE_REFUSE);
    assert_int_equal(drain(false), ARCHIVE_GO_ON);
}

TEST(test_a_switchover_goes_on_between_given_up_wal_and_the_next_backup)
{
    text_copy_cut(stored.gap, sizeof stored.gap, GAP);
    live(1);
    archiver.fails = true;
    archiver.waiting_count = 9;
    assert_int_equal(drain(true), ARCHIVE_GO_ON);
    archiver.backup_runs = true;
    assert_int_equal(drain(true), ARCHIVE_REFUSE);
    archiver.backup_runs = false;
    text_copy_cut(archiver.newest_backup, ARCHIVE_NAME_SIZE, "000000020000000000000020.0.backup.");
    assert_int_equal(drain(true), ARCHIVE_REFUSE);
}

TEST(test_a_gap_that_is_only_suspected_excuses_no_loss)
{
    text_copy_cut(stored.gap, sizeof stored.gap, "000000010000000000000010");
    live(1);
    archiver.fails = true;
    archiver.waiting_count = 9;
    assert_int_equal(drain(true), ARCHIVE_REFUSE);
}

TEST(test_an_answer_for_a_cancelled_action_decides_nothing)
{
    live(1);
    begin_action(PG_ACTION_PREPARE_STOP, true);
    feed(ARCHIVE_DRAIN);
    begin_action(PG_ACTION_PREPARE_STOP, true);
    feed(ARCHIVE_PAUSE);
    answer(STOP);
    assert_int_equal(update.verdict, ARCHIVE_NO_VERDICT);
    answer(STOP);
    assert_int_equal(runs(PAUSE), ARCHIVE_PAUSE_ARCHIVER);
}

TEST(test_a_pause_awaits_the_running_call_and_ends_if_no_stop_follows)
{
    live(1);
    begin_action(PG_ACTION_PREPARE_STOP, true);
    feed(ARCHIVE_PAUSE);
    answer(STOP);
    succeed(PAUSE, ARCHIVE_PAUSE_ARCHIVER);
    facts.call_id = 1;
    now_ms = update.wake_ms;
    feed(ARCHIVE_TICK);
    assert_int_equal(archive_waits(&archive, facts.action.id), ARCHIVE_WAITS_FOR_CALL);
    facts.call_id = 0;
    now_ms = update.wake_ms;
    feed(ARCHIVE_TICK);
    assert_int_equal(update.verdict, ARCHIVE_GO_ON_LATE);
    facts.action.is_running = false;
    live(4);
    assert_int_equal(runs(PAUSE), ARCHIVE_NOTHING);
    live(1);
    assert_int_equal(runs(PAUSE), ARCHIVE_RESUME_ARCHIVER);
}

TEST(test_there_is_no_pause_if_the_replicas_may_not_keep_the_rest)
{
    live(1);
    archiver.waiting_count = 4;
    begin_action(PG_ACTION_PREPARE_STOP, true);
    feed(ARCHIVE_PAUSE);
    answer(STOP);
    assert_int_equal(update.verdict, ARCHIVE_GO_ON);
    assert_int_equal(runs(PAUSE), ARCHIVE_NOTHING);
}

/* --- The last node. --- */

/* The service manager answers late, and one segment waits. */
static void stop_last_node(enum archive_outcome service)
{
    feed(ARCHIVE_TOLD_TO_STOP);
    begin_action(PG_ACTION_STOP, false);
    facts.is_primary = facts.action.is_running = false;
    facts.is_gone = facts.was_primary = true;
    feed(ARCHIVE_SERVER_GONE);
    feed(ARCHIVE_CLOSING);
    assert_int_equal(runs(LAST), ARCHIVE_NOTHING);
    end(SERVICE, ARCHIVE_ASK_RETURN, (struct archive_result){.outcome = service});
    end(LAST, ARCHIVE_FIND_WAITING, (struct archive_result){.file = file(2, 40)});
}

TEST(test_the_last_node_archives_until_a_second_signal)
{
    facts.is_in_haste = true; /* It has only just started. */
    live(1);
    stop_last_node(ARCHIVE_FAILED);
    feed(ARCHIVE_TOLD_TO_STOP); /* An echo. */
    assert_int_equal(update.kills_ms[LAST], 0);
    now_ms += 1000;
    feed(ARCHIVE_TOLD_TO_STOP);
    assert_int_equal(update.kills_ms[LAST], ARCHIVE_AT_ONCE);
}

TEST(test_it_does_not_call_an_archive_that_has_hung)
{
    facts.call_id = 1;
    live(1);
    live(30);
    facts.call_id = 2;
    live(1);
    stop_last_node(ARCHIVE_NEEDLESS);
    assert_int_equal(runs(LAST), ARCHIVE_NOTHING);
}

TEST(test_a_success_makes_up_for_a_call_that_has_hung)
{
    facts.call_id = 1;
    live(1);
    live(30);
    facts.call_id = 0;
    archiver.archived_count++;
    live(10);
    stop_last_node(ARCHIVE_NEEDLESS);
    assert_int_equal(runs(LAST), ARCHIVE_PUSH);
}

TEST(test_a_node_that_comes_back_archives_then_even_without_a_primary)
{
    live(1);
    stop_last_node(ARCHIVE_DONE);
    keep_note();
    assert_int_equal(runs(LAST), ARCHIVE_NOTHING);

    memset(&archive, 0, sizeof archive);
    facts.has_auto_backup = false;
    feed(ARCHIVE_TICK); /* Without a majority there are no settings, and no server. */
    keep_note();
    assert_int_equal(runs(LAST), ARCHIVE_NOTHING);
    now_ms += 10000;
    feed(ARCHIVE_TICK);
    end(LAST, ARCHIVE_FIND_WAITING, (struct archive_result){.file = file(2, 40)});
    succeed(LAST, ARCHIVE_PUSH);
    succeed(LAST, ARCHIVE_MARK_DONE);
    succeed(LAST, ARCHIVE_FIND_WAITING);
    keep_note();
    assert_false(stored.owes_last_wal);
}

TEST(test_a_debt_that_cannot_be_stored_is_paid_at_once)
{
    live(1);
    stop_last_node(ARCHIVE_DONE);
    refuse(NOTE, ARCHIVE_WRITE_NOTE);
    end(LAST, ARCHIVE_FIND_WAITING, (struct archive_result){.file = file(2, 40)});
    assert_int_equal(runs(LAST), ARCHIVE_PUSH);
}
