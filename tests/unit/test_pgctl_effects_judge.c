/*
 * Stories of a database, told as samples. Each is played with the beginning of its trouble at every
 * second of a period, and with several seeds for what happens by chance.
 */
#include "pgctl/effects/judge.h"

#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "base/prng.h"
#include "base/text.h"
#include "tests/lib/test.h"

#define SEEDS 5

/* What the role "app" does in the database "shop", for each second. */
struct phase {
    uint32_t seconds;
    double writes; /* Transactions that commit, with three rows each. */
    double reads;
    double neighbours; /* Transactions that write and commit in other databases. */
    double errors;     /* They have written three rows before, if `fails_late`. */
    const char *sqlstate;
    const char *message; /* NULL: none. */
    double duplicates;   /* Beside the errors. */
    bool fails_late;
    bool one_session_fails;
    double refusals;
    const char *refused_role;    /* NULL: "app". */
    const char *refused_address; /* NULL: that of its sessions. */
    uint32_t sessions;
    uint32_t working;
    uint32_t fresh;
    uint32_t blocked;
    bool blocker_changes;
    uint32_t slow;
    uint32_t lengthy;
    const char *slow_role; /* NULL: "app". */
    bool is_replica;
    bool has_no_log;
    bool is_cut; /* The reader gets a hundredth of the errors. */
    bool resets_counters;
    bool is_unsampled;
};

struct world {
    struct past past;
    struct sample sample;
    struct prng prng;
    struct effect last;
    enum effect_kind worst;
    uint32_t first_s; /* When the last phase had its first effect. */
};

#define SHOP(s) .seconds = (s), .writes = 20, .reads = 20, .sessions = 8, .working = 8
#define STORY(...)         \
    (const struct phase[]) \
    {                      \
        __VA_ARGS__,       \
        {                  \
            .seconds = 0   \
        }                  \
    }

/* Rare things come by chance, and frequent ones vary by a fifth. */
static uint32_t draw(struct world *world, double rate)
{
    const double mean = rate * SAMPLE_EVERY_MS / 1000;
    uint32_t count = 0;

    if (mean >= 20) {
        return (uint32_t)(mean * (double)(80 + prng_between(&world->prng, 0, 40)) / 100);
    }
    for (int i = 0; i < 40; i++) {
        count += (double)prng_between(&world->prng, 0, 39999) < mean * 1000 ? 1 : 0;
    }
    return count;
}

static struct sample_group *add_group(struct sample *sample, const char *role)
{
    struct sample_group *group = &sample->groups[sample->group_count++];

    *group = (struct sample_group){.database = "shop", .address = "10.0.0.9"};
    text_copy_cut(group->role, sizeof group->role, role);
    return group;
}

static void add_sessions(struct sample *sample, const struct phase *phase)
{
    struct sample_group *group = NULL;

    sample->group_count = 0;
    if (phase->sessions != 0) {
        group = add_group(sample, "app");
        group->sessions = phase->sessions;
        group->working = phase->working;
        group->fresh = phase->fresh;
        group->blocked = phase->blocked;
    }
    group = phase->slow_role != NULL ? add_group(sample, phase->slow_role) : group;
    if (group != NULL) {
        group->slow = phase->slow;
        group->lengthy = phase->lengthy;
    }
    sample->databases[0].blocker = (struct sample_blocker){
        .waiters = phase->blocked,
        .pid = 4711,
        .began = phase->blocker_changes ? (int64_t)sample->now_ms : 1,
    };
}

static void add_duplicates(struct world *world, const struct phase *phase)
{
    const uint32_t count = phase->duplicates > 0 ? draw(world, phase->duplicates) : 0;
    struct sample_log *log = &world->sample.log;

    if (count != 0) {
        log->errors[log->count++] = (struct sample_error){
            .database = "shop", .role = "app", .sqlstate = "23505", .count = count, .pids = 3};
        world->sample.databases[0].rollbacks += count;
    }
}

