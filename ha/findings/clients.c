/*
 * What this node alone can know of the way of its clients.
 */
#include <string.h>

#include "base/bytes.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "findings/accept.h"
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"
#include "ha/member/member.h"

/* A slot without a reader is named if it keeps a tenth of the disk, or more than is free there. */
#define SLOT_PARTS     10
#define SLOT_MAX_BYTES (UINT64_C(10) << 30)

#define CRASHES_MS 300000

static void collect_read_only(const struct ha *ha, struct findings *found)
{
    const struct pg_use *file = &ha->facts.clients.uses[PG_USE_READ_ONLY];
    struct finding finding;

    if (file->used != 0 && ha->facts.writable) {
        findings_add(found, FINDING_READ_ONLY_BY_FILE, file->name);
    }
    if (ha->facts.set_read_only && ha->facts.run == PG_RUN_UP) {
        finding_make(&finding, FINDING_READ_ONLY_BY_ALTER_SYSTEM);
        /* In a standby cluster nobody writes anyway, so it only warns for the promotion. */
        finding.traits = ha->cluster.last.standby ? 0 : finding.traits;
        findings_put(found, &finding);
    }
}

static void collect_limits(const struct pg_use uses[PG_USE_KINDS], struct findings *found)
{
    const struct pg_use *all = &uses[PG_USE_CONNECTIONS];
    const struct pg_use *role = &uses[PG_USE_ROLE];
    const struct pg_use *database = &uses[PG_USE_DATABASE];

    if (all->used != 0) {
        findings_add(
            found,
            all->used >= all->limit ? FINDING_CONNECTIONS_USED_UP
                                    : FINDING_CONNECTIONS_NEARLY_USED_UP,
            finding_number(all->used), finding_number(all->limit), all->name);
    }
    if (role->used != 0) {
        findings_add(found, FINDING_ROLE_AT_LIMIT, role->name, finding_number(role->limit));
    }
    if (database->used != 0) {
        findings_add(
            found, FINDING_DATABASE_AT_LIMIT, database->name, finding_number(database->limit));
    }
}

static const struct pg_slot *find_slot_of_member(const struct ha *ha, const char *name)
{
    for (uint32_t i = 0; i < ha->slots.count; i++) {
        if (ha->slots.items[i].node != 0 && text_equal(ha->slots.items[i].name, name)) {
            return &ha->slots.items[i];
        }
    }
    return NULL;
}

static void collect_wal_disk(const struct ha *ha, struct findings *found)
{
    const struct ha_surroundings *around = &ha->surroundings;
    const struct pg_use *slot = &ha->facts.clients.uses[PG_USE_SLOT];
    const bool knows_disk = around->wal_size_bytes != 0;
    const uint64_t part_bytes =
        u64_min(around->wal_size_bytes / SLOT_PARTS, around->wal_free_bytes);

    if (ha->facts.writable && slot->used >= PG_SLOT_TOLD_BYTES &&
        (slot->used >= SLOT_MAX_BYTES || (knows_disk && slot->used >= part_bytes))) {
        const struct pg_slot *owned = find_slot_of_member(ha, slot->name);
        /* `used` includes what wal_keep_size keeps anyway, even after the slot has given up its
         * WAL. backup/archive/overflow.c measures the slot of a full member without that. */
        const bool is_measured = owned != NULL && owned->is_full && slot->used < SLOT_MAX_BYTES;

        if (owned == NULL) {
            findings_add(
                found, FINDING_SLOT_FORGOTTEN, slot->name, finding_bytes(slot->used),
                knows_disk ? finding_bytes(around->wal_free_bytes) : "an unknown amount");
        } else if (!is_measured && !findings_find(found, FINDING_DOWN_MEMBER_KEEPS_WAL, NULL)) {
            findings_add(found, FINDING_DOWN_MEMBER_KEEPS_WAL, slot->name);
        }
    }
    if (ha->facts.wal_lacks_room && ha->facts.run == PG_RUN_UP) {
        findings_add(found, FINDING_WAL_VOLUME_NEARLY_FULL);
    }
}

