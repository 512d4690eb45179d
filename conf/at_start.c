#include "conf/at_start.h"

#include <string.h>

#include "base/attr.h"
#include "base/text.h"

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

/* A reload takes these, but only a start has to open what they name. */
static const char *const opened_at_start[] = {
    "log_destination", "log_directory", "log_file_mode", "log_filename", "stats_temp_directory",
};

/* A replica does not start with less of these than its primary has. */
static const char *const of_the_primary[] = {
    "max_connections", "max_locks_per_transaction", "max_prepared_transactions",
    "max_wal_senders", "max_worker_processes",
};

static bool is_among(const char *name, const char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (text_equal_nocase(name, names[i])) {
            return true;
        }
    }
    return false;
}

const char *at_start_condition(const char *name)
{
    for (size_t i = 0; i < ARRAY_SIZE(formerly_at_start); i++) {
        if (text_equal_nocase(name, formerly_at_start[i].name)) {
            return formerly_at_start[i].condition;
        }
    }
    return is_among(name, at_start, ARRAY_SIZE(at_start)) ? "" : NULL;
}

bool at_start_can_fail(const char *name)
{
    const bool is_of_extension = strchr(name, '.') != NULL;

    return at_start_condition(name) != NULL || is_of_extension || text_starts_with(name, "ssl") ||
           is_among(name, opened_at_start, ARRAY_SIZE(opened_at_start));
}

bool at_start_follows_primary(const char *name)
{
    return is_among(name, of_the_primary, ARRAY_SIZE(of_the_primary));
}
