/*
 * Switchover and failover: the cluster is shown, what was not said is asked for, what cannot
 * work is refused here, the rest is for the leader to decide.
 */
#include <stdio.h>
#include <string.h>

#include "cli/act/switchover.h"
#include "cli/call.h"
#include "cli/era.h"
#include "cli/kit/cluster.h"
#include "cli/member.h"
#include "cli/options_sys.h"
#include "cli/output/outlook.h"
#include "cli/output/show.h"
#include "cli/pgbouncer/pooling.h"
#include "cli/prompt_sys.h"
#include "cli/schedule.h"
#include "cli/select.h"
#include "cli/switching_sys.h"
#include "cli/told_findings.h"
#include "cli/zone_sys.h"

#define QUESTION_SIZE 2048

static bool is_in_site(const struct node *member, const char *site)
{
    return site == NULL || text_equal(member_field(member, "site"), site);
}

static int check_site(const struct switchover *change, const struct node *cluster)
{
    const struct node *members = tree_child(cluster, "members");
    char sites[QUESTION_SIZE];
    struct text text;

    text_init(&text, sites, sizeof sites);
    for (const struct node *one = members == NULL ? NULL : members->first; one != NULL;
         one = one->next) {
        const char *site = member_field(one, "site");

        if (site[0] != '\0' && is_in_site(one, change->site)) {
            return CTL_OK;
        }
        if (site[0] != '\0') {
            text_addf(
                &text, "%s%s is in %s", text.length == 0 ? "" : ", ", member_field(one, "name"),
                site);
        }
    }
    return ctl_error(
        "no member is in the site \"%s\": %s", change->site,
        text.length == 0 ? "site is not set on any node" : sites);
}

/* "['n2', 'n3']", and in `others` why the other members are not in this list. Returns how many are
 * in it. */
static uint32_t list_candidates(
    const struct node *cluster, const char *site, struct text *out, struct text *others)
{
    const struct node *members = tree_child(cluster, "members");
    const struct node *member = members == NULL ? NULL : members->first;
    uint32_t count = 0;

    text_add(out, "[");
    for (; member != NULL; member = member->next) {
        const char *name = member_field(member, "name");
        const char *why = member_why_no_candidate(member);

        if (!is_in_site(member, site)) {
            continue;
        }
        if (why[0] == '\0') {
            text_addf(out, "%s'%s'", count++ == 0 ? "" : ", ", name);
        } else if (!member_is_leader(member)) {
            text_addf(others, "%s\"%s\" %s", others->length == 0 ? "" : "; ", name, why);
        }
    }
    text_add(out, "]");
    return count;
}

static int check_leader(const struct switchover *change, const char *current)
{
    return text_equal(change->leader, current)
               ? CTL_OK
               : ctl_error(
                     "member \"%s\" is not the leader of the cluster; the leader is \"%s\"",
                     change->leader, current);
}

static int ask_leader(struct switchover *change, const struct node *leader)
{
    const bool standby = text_equal(member_field(leader, "role"), "standby_leader");
    const char *current = member_field(leader, "name");

    if (change->leader != NULL) {
        return check_leader(change, current);
    }
    change->leader = change->options.force ? current : change->leader_answer;
    while (!change->options.force) {
        if (!prompt_text(
                standby ? "Standby Leader" : "Primary", current, change->leader_answer,
                sizeof change->leader_answer)) {
            return CTL_FAILED;
        }
        if (check_leader(change, current) == CTL_OK) {
            break;
        }
    }
    return CTL_OK;
}

/* Whether a member may take over is for the nodes to decide: they know more, and say why not. */
static int check_candidate(const struct switchover *change, const struct node *cluster)
{
    const struct node *member = member_find(cluster, change->candidate);
    const struct node *members = tree_child(cluster, "members");

    if (change->candidate[0] == '\0') {
        return change->planned
                   ? CTL_OK
                   : ctl_error("a failover requires a candidate; specify --candidate NAME");
    }
    if (member == NULL) {
        return select_unknown(members, change->candidate);
    }
    if (member_is_leader(member) && !change->without_quorum) {
        return ctl_error("member \"%s\" is already the leader", change->candidate);
    }
    return CTL_OK;
}

