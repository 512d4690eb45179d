/*
 * Ends the sessions that are in the way, if pgctl/sql/blockers.c allows it. If one session has to
 * stay, all stay, because it would not help to end the others. Then `list` names it.
 *
 * The title of a process tells its role. We read the roles beforehand, because pg_authid may be the
 * table that is locked. The signals come from us, because pg_cancel_backend() reads pg_authid, too.
 *
 * With update_process_title = off no title tells what a session does. Then every session of a
 * superuser counts as work, so we end fewer sessions, never more.
 *
 * PostgreSQL looks between two steps of a query whether the session is to end. Some functions take
 * hours for one step, such as the distance of two long paths. So does a long error message that the
 * client does not read. Only SIGKILL ends such a session, and PostgreSQL ends all others with it.
 */

#include "pgctl/local/service/sessions_uv.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/act.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/sql/blockers.h"

#define DEAF_MS   3000 /* On a busy machine a session may take a while to end. */
#define ANSWER_MS 5000 /* A status query ends after 2 s, and the next one begins within 1 s. */
#define TOLD_MS   7000 /* The slowest of the callers looks every five seconds. */

#define ROLES_EVERY_MS 900  /* With each status query in peace. */
#define ROLES_AGAIN_MS 5000 /* After a failure, which PostgreSQL logs. */

struct sessions {
    struct blocker_role *roles;
    uint32_t role_count;
    char stamp[64]; /* It changes with the roles and the titles; "" before the first answer. */
    uint64_t roles_due_ms; /* When they are read next. */
    uint64_t told_ms;      /* When TOPIC_LOCKS was last set. */
    pid_t spared;          /* The log has said why this session stays. */
    pid_t ended;           /* The log has said why this one is ended. */
};
LOCAL_STATE(sessions);
LOCAL_STATE(keep_out);

/* --- The roles. --- */

/* It has no rows if the stamp is the one that follows this text. */
static const char roles_query[] =
    "SET LOCAL lock_timeout = '100ms';"
    " WITH catalogue AS MATERIALIZED (SELECT pg_catalog.concat(pg_catalog.count(*), '/',"
    " pg_catalog.sum(version::pg_catalog.text::pg_catalog.int8), '/',"
    " pg_catalog.current_setting('update_process_title')) AS stamp"
    " FROM (SELECT xmin FROM pg_catalog.pg_authid"
    " UNION ALL SELECT xmin FROM pg_catalog.pg_auth_members) AS versions (version)),"
    " super AS MATERIALIZED (SELECT oid FROM pg_catalog.pg_authid WHERE rolsuper)"
    " SELECT stamp, rolname,"
    " EXISTS (SELECT FROM super WHERE pg_catalog.pg_has_role(r.oid, super.oid, 'MEMBER'))"
    " FROM catalogue, pg_catalog.pg_authid r WHERE stamp OPERATOR(pg_catalog.<>) ";

static void on_roles(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct sessions *sessions = local->sessions;

    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("the roles could not be read: %s", result->text);
        sessions->roles_due_ms = clock_boot_ms() + ROLES_AGAIN_MS;
        return;
    }
    if (result->row_count == 0) {
        return;
    }
    free(sessions->roles);
    sessions->roles = calloc(result->row_count, sizeof *sessions->roles);
    ASSERT(sessions->roles != NULL);
    sessions->role_count = result->row_count;
    text_copy_cut(sessions->stamp, sizeof sessions->stamp, sql_cell(result, 0, 0));
    for (uint32_t row = 0; row < result->row_count; row++) {
        struct blocker_role *role = &sessions->roles[row];

        text_copy_cut(role->name, sizeof role->name, sql_cell(result, row, 1));
        role->is_superuser = !text_equal(sql_cell(result, row, 2), "f");
    }
}

void sessions_watch(struct local *local)
{
    struct sessions *sessions = local->sessions;
    char query[sizeof roles_query + 2 * sizeof sessions->stamp + 8];
    struct text text;

    if (clock_boot_ms() < sessions->roles_due_ms) {
        return;
    }
    sessions->roles_due_ms = clock_boot_ms() + ROLES_EVERY_MS;
    text_init(&text, query, sizeof query);
    text_add(&text, roles_query);
    sql_add_literal(&text, sessions->stamp);
    (void)watch_ask(local, query, on_roles);
}

bool sessions_have_no_titles(const struct local *local)
{
    return text_ends_with(local->sessions->stamp, "/off");
}

/* --- What the verdict goes by. --- */

