#include "daemon/formation_uv.h"

#include <string.h>

#include "api/server_uv.h"
#include "base/address.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/path.h"
#include "base/text.h"
#include "base/time.h"
#include "base/words.h"
#include "conf/history_file.h"
#include "pgctl/datadir/files_members_sys.h"

/* With `raft.wait_for_partners: false`, for a node whose data have served in a cluster. */
#define PARTNERS_AWAITED_MS 60000

#define TELL_AFTER_MS 3000 /* The nodes of a new cluster never start at the same instant. */

_Static_assert(MEMBERS_MAX == RAFT_MEMBERS_MAX, "every member can be recorded");
_Static_assert(MEMBERS_ADDRESS_SIZE == RAFT_ADDRESS_SIZE, "every address can be recorded");

/* --- At the start --- */

static void add_partner(struct daemon *daemon, const char *address)
{
    bool is_known = address_same(address, daemon->self_address);

    for (uint32_t i = 0; i < daemon->partner_count; i++) {
        is_known = is_known || address_same(address, daemon->partners[i]);
    }
    if (!is_known && daemon->partner_count < CONF_PARTNERS_MAX) {
        log_info(
            "the PostgreSQL data directory lists the member \"%s\", so it is treated as a partner",
            address);
        text_copy_cut(daemon->partners[daemon->partner_count++], RAFT_ADDRESS_SIZE, address);
    }
}

static enum status add_recorded_partners(struct daemon *daemon, bool *was_member, struct err *err)
{
    const struct conf *conf = &daemon->conf.conf;
    struct members members;
    enum status status = files_read_members(conf->postgresql.data_dir, &members, err);

    if (status == STATUS_NOT_FOUND) {
        return STATUS_OK;
    }
    *was_member = status != STATUS_OK || members_have(&members, conf->scope, daemon->self_address);
    if (status == STATUS_OK && *was_member) {
        for (uint32_t i = 0; i < members.count; i++) {
            add_partner(daemon, members.addresses[i]);
        }
    } else if (status == STATUS_OK && members_were_with(&members, conf->scope, conf->name)) {
        /* It may be a copy of the machine, so it must not call those members. */
        status =
            ERR(err, REFUSED,
                "the PostgreSQL data directory was used in a cluster with other members, under a "
                "different raft.self_addr");
    }
    if (status == STATUS_OK) {
        return STATUS_OK;
    }
    if (daemon->partner_count > 0) {
        log_info("%s; only the nodes in raft.partner_addrs are treated as partners", err->text);
        return STATUS_OK;
    }
    log_error("%s", err->text);
    return ERR(
        err, REFUSED,
        "this node will not form a cluster alone: list the other members in raft.partner_addrs; "
        "or, to make it a cluster of its own, run `" CTL_NAME " remove %s`",
        conf->scope);
}

static bool store_has(const struct daemon *daemon, const char *name)
{
    char path[sizeof daemon->data_dir + 32];

    path_print(path, sizeof path, "%s/%s", daemon->data_dir, name);
    return file_exists(path);
}

/* `remove`, `upgrade` and `adopt` each leave a file. It stays there for ever. */
static bool was_emptied_on_purpose(const struct daemon *daemon)
{
    return store_has(daemon, "data.mdb.removed") || store_has(daemon, HISTORY_FILE_NAME);
}

static bool server_runs(const struct conf *conf, bool *is_primary)
{
    const char *program = conf->postgresql.bin_name.postgres;
    struct files files = {.daemon_id = 0};
    pid_t pid = 0;

    text_copy_cut(files.data_dir, sizeof files.data_dir, conf->postgresql.data_dir);
    if (program != NULL) {
        const char *slash = strrchr(program, '/');

        text_copy_cut(files.program, sizeof files.program, slash == NULL ? program : &slash[1]);
    }
    if (!files_running_postmaster(&files, &pid)) {
        return false;
    }
    *is_primary = files_is_in_production(&files);
    return true;
}

enum status formation_open(struct daemon *daemon, const struct raft_loaded *loaded, struct err *err)
{
    const struct conf *conf = &daemon->conf.conf;
    const struct pg_record record =
        conf->witness ? (struct pg_record){0} : files_peek_record(conf->postgresql.data_dir);
    bool was_member = false;
    bool has_served;

    daemon->joins_only = record.left_behind;
    if (loaded->snapshot.index != 0 || loaded->entry_count != 0) {
        return STATUS_OK; /* The store knows the members. */
    }
    if (!conf->witness && add_recorded_partners(daemon, &was_member, err) != STATUS_OK) {
        return err->status;
    }
    has_served = was_member || record.marker_epoch != 0;
    if ((!conf->witness && !has_served && server_runs(conf, &daemon->formation.adopts)) ||
        (!was_member && was_emptied_on_purpose(daemon))) {
        return STATUS_OK;
    }
    if (conf->raft.wait_for_partners) {
        daemon->seeds_awaited_until_ms = TIME_NEVER;
    } else if (has_served) {
        daemon->seeds_awaited_until_ms = clock_boot_ms() + PARTNERS_AWAITED_MS;
    }
    return STATUS_OK;
}

/* --- While the daemon runs --- */

static bool is_member(const struct raft *raft)
{
    const struct raft_member *self = raft_config_find(raft_config(raft), raft_self(raft));

    return self != NULL && self->incarnation == raft_incarnation(raft) && !raft_is_retired(raft);
}

