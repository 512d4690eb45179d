#include "cli/kit/repository/marks.h"

#include <stdlib.h>
#include <string.h>

#include "backup/pgbackrest/shell.h"
#include "cli/kit/dirs_sys.h"
#include "conf/backup.h"

#define REPOSITORIES 4

bool marks_has(const char *marks, const char *node)
{
    for (const char *at = marks; *at != '\0'; at += *at == '\n') {
        const size_t length = strcspn(at, "\n");

        if (length == strlen(node) && memcmp(at, node, length) == 0) {
            return true;
        }
        at += length;
    }
    return false;
}

enum status marks_read(const struct repository *repository, char **marks, struct err *err)
{
    struct backups_call call;

    backups_call_names(
        &call, &repository->backup, DIRS_PATH(BACKUP_MARKS "/%s", repository->backup.stanza));
    return repository_run(repository, &call, marks, err);
}

static void add_variable(struct text *line, const char *name, const char *value)
{
    text_addf(line, "%s=", name);
    backup_add_quoted(line, value == NULL ? "" : value);
    text_add(line, "; ");
}

/* A node that has its mark already, from other data or an older release, writes beside it. */
static enum status add_stanza(
    const struct repository *repository, const char *node, struct text *line, struct err *err)
{
    char *marks = NULL;

    if (marks_read(repository, &marks, err) != STATUS_OK) {
        return err->status;
    }
    text_add(line, marks_has(marks, node) ? "dir=$dir.again/$(date +%s.%N); " : "");
    free(marks);
    text_add(
        line, "t=$(mktemp -d); trap 'rm -rf \"$t\"' EXIT; "
              "test -n \"$data\" || \"${bin:+$bin/}initdb\" --no-sync --auth=reject "
              "\"${data:=$t/data}\"; " BACKUP_PROGRAM BACKUP_QUIET
              " --stanza=\"$stanza\" --repo1-path=\"$dir/$node\" --pg1-path=\"$data\" "
              "--lock-path=\"$t\" --log-level-file=off --no-online stanza-create");
    /* The command takes no --repo, and must not give the other repositories a false stanza. */
    for (int i = 2; i <= REPOSITORIES; i++) {
        text_addf(
            line, " --reset-repo%d-host --repo%d-type=posix --repo%d-path=\"$t/%d\"", i, i, i, i);
    }
    return STATUS_OK;
}

enum status marks_leave(
    const struct repository *repository, const char *node, const char *data_dir,
    const char *bin_dir, struct err *err)
{
    char type[REPOSITORY_OPTION_SIZE];
    char host[REPOSITORY_OPTION_SIZE];
    char path[REPOSITORY_OPTION_SIZE];
    char line[2 * BACKUP_COMMAND_SIZE];
    struct text text;
    struct backups_call call;
    enum status status = STATUS_OK;

    if (repository_read_option(repository, "repo-type", type, err) != STATUS_OK ||
        repository_read_option(repository, "repo-host", host, err) != STATUS_OK ||
        repository_read_option(repository, "repo-path", path, err) != STATUS_OK) {
        return err->status;
    }
    text_init(&text, line, sizeof line);
    add_variable(&text, "path", path);
    add_variable(&text, "stanza", repository->backup.stanza);
    add_variable(&text, "node", node);
    add_variable(&text, "data", data_dir);
    add_variable(&text, "bin", bin_dir);
    text_add(&text, "set -e; dir=${path%/}/" BACKUP_MARKS "/$stanza; ");
    if (host[0] == '\0' && (text_equal(type, "posix") || text_equal(type, "cifs"))) {
        text_add(&text, "umask 027; mkdir -p \"$dir\"; : >\"$dir/$node\"; sync \"$dir/$node\"");
    } else if (repository->backup.directory != NULL) {
        return ERR(
            err, REFUSED,
            "pgbackrest.conf says that repo1 is no directory of this machine; to use that "
            "repository, give the word pgbackrest.conf in place of the directory");
    } else {
        status = add_stanza(repository, node, &text, err);
    }
    backups_call_init(&call, "/bin/sh -c");
    backups_call_add(&call, "%s", line);
    status = status != STATUS_OK ? status : repository_run(repository, &call, NULL, err);
    if (status != STATUS_OK) {
        err_add_context(err, "this machine cannot write to the repository");
    }
    return status;
}
