#include "pgctl/local/monitor/doubt_uv.h"

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/service/record_uv.h"

#define NOTE_MS (UINT64_C(24) * 3600 * 1000)

struct doubts {
    enum pg_doubt raised; /* The record does not have this doubt yet. */
    uint64_t data_dir_id; /* Of the files that `raised` is about. */
    uint64_t crash_epoch; /* The last epoch in which these files crashed as the primary. */
    uint64_t crash_ms;    /* When that crash was seen; 0: a snapshot is ruled out. */
};
LOCAL_STATE(doubts);

void doubt_raise(struct local *local, enum pg_doubt doubt)
{
    local->doubts->raised = doubt;
    local->doubts->data_dir_id = local->record.data_dir_id;
}

void doubt_note_look(struct local *local, const struct files_look *look)
{
    if (look->record.has_own_signal && look->record.follow_epoch != 0 && !look->is_backup &&
        look->signal == FILES_SIGNAL_STANDBY && !look->has_own_signal) {
        doubt_raise(local, PG_DOUBT_SIGNAL_REPLACED);
    }
}

void doubt_note_control(struct local *local)
{
    const struct pg_record *record = &local->record;

    if (local->status.server_pid == 0 && local->control.state == CONTROL_STATE_IN_PRODUCTION &&
        !local->is_backup && !watch_makes_directory(local) && record->follow_epoch == 0 &&
        record->marker_epoch != 0 && record->marker_epoch != local->doubts->crash_epoch) {
        local->doubts->crash_epoch = record->marker_epoch;
        local->doubts->crash_ms = clock_boot_ms();
    }
}

void doubt_rule_out_snapshot(struct local *local)
{
    if (local->doubts->crash_ms != 0) {
        local->doubts->crash_ms = 0;
        (void)problem_forget(local, TOPIC_SNAPSHOT);
    }
}

/* A replica that a promotion by hand has put on another timeline does not stream, and its rewind
 * leaves no doubt. */
static bool is_due(const struct local *local)
{
    const struct doubts *doubts = local->doubts;

    return doubts->raised != PG_DOUBT_NONE && doubts->data_dir_id != 0 &&
           doubts->data_dir_id == local->record.data_dir_id && !local->record.forked &&
           (doubts->raised != PG_DOUBT_SIGNAL_REPLACED || pg_is_streaming(&local->facts) ||
            local->facts.writable);
}

void doubt_watch(struct local *local)
{
    struct doubts *doubts = local->doubts;

    if (is_due(local)) {
        log_warning("this node may have wrong rows, because %s", pg_doubt_reason(doubts->raised));
        record_note_doubt(local, doubts->raised);
        doubts->raised = PG_DOUBT_NONE;
    }
    if (local->facts.writable && doubts->crash_epoch != 0) {
        /* If no other node can have served meanwhile, the replicas notice a snapshot. */
        if (local->facts.guard_epoch <= doubts->crash_epoch + 1) {
            doubt_rule_out_snapshot(local);
        }
        doubts->crash_epoch = 0;
    }
    if (time_since(clock_boot_ms(), doubts->crash_ms) >= NOTE_MS) {
        doubt_rule_out_snapshot(local);
    } else if (doubts->crash_ms != 0 && (pg_is_streaming(&local->facts) || local->facts.writable)) {
        (void)problem_set(local, FINDING_WAL_NOT_COMPARED);
    }
}
