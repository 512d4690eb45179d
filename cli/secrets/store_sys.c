#include "cli/secrets/store_sys.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/settings_file_sys.h"
#include "conf/env.h"

#define CTL_KEY    "ctl.authentication.password"
#define SECOND_END ".other" /* Of the file for the second password, beside that of the first. */

/* --- Files of one password --- */

enum file_work {
    FILE_TRY,
    FILE_WRITE,
    FILE_REMOVE,
};

struct file_job {
    enum file_work work;
    const char *path;
    const char *like; /* The file whose group and mode it gets. */
    const char *password;
};

static int try_file(const char *path)
{
    char dir[DIRS_PATH_SIZE];
    struct stat info;

    dirs_find_parent(path, dir);
    if (path[0] != '/' || lstat(path, &info) != 0 || !S_ISREG(info.st_mode) ||
        info.st_uid != geteuid() || !file_is_writable(dir)) {
        return CTL_FAILED;
    }
    return CTL_OK;
}

static int write_file(const struct file_job *job)
{
    const char *beside = DIRS_PATH("%s.new", job->path);
    struct stat info;
    struct err err;

    if (stat(job->like, &info) != 0) {
        return ctl_error("\"%s\" is missing; restore it", job->like);
    }
    if (file_replace(beside, job->password, strlen(job->password), 0600, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (((info.st_mode & S_IRWXG) != 0 && chown(beside, (uid_t)-1, info.st_gid) != 0) ||
        chmod(beside, info.st_mode & 0777) != 0) {
        return ctl_error(
            "could not set the group and mode of \"%s\" to those of \"%s\"", beside, job->like);
    }
    return file_rename(beside, job->path, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

static int work_on_file(void *argument)
{
    const struct file_job *job = argument;
    struct err err;

    if (job->work == FILE_TRY) {
        return try_file(job->path);
    }
    if (job->work == FILE_WRITE) {
        return write_file(job);
    }
    return file_remove(job->path, &err) == STATUS_OK ? CTL_OK : ctl_fail(&err);
}

/* The owner of the settings has chosen the path, so root must not lend it more rights. */
static enum status as_owner(const struct secret_job *secrets, struct file_job job, struct err *err)
{
    const struct run run = {.work = work_on_file, .argument = &job, .user = secrets->daemon.path};

    if (run_process(&run, err) != 0) {
        return ERR(
            err, REFUSED,
            "the password file \"%s\" cannot be replaced. It and its directory must have the same "
            "owner as \"%s\". Change their owner, or list only the other secrets",
            job.path, secrets->daemon.path);
    }
    return STATUS_OK;
}

/* NULL if the settings have the password itself. */
static const char *file_of(const struct settings_file *file, const char *key)
{
    const char *password = node_text(tree_get(file->root, key));

    if (password != NULL && password[0] != '\0') {
        return NULL;
    }
    return node_text(tree_get(file->root, DIRS_PATH("%s" ENV_FILE_KEY, key)));
}

/* --- The check --- */

/* The command line of this node may have a copy of the API's password. */
static bool has_ctl_copy(const struct secret_job *secrets, size_t id)
{
    const char *copy = secret_value(secrets, CTL_KEY);

    return id == SECRET_API && (secret_equal(copy, secret_value(secrets, secret_kinds[id].key)) ||
                                secret_equal(copy, secrets->changes[id].old));
}

static enum status check_key(
    const struct secret_job *secrets, const struct settings_file *file, size_t id, const char *key,
    struct err *err)
{
    const char *path = file_of(file, key);

    if (own_daemon_check_variables(&secrets->daemon, key, err) != STATUS_OK) {
        return err->status;
    }
    if (path == NULL) {
        return STATUS_OK;
    }
    for (size_t other = 0; other < SECRET_COUNT; other++) {
        if (secret_equal(path, file_of(file, secret_kinds[other].key)) &&
            !secret_equal(secrets->changes[id].fresh, secrets->changes[other].fresh)) {
            return ERR(
                err, REFUSED, "%s and %s share the file \"%s\"; use a separate copy for each", key,
                secret_kinds[other].key, path);
        }
    }
    return as_owner(secrets, (struct file_job){.work = FILE_TRY, .path = path}, err);
}

enum status store_check(const struct secret_job *secrets, struct err *err)
{
    const struct own_daemon *daemon = &secrets->daemon;
    struct settings_file file;

    if (settings_file_read(daemon->path, &secrets->ctl->tree, &file, err) != STATUS_OK) {
        return err->status;
    }
    for (size_t id = 0; id < SECRET_COUNT; id++) {
        if (secrets->changes[id].fresh == NULL) {
            continue;
        }
        if (check_key(secrets, &file, id, secret_kinds[id].key, err) != STATUS_OK ||
            own_daemon_check_variables(daemon, secret_kinds[id].second_key, err) != STATUS_OK ||
            (has_ctl_copy(secrets, id) &&
             check_key(secrets, &file, id, CTL_KEY, err) != STATUS_OK)) {
            return err->status;
        }
    }
    return settings_file_try(daemon->path, &file, err);
}

/* --- The change --- */

static enum status put_key(
    const struct secret_job *secrets, const char *key, const char *password, struct err *err)
{
    struct tree *tree = &secrets->ctl->tree;
    struct settings_file file;
    const char *path;

    if (settings_file_read(secrets->daemon.path, tree, &file, err) != STATUS_OK) {
        return err->status;
    }
    path = file_of(&file, key);
    if (path != NULL) {
        return as_owner(secrets, (struct file_job){FILE_WRITE, path, path, password}, err);
    }
    tree_put_path(tree, file.root, key, tree_string(tree, password));
    settings_file_mark(&file, key);
    return settings_file_write(secrets->daemon.path, &file, err);
}

static enum status put_first(
    const struct secret_job *secrets, size_t id, const char *password, struct err *err)
{
    if (has_ctl_copy(secrets, id) && put_key(secrets, CTL_KEY, password, err) != STATUS_OK) {
        return err->status;
    }
    return put_key(secrets, secret_kinds[id].key, password, err);
}

/* NULL removes it. It stays out of the settings if the first password does. */
static enum status put_second(
    const struct secret_job *secrets, size_t id, const char *password, struct err *err)
{
    struct tree *tree = &secrets->ctl->tree;
    const char *key = secret_kinds[id].second_key;
    const char *file_key = DIRS_PATH("%s" ENV_FILE_KEY, key);
    char path[PATH_MAX] = "";
    struct settings_file file;
    const char *first;

    if (settings_file_read(secrets->daemon.path, tree, &file, err) != STATUS_OK) {
        return err->status;
    }
    first = file_of(&file, secret_kinds[id].key);
    if (first != NULL) {
        (void)dirs_print(path, "%s.%s" SECOND_END, first, secret_kinds[id].name);
    }
    tree_put_path(tree, file.root, key, NULL);
    tree_put_path(tree, file.root, file_key, NULL);
    if (password != NULL && first == NULL) {
        tree_put_path(tree, file.root, key, tree_string(tree, password));
    } else if (password != NULL) {
        if (as_owner(secrets, (struct file_job){FILE_WRITE, path, first, password}, err) !=
            STATUS_OK) {
            return err->status;
        }
        tree_put_path(tree, file.root, file_key, tree_string(tree, path));
    }
    settings_file_mark(&file, secret_kinds[id].key);
    if (settings_file_write(secrets->daemon.path, &file, err) != STATUS_OK) {
        return err->status;
    }
    if (password == NULL && first != NULL) {
        return as_owner(secrets, (struct file_job){.work = FILE_REMOVE, .path = path}, err);
    }
    return STATUS_OK;
}

/* The old password goes to its place first, because the new one may overwrite its only copy. */
static enum status put_both(const struct secret_job *secrets, size_t id, struct err *err)
{
    const struct secret_change *change = &secrets->changes[id];

    if (secret_kinds[id].second_is_old) {
        if (put_second(secrets, id, change->old, err) != STATUS_OK) {
            return err->status;
        }
        return put_first(secrets, id, change->fresh, err);
    }
    if (put_first(secrets, id, change->old, err) != STATUS_OK) {
        return err->status;
    }
    return put_second(secrets, id, change->fresh, err);
}

enum status store_both(const struct secret_job *secrets, struct err *err)
{
    for (size_t id = 0; id < SECRET_COUNT; id++) {
        const char *fresh = secrets->changes[id].fresh;

        if (fresh != NULL && !secret_equal(fresh, secret_value(secrets, secret_kinds[id].key)) &&
            put_both(secrets, id, err) != STATUS_OK) {
            return err->status;
        }
    }
    return STATUS_OK;
}

enum status store_only_new(const struct secret_job *secrets, struct err *err)
{
    for (size_t id = 0; id < SECRET_COUNT; id++) {
        const char *fresh = secrets->changes[id].fresh;

        if (fresh != NULL && (put_first(secrets, id, fresh, err) != STATUS_OK ||
                              put_second(secrets, id, NULL, err) != STATUS_OK)) {
            return err->status;
        }
    }
    return STATUS_OK;
}
