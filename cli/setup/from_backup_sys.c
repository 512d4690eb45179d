/*
 * `setup --from-backup`: the first data come from a repository of pgBackRest.
 */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/line.h"
#include "backup/pgbackrest/shell.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/number.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/pitr/consumers_sys.h"
#include "cli/pitr/fetch_sys.h"
#include "cli/pitr/repository/archive_sys.h"
#include "cli/pitr/timelines_sys.h"
#include "cli/prompt_sys.h"
#include "cli/provision/backup_access.h"
#include "cli/setup/from_backup_slots_sys.h"
#include "cli/setup/from_server.h"
#include "cli/setup/import_config_sys.h"
#include "cli/setup/import_needs_sys.h"
#include "cli/setup/setup.h"
#include "conf/backup.h"

#define MB          UINT64_C(1000000)
#define SPARE_BYTES (256 * MB) /* For the WAL of the replay. */
#define PORT        5432       /* It only names a socket in the data directory. */
#define SKEW_MS     60000      /* The clock of a repository may be behind that of the primary. */
#define TRIAL_DIR   PRODUCT_NAME "-check"

static int try_recovery(struct setup *job, const char *dir);

static int as_postgres(struct setup *job, int (*work)(void *job))
{
    struct recovery_plan *plan = &job->recovery.plan;
    const struct run run = {
        .work = work,
        .argument = job,
        .user = RUN_POSTGRES,
        .dir = "/",
        .outlives_signals = job->recovery.is_trial,
        .result = plan,
        .result_size = sizeof *plan};
    struct err err;
    int status;

    job->recovery.use = RECOVERY_ALONE;
    job->recovery.port = PORT;
    status = run_process(&run, &err);
    plan->label[sizeof plan->label - 1] = '\0';
    return status < 0 ? ctl_fail(&err) : status;
}

/* --- Before anything changes --- */

static int name_stanzas(const struct repository *repository, char *names)
{
    for (char *at = strchr(names, '\n'); at != NULL; at = strchr(at, '\n')) {
        *at = at[1] == '\0' ? '\0' : ' ';
    }
    return ctl_error(
        "the repository has no stanza \"%s\"%s%s", repository->backup.stanza,
        names[0] == '\0' ? " or any other stanza. Check its path, and that it is mounted"
                         : ". Specify one of these with --stanza: ",
        names);
}

/* True if the stanza `name` has the database of `ours` after an upgrade, or with later WAL. The
 * arrival counts too, because two sites that have lost each other number their timelines apart. */
static bool is_newer(
    const struct repository *repository, const struct backups *ours, const char *name)
{
    struct repository other = *repository;
    struct backups theirs;
    uint64_t our_ms = 0;
    uint64_t their_ms = 0;
    bool newer = false;
    struct err err;
    enum status status;

    other.backup.stanza = name;
    status = repository_read(&other, &theirs, &err);
    if (status == STATUS_OK) {
        const bool is_same = theirs.system_id == ours->system_id;
        const int order = is_same ? strcmp(theirs.archive_max, ours->archive_max) : 0;

        if (order < 0 &&
            (repository_find_last_wal(repository, ours, &our_ms, &err) != STATUS_OK ||
             repository_find_last_wal(&other, &theirs, &their_ms, &err) != STATUS_OK)) {
            status = err.status;
        }
        newer = order > 0 || their_ms > our_ms;
        for (size_t i = 0; i < BACKUPS_HISTORY_MAX && !is_same; i++) {
            newer = newer || theirs.former_ids[i] == ours->system_id;
        }
        backups_free(&theirs);
    }
    if (status != STATUS_OK) {
        (void)printf(
            "Warning: could not determine whether stanza %s is newer: %s\n", name, err.text);
    }
    return newer;
}

