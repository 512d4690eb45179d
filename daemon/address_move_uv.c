/*
 * A node with a new address, and the members that it asks; address_move.h has the rules.
 *
 * While the node waits, its engine gets no event. So it does not vote, and it starts no PostgreSQL.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/path.h"
#include "base/text.h"
#include "base/time.h"
#include "daemon/daemon_impl_uv.h"
#include "raft/quorum.h"

#define ASK_EVERY_MS    1000
#define REMOVE_AGAIN_MS 3000 /* After the cluster has refused it. */
#define PATH_SIZE       1040

#define KEEP_OLD_ADDRESS \
    "revert raft.self_addr and raft.partner_addrs, and list the new addresses in raft.moved_addrs"

/* --- The node that has moved. --- */

struct mover {
    uv_timer_t timer;
    struct daemon *daemon;
    struct move_message question;
    char old_address[RAFT_ADDRESS_SIZE];
    uint64_t since_ms;
    char told[MOVE_TEXT_SIZE]; /* The last reason in the log. */
};

/* Only its existence counts. Without it, a copy that was restarted would take the place of its
 * original during the next reboot of that one. */
static void name_copy_file(const struct daemon *daemon, char path[PATH_SIZE])
{
    _Static_assert(sizeof daemon->data_dir + sizeof "/copy" <= PATH_SIZE, "the path fits");
    path_print(path, PATH_SIZE, "%s/copy", daemon->data_dir);
}

static void become_copy(struct mover *mover, const char *why)
{
    mover->question.kind = MOVE_ASK_IF_REMOVED;
    log_error(
        "this machine is a copy of the member at \"%s\" (%s), so it does not participate in the "
        "cluster. To add this machine as a new node, change the setting `name` and delete the "
        "contents of \"%s\". To replace that member with this machine, stop that member and run "
        "`" CTL_NAME " member remove NAME` on another node; this machine then joins automatically",
        mover->old_address, why, mover->daemon->data_dir);
}

static void on_answer(struct mover *mover, const struct move_message *answer)
{
    struct daemon *daemon = mover->daemon;
    char path[PATH_SIZE];
    struct err err;

    if (answer->cluster_id != mover->question.cluster_id ||
        answer->old_id != mover->question.old_id ||
        answer->incarnation != mover->question.incarnation) {
        return;
    }
    if (answer->kind == MOVE_REMOVED) {
        log_info(
            "the member at \"%s\" was removed, so this node sets its Raft store aside and joins as "
            "\"%s\"; its PostgreSQL data directory is kept",
            mover->old_address, daemon->self_address);
        daemon->start_over = true;
        daemon_stop(daemon, 0);
    } else if (answer->kind == MOVE_COPY && mover->question.kind == MOVE_ASK_TO_REMOVE) {
        name_copy_file(daemon, path);
        if (file_replace(path, "", 0, 0600, &err) != STATUS_OK) {
            log_error("%s; do not start this copy again while the original is down", err.text);
        }
        become_copy(mover, answer->text);
    } else if (answer->kind == MOVE_WAIT && !text_equal(answer->text, mover->told)) {
        text_copy_cut(mover->told, sizeof mover->told, answer->text);
        log_info("this node is waiting to join with its new address: %s", answer->text);
    }
}

static void on_timer(uv_timer_t *timer)
{
    struct mover *mover = container_of(timer, struct mover, timer);
    struct mesh_peer peers[MESH_PEERS_MAX];
    const uint32_t count = mesh_list(mover->daemon->mesh, peers);
    uint8_t bytes[MOVE_BYTES_MAX];
    uint32_t size;

    mover->question.waited_ms = time_since(clock_boot_ms(), mover->since_ms);
    size = move_encode(&mover->question, bytes);
    for (uint32_t i = 0; i < count; i++) {
        peers_send(mover->daemon, raft_id(peers[i].address), FRAME_CHANNEL_MOVE, bytes, size);
    }
}

/* The member that has the store of this node and another address; NULL: there is none. */
static const struct raft_member *find_old_member(const struct raft *raft)
{
    const struct raft_config *config = raft_config(raft);

    for (uint32_t i = 0; i < config->count; i++) {
        const struct raft_member *member = &config->members[i];

        if (member->incarnation == raft_incarnation(raft) && member->id != raft_self(raft)) {
            return member;
        }
    }
    return NULL;
}

