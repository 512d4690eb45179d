#include "cli/edit.h"

#include <string.h>

#include "backup/catalogue.h"
#include "base/amount.h"
#include "base/assert.h"
#include "base/name.h"
#include "base/number.h"
#include "base/text.h"
#include "cli/member.h"
#include "cli/output/visible.h"
#include "cli/told_findings.h"
#include "conf/conf.h"
#include "conf/pgparams.h"
#include "findings/accept.h"

#define PARAMETERS "postgresql.parameters."

static void drop_nulls_of_map(struct node *map)
{
    for (struct node *next = map->first; next != NULL;) {
        struct node *child = next;

        next = child->next;
        if (child->kind == NODE_NULL) {
            tree_detach(child);
        }
    }
}

/* The child of `parent` that `node` is, to be changed. */
static struct node *own(struct node *parent, const struct node *node)
{
    return node->previous == NULL ? parent->first : node->previous->next;
}

/*
 * Applies `change` to every map from the top down. The walk has not looked at the children of a
 * map when it is entered, so they may be changed then, and only then.
 */
static void for_each_map(struct node *root, void (*change)(struct node *map))
{
    struct node *into = NULL; /* The branch the walk is in. */
    struct tree_walk walk;

    tree_walk_init(&walk, root);
    while (tree_walk_next(&walk)) {
        const bool branch = walk.node->kind == NODE_MAP || walk.node->kind == NODE_LIST;

        if (walk.leaving) {
            ASSERT(into != NULL); /* It was entered before. */
            into = into->parent;
        } else if (branch) {
            into = into == NULL ? root : own(into, walk.node);
            if (into->kind == NODE_MAP) {
                change(into);
            }
        }
    }
}

void edit_sort(struct node *root)
{
    for_each_map(root, tree_sort_map);
}

void edit_drop_nulls(struct node *root)
{
    for_each_map(root, drop_nulls_of_map);
}

/* Length of the first key of a path of which `rest` is left. */
static size_t key_length(const char *path, const char *rest)
{
    const bool parameter =
        text_starts_with(path, PARAMETERS) && rest == path + sizeof PARAMETERS - 1;

    return parameter ? strlen(rest) : strcspn(rest, ".");
}

/* Goes into the map under `key`, making it if there is something to be put into it. */
static struct node *enter(struct tree *tree, struct node *map, const char *key, bool make)
{
    struct node *below = tree_child_mutable(map, key);

    if (make && (below == NULL || below->kind == NODE_NULL)) {
        below = tree_map(tree);
        if (below != NULL) {
            tree_put(tree, map, key, below);
        }
    }
    return below;
}

/* Removes the key, and the maps above that have nothing left, but not the outermost. */
static void remove_with_empty_maps(struct node *map, const char *key)
{
    while (tree_remove(map, key) && map->count == 0 && map->parent != NULL) {
        key = map->key;
        map = map->parent;
    }
}

bool edit_set(struct tree *tree, struct node *root, const char *path, struct node *value)
{
    const bool remove = value->kind == NODE_NULL;
    struct node *map = root;
    const char *rest = path;

    for (;;) {
        const size_t length = key_length(path, rest);
        const char *key = tree_text_n(tree, rest, length);
        const bool last = rest[length] == '\0';

        if (key == NULL) {
            return true; /* The tree is full, which the caller sees. */
        }
        if (length == 0 || map->kind != NODE_MAP) {
            return false;
        }
        if (last && remove) {
            remove_with_empty_maps(map, key);
            return true;
        }
        if (last) {
            tree_put(tree, map, key, value);
            return true;
        }
        map = enter(tree, map, key, !remove);
        if (map == NULL) {
            return true; /* Nothing there to be deleted, or the tree is full. */
        }
        rest += length + 1;
    }
}

/* One pair of maps that is being compared, and the patch that is made from it. */
struct pair {
    const struct node *before;
    const struct node *after;
    const struct node *next; /* The child of `after` that is looked at next. */
    struct node *patch;
};

