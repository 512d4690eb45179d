#include "ha/report/forecast.h"

#include <string.h>

#include "base/amount.h"
#include "base/assert.h"
#include "base/name.h"
#include "base/site_help.h"
#include "base/text.h"
#include "ha/findings/operation.h"
#include "ha/ha_impl.h"
#include "ha/report/leaderless.h"
#include "ha/sync_proof.h"
#include "pgctl/standby_name.h"

/* A working archive lacks the segment that is being written, and a few more under load. */
#define BACKLOG_BYTES (UINT64_C(128) << 20)

/* In this file `site` is the site that is lost. NULL: only the primary is lost. */

void forecast_tell(const struct ha *ha, struct ha_status *status)
{
    const struct pg_facts *facts = &ha->facts;

    for (uint32_t i = 0; i < facts->replica_count && facts->writable; i++) {
        for (uint32_t place = 0; place < CLUSTER_MEMBERS_MAX; place++) {
            const struct cluster_member *member = &ha->cluster.members[place];

            if (member->id != 0 &&
                standby_name_is_of(facts->replicas[i].application_name, member->name)) {
                status->confirmed[place] = facts->replicas[i].flushed_lsn;
            }
        }
    }
}

static void list_candidates(const struct choose_input *input, struct forecast *forecast)
{
    for (uint32_t i = 0; i < input->count; i++) {
        const struct choose_candidate *candidate = &input->candidates[i];
        const bool has_end = candidate->pledged && candidate->has_data;

        if (!candidate->witness && candidate->node != forecast->primary) {
            forecast->candidates[forecast->count++] = (struct forecast_candidate){
                .node = candidate->node,
                .lsn = has_end ? candidate->position.lsn : 0,
                .lag_bytes = has_end ? choose_lag(input, candidate) : 0,
                .replay_ms = candidate->replay_ms,
                .why_not = candidate->why_not == CHOOSE_ELIGIBLE
                               ? NULL
                               : choose_why_not_text(candidate->why_not),
            };
        }
    }
}

/* A sound node does not take over either if the cluster can decide on no failover. */
static void judge_candidates(
    const struct ha *ha, bool has_majority, uint64_t chosen, struct forecast *forecast)
{
    for (uint32_t i = 0; i < forecast->count; i++) {
        struct forecast_candidate *one = &forecast->candidates[i];

        if (one->why_not != NULL) {
            one->text = one->why_not;
        } else if (ha->cluster.pause_index != 0) {
            one->text = "is ready, but does not take over while the cluster is paused";
        } else if (!has_majority) {
            one->text = "is ready, but cannot take over without a majority of the votes";
        } else {
            one->text = one->node == chosen ? "takes over" : "may take over";
        }
    }
}

static bool is_lost(const struct ha *ha, const char *site, uint64_t node)
{
    return site == NULL ? node == ha->cluster.last.node : ha_is_lost_with(ha, site, node);
}

/* The members of the site would pledge nothing, and so they prove nothing for the others. */
static void lose_candidates(const struct ha *ha, const char *site, struct choose_input *input)
{
    for (uint32_t i = 0; i < input->count; i++) {
        struct choose_candidate *one = &input->candidates[i];

        if (is_lost(ha, site, one->node)) {
            one->heard = false;
            one->pledged = false;
        } else {
            one->unproven |= !sync_has_everything_without(ha, site, one->node);
        }
    }
}

/* A voter that is being stopped does not count. False if no majority is heard even now. */
static bool count_voters(const struct ha *ha, const char *site, struct forecast *forecast)
{
    uint32_t heard = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_raft_member *member = &ha->raft.members[i];
        const struct ha_status *status = ha_fresh_status(ha, member->id);
        const bool is_heard = member->voter && status != NULL && !status->leaving;

        forecast->voters += member->voter ? 1 : 0;
        heard += is_heard ? 1 : 0;
        forecast->voters_left += is_heard && !is_lost(ha, site, member->id) ? 1 : 0;
    }
    if (heard > forecast->voters / 2) {
        forecast->nodes_may_fail = heard - (forecast->voters / 2 + 1);
    }
    return heard > forecast->voters / 2;
}

