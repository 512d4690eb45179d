#include "backup/pgbackrest/listing.h"

#include <stdlib.h>
#include <string.h>

#define TIME_KEY "\"time\":"

static void read_folder(const struct backups_listing *listing, const char *name)
{
    const uint64_t number = strtoull(name, NULL, 16);
    const struct pg_position begin = {.timeline = (uint32_t)(number >> 32), .lsn = number << 32};

    if (listing->take_folder != NULL) {
        listing->take_folder(listing->owner, begin);
    }
}

/* An entry is like ,"FOLDER/SEGMENT-CHECKSUM.gz":{"type":"file","size":4777,"time":1798791237 */
static void read_entry(struct backups_listing *listing, const char *entry)
{
    const char *path = entry + strspn(entry, "{,\" ");
    const size_t digits = strspn(path, BACKUPS_HEX);
    const char *time = strstr(entry, TIME_KEY);
    const bool is_empty = strstr(entry, "\"size\":0,") != NULL;
    char name[BACKUPS_SEGMENT_SIZE];

    listing->has_ended = path[0] == '\0';
    if (digits == BACKUPS_FOLDER_DIGITS && path[digits] == '"') {
        read_folder(listing, path);
    }
    if (time == NULL || strstr(entry, ".tmp\"") != NULL) {
        return;
    }
    if (digits == BACKUPS_TIMELINE_DIGITS && text_starts_with(path + digits, ".history\"") &&
        !is_empty) {
        backups_archive_add_history(listing->archive, (uint32_t)strtoul(path, NULL, 16));
    } else if (backups_read_segment(path, name)) {
        /* The listing drops the part of a second. */
        backups_archive_add_segment(
            listing->archive, name, strtoull(time + strlen(TIME_KEY), NULL, 10) * 1000 + 999,
            is_empty || backups_note_has(&listing->backups->verified, name));
    }
}

void backups_listing_read(struct backups_listing *listing, const char *bytes, size_t count)
{
    listing->bytes += count;
    for (size_t i = 0; i < count; i++) {
        if (bytes[i] == '\n') {
            listing->piece.length = 0; /* The listing is one line, so this was a warning. */
        } else if (backups_piece_ends(&listing->piece, bytes[i], '}')) {
            read_entry(listing, listing->piece.text);
        }
    }
}

const char *backups_listing_why_unusable(const struct backups_listing *listing)
{
    if (listing->archive->overflow) {
        return "the archive has too many timelines or gaps to list them; let old backups expire";
    }
    return listing->has_ended ? NULL : "the archive listing is truncated, or has an unknown format";
}
