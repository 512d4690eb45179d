#include "pgctl/effects/tell.h"

#include "base/amount.h"
#include "base/time.h"

#define CLAUSE_SIZE 440

/* The arguments that several rows have. */
struct clauses {
    char database[SAMPLE_NAME_SIZE];
    char error[CLAUSE_SIZE];
    char blocker[CLAUSE_SIZE];
    char role[CLAUSE_SIZE];
    char wait[CLAUSE_SIZE];
    char change[CLAUSE_SIZE];
};

static void print_error(const char *sqlstate, char clause[CLAUSE_SIZE])
{
    const char *meaning = sqlstate_meaning(sqlstate);

    if (sqlstate[0] == '\0') {
        text_print(clause, CLAUSE_SIZE, "a rollback");
    } else if (meaning[0] == '\0') {
        text_print(clause, CLAUSE_SIZE, "SQLSTATE %s", sqlstate);
    } else {
        text_print(clause, CLAUSE_SIZE, "SQLSTATE %s (%s)", sqlstate, meaning);
    }
}

/* clang-format off */
static const struct {
    const char *who; /* NULL: a session. */
    const char *advice;
} blockers[SAMPLE_BLOCKER_KINDS] = {
    [SAMPLE_BLOCKER_SESSION] = {
        NULL, "see pg_stat_activity, and end that transaction if it is not needed"},
    [SAMPLE_BLOCKER_PREPARED] = {
        "a prepared transaction",
        "find it in pg_prepared_xacts, and ask its transaction manager whether it needs COMMIT "
        "PREPARED or ROLLBACK PREPARED"},
    [SAMPLE_BLOCKER_REPLAY] = {
        "a lock replayed from the primary",
        "on the primary that writes this WAL, find the holder of the AccessExclusiveLock in "
        "pg_locks, and end that transaction if it is not needed; if there is no such lock, "
        "replay here is behind or paused; terminating a process here does not help"},
    [SAMPLE_BLOCKER_REPLAY_WAITS] = {
        "WAL replay, which needs a lock from the primary and is waiting for an older query here",
        "end the oldest transaction that pg_locks shows for that table on this replica, or wait "
        "for max_standby_streaming_delay"},
    [SAMPLE_BLOCKER_AUTOVACUUM] = {
        "autovacuum",
        "cancel the statement that has waited longest, and let the vacuum finish, because an "
        "anti-wraparound vacuum starts again if it is terminated"},
    [SAMPLE_BLOCKER_COMMIT] = {
        NULL,
        "its commit is waiting for the synchronous standbys, so check them; terminating that "
        "session would make its rows visible before a replica has them"},
};
/* clang-format on */

/* The startup process gets no pid, because whoever ends it stops the replica. */
static void print_blocker(const struct sample_blocker *blocker, char clause[CLAUSE_SIZE])
{
    struct text text;

    text_init(&text, clause, CLAUSE_SIZE);
    if (blockers[blocker->kind].who != NULL) {
        text_add(&text, blockers[blocker->kind].who);
        return;
    }
    text_addf(&text, "the session with pid %ld", (long)blocker->pid);
    if (blocker->role[0] != '\0') {
        text_addf(&text, " of the role \"%s\"", blocker->role);
    }
    if (blocker->age_ms != 0) {
        text_addf(
            &text, ", which is %sin a transaction that began ", blocker->is_idle ? "idle " : "");
        amount_add_span(&text, blocker->age_ms);
        text_add(&text, " ago");
    }
    text_flatten(clause); /* Users choose the names. */
}

static void print_wait(const struct effect *effect, char clause[CLAUSE_SIZE])
{
    struct text text;

    text_init(&text, clause, CLAUSE_SIZE);
    if (effect->wait[0] == '\0') {
        text_add(&text, "use the CPU");
    } else {
        text_addf(&text, "wait for %s", effect->wait);
    }
    if (effect->read_factor != 0) {
        text_addf(
            &text, ", and read %lu times as many rows as usual",
            (unsigned long)effect->read_factor);
    }
    text_flatten(clause);
}

#define SETTINGS (1U << CHANGE_PARAMETER | 1U << CHANGE_DEFAULTS)
#define RIGHTS   (1U << CHANGE_ROLE | 1U << CHANGE_DATABASE)
#define PROGRAM  (1U << CHANGE_VERSION)
#define FILES    (1U << CHANGE_START | 1U << CHANGE_PROMOTION) /* Other ones, or read anew. */

/* The kinds of changes that can cause this effect. */
static uint32_t find_suspects(const struct effect *effect)
{
    /* The first row with whose text the SQLSTATE begins counts. */
    static const struct {
        const char *begin;
        uint32_t kinds;
    } errors[] = {
        {"23",    0                },
        {"40P01", 0                },
        {"42501", RIGHTS | SETTINGS},
        {"42703", 0                },
        {"53100", 0                },
        {"58",    FILES | PROGRAM  },
        {"P0",    0                },
        {"XX",    FILES | PROGRAM  },
    };

    if (effect->kind == EFFECT_LOGINS_REFUSED || effect->kind == EFFECT_CLIENTS_REFUSED) {
        return UINT32_MAX;
    }
    for (size_t i = 0; i < ARRAY_SIZE(errors); i++) {
        if (text_starts_with(effect->sqlstate, errors[i].begin)) {
            return errors[i].kinds;
        }
    }
    return SETTINGS | PROGRAM;
}

