#include "cli/kit/cluster.h"

#include <stdlib.h>
#include <string.h>

#include "base/name.h"
#include "cli/kit/await.h"
#include "cli/member.h"

#define EDIT_MS  10000 /* The node that answers may not have the newest configuration yet. */
#define PAUSE_MS 11000 /* Members hear of it within a second, unless they are cut off. */
#define POLL_MS  200

long cluster_health(struct ctl *ctl, const struct node *member, const char *path)
{
    char base[NODES_URL_SIZE];

    return nodes_base(member_field(member, "api_url"), "http", "8008", base)
               ? ctl_health(ctl, base, path)
               : 0;
}

static enum status send_request(
    struct ctl *ctl, const struct node *member, const struct ctl_request *request, long *code,
    struct err *err)
{
    struct client_answer answer = {0};
    enum status status = tree_full(&ctl->tree) ? ERR(err, FULL, "out of memory")
                         : member == NULL      ? ctl_send(ctl, request, &answer, err)
                                               : ctl_send_to(ctl, member, request, &answer, err);

    if (code != NULL) {
        *code = status == STATUS_OK ? answer.code : 0;
    }
    if (status == STATUS_OK && answer.code != 200) {
        status = ERR(err, REFUSED, "%ld, %s", answer.code, ctl_answer_text(&answer));
    }
    client_answer_deinit(&answer);
    return status;
}

enum status cluster_post(
    struct ctl *ctl, const struct node *member, const char *path, const struct node *body,
    uint64_t timeout_ms, struct err *err)
{
    const struct ctl_request request = {
        .method = "POST", .path = path, .body = body, .timeout_ms = timeout_ms};

    return send_request(ctl, member, &request, NULL, err);
}

enum status cluster_reinit(struct ctl *ctl, const struct node *member, struct err *err)
{
    struct await await = await_begin(NULL, PAUSE_MS, POLL_MS);
    struct node *body = tree_map(&ctl->tree);
    const struct ctl_request request = {
        .method = "POST", .path = "/reinitialize", .body = body, .timeout_ms = CTL_ACTION_MS};
    enum status status;
    long code = 0;

    ctl_put_true(ctl, body, "force");
    ctl_put_true(ctl, body, "from_leader");
    do {
        status = send_request(ctl, member, &request, &code, err);
    } while (code == 503 && await_more(&await));
    return status;
}

struct ctl_request cluster_patch_request(const struct node *patch, const char *etag)
{
    return (struct ctl_request){
        .method = "PATCH",
        .path = "/config",
        .body = patch,
        .if_match = etag,
        .timeout_ms = CTL_ACTION_MS};
}

enum status cluster_patch(
    struct ctl *ctl, const struct node *patch, const char *etag, long *code, struct err *err)
{
    const struct ctl_request request = cluster_patch_request(patch, etag);

    return send_request(ctl, NULL, &request, code, err);
}

enum status cluster_edit(struct ctl *ctl, cluster_editor *edit, void *context, struct err *err)
{
    struct await await = await_begin(NULL, EDIT_MS, POLL_MS);
    enum status status;
    long code = 0;

    do {
        char etag[CLIENT_ETAG_SIZE] = "";
        struct node *patch = tree_map(&ctl->tree);
        struct node *config = NULL;

        if (patch == NULL) {
            return ERR(err, FULL, "out of memory");
        }
        if (ctl_get(ctl, "/config", &config, etag, err) != STATUS_OK ||
            edit(ctl, config, patch, context, err) != STATUS_OK) {
            return err->status;
        }
        status = patch->count == 0 && !tree_full(&ctl->tree)
                     ? STATUS_OK
                     : cluster_patch(ctl, patch, etag, &code, err);
    } while (status != STATUS_OK && (code == 409 || code == 412 || code == 503) &&
             await_more(&await));
    return status;
}

enum status cluster_check_heard(struct ctl *ctl, bool with_witnesses, struct err *err)
{
    struct node *state = NULL;
    const enum status status = ctl_get(ctl, "/state", &state, NULL, err);

    for (const struct node *at = member_first(state, "members"); at != NULL; at = at->next) {
        if ((with_witnesses || !member_flag(at, "witness")) &&
            member_field(at, "version")[0] == '\0') {
            return ERR(
                err, REFUSED, "%s is not responding; start it, or remove it from the cluster",
                member_field(at, "name"));
        }
    }
    return status;
}

/* --- The pause --- */

static void put_null(struct ctl *ctl, struct node *patch, const char *key)
{
    tree_put(&ctl->tree, patch, key, tree_scalar(&ctl->tree, NODE_NULL, ""));
}

enum status cluster_set_pause(struct ctl *ctl, bool pause, struct err *err)
{
    struct node *patch = tree_map(&ctl->tree);

