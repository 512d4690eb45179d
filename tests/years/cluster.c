/*
 * The fake PostgreSQL: its commits, timelines and archiver, and what it has served at each time.
 */
#include "backup/line.h"
#include "pgctl/format/history.h"
#include "tests/years/world.h"

#define RECORD_BYTES 64

static struct fake_cluster *const cluster = &world.cluster;
static struct fake_server *const server = &world.cluster.server;

/* The files that wait for the archive. The LSN 0 stands for a history. */
static struct waiting {
    struct pg_position begin;
    uint32_t commit;
} backlog[FAKE_SEGMENTS_MAX];
static uint32_t backlog_first;
static uint32_t backlog_end;

static struct served {
    uint64_t from_wall_ms;
    uint32_t commit;
} served[COMMITS_MAX];
static uint32_t served_count;

static struct repeat {
    uint64_t from_wall_ms;
    uint64_t to_wall_ms;
} repeats[64];
static uint32_t repeat_count;

/* --- The data --- */

static void serve(uint32_t commit, uint64_t from_wall_ms)
{
    ASSERT(served_count < COMMITS_MAX);
    served[served_count++] = (struct served){from_wall_ms, commit};
    server->commit = commit;
}

uint32_t cluster_served(uint64_t wall_ms)
{
    for (uint32_t i = served_count; i > 0; i--) {
        if (served[i - 1].from_wall_ms <= wall_ms) {
            return served[i - 1].commit;
        }
    }
    return 0;
}

/* pgBackRest knows only the second in which a backup ends, so no commit falls into that one. */
void cluster_commit(void)
{
    const uint32_t commit = cluster->commit_count + 1;

    if (now_ms() <= cluster->backup_ms + SECOND) {
        return;
    }
    ASSERT(commit < COMMITS_MAX);
    cluster->commit_count = commit;
    cluster->commits[commit] = (struct commit){server->commit, server->at, now_wall_ms()};
    server->at.lsn += RECORD_BYTES;
    serve(commit, now_wall_ms());
}

void cluster_set_clock_back(uint64_t ms)
{
    ASSERT(repeat_count < ARRAY_SIZE(repeats));
    repeats[repeat_count++] = (struct repeat){now_wall_ms() - ms, now_wall_ms()};
    server->wall_ms -= ms;
}

bool cluster_saw_twice(uint64_t wall_ms)
{
    for (uint32_t i = 0; i < repeat_count; i++) {
        if (repeats[i].from_wall_ms <= wall_ms && wall_ms <= repeats[i].to_wall_ms) {
            return true;
        }
    }
    return false;
}

/* --- The archiver --- */

static uint64_t segment_lsn(void)
{
    return server->at.lsn - server->at.lsn % SEGMENT_BYTES;
}

/* A hole at the end of the archive shows only when the segment behind it arrives. */
static bool follows_hole(struct pg_position begin)
{
    struct fake_repository *repository = &world.repository;
    const struct pg_position before = {
        cluster_timeline_at(begin.timeline, begin.lsn - 1), begin.lsn - 1};

    return fake_find_segment(repository, repository->database, before) == NULL ||
           (before.timeline != begin.timeline &&
            repository->databases[repository->database].histories[begin.timeline] == NULL);
}

void cluster_archive(void)
{
    struct fake_repository *repository = &world.repository;

    while (backlog_first < backlog_end && fake_takes_wal(repository, server)) {
        const struct waiting *file = &backlog[backlog_first++];
        const uint32_t timeline = file->begin.timeline;

        if (file->begin.lsn == 0) {
            repository->databases[repository->database].histories[timeline] =
                cluster->timelines[timeline].history;
            continue;
        }
        if (follows_hole(file->begin)) {
            world.truth.changed_ms = now_ms();
        }
        fake_push(repository, file->begin, file->commit, now_wall_ms());
    }
}

static void hand_to_archiver(uint64_t lsn)
{
    if (cluster->archives) {
        ASSERT(backlog_end < ARRAY_SIZE(backlog));
        backlog[backlog_end++] = (struct waiting){
            {server->at.timeline, lsn},
            server->commit
        };
        cluster_archive();
    }
}

static void watch_disk(void)
{
    uint32_t count = 0;
    uint64_t second_lsn = 0;

    for (uint32_t i = backlog_first; i < backlog_end; i++) {
        if (backlog[i].begin.lsn != 0 && ++count == 2) {
            second_lsn = backlog[i].begin.lsn;
        }
    }
    wal_disk_watch(count, second_lsn);
}

void cluster_switch_segment(void)
{
    hand_to_archiver(segment_lsn());
    server->at.lsn = segment_lsn() + SEGMENT_BYTES + RECORD_BYTES;
    watch_disk();
}

