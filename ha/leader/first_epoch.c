/*
 * Before the first epoch: the leader finds the primary or the data that the cluster begins with, or
 * names the node that runs initdb.
 */

#include "base/assert.h"
#include "base/text.h"
#include "base/time.h"
#include "ha/leader/leader.h"

#define BOOTSTRAP_WAIT_MS 3000 /* For the members that are not there yet. */
#define FAILED_INIT_MS    60000

#define WAL_PAGE_BYTES 8192 /* The end of a record may be told with a page's header. */

static uint64_t find_writable(const struct ha *ha, bool *several)
{
    uint64_t found = 0;

    *several = false;
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = ha_fresh_status(ha, ha->raft.members[i].id);

        if (status != NULL && status->writable) {
            *several = found != 0;
            found = ha->raft.members[i].id;
        }
    }
    return found;
}

static bool has_failed(const struct ha_status *status)
{
    return status->state == HA_STATE_INITDB_FAILED ||
           status->state == HA_STATE_CUSTOM_BOOTSTRAP_FAILED;
}

/* Why this node may not run initdb; NULL: it may. The text follows the name. That is another
 * question than that of choose.h: here no node has data. What both ask has the same words. */
static const char *why_no_initdb(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_fresh_status(ha, node);

    if (status == NULL) {
        return choose_why_not_text(CHOOSE_UNREACHABLE);
    }
    if (status->member.witness) {
        return choose_why_not_text(CHOOSE_WITNESS);
    }
    if (!status->can_bootstrap) {
        return "has no bootstrap section in its settings";
    }
    if (status->nofailover) {
        return choose_why_not_text(CHOOSE_NOFAILOVER);
    }
    if (status->watchdog_failed) {
        return choose_why_not_text(CHOOSE_WATCHDOG);
    }
    if (has_failed(status)) {
        return "tried and failed, and retries after 10 s";
    }
    /* What an initdb has left that failed or was cut off is no data. */
    return status->data == PG_DATA_EMPTY || status->data == PG_DATA_PARTIAL
               ? NULL
               : "has a data directory that is not empty";
}

/* The node that may run initdb: this one if it can, else the first that can. */
static uint64_t choose_initialiser(const struct ha *ha)
{
    uint64_t found = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t node = ha->raft.members[i].id;

        if (why_no_initdb(ha, node) != NULL) {
            continue;
        }
        if (node == ha->self) {
            return node;
        }
        found = found == 0 || node < found ? node : found;
    }
    return found;
}

/* Why initdb failed on the first node where it did; NULL if it failed on none. */
static const char *why_initdb_failed(const struct ha *ha)
{
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = ha_known_status(ha, ha->raft.members[i].id);

        if (status != NULL && has_failed(status)) {
            return status->why_failed;
        }
    }
    return NULL;
}

static void explain_no_initdb(struct ha *ha)
{
    const char *why_failed = why_initdb_failed(ha);
    char reason[HA_WHY_SIZE];
    struct text text;

    text_init(&text, reason, sizeof reason);
    if (why_failed != NULL) {
        text_addf(&text, "fix this error: %s", why_failed);
    } else {
        text_add(
            &text, "start a node that has an empty data directory and a bootstrap section in its "
                   "settings");
    }
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t node = ha->raft.members[i].id;

        text_addf(
            &text, "%s\"%s\" %s", i == 0 && why_failed == NULL ? ": " : "; ", ha_name(ha, node),
            why_no_initdb(ha, node));
    }
    leader_say_no_grant(ha, reason);
}

static void initialise(struct ha *ha)
{
    const struct cluster *cluster = &ha->cluster;
    const struct ha_status *status = ha_known_status(ha, cluster->init_node);
    const bool failed = status != NULL && (has_failed(status) || status->data == PG_DATA_BROKEN);
    const bool heard = ha_fresh_status(ha, cluster->init_node) != NULL;
    const bool gone = !heard && time_since(ha->now_ms, ha->led_since_ms) > FAILED_INIT_MS;
    struct command command = {.kind = COMMAND_INIT};
    char reason[HA_WHY_SIZE];

    ASSERT(cluster->system_identifier == 0); /* There never was a grant. */
    if (cluster->init_node != 0 && !failed && !gone) {
        text_print(
            reason, sizeof reason,
            "start \"%s\", which was chosen to initialize the cluster, or wait a minute for "
            "another node",
            ha_name(ha, cluster->init_node));
        leader_say_no_grant(ha, heard ? "" : reason); /* A node that is heard is at work. */
        return;
    }
    command.node = choose_initialiser(ha);
    if (command.node == 0) {
        explain_no_initdb(ha);
        return;
    }
    if (leader_propose(ha, &command)) {
        ha_note(ha, HA_NOTE_INIT_CLAIMED, 0, command.node, "\"%s\"", ha_name(ha, command.node));
    }
}

bool first_epoch_all_have_spoken(struct ha *ha)
{
    uint32_t fresh = 0;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = ha_fresh_status(ha, ha->raft.members[i].id);

        if (status != NULL && (status->member.witness || status->data != PG_DATA_UNKNOWN)) {
            fresh++;
        }
    }
    if (fresh * 2 <= ha->raft.member_count) {
        ha->leader.bootstrap_ms = 0;
        return false;
    }
    if (ha->leader.bootstrap_ms == 0) {
        ha->leader.bootstrap_ms = ha->now_ms;
    }
    return fresh == ha->raft.member_count ||
           time_since(ha->now_ms, ha->leader.bootstrap_ms) >= BOOTSTRAP_WAIT_MS;
}

/*
 * Before the first epoch no lease ends anybody. So while a primary may run that no member tells of,
 * because its daemon is not here yet or it does not answer, nobody is granted. The reason, or
 * nothing.
 */
