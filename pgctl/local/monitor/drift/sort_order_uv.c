/*
 * Only a session in a database can sort with its collations, and such a visit costs a login and
 * some milliseconds for each collation. So the list of databases, which needs no visit, is read
 * often, and says which of them have news. The others are visited in a slow round, which finds a
 * collation that has got its first index, and locale files that were replaced under the server.
 */
#include "pgctl/local/monitor/drift/sort_order_uv.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "pgctl/local/core/problem_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/priority_uv.h"
#include "pgctl/sql/sort_order.h"

#define LIST_EVERY_MS  5000
#define ROUND_STEP_MS  30000  /* The slow round visits one database in this time, ... */
#define ROUND_EVERY_MS 300000 /* ... and the same one at most this often. */
#define QUICK_TRIES    3      /* After this many failures a database waits for the slow round. */
#define DROPS_MAX      32     /* Records that one query removes. */

#define NAME_SIZE   512 /* A quoted name with its schema, in UTF-8. */
#define REMEDY_SIZE 320

enum turn {
    TURN_IN_ROUND,
    TURN_SOON, /* One such database is visited after each list. */
    TURN_NOW,
};

struct sorted_database {
    uint32_t oid;
    uint32_t stamp; /* See sort_query_databases(). */
    char name[4 * PG_NAME_SIZE];
    bool has_record;
    enum turn turn;
    uint64_t visited_ms;
    uint32_t failures;
    bool is_record_due;        /* A primary would store another record. */
    enum sort_verdict verdict; /* The worst one of the collations that are used. */
    char renewal[REMEDY_SIZE]; /* The statements that renew the record. */
};

struct sort_visit {
    struct sorted_database *database;
    char record[SORT_RECORD_SIZE];
    uint32_t count;
    uint32_t probed;
    bool has_failed;
    struct sort_probe probes[SORT_COLLATIONS_MAX];
    char names[SORT_COLLATIONS_MAX][NAME_SIZE];
};

struct sort_order {
    struct sorted_database *databases; /* Ordered by OID. It stays as it is while `sql` is open. */
    uint32_t count;
    uint64_t listed_ms; /* 0: not with this server. */
    uint64_t round_ms;  /* The last step of the slow round. */
    int64_t conf_wall_ms;
    bool was_in_recovery;
    bool is_allowed; /* See local_allow_sort_record(). */
    struct sql *sql;
    struct sort_visit *visit; /* NULL: none is under way. */
};
LOCAL_STATE(sort_order);

static void visit_next(struct local *local, enum turn least);

static uint32_t number_at(const struct sql_result *result, uint32_t row, uint32_t column)
{
    return (uint32_t)strtoul(sql_cell(result, row, column), NULL, 10);
}

static bool is_true_at(const struct sql_result *result, uint32_t row, uint32_t column)
{
    return text_equal(sql_cell(result, row, column), "t");
}

static bool may_write(const struct local *local)
{
    return local->sort_order->is_allowed && local->facts.writable && !local->awaits.holds_writes &&
           !local->dynamic.pause && !local->busy;
}

/* Without a record there is nothing to compare, and only a primary can make one. */
static bool is_of_interest(const struct local *local, const struct sorted_database *database)
{
    return database->has_record || database->verdict > SORT_UNKNOWN ||
           (!local->facts.in_recovery && local->sort_order->is_allowed);
}

/* --- The finding. --- */

/* It has answered, or does not seem likely to. */
static bool is_settled(const struct sorted_database *database)
{
    return database->visited_ms != 0 &&
           (database->failures == 0 || database->failures >= QUICK_TRIES);
}

static void tell_database(
    const struct sorted_database *database, enum finding_code code, uint32_t others,
    struct findings *found)
{
    char more[48] = "";

    if (others != 0) {
        text_print(more, sizeof more, " (and %u more)", (unsigned)others);
    }
    if (code == FINDING_SORT_ORDER_DIFFERS) {
        findings_add(found, FINDING_SORT_ORDER_DIFFERS, database->name, more);
    } else {
        findings_add(found, FINDING_INDEXES_NEED_REBUILD, database->name, more, database->renewal);
    }
}

