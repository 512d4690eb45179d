#include "cli/setup/heritage.h"

#include <stdio.h>
#include <string.h>

#include "base/file_sys.h"
#include "cli/kit/cluster.h"
#include "conf/backup.h"
#include "conf/pgparams.h"
#include "conf/size_sys.h"

#define PAGE_BYTES        8192
#define TIMESCALE_WORKERS "timescaledb.max_background_workers"

/* `names` has a blank before and after each name. */
static bool is_among(const char *name, const char *names)
{
    char word[TREE_PATH_MAX];

    text_print(word, sizeof word, " %s ", name);
    return strcasestr(names, word) != NULL;
}

static void remove_keys(struct node *map, const char *names)
{
    for (struct node *at = map == NULL || map->kind != NODE_MAP ? NULL : map->first, *next;
         at != NULL; at = next) {
        next = at->next;
        if (is_among(at->key, names)) {
            (void)printf("The setting %s is left out. `edit-config` can set it again.\n", at->key);
            tree_detach(at);
        }
    }
}

static bool takes_most_memory(const char *buffers)
{
    const int64_t half = (int64_t)(size_own().memory_bytes / 2);
    int64_t size = 0;

    return value_count(buffers, &size) ? size > half / PAGE_BYTES
                                       : value_bytes(buffers, &size) && size > half;
}

/* NULL if the parameter stays. */
static const char *why_left_out(struct tree *tree, const char *name, const char *value)
{
    const char *first = tree_text_n(tree, value, strcspn(value, ","));

    if (pgparams_is_daemons(name) ||
        is_among(
            name,
            " archive_mode archive_command archive_library synchronized_standby_slots ssl "
            "ssl_cert_file ssl_key_file ssl_ca_file ssl_crl_file ssl_crl_dir ssl_dh_params_file "
            "ssl_passphrase_command external_pid_file stats_temp_directory ")) {
        return "belongs to the old cluster";
    }
    if (is_among(name, " log_directory unix_socket_directories ") && value[0] == '/' &&
        first != NULL && !file_is_writable(first)) {
        return "names a directory that PostgreSQL cannot write to here";
    }
    if ((is_among(name, " huge_pages ") && is_among(value, " on true yes 1 ")) ||
        (is_among(name, " shared_buffers ") && takes_most_memory(value))) {
        return "was chosen for the memory of the old machines";
    }
    return NULL;
}

/* Jobs would act on other systems a second time. */
static void stop_jobs(struct tree *tree, struct node *parameters, const struct node *libraries)
{
    char bytes[4096];
    struct text kept;

    text_init(&kept, bytes, sizeof bytes);
    for (const char *at = libraries->text; *at != '\0'; at += *at == ',') {
        const char *name = tree_text_n(tree, at, strcspn(at, ","));

        at += strcspn(at, ",");
        if (name == NULL) {
            return;
        }
        if (strstr(name, "pg_cron") != NULL || strstr(name, "pg_partman_bgw") != NULL ||
            strstr(name, "pglogical") != NULL) {
            (void)printf(
                "The jobs of %s are off. To turn them on, add it to shared_preload_libraries.\n",
                name + strspn(name, " "));
        } else {
            text_addf(&kept, "%s%s", kept.length == 0 ? "" : ",", name);
        }
    }
    tree_put(tree, parameters, libraries->key, tree_string(tree, bytes));
    if (strstr(bytes, "timescaledb") != NULL) {
        (void)printf("The jobs of timescaledb are off. To turn them on, raise " TIMESCALE_WORKERS
                     ".\n");
        tree_put(tree, parameters, TIMESCALE_WORKERS, tree_string(tree, "0"));
    }
}