static struct pair pair_of(
    struct tree *tree, const struct node *before, const struct node *after, struct node *patch)
{
    for (const struct node *child = before->first; child != NULL; child = child->next) {
        if (tree_child(after, child->key) == NULL) {
            tree_put(tree, patch, child->key, tree_scalar(tree, NODE_NULL, ""));
        }
    }
    return (struct pair){before, after, after->first, patch};
}

struct node *edit_difference(struct tree *tree, const struct node *before, const struct node *after)
{
    struct pair stack[TREE_DEPTH_MAX + 1];
    struct node *patch = tree_map(tree);
    size_t depth = 1;

    if (patch == NULL) {
        return NULL;
    }
    stack[0] = pair_of(tree, before, after, patch);
    while (depth > 0 && !tree_full(tree)) {
        struct pair *pair = &stack[depth - 1];
        const struct node *child = pair->next;
        const struct node *old = child == NULL ? NULL : tree_child(pair->before, child->key);

        if (child == NULL) {
            depth--;
            continue;
        }
        pair->next = child->next;
        if (old != NULL && tree_equal(old, child)) {
            continue;
        }
        if (old != NULL && old->kind == NODE_MAP && child->kind == NODE_MAP) {
            struct node *below = tree_map(tree);

            ASSERT(depth < ARRAY_SIZE(stack));
            if (below != NULL) {
                tree_put(tree, pair->patch, child->key, below);
                stack[depth++] = pair_of(tree, old, child, below);
            }
        } else {
            tree_put(tree, pair->patch, child->key, tree_copy(tree, child));
        }
    }
    return patch;
}

bool edit_is_compatible(
    struct tree *tree, const struct node *before, struct node *newest,
    const struct node *difference)
{
    const struct node *theirs;

    edit_drop_nulls(newest);
    theirs = edit_difference(tree, before, newest);
    (void)tree_merge(tree, newest, difference);
    return theirs != NULL && !tree_merge(tree, newest, theirs) && !tree_full(tree);
}

static void tell_if_overruled(const struct node *wanted, const struct node *own, struct text *out)
{
    char path[TREE_PATH_MAX];

    if (wanted->kind == NODE_NULL || own == NULL || own->kind == NODE_NULL ||
        tree_equal(wanted, own)) {
        return;
    }
    tree_path(own, path);
    text_addf(
        out,
        "%s has no effect on a node whose settings file also sets it, as %s does in line %u. "
        "Change it in that file, and run reload\n",
        path, own->file, own->line);
}

void edit_tell_overruled(const struct node *patch, const struct node *own, struct text *out)
{
    const struct node *postgresql = tree_child(patch, "postgresql");
    const struct node *parameters = tree_child(postgresql, "parameters");
    const struct node *own_parameters = tree_child(own, "parameters");

    for (const struct node *at = tree_first_entry(postgresql); at != NULL; at = at->next) {
        if (at != parameters) {
            tell_if_overruled(at, tree_child(own, at->key), out);
        }
    }
    for (const struct node *at = tree_first_entry(parameters); at != NULL && own_parameters != NULL;
         at = at->next) {
        if (!pgparams_is_shared(at->key)) {
            tell_if_overruled(at, tree_child_nocase(own_parameters, at->key), out);
        }
    }
}

bool edit_is_altered(const struct node *member, const char *name)
{
    for (const struct node *at = member_first(member, "alter_system"); at != NULL; at = at->next) {
        if (node_text(at) != NULL && text_equal_nocase(node_text(at), name)) {
            return true;
        }
    }
    return false;
}

void edit_tell_altered(const struct node *patch, const struct node *cluster, struct text *out)
{
    const struct node *parameters = tree_get(patch, "postgresql.parameters");

    if (parameters == NULL || parameters->kind != NODE_MAP) {
        return;
    }
    for (const struct node *one = parameters->first; one != NULL; one = one->next) {
        for (const struct node *at = member_first(cluster, "members"); at != NULL; at = at->next) {
            if (edit_is_altered(at, one->key)) {
                text_addf(
                    out,
                    "Warning: ALTER SYSTEM overrides %s on %s. Run `ALTER SYSTEM RESET %s` and "
                    "`SELECT pg_reload_conf()` there\n",
                    one->key, member_field(at, "name"), one->key);
            }
        }
    }
}

