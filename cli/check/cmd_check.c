/*
 * The command check: asks every node that can be found, looks at this machine if the settings are
 * those of a node, and prints a line for each thing. check_*.c judge what is found.
 */
#include <stdlib.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "cli/call.h"
#include "cli/check/check_cluster.h"
#include "cli/check/check_machine.h"
#include "cli/check/here_apt_sys.h"
#include "cli/check/here_firewall_sys.h"
#include "cli/check/here_pgbouncer_sys.h"
#include "cli/check/here_postgres_sys.h"
#include "cli/check/here_sys.h"
#include "cli/cmd.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/installed_sys.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/rivals_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/samenet_sys.h"
#include "cli/member.h"
#include "cli/options_sys.h"
#include "cli/output/colour_sys.h"
#include "cli/output/show.h"
#include "cli/pitr/fit_sys.h"
#include "cli/pitr/repository/repository_sys.h"
#include "cli/told_findings.h"
#include "conf/hba.h"
#include "conf/load_sys.h"
#include "daemon/certificates.h"
#include "findings/collect/machine_sys.h"
#include "pgctl/os/programs_sys.h"

#define PROXY_FILE       "/etc/haproxy/haproxy.cfg"
#define PROXY_FILE_BYTES ((size_t)1 << 20)

struct look {
    struct ctl *ctl;
    struct check check;
    struct check_member members[NODES_MAX];
    char bases[NODES_MAX][NODES_URL_SIZE]; /* Where each of them has answered. */
    uint32_t member_count;
    struct node *config; /* The answer to GET /config, or NULL. */
    struct firewall_asker asker;
};

/* --- The nodes. Each tells what only it knows. --- */

/* One node may have several addresses: its own, and localhost. */
static bool is_known(const struct look *look, const struct node *state)
{
    const char *node = member_field(state, "node");

    for (uint32_t i = 0; i < look->member_count; i++) {
        if (text_equal(member_field(look->members[i].state, "node"), node)) {
            return true;
        }
    }
    return false;
}

/* False if it does not answer. */
static bool ask(struct look *look, const char *base, struct check_member *member)
{
    const uint64_t start_ms = clock_boot_ms();
    struct node *state = NULL;
    struct err err;

    if (ctl_get_at(look->ctl, base, "/state", &state, NULL, &err) != STATUS_OK) {
        text_copy_cut(member->why, sizeof member->why, err.text);
        return false;
    }
    member->took_ms = clock_boot_ms() - start_ms;
    member->here_wall_ms = clock_wall_ms();
    member->state = state;
    member->name = member_field(state, "name");
    text_copy_cut(look->bases[member - look->members], NODES_URL_SIZE, base);
    member->primary_code = ctl_health(look->ctl, base, "/primary");
    member->replica_code = ctl_health(look->ctl, base, "/replica");
    return true;
}

static void ask_members(struct look *look, const struct node *cluster)
{
    const struct node *members = tree_child(cluster, "members");
    const struct node *entry = members == NULL ? NULL : members->first;

    for (; entry != NULL && look->member_count < NODES_MAX; entry = entry->next) {
        struct check_member *member = &look->members[look->member_count++];
        char base[NODES_URL_SIZE];

        *member = (struct check_member){.name = member_field(entry, "name"), .entry = entry};
        if (nodes_base(member_field(entry, "api_url"), "http", "8008", base)) {
            (void)ask(look, base, member);
        }
    }
}

static bool is_member_url(const struct node *cluster, const char *url)
{
    const struct node *entry = member_first(cluster, "members");
    char base[NODES_URL_SIZE];

    while (entry != NULL && !(nodes_base(member_field(entry, "api_url"), "http", "8008", base) &&
                              text_equal(base, url))) {
        entry = entry->next;
    }
    return entry != NULL;
}

