/*
 * pgctl/local/monitor/rights_uv.h - the right to write messages into the WAL, in older versions.
 */
#ifndef PGBATON_PGCTL_LOCAL_MONITOR_RIGHTS_UV_H
#define PGBATON_PGCTL_LOCAL_MONITOR_RIGHTS_UV_H

#include "pgctl/local/local_impl_uv.h"

/*
 * Makes it one of the rights of a new database that PUBLIC may not call the function, as initdb
 * does for other functions. pg_dump then leaves it out, and so does pg_upgrade. They would fail at
 * it in version 17, where the function has other parameters. It is one line without single quotes.
 */
#define RIGHTS_AS_INITIAL_SQL                                                                 \
    "INSERT INTO pg_catalog.pg_init_privs SELECT oid, tableoid, 0, $$i$$,"                    \
    " ARRAY[pg_catalog.makeaclitem(proowner, proowner, $$EXECUTE$$, false)] FROM "            \
    "pg_catalog.pg_proc p"                                                                    \
    " WHERE proname = $$pg_logical_emit_message$$ AND pronamespace = "                        \
    "$$pg_catalog$$::pg_catalog.regnamespace"                                                 \
    " AND NOT pg_catalog.has_function_privilege($$public$$, oid, $$EXECUTE$$) AND NOT EXISTS" \
    " (SELECT FROM pg_catalog.pg_init_privs WHERE objoid = p.oid AND classoid = p.tableoid)"

#define RIGHTS_EVERY_MS 10000

struct rights {
    bool checked;     /* The log has told of it. */
    bool is_visiting; /* A query or a session is under way. */
    uint32_t visited; /* The oid of the last database that was visited. */
    char database[64];
    struct sql *sql;
};

/* Warns once if everybody may end all servers. It is called when the watch is connected. */
void rights_check(struct local *local);

/* On the primary: runs RIGHTS_AS_INITIAL_SQL once in each database, if PUBLIC lacks the right in
 * ours. */
void rights_watch(struct local *local);
void rights_forget(struct local *local);

#endif
