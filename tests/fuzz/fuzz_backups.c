/*
 * What pgBackRest prints, with a "|" between the parts: info, verify, the listing of the archive, a
 * history, and the help of its options.
 */
#include <stdlib.h>
#include <string.h>

#include "backup/pgbackrest/call.h"
#include "backup/pgbackrest/info_yaml.h"
#include "backup/pgbackrest/listing.h"
#include "backup/pgbackrest/verify.h"
#include "backup/plan.h"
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
    const char *history = ((const char **)owner)[HISTORY];

    return timeline == 3 || history[0] == '\0' ? NULL : history;
}

static uint64_t find_commit_us(void *owner, const struct backups_plan *plan)
{
    (void)owner;
    return plan->reach.end.lsn;
}

static void plan(struct backups *backups, const char *parts[PART_COUNT])
{
    static struct backups_archive archive;
    struct backups_listing listing = {.backups = backups, .archive = &archive};
    struct backups_source source = {
        .backups = backups,
        .archive = &archive,
        .system_id = backups->system_id,
        .major = backups->major,
        .read_history = read_history,
        .find_commit_us = find_commit_us,
        .owner = parts,
    };
    struct backups_damage damage;
    struct backups_plan latest;
    struct pg_windows windows;

    backups_archive_init(&archive, backups->segment_bytes);
    backups_listing_read(&listing, parts[LISTING], strlen(parts[LISTING]));
    latest = backups_plan(&source, &(struct backups_target){.kind = BACKUPS_TO_LATEST});
    ASSERT(latest.verdict != BACKUPS_RESTORES || !latest.backup->is_broken);
    source.present = 2;
    backups_find_damage(
        &source, &(struct backups_primary){.history = parts[HISTORY]}, backups->items, &damage);
    windows = backups_find_windows(&source, &damage);
    for (uint32_t i = 1; i < windows.count; i++) {
        ASSERT(windows.items[i - 1].to_wall_ms < windows.items[i].from_wall_ms);
    }
}

static void judge(struct backups *backups, const char *parts[PART_COUNT])
{
    static struct backups_verify verify;
    const struct conf_backup conf = {
        .stanza = "ha", .directory = "/", .keep = CONF_UNSET, .keep_days = 1, .every_ms = 1000};
    struct backups_inquiry inquiry = {.question = BACKUPS_ASK_VERSION};
    const struct backups_expiry_facts facts = {backups, &conf,          &inquiry.program,
                                               2,       parts[HISTORY], 0};
    struct backups_expiry expiry;
    struct backups_call call;

    while (backups_inquiry_ask(&inquiry, &conf, &call)) {
        backups_inquiry_answer(&inquiry, parts[HELP]);
    }
    backups_verify_begin(&verify, backups, 1);
    backups_verify_read(&verify, backups, parts[VERIFY], strlen(parts[VERIFY]));
    if (backups_verify_end(&verify, backups) == NULL) {
        backups->verified = verify.note;
        backups_mark_broken(backups);
    }
    plan(backups, parts);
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