/* Nodes that the settings name and the cluster does not have: they wait, or were refused. */
static void ask_strangers(struct look *look, const struct node *cluster)
{
    const struct nodes *nodes = &look->ctl->nodes;

    for (uint32_t i = 0; i < nodes->count && look->member_count < NODES_MAX; i++) {
        struct check_member *member = &look->members[look->member_count];

        *member = (struct check_member){.name = ""};
        if (!is_member_url(cluster, nodes->urls[i]) && ask(look, nodes->urls[i], member) &&
            !is_known(look, member->state)) {
            look->member_count++;
        }
    }
}

/* The nodes are asked one after the other, and the primary may change meanwhile. Two were primaries
 * at the same time only if the earlier one still is. */
static void ask_primaries_again(struct look *look)
{
    bool has_later = false;

    for (uint32_t i = look->member_count; i-- > 0;) {
        struct check_member *member = &look->members[i];

        if (member->primary_code == 200 && has_later) {
            member->primary_code = ctl_health(look->ctl, look->bases[i], "/primary");
        }
        has_later = has_later || member->primary_code == 200;
    }
}

/*
 * A node that the others refuse sees no cluster, and it may be the one that was asked first. So a
 * view with a primary counts, wherever it comes from.
 */
static const struct node *find_view(struct ctl *ctl, const struct node *first)
{
    for (uint32_t i = 0; i < ctl->nodes.count && member_find_leader(first) == NULL; i++) {
        struct node *other = NULL;
        struct err err;

        if (ctl_get_at(ctl, ctl->nodes.urls[i], "/cluster", &other, NULL, &err) == STATUS_OK &&
            member_find_leader(other) != NULL) {
            return other;
        }
    }
    return first;
}

/* Many clusters have an HAProxy on each node. */
static void look_at_proxy(struct look *look, const struct node *cluster)
{
    char *text = NULL;
    struct err err;

    if (file_read_alloc(PROXY_FILE, PROXY_FILE_BYTES, &text, NULL, &err) == STATUS_OK) {
        check_proxy_file(&look->check, cluster, text);
        free(text);
    }
}

/* An older version has taken them, and the daemons bear them. A new cluster would refuse them. */
static void tell_stored_mistakes(struct look *look, const struct node *config)
{
    struct problems problems;

    problems_init(&problems);
    if (conf_dynamic_validate(&look->ctl->tree, config, NULL, &problems)) {
        return;
    }
    for (uint32_t i = 0; i < problems.count; i++) {
        if (problems.items[i].is_error) {
            check_find(
                &look->check, "settings", "", FINDING_STORED_SETTING_INVALID,
                problems.items[i].text);
        }
    }
}

/* `node_count` is how many nodes the settings name; 0: they do not say. */
static void look_at_cluster(struct look *look, const char *name, uint32_t node_count, bool is_new)
{
    struct node *cluster = NULL;
    struct err err;

    if (ctl_cluster(look->ctl, name, &cluster, &err) == STATUS_OK) {
        const struct node *view = find_view(look->ctl, cluster);

        ask_members(look, view);
        ask_strangers(look, view);
        ask_primaries_again(look);
        check_cluster(
            &look->check, view, look->members, look->member_count, node_count,
            look->ctl->settings.own_name);
        if (ctl_get(look->ctl, "/config", &look->config, NULL, &err) == STATUS_OK) {
            check_synchronous(&look->check, view, look->config, look->members, look->member_count);
            check_suspension(&look->check, look->config, look->members, look->member_count);
            check_archive(&look->check, look->config);
            tell_stored_mistakes(look, look->config);
        }
        look_at_proxy(look, view);
    } else if (is_new && cluster == NULL) {
        check_ok(&look->check, "cluster", "", "no daemon is responding yet");
    } else if (cluster != NULL) {
        check_find(&look->check, "cluster", "", FINDING_SCOPE_DIFFERS, err.text);
    } else if (look->ctl->client != NULL && client_lacks_tls(look->ctl->client)) {
        check_find(
            &look->check, "cluster", "", FINDING_NO_NODE_ANSWERS, err.text,
            "that daemon is running: save the output of `pgbatonctl tls authority` on a node as "
            "ca.crt, and run `pgbatonctl -d https://HOST --cacert ca.crt check`");
    } else {
        check_find(
            &look->check, "cluster", "", FINDING_NO_NODE_ANSWERS, err.text,
            "start the daemons: `systemctl start pgbaton` on each node");
    }
}

