/*
 * Hands a server from its service to the daemon, and back.
 *
 * The node gets its configuration files in the data directory, as each other node has them. So
 * those in /etc/postgresql stay as they are, for the way back.
 */
#include <stdio.h>

#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/operation_sys.h"
#include "cli/kit/plan/settle.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/setup/server.h"
#include "cli/setup/undo_sys.h"
#include "pgctl/format/settings.h"

/* The scripts below run in the data directory, with the fact "sh" as their variables. FILES are
 * all that the daemon writes there. */
#define OLD  ".before-" PRODUCT_NAME
#define KEPT "conf.of-" PRODUCT_NAME
#define FILES                                                                                   \
    "for f in postgresql.auto.conf postgresql.conf postgresql.base.conf pg_hba.conf"            \
    " pg_hba.base.conf pg_ident.conf pg_ident.base.conf postmaster.opts standby.signal promote" \
    " patroni.dynamic.json $0.record $0.reserve $0.store $0.history $0.observed;"               \
    " do for f in $f $f.backup; do "
#define PUT_BACK  "[ ! -e $f" OLD " ] || mv $f" OLD " $f"
#define DONE      "; done; done; sync ."
#define IF_DEBIAN "[ -n \"$debian\" ] || exit 0; cd \"" SERVER_DEBIAN "$debian\"; f=start.conf; "
/* Only a logical slot has a database, at byte 80. */
#define IS_LOGICAL "[ $(od -An -tu4 -j80 -N4 pg_replslot/$s/state || echo 0) != 0 ]"

static int run_shell(const struct server *server, const char *user, const char *script)
{
    const char *const argv[] = {"/bin/sh", "-ec", script, PRODUCT_NAME, server->unit, NULL};
    const struct run run = {
        .argv = argv,
        .user = user,
        .dir = server->dir,
        .environment = tree_get(server->facts, "sh")};
    struct err err;

    return run_process(&run, &err) == 0 ? CTL_OK : ctl_fail(&err);
}

/* The owner of the data runs it, so no link in their directory leads to a file of root. */
static int run_script(const struct server *server, const char *script)
{
    return run_shell(server, server->dir, script);
}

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
                   "COMMENT ON ROLE " SERVER_REPLICATOR " IS " SERVER_ROLE_MARK ";"
                   "CHECKPOINT; SELECT '{}'",
        settle_password(ctl, "postgresql.authentication.superuser.password"),
        settle_password(ctl, "postgresql.authentication.replication.password"));

    return server_ask(job, "postgres", sql) == NULL ? CTL_FAILED : CTL_OK;
}

static int drop_roles(void *job)
{
    return server_ask(job, "postgres", DROP_ROLES "SELECT '{}'") == NULL ? CTL_FAILED : CTL_OK;
}

/* Stops the unit, unless that is "", and then the server if it still runs. */
static int stop_with(const struct server *server, const char *unit)
{
    static const char stop[] = "\"$programs/pg_ctl\" stop -s -m fast -t 3600 -D .";
    struct err err;

    if (unit[0] != '\0' && place_stop(unit, &err) == STATUS_REFUSED &&
        server_may_run(server->dir)) {
        return ctl_fail(&err);
    }
    return server_may_run(server->dir) ? run_script(server, stop) : CTL_OK;
}

/* Debian's tools refuse to start a server that start.conf disables. */
static int stop_server(void *job)
{
    static const char disable[] = IF_DEBIAN "[ -e $f ] || echo auto >$f; "
                                            "[ -e $f" OLD " ] || mv $f $f" OLD ";"
                                            "echo \"disabled # $0 starts it.\" >$f; sync $f .";
    const struct server *server = job;

    return run_script(server, disable) == CTL_OK ? stop_with(server, server->unit) : CTL_FAILED;
}

/* `pg_ctl restart` takes the old command line from postmaster.opts. */
static int start_server(void *job)
{
    static const char by_unit[] =
        "systemctl daemon-reload; [ -n \"$debian\" ] || systemctl enable $1; systemctl start $1";
    static const char by_hand[] =
        "[ -z \"$debian\" ] || exec pg_ctlcluster \"$debian\" start; rm -f postmaster.pid;"
        "\"$programs/pg_ctl\" restart -s -t 3600 -D \"$PWD\" -l server.log";
    const struct server *server = job;

    if (run_script(server, IF_DEBIAN PUT_BACK "; sync .") != CTL_OK ||
        (server->unit[0] != '\0' && run_shell(server, NULL, by_unit) != CTL_OK)) {
        return CTL_FAILED;
    }
    return server_may_run(server->dir) ? CTL_OK : run_script(server, by_hand);
}

static int put_aside(void *job)
{
    return run_script(job, FILES "[ ! -e $f ] || mv $f $f" OLD DONE);
}

/* PostgreSQL does not start with slots, origins or prepared transactions that its parameters do not
 * allow. Its old command line would win over the file. */
