/*
 * The command upgrade: takes a cluster to another major version of PostgreSQL.
 *
 * The new version has another system identifier, so a new cluster begins, with the configuration of
 * the old one. It must not meet members of the old one, which would take its nodes back. So the
 * nodes meet three times (meet.h): when each of them is ready, when pg_upgrade is done, and when
 * all have left the old cluster. Users can write until the first of these, and again after the
 * last.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/name.h"
#include "cli/cmd.h"
#include "cli/member.h"
#include "cli/options_sys.h"
#include "cli/output/progress_sys.h"
#include "cli/prompt_sys.h"
#include "cli/rolling.h"
#include "cli/setup/arrival.h"
#include "cli/setup/invite.h"
#include "cli/upgrade/meet.h"
#include "cli/upgrade/reuse_sys.h"
#include "cli/upgrade/upgrade_node.h"

#define POLL_SECONDS 0.2
#define DISMISS_MS   5000
#define PRESENT_MS   60000 /* Each node asks twice a second whether it is time. */
#define START_MS     600000
#define STATUS_MS    5000 /* A daemon asks its PostgreSQL once a second. */
#define WHAT_SIZE    96
#define COMMAND_SIZE 16384

/* What the others are told when they meet for the second time. */
#define WAIT  "wait"
#define STAY  "stay"
#define KEEP  "keep" /* It copies, and its old data are the way back. */
#define COPY  "copy"
#define REUSE "reuse"

struct request {
    const char *settings; /* The file, if it is not the usual one. */
    const char *to;
    const char *bin_dir;
    const char *data_dir;
    const char *from;
    const char *reuse;
    bool only_check;
    bool all_reuse;
    bool back;
    bool done;
    bool force;
};

/* `words` begins with the name of the command. */
static int run_command(struct ctl *ctl, ctl_command *command, char *words[], int count)
{
    return command(ctl, count, words);
}

static int pause_cluster(struct ctl *ctl, const struct node *cluster)
{
    char name[] = "pause";
    char wait[] = "--wait";
    char *words[] = {name, wait, NULL};

    return member_flag(cluster, "pause") ? CTL_OK : run_command(ctl, cmd_pause, words, 2);
}

static int resume_cluster(struct ctl *ctl)
{
    char name[] = "resume";
    char *words[] = {name, NULL};

    return run_command(ctl, cmd_resume, words, 1);
}

/* Waits until the daemon of a member answers. With `serves`: until its PostgreSQL is the primary or
 * a replica of it. */
static int await_daemon(struct ctl *ctl, const struct node *member, bool serves)
{
    const uint64_t end_ms = clock_boot_ms() + START_MS;
    char base[NODES_URL_SIZE];

    if (!nodes_base(member_field(member, "api_url"), "http", "8008", base)) {
        return ctl_error("%s has no address", member_field(member, "name"));
    }
    for (long code = 0; serves ? code != 200 : code == 0;) {
        if (clock_boot_ms() >= end_ms || !prompt_pause(POLL_SECONDS)) {
            return CTL_FAILED;
        }
        code = ctl_health(ctl, base, serves ? "/primary" : "/health");
        if (serves && code != 200 && rolling_streams(ctl, member)) {
            return CTL_OK; /* Another node had whole old data too. */
        }
    }
    return CTL_OK;
}

/* What the nodes do together. */
struct job {
    struct ctl *ctl;
    const struct request *request;
    struct upgrade_node node;
    const struct node *cluster;
    struct node *config;
    struct meet meet;
    char command[COMMAND_SIZE]; /* For the other nodes. */
    char what[WHAT_SIZE];       /* Which upgrade, and which node leads. The others compare it. */
    const char *keeper; /* The replica whose old data are the way back; "" if there is none. */
    bool is_again;      /* The node has gone back already, when the command was interrupted. */
};

/* Followed by the name of the node that leads. */
static const char *direction(const struct request *request)
{
    return request->back ? "back" : "on";
}

/* As a shell reads it. */
static void add_option(struct text *text, const char *option, const char *value)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-";

    if (value == NULL) {
        return;
    }
    if (value[0] != '\0' && value[strspn(value, plain)] == '\0') {
        text_addf(text, "%s %s ", option, value);
        return;
    }
    text_addf(text, "%s '", option);
    for (; *value != '\0'; value++) {
        text_addf(text, *value == '\'' ? "%c\\''" : "%c", *value);
    }
    text_add(text, "' ");
}

