/*
 * The server that a standby follows or copies: which one it is, and what it is told of this node.
 */
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/member/member.h"
#include "ha/rules/rejoin.h"

/* A member that runs has sent its status this long after a new node has learned of the primary. */
#define HEAR_MS 3000

void upstream_set_server(struct pg_upstream *upstream, const struct cluster_member *member)
{
    upstream->node = member->id;
    upstream->port = member->pg_port;
    text_copy_cut(upstream->name, sizeof upstream->name, member->name);
    text_copy_cut(upstream->host, sizeof upstream->host, member->pg_host);
}

/* Commits wait for names, and the cluster refuses a name that another member has. So the name that
 * counts is the one in the member table, whatever the settings of this node say. */
static void set_own_names(const struct ha *ha, struct pg_upstream *upstream)
{
    const struct cluster_member *known = cluster_find(&ha->cluster, ha->self);
    const struct cluster_member *self = known != NULL ? known : &ha->settings.member;

    text_copy_cut(upstream->own_name, sizeof upstream->own_name, self->name);
    cluster_slot_name(&ha->cluster, self, upstream->slot);
}

/* Before a standby gets WAL it goes by its control file, which may name an older timeline than the
 * files. */
static struct pg_position own_end(const struct ha *ha)
{
    struct pg_position end = postgres_position(ha);

    if (ha->standby.started_end.timeline > end.timeline && end.timeline != 0) {
        end.timeline = ha->standby.started_end.timeline;
    }
    return end;
}

/* The primary outside of this cluster. The standby leader calls its epoch by the position that it
 * has itself. */
void upstream_find_remote(const struct ha *ha, struct pg_upstream *upstream)
{
    const struct pg_position at = own_end(ha);

    *upstream = (struct pg_upstream){
        .remote = true,
        .unproven = true,
        .epoch = ha->cluster.last.epoch,
        .timeline = at.timeline,
        .marker_lsn = at.lsn,
        .name = HA_REMOTE_NAME,
    };
}

/* The grantee as its own reports and the log describe it; false if it cannot be followed yet. */
bool upstream_find(const struct ha *ha, struct pg_upstream *upstream)
{
    const struct cluster_grant *last = &ha->cluster.last;
    const struct ha_status *status = ha_known_status(ha, last->node);
    const struct cluster_member *member = cluster_find(&ha->cluster, last->node);
    struct pg_position at = last->served_at;

    if (last->standby && last->node == ha->self) {
        upstream_find_remote(ha, upstream);
        return true;
    }
    if (status != NULL && status->ready_epoch == last->epoch && status->ready_at.lsn != 0) {
        at = status->ready_at;
    }
    if (member == NULL || at.lsn == 0) {
        return false;
    }
    *upstream = (struct pg_upstream){
        .unproven = last->standby,
        .epoch = last->epoch,
        .timeline = at.timeline,
        .marker_lsn = at.lsn,
    };
    upstream_set_server(upstream, member);
    set_own_names(ha, upstream);
    return true;
}

/* The record in it goes along with its files and says what their WAL has, so a copy of it is as
 * good as one of the primary. */
static bool may_be_copied(const struct ha *ha, uint64_t node)
{
    return cascade_is_source(ha, node) && ha_fresh_status(ha, node)->clonefrom &&
           !ha_fresh_status(ha, node)->replay_hangs &&
           ha_fresh_status(ha, node)->clients.wrong_rows < HA_ROWS_SUSPECT &&
           ha_fresh_status(ha, node)->why_unfit[0] == '\0';
}

static bool is_in_own_site(const struct ha *ha, uint64_t node)
{
    return sites_are_same(ha->settings.member.site, ha_site(ha, node));
}

bool upstream_may_choose_clone_source(const struct ha *ha)
{
    const bool has_site = ha->settings.member.site[0] != '\0';
    bool has_heard_all = true;

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];
        const struct ha_status *status = member->id == 0 ? NULL : ha_known_status(ha, member->id);

        if (member->id != 0 && may_be_copied(ha, member->id) &&
            (!has_site || is_in_own_site(ha, member->id))) {
            return true;
        }
        if (member->id != 0 && member->id != ha->self && !member->witness &&
            member->absent_wall_ms == 0 && status == NULL) {
            has_heard_all = false;
        }
    }
    return has_heard_all || time_since(ha->now_ms, ha->log.phase_since_ms) >= HEAR_MS;
}

static uint32_t find_offered(
    const struct ha *ha, bool in_own_site, const struct cluster_member **offered)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &ha->cluster.members[i];

        if (member->id != 0 && may_be_copied(ha, member->id) &&
            (!in_own_site || is_in_own_site(ha, member->id))) {
            offered[count++] = member;
        }
    }
    return count;
}

/* One of the replicas that offer themselves, now this and now that; behind a failure the primary.
 * A source in the own site goes before all others, even if it is the primary. */
