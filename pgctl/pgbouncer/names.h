/*
 * pgctl/pgbouncer/names.h - the names on which `pgbouncer enable`, `check` and the daemon agree.
 */
#ifndef PGBATON_PGCTL_PGBOUNCER_NAMES_H
#define PGBATON_PGCTL_PGBOUNCER_NAMES_H

#include "base/layout.h"

/* The user's own settings of PgBouncer, which pgbaton.ini includes. */
#define POOLER_LOCAL_INI LAYOUT_PGBOUNCER_DIR "/pgbaton-local.ini"

/* The role of auth_query. Its functions are in a schema of the same name, in this database. */
#define POOLER_ROLE     "pgbaton_pooler"
#define POOLER_DATABASE "postgres"

#define POOLER_PASSWORD_SIZE 65

/* In pgbouncer.directory. The first one has one line: this beginning, the password and a quote. */
#define POOLER_USERS_FILE  "userlist.txt"
#define POOLER_USERS_BEGIN "\"" POOLER_ROLE "\" \""
#define POOLER_HBA_FILE    "pg_hba.conf"

/* There too. It has the parameters with which the pools may greet new clients. */
#define POOLER_GREETING_FILE "greeting"

/* There too, for the watcher. Each member has a line with its name, the URL of its REST API, and
 * the host and port of its PostgreSQL. Tabs stand between them. */
#define POOLER_MEMBERS_FILE "members"
#define POOLER_MEMBERS_SIZE 8192

/* The watcher keeps its files in memory, because a full disk is one cause of its work. */
#define POOLER_WATCH_UNIT "pgbaton-pgbouncer-watch.service"
#define POOLER_RUN_NAME   "pgbaton-pgbouncer"
#define POOLER_RUN_DIR    "/run/" POOLER_RUN_NAME
#define POOLER_PORT_FILE  POOLER_RUN_DIR "/port.ini"
#define POOLER_LOCK_FILE  POOLER_RUN_DIR "/watcher.lock"

#endif