/* What follows the name of the program, with `last` at its end. Each step needs the same places. */
static const char *command_with(const struct request *request, const char *last)
{
    static char command[COMMAND_SIZE];
    struct text text;

    text_init(&text, command, sizeof command);
    add_option(&text, "-c", request->settings);
    add_option(&text, "upgrade --to", request->to);
    if (!text_equal(last, "--done")) { /* By then the settings name them. */
        add_option(&text, "--bin-dir", request->bin_dir);
        add_option(&text, "--data-dir", request->data_dir);
    }
    text_add(&text, last);
    return command;
}

/* --- The node that leads: it has the data that all others follow --- */

static void tell_all(struct meet *meet, const char *text)
{
    for (uint32_t i = 0; i < meet->count; i++) {
        meet->items[i].text = text;
    }
}

static bool has_received(struct ctl *ctl, const struct node *member, struct pg_position checkpoint)
{
    const struct tree before = ctl->tree;
    struct node *status = NULL;
    struct err err;
    const bool has_it =
        ctl_get_from(ctl, member, "/patroni", &status, &err) == STATUS_OK &&
        member_number(status, "timeline") == checkpoint.timeline &&
        member_number(tree_child(status, "xlog"), "received_location") > checkpoint.lsn;

    ctl->tree = before;
    return has_it;
}

/* The first replica that has all WAL of the old version. One that may not take over would follow
 * another one, with less. */
static const char *find_complete(struct job *job)
{
    const struct pg_position checkpoint = reuse_old_checkpoint(&job->node.upgrade);

    for (uint32_t i = 0; i < job->meet.count && checkpoint.lsn != 0; i++) {
        const struct node *member = member_find(job->cluster, job->meet.items[i].name);

        if (!member_flag(tree_child(member, "tags"), "nofailover") && !member_is_witness(member) &&
            has_received(job->ctl, member, checkpoint)) {
            return member_field(member, "name");
        }
    }
    return "";
}

/* One replica copies everything, so that its old data stay as they are: they are the way back.
 * False if there are replicas, and each of them lacks commits. */
static bool choose_keeper(struct job *job)
{
    const uint64_t end_ms = clock_boot_ms() + STATUS_MS;
    bool is_wanted = false;

    for (uint32_t i = 0; i < job->meet.count && !job->request->all_reuse; i++) {
        is_wanted |= !member_is_witness(member_find(job->cluster, job->meet.items[i].name));
    }
    if (!is_wanted) {
        return true;
    }
    do {
        job->keeper = find_complete(job);
    } while (job->keeper[0] == '\0' && clock_boot_ms() < end_ms && prompt_pause(POLL_SECONDS));
    return job->keeper[0] != '\0';
}

static void tell_how(struct job *job, bool can_reuse)
{
    for (uint32_t i = 0; i < job->meet.count; i++) {
        struct handout_item *item = &job->meet.items[i];

        item->text = text_equal(item->name, job->keeper) ? KEEP : can_reuse ? REUSE : COPY;
    }
}

/* Nothing happens. Those that wait are told so. */
static int call_off(struct job *job)
{
    tell_all(&job->meet, STAY);
    job->meet.patience_ms = DISMISS_MS;
    (void)meet_lead(&job->meet, false); /* A node that does not hear it waits until Ctrl-C. */
    return CTL_FAILED;
}

/* Somebody may have ended the command on another node meanwhile. */
static int are_all_present(struct job *job)
{
    tell_all(&job->meet, WAIT);
    job->meet.patience_ms = PRESENT_MS;
    return meet_lead(&job->meet, false);
}

static int check_members(const struct job *job)
{
    const struct node *members = tree_child(job->cluster, "members");
    bool has_replica = false;
    bool has_keeper = job->request->all_reuse || job->request->back;

    for (const struct node *member = members == NULL ? NULL : members->first; member != NULL;
         member = member->next) {
        const char *name = member_field(member, "name");

        if (text_equal(member_field(member, "state"), "unknown")) {
            return ctl_error(
                "%s does not answer. Start it, or remove it: member remove %s", name, name);
        }
        if (!text_equal(name, job->node.file.conf.name) && !member_is_witness(member)) {
            has_replica = true;
            has_keeper |= !member_flag(tree_child(member, "tags"), "nofailover");
        }
    }
    return has_keeper || !has_replica
               ? CTL_OK
               : ctl_error("each replica has the tag nofailover, so there would be no way back. "
                           "Take it from one of them, or add --no-way-back");
}

