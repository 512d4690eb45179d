/*
 * The steps of `setup --from-server`, and what a plain `setup` and `join` do about other servers.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "api/http/listen_sys.h"
#include "base/file_sys.h"
#include "base/ip_sys.h"
#include "cli/kit/await.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/plan/settle.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/setup/locale.h"
#include "cli/setup/server.h"
#include "cli/setup/setup.h"
#include "peer/tls_gnutls.h"

/* Runs a test in each data directory $d that a package has made, and that no daemon has run. */
#define EACH_SERVER(test)                                                                     \
    "for c in " SERVER_DEBIAN "*/*/postgresql.conf /var/lib/pgsql/*/data/postgresql.conf; do" \
    " d=$(sed -n \"s/^data_directory *= *'\\([^']*\\).*/\\1/p\" $c); d=${d:-${c%/*}};"        \
    " cd \"$d\" && [ -e PG_VERSION ] && [ ! -e " PRODUCT_NAME ".record ] && " test            \
    " && printf '%s ' \"$d\"; done 2>/dev/null; :"

#define RAFT_PORT 2222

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
    static const char unlogged[] =
        "SELECT coalesce(json_object_agg(quote_ident(current_database()), names), '{}') FROM ("
        " SELECT string_agg(oid::regclass::text, ', ' ORDER BY oid) FROM pg_class"
        " WHERE relpersistence = 'u' AND relkind = 'r' HAVING count(*) > 0) t(names)";
    const struct node *tables = server_ask_each(&server, unlogged);

    if (tables == NULL) {
        return CTL_FAILED;
    }
    server_shape(&server, &job->plan, job->root);
    for (const struct node *at = tables->first; at != NULL; at = at->next) {
        (void)printf(
            "- The restart may empty these unlogged tables of %s, and a change of primary does.\n"
            "  ALTER TABLE ... SET LOGGED keeps their rows: %s\n",
            at->key, at->text);
    }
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

static enum status greet(const struct plan *plan, uint32_t node)
{
    const struct tls_settings secret = {.password = plan->raft_password, .scope = plan->scope};

    return handout_greet(plan->nodes[node].address, RAFT_PORT, &secret);
}

bool server_has_joined(const struct plan *plan, uint32_t node)
{
    return server.is_moving || server.is_moved || greet(plan, node) == STATUS_OK;
}

/* A bit for the node that has called. Behind an address that no node has, any of them may be. */
static uint32_t take_call(const struct plan *plan, int listener)
{
    struct sockaddr_storage from;
    char address[IP_TEXT_SIZE];
    struct ip ip;
    const int fd = accept(listener, (struct sockaddr *)&from, &(socklen_t){sizeof from});

    if (fd == -1 || close(fd) != 0 || !ip_of_socket_address(&from, &ip)) {
        return 0;
    }
    ip_print(&ip, address, sizeof address);
    for (uint32_t i = 0; i < plan->node_count; i++) {
        if (text_equal(plan->nodes[i].address, address)) {
            return 1U << i;
        }
    }
    return UINT32_MAX;
}

/* Our daemon starts the server only if it speaks with the others, and each side calls the other. */
static int await_partners(const struct plan *plan)
{
    struct await await = await_begin(NULL, MEETING_MS, 200);
    struct listen_sockets port;
    uint32_t callers = 1U << plan->self;
    uint32_t at = 0;
    struct err err;

    if (listen_open(plan->nodes[plan->self].address, RAFT_PORT, PLAN_NODES_MAX, &port, &err) !=
        STATUS_OK) {
        return ctl_error("%s. Stop the program that has this port, and try again", err.text);
    }
    do {
        enum status status = STATUS_OK;

        callers |= take_call(plan, port.fds[0]);
        at = 0;
        while (at < plan->node_count &&
               (at == plan->self || (status = greet(plan, at)) == STATUS_OK) &&
               (callers >> at & 1U) != 0) {
            at++;
        }
        if (at < plan->node_count) {
            await_tell(
                &await, "The server runs as before, because %s %s.", plan->nodes[at].name,
                status == STATUS_OK ? "does not reach port 2222 here; open the firewall"
                : status == STATUS_REFUSED
                    ? "has another program or cluster at port 2222"
                    : "does not answer at port 2222; start its daemon, or open its firewall");
        }
    } while (at < plan->node_count && await_more(&await));
    listen_close(&port);
    return at == plan->node_count ? CTL_OK
                                  : ctl_error(
                                        "%s is not ready, so the server runs as before; try again",
                                        plan->nodes[at].name);
}

int server_start_cluster(struct setup *job)
{
    struct err err;

    if (!server.is_moving && !server.is_moved && await_partners(&job->plan) != CTL_OK) {
        return CTL_FAILED;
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
    if (locale_check(root) != CTL_OK ||
        (tree_get(root, SERVER_NEEDS) != NULL && server_check_needs(root, true) != CTL_OK)) {
        return ERR(err, REFUSED, "this machine has not joined; mend that, and run `join` again");
    }
    return settle_write(ctl, root, tree_equal(root, sent) ? text : NULL, SETTLE_ALONE, err);
}
