#include "api/metrics.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "base/name.h"
#include "base/time.h"
#include "ha/events/event.h"

/* An exact number of thousandths: milliseconds shown in seconds, without a float. */
struct value {
    bool absent; /* No sample at all. */
    bool negative;
    uint32_t digits; /* At least this many, with zeros before the number. */
    uint64_t whole;
    uint32_t thousandths;
};

static struct value of(uint64_t number)
{
    return (struct value){.whole = number};
}

static struct value of_flag(bool flag)
{
    return of(flag ? 1 : 0);
}

static struct value of_ms(uint64_t ms)
{
    return (struct value){.whole = ms / 1000, .thousandths = (uint32_t)(ms % 1000)};
}

static const struct pg_facts *facts_of(const struct show *show)
{
    return show->view->facts;
}

static bool is_live_primary(const struct show *show)
{
    return show_is_live(show) && !facts_of(show)->in_recovery;
}

static bool is_live_standby(const struct show *show)
{
    return show_is_live(show) && facts_of(show)->in_recovery;
}

/* "1.12.3" as 11203: two digits for each part. */
static struct value of_version(const char *text)
{
    uint64_t number = 0;

    while (*text != '\0') {
        char *end;

        number = number * 100 + strtoul(text, &end, 10);
        text = *end == '.' ? end + 1 : "";
    }
    return (struct value){.digits = 6, .whole = number};
}

static struct value version(const struct show *show)
{
    (void)show;
    return of_version(SHOW_PATRONI_VERSION);
}

static struct value own_version(const struct show *show)
{
    (void)show;
    return of_version(PRODUCT_VERSION);
}

static struct value running(const struct show *show)
{
    return of_flag(show_state(show) == HA_STATE_RUNNING);
}

static struct value started_at(const struct show *show)
{
    return of_ms(facts_of(show)->postmaster_start_wall_ms);
}

static struct value primary(const struct show *show)
{
    return of_flag(is_live_primary(show));
}

static struct value standby_leader(const struct show *show)
{
    return of_flag(show->health->standby_leader);
}

static struct value replica(const struct show *show)
{
    return of_flag(is_live_standby(show) && !show->health->standby_leader);
}

static struct value sync_standby(const struct show *show)
{
    return of_flag(show->health->sync_standby);
}

static struct value quorum_standby(const struct show *show)
{
    return of_flag(show->health->quorum_standby);
}

static struct value location(const struct show *show)
{
    return of(is_live_primary(show) ? facts_of(show)->position.lsn : 0);
}

static struct value received(const struct show *show)
{
    return of(is_live_standby(show) ? facts_of(show)->received_lsn : 0);
}

static struct value replayed(const struct show *show)
{
    return of(is_live_standby(show) ? facts_of(show)->replayed_lsn : 0);
}

static struct value stamp(const struct show *show)
{
    const int64_t ms = facts_of(show)->replayed_wall_ms;

    return is_live_standby(show) && ms > 0 ? of_ms((uint64_t)ms) : of(0);
}

static struct value replay_paused(const struct show *show)
{
    return of_flag(is_live_standby(show) && facts_of(show)->replay_paused);
}

static struct value streaming(const struct show *show)
{
    if (!show_is_live(show)) {
        return (struct value){.absent = true};
    }
    return of_flag(strcmp(show->health->replication_state, "streaming") == 0);
}

static struct value in_archive(const struct show *show)
{
    if (!show_is_live(show)) {
        return (struct value){.absent = true};
    }
    return of_flag(strcmp(show->health->replication_state, "in archive recovery") == 0);
}

static struct value server_version(const struct show *show)
{
    return of(show_is_live(show) ? facts_of(show)->server_version : 0);
}

static struct value unlocked(const struct show *show)
{
    return of_flag(show->health->unlocked || !show->health->cluster_known);
}

static struct value failsafe(const struct show *show)
{
    return of_flag(show->failsafe_mode);
}

static struct value failsafe_is_active(const struct show *show)
{
    return of_flag(show->health->failsafe);
}

static struct value witness(const struct show *show)
{
    return of_flag(show->health->witness);
}

static struct value failsafe_member(const struct show *show)
{
    return of_flag(show->failsafe_mode && !show->health->witness && show_self(show) != NULL);
}

