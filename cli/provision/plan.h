/*
 * cli/provision/plan.h - the settings of the nodes of a new cluster.
 *
 * There is one plan for the first node. The settings of each other node are those of the node that
 * gives them, with another name and other addresses. So what somebody has changed in his file since
 * the cluster was made is in the file of a node that joins later, too.
 */
#ifndef PGBATON_CLI_PROVISION_PLAN_H
#define PGBATON_CLI_PROVISION_PLAN_H

#include "base/name.h"
#include "base/status.h"
#include "conf/conf.h"
#include "conf/tree.h"

#define PLAN_NODES_MAX    16
#define PLAN_ADDRESS_SIZE 46
#define PLAN_SITE_SIZE    64

struct plan_node {
    char name[CONF_NAME_MAX];
    char address[PLAN_ADDRESS_SIZE]; /* Of IPv4 or IPv6, as the system prints it. */
    char host[CONF_HOST_MAX];        /* The name by which the settings know it; "": none. */
    char site[PLAN_SITE_SIZE];       /* "": none. */
    bool witness;
    bool reads_only; /* It has no vote, and does not become the primary. */
    /* The cluster has its data already. So this node must never begin an empty one, not even with
     * others that are as new, while those with the data are down. */
    bool joins;
    const struct node *access; /* Lists such as pg_hba for its section postgresql; NULL: ours. */
    const struct node *tags;   /* Of the node whose place it takes; NULL: none. */
    const struct node
        *peers; /* GET /state: those that a node of the cluster reaches; NULL: none. */
    const struct node *members; /* The Raft addresses of all members; NULL: they are not known. */
};

struct plan {
    const char *scope;
    struct plan_node nodes[PLAN_NODES_MAX];
    uint32_t node_count;
    uint32_t self; /* The node on this machine. */
    bool is_synchronous;
    const char *ttl;            /* Whole seconds; NULL: by the mode and the size. */
    bool has_failover_slots;    /* Its PostgreSQL knows logical slots with `failover`. */
    const char *vip;            /* NULL: none. */
    bool has_proxy_machines;    /* Its HAProxy serves the clients of other machines. */
    const struct node *tls;     /* That section of the settings; NULL: none. */
    bool demands_tls;           /* Clients must use it. */
    bool has_pgbouncers;        /* One on each node with a PostgreSQL. */
    const char *databases_file; /* There the daemon tells PgBouncer the address of the primary. */
    const char *data_dir;
    const char *bin_dir;
    uint32_t major;        /* The version of the programs there. */
    const char *port;      /* Of PostgreSQL; NULL: the usual one. */
    const char *superuser; /* NULL: postgres. */
    const char *raft_password;
    const char *superuser_password;
    const char *replication_password;
};

#define PLAN_STORE_DIR "/var/lib/" PRODUCT_NAME /* raft.data_dir */

/* A failover in asynchronous mode can lose commits, so it should not follow a short outage. A
 * cluster with too few nodes for an automatic failover gains nothing from a short ttl. */
#define PLAN_LONG_TTL           "10"
#define PLAN_NODES_FOR_FAILOVER 3

/* The host name of the node, or else its address. */
const char *plan_host(const struct plan_node *node);

/* Takes "NAME=ADDRESS" or "NAME=ADDRESS@SITE" apart, into `name`, `host` and `site`. INVALID if it
 * has another form. Of the parts only the site is checked itself. */
MUST_CHECK enum status plan_read_node(const char *text, struct plan_node *node, struct err *err);

/* INVALID if a new cluster or node should not have this name. Old ones may have odd names. */
MUST_CHECK enum status plan_check_name(const char *name, struct err *err);

/* Lets Raft listen on all interfaces if raft.self_addr has a host name. On its own machine a name
 * often stands for 127.0.1.1. */
void plan_bind(struct tree *tree, struct node *root);

/* INVALID if only some nodes have a site. */
MUST_CHECK enum status plan_check_sites(const struct plan *plan, struct err *err);

/* True if commits are to wait for a replica in another site. Else a replica beside the primary
 * could confirm them, and nobody would take over after the loss of that site. */
bool plan_waits_across_sites(const struct plan *plan);

/* How many nodes may be lost, so that a majority and a PostgreSQL are left. If they are lost in one
 * moment, a node takes over only if commits have waited for as many replicas. */
uint32_t plan_losses(const struct plan *plan);

/* What that wait would cost, so that the user has to ask for it. NULL: it costs little, and the
 * settings of a synchronous cluster have it. */
const char *plan_cost_of_losses(const struct plan *plan);

/* The lines of pg_hba that the nodes themselves need. NULL if the tree is full. */
struct node *plan_node_lines(struct tree *tree, const struct plan *plan);

/* The settings of the first node. NULL if the tree is full. */
struct node *plan_first(struct tree *tree, const struct plan *plan);

/*
 * Changes the settings of one node to those of another one. `root` is a copy that the caller may
 * change. INVALID if they are those of a witness and the other node needs a PostgreSQL.
 */
MUST_CHECK enum status plan_other(
    struct tree *tree, struct node *root, const struct plan_node *node, struct err *err);

#endif
