/*
 * api/request.h - reads and checks the bodies of calls that change something.
 *
 * Pure. A body is a tree that was already parsed from JSON. If a body is wrong, the function
 * returns false and fills in what the caller is told. Texts are borrowed from the tree.
 */
#ifndef PGBATON_API_REQUEST_H
#define PGBATON_API_REQUEST_H

#include <stdbool.h>
#include <stdint.h>

#include "conf/tree.h"
#include "ha/ha.h"
#include "ha/report/view.h"

struct request_refusal {
    uint32_t code;   /* Of HTTP. */
    char text[2048]; /* It may give a reason for each member. */
};

/* A switchover or a failover. Texts that the body does not have are NULL. */
struct request_change {
    enum cluster_request_kind kind;
    const char *leader;
    const char *candidate;
    const char *site;
    uint64_t scheduled_wall_ms; /* 0: now. */
    bool prewarm;               /* The caller waits for the whole preparation. */
    bool allow_different_sort_order;
    bool without_quorum;     /* The caller confirms that the last primary is off. */
    bool discard_newer_data; /* It also gives up newer data that the candidate knows of. */
};

/* `kind` is what the path says. A failover that names a leader becomes a switchover. */
bool request_change_read(
    const struct node *body, enum cluster_request_kind kind, struct request_change *change,
    struct request_refusal *refusal);

struct request_recover {
    bool discard_newer_data;
    bool new_cluster; /* A node without a Raft store is to stop waiting for its partners. */
};

/* `body` is NULL if the caller sent none. */
bool request_recover_read(
    const struct node *body, struct request_recover *recover, struct request_refusal *refusal);

/* `body` is NULL if the caller sent none. */
bool request_restart_read(
    const struct node *body, struct ha_restart *restart, struct request_refusal *refusal);

/* `body` is NULL if the caller sent none. */
bool request_reload_read(
    const struct node *body, bool *waits_for_postgresql, struct request_refusal *refusal);

/* Fills in the options of a reinitialize. `body` is NULL if the caller sent none. */
bool request_reinit_read(
    const struct node *body, struct ha_local *local, struct request_refusal *refusal);

#endif
