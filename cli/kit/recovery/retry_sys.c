#include "cli/kit/recovery/retry_sys.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "backup/pgbackrest/call.h"
#include "backup/pgbackrest/output.h"
#include "base/name.h"
#include "cli/kit/await.h"

#define PATIENCE_MS 60000
#define PAUSE_MS    2000
#define SAID_SIZE   8192

/* After a status above 127 PostgreSQL stops, and does not promote. */
#define EXIT_FATAL 255

static int give_up(const struct run *run, int code, struct err *err)
{
    char cause[sizeof err->text];

    if (!backups_find_outage(run->errors->data, cause, sizeof cause)) {
        text_print(cause, sizeof cause, "status %d", code);
    }
    (void)ERR(
        err, TIMEOUT, RETRY_GAVE_UP "; run this command again when it is back. pgBackRest says: %s",
        cause);
    return RUN_TIMED_OUT;
}

int retry_run(const struct run *run, struct err *err)
{
    int code = run_process(run, err);
    struct await await = await_begin(NULL, PATIENCE_MS, PAUSE_MS);

    while (backups_is_outage(code, run->errors->data)) {
        await_tell(&await, "Waiting for the repository, which is out of reach");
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

void retry_print_command(const struct conf_backup *backup, char command[BACKUP_COMMAND_SIZE])
{
    char self[PATH_MAX] = "";
    char get[BACKUP_COMMAND_SIZE];
    struct text text;

    backup_print_wal_command(
        backup, NULL, "--pg1-path=\"$PWD\" --no-archive-async" BACKUP_QUIET " " BACKUP_GET, get);
    text_init(&text, command, BACKUP_COMMAND_SIZE);
    text_add(&text, get);
    if (readlink("/proc/self/exe", self, sizeof self - 1) > 0 && access(self, X_OK) == 0) {
        text_add(&text, " || ");
        backup_add_wal_word(&text, self);
        text_addf(&text, " --config-file=/dev/null backup " RETRY_VERB " $? %s", get);
    } else {
        (void)printf("Warning: PostgreSQL cannot run this " CTL_NAME
                     ", so the replay will not wait for a repository that fails\n");
    }
}

int retry_serve(int count, char *const words[])
{
    const char *argv[BACKUPS_CALL_WORDS_MAX + 1] = {BACKUP_PROGRAM};
    char said[2][SAID_SIZE];
    struct text output;
    struct text errors;
    const struct run run = {
        .argv = argv, .user = RUN_POSTGRES, .output = &output, .errors = &errors};
    struct err err;
    int code;

    if (count < 3 || count > BACKUPS_CALL_WORDS_MAX || !text_equal(words[1], BACKUP_PROGRAM)) {
        (void)ctl_error("only the server of `" CTL_NAME " restore` runs " RETRY_VERB);
        return EXIT_FATAL;
    }
    if (strtol(words[0], NULL, 10) == BACKUPS_EXIT_NOT_ARCHIVED) {
        return BACKUPS_EXIT_NOT_ARCHIVED;
    }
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
