/*
 * What is the matter with this node, as only the node itself can know.
 */
#include "base/time.h"
#include "base/when.h"
#include "base/words.h"
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"
#include "ha/member/member.h"

#define GUARD_MS 3000 /* A guard that was started answers by then. */

static void take_reported(
    const struct ha *ha, const struct findings *reported, bool with_details, struct findings *found)
{
    const struct pg_facts *facts = &ha->facts;
    const bool lacks_stream = facts->in_recovery && !pg_is_streaming(facts) && !ha->dynamic.pause;
    const bool needs_control_file = facts->data == PG_DATA_VALID && facts->run == PG_RUN_STOPPED;
    struct finding one;

    for (size_t at = 0; findings_next(reported, &at, &one);) {
        /* A standby asks for a new stream only when its replay goes on. */
        if (lacks_stream && (one.topic == TOPIC_LOCKS || one.topic == TOPIC_REPLAY)) {
            one.traits |= FINDING_CAUSE | FINDING_STATE;
        }
        if (!with_details) {
            one.detail[0] = '\0';
        }
        if (one.topic != TOPIC_CONTROL_FILE || needs_control_file) {
            findings_put(found, &one);
        }
    }
    findings_merge_left_out(found, reported);
}

static void add_doubt(const struct pg_facts *facts, struct findings *found)
{
    char why[PG_TEXT_SIZE];
    struct text text;

    text_init(&text, why, sizeof why);
    text_add(&text, pg_doubt_reason(facts->record.doubt));
    if (facts->record.doubt_oid != 0 && facts->doubted_database[0] != '\0') {
        text_addf(&text, " (check the database \"%s\" and any newer one)", facts->doubted_database);
    }
    findings_add(found, FINDING_ROWS_IN_DOUBT, finding_number(facts->record.doubt_id), why);
}

static void collect_data(const struct ha *ha, struct findings *found)
{
    const struct pg_facts *facts = &ha->facts;
    const struct cluster_member *source =
        ha->reinit.damaged_node == 0 ? NULL : cluster_find(&ha->cluster, ha->reinit.damaged_node);

    if (source != NULL && source->data_dir_id == ha->reinit.damaged_dir_id && !ha->reinit.wanted) {
        findings_add(found, FINDING_CLONE_SOURCE_DAMAGED, source->name, ha->reinit.damaged_file);
    }
    if (facts->data == PG_DATA_BROKEN && facts->why_broken[0] != '\0') {
        findings_add(found, FINDING_DATA_FAULT, facts->why_broken);
    }
    if (facts->data == PG_DATA_BROKEN && ha->why_failed[0] != '\0' &&
        (supply_why_held_back(ha, PG_ACTION_CLONE) != NULL ||
         ha->actions.failed_kind == PG_ACTION_CLONE)) {
        findings_add(found, FINDING_CLONE_HELD_BACK, ha->why_failed);
    }
    if (space_explain(ha) != NULL) {
        char why[PG_TEXT_SIZE];

        text_print(
            why, sizeof why,
            "it is out of disk space, and is not cloned automatically, because %s; `" WORDS_REINIT
            "` clones it anyway",
            space_explain(ha));
        findings_add(found, FINDING_CLONE_HELD_BACK, why);
    }
    if (ha->cluster.phase == CLUSTER_REVOKED && datadir_has(ha, FLAW_REWIND_ONLY)) {
        findings_add(found, FINDING_WAL_FORKED);
    }
    if (facts->data == PG_DATA_VALID && facts->record.doubt != PG_DOUBT_NONE) {
        add_doubt(facts, found);
    }
    if (facts->writable && facts->unreadable[0] != '\0') {
        findings_add(found, FINDING_FILE_UNREADABLE, facts->unreadable);
    }
}

static void collect_server(const struct ha *ha, struct findings *found)
{
    const struct pg_facts *facts = &ha->facts;

    if (stall_holds_log(ha)) {
        findings_add(found, FINDING_RAFT_DISK_HANGS);
    }
    if (facts->run == PG_RUN_UNKNOWN && !facts->guard_ok && !ha->settings.witness &&
        time_since(ha->now_ms, ha->start_ms) >= GUARD_MS) {
        findings_add(found, FINDING_GUARD_SILENT);
    }
    if (facts->observed && facts->run == PG_RUN_UP) {
        findings_add(
            found, facts->in_recovery ? FINDING_OBSERVED_STANDBY : FINDING_OBSERVED_PRIMARY,
            ha->damage.failed_to_start ? "failed to start" : "exited several times");
    }
    if (ha->restart.missed_wall_ms != 0 && facts->start_id == ha->restart.scheduled_start_id) {
        char time[WHEN_SIZE];

        when_print(ha->restart.missed_wall_ms, ' ', time);
        findings_add(found, FINDING_RESTART_MISSED, time);
    }
    if (facts->checkpoint_stuck) {
        findings_add(found, FINDING_CHECKPOINT_STUCK);
    }
}

