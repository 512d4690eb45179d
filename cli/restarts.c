#include "cli/restarts.h"

#include "base/attr.h"
#include "base/name.h"
#include "cli/member.h"
#include "cli/output/visible.h"
#include "conf/at_start.h"

static const struct section {
    const char *key;
    const char *role; /* Of the members for which it counts. */
} sections[] = {
    {"parameters",                "any"           },
    {"parameters_primary",        "primary"       },
    {"parameters_replica",        "replica"       },
    {"parameters_standby_leader", "standby-leader"},
    {"recovery_conf",             "replica"       },
};

/* A member that runs with the wanted value has only waited for a change that is now taken back. */
static bool needs_restart(
    const struct node *member, const char *role, const char *name, const char *value)
{
    const struct node *pending =
        tree_child_nocase(tree_child(member, "pending_restart_reason"), name);

    return member_has_role(member, role) && !text_equal(member_field(member, "role"), "witness") &&
           (pending == NULL || value == NULL ||
            !text_equal(member_field(pending, "old_value"), value));
}

/* `value` is NULL for a parameter that is removed. */
static bool tell_parameter(
    const char *name, const char *value, const char *role, const struct node *members,
    struct text *out)
{
    const char *condition = at_start_condition(name);
    bool any = false;

    for (const struct node *at = members->first; condition != NULL && at != NULL; at = at->next) {
        if (!needs_restart(at, role, name, value)) {
            continue;
        }
        if (any) {
            text_add(out, ", ");
        } else {
            text_addf(out, "A new value of %s needs a restart%s of ", name, condition);
        }
        visible_add(out, member_field(at, "name"));
        any = true;
    }
    text_add(out, any ? "\n" : "");
    return any;
}

static bool tell_section(
    const struct node *before, const struct node *after, const char *role,
    const struct node *members, struct text *out)
{
    bool any = false;

    for (const struct node *at = tree_first_entry(after); at != NULL; at = at->next) {
        const struct node *old = tree_child_nocase(before, at->key);

        if (old == NULL || !tree_equal(old, at)) {
            any = tell_parameter(at->key, node_text(at), role, members, out) || any;
        }
    }
    for (const struct node *at = tree_first_entry(before); at != NULL; at = at->next) {
        if (tree_child_nocase(after, at->key) == NULL) {
            any = tell_parameter(at->key, NULL, role, members, out) || any;
        }
    }
    return any;
}

void restarts_tell(
    const struct node *before, const struct node *after, const struct node *cluster,
    struct text *out)
{
    const struct node *members = tree_child(cluster, "members");
    const struct node *old = tree_child(before, "postgresql");
    const struct node *wanted = tree_child(after, "postgresql");
    bool any = false;

    for (size_t i = 0; members != NULL && i < ARRAY_SIZE(sections); i++) {
        const char *key = sections[i].key;

        if (tell_section(
                tree_child(old, key), tree_child(wanted, key), sections[i].role, members, out)) {
            any = true;
        }
    }
    if (any) {
        text_add(
            out, "The change itself restarts nothing. A replica also applies it when it restarts "
                 "automatically, as for a new logical slot before PostgreSQL 16.4 or after a minor "
                 "update.\nAfter the change, run: " CTL_NAME " restart ");
        visible_add(out, member_field(cluster, "scope"));
        text_add(out, " --pending\n");
    }
}