static int put_back(void *job)
{
    static const char script[] = FILES PUT_BACK DONE
        "; keep() { echo \"The data need $1 = $2, which holds until ALTER SYSTEM RESET $1.\";"
        " printf '\\n%s = %s\\n' $1 $2 >>postgresql.auto.conf; sync postgresql.auto.conf;"
        " sed -i -E \"s/($1=)[^\\\"]*/\\1$2/\" postmaster.opts; };"
        "for s in $(ls pg_replslot); do if [ \"$wal_level\" != logical ] && " IS_LOGICAL "; then"
        " keep wal_level logical; break; fi; done;"
        "n=$({ ls pg_replslot | wc -l; find pg_logical -name replorigin_checkpoint"
        " -exec od -An -v -j8 {} + | wc -l; } | sort -n | tail -1);"
        "[ $n -le $max_slots ] || keep max_replication_slots $n;"
        "n=$(LC_ALL=C \"$programs/pg_controldata\" . | sed -n 's/^max_prepared_xacts.*: *//p');"
        "[ $n -le $max_prepared ] || keep max_prepared_transactions $n";

    return run_script(job, script);
}

static int write_files(void *job)
{
    return run_script(job, "umask 077; touch postgresql.conf postgresql.auto.conf; sync .");
}

/* The slots of the replicas would fill the disk. The user may miss a line of the configuration. */
static int remove_files(void *job)
{
    static const char script[] =
        "for s in $(ls pg_replslot); do case \" $slots \" in *\" $s \"*) continue ;; esac;"
        " " IS_LOGICAL " || rm -r pg_replslot/$s; done; sync pg_replslot; mkdir -pm700 " KEPT ";"
        "grep -sv \"^" SETTINGS_CLOSED_LINE "\" postgresql.auto.conf |"
        " sed -n 's/^\\([^# ]*\\) =.*/ALTER SYSTEM has set \\1 in the cluster. That ends "
        "now./p';" FILES "case $f in *.conf) [ ! -e $f ] || mv --backup=t $f " KEPT
        " ;; esac; rm -f $f" DONE;
    struct server *server = job;

    server->is_moved = false;
    return server_note() == CTL_OK ? run_script(server, script) : CTL_FAILED;
}

/* The name of the primary that runs, or "" if no node tells one. */
static const char *find_primary(struct ctl *ctl, struct node **cluster)
{
    struct err silent;
    const struct node *leader =
        ctl_cluster(ctl, NULL, cluster, &silent) == STATUS_OK ? member_find_leader(*cluster) : NULL;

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
        await_tell(&await, "The server is still down. `" CTL_NAME " list` says why.");
        if (!await_more(&await)) {
            return ctl_error("the server is down; read the daemon's log, or run `setup --undo`");
        }
    }
    (void)printf("The server takes writes again. `list` shows how the others copy it.\n");
    return CTL_OK;
}

/* The server stops first, or its guard would stay. In a pause the guard leaves the address. */
static int stop_daemon(void *job)
{
    static const char drop[] = "[ -z \"$vip\" ] || ip -o address show to \"${vip%/*}\" |"
                               " while read n d f a r; do ip address del $a dev $d; done";

    if (stop_with(job, "") != CTL_OK || stop_with(job, PRODUCT_NAME) != CTL_OK ||
        this_node_runs(PLAN_STORE_DIR)) {
        return ctl_error("stop the daemon and its server, and run this command again");
    }
    return run_shell(job, NULL, drop);
}

static const struct operation_step *steps(const void *job)
{
    static const struct operation_step table[] = {
        {"roles",  make_roles,   drop_roles,   OPERATION_WORK,  0},
        {"stop",   stop_server,  start_server, OPERATION_WORK,  0},
        {"aside",  put_aside,    put_back,     OPERATION_WORK,  0},
        {"files",  write_files,  remove_files, OPERATION_WORK,  0},
        {"daemon", start_daemon, stop_daemon,  OPERATION_FINAL, 0},
        {NULL,     NULL,         NULL,         OPERATION_FINAL, 0},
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
        (void)printf("The server is down. Remove the cause, and run the same command again.\n");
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

    if (server->is_moving || server->is_moved) {
        return server->is_moving ? operation_go_on(&move) : settle_start(server->ctl);
    }
    now = server_survey(server);
    if (now != NULL && !tree_equal(now, server->facts)) {
        return ctl_error("the server's configuration has changed since this command began, so it "
                         "runs as before. Run `setup --undo` on each node, and begin again");
    }
    return now == NULL ? CTL_FAILED : operation_begin(&move);
}

int server_note(void)
{
    struct err err;

    return operation_save(&note, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

/* In a pause no other node takes over, so this one keeps the newest data. */
static int hold_primary(struct ctl *ctl, const char *self)
{
    static const char question[] = "No primary answers, so another node may have newer data.\n"
                                   "Was this node the last primary, and are all others stopped?";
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

int server_undo(struct ctl *ctl, bool force)
{
    static struct server server;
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
        const bool may_serve = server.is_moved && !move.is_undoing;

        (void)printf(
            "This pauses the cluster, and restarts the server alone, with its former\n"
            "configuration. What edit-config and ALTER SYSTEM have set since then moves to\n"
            "%s/" KEPT ". Afterwards run `setup --undo` on the other nodes.\n",
            server.dir);
        move.at = move.is_recalled ? move.at : operation_index(&move, "daemon");
        move.is_recalled = true;
        server_put(ctl, server.facts, "sh.vip", server_first(root, "vip"));
        force = force || prompt_confirm("Give the server back?");
        if (!force || (may_serve && hold_primary(ctl, member_field(root, "name")) != CTL_OK) ||
            operation_undo(&move) != CTL_OK) {
            return CTL_FAILED;
        }
    }
    return undo_setup(ctl, force) != CTL_OK ? CTL_FAILED
           : note.is_recalled               ? operation_forget(&note)
                                            : CTL_OK;
}
