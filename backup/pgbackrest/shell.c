#include "backup/pgbackrest/shell.h"

#include <string.h>

#include "backup/pgbackrest/call.h"

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-."

void backup_add_quoted(struct text *out, const char *value)
{
    const bool is_plain = value[strspn(value, PLAIN "/")] == '\0';

    text_add(out, is_plain ? "" : "'");
    for (const char *at = value; *at != '\0'; at++) {
        if (*at == '\'') {
            text_add(out, "'\\''");
        } else {
            text_add_bytes(out, at, 1);
        }
    }
    text_add(out, is_plain ? "" : "'");
}

void backup_add_wal_word(struct text *out, const char *value)
{
    char quoted[BACKUP_COMMAND_SIZE];
    struct text text;

    text_init(&text, quoted, sizeof quoted);
    backup_add_quoted(&text, value);
    for (const char *at = quoted; *at != '\0'; at++) {
        text_add(out, *at == '%' ? "%" : "");
        text_add_bytes(out, at, 1);
    }
}

static void add_option(struct text *out, const char *name, const char *value)
{
    text_addf(out, " --%s=", name);
    backup_add_wal_word(out, value);
}

static void add_program(struct text *out, const struct conf_backup *backup, const char *data_dir)
{
    text_add(out, BACKUP_PROGRAM);
    add_option(out, "stanza", backup->stanza);
    if (backup->directory != NULL) {
        add_option(out, "repo1-path", backup->directory);
    }
    if (data_dir != NULL) {
        add_option(out, "pg1-path", data_dir);
    }
}

void backup_print_wal_command(
    const struct conf_backup *backup, const char *data_dir, const char *words,
    char command[BACKUP_COMMAND_SIZE])
{
    struct text text;

    text_init(&text, command, BACKUP_COMMAND_SIZE);
    add_program(&text, backup, data_dir);
    text_addf(&text, " %s", words);
}

/* A member that is new, or whose daemon has just started, takes back nothing that was known. */
void backup_hear_repositories(
    const struct conf_backup *backup, uint32_t reported, bool is_all,
    struct backup_repositories *known)
{
    known->others = reported | (is_all || backup->offsite_every_ms == 0 ? 0 : known->others);
    known->knows_others |= is_all;
}

/* A user ends the demand with offsite_every=0, or by removing the repository from all nodes. A
 * member that has not told its repositories yet is taken to have the usual one. */
uint32_t backup_find_required(
    const struct conf_backup *backup, const struct backup_repositories *known)
{
    if (backup->offsite_every_ms == 0) {
        return 0;
    }
    return (known->own | known->others) == 0 && !known->knows_others ? REPOS_BIT(2) : known->others;
}

/* flock(1) would create a file that it opens itself. If it fails, WAL is still archived. `help`
 * reads only pgBackRest's file, and refuses a repository that is not in it. */
static void print_push(
    const struct conf_backup *backup, const char *data_dir, bool locks, uint32_t required,
    char command[BACKUP_COMMAND_SIZE])
{
    struct text text;

    text_init(&text, command, BACKUP_COMMAND_SIZE);
    text_add(&text, locks ? "(flock 9; " : "");
    for (unsigned number = 2; number <= BACKUPS_REPOSITORIES; number++) {
        if ((required & REPOS_BIT(number)) != 0) {
            add_program(&text, backup, NULL);
            text_addf(&text, " --repo=%u help info >/dev/null && ", number);
        }
    }
    text_add(&text, locks ? "exec " : "");
    add_program(&text, backup, data_dir);
    text_addf(&text, " %s%s", BACKUP_PUSH, locks ? ") 9<%p" : "");
}

void backup_print_push_command(
    const struct conf_backup *backup, const char *data_dir, const struct backup_repositories *known,
    char command[BACKUP_COMMAND_SIZE])
{
    const uint32_t required = backup_find_required(backup, known);

    print_push(backup, data_dir, (known->own | required) != 0, required, command);
}

bool backup_is_push_command(
    const struct conf_backup *backup, const char *data_dir, bool locks, const char *command)
{
    char own[BACKUP_COMMAND_SIZE];

    if (backup->stanza == NULL) {
        return false;
    }
    for (uint32_t required = 0; required <= (locks ? REPOS_ALL : 0); required += REPOS_BIT(2)) {
        print_push(backup, data_dir, locks, required, own);
        if (text_equal(command, own)) {
            return true;
        }
    }
    return false;
}
