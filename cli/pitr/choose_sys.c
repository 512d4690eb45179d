/*
 * Gives backup/plan.h what the repository and this node have, and puts its result into words.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/line.h"
#include "base/assert.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "base/number.h"
#include "base/path.h"
#include "cli/pitr/contents_sys.h"
#include "cli/pitr/fetch_sys.h"
#include "cli/pitr/repository/archive_sys.h"
#include "cli/pitr/scan_sys.h"
#include "cli/pitr/subset_sys.h"
#include "cli/pitr/timelines_sys.h"
#include "pgctl/format/history.h"
#include "pgctl/format/wal.h"

#define FIRST_BYTES 64 /* Of a timeline. They have the checksum of its first record. */
#define MB          UINT64_C(1000000)

struct known_history {
    struct known_history *next;
    uint32_t timeline;
    char *text;
};

struct choice {
    struct recovery *recovery;
    struct repository repository;
    struct backups backups;
    struct controldata control; /* Of `live`. */
    struct repository_archive archive;
    struct backups_source source;
    struct known_history *histories;
    /* The first failures. A plan takes what it cannot read for missing, so it is void after them.
     */
    struct err listing_failure;
    struct err history_failure;
};

/* --- The questions of a plan --- */

/* A node that was cloned has only the history of the timeline of that moment. One that only this
 * node has counts too, because timelines_lend() gives it to the recovery. */
static char *fetch_history(struct choice *choice, uint32_t timeline)
{
    const struct backups_archive *archive = choice->source.archive;
    const char *live = choice->recovery->live;
    char *text = NULL;
    struct err err;

    if (live != NULL && timelines_read(live, timeline, &text, &err) == STATUS_OK) {
        return text;
    }
    if (choice->history_failure.status != STATUS_OK ||
        (archive != NULL && !backups_archive_has_history(archive, timeline))) {
        return NULL;
    }
    if (repository_read_history(&choice->repository, &choice->backups, timeline, &text, &err) !=
        STATUS_OK) {
        err_add_context(&err, "the history of timeline %" PRIu32 " cannot be read", timeline);
        choice->history_failure = err;
    }
    return text;
}

static const char *read_history(void *owner, uint32_t timeline)
{
    struct choice *choice = owner;
    struct known_history *known;

    for (known = choice->histories; known != NULL; known = known->next) {
        if (known->timeline == timeline) {
            return known->text;
        }
    }
    known = malloc(sizeof *known);
    ASSERT(known != NULL);
    *known = (struct known_history){choice->histories, timeline, fetch_history(choice, timeline)};
    choice->histories = known;
    return known->text;
}

static void free_histories(struct choice *choice)
{
    while (choice->histories != NULL) {
        struct known_history *known = choice->histories;

        choice->histories = known->next;
        free(known->text);
        free(known);
    }
}

static void list(void *owner, uint32_t timeline, uint64_t first_lsn, uint64_t last_lsn)
{
    struct choice *choice = owner;
    struct err err;

    if (choice->listing_failure.status == STATUS_OK &&
        repository_list_segments(&choice->archive, timeline, first_lsn, last_lsn, &err) !=
            STATUS_OK) {
        choice->listing_failure = err;
    }
}

/* Notes the way from the plan's backup to the target. */
static void take_way(const struct choice *choice, const struct backups_plan *found)
{
    struct recovery_plan *plan = &choice->recovery->plan;

    plan->line = found->timeline;
    plan->lacks_history = found->lacks_history;
    plan->first_wall_ms = backups_first_wall_ms(found->backup);
    plan->start_lsn =
        backups_segment_lsn(found->backup->start_segment, choice->backups.segment_bytes);
    plan->least_lsn = found->least_lsn;
    plan->closing_lsn = found->closing_lsn;
}

