/*
 * All sources become one tree first; only then is anything judged, so that a later file
 * or a variable can still put right what an earlier one has wrong.
 */
#include "conf/load_sys.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/authority_gnutls.h"
#include "base/file_sys.h"
#include "base/mask.h"
#include "base/text.h"
#include "conf/env.h"
#include "conf/first_cluster.h"
#include "conf/limits_json.h"
#include "conf/network_sys.h"
#include "conf/sample_passwords.h"
#include "conf/secret_sys.h"
#include "conf/table.h"
#include "conf/tree_yaml.h"
#include "conf/value.h"

/* Nearly all settings need less. In a larger block the kernel would put a huge page. */
#define FIRST_MEMORY_BYTES ((size_t)1 << 20)

struct loader {
    struct tree *tree;
    struct node *root;
    enum conf_check check;
    struct problems *problems;
};

static enum status report(struct loader *loader, const struct err *err)
{
    problem_missing(loader->problems, NULL, "%s", err->text);
    return err->status;
}

/* Merges a parsed text over what was read before. */
static enum status add_text(
    struct loader *loader, const char *text, size_t length, const char *file)
{
    struct node *root = NULL;
    struct err err;
    enum status status =
        tree_yaml_parse_settings(loader->tree, text, length, file, &root, loader->problems, &err);

    if (status != STATUS_OK) {
        return report(loader, &err);
    }
    if (root->kind != NODE_MAP) {
        problem_error(loader->problems, root, "the settings must be a map of names to values");
        return STATUS_INVALID;
    }
    if (loader->root == NULL) {
        loader->root = root;
    } else {
        (void)tree_merge(loader->tree, loader->root, root);
    }
    return STATUS_OK;
}

/* Sections that other programs read, and roles, have secrets under names of their own. */
static bool is_secret_name(const char *name)
{
    return mask_judge_name(name) == MASK_SECRET;
}

/* Any variable may be the key of a storage. */
static bool is_secret(const struct node *node)
{
    const char *section = node->parent == NULL ? NULL : node->parent->key;

    return is_secret_name(node->key) || (section != NULL && text_equal(section, "environment"));
}

static bool has_password(const struct node *root, const char *path)
{
    struct tree_walk walk;

    tree_walk_init(&walk, root);
    while (tree_walk_next(&walk)) {
        const struct node *node = walk.node;

        if (node->key != NULL && node->text != NULL && node->text[0] != '\0' &&
            node->file != NULL && text_equal(node->file, path) && is_secret_name(node->key)) {
            return true;
        }
    }
    return false;
}

/* True if a directory above the file lets only its owner and its group in. */
static bool is_behind_closed_directory(const char *path)
{
    char *real = realpath(path, NULL);
    bool is_closed = false;
    struct stat info;

    for (char *slash = real == NULL ? NULL : strrchr(real, '/'); slash != NULL && slash != real;
         slash = strrchr(real, '/')) {
        *slash = '\0';
        is_closed = is_closed || (stat(real, &info) == 0 && (info.st_mode & S_IXOTH) == 0);
    }
    free(real);
    return is_closed;
}

/* A user that reads the superuser's password can do everything, and so can one that writes commands
 * here. But editors and templates write the mode 644, and no node shall stay down for that. */
static void check_mode(struct loader *loader, const char *path)
{
    const struct node file = {.file = path};
    struct stat info;
    bool is_writable;
    bool is_shielded;

    if (stat(path, &info) != 0) {
        return; /* It was read a moment ago, and is gone. */
    }
    is_writable = (info.st_mode & S_IWOTH) != 0;
    if (!is_writable && ((info.st_mode & S_IROTH) == 0 || !has_password(loader->root, path))) {
        return;
    }
    is_shielded = is_behind_closed_directory(path);
    (is_writable && !is_shielded ? problem_error : problem_mistake)(
        loader->problems, &file, "%s%s; run chmod o-rwx",
        is_writable ? "is writable by every user of this machine"
                    : "contains passwords, and is readable by every user of this machine",
        is_shielded ? " if its directory becomes accessible" : "");
}

static enum status add_file(struct loader *loader, const char *path)
{
    const char *name = tree_text(loader->tree, path);
    char *text = NULL;
    size_t length = 0;
    struct err err;
    enum status status = file_read_alloc(path, CONF_FILE_BYTES, &text, &length, &err);

