#include "cli/setup/take_over.h"

#include <stdio.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/name.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/setup/adopt.h"
#include "cli/setup/invite.h"

#define POLL_SECONDS 0.1
#define PAUSE_MS     60000 /* Patroni looks at its store every loop_wait. */
#define START_MS     120000

#define SECONDS_LENGTH (sizeof "2026-12-24 02:30:00" - 1)

enum heard {
    HEARD_NOTHING,
    HEARD_PATRONI,
    HEARD_PAUSE,
    HEARD_DAEMON,
};

/* Who answers at the address of this member. */
static enum heard listen_to(struct ctl *ctl, const struct node *member)
{
    const struct tree before = ctl->tree;
    struct node *answer = NULL;
    enum heard heard = HEARD_NOTHING;
    struct err silent;

    if (ctl_get_from(ctl, member, "/patroni", &answer, &silent) == STATUS_OK) {
        heard = tree_child(answer, PRODUCT_NAME) != NULL ? HEARD_DAEMON
                : member_flag(answer, "pause")           ? HEARD_PAUSE
                                                         : HEARD_PATRONI;
    }
    ctl->tree = before;
    return heard;
}

static enum status await(
    struct ctl *ctl, const struct node *member, enum heard wanted, uint64_t end_ms, struct err *err)
{
    while (listen_to(ctl, member) != wanted) {
        if (clock_boot_ms() >= end_ms || !prompt_pause(POLL_SECONDS)) {
            return ERR(
                err, TIMEOUT, "%s on %s, so nothing was stopped here",
                wanted == HEARD_PAUSE ? "Patroni is not paused"
                                      : PRODUCT_NAME " has not taken over",
                member_field(member, "name"));
        }
    }
    return STATUS_OK;
}

/* What Patroni or the daemon says on this machine: when PostgreSQL was started. */
static const char *started_at(const struct take_over *step)
{
    const struct node *member = member_find(step->cluster, step->name);
    struct node *answer = NULL;
    struct err err;

    return ctl_get_from(step->ctl, member, "/patroni", &answer, &err) == STATUS_OK
               ? member_field(answer, "postmaster_start_time")
               : "";
}

static enum status set_pause(struct ctl *ctl, bool pauses, struct err *err)
{
    struct node *body = tree_map(&ctl->tree);
    const struct ctl_request request = {
        .method = "PATCH", .path = "/config", .body = body, .timeout_ms = CTL_QUERY_MS};
    struct client_answer answer;
    enum status status;

    tree_put(
        &ctl->tree, body, "pause",
        pauses ? tree_scalar(&ctl->tree, NODE_BOOL, "true")
               : tree_scalar(&ctl->tree, NODE_NULL, ""));
    status = ctl_send(ctl, &request, &answer, err);
    if (status == STATUS_OK && answer.code != 200) {
        status =
            ERR(err, REFUSED, "Patroni refuses to %s: %s", pauses ? "pause" : "resume",
                ctl_answer_text(&answer));
    }
    client_answer_deinit(&answer);
    return status;
}

/* Minutes may have passed since the settings were made. In the pause nothing changes any more. */
static enum status pause_all(const struct take_over *step, struct err *err)
{
    const uint64_t end_ms = clock_boot_ms() + PAUSE_MS;
    struct ctl *ctl = step->ctl;
    struct node *cluster = NULL;
    struct node *config = NULL;
    enum status status = set_pause(ctl, true, err);

    for (const struct node *at = tree_child(step->cluster, "members")->first;
         at != NULL && status == STATUS_OK; at = at->next) {
        status = await(ctl, at, HEARD_PAUSE, end_ms, err);
    }
    if (status == STATUS_OK) {
        status = ctl_get(ctl, "/cluster", &cluster, NULL, err);
    }
    if (status == STATUS_OK) {
        status = ctl_get(ctl, "/config", &config, NULL, err);
    }
    if (status == STATUS_OK &&
        !adopt_is_unchanged(&ctl->tree, step->cluster, step->config, cluster, config)) {
        status = ERR(
            err, REFUSED,
            "the leader, the members or the configuration have changed meanwhile, so nothing was "
            "stopped; begin again");
    }
    return status;
}

