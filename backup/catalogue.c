#include "backup/catalogue.h"

#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "conf/backup.h"
#include "pgctl/format/controldata.h"
#include "pgctl/format/history.h"

#define DAY_MS         UINT64_C(86400000)
#define CLOCKS_MS      UINT64_C(600000) /* The clocks of two nodes may differ by this much. */
#define GRACE_PER_STEP 4
#define FOLDER_DIGITS  16

uint32_t backups_place(const struct conf_backup *conf)
{
    const char *stanza = conf->stanza == NULL ? "" : conf->stanza;
    const char *directory = conf->directory == NULL ? "" : conf->directory;

    return crc32c(crc32c(0, stanza, strlen(stanza)), directory, strlen(directory));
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

static const struct backups_item *find_newest(
    const struct backups *backups, bool is_full, bool with_repairs)
{
    for (uint32_t i = backups->count; i > 0; i--) {
        const struct backups_item *item = &backups->items[i - 1];

        if (item->is_current && (item->is_full || !is_full) && (with_repairs || !item->is_repair)) {
            return item;
        }
    }
    return NULL;
}

const struct backups_item *backups_newest(const struct backups *backups)
{
    return find_newest(backups, false, true);
}

const struct backups_item *backups_newest_full(const struct backups *backups)
{
    return find_newest(backups, true, true);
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

/* A broken backup may lack its manifest, and then takes no annotation. */
void backups_add_annotate(
    struct text *out, const struct conf_backup *conf, const struct backups *backups)
{
    const struct backups_item *chosen = backups_oldest(backups);

    for (uint32_t i = 0; i < backups->count; i++) {
        if (backups->items[i].is_current && !backups->items[i].is_broken) {
            chosen = &backups->items[i];
        }
    }
    backup_add_command(out, conf, NULL);
    backup_add_option(out, "set", chosen->label);
    backups_add_note(out, BACKUPS_VERIFIED, &backups->verified);
    backups_add_note(out, BACKUPS_DAMAGE, &backups->damage);
    text_add(out, BACKUP_QUIET " --repo=1 annotate");
}

enum backups_need backups_find_need(const struct backups *backups)
{
    const struct backups_item *full = backups_newest_full(backups);
    const struct backups_item *newest = backups_newest(backups);
    char word[BACKUPS_LABEL_SIZE];

    if (newest == NULL || full == NULL || full->is_broken || full->lacks_wal) {
        return BACKUPS_NEED_FULL;
    }
    for (const char *words = backups->damage.words; backups_note_next(&words, word, sizeof word);) {
        if (backups_first_wall_ms(full) <= backups->damage.wall_ms &&
            strcmp(word, strchr(word, '-') != NULL ? full->label : full->start_segment) >= 0) {
            return BACKUPS_NEED_FULL;
        }
    }
    return backups_first_wall_ms(newest) <= backups->damage.wall_ms ? BACKUPS_NEED_ANY
                                                                    : BACKUPS_NEED_NONE;
}

bool backups_may_repair(const struct backups *backups, uint64_t now_wall_ms)
{
    for (uint32_t i = 0; i < backups->count; i++) {
        if (backups->items[i].is_repair && now_wall_ms < backups->items[i].stop_wall_ms + DAY_MS) {
            return false;
        }
    }
    return true;
}

uint64_t backups_due_wall_ms(
    const struct backups *backups, const struct conf_backup *conf, uint64_t now_wall_ms)
{
    const struct backups_item *newest = backups_newest(backups);
    const uint64_t step_ms = (uint64_t)conf->every_ms;
    const uint64_t phase_ms = (uint64_t)conf->at_ms % step_ms;

    if (newest == NULL) {
        return 0;
    }
    if (newest->stop_wall_ms > now_wall_ms + CLOCKS_MS) {
        return now_wall_ms; /* A wrong clock must not put off all backups until its time comes. */
    }
    return (newest->stop_wall_ms + step_ms - phase_ms) / step_ms * step_ms + phase_ms;
}

bool backups_are_overdue(
    const struct backups *backups, const struct conf_backup *conf, uint64_t now_wall_ms)
{
    const struct backups_item *full = backups_newest_full(backups);
    const uint64_t part_ms = (uint64_t)conf->every_ms / GRACE_PER_STEP;

    return full != NULL && now_wall_ms > backups_due_wall_ms(backups, conf, now_wall_ms) +
                                             (part_ms < DAY_MS ? part_ms : DAY_MS) +
                                             2 * (full->stop_wall_ms - full->start_wall_ms);
}

/* Half a step earlier counts too, or the full backup would come a day later each week. */
bool backups_want_full(
    const struct backups *backups, const struct conf_backup *conf, uint64_t now_wall_ms)
{
    const struct backups_item *full = find_newest(backups, true, false);

    return full == NULL || (backups_due_wall_ms(backups, conf, now_wall_ms) <= now_wall_ms &&
                            full->start_wall_ms + (uint64_t)conf->full_every_ms <=
                                now_wall_ms + (uint64_t)conf->every_ms / 2);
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

bool backups_may_expire(const char *history, uint64_t now_wall_ms)
{
    for (struct backups_left left; backups_next_left(&history, &left);) {
        if (now_wall_ms < left.wall_ms + 7 * DAY_MS) {
            return false;
        }
    }
    return true;
}

bool backups_piece_ends(struct backups_piece *piece, char byte, char end)
{
    if (byte == end) {
        piece->text[piece->length] = '\0';
        piece->length = 0;
    } else if (piece->length + 1 < sizeof piece->text) {
        piece->text[piece->length++] = byte;
    }
    return byte == end;
}

bool backups_read_segment(const char *path, char name[BACKUPS_SEGMENT_SIZE])
{
    if (strspn(path, BACKUPS_HEX) != FOLDER_DIGITS || path[FOLDER_DIGITS] != '/') {
        return false;
    }
    path += FOLDER_DIGITS + 1;
    text_copy_cut(name, BACKUPS_SEGMENT_SIZE, path);
    return strspn(path, BACKUPS_HEX) == BACKUPS_SEGMENT_SIZE - 1 &&
           path[BACKUPS_SEGMENT_SIZE - 1] == '-';
}
