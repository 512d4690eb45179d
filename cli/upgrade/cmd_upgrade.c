/*
 * The command upgrade: takes a cluster to another major version of PostgreSQL.
 *
 * The new version has another system identifier, so a new cluster begins, with the configuration of
 * the old one. It must not meet members of the old one, which would take its nodes back. So the
 * nodes meet three times (meet.h): when each of them is ready, when pg_upgrade is done, and when
 * all have left the old cluster. Users can write until the first of these, and again after the
 * last.
 *
 * From the user's yes on, a worker does the rest (finish_sys.h). It notes each step, so that a
 * second run goes on there. A node comes to each meeting until the first one runs again, so the
 * first one can repeat a meeting.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "cli/cmd.h"
#include "cli/kit/finish_sys.h"
#include "cli/kit/meet/arrival.h"
#include "cli/kit/meet/invite.h"
#include "cli/kit/meet/meet.h"
#include "cli/member.h"
#include "cli/options_sys.h"
#include "cli/output/progress_sys.h"
#include "cli/prompt_sys.h"
#include "cli/rolling.h"
#include "cli/upgrade/reuse_sys.h"
#include "cli/upgrade/upgrade_node.h"

#define POLL_SECONDS 0.2
#define ASK_SECONDS  0.5
#define DISMISS_MS   5000
#define PRESENT_MS   60000 /* Each node asks twice a second whether it is time. */
#define GIVE_UP_MS   (2 * (uint64_t)PRESENT_MS) /* By then the first node has paused the cluster. */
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

/* How far a node has come. The note has these numbers. */
enum step {
    STEP_READY, /* The first node may have begun with pg_upgrade. */
    STEP_TOLD,  /* pg_upgrade is done, and the node knows how it goes on. */
    STEP_LEFT,  /* It has left the old cluster. */
    STEP_MET,   /* It starts when the first node runs. That one starts when all have left. */
};

/* Beside the exit statuses. */
#define BEGIN_ANEW (-1)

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
    const char *keeper;  /* The replica whose old data are the way back; "" if there is none. */
    bool is_again;       /* The node has gone back already, when the command was interrupted. */
    bool can_reuse;      /* Replicas can keep their tables. */
    char code[64];       /* On another node: as it was typed. */
    char how[WHAT_SIZE]; /* There: what it was told last. */
    const char *first;   /* The name of the node that leads. */
    enum step step;
    struct finish finish;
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

/* --- The note for a second run --- */

static enum status write_note(struct job *job, enum step step, struct err *err)
{
    const struct request *request = job->request;
    struct ctl *ctl = job->ctl;
    struct node *note = tree_map(&ctl->tree);
    const char number[] = {(char)('0' + step), '\0'};
    const struct {
        const char *key;
        const char *text;
        const struct node *node;
    } fields[] = {
        {"step",      number,                                             NULL                                                },
        {"direction", direction(request),                                 NULL                                                },
        {"to",        request->to,                                        NULL                                                },
        {"bin_dir",   request->bin_dir,                                   NULL                                                },
        {"data_dir",  request->data_dir,                                  NULL                                                },
        {"from",      request->from,                                      NULL                                                },
        {"first",     job->first,                                         NULL                                                },
        {"code",      request->from == NULL ? job->meet.code : job->code, NULL                                                },
        {"how",       job->how,                                           NULL                                                },
        {"keeper",    job->keeper,                                        NULL                                                },
        {"can_reuse", job->can_reuse ? "true" : NULL,                     NULL                                                },
        {"history",   job->node.history,                                  NULL                                                },
        {"cluster",   NULL,                                               job->cluster                                        },
        {"config",    NULL,                                               job->config != NULL ? job->config : job->node.config},
    };

    for (size_t i = 0; i < ARRAY_SIZE(fields) && note != NULL; i++) {
        if (fields[i].text != NULL) {
            ctl_put_text(ctl, note, fields[i].key, fields[i].text);
        } else if (fields[i].node != NULL) {
            tree_put(&ctl->tree, note, fields[i].key, tree_copy(&ctl->tree, fields[i].node));
        }
    }
    if (tree_full(&ctl->tree)) {
        return ERR(err, FULL, "out of memory");
    }
    if (finish_write(&job->finish, note, err) != STATUS_OK) {
        return err->status;
    }
    job->step = step;
    return STATUS_OK;
}