void edit_tell_edited_hba(const struct node *cluster, struct text *out)
{
    for (const struct node *at = member_first(cluster, "members"); at != NULL; at = at->next) {
        const char *name = member_field(at, "name");
        const bool can_be_taken = told_has(cluster, at, FINDING_HBA_EDITED);
        const bool is_set_aside = told_has(cluster, at, FINDING_HBA_EDIT_SET_ASIDE);

        if (!can_be_taken && !is_set_aside && !told_has(cluster, at, FINDING_OWN_HBA_EDITED)) {
            continue;
        }
        text_addf(
            out,
            "Warning: pg_hba.conf on %s was edited manually. The edit can override "
            "postgresql.pg_hba there.\n",
            name);
        text_add(
            out, is_set_aside
                     ? "Some of its lines were set aside; the comments in that file explain why.\n"
                     : "The edit is kept unless it has an error. An invalid line is set aside, as "
                       "are the manual lines below it\n"
                       "that allow logins. If only PostgreSQL detects the error, such lines above "
                       "it are set aside too.\n");
        if (can_be_taken) {
            text_addf(
                out,
                "To apply the edit to the whole cluster, run `" CTL_NAME
                " edit-config --take %s:pg_hba`.\n",
                name);
        }
        text_addf(
            out, "To discard the edit, delete that file and run `" CTL_NAME " reload %s`.\n", name);
    }
}

static struct conf_backup find_problems(
    struct tree *tree, const struct node *config, struct problems *problems)
{
    struct conf_dynamic dynamic;

    problems_init(problems);
    conf_dynamic_read(&dynamic, tree, config, problems);
    return dynamic.backup;
}

static bool is_among(const struct problems *problems, const struct problem *problem)
{
    for (uint32_t i = 0; i < problems->count; i++) {
        if (text_equal(problems->items[i].text, problem->text)) {
            return true;
        }
    }
    return false;
}

/* It is no error, because a node of a newer version may know the code. */
static void tell_unknown_codes(
    const struct node *before, const struct node *wanted, struct text *out)
{
    const struct node *entries = tree_child(wanted, "accept_findings");
    const struct node *old = tree_child(before, "accept_findings");
    struct findings found = {0};
    struct finding one;

    if (entries == NULL || (old != NULL && tree_equal(old, entries))) {
        return;
    }
    for (const struct node *at = entries->first; at != NULL; at = at->next) {
        accept_collect_unknown(node_text(at) == NULL ? "" : node_text(at), &found);
    }
    for (size_t at = 0; findings_next(&found, &at, &one);) {
        text_add(out, "Warning: ");
        visible_add(out, one.text);
        text_add(out, "\n");
    }
}

/* A full backup comes no more often than any backup. */
static uint64_t find_period_ms(const struct conf_backup *backup)
{
    return u64_max((uint64_t)backup->full_every_ms, (uint64_t)backup->every_ms);
}

/* The oldest full backup stays until the next one is keep_days old. */
static uint64_t find_reach_of_days_ms(const struct conf_backup *backup)
{
    return (uint64_t)backup->keep_days * BACKUPS_DAY_MS + find_period_ms(backup);
}

/* Without `keep` the count is not known here, and this is the reach of one full backup. */
static uint64_t find_reach_ms(const struct conf_backup *backup)
{
    if (backup->keep == CONF_UNSET) {
        return find_period_ms(backup);
    }
    return u64_max(find_period_ms(backup) * (uint64_t)backup->keep, find_reach_of_days_ms(backup));
}

static void tell_days(
    const struct conf_backup *before, const struct conf_backup *wanted, struct text *out)
{
    if (wanted->keep == CONF_UNSET) {
        if (wanted->keep_days < before->keep_days) {
            text_add(
                out, "Warning: backups that were kept only because of auto_backup.keep_days expire "
                     "after this change\n");
        }
        return;
    }
    if ((before->keep == CONF_UNSET || wanted->keep < before->keep) &&
        find_reach_of_days_ms(wanted) > find_period_ms(wanted) * (uint64_t)wanted->keep) {
        text_addf(
            out,
            "Warning: auto_backup.keep_days is %lld, which keeps more full backups than "
            "auto_backup.keep does. To free their disk space, lower keep_days too\n",
            (long long)wanted->keep_days);
    }
}

