#include "cli/pitr/scan_sys.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/number.h"
#include "cli/kit/await.h"
#include "cli/pitr/fetch_sys.h"
#include "cli/pitr/pages_sys.h"
#include "cli/pitr/stop.h"

#define SEGMENTS_BACK 16

static void read_page(void *owner, struct records_page page)
{
    stop_read_page(owner, page.bytes, page.lsn);
}

/* Reads the plan's line from the segment of `lsn` on, until the search or the archive ends. */
static enum status scan(
    const struct recovery *recovery, uint64_t lsn, struct stop_search *search, struct err *err)
{
    struct await progress = await_begin(NULL, AWAIT_FOR_EVER, 0);
    struct prefetch prefetch;
    enum status status = pages_begin(&prefetch, recovery, err);

    if (status != STATUS_OK) {
        return status;
    }
    search->shape = prefetch.shape;
    if (search->until_lsn != 0) {
        prefetch.last_lsn = search->until_lsn;
    }
    lsn -= lsn % prefetch.shape.segment_bytes;
    while (status == STATUS_OK && !search->is_over && lsn <= prefetch.last_lsn) {
        char name[WAL_SEGMENT_NAME_SIZE];

        prefetch_name(&prefetch, lsn, name);
        await_tell(&progress, "Reading %s from the archive", name);
        status = pages_read(&prefetch, lsn, read_page, search, err);
        lsn += prefetch.shape.segment_bytes;
    }
    prefetch_end(&prefetch);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

uint64_t scan_last_commit_us(
    const struct recovery *recovery, uint64_t gap_lsn, uint32_t segment_bytes)
{
    for (uint64_t back = 1; back <= SEGMENTS_BACK && recovery->live != NULL; back *= 4) {
        const uint64_t lsn =
            gap_lsn - u64_min(back * segment_bytes, gap_lsn - recovery->plan.start_lsn);
        struct stop_search search = {.until_lsn = gap_lsn - 1};
        struct err unknown;

        if (scan(recovery, lsn, &search, &unknown) == STATUS_OK && search.last_wall_us != 0) {
            return search.last_wall_us;
        }
    }
    return 0;
}

enum status scan_judge_end(const struct recovery *recovery, uint64_t commit_us, struct err *err)
{
    const struct recovery_target *target = &recovery->target;

    if (target->kind == BACKUPS_TO_TIME &&
        (target->wall_us <= commit_us || target->wall_ms == recovery->plan.first_wall_ms)) {
        return STATUS_OK;
    }
    return scan_refuse_end(recovery, commit_us, err);
}

enum status scan_refuse_end(const struct recovery *recovery, uint64_t commit_us, struct err *err)
{
    const struct recovery_target *target = &recovery->target;
    char time[WHEN_SIZE];

    return ERR(
        err, NOT_FOUND,
        "the archive does not reach that %s. It has %s%s, so either nothing was committed later, "
        "or later WAL is missing or unreadable. Choose that time or an earlier one. If there were "
        "later commits, repair the archive",
        target->kind == BACKUPS_TO_TIME ? "time" : "position",
        commit_us == 0 ? "no commit after the backup, which reaches " : "commits up to ",
        recovery_print_time(
            recovery, commit_us != 0 ? commit_us : recovery->plan.first_wall_ms * 1000, time));
}

/* The replay of CREATE TABLESPACE takes its path from the WAL, and nothing can change that. */
enum status scan_tablespaces(struct recovery *recovery, struct err *err)
{
    static struct fetch_tablespaces tablespaces;
    struct stop_search search = {
        .until_lsn = recovery->target.lsn, .until_wall_us = recovery->target.wall_us};

    if (fetch_find_tablespaces(recovery, &tablespaces, err) != STATUS_OK) {
        return err->status;
    }
    if (recovery->live != NULL ? tablespaces.newer[0] == '\0'
                               : recovery->use == RECOVERY_ALONE && !recovery->is_trial) {
        return STATUS_OK;
    }
    if (scan(recovery, recovery->plan.start_lsn, &search, err) != STATUS_OK) {
        return err->status;
    }
    if (search.before_lsn != 0 && recovery->is_trial) {
        (void)printf("Warning: a tablespace was created after the backup, and the trial recovery "
                     "checks nothing past that point. Each node also needs the tablespace's old "
                     "path, as an empty directory\n");
        recovery->plan.least_lsn = 0;
    } else if (search.loses_commits) {
        return ERR(
            err, NOT_FOUND,
            "a tablespace%s%s was created after the backup, and replay would write into its "
            "directory. Choose a time before CREATE TABLESPACE or after a later backup, or run "
            "pgBackRest on another machine",
            recovery->live != NULL ? " in " : "", tablespaces.newer);
    }
    /* The archive may grow, so replay ends with a record that was read. */
    recovery->plan.last_lsn = search.before_lsn != 0 ? search.before_lsn : search.last_lsn;
    search.is_over |=
        recovery->plan.closing_lsn != 0 && search.last_lsn > recovery->plan.closing_lsn;
    return search.last_lsn != 0 && (search.is_over || recovery->target.kind == BACKUPS_TO_LATEST)
               ? STATUS_OK
               : scan_judge_end(recovery, search.last_wall_us, err);
}

enum column {
    END,
    NAME,
    IS_MARKED,
    FILE_NODE,
    BLOCK,
    OFFSET,
    XMAX
};

static uint64_t number(const struct query *query, uint32_t row, enum column column)
{
    return strtoull(query_value(query, row, column), NULL, 10);
}

static enum status judge_invalid(
    struct recovery *recovery, const struct query *query, uint32_t row, struct err *err)
{
    struct recovery_plan *plan = &recovery->plan;
    const char *name = query_value(query, row, NAME);
    struct stop_search search = {
        .until_lsn = number(query, row, END),
        .row = {
                (uint32_t)number(query, row, FILE_NODE), (uint32_t)number(query, row, BLOCK),
                (uint32_t)number(query, row, OFFSET), (uint32_t)number(query, row, XMAX)}
    };

    if (number(query, row, IS_MARKED) == 0) { /* Older minor versions drop without the mark. */
        return ERR(
            err, REFUSED,
            "replay removed the files of database \"%s\". Choose a time before the last commit "
            "that preceded DROP DATABASE",
            name);
    }
    if (scan(recovery, plan->start_lsn, &search, err) != STATUS_OK) {
        return err->status;
    }
    if (!stop_avoids_drop(&search)) {
        (void)printf(
            "The database \"%s\" was already invalid, because a DROP DATABASE had started\n", name);
        return STATUS_OK;
    }
    (void)printf(
        "Replay reached the DROP of database \"%s\", so recovery restarts and stops before it%s\n",
        name, search.loses_commits ? ". Commits made during that DROP are not included" : "");
    plan->last_lsn =
        plan->last_lsn == 0 ? search.before_lsn : u64_min(plan->last_lsn, search.before_lsn);
    return STATUS_OK;
}

enum status scan_databases(struct recovery *recovery, struct err *err)
{
    static const char sql[] =
        "SELECT coalesce(pg_last_wal_replay_lsn() - '0/0', 0),"
        " regexp_replace(datname, '[[:cntrl:]]', '?', 'g'), (datconnlimit = -2)::int,"
        " pg_relation_filenode('pg_database'), (d.ctid::text::point)[0], (d.ctid::text::point)[1],"
        " d.xmax FROM (SELECT) AS one LEFT JOIN pg_database AS d ON datconnlimit = -2"
        " OR dattablespace = 1663 AND pg_stat_file('base/' || oid, true) IS NULL";
    struct query *query;
    enum status status = recovery_ask(recovery, "template1", sql, &query, err);

    if (status != STATUS_OK) { /* The DROP may be that of template1. */
        query_close(query);
        status = recovery_ask(recovery, "postgres", sql, &query, err);
    }
    if (status != STATUS_OK && recovery->use == RECOVERY_COPY && server_may_run(recovery->dir)) {
        query_close(query);
        (void)printf("Warning: the copy was not checked, so it may be incomplete: %s\n", err->text);
        return STATUS_OK;
    }
    if (status == STATUS_OK && number(query, 0, END) <= recovery->plan.least_lsn) {
        status = ERR(
            err, NOT_FOUND,
            "replay ended before the last archived segment, which means that a segment is "
            "unreadable. Repair the archive, or specify the time of the last commit shown above");
    }
    recovery->plan.least_lsn = 0; /* A second replay stops earlier. */
    for (uint32_t row = 0; status == STATUS_OK && row < query_row_count(query); row++) {
        status = query_value(query, row, NAME) == NULL ? STATUS_OK
                                                       : judge_invalid(recovery, query, row, err);
    }
    query_close(query);
    return status;
}
