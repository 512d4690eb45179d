/*
 * Finds the servers that a package of PostgreSQL has made on this machine.
 */
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/pgconf_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/setup/from_server_impl.h"

#define FIRST_OID_OF_USERS 16384

/* Without the parameter, the data lie beside the file. */
static const char *find_data(struct ctl *ctl, const char *configuration)
{
    struct pgconf conf = {.tree = &ctl->tree};
    char beside[DIRS_PATH_SIZE];
    const char *named;
    struct err err;

    if (pgconf_read(&conf, configuration, &err) != STATUS_OK) {
        (void)printf("Warning: %s. That server may not be detected.\n", err.text);
    }
    named = node_text(tree_child(conf.parameters, "data_directory"));
    if (named != NULL) {
        return named;
    }
    dirs_find_parent(configuration, beside);
    return server_print(ctl, "%s", beside);
}

static void add_servers(struct ctl *ctl, const struct layout *layout, struct node *dirs)
{
    glob_t found;

    if (glob(DIRS_PATH("%s/postgresql.conf", layout->server_settings), 0, NULL, &found) != 0) {
        return;
    }
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *dir = find_data(ctl, found.gl_pathv[i]);

        if (server_read_version(dir) != 0 &&
            !file_exists(DIRS_PATH("%s/" PRODUCT_NAME ".record", dir))) {
            tree_append(dirs, tree_string(&ctl->tree, dir));
        }
    }
    globfree(&found);
}

const struct node *server_list_packaged(struct ctl *ctl)
{
    struct node *dirs = tree_list(&ctl->tree);

    if (dirs == NULL) {
        return NULL;
    }
    for (enum layout_id id = 0; id < LAYOUT_COUNT; id++) {
        add_servers(ctl, layout_get(id), dirs);
    }
    return dirs->first;
}

/* The name of a database's directory, and that of a table's file, begins with a number. */
static bool is_of_user(const char *name)
{
    return strtoul(name, NULL, 10) >= FIRST_OID_OF_USERS;
}

static enum status look_at_table(const char *path, const char *name, void *is_used, struct err *err)
{
    (void)path;
    (void)err;
    if (is_of_user(name)) {
        *(bool *)is_used = true;
    }
    return STATUS_OK;
}

static enum status look_at_database(
    const char *path, const char *name, void *is_used, struct err *err)
{
    if (is_of_user(name)) {
        *(bool *)is_used = true;
        return STATUS_OK;
    }
    return dirs_each(path, look_at_table, is_used, err);
}

void server_warn_of_databases(struct ctl *ctl)
{
    for (const struct node *dir = server_list_packaged(ctl); dir != NULL; dir = dir->next) {
        const char *base = DIRS_PATH("%s/base", dir->text);
        bool is_used = false;
        struct err err;

        if (dirs_each(base, look_at_database, &is_used, &err) != STATUS_OK) {
            (void)printf(
                "Warning: %s. An existing database is imported only with --from-server.\n",
                err.text);
        } else if (is_used) {
            (void)printf(
                "Warning: %s contains a database, which is imported only with --from-server.\n",
                dir->text);
        }
    }
}

/* A line of this file is like "0::/system.slice/postgresql@15-main.service". A server that somebody
 * has started by hand may be in ssh.service, so only a unit with PostgreSQL's name counts. */
const char *server_find_unit(struct ctl *ctl, const char *dir)
{
    struct postmaster postmaster;
    char groups[16384];
    struct err none; /* A machine without cgroups has no units. */

    if (server_read_pid(dir, &postmaster, &none) != STATUS_OK ||
        file_read(
            DIRS_PATH("/proc/%d/cgroup", postmaster.pid), groups, sizeof groups, NULL, &none) !=
            STATUS_OK) {
        return "";
    }
    for (char *rest = groups; rest != NULL;) {
        const char *group = strsep(&rest, "/\n");

        if (strstr(group, "postgres") != NULL && text_ends_with(group, ".service")) {
            return server_print(ctl, "%s", group);
        }
    }
    return "";
}
