/*
 * Whether PostgreSQL would start with the settings: it is asked itself, by a start on trial (see
 * trial.h), before they are decided and before they are written.
 *
 * A trial ends at the first thing that is wrong. So this is left out, and the next trial tells what
 * else is wrong, until one passes; and all of it once more if the other role has settings of its
 * own. Checks run one after the other, beside actions.
 *
 * Settings in effect that are refused stay as they are in the files, or are left out if they are
 * not there yet. If PostgreSQL cannot be asked nothing is refused.
 *
 * A trial does not listen where the server does. So when a server has ended while it started, there
 * is another one that does, and tells if this was the reason.
 */
#include "pgctl/local/service/check_uv.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/log.h"
#include "base/name.h"
#include "base/text.h"
#include "base/words.h"
#include "conf/at_start.h"
#include "conf/tls.h"
#include "pgctl/datadir/files_conf_sys.h"
#include "pgctl/datadir/files_left_sys.h"
#include "pgctl/datadir/files_self_signed_sys.h"
#include "pgctl/datadir/files_trial_sys.h"
#include "pgctl/format/settings.h"
#include "pgctl/format/trial.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/os/proc_sys.h"

LOCAL_STATE(check); /* Of the settings in effect. */

#define TEXT_BYTES ((size_t)1024 * 1024)
#define ROUNDS_MAX 12

/* A line of check.reasons, with its end. */
#define REASON_SIZE (sizeof((struct trial_complaint *)0)->text + PG_NAME_SIZE + 64)

static void begin_round(struct check *check);
static void begin(struct check *check);
static void submit(struct local *local, struct check *check);

/* --- What is refused. --- */

/* `conf` may be NULL. */
static bool is_on(const char *conf, const char *name)
{
    char value[16];
    struct text text;
    bool on = false;

    text_init(&text, value, sizeof value);
    return conf != NULL && settings_get(conf, name, &text) &&
           node_bool(&(struct node){.kind = NODE_STRING, .text = value}, &on) && on;
}

static bool has_value(const char *conf, const char *name, const char *wanted)
{
    char value[CHECK_VALUE_SIZE];
    struct text text;

    text_init(&text, value, sizeof value);
    return conf != NULL && settings_get(conf, name, &text) && text_equal(value, wanted);
}

/*
 * A server that had TLS would take clients without it, or could be the primary for none. One that
 * had libraries would lose all of them for one that is missing, even those that audit or check.
 */
static bool must_stay(const char *live, const char *name)
{
    return text_equal_nocase(name, "shared_preload_libraries") ||
           (text_starts_with(name, "ssl") && is_on(live, "ssl"));
}

/* First the value that is in the files takes its place, then none. False if that did not help. */
static bool refuse_name(struct check_refused *refused, const char *name)
{
    struct check_name *known = NULL;
    char value[CHECK_VALUE_SIZE];
    struct text text;

    for (uint32_t i = 0; i < refused->count && known == NULL; i++) {
        known = text_equal_nocase(refused->names[i].name, name) ? &refused->names[i] : NULL;
    }
    if (known != NULL) {
        const bool was_out = known->is_out;

        if (must_stay(refused->live, name)) {
            return false;
        }
        known->is_out = true;
        return !was_out;
    }
    if (refused->count == CHECK_REFUSED_MAX) {
        return false;
    }
    known = &refused->names[refused->count++];
    text_init(&text, value, sizeof value);
    *known = (struct check_name){
        .is_out = refused->live == NULL || !settings_get(refused->live, name, &text)};
    text_copy_cut(known->name, sizeof known->name, name);
    return true;
}

static bool may_be_at_fault(const struct pgparam *param, const char *why)
{
    char name[PG_NAME_SIZE];
    char bytes[CHECK_VALUE_SIZE + PG_NAME_SIZE];
    struct text line;

    text_init(&line, bytes, sizeof bytes);
    settings_add(&line, param->name, param->value);
    return at_start_can_fail(param->name) || trial_blame(bytes, why, name);
}