static void add_log(struct world *world, const struct phase *phase, uint32_t errors)
{
    struct sample_log *log = &world->sample.log;
    const uint32_t refusals = draw(world, phase->refusals);
    struct sample_error *error;

    *log = (struct sample_log){.is_read = !phase->has_no_log, .is_cut = phase->is_cut};
    if (errors != 0 && log->is_read) {
        error = &log->errors[log->count++];
        *error = (struct sample_error){.database = "shop", .role = "app"};
        text_copy_cut(error->sqlstate, sizeof error->sqlstate, phase->sqlstate);
        text_copy_cut(error->message, sizeof error->message, phase->message ? phase->message : "");
        error->count = phase->is_cut ? errors / 100 : errors;
        error->pids = phase->one_session_fails ? 1 : 1U << world->past.samples % 8;
    }
    if (refusals != 0 && log->is_read) {
        error = &log->errors[log->count++];
        *error = (struct sample_error){
            .database = "shop",
            .sqlstate = "28P01",
            .is_fatal = true,
            .count = refusals,
            .pids = 3};
        text_copy_cut(
            error->role, sizeof error->role, phase->refused_role ? phase->refused_role : "app");
        text_copy_cut(
            error->address, sizeof error->address,
            phase->refused_address ? phase->refused_address : "10.0.0.9");
    }
}

static void step(struct world *world, const struct phase *phase)
{
    struct sample *sample = &world->sample;
    struct sample_database *shop = &sample->databases[0];
    const uint32_t writes = draw(world, phase->writes);
    const uint32_t errors = draw(world, phase->errors);
    struct effect effects[EFFECTS_MAX];

    sample->now_ms += SAMPLE_EVERY_MS;
    sample->is_primary = !phase->is_replica;
    sample->committed = writes + draw(world, phase->neighbours);
    sample->aborted = phase->fails_late ? errors : 0;
    if (phase->resets_counters) {
        *shop = (struct sample_database){.name = "shop"};
    }
    shop->commits += draw(world, phase->reads) + (phase->is_replica ? 0 : writes);
    shop->rollbacks += errors;
    shop->written += phase->is_replica ? 0 : 3 * (uint64_t)(writes + sample->aborted);
    shop->read += 10 * (uint64_t)writes + 1000000 * (uint64_t)phase->slow;
    add_sessions(sample, phase);
    add_log(world, phase, errors);
    add_duplicates(world, phase);
    if (!phase->is_unsampled) {
        past_add(&world->past, sample);
        world->last = judge_effects(&world->past, effects) == 0 ? (struct effect){0} : effects[0];
        world->worst = world->last.kind > world->worst ? world->last.kind : world->worst;
    }
}

static void play(struct world *world, const struct phase *phases, uint32_t seed)
{
    memset(world, 0, sizeof *world);
    prng_init(&world->prng, seed);
    world->sample.now_ms = 1000000;
    world->sample.has_counters = true;
    world->sample.database_count = 1;
    world->sample.databases[0] = (struct sample_database){.name = "shop"};
    for (const struct phase *phase = phases; phase->seconds != 0; phase++) {
        const uint32_t seconds = phase->seconds + (phase == phases ? 2 * (seed % 5) : 0);

        world->first_s = 0;
        for (uint32_t second = 2; second <= seconds; second += 2) {
            step(world, phase);
            if (world->first_s == 0 && world->last.kind > EFFECT_LOCK_WAIT) {
                world->first_s = second;
            }
        }
    }
}

/* The story ends with this effect, and only a lock is named before it has lasted for about 30 s. */
static struct effect expect(int line, enum effect_kind kind, const struct phase *phases)
{
    static struct world world;

    for (uint32_t seed = 0; seed < SEEDS; seed++) {
        play(&world, phases, seed);
        if (world.last.kind != kind || (kind > EFFECT_LOCK_WAIT && world.first_s < 28)) {
            fail_msg(
                "line %d, seed %u: effect %d, first at %u s", line, seed, (int)world.last.kind,
                world.first_s);
        }
    }
    return world.last;
}

