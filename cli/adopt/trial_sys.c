#include "cli/adopt/trial_sys.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file_sys.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/firewall/firewall.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/member.h"
#include "cli/provision/settle_node.h"
#include "conf/environment_sys.h"

#define KNOCK_MS     2000
#define SCRIPT_BYTES ((size_t)256 << 10)
#define LOGIN_MS     3000 /* As long as the daemon waits. */

struct trying {
    const struct adopt_trial *trial;
    uint32_t major;
    bool has_failed;
};

PRINTF(3, 4) static void tell(struct trying *run, bool is_fatal, const char *format, ...)
{
    va_list args;

    run->has_failed = run->has_failed || is_fatal;
    (void)fputs(is_fatal ? "Problem: " : "Warning: ", stdout);
    va_start(args, format);
    (void)vprintf(format, args);
    va_end(args);
    (void)fputs(".\n", stdout);
}

/* --- Ports --- */

/* Nobody listens there yet, so a refusal is the good answer. A firewall gives none, or another. */
static void try_ports(struct trying *run)
{
    const struct conf_raft *raft = &run->trial->conf->raft;

    for (uint32_t i = 0; i < raft->partner_addrs.count; i++) {
        const struct conf_address *partner = &raft->partner_addrs.items[i];
        char address[PLAN_ADDRESS_SIZE];
        int error;

        if (!place_find_address(partner->host, address, sizeof address)) {
            tell(run, true, "could not resolve host \"%s\" on this machine", partner->host);
            continue;
        }
        error = place_knock(address, partner->port, KNOCK_MS);
        if (error != 0 && error != ECONNREFUSED) {
            tell(
                run, true,
                "port %u of %s: %s. The nodes use this port for Raft, so open it in the firewalls",
                (unsigned)partner->port, partner->host, strerror(error));
            firewall_advise_other(firewall_of_error(error), partner->host, partner->port, "");
        }
    }
    if (!run->trial->frees_raft_port && settle_is_port_used(&raft->bind_addr)) {
        tell(
            run, true, "port %u is in use on this machine. Start again with another --raft-port",
            (unsigned)raft->bind_addr.port);
    }
}

/* --- Logins --- */

static enum sql_failure log_in(
    const struct trying *run, const char *host, const char *port, const struct conf_user *user,
    struct err *why)
{
    const struct conf_postgresql *postgresql = run->trial->postgresql;
    const struct server_login login = {
        .host = host,
        .port = port,
        .user = user,
        .database = postgresql->database,
        .major = run->major,
        .is_plain_user = !text_equal(user->username, postgresql->superuser.username),
        .replicates = user == &postgresql->replication,
    };

    return server_try_login(&login, LOGIN_MS, why);
}

/* As the daemon does it: through the socket, or else through the address. */
static void try_own_server(struct trying *run)
{
    const struct conf_user *user = &run->trial->postgresql->superuser;
    struct err why = {.text = "it does not listen on any socket or address"};
    enum sql_failure failure = SQL_FAILURE_REFUSED;
    struct postmaster own;

    if (server_read_pid(run->trial->postgresql->data_dir, &own, &why) != STATUS_OK) {
        return; /* It is stopped, and stays so or is started, as under Patroni. */
    }
    if (own.socket_dir[0] == '/' && !own.has_relative_socket) {
        failure = log_in(run, own.socket_dir, own.port, user, &why);
    }
    if (failure != SQL_FAILURE_NONE && own.address[0] != '\0') {
        failure = log_in(
            run, value_is_wildcard(own.address) ? "localhost" : own.address, own.port, user, &why);
    }
    if (failure == SQL_FAILURE_NONE) {
        return;
    }
    tell(
        run, failure != SQL_FAILURE_STARTING,
        "\"%s\" cannot log in to PostgreSQL on this machine: %s. Check "
        "postgresql.authentication.superuser, pg_hba, and where PostgreSQL listens",
        user->username, why.text);
}

static const char *fate_without_rewind(const struct conf_postgresql *postgresql)
{
    return postgresql->remove_data_directory_on_rewind_failure ||
                   postgresql->remove_data_directory_on_diverged_timelines
               ? "is cloned again"
               : "stays down until you run reinit";
}

/* `is_source`: this node or others stream from that server now, so the login must work. */
static void try_server(
    struct trying *run, const char *name, const char *host, const char *port, bool is_source)
{
    const struct conf_postgresql *postgresql = run->trial->postgresql;
    const bool same_lines =
        postgresql->pg_hba_primary == NULL && postgresql->pg_hba_replica == NULL;
    struct err why;
    const enum sql_failure failure = log_in(run, host, port, &postgresql->replication, &why);