/* Returns the text `live` with the present parameters for access behind it, where they win. TLS may
 * have been turned on since that start. */
static char *keep_access(const char *live, const struct pgparams *pgparams)
{
    const size_t size = strlen(live) + TEXT_BYTES;
    char *data = malloc(size);
    struct text text;

    ASSERT(data != NULL);
    text_init(&text, data, size);
    text_addf(&text, "%s\n", live);
    for (uint32_t i = 0; i < pgparams->count; i++) {
        if (settings_is_for_access(pgparams->items[i].name)) {
            settings_add(&text, pgparams->items[i].name, pgparams->items[i].value);
        }
    }
    return data;
}

bool check_go_back(struct local *local, const char *live, const char *why)
{
    const struct check_refused *now = &local->refused;
    struct check_refused next = {.hba = now->hba, .ident = now->ident};
    const size_t used = local->tree.used;
    struct pgparams *pgparams;
    bool differs = false;

    if (live == NULL) {
        return false;
    }
    pgparams = calloc(1, sizeof *pgparams);
    ASSERT(pgparams != NULL);
    local_conf_params(local, NULL, local_role(local), now, pgparams);
    next.live = keep_access(live, pgparams);
    for (uint32_t i = 0; i < now->count; i++) {
        (void)refuse_name(&next, now->names[i].name);
    }
    for (uint32_t i = 0; i < pgparams->count; i++) {
        const struct pgparam *param = &pgparams->items[i];

        if (!has_value(next.live, param->name, param->value) && may_be_at_fault(param, why)) {
            differs = refuse_name(&next, param->name) || differs;
        }
    }
    free(pgparams);
    local->tree.used = used;
    if (differs) {
        free(local->refused.live);
        local->refused = next;
    } else {
        free(next.live);
    }
    return differs;
}

void check_forget(struct local *local)
{
    local->check->is_due = true;
    local->check->hash = local->sound = 0;
}

/* --- 4. The end. --- */

/* That of the settings in effect: an action may wait for it. */
static void end_own(struct local *local)
{
    struct check *check = local->check;
    local_step *checked = local->awaits.checked;

    if (!check->is_as_before) {
        free(local->refused.live);
        local->refused = check->found;
        check->found.live = NULL;
        local->went_back = false;
        (void)problem_tell(local, TOPIC_PARAMETERS, &check->refusals);
        local_flush(local);
    }
    if (check->again && !local->closing) {
        submit(local, check);
    } else if (checked != NULL && local->busy) {
        local->awaits.checked = NULL;
        checked(local);
    }
}

/* What is refused already does not speak against a change of something else. */
static void drop_known_reasons(char *reasons, const char *known)
{
    char *out = reasons;

    while (*reasons != '\0') {
        size_t length = strcspn(reasons, "\n");
        char line[REASON_SIZE + 1];

        length += reasons[length] == '\n';
        (void)snprintf(line, sizeof line, "%.*s", (int)length, reasons);
        if (strstr(known, line) == NULL) {
            memmove(out, reasons, length);
            out += length;
        }
        reasons += length;
    }
    *out = '\0';
}

static void end_candidate(struct check *check)
{
    struct local *local = check->local;

    if (check->was_asked && check->reasons[0] == '\0') {
        local->sound = check->hash;
    }
    drop_known_reasons(check->reasons, local->check->reasons);
    check->answer(check->owner, local->closing ? "" : check->is_void ? NULL : check->reasons);
    free(check->found.live);
    free(check);
}

static void end_once(struct check *check)
{
    struct local *local = check->local;
    local_step *tried = local->awaits.tried;

    free(check->found.live);
    free(check);
    if (tried != NULL && local->busy && !local->closing) {
        local->awaits.tried = NULL;
        tried(local);
    }
}

static void end(struct check *check)
{
    struct local *local = check->local;

    ASSERT(local->checks == check);
    local->checks = check->behind;
    if (local->checks != NULL) {
        begin(local->checks);
    }
    check->running = false;
    free(check->params);
    check->params = NULL;
    if (check == local->check) {
        end_own(local);
    } else if (check->listens || check->restarts) {
        end_once(check);
    } else {
        end_candidate(check);
    }
}

