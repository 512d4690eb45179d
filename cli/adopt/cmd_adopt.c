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

#include "base/file_sys.h"
#include "cli/adopt/adopt.h"
#include "cli/adopt/inherit.h"
#include "cli/adopt/take_over.h"
#include "cli/adopt/trial_sys.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/kit/await.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/node_sys.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/provision/invite.h"
#include "cli/provision/member_addresses.h"
#include "cli/provision/settle_node.h"
#include "conf/history_file.h"
#include "conf/tree_json.h"
#include "conf/tree_yaml.h"

#define TAKE_OVER "take_over" /* A key beside the settings: do as the first machine does. */

/* The first line of a file that this command has made. */
#define ADOPT_HEAD "# These settings were those of Patroni.\n"

#define WITNESS_MS   30000
#define POLL_MS      200
#define SHORT_TTL_MS 2000

struct adoption {
    struct ctl *ctl;
    const char *file; /* As it was typed; NULL: it was not. */
    const char *raft_port;
    bool takes_over;
    bool force;
    struct place_user user;
    struct meeting meeting;
    struct take_over over; /* Also what Patroni has told. */
    struct node *old;      /* Patroni's settings, with its variables. */
    struct node *made;
    struct node *shared; /* What the first machine gives to the others. */
    const char *typed_witness;
    struct plan_node witness; /* Without a name there is none. */
};

/* --- What Patroni has --- */

static enum status read_old(struct adoption *job, struct err *err)
{
    const struct patroni *patroni = &job->over.patroni;
    struct tree *tree = &job->ctl->tree;

