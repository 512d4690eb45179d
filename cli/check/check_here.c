#include "cli/check/check_here.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/name.h"
#include "cli/member.h"
#include "conf/hba.h"
#include "pgctl/version.h"

#define SLOW_SYNC_MS 50
#define POOL_WAIT_S  5 /* A switchover holds clients back for less. */

#define WRONG_PASSWORD "28P01" /* The SQLSTATE, which no language changes. */

/* --- Addresses and ports. --- */

/* Most settings name the same host, and it is judged once. */
static bool is_first(const struct here *here, uint32_t i)
{
    for (uint32_t k = 0; k < i; k++) {
        if (text_equal(here->ports[k].host, here->ports[i].host)) {
            return false;
        }
    }
    return true;
}

static void check_host(struct check *check, const struct here *here, const struct here_port *port)
{
    switch (port->kind) {
    case HERE_HOST_OURS:
        check_ok(check, "address", "", "%s: %s belongs to this machine", port->setting, port->host);
        return;
    case HERE_HOST_LOOPBACK:
        if (here->is_on_one_machine) {
            check_ok(
                check, "address", "", "%s: %s, as all nodes are on this machine", port->setting,
                port->host);
            return;
        }
        check_find(
            check, "address", "", FINDING_ADDRESS_LOOPBACK, port->setting, port->host,
            here->own_hosts);
        return;
    case HERE_HOST_FOREIGN:
        if (here->was_member) {
            check_find(
                check, "address", "",
                port->is_behind ? FINDING_ADDRESS_CHANGED_OR_FORWARDED : FINDING_ADDRESS_CHANGED,
                port->setting, port->host, here->own_hosts);
            return;
        }
        check_find(
            check, "address", "",
            port->is_behind ? FINDING_ADDRESS_FORWARDED : FINDING_ADDRESS_FOREIGN, port->setting,
            port->host, here->own_hosts);
        return;
    case HERE_HOST_UNKNOWN:
        check_find(check, "address", "", FINDING_HOST_UNKNOWN, port->setting, port->host);
        return;
    }
    UNREACHABLE();
}

static void check_port(struct check *check, const struct here_port *port)
{
    char command[2 * LAYOUT_TEXT_SIZE] = "";

    if (!port->is_taken) {
        check_ok(check, "port", "", "%u is free for %s", port->port, port->setting);
        return;
    }
    if (port->service[0] != '\0') {
        text_print(command, sizeof command, " with `systemctl disable --now %s`", port->service);
    }
    check_find(
        check, "port", "", FINDING_PORT_TAKEN, finding_number(port->port), port->setting, command);
}

/* If all members change their Raft addresses, none of them serves. */
static bool has_moved(const struct here *here)
{
    return here->was_member && here->port_count > 0 && here->ports[0].kind == HERE_HOST_FOREIGN;
}

static void check_partner(
    struct check *check, const struct here *here, const struct here_partner *partner)
{
    switch (partner->reach) {
    case HERE_REACH_OPEN:
        check_ok(check, "network", "", "%s answers", partner->address);
        return;
    case HERE_REACH_REFUSED:
        /* Before the first start this is as it should be. */
        check_ok(
            check, "network", "",
            "%s: the machine is reachable, but no daemon is running there yet", partner->address);
        return;
    case HERE_REACH_SILENT:
        check_find(
            check, "network", "",
            has_moved(here) ? FINDING_PARTNER_MAY_HAVE_MOVED : FINDING_PARTNER_UNREACHABLE,
            partner->address, partner->why);
        return;
    }
    UNREACHABLE();
}

/* --- Directories. --- */

static bool check_dir(struct check *check, const char *setting, const struct here_dir *dir)
{
    if (dir->is_memory) {
        check_find(check, "directory", "", FINDING_DIRECTORY_IN_MEMORY, setting, dir->path);
        return false;
    }
    if (dir->can_write) {
        return true;
    }
    check_find(
        check, "directory", "",
        dir->exists ? FINDING_DIRECTORY_UNWRITABLE : FINDING_DIRECTORY_MISSING, setting, dir->path);
    return false;
}

static void check_store_dir(struct check *check, const struct here *here)
{
    if (!check_dir(check, "raft.data_dir", &here->store_dir) ||
        here->sync_ms == HERE_NOT_MEASURED) {
        return;
    }
    if (here->sync_ms >= SLOW_SYNC_MS) {
        check_find(
            check, "sync latency", "", FINDING_RAFT_DISK_SLOW, finding_number(here->sync_ms));
    } else {
        check_ok(
            check, "sync latency", "", "a write to the disk of raft.data_dir takes %u ms",
            here->sync_ms);
    }
}

