/*
 * A data directory made from another server's: emptied, then filled by the methods of the
 * settings, one after the other until one succeeds.
 *
 * From the moment it is emptied until its record is written it is marked as partial, so that a
 * daemon that comes back does not take half a copy for a database.
 *
 * No table is given up for a source that lacks its tablespace, and each copy is verified.
 *
 * The old files are kept until then, and come back if it fails (files_old_sys.c). If they cannot be
 * kept, they go only if they are of no use, if an operator has asked for the clone, or if the
 * cluster has copies to spare. The files of this node survive in any case (files_own_sys.c).
 *
 * If no server runs that could be copied, the action has no upstream. Then only methods that need
 * none have a turn: they restore a backup. It is recovered as far as the archive goes, and stays a
 * standby.
 */

#include "pgctl/local/action/clone_uv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/path.h"
#include "base/text.h"
#include "base/time.h"
#include "base/words.h"
#include "conf/method.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_dir_sys.h"
#include "pgctl/datadir/files_old_sys.h"
#include "pgctl/datadir/files_own_sys.h"
#include "pgctl/datadir/files_places_sys.h"
#include "pgctl/datadir/files_rewound_sys.h"
#include "pgctl/datadir/files_verify_sys.h"
#include "pgctl/datadir/files_volume_sys.h"
#include "pgctl/datadir/files_work_sys.h"
#include "pgctl/datadir/hba_inherit_sys.h"
#include "pgctl/local/action/lost_uv.h"
#include "pgctl/local/action/method_uv.h"
#include "pgctl/local/action/recover_uv.h"
#include "pgctl/local/action/wal_compare_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/integrity/wrong_rows_uv.h"
#include "pgctl/local/scan/look_uv.h"
#include "pgctl/local/scan/measure_uv.h"
#include "pgctl/local/service/check_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/hosts_uv.h"
#include "pgctl/local/slots/replica_slots_uv.h"
#include "pgctl/record.h"

#define BASEBACKUP_TRIES 2
#define RETRY_MS         1000
#define ROOM_EVERY_MS    5000
#define MEGABYTE         (UINT64_C(1) << 20)

enum old_files {
    OLD_IN_PLACE, /* No method has had its turn yet. */
    OLD_KEPT,
    OLD_GONE,
};

enum restoring {
    RESTORING_NOTHING,
    RESTORING_FILES,
    RESTORING_LOOK, /* The facts do not tell of the old files yet. */
};

/* While a job runs, the loop touches only `has_to_restore`, `restoring` and `is_cancelled`. */
struct clone {
    /* Of the running action. */
    enum old_files old;
    bool may_discard; /* The old files may go if they cannot be kept. */
    bool is_custom;   /* The method whose turn it is runs a command of the settings. */
    bool is_reinit;
    bool is_remote;
    bool has_run_method;
    uint32_t source_major;
    uint64_t source_lacks; /* As pg_facts.lacked_tablespaces. */
    bool has_to_restore;   /* It may have moved files, and has not succeeded. */
    enum restoring restoring;
    bool is_inside; /* `reinit` keeps the old files in their own folder, as at a mount point. */
    atomic_bool is_cancelled;
    struct files_room had;  /* Before the copy began. */
    char damaged_file[128]; /* The first one of the source with a wrong checksum; "": none. */

    /* Why the last one could not keep the old files; 0 bytes: room was not the cause. */
    struct files_room needed;
    uint64_t looked_ms; /* When clone_watch() last looked; TIME_NEVER: it looks now. */
};

static void next_method(struct local *local);

static bool has_source(const struct local *local)
{
    const struct pg_upstream *upstream = &local->action.upstream;

    return upstream->node != 0 || (upstream->remote && remote_has_server(local));
}

/* --- 4. The record, the files, the mark taken away. --- */

struct look_args {
    struct files_look look;
};

static enum status work_look(struct job *job, struct err *err)
{
    struct look_args *args = job_args(job, sizeof *args);

    (void)err;
    files_look_at(&job->files, &args->look);
    return STATUS_OK;
}

static enum status check_valid(const struct files_look *look, struct err *err)
{
    return look->data == PG_DATA_VALID
               ? STATUS_OK
               : ERR(err, CORRUPT,
                     "the new data directory is %s, although the program that created it reported "
                     "success: check that program and its options",
                     pg_data_name(look->data));
}

static void after_last_look(struct local *local, struct job *job)
{
    struct look_args *args = job_args(job, sizeof *args);
    struct err err;

    watch_look_done(local, &args->look);
    if (check_valid(&args->look, &err) != STATUS_OK) {
        local_fail(local, "%s", err.text);
        return;
    }
    local->up.control_mtime_ns = args->look.control_mtime_ns;
    local->awaits.measured = local_ok;
    measure_start(local);
}

/* The files are others now. What the old ones said would end the daemon, for example the system
 * identifier of a new cluster that was not finished. And a backup may come without WAL. */
static void forget_files(struct local *local)
{
    if (local->went_back) {
        check_forget(local); /* The files may have been why it did not start. */
    }
    local->control_known = false;
    local->facts.system_identifier = 0;
    local->facts.control_end = local->facts.wal_end = (struct pg_position){0};
}

/* The action's last step: what the directory is now goes into the facts before the result. */
void action_end_with_look(struct local *local)
{
    forget_files(local);
    job_submit_action(job_new(local, work_look, after_last_look));
}

struct finish_args {
    struct files_look look;
    struct pg_position record_at;
    bool is_foreign; /* The source of a copy is of another cluster. */
    bool is_base_backup;
    uint64_t source_lacks;
    bool is_all_there_is; /* Neither a source nor old files could have what the copy lacks. */
};

/* What came from the archive is of the epochs whose WAL it has, up to the one that served last. */
static void note_archive(struct job *job, const struct pg_record *archive)
{
    struct finish_args *args = job_args(job, sizeof *args);

    job->record.marker_epoch = record_epoch_at(&args->look.record, args->record_at);
    job->record.follow_epoch = archive->follow_epoch;
    job->record.follow_timeline = archive->follow_timeline;
    job->record.follow_lsn = archive->follow_lsn;
    job->record.marker_epoch = record_epoch_at(&job->record, args->record_at);
}

/* The cluster may have been begun anew since this backup, and have counted its epochs from 1 again.
 * Then the backup knows more of them than there have been, or lacks the WAL of the newest one. */
