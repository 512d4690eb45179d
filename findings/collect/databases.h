/*
 * findings/collect/databases.h - what goes wrong inside of databases in the course of years, and
 * nobody sees before it hurts. Pure.
 *
 * The daemons ask every few seconds. `pgbatonctl check` asks too, because a daemon may have an
 * older version.
 */
#ifndef PGBATON_FINDINGS_COLLECT_DATABASES_H
#define PGBATON_FINDINGS_COLLECT_DATABASES_H

#include "base/text.h"
#include "findings/finding.h"

#define DATABASES_QUERY_SIZE 4096

/* Adds a query for a superuser, which gives at most `most` rows for each code. `server_major` is 15
 * for 15.18. */
void databases_query(uint32_t server_major, uint32_t most, struct text *out);

/* The same query, only for what a standby can have and its primary cannot know: damaged pages. */
void databases_standby_query(uint32_t most, struct text *out);

/* Makes a finding of the three cells of a row. False if the query gives no such row. */
MUST_CHECK bool databases_read(
    const char *code, const char *subject, const char *more, struct finding *finding);

#endif
