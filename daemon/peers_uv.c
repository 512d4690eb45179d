/*
 * The connections to the other nodes: which nodes get one, what comes in, and what goes out.
 */
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/text.h"
#include "base/time.h"
#include "daemon/daemon_impl_uv.h"
#include "daemon/events_uv.h"
#include "daemon/formation_uv.h"
#include "daemon/vip/tickle_uv.h"

static void on_received(
    void *owner, uint64_t from_id, enum frame_channel channel, const uint8_t *bytes, uint32_t size)
{
    struct daemon *daemon = owner;

    if (channel == FRAME_CHANNEL_MOVE) {
        move_received(daemon, from_id, bytes, size);
    } else if (daemon->mover != NULL) {
        log_debug(
            "this node is not a member yet, so it ignores peer %016llx",
            (unsigned long long)from_id);
    } else if (channel == FRAME_CHANNEL_API) {
        http_received(daemon, from_id, bytes, size);
    } else if (channel == FRAME_CHANNEL_EVENTS) {
        events_received(daemon, from_id, bytes, size);
    } else if (channel == FRAME_CHANNEL_SESSIONS) {
        tickle_received(daemon, from_id, bytes, size);
    } else if (channel == FRAME_CHANNEL_WAL) {
        postgres_received(daemon, from_id, bytes, size);
    } else {
        engine_received(daemon->engine, daemon_time(), from_id, channel, bytes, size);
    }
}

static void on_peer_up(void *owner, uint64_t id)
{
    struct daemon *daemon = owner;

    log_debug("peer %016llx is connected", (unsigned long long)id);
    if (daemon->mover == NULL) {
        events_peer_up(daemon, id);
        tickle_peer_up(daemon, id);
        engine_peer_up(daemon->engine, daemon_time(), id);
    }
}

static void on_peer_down(void *owner, uint64_t id, const struct err *why)
{
    struct daemon *daemon = owner;

    log_debug("peer %016llx: %s", (unsigned long long)id, why->text);
    if (daemon->mover == NULL) {
        events_peer_down(daemon, id, why);
        engine_peer_down(daemon->engine, daemon_time(), id);
    }
}

static void tell_peers(struct daemon *daemon, bool always);

static bool on_peer_renamed(void *owner, const char *listed, const char *own)
{
    struct daemon *daemon = owner;

    for (uint32_t i = 0; i < daemon->partner_count && daemon->mover == NULL; i++) {
        if (text_equal(daemon->partners[i], listed)) {
            log_info(
                "partner \"%s\" identifies itself as \"%s\", which is the same address", listed,
                own);
            text_copy_cut(daemon->partners[i], sizeof daemon->partners[i], own);
            engine_partner_renamed(daemon->engine, daemon_time(), listed, own);
            tell_peers(daemon, true);
            return true;
        }
    }
    return false;
}

static void on_mesh_closed(void *owner)
{
    daemon_closed_part(owner);
}

static const struct mesh_events mesh_events = {
    .received = on_received,
    .peer_up = on_peer_up,
    .peer_down = on_peer_down,
    .peer_renamed = on_peer_renamed,
    .closed = on_mesh_closed,
};

void peers_send(
    void *owner, uint64_t to, enum frame_channel channel, const uint8_t *bytes, uint32_t size)
{
    struct daemon *daemon = owner;

    if (!mesh_send(daemon->mesh, to, channel, bytes, size)) {
        log_debug("nothing is sent to peer %016llx now", (unsigned long long)to);
    }
}

static void tell_identity(struct daemon *daemon)
{
    const struct raft *raft = engine_raft(daemon->engine);
    const uint64_t cluster_id = raft_cluster_id(raft);

    if (daemon->local != NULL) {
        local_set_cluster(daemon->local, (uint32_t)(cluster_id >> 32)); /* `recover` keeps it. */
    }
    if (cluster_id != daemon->mesh_cluster) {
        daemon->mesh_cluster = cluster_id;
        mesh_set_identity(daemon->mesh, cluster_id, raft_incarnation(raft));
    }
}

/* The daemon keeps a connection to each listed partner, to each member, and to each node that said
 * hello. */
static void tell_peers(struct daemon *daemon, bool always)
{
    const struct raft *raft = engine_raft(daemon->engine);
    const struct raft_config *config = raft_config(raft);
    struct raft_stranger strangers[RAFT_MEMBERS_MAX];
    const uint32_t stranger_count = raft_strangers(raft, strangers, RAFT_MEMBERS_MAX);
    const char *addresses[CONF_PARTNERS_MAX + 2 * RAFT_MEMBERS_MAX];
    uint32_t count = 0;

    if (!always && config->index == daemon->peers_index && config->term == daemon->peers_term &&
        stranger_count == daemon->peers_strangers) {
        return;
    }
    daemon->peers_index = config->index;
    daemon->peers_term = config->term;
    daemon->peers_strangers = stranger_count;
    for (uint32_t i = 0; i < daemon->partner_count; i++) {
        addresses[count++] = daemon->partners[i];
    }
    for (uint32_t i = 0; i < config->count; i++) {
        addresses[count++] = config->members[i].address;
    }
    for (uint32_t i = 0; i < stranger_count; i++) {
        addresses[count++] = strangers[i].member.address;
    }
    mesh_set_peers(daemon->mesh, addresses, count);
}

