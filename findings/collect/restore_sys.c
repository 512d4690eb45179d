#include "findings/collect/restore_sys.h"

#include <dirent.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/path.h"
#include "base/text.h"

/* Only root can read the note, so nobody here knows how far the restore has come. */
static bool has_note(const char *store_dir)
{
    char path[MACHINE_PATH_SIZE + 16];

    path_print(path, sizeof path, "%s/restore.json", store_dir);
    return file_exists(path);
}

/* A timeline follows. `setup --undo` has the same word, but with a date and a time. */
static bool has_suffix(const char *end, const char *kind)
{
    return text_starts_with(end, kind) && strchr(end + strlen(kind), '-') == NULL;
}

static bool has_kept_data(const char *data_dir)
{
    char path[PATH_MAX];
    char *name = realpath(data_dir, path) == NULL ? NULL : strrchr(path, '/');
    bool has_some = false;
    DIR *parent;

    if (name == NULL) {
        return false;
    }
    *name++ = '\0';
    parent = opendir(path[0] == '\0' ? "/" : path);
    if (parent == NULL) {
        return false; /* Then no restore has worked here either. */
    }
    for (const struct dirent *at = readdir(parent); at != NULL; at = readdir(parent)) {
        const char *end = text_starts_with(at->d_name, name) ? at->d_name + strlen(name) : "";

        has_some |= has_suffix(end, RESTORE_BEFORE) || has_suffix(end, RESTORE_UNDONE);
    }
    (void)closedir(parent); /* Was only read. */
    return has_some;
}

void restore_collect(const struct machine_places *places, struct findings *found)
{
    *found = (struct findings){0};
    for (uint32_t i = 0; i < places->dir_count; i++) {
        const struct machine_place *dir = &places->dirs[i];

        if (text_equal(dir->setting, "raft.data_dir") && has_note(dir->path)) {
            findings_add(found, FINDING_RESTORE_UNFINISHED);
            return; /* It still needs the kept data, and their place comes later in the list. */
        }
        if (text_equal(dir->setting, "postgresql.data_dir") && has_kept_data(dir->path)) {
            findings_add(found, FINDING_RESTORE_KEEPS_DATA);
        }
    }
}
