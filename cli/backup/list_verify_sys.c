#include "cli/backup/job.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/pgbackrest/program.h"
#include "backup/pgbackrest/verify.h"
#include "base/amount.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "base/number.h"
#include "base/time.h"
#include "base/when.h"
#include "cli/kit/await.h"
#include "cli/kit/cluster.h"
#include "cli/kit/dirs_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/member.h"
#include "cli/output/outlook.h"
#include "cli/output/visible.h"
#include "conf/backup.h"

#define POLL_MS 500

enum status backup_check_owner(const struct backup_job *job, struct err *err)
{
    struct backups found;
    uint32_t cluster = 0;
    bool is_others;

    if (cluster_read_number(job->ctl, &cluster, err) != STATUS_OK ||
        repository_read(&job->repository, &found, err) != STATUS_OK) {
        return err->status;
    }
    is_others = backups_belong_to_other(&found, cluster);
    backups_free(&found);
    return is_others
               ? ERR(err, REFUSED,
                     "the backups in stanza %s were taken by another cluster with a copy of this "
                     "cluster's data; create a separate stanza for this cluster with `" CTL_NAME
                     " backup enable --stanza NAME`. If the other cluster is lost, the first "
                     "backup of this cluster takes over the stanza",
                     job->repository.backup.stanza)
               : STATUS_OK;
}

static void print_windows(const struct node *cluster)
{
    char lines[1024];
    struct text text;

    text_init(&text, lines, sizeof lines);
    outlook_add_windows(tree_child(cluster, "backup"), "", &text);
    (void)fputs(lines, stdout);
}

static uint64_t read_time(const struct node *node, const char *key)
{
    struct when when;
    uint64_t wall_ms = 0;

    return when_parse(member_field(node, key), &when) && when_to_wall_ms(&when, &wall_ms) ? wall_ms
                                                                                          : 0;
}

static void print_repository(const struct node *repository)
{
    const uint64_t last_wall_ms = read_time(repository, "last");
    char line[512];
    struct text text;

    text_init(&text, line, sizeof line);
    visible_add(&text, member_field(repository, "name"));
    text_add(&text, member_flag(repository, "encrypted") ? " (encrypted)" : " (not encrypted)");
    text_add(&text, member_flag(repository, "reachable") ? ": " : " cannot be read: ");
    if (last_wall_ms == 0) {
        text_add(&text, "no backup is known");
    } else {
        text_add(&text, "the last backup is ");
        amount_add_span(&text, time_since(clock_wall_ms(), last_wall_ms) / 1000 * 1000);
        text_add(&text, " old");
    }
    if (read_time(repository, "to") != 0) {
        text_add(&text, ", and you can restore from ");
        visible_add(&text, member_field(repository, "from"));
        text_add(&text, " to at least ");
        visible_add(&text, member_field(repository, "to"));
    }
    (void)printf("%s.\n", line);
}

int backup_show_windows(struct ctl *ctl)
{
    const struct node *several;
    struct node *cluster = NULL;
    struct err err;

    if (ctl_get(ctl, "/cluster", &cluster, NULL, &err) != STATUS_OK) {
        (void)printf("No daemon reported whether the archive has gaps: %s\n", err.text);
        return CTL_OK;
    }
    print_windows(cluster);
    several = tree_get(cluster, "backup.repositories");
    for (const struct node *at = several == NULL ? NULL : several->first; at != NULL;
         at = at->next) {
        print_repository(at);
    }
    return CTL_OK;
}

static void print_damage(const char *finder, const struct backups_note *note)
{
    char time[WHEN_SIZE];

    if (note->words[0] != '\0') {
        when_print(note->wall_ms / 1000 * 1000, 'T', time);
        (void)printf(
            "At %s, %s found these backups or segments damaged or missing:%s\n", time, finder,
            note->words);
    }
}

int backup_show_noted(const struct repository *repository)
{
    struct backups found;
    struct err err;

    if (repository_read(repository, &found, &err) != STATUS_OK) {
        (void)printf("Could not read whether the stanza is damaged: %s\n", err.text);
        return CTL_OK;
    }
    print_damage("a verification", &found.verified);
    print_damage("the primary", &found.damage);
    backups_free(&found);
    (void)printf("This list does not show gaps in the archive. `" CTL_NAME
                 " restore` checks for them.\n");
    return CTL_OK;
}

struct verification {
    struct backups_verify verify;
    const struct backups *found;
};

static void take_output(void *owner, const char *bytes, size_t count)
{
    struct verification *verification = owner;

    backups_verify_read(&verification->verify, verification->found, bytes, count);
}

