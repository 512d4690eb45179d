/*
 * The flag `failover` of a copy, after a promotion.
 *
 * A standby refuses to create a slot with this flag, so a note beside the copy stands for it. The
 * first round of the new primary sets the flag, and only then removes the note. That takes a
 * replication command, which waits while the slot is in use. So a consumer that was quicker is
 * disconnected. The command follows at once, so that it gets the slot before the consumer is back.
 */
#include "base/log.h"
#include "base/text.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/slots/logical_uv.h"

static void go_on(struct local *local, const char *why)
{
    struct logical_slot *slot = logical_current(local);

    if (why == NULL) {
        logical_write_notes(local, slot, "", false);
    } else if (!slot->flag_has_failed) {
        log_warning("could not enable failover for the logical slot \"%s\": %s", slot->name, why);
    }
    slot->flag_has_failed = why != NULL;
    logical_hang_up(local);
    if (!logical_is_over(local)) {
        local->logical->at++;
        logical_next_slot(local);
    }
}

static void on_altered(void *owner, const struct sql_result *result)
{
    go_on(owner, result->failure == SQL_FAILURE_NONE ? NULL : logical_words_of(result));
}

static void alter(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    char command[160];
    struct err err;

    if (result->failure != SQL_FAILURE_NONE) {
        go_on(local, logical_words_of(result));
        return;
    }
    sql_print(
        command, sizeof command, "ALTER_REPLICATION_SLOT \"%s\" (FAILOVER true)",
        logical_current(local)->name);
    if (sql_query(local->logical->sql, command, LOCAL_QUERY_MS, on_altered, local, &err) !=
        STATUS_OK) {
        go_on(local, err.text);
    }
}

bool logical_set_failover(struct local *local, const struct logical_slot *slot)
{
    const struct connect_limits limits = {
        .connect_ms = LOCAL_QUERY_MS,
        .is_like_client = true,
        .replicates = true,
        .database = slot->here.database,
    };
    char statement[320];
    struct err err;

    sql_print(
        statement, sizeof statement,
        "SELECT pg_catalog.pg_terminate_backend(active_pid)"
        " FROM pg_catalog.pg_get_replication_slots()"
        " WHERE slot_name::pg_catalog.text OPERATOR(pg_catalog.=) '%s' AND NOT failover",
        slot->name);
    logical_hang_up(local);
    if (connect_here(local, limits, &logical_events, &local->logical->sql, &err) != STATUS_OK ||
        sql_query(local->logical->sql, statement, LOCAL_QUERY_MS, alter, local, &err) !=
            STATUS_OK) {
        log_warning("%s", err.text);
        logical_hang_up(local);
        return false;
    }
    return true;
}
