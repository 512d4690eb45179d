/*
 * cli/kit/cluster.h - what commands ask of a cluster: an action, a change of its configuration, and
 * the pause of an operation. await.h waits for the result.
 */
#ifndef PGBATON_CLI_KIT_CLUSTER_H
#define PGBATON_CLI_KIT_CLUSTER_H

#include "cli/ctl.h"

/* The code with which this member answers a health check; 0 if it does not answer. */
long cluster_health(struct ctl *ctl, const struct node *member, const char *path);

/* Sends a POST to this member, or to any node if that is NULL. `body` may be NULL. REFUSED, with
 * the node's words, unless the answer is 200. */
MUST_CHECK enum status cluster_post(
    struct ctl *ctl, const struct node *member, const char *path, const struct node *body,
    uint64_t timeout_ms, struct err *err);

/* Lets this member copy the primary anew. A member that has not yet heard that the primary serves
 * refuses, so this asks again for some seconds. */
MUST_CHECK enum status cluster_reinit(struct ctl *ctl, const struct node *member, struct err *err);

/* Fills the empty map `patch`, in view of the newest configuration. */
typedef enum status cluster_editor(
    struct ctl *ctl, const struct node *config, struct node *patch, void *context, struct err *err);

/*
 * Reads the configuration, and sends the patch of `edit` with If-Match, unless it is empty. If
 * somebody else was faster, or the node has not read the last change yet, it begins again. REFUSED,
 * with "CODE, WORDS", if the cluster says no.
 */
MUST_CHECK enum status cluster_edit(
    struct ctl *ctl, cluster_editor *edit, void *context, struct err *err);

/* For a patch that does not depend on the configuration. `etag` is NULL, or else the version that
 * the user has seen. `code` may be NULL, and becomes that of the answer, or 0. */
MUST_CHECK enum status cluster_patch(
    struct ctl *ctl, const struct node *patch, const char *etag, long *code, struct err *err);

/* The request of cluster_patch(), for a caller that shows a long refusal whole. */
struct ctl_request cluster_patch_request(const struct node *patch, const char *etag);

/* REFUSED if the node that answers has no status of a member. */
MUST_CHECK enum status cluster_check_heard(struct ctl *ctl, bool with_witnesses, struct err *err);

/* --- The pause --- */

#define CLUSTER_NOTE_KEY "pgbaton_operation"

/* The note of an operation in the configuration. It ends with its pause. */
struct cluster_note {
    const char *kind;       /* "restore" */
    const char *node;       /* The member on which it runs. */
    const char *back;       /* The words that go back: "restore --undo". */
    bool spares_bare_pause; /* cluster_release() leaves a pause that has no note. */
};

/* Begins or ends a pause of no operation. Patroni understands this too. */
MUST_CHECK enum status cluster_set_pause(struct ctl *ctl, bool pause, struct err *err);

/* Waits some seconds until all members of `cluster` have followed. The error names the others. */
MUST_CHECK enum status cluster_await_pause(
    struct ctl *ctl, const struct node *cluster, bool pause, struct err *err);

/* REFUSED, with the ways on and back, if `config` has the note of another operation than `own`.
 * `own` may be NULL. */
MUST_CHECK enum status cluster_check_free(
    const struct node *config, const struct cluster_note *own, struct err *err);

/* Pauses the cluster and notes the operation, in one write. It can be repeated, and refuses as
 * cluster_check_free() does. */
MUST_CHECK enum status cluster_hold(
    struct ctl *ctl, const struct cluster_note *note, struct err *err);

/*
 * Removes the note, and with `resumes` the pause too. The note of another operation stays, with its
 * pause. A NULL as `own`, or as its node, matches any. An operation that is to leave the operator's
 * own pause keeps in its journal whether there was one.
 */
MUST_CHECK enum status cluster_release(
    struct ctl *ctl, const struct cluster_note *own, bool resumes, struct err *err);

/* The number by which the annotation of a backup names this cluster. */
MUST_CHECK enum status cluster_read_number(struct ctl *ctl, uint32_t *cluster, struct err *err);

#endif