static bool others_can_decide(const struct raft_config *config, const struct raft_member *old)
{
    const uint32_t voters = raft_config_voter_count(config);

    return old->kind != RAFT_MEMBER_VOTER || voters - 1 >= quorum_size(voters);
}

/* With its store the node gives up the list of the members. Then it knows only its partners. */
static bool lists_another_member(const struct daemon *daemon, const struct raft_member *old)
{
    const struct raft_config *config = raft_config(engine_raft(daemon->engine));

    for (uint32_t i = 0; i < daemon->partner_count; i++) {
        const struct raft_member *member = raft_config_find(config, raft_id(daemon->partners[i]));

        if (member != NULL && member != old) {
            return true;
        }
    }
    return false;
}

static void begin_asking(struct daemon *daemon, const struct raft_member *old, bool is_copy)
{
    const struct raft *raft = engine_raft(daemon->engine);
    struct mover *mover = calloc(1, sizeof *mover);
    int rc;

    ASSERT(mover != NULL);
    daemon->mover = mover;
    mover->daemon = daemon;
    mover->since_ms = clock_boot_ms();
    mover->question = (struct move_message){
        .kind = MOVE_ASK_TO_REMOVE,
        .cluster_id = raft_cluster_id(raft),
        .old_id = old->id,
        .incarnation = old->incarnation,
        .config_index = raft_config(raft)->index,
    };
    text_copy_cut(mover->question.text, sizeof mover->question.text, daemon->conf.conf.name);
    text_copy_cut(mover->old_address, sizeof mover->old_address, old->address);
    rc = uv_timer_init(&daemon->loop, &mover->timer);
    ASSERT(rc == 0);
    rc = uv_timer_start(&mover->timer, on_timer, ASK_EVERY_MS, ASK_EVERY_MS);
    ASSERT(rc == 0);
    if (is_copy) {
        become_copy(mover, "this was detected earlier");
        return;
    }
    log_warning(
        "raft.self_addr is \"%s\", but the cluster knows this node as \"%s\"; this node asks the "
        "other nodes to remove the old member, and then rejoins with its data. If most nodes have "
        "moved, there is no quorum for that removal: " KEEP_OLD_ADDRESS,
        daemon->self_address, old->address);
}

enum status move_open(struct daemon *daemon, struct err *err)
{
    const struct raft *raft = engine_raft(daemon->engine);
    const struct raft_member *old = find_old_member(raft);
    char path[PATH_SIZE];

    name_copy_file(daemon, path);
    if (old == NULL) {
        return file_exists(path) ? file_remove(path, err) : STATUS_OK;
    }
    if (!others_can_decide(raft_config(raft), old)) {
        return ERR(
            err, INVALID,
            "raft.self_addr is \"%s\", but the cluster knows this node as \"%s\", and has no "
            "majority without this node; " KEEP_OLD_ADDRESS,
            daemon->self_address, old->address);
    }
    if (!lists_another_member(daemon, old)) {
        const struct raft_member *members = raft_config(raft)->members;

        return ERR(
            err, INVALID,
            "raft.self_addr is \"%s\", but the cluster knows this node as \"%s\", and "
            "raft.partner_addrs lists none of the cluster's members. If all nodes have "
            "moved, " KEEP_OLD_ADDRESS ". If only this one has, list the current members in "
            "raft.partner_addrs, such as \"%s\"",
            daemon->self_address, old->address, members[old == &members[0] ? 1 : 0].address);
    }
    begin_asking(daemon, old, file_exists(path));
    return STATUS_OK;
}

void move_close(struct daemon *daemon)
{
    if (daemon->mover != NULL) {
        uv_close((uv_handle_t *)&daemon->mover->timer, NULL);
    }
}

/* --- The members that it asks. --- */

