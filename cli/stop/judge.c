#include "cli/stop/judge.h"

#include <inttypes.h>
#include <string.h>

#include "base/amount.h"
#include "base/name.h"
#include "cli/member.h"
#include "cli/told_findings.h"
#include "conf/pgparams.h"
#include "ha/rules/sites.h"

static const struct node *first(const struct node *root)
{
    return member_first(root, "members");
}

static const char *name_of(const struct node *member)
{
    return member_field(member, "name");
}

static bool is_asked(const struct stop_question *question, const struct node *member)
{
    return text_equal(name_of(member), question->name);
}

/* True for another member whose daemon is heard, and is not being stopped itself. */
static bool stays(const struct stop_question *question, const struct node *member)
{
    const struct node *told = member_find(question->state, name_of(member));

    return !is_asked(question, member) && member_flag(told, "fresh") &&
           !member_flag(told, "leaving") && !member_flag(told, "stopping");
}

static bool primary_stops(const struct stop_question *question)
{
    return is_asked(question, member_find_leader(question->cluster));
}

/* True if this member may be the primary after the stop. */
static bool may_lead(const struct stop_question *question, const struct node *member)
{
    if (!stays(question, member) || member_is_witness(member) || !member_is_well(member)) {
        return false;
    }
    if (primary_stops(question)) {
        return member_why_no_candidate(member)[0] == '\0';
    }
    return member_is_leader(member);
}

static bool is_strict(const struct conf_dynamic *dynamic)
{
    return dynamic->synchronous_mode != CONF_SYNC_OFF && dynamic->synchronous_mode_strict &&
           !dynamic->standby_cluster.active;
}

static bool names_own_standbys(const struct conf_dynamic *dynamic)
{
    const char *names = node_text(tree_child_nocase(
        tree_get(dynamic->root, "postgresql.parameters"), "synchronous_standby_names"));

    return dynamic->synchronous_mode == CONF_SYNC_OFF && names != NULL && names[0] != '\0';
}

/* --- The rules. Each adds to `why` only if it speaks against the stop. --- */

static enum stop_answer judge_cluster(const struct stop_question *question, struct text *why)
{
    const struct node *request = tree_child(question->state, "request");
    struct finding operation;

    if (told_operation(question->cluster, &operation)) {
        text_addf(why, "%s; %s", operation.text, operation.remedy);
    } else if (member_flag(question->cluster, "pause")) {
        text_add(
            why,
            "the cluster is paused, so it would not react to the stop; run `" CTL_NAME " resume`");
    } else if (member_find_leader(question->cluster) == NULL) {
        text_add(why, "the cluster has no primary; `" CTL_NAME " list` shows why");
    } else if (tree_child(request, "kind") != NULL && tree_child(request, "at") == NULL) {
        text_add(why, "a switchover or failover is in progress");
    } else {
        return STOP_OK;
    }
    return STOP_NOT_NOW;
}

static enum stop_answer judge_layout(const struct stop_question *question, struct text *why)
{
    const struct node *member = member_find(question->state, question->name);
    uint32_t voters = 0;
    uint32_t servers_left = 0;

    for (const struct node *at = first(question->state); at != NULL; at = at->next) {
        voters += !member_flag(at, "novote");
        servers_left += at != member && !member_flag(at, "witness");
    }
    if (member == NULL) {
        text_add(why, "the cluster has no such member; `" CTL_NAME " list` shows the names");
    } else if (servers_left == 0) {
        text_add(why, "no other node runs PostgreSQL; add a node");
    } else if (voters < 3 && !member_flag(member, "novote")) {
        text_add(
            why,
            "keeping a majority without that node requires three voters; add a node or a witness");
    } else if (is_strict(question->dynamic) && servers_left == 1) {
        text_add(
            why, "all commits would wait, because synchronous_mode_strict requires a replica; add "
                 "a node, or run `" CTL_NAME " edit-config -s synchronous_mode_strict=false`");
    } else if (names_own_standbys(question->dynamic) && !member_flag(member, "witness")) {
        text_add(
            why, "commits may wait for that node, because you set synchronous_standby_names "
                 "yourself; check that manually, or use synchronous_mode");
    } else {
        return STOP_OK;
    }
    return STOP_NEVER;
}

static enum stop_answer judge_votes(const struct stop_question *question, struct text *why)
{
    uint32_t voters = 0;
    uint32_t left = 0;

