#include "backup/pgbackrest/verify.h"

#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"

#define SPAN_SIZE ((size_t)2 * BACKUPS_LABEL_SIZE + 2)

void backups_verify_begin(
    struct backups_verify *verify, const struct backups *backups, uint64_t wall_ms)
{
    memset(verify, 0, offsetof(struct backups_verify, seen));
    verify->note.wall_ms = wall_ms;
    if (backups->count > 0) {
        memcpy(verify->last_label, backups->items[backups->count - 1].label, BACKUPS_LABEL_SIZE);
    }
}

static void refuse(struct backups_verify *verify, struct backups_span *span, const char *name)
{
    if (strlen(verify->note.words) + 3 * SPAN_SIZE < sizeof verify->note.words) {
        backups_note_add(&verify->note, name);
        return;
    }
    if (span->first[0] == '\0' || strcmp(name, span->first) < 0) {
        text_copy_cut(span->first, sizeof span->first, name);
    }
    if (strcmp(name, span->last) > 0) {
        text_copy_cut(span->last, sizeof span->last, name);
    }
}

/* What follows `words` in the line; "" if they are not there. */
static const char *after(const char *line, const char *words)
{
    const char *at = strstr(line, words);

    return at == NULL ? "" : at + strlen(words);
}

/* If a bundle is damaged, pgBackRest 2.60 still reports the backups that refer to it as valid. A
 * bundle has hundreds of files, so each backup that builds on this one needs some of them. */
static void refuse_dependents(
    struct backups_verify *verify, const struct backups *backups, const char *path)
{
    const struct backups_item *damaged = NULL;

    for (uint32_t i = 0; i < backups->count; i++) {
        const struct backups_item *item = &backups->items[i];

        if (damaged == NULL) {
            damaged = text_starts_with(path, item->label) && path[strlen(item->label)] == '/'
                          ? item
                          : NULL;
        } else if (item->is_full || (!damaged->is_full && text_ends_with(item->label, "D"))) {
            return;
        } else {
            refuse(verify, &verify->labels, item->label);
        }
    }
}

static void read_line(struct backups_verify *verify, const struct backups *backups)
{
    const char *line = verify->piece.text + strspn(verify->piece.text, " ");
    const char *in_archive = after(line, backups->archive_id);
    char name[BACKUPS_LABEL_SIZE];

    if (text_starts_with(line, "backup: ")) {
        text_copy_cut(name, sizeof name, after(line, "backup: "));
        name[strspn(name, BACKUPS_NAME_LETTERS)] = '\0';
        verify->has_summary = true;
        if (verify->seen_count < BACKUPS_VERIFY_MAX) {
            verify->seen[verify->seen_count++] = crc32c(0, name, strlen(name));
        }
        /* The summary also has backups that were cut off, or were still being made. */
        for (uint32_t i = 0; i < backups->count; i++) {
            if (text_equal(backups->items[i].label, name) &&
                backups->items[i].stop_wall_ms <= verify->note.wall_ms &&
                !text_starts_with(after(line, "status: "), "valid")) {
                refuse(verify, &verify->labels, name);
            }
        }
    } else if (text_starts_with(line, "archiveId: ") && in_archive[0] == ',') {
        verify->counts_bad_wal = strtoull(after(line, "WAL checked: "), NULL, 10) !=
                                 strtoull(after(line, "valid WAL: "), NULL, 10);
    } else if (in_archive[0] == '/' && backups_read_segment(in_archive + 1, name)) {
        verify->names_bad_wal = true;
        refuse(verify, &verify->segments, name);
    } else if (strstr(after(line, " '"), "/bundle/") != NULL) {
        refuse_dependents(verify, backups, after(line, " '"));
    }
}

void backups_verify_read(
    struct backups_verify *verify, const struct backups *backups, const char *bytes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (backups_piece_ends(&verify->piece, bytes[i], '\n')) {
            read_line(verify, backups);
        }
    }
}

static void add_span(struct backups_note *note, const struct backups_span *span)
{
    char word[SPAN_SIZE];

    if (span->first[0] != '\0') {
        text_print(word, sizeof word, "%s..%s", span->first, span->last);
        backups_note_add(note, word);
    }
}

static bool has_seen(const struct backups_verify *verify, const char *label, size_t length)
{
    const uint32_t hash = crc32c(0, label, length);

    for (uint32_t i = 0; i < verify->seen_count; i++) {
        if (verify->seen[i] == hash) {
            return true;
        }
    }
    return verify->seen_count == BACKUPS_VERIFY_MAX;
}

/* A label begins with that of its full backup, without which it is worth nothing. */
static void refuse_lost(struct backups_verify *verify, const struct backups *backups)
{
    for (uint32_t i = 0; i < backups->count; i++) {
        const char *label = backups->items[i].label;

        if (strcmp(label, verify->last_label) <= 0 &&
            (!has_seen(verify, label, strlen(label)) ||
             !has_seen(verify, label, strcspn(label, "_")))) {
            refuse(verify, &verify->labels, label);
        }
    }
}

const char *backups_verify_end(struct backups_verify *verify, const struct backups *backups)
{
    refuse_lost(verify, backups);
    add_span(&verify->note, &verify->segments);
    add_span(&verify->note, &verify->labels);
    if (verify->counts_bad_wal && !verify->names_bad_wal) {
        return "pgBackRest reports damaged WAL, but not which files";
    }
    return verify->has_summary ? NULL : "pgBackRest did not check any backup";
}
