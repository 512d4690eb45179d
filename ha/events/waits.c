/*
 * A primary that serves is of no use to clients while its commits wait for a synchronous replica.
 * Only its own node sees that. A wait right after a change, or right before one, is part of that
 * change's time without writes. Any other long wait is a note.
 */
#include "base/amount.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/events/recorder.h"
#include "ha/ha_impl.h"

#define FIRST_WORD_MS 1000

/* The WAL senders may know it before the statuses of the standbys do. */
static bool is_confirmed(const struct ha *ha)
{
    const struct pg_facts *facts = &ha->facts;
    uint32_t count = 0;

    for (uint32_t i = 0; i < facts->replica_count; i++) {
        count += facts->replicas[i].sync_priority > 0 &&
                 facts->replicas[i].flushed_lsn >= ha->grant.ready_at.lsn;
    }
    return count >= ha->sync.wanted;
}

static bool acknowledges(const struct ha *ha)
{
    return ha->facts.files_commit_alone ||
           (sync_is_in_effect(ha) && (ha->covered_epoch == ha->cluster.epoch || is_confirmed(ha)));
}

void waits_begin(struct recorder *recorder, const struct ha *ha)
{
    const struct event_change *change = event_find_change(&recorder->store, ha->cluster.epoch);

    recorder->waited_until_ms = ha->now_ms;
    if (change != NULL && !change->outage.kept_serving && ha->cluster.served.node == ha->self &&
        !ha->cluster.served.standby && !acknowledges(ha)) {
        recorder->waiting_epoch = ha->cluster.epoch;
        recorder->waiting_ms = ha->now_ms;
    }
}

/* While it lasts, it is told each time that it has doubled, so a wait of days costs few writes. If
 * the primary or its daemon ends first, what was told last stays as a minimum. */
static void follow_first_wait(struct recorder *recorder, const struct ha *ha)
{
    const struct event_change *known = event_find_change(&recorder->store, recorder->waiting_epoch);
    const uint64_t waited_ms = time_since(ha->now_ms, recorder->waiting_ms);
    struct event_change change;

    if (known == NULL || ha->cluster.epoch != recorder->waiting_epoch) {
        recorder->waiting_epoch = 0;
        return;
    }
    if (acknowledges(ha)) {
        recorder->waiting_epoch = 0;
        recorder->waited_until_ms = ha->now_ms;
    } else if (recorder->store.is_open || waited_ms < u64_max(FIRST_WORD_MS, 2 * known->wait.ms)) {
        return;
    }
    change = *known;
    change.wait.ms = u64_max(waited_ms, known->wait.ms + 1); /* The longer one counts. */
    change.wait.lasts = recorder->waiting_epoch != 0;
    event_merge_change(&recorder->store, &change, true);
}

static void note_wait(struct recorder *recorder, const struct ha *ha)
{
    const uint64_t waited_ms = time_since(ha->now_ms, recorder->stuck_ms);
    char sentence[HA_WHY_SIZE];
    struct text text;

    text_init(&text, sentence, sizeof sentence);
    text_add(&text, "commits waited for a synchronous replica for ");
    amount_add_span(&text, waited_ms);
    (void)recorder_act(recorder, ha, "commits_waited", sentence, waited_ms);
}

void waits_look(struct recorder *recorder, const struct ha *ha)
{
    const uint64_t since_ms = ha->facts.commits_wait_ms;

    if (recorder->waiting_epoch != 0) {
        follow_first_wait(recorder, ha);
    }
    if (recorder->store.is_open || !ha_is_granted(ha) || ha->facts.files_commit_alone) {
        recorder->stuck_ms = 0; /* witness.c has added it to the open change. */
        return;
    }
    if (ha->facts.run != PG_RUN_UP) {
        return; /* A change opens in a moment. */
    }
    if (recorder->stuck_ms != 0 && since_ms == 0) {
        note_wait(recorder, ha);
    }
    /* The first wait of a primary belongs to the change that has made it. */
    if (since_ms == 0 || (recorder->waiting_epoch == 0 && since_ms > recorder->waited_until_ms)) {
        recorder->stuck_ms = since_ms;
    }
}
