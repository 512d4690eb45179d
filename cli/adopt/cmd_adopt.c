/*
 * The way from Patroni: adopt makes the settings of each node from all that Patroni has there.
 * With --take-over it also stops Patroni and starts the daemon (take_over.h).
 *
 * Afterwards the cluster does what it did under Patroni, or nothing has been touched. So each
 * machine tries its settings (trial_sys.h) before it keeps them, and Patroni is paused only when
 * all machines have kept theirs.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "cli/adopt/adopt.h"
#include "cli/adopt/inherit.h"
#include "cli/adopt/take_over.h"
#include "cli/adopt/trial_sys.h"
#include "cli/check/here_postgres_sys.h"
#include "cli/check/here_sys.h"
#include "cli/cmd.h"
#include "cli/kit/meet/invite.h"
#include "cli/kit/meet/neighbours.h"
#include "cli/member.h"
#include "cli/options_sys.h"
#include "cli/prompt_sys.h"
#include "conf/history_file.h"
#include "conf/load_sys.h"
#include "conf/tree_json.h"
#include "conf/tree_yaml.h"

#define TAKE_OVER "take_over" /* A key beside the settings: do as the first machine does. */

/* The first line of a file that this command has made. */
#define ADOPT_HEAD "# These settings were those of Patroni.\n"

#define WITNESS_MS   30000
#define POLL_SECONDS 0.2
#define SHORT_TTL_MS 2000

struct adoption {
    struct ctl *ctl;
    const char *file; /* As it was typed; NULL: it was not. */
    const char *raft_port;
    bool takes_over;
    bool force;
    struct place_user user;
    struct patroni patroni;
    struct node *old; /* Patroni's settings, with its variables. */
    struct node *made;
    struct node *cluster; /* As Patroni tells it. */
    struct node *config;
    struct plan_node witness; /* Without a name there is none. */
    struct finish finish;
    char code[64]; /* "": it was not asked for yet. */
};

static const char *own_name(const struct adoption *job)
{
    const char *name = node_text(tree_get(job->old, "name"));

    return name == NULL ? "" : name;
}

/* --- What Patroni has --- */

static enum status read_old(struct adoption *job, struct err *err)
{
    const struct patroni *patroni = &job->patroni;
    struct tree *tree = &job->ctl->tree;
    enum status status = patroni_find(job->file, &job->user, &job->patroni, err);

    if (status == STATUS_OK) {
        status = conf_gather(
            tree, patroni->file[0] == '\0' ? NULL : patroni->file, patroni->variables, &job->old,
            err);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (tree_get(job->old, "postgresql") == NULL) {
        return ERR(err, INVALID, "%s: this is no settings file of Patroni", patroni->file);
    }
    if (patroni->pid == 0) {
        (void)printf(
            "Warning: no Patroni on this machine was started with %s. If its service has "
            "variables, give them to this command.\n",
            patroni->file);
    } else {
        inherit_variables(tree, job->old, patroni->variables, here_environment());
    }
    inherit_directory(tree, job->old, patroni->dir);
    return STATUS_OK;
}

/* From now on requests go to Patroni, with its login. The daemon will have the same one. */
static enum status take_login(struct ctl *ctl, const struct node *root, struct err *err)
{
    struct node *own = tree_copy(&ctl->tree, root);
    enum status status;

    if (own == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    (void)tree_remove(own, "raft"); /* Its partners are not those of the daemon. */
    status = settings_take(&ctl->tree, own, NULL, &ctl->settings, &ctl->nodes, err);
    if (status == STATUS_OK) {
        const struct client_settings client = settings_of_client(&ctl->settings);

        client_destroy(ctl->client);
        ctl->client = NULL;
        status = client_create(&client, &ctl->client, err);
    }
    return status;
}

static enum status ask_patroni(struct adoption *job, struct err *err)
{
    struct ctl *ctl = job->ctl;
    enum status status = take_login(ctl, job->old, err);

