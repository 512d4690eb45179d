#include "pgctl/slot_progress.h"

#include "base/time.h"

/* A WAL sender also reads the WAL of other databases, so it stands still only if its consumer does
 * not read. */
static bool is_sender_blocked(
    const struct slot_progress_sight *last, const struct slot_progress_sight *sight)
{
    return sight->sent_lsn != 0 && sight->pid == last->pid && sight->sent_lsn == last->sent_lsn &&
           sight->sent_lsn < last->end_lsn;
}

/* PostgreSQL counts no transaction whose session ends in the middle of it. */
static bool is_new_sender_behind(
    const struct slot_progress_sight *last, const struct slot_progress_sight *sight)
{
    return sight->sent_lsn != 0 && sight->pid != last->pid && sight->sent_lsn < last->end_lsn;
}

static void note_offers(struct slot_progress *progress, const struct slot_progress_sight *sight)
{
    const struct slot_progress_sight *last = &progress->last;
    const bool is_offered = sight->decoded > last->decoded || is_sender_blocked(last, sight) ||
                            is_new_sender_behind(last, sight);
    const bool has_ended = sight->pid == 0 || sight->pid != last->pid;

    if (has_ended && (progress->has_offer || (is_offered && sight->pid == 0))) {
        progress->failures++;
        progress->has_offer = false;
    }
    if (is_offered) {
        time_watch(&progress->first_offer_ms, true, sight->now_ms);
        progress->last_offer_ms = sight->now_ms;
        progress->has_offer = sight->pid != 0;
    }
    if (is_offered || sight->pid != 0) {
        progress->present_ms = sight->now_ms;
    }
}

static enum slot_progress_verdict find_verdict(const struct slot_progress *progress)
{
    const uint64_t waited_ms = time_since(progress->last_offer_ms, progress->first_offer_ms);

    if (progress->failures >= SLOT_PROGRESS_FAILURES && waited_ms >= SLOT_PROGRESS_FAILING_MS) {
        return SLOT_PROGRESS_FAILING;
    }
    return waited_ms >= SLOT_PROGRESS_CONNECTED_MS ? SLOT_PROGRESS_SILENT : SLOT_PROGRESS_FINE;
}

/* A quiet database has a transaction now and then too, such as an ANALYZE by autovacuum. Some
 * consumers confirm only changes of their own tables, so single offers must not add up. */
static bool is_over(const struct slot_progress *progress, uint64_t now_ms)
{
    return time_since(now_ms, progress->present_ms) >= SLOT_PROGRESS_AWAY_MS ||
           (find_verdict(progress) != SLOT_PROGRESS_SILENT &&
            time_since(now_ms, progress->last_offer_ms) >= SLOT_PROGRESS_AWAY_MS / 2);
}

enum slot_progress_verdict slot_progress_judge(
    struct slot_progress *progress, const struct slot_progress_sight *sight)
{
    const bool has_moved =
        progress->last.now_ms == 0 || sight->confirmed_lsn != progress->last.confirmed_lsn;

    if (has_moved || is_over(progress, sight->now_ms)) {
        *progress = (struct slot_progress){.last = progress->last};
    }
    if (!has_moved && sight->confirmed_lsn < sight->end_lsn) {
        note_offers(progress, sight);
    }
    progress->last = *sight;
    return find_verdict(progress);
}
