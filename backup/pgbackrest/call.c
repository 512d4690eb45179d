#include "backup/pgbackrest/call.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/number.h"

/* More processes would take the disk from the database, which `nice` cannot prevent. */
#define PROCESSES_MAX 4

/* The largest retention that pgBackRest takes. */
#define KEEP_ALL 9999999U

/* A backup waits this long for its WAL. After that time `list` warns of the archiver too. */
#define ARCHIVE_TIMEOUT_SECONDS 900

/* --- The parts of a call --- */

void backups_call_add(struct backups_call *call, const char *format, ...)
{
    const size_t room = sizeof call->words - call->used;
    va_list args;
    int length;

    va_start(args, format);
    length = vsnprintf(call->words + call->used, room, format, args);
    va_end(args);
    if (length < 0 || (size_t)length >= room || call->count == BACKUPS_CALL_WORDS_MAX) {
        call->overflow = true;
        return;
    }
    call->used += (uint32_t)length + 1;
    call->count++;
}

void backups_call_add_each(struct backups_call *call, const char *words)
{
    for (words += strspn(words, " "); *words != '\0'; words += strspn(words, " ")) {
        const size_t length = strcspn(words, " ");

        backups_call_add(call, "%.*s", (int)length, words);
        words += length;
    }
}

void backups_call_init(struct backups_call *call, const char *words)
{
    call->count = 0;
    call->used = 0;
    call->overflow = false;
    backups_call_add_each(call, words);
}

static void add_place(struct backups_call *call, const struct conf_backup *conf)
{
    backups_call_add(call, "--stanza=%s", conf->stanza);
    if (conf->directory != NULL) {
        backups_call_add(call, "--repo1-path=%s", conf->directory);
    }
}

void backups_call_begin(struct backups_call *call, const struct conf_backup *conf)
{
    backups_call_init(call, BACKUP_PROGRAM);
    add_place(call, conf);
}

static void add_repository(struct backups_call *call, const struct conf_backup *conf)
{
    backups_call_add(call, "--repo=%" PRIu32, repos_number(conf));
}

void backups_call_hide(struct backups_call *call, uint32_t set, const char *scratch)
{
    for (uint32_t number = 1; number <= BACKUPS_REPOSITORIES; number++) {
        if ((set & REPOS_BIT(number)) != 0) {
            backups_call_add(call, "--reset-repo%" PRIu32 "-host", number);
            backups_call_add(call, "--repo%" PRIu32 "-type=posix", number);
            backups_call_add(call, "--repo%" PRIu32 "-path=%s/%" PRIu32, number, scratch, number);
        }
    }
}

/* Long work leaves the processors to the database. */
static void begin_long(struct backups_call *call, const struct conf_backup *conf)
{
    backups_call_init(call, "nice " BACKUP_PROGRAM);
    add_place(call, conf);
}

static void add_processes(struct backups_call *call, uint64_t count)
{
    if (count > 1) {
        backups_call_add(call, "--process-max=%" PRIu64, u64_min(count, PROCESSES_MAX));
    }
}

void backups_call_list(
    const struct backups_call *call, const char *argv[BACKUPS_CALL_WORDS_MAX + 1])
{
    const char *word = call->words;

    for (uint32_t i = 0; i < call->count; i++) {
        argv[i] = word;
        word += strlen(word) + 1;
    }
    argv[call->count] = NULL;
}

/* --- Calls that read --- */

void backups_call_info(struct backups_call *call, const struct conf_backup *conf)
{
    backups_call_begin(call, conf);
    add_repository(call, conf);
    backups_call_add_each(call, BACKUP_QUIET " --output=json info");
}

void backups_call_has_repository(
    struct backups_call *call, const struct conf_backup *conf, uint32_t number)
{
    backups_call_begin(call, conf);
    backups_call_add(call, "--repo=%" PRIu32, number);
    backups_call_add_each(call, "help backup repo-path");
}

void backups_call_names(
    struct backups_call *call, const struct conf_backup *conf, const char *folder)
{
    backups_call_begin(call, conf);
    add_repository(call, conf);
    backups_call_add_each(call, BACKUP_QUIET " repo-ls");
    backups_call_add(call, "%s", folder);
}

