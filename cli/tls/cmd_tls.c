/*
 * The cluster's own authority: printing it, and giving it to a cluster that serves.
 *
 * A node may verify the others only when all of them have their certificates. So `tls enable` takes
 * two steps on each node: it adds the section with `verify: false`, and it removes that line when
 * it has seen the certificates of all members. The settings file tells how far it has come.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/authority_gnutls.h"
#include "base/clock_sys.h"
#include "base/time.h"
#include "cli/check/here_postgres_sys.h"
#include "cli/check/here_sys.h"
#include "cli/cmd.h"
#include "cli/kit/meet/invite.h"
#include "cli/kit/meet/meet.h"
#include "cli/kit/meet/proxies.h"
#include "cli/kit/meet/tls.h"
#include "cli/kit/tls_file_sys.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "conf/load_sys.h"
#include "conf/tls.h"
#include "conf/tree_yaml.h"

#define POLL_SECONDS  0.5
#define FIRST_VERSION "0.4.0" /* That knows the section tls. */
#define TELL_MS       10000
#define UNVERIFIED    "  verify: false # " CTL_NAME " tls enable removes this line.\n"
#define AGAIN         "Then run this command again"

struct enabling {
    struct ctl *ctl;
    const char *from; /* NULL: this node gives the authority to the others. */
    const char *code; /* NULL: there is no --code-file. */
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