    if (status == STATUS_OK) {
        status = ctl_get(ctl, "/cluster", &job->cluster, NULL, err);
    }
    if (status == STATUS_OK) {
        status = ctl_get(ctl, "/config", &job->config, NULL, err);
    }
    if (status != STATUS_OK) {
        err_add_context(err, "Patroni has to run on this machine");
    }
    return status;
}

/* --- The settings of this machine --- */

/* The problems have their places in Patroni's file. */
static enum status try_settings(struct adoption *job, struct err *err)
{
    static struct conf conf;
    static struct conf_dynamic dynamic;
    static struct problems problems;
    struct tree *tree = &job->ctl->tree;
    const char *old_raft = node_text(tree_get(job->old, "raft.self_addr"));
    struct conf_postgresql postgresql;
    struct adopt_trial trial = {
        .conf = &conf,
        .postgresql = &postgresql,
        .standby = &dynamic.standby_cluster,
        .cluster = job->cluster,
        .user = &job->user,
    };

    problems_init(&problems);
    conf_read(&conf, tree, job->made, job->patroni.file, CONF_CHECK_STRICT, &problems);
    for (uint32_t i = 0; i < problems.count; i++) {
        if (problems.items[i].is_error) {
            (void)printf("Problem: %s.\n", problems.items[i].text);
        }
    }
    if (problems.error_count > 0) {
        return ERR(
            err, INVALID,
            "nothing was changed. Correct this in Patroni, and run the command again");
    }
    conf_dynamic_read(&dynamic, tree, conf.bootstrap.dcs, &problems);
    conf_postgresql_read(&postgresql, tree, &conf, dynamic.postgresql, &problems);
    trial.frees_raft_port = old_raft != NULL && strtoul(nodes_port(old_raft, "0"), NULL, 10) ==
                                                    conf.raft.self_addr.port;
    if (here_was_member(conf.raft.data_dir)) {
        return ERR(
            err, REFUSED,
            "this machine has been a node before, and would go on with what it knew then. First "
            "run: sudo " CTL_NAME " setup --undo");
    }
    if (!trial_passes(&trial) && !job->force) {
        return ERR(
            err, REFUSED,
            "nothing was changed. Correct this and run the command again, or add --force");
    }
    return job->takes_over ? patroni_check_service(&job->patroni, err) : STATUS_OK;
}

/* No daemon has used the file of an earlier try. The user may have changed it, so it is kept. */
static enum status put_earlier_aside(const struct ctl *ctl, const char *text, struct err *err)
{
    const char *path = invite_path(ctl);
    char aside[PLACE_PATH_SIZE];
    char *found = NULL;
    enum status status =
        file_exists(path) ? file_read_alloc(path, CONF_FILE_BYTES, &found, NULL, err) : STATUS_OK;

    if (found != NULL && text_starts_with(found, ADOPT_HEAD) && !text_equal(found, text)) {
        (void)snprintf(aside, sizeof aside, "%s.before", path);
        (void)printf("The settings of an earlier try are now in %s.\n", aside);
        status = file_rename(path, aside, err);
    }
    free(found);
    return status;
}

/* The daemon shows these entries before its own. */
static void keep_history(struct adoption *job)
{
    struct ctl *ctl = job->ctl;
    struct node *history = NULL;
    char path[PLACE_PATH_SIZE];
    struct err err;

    (void)snprintf(
        path, sizeof path, "%s/" HISTORY_FILE_NAME,
        node_text(tree_get(job->made, "raft.data_dir")));
    if (ctl_get(ctl, "/history", &history, NULL, &err) != STATUS_OK ||
        tree_json_print(history, 0, &ctl->text, &err) != STATUS_OK ||
        place_replace(path, ctl->text.data, &job->user, &err) != STATUS_OK) {
        (void)printf("Warning: Patroni's history does not come along: %s.\n", err.text);
    }
    text_init(&ctl->text, ctl->text.data, ctl->text.size);
}

static enum status write_new(struct adoption *job, const struct node *shared, struct err *err)
{
    struct ctl *ctl = job->ctl;
    enum status status;

