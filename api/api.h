/*
 * api/api.h - what the HTTP side and the rest of the daemon say to each other.
 *
 * The daemon implements struct api_ops. It answers requests later, with api_reply() of
 * server_uv.h. Everything is called on the loop's thread. A reply may come from inside the call
 * that asks for it.
 */
#ifndef PGBATON_API_API_H
#define PGBATON_API_API_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/ip.h"
#include "conf/conf.h"
#include "findings/collect/machine.h"
#include "findings/slot_figures.h"
#include "ha/ha.h"
#include "ha/report/view.h"

#define API_PEERS_MAX 32

/* The connection from this node to another one. The texts are borrowed for the call. */
struct api_peer {
    const char *address; /* Its raft.self_addr. */
    bool is_connected;
    const char *why; /* Why it is not; "" if it is. */
    uint64_t node;   /* Its id. */
};

struct event_store;

/* How this node ends the dead sessions at the floating address. */
struct api_tickle {
    const char *state; /* "unused" without `vip`, "off", "on" or "failing"; NULL: not known. */
    const char *why;   /* Why it fails, or "". */
    uint32_t sessions; /* In the newest report that it has. */
    uint32_t earlier;  /* In those of earlier holders, which are still to be ended. */
};

/* Whether this node lets logins at the floating address wait while the primary changes. */
struct api_login_hold {
    const char *state; /* As that of struct api_tickle. */
    const char *why;   /* Why it fails, or "". */
};

/* Facts that only the store, the transport, the log and the machine know. */
struct api_raft {
    uint64_t commit_index;
    uint64_t last_index;
    uint64_t commit_last_ms; /* How long the newest commit of the store took. */
    uint64_t commit_max_ms;  /* How long the slowest one took since the start. */
    uint32_t peers_up;
    uint64_t cluster_id;
    const char *address; /* raft.self_addr */
    uint32_t peer_count;
    struct api_peer peers[API_PEERS_MAX];
    bool retired;  /* The cluster went on without this node. */
    bool left_out; /* The others say that this node is not a member of their cluster. */
    uint64_t log_lines_lost;
    const struct machine *machine;
    const struct slot_figures *slots; /* NULL: there are none. */
    struct api_tickle tickle;
    struct api_login_hold login_hold;
    struct event_store *events; /* NULL: there are none. Calls add to them. */
};

struct api_ops {
    void (*health)(void *owner, struct ha_health *health);
    /* A load balancer has just been told whether new sessions may come. It may be NULL. */
    void (*balancer_told)(void *owner, const struct ip *balancer, bool may_come);
    void (*view)(void *owner, struct ha_view *view);
    void (*raft)(void *owner, struct api_raft *raft);
    const struct conf_dynamic *(*dynamic)(void *owner); /* The cluster-wide settings in effect. */

    /* Transactions that only this node had, the newest report first. */
    const struct pg_lost_wal *(*lost)(void *owner, uint32_t *count);

    /* ha_check_request() of ha/request.h. */
    uint32_t (*check_request)(
        void *owner, enum cluster_request_kind kind, const char *from, const char *to,
        const char *site, uint64_t scheduled_wall_ms, struct cluster_request *request, char *text,
        size_t size);
    /* ha_check_successor() of ha/request.h. */
    uint32_t (*check_successor)(
        void *owner, struct cluster_request *request, bool any_order, char *text, size_t size);

    /* Asks the cluster to decide a command. The reply has the id of the command. The daemon copies
     * what it needs. False: this is not possible now, and there will be no reply. */
    bool (*ask)(void *owner, const struct command *command);
    bool (*local)(void *owner, const struct ha_local *local);

    /* Asks PostgreSQL about settings, for an answer that is ready (see `may_improve`). `config` is
     * a configuration that is refused for `reasons` already; NULL: the settings were just reloaded.
     * False, or no function: there will be no reply. */
    bool (*examine)(void *owner, uint64_t id, const char *config, const char *reasons);

