/*
 * Reads the target, and chooses the timeline and the backup that lead to it.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/line.h"
#include "base/amount.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "base/number.h"
#include "base/time.h"
#include "cli/kit/recovery/fetch_sys.h"
#include "cli/kit/recovery/scan_sys.h"
#include "cli/kit/recovery/timelines_sys.h"
#include "cli/kit/repository/archive_sys.h"
#include "cli/zone_sys.h"
#include "pgctl/format/history.h"
#include "pgctl/format/wal.h"

#define FIRST_BYTES 64 /* Of a timeline. They have the checksum of its first record. */
#define MB          UINT64_C(1000000)
#define DAY_MS      UINT64_C(86400000)

enum status recovery_read_target(
    const char *typed, bool needs_zone, struct recovery_target *target, struct err *err)
{
    struct when *to = &target->when;
    bool has_zone;

    *target = (struct recovery_target){.kind = RECOVERY_TIME};
    if (text_equal(typed, "latest") || (pg_lsn_parse(typed, &target->lsn) && target->lsn != 0)) {
        target->kind = target->lsn != 0 ? RECOVERY_LSN : RECOVERY_LATEST;
        zone_now(0, to);
        return STATUS_OK;
    }
    if (!zone_parse(typed, to)) {
        return ERR(
            err, INVALID,
            "--to: \"%s\" is not a time; write it as \"2026-08-01 03:00:00+02:00\". A name such as "
            "CET must be the one that this machine's zone had then. An LSN and \"latest\" work too",
            typed);
    }
    has_zone = to->has_zone;
    if (!has_zone && needs_zone) {
        return ERR(
            err, INVALID,
            "--to: with --force nobody checks the time zone, so add it to \"%s\", for example "
            "+00:00 for UTC",
            typed);
    }
    zone_complete(to);
    if (!has_zone && !zone_is_unique(to)) {
        return ERR(
            err, INVALID,
            "--to: when the clocks of this machine's time zone were changed, they showed \"%s\" "
            "twice or not at all; add the zone, for example +02:00",
            typed);
    }
    if (!has_zone) {
        (void)printf("\"%s\" has no time zone, so that of this machine counts\n", typed);
    }
    if (!when_to_wall_ms(to, &target->wall_ms) || target->wall_ms > clock_wall_ms()) {
        char now[WHEN_SIZE];

        when_print(clock_wall_ms(), 'T', now);
        return ERR(
            err, INVALID,
            "--to: no archive has \"%s\", because it is %s now; check the date and the time zone",
            typed, now);
    }
    target->wall_us = target->wall_ms * 1000 + (uint64_t)to->microsecond % 1000;
    return STATUS_OK;
}

const char *recovery_print_time(const struct recovery *recovery, uint64_t wall_us, char *bytes)
{
    struct when when;
    struct text text;

    when_from_wall_ms(wall_us / 1000, recovery->target.when.zone_minutes, &when);
    when.microsecond = (int)(wall_us % 1000000);
    text_init(&text, bytes, WHEN_SIZE);
    when_format(&when, &text);
    return bytes;
}

static void tell_time(const struct recovery *recovery)
{
    const uint64_t ago_ms = time_since(clock_wall_ms(), recovery->target.wall_ms);
    char bytes[4 * WHEN_SIZE];
    char utc[WHEN_SIZE];
    struct text text;

    if (recovery->target.kind != RECOVERY_TIME) {
        return;
    }
    text_init(&text, bytes, sizeof bytes);
    when_format(&recovery->target.when, &text);
    if (recovery->target.when.zone_minutes != 0) {
        when_print(recovery->target.wall_ms, 'T', utc);
        text_addf(&text, ", which is %s", utc);
    }
    text_add(&text, ". That was ");
    if (ago_ms >= 2 * DAY_MS) {
        text_addf(&text, "%" PRIu64 " days", ago_ms / DAY_MS);
    } else {
        amount_add_span(&text, ago_ms);
    }
    (void)printf("The time is %s ago\n", bytes);
}