static void expect_at_most(int line, enum effect_kind kind, const struct phase *phases)
{
    static struct world world;

    for (uint32_t seed = 0; seed < SEEDS; seed++) {
        play(&world, phases, seed);
        if (world.worst > kind) {
            fail_msg("line %d, seed %u: effect %d", line, seed, (int)world.worst);
        }
    }
}

#define QUIET(...)      expect_at_most(__LINE__, EFFECT_NONE, STORY(__VA_ARGS__))
#define ENDS(kind, ...) expect(__LINE__, EFFECT_##kind, STORY(__VA_ARGS__))

/* clang-format off */
#define FAILING(s, code) .seconds = (s), .errors = 20, .sqlstate = (code), .sessions = 8, .working = 8

/* --- Outages. --- */

TEST(test_sessions_fail_and_writes_collapse)
{
    const struct effect effect = ENDS(CLIENTS_FAIL, {SHOP(60)}, {FAILING(44, "XX001")});

    assert_string_equal(effect.database, "shop");
    assert_string_equal(effect.sqlstate, "XX001");
    assert_int_equal(effect.sessions, 8);
    assert_in_range(effect.errors, 450, 750);
}

TEST(test_pings_and_rows_that_are_rolled_back_hide_nothing)
{
    ENDS(CLIENTS_FAIL, {SHOP(60)}, {FAILING(44, "XX001"), .reads = 200, .fails_late = true});
    ENDS(CLIENTS_FAIL, {SHOP(60)}, {FAILING(44, "XX001"), .reads = 20, .neighbours = 40, .fails_late = true});
}

TEST(test_an_outage_never_becomes_usual)
{
    ENDS(CLIENTS_FAIL, {SHOP(60)}, {FAILING(7200, "53100")});
    ENDS(CLIENTS_REFUSED, {SHOP(60)}, {7200, .refusals = 5});
}

TEST(test_it_ends_soon_after_the_repair_and_can_come_back)
{
    ENDS(NONE, {SHOP(60)}, {FAILING(300, "53100")}, {SHOP(16)});
    ENDS(NONE, {SHOP(60)}, {300, .refusals = 5}, {SHOP(16), .fresh = 1});
    ENDS(CLIENTS_FAIL, {SHOP(60)}, {FAILING(60, "53100")}, {SHOP(60)}, {FAILING(44, "53100")});
}

TEST(test_a_lock_is_named_with_its_holder_and_not_by_its_timeouts)
{
    const struct effect effect = ENDS(CLIENTS_BLOCKED, {SHOP(60)},
        {44, .errors = 1.6, .sqlstate = "57014", .sessions = 8, .blocked = 8});

    assert_int_equal(effect.blocker.pid, 4711);
    assert_int_equal(effect.sessions, 8);
}

TEST(test_statements_that_have_become_slow)
{
    assert_true(ENDS(CLIENTS_SLOW, {SHOP(60)}, {44, .writes = 1, .sessions = 8, .slow = 7}).read_factor > 100);
    ENDS(CLIENTS_SLOW, {SHOP(60)}, {44, .sessions = 8, .lengthy = 8});
}

TEST(test_a_role_is_refused_and_its_sessions_dwindle)
{
    assert_string_equal(ENDS(CLIENTS_REFUSED, {SHOP(60)}, {44, .refusals = 5}).role, "app");
    ENDS(LOGINS_REFUSED, {SHOP(60)}, {44, .writes = 20, .reads = 20, .sessions = 5, .working = 5, .refusals = 2});
}

TEST(test_a_pool_that_dwindles_for_minutes)
{
    static struct world world;

    play(&world, STORY({SHOP(60)}, {300, .writes = 20, .sessions = 7, .working = 7, .refusals = 1},
                       {10, .writes = 20, .sessions = 6, .working = 6, .refusals = 1}), 0);
    assert_int_equal(world.last.kind, EFFECT_LOGINS_REFUSED);
}

TEST(test_a_guesser_does_not_hide_a_changed_password)
{
    ENDS(CLIENTS_REFUSED, {SHOP(300), .refusals = 0.3}, {44, .refusals = 30});
}

