#include "cli/restore/change.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "base/path.h"
#include "cli/act/switchover.h"
#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/kit/worker_sys.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/restore/coming_data_sys.h"
#include "cli/restore/directory_sets_sys.h"
#include "cli/restore/plan_sys.h"
#include "cli/restore/serving_primary_sys.h"
#include "cli/told_findings.h"
#include "pgctl/record.h"

#define POLL_MS          UINT64_C(25)
#define WAIT_MS          300000 /* For something that takes seconds. */
#define CHECKPOINT_BYTES 1024
#define SETTLE_MS        60000

/* --- What the daemon of this node says --- */

struct sight {
    bool answers;      /* It has applied its whole log. */
    bool is_paused;    /* The configuration says so. */
    bool pause_stands; /* The cluster has followed. During a restart it does not for a moment. */
    bool is_granted;   /* This node is the primary, or is to become it. */
    bool is_serving;   /* Some node is the primary. */
    bool is_stopped;
    bool is_writable;
    bool has_marker; /* The data directory has WAL of an epoch. */
    bool has_id;
    uint64_t wal_end_lsn;
    uint64_t epoch;
};

static const char *own_name(const struct restore *restore)
{
    return restore->node.file.conf.name;
}

static const struct node *own_member(const struct restore *restore)
{
    return member_find(restore->cluster, own_name(restore));
}

/* NULL if the daemon does not answer. */
static const struct node *ask(const struct restore *restore, const char *path)
{
    struct node *root = NULL;
    struct err silent;

    return ctl_get_from(restore->ctl, own_member(restore), path, &root, &silent) == STATUS_OK
               ? root
               : NULL;
}

static struct sight look(const struct restore *restore)
{
    const struct node *state = ask(restore, "/state");
    const struct node *config = ask(restore, "/config");
    const struct node *status = ask(restore, "/patroni");
    const struct node *epoch = tree_child(state, "epoch");
    const struct node *raft = tree_child(state, "raft");
    const struct node *server = tree_child(state, "postgresql");
    struct sight sight = {
        .answers = config != NULL && status != NULL && member_number(epoch, "number") != 0 &&
                   member_number(raft, "applied_index") >= member_number(raft, "last_index"),
        .epoch = member_number(epoch, "number"),
        .is_paused = member_flag(config, "pause"),
        .pause_stands = member_flag(status, "pause"),
        .is_granted = text_equal(member_field(epoch, "grantee"), own_name(restore)),
        .is_serving = text_equal(member_field(epoch, "phase"), "serving"),
        .is_stopped = text_equal(member_field(server, "run"), "stopped"),
        .is_writable = member_flag(server, "writable"),
        .has_marker = member_number(server, "marker_epoch") != 0,
        .has_id = strtoull(member_field(server, "data_dir"), NULL, 16) != 0,
    };

    (void)!pg_lsn_parse(member_field(server, "wal_end"), &sight.wal_end_lsn); /* Or it is 0. */
    return sight;
}

typedef bool condition(const struct restore *restore, const struct sight *sight);

/* `sight` becomes the one in which it is so. Without `is_so` any answer will do. */
static int see(
    const struct restore *restore, condition *is_so, const char *what, struct sight *sight)
{
    struct await await = await_begin(restore->ctl, WAIT_MS, POLL_MS);

    do {
        *sight = look(restore);
        if (sight->answers && (is_so == NULL || is_so(restore, sight))) {
            return CTL_OK;
        }
        await_tell(&await, "The daemon on this node has not %s yet", what);
    } while (await_more(&await));
    return ctl_error("the daemon on this node has not %s; `" CTL_NAME " list` shows why", what);
}

