#include "cli/adopt/take_over.h"

#include <stdio.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/name.h"
#include "cli/adopt/adopt.h"
#include "cli/kit/meet/invite.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"

#define POLL_SECONDS 0.1
#define PAUSE_MS     60000 /* Patroni looks at its store every loop_wait. */
#define START_MS     120000
#define LATE_MS      10000 /* A machine that takes longer to follow the first one is named. */
#define CODE_LETTERS 4     /* They tell two codes apart, and open nothing. */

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
    if (!member_flag(step->config, "pause")) {
        if (set_pause(step->ctl, false, &err) != STATUS_OK) {
            return ctl_error("%s. Patroni may still be paused; run: patronictl resume", err.text);
        }
        (void)printf("Patroni goes on as before.\n");
    }
    return finish_forget(step->finish, &err) == STATUS_OK ? CTL_FAILED : ctl_fail(&err);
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

/* Waits until `end_ms` for the daemons of all members, and names each one that is missing then. */
static void name_late(const struct take_over *step, uint64_t end_ms)
{
    for (const struct node *at = tree_child(step->cluster, "members")->first; at != NULL;
         at = at->next) {
        struct err err;

        if (await(step->ctl, at, HEARD_DAEMON, end_ms, &err) != STATUS_OK) {
            (void)printf(
                PRODUCT_NAME
                " does not run on %s yet. If the command has ended there, run it there "
                "again: it goes on.\n",
                member_field(at, "name"));
        }
    }
}