TEST(test_an_application_that_comes_from_new_addresses)
{
    ENDS(CLIENTS_REFUSED, {SHOP(60)}, {44, .refusals = 5, .refused_address = "10.0.0.10"});
}

TEST(test_sessions_that_are_too_short_to_be_seen_have_no_name)
{
    assert_string_equal(ENDS(CLIENTS_REFUSED, {60, .writes = 3}, {44, .refusals = 3}).role, "");
}

TEST(test_one_new_error_ends_most_transactions)
{
    ENDS(TRANSACTIONS_FAIL, {SHOP(60)}, {SHOP(44), .errors = 100, .sqlstate = "42703"});
    ENDS(TRANSACTIONS_FAIL, {SHOP(60)}, {SHOP(44), .errors = 5000, .sqlstate = "XX002", .is_cut = true});
}

TEST(test_a_habit_that_grows_until_nothing_is_written)
{
    ENDS(CLIENTS_FAIL, {SHOP(300), .errors = 2, .sqlstate = "23514"}, {FAILING(44, "23514")});
    ENDS(TRANSACTIONS_FAIL, {SHOP(300), .errors = 2, .sqlstate = "23505"}, {FAILING(44, "23505")});
    ENDS(TRANSACTIONS_FAIL, {SHOP(300)}, {FAILING(44, "55P03")});
}

TEST(test_an_application_that_mostly_reads)
{
    ENDS(CLIENTS_FAIL, {60, .writes = 2, .reads = 500, .sessions = 8, .working = 8},
         {44, .reads = 500, .errors = 2, .sqlstate = "53100", .sessions = 8, .working = 8});
    ENDS(CLIENTS_FAIL, {60, .reads = 50, .sessions = 8, .working = 8}, {FAILING(44, "XX001")});
    ENDS(CLIENTS_BLOCKED, {60, .reads = 50, .sessions = 8, .working = 8}, {44, .sessions = 8, .blocked = 8});
}

TEST(test_an_application_with_one_session)
{
    ENDS(TRANSACTIONS_FAIL, {60, .writes = 2, .sessions = 1, .working = 1},
         {44, .errors = 2, .sqlstate = "53100", .one_session_fails = true, .sessions = 1, .working = 1});
    ENDS(CLIENTS_REFUSED, {60, .writes = 2, .sessions = 1, .working = 1}, {44, .refusals = 2});
    ENDS(LOCK_WAIT, {60, .writes = 2, .sessions = 1, .working = 1}, {12, .sessions = 1, .blocked = 1});
}

TEST(test_an_order_every_few_seconds)
{
    ENDS(CLIENTS_FAIL, {600, .writes = 0.2, .reads = 1, .sessions = 2, .working = 1},
         {140, .reads = 1, .errors = 0.2, .sqlstate = "53100", .sessions = 2, .working = 1});
}

TEST(test_a_daemon_that_starts_in_the_outage)
{
    ENDS(CLIENTS_FAIL, {FAILING(600, "XX001")});
    ENDS(TRANSACTIONS_FAIL, {FAILING(600, "53100"), .reads = 500});
    ENDS(CLIENTS_BLOCKED, {600, .sessions = 8, .blocked = 8});
}

TEST(test_a_new_primary_that_keeps_the_clients_out)
{
    ENDS(CLIENTS_REFUSED, {60, .writes = 20, .is_replica = true}, {600, .refusals = 5});
    QUIET({60, .is_replica = true}, {600, .refusals = 5});
    QUIET({60, .writes = 20, .is_replica = true}, {SHOP(600), .refusals = 5, .refused_role = "admin"});
}

TEST(test_without_a_log_rollbacks_and_waits_still_count)
{
    assert_string_equal(ENDS(TRANSACTIONS_FAIL, {SHOP(60), .has_no_log = true},
                             {FAILING(44, "XX001"), .has_no_log = true}).sqlstate, "");
    ENDS(CLIENTS_BLOCKED, {SHOP(60), .has_no_log = true}, {44, .sessions = 8, .blocked = 8, .has_no_log = true});
    QUIET({SHOP(600), .errors = 100, .has_no_log = true}, {FAILING(600, ""), .has_no_log = true});
}

