#include "ha/events/event.h"

#include <string.h>

#include "base/act.h"
#include "base/number.h"
#include "base/text.h"

#define EXPIRIES_MAX 8

void event_set_cluster(struct event_store *store, uint32_t cluster)
{
    if (cluster == 0 || cluster == store->cluster) {
        return;
    }
    if (store->cluster != 0) {
        store->change_count = store->note_count = store->report_count = 0;
        store->told_verdict = (struct event_told_verdict){.rank = 0};
        store->is_open = false;
        store->is_unsaved = true;
    }
    store->cluster = cluster;
}

/* One of the arrays of a store. */
struct shelf {
    void *records;
    size_t record_size;
    uint32_t *count;
    uint32_t room;
    bool (*stays)(const struct event_store *store, const void *record); /* NULL: none does. */
};

static struct event_head *head_at(const struct shelf *shelf, uint32_t place)
{
    return (void *)((char *)shelf->records + place * shelf->record_size);
}

static bool goes_before(
    const struct event_store *store, const struct shelf *shelf, const struct event_head *a,
    const struct event_head *b)
{
    const bool a_stays = shelf->stays != NULL && shelf->stays(store, a);
    const bool b_stays = shelf->stays != NULL && shelf->stays(store, b);

    return a_stays != b_stays ? b_stays : a->wall_ms < b->wall_ms;
}

static void *find(const struct shelf *shelf, const struct event_head *head)
{
    for (uint32_t i = 0; i < *shelf->count; i++) {
        if (head_at(shelf, i)->node == head->node && head_at(shelf, i)->id == head->id) {
            return head_at(shelf, i);
        }
    }
    return NULL;
}

static void touch(struct event_store *store, struct event_head *head, bool is_own)
{
    head->is_unsent = head->is_unsent || is_own;
    store->has_unsent = store->has_unsent || is_own;
    store->is_unsaved = true;
}

/* An old record does not come back into a full store. A new one always gets in, even if the clock
 * was set back. */
static void insert(
    struct event_store *store, const struct shelf *shelf, const struct event_head *head,
    bool is_own, bool is_new)
{
    struct event_head *place = head_at(shelf, 0);

    if (*shelf->count < shelf->room) {
        place = head_at(shelf, (*shelf->count)++);
    } else {
        for (uint32_t i = 1; i < shelf->room; i++) {
            place = goes_before(store, shelf, head_at(shelf, i), place) ? head_at(shelf, i) : place;
        }
        if (!is_new && head->wall_ms <= place->wall_ms) {
            return;
        }
    }
    memcpy(place, head, shelf->record_size);
    place->is_unsent = false;
    touch(store, place, is_own);
}

static bool is_announced(const struct event_store *store, const void *change)
{
    const struct event_loss loss = event_loss_of(store, change);

    return loss.state != EVENT_LOSS_NONE && !loss.acknowledged;
}

static bool is_open_question(const struct event_store *store, const void *record)
{
    const struct event_change *change = record;

    return is_announced(store, change) || change->subscribers == EVENT_SUBSCRIBERS_IN_DOUBT;
}

void event_merge_change(struct event_store *store, const struct event_change *change, bool is_own)
{
    const struct shelf shelf = {
        store->changes, sizeof *change, &store->change_count, EVENT_CHANGES_MAX, is_open_question};
    struct event_change *known = find(&shelf, &change->head);

    if (known == NULL) {
        insert(store, &shelf, &change->head, is_own, is_own);
        return;
    }
    if (change->outage.rank > known->outage.rank) {
        known->outage = change->outage;
        touch(store, &known->head, is_own);
    }
    if (change->choice.rank > known->choice.rank) {
        known->choice = change->choice;
        touch(store, &known->head, is_own);
    }
    if (change->testimony.rank > known->testimony.rank) {
        known->testimony = change->testimony;
        touch(store, &known->head, is_own);
    }
    if (change->wait.ms > known->wait.ms) {
        known->wait = change->wait;
        touch(store, &known->head, is_own);
    }
    if (change->work.rank > known->work.rank) {
        known->work = change->work;
        touch(store, &known->head, is_own);
    }
    if (change->is_restore && !known->is_restore) {
        known->is_restore = true;
        known->restored_timeline = change->restored_timeline;
        touch(store, &known->head, is_own);
    }
    if (change->told > known->told) {
        known->told = change->told;
        touch(store, &known->head, is_own);
    }
    if (change->subscribers > known->subscribers) {
        known->subscribers = change->subscribers;
        touch(store, &known->head, is_own);
    }
    if (change->acknowledged && !known->acknowledged) {
        known->acknowledged = true;
        touch(store, &known->head, is_own);
    }
}

