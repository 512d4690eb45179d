/*
 * `settings set` and `unset`: changes the file of this node, and brings it into effect.
 *
 * A worker writes and applies, because the terminal may be connected to an address that goes. The
 * daemon is asked even if the file stays as it is, so a second run finishes one that was killed.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/edit.h"
#include "cli/kit/await.h"
#include "cli/kit/operation_sys.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/settings_file_sys.h"
#include "cli/prompt_sys.h"
#include "cli/settings/effects_sys.h"
#include "cli/settings/keys.h"
#include "cli/settings/trial_sys.h"
#include "conf/secret_sys.h"
#include "conf/tree_yaml.h"
#include "daemon/certificates.h"

#define SECRET_SIZE 4096
#define ADDRESS_MS  30000
#define POLL_MS     100

struct change {
    struct ctl *ctl;
    struct operation operation;
    struct own_daemon daemon;
    const char *secret_file;
    const char *apply;
    bool check;
    bool force;
    struct node *values; /* From dotted paths to values. A null removes its key. */
    struct settings_file file;
    struct conf_file wanted;
    struct effects effects;
    bool is_new; /* The file does not have these values yet. */

    /* The journal keeps these. */
    const char *text_before;
    struct node *root_after;
};

/* --- What was typed --- */

static enum status read_secret(
    struct change *change, const char *key, struct node **value, struct err *err)
{
    struct tree *tree = &change->ctl->tree;
    char typed[SECRET_SIZE];
    char *text = NULL;
    enum status status;

    if (change->secret_file == NULL) {
        if (!prompt_secret(key, typed, sizeof typed)) {
            return ERR(
                err, INVALID, "no value was entered for %s; in a script, use --secret-file", key);
        }
        return keys_parse(tree, key, typed, value, err);
    }
    status = secret_read_password(change->secret_file, &text, err);
    if (status == STATUS_OK) {
        status = keys_parse(tree, key, text_after_bom(text), value, err);
    }
    free(text);
    return status;
}

static enum status read_word(struct change *change, const char *word, bool sets, struct err *err)
{
    struct tree *tree = &change->ctl->tree;
    const char *equals = strchr(word, '=');
    const char *key = tree_text_n(tree, word, strcspn(word, "="));
    struct node *value = tree_scalar(tree, NODE_NULL, "");
    enum status status = STATUS_OK;

    if (key == NULL || value == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    if (tree_child(change->values, key) != NULL) {
        return ERR(err, INVALID, "%s is specified twice; write a list as KEY=ONE,TWO", key);
    }
    if (!sets && equals != NULL) {
        return ERR(err, INVALID, "`unset` takes no value; specify only %s", key);
    }
    if (keys_is_secret(key) && equals != NULL) {
        return ERR(
            err, INVALID,
            "%s is a secret, and other users can read the command line. Specify only the key, and "
            "type the value or add --secret-file FILE",
            key);
    }
    if (equals != NULL) {
        status = keys_parse(tree, key, equals + 1, &value, err);
    } else if (sets && keys_is_secret(key)) {
        status = read_secret(change, key, &value, err);
    } else if (sets) {
        status = ERR(err, INVALID, "%s has no value; specify %s=VALUE", key, key);
    }
    if (status == STATUS_OK) {
        tree_put(tree, change->values, key, value);
    }
    return status;
}

static enum status read_yaml(struct change *change, struct err *err)
{
    static char text[CONF_FILE_BYTES + 1];
    const char *name = change->apply;
    struct node *patch = NULL;
    size_t length = 0;

    if (text_equal(name, "-")) {
        name = "standard input";
        length = fread(text, 1, sizeof text, stdin);
        if (!feof(stdin)) {
            return ERR(err, IO, "could not read all of standard input, which is limited to 1 MB");
        }
        clearerr(stdin); /* A terminal can still answer a question. */
    } else if (file_read(name, text, sizeof text, &length, err) != STATUS_OK) {
        return err->status;
    }
    if (tree_yaml_parse(&change->ctl->tree, text, length, name, &patch, err) != STATUS_OK) {
        return err->status;
    }
    if (patch->kind == NODE_MAP) {
        keys_flatten(&change->ctl->tree, patch, change->values);
    }
    if (change->values->count == 0) {
        return ERR(err, INVALID, "%s has no settings; provide lines such as \"site: dc1\"", name);
    }
    return STATUS_OK;
}

static enum status read_call(
    struct change *change, const struct ctl_call *call, bool sets, struct err *err)
{
    int secrets = 0;

