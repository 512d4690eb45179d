/*
 * PgBouncer never ends a PAUSE on its own, so its clients would wait for a daemon that has died.
 */
#include <libpq-fe.h>

#include "pgctl/os/subprogram_sys.h"

static bool run_command(PGconn *console, const char *command)
{
    PGresult *result = PQexec(console, command);
    const bool has_succeeded = PQresultStatus(result) == PGRES_COMMAND_OK;

    PQclear(result);
    return has_succeeded;
}

/* It prints no error after the wait, because the reader of its output is gone. */
int subprogram_resume(const char *host, char *const port[])
{
    const char *const keys[] = {"host", "port", "dbname", NULL};
    const char *const values[] = {host, port[0], "pgbouncer", NULL};
    PGconn *console;
    bool has_resumed;

    if (!subprogram_await_daemon_end()) {
        return 1;
    }
    console = PQconnectdbParams(keys, values, 0);
    (void)run_command(console, "RELOAD"); /* Clients must continue even if its file is wrong. */
    has_resumed = run_command(console, "RESUME");
    PQfinish(console);
    return has_resumed ? 0 : 1;
}