static void after_removal(struct local *local, struct job *job)
{
    if (job->status != STATUS_OK) {
        log_warning("%s", job->err.text);
    }
    end(local->checks);
}

static enum status work_remove(struct job *job, struct err *err)
{
    return files_remove_private_dir(&job->files, job->files.trial_dir, err);
}

static void finish(struct check *check)
{
    job_submit(job_new(check->local, work_remove, after_removal));
}

/* --- 3. What it says. --- */

static void add_reason(struct check *check, const char *reason, const char *consequence)
{
    const size_t used = strlen(check->reasons);

    if (strstr(check->reasons, reason) != NULL) {
        return; /* The other role has it, too. */
    }
    if (used + strlen(reason) + 2 <= sizeof check->reasons) {
        (void)snprintf(&check->reasons[used], sizeof check->reasons - used, "%s\n", reason);
    }
    if (check->candidate == NULL) {
        log_warning("%s; %s", reason, consequence);
    }
}

/*
 * True if a file for TLS is broken, and no change of the settings has brought it in. Leaving out a
 * parameter would then give up TLS, or show clients another certificate. `name` is the parameter
 * that the complaint is about, or NULL.
 */
static bool is_tls_file_broken(const struct check *check, const char *complaint, const char *name)
{
    const char *live = check->found.live;
    char value[CHECK_VALUE_SIZE];
    struct text text;

    text_init(&text, value, sizeof value);
    if (!trial_is_about_tls_file(complaint) ||
        (is_on(check->params, "ssl") && !is_on(live, "ssl"))) {
        return false;
    }
    return name == NULL ||
           (settings_get(check->params, name, &text) && has_value(live, name, value));
}

static void tell_tls_file(struct check *check, const char *complaint)
{
    char reason[REASON_SIZE + sizeof WORDS_TLS_FILES];
    char why[REASON_SIZE];
    char key[FILES_PATH_SIZE];
    struct text text;

    text_init(&text, key, sizeof key);
    if (strchr(complaint, '"') != NULL) {
        text_copy_short(why, sizeof why, complaint);
    } else { /* The key is of another kind than the certificate, or has a wrong passphrase. */
        text_print(
            why, sizeof why, "%s (%s)", complaint,
            settings_get(check->params, "ssl_key_file", &text) ? key : "see ssl_key_file");
    }
    text_print(reason, sizeof reason, WORDS_TLS_FILES ": %s", why);
    findings_add(&check->refusals, FINDING_TLS_FILES_REFUSED, why);
    add_reason(check, reason, "a running server keeps the old files, but it " WORDS_NO_START);
}

/* Leaves out what the complaint is about. False if this was done before, or it is not known. */
static bool take_complaint(struct check *check, const struct trial_complaint *complaint)
{
    struct check_refused *found = &check->found;
    char reason[REASON_SIZE];
    char name[PG_NAME_SIZE];
    const struct check_name *known;
    bool is_blamed;
    bool helps;
    bool *section = complaint->subject == TRIAL_HBA     ? &found->hba
                    : complaint->subject == TRIAL_IDENT ? &found->ident
                                                        : NULL;

    if (section != NULL) {
        const bool is_new = !*section;

        *section = true;
        (void)snprintf(reason, sizeof reason, "postgresql.%s", complaint->text);
        findings_add(&check->refusals, FINDING_AUTH_LINES_REFUSED, complaint->text);
        add_reason(check, reason, "the file is left unchanged");
        return is_new;
    }
    is_blamed = trial_blame(check->params, complaint->text, name);
    if (is_tls_file_broken(check, complaint->text, is_blamed ? name : NULL)) {
        tell_tls_file(check, complaint->text);
        return false;
    }
    if (!is_blamed) {
        (void)snprintf(reason, sizeof reason, "PostgreSQL would not start: %s", complaint->text);
        findings_add(&check->refusals, FINDING_SETTINGS_STOP_START, complaint->text);
        add_reason(check, reason, "fix the file or the setting that the message refers to");
        return false;
    }
    (void)snprintf(
        reason, sizeof reason, "postgresql.parameters.%s: PostgreSQL says: %s", name,
        complaint->text);
    findings_add(
        &check->refusals,
        text_ends_with(name, "_preload_libraries") ? FINDING_LIBRARY_REFUSED
                                                   : FINDING_PARAMETER_REFUSED,
        name, complaint->text);
    helps = refuse_name(found, name);
    known = check_find_name(found, name);
    add_reason(
        check, reason, known != NULL && !known->is_out ? "the previous value is kept" : "ignored");
    return helps;
}