static void collect_replication(const struct ha *ha, struct findings *found)
{
    const struct pg_facts *facts = &ha->facts;

    cascade_collect(ha, found);
    if (copies_is_restarting(ha)) {
        findings_add(found, FINDING_RESTARTS_FOR_SLOTS);
    }
    if (copies_is_held(ha)) {
        findings_add(found, FINDING_SLOT_RESTART_HELD, ha->settings.member.name);
    }
    if (update_turn(ha) == HA_UPDATE_RESTARTS) {
        findings_add(found, FINDING_RESTARTS_FOR_UPDATE);
    } else if (facts->cannot_load_receiver && facts->in_recovery && !pg_is_streaming(facts)) {
        findings_add(found, FINDING_RECEIVER_NOT_LOADED, ha->settings.member.name);
    }
    if (stall_holds_replay_for_long(ha)) {
        findings_add(found, FINDING_REPLAY_STANDS, ha->settings.member.name);
    }
    if (supply_is_cut_off(ha, ha->now_ms) && pg_is_streaming(facts)) {
        findings_add(found, FINDING_STREAM_SILENT);
    }
    if (facts->slots_full && facts->run == PG_RUN_UP) {
        findings_add(found, FINDING_SLOTS_USED_UP);
    }
}

/* Commits cannot wait for such a member, see can_be_waited_for() in ha/sync.c. */
static void collect_twins(const struct ha *ha, struct findings *found)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX && ha->facts.writable && sync_is_wanted(ha); i++) {
        const struct cluster_member *member = &ha->cluster.members[i];

        if (member->id != 0 && pg_has_twins(&ha->facts, member->name)) {
            findings_add(found, FINDING_STANDBY_NAME_TWICE, member->name);
        }
    }
}

static void collect_durability(const struct ha *ha, struct findings *found)
{
    const struct pg_facts *facts = &ha->facts;
    const struct ha_dynamic *dynamic = &ha->dynamic;

    if (facts->fsync_off) {
        findings_add(found, FINDING_FSYNC_OFF);
    }
    if (facts->has_sync_option && dynamic->sync_mode != HA_SYNC_OFF) {
        findings_add(found, FINDING_SYNC_OVERRIDDEN);
    } else if (facts->writable && facts->files_commit_alone && dynamic->sync_mode != HA_SYNC_OFF) {
        findings_add(found, FINDING_SYNC_COMMIT_OFF);
    }
    collect_twins(ha, found);
    if (dynamic->sync_only_in_file && ha->cluster.config_version != 0) {
        findings_add(found, FINDING_SYNC_MODE_ONLY_IN_FILE);
    }
    if (facts->writable && facts->lone_slot[0] != '\0') {
        findings_add(found, FINDING_SLOT_NOT_COPIED, facts->lone_slot, facts->why_lone);
    }
    if (facts->writable && facts->cannot_rewind && dynamic->use_pg_rewind &&
        !dynamic->clone_after_failed_rewind && !dynamic->clone_diverged) {
        findings_add(found, FINDING_CANNOT_REWIND);
    }
}

static void collect_settings(const struct ha *ha, struct findings *found)
{
    if (ha->settings.fault[0] != '\0') {
        findings_add(found, FINDING_RELOAD_FAILED, ha->settings.fault);
    }
    if (ha->facts.in_recovery && ha->facts.has_apply_delay && !ha->settings.balances_if_delayed &&
        !ha->settings.noloadbalance) {
        findings_add(found, FINDING_DELAY_STOPS_READS);
    }
    if (ha->settings.waiting[0] != '\0') {
        findings_add(found, FINDING_DAEMON_NEEDS_RESTART, ha->settings.waiting);
    }
    if (ha->facts.overridden[0] != '\0') {
        findings_add(found, FINDING_ALTER_SYSTEM_OVERRIDDEN, ha->facts.overridden);
    }
    if (ha->facts.vain_restore[0] != '\0') {
        findings_add(found, FINDING_RESTORE_COMMAND_IN_VAIN, ha->facts.vain_restore);
    }
}

void collect_own(const struct ha *ha, bool with_details, struct findings *found)
{
    take_reported(ha, &ha->facts.findings, with_details, found);
    take_reported(ha, &ha->surroundings.findings, with_details, found);
    collect_cause(ha, found);
    collect_data(ha, found);
    collect_server(ha, found);
    collect_replication(ha, found);
    collect_durability(ha, found);
    collect_settings(ha, found);
    collect_clients(ha, found);
}