    for (const struct node *at = first(question->state); at != NULL; at = at->next) {
        voters += member_flag(at, "voter");
        left += member_flag(at, "voter") && stays(question, at);
    }
    /* While the primary has the only vote, the cluster needs this node to get its votes back. */
    if (left > voters / 2 &&
        (left > 1 || member_flag(member_find(question->state, question->name), "novote"))) {
        return STOP_OK;
    }
    text_add(why, "the other nodes would not have a majority");
    for (const struct node *at = first(question->state); at != NULL; at = at->next) {
        if (is_asked(question, at) || member_flag(at, "novote")) {
            continue;
        }
        if (!stays(question, at)) {
            text_addf(why, "; %s is down, so start it", name_of(at));
        } else if (!member_flag(at, "voter")) {
            text_addf(why, "; %s has no vote yet", name_of(at));
        }
    }
    return STOP_NOT_NOW;
}

static enum stop_answer judge_primary(const struct stop_question *question, struct text *why)
{
    for (const struct node *at = first(question->cluster); at != NULL; at = at->next) {
        if (may_lead(question, at)) {
            return STOP_OK;
        }
    }
    if (!primary_stops(question)) {
        text_add(why, "the primary is not running, or is being stopped");
        return STOP_NOT_NOW;
    }
    text_add(why, "it is the primary, and no replica can take over");
    for (const struct node *at = first(question->cluster); at != NULL; at = at->next) {
        if (!is_asked(question, at) && member_why_no_candidate(at)[0] != '\0') {
            text_addf(why, "; %s %s", name_of(at), member_why_no_candidate(at));
        }
    }
    return STOP_NOT_NOW;
}

static void add_risked_slots(const struct node *member, struct text *why)
{
    uint64_t named = 0;
    const uint64_t count = member_number(member, "slots_at_risk_count");

    for (const char *rest = member_field(member, "slots_at_risk"); *rest != '\0'; named++) {
        const size_t length = strcspn(rest, ",");

        text_addf(why, "%s\"%.*s\"", named == 0 ? "" : ", ", (int)length, rest);
        rest += length + (rest[length] == ',');
    }
    if (count > named) {
        text_addf(why, " and %" PRIu64 " more", count - named);
    }
}

static bool has_risked_slots(const struct node *member)
{
    return member_field(member, "slots_at_risk")[0] != '\0';
}

/* Unlike a switchover, a stop does not wait for the copies. */
static enum stop_answer judge_slots(const struct stop_question *question, struct text *why)
{
    for (const struct node *at = first(question->cluster); at != NULL; at = at->next) {
        if (may_lead(question, at) && !member_flag(at, "lacks_slot_copy")) {
            return STOP_OK;
        }
    }
    text_add(why, "it is the primary, and no replica has a usable copy of each logical slot yet");
    for (const struct node *at = first(question->cluster); at != NULL; at = at->next) {
        if (may_lead(question, at) && has_risked_slots(at)) {
            text_addf(why, "; %s would lose ", name_of(at));
            add_risked_slots(at, why);
        }
    }
    text_add(why, "; switch over first, or see `" CTL_NAME " list` for advice");
    return STOP_NOT_NOW;
}

static bool streams(const struct node *member)
{
    return text_equal(member_field(member, "state"), "streaming");
}

/* A replica whose replay hangs still confirms commits, but it cannot take over or follow another
 * primary. If the node in question is one itself, its stop costs only what it receives. */
static bool is_copy(const struct stop_question *question, const struct node *member)
{
    return streams(member) && (!member_replay_hangs(member) ||
                               member_replay_hangs(member_find(question->cluster, question->name)));
}

/* In need, strict mode also takes a replica with the tag nosync, or one in a cascade. */
static bool keeps_standby(const struct stop_question *question, const struct node *primary)
{
    const enum sites_mode mode = (enum sites_mode)question->dynamic->synchronous_cross_site;

    for (const struct node *at = first(question->cluster); at != NULL; at = at->next) {
        if (at != primary && stays(question, at) && streams(at) &&
            sites_allow(mode, member_field(primary, "site"), member_field(at, "site"))) {
            return true;
        }
    }
    return false;
}

static enum stop_answer judge_commits(const struct stop_question *question, struct text *why)
{
    for (const struct node *at = first(question->cluster); at != NULL; at = at->next) {
        if (is_strict(question->dynamic) && may_lead(question, at) &&
            !keeps_standby(question, at)) {
            text_addf(
                why,
                "all commits on %s would wait, because synchronous_mode_strict requires a "
                "streaming replica in a site that synchronous_cross_site allows; repair or add one",
                name_of(at));
            return STOP_NOT_NOW;
        }
    }
    return STOP_OK;
}