/* A job may change the configuration all day. An outage may come and go as often, and backups may
 * expire each hour. 0: this kind has no limit of its own. */
static uint32_t find_limit(const char *kind)
{
    if (text_equal(kind, EVENT_CONFIG) || text_equal(kind, ACT_OUTAGE)) {
        return EVENT_CONFIGS_MAX;
    }
    return text_equal(kind, ACT_EXPIRY) ? EXPIRIES_MAX : 0;
}

static bool is_no_surplus(const struct event_store *store, const void *record)
{
    const struct event_note *note = record;
    const uint32_t limit = find_limit(note->kind);
    uint32_t count = 0;

    if (limit == 0) {
        return true;
    }
    for (uint32_t i = 0; i < store->note_count; i++) {
        count += text_equal(store->notes[i].kind, note->kind) ? 1 : 0;
    }
    return count < limit;
}

void event_merge_note(struct event_store *store, const struct event_note *note, bool is_own)
{
    const struct shelf shelf = {
        store->notes, sizeof *note, &store->note_count, EVENT_NOTES_MAX, is_no_surplus};
    struct event_note *known = find(&shelf, &note->head);

    if (known == NULL) {
        insert(store, &shelf, &note->head, is_own, is_own);
    } else if (note->rank > known->rank) {
        *known = *note;
        touch(store, &known->head, is_own);
    }
}

/* A node offers the reports on its disk again and again, so none of them counts as new. */
void event_merge_report(struct event_store *store, const struct event_report *report, bool is_own)
{
    const struct shelf shelf = {
        store->reports, sizeof *report, &store->report_count, EVENT_REPORTS_MAX, NULL};
    struct event_report *known = find(&shelf, &report->head);

    if (known == NULL) {
        insert(store, &shelf, &report->head, is_own, false);
        return;
    }
    if (report->acknowledged && !known->acknowledged) {
        known->acknowledged = true;
        touch(store, &known->head, is_own);
    }
    if (known->wal.wal_kept && !report->wal.wal_kept) {
        known->wal.wal_kept = false;
        touch(store, &known->head, is_own);
    }
}

void event_merge_verdict(
    struct event_store *store, const struct event_told_verdict *told, bool is_own)
{
    if (told->rank > store->told_verdict.rank) {
        store->told_verdict = *told;
        store->has_unsent = store->has_unsent || is_own;
        store->is_unsaved = true;
    }
}

const struct event_change *event_find_change(const struct event_store *store, uint64_t epoch)
{
    for (uint32_t i = 0; i < store->change_count; i++) {
        if (store->changes[i].head.id == epoch) {
            return &store->changes[i];
        }
    }
    return NULL;
}

const struct event_note *event_find_request(const struct event_store *store, uint64_t id)
{
    for (uint32_t i = 0; i < store->note_count; i++) {
        if (store->notes[i].head.id == id && text_equal(store->notes[i].kind, EVENT_REQUEST)) {
            return &store->notes[i];
        }
    }
    return NULL;
}

bool event_is_crash(const char *kind)
{
    return text_equal(kind, ACT_CRASH) || text_equal(kind, ACT_OOM_KILL);
}

const struct event_note *event_find_crash(
    const struct event_store *store, const struct event_change *change)
{
    for (uint32_t i = 0; i < store->note_count; i++) {
        const struct event_note *note = &store->notes[i];

        if (note->head.node == change->from_node && note->epoch == change->from_epoch &&
            event_is_crash(note->kind)) {
            return note;
        }
    }
    return NULL;
}

/* Losses. */

#define CLOCKS_MS 5000 /* The clocks of two nodes may differ by this much. */

static uint64_t bytes_between(uint64_t from_lsn, uint64_t to_lsn)
{
    return to_lsn > from_lsn ? to_lsn - from_lsn : 0;
}

/* The lost WAL begins where that of the new primary ended. But restored data have written some WAL
 * of their own before, so a report belongs to the first restore that has left its timeline. */