static int go_back(const struct take_over *step, const struct err *why)
{
    struct err err;

    (void)ctl_fail(why);
    if (member_flag(step->config, "pause")) {
        return CTL_FAILED;
    }
    if (set_pause(step->ctl, false, &err) != STATUS_OK) {
        return ctl_error("%s. Patroni may still be paused; run: patronictl resume", err.text);
    }
    (void)printf("Patroni goes on as before.\n");
    return CTL_FAILED;
}

/* Any member may become the leader of a standby cluster. NULL: none serves yet. */
static const char *find_leader(const struct take_over *step)
{
    const char *path =
        text_equal(member_field(member_find_leader(step->cluster), "role"), "standby_leader")
            ? "/standby-leader"
            : "/primary";

    for (const struct node *at = tree_child(step->cluster, "members")->first; at != NULL;
         at = at->next) {
        char base[NODES_URL_SIZE];

        if (nodes_base(member_field(at, "api_url"), "http", "8008", base) &&
            ctl_health(step->ctl, base, path) == 200) {
            return member_field(at, "name");
        }
    }
    return NULL;
}

static int tell_no_leader(struct ctl *ctl)
{
    struct node *cluster = NULL;
    struct err err;
    const char *why = ctl_get(ctl, "/cluster", &cluster, NULL, &err) == STATUS_OK
                          ? member_field(cluster, "problem")
                          : err.text;

    return ctl_error(
        PRODUCT_NAME " has no leader yet, and PostgreSQL runs as before: %s. Its log says more: "
                     "journalctl -u " PRODUCT_NAME,
        why);
}

/* Says how long nobody was told which node is the leader, and whether PostgreSQL ran on. */
static int await_leader(const struct take_over *step, uint64_t since_ms, const char *before)
{
    const char *leader;
    bool is_same;

    while ((leader = find_leader(step)) == NULL) {
        if (clock_boot_ms() - since_ms >= START_MS || !prompt_pause(POLL_SECONDS)) {
            return tell_no_leader(step->ctl);
        }
    }
    /* To the second: the two write the rest in different ways. */
    is_same =
        strlen(before) >= SECONDS_LENGTH && strncmp(before, started_at(step), SECONDS_LENGTH) == 0;
    (void)printf(
        PRODUCT_NAME " has taken over, and %s leads. Health checks had no leader for %.1f s%s.\n"
                     "Run %s list. When all members stream, you can switch off Patroni's store.\n",
        leader, (double)(clock_boot_ms() - since_ms) / 1000,
        is_same ? ", and PostgreSQL was not restarted" : "", CTL_NAME);
    return CTL_OK;
}

int take_over_first(const struct take_over *step)
{
    const char *before = started_at(step);
    struct err err;
    uint64_t since_ms;

    if (pause_all(step, &err) != STATUS_OK) {
        return go_back(step, &err);
    }
    since_ms = clock_boot_ms();
    if (patroni_stop(step->patroni, &err) != STATUS_OK) {
        return go_back(step, &err);
    }
    return invite_start(step->ctl) == CTL_OK ? await_leader(step, since_ms, before) : CTL_FAILED;
}

/* Only the daemon on the first machine proves that the change has begun. A Patroni that is silent
 * or not paused there may go on. */
int take_over_other(const struct take_over *step)
{
    const uint64_t end_ms = clock_boot_ms() + INVITE_MS + PAUSE_MS + START_MS;
    const struct node *first = member_find_leader(step->cluster);
    struct err err;

    (void)printf("Patroni runs on until each machine has its settings.\n");
    (void)fflush(stdout);
    if (first == NULL) {
        return ctl_error("Patroni has no leader, so nothing was stopped here");
    }
    if (await(step->ctl, first, HEARD_DAEMON, end_ms, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (patroni_stop(step->patroni, &err) != STATUS_OK) {
        return ctl_error("%s. Stop Patroni, and then start " PRODUCT_NAME, err.text);
    }
    return invite_start(step->ctl);
}
