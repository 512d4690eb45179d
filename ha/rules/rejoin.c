#include "ha/rules/rejoin.h"

#include "base/assert.h"

/* pg_rewind goes by timelines, and sees no difference where both branches took the same number. */
static enum rejoin off_line(uint32_t primary_timeline, struct pg_position end)
{
    return end.timeline == primary_timeline ? REJOIN_CLONE : REJOIN_REWIND;
}

/*
 * The line went on from `limit`. That is where it was left only if the epoch before wrote on the
 * same timeline: else it continued a promotion that ended before its first commit, and where that
 * one left the line no grant tells.
 */
static bool is_before(struct pg_position end, struct pg_position limit, uint32_t timeline)
{
    const bool is_told = limit.timeline == 0 || timeline == 0 || limit.timeline == timeline;

    return is_told && end.lsn <= limit.lsn;
}

/*
 * The timeline on which an epoch wrote, 0 if nobody knows: no grant tells it if the epoch never
 * served. But it lies between that of the last epoch before it that served and that on which the
 * next one began, `next`.
 */
static uint32_t timeline_of(
    const struct cluster *cluster, const struct cluster_grant *grant, uint32_t next)
{
    const struct cluster_grant *known = grant;

    while (known != NULL && !known->served && !known->standby) {
        known = cluster_parent_of(cluster, known);
    }
    if (known == NULL || known->standby) {
        return 0;
    }
    return known == grant || known->served_at.timeline == next ? known->served_at.timeline : 0;
}

/* Whether WAL without a marker is that of the first grant, which began on such WAL itself. The
 * primary outside of a standby cluster numbers its timelines itself, and has no markers. */
static bool is_on_first(
    const struct cluster *cluster, const struct cluster_grant *first, uint32_t timeline,
    const struct pg_record *record, struct pg_position end)
{
    return !cluster_may_be_foreign(cluster, first, first->parent, record) &&
           (end.lsn <= first->start.lsn || end.timeline == timeline);
}

/* These files were to be promoted after their marker, and their WAL has gone on to another
 * timeline. The primary outside of a standby cluster may have begun one with the same number. */
static bool may_have_own_timeline(
    const struct cluster *cluster, uint64_t marker_epoch, const struct pg_record *record,
    struct pg_position end)
{
    for (uint32_t i = 0; i < cluster->history_count; i++) {
        const struct cluster_grant *grant = &cluster->history[i];

        if (grant->epoch > marker_epoch && !grant->standby &&
            grant->data_dir_id == record->data_dir_id && end.timeline > grant->start.timeline) {
            return true;
        }
    }
    return false;
}

static enum rejoin decide_for_marker(
    const struct cluster *cluster, uint32_t primary_timeline, uint64_t marker_epoch,
    const struct pg_record *record, struct pg_position end)
{
    const struct cluster_grant *grant = &cluster->last;
    uint32_t timeline = grant->standby ? 0 : primary_timeline;
    struct pg_position limit = {.lsn = UINT64_MAX}; /* Past it, the line of the grants was left. */

    ASSERT(grant->epoch != 0);
    while (grant->epoch != marker_epoch) {
        const struct cluster_grant *parent = cluster_parent_of(cluster, grant);
        uint32_t before;

        if (grant->parent < marker_epoch) {
            return off_line(primary_timeline, end); /* Its epoch is a branch that was given up. */
        }
        if (grant->standby && (parent == NULL || !parent->standby)) {
            return off_line(primary_timeline, end); /* Where its WAL came from, no grant tells. */
        }
        if (parent == NULL) {
            /* The first grant of all continued what was there before any epoch; or the history
             * does not go back far enough. */
            return grant->parent == marker_epoch && is_before(end, limit, timeline) &&
                           is_on_first(cluster, grant, timeline, record, end)
                       ? REJOIN_FOLLOW
                       : REJOIN_CLONE;
        }
        before = timeline_of(cluster, parent, grant->start.timeline);
        if (!grant->standby && !(cluster_has_same_files(grant, parent) && timeline == before)) {
            limit = grant->start;
        }
        ASSERT(parent->epoch < grant->epoch); /* So that this comes to an end. */
        grant = parent;
        timeline = before;
    }
    if (grant->standby && may_have_own_timeline(cluster, marker_epoch, record, end)) {
        return off_line(primary_timeline, end);
    }
    if (timeline == 0) {
        /* The epoch never served, or the primary outside has begun others since. The node that has
         * its marker knows the timeline. */
        timeline = end.timeline;
    }
    /* A promotion that ended before its first commit leaves a timeline that no grant tells of, and
     * the primary's may have the same number. */
    if (end.timeline != 0 && end.timeline != timeline) {
        return off_line(primary_timeline, end);
    }
    return is_before(end, limit, timeline) ? REJOIN_FOLLOW : off_line(primary_timeline, end);
}

