/*
 * cli/upgrade/upgrade_sys.h - takes the data of this node to another major version of PostgreSQL,
 * by PostgreSQL's own pg_upgrade.
 *
 * All functions run as the owner of the data directory. If a program fails, they print what it said
 * on standard error.
 */
#ifndef PGBATON_CLI_UPGRADE_SYS_H
#define PGBATON_CLI_UPGRADE_SYS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"
#include "cli/kit/server_sys.h"
#include "cli/upgrade/upgrade.h"
#include "conf/conf.h"

/* The program takes as long as the data need. REFUSED if it fails. */
MUST_CHECK enum status upgrade_run_program(const char *const argv[], struct err *err);

/* Sets what is known of the old version, and clears the rest. Its programs are "" if they are gone.
 * `upgrade` borrows from `conf`. */
void upgrade_find_old(const struct conf_postgresql *conf, struct upgrade *upgrade);

/* After that, finds the version `upgrade->to`. Its directories can be NULL. Then the programs are
 * those of the packages, and dirs_find() names the data. */
MUST_CHECK enum status upgrade_find(
    const char *new_programs, const char *new_data, struct upgrade *upgrade, struct err *err);

/* The same after the upgrade, when `now` are the settings. The old data and programs may be gone,
 * or only in part: somebody removes them, and the power is lost. */
MUST_CHECK enum status upgrade_find_again(
    const struct conf_postgresql *now, struct upgrade *upgrade, struct err *err);

/* Makes the new directory, which must not exist. PostgreSQL runs meanwhile. */
MUST_CHECK enum status upgrade_make_new(const struct upgrade *upgrade, struct err *err);

/* Does that, and asks pg_upgrade whether it can take over the data. REFUSED: a program has failed,
 * and left its logs there. */
MUST_CHECK enum status upgrade_prepare(const struct upgrade *upgrade, struct err *err);

/* What upgrade_run() has to know of the old server. */
struct upgrade_facts {
    char first_user[64]; /* The role that initdb has made. pg_upgrade works only as that one. */
    uint32_t timeline;   /* On which the new version begins; 0: as pg_upgrade leaves it. */
};

MUST_CHECK enum status upgrade_ask(
    const struct upgrade *upgrade, struct upgrade_facts *facts, struct err *err);

/* Stops the PostgreSQL that has the old or the new data, if one runs. */
MUST_CHECK enum status upgrade_stop(const struct upgrade *upgrade, struct err *err);

/* Stops what pg_upgrade has started, if it was killed itself. */
MUST_CHECK enum status upgrade_end_servers(const struct upgrade *upgrade, struct err *err);

/* Fills the new directory, but for its configuration. The files of the tables are then in both. */
MUST_CHECK enum status upgrade_run(
    const struct upgrade *upgrade, const struct upgrade_facts *facts, struct err *err);

/* True if upgrade_run() has succeeded, or has failed at its end. */
bool upgrade_has_run(const struct upgrade *upgrade);

/* True if the old version could start with its data. */
bool upgrade_is_whole(const struct upgrade *upgrade);

/* True if a daemon has already used the new directory, with data of the new version. */
bool upgrade_is_in_use(const struct upgrade *upgrade);

/* Makes the old directory what it was. The new one stays, because pg_upgrade has left its logs
 * there. */
MUST_CHECK enum status upgrade_undo(const struct upgrade *upgrade, struct err *err);

#endif