/* --- Health. --- */

TEST(test_transactions_that_have_always_failed_in_part)
{
    QUIET({SHOP(900), .errors = 200, .sqlstate = "23505"});
    QUIET({400, .sessions = 8}, {SHOP(900), .errors = 200, .sqlstate = "40001"});
    QUIET({SHOP(300), .errors = 30, .sqlstate = "23505"},
          {60, .writes = 400, .errors = 600, .sqlstate = "23505", .sessions = 8, .working = 8});
}

TEST(test_a_batch_that_ends)
{
    QUIET({300, .writes = 2000, .sessions = 4, .working = 4}, {600, .sessions = 0});
    QUIET({600, .writes = 2000, .sessions = 8, .working = 8}, {SHOP(60)},
          {SHOP(600), .errors = 2, .sqlstate = "23505"});
    for (uint32_t tenths = 1; tenths < 30; tenths += 2) {
        QUIET({600, .writes = 2000, .errors = tenths / 10.0, .sqlstate = "23505", .sessions = 8, .working = 8},
              {SHOP(600), .errors = tenths / 10.0, .sqlstate = "23505"});
    }
}

TEST(test_reports_after_a_batch)
{
    QUIET({SHOP(300)}, {24, .sessions = 8, .slow = 6, .slow_role = "analyst"},
          {600, .sessions = 8, .lengthy = 6, .slow_role = "analyst"});
    QUIET({300, .writes = 20, .sessions = 3, .working = 3}, {24, .sessions = 3, .slow = 3},
          {600, .sessions = 3, .lengthy = 3});
    QUIET({SHOP(300)}, {60, .sessions = 8}, {120, .sessions = 8, .slow = 6});
}

TEST(test_a_stranger_who_guesses_passwords)
{
    QUIET({900, .refusals = 10});
    QUIET({SHOP(60)}, {SHOP(900), .refusals = 10});
    QUIET({SHOP(60)}, {SHOP(60), .refusals = 10}, {900, .refusals = 10});
    QUIET({SHOP(60)}, {900, .sessions = 8, .refusals = 10});
    QUIET({SHOP(60)}, {900, .refusals = 10, .refused_role = "admin"});
    QUIET({SHOP(60)}, {60, .sessions = 0}, {900, .refusals = 10});
    QUIET({SHOP(60)}, {900, .writes = 20, .sessions = 4, .working = 4, .fresh = 1, .refusals = 10});
    QUIET({SHOP(60)}, {20, .writes = 20, .sessions = 4, .working = 4, .fresh = 1, .refusals = 10},
          {900, .writes = 20, .sessions = 4, .working = 4, .refusals = 10});
}

TEST(test_a_person_who_mistypes)
{
    QUIET({900, .errors = 0.3, .sqlstate = "42601", .sessions = 1, .working = 1});
    QUIET({SHOP(60)}, {900, .errors = 0.3, .sqlstate = "42P01", .sessions = 8, .working = 1});
    QUIET({60, .reads = 0.2, .sessions = 1, .working = 1}, {120, .refusals = 0.2});
}

TEST(test_jobs_that_each_wait_briefly_for_a_row)
{
    QUIET({900, .sessions = 2, .working = 1, .blocked = 1, .blocker_changes = true});
    QUIET({SHOP(60)}, {900, .sessions = 2, .working = 1, .blocked = 1, .blocker_changes = true});
}

TEST(test_a_lock_that_holds_up_a_few_is_only_a_warning)
{
    expect_at_most(__LINE__, EFFECT_LOCK_WAIT, STORY({SHOP(60)}, {SHOP(300), .blocked = 5}));
    expect_at_most(__LINE__, EFFECT_LOCK_WAIT, STORY({SHOP(60)}, {300, .sessions = 8, .blocked = 2}));
    QUIET({SHOP(60)}, {8, .sessions = 8, .blocked = 8}, {SHOP(60)});
    ENDS(NONE, {SHOP(60)}, {SHOP(20), .blocked = 1}, {SHOP(6)});
}