void upstream_choose_clone_source(const struct ha *ha, struct pg_upstream *upstream)
{
    const struct cluster_member *offered[CLUSTER_MEMBERS_MAX];
    uint32_t count = find_offered(ha, true, offered);

    if (count == 0 && !is_in_own_site(ha, upstream->node)) {
        count = find_offered(ha, false, offered);
    }
    if (count > 0 && ha->actions.failed_kind != PG_ACTION_CLONE &&
        !(ha->reinit.wanted && ha->reinit.from_leader)) {
        upstream_set_server(upstream, offered[(ha->self + ha->actions.last_id) % count]);
    }
}

/* The same epoch and line of WAL, perhaps from another server. */
static struct pg_upstream find_source(const struct ha *ha, const struct pg_upstream *primary)
{
    const struct cluster_member *member = cluster_find(&ha->cluster, cascade_choose(ha));
    struct pg_upstream source = *primary;

    if (member != NULL && member->id != primary->node && !primary->remote) {
        upstream_set_server(&source, member);
        source.is_standby = true;
    }
    return source;
}

/* LSN 0: nobody knows. */
struct pg_position upstream_own_end(const struct ha *ha)
{
    struct pg_position end = own_end(ha);

    if (end.timeline == 0) {
        return ha->standby.started_end; /* It does not tell yet. */
    }
    end.lsn =
        u64_max(end.lsn, ha->standby.started_end.lsn); /* It tells only what it has replayed. */
    return end;
}

/* WAL that nobody has read yet may lie behind the point where the upstream left our timeline. So
 * may WAL that the upstream has not come to: it tells only of the timelines that it has replayed.
 */
static bool is_end_open(const struct ha *ha, const struct pg_upstream *upstream)
{
    const struct pg_position end = upstream_own_end(ha);

    if (end.timeline < upstream->timeline && end.lsn > upstream->marker_lsn) {
        return true;
    }
    return !pg_has_told_end(&ha->facts) &&
           !(ha->standby.started_end.lsn != 0 && ha->standby.started_end_is_exact) &&
           end.timeline != upstream->timeline;
}

static enum pg_demotion find_demotion(const struct ha *ha, const struct pg_upstream *upstream)
{
    const struct cluster_grant *served = cluster_last_served(&ha->cluster);

    if (!upstream->remote || served == NULL || served->standby) {
        return PG_DEMOTION_NONE;
    }
    return postgres_was_granted_here(ha, served) ? PG_DEMOTION_OWN : PG_DEMOTION_TAKEN_OVER;
}

static void follow_now(struct ha *ha, const struct pg_upstream *upstream)
{
    struct pg_action action = {
        .kind = PG_ACTION_FOLLOW,
        .epoch = upstream->epoch,
        .end = upstream_own_end(ha),
        .upstream = *upstream,
        .demotion = find_demotion(ha, upstream),
        .system_identifier = ha->cluster.system_identifier,
    };

    action.forks = rejoin_find_forks(&ha->cluster, upstream->timeline, action.end.timeline);
    action.upstream.end_is_open = !upstream->remote && is_end_open(ha, upstream);
    action_start(
        ha, action,
        upstream->remote       ? "standby cluster"
        : upstream->is_standby ? "its replicatefrom tag"
                               : "new primary");
}

/* A stream that runs is kept: the server may take its new address only when it is restarted. */
static bool has_moved(const struct ha *ha, const struct pg_upstream *upstream)
{
    return !pg_is_streaming(&ha->facts) && (ha->done.followed.port != upstream->port ||
                                            !text_equal(ha->done.followed.host, upstream->host));
}

static bool follows_already(const struct ha *ha, const struct pg_upstream *upstream)
{
    const struct pg_record *record = &ha->facts.record;

    if (upstream->remote && ha->done.followed_epoch == upstream->epoch) {
        /* Since then it has more WAL, which may be on the next timeline of that primary. A server
         * that lets nobody in may tell none. */
        return ha->facts.conninfo_set &&
               (record->follow_timeline == upstream->timeline || upstream->timeline == 0);
    }
    /* After a start of this daemon once more: the same files, and the stream goes on. */
    return ha->facts.conninfo_set && ha->done.followed_epoch == upstream->epoch &&
           ha->done.followed.node == upstream->node &&
           text_equal(ha->done.followed.slot, upstream->slot) &&
           text_equal(ha->done.followed.own_name, upstream->own_name) && !has_moved(ha, upstream) &&
           record->follow_epoch == upstream->epoch && record->follow_timeline == upstream->timeline;
}

void upstream_follow(struct ha *ha, const struct pg_upstream *primary)
{
    const struct pg_upstream source = find_source(ha, primary);

    follow_now(ha, &source);
}

bool upstream_is_followed(const struct ha *ha, const struct pg_upstream *primary)
{
    const struct pg_upstream source = find_source(ha, primary);

    return follows_already(ha, &source);
}
