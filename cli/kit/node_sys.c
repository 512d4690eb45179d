#include "cli/kit/node_sys.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "base/path.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/installed_sys.h"
#include "cli/kit/run_sys.h"
#include "conf/tls.h"
#include "conf/tree_json.h"
#include "pgctl/format/opts.h"
#include "pgctl/format/settings.h"
#include "pgctl/os/programs_sys.h"
#include "pgctl/record.h"
#include "raft/disk_sys.h"

const char *const *this_node_environment(void)
{
    return (const char *const *)environ;
}

enum status this_node_load(const char *path, struct this_node *node, struct err *err)
{
    const struct conf *conf = &node->file.conf;
    struct problems problems;

    *node = (struct this_node){.path = path};
    problems_init(&problems);
    if (conf_load(&node->file, path, this_node_environment(), CONF_CHECK_CTL, &problems) !=
            STATUS_OK &&
        path != NULL) {
        return ERR(err, INVALID, "\"%s\" cannot be read; `" CTL_NAME " check` shows why", path);
    }
    if (node->file.memory == NULL || conf->name == NULL ||
        (conf->postgresql.data_dir == NULL && !conf->witness)) {
        return ERR(
            err, INVALID,
            "this machine has no readable node settings; run this command on a node of the "
            "cluster, with sudo");
    }
    node->postgresql = conf->postgresql;
    conf_tls_imply(conf, false, &node->file.tree, &node->postgresql);
    return STATUS_OK;
}

const struct node *this_node_stored_config(const struct this_node *node, struct tree *tree)
{
    const char *data_dir = node->postgresql.data_dir;
    struct node *config = NULL;
    char *text = NULL;
    size_t length = 0;
    struct err none;
    const bool has_copy = data_dir != NULL &&
                          file_read_alloc(
                              DIRS_PATH("%s/patroni.dynamic.json", data_dir), CONF_FILE_BYTES,
                              &text, &length, &none) == STATUS_OK &&
                          tree_json_parse(tree, text, length, &config, &none) == STATUS_OK;

    free(text);
    return has_copy ? config : tree_get(node->file.root, "bootstrap.dcs");
}

void this_node_apply(struct this_node *node, const struct node *config)
{
    const struct conf *conf = &node->file.conf;
    struct tree *tree = &node->file.tree;
    struct problems problems; /* The daemons report these. */

    problems_init(&problems);
    conf_dynamic_read(&node->dynamic, tree, config, &problems);
    conf_postgresql_read(&node->postgresql, tree, conf, node->dynamic.postgresql, &problems);
    conf_tls_imply(
        conf, node->dynamic.standby_cluster.active && !node->dynamic.shared_authority, tree,
        &node->postgresql);
}

static enum status remove_list(const char *data_dir, const char *name, struct err *err)
{
    const char *path = DIRS_PATH("%s/%s", data_dir, name);

    return file_is_missing(path) ? STATUS_OK : file_remove(path, err);
}

enum status this_node_forget_members(const char *data_dir, struct err *err)
{
    if (data_dir == NULL || data_dir[0] == '\0') {
        return STATUS_OK;
    }
    return remove_list(data_dir, RECORD_REMOVED_FILE_NAME, err) == STATUS_OK
               ? remove_list(data_dir, RECORD_MEMBERS_FILE_NAME, err)
               : err->status;
}

bool this_node_was_member(const char *store_dir)
{
    return file_exists(DIRS_PATH("%s/data.mdb", store_dir));
}

/* Without a lock file there was no daemon yet, and none is made for it. */
bool this_node_runs(const char *store_dir)
{
    struct err err;
    int fd;

    if (!file_exists(DIRS_PATH("%s/owner.lock", store_dir))) {
        return false;
    }
    if (disk_lock(store_dir, &fd, &err) == STATUS_OK) {
        disk_unlock(fd);
        return false;
    }
    return err.status == STATUS_REFUSED;
}

static const char *or_default(const char *text, const char *fallback)
{
    return text == NULL ? fallback : text;
}

static bool find_dir(
    const struct conf_postgresql *conf, const char *postgres, const char *path, uint32_t major,
    char dir[THIS_NODE_PATH_SIZE])
{
    if (conf->bin_dir != NULL ||
        (!programs_find(postgres, path, "", major, dir, THIS_NODE_PATH_SIZE) &&
         !installed_find(major, dir, THIS_NODE_PATH_SIZE))) {
        text_copy_cut(dir, THIS_NODE_PATH_SIZE, or_default(conf->bin_dir, ""));
    }
    return dir[0] != '\0';
}

bool this_node_find_programs(
    const struct conf_postgresql *conf, uint32_t major, char dir[THIS_NODE_PATH_SIZE])
{
    return find_dir(conf, "postgres", "", major, dir);
}