    if (conf_gather(&ctl->tree, ctl->settings.path, here_environment(), &root, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (node_text(tree_get(root, keys[0])) == NULL) {
        return ctl_error("the settings have no tls.authority_secret that this user can read; run "
                         "this with sudo on a node, or turn on TLS with `" CTL_NAME " tls enable`");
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

static const struct node *first_member(const struct enabling *enabling)
{
    const struct node *members = tree_child(enabling->cluster, "members");

    return members == NULL ? NULL : members->first;
}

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
static struct here_login try_login(
    const struct enabling *enabling, const struct node *member, const char *sslmode,
    const char *authority_file)
{
    const struct here_server server = {
        .host = member_field(member, "host"), .port = member_field(member, "port")};
    struct here_login login = {.replicates = true, .failure = SQL_FAILURE_REFUSED};
    struct conf conf = enabling->file.conf;

    if (sslmode != NULL) {
        conf.postgresql.replication.sslmode = sslmode;
        conf.postgresql.replication.sslrootcert = authority_file;
    }
    if (!conf.witness && !member_is_witness(member)) {
        here_try_login(&conf, &server, &login);
    }
    return login;
}

/* OK if nothing that works now would fail when this node verifies the member. A PostgreSQL that is
 * down gets the certificate when its daemon starts it. */
static enum status try_member(
    const struct enabling *enabling, const struct node *member, struct err *err)
{
    const char *authority_file = enabling->file.conf.tls.authority_file;
    struct here_login verified;

    if (try_https(member, authority_file, err) != STATUS_OK) {
        return try_https(member, NULL, err) == STATUS_OK
                   ? ERR(err, REFUSED,
                         "it has a certificate of another authority; there, remove the section tls "
                         "from the settings, and run `" CTL_NAME " tls enable --from` this node")
                   : ERR(err, IO,
                         "it does not answer by HTTPS yet; run `" CTL_NAME " tls enable` there");
    }
    verified = try_login(enabling, member, "verify-full", authority_file);
    return verified.failure == SQL_FAILURE_NONE ||
                   try_login(enabling, member, NULL, NULL).failure != SQL_FAILURE_NONE
               ? STATUS_OK
               : ERR(err, REFUSED, "its PostgreSQL takes no replica that verifies it: %s",
                     verified.why);
}

static enum status wait_for_members(const struct enabling *enabling, struct err *err)
{
    const uint64_t begun_ms = clock_boot_ms();

    for (const struct node *at = first_member(enabling); at != NULL; at = at->next) {
        struct err told = {.text = ""};

        while (try_member(enabling, at, err) != STATUS_OK) {
            const uint64_t waited_ms = time_since(clock_boot_ms(), begun_ms);

            if (waited_ms >= TELL_MS && !text_equal(told.text, err->text)) {
                told = *err;
                (void)printf("Waiting for %s: %s.\n", member_field(at, "name"), err->text);
                (void)fflush(stdout);
            }
            if (waited_ms >= INVITE_MS || !prompt_pause(POLL_SECONDS)) {
                err_add_context(
                    err, "this node verifies nobody until you run this again, because of %s",
                    member_field(at, "name"));
                return err->status;
            }
        }
    }
    return STATUS_OK;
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
            "the parameter %s is set in %s, so PostgreSQL would not get the new certificate. If "
            "you do not need it, remove it. " AGAIN,
            own != NULL ? own : shared,
            own != NULL ? invite_path(enabling->ctl) : "the cluster's configuration (edit-config)");
    }
    return status;
}

/* A daemon that ignores the section would be a primary that nobody can follow. */
static enum status check_version(struct ctl *ctl, const struct node *member, struct err *err)
{
    const char *name = member_field(member, "name");
    struct node *state = NULL;

    if (ctl_get_from(ctl, member, "/state", &state, err) != STATUS_OK) {
        err_add_context(err, "all members must run, and %s does not answer", name);
        return err->status;
    }
    return strverscmp(member_field(state, "version"), FIRST_VERSION) >= 0
               ? STATUS_OK
               : ERR(err, REFUSED,
                     "the daemon of %s is older than " FIRST_VERSION ", and could not renew a "
                     "certificate. Upgrade it. " AGAIN,
                     name);
}

/* Before there is a new authority. */
static enum status check_members(const struct enabling *enabling, struct err *err)
{
    for (const struct node *at = first_member(enabling); at != NULL; at = at->next) {
        const char *name = member_field(at, "name");
        char host[NODES_URL_SIZE];

        if (try_https(at, NULL, err) == STATUS_OK &&
            nodes_bare_host(member_field(at, "api_url"), host, sizeof host)) {
            return ERR(
                err, REFUSED,
                "%s has a certificate already, and a cluster has only one authority. Run `" CTL_NAME
                " tls enable` there, and here: sudo " CTL_NAME " tls enable --from %s",
                name, host);
        }
        if (check_version(enabling->ctl, at, err) != STATUS_OK) {
            return err->status;
        }
        if (!enabling->force &&
            try_login(enabling, at, "require", NULL).failure == SQL_FAILURE_NONE) {
            return ERR(
                err, REFUSED,
                "the PostgreSQL of %s has a certificate already, and clients that verify it would "
                "refuse the new one. If none does, as with Debian's snakeoil certificate, add "
                "--force",
                name);
        }
    }
    return STATUS_OK;
}

/* --- The settings of this node --- */

/* Puts `added` in the place of `removed`, or at the end if that is NULL. So comments stay. */
static enum status edit_settings(
    struct enabling *enabling, const char *removed, const char *added, struct err *err)
{
    const char *path = invite_path(enabling->ctl);
    struct text *text = &enabling->ctl->text;
    const char *place;
    struct tls_file file;
    enum status status = tls_file_read(path, &file, err);
    char *before = file.text;

    if (status != STATUS_OK) {
        return status;
    }
    place = removed == NULL ? strchr(before, '\0') : strstr(before, removed);
    if (place == NULL) {
        free(before);
        return ERR(
            err, REFUSED,
            "all members have their certificates. Remove tls.verify from the settings of this "
            "node, and reload");
    }
    text_add_bytes(text, before, (size_t)(place - before));
    text_add(text, text->length == 0 || text_ends_with(text->data, "\n") ? "" : "\n");
    text_addf(text, "%s%s", added, removed == NULL ? "" : place + strlen(removed));
    status = tls_file_replace(path, &file, text->data, err);
    if (status == STATUS_OK) {
        conf_unload(&enabling->file);
        status = tls_file_load(path, &enabling->file, err);
    }
    text_init(text, text->data, text->size);
    free(before);
    return status;
}

/* What else the reload finds wrong is told, and does not decide: the certificates do. */
static enum status reload(const struct enabling *enabling, struct err *err)
{
    const struct ctl_request request = {
        .method = "POST", .path = "/reload", .timeout_ms = CTL_ACTION_MS};
    const struct node *own = member_find(enabling->cluster, enabling->file.conf.name);
    struct client_answer answer;
    enum status status = ctl_send_to(enabling->ctl, own, &request, &answer, err);

    if (status == STATUS_OK && answer.code != 202) {
        status =
            ERR(err, REFUSED, "the daemon does not reload: %ld, %s", answer.code,
                ctl_answer_text(&answer));
    } else if (status == STATUS_OK && !text_equal(ctl_answer_text(&answer), "reload scheduled")) {
        (void)printf("%s\n", ctl_answer_text(&answer));
    }
    client_answer_deinit(&answer);
    if (status == STATUS_OK &&
        try_https(own, enabling->file.conf.tls.authority_file, err) != STATUS_OK) {
        err_add_context(
            err, "the daemon of this node does not serve its certificate. If it is older than this "
                 "command, run `" CTL_NAME " restart-daemon`. " AGAIN);
        return err->status;
    }
    return status;
}

/* --- The way of the authority from one node to the others --- */

static enum status print_section(
    struct enabling *enabling, const struct node *section, const char **printed, struct err *err)
{
    struct ctl *ctl = enabling->ctl;
    struct node *root = tree_map(&ctl->tree);
    struct node *copy = tree_copy(&ctl->tree, section);
    enum status status;

    if (copy == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    (void)tree_remove(copy, "verify");
    tree_put(&ctl->tree, root, "tls", copy);
    status = tree_yaml_print(root, &ctl->text, err);
    text_add(&ctl->text, UNVERIFIED);
    *printed = tree_text(&ctl->tree, ctl->text.data);
    text_init(&ctl->text, ctl->text.data, ctl->text.size);
    return status == STATUS_OK && *printed == NULL ? ERR(err, FULL, "out of memory") : status;
}

static enum status make_authority(struct enabling *enabling, struct err *err)
{
    struct node *section = NULL;
    const char *text = NULL;
    enum status status =
        tls_make_section(&enabling->ctl->tree, &enabling->names, "--name", &section, err);

    if (status == STATUS_OK) {
        status = check_members(enabling, err);
    }
    if (status == STATUS_OK) {
        status = print_section(enabling, section, &text, err);
    }
    return status == STATUS_OK ? edit_settings(enabling, NULL, text, err) : status;
}

/* `setup`, `member add` and `upgrade` hand out other things at the same port. */
static enum status keep(void *owner, char *text, struct err *err)
{
    return text_starts_with(text, "tls:\n")
               ? edit_settings(owner, NULL, text, err)
               : ERR(err, REFUSED, "another command than `tls enable` waits on that machine");
}

static enum status fetch_authority(struct enabling *enabling, struct err *err)
{
    char typed[HANDOUT_CODE_MAX + 1];

    if (enabling->code != NULL) {
        return invite_fetch_patiently(enabling->from, enabling->code, keep, enabling, err);
    }
    return prompt_secret("Code", typed, sizeof typed)
               ? handout_fetch(enabling->from, HANDOUT_PORT, typed, keep, enabling, err)
               : ERR(err, REFUSED, "no code was given");
}

static void say_what_to_do(const struct handout *handout)
{
    const struct enabling *enabling = handout->owner;

    (void)printf("Run this on");
    for (uint32_t i = 0; i < handout->item_count; i++) {
        (void)printf("%s %s", i == 0 ? "" : ",", handout->items[i].name);
    }
    (void)printf(
        " within %u minutes, and leave each command running:\n\n    sudo " CTL_NAME
        " tls enable --from %s",
        (unsigned)INVITE_MINUTES, handout->address);
    if (enabling->code != NULL) {
        (void)printf(" --code-file FILE\n\n");
    } else {
        (void)printf(
            "\n\nIt asks for this code: %s\nKeep the code secret: it opens the key of the "
            "authority.\n",
            handout->code);
    }
    (void)fflush(stdout);
}

/* A node that has the authority does not come. Its daemon may have been down when we began. */
static void look_for_certificates(struct handout *handout)
{
    const struct enabling *enabling = handout->owner;

    for (uint32_t i = 0; i < handout->item_count; i++) {
        struct handout_item *item = &handout->items[i];
        struct err missing;

        item->is_taken =
            item->is_taken || try_https(
                                  member_find(enabling->cluster, item->name),
                                  enabling->file.conf.tls.authority_file, &missing) == STATUS_OK;
    }
}

static enum status give_authority(struct enabling *enabling, struct err *err)
{
    const struct conf *conf = &enabling->file.conf;
    struct meet meet;
    struct handout handout = {
        .code = enabling->code != NULL ? enabling->code : meet.code,
        .address = meet.address,
        .port = HANDOUT_PORT,
        .items = meet.items,
        .timeout_ms = INVITE_MS,
        .ready = say_what_to_do,
        .told = invite_tell,
        .look = look_for_certificates,
        .owner = enabling,
    };
    const char *text = NULL;
    enum status status = meet_prepare(enabling->cluster, conf->name, &meet, err);

    if (status == STATUS_OK) {
        status = print_section(enabling, tree_get(conf->root, "tls"), &text, err);
    }
    if (status != STATUS_OK) {
        return status;
    }
    handout.item_count = meet.count;
    look_for_certificates(&handout);
    handout.item_count = 0;
    for (uint32_t i = 0; i < meet.count; i++) {
        if (!meet.items[i].is_taken) {
            meet.items[handout.item_count] = meet.items[i];
            meet.items[handout.item_count++].text = text;
        }
    }
    status = handout.item_count == 0 ? STATUS_OK : handout_give(&handout, err);
    return status != STATUS_TIMEOUT
               ? status
               : ERR(err, TIMEOUT,
                     "not all nodes have come, and the code has expired; run this again");
}

/* --- The command --- */

static enum status look_around(struct enabling *enabling, struct err *err)
{
    enum status status = tls_file_check(invite_path(enabling->ctl), err);

    if (status == STATUS_OK) {
        status = tls_file_load(invite_path(enabling->ctl), &enabling->file, err);
    }
    if (status == STATUS_OK && enabling->file.conf.restapi.certfile != NULL) {
        return ERR(
            err, REFUSED,
            "restapi.certfile gives this node a certificate of your own, which this command does "
            "not replace; see docs/security.md for how to go on with it");
    }
    if (status == STATUS_OK) {
        status = ctl_cluster(enabling->ctl, NULL, &enabling->cluster, err);
    }
    if (status == STATUS_OK && member_find(enabling->cluster, enabling->file.conf.name) == NULL) {
        return ERR(
            err, REFUSED, "%s is not a member of the cluster yet; wait until `list` shows it",
            enabling->file.conf.name);
    }
    return status == STATUS_OK ? check_settings(enabling, err) : status;
}

static enum status enable(struct enabling *enabling, struct err *err)
{
    const struct conf_tls *tls = &enabling->file.conf.tls;
    enum status status = look_around(enabling, err);

    if (status == STATUS_OK && tls->authority_secret == NULL) {
        status = (enabling->from == NULL ? make_authority : fetch_authority)(enabling, err);
    } else if (status == STATUS_OK && enabling->names.count > 0) {
        (void)printf("This node has the authority already, so --name has no effect. To change the "
                     "names, edit tls.names on each node, and reload.\n");
    }
    if (status == STATUS_OK) {
        status = reload(enabling, err);
    }
    if (status == STATUS_OK && enabling->from == NULL) {
        status = give_authority(enabling, err);
    }
    if (status == STATUS_OK) {
        status = wait_for_members(enabling, err);
    }
    if (status == STATUS_OK && !tls->verify) {
        status = edit_settings(enabling, UNVERIFIED, "", err);
        status = status == STATUS_OK ? reload(enabling, err) : status;
    }
    return status;
}

static int run_enable(struct enabling *enabling, const char *code_file)
{
    const struct conf *conf = &enabling->file.conf;
    struct text *text = &enabling->ctl->text;
    struct err err;
    int status;

    if (invite_read_code(enabling->ctl, code_file, &enabling->code, &err) != STATUS_OK ||
        enable(enabling, &err) != STATUS_OK) {
        status = ctl_fail(&err);
    } else {
        text_addf(
            text,
            "%s has its certificate, and verifies those of all members. Clients may still connect\n"
            "without TLS. `" CTL_NAME " tls authority` prints what they need to verify it.\n",
            conf->name);
        if (conf->pgbouncer.hosts != NULL) {
            text_add(
                text, "PgBouncer needs these lines in its section [pgbouncer], and a reload:\n");
            proxies_add_pgbouncer_tls(conf->raft.data_dir, "allow", text);
        }
        status = ctl_print(enabling->ctl);
    }
    conf_unload(&enabling->file);
    return status;
}

int cmd_tls(struct ctl *ctl, int argc, char **argv)
{
    struct enabling enabling = {.ctl = ctl};
    const char *code_file = NULL;
    const struct options_spec specs[] = {
        OPTION_VALUE(
            "from", 0, &enabling.from, "ADDRESS",
            "enable: fetch the authority from the node on which the command waits"),
        OPTION_LIST(
            "name", 0, &enabling.names, "HOST",
            "enable, on the first node: clients also connect to this name or address"),
        OPTION_VALUE(
            "code-file", 0, &code_file, "FILE",
            "enable: the code is in this file, and is not shown"),
        OPTION_FLAG(
            "force", 0, &enabling.force,
            "enable, on the first node: go on even if postgresql.conf names a certificate"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    const char *word = call.ok && call.count == 1 ? call.words[0] : "";

    if (text_equal(word, "enable") && (enabling.from == NULL || enabling.names.count == 0)) {
        return run_enable(&enabling, code_file);
    }
    if (text_equal(word, "authority") && argc == 2) {
        return print_authority(ctl);
    }
    if (text_equal(word, "new-secret") && argc == 2) {
        return print_new_secret(ctl);
    }
    return ctl_call_usage(&call, "tls authority | new-secret | enable [OPTION]...");
}
