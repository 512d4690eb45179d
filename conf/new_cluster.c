#include "conf/new_cluster.h"

#include "base/text.h"

static const struct stored_value {
    const char *path;
    const char *value;
    const char *parameter; /* A user who sets this one of PostgreSQL has chosen too; NULL: none. */
    bool yields_to_authority;
} stored_values[] = {
    {"synchronous_mode", "quorum", "synchronous_standby_names", false},
    {"strict_reads",     "true",   NULL,                        false},
    {"self_signed_tls",  "true",   "ssl",                       true },
};

static bool sets_parameter(const struct node *postgresql, const char *name)
{
    static const char *const sections[] = {"parameters", "parameters_primary"};

    for (size_t i = 0; i < ARRAY_SIZE(sections); i++) {
        const char *value = node_text(tree_child_nocase(tree_child(postgresql, sections[i]), name));

        if (value != NULL && value[0] != '\0') {
            return true;
        }
    }
    return false;
}

static bool is_chosen(
    const struct stored_value *row, const struct node *dcs, const struct node *own)
{
    return tree_get(dcs, row->path) != NULL ||
           (row->parameter != NULL &&
            (sets_parameter(own, row->parameter) ||
             sets_parameter(tree_child(dcs, "postgresql"), row->parameter)));
}

bool new_cluster_complete(
    struct tree *tree, struct node *dcs, const struct node *own, bool has_authority)
{
    bool has_added = false;

    for (size_t i = 0; i < ARRAY_SIZE(stored_values); i++) {
        const struct stored_value *row = &stored_values[i];

        if (!is_chosen(row, dcs, own) && !(has_authority && row->yields_to_authority)) {
            tree_put_path(
                tree, dcs, row->path, tree_scalar(tree, tree_plain_kind(row->value), row->value));
            has_added = true;
        }
    }
    return has_added;
}