static bool keeps_majority(const struct forecast *forecast)
{
    return forecast->voters_left * 2 > forecast->voters;
}

static uint32_t count_votes_of(const struct ha *ha, const char *site)
{
    uint32_t votes = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_raft_member *member = &ha->raft.members[i];

        votes += ha_votes_when_whole(ha, member) && is_lost(ha, site, member->id) ? 1 : 0;
    }
    return votes;
}

/* Returns what helps. */
static const char *explain_votes(
    const struct ha *ha, const char *site, const struct forecast *forecast, struct text *reason)
{
    text_addf(
        reason, "%u of %u %s left, which is not a majority", forecast->voters_left,
        forecast->voters,
        site == NULL                 ? "voters would be"
        : forecast->voters_left == 1 ? "votes is"
                                     : "votes are");
    if (site != NULL && count_votes_of(ha, site) * 2 >= ha_count_whole(ha)) {
        return SITE_HELP_VOTES;
    }
    return site == NULL && forecast->voters < 3
               ? "add a node; a witness without PostgreSQL is enough: `witness: true`"
               : "start the nodes that are down, or fix the network";
}

/* Of the replicas for which commits wait now. */
static uint32_t count_lost_standbys(const struct ha *ha, const char *site)
{
    const struct cluster_sync *rule = cluster_newest_sync(&ha->cluster);
    uint32_t count = 0;

    for (uint32_t i = 0; rule != NULL && i < rule->count; i++) {
        const uint64_t node = rule->standbys[i].node;

        count += node != rule->owner && is_lost(ha, site, node) ? 1 : 0;
    }
    return count;
}

/* A commit can be acknowledged although no node outside the site has it. */
static bool confirms_alone(const struct ha *ha, const char *site)
{
    const uint32_t count = count_lost_standbys(ha, site);

    return is_lost(ha, site, ha->cluster.last.node) && count > 0 &&
           count >= cluster_newest_sync(&ha->cluster)->wanted;
}

/* The node that comes nearest to being chosen; NULL: there is no other node with PostgreSQL. */
static const struct choose_candidate *find_nearest(
    const struct ha *ha, const char *site, const struct choose_input *input)
{
    const struct choose_candidate *nearest = NULL;

    for (uint32_t i = 0; i < input->count; i++) {
        const struct choose_candidate *one = &input->candidates[i];

        if (!one->witness && !is_lost(ha, site, one->node) &&
            (nearest == NULL || one->why_not > nearest->why_not ||
             (one->why_not == nearest->why_not &&
              choose_lag(input, one) < choose_lag(input, nearest)))) {
            nearest = one;
        }
    }
    return nearest;
}

/* Returns what helps while the primary still serves. */
static const char *explain_nearest(
    const struct ha *ha, const char *site, const struct choose_input *input,
    const struct choose_candidate *nearest, struct text *reason)
{
    const char *name = ha_name(ha, nearest->node);

    if (nearest->why_not == CHOOSE_TOO_FAR_BEHIND) {
        text_addf(reason, "the best replica, %s, lags ", name);
        amount_add_bytes(reason, choose_lag(input, nearest));
        text_add(reason, ", which is more than maximum_lag_on_failover");
        return "find out why the replicas lag, or raise maximum_lag_on_failover";
    }
    if (nearest->why_not == CHOOSE_UNPROVEN && confirms_alone(ha, site)) {
        const bool has_all =
            count_lost_standbys(ha, site) == cluster_newest_sync(&ha->cluster)->count;

        text_addf(
            reason, "the primary and %s are in that site, so %s may be missing commits",
            has_all ? "all its synchronous replicas" : "enough replicas to confirm a commit", name);
        return SITE_HELP_COMMITS;
    }
    if (nearest->why_not == CHOOSE_UNPROVEN) {
        text_addf(
            reason, "%s %s, because %s", name, choose_why_not_text(nearest->why_not),
            sync_waits_for_nobody(ha) ? "commits are asynchronous"
                                      : "a synchronous replica is not ready");
        return "fix the replicas; until then only `" CTL_NAME " failover` changes the primary";
    }
    text_addf(reason, "%s %s", name, choose_why_not_text(nearest->why_not));
    return "add a node, or fix one of the replicas";
}