/* The same, and a switchover that would be refused is not even begun. An operator may name any
 * member in a failover. */
static int check_answer(const struct switchover *change, const struct node *cluster)
{
    const int status = check_candidate(change, cluster);
    const struct node *member = member_find(cluster, change->candidate);
    const char *why = member == NULL ? "" : member_why_no_candidate(member);

    if (status == CTL_OK && change->planned && why[0] != '\0') {
        return ctl_error("member \"%s\" cannot take over: it %s", change->candidate, why);
    }
    return status;
}

static int ask_candidate(struct switchover *change, const struct node *cluster)
{
    const struct node *leader = member_find_leader(cluster);
    char question[QUESTION_SIZE];
    char why[QUESTION_SIZE];
    struct text text;
    struct text others;
    uint32_t count;

    if (change->candidate != NULL) {
        return check_candidate(change, cluster);
    }
    text_init(&text, question, sizeof question);
    text_init(&others, why, sizeof why);
    text_add(&text, "Candidate ");
    count = list_candidates(cluster, change->site, &text, &others);
    if (count == 0 && why[0] == '\0' && change->site != NULL && leader != NULL &&
        is_in_site(leader, change->site)) {
        return ctl_error(
            "No candidates found to %s to: \"%s\" is the %s there already, and there is no "
            "other member in that site",
            change->action, member_field(leader, "name"),
            text_equal(member_field(leader, "role"), "standby_leader") ? "standby leader"
                                                                       : "primary");
    }
    if (count == 0 && (change->planned || change->options.force || why[0] == '\0')) {
        return ctl_error(
            "No candidates found to %s to: %s", change->action,
            why[0] != '\0'         ? why
            : change->site != NULL ? "there is no other member in that site"
                                   : "there is no other member");
    }
    change->candidate = change->candidate_answer;
    if (change->options.force || (change->planned && change->site != NULL)) {
        return check_candidate(change, cluster);
    }
    if (why[0] != '\0') {
        (void)printf("Not eligible: %s\n", why);
    }
    do {
        if (!prompt_text(question, "", change->candidate_answer, sizeof change->candidate_answer)) {
            return CTL_FAILED;
        }
    } while (check_answer(change, cluster) != CTL_OK);
    return CTL_OK;
}

static bool is_synchronous(const struct node *member)
{
    const char *role = member_field(member, "role");

    return text_equal(role, "sync_standby") || text_equal(role, "quorum_standby");
}

/* A failover may go to a node that lacks acknowledged commits: only if that is really meant. */
static int confirm_asynchronous(const struct switchover *change, const struct node *cluster)
{
    const struct node *members = tree_child(cluster, "members");
    const struct node *member = members == NULL ? NULL : members->first;
    char question[QUESTION_SIZE];
    struct text text;
    bool synchronous = false;

    for (; member != NULL; member = member->next) {
        synchronous = synchronous || is_synchronous(member);
    }
    member = member_find(cluster, change->candidate);
    if (change->planned || change->options.force || !synchronous || is_synchronous(member)) {
        return CTL_OK;
    }
    text_init(&text, question, sizeof question);
    text_addf(
        &text, "Are you sure you want to fail over to the asynchronous node %s?",
        change->candidate);
    return prompt_confirm(question) ? CTL_OK : CTL_FAILED;
}

/* A replica that does not tell where its WAL ends may be the only one with some commits. A primary
 * that runs hands over all its WAL, and with synchronous_mode on each synchronous replica has it.
 */
static const struct node *find_untold(const struct node *cluster, const struct node *candidate)
{
    const struct node *members = tree_child(cluster, "members");
    const struct node *member = members == NULL ? NULL : members->first;

    if (member_leader_hands_over(cluster) ||
        text_equal(member_field(candidate, "role"), "sync_standby")) {
        return NULL;
    }
    for (; member != NULL; member = member->next) {
        if (member != candidate && !member_is_leader(member) && !member_has_lag(member) &&
            !text_equal(member_field(member, "role"), "witness")) {
            return member;
        }
    }
    return NULL;
}