static int gather(struct job *job)
{
    struct err err;

    (void)snprintf(
        job->command, sizeof job->command, "%s%s%s%s--from", command_with(job->request, ""),
        job->request->back ? "--back " : "", job->request->all_reuse ? "--no-way-back " : "",
        job->request->force ? "--force " : "");
    (void)snprintf(
        job->what, sizeof job->what, "%s %s", direction(job->request), job->node.file.conf.name);
    job->meet = (struct meet){.command = job->command, .patience_ms = INVITE_MS};
    if (meet_prepare(job->cluster, job->node.file.conf.name, &job->meet, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    tell_all(&job->meet, job->what);
    return meet_lead(&job->meet, true);
}

/* Only now is the configuration read, because somebody may have changed it while we waited. */
static int hold_still(struct job *job)
{
    struct err err;

    if (ctl_get(job->ctl, "/config", &job->config, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return pause_cluster(job->ctl, job->cluster);
}

static int leave(struct job *job, bool is_first, bool reuses)
{
    struct node *config = is_first ? job->config : NULL;

    if (job->is_again) {
        return upgrade_node_return_again(&job->node);
    }
    return job->request->back ? upgrade_node_return(&job->node, config)
                              : upgrade_node_leave(&job->node, config, reuses);
}

/* Ctrl-C, a lost connection or a power cut ends this process, so it says it before. */
static void say_what_helps(const struct request *request)
{
    (void)printf(
        "If this breaks off, run on every node: sudo " CTL_NAME " %s\n",
        command_with(request, "--back"));
    (void)fflush(stdout);
}

static int change_over(struct job *job, bool can_reuse)
{
    const struct request *request = job->request;
    int status;

    tell_how(job, can_reuse);
    status = meet_lead(&job->meet, false);
    job->meet.patience_ms = INVITE_MS; /* They stop their servers. */
    if (status != CTL_OK || leave(job, true, false) != CTL_OK ||
        meet_lead(&job->meet, false) != CTL_OK) {
        return ctl_error(
            "this has stopped half way, and no row is lost. Run on every node: sudo " CTL_NAME
            " %s",
            command_with(request, "--back"));
    }
    if (upgrade_node_start(&job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    return await_daemon(job->ctl, member_find(job->cluster, job->node.file.conf.name), true) ==
                   CTL_OK
               ? CTL_OK
               : ctl_error(
                     "PostgreSQL does not serve yet; `" CTL_NAME " list` says why. The upgrade was "
                     "to version %s",
                     request->to);
}

/* It may have taken the others some minutes to come. */
static bool still_leads(const struct job *job)
{
    struct node *cluster = NULL;
    struct err err;

    if (ctl_cluster(job->ctl, NULL, &cluster, &err) != STATUS_OK) {
        (void)ctl_fail(&err);
        return false;
    }
    if (!text_equal(member_field(member_find_leader(cluster), "name"), job->node.file.conf.name)) {
        (void)ctl_error("this node is not the primary any more");
        return false;
    }
    return true;
}

static int upgrade(struct job *job)
{
    const struct request *request = job->request;
    bool can_reuse = false;
    uint64_t since_ms;

    if (check_members(job) != CTL_OK || upgrade_node_check(&job->node, true) != CTL_OK ||
        upgrade_node_prepare(&job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    if (request->only_check) {
        return upgrade_node_remove(&job->node);
    }
    if (gather(job) != CTL_OK) {
        (void)upgrade_node_remove(&job->node);
        return ctl_error("nothing was changed");
    }
    if ((!request->force && !prompt_confirm("Nobody can write for a short time. Go on?")) ||
        are_all_present(job) != CTL_OK || !still_leads(job) || hold_still(job) != CTL_OK) {
        (void)upgrade_node_remove(&job->node);
        return call_off(job);
    }
    since_ms = clock_boot_ms();
    say_what_helps(request);
    (void)printf("Stopping PostgreSQL and running pg_upgrade --link\n");
    if (upgrade_node_run(&job->node, &can_reuse) != CTL_OK) {
        (void)resume_cluster(job->ctl);
        return call_off(job);
    }
    if (!choose_keeper(job)) {
        (void)ctl_error("no replica that may take over has got the last commits, so there would be "
                        "no way back. "
                        "Repair a replica and try it again, or add --no-way-back");
        if (upgrade_node_undo(&job->node) == CTL_OK) {
            (void)upgrade_node_remove(&job->node);
        }
        (void)resume_cluster(job->ctl);
        return call_off(job);
    }
    if (change_over(job, can_reuse) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf(
        "PostgreSQL %s serves. Nobody could write for %.0f s\n", request->to,
        (double)(clock_boot_ms() - since_ms) / 1000);
    (void)upgrade_node_compare(&job->node); /* It says what fails, and the upgrade is done. */
    (void)printf(
        "Now run on this node: vacuumdb --all --analyze-in-stages\n"
        "When you are sure that you stay with the new version, run on every node:\n"
        "sudo " CTL_NAME " %s\n",
        command_with(request, "--done"));
    return CTL_OK;
}

/* --- The other nodes --- */

static enum status keep(void *owner, char *text, struct err *err)
{
    struct job *job = owner;

    (void)err;
    text_copy_cut(job->what, sizeof job->what, text);
    return STATUS_OK;
}

static enum status keep_first(void *owner, char *text, struct err *err)
{
    struct job *job = owner;
    const char *name = strchr(text, ' ');

    (void)keep(owner, text, err);
    if (name == NULL) {
        return ERR(
            err, INVALID,
            "the other node has gone on without this one. End the command there, and run on every "
            "node: sudo " CTL_NAME " upgrade --to %s --back",
            job->request->to);
    }
    return text_starts_with(text, direction(job->request))
               ? STATUS_OK
               : ERR(err, INVALID, "the other node goes in the other direction: see --back");
}

static int follow(struct job *job)
{
    const char *from = job->request->from;
    const struct node *first;
    bool reuses;
    bool keeps;
    char code[64];
    struct err err;

    if (!prompt_secret("Code", code, sizeof code)) {
        return CTL_FAILED;
    }
    if (meet_follow(from, code, true, keep_first, job, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    first = member_find(job->cluster, strchr(job->what, ' ') + 1);
    if (first == NULL) {
        return ctl_error(
            "nobody here knows %s as a member of the cluster", strchr(job->what, ' ') + 1);
    }
    (void)printf("This node is ready, and waits for the other one\n");
    (void)fflush(stdout);
    do {
        if (meet_follow(from, code, false, keep, job, &err) != STATUS_OK) {
            return ctl_fail(&err);
        }
    } while (text_equal(job->what, WAIT));
    if (text_equal(job->what, STAY)) {
        return ctl_error("this was called off, and nothing was changed");
    }
    reuses = text_equal(job->what, REUSE) && !job->node.witness;
    keeps = text_equal(job->what, KEEP);
    say_what_helps(job->request);
    if (leave(job, false, reuses) != CTL_OK) {
        return CTL_FAILED;
    }
    if (meet_follow(from, code, false, keep, job, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    /* It starts when all have left. */
    if (await_daemon(job->ctl, first, false) != CTL_OK) {
        return ctl_error("the other node does not start. When it runs, start this one: sudo "
                         "systemctl enable --now " PRODUCT_NAME);
    }
    if (upgrade_node_start(&job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf(
        "This node follows%s\n", reuses ? ", and keeps its tables"
                                 : keeps
                                     ? ". It copies everything, so its old data are the way back"
                                     : "");
    return !reuses && !job->node.witness && progress_is_seen() ? arrival_watch(job->ctl) : CTL_OK;
}

/* --- Which of them --- */

static int find_cluster(struct job *job, const char *name)
{
    struct node *cluster = NULL;
    struct err err;

    if (ctl_cluster(job->ctl, name, &cluster, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    job->cluster = cluster;
    return CTL_OK;
}

static int begin(struct job *job, const char *name)
{
    const struct node *leader;

    if (upgrade_node_has_left(job->ctl->settings.path)) {
        return ctl_error("this node has left its old version already: use --back or --done");
    }
    if (find_cluster(job, name) != CTL_OK || upgrade_node_read(job->ctl, &job->node) != CTL_OK ||
        upgrade_node_ask(&job->node) != CTL_OK ||
        upgrade_node_find(
            job->request->to, job->request->bin_dir, job->request->data_dir, &job->node) !=
            CTL_OK) {
        return CTL_FAILED;
    }
    if (upgrade_node_has_run(&job->node)) {
        return ctl_error(
            "an upgrade has stopped half way. First run on every node: sudo " CTL_NAME
            " upgrade --to %s --back",
            job->request->to);
    }
    leader = member_find_leader(job->cluster);
    if (job->request->only_check &&
        !text_equal(job->node.file.conf.name, member_field(leader, "name"))) {
        if (upgrade_node_check(&job->node, false) != CTL_OK) {
            return CTL_FAILED;
        }
        (void)printf(
            "This node can follow. Only the node of the primary can check the databases\n");
        return CTL_OK;
    }
    if (job->request->from != NULL) {
        return upgrade_node_check(&job->node, false) == CTL_OK ? follow(job) : CTL_FAILED;
    }
    if (leader == NULL) {
        return ctl_no_leader(job->cluster, "whose data could be upgraded");
    }
    return text_equal(job->node.file.conf.name, member_field(leader, "name"))
               ? upgrade(job)
               : ctl_error(
                     "run this on the node of \"%s\", which has the primary",
                     member_field(leader, "name"));
}

/* --- Back --- */

/* The major version of the primary; 0 if there is none. The nodes may be in two clusters, so each
 * of them is asked. */
static unsigned long find_primary(struct job *job, const char **name)
{
    const struct nodes *nodes = &job->ctl->nodes;
    struct node *root = NULL;
    struct err err;

    for (uint32_t i = 0; i < nodes->count; i++) {
        if (ctl_health(job->ctl, nodes->urls[i], "/primary") == 200 &&
            ctl_get_at(job->ctl, nodes->urls[i], "/patroni", &root, NULL, &err) == STATUS_OK) {
            *name = member_field(tree_child(root, "patroni"), "name");
            return (unsigned long)member_number(root, "server_version") / 10000;
        }
    }
    return 0;
}

/* An upgrade has stopped half way. Each node goes back by itself. */
static int undo(struct job *job)
{
    if (upgrade_node_has_left(job->ctl->settings.path)) {
        const char *primary = "";

        if (find_primary(job, &primary) >= strtoul(job->request->to, NULL, 10)) {
            return ctl_error(
                "%s serves with PostgreSQL %s already. Let this node follow: sudo systemctl enable "
                "--now " PRODUCT_NAME,
                primary, job->request->to);
        }
        if (upgrade_node_back(&job->node) != CTL_OK) {
            return CTL_FAILED;
        }
    } else if (job->is_again) {
        if (upgrade_node_end_servers(&job->node) != CTL_OK) {
            return CTL_FAILED;
        }
        (void)printf("This node has its old version\n");
    } else if (upgrade_node_undo(&job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    if (upgrade_node_start(&job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf("When every node has gone back, run on one of them: " CTL_NAME " resume\n");
    return CTL_OK;
}

/* The others have gone back, and this node was away. Nobody has to follow its data. */
static int return_alone(struct job *job, const char *primary)
{
    if (leave(job, false, false) != CTL_OK || upgrade_node_start(&job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf("%s serves with the old version already, and this node follows\n", primary);
    return CTL_OK;
}

static int go_back(struct job *job)
{
    const struct request *request = job->request;
    const char *primary = "";
    unsigned long serving;
    const bool has_left = upgrade_node_has_left(job->ctl->settings.path);

    if (upgrade_node_read(job->ctl, &job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    if (!has_left && !job->node.witness &&
        upgrade_read_version(job->node.upgrade.old_data) >= strtoul(request->to, NULL, 10)) {
        return ctl_error(
            "this node has no data of an older version. If it has joined since the upgrade, run "
            "`" CTL_NAME
            " member remove %s`, go back with the others, and add it again with empty directories",
            job->node.file.conf.name);
    }
    job->is_again = !has_left && (request->from != NULL || !upgrade_node_has_run(&job->node));
    if (!job->is_again &&
        upgrade_node_find(request->to, request->bin_dir, request->data_dir, &job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    if (request->from == NULL && (!has_left || !upgrade_node_is_in_use(&job->node))) {
        return undo(job);
    }
    serving = request->from == NULL ? find_primary(job, &primary) : 0;
    if (serving != 0 && serving < strtoul(request->to, NULL, 10)) {
        return return_alone(job, primary);
    }
    if (find_cluster(job, NULL) != CTL_OK) {
        return ctl_error(
            "this node has changed to the new version already. Let it start, and then the others "
            "that have: sudo systemctl enable --now " PRODUCT_NAME);
    }
    if (upgrade_node_ask(&job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    if (request->from != NULL) {
        return follow(job);
    }
    if (!upgrade_node_is_whole(&job->node)) {
        return ctl_error(
            "the new version has changed the old data of this node. Begin on the replica that has "
            "copied everything. If it has gone back already, it first has to serve: see `" CTL_NAME
            " list` there");
    }
    if (check_members(job) != CTL_OK || gather(job) != CTL_OK) {
        return ctl_error("nothing was changed");
    }
    if ((!job->request->force &&
         !prompt_confirm("What was written since the upgrade will be lost. Go back?")) ||
        are_all_present(job) != CTL_OK || hold_still(job) != CTL_OK) {
        return call_off(job);
    }
    if (change_over(job, false) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf("The old version serves again\n");
    return CTL_OK;
}

static int stay(struct job *job)
{
    if (!upgrade_node_has_left(job->ctl->settings.path)) {
        return ctl_error("there is nothing left of an old version");
    }
    return upgrade_node_read(job->ctl, &job->node) == CTL_OK &&
                   upgrade_node_find(job->request->to, NULL, NULL, &job->node) == CTL_OK
               ? upgrade_node_forget(&job->node, job->request->force)
               : CTL_FAILED;
}

/* --- The daemon of a replica runs this --- */

static int reuse(struct ctl *ctl, const char *old_data)
{
    const struct node *leader;
    struct node *cluster = NULL;
    struct err err;

    if (ctl_cluster(ctl, NULL, &cluster, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    leader = member_find_leader(cluster);
    if (leader == NULL) {
        return ctl_no_leader(cluster, "whose data could be followed");
    }
    return upgrade_node_reuse(ctl, leader, old_data);
}

int cmd_upgrade(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "upgrade --to VERSION [OPTION]... [CLUSTER]";
    struct request request = {.to = NULL};
    struct job job = {.ctl = ctl, .request = &request, .keeper = ""};
    const struct options_spec specs[] = {
        OPTION_VALUE("to", 0, &request.to, "VERSION", "the major version, for example 18"),
        OPTION_FLAG("check", 0, &request.only_check, "only ask whether it is possible"),
        OPTION_VALUE(
            "from", 0, &request.from, "ADDRESS", "the node on which this command has shown a code"),
        OPTION_FLAG("back", 0, &request.back, "go back to the old version"),
        OPTION_FLAG("done", 0, &request.done, "stay with the new version, and remove the old data"),
        OPTION_FLAG(
            "no-way-back", 0, &request.all_reuse,
            "no replica copies everything to keep its old data"),
        OPTION_VALUE("bin-dir", 0, &request.bin_dir, "DIR", "where its programs are"),
        OPTION_VALUE("data-dir", 0, &request.data_dir, "DIR", "where the data will be"),
        OPTION_FLAG("force", 0, &request.force, "do not ask whether this is meant"),
        OPTION_VALUE(
            "reuse", 0, &request.reuse, "DIR",
            "the daemon of a replica runs this, to keep the tables of its old data"),
    };
    int first;
    const enum options_result result =
        options_parse(argc, argv, specs, ARRAY_SIZE(specs), false, &first);

    if (result == OPTIONS_OK && request.reuse != NULL && argc == first) {
        return reuse(ctl, request.reuse);
    }
    if (result != OPTIONS_OK || request.to == NULL || argc - first > 1) {
        return ctl_usage(usage, specs, ARRAY_SIZE(specs), result != OPTIONS_HELP);
    }
    if (ctl->settings.path != NULL &&
        !text_equal(ctl->settings.path, "/etc/pgbaton/pgbaton.yaml")) {
        request.settings = ctl->settings.path;
    }
    if (request.back) {
        return go_back(&job);
    }
    return request.done ? stay(&job) : begin(&job, argv[first]);
}
