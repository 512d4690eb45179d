/*
 * pgctl/datadir/files_conf_sys.h - the configuration files of a server that is left to its users.
 */
#ifndef PGBATON_PGCTL_FILES_CONF_SYS_H
#define PGBATON_PGCTL_FILES_CONF_SYS_H

#include <stdbool.h>

#include "base/status.h"
#include "pgctl/datadir/files_sys.h"

/*
 * Writes the configuration files that have changed, and syncs them. The first time it renames the
 * user's own postgresql.conf to <base_name>.base.conf, and keeps a pg_hba.conf or pg_ident.conf
 * that it replaces as pg_hba.base.conf or pg_ident.base.conf. It removes the daemon's parameters
 * from postgresql.auto.conf.
 */
MUST_CHECK enum status files_write_settings(
    const struct files *files, const struct files_settings *settings, struct err *err);

/*
 * Creates standby.signal if it is missing. If somebody starts PostgreSQL here from now on, without
 * the daemon, it is a read-only standby.
 */
MUST_CHECK enum status files_protect(const struct files *files, struct err *err);

/* The opposite: whoever starts PostgreSQL here gets a primary, as if there were no daemon. The file
 * of a real standby stays. */
MUST_CHECK enum status files_open(const struct files *files, struct err *err);

/* True if standby.signal is there. It asks the kernel's cache of names, so the loop may call it. */
bool files_is_protected(const struct files *files);

/* Applies only the field `closed` of the settings. */
MUST_CHECK enum status files_close(const struct files *files, bool closed, struct err *err);

/*
 * Sets passfile_path, for settings that give none. The file is beside the data directory. If the
 * daemon may not write there, the file is in `own_dir`, which belongs to the daemon. Such a daemon
 * runs as PostgreSQL's user, so this user can read the file there too.
 */
MUST_CHECK enum status files_choose_passfile(
    struct files *files, const char *own_dir, struct err *err);

/* Writes only the password file. */
MUST_CHECK enum status files_write_passfile(
    const struct files *files, const char *text, struct err *err);

/* These write and remove a file outside of the data directory. Only PostgreSQL's user can read
 * it. */
MUST_CHECK enum status files_write_private(
    const struct files *files, const char *path, const char *text, struct err *err);
MUST_CHECK enum status files_remove_private(
    const struct files *files, const char *path, struct err *err);

/* These do the same with a directory and all that is in it. The directory must not exist when it is
 * made. */
MUST_CHECK enum status files_make_private_dir(
    const struct files *files, const char *path, struct err *err);
MUST_CHECK enum status files_remove_private_dir(
    const struct files *files, const char *path, struct err *err);

/* Takes wal_level out of postmaster.opts. `pg_ctl restart` uses that command line again, and would
 * override the line of files_close(). The configuration files have the same value. */
MUST_CHECK enum status files_forget_wal_level(const struct files *files, struct err *err);

/*
 * Keeps copies of the configuration files in the data directory, as .backup. Call it when a server
 * has started with these files. files_read_copy() reads the copy of <base_name>.conf into a heap
 * block.
 */
MUST_CHECK enum status files_keep_copies(const struct files *files, struct err *err);
MUST_CHECK enum status files_read_copy(const struct files *files, char **text, struct err *err);

/* True if <base_name>.base.conf differs from its copy. False if one of them cannot be read. */
bool files_base_has_changed(const struct files *files);

/*
 * What ALTER SYSTEM has set may keep PostgreSQL from starting. The first function brings back
 * postgresql.auto.conf as it was at the last start that came up, and keeps the newer one beside it,
 * as .refused. `taken` becomes false if they are the same. The second function undoes this.
 */
MUST_CHECK enum status files_take_back_auto(
    const struct files *files, bool *taken, struct err *err);
MUST_CHECK enum status files_give_back_auto(const struct files *files, struct err *err);

/*
 * Removes what ALTER SYSTEM has set and only the daemon may set. `cleaned` tells whether there was
 * something. The directory stays closed if it is.
 */
MUST_CHECK enum status files_clean_auto(const struct files *files, bool *cleaned, struct err *err);

struct files_line {
    uint32_t number;     /* From 1. */
    uint64_t file_bytes; /* The size that the file had when somebody counted its lines. */
};

/* Makes a line of a configuration file a comment. The status is REFUSED if the file has changed
 * since its lines were counted. */
MUST_CHECK enum status files_comment_out(
    const struct files *files, const char *path, struct files_line line, struct err *err);

/*
 * Removes the libraries that ALTER SYSTEM has each session load, and keeps the file with them as
 * .refused. `taken` tells whether there were any.
 */
MUST_CHECK enum status files_take_libraries(
    const struct files *files, bool *taken, struct err *err);

/*
 * A clone also brings copies of the configuration files of its source. They replace what is missing
 * in our own configuration directory.
 *
 * With a directory of its own, as in Debian, that may already have the pg_hba.conf of the package.
 * If that lets in no replica that logs in as `user`, the copy replaces it, too: else this node
 * would lock the others out as soon as it is the primary. With NULL it stays as it is.
 */
MUST_CHECK enum status files_restore_backups(
    const struct files *files, const char *user, struct err *err);

struct hba_heir;

/* After a clone of another cluster, its access files become the user's own. Otherwise those of its
 * initdb would come back, and let no replica in. hba_inherit_sys.h says where our lines go. */
MUST_CHECK enum status files_inherit_access(
    const struct files *files, const struct hba_heir *heir, struct err *err);

/* Adds our lines after a bootstrap.method of the user's. A pg_hba.conf with a reject counts as that
 * of another cluster. Any other may be that of initdb, whose `trust` must not come first. */
MUST_CHECK enum status files_extend_restored_hba(
    const struct files *files, const struct hba_heir *heir, struct err *err);

/*
 * Puts the lines of `bootstrap.pg_hba` into pg_hba.conf. They come before the other lines, because
 * the first line that fits a connection decides.
 */
MUST_CHECK enum status files_prepend_hba(
    const struct files *files, const char *lines, struct err *err);

/*
 * Makes `line` the first line of pg_hba.conf or pg_ident.conf, with a comment that says why. It
 * stays there when the file is written anew, until somebody deletes it.
 */
MUST_CHECK enum status files_let_in(
    const struct files *files, const char *name, const char *line, struct err *err);

/* As files_clean_auto(), but it removes only what could make a second writer. */
MUST_CHECK enum status files_clean_auto_in_pause(
    const struct files *files, bool *cleaned, struct err *err);

/* Writes patroni.dynamic.json. `json` ends with a line break, which the file of Patroni does not.
 * That file may be the last copy of Patroni's configuration, so it is kept as ".patroni". */
MUST_CHECK enum status files_write_dynamic_copy(
    const struct files *files, const char *json, struct err *err);

#endif
