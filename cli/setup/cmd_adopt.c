/*
 * The way from Patroni: adopt makes the settings of each node from its file for Patroni. With
 * --take-over it also stops Patroni and starts the daemon. PostgreSQL keeps running all the time.
 *
 * The machines agree by Patroni's own pause. The one with the primary sets it when each node has
 * its settings, and each of the others waits for it. In a pause no Patroni touches PostgreSQL, so
 * it does not matter which one ends first.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "cli/check/here_postgres_sys.h"
#include "cli/cmd.h"
#include "cli/member.h"
#include "cli/options_sys.h"
#include "cli/place_sys.h"
#include "cli/prompt_sys.h"
#include "cli/setup/adopt.h"
#include "cli/setup/handout_sys.h"
#include "cli/setup/invite.h"
#include "conf/load_sys.h"
#include "conf/tree_yaml.h"

#define TAKE_OVER    "take_over" /* A key beside the settings: do as the first machine does. */
#define POLL_SECONDS 0.1
#define PAUSE_MS     60000 /* Patroni looks at its store every loop_wait. */
#define START_MS     120000

#define SECONDS_LENGTH (sizeof "2026-12-24 02:30:00" - 1)

/* The file for Patroni of this machine. */
struct old {
    struct ctl *ctl;
    const char *path;
    struct node *root;
    struct node *cluster; /* As Patroni tells it. */
    bool takes_over;
};

static enum status read_old(struct old *old, struct err *err)
{
    char *text = NULL;
    size_t length = 0;
    enum status status = file_read_alloc(old->path, CONF_FILE_BYTES, &text, &length, err);

    if (status == STATUS_OK) {
        status = tree_yaml_parse(&old->ctl->tree, text, length, old->path, &old->root, err);
    }
    free(text);
    if (status == STATUS_OK && tree_get(old->root, "postgresql") == NULL) {
        status = ERR(err, INVALID, "%s: this is no settings file of Patroni", old->path);
    }
    return status;
}

static enum status write_new(const struct old *old, const struct node *shared, struct err *err)
{
    struct ctl *ctl = old->ctl;
    struct node *root = tree_copy(&ctl->tree, old->root);
    enum status status = root == NULL ? ERR(err, FULL, "out of memory")
                                      : adopt_settings(&ctl->tree, root, shared, err);

    text_add(&ctl->text, INVITE_HEAD);
    if (status == STATUS_OK) {
        status = tree_yaml_print(root, &ctl->text, err);
    }
    if (status == STATUS_OK) {
        status = invite_settle(ctl, root, ctl->text.data, INVITE_BESIDE, err);
    }
    text_init(&ctl->text, ctl->text.data, ctl->text.size);
    return status;
}

/* PostgreSQL's own program reads the parameters. The daemon leaves out what it refuses. */
static void say_refused(struct conf_file *file)
{
    struct here here = {.was_member = false};
    struct conf_postgresql postgresql;
    struct problems problems;

    problems_init(&problems);
    conf_postgresql_read(
        &postgresql, &file->tree, &file->conf,
        tree_get(file->conf.root, "bootstrap.dcs.postgresql"), &problems);
    here_look_at_programs(&postgresql, &here);
    if (here.complaint_count > 0) {
        (void)printf("PostgreSQL refuses this, so " PRODUCT_NAME " leaves it out:\n");
    }
    for (uint32_t i = 0; i < here.complaint_count; i++) {
        (void)printf("  %s\n", here.complaints[i].text);
    }
}

/* Whatever is no error and differs all the same. */
static void say_differences(const struct ctl *ctl)
{
    const char *const no_variables[] = {NULL};
    struct problems problems;
    struct conf_file file;

    problems_init(&problems);
    if (conf_load(&file, invite_path(ctl), no_variables, CONF_CHECK_STRICT, &problems) ==
        STATUS_OK) {
        say_refused(&file);
        conf_unload(&file);
    }
    (void)printf("This machine has its settings, in %s.\n", invite_path(ctl));
    if (problems.count > 0) {
        (void)printf("They differ from Patroni's in this:\n");
    }
    for (uint32_t i = 0; i < problems.count; i++) {
        (void)printf("  %s\n", problems.items[i].text);
    }
}

/* --- From one to the other --- */