static bool is_of_another_life(struct job *job, const struct pg_record *archive)
{
    struct finish_args *args = job_args(job, sizeof *args);
    const uint64_t epoch = args->look.record.marker_epoch;
    const bool has_newest = args->record_at.timeline == archive->follow_timeline &&
                            args->record_at.lsn >= archive->follow_lsn;

    return !archive->restored && archive->follow_epoch != 0 &&
           (epoch > archive->follow_epoch || (epoch == archive->follow_epoch && !has_newest));
}

static enum status replace_old(const struct files *files, struct files_look *look, struct err *err)
{
    enum status status = files_clear_partial(files, err);

    files_look_at(files, look);
    status = status != STATUS_OK ? status : check_valid(look, err);
    status = status != STATUS_OK ? status : files_drop_old(files, err);
    return status != STATUS_OK ? status : files_return_own(files, err);
}

static bool gets_own_hba_back(const struct files *files)
{
    return text_equal(files->config_dir, files->data_dir) && files_own_has(files, "pg_hba.conf");
}

/* Call it before the copies of the source replace missing files. */
static bool gets_sources_hba(const struct files *files)
{
    char path[FILES_PATH_SIZE + 16];

    path_print(path, sizeof path, "%s/pg_hba.conf", files->config_dir);
    return text_equal(files->config_dir, files->data_dir) || !file_exists(path);
}

static enum status work_finish(struct job *job, struct err *err)
{
    struct finish_args *args = job_args(job, sizeof *args);
    const struct pg_record archive = job->record;
    struct files_settings first = job->settings;
    enum status status = files_check_mount(&job->files, job->mount_id, err);

    if (args->is_foreign && gets_sources_hba(&job->files)) {
        first.hba_edit = NULL; /* The edits of another cluster must admit nobody here. */
    }
    if (status == STATUS_OK) {
        status = files_settle(&job->files, err);
    }
    if (status == STATUS_OK && !args->is_all_there_is) {
        status = files_verify_copy(&job->files, args->is_base_backup, args->source_lacks, err);
    }
    if (status == STATUS_OK) {
        status = files_sync(&job->files, err);
    }
    if (status == STATUS_OK) {
        /* Lines of the settings come into the file anyway. */
        status =
            files_restore_backups(&job->files, job->settings.hba == NULL ? job->text : NULL, err);
    }
    if (status == STATUS_OK && args->is_foreign && job->settings.own_hba &&
        !gets_own_hba_back(&job->files)) {
        status = files_inherit_access(&job->files, job->memory, err);
    }
    /* The copy of the source's record says what its WAL contains; the directory is a new one. */
    files_look_at(&job->files, &args->look);
    job->record = args->look.record;
    if (args->is_foreign || is_of_another_life(job, &archive)) {
        job->record = (struct pg_record){.data_dir_id = 0}; /* Its epochs are of another cluster. */
    } else if (archive.restored) {
        note_archive(job, &archive);
    }
    job->record.restored = archive.restored && !args->is_foreign;
    job->record.data_dir_id = clock_random_u64();
    job->record.partial = false;
    job->record.free_epoch = 0;
    if (status == STATUS_OK) {
        status = files_clean_copied(&job->files, err);
    }
    if (status == STATUS_OK) {
        status = files_write_settings(&job->files, &first, err);
    }
    if (status == STATUS_OK) {
        status = files_write_record(&job->files, &job->record, err);
    }
    if (status == STATUS_OK) {
        status = replace_old(&job->files, &args->look, err);
    }
    return status == STATUS_OK ? files_write_settings(&job->files, &job->settings, err) : status;
}

static void after_finish(struct local *local, struct job *job)
{
    local->clone->has_to_restore = false;
    local->clone->needed.bytes = 0;
    local->facts.no_rewind_epoch = 0;
    doubt_rule_out_snapshot(local);
    log_info(
        "data directory has a new identity, %016" PRIx64 ", with the WAL of epoch %" PRIu64,
        job->record.data_dir_id, job->record.marker_epoch);
    action_end_with_look(local);
}

static void finish_clone(struct local *local)
{
    struct job *job;
    struct finish_args *args;
    const bool is_at_stake = local->clone->old == OLD_KEPT && !local->clone->is_reinit;

    local_cut_off(local);
    job = local_conf_job(local, after_finish);
    args = job_args(job, sizeof *args);
    job->work = work_finish;
    job->text = strdup(local->conf->postgresql.replication.username);
    ASSERT(job->text != NULL);
    args->is_foreign = local->action.upstream.remote;
    if (args->is_foreign) {
        job->memory = hba_heir_new(local->conf);
    }
    args->is_base_backup = !local->clone->is_custom;
    args->source_lacks = local->clone->source_lacks;
    if (args->source_lacks == 0 && args->is_base_backup && !is_at_stake) {
        args->source_lacks =
            UINT64_MAX; /* The source has not said it, and no files are at stake. */
    }
    args->is_all_there_is = !has_source(local) && !is_at_stake;
    if (local->next_method != 0) { /* It was made by a method that may bring a backup. */
        job->mount_id = 0;         /* It may have mounted a snapshot. */
        args->record_at =
            local->facts.wal_end.lsn != 0 ? local->facts.wal_end : local->facts.control_end;
        job->record.restored = !has_source(local);
        job->record.follow_epoch = local->action.upstream.epoch;
        job->record.follow_timeline = local->action.upstream.timeline;
        job->record.follow_lsn = local->action.upstream.marker_lsn;
    }
    job->settings.keep_signal = false;
    job->settings.signal = FILES_SIGNAL_STANDBY;
    job_submit_action(job);
}

/* --- 3b. What a method of the settings has brought. --- */

static void try_next_method(struct local *local, const char *why);

/* A wrong directory would end the daemon, and one that needs more WAL would wait for ever. */
static void judge_backup(struct local *local)
{
    const uint64_t expected = local->action.system_identifier;
    char why[PG_TEXT_SIZE - 40];

    if (expected != 0 && local->control.system_identifier != expected) {
        (void)snprintf(
            why, sizeof why,
            "the backup has system identifier %" PRIu64 ", but the cluster has %" PRIu64,
            local->control.system_identifier, expected);
        try_next_method(local, why);
    } else if (!has_source(local) && local->control.backup_start_lsn != 0) {
        try_next_method(local, "the backup needs WAL that the archive does not have");
    } else {
        finish_clone(local);
    }
}