static void print_change(const struct change *change, uint64_t since_ms, char clause[CLAUSE_SIZE])
{
    struct text text;

    text_init(&text, clause, CLAUSE_SIZE);
    if (change == NULL) {
        return;
    }
    if (time_since(since_ms, change->found_ms) < 90000) {
        text_add(&text, "; just before this began, ");
    } else {
        text_addf(
            &text, "; %llu minutes before this began, ",
            (unsigned long long)((since_ms - change->found_ms + 30000) / 60000));
    }
    changes_describe(change, &text);
}

/* A balancer moves no session that is open, so its clients need no other address. */
static const char *advise_on_writes(const struct effect *effect)
{
    if (effect->was_primary) {
        return "; clients are writing to this replica, a former primary: terminate the sessions "
               "that write, so that they reconnect; if you use HAProxy with your own "
               "configuration, set `on-marked-down shutdown-sessions` (see \"A file of Patroni\"); "
               "if they return, they are configured for this node only, and need a connection "
               "method that follows the primary";
    }
    return "; clients are writing to this replica: point them to the VIP, to HAProxy, or to all "
           "nodes with target_session_attrs=read-write; if they already use one of these, "
           "terminate the sessions that write, so that they reconnect";
}

static void print_clauses(
    const struct effect *effect, const struct changes *changes, struct clauses *clauses)
{
    const struct suspects suspects = {find_suspects(effect), effect->database, effect->role};

    text_print(clauses->database, sizeof clauses->database, "%s", effect->database);
    print_error(effect->sqlstate, clauses->error);
    print_blocker(&effect->blocker, clauses->blocker);
    print_wait(effect, clauses->wait);
    print_change(
        changes_before(changes, suspects, effect->since_ms), effect->since_ms, clauses->change);
    if (effect->writes_to_replica) {
        text_print(clauses->change, sizeof clauses->change, "%s", advise_on_writes(effect));
    }
    if (effect->role[0] != '\0') {
        text_print(clauses->role, sizeof clauses->role, " of the role \"%s\"", effect->role);
    }
}

/* It keeps the code of the warning, which programs and accept_findings know. */
static void tell_duplicates(
    const struct effect *effect, const struct clauses *say, struct findings *found)
{
    struct finding one;

    finding_make(
        &one, FINDING_TRANSACTIONS_FAIL, finding_number(effect->errors), say->database, say->error,
        finding_number(effect->window_ms / 1000), effect->message,
        "; this is harmless if the application relies on these errors (Rails' create_or_find_by)");
    one.level = FINDING_NOTE;
    findings_put(found, &one);
}

void tell_effect(const struct effect *effect, const struct changes *changes, struct findings *found)
{
    const char *sessions = finding_number(effect->sessions);
    const char *errors = finding_number(effect->errors);
    const char *seconds = finding_number(effect->window_ms / 1000);
    const char *advice = blockers[effect->blocker.kind].advice;
    struct clauses say = {.role = ""};

    print_clauses(effect, changes, &say);
    switch (effect->kind) {
    case EFFECT_NONE:
        break;
    case EFFECT_DUPLICATE_KEYS:
        tell_duplicates(effect, &say, found);
        break;
    case EFFECT_LOCK_WAIT:
        findings_add(found, FINDING_LOCK_WAITS, say.database, sessions, say.blocker, advice);
        break;
    case EFFECT_TRANSACTIONS_FAIL:
        findings_add(
            found, FINDING_TRANSACTIONS_FAIL, errors, say.database, say.error, seconds,
            effect->message, say.change);
        break;
    case EFFECT_LOGINS_REFUSED:
    case EFFECT_CLIENTS_REFUSED:
        findings_add(
            found,
            effect->kind == EFFECT_LOGINS_REFUSED ? FINDING_LOGINS_REFUSED
                                                  : FINDING_CLIENTS_REFUSED,
            say.database, errors, say.role, seconds, say.error, say.change);
        break;
    case EFFECT_CLIENTS_SLOW:
        findings_add(found, FINDING_CLIENTS_SLOW, say.database, sessions, say.wait, say.change);
        break;
    case EFFECT_CLIENTS_FAIL:
        findings_add(
            found, FINDING_CLIENTS_FAIL, say.database, sessions, errors, seconds, say.error,
            effect->message, say.change);
        break;
    case EFFECT_CLIENTS_BLOCKED:
        findings_add(found, FINDING_CLIENTS_BLOCKED, say.database, sessions, say.blocker, advice);
        break;
    }
}

bool tell_outage(uint64_t *found_ms, const struct effect *worst, uint64_t now_ms, struct text *out)
{
    static const char *const codes[] = {
        [EFFECT_CLIENTS_SLOW] = "clients_slow",
        [EFFECT_CLIENTS_FAIL] = "clients_fail",
        [EFFECT_CLIENTS_REFUSED] = "clients_refused",
        [EFFECT_CLIENTS_BLOCKED] = "clients_blocked",
    };
    const bool is_outage = worst != NULL && worst->kind >= EFFECT_CLIENTS_SLOW;

    if (is_outage == (*found_ms != 0)) {
        return false;
    }
    if (is_outage) {
        text_addf(out, "an outage was detected: %s, for ", codes[worst->kind]);
        amount_add_span(out, time_since(now_ms, worst->since_ms));
        text_addf(out, " so far, in %lu sessions", (unsigned long)worst->sessions);
        if (worst->sqlstate[0] != '\0') {
            text_addf(out, ", with SQLSTATE %s", worst->sqlstate);
        }
    } else {
        text_add(out, "the outage is no longer reported, after ");
        amount_add_span(out, time_since(now_ms, *found_ms));
    }
    *found_ms = is_outage ? now_ms : 0;
    return true;
}