/* --- This machine, if the settings are those of a node. --- */

static void tell_problems(struct check *check, const struct problems *problems, bool is_fatal)
{
    for (uint32_t i = 0; i < problems->count; i++) {
        const bool is_wrong = problems->items[i].is_error || problems->items[i].is_mistake;

        check_find(
            check, "settings", "",
            is_wrong && is_fatal ? FINDING_SETTING_INVALID : FINDING_SETTING_DOUBTFUL,
            problems->items[i].text);
    }
}

/* A short file for the command line, on the machine of somebody who looks after a cluster, has
 * nothing of a node in it. */
static bool is_of_node(const struct conf *conf)
{
    return conf->name != NULL || conf->raft.self_addr.host[0] != '\0' ||
           tree_get(conf->root, "postgresql") != NULL;
}

/* What a daemon that runs has already shown, or tells itself, is not looked at. */
static void look_before_start(struct check *check, struct conf_file *file)
{
    const struct conf *conf = &file->conf;
    struct here *here = calloc(1, sizeof *here);
    struct conf_postgresql postgresql;
    struct machine_places places;
    struct problems problems;
    struct machine machine;

    ASSERT(here != NULL);
    /* Those of a new cluster. Their problems were told with the others. */
    problems_init(&problems);
    conf_postgresql_read(
        &postgresql, &file->tree, conf, tree_get(conf->root, "bootstrap.dcs.postgresql"),
        &problems);
    here_look(conf, &postgresql, here);
    check_here(check, here);
    free(here);
    machine_find_places(conf, &postgresql, "", &places);
    machine_look(&places, &machine);
    check_machine(check, "", &machine, clock_wall_ms());
}

static void look_at_own_name(struct look *look, const struct conf *conf)
{
    const struct conf_address *own = &conf->raft.self_addr;
    char address[CONF_ADDRESS_TEXT_SIZE];

    /* As the nodes tell theirs. */
    text_print(address, sizeof address, "%s:%u", own->host, (unsigned)own->port);
    if (conf->name != NULL) {
        check_own_name(&look->check, conf->name, address, look->members, look->member_count);
    }
}

/* False if it was slow. Then no second one is tried at this server. */
static bool try_login(
    struct check *check, const struct conf *conf, const struct here_server *server,
    const char *member, bool replicates)
{
    const struct conf_postgresql *postgresql = &conf->postgresql;
    const struct conf_user *user = replicates ? &postgresql->replication : &postgresql->rewind_user;
    struct here_login login = {
        .member = member,
        .user = user->username,
        .from = postgresql->connect_address.host,
        .replicates = replicates,
        .has_lines = hba_lines(postgresql) != NULL,
    };

    /* Without a password the settings leave it to other means, which are not ours. */
    if (user->username != NULL && user->password != NULL) {
        here_try_login(conf, server, &login);
        check_login(check, &login);
    }
    return login.took_ms < HERE_LOGIN_MS;
}

/*
 * The members as the daemon of this node sees them; NULL if it does not run. Passwords are sent to
 * no other ones: where a daemon is down, any user of its machine may answer in its place, and name
 * his own server.
 */
static const struct node *find_trusted_view(struct ctl *ctl, const struct conf *conf)
{
    char address[CONF_ADDRESS_TEXT_SIZE];
    char base[NODES_URL_SIZE];
    struct node *cluster = NULL;
    struct err err;

    value_print_address(&conf->restapi.connect_address, address);
    return conf->raft.data_dir != NULL && this_node_runs(conf->raft.data_dir) &&
                   nodes_base(
                       address, conf->restapi.certfile != NULL ? "https" : "http", "8008", base) &&
                   ctl_get_at(ctl, base, "/cluster", &cluster, NULL, &err) == STATUS_OK
               ? cluster
               : NULL;
}

