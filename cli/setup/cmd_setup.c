/*
 * The command setup: makes this machine the first node of a cluster, and invites the others.
 *
 * The settings file tells a second run how far the first one has come.
 */
#include <stdio.h>

#include "base/file_sys.h"
#include "base/layout_sys.h"
#include "base/path.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/kit/await.h"
#include "cli/kit/rivals_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/provision/backup_access.h"
#include "cli/provision/invite.h"
#include "cli/provision/proxies.h"
#include "cli/provision/settle_node.h"
#include "cli/provision/tuner.h"
#include "cli/setup/from_server.h"
#include "cli/setup/locale.h"
#include "cli/setup/setup.h"
#include "cli/setup/version_sys.h"
#include "conf/size_sys.h"
#include "conf/tls.h"
#include "pgctl/record.h"

#define SIZES_MS 60000
#define POLL_MS  250

/* A second run may have other options, but not for the data that the first one has brought. */
static int choose_source(void *argument)
{
    struct setup *job = argument;
    struct choice *choice = &job->choice;
    const char *const options[][2] = {
        {"from-backup ", choice->from_backup        },
        {"lost",         choice->is_lost ? "" : NULL},
        {"copy",         choice->is_copy ? "" : NULL},
        {"stanza ",      choice->stanza             },
        {"to ",          choice->to                 },
        {"timeline ",    choice->timeline           },
        {"superuser ",   choice->superuser          },
    };
    char bytes[sizeof job->request];
    struct text request;
    struct err err;

    text_init(&request, bytes, sizeof bytes);
    for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
        if (options[i][1] != NULL) {
            text_addf(&request, " --%s%s", options[i][0], options[i][1]);
        }
    }
    if (choice->from_backup == NULL && request.length > 0) {
        return ctl_error("specify%s only with --from-backup", bytes);
    }
    text_addf(&request, " --cluster %s", choice->scope);
    if (job->source.is_recalled && !text_equal(job->request, bytes)) {
        return ctl_error(
            "`setup%s` did not finish on this machine. Specify the same options to continue, or "
            "run: sudo " CTL_NAME " setup --undo",
            job->request);
    }
    text_copy_cut(job->request, sizeof job->request, bytes);
    if (meeting_read_code(&job->meeting, &err) != STATUS_OK ||
        (file_exists(settle_path(job->ctl)) &&
         settle_read_own(job->ctl, &choice->earlier, &err) != STATUS_OK)) {
        return ctl_fail(&err);
    }
    choice->has_tls |= choice->tls_names.count > 0;
    if (server_choose(job) != CTL_OK ||
        (choice->standby_of != NULL && choice->earlier == NULL && standby_choose(job) != CTL_OK)) {
        return CTL_FAILED;
    }
    return source_is_due(job) ? from_backup_choose(job) : CTL_OK;
}