void backups_call_listing(
    struct backups_call *call, const struct conf_backup *conf, const struct backups *backups,
    const char *folder)
{
    if (folder == NULL) {
        begin_long(call, conf);
        backups_call_add(call, "--recurse");
    } else {
        backups_call_begin(call, conf);
    }
    add_repository(call, conf);
    backups_call_add_each(call, BACKUP_QUIET " --sort=asc --output=json repo-ls");
    if (folder == NULL || folder[0] == '\0') {
        backups_call_add(call, "archive/%s/%s", conf->stanza, backups->archive_id);
    } else {
        backups_call_add(call, "archive/%s/%s/%s", conf->stanza, backups->archive_id, folder);
    }
}

void backups_call_history(
    struct backups_call *call, const struct conf_backup *conf, const struct backups *backups,
    uint32_t timeline)
{
    backups_call_begin(call, conf);
    add_repository(call, conf);
    backups_call_add_each(call, BACKUP_QUIET " repo-get");
    backups_call_add(
        call, "archive/%s/%s/%08" PRIX32 ".history", conf->stanza, backups->archive_id, timeline);
}

void backups_call_manifest(
    struct backups_call *call, const struct conf_backup *conf, const char *label, bool is_copy)
{
    backups_call_begin(call, conf);
    add_repository(call, conf);
    backups_call_add_each(call, BACKUP_QUIET " repo-get");
    backups_call_add(
        call, "backup/%s/%s/backup.manifest%s", conf->stanza, label, is_copy ? ".copy" : "");
}

void backups_call_get_wal(
    struct backups_call *call, const struct conf_backup *conf, const char *data_dir,
    const char *name, const char *path)
{
    backups_call_begin(call, conf);
    backups_call_add(call, "--pg1-path=%s", data_dir);
    add_repository(call, conf);
    backups_call_add_each(call, BACKUP_QUIET " --no-archive-async archive-get");
    backups_call_add(call, "%s", name);
    backups_call_add(call, "%s", path);
}

/* Only the log names the damaged segments. */
void backups_call_verify(struct backups_call *call, const struct conf_backup *conf)
{
    begin_long(call, conf);
    backups_call_add_each(call, "--log-level-console=info --log-level-stderr=error");
    add_repository(call, conf);
    backups_call_add_each(call, "--output=text --verbose verify");
}

void backups_call_restore(
    struct backups_call *call, const struct conf_backup *conf, const struct backups_fetch *fetch)
{
    backups_call_begin(call, conf);
    backups_call_add(call, "--pg1-path=%s", fetch->data_dir);
    add_repository(call, conf);
    backups_call_add(call, "--set=%s", fetch->label);
    if (!fetch->is_oldest) {
        backups_call_add(call, "--spool-path=%s", fetch->spool_dir);
    }
    /* People wait for a restore, and its processes mostly wait for the disk. */
    add_processes(call, fetch->processors / 2 + 1);
    /* The user's file may have options for a restore in place. Without them pgBackRest writes only
     * into empty directories, and only into those that the call names. */
    backups_call_add_each(call, "--no-delta --no-link-all --reset-link-map");
    backups_call_add_each(call, "--reset-tablespace-map-all");
    if (fetch->database != 0) {
        backups_call_add(call, "--db-include=%" PRIu32, fetch->database);
    } else {
        backups_call_add(call, "--reset-db-include");
    }
    if (!fetch->excludes && !fetch->is_oldest) {
        backups_call_add(call, "--reset-db-exclude");
    }
    if (fetch->refuses_bad_pages) { /* The plan takes such a backup last, and warns. */
        backups_call_add(call, "--no-" BACKUPS_PAGE_ERROR);
    }
    backups_call_add_each(call, "--reset-recovery-option --target-timeline=current");
    backups_call_add_each(call, BACKUP_QUIET " restore");
}

/* This is the process that an asynchronous archive-get starts. Called directly, it stays our child,
 * and takes the segments of several timelines. */
