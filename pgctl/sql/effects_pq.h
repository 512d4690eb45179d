/*
 * pgctl/sql/effects_pq.h - the queries for what clients meet, and for what has changed. Their
 * answers become the structs of pgctl/effects/. No answer has a statement or a value.
 */
#ifndef PGBATON_PGCTL_SQL_EFFECTS_PQ_H
#define PGBATON_PGCTL_SQL_EFFECTS_PQ_H

#include "pgctl/effects/changes.h"
#include "pgctl/effects/logline.h"
#include "pgctl/sql/sql_pq.h"

#define EFFECTS_PQ_QUERY_SIZE 16384

/* What one answer leaves for the next query. */
struct effects_pq {
    uint64_t next_xid; /* 0: not known. */
    bool logs_errors;  /* log_min_messages lets errors through. */
    bool logs_to_stderr;
    char prefix[LOGLINE_PREFIX_SIZE]; /* "" if it is too long. */
};

struct effects_pq_options {
    uint64_t span_ms;   /* Since the last sample. */
    bool with_counters; /* Up to PostgreSQL 14 they come from a process that may not answer. */
    bool writes_bulk; /* The server writes much WAL, so a long statement that writes is at work. */
};

void effects_pq_sample_query(
    const struct effects_pq *memory, struct effects_pq_options options, struct text *text);

/* Sets the groups, the databases, the long work, the writer and the numbers of transactions in
 * `sample`. */
void effects_pq_read_sample(
    struct effects_pq *memory, const struct sql_result *result, struct sample *sample);

/* Only the long work, which is a small part of a sample. */
void effects_pq_work_query(struct text *text);
void effects_pq_read_work(const struct sql_result *result, struct sample_work *work);

/* `with_files` is for the time after a reload. Earlier, the files may say what is not in effect. */
void effects_pq_changes_query(bool with_files, struct text *text);

/* Returns the number of items. The parameters that the daemon sets are left out. */
uint32_t effects_pq_read_changes(
    const struct sql_result *result, struct change_item items[CHANGES_ITEMS_MAX]);

#endif
