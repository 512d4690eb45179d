#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/name.h"
#include "base/prng.h"
#include "base/time.h"
#include "cli/act/restart.h"
#include "cli/act/switchover.h"
#include "cli/duration.h"
#include "cli/each.h"
#include "cli/kit/await.h"
#include "cli/member.h"
#include "cli/options_sys.h"
#include "cli/output/show.h"
#include "cli/prompt_sys.h"
#include "cli/rolling.h"
#include "cli/schedule.h"
#include "cli/told_findings.h"
#include "conf/at_start.h"
#include "conf/value.h"

#define QUESTION_SIZE 2048
#define LOOK_MS       1000
#define QUIET_LOOKS   2
#define RELOAD_MS     60000 /* A daemon first tries new parameters, and much memory takes long. */
#define UPDATE_MS     30000 /* A daemon finds out in this time that its replica needs a restart. */

/* Members that need no restart are left out now; a scheduled one looks again when it is due. */
static void keep_pending(struct selection *selection)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < selection->count; i++) {
        bool pending = false;

        if (node_bool(tree_child(selection->members[i], "pending_restart"), &pending) && pending) {
            selection->members[kept++] = selection->members[i];
        }
    }
    selection->count = kept;
}

static void keep_any(struct selection *selection)
{
    struct prng prng;

    prng_init(&prng, clock_random_u64());
    selection->members[0] = selection->members[prng_between(&prng, 0, selection->count - 1)];
    selection->count = 1;
}

/* Nothing to restart is no failure: playbooks call it with --pending after each change. */
static void narrow(const struct restart *restart, struct selection *selection)
{
    if (restart->pending && restart->scheduled_at[0] == '\0') {
        keep_pending(selection);
    }
    if (selection->count == 0) {
        (void)printf("No member has a pending restart\n");
    } else if (restart->any) {
        keep_any(selection);
    }
}

static void warn_of_operation(const struct node *cluster, const struct selection *selection)
{
    struct finding operation;

    for (uint32_t i = 0; i < selection->count; i++) {
        if (member_is_leader(selection->members[i]) && told_operation(cluster, &operation)) {
            (void)printf(
                "Warning: %s. A restart can open %s for writes, which may be lost when the %s "
                "continues or is rolled back. Instead, %s.\n",
                operation.text, member_field(selection->members[i], "name"), operation.subject,
                operation.remedy);
        }
    }
}

static int confirm(const struct restart *restart, const struct selection *selection)
{
    const bool later = restart->scheduled_at[0] != '\0';
    char question[QUESTION_SIZE];
    struct text text;

    if (restart->force) {
        return CTL_OK;
    }
    text_init(&text, question, sizeof question);
    text_add(&text, "Are you sure you want to ");
    text_add(&text, later ? "schedule restart of members " : "restart members ");
    select_names(selection, &text);
    if (later) {
        text_addf(&text, " at %s", restart->scheduled_at);
    }
    if (later && restart->pending) {
        text_add(&text, ", if a restart is pending at that time");
    }
    text_add(&text, "?");
    return prompt_confirm(question) ? CTL_OK : CTL_FAILED;
}

/* "" stands for any version. */
static bool is_version(const char *typed)
{
    const char *dot = strchr(typed, '.');

    return typed[0] == '\0' || (dot != NULL && dot != typed && dot[1] != '\0' &&
                                strspn(typed, "0123456789.") == strlen(typed));
}

/* A switchover has no such conditions. */
static int check_options(const struct restart *restart)
{
    return restart->switches_over && (restart->scheduled != NULL || restart->version != NULL)
               ? ctl_error("--switchover cannot be used with --scheduled or --pg-version")
               : CTL_OK;
}