struct settle_args {
    struct files_look look;
};

static enum status work_settle(struct job *job, struct err *err)
{
    struct settle_args *args = job_args(job, sizeof *args);
    const enum status status = files_settle(&job->files, err);

    files_look_at(&job->files, &args->look);
    return status;
}

static void look_at_backup(struct local *local, struct job *done)
{
    struct settle_args *args = job_args(done, sizeof *args);

    local_set_version(local, args->look.version);
    forget_files(local);
    if (has_source(local)) {
        local->awaits.measured = judge_backup;
        measure_start(local);
    } else {
        recover_all(local, args->look.restores_wal, judge_backup);
    }
}

/* --- 3. The methods. --- */

/* NULL: only basebackup. */
static const struct node *methods(const struct local *local)
{
    const struct node *remote = local->dynamic.standby_cluster.create_replica_methods;

    if (local->action.upstream.remote && remote != NULL) {
        return remote;
    }
    return local->action.basebackup_only ? NULL : method_list(&local->pg);
}

static bool has_turn(const struct local *local, const char *name)
{
    return name != NULL && (has_source(local) || method_needs_no_primary(&local->pg, name));
}

/* The method whose turn it is; NULL after the last one. */
static const char *method_at(const struct local *local, uint32_t attempt)
{
    const struct node *list = methods(local);
    uint32_t at = 0;

    if (list == NULL) {
        return attempt < BASEBACKUP_TRIES && has_source(local) ? "basebackup" : NULL;
    }
    for (const struct node *node = list->first; node != NULL; node = node->next) {
        const char *name = node_text(node);
        const uint32_t tries =
            name != NULL && text_equal(name, "basebackup") ? BASEBACKUP_TRIES : 1;

        if (!has_turn(local, name)) {
            continue;
        }
        if (attempt < at + tries) {
            return name;
        }
        at += tries;
    }
    return NULL;
}

/*
 * A backup may be too old to follow the primary, and then the node is cloned again. The same method
 * would bring the same backup, so the next one has its turn.
 */
static uint32_t first_attempt(const struct local *local)
{
    const bool has_next = methods(local) != NULL && method_at(local, local->next_method) != NULL;

    return has_next ? local->next_method : 0;
}

static void wipe_again(struct local *local);

static void try_next_method(struct local *local, const char *why)
{
    const char *damaged = local->clone->damaged_file;
    const char *method = method_at(local, ++local->attempt);

    while (damaged[0] != '\0' && method != NULL && text_equal(method, "basebackup")) {
        method = method_at(local, ++local->attempt); /* It would meet the same page. */
    }
    /* A further method of `reinit` might need the place of the only sound files. */
    if (damaged[0] != '\0' &&
        (method == NULL ||
         (local->clone->is_reinit && local->clone->old == OLD_KEPT && local->clone->is_inside))) {
        log_warning("clone failed: %s", why);
        local_finish(local, PG_RESULT_DAMAGED, (struct pg_position){0}, "%s", damaged);
        return;
    }
    if (method == NULL) {
        local_fail(local, "clone failed: %s", why);
        return;
    }
    log_warning("clone failed, trying again: %s", why);
    step_poll(local, RETRY_MS, wipe_again);
}

static void refuse(struct local *local)
{
    local_finish(
        local, PG_RESULT_REFUSED, (struct pg_position){0}, "%s", local->facts.why_not_kept);
}

static void refuse_for_room(struct local *local)
{
    const struct files_room *needed = &local->clone->needed;

    text_print(
        local->facts.why_not_kept, sizeof local->facts.why_not_kept,
        "not enough disk space to clone while keeping the old data: run `" WORDS_REINIT
        "`, or make sure that %" PRIu64 " MB are free in %s",
        needed->bytes / MEGABYTE + 1, needed->dir);
    refuse(local);
}

/* The source is larger than the old files. The next try would fill the disk again. */
static void note_full_disk(struct local *local)
{
    struct clone *clone = local->clone;

    clone->needed = clone->had;
    clone->needed.bytes += clone->had.bytes / 4 + MEGABYTE;
    if (clone->is_reinit) {
        wipe_again(local); /* This time the old files go. */
    } else {
        refuse_for_room(local);
    }
}

static bool has_filled_disk(const struct local *local, const struct run_result *result)
{
    return local->clone->old == OLD_KEPT && !clone_meets_damage(local) &&
           (strstr(result->errors, "No space left on device") != NULL ||
            strstr(result->errors, "Disk quota exceeded") != NULL);
}

static enum status work_check_copy(struct job *job, struct err *err)
{
    return files_check_new_copy(&job->files, err);
}

/* The last try counts in any case. Otherwise a source that creates databases all day would never
 * get a replica, although their template most often stays as it is. file_copy_uv.c then warns. */
static void after_check_copy(struct local *local, struct job *job)
{
    const char *next = method_at(local, local->attempt + 1);

    if (job->status == STATUS_REFUSED && next != NULL && text_equal(next, "basebackup")) {
        try_next_method(local, job->err.text);
        return;
    }
    if (job->status != STATUS_OK) {
        log_warning("keeping this clone anyway: %s", job->err.text);
    }
    finish_clone(local);
}

static void after_method(struct local *local, const struct run_result *result)
{
    const char *method = method_at(local, local->attempt);
    char why[PG_TEXT_SIZE - 40];

    if (!run_succeeded(result) && has_filled_disk(local, result)) {
        note_full_disk(local);
    } else if (!run_succeeded(result)) {
        run_explain(result, why, sizeof why);
        try_next_method(local, why);
    } else if (method == NULL || text_equal(method, "basebackup")) {
        struct job *job = job_new(local, work_check_copy, after_check_copy);

        local->next_method = 0; /* What comes from a running server is never too old. */
        job->may_fail = true;
        job_submit_action(job);
    } else {
        local->next_method = local->attempt + 1;
        job_submit_action(job_new(local, work_settle, look_at_backup));
    }
}

static bool is_forbidden(const char *option)
{
    static const char *const forbidden[] = {
        "pgdata", "format",   "wal-method", "xlog-method", "gzip", "version",  "dbname",  "host",
        "port",   "username", "password",   "no-clean",    "help", "progress", "no-sync",
    };

    for (size_t i = 0; i < ARRAY_SIZE(forbidden); i++) {
        if (text_equal(option, forbidden[i])) {
            log_warning(
                "option \"%s\" of basebackup is ignored, because the daemon sets it", option);
            return true;
        }
    }
    return text_equal(option, "waldir"); /* It is in the plan. */
}

