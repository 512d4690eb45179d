/*
 * cli/upgrade/survey_sys.h - what an upgrade asks the server of this node, through its Unix socket
 * as pg_upgrade does. All functions run as the owner of the data directory.
 */
#ifndef PGBATON_CLI_UPGRADE_SURVEY_SYS_H
#define PGBATON_CLI_UPGRADE_SURVEY_SYS_H

#include "cli/kit/server_sys.h"
#include "cli/upgrade/upgrade.h"

struct server {
    const struct upgrade *upgrade;
    uint32_t major;
    struct postmaster postmaster;
    bool shows_settings; /* Sessions get the settings of the server, and not ours. */
};

/* Finds the server of the old or of the new data. */
MUST_CHECK enum status survey_find(
    const struct upgrade *upgrade, bool is_new, struct server *server, struct err *err);

/*
 * Runs `sql` in a new session, in which the settings of the database's owner have no effect. Always
 * call query_close() afterwards.
 */
MUST_CHECK enum status survey_ask(
    const struct server *server, const char *database, const char *sql, struct query **query,
    struct err *err);

/* Refuses what an upgrade would lose, or would find only after the stop. Prints what people have
 * to do afterwards. */
MUST_CHECK enum status survey_check(const struct server *server, struct err *err);

/* What pg_upgrade checks only on the primary: the libraries of functions. It also says if there is
 * no room for a copy. The new configuration must be there. */
MUST_CHECK enum status survey_check_replica(const struct upgrade *upgrade, struct err *err);

/* Makes the databases ready for pg_upgrade, which is no change that users notice. */
MUST_CHECK enum status survey_smooth(const struct server *server, struct err *err);

#endif
