/*
 * The first data directory of a cluster, and the roles in it.
 */
#include "pgctl/local/action/initdb_uv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "conf/hba.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_dir_sys.h"
#include "pgctl/datadir/files_places_sys.h"
#include "pgctl/datadir/files_volume_sys.h"
#include "pgctl/datadir/hba_inherit_sys.h"
#include "pgctl/local/action/clone_uv.h"
#include "pgctl/local/action/method_uv.h"
#include "pgctl/local/action/recover_uv.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/service/check_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/os/programs_sys.h"
#include "pgctl/version.h"

/* --- 1. An empty directory. --- */

static void password_path(const struct files *files, char path[FILES_PATH_SIZE])
{
    if (!file_name_beside(
            files->passfile_path, ".initdb", files->user.uid, path, FILES_PATH_SIZE)) {
        path[0] = '\0'; /* No file can be written there. The longer trial_dir has fitted. */
    }
}

struct prepare_args {
    struct files_plan *plan; /* The action's: the loop does not touch it meanwhile. */
};

static enum status work_prepare(struct job *job, struct err *err)
{
    struct prepare_args *args = job_args(job, sizeof *args);
    enum status status = files_check_mount(&job->files, job->mount_id, err);
    char path[FILES_PATH_SIZE];

    if (status == STATUS_OK) {
        status = files_make_dir(&job->files, err);
    }
    if (status == STATUS_OK) {
        status = files_wipe(&job->files, args->plan, err); /* Of a broken-off initdb. */
    }
    if (status == STATUS_OK && job->text != NULL) {
        password_path(&job->files, path);
        status = files_write_private(&job->files, path, job->text, err);
    }
    return status;
}

static void empty_directory(struct local *local)
{
    const char *password = local->pg.superuser.password;
    struct job *job;
    struct prepare_args *args;

    action_plan(local, local->conf->bootstrap.initdb);
    job = job_new(local, work_prepare, job_next_step);
    args = job_args(job, sizeof *args);
    args->plan = &local->plan;
    if (password != NULL) {
        job->text = strdup(password);
        ASSERT(job->text != NULL);
    }
    job_submit_action(job);
}

/* --- 2. initdb. --- */

static enum status work_forget_password(struct job *job, struct err *err)
{
    char path[FILES_PATH_SIZE];

    password_path(&job->files, path);
    return files_remove_private(&job->files, path, err);
}

static void after_failure(struct local *local, struct job *job)
{
    if (job->status != STATUS_OK) {
        log_warning("could not remove a file with the superuser's password: %s", job->err.text);
    }
    local_fail(
        local, "could not create the data directory: %s%s", job->text,
        strstr(job->text, "invalid locale name") != NULL
            ? "; install it, or choose one from `locale -a`"
            : "");
}

static void after_initdb(struct local *local, const struct run_result *result)
{
    if (!run_succeeded(result)) {
        struct job *job = job_new(local, work_forget_password, after_failure);

        job->may_fail = true;
        job->text = malloc(PG_TEXT_SIZE);
        ASSERT(job->text != NULL);
        run_explain(result, job->text, PG_TEXT_SIZE - 40);
        job_submit_action(job);
        return;
    }
    step_next(local);
}

static bool is_forbidden(const char *option)
{
    static const char *const forbidden[] = {"pgdata",   "nosync",    "no-sync", "pwfile",
                                            "username", "sync-only", "version", "help"};

    if (text_equal(option, "waldir")) {
        return true; /* It is in the plan. */
    }
    if (text_equal(option, "data-checksums") || text_equal(option, "no-data-checksums")) {
        return true; /* run_initdb() writes what this version needs. */
    }

    for (size_t i = 0; i < ARRAY_SIZE(forbidden); i++) {
        if (text_equal(option, forbidden[i])) {
            log_warning("option \"%s\" of initdb is ignored, because the daemon sets it", option);
            return true;
        }
    }
    return false;
}

static bool is_own_key(const char *key)
{
    static const char *const own[] = {
        "command", "no_params", "keep_existing_recovery_conf", "recovery_conf"};

    for (size_t i = 0; i < ARRAY_SIZE(own); i++) {
        if (text_equal(key, own[i])) {
            return true;
        }
    }
    return false;
}

