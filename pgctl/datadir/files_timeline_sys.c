/*
 * History files for timelines that another node may have begun.
 *
 * PostgreSQL begins the timeline after the newest one in a row that has a history file. So a file
 * for each timeline that is to be skipped makes it choose a later one. These files have to stay: a
 * standby fetches the history of every timeline in between, and a restore that looks for the latest
 * timeline in the archive ends at the first one that is missing.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/text.h"
#include "pgctl/datadir/files_impl_sys.h"
#include "pgctl/datadir/files_timeline_sys.h"
#include "pgctl/format/history.h"
#include "pgctl/format/wal.h"

/* PostgreSQL never takes it for a successor of what it has: no WAL ends that early. */
#define SKIPPED_TEXT "1\t0/1\tno server of " PRODUCT_NAME " uses this timeline\n"

#define HISTORY_COPY   PRODUCT_NAME ".history"
#define COPY_HEAD      "# %" PRIu32 "\n"
#define COPY_HEAD_SIZE 16

/* How long PostgreSQL may take to archive such a file. It looks for new ones every minute. */
#define ARCHIVE_SECONDS 180

static enum status history_path(
    const struct files *files, uint32_t timeline, char path[FILES_PATH_SIZE], struct err *err)
{
    char name[32];

    (void)snprintf(name, sizeof name, "pg_wal/%08" PRIX32 ".history", timeline);
    return files_path(path, files->data_dir, name, err);
}

/* `state` is "ready" while the file is to be archived, and "done" after that. */
static enum status state_path(
    const struct files *files, uint32_t timeline, const char *state, char path[FILES_PATH_SIZE],
    struct err *err)
{
    char name[64];

    (void)snprintf(
        name, sizeof name, "pg_wal/archive_status/%08" PRIX32 ".history.%s", timeline, state);
    return files_path(path, files->data_dir, name, err);
}

static bool has_history(const struct files *files, uint32_t timeline)
{
    char path[FILES_PATH_SIZE];
    struct err err;

    return history_path(files, timeline, path, &err) == STATUS_OK && file_exists(path);
}

static bool is_skipped(const struct files *files, uint32_t timeline)
{
    char path[FILES_PATH_SIZE];
    char text[sizeof SKIPPED_TEXT];
    struct err err;

    /* A history of its own is longer, or has another text. */
    return history_path(files, timeline, path, &err) == STATUS_OK &&
           file_read(path, text, sizeof text, NULL, &err) == STATUS_OK &&
           text_equal(text, SKIPPED_TEXT);
}

static enum status skip(
    const struct files *files, uint32_t timeline, bool is_archived, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = history_path(files, timeline, path, err);

    if (status == STATUS_OK) {
        status =
            file_replace(path, SKIPPED_TEXT, sizeof SKIPPED_TEXT - 1, files_mode_at(path), err);
    }
    if (status == STATUS_OK && is_archived) {
        status = state_path(files, timeline, "done", path, err);
        if (status == STATUS_OK) {
            status = file_replace(path, "", 0, files_mode_at(path), err);
        }
    }
    return status;
}

enum status files_skip_timelines(
    const struct files *files, const struct files_timelines *timelines, struct err *err)
{
    const uint32_t first = timelines->own > 0 ? timelines->own + 1 : 2; /* 1 has no history. */
    enum status status = STATUS_OK;

    files_act_begin(files);
    for (uint32_t at = first; at < timelines->next && status == STATUS_OK; at++) {
        if (!has_history(files, at)) {
            status = skip(files, at, at <= timelines->served, err);
        }
    }
    files_act_end(files);
    return status;
}

static enum status forget(const struct files *files, uint32_t timeline, struct err *err)
{
    static const char *const states[] = {"ready", "done"};
    char path[FILES_PATH_SIZE];
    enum status status = history_path(files, timeline, path, err);

    if (status == STATUS_OK) {
        status = file_remove(path, err);
    }
    for (size_t i = 0; i < ARRAY_SIZE(states) && status == STATUS_OK; i++) {
        status = state_path(files, timeline, states[i], path, err);
        if (status == STATUS_OK) {
            status = file_remove(path, err);
        }
    }
    return status;
}

/* Forgets the newest timelines in a row above `own`: those that were skipped or are above `kept`.
 */
static enum status forget_newest(
    const struct files *files, uint32_t own, uint32_t kept, struct err *err)
{
    enum status status = STATUS_OK;
    uint32_t newest = own;

    while (has_history(files, newest + 1)) {
        newest++;
    }
    while (newest > own && status == STATUS_OK && (newest > kept || is_skipped(files, newest))) {
        if (!is_skipped(files, newest)) {
            log_info(
                "removing the history file of timeline %" PRIu32
                ", because this node has none of its WAL, and PostgreSQL would wait for it",
                newest);
        }
        status = forget(files, newest, err);
        newest--;
    }
    return status;
}

