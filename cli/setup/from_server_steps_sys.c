/*
 * The steps of `setup --from-server`, and what a plain `setup` and `join` do about other servers.
 */
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/http/listen_sys.h"
#include "base/file_sys.h"
#include "base/ip_sys.h"
#include "cli/kit/await.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/provision/backup_access.h"
#include "cli/provision/settle_node.h"
#include "cli/setup/from_server_impl.h"
#include "cli/setup/locale.h"
#include "cli/setup/setup.h"
#include "conf/tree_yaml.h"
#include "peer/tls_gnutls.h"

#define OLDEST_MAJOR 13
#define RAFT_PORT    2222

static struct server server;

static const char *find_only_running(struct ctl *ctl)
{
    const char *found = NULL;

    for (const struct node *dir = server_list_packaged(ctl); dir != NULL; dir = dir->next) {
        if (!server_may_run(dir->text)) {
            continue;
        }
        if (found != NULL) {
            (void)ctl_error(
                "PostgreSQL is running in both \"%s\" and \"%s\"; choose one with --from-server "
                "DIR",
                found, dir->text);
            return NULL;
        }
        found = dir->text;
    }
    if (found == NULL) {
        (void)ctl_error("no PostgreSQL server created by a package is running; start it, or "
                        "specify its data directory with --from-server DIR");
    }
    return found;
}

static bool belongs_to_postgres(const char *dir)
{
    const struct passwd *postgres = getpwnam(LAYOUT_USER);
    struct stat info;

    return postgres != NULL && stat(dir, &info) == 0 && info.st_uid == postgres->pw_uid;
}

static int find_server(struct ctl *ctl, const char *typed)
{
    const char *dir = typed != NULL ? typed : find_only_running(ctl);

    if (dir == NULL) {
        return CTL_FAILED;
    }
    if (dir[0] != '/' || !server_may_run(dir)) {
        return ctl_error(
            "PostgreSQL is not running in \"%s\"; start it, and specify the absolute path of its "
            "data directory",
            dir);
    }
    if (server_read_version(dir) < OLDEST_MAJOR) {
        return ctl_error("first upgrade \"%s\" to PostgreSQL %d or later", dir, OLDEST_MAJOR);
    }
    if (!belongs_to_postgres(dir)) {
        return ctl_error(
            "the daemon runs as postgres, so first make that user the owner of \"%s\"", dir);
    }
    if (file_exists(server_print(ctl, "%s/patroni.dynamic.json", dir)) ||
        file_exists(settle_path(ctl)) || this_node_was_member(PLAN_STORE_DIR)) {
        return ctl_error(
            "this machine is already a node; run `setup --undo`, or `adopt` if it is a Patroni "
            "node. If Patroni is no longer used, remove its patroni.dynamic.json");
    }
    server = (struct server){.ctl = ctl, .dir = dir, .unit = server_find_unit(ctl, dir)};
    server.facts = server_survey(&server);
    return server.facts == NULL ? CTL_FAILED : CTL_OK;
}

int server_choose(struct setup *job)
{
    struct choice *choice = &job->choice;
    const bool is_new = choice->earlier == NULL;

    server.ctl = job->ctl;
    if (server_recall(&server) != CTL_OK) {
        return CTL_FAILED;
    }
    if (!choice->from_server) {
        if (is_new) {
            server_warn_of_databases(job->ctl);
        }
        return server.dir == NULL ? CTL_OK : ctl_error("specify --from-server again, or --undo");
    }
    if ((is_new || server.dir == NULL) && find_server(job->ctl, choice->data_dir) != CTL_OK) {
        return CTL_FAILED;
    }
    job->plan.port = member_field(server.facts, "port");
    choice->data_dir = server.dir;
    if (choice->backup != NULL && member_flag(server.facts, "archives")) {
        return ctl_error("the server already archives WAL; omit --backup, and see `backup enable`");
    }
    return server_take_major(job, server.facts);
}

int server_take_major(struct setup *job, const struct node *facts)
{
    const char *typed = job->choice.major;

    job->choice.major = member_field(facts, "major");
    if (typed != NULL && !text_equal(typed, job->choice.major)) {
        return ctl_error("the data require PostgreSQL %s; omit --postgresql", job->choice.major);
    }
    return CTL_OK;
}

/* Loads the settings as settle_write() will, but from a variable, because --check writes no file.
 */
