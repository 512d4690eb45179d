#include "cli/long_work.h"

#include <stdio.h>

#include "base/clock_sys.h"
#include "base/time.h"
#include "cli/duration.h"
#include "cli/kit/await.h"
#include "cli/member.h"
#include "cli/output/visible.h"

#define SENTENCE_SIZE    4096
#define NEW_LOOK_MS      15000 /* The daemon looks every two seconds. */
#define NEW_LOOK_POLL_MS 200
#define ANSWER_AGE_MS    100 /* The daemon gives the same answer again for half as long. */

bool long_work_parse(struct long_work_defer *defer, const char *scheduled)
{
    defer->limit_ms = 0;
    if (defer->typed != NULL && scheduled != NULL) {
        (void)ctl_error("--defer and --scheduled cannot be used together, because it is this "
                        "command that waits, not the daemon");
        return false;
    }
    if (defer->typed != NULL && !duration_parse(defer->typed, &defer->limit_ms)) {
        (void)ctl_error("--defer %s: " DURATION_ADVICE, defer->typed);
        return false;
    }
    return true;
}

static void add_running(const struct node *member, struct text *out)
{
    text_addf(out, "long-running work on %s: ", member_field(member, "name"));
    visible_add(out, member_field(tree_child(member, "long_work"), "text"));
}

static void add_doubt(const struct node *member, struct text *out)
{
    text_addf(
        out,
        "it is not known whether an index build or a migration is running on %s, because its "
        "daemon has not checked the sessions recently",
        member_field(member, "name"));
}

void long_work_warn(const struct node *member, bool tells_doubt)
{
    const struct node *work = tree_child(member, "long_work");
    char sentence[SENTENCE_SIZE];
    struct text text;

    if (!member_has_role(member, "primary")) {
        return;
    }
    text_init(&text, sentence, sizeof sentence);
    if (member_number(work, "count") > 0) {
        add_running(member, &text);
        (void)printf(
            "Warning: %s. Stopping the primary aborts it%s. Use --defer SECONDS to wait for it.\n",
            sentence,
            member_number(work, "index_builds") > 0 ? ", and leaves an invalid index" : "");
    } else if (tells_doubt && !member_flag(work, "known")) {
        add_doubt(member, &text);
        (void)printf("Note: %s.\n", sentence);
    }
}

static enum long_work_answer judge(const struct node *member, struct text *why)
{
    const struct node *work = tree_child(member, "long_work");

    if (!member_has_role(member, "primary")) {
        return LONG_WORK_NONE;
    }
    if (!member_flag(work, "known")) {
        add_doubt(member, why);
        return LONG_WORK_RUNS;
    }
    if (member_number(work, "count") == 0) {
        return LONG_WORK_NONE;
    }
    add_running(member, why);
    return LONG_WORK_RUNS;
}

/* Work may have begun since the last look of the daemon, so this waits for its next one. */
static enum long_work_answer ask_primary(
    struct ctl *ctl, const struct node *primary, struct text *why)
{
    const char *name = member_field(primary, "name");
    struct await await = await_begin(ctl, NEW_LOOK_MS, NEW_LOOK_POLL_MS);

    do {
        const uint64_t waited_ms = time_since(clock_boot_ms(), await.since_ms);
        enum long_work_answer answer;
        const struct node *member;
        const struct node *work;
        struct node *own = NULL;
        struct err err;

        if (ctl_get_from(ctl, primary, "/cluster", &own, &err) != STATUS_OK) {
            text_addf(why, "could not check %s for long-running work: %s", name, err.text);
            return LONG_WORK_RUNS;
        }
        member = member_find(own, name);
        answer = judge(member, why);
        if (answer != LONG_WORK_NONE || !member_has_role(member, "primary")) {
            return answer;
        }
        work = tree_child(member, "long_work");
        if (tree_child(work, "look_age_ms") != NULL &&
            time_add(member_number(work, "look_age_ms"), ANSWER_AGE_MS) <= waited_ms) {
            return LONG_WORK_NONE;
        }
    } while (await_more(&await));
    text_addf(
        why,
        "it is not known whether %s has long-running work, because its daemon has not checked the "
        "sessions again",
        name);
    return LONG_WORK_RUNS;
}

enum long_work_answer long_work_ask(struct ctl *ctl, const struct node *member, struct text *why)
{
    if (!member_has_role(member, "primary")) {
        return LONG_WORK_NONE;
    }
    if (judge(member, why) == LONG_WORK_RUNS) {
        return LONG_WORK_RUNS;
    }
    return ask_primary(ctl, member, why);
}

void long_work_add_timeout(const struct long_work_defer *defer, const char *why, struct text *out)
{
    text_addf(
        out, "--defer %s timed out: %s; allow more time, or omit --defer to abort that work",
        defer->typed, why);
}

static enum long_work_answer look(struct ctl *ctl, const char *name, char why[SENTENCE_SIZE])
{
    struct node *cluster = NULL;
    struct text text;
    struct err err;

    text_init(&text, why, SENTENCE_SIZE);
    if (ctl_cluster(ctl, ctl->scope, &cluster, &err) != STATUS_OK) {
        text_addf(&text, "could not check %s for long-running work: %s", name, err.text);
        return LONG_WORK_RUNS;
    }
    /* The node that answers may be cut off from a primary that serves. */
    if (member_find_leader(cluster) == NULL) {
        text_addf(
            &text, "no primary is known, so %s cannot be checked for long-running work", name);
        return LONG_WORK_RUNS;
    }
    return long_work_ask(ctl, member_find(cluster, name), &text);
}

int long_work_await(struct ctl *ctl, const char *name, const struct long_work_defer *defer)
{
    struct await await = await_begin(ctl, defer->limit_ms, LONG_WORK_POLL_MS);
    char why[SENTENCE_SIZE];
    enum long_work_answer answer = defer->typed == NULL ? LONG_WORK_NONE : look(ctl, name, why);
    char refusal[SENTENCE_SIZE];
    struct text text;

    if (answer == LONG_WORK_RUNS && defer->limit_ms > 0) {
        (void)printf("Waiting: %s.\n", why);
        (void)fflush(stdout); /* Only the progress is late if this fails. */
    }
    while (answer == LONG_WORK_RUNS && await_more(&await)) {
        await_tell(&await, "Waiting: %s.", why);
        answer = look(ctl, name, why);
    }
    if (answer == LONG_WORK_NONE) {
        return CTL_OK;
    }
    if (await.is_interrupted) {
        return ctl_error("%s was not stopped: %s", name, why);
    }
    text_init(&text, refusal, sizeof refusal);
    long_work_add_timeout(defer, why, &text);
    return ctl_error("%s was not stopped, because %s", name, refusal);
}
