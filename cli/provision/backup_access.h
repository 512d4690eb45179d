/*
 * cli/provision/backup_access.h - what setup, member add and join do for the backups: each new
 * machine shows that it can write to the repository of the others, before it gets its settings.
 */
#ifndef PGBATON_CLI_PROVISION_BACKUP_ACCESS_H
#define PGBATON_CLI_PROVISION_BACKUP_ACCESS_H

#include "cli/ctl.h"
#include "conf/conf.h"

/* INVALID if the stanza or the directory that somebody has typed cannot be used. */
MUST_CHECK enum status backup_access_check_names(const struct conf_backup *backup, struct err *err);

/* The section auto_backup for this stanza and directory. NULL if the tree is full. */
struct node *backup_access_section(struct tree *tree, const struct conf_backup *backup);

/*
 * Adds what both `setup` and `backup enable` set to that section, and takes out each key other than
 * the stanza and the directory that `stored` has already. `stored` is the cluster's section, or
 * NULL. `is_new` says that the stanza does not exist yet.
 */
void backup_access_add_defaults(
    struct ctl *ctl, struct node *section, const struct node *stored, bool is_new,
    bool file_has_retention);

/* NULL if the user has named pgbackrest.conf in place of a directory. */
const char *backup_access_directory(const char *typed);

/* Lets the service of this node stop before the directory of the backups is unmounted. */
MUST_CHECK enum status backup_access_keep_volume(
    const struct ctl *ctl, const struct conf_backup *backup, struct err *err);

/* For `setup --backup`: checks that the first node can begin a stanza there. Nothing changes. */
MUST_CHECK enum status backup_access_check_first(
    const char *directory, const struct node *root, struct err *err);

/* After that check: adds the section to the settings `root` of the first node, and equips this
 * machine, unless the command has run before. It does nothing if `directory` is NULL. */
MUST_CHECK enum status backup_access_first(
    struct ctl *ctl, const char *directory, bool is_again, struct node *root, struct err *err);

/* A node that joins later has no section `bootstrap`. So this adds a comment with the cluster's
 * auto_backup, tuned_for, pgbouncer_nodes and call of pgBackRest, if it has them, to the text of
 * its settings. */
MUST_CHECK enum status backup_access_tell(struct ctl *ctl, struct text *out, struct err *err);

/* For `join`: what the settings that have come tell of the cluster's configuration, or NULL. `root`
 * is the tree of `text`. */
MUST_CHECK enum status backup_access_read(
    struct ctl *ctl, const struct node *root, const char *text, const struct node **config,
    struct err *err);

/* For `join`: checks this machine, if that configuration speaks of backups. */
MUST_CHECK enum status backup_access_other(
    struct ctl *ctl, const struct node *root, const struct node *config, struct err *err);

/* For `join`: warns if the user's archive_command would fail on the node with the settings `root`.
 */
void backup_access_warn_of_archive(const struct node *root, const struct node *config);

#endif