void cluster_give_up(uint64_t end_lsn)
{
    uint32_t kept_end = backlog_first;
    uint32_t count = 0;

    for (uint32_t i = backlog_first; i < backlog_end; i++) {
        const struct pg_position begin = backlog[i].begin;

        if (begin.lsn != 0 && ++count > 1 && begin.lsn < end_lsn) {
            fake_name_segment(&world.repository, begin, cluster->gap);
        } else {
            backlog[kept_end++] = backlog[i];
        }
    }
    backlog_end = kept_end;
}

void cluster_drop_backlog(void)
{
    backlog_first = backlog_end;
}

struct pg_position cluster_unarchived(void)
{
    if (backlog_first < backlog_end) {
        return backlog[backlog_first].begin;
    }
    return (struct pg_position){server->at.timeline, segment_lsn()};
}

/* --- Timelines --- */

void cluster_init_database(void)
{
    cluster_drop_backlog();
    cluster->number++;
    cluster->restored_wall_ms = 0;
    cluster->gap[0] = '\0';
    server->system_id = 7000 + cluster->number;
    server->major = 13 + cluster->number;
    server->at = (struct pg_position){1, segment_lsn() + SEGMENT_BYTES + RECORD_BYTES};
    cluster_commit();
}

/* Returns the new history, to which a restore adds its comments. */
static struct text begin_timeline(struct pg_position fork, bool is_named)
{
    const uint32_t number = server->at.timeline + 1;
    char lsn[PG_LSN_TEXT_SIZE];
    struct text history;

    ASSERT(number < FAKE_TIMELINES_MAX);
    cluster->timelines[number].parent = fork.timeline;
    cluster->timelines[number].begin_lsn = fork.lsn;
    text_init(&history, cluster->timelines[number].history, HISTORY_SIZE);
    text_add(&history, cluster->timelines[fork.timeline].history);
    if (is_named) {
        text_addf(&history, HISTORY_NAME "%08x%08x\n", cluster->number, number);
    }
    text_print(lsn, sizeof lsn, "%X/%X", (uint32_t)(fork.lsn >> 32), (uint32_t)fork.lsn);
    text_addf(&history, "%u\t%s\tno recovery target specified\n", fork.timeline, lsn);
    ASSERT(!text_overflowed(&history));
    server->at = (struct pg_position){number, fork.lsn + RECORD_BYTES};
    tell("timeline %u leaves timeline %u at %s", number, fork.timeline, lsn);
    return history;
}

void cluster_promote(void)
{
    (void)begin_timeline(server->at, true);
    hand_to_archiver(0);
}

void cluster_restore(uint32_t commit)
{
    struct backups_left left = {.timeline = server->at.timeline, .wall_ms = now_wall_ms()};
    struct text history;

    cluster_switch_segment();
    cluster_drop_backlog();
    left.end_lsn = segment_lsn();
    history = begin_timeline(cluster->commits[commit].at, false);
    line_add_left(&history, cluster->timelines[left.timeline].history, left);
    ASSERT(!text_overflowed(&history));
    serve(cluster->commits[commit].parent, now_wall_ms() + 1);
    cluster->restored_wall_ms = now_wall_ms();
    hand_to_archiver(0);
}

uint32_t cluster_timeline_at(uint32_t timeline, uint64_t lsn)
{
    while (cluster->timelines[timeline].begin_lsn > lsn) {
        timeline = cluster->timelines[timeline].parent;
    }
    return timeline;
}

/* --- Programs on the primary --- */

void job_begin(struct job *job, const struct backups_call *call)
{
    fake_begin(&world.repository, server, &job->process, call);
    job->end_ms = now_ms() + draw(20, 400);
    if (job->process.makes_backup) {
        job->end_ms += draw(SECOND, job->process.backup.item.is_full ? 40 * MINUTE : MINUTE);
        if (one_in(4)) {
            cluster_switch_segment();
        }
    }
}

void job_end(struct job *job)
{
    const struct fake_server at_stop = *server;
    const struct backups_item *item = &job->process.backup.item;
    const bool makes_backup = job->process.makes_backup;
    const bool writes = job->process.has_lock;

    if (makes_backup) {
        cluster_switch_segment();
        cluster->backup_count++;
        cluster->backup_ms = now_ms();
    }
    fake_end(&world.repository, &at_stop, &job->process);
    job->end_ms = 0;
    if (makes_backup && job->process.status == FAKE_OK) {
        tell("backup %s has %s to %s", item->label, item->start_segment, item->stop_segment);
    }
    if (writes) {
        cluster_archive();
    }
}

void job_kill(struct job *job)
{
    fake_kill(&world.repository, &job->process);
    job->end_ms = 0;
}