static struct blocker_scene scene_of(const struct local *local)
{
    return (struct blocker_scene){
        .roles = local->sessions->roles,
        .role_count = local->sessions->role_count,
        .ends_sessions = local->dynamic.end_blocking_sessions,
        .is_paused = local->dynamic.pause,
        .is_free = local->is_free,
        .action = local->busy ? local->action.kind : PG_ACTION_NONE,
        .in_recovery = local->facts.in_recovery,
        .is_cut = local->cut,
        .follows = local->following,
        .has_conninfo = local->facts.conninfo_set,
        .has_receiver = local->facts.receiver_running,
        .has_sync_rule = local->sync.id != 0,
        .holds_commits = local->sync.holds,
        .primary_changes = local->closely,
        .timeline = local->facts.position.timeline,
        .upstream_timeline = local->upstream.timeline,
    };
}

static struct blocker blocker_of(const struct local *local, const struct proc_session *session)
{
    return (struct blocker){
        .client = session->client,
        .activity = session->activity,
        .is_autovacuum = session->is_autovacuum,
        .is_own = connect_is_own(local, session->pid),
    };
}

bool sessions_change_is_under_way(const struct local *local)
{
    const struct blocker_scene scene = scene_of(local);

    return blockers_change_is_under_way(&scene);
}

static const char *why_all_stay(const struct local *local, const struct obstacle *obstacle)
{
    const struct blocker_scene scene = scene_of(local);

    return blockers_why_all_stay(&scene, obstacle->holds_change);
}

static bool is_ordinary(const struct local *local, const struct proc_session *session)
{
    const struct blocker_scene scene = scene_of(local);
    const struct blocker blocker = blocker_of(local, session);

    return blocker_is_ordinary(&scene, &blocker);
}

static bool is_superusers_work(const struct local *local, const struct proc_session *session)
{
    const struct blocker_scene scene = scene_of(local);
    const struct blocker blocker = blocker_of(local, session);

    return blocker_is_superusers_work(&scene, &blocker);
}

/* --- What sessions do. --- */

static struct proc_sessions list_sessions(const struct local *local)
{
    const struct proc_sessions all = children_list_sessions(local);

    for (uint32_t i = 0; i < all.count && sessions_have_no_titles(local); i++) {
        all.items[i].activity[0] = '\0';
    }
    return all;
}

/* A session that only reads is the less likely cause. */
static bool find_superusers_work(const struct local *local, struct proc_session *found)
{
    const struct proc_sessions all = list_sessions(local);

    found->pid = 0;
    for (uint32_t i = 0; i < all.count; i++) {
        if ((found->pid == 0 ||
             (proc_session_reads(found) && !proc_session_reads(&all.items[i]))) &&
            is_superusers_work(local, &all.items[i])) {
            *found = all.items[i];
        }
    }
    free(all.items);
    return found->pid != 0;
}

/* The server cancels our queries after their time, which it cannot do while a disk or an inner lock
 * holds them up. Without a session, our newest log-in sleeps although it was taken. */
static bool seems_to_wait_for_lock(const struct local *local, pid_t newest_login)
{
    if (!local->watch_up) {
        return proc_waits_for_event(newest_login);
    }
    return time_since(clock_boot_ms(), local->watcher->answered_ms) < ANSWER_MS &&
           (!local->facts.sql_ok || local->watcher->held_asked_ms != 0);
}

bool sessions_wait_for_lock(const struct local *local)
{
    const struct proc_sessions all = list_sessions(local);
    const struct proc_session *newest = NULL;
    bool waits = false;

    for (uint32_t i = 0; i < all.count && !waits; i++) {
        const struct proc_session *session = &all.items[i];

        newest = blocker_has_role(session->client, local_superuser(local)) ? session : newest;
        waits = text_ends_with(session->activity, " waiting") &&
                (blocker_is_login(session->activity) || connect_is_own(local, session->pid));
    }
    if (!waits && newest != NULL && newest->activity[0] == '\0') {
        waits = seems_to_wait_for_lock(local, newest->pid);
    }
    free(all.items);
    return waits;
}

/* --- A session that stays. --- */

void sessions_tell_again(struct local *local)
{
    local->sessions->told_ms = clock_boot_ms();
}

void sessions_tell(struct local *local, enum finding_code code)
{
    (void)problem_set(local, code);
    sessions_tell_again(local);
}

