/*
 * What the subscribers of slots with `failover` wait for; see pgctl/sql/standby_slots.h.
 */
#include <stdio.h>

#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/slots/logical_uv.h"
#include "pgctl/local/slots/slots_uv.h"
#include "pgctl/sql/standby_slots.h"

#define WAIT_MS 4000 /* A subscriber that waits for this long is worth a word. */

static void after_files(struct local *local, struct job *job)
{
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text);
        local->conf_files->slot_lines_crc = 0; /* It is tried again. */
        return;
    }
    edits_reload(local);
}

/* Files that a standby gets before it follows would end its stream. */
void subscribers_tend_files(struct local *local)
{
    if ((local->facts.writable || local->following) && !local->dynamic.pause &&
        local->sync.id == local->facts.sync_id && !local_is_writing_files(local) &&
        local_lacks_slot_lines(local)) {
        local_write_files(local, after_files);
    }
}

static void find_wait(
    const struct local *local, const struct slot_scene *scene, const char *subscriber,
    const char *awaited, struct findings *found)
{
    const struct slot_found *slot = slot_plan_find(scene, awaited);
    const bool is_in_vain =
        slots_find(local, awaited) == NULL && (slot == NULL || slot->is_logical);

    findings_add(
        found, is_in_vain ? FINDING_SUBSCRIBER_WAITS_IN_VAIN : FINDING_SUBSCRIBER_WAITS, subscriber,
        awaited);
}

void subscribers_note_wait(
    struct local *local, const struct slot_scene *scene, const char *subscriber, const char *list)
{
    struct logical_wait *wait = &local->logical->wait;
    struct findings found = {0};
    char awaited[PG_NAME_SIZE];

    if (subscriber == NULL || scene->in_recovery) {
        wait->since_ms = 0;
    } else if (wait->since_ms != 0 && time_since(scene->now_ms, wait->since_ms) < WAIT_MS) {
        return;
    } else {
        if (wait->since_ms != 0 && standby_slots_find_awaited(list, scene, wait->lsn, awaited)) {
            find_wait(local, scene, subscriber, awaited, &found);
        }
        wait->since_ms = scene->now_ms;
        wait->lsn = scene->end_lsn;
    }
    if (findings_replace(&wait->found, TOPIC_SLOTS, &found)) {
        local->logical->ended_ms = 0; /* The next round tells it. */
    }
}

bool local_may_have_subscribers_ahead(const struct local *local)
{
    const struct conf_dynamic *dynamic = &local->dynamic;

    for (uint32_t i = 0; i < dynamic->permanent.count; i++) {
        if (logical_is_kept(local, &dynamic->permanent.items[i])) {
            return true;
        }
    }
    for (uint32_t i = 0; i < local->logical->count; i++) {
        const struct logical_slot *slot = &local->logical->slots[i];

        /* synchronized_standby_slots holds back only the subscribers of slots with `failover`. */
        if (slot->is_ordinary && slot_care_is_copied(slot->here.care)) {
            return true;
        }
    }
    return local->facts.slots_need_feedback && (!dynamic->manage_synchronized_standby_slots ||
                                                dynamic->synchronous_mode == CONF_SYNC_OFF);
}
