/*
 * Lets a test drive the fake repository. Each line of the input is one of these:
 *
 *   server SECONDS SYSTEM_ID TIMELINE LSN   the clock, and what PostgreSQL says
 *   push NAME                               a segment of 1 MB or a history arrives
 *   damage LABEL                            a file of this backup is damaged
 *   begin WORDS                             a call begins
 *   end                                     it ends, and its status and all files are printed
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "pgctl/format/wal.h"
#include "tests/years/repository.h"

static struct fake_repository repository;
static struct fake_server server;
static struct fake_process process;

static void take_server(char *words)
{
    server.wall_ms = strtoull(words, &words, 10) * SECOND;
    server.system_id = strtoull(words, &words, 10);
    server.at.timeline = (uint32_t)strtoul(words, &words, 10);
    server.at.lsn = strtoull(words, NULL, 10);
}

static void push(const char *name)
{
    const struct wal_shape shape = {.segment_bytes = repository.segment_bytes};
    struct pg_position at;

    if (wal_segment_parse(name, shape, &at.timeline, &at.lsn)) {
        fake_push(&repository, at, 0, server.wall_ms);
        return;
    }
    at.timeline = (uint32_t)strtoul(name, NULL, 16);
    ASSERT(at.timeline < FAKE_TIMELINES_MAX);
    repository.databases[repository.database].histories[at.timeline] = "";
}

static void damage(const char *label)
{
    const struct fake_backup *backup = fake_find_backup(&repository, label);

    ASSERT(backup != NULL);
    fake_damage_backup(&repository, (uint32_t)(backup - repository.backups), server.now_ms);
}

/* The first line has the status and the files, and the second one the output. */
static void print_result(void)
{
    printf("%d", (int)process.status);
    for (uint32_t i = 0; i < repository.backup_count; i++) {
        const struct fake_backup *backup = &repository.backups[i];

        printf(" %s<%s@%" PRIu64, backup->item.label, backup->prior, backup->verified.wall_ms);
    }
    for (uint32_t i = 0; i < repository.segment_count; i++) {
        printf(" %u/%s", repository.segments[i].database, repository.segments[i].name);
    }
    for (uint32_t database = 1; database <= repository.database; database++) {
        for (uint32_t timeline = 2; timeline < FAKE_TIMELINES_MAX; timeline++) {
            if (repository.databases[database].histories[timeline] != NULL) {
                printf(" %u/%08X.history", database, timeline);
            }
        }
    }
    text_flatten(process.output);
    printf("\n%s\n", process.output);
    fflush(stdout);
}

int fake_follow_script(void)
{
    char line[BACKUPS_CALL_SIZE];
    struct backups_call call;

    repository.segment_bytes = UINT32_C(1) << 20;
    repository.total_bytes = UINT64_MAX;
    while (fgets(line, sizeof line, stdin) != NULL) {
        char *rest = line + strcspn(line, " \n") + 1;

        line[strcspn(line, "\n")] = '\0';
        server.now_ms++;
        if (text_starts_with(line, "server ")) {
            take_server(rest);
        } else if (text_starts_with(line, "push ")) {
            push(rest);
        } else if (text_starts_with(line, "damage ")) {
            damage(rest);
        } else if (text_starts_with(line, "begin ")) {
            backups_call_init(&call, rest);
            fake_begin(&repository, &server, &process, &call);
        } else if (text_equal(line, "end") && process.command != NULL) {
            fake_end(&repository, &server, &process);
            print_result();
        } else {
            fprintf(stderr, "tests/years/script.c does not know this line: %s\n", line);
            return 2;
        }
    }
    return 0;
}