static void spare(
    struct local *local, const struct proc_session *session, const struct obstacle *obstacle,
    const char *why)
{
    char role[sizeof session->client];

    if (local->sessions->spared != session->pid) {
        local->sessions->spared = session->pid;
        log_warning(
            "a session is blocking %s, but is not terminated, because %s: pid=%ld, %s",
            obstacle->what, why, (long)session->pid, session->client);
    }
    text_print(role, sizeof role, "%.*s", (int)strcspn(session->client, " "), session->client);
    (void)problem_set(
        local, FINDING_SESSION_BLOCKS, finding_number((uint64_t)session->pid), role,
        session->activity[0] != '\0' ? session->activity : "active", obstacle->what);
    sessions_tell_again(local);
}

#define OF_SUPERUSER "it may belong to a superuser"

/* --- The signals. --- */

bool sessions_is_deaf(struct told *told, pid_t first)
{
    /* One that waits for a disk is only slow, and no signal would make it faster. */
    if (first != told->pid || proc_waits_for_disk(first)) {
        *told = (struct told){.pid = first, .since_ms = clock_boot_ms()};
    }
    return first != 0 && time_since(clock_boot_ms(), told->since_ms) >= DEAF_MS;
}

/* A session is being killed. If this is a standby, it lets no clients in after its next start. */
static void keep_out_begin(struct local *local)
{
    if (local->facts.in_recovery) {
        *local->keep_out = (struct keep_out){.start_id = local->facts.start_id};
        local->facts.keeps_clients_out = true;
        log_warning(
            "clients cannot log in here until this standby is promoted or follows a primary again");
    }
}

static void kill_deaf(
    struct local *local, const struct proc_session *deaf, const struct obstacle *obstacle)
{
    struct proc_session work;

    if (!obstacle->holds_change && find_superusers_work(local, &work)) {
        spare(
            local, deaf, obstacle,
            "only SIGKILL would work, and that would also abort a superuser's work");
        return;
    }
    log_error(
        "a session does not exit; killing it, which also terminates PostgreSQL: pid=%ld",
        (long)deaf->pid);
    act_record(
        "session", "pgbaton killed a session that blocked the cluster and ignored SIGTERM, which "
                   "made PostgreSQL crash and restart");
    keep_out_begin(local);
    (void)proc_signal(deaf->pid, SIGKILL); /* It may have ended just now. */
}

static void signal_all(
    struct local *local, struct proc_sessions some, const struct obstacle *obstacle)
{
    const pid_t first = some.items[0].pid;

    if (obstacle->only_cancel || local->sessions->ended != first) {
        log_warning(
            "%s are %s, because they block %s%s: count=%u, pid=%ld, %s",
            obstacle->who != NULL ? obstacle->who : "sessions",
            obstacle->only_cancel ? "told to cancel their statements" : "terminated",
            obstacle->what, obstacle->holds_change ? ", and a change of primary is waiting" : "",
            some.count, (long)first, some.items[0].client);
        act_record(
            "session", "%s were %s, because they blocked %s: %u in total, the first of role %.*s",
            obstacle->who != NULL ? obstacle->who : "sessions",
            obstacle->only_cancel ? "told to cancel their statements" : "terminated",
            obstacle->what, some.count, (int)strcspn(some.items[0].client, " "),
            some.items[0].client);
    }
    local->sessions->ended = obstacle->only_cancel ? 0 : first;
    children_signal(local, some, obstacle->only_cancel ? SIGINT : SIGTERM, obstacle->holds_change);
}

/* Sends the signals unless `why_not` forbids it, and frees the list. */
static bool finish(
    struct local *local, struct proc_sessions some, const struct proc_session *named,
    const char *why_not, const struct obstacle *obstacle)
{
    const bool ends = why_not == NULL && some.count > 0;

    if (ends) {
        signal_all(local, some, obstacle);
    } else if (why_not != NULL && named != NULL) {
        spare(local, named, obstacle, why_not);
    }
    if (obstacle->told != NULL && sessions_is_deaf(obstacle->told, ends ? some.items[0].pid : 0)) {
        kill_deaf(local, &some.items[0], obstacle);
    }
    free(some.items);
    return ends;
}

static int compare_pids(const void *a, const void *b)
{
    return ((const struct proc_session *)a)->pid - ((const struct proc_session *)b)->pid;
}

/* The loop reads only a few titles, and takes the rest from the list of all sessions. The result is
 * empty if that list does not have them yet. */