/* One database stands for all, and one whose finding is accepted makes way for the next. */
static void tell(struct local *local)
{
    const struct sort_order *state = local->sort_order;
    const bool is_replica = local->facts.in_recovery;
    const enum finding_code code =
        is_replica ? FINDING_SORT_ORDER_DIFFERS : FINDING_INDEXES_NEED_REBUILD;
    const struct sorted_database *named = NULL;
    struct findings found = {0};
    bool is_accepted = true;
    bool is_complete = true;
    bool differs = false;
    uint32_t count = 0;

    for (uint32_t i = 0; i < state->count; i++) {
        const struct sorted_database *one = &state->databases[i];

        is_complete = is_complete && (is_settled(one) || !is_of_interest(local, one));
        if (one->verdict < (is_replica ? SORT_OUTDATED : SORT_MIXED)) {
            continue;
        }
        count++;
        differs = differs ||
                  (one->verdict == SORT_DIFFERS && !problem_is_accepted(local, code, one->name));
        if (is_accepted) {
            named = one;
            is_accepted = problem_is_accepted(local, code, one->name);
        }
    }
    if (named != NULL) {
        tell_database(named, code, count - 1, &found);
    } else if (!is_complete) {
        return; /* What the last server has found may still be true. */
    }
    if (local->facts.clients.sorts_differently != (is_replica && differs)) {
        local->facts.clients.sorts_differently = is_replica && differs;
        local_flush(local);
    }
    (void)problem_tell(local, TOPIC_SORT_ORDER, &found);
}

/* --- A session in one database. --- */

static void hang_up(struct local *local)
{
    connect_close(&local->sort_order->sql);
    free(local->sort_order->visit);
    local->sort_order->visit = NULL;
}

static void note_failure(struct local *local, const char *why)
{
    struct sort_visit *visit = local->sort_order->visit;

    log_write(
        visit->database->failures + 1 == QUICK_TRIES ? LOG_WARNING : LOG_DEBUG,
        "could not compare or record the sort order of text in the database \"%s\": %s",
        visit->database->name, why);
    visit->has_failed = true;
}

static void end_visit(struct local *local)
{
    const struct sort_visit *visit = local->sort_order->visit;
    struct sorted_database *database = visit->database;

    database->visited_ms = clock_boot_ms();
    database->failures = visit->has_failed ? database->failures + 1 : 0;
    if (visit->has_failed && database->failures < QUICK_TRIES) {
        database->turn = TURN_SOON;
    }
    hang_up(local);
    tell(local);
}

/* The end of a visit that got its answers. After another one the next list goes on. */
static void finish_visit(struct local *local)
{
    end_visit(local);
    if (!local->busy && !local_is_in_haste(local)) {
        visit_next(local, TURN_NOW);
    }
}

static void fail_visit(struct local *local, const char *why)
{
    note_failure(local, why);
    end_visit(local);
}

static void ask(struct local *local, const struct text *query, sql_callback *answer)
{
    struct err err;

    ASSERT(!text_overflowed(query));
    if (sql_query(local->sort_order->sql, query->data, 2 * LOCAL_QUERY_MS, answer, local, &err) !=
        STATUS_OK) {
        fail_visit(local, err.text);
    }
}

static void on_connected(void *owner)
{
    (void)owner; /* The query waits already. */
}

static void on_failed(void *owner, enum sql_failure failure, const struct err *err)
{
    (void)failure;
    (void)err; /* The query has had it. */
    hang_up(owner);
}

static enum status open_session(struct local *local, const char *database, struct err *err)
{
    static const struct sql_events events = {on_connected, on_failed, connect_on_closed};
    const struct connect_limits limits = {
        .connect_ms = LOCAL_QUERY_MS,
        .statement_ms = LOCAL_QUERY_MS,
        .is_like_client = true,
        .database = database,
    };

    return connect_here(local, limits, &events, &local->sort_order->sql, err);
}

/* --- The comparison. --- */

static void on_stored(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct sorted_database *database = local->sort_order->visit->database;

    if (result->failure != SQL_FAILURE_NONE) {
        note_failure(local, result->text);
    } else {
        log_info("recorded the sort order of text in the database \"%s\"", database->name);
    }
    finish_visit(local);
}