/* What only the other role has would be met when this node takes it on: at a promotion. */
static bool has_second_role(const struct check *check)
{
    const struct conf_postgresql *pg =
        check->candidate != NULL ? &check->candidate->postgresql : &check->local->pg;

    return !check->is_second && (pg->parameters_primary != NULL || pg->parameters_replica != NULL ||
                                 pg->pg_hba_primary != NULL || pg->pg_hba_replica != NULL ||
                                 pg->pg_ident_primary != NULL || pg->pg_ident_replica != NULL);
}

static void end_role(struct check *check)
{
    if (check->local->closing || !has_second_role(check)) {
        finish(check);
        return;
    }
    check->is_second = true;
    check->has_socket = false;
    check->role =
        check->role == PGPARAMS_ROLE_PRIMARY ? PGPARAMS_ROLE_REPLICA : PGPARAMS_ROLE_PRIMARY;
    check->round = 0;
    begin_round(check);
}

/*
 * A server that runs has its memory already, and there may not be as much again. What the whole
 * machine does not have is missing for good.
 */
static bool may_get_memory(const struct check *check, const char *output)
{
    const uint64_t missing = trial_missing_memory(output);
    char huge[16];
    struct text text;

    text_init(&text, huge, sizeof huge);
    if (!settings_get(check->params, "huge_pages", &text)) {
        huge[0] = '\0';
    }
    return missing != 0 && missing <= proc_memory_bytes(text_equal_nocase(huge, "on"));
}

/* Nobody has asked for self_signed_tls, so it must not keep such a server from starting. */
static bool notes_lack_of_ssl(struct local *local, const char *output)
{
    if (local->conf_files->lacks_ssl || strstr(output, CONF_TLS_NOT_BUILT) == NULL) {
        return false;
    }
    local->conf_files->lacks_ssl = true;
    log_warning(
        "this PostgreSQL was built without SSL, so its connections are not encrypted; install "
        "one with SSL, and run `" CTL_NAME " restart-daemon`");
    return true;
}

/* Whether the fault is the trial's, and the next one will not have it. */
static bool is_excused(struct check *check, const char *output)
{
    if (!check->without_memory && may_get_memory(check, output)) {
        check->without_memory = true;
        return true;
    }
    /* A server without Unix sockets listens by TCP, but for a trial. */
    if (!check->has_socket && strstr(output, "no socket created for listening") != NULL) {
        check->has_socket = true;
        return true;
    }
    return notes_lack_of_ssl(check->local, output);
}

static void judge_restart(struct check *check, const char *output)
{
    struct trial_complaint complaints[TRIAL_COMPLAINTS_MAX];
    struct local *local = check->local;

    if (is_excused(check, output)) {
        begin_round(check);
        return;
    }
    if (!trial_passed(output) && trial_read(output, complaints) != 0) {
        text_copy_cut(local->why_not, sizeof local->why_not, complaints[0].text);
    }
    finish(check);
}

static void judge_listen(struct check *check, const char *output)
{
    struct trial_complaint complaints[TRIAL_COMPLAINTS_MAX];
    struct local *local = check->local;

    trial_explain_listen(output, local->pg.listen.port, local->why_not);
    if (!trial_passed(output) && trial_read(output, complaints) != 0) {
        text_copy_cut(local->why_no_trial, sizeof local->why_no_trial, complaints[0].text);
    }
    finish(check);
}