/* What the repository has. */
struct choice {
    uint64_t end_lsn; /* See line_end_lsn(). */
    struct recovery *recovery;
    struct repository repository;
    struct backups backups;
    struct controldata control; /* Of `live`. */
    struct backups_archive *archive;
    struct line line;
    char *history; /* Owned. It is that of `line`. */
    bool is_cut;   /* Behind this line the archive has the WAL of another server. */
};

/* A node that was cloned has only the history of the timeline of that moment. */
static enum status take_line(struct choice *choice, uint32_t timeline, struct err *err)
{
    const char *live = choice->recovery->live;
    struct backups_archive *archive = choice->archive;

    free(choice->history);
    choice->history = NULL;
    choice->line.history = "";
    if (timeline > 1 &&
        (live == NULL || timelines_read(live, timeline, &choice->history, err) != STATUS_OK) &&
        repository_read_history(
            &choice->repository, &choice->backups, timeline, &choice->history, err) != STATUS_OK) {
        err_add_context(
            err, "neither this machine nor the archive has the history of timeline %" PRIu32,
            timeline);
        return err->status;
    }
    /* timelines_lend() gives the recovery a history that only this node has. */
    if (archive->history_count < BACKUPS_RUNS_MAX) {
        archive->histories[archive->history_count++] = timeline;
    }
    choice->line.timeline = timeline;
    choice->line.history = timeline > 1 ? choice->history : "";
    return STATUS_OK;
}

/* Without a primary the node's files and the archive tell on which timeline the cluster wrote. */
static enum status find_present(struct choice *choice, struct err *err)
{
    struct recovery *recovery = choice->recovery;
    const struct backups_archive *archive = choice->line.archive;
    const struct backups_item *oldest = backups_oldest(&choice->backups);
    const struct pg_position end = controldata_end(&choice->control);
    struct line_seen seen = {
        .timeline = end.timeline, .lsn = end.lsn, .is_node = recovery->live != NULL};

    if (!seen.is_node) {
        seen.timeline = oldest != NULL && oldest->timeline != 0 ? oldest->timeline : 1;
    }
    if (take_line(choice, seen.timeline, err) == STATUS_OK) { /* The archive may be younger. */
        seen.namer = history_cluster(choice->line.history);
    }
    for (uint32_t at = seen.timeline + 1; archive != NULL && at <= recovery->plan.highest; at++) {
        if (!backups_archive_has_history(archive, at)) {
            continue;
        }
        if (take_line(choice, at, err) != STATUS_OK) {
            return err->status;
        }
        line_follow(&seen, archive, at, choice->line.history);
    }
    recovery->plan.timeline = seen.timeline;
    /* A time is reached only on a timeline that was written to afterwards, but each has an end. */
    return seen.timeline >= recovery->plan.highest || recovery->target.kind != RECOVERY_LATEST
               ? STATUS_OK
               : ERR(err, REFUSED,
                     "the timelines of the archive branch, and no primary tells whether %" PRIu32
                     " or %" PRIu32
                     " is the cluster's. Choose one with --timeline, or give a time with --to",
                     seen.timeline, recovery->plan.highest);
}

static enum status find_line(struct choice *choice, struct err *err)
{
    const struct recovery_target *target = &choice->recovery->target;
    struct recovery_plan *plan = &choice->recovery->plan;

    if (plan->is_named) {
        return take_line(choice, plan->line, err);
    }
    if ((plan->timeline == 0 && find_present(choice, err) != STATUS_OK) ||
        take_line(choice, plan->timeline, err) != STATUS_OK) {
        return err->status;
    }
    if (plan->highest > plan->timeline) {
        (void)printf(
            "The archive also has timeline %" PRIu32
            ", which seems to be that of another server. Only --timeline follows it\n",
            plan->highest);
    }
    plan->line = target->kind == RECOVERY_TIME
                     ? line_at(choice->line.history, plan->timeline, target->wall_ms)
                     : plan->timeline;
    if (plan->line != plan->timeline) {
        choice->end_lsn = line_end_lsn(choice->line.history, plan->line);
        (void)printf(
            "A restore has abandoned timeline %" PRIu32 " since then. This one follows it, "
            "and gives the data that the cluster served at that time\n",
            plan->line);
    }
    return take_line(choice, plan->line, err);
}

