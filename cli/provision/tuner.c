#include "cli/provision/tuner.h"

#include <inttypes.h>
#include <stdio.h>

#include "cli/kit/cluster.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/kit/watchdog_sys.h"
#include "cli/member.h"
#include "cli/output/visible.h"
#include "cli/prompt_sys.h"
#include "cli/provision/settle_node.h"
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
        return ERR(err, REFUSED, "%s does not report its CPUs and memory", name);
    }
    if (survey->smallest == NULL || size.memory_bytes < survey->size.memory_bytes) {
        survey->smallest = name;
    }
    survey->size = tuning_smaller(survey->size, size);
    return STATUS_OK;
}

enum status tuner_survey(struct ctl *ctl, const char *scope, struct survey *survey, struct err *err)
{
    enum status status;

    *survey = (struct survey){.smallest = NULL};
    status = ctl_cluster(ctl, scope, &survey->cluster, err);
    for (const struct node *at = member_first(survey->cluster, "members");
         at != NULL && status == STATUS_OK; at = at->next) {
        status = member_is_witness(at) ? STATUS_OK : ask_member(ctl, at, survey, err);
    }
    if (status == STATUS_OK && survey->smallest == NULL) {
        status =
            ERR(err, NOT_FOUND, "the cluster has no members yet; try again when `list` shows them");
    }
    return status == STATUS_OK ? ctl_get(ctl, "/config", &survey->config, NULL, err) : status;
}

/* --- The change --- */

struct node *tuner_make_key(struct tree *tree, struct tuning_size size)
{
    struct node *key = tree_map(tree);
    char text[TUNING_VALUE_SIZE];

    tuning_print_bytes(size.memory_bytes, text);
    tree_put(tree, key, "memory", tree_string(tree, text));
    text_print(text, sizeof text, "%" PRIu64, size.processors);
    tree_put(tree, key, "processors", tree_scalar(tree, NODE_INT, text));
    return key;
}

struct present {
    const struct node *postgresql; /* That section of this node's settings. */
    struct tuning tuning;
};

/* Prints the value that each tuned parameter has here, and where it comes from. */
static int print_present(void *argument)
{
    static const char sql[] =
        "SELECT name, coalesce(a.setting, current_setting(name)), CASE WHEN a.setting IS NOT NULL"
        " THEN 'ALTER SYSTEM, which wins over the value below'"
        " ELSE coalesce(substring(sourcefile, '[^/]*$'), source) END FROM pg_settings LEFT JOIN"
        " (SELECT name, setting FROM pg_file_settings WHERE sourcefile ~ '/postgresql.auto.conf$') "
        "a"
        " USING (name)";
    const struct present *present = argument;
    const struct node *role = tree_get(present->postgresql, "authentication.superuser");
    const struct conf_user user = {
        .username = node_text(tree_get(role, "username")),
        .password = node_text(tree_get(role, "password"))};
    struct postmaster at;
    const struct server_login login = {
        .host = at.socket_dir,
        .port = at.port,
        .user = &user,
        .database = node_text(tree_get(present->postgresql, "database")),
        .shows_settings = true,
        .statement_timeout_ms = CTL_QUERY_MS};
    struct query *query = NULL; /* The process ends with this function. */
    struct err err;

    if (server_find_socket(member_field(present->postgresql, "data_dir"), &at, &err) != STATUS_OK ||
        server_query(&login, sql, &query, &err) != STATUS_OK) {
        (void)fputs(err.text, stdout);
        return 1;
    }
    for (size_t i = 0; i < TUNING_COUNT; i++) {
        for (uint32_t row = 0; row < query_row_count(query); row++) {
            if (text_equal(query_value(query, row, 0), present->tuning.items[i].name)) {
                (void)printf(
                    "  %-32s %-7s %s\n", query_value(query, row, 0), query_value(query, row, 1),
                    query_value(query, row, 2));
            }
        }
    }
    return 0;
}

static void tell_present(struct ctl *ctl, struct present *present)
{
    char bytes[2048];
    struct text lines;
    const struct run ask = {
        .work = print_present,
        .argument = present,
        .output = &lines,
        .limit_ms = CTL_QUERY_MS,
        .user = node_text(tree_get(present->postgresql, "data_dir"))};
    const char *why = "this machine does not run the cluster's PostgreSQL";
    struct err err;

    text_init(&lines, bytes, sizeof bytes);
    if (ask.user != NULL) {
        if (run_process(&ask, &err) == 0) {
            text_addf(
                &ctl->text,
                "Current PostgreSQL settings on this node:\n"
                "\n"
                "%s\n",
                bytes);
            return;
        }
        why = lines.length > 0 ? bytes : err.text;
    }
    text_addf(&ctl->text, "The current values are not shown: %s.\n", why);
}

