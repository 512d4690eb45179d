/*
 * What is wrong with this node, as only the node itself can know. Its status has room for one such
 * sentence, so the order in this file says which one people read first.
 */
#include "base/text.h"
#include "base/time.h"
#include "base/words.h"
#include "ha/ha_impl.h"
#include "ha/member/member.h"
#include "ha/report/obstacles.h"

#define GUARD_MS 3000 /* A guard that was started answers by then. */

/* Writes the sentence if it is the first one that is not empty. */
static void offer(struct text *out, const char *sentence)
{
    if (out->length == 0 && sentence[0] != '\0') {
        text_add(out, sentence);
    }
}

/* The problems that pgctl/ reports, each list in the order in which people read them. */
static const enum pg_problem of_settings[] = {
    PG_PROBLEM_EDIT, PG_PROBLEM_SETTINGS, PG_PROBLEM_ALTER_SYSTEM, PG_PROBLEM_PROGRAM};
static const enum pg_problem of_service[] = {
    PG_PROBLEM_BLOCKERS, PG_PROBLEM_LOGIN, PG_PROBLEM_ADDRESS, PG_PROBLEM_ARCHIVE,
    PG_PROBLEM_SLOTS};

static void offer_first(
    struct text *out, const struct pg_facts *facts, const enum pg_problem kinds[], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        offer(out, facts->problems[kinds[i]]);
    }
}

/* --- A setting that is not in effect. --- */

void trouble_with_settings(const struct ha *ha, char *sentence, size_t size)
{
    const struct pg_facts *facts = &ha->facts;
    struct text text;

    text_init(&text, sentence, size);
    offer_first(&text, facts, of_settings, ARRAY_SIZE(of_settings));
    if (text.length == 0 && ha->settings.waiting[0] != '\0') {
        text_addf(
            &text, "%s has changed in its settings file: restart its daemon", ha->settings.waiting);
    }
}

/* --- What does not work now. --- */

static void tell_faults(const struct ha *ha, struct text *out)
{
    const struct pg_facts *facts = &ha->facts;

    if (facts->data == PG_DATA_BROKEN) {
        offer(out, facts->why_broken);
    }
    offer(out, stall_explain_log(ha));
    offer_first(out, facts, of_service, ARRAY_SIZE(of_service));
    if (facts->run == PG_RUN_UNKNOWN && !facts->guard_ok && !ha->settings.witness &&
        time_since(ha->now_ms, ha->start_ms) >= GUARD_MS) {
        offer(
            out, "its guard does not answer (pgbaton-guard, the process that starts PostgreSQL): "
                 "the daemon's log says why");
    }
    if (ha->cluster.phase == CLUSTER_REVOKED && datadir_has(ha, FLAW_REWIND_ONLY)) {
        offer(
            out, "it has WAL that no other node has, for example from a promotion by hand, so it "
                 "cannot take over; if all others are lost, allow that by deleting the file "
                 "pgbaton.record in its data directory");
    }
    if (out->length == 0) {
        cascade_explain(ha, out);
    }
    offer(out, copies_is_restarting(ha) ? COPIES_RESTARTING : "");
    offer(out, ha->settings.fault);
    offer(out, facts->problems[PG_PROBLEM_QUERY]);
    offer(out, stall_explain_replay(ha));
    if (supply_is_cut_off(ha, ha->now_ms) && pg_is_streaming(facts)) {
        offer(
            out, "it is connected, but gets no WAL although the primary writes: look at the "
                 "network, its disk, and its WAL sender");
    }
    if (out->length == 0 && facts->problems[PG_PROBLEM_CONTROL_FILE][0] != '\0' &&
        facts->data == PG_DATA_VALID && facts->run == PG_RUN_STOPPED) {
        text_addf(
            out, "its control file cannot be read: %s", facts->problems[PG_PROBLEM_CONTROL_FILE]);
    }
    if (facts->slots_full && facts->run == PG_RUN_UP) {
        offer(
            out, "it lacks replication slots, because all are in use: raise max_replication_slots "
                 "and restart, or drop some");
    }
}

/* --- What puts commits at risk. --- */

/* A member for which commits cannot wait, see can_be_waited_for() in sync.c; NULL: none. */
static const char *find_twin(const struct ha *ha)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX && ha->facts.writable && sync_is_wanted(ha); i++) {
        const struct cluster_member *member = &ha->cluster.members[i];

        if (member->id != 0 && pg_has_twins(&ha->facts, member->name)) {
            return member->name;
        }
    }
    return NULL;
}