static int ask_version(struct restart *restart)
{
    if (restart->version != NULL && !is_version(restart->version)) {
        return ctl_error(
            "\"%s\" is not a valid version; specify one such as 16.4", restart->version);
    }
    if (restart->version != NULL || restart->force || restart->switches_over) {
        return CTL_OK;
    }
    for (;;) {
        if (!prompt_text(
                "Restart only where the PostgreSQL version is below (e.g. 16.4)", "",
                restart->version_answer, sizeof restart->version_answer)) {
            return CTL_FAILED;
        }
        restart->version = restart->version_answer;
        if (is_version(restart->version)) {
            return CTL_OK;
        }
        (void)ctl_error(
            "\"%s\" is not a valid version; specify one such as 16.4", restart->version);
    }
}

static int ask_time(struct restart *restart)
{
    if (restart->scheduled != NULL) {
        return schedule_parse(restart->scheduled, restart->scheduled_at);
    }
    return restart->force || restart->switches_over || restart->defer.typed != NULL
               ? CTL_OK
               : schedule_ask("restart", restart->scheduled_at);
}

/* The limit that the primary is to lower, and that its replicas cannot lower before; NULL: none. */
static const char *find_lowered_limit(const struct node *leader)
{
    const struct node *reasons = tree_child(leader, "pending_restart_reason");

    if (reasons == NULL || reasons->kind != NODE_MAP || member_has_role(leader, "standby-leader")) {
        return NULL;
    }
    for (const struct node *at = reasons->first; at != NULL; at = at->next) {
        const long before = strtol(member_field(at, "old_value"), NULL, 10);
        const long wanted = strtol(member_field(at, "new_value"), NULL, 10);

        if (at_start_follows_primary(at->key) && wanted < before) {
            return at->key;
        }
    }
    return NULL;
}

static int check_switchover_helps(const struct restart *restart, const struct selection *selection)
{
    for (uint32_t i = 0; i < selection->count && restart->pending && restart->switches_over; i++) {
        const struct node *member = selection->members[i];
        const char *limit = member_is_leader(member) ? find_lowered_limit(member) : NULL;

        if (limit != NULL) {
            return ctl_error(
                "nothing was restarted: replicas can use a lower %s only after the primary does, "
                "so a switchover does not help. Run `" CTL_NAME
                " restart --pending` without --switchover",
                limit);
        }
    }
    return CTL_OK;
}

/* A restart that is scheduled meets other backups and other work. */
static void warn_of_stop(
    const struct restart *restart, const struct node *cluster, const struct selection *selection)
{
    for (uint32_t i = 0; i < selection->count && restart->scheduled_at[0] == '\0'; i++) {
        if (member_is_leader(selection->members[i]) && !restart->force) {
            switchover_warn_of_backup(cluster);
        }
        if (restart->defer.typed == NULL) {
            long_work_warn(selection->members[i], !restart->force);
        }
    }
}

/* In the order in which users know the questions. The selection may be empty afterwards. */
static int prepare(struct restart *restart, const struct node *cluster, struct selection *selection)
{
    int status = check_options(restart);
    bool paused = false;

    status = status != CTL_OK ? status : ask_time(restart);
    if (status != CTL_OK) {
        return status;
    }
    narrow(restart, selection);
    if (selection->count == 0) {
        return CTL_OK;
    }
    if (check_switchover_helps(restart, selection) != CTL_OK) {
        return CTL_FAILED;
    }
    warn_of_operation(cluster, selection);
    warn_of_stop(restart, cluster, selection);
    status = confirm(restart, selection);
    status = status != CTL_OK ? status : ask_version(restart);
    if (status == CTL_OK && restart->scheduled_at[0] != '\0' &&
        node_bool(tree_child(cluster, "pause"), &paused) && paused) {
        return ctl_error("Can't schedule restart in the paused state");
    }
    return status;
}

/* The API takes only PostgreSQL's units, and refuses what is no duration. */
static void put_timeout(struct ctl *ctl, struct node *body, const char *typed)
{
    char plain[32];
    int64_t unused;
    uint64_t ms;

    if (!value_seconds(typed, &unused) && duration_parse(typed, &ms)) {
        text_print(plain, sizeof plain, "%llums", (unsigned long long)ms);
        typed = plain;
    }
    ctl_put_text(ctl, body, "timeout", typed);
}