static struct value timeline(const struct show *show)
{
    return of(show_is_live(show) ? facts_of(show)->position.timeline : 0);
}

static struct value last_seen(const struct show *show)
{
    return of(show_last_seen_s(show));
}

static struct value pending_restart(const struct show *show)
{
    return of_flag(facts_of(show)->pending_restart);
}

static struct value paused(const struct show *show)
{
    return of_flag(show->health->paused);
}

static struct value state(const struct show *show)
{
    return show_is_silent(show) ? (struct value){.negative = true, .whole = 1}
                                : of((uint64_t)show_state(show));
}

static struct value priority(const struct show *show)
{
    const struct ha_member_view *self = show_self(show);

    return self == NULL || self->member.witness || self->status.nofailover ||
                   self->status.failover_priority < 0
               ? of(0)
               : of((uint64_t)self->status.failover_priority);
}

static struct value epoch(const struct show *show)
{
    return of(show->view->cluster->epoch);
}

static struct value lease(const struct show *show)
{
    return of_flag(show->health->lease);
}

static struct value lease_left(const struct show *show)
{
    return of_ms(show->view->lease_runs ? show->view->lease_left_ms : 0);
}

static struct value round_age(const struct show *show)
{
    return of_ms(show->view->completed_ago_ms);
}

static struct value raft_leader(const struct show *show)
{
    return of_flag(show->view->is_raft_leader);
}

static struct value raft_term(const struct show *show)
{
    return of(show->view->raft_term);
}

static struct value raft_commit(const struct show *show)
{
    return of(show->raft->commit_index);
}

static struct value raft_applied(const struct show *show)
{
    return of(show->view->applied_index);
}

static struct value raft_last(const struct show *show)
{
    return of(show->raft->last_index);
}

static struct value peers(const struct show *show)
{
    return of(show->raft->peers_up);
}

static struct value store_last(const struct show *show)
{
    return of_ms(show->raft->commit_last_ms);
}

static struct value store_max(const struct show *show)
{
    return of_ms(show->raft->commit_max_ms);
}

static struct value lines_lost(const struct show *show)
{
    return of(show->raft->log_lines_lost);
}

static struct value rings(const struct show *show)
{
    const char *names[SHOW_RINGS_MAX];

    return of(show_rings(facts_of(show)->guard_rings, names));
}

static struct value watchdog_failed(const struct show *show)
{
    return of_flag(facts_of(show)->watchdog_failed);
}

static struct value cascading(const struct show *show)
{
    const struct ha_member_view *self = show_self(show);
    const uint64_t upstream = self == NULL || self->leader ? 0 : self->status.upstream;

    return of_flag(upstream != 0 && upstream != show->view->primary);
}

static struct value slots_unready(const struct show *show)
{
    return of_flag(facts_of(show)->slots_unready);
}

static struct value no_sync_replica(const struct show *show)
{
    const struct ha_member_view *self = show_self(show);

    return of_flag(self != NULL && self->waits_for_none);
}

static struct value commits_wait(const struct show *show)
{
    return of_flag(facts_of(show)->writable && facts_of(show)->commits_wait);
}

static struct value unconfirmed(const struct show *show)
{
    return of(facts_of(show)->unconfirmed_commits);
}

static struct value ttl(const struct show *show)
{
    return of_ms(show->view->cluster->ttl_ms);
}

static struct value members(const struct show *show)
{
    return of(show->view->member_count);
}

static struct value has_problem(const struct show *show)
{
    const struct ha_member_view *self = show_self(show);

    return of_flag(self != NULL && self->problem[0] != '\0');
}

static struct value verdict(const struct show *show)
{
    return of((uint64_t)show->view->verdict.level);
}

static struct value next_is_flawed(const struct show *show)
{
    return of_flag(show->view->verdict.successor_is_flawed);
}

static const struct ha_suspension_report *suspension_of(const struct show *show)
{
    static const struct ha_suspension_report none;
    const struct ha_member_view *self = show_self(show);

    return self == NULL ? &none : &self->status.suspension;
}

static struct value suspended(const struct show *show)
{
    return of_flag(suspension_of(show)->state == HA_SUSPENSION_FROZEN);
}

