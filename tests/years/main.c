/*
 * pgbaton-years lives one year of backups for each seed. See docs/dev/years.md.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/years/world.h"

#define YEAR_SECONDS 120 /* A year hangs if it needs more processor time. */

struct world world;

static bool read_option(const char *word, const char *prefix, uint32_t *value)
{
    char *end;
    uint64_t number;

    if (!text_starts_with(word, prefix)) {
        return false;
    }
    number = strtoull(word + strlen(prefix), &end, 10);
    *value = (uint32_t)number;
    return *end == '\0' && number > 0 && number <= UINT32_MAX;
}

static bool passes(uint64_t seed)
{
    int status = 0;
    pid_t child;

    fflush(stdout);
    child = fork();
    ASSERT(child >= 0);
    if (child == 0) {
        /* This fails only under a lower limit, which serves as well. */
        (void)setrlimit(RLIMIT_CPU, &(struct rlimit){YEAR_SECONDS, YEAR_SECONDS});
        story_begin(seed);
        events_live_year(seed);
        _exit(0);
    }
    child = waitpid(child, &status, 0);
    ASSERT(child > 0);
    if (WIFSIGNALED(status)) {
        printf("seed %" PRIu64 " has ended with signal %d\n", seed, WTERMSIG(status));
    }
    return status == 0;
}

int main(int argc, char **argv)
{
    uint32_t first = 1;
    uint32_t years = 1;
    uint32_t lines = 60;
    uint32_t passed = 0;
    uint32_t failed = 0;
    bool stops = false; /* At the first failure. */

    if (argc == 2 && text_equal(argv[1], "--script")) {
        return fake_follow_script();
    }
    for (int i = 1; i < argc; i++) {
        if (text_equal(argv[i], "--stop")) {
            stops = true;
        } else if (
            !read_option(argv[i], "--seed=", &first) && !read_option(argv[i], "--years=", &years) &&
            !read_option(argv[i], "--lines=", &lines)) {
            fprintf(
                stderr, "%s: use --stop, --seed=N, --years=N or --lines=N, with N from 1 on\n",
                argv[i]);
            return 2;
        }
    }
    story_open();
    for (uint64_t seed = first; seed < (uint64_t)first + years && !(stops && failed > 0); seed++) {
        if (passes(seed)) {
            passed++;
        } else {
            failed++;
            printf("FAILED: make years SEED=%" PRIu64 " YEARS=1\n", seed);
            story_print(lines);
        }
    }
    story_print_counts();
    printf("%u passed, %u failed\n", passed, failed);
    return failed == 0 ? 0 : 1;
}