static void tell_loss(const struct switchover *change, const struct node *cluster)
{
    char line[QUESTION_SIZE];
    struct text text;

    text_init(&text, line, sizeof line);
    if (!change->planned) {
        outlook_add_failover(cluster, change->candidate, &text);
    }
    (void)fputs(line, stdout);
}

/* With --force it is told all the same: people read it when they wonder about lost rows. */
static void tell_who_is_ahead(const struct switchover *change, const struct node *cluster)
{
    const struct node *member = member_find(cluster, change->candidate);
    const struct node *ahead = change->planned ? NULL : member_ahead_of(cluster, member);
    const struct node *untold = change->planned ? NULL : find_untold(cluster, member);

    if (ahead != NULL) {
        (void)printf(
            "\"%s\" has more WAL than \"%s\": choose the former instead to lose fewer commits\n",
            member_field(ahead, "name"), change->candidate);
        if (change->without_quorum) {
            (void)printf(
                "Otherwise \"%s\" keeps that WAL, and needs a reinit to follow the new primary.\n",
                member_field(ahead, "name"));
        }
    } else if (untold != NULL) {
        (void)printf(
            "\"%s\" does not report its WAL position, and may have more WAL than \"%s\": start it "
            "first if you can, or commits may be lost\n",
            member_field(untold, "name"), change->candidate);
    }
    if ((ahead != NULL || untold != NULL) && !change->without_quorum &&
        text_equal(member_field(member_find_leader(cluster), "state"), "running")) {
        (void)printf("This does not matter if the primary is still running.\n");
    }
}

static int ask_time(struct switchover *change, const struct node *cluster)
{
    int status = CTL_OK;
    bool paused = false;

    if (change->scheduled != NULL) {
        status = schedule_parse(change->scheduled, change->scheduled_at);
    } else if (change->planned && !change->options.force && change->defer.typed == NULL) {
        status = schedule_ask(change->action, change->scheduled_at);
    }
    if (status == CTL_OK && change->scheduled_at[0] != '\0' &&
        node_bool(tree_child(cluster, "pause"), &paused) && paused) {
        return ctl_error("Can't schedule switchover in the paused state");
    }
    return status;
}

void switchover_warn_of_backup(const struct node *cluster)
{
    if (member_flag(tree_child(cluster, "backup"), "running")) {
        (void)printf("Warning: a backup is running. If the primary stops now, the backup fails, "
                     "and clients must wait until the last WAL is archived.\n");
    }
}

/* Only its own daemon tells a PgBouncer of the next primary. */
static void warn_of_stranded_poolers(struct ctl *ctl, const struct node *cluster)
{
    struct node *config = NULL;
    struct err err;

    for (const struct node *at = member_first(cluster, "members"); at != NULL; at = at->next) {
        const char *name = member_field(at, "name");

        if (!told_has(cluster, at, FINDING_DAEMON_STOPPED)) {
            continue;
        }
        if (config == NULL && ctl_get(ctl, "/config", &config, NULL, &err) != STATUS_OK) {
            (void)printf("Note: could not check whether %s runs PgBouncer: %s\n", name, err.text);
            return;
        }
        if (pooling_is_enabled(config, name)) {
            (void)printf(
                "Warning: the daemon on %s is stopped, so PgBouncer on that node will not follow "
                "the new primary. If PgBouncer is running, its clients get errors until its port "
                "closes. To avoid this, start that daemon first.\n",
                name);
        }
    }
}

static int confirm(const struct switchover *change, const char *scope, const char *leader)
{
    char question[QUESTION_SIZE];
    struct text text;

    if (change->options.force) {
        return CTL_OK;
    }
    text_init(&text, question, sizeof question);
    text_addf(&text, "Are you sure you want to ");
    if (change->scheduled_at[0] != '\0') {
        text_addf(&text, "schedule %s of", change->action);
    } else {
        text_add(&text, change->action);
    }
    text_addf(&text, " cluster %s", scope);
    if (change->scheduled_at[0] != '\0') {
        text_addf(&text, " at %s", change->scheduled_at);
    }
    if (leader[0] != '\0') {
        text_addf(&text, ", demoting current leader %s", leader);
    }
    text_add(&text, "?");
    return prompt_confirm(question) ? CTL_OK : CTL_FAILED;
}