/* False if a node takes over. */
static bool find_obstacle(
    const struct ha *ha, const char *site, const struct choose_input *input,
    struct forecast *forecast)
{
    const struct choose_candidate *nearest = find_nearest(ha, site, input);
    struct text reason;

    text_init(&reason, forecast->reason, sizeof forecast->reason);
    if (nearest == NULL && site != NULL) {
        text_add(&reason, "all nodes with PostgreSQL are in that site");
        forecast->help = "add a node in another site";
    } else if (nearest == NULL) {
        text_add(&reason, "there is no other node with PostgreSQL");
        forecast->help = "add a node";
    } else if (ha->cluster.pause_index != 0) {
        text_add(&reason, "the cluster is paused");
        forecast->help = "`" CTL_NAME " resume`";
    } else if (forecast->voters == 1 && !ha_is_connected(ha, nearest->node)) {
        text_add(&reason, "no other node has a vote while their daemons are stopped");
        forecast->help = "start the nodes that are down";
    } else if (!keeps_majority(forecast)) {
        forecast->help = explain_votes(ha, site, forecast, &reason);
    } else if (era_needs_failover(ha) && leaderless_waits_for_disks(ha)) {
        text_add(&reason, "the voters cannot elect a leader, because of their disks");
        forecast->help = "fix the disks that hold raft.data_dir";
    } else if (forecast->successor == 0) {
        forecast->help = explain_nearest(ha, site, input, nearest, &reason);
    }
    return reason.length > 0;
}

static void weigh_risks(
    const struct ha *ha, const char *site, const struct choose_input *input,
    struct forecast *forecast)
{
    const struct ha_status *primary = ha_known_status(ha, forecast->primary);
    const struct choose_candidate *best = find_nearest(ha, site, input);

    for (uint32_t i = 0; i < input->count; i++) {
        best = input->candidates[i].node == forecast->successor ? &input->candidates[i] : best;
    }
    forecast->synchronous =
        forecast->successor != 0 && input->covered && !sync_some_commit_alone(ha);
    if (best != NULL && best->pledged && !forecast->synchronous) {
        forecast->bytes_at_risk = choose_lag(input, best);
    }
    if (forecast->successor != 0) {
        forecast->replay_bytes = replay_left_bytes(ha_known_status(ha, forecast->successor));
        forecast->replay_ms = replay_left_ms(ha_known_status(ha, forecast->successor));
    }
    if (primary != NULL) {
        text_copy_cut(forecast->slot, sizeof forecast->slot, primary->lone_slot);
        if (primary->unarchived.timeline != 0 && primary->position.lsn > primary->unarchived.lsn) {
            forecast->unarchived_bytes = primary->position.lsn - primary->unarchived.lsn;
        }
    }
    forecast->slots_at_risk = forecast->slot[0] != '\0' || (best != NULL && best->lacks_slots);
}

/* A new standby leader serves only once it has followed the other cluster. */
static bool lacks_source(const struct ha *ha)
{
    const struct ha_status *leader = ha_known_status(ha, ha->cluster.last.node);

    return ha->cluster.last.standby && leader != NULL && leader->run == PG_RUN_UP &&
           !leader->streaming && !leader->restores_wal;
}