static void judge(struct check *check, const char *output)
{
    struct trial_complaint complaints[TRIAL_COMPLAINTS_MAX];
    bool passed = trial_passed(output);
    bool helps = false;
    uint32_t count;

    check->was_asked = true;
    if (is_excused(check, output)) {
        begin_round(check);
        return;
    }
    count = trial_read(output, complaints);
    if (passed && count == 0 && check->no_log[0] != '\0') {
        complaints[count] = (struct trial_complaint){.subject = TRIAL_PARAMETERS};
        text_copy_cut(complaints[count++].text, sizeof complaints[0].text, check->no_log);
        passed = false;
    }
    for (uint32_t i = 0; i < count; i++) {
        helps = take_complaint(check, &complaints[i]) || helps;
    }
    if (!passed && helps && ++check->round < ROUNDS_MAX) {
        begin_round(check);
        return;
    }
    if (!passed && check->stuck[0] == '\0') {
        text_copy_cut(check->stuck, sizeof check->stuck, complaints[0].text);
    }
    end_role(check);
}

/*
 * Some libraries load only in a session, and end a server that loads them. So a trial that fails is
 * made again without the first of those for sessions, unless it has missed a library.
 */
static bool leaves_library_out(struct check *check, const struct run_result *result)
{
    const bool may_help = check->loads_for_sessions && !result->timed_out && !result->killed &&
                          !trial_passed(result->errors) && !trial_lacks_library(result->errors);

    check->libraries_out = may_help ? check->libraries_out + 1 : 0;
    return may_help;
}

static void on_run_done(void *owner, const struct run_result *result)
{
    struct check *check = owner;
    struct local *local = check->local;
    char why[PG_TEXT_SIZE];

    check->run = NULL;
    if (local->closing) {
        finish(check);
    } else if (leaves_library_out(check, result)) {
        begin_round(check);
    } else if (result->timed_out || result->killed || result->exit_code >= 126) {
        run_explain(result, why, sizeof why);
        log_warning("could not check the settings with PostgreSQL: %s", why);
        check->has_given_up = true;
        if (check->restarts && !result->timed_out && !result->killed) {
            text_copy_cut(local->why_not, sizeof local->why_not, why); /* It cannot be run. */
        }
        check->hash = 0;
        finish(check);
    } else if (check->listens) {
        judge_listen(check, result->errors);
    } else if (check->restarts) {
        judge_restart(check, result->errors);
    } else {
        judge(check, result->errors);
    }
    local_unhold(local);
}

/* --- 2. The program. --- */

/* `names` is a list with commas. Each session looks for a local library without a path there. */
static void add_local_libraries(const char *names, struct text *list)
{
    while (names[strspn(names, ", ")] != '\0') {
        size_t length;

        names += strspn(names, ", ");
        length = strcspn(names, ", ");
        text_add(list, memchr(names, '/', length) == NULL ? ",$libdir/plugins/" : ",");
        text_add_bytes(list, names, length);
        names += length;
    }
}

/* A trial has no sessions. So the server itself loads what each session is to load: if a library is
 * not there, nobody could log in. */
static void add_libraries(struct check *check, struct run_spec *spec)
{
    char shared[CHECK_VALUE_SIZE];
    char session[CHECK_VALUE_SIZE];
    char local[CHECK_VALUE_SIZE];
    char all[4 * CHECK_VALUE_SIZE]; /* Each name has a comma before it. */
    const char *rest = all;
    struct text texts[3];
    struct text list;

    text_init(&texts[0], shared, sizeof shared);
    text_init(&texts[1], session, sizeof session);
    text_init(&texts[2], local, sizeof local);
    text_init(&list, all, sizeof all);
    (void)settings_get(check->params, "shared_preload_libraries", &texts[0]);
    (void)settings_get(check->params, "session_preload_libraries", &texts[1]);
    (void)settings_get(check->params, "local_preload_libraries", &texts[2]);
    text_addf(&list, "%s%s", session[0] != '\0' ? "," : "", session);
    add_local_libraries(local, &list);
    for (uint32_t i = 0; i < check->libraries_out && *rest != '\0'; i++) {
        rest += 1 + strcspn(&rest[1], ",");
    }
    check->loads_for_sessions = *rest != '\0' && !text_overflowed(&list);
    if (check->loads_for_sessions) {
        run_spec_arg(
            spec, "--shared_preload_libraries=%s%s", shared, shared[0] != '\0' ? rest : &rest[1]);
    }
}