/* Whether a method of the settings has this flag. */
static bool says(const struct node *custom, const char *flag)
{
    const struct node *node = tree_child(custom, flag);
    bool value = false;

    return node != NULL && node_bool(node, &value) && value;
}

static void run_custom(struct local *local);

static void after_custom(struct local *local, const struct run_result *result)
{
    method_end(local, result, run_custom, after_initdb);
}

/* bootstrap.method: a command of the user's makes the data directory. */
static void run_custom(struct local *local)
{
    const struct node *custom = local->conf->bootstrap.custom;
    const struct node *command = tree_child(custom, "command");
    struct run_spec spec;

    if (command == NULL || node_text(command) == NULL) {
        local_fail(local, "bootstrap method \"%s\" has no command", local->conf->bootstrap.method);
        return;
    }
    local_script_spec(local, &spec);
    method_shell(local, node_text(command), &spec);
    if (!says(custom, "no_params")) {
        run_spec_arg(&spec, "--scope=%s", local->conf->scope);
        run_spec_arg(&spec, "--datadir=%s", local->files.data_dir);
    }
    action_add_options(custom, is_own_key, ACTION_OPTIONS_SCRIPT, &spec);
    step_run(local, &spec, after_custom);
    method_watch(local);
}

/* The last option of this name in bootstrap.initdb, as a flag or with a value; NULL: none. */
static const struct node *find_option(const struct local *local, const char *name)
{
    const struct node *list = local->conf->bootstrap.initdb;
    const struct node *found = NULL;

    for (const struct node *at = list == NULL ? NULL : list->first; at != NULL; at = at->next) {
        const struct node *option = at->kind == NODE_MAP ? at->first : at;

        for (; option != NULL; option = at->kind == NODE_MAP ? option->next : NULL) {
            const char *key = option->key != NULL ? option->key : node_text(option);

            found = key != NULL && text_equal(key, name) ? option : found;
        }
    }
    return found;
}

static bool has_option(const struct local *local, const char *name, const char *other_name)
{
    return find_option(local, name) != NULL || find_option(local, other_name) != NULL;
}

/* A flag is on unless it has the value false. */
static bool is_on(const struct node *flag)
{
    bool value = false;

    return flag != NULL && (!node_bool(flag, &value) || value);
}

static bool declines_checksums(const struct local *local)
{
    const struct node *flag = find_option(local, "data-checksums");

    return is_on(find_option(local, "no-data-checksums")) || (flag != NULL && !is_on(flag));
}

/* Whether the locale that initdb takes for one category allows UTF8. */
static bool allows_utf8(const struct local *local, const char *option, const char *category)
{
    const char *name = node_text(find_option(local, option));

    if (name == NULL) {
        name = node_text(find_option(local, "locale"));
    }
    if (name == NULL && (is_on(find_option(local, "no-locale")) || !programs_have_locale())) {
        name = "C";
    }
    return programs_locale_allows_utf8(name, category);
}

/* With the locale C initdb would choose SQL_ASCII, which stores any bytes unchecked. A locale of
 * another character set decides the encoding itself, and initdb would refuse UTF8. */
static void add_encoding(const struct local *local, struct run_spec *spec)
{
    if (find_option(local, "encoding") == NULL && allows_utf8(local, "lc-ctype", "LC_CTYPE") &&
        allows_utf8(local, "lc-collate", "LC_COLLATE")) {
        run_spec_arg(spec, "--encoding=UTF8");
    }
}

/*
 * How the cluster sorts, and what it takes for a letter, is decided here for ever: by the locale of
 * the daemon's environment, if the options of initdb name none.
 */
static void set_locale(const struct local *local, struct run_spec *spec)
{
    run_spec_env(spec, "LANGUAGE=en"); /* What it says may end up in our log. */
    if (programs_have_locale()) {
        return;
    }
    if (!has_option(local, "locale", "no-locale")) {
        log_warning("the locale in the daemon's environment (LANG, LC_*) is not installed: unless "
                    "bootstrap.initdb specifies a locale, the new cluster uses C, which sorts by "
                    "byte value");
    }
    run_spec_env(spec, "LC_ALL=C");
}