/* REFRESH does nothing while the catalog has this node's version, or has none. */
static void write_renewal(const struct sort_visit *visit, const bool is_affected[])
{
    struct sorted_database *database = visit->database;
    bool needs_reset = false;
    struct text text;

    text_init(&text, database->renewal, sizeof database->renewal);
    for (uint32_t i = 0; i < visit->count; i++) {
        const char *separator = text.length == 0 ? "" : "; ";

        if (!is_affected[i] || visit->probes[i].is_current) {
            needs_reset = needs_reset || is_affected[i];
        } else if (visit->probes[i].collation == SORT_DEFAULT_COLLATION) {
            text_addf(&text, "%sALTER DATABASE ", separator);
            sql_add_identifier(&text, database->name);
            text_add(&text, " REFRESH COLLATION VERSION");
        } else {
            text_addf(&text, "%sALTER COLLATION %s REFRESH VERSION", separator, visit->names[i]);
        }
    }
    if (needs_reset || text_overflowed(&text)) {
        text_init(&text, database->renewal, sizeof database->renewal);
        sort_statement_store(database->oid, "", &text);
    }
}

/* Adds what a primary would store to `record`. A primary is judged by that. */
static enum sort_verdict judge_collation(
    const struct local *local, const struct sort_probe *probe, struct text *record)
{
    struct sort_entry stored;
    const struct sort_entry *entry =
        sort_record_find(local->sort_order->visit->record, probe->collation, &stored) ? &stored
                                                                                      : NULL;
    struct sort_entry next;

    if (probe->order == 0) {
        if (entry != NULL) {
            sort_record_add(entry, record);
        }
        return SORT_UNKNOWN;
    }
    next = sort_renew(entry, probe);
    sort_record_add(&next, record);
    return sort_judge(local->facts.in_recovery ? entry : &next, probe);
}

static void judge_database(struct local *local, struct text *record)
{
    const struct sort_visit *visit = local->sort_order->visit;
    struct sorted_database *database = visit->database;
    bool is_affected[SORT_COLLATIONS_MAX] = {false};
    enum sort_verdict worst = SORT_SAME;

    for (uint32_t i = 0; i < visit->count; i++) {
        const enum sort_verdict verdict = judge_collation(local, &visit->probes[i], record);

        /* Neither a first index nor ALTER COLLATION shows in the list of databases. */
        database->turn = verdict > SORT_UNKNOWN ? TURN_SOON : database->turn;
        if (visit->probes[i].is_used) {
            is_affected[i] = verdict > SORT_UNKNOWN;
            worst = verdict > worst ? verdict : worst;
        }
    }
    /* An unknown order takes nothing back. A record that is renewed may be absent for a moment. */
    if (worst != SORT_UNKNOWN) {
        database->verdict = worst;
        write_renewal(visit, is_affected);
    }
}

static void conclude(struct local *local)
{
    const struct sort_visit *visit = local->sort_order->visit;
    struct sorted_database *database = visit->database;
    char record[SORT_RECORD_SIZE];
    char query[SORT_QUERY_SIZE];
    struct text text;
    bool has_changed;

    text_init(&text, record, sizeof record);
    judge_database(local, &text);
    ASSERT(!text_overflowed(&text));
    has_changed = visit->count == 0 ? database->has_record : !text_equal(record, visit->record);
    database->is_record_due = has_changed && !may_write(local);
    if (!has_changed || !may_write(local)) {
        finish_visit(local);
        return;
    }
    text_init(&text, query, sizeof query);
    text_add(&text, "SET LOCAL lock_timeout = '100ms'; ");
    sort_statement_store(database->oid, record, &text);
    ask(local, &text, on_stored);
}

static void on_order(void *owner, const struct sql_result *result);

/* Each collation has its own query, so that one whose locale is missing hides no other. */
static void probe_next(struct local *local)
{
    const struct sort_visit *visit = local->sort_order->visit;
    char query[SORT_QUERY_SIZE];
    struct text text;

    if (visit->probed == visit->count) {
        conclude(local);
        return;
    }
    text_init(&text, query, sizeof query);
    sort_query_order(visit->probes[visit->probed].collation, visit->names[visit->probed], &text);
    ask(local, &text, on_order);
}