/* True if the node and the archive have different files at this position, or with the LSN 0
 * different histories. If a file cannot be read, that proves nothing. */
static bool differs(const struct choice *choice, uint32_t timeline, uint64_t lsn)
{
    const struct wal_shape shape = {choice->control.segment_bytes, choice->control.page_bytes};
    const char *live = choice->recovery->live;
    const size_t at = lsn % shape.segment_bytes;
    char name[WAL_SEGMENT_NAME_SIZE];
    char path[LINKS_FILE_SIZE];
    char *bytes[2] = {NULL, NULL};
    size_t length[2] = {0, 0};
    struct err unknown;
    bool is_other;

    wal_file_print(timeline, lsn, shape, name);
    (void)snprintf(path, sizeof path, "%s/pg_wal/%s", live, name);
    is_other =
        file_read_alloc(path, shape.segment_bytes, &bytes[0], &length[0], &unknown) == STATUS_OK &&
        fetch_wal(choice->recovery, live, name, &bytes[1], &length[1], &unknown) == STATUS_OK &&
        (lsn == 0 ? !history_is_same(bytes[0], bytes[1])
                  : at + FIRST_BYTES <= u64_min(length[0], length[1]) &&
                        memcmp(bytes[0] + at, bytes[1] + at, FIRST_BYTES) != 0);
    free(bytes[0]);
    free(bytes[1]);
    return is_other;
}

/* A copy may have archived under the number of one of our timelines. pgBackRest then keeps the
 * segment that came first, and the history that came last. Returns our timeline before it, or 0. */
static uint32_t find_cut(const struct choice *choice, uint32_t since)
{
    const char *history = choice->line.history;

    for (struct pg_position end; history_next_end(&history, &end);) {
        const uint32_t next = wal_history_timeline(history, end.lsn, choice->line.timeline);

        if (next >= since && (differs(choice, next, 0) || differs(choice, next, end.lsn))) {
            (void)printf(
                "Another server has put its own timeline %" PRIu32
                " into the archive, so this restore ends before it\n",
                next);
            return end.timeline;
        }
    }
    return 0;
}

/* Notes the backup in the plan, and fails unless the archive leads from there to the target. */
static enum status try_backup(
    const struct choice *choice, const struct backups_item *backup, struct err *err)
{
    struct recovery *recovery = choice->recovery;
    const struct recovery_target *target = &recovery->target;
    const uint32_t segment_bytes = choice->backups.segment_bytes;
    struct recovery_plan *plan = &recovery->plan;
    struct backups_reach reach;
    char time[WHEN_SIZE];
    uint64_t commit_us;

    if (backup == NULL) {
        return ERR(
            err, NOT_FOUND,
            "the stanza \"%s\" has no backup from which timeline %" PRIu32
            " of this database can be recovered to that point; `" CTL_NAME
            " backup list` shows what it has",
            recovery->backup.stanza, plan->line);
    }
    plan->first_wall_ms = backups_first_wall_ms(backup);
    plan->start_lsn = backups_segment_lsn(backup->start_segment, segment_bytes);
    if (target->kind == RECOVERY_TIME && plan->first_wall_ms > target->wall_ms) {
        return ERR(
            err, NOT_FOUND,
            "the backups do not reach back to that time. The earliest time that they reach is %s",
            recovery_print_time(recovery, plan->first_wall_ms * 1000, time));
    }
    if (choice->line.archive == NULL) {
        return STATUS_OK;
    }
    reach = backups_reach(choice->line.archive, backup, plan->line, choice->line.history);
    reach.has_gap |= target->kind == RECOVERY_LATEST && plan->line == plan->timeline &&
                     reach.end.lsn <= plan->written_lsn;
    plan->least_lsn = target->kind == RECOVERY_LATEST ? reach.end.lsn - segment_bytes : 0;
    plan->closing_lsn = choice->end_lsn != 0 && reach.end.lsn >= choice->end_lsn && !choice->is_cut
                            ? (choice->end_lsn - 1) / segment_bytes * segment_bytes
                            : 0;
    if (!(reach.has_gap || choice->is_cut) ||
        (target->kind == RECOVERY_LSN && target->lsn < reach.end.lsn)) {
        return STATUS_OK;
    }
    commit_us = scan_last_commit_us(recovery, reach.end.lsn, segment_bytes);
    if (scan_judge_end(recovery, commit_us != 0 ? commit_us : reach.arrived_wall_ms * 1000, err) ==
        STATUS_OK) {
        return STATUS_OK;
    }
    if (commit_us == 0) {
        (void)!ERR(
            err, NOT_FOUND,
            "the last WAL before it arrived at %s. Choose an earlier time, or repair the archive",
            recovery_print_time(recovery, reach.arrived_wall_ms * 1000, time));
    }
    wal_segment_print(
        reach.end.timeline, reach.end.lsn, (struct wal_shape){.segment_bytes = segment_bytes},
        time);
    err_add_context(err, "a gap begins with the segment %s", time);
    return err->status;
}

