#include "cli/upgrade/survey_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>

#include "cli/upgrade/accept_sys.h"
#include "pgctl/version.h"

enum status survey_query(
    const struct upgrade *upgrade, bool is_new, struct server_login login, const char *sql,
    struct query **query, struct err *err)
{
    const struct conf_user user = {.username = upgrade->user, .password = upgrade->password};
    struct postmaster postmaster;
    const enum status status =
        server_find_socket(is_new ? upgrade->new_data : upgrade->old_data, &postmaster, err);

    login.host = postmaster.socket_dir;
    login.port = postmaster.port;
    login.user = &user;
    login.major = is_new ? upgrade->to : upgrade->from;
    return status == STATUS_OK ? server_query(&login, sql, query, err) : status;
}

enum status survey_ask(
    const struct upgrade *upgrade, const char *sql, struct query **query, struct err *err)
{
    return survey_query(
        upgrade, false, (struct server_login){.database = "template1"}, sql, query, err);
}

#define FINDING(...) \
    {                \
        __VA_ARGS__  \
    }

static const struct survey_finding findings[] = {
    FINDING(
        "SELECT '' WHERE pg_is_in_recovery()", true,
        "a standby cluster must run the same version as the cluster that it follows: upgrade that "
        "cluster, and rebuild this one",
        ""),
    /* pg_upgrade finds such a name only when the cluster has stopped, and does not say which it is.
     * Who may create databases may choose it. */
    FINDING(
        "SELECT translate(datname, E'\\n\\r', '**') FROM pg_database WHERE datname ~ E'[\\n\\r]'",
        true,
        "pg_upgrade cannot upgrade a database with a line break in its name: rename or drop \"",
        "\", where each * may stand for a line break"),
    FINDING(
        "SELECT string_agg(subname, ', ') FROM pg_subscription WHERE subenabled HAVING count(*) > "
        "0",
        false,
        "pg_upgrade disables these subscriptions, and before version 17 it does not preserve their "
        "progress: ",
        ""),
    FINDING(
        "SELECT string_agg(name, ', ') FROM pg_settings WHERE pending_restart HAVING count(*) > 0",
        false,
        "These parameters are pending a restart, and the new version will start with their new "
        "values: ",
        ""),
};

enum status survey_tell(
    const struct upgrade *upgrade, const struct survey_finding *finding, struct err *err)
{
    struct query *query = NULL;
    enum status status = survey_ask(upgrade, finding->sql, &query, err);

    if (status == STATUS_OK && query_row_count(query) > 0) {
        char value[4096];

        text_copy_short(value, sizeof value, query_value(query, 0, 0));
        text_flatten(value);
        if (finding->is_refusal) {
            status = ERR(err, INVALID, "%s%s%s", finding->before, value, finding->after);
        } else {
            (void)printf("%s%s%s\n", finding->before, value, finding->after);
        }
    }
    query_close(query);
    return status;
}

#define RUNS_PGBACKREST "SELECT '' WHERE current_setting('archive_command') ~ 'pgbackrest'"
#define HAS_TWO_COMMANDS \
    "(SELECT count(*) FROM pg_file_settings WHERE lower(name) = 'archive_command') > 1"

/* The command of auto_backup follows the upgrade by itself. One of the user is a second line. */
static enum status tell_own_archive(const struct upgrade *upgrade, struct err *err)
{
    const struct survey_finding own = {
        .sql =
            upgrade->has_auto_backup ? RUNS_PGBACKREST " AND " HAS_TWO_COMMANDS : RUNS_PGBACKREST,
        .before = "After the upgrade pgBackRest archives nothing until you change pg1-path on each "
                  "node and run stanza-upgrade",
        .after = "",
    };

    return survey_tell(upgrade, &own, err);
}

enum status survey_check(const struct upgrade *upgrade, struct err *err)
{
    enum status status = STATUS_OK;

    for (size_t i = 0; i < ARRAY_SIZE(findings) && status == STATUS_OK; i++) {
        status = survey_tell(upgrade, &findings[i], err);
    }
    return status == STATUS_OK ? tell_own_archive(upgrade, err) : status;
}