static void on_order(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct sort_visit *visit = local->sort_order->visit;

    if (result->failure == SQL_FAILURE_NONE) {
        visit->probes[visit->probed].order = number_at(result, 0, 0);
        visit->probes[visit->probed].loose_order = number_at(result, 0, 1);
    } else if (result->failure == SQL_FAILURE_STATEMENT) {
        note_failure(local, result->text);
    } else {
        fail_visit(local, result->text);
        return;
    }
    visit->probed++;
    probe_next(local);
}

static void on_collations(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct sort_visit *visit = local->sort_order->visit;

    if (result->failure != SQL_FAILURE_NONE) {
        fail_visit(local, result->text);
        return;
    }
    ASSERT(result->row_count <= SORT_COLLATIONS_MAX);
    visit->count = result->row_count;
    for (uint32_t row = 0; row < visit->count; row++) {
        visit->probes[row] = (struct sort_probe){
            .collation = number_at(result, row, 0),
            .version = number_at(result, row, 1),
            .is_current = is_true_at(result, row, 2),
            .is_used = is_true_at(result, row, 3),
        };
        text_copy_cut(visit->names[row], sizeof visit->names[row], sql_cell(result, row, 4));
    }
    if (visit->count != 0 && sql_cell(result, 0, 5) != NULL) {
        text_copy_cut(visit->record, sizeof visit->record, sql_cell(result, 0, 5));
    }
    probe_next(local);
}

/* --- Which database is next. --- */

/* The one whose last visit is the oldest, of those with at least this turn; NULL: none. */
static struct sorted_database *find_oldest(const struct local *local, enum turn least)
{
    const struct sort_order *state = local->sort_order;
    struct sorted_database *oldest = NULL;

    for (uint32_t i = 0; i < state->count; i++) {
        struct sorted_database *one = &state->databases[i];

        if (one->turn >= least && is_of_interest(local, one) &&
            (oldest == NULL || one->visited_ms < oldest->visited_ms)) {
            oldest = one;
        }
    }
    return oldest;
}

static void visit_next(struct local *local, enum turn least)
{
    struct sort_order *state = local->sort_order;
    struct sorted_database *database = find_oldest(local, TURN_NOW);
    char query[SORT_QUERY_SIZE];
    struct text text;
    struct err err;

    database = database != NULL ? database : find_oldest(local, least);
    if (database == NULL) {
        return;
    }
    ASSERT(state->visit == NULL && state->sql == NULL);
    state->visit = calloc(1, sizeof *state->visit);
    ASSERT(state->visit != NULL);
    state->visit->database = database;
    database->turn = TURN_IN_ROUND;
    if (open_session(local, database->name, &err) != STATUS_OK) {
        fail_visit(local, err.text);
        return;
    }
    text_init(&text, query, sizeof query);
    sort_query_collations(local->data_version, &text);
    ask(local, &text, on_collations);
}

static void step_round(struct local *local)
{
    struct sorted_database *oldest = find_oldest(local, TURN_IN_ROUND);
    const uint64_t now_ms = clock_boot_ms();

    if (oldest != NULL && oldest->turn == TURN_IN_ROUND &&
        time_since(now_ms, local->sort_order->round_ms) >= ROUND_STEP_MS &&
        time_since(now_ms, oldest->visited_ms) >= ROUND_EVERY_MS) {
        local->sort_order->round_ms = now_ms;
        oldest->turn = TURN_SOON;
    }
}

/* After a reload people want to see whether their change has had an effect. */
static void note_changes(struct local *local)
{
    struct sort_order *state = local->sort_order;
    const bool was_reloaded = state->conf_wall_ms != local->up.memory.conf_load_wall_ms;
    const bool has_new_role = state->was_in_recovery != local->facts.in_recovery;

    state->conf_wall_ms = local->up.memory.conf_load_wall_ms;
    state->was_in_recovery = local->facts.in_recovery;
    for (uint32_t i = 0; i < state->count; i++) {
        struct sorted_database *one = &state->databases[i];

        if (one->is_record_due && may_write(local)) {
            one->is_record_due = false;
            one->turn = TURN_NOW;
        } else if (has_new_role && one->verdict != SORT_SAME) {
            one->turn = TURN_NOW;
        } else if (was_reloaded && one->turn == TURN_IN_ROUND) {
            one->turn = TURN_SOON;
        }
    }
}

