#include "cli/secrets/turns.h"

#include <stdio.h>
#include <string.h>

#include "cli/kit/await.h"
#include "cli/member.h"
#include "conf/tree_json.h"

#define POLL_MS 400
#define KIND    "secrets rotate" /* Other commands hand out other things at the same port. */
#define HELP    "If the command on that node has exited, run it again."

/* --- The host --- */

static enum status write_order(
    const struct rotation *rotation, uint32_t step, size_t secret_count, const char **order,
    struct err *err)
{
    struct ctl *ctl = rotation->secrets.ctl;
    struct node *root = tree_map(&ctl->tree);
    struct node *changes = tree_map(&ctl->tree);
    struct text text = ctl->text;

    for (size_t id = 0; id < secret_count; id++) {
        const struct secret_change *change = &rotation->secrets.changes[id];
        struct node *pair = tree_map(&ctl->tree);

        if (pair == NULL) {
            return ERR(err, FULL, "out of memory");
        }
        if (change->fresh != NULL) {
            ctl_put_text(ctl, pair, "old", change->old);
            ctl_put_text(ctl, pair, "new", change->fresh);
            tree_put(&ctl->tree, changes, secret_kinds[id].name, pair);
        }
    }
    ctl_put_text(ctl, root, "kind", KIND);
    ctl_put_text(ctl, root, "step", rotation->operation.kind->steps(rotation)[step].name);
    tree_put(&ctl->tree, root, "changes", changes);
    tree_put(&ctl->tree, root, "addresses", tree_copy(&ctl->tree, rotation->addresses));
    if (tree_json_print(root, 0, &text, err) != STATUS_OK) {
        return err->status;
    }
    *order = tree_text(&ctl->tree, text.data);
    return tree_full(&ctl->tree) ? ERR(err, FULL, "out of memory") : STATUS_OK;
}

/* A standby cluster has only the roles in common with this one. */
static enum status order_guest(struct rotation *rotation, uint32_t guest, struct err *err)
{
    return write_order(
        rotation, rotation->operation.at,
        guest < rotation->own_guests ? SECRET_COUNT : SECRET_ROLES,
        &rotation->meeting.guests[guest].text, err);
}

static enum status meet_one(const struct meeting *all, uint32_t index, struct err *err)
{
    const struct handout_item *guest = &all->guests[index];
    struct meeting one = {0};

    text_copy_cut(one.code, sizeof one.code, all->code);
    text_copy_cut(one.address, sizeof one.address, all->address);
    meeting_add(&one, guest->name, guest->address, guest->text);
    return meeting_repeat(&one, MEETING_MS, HELP, err);
}

enum status turns_lead(struct rotation *rotation, enum turns_pace pace, struct err *err)
{
    static const struct meeting_call call = {
        .command = KIND " --from",
        .remark = "Leave each command running. Nothing changes until all nodes are ready.\n"
                  "Keep the code secret: it gives access to the new passwords.\n",
        .arrived = "is ready",
    };
    struct meeting *meeting = &rotation->meeting;

    for (uint32_t i = 0; i < meeting->count; i++) {
        if (order_guest(rotation, i, err) != STATUS_OK ||
            (pace == TURNS_ONE_BY_ONE && meet_one(meeting, i, err) != STATUS_OK)) {
            return err->status;
        }
    }
    if (pace == TURNS_FIRST) {
        return meeting_open(meeting, &call, err);
    }
    return pace == TURNS_TOGETHER ? meeting_repeat(meeting, MEETING_MS, HELP, err) : STATUS_OK;
}

/* --- A guest --- */

struct call {
    struct rotation *rotation;
    bool is_done;  /* This guest has taken the step that is under way. */
    bool is_asked; /* The host asks for that step, or for a later one. */
    bool is_wrong;
};

static enum status read_order(void *owner, char *text, struct err *err)
{
    struct call *call = owner;
    struct rotation *rotation = call->rotation;
    struct node *order = NULL;
    uint32_t step;

    call->is_wrong = true;
    if (tree_json_parse(&rotation->secrets.ctl->tree, text, strlen(text), &order, err) !=
            STATUS_OK ||
        !text_equal(member_field(order, "kind"), KIND) ||
        member_first(order, "addresses") == NULL) {
        return ERR(err, REFUSED, "that machine is running a different command, not `" KIND "`");
    }
    step = operation_index(&rotation->operation, member_field(order, "step"));
    if (rotation->operation.kind->steps(rotation)[step].name == NULL) {
        return ERR(err, REFUSED, "that machine runs a different release; upgrade all nodes first");
    }
    if (rotation->order == NULL) {
        rotation->order = order;
        rotation->addresses = tree_child_mutable(order, "addresses");
    } else if (!tree_equal(tree_child(order, "changes"), tree_child(rotation->order, "changes"))) {
        return ERR(err, REFUSED, "the first node started over; run this command again");
    }
    call->is_wrong = false;
    call->is_asked = step >= rotation->operation.at;
    if (call->is_asked && !call->is_done) {
        return ERR(err, REFUSED, "this node has not completed the step yet");
    }
    return STATUS_OK;
}

/* The host refuses a guest while it is the turn of another one. */
static enum status visit_host(struct rotation *rotation, bool is_done, struct err *err)
{
    struct await await = await_begin(NULL, MEETING_MS, POLL_MS);
    struct meeting *meeting = &rotation->meeting;

    if (meeting_ask_code(meeting, err) != STATUS_OK) {
        return err->status;
    }
    do {
        struct call call = {.rotation = rotation, .is_done = is_done};
        const enum status status = meeting_visit(meeting, read_order, &call, err);

        if (call.is_asked && (!is_done || status == STATUS_OK)) {
            return STATUS_OK;
        }
        if (call.is_wrong || status == STATUS_INVALID ||
            (status == STATUS_REFUSED && rotation->order == NULL &&
             strstr(err->text, HANDOUT_WRONG_CODE) != NULL)) {
            return status;
        }
        if (status == STATUS_OK) {
            await_extend(&await);
        } else if (rotation->order == NULL) {
            await_tell(&await, "Waiting for `" KIND "` on %s.", err->text);
        } else {
            await_tell(
                &await,
                "Waiting for %s. If the command on that node has exited, start again on all nodes.",
                meeting->from);
        }
    } while (await_more(&await));
    return ERR(
        err, TIMEOUT,
        "%s did not request the next step from this node; run the same commands again on all nodes",
        meeting->from);
}

enum status turns_await(struct rotation *rotation, struct err *err)
{
    return visit_host(rotation, false, err);
}

enum status turns_finish(struct rotation *rotation, struct err *err)
{
    return visit_host(rotation, true, err);
}

struct secret_change turns_change(const struct rotation *rotation, size_t id)
{
    const struct node *pair =
        tree_child(tree_child(rotation->order, "changes"), secret_kinds[id].name);

    return (struct secret_change){
        .old = node_text(tree_child(pair, "old")), .fresh = node_text(tree_child(pair, "new"))};
}
