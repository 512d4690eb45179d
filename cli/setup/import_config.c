#include "cli/setup/import_config.h"

#include <stdio.h>
#include <string.h>

#include "cli/kit/cluster.h"
#include "cli/setup/import_hba.h"
#include "conf/backup.h"
#include "conf/hba.h"
#include "conf/size_sys.h"

#define TIMESCALE_WORKERS "timescaledb.max_background_workers"

#define OLD_SOURCE   "it may fetch from the old cluster or its archive"
#define OLD_PLACE    "it refers to a location on the old machines"
#define OLD_READERS  "the slots of a copy have no consumers, so they would fill its disk"
#define OLD_PROGRAMS "its programs may act on production"

/* The settings that a new cluster leaves behind. import_parameters.c has the parameters. */
static const struct left_setting {
    const char *section; /* NULL: the top of the configuration. */
    const char *key;
    unsigned facts; /* The row counts if one of these holds. */
    const char *why;
} left_settings[] = {
  /* clang-format off */
    {NULL, "pause",           IMPORT_OF_BACKUP, "a paused cluster does not start a primary"},
    {NULL, "standby_cluster", IMPORT_OF_BACKUP, "the new cluster accepts writes itself"},
    {NULL, "shared_authority", IMPORT_OF_BACKUP, "the new cluster has a certificate authority of its own"},
    {NULL, BACKUP_SECTION,    IMPORT_IS_COPY,   "a copy only reads the old stanza"},
    {NULL,         "slots",                       IMPORT_IS_COPY,   OLD_READERS},
    {NULL,         "permanent_slots",             IMPORT_IS_COPY,   OLD_READERS},
    {NULL,         "permanent_replication_slots", IMPORT_IS_COPY,   OLD_READERS},
    {"postgresql", "recovery_conf",               IMPORT_OF_BACKUP, OLD_SOURCE},
    {"postgresql", "create_replica_methods",      IMPORT_OF_BACKUP, OLD_SOURCE},
    {"postgresql", "create_replica_method",       IMPORT_OF_BACKUP, OLD_SOURCE},
    {"postgresql", "custom_conf",                 IMPORT_OF_BACKUP, OLD_PLACE},
    {"postgresql", "config_base_name",            IMPORT_OF_BACKUP, OLD_PLACE},
    {"postgresql", "bin_dir",                     IMPORT_OF_BACKUP, OLD_PLACE},
    {"postgresql", "callbacks",                   IMPORT_IS_COPY,   OLD_PROGRAMS},
    {"postgresql", "pre_promote",                 IMPORT_IS_COPY,   OLD_PROGRAMS},
    {"postgresql", "before_stop",                 IMPORT_IS_COPY,   OLD_PROGRAMS},
  /* clang-format on */
};

static void leave_out(struct node *map, const char *key, const char *why)
{
    if (map != NULL && map->kind == NODE_MAP && tree_remove(map, key)) {
        (void)printf("- The setting %s is omitted, because %s.\n", key, why);
    }
}

/* The name may have a path or quotes. */
static bool runs_jobs(const char *library)
{
    return strstr(library, "pg_cron") != NULL || strstr(library, "pg_partman_bgw") != NULL ||
           strstr(library, "pglogical") != NULL;
}

/* Jobs would act on other systems a second time. */
static void stop_jobs(struct ctl *ctl, struct node *parameters, const struct node *libraries)
{
    struct text kept;

    text_init(&kept, ctl->text.data, ctl->text.size);
    for (const char *at = libraries->text; *at != '\0'; at += *at == ',') {
        const char *name = tree_text_n(&ctl->tree, at, strcspn(at, ","));

        at += strcspn(at, ",");
        if (name == NULL) {
            return; /* The caller finds the tree full. */
        }
        if (runs_jobs(name)) {
            (void)printf(
                "The jobs of %s are disabled. To enable them, add it to "
                "shared_preload_libraries.\n",
                name + strspn(name, " "));
        } else {
            text_addf(&kept, "%s%s", kept.length == 0 ? "" : ",", name);
        }
    }
    tree_put(&ctl->tree, parameters, libraries->key, tree_string(&ctl->tree, kept.data));
    if (strstr(kept.data, "timescaledb") != NULL) {
        (void)printf(
            "The jobs of timescaledb are disabled. To enable them, raise " TIMESCALE_WORKERS ".\n");
        ctl_put_text(ctl, parameters, TIMESCALE_WORKERS, "0");
    }
}