/* Runs `sql` in each database. If it gives a row, that names libraries which must be installed. */
static enum status ask_each(const struct upgrade *upgrade, const char *sql, struct err *err)
{
    struct query *databases = NULL;
    /* A name is bytes to the server, whatever the encoding of a session is. */
    enum status status = survey_ask(
        upgrade,
        "SET client_encoding = SQL_ASCII; SELECT datname FROM pg_database WHERE datallowconn",
        &databases, err);

    for (uint32_t i = 0; status == STATUS_OK && i < query_row_count(databases); i++) {
        const struct server_login login = {.database = query_value(databases, i, 0)};
        struct query *query = NULL;

        status = survey_query(upgrade, false, login, sql, &query, err);
        if (status == STATUS_OK && query_row_count(query) > 0) {
            status = accept_libraries(upgrade, "a function", query_value(query, 0, 0), err);
        }
        query_close(query);
    }
    query_close(databases);
    return status;
}

/* A consumer on a replica would create its slot again, and skip changes. */
static enum status check_replica_slots(const struct upgrade *upgrade, struct err *err)
{
    static const struct survey_finding own = {
        .sql = "SELECT slot_name FROM pg_replication_slots JOIN pg_stat_replication"
               " ON pid = active_pid WHERE plugin IS NOT NULL AND NOT temporary",
        .is_refusal = true,
        .before = "an upgrade loses the logical slot \"",
        .after = "\" of this replica, and its consumer would miss changes: move the consumer to a "
                 "slot on the primary, or drop the slot and take a new snapshot afterwards",
    };
    struct query *query = NULL;
    enum status status = survey_ask(
        upgrade, "SELECT concat(string_agg(DISTINCT plugin, ',')) FROM pg_replication_slots",
        &query, err);

    if (status == STATUS_OK) {
        status = accept_libraries(upgrade, "a logical slot", query_value(query, 0, 0), err);
    }
    query_close(query);
    return status == STATUS_OK ? survey_tell(upgrade, &own, err) : status;
}

enum status survey_check_replica(const struct upgrade *upgrade, struct err *err)
{
    static const char libraries[] =
        "SELECT concat(string_agg(DISTINCT probin, ',')) FROM pg_proc WHERE oid >= 16384 AND"
        " prolang = (SELECT oid FROM pg_language WHERE lanname = 'c')";
    struct query *query = NULL;
    struct statvfs volume;

    if (survey_ask(upgrade, "SELECT pg_tablespace_size('pg_default') / 1048576", &query, err) !=
        STATUS_OK) {
        query_close(query);
        (void)printf(
            "Could not query PostgreSQL on this node, so the command continues without checking "
            "extensions and free disk space here: %s\n",
            err->text);
        return STATUS_OK;
    }
    if (statvfs(upgrade->old_data, &volume) == 0 &&
        (uint64_t)volume.f_bavail * volume.f_frsize >> 20 <
            strtoull(query_value(query, 0, 0), NULL, 10)) {
        (void)printf(
            "This node does not have enough disk space for a second copy of %s MB. If it needs a "
            "full copy, it stays down until there is enough space\n",
            query_value(query, 0, 0));
    }
    query_close(query);
    return check_replica_slots(upgrade, err) == STATUS_OK ? ask_each(upgrade, libraries, err)
                                                          : err->status;
}

/*
 * Since 17 pg_logical_emit_message() has other parameters, and pg_upgrade would fail half way at a
 * right on the old one. It leaves out the rights that count as those of a new database. So they
 * stay in force for the way back. In the new version everybody may call the function.
 */
enum status survey_smooth(const struct upgrade *upgrade, struct err *err)
{
    static const char sql[] =
        "INSERT INTO pg_init_privs SELECT oid, tableoid, 0, 'i', proacl FROM pg_proc"
        " WHERE proname = 'pg_logical_emit_message' AND proacl IS NOT NULL"
        " AND pronamespace = 'pg_catalog'::regnamespace AND oid NOT IN"
        " (SELECT objoid FROM pg_init_privs WHERE classoid = 'pg_proc'::regclass);"
        "UPDATE pg_init_privs SET initprivs = proacl FROM pg_proc p"
        " WHERE objoid = p.oid AND classoid = p.tableoid AND proacl IS NOT NULL"
        " AND proname = 'pg_logical_emit_message' AND pronamespace = 'pg_catalog'::regnamespace";

    return pg_flushes_messages(upgrade->from) || !pg_flushes_messages(upgrade->to)
               ? STATUS_OK
               : ask_each(upgrade, sql, err);
}
