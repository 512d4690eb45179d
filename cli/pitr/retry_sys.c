#include "cli/pitr/retry_sys.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "backup/pgbackrest/call.h"
#include "backup/pgbackrest/output.h"
#include "base/name.h"
#include "cli/kit/await.h"
#include "cli/pitr/feed_sys.h"
#include "pgfiles/records.h"

#define PATIENCE_MS 60000
#define PAUSE_MS    2000
#define SAID_SIZE   8192

#define MODE_PLAIN  "plain"
#define MODE_SCREEN "screen"

/* After a status above 127 PostgreSQL stops, and does not promote. */
#define EXIT_FATAL 255

static int give_up(const struct run *run, int code, struct err *err)
{
    char cause[sizeof err->text];

    if (!backups_find_outage(run->errors->data, cause, sizeof cause)) {
        text_print(cause, sizeof cause, "status %d", code);
    }
    (void)ERR(
        err, TIMEOUT,
        RETRY_GAVE_UP "; run this command again when it is back. pgBackRest reports: %s", cause);
    return RUN_TIMED_OUT;
}

int retry_run(const struct run *run, struct err *err)
{
    int code = run_process(run, err);
    struct await await = await_begin(NULL, PATIENCE_MS, PAUSE_MS);

    while (backups_is_outage(code, run->errors->data)) {
        await_tell(&await, "Waiting for the repository, which is unreachable");
        (void)fflush(stdout);
        if (!await_more(&await)) {
            return await.is_interrupted ? code : give_up(run, code, err);
        }
        text_init(run->output, run->output->data, run->output->size);
        text_init(run->errors, run->errors->data, run->errors->size);
        code = run_process(run, err);
    }
    return code;
}

static bool find_self(char self[PATH_MAX])
{
    const ssize_t length = readlink("/proc/self/exe", self, PATH_MAX - 1);

    if (length <= 0) {
        return false;
    }
    self[length] = '\0';
    return access(self, X_OK) == 0;
}

/* The first answer stays, even if an update replaces the program. NULL: there is none. */
static const char *own_program(void)
{
    static char self[PATH_MAX];
    static bool is_found;

    is_found = is_found || find_self(self);
    return is_found ? self : NULL;
}

bool retry_can_serve(void)
{
    return own_program() != NULL;
}

void retry_print_command(
    const struct conf_backup *backup, bool screens, char command[BACKUP_COMMAND_SIZE])
{
    char words[256];
    char get[BACKUP_COMMAND_SIZE];
    struct text text;

    text_print(
        words, sizeof words, "--repo=%u %s", (unsigned)repos_number(backup),
        "--pg1-path=\"$PWD\" --no-archive-async" BACKUP_QUIET " " BACKUP_GET);
    backup_print_wal_command(backup, NULL, words, get);
    text_init(&text, command, BACKUP_COMMAND_SIZE);
    if (retry_can_serve()) {
        backup_add_wal_word(&text, own_program());
        text_addf(
            &text, " --config-file=/dev/null backup " RETRY_VERB " %s ",
            screens ? MODE_SCREEN : MODE_PLAIN);
    } else {
        (void)printf("Warning: PostgreSQL cannot run this " CTL_NAME
                     ", so replay is slower, and will not wait if the repository fails\n");
    }
    text_add(&text, get);
}

/* A file that cannot be read may do so too. */
static bool may_create_tablespace(const char *path)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool may = true;
    size_t size;
    void *bytes;

    if (fd == -1) {
        return true;
    }
    size = (size_t)lseek(fd, 0, SEEK_END);
    bytes = mmap(NULL, size, PROT_READ, MAP_PRIVATE | MAP_POPULATE, fd, 0);
    if (bytes != MAP_FAILED) {
        may = records_may_create_tablespace(bytes, size);
        (void)munmap(bytes, size);
    }
    (void)close(fd);
    return may;
}

/* `code` is the status of the fetch. */
static int screen(int code, const char *name, const char *path)
{
    uint32_t timeline;

    if (code == BACKUPS_EXIT_NOT_ARCHIVED || code == EXIT_FATAL ||
        !wal_segment_timeline(name, &timeline) || (code == 0 && !may_create_tablespace(path))) {
        return code;
    }
    (void)fprintf(stderr, "%s is damaged or may create a tablespace, so " RETRY_HELD "\n", name);
    return EXIT_FATAL;
}

static int fetch(int count, char *const words[])
{
    const char *argv[BACKUPS_CALL_WORDS_MAX + 1] = {BACKUP_PROGRAM};
    char said[2][SAID_SIZE];
    struct text output;
    struct text errors;
    const struct run run = {
        .argv = argv, .user = RUN_POSTGRES, .output = &output, .errors = &errors};
    struct err err;
    int code;

    for (int i = 2; i < count; i++) {
        argv[i - 1] = words[i];
    }
    text_init(&output, said[0], sizeof said[0]);
    text_init(&errors, said[1], sizeof said[1]);
    code = retry_run(&run, &err);
    (void)fprintf(stderr, "%s%s", output.data, errors.data);
    if (code < 0) {
        (void)ctl_fail(&err);
        return EXIT_FATAL;
    }
    return code;
}

int retry_serve(int count, char *const words[])
{
    const char *name;
    const char *path;
    int code = 0;

    if (count < 3 || count > BACKUPS_CALL_WORDS_MAX || !text_equal(words[1], BACKUP_PROGRAM)) {
        (void)ctl_error("only the server started by `" CTL_NAME " restore` runs " RETRY_VERB);
        return EXIT_FATAL;
    }
    if (strtol(words[0], NULL, 10) == BACKUPS_EXIT_NOT_ARCHIVED) {
        return BACKUPS_EXIT_NOT_ARCHIVED;
    }
    name = words[count - 2];
    path = words[count - 1];
    if (!feed_ask(name, path)) {
        code = fetch(count, words);
    }
    return text_equal(words[0], MODE_SCREEN) ? screen(code, name, path) : code;
}