static uint64_t find_commit_us(void *owner, const struct backups_plan *found)
{
    const struct choice *choice = owner;

    take_way(choice, found);
    return scan_last_commit_us(
        choice->recovery, found->reach.end.lsn, choice->backups.segment_bytes);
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
    path_print(path, sizeof path, "%s/pg_wal/%s", live, name);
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

static bool is_twin(void *owner, struct pg_position begin)
{
    return differs(owner, begin.timeline, 0) || differs(owner, begin.timeline, begin.lsn);
}

static struct backups_source make_source(struct choice *choice)
{
    const struct recovery *recovery = choice->recovery;
    struct backups_source source = {
        .backups = &choice->backups,
        .system_id = choice->backups.system_id,
        .major = choice->backups.major,
        .cluster = recovery->cluster,
        .present = recovery->plan.timeline,
        .written_lsn = recovery->plan.written_lsn,
        .read_history = read_history,
        .find_commit_us = find_commit_us,
        .list = list,
        .owner = choice,
    };

    if (recovery->live != NULL) {
        source.system_id = choice->control.system_identifier;
        source.major = server_read_version(recovery->live);
        source.node_end = controldata_end(&choice->control);
        source.is_twin = is_twin;
    }
    return source;
}

static enum status make_plan(struct choice *choice, struct backups_plan *found, struct err *err)
{
    const struct recovery *recovery = choice->recovery;
    const struct backups_target target = {
        .kind = recovery->target.kind,
        .wall_us = recovery->target.wall_us,
        .lsn = recovery->target.lsn,
        .timeline = recovery->plan.is_named ? recovery->plan.line : 0,
        .before_label = recovery->plan.label,
        .avoids_bad_pages = recovery->plan.pages != RECOVERY_PAGES_DAMAGED,
    };

    choice->source = make_source(choice);
    choice->listing_failure.status = STATUS_OK;
    if (repository_open_archive(&choice->repository, &choice->backups, &choice->archive, err) !=
        STATUS_OK) {
        choice->listing_failure = *err;
    } else {
        if (choice->source.system_id == choice->backups.system_id) {
            choice->source.archive = choice->archive.listed;
        }
        *found = backups_plan(&choice->source, &target);
    }
    repository_close_archive(&choice->archive);
    choice->source.archive = NULL;
    if (choice->listing_failure.status != STATUS_OK) {
        *err = choice->listing_failure;
        if (target.kind == BACKUPS_TO_LATEST) {
            return err->status; /* A gap would look like the end. */
        }
        (void)printf(
            "Could not list the archive, so a gap would be detected only during replay: %s\n",
            err->text);
        *found = backups_plan(&choice->source, &target);
    }
    *err = choice->history_failure;
    return err->status;
}

/* An older backup takes the place of one that cannot be read. If there is none, that error counts.
 */
static enum status make_readable_plan(
    struct choice *choice, struct backups_plan *found, struct err *err)
{
    struct err unreadable = {.status = STATUS_OK};

    while (make_plan(choice, found, err) == STATUS_OK) {
        const struct contents *contents = NULL;

        if (found->verdict != BACKUPS_RESTORES) {
            *err = unreadable;
            break;
        }
        if (unreadable.status != STATUS_OK) {
            (void)printf("Warning: %s\n", unreadable.text);
        }
        if (contents_read(&choice->recovery->backup, found->backup->label, &contents, err) ==
            STATUS_OK) {
            return STATUS_OK;
        }
        if (err->status != STATUS_CORRUPT) {
            break;
        }
        unreadable = *err;
        choice->backups.items[found->backup - choice->backups.items].is_broken = true;
        choice->recovery->plan.has_passed_over = true;
    }
    return err->status;
}

/* --- What the plan says --- */

static void tell_line(const struct backups_plan *found)
{
    if (found->highest > found->present) {
        (void)printf(
            "The archive also has timeline %" PRIu32
            ", which appears to belong to another server. It is followed only if you specify it "
            "with --timeline\n",
            found->highest);
    }
    if (found->abandoned != 0) {
        (void)printf(
            "A later restore abandoned timeline %" PRIu32
            ". This restore follows that timeline, to recover the data that the cluster served at "
            "that time\n",
            found->abandoned);
    }
    if (found->twin != 0) {
        (void)printf(
            "Another server archived its own timeline %" PRIu32
            ", so this restore stops before that timeline\n",
            found->twin);
    }
}

static void take_pages(struct recovery_plan *plan, const struct backups_plan *found)
{
    const bool avoids = found->backup != found->bad_pages;

    plan->pages = avoids ? RECOVERY_PAGES_AVOIDED : RECOVERY_PAGES_DAMAGED;
    (void)printf(
        "The backup %s has damaged pages, %s\n", found->bad_pages->label,
        avoids ? "so the restore uses it only if an older, undamaged backup fails"
               : "and no undamaged backup reaches that point");
}

static void take_backup(const struct choice *choice, const struct backups_plan *found)
{
    struct recovery *recovery = choice->recovery;
    const struct backups_item *backup = found->backup;
    const struct backups_item *end = choice->backups.items + choice->backups.count;
    struct recovery_plan *plan = &recovery->plan;
    char time[WHEN_SIZE];

    for (const struct backups_item *later = backup; later < end; later++) {
        if (later->is_broken && (recovery->target.kind != BACKUPS_TO_TIME ||
                                 backups_first_wall_ms(later) <= recovery->target.wall_ms)) {
            (void)printf(
                "The backup %s is damaged, so an older one is used instead\n", later->label);
        }
    }
    take_way(choice, found);
    text_copy_cut(plan->label, sizeof plan->label, backup->label);
    plan->major = backup->major;
    plan->bytes = backup->bytes;
    if (found->bad_pages != NULL) { /* The last resort needs room too. */
        plan->bytes = u64_max(plan->bytes, found->bad_pages->bytes);
    }
    (void)printf(
        "The restore uses backup %s (%" PRIu64
        " MB), which finished at %s, and follows timeline %" PRIu32 "\n",
        backup->label, backup->bytes / MB,
        recovery_print_time(recovery, backup->stop_wall_ms * 1000, time), plan->line);
}

static enum status refuse_gap(
    const struct choice *choice, const struct backups_plan *found, struct err *err)
{
    const struct wal_shape shape = {.segment_bytes = choice->backups.segment_bytes};
    const struct backups_reach *reach = &found->reach;
    char segment[WAL_SEGMENT_NAME_SIZE];
    char time[WHEN_SIZE];

    if (found->commit_us != 0) {
        (void)scan_refuse_end(choice->recovery, found->commit_us, err);
    } else {
        (void)ERR(
            err, NOT_FOUND,
            "the last WAL before the gap arrived at %s. Choose an earlier time, or repair the "
            "archive",
            recovery_print_time(choice->recovery, reach->arrived_wall_ms * 1000, time));
    }
    wal_segment_print(reach->end.timeline, reach->end.lsn, shape, segment);
    err_add_context(err, "the archive has a gap that starts at segment %s", segment);
    return err->status;
}

static enum status take_verdict(
    const struct choice *choice, const struct backups_plan *found, struct err *err)
{
    char time[WHEN_SIZE];

    switch (found->verdict) {
    case BACKUPS_RESTORES:
        take_backup(choice, found);
        return STATUS_OK;
    case BACKUPS_BRANCHES:
        return ERR(
            err, REFUSED,
            "the timelines in the archive branch, and no primary is available to report whether "
            "the cluster's timeline is %" PRIu32 " or %" PRIu32 ". Choose one with --timeline%s",
            found->present, found->highest,
            choice->recovery->is_test ? ", or take a new backup in this repository"
                                      : ", or specify a time with --to");
    case BACKUPS_NO_HISTORY:
        return ERR(
            err, NOT_FOUND,
            "neither this machine nor the archive has the history of timeline %" PRIu32
            ", and stanza \"%s\" has no backup on that timeline that can be recovered to that "
            "point; see `" CTL_NAME " backup list`",
            found->timeline, choice->recovery->backup.stanza);
    case BACKUPS_NO_BACKUP:
        return ERR(
            err, NOT_FOUND,
            "stanza \"%s\" has no backup from which timeline %" PRIu32
            " of this cluster can be recovered to that point; see `" CTL_NAME " backup list`",
            choice->recovery->backup.stanza, found->timeline);
    case BACKUPS_TOO_EARLY:
        return ERR(
            err, NOT_FOUND,
            "the backups do not go back to that time. The earliest time that you can restore to is "
            "%s",
            recovery_print_time(
                choice->recovery, backups_first_wall_ms(found->backup) * 1000, time));
    case BACKUPS_GAP:
        return refuse_gap(choice, found, err);
    }
    UNREACHABLE();
}

/* Without a node only an LSN shows the size of a segment, and before 2.38 `info` has none. */
static void find_segment_bytes(struct choice *choice)
{
    const struct backups_item *newest = backups_newest(&choice->backups);
    const struct contents *contents = NULL;
    struct backups_item item;
    struct err err; /* The plan tells it, if it wants that backup. */

    if (newest == NULL || newest->start_lsn != 0 ||
        contents_read(&choice->recovery->backup, newest->label, &contents, &err) != STATUS_OK) {
        return;
    }
    item = *newest;
    item.start_lsn = contents->start_lsn;
    backups_set_segment_bytes(
        &choice->backups,
        backups_find_segment_bytes(&(struct backups){.count = 1, .items = &item}));
}

static enum status take_stanza(struct choice *choice, struct err *err)
{
    if (!choice->backups.has_stanza) {
        return ERR(
            err, NOT_FOUND,
            "the pgBackRest repository has no stanza \"%s\": check the name, and that the "
            "repository is mounted",
            choice->recovery->backup.stanza);
    }
    if (choice->recovery->live != NULL) {
        backups_set_segment_bytes(&choice->backups, choice->control.segment_bytes);
    } else {
        find_segment_bytes(choice);
    }
    return STATUS_OK;
}

static enum status choose(struct choice *choice, struct err *err)
{
    struct recovery_plan *plan = &choice->recovery->plan;
    struct backups_plan found = {.verdict = BACKUPS_NO_BACKUP};

    if (take_stanza(choice, err) != STATUS_OK ||
        make_readable_plan(choice, &found, err) != STATUS_OK) {
        return err->status;
    }
    plan->timeline = found.present;
    plan->highest = (uint32_t)u64_max(found.highest, choice->control.timeline);
    if (!plan->is_named && found.verdict != BACKUPS_BRANCHES) {
        tell_line(&found);
    }
    if (found.bad_pages != NULL) {
        take_pages(plan, &found);
    }
    return take_verdict(choice, &found, err);
}

/* Only a primary can renew the note of a verification. A file that is still damaged fails later. */
static enum status doubt_verification(struct choice *choice, struct err *err)
{
    const bool has_primary = choice->recovery->plan.has_primary;

    (void)printf(
        "Warning: the last verification found damage in%s. %s\n", choice->backups.verified.words,
        has_primary
            ? "After a repair, run `" CTL_NAME " backup verify` again"
            : "The restore may use these files too, but it can do so only if they were repaired");
    if (has_primary) {
        return err->status;
    }
    choice->backups.verified.words[0] = '\0';
    backups_mark_broken(&choice->backups);
    return choose(choice, err);
}

/* After a success call backups_free(). */
static enum status read_repository(struct choice *choice, struct err *err)
{
    struct recovery *recovery = choice->recovery;

    if (recovery->plan.major == 0) {
        recovery->plan.has_primary = recovery->plan.timeline != 0;
        recovery->plan.is_named = recovery->plan.line != 0;
        recovery_tell_target(recovery);
    }
    if (recovery->live != NULL &&
        server_read_control(recovery->programs, recovery->live, &choice->control, err) !=
            STATUS_OK) {
        return err->status;
    }
    return repository_read(&choice->repository, &choice->backups, err);
}

enum status recovery_plan(struct recovery *recovery, struct err *err)
{
    struct choice choice = {.recovery = recovery, .repository.backup = recovery->backup};
    enum status status = read_repository(&choice, err);

    if (status != STATUS_OK) {
        return status;
    }
    status = choose(&choice, err);
    if (status == STATUS_NOT_FOUND && choice.backups.verified.words[0] != '\0') {
        status = doubt_verification(&choice, err);
    }
    free_histories(&choice);
    backups_free(&choice.backups);
    if (status == STATUS_OK && recovery->database != NULL) {
        status = subset_plan(recovery, err);
    }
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
        "The undamaged backup failed: %s\n"
        "Warning: the restore continues with the backup that has damaged pages\n",
        err->text);
    plan->pages = RECOVERY_PAGES_DAMAGED;
    plan->label[0] = '\0';
    plan->last_lsn = 0;
    return recovery_plan(recovery, err);
}

