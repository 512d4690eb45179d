/*
 * cli/kit/settings_file_sys.h - changes the settings file of a node.
 *
 * Root does that in a directory of PostgreSQL's user. So it reads no text, owner or mode through a
 * symbolic link of that user, which could lead to any file.
 */
#ifndef PGBATON_CLI_KIT_SETTINGS_FILE_SYS_H
#define PGBATON_CLI_KIT_SETTINGS_FILE_SYS_H

#include "conf/load_sys.h"

/* Reads the settings as the daemon does. An error is their first problem. Call conf_unload() after
 * OK. */
MUST_CHECK enum status settings_file_load(
    const char *path, struct conf_file *file, struct err *err);

/* The file alone, without variables. The caller changes `root`. */
struct settings_file {
    struct tree *tree;
    const char *text; /* As it was read. */
    struct node *root;
};

MUST_CHECK enum status settings_file_read(
    const char *path, struct tree *tree, struct settings_file *file, struct err *err);

/*
 * Replaces the file at `path`, which keeps its owner and its mode. Comments stay, and so do the
 * lines of all that has not changed; see rewrite.h. INVALID, and nothing changes, if the daemon
 * would refuse the result.
 */
MUST_CHECK enum status settings_file_write(
    const char *path, const struct settings_file *file, struct err *err);

/* Does all of that but the replacing. */
MUST_CHECK enum status settings_file_try(
    const char *path, const struct settings_file *file, struct err *err);

/* Loads what settings_file_write() would write, as a daemon with these variables does. OK even if
 * `problems` has errors, and then `result` is empty. Always call conf_unload() afterwards. */
MUST_CHECK enum status settings_file_preview(
    const char *path, const struct settings_file *file, const char *const *environment,
    struct conf_file *result, struct problems *problems, struct err *err);

/* Adds a comment, which keeps the Ansible role from taking the change of this key back. */
void settings_file_mark(struct settings_file *file, const char *key);

#endif