/* A promoted standby cluster looks like a copy for staging, so only the user can choose. */
static int check_stanza(const struct setup *job, const struct backups *ours)
{
    const struct repository repository = {.backup = job->recovery.backup};
    const char *own = repository.backup.stanza;
    struct text text = job->ctl->text;
    struct backups_call call;
    char *names = NULL;
    struct err err;
    int status;

    if (ours->has_stanza && (job->choice.stanza != NULL || job->source.is_recalled)) {
        return CTL_OK;
    }
    backups_call_names(&call, &repository.backup, "backup");
    if (repository_run(&repository, &call, &names, &err) != STATUS_OK) {
        repository_explain_denial(&repository, &err);
        return ctl_fail(&err);
    }
    status = ours->has_stanza ? CTL_OK : name_stanzas(&repository, names);
    text_init(&text, text.data, text.size);
    for (char *rest = names; status == CTL_OK && rest != NULL && *rest != '\0';) {
        const char *name = strsep(&rest, "\n");

        if (!text_equal(name, own) && backup_why_no_stanza(name) == NULL &&
            is_newer(&repository, ours, name)) {
            text_addf(&text, " %s", name);
        }
    }
    free(names);
    if (text.length == 0) {
        return status;
    }
    return ctl_error(
        "these stanzas have backups of the same PostgreSQL cluster as %s, with newer WAL:%s. Each "
        "may be a promoted standby cluster, or only a copy. Use --stanza to specify the one that "
        "was last in production, even if that is %s",
        own, text.data, own);
}