/* "{data-checksums: true}": what takes no value of its own is there, or it is not. */
static bool is_flag(const struct node *option, bool *wanted)
{
    return option->kind == NODE_BOOL && node_bool(option, wanted);
}

static void add_option(
    const struct node *option, bool (*skip)(const char *option), enum action_options kind,
    struct run_spec *spec)
{
    const char *value = node_text(option);
    bool wanted = true;

    if (kind == ACTION_OPTIONS_PROGRAM && option->key != NULL && is_flag(option, &wanted)) {
        value = NULL;
        if (!wanted) {
            return;
        }
    }
    if (option->key == NULL) {
        if (value != NULL && !skip(value)) {
            run_spec_arg(spec, "--%s", value); /* A flag in a list. */
        }
    } else if (!skip(option->key)) {
        if (value == NULL || value[0] == '\0') {
            run_spec_arg(spec, "--%s", option->key);
        } else {
            run_spec_arg(spec, "--%s=%s", option->key, value);
        }
    }
}

void action_add_options(
    const struct node *options, bool (*skip)(const char *option), enum action_options kind,
    struct run_spec *spec)
{
    for (const struct node *at = options == NULL ? NULL : options->first; at != NULL;
         at = at->next) {
        if (at->kind != NODE_MAP) {
            add_option(at, skip, kind, spec);
            continue;
        }
        if (at->key != NULL) {
            continue; /* No option has a map for its value. */
        }
        for (const struct node *inner = at->first; inner != NULL; inner = inner->next) {
            add_option(inner, skip, kind, spec);
        }
    }
}

void action_leave_sync(struct run_spec *spec)
{
    if (files_syncfs_reports()) {
        run_spec_arg(spec, "--no-sync");
    }
}

/* In this option '=' stands between the two paths. */
static void escape_path(const char *path, char escaped[FILES_PATH_SIZE])
{
    struct text text;

    text_init(&text, escaped, FILES_PATH_SIZE);
    for (; *path != '\0'; path++) {
        text_addf(&text, *path == '=' ? "\\%c" : "%c", *path);
    }
}

/* All of it goes to new directories, which files_settle() puts into their places. */
static void add_places(const struct local *local, struct run_spec *spec)
{
    const struct files_plan *plan = &local->plan;

    run_spec_arg(spec, "--pgdata=%s/" FILES_NEW_NAME, local->files.data_dir);
    if (plan->wal_dir[0] != '\0') {
        run_spec_arg(spec, "--waldir=%s/" FILES_NEW_NAME, plan->wal_dir);
    }
    for (uint32_t i = 0; i < plan->tablespace_count; i++) {
        char source[FILES_PATH_SIZE];
        char target[FILES_PATH_SIZE];

        escape_path(plan->tablespaces[i].source, source);
        escape_path(plan->tablespaces[i].target, target);
        run_spec_arg(spec, "--tablespace-mapping=%s=%s/" FILES_NEW_NAME, source, target);
    }
}

/* The warning of the source may be in another language. The last word of pg_basebackup is not. */
static void on_basebackup_line(struct local *local, const char *line)
{
    static const char warning[] = "checksum verification failed in file \"";
    const char *file = strstr(line, warning);
    struct clone *clone = local->clone;

    if (clone->damaged_file[0] == '\0' && file != NULL) {
        file += sizeof warning - 1;
        text_copy_cut(
            clone->damaged_file, sizeof clone->damaged_file,
            text_starts_with(file, "./") ? &file[2] : file);
        clone->damaged_file[strcspn(clone->damaged_file, "\"")] = '\0';
    } else if (clone->damaged_file[0] == '\0' && strstr(line, "checksum error occurred") != NULL) {
        text_copy_cut(clone->damaged_file, sizeof clone->damaged_file, "a file named in its log");
    }
    step_tell(local, line);
}

static void run_basebackup(struct local *local)
{
    const struct conf_user *user = &local->pg.replication;
    const struct pg_upstream *upstream = &local->action.upstream;
    struct run_spec spec;
    char conninfo[1024];
    struct text text;

    text_init(&text, conninfo, sizeof conninfo);
    local_conninfo_there(local, upstream, user, NULL, &text);
    text_add(&text, " connect_timeout=10");
    local_spec(local, &spec, 0);
    local_spec_login(local, &spec, user);
    local_spec_unlimited(&spec, local->clone->source_major);
    local_program(local, local->pg.bin_name.pg_basebackup, "pg_basebackup", &spec);
    add_places(local, &spec);
    run_spec_arg(&spec, "--dbname=%s", conninfo);
    run_spec_arg(&spec, "--wal-method=stream");
    run_spec_arg(&spec, "--checkpoint=fast");
    run_spec_arg(&spec, "--progress");
    run_spec_arg(&spec, "--no-password");
    action_leave_sync(&spec);
    action_add_options(local->pg.basebackup, is_forbidden, ACTION_OPTIONS_PROGRAM, &spec);
    step_run_line(local, &spec, on_basebackup_line, after_method);
}

static bool is_own_key(const char *key)
{
    return text_equal(key, "command") || text_equal(key, "no_params");
}

/* Scripts written for Patroni may ask for these, unless they want no parameters. */
static bool is_any_own_key(const char *key)
{
    return is_own_key(key) || text_equal(key, "no_leader") || text_equal(key, "no_master") ||
           text_equal(key, "keep_data");
}

/* A command of the settings; what it needs is said in its arguments and environment. */
static void run_custom(struct local *local);

static void after_custom(struct local *local, const struct run_result *result)
{
    method_end(local, result, run_custom, after_method);
}