    (pause ? ctl_put_true : put_null)(ctl, patch, "pause");
    return cluster_patch(ctl, patch, NULL, NULL, err);
}

enum status cluster_await_pause(
    struct ctl *ctl, const struct node *cluster, bool pause, struct err *err)
{
    struct await await = await_begin(ctl, PAUSE_MS, POLL_MS);
    char names[1024];
    struct text behind;

    do {
        text_init(&behind, names, sizeof names);
        for (const struct node *at = member_first(cluster, "members"); at != NULL; at = at->next) {
            const char *comma = behind.length == 0 ? "" : ", ";
            struct node *status = NULL;

            if (ctl_get_from(ctl, at, "/patroni", &status, err) != STATUS_OK) {
                text_addf(&behind, "%s%s (%s)", comma, member_field(at, "name"), err->text);
            } else if (member_flag(status, "pause") != pause) {
                text_addf(&behind, "%s%s", comma, member_field(at, "name"));
            }
        }
    } while (behind.length > 0 && await_more(&await));
    return behind.length == 0 ? STATUS_OK
                              : ERR(err, TIMEOUT, "these members have not %s yet: %s",
                                    pause ? "paused" : "resumed", names);
}

/* NULL if there is none, or if it is that of `own`. */
static const struct node *find_other_note(const struct node *config, const struct cluster_note *own)
{
    const struct node *note = tree_get(config, CLUSTER_NOTE_KEY);
    const bool is_own = own != NULL && text_equal(member_field(note, "kind"), own->kind) &&
                        (own->node == NULL || text_equal(member_field(note, "node"), own->node));

    return member_flag(config, "pause") && member_field(note, "kind")[0] != '\0' && !is_own ? note
                                                                                            : NULL;
}

enum status cluster_check_free(
    const struct node *config, const struct cluster_note *own, struct err *err)
{
    const struct node *note = find_other_note(config, own);
    const char *kind = member_field(note, "kind");

    if (note == NULL) {
        return STATUS_OK;
    }
    return ERR(
        err, REFUSED,
        "`%s` on %s paused the cluster, and has not finished. To continue, run the same command "
        "there again. To roll back, run %s: sudo " CTL_NAME
        " %s. If that node is lost, use `failover`. `resume --force` ends the pause regardless",
        kind, member_field(note, "node"), text_equal(kind, "upgrade") ? "on every node" : "there",
        member_field(note, "back"));
}

struct holding {
    const struct cluster_note *own;
    bool resumes;
};

static enum status edit_to_hold(
    struct ctl *ctl, const struct node *config, struct node *patch, void *context, struct err *err)
{
    const struct cluster_note *own = ((const struct holding *)context)->own;
    struct node *note = tree_map(&ctl->tree);

    ctl_put_text(ctl, note, "kind", own->kind);
    ctl_put_text(ctl, note, "node", own->node);
    ctl_put_text(ctl, note, "back", own->back);
    tree_put(&ctl->tree, patch, CLUSTER_NOTE_KEY, note);
    ctl_put_true(ctl, patch, "pause");
    return cluster_check_free(config, own, err);
}

enum status cluster_hold(struct ctl *ctl, const struct cluster_note *note, struct err *err)
{
    return cluster_edit(ctl, edit_to_hold, &(struct holding){.own = note}, err);
}

static enum status edit_to_release(
    struct ctl *ctl, const struct node *config, struct node *patch, void *context, struct err *err)
{
    const struct holding *holding = context;
    const bool has_note = tree_child(config, CLUSTER_NOTE_KEY) != NULL;

    (void)err;
    if (holding->own != NULL && find_other_note(config, holding->own) != NULL) {
        return STATUS_OK;
    }
    /* An operation always sends its patch, so that If-Match finds a configuration that is old. */
    if (has_note || holding->own != NULL) {
        put_null(ctl, patch, CLUSTER_NOTE_KEY);
    }
    if (holding->resumes &&
        (has_note || holding->own == NULL || !holding->own->spares_bare_pause)) {
        put_null(ctl, patch, "pause");
    }
    return STATUS_OK;
}

enum status cluster_release(
    struct ctl *ctl, const struct cluster_note *own, bool resumes, struct err *err)
{
    return cluster_edit(ctl, edit_to_release, &(struct holding){own, resumes}, err);
}

enum status cluster_read_number(struct ctl *ctl, uint32_t *cluster, struct err *err)
{
    struct node *state = NULL;

    if (ctl_get(ctl, "/state", &state, NULL, err) != STATUS_OK) {
        return err->status;
    }
    *cluster =
        (uint32_t)(strtoull(member_field(tree_child(state, "raft"), "cluster_id"), NULL, 16) >> 32);
    return STATUS_OK;
}