    if (status != STATUS_OK) {
        const bool is_forbidden = access(path, R_OK) == -1 && errno == EACCES;

        problem_missing(
            loader->problems, NULL, "%s%s", err.text,
            is_forbidden
                ? "; change the file's owner to the user that runs this program, or use sudo"
                : "");
        return status;
    }
    status = add_text(loader, text, length, name);
    free(text);
    if (status == STATUS_OK && loader->check != CONF_CHECK_CTL) {
        check_mode(loader, path);
    }
    return status;
}

static int is_settings_file(const struct dirent *entry)
{
    return entry->d_name[0] != '.' &&
           (text_ends_with(entry->d_name, ".yml") || text_ends_with(entry->d_name, ".yaml"));
}

/* Not alphasort(): the order must not depend on the locale. */
static int by_name(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

static enum status add_directory(struct loader *loader, const char *path)
{
    enum status status = STATUS_OK;
    struct dirent **entries = NULL;
    const int count = scandir(path, &entries, is_settings_file, by_name);

    if (count == -1) {
        problem_missing(loader->problems, path, "could not be read");
        return STATUS_IO;
    }
    if (count == 0) {
        problem_missing(loader->problems, path, "no *.yml or *.yaml in this directory");
        status = STATUS_NOT_FOUND;
    }
    for (int i = 0; i < count; i++) {
        char name[4096];
        struct text text;
        enum status one = STATUS_OK;

        text_init(&text, name, sizeof name);
        text_addf(&text, "%s/%s", path, entries[i]->d_name);
        /* Go on after a bad file: whoever mends this one wants to know of the others. */
        one = add_file(loader, name);
        status = status == STATUS_OK ? one : status;
        free(entries[i]);
    }
    free(entries);
    return status;
}

static enum status add_path(struct loader *loader, const char *path)
{
    struct stat info;

    if (stat(path, &info) == 0 && S_ISDIR(info.st_mode)) {
        return add_directory(loader, path);
    }
    return add_file(loader, path);
}

/* Lists and maps may come without their brackets, as Patroni has it. */
static enum status parse_branch(
    struct loader *loader, const struct env_variable *variable, bool is_map, const char *file,
    struct node **node)
{
    const char *value = variable->value + strspn(variable->value, " ");
    const bool whole = is_map ? value[0] == '{' : value[0] == '-' || strchr(value, '[') != NULL;
    const char *open = is_map ? "{" : "[";
    const char *close = is_map ? "}" : "]";
    const size_t size = strlen(value) + sizeof "[]";
    char *text = malloc(size);
    struct text builder;
    struct err err;
    enum status status = STATUS_OK;

    ASSERT(text != NULL);
    text_init(&builder, text, size);
    text_addf(&builder, "%s%s%s", whole ? "" : open, value, whole ? "" : close);
    status = tree_yaml_parse(loader->tree, text, builder.length, file, node, &err);
    free(text);
    return status == STATUS_OK ? STATUS_OK : report(loader, &err);
}

static const char *why_ignored(const struct env_variable *variable)
{
    if (env_is_dcs(variable)) {
        return "is ignored, because pgbaton uses no external store; see the raft: section";
    }
    if (env_is_role(variable)) {
        return "is ignored, because roles cannot be created from environment variables; specify "
               "the role, its password and its options in bootstrap.users";
    }
    return "is ignored, because there is no such setting";
}

/* Docker keeps the quotes of "- NAME='value'" and of its env_file. */
static bool is_quoted(const char *value)
{
    const size_t length = strlen(value);

    return length > 1 && (value[0] == '"' || value[0] == '\'') && value[length - 1] == value[0];
}

static enum status put_variable(struct loader *loader, const struct env_variable *variable)
{
    char path[TREE_PATH_MAX];
    const struct conf_key *key = env_find(variable, path);
    const char *file = tree_text(loader->tree, variable->name);
    struct node *node = NULL;
    enum status status = STATUS_OK;

    if (key == NULL) {
        const char *near = env_near(variable);

        problem_notice(
            loader->problems, variable->name, "%s%s%s%s", why_ignored(variable),
            near == NULL ? "" : "; did you mean \"PGBATON_", near == NULL ? "" : near,
            near == NULL ? "" : "\"?");
        return STATUS_OK;
    }
    /* A format has fields in it; without one it is a list of names. */
    if (conf_type_is_open(key->type) &&
        !(key->type == CONF_TYPE_FIELDS && strstr(variable->value, "%(") != NULL)) {
        status = parse_branch(loader, variable, key->type == CONF_TYPE_MAP, file, &node);
    } else {
        if (is_quoted(variable->value)) {
            problem_notice(
                loader->problems, variable->name,
                "has quotes around its value, which become part of the value; remove them");
        }
        /* A password may be the word null. */
        node = key->type == CONF_TYPE_SECRET
                   ? tree_string(loader->tree, variable->value)
                   : tree_scalar(loader->tree, tree_plain_kind(variable->value), variable->value);
    }
    if (status == STATUS_OK && node != NULL) {
        node->file = file;
        node->line = 0;
        tree_put_path(loader->tree, loader->root, path, node);
    }
    return status;
}

static enum status add_environment(struct loader *loader, const char *const *environment)
{
    static const enum env_prefix order[] = {ENV_PREFIX_PATRONI, ENV_PREFIX_PGBATON};
    enum status status = STATUS_OK;

    for (size_t i = 0; i < ARRAY_SIZE(order); i++) {
        for (const char *const *at = environment; *at != NULL; at++) {
            const struct env_variable variable = env_split(*at);

            if (variable.prefix == order[i] && variable.value[0] != '\0' &&
                !env_is_configuration(&variable)) {
                const enum status one = put_variable(loader, &variable);

                status = status == STATUS_OK ? one : status;
            }
        }
    }
    return status;
}

/* The whole settings as one variable; PGBATON's wins. An empty value if there is none. */
static struct env_variable find_configuration(const char *const *environment)
{
    struct env_variable found = {.value = ""};

    for (const char *const *at = environment; *at != NULL; at++) {
        const struct env_variable variable = env_split(*at);

        if (env_is_configuration(&variable) && variable.value[0] != '\0' &&
            variable.prefix > found.prefix) {
            found = variable;
        }
    }
    return found;
}

static enum status add_sources(
    struct loader *loader, const char *path, const char *const *environment)
{
    const struct env_variable whole = find_configuration(environment);
    enum status status = STATUS_OK;
    enum status variables = STATUS_OK;

    if (path == NULL && whole.value[0] != '\0') {
        return add_text(
            loader, whole.value, strlen(whole.value), tree_text(loader->tree, whole.name));
    }
    if (path != NULL) {
        status = add_path(loader, path);
    }
    if (loader->root == NULL) {
        loader->root = tree_map(loader->tree);
    }
    variables = add_environment(loader, environment);
    return status == STATUS_OK ? variables : status;
}

static enum status gather(struct loader *loader, const char *path, const char *const *environment)
{
    const enum status status = add_sources(loader, path, environment);
    const uint32_t errors = loader->problems->error_count;

    if (status != STATUS_OK || loader->root == NULL) {
        return status;
    }
    secret_read_files(loader->tree, loader->root, loader->check, loader->problems);
    return loader->problems->error_count > errors ? STATUS_INVALID : STATUS_OK;
}

enum status conf_gather(
    struct tree *tree, const char *path, const char *const *environment, struct node **root,
    struct err *err)
{
    struct problems problems;
    struct loader loader = {.tree = tree, .check = CONF_CHECK_CTL, .problems = &problems};
    enum status status;

    problems_init(&problems);
    status = gather(&loader, path, environment);
    *root = loader.root;
    for (uint32_t i = 0; i < problems.count && status != STATUS_OK; i++) {
        if (problems.items[i].is_error) {
            return err_set(err, status, "%s", problems.items[i].text);
        }
    }
    return status == STATUS_OK ? STATUS_OK : err_set(err, status, "the settings could not be read");
}

/*
 * Samples of Patroni have relative paths, which begin where the program was started. PostgreSQL,
 * the guard and commands of the user run in other directories: they need the whole of a path.
 */
static void complete_paths(struct loader *loader)
{
    static const struct {
        const char *key;
        bool may_be_odd; /* A node can run with a path that begins with ~ or a variable. */
    } paths[] = {
        {"raft.data_dir",         true },
        {"postgresql.data_dir",   false},
        {"postgresql.config_dir", false},
        {"postgresql.bin_dir",    false},
        {"postgresql.pgpass",     true },
    };
    char *here = getcwd(NULL, 0);

    for (size_t i = 0; here != NULL && i < ARRAY_SIZE(paths); i++) {
        const struct node *node = tree_get(loader->root, paths[i].key);
        const char *value = node_text(node);
        char whole[4096];
        struct text text;
        struct node *put;

        if (value == NULL || value[0] == '\0' || value[0] == '/' || value_is_template(value)) {
            continue;
        }
        if (value[0] == '~' || value[0] == '$') {
            (paths[i].may_be_odd ? problem_mistake : problem_error)(
                loader->problems, node,
                "\"%s\" is not a valid path, because only a shell expands \"%c\"; specify the "
                "absolute path",
                value, value[0]);
            continue;
        }
        text_init(&text, whole, sizeof whole);
        text_addf(&text, "%s/%s", text_equal(here, "/") ? "" : here, value);
        put = tree_string(loader->tree, whole);
        if (put != NULL) {
            put->file = node->file;
            put->line = node->line;
            tree_put_path(loader->tree, loader->root, paths[i].key, put);
        }
    }
    free(here);
}

static bool has_file(const char *dir, const char *name)
{
    char path[4096];
    struct text text;

    text_init(&text, path, sizeof path);
    text_addf(&text, "%s/%s", dir == NULL ? "" : dir, name);
    return access(path, F_OK) == 0;
}

static void check_authority(const struct node *secret, struct problems *problems)
{
    char pem[AUTHORITY_PEM_SIZE];
    struct text text;
    struct err err;

    text_init(&text, pem, sizeof pem);
    if (node_text(secret) != NULL && secret->text[0] != '\0' &&
        authority_print(secret->text, &text, &err) != STATUS_OK) {
        problem_error(problems, secret, "%s", err.text);
    }
}

/* The checks that need a library, or a look at this machine. */
static void check_more(
    const struct conf *conf, enum conf_check check, bool may_begin, struct problems *problems)
{
    const uint32_t first = problems->count;
    bool is_blank;

    if (check == CONF_CHECK_CTL) {
        return;
    }
    limits_check(conf->root, false, problems);
    network_check_allowlist(conf->restapi.allowlist, problems);
    check_authority(tree_get(conf->root, "tls.authority_secret"), problems);
    check_authority(tree_get(conf->root, "tls.other_authority_secret"), problems);
    is_blank = !has_file(conf->postgresql.data_dir, "PG_VERSION") &&
               !has_file(conf->raft.data_dir, "data.mdb");
    if (is_blank) {
        first_cluster_check(conf, problems);
    }
    if (check == CONF_CHECK_STRICT) {
        problems_refuse_mistakes(problems, first);
    }
    /* Its mistakes stay mistakes: a node that joins or is adopted cannot choose passwords. */
    sample_passwords_check(conf, is_blank && may_begin, problems);
}

/* `file->tree` says afterwards whether the memory was too small. */
static enum status load_into(
    struct conf_file *file, size_t memory_bytes, const char *path, const char *const *environment,
    enum conf_check check, bool may_begin, struct problems *problems)
{
    const uint32_t errors_before = problems->error_count;
    struct loader loader = {.tree = &file->tree, .check = check, .problems = problems};
    enum status status = STATUS_OK;

    *file = (struct conf_file){.memory = malloc(memory_bytes)};
    if (file->memory == NULL) {
        problem_missing(problems, path, "out of memory for the settings");
        return STATUS_FULL;
    }
    tree_init(&file->tree, file->memory, memory_bytes);
    status = gather(&loader, path, environment);
    complete_paths(&loader);
    file->root = loader.root;
    /* With a file missing, complaints about missing settings would only mislead. */
    if (status == STATUS_OK && !tree_full(&file->tree)) {
        conf_read(&file->conf, &file->tree, loader.root, path, check, problems);
        check_more(&file->conf, check, may_begin, problems);
    }
    if (status == STATUS_OK && problems->error_count > errors_before) {
        status = STATUS_INVALID;
    }
    if (status == STATUS_OK && tree_full(&file->tree)) {
        problem_missing(
            problems, path, "the settings are larger than %zu bytes when parsed; shorten them",
            memory_bytes);
        status = STATUS_FULL;
    }
    return status;
}

/* `may_begin`: for all that the caller knows, these settings are for a new cluster. */
static enum status load(
    struct conf_file *file, const char *path, const char *const *environment, enum conf_check check,
    bool may_begin, struct problems *problems)
{
    const struct problems before = *problems;
    enum status status =
        load_into(file, FIRST_MEMORY_BYTES, path, environment, check, may_begin, problems);

    if (tree_full(&file->tree)) {
        conf_unload(file);
        *problems = before;
        status = load_into(file, CONF_MEMORY_BYTES, path, environment, check, may_begin, problems);
    }
    if (status != STATUS_OK) {
        conf_unload(file);
    }
    return status;
}

enum status conf_load(
    struct conf_file *file, const char *path, const char *const *environment, enum conf_check check,
    struct problems *problems)
{
    return load(file, path, environment, check, false, problems);
}

void conf_unload(struct conf_file *file)
{
    free(file->memory);
    *file = (struct conf_file){.memory = NULL};
}

/* Only a warning: the settings may be meant for another machine. */
static void check_programs(const struct conf_file *file, struct problems *problems)
{
    const struct conf_postgresql *postgresql = &file->conf.postgresql;
    const char *const names[] = {
        postgresql->bin_name.postgres,       postgresql->bin_name.initdb,
        postgresql->bin_name.pg_controldata, postgresql->bin_name.pg_basebackup,
        postgresql->bin_name.pg_rewind,
    };

    for (size_t i = 0; postgresql->bin_dir != NULL && i < ARRAY_SIZE(names); i++) {
        char path[4096];
        struct text text;

        text_init(&text, path, sizeof path);
        text_addf(
            &text, "%s%s%s", names[i][0] == '/' ? "" : postgresql->bin_dir,
            names[i][0] == '/' ? "" : "/", names[i]);
        if (access(path, X_OK) != 0) {
            problem_warning(
                problems, tree_get(file->root, "postgresql.bin_dir"),
                "the program %s does not exist on this machine; install PostgreSQL, or specify the "
                "directory that contains it",
                path);
            return; /* The others may be where this one is. */
        }
    }
}

static void hide_secrets(struct node *root)
{
    struct tree_walk walk;

    tree_walk_init(&walk, root);
    while (tree_walk_next(&walk)) {
        if (walk.node->key != NULL && node_text(walk.node) != NULL && is_secret(walk.node)) {
            struct node *secret = tree_child_mutable(walk.node->parent, walk.node->key);

            secret->kind = NODE_STRING;
            secret->text = MASK_STARS;
        }
    }
}

static int print_settings(struct conf_file *file)
{
    static char data[CONF_FILE_BYTES];
    struct text text;
    struct err err;

    hide_secrets(file->root);
    text_init(&text, data, sizeof data);
    if (tree_yaml_print(file->root, &text, &err) != STATUS_OK) {
        (void)fprintf(stderr, "%s\n", err.text);
        return 1;
    }
    return fputs(data, stdout) == EOF ? 1 : 0;
}

/* True if the node of these settings has run on this machine, and so has a store. */
static bool was_member(const char *path, const char *const *environment)
{
    struct problems problems;
    struct conf_file file;
    bool has_store;

    problems_init(&problems);
    if (conf_load(&file, path, environment, CONF_CHECK_CTL, &problems) != STATUS_OK) {
        return false;
    }
    has_store = has_file(file.conf.raft.data_dir, "data.mdb");
    conf_unload(&file);
    return has_store;
}

/* Packages replace the daemon only if this passes. So a member passes if it would start. */
static enum status load_to_validate(
    struct conf_file *file, const char *path, const char *const *environment,
    struct problems *problems)
{
    enum status status = STATUS_OK;

    if (!was_member(path, environment)) {
        return load(file, path, environment, CONF_CHECK_STRICT, true, problems);
    }
    status = conf_load(file, path, environment, CONF_CHECK_START, problems);
    if (status == STATUS_OK) {
        struct problems if_new;

        problems_init(&if_new);
        conf_check_new(&file->conf, &file->tree, &if_new);
        for (uint32_t i = 0; i < if_new.count; i++) {
            problem_notice(problems, NULL, "%s", if_new.items[i].text);
        }
    }
    return status;
}

int conf_check_main(
    const char *path, const char *const *environment, conf_check_files *check_files, bool print)
{
    int code;
    struct problems problems;
    struct conf_file file;
    enum status status = STATUS_OK;

    problems_init(&problems);
    status = load_to_validate(&file, path, environment, &problems);
    if (status == STATUS_OK) {
        check_programs(&file, &problems);
    }
    if (status == STATUS_OK && check_files != NULL) {
        check_files(&file.conf, &problems);
    }
    for (uint32_t i = 0; i < problems.count; i++) {
        (void)fprintf(
            stderr, "%s%s\n",
            problems.items[i].is_error ? "" : "warning: ", problems.items[i].text);
    }
    if (problems.error_count + problems.warning_count > problems.count) {
        (void)fprintf(
            stderr, "and %u more\n",
            problems.error_count + problems.warning_count - problems.count);
    }
    if (status != STATUS_OK) {
        return 1;
    }
    code = problems.error_count > 0 ? 1 : 0;
    if (code == 0 && print) {
        code = print_settings(&file);
    }
    conf_unload(&file);
    return code;
}