static bool has_dropped(
    const struct event_store *store, const struct event_change *change,
    const struct event_report *report)
{
    const struct pg_lost_wal *wal = &report->wal;
    bool is_first = wal->timeline < change->restored_timeline && wal->from_lsn <= change->start_lsn;

    for (uint32_t i = 0; i < store->change_count && is_first; i++) {
        const struct event_change *other = &store->changes[i];

        is_first = other->start_lsn != wal->from_lsn &&
                   (other->head.id >= change->head.id || other->restored_timeline <= wal->timeline);
    }
    return change->start_lsn == wal->from_lsn ||
           (is_first && report->head.wall_ms + CLOCKS_MS >= change->head.wall_ms);
}

struct event_loss event_loss_of(const struct event_store *store, const struct event_change *change)
{
    const struct event_testimony *old = &change->testimony;
    struct event_loss loss = {
        .bytes = bytes_between(change->start_lsn, u64_max(old->end_lsn, change->choice.last_lsn))};
    bool are_acknowledged = true;

    for (uint32_t i = 0; i < store->report_count; i++) {
        const struct event_report *report = &store->reports[i];

        if (has_dropped(store, change, report)) {
            are_acknowledged = are_acknowledged && report->acknowledged;
            if (loss.report == NULL || report->wal.transactions > loss.report->wal.transactions) {
                loss.report = report;
            }
        }
    }
    if (change->restored_timeline != 0) {
        loss.state = EVENT_LOSS_CERTAIN;
        loss.acknowledged = true; /* The operator has asked for it. */
    } else if (old->has_other_wal) {
        loss.state = EVENT_LOSS_POSSIBLE; /* Each proof and each count rests on positions. */
        loss.acknowledged = change->acknowledged && are_acknowledged;
    } else if (change->choice.proof == EVENT_PROOF_SYNCHRONOUS) {
        loss.state = EVENT_LOSS_NONE; /* No client was told of the commits in a report. */
    } else if (loss.report != NULL) {
        loss.state = EVENT_LOSS_CERTAIN;
        loss.bytes = bytes_between(loss.report->wal.from_lsn, loss.report->wal.to_lsn);
        loss.acknowledged = are_acknowledged;
    } else if (
        change->choice.proof == EVENT_PROOF_NONE && !old->lost_nothing &&
        (old->end_lsn == 0 || loss.bytes > 0)) {
        loss.state = EVENT_LOSS_POSSIBLE;
        loss.acknowledged = change->acknowledged;
    }
    return loss;
}

struct event_loss event_loss_alone(
    const struct event_store *store, const struct event_report *report)
{
    for (uint32_t i = 0; i < store->change_count; i++) {
        if (has_dropped(store, &store->changes[i], report)) {
            return (struct event_loss){.state = EVENT_LOSS_NONE};
        }
    }
    return (struct event_loss){
        .state = EVENT_LOSS_CERTAIN,
        .bytes = bytes_between(report->wal.from_lsn, report->wal.to_lsn),
        .report = report,
        .acknowledged = report->acknowledged,
    };
}

static void add_loss(struct loss_summary *sum, struct event_loss loss)
{
    if (loss.state != EVENT_LOSS_NONE && !loss.acknowledged) {
        sum->certain += loss.report != NULL ? 1 : 0;
        sum->possible += loss.report == NULL ? 1 : 0;
        sum->transactions += loss.report != NULL ? loss.report->wal.transactions : 0;
        sum->bytes += loss.bytes;
    }
}

struct loss_summary event_sum_losses(const struct event_store *store)
{
    struct loss_summary sum = {0};

    for (uint32_t i = 0; i < store->change_count; i++) {
        add_loss(&sum, event_loss_of(store, &store->changes[i]));
    }
    for (uint32_t i = 0; i < store->report_count; i++) {
        add_loss(&sum, event_loss_alone(store, &store->reports[i]));
    }
    return sum;
}

void event_acknowledge(struct event_store *store)
{
    for (uint32_t i = 0; i < store->change_count; i++) {
        if (is_announced(store, &store->changes[i])) {
            store->changes[i].acknowledged = true;
            touch(store, &store->changes[i].head, true);
        }
    }
    for (uint32_t i = 0; i < store->report_count; i++) {
        if (!store->reports[i].acknowledged) {
            store->reports[i].acknowledged = true;
            touch(store, &store->reports[i].head, true);
        }
    }
}
