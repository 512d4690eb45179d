/*
 * cli/pitr/repository/share_sys.h - where repo1 is, and the trials that write to it. Each has the
 * time limit of repository_do().
 */
#ifndef PGBATON_CLI_PITR_REPOSITORY_SHARE_SYS_H
#define PGBATON_CLI_PITR_REPOSITORY_SHARE_SYS_H

#include "cli/pitr/repository/repository_sys.h"

struct share {
    char path[REPOSITORY_OPTION_SIZE];
    bool is_mounted; /* The path is a directory of this machine. */
    bool is_posix;
};

MUST_CHECK enum status share_find(
    const struct repository *repository, struct share *share, struct err *err);

/* Fails if pgBackRest would end each backup with a symbolic link that the volume refuses. */
MUST_CHECK enum status share_check_links(const struct repository *repository, struct err *err);

struct share_mark {
    const struct repository *repository;
    const char *dir;
    const char *name;
    const char *data_dir; /* See marks_leave() for these two. */
    const char *bin_dir;
};

/* These write the mark as an empty file, and as a repository with an empty stanza. */
MUST_CHECK enum status share_write_file(const struct share_mark *mark, struct err *err);
MUST_CHECK enum status share_write_stanza(const struct share_mark *mark, struct err *err);

/* Creates the stanza in a further repository, and touches no other. */
MUST_CHECK enum status share_create_stanza(
    const struct repository *repository, const char *data_dir, struct err *err);

#endif