static void add_cost(const struct ha *ha, const struct forecast *forecast, struct text *out)
{
    if (lacks_source(ha)) {
        text_addf(
            out,
            " only if it can reach the other cluster, from which %s is receiving no WAL now. Until "
            "then this cluster has no leader, even after a switchover.",
            ha_name(ha, forecast->primary));
    } else if (ha->cluster.last.standby) {
        text_add(out, ", and fetches any missing WAL from the cluster that it follows.");
    } else if (forecast->synchronous) {
        text_add(out, ", and no commit is lost.");
    } else if (forecast->bytes_at_risk == 0) {
        text_add(out, ". It is caught up now, but the last commits may be lost.");
    } else {
        text_add(out, ", and the commits in the last ");
        amount_add_bytes(out, forecast->bytes_at_risk);
        text_add(out, " of WAL may be lost.");
    }
    if (forecast->replay_ms >= REPLAY_LONG_MS) {
        text_add(out, " It first has to replay ");
        replay_describe(forecast->replay_bytes, forecast->replay_ms, out);
        text_add(out, ".");
    }
    if (forecast->slot[0] != '\0') {
        text_addf(out, " The logical slot \"%s\" would be lost.", forecast->slot);
    } else if (forecast->slots_at_risk) {
        text_add(out, " A logical slot would be lost, because its copy on that node is not ready.");
    }
}

/* Adds what becomes of synchronous commits, if the loss of the site leaves no replica for them. */
static void foresee_commits(
    const struct ha *ha, const char *site, struct forecast *forecast, struct text *out)
{
    const struct cluster_sync *rule = cluster_newest_sync(&ha->cluster);

    if (site == NULL || forecast->successor == 0 || !sync_is_wanted(ha)) {
        return;
    }
    if (!keeps_majority(forecast)) {
        /* Nobody can decide on other replicas. */
        forecast->commits_wait =
            rule != NULL && rule->count - count_lost_standbys(ha, site) < rule->wanted;
        if (forecast->commits_wait) {
            text_addf(out, " But commits wait until a synchronous replica in %s is back.", site);
            forecast->help = SITE_HELP_VOTES;
        }
    } else if (!sync_finds_standby_without(ha, site, forecast->successor)) {
        forecast->commits_wait = ha->dynamic.sync_strict;
        text_add(
            out, forecast->commits_wait ? " But commits then block: no remaining replica can be "
                                          "synchronous, and synchronous_mode_strict is on."
                                        : " Commits then continue without a synchronous replica.");
        if (forecast->commits_wait) {
            forecast->help = "run a replica that synchronous_cross_site allows outside this site, "
                             "or turn synchronous_mode_strict off";
        }
    }
    if (forecast->commits_wait) {
        forecast->state = FORECAST_RISK;
    }
}

static void describe(const struct ha *ha, const char *site, struct forecast *forecast)
{
    struct text out;

    text_init(&out, forecast->text, sizeof forecast->text);
    text_addf(&out, "If %s is lost now, ", site != NULL ? site : ha_name(ha, forecast->primary));
    if (forecast->successor == 0) {
        text_addf(&out, "no node takes over: %s.", forecast->reason);
    } else {
        text_addf(&out, "%s takes over", ha_name(ha, forecast->successor));
        add_cost(ha, forecast, &out);
        foresee_commits(ha, site, forecast, &out);
    }
    if (site == NULL && forecast->unarchived_bytes >= BACKLOG_BYTES) {
        text_add(&out, " The archive is missing ");
        amount_add_bytes(&out, forecast->unarchived_bytes);
        text_add(
            &out, " of WAL. After a failover, only the part that a replica still has is archived.");
    }
}

static bool is_stopped(const struct ha_status *status)
{
    return status->run == PG_RUN_STOPPED || status->run == PG_RUN_DYING;
}

/* The log names the last primary until a majority decides on the next one. */
static bool has_primary(const struct ha *ha)
{
    const uint64_t node = ha->cluster.last.node;
    const struct ha_status *status = ha_known_status(ha, node);

    return ha->cluster.phase == CLUSTER_SERVING && status != NULL &&
           ha_silent_ms(ha, node) < ha_ttl(ha) &&
           status->suspension.state != HA_SUSPENSION_FROZEN && !is_stopped(status);
}

