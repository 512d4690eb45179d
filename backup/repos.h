/*
 * backup/repos.h - the repositories that pgbackrest.conf names: repo1, and up to three more. Pure.
 *
 * Each has its own struct conf_backup, and all code that takes one works on that repository alone.
 */
#ifndef PGBATON_BACKUP_REPOS_H
#define PGBATON_BACKUP_REPOS_H

#include "conf/conf.h"
#include "findings/finding.h"
#include "pgctl/pgctl.h"

#define BACKUPS_REPOSITORIES PG_REPOSITORIES

/* A set of repositories has this bit for each. */
#define REPOS_BIT(number) (UINT32_C(1) << (number))
#define REPOS_ALL         (REPOS_BIT(BACKUPS_REPOSITORIES + 1) - REPOS_BIT(1))

static inline uint32_t repos_number(const struct conf_backup *conf)
{
    return conf->other_repo == 0 ? 1 : conf->other_repo;
}

/* The settings of one repository. `conf` is the section auto_backup, which describes repo1. */
struct conf_backup repos_conf(const struct conf_backup *conf, uint32_t number);

/* 2 for "repo2"; 0 if the text, which may be NULL, names no repository. */
uint32_t repos_read_name(const char *text);

/* Makes `conf` describe what a user has typed: the name of a repository, or the directory of repo1.
 * NULL changes nothing. */
void repos_choose(struct conf_backup *conf, const char *typed);

/* Says in a finding which set of repositories it is about, and the time of the last backup there
 * unless that is 0. An empty set changes nothing. */
void repos_name_in(struct finding *finding, uint32_t set, uint64_t last_wall_ms);

#endif
