#include "pgctl/local/monitor/health/databases_uv.h"

#include "base/assert.h"
#include "base/log.h"
#include "findings/collect/databases.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/service/connect_uv.h"

static void on_answer(void *owner, const struct sql_result *result)
{
    struct findings found = {0};
    struct finding one;

    if (result->failure != SQL_FAILURE_NONE) {
        log_debug(
            "it is not known how the databases are: %s", result->text); /* It is asked again. */
        return;
    }
    for (uint32_t row = 0; row < result->row_count; row++) {
        if (databases_read(
                sql_cell(result, row, 0), sql_cell(result, row, 1), sql_cell(result, row, 2),
                &one)) {
            findings_put(&found, &one);
        }
    }
    (void)problem_tell(owner, TOPIC_DATABASES, &found);
}

void databases_watch(struct local *local)
{
    char query[DATABASES_QUERY_SIZE];
    struct text text;

    /* The status query waits behind this one. Before version 15, statistics can take seconds. */
    text_init(&text, query, sizeof query);
    text_add(&text, "SET LOCAL lock_timeout = '100ms'; SET LOCAL statement_timeout = '500ms'; ");
    if (local->facts.in_recovery) {
        /* The primary says the rest for all. An accepted database must not hide the next one. */
        databases_standby_query(FINDINGS_ALIKE, &text);
    } else {
        /* One subject for each code is enough to send somebody there, and keeps a status small. */
        databases_query(local->data_version, 1, &text);
    }
    ASSERT(!text_overflowed(&text));
    (void)watch_ask(local, query, on_answer);
}

void databases_forget(struct local *local)
{
    (void)problem_forget(local, TOPIC_DATABASES);
}
