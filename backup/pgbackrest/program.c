#include "backup/pgbackrest/program.h"

#include <stdlib.h>
#include <string.h>

#include "backup/pgbackrest/call.h"
#include "backup/pgbackrest/output.h"
#include "base/assert.h"

#define NAME      "pgBackRest "
#define RETENTION "repo-retention-full"
#define SEVERAL   "<multi>"

/* --- Versions --- */

/* The newest PostgreSQL comes first. */
static const struct {
    uint32_t major;
    uint32_t least;
} needs[] = {
    {19, 60},
    {18, 55},
    {17, 52},
    {16, 46},
    {15, 39},
    {14, 34},
    {0,  33}, /* It has the option --repo. */
};

uint32_t backups_read_version(const char *output)
{
    output = backups_skip_warnings(output);
    if (text_starts_with(output, NAME "2.")) {
        return (uint32_t)strtoul(output + strlen(NAME "2."), NULL, 10);
    }
    return text_starts_with(output, NAME) ? BACKUPS_VERSION_LATER : 0;
}

uint32_t backups_least_version(uint32_t major)
{
    size_t i = 0;

    while (i + 1 < ARRAY_SIZE(needs) && needs[i].major > major) {
        i++;
    }
    return needs[i].least;
}

bool backups_knows_major(uint32_t major)
{
    return major <= needs[0].major;
}

/* --- One option --- */

void backups_call_option(
    struct backups_call *call, const struct conf_backup *conf, const char *command,
    const char *name)
{
    backups_call_begin(call, conf);
    backups_call_add(call, "help");
    backups_call_add(call, "%s", command);
    backups_call_add(call, "%s", name);
}

/* What follows `label` in the text; NULL if it is not there. */
static const char *find_behind(const char *text, const char *label)
{
    const char *at = strstr(text, label);

    return at == NULL ? NULL : at + strlen(label);
}

/* With several repositories, newer versions put a line for each below "current:". */
const char *backups_find_own_value(const char *help)
{
    const char *value = find_behind(help, "\ncurrent:\n  repo1: ");

    return value != NULL ? value : find_behind(help, "\ncurrent: ");
}

const char *backups_find_default_value(const char *help)
{
    return find_behind(help, "\ndefault: ");
}

bool backups_is_option_on(const char *help)
{
    const char *value = backups_find_own_value(help);

    return value != NULL && !text_starts_with(value, "false") && !text_starts_with(value, "n");
}

bool backups_refuses_bad_pages(const char *help)
{
    return backups_find_default_value(help) != NULL && backups_find_own_value(help) == NULL;
}

/* Older versions tell only the type of repo1, but all refuse this option for a directory. */
void backups_call_is_bucket(struct backups_call *call, const struct conf_backup *conf)
{
    backups_call_begin(call, conf);
    backups_call_add(call, "--repo%u-storage-verify-tls", (unsigned)repos_number(conf));
    backups_call_add_each(call, "help archive-push repo-type");
}

/* --- All options --- */

/* An entry of the list is like "  --NAME  what it does [current=VALUE, default=VALUE]", and may
 * have several lines. NULL: the user has not set this option. */
static const char *find_in_list(const char *list, const char *name)
{
    char head[64];
    struct text text;
    const char *entry;
    const char *next;
    const char *value;

    text_init(&text, head, sizeof head);
    text_addf(&text, "\n  --%s ", name);
    entry = find_behind(list, head);
    if (entry == NULL) {
        return NULL;
    }
    next = strstr(entry, "\n  --");
    value = find_behind(entry, "[current=");
    return value != NULL && (next == NULL || value < next) ? value : NULL;
}

static bool is_value(const char *value, const char *word)
{
    return value != NULL && text_starts_with(value, word);
}

static void take_retention(struct backups_program *program, const char *value)
{
    if (value != NULL) {
        program->retention = strtoull(value, NULL, 10);
        program->expires &= program->retention != 0;
    }
}

static void take_options(struct backups_inquiry *inquiry, const char *list)
{
    struct backups_program *program = &inquiry->program;
    const char *expires = find_in_list(list, "expire-auto");
    const char *retention = find_in_list(list, RETENTION);
    const char *type = find_in_list(list, RETENTION "-type");

    if (strstr(list, "\n  --" RETENTION " ") == NULL) {
        return; /* The list has a new form, so its silence about an option means nothing. */
    }
    program->expires = expires == NULL || is_value(expires, "y") || is_value(expires, "true");
    inquiry->has_page_error = strstr(list, "\n  --" BACKUPS_PAGE_ERROR " ") != NULL;
    program->lacks_archive_timeout = find_in_list(list, "archive-timeout") == NULL;
    program->lacks_process_max = find_in_list(list, "process-max") == NULL;
    /* A level of the user's is meant for gzip. */
    inquiry->lacks_compression =
        find_in_list(list, "compress-type") == NULL && find_in_list(list, "compress-level") == NULL;
    inquiry->has_several_retentions = is_value(retention, SEVERAL) || is_value(type, SEVERAL);
    if (!inquiry->has_several_retentions) {
        take_retention(program, retention);
        program->retains_by_days = is_value(type, "time");
    }
}

