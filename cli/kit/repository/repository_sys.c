#include "cli/kit/repository/repository_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/text.h"
#include "base/time.h"
#include "conf/backup.h"
#include "conf/environment_sys.h"

#define LIMIT_MS    60000
#define ERRORS_SIZE 2048
#define NOT_RUN     127

/* The first version of pgBackRest 2 that knows a version of PostgreSQL. */
static const struct {
    uint32_t major;
    uint32_t least;
} needs[] = {
    {18, 55},
    {17, 52},
    {16, 46},
    {0,  33}, /* It has the option --repo. */
};

/* Files that root leaves in the repository, or among the locks, would keep the daemon out. */
static bool become_postgres(void)
{
    const struct passwd *user = getpwnam("postgres");

    return geteuid() != 0 || (user != NULL && initgroups(user->pw_name, user->pw_gid) == 0 &&
                              setgid(user->pw_gid) == 0 && setuid(user->pw_uid) == 0 &&
                              setenv("HOME", user->pw_dir, 1) == 0);
}

NORETURN static void become_shell(const struct repository *repository, const char *line)
{
    struct err err;

    if (!become_postgres() || chdir("/") != 0) {
        (void)fputs("could not become the user postgres\n", stderr);
    } else if (environment_set(repository->environment, &err) != STATUS_OK) {
        (void)fprintf(stderr, "%s\n", err.text);
    } else {
        (void)execl("/bin/sh", "sh", "-c", line, (char *)NULL);
    }
    _exit(1);
}

static int await(pid_t pid)
{
    int how = 0;

    while (waitpid(pid, &how, 0) == -1) {
        if (errno != EINTR) {
            return -1;
        }
    }
    return WIFEXITED(how) ? WEXITSTATUS(how) : -1;
}

/* Reads both pipes to their ends. False if that takes too long. */
static bool read_both(const int fds[2], struct text texts[2])
{
    struct pollfd polls[2] = {
        {.fd = fds[0], .events = POLLIN},
        {.fd = fds[1], .events = POLLIN}
    };
    const uint64_t begun_ms = clock_boot_ms();

    while (polls[0].fd != -1 || polls[1].fd != -1) {
        const uint64_t gone_ms = time_since(clock_boot_ms(), begun_ms);

        if (gone_ms >= LIMIT_MS ||
            (poll(polls, 2, (int)(LIMIT_MS - gone_ms)) == -1 && errno != EINTR)) {
            return false;
        }
        for (size_t i = 0; i < 2; i++) {
            char chunk[4096];
            const ssize_t count =
                polls[i].revents == 0 ? 0 : read(polls[i].fd, chunk, sizeof chunk);

            if (count > 0) {
                text_add_bytes(&texts[i], chunk, (size_t)count);
            } else if (polls[i].revents != 0) {
                polls[i].fd = -1;
            }
        }
    }
    return true;
}

static enum status judge(int code, const char *errors, struct err *err)
{
    const char *error = strstr(errors, "ERROR: ");

    if (code == 0) {
        return STATUS_OK;
    }
    if (code == NOT_RUN) {
        return ERR(
            err, NOT_FOUND, "this machine has no pgBackRest; install the package " BACKUP_PROGRAM);
    }
    errors = error == NULL ? errors : error + strlen("ERROR: ");
    return ERR(
        err, REFUSED, "%s%.*s",
        error == NULL ? "" : "pgBackRest says: ", (int)text_line_length(errors),
        errors[0] == '\0' ? "pgBackRest has failed" : errors);
}

static enum status capture(
    const struct repository *repository, const char *line, int out[2], int errors[2],
    struct text texts[2], struct err *err)
{
    const pid_t pid = fork();

    if (pid == 0) {
        (void)dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
        (void)dup2(out[1], STDOUT_FILENO);
        (void)dup2(errors[1], STDERR_FILENO);
        become_shell(repository, line);
    }
    (void)close(out[1]);
    (void)close(errors[1]);
    if (pid == -1) {
        return ERR(err, IO, "could not start pgBackRest: %s", strerror(errno));
    }
    if (!read_both((const int[]){out[0], errors[0]}, texts)) {
        (void)kill(pid, SIGKILL); /* It may not even end then, so nobody waits for it. */
        return ERR(
            err, TIMEOUT, "the repository does not answer for %d s; see whether its server runs",
            LIMIT_MS / 1000);
    }
    return judge(await(pid), texts[1].data, err);
}