    change->values = tree_map(&change->ctl->tree);
    if (change->values == NULL) {
        return ERR(err, FULL, "out of memory");
    }
    if (change->apply != NULL && read_yaml(change, err) != STATUS_OK) {
        return err->status;
    }
    for (int i = 1; i < call->count; i++) {
        if (read_word(change, call->words[i], sets, err) != STATUS_OK) {
            return err->status;
        }
        secrets += sets && keys_is_secret(call->words[i]);
    }
    if (change->secret_file != NULL && secrets != 1) {
        return ERR(err, INVALID, "--secret-file requires `set` with the key of exactly one secret");
    }
    return STATUS_OK;
}

/* --- The look --- */

static enum status edit(struct change *change, struct err *err)
{
    struct tree *tree = &change->ctl->tree;
    struct settings_file *file = &change->file;
    const struct node *before;

    if (settings_file_read(change->daemon.path, tree, file, err) != STATUS_OK) {
        return err->status;
    }
    before = tree_copy(tree, file->root);
    if (keys_change(tree, file->root, change->values, err) != STATUS_OK) {
        return err->status;
    }
    change->is_new = !tree_equal(before, file->root);
    /* A run that was killed has written the same file, and its journal has the way back. */
    if (change->is_new || change->text_before == NULL ||
        !tree_equal(change->root_after, file->root)) {
        change->text_before = file->text;
    }
    change->root_after = file->root;
    for (const struct node *at = change->values->first; at != NULL; at = at->next) {
        if (own_daemon_check_variables(&change->daemon, at->key, err) != STATUS_OK) {
            return err->status;
        }
        if (at->kind != NODE_NULL && keys_is_also_clusters(at->key)) {
            (void)printf(
                "%s applies only to this node, and overrides the cluster's value. `" CTL_NAME
                " edit-config` sets it for all nodes.\n",
                at->key);
        }
        settings_file_mark(file, at->key);
    }
    return STATUS_OK;
}

/* Without the file and the line, which are those of a text that the user has not seen. */
static const char *words_of(const struct change *change, const struct problem *problem)
{
    const char *rest = strstr(problem->text, ": ");

    if (rest == NULL || !text_starts_with(problem->text, change->daemon.path)) {
        return problem->text;
    }
    return rest + strlen(": ");
}

static bool is_among(
    const struct change *change, const char *words, const struct problems *problems)
{
    for (uint32_t i = 0; i < problems->count; i++) {
        if (text_equal(words_of(change, &problems->items[i]), words)) {
            return true;
        }
    }
    return false;
}

/* Shows all problems. A mistake that the file has already does not bar another change. */
static enum status validate(struct change *change, const struct problems *known, struct err *err)
{
    static struct problems problems;
    const struct own_daemon *daemon = &change->daemon;
    bool is_wrong;

    problems_init(&problems);
    if (settings_file_preview(
            daemon->path, &change->file, daemon->environment, &change->wanted, &problems, err) !=
        STATUS_OK) {
        return err->status;
    }
    if (problems.error_count == 0) {
        certificates_check(&change->wanted.conf, &problems);
    }
    is_wrong = problems.error_count > 0;
    for (uint32_t i = 0; i < problems.count; i++) {
        const struct problem *problem = &problems.items[i];
        const char *words = words_of(change, problem);

        if (problem->is_error || (problem->is_mistake && !is_among(change, words, known))) {
            is_wrong = true;
            (void)fprintf(stderr, "%s\n", words);
        } else {
            (void)fprintf(stderr, "Warning: %s\n", words);
        }
    }
    if (problems.error_count + problems.warning_count > problems.count) {
        (void)fprintf(
            stderr, "and %u more\n",
            problems.error_count + problems.warning_count - problems.count);
    }
    if (is_wrong) {
        return ERR(
            err, INVALID, "\"%s\" would be invalid with this change, and was not modified",
            daemon->path);
    }
    return STATUS_OK;
}

static bool sets_vip(const struct change *change)
{
    return (tree_child(change->values, "vip") != NULL ||
            tree_child(change->values, "vip_interface") != NULL) &&
           change->wanted.conf.vip != NULL && !change->wanted.conf.witness;
}

/* The guard sets the address, and a new guard comes only with a new PostgreSQL. */
static enum status foresee_right(struct change *change, struct err *err)
{
    const struct own_daemon *daemon = &change->daemon;