enum status files_forget_skipped(const struct files *files, uint32_t own, struct err *err)
{
    enum status status;

    files_act_begin(files);
    status = forget_newest(files, own, UINT32_MAX, err);
    files_act_end(files);
    return status;
}

static enum status find_newest(
    const char *path, const char *name, const void *context, struct err *err)
{
    uint32_t *const *newest = context;
    uint32_t timeline;

    (void)path;
    (void)err;
    if (wal_segment_timeline(name, &timeline) && timeline > **newest) {
        **newest = timeline;
    }
    return STATUS_OK;
}

enum status files_forget_unreached(const struct files *files, uint32_t own, struct err *err)
{
    char path[FILES_PATH_SIZE];
    uint32_t with_wal = own;
    uint32_t *const newest = &with_wal;
    enum status status = files_path(path, files->data_dir, "pg_wal", err);

    files_act_begin(files);
    if (status == STATUS_OK) {
        status = files_each(path, find_newest, &newest, err);
    }
    if (status == STATUS_OK) {
        status = forget_newest(files, own, with_wal, err);
    }
    files_act_end(files);
    return status;
}

/* "# 3" and the history of timeline 3: PostgreSQL's own form of a comment. */
static enum status copy_history(
    const struct files *files, const char *from, uint32_t timeline, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char *history = NULL;
    char *copy = NULL;
    size_t length = 0;
    int size;
    enum status status = file_read_alloc(from, HISTORY_BYTES_MAX, &history, &length, err);

    if (status != STATUS_OK) {
        return status;
    }
    copy = malloc(length + COPY_HEAD_SIZE);
    if (copy == NULL) {
        status = ERR(err, FULL, "out of memory for \"%s\"", from);
        goto out;
    }
    size = snprintf(copy, length + COPY_HEAD_SIZE, COPY_HEAD "%s", timeline, history);
    status = files_path(path, files->data_dir, HISTORY_COPY, err);
    if (status == STATUS_OK) {
        status = file_replace_if_changed(path, copy, (size_t)size, files_mode_at(path), NULL, err);
    }

out:
    free(copy);
    free(history);
    return status;
}

static enum status restore_history(
    const struct files *files, const char *to, uint32_t timeline, bool *is_restored,
    struct err *err)
{
    char path[FILES_PATH_SIZE];
    char head[COPY_HEAD_SIZE];
    char *copy = NULL;
    enum status status = files_path(path, files->data_dir, HISTORY_COPY, err);

    (void)snprintf(head, sizeof head, COPY_HEAD, timeline);
    if (status == STATUS_OK) {
        status = file_read_alloc(path, HISTORY_BYTES_MAX + COPY_HEAD_SIZE, &copy, NULL, err);
    }
    if (status == STATUS_OK && text_starts_with(copy, head)) {
        const char *history = copy + strlen(head);

        status = file_replace(to, history, strlen(history), files_mode_at(to), err);
        *is_restored = status == STATUS_OK;
    }
    free(copy);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* A file system may leave a file without its bytes, or with zeroes in their place. */
static bool is_emptied(const char *path)
{
    char *text = NULL;
    struct err err;
    const bool is_empty =
        file_read_alloc(path, HISTORY_BYTES_MAX, &text, NULL, &err) == STATUS_OK && text[0] == '\0';

    free(text);
    return is_empty;
}

/* The timeline in the head of the copy; 0: there is no copy. */
static uint32_t find_copied(const char *path)
{
    char *copy = NULL;
    struct err err;
    const bool has_head =
        file_read_alloc(path, HISTORY_BYTES_MAX + COPY_HEAD_SIZE, &copy, NULL, &err) == STATUS_OK &&
        copy[0] == '#';
    const uint32_t timeline = has_head ? (uint32_t)strtoul(&copy[1], NULL, 10) : 0;

    free(copy);
    return timeline;
}

enum status files_refill_history(const struct files *files, struct err *err)
{
    char path[FILES_PATH_SIZE];
    bool is_restored = false;
    uint32_t timeline = 0;
    enum status status = files_path(path, files->data_dir, HISTORY_COPY, err);