/* Without these options initdb lets everybody on the machine be superuser. */
static void add_auth(const struct local *local, struct run_spec *spec)
{
    if (!has_option(local, "auth", "auth-local")) {
        run_spec_arg(spec, "--auth-local=peer");
    }
    if (!has_option(local, "auth", "auth-host")) {
        run_spec_arg(spec, "--auth-host=%s", local_wants_md5(local) ? "md5" : "scram-sha-256");
    }
}

/* Whether the daemon itself will be let in: better asked before there is a cluster without a way
 * in. */
static bool can_log_in(const struct local *local)
{
    const struct node *parameters = local->pg.parameters;
    const struct node *node =
        parameters == NULL ? NULL : tree_child_nocase(parameters, "unix_socket_directories");
    const bool has_socket = node == NULL || node_text(node) == NULL || node_text(node)[0] != '\0';

    return local->pg.superuser.password != NULL || has_option(local, "auth", "auth-local") ||
           has_option(local, "auth-host", "auth-host") ||
           (has_socket && text_equal(local_superuser(local), local->files.user.name));
}

/* `checksums` is the option that turns them on or off, or NULL. */
static void run_initdb(struct local *local, const char *checksums)
{
    char path[FILES_PATH_SIZE];
    struct run_spec spec;

    local_script_spec(local, &spec);
    set_locale(local, &spec);
    local_program(local, local->pg.bin_name.initdb, "initdb", &spec);
    run_spec_arg(&spec, "--pgdata=%s/" FILES_NEW_NAME, local->files.data_dir);
    if (local->plan.wal_dir[0] != '\0') {
        run_spec_arg(&spec, "--waldir=%s/" FILES_NEW_NAME, local->plan.wal_dir);
    }
    run_spec_arg(&spec, "--username=%s", local_superuser(local));
    action_leave_sync(&spec);
    if (local->pg.superuser.password != NULL) {
        password_path(&local->files, path);
        run_spec_arg(&spec, "--pwfile=%s", path);
    }
    add_auth(local, &spec);
    add_encoding(local, &spec);
    if (checksums != NULL) {
        run_spec_arg(&spec, "%s", checksums);
    }
    action_add_options(local->conf->bootstrap.initdb, is_forbidden, ACTION_OPTIONS_PROGRAM, &spec);
    step_run(local, &spec, after_initdb);
}

/* Only a version that has checksums by default has an option that turns them off. */
static void run_initdb_without_checksums(struct local *local, const struct run_result *version)
{
    if (!run_succeeded(version)) {
        after_initdb(local, version);
        return;
    }
    run_initdb(
        local, pg_has_checksums_by_default(programs_major(version->output)) ? "--no-data-checksums"
                                                                            : NULL);
}

static void make_data(struct local *local)
{
    struct run_spec spec;

    local->facts.data = PG_DATA_PARTIAL;
    if (local->conf->bootstrap.custom != NULL) {
        method_remove_dir(local, run_custom);
    } else if (declines_checksums(local)) {
        local_spec(local, &spec, 0);
        local_program(local, local->pg.bin_name.initdb, "initdb", &spec);
        run_spec_arg(&spec, "--version");
        step_run(local, &spec, run_initdb_without_checksums);
    } else {
        run_initdb(local, "--data-checksums");
    }
}

/* --- 3. What it has left. --- */

struct after_initdb_args {
    struct files_look look;
};

static enum status work_after_initdb(struct job *job, struct err *err)
{
    struct after_initdb_args *args = job_args(job, sizeof *args);
    enum status status = work_forget_password(job, err);

    if (status == STATUS_OK) {
        status = files_settle(&job->files, err);
    }
    files_look_at(&job->files, &args->look);
    return status;
}

/* A method of the settings may have restored a backup, which says itself to which target it is to
 * be recovered, or the settings do. */
static void recover(struct local *local, struct job *done)
{
    struct after_initdb_args *args = job_args(done, sizeof *args);
    const struct node *custom = local->conf->bootstrap.custom;
    const struct node *settings = tree_child(custom, "recovery_conf");
    const bool keeps = says(custom, "keep_existing_recovery_conf");

    local_set_version(local, args->look.version);
    if (keeps ? args->look.wants_recovery : settings != NULL) {
        recover_begin(local, keeps ? NULL : settings, step_next);
    } else {
        step_next(local);
    }
}

