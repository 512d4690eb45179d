/*
 * Whether the next primary would serve like this one. The table at the end has a row for each
 * subject. What a member does not tell is taken as alike.
 */
#include <string.h>

#include "base/text.h"
#include "base/time.h"
#include "findings/alter_system.h"
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"

struct pair {
    const struct ha *ha;
    const struct ha_status *own;
    const struct ha_status *primary; /* The last one, even if it is gone; NULL: none is known. */
    bool is_primary_heard;
    bool leads;
};

/* Another site may have another network, with other addresses, names and clients. */
static bool is_beside_primary(const struct pair *pair)
{
    return pair->primary != NULL && text_equal(pair->primary->member.site, pair->own->member.site);
}

/* The replica at this place of the member table, if it is heard and may take over; else NULL. */
static const struct ha_status *candidate_at(const struct ha *ha, uint32_t place)
{
    const uint64_t node = ha->cluster.members[place].id;
    const struct ha_status *status = node == 0 ? NULL : ha_fresh_status(ha, node);

    if (status == NULL || node == ha->cluster.last.node || status->member.witness ||
        status->nofailover) {
        return NULL;
    }
    return status;
}

/* --- Addresses and names. --- */

/* Whether each address of `wanted` is in `list`. */
static bool has_addresses(const char *list, const char *wanted)
{
    for (; *wanted != '\0'; wanted += strspn(wanted, ", ")) {
        const size_t length = strcspn(wanted, ",");
        const char *at = list;

        while (*at != '\0' && (strcspn(at, ",") != length || strncmp(at, wanted, length) != 0)) {
            at += strcspn(at, ",");
            at += strspn(at, ", ");
        }
        if (*at == '\0') {
            return false;
        }
        wanted += length;
    }
    return true;
}

/* A member with an address that this one lacks; NULL: none. The primary has the address that the
 * clients use. Another site may have another network, and so another address or none. */
static const struct ha_status *find_other_vip(const struct ha *ha, const struct ha_status *status)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX && status->clients.knows_vip; i++) {
        const uint64_t node = ha->cluster.members[i].id;
        const struct ha_status *other = node == 0 ? NULL : ha_known_status(ha, node);

        if (other != NULL && text_equal(other->member.site, status->member.site) &&
            (node == ha->cluster.last.node || status->clients.vip[0] == '\0') &&
            !has_addresses(status->clients.vip, other->clients.vip)) {
            return other;
        }
    }
    return NULL;
}

static bool lacks_vip(const struct pair *pair)
{
    return find_other_vip(pair->ha, pair->own) != NULL;
}

static void tell_vip(const struct pair *pair, struct findings *found)
{
    const struct ha_status *other = find_other_vip(pair->ha, pair->own);
    const char *vip = pair->own->clients.vip;
    char own[PG_VIP_SIZE + 8];

    if (other != NULL) {
        text_print(own, sizeof own, "%s%s", vip[0] == '\0' ? "no vip" : "vip ", vip);
        findings_add(
            found, FINDING_VIP_DIFFERS, own, other->member.name, other->clients.vip,
            pair->leads ? "now" : "after a failover to it");
    }
}

static void tell_names(const struct pair *pair, struct findings *found)
{
    const struct ha_clients *own = &pair->own->clients;

    if (pair->is_primary_heard && is_beside_primary(pair) && !pair->own->member.witness &&
        own->libc[0] != '\0' && !text_equal(pair->primary->clients.tls_names, "*") &&
        !text_equal(own->tls_names, "*") &&
        !has_addresses(own->tls_names, pair->primary->clients.tls_names)) {
        findings_add(found, FINDING_TLS_NAMES_DIFFER, pair->primary->clients.tls_names);
    }
}

/* --- pg_hba.conf --- */

#define SPREAD_MS 15000

/* The nodes take a change of the cluster's lines one by one, which is no difference. An older node
 * does not tell which lines it has taken, so it gets some time. */
static bool is_change_spreading(const struct pair *pair)
{
    const uint32_t own = pair->own->clients.access_source;
    const uint32_t primarys = pair->primary->clients.access_source;
    const struct ha *ha = pair->ha;

    if (own != 0 && primarys != 0) {
        return own != primarys;
    }
    return ha->log.config_ms != 0 && time_since(ha->now_ms, ha->log.config_ms) < SPREAD_MS;
}