/* --- The list of databases. --- */

static void on_dropped(void *owner, const struct sql_result *result)
{
    if (result->failure != SQL_FAILURE_NONE) {
        log_debug("the sort order of a dropped database is removed later: %s", result->text);
    }
    hang_up(owner);
}

/* A later database may get the OID of a dropped one. */
static void drop_records(struct local *local, const struct sql_result *result)
{
    char query[SORT_QUERY_SIZE];
    struct text text;
    struct err err;
    uint32_t count = 0;

    text_init(&text, query, sizeof query);
    text_add(&text, "SET LOCAL lock_timeout = '100ms'");
    for (uint32_t row = 0; row < result->row_count && count < DROPS_MAX; row++) {
        if (sql_cell(result, row, 1) == NULL) {
            text_add(&text, "; ");
            sort_statement_store(number_at(result, row, 0), "", &text);
            count++;
        }
    }
    ASSERT(!text_overflowed(&text));
    if (count != 0 &&
        (open_session(local, NULL, &err) != STATUS_OK ||
         sql_query(local->sort_order->sql, query, 2 * LOCAL_QUERY_MS, on_dropped, local, &err) !=
             STATUS_OK)) {
        log_debug("the sort order of a dropped database is removed later: %s", err.text);
        hang_up(local);
    }
}

static void take_list(struct sort_order *state, const struct sql_result *result)
{
    struct sorted_database *databases = calloc(result->row_count + 1, sizeof *databases);
    uint32_t count = 0;
    uint32_t old = 0;

    ASSERT(databases != NULL);
    for (uint32_t row = 0; row < result->row_count; row++) {
        const uint32_t oid = number_at(result, row, 0);
        struct sorted_database *one = &databases[count];

        if (sql_cell(result, row, 1) == NULL) {
            continue;
        }
        while (old < state->count && state->databases[old].oid < oid) {
            old++;
        }
        if (old < state->count && state->databases[old].oid == oid) {
            *one = state->databases[old];
        }
        one->turn = one->stamp != number_at(result, row, 3) ? TURN_NOW : one->turn;
        one->oid = oid;
        text_copy_cut(one->name, sizeof one->name, sql_cell(result, row, 1));
        one->has_record = is_true_at(result, row, 2);
        one->stamp = number_at(result, row, 3);
        count++;
    }
    free(state->databases);
    state->databases = databases;
    state->count = count;
}

static void on_list(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct sort_order *state = local->sort_order;

    if (result->failure != SQL_FAILURE_NONE || state->sql != NULL) {
        log_debug("the databases are listed again: %s", result->text);
        return;
    }
    take_list(state, result);
    note_changes(local);
    step_round(local);
    tell(local);
    if (may_write(local)) {
        drop_records(local, result);
    }
    if (state->sql == NULL) {
        visit_next(local, TURN_SOON);
    }
}

void local_allow_sort_record(struct local *local, bool is_allowed)
{
    local->sort_order->is_allowed = is_allowed;
}

void sort_order_watch(struct local *local)
{
    struct sort_order *state = local->sort_order;
    const uint64_t now_ms = clock_boot_ms();
    char query[SORT_QUERY_SIZE];
    struct text text;

    if (state->sql != NULL) {
        return;
    }
    if (state->listed_ms != 0 && time_since(now_ms, state->listed_ms) < LIST_EVERY_MS &&
        state->was_in_recovery == local->facts.in_recovery) {
        visit_next(local, TURN_NOW);
        return;
    }
    text_init(&text, query, sizeof query);
    sort_query_databases(local->data_version, &text);
    ASSERT(!text_overflowed(&text));
    state->listed_ms = watch_ask(local, query, on_list) ? now_ms : 0;
}

void sort_order_forget(struct local *local)
{
    hang_up(local);
    free(local->sort_order->databases);
    *local->sort_order = (struct sort_order){.is_allowed = local->sort_order->is_allowed};
}
