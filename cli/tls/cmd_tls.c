/*
 * The cluster's own authority: printing it, and giving it to a cluster that serves.
 *
 * A node may verify the others only when all of them have their certificates. So `tls enable` takes
 * two steps on each node: it adds the section with `verify: false`, and it removes that line when
 * it has seen the certificates of all members. After `setup` without --tls only the second step is
 * left.
 */
#include <stdio.h>
#include <string.h>

#include "base/authority_gnutls.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/kit/meet/meeting.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/operation_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/kit/settings_file_sys.h"
#include "cli/member.h"
#include "cli/provision/proxies.h"
#include "cli/provision/settle_node.h"
#include "cli/provision/tls.h"
#include "conf/tls.h"
#include "conf/tree_yaml.h"

#define POLL_MS  500
#define LOGIN_MS 3000
#define AGAIN    "Then run this command again"

struct enabling {
    struct ctl *ctl;
    struct operation operation;
    struct meeting meeting; /* Without `from` this node gives the authority to the others. */
    struct options_list names;
    bool force;
    struct conf_file file; /* The settings of this node, as they are now. */
    struct node *cluster;
};

/* --- Printing --- */

static int print_authority(struct ctl *ctl)
{
    static const char *const keys[] = {"tls.authority_secret", "tls.other_authority_secret"};
    struct node *root = NULL;
    struct err err;

    if (conf_gather(&ctl->tree, ctl->settings.path, this_node_environment(), &root, &err) !=
        STATUS_OK) {
        return ctl_fail(&err);
    }
    if (node_text(tree_get(root, keys[0])) == NULL) {
        return ctl_error("the settings have no tls.authority_secret that this user can read; run "
                         "this command with sudo on a node, or enable TLS with `" CTL_NAME
                         " tls enable`");
    }
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        const char *secret = node_text(tree_get(root, keys[i]));

        if (secret != NULL && authority_print(secret, &ctl->text, &err) != STATUS_OK) {
            return ctl_error("%s: %s", keys[i], err.text);
        }
    }
    return ctl_print(ctl);
}