void backups_call_get_batch(
    struct backups_call *call, const struct conf_backup *conf, const struct backups_fetch *fetch)
{
    backups_call_begin(call, conf);
    backups_call_add(call, "--pg1-path=%s", fetch->data_dir);
    backups_call_add(call, "--spool-path=%s", fetch->spool_dir);
    backups_call_add(call, "--lock-path=%s", fetch->spool_dir);
    add_repository(call, conf);
    add_processes(call, fetch->processors / 2 + 1);
    backups_call_add_each(call, BACKUP_QUIET " --log-level-file=off");
    backups_call_add_each(call, "--archive-async archive-get:async");
}

/* --- Calls that write --- */

static void begin_on_server(
    struct backups_call *call, const struct conf_backup *conf, const struct backups_server *server)
{
    begin_long(call, conf);
    backups_call_add(call, "--pg1-path=%s", server->data_dir);
    backups_call_add(call, "--pg1-port=%u", server->port);
    backups_call_add(call, "--pg1-user=%s", server->user);
    backups_call_add(call, "--pg1-database=%s", server->database);
    backups_call_add_each(call, BACKUP_QUIET);
}

void backups_call_stanza(
    struct backups_call *call, const struct conf_backup *conf, const struct backups_server *server,
    const char *command)
{
    begin_on_server(call, conf, server);
    backups_call_add(call, "%s", command);
}

static void create_offline(
    struct backups_call *call, uint32_t hidden, const char *data_dir, const char *scratch)
{
    backups_call_add(call, "--pg1-path=%s", data_dir);
    backups_call_hide(call, hidden, scratch);
    backups_call_add_each(call, BACKUP_QUIET " --log-level-file=off --no-online stanza-create");
}

void backups_call_mark(
    struct backups_call *call, const struct conf_backup *conf, const char *data_dir,
    const char *scratch)
{
    backups_call_begin(call, conf);
    backups_call_add(call, "--lock-path=%s", scratch);
    create_offline(call, REPOS_ALL & ~REPOS_BIT(1), data_dir, scratch);
}

void backups_call_further_stanza(
    struct backups_call *call, const struct conf_backup *conf, const char *data_dir,
    const char *scratch)
{
    backups_call_begin(call, conf);
    create_offline(call, REPOS_ALL & ~REPOS_BIT(conf->other_repo), data_dir, scratch);
}

void backups_call_stand_ins(
    struct backups_call *call, const char *stanza, const char *data_dir, const char *scratch)
{
    backups_call_begin(call, &(struct conf_backup){.stanza = stanza});
    backups_call_add(call, "--lock-path=%s", scratch);
    create_offline(call, REPOS_ALL, data_dir, scratch);
}

/* pgBackRest sends a file to each repository that works, and then names those that have failed.
 * One below /dev/null fails at once. */
void backups_call_push(
    struct backups_call *call, const struct conf_backup *conf, const char *data_dir,
    const char *name)
{
    backups_call_begin(call, conf);
    backups_call_add(call, "--pg1-path=%s", data_dir);
    backups_call_hide(call, REPOS_ALL & ~REPOS_BIT(repos_number(conf)), "/dev/null");
    backups_call_add_each(call, BACKUP_QUIET " --no-archive-async archive-push");
    backups_call_add(call, "pg_wal/%s", name);
}

static void add_note(struct backups_call *call, const char *key, const struct backups_note *note)
{
    if (note->wall_ms != 0) {
        backups_call_add(call, "--annotation=%s=%" PRIu64 "%s", key, note->wall_ms, note->words);
    }
}

static void add_notes(struct backups_call *call, const struct backups *backups)
{
    add_note(call, BACKUPS_VERIFIED, &backups->verified);
    add_note(call, BACKUPS_DAMAGE, &backups->damage);
}

static void add_annotations(struct backups_call *call, const struct backups_order *order)
{
    backups_call_add(call, "--annotation=" BACKUPS_CLUSTER "=%08" PRIx32, order->cluster);
    backups_call_add(call, "--annotation=" BACKUPS_NODE "=%s", order->node);
    if (order->notes != NULL) {
        add_notes(call, order->notes);
    }
    if (order->reason != NULL) {
        backups_call_add(call, "--annotation=" BACKUPS_REASON "=%s", order->reason);
    }
    if (order->tablespace_wall_ms != 0) {
        backups_call_add(
            call, "--annotation=" BACKUPS_TABLESPACE "=%" PRIu64, order->tablespace_wall_ms);
    }
}