    job->made = tree_copy(&ctl->tree, job->old);
    status = job->made == NULL ? ERR(err, FULL, "out of memory")
                               : adopt_settings(&ctl->tree, job->made, shared, err);
    if (status == STATUS_OK) {
        inherit_directory(&ctl->tree, job->made, job->patroni.dir); /* For the shared part. */
        status = try_settings(job, err);
    }
    text_add(&ctl->text, ADOPT_HEAD INVITE_HEAD);
    if (status == STATUS_OK) {
        status = tree_yaml_print(job->made, &ctl->text, err);
    }
    if (status == STATUS_OK) {
        status = finish_forget(&job->finish, err); /* An earlier try may still wait. */
    }
    if (status == STATUS_OK) {
        status = put_earlier_aside(ctl, ctl->text.data, err);
    }
    if (status == STATUS_OK) {
        status = invite_settle(ctl, job->made, ctl->text.data, INVITE_BESIDE, err);
    }
    text_init(&ctl->text, ctl->text.data, ctl->text.size);
    if (status == STATUS_OK) {
        keep_history(job);
    }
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

static void say_variables(const struct adoption *job)
{
    const struct node *variables = tree_get(job->made, "postgresql.environment");

    if (variables != NULL) {
        (void)printf("These variables of Patroni are in postgresql.environment:");
        for (const struct node *at = variables->first; at != NULL; at = at->next) {
            (void)printf(" %s", at->key);
        }
        (void)printf("\n");
    }
}

static int take_over(const struct adoption *job, bool is_first)
{
    struct take_over step = {
        .ctl = job->ctl,
        .patroni = &job->patroni,
        .name = own_name(job),
        .cluster = job->cluster,
        .config = job->config,
        .finish = &job->finish,
        .is_first = is_first,
    };

    return take_over_begin(&step, job->code);
}

/* --- On the machine of the leader --- */

/* What the whole cluster does in another way, or could. */
static void say_cluster_differences(const struct adoption *job)
{
    const char *ttl = node_text(tree_get(job->made, "bootstrap.dcs.ttl"));
    const uint32_t voters =
        tree_child(job->cluster, "members")->count + (job->witness.name[0] != '\0');
    const struct node *mode = tree_get(job->config, "synchronous_mode");
    bool is_synchronous = mode != NULL;
    int64_t ttl_ms = 0;

    if (mode != NULL && !node_bool(mode, &is_synchronous)) {
        is_synchronous = true; /* quorum */
    }
    if (value_seconds(ttl, &ttl_ms) && ttl_ms > SHORT_TTL_MS) {
        (void)printf(
            is_synchronous
                ? "ttl stays %s; with ttl 2 a lost primary would be replaced within a second, but "
                  "so would one that is silent for 0.6 s.\n"
                : "ttl stays %s; with ttl 10 a lost primary would be replaced after 10 s, and with "
                  "synchronous_mode quorum and ttl 2 within a second and without lost commits.\n",
            ttl);
    }
    if (voters > 1) {
        (void)printf(
            "The nodes are their own store now: %u of the %u must run for a primary.\n",
            voters / 2 + 1, voters);
    }
    if (tree_get(job->made, "postgresql.use_pg_rewind") == NULL &&
        tree_get(job->config, "postgresql.use_pg_rewind") == NULL) {
        (void)printf("A former primary will be rewound. To leave it as Patroni did, set "
                     "use_pg_rewind to false.\n");
    }
    if (member_flag(job->config, "pause")) {
        (void)printf("Patroni's pause does not come along. For a new one, run: " CTL_NAME
                     " pause\n");
    }
}

static void say_how_to_go_on(const struct adoption *job)
{
    (void)printf(
        "Each node has its settings. Now let " PRODUCT_NAME
        " take over. PostgreSQL keeps running:\n\n"
        "    patronictl pause --wait                  on one machine\n"
        "    sudo systemctl disable --now %-11s on each machine\n"
        "    sudo systemctl enable --now " PRODUCT_NAME "      on each machine, first on %s\n"
        "    " CTL_NAME " list\n",
        job->patroni.service, own_name(job));
}

struct invitation {
    struct handout handout; /* It comes first, so that its callback finds the rest. */
    const struct adoption *job;
};

static void say_what_to_do(const struct handout *handout)
{
    const struct adoption *job = ((const struct invitation *)(const void *)handout)->job;

    (void)printf(
        "Run this on each other machine%s:\n\n    sudo %s adopt %s--from %s%s%s\n\n",
        job->file == NULL ? "" : ", with the path of its own file", CTL_NAME,
        job->force ? "--force " : "", handout->address, job->file == NULL ? "" : " ",
        job->file == NULL ? "" : job->file);
    if (job->witness.name[0] != '\0') {
        (void)printf(
            "On the witness %s, install " PRODUCT_NAME " and run:\n\n    sudo %s join %s\n\n",
            job->witness.name, CTL_NAME, handout->address);
    }
    (void)printf(
        "It asks for this code: %s\n"
        "Keep the code secret: it opens the password of the nodes. Ctrl-C ends it.\n",
        handout->code);
    (void)fflush(stdout);
}

/* All members but this one, and the witness. */
static enum status find_others(
    const struct adoption *job, const char *text, struct handout *handout, struct err *err)
{
    static char numbers[PLAN_NODES_MAX][PLAN_ADDRESS_SIZE];
    struct handout_item *item = handout->items;

    for (const struct node *member = tree_child(job->cluster, "members")->first; member != NULL;
         member = member->next) {
        const char *name = member_field(member, "name");
        char *number = numbers[item - handout->items];
        char host[NODES_URL_SIZE];

        if (!nodes_host(member_field(member, "api_url"), host, sizeof host) ||
            !place_find_address(host, number, PLAN_ADDRESS_SIZE)) {
            return ERR(
                err, NOT_FOUND,
                "this machine finds no IP address for %s, whose REST API is at \"%s\"; check its "
                "restapi.connect_address, and the name server or /etc/hosts here",
                name, member_field(member, "api_url"));
        }
        if (!text_equal(name, own_name(job))) {
            *item++ = (struct handout_item){.name = name, .address = number, .text = text};
        }
    }
    handout->item_count = (uint32_t)(item - handout->items);
    if (job->witness.name[0] == '\0') {
        return STATUS_OK;
    }
    handout->item_count++;
    *item = (struct handout_item){.name = job->witness.name, .address = job->witness.address};
    return invite_write_other(job->ctl, job->made, &job->witness, &item->text, err);
}

static enum status hand_out(const struct adoption *job, const struct node *shared, struct err *err)
{
    struct handout_item items[PLAN_NODES_MAX];
    char own[NODES_URL_SIZE];
    char number[PLAN_ADDRESS_SIZE];
    char code[HANDOUT_CODE_SIZE];
    struct invitation invitation = {
        .handout.code = code,
        .handout.address = number,
        .handout.port = HANDOUT_PORT,
        .handout.items = items,
        .handout.timeout_ms = INVITE_MS,
        .handout.ready = say_what_to_do,
        .handout.told = invite_tell,
        .job = job,
    };
    enum status status = tree_yaml_print(shared, &job->ctl->text, err);