static int make_plan(void *argument)
{
    struct setup *job = argument;
    struct ctl *ctl = job->ctl;
    struct choice *choice = &job->choice;
    struct err err;

    if (choice_plan(ctl, choice, &job->plan, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    job->root = plan_first(&ctl->tree, &job->plan);
    if (job->root == NULL) {
        return ctl_error("out of memory");
    }
    if (choice->tunes) {
        server_put(
            ctl, job->root, "bootstrap.dcs." TUNING_KEY, tuner_make_key(&ctl->tree, size_own()));
    }
    if (choice->from_backup != NULL) {
        server_put_text(ctl, job->root, "bootstrap." SETUP_METHOD ".source", job->request + 1);
    } else if (choice->standby_of == NULL && !choice->from_server && choice->earlier == NULL) {
        locale_choose(ctl, job->root);
    }
    return tree_full(&ctl->tree) ? ctl_error("out of memory") : CTL_OK;
}

/* Writing the settings checks the machine too, but data may take hours before that. */
static int check_present(struct setup *job)
{
    struct err err;

    if (job->choice.earlier == NULL && job->choice.backup != NULL &&
        !from_backup_keeps_stanza(job) &&
        backup_access_check_first(job->choice.backup, job->root, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (job->choice.earlier == NULL &&
        (job->choice.from_server || job->choice.standby_of != NULL)) {
        return job->choice.from_server ? server_check(job) : standby_check(job);
    }
    if (job->choice.standby_of != NULL &&
        tree_get(job->choice.earlier, "bootstrap.dcs.standby_cluster") == NULL) {
        return ctl_error("this machine is a node of another cluster; first run `setup --undo`");
    }
    if (!source_is_due(job)) {
        return job->choice.checks ? ctl_error(
                                        "this machine is already a node, according to \"%s\"",
                                        settle_path(job->ctl))
                                  : CTL_OK;
    }
    return settle_check(job->ctl, job->root, !job->source.is_recalled, &err) == STATUS_OK
               ? from_backup_check(job)
               : ctl_fail(&err);
}

/* `--from-server` disables the service of its server itself. */
static int check_machine(void *argument)
{
    struct setup *job = argument;
    const int status = check_present(job);

    if (status == CTL_OK && !job->choice.from_server) {
        rivals_warn(&job->ctl->tree, job->root);
    }
    return status;
}

static int prepare_backups(void *argument)
{
    struct setup *job = argument;
    struct err err;

    if (job->choice.from_server && job->choice.earlier == NULL && server_accept(job) != CTL_OK) {
        return CTL_FAILED;
    }
    if (source_is_due(job) && from_backup_keeps_stanza(job)) {
        return from_backup_take_stanza(job);
    }
    if (backup_access_first(
            job->ctl, job->choice.backup, job->choice.earlier != NULL, job->root, &err) !=
        STATUS_OK) {
        return ctl_fail(&err);
    }
    /* The first backup in a further repository is older than its schedule. */
    if (source_is_due(job) && job->choice.is_lost && job->recovery.backup.other_repo != 0) {
        server_put_text(job->ctl, job->root, "bootstrap.dcs.auto_backup.offsite_every", "24h");
    }
    return CTL_OK;
}

/* True if the cluster has served, and has the planned partners. `member add` may have added more.
 */
static bool has_planned_partners(const struct node *root, const struct node *planned)
{
    const struct node *have = member_first(tree_child(root, "raft"), "partner_addrs");
    char path[PLACE_PATH_SIZE];

    for (const struct node *at = member_first(tree_child(planned, "raft"), "partner_addrs");
         at != NULL; at = at->next, have = have->next) {
        if (have == NULL || !tree_equal(at, have)) {
            return false;
        }
    }
    path_print(
        path, sizeof path, "%s/" RECORD_MEMBERS_FILE_NAME,
        member_field(tree_child(root, "postgresql"), "data_dir"));
    return file_exists(path);
}

/* The settings may have changed since the first run, but not in what the command line asks for. */
static enum status keep_first(
    struct ctl *ctl, const struct choice *choice, const struct node *planned, struct err *err)
{
    const char *const asked[] = {
        "scope",
        "name",
        "site",
        "raft.self_addr",
        has_planned_partners(choice->earlier, planned) ? NULL : "raft.partner_addrs",
        "vip",
        ("bootstrap." SETUP_METHOD ".source"),
        choice->mode != NULL ? "bootstrap.dcs.synchronous_mode" : NULL,
        choice->ttl != NULL ? "bootstrap.dcs.ttl" : NULL,
        choice->major != NULL || choice->bin_dir != NULL ? "postgresql.bin_dir" : NULL,
        choice->data_dir != NULL ? "postgresql.data_dir" : NULL,
        choice->port != NULL ? "postgresql.connect_address" : NULL,
        "pgbouncer.databases_file",
        "bootstrap.dcs.auto_backup.directory",
    };
    const struct node *root = choice->earlier;

    for (size_t i = 0; i < ARRAY_SIZE(asked); i++) {
        const struct node *wanted = asked[i] == NULL ? NULL : tree_get(planned, asked[i]);
        const struct node *found = wanted == NULL ? NULL : tree_get(root, asked[i]);

        if (wanted != NULL && (found == NULL || !tree_equal(wanted, found))) {
            return ERR(
                err, REFUSED,
                "\"%s\" already exists and was not changed: its %s differs from what this command "
                "requests. To reset this machine, run: sudo " CTL_NAME " setup --undo",
                settle_path(ctl), asked[i]);
        }
    }
    return settle_check_free(ctl, root, err) == STATUS_OK ? settle_equip(root, err) : err->status;
}

static int write_settings(void *argument)
{
    struct setup *job = argument;
    struct ctl *ctl = job->ctl;
    struct err err;

    if (job->choice.earlier != NULL) {
        return keep_first(ctl, &job->choice, job->root, &err) == STATUS_OK ? CTL_OK
                                                                           : ctl_fail(&err);
    }
    if (source_is_due(job)) {
        return source_bring(job);
    }
    if (job->choice.standby_of != NULL && standby_accept(job) != CTL_OK) {
        return CTL_FAILED;
    }
    return settle_write(
               ctl, job->root, NULL, job->choice.from_server ? SETTLE_BESIDE : SETTLE_ALONE,
               &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

/* Beside the settings, and not where the programs look for them: there may be others already. */
static enum status write_beside(
    const struct ctl *ctl, const char *name, const char *where, struct text *text, struct err *err)
{
    char beside[PLACE_PATH_SIZE];
    struct place_user user;
    enum status status = place_find_user(&user, err);

    settle_path_beside(ctl, name, beside);
    if (status == STATUS_OK) {
        status = place_file(beside, text->data, &user, NULL, err);
    }
    if (status == STATUS_OK) {
        (void)printf("Configuration for %s: %s.\n", where, beside);
    } else if (status == STATUS_REFUSED) {
        (void)printf("%s.\n", err->text); /* It does not matter to the cluster. */
        status = STATUS_OK;
    }
    text_init(text, text->data, text->size);
    return status;
}

/* The file tells, because a backup, another site or an earlier run may have chosen these. */
static enum status recall_port_and_tls(struct setup *job, struct err *err)
{
    struct tree *tree = &job->ctl->tree;
    struct node *root = NULL;

    if (settle_read_own(job->ctl, &root, err) != STATUS_OK) {
        return err->status;
    }
    job->plan.port =
        nodes_port(member_field(tree_get(root, "postgresql"), "listen"), job->plan.port);
    job->plan.tls = tree_get(root, "tls");
    /* The authority has not signed the certificate that these parameters name. */
    if (job->plan.tls != NULL &&
        (conf_tls_own_parameter(tree_get(root, "postgresql")) != NULL ||
         conf_tls_own_parameter(tree_get(root, "bootstrap.dcs.postgresql")) != NULL)) {
        tree_put_path(tree, root, "tls.verify", tree_scalar(tree, NODE_BOOL, "false"));
    }
    return STATUS_OK;
}

static void advise_pgbouncer(void)
{
    const struct layout *layout = layout_find("");

    (void)printf("With PgBouncer 1.24 or later, run `sudo " CTL_NAME
                 " pgbouncer enable` on each node instead.\n"
                 "With an older version and this file, prepared statements fail after their "
                 "transaction ends,\n"
                 "so disable them in each driver. JDBC and psycopg 3 use them by default.\n");
    if (layout != NULL && !text_equal(layout->pgbouncer_user, LAYOUT_USER)) {
        (void)printf(
            "With that file, PgBouncer must run as " LAYOUT_USER
            " instead of its package's user %s,\n"
            "because it reads a file that the daemon writes. See docs/pgbouncer.md for the "
            "steps.\n",
            layout->pgbouncer_user);
    }
}

static int write_proxies(void *argument)
{
    static const char clients[] = "your client machines";
    struct setup *job = argument;
    struct ctl *ctl = job->ctl;
    const struct plan *plan = &job->plan;
    struct err err;
    char interface[32];
    enum status status;

    if (recall_port_and_tls(job, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    job->plan.has_proxy_machines = job->choice.proxy_vip != NULL;
    proxies_add_haproxy(plan, &ctl->text);
    status = write_beside(ctl, PROXIES_HAPROXY_FILE, clients, &ctl->text, &err);
    if (status == STATUS_OK) {
        proxies_add_pgbouncer(plan, &ctl->text);
        status = write_beside(
            ctl, PROXIES_PGBOUNCER_FILE,
            plan->has_pgbouncers ? LAYOUT_PGBOUNCER_DIR " on each node" : clients, &ctl->text,
            &err);
    }
    if (status == STATUS_OK && plan->has_pgbouncers) {
        advise_pgbouncer();
    }
    if (status == STATUS_OK && job->choice.proxy_vip != NULL) {
        place_interface_of(plan->nodes[plan->self].address, interface, sizeof interface);
        proxies_add_keepalived(job->choice.proxy_vip, interface, &ctl->text);
        status = write_beside(ctl, PROXIES_KEEPALIVED_FILE, clients, &ctl->text, &err);
    }
    return status == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

/* The file tells, because a backup may have brought a ttl. */
static void advise_ttl(struct ctl *ctl)
{
    const char *const detect[] = {"systemd-detect-virt", "--vm", NULL};
    struct node *root = NULL;
    char kind[64];
    struct err unknown;

    if (settle_read_own(ctl, &root, &unknown) == STATUS_OK &&
        tree_get(root, "bootstrap.dcs.ttl") == NULL &&
        run_program(detect, kind, sizeof kind) == 0) {
        (void)printf("This is a virtual machine. With the default ttl of 2, a stall of 0.6 s "
                     "can cause a failover.\n"
                     "Set ttl to 5, or to 10 with live migration: sudo " CTL_NAME
                     " edit-config -s ttl=5\n");
    }
}

/* The file tells, because a backup may have brought a mode and a count. */
static enum status tell_of_losses(const struct setup *job, struct err *err)
{
    static struct conf_dynamic dynamic; /* It is large. */
    const unsigned losses = plan_losses(&job->plan);
    const char *cost = plan_cost_of_losses(&job->plan);
    struct node *root = NULL;
    struct problems problems; /* The settings were checked when they were written. */

    if (settle_read_own(job->ctl, &root, err) != STATUS_OK) {
        return err->status;
    }
    problems_init(&problems);
    conf_dynamic_read(&dynamic, &job->ctl->tree, tree_get(root, "bootstrap.dcs"), &problems);
    if (dynamic.synchronous_mode == CONF_SYNC_OFF) {
        return STATUS_OK;
    }
    if (dynamic.synchronous_node_count >= losses) {
        (void)printf(
            "Commits will wait for %d replicas (synchronous_node_count), so any %u nodes may be "
            "lost at once.\n",
            (int)dynamic.synchronous_node_count, losses);
        return STATUS_OK;
    }
    (void)printf(
        "If %u nodes are lost at once, automatic failover may not be possible. To allow it, make "
        "commits wait for %u replicas:\n"
        "\n"
        "    sudo " CTL_NAME " edit-config -s synchronous_node_count=%u\n"
        "\n",
        losses, losses, losses);
    if (cost != NULL) {
        (void)printf("This value was not set automatically, because %s.\n", cost);
    }
    return STATUS_OK;
}

static int start(void *argument)
{
    const struct setup *job = argument;
    const bool is_again = job->choice.earlier != NULL;
    struct err err;

    (void)printf(
        "%s is%s configured in %s.\n", job->plan.nodes[job->plan.self].name,
        is_again ? " already" : "", settle_path(job->ctl));
    if (!is_again) {
        version_tell(&job->choice, &job->plan);
    }
    if (!is_again && plan_waits_across_sites(&job->plan)) {
        (void)printf(
            "Commits will wait for a replica at another site, so they survive the loss of a site.\n"
            "If no such replica is available, they wait for a local one instead\n"
            "(synchronous_cross_site: prefer_remote).\n");
    }
    if (!is_again && plan_losses(&job->plan) > 1 && tell_of_losses(job, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (!is_again && job->plan.node_count > 1) {
        advise_ttl(job->ctl);
    }
    return job->choice.from_server ? CTL_OK : settle_start(job->ctl);
}

static int invite_others(void *argument)
{
    struct setup *job = argument;
    struct plan_node others[PLAN_NODES_MAX];
    uint32_t count = 0;

    for (uint32_t i = 0; i < job->plan.node_count; i++) {
        if (i != job->plan.self && !(job->choice.from_server && job->choice.earlier != NULL &&
                                     server_has_joined(&job->plan, i))) {
            others[count++] = job->plan.nodes[i];
        }
    }
    if (count > 0 &&
        invite(job->ctl, &job->meeting, others, count, job->choice.earlier != NULL) != CTL_OK) {
        return CTL_FAILED;
    }
    return job->choice.from_server ? server_start_cluster(job) : CTL_OK;
}

static enum status survey_planned(const struct setup *job, struct survey *survey, struct err *err)
{
    enum status status = tuner_survey(job->ctl, NULL, survey, err);

    for (uint32_t i = 0; i < job->plan.node_count && status == STATUS_OK; i++) {
        if (member_find(survey->cluster, job->plan.nodes[i].name) == NULL) {
            status = ERR(err, NOT_FOUND, "%s is not a member yet", job->plan.nodes[i].name);
        }
    }
    /* A new cluster gets its configuration with its first primary. */
    return status == STATUS_OK && member_find_leader(survey->cluster) == NULL
               ? ERR(err, NOT_FOUND, "the cluster has no primary yet")
               : status;
}

/* A daemon that does not come is no failure, because `tune` can do this later. */
static int tune(void *argument)
{
    const struct setup *job = argument;
    struct ctl *ctl = job->ctl;
    struct survey survey;
    struct await await;
    struct err err;

    if (!job->choice.tunes) {
        return CTL_OK;
    }
    if (ctl_configure(ctl, settle_path(ctl), NULL, false, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    await = await_begin(ctl, SIZES_MS, POLL_MS);
    while (survey_planned(job, &survey, &err) != STATUS_OK) {
        await_tell(&await, "Waiting for the nodes to report their CPUs and memory: %s.", err.text);
        if (!await_more(&await)) {
            (void)printf(
                "Could not compare the CPUs and memory of the nodes: %s.\n"
                "When all nodes are running, tune the cluster for the smallest one: sudo " CTL_NAME
                " tune\n",
                err.text);
            return tuner_give_watchdog(ctl);
        }
    }
    survey.is_new = !job->choice.from_server;
    return tuner_apply(ctl, &survey, true) == CTL_OK ? tuner_give_watchdog(ctl) : CTL_FAILED;
}

static const struct operation_step table[] = {
    {"source",   choose_source,   NULL, OPERATION_CHECK, 0},
    {"plan",     make_plan,       NULL, OPERATION_CHECK, 0},
    {"machine",  check_machine,   NULL, OPERATION_CHECK, 0},
    {"backups",  prepare_backups, NULL, OPERATION_ASK,   0},
    {"settings", write_settings,  NULL, OPERATION_ASK,   0},
    {"proxies",  write_proxies,   NULL, OPERATION_ASK,   0},
    {"start",    start,           NULL, OPERATION_ASK,   0},
    {"invite",   invite_others,   NULL, OPERATION_ASK,   0},
    {"tune",     tune,            NULL, OPERATION_ASK,   0},
    {NULL,       NULL,            NULL, OPERATION_ASK,   0},
};

static const struct operation_step *steps(const void *job)
{
    (void)job;
    return table;
}

static const struct operation_kind kind = {.name = "setup", .steps = steps};

/* Why the options and the number of arguments do not fit together, or NULL. */
static const char *find_conflict(const struct choice *choice, bool undoes, int argument_count)
{
    const int sources =
        choice->from_server + (choice->standby_of != NULL) + (choice->from_backup != NULL);

    if (sources > 1) {
        return "specify only one of --from-server, --from-backup and --standby-of";
    }
    if (undoes) {
        return argument_count > 0 || choice->checks ? "--undo accepts neither arguments nor --check"
                                                    : NULL;
    }
    if (argument_count == 0 && !prompt_is_terminal()) {
        return "specify the nodes as arguments, or run the command in a terminal to be prompted";
    }
    if (sources == 0 && (choice->force || choice->checks)) {
        return "a new, empty cluster accepts neither --check nor --force";
    }
    return NULL;
}

int cmd_setup(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "setup [OPTION]... [NAME=ADDRESS[@SITE]]...";
    struct setup job = {.ctl = ctl, .choice.scope = "ha"};
    struct choice *choice = &job.choice;
    bool undoes = false;
    const struct options_spec specs[] = {
        OPTIONS_HEADING("For most clusters"),
        OPTION_VALUE(
            "vip", 0, &choice->vip, "ADDRESS/BITS", "a virtual IP (VIP) that follows the primary"),
        OPTION_FLAG(
            "tls", 0, &choice->has_tls,
            "clients must use TLS, and the nodes verify each other's certificates"),
        OPTION_VALUE(
            "backup", 0, &choice->backup, "DIR",
            "back up with pgBackRest to this directory, which all nodes share"),
        OPTION_FLAG(
            "tune", 0, &choice->tunes,
            "tune PostgreSQL for the smallest node, and use the watchdogs"),
        OPTIONS_HEADING("The cluster and its nodes"),
        OPTION_VALUE("cluster", 0, &choice->scope, "NAME", "the name of the cluster; default ha"),
        OPTION_VALUE(
            "mode", 0, &choice->mode, "quorum|async",
            "whether a commit waits for a replica; default quorum. async sets ttl "
            "to " PLAN_LONG_TTL),
        OPTION_VALUE(
            "ttl", 0, &choice->ttl, "SECONDS",
            "a lost primary is replaced within about this time; default 2, or " PLAN_LONG_TTL
            " with one node"),
        OPTION_LIST(
            "witness", 0, &choice->witnesses, "NAME",
            "a node that votes but does not run PostgreSQL"),
        OPTION_VALUE(
            "postgresql", 0, &choice->major, "VERSION",
            "a version such as 17; default the newest installed"),
        OPTION_VALUE(
            "bin-dir", 0, &choice->bin_dir, "DIR",
            "directory of the PostgreSQL binaries, if not from a Debian, PGDG or Red Hat package"),
        OPTION_VALUE("data-dir", 0, &choice->data_dir, "DIR", "the PostgreSQL data directory"),
        OPTION_VALUE(
            "port", 0, &choice->port, "NUMBER",
            "PostgreSQL's port; default 5432, or the old port with --lost"),
        OPTIONS_HEADING("For clients"),
        OPTION_FLAG(
            "pgbouncer", 0, &job.plan.has_pgbouncers,
            "use PgBouncer on each node, so clients wait during a planned change"),
        OPTION_VALUE(
            "proxy-vip", 0, &choice->proxy_vip, "ADDRESS/BITS",
            "a virtual IP for the HAProxy machines; writes keepalived.conf"),
        OPTION_LIST(
            "tls-name", 0, &choice->tls_names, "HOST",
            "like --tls, and add this name or address to the certificates"),
        OPTIONS_HEADING("Start from existing data"),
        OPTION_FLAG(
            "from-server", 0, &choice->from_server,
            "use the server running here; optionally specify its data directory"),
        OPTION_VALUE(
            "standby-of", 0, &choice->standby_of, "ADDRESS",
            "follow the cluster whose node is running `invite-cluster`"),
        OPTION_VALUE(
            "from-backup", 0, &choice->from_backup, "DIR",
            "restore from these backups, or from those configured in pgbackrest.conf"),
        OPTION_FLAG(
            "lost", 0, &choice->is_lost,
            "with --from-backup: the old cluster is lost, so take over its stanza"),
        OPTION_FLAG(
            "copy", 0, &choice->is_copy,
            "with --from-backup: the old cluster still runs, so only read its stanza"),
        OPTION_VALUE(
            "stanza", 0, &choice->stanza, "NAME",
            "stanza of the backups; default the cluster name"),
        OPTION_VALUE("to", 0, &choice->to, "TIME", "recover to this time or LSN; default latest"),
        OPTION_VALUE("timeline", 0, &choice->timeline, "NUMBER", "recover along this timeline"),
        OPTION_VALUE(
            "superuser", 0, &choice->superuser, "ROLE",
            "a superuser in the backup; default postgres"),
        OPTION_FLAG(
            "check", 0, &choice->checks, "with existing data: only check, and change nothing"),
        OPTIONS_HEADING("For scripts, and to start over"),
        MEETING_OPTION(&job.meeting),
        OPTION_FLAG(
            "undo", 0, &undoes,
            "stop this node and move its files aside, so that you can start over"),
        OPTION_FLAG(
            "force", 0, &choice->force, "with --undo, --lost or --from-server: do not prompt"),
    };
    struct operation operation;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    const char *conflict = find_conflict(choice, undoes, call.count);

    if (!call.ok || conflict != NULL) {
        return ctl_call_refuse(&call, usage, conflict);
    }
    if (source_recall(&job) != CTL_OK) {
        return CTL_FAILED;
    }
    if (undoes) {
        return job.source.is_recalled ? source_undo(&job) : server_undo(ctl, choice->force);
    }
    if (call.count == 0 && !choice_ask(ctl, choice, &job.plan)) {
        return CTL_FAILED;
    }
    for (int i = 0; i < call.count && choice->from_server; i++) {
        choice->data_dir = call.words[i][0] == '/' ? call.words[i] : choice->data_dir;
    }
    choice->nodes = call.words;
    operation_init(&operation, &kind, ctl, NULL, &job);
    if (!choice->checks) {
        return operation_begin(&operation);
    }
    if (operation_check(&operation) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf("No problems were found so far, and nothing was changed.\n");
    return CTL_OK;
}
