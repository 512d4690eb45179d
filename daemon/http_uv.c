/*
 * The HTTP server's questions, answered from ha's memory; its requests, handed to ha.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/server_uv.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/log_sys.h"
#include "base/name.h"
#include "base/text.h"
#include "conf/hba.h"
#include "daemon/daemon_impl_uv.h"
#include "daemon/events_uv.h"
#include "daemon/formation_uv.h"
#include "daemon/hold_logins_uv.h"
#include "daemon/vip/tickle_uv.h"
#include "ha/request.h"

static void on_health(void *owner, struct ha_health *health)
{
    const struct daemon *daemon = owner;

    ha_health(engine_ha(daemon->engine), clock_boot_ms(), health);
    /* A member that was removed follows no later primary, and would show old data for ever. */
    health->cut_off =
        health->cut_off || (raft_is_left_out(engine_raft(daemon->engine)) && !health->streaming);
}

static void on_view(void *owner, struct ha_view *view)
{
    const struct daemon *daemon = owner;

    ha_view(engine_ha(daemon->engine), clock_boot_ms(), view);
}

static void list_peers(const struct mesh *mesh, struct api_raft *raft)
{
    struct mesh_peer peers[MESH_PEERS_MAX];

    _Static_assert(MESH_PEERS_MAX <= API_PEERS_MAX, "each peer has a place");
    raft->peer_count = mesh_list(mesh, peers);
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        raft->peers[i] = (struct api_peer){
            .address = peers[i].address,
            .is_connected = peers[i].is_connected,
            .why = peers[i].why,
            .node = raft_id(peers[i].address),
        };
    }
}

static void on_raft(void *owner, struct api_raft *raft)
{
    const struct daemon *daemon = owner;
    const struct raft *core = engine_raft(daemon->engine);
    struct store_stats store;
    struct mesh_stats mesh;

    store_uv_stats(daemon->store, &store);
    mesh_stats(daemon->mesh, &mesh);
    *raft = (struct api_raft){
        .commit_index = raft_commit_index(core),
        .last_index = raft_last_index(core),
        .commit_last_ms = store.commit_last_us / 1000,
        .commit_max_ms = store.commit_max_us / 1000,
        .peers_up = mesh.links_up,
        .cluster_id = raft_cluster_id(core),
        .address = daemon->self_address,
        .retired = raft_is_retired(core),
        .left_out = raft_is_left_out(core),
        .log_lines_lost = log_sys_lost(),
        .machine = &daemon->machine,
        .slots =
            daemon->local == NULL || daemon->closing ? NULL : local_slot_figures(daemon->local),
        .events = events_store(daemon),
    };
    tickle_show(daemon, &raft->tickle);
    logins_show(daemon, &raft->login_hold);
    list_peers(daemon->mesh, raft);
}

static const struct conf_dynamic *on_dynamic(void *owner)
{
    const struct daemon *daemon = owner;

    return &daemon->effective->dynamic;
}

static const struct pg_lost_wal *on_lost(void *owner, uint32_t *count)
{
    const struct daemon *daemon = owner;

    *count = 0;
    return daemon->local == NULL ? NULL : local_lost(daemon->local, count);
}

static uint32_t on_check_request(
    void *owner, enum cluster_request_kind kind, const char *from, const char *to, const char *site,
    uint64_t scheduled_wall_ms, struct cluster_request *request, char *text, size_t size)
{
    const struct daemon *daemon = owner;

    return ha_check_request(
        engine_ha(daemon->engine), kind, from, to, site, scheduled_wall_ms, clock_wall_ms(),
        request, text, size);
}

static uint32_t on_check_successor(
    void *owner, struct cluster_request *request, bool any_order, char *text, size_t size)
{
    const struct daemon *daemon = owner;

    return ha_check_successor(engine_ha(daemon->engine), request, any_order, text, size);
}

#define REASONS_SIZE 4096

/* A configuration that is to be decided, if PostgreSQL starts with it. */
struct change {
    struct daemon *daemon;
    struct command command;
    struct conf_effective *candidate;
    char reasons[REASONS_SIZE]; /* Against it, a line for each. */
    char config[];              /* Of the command. */
};

/* PostgreSQL takes lines that let nobody in, and the replicas would notice at their next
 * connection. Members that are refused already do not speak against another change. */
