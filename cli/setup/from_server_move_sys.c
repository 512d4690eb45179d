/*
 * Hands a server from its service to the daemon, and back.
 *
 * The node gets its configuration files in the data directory, as each other node has them. So
 * those in /etc/postgresql are unused, and wait for the way back.
 */
#include <stdio.h>

#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/operation_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/provision/settle_node.h"
#include "cli/setup/from_server_impl.h"
#include "cli/setup/undo_sys.h"

#define DROP_ROLES "DROP ROLE IF EXISTS " SERVER_SUPERUSER ", " SERVER_REPLICATOR ";"

/* The checkpoint makes the stop short. */
static int make_roles(void *job)
{
    struct ctl *ctl = ((const struct server *)job)->ctl;
    const char *sql = server_print(
        ctl,
        DROP_ROLES "CREATE ROLE " SERVER_SUPERUSER " LOGIN SUPERUSER PASSWORD $p$%s$p$;"
                   "CREATE ROLE " SERVER_REPLICATOR " LOGIN REPLICATION PASSWORD $p$%s$p$;"
                   "COMMENT ON ROLE " SERVER_SUPERUSER " IS " SERVER_ROLE_MARK ";"
                   "COMMENT ON ROLE " SERVER_REPLICATOR " IS " SERVER_ROLE_MARK,
        settle_password(ctl, "postgresql.authentication.superuser.password"),
        settle_password(ctl, "postgresql.authentication.replication.password"));

    if (server_ask(job, "postgres", "CHECKPOINT; SELECT '{}'") == NULL) {
        return CTL_FAILED;
    }
    return server_tell_secret(job, sql);
}

static int drop_roles(void *job)
{
    return server_ask(job, "postgres", DROP_ROLES "SELECT '{}'") == NULL ? CTL_FAILED : CTL_OK;
}

static int stop_server(void *job)
{
    const struct server *server = job;

    if (server_as_owner(server, server_debian_disable) != CTL_OK) {
        return CTL_FAILED;
    }
    return server_stop_with(server, server->unit);
}

static int start_server(void *job)
{
    if (server_as_owner(job, server_debian_enable) != CTL_OK) {
        return CTL_FAILED;
    }
    return server_start_as_before(job);
}

static int mark_unused(void *job)
{
    return server_as_owner(job, server_debian_mark);
}

static int unmark_unused(void *job)
{
    return server_as_owner(job, server_debian_unmark);
}

static int put_aside(void *job)
{
    return server_as_owner(job, server_put_files_aside);
}

static int put_back(void *job)
{
    return server_as_owner(job, server_put_files_back);
}

static int write_files(void *job)
{
    return server_as_owner(job, server_make_node_files);
}

static int remove_files(void *job)
{
    struct server *server = job;

    server->is_moved = false;
    if (server_note() != CTL_OK) {
        return CTL_FAILED;
    }
    return server_as_owner(server, server_remove_node_files);
}

/* The name of the primary that runs, or "" if no node tells one. */
static const char *find_primary(struct ctl *ctl, struct node **cluster)
{
    const struct node *leader;
    struct err silent;

    if (ctl_cluster(ctl, NULL, cluster, &silent) != STATUS_OK) {
        return "";
    }
    leader = member_find_leader(*cluster);
    return text_equal(member_field(leader, "state"), "running") ? member_field(leader, "name") : "";
}

static int start_daemon(void *job)
{
    struct server *server = job;
    struct await await = await_begin(server->ctl, CTL_ACTION_MS, 100);
    struct node *cluster = NULL;

    server->is_moved = true;
    if (server_note() != CTL_OK ||
        (!this_node_runs(PLAN_STORE_DIR) && settle_start(server->ctl) != CTL_OK)) {
        return CTL_FAILED;
    }
    while (find_primary(server->ctl, &cluster)[0] == '\0') {
        await_tell(&await, "The server is still down. `" CTL_NAME " list` shows why.");
        if (!await_more(&await)) {
            return ctl_error("the server is down; read the daemon's log, or run `setup --undo`");
        }
    }
    (void)printf("The server accepts writes again. `list` shows the progress of copying it to the "
                 "other nodes.\n");
    return CTL_OK;
}

