#include "cli/adopt/take_over.h"

#include <stdio.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/name.h"
#include "cli/adopt/adopt.h"
#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/kit/meet/meeting.h"
#include "cli/member.h"
#include "cli/provision/settle_node.h"

#define POLL_MS  100
#define PAUSE_MS 60000 /* Patroni looks at its store every loop_wait. */
#define START_MS 120000
#define LATE_MS  10000 /* A machine that takes longer to follow the first one is named. */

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

static bool await_heard(struct await *await, const struct node *member, enum heard wanted)
{
    while (listen_to(await->ctl, member) != wanted) {
        if (!await_more(await)) {
            return false;
        }
    }
    return true;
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

/* Minutes may have passed since the settings were made. In the pause nothing changes any more. */
static int pause_all(const struct take_over *step)
{
    struct ctl *ctl = step->ctl;
    struct await await = await_begin(ctl, PAUSE_MS, POLL_MS);
    struct node *cluster = NULL;
    struct node *config = NULL;
    struct err err;

    if (cluster_set_pause(ctl, true, &err) != STATUS_OK) {
        return ctl_error("Patroni refused to pause: %s", err.text);
    }
    for (const struct node *at = tree_child(step->cluster, "members")->first; at != NULL;
         at = at->next) {
        if (!await_heard(&await, at, HEARD_PAUSE)) {
            return ctl_error(
                "Patroni is not paused on %s, so nothing was stopped here",
                member_field(at, "name"));
        }
    }
    if (ctl_get(ctl, "/cluster", &cluster, NULL, &err) != STATUS_OK ||
        ctl_get(ctl, "/config", &config, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return adopt_is_unchanged(&ctl->tree, step->cluster, step->config, cluster, config)
               ? CTL_OK
               : ctl_error("the leader, the members or the configuration changed in the meantime, "
                           "so nothing was stopped; start again");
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
        if (cluster_health(step->ctl, at, path) == 200) {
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
        PRODUCT_NAME " has no leader yet, and PostgreSQL keeps running as before: %s. For details, "
                     "see its log: journalctl -u " PRODUCT_NAME,
        why);
}

/* Waits for this long for the daemons of all members, and names each one that is missing then. */
static void name_late(const struct take_over *step, uint64_t limit_ms)
{
    struct await await = await_begin(step->ctl, limit_ms, POLL_MS);

    for (const struct node *at = tree_child(step->cluster, "members")->first; at != NULL;
         at = at->next) {
        if (!await_heard(&await, at, HEARD_DAEMON)) {
            (void)printf(
                PRODUCT_NAME " is not running on %s yet. If the command has exited there, run it "
                             "there again to continue.\n",
                member_field(at, "name"));
        }
    }
}

static enum heard listen_here(const struct take_over *step)
{
    return listen_to(step->ctl, member_find(step->cluster, step->name));
}

static bool is_patroni(enum heard heard)
{
    return heard == HEARD_PATRONI || heard == HEARD_PAUSE;
}

/* Somebody may have ended the pause since the first run, or made another node the primary. */
static int check_still_paused(const struct take_over *step)
{
    for (const struct node *at = tree_child(step->cluster, "members")->first; at != NULL;
         at = at->next) {
        const enum heard heard = listen_to(step->ctl, at);

        if (heard == HEARD_PATRONI ||
            (heard == HEARD_PAUSE && cluster_health(step->ctl, at, "/primary") == 200)) {
            (void)ctl_error(
                "Patroni resumed on %s, so nothing was started here. Start Patroni on this machine "
                "too, and then start over: sudo systemctl enable --now %s",
                member_field(at, "name"), step->patroni.service);
            return OPERATION_STUCK;
        }
    }
    return CTL_OK;
}

/* --- The steps --- */

static int pause_patroni(void *argument)
{
    struct take_over *step = argument;
    const enum heard heard = listen_here(step);

    step->has_patroni = is_patroni(heard);
    step->started = step->has_patroni ? started_at(step) : "";
    if (heard == HEARD_DAEMON) {
        return CTL_OK;
    }
    return step->has_patroni ? pause_all(step) : check_still_paused(step);
}

static int resume_patroni(void *argument)
{
    const struct take_over *step = argument;
    struct err err;

    if (!member_flag(step->config, "pause") &&
        cluster_set_pause(step->ctl, false, &err) != STATUS_OK) {
        return ctl_error("%s. Patroni may still be paused; run: patronictl resume", err.text);
    }
    (void)printf("Patroni continues as before.\n");
    return CTL_OK;
}

bool take_over_has_begun(const struct take_over *step)
{
    return listen_to(step->ctl, member_find_leader(step->cluster)) == HEARD_DAEMON;
}

/*
 * Only the daemon on the first machine proves that the change has begun. A Patroni that is silent
 * or not paused there may go on. In the pause of that machine this one does not give up, because a
 * second run there counts on it.
 */
static int await_first(void *argument)
{
    const struct take_over *step = argument;
    const char *first = member_field(member_find_leader(step->cluster), "name");
    struct await await = await_begin(step->ctl, MEETING_MS + PAUSE_MS + START_MS, POLL_MS);

    if (first[0] == '\0') {
        return ctl_error("Patroni has no leader, so nothing was stopped here");
    }
    (void)printf(
        "This machine waits until " PRODUCT_NAME
        " is running on %s, which happens once all machines are configured. If the command has "
        "exited there, run it there again.\n",
        first);
    while (!await_heard(&await, member_find_leader(step->cluster), HEARD_DAEMON)) {
        if (member_flag(step->config, "pause") || listen_here(step) != HEARD_PAUSE) {
            return ctl_error(
                PRODUCT_NAME " has not taken over on %s, so nothing was stopped here", first);
        }
        await = await_begin(step->ctl, START_MS, POLL_MS);
    }
    return CTL_OK;
}

static int stop_patroni(void *argument)
{
    struct take_over *step = argument;
    struct err err;

    step->stopped_ms = clock_boot_ms();
    if (patroni_stop(&step->patroni, &err) == STATUS_OK) {
        return CTL_OK;
    }
    (void)ctl_error(
        "%s%s", err.text,
        step->has_patroni ? "" : ". Stop Patroni, and then run this command again");
    return step->has_patroni ? CTL_FAILED : OPERATION_STUCK;
}

static int start_daemon(void *argument)
{
    return settle_start(((const struct take_over *)argument)->ctl);
}

/* Says how long nobody was told which node is the leader, and whether PostgreSQL ran on. */
static int await_leader(void *argument)
{
    const struct take_over *step = argument;
    const char *before = step->started;
    struct await await = await_begin(step->ctl, START_MS, POLL_MS);
    const char *leader;
    bool is_same;

    while ((leader = find_leader(step)) == NULL) {
        if (!await_more(&await)) {
            return tell_no_leader(step->ctl);
        }
        if (await_is_late(&await)) {
            name_late(step, 0);
        }
    }
    /* To the second: the two write the rest in different ways. */
    is_same =
        strlen(before) >= SECONDS_LENGTH && strncmp(before, started_at(step), SECONDS_LENGTH) == 0;
    (void)printf(PRODUCT_NAME " has taken over, and %s is the leader.", leader);
    if (before[0] != '\0') {
        (void)printf(
            " Health checks saw no leader for %.1f s%s.",
            (double)(clock_boot_ms() - step->stopped_ms) / 1000,
            is_same ? ", and PostgreSQL was not restarted" : "");
    }
    (void)printf("\n");
    name_late(step, LATE_MS);
    (void)printf("Run " CTL_NAME
                 " list. When all members are streaming, you can shut down Patroni's DCS.\n");
    return CTL_OK;
}

static const struct operation_step first_steps[] = {
    {"pause",        pause_patroni, resume_patroni, OPERATION_WORK,  0},
    {"stop-patroni", stop_patroni,  NULL,           OPERATION_WORK,  0},
    {"start",        start_daemon,  NULL,           OPERATION_FINAL, 0},
    {"await-leader", await_leader,  NULL,           OPERATION_FINAL, 0},
    {NULL,           NULL,          NULL,           OPERATION_FINAL, 0},
};

static const struct operation_step other_steps[] = {
    {"await-first",  await_first,  NULL, OPERATION_FINAL, 0},
    {"stop-patroni", stop_patroni, NULL, OPERATION_FINAL, 0},
    {"start",        start_daemon, NULL, OPERATION_FINAL, 0},
    {NULL,           NULL,         NULL, OPERATION_FINAL, 0},
};

static const struct operation_step *steps(const void *job)
{
    return ((const struct take_over *)job)->is_first ? first_steps : other_steps;
}

static const struct operation_field fields[] = {
    OPERATION_FIELD("code", CHARS, struct take_over, code),
    OPERATION_FIELD("name", TEXT, struct take_over, name),
    OPERATION_FIELD("file", CHARS, struct take_over, patroni.file),
    OPERATION_FIELD("service", CHARS, struct take_over, patroni.service),
    OPERATION_FIELD("cluster", TREE, struct take_over, cluster),
    OPERATION_FIELD("config", TREE, struct take_over, config),
    OPERATION_FIELD("first", FLAG, struct take_over, is_first),
    {.key = NULL},
};

const struct operation_kind take_over_kind = {.name = "adopt", .steps = steps, .fields = fields};

enum take_over_stage take_over_recall(struct take_over *step, const struct place_user *user)
{
    const char *file = step->patroni.file;
    struct patroni found;
    struct node *config = NULL;
    struct err none;

    /* Anything may have happened since, so each step looks again. */
    step->operation.at = 0;
    step->operation.is_undoing = false;
    if (patroni_find(file[0] == '\0' ? NULL : file, user, &found, &none) == STATUS_OK &&
        found.pid != 0) {
        step->patroni = found;
    }
    if (step->name == NULL || member_find(step->cluster, step->name) == NULL) {
        return TAKE_OVER_NONE;
    }
    if (!is_patroni(listen_here(step))) {
        return TAKE_OVER_BEGUN;
    }
    if (!step->is_first) {
        return take_over_has_begun(step) ? TAKE_OVER_BEGUN : TAKE_OVER_WAITING;
    }
    /* The store knows of a pause before the members do. */
    return operation_is_running(&step->operation) ||
                   ctl_get(step->ctl, "/config", &config, NULL, &none) != STATUS_OK ||
                   member_flag(config, "pause")
               ? TAKE_OVER_BEGUN
               : TAKE_OVER_NONE;
}
