#include "cli/kit/plan/tuner.h"

#include <inttypes.h>
#include <stdio.h>

#include "cli/kit/cluster.h"
#include "cli/kit/plan/settle.h"
#include "cli/kit/watchdog_sys.h"
#include "cli/member.h"
#include "cli/output/visible.h"
#include "cli/prompt_sys.h"
#include "cli/restarts.h"

/* --- The sizes of the nodes --- */

static enum status ask_member(
    struct ctl *ctl, const struct node *member, struct survey *survey, struct err *err)
{
    const char *name = member_field(member, "name");
    struct node *state = NULL;
    struct tuning_size size;

    if (ctl_get_from(ctl, member, "/state", &state, err) != STATUS_OK) {
        err_add_context(err, "%s may be the smallest node, so start its daemon first", name);
        return err->status;
    }
    size.memory_bytes = member_number(tree_child(state, "machine"), "memory_bytes");
    size.processors = member_number(tree_child(state, "machine"), "processors");
    if (size.memory_bytes == 0 || size.processors == 0) {
        return ERR(
            err, REFUSED,
            "%s does not tell the size of its machine; upgrade " PRODUCT_NAME " on all nodes first",
            name);
    }
    if (survey->smallest == NULL || size.memory_bytes < survey->size.memory_bytes) {
        survey->smallest = name;
    }
    survey->size = tuning_smaller(survey->size, size);
    return STATUS_OK;
}

enum status tuner_survey(struct ctl *ctl, const char *scope, struct survey *survey, struct err *err)
{
    const struct node *members;
    enum status status;

    *survey = (struct survey){.smallest = NULL};
    status = ctl_cluster(ctl, scope, &survey->cluster, err);
    members = status == STATUS_OK ? tree_child(survey->cluster, "members") : NULL;
    for (const struct node *at = members == NULL ? NULL : members->first;
         at != NULL && status == STATUS_OK; at = at->next) {
        status = member_is_witness(at) ? STATUS_OK : ask_member(ctl, at, survey, err);
    }
    if (status == STATUS_OK && survey->smallest == NULL) {
        status = ERR(err, NOT_FOUND, "the cluster has no members yet; try again when `list` has");
    }
    return status == STATUS_OK ? ctl_get(ctl, "/config", &survey->config, NULL, err) : status;
}

/* --- The change --- */

struct node *tuner_make_key(struct tree *tree, struct tuning_size size)
{
    struct node *key = tree_map(tree);
    char text[TUNING_VALUE_SIZE];

    if (key != NULL) {
        tuning_print_bytes(size.memory_bytes, text);
        tree_put(tree, key, "memory", tree_string(tree, text));
        text_print(text, sizeof text, "%" PRIu64, size.processors);
        tree_put(tree, key, "processors", tree_scalar(tree, NODE_INT, text));
    }
    return key;
}

static void tell_parameters(struct ctl *ctl, const struct survey *survey)
{
    const struct node *given = tree_get(survey->config, "postgresql.parameters");
    const struct node *own = tree_get(ctl->settings.postgresql, "parameters");
    const struct tuning tuning = tuning_compute(survey->size, given);
    char memory[TUNING_VALUE_SIZE];

    tuning_print_bytes(survey->size.memory_bytes, memory);
    text_addf(
        &ctl->text, "Each node has at least %" PRIu64 " processor%s, and the %s of memory of ",
        survey->size.processors, survey->size.processors == 1 ? "" : "s", memory);
    visible_add(&ctl->text, survey->smallest);
    text_add(&ctl->text, ". So PostgreSQL gets:\n\n");
    for (size_t i = 0; i < TUNING_COUNT; i++) {
        const struct tuning_parameter *item = &tuning.items[i];
        const char *here = node_text(tree_child_nocase(own, item->name));
        const char *kept = here != NULL ? here : node_text(tree_child_nocase(given, item->name));

        text_addf(&ctl->text, "  %-32s %-7s ", item->name, kept != NULL ? kept : item->value);
        if (kept != NULL) {
            text_addf(
                &ctl->text, "your value%s wins over %s\n", here != NULL ? " for this node" : "",
                item->value);
        } else {
            text_addf(&ctl->text, "%s\n", item->reason);
        }
    }
    text_add(
        &ctl->text, "\nThey win over postgresql.base.conf. A value of `edit-config -p` or of ALTER "
                    "SYSTEM wins over them.\n");
}

/* A configuration with only the section `postgresql`, as the daemons complete it. */
static struct node *complete(struct tree *tree, const struct node *config, struct tuning_size size)
{
    static struct problems problems; /* The daemons tell them. */
    static struct conf_dynamic dynamic;
    struct node *root = tree_map(tree);
    const struct node *section;

    problems_init(&problems);
    conf_dynamic_read(&dynamic, tree, config, &problems);
    section = tuning_apply(tree, &dynamic, size);
    if (root != NULL && section != NULL) {
        tree_put(tree, root, "postgresql", tree_copy(tree, section));
    }
    return root;
}

int tuner_apply(struct ctl *ctl, const struct survey *survey, bool force)
{
    struct tree *tree = &ctl->tree;
    struct node *after = tree_copy(tree, survey->config);
    struct node *patch = tree_map(tree);
    struct err err;
    bool changes;

    if (cluster_check_free(survey->config, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (after == NULL || patch == NULL) {
        return ctl_error("out of memory");
    }
    tree_put(tree, patch, TUNING_KEY, tuner_make_key(tree, survey->size));
    changes = tree_merge(tree, after, patch);
    tell_parameters(ctl, survey);
    restarts_tell(
        complete(tree, survey->config, (struct tuning_size){0}),
        complete(tree, after, survey->size), survey->cluster, &ctl->text);
    if (tree_full(tree)) {
        return ctl_error("out of memory");
    }
    if (ctl_print(ctl) != CTL_OK) {
        return CTL_FAILED;
    }
    if (!changes) {
        (void)printf("The cluster is tuned for this size.\n");
        return CTL_OK;
    }
    if (!force && !prompt_confirm("Apply these values?")) {
        return CTL_FAILED;
    }
    if (cluster_patch(ctl, patch, NULL, NULL, &err) != STATUS_OK) {
        return ctl_error("the configuration was not changed: %s", err.text);
    }
    (void)printf("Configuration changed\n");
    return CTL_OK;
}

int tuner_give_watchdog(struct ctl *ctl)
{
    struct node *settings = NULL;
    struct err err;

    return settle_read_own(ctl, &settings, &err) == STATUS_OK &&
                   watchdog_give(settings, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}
