#include "backup/archive.h"

#include <stdlib.h>
#include <string.h>

#include "base/number.h"
#include "conf/backup.h"
#include "pgctl/format/history.h"
#include "pgctl/format/wal.h"

#define TIME_KEY "\"time\":"

void backups_add_listing(
    struct text *out, const struct conf_backup *conf, const struct backups *backups)
{
    backup_add_command(out, conf, NULL);
    text_addf(
        out, BACKUP_QUIET " --repo=1 --recurse --sort=asc --output=json repo-ls archive/%s/",
        conf->stanza);
    backup_add_quoted(out, backups->archive_id);
}

void backups_add_history(
    struct text *out, const struct conf_backup *conf, const struct backups *backups,
    uint32_t timeline)
{
    backup_add_command(out, conf, NULL);
    text_addf(out, BACKUP_QUIET " --repo=1 repo-get archive/%s/", conf->stanza);
    backup_add_quoted(out, backups->archive_id);
    text_addf(out, "/%08X.history", (unsigned)timeline);
}

uint64_t backups_segment_lsn(const char *name, uint32_t segment_bytes)
{
    const struct wal_shape shape = {.segment_bytes = segment_bytes};
    struct pg_position at;

    return wal_segment_parse(name, shape, &at.timeline, &at.lsn) ? at.lsn : 0;
}

static void add_segment(
    struct backups_archive *archive, const char *name, uint64_t wall_ms, bool is_damaged)
{
    struct backups_run *run = &archive->runs[archive->run_count == 0 ? 0 : archive->run_count - 1];
    const uint64_t lsn = backups_segment_lsn(name, archive->segment_bytes);
    uint32_t timeline = 0;

    if (!wal_segment_timeline(name, &timeline)) {
        return;
    }
    if (run->timeline != timeline || run->end_lsn != lsn || run->is_damaged != is_damaged) {
        run = &archive->runs[archive->run_count++];
        *run =
            (struct backups_run){.timeline = timeline, .is_damaged = is_damaged, .begin_lsn = lsn};
    }
    run->end_lsn = lsn + archive->segment_bytes;
    run->arrived_wall_ms = wall_ms;
}

/* An entry is like ,"FOLDER/SEGMENT-CHECKSUM.gz":{"type":"file","size":4777,"time":1798791237 */
static void read_entry(struct backups_archive *archive, const struct backups *backups)
{
    const char *entry = archive->piece.text;
    const char *path = entry + strspn(entry, "{,\" \n");
    const char *time = strstr(entry, TIME_KEY);
    const bool is_empty = strstr(entry, "\"size\":0,") != NULL;
    char name[BACKUPS_SEGMENT_SIZE];

    archive->has_ended = path[0] == '\0';
    archive->overflow = u64_max(archive->run_count, archive->history_count) == BACKUPS_RUNS_MAX;
    if (archive->overflow || time == NULL || strstr(entry, ".tmp\"") != NULL) {
        return;
    }
    if (!is_empty && strspn(path, BACKUPS_HEX) == 8 && text_starts_with(path + 8, ".history\"")) {
        archive->histories[archive->history_count++] = (uint32_t)strtoul(path, NULL, 16);
    } else if (backups_read_segment(path, name)) {
        /* The listing drops the part of a second. */
        add_segment(
            archive, name, strtoull(time + strlen(TIME_KEY), NULL, 10) * 1000 + 999,
            is_empty || backups_note_has(&backups->verified, name));
    }
}

void backups_archive_read(
    struct backups_archive *archive, const struct backups *backups, const char *bytes, size_t count)
{
    archive->segment_bytes = backups->segment_bytes;
    for (size_t i = 0; i < count; i++) {
        if (backups_piece_ends(&archive->piece, bytes[i], '}')) {
            read_entry(archive, backups);
        }
    }
}

const char *backups_archive_why_unusable(const struct backups_archive *archive)
{
    if (archive->overflow) {
        return "the archive has too many timelines or gaps to list them; let old backups expire";
    }
    return archive->has_ended ? NULL : "the listing of the archive is cut off, or has a new form";
}

bool backups_archive_has_history(const struct backups_archive *archive, uint32_t timeline)
{
    for (uint32_t i = 0; i < archive->history_count; i++) {
        if (archive->histories[i] == timeline) {
            return true;
        }
    }
    return false;
}

/* `part` has the segments that a recovery reads from one timeline. */
static void follow(
    const struct backups_archive *archive, struct backups_run part, bool may_enter,
    struct backups_reach *reach)
{
    if (reach->end.lsn >= part.begin_lsn) {
        reach->end.timeline = part.timeline;
    }
    for (uint32_t i = 0; i < archive->run_count && !reach->has_gap; i++) {
        const struct backups_run *run = &archive->runs[i];
        const uint64_t begin_lsn = u64_max(u64_max(run->begin_lsn, part.begin_lsn), reach->end.lsn);
        const uint64_t end_lsn = u64_min(run->end_lsn, part.end_lsn);

        if (run->timeline != part.timeline || begin_lsn >= end_lsn) {
            continue;
        }
        if (begin_lsn > reach->end.lsn || run->is_damaged || !may_enter) {
            reach->lacks_history = begin_lsn == reach->end.lsn && !run->is_damaged;
            reach->has_gap = true;
            reach->resume_lsn = begin_lsn;
        } else {
            reach->end.lsn = end_lsn;
            reach->arrived_wall_ms = run->arrived_wall_ms;
        }
    }
}

struct backups_reach backups_reach(
    const struct backups_archive *archive, const struct backups_item *item, uint32_t timeline,
    const char *history)
{
    const uint32_t bytes = archive->segment_bytes;
    struct backups_reach reach = {.end.lsn = backups_segment_lsn(item->start_segment, bytes)};
    struct backups_reach own = reach;
    struct backups_run part = {.begin_lsn = 0};

    /* The segment in which a timeline ends is read from the next one. */
    for (struct pg_position end; history_next_end(&history, &end); part.begin_lsn = part.end_lsn) {
        part.timeline = end.timeline;
        part.end_lsn = end.lsn - end.lsn % bytes;
        follow(archive, part, true, &reach);
    }
    part.timeline = timeline;
    part.end_lsn = UINT64_MAX;
    follow(
        archive, part, item->timeline == timeline || backups_archive_has_history(archive, timeline),
        &reach);
    part = (struct backups_run){.timeline = item->timeline, .end_lsn = UINT64_MAX};
    follow(archive, part, true, &own);
    reach.is_consistent =
        u64_max(reach.end.lsn, own.end.lsn) > backups_segment_lsn(item->stop_segment, bytes);
    return reach;
}
