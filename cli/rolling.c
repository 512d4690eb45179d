#include "cli/rolling.h"

#include <stdio.h>

#include "base/clock_sys.h"
#include "base/name.h"
#include "base/time.h"
#include "cli/kit/await.h"
#include "cli/member.h"
#include "cli/switching_sys.h"
#include "cli/waiting.h"

#define POLL_MS    500
#define STILL_MS   300000 /* It may have much WAL to replay first, so only standstill counts. */
#define NAMES_SIZE 2048

/* A replica whose replay hangs goes first, because it cannot stand in for another one. */
static int turn_of(const struct node *member)
{
    return member_is_leader(member) ? 2 : member_replay_hangs(member) ? 0 : 1;
}

/* The replicas in their order, and then the leader. A witness has nothing to restart, and says so
 * only if it alone is asked. */
static void order(const struct selection *selection, struct selection *ordered)
{
    ordered->count = 0;
    for (int turn = 0; turn <= 2; turn++) {
        for (uint32_t i = 0; i < selection->count; i++) {
            if (turn_of(selection->members[i]) == turn &&
                (selection->count == 1 || !member_is_witness(selection->members[i]))) {
                ordered->members[ordered->count++] = selection->members[i];
            }
        }
    }
}

struct own_status {
    bool streams;
    bool is_primary;
    bool is_restart_pending;
};

/* Asks the member itself, because it knows first. All is false if it does not answer. */
static struct own_status ask_member(struct ctl *ctl, const struct node *member)
{
    const struct tree before = ctl->tree;
    struct own_status own = {.streams = false};
    struct node *status = NULL;
    struct err err;

    if (ctl_get_from(ctl, member, "/patroni", &status, &err) == STATUS_OK) {
        own.streams = text_equal(member_field(status, "replication_state"), "streaming");
        own.is_primary = text_equal(member_field(status, "role"), "primary") &&
                         text_equal(member_field(status, "state"), "running");
        own.is_restart_pending = member_flag(status, "pending_restart");
    }
    ctl->tree = before;
    return own;
}

bool rolling_streams(struct ctl *ctl, const struct node *member)
{
    return ask_member(ctl, member).streams;
}

/* A replica may take over in a failover meanwhile, and then it never streams. That is as good,
 * but the leader that we have switched over must become a replica. */
static int wait_until_it_is_back(struct ctl *ctl, const struct node *member, bool *pending)
{
    struct await await = await_begin(NULL, AWAIT_FOR_EVER, POLL_MS);
    struct waiting waiting;
    struct own_status own = ask_member(ctl, member);

    waiting_begin(&waiting, ctl, member);
    while (!own.streams && !(own.is_primary && !member_is_leader(member))) {
        if (time_since(clock_boot_ms(), waiting.moved_ms) >= STILL_MS || !await_more(&await)) {
            (void)printf(
                "Failed: member %s has not resumed streaming from the primary since its restart\n",
                member_field(member, "name"));
            return CTL_FAILED;
        }
        waiting_tell(&waiting);
        own = ask_member(ctl, member);
    }
    *pending = own.is_restart_pending;
    return CTL_OK;
}

/* A replica that did not stream before the restart is not waited for. */
static int wait_for_replica(struct ctl *ctl, const struct node *member, bool *pending)
{
    *pending = false;
    return text_equal(member_field(member, "state"), "streaming")
               ? wait_until_it_is_back(ctl, member, pending)
               : CTL_OK;
}

static int stop_at(const struct selection *selection, uint32_t failed)
{
    struct selection rest = {.count = 0};
    char names[NAMES_SIZE];
    struct text text;

    for (uint32_t i = failed + 1; i < selection->count; i++) {
        rest.members[rest.count++] = selection->members[i];
    }
    if (rest.count == 0) {
        return CTL_FAILED;
    }
    text_init(&text, names, sizeof names);
    select_names(&rest, &text);
    return ctl_error(
        "stopped after the first failure; these members were not restarted: %s", names);
}

static int restart_one(struct ctl *ctl, const struct node *member, const struct each_call *call)
{
    struct each_call told = *call;
    struct waiting waiting;

    waiting_begin(&waiting, ctl, member);
    told.request.waiting = waiting_tell;
    told.request.owner = &waiting;
    return each_send_one(ctl, member, &told);
}

/* It restarts the leader, too, because a primary never becomes a replica without a restart. */
static int switch_over(struct ctl *ctl, const struct node *leader)
{
    static const struct each_meaning meanings[] = {
        {200, true, "switchover and restart on member", ANSWER_PLAIN},
    };
    struct node *body = tree_map(&ctl->tree);
    struct each_call call = {
        .request =
            {.method = "POST", .path = "/switchover", .body = body, .timeout_ms = CTL_WAIT_MS},
        .action = "switchover",
        .meanings = meanings,
        .meaning_count = ARRAY_SIZE(meanings),
    };
    struct switching switching;
    bool pending;
    int status;

    ctl_put_text(ctl, body, "leader", member_field(leader, "name"));
    ctl_put_true(ctl, body, "prewarm");
    if (tree_full(&ctl->tree)) {
        return ctl_error("out of memory");
    }
    switching_begin(&switching, ctl, &call.request);
    status = each_send_about(ctl, leader, &call);
    switching_end();
    if (status != CTL_OK || wait_until_it_is_back(ctl, leader, &pending) != CTL_OK) {
        return CTL_FAILED;
    }
    return pending
               ? ctl_error("a restart is still pending: replicas can use a lower value only after "
                           "the primary does, so a switchover does not help; run `" CTL_NAME
                           " restart --pending` without --switchover")
               : CTL_OK;
}