/* Puts the result into `found`. */
static enum status read_all(
    const struct repository *repository, struct backups *found, struct err *err)
{
    struct verification verification = {.found = found};
    const struct repository_reader reader = {.take = take_output, .owner = &verification};
    struct backups_call call;
    struct backups afterwards;
    const char *why;

    if (backups_newest(found) == NULL) {
        return ERR(
            err, NOT_FOUND,
            "the stanza has no backup yet; take one with `" CTL_NAME " backup now`");
    }
    (void)printf("pgBackRest is reading every file in stanza %s.\n", repository->backup.stanza);
    backups_verify_begin(
        &verification.verify, found, u64_max(clock_wall_ms(), found->verified.wall_ms + 1000));
    backups_call_verify(&call, &repository->backup);
    if (repository_stream(repository, &call, &reader, err) != STATUS_OK ||
        repository_read(repository, &afterwards, err) != STATUS_OK) {
        return err->status;
    }
    why = backups_verify_end(&verification.verify, &afterwards);
    backups_free(&afterwards);
    found->verified = verification.verify.note;
    return why == NULL
               ? STATUS_OK
               : ERR(err, INVALID, "%s; run `" BACKUP_PROGRAM " verify` to see its output", why);
}

/* The daemon stores the result, because it knows when pgBackRest's lock is free. */
static enum status hand_over(
    const struct backup_job *job, const struct backups_note *note, struct err *err)
{
    const char *path = DIRS_PATH("%s/" BACKUPS_VERIFIED_FILE, job->node.postgresql.data_dir);
    char value[sizeof note->words + 32];

    text_print(
        value, sizeof value, "%08x %llu%s", (unsigned)backups_place(&job->repository.backup),
        (unsigned long long)note->wall_ms, note->words);
    return file_replace(path, value, strlen(value), 0600, err);
}

static bool has_taken(const struct node *backup, uint64_t wall_ms)
{
    return read_time(backup, "verified") >= wall_ms / 1000 * 1000;
}

/* The cluster tells only of the verifications of repo1. */
static int conclude_further(const struct conf_backup *backup, const struct backups_note *note)
{
    if (note->words[0] != '\0') {
        return ctl_error(
            "these backups and segments in repo%u are damaged:%s", (unsigned)backup->other_repo,
            note->words);
    }
    (void)printf(
        "Success: no file in repo%u is damaged. `" CTL_NAME
        " list` reports any gap in its archive.\n",
        (unsigned)backup->other_repo);
    return CTL_OK;
}

static int conclude(struct ctl *ctl, const struct backups_note *note)
{
    struct await await = await_begin(ctl, RUN_SHORT_MS, POLL_MS);
    struct node *cluster = NULL;
    const struct node *backup = NULL;
    struct err err;

    if (note->words[0] != '\0') {
        (void)printf("These backups and segments are damaged:%s\n", note->words);
    }
    while (backup == NULL || !has_taken(backup, note->wall_ms)) {
        await_tell(&await, "Waiting for the daemon to check the archive for gaps");
        if (!await_more(&await)) {
            return ctl_error("the daemon did not check the archive for gaps; `" CTL_NAME
                             " list` shows why");
        }
        if (ctl_get(ctl, "/cluster", &cluster, NULL, &err) != STATUS_OK) {
            return ctl_fail(&err);
        }
        backup = tree_child(cluster, "backup");
        if (member_flag(backup, "running")) {
            await_extend(&await);
        }
    }
    print_windows(cluster);
    if (note->words[0] != '\0' || member_flag(backup, "damaged")) {
        return ctl_error("files in the repository are damaged or missing; `" CTL_NAME
                         " list` shows whether you need to act");
    }
    (void)printf("Success: no file in the repository is damaged or missing.\n");
    return CTL_OK;
}

int backup_verify(const struct backup_job *job)
{
    struct backups found;
    struct err err;
    enum status status;
    uint32_t version = 0;

    if (repository_read_version(&job->repository, &version, &err) != STATUS_OK ||
        backup_check_owner(job, &err) != STATUS_OK ||
        repository_read(&job->repository, &found, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    status = version >= BACKUPS_VERSION_VERIFIES
                 ? read_all(&job->repository, &found, &err)
                 : ERR(&err, REFUSED, "this version of pgBackRest cannot verify backups; %s",
                       repository_advise_install(BACKUPS_VERSION_VERIFIES));
    backups_free(&found);
    if (status != STATUS_OK || hand_over(job, &found.verified, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return job->repository.backup.other_repo == 0
               ? conclude(job->ctl, &found.verified)
               : conclude_further(&job->repository.backup, &found.verified);
}

void backup_warn_of_copies(const struct backup_job *job, uint64_t since_wall_ms)
{
    char bytes[32];
    struct text oids;

    text_init(&oids, bytes, sizeof bytes);
    if (!server_list_new_databases(
            job->node.postgresql.data_dir, since_wall_ms, UINT64_MAX, &oids)) {
        (void)printf(
            "Warning: could not determine whether a database was copied during this backup\n");
    } else if (bytes[0] != '\0') {
        (void)printf(
            "Warning: a database was created or moved during this backup. Unless it was created "
            "with the strategy wal_log, the default since PostgreSQL 15, it may contain incorrect "
            "rows after a restore from this backup, so take another backup\n");
    }
}