static struct value resumed(const struct show *show)
{
    return of(suspension_of(show)->resumed_count);
}

static struct value killed(const struct show *show)
{
    return of(suspension_of(show)->killed_count);
}

static struct value suspended_for(const struct show *show)
{
    return of_ms(suspension_of(show)->lasted_ms);
}

static struct value failover_possible(const struct show *show)
{
    const enum forecast_state outcome = show->view->forecast.state;

    return of_flag(outcome == FORECAST_OK || outcome == FORECAST_RISK);
}

static struct value bytes_at_risk(const struct show *show)
{
    return of(show->view->forecast.bytes_at_risk);
}

static struct value failover_replay(const struct show *show)
{
    return of_ms(show->view->forecast.replay_ms);
}

static struct value replay_left(const struct show *show)
{
    const struct ha_member_view *self = show_self(show);

    return of_ms(self == NULL ? 0 : replay_left_ms(&self->status));
}

static struct value slots_at_risk(const struct show *show)
{
    return of_flag(show->view->forecast.slots_at_risk);
}

static struct value of_time(uint64_t wall_ms)
{
    return wall_ms == 0 ? (struct value){.absent = true} : of_ms(wall_ms);
}

static struct value last_backup(const struct show *show)
{
    return of_time(show_backups(show)->last_wall_ms);
}

static struct value restorable_since(const struct show *show)
{
    return of_time(show_backups(show)->oldest_wall_ms);
}

static struct value windows(const struct show *show)
{
    const struct pg_windows *all = &show_backups(show)->windows;

    return (struct value){.absent = !all->are_known, .whole = all->count};
}

static struct pg_window newest_window(const struct show *show)
{
    const struct pg_windows *all = &show_backups(show)->windows;

    return all->count == 0 || all->count > PG_WINDOWS_MAX ? (struct pg_window){0}
                                                          : all->items[all->count - 1];
}

static struct value window_start(const struct show *show)
{
    return of_time(newest_window(show).from_wall_ms);
}

static struct value window_end(const struct show *show)
{
    return of_time(newest_window(show).to_wall_ms);
}

static struct value verified(const struct show *show)
{
    return of_time(show_backups(show)->verified_wall_ms);
}

static struct ha_restore_test last_test(const struct show *show)
{
    const struct ha_member_view *tester = show_last_tester(show);

    if (tester == NULL) {
        return (struct ha_restore_test){.passed_wall_ms = 0};
    }
    return tester->status.restore_test;
}

static struct value tested(const struct show *show)
{
    return of(last_test(show).passed_wall_ms / 1000);
}

static struct value test_duration(const struct show *show)
{
    return of_ms(last_test(show).took_ms);
}

static struct value unarchived(const struct show *show)
{
    return of(show->view->forecast.unarchived_bytes);
}

static struct value may_fail(const struct show *show)
{
    return of(show->view->forecast.nodes_may_fail);
}

static struct loss_summary losses_of(const struct show *show)
{
    return show->raft->events == NULL ? (struct loss_summary){0}
                                      : event_sum_losses(show->raft->events);
}

static struct value certain(const struct show *show)
{
    return of(losses_of(show).certain);
}

static struct value possible(const struct show *show)
{
    return of(losses_of(show).possible);
}

static struct value lost(const struct show *show)
{
    return of(losses_of(show).transactions);
}

static struct value heard(const struct ha_member_view *member)
{
    return (struct value){.absent = member->self, .whole = member->fresh ? 1 : 0};
}

struct metric {
    const char *name; /* Without its prefix. */
    const char *help;
    bool counter;                                 /* Else a gauge. */
    struct value (*get)(const struct show *show); /* NULL: there is a sample for each member. */
    struct value (*get_of_member)(
        const struct ha_member_view *member); /* NULL too: the findings. */
};

/* clang-format off */
#define GAUGE(name, help, get)        {#name, help, false, get, NULL}
#define COUNTER(name, help, get)      {#name, help, true, get, NULL}
#define MEMBER_GAUGE(name, help, get) {#name, help, false, NULL, get}
/* clang-format on */

/* Patroni's metrics, in the order that its users know. Failsafe mode extends a lease, and
 * only the lease shows it. */
