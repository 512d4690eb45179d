#include "cli/setup/import_needs_sys.h"

#include <locale.h>
#include <stdio.h>

#include "cli/kit/run_sys.h"

/* Each row has a warning, and the locale whose presence makes that warning needless, or NULL. */
#define WARNINGS(rows)                                                                          \
    "SELECT DISTINCT format('Warning: the database %s has the %s %s, which this machine lacks." \
    " Install it on each node.', to_json(db), kind, to_json(name)),"                            \
    " CASE kind WHEN 'locale' THEN name END FROM (" rows ") AS need(db, kind, name)"

static const char of_server[] = WARNINGS(
    "SELECT datname, 'locale', unnest(ARRAY[datcollate::text, datctype::text]) FROM pg_database");

static const char of_database[] = WARNINGS(
    "SELECT current_database(), 'extension', extname::text FROM pg_extension"
    " WHERE extname NOT IN (SELECT name FROM pg_available_extensions)"
    " UNION SELECT current_database(), 'locale', unnest(ARRAY[collcollate::text, collctype::text])"
    " FROM pg_collation AS c JOIN pg_depend ON refobjid = c.oid AND refclassid = c.tableoid"
    " WHERE collprovider = 'c'");

static void warn(
    const struct recovery *recovery, const char *database, const char *sql, bool *lacks)
{
    struct query *query = NULL;
    struct err err;
    const bool answers = recovery_ask(recovery, database, sql, &query, &err) == STATUS_OK;

    if (!answers) {
        (void)printf("Warning: could not open a database: %s\n", err.text);
        *lacks = true;
    }
    for (uint32_t row = 0; answers && row < query_row_count(query); row++) {
        const char *name = query_value(query, row, 1);
        locale_t locale = name == NULL ? NULL : newlocale(LC_ALL_MASK, name, NULL);

        if (locale != NULL) {
            freelocale(locale);
        } else {
            (void)printf("%s\n", query_value(query, row, 0));
            *lacks = true;
        }
    }
    query_close(query);
}

enum status import_check_databases(const struct recovery *recovery, bool *lacks, struct err *err)
{
    struct query *query = NULL;
    const enum status status = recovery_ask(
        recovery, "postgres",
        "SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2", &query, err);

    warn(recovery, "postgres", of_server, lacks);
    for (uint32_t row = 0; status == STATUS_OK && row < query_row_count(query); row++) {
        warn(recovery, query_value(query, row, 0), of_database, lacks);
    }
    query_close(query);
    return status;
}

/* From version 15 on, PostgreSQL loads shared_preload_libraries to answer for this parameter. */
void import_check_parameters(const struct recovery *recovery, bool *lacks)
{
    const char *program = DIRS_PATH("%s/postgres", recovery->programs);
    const char *const argv[] = {program, "-C", "data_checksums", "-D", recovery->dir, NULL};
    char said[4096];

    if (run_program(argv, said, sizeof said) != 0) {
        (void)printf(
            "%sWarning: PostgreSQL cannot start on this machine with the backup's parameters. "
            "Install the locale or library shown above on each node.\n",
            said);
        *lacks = true;
    }
}
