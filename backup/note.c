#include "backup/note.h"

#include <stdlib.h>
#include <string.h>

#include "base/number.h"

void backups_note_add(struct backups_note *note, const char *word)
{
    const size_t length = strlen(note->words);

    if (length + strlen(word) + 2 <= sizeof note->words && !backups_note_has(note, word)) {
        note->words[length] = ' ';
        memcpy(note->words + length + 1, word, strlen(word) + 1);
    }
}

bool backups_note_next(const char **words, char *word, size_t size)
{
    const char *begin = *words + strspn(*words, " ");
    const size_t length = strcspn(begin, " ");

    text_copy_cut(word, (size_t)u64_min(size, length + 1), begin);
    *words = begin + length;
    return length > 0;
}

static bool is_label(const char *name)
{
    return strchr(name, '-') != NULL;
}

bool backups_note_has(const struct backups_note *note, const char *name)
{
    char first[2 * BACKUPS_LABEL_SIZE + 2];

    for (const char *words = note->words; backups_note_next(&words, first, sizeof first);) {
        const char *dots = strstr(first, "..");
        const char *last = dots == NULL ? first : dots + 2;

        first[strcspn(first, ".")] = '\0';
        if (is_label(first) == is_label(name) && strcmp(first, name) <= 0 &&
            strcmp(name, last) <= 0) {
            return true;
        }
    }
    return false;
}

void backups_note_read(struct backups_note *note, const char *value)
{
    char *words = NULL;
    struct backups_note read = {.wall_ms = strtoull(value, &words, 10)};

    if (read.wall_ms > note->wall_ms && words[strspn(words, BACKUPS_NAME_LETTERS ". ")] == '\0' &&
        text_copy(read.words, sizeof read.words, words)) {
        *note = read;
    }
}