    if (status == STATUS_OK) {
        status = find_others(job, job->ctl->text.data, &invitation.handout, err);
    }
    if (status != STATUS_OK || invitation.handout.item_count == 0) {
        return status;
    }
    if (!invite_find_own_address(job->made, number, sizeof number) &&
        (!nodes_host(node_text(tree_get(job->old, "restapi.connect_address")), own, sizeof own) ||
         !place_find_address(own, number, sizeof number))) {
        return ERR(err, INVALID, "%s: restapi.connect_address is no address", job->patroni.file);
    }
    handout_make_code(code);
    status = handout_give(&invitation.handout, err);
    return status == STATUS_TIMEOUT
               ? ERR(err, TIMEOUT,
                     "not every machine has come. Run the command again for a new code")
               : status;
}

/* Without it the cluster would begin with two votes, and need both. */
static enum status await_witness(const struct adoption *job, struct err *err)
{
    const uint64_t end_ms = clock_boot_ms() + WITNESS_MS;
    const uint16_t port = (uint16_t)strtoul(job->raft_port, NULL, 10);

    while (job->witness.name[0] != '\0' &&
           place_knock(job->witness.address, port, WITNESS_MS) != 0) {
        if (clock_boot_ms() >= end_ms || !prompt_pause(POLL_SECONDS)) {
            return ERR(
                err, TIMEOUT,
                "the daemon of the witness %s does not answer at port %u, so nothing was stopped. "
                "Look at its log, and begin again",
                job->witness.name, (unsigned)port);
        }
    }
    return STATUS_OK;
}

static enum status take_witness(struct adoption *job, const char *typed, struct err *err)
{
    const struct node *members = tree_child(job->cluster, "members");
    enum status status = invite_read_node(typed, &job->witness, err);

