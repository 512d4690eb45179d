/*
 * The steps of `setup --from-server`, and what a plain `setup` and `join` do about other servers.
 */
#include <stdio.h>
#include <string.h>

#include "base/file_sys.h"
#include "cli/kit/await.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/plan/settle.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/setup/server.h"
#include "cli/setup/setup.h"

/* Runs a test in each data directory $d that a package has made, and that no daemon has run. */
#define EACH_SERVER(test)                                                                     \
    "for c in " SERVER_DEBIAN "*/*/postgresql.conf /var/lib/pgsql/*/data/postgresql.conf; do" \
    " d=$(sed -n \"s/^data_directory *= *'\\([^']*\\).*/\\1/p\" $c); d=${d:-${c%/*}};"        \
    " cd \"$d\" && [ -e PG_VERSION ] && [ ! -e " PRODUCT_NAME ".record ] && " test            \
    " && printf '%s ' \"$d\"; done 2>/dev/null; :"

static struct server server;

/* What a script prints for this $0, without the last character. */
static const char *look(struct ctl *ctl, const char *script, const char *word)
{
    const char *const argv[] = {"/bin/sh", "-c", script, word, NULL};
    char output[4096];

    return run_program(argv, output, sizeof output) != 0
               ? ""
               : server_print(ctl, "%.*s", (int)strlen(output) - 1, output);
}

static int find_server(struct ctl *ctl, const char *dir)
{
    static const char unit[] =
        "grep -om1 'postgres[^/]*\\.service' \"/proc/$(head -1 \"$0/postmaster.pid\")/cgroup\"";

    dir = dir != NULL ? dir : look(ctl, EACH_SERVER("[ -e postmaster.pid ]"), "sh");
    if (dir[0] != '/' || !server_may_run(dir)) {
        return ctl_error(
            "no single PostgreSQL runs in \"%s\"; start it, and give --from-server DIR",
            dir[0] == '\0' ? "/var/lib" : dir);
    }
    if (server_read_version(dir) < 13 ||
        !text_equal(look(ctl, "stat -Lc%U \"$0\"", dir), "postgres")) {
        return ctl_error("first upgrade \"%s\" to 13 or later, or give it to postgres", dir);
    }
    if (file_exists(server_print(ctl, "%s/patroni.dynamic.json", dir)) ||
        file_exists(settle_path(ctl)) || this_node_was_member(PLAN_STORE_DIR)) {
        return ctl_error("this machine is a node already; run `setup --undo`, or for Patroni "
                         "`adopt`. If Patroni is gone, remove its patroni.dynamic.json");
    }
    server = (struct server){.ctl = ctl, .dir = dir, .unit = look(ctl, unit, dir)};
    server.facts = server_survey(&server);
    return server.facts == NULL ? CTL_FAILED : CTL_OK;
}

int server_choose(struct setup *job)
{
    /* What a user makes has a number of 16384 or more. */
    static const char used[] =
        EACH_SERVER("[ $(ls base base/* | sed 's/[^0-9].*//' | sort -n | tail -1) -ge 16384 ]");
    struct choice *choice = &job->choice;
    const bool is_new = choice->earlier == NULL;

    server.ctl = job->ctl;
    if (server_recall(&server) != CTL_OK) {
        return CTL_FAILED;
    }
    if (!choice->from_server) {
        const char *left = is_new ? look(job->ctl, used, "sh") : "";

        if (left[0] != '\0') {
            (void)printf(
                "Warning: %s has a database, which only --from-server takes along.\n", left);
        }
        return server.dir == NULL ? CTL_OK : ctl_error("give --from-server again, or --undo");
    }
    if ((is_new || server.dir == NULL) && find_server(job->ctl, choice->data_dir) != CTL_OK) {
        return CTL_FAILED;
    }
    job->plan.port = member_field(server.facts, "port");
    choice->data_dir = server.dir;
    if (choice->backup != NULL && member_flag(server.facts, "archives")) {
        return ctl_error("the server archives already; leave out --backup, see `backup enable`");
    }
    return server_take_major(job, server.facts);
}

int server_take_major(struct setup *job, const struct node *facts)
{
    const char *typed = job->choice.major;

    job->choice.major = member_field(facts, "major");
    return typed == NULL || text_equal(typed, job->choice.major)
               ? CTL_OK
               : ctl_error(
                     "the data need PostgreSQL %s; leave out --postgresql", job->choice.major);
}

int server_take_needs(struct setup *job, const struct node *needs)
{
    struct ctl *ctl = job->ctl;
    struct node *tried = tree_copy(&ctl->tree, job->root);
    struct err err;

    server_put_text(ctl, job->root, "bootstrap.method", "pgbaton_server");
    server_put_text(ctl, job->root, "bootstrap.pgbaton_server.command", "false");
    server_put(ctl, job->root, SERVER_NEEDS, needs);
    if (job->choice.from_server) { /* Its port is in use, of course. */
        server_put(ctl, tried, "postgresql.listen", tree_get(tried, "restapi.listen"));
    }
    return settle_check(ctl, tried, !job->choice.from_server, &err) != STATUS_OK ? ctl_fail(&err)
           : needs == NULL                                                       ? CTL_FAILED
                           : server_check_needs(job->root, false);
}

int server_check(struct setup *job)
{
    server_shape(&server, &job->plan, job->root);
    return server_take_needs(job, server_list_needs(&server));
}

int server_accept(struct setup *job)
{
    struct err err;

    if (!job->choice.force && !prompt_confirm("Make a cluster of this server?")) {
        return CTL_FAILED;
    }
    return settle_make_dirs(job->ctl, job->root, &err) == STATUS_OK ? server_note()
                                                                    : ctl_fail(&err);
}

bool server_has_joined(const struct plan_node *node)
{
    return server.is_moving || server.is_moved || place_knock(node->address, 2222, 2000) == 0;
}

/* Without the other daemons, this one could not start the server again. */
int server_start_cluster(struct setup *job)
{
    struct await await = await_begin(NULL, MEETING_MS, 200);
    struct err err;

    for (uint32_t i = 0; i < job->plan.node_count; i++) {
        while (i != job->plan.self && !server_has_joined(&job->plan.nodes[i])) {
            await_tell(&await, "Waiting for port 2222 of %s.", job->plan.nodes[i].name);
            if (!await_more(&await)) {
                return ctl_error("the server runs as before; start all other nodes, and try again");
            }
        }
    }
    return ctl_configure(job->ctl, settle_path(job->ctl), NULL, false, &err) == STATUS_OK
               ? server_move(&server)
               : ctl_fail(&err);
}

enum status server_join(struct ctl *ctl, const struct node *sent, const char *text, struct err *err)
{
    struct node *root = tree_copy(&ctl->tree, sent);
    const char *dir = member_field(tree_get(root, "postgresql"), "data_dir");

    if (look(ctl, EACH_SERVER("[ . -ef \"$0\" ]"), dir)[0] != '\0') {
        dir = server_print(
            ctl, "%s/%s", look(ctl, "dirname \"$0\"", dir), member_field(root, "scope"));
        server_put_text(ctl, root, "postgresql.data_dir", dir);
    }
    if (tree_get(root, SERVER_NEEDS) != NULL && server_check_needs(root, true) != CTL_OK) {
        return ERR(err, REFUSED, "this machine has not joined; mend that, and run `join` again");
    }
    return settle_write(ctl, root, tree_equal(root, sent) ? text : NULL, SETTLE_ALONE, err);
}