static const struct backups_item *avoid_bad_pages(
    struct choice *choice, const struct backups_item *backup, uint64_t wall_ms)
{
    const struct backups_item *sound;
    struct err why;
    bool avoids;

    choice->line.wants_sound_pages = true;
    sound = line_choose_backup(&choice->line, &choice->backups, wall_ms);
    avoids = try_backup(choice, sound, &why) == STATUS_OK;
    choice->recovery->plan.pages = avoids ? RECOVERY_PAGES_AVOIDED : RECOVERY_PAGES_DAMAGED;
    (void)printf(
        "The backup %s has damaged pages, %s\n", backup->label,
        avoids ? "so the restore takes it only if an older sound backup fails"
               : "and no sound backup reaches that point");
    return avoids ? sound : backup;
}

static enum status choose_backup(struct choice *choice, struct err *err)
{
    struct recovery *recovery = choice->recovery;
    struct recovery_plan *plan = &recovery->plan;
    const uint64_t wall_ms =
        recovery->target.kind == RECOVERY_TIME ? recovery->target.wall_ms : UINT64_MAX;
    const struct backups_item *backup =
        line_choose_backup(&choice->line, &choice->backups, wall_ms);
    char time[WHEN_SIZE];

    for (uint32_t cut; backup != NULL && recovery->live != NULL && !plan->is_named &&
                       (cut = find_cut(choice, backup->timeline)) != 0;) {
        choice->is_cut = true;
        plan->line = cut;
        if (take_line(choice, cut, err) != STATUS_OK) {
            return err->status;
        }
        backup = line_choose_backup(&choice->line, &choice->backups, wall_ms);
    }
    plan->bytes = backup != NULL ? backup->bytes : 0;
    if (backup != NULL && backup->has_bad_pages && plan->pages != RECOVERY_PAGES_DAMAGED) {
        backup = avoid_bad_pages(choice, backup, wall_ms);
    }
    if (try_backup(choice, backup, err) != STATUS_OK || backup == NULL) {
        return err->status;
    }
    for (const struct backups_item *at = backup; at < choice->backups.items + choice->backups.count;
         at++) {
        if (at->is_broken && backups_first_wall_ms(at) <= wall_ms) {
            (void)printf("The backup %s is damaged, so an older one takes its place\n", at->label);
        }
    }
    text_copy_cut(plan->label, sizeof plan->label, backup->label);
    plan->major = backup->major;
    plan->bytes = u64_max(plan->bytes, backup->bytes); /* The last resort needs room too. */
    (void)printf(
        "It takes the backup %s of %" PRIu64 " MB, which ended at %s, and follows timeline %" PRIu32
        "\n",
        backup->label, backup->bytes / MB,
        recovery_print_time(recovery, backup->stop_wall_ms * 1000, time), plan->line);
    return STATUS_OK;
}