    if (failure != SQL_FAILURE_NONE) {
        tell(
            run, is_source || (failure == SQL_FAILURE_AUTH && same_lines),
            "this node would not be able to replicate from %s: %s. Check pg_hba on that server, "
            "and postgresql.authentication.replication on this node",
            name, why.text);
    } else if (
        postgresql->use_pg_rewind &&
        log_in(run, host, port, &postgresql->rewind_user, &why) != SQL_FAILURE_NONE) {
        tell(
            run, false,
            "pg_rewind cannot log in to %s, so after a failover a former primary on this node %s: "
            "%s",
            name, fate_without_rewind(postgresql), why.text);
    }
}

static void try_logins(struct trying *run)
{
    const struct adopt_trial *trial = run->trial;

    try_own_server(run);
    for (const struct node *at = member_first(trial->cluster, "members"); at != NULL;
         at = at->next) {
        const char *name = member_field(at, "name");
        const bool is_own = text_equal(name, trial->conf->name);

        if (!is_own && !text_equal(member_field(at, "state"), "stopped")) {
            try_server(
                run, name, member_field(at, "host"), member_field(at, "port"),
                member_is_leader(at) && trial->conf->tags.replicatefrom == NULL &&
                    !trial->conf->tags.nostream);
        }
    }
    if (trial->standby->host != NULL) {
        try_server(
            run, "the primary of standby_cluster", trial->standby->host, trial->standby->port,
            text_equal(
                member_field(member_find_leader(trial->cluster), "name"), trial->conf->name) &&
                trial->standby->restore_command == NULL);
    }
}

/* --- The sandbox of the service --- */

static bool says_sudo(const char *text)
{
    for (const char *at = strstr(text, "sudo "); at != NULL; at = strstr(at + 1, "sudo ")) {
        const char *before = at;

        while (before > text && before[-1] != '\n' && before[-1] != '#') {
            before--;
        }
        if (at == text ||
            (strchr(" \t\n/;|&(\"'`", at[-1]) != NULL && (before == text || before[-1] != '#'))) {
            return true;
        }
    }
    return false;
}

/* In the command, or in the script that it names. */
static bool uses_sudo(const char *command)
{
    const char *path = DIRS_PATH("%.*s", (int)strcspn(command, " \t"), command);
    char *script = NULL;
    struct err no_script;
    bool uses;

    uses = says_sudo(command) ||
           (path[0] == '/' &&
            file_read_alloc(path, SCRIPT_BYTES, &script, NULL, &no_script) == STATUS_OK &&
            says_sudo(script));
    free(script);
    return uses;
}

static void look_at_commands(struct trying *run)
{
    struct tree_walk walk;

    tree_walk_init(&walk, run->trial->postgresql->root);
    while (tree_walk_next(&walk)) {
        const char *key = walk.node->key == NULL ? "" : walk.node->key;
        const bool is_command = text_ends_with(key, "command") || text_starts_with(key, "on_") ||
                                text_equal(key, "pre_promote") || text_equal(key, "before_stop");
        char path[TREE_PATH_MAX];

        if (is_command && node_text(walk.node) != NULL && uses_sudo(walk.node->text) &&
            !file_exists("/etc/systemd/system/" PRODUCT_NAME ".service.d/without-sandbox.conf")) {
            tree_path(walk.node, path);
            tell(
                run, true,
                "%s uses sudo, which does not work in the service's sandbox. Copy "
                "/usr/share/doc/" PRODUCT_NAME
                "/examples/without-sandbox.conf into /etc/systemd/system/" PRODUCT_NAME
                ".service.d, and run systemctl daemon-reload",
                path);
        }
    }
}

/* It runs in a process of its own, so that the variables and the user do not stay. */
static int try_as_user(void *argument)
{
    struct trying *run = argument;
    struct err err;

    (void)unsetenv("PGPASSWORD"); /* Those of root's shell will not be the daemon's. */
    (void)unsetenv("PGPASSFILE");
    if (environment_set(run->trial->postgresql->environment, &err) != STATUS_OK) {
        tell(run, true, "%s", err.text);
    }
    try_logins(run);
    look_at_commands(run);
    return run->has_failed ? CTL_FAILED : CTL_OK;
}

bool trial_passes(const struct adopt_trial *trial)
{
    const char *data_dir = trial->postgresql->data_dir;
    struct trying run = {.trial = trial, .major = server_read_version(data_dir)};
    struct stat info;
    struct err err;
    int status;

    if (run.major == 0 || stat(data_dir, &info) != 0) {
        tell(
            &run, false,
            "%s has no data, so ports and logins were not tested on this machine. If this node "
            "should have data, check postgresql.data_dir",
            data_dir);
        return true;
    }
    if (info.st_uid != trial->user->uid) {
        tell(
            &run, true, "%s is not owned by postgres, the user that the service runs as", data_dir);
        return false;
    }
    try_ports(&run);
    status =
        run_process(&(struct run){.work = try_as_user, .argument = &run, .user = data_dir}, &err);
    if (status < 0) {
        tell(&run, true, "%s", err.text);
    }
    return status == CTL_OK;
}