static void check_data_dir(struct check *check, const struct here *here)
{
    const struct here_dir *dir = &here->data_dir;

    if (!check_dir(check, "postgresql.data_dir", dir)) {
        return;
    }
    if (here->has_other_files) {
        check_find(check, "directory", "", FINDING_DIRECTORY_NOT_EMPTY, dir->path);
    } else if (here->data_major == 0) {
        check_ok(check, "directory", "", "postgresql.data_dir: %s has no database yet", dir->path);
    } else if (here->was_member) {
        check_ok(
            check, "directory", "", "postgresql.data_dir: %s has the database of this node",
            dir->path);
    } else {
        check_find(check, "directory", "", FINDING_DIRECTORY_HAS_DATABASE, dir->path);
    }
}

/* --- Programs of PostgreSQL. --- */

static void check_programs(struct check *check, const struct here *here)
{
    if (here->bin_dir == NULL || here->missing[0] != '\0') {
        check_find(
            check, "PostgreSQL", "", FINDING_POSTGRESQL_MISSING, here->missing,
            here->bin_dir == NULL ? "" : " in ", here->bin_dir == NULL ? "" : here->bin_dir);
    } else if (here->program_major == 0) {
        check_find(check, "PostgreSQL", "", FINDING_POSTGRESQL_BROKEN, here->bin_dir);
    } else if (here->program_major < PG_MAJOR_MIN) {
        check_find(
            check, "PostgreSQL", "", FINDING_POSTGRESQL_TOO_OLD, here->version,
            finding_number(PG_MAJOR_MIN));
    } else if (here->data_major != 0 && here->data_major != here->program_major) {
        check_find(
            check, "PostgreSQL", "", FINDING_POSTGRESQL_OF_OTHER_MAJOR,
            finding_number(here->data_major), here->bin_dir, here->version);
    } else {
        check_ok(check, "PostgreSQL", "", "%s", here->version);
    }
}

void check_here(struct check *check, const struct here *here)
{
    for (uint32_t i = 0; i < here->port_count; i++) {
        if (is_first(here, i)) {
            check_host(check, here, &here->ports[i]);
        }
        if (!here->ports[i].is_elsewhere) {
            check_port(check, &here->ports[i]);
        }
    }
    for (uint32_t i = 0; i < here->partner_count; i++) {
        check_partner(check, here, &here->partners[i]);
    }
    check_store_dir(check, here);
    if (!here->is_witness) {
        check_data_dir(check, here);
        check_programs(check, here);
        for (uint32_t i = 0; i < here->complaint_count && here->data_major == 0; i++) {
            check_find(
                check, "parameters", "", FINDING_FIRST_START_WOULD_FAIL, here->complaints[i].text);
        }
    }
}

/* The daemons know whether a switchover is possible, and their note has come before. */
static bool is_switchover_advised(const struct check *check)
{
    const struct node *row = check->rows == NULL ? NULL : check->rows->first;

    while (row != NULL &&
           finding_code_of(member_field(row, "Code")) != FINDING_POSTGRESQL_UPDATE_PENDING) {
        row = row->next;
    }
    return row == NULL || strstr(member_field(row, "Help"), "--switchover") != NULL;
}

void check_installed(
    struct check *check, const char *installed, uint64_t running, const char *scope)
{
    const unsigned running_minor = (unsigned)(running % 10000);
    unsigned major = 0;
    unsigned minor = 0;
    char command[FINDING_REMEDY_SIZE];

    text_print(
        command, sizeof command, "restart%s %s",
        is_switchover_advised(check) ? " --switchover" : "", scope);
    /* NOLINTNEXTLINE(cert-err34-c): PostgreSQL writes these numbers. */
    if (sscanf(installed, "postgres (PostgreSQL) %u.%u", &major, &minor) == 2 &&
        major == running / 10000 && minor > running_minor) {
        check_find(
            check, "PostgreSQL", "", FINDING_POSTGRESQL_UPDATE_PENDING, finding_number(major),
            finding_number(running_minor), finding_number(minor), command);
    }
}

/* A new postgresql.pg_hba replaces the whole file, so one line there would lock all clients out. */
static void check_refusal(struct check *check, const struct here_login *login)
{
    char advice[FINDING_REMEDY_SIZE] =
        "the role's password must match postgresql.authentication on all nodes: run `" CTL_NAME
        " secrets repair` as root on the primary, or correct the settings and reload";
    char address[HBA_ADDRESS_SIZE];

    if (strstr(login->why, WRONG_PASSWORD) == NULL) {
        text_print(
            advice, sizeof advice,
            "%s, and add \"host %s %s %s scram-sha-256\" to the existing lines",
            login->has_lines ? "edit postgresql.pg_hba in the settings file of each node"
                             : "edit pg_hba.conf on each node (or postgresql.pg_hba, if `" CTL_NAME
                               " show-config` has that key)",
            login->replicates ? "replication" : "all", login->user,
            hba_address(login->from, address));
    }
    check_find(
        check, "login", login->member,
        login->replicates ? FINDING_REPLICATION_ROLE_REFUSED : FINDING_REWIND_ROLE_REFUSED,
        login->user, login->why, advice);
}

