/*
 * pgctl/version.h - the differences between the versions of PostgreSQL, with one name for each.
 * Pure.
 *
 * No other file compares version numbers. So if a new version comes or an old one goes, you only
 * need to look at this list. `major` is 15 for 15.18, as in the file PG_VERSION. 0 means that the
 * version is not known yet, and it is treated like the oldest one.
 */
#ifndef PGBATON_PGCTL_VERSION_H
#define PGBATON_PGCTL_VERSION_H

#include <stdbool.h>
#include <stdint.h>

/* The oldest version that the daemon runs. */
#define PG_MAJOR_MIN 13

/* The same in the form of server_version_num. */
#define PG_SERVER_VERSION_MIN (PG_MAJOR_MIN * INT64_C(10000))

/* 14: a reload changes restore_command. In older versions only a start does. */
static inline bool pg_reloads_restore_command(uint32_t major)
{
    return major >= 14;
}

/* 14: the parameter recovery_init_sync_method. */
static inline bool pg_has_recovery_init_sync_method(uint32_t major)
{
    return major >= 14;
}

/* 14: the parameter idle_session_timeout. */
static inline bool pg_has_idle_session_timeout(uint32_t major)
{
    return major >= 14;
}

/* 14: the view pg_stat_replication_slots. */
static inline bool pg_has_slot_statistics(uint32_t major)
{
    return major >= 14;
}

/* Its statistics come from a process of their own, through a file. */
static inline bool pg_has_stats_collector(uint32_t major)
{
    return major < 15;
}

/* 15: a database knows the version of the collation that it was made with. */
static inline bool pg_has_collation_version(uint32_t major)
{
    return major >= 15;
}

/* 15: pg_rewind --config-file, for a postgresql.conf outside of the data directory. */
static inline bool pg_rewind_has_config_file(uint32_t major)
{
    return major >= 15;
}

/* Up to 15: the parameter promote_trigger_file. */
static inline bool pg_has_promote_trigger_file(uint32_t major)
{
    return major < 16;
}

/* 14: a server says at each connection whether it is a standby, also to a WAL receiver. */
static inline bool pg_says_that_it_is_standby(uint32_t major)
{
    return major >= 14;
}

/* 15: with archive_mode a stop ends the WAL segment, even if archive_command is empty. */
static inline bool pg_switches_without_command(uint32_t major)
{
    return major >= 15;
}

/* 16: the option require_auth of the client library that the server brings. */
static inline bool pg_has_require_auth(uint32_t major)
{
    return major >= 16;
}

/* 16: WAL records that are too long to be read again are refused when they are written. */
static inline bool pg_refuses_long_records(uint32_t major)
{
    return major >= 16;
}

/* 16: a standby can create logical slots, and invalidates one whose catalog rows are removed. */
static inline bool pg_decodes_on_standby(uint32_t major)
{
    return major >= 16;
}

/* 14: a logical slot can have the flag two_phase. */
static inline bool pg_has_two_phase_slots(uint32_t major)
{
    return major >= 14;
}

/* 18: the parameter idle_replication_slot_timeout. */
static inline bool pg_has_idle_slot_timeout(uint32_t major)
{
    return major >= 18;
}

/* 17: pg_logical_emit_message() has another parameter, which says whether to flush the message. */
static inline bool pg_flushes_messages(uint32_t major)
{
    return major >= 17;
}

/* 17: the parameter transaction_timeout. */
static inline bool pg_has_transaction_timeout(uint32_t major)
{
    return major >= 17;
}

/* 17: slots that a standby copies from its primary. PostgreSQL keeps them, and refuses to drop
 * them. */
static inline bool pg_has_synced_slots(uint32_t major)
{
    return major >= 17;
}

/* 17: event triggers on login, and the parameter event_triggers that keeps them from running. */
static inline bool pg_has_event_triggers_setting(uint32_t major)
{
    return major >= 17;
}

/* 18: initdb makes a database with checksums, unless --no-data-checksums is given. */
static inline bool pg_has_checksums_by_default(uint32_t major)
{
    return major >= 18;
}

/* 19: a subscriber with retain_dead_tuples has the slot pg_conflict_detection. */
static inline bool pg_has_conflict_slot(uint32_t major)
{
    return major >= 19;
}

/* Up to 18: a server with a logical slot starts only with wal_level = logical. */
static inline bool pg_needs_logical_level(uint32_t major)
{
    return major < 19;
}

/*
 * 19: max_locks_per_transaction sets the size of a table, and a lock now takes two places in it. So
 * the default is twice as high.
 */
static inline const char *pg_default_max_locks(uint32_t major)
{
    return major >= 19 ? "128" : "64";
}

#endif
