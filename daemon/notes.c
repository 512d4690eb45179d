/*
 * What the cores and the engine note, as lines of the log.
 */
#include "base/assert.h"
#include "base/log.h"
#include "base/text.h"
#include "daemon/daemon_impl_uv.h"
#include "daemon/events_uv.h"
#include "raft/note_text.h"

/* An operator wants to read these. All other notes of Raft are for people who look for a bug. */
static bool is_news(enum raft_note_kind kind)
{
    switch (kind) {
    case RAFT_NOTE_BECAME_LEADER:
    case RAFT_NOTE_LOST_QUORUM:
    case RAFT_NOTE_INSTALLED_SNAPSHOT:
    case RAFT_NOTE_CONFIG_COMMITTED:
    case RAFT_NOTE_FORMED:
    case RAFT_NOTE_JOINED:
    case RAFT_NOTE_FORMATION_DROPPED:
    case RAFT_NOTE_LEFT_OUT:
    case RAFT_NOTE_AMNESIA:
    case RAFT_NOTE_DISK_STALLED:
    case RAFT_NOTE_RECOVERED:
    case RAFT_NOTE_RETIRED:
        return true;
    case RAFT_NOTE_NONE:
    case RAFT_NOTE_BECAME_FOLLOWER:
    case RAFT_NOTE_STARTED_PREVOTE:
    case RAFT_NOTE_STARTED_VOTE:
    case RAFT_NOTE_REFUSED_VOTE_LEADER_HEARD:
    case RAFT_NOTE_REFUSED_VOTE_LOG:
    case RAFT_NOTE_REFUSED_VOTE_GIVEN:
    case RAFT_NOTE_REFUSED_NOT_CHECKED:
    case RAFT_NOTE_GRANTED_VOTE:
    case RAFT_NOTE_TRUNCATED:
    case RAFT_NOTE_KEPT_TAIL:
    case RAFT_NOTE_CONFIG_APPENDED:
    case RAFT_NOTE_CONFIG_ROLLED_BACK:
    case RAFT_NOTE_TRANSFER_STARTED:
    case RAFT_NOTE_TRANSFER_ABORTED:
    case RAFT_NOTE_WRONG_CLUSTER:
    case RAFT_NOTE_WRONG_INCARNATION:
    case RAFT_NOTE_POSITION_CHECKED:
    case RAFT_NOTE_SNAPSHOT_SENT:
    case RAFT_NOTE_KINDS:
        return false;
    }
    UNREACHABLE();
}

void notes_raft(void *owner, const struct raft_note *note)
{
    const struct daemon *daemon = owner;
    char line[200];
    struct text text;

    text_init(&text, line, sizeof line);
    raft_describe_note(&text, note);
    log_write(is_news(note->kind) ? LOG_INFO : LOG_DEBUG, "raft: %s", line);
    if (note->kind == RAFT_NOTE_FORMED && note->b <= daemon->partner_count) {
        log_warning("a new cluster is starting without some of its partners. If one of them has "
                    "the data of an earlier cluster, stop the daemons of the new cluster, and see "
                    "\"Two clusters have formed\" in recover.md");
    }
}

static enum log_level ha_level(enum ha_note_kind kind)
{
    static const enum log_level levels[] = {
#define X(code, level, text) [HA_NOTE_##code] = LOG_##level,
        HA_NOTE_MAP(X)
#undef X
    };

    return levels[kind];
}

void notes_ha(void *owner, const struct ha_note *note)
{
    events_noted(owner, note);
    if (note->epoch == 0) {
        log_write(ha_level(note->kind), "%s: %s", ha_note_text(note->kind), note->text);
    } else {
        log_write(
            ha_level(note->kind), "epoch %llu: %s: %s", (unsigned long long)note->epoch,
            ha_note_text(note->kind), note->text);
    }
}

void notes_engine(void *owner, const struct engine_note *note)
{
    static const struct {
        enum log_level level;
        const char *text;
    } kinds[] = {
#define X(code, level, text) [ENGINE_NOTE_##code] = {LOG_##level, text},
        ENGINE_NOTE_MAP(X)
#undef X
    };

    (void)owner;
    if (note->index == 0) {
        log_write(kinds[note->kind].level, "%s: %s", kinds[note->kind].text, note->detail);
    } else {
        log_write(
            kinds[note->kind].level, "%s: number %llu: %s", kinds[note->kind].text,
            (unsigned long long)note->index, note->detail);
    }
}