/* A node that was removed keeps the last list that it was on. */
static void record_members(struct daemon *daemon)
{
    const struct raft *raft = engine_raft(daemon->engine);
    const struct raft_config *config = raft_config(raft);
    struct members members;

    if (daemon->local == NULL || config->index == daemon->formation.recorded_index ||
        config->index != raft_config_committed(raft)->index || !is_member(raft)) {
        return;
    }
    daemon->formation.recorded_index = config->index;
    text_copy_cut(members.scope, sizeof members.scope, daemon->conf.conf.scope);
    text_copy_cut(members.name, sizeof members.name, daemon->conf.conf.name);
    members.count = config->count;
    for (uint32_t i = 0; i < config->count; i++) {
        text_copy_cut(members.addresses[i], MEMBERS_ADDRESS_SIZE, config->members[i].address);
    }
    local_set_members(daemon->local, &members);
}

static void tell_awaited(struct daemon *daemon)
{
    const struct raft *raft = engine_raft(daemon->engine);
    const char *address = raft_cluster_id(raft) == 0 ? raft_missing_partner(raft) : "";
    struct formation *formation = &daemon->formation;

    if (address[0] == '\0' || daemon->seeds_awaited_until_ms != TIME_NEVER || daemon->joins_only) {
        formation->awaited = 0;
    } else if (raft_id(address) != formation->awaited) {
        formation->awaited = raft_id(address);
        formation->tell_ms = time_add(clock_boot_ms(), TELL_AFTER_MS);
    } else if (clock_boot_ms() >= formation->tell_ms) {
        formation->tell_ms = TIME_NEVER;
        log_warning(
            "this node has no Raft store, and is waiting for its partner %s: start that node, or "
            "fix the network; if that node is permanently lost or has never run, run `" CTL_NAME
            " recover --new-cluster`",
            address);
    }
}

void formation_watch(struct daemon *daemon)
{
    record_members(daemon);
    tell_awaited(daemon);
}

bool formation_knows_partners(const struct daemon *daemon, const struct conf *conf)
{
    const struct raft *raft = engine_raft(daemon->engine);
    const struct raft_config *config = raft_config(raft);
    uint32_t known = 0;

    for (uint32_t i = 0; i < conf->raft.partner_addrs.count; i++) {
        const struct conf_address *partner = &conf->raft.partner_addrs.items[i];
        char address[CONF_ADDRESS_TEXT_SIZE];

        text_print(address, sizeof address, "%s:%u", partner->host, (unsigned)partner->port);
        for (uint32_t k = 0; k < config->count; k++) {
            known += address_same(address, config->members[k].address);
        }
    }
    /* Only a new daemon forgets a partner that belongs to another cluster. */
    return is_member(raft) && known == conf->raft.partner_addrs.count &&
           raft_foreign_partner(raft)[0] == '\0';
}

/* --- Without the missing partners --- */

static void refuse_busy(struct daemon *daemon, uint64_t id)
{
    const struct raft *raft = engine_raft(daemon->engine);
    const char *holder = raft_answering_store(raft);
    char text[2 * RAFT_ADDRESS_SIZE + 200];
    struct raft_rivals rivals;

    if (holder[0] != '\0') {
        text_print(
            text, sizeof text,
            "nothing was changed: the node at %s is reachable and has a Raft store. If its cluster "
            "has no majority, run `" CTL_NAME
            " recover` there; if you do not want that cluster, stop the daemon there",
            holder);
    } else if (raft_find_rivals(raft, &rivals)) {
        text_print(
            text, sizeof text,
            "nothing was changed: the nodes at %s and %s have the same %s. Change it on one of "
            "them, and restart its daemon",
            rivals.addresses[0], rivals.addresses[1],
            cluster_claim_name((enum cluster_claim)rivals.claim));
    } else {
        api_reply_as(
            daemon->api, id, 412, ANSWER_TRY_AGAIN,
            "the daemon has just started, and may not have reached its partners "
            "yet; " WORDS_TRY_AGAIN);
        return;
    }
    api_reply(daemon->api, id, 412, text);
}

void formation_force(struct daemon *daemon, const struct command *command)
{
    if (daemon->joins_only && !command->may_discard &&
        raft_cluster_id(engine_raft(daemon->engine)) == 0) {
        api_reply(
            daemon->api, command->id, 412,
            "nothing was changed: the cluster continued without this node, and has newer data. If "
            "that data is permanently lost, add --discard-newer-data");
        return;
    }
    switch (engine_form(daemon->engine, daemon_time())) {
    case RAFT_PROPOSAL_TAKEN:
        log_warning("an operator started a new cluster with the nodes that are reachable");
        api_reply(daemon->api, command->id, 200, "starting a new cluster");
        return;
    case RAFT_PROPOSAL_BUSY:
        refuse_busy(daemon, command->id);
        return;
    case RAFT_PROPOSAL_INVALID:
        api_reply(
            daemon->api, command->id, 412,
            "nothing was changed: this node already belongs to a cluster");
        return;
    case RAFT_PROPOSAL_NONE:
    case RAFT_PROPOSAL_NOT_LEADER:
    case RAFT_PROPOSAL_FULL:
        api_reply(daemon->api, command->id, 503, "the daemon is stopping");
        return;
    }
    UNREACHABLE();
}
