/* The store of events: how records merge, what is dropped, what counts as lost, and its bytes. */
#include "base/act.h"
#include "tests/lib/test.h"

#include <string.h>

#include "ha/events/event_msgpack.h"
#include "ha/events/story.h"

#define CLUSTER 7

static struct event_store store;
static struct event_store other;
static uint8_t bytes[EVENT_BYTES_MAX];

static void set_up(void)
{
    memset(&store, 0, sizeof store);
    memset(&other, 0, sizeof other);
    event_set_cluster(&store, CLUSTER);
    event_set_cluster(&other, CLUSTER);
}

AROUND_EACH_TEST(set_up, NULL);

static struct event_change change_of(uint64_t epoch, enum event_proof proof)
{
    return (struct event_change){
        .head = {.id = epoch,     .wall_ms = 1000 * epoch},
        .from = "n1",
        .to = "n2",
        .start_lsn = 10000 * epoch,
        .outage = {.rank = 1      },
        .choice = {.rank = 1, .proof = proof                       },
    };
}

static void add_report(uint64_t from_lsn, uint64_t transactions)
{
    const struct event_report report = {
        .head = {.node = 1,                 .id = from_lsn              },
        .name = "n1",
        .wal = { .from_lsn = from_lsn, .to_lsn = from_lsn + 500, .transactions = transactions},
    };

    event_merge_report(&store, &report, true);
}

static enum status send_to(
    struct event_store *from, enum event_selection selection, struct event_store *to)
{
    const size_t size = event_encode(from, selection, bytes);
    struct err err;

    return event_decode(bytes, size, selection == EVENT_FOR_FILE, to, &err);
}

TEST(test_the_best_witness_of_each_part_stays_in_any_order)
{
    struct event_change first = change_of(2, EVENT_PROOF_ALL_WAL);
    struct event_change second = change_of(2, EVENT_PROOF_NONE);

    first.choice.rank = 5;
    first.work = (struct event_work){.rank = 2, .text = "an index"};
    second.work = (struct event_work){.rank = 1, .text = "another one"};
    second.outage = (struct event_outage){.rank = 5, .duration_ms = 1234};
    second.testimony = (struct event_testimony){.rank = 1, .cause = EVENT_CAUSE_KILLED};
    event_merge_change(&store, &first, true);
    event_merge_change(&other, &second, true);
    assert_int_equal(send_to(&store, EVENT_UNSENT, &other), STATUS_OK);
    assert_int_equal(send_to(&other, EVENT_UNSENT, &store), STATUS_OK);
    for (int i = 0; i < 2; i++) {
        const struct event_store *one = i == 0 ? &store : &other;

        assert_int_equal(one->change_count, 1);
        assert_int_equal(one->changes[0].choice.proof, EVENT_PROOF_ALL_WAL);
        assert_int_equal(one->changes[0].outage.duration_ms, 1234);
        assert_int_equal(story_cause(&one->changes[0]), EVENT_CAUSE_KILLED);
        assert_string_equal(one->changes[0].work.text, "an index");
        assert_false(one->has_unsent);
    }
    store.is_unsaved = false;
    assert_int_equal(send_to(&other, EVENT_ALL, &store), STATUS_OK);
    assert_false(store.is_unsaved);
}

TEST(test_a_full_store_drops_the_oldest_change_that_has_lost_nothing)
{
    struct event_change change;

    for (uint64_t epoch = 1; epoch <= EVENT_CHANGES_MAX + 1; epoch++) {
        change = change_of(epoch, epoch == 1 ? EVENT_PROOF_NONE : EVENT_PROOF_ALL_WAL);
        event_merge_change(&store, &change, true);
    }
    assert_non_null(event_find_change(&store, 1));
    assert_null(event_find_change(&store, 2));
    change = change_of(2, EVENT_PROOF_ALL_WAL);
    event_merge_change(&store, &change, false);
    assert_null(event_find_change(&store, 2));
    assert_non_null(event_find_change(&store, 3));
}