/* Everything that can be known and asked before the request is sent. */
static int prepare(struct ctl *ctl, struct switchover *change, const struct node *cluster)
{
    const struct node *leader = member_find_leader(cluster);
    int status;

    if (leader == NULL && change->planned) {
        return ctl_no_leader(cluster, "to switch over from; `failover` works without one");
    }
    change->without_quorum = !change->planned && member_flag(cluster, "without_quorum");
    status = change->site != NULL ? check_site(change, cluster) : CTL_OK;
    status = status != CTL_OK || !change->planned ? status : ask_leader(change, leader);
    status = status != CTL_OK ? status : ask_candidate(change, cluster);
    if (status == CTL_OK && change->without_quorum) {
        tell_who_is_ahead(change, cluster);
        return era_is_meant(ctl, cluster, change->candidate, &change->options) ? CTL_OK
                                                                               : CTL_FAILED;
    }
    if (status == CTL_OK) {
        tell_loss(change, cluster);
        tell_who_is_ahead(change, cluster);
        status = confirm_asynchronous(change, cluster);
    }
    status = status != CTL_OK ? status : ask_time(change, cluster);
    if (status != CTL_OK) {
        return status;
    }
    if (!change->options.force && change->scheduled_at[0] == '\0') {
        switchover_warn_of_backup(cluster);
    }
    if (change->scheduled_at[0] == '\0' && change->planned) {
        warn_of_stranded_poolers(ctl, cluster);
    }
    if (change->scheduled_at[0] == '\0' && change->planned && change->defer.typed == NULL) {
        long_work_warn(leader, !change->options.force);
    }
    return confirm(
        change, member_field(cluster, "scope"), leader == NULL ? "" : member_field(leader, "name"));
}

/* The answer as a line; a refusal is a failure also of this program. */
static int report(struct ctl *ctl, const struct switchover *change, struct client_answer *answer)
{
    const char *body = ctl_answer_text(answer);
    const char *name = change->planned ? "Switchover" : "Failover";
    struct when now;

    if (answer->code == 200 || answer->code == 202) {
        zone_now(0, &now);
        when_format(&now, &ctl->text);
        text_addf(&ctl->text, " %s\n", body);
        return ctl_print(ctl);
    }
    if (ctl_answer_code(answer) == ANSWER_CALLED_OFF) {
        (void)printf("%s\n", body);
        return CTL_FAILED;
    }
    (void)printf(
        "%s %s: %ld, %s\n", name,
        ctl_answer_code(answer) == ANSWER_UNKNOWN ? "result unknown, details" : "failed, details",
        answer->code, body);
    return CTL_FAILED;
}

static int send_change(struct ctl *ctl, const struct switchover *change)
{
    struct node *body = tree_map(&ctl->tree);
    struct ctl_request request = {
        .method = "POST",
        .path = change->planned ? "/switchover" : "/failover",
        .body = body,
        .timeout_ms = CTL_WAIT_MS,
    };
    const bool prepares = change->planned && change->scheduled_at[0] == '\0';
    struct switching switching;
    struct client_answer answer;
    struct err err;
    int status;

    if (change->planned) {
        ctl_put_text(ctl, body, "leader", change->leader);
    }
    if (prepares) {
        ctl_put_true(ctl, body, "prewarm");
    }
    if (change->candidate != NULL && change->candidate[0] != '\0') {
        ctl_put_text(ctl, body, "candidate", change->candidate);
    }
    if (change->planned && change->site != NULL) {
        ctl_put_text(ctl, body, "site", change->site);
    }
    if (change->allows_different_sort_order) {
        ctl_put_true(ctl, body, "allow_different_sort_order");
    }
    if (change->scheduled_at[0] != '\0') {
        ctl_put_text(ctl, body, "scheduled_at", change->scheduled_at);
    }
    if (tree_full(&ctl->tree)) {
        return ctl_error("out of memory");
    }
    if (prepares) {
        switching_begin(&switching, ctl, &request);
    }
    status = ctl_send(ctl, &request, &answer, &err) == STATUS_OK ? report(ctl, change, &answer)
                                                                 : ctl_fail(&err);
    client_answer_deinit(&answer);
    if (prepares) {
        switching_end();
    }
    return status;
}