    job->witness.witness = true;
    if (status == STATUS_OK && members->count >= PLAN_NODES_MAX) {
        return ERR(
            err, INVALID, "a cluster has at most %d members, so leave out the witness",
            PLAN_NODES_MAX);
    }
    for (const struct node *at = members->first; at != NULL && status == STATUS_OK; at = at->next) {
        struct plan_node member;

        neighbours_read_member(at, &member);
        if (text_equal(member.name, job->witness.name) ||
            text_equal(member.address, job->witness.address)) {
            status =
                ERR(err, INVALID,
                    "%s: the witness needs a name and a machine of its own, and %s has this one",
                    typed, member.name);
        }
    }
    return status;
}

/* With a store on other machines, either of two nodes could be lost. */
static enum status choose_witness(struct adoption *job, const char *typed, struct err *err)
{
    char answer[CONF_NAME_MAX + CONF_HOST_MAX];

    if (typed != NULL) {
        return text_equal(typed, "none") ? STATUS_OK : take_witness(job, typed, err);
    }
    if (tree_child(job->cluster, "members")->count != 2) {
        return STATUS_OK;
    }
    (void)printf("This cluster has two nodes. Without Patroni's store both would have to run: the "
                 "loss of the\n"
                 "replica would stop the primary. So it needs a witness, which votes and runs no "
                 "PostgreSQL.\n"
                 "A machine of the store will do.\n");
    while (prompt_is_terminal() &&
           prompt_text("Witness, as NAME=ADDRESS", "", answer, sizeof answer)) {
        if (take_witness(job, answer, err) == STATUS_OK) {
            return STATUS_OK;
        }
        (void)ctl_fail(err);
    }
    return ERR(
        err, REFUSED,
        "nothing was changed. Add --witness NAME=ADDRESS, or --witness none to take that risk");
}

static enum status check_first(struct adoption *job, const char *witness, struct err *err)
{
    const struct node *leader = member_find_leader(job->cluster);
    enum status status;

