/*
 * The steps of `setup --standby-of`, which takes the offer of `invite-cluster`.
 */
#include <string.h>

#include "cli/kit/place_sys.h"
#include "cli/member.h"
#include "cli/setup/from_server.h"
#include "cli/setup/setup.h"
#include "conf/tree_json.h"

static struct meeting meeting;
static struct node *offer;

/* The first visit only reads, and ends with a refusal, so that the code stays valid. */
static enum status take(void *tree, char *text, struct err *err)
{
    if (offer != NULL) {
        return STATUS_OK;
    }
    return tree_json_parse(tree, text, strlen(text), &offer, err) == STATUS_OK ? STATUS_REFUSED
                                                                               : err->status;
}

int standby_choose(struct setup *job)
{
    struct options_list *names = &job->choice.tls_names;
    struct err err;

    meeting = job->meeting;
    meeting.from = job->choice.standby_of;
    if (meeting_come(&meeting, take, &job->ctl->tree, &err) != STATUS_OK && offer == NULL) {
        return ctl_fail(&err);
    }
    if (!text_equal(job->choice.scope, member_field(offer, "cluster"))) {
        return ctl_error(
            "the invitation from `invite-cluster` is for --cluster %s",
            member_field(offer, "cluster"));
    }
    job->choice.has_tls |= tree_get(offer, "settings.tls.plain_http") != NULL;
    SERVER_EACH (offer, "settings.tls.names") {
        if (names->count < OPTIONS_LIST_MAX) {
            names->values[names->count++] = at->text;
        }
    }
    return server_take_major(job, offer);
}

int standby_check(struct setup *job)
{
    /* These name the archive or the standbys of the other site. */
    static const char *const foreign[] = {
        "archive_mode",    "archive_command",           "archive_library",
        "restore_command", "synchronous_standby_names", "synchronized_standby_slots"};
    const uint16_t port = (uint16_t)member_number(offer, "port");
    struct tree *tree = &job->ctl->tree;

    for (const struct plan_node *at = job->plan.nodes; at < &job->plan.nodes[job->plan.node_count];
         at++) {
        if (!at->witness && !member_flag(tree_get(offer, "nodes"), at->address)) {
            return ctl_error("%s is not invited; add it to the `invite-cluster` command", at->name);
        }
    }
    if (place_knock(member_field(offer, "address"), port, CTL_QUERY_MS) != 0) {
        return ctl_error(
            "port %d on %s does not respond; allow connections from this site in the firewalls",
            port, meeting.from);
    }
    for (size_t i = 0; i < 2 * ARRAY_SIZE(foreign); i++) {
        const char *in = i % 2 == 0 ? "settings." : SERVER_OFFERED;

        tree_put_path(
            tree, offer, server_print(job->ctl, "%spostgresql.parameters.%s", in, foreign[i / 2]),
            NULL);
    }
    tree_put_path(tree, offer, SERVER_OFFERED "postgresql.recovery_conf", NULL);
    tree_put_path(tree, offer, SERVER_OFFERED "postgresql.create_replica_methods", NULL);
    if (tree_get(offer, "settings.tls") != NULL) { /* It also says whether the nodes verify. */
        tree_put_path(tree, job->root, "tls.verify", NULL);
    }
    server_put(job->ctl, offer, "settings.tls.names", tree_get(job->root, "tls.names"));
    (void)tree_merge(tree, job->root, tree_get(offer, "settings"));
    return server_take_needs(job, tree_get(offer, "needs"));
}

int standby_accept(struct setup *job)
{
    struct err err;

    return meeting_visit(&meeting, take, NULL, &err) == STATUS_OK
               ? server_check_needs(job->root, true)
               : ctl_fail(&err);
}
