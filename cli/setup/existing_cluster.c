#include "cli/setup/existing_cluster.h"

#include <string.h>

#include "base/name.h"
#include "cli/member.h"
#include "conf/tree_json.h"

#define ANSWER_MS 2000

/* This machine lacks the cluster's authority. The request has no secret, and its answer can only
 * stop the command, so the certificate is not verified. NULL: no daemon answers. */
static const struct node *ask(struct tree *tree, struct client *client, const char *address)
{
    static const char *const schemes[] = {"http", "https"};
    const bool is_v6 = strchr(address, ':') != NULL;
    struct node *cluster = NULL;

    for (size_t i = 0; i < ARRAY_SIZE(schemes) && cluster == NULL; i++) {
        char url[NODES_URL_SIZE];
        const struct client_request request = {
            .method = "GET", .url = url, .timeout_ms = ANSWER_MS};
        struct client_answer answer = {.code = 0};
        struct err silent;

        text_print(
            url, sizeof url, "%s://%s%s%s:8008/cluster", schemes[i], is_v6 ? "[" : "", address,
            is_v6 ? "]" : "");
        if (client_call(client, &request, &answer, &silent) != STATUS_OK || answer.code != 200 ||
            tree_json_parse(tree, answer.body, answer.length, &cluster, &silent) != STATUS_OK) {
            cluster = NULL;
        }
        client_answer_deinit(&answer);
    }
    return cluster;
}

static enum status refuse(
    const struct plan *plan, const struct plan_node *other, const struct node *cluster,
    struct err *err)
{
    const struct plan_node *self = &plan->nodes[plan->self];

    return ERR(
        err, REFUSED,
        "the cluster \"%s\" already exists on %s, so nothing was changed here. To make this "
        "machine a member, run `sudo " CTL_NAME
        " member %s %s=%s` on %s, and then run here the `join` command that it prints. To discard "
        "that cluster instead, run `sudo " CTL_NAME " setup --undo` on each of its nodes",
        plan->scope, other->name, member_find(cluster, self->name) != NULL ? "replace" : "add",
        self->name, plan_host(self), other->name);
}

enum status existing_cluster_refuse(struct ctl *ctl, const struct plan *plan, struct err *err)
{
    struct client *client = NULL;
    enum status status = client_create(&(struct client_settings){.insecure = true}, &client, err);

    for (uint32_t i = 0; i < plan->node_count && status == STATUS_OK; i++) {
        const struct node *cluster =
            i == plan->self ? NULL : ask(&ctl->tree, client, plan->nodes[i].address);

        if (text_equal(member_field(cluster, "scope"), plan->scope) &&
            member_field(cluster, "system_identifier")[0] != '\0') {
            status = refuse(plan, &plan->nodes[i], cluster, err);
        }
    }
    client_destroy(client);
    return status;
}