    if (leader == NULL || !text_equal(member_field(leader, "name"), own_name(job))) {
        return ERR(
            err, REFUSED, "begin on the machine of the primary, which is %s",
            leader == NULL ? "missing now" : member_field(leader, "name"));
    }
    if (adopt_check_schedules(job->cluster, err) != STATUS_OK) {
        if (job->takes_over) {
            return err->status;
        }
        (void)printf("Warning: %s.\n", err->text); /* The user chooses when Patroni stops. */
    }
    status = adopt_check_cluster(job->cluster, err);
    return status == STATUS_OK ? choose_witness(job, witness, err) : status;
}

static int begin(struct adoption *job, const char *witness)
{
    struct ctl *ctl = job->ctl;
    struct adopt_source source = {
        .cluster = job->cluster, .config = job->config, .raft_port = job->raft_port};
    struct node *shared;
    struct err err;

    if (check_first(job, witness, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    source.password = invite_password(ctl, "raft.password");
    source.witness = job->witness.name[0] == '\0' ? NULL : plan_host(&job->witness);
    shared = source.password == NULL ? NULL : adopt_shared(&ctl->tree, &source);
    if (shared == NULL) {
        return ctl_error("out of memory");
    }
    if (write_new(job, shared, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (job->takes_over) {
        ctl_put_true(ctl, shared, TAKE_OVER);
    }
    say_differences(ctl);
    say_variables(job);
    say_cluster_differences(job);
    if (hand_out(job, shared, &err) != STATUS_OK ||
        (job->takes_over && await_witness(job, &err) != STATUS_OK)) {
        return ctl_fail(&err);
    }
    if (job->takes_over) {
        return take_over(job, true);
    }
    say_how_to_go_on(job);
    return CTL_OK;
}

/* --- On the other machines --- */

static enum status keep(void *owner, char *text, struct err *err)
{
    struct adoption *job = owner;
    struct node *shared = NULL;
    enum status status = tree_yaml_parse(&job->ctl->tree, text, strlen(text), NULL, &shared, err);

    if (status == STATUS_OK && tree_get(shared, "witness") != NULL) {
        return ERR(
            err, INVALID, "this machine is to be the witness, so run " CTL_NAME " join here");
    }
    if (status == STATUS_OK) {
        job->takes_over = job->takes_over || tree_get(shared, TAKE_OVER) != NULL;
        status = write_new(job, shared, err);
    }
    return status;
}

static int follow(struct adoption *job, const char *from)
{
    struct err err;

    if (job->code[0] == '\0' && !prompt_secret("Code", job->code, sizeof job->code)) {
        return CTL_FAILED;
    }
    if (handout_fetch(from, HANDOUT_PORT, job->code, keep, job, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    say_differences(job->ctl);
    say_variables(job);
    return job->takes_over ? take_over(job, false) : CTL_OK;
}

/* --- A second run --- */

#define BEGIN_ANEW (-1) /* Beside the exit statuses. */

static int go_on(struct adoption *job, const char *from)
{
    struct ctl *ctl = job->ctl;
    struct take_over step = {.ctl = ctl, .finish = &job->finish};
    struct node *note = NULL;
    struct node *root = NULL;
    struct err err;

    if (finish_read(&job->finish, &ctl->tree, &note, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (note == NULL && file_exists(job->finish.log) && here_runs(ADOPT_STORE_DIR)) {
        (void)printf(
            PRODUCT_NAME " has taken over on this machine already. The output of that is in %s\n",
            job->finish.log);
        return CTL_OK;
    }
    if (note == NULL || !file_exists(invite_path(ctl))) {
        return BEGIN_ANEW;
    }
    if (invite_read_own(ctl, &root, &err) != STATUS_OK ||
        take_login(ctl, root, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    switch (take_over_recall(&step, note, &job->user, &job->patroni)) {
    case TAKE_OVER_NONE:
        return BEGIN_ANEW;
    case TAKE_OVER_WAITING: /* The first machine may have begun anew, with another code. */
        if (from == NULL) {
            return BEGIN_ANEW;
        }
        if (!prompt_secret("Code", job->code, sizeof job->code)) {
            return CTL_FAILED;
        }
        return take_over_has_code(note, job->code) ? take_over_go_on(&step) : BEGIN_ANEW;
    case TAKE_OVER_BEGUN:
        break;
    }
    if (job->patroni.pid != 0 && here_was_member(ADOPT_STORE_DIR)) {
        return BEGIN_ANEW; /* The cluster has moved back to Patroni since. */
    }
    return job->takes_over || from != NULL
               ? take_over_go_on(&step)
               : ctl_error("a take-over has begun on this machine. To go on, add --take-over");
}

int cmd_adopt(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "adopt [OPTION]... [FILE]";
    static struct adoption job;
    const char *from = NULL;
    const char *witness = NULL;
    const char *raft_port = NULL;
    const struct options_spec specs[] = {
        OPTION_VALUE(
            "from", 0, &from, "ADDRESS", "the machine on which this command has shown a code"),
        OPTION_FLAG(
            "take-over", 0, &job.takes_over,
            "stop Patroni and start " PRODUCT_NAME " when each machine has its settings"),
        OPTION_VALUE(
            "witness", 0, &witness, "NAME=ADDRESS",
            "a further machine that only votes. Two nodes need one, or the word none"),
        OPTION_VALUE(
            "raft-port", 0, &raft_port, "PORT", "where the nodes agree; default " NODES_RAFT_PORT),
        OPTION_FLAG("force", 0, &job.force, "go on although a login or another trial fails"),
    };
    int64_t port = 1;
    struct err err;
    int status;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (!call.ok || call.count > 1) {
        return ctl_call_usage(&call, usage);
    }
    if (from != NULL && (witness != NULL || raft_port != NULL)) {
        return ctl_error("give --witness and --raft-port on the first machine, without --from");
    }
    if (raft_port != NULL &&
        (!value_count(raft_port, &port) || port < 1 || port > UINT16_MAX || port == HANDOUT_PORT)) {
        return ctl_error(
            "--raft-port %s: give a number from 1 to 65535, but not %d", raft_port, HANDOUT_PORT);
    }
    job.ctl = ctl;
    job.file = call.words[0];
    job.raft_port = raft_port == NULL ? NODES_RAFT_PORT : raft_port;
    finish_init(&job.finish, ADOPT_STORE_DIR, "adopt");
    status = place_find_user(&job.user, &err) == STATUS_OK ? go_on(&job, from) : ctl_fail(&err);
    if (status != BEGIN_ANEW) {
        return status;
    }
    if (read_old(&job, &err) != STATUS_OK || ask_patroni(&job, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return from == NULL ? begin(&job, witness) : follow(&job, from);
}