/* --- The survey --- */

static uint64_t know_no_commit(void *owner, const struct backups_plan *found)
{
    (void)owner;
    (void)found;
    return 0;
}

/* Each backup behind a gap begins a span. `last` is the plan for the end of the archive. */
static void find_spans(
    struct choice *choice, const struct backups_item *first, const struct backups_plan *last,
    struct recovery_survey *survey)
{
    const uint32_t segment_bytes = choice->backups.segment_bytes;
    uint64_t end_lsn = 0;

    survey->spans = calloc(choice->backups.count, sizeof *survey->spans);
    ASSERT(survey->spans != NULL);
    list(choice, 0, backups_segment_lsn(first->start_segment, segment_bytes), UINT64_MAX);
    for (const struct backups_item *backup = first; backup <= last->backup; backup++) {
        const uint64_t lsn = backups_segment_lsn(backup->start_segment, segment_bytes);
        struct backups_reach reach;

        if (lsn < end_lsn || backup->is_broken || backup->system_id != first->system_id ||
            !backups_lead_to(backup, last->timeline, last->history)) {
            continue;
        }
        reach = backups_reach(
            choice->source.archive, backup, last->timeline, last->history, !last->lacks_history);
        if (reach.is_consistent) {
            end_lsn = reach.end.lsn;
            survey->spans[survey->count++] = (struct recovery_span){
                lsn, backup->stop_lsn, end_lsn, reach.has_gap || last->verdict == BACKUPS_GAP};
        }
    }
}