static int run(struct ctl *ctl, const char *name, struct switchover *change)
{
    struct node *cluster = NULL;
    struct err err;
    int status;

    if (ctl_cluster(ctl, name, &cluster, &err) != STATUS_OK) {
        const struct node *member =
            cluster == NULL || name == NULL ? NULL : member_find(cluster, name);

        return member != NULL && !member_is_leader(member)
                   ? ctl_error("\"%s\" is a member, not a cluster; use --candidate %s", name, name)
                   : ctl_fail(&err);
    }
    text_add(&ctl->text, "Current cluster topology\n");
    status = show_members(ctl, cluster, ROWS_PRETTY, false);
    if (status == CTL_OK && !prompt_is_terminal()) { /* At a terminal the footer has them. */
        told_add_unlike(cluster, &ctl->text);
        status = ctl_print(ctl);
    }
    status = status != CTL_OK ? status : prepare(ctl, change, cluster);
    status = status != CTL_OK ? status : long_work_await(ctl, change->leader, &change->defer);
    if (status == CTL_OK) {
        status = change->without_quorum ? era_fail_over(ctl, change->candidate, &change->options)
                                        : send_change(ctl, change);
        if (status != CTL_OK && !change->planned && member_flag(cluster, "pause")) {
            (void)fprintf(
                stderr,
                "While the cluster is paused, the primary must stop before another node can take "
                "over. If its disk hangs, power off its machine, and run this command again.\n");
        }
    }
    if (status != CTL_OK) {
        return status;
    }
    /* An operation cannot go on with another primary, so it must not keep `resume` out. */
    if (!change->planned && member_flag(cluster, "pause") &&
        cluster_release(ctl, NULL, false, &err) != STATUS_OK) {
        (void)fprintf(stderr, "Warning: `resume` may require --force: %s\n", err.text);
    }
    /* It has happened; that nobody can show it now does not change that. */
    if (ctl_cluster(ctl, name, &cluster, &err) != STATUS_OK) {
        (void)fprintf(stderr, "Warning: %s\n", err.text);
        return CTL_OK;
    }
    return show_members(ctl, cluster, ROWS_PRETTY, false);
}

/* "switchover demo n2" or "failover demo n2". */
static int too_many(const char *word)
{
    (void)ctl_error("unexpected argument \"%s\"; use --candidate %s", word, word);
    return CTL_USAGE;
}

int switchover_parse_and_run(
    struct ctl *ctl, int argc, char **argv, const char *usage, const struct options_spec *specs,
    size_t spec_count, struct switchover *change)
{
    const struct ctl_call call = ctl_parse(argc, argv, specs, spec_count);

    if (call.count == 2) {
        return too_many(call.words[1]);
    }
    if (!ctl_call_has(&call, 0, 1)) {
        return ctl_call_usage(&call, usage);
    }
    if (!change->planned && change->leader != NULL) {
        change->action = "switchover"; /* As it always was. */
        change->planned = true;
    }
    if (change->planned && change->site != NULL && change->candidate != NULL) {
        (void)ctl_error("--site and --candidate cannot be used together");
        return CTL_USAGE;
    }
    if (!long_work_parse(&change->defer, change->scheduled)) {
        return CTL_USAGE;
    }
    return run(ctl, call.words[0], change);
}

int switchover_to(struct ctl *ctl, const char *candidate)
{
    struct switchover change = {
        .action = "switchover", .planned = true, .candidate = candidate, .options.force = true};

    return run(ctl, NULL, &change);
}