static void find_untold_primary(const struct ha *ha, bool writable_known, char *reason, size_t size)
{
    reason[0] = '\0';
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t node = ha->raft.members[i].id;
        const struct ha_status *status = ha_fresh_status(ha, node);

        if (status == NULL || status->data != PG_DATA_VALID) {
            continue;
        }
        if (status->run != PG_RUN_STOPPED && !status->writable && !status->in_recovery) {
            text_print(
                reason, size,
                "PostgreSQL on \"%s\" does not report whether it is writable: it may still be "
                "starting; if this persists, check its log and postgresql.authentication.superuser "
                "there",
                ha_name(ha, node));
            return; /* Perhaps the one that others stream from. */
        }
        if (status->streaming && !writable_known) {
            text_print(
                reason, size,
                "\"%s\" streams from a PostgreSQL whose daemon is missing: start pgbaton on the "
                "host in its primary_conninfo, or stop that PostgreSQL",
                ha_name(ha, node));
        }
    }
}

void first_epoch_tick(struct ha *ha)
{
    bool data = false;
    bool several;
    uint64_t writable;
    char reason[CLUSTER_REASON_SIZE];

    ASSERT(ha->raft.leader && ha->cluster.phase == CLUSTER_NONE);
    if (!first_epoch_all_have_spoken(ha) || ha->cluster.config_version == 0) {
        return;
    }
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = ha_fresh_status(ha, ha->raft.members[i].id);

        data |= status != NULL && status->data == PG_DATA_VALID;
    }
    writable = find_writable(ha, &several);
    /* The primary of a standby cluster has no daemon here, and no grant makes a second one. */
    find_untold_primary(ha, writable != 0 || ha->dynamic.standby_cluster, reason, sizeof reason);
    if (several) {
        leader_say_no_grant(
            ha, "more than one PostgreSQL is writable: stop all except the intended primary");
    } else if (reason[0] != '\0') {
        /* Most often it answers in a moment. */
        if (time_since(ha->now_ms, ha->leader.bootstrap_ms) >= BOOTSTRAP_WAIT_MS) {
            leader_say_no_grant(ha, reason);
        }
    } else if (writable != 0) {
        leader_revoke(ha, "first start: it was already running as the primary");
    } else if (data) {
        leader_revoke(
            ha,
            ha->cluster.init_node != 0 ? "first start: new cluster" : "first start: existing data");
    } else if (ha->dynamic.standby_cluster) {
        leader_revoke(ha, "first start: a copy of another cluster");
    } else {
        initialise(ha);
    }
}

/* --- The first grant. --- */

/* The member's status, if it has told where its WAL ends. */
static const struct ha_status *find_pledge(const struct ha *ha, uint64_t node)
{
    const struct ha_status *status = ha_fresh_status(ha, node);

    return status != NULL && status->data == PG_DATA_VALID &&
                   status->pledged_epoch == ha->cluster.epoch
               ? status
               : NULL;
}

/* Where no epoch of ours has written, the higher timeline is the newer one: somebody has promoted a
 * standby there. A standby may tell an older timeline than it has, and never a newer one. */
static bool is_ahead(const struct ha_status *a, const struct ha_status *b)
{
    if (a->marker_epoch != b->marker_epoch) {
        return a->marker_epoch > b->marker_epoch;
    }
    if (a->marker_epoch == 0 && a->pledged_position.timeline != b->pledged_position.timeline) {
        return a->pledged_position.timeline > b->pledged_position.timeline;
    }
    return a->pledged_position.lsn > b->pledged_position.lsn + WAL_PAGE_BYTES;
}

uint64_t first_epoch_find_primary(const struct ha *ha)
{
    const struct ha_status *found = NULL;
    uint64_t primary = 0;

    ASSERT(ha->cluster.last.epoch == 0);
    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const struct ha_status *status = find_pledge(ha, ha->raft.members[i].id);

        if (status != NULL && status->was_primary && (found == NULL || is_ahead(status, found))) {
            found = status;
            primary = ha->raft.members[i].id;
        }
    }
    for (uint32_t i = 0; i < ha->raft.member_count && found != NULL; i++) {
        const uint64_t node = ha->raft.members[i].id;
        const struct ha_status *status = ha_fresh_status(ha, node);
        const struct ha_status *pledge = find_pledge(ha, node);

        /* A standby of a later primary, or one that may be the later primary. */
        if (pledge != NULL ? is_ahead(pledge, found) : status != NULL && status->was_primary) {
            return 0;
        }
    }
    return primary;
}

bool first_epoch_misses_primary(const struct ha *ha, char *reason, size_t size)
{
    static const char what[] =
        "that node may be the last primary, and has not reported yet where its WAL ends";
    /* The cluster has made these data itself, from a backup. As for initdb a majority is enough. */
    const bool is_new =
        ha->cluster.init_node != 0 && find_pledge(ha, ha->cluster.init_node) != NULL;

    for (uint32_t i = 0; i < ha->raft.member_count; i++) {
        const uint64_t node = ha->raft.members[i].id;
        const struct ha_status *status = ha_fresh_status(ha, node);
        const bool has_none =
            status == NULL ? is_new
                           : status->data == PG_DATA_EMPTY || status->data == PG_DATA_PARTIAL;

        if (!ha_is_witness(ha, node) && !has_none && find_pledge(ha, node) == NULL) {
            text_print(
                reason, size, "%s \"%s\", or run a failover with a candidate: %s",
                status == NULL ? "start" : "check the log of", ha_name(ha, node), what);
            return true;
        }
    }
    text_print(
        reason, size, "start the daemon at %s, or run a failover with a candidate: %s",
        ha->raft.missing_partner, what);
    return !is_new && ha->raft.missing_partner[0] != '\0';
}