void this_node_look_at_programs(
    const struct conf_postgresql *conf, uint32_t data_major, struct this_node_programs *programs)
{
    const char *const names[] = {
        or_default(conf->bin_name.postgres, "postgres"),
        or_default(conf->bin_name.initdb, "initdb"),
        or_default(conf->bin_name.pg_controldata, "pg_controldata"),
        or_default(conf->bin_name.pg_basebackup, "pg_basebackup"),
        or_default(conf->bin_name.pg_rewind, "pg_rewind"),
        "pg_waldump",
    };
    char dir[THIS_NODE_PATH_SIZE];
    const bool is_found = find_dir(conf, names[0], or_default(getenv("PATH"), ""), data_major, dir);

    *programs = (struct this_node_programs){.major = 0};
    text_copy_cut(programs->dir, sizeof programs->dir, dir);
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        /* An absolute path may be that of another directory. */
        if (!is_found || (names[i][0] != '/' && !programs_are_in(dir, names[i]))) {
            text_copy_cut(programs->missing, sizeof programs->missing, names[i]);
            return;
        }
    }
    path_print(
        programs->postgres, sizeof programs->postgres, "%s%s%s", names[0][0] == '/' ? "" : dir,
        names[0][0] == '/' ? "" : "/", names[0]);
    (void)run_program(
        (const char *const[]){programs->postgres, "--version", NULL}, programs->version,
        sizeof programs->version);
    programs->version[strcspn(programs->version, "\n")] = '\0';
    programs->major = programs_major(programs->version);
}

void this_node_find_config(
    const struct conf_postgresql *conf, const char *data_dir, struct this_node_config *config)
{
    char file[THIS_NODE_PATH_SIZE];
    char dir[THIS_NODE_PATH_SIZE];
    char text[8192];
    struct err err;

    dirs_copy_path(config->dir, conf->config_dir == NULL ? "" : conf->config_dir);
    text_copy_cut(
        config->base_name, sizeof config->base_name,
        conf->config_base_name == NULL ? "postgresql" : conf->config_base_name);
    if (file_read(DIRS_PATH("%s/postmaster.opts", data_dir), text, sizeof text, NULL, &err) ==
            STATUS_OK &&
        opts_find_config(text, file, dir, sizeof file) && text_ends_with(file, ".conf") &&
        file_exists(file)) {
        dirs_find_parent(file, dir);
        /* A copy has the file of its original, whose directory is not ours. */
        if (!file_exists(DIRS_PATH("%s/PG_VERSION", dir)) || dirs_lies_in(data_dir, dir)) {
            dirs_copy_path(config->dir, dir);
            file[strlen(file) - strlen(".conf")] = '\0';
            text_copy_cut(config->base_name, sizeof config->base_name, strrchr(file, '/') + 1);
        }
    }
    if (text_equal(config->dir, data_dir) ||
        (dirs_lies_in(config->dir, data_dir) && dirs_lies_in(data_dir, config->dir))) {
        config->dir[0] = '\0';
    }
    text_copy_cut(
        config->file, sizeof config->file,
        DIRS_PATH(
            "%s/%s.conf", config->dir[0] != '\0' ? config->dir : data_dir, config->base_name));
}

static void add_parameters(const struct node *parameters, struct text *out)
{
    const struct node *at = parameters == NULL ? NULL : parameters->first;

    for (; at != NULL; at = at->next) {
        /* The daemon writes wal_keep_size in the place of its old name. */
        if (node_text(at) != NULL && !text_equal_nocase(at->key, "wal_keep_segments")) {
            settings_add(out, at->key, node_text(at));
        }
    }
}

/* PostgreSQL reads them all before it prints one. */
static uint32_t ask_postgres(
    const char *postgres, const char *dir, struct trial_complaint complaints[TRIAL_COMPLAINTS_MAX])
{
    const char *const arguments[] = {postgres,           "-C", "port", "-D", dir, "-c",
                                     "log_line_prefix=", NULL};
    char output[8192];

    return run_program(arguments, output, sizeof output) > 0 ? trial_read(output, complaints) : 0;
}

/* Before there is a database, PostgreSQL reads them in a directory that has nothing else. */
uint32_t this_node_try_parameters(
    const char *postgres, const struct conf_postgresql *postgresql,
    struct trial_complaint complaints[TRIAL_COMPLAINTS_MAX])
{
    char above[] = "/tmp/pgbaton.check.XXXXXX";
    char dir[sizeof above + 32];
    static char settings[CONF_FILE_BYTES];
    uint32_t count = 0;
    struct text text;
    struct err err;

    text_init(&text, settings, sizeof settings);
    add_parameters(postgresql->parameters, &text);
    add_parameters(postgresql->parameters_primary, &text);
    if (text.length == 0 || text_overflowed(&text) || mkdtemp(above) == NULL) {
        return 0;
    }
    path_print(dir, sizeof dir, "%s/%s", above, TRIAL_DIR);
    if (mkdir(dir, 0700) == 0 &&
        file_replace(DIRS_PATH("%s/postgresql.auto.conf", dir), "", 0, 0600, &err) == STATUS_OK &&
        file_replace(DIRS_PATH("%s/postgresql.conf", dir), settings, text.length, 0600, &err) ==
            STATUS_OK) {
        count = ask_postgres(postgres, dir, complaints);
    }
    (void)!file_remove_tree(above, &err);
    return count;
}