/* A server runs without some of its programs, and Red Hat has one of them in another package. */
static void look_for_missing_program(const struct this_node_programs *programs, struct check *check)
{
    uint32_t major = 0;
    const struct layout *layout = layout_of_programs(programs->dir, &major);
    char bytes[2 * LAYOUT_TEXT_SIZE];
    struct text command;

    if (programs->dir[0] != '\0' && programs->missing[0] != '\0') {
        text_init(&command, bytes, sizeof bytes);
        text_add(&command, "install it");
        installed_add_command(layout, major, &command);
        check_find(
            check, "PostgreSQL", "", FINDING_POSTGRESQL_INCOMPLETE, programs->missing, bytes);
    }
}

static bool has_low_disk(const struct look *look)
{
    bool is_low = false;

    for (uint32_t i = 0; i < look->member_count; i++) {
        const struct node *state = look->members[i].state;
        struct machine machine;

        check_read_machine(state == NULL ? NULL : tree_child(state, "machine"), &machine);
        for (uint32_t k = 0; k < machine.disk_count; k++) {
            is_low |= machine_judge_disk(&machine.disks[k]) != MACHINE_ROOM_ENOUGH;
        }
    }
    return is_low;
}

/* A replica proves only that it can follow the present primary. */
static void ask_server(
    struct check *check, const struct conf *conf, const struct node *view,
    const struct check_member *member, bool names_tables)
{
    const struct node *postgresql = tree_child(member->state, "postgresql");
    const struct node *entry = member_find(view, member->name);
    const struct here_server server = {
        .host = member_field(entry, "host"),
        .port = member_field(entry, "port"),
        .major = (uint32_t)member_number(postgresql, "server_version") / 10000,
    };

    if (entry == NULL || text_equal(member_field(entry, "state"), "unknown") ||
        !member_flag(postgresql, "answers")) {
        return;
    }
    if (text_equal(member->name, conf->name)) {
        struct this_node_programs programs;

        this_node_look_at_programs(&conf->postgresql, server.major, &programs);
        check_installed(
            check, programs.version, member_number(postgresql, "server_version"), conf->scope);
        look_for_missing_program(&programs, check);
        here_ask_apt(&programs, check);
    } else if (try_login(check, conf, &server, member->name, true)) {
        (void)try_login(check, conf, &server, member->name, false);
    }
    if (member_is_leader(entry) && conf->postgresql.superuser.password != NULL) {
        here_ask_databases(conf, &server, member->name, check);
        if (names_tables) {
            here_ask_tables(conf, &server, member->name, check);
        }
    }
}

/* A member must run even with settings with which no new cluster would be made. */
static void check_settings(
    struct check *check, struct conf_file *file, const char *path, bool is_new)
{
    struct conf_file judged;
    struct problems problems;

    problems_init(&problems);
    if (conf_load(
            &judged, path, this_node_environment(), is_new ? CONF_CHECK_STRICT : CONF_CHECK_START,
            &problems) == STATUS_OK) {
        certificates_check(&judged.conf, &problems);
        programs_check(&judged.conf, &problems);
        conf_unload(&judged);
    }
    tell_problems(check, &problems, true);
    if (!is_new) {
        problems_init(&problems);
        conf_check_new(&file->conf, &file->tree, &problems);
        tell_problems(check, &problems, false);
    }
    if (check_worst(check) == CHECK_OK) {
        check_ok(
            check, "settings", "", "%s",
            path == NULL ? "read from environment variables, without a file" : path);
    }
}

/* False if the settings cannot be read, or are not those of a node. */
static bool load(struct check *check, struct conf_file *file, const char *path)
{
    struct problems problems;

    problems_init(&problems);
    if (conf_load(file, path, this_node_environment(), CONF_CHECK_CTL, &problems) != STATUS_OK) {
        tell_problems(check, &problems, true);
        return false;
    }
    if (!is_of_node(&file->conf)) {
        problems_init(&problems);
        certificates_check_ctl(&file->conf, &problems);
        tell_problems(check, &problems, false);
        conf_unload(file);
        return false;
    }
    return true;
}