static const struct metric known[] = {
    GAUGE(version, "The Patroni version that these metrics are compatible with.", version),
    GAUGE(postgres_running, "1 if PostgreSQL is running, else 0.", running),
    GAUGE(postmaster_start_time, "When PostgreSQL was started, seconds since 1970.", started_at),
    GAUGE(master, "The name of patroni_primary before Patroni 4.", primary),
    GAUGE(primary, "1 if PostgreSQL runs as a primary, else 0.", primary),
    COUNTER(xlog_location, "Position of the primary's WAL in bytes, 0 on a standby.", location),
    GAUGE(standby_leader, "1 if this is the leader of a standby cluster, else 0.", standby_leader),
    GAUGE(replica, "1 if PostgreSQL runs as a standby, else 0.", replica),
    GAUGE(sync_standby, "1 if this is a synchronous standby, else 0.", sync_standby),
    GAUGE(quorum_standby, "1 if this is a quorum standby, else 0.", quorum_standby),
    COUNTER(xlog_received_location, "WAL a standby has received, bytes, else 0.", received),
    COUNTER(xlog_replayed_location, "WAL a standby has replayed, bytes, else 0.", replayed),
    GAUGE(xlog_replayed_timestamp, "Commit time last replayed, seconds since 1970, else 0.", stamp),
    GAUGE(xlog_paused, "1 if replay is paused, else 0.", replay_paused),
    GAUGE(postgres_streaming, "1 if PostgreSQL is streaming, else 0.", streaming),
    GAUGE(postgres_in_archive_recovery, "1 if WAL comes from the archive, else 0.", in_archive),
    GAUGE(postgres_server_version, "Version of PostgreSQL, 0 if unknown.", server_version),
    GAUGE(cluster_unlocked, "1 if no primary is known, else 0.", unlocked),
    GAUGE(failsafe_mode_is_active, "1 if failsafe mode is in use, else 0.", failsafe_is_active),
    GAUGE(failsafe_mode_enabled, "1 if failsafe mode may be used, else 0.", failsafe),
    GAUGE(failsafe_member, "1 if failsafe mode counts this node, else 0.", failsafe_member),
    GAUGE(postgres_timeline, "Timeline of PostgreSQL, 0 if it is not running.", timeline),
    GAUGE(dcs_last_seen, "Last contact with the cluster, seconds since 1970.", last_seen),
    GAUGE(pending_restart, "1 if PostgreSQL needs a restart, else 0.", pending_restart),
    GAUGE(is_paused, "1 if automatic failover is off, else 0.", paused),
    GAUGE(postgres_state, "State of PostgreSQL as a number.", state),
    GAUGE(failover_priority, "Priority in a failover, 0: never.", priority),
};

