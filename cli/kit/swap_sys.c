#include "cli/kit/swap_sys.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/file_sys.h"
#include "base/text.h"
#include "cli/kit/dirs_sys.h"
#include "conf/history_file.h"

#define PATH_SIZE 1100

#define OLD(path) DIRS_PATH("%s" SWAP_END, (path))

/* Without the first one there is no store. The last one is no part of it, but belongs to it. */
static const char *const store_files[] = {"data.mdb", "lock.mdb", "events", HISTORY_FILE_NAME};
#define HISTORY_FILE (ARRAY_SIZE(store_files) - 1)

/* The daemon's list of directories that it empties before a clone; see files_places_sys.c. */
#define PLACES_NAME "places"
#define PLACES_WAL  "wal "

#define FORMERS_NAME "former-clusters"
#define FORMER_LINE  "%08" PRIx32 "\n"

enum status swap(
    const char *settings, const struct settings_file *edited, const char *store_dir,
    struct err *err)
{
    struct err ignored;
    enum status status;

    if (link(settings, OLD(settings)) != 0) {
        return ERR(
            err, IO, "could not save \"%s\" as \"%s\": %s", settings, OLD(settings),
            strerror(errno));
    }
    status = settings_file_write(settings, edited, err);
    for (size_t i = 0; i < ARRAY_SIZE(store_files) && status == STATUS_OK; i++) {
        const char *path = DIRS_PATH("%s/%s", store_dir, store_files[i]);

        status = file_rename(path, OLD(path), err);
    }
    if (status != STATUS_OK && swap_back(settings, store_dir, &ignored) != STATUS_OK) {
        err_add_context(err, "%s", ignored.text);
    }
    return status;
}

bool swap_is_done(const char *settings)
{
    return file_exists(OLD(settings));
}

/* The settings come last, because they tell whether there is something to put back. */
enum status swap_back(const char *settings, const char *store_dir, struct err *err)
{
    enum status status = STATUS_OK;

    for (size_t i = 0; i < ARRAY_SIZE(store_files) && status == STATUS_OK; i++) {
        const char *path = DIRS_PATH("%s/%s", store_dir, store_files[i]);

        status = file_rename(OLD(path), path, err);
    }
    return status == STATUS_OK ? file_rename(OLD(settings), settings, err) : status;
}

enum status swap_forget(
    const char *settings, const struct settings_file *edited, const char *store_dir,
    struct err *err)
{
    enum status status = settings_file_write(settings, edited, err);

    for (size_t i = 0; i < ARRAY_SIZE(store_files) && status == STATUS_OK; i++) {
        const char *path = DIRS_PATH("%s/%s", store_dir, store_files[i]);

        status = file_remove(OLD(path), err);
    }
    return status == STATUS_OK ? file_remove(OLD(settings), err) : status;
}

enum status swap_empty(const char *store_dir, struct err *err)
{
    enum status status = STATUS_OK;

    for (size_t i = 0; i < HISTORY_FILE && status == STATUS_OK; i++) {
        status = file_remove(DIRS_PATH("%s/%s", store_dir, store_files[i]), err);
    }
    return status;
}

enum status swap_read_formers(const char *store_dir, struct swap_formers *formers, struct err *err)
{
    const char *path = store_dir == NULL ? "" : DIRS_PATH("%s/" FORMERS_NAME, store_dir);

    formers->lines[0] = '\0';
    return file_exists(path) ? file_read(path, formers->lines, sizeof formers->lines, NULL, err)
                             : STATUS_OK;
}

bool swap_is_former(const struct swap_formers *formers, uint32_t cluster)
{
    char line[16];

    text_print(line, sizeof line, FORMER_LINE, cluster);
    return strstr(formers->lines, line) != NULL;
}

enum status swap_add_former(const char *store_dir, uint32_t cluster, struct err *err)
{
    struct swap_formers formers;
    char lines[sizeof formers.lines + 16];

    if (swap_read_formers(store_dir, &formers, err) != STATUS_OK) {
        return err->status;
    }
    if (cluster == 0 || swap_is_former(&formers, cluster)) {
        return STATUS_OK;
    }
    text_print(lines, sizeof lines, "%s" FORMER_LINE, formers.lines, cluster);
    return file_replace(DIRS_PATH("%s/" FORMERS_NAME, store_dir), lines, strlen(lines), 0644, err);
}

enum status swap_put_history(const char *store_dir, const char *json, struct err *err)
{
    const char *path = DIRS_PATH("%s/" HISTORY_FILE_NAME, store_dir);

    if (json == NULL && file_exists(path)) {
        return STATUS_OK;
    }
    json = json == NULL ? "[]" : json;
    return file_replace(path, json, strlen(json), 0600, err);
}

/* With the inode 0 the daemon takes nothing there for its own. */
enum status swap_put_wal(const char *store_dir, const char *wal, struct err *err)
{
    const char *path = DIRS_PATH("%s/" PLACES_NAME, store_dir);
    char line[PATH_SIZE];

    (void)snprintf(line, sizeof line, PLACES_WAL "0 %s\n", wal);
    return wal[0] == '\0' ? file_remove(path, err)
                          : file_replace(path, line, strlen(line), 0600, err);
}

void swap_read_wal(const char *store_dir, char *wal, size_t size)
{
    char line[PATH_SIZE];
    FILE *file;

    wal[0] = '\0';
    file = fopen(DIRS_PATH("%s/" PLACES_NAME, store_dir), "re");
    while (file != NULL && fgets(line, sizeof line, file) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        if (text_starts_with(line, PLACES_WAL) && strchr(line, '/') != NULL) {
            text_copy_cut(wal, size, strchr(line, '/'));
        }
    }
    if (file != NULL) {
        (void)fclose(file); /* Was only read. */
    }
}