TEST(test_a_loss_is_announced_again_when_it_becomes_certain)
{
    const struct event_change change = change_of(2, EVENT_PROOF_NONE);

    event_merge_change(&store, &change, true);
    assert_int_equal(event_sum_losses(&store).possible, 1);
    event_acknowledge(&store);
    assert_int_equal(event_sum_losses(&store).possible, 0);
    add_report(change.start_lsn, 1318);
    assert_int_equal(event_sum_losses(&store).certain, 1);
    assert_int_equal(event_sum_losses(&store).transactions, 1318);
    assert_int_equal(send_to(&store, EVENT_UNSENT, &other), STATUS_OK);
    event_acknowledge(&other);
    assert_int_equal(send_to(&other, EVENT_UNSENT, &store), STATUS_OK);
    add_report(change.start_lsn, 1318);
    assert_int_equal(event_sum_losses(&store).certain, 0);
}

TEST(test_only_a_proof_or_the_old_primary_rules_a_loss_out)
{
    static const struct {
        uint64_t end_lsn;
        uint64_t transactions;
        enum event_proof proof;
        bool lost_nothing;
        const char *text;
    } cases[] = {
        {0,     0, EVENT_PROOF_NONE,        false, "possibly the last commits of n1; "                 },
        {20100, 0, EVENT_PROOF_NONE,        false, "possibly the last commits of n1 (100 bytes of WAL)"},
        {20000, 0, EVENT_PROOF_NONE,        false, "nothing: n2 had all WAL of n1"                     },
        {20100, 0, EVENT_PROOF_NONE,        true,
         "nothing: the WAL that only n1 had contains no transactions"                                  },
        {0,     1, EVENT_PROOF_NONE,        false, "1 transaction that only n1 had (500 bytes of WAL)" },
        {0,     3, EVENT_PROOF_ALL_WAL,     false, "3 transactions"                                    },
        {0,     3, EVENT_PROOF_SYNCHRONOUS, false, "nothing that was acknowledged to a client"         },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct event_change change = change_of(2, cases[i].proof);
        char sentence[STORY_TEXT_SIZE];
        struct text text;

        set_up();
        change.testimony.end_lsn = cases[i].end_lsn;
        change.testimony.lost_nothing = cases[i].lost_nothing;
        if (cases[i].transactions > 0) {
            add_report(change.start_lsn, cases[i].transactions);
        }
        text_init(&text, sentence, sizeof sentence);
        story_add_loss(&change, event_loss_of(&store, &change), &text);
        sentence[strlen(cases[i].text)] = '\0';
        assert_string_equal(sentence, cases[i].text);
    }
}

TEST(test_a_report_without_a_change_is_announced)
{
    add_report(777, 2);
    assert_int_equal(event_sum_losses(&store).certain, 1);
    assert_int_equal(event_sum_losses(&store).bytes, 500);
}

#define FILL(text) memset((text), 'x', sizeof(text) - 1)

static void fill_change(struct event_change *change)
{
    FILL(change->from);
    FILL(change->to);
    FILL(change->reason);
    FILL(change->proof);
    FILL(change->outage.detail);
    FILL(change->outage.obstacle);
    FILL(change->testimony.detail);
    FILL(change->work.text);
    change->choice.count = CLUSTER_MEMBERS_MAX;
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        change->choice.candidates[i].lsn = change->choice.candidates[i].lag_bytes = UINT64_MAX;
        FILL(change->choice.candidates[i].name);
        FILL(change->choice.candidates[i].why_not);
    }
}

TEST(test_a_full_store_comes_back_whole_from_its_file)
{
    for (uint64_t i = 1; i <= EVENT_NOTES_MAX; i++) {
        struct event_change change = change_of(i, EVENT_PROOF_NONE);
        struct event_note note = {.head.id = i, .rank = 1};
        struct event_report report = {.head.id = i};

        fill_change(&change);
        FILL(note.text);
        FILL(note.caller);
        FILL(report.directory);
        event_merge_change(&store, &change, false);
        event_merge_note(&store, &note, false);
        event_merge_report(&store, &report, false);
    }
    store.is_open = true;
    fill_change(&store.open);
    other.cluster = 0;
    assert_int_equal(send_to(&store, EVENT_FOR_FILE, &other), STATUS_OK);
    assert_true(other.is_open);
    assert_int_equal(other.cluster, CLUSTER);
    assert_int_equal(other.change_count, EVENT_CHANGES_MAX);
    assert_int_equal(other.note_count, EVENT_NOTES_MAX);
    assert_int_equal(other.report_count, EVENT_REPORTS_MAX);
    assert_string_equal(other.notes[9].text, store.notes[9].text);
    assert_string_equal(other.open.outage.obstacle, store.open.outage.obstacle);
    assert_string_equal(
        other.changes[9].choice.candidates[15].name, store.changes[9].choice.candidates[15].name);
}