/* `output` may be NULL. Otherwise the caller frees it after a success. */
static enum status run(
    const struct repository *repository, const char *line, char **output, struct err *err)
{
    char *bytes = malloc(BACKUPS_JSON_MAX + 1);
    char said[ERRORS_SIZE];
    struct text texts[2];
    int out[2] = {-1, -1};
    int errors[2] = {-1, -1};
    enum status status;

    ASSERT(bytes != NULL);
    text_init(&texts[0], bytes, BACKUPS_JSON_MAX + 1);
    text_init(&texts[1], said, sizeof said);
    status = pipe2(out, O_CLOEXEC) == 0 && pipe2(errors, O_CLOEXEC) == 0
                 ? capture(repository, line, out, errors, texts, err)
                 : ERR(err, IO, "could not start pgBackRest: %s", strerror(errno));
    (void)close(out[0]);
    (void)close(errors[0]);
    if (status == STATUS_OK && output != NULL) {
        *output = bytes;
    } else {
        free(bytes);
    }
    return status;
}

static void begin_line(const struct repository *repository, struct text *text, char *line)
{
    text_init(text, line, BACKUP_COMMAND_SIZE);
    text_add(text, "exec ");
    backup_add_command(text, &repository->backup, NULL);
}

enum status repository_read(
    const struct repository *repository, struct backups *backups, struct err *err)
{
    char line[BACKUP_COMMAND_SIZE];
    struct text text;
    char *json = NULL;
    enum status status;

    begin_line(repository, &text, line);
    text_add(&text, BACKUP_INFO);
    status = run(repository, line, &json, err);
    if (status == STATUS_OK) {
        status = backups_parse(json, strlen(json), backups, err);
        free(json);
    }
    if (status == STATUS_IO) {
        err_add_context(err, "pgBackRest cannot read the stanza %s", repository->backup.stanza);
    }
    return status;
}

enum status repository_check_program(
    const struct repository *repository, uint32_t major, struct err *err)
{
    static const char begin[] = "pgBackRest 2.";
    char *version = NULL;
    enum status status = run(repository, "exec " BACKUP_PROGRAM " version", &version, err);
    size_t i = 0;

    if (status != STATUS_OK) {
        return status;
    }
    while (needs[i].major > major) {
        i++;
    }
    if (text_starts_with(version, begin) &&
        strtoul(version + strlen(begin), NULL, 10) < needs[i].least) {
        status = ERR(
            err, INVALID,
            "this machine has %.*s, which is too old for PostgreSQL %u; install version 2.%u or "
            "later",
            (int)text_line_length(version), version, (unsigned)major, (unsigned)needs[i].least);
    }
    free(version);
    return status;
}

enum status repository_check_directory(const struct repository *repository, struct err *err)
{
    char line[BACKUP_COMMAND_SIZE];
    struct text text;

    if (repository->backup.directory == NULL) {
        return STATUS_OK;
    }
    text_init(&text, line, sizeof line);
    text_add(&text, "d=");
    backup_add_quoted(&text, repository->backup.directory);
    text_add(
        &text, "; if test ! -d \"$d\"; then"
               " echo \"the user postgres finds no directory \\\"$d\\\" for the backups;"
               " mount there a volume that all nodes share\";"
               " elif test ! -w \"$d\"; then"
               " echo \"the user postgres may not write to \\\"$d\\\"; mount the shared volume"
               " there, and then run: sudo chown postgres: $d\";"
               " else exit 0; fi >&2; exit 1");
    return run(repository, line, NULL, err);
}

enum status repository_mark(const struct repository *repository, const char *node, struct err *err)
{
    const struct conf_backup *backup = &repository->backup;
    char line[BACKUP_COMMAND_SIZE];
    struct text text;
    enum status status;

    begin_line(repository, &text, line);
    text_addf(&text, BACKUP_QUIET " --repo=1 repo-put " BACKUP_MARKS "/%s/", backup->stanza);
    backup_add_quoted(&text, node);
    status = run(repository, line, NULL, err);
    if (status != STATUS_OK) {
        err_add_context(err, "this machine cannot write to the repository");
    }
    if (status != STATUS_OK || backup->directory == NULL) {
        return status;
    }
    text_init(&text, line, sizeof line);
    text_add(&text, "test -d ");
    backup_add_quoted(&text, backup->directory);
    text_addf(
        &text,
        "/" BACKUP_MARKS "/%s || { echo 'pgbackrest.conf says that repo1 is no directory of this "
        "machine; to use that repository, run `backup enable` without a directory' >&2; exit 1; }",
        backup->stanza);
    return run(repository, line, NULL, err);
}

enum status repository_read_marks(
    const struct repository *repository, char **names, struct err *err)
{
    char line[BACKUP_COMMAND_SIZE];
    struct text text;

    begin_line(repository, &text, line);
    text_addf(
        &text, BACKUP_QUIET " --repo=1 repo-ls " BACKUP_MARKS "/%s", repository->backup.stanza);
    return run(repository, line, names, err);
}

bool repository_run_shown(
    const struct repository *repository, const char *line, const char *password)
{
    pid_t pid;

    (void)fflush(NULL);
    pid = fork();
    if (pid == 0) {
        if (password != NULL && setenv("PGPASSWORD", password, 1) != 0) {
            _exit(1);
        }
        become_shell(repository, line);
    }
    return pid != -1 && await(pid) == 0;
}