    if (patroni_find(job->file, &job->user, &job->over.patroni, err) != STATUS_OK ||
        conf_gather(
            tree, patroni->file[0] == '\0' ? NULL : patroni->file, patroni->variables, &job->old,
            err) != STATUS_OK) {
        return err->status;
    }
    if (tree_get(job->old, "postgresql") == NULL) {
        return ERR(err, INVALID, "%s: this is not a Patroni settings file", patroni->file);
    }
    if (patroni->pid == 0) {
        (void)printf(
            "Warning: no Patroni on this machine was started with %s. If its service sets "
            "environment variables, pass them to this command.\n",
            patroni->file);
    } else {
        inherit_variables(tree, job->old, patroni->variables, this_node_environment());
    }
    inherit_directory(tree, job->old, patroni->dir);
    job->over.name = member_field(job->old, "name");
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

static int ask_patroni(void *argument)
{
    struct adoption *job = argument;
    struct err err;

    if (read_old(job, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (take_login(job->ctl, job->old, &err) != STATUS_OK ||
        ctl_get(job->ctl, "/cluster", &job->over.cluster, NULL, &err) != STATUS_OK ||
        ctl_get(job->ctl, "/config", &job->over.config, NULL, &err) != STATUS_OK) {
        return ctl_error("Patroni must be running on this machine: %s", err.text);
    }
    return CTL_OK;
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
        .cluster = job->over.cluster,
        .user = &job->user,
    };

    problems_init(&problems);
    conf_read(&conf, tree, job->made, job->over.patroni.file, CONF_CHECK_STRICT, &problems);
    for (uint32_t i = 0; i < problems.count; i++) {
        if (problems.items[i].is_error) {
            (void)printf("Problem: %s.\n", problems.items[i].text);
        }
    }
    if (problems.error_count > 0) {
        return ERR(
            err, INVALID,
            "nothing was changed. Fix these problems in Patroni's settings, and run the command "
            "again");
    }
    conf_dynamic_read(&dynamic, tree, conf.bootstrap.dcs, &problems);
    conf_postgresql_read(&postgresql, tree, &conf, dynamic.postgresql, &problems);
    trial.frees_raft_port = old_raft != NULL && strtoul(nodes_port(old_raft, "0"), NULL, 10) ==
                                                    conf.raft.self_addr.port;
    if (this_node_was_member(conf.raft.data_dir)) {
        return ERR(
            err, REFUSED,
            "this machine was a node before, and would continue with its old state. First run: "
            "sudo " CTL_NAME " setup --undo");
    }
    if (!trial_passes(&trial) && !job->force) {
        return ERR(
            err, REFUSED,
            "nothing was changed. Fix these problems and run the command again, or add --force");
    }
    return job->takes_over ? patroni_check_service(&job->over.patroni, err) : STATUS_OK;
}

/* No daemon has used the file of an earlier try. The user may have changed it, so it is kept. */
static enum status put_earlier_aside(const struct ctl *ctl, const char *text, struct err *err)
{
    const char *path = settle_path(ctl);
    const char *aside = DIRS_PATH("%s.before", path);
    char *found = NULL;
    enum status status =
        file_exists(path) ? file_read_alloc(path, CONF_FILE_BYTES, &found, NULL, err) : STATUS_OK;

    if (found != NULL && text_starts_with(found, ADOPT_HEAD) && !text_equal(found, text)) {
        (void)printf("The settings from an earlier attempt were moved to %s.\n", aside);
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
    struct err err;

    if (ctl_get(ctl, "/history", &history, NULL, &err) != STATUS_OK ||
        tree_json_print(history, 0, &ctl->text, &err) != STATUS_OK ||
        place_replace(ADOPT_STORE_DIR "/" HISTORY_FILE_NAME, ctl->text.data, &job->user, &err) !=
            STATUS_OK) {
        (void)printf("Warning: Patroni's history was not imported: %s.\n", err.text);
    }
    text_init(&ctl->text, ctl->text.data, ctl->text.size);
}

static enum status write_new(struct adoption *job, const struct node *shared, struct err *err)
{
    struct ctl *ctl = job->ctl;
    struct text text = ctl->text;

    job->made = tree_copy(&ctl->tree, job->old);
    if (job->made == NULL || adopt_settings(&ctl->tree, job->made, shared, err) != STATUS_OK) {
        return job->made == NULL ? ERR(err, FULL, "out of memory") : err->status;
    }
    inherit_directory(&ctl->tree, job->made, job->over.patroni.dir); /* For the shared part. */
    text_add(&text, ADOPT_HEAD SETTLE_HEAD);
    if (try_settings(job, err) != STATUS_OK ||
        tree_yaml_print(job->made, &text, err) != STATUS_OK) {
        return err->status;
    }
    if (operation_forget(&job->over.operation) != CTL_OK) {
        return ERR(err, REFUSED, "an earlier attempt is still waiting on this machine");
    }
    if (put_earlier_aside(ctl, text.data, err) != STATUS_OK ||
        settle_write(ctl, job->made, text.data, SETTLE_BESIDE, err) != STATUS_OK) {
        return err->status;
    }
    keep_history(job);
    /* An adoption that was undone has left its list. */
    return this_node_forget_members(node_text(tree_get(job->made, "postgresql.data_dir")), err);
}

/* PostgreSQL's own program reads the parameters. The daemon leaves out what it refuses. */
static void say_refused(struct conf_file *file)
{
    struct trial_complaint complaints[TRIAL_COMPLAINTS_MAX];
    struct this_node_programs programs;
    uint32_t count;
    struct conf_postgresql postgresql;
    struct problems problems;

    problems_init(&problems);
    conf_postgresql_read(
        &postgresql, &file->tree, &file->conf,
        tree_get(file->conf.root, "bootstrap.dcs.postgresql"), &problems);
    this_node_look_at_programs(&postgresql, 0, &programs);
    count = programs.missing[0] != '\0'
                ? 0
                : this_node_try_parameters(programs.postgres, &postgresql, complaints);
    if (count > 0) {
        (void)printf("PostgreSQL rejects the following, so " PRODUCT_NAME " omits it:\n");
    }
    for (uint32_t i = 0; i < count; i++) {
        (void)printf("  %s\n", complaints[i].text);
    }
}

/* Whatever is no error and differs all the same. */
static int say_differences(void *argument)
{
    const struct adoption *job = argument;
    const struct ctl *ctl = job->ctl;
    const struct node *variables = tree_get(job->made, "postgresql.environment");
    const char *const no_variables[] = {NULL};
    struct problems problems;
    struct conf_file file;

    problems_init(&problems);
    if (conf_load(&file, settle_path(ctl), no_variables, CONF_CHECK_STRICT, &problems) ==
        STATUS_OK) {
        say_refused(&file);
        conf_unload(&file);
    }
    (void)printf("This machine is configured in %s.\n", settle_path(ctl));
    if (problems.count > 0) {
        (void)printf("The settings differ from Patroni's as follows:\n");
    }
    for (uint32_t i = 0; i < problems.count; i++) {
        (void)printf("  %s\n", problems.items[i].text);
    }
    if (variables != NULL) {
        (void)printf("These variables from Patroni's environment are in postgresql.environment:");
        for (const struct node *at = variables->first; at != NULL; at = at->next) {
            (void)printf(" %s", at->key);
        }
        (void)printf("\n");
    }
    return CTL_OK;
}

/* --- On the machine of the leader --- */

/* What the whole cluster does in another way, or could. */
static void say_cluster_differences(const struct adoption *job)
{
    const char *ttl = node_text(tree_get(job->made, "bootstrap.dcs.ttl"));
    const uint32_t voters =
        tree_child(job->over.cluster, "members")->count + (job->witness.name[0] != '\0');
    const struct node *mode = tree_get(job->over.config, "synchronous_mode");
    bool is_synchronous = mode != NULL;
    int64_t ttl_ms = 0;

    if (mode != NULL && !node_bool(mode, &is_synchronous)) {
        is_synchronous = true; /* quorum */
    }
    if (value_seconds(ttl, &ttl_ms) && ttl_ms > SHORT_TTL_MS) {
        (void)printf(
            is_synchronous ? "ttl stays %s; with ttl 2, a failed primary would be replaced within "
                             "a second, but so would one that does not respond for 0.6 s.\n"
                           : "ttl stays %s; with ttl 10, a failed primary would be replaced after "
                             "10 s. With synchronous_mode quorum and ttl 2, it would be replaced "
                             "within a second, without losing commits.\n",
            ttl);
    }
    if (voters > 1) {
        (void)printf(
            "The nodes now replace the DCS: %u of the %u must be running for the cluster to have a "
            "primary.\n",
            voters / 2 + 1, voters);
    }
    if (tree_get(job->made, "postgresql.use_pg_rewind") == NULL &&
        tree_get(job->over.config, "postgresql.use_pg_rewind") == NULL) {
        (void)printf("use_pg_rewind stays off, so a former primary whose WAL has diverged waits "
                     "for `" CTL_NAME " reinit`. To rewind it automatically, run: sudo " CTL_NAME
                     " edit-config -s postgresql.use_pg_rewind=true\n");
    }
    if (member_flag(job->over.config, "pause")) {
        (void)printf(
            "Patroni's pause is not carried over. To pause the cluster again, run: " CTL_NAME
            " pause\n");
    }
}

static enum status take_witness(struct adoption *job, const char *typed, struct err *err)
{
    const struct node *members = tree_child(job->over.cluster, "members");
    enum status status = invite_read_node(typed, &job->witness, err);

    job->witness.witness = true;
    if (status == STATUS_OK && members->count >= PLAN_NODES_MAX) {
        return ERR(
            err, INVALID, "a cluster has at most %d members, so omit the witness", PLAN_NODES_MAX);
    }
    for (const struct node *at = members->first; at != NULL && status == STATUS_OK; at = at->next) {
        struct plan_node member;

        member_addresses_read_member(at, &member);
        if (text_equal(member.name, job->witness.name) ||
            text_equal(member.address, job->witness.address)) {
            status =
                ERR(err, INVALID,
                    "%s: the witness needs its own name and machine, but this conflicts with %s",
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
    if (tree_child(job->over.cluster, "members")->count != 2) {
        return STATUS_OK;
    }
    (void)printf("This cluster has two nodes. Without Patroni's DCS, both would have to be "
                 "running: losing the\n"
                 "replica would stop the primary. It therefore needs a witness, which votes but "
                 "does not run\n"
                 "PostgreSQL. You can use one of the DCS machines.\n");
    while (prompt_is_terminal() &&
           prompt_text("Witness, as NAME=ADDRESS", "", answer, sizeof answer)) {
        if (take_witness(job, answer, err) == STATUS_OK) {
            return STATUS_OK;
        }
        (void)ctl_fail(err);
    }
    return ERR(
        err, REFUSED,
        "nothing was changed. Add --witness NAME=ADDRESS, or --witness none to accept that risk");
}

static int check_cluster(void *argument)
{
    struct adoption *job = argument;
    const struct node *leader = member_find_leader(job->over.cluster);
    struct err err;

    if (leader == NULL || !text_equal(member_field(leader, "name"), job->over.name)) {
        return ctl_error(
            "run this command first on the primary, which is %s",
            leader == NULL ? "currently missing" : member_field(leader, "name"));
    }
    if (adopt_check_schedules(job->over.cluster, &err) != STATUS_OK) {
        if (job->takes_over) {
            return ctl_fail(&err);
        }
        (void)printf("Warning: %s.\n", err.text); /* The user chooses when Patroni stops. */
    }
    return adopt_check_cluster(job->over.cluster, &err) == STATUS_OK &&
                   choose_witness(job, job->typed_witness, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

static int make_settings(void *argument)
{
    struct adoption *job = argument;
    const struct adopt_source source = {
        .cluster = job->over.cluster,
        .config = job->over.config,
        .password = settle_password(job->ctl, "raft.password"),
        .raft_port = job->raft_port,
        .witness = job->witness.name[0] == '\0' ? NULL : plan_host(&job->witness),
    };
    struct err err;

    job->shared = source.password == NULL ? NULL : adopt_shared(&job->ctl->tree, &source);
    if (job->shared == NULL) {
        return ctl_error("out of memory");
    }
    if (job->takes_over) {
        ctl_put_true(job->ctl, job->shared, TAKE_OVER);
    }
    return write_new(job, job->shared, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

static int hand_out(void *argument)
{
    struct adoption *job = argument;
    struct meeting *meeting = &job->meeting;
    char command[2 * PLACE_PATH_SIZE];
    char lines[PLACE_PATH_SIZE];
    char own[PLAN_ADDRESS_SIZE];
    const struct meeting_call call = {
        .command = command,
        .remark = lines,
        .secret = "the password that the nodes share",
        .arrived = "received its settings",
    };
    const char *settings = NULL;
    struct text remark;
    struct err err;

    say_cluster_differences(job);
    if (tree_yaml_print(job->shared, &job->ctl->text, &err) != STATUS_OK ||
        meeting_add_members(meeting, job->over.cluster, job->over.name, &err) != STATUS_OK ||
        (job->witness.witness &&
         invite_write_other(job->ctl, job->made, &job->witness, &settings, &err) != STATUS_OK)) {
        return ctl_fail(&err);
    }
    meeting_tell_all(meeting, job->ctl->text.data);
    if (invite_find_own_address(job->made, own, sizeof own)) {
        text_copy_cut(meeting->address, sizeof meeting->address, own);
    }
    text_print(
        command, sizeof command, "adopt %s%s%s--from", job->force ? "--force " : "",
        job->file == NULL ? "" : job->file, job->file == NULL ? "" : " ");
    text_init(&remark, lines, sizeof lines);
    text_add(
        &remark, job->file == NULL ? "" : "On each machine, specify the path of its own file.\n");
    if (settings != NULL) {
        meeting_add(meeting, job->witness.name, job->witness.address, settings);
        text_addf(
            &remark,
            "On the witness %s, install " PRODUCT_NAME
            " and run this instead:\n\n    sudo " CTL_NAME " join %s%s\n\n",
            job->witness.name, meeting->address,
            meeting->code_file == NULL ? "" : " --code-file FILE");
    }
    return meeting_open(meeting, &call, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

/* Without the witness the cluster would begin with two votes, and need both. */
static int await_witness(void *argument)
{
    const struct adoption *job = argument;
    const uint16_t port = (uint16_t)strtoul(job->raft_port, NULL, 10);
    struct await await = await_begin(NULL, WITNESS_MS, POLL_MS);

    while (job->takes_over && job->witness.witness &&
           place_knock(job->witness.address, port, WITNESS_MS) != 0) {
        await_tell(&await, "Waiting for the daemon on %s.", job->witness.name);
        if (!await_more(&await)) {
            return ctl_error(
                "the daemon on the witness %s does not respond on port %u, so nothing was stopped. "
                "Check its log, and start again",
                job->witness.name, (unsigned)port);
        }
    }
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
            err, INVALID, "this machine is the designated witness, so run " CTL_NAME " join here");
    }
    if (status == STATUS_OK) {
        job->takes_over = job->takes_over || tree_get(shared, TAKE_OVER) != NULL;
        status = write_new(job, shared, err);
    }
    /* The first machine counts on this one as soon as this returns. */
    job->over.is_first = false;
    operation_init(&job->over.operation, &take_over_kind, job->ctl, ADOPT_STORE_DIR, &job->over);
    text_copy_cut(job->over.code, sizeof job->over.code, job->meeting.code);
    return status == STATUS_OK && job->takes_over ? operation_save(&job->over.operation, err)
                                                  : status;
}

static int fetch_settings(void *argument)
{
    struct adoption *job = argument;
    struct err err;

    return meeting_come(&job->meeting, keep, job, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

/* --- On all machines --- */

static int take_over(void *argument)
{
    struct adoption *job = argument;

    job->over.is_first = job->meeting.from == NULL;
    if (job->over.is_first && !job->takes_over) {
        (void)printf(
            "All nodes are configured. Now let " PRODUCT_NAME
            " take over. PostgreSQL keeps running:\n"
            "\n"
            "    patronictl pause --wait                  on one machine\n"
            "    sudo systemctl disable --now %-11s on each machine\n"
            "    sudo systemctl enable --now " PRODUCT_NAME "      on each machine, first on %s\n"
            "    " CTL_NAME " list\n",
            job->over.patroni.service, job->over.name);
    }
    if (!job->takes_over) {
        return CTL_OK;
    }
    return (job->over.is_first ? operation_begin : operation_go_on)(&job->over.operation);
}

static const struct operation_step first_steps[] = {
    {"patroni",     ask_patroni,     NULL, OPERATION_ASK, 0},
    {"cluster",     check_cluster,   NULL, OPERATION_ASK, 0},
    {"settings",    make_settings,   NULL, OPERATION_ASK, 0},
    {"differences", say_differences, NULL, OPERATION_ASK, 0},
    {"invite",      hand_out,        NULL, OPERATION_ASK, 0},
    {"witness",     await_witness,   NULL, OPERATION_ASK, 0},
    {"take-over",   take_over,       NULL, OPERATION_ASK, 0},
    {NULL,          NULL,            NULL, OPERATION_ASK, 0},
};

static const struct operation_step other_steps[] = {
    {"patroni",     ask_patroni,     NULL, OPERATION_ASK, 0},
    {"settings",    fetch_settings,  NULL, OPERATION_ASK, 0},
    {"differences", say_differences, NULL, OPERATION_ASK, 0},
    {"take-over",   take_over,       NULL, OPERATION_ASK, 0},
    {NULL,          NULL,            NULL, OPERATION_ASK, 0},
};

static const struct operation_step *steps(const void *job)
{
    return ((const struct adoption *)job)->meeting.from == NULL ? first_steps : other_steps;
}

static const struct operation_kind kind = {.name = "adopt", .steps = steps};

/* --- A second run --- */

#define BEGIN_ANEW (-1) /* Beside the exit statuses. */

/* A first machine that has begun anew has another code, or waits for this one again. */
static int wait_on(struct adoption *job)
{
    struct await await = await_begin(job->ctl, MEETING_MS, POLL_MS);
    char letters[sizeof job->over.code];
    struct err err;

    if (meeting_ask_code(&job->meeting, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    text_copy_cut(letters, sizeof letters, job->meeting.code);
    if (!text_equal_nocase(letters, job->over.code)) {
        return BEGIN_ANEW;
    }
    while (job->meeting.code_file != NULL && !take_over_has_begun(&job->over) &&
           await_more(&await)) {
        const enum status status = meeting_visit(&job->meeting, NULL, NULL, &err);

        if (status == STATUS_OK) {
            return BEGIN_ANEW;
        }
        if (status == STATUS_REFUSED) {
            break; /* The meeting at which this machine got its settings still goes on. */
        }
        await_tell(&await, "Waiting for the command on %s.", job->meeting.from);
    }
    job->over.operation.had_worker = false; /* One that has ended meanwhile may be repeated. */
    return operation_go_on(&job->over.operation);
}

static int go_on(struct adoption *job)
{
    struct ctl *ctl = job->ctl;
    struct operation *earlier = &job->over.operation;
    struct node *root = NULL;
    struct err err;

    if (!earlier->is_recalled && file_exists(earlier->log) && this_node_runs(ADOPT_STORE_DIR)) {
        (void)printf(
            PRODUCT_NAME " has already taken over on this machine. The output is in %s\n",
            earlier->log);
        return CTL_OK;
    }
    if (!earlier->is_recalled || !file_exists(settle_path(ctl))) {
        return BEGIN_ANEW;
    }
    if (settle_read_own(ctl, &root, &err) != STATUS_OK ||
        take_login(ctl, root, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    switch (take_over_recall(&job->over, &job->user)) {
    case TAKE_OVER_NONE:
        return BEGIN_ANEW;
    case TAKE_OVER_WAITING:
        return job->meeting.from == NULL ? BEGIN_ANEW : wait_on(job);
    case TAKE_OVER_BEGUN:
        break;
    }
    if (job->over.patroni.pid != 0 && this_node_was_member(ADOPT_STORE_DIR)) {
        return BEGIN_ANEW; /* The cluster has moved back to Patroni since. */
    }
    return job->takes_over || job->meeting.from != NULL
               ? operation_go_on(earlier)
               : ctl_error(
                     "a takeover is in progress on this machine. To continue, add --take-over");
}

int cmd_adopt(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "adopt [OPTION]... [FILE]";
    static struct adoption job;
    const char *raft_port = NULL;
    const struct options_spec specs[] = {
        OPTION_VALUE(
            "from", 0, &job.meeting.from, "ADDRESS",
            "the machine where this command printed a code"),
        OPTION_FLAG(
            "take-over", 0, &job.takes_over,
            "stop Patroni and start " PRODUCT_NAME " once all machines are configured"),
        OPTION_VALUE(
            "witness", 0, &job.typed_witness, "NAME=ADDRESS",
            "an extra machine that only votes; two nodes require one, or \"none\""),
        OPTION_VALUE(
            "raft-port", 0, &raft_port, "PORT", "the port for Raft; default " NODES_RAFT_PORT),
        MEETING_OPTION(&job.meeting),
        OPTION_FLAG("force", 0, &job.force, "continue even if a login or another check fails"),
    };
    struct operation operation;
    int64_t port = 1;
    struct err err;
    int status;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (!ctl_call_has(&call, 0, 1)) {
        return ctl_call_usage(&call, usage);
    }
    if (job.meeting.from != NULL && (job.typed_witness != NULL || raft_port != NULL)) {
        return ctl_error("specify --witness and --raft-port on the first machine, without --from");
    }
    if (raft_port != NULL &&
        (!value_count(raft_port, &port) || port < 1 || port > UINT16_MAX || port == HANDOUT_PORT)) {
        return ctl_error(
            "--raft-port %s: specify a number from 1 to 65535, other than %d", raft_port,
            HANDOUT_PORT);
    }
    job.ctl = job.over.ctl = ctl;
    job.file = call.words[0];
    job.raft_port = raft_port == NULL ? NODES_RAFT_PORT : raft_port;
    operation_init(&operation, &kind, ctl, NULL, &job);
    operation_init(&job.over.operation, &take_over_kind, ctl, ADOPT_STORE_DIR, &job.over);
    if (place_find_user(&job.user, &err) != STATUS_OK ||
        meeting_read_code(&job.meeting, &err) != STATUS_OK ||
        operation_recall(&job.over.operation, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    status = go_on(&job);
    return status == BEGIN_ANEW ? operation_begin(&operation) : status;
}
