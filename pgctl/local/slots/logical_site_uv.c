/*
 * Slots with `failover` in a standby cluster.
 *
 * The daemon makes no copies there. With sync_replication_slots, PostgreSQL copies the slots of the
 * other site to the standby leader. Each other slot is left over: the cluster was demoted, or the
 * node has lost the lead. Nobody moves such a slot, so it keeps WAL. But it may be the only one
 * with which a subscriber can go on. So it goes when the upstream has a slot of its name, or else
 * after member_slots_ttl. PostgreSQL would not wait for that with a slot that it has once copied,
 * so the first start after a demotion calls files_own_slots().
 *
 * This file takes the second half of a round of logical_uv.c.
 */
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/hosts_uv.h"
#include "pgctl/local/slots/logical_uv.h"

#define REMOTE_EVERY_MS 15000 /* A firewall between the sites may limit new connections. */

static bool is_left_over(const struct local *local, const struct logical_slot *slot)
{
    const char *own = local->dynamic.standby_cluster.primary_slot_name;

    return !(
        slot->here.is_synced && local->upstream.remote && local->logical->postgres_copies &&
        own != NULL && own[0] != '\0');
}

static const char *upstream_words(const struct local *local)
{
    return local->upstream.remote ? "the other cluster" : local->upstream.name;
}

static void let_go(struct local *local, struct logical_slot *slot)
{
    if (!slot->is_let_go) {
        slot->is_let_go = true;
        local->slots_ms = 0; /* slots_uv.c drops it, unless PostgreSQL has made it. */
    }
}

/* While no WAL arrives, the slot costs nothing. */
static bool is_overdue(const struct local *local, const struct logical_slot *slot)
{
    return (pg_is_streaming(&local->facts) || !remote_has_server(local)) &&
           time_since(clock_boot_ms(), slot->orphan_ms) >=
               (uint64_t)local->dynamic.member_slots_ttl_ms;
}

/* A promotion blocks the name of such a slot, unless PostgreSQL has copied it from the other site.
 */
static bool is_in_settings(const struct local *local, const struct logical_slot *slot)
{
    for (uint32_t i = 0; i < local->dynamic.permanent.count; i++) {
        if (text_equal(local->dynamic.permanent.items[i].name, slot->name)) {
            return !slot->here.has_failover;
        }
    }
    return false;
}

/* True if the upstream has to be asked for this slot. */
static bool judge(struct local *local, struct logical_slot *slot)
{
    /* Before the demotion it was a copy, and the original is on the standby leader. */
    const bool was_copy = slot->there.is_tracked && !local->upstream.remote;

    slot->there = (struct logical_side){.kind = LOGICAL_KIND_NONE};
    logical_forget_files(slot);
    if (!is_left_over(local, slot)) {
        slot->is_let_go = false;
        slot->orphan_ms = 0;
        return false;
    }
    slot->orphan_ms = slot->orphan_ms == 0 ? clock_boot_ms() : slot->orphan_ms;
    if (was_copy || is_in_settings(local, slot) || !logical_is_alive(&slot->here) ||
        slot->here.is_unready) {
        let_go(local, slot);
    } else if (!slot->is_let_go && is_overdue(local, slot)) {
        log_warning(
            "the logical slot \"%s\" is abandoned after member_slots_ttl, although %s has not "
            "reported a slot with this name",
            slot->name, upstream_words(local));
        let_go(local, slot);
    }
    return !slot->is_let_go;
}

static void on_there(void *owner, const struct sql_result *result)
{
    struct local *local = owner;

    logical_hang_up(local);
    if (logical_is_over(local)) {
        return;
    }
    if (result->failure != SQL_FAILURE_NONE) {
        logical_note_trouble(local, result->text);
    }
    for (uint32_t row = 0; result->failure == SQL_FAILURE_NONE && row < result->row_count; row++) {
        struct logical_slot *slot = logical_find(local->logical, sql_cell(result, row, 0));

        if (slot != NULL && is_left_over(local, slot) &&
            text_equal(sql_cell(result, row, 1), slot->here.identity)) {
            let_go(local, slot);
        }
    }
    logical_end_round(local);
}

static enum status ask(struct local *local, struct err *err)
{
    struct logical *logical = local->logical;
    /* PostgreSQL's own copies need this log-in at the other site. With a copy of the settings,
     * connect_there() makes an ordinary session. */
    const struct conf_user syncer = local->pg.replication;
    const bool syncs = local->upstream.remote && logical->postgres_copies;
    const enum status status = connect_there(
        local, &local->upstream, syncs ? &syncer : action_rewind_user(local), &logical_events,
        &logical->sql, err);
    char question[512];

    logical->site_asked_ms = clock_boot_ms();
    sql_print(
        question, sizeof question,
        "SELECT slot_name, %s FROM pg_catalog.pg_get_replication_slots() WHERE " LOGICAL_IS_USABLE,
        logical_identity(local));
    return status != STATUS_OK
               ? status
               : sql_query(logical->sql, question, LOCAL_QUERY_MS, on_there, local, err);
}

static bool may_ask(const struct local *local)
{
    return pg_is_streaming(&local->facts) &&
           (!local->upstream.remote || local->logical->site_asked_ms == 0 ||
            time_since(clock_boot_ms(), local->logical->site_asked_ms) >= REMOTE_EVERY_MS);
}

void logical_site_tend(struct local *local)
{
    struct logical *logical = local->logical;
    bool asks = false;
    struct err err;

    logical->has_led = logical->has_led || local->upstream.remote;
    for (uint32_t i = 0; i < logical->count; i++) {
        asks = judge(local, &logical->slots[i]) || asks;
    }
    logical_sum_up_found(local);
    if (!asks || !may_ask(local)) {
        logical_end_round(local);
    } else if (ask(local, &err) != STATUS_OK) {
        logical_note_trouble(local, err.text);
        logical_end_round(local);
    }
}

bool logical_site_removes(const struct local *local, const struct logical_slot *slot)
{
    return logical_is_in_standby_cluster(local) && slot->is_let_go && slot->here.is_synced &&
           !local->dynamic.pause;
}

/* The restart finishes a change of leader. A copy that the daemon has only found is left to people,
 * so that an upgrade restarts nothing. */
bool logical_site_explain(
    const struct local *local, const struct logical_slot *slot, struct findings *found)
{
    if (logical_site_removes(local, slot)) {
        const bool restarts = local->logical->has_led && !local->upstream.remote;

        findings_add(
            found, FINDING_SLOT_COPY_STANDS, slot->name,
            restarts ? "the daemon restarts this replica to remove the copy"
                     : "run `pgbatonctl restart` for this node, which removes the copy");
        return restarts;
    }
    if (slot->orphan_ms != 0 && !slot->is_let_go) {
        findings_add(found, FINDING_SLOT_ONLY_IN_SITE, slot->name, upstream_words(local));
    }
    return false;
}
