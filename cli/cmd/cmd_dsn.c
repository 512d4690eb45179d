#include "cli/cmd.h"
#include "cli/member.h"
#include "cli/select.h"

static const struct node *find_for_dsn(
    const struct node *cluster, const char *role, const char *name)
{
    const struct node *members = tree_child(cluster, "members");
    const struct node *member = members == NULL ? NULL : members->first;

    if (name != NULL) {
        return member_find(cluster, name);
    }
    while (member != NULL && !member_has_role(member, role)) {
        member = member->next;
    }
    return member;
}

/* Members that are down belong to it too, because the application keeps the string. */
static void add_all(const struct node *cluster, const char *field, struct text *out)
{
    const char *before = "=";

    text_add(out, field);
    for (const struct node *at = tree_child(cluster, "members")->first; at != NULL; at = at->next) {
        if (member_field(at, "host")[0] != '\0') {
            text_addf(out, "%s%s", before, member_field(at, field));
            before = ",";
        }
    }
    text_add(out, " ");
}

static int show_dsn_of_all(struct ctl *ctl, const struct node *cluster, const struct node *leader)
{
    add_all(cluster, "host", &ctl->text);
    add_all(cluster, "port", &ctl->text);
    text_addf(
        &ctl->text,
        "target_session_attrs=%s connect_timeout=2 keepalives_idle=1 keepalives_interval=1 "
        "keepalives_count=2\n",
        member_has_role(leader, "standby-leader") ? "any" : "read-write");
    return ctl_print(ctl);
}

int cmd_dsn(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "dsn [OPTION]... [CLUSTER]";
    const char *role = NULL;
    const char *name = NULL;
    bool all = false;
    const struct options_spec specs[] = {
        OPTION_VALUE(
            "role", 'r', &role, "leader|replica|any",
            "a member with this role; the default is the leader"),
        OPTION_VALUE("member", 'm', &name, "MEMBER", "this member"),
        OPTION_FLAG("all", 0, &all, "all members, with keepalives: for an application with libpq"),
    };
    struct node *cluster = NULL;
    const struct node *member;
    struct err err;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (!call.ok || call.count > 1 || !select_role(role)) {
        return ctl_call_usage(&call, usage);
    }
    if (role != NULL && name != NULL) {
        return ctl_error("a role and a member exclude each other");
    }
    if (all && (role != NULL || name != NULL)) {
        return ctl_error(
            "--all names every member; leave out --%s", role != NULL ? "role" : "member");
    }
    if (ctl_cluster(ctl, call.words[0], &cluster, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    member = find_for_dsn(cluster, role == NULL ? "leader" : role, name);
    if (member == NULL && name != NULL) {
        return select_unknown(tree_child(cluster, "members"), name);
    }
    if (member == NULL && role == NULL) {
        return ctl_no_leader(cluster, "to connect to");
    }
    if (member == NULL) {
        return ctl_error("no member of the cluster has the role \"%s\"", role);
    }
    if (member_field(member, "host")[0] == '\0') {
        return ctl_error("member \"%s\" runs no PostgreSQL", member_field(member, "name"));
    }
    if (all) {
        return show_dsn_of_all(ctl, cluster, member);
    }
    text_addf(
        &ctl->text, "host=%s port=%s\n", member_field(member, "host"),
        member_field(member, "port"));
    return ctl_print(ctl);
}