static void tell_dangers(const struct ha *ha, struct text *out)
{
    const struct pg_facts *facts = &ha->facts;
    const char *twin = find_twin(ha);
    const bool is_up = facts->run == PG_RUN_UP;

    if (facts->fsync_off) {
        text_add(
            out, "fsync is off: a power cut destroys its data, and commits that it has "
                 "acknowledged; turn it on");
    } else if (facts->set_read_only && is_up) {
        text_add(out, OBSTACLES_READ_ONLY);
    } else if (facts->has_sync_option && ha->dynamic.sync_mode != HA_SYNC_OFF) {
        text_add(
            out,
            "its command line overrides " WORDS_SYNC_COMMIT " or synchronous_standby_names, so a "
            "failover may lose commits: run pgbatonctl restart");
    } else if (
        facts->writable && facts->files_commit_alone && ha->dynamic.sync_mode != HA_SYNC_OFF) {
        text_add(
            out, "with its " WORDS_SYNC_COMMIT ", commits wait for no replica, and a failover may "
                 "lose them in spite of synchronous_mode: set it to on");
    } else if (twin != NULL) {
        text_addf(
            out,
            "two machines stream under the name \"%s\", so it is no synchronous standby: rename "
            "the copy, or the node of the other cluster",
            twin);
    } else if (facts->wal_lacks_room && is_up) {
        text_add(
            out, "the volume of its pg_wal is nearly full, and a primary needs room there: enlarge "
                 "it; slots of members that are down keep WAL, see pg_replication_slots");
    } else if (facts->observed && is_up && facts->in_recovery) {
        text_add(
            out, "its PostgreSQL has crashed several times, so it logs into pgbaton.observed.log "
                 "for now; when it has streamed for five seconds, it is restarted with its own "
                 "logging settings");
    } else if (facts->observed && is_up) {
        text_add(
            out, "it still logs into pgbaton.observed.log, because it has ended several times "
                 "before; nothing limits that file: restart it");
    }
}

/* --- What will fail later, or has no effect. --- */

static bool would_stay_diverged(const struct ha *ha)
{
    return ha->facts.cannot_rewind && ha->facts.writable && ha->dynamic.use_pg_rewind &&
           !ha->dynamic.clone_after_failed_rewind && !ha->dynamic.clone_diverged;
}

static void tell_warnings(const struct ha *ha, struct text *out)
{
    const struct pg_facts *facts = &ha->facts;

    if (facts->problems[PG_PROBLEM_LOCALE][0] != '\0') {
        text_add(out, facts->problems[PG_PROBLEM_LOCALE]);
    } else if (facts->writable && facts->unreadable[0] != '\0') {
        text_addf(
            out,
            "PostgreSQL cannot read \"%s\" in its data directory, so clones and rewinds fail: "
            "move it away, or change its owner",
            facts->unreadable);
    } else if (facts->writable && facts->lone_slot[0] != '\0') {
        text_addf(
            out, "a failover loses the logical slot \"%s\": add it to `slots`, or to ignore_slots",
            facts->lone_slot);
    } else if (facts->overridden[0] != '\0') {
        text_addf(
            out, "ALTER SYSTEM has no effect on %s: use pgbatonctl edit-config", facts->overridden);
    } else if (facts->checkpoint_stuck) {
        text_add(
            out, "a session keeps a page locked, so no checkpoint ends, WAL piles up, and no "
                 "replica can be rewound or cloned: restart it, or switch over");
    } else if (ha->dynamic.sync_only_in_file && ha->cluster.config_version != 0) {
        text_add(
            out, "synchronous_mode in its file has no effect, because bootstrap.dcs is only for a "
                 "new cluster: set it with pgbatonctl edit-config");
    } else if (facts->vain_restore[0] != '\0') {
        text_addf(
            out,
            "%s: restore_command has no effect there: move it to postgresql.recovery_conf of "
            "the settings",
            facts->vain_restore);
    } else if (would_stay_diverged(ha)) {
        text_add(
            out, "after a failover it cannot be rewound: turn on full_page_writes and "
                 "wal_log_hints, or remove_data_directory_on_rewind_failure");
    }
}

void trouble_tell(const struct ha *ha, char *sentence, size_t size)
{
    struct text text;

    text_init(&text, sentence, size);
    tell_faults(ha, &text);
    if (text.length == 0) {
        tell_dangers(ha, &text);
    }
    if (text.length == 0) {
        tell_warnings(ha, &text);
    }
}
