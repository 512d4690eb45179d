/*
 * The command ok-to-stop. It only asks, and reserves nothing, so two nodes may both get a yes.
 */
#include <stdio.h>

#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/duration.h"
#include "cli/kit/await.h"
#include "cli/long_work.h"
#include "cli/member.h"
#include "cli/stop/judge.h"
#include "cli/stop/pooler_clients_sys.h"

#define POLL_MS  500
#define WAIT_MS  600000
#define WHY_SIZE 4096

struct answer {
    enum stop_answer stop;
    bool is_deferred;          /* Only long work speaks against the stop. */
    const struct node *member; /* As GET /cluster has it; NULL: it is not known. */
    const struct node *config; /* GET /config, if `member` is known. */
    char why[WHY_SIZE];
};

static void ask_cluster(struct ctl *ctl, const char *name, struct answer *answer)
{
    static struct conf_dynamic dynamic; /* It is large. */
    struct node *cluster = NULL;
    struct node *state = NULL;
    struct node *config = NULL;
    struct problems problems; /* `check` reports them. The daemons take the same defaults. */
    struct text text;
    struct err err;

    *answer = (struct answer){.stop = STOP_NOT_NOW};
    text_init(&text, answer->why, sizeof answer->why);
    if (ctl_cluster(ctl, NULL, &cluster, &err) != STATUS_OK ||
        ctl_get(ctl, "/state", &state, NULL, &err) != STATUS_OK ||
        ctl_get(ctl, "/config", &config, NULL, &err) != STATUS_OK) {
        text_add(&text, err.text);
        return;
    }
    problems_init(&problems);
    conf_dynamic_read(&dynamic, &ctl->tree, config, &problems);
    answer->stop = stop_judge(&(struct stop_question){name, cluster, state, &dynamic}, &text);
    answer->member = member_find(cluster, name);
    answer->config = config;
}

static void ask(struct ctl *ctl, const char *name, bool defers, struct answer *answer)
{
    char why[WHY_SIZE];
    struct text text;

    ask_cluster(ctl, name, answer);
    if (answer->stop != STOP_OK || !defers) {
        return;
    }
    text_init(&text, why, sizeof why);
    if (long_work_ask(ctl, answer->member, &text) == LONG_WORK_RUNS) {
        answer->stop = STOP_NOT_NOW;
        answer->is_deferred = true;
        text_copy_short(answer->why, sizeof answer->why, why);
    } else if (member_has_role(answer->member, "primary")) {
        ask_cluster(ctl, name, answer); /* That has taken seconds. */
    }
}

static void tell_timeout(const struct long_work_defer *defer, struct answer *answer)
{
    char why[WHY_SIZE];
    struct text text;

    text_copy_short(why, sizeof why, answer->why);
    text_init(&text, answer->why, sizeof answer->why);
    long_work_add_timeout(defer, why, &text);
}

/* The time of --wait counts anew after long work, so a short trouble does not end a long wait. */
static int await_yes(
    struct ctl *ctl, const char *name, uint64_t limit_ms, const struct long_work_defer *defer)
{
    struct await for_cluster = await_begin(ctl, limit_ms, POLL_MS);
    struct await for_work = await_begin(ctl, defer->limit_ms, LONG_WORK_POLL_MS);
    bool has_told = false;
    struct answer answer;

    ask(ctl, name, defer->typed != NULL, &answer);
    while (answer.stop == STOP_NOT_NOW) {
        if (answer.is_deferred && defer->limit_ms > 0 && !has_told) {
            (void)printf("Waiting: %s.\n", answer.why);
            (void)fflush(stdout); /* Only the progress is late if this fails. */
            has_told = true;
        }
        if (!await_more(answer.is_deferred ? &for_work : &for_cluster)) {
            break;
        }
        if (answer.is_deferred) {
            await_extend(&for_cluster);
        }
        await_tell(&for_cluster, "Waiting: %s.", answer.why);
        ask(ctl, name, defer->typed != NULL, &answer);
    }
    if (answer.stop == STOP_NOT_NOW && answer.is_deferred && !for_work.is_interrupted) {
        tell_timeout(defer, &answer);
    }
    text_flatten(answer.why);
    if (answer.stop != STOP_OK) {
        (void)printf("Do not stop %s: %s.\n", name, answer.why);
        return CTL_FAILED;
    }
    (void)printf("%s may stop: %s.\n", name, answer.why);
    if (defer->typed == NULL) {
        long_work_warn(answer.member, true);
    }
    stop_name_pooler_clients(ctl, answer.config, name);
    return CTL_OK;
}

int cmd_ok_to_stop(struct ctl *ctl, int argc, char **argv)
{
    const char *name = ctl->settings.own_name;
    const char *timeout = NULL;
    bool waits = false;
    struct long_work_defer defer = {.typed = NULL};
    const struct options_spec specs[] = {
        OPTION_FLAG("wait", 0, &waits, "retry until it is safe to stop"),
        OPTION_VALUE("timeout", 0, &timeout, "SECONDS", "how long --wait retries (default: 600)"),
        OPTION_VALUE("defer", 0, &defer.typed, "SECONDS", LONG_WORK_PURPOSE),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    uint64_t limit_ms = waits ? WAIT_MS : 0;

    ctl->accepts_masks = true;
    if (!ctl_call_has(&call, 0, 1)) {
        return ctl_call_usage(&call, "ok-to-stop [OPTION]... [MEMBER]");
    }
    if (timeout != NULL && !waits) {
        (void)ctl_error("--timeout requires --wait; add --wait, or omit --timeout");
        return CTL_USAGE;
    }
    if (timeout != NULL && (!duration_parse(timeout, &limit_ms) || limit_ms == 0)) {
        (void)ctl_error("--timeout %s: it must be greater than 0; " DURATION_ADVICE, timeout);
        return CTL_USAGE;
    }
    if (!long_work_parse(&defer, NULL)) {
        return CTL_USAGE;
    }
    if (call.count == 1) {
        name = call.words[0];
    }
    if (name[0] == '\0') {
        (void)ctl_error("the settings do not identify a node; run this command on the node with "
                        "sudo, or specify a member");
        return CTL_USAGE;
    }
    return await_yes(ctl, name, limit_ms, &defer);
}