static struct node *make_body(struct ctl *ctl, const struct restart *restart)
{
    struct node *body = tree_map(&ctl->tree);

    /* Only what was asked for: the presence of a field alone has a meaning. */
    if (restart->pending) {
        ctl_put_true(ctl, body, "restart_pending");
    }
    if (restart->version != NULL && restart->version[0] != '\0') {
        ctl_put_text(ctl, body, "postgres_version", restart->version);
    }
    if (restart->timeout != NULL) {
        put_timeout(ctl, body, restart->timeout);
    }
    if (restart->scheduled_at[0] != '\0') {
        ctl_put_text(ctl, body, "schedule", restart->scheduled_at);
    }
    return body;
}

/* With --force a restart that is scheduled already makes room for the new one. */
static int make_room(struct ctl *ctl, const struct selection *selection)
{
    static const struct each_meaning meanings[] = {
        {200, true, "flush scheduled restart for member",       ANSWER_PLAIN},
        {404, true, "no scheduled restart any more for member", ANSWER_PLAIN},
    };
    const struct each_call call = {
        .request = {.method = "DELETE", .path = "/restart", .timeout_ms = CTL_ACTION_MS},
        .action = "flush scheduled restart",
        .meanings = meanings,
        .meaning_count = ARRAY_SIZE(meanings),
    };
    struct selection scheduled = {.count = 0};

    for (uint32_t i = 0; i < selection->count; i++) {
        if (tree_get(selection->members[i], "scheduled_restart") != NULL) {
            scheduled.members[scheduled.count++] = selection->members[i];
        }
    }
    return each_send(ctl, &scheduled, &call);
}

static int send_restart(
    struct ctl *ctl, const struct restart *restart, const struct node *cluster,
    const struct selection *selection)
{
    static const struct each_meaning meanings[] = {
        {200, true,  "restart on member",                                ANSWER_PLAIN      },
        {202, true,  "restart scheduled on member",                      ANSWER_PLAIN      },
        {409, false, "another restart is already scheduled on member",   ANSWER_PLAIN      },
        {503, true,  "no restart for this PostgreSQL version on member", ANSWER_NOT_LOWER  },
        {503, true,  "no restart is pending on member",                  ANSWER_NOT_PENDING},
    };
    const struct each_call call = {
        .request =
            {
                      .method = "POST",
                      .path = "/restart",
                      .body = make_body(ctl, restart),
                      .timeout_ms = CTL_WAIT_MS,
                      },
        .action = "restart",
        .meanings = meanings,
        .meaning_count = ARRAY_SIZE(meanings),
    };
    int status = CTL_OK;

    if (tree_full(&ctl->tree)) {
        return ctl_error("out of memory");
    }
    if (restart->force && restart->scheduled_at[0] != '\0') {
        status = make_room(ctl, selection);
    }
    if (status != CTL_OK) {
        return status;
    }
    if (restart->switches_over) {
        return rolling_switch_over(ctl, cluster, selection, &call, &restart->defer);
    }
    return restart->scheduled_at[0] != '\0' ? each_send(ctl, selection, &call)
                                            : rolling_send(ctl, selection, &call, &restart->defer);
}

static uint32_t count_with(const struct node *cluster, const char *flag)
{
    const struct node *members = tree_child(cluster, "members");
    uint32_t count = 0;

    for (const struct node *at = members == NULL ? NULL : members->first; at != NULL;
         at = at->next) {
        count += member_flag(at, flag);
    }
    return count;
}

/* Scripts run this right after edit-config or reload. The members find out one by one that they
 * need a restart, and one that is left out would keep the old value without a word. */