static void tell_survey(const struct recovery *recovery, const struct backups_plan *first)
{
    const struct backups_left left =
        line_at(first->history, first->timeline, recovery->target.wall_ms);
    char time[WHEN_SIZE];

    if (first->verdict == BACKUPS_TOO_EARLY) {
        (void)printf(
            "The backups of timeline %" PRIu32 " go back only to %s, so the search starts there\n",
            first->timeline,
            recovery_print_time(recovery, recovery->plan.first_wall_ms * 1000, time));
    }
    if (left.timeline != first->timeline) {
        (void)printf(
            "A restore abandoned a timeline after that time. To list its commits, add --timeline "
            "%" PRIu32 "\n",
            left.timeline);
    }
}

static enum status survey_archive(
    struct choice *choice, struct recovery_survey *survey, struct err *err)
{
    struct recovery *recovery = choice->recovery;
    struct backups_target target = {.kind = BACKUPS_TO_LATEST, .timeline = recovery->plan.line};
    struct backups_plan first;
    struct backups_plan last;

    choice->source = make_source(choice);
    choice->source.archive = choice->archive.listed;
    choice->source.find_commit_us = know_no_commit;
    last = backups_plan(&choice->source, &target);
    if (last.verdict != BACKUPS_RESTORES && last.verdict != BACKUPS_GAP) {
        return take_verdict(choice, &last, err);
    }
    target.kind = BACKUPS_TO_TIME;
    target.wall_us = recovery->target.wall_us;
    target.timeline = last.timeline;
    first = backups_plan(&choice->source, &target);
    ASSERT(first.backup != NULL); /* The line has at least that of `last`. */
    take_way(choice, &first);
    recovery->plan.major = first.backup->major;
    text_copy_cut(recovery->plan.label, sizeof recovery->plan.label, first.backup->label);
    text_copy_cut(survey->last_label, sizeof survey->last_label, last.backup->label);
    tell_survey(recovery, &first);
    find_spans(choice, first.backup, &last, survey);
    return STATUS_OK;
}

enum status recovery_survey(
    struct recovery *recovery, struct recovery_survey *survey, struct err *err)
{
    struct choice choice = {.recovery = recovery, .repository.backup = recovery->backup};
    const struct err *failures[] = {&choice.listing_failure, &choice.history_failure};
    enum status status = read_repository(&choice, err);

    *survey = (struct recovery_survey){.count = 0};
    if (status != STATUS_OK) {
        return status;
    }
    if (take_stanza(&choice, err) != STATUS_OK ||
        repository_open_archive(&choice.repository, &choice.backups, &choice.archive, err) !=
            STATUS_OK ||
        survey_archive(&choice, survey, err) != STATUS_OK) {
        status = err->status;
    }
    for (size_t i = 0; i < ARRAY_SIZE(failures); i++) {
        if (failures[i]->status != STATUS_OK) {
            *err = *failures[i];
            status = err->status;
        }
    }
    if (status != STATUS_OK) {
        free(survey->spans);
    }
    repository_close_archive(&choice.archive);
    free_histories(&choice);
    backups_free(&choice.backups);
    return status;
}