static void settle_and_recover(struct local *local)
{
    job_submit_action(job_new(local, work_after_initdb, recover));
}

static void forget_upstream(struct local *local)
{
    local_stop_following(local);
    step_next(local);
}

/* --- 4. What no user of the new cluster may do. --- */

#define LIMIT_MESSAGES_OF(type)                                                                   \
    " ALTER FUNCTION pg_logical_emit_message(boolean, text, " type ") RENAME TO emit_message;"    \
    " ALTER FUNCTION emit_message(boolean, text, " type ") SET SCHEMA pg_unlimited;"              \
    " CREATE FUNCTION pg_catalog.pg_logical_emit_message(boolean, text, " type ") RETURNS pg_lsn" \
    " LANGUAGE sql STRICT SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$"           \
    " SELECT CASE WHEN octet_length($2)::bigint + octet_length($3) <= 268435456"                  \
    " AND ($2 NOT LIKE 'pgbaton%' OR current_setting('is_superuser') = 'on')"                     \
    " THEN pg_unlimited.emit_message($1, $2, $3) ELSE concat('a message may have at most 256 MB," \
    " and only superusers may use the prefix pgbaton')::pg_lsn END $$;"

static void limit_in(struct local *local, const char *database, run_next *next)
{
    static const char sql[] =
        "SET allow_system_table_mods = on; CREATE SCHEMA pg_unlimited;" LIMIT_MESSAGES_OF("text")
            LIMIT_MESSAGES_OF(
                "bytea") " REVOKE ALL ON ALL FUNCTIONS IN SCHEMA pg_unlimited FROM PUBLIC\n";
    struct run_spec spec;

    local_spec(local, &spec, 0);
    spec.input = sql;
    local_program(local, local->pg.bin_name.postgres, "postgres", &spec);
    run_spec_arg(&spec, "--single");
    run_spec_arg(&spec, "-F"); /* All files are synced later. */
    run_spec_arg(&spec, "--exit_on_error=on");
    run_spec_arg(&spec, "-D");
    run_spec_arg(&spec, "%s", local->files.data_dir);
    run_spec_arg(&spec, "%s", database);
    step_run(local, &spec, next);
}

/* If it is false, the action has failed. */
static bool check_limited(struct local *local, const struct run_result *result)
{
    char why[PG_TEXT_SIZE - 80];

    if (!run_succeeded(result)) {
        run_explain(result, why, sizeof why);
        local_fail(
            local, "after initdb, postgres --single failed to restrict pg_logical_emit_message: %s",
            why);
    }
    return run_succeeded(result);
}

static void after_postgres(struct local *local, const struct run_result *result)
{
    if (check_limited(local, result)) {
        step_next(local);
    }
}

static void after_template1(struct local *local, const struct run_result *result)
{
    if (check_limited(local, result)) {
        limit_in(local, "postgres", after_postgres);
    }
}

static void after_template0(struct local *local, const struct run_result *result)
{
    if (check_limited(local, result)) {
        limit_in(local, "template1", after_template1);
    }
}

/*
 * Every user may write a message of 1 GB into the WAL. Older versions write it as a record that is
 * too long to be read again: it ends all standbys, and the primary does not recover from a crash.
 *
 * So on request a function with a limit takes the place of PostgreSQL's. That one moves into a
 * schema which pg_dump and pg_upgrade leave out, because its name begins with "pg_". A REVOKE in
 * pg_catalog would be in each dump, and fail in version 17, where the function has other
 * parameters. The cast raises the error, so that promotions do not depend on PL/pgSQL.
 *
 * Functions belong to a database, and later ones are copies of these. Nobody can log in to
 * template0, so this is done before the server starts.
 */
static void limit_messages(struct local *local)
{
    /* Another method may have restored a cluster, whose rights are its own. */
    if (local->conf->bootstrap.custom != NULL || pg_refuses_long_records(local->data_version)) {
        step_next(local);
        return;
    }
    if (!local->conf->bootstrap.limit_logical_messages) {
        log_info("in this version of PostgreSQL any user can crash all replicas with a logical "
                 "message of 1 GB; if you do not trust your users, read about "
                 "bootstrap.limit_logical_messages in docs/security.md");
        step_next(local);
        return;
    }
    limit_in(local, "template0", after_template0);
}

/* --- 5. The files. --- */

