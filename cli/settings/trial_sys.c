#include "cli/settings/trial_sys.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "base/path.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/server_sys.h"
#include "conf/pgparams.h"
#include "pgctl/datadir/files_trial_sys.h"
#include "pgctl/format/settings.h"
#include "pgctl/version.h"
#include "pgfiles/conf_line.h"

#define TRIAL_MS     20000
#define ROUNDS_MAX   16
#define TEXT_BYTES   ((size_t)2 << 20)
#define OUTPUT_BYTES 16384
#define REFUSES      2 /* The exit status of the process that asks. */

/* What is tried: the settings of a node in one role, without what was refused in earlier rounds. */
struct trial {
    struct tree *tree;
    struct this_node node;
    struct pgparams params;
    struct files files;
    struct node *left_out; /* A map whose keys are the names of parameters. */
    struct files_settings texts;
    const char *stuck; /* A complaint that no further round could get past, or NULL. */
};

struct inquiry {
    const struct own_daemon *daemon;
    const struct conf *old;
    const struct conf *wanted;
    const struct node *config;
};

/* --- The files --- */

static void add_parameters(
    const struct trial *trial, const struct pgparam items[], uint32_t count, struct text *out)
{
    for (uint32_t i = 0; i < count; i++) {
        if (tree_child_nocase(trial->left_out, items[i].name) == NULL) {
            settings_add(out, items[i].name, items[i].value);
        }
    }
}

static char *print_lines(const struct node *list, char bytes[TEXT_BYTES])
{
    struct text text;

    if (list == NULL) {
        return NULL;
    }
    text_init(&text, bytes, TEXT_BYTES);
    for (const struct node *at = list->first; at != NULL; at = at->next) {
        if (node_text(at) != NULL) {
            text_addf(&text, "%s\n", at->text);
        }
    }
    return bytes;
}

static char *print_conf(const struct trial *trial)
{
    static char bytes[TEXT_BYTES];
    const char *custom = trial->node.postgresql.custom_conf;
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    if (custom != NULL) {
        conf_line_add_include(
            &text, custom[0] == '/' ? custom : DIRS_PATH("%s/%s", trial->files.config_dir, custom));
    }
    add_parameters(trial, trial->params.items, trial->params.count, &text);
    add_parameters(trial, trial->params.recovery, trial->params.recovery_count, &text);
    return bytes;
}

static void take_settings(struct trial *trial, const struct conf *conf, const struct node *config)
{
    const struct conf_postgresql *postgresql = &trial->node.postgresql;
    struct files *files = &trial->files;
    struct this_node_config place;

    trial->node = (struct this_node){
        .file = {.conf = *conf, .tree = *trial->tree}
    };
    this_node_apply(&trial->node, config);
    *trial->tree = trial->node.file.tree;
    this_node_find_config(postgresql, postgresql->data_dir, &place);
    text_copy_cut(files->data_dir, sizeof files->data_dir, postgresql->data_dir);
    text_copy_cut(
        files->config_dir, sizeof files->config_dir,
        place.dir[0] == '\0' ? postgresql->data_dir : place.dir);
    text_copy_cut(files->base_name, sizeof files->base_name, place.base_name);
}

static void take_role(struct trial *trial, enum pgparams_role role)
{
    static char hba[TEXT_BYTES];
    static char ident[TEXT_BYTES];
    static struct problems problems; /* The validation of the file has told them. */
    const struct this_node *node = &trial->node;
    struct conf_postgresql postgresql = node->postgresql;
    const struct pgparams_input input = {
        .postgresql = &postgresql,
        .dynamic_parameters = tree_child(node->dynamic.postgresql, "parameters"),
        .standby_cluster = &node->dynamic.standby_cluster,
        .scope = node->file.conf.scope,
        .role = role,
        .default_max_locks = pg_default_max_locks(server_read_version(postgresql.data_dir)),
        .is_synchronous = node->dynamic.synchronous_mode != CONF_SYNC_OFF,
    };

    problems_init(&problems);
    postgresql.config_dir = trial->files.config_dir;
    pgparams_compute(&trial->params, trial->tree, &input, &problems);
    trial->left_out = tree_map(trial->tree);
    trial->texts.hba = print_lines(trial->params.hba, hba);
    trial->texts.ident = print_lines(trial->params.ident, ident);
}

/* --- PostgreSQL --- */

