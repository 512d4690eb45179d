#include "pgctl/effects/long_work.h"

#include "tests/lib/test.h"

#include <string.h>

#define SENTENCE_SIZE 512

TEST(test_no_work_has_no_words)
{
    char sentence[SENTENCE_SIZE] = "stale";

    long_work_describe(&(struct sample_work){.count = 0}, sentence, sizeof sentence);
    assert_string_equal(sentence, "");
}

TEST(test_each_session_has_its_role_and_age_in_one_line)
{
    struct sample_work work = {.count = 2, .job_count = 2};
    char sentence[SENTENCE_SIZE];

    work.jobs[0] = (struct sample_job){SAMPLE_JOB_CREATE_INDEX, "shop", "app", 7, 725000};
    work.jobs[1] = (struct sample_job){SAMPLE_JOB_TRANSACTION, "shop", "a\nb", 8, 92000};
    long_work_describe(&work, sentence, sizeof sentence);
    assert_string_equal(
        sentence,
        "CREATE INDEX CONCURRENTLY of the role \"app\" in the database \"shop\" (pid 7, for 12 min "
        "5 s); a write transaction of the role \"a b\" in the database \"shop\" (pid 8, for 92.0 "
        "s)");
}

TEST(test_sessions_without_room_are_counted)
{
    struct sample_work work = {.count = 30, .job_count = SAMPLE_JOBS_MAX};
    char sentence[SENTENCE_SIZE];

    for (uint32_t i = 0; i < SAMPLE_JOBS_MAX; i++) {
        memset(work.jobs[i].role, 'r', sizeof work.jobs[i].role - 1);
        memset(work.jobs[i].database, 'd', sizeof work.jobs[i].database - 1);
    }
    long_work_describe(&work, sentence, sizeof sentence);
    assert_non_null(strstr(sentence, "); and 28 more"));
}