static void look_at_restore(struct look *look, const struct conf *conf)
{
    char data[DIRS_PATH_SIZE];
    struct err err;

    if (conf->witness || conf->postgresql.data_dir == NULL ||
        tree_get(look->config, "auto_backup.stanza") == NULL) {
        return;
    }
    dirs_resolve(conf->postgresql.data_dir, data);
    if (file_exists(DIRS_PATH("%s/PG_VERSION", data)) && fit_foresee(data, &err) != STATUS_OK) {
        check_find(&look->check, "backups", conf->name, FINDING_RESTORE_WOULD_REFUSE, err.text);
    }
}

static void look_at_repository(struct look *look, const struct conf *conf)
{
    const struct repository repository = {
        .backup.stanza = node_text(tree_get(look->config, "auto_backup.stanza")),
        .environment = conf->postgresql.environment};

    if (repository.backup.stanza != NULL && !conf->witness &&
        repository_ignores_passphrase(&repository)) {
        check_find(&look->check, "backups", conf->name, FINDING_BACKUP_NOT_ENCRYPTED);
    }
}

/* With the cluster's TLS, only a server that was verified gets a password. */
static void take_logins_in_effect(struct conf_file *file, const struct node *config)
{
    struct this_node node = {.file = *file};

    this_node_apply(&node, config);
    file->tree = node.file.tree;
    file->conf.postgresql.superuser = node.postgresql.superuser;
    file->conf.postgresql.replication = node.postgresql.replication;
    file->conf.postgresql.rewind_user = node.postgresql.rewind_user;
}

static void look_at_other_site(struct look *look, struct conf_file *file, const struct node *view)
{
    struct this_node node = {.file = *file};
    struct finding finding;

    if (view == NULL || tree_get(look->config, "standby_cluster") == NULL) {
        return;
    }
    this_node_apply(&node, look->config);
    file->tree = node.file.tree;
    if (samenet_has_moved(
            hba_lines(&node.postgresql), node.dynamic.standby_cluster.host, view, &finding)) {
        check_add_told(&look->check, "pg_hba", "", &finding);
    }
}

/* On Debian one server may have an enabled service of its own, while the common one is disabled. */
static void look_at_services(struct look *look, const struct conf *conf)
{
    char service[LAYOUT_TEXT_SIZE];
    const bool is_enabled =
        installed_find_service("enabled", service) ||
        (!conf->witness && rivals_find(&look->ctl->tree, conf->postgresql.listen.port, service));

    check_services(&look->check, here_service("pgbaton"), is_enabled ? service : NULL);
}

static void look_at_all(struct look *look, const char *name)
{
    const char *path = look->ctl->settings.path;
    struct conf_file file;
    bool is_new = false;
    uint32_t node_count = 0;
    bool has_settings;

    if (path != NULL) {
        run_become_owner(path);
    }
    has_settings = load(&look->check, &file, path);
    if (has_settings) {
        const char *store_dir = file.conf.raft.data_dir;

        is_new = store_dir == NULL || !this_node_was_member(store_dir);
        node_count = file.conf.raft.partner_addrs.count + 1;
        check_settings(&look->check, &file, path, is_new);
        if (store_dir == NULL || !this_node_runs(store_dir)) {
            look_before_start(&look->check, &file);
        }
        look_at_services(look, &file.conf);
        here_ask_pgbouncers(&file.conf.pgbouncer, &look->check);
    }
    if (look->ctl->client != NULL) {
        look_at_cluster(look, name, node_count, is_new);
    }
    if (has_settings) {
        const struct node *view = file.conf.witness || look->member_count == 0
                                      ? NULL
                                      : find_trusted_view(look->ctl, &file.conf);

        here_look_at_pools(&file.conf, look->config, look->member_count, &look->check);
        here_look_at_firewall(
            &look->asker, &file.conf, look->members, look->member_count, &look->check);
        look_at_own_name(look, &file.conf);
        look_at_restore(look, &file.conf);
        look_at_repository(look, &file.conf);
        look_at_other_site(look, &file, view);
        take_logins_in_effect(&file, look->config);
        for (uint32_t i = 0; i < look->member_count && view != NULL; i++) {
            ask_server(&look->check, &file.conf, view, &look->members[i], has_low_disk(look));
        }
        conf_unload(&file);
    }
}