static void take_room(struct backups_program *program, const char *output)
{
    char *rest = NULL;
    const uint64_t block_bytes = strtoull(output, &rest, 10);

    program->total_bytes = block_bytes * strtoull(rest, &rest, 10);
    program->free_bytes = block_bytes * strtoull(rest, NULL, 10);
}

static bool is_needless(const struct backups_inquiry *inquiry, const struct conf_backup *conf)
{
    switch (inquiry->question) {
    case BACKUPS_ASK_RETENTION:
    case BACKUPS_ASK_RETENTION_TYPE:
        return !inquiry->has_several_retentions || conf->other_repo != 0;
    case BACKUPS_ASK_PAGE_ERROR:
        return !inquiry->has_page_error;
    case BACKUPS_ASK_ZSTD:
        return !conf->fast || !inquiry->lacks_compression;
    case BACKUPS_ASK_ROOM:
        return conf->directory == NULL;
    case BACKUPS_ASK_VERSION:
    case BACKUPS_ASK_OPTIONS:
    case BACKUPS_ASK_NOTHING:
        return false;
    }
    UNREACHABLE();
}

bool backups_inquiry_ask(
    struct backups_inquiry *inquiry, const struct conf_backup *conf, struct backups_call *call)
{
    while (is_needless(inquiry, conf)) {
        inquiry->question++;
    }
    switch (inquiry->question) {
    case BACKUPS_ASK_VERSION:
        backups_call_init(call, BACKUP_PROGRAM " version");
        return true;
    case BACKUPS_ASK_OPTIONS:
        backups_call_begin(call, conf);
        backups_call_add_each(call, "help backup");
        return true;
    case BACKUPS_ASK_RETENTION:
        backups_call_option(call, conf, "backup", RETENTION);
        return true;
    case BACKUPS_ASK_RETENTION_TYPE:
        backups_call_option(call, conf, "backup", RETENTION "-type");
        return true;
    case BACKUPS_ASK_PAGE_ERROR:
        backups_call_option(call, conf, "expire", BACKUPS_PAGE_ERROR);
        return true;
    case BACKUPS_ASK_ZSTD: /* A pgBackRest without zstd refuses this. */
        backups_call_begin(call, conf);
        backups_call_add_each(call, "help backup --compress-type=zst");
        return true;
    case BACKUPS_ASK_ROOM: /* The size of a block, all blocks, and the free ones. */
        backups_call_init(call, "stat -f -c");
        backups_call_add(call, "%s", "%S %b %a");
        backups_call_add(call, "%s", conf->directory);
        return true;
    case BACKUPS_ASK_NOTHING:
        if (conf->other_repo != 0) { /* The answers are about the retention of repo1. */
            inquiry->program.expires = false;
            inquiry->program.retention = 0;
        }
        return false;
    }
    UNREACHABLE();
}

void backups_inquiry_answer(struct backups_inquiry *inquiry, const char *output)
{
    struct backups_program *program = &inquiry->program;
    const bool has_succeeded = output != NULL;
    const char *said = has_succeeded ? output : "";

    switch (inquiry->question) {
    case BACKUPS_ASK_VERSION:
        program->annotates = backups_read_version(said) >= BACKUPS_VERSION_VERIFIES;
        break;
    case BACKUPS_ASK_OPTIONS:
        take_options(inquiry, said);
        break;
    case BACKUPS_ASK_RETENTION:
        program->expires &= has_succeeded;
        take_retention(program, backups_find_own_value(said));
        break;
    case BACKUPS_ASK_RETENTION_TYPE:
        program->expires &= has_succeeded;
        program->retains_by_days = is_value(backups_find_own_value(said), "time");
        break;
    case BACKUPS_ASK_PAGE_ERROR:
        program->refuses_bad_pages = backups_refuses_bad_pages(said);
        break;
    case BACKUPS_ASK_ZSTD:
        program->may_use_zstd = has_succeeded;
        break;
    case BACKUPS_ASK_ROOM:
        take_room(program, said);
        break;
    case BACKUPS_ASK_NOTHING:
        UNREACHABLE();
    }
    inquiry->question++;
}