    if (!sets_vip(change) || daemon->pid == 0 || own_daemon_may_set_addresses(daemon)) {
        return STATUS_OK;
    }
    if (!own_daemon_is_service(daemon)) {
        return ERR(
            err, REFUSED,
            "vip requires the daemon to have CAP_NET_ADMIN and CAP_NET_RAW. This command can grant "
            "them only when run as root, and only to the " PRODUCT_NAME
            " service; start your daemon with them");
    }
    (void)printf("The service must restart to get the capabilities for vip. That terminates the "
                 "sessions on this node, and a primary switches over.\n");
    change->effects.needs_right = change->effects.needs_consent = true;
    return STATUS_OK;
}

static int look(void *argument)
{
    static struct problems known;
    struct change *change = argument;
    const struct own_daemon *daemon = &change->daemon;
    struct conf_file old;
    struct err err;
    int status = CTL_OK;

    problems_init(&known);
    if (conf_load(&old, daemon->path, daemon->environment, CONF_CHECK_START, &known) != STATUS_OK) {
        /* The change may be the one that mends the file. */
        conf_read(
            &old.conf, &change->ctl->tree, daemon->root, daemon->path, CONF_CHECK_CTL, &known);
    }
    if (edit(change, &err) != STATUS_OK || validate(change, &known, &err) != STATUS_OK ||
        effects_foresee(daemon, &old.conf, &change->wanted.conf, &change->effects, &err) !=
            STATUS_OK ||
        foresee_right(change, &err) != STATUS_OK ||
        (change->check &&
         trial_foresee(daemon, &old.conf, &change->wanted.conf, &err) != STATUS_OK)) {
        status = ctl_fail(&err);
    } else if (!change->is_new) {
        (void)printf("The file already has these settings.\n");
    } else if (change->check) {
        (void)printf("The change is valid. Nothing was changed.\n");
    }
    conf_unload(&old);
    return status;
}

/* --- The change --- */

static int ask(void *argument)
{
    const struct change *change = argument;

    if (!change->effects.needs_consent || change->force) {
        return CTL_OK;
    }
    return prompt_go_on() ? CTL_OK : CTL_FAILED;
}

static int write_file(void *argument)
{
    const struct change *change = argument;
    struct err err;

    if (sets_vip(change) && own_daemon_is_service(&change->daemon) &&
        place_allow_vip(&err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (change->is_new &&
        settings_file_write(change->daemon.path, &change->file, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return CTL_OK;
}

static int put_back(void *argument)
{
    struct change *change = argument;
    const char *path = change->daemon.path;
    struct settings_file old = {.tree = &change->ctl->tree, .text = change->text_before};
    struct settings_file now;
    struct err err;

    if (settings_file_read(path, old.tree, &now, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (text_equal(now.text, old.text)) {
        return CTL_OK;
    }
    if (tree_yaml_parse(old.tree, old.text, strlen(old.text), path, &old.root, &err) != STATUS_OK ||
        settings_file_write(path, &old, &err) != STATUS_OK) {
        return ctl_error("could not restore the old settings: %s", err.text);
    }
    if (own_daemon_take_back(&change->daemon, &err) != STATUS_OK) {
        return ctl_error(
            "\"%s\" was restored, but the daemon did not confirm that it loaded the file: %s", path,
            err.text);
    }
    (void)printf("The old settings were restored in \"%s\", and the daemon loaded them.\n", path);
    return CTL_OK;
}

static enum status await_addresses(const struct change *change, struct err *err)
{
    struct ctl *ctl = change->ctl;
    struct await await = await_begin(ctl, ADDRESS_MS, POLL_MS);

    for (;;) {
        const char *missing = effects_missing_address(&change->wanted.conf);

        if (missing == NULL) {
            return STATUS_OK;
        }
        if (!await_more(&await)) {
            if (ctl_health(ctl, ctl->settings.own_url, "/primary") != 200) {
                return STATUS_OK; /* Another node has taken over meanwhile. */
            }
            return ERR(
                err, TIMEOUT, "this primary did not acquire the address %s; see the daemon's log",
                missing);
        }
    }
}

static int apply(void *argument)
{
    const char *const restart[] = {"systemctl", "restart", PRODUCT_NAME, NULL};
    struct change *change = argument;
    struct ctl *ctl = change->ctl;
    bool gets_addresses;
    struct err err;

    if (change->effects.needs_right && run_process(&(struct run){.argv = restart}, &err) != 0) {
        return ctl_fail(&err);
    }
    gets_addresses = sets_vip(change) && ctl_health(ctl, ctl->settings.own_url, "/primary") == 200;
    if (own_daemon_apply(&change->daemon, &err) != STATUS_OK ||
        (gets_addresses && await_addresses(change, &err) != STATUS_OK)) {
        return ctl_fail(&err);
    }
    (void)printf("The daemon on %s loaded these settings.\n", change->wanted.conf.name);
    return CTL_OK;
}

static const struct operation_step table[] = {
    {"look",  look,       NULL,     OPERATION_CHECK, 0},
    {"ask",   ask,        NULL,     OPERATION_ASK,   0},
    {"write", write_file, put_back, OPERATION_WORK,  0},
    {"apply", apply,      NULL,     OPERATION_WORK,  0},
    {NULL,    NULL,       NULL,     OPERATION_WORK,  0},
};

static const struct operation_step *steps(const void *job)
{
    (void)job;
    return table;
}

static const struct operation_field fields[] = {
    OPERATION_FIELD("before", TEXT, struct change, text_before),
    OPERATION_FIELD("after", TREE, struct change, root_after),
    {0},
};

static const struct operation_kind kind = {.name = "settings", .steps = steps, .fields = fields};

static int run(struct change *change)
{
    if (change->check) {
        return operation_check(&change->operation);
    }
    if (change->daemon.pid != 0) {
        return operation_begin(&change->operation);
    }
    /* One rename needs no journal, and a node that has never run has no directory for one. */
    if (look(change) != CTL_OK || ask(change) != CTL_OK || write_file(change) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf(
        "No daemon is using \"%s\", so these settings take effect at the next start.\n",
        change->daemon.store_dir);
    return CTL_OK;
}

int cmd_settings(struct ctl *ctl, int argc, char **argv)
{
    struct change change = {.ctl = ctl};
    const struct options_spec specs[] = {
        OPTION_VALUE(
            "apply", 0, &change.apply, "FILE",
            "set: also read keys from this YAML file; - is stdin"),
        OPTION_VALUE(
            "secret-file", 0, &change.secret_file, "FILE",
            "set: read the value of the secret from this file"),
        OPTION_FLAG("check", 0, &change.check, "show what the change requires, and change nothing"),
        OPTION_FLAG("force", 0, &change.force, "do not prompt, even if sessions are terminated"),
    };
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));
    const char *word = call.count > 0 ? call.words[0] : "";
    const bool sets = text_equal(word, "set") && (call.count > 1 || change.apply != NULL);
    const bool unsets = text_equal(word, "unset") && call.count > 1 && change.apply == NULL;
    struct err err;
    int status;

    if (!sets && !unsets) {
        return ctl_call_refuse_subcommand(
            &call, "settings [OPTION]... set KEY=VALUE... | unset KEY...", "set, unset");
    }
    if (read_call(&change, &call, sets, &err) != STATUS_OK ||
        own_daemon_find(ctl, &change.daemon, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    operation_init(&change.operation, &kind, ctl, change.daemon.store_dir, &change);
    if (operation_recall(&change.operation, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    status = run(&change);
    conf_unload(&change.wanted);
    return status;
}