void import_clean_parameters(struct ctl *ctl, struct node *parameters, unsigned facts)
{
    const struct node *libraries = tree_child_nocase(parameters, "shared_preload_libraries");

    for (struct node *at = parameters->first, *next; at != NULL; at = next) {
        next = at->next;
        if (node_text(at) != NULL && !import_keeps(at->key, at->text, facts)) {
            tree_detach(at);
        }
    }
    if ((facts & IMPORT_IS_COPY) != 0 && node_text(libraries) != NULL) {
        stop_jobs(ctl, parameters, libraries);
    }
}

void import_clean(struct ctl *ctl, struct node *config, unsigned facts)
{
    struct node *postgresql = tree_child_mutable(config, "postgresql");

    (void)tree_remove(config, CLUSTER_NOTE_KEY);
    for (size_t i = 0; i < ARRAY_SIZE(left_settings); i++) {
        const struct left_setting *row = &left_settings[i];
        struct node *map = row->section == NULL ? config : tree_child_mutable(config, row->section);

        if ((row->facts & facts) != 0) {
            leave_out(map, row->key, row->why);
        }
    }
    for (struct node *at = postgresql == NULL ? NULL : postgresql->first; at != NULL;
         at = at->next) {
        if (at->key != NULL && at->kind == NODE_MAP && text_starts_with(at->key, "parameters")) {
            import_clean_parameters(ctl, at, facts);
        }
    }
}

/* The lines for the new nodes come first, and no other client gains or loses anything. */
static enum status let_nodes_in(
    struct tree *tree, const struct plan *plan, struct node *old, struct err *err)
{
    struct node *lines = plan_node_lines(tree, plan);
    struct hba_list list = hba_list_begin(old);
    struct hba_rule rule;

    while (!plan->demands_tls && hba_list_next(&list, &rule)) {
        if (rule.type == HBA_TYPE_HOSTSSL || rule.type == HBA_TYPE_HOSTNOSSL) {
            return ERR(err, REFUSED, "the old pg_hba has rules for TLS, so add --tls");
        }
    }
    tree_append(old, tree_string(tree, "local all postgres peer")); /* For the daemon. */
    for (const struct node *at = old->first; at != NULL && lines != NULL; at = at->next) {
        const struct node *same = lines->first;

        while (same != NULL && !tree_equal(same, at)) {
            same = same->next;
        }
        tree_append(lines, same == NULL ? tree_copy(tree, at) : NULL);
    }
    tree_put(tree, old->parent, old->key, lines);
    return STATUS_OK;
}

static void leave_mode_out(struct node *config, const char *why)
{
    leave_out(config, "synchronous_mode", why);
    leave_out(config, "synchronous_mode_strict", why);
    leave_out(config, "synchronous_node_count", why);
    leave_out(config, "manage_synchronized_standby_slots", why);
}

static void yield_to_options(
    struct node *config, const struct choice *choice, const struct plan *plan)
{
    struct node *schedule = tree_child_mutable(config, BACKUP_SECTION);

    if (schedule != NULL && schedule->kind == NODE_MAP) {
        (void)tree_remove(schedule, "stanza");
        (void)tree_remove(schedule, "directory");
        (void)tree_remove(schedule, "require_mark");
    }
    if (choice->mode != NULL) {
        leave_mode_out(config, "--mode replaces it");
    } else if (plan->node_count == 1) {
        leave_out(config, "synchronous_mode_strict", "a single node has no replica to wait for");
    }
    if (plan->nodes[0].site[0] == '\0') {
        leave_out(config, "synchronous_cross_site", "the new nodes have no sites");
    }
    if (choice->ttl != NULL) {
        (void)tree_remove(config, "ttl");
    }
    if (choice->tunes) {
        (void)tree_remove(config, TUNING_KEY);
    }
}

enum status import_merge(
    struct tree *tree, struct node *config, const struct choice *choice, const struct plan *plan,
    struct node *dcs, struct err *err)
{
    const struct node *postgresql = tree_get(config, "postgresql");

    if (import_check_lines(tree_get(config, "postgresql.pg_hba"), err) != STATUS_OK ||
        import_check_lines(tree_get(config, "postgresql.pg_ident"), err) != STATUS_OK) {
        return err->status;
    }
    for (struct node *at = postgresql == NULL ? NULL : postgresql->first, *next; at != NULL;
         at = next) {
        next = at->next;
        if (at->key != NULL && at->kind == NODE_LIST && text_starts_with(at->key, "pg_hba") &&
            let_nodes_in(tree, plan, at, err) != STATUS_OK) {
            return err->status;
        }
    }
    yield_to_options(config, choice, plan);
    (void)tree_merge(tree, dcs, config);
    return tree_full(tree) ? ERR(err, FULL, "the configuration is too large") : STATUS_OK;
}