TEST(test_bytes_that_are_cut_or_of_another_cluster_are_refused)
{
    const struct event_change change = change_of(2, EVENT_PROOF_NONE);
    struct err err;
    size_t size;

    event_merge_change(&store, &change, true);
    size = event_encode(&store, EVENT_ALL, bytes);
    for (size_t length = 0; length < size; length++) {
        assert_int_not_equal(event_decode(bytes, length, false, &other, &err), STATUS_OK);
    }
    event_set_cluster(&other, CLUSTER + 1);
    assert_int_equal(send_to(&store, EVENT_ALL, &other), STATUS_REFUSED);
    assert_int_equal(other.change_count, 0);
    event_set_cluster(&store, CLUSTER + 1);
    assert_int_equal(store.change_count, 0);
}

/* The record does not say which point has decided, so the sentence names none. */
TEST_WITH(test_a_candidate_with_as_much_wal_may_have_lost_a_tie, NULL, NULL)
{
    static const struct event_change change = {
        .head.id = 1, .from = "n2", .to = "n1", .start_lsn = 16};
    static const struct event_candidate candidate = {.name = "n3", .lsn = 16};
    char sentence[256];
    struct text out;

    text_init(&out, sentence, sizeof sentence);
    story_add_candidate(&change, &candidate, &out);
    assert_string_equal(
        sentence, "had at least as much WAL, but ranked lower, for example by replay time, site or "
                  "failover_priority, or lost a tie (at 0/10)");
}

static void flood_with(const char *kind)
{
    static struct event_store full;
    uint32_t others = 0;

    full.note_count = 0;
    for (uint64_t id = 1; id <= UINT64_C(3) * EVENT_NOTES_MAX; id++) {
        struct event_note note = {
            .head = {.node = 1, .id = id, .wall_ms = id}
        };

        text_copy_cut(note.kind, sizeof note.kind, id <= EVENT_NOTES_MAX ? "clone" : kind);
        event_merge_note(&full, &note, true);
    }
    for (uint32_t i = 0; i < full.note_count; i++) {
        others += full.notes[i].head.id <= EVENT_NOTES_MAX ? 1 : 0;
    }
    assert_int_equal(others, EVENT_NOTES_MAX - EVENT_CONFIGS_MAX);
}

TEST_WITH(test_configurations_and_outages_do_not_push_all_other_notes_out, NULL, NULL)
{
    flood_with(EVENT_CONFIG);
    flood_with(ACT_OUTAGE);
}

TEST(test_a_restore_takes_its_reports_and_leaves_that_of_a_failover)
{
    const struct event_change failover = change_of(2, EVENT_PROOF_NONE);
    struct event_change restore = change_of(3, EVENT_PROOF_NONE);

    event_merge_change(&store, &restore, true); /* As an older node has seen it. */
    restore.is_restore = true;
    restore.restored_timeline = 4;
    event_merge_change(&other, &restore, true);
    assert_int_equal(send_to(&other, EVENT_FOR_FILE, &store), STATUS_OK);
    assert_int_equal(story_cause(&store.changes[0]), EVENT_CAUSE_RESTORE);
    add_report(25000, 7);
    assert_int_equal(event_loss_of(&store, &store.changes[0]).report->wal.transactions, 7);
    assert_int_equal(event_sum_losses(&store).certain + event_sum_losses(&store).possible, 0);
    event_merge_change(&store, &failover, true);
    add_report(failover.start_lsn, 9);
    assert_int_equal(event_sum_losses(&store).transactions, 9);
    assert_int_equal(event_loss_of(&store, &store.changes[0]).report->wal.transactions, 7);
}
