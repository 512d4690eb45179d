#include "backup/pgbackrest/program.h"

#include <stdlib.h>
#include <string.h>

#include "conf/backup.h"

#define VERSION_2        "pgBackRest 2."
#define FIRST_ANNOTATING 41
#define HELP             "' option help"
#define CURRENT          "\ncurrent:"
#define ROOM             "\nroom "

void backups_add_program(struct text *out, const struct conf_backup *conf)
{
    text_add(out, BACKUP_PROGRAM " version || exit; ");
    text_add(out, "for o in expire-auto repo-retention-full repo-retention-full-type; do ");
    backup_add_command(out, conf, NULL);
    text_add(out, " help backup $o; done; ");
    if (conf->directory != NULL) {
        text_add(out, "stat -f -c 'room %S %b %a' ");
        backup_add_quoted(out, conf->directory);
        text_add(out, "; ");
    }
    text_add(out, "true"); /* What has failed stays unknown, and the backup says why. */
}

/* The value in the help with this title. "" stands for the default, and NULL for no such help. */
static const char *find_value(const char *output, const char *title)
{
    const char *help = strstr(output, title);
    const char *next = help == NULL ? NULL : strstr(help + strlen(title), HELP);
    const char *value = help == NULL ? NULL : strstr(help, CURRENT);

    if (value == NULL || (next != NULL && next < value)) {
        return help == NULL ? NULL : "";
    }
    value += strlen(CURRENT);
    value += strspn(value, " \n");
    return text_starts_with(value, "repo1: ") ? value + strlen("repo1: ") : value;
}

struct backups_program backups_read_program(const char *output)
{
    const char *expires = find_value(output, "'expire-auto" HELP);
    const char *retention = find_value(output, "-retention-full" HELP);
    const char *type = find_value(output, "-retention-full-type" HELP);
    const char *room = strstr(output, ROOM);
    struct backups_program program = {
        .annotates = text_starts_with(output, VERSION_2)
                         ? strtoul(output + strlen(VERSION_2), NULL, 10) >= FIRST_ANNOTATING
                         : text_starts_with(output, "pgBackRest "),
    };

    if (expires != NULL && retention != NULL && type != NULL) {
        program.retention = strtoull(retention, NULL, 10);
        program.retains_by_days = text_starts_with(type, "time");
        program.expires = (expires[0] == '\0' || expires[0] == 'y' || expires[0] == 't') &&
                          (retention[0] == '\0' || program.retention != 0);
    }
    if (room != NULL) {
        char *rest = NULL;
        const uint64_t block_bytes = strtoull(room + strlen(ROOM), &rest, 10);

        program.total_bytes = block_bytes * strtoull(rest, &rest, 10);
        program.free_bytes = block_bytes * strtoull(rest, NULL, 10);
    }
    return program;
}

void backups_public_reason(const char *error, char *reason, size_t size)
{
    /* Such an error names only a file. */
    static const char *const of_system[] = {
        "Permission denied",         "No space left on device", "Disk quota exceeded",
        "Input/output error",        "Read-only file system",   "Stale file handle",
        "No such file or directory",
    };
    const char *at = error;
    const char *quote;
    size_t length;

    if (at[0] == '[') { /* The number or the name of the error. */
        at += strcspn(at, "]");
        at += strspn(at, "]: ");
    }
    if (text_starts_with(at, "raised from ") && strstr(at, ": ") != NULL) {
        at = strstr(at, ": ") + 2;
    }
    length = strcspn(at, ":'\"=");
    for (size_t i = 0; i < ARRAY_SIZE(of_system); i++) {
        if (strstr(at, of_system[i]) != NULL) {
            length = (size_t)(strstr(at, of_system[i]) - at) + strlen(of_system[i]);
        }
    }
    quote = at[length] == '\'' ? strrchr(at, '\'') + 1 : "";
    if (length == 0 && text_equal(quote, " option")) {
        text_copy_short(reason, size, "an option in its file has a wrong value");
    } else {
        text_print(reason, size, "%.*s%s", (int)length, at, at[length] == '\0' ? "" : "[...]");
    }
}