/* The directory is a new one. */
static void forget_checks(struct local *local)
{
    check_forget(local);
    step_next(local);
}

struct write_args {
    bool may_be_restored; /* pg_hba.conf may be that of a backup, and no setting replaces it. */
};

static enum status add_first_hba(struct job *job, struct err *err)
{
    const struct write_args *args = job_args(job, sizeof *args);
    const struct hba_heir *heir = job->memory;

    if (args->may_be_restored) {
        return files_extend_restored_hba(&job->files, heir, err);
    }
    return files_prepend_hba(&job->files, heir->lines, err);
}

static enum status work_write(struct job *job, struct err *err)
{
    enum status status = files_sync(&job->files, err);

    if (status == STATUS_OK && job->memory != NULL) {
        status = add_first_hba(job, err);
    }
    return status == STATUS_OK ? files_write_settings(&job->files, &job->settings, err) : status;
}

/* When somebody asks why there are no replicas, this is the first thing to know. */
static void warn_of_lines(const struct local *local)
{
    struct problems *problems = calloc(1, sizeof *problems);

    ASSERT(problems != NULL);
    problems_init(problems);
    hba_check(local->conf, true, problems);
    for (uint32_t i = 0; i < problems->count; i++) {
        log_warning("%s", problems->items[i].text);
    }
    free(problems);
}

static void write_files(struct local *local)
{
    struct job *job;
    struct write_args *args;

    /* What PostgreSQL refuses must not get into the files: there it would count as sound. */
    if (check_holds_up(local, write_files)) {
        return;
    }
    warn_of_lines(local);
    job = local_conf_job(local, job_next_step);
    job->work = work_write;
    args = job_args(job, sizeof *args);
    job->settings.hba_edit = NULL; /* The edits in a backup are those of another cluster. */
    args->may_be_restored = local->conf->bootstrap.custom != NULL && job->settings.own_hba;
    if (local->conf->bootstrap.pg_hba != NULL) {
        job->memory = hba_heir_new(local->conf);
    }
    job->settings.keep_signal = false;
    job->settings.signal = FILES_SIGNAL_PRIMARY;
    job_submit_action(job);
}

/* --- 6. The record. --- */

static enum status work_finish(struct job *job, struct err *err)
{
    const enum status status = files_write_record(&job->files, &job->record, err);

    return status == STATUS_OK ? files_clear_partial(&job->files, err) : status;
}

/* Until then it is the first directory of the cluster, and may be made again with other settings.
 */
static void finish_if_it_starts(struct local *local)
{
    struct job *job;

    if (check_holds_up(local, finish_if_it_starts)) {
        return;
    }
    if (local->check->stuck[0] != '\0') {
        local_fail(local, "the new cluster would not start: %s", local->check->stuck);
        return;
    }
    job = job_new(local, work_finish, job_next_step);
    job->record = (struct pg_record){.data_dir_id = clock_random_u64()};
    job_submit_action(job);
}

/* --- The action. --- */

/* clang-format off */
static local_step *const steps[] = {
    empty_directory,
    make_data,
    settle_and_recover,
    forget_upstream,
    limit_messages,
    forget_checks,
    write_files,
    forget_checks,
    finish_if_it_starts,
    action_end_with_look,
};
/* clang-format on */

void action_initdb(struct local *local)
{
    char why[PG_TEXT_SIZE];

    if (!watch_is_gone(local) ||
        (local->facts.data != PG_DATA_EMPTY && local->facts.data != PG_DATA_PARTIAL)) {
        local_finish(
            local, PG_RESULT_REFUSED, (struct pg_position){0},
            "the data directory is %s: it is left unchanged", pg_data_name(local->facts.data));
        return;
    }
    if (local->conf->bootstrap.custom == NULL && !can_log_in(local)) {
        local_finish(
            local, PG_RESULT_REFUSED, (struct pg_position){0},
            "it would be impossible to log in as \"%s\": set "
            "postgresql.authentication.superuser.password",
            local_superuser(local));
        return;
    }
    if (local->events->refuses_initdb != NULL && local->events->refuses_initdb(local->owner, why)) {
        local_finish(local, PG_RESULT_REFUSED, (struct pg_position){0}, "%s", why);
        return;
    }
    step_begin(local, steps);
}