static int plan_recovery(void *argument)
{
    struct setup *job = argument;
    struct recovery *recovery = &job->recovery;
    const struct repository repository = {.backup = recovery->backup};
    struct backups backups;
    struct err err;
    int status;

    if (repository_check_program(&repository, 0, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (repository_read(&repository, &backups, &err) != STATUS_OK) {
        return ctl_error(
            "%s. In pgbackrest.conf, check the access keys if you use a bucket, and "
            "repo%u-cipher-type and repo%u-cipher-pass if the repository is encrypted",
            err.text, (unsigned)repos_number(&repository.backup),
            (unsigned)repos_number(&repository.backup));
    }
    status = check_stanza(job, &backups);
    backups_free(&backups);
    if (status != CTL_OK) {
        return status;
    }
    return recovery_plan(recovery, &err) == STATUS_OK &&
                   repository_check_program(&repository, recovery->plan.major, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

int from_backup_choose(struct setup *job)
{
    static char major[12];
    struct choice *choice = &job->choice;
    struct recovery *recovery = &job->recovery;
    struct place_user user;
    int64_t line = 0;
    struct err err;

    recovery->backup.stanza = choice->stanza != NULL ? choice->stanza : choice->scope;
    repos_choose(&recovery->backup, backup_access_directory(choice->from_backup));
    if (choice->is_lost == choice->is_copy) {
        return ctl_error("--from-backup requires either --lost, if this cluster replaces the old "
                         "one, or --copy, if the old one keeps running");
    }
    if (choice->is_lost && recovery->backup.other_repo != 0 &&
        (choice->backup == NULL || repos_read_name(choice->backup) != 0)) {
        return ctl_error(
            "--from-backup %s --lost also requires --backup, with the directory of the new local "
            "repository, or with the word pgbackrest.conf to use repo1 from that file",
            choice->from_backup);
    }
    if (choice->is_copy && text_equal(recovery->backup.stanza, choice->scope)) {
        return ctl_error("a copy needs its own name; specify both names, for example: --stanza ha "
                         "--cluster staging");
    }
    if (choice->timeline != NULL &&
        (!value_count(choice->timeline, &line) || line < 1 || line > UINT32_MAX)) {
        return ctl_error("--timeline %s: specify a positive integer", choice->timeline);
    }
    recovery->plan = (struct recovery_plan){.line = (uint32_t)line};
    if (place_find_user(&user, &err) != STATUS_OK ||
        backup_access_check_names(&recovery->backup, &err) != STATUS_OK ||
        recovery_read_target(
            choice->to != NULL ? choice->to : "latest", choice->force, &recovery->target, &err) !=
            STATUS_OK) {
        return ctl_fail(&err);
    }
    if (as_postgres(job, plan_recovery) != CTL_OK) {
        return CTL_FAILED;
    }
    text_print(major, sizeof major, "%" PRIu32, recovery->plan.major);
    if (choice->major != NULL && !text_equal(choice->major, major)) {
        return ctl_error(
            "--postgresql %s: the backup is from PostgreSQL %s. Set up with that version, and run "
            "`upgrade` later",
            choice->major, major);
    }
    choice->major = major;
    return CTL_OK;
}

/* Finds `dir` itself, or the nearest directory above it that exists. */
static void find_existing(const char *dir, char found[DIRS_PATH_SIZE])
{
    text_copy_cut(found, DIRS_PATH_SIZE, dir);
    while (!file_exists(found)) {
        char *slash = strrchr(found, '/');

        slash[slash == found] = '\0';
    }
}

static int refuse_second_trial(
    const struct setup *job, const char *trial, const struct fetch_tablespaces *tablespaces)
{
    struct text text = job->ctl->text;

    for (uint32_t i = 0; i < tablespaces->count; i++) {
        text_add(&text, "; find -H ");
        backup_add_quoted(&text, tablespaces->items[i].place);
        text_add(&text, " -mindepth 1 -maxdepth 1 -name 'PG_*' -empty -delete");
    }
    return ctl_error(
        "another --check is using \"%s\". If that command was killed, run as postgres: cd /; "
        "d='%s'; %s/pg_ctl stop -D \"$d\"; rm -rf \"$d\"/pg_tblspc/*/PG_* \"$d\"%.*s",
        trial, trial, job->recovery.programs, (int)text.length, text.data);
}

/* The repository does not tell the size of each tablespace, so all volumes count together. */
static int check_places(void *argument)
{
    static struct fetch_tablespaces tablespaces;
    const struct recovery *recovery = &((const struct setup *)argument)->recovery;
    const uint64_t needed_mb = (recovery->plan.bytes + SPARE_BYTES) / MB;
    char above[DIRS_PATH_SIZE];
    uint64_t free_mb;
    struct err err;

    find_existing(recovery->dir, above);
    free_mb = links_free_bytes(above) / MB;
    if (fetch_find_tablespaces(recovery, &tablespaces, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (file_exists(DIRS_PATH("%s/" TRIAL_DIR, above))) {
        return refuse_second_trial(argument, DIRS_PATH("%s/" TRIAL_DIR, above), &tablespaces);
    }
    for (uint32_t i = 0; i < tablespaces.count; i++) {
        const char *place = tablespaces.items[i].place;

        if (!file_is_writable(place) || !place_is_empty(place)) {
            return ctl_error(
                "the backup has a tablespace in \"%s\". On each node, make that an empty directory "
                "owned by postgres. Move any files in it aside, and do not delete them: they may "
                "belong to data that `setup --undo` kept",
                place);
        }
        free_mb += links_share_volume(place, above) ? 0 : links_free_bytes(place) / MB;
    }
    if (free_mb >= needed_mb) {
        return CTL_OK;
    }
    return ctl_error(
        "the backup needs %" PRIu64 " MB, but \"%s\" has only %" PRIu64
        " MB free; free up disk space, or specify another directory with --data-dir",
        needed_mb, recovery->dir, free_mb);
}

bool from_backup_keeps_stanza(const struct setup *job)
{
    const struct choice *choice = &job->choice;

    return choice->is_lost &&
           (choice->backup == NULL || text_equal(choice->backup, choice->from_backup));
}

/* The new cluster archives to each repository of pgbackrest.conf, under its own name. */
static bool takes_stanza_over(const struct setup *job)
{
    const struct conf_backup *backup = &job->recovery.backup;

    return from_backup_keeps_stanza(job) ||
           (backup->other_repo != 0 && text_equal(backup->stanza, job->choice.scope));
}

/* The recovery would notice a time after the last WAL only at its end, which may take hours. */
static enum status check_last_wal(
    const struct setup *job, const struct repository *repository, struct err *err)
{
    const bool doubts_time = job->recovery.target.kind == BACKUPS_TO_TIME && !job->choice.force;
    struct backups backups;
    uint64_t last_ms = 0;
    char time[WHEN_SIZE];
    enum status status;

    if (!doubts_time && !takes_stanza_over(job)) {
        return STATUS_OK;
    }
    if (repository_read(repository, &backups, err) != STATUS_OK) {
        return err->status;
    }
    status = repository_find_last_wal(repository, &backups, &last_ms, err);
    backups_free(&backups);
    when_print(last_ms - last_ms % 1000, ' ', time);
    if (status == STATUS_OK && doubts_time && job->recovery.target.wall_ms > last_ms + SKEW_MS) {
        return ERR(
            err, NOT_FOUND,
            "the archive does not reach that time: its last WAL arrived at %s. Specify --to latest "
            "or an earlier time. If the repository's clock is wrong, add --force",
            time);
    }
    if (!takes_stanza_over(job)) {
        return STATUS_OK; /* recovery_plan() has judged an archive that cannot be listed. */
    }
    if (status == STATUS_OK) {
        (void)printf(
            "WAL last arrived in stanza %s at %s. The new cluster takes over this stanza, so no "
            "node of the old cluster may ever run again. The new cluster uses the configuration in "
            "the backup, so repeat any later changes, such as to pg_hba.\n",
            repository->backup.stanza, time);
    }
    return status;
}

static bool is_confirmed(const struct setup *job)
{
    return job->choice.force || job->source.is_recalled ||
           prompt_confirm("Is the old cluster permanently lost?");
}

int from_backup_check(struct setup *job)
{
    struct recovery *recovery = &job->recovery;
    const struct repository repository = {.backup = recovery->backup};
    char above[DIRS_PATH_SIZE];
    struct err err;

    recovery->programs = job->plan.bin_dir;
    recovery->user = job->plan.superuser;
    if (job->source.is_recalled) {
        if (text_equal(recovery->dir, job->plan.data_dir)) {
            return CTL_OK;
        }
        return ctl_error(
            "an earlier run put data into \"%s\"; specify that directory with --data-dir, or run: "
            "sudo " CTL_NAME " setup --undo",
            recovery->dir);
    }
    if (job->plan.data_dir[0] != '/' ||
        !text_copy(recovery->dir, sizeof recovery->dir, job->plan.data_dir)) {
        return ctl_error(
            "--data-dir: specify an absolute path shorter than %d bytes", DIRS_PATH_SIZE);
    }
    if ((from_backup_keeps_stanza(job) &&
         (repository_check_directory(&repository, &err) != STATUS_OK ||
          repository_check_options(&repository, &err) != STATUS_OK)) ||
        check_last_wal(job, &repository, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    find_existing(recovery->dir, above);
    if (as_postgres(job, check_places) != CTL_OK) {
        return CTL_FAILED;
    }
    from_backup_announce_port(job);
    if (job->choice.is_copy) {
        (void)printf(
            "The copy has the pg_hba of the backup. If the old cluster has rejected a role "
            "since then, repeat that with `admit --reject`.\n");
    }
    if (job->choice.checks) {
        return try_recovery(job, DIRS_PATH("%s/" TRIAL_DIR, above));
    }
    return from_backup_keeps_stanza(job) || !takes_stanza_over(job) || is_confirmed(job)
               ? CTL_OK
               : CTL_FAILED;
}

int from_backup_take_stanza(struct setup *job)
{
    struct tree *tree = &job->ctl->tree;
    struct err err;

    if (!is_confirmed(job)) {
        return CTL_FAILED;
    }
    tree_put_path(
        tree, job->root, "bootstrap.dcs." BACKUP_SECTION,
        backup_access_section(tree, &job->recovery.backup));
    return backup_access_other(job->ctl, job->root, tree_get(job->root, "bootstrap.dcs"), &err) ==
                   STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

/* --- The data --- */

/* Prints the first column of each row. */
static enum status run_sql(
    const struct recovery *recovery, const char *database, const char *sql, struct err *err)
{
    struct query *query = NULL;
    const enum status status = recovery_ask(recovery, database, sql, &query, err);

    for (uint32_t row = 0; status == STATUS_OK && row < query_row_count(query); row++) {
        (void)printf("%s\n", query_value(query, row, 0));
    }
    query_close(query);
    return status;
}

/* A copy also forgets the slot of each subscription, which DROP SUBSCRIPTION would take from the
 * old cluster. */
static enum status change_catalog(const struct setup *job, struct err *err)
{
    static const char end_subscriptions[] =
        "UPDATE pg_subscription SET subenabled = false, subslotname = NULL RETURNING"
        " format('The subscription %s is off. To turn it on, make a slot for it, and run ALTER "
        "SUBSCRIPTION with SET (slot_name = ...), and then with ENABLE.', to_json(subname))";
    static const char lock_old_roles[] =
        "UPDATE pg_authid SET rolpassword = NULL WHERE rolpassword IS NOT NULL"
        " AND rolname IN ('" SERVER_SUPERUSER "', '" SERVER_REPLICATOR "')"
        " AND rolname <> SESSION_USER AND shobj_description(oid, 'pg_authid') = " SERVER_ROLE_MARK
        " RETURNING format('The role %s of the old cluster has no password any more.', rolname)";
    struct text sql = job->ctl->text;

    text_add(
        &sql, "SET password_encryption = 'scram-sha-256';"
              " DO 'BEGIN CREATE ROLE replicator; EXCEPTION WHEN duplicate_object THEN END';"
              " ALTER ROLE replicator LOGIN REPLICATION VALID UNTIL 'infinity' PASSWORD ");
    sql_add_literal(&sql, job->plan.replication_password);
    text_add(&sql, "; ALTER ROLE SESSION_USER VALID UNTIL 'infinity' PASSWORD ");
    sql_add_literal(&sql, job->plan.superuser_password);
    if (recovery_run_secret(&job->recovery, "postgres", sql.data, err) != STATUS_OK ||
        (job->choice.is_copy &&
         run_sql(&job->recovery, "postgres", end_subscriptions, err) != STATUS_OK) ||
        (job->choice.is_lost &&
         consumers_disable_subscriptions(&job->recovery, "postgres", "", err) != STATUS_OK)) {
        return err->status;
    }
    return run_sql(&job->recovery, "postgres", lock_old_roles, err);
}

/* By this comment nothing expires for a week, and a later restore finds the old cluster's times. */
static enum status note_left(const struct setup *job, struct err *err)
{
    const struct recovery *recovery = &job->recovery;
    const uint32_t left =
        recovery->plan.timeline != 0 ? recovery->plan.timeline : recovery->plan.line;
    struct text text = job->ctl->text;
    struct controldata control;
    char path[LINKS_FILE_SIZE];
    char *history = NULL;

    if (server_read_control(recovery->programs, recovery->dir, &control, err) != STATUS_OK ||
        timelines_read(recovery->dir, control.timeline, &history, err) != STATUS_OK) {
        return err->status;
    }
    text_add(&text, history);
    free(history);
    history = NULL;
    text_print(path, sizeof path, "%08" PRIX32 ".history", left);
    if (left > 1 && fetch_wal(recovery, recovery->dir, path, &history, NULL, err) != STATUS_OK &&
        err->status != STATUS_NOT_FOUND) {
        return err->status;
    }
    line_add_left(
        &text, history != NULL ? history : "", (struct backups_left){left, clock_wall_ms(), 0});
    free(history);
    timelines_path(recovery->dir, control.timeline, path);
    return file_replace(path, text.data, text.length, 0600, err);
}

static int discard(void *argument)
{
    const struct recovery *recovery = &((const struct setup *)argument)->recovery;
    struct err err;

    return place_is_empty(recovery->dir) || recovery_discard(recovery, &err) == STATUS_OK
               ? CTL_OK
               : ctl_fail(&err);
}

static enum status remove_if_unused(
    const char *path, const char *name, void *context, struct err *err)
{
    (void)context;
    return strncmp(name, "PG_", 3) != 0 || rmdir(path) == 0 || errno == ENOTEMPTY
               ? STATUS_OK
               : ERR(err, IO, "could not remove \"%s\": %s", path, strerror(errno));
}

/* pgBackRest makes the folder of a tablespace before any link leads there. If that empty folder
 * stayed, the next run would refuse its place. */
static int discard_for_good(void *argument)
{
    static struct fetch_tablespaces tablespaces;
    struct err err;
    enum status status;

    if (discard(argument) != CTL_OK) {
        return CTL_FAILED;
    }
    status = fetch_find_tablespaces(&((struct setup *)argument)->recovery, &tablespaces, &err);
    for (uint32_t i = 0; status == STATUS_OK && i < tablespaces.count; i++) {
        status = dirs_each(tablespaces.items[i].place, remove_if_unused, NULL, &err);
    }
    if (status != STATUS_OK) {
        (void)printf("Warning: an empty directory may remain in a tablespace: %s\n", err.text);
    }
    return CTL_OK;
}

static unsigned list_facts(const struct choice *choice)
{
    unsigned facts = IMPORT_OF_BACKUP;

    if (choice->is_copy) {
        facts |= IMPORT_IS_COPY;
    }
    if (choice->is_lost || choice->backup != NULL) {
        facts |= IMPORT_GETS_BACKUPS;
    }
    return facts;
}

static int explain_failure(const struct recovery *recovery, const struct err *err)
{
    const char *refusal = strstr(err->text, "FATAL:  ");

    if (refusal == NULL) {
        return ctl_fail(err);
    }
    return ctl_error(
        "this machine needs the same locales as the old machines. If their superuser was not %s, "
        "specify --superuser. PostgreSQL reports: %s",
        recovery->user, refusal);
}

static int fetch(void *argument)
{
    static struct lost_slots slots;
    struct setup *job = argument;
    const bool is_lost = job->choice.is_lost;
    struct recovery *recovery = &job->recovery;
    struct imported imported = {
        .ctl = job->ctl, .recovery = recovery, .facts = list_facts(&job->choice)};
    bool lacks = false;
    struct err err;

    if (discard(job) != CTL_OK) {
        return CTL_FAILED;
    }
    if (recovery_run(recovery, &err) != STATUS_OK || change_catalog(job, &err) != STATUS_OK ||
        import_check_databases(recovery, &lacks, &err) != STATUS_OK ||
        import_ask_locale(recovery, imported.locale, &err) != STATUS_OK ||
        (is_lost && lost_slots_ask(recovery, &slots, &err) != STATUS_OK) ||
        recovery_end(recovery, &err) != STATUS_OK ||
        (takes_stanza_over(job) && note_left(job, &err) != STATUS_OK) ||
        import_take(&imported, &err) != STATUS_OK ||
        (is_lost && lost_slots_block(job->ctl, recovery, &slots, &err) != STATUS_OK)) {
        return explain_failure(recovery, &err);
    }
    import_check_parameters(recovery, &lacks);
    if (lacks && recovery->is_trial) {
        return ctl_error(
            "this machine is missing what the warnings above list; install that first");
    }
    return CTL_OK;
}

/* pgBackRest cannot fetch only the catalogues, and the WAL may change them. */
static int try_recovery(struct setup *job, const char *dir)
{
    struct place_user user;
    struct err err;
    int status;

    if (!text_copy(job->recovery.dir, sizeof job->recovery.dir, dir)) {
        return ctl_error("--data-dir: specify a shorter path");
    }
    (void)printf("The quick checks passed. A trial recovery now checks the target time, extensions "
                 "and locales.\n"
                 "It takes as long as the real recovery, and its data are then removed. Press "
                 "Ctrl-C to cancel.\n");
    if (place_find_user(&user, &err) != STATUS_OK ||
        place_make_dirs(dir, &user, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    (void)signal(SIGPIPE, SIG_IGN); /* The trial is removed even if nobody reads the output. */
    job->plan.data_dir = job->recovery.dir;
    job->recovery.is_trial = true;
    status = as_postgres(job, fetch);
    if (status == CTL_OK) {
        status = source_try_settings(job);
    }
    if (as_postgres(job, discard_for_good) != CTL_OK || rmdir(dir) != 0) {
        return ctl_error("could not remove \"%s\"; remove it manually", dir);
    }
    return status;
}

int from_backup_fetch(void *argument)
{
    struct setup *job = argument;

    /* The question may have waited for a long time, and only our own files may be discarded. */
    if (!job->source.is_recalled && !place_is_empty(job->recovery.dir)) {
        (void)ctl_error("\"%s\" is no longer empty; choose another --data-dir", job->recovery.dir);
        return OPERATION_ENDED;
    }
    return as_postgres(job, fetch);
}

int from_backup_discard(void *argument)
{
    return as_postgres(argument, discard_for_good);
}