void check_login(struct check *check, const struct here_login *login)
{
    switch (login->failure) {
    case SQL_FAILURE_NONE:
        if (login->took_ms >= HERE_LOGIN_MS) {
            check_find(
                check, "login", login->member, FINDING_SERVER_SLOW, login->user,
                finding_number(login->took_ms));
        } else {
            check_ok(check, "login", login->member, "accepts \"%s\" from this node", login->user);
        }
        return;
    case SQL_FAILURE_STARTING:
    case SQL_FAILURE_TOO_MANY:
    case SQL_FAILURE_FULL:
    case SQL_FAILURE_DAMAGE:
        return;
    case SQL_FAILURE_REFUSED:
    case SQL_FAILURE_TIMEOUT:
    case SQL_FAILURE_LOST:
        check_find(check, "login", login->member, FINDING_SERVER_UNREACHABLE, login->why);
        return;
    case SQL_FAILURE_AUTH:
    case SQL_FAILURE_DATABASE:
    case SQL_FAILURE_STATEMENT:
    case SQL_FAILURE_STREAMS:
    case SQL_FAILURE_OTHER:
        check_refusal(check, login);
        return;
    }
    UNREACHABLE();
}

void check_pgbouncer(struct check *check, const char *host, const char *pool_mode, const char *why)
{
    if (pool_mode == NULL) {
        check_find(check, "PgBouncer", "", FINDING_POOLER_CONSOLE_CLOSED, host, why);
    } else if (text_equal(pool_mode, "session")) {
        check_find(check, "PgBouncer", "", FINDING_POOLER_IN_SESSION_MODE, host);
    } else {
        check_ok(check, "PgBouncer", "", "at %s: accepts commands from the daemon", host);
    }
}

void check_pool_wait(struct check *check, const char *host, uint64_t waited_s)
{
    if (waited_s >= POOL_WAIT_S) {
        check_find(
            check, "PgBouncer", "", FINDING_POOLER_CLIENTS_WAIT, host, finding_number(waited_s));
    }
}

/*
 * Keepalives find a connection that waits for an answer. While data are not acknowledged the kernel
 * sends none, and tries for a quarter of an hour. Both tcp_retries2 and tcp_user_timeout shorten
 * that, and the latter wins. But it also ends a connection whose healthy peer does not read, so it
 * is never advised.
 */
void check_keepalives(struct check *check, const char *host, const struct here_keepalives *found)
{
    const uint64_t longest_seconds = 60;
    const uint64_t most_retries = 7; /* They take 51 seconds. */

    if (!found->is_on || found->idle_seconds > longest_seconds) {
        check_find(check, "PgBouncer", "", FINDING_POOLER_KEEPALIVES_SLOW, host);
    }
    if (found->user_timeout_ms == 0 ? found->retries > most_retries
                                    : found->user_timeout_ms > longest_seconds * 1000) {
        check_find(
            check, "PgBouncer", "", FINDING_POOLER_RETRIES_LONG, host,
            found->user_timeout_ms == 0 ? "" : "remove tcp_user_timeout from pgbouncer.ini, ");
    } else if (found->user_timeout_ms != 0) {
        check_find(check, "PgBouncer", "", FINDING_POOLER_USER_TIMEOUT, host);
    }
}

void check_pool_failover(
    struct check *check, const char *host, enum here_freeing freeing, uint64_t retry_s,
    const struct here_keepalives *found)
{
    if (freeing == HERE_FREEING_KERNEL || freeing == HERE_FREEING_NOT_ASKED) {
        check_find(
            check, "PgBouncer", "", FINDING_POOLER_NOT_FREED, host,
            freeing == HERE_FREEING_KERNEL
                ? ""
                : "with pgbouncer.kill_on_failover, the daemon frees the pool immediately");
        check_keepalives(check, host, found);
    } else {
        check_ok(
            check, "PgBouncer", "", "at %s: if the primary's machine fails, %s", host,
            freeing == HERE_FREEING_KILL
                ? "the daemon frees a stuck pool immediately, which also disconnects idle clients "
                  "of that database"
                : "the daemon disconnects only the sessions that are waiting for that node");
    }
    if (retry_s > 0) {
        check_find(
            check, "PgBouncer", "", FINDING_POOLER_LOGIN_RETRY_LONG, host, finding_number(retry_s));
    }
}

void check_services(struct check *check, enum here_service pgbaton, const char *postgresql)
{
    if (pgbaton == HERE_SERVICE_DISABLED) {
        check_find(check, "boot", "", FINDING_SERVICE_DISABLED);
    } else if (pgbaton == HERE_SERVICE_ENABLED) {
        check_ok(check, "boot", "", "the daemon starts at boot");
    }
    if (postgresql != NULL) {
        check_find(check, "boot", "", FINDING_POSTGRESQL_SERVICE_ENABLED, postgresql);
    }
}