/* These files were granted a later epoch than this one. A promotion of their own takes a timeline
 * of the same number, perhaps, and leaves no trace in the record before its first commit. */
static bool was_granted_since(
    const struct cluster *cluster, const struct pg_record *record, uint64_t epoch)
{
    for (uint32_t i = 0; i < cluster->history_count; i++) {
        const struct cluster_grant *grant = &cluster->history[i];

        if (grant->epoch > epoch && grant->data_dir_id == record->data_dir_id) {
            return true;
        }
    }
    return false;
}

/* What these files hold on the timeline that they were told to follow came from there. */
static bool came_from_upstream(
    const struct cluster *cluster, const struct pg_record *record, struct pg_position end)
{
    return record->follow_epoch > record->marker_epoch && end.timeline != 0 &&
           end.timeline == record->follow_timeline &&
           cluster_grant_of(cluster, record->follow_epoch) != NULL &&
           !was_granted_since(cluster, record, record->follow_epoch);
}

/*
 * A node that has missed some epochs gets their WAL first, on timelines that are neither that of
 * its marker nor that of the primary. It is on the line if one of these epochs wrote there, unless
 * the files may have WAL of their own.
 */
static bool is_on_the_way(
    const struct cluster *cluster, uint32_t primary_timeline, const struct pg_record *record,
    struct pg_position end)
{
    const struct cluster_grant *grant = cluster_grant_of(cluster, record->follow_epoch);

    if (grant == NULL || was_granted_since(cluster, record, record->marker_epoch) ||
        cluster_era(record->marker_epoch) != cluster_era(record->follow_epoch)) {
        return false;
    }
    do {
        grant = cluster_parent_of(cluster, grant);
        if (grant == NULL || grant->epoch <= record->marker_epoch || grant->standby) {
            return false;
        }
    } while (!grant->served || grant->served_at.timeline != end.timeline);
    return decide_for_marker(cluster, primary_timeline, grant->epoch, record, end) == REJOIN_FOLLOW;
}

/*
 * Its WAL ends on a later timeline than that of its marker, and a grant of the line went on from
 * there. If the promotion to that timeline never served, the node must have been told to follow
 * since. Otherwise somebody may have promoted it by hand to the same number, and nothing shows
 * that. Or it has come to the timeline of the primary, past the one that it was told to follow.
 */
static bool has_gone_along_line(
    const struct cluster *cluster, uint32_t primary_timeline, const struct pg_record *record,
    struct pg_position end)
{
    const struct cluster_grant *marked = cluster_grant_of(cluster, record->marker_epoch);
    const struct cluster_grant *grant = &cluster->last;
    const struct cluster_grant *followed = cluster_grant_of(cluster, record->follow_epoch);
    bool is_continued = followed != NULL && !record->restored &&
                        followed->served_at.timeline == record->follow_timeline &&
                        end.timeline == primary_timeline && end.timeline > record->follow_timeline;

    if (marked == NULL || !marked->served || marked->standby ||
        end.timeline <= marked->served_at.timeline || record->follow_epoch < marked->epoch ||
        was_granted_since(cluster, record, marked->epoch) ||
        cluster_may_be_foreign(cluster, grant, marked->epoch, NULL)) {
        return false;
    }
    while (grant != NULL && grant->epoch > marked->epoch) {
        const struct cluster_grant *parent = cluster_parent_of(cluster, grant);
        const bool has_served = parent != NULL && parent->served_at.timeline == end.timeline;

        is_continued |= (has_served || record->follow_epoch > marked->epoch) &&
                        grant->start.timeline == end.timeline && end.lsn <= grant->start.lsn;
        grant = parent;
    }
    return is_continued && grant == marked;
}

/* The upstream was replaced and followed the next primary, and sent its WAL on. No two nodes begin
 * the same timeline (cluster_free_timeline()). */