static uint64_t describe_reach(const struct conf_backup *backup, struct text *out)
{
    const uint64_t day_ms = BACKUPS_DAY_MS;
    const uint64_t reach_ms = find_reach_ms(backup);

    if (reach_ms > day_ms && reach_ms % day_ms == 0) {
        text_addf(out, "%llu days", (unsigned long long)(reach_ms / day_ms));
    } else {
        amount_add_span(out, reach_ms);
    }
    text_add(
        out, backup->keep == CONF_UNSET ? " for each full backup that pgbackrest.conf keeps" : "");
    return reach_ms;
}

static void tell_other_archive(
    const struct node *before, const struct node *wanted, struct text *out)
{
    static const char key[] = "postgresql.parameters.archive_command";
    const char *old = node_text(tree_get(before, key));
    const char *command = node_text(tree_get(wanted, key));

    if (command != NULL && (old == NULL || !text_equal(old, command)) &&
        strstr(command, "pgbackrest") == NULL) {
        text_add(
            out,
            "Warning: this archive_command replaces that of auto_backup. Unless it runs "
            "pgBackRest, backups fail, and you cannot restore to any time after this change\n");
    }
}

static void tell_new_place(
    const struct conf_backup *before, const struct conf_backup *wanted, struct text *out)
{
    if (backups_place(before) != backups_place(wanted)) {
        text_add(
            out, "Warning: if that repository is new, nothing is archived until you run `" CTL_NAME
                 " backup enable` on a node where it is mounted\n");
    }
}

static void tell_reach(
    const struct conf_backup *before, const struct conf_backup *wanted, struct text *out)
{
    char spans[2][128];
    struct text was;
    struct text will_be;
    bool is_shorter;

    text_init(&was, spans[0], sizeof spans[0]);
    text_init(&will_be, spans[1], sizeof spans[1]);
    if (before->stanza == NULL || wanted->stanza == NULL) {
        return;
    }
    tell_days(before, wanted, out);
    is_shorter = describe_reach(wanted, &will_be) < describe_reach(before, &was);
    if ((before->keep == CONF_UNSET) != (wanted->keep == CONF_UNSET)) {
        text_addf(
            out,
            "Warning: after this change a restore can go back up to %s, and older backups expire\n",
            will_be.data);
    } else if (is_shorter) {
        text_addf(
            out,
            "Warning: a restore can go back up to %s now, and only up to %s after this change. "
            "Older backups expire%s\n",
            was.data, will_be.data,
            wanted->full_every_ms < before->full_every_ms
                ? ". A number without a unit means seconds, so use 12h or 7d"
                : "");
    }
}

/* The cluster judges the errors, because its version may know other settings than this one. */
void edit_tell_warnings(
    struct tree *tree, const struct node *before, const struct node *wanted, struct text *out)
{
    struct problems old;
    struct problems found;
    struct problems refusals;
    const struct conf_backup old_backup = find_problems(tree, before, &old);
    const struct conf_backup new_backup = find_problems(tree, wanted, &found);

    tell_unknown_codes(before, wanted, out);
    tell_reach(&old_backup, &new_backup, out);
    if (new_backup.stanza != NULL) {
        tell_new_place(&old_backup, &new_backup, out);
        tell_other_archive(before, wanted, out);
    }
    problems_init(&refusals);
    if (!conf_dynamic_validate(tree, wanted, before, &refusals)) {
        return; /* A warning would say that a misspelt key is kept. */
    }
    for (uint32_t i = 0; i < found.count; i++) {
        const struct problem *problem = &found.items[i];

        if (!problem->is_error && !problem->is_mistake && !is_among(&old, problem)) {
            text_add(out, "Warning: ");
            visible_add(out, problem->text);
            text_add(out, "\n");
        }
    }
}