/* True for another replica that is meant to stream, and does not or is being stopped. */
static bool is_missed(const struct stop_question *question, const struct node *member)
{
    return !is_asked(question, member) && member_has_role(member, "replica") &&
           !member_flag(tree_child(member, "tags"), "nostream") &&
           !(stays(question, member) && is_copy(question, member));
}

/* A stop of the primary uses up a replica too, because that one takes its place. */
static enum stop_answer judge_copies(const struct stop_question *question, struct text *why)
{
    uint32_t copies_left = 0;
    uint32_t missed = 0;
    const struct node *hung = NULL;

    for (const struct node *at = first(question->cluster); at != NULL; at = at->next) {
        copies_left += stays(question, at) && (member_is_leader(at) || is_copy(question, at));
        missed += is_missed(question, at);
        hung = is_missed(question, at) && stays(question, at) && streams(at) ? at : hung;
    }
    if (copies_left > 1 || missed == 0 ||
        !(primary_stops(question) || streams(member_find(question->cluster, question->name)))) {
        return STOP_OK;
    }
    if (hung != NULL) {
        text_addf(
            why,
            "no replica could take over afterwards, because %s has stopped replaying WAL; "
            "`" CTL_NAME " list` shows how to fix it",
            name_of(hung));
        return STOP_NOT_NOW;
    }
    text_add(
        why, primary_stops(question) ? "it is the primary, and only one replica is streaming"
                                     : "it is the only streaming replica");
    text_add(why, ", so new commits would exist on only one machine");
    for (const struct node *at = first(question->cluster); at != NULL; at = at->next) {
        if (is_missed(question, at)) {
            text_addf(why, "; %s is not streaming", name_of(at));
        }
    }
    text_add(why, "; wait for streaming to resume, or see `" CTL_NAME " list` for advice");
    return STOP_NOT_NOW;
}

/* The next primary archives what this one leaves, but it has only wal_keep_size of that. */
static enum stop_answer judge_archive(const struct stop_question *question, struct text *why)
{
    const struct node *cluster = question->cluster;
    const struct node *forecast = tree_child(cluster, "forecast");
    const struct node *successor = member_find(cluster, member_field(forecast, "successor"));
    const uint64_t waiting_bytes = member_number(forecast, "unarchived_bytes");
    const int64_t kept_bytes =
        pgparams_wal_keep_bytes(tree_get(question->dynamic->root, "postgresql.parameters"));

    if (told_has(cluster, member_find(cluster, question->name), FINDING_OLD_WAL_WAITS)) {
        text_add(why, "WAL from when this node was the primary has not been archived yet");
        return STOP_NOT_NOW;
    }
    if (!primary_stops(question)) {
        return STOP_OK;
    }
    if (waiting_bytes > (uint64_t)kept_bytes) {
        text_add(why, "the archive could get a gap, because it is missing ");
        amount_add_bytes(why, waiting_bytes);
        text_add(
            why, " of WAL, which is more than the replicas keep (wal_keep_size); repair the "
                 "archive, or let it catch up");
        return STOP_NOT_NOW;
    }
    if (successor != NULL && (told_has(cluster, successor, FINDING_ARCHIVE_PATH_WRONG) ||
                              told_has(cluster, successor, FINDING_ARCHIVE_COMMAND_PATH_WRONG))) {
        text_addf(
            why,
            "%s would take over, but could not archive WAL; `" CTL_NAME
            " list` shows how to fix it",
            name_of(successor));
        return STOP_NOT_NOW;
    }
    return STOP_OK;
}

enum stop_answer stop_judge(const struct stop_question *question, struct text *why)
{
    /* Without a primary a node may not know the members, so the layout comes second. */
    static enum stop_answer (*const rules[])(const struct stop_question *, struct text *) = {
        judge_cluster, judge_layout,  judge_votes,  judge_primary,
        judge_slots,   judge_commits, judge_copies, judge_archive};

    for (size_t i = 0; i < ARRAY_SIZE(rules); i++) {
        const enum stop_answer answer = rules[i](question, why);

        if (answer != STOP_OK) {
            return answer;
        }
    }
    text_add(why, "the other nodes keep a majority, and ");
    if (primary_stops(question)) {
        text_add(why, "a replica takes over in a switchover");
        /* Waiting would bring no copies of these. */
        if (has_risked_slots(member_find_leader(question->cluster))) {
            text_add(why, ", which loses the logical slots that are not copied: ");
            add_risked_slots(member_find_leader(question->cluster), why);
        }
    } else {
        text_addf(why, "%s remains the primary", name_of(member_find_leader(question->cluster)));
    }
    return STOP_OK;
}
