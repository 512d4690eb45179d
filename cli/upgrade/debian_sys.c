#include "cli/upgrade/debian_sys.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/file_sys.h"
#include "base/layout.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/pgconf_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/member.h"
#include "pgctl/record.h"

#define FIRST_OID_OF_USERS 16384

struct walk {
    const struct upgrade *upgrade;
    struct tree *tree;
    bool is_done;
    const char *version; /* Of the servers that are being visited. */
};

/* The name of a database's folder, of a table's file and of a tablespace begins with a number. */
static enum status refuse_if_users(
    const char *path, const char *name, void *context, struct err *err)
{
    (void)context;
    if (strtoul(name, NULL, 10) >= FIRST_OID_OF_USERS) {
        return ERR(err, REFUSED, "a user created \"%s\"", path);
    }
    return STATUS_OK;
}

static enum status visit_database(
    const char *path, const char *name, void *context, struct err *err)
{
    if (refuse_if_users(path, name, context, err) != STATUS_OK) {
        return err->status;
    }
    return dirs_each(path, refuse_if_users, context, err);
}

/* A directory that is missing or cannot be read may have data, as on a volume that is away. */
static bool is_unused(const char *dir, const struct upgrade *upgrade)
{
    struct err why;

    if (dir[0] != '/' || !file_exists(DIRS_PATH("%s/base", dir)) || server_may_run(dir) ||
        file_exists(DIRS_PATH("%s/" RECORD_FILE_NAME, dir)) ||
        dirs_lies_in(upgrade->new_data, dir)) {
        return false;
    }
    return dirs_each(DIRS_PATH("%s/base", dir), visit_database, NULL, &why) == STATUS_OK &&
           dirs_each(DIRS_PATH("%s/pg_tblspc", dir), refuse_if_users, NULL, &why) == STATUS_OK;
}

static void advise_removal(const struct walk *walk, const char *name, const char *dir)
{
    if (text_equal(dir, walk->upgrade->old_data) && !file_exists(dir)) {
        /* Debian may find the new server at the old port. Without a directory it stops nothing. */
        (void)printf(
            "It held the data of the old version. Remove it, and ignore the warnings that the data "
            "are missing and that a server is still running: sudo pg_dropcluster --stop %s %s\n",
            walk->version, name);
    } else if (is_unused(dir, walk->upgrade)) {
        (void)printf(
            "It is not running, and has no tables. Remove it: sudo pg_dropcluster %s %s\n",
            walk->version, name);
    } else {
        (void)printf("It may be in use, so keep it.\n");
    }
}

static enum status visit_server(const char *path, const char *name, void *context, struct err *err)
{
    const struct walk *walk = context;
    const char *file = DIRS_PATH("%s/postgresql.conf", path);
    struct pgconf conf = {.tree = walk->tree};

    if (!file_exists(file)) {
        return STATUS_OK;
    }
    (void)printf(
        "The server %s/%s is registered with Debian's tools, so Debian's pg_dump may stay at "
        "version %s, and fail with \"server version mismatch\". After the upgrade, make your jobs "
        "run %s/pg_dump.\n",
        walk->version, name, walk->version, walk->upgrade->new_programs);
    if (!walk->is_done) {
        return STATUS_OK;
    }
    if (pgconf_read(&conf, file, err) != STATUS_OK) {
        return err->status;
    }
    advise_removal(walk, name, member_field(conf.parameters, "data_directory"));
    return STATUS_OK;
}

static enum status visit_version(const char *path, const char *name, void *context, struct err *err)
{
    struct walk *walk = context;
    char *end = NULL;
    const double version = strtod(name, &end); /* 9.6 is one too. */

    if (*end != '\0' || version >= walk->upgrade->to) {
        return STATUS_OK;
    }
    walk->version = name;
    return dirs_each(path, visit_server, walk, err);
}

static void tell(struct walk walk)
{
    const char *root = getenv("PG_CLUSTER_CONF_ROOT"); /* Debian's tools obey this variable. */
    struct err err;

    if (dirs_each(root != NULL ? root : LAYOUT_DEBIAN_SERVERS, visit_version, &walk, &err) !=
        STATUS_OK) {
        (void)printf(
            "Warning: could not check all servers registered with Debian's tools: %s\n", err.text);
    }
}

void debian_tell_before(const struct upgrade *upgrade, struct tree *tree)
{
    tell((struct walk){.upgrade = upgrade, .tree = tree});
}

void debian_tell_after(const struct upgrade *upgrade, struct tree *tree)
{
    tell((struct walk){.upgrade = upgrade, .tree = tree, .is_done = true});
}