/* A node without a majority cannot tell whether the others are down, or have a primary. */
static void describe_outage(const struct ha *ha, bool has_majority, struct forecast *forecast)
{
    const bool is_standby = ha->cluster.last.standby;
    const char *role = is_standby ? "standby leader" : "primary";
    const struct ha_status *last = ha_fresh_status(ha, ha->cluster.last.node);
    const bool is_out =
        last != NULL && (is_stopped(last) || last->suspension.state == HA_SUSPENSION_FROZEN);
    struct text out;

    /* The choice takes the last primary for lost, but people see that its daemon runs. */
    for (uint32_t i = 0; i < forecast->count && is_out && ha->cluster.phase == CLUSTER_SERVING;
         i++) {
        if (forecast->candidates[i].node == ha->cluster.last.node) {
            forecast->candidates[i].text = is_stopped(last) ? "is stopped" : "is suspended";
        }
    }
    text_init(&out, forecast->text, sizeof forecast->text);
    if (!ha_some_epoch_served(ha)) {
        text_addf(&out, "There is no %s yet.", role);
    } else if (!has_majority) {
        text_addf(
            &out, "This node has no quorum and sees no %s%s, unless another node has taken over.",
            role, is_standby ? "" : ". Writes have stopped");
        text_add(&out, " Start the nodes that are down, or fix the network.");
        forecast->help = "start the nodes that are down, or fix the network";
    } else if (ha->cluster.phase == CLUSTER_SERVING && !is_out) {
        text_addf(
            &out, "This node cannot reach the %s %s, and knows of no other.", role,
            ha_name(ha, ha->cluster.last.node));
    } else {
        text_addf(&out, "There is no %s%s.", role, is_standby ? "" : ", and writes have stopped");
        if (ha->cluster.pause_index != 0 && ha_find_operation(ha).kind[0] == '\0') {
            text_add(
                &out, " The cluster is paused, so there is no automatic failover. Start "
                      "PostgreSQL again, or run `" CTL_NAME " resume`.");
            forecast->help = "start PostgreSQL again, or run `" CTL_NAME " resume`";
        }
    }
}

/* With failsafe_mode the primary needs no majority while all nodes with PostgreSQL answer it. */
static bool is_failsafe(const struct ha *ha, const char *site)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t node = ha->raft.members[i].id;

        if (!ha_is_witness(ha, node) &&
            (is_lost(ha, site, node) || ha_fresh_status(ha, node) == NULL)) {
            return false;
        }
    }
    return ha->dynamic.failsafe_mode;
}

static bool is_heard(const struct ha *ha, const char *site)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t node = ha->raft.members[i].id;

        if (is_lost(ha, site, node) && ha_fresh_status(ha, node) != NULL) {
            return true;
        }
    }
    return false;
}

/* The primary is not in the site. */
static void foresee_staying(const struct ha *ha, const char *site, struct forecast *forecast)
{
    const char *name = ha_name(ha, forecast->primary);
    const char *role = ha->cluster.last.standby ? "standby leader" : "primary";
    const bool is_paused = ha->cluster.pause_index != 0;
    struct text reason;
    struct text out;

    text_init(&out, forecast->text, sizeof forecast->text);
    text_addf(
        &out,
        is_heard(ha, site) ? "If %s is lost now, " : "No node in %s is responding. Without them ",
        site);
    if (!keeps_majority(forecast) && !is_paused && !is_failsafe(ha, site)) {
        text_init(&reason, forecast->reason, sizeof forecast->reason);
        forecast->help = explain_votes(ha, site, forecast, &reason);
        forecast->state = FORECAST_NONE;
        text_addf(
            &out, "%s stops being the %s, and no node takes over: %s.", name, role,
            forecast->reason);
        return;
    }
    forecast->state = FORECAST_OK;
    forecast->successor = forecast->primary;
    forecast->synchronous = true;
    text_addf(&out, "%s remains the %s", name, role);
    if (!keeps_majority(forecast)) {
        text_addf(
            &out, " without a majority, because %s",
            is_paused ? "the cluster is paused" : "failsafe_mode is on");
    }
    text_add(&out, ".");
    foresee_commits(ha, site, forecast, &out);
}