/* It takes no port, no socket and hardly any memory of the server that runs. */
static enum status start(const struct trial *trial, struct text *output, struct err *err)
{
    const struct conf_postgresql *postgresql = &trial->node.postgresql;
    const char *dir = trial->files.trial_dir;
    const char *hba = DIRS_PATH("--hba_file=%s/pg_hba.conf", dir);
    const char *ident = DIRS_PATH("--ident_file=%s/pg_ident.conf", dir);
    struct this_node_programs programs;
    const char *argv[] = {
        programs.postgres,
        "-D",
        dir,
        DIRS_PATH("--data_directory=%s", dir),
        "--listen_addresses=",
        "--port=1",
        "--unix_socket_directories=.",
        "--external_pid_file=trial.pid",
        "--shared_buffers=1MB",
        "--huge_pages=off",
        "--logging_collector=off",
        "--log_destination=stderr",
        "--log_line_prefix=",
        "--log_min_messages=warning",
        "--log_error_verbosity=default",
        "--lc_messages=C",
        NULL,
        NULL,
        NULL};
    size_t count = ARRAY_SIZE(argv) - 3;
    const struct run run = {
        .argv = argv,
        .environment = postgresql->environment,
        .limit_ms = TRIAL_MS,
        .output = output};

    if (trial->texts.hba != NULL) {
        argv[count++] = hba;
    }
    if (trial->texts.ident != NULL) {
        argv[count] = ident;
    }
    this_node_look_at_programs(postgresql, server_read_version(postgresql->data_dir), &programs);
    if (programs.missing[0] != '\0') {
        return ERR(err, NOT_FOUND, "the program %s was not found", programs.missing);
    }
    return run_process(&run, err) < 0 ? err->status : STATUS_OK;
}

/* Adds the complaint to the keys of `said`. True if the next round goes without its cause. */
static bool take_complaint(
    struct trial *trial, const struct trial_complaint *complaint, struct node *said)
{
    static char no_logins[] = "local all all reject\n";
    static char no_maps[] = "";
    const char *text = complaint->text;
    char name[PG_NAME_SIZE];

    if (complaint->subject != TRIAL_PARAMETERS) {
        const bool is_hba = complaint->subject == TRIAL_HBA;
        char **lines = is_hba ? &trial->texts.hba : &trial->texts.ident;
        char *const before = *lines;

        tree_put(trial->tree, said, DIRS_PATH("postgresql.%s", text), tree_map(trial->tree));
        *lines = is_hba ? no_logins : no_maps;
        return *lines != before;
    }
    if (!trial_blame(trial->texts.conf, text, name)) {
        tree_put(
            trial->tree, said, DIRS_PATH("PostgreSQL would not start: %s", text),
            tree_map(trial->tree));
        return false;
    }
    tree_put(
        trial->tree, said, DIRS_PATH("postgresql.parameters.%s: PostgreSQL says: %s", name, text),
        tree_map(trial->tree));
    tree_put(trial->tree, trial->left_out, name, tree_map(trial->tree));
    return true;
}

/* One fault hides those that PostgreSQL would find later, so it is asked until none is left. */
static enum status ask_role(struct trial *trial, struct node *said, struct err *err)
{
    static char bytes[OUTPUT_BYTES];
    bool goes_on = true;

    for (uint32_t round = 0; round < ROUNDS_MAX && goes_on; round++) {
        struct trial_complaint complaints[TRIAL_COMPLAINTS_MAX];
        char *live = NULL;
        struct text output;
        enum status status;
        uint32_t count;

        text_init(&output, bytes, sizeof bytes);
        trial->texts.conf = print_conf(trial);
        status = files_make_trial(&trial->files, &trial->texts, &live, err);
        free(live);
        if (status != STATUS_OK || start(trial, &output, err) != STATUS_OK) {
            return err->status;
        }
        count = trial_read(bytes, complaints);
        goes_on = false;
        for (uint32_t i = 0; i < count; i++) {
            goes_on = take_complaint(trial, &complaints[i], said) || goes_on;
        }
        if (count > 0 && !goes_on && !trial_passed(bytes)) {
            trial->stuck = tree_text(trial->tree, complaints[0].text);
        }
    }
    return STATUS_OK;
}

/* A replica must also be able to become the primary. */
static enum status ask(
    struct trial *trial, const struct conf *conf, const struct node *config, struct node *said,
    struct err *err)
{
    static const enum pgparams_role roles[] = {PGPARAMS_ROLE_PRIMARY, PGPARAMS_ROLE_REPLICA};

