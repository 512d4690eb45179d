#include "cli/pitr/repository/share_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/name.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/run_sys.h"

enum status share_find(const struct repository *repository, struct share *share, struct err *err)
{
    char type[REPOSITORY_OPTION_SIZE];
    char host[REPOSITORY_OPTION_SIZE];

    *share = (struct share){.is_mounted = false};
    if (repository_read_option(repository, "repo-type", type, err) != STATUS_OK ||
        repository_read_option(repository, "repo-host", host, err) != STATUS_OK ||
        repository_read_option(repository, "repo-path", share->path, err) != STATUS_OK) {
        return err->status;
    }
    share->is_posix = text_equal(type, "posix");
    share->is_mounted = host[0] == '\0' && (share->is_posix || text_equal(type, "cifs"));
    return STATUS_OK;
}

/* --- Symbolic links --- */

static enum status try_link(const void *argument, struct err *err)
{
    const struct share *share = argument;
    char dir[DIRS_PATH_SIZE];
    const char *path;

    dirs_copy_path(dir, share->path);
    if (!file_exists(dir)) {
        dirs_find_existing(share->path, dir);
    }
    path = DIRS_PATH("%s/." PRODUCT_NAME "-link-%ld", dir, (long)getpid());
    if (symlink(".", path) == 0) {
        return file_remove_tree(path, err);
    }
    if (errno != EPERM && errno != EOPNOTSUPP && errno != ENOSYS) {
        return STATUS_OK; /* The mark comes next, and names a volume that takes nothing at all. */
    }
    return ERR(
        err, REFUSED,
        "\"%s\" does not support symbolic links, so every backup would fail; set repo1-type=cifs "
        "in pgbackrest.conf on each node",
        dir);
}

static bool are_links_off(const struct repository *repository)
{
    char value[REPOSITORY_OPTION_SIZE];
    struct err unknown; /* Older versions lack the option, and always make links. */

    return repository_read_option(repository, "repo-symlink", value, &unknown) == STATUS_OK &&
           (text_equal(value, "n") || text_equal(value, "false"));
}

enum status share_check_links(const struct repository *repository, struct err *err)
{
    struct share share;

    if (share_find(repository, &share, err) != STATUS_OK) {
        return err->status;
    }
    if (!share.is_mounted || !share.is_posix || are_links_off(repository)) {
        return STATUS_OK;
    }
    return repository_do(repository, try_link, &share, err);
}

/* --- Marks --- */

/* file_replace() would sync the directory, which some shares refuse. */
static enum status write_file(const void *argument, struct err *err)
{
    const struct share_mark *mark = argument;
    const char *path = DIRS_PATH("%s/%s", mark->dir, mark->name);
    enum status status = STATUS_OK;
    int fd;

    (void)umask(027);
    if (file_make_dirs(mark->dir, 0750, err) != STATUS_OK) {
        return err->status;
    }
    fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0640);
    if (fd == -1) {
        return ERR(err, IO, "could not create \"%s\": %s", path, strerror(errno));
    }
    if (fsync(fd) != 0) {
        status = ERR(err, IO, "could not sync \"%s\": %s", path, strerror(errno));
    }
    (void)close(fd);
    return status;
}

enum status share_write_file(const struct share_mark *mark, struct err *err)
{
    return repository_do(mark->repository, write_file, mark, err);
}

static enum status make_data(const char *bin_dir, const char *data, struct err *err)
{
    const bool has_dir = bin_dir != NULL && bin_dir[0] != '\0';
    const char *initdb = has_dir ? DIRS_PATH("%s/initdb", bin_dir) : "initdb";
    const char *const argv[] = {initdb, "--no-sync", "--auth=reject", data, NULL};
    char bytes[2][1024];
    struct text output;
    struct text errors;

    text_init(&output, bytes[0], sizeof bytes[0]);
    text_init(&errors, bytes[1], sizeof bytes[1]);
    if (run_process(&(struct run){.argv = argv, .output = &output, .errors = &errors}, err) == 0) {
        return STATUS_OK;
    }
    return errors.length == 0 ? err->status : ERR(err, IO, "%s", errors.data);
}

/* Without `dir` it is no mark, but the stanza itself. */
static enum status create_stanza(
    const struct share_mark *mark, const char *scratch, struct err *err)
{
    const char *data = mark->data_dir != NULL ? mark->data_dir : DIRS_PATH("%s/data", scratch);
    struct conf_backup place = {.stanza = mark->repository->backup.stanza};
    struct backups_call call;

    if (mark->dir == NULL) {
        backups_call_further_stanza(&call, &mark->repository->backup, data, scratch);
        return repository_run(mark->repository, &call, NULL, err);
    }
    if (mark->data_dir == NULL && make_data(mark->bin_dir, data, err) != STATUS_OK) {
        return err->status;
    }
    place.directory = DIRS_PATH("%s/%s", mark->dir, mark->name);
    backups_call_mark(&call, &place, data, scratch);
    return repository_run(mark->repository, &call, NULL, err);
}

static enum status write_stanza(const void *mark, struct err *err)
{
    const char *parent = getenv("TMPDIR");
    char scratch[DIRS_PATH_SIZE];
    enum status status;
    struct err why;

    if (parent == NULL || parent[0] == '\0') {
        parent = "/tmp";
    }
    if (!text_copy(scratch, sizeof scratch, DIRS_PATH("%s/" PRODUCT_NAME ".XXXXXX", parent))) {
        return ERR(err, INVALID, "TMPDIR is too long; set it to a shorter path");
    }
    if (mkdtemp(scratch) == NULL) {
        return ERR(err, IO, "could not create a directory in \"%s\": %s", parent, strerror(errno));
    }
    status = create_stanza(mark, scratch, err);
    if (file_remove_tree(scratch, &why) != STATUS_OK && status == STATUS_OK) {
        *err = why;
        return err->status;
    }
    return status;
}

enum status share_write_stanza(const struct share_mark *mark, struct err *err)
{
    return repository_do(mark->repository, write_stanza, mark, err);
}

enum status share_create_stanza(
    const struct repository *repository, const char *data_dir, struct err *err)
{
    return share_write_stanza(
        &(struct share_mark){.repository = repository, .data_dir = data_dir}, err);
}