static bool has_other_access(const struct pair *pair)
{
    const uint32_t own = pair->own->clients.access_sum;

    return is_beside_primary(pair) && own != 0 && pair->primary->clients.access_sum != 0 &&
           own != pair->primary->clients.access_sum && !is_change_spreading(pair);
}

/* With more lines than the primary it may well have all of them. */
static bool lacks_access(const struct pair *pair)
{
    return has_other_access(pair) &&
           pair->own->clients.access_count <= pair->primary->clients.access_count;
}

static void tell_access(const struct pair *pair, struct findings *found)
{
    if (has_other_access(pair)) {
        findings_add(
            found, FINDING_HBA_DIFFERS, pair->primary->member.name,
            finding_number(pair->own->clients.access_count),
            finding_number(pair->primary->clients.access_count));
    }
}

/* --- ALTER SYSTEM --- */

static bool is_meant(const struct ha_status *status, const char *name)
{
    char word[ALTERED_NAME_SIZE + 2];

    text_print(word, sizeof word, " %s ", name);
    return strstr(status->clients.own_parameters, word) != NULL;
}

static bool lacks_value(const struct ha_status *other, const struct altered *one)
{
    struct altered theirs;

    if (other == NULL || other->clients.altered[0] == '\0' || is_meant(other, one->name)) {
        return false;
    }
    if (altered_find(other->clients.altered, one->name, &theirs)) {
        return !text_equal(one->digest, theirs.digest);
    }
    return !altered_find(other->clients.altered, ALTERED_REST, &theirs);
}

/* A replica is compared with the primary, and the primary with each candidate. */
static const struct ha_status *find_without(const struct pair *pair, const struct altered *one)
{
    if (!pair->leads) {
        return pair->is_primary_heard && lacks_value(pair->primary, one) ? pair->primary : NULL;
    }
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        if (lacks_value(candidate_at(pair->ha, i), one)) {
            return candidate_at(pair->ha, i);
        }
    }
    return NULL;
}

static void tell_parameters(const struct pair *pair, struct findings *found)
{
    struct altered one;

    for (const char *at = pair->own->clients.altered; altered_next(&at, &one);) {
        const struct ha_status *other = find_without(pair, &one);

        if (other == NULL || !one.has_effect || is_meant(pair->own, one.name)) {
            continue;
        }
        if (text_equal(one.name, ALTERED_REST)) {
            findings_add(found, FINDING_MORE_PARAMETERS_DIFFER, other->member.name);
        } else {
            findings_add(
                found, FINDING_PARAMETER_DIFFERS, one.name, other->member.name,
                pair->own->member.name);
        }
    }
}

/* --- The machine. --- */

/* The clocks differ, and NFS shows a new file to other machines only after up to a minute. */
#define BACKUP_SEEN_MS 120000

static void tell_backups(const struct pair *pair, struct findings *found)
{
    const struct pg_backups *own = &pair->own->backups;

    if (pair->is_primary_heard && own->last_wall_ms < pair->primary->backups.last_wall_ms &&
        own->looked_wall_ms > pair->primary->backups.last_wall_ms + BACKUP_SEEN_MS) {
        findings_add(found, FINDING_BACKUP_REPOSITORY_DIFFERS, pair->primary->member.name);
    }
}

/* The primary has backups in a further repository that this member's file does not name. */
static bool lacks_repository_at(const struct pair *pair, uint32_t place)
{
    return pair->primary != NULL && pair->primary->backups.repositories[place].last_wall_ms != 0 &&
           pair->own->backups.repositories[place].flags == 0;
}

static bool lacks_repository(const struct pair *pair)
{
    for (uint32_t i = 1; i < PG_REPOSITORIES; i++) {
        if (lacks_repository_at(pair, i)) {
            return true;
        }
    }
    return false;
}

/* A member reports itself that it has no further repository at all, or cannot read one. In that
 * case its last backup there is only what it remembers. */