static void run_custom(struct local *local)
{
    const char *name = method_at(local, local->attempt);
    const struct node *method = name == NULL ? NULL : tree_child(local->pg.root, name);
    const struct node *node = method == NULL ? NULL : tree_child(method, "command");
    const char *command = node == NULL ? NULL : node_text(node);
    const bool no_params = name != NULL && method_says(&local->pg, name, "no_params");
    struct run_spec spec;
    char conninfo[1024];
    struct text text;

    if (command == NULL) {
        local_fail(local, "replica method \"%s\" has no command", name == NULL ? "" : name);
        return;
    }
    text_init(&text, conninfo, sizeof conninfo);
    if (has_source(local)) {
        local_conninfo_there(
            local, &local->action.upstream, &local->pg.replication, local_database(local), &text);
    }
    local_script_spec(local, &spec);
    local_spec_login(local, &spec, &local->pg.replication);
    method_shell(local, command, &spec);
    action_add_options(
        method, no_params ? is_any_own_key : is_own_key, ACTION_OPTIONS_SCRIPT, &spec);
    if (!no_params) {
        run_spec_arg(&spec, "--scope=%s", local->conf->scope);
        run_spec_arg(&spec, "--role=replica");
        run_spec_arg(&spec, "--datadir=%s", local->files.data_dir);
        run_spec_arg(&spec, "--connstring=%s", conninfo);
    }
    step_run_line(local, &spec, step_tell, after_custom);
    method_watch(local);
}

static void next_method(struct local *local)
{
    const char *method = method_at(local, local->attempt);

    if (method == NULL) {
        local_fail(local, "there is no method to create a replica");
    } else if (text_equal(method, "basebackup")) {
        run_basebackup(local);
    } else if (method_says(&local->pg, method, "keep_data")) {
        run_custom(local);
    } else {
        method_remove_dir(local, run_custom);
    }
}

/* --- 2. An empty directory. --- */

/* The method compares what is there with its backup. The record would speak of the old content. */
static enum status keep_data(const struct files *files, struct err *err)
{
    const enum status status = files_set_partial(files, err);

    return status == STATUS_OK ? files_remove_record(files, err) : status;
}

static bool has_database(const struct files_look *look)
{
    return look->data != PG_DATA_PARTIAL && look->data != PG_DATA_EMPTY;
}

/* People may still save rows from what a rewind has left half done. And a data directory that they
 * have moved away needs its WAL and its tablespaces, which are still here. */
static bool is_worth_keeping(const struct files *files, const struct files_look *look)
{
    if (look->data == PG_DATA_EMPTY) {
        return file_exists(files->places_path);
    }
    return has_database(look) || (look->control_mtime_ns != 0 && !look->is_backup);
}

struct prepare_args {
    struct files_look look;
    bool is_refused;         /* See files_archive_skipped(). */
    struct files_plan *plan; /* The action's: the loop does not touch it meanwhile. */
    bool keeps_data;         /* The next method makes use of what is in the data directory. */
};

/* The status is FULL or REFUSED if they cannot be kept. Then they are still in their place. */
static enum status try_to_keep(struct job *job, struct clone *clone, struct err *err)
{
    struct prepare_args *args = job_args(job, sizeof *args);
    enum status status;

    if (clone->needed.bytes != 0 && !files_has_room(&clone->needed)) {
        return ERR(
            err, FULL, "\"%s\" does not have enough space for a second copy", clone->needed.dir);
    }
    status = files_check_room(&job->files, args->plan, &clone->had, err);
    clone->needed = clone->had;
    clone->needed.bytes = status == STATUS_FULL ? clone->had.bytes : 0;
    if (status == STATUS_OK && has_database(&args->look)) {
        status = files_stash_own(&job->files, job->text, !clone->is_reinit, err);
    }
    return status == STATUS_OK ? files_keep_old(&job->files, args->plan, clone->is_custom, err)
                               : status;
}

static enum status give_up_old(struct job *job, struct clone *clone, struct err *err)
{
    struct prepare_args *args = job_args(job, sizeof *args);
    enum status status =
        args->keeps_data ? STATUS_OK : files_check_wipe(&job->files, args->plan, err);

    if (status == STATUS_OK && has_database(&args->look)) {
        status = files_stash_own(&job->files, job->text, !clone->is_reinit, err);
    }
    clone->old = OLD_GONE;
    return status == STATUS_OK ? files_drop_old(&job->files, err) : status;
}

/* An operator has given the old files up, so nothing that is wrong with them stops the clone. A
 * method with `keep_data` was chosen to save time, and would need a whole copy of them first. */
static enum status clear_way_for_reinit(struct job *job, struct clone *clone, struct err *err)
{
    struct prepare_args *args = job_args(job, sizeof *args);
    enum status status;

    files_look_at(&job->files, &args->look);
    if (args->look.data != PG_DATA_VALID || args->keeps_data) {
        return give_up_old(job, clone, err);
    }
    status = files_check_wipe(&job->files, args->plan, err);
    if (status != STATUS_OK) {
        return status;
    }
    if (try_to_keep(job, clone, err) == STATUS_OK) {
        log_info("keeping the old data directory until the clone is complete");
        clone->old = OLD_KEPT;
        clone->is_inside = files_old_is_inside(&job->files);
        /* The next daemon knows nothing of this `reinit`, and must not serve these files. */
        return files_set_old_partial(&job->files, true, err);
    }
    log_warning("deleting the old data directory before the clone, because %s", err->text);
    return give_up_old(job, clone, err);
}

/* Before the first method. `is_refused` becomes true if it must not run. */
static enum status clear_way(struct job *job, struct clone *clone, struct err *err)
{
    struct prepare_args *args = job_args(job, sizeof *args);
    const struct files_look *look = &args->look;
    enum status status = files_put_back_old(&job->files, false, err);

    files_look_at(&job->files, &args->look);
    if (status != STATUS_OK) {
        return status;
    }
    if (!is_worth_keeping(&job->files, look)) {
        return give_up_old(job, clone, err);
    }
    status = look->data == PG_DATA_EMPTY ? files_make_dir(&job->files, err) : STATUS_OK;
    status = status == STATUS_OK ? try_to_keep(job, clone, err) : status;
    if (status == STATUS_OK) {
        log_info("keeping the old data directory until the clone is complete");
        clone->old = OLD_KEPT;
        return args->keeps_data ? files_lend_old(&job->files, &clone->is_cancelled, err)
                                : STATUS_OK;
    }
    if (status != STATUS_REFUSED && clone->needed.bytes == 0) {
        return status;
    }
    args->is_refused = !clone->may_discard && has_database(look);
    if (args->is_refused) {
        return STATUS_OK;
    }
    log_warning(
        "deleting the old data directory before the clone, because %s, and %s", err->text,
        clone->may_discard ? "two other nodes are running with intact data"
                           : "the old data is incomplete");
    return give_up_old(job, clone, err);
}