static int wait_for_pending(struct ctl *ctl, struct node **cluster)
{
    struct await await = await_begin(NULL, AWAIT_FOR_EVER, LOOK_MS);
    const uint64_t begun_ms = clock_boot_ms();
    uint32_t most = count_with(*cluster, "pending_restart");

    for (uint32_t quiet = 0; quiet < QUIET_LOOKS; quiet++) {
        struct err err;

        if (!await_more(&await)) {
            return CTL_FAILED;
        }
        if (ctl_get(ctl, "/cluster", cluster, NULL, &err) != STATUS_OK) {
            return ctl_fail(&err);
        }
        if (count_with(*cluster, "pending_restart") > most) {
            most = count_with(*cluster, "pending_restart");
            quiet = 0;
        }
        if (count_with(*cluster, "reloading") == 0) {
            continue;
        }
        if (time_since(clock_boot_ms(), begun_ms) >= RELOAD_MS) {
            (void)printf("Warning: a member is still reloading its settings, and may need a "
                         "restart afterwards; check with `" CTL_NAME " list`\n");
            break;
        }
        await_tell(&await, "Waiting for members to reload their settings");
        quiet = 0;
    }
    return CTL_OK;
}

static bool lacks_stream(const struct node *member)
{
    return member_has_role(member, "replica") &&
           !text_equal(member_field(member, "state"), "streaming");
}

static bool is_held_up_by_update(const struct node *cluster)
{
    for (const struct node *at = member_first(cluster, "members"); at != NULL; at = at->next) {
        if (lacks_stream(at) && told_has(cluster, at, FINDING_POSTGRESQL_UPDATE_PENDING)) {
            return true;
        }
    }
    return told_anywhere(cluster, FINDING_RESTARTS_FOR_UPDATE);
}

static bool can_switch_over(const struct node *cluster)
{
    bool has_candidate = false;

    for (const struct node *at = member_first(cluster, "members"); at != NULL; at = at->next) {
        if (lacks_stream(at)) {
            return false;
        }
        has_candidate |= member_has_role(at, "replica") && member_why_no_candidate(at)[0] == '\0';
    }
    return has_candidate;
}

/* The daemons restart such replicas in turns, and a restart from here could stop two at once. If
 * that does not help, the rolling restart names the replica and refuses. */
static int wait_for_updated(struct ctl *ctl, struct node **cluster)
{
    struct await await = await_begin(ctl, UPDATE_MS, LOOK_MS);

    if (member_flag(*cluster, "pause") || !is_held_up_by_update(*cluster)) {
        return CTL_OK;
    }
    (void)printf("Waiting for replicas to resume streaming after the PostgreSQL update\n");
    while (!can_switch_over(*cluster) && await_more(&await)) {
        struct err err;

        if (ctl_get(ctl, "/cluster", cluster, NULL, &err) != STATUS_OK) {
            return ctl_fail(&err);
        }
        if (told_anywhere(*cluster, FINDING_RESTARTS_FOR_UPDATE)) {
            await_extend(&await);
        }
    }
    return await.is_interrupted ? CTL_FAILED : CTL_OK;
}

int restart_run(struct ctl *ctl, struct select_arguments arguments, struct restart *restart)
{
    struct node *cluster = NULL;
    struct selection selection;
    int status = select_ask_cluster(ctl, &arguments, &cluster);

    if (status == CTL_OK && restart->switches_over) {
        status = wait_for_updated(ctl, &cluster);
    }
    if (status == CTL_OK && restart->pending) {
        status = wait_for_pending(ctl, &cluster);
    }
    if (status != CTL_OK) {
        return status;
    }
    status = show_members(ctl, cluster, ROWS_PRETTY, false);
    if (status == CTL_OK) {
        status =
            select_members(cluster, arguments.words, arguments.count, restart->role, &selection);
    }
    status = status != CTL_OK ? status : prepare(restart, cluster, &selection);
    return status != CTL_OK || selection.count == 0
               ? status
               : send_restart(ctl, restart, cluster, &selection);
}