static enum status choose(struct choice *choice, struct err *err)
{
    static struct backups_archive archive;
    struct recovery *recovery = choice->recovery;
    struct recovery_plan *plan = &recovery->plan;
    const bool has_node = recovery->live != NULL;

    if (!choice->backups.has_stanza) {
        return ERR(
            err, NOT_FOUND,
            "the repository of pgBackRest has no stanza \"%s\": check the name, and that the "
            "repository is mounted",
            recovery->backup.stanza);
    }
    choice->archive = &archive;
    choice->backups.segment_bytes =
        has_node ? choice->control.segment_bytes : choice->backups.segment_bytes;
    choice->line = (struct line){
        .system_id = has_node ? choice->control.system_identifier : choice->backups.system_id,
        .major = has_node ? server_read_version(recovery->live) : choice->backups.major,
        .cluster = plan->is_named ? 0 : recovery->cluster,
        .before_lsn = recovery->target.lsn,
        .before_label = plan->label};
    plan->highest =
        line_highest(&choice->backups, (uint32_t)u64_max(plan->timeline, choice->control.timeline));
    if (repository_read_archive(&choice->repository, &choice->backups, &archive, err) !=
        STATUS_OK) {
        if (recovery->target.kind == RECOVERY_LATEST) {
            return err->status; /* A gap would look like the end. */
        }
        (void)printf("The archive cannot be listed, so only replay finds a gap: %s\n", err->text);
    } else if (choice->line.system_id == choice->backups.system_id) {
        choice->line.archive = &archive;
        for (uint32_t i = 0; i < archive.history_count; i++) {
            plan->highest = (uint32_t)u64_max(plan->highest, archive.histories[i]);
        }
    }
    return find_line(choice, err) == STATUS_OK ? choose_backup(choice, err) : err->status;
}

/* Only a primary can renew the note of a verification. A file that is still damaged fails later. */
static enum status doubt_verification(struct choice *choice, struct err *err)
{
    const bool has_primary = choice->recovery->plan.has_primary;

    (void)printf(
        "Warning: the last verification has found damage in%s. %s\n",
        choice->backups.verified.words,
        has_primary ? "After a repair, run `" CTL_NAME " backup verify` again"
                    : "The restore tries these too, and needs them repaired");
    if (has_primary) {
        return err->status;
    }
    choice->backups.verified.words[0] = '\0';
    backups_mark_broken(&choice->backups);
    return choose(choice, err);
}

enum status recovery_plan(struct recovery *recovery, struct err *err)
{
    struct choice choice = {.recovery = recovery, .repository.backup = recovery->backup};
    enum status status;

    if (recovery->plan.major == 0) {
        recovery->plan.has_primary = recovery->plan.timeline != 0;
        recovery->plan.is_named = recovery->plan.line != 0;
        tell_time(recovery);
    }
    if ((recovery->live != NULL &&
         server_read_control(recovery->programs, recovery->live, &choice.control, err) !=
             STATUS_OK) ||
        repository_read(&choice.repository, &choice.backups, err) != STATUS_OK) {
        return err->status;
    }
    status = choose(&choice, err);
    if (status == STATUS_NOT_FOUND && choice.backups.verified.words[0] != '\0') {
        status = doubt_verification(&choice, err);
    }
    free(choice.history);
    backups_free(&choice.backups);
    return status;
}

enum status recovery_fall_back(struct recovery *recovery, struct err *err)
{
    struct recovery_plan *plan = &recovery->plan;

    if (plan->pages != RECOVERY_PAGES_AVOIDED ||
        (err->status != STATUS_NOT_FOUND && err->status != STATUS_CORRUPT)) {
        return err->status;
    }
    (void)printf(
        "The sound backup fails: %s\nWarning: the restore goes on with the backup that has damaged "
        "pages\n",
        err->text);
    plan->pages = RECOVERY_PAGES_DAMAGED;
    plan->label[0] = '\0';
    plan->last_lsn = 0;
    return recovery_plan(recovery, err);
}