static int print_new_secret(struct ctl *ctl)
{
    char secret[AUTHORITY_SECRET_SIZE];
    struct err err;

    if (authority_make_secret(secret, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    text_addf(&ctl->text, "%s\n", secret);
    return ctl_print(ctl);
}

/* --- What the members show --- */

/* OK if its API speaks HTTPS with a certificate of `authority_file`. NULL: any will do. */
static enum status try_https(const struct node *member, const char *authority_file, struct err *err)
{
    const struct client_settings settings = {
        .cacert = authority_file, .insecure = authority_file == NULL, .only_https = true};
    const struct client_request request = {
        .method = "GET", .url = member_field(member, "api_url"), .timeout_ms = CTL_QUERY_MS};
    struct client_answer answer = {0};
    struct client *client = NULL;
    enum status status = client_create(&settings, &client, err);

    if (status == STATUS_OK) {
        status = client_call(client, &request, &answer, err);
    }
    client_answer_deinit(&answer);
    client_destroy(client);
    return status;
}

/* As a replica logs in there. `sslmode` NULL: as the settings say. */
static bool can_log_in(
    const struct conf *conf, const struct node *member, const char *sslmode, struct err *err)
{
    struct conf_user user = conf->postgresql.replication;
    const struct server_login login = {
        .host = member_field(member, "host"),
        .port = member_field(member, "port"),
        .user = &user,
        .is_plain_user = true,
        .replicates = true,
    };

    if (sslmode != NULL) {
        user.sslmode = sslmode;
        user.sslrootcert = text_equal(sslmode, "require") ? NULL : conf->tls.authority_file;
    }
    return !conf->witness && !member_is_witness(member) &&
           server_try_login(&login, LOGIN_MS, err) == SQL_FAILURE_NONE;
}

/* OK if nothing that works now would fail when this node verifies the member. A PostgreSQL that is
 * down gets the certificate when its daemon starts it. */
static enum status try_member(const struct conf *conf, const struct node *member, struct err *err)
{
    struct err why;

    if (try_https(member, conf->tls.authority_file, err) != STATUS_OK) {
        return try_https(member, NULL, err) == STATUS_OK
                   ? ERR(err, REFUSED,
                         "its certificate is from another CA; on that node, remove the tls section "
                         "from the settings, and run `" CTL_NAME
                         " tls enable --from` with this node's address")
                   : ERR(err, IO,
                         "it does not respond over HTTPS yet; run `" CTL_NAME " tls enable` there");
    }
    return can_log_in(conf, member, "verify-full", &why) || !can_log_in(conf, member, NULL, err)
               ? STATUS_OK
               : ERR(err, REFUSED,
                     "a replica that verifies the certificate cannot connect to its PostgreSQL: %s",
                     why.text);
}

/* --- What speaks against it --- */

static enum status check_settings(struct enabling *enabling, struct err *err)
{
    const struct conf *conf = &enabling->file.conf;
    const char *own = conf_tls_own_parameter(tree_get(conf->root, "postgresql"));
    struct node *config = NULL;
    const enum status status = ctl_get(enabling->ctl, "/config", &config, NULL, err);
    const char *shared = conf_tls_own_parameter(tree_child(config, "postgresql"));

    if (status == STATUS_OK && (own != NULL || shared != NULL)) {
        return ERR(
            err, REFUSED,
            "the parameter %s is set in %s, so PostgreSQL would not use the new certificate. If "
            "you do not need the parameter, remove it. " AGAIN,
            own != NULL ? own : shared,
            own != NULL ? settle_path(enabling->ctl) : "the cluster's configuration (edit-config)");
    }
    return status == STATUS_OK ? cluster_check_free(config, NULL, err) : status;
}

/* No client can have verified such a certificate, because each node makes its own. */
static bool is_self_signed(const struct conf *conf, const struct node *member)
{
    const struct server_login login = {
        .host = member_field(member, "host"),
        .port = member_field(member, "port"),
        .user = &conf->postgresql.superuser,
    };
    struct query *query = NULL;
    struct err unknown; /* Then the user decides, with --force. */
    const bool is_ours =
        server_query(&login, "SHOW ssl_cert_file", &query, &unknown) == STATUS_OK &&
        text_ends_with(query_value(query, 0, 0), CONF_TLS_SELF_SIGNED_FILE);

    query_close(query);
    return is_ours;
}

/* Before there is a new authority. A daemon that ignores the section would be a primary that nobody
 * can follow. */
static enum status check_members(const struct enabling *enabling, struct err *err)
{
    for (const struct node *at = member_first(enabling->cluster, "members"); at != NULL;
         at = at->next) {
        const char *name = member_field(at, "name");
        char host[NODES_URL_SIZE];

        if (try_https(at, NULL, err) == STATUS_OK &&
            nodes_bare_host(member_field(at, "api_url"), host, sizeof host)) {
            return ERR(
                err, REFUSED,
                "%s already has a certificate, and a cluster has only one CA. Run `" CTL_NAME
                " tls enable` there, and on this node run: sudo " CTL_NAME " tls enable --from %s",
                name, host);
        }
        if (!enabling->force && can_log_in(&enabling->file.conf, at, "require", err) &&
            !is_self_signed(&enabling->file.conf, at)) {
            return ERR(
                err, REFUSED,
                "PostgreSQL on %s already has a certificate, and clients that verify it would "
                "reject the new one. If no client verifies it, as with Debian's snakeoil "
                "certificate, add --force",
                name);
        }
    }
    return cluster_check_heard(enabling->ctl, true, err);
}

/* --- The settings of this node --- */

static enum status write_settings(
    struct enabling *enabling, const struct settings_file *file, struct err *err)
{
    if (settings_file_write(settle_path(enabling->ctl), file, err) != STATUS_OK) {
        return err->status;
    }
    conf_unload(&enabling->file);
    return settings_file_load(settle_path(enabling->ctl), &enabling->file, err);
}

static enum status add_section(
    struct enabling *enabling, const struct node *section, struct err *err)
{
    struct tree *tree = &enabling->ctl->tree;
    struct settings_file file;

    if (settings_file_read(settle_path(enabling->ctl), tree, &file, err) != STATUS_OK ||
        operation_save(&enabling->operation, err) != STATUS_OK) {
        return err->status;
    }
    for (const struct node *at = section->first; at != NULL; at = at->next) {
        char path[TREE_PATH_MAX];

        text_print(path, sizeof path, "tls.%s", at->key);
        tree_put_path(tree, file.root, path, tree_copy(tree, at));
    }
    tree_put_path(tree, file.root, "tls.verify", tree_scalar(tree, NODE_BOOL, "false"));
    return write_settings(enabling, &file, err);
}

/* `setup`, `member add` and `upgrade` hand out other things at the same port. */
static enum status keep(void *owner, char *text, struct err *err)
{
    struct enabling *enabling = owner;
    struct node *root = NULL;

    if (!text_starts_with(text, "tls:\n")) {
        return ERR(err, REFUSED, "a command other than `tls enable` is waiting on that machine");
    }
    return tree_yaml_parse(&enabling->ctl->tree, text, strlen(text), NULL, &root, err) == STATUS_OK
               ? add_section(enabling, root->first, err)
               : err->status;
}

/* --- The steps --- */

static int look_around(void *argument)
{
    struct enabling *enabling = argument;
    const struct conf *conf = &enabling->file.conf;
    struct err err;

    if (conf->restapi.certfile != NULL) {
        return ctl_error(
            "restapi.certfile sets your own certificate on this node, and this command does not "
            "replace it; docs/certificates.md shows how to make the nodes verify it");
    }
    if (ctl_cluster(enabling->ctl, NULL, &enabling->cluster, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (member_find(enabling->cluster, conf->name) == NULL) {
        return ctl_error(
            "%s is not a member of the cluster yet; wait until `list` shows it", conf->name);
    }
    if (check_settings(enabling, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return CTL_OK;
}

/* The other nodes have the authority too, and would not come for the names. */
static int check_names(const struct enabling *enabling)
{
    const struct node *names = enabling->file.conf.tls.names;

    for (size_t i = 0; i < enabling->names.count; i++) {
        const struct node *at = names == NULL ? NULL : names->first;

        while (at != NULL && !text_equal(at->text, enabling->names.values[i])) {
            at = at->next;
        }
        if (at == NULL) {
            return ctl_error(
                "this node already has the CA, so --name cannot add %s. On each node, run "
                "`" CTL_NAME " settings set tls.names=NAME,NAME` with all names. " AGAIN,
                enabling->names.values[i]);
        }
    }
    return CTL_OK;
}

static int get_authority(void *argument)
{
    struct enabling *enabling = argument;
    struct node *section = NULL;
    struct err err;

    if (enabling->file.conf.tls.authority_secret != NULL) {
        return check_names(enabling);
    }
    if (enabling->meeting.from != NULL) {
        return meeting_come(&enabling->meeting, keep, enabling, &err) == STATUS_OK ? CTL_OK
                                                                                   : ctl_fail(&err);
    }
    if (tls_make_section(&enabling->ctl->tree, &enabling->names, "--name", &section, &err) !=
            STATUS_OK ||
        check_members(enabling, &err) != STATUS_OK ||
        add_section(enabling, section, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return CTL_OK;
}

/* What else the reload finds wrong is told, and does not decide: the certificates do. */
static int reload(void *argument)
{
    const struct enabling *enabling = argument;
    const struct ctl_request request = {
        .method = "POST", .path = "/reload", .timeout_ms = CTL_ACTION_MS};
    const struct node *own = member_find(enabling->cluster, enabling->file.conf.name);
    struct client_answer answer;
    struct err err;
    int status = CTL_OK;

    if (ctl_send_to(enabling->ctl, own, &request, &answer, &err) != STATUS_OK) {
        status = ctl_fail(&err);
    } else if (answer.code != 202) {
        status =
            ctl_error("the daemon did not reload: %ld, %s", answer.code, ctl_answer_text(&answer));
    } else if (!text_equal(ctl_answer_text(&answer), "reload scheduled")) {
        (void)printf("%s\n", ctl_answer_text(&answer));
    }
    client_answer_deinit(&answer);
    if (status == CTL_OK &&
        try_https(own, enabling->file.conf.tls.authority_file, &err) != STATUS_OK) {
        return ctl_error(
            "the daemon on this node is not using its certificate: %s. If the daemon is an older "
            "version than this command, run `" CTL_NAME " restart-daemon`. " AGAIN,
            err.text);
    }
    return status;
}

/* A node that has the authority does not come. Its daemon may have been down when we began. */
static const char *excuse_certified(void *owner, const char *name)
{
    const struct enabling *enabling = owner;
    const char *authority_file = enabling->file.conf.tls.authority_file;
    struct err missing;

    return try_https(member_find(enabling->cluster, name), authority_file, &missing) == STATUS_OK
               ? "already has the CA"
               : NULL;
}

static int give_authority(void *argument)
{
    struct enabling *enabling = argument;
    struct ctl *ctl = enabling->ctl;
    struct meeting *meeting = &enabling->meeting;
    const struct conf *conf = &enabling->file.conf;
    const struct meeting_call call = {
        .command = "tls enable --from",
        .remark = "Leave each command running.\n",
        .secret = "the CA key",
        .arrived = "received its settings",
        .excuse = excuse_certified,
        .owner = enabling,
    };
    struct node *root = tree_map(&ctl->tree);
    struct node *section = tree_copy(&ctl->tree, tree_get(conf->root, "tls"));
    struct err err;

    if (meeting->from != NULL || section == NULL) {
        return section == NULL ? ctl_error("out of memory") : CTL_OK;
    }
    (void)tree_remove(section, "verify");
    tree_put(&ctl->tree, root, "tls", section);
    if (tree_yaml_print(root, &ctl->text, &err) != STATUS_OK ||
        meeting_add_members(meeting, enabling->cluster, conf->name, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    text_add(&ctl->text, "  verify: false\n");
    meeting_tell_all(meeting, ctl->text.data);
    return meeting_open(meeting, &call, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

static int await_members(void *argument)
{
    const struct enabling *enabling = argument;
    struct await await = await_begin(NULL, MEETING_MS, POLL_MS);
    struct err err;

    for (const struct node *at = member_first(enabling->cluster, "members"); at != NULL;
         at = at->next) {
        while (try_member(&enabling->file.conf, at, &err) != STATUS_OK) {
            await_tell(&await, "Waiting for %s: %s.", member_field(at, "name"), err.text);
            if (!await_more(&await)) {
                return ctl_error(
                    "this node does not verify other nodes until you run this command again, "
                    "because of %s: %s",
                    member_field(at, "name"), err.text);
            }
        }
    }
    return CTL_OK;
}

static int verify(void *argument)
{
    struct enabling *enabling = argument;
    struct settings_file file;
    struct err err;

    if (enabling->file.conf.tls.verify) {
        return CTL_OK;
    }
    if (settings_file_read(settle_path(enabling->ctl), &enabling->ctl->tree, &file, &err) !=
        STATUS_OK) {
        return ctl_fail(&err);
    }
    if (tree_get(file.root, "tls.verify") == NULL) { /* It comes from the environment. */
        return ctl_error("all members have their certificates. Remove tls.verify from the settings "
                         "of this node, and reload");
    }
    (void)tree_remove(tree_child_mutable(file.root, "tls"), "verify");
    return write_settings(enabling, &file, &err) == STATUS_OK ? reload(enabling) : ctl_fail(&err);
}

static int finish(void *argument)
{
    const struct enabling *enabling = argument;
    const struct conf *conf = &enabling->file.conf;
    struct text *text = &enabling->ctl->text;

    text_init(text, text->data, text->size);
    text_addf(
        text,
        "%s has its certificate, and verifies the certificates of all members. Clients can still "
        "connect\n"
        "without TLS. `" CTL_NAME
        " tls authority` prints the CA certificate that they need for verification.\n",
        conf->name);
    if (conf->pgbouncer.directory != NULL) {
        text_add(
            text, "Run `" CTL_NAME " pgbouncer enable` again to enable TLS in PgBouncer too.\n");
    } else if (conf->pgbouncer.hosts != NULL) {
        text_add(text, "Add these lines to PgBouncer's [pgbouncer] section, and reload it:\n");
        proxies_add_pgbouncer_tls(conf->raft.data_dir, "allow", text);
    }
    return operation_forget(&enabling->operation) == CTL_OK ? ctl_print(enabling->ctl) : CTL_FAILED;
}

static const struct operation_step table[] = {
    {"look",      look_around,    NULL, OPERATION_CHECK, 0},
    {"authority", get_authority,  NULL, OPERATION_ASK,   0},
    {"reload",    reload,         NULL, OPERATION_ASK,   0},
    {"give",      give_authority, NULL, OPERATION_ASK,   0},
    {"await",     await_members,  NULL, OPERATION_ASK,   0},
    {"verify",    verify,         NULL, OPERATION_ASK,   0},
    {"finish",    finish,         NULL, OPERATION_ASK,   0},
    {NULL,        NULL,           NULL, OPERATION_ASK,   0},
};

static const struct operation_step *steps(const void *job)
{
    (void)job;
    return table;
}

static const struct operation_kind kind = {.name = "tls", .steps = steps};

static int enable(struct enabling *enabling)
{
    const char *path = settle_path(enabling->ctl);
    struct err err;
    int status;

    if (meeting_read_code(&enabling->meeting, &err) != STATUS_OK ||
        place_check_private(path, &err) != STATUS_OK ||
        settings_file_load(path, &enabling->file, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    operation_init(
        &enabling->operation, &kind, enabling->ctl, enabling->file.conf.raft.data_dir, enabling);
    status = operation_begin(&enabling->operation);
    conf_unload(&enabling->file);
    return status;
}

int cmd_tls(struct ctl *ctl, int argc, char **argv)
{
    struct enabling enabling = {.ctl = ctl};
    const struct options_spec specs[] = {
        OPTION_VALUE(
            "from", 0, &enabling.meeting.from, "ADDRESS",
            "enable: fetch the CA from the node where the command is waiting"),
        OPTION_LIST(
            "name", 0, &enabling.names, "HOST",
            "enable, on the first node: clients also connect to this name or address"),
        MEETING_OPTION(&enabling.meeting),
        OPTION_FLAG(
            "force", 0, &enabling.force,
            "enable, on the first node: continue even if PostgreSQL has a certificate"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    const char *word = call.ok && call.count == 1 ? call.words[0] : "";

    if (text_equal(word, "enable") &&
        (enabling.meeting.from == NULL || enabling.names.count == 0)) {
        return enable(&enabling);
    }
    if (text_equal(word, "authority") && argc == 2) {
        return print_authority(ctl);
    }
    if (text_equal(word, "new-secret") && argc == 2) {
        return print_new_secret(ctl);
    }
    return ctl_call_refuse_subcommand(
        &call, "tls authority | new-secret | enable [OPTION]...", "authority, new-secret, enable");
}
