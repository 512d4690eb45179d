/*
 * cli/check/here_postgres_sys.h - what the programs of PostgreSQL on this machine say, and what
 * other servers say to this node.
 */
#ifndef PGBATON_CLI_HERE_POSTGRES_SYS_H
#define PGBATON_CLI_HERE_POSTGRES_SYS_H

#include "cli/check/check_here.h"

/* Fills in the programs, their version, and what PostgreSQL says against the parameters.
 * `data_major` is set. */
void here_look_at_programs(const struct conf_postgresql *postgresql, struct here *here);

/* The PostgreSQL of a member. */
struct here_server {
    const char *host;
    const char *port;
    uint32_t major; /* 15 for 15.18 */
};

/*
 * Logs in at the PostgreSQL of another node, as this node does when it has to follow that one or to
 * rewind. `login` has everything but the result.
 */
void here_try_login(
    const struct conf *conf, const struct here_server *server, struct here_login *login);

/* Asks the primary for its largest tables; see here_tables_sys.h. */
void here_ask_tables(
    const struct conf *conf, const struct here_server *server, const char *member,
    struct check *check);

/* Asks the primary what findings/collect/databases.h wants to know, and adds the lines. Nothing is
 * said if it does not answer, because other lines tell that. */
void here_ask_databases(
    const struct conf *conf, const struct here_server *server, const char *member,
    struct check *check);

/* Asks each PgBouncer of the settings for its pool_mode, as the daemon would reach it. */
void here_ask_pgbouncers(const struct conf_pgbouncer *conf, struct check *check);

#endif