/* Says how long nobody was told which node is the leader, and whether PostgreSQL ran on. */
static int await_leader(const struct take_over *step, uint64_t since_ms, const char *before)
{
    const uint64_t late_ms = clock_boot_ms() + LATE_MS;
    const char *leader;
    bool has_named = false;
    bool is_same;

    while ((leader = find_leader(step)) == NULL) {
        if (clock_boot_ms() - since_ms >= START_MS || !prompt_pause(POLL_SECONDS)) {
            return tell_no_leader(step->ctl);
        }
        if (!has_named && clock_boot_ms() >= late_ms) {
            has_named = true;
            name_late(step, late_ms);
        }
    }
    /* To the second: the two write the rest in different ways. */
    is_same =
        strlen(before) >= SECONDS_LENGTH && strncmp(before, started_at(step), SECONDS_LENGTH) == 0;
    (void)printf(PRODUCT_NAME " has taken over, and %s leads.", leader);
    if (before[0] != '\0') {
        (void)printf(
            " Health checks had no leader for %.1f s%s.",
            (double)(clock_boot_ms() - since_ms) / 1000,
            is_same ? ", and PostgreSQL was not restarted" : "");
    }
    (void)printf("\n");
    name_late(step, clock_boot_ms() + LATE_MS);
    (void)printf("Run " CTL_NAME
                 " list. When all members stream, you can switch off Patroni's store.\n");
    return CTL_OK;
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
static enum status check_still_paused(const struct take_over *step, struct err *err)
{
    for (const struct node *at = tree_child(step->cluster, "members")->first; at != NULL;
         at = at->next) {
        const enum heard heard = listen_to(step->ctl, at);
        char base[NODES_URL_SIZE];

        if (heard == HEARD_PATRONI ||
            (heard == HEARD_PAUSE &&
             nodes_base(member_field(at, "api_url"), "http", "8008", base) &&
             ctl_health(step->ctl, base, "/primary") == 200)) {
            return ERR(
                err, REFUSED,
                "Patroni has gone on at %s, so nothing was started here. Let this machine follow "
                "it, and begin again: sudo systemctl enable --now %s",
                member_field(at, "name"), step->patroni->service);
        }
    }
    return STATUS_OK;
}

static int work_first(const struct take_over *step)
{
    const enum heard heard = listen_here(step);
    const char *before = is_patroni(heard) ? started_at(step) : "";
    struct err err;
    uint64_t since_ms;

    if (is_patroni(heard) && pause_all(step, &err) != STATUS_OK) {
        return go_back(step, &err);
    }
    if (heard == HEARD_NOTHING && check_still_paused(step, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    since_ms = clock_boot_ms();
    if (patroni_stop(step->patroni, &err) != STATUS_OK) {
        return is_patroni(heard) ? go_back(step, &err) : ctl_fail(&err);
    }
    return invite_start(step->ctl) == CTL_OK ? await_leader(step, since_ms, before) : CTL_FAILED;
}

/*
 * Only the daemon on the first machine proves that the change has begun. A Patroni that is silent
 * or not paused there may go on. In the pause of that machine this one does not give up, because a
 * second run there counts on it.
 */
static enum status await_first(
    const struct take_over *step, const struct node *first, struct err *err)
{
    enum status status = await(
        step->ctl, first, HEARD_DAEMON, clock_boot_ms() + INVITE_MS + PAUSE_MS + START_MS, err);

    while (status != STATUS_OK && !member_flag(step->config, "pause") &&
           listen_here(step) == HEARD_PAUSE) {
        status = await(step->ctl, first, HEARD_DAEMON, clock_boot_ms() + START_MS, err);
    }
    return status;
}

static int work_other(const struct take_over *step)
{
    const struct node *first = member_find_leader(step->cluster);
    struct err err;

    if (first == NULL) {
        return ctl_error("Patroni has no leader, so nothing was stopped here");
    }
    (void)printf(
        "This machine waits until " PRODUCT_NAME " runs on %s, which is when each machine has its "
        "settings. If the command has ended there, run it there again.\n",
        member_field(first, "name"));
    if (await_first(step, first, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (patroni_stop(step->patroni, &err) != STATUS_OK) {
        return ctl_error("%s. Stop Patroni, and then run this command again", err.text);
    }
    return invite_start(step->ctl);
}

/* --- The worker and its note --- */

static int work(void *argument)
{
    const struct take_over *step = argument;

    return step->is_first ? work_first(step) : work_other(step);
}

int take_over_go_on(struct take_over *step)
{
    return finish_run(step->finish, work, step);
}

int take_over_begin(struct take_over *step, const char *code)
{
    struct ctl *ctl = step->ctl;
    struct node *note = tree_map(&ctl->tree);
    char letters[CODE_LETTERS + 1];
    struct err err;

    if (note != NULL) {
        text_copy_cut(letters, sizeof letters, code);
        ctl_put_text(ctl, note, "code", letters);
        ctl_put_text(ctl, note, "name", step->name);
        ctl_put_text(ctl, note, "file", step->patroni->file);
        ctl_put_text(ctl, note, "service", step->patroni->service);
        tree_put(&ctl->tree, note, "cluster", tree_copy(&ctl->tree, step->cluster));
        tree_put(&ctl->tree, note, "config", tree_copy(&ctl->tree, step->config));
    }
    if (note != NULL && step->is_first) {
        ctl_put_true(ctl, note, "first");
    }
    if (tree_full(&ctl->tree)) {
        return ctl_error("out of memory");
    }
    return finish_write(step->finish, note, &err) == STATUS_OK ? take_over_go_on(step)
                                                               : ctl_fail(&err);
}

bool take_over_has_code(const struct node *note, const char *code)
{
    char letters[CODE_LETTERS + 1];

    text_copy_cut(letters, sizeof letters, code);
    return text_equal_nocase(letters, member_field(note, "code"));
}

enum take_over_stage take_over_recall(
    struct take_over *step, const struct node *note, const struct place_user *user,
    struct patroni *patroni)
{
    const char *file = member_field(note, "file");
    struct node *config = NULL;
    struct err none;

    step->name = member_field(note, "name");
    step->cluster = tree_child(note, "cluster");
    step->config = tree_child(note, "config");
    step->is_first = member_flag(note, "first");
    step->patroni = patroni;
    if (patroni_find(file[0] == '\0' ? NULL : file, user, patroni, &none) != STATUS_OK ||
        patroni->pid == 0) {
        patroni->pid = 0;
        text_copy_cut(patroni->service, sizeof patroni->service, member_field(note, "service"));
    }
    if (member_find(step->cluster, step->name) == NULL) {
        return TAKE_OVER_NONE;
    }
    if (!is_patroni(listen_here(step))) {
        return TAKE_OVER_BEGUN;
    }
    if (!step->is_first) {
        return listen_to(step->ctl, member_find_leader(step->cluster)) == HEARD_DAEMON
                   ? TAKE_OVER_BEGUN
                   : TAKE_OVER_WAITING;
    }
    /* The store knows of a pause before the members do. */
    return finish_is_running(step->finish) ||
                   ctl_get(step->ctl, "/config", &config, NULL, &none) != STATUS_OK ||
                   member_flag(config, "pause")
               ? TAKE_OVER_BEGUN
               : TAKE_OVER_NONE;
}