    /* True for the users of this machine that may stop PostgreSQL: root, and those that PostgreSQL
     * and the daemon run as. Without a login only these users may change something. */
    bool (*trusts_user)(void *owner, uint32_t uid);

    /* Sends a text to another node, which gives it to api_passed() there. False: it is not
     * connected. */
    bool (*send)(void *owner, uint64_t node, const char *text);
};

/* One call, as the transport understood it. */
struct api_call {
    const struct route *route;
    const char *path;
    const char *body; /* NUL-terminated */
    size_t body_bytes;
    bool has_body;        /* The caller has told the length of a body, even if it is 0. */
    const char *if_match; /* NULL: none. */
    const char *caller;   /* Who asks for a change, for people; NULL: not known. */
    bool sees_secrets;    /* Those of GET /config. */
};

#define API_ETAG_SIZE 24

/* An answer. If `wait_id` is set, the answer is the reply with this id, which comes later. */
struct api_answer {
    uint32_t code;
    enum answer_code meaning;
    const char *type; /* A constant. */
    char *body;       /* On the heap, with a NUL; the owner of the answer frees it. NULL: none. */
    char etag[API_ETAG_SIZE];    /* "" for none. */
    char kept[ANSWER_KEPT_SIZE]; /* For ANSWER_KEPT_HEADER; "": none. */

    uint64_t wait_id;
    uint64_t wait_ms; /* If no reply comes in this time, the answer is 503. */
    bool keep_body;   /* If the reply is 200, `type` and `body` are the answer. */
    /* The answer is ready. Only a reply that has its code, and knows more, takes its place. */
    bool may_improve;
    bool is_early; /* In a moment the same call has a better answer. */
};

enum api_action_kind {
    API_ACTION_NONE,
    API_ACTION_ASK,
    API_ACTION_LOCAL,
    API_ACTION_SEND,
};

/* What has to be started before there is an answer. Its texts live as long as the answer. */
struct api_action {
    enum api_action_kind kind;
    struct command command;
    struct ha_local local;
    uint64_t to;      /* The node that a text is sent to. */
    const char *text; /* For `may_improve`: the configuration that is to be examined. */
};

#define API_TYPE_JSON "application/json"
#define API_TYPE_TEXT "text/plain"

struct api;

/* `conf` is borrowed until api_destroy() or the next api_set_conf(). */
struct api *api_create(const struct api_ops *ops, void *owner, const struct conf *conf);
void api_set_conf(struct api *api, const struct conf *conf);
void api_destroy(struct api *api);

/* Handles every call except health checks. The caller starts the `action` that it gets, as soon as
 * it is ready for a reply. */
void api_handle(
    struct api *api, const struct api_call *call, struct api_answer *answer,
    struct api_action *action);

/* False: it was not started, and there will be no reply. */
bool api_start(struct api *api, const struct api_action *action);

/* For an answer with `may_improve`, after api_start(). False: there will be no reply. */
bool api_examine(struct api *api, const struct api_answer *answer, const struct api_action *action);

/* trusts_user() of the daemon. */
bool api_trusts_user(struct api *api, uint32_t uid);

/* False: the node is not connected. */
bool api_send(struct api *api, uint64_t node, const char *text);

/* A sentence as the answer. */
void api_answer_text(struct api_answer *answer, uint32_t code, const char *text);

/* The daemon fills in the facts of this moment. */
void api_health(struct api *api, struct ha_health *health);
const struct ha_view *api_view(struct api *api);

/* balancer_told() of the daemon. */
void api_balancer_told(struct api *api, const struct ip *balancer, bool may_come);

/* Adds this moment to what GET /lag shows. Call it every LAG_EVERY_MS. */
void api_note_lag(struct api *api);

/* How many entries of the log are decided. A view is old if another entry was decided after it. */
uint64_t api_decided(struct api *api);

/* The code of a health check, 200 or 503. It is quick enough for thousands of calls a second. */
struct health_query;
uint32_t api_check(const struct health_query *query, const struct ha_health *health);

#endif