/* Our own. */
static const struct metric own[] = {
    GAUGE(version, "Version, two digits for each part.", own_version),
    GAUGE(epoch, "The number of changes and restarts of the primary.", epoch),
    GAUGE(members, "The number of members.", members),
    GAUGE(witness, "1 if this node only votes and runs no PostgreSQL, else 0.", witness),
    MEMBER_GAUGE(
        member_heard, "1 if this node can reach the node in the member label, else 0.", heard),
    GAUGE(problem, "1 if list reports a problem for this node, else 0.", has_problem),
    GAUGE(
        verdict, "0 if all is well, 1 if a node has a problem, 2 if clients are not served.",
        verdict),
    GAUGE(finding, "The number of active findings, by member, code and level.", NULL),
    GAUGE(finding_accepted, "The number of active findings that are in accept_findings.", NULL),
    GAUGE(failover_possible, "1 if a node would take over now, else 0.", failover_possible),
    GAUGE(failover_flawed, "1 if the next primary would refuse clients, else 0.", next_is_flawed),
    GAUGE(failover_bytes_at_risk, "WAL of commits that a failover would lose now.", bytes_at_risk),
    GAUGE(failover_slots_at_risk, "1 if a failover would lose a slot now, else 0.", slots_at_risk),
    GAUGE(
        failover_replay_seconds, "How long the next primary would replay WAL before its promotion.",
        failover_replay),
    GAUGE(replay_seconds, "How long this node would replay before a promotion.", replay_left),
    GAUGE(unarchived_bytes, "WAL of the primary that is not archived yet.", unarchived),
    GAUGE(backup_last_timestamp_seconds, "When the last backup of auto_backup ended.", last_backup),
    GAUGE(
        backup_restorable_since_timestamp_seconds,
        "The earliest time that the backups of auto_backup can restore.", restorable_since),
    GAUGE(
        backup_windows, "The number of restorable time ranges, which are separated by gaps.",
        windows),
    GAUGE(
        backup_window_start_timestamp_seconds, "The start of the newest restorable time range.",
        window_start),
    GAUGE(
        backup_window_end_timestamp_seconds, "The current end of the newest restorable time range.",
        window_end),
    GAUGE(backup_verified_timestamp_seconds, "When the repository was last verified.", verified),
    GAUGE(
        backup_tested_timestamp_seconds,
        "When a restore test last passed on a member; 0 if none has.", tested),
    GAUGE(
        backup_test_duration_seconds,
        "How long the restore took in the last restore test that passed.", test_duration),
    GAUGE(nodes_may_fail, "How many more voters can fail without losing the majority.", may_fail),
    GAUGE(losses_certain, "Losses of commits that no operator has acknowledged.", certain),
    GAUGE(losses_possible, "Possible losses that no operator has acknowledged.", possible),
    GAUGE(lost_transactions, "The known transactions of unacknowledged losses.", lost),
    GAUGE(ttl_seconds, "The length of a lease.", ttl),
    GAUGE(lease, "1 if this node holds the lease and serves, else 0.", lease),
    GAUGE(lease_left_seconds, "Time until this node's lease ends, 0 without one.", lease_left),
    GAUGE(round_age_seconds, "Time since the newest lease round was completed.", round_age),
    GAUGE(suspended, "1 if this primary is frozen until it has a majority, else 0.", suspended),
    COUNTER(suspensions_resumed, "Suspensions after which the primary resumed.", resumed),
    COUNTER(suspensions_killed, "Suspensions after which the primary was killed.", killed),
    GAUGE(last_suspension_seconds, "How long the newest suspension has lasted.", suspended_for),
    GAUGE(raft_leader, "1 if this node is the Raft leader, else 0.", raft_leader),
    COUNTER(raft_term, "The current Raft term.", raft_term),
    COUNTER(raft_commit_index, "The index of the newest committed entry.", raft_commit),
    COUNTER(raft_applied_index, "The index of the newest applied entry.", raft_applied),
    GAUGE(raft_last_index, "The index of the newest entry in the log.", raft_last),
    GAUGE(raft_peers_up, "The number of nodes that this node is connected to.", peers),
    GAUGE(store_commit_seconds, "The time that the newest commit to disk took.", store_last),
    GAUGE(store_commit_max_seconds, "The time that the slowest commit to disk took.", store_max),
    COUNTER(log_lines_lost, "The number of log lines that were dropped.", lines_lost),
    GAUGE(guard_rings, "How many mechanisms can stop PostgreSQL if its guard cannot.", rings),
    GAUGE(watchdog_failed, "1 if a required watchdog cannot be used, else 0.", watchdog_failed),
    GAUGE(cascading, "1 if this node streams from another replica, else 0.", cascading),
    GAUGE(slots_unready, "1 if a failover to this node would lose a logical slot.", slots_unready),
    GAUGE(
        no_synchronous_replica, "1 if commits should wait for a replica, and do not.",
        no_sync_replica),
    GAUGE(
        commits_wait, "1 if every commit waits for replicas that are not receiving WAL.",
        commits_wait),
    COUNTER(
        unconfirmed_commits, "Commits that did not wait for synchronous replicas.", unconfirmed),
};

static struct value repository_up(const struct pg_repository *repository)
{
    return of_flag((repository->flags & PG_REPOSITORY_FAILS) == 0);
}

static struct value repository_encrypted(const struct pg_repository *repository)
{
    return of_flag((repository->flags & PG_REPOSITORY_ENCRYPTS) != 0);
}

static struct value repository_last(const struct pg_repository *repository)
{
    return of_ms(repository->last_wall_ms);
}

static struct value repository_end(const struct pg_repository *repository)
{
    return of_ms(repository->window.to_wall_ms);
}

/* clang-format off */
#define REPOSITORY_GAUGE(name, help, get) {#name, help, get}
/* clang-format on */