/* A new era that has kept this node has said so by then. */
#define KEPT_MS 1000

/* It stays so until somebody empties the store. */
static void tell_retired(struct daemon *daemon)
{
    const bool is_retired = raft_is_retired(engine_raft(daemon->engine));

    if (daemon->local != NULL) {
        local_set_left_behind(daemon->local, is_retired);
    }
    time_watch(
        &daemon->retired_ms, is_retired && !raft_is_kept(engine_raft(daemon->engine)),
        clock_boot_ms());
    if (time_has_lasted(daemon->retired_ms, KEPT_MS, clock_boot_ms()) && !daemon->retired_told) {
        daemon->retired_told = true;
        log_error(
            "cluster \"%s\" lost its majority and continued without this node (%s recover), so "
            "this node no longer participates. Its data is unchanged. To rejoin, stop the daemon, "
            "save the data that you need, delete the contents of \"%s\" and start the daemon",
            daemon->conf.conf.scope, CTL_NAME, daemon->data_dir);
    }
}

/* A voter stays out for good: its store looks like that of a member, and it is none. */
static void tell_left_out(struct daemon *daemon)
{
    const struct raft *raft = engine_raft(daemon->engine);

    if (raft_leader(raft) != 0) {
        daemon->left_out_told = false;
    } else if (!daemon->left_out_told && raft_is_voter(raft) && raft_is_left_out(raft)) {
        daemon->left_out_told = true;
        log_error(
            "this node was removed from cluster \"%s\", and no longer participates; to rejoin, "
            "stop the daemon, delete the contents of \"%s\" and start the daemon; otherwise stop "
            "the daemon permanently",
            daemon->conf.conf.scope, daemon->data_dir);
    }
}

/* Two empty nodes with the same name or address: somebody copied a settings file. */
static void tell_rivals(struct daemon *daemon)
{
    struct raft_rivals rivals;

    if (!raft_find_rivals(engine_raft(daemon->engine), &rivals)) {
        daemon->rivals_told = false;
    } else if (!daemon->rivals_told) {
        daemon->rivals_told = true;
        log_error(
            "cannot form a cluster: the nodes \"%s\" and \"%s\" have the same %s; change it in the "
            "settings of one of them and restart its daemon",
            rivals.addresses[0], rivals.addresses[1],
            cluster_claim_name((enum cluster_claim)rivals.claim));
    }
}

void peers_raft_stepped(void *owner)
{
    struct daemon *daemon = owner;

    tell_identity(daemon);
    tell_peers(daemon, false);
    tell_rivals(daemon);
    tell_left_out(daemon);
    tell_retired(daemon);
    formation_watch(daemon);
}

static void list_moves(const struct daemon *daemon, struct moves *moves)
{
    const struct node *map = daemon->conf.conf.raft.moved_addrs;

    moves->count = 0;
    for (const struct node *at = map == NULL ? NULL : map->first;
         at != NULL && moves->count < RAFT_MEMBERS_MAX; at = at->next) {
        text_copy_cut(moves->items[moves->count].known, RAFT_ADDRESS_SIZE, at->key);
        text_copy_cut(moves->items[moves->count].now, RAFT_ADDRESS_SIZE, node_text(at));
        moves->count++;
    }
}

enum status peers_open(struct daemon *daemon, struct err *err)
{
    const struct conf *conf = &daemon->conf.conf;
    const struct raft *raft = engine_raft(daemon->engine);
    struct mesh_settings settings = {
        .bind_addr = daemon->bind_address,
        .self_addr = daemon->self_address,
        .password = conf->raft.password,
        .old_password = conf->raft.old_password,
        .certfile = conf->raft.certfile,
        .keyfile = conf->raft.keyfile,
        .cafile = conf->raft.cafile,
        .insecure = conf->raft.insecure,
        .has_far_partners = conf->raft.partner_addrs.count > 0 && !conf_is_on_one_machine(conf),
        .scope = conf->scope,
    };
    enum status status = move_open(daemon, err);

    if (status == STATUS_OK) {
        list_moves(daemon, &settings.moves);
        status = mesh_open(&daemon->loop, &settings, &mesh_events, daemon, &daemon->mesh, err);
        if (status != STATUS_OK) {
            err_add_context(err, "raft");
        }
    }
    if (status == STATUS_OK) {
        mesh_set_identity(daemon->mesh, raft_cluster_id(raft), raft_incarnation(raft));
        daemon->mesh_cluster = raft_cluster_id(raft);
        tell_peers(daemon, true);
    }
    return status;
}