static void find_refused(
    const struct daemon *daemon, const struct conf_postgresql *wanted, struct text *reasons)
{
    const struct node *before = hba_lines(&daemon->effective->postgresql);
    const struct node *lines = hba_lines(wanted);
    const char *user = wanted->replication.username;
    struct ha_view *view;

    if (lines == NULL || user == NULL) {
        return;
    }
    view = calloc(1, sizeof *view);
    ASSERT(view != NULL);
    ha_view(engine_ha(daemon->engine), clock_boot_ms(), view);
    for (uint32_t i = 0; i < view->member_count; i++) {
        const struct cluster_member *member = &view->members[i].member;
        char address[HBA_ADDRESS_SIZE];

        if (!member->witness && member->pg_host[0] != '\0' && view->member_count > 1 &&
            hba_ask(lines, user, member->pg_host) == HBA_REFUSED &&
            (before == NULL || hba_ask(before, user, member->pg_host) != HBA_REFUSED)) {
            text_addf(
                reasons,
                "postgresql.pg_hba: no rule allows \"%s\" to replicate from %s; " HBA_EXAMPLE "\n",
                member->name, member->pg_host, user, hba_address(member->pg_host, address));
        }
    }
    free(view);
}

static void on_checked(void *owner, const char *reasons)
{
    struct change *change = owner;
    struct daemon *daemon = change->daemon;
    struct text text;

    text_init(&text, change->reasons, sizeof change->reasons);
    text_add(&text, reasons == NULL ? "" : reasons);
    if (reasons != NULL && change->candidate != NULL && !daemon->closing) {
        find_refused(daemon, &change->candidate->postgresql, &text);
    }
    if (reasons == NULL) { /* Another change was decided first. */
        if (daemon->api != NULL) {
            api_reply(
                daemon->api, change->command.id, 409, "the configuration was changed concurrently");
        }
    } else if (text.length > 0 && daemon->api != NULL) {
        api_reply(daemon->api, change->command.id, 400, change->reasons);
    } else if (!daemon->closing) {
        daemon_feed(daemon, (struct ha_event){.kind = HA_EVENT_ASK, .ask = &change->command});
    }
    conf_effective_destroy(change->candidate);
    free(change);
}

static void check_change(struct daemon *daemon, const struct command *command)
{
    struct change *change = calloc(1, sizeof *change + command->config_size + 1);
    struct err err;

    ASSERT(change != NULL);
    change->daemon = daemon;
    change->command = *command;
    change->command.config = change->config;
    memcpy(change->config, command->config, command->config_size);
    problems_init(&daemon->problems); /* The API has told of them already. */
    if (conf_effective_create(
            &daemon->conf.conf, change->config, command->config_size, &daemon->problems,
            &change->candidate, &err) != STATUS_OK) {
        on_checked(change, err.text);
        return;
    }
    local_check(daemon->local, change->candidate, on_checked, change);
}

/* Makes this node the only voter. If that is refused, the caller hears why. */
static bool go_on_alone(struct daemon *daemon, const struct command *command)
{
    const struct raft *raft = engine_raft(daemon->engine);
    struct ha_era era;
    const char *why_not = ha_plan_era(
        engine_ha(daemon->engine), command->request.kind == CLUSTER_REQUEST_FAILOVER, &era);
    char text[RAFT_ADDRESS_SIZE + 200] = "";
    uint32_t code = 412;

    if (why_not == NULL && era.discards && !command->may_discard) {
        why_not = era.why;
    }
    if (why_not != NULL) {
        api_reply_as(
            daemon->api, command->id, code, era.is_early ? ANSWER_TRY_AGAIN : ANSWER_PLAIN,
            why_not);
        return false;
    }
    switch (engine_recover(daemon->engine, daemon_time(), command, &era)) {
    case RAFT_PROPOSAL_TAKEN:
        return true;
    case RAFT_PROPOSAL_BUSY:
        (void)snprintf(
            text, sizeof text,
            "the node at %s is still reachable, and is a voter; nothing was changed. If the "
            "majority really is lost, stop the daemon there, and try again",
            raft_answering_voter(raft, era.kept, era.kept_count));
        break;
    case RAFT_PROPOSAL_INVALID:
        /* Somebody types it again, because the first time was broken off. */
        code = raft_is_voter(raft) && raft_config(raft)->count == 1 ? 200 : code;
        (void)snprintf(
            text, sizeof text, "%s",
            raft_is_voter(raft) ? "this node already forms a majority on its own"
                                : "this node is not a member of a cluster; `" CTL_NAME
                                  " list` shows how to continue");
        break;
    case RAFT_PROPOSAL_NONE:
    case RAFT_PROPOSAL_NOT_LEADER:
    case RAFT_PROPOSAL_FULL:
        (void)snprintf(text, sizeof text, "the Raft log is full at the moment; try again");
        break;
    }
    api_reply(daemon->api, command->id, code, text);
    return false;
}