void heritage_clean_parameters(struct tree *tree, struct node *parameters, bool is_copy)
{
    const struct node *libraries = tree_child_nocase(parameters, "shared_preload_libraries");

    for (struct node *at = parameters->first, *next; at != NULL; at = next) {
        const char *why = node_text(at) == NULL ? NULL : why_left_out(tree, at->key, at->text);

        next = at->next;
        if (why != NULL) {
            (void)printf("The parameter %s is left out, because it %s.\n", at->key, why);
            tree_detach(at);
        }
    }
    remove_keys(is_copy ? parameters : NULL, " " TIMESCALE_WORKERS " ");
    if (is_copy && node_text(libraries) != NULL) {
        stop_jobs(tree, parameters, libraries);
    }
}

void heritage_clean(struct tree *tree, struct node *config, bool is_copy)
{
    struct node *postgresql = tree_child_mutable(config, "postgresql");

    (void)tree_remove(config, CLUSTER_NOTE_KEY);
    remove_keys(config, " pause standby_cluster ");
    remove_keys(
        postgresql, " recovery_conf create_replica_methods create_replica_method custom_conf "
                    "config_base_name bin_dir ");
    if (is_copy) {
        remove_keys(
            config, " " BACKUP_SECTION " slots permanent_slots permanent_replication_slots ");
        remove_keys(postgresql, " callbacks pre_promote before_stop ");
    }
    for (struct node *at = postgresql == NULL ? NULL : postgresql->first; at != NULL;
         at = at->next) {
        if (at->key != NULL && at->kind == NODE_MAP && text_starts_with(at->key, "parameters")) {
            heritage_clean_parameters(tree, at, is_copy);
        }
    }
}

/* The lines for the new nodes come first, and no other client gains or loses anything. */
static enum status let_nodes_in(
    struct tree *tree, const struct plan *plan, struct node *old, struct err *err)
{
    struct node *lines = plan_node_lines(tree, plan);

    tree_append(old, tree_string(tree, "local all postgres peer")); /* For the daemon. */
    for (const struct node *at = old->first; at != NULL && lines != NULL; at = at->next) {
        const struct node *same = lines->first;

        if (plan->tls == NULL && node_text(at) != NULL && text_starts_with(at->text, "hostssl")) {
            return ERR(err, REFUSED, "the old pg_hba has lines for TLS, so add --tls");
        }
        while (same != NULL && !tree_equal(same, at)) {
            same = same->next;
        }
        tree_append(lines, same == NULL ? tree_copy(tree, at) : NULL);
    }
    tree_put(tree, old->parent, old->key, lines);
    return STATUS_OK;
}

enum status heritage_merge(
    struct tree *tree, struct node *config, const struct choice *choice, const struct plan *plan,
    struct node *dcs, struct err *err)
{
    const struct node *postgresql = tree_get(config, "postgresql");
    struct node *schedule = tree_child_mutable(config, BACKUP_SECTION);

    for (struct node *at = postgresql == NULL ? NULL : postgresql->first, *next; at != NULL;
         at = next) {
        next = at->next;
        if (at->key != NULL && at->kind == NODE_LIST && text_starts_with(at->key, "pg_hba") &&
            let_nodes_in(tree, plan, at, err) != STATUS_OK) {
            return err->status;
        }
    }
    if (schedule != NULL && schedule->kind == NODE_MAP) {
        (void)tree_remove(schedule, "stanza");
        (void)tree_remove(schedule, "directory");
        (void)tree_remove(schedule, "require_mark");
    }
    if (choice->mode != NULL || plan->node_count == 1) {
        remove_keys(
            config, " synchronous_mode synchronous_mode_strict synchronous_node_count "
                    "manage_synchronized_standby_slots ");
    }
    remove_keys(plan->nodes[0].site[0] == '\0' ? config : NULL, " synchronous_cross_site ");
    if (choice->ttl != NULL) {
        (void)tree_remove(config, "ttl");
    }
    if (choice->tunes) {
        (void)tree_remove(config, TUNING_KEY);
    }
    (void)tree_merge(tree, dcs, config);
    return tree_full(tree) ? ERR(err, FULL, "the configuration is too large") : STATUS_OK;
}