static void tell_parameters(struct ctl *ctl, const struct survey *survey, struct tuning_size size)
{
    const struct node *given = tree_get(survey->config, "postgresql.parameters");
    const struct node *own = tree_get(ctl->settings.postgresql, "parameters");
    struct present present = {ctl->settings.postgresql, tuning_compute(size, given)};
    char memory[TUNING_VALUE_SIZE];

    if (!survey->is_new) {
        tell_present(ctl, &present);
    }
    tuning_print_bytes(survey->size.memory_bytes, memory);
    text_addf(
        &ctl->text,
        "Each node has at least %" PRIu64 " processor%s and %s of memory; the smallest is ",
        survey->size.processors, survey->size.processors == 1 ? "" : "s", memory);
    visible_add(&ctl->text, survey->smallest);
    text_add(
        &ctl->text, ". PostgreSQL is tuned as follows:\n"
                    "\n");
    for (size_t i = 0; i < TUNING_COUNT; i++) {
        const struct tuning_parameter *item = &present.tuning.items[i];
        const char *here = node_text(tree_child_nocase(own, item->name));
        const char *kept = here != NULL ? here : node_text(tree_child_nocase(given, item->name));

        text_addf(&ctl->text, "  %-32s %-7s ", item->name, kept != NULL ? kept : item->value);
        if (kept != NULL) {
            text_addf(
                &ctl->text, "your value%s overrides %s\n", here != NULL ? " for this node" : "",
                item->value);
        } else {
            text_addf(&ctl->text, "%s\n", item->reason);
        }
    }
    text_add(
        &ctl->text, "\n"
                    "These values override postgresql.base.conf. Values set with `edit-config -p` "
                    "or ALTER SYSTEM override them.\n");
}

/* A value below the last measurement is the user's. Any other low one is of smaller machines. */
static uint64_t choose(
    struct ctl *ctl, const char *key, int64_t set, int64_t measured, uint64_t found)
{
    if (set <= 0 || (uint64_t)set >= found) {
        return found;
    }
    if (set < measured) {
        text_addf(
            &ctl->text,
            "You lowered tuned_for.%s, so it is kept. Remove it to use the full size.\n", key);
        return (uint64_t)set;
    }
    text_addf(
        &ctl->text,
        "This raises tuned_for.%s. To revert: edit-config -s tuned_for.%s=%" PRId64 "\n", key, key,
        set);
    return found;
}

/* The result lasts until the next call. */
static const struct conf_dynamic *read_config(struct tree *tree, const struct node *config)
{
    static struct problems problems; /* The daemons tell them. */
    static struct conf_dynamic dynamic;

    problems_init(&problems);
    conf_dynamic_read(&dynamic, tree, config, &problems);
    return &dynamic;
}

/* A configuration with only the section `postgresql`, as the daemons complete it. */
static struct node *complete(struct tree *tree, const struct node *config, struct tuning_size size)
{
    struct node *root = tree_map(tree);
    const struct node *section = tuning_apply(tree, read_config(tree, config), size);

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
    const struct conf_dynamic *old = read_config(tree, survey->config);
    struct tuning_size size = survey->size;
    struct err err;
    bool changes;

    if (cluster_check_free(survey->config, NULL, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (after == NULL || patch == NULL) {
        return ctl_error("out of memory");
    }
    size.memory_bytes = choose(
        ctl, "memory", old->tuned_memory_bytes, old->measured_memory_bytes,
        size.memory_bytes >> 20 << 20);
    size.processors =
        choose(ctl, "processors", old->tuned_processors, old->measured_processors, size.processors);
    tree_put(tree, patch, TUNING_KEY, tuner_make_key(tree, size));
    changes = tree_merge(tree, after, patch);
    tree_put_path(tree, patch, TUNING_KEY ".measured", tuner_make_key(tree, survey->size));
    tell_parameters(ctl, survey, size);
    restarts_tell(
        complete(tree, survey->config, (struct tuning_size){0}),
        complete(tree, after, survey->size), survey->cluster, &ctl->text);
    if (tree_full(tree)) {
        return ctl_error("out of memory");
    }
    if (ctl_print(ctl) != CTL_OK) {
        return CTL_FAILED;
    }
    if (changes && !force && !prompt_confirm("Apply these values?")) {
        return CTL_FAILED;
    }
    if ((changes || tree_merge(tree, after, patch)) &&
        cluster_patch(ctl, patch, NULL, NULL, &err) != STATUS_OK) {
        if (changes) {
            return ctl_error("the configuration was not changed: %s", err.text);
        }
        (void)printf("Warning: could not record the measured size: %s.\n", err.text);
    }
    (void)puts(changes ? "Configuration changed" : "The cluster is tuned for this size.");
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
