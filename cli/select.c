#include "cli/select.h"

#include <string.h>

#include "cli/member.h"
#include "cli/output/show.h"
#include "cli/prompt_sys.h"

#define QUESTION_SIZE 2048

static bool is_named(const struct node *member, char *const names[], int name_count)
{
    for (int i = 0; i < name_count; i++) {
        if (text_equal(member_field(member, "name"), names[i])) {
            return true;
        }
    }
    return name_count == 0;
}

static int tell_members(const struct node *members, const char *name)
{
    const struct node *member = members == NULL ? NULL : members->first;
    char names[1024];
    struct text text;

    text_init(&text, names, sizeof names);
    for (; member != NULL; member = member->next) {
        text_addf(&text, "%s%s", text.length == 0 ? "" : ", ", member_field(member, "name"));
    }
    return names[0] == '\0'
               ? ctl_error("\"%s\" is not a member: the cluster has no members yet", name)
               : ctl_error(
                     "\"%s\" is not a member of the cluster; the members are: %s", name, names);
}

int select_unknown(const struct node *members, const char *name)
{
    if (strchr(name, ',') != NULL) {
        return ctl_error("\"%s\" is not a member; separate member names with spaces", name);
    }
    return tell_members(members, name);
}

bool select_role(const char *role)
{
    if (role == NULL || member_is_role(role)) {
        return true;
    }
    (void)ctl_error(
        "unknown role \"%s\"; the roles are leader, primary, standby-leader, replica, standby and "
        "any",
        role);
    return false;
}

int select_ask_cluster(struct ctl *ctl, struct select_arguments *arguments, struct node **cluster)
{
    const bool has_scope = ctl->settings.scope[0] != '\0';
    struct err err;

    *cluster = NULL;
    if (arguments->count > 0) {
        if (ctl_cluster(ctl, arguments->words[0], cluster, &err) == STATUS_OK) {
            arguments->words++;
            arguments->count--;
            return CTL_OK;
        }
        if (!has_scope || *cluster == NULL || member_find(*cluster, arguments->words[0]) == NULL) {
            return ctl_fail(&err);
        }
    }
    /* Otherwise the command would change whichever cluster answers. */
    if (!has_scope) {
        (void)ctl_error("specify the cluster name, because scope is not set in the settings");
        return CTL_USAGE;
    }
    return ctl_cluster(ctl, NULL, cluster, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

int select_members(
    const struct node *cluster, char *const names[], int name_count, const char *role,
    struct selection *selection)
{
    const struct node *members = tree_child(cluster, "members");
    const struct node *member = members == NULL ? NULL : members->first;

    selection->count = 0;
    if (!select_role(role)) {
        return CTL_FAILED;
    }
    for (int i = 0; i < name_count; i++) {
        if (member_find(cluster, names[i]) == NULL) {
            return select_unknown(members, names[i]);
        }
    }
    for (; member != NULL && selection->count < SELECT_MAX; member = member->next) {
        if (is_named(member, names, name_count) &&
            member_has_role(member, role == NULL ? "any" : role)) {
            selection->members[selection->count++] = member;
        }
    }
    if (selection->count == 0) {
        return ctl_error("no member of the cluster matches");
    }
    return CTL_OK;
}

int select_check_readers(const struct node *cluster, const char *role)
{
    const struct node *unfit = NULL;

    for (const struct node *at = member_first(cluster, "members"); at != NULL; at = at->next) {
        if (member_serves_as(at, role)) {
            return CTL_OK;
        }
        unfit = unfit == NULL && member_has_role(at, role) ? at : unfit;
    }
    if (unfit == NULL) {
        return CTL_OK;
    }
    return ctl_error(
        "no replica takes reads: \"%s\" %s; to connect to it anyway, use --member instead of "
        "--role",
        member_field(unfit, "name"),
        member_replay_hangs(unfit) ? "has stopped replaying WAL"
                                   : "is delayed or tagged noloadbalance");
}

void select_names(const struct selection *selection, struct text *out)
{
    for (uint32_t i = 0; i < selection->count; i++) {
        text_addf(out, "%s%s", i == 0 ? "" : ", ", member_field(selection->members[i], "name"));
    }
}

int select_confirm(const char *action, const struct selection *selection, bool force)
{
    char question[QUESTION_SIZE];
    struct text text;

    if (force) {
        return CTL_OK;
    }
    text_init(&text, question, sizeof question);
    text_addf(&text, "Are you sure you want to %s members ", action);
    select_names(selection, &text);
    text_add(&text, "?");
    return prompt_confirm(question) ? CTL_OK : CTL_FAILED;
}

int select_show_cluster(struct ctl *ctl, struct select_arguments *arguments, struct node **cluster)
{
    const int status = select_ask_cluster(ctl, arguments, cluster);

    return status != CTL_OK ? status : show_members(ctl, *cluster, ROWS_PRETTY, false);
}