/* The server stops first, or its guard would stay. In a pause the guard leaves the address. */
static int stop_daemon(void *job)
{
    const struct server *server = job;
    struct node *root = NULL;
    struct err err;

    if (server_stop_with(server, "") != CTL_OK ||
        server_stop_with(server, PRODUCT_NAME) != CTL_OK || this_node_runs(PLAN_STORE_DIR)) {
        return ctl_error("stop the daemon and its PostgreSQL server, and run this command again");
    }
    if (settle_read_own(server->ctl, &root, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    SERVER_EACH (root, "vip") {
        if (node_text(at) != NULL && server_drop_address(at->text) != CTL_OK) {
            return CTL_FAILED;
        }
    }
    return CTL_OK;
}

static const struct operation_step *steps(const void *job)
{
    static const struct operation_step table[] = {
        {"roles",  make_roles,   drop_roles,    OPERATION_WORK,  0},
        {"stop",   stop_server,  start_server,  OPERATION_WORK,  0},
        {"unused", mark_unused,  unmark_unused, OPERATION_WORK,  0},
        {"aside",  put_aside,    put_back,      OPERATION_WORK,  0},
        {"files",  write_files,  remove_files,  OPERATION_WORK,  0},
        {"daemon", start_daemon, stop_daemon,   OPERATION_FINAL, 0},
        {NULL,     NULL,         NULL,          OPERATION_FINAL, 0},
    };

    (void)job;
    return table;
}

static const struct operation_field fields[] = {
    OPERATION_FIELD("dir", TEXT, struct server, dir),
    OPERATION_FIELD("facts", TREE, struct server, facts),
    OPERATION_FIELD("unit", TEXT, struct server, unit),
    OPERATION_FIELD("moved", FLAG, struct server, is_moved),
    {NULL, OPERATION_TEXT, 0, 0},
};

static void advise(const void *job)
{
    if (!server_may_run(((const struct server *)job)->dir)) {
        (void)printf("The server is down. Fix the cause, and run the same command again.\n");
    }
}

/* The note is a journal that never runs, because that of the move ends with it. */
static struct operation note;
static struct operation move;

int server_recall(struct server *server)
{
    static const struct operation_kind noting = {"from-server", steps, fields, NULL};
    static const struct operation_kind moving = {"from-server-move", steps, NULL, advise};
    char dir[PLACE_PATH_SIZE];
    struct err err;

    settle_path_beside(server->ctl, ".", dir);
    operation_init(&note, &noting, server->ctl, dir, server);
    operation_init(&move, &moving, server->ctl, dir, server);
    if (operation_recall(&note, &err) != STATUS_OK || operation_recall(&move, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    server->is_moving = move.is_recalled;
    return CTL_OK;
}

int server_move(struct server *server)
{
    const struct node *now;

    if (server->is_moving && operation_go_on(&move) != CTL_OK) {
        return CTL_FAILED;
    }
    if (!server->is_moving && server->is_moved && settle_start(server->ctl) != CTL_OK) {
        return CTL_FAILED;
    }
    if (server->is_moving || server->is_moved) {
        /* Release 0.5.0 lacks this step. After a major upgrade the directory may be gone. */
        return server_read_version(server->dir) == 0 ? CTL_OK : mark_unused(server);
    }
    now = server_survey(server);
    if (now == NULL) {
        return CTL_FAILED;
    }
    if (!tree_equal(now, server->facts)) {
        return ctl_error(
            "the server's configuration changed after this command started, so the server keeps "
            "running as before. Run `setup --undo` on each node, and start again");
    }
    return operation_begin(&move);
}

int server_note(void)
{
    struct err err;

    return operation_save(&note, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

/* In a pause no other node takes over, so this one keeps the newest data. */
static int hold_primary(struct ctl *ctl, const char *self)
{
    static const char question[] =
        "No primary responds, so another node may have newer data.\n"
        "Was this node the last primary, and are all other nodes stopped?";
    struct node *cluster = NULL;
    const char *primary = find_primary(ctl, &cluster);
    struct err err;

    if (text_equal(primary, self)) {
        if (cluster_set_pause(ctl, true, &err) != STATUS_OK) {
            return ctl_fail(&err);
        }
        if (cluster_await_pause(ctl, cluster, true, &err) != STATUS_OK) {
            (void)printf("Warning: %s.\n", err.text); /* A majority has the pause. */
        }
        primary = find_primary(ctl, &cluster);
    }
    if (text_equal(primary, self) || (primary[0] == '\0' && prompt_confirm(question))) {
        return CTL_OK;
    }
    return ctl_error(
        "another node may have newer data, so first run `switchover --candidate %s`. To move the "
        "data of this node aside instead, remove \"%s\"",
        self, note.journal);
}

static int give_back(const struct server *server, const struct node *root, bool force)
{
    const bool may_serve = server->is_moved && !move.is_undoing;

    /* The steps would stop at such a slot too, but only when the server is down. */
    if (may_serve && server_may_run(server->dir) &&
        server_as_owner(server, server_check_slots) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf(
        "This pauses the cluster and restarts the server as a standalone server with its former\n"
        "configuration. Later changes made with edit-config and ALTER SYSTEM are moved to\n"
        "%s/" SERVER_KEPT_DIR ". Afterwards, run `setup --undo` on the other nodes.\n",
        server->dir);
    undo_name_backups(server->ctl, root);
    if (!force && !prompt_confirm("Revert to a standalone server?")) {
        return CTL_FAILED;
    }
    if (may_serve && hold_primary(server->ctl, member_field(root, "name")) != CTL_OK) {
        return CTL_FAILED;
    }
    if (!move.is_recalled) { /* The move has ended, so all its steps are undone. */
        move.at = operation_index(&move, "daemon");
        move.is_recalled = true;
    }
    return operation_undo(&move);
}

int server_undo(struct ctl *ctl, bool force)
{
    static struct server server;
    enum undo_consent consent = force ? UNDO_FORCED : UNDO_ASKS;
    struct node *root = NULL;
    struct err err;

    server.ctl = ctl;
    if (server_recall(&server) != CTL_OK) {
        return CTL_FAILED;
    }
    if ((server.is_moving || server.is_moved) &&
        (settle_read_own(ctl, &root, &err) != STATUS_OK ||
         settle_check_free(ctl, root, &err) != STATUS_OK)) {
        return ctl_fail(&err);
    }
    /* After a major upgrade, the directory of the server no longer has the cluster's data. */
    if (server.dir != NULL &&
        text_equal(server.dir, member_field(tree_get(root, "postgresql"), "data_dir"))) {
        if (give_back(&server, root, force) != CTL_OK) {
            return CTL_FAILED;
        }
        consent = UNDO_AGREED;
    }
    if (undo_setup(ctl, consent) != CTL_OK) {
        return CTL_FAILED;
    }
    return note.is_recalled ? operation_forget(&note) : CTL_OK;
}