/* These have a sample for each repository, if there are several. */
static const struct repository_metric {
    const char *name;
    const char *help;
    struct value (*get)(const struct pg_repository *repository);
} of_repositories[] = {
    REPOSITORY_GAUGE(
        repository_up, "1 if this backup repository can be read, else 0.", repository_up),
    REPOSITORY_GAUGE(
        repository_encrypted, "1 if this backup repository is encrypted, else 0.",
        repository_encrypted),
    REPOSITORY_GAUGE(
        repository_backup_timestamp_seconds,
        "When the last backup in this repository ended; 0 if there is none.", repository_last),
    REPOSITORY_GAUGE(
        repository_window_end_timestamp_seconds,
        "The latest time that a restore from this repository is known to reach, or 0.",
        repository_end),
};

static struct value slot_lag(const struct slot_figure *slot)
{
    return of(slot->lag_bytes);
}

static struct value slot_retained(const struct slot_figure *slot)
{
    return of(slot->retained_bytes);
}

static struct value slot_active(const struct slot_figure *slot)
{
    return of_flag(slot->is_active);
}

/* clang-format off */
#define SLOT_GAUGE(name, help, get) {#name, help, get}
/* clang-format on */

/* These have a sample for each logical slot of this node, and for each copy. */
static const struct slot_metric {
    const char *name;
    const char *help;
    struct value (*get)(const struct slot_figure *slot);
} of_slots[] = {
    SLOT_GAUGE(
        slot_lag_bytes,
        "WAL that the consumer of the logical slot in the slot label has not confirmed.", slot_lag),
    SLOT_GAUGE(
        slot_retained_bytes, "WAL that this logical slot, or its copy, retains on this node.",
        slot_retained),
    SLOT_GAUGE(
        slot_active, "1 if a consumer is reading this logical slot on this node, else 0.",
        slot_active),
};

static void add_label(struct text *out, const char *value)
{
    for (; *value != '\0'; value++) {
        if (*value == '\\' || *value == '"') {
            text_addf(out, "\\%c", *value);
        } else if (*value == '\n') {
            text_add(out, "\\n");
        } else {
            text_add_bytes(out, value, 1);
        }
    }
}

/* `member` and `finding` may be NULL. */
static void add_labels(
    struct text *out, const struct show *show, const char *member, const struct finding *finding)
{
    text_add(out, "{scope=\"");
    add_label(out, show->scope);
    text_add(out, "\",name=\"");
    add_label(out, show->name);
    if (member != NULL) {
        text_add(out, "\",member=\"");
        add_label(out, member);
    }
    if (finding != NULL) {
        text_add(out, "\",code=\"");
        add_label(out, finding->name);
        text_addf(out, "\",level=\"%s", finding_level_name(finding->level));
    }
    text_add(out, "\"} ");
}

/* The comment that tells what the numbers of the state mean. */
static void add_states(struct text *out)
{
    text_add(out, "# Values: -1=unknown");
    for (uint32_t i = 0; i <= HA_STATE_SUSPENDED; i++) {
        text_addf(out, ", %" PRIu32 "=%s", i, ha_state_name((enum ha_member_state)i));
    }
    text_add(out, "\n");
}

static void add_value(struct text *out, struct value value)
{
    text_addf(out, "%s%0*" PRIu64, value.negative ? "-" : "", (int)value.digits, value.whole);
    if (value.thousandths != 0) {
        text_addf(out, ".%03" PRIu32, value.thousandths);
    }
    text_add(out, "\n");
}

static void add_head(struct text *out, const char *prefix, const struct metric *metric)
{
    text_addf(out, "# HELP %s%s %s\n", prefix, metric->name, metric->help);
    if (metric->get == state) {
        add_states(out);
    }
    text_addf(out, "# TYPE %s%s %s\n", prefix, metric->name, metric->counter ? "counter" : "gauge");
}

static bool is_alike(const struct finding *a, const struct finding *b)
{
    return a->level == b->level && text_equal(a->name, b->name);
}

/* How many findings with these traits are like the one that ends at `end`; 0 if it is not the first
 * of them. */
