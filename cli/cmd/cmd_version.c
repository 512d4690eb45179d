#include <stdlib.h>

#include "base/name.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/member.h"
#include "cli/select.h"

/* 160004 as "16.4". */
static void add_server_version(const char *number, struct text *out)
{
    const long version = strtol(number, NULL, 10);

    text_addf(out, "%ld.%ld", version / 10000, version % 10000);
}

/* False if the member does not tell. */
static bool add_member_version(struct ctl *ctl, const struct node *member)
{
    struct node *status = NULL;
    struct err err;
    const char *server;

    text_addf(&ctl->text, "%s: ", member_field(member, "name"));
    if (ctl_get_from(ctl, member, "/patroni", &status, &err) != STATUS_OK) {
        text_addf(&ctl->text, "could not get the version: %s\n", err.text);
        return false;
    }
    server = member_field(status, "server_version");
    text_addf(
        &ctl->text, "%s %s", PRODUCT_NAME,
        member_field(tree_child(status, PRODUCT_NAME), "version"));
    if (server[0] != '\0') {
        text_add(&ctl->text, " PostgreSQL ");
        add_server_version(server, &ctl->text);
    }
    text_add(&ctl->text, "\n");
    return true;
}

int cmd_version(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "version [CLUSTER [MEMBER...]]";
    struct selection selection;
    struct node *cluster = NULL;
    struct err err;
    bool all = true;
    int status;
    const struct ctl_call call = ctl_parse(argc, argv, NULL, 0);

    if (!call.ok) {
        return ctl_call_usage(&call, usage);
    }
    text_addf(&ctl->text, "%s version %s\n", CTL_NAME, PRODUCT_VERSION);
    if (call.count == 0) {
        return ctl_print(ctl);
    }
    if (ctl_cluster(ctl, call.words[0], &cluster, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    status = select_members(cluster, call.words + 1, call.count - 1, NULL, &selection);
    if (status != CTL_OK) {
        return status;
    }
    text_add(&ctl->text, "\n");
    for (uint32_t i = 0; i < selection.count; i++) {
        all = add_member_version(ctl, selection.members[i]) && all;
    }
    status = ctl_print(ctl);
    return all ? status : CTL_FAILED;
}