/* Level 1 is up to twice as quick as the default of zstd, and still as small as that of gzip. */
static void add_speed(struct backups_call *call, const struct backups_order *order)
{
    if (order->program->lacks_process_max) {
        add_processes(call, order->processors / 2);
    }
    if (order->program->may_use_zstd) {
        backups_call_add_each(call, "--compress-type=zst --compress-level=1");
    }
}

void backups_call_backup(
    struct backups_call *call, const struct conf_backup *conf, const struct backups_order *order)
{
    begin_on_server(call, conf, &order->server);
    if (!order->expires) {
        backups_call_add(call, "--no-expire-auto");
    }
    if (order->program->annotates) {
        add_annotations(call, order);
    }
    if (conf->fast) {
        add_speed(call, order);
    }
    if (order->program->lacks_archive_timeout && !order->archiver_fails) {
        backups_call_add(call, "--archive-timeout=%d", ARCHIVE_TIMEOUT_SECONDS);
    }
    if (conf->keep != CONF_UNSET) {
        backups_call_add(call, "--repo1-retention-full=%" PRId64, conf->keep);
        backups_call_add(call, "--repo1-retention-full-type=count");
    } else if (conf->other_repo != 0 && !order->expires) {
        /* Otherwise pgBackRest warns that nothing expires in repo1, which the daemon sees to. */
        backups_call_add(call, "--repo1-retention-full=%u", KEEP_ALL);
    }
    add_repository(call, conf);
    backups_call_add_each(call, "--start-fast");
    backups_call_add(call, "--type=%s", order->is_full ? "full" : "diff");
    backups_call_add(call, "backup");
}

/* A broken backup may lack its manifest, and then takes no annotation. */
void backups_call_annotate(
    struct backups_call *call, const struct conf_backup *conf, const struct backups *backups)
{
    const struct backups_item *chosen = backups_oldest(backups);

    ASSERT(chosen != NULL);
    for (uint32_t i = 0; i < backups->count; i++) {
        if (backups->items[i].is_current && !backups->items[i].is_broken) {
            chosen = &backups->items[i];
        }
    }
    backups_call_begin(call, conf);
    backups_call_add(call, "--set=%s", chosen->label);
    add_notes(call, backups);
    add_repository(call, conf);
    backups_call_add_each(call, BACKUP_QUIET " annotate");
}

void backups_call_claim(
    struct backups_call *call, const struct conf_backup *conf, const struct backups_item *backup,
    uint32_t cluster)
{
    backups_call_begin(call, conf);
    backups_call_add(call, "--set=%s", backup->label);
    backups_call_add(call, "--annotation=" BACKUPS_CLUSTER "=%08" PRIx32, cluster);
    add_repository(call, conf);
    backups_call_add_each(call, BACKUP_QUIET " annotate");
}

void backups_call_expire(
    struct backups_call *call, const struct conf_backup *conf,
    const struct backups_program *program, const struct backups_expiry *expiry)
{
    begin_long(call, conf);
    ASSERT(conf->other_repo == 0);
    backups_call_add_each(call, BACKUP_QUIET " --repo=1 --repo1-retention-full-type=count");
    backups_call_add(
        call, "--repo1-retention-full=%" PRIu32, expiry->fulls == 0 ? KEEP_ALL : expiry->fulls);
    if (expiry->keeps_diffs) {
        backups_call_add(call, "--repo1-retention-diff=%u", KEEP_ALL);
    }
    if (expiry->wal_fulls != 0) {
        backups_call_add(call, "--repo1-retention-archive-type=full");
        backups_call_add(call, "--repo1-retention-archive=%" PRIu32, expiry->wal_fulls);
    }
    if (expiry->first != NULL) {
        backups_call_add(call, "--set=%s", expiry->first->label);
    }
    if (program->refuses_bad_pages) { /* `expiry` keeps the last sound backup, if there is one. */
        backups_call_add(call, "--no-" BACKUPS_PAGE_ERROR);
    }
    backups_call_add(call, "expire");
}
