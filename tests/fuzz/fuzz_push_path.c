/*
 * A user's archive_command, and what pgBackRest answers about it.
 */
#include <stdlib.h>
#include <string.h>

#include "backup/pgbackrest/push_path.h"
#include "base/assert.h"
#include "tests/fuzz/fuzz.h"

#define PROGRAM "pgbackrest "

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *command = calloc(1, sizeof PROGRAM + size);
    const char *argv[BACKUPS_CALL_WORDS_MAX + 1];
    struct backups_call call;
    struct push_path path;
    struct finding finding;

    ASSERT(command != NULL);
    memcpy(command, PROGRAM, sizeof PROGRAM);
    memcpy(command + strlen(PROGRAM), data, size);
    if (push_path_ask(command, &path, &call)) {
        backups_call_list(&call, argv);
        ASSERT(strcmp(argv[1], "help") == 0); /* So the call changes nothing. */
    }
    if (push_path_answer(command, &path)) {
        push_path_blame(&path, "/data", &finding);
    }
    free(command);
    return 0;
}