TEST(test_an_idle_or_a_very_busy_server)
{
    QUIET({SHOP(60)}, {3600, .sessions = 8}, {SHOP(60)});
    QUIET({SHOP(60)}, {600, .writes = 900, .sessions = 90, .working = 30, .slow = 60}, {SHOP(600)});
}

TEST(test_trouble_that_passes_or_that_nobody_has_seen_last)
{
    QUIET({SHOP(60)}, {FAILING(20, "53100")}, {SHOP(300)});
    QUIET({SHOP(60)}, {FAILING(20, "53100")}, {60, .is_unsampled = true}, {FAILING(16, "53100")}, {SHOP(60)});
    QUIET({SHOP(60)}, {SHOP(2), .resets_counters = true}, {SHOP(300)});
}

TEST(test_a_harmless_new_error_becomes_a_habit)
{
    ENDS(TRANSACTIONS_FAIL, {SHOP(60)}, {SHOP(44), .errors = 100, .sqlstate = "23503"});
    ENDS(NONE, {SHOP(60)}, {SHOP(1200), .errors = 100, .sqlstate = "23503"});
    ENDS(NONE, {SHOP(60)}, {SHOP(1200), .errors = 100, .sqlstate = "23505"});
}

TEST(test_duplicate_keys_alone_are_the_least_effect)
{
    ENDS(DUPLICATE_KEYS, {SHOP(60)}, {SHOP(44), .duplicates = 100});
    ENDS(DUPLICATE_KEYS, {SHOP(60)}, {FAILING(200, "23505"), .reads = 20, .message = "index_tags_on_name"});
    /* A sequence is behind its table. */
    ENDS(TRANSACTIONS_FAIL, {SHOP(60)}, {FAILING(44, "23505"), .reads = 20, .message = "\"tags_pkey\""});
    ENDS(TRANSACTIONS_FAIL, {60, .is_replica = true}, {FAILING(44, "23505"), .reads = 20, .message = "\"tags_pkey\""});
}

TEST(test_duplicate_keys_hide_no_other_effect)
{
    assert_string_equal(ENDS(TRANSACTIONS_FAIL, {SHOP(60)},
        {SHOP(44), .duplicates = 400, .errors = 360, .sqlstate = "42703"}).sqlstate, "42703");
    assert_string_equal(ENDS(TRANSACTIONS_FAIL, {SHOP(60)},
        {SHOP(44), .duplicates = 400, .errors = 400, .sqlstate = "25P02"}).sqlstate, "23505");
    ENDS(LOCK_WAIT, {SHOP(60)}, {SHOP(60), .duplicates = 100, .blocked = 1});
}
/* clang-format on */

TEST(test_writes_that_fail_beside_many_reads_after_a_switchover)
{
    assert_true(
        ENDS(
            TRANSACTIONS_FAIL, {SHOP(60)},
            {FAILING(900, "25006"), .reads = 500, .one_session_fails = true, .is_replica = true})
            .writes_to_replica);
    assert_false(
        ENDS(TRANSACTIONS_FAIL, {60, .is_replica = true}, {FAILING(900, "23514"), .reads = 500})
            .writes_to_replica);
    QUIET({60, .is_replica = true}, {FAILING(900, "22P02"), .reads = 500});
    QUIET({60, .is_replica = true}, {SHOP(900), .errors = 2, .sqlstate = "23514"});
}

TEST(test_a_former_primary_is_told_from_a_replica_that_never_was_one)
{
    const struct phase writes = {
        FAILING(900, "25006"), .one_session_fails = true, .is_replica = true};

    assert_true(ENDS(TRANSACTIONS_FAIL, {SHOP(60)}, writes).was_primary);
    assert_false(ENDS(TRANSACTIONS_FAIL, {60, .is_replica = true}, writes).was_primary);
    assert_false(
        ENDS(TRANSACTIONS_FAIL, {SHOP(60)}, {600, .is_replica = true}, writes).was_primary);
}