static enum status work_prepare(struct job *job, struct err *err)
{
    struct prepare_args *args = job_args(job, sizeof *args);
    struct clone *clone = job->local->clone;
    enum status status = files_check_mount(&job->files, job->mount_id, err);

    if (status == STATUS_OK) {
        status = files_drop_work(&job->files, err); /* A daemon that died may have left it. */
    }
    if (status == STATUS_OK && clone->old == OLD_IN_PLACE) {
        status =
            clone->is_reinit ? clear_way_for_reinit(job, clone, err) : clear_way(job, clone, err);
    } else if (status == STATUS_OK && clone->old == OLD_KEPT && clone->is_custom) {
        args->is_refused = files_old_is_inside(&job->files);
    }
    if (status == STATUS_OK && clone->is_reinit && clone->old == OLD_KEPT &&
        (args->is_refused || clone->needed.bytes != 0)) {
        log_warning(
            "deleting the old data directory, because the clone cannot be created alongside it");
        args->is_refused = false;
        clone->old = OLD_GONE;
        status = files_drop_old(&job->files, err);
    }
    if (status != STATUS_OK || args->is_refused) {
        return status;
    }
    status = files_make_dir(&job->files, err);
    if (status == STATUS_OK) {
        status = args->keeps_data ? keep_data(&job->files, err)
                                  : files_wipe(&job->files, args->plan, err);
    }
    if (status == STATUS_OK && (args->keeps_data || !clone->is_custom)) {
        status = files_lend_own(&job->files, err);
    }
    /* Only the password file, which a method of the user's may need. */
    return status == STATUS_OK ? files_write_passfile(&job->files, job->settings.passfile, err)
                               : status;
}

/* Its command needs empty folders, and the old files cannot leave a mount point. */
static void skip_method(struct local *local)
{
    const char *method = method_at(local, local->attempt++);

    log_warning("replica method \"%s\" is skipped, because it would destroy the old files", method);
    if (method_at(local, local->attempt) != NULL) {
        wipe_again(local);
    } else if (local->clone->has_run_method) {
        local_fail(local, "clone failed, and method \"%s\" would destroy the old files", method);
    } else {
        text_print(
            local->facts.why_not_kept, sizeof local->facts.why_not_kept,
            "replica method \"%s\" cannot clone while keeping the old data: run `" WORDS_REINIT
            "` to discard that data, or add basebackup to create_replica_methods",
            method);
        refuse(local);
    }
}

static void after_prepare(struct local *local, struct job *job)
{
    struct prepare_args *args = job_args(job, sizeof *args);

    if (job->status == STATUS_FULL && local->clone->old == OLD_KEPT &&
        local->clone->needed.bytes == 0) {
        note_full_disk(local);
    } else if (job->status != STATUS_OK) {
        local_fail(local, "%s", job->err.text);
    } else if (args->is_refused && local->clone->needed.bytes != 0) {
        refuse_for_room(local);
    } else if (args->is_refused) {
        skip_method(local);
    } else {
        local->clone->has_run_method = true;
        local->facts.data = PG_DATA_PARTIAL;
        local->facts.record = (struct pg_record){.partial = true};
        local_flush(local);
        next_method(local);
    }
}

/* pg_basebackup would get its files twice, and fail. */
static bool has_tablespace_at_top(const struct local *local)
{
    for (uint32_t i = 0; i < local->plan.tablespace_count; i++) {
        if (text_equal(local->plan.tablespaces[i].target, local->files.data_dir)) {
            return true;
        }
    }
    return false;
}

static void wipe_again(struct local *local)
{
    const char *method = method_at(local, local->attempt);
    struct clone *clone = local->clone;
    struct job *job;
    struct prepare_args *args;

    if (method == NULL) {
        local_fail(local, "there is no method to create a replica");
        return;
    }
    clone->is_custom = !text_equal(method, "basebackup");
    if (!clone->is_custom && has_tablespace_at_top(local)) {
        local_fail(
            local, "pg_basebackup cannot copy a tablespace whose location is the data directory "
                   "itself: move its tables to another tablespace, and drop it");
        return;
    }
    clone->has_to_restore = clone->has_to_restore || local->facts.data != PG_DATA_EMPTY;
    job = local_conf_job(local, after_prepare);
    args = job_args(job, sizeof *args);
    job->work = work_prepare;
    job->written = NULL;
    job->may_fail = true;
    args->plan = &local->plan;
    job->text = clone_list_paths(local);
    args->keeps_data = method_says(&local->pg, method, "keep_data");
    job_submit_action(job);
}

/* --- 1. Whether it is the right source, and where it has its tablespaces. --- */

static void take_wal_dir(struct files_plan *plan, const struct node *option)
{
    const char *path = node_text(option);

    if (text_equal(option->key, "waldir") && path != NULL) {
        text_copy_cut(plan->wal_dir, sizeof plan->wal_dir, path);
        while (text_ends_with(plan->wal_dir, "/")) {
            plan->wal_dir[strlen(plan->wal_dir) - 1] = '\0';
        }
    }
}

void action_plan(struct local *local, const struct node *options)
{
    local->plan = (struct files_plan){.tablespace_count = 0};
    for (const struct node *at = options == NULL ? NULL : options->first; at != NULL;
         at = at->next) {
        const struct node *option = at->kind == NODE_MAP ? at->first : at;

        for (; option != NULL; option = at->kind == NODE_MAP ? option->next : NULL) {
            if (option->key != NULL) {
                take_wal_dir(&local->plan, option);
            }
        }
    }
}

/* Where the options of basebackup want a tablespace of the source; else the same path. */
static void map_location(const struct local *local, struct files_tablespace *tablespace)
{
    const struct node *options = local->pg.basebackup;
    const size_t length = strlen(tablespace->source);

    text_copy_cut(tablespace->target, sizeof tablespace->target, tablespace->source);
    for (const struct node *at = options == NULL ? NULL : options->first; at != NULL;
         at = at->next) {
        const struct node *option = at->kind == NODE_MAP ? at->first : at;
        const char *value = option == NULL ? NULL : node_text(option);

        if (value != NULL && option->key != NULL && text_equal(option->key, "tablespace-mapping") &&
            text_starts_with(value, tablespace->source) && value[length] == '=') {
            text_copy_cut(tablespace->target, sizeof tablespace->target, &value[length + 1]);
        }
    }
}

