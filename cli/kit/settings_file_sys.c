#include "cli/kit/settings_file_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/rewrite.h"
#include "conf/tree_yaml.h"

static char bytes[CONF_FILE_BYTES + 1];

static enum status load(
    const char *path, enum conf_check check, struct conf_file *file, struct err *err)
{
    static struct problems problems;
    uint32_t first = 0;

    problems_init(&problems);
    if (conf_load(file, path, this_node_environment(), check, &problems) == STATUS_OK) {
        return STATUS_OK;
    }
    while (first + 1 < problems.count && !problems.items[first].is_error) {
        first++;
    }
    return ERR(err, INVALID, "%s", problems.items[first].text);
}

enum status settings_file_load(const char *path, struct conf_file *file, struct err *err)
{
    return load(path, CONF_CHECK_START, file, err);
}

static bool is_valid(const char *path, enum conf_check check, struct err *err)
{
    struct conf_file file;

    if (load(path, check, &file, err) != STATUS_OK) {
        return false;
    }
    conf_unload(&file);
    return true;
}

/* A link counts only if its owner is root or has the file too. */
static enum status open_file(const char *path, int *fd, struct stat *info, struct err *err)
{
    struct stat name;

    *fd = lstat(path, &name) != 0 ? -1
                                  : open(
                                        path, O_RDONLY | O_NONBLOCK | O_CLOEXEC |
                                                  (S_ISLNK(name.st_mode) ? 0 : O_NOFOLLOW));
    if (*fd == -1) {
        return ERR(err, IO, "could not read \"%s\": %s", path, strerror(errno));
    }
    if (fstat(*fd, info) == 0 && S_ISREG(info->st_mode) &&
        (name.st_uid == 0 || name.st_uid == info->st_uid)) {
        return STATUS_OK;
    }
    (void)close(*fd);
    return ERR(
        err, INVALID,
        "\"%s\" is not a regular file, so this command cannot change it; specify a file with -c",
        path);
}

enum status settings_file_read(
    const char *path, struct tree *tree, struct settings_file *file, struct err *err)
{
    struct stat info = {0};
    ssize_t length;
    int fd;

    if (open_file(path, &fd, &info, err) != STATUS_OK) {
        return err->status;
    }
    length = read(fd, bytes, CONF_FILE_BYTES);
    (void)close(fd);
    *file = (struct settings_file){
        .tree = tree,
        .text = length == info.st_size ? tree_text_n(tree, bytes, (size_t)length) : NULL};
    return file->text == NULL
               ? ERR(err, IO, "could not read all of \"%s\"; the size limit is 1 MB", path)
               : tree_yaml_parse(tree, file->text, (size_t)length, path, &file->root, err);
}

/* Writes the new text into a file beside the old one, with the same owner and mode. */
static enum status write_beside(
    const char *path, const struct settings_file *file, char beside[PATH_MAX], struct err *err)
{
    struct stat info = {0};
    struct text text;
    int fd;

    if (tree_full(file->tree) || snprintf(beside, PATH_MAX, "%s.new", path) >= PATH_MAX) {
        return ERR(err, FULL, "the new settings are too large, or their path is too long");
    }
    text_init(&text, bytes, sizeof bytes);
    if (rewrite_yaml(file->tree, file->text, file->root, &text, err) != STATUS_OK ||
        file_remove(beside, err) != STATUS_OK || open_file(path, &fd, &info, err) != STATUS_OK) {
        return err->status;
    }
    (void)close(fd);
    if (place_create(beside, text.data, info.st_uid, info.st_gid, info.st_mode & 0777, err) !=
        STATUS_OK) {
        (void)unlink(beside); /* Otherwise the next change removes it. */
        return err->status;
    }
    return STATUS_OK;
}

static enum status change(
    const char *path, const struct settings_file *file, bool replaces, struct err *err)
{
    /* The daemon may have variables that we lack, without which no text is complete. */
    const enum conf_check check =
        is_valid(path, CONF_CHECK_START, err) ? CONF_CHECK_START : CONF_CHECK_CTL;
    char beside[PATH_MAX];
    enum status status = write_beside(path, file, beside, err);

    if (status != STATUS_OK) {
        return status;
    }
    if (!is_valid(beside, check, err)) {
        err_add_context(err, "this change cannot be applied, so the settings are unchanged");
        status = err->status;
    }
    if (status == STATUS_OK && replaces) {
        return file_rename(beside, path, err);
    }
    (void)unlink(beside); /* Otherwise the next change removes it. */
    return status;
}

enum status settings_file_write(const char *path, const struct settings_file *file, struct err *err)
{
    return change(path, file, true, err);
}

enum status settings_file_try(const char *path, const struct settings_file *file, struct err *err)
{
    return change(path, file, false, err);
}

enum status settings_file_preview(
    const char *path, const struct settings_file *file, const char *const *environment,
    struct conf_file *result, struct problems *problems, struct err *err)
{
    static char beside[PATH_MAX]; /* The nodes of `result` name it. */

    if (write_beside(path, file, beside, err) != STATUS_OK) {
        return err->status;
    }
    if (conf_load(result, beside, environment, CONF_CHECK_START, problems) != STATUS_OK) {
        ASSERT(problems->error_count > 0);
    }
    return file_remove(beside, err);
}

/* deploy/ansible/roles/pgbaton/tasks/read.yml looks for these words. */
#define MARK "# Changed by pgbatonctl: "

void settings_file_mark(struct settings_file *file, const char *key)
{
    char line[sizeof MARK + TREE_PATH_MAX];
    struct text text;
    const char *marked;

    text_init(&text, line, sizeof line);
    text_addf(&text, MARK "%s\n", key);
    if (strstr(file->text, line) != NULL) {
        return;
    }
    text_init(&text, bytes, sizeof bytes);
    text_add(&text, file->text);
    if (!text_ends_with(file->text, "\n")) {
        text_add(&text, "\n");
    }
    text_add(&text, line);
    marked = tree_text(file->tree, text.data);
    if (marked == NULL || text_overflowed(&text)) {
        file->tree->full = true; /* So the write fails, and says that they are too large. */
        return;
    }
    file->text = marked;
}
