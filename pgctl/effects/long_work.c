#include "pgctl/effects/long_work.h"

#include "base/amount.h"
#include "base/text.h"

#define JOB_SIZE  320
#define REST_SIZE sizeof "; and 4294967295 more"

void long_work_add_job(const struct sample_job *job, struct text *out)
{
    static const char *const kinds[SAMPLE_JOB_KINDS] = {
        [SAMPLE_JOB_CREATE_INDEX] = "CREATE INDEX CONCURRENTLY",
        [SAMPLE_JOB_REINDEX] = "REINDEX CONCURRENTLY",
        [SAMPLE_JOB_TRANSACTION] = "a write transaction",
        [SAMPLE_JOB_STATEMENT] = "a statement",
    };

    text_addf(
        out, "%s of the role \"%s\" in the database \"%s\" (pid %d, for ", kinds[job->kind],
        job->role, job->database, (int)job->pid);
    amount_add_span(out, job->age_ms);
    text_add(out, ")");
}

void long_work_describe(const struct sample_work *work, char *sentence, size_t size)
{
    uint32_t named = 0;
    struct text out;

    text_init(&out, sentence, size);
    for (; named < work->job_count; named++) {
        char one[JOB_SIZE];
        struct text text;

        text_init(&text, one, sizeof one);
        text_add(&text, named == 0 ? "" : "; ");
        long_work_add_job(&work->jobs[named], &text);
        if (named > 0 && out.length + text.length + REST_SIZE > size) {
            break;
        }
        text_add(&out, one);
    }
    if (work->count > named) {
        text_addf(&out, "; and %u more", work->count - named);
    }
    text_flatten(sentence); /* Users choose the names. */
}