/* For each tablespace: the server's directory in it, its location, whether the first is gone, and
 * its OID. */
static void ask_tablespaces_for(struct local *local, sql_next *next)
{
    step_sql(
        local, local->work,
        "SELECT dir, pg_catalog.pg_tablespace_location(name::pg_catalog.oid),"
        " (pg_catalog.pg_stat_file(pg_catalog.concat('pg_tblspc/', name, '/', dir), true)).isdir"
        " IS NULL, name FROM pg_catalog.pg_ls_dir('pg_tblspc', true, false) AS t (name),"
        " pg_catalog.concat('PG_',"
        " pg_catalog.current_setting('server_version_num')::pg_catalog.int4 / 10000, '_',"
        " (SELECT catalog_version_no FROM pg_catalog.pg_control_system())) AS v (dir)",
        LOCAL_QUERY_MS, next);
}

static uint64_t find_lacked(const struct sql_result *result)
{
    uint64_t lacked = result->failure == SQL_FAILURE_NONE ? PG_LACKS_NONE : 0;

    for (uint32_t i = 0; i < result->row_count; i++) {
        if (text_equal(sql_cell(result, i, 2), "t")) {
            lacked |= files_tablespace_bit(sql_cell(result, i, 3));
        }
    }
    return lacked;
}

/* A tablespace that the source lacks. */
struct lack {
    struct files_tablespace place;
    /* Its files here: behind their link, and where they stay if the data directory is lost. */
    char dirs[2][2 * FILES_PATH_SIZE];
};

struct lacks_args {
    uint32_t count; /* Of the struct lack in job.memory. */
    local_step *next;
};

static enum status work_lacks(struct job *job, struct err *err)
{
    const struct lacks_args *args = job_args(job, sizeof *args);
    const struct lack *lacks = job->memory;
    enum status status = STATUS_OK;

    for (uint32_t i = 0; i < args->count && status == STATUS_OK; i++) {
        for (size_t k = 0; k < ARRAY_SIZE(lacks[i].dirs) && status == STATUS_OK; k++) {
            status = files_verify_no_tables(&job->files, lacks[i].dirs[k], err);
        }
        if (status == STATUS_REFUSED) {
            return ERR(
                err, IO,
                "the source is missing the files of its tablespace in \"%s\": restore them there, "
                "or drop the tablespace",
                lacks[i].place.source);
        }
    }
    return status;
}

static void after_lacks(struct local *local, struct job *job)
{
    const struct lacks_args *args = job_args(job, sizeof *args);

    args->next(local);
}

/* The action fails if this node has tables in a tablespace that the source lacks. They may be the
 * only ones, and neither pg_basebackup nor pg_rewind would complain. */
static void accept_source(struct local *local, const struct sql_result *result, local_step *next)
{
    struct lack *lacks;
    uint32_t count = 0;
    struct job *job;

    if (result->failure != SQL_FAILURE_NONE) {
        log_warning("could not read the tablespace locations of the source: %s", result->text);
    }
    if (find_lacked(result) <= PG_LACKS_NONE) {
        next(local);
        return;
    }
    lacks = calloc(result->row_count, sizeof *lacks);
    ASSERT(lacks != NULL);
    for (uint32_t i = 0; i < result->row_count; i++) {
        if (text_equal(sql_cell(result, i, 2), "t")) {
            struct lack *lack = &lacks[count++];
            const char *dir = sql_cell(result, i, 0);

            text_copy_cut(lack->place.source, sizeof lack->place.source, sql_cell(result, i, 1));
            map_location(local, &lack->place);
            path_print(
                lack->dirs[0], sizeof lack->dirs[0], "%s/pg_tblspc/%s/%s", local->files.data_dir,
                sql_cell(result, i, 3), dir);
            path_print(lack->dirs[1], sizeof lack->dirs[1], "%s/%s", lack->place.target, dir);
        }
    }
    job =
        JOB_NEW(local, work_lacks, after_lacks, (struct lacks_args){.count = count, .next = next});
    job->memory = lacks;
    job_submit_action(job);
}

static void on_check(struct local *local, const struct sql_result *result)
{
    accept_source(local, result, step_next);
}

void clone_check_source(struct local *local)
{
    ask_tablespaces_for(local, on_check);
}

static void on_tablespaces(struct local *local, const struct sql_result *result)
{
    struct files_plan *plan = &local->plan;

    if (result->row_count > FILES_TABLESPACES_MAX) {
        log_warning(
            "the source has more than %d tablespaces; if the clone fails, empty the directories of "
            "the others manually",
            FILES_TABLESPACES_MAX);
    }
    for (uint32_t i = 0; i < result->row_count && i < FILES_TABLESPACES_MAX; i++) {
        struct files_tablespace *tablespace = &plan->tablespaces[plan->tablespace_count];
        const char *location = sql_cell(result, i, 1);

        if (location != NULL && location[0] == '/') { /* Else it is in the data directory. */
            text_copy_cut(tablespace->source, sizeof tablespace->source, location);
            map_location(local, tablespace);
            text_copy_cut(plan->version_dir, sizeof plan->version_dir, sql_cell(result, i, 0));
            plan->tablespace_count++;
        }
    }
    local->clone->source_lacks = find_lacked(result);
    accept_source(local, result, wipe_again);
}

static void ask_tablespaces(struct local *local)
{
    ask_tablespaces_for(local, on_tablespaces);
}

/* A user for replication can ask no such thing. */
static void try_tablespaces(struct local *local)
{
    step_try_there(local, action_rewind_user(local), ask_tablespaces, wipe_again);
}

static void on_identity(struct local *local, const struct sql_result *result)
{
    char expected[24];

    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1) {
        local_fail(local, "could not read the identity of the source: %s", result->text);
        return;
    }
    (void)snprintf(expected, sizeof expected, "%" PRIu64, local->action.system_identifier);
    if (!text_equal(sql_cell(result, 0, 0), expected)) {
        local_finish(
            local, PG_RESULT_REFUSED, (struct pg_position){0},
            "the source has the system identifier of another cluster");
        return;
    }
    try_tablespaces(local);
}

/* A command of the replication protocol: its first column is the system identifier. */
static void ask_identity(struct local *local)
{
    step_sql(local, local->work, "IDENTIFY_SYSTEM", LOCAL_QUERY_MS, on_identity);
}