static bool on_ask(void *owner, const struct command *command)
{
    struct daemon *daemon = owner;

    if (daemon->closing) {
        return false;
    }
    if (command->kind == COMMAND_RECOVERED && command->is_new_cluster) {
        formation_force(daemon, command);
        return true;
    }
    if (command->kind == COMMAND_RECOVERED && !go_on_alone(daemon, command)) {
        return true;
    }
    if (command->kind == COMMAND_CONFIG_SET && daemon->local != NULL) {
        check_change(daemon, command);
    } else {
        daemon_feed(daemon, (struct ha_event){.kind = HA_EVENT_ASK, .ask = command});
    }
    return true;
}

/* A configuration that is refused already. */
struct refused {
    struct daemon *daemon;
    uint64_t id;
    struct conf_effective *candidate;
    char *reasons;
};

static void on_examined(void *owner, const char *more)
{
    struct refused *refused = owner;
    char *all = NULL;

    if (refused->daemon->api != NULL) {
        const int length = asprintf(&all, "%s%s", refused->reasons, more == NULL ? "" : more);

        ASSERT(length != -1);
        api_reply(refused->daemon->api, refused->id, 400, all);
    }
    free(all);
    conf_effective_destroy(refused->candidate);
    free(refused->reasons);
    free(refused);
}

static bool on_examine(void *owner, uint64_t id, const char *config, const char *reasons)
{
    struct daemon *daemon = owner;
    struct refused *refused;
    struct err err;

    if (config == NULL) {
        reload_answer_later(daemon, id);
        return true;
    }
    if (daemon->local == NULL || daemon->closing) {
        return false;
    }
    refused = malloc(sizeof *refused);
    ASSERT(refused != NULL);
    *refused = (struct refused){.daemon = daemon, .id = id, .reasons = strdup(reasons)};
    ASSERT(refused->reasons != NULL);
    if (conf_effective_create(
            &daemon->conf.conf, config, strlen(config), &daemon->problems, &refused->candidate,
            &err) == STATUS_OK) {
        local_check(daemon->local, refused->candidate, on_examined, refused);
    } else {
        on_examined(refused, err.text);
    }
    return true;
}

static bool on_local(void *owner, const struct ha_local *request)
{
    struct daemon *daemon = owner;

    if (daemon->closing) {
        return false;
    }
    if (request->kind == HA_LOCAL_RELOAD) {
        daemon_reload(daemon);
    }
    daemon_feed(daemon, (struct ha_event){.kind = HA_EVENT_LOCAL, .local = request});
    return true;
}

static bool on_trusts_user(void *owner, uint32_t uid)
{
    const struct daemon *daemon = owner;

    return uid == 0 || uid == geteuid() ||
           (daemon->local != NULL && uid == local_user(daemon->local));
}

static bool on_send(void *owner, uint64_t node, const char *text)
{
    const struct daemon *daemon = owner;
    const size_t size = strlen(text);

    if (node == raft_self(engine_raft(daemon->engine))) {
        http_received(owner, node, (const uint8_t *)text, (uint32_t)size);
        return true;
    }
    return size <= FRAME_PAYLOAD_MAX &&
           mesh_send(daemon->mesh, node, FRAME_CHANNEL_API, (const uint8_t *)text, (uint32_t)size);
}

static const struct api_ops api_ops = {
    .health = on_health,
    .balancer_told = logins_balancer_told,
    .view = on_view,
    .raft = on_raft,
    .dynamic = on_dynamic,
    .lost = on_lost,
    .check_request = on_check_request,
    .check_successor = on_check_successor,
    .ask = on_ask,
    .local = on_local,
    .examine = on_examine,
    .trusts_user = on_trusts_user,
    .send = on_send,
};

enum status http_open(struct daemon *daemon, struct err *err)
{
    return api_server_open(&daemon->loop, &api_ops, daemon, &daemon->conf.conf, &daemon->api, err);
}

void http_reload(struct daemon *daemon)
{
    daemon->machine_watch.was_reloaded = true;
    api_server_set_conf(daemon->api, &daemon->conf.conf);
}

static void on_closed(void *owner)
{
    daemon_closed_part(owner);
}

void http_close(struct daemon *daemon)
{
    if (daemon->api != NULL) {
        api_server_close(daemon->api, on_closed);
        daemon->api = NULL;
    }
}

void http_received(void *owner, uint64_t from, const uint8_t *bytes, uint32_t size)
{
    const struct daemon *daemon = owner;

    if (daemon->api != NULL) {
        api_passed(daemon->api, from, (const char *)bytes, size);
    }
}

void http_reply(void *owner, const struct ha_reply *reply)
{
    struct daemon *daemon = owner;

    events_replied(daemon, reply);
    if (daemon->api != NULL) {
        api_reply_as(daemon->api, reply->id, reply->code, reply->meaning, reply->text);
    }
}