static int reach(struct job *job, enum step step)
{
    struct err err;

    return write_note(job, step, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

static int forget(const struct job *job)
{
    struct err err;

    return finish_forget(&job->finish, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

/* What to do about another node that does not go on. */
static const char *help_there(const struct request *request)
{
    static char help[COMMAND_SIZE + 256];

    (void)snprintf(
        help, sizeof help, "If its command has ended, %s run on every node: sudo " CTL_NAME " %s",
        request->back ? "kill the process of this one, and"
                      : "run it there again. If that node is lost,",
        command_with(request, "--back"));
    return help;
}

/* --- The node that leads: it has the data that all others follow --- */

static long ask_health(struct ctl *ctl, const struct node *member, const char *path)
{
    char base[NODES_URL_SIZE];

    return nodes_base(member_field(member, "api_url"), "http", "8008", base)
               ? ctl_health(ctl, base, path)
               : 0;
}

/* True when it is time to say again for whom this node waits. */
static bool is_late(uint64_t *late_ms)
{
    if (clock_boot_ms() < *late_ms) {
        return false;
    }
    *late_ms = clock_boot_ms() + HANDOUT_AGAIN_MS;
    return true;
}

static void name_silent(const struct job *job)
{
    for (uint32_t i = 0; i < job->meet.count; i++) {
        const char *name = job->meet.items[i].name;

        if (ask_health(job->ctl, member_find(job->cluster, name), "/health") == 0) {
            (void)printf("Waiting for %s. %s\n", name, help_there(job->request));
        }
    }
}

/* Waits until the daemon of this node answers. With `serves`: until its PostgreSQL is the primary
 * or a replica of it. */
static int await_daemon(const struct job *job, bool serves)
{
    const struct node *member = member_find(job->cluster, job->first);
    const uint64_t end_ms = clock_boot_ms() + START_MS;
    uint64_t late_ms = clock_boot_ms() + HANDOUT_LATE_MS;

    for (long code = 0; serves ? code != 200 : code == 0;) {
        if (clock_boot_ms() >= end_ms || !prompt_pause(POLL_SECONDS)) {
            return CTL_FAILED;
        }
        code = ask_health(job->ctl, member, serves ? "/primary" : "/health");
        if (serves && code != 200 && rolling_streams(job->ctl, member)) {
            return CTL_OK; /* Another node had whole old data too. */
        }
        if (serves && code != 200 && is_late(&late_ms)) {
            name_silent(job);
        }
    }
    return CTL_OK;
}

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

static void tell_how(struct job *job)
{
    for (uint32_t i = 0; i < job->meet.count; i++) {
        struct handout_item *item = &job->meet.items[i];

        item->text = text_equal(item->name, job->keeper) ? KEEP : job->can_reuse ? REUSE : COPY;
    }
}

/* Nothing happens. Those that wait are told so. */
static int call_off(struct job *job)
{
    tell_all(&job->meet, STAY);
    job->meet.patience_ms = DISMISS_MS;
    (void)forget(job);                  /* It says whether it could. */
    (void)meet_lead(&job->meet, false); /* A node that does not hear it gives up by itself. */
    return CTL_FAILED;
}

/* Somebody may have ended the command on another node meanwhile. */
static int are_all_present(struct job *job)
{
    tell_all(&job->meet, WAIT);
    job->meet.patience_ms = PRESENT_MS;
    job->meet.help = "If its command has ended, run it there again. Nothing has stopped yet";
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
    job->first = job->node.file.conf.name;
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

/* A power cut ends this process, so it says it before. */
static void say_what_helps(const struct request *request)
{
    (void)printf(
        "If this breaks off, %s on every node: sudo " CTL_NAME " %s\n",
        request->back ? "run" : "run the same command again. To go back instead, run",
        command_with(request, "--back"));
}

static int leave_once(struct job *job, bool is_first, bool reuses)
{
    return job->step >= STEP_LEFT                   ? CTL_OK
           : leave(job, is_first, reuses) == CTL_OK ? reach(job, STEP_LEFT)
                                                    : CTL_FAILED;
}

static int stop_half_way(const struct request *request)
{
    return ctl_error(
        "this has stopped half way, and no row is lost. %s on every node: sudo " CTL_NAME " %s",
        request->back ? "Run" : "Run the same command again. To go back instead, run",
        command_with(request, "--back"));
}

/* This node leaves before it tells the others. So when they hear its daemon, it is the new one. */
static int change_over(struct job *job)
{
    const struct request *request = job->request;

    tell_how(job);
    job->meet.patience_ms = INVITE_MS; /* They stop their servers. */
    job->meet.help = help_there(request);
    if (job->step < STEP_MET &&
        (leave_once(job, true, false) != CTL_OK || meet_lead(&job->meet, false) != CTL_OK ||
         meet_lead(&job->meet, false) != CTL_OK || reach(job, STEP_MET) != CTL_OK)) {
        return stop_half_way(request);
    }
    if (upgrade_node_start(&job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    return await_daemon(job, true) == CTL_OK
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

static void say_what_is_next(const struct request *request)
{
    (void)printf(
        "Now run on this node: vacuumdb --all --analyze-in-stages\n"
        "When you are sure that you stay with the new version, run on every node:\n"
        "sudo " CTL_NAME " %s\n",
        command_with(request, "--done"));
}

static int work_upgrade(void *argument)
{
    struct job *job = argument;
    const struct request *request = job->request;
    uint64_t since_ms;

    if (are_all_present(job) != CTL_OK || !still_leads(job) || hold_still(job) != CTL_OK) {
        (void)upgrade_node_remove(&job->node);
        return call_off(job);
    }
    since_ms = clock_boot_ms();
    say_what_helps(request);
    (void)printf("Stopping PostgreSQL and running pg_upgrade --link\n");
    if (upgrade_node_run(&job->node, &job->can_reuse) != CTL_OK) {
        (void)resume_cluster(job->ctl);
        return call_off(job);
    }
    if (!choose_keeper(job)) {
        (void)ctl_error("no replica that may take over has got the last commits, so there would be "
                        "no way back. Repair a replica and try it again, or add --no-way-back");
        if (upgrade_node_undo(&job->node) == CTL_OK) {
            (void)upgrade_node_remove(&job->node);
        }
        (void)resume_cluster(job->ctl);
        return call_off(job);
    }
    if (reach(job, STEP_TOLD) != CTL_OK) {
        return stop_half_way(request);
    }
    if (change_over(job) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf(
        "PostgreSQL %s serves. Nobody could write for %.0f s\n", request->to,
        (double)(clock_boot_ms() - since_ms) / 1000);
    (void)upgrade_node_compare(&job->node); /* It says what fails, and the upgrade is done. */
    say_what_is_next(request);
    return CTL_OK;
}

/* An earlier run may have left a worker that waits. */
static int note_anew(struct job *job)
{
    return forget(job) == CTL_OK ? reach(job, STEP_READY) : CTL_FAILED;
}

static int upgrade(struct job *job)
{
    const struct request *request = job->request;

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
        note_anew(job) != CTL_OK) {
        (void)upgrade_node_remove(&job->node);
        return call_off(job);
    }
    return finish_run(&job->finish, work_upgrade, job);
}

/* --- The other nodes --- */

/* The step is on the disk before the first node hears that this one has come. */
static enum status keep(void *owner, char *text, struct err *err)
{
    struct job *job = owner;

    if (job->step != STEP_READY) {
        return job->step == STEP_LEFT ? write_note(job, STEP_MET, err) : STATUS_OK;
    }
    text_copy_cut(job->how, sizeof job->how, text);
    if (text_equal(text, WAIT) || text_equal(text, STAY) ||
        write_note(job, STEP_TOLD, err) == STATUS_OK) {
        return STATUS_OK;
    }
    (void)ctl_fail(err); /* It comes again, and the disk may have room then. */
    return err->status;
}

static enum status keep_first(void *owner, char *text, struct err *err)
{
    struct job *job = owner;
    const char *name = strchr(text, ' ');

    text_copy_cut(job->what, sizeof job->what, text);
    if (name == NULL) {
        return ERR(
            err, INVALID,
            "the other node has gone on without this one. End the command there, and run on every "
            "node: sudo " CTL_NAME " upgrade --to %s --back",
            job->request->to);
    }
    return text_starts_with(text, direction(job->request))
               ? STATUS_OK
               : ERR(err, INVALID,
                     "one of the two nodes was given --back and the other was not; run exactly the "
                     "command that the other node shows");
}

static bool has_come(struct job *job)
{
    struct err away; /* Between two meetings nobody listens there. */

    return handout_fetch(job->request->from, HANDOUT_PORT, job->code, keep, job, &away) ==
           STATUS_OK;
}

/* False if the daemon does not say. */
static bool is_managed(struct ctl *ctl)
{
    const struct tree before = ctl->tree;
    struct node *config = NULL;
    struct err err;
    const bool is_so =
        ctl_get(ctl, "/config", &config, NULL, &err) == STATUS_OK && !member_flag(config, "pause");

    ctl->tree = before;
    return is_so;
}

/* Comes to the next meeting. With `gives_up` it takes a cluster that is not paused for a long time
 * as the word to stay, which it may have missed. */
static void come(struct job *job, bool gives_up)
{
    uint64_t late_ms = clock_boot_ms() + HANDOUT_LATE_MS;
    uint64_t paused_ms = clock_boot_ms();

    while (!has_come(job)) {
        if (is_late(&late_ms)) {
            (void)printf(
                "Waiting for %s, whose output says what it does. %s\n", job->first,
                job->step == STEP_READY && !gives_up ? "Ctrl-C ends this"
                                                     : help_there(job->request));
        }
        if (!gives_up || !is_managed(job->ctl)) {
            paused_ms = clock_boot_ms();
        } else if (clock_boot_ms() - paused_ms >= GIVE_UP_MS) {
            text_copy_cut(job->how, sizeof job->how, STAY);
            return;
        }
        (void)!prompt_pause(ASK_SECONDS); /* No handler of a signal could cut it short. */
    }
}

/* The first node starts when all have left. A second run there holds the meetings again. */
static int await_first(struct job *job)
{
    const uint64_t end_ms = clock_boot_ms() + START_MS;
    uint64_t late_ms = clock_boot_ms() + HANDOUT_LATE_MS;

    while (ask_health(job->ctl, member_find(job->cluster, job->first), "/health") == 0) {
        if (clock_boot_ms() >= end_ms || !prompt_pause(POLL_SECONDS)) {
            return ctl_error(
                "the daemon of %s still does not answer; read the output of the command there. %s",
                job->first,
                job->request->back
                    ? "When that daemon runs, start this node: sudo systemctl enable "
                      "--now " PRODUCT_NAME
                    : "If it has ended, run it there again. Then run the same command here again");
        }
        (void)has_come(job);
        if (is_late(&late_ms)) {
            (void)printf(
                "Waiting for %s, whose output says what it does. %s\n", job->first,
                help_there(job->request));
        }
    }
    return CTL_OK;
}

static int work_follow(void *argument)
{
    struct job *job = argument;
    bool reuses;

    while (job->step == STEP_READY && !text_equal(job->how, STAY)) {
        come(job, true);
    }
    if (job->step == STEP_READY) {
        (void)forget(job); /* It says whether it could. */
        return ctl_error("this was called off, and nothing was changed");
    }
    reuses = text_equal(job->how, REUSE) && !job->node.witness;
    say_what_helps(job->request);
    if (leave_once(job, false, reuses) != CTL_OK) {
        return stop_half_way(job->request);
    }
    while (job->step < STEP_MET) {
        come(job, false);
    }
    if (await_first(job) != CTL_OK || upgrade_node_start(&job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf(
        "This node follows%s\n", reuses ? ", and keeps its tables"
                                 : text_equal(job->how, KEEP)
                                     ? ". It copies everything, so its old data are the way back"
                                     : "");
    return CTL_OK;
}

/* The worker has no terminal, so the command shows the copy. */
static int watch_copy(const struct job *job)
{
    return progress_is_seen() && upgrade_node_clones(&job->node) ? arrival_watch(job->ctl) : CTL_OK;
}

/* Until the first node has had its answer, Ctrl-C here calls everything off. */
static int follow_when_told(struct job *job)
{
    (void)printf("This node is ready, and waits for %s\n", job->first);
    (void)fflush(stdout);
    come(job, false);
    return finish_run(&job->finish, work_follow, job) == CTL_OK ? watch_copy(job) : CTL_FAILED;
}

static int follow(struct job *job)
{
    struct err err;

    if (job->code[0] == '\0' && !prompt_secret("Code", job->code, sizeof job->code)) {
        return CTL_FAILED;
    }
    if (handout_fetch(job->request->from, HANDOUT_PORT, job->code, keep_first, job, &err) !=
        STATUS_OK) {
        return ctl_fail(&err);
    }
    job->first = strchr(job->what, ' ') + 1;
    if (member_find(job->cluster, job->first) == NULL) {
        return ctl_error(
            "the node at the address after --from is %s, which is no member of this node's "
            "cluster; check that address",
            job->first);
    }
    return note_anew(job) == CTL_OK ? follow_when_told(job) : CTL_FAILED;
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
        return ctl_error(
            "this node has left its old version already: use --back or --done%s%s",
            file_exists(job->finish.log) ? ". The output of the upgrade is in " : "",
            file_exists(job->finish.log) ? job->finish.log : "");
    }
    if (find_cluster(job, name) != CTL_OK || upgrade_node_ask(&job->node) != CTL_OK ||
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

static int work_back(void *argument)
{
    struct job *job = argument;

    if (are_all_present(job) != CTL_OK || hold_still(job) != CTL_OK) {
        return call_off(job);
    }
    if (change_over(job) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf("The old version serves again\n");
    return CTL_OK;
}

static int go_back(struct job *job)
{
    const struct request *request = job->request;
    const char *primary = "";
    unsigned long serving;
    const bool has_left = upgrade_node_has_left(job->ctl->settings.path);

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
        return ctl_error("--back needs a running cluster. Start the daemon here, then on each "
                         "other node that has changed to the new version, and run this command "
                         "again. To start it: sudo systemctl enable --now " PRODUCT_NAME);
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
        note_anew(job) != CTL_OK) {
        return call_off(job);
    }
    return finish_run(&job->finish, work_back, job);
}

static int stay(struct job *job)
{
    if (!upgrade_node_has_left(job->ctl->settings.path)) {
        return ctl_error("there is nothing left of an old version");
    }
    return upgrade_node_find(job->request->to, NULL, NULL, &job->node) == CTL_OK &&
                   upgrade_node_forget(&job->node, job->request->force) == CTL_OK
               ? forget(job)
               : CTL_FAILED;
}

/* --- A second run --- */

/* A member that has been the primary with the old version since; NULL if there is none. It may have
 * commits that the new version lacks. */
static const char *find_gone_on(const struct job *job)
{
    const uint64_t timeline = member_number(member_find(job->cluster, job->first), "timeline");

    for (const struct node *at = tree_child(job->cluster, "members")->first; at != NULL;
         at = at->next) {
        struct node *status = NULL;
        struct err silent;

        if (ctl_get_from(job->ctl, at, "/patroni", &status, &silent) == STATUS_OK &&
            member_number(status, "server_version") != 0 &&
            member_number(status, "server_version") / 10000 < strtoul(job->request->to, NULL, 10) &&
            (text_equal(member_field(status, "role"), "primary") ||
             (timeline != 0 && member_number(status, "timeline") > timeline))) {
            return member_field(at, "name");
        }
    }
    return NULL;
}

/* pg_upgrade cannot go on where it was killed, and the old version serves soonest. */
static int work_take_back(void *argument)
{
    struct job *job = argument;

    job->node.upgrade.is_ours = true;
    if (upgrade_node_undo(&job->node) != CTL_OK || upgrade_node_start(&job->node) != CTL_OK) {
        return CTL_FAILED;
    }
    if (await_daemon(job, false) != CTL_OK ||
        (!is_managed(job->ctl) && resume_cluster(job->ctl) != CTL_OK)) {
        return ctl_error(
            "the cluster is still paused. Start its nodes, and run this command again");
    }
    (void)call_off(job);
    return ctl_error(
        "the upgrade broke off before pg_upgrade was done, so the cluster goes on with "
        "the old version, and no row is lost. Run the command again to begin anew");
}

static int work_again(void *argument)
{
    struct job *job = argument;
    const bool is_first = job->request->from == NULL;

    if (job->step == STEP_TOLD && upgrade_node_unleave(&job->node, !is_first) != CTL_OK) {
        return stop_half_way(job->request);
    }
    if (!is_first) {
        return work_follow(job);
    }
    if (job->step == STEP_READY) {
        return work_take_back(job);
    }
    if (change_over(job) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf("PostgreSQL %s serves\n", job->request->to);
    say_what_is_next(job->request);
    return CTL_OK;
}

static int recall(struct job *job, struct request *request, struct node *note)
{
    struct err err;

    request->to = member_field(note, "to");
    request->bin_dir = node_text(tree_child(note, "bin_dir"));
    request->data_dir = node_text(tree_child(note, "data_dir"));
    request->from = node_text(tree_child(note, "from"));
    job->step = (enum step)strtoul(member_field(note, "step"), NULL, 10);
    job->first = member_field(note, "first");
    job->keeper = member_field(note, "keeper");
    job->can_reuse = tree_child(note, "can_reuse") != NULL;
    job->cluster = tree_child(note, "cluster");
    job->node.config = job->config = tree_child_mutable(note, "config");
    job->node.history = node_text(tree_child(note, "history"));
    text_copy_cut(job->how, sizeof job->how, member_field(note, "how"));
    text_copy_cut(job->code, sizeof job->code, member_field(note, "code"));
    if (job->step > STEP_MET || job->config == NULL ||
        member_find(job->cluster, job->first) == NULL) {
        return ctl_error("\"%s\" is damaged, so go back with --back", job->finish.note);
    }
    if (request->from == NULL &&
        meet_prepare(job->cluster, job->first, &job->meet, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    text_copy_cut(job->meet.code, sizeof job->meet.code, job->code);
    return CTL_OK;
}

/* `fresh` stays as it is if this begins anew, but for the code. */
static int go_on(struct job *fresh, struct node *note)
{
    static struct job job;
    static struct request request;
    const char *gone_on;

    request = *fresh->request;
    job = *fresh;
    job.request = &request;
    if (recall(&job, &request, note) != CTL_OK) {
        return CTL_FAILED;
    }
    gone_on = find_gone_on(&job);
    if (gone_on != NULL && job.step != STEP_READY) {
        return ctl_error(
            "%s has gone on with the old version, so this upgrade cannot. Run on every node: "
            "sudo " CTL_NAME " %s",
            gone_on, command_with(&request, "--back"));
    }
    if (gone_on != NULL && request.from != NULL) { /* The first node may have begun anew. */
        if (fresh->request->from != NULL &&
            !prompt_secret("Code", fresh->code, sizeof fresh->code)) {
            return CTL_FAILED;
        }
        if (!text_equal(fresh->code, job.code)) {
            return BEGIN_ANEW;
        }
    }
    if (!text_equal(request.to, fresh->request->to)) {
        return ctl_error(
            "an upgrade to %s has begun on this node. Go on with it, or go back with --back",
            request.to);
    }
    if (upgrade_node_find(request.to, request.bin_dir, request.data_dir, &job.node) != CTL_OK) {
        return CTL_FAILED;
    }
    if (gone_on != NULL && request.from != NULL && !finish_is_running(&job.finish)) {
        return follow_when_told(&job);
    }
    if (finish_run(&job.finish, work_again, &job) != CTL_OK) {
        return CTL_FAILED;
    }
    return request.from != NULL ? watch_copy(&job) : CTL_OK;
}

/* A worker that is at work is never started again. */
static int work_ended(void *argument)
{
    (void)argument;
    return ctl_error("the earlier run has just ended. Run this command again");
}

/* The way back needs no note to be repeated, and it ends whatever else runs here. */
static int look_for_earlier_run(struct job *job)
{
    const struct request *request = job->request;
    struct node *note = NULL;
    struct err err;
    bool is_same;

    if (finish_read(&job->finish, &job->ctl->tree, &note, &err) != STATUS_OK && !request->back) {
        return ctl_fail(&err);
    }
    is_same = text_equal(member_field(note, "direction"), direction(request));
    if (request->back) {
        if (is_same && (request->from != NULL) == (tree_child(note, "from") != NULL) &&
            finish_is_running(&job->finish)) {
            return finish_run(&job->finish, work_ended, NULL);
        }
        return forget(job) == CTL_OK ? BEGIN_ANEW : CTL_FAILED;
    }
    return is_same ? go_on(job, note) : BEGIN_ANEW;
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
    int status;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (call.ok && request.reuse != NULL && call.count == 0) {
        return reuse(ctl, request.reuse);
    }
    if (!call.ok || request.to == NULL || call.count > 1) {
        return ctl_call_usage(&call, usage);
    }
    if (ctl->settings.path != NULL &&
        !text_equal(ctl->settings.path, "/etc/pgbaton/pgbaton.yaml")) {
        request.settings = ctl->settings.path;
    }
    if (upgrade_node_read(ctl, &job.node) != CTL_OK) {
        return CTL_FAILED;
    }
    finish_init(&job.finish, job.node.file.conf.raft.data_dir, "upgrade");
    if (request.done && !request.back) {
        return stay(&job);
    }
    status = request.only_check && !request.back ? BEGIN_ANEW : look_for_earlier_run(&job);
    if (status != BEGIN_ANEW) {
        return status;
    }
    return request.back ? go_back(&job) : begin(&job, call.words[0]);
}