static void foresee(const struct ha *ha, const char *site, struct forecast *forecast)
{
    const bool serves = has_primary(ha);
    struct choose_input input;
    bool has_majority;
    uint64_t chosen;

    *forecast = (struct forecast){.primary = serves ? ha->cluster.last.node : 0, .help = ""};
    if (ha->cluster.phase == CLUSTER_REVOKED) {
        candidates_find(ha, CHOOSE_REVOKED, &input);
    } else {
        candidates_foresee(ha, &input);
    }
    if (site != NULL) {
        lose_candidates(ha, site, &input);
    }
    input.is_forecast = true;
    chosen = choose_primary(&input);
    has_majority = count_voters(ha, site, forecast);
    list_candidates(&input, forecast);
    judge_candidates(
        ha, serves ? keeps_majority(forecast) : has_majority, serves ? chosen : 0, forecast);
    if (!serves) {
        describe_outage(ha, has_majority, forecast);
        forecast->help = site == NULL ? forecast->help : ""; /* It is no advice for that site. */
        return;
    }
    if (!is_lost(ha, site, forecast->primary)) {
        forecast->count = 0;
        foresee_staying(ha, site, forecast);
        return;
    }
    forecast->successor = chosen;
    if (find_obstacle(ha, site, &input, forecast)) {
        forecast->successor = 0;
    }
    weigh_risks(ha, site, &input, forecast);
    forecast->state = forecast->successor == 0 ? FORECAST_NONE
                      : forecast->synchronous && !forecast->slots_at_risk && !lacks_source(ha)
                          ? FORECAST_OK
                          : FORECAST_RISK;
    describe(ha, site, forecast);
}

void forecast_make(const struct ha *ha, struct forecast *forecast)
{
    foresee(ha, NULL, forecast);
}

void forecast_for_site(const struct ha *ha, const char *site, struct forecast *forecast)
{
    ASSERT(site != NULL && site[0] != '\0');
    foresee(ha, site, forecast);
}

/* The first name of a site that sorts behind `after`; NULL: there is none. */
static const char *find_next_site(const struct cluster *cluster, const char *after)
{
    const char *next = NULL;

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &cluster->members[i];

        if (member->id != 0 && strcmp(member->site, after) > 0 &&
            (next == NULL || strcmp(member->site, next) < 0)) {
            next = member->site;
        }
    }
    return next;
}

static bool has_member_outside(const struct cluster *cluster, const char *site)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        if (cluster->members[i].id != 0 && !text_equal(cluster->members[i].site, site)) {
            return true;
        }
    }
    return false;
}

void forecast_for_sites(const struct ha *ha, struct forecast_sites *all)
{
    all->votes = ha_count_whole(ha);
    all->count = 0;
    for (const char *name = find_next_site(&ha->cluster, "");
         name != NULL && has_member_outside(&ha->cluster, name);
         name = find_next_site(&ha->cluster, name)) {
        struct forecast_site *site = &all->sites[all->count++];

        text_copy_cut(site->name, sizeof site->name, name);
        site->votes = count_votes_of(ha, name);
        forecast_for_site(ha, name, &site->forecast);
        site->confirms_alone = site->forecast.primary != 0 && confirms_alone(ha, name);
    }
}

const char *forecast_state_name(enum forecast_state state)
{
    switch (state) {
    case FORECAST_NO_PRIMARY:
        return "no_primary";
    case FORECAST_OK:
        return "ok";
    case FORECAST_RISK:
        return "risk";
    case FORECAST_NONE:
        return "none";
    }
    UNREACHABLE();
}