static bool came_through_upstream(
    const struct cluster *cluster, uint32_t primary_timeline, const struct pg_record *record,
    struct pg_position end)
{
    /* Without the first commit of what it follows it may be a backup, of any branch. */
    return record->follow_epoch != 0 && record->follow_epoch == record->marker_epoch &&
           end.timeline == primary_timeline && end.timeline > record->follow_timeline &&
           !was_granted_since(cluster, record, record->follow_epoch) &&
           !cluster_may_be_foreign(cluster, &cluster->last, record->marker_epoch, record);
}

enum rejoin rejoin_decide(
    const struct cluster *cluster, uint32_t primary_timeline, const struct pg_record *record,
    struct pg_position end)
{
    enum rejoin rejoin;

    if (cluster->last.standby) {
        return REJOIN_FOLLOW; /* The server that is followed tells it (pg_upstream.unproven). */
    }
    if (cluster_has_tear_between(cluster, record->marker_epoch, cluster->last.epoch)) {
        return REJOIN_CLONE; /* Rule 35: neither WAL nor pg_rewind makes the tables the same. */
    }
    if (cluster_is_namesake(cluster, primary_timeline, record->marker_epoch, end) &&
        end.lsn <= cluster_shared_lsn(cluster, 0, cluster->last.epoch)) {
        return REJOIN_FOLLOW;
    }
    rejoin = decide_for_marker(cluster, primary_timeline, record->marker_epoch, record, end);

    /* It streamed from the grantee of an epoch and has not got its first commit yet: what it has
     * on that timeline is of that epoch all the same. */
    if (rejoin != REJOIN_FOLLOW && came_from_upstream(cluster, record, end)) {
        return decide_for_marker(cluster, primary_timeline, record->follow_epoch, record, end);
    }
    if (came_through_upstream(cluster, primary_timeline, record, end) ||
        is_on_the_way(cluster, primary_timeline, record, end) ||
        has_gone_along_line(cluster, primary_timeline, record, end)) {
        return REJOIN_FOLLOW;
    }
    /* Nobody knows which timelines the lost nodes of an older era began. */
    return rejoin == REJOIN_REWIND &&
                   cluster_era(record->marker_epoch) != cluster_era(cluster->last.epoch)
               ? REJOIN_CLONE
               : rejoin;
}

bool rejoin_is_of_other_era(const struct cluster *cluster, const struct pg_record *record)
{
    const struct cluster_grant *marked = cluster_grant_of(cluster, record->marker_epoch);
    const uint64_t era = cluster_era(cluster->last.epoch);

    /* That they were told to follow in this era proves nothing: only replay may have found the end
     * of their WAL. Nobody commits in a standby cluster. */
    return era != 0 && cluster_era(record->marker_epoch) != era &&
           (marked == NULL || !marked->standby);
}

/* The record may name an earlier epoch than the grant, if that one ended before its marker. */
bool rejoin_has_committed_alone(const struct cluster *cluster, const struct pg_record *record)
{
    for (uint32_t i = 0; i < cluster->history_count && record->marker_epoch != 0; i++) {
        const struct cluster_grant *grant = &cluster->history[i];

        if (grant->ended_alone && grant->data_dir_id == record->data_dir_id &&
            grant->epoch >= record->marker_epoch) {
            return true;
        }
    }
    return false;
}

struct pg_forks rejoin_find_forks(
    const struct cluster *cluster, uint32_t primary_timeline, uint32_t own_timeline)
{
    struct pg_forks forks = {.count = 0};
    const struct cluster_grant *grant = &cluster->last;
    uint32_t timeline = primary_timeline;

    while (grant != NULL && !grant->standby && forks.count < PG_FORKS_MAX) {
        const struct cluster_grant *parent = cluster_parent_of(cluster, grant);
        /* The promotion of a standby cluster reads on in the archive after its grant. */
        const struct pg_position fork = {
            .timeline = grant->start.timeline,
            .lsn = parent != NULL && parent->standby ? grant->served_at.lsn : grant->start.lsn};

        if (fork.lsn != 0 && fork.timeline != 0 && fork.timeline >= own_timeline &&
            fork.timeline < timeline) {
            forks.items[forks.count++] = fork;
            timeline = fork.timeline;
        }
        grant = parent;
    }
    return forks;
}
