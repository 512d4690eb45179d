#include "conf/backup_speed.h"

#include "base/number.h"
#include "conf/backup.h"

#define PROCESSES_MAX \
    4 /* More would take the disk from the database, which `nice` cannot prevent. */

static void add_help(struct text *out, const struct conf_backup *backup, const char *words)
{
    text_add(out, BACKUP_PROGRAM);
    backup_add_option(out, "stanza", backup->stanza);
    text_addf(out, " help %s 2>/dev/null", words);
}

/* A condition that holds if pgBackRest names no value of the user for this command and option. */
static void add_is_unset(struct text *out, const struct conf_backup *backup, const char *words)
{
    text_add(out, "help=$(");
    add_help(out, backup, words);
    text_add(out, ") && test \"$help\" = \"${help#*current:}\" && ");
}

static void add_processes(
    struct text *out, const struct conf_backup *backup, const char *words, uint64_t count)
{
    if (count > 1) {
        text_add(out, " $(");
        add_is_unset(out, backup, words);
        text_addf(out, "echo --process-max=%u)", (unsigned)u64_min(count, PROCESSES_MAX));
    }
}

/* A level of the user's is meant for gzip. A pgBackRest without zstd refuses the last question.
 * Level 1 is up to twice as quick as the default of zstd, and still as small as that of gzip. */
void backup_speed_add_backup(
    struct text *out, const struct conf_backup *backup, uint64_t processors)
{
    if (backup->fast) {
        add_processes(out, backup, "backup process-max", processors / 2);
        text_add(out, " $(");
        add_is_unset(out, backup, "backup compress-type");
        add_is_unset(out, backup, "backup compress-level");
        add_help(out, backup, "backup --compress-type=zst");
        text_add(out, " >/dev/null && echo --compress-type=zst --compress-level=1)");
    }
}

/* People wait for a restore, and its processes mostly wait for the disk. */
void backup_speed_add_restore(
    struct text *out, const struct conf_backup *backup, uint64_t processors)
{
    add_processes(out, backup, "restore process-max", processors / 2 + 1);
}