static void tell_further_backups(const struct pair *pair, struct findings *found)
{
    for (uint32_t i = 1; i < PG_REPOSITORIES && pair->is_primary_heard; i++) {
        const struct pg_repository *own = &pair->own->backups.repositories[i];
        const uint64_t last_wall_ms = pair->primary->backups.repositories[i].last_wall_ms;

        if ((lacks_repository_at(pair, i) && pair->own->backups.repositories[0].flags != 0) ||
            ((own->flags & PG_REPOSITORY_FAILS) == 0 && own->last_wall_ms < last_wall_ms &&
             own->looked_wall_ms > last_wall_ms + BACKUP_SEEN_MS)) {
            char name[sizeof pair->primary->member.name + sizeof " in repo1"];

            text_print(
                name, sizeof name, "%s in repo%u", pair->primary->member.name, (unsigned)i + 1);
            findings_add(found, FINDING_BACKUP_REPOSITORY_DIFFERS, name);
        }
    }
}

static bool has_other_libc(const struct pair *pair)
{
    const char *own = pair->own->clients.libc;

    return pair->primary != NULL && pair->primary->clients.libc[0] != '\0' && own[0] != '\0' &&
           !text_equal(own, pair->primary->clients.libc);
}

static bool can_switch_over(const struct ha *ha)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        if (candidate_at(ha, i) != NULL) {
            return !ha->dynamic.pause;
        }
    }
    return false;
}

static void tell_update(const struct pair *pair, struct findings *found)
{
    const uint32_t running = pair->own->server_version;
    const uint32_t installed = pair->own->clients.installed_version;

    if (running != 0 && installed > running) {
        findings_add(
            found, FINDING_POSTGRESQL_UPDATE_PENDING, finding_number(running / 10000),
            finding_number(running % 10000), finding_number(installed % 10000),
            can_switch_over(pair->ha) ? "restart --switchover" : "restart");
    }
}

/* --- The comparison. --- */

/* clang-format off */
static const struct subject {
    void (*tell)(const struct pair *pair, struct findings *found);
    bool (*is_worse)(const struct pair *pair); /* If so, the member gets `rank`. */
    enum drift_rank rank;
    bool is_for_all; /* It is also told of a replica that never takes over. */
} subjects[] = {
    {.tell = tell_vip, .is_worse = lacks_vip, .rank = DRIFT_KEEPS_OUT},
    {.tell = tell_access, .is_worse = lacks_access, .rank = DRIFT_KEEPS_OUT},
    {.is_worse = has_other_libc, .rank = DRIFT_DIFFERS}, /* setup.c names it for the cluster. */
    {.tell = tell_names},
    {.tell = tell_parameters},
    {.tell = tell_backups},
    {.tell = tell_further_backups, .is_worse = lacks_repository, .rank = DRIFT_DIFFERS},
    {.tell = tell_update, .is_for_all = true},
};
/* clang-format on */

static struct pair pair_of(const struct ha *ha, const struct ha_status *status, bool leads)
{
    const struct ha_status *primary = ha_known_status(ha, ha->cluster.last.node);

    return (struct pair){
        .ha = ha,
        .own = status,
        .primary = primary,
        .is_primary_heard = primary != NULL && ha_fresh_status(ha, ha->cluster.last.node) != NULL,
        .leads = leads,
    };
}

enum drift_rank drift_rank(const struct ha *ha, const struct ha_status *status)
{
    const struct pair pair = pair_of(ha, status, false);
    enum drift_rank rank = DRIFT_SAME;

    for (size_t i = 0; i < ARRAY_SIZE(subjects); i++) {
        if (subjects[i].rank > rank && subjects[i].is_worse(&pair)) {
            rank = subjects[i].rank;
        }
    }
    return rank;
}

void collect_alike(const struct ha *ha, const struct ha_member_view *member, struct findings *found)
{
    const struct pair pair = pair_of(ha, &member->status, member->leader);
    const bool may_lead = member->leader || !member->status.nofailover;

    for (size_t i = 0; i < ARRAY_SIZE(subjects); i++) {
        if (subjects[i].tell != NULL && (may_lead || subjects[i].is_for_all)) {
            subjects[i].tell(&pair, found);
        }
    }
}