static uint64_t count_alike(
    const struct findings *list, size_t end, const struct finding *finding, uint32_t traits)
{
    uint64_t count = 0;
    struct finding one;

    for (size_t at = 0; findings_next(list, &at, &one);) {
        if (is_alike(&one, finding) && at < end) {
            return 0;
        }
        count += is_alike(&one, finding) && (one.traits & traits) == traits;
    }
    return count;
}

/* A subject may be a name that users choose, so it is no label. */
static void print_findings(const struct metric *metric, const struct show *show, struct text *out)
{
    const struct ha_view *view = show->view;
    struct finding one;

    add_head(
        out, PRODUCT_NAME "_", metric); /* A sound cluster has the metric too, without samples. */
    for (uint32_t i = 0; i <= view->member_count; i++) {
        const struct findings *list = i == 0 ? &view->findings : &view->members[i - 1].findings;

        for (size_t at = 0; findings_next(list, &at, &one);) {
            const uint64_t count = count_alike(
                list, at, &one, text_equal(metric->name, "finding") ? 0 : FINDING_ACCEPTED);

            if (count == 0) {
                continue;
            }
            text_addf(out, PRODUCT_NAME "_%s", metric->name);
            add_labels(out, show, i == 0 ? "" : view->members[i - 1].member.name, &one);
            add_value(out, of(count));
        }
    }
}

static void print_repositories(
    const struct repository_metric *metric, const struct show *show, struct text *out)
{
    const struct pg_repository *all = show_backups(show)->repositories;

    if (all[0].flags != 0) {
        add_head(
            out, PRODUCT_NAME "_", &(struct metric){.name = metric->name, .help = metric->help});
    }
    for (uint32_t i = 0; i < PG_REPOSITORIES; i++) {
        if (all[i].flags != 0) {
            text_addf(out, PRODUCT_NAME "_%s{scope=\"", metric->name);
            add_label(out, show->scope);
            text_add(out, "\",name=\"");
            add_label(out, show->name);
            text_addf(out, "\",repository=\"repo%" PRIu32 "\"} ", i + 1);
            add_value(out, metric->get(&all[i]));
        }
    }
}

static void print_slots(const struct slot_metric *metric, const struct show *show, struct text *out)
{
    const struct slot_figures *slots = show->raft->slots;

    for (uint32_t i = 0; slots != NULL && i < slots->count; i++) {
        if (i == 0) {
            add_head(
                out, PRODUCT_NAME "_",
                &(struct metric){.name = metric->name, .help = metric->help});
        }
        text_addf(out, PRODUCT_NAME "_%s{scope=\"", metric->name);
        add_label(out, show->scope);
        text_add(out, "\",name=\"");
        add_label(out, show->name);
        text_add(out, "\",slot=\"");
        add_label(out, slots->items[i].name);
        text_add(out, "\"} ");
        add_value(out, metric->get(&slots->items[i]));
    }
}

/* A metric without a sample is left out as a whole. */
static void print_metric(
    const char *prefix, const struct metric *metric, const struct show *show, struct text *out)
{
    const uint32_t count = metric->get != NULL ? 1 : show->view->member_count;
    bool has_head = false;

    for (uint32_t i = 0; i < count; i++) {
        const struct ha_member_view *member = &show->view->members[i];
        const struct value value =
            metric->get != NULL ? metric->get(show) : metric->get_of_member(member);

        if (value.absent) {
            continue;
        }
        if (!has_head) {
            add_head(out, prefix, metric);
            has_head = true;
        }
        text_addf(out, "%s%s", prefix, metric->name);
        add_labels(out, show, metric->get != NULL ? NULL : member->member.name, NULL);
        add_value(out, value);
    }
}

void metrics_print(const struct show *show, struct text *out)
{
    for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
        print_metric("patroni_", &known[i], show, out);
    }
    for (size_t i = 0; i < ARRAY_SIZE(own); i++) {
        if (own[i].get == NULL && own[i].get_of_member == NULL) {
            print_findings(&own[i], show, out);
        } else {
            print_metric(PRODUCT_NAME "_", &own[i], show, out);
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(of_repositories); i++) {
        print_repositories(&of_repositories[i], show, out);
    }
    for (size_t i = 0; i < ARRAY_SIZE(of_slots); i++) {
        print_slots(&of_slots[i], show, out);
    }
}