static int check_settings(const struct setup *job)
{
    static struct problems problems;
    static struct conf_file file;
    struct node *root = tree_copy(&job->ctl->tree, job->root);
    struct text variable = job->ctl->text;
    const char *const environment[] = {variable.data, NULL};
    const bool only_adds_section = true;
    struct err err;

    if (root == NULL) {
        return ctl_error("out of memory");
    }
    text_add(&variable, "PGBATON_CONFIGURATION=");
    if (backup_access_first(job->ctl, job->choice.backup, only_adds_section, root, &err) !=
            STATUS_OK ||
        tree_yaml_print(root, &variable, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    problems_init(&problems);
    if (conf_load(&file, NULL, environment, CONF_CHECK_STRICT, &problems) == STATUS_OK) {
        conf_unload(&file);
        return CTL_OK;
    }
    for (uint32_t i = 0; i < problems.count; i++) {
        const char *text = problems.items[i].text;

        if (problems.items[i].is_error) {
            /* The first word is a line of that variable, which the user has never seen. */
            (void)ctl_error(
                "the settings of this node would be invalid:%s", text + strcspn(text, " "));
        }
    }
    (void)fprintf(
        stderr,
        "These settings contain the parameters, slots, pg_hba and pg_ident of the source server.\n"
        "Correct or shorten them on that server, and reload it.\n");
    return CTL_FAILED;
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
    if (settle_check(ctl, tried, !job->choice.from_server, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (needs == NULL || server_check_needs(job->root, false) != CTL_OK) {
        return CTL_FAILED;
    }
    return check_settings(job);
}

int server_check(struct setup *job)
{
    server_tell_plan(&server, &job->plan);
    server_shape(&server, job);
    if (server_tell_effects(&server, &job->plan) != CTL_OK) {
        return CTL_FAILED;
    }
    return server_take_needs(job, server_list_needs(&server));
}

int server_accept(struct setup *job)
{
    struct err err;

    if (!job->choice.force && !prompt_confirm("Convert this server to a cluster?")) {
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

/* Our daemon starts the server only if it speaks with the others, and each side calls the other.
 * NULL if that would work with this node. */
static const char *why_not_ready(const struct plan *plan, uint32_t node, uint32_t callers)
{
    const enum status greeting = greet(plan, node);

    if (greeting == STATUS_REFUSED) {
        return "has another program or cluster on port 2222";
    }
    if (greeting != STATUS_OK) {
        return "does not respond on port 2222; start its daemon, or open its firewall";
    }
    if ((callers & (1U << node)) == 0) {
        return "cannot reach port 2222 on this machine; open the firewall";
    }
    return NULL;
}

/* The name of the first node that is not ready, or NULL. */
static const char *find_late_node(const struct plan *plan, uint32_t callers, struct await *await)
{
    for (uint32_t i = 0; i < plan->node_count; i++) {
        const char *why = i == plan->self ? NULL : why_not_ready(plan, i, callers);

        if (why != NULL) {
            await_tell(
                await, "The server keeps running as before, because %s %s.", plan->nodes[i].name,
                why);
            return plan->nodes[i].name;
        }
    }
    return NULL;
}

static int await_partners(const struct plan *plan)
{
    struct await await = await_begin(NULL, MEETING_MS, 200);
    struct listen_sockets port;
    uint32_t callers = 0;
    const char *late;
    struct err err;

    if (listen_open(plan->nodes[plan->self].address, RAFT_PORT, PLAN_NODES_MAX, &port, &err) !=
        STATUS_OK) {
        return ctl_error("%s. Stop the program that uses this port, and try again", err.text);
    }
    do {
        callers |= take_call(plan, port.fds[0]);
        late = find_late_node(plan, callers, &await);
    } while (late != NULL && await_more(&await));
    listen_close(&port);
    if (late != NULL) {
        return ctl_error("%s is not ready, so the server keeps running as before; try again", late);
    }
    return CTL_OK;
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

static bool is_packaged(struct ctl *ctl, const char *dir)
{
    struct stat ours;
    struct stat theirs;

    if (stat(dir, &ours) != 0) {
        return false;
    }
    for (const struct node *at = server_list_packaged(ctl); at != NULL; at = at->next) {
        if (stat(at->text, &theirs) == 0 && theirs.st_dev == ours.st_dev &&
            theirs.st_ino == ours.st_ino) {
            return true;
        }
    }
    return false;
}

enum status server_join(struct ctl *ctl, const struct node *sent, const char *text, struct err *err)
{
    struct node *root = tree_copy(&ctl->tree, sent);
    const char *dir = member_field(tree_get(root, "postgresql"), "data_dir");

    if (is_packaged(ctl, dir)) {
        char taken[DIRS_PATH_SIZE];
        char parent[DIRS_PATH_SIZE];

        dirs_copy_path(taken, dir);
        dirs_find_parent(taken, parent);
        dir = server_print(ctl, "%s/%s", parent, member_field(root, "scope"));
        server_put_text(ctl, root, "postgresql.data_dir", dir);
    }
    if (locale_check(root) != CTL_OK ||
        (tree_get(root, SERVER_NEEDS) != NULL && server_check_needs(root, true) != CTL_OK)) {
        return ERR(
            err, REFUSED, "this machine did not join; fix the errors above, and run `join` again");
    }
    return settle_write(ctl, root, tree_equal(root, sent) ? text : NULL, SETTLE_ALONE, err);
}