    files_act_begin(files);
    if (status == STATUS_OK) {
        timeline = find_copied(path);
        status = history_path(files, timeline, path, err);
    }
    if (status == STATUS_OK && timeline != 0 && is_emptied(path)) {
        status = restore_history(files, path, timeline, &is_restored, err);
    }
    files_act_end(files);
    return status;
}

enum status files_keep_history(
    const struct files *files, struct files_history *history, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status;

    history->is_restored = false;
    if (history->timeline <= 1) { /* 1 has no history. */
        return STATUS_OK;
    }
    files_act_begin(files);
    status = history_path(files, history->timeline, path, err);
    if (status == STATUS_OK && (!file_exists(path) || is_emptied(path))) {
        status = restore_history(files, path, history->timeline, &history->is_restored, err);
    } else if (status == STATUS_OK && history->copied != history->timeline) {
        status = copy_history(files, path, history->timeline, err);
        history->copied = status == STATUS_OK ? history->timeline : 0;
    }
    files_act_end(files);
    return status;
}

/* "" if there is none. */
static enum status read_history(
    const struct files *files, uint32_t timeline, char **text, struct err *err)
{
    char path[FILES_PATH_SIZE];
    enum status status = history_path(files, timeline, path, err);

    *text = NULL;
    if (status == STATUS_OK) {
        status = file_read_alloc(path, HISTORY_BYTES_MAX, text, NULL, err);
    }
    if (status == STATUS_NOT_FOUND) {
        *text = calloc(1, 1);
        return *text == NULL ? ERR(err, FULL, "out of memory") : STATUS_OK;
    }
    return status;
}

static enum status add_name(
    const struct files *files, uint32_t timeline, uint64_t name, struct err *err)
{
    char path[FILES_PATH_SIZE];
    char *text = NULL;
    char *named = NULL;
    enum status status = read_history(files, timeline, &text, err);

    if (status == STATUS_OK) {
        const size_t size = strlen(text) + HISTORY_NAME_SIZE;

        named = malloc(size);
        if (named == NULL) {
            status = ERR(err, FULL, "out of memory for a history file");
            goto out;
        }
        (void)snprintf(named, size, "%s" HISTORY_NAME "%016" PRIx64 "\n", text, name);
        status = history_path(files, timeline, path, err);
    }
    if (status == STATUS_OK) {
        status = file_replace(path, named, strlen(named), files_mode_at(path), err);
    }

out:
    free(named);
    free(text);
    return status;
}

/* Before it streams, a standby may go by an older timeline than the one of its WAL. */
enum status files_name_timeline(
    const struct files *files, uint32_t own, uint64_t name, struct err *err)
{
    enum status status = STATUS_OK;
    uint32_t at = own > 0 ? own : 1;

    files_act_begin(files);
    do {
        if (!is_skipped(files, at)) {
            status = add_name(files, at, name, err);
        }
        at++;
    } while (status == STATUS_OK && has_history(files, at));
    files_act_end(files);
    return status;
}

enum status files_read_history(
    const struct files *files, uint32_t timeline, char **text, struct err *err)
{
    enum status status;

    files_act_begin(files);
    status = read_history(files, timeline, text, err);
    files_act_end(files);
    return status;
}

static bool has_state(const struct files *files, uint32_t timeline, const char *state)
{
    char path[FILES_PATH_SIZE];
    struct err err;

    return state_path(files, timeline, state, path, &err) == STATUS_OK && file_exists(path);
}

/* If the node that began this timeline has archived its history, the archive may refuse another
 * file of this name, and PostgreSQL would archive nothing more. */
static enum status archive(
    const struct files *files, uint32_t timeline, bool *is_refused, struct err *err)
{
    char ready[FILES_PATH_SIZE];
    char done[FILES_PATH_SIZE];
    struct stat info;
    enum status status = state_path(files, timeline, "ready", ready, err);

    if (status == STATUS_OK) {
        status = state_path(files, timeline, "done", done, err);
    }
    if (status != STATUS_OK || file_exists(done)) {
        return status;
    }
    if (stat(ready, &info) == -1) {
        return errno == ENOENT ? file_replace(ready, "", 0, files_mode_at(ready), err)
                               : files_sys_err(err, "read", ready);
    }
    if (time(NULL) - info.st_mtime < ARCHIVE_SECONDS) {
        return STATUS_OK;
    }
    if (rename(ready, done) == -1) { /* Or it was archived just now. */
        return errno == ENOENT ? STATUS_OK : files_sys_err(err, "rename", ready);
    }
    *is_refused = true;
    return STATUS_OK;
}

enum status files_archive_skipped(
    const struct files *files, uint32_t own, bool *is_refused, struct err *err)
{
    enum status status = STATUS_OK;

    *is_refused = false;
    files_act_begin(files);
    if (has_state(files, own, "done")) {
        for (uint32_t at = own - 1; at > 1 && status == STATUS_OK && is_skipped(files, at); at--) {
            status = archive(files, at, is_refused, err);
        }
    }
    files_act_end(files);
    return status;
}
