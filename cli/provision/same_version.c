#include "cli/provision/same_version.h"

#include <stdlib.h>
#include <string.h>

#include "base/layout_sys.h"
#include "cli/kit/installed_sys.h"
#include "pgctl/os/programs_sys.h"

#define COMMENT "\n# The node that sent these settings had PostgreSQL "

void same_version_tell(const struct node *root, struct text *out)
{
    const char *dir = node_text(tree_get(root, "postgresql.bin_dir"));
    uint32_t major = 0;
    struct err incomplete; /* Then the other node is not held to more than this one. */

    if (dir == NULL || (layout_of_programs(dir, &major) != NULL && major != 0) ||
        installed_check_complete(dir, &incomplete) != STATUS_OK) {
        return;
    }
    major = installed_ask_major(dir);
    if (major != 0) {
        text_addf(out, COMMENT "%u.\n", (unsigned)major);
    }
}

static enum status refuse_without_server(const char *dir, struct err *err)
{
    uint32_t major = 0;
    const struct layout *theirs = layout_of_programs(dir, &major);
    const struct layout *ours = layout_find("");
    char bytes[2 * LAYOUT_TEXT_SIZE];
    struct text command;

    if (theirs != NULL && ours != NULL && !text_equal(theirs->installer, ours->installer)) {
        return ERR(
            err, NOT_FOUND,
            "this machine has no PostgreSQL in \"%s\", because the other nodes run a different "
            "operating system. Use the same operating system on all nodes: each sorts text "
            "differently, so indexes would be corrupt after a failover",
            dir);
    }
    text_init(&command, bytes, sizeof bytes);
    installed_add_command(theirs, major, &command);
    return ERR(
        err, NOT_FOUND,
        "this machine has no PostgreSQL in \"%s\"; install the same version as on the other "
        "nodes%s",
        dir, bytes);
}

enum status same_version_check(const struct node *root, const char *text, struct err *err)
{
    const char *dir = node_text(tree_get(root, "postgresql.bin_dir"));
    const char *comment = strstr(text, COMMENT);
    uint32_t theirs;
    uint32_t ours;

    if (dir != NULL && !programs_are_in(dir, "postgres")) {
        return refuse_without_server(dir, err);
    }
    if (dir == NULL || comment == NULL) {
        return STATUS_OK;
    }
    theirs = (uint32_t)strtoul(comment + strlen(COMMENT), NULL, 10);
    ours = installed_ask_major(dir);
    if (ours == 0) {
        return ERR(
            err, INVALID, "`%s/postgres --version` failed on this machine; reinstall PostgreSQL %u",
            dir, (unsigned)theirs);
    }
    if (ours != theirs) {
        return ERR(
            err, INVALID,
            "\"%s\" has PostgreSQL %u here, but %u on the other nodes; install version %u in that "
            "directory instead, and run `join` again",
            dir, (unsigned)ours, (unsigned)theirs, (unsigned)theirs);
    }
    return installed_check_complete(dir, err);
}