/* From now on requests go to the nodes of this file, with its login. */
static enum status speak_as(struct ctl *ctl, const char *file, struct err *err)
{
    const char *path = ctl->settings.path;
    enum status status;

    client_destroy(ctl->client);
    ctl->client = NULL;
    status = ctl_configure(ctl, file, NULL, false, err);
    ctl->settings.path = path; /* The file that is made. */
    return status;
}

static enum status ask_patroni(struct old *old, struct err *err)
{
    enum status status = speak_as(old->ctl, old->path, err);

    if (status == STATUS_OK) {
        status = ctl_get(old->ctl, "/cluster", &old->cluster, NULL, err);
    }
    if (status != STATUS_OK) {
        err_add_context(err, "Patroni has to run on this machine");
    }
    return status;
}

static const char *own_name(const struct old *old)
{
    const char *name = node_text(tree_get(old->root, "name"));

    return name == NULL ? "" : name;
}

/* What Patroni or the daemon says on this machine: when PostgreSQL was started. */
static const char *started_at(struct old *old)
{
    const struct node *member = member_find(old->cluster, own_name(old));
    struct node *answer = NULL;
    struct err err;

    return member != NULL && ctl_get_from(old->ctl, member, "/patroni", &answer, &err) == STATUS_OK
               ? member_field(answer, "postmaster_start_time")
               : "";
}

/* Waits until Patroni has heard of the pause: on this machine, or on all of them. */
static enum status await_pause(
    struct old *old, bool everywhere, uint64_t patience_ms, struct err *err)
{
    const uint64_t end_ms = clock_boot_ms() + patience_ms;
    const struct node *member = tree_child(old->cluster, "members")->first;

    while (member != NULL) {
        const bool counts = everywhere || text_equal(member_field(member, "name"), own_name(old));
        struct node *answer = NULL;

        if (!counts || (ctl_get_from(old->ctl, member, "/patroni", &answer, err) == STATUS_OK &&
                        member_flag(answer, "pause"))) {
            member = member->next;
        } else if (clock_boot_ms() >= end_ms || !prompt_pause(POLL_SECONDS)) {
            return ERR(
                err, TIMEOUT, "Patroni is not paused on %s, so nothing was stopped",
                member_field(member, "name"));
        }
    }
    return STATUS_OK;
}

/* The machine of the primary stops its Patroni when it has seen the pause on all others. So none of
 * them may stop before. */
static enum status await_end_of_first(const struct old *old, struct err *err)
{
    const struct node *first = member_find_leader(old->cluster);
    const uint64_t end_ms = clock_boot_ms() + PAUSE_MS;
    struct node *answer = NULL;
    struct err ignored;

    while (first != NULL &&
           ctl_get_from(old->ctl, first, "/patroni", &answer, &ignored) == STATUS_OK &&
           member_flag(answer, "pause")) {
        if (clock_boot_ms() >= end_ms || !prompt_pause(POLL_SECONDS)) {
            return ERR(
                err, TIMEOUT, "Patroni still runs on %s, so nothing was stopped",
                member_field(first, "name"));
        }
    }
    return STATUS_OK;
}

static enum status pause_patroni(struct old *old, struct err *err)
{
    struct ctl *ctl = old->ctl;
    struct node *body = tree_map(&ctl->tree);
    const struct ctl_request request = {
        .method = "PATCH", .path = "/config", .body = body, .timeout_ms = CTL_QUERY_MS};
    struct client_answer answer;
    enum status status;

    ctl_put_true(ctl, body, "pause");
    status = ctl_send(ctl, &request, &answer, err);
    if (status == STATUS_OK && answer.code != 200) {
        status = ERR(err, REFUSED, "Patroni refuses the pause: %s", ctl_answer_text(&answer));
    }
    client_answer_deinit(&answer);
    return status == STATUS_OK ? await_pause(old, true, PAUSE_MS, err) : status;
}

/* Stops the one and starts the other. */
static int change_daemons(struct old *old)
{
    struct err err;
    const enum status status = place_stop("patroni", &err);

    if (status == STATUS_NOT_FOUND) {
        return ctl_error("%s. Stop Patroni, and then start " PRODUCT_NAME, err.text);
    }
    return status == STATUS_OK ? invite_start(old->ctl) : ctl_fail(&err);
}

