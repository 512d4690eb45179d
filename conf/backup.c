#include "conf/backup.h"

#include <string.h>

#define PLAIN     "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-."
#define MINUTE_MS INT64_C(60000)

const char *backup_why_no_stanza(const char *stanza)
{
    const size_t length = strlen(stanza);

    return length == 0 || length >= CONF_NAME_MAX || strspn(stanza, PLAIN) < length ||
                   stanza[0] == '.'
               ? "specify a name of at most 63 letters, digits and - _ ., such as ha"
               : NULL;
}

const char *backup_why_no_directory(const char *directory)
{
    return directory[0] != '/' || strlen(directory) > BACKUP_DIRECTORY_MAX ||
                   strstr(directory, "//") != NULL || strpbrk(directory, "\r\n") != NULL
               ? "specify an absolute path of at most 500 bytes without \"//\", such as /srv/backup"
               : NULL;
}

/* "2:00" or "02:00" */
static bool read_time_of_day(const char *text, int64_t *ms)
{
    const size_t hour_digits = strspn(text, "0123456789");
    const char *minutes = text + hour_digits + 1;
    int hour;

    if (hour_digits < 1 || hour_digits > 2 || text[hour_digits] != ':' ||
        strspn(minutes, "0123456789") != 2 || minutes[2] != '\0') {
        return false;
    }
    hour = text[hour_digits - 1] - '0' + (hour_digits == 2 ? 10 * (text[0] - '0') : 0);
    *ms = (hour * 60 + (minutes[0] - '0') * 10 + (minutes[1] - '0')) * MINUTE_MS;
    return hour < 24 && minutes[0] < '6';
}

static const char *why_no_time(const char *text, int64_t *ms)
{
    return read_time_of_day(text, ms) ? NULL : "specify a time of day in UTC, such as \"02:00\"";
}

static bool refuses(
    const struct node *section, const char *key, const char *why, struct problems *problems)
{
    const struct node *node = tree_child(section, key);

    if (why != NULL) {
        problem_error(problems, node, "\"%s\" is not valid; %s", node->text, why);
    }
    return why != NULL;
}

void backup_settle(struct conf_dynamic *dynamic, struct problems *problems)
{
    const struct node *section = tree_get(dynamic->root, BACKUP_SECTION);
    struct conf_backup *backup = &dynamic->backup;
    const char *why_not_at = why_no_time(backup->at, &backup->at_ms);
    const char *why_not_offsite_at = why_no_time(backup->offsite_at, &backup->offsite_at_ms);

    if (backup->stanza == NULL) {
        if (section != NULL && section->count > 0) {
            problem_warning(
                problems, section,
                "no backups are taken without a stanza; specify one, such as ha");
        }
        return;
    }
    if (refuses(section, "stanza", backup_why_no_stanza(backup->stanza), problems) ||
        refuses(section, "at", why_not_at, problems) ||
        refuses(section, "offsite_at", why_not_offsite_at, problems) ||
        (backup->directory != NULL &&
         refuses(section, "directory", backup_why_no_directory(backup->directory), problems))) {
        backup->stanza = NULL;
    }
}
