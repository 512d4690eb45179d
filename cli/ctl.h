/*
 * cli/ctl.h - what every command needs: the settings, the addresses of the nodes, and memory.
 *
 * Any node answers questions and accepts requests. If the command knows the leader, it asks the
 * leader's node first, so that no node has to forward the request.
 */
#ifndef PGBATON_CLI_CTL_H
#define PGBATON_CLI_CTL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/answer.h"
#include "base/status.h"
#include "base/text.h"
#include "cli/client_curl.h"
#include "cli/nodes.h"
#include "cli/options_sys.h"
#include "cli/settings_sys.h"
#include "conf/tree.h"

/* Exit statuses. If the cluster refuses a request, this is a failure, because scripts must see
 * it. */
#define CTL_OK     0
#define CTL_FAILED 1
#define CTL_USAGE  2

/* How long a node may take to answer a question, to carry out an action, and to carry out an action
 * that waits for PostgreSQL. */
#define CTL_QUERY_MS  5000
#define CTL_ACTION_MS 120000
#define CTL_WAIT_MS   3600000

struct ctl {
    struct settings settings;
    struct nodes nodes;
    struct client *client;
    const char *scope;     /* Changes are only for the cluster with this name; NULL or "": any. */
    const char *only_node; /* See ctl_choose_own_node(). NULL: any node may take a change. */
    bool accepts_masks;    /* The command needs no secret of the configuration. See ctl_get(). */
    struct tree tree;      /* It has everything that was parsed or built. */
    struct text text;      /* It collects what will be printed. ctl_print() empties it. */
    char *tree_memory;     /* Owned. */
    char *text_memory;     /* Owned. */
};

typedef int ctl_command(struct ctl *ctl, int argc, char **argv);

MUST_CHECK enum status ctl_create(struct ctl **ctl, struct err *err);
void ctl_destroy(struct ctl *ctl);

/* Reads the settings and makes the client. `insecure` is the option with that name. */
MUST_CHECK enum status ctl_configure(
    struct ctl *ctl, const char *path, const char *hosts, bool insecure, struct err *err);

/*
 * For a command that acts on one node and has no name of a member among its arguments. From now on
 * only this node takes changes. It is the first one of -d, or else the one that the settings are
 * for, or else the only one of ctl.hosts that can be meant. It fails if that is not clear, or if
 * another node answers in its place. `state` is its GET /state.
 */
MUST_CHECK enum status ctl_choose_own_node(struct ctl *ctl, struct node **state, struct err *err);

/* Sends a GET to one node after the other, until one answers 200. `etag` has CLIENT_ETAG_SIZE bytes
 * or is NULL. If the node masks secrets, they are asked of the node on this machine, or with the
 * login. Masks may still remain. Sending them back is safe, because a node never stores one. */
MUST_CHECK enum status ctl_get(
    struct ctl *ctl, const char *path, struct node **root, char *etag, struct err *err);

/* GET /config, for a command that copies, runs or shows its values. If `is_masked` is NULL, it
 * fails rather than return masks. */
MUST_CHECK enum status ctl_get_config(
    struct ctl *ctl, struct node **config, bool *is_masked, struct err *err);

#define CTL_UNMASK \
    "run the command as root on a node whose daemon is running, or with the REST API login"

/* Sends a GET to the node at this address, which is the base of a URL. `etag` as above. */
MUST_CHECK enum status ctl_get_at(
    struct ctl *ctl, const char *base, const char *path, struct node **root, char *etag,
    struct err *err);

/* The same for a route that is not open to all. `is_forbidden` becomes true if the node answers
 * 403, which no password would change. */
MUST_CHECK enum status ctl_get_guarded(
    struct ctl *ctl, const char *base, const char *path, struct node **root, bool *is_forbidden,
    struct err *err);

/* The code with which this node answers a health check; 0 if it does not answer. */
long ctl_health(struct ctl *ctl, const char *base, const char *path);

/* Sends a GET to this member, to its api_url. */
MUST_CHECK enum status ctl_get_from(
    struct ctl *ctl, const struct node *member, const char *path, struct node **root,
    struct err *err);

/*
 * Sends GET /cluster, and learns the addresses of all members from the answer. It fails if the
 * cluster has another name than `name`. If `name` is NULL or empty, the name of the settings
 * counts.
 */
MUST_CHECK enum status ctl_cluster(
    struct ctl *ctl, const char *name, struct node **cluster, struct err *err);

struct ctl_request {
    const char *method;
    const char *path;
    const struct node *body; /* NULL: none. */
    const char *if_match;    /* NULL or empty: none. */
    uint64_t timeout_ms;
    void (*waiting)(void *owner); /* See struct client_request. */
    void (*waited)(void *owner);  /* After its last call; may be NULL. */
    void *owner;
};

/*
 * Sends the request to the first node that can be reached and accepts changes from here. Without a
 * login in the settings, only the node on this machine does so. If a node may have carried out the
 * request, it is never sent to another one. The answer can have any code. Always deinit it, even
 * after a failure.
 */
MUST_CHECK enum status ctl_send(
    struct ctl *ctl, const struct ctl_request *request, struct client_answer *answer,
    struct err *err);

/* The same for this member, and never for another one. If it takes no changes from here, or if its
 * address leads to another node, a node that takes changes passes them on. */
MUST_CHECK enum status ctl_send_to(
    struct ctl *ctl, const struct node *member, const struct ctl_request *request,
    struct client_answer *answer, struct err *err);

/* The body, without the line feed that some nodes add. This changes the answer. */
const char *ctl_answer_text(struct client_answer *answer);

/* What an answer means. Its words decide only if it has no code, as those of Patroni. */
enum answer_code ctl_answer_code(struct client_answer *answer);

/* These put a text or `true` under a key of a body that is being made. */
void ctl_put_text(struct ctl *ctl, struct node *body, const char *key, const char *text);
void ctl_put_true(struct ctl *ctl, struct node *body, const char *key);

/* Prints the content of ctl->text and empties it. Returns CTL_FAILED if the text did not fit into
 * its buffer or cannot be written. */
MUST_CHECK int ctl_print(struct ctl *ctl);

/* Print "Error: ..." on standard error and return CTL_FAILED. */
PRINTF(1, 2) int ctl_error(const char *format, ...);
int ctl_fail(const struct err *err);

/* Says that the cluster has no leader `for_what`, and why, as the nodes tell it. */
int ctl_no_leader(const struct node *cluster, const char *for_what);

#endif
