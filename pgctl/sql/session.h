/*
 * pgctl/sql/session.h - the parameters that our own sessions set when they connect. Pure.
 *
 * The owner of a database may set parameters for everybody who connects to it. Examples are a
 * search_path that leads our queries to functions of that owner, a library that does not exist, or
 * a time limit of 1 ms. The parameters that a connection sets for itself win over these, and they
 * are in effect before anything else runs.
 *
 * The text is for the option `options` of libpq, or for the environment variable PGOPTIONS.
 */
#ifndef PGBATON_PGCTL_SESSION_H
#define PGBATON_PGCTL_SESSION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/text.h"

/* The size of a buffer for the options. */
#define SESSION_OPTIONS_SIZE 2048

struct session {
    uint32_t
        server_major;  /* As in version.h. A server refuses a parameter that it does not know. */
    bool is_superuser; /* Some parameters only a superuser may set; others are refused then. */
    uint32_t statement_timeout_ms; /* 0: none */
    /* It loads the libraries that every session is to load, because that is what it is for. */
    bool loads_libraries;
    /* It asks the same again and again, so it stays out of audit logs and statistics. */
    bool polls;
};

/*
 * Commits a transaction that leaves a message in the WAL. `content` is an expression of SQL. The
 * message is rolled back, so no reader of a logical slot gets it. format/lost.c knows this form.
 */
#define SESSION_COMMIT_MESSAGE(content)                                        \
    "BEGIN; SAVEPOINT unsent; SELECT pg_catalog.pg_logical_emit_message(true," \
    " 'pgbaton'::pg_catalog.text, " content "::pg_catalog.text); ROLLBACK TO unsent; COMMIT"

/* A call that writes WAL without a transaction ID, and that no reader of a logical slot sees. */
#define SESSION_WRITE_WAL(name) "pg_catalog.pg_create_restore_point('pgbaton " name "')"

/* Lifts the limits that session_add_limits() leaves out while the major version is not known. */
#define SESSION_LIFT_LIMITS                                                             \
    "SELECT pg_catalog.set_config(name, '0', false) FROM pg_catalog.pg_settings WHERE " \
    "name OPERATOR(pg_catalog.~) '^(idle_session|transaction)_timeout$'"

/*
 * Adds only the options that lift the limits for clients, for a program such as pgBackRest. They
 * win over options that `text` has already.
 */
void session_add_limits(const struct session *session, struct text *text);

/*
 * Adds the options for our own queries. search_path is empty, so the queries must name the schema
 * of everything that they use.
 */
void session_add_options(const struct session *session, struct text *text);

/*
 * Adds the options for a command of the settings, which may run any SQL. search_path and similar
 * parameters stay as the author of the command knows them. There is no time limit, and the command
 * may write.
 */
void session_add_script_options(const struct session *session, struct text *text);

#endif