static struct move_facts find_facts(
    const struct daemon *daemon, const struct move_message *question)
{
    const struct raft *raft = engine_raft(daemon->engine);
    const struct cluster *cluster = ha_cluster(engine_ha(daemon->engine));
    const struct raft_member *member = raft_config_find(raft_config(raft), question->old_id);
    const struct cluster_member *known = cluster_find(cluster, question->old_id);

    return (struct move_facts){
        .commit_index = raft_commit_index(raft),
        .config_index = raft_config(raft)->index,
        .is_member = member != NULL && member->incarnation == question->incarnation,
        .is_self =
            question->old_id == raft_self(raft) && question->incarnation == raft_incarnation(raft),
        .is_connected = mesh_reaches(daemon->mesh, question->old_id, question->incarnation),
        .is_absent = known == NULL || known->absent_wall_ms != 0,
        .name = known == NULL ? NULL : known->name,
        .is_leader = raft_leader(raft) == raft_self(raft),
        .is_paused = cluster->pause_index != 0,
    };
}

/* The request is that of `member remove`, so the same rules refuse it. */
static void ask_to_remove(struct daemon *daemon, const struct move_message *question)
{
    struct move_removal *removal = &daemon->move_removal;

    if (removal->ask_id != 0 || clock_boot_ms() < removal->again_ms) {
        return;
    }
    if (removal->node != question->old_id) {
        *removal = (struct move_removal){.node = question->old_id};
        log_warning(
            "member \"%s\" is unreachable at its old address and has reappeared at a new one, so "
            "it is removed and joins again; if the machine at the new address is only a clone of "
            "that member, disconnect the clone from the network",
            question->text);
    }
    removal->ask_id = clock_random_u64() | 1;
    daemon_feed(
        daemon,
        (struct ha_event){
            .kind = HA_EVENT_ASK,
            .ask = &(struct command){
                                     .kind = COMMAND_MEMBER_REMOVE, .id = removal->ask_id, .node = question->old_id}
    });
}

void move_replied(struct daemon *daemon, const struct ha_reply *reply)
{
    struct move_removal *removal = &daemon->move_removal;

    if (removal->ask_id == 0 || reply->id != removal->ask_id) {
        return;
    }
    removal->ask_id = 0;
    removal->again_ms = time_add(clock_boot_ms(), REMOVE_AGAIN_MS);
    if (reply->code == 200) {
        *removal = (struct move_removal){.node = 0};
    } else if (!text_equal(removal->refusal, reply->text)) {
        text_copy_cut(removal->refusal, sizeof removal->refusal, reply->text);
        log_warning("the member that moved has not been removed yet: %s", reply->text);
    }
}

static void on_question(struct daemon *daemon, uint64_t from, const struct move_message *question)
{
    const struct move_facts facts = find_facts(daemon, question);
    const struct move_removal *removal = &daemon->move_removal;
    struct move_message answer = *question;
    uint8_t bytes[MOVE_BYTES_MAX];
    const char *why = "";

    switch (move_judge(question, &facts, &why)) {
    case MOVE_VERDICT_NONE:
        return;
    case MOVE_VERDICT_REMOVE:
        ask_to_remove(daemon, question);
        why = removal->node == question->old_id && removal->refusal[0] != '\0'
                  ? removal->refusal
                  : "the old member is being removed";
        answer.kind = MOVE_WAIT;
        break;
    case MOVE_VERDICT_WAIT:
        answer.kind = MOVE_WAIT;
        break;
    case MOVE_VERDICT_COPY:
        answer.kind = MOVE_COPY;
        break;
    case MOVE_VERDICT_REMOVED:
        answer.kind = MOVE_REMOVED;
        break;
    }
    text_copy_cut(answer.text, sizeof answer.text, why);
    if (!daemon->closing &&
        !mesh_answer(daemon->mesh, from, FRAME_CHANNEL_MOVE, bytes, move_encode(&answer, bytes))) {
        log_debug("\"%s\" gets no answer now; it will ask again", question->text);
    }
}

void move_received(struct daemon *daemon, uint64_t from, const uint8_t *bytes, uint32_t size)
{
    struct move_message message;

    if (daemon->closing || !move_decode(bytes, size, &message)) {
        return;
    }
    if (daemon->mover != NULL) {
        on_answer(daemon->mover, &message);
    } else if (
        (message.kind == MOVE_ASK_TO_REMOVE || message.kind == MOVE_ASK_IF_REMOVED) &&
        message.cluster_id == raft_cluster_id(engine_raft(daemon->engine))) {
        on_question(daemon, from, &message);
    }
}
