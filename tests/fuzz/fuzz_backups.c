/*
 * What pgBackRest prints, with a "|" between the parts: info, verify, the listing of the archive, a
 * history, and the help of its options.
 */
#include <stdlib.h>
#include <string.h>

#include "backup/pgbackrest/info_yaml.h"
#include "backup/pgbackrest/verify.h"
#include "backup/retention.h"
#include "backup/windows.h"
#include "base/assert.h"
#include "tests/fuzz/fuzz.h"

enum part {
    INFO,
    VERIFY,
    LISTING,
    HISTORY,
    HELP,
    PART_COUNT
};

static const char *read_history(void *owner, uint32_t timeline)
{
    return timeline == 1 ? "" : ((const char **)owner)[HISTORY];
}

static uint64_t find_commit(void *owner, struct pg_position end, const char *history)
{
    (void)owner;
    (void)history;
    return end.lsn;
}

static void judge(struct backups *backups, const char *parts[PART_COUNT])
{
    static struct backups_archive archive;
    const struct conf_backup conf = {.keep = CONF_UNSET, .every_ms = 1000};
    const struct backups_program program = backups_read_program(parts[HELP]);
    const struct backups_sources sources = {backups, &archive,     2,           parts[HISTORY],
                                            {0},     read_history, find_commit, parts};
    const struct backups_expiry_facts facts = {backups,        &conf, &program, 2,
                                               parts[HISTORY], 0,     false};
    struct backups_verify verify = {.note.wall_ms = 1};
    struct backups_windows windows;
    struct backups_expiry expiry;

    backups_verify_read(&verify, backups, parts[VERIFY], strlen(parts[VERIFY]));
    if (backups_verify_end(&verify) == NULL) {
        backups->verified = verify.note;
        backups_mark_broken(backups);
    }
    memset(&archive, 0, sizeof archive);
    backups_archive_read(&archive, backups, parts[LISTING], strlen(parts[LISTING]));
    backups_find_windows(&sources, &windows);
    for (uint32_t i = 1; i < windows.shown.count; i++) {
        ASSERT(windows.shown.items[i - 1].to_wall_ms < windows.shown.items[i].from_wall_ms);
    }
    expiry = backups_plan_expiry(&facts);
    ASSERT(expiry.first == NULL || (expiry.kept != NULL && expiry.kept < expiry.first));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup((const char *)data, size);
    char *rest = text;
    const char *parts[PART_COUNT];
    struct backups backups;
    struct err err;
    char reason[200];

    ASSERT(text != NULL);
    for (size_t i = 0; i < PART_COUNT; i++) {
        parts[i] = rest == NULL ? "" : strsep(&rest, "|");
    }
    backups_public_reason(parts[INFO], reason, sizeof reason);
    if (backups_parse(parts[INFO], strlen(parts[INFO]), &backups, &err) == STATUS_OK) {
        if (backups.has_stanza) {
            judge(&backups, parts);
        }
        backups_free(&backups);
    }
    free(text);
    return 0;
}