/* No other server has this socket, and nobody can connect by TCP. But if the server of this node
 * has ended, the trial may take its place for a moment. */
static void add_sockets(const struct check *check, struct run_spec *spec)
{
    const unsigned port = check->local->pg.listen.port ^ 0x8000U;

    if (check->listens) {
        return; /* The settings on trial name them. */
    }
    run_spec_arg(spec, "--listen_addresses=");
    run_spec_arg(spec, "--port=%u", port == 0 ? 1 : port);
    if (check->has_socket) {
        run_spec_arg(spec, "--unix_socket_directories=.");
    }
}

static void add_overrides(struct check *check, const struct job *job, struct run_spec *spec)
{
    const char *dir = job->files.trial_dir;

    run_spec_arg(spec, "-D");
    run_spec_arg(spec, "%s", dir);
    run_spec_arg(spec, "--data_directory=%s", dir);
    add_sockets(check, spec);
    run_spec_arg(spec, "--external_pid_file=trial.pid");
    if (job->settings.hba != NULL) {
        run_spec_arg(spec, "--hba_file=%s/pg_hba.conf", dir);
    }
    if (job->settings.ident != NULL) {
        run_spec_arg(spec, "--ident_file=%s/pg_ident.conf", dir);
    }
    if (check->without_memory) {
        run_spec_arg(spec, "--shared_buffers=1MB");
    }
    /* Any file may ask for them. If the machine has none, the real start would get none either. */
    if (check->without_memory && proc_memory_bytes(true) != 0) {
        run_spec_arg(spec, "--huge_pages=off");
    }
    add_libraries(check, spec);
    /* Whatever the file says, we are to hear of it. */
    run_spec_arg(spec, "--logging_collector=off");
    run_spec_arg(spec, "--log_destination=stderr");
    run_spec_arg(spec, "--log_line_prefix=");
    run_spec_arg(spec, "--log_min_messages=warning");
    run_spec_arg(spec, "--log_error_verbosity=default");
    run_spec_arg(spec, "--lc_messages=C");
}

struct make_args {
    char why[PG_TEXT_SIZE];
};

static void run_postgres(struct local *local, struct job *job)
{
    struct make_args *args = job_args(job, sizeof *args);
    static const struct run_events events = {.done = on_run_done};
    struct check *check = local->checks;
    struct run_spec spec;

    text_copy_cut(check->no_log, sizeof check->no_log, args->why);
    if (check->found.live == NULL && job->text != NULL && settings_is_generated(job->text)) {
        check->found.live = job->text;
        job->text = NULL;
    }
    if (job->status == STATUS_NOT_FOUND || local->closing) {
        check->is_due = true;
        check->hash = 0;
        end(check);
        return;
    }
    if (job->status != STATUS_OK) {
        log_warning("could not check the settings with PostgreSQL: %s", job->err.text);
        check->has_given_up = true;
        check->hash = 0;
        finish(check);
        return;
    }
    local_spec(local, &spec, LOCAL_PROGRAM_MS);
    /* All nodes may do this at once, and none of it may cost a lease its time. */
    run_spec_arg(&spec, "nice");
    run_spec_arg(&spec, "-n");
    run_spec_arg(&spec, "19");
    local_program(local, local->pg.bin_name.postgres, "postgres", &spec);
    add_overrides(check, job, &spec);
    local_hold(local);
    check->run = run_start(local->loop, &spec, &events, check);
}

/* --- 1. The files. --- */