/* Says how long nobody was told which node is the primary, and whether PostgreSQL ran on. */
static int await_primary(struct old *old, uint64_t since_ms, const char *before)
{
    char base[NODES_URL_SIZE];
    struct err err;
    bool is_same;

    if (speak_as(old->ctl, invite_path(old->ctl), &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (!nodes_base(
            node_text(tree_get(old->root, "restapi.connect_address")), "http", "8008", base)) {
        return ctl_error("%s: restapi.connect_address is no address", old->path);
    }
    while (ctl_health(old->ctl, base, "/primary") != 200) {
        if (clock_boot_ms() - since_ms >= START_MS || !prompt_pause(POLL_SECONDS)) {
            return ctl_error(PRODUCT_NAME
                             " has no primary yet. PostgreSQL runs as before. Look at its log");
        }
    }
    /* To the second: the two write the rest in different ways. */
    is_same =
        strlen(before) >= SECONDS_LENGTH && strncmp(before, started_at(old), SECONDS_LENGTH) == 0;
    (void)printf(
        PRODUCT_NAME " has taken over. Health checks had no primary for %.1f s%s.\n"
                     "Run %s list. When all members stream, you can switch off Patroni's store.\n",
        (double)(clock_boot_ms() - since_ms) / 1000,
        is_same ? ", and PostgreSQL was not restarted" : "", CTL_NAME);
    return CTL_OK;
}

static int take_over(struct old *old)
{
    const char *before = started_at(old);
    struct err err;
    uint64_t since_ms;

    if (pause_patroni(old, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    since_ms = clock_boot_ms();
    return change_daemons(old) == CTL_OK ? await_primary(old, since_ms, before) : CTL_FAILED;
}

/* --- On the machine of the primary --- */

static void say_how_to_go_on(const char *primary)
{
    (void)printf(
        "Each node has its settings. Now let " PRODUCT_NAME " take over. PostgreSQL runs on:\n\n"
        "    patronictl pause --wait                  on one machine\n"
        "    sudo systemctl disable --now patroni     on each machine\n"
        "    sudo systemctl enable --now " PRODUCT_NAME "      on each machine, first on %s\n"
        "    " CTL_NAME " list\n",
        primary);
}

static void say_what_to_do(const struct handout *handout)
{
    (void)printf(
        "Run this on each other machine, with the path of its own file:\n\n"
        "    sudo %s adopt --from %s /etc/patroni/config.yml\n\nIt asks for this code: %s\n"
        "Keep the code secret: it opens the password of the nodes. Ctrl-C ends it.\n",
        CTL_NAME, handout->address, handout->code);
    (void)fflush(stdout);
}

/* All members but this one. False if one has no address that a machine could come from. */
static enum status find_others(
    const struct old *old, const char *text, struct handout_item items[], uint32_t *count,
    struct err *err)
{
    static char numbers[PLAN_NODES_MAX][PLAN_ADDRESS_SIZE];
    const struct node *members = tree_child(old->cluster, "members");

    *count = 0;
    for (const struct node *member = members == NULL ? NULL : members->first; member != NULL;
         member = member->next) {
        const char *name = member_field(member, "name");
        char host[NODES_URL_SIZE];

        if (text_equal(name, own_name(old)) || *count == PLAN_NODES_MAX) {
            continue;
        }
        if (!nodes_host(member_field(member, "api_url"), host, sizeof host) ||
            !place_find_address(host, numbers[*count], PLAN_ADDRESS_SIZE)) {
            return ERR(err, NOT_FOUND, "nobody knows the address of %s", name);
        }
        items[*count] =
            (struct handout_item){.name = name, .address = numbers[*count], .text = text};
        (*count)++;
    }
    return STATUS_OK;
}

static int hand_out(struct old *old, const struct node *shared)
{
    struct handout_item items[PLAN_NODES_MAX];
    char own[NODES_URL_SIZE];
    char number[PLAN_ADDRESS_SIZE];
    char code[HANDOUT_CODE_SIZE];
    struct handout handout = {
        .code = code,
        .address = number,
        .port = HANDOUT_PORT,
        .items = items,
        .timeout_ms = INVITE_MS,
        .ready = say_what_to_do,
        .told = invite_tell,
    };
    struct err err;
    enum status status = tree_yaml_print(shared, &old->ctl->text, &err);

    if (status == STATUS_OK) {
        status = find_others(old, old->ctl->text.data, items, &handout.item_count, &err);
    }
    if (status == STATUS_OK && handout.item_count > 0) {
        if (!nodes_host(
                node_text(tree_get(old->root, "restapi.connect_address")), own, sizeof own) ||
            !place_find_address(own, number, sizeof number)) {
            return ctl_error("%s: restapi.connect_address is no address", old->path);
        }
        handout_make_code(code);
        status = handout_give(&handout, &err);
    }
    if (status == STATUS_TIMEOUT) {
        return ctl_error("not every machine has come. Run the command again for a new code");
    }
    return status == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

static int begin(struct old *old)
{
    const char *self = own_name(old);
    struct node *config = NULL;
    const struct node *leader;
    struct node *shared;
    struct err err;
    int status;

    if (ask_patroni(old, &err) != STATUS_OK ||
        ctl_get(old->ctl, "/config", &config, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    leader = member_find_leader(old->cluster);
    if (leader == NULL || !text_equal(member_field(leader, "name"), self)) {
        return ctl_error(
            "begin on the machine of the primary, which is %s",
            leader == NULL ? "missing now" : member_field(leader, "name"));
    }
    shared = adopt_shared(
        &old->ctl->tree, old->cluster, config, invite_password(old->ctl, "raft.password"));
    if (shared == NULL) {
        return ctl_error("out of memory");
    }
    if (write_new(old, shared, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (old->takes_over) {
        ctl_put_true(old->ctl, shared, TAKE_OVER);
    }
    say_differences(old->ctl);
    if (tree_get(config, "ttl") != NULL) {
        (void)printf(
            "Patroni's ttl, loop_wait and retry_timeout are left out: a lost primary is replaced "
            "after about two seconds.\n");
    }
    status = hand_out(old, shared);
    if (status == CTL_OK && old->takes_over) {
        return take_over(old);
    }
    if (status == CTL_OK) {
        say_how_to_go_on(self);
    }
    return status;
}

/* --- On the other machines --- */

static enum status keep(void *owner, char *text, struct err *err)
{
    struct old *old = owner;
    struct node *shared = NULL;
    enum status status = tree_yaml_parse(&old->ctl->tree, text, strlen(text), NULL, &shared, err);

    if (status == STATUS_OK) {
        old->takes_over = old->takes_over || tree_get(shared, TAKE_OVER) != NULL;
        status = write_new(old, shared, err);
    }
    return status;
}

static int follow(struct old *old, const char *from)
{
    char code[64];
    struct err err;

    if (!prompt_secret("Code", code, sizeof code)) {
        return CTL_FAILED;
    }
    if (handout_fetch(from, HANDOUT_PORT, code, keep, old, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    say_differences(old->ctl);
    if (!old->takes_over) {
        return CTL_OK;
    }
    (void)printf("Patroni runs on until each machine has its settings.\n");
    (void)fflush(stdout);
    if (ask_patroni(old, &err) != STATUS_OK ||
        await_pause(old, false, INVITE_MS, &err) != STATUS_OK ||
        await_end_of_first(old, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return change_daemons(old);
}

int cmd_adopt(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "adopt [OPTION]... FILE";
    const char *from = NULL;
    bool takes_over = false;
    const struct options_spec specs[] = {
        OPTION_VALUE(
            "from", 0, &from, "ADDRESS", "the machine on which this command has shown a code"),
        OPTION_FLAG(
            "take-over", 0, &takes_over,
            "stop Patroni and start " PRODUCT_NAME " when each machine has its settings"),
    };
    struct old old = {.ctl = ctl};
    struct place_user user;
    struct err err;
    int first;
    const enum options_result result =
        options_parse(argc, argv, specs, ARRAY_SIZE(specs), false, &first);

    if (result != OPTIONS_OK || argc - first != 1) {
        return ctl_usage(usage, specs, ARRAY_SIZE(specs), result != OPTIONS_HELP);
    }
    old.path = argv[first];
    old.takes_over = takes_over;
    if (place_find_user(&user, &err) != STATUS_OK || read_old(&old, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return from == NULL ? begin(&old) : follow(&old, from);
}
