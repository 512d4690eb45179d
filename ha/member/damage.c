/*
 * A standby whose PostgreSQL ends again and again: why it does, and what helps.
 *
 * At first it is only started again. If it keeps ending it is observed: it is started so that
 * its log tells the daemon why it ends. If its files are the reason, another start never helps, but
 * a new copy does. Then supply.c has it cloned like a replica whose WAL is gone. This needs that no
 * other node lacks anything that is in these files. If the machine or the settings are the reason,
 * a copy would not help either, so people read the reason and the starts go on.
 */
#include <string.h>

#include "base/assert.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/member/member.h"
#include "ha/rules/rejoin.h"

#define DEATHS_BEFORE_OBSERVED 2

/* A server that streams and has replayed nearly everything for this long does not end by itself.
 * Damage that replay meets would have ended it. */
#define HOLDS_MS         5000
#define HOLDS_BEHIND_LSN 16777216

#define PAUSE_FIRST_MS 1000
#define PAUSE_MOST_MS  30000

static bool keeps_up(const struct pg_facts *facts)
{
    return facts->run == PG_RUN_UP && facts->sql_ok && facts->in_recovery &&
           pg_is_streaming(facts) && facts->replayed_lsn + HOLDS_BEHIND_LSN >= facts->received_lsn;
}

/* What was copied since does not end for the reasons of the files before it. */
static bool has_died(const struct ha *ha)
{
    return ha->facts.run == PG_RUN_STOPPED && ha->facts.crashed &&
           ha->facts.start_id != ha->damage.replaced_start_id;
}

bool damage_holds(const struct ha *ha)
{
    return time_has_lasted(ha->damage.steady_ms, HOLDS_MS, ha->now_ms);
}

bool damage_is_found(const struct ha *ha)
{
    if (ha->facts.lost == PG_LOST_FILES) { /* A standby may run on for a while, and gets no WAL. */
        return !ha_is_granted(ha) && (standby_has_nothing_of_its_own(ha) ||
                                      (ha->dynamic.clone_diverged &&
                                       !rejoin_is_of_other_era(&ha->cluster, &ha->facts.record)));
    }
    return has_died(ha) && ha->facts.files_at_fault && standby_has_nothing_of_its_own(ha);
}

static void explain(struct ha *ha)
{
    const char *help = "";

    if (!has_died(ha) || ha->facts.why_ended[0] == '\0') {
        return;
    }
    if (ha->facts.files_at_fault) {
        help = damage_is_found(ha) && ha->dynamic.clone_without_wal
                   ? "; it is waiting to be cloned"
                   : "; `pgbatonctl reinit` rebuilds it";
    }
    text_print(ha->why_failed, sizeof ha->why_failed, "%s%s", ha->facts.why_ended, help);
}

void damage_tick(struct ha *ha)
{
    struct ha_damage *damage = &ha->damage;

    if (ha->facts.run == PG_RUN_UP) {
        damage->up_start_id = ha->facts.start_id;
    }
    time_watch(&damage->steady_ms, keeps_up(&ha->facts), ha->now_ms);
    if (damage_holds(ha)) {
        damage->deaths = 0;
    }
    explain(ha);
}

bool damage_may_start(const struct ha *ha)
{
    const uint32_t deaths = ha->damage.deaths;
    const uint32_t observed =
        deaths <= DEATHS_BEFORE_OBSERVED ? 0 : deaths - DEATHS_BEFORE_OBSERVED;
    const uint64_t pause_ms = time_pause(PAUSE_FIRST_MS, observed, PAUSE_MOST_MS);

    return !has_died(ha) || time_since(ha->now_ms, ha->facts.stopped_since_ms) >= pause_ms ||
           (ha->restart.wanted && ha->facts.start_id == ha->restart.start_id);
}

bool damage_note_start(struct ha *ha)
{
    ASSERT(ha->facts.run == PG_RUN_STOPPED);
    ha->damage.deaths = has_died(ha) ? ha->damage.deaths + 1 : 0;
    ha->damage.failed_to_start = has_died(ha) && ha->damage.up_start_id != ha->facts.start_id;
    /* Otherwise its log would know no reason, and it would be restarted once more for nothing. */
    return ha->damage.deaths >= DEATHS_BEFORE_OBSERVED && !ha->facts.ended_from_outside;
}

void damage_note_copy(struct ha *ha)
{
    ha->damage = (struct ha_damage){.replaced_start_id = ha->facts.start_id};
}

bool damage_ends_observation(const struct ha *ha)
{
    /* A primary that is just being stopped would end without the only node that follows it. */
    const bool holds = damage_holds(ha) && !ha_is_moving(ha);
    /* Once in an epoch: its usual log may be what ends it, and the cluster needs a primary. */
    const bool may_be_next =
        ha->cluster.phase == CLUSTER_REVOKED && ha->damage.unobserved_epoch != ha->cluster.epoch;

    return ha->facts.observed && ha->facts.run == PG_RUN_UP && (holds || may_be_next);
}

void damage_note_unobserved(struct ha *ha)
{
    ha->damage.unobserved_epoch = ha->cluster.phase == CLUSTER_REVOKED ? ha->cluster.epoch : 0;
}