void collect_clients(const struct ha *ha, struct findings *found)
{
    const struct pg_clients *clients = &ha->facts.clients;

    if (ha->facts.unfit == PG_UNFIT_REFUSING) {
        findings_add(found, FINDING_ALL_LOGINS_FAIL, ha->facts.why_unfit);
    }
    if (clients->failed_callback[0] != '\0') {
        findings_add(
            found, FINDING_CALLBACK_FAILED, clients->failed_callback,
            finding_number((uint64_t)clients->callback_exit_code));
    }
    if (clients->unbound[0] != '\0' && !ha->facts.pending_restart) {
        findings_add(found, FINDING_ADDRESS_NOT_BOUND, clients->unbound);
    }
    collect_read_only(ha, found);
    collect_limits(clients->uses, found);
    collect_wal_disk(ha, found);
}

/* --- What the members compare. --- */

static bool is_host_of_member(const struct cluster *cluster, uint32_t host_crc)
{
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const char *host = cluster->members[i].pg_host;

        if (cluster->members[i].id != 0 && host[0] != '\0' &&
            crc32c(0, host, strlen(host)) == host_crc) {
            return true;
        }
    }
    return false;
}

/* Lines for the members themselves often differ, because each node lists only the others. */
static void tell_access(const struct ha *ha, struct ha_clients *clients)
{
    const struct pg_clients *found = &ha->facts.clients;

    for (uint32_t i = 0; i < found->access_count; i++) {
        if (!is_host_of_member(&ha->cluster, found->access[i].host_crc)) {
            clients->access_sum ^= found->access[i].crc;
            clients->access_count++;
        }
    }
    clients->access_sum = found->knows_access ? clients->access_sum | 1 : 0;
}

/* Nobody can name a finding that was left out, so those in the list decide for it. */
static enum ha_wrong_rows judge_rows(const struct ha *ha, const struct findings *own)
{
    bool is_listed = false;
    struct finding one;

    if (!findings_have_trait(own, FINDING_WRONG_ROWS)) {
        return HA_ROWS_SOUND;
    }
    for (size_t at = 0; findings_next(own, &at, &one);) {
        if ((one.traits & FINDING_WRONG_ROWS) == 0) {
            continue;
        }
        if (!accept_names(ha->dynamic.accepted, ha->settings.member.name, &one)) {
            return HA_ROWS_SUSPECT;
        }
        is_listed = true;
    }
    return is_listed ? HA_ROWS_ACCEPTED : HA_ROWS_SUSPECT;
}

void collect_for_peers(const struct ha *ha, const struct findings *own, struct ha_clients *clients)
{
    const struct pg_clients *found = &ha->facts.clients;

    clients->are_shut_out = findings_have_trait(own, FINDING_SHUTS_OUT);
    clients->ranks_last =
        findings_have_trait(own, FINDING_RANKS_LAST) || ha->facts.unfit == PG_UNFIT_LACKING;
    clients->wrong_rows = judge_rows(ha, own);
    clients->knows_vip = found->knows_vip;
    text_copy_cut(clients->vip, sizeof clients->vip, found->vip);
    text_copy_cut(clients->vip_here, sizeof clients->vip_here, found->vip_here);
    tell_access(ha, clients);
    clients->access_source = found->access_source;
    clients->records_parameters = true;
    text_copy_cut(clients->altered, sizeof clients->altered, found->altered);
    text_copy_cut(clients->own_parameters, sizeof clients->own_parameters, found->own_parameters);
    clients->installed_version = ha->facts.installed_version;
    clients->update_turn = update_turn(ha);
    clients->libraries_sum = found->libraries_sum;
    for (uint32_t i = 0; i < PG_CRASH_LOOP; i++) {
        clients->crashes +=
            found->crash_ms[i] != 0 && time_since(ha->now_ms, found->crash_ms[i]) < CRASHES_MS;
    }
    clients->lacks_writes = found->lacks_writes;
    clients->sorts_differently = found->sorts_differently;
    clients->long_work = found->long_work;
    text_copy_cut(clients->libc, sizeof clients->libc, ha->surroundings.libc);
    text_copy_cut(clients->tls_names, sizeof clients->tls_names, ha->surroundings.tls_names);
    clients->ports_open = ha->surroundings.ports_open;
    clients->ports_closed = ha->surroundings.ports_closed;
    clients->apis_closed = ha->surroundings.apis_closed;
}
