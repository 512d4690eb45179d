/*
 * cli/upgrade/survey_sys.h - what an upgrade asks the server of this node, through its Unix socket
 * as pg_upgrade does. All functions run as the owner of the data directory.
 */
#ifndef PGBATON_CLI_UPGRADE_SURVEY_SYS_H
#define PGBATON_CLI_UPGRADE_SURVEY_SYS_H

#include "cli/kit/server_sys.h"
#include "cli/upgrade/upgrade.h"

/*
 * Runs `sql` in a new session, in which the settings of the database's owner have no effect. Always
 * call query_close() afterwards. The first function asks template1 of the old server. The second
 * one asks either server, and fills in where and as whom to log in.
 */
MUST_CHECK enum status survey_ask(
    const struct upgrade *upgrade, const char *sql, struct query **query, struct err *err);
MUST_CHECK enum status survey_query(
    const struct upgrade *upgrade, bool is_new, struct server_login login, const char *sql,
    struct query **query, struct err *err);

/* A question whose first row, if there is one, is a finding. The message has its value in it. */
struct survey_finding {
    const char *sql;
    bool is_refusal;
    const char *before;
    const char *after;
};

/* Asks the old server. A refusal is INVALID, and any other finding is printed. */
MUST_CHECK enum status survey_tell(
    const struct upgrade *upgrade, const struct survey_finding *finding, struct err *err);

/* Refuses what an upgrade would lose, or would find only after the stop. Prints what people have
 * to do afterwards. */
MUST_CHECK enum status survey_check(const struct upgrade *upgrade, struct err *err);

/* What pg_upgrade checks only on the primary: the libraries of functions and slots. It also refuses
 * a slot that a consumer reads on this replica, and says if there is no room for a copy. The new
 * configuration must be there. */
MUST_CHECK enum status survey_check_replica(const struct upgrade *upgrade, struct err *err);

/* Makes the databases ready for pg_upgrade, which is no change that users notice. */
MUST_CHECK enum status survey_smooth(const struct upgrade *upgrade, struct err *err);

#endif
