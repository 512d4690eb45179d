#include "backup/catalogue.h"

#include <stdlib.h>
#include <string.h>

#include "backup/reach.h"
#include "base/bytes.h"
#include "pgctl/format/history.h"
#include "pgfiles/controldata.h"

#define MEGABYTE (UINT32_C(1) << 20)

uint32_t backups_place(const struct conf_backup *conf)
{
    const char *stanza = conf->stanza == NULL ? "" : conf->stanza;
    const char *directory = conf->directory == NULL ? "" : conf->directory;

    return crc32c(crc32c(conf->other_repo, stanza, strlen(stanza)), directory, strlen(directory));
}

enum backups_owner backups_owner(
    const struct backups *backups, const struct conf_backup *conf, uint64_t system_id)
{
    if (!backups->has_stanza) {
        return BACKUPS_NOBODYS;
    }
    if (backups->system_id == system_id) {
        return BACKUPS_OURS;
    }
    for (size_t i = 0; i < BACKUPS_HISTORY_MAX; i++) {
        if (backups->former_ids[i] == system_id) {
            return BACKUPS_INHERITED;
        }
    }
    return conf->upgraded_from != NULL &&
                   controldata_is_identifier(conf->upgraded_from, backups->system_id)
               ? BACKUPS_INHERITED
               : BACKUPS_FOREIGN;
}

uint64_t backups_first_wall_ms(const struct backups_item *backup)
{
    return backup->stop_wall_ms + 1000; /* pgBackRest drops the part of a second. */
}

const struct backups_item *backups_oldest(const struct backups *backups)
{
    for (uint32_t i = 0; i < backups->count; i++) {
        if (backups->items[i].is_current) {
            return &backups->items[i];
        }
    }
    return NULL;
}

static const struct backups_item *find_newest(const struct backups *backups, bool is_full)
{
    for (uint32_t i = backups->count; i > 0; i--) {
        const struct backups_item *item = &backups->items[i - 1];

        if (item->is_current && (item->is_full || !is_full)) {
            return item;
        }
    }
    return NULL;
}

const struct backups_item *backups_newest(const struct backups *backups)
{
    return find_newest(backups, false);
}

const struct backups_item *backups_newest_full(const struct backups *backups)
{
    return find_newest(backups, true);
}

const struct backups_item *backups_newest_foreign(const struct backups *backups, uint32_t cluster)
{
    for (uint32_t i = backups->count; i > 0; i--) {
        const struct backups_item *item = &backups->items[i - 1];

        /* A major upgrade gives the cluster a new number. */
        if (item->is_current && item->cluster != 0 && item->cluster != cluster) {
            return item;
        }
    }
    return NULL;
}

const struct backups_item *backups_oldest_own(const struct backups *backups, uint32_t cluster)
{
    for (uint32_t i = 0; i < backups->count && cluster != 0; i++) {
        if (backups->items[i].cluster == cluster) {
            return &backups->items[i];
        }
    }
    return NULL;
}

bool backups_belong_to_other(const struct backups *backups, uint32_t cluster)
{
    return backups_newest_foreign(backups, cluster) != NULL &&
           backups_oldest_own(backups, cluster) == NULL;
}

/* The stanza does not say it, but each backup names both its first segment and its first LSN. */
static bool may_be_segment_size(const struct backups *backups, uint32_t bytes)
{
    for (uint32_t i = 0; i < backups->count; i++) {
        const struct backups_item *item = &backups->items[i];

        if (item->is_current && item->start_lsn != 0 &&
            backups_segment_lsn(item->start_segment, bytes) != item->start_lsn / bytes * bytes) {
            return false;
        }
    }
    return true;
}

uint32_t backups_find_segment_bytes(const struct backups *backups)
{
    const uint32_t usual = 16 * MEGABYTE;

    for (uint32_t bytes = MEGABYTE; bytes <= 1024 * MEGABYTE; bytes *= 2) {
        if (may_be_segment_size(backups, bytes) && !may_be_segment_size(backups, usual)) {
            return bytes;
        }
    }
    return usual;
}

/* PostgreSQL switches to the next segment at the end of a backup, so the guess is late by only a
 * few records. An early one would choose a backup that cannot reach the target. */
void backups_set_segment_bytes(struct backups *backups, uint32_t bytes)
{
    backups->segment_bytes = bytes;
    for (uint32_t i = 0; i < backups->count; i++) {
        struct backups_item *item = &backups->items[i];

        if (item->start_lsn == 0 && item->timeline != 0) {
            item->stop_lsn = backups_segment_lsn(item->stop_segment, bytes) + bytes;
        }
    }
}

void backups_mark_broken(struct backups *backups)
{
    bool is_full_broken = false;

    for (uint32_t i = 0; i < backups->count; i++) {
        struct backups_item *item = &backups->items[i];
        const bool is_refused = backups_note_has(&backups->verified, item->label);

        is_full_broken = item->is_full ? is_refused : is_full_broken;
        /* An earlier one was verified itself, and may not need the damaged file. */
        item->is_broken = is_refused || (is_full_broken &&
                                         backups_first_wall_ms(item) > backups->verified.wall_ms);
    }
}

bool backups_lead_to(const struct backups_item *item, uint32_t timeline, const char *history)
{
    struct pg_position end;

    if (item->timeline == timeline) {
        return true;
    }
    while (history_next_end(&history, &end)) {
        if (end.timeline == item->timeline) {
            return item->stop_lsn <= end.lsn;
        }
    }
    return false;
}

bool backups_next_left(const char **history, struct backups_left *left)
{
    for (const char *at = strstr(*history, BACKUPS_RESTORED); at != NULL;
         at = strstr(at + 1, BACKUPS_RESTORED)) {
        char *end;

        left->timeline = (uint32_t)strtoul(at + strlen(BACKUPS_RESTORED), &end, 10);
        if (left->timeline != 0 && text_starts_with(end, " at ")) {
            left->wall_ms = strtoull(end + strlen(" at "), &end, 10);
            left->end_lsn = text_starts_with(end, " before ")
                                ? strtoull(end + strlen(" before "), &end, 10)
                                : 0;
            *history = end;
            return true;
        }
    }
    return false;
}
