#include "cli/restarts.h"

#include "base/attr.h"
#include "base/name.h"
#include "cli/member.h"
#include "cli/output/visible.h"

/* The parameters with the context "postmaster" in PostgreSQL 13 to 18, and in common extensions.
 * tests/e2e/commands/test_cli_terminal.py holds them against the installed server. */
static const char *const at_start[] = {
    "archive_mode",
    "autovacuum_freeze_max_age",
    "autovacuum_multixact_freeze_max_age",
    "autovacuum_worker_slots",
    "bonjour",
    "bonjour_name",
    "cluster_name",
    "commit_timestamp_buffers",
    "config_file",
    "cron.database_name",
    "data_directory",
    "data_sync_retry",
    "debug_io_direct",
    "dynamic_shared_memory_type",
    "event_source",
    "external_pid_file",
    "hba_file",
    "hot_standby",
    "huge_page_size",
    "huge_pages",
    "ident_file",
    "ignore_invalid_pages",
    "io_max_combine_limit",
    "io_max_concurrency",
    "io_method",
    "jit_provider",
    "listen_addresses",
    "logging_collector",
    "max_active_replication_origins",
    "max_connections",
    "max_files_per_process",
    "max_locks_per_transaction",
    "max_logical_replication_workers",
    "max_notify_queue_pages",
    "max_pred_locks_per_transaction",
    "max_prepared_transactions",
    "max_replication_slots",
    "max_wal_senders",
    "max_worker_processes",
    "min_dynamic_shared_memory",
    "multixact_member_buffers",
    "multixact_offset_buffers",
    "notify_buffers",
    "old_snapshot_threshold",
    "pg_prewarm.autoprewarm",
    "pg_stat_statements.max",
    "port",
    "reserved_connections",
    "serializable_buffers",
    "shared_buffers",
    "shared_memory_type",
    "shared_preload_libraries",
    "subtransaction_buffers",
    "superuser_reserved_connections",
    "timescaledb.max_background_workers",
    "trace_connection_negotiation",
    "track_activity_query_size",
    "track_commit_timestamp",
    "transaction_buffers",
    "unix_socket_directories",
    "unix_socket_group",
    "unix_socket_permissions",
    "wal_buffers",
    "wal_decode_buffer_size",
    "wal_level",
    "wal_log_hints",
};

/* Later versions take these with a reload. */
static const struct {
    const char *name;
    const char *condition;
} formerly_at_start[] = {
    {"autovacuum_max_workers", " before PostgreSQL 18"},
    {"restore_command",        " before PostgreSQL 14"},
};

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

/* NULL if a reload is enough, "" if it never is, or else the words that say when it is not. */
static const char *condition_of(const char *name)
{
    for (size_t i = 0; i < ARRAY_SIZE(at_start); i++) {
        if (text_equal_nocase(name, at_start[i])) {
            return "";
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(formerly_at_start); i++) {
        if (text_equal_nocase(name, formerly_at_start[i].name)) {
            return formerly_at_start[i].condition;
        }
    }
    return NULL;
}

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
    const char *condition = condition_of(name);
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

static const struct node *first_of(const struct node *map)
{
    return map != NULL && map->kind == NODE_MAP ? map->first : NULL;
}

static bool tell_section(
    const struct node *before, const struct node *after, const char *role,
    const struct node *members, struct text *out)
{
    bool any = false;

    for (const struct node *at = first_of(after); at != NULL; at = at->next) {
        const struct node *old = tree_child_nocase(before, at->key);

        if (old == NULL || !tree_equal(old, at)) {
            any = tell_parameter(at->key, node_text(at), role, members, out) || any;
        }
    }
    for (const struct node *at = first_of(before); at != NULL; at = at->next) {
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
        text_add(out, "Nothing restarts by itself. Afterwards run: " CTL_NAME " restart ");
        visible_add(out, member_field(cluster, "scope"));
        text_add(out, " --pending\n");
    }
}