/* A trial writes no log. A relative path is in the data directory, which may not be there yet. */
static void try_log_dir(struct job *job)
{
    struct make_args *args = job_args(job, sizeof *args);
    char dir[FILES_PATH_SIZE];
    struct text text;

    text_init(&text, dir, sizeof dir);
    if (is_on(job->settings.conf, "logging_collector") &&
        settings_get(job->settings.conf, "log_directory", &text) && dir[0] == '/') {
        files_try_log_dir(&job->files, dir, args->why, sizeof args->why);
    }
}

static enum status work_make(struct job *job, struct err *err)
{
    enum status status;

    files_make_socket_dirs(&job->files, job->settings.conf);
    try_log_dir(job);
    status = files_make_trial(&job->files, &job->settings, &job->text, err);
    return status == STATUS_OK ? files_keep_self_signed(&job->files, job->settings.conf, err)
                               : status;
}

static char *print_params(const struct check *check, const struct pgparams *pgparams)
{
    char *data = malloc(TEXT_BYTES);
    struct text text;

    ASSERT(data != NULL);
    text_init(&text, data, TEXT_BYTES);
    local_conf_include(check->local, check->candidate, &text);
    for (uint32_t i = 0; i < pgparams->count; i++) {
        settings_add(&text, pgparams->items[i].name, pgparams->items[i].value);
    }
    for (uint32_t i = 0; i < pgparams->recovery_count; i++) {
        if (check_is_known(&check->found, pgparams->recovery[i].name)) {
            settings_add(&text, pgparams->recovery[i].name, pgparams->recovery[i].value);
        }
    }
    return data;
}

/* Lines that were refused have said all they have to say. */
static char *print_lines(const struct node *list, bool refused, const char *instead)
{
    char *data;
    struct text text;

    if (list == NULL) {
        return NULL;
    }
    data = malloc(TEXT_BYTES);
    ASSERT(data != NULL);
    text_init(&text, data, TEXT_BYTES);
    if (refused) {
        text_add(&text, instead);
    } else {
        local_conf_lines(list, &text);
    }
    return data;
}

static uint64_t hash_text(uint64_t seed, const char *text)
{
    return text == NULL ? seed + 1 : hash64(seed, text, strlen(text));
}

/* What was computed is printed, and then forgotten. */
static void print_settings(struct check *check, struct files_settings *settings)
{
    struct local *local = check->local;
    struct pgparams *pgparams = calloc(1, sizeof *pgparams);
    const size_t used = local->tree.used;

    ASSERT(pgparams != NULL);
    local_conf_params(local, check->candidate, check->role, &check->found, pgparams);
    settings->conf = print_params(check, pgparams);
    settings->hba = print_lines(pgparams->hba, check->found.hba, "local all all reject\n");
    settings->ident = print_lines(pgparams->ident, check->found.ident, "");
    free(pgparams);
    local->tree.used = used;
}

static void begin_round(struct check *check)
{
    struct job *job;

    if (check->is_void) {
        finish(check);
        return;
    }
    job = job_new(check->local, work_make, run_postgres);
    print_settings(check, &job->settings);
    job->settings.with_auto = check->restarts;
    free(check->params);
    check->params = strdup(job->settings.conf);
    ASSERT(check->params != NULL);
    job_submit(job);
}

/* Of all that a check of both roles would try. */
static uint64_t hash_settings(struct check *check)
{
    static const enum pgparams_role roles[] = {PGPARAMS_ROLE_PRIMARY, PGPARAMS_ROLE_REPLICA};
    uint64_t hash = check->local->data_version;

    for (size_t i = 0; i < ARRAY_SIZE(roles); i++) {
        struct files_settings settings = {0};

        check->role = roles[i];
        print_settings(check, &settings);
        hash = hash_text(hash, settings.conf);
        hash = hash_text(hash, settings.hba);
        hash = hash_text(hash, settings.ident);
        free(settings.conf);
        free(settings.hba);
        free(settings.ident);
    }
    return hash;
}

/* What is known needs no trial: the settings are those in effect, or a candidate that passed. */
static void after_known(struct local *local, struct job *job)
{
    (void)job;
    end(local->checks);
}