static int post(
    const struct restore *restore, const struct node *to, const char *path, const struct node *body,
    uint64_t timeout_ms)
{
    struct err err;

    return cluster_post(restore->ctl, to, path, body, timeout_ms, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

/* `state` is that of a daemon, or NULL if none has answered. */
static bool is_away(const struct node *state, const struct node *member)
{
    const struct node *heard =
        state == NULL ? NULL : member_find(state, member_field(member, "name"));

    return heard != NULL && (!member_flag(heard, "fresh") || member_flag(heard, "leaving"));
}

/* --- Beside the cluster --- */

static bool is_undo(const struct restore *restore)
{
    return text_equal(restore->what, RESTORE_UNDO);
}

static int plan(void *job)
{
    const struct restore *restore = job;
    const struct node *members = tree_child(restore->cluster, "members");
    const struct node *state = ask(restore, "/state");

    if ((is_undo(restore) ? serving_as_owner(job, plan_undo) : plan_restore(job)) != CTL_OK) {
        return CTL_FAILED;
    }
    for (const struct node *at = members->first; at != NULL; at = at->next) {
        if (!member_is_witness(at) && is_away(state, at)) {
            (void)printf(
                "%s is not responding. When it is back, it may need `" CTL_NAME " reinit`\n",
                member_field(at, "name"));
        }
    }
    if (!member_is_leader(own_member(restore))) {
        (void)printf("A switchover first makes this node the primary\n");
    }
    return CTL_OK;
}

static int confirm(void *job)
{
    const struct restore *restore = job;
    const char *question =
        is_undo(restore) ? "Undo the restore?" : "Restore the whole cluster to that time?";

    if (!restore->force && !prompt_confirm(question)) {
        return CTL_FAILED;
    }
    return file_exists(restore->operation.journal)
               ? ctl_error("another restore started on this node in the meantime, so this one does "
                           "nothing; see `" CTL_NAME " list`")
               : CTL_OK;
}

static bool serves(const struct restore *restore, const struct sight *sight)
{
    (void)restore;
    return sight->is_granted && sight->is_serving && sight->is_writable && sight->has_marker;
}

static int take_over(void *job)
{
    struct restore *restore = job;
    const struct node *cluster;
    struct sight sight;

    if (member_is_leader(own_member(restore))) {
        return CTL_OK;
    }
    if (switchover_to(restore->ctl, own_name(restore)) != CTL_OK ||
        see(restore, serves, "taken over", &sight) != CTL_OK) {
        return CTL_FAILED;
    }
    cluster = ask(restore, "/cluster");
    restore->cluster = cluster != NULL ? cluster : restore->cluster;
    return serving_as_owner(restore, plan_undo_timeline);
}

static int recover(void *job)
{
    return is_undo(job) ? CTL_OK : serving_as_owner(job, coming_recover);
}

static int discard(void *job)
{
    if (serving_as_owner(job, coming_discard) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf("The operation was cancelled. The cluster continues with its existing data\n");
    return CTL_OK;
}

static int leave(void *job)
{
    struct restore *restore = job;
    const struct node *cluster;
    const struct node *losses;

    if (serving_as_owner(restore, serving_leave) != CTL_OK) {
        return CTL_FAILED;
    }
    cluster = ask(restore, "/cluster");
    losses = tree_child(cluster, "losses");
    restore->had_losses = cluster == NULL || (losses != NULL && losses->count > 0);
    restore->stage = RESTORE_HELD;
    (void)printf(
        "If this command is interrupted, the cluster stays paused. In that case, run it again\n");
    return CTL_OK;
}

/* --- The pause --- */

#define NOTE(restore) \
    (&(struct cluster_note){.kind = "restore", .node = own_name(restore), .back = "restore --undo"})

/* The primary loses its standby.signal when its guard has let go of it. A stop before that would
 * be a failover. */
static bool is_left_to_us(const struct restore *restore, const struct sight *sight)
{
    char signal[LINKS_FILE_SIZE];

    path_print(signal, sizeof signal, "%s/standby.signal", restore->data);
    return sight->is_paused &&
           (!sight->is_granted ||
            (sight->pause_stands && (sight->is_stopped || !file_exists(signal))));
}

static int hold(const struct restore *restore, struct sight *sight)
{
    struct err err;

    return cluster_hold(restore->ctl, NOTE(restore), &err) == STATUS_OK
               ? see(restore, is_left_to_us, "paused", sight)
               : ctl_fail(&err);
}

static int release(const struct restore *restore, bool resumes)
{
    struct err err;

    return cluster_release(restore->ctl, NOTE(restore), resumes, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

/* A second run may begin with any step, so each one that touches the data calls this too. */
static int begin_pause(void *job)
{
    struct sight sight = {.answers = false};

    if (hold(job, &sight) != CTL_OK) {
        return CTL_FAILED;
    }
    return sight.is_granted
               ? CTL_OK
               : ctl_error("this node is no longer the primary, so this command cannot continue");
}

static int end_pause(void *job)
{
    return release(job, true);
}

/* --- The directories --- */

static int seal(void *job)
{
    if (begin_pause(job) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf("The cluster is paused, and the primary is stopping\n");
    return serving_as_owner(job, coming_seal);
}

/* Without a primary the daemon starts what it finds, even in a pause. So only a directory that has
 * another name is sure to stay without a server. */
static enum status move_links(struct restore *restore, struct err *err)
{
    const char *data = restore->data;
    const struct restore_facts *facts = &restore->facts;
    char going[DIRS_PATH_SIZE];

    sets_name(data, facts->out, going);
    if (!sets_exists(data, facts->in)) {
        return STATUS_OK;
    }
    return serving_stop(restore, data, err) == STATUS_OK &&
                   sets_take_out(data, facts->out, err) == STATUS_OK &&
                   serving_stop(restore, going, err) == STATUS_OK
               ? sets_move_links(data, facts->in, facts->out, err)
               : err->status;
}

static enum status rename_sets(struct restore *restore, struct err *err)
{
    const char *data = restore->data;
    struct controldata control;

    if (move_links(restore, err) != STATUS_OK ||
        sets_bring_in(data, restore->facts.in, err) != STATUS_OK ||
        server_read_control(restore->programs, data, &control, err) != STATUS_OK) {
        return err->status;
    }
    restore->facts.checkpoint_lsn = control.checkpoint_lsn;
    restore->facts.is_clean = control.state == CONTROL_STATE_SHUT_DOWN;
    return STATUS_OK;
}

static int exchange(void *job)
{
    return begin_pause(job) == CTL_OK ? serving_as_owner(job, rename_sets) : CTL_FAILED;
}

/* Just after the renames the daemon still tells the marker of the other files. */
static bool has_served(const struct restore *restore, const struct sight *sight)
{
    char path[LINKS_FILE_SIZE];
    char text[RECORD_TEXT_SIZE];
    struct pg_record record;
    struct err none;

    path_print(path, sizeof path, "%s/" RECORD_FILE_NAME, restore->data);
    return file_read(path, text, sizeof text, NULL, &none) == STATUS_OK &&
                   record_parse(text, &record, &none) == STATUS_OK
               ? record.marker_epoch != 0
               : sight->has_marker;
}

/* The daemon looks at the directory once a second. Until then it would write the record of the
 * other files into it, and tell their end of WAL. */
static bool has_end(const struct restore *restore, const struct sight *sight)
{
    const struct restore_facts *facts = &restore->facts;

    return sight->wal_end_lsn > facts->checkpoint_lsn &&
           (!facts->is_clean || sight->wal_end_lsn - facts->checkpoint_lsn < CHECKPOINT_BYTES);
}

static bool sees_old_data(const struct restore *restore, const struct sight *sight)
{
    return sight->has_marker && (!sight->is_stopped || has_end(restore, sight));
}

/* The data directory has WAL of the cluster, and it is not the one from before. Its rows may be
 * nowhere else. */
static bool is_in_use(const struct restore *restore, const struct sight *sight)
{
    return sets_exists(restore->data, "/PG_VERSION") &&
           (has_served(restore, sight) || sets_exists(restore->data, restore->facts.in));
}

/* The links move to their end first, so that the way back is the same work. */
static int turn_round(struct restore *restore)
{
    const struct restore_facts before = restore->facts;
    struct sight sight;
    struct err err;

    /* A cluster that has gone on is not paused again. And while the pause is awaited, a start
     * that is under way may end, so only the last look decides. */
    if (see(restore, NULL, "answered", &sight) != CTL_OK ||
        (!is_in_use(restore, &sight) && hold(restore, &sight) != CTL_OK)) {
        return CTL_FAILED;
    }
    if (is_in_use(restore, &sight)) {
        (void)ctl_error(
            "the cluster resumed operation in the meantime, so no directory is changed. Check "
            "whether the primary has the data that you want, and whether the cluster is still "
            "paused. The previous data are in \"%s%s\"",
            restore->data, before.out);
        return release(restore, false) == CTL_OK ? OPERATION_ENDED : CTL_FAILED;
    }
    if (serving_as_owner(restore, move_links) != CTL_OK) {
        return CTL_FAILED;
    }
    text_copy_cut(restore->facts.in, RESTORE_END_SIZE, before.out);
    text_copy_cut(restore->facts.out, RESTORE_END_SIZE, before.in);
    restore->stage = RESTORE_BACK;
    return operation_save(&restore->operation, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

/* After the pause the cluster starts the data of before, or another node takes over. */
static int exchange_back(void *job)
{
    struct restore *restore = job;
    const bool turns =
        restore->stage != RESTORE_BACK && sets_exists(restore->data, restore->facts.out);
    const int status = turns ? turn_round(restore) : CTL_OK;
    struct sight sight;

    if (status != CTL_OK || restore->stage != RESTORE_BACK) {
        return status;
    }
    if ((sets_exists(restore->data, restore->facts.in) && hold(restore, &sight) != CTL_OK) ||
        serving_as_owner(restore, rename_sets) != CTL_OK) {
        return CTL_FAILED;
    }
    return see(restore, sees_old_data, "read the data", &sight);
}

static bool is_decided(const struct restore *restore, const struct sight *sight)
{
    return !sight->is_granted || serves(restore, sight);
}

static bool is_ready_or_decided(const struct restore *restore, const struct sight *sight)
{
    const bool is_read = has_served(restore, sight) ? sight->has_marker && sight->wal_end_lsn != 0
                                                    : !sight->has_marker && has_end(restore, sight);

    return is_decided(restore, sight) || (sight->is_stopped && sight->has_id && is_read);
}

/* A restart in a pause hands over to the same node, with the files that it has then. */
static int start(void *job)
{
    struct restore *restore = job;
    const struct node *body = tree_map(&restore->ctl->tree);
    struct sight sight;

    if (exchange(restore) != CTL_OK || /* A second run has to read the checkpoint again. */
        see(restore, is_ready_or_decided, "read the data", &sight) != CTL_OK ||
        (sight.is_granted && sight.is_stopped &&
         post(restore, own_member(restore), "/restart", body, CTL_WAIT_MS) != CTL_OK) ||
        see(restore, is_decided, "started PostgreSQL", &sight) != CTL_OK) {
        return CTL_FAILED;
    }
    if (!sight.is_granted) {
        return ctl_error("this node is no longer the primary");
    }
    restore->stage = RESTORE_SERVED;
    (void)printf("The primary is running with these data\n");
    return CTL_OK;
}

/* --- The replicas --- */

static bool is_behind(
    const struct restore *restore, const struct node *state, const struct node *member)
{
    const char *does = member_field(member, "state");

    return !member_is_leader(member) && !member_is_witness(member) && !is_away(state, member) &&
           !(member_number(member, "timeline") > restore->recovery.plan.timeline &&
             (text_equal(does, "streaming") || text_equal(does, "in archive recovery")));
}

static bool is_copied(const struct node *member)
{
    return text_equal(member_field(member, "state"), "creating replica");
}

/* A rewind would need all WAL since the fork, and would report it as lost. Another method than
 * pg_basebackup may take a backup of the line that was left. */
static bool copy_replicas(const struct restore *restore)
{
    const struct node *members = tree_child(ask(restore, "/cluster"), "members");
    const struct node *state = ask(restore, "/state");
    bool are_asked = members != NULL;
    struct err err;

    for (const struct node *at = are_asked ? members->first : NULL; at != NULL; at = at->next) {
        if (is_behind(restore, state, at) && !is_copied(at) &&
            !text_equal(member_field(at, "name"), own_name(restore)) &&
            cluster_reinit(restore->ctl, at, &err) != STATUS_OK) {
            (void)ctl_fail(&err);
            are_asked = false;
        }
    }
    return are_asked;
}

static int leave_behind(void)
{
    (void)ctl_error("the primary is running, but a replica is not following it yet. `" CTL_NAME
                    " list` shows why, and `" CTL_NAME
                    " reinit --from-leader` rebuilds the replica");
    return OPERATION_ENDED;
}

static int resume(void *job)
{
    struct restore *restore = job;
    struct sight sight;
    bool are_asked;

    if (see(restore, NULL, "answered", &sight) != CTL_OK) {
        return CTL_FAILED;
    }
    restore->epoch = sight.is_paused ? sight.epoch : 0;
    are_asked = !sight.is_paused || copy_replicas(restore);
    if (end_pause(restore) != CTL_OK) {
        return ctl_error("the cluster is still paused");
    }
    (void)printf(
        "The previous data are in \"%s%s\". When you no longer need them, run on this node: "
        "sudo " CTL_NAME " restore --done\n",
        restore->data, restore->facts.out);
    if (restore->recovery.plan.pages == RECOVERY_PAGES_DAMAGED) {
        (void)printf("Warning: keep the previous data for now, because the restored data may have "
                     "damaged pages\n");
    }
    if (!is_undo(restore)) {
        (void)printf("To go back to the previous data, run on this node: sudo " CTL_NAME
                     " restore --undo\n");
    }
    return are_asked ? CTL_OK : leave_behind();
}

/* A copy takes as long as it takes, and the daemon ends one that hangs. */
static bool all_follow(const struct restore *restore, struct await *await)
{
    const struct node *members = tree_child(ask(restore, "/cluster"), "members");
    const struct node *state = ask(restore, "/state");
    const bool tells = await_is_late(await);
    bool all = members != NULL;

    for (const struct node *at = all ? members->first : NULL; at != NULL; at = at->next) {
        if (is_behind(restore, state, at)) {
            all = false;
            if (is_copied(at)) {
                await_extend(await);
            }
            if (tells) {
                (void)printf(
                    "%s: %s %s\n", member_field(at, "name"), member_field(at, "state"),
                    member_field(at, "progress"));
            }
        }
    }
    return all;
}

static int follow(void *job)
{
    const struct restore *restore = job;
    struct await await = await_begin(restore->ctl, WAIT_MS, 5 * POLL_MS);

    (void)printf("The replicas are being rebuilt\n");
    while (!all_follow(restore, &await)) {
        if (!await_more(&await)) {
            return leave_behind();
        }
    }
    /* The cluster reports what the replicas have given up. The loss of a failover, before the
     * restore or since, must stay in sight. */
    if (restore->had_losses || restore->epoch == 0 || look(restore).epoch != restore->epoch ||
        post(restore, own_member(restore), "/acknowledge", NULL, CTL_QUERY_MS) != CTL_OK) {
        (void)printf("`" CTL_NAME
                     " list` may report the discarded commits as lost. Review them with `" CTL_NAME
                     " lost`, and clear the report with its option --acknowledge\n");
    }
    (void)printf("The replicas are following the primary\n");
    return CTL_OK;
}

/* --- The operation --- */

static const struct operation_step table[] = {
    {"plan",       plan,        NULL,          OPERATION_CHECK, RESTORE_BESIDE},
    {"confirm",    confirm,     NULL,          OPERATION_ASK,   RESTORE_BESIDE},
    {"switchover", take_over,   NULL,          OPERATION_ASK,   RESTORE_BESIDE},
    {"recover",    recover,     discard,       OPERATION_WORK,  RESTORE_BESIDE},
    {"leave",      leave,       NULL,          OPERATION_WORK,  RESTORE_BESIDE},
    {"pause",      begin_pause, end_pause,     OPERATION_WORK,  RESTORE_HELD  },
    {"seal",       seal,        NULL,          OPERATION_WORK,  RESTORE_HELD  },
    {"exchange",   exchange,    exchange_back, OPERATION_WORK,  RESTORE_HELD  },
    {"start",      start,       NULL,          OPERATION_WORK,  RESTORE_HELD  },
    {"resume",     resume,      NULL,          OPERATION_FINAL, RESTORE_SERVED},
    {"follow",     follow,      NULL,          OPERATION_FINAL, RESTORE_SERVED},
    {NULL,         NULL,        NULL,          OPERATION_FINAL, 0             },
};

static const struct operation_step *steps(const void *job)
{
    (void)job;
    return table;
}

static void advise(const void *job)
{
    (void)job;
    (void)ctl_error("the operation stopped partway. No rows were lost. Run the same command again, "
                    "or go back to the previous data with: sudo " CTL_NAME " restore --undo");
}

int change_recall(struct restore *restore)
{
    static const struct operation_field fields[] = {
        OPERATION_FIELD("step", NUMBER, struct restore, stage),
        OPERATION_FIELD("what", TEXT, struct restore, what),
        OPERATION_FIELD("data_dir", CHARS, struct restore, data),
        OPERATION_FIELD("in", CHARS, struct restore, facts.in),
        OPERATION_FIELD("out", CHARS, struct restore, facts.out),
        OPERATION_FIELD("roles", CHARS, struct restore, facts.roles),
        OPERATION_FIELD("subscribed", CHARS, struct restore, facts.subscribed),
        OPERATION_FIELD("most_slots", NUMBER, struct restore, facts.most_slots),
        OPERATION_FIELD("line", NUMBER, struct restore, recovery.plan.line),
        OPERATION_FIELD("timeline", NUMBER, struct restore, recovery.plan.timeline),
        OPERATION_FIELD("highest", NUMBER, struct restore, recovery.plan.highest),
        OPERATION_FIELD("had_losses", FLAG, struct restore, had_losses),
        OPERATION_FIELD("left_ms", NUMBER, struct restore, facts.left_wall_ms),
        OPERATION_FIELD("epoch", NUMBER, struct restore, epoch),
        {.key = NULL},
    };
    static const struct operation_kind kind = {"restore", steps, fields, advise};
    struct operation *operation = &restore->operation;
    struct err err;

    operation_init(operation, &kind, restore->ctl, restore->node.file.conf.raft.data_dir, restore);
    if (operation_recall(operation, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (operation->is_recalled &&
        (restore->stage > RESTORE_SERVED || restore->what == NULL || restore->data[0] != '/' ||
         restore->facts.in[0] != '.' || restore->facts.out[0] != '.')) {
        return ctl_error("\"%s\" is damaged", operation->journal);
    }
    /* Release 0.4.0 notes only the stage, so the directories tell the step. */
    if (operation->version == 0 &&
        (restore->stage == RESTORE_HELD || restore->stage == RESTORE_BACK)) {
        operation->is_undoing = restore->stage == RESTORE_BACK;
        operation->at = operation_index(
            operation, operation->is_undoing || sets_exists(restore->data, restore->facts.out)
                           ? "exchange"
                           : "seal");
    }
    return CTL_OK;
}

bool change_has_served(const struct restore *restore)
{
    const struct sight sight = look(restore);

    return sight.is_paused &&
           (restore->stage == RESTORE_SERVED ||
            (restore->stage == RESTORE_HELD && !restore->operation.is_undoing && sight.is_granted &&
             sets_exists(restore->data, restore->facts.out) &&
             !sets_exists(restore->data, restore->facts.in) && has_served(restore, &sight)));
}

/* Somebody may have started the old data since the earlier run stopped them, so they are sealed
 * again. */
static bool give_up_again(struct restore *restore, const struct sight *sight)
{
    restore->operation.at = operation_index(&restore->operation, "seal");
    (void)printf(
        "%sThis also discards everything committed since the earlier run was interrupted. Those "
        "rows remain in the directory that is moved aside\n",
        sight->is_stopped ? "" : "Warning: the primary is running with the previous data. ");
    return sight->is_stopped || restore->force || prompt_confirm("Continue?");
}

/* If somebody has ended the pause, the cluster has commits of which the user has not been told. */
int change_go_on(struct restore *restore)
{
    struct operation *operation = &restore->operation;
    struct sight sight;

    if (restore->stage == RESTORE_HELD && !operation->had_worker) {
        if (see(restore, NULL, "answered", &sight) != CTL_OK) {
            return CTL_FAILED;
        }
        if (!sight.is_paused) {
            (void)printf("The earlier run cannot continue, because the cluster was resumed\n");
            operation->is_undoing = true;
        } else if (
            !operation->is_undoing && !sets_exists(restore->data, restore->facts.out) &&
            !give_up_again(restore, &sight)) {
            return CTL_FAILED;
        }
    }
    return change_settle(restore, operation_go_on(operation));
}

/* A worker may have come further since the journal was read. */
int change_call_off(struct restore *restore)
{
    struct err err;

    if (worker_kill(restore->operation.log, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return change_recall(restore) == CTL_OK
               ? change_settle(restore, operation_undo(&restore->operation))
               : CTL_FAILED;
}

/* The daemon notices the end only after some seconds, and a replica that follows may not take over
 * yet. Until then `check` would warn. A cluster that had no failover before is not waited for. */
int change_settle(const struct restore *restore, int status)
{
    const struct node *earlier = restore->cluster;
    const bool wants_successor =
        status == CTL_OK &&
        (member_field(tree_child(earlier, "forecast"), "successor")[0] != '\0' ||
         (member_flag(earlier, "pause") && tree_child(earlier, "members")->count > 2));
    struct await await = await_begin(restore->ctl, SETTLE_MS, 2 * POLL_MS);
    const struct node *cluster;

    while (!file_exists(restore->operation.journal) &&
           (cluster = ask(restore, "/cluster")) != NULL) {
        const struct node *forecast = tree_child(cluster, "forecast");

        if ((!told_anywhere(cluster, FINDING_RESTORE_UNFINISHED) &&
             (!wants_successor || member_field(forecast, "successor")[0] != '\0')) ||
            !await_more(&await)) {
            if (wants_successor) {
                (void)printf("%s\n", member_field(forecast, "text"));
            }
            break;
        }
    }
    return status;
}