    take_settings(trial, conf, config);
    for (size_t i = 0; i < ARRAY_SIZE(roles); i++) {
        take_role(trial, roles[i]);
        if (ask_role(trial, said, err) != STATUS_OK) {
            return err->status;
        }
    }
    return tree_full(trial->tree) ? ERR(err, FULL, "out of memory") : STATUS_OK;
}

/* --- The verdict --- */

/* What PostgreSQL refuses already does not speak against a change of something else. */
static enum status compare(
    const struct inquiry *inquiry, struct trial *trial, bool *is_refused, struct err *err)
{
    struct node *said = tree_map(trial->tree);
    struct node *known = tree_map(trial->tree);
    const char *stuck;

    if (ask(trial, inquiry->wanted, inquiry->config, said, err) != STATUS_OK) {
        return err->status;
    }
    stuck = trial->stuck;
    if (said->count > 0 && ask(trial, inquiry->old, inquiry->config, known, err) != STATUS_OK) {
        return err->status;
    }
    for (const struct node *at = said->first; at != NULL; at = at->next) {
        if (tree_child(known, at->key) == NULL) {
            (void)fprintf(stderr, "%s%s\n", inquiry->daemon->pid == 0 ? "Warning: " : "", at->key);
            *is_refused = true;
        }
    }
    return stuck == NULL || *is_refused
               ? STATUS_OK
               : ERR(err, REFUSED, "its trial run also fails with the old settings: %s", stuck);
}

static void warn(const char *why)
{
    (void)fprintf(
        stderr,
        "Warning: this change was not tested with PostgreSQL, which may still reject it: %s\n",
        why);
}

/* It runs as the owner of the data. Returns REFUSES if PostgreSQL refuses something new. */
static int inquire(void *argument)
{
    static struct trial trial;
    const struct inquiry *inquiry = argument;
    char above[] = "/tmp/" PRODUCT_NAME ".check.XXXXXX";
    bool is_refused = false;
    struct err err;

    if (mkdtemp(above) == NULL) {
        warn(DIRS_PATH("could not create a directory in /tmp: %s", strerror(errno)));
        return 0;
    }
    trial.tree = &inquiry->daemon->ctl->tree;
    path_print(trial.files.trial_dir, sizeof trial.files.trial_dir, "%s/" TRIAL_DIR, above);
    if (compare(inquiry, &trial, &is_refused, &err) != STATUS_OK) {
        warn(err.text);
    }
    if (file_remove_tree(above, &err) != STATUS_OK) {
        (void)fprintf(stderr, "Warning: %s\n", err.text);
    }
    return is_refused ? REFUSES : 0;
}

static bool differs(const struct conf *old, const struct conf *wanted, const char *section)
{
    const struct node *before = tree_get(old->root, section);
    const struct node *after = tree_get(wanted->root, section);

    return before == NULL || after == NULL ? before != after : !tree_equal(before, after);
}

static const struct node *find_config(const struct own_daemon *daemon, const struct conf *conf)
{
    static struct this_node node;
    struct ctl *ctl = daemon->ctl;
    struct node *config = NULL;
    struct err silent;

    if (daemon->pid != 0 &&
        ctl_get_at(ctl, ctl->settings.own_url, "/config", &config, NULL, &silent) == STATUS_OK) {
        return config;
    }
    node = (struct this_node){.file.root = daemon->root, .postgresql = conf->postgresql};
    return this_node_stored_config(&node, &ctl->tree);
}

enum status trial_foresee(
    const struct own_daemon *daemon, const struct conf *old, const struct conf *wanted,
    struct err *err)
{
    const char *data_dir = wanted->postgresql.data_dir;
    struct inquiry inquiry = {.daemon = daemon, .old = old, .wanted = wanted};
    int status;

    if (wanted->witness || data_dir == NULL || !differs(old, wanted, "postgresql")) {
        return STATUS_OK;
    }
    if (differs(old, wanted, "tls")) {
        warn("only the daemon can create the certificates for the new tls settings");
        return STATUS_OK;
    }
    if (old->postgresql.data_dir == NULL || !file_exists(DIRS_PATH("%s/PG_VERSION", data_dir))) {
        warn("this node has no data yet");
        return STATUS_OK;
    }
    inquiry.config = find_config(daemon, wanted);
    status = run_process(
        &(struct run){.work = inquire, .argument = &inquiry, .user = data_dir, .dir = "/"}, err);
    if (status != 0 && status != REFUSES) {
        warn(err->text);
    }
    return status == REFUSES && daemon->pid != 0
               ? ERR(err, REFUSED, "PostgreSQL rejects this change, so \"%s\" was not modified",
                     daemon->path)
               : STATUS_OK;
}