/* The trial gets the values that the next start would have. */
static void take_refused(struct check *check)
{
    const char *live = check->local->refused.live;

    check->found = check->local->refused;
    check->found.live = live == NULL ? NULL : strdup(live);
    ASSERT(live == NULL || check->found.live != NULL);
}

static void begin(struct check *check)
{
    struct local *local = check->local;
    const uint64_t last_hash = check->hash;

    check->is_due = check->again = check->is_second = check->was_asked = false;
    check->without_memory = check->has_socket = check->has_given_up = false;
    check->round = 0;
    check->found = (struct check_refused){.count = 0};
    if (check->is_void) {
        begin_round(check);
        return;
    }
    if (check->listens || check->restarts) {
        take_refused(check);
        check->role = local_role(local);
        begin_round(check);
        return;
    }
    check->hash = hash_settings(check);
    /* What was wrong may be right by now: a certificate is there, or a file was corrected. */
    check->is_as_before = check->hash == last_hash && check->reasons[0] == '\0';
    check->role = local_role(local);
    if (!check->is_as_before) {
        check->reasons[0] = check->stuck[0] = '\0';
        check->refusals = (struct findings){0};
    }
    if (check->is_as_before || check->hash == local->sound) {
        job_submit(job_new(local, job_do_nothing, after_known));
    } else {
        begin_round(check);
    }
}

static void submit(struct local *local, struct check *check)
{
    struct check **last = &local->checks;

    check->local = local;
    check->running = true;
    check->behind = NULL;
    while (*last != NULL) {
        last = &(*last)->behind;
    }
    *last = check;
    if (local->checks == check) {
        begin(check);
    }
}

void check_start(struct local *local)
{
    for (struct check *at = local->checks; at != NULL; at = at->behind) {
        at->is_void = at->candidate != NULL;
    }
    if (local->check->running) {
        local->check->again = true;
    } else {
        submit(local, local->check);
    }
}

bool check_has_tls_files(const struct local *local)
{
    return local->check->tls_seen != 0 || conf_tls_own_parameter(local->pg.root) != NULL;
}

/* A renewal writes one file after the other, so they have to be the same at two looks. */
void check_note_tls_files(struct local *local, uint64_t stamp)
{
    struct check *check = local->check;
    const bool is_steady = stamp == check->tls_seen || stamp == 0;

    check->tls_seen = stamp;
    if (is_steady && stamp != check->tls_tried && !check->running && !local->went_back &&
        !local->busy && !local->closing) {
        check->tls_tried = stamp;
        check_forget(local);
        submit(local, check);
    }
}

bool check_holds_up(struct local *local, local_step *next)
{
    if (local->check->is_due && !local->check->running) {
        submit(local, local->check);
    }
    if (local->check->running) {
        local->awaits.checked = next;
    }
    return local->check->running;
}

void check_again(struct local *local)
{
    if (local->check->reasons[0] != '\0' && !local->went_back) {
        local->check->is_due = true;
    }
}

void check_listen(struct local *local, local_step *next)
{
    struct check *check = calloc(1, sizeof *check);

    ASSERT(check != NULL);
    check->listens = true;
    local->awaits.tried = next;
    submit(local, check);
}

void check_restart(struct local *local, local_step *next)
{
    struct check *check = calloc(1, sizeof *check);

    ASSERT(check != NULL);
    check->restarts = true;
    local->why_not[0] = '\0';
    local->awaits.tried = next;
    submit(local, check);
}

const char *local_refusals(const struct local *local)
{
    return local->check->running ? NULL : local->check->reasons;
}

bool local_lacks_verdict(const struct local *local)
{
    return local->check->has_given_up;
}

void local_check(
    struct local *local, const struct conf_effective *candidate, local_checked *answer, void *owner)
{
    struct check *check = calloc(1, sizeof *check);

    ASSERT(check != NULL);
    check->local = local;
    check->candidate = candidate;
    check->answer = answer;
    check->owner = owner;
    /* A change of something else does not wait for PostgreSQL or its disk. */
    if (hash_settings(check) == local->check->hash) {
        free(check);
        answer(owner, "");
        return;
    }
    submit(local, check);
}