static struct proc_sessions read_sessions(
    const struct local *local, const pid_t pids[], uint32_t count)
{
    struct proc_sessions some = {.items = calloc(count + 1, sizeof *some.items)};
    struct proc_sessions all = {.count = 0};
    uint32_t reads = 0;

    ASSERT(some.items != NULL);
    if (count > CHILDREN_FEW) {
        all = list_sessions(local);
        qsort(all.items, all.count, sizeof *all.items, compare_pids);
    }
    for (uint32_t i = 0; i < count && reads <= CHILDREN_FEW; i++) {
        struct proc_session *session = &some.items[some.count];
        const struct proc_session *listed = NULL;

        session->pid = pids[i];
        if (all.count > 0) {
            listed = bsearch(session, all.items, all.count, sizeof *all.items, compare_pids);
        }
        if (listed != NULL) {
            some.items[some.count++] = *listed;
        } else if (++reads <= CHILDREN_FEW) {
            some.count += proc_read_session(pids[i], local->conf->scope, session);
        }
    }
    free(all.items);
    some.count = reads <= CHILDREN_FEW ? some.count : 0;
    return some;
}

bool sessions_end(
    struct local *local, const pid_t pids[], uint32_t count, const struct obstacle *obstacle)
{
    const struct proc_sessions some = read_sessions(local, pids, count);
    const char *why_not = why_all_stay(local, obstacle);
    const struct proc_session *named = NULL;

    for (uint32_t i = 0; i < some.count; i++) {
        struct proc_session *session = &some.items[i];

        if (sessions_have_no_titles(local)) {
            session->activity[0] = '\0';
        }
        named = named == NULL ? session : named;
        if (why_not == NULL && !obstacle->holds_change && !is_ordinary(local, session)) {
            named = session;
            why_not = OF_SUPERUSER;
        }
    }
    return finish(local, some, named, why_not, obstacle);
}

bool sessions_end_rows(
    struct local *local, const struct sql_result *result, const struct obstacle *obstacle)
{
    pid_t *pids = calloc(result->row_count + 1, sizeof *pids);
    bool has_ended;

    ASSERT(pids != NULL);
    for (uint32_t row = 0; row < result->row_count; row++) {
        const char *cell = sql_cell(result, row, 0);

        pids[row] = cell == NULL ? 0 : (pid_t)strtol(cell, NULL, 10);
    }
    has_ended = sessions_end(local, pids, result->row_count, obstacle);
    free(pids);
    return has_ended;
}

/* Our own log-ins are among those of our role. Without titles one of them may be the one that
 * replay waits for, and nothing else would end it. */
static bool may_be_suspected(const struct local *local, const struct proc_session *session)
{
    return !blocker_has_role(session->client, local_superuser(local)) ||
           (session->activity[0] == '\0' && !connect_is_own(local, session->pid));
}

bool sessions_end_suspects(
    struct local *local, session_test *is_suspect, const struct obstacle *obstacle)
{
    const struct proc_sessions all = list_sessions(local);
    struct proc_sessions some = {.items = all.items};
    struct proc_session work;

    for (uint32_t i = 0; i < all.count; i++) {
        const struct proc_session *session = &all.items[i];

        if ((is_suspect == NULL || is_suspect(session)) && may_be_suspected(local, session) &&
            (obstacle->holds_change || is_ordinary(local, session))) {
            some.items[some.count++] = *session;
        }
    }
    if (!obstacle->holds_change && find_superusers_work(local, &work)) {
        return finish(local, some, &work, OF_SUPERUSER, obstacle);
    }
    return finish(
        local, some, some.count > 0 ? &some.items[0] : NULL, why_all_stay(local, obstacle),
        obstacle);
}

/* A log-in has done no work yet, and has not shown that it is a superuser's. */
void sessions_end_logins(struct local *local, const char *step, const struct obstacle *obstacle)
{
    const struct proc_sessions all = list_sessions(local);
    struct proc_sessions some = {.items = all.items};

    for (uint32_t i = 0; i < all.count; i++) {
        if (text_equal(all.items[i].activity, step)) {
            some.items[some.count++] = all.items[i];
        }
    }
    (void)finish(
        local, some, some.count > 0 ? &some.items[0] : NULL, why_all_stay(local, obstacle),
        obstacle);
}

/* --- The life of this state. --- */

void sessions_tick(struct local *local)
{
    if (problem_stands(local, TOPIC_LOCKS) &&
        time_since(clock_boot_ms(), local->sessions->told_ms) >= TOLD_MS) {
        local->sessions->spared = 0;
        (void)problem_end(local, TOPIC_LOCKS);
    }
}

void sessions_forget(struct local *local)
{
    free(local->sessions->roles);
    *local->sessions = (struct sessions){.roles = NULL};
    (void)problem_forget(local, TOPIC_LOCKS);
}