static void on_connected(struct local *local)
{
    local->clone->source_major = sql_server_major(local->work);
    if (local->action.system_identifier != 0) {
        ask_identity(local);
    } else {
        try_tablespaces(local);
    }
}

/* Before anything is emptied: the source is there, and of this cluster. */
static void begin(struct local *local)
{
    if (local->clone == NULL) {
        local->clone = calloc(1, sizeof *local->clone);
        ASSERT(local->clone != NULL);
    }
    local->clone->old = OLD_IN_PLACE;
    local->clone->may_discard = local->action.has_spare_copies;
    local->clone->is_reinit = local->action.is_reinit;
    local->clone->is_remote = local->action.upstream.remote;
    local->clone->has_run_method = false;
    local->clone->source_lacks = 0;
    local->clone->damaged_file[0] = '\0';
    atomic_store(&local->clone->is_cancelled, false);
    local->facts.why_not_kept[0] = '\0';
    action_plan(local, local->pg.basebackup);
    local->plan.gives_up_volumes = local->facts.lost == PG_LOST_DISK; /* Only reinit does this. */
    local->attempt = first_attempt(local);
    if (!has_source(local)) {
        wipe_again(local);
        return;
    }
    step_connect_there(local, &local->pg.replication, on_connected);
}

static void save_slots(struct local *local)
{
    replica_slots_save(local, begin);
}

static void keep_lost(struct local *local)
{
    lost_keep(local, save_slots);
}

void action_clone(struct local *local)
{
    if (!watch_is_gone(local)) {
        local_fail(local, "PostgreSQL is %s, cannot clone", pg_run_name(local->facts.run));
        return;
    }
    if ((local->facts.data == PG_DATA_BROKEN && local->facts.lost == PG_LOST_NOTHING) ||
        local->facts.data == PG_DATA_UNKNOWN) {
        local_finish(
            local, PG_RESULT_REFUSED, (struct pg_position){0},
            "the data directory is %s, so it is left unchanged and is not replaced by a clone: "
            "repair it, or move it away",
            pg_data_name(local->facts.data));
        return;
    }
    compare_before_rebuild(local, keep_lost);
}

/* --- Beside the action. --- */

void clone_cancel(struct local *local)
{
    method_cancel(local);
    if (local->clone != NULL) {
        atomic_store(&local->clone->is_cancelled, true);
    }
}

static enum status work_restore(struct job *job, struct err *err)
{
    const bool *may_serve = job_args(job, sizeof *may_serve);
    const enum status status =
        *may_serve ? files_set_old_partial(&job->files, false, err) : STATUS_OK;

    return status == STATUS_OK ? files_put_back_old(&job->files, true, err) : status;
}

static void after_restore(struct local *local, struct job *job)
{
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text); /* Each look tries it again. */
    }
    local->clone->restoring = RESTORING_LOOK;
    watch_look(local);
}

void clone_note_end(struct local *local)
{
    bool may_serve;

    if (local->clone == NULL || !local->clone->has_to_restore) {
        return;
    }
    local->clone->has_to_restore = false;
    local->clone->restoring = RESTORING_FILES;
    local->up.control_mtime_ns = 0;
    forget_files(local);
    may_serve =
        local->clone->is_reinit && !local->closing && !atomic_load(&local->clone->is_cancelled);
    job_submit(JOB_NEW(local, work_restore, after_restore, may_serve));
}

bool clone_meets_damage(const struct local *local)
{
    return local->clone != NULL && !local->clone->is_custom &&
           local->clone->damaged_file[0] != '\0';
}

bool clone_is_restoring(const struct local *local)
{
    return local->clone != NULL && local->clone->restoring != RESTORING_NOTHING;
}

void clone_note_look(struct local *local)
{
    if (local->clone != NULL && local->clone->restoring == RESTORING_LOOK) {
        local->clone->restoring = RESTORING_NOTHING;
        local_flush(local);
    }
    clone_watch(local);
}

struct find_room_args {
    bool lacks_room; /* See files_wal_lacks_room(). */
};

static enum status work_find_room(struct job *job, struct err *err)
{
    struct find_room_args *args = job_args(job, sizeof *args);

    (void)err;
    args->lacks_room = !files_has_room(&job->local->clone->needed);
    return STATUS_OK;
}

static void after_find_room(struct local *local, struct job *job)
{
    struct find_room_args *args = job_args(job, sizeof *args);

    local->clone->looked_ms = clock_boot_ms();
    if (!args->lacks_room) {
        local->facts.why_not_kept[0] = '\0';
        local_flush(local);
    }
}

static bool has_basebackup(const struct local *local)
{
    const struct node *list = local->dynamic.standby_cluster.create_replica_methods;

    list = local->clone->is_remote && list != NULL ? list : method_list(&local->pg);
    for (const struct node *at = list == NULL ? NULL : list->first; at != NULL; at = at->next) {
        if (node_text(at) != NULL && text_equal(node_text(at), "basebackup")) {
            return true;
        }
    }
    return list == NULL;
}

void clone_watch(struct local *local)
{
    struct pg_facts *facts = &local->facts;
    struct clone *clone = local->clone;

    if (facts->why_not_kept[0] == '\0' || local->busy || local->closing) {
        return;
    }
    if (facts->writable || (clone->needed.bytes == 0 && has_basebackup(local))) {
        facts->why_not_kept[0] = '\0';
        local_flush(local);
    } else if (
        clone->needed.bytes != 0 &&
        time_since(clock_boot_ms(), clone->looked_ms) >= ROOM_EVERY_MS) {
        clone->looked_ms = TIME_NEVER;
        job_submit(job_new(local, work_find_room, after_find_room));
    }
}

char *clone_list_paths(const struct local *local)
{
    char *list = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&list, &size);
    const struct node *root = local->conf->root;
    const struct node *at = root;

    ASSERT(out != NULL);
    while (at != NULL) {
        const char *path = at->text == NULL ? NULL : strstr(at->text, local->files.data_dir);

        if (path != NULL) {
            (void)fprintf(out, "%s\n", &path[strlen(local->files.data_dir)]); /* See fclose(). */
        }
        if (at->first != NULL) {
            at = at->first;
            continue;
        }
        while (at != root && at->next == NULL) {
            at = at->parent;
        }
        at = at == root ? NULL : at->next;
    }
    if (fclose(out) != 0) {
        UNREACHABLE(); /* There is no memory left. */
    }
    return list;
}