static int restart_all(
    struct ctl *ctl, const struct selection *selection, const struct each_call *call,
    const struct long_work_defer *defer, bool switches_over)
{
    bool pending;

    for (uint32_t i = 0; i < selection->count; i++) {
        const struct node *member = selection->members[i];
        int status = long_work_await(ctl, member_field(member, "name"), defer);

        if (status == CTL_OK) {
            status = switches_over && member_is_leader(member) ? switch_over(ctl, member)
                                                               : restart_one(ctl, member, call);
        }
        if (status != CTL_OK ||
            (i + 1 < selection->count && wait_for_replica(ctl, member, &pending) != CTL_OK)) {
            return stop_at(selection, i);
        }
    }
    return CTL_OK;
}

/* The replicas whose restart is still pending, now that the leader has its new settings. */
static int find_pending(struct ctl *ctl, const struct selection *selection, struct selection *again)
{
    again->count = 0;
    for (uint32_t i = 0; i + 1 < selection->count; i++) {
        bool pending;

        if (wait_for_replica(ctl, selection->members[i], &pending) != CTL_OK) {
            return CTL_FAILED;
        }
        /* One that was not waited for may stream by now. */
        if (!text_equal(member_field(selection->members[i], "state"), "streaming")) {
            pending = ask_member(ctl, selection->members[i]).is_restart_pending;
        }
        if (pending) {
            again->members[again->count++] = selection->members[i];
        }
    }
    return CTL_OK;
}

/* A standby leader is a replica, too. */
static bool waits_for_other_site(struct ctl *ctl, const struct node *leader)
{
    return text_equal(member_field(leader, "role"), "standby_leader") &&
           ask_member(ctl, leader).is_restart_pending;
}

int rolling_send(
    struct ctl *ctl, const struct selection *selection, const struct each_call *call,
    const struct long_work_defer *defer)
{
    struct selection ordered;
    struct selection again;
    char names[NAMES_SIZE];
    struct text text;
    int status;

    order(selection, &ordered);
    status = restart_all(ctl, &ordered, call, defer, false);
    if (status != CTL_OK || ordered.count < 2 ||
        !member_is_leader(ordered.members[ordered.count - 1])) {
        return status;
    }
    if (waits_for_other_site(ctl, ordered.members[ordered.count - 1])) {
        return ctl_error(
            "a restart is still pending: a standby cluster can use a lower value only after the "
            "other cluster's primary does; restart that cluster with this value first");
    }
    status = find_pending(ctl, &ordered, &again);
    if (status != CTL_OK || again.count == 0) {
        return status;
    }
    text_init(&text, names, sizeof names);
    select_names(&again, &text);
    (void)printf(
        "Restarting these replicas again, because they could not use a lower value before the "
        "primary did: %s\n",
        names);
    return restart_all(ctl, &again, call, defer, false);
}

static int check_replicas(const struct node *cluster)
{
    const struct node *members = tree_child(cluster, "members");
    const struct node *member = members == NULL ? NULL : members->first;
    char reasons[NAMES_SIZE];
    struct text text;
    bool can_switch = false;

    text_init(&text, reasons, sizeof reasons);
    for (; member != NULL; member = member->next) {
        const char *name = member_field(member, "name");
        const char *why = member_why_no_candidate(member);

        if (!member_has_role(member, "replica")) {
            continue;
        }
        if (!text_equal(member_field(member, "state"), "streaming")) {
            return ctl_error(
                "member \"%s\" is not streaming from the primary, so a restart could leave the "
                "cluster without a replica; `" CTL_NAME " list` shows how to fix it",
                name);
        }
        can_switch = can_switch || why[0] == '\0';
        text_addf(&text, "%s\"%s\" %s", text.length == 0 ? "" : "; ", name, why);
    }
    if (!can_switch) {
        return ctl_error(
            "no member can take over: %s", text.length == 0 ? "there is no replica" : reasons);
    }
    return CTL_OK;
}

int rolling_switch_over(
    struct ctl *ctl, const struct node *cluster, const struct selection *selection,
    const struct each_call *call, const struct long_work_defer *defer)
{
    struct selection ordered;

    order(selection, &ordered);
    return check_replicas(cluster) == CTL_OK ? restart_all(ctl, &ordered, call, defer, true)
                                             : CTL_FAILED;
}
