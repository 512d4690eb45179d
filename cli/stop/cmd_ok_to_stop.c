/*
 * The command ok-to-stop. It only asks, and reserves nothing, so two nodes may both get a yes.
 */
#include <stdio.h>

#include "cli/cmd.h"
#include "cli/kit/await.h"
#include "cli/stop/judge.h"
#include "conf/value.h"

#define POLL_MS  500
#define WAIT_MS  600000
#define WHY_SIZE 4096

static enum stop_answer ask(struct ctl *ctl, const char *name, char why[WHY_SIZE])
{
    static struct conf_dynamic dynamic; /* It is large. */
    struct node *cluster = NULL;
    struct node *state = NULL;
    struct node *config = NULL;
    struct problems problems; /* `check` reports them. The daemons take the same defaults. */
    struct text text;
    struct err err;

    text_init(&text, why, WHY_SIZE);
    if (ctl_cluster(ctl, NULL, &cluster, &err) != STATUS_OK ||
        ctl_get(ctl, "/state", &state, NULL, &err) != STATUS_OK ||
        ctl_get(ctl, "/config", &config, NULL, &err) != STATUS_OK) {
        text_add(&text, err.text);
        return STOP_NOT_NOW;
    }
    problems_init(&problems);
    conf_dynamic_read(&dynamic, &ctl->tree, config, &problems);
    return stop_judge(&(struct stop_question){name, cluster, state, &dynamic}, &text);
}

static int await_yes(struct ctl *ctl, const char *name, uint64_t limit_ms)
{
    struct await await = await_begin(ctl, limit_ms, POLL_MS);
    char why[WHY_SIZE];
    enum stop_answer answer = ask(ctl, name, why);

    while (answer == STOP_NOT_NOW && limit_ms > 0 && await_more(&await)) {
        await_tell(&await, "Waiting: %s.", why);
        answer = ask(ctl, name, why);
    }
    text_flatten(why);
    if (answer != STOP_OK) {
        (void)printf("Do not stop %s: %s.\n", name, why);
        return CTL_FAILED;
    }
    (void)printf("%s may stop: %s.\n", name, why);
    return CTL_OK;
}

int cmd_ok_to_stop(struct ctl *ctl, int argc, char **argv)
{
    const char *name = ctl->settings.own_name;
    const char *timeout = NULL;
    bool waits = false;
    const struct options_spec specs[] = {
        OPTION_FLAG("wait", 0, &waits, "ask again until the answer is yes"),
        OPTION_VALUE("timeout", 0, &timeout, "SECONDS", "how long --wait asks; 600 by default"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    int64_t limit_ms = waits ? WAIT_MS : 0;

    if (!call.ok || call.count > 1) {
        return ctl_call_usage(&call, "ok-to-stop [OPTION]... [MEMBER]");
    }
    if (timeout != NULL && (!waits || !value_seconds(timeout, &limit_ms) || limit_ms <= 0)) {
        (void)ctl_error("--timeout %s: give a number of seconds above 0, and --wait", timeout);
        return CTL_USAGE;
    }
    if (call.count == 1) {
        name = call.words[0];
    }
    if (name[0] == '\0') {
        (void)ctl_error(
            "the settings name no node; run this on the node with sudo, or name a member");
        return CTL_USAGE;
    }
    return await_yes(ctl, name, (uint64_t)limit_ms);
}