/* Where the API has no login, as after `setup`, a node answers only on its own machine. NULL if it
 * tells nothing. */
static const struct node *ask_details(struct look *look, const char *name, const char *base)
{
    struct node *root = NULL;
    bool is_forbidden = false;
    struct err err;

    if (ctl_get_guarded(look->ctl, base, "/findings", &root, &is_forbidden, &err) == STATUS_OK) {
        return root;
    }
    if (is_forbidden && !text_equal(name, look->ctl->settings.own_name)) {
        check_ok(
            &look->check, "detail", name,
            "to see its details, run `sudo " CTL_NAME " check --details` on %s", name);
    } else {
        (void)ctl_error("could not get details from %s: %s", name, err.text);
    }
    return NULL;
}

/* Each node tells only the details of its own findings. */
static void add_details(struct look *look)
{
    for (uint32_t i = 0; i < look->member_count; i++) {
        const char *name = look->members[i].name;
        const struct node *root =
            look->members[i].state == NULL ? NULL : ask_details(look, name, look->bases[i]);

        for (const struct node *at = NULL; (at = told_next(root, name, at)) != NULL;) {
            if (tree_child(at, "detail") != NULL) {
                check_ok(
                    &look->check, "detail", name, "%s: %s", member_field(at, "code"),
                    member_field(at, "detail"));
            }
        }
    }
}

static int print(struct look *look, enum rows_form form, bool is_short)
{
    struct rows_layout layout;

    if (look->check.rows == NULL || tree_full(&look->ctl->tree)) {
        return ctl_error("out of memory");
    }
    if (form == ROWS_PRETTY) {
        look->check.has_colours = colour_is_wanted();
        check_print(&look->check, is_short, &look->ctl->text);
        return ctl_print(look->ctl);
    }
    check_layout(&layout);
    return show_rows(look->ctl, look->check.rows, &layout, form);
}

int check_report(
    struct ctl *ctl, const char *name, enum rows_form form, bool is_short, bool has_details)
{
    struct look *look = calloc(1, sizeof *look);
    int status;

    if (look == NULL) {
        return ctl_error("out of memory");
    }
    look->ctl = ctl;
    check_init(&look->check, &ctl->tree);
    look->check.in_container = here_is_container();
    firewall_begin_asker(&look->asker);
    look_at_all(look, name);
    firewall_end_asker(&look->asker);
    if (has_details) {
        add_details(look);
    }
    check_accept(&look->check, look->config);
    status = print(look, form, is_short) == CTL_OK ? (int)check_worst(&look->check) : CHECK_WRONG;
    free(look);
    return status;
}

int cmd_check(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "check [OPTION]... [CLUSTER]";
    enum rows_form form = ROWS_PRETTY;
    const char *format = "pretty";
    bool is_short = false;
    bool has_details = false;
    const struct options_spec specs[] = {
        OPTION_FLAG("quiet", 'q', &is_short, "omit notes and checks that passed"),
        OPTION_FLAG(
            "details", 0, &has_details,
            "include raw program messages, which may contain your data"),
        OPTION_VALUE("format", 'f', &format, "pretty|tsv|json|yaml", "output format"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (!ctl_call_has(&call, 0, 1) || !show_form(format, &form)) {
        return ctl_call_usage(&call, usage);
    }
    return check_report(ctl, call.words[0], form, is_short, has_details);
}
