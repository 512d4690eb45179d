/* Which change a finding names, and the events of an outage. */
#include "pgctl/effects/tell.h"

#include <string.h>

#include "tests/lib/test.h"

#define NOW_MS UINT64_C(1000000)

/* The newest comes first. */
static const struct changes changes = {
    .last =
        {
               {NOW_MS, {CHANGE_ROLE, 1, "app"}},
               {NOW_MS, {CHANGE_DATABASE, 1, "other"}},
               {NOW_MS, {CHANGE_PROMOTION, 1, ""}},
               {NOW_MS - 300000, {CHANGE_DEFAULTS, 1, "shop"}},
               },
};

static void expect_hint(
    enum effect_kind kind, const char *sqlstate, const char *role, const char *hint)
{
    struct effect effect = {.kind = kind, .database = "shop", .since_ms = NOW_MS};
    struct findings found = {0};
    struct finding one;
    const char *said;
    size_t at = 0;

    text_copy_cut(effect.sqlstate, sizeof effect.sqlstate, sqlstate);
    text_copy_cut(effect.role, sizeof effect.role, role);
    tell_effect(&effect, &changes, &found);
    assert_true(findings_next(&found, &at, &one));
    assert_null(strstr(one.text, "before"));
    said = strstr(one.remedy, "; ");
    assert_string_equal(said == NULL ? "" : said, hint);
}

TEST(test_a_change_is_named_after_the_advice_and_only_if_it_can_be_the_cause)
{
    const char *role = "; just before this began, the role \"app\" was created or changed";
    const char *promotion = "; just before this began, this server became the primary";
    const char *setting = "; 5 minutes before this began, a parameter was set for \"shop\"";

    expect_hint(EFFECT_CLIENTS_BLOCKED, "", "", "");
    expect_hint(EFFECT_CLIENTS_FAIL, "40P01", "", "");
    expect_hint(EFFECT_CLIENTS_FAIL, "42703", "", "");
    expect_hint(EFFECT_CLIENTS_FAIL, "53100", "", "");
    expect_hint(EFFECT_CLIENTS_FAIL, "42501", "", role);
    expect_hint(EFFECT_CLIENTS_FAIL, "57014", "", setting);
    expect_hint(EFFECT_CLIENTS_FAIL, "XX001", "", promotion);
    expect_hint(EFFECT_CLIENTS_SLOW, "", "", setting);
    expect_hint(EFFECT_CLIENTS_REFUSED, "28P01", "app", role);
    expect_hint(EFFECT_CLIENTS_REFUSED, "28000", "report", promotion);
}

static struct finding finding_of(const struct effect *effect)
{
    struct findings found = {0};
    struct finding one;
    size_t at = 0;

    tell_effect(effect, &changes, &found);
    assert_true(findings_next(&found, &at, &one));
    return one;
}

TEST(test_duplicate_keys_alone_are_a_note_with_the_code_of_the_warning)
{
    const struct finding one = finding_of(
        &(struct effect){.kind = EFFECT_DUPLICATE_KEYS, .database = "shop", .sqlstate = "23505"});

    assert_string_equal(one.name, "transactions_fail");
    assert_string_equal(one.subject, "shop");
    assert_int_equal(one.level, FINDING_NOTE);
    assert_non_null(
        strstr(one.remedy, "this is harmless if the application relies on these errors"));
}

TEST(test_sessions_that_stay_on_a_former_primary_are_to_be_ended)
{
    struct effect effect = {.kind = EFFECT_CLIENTS_FAIL, .writes_to_replica = true};
    struct finding one = finding_of(&effect);

    assert_non_null(strstr(one.remedy, "point them to the VIP"));
    effect.was_primary = true;
    one = finding_of(&effect);
    assert_null(strstr(one.remedy, "VIP"));
    assert_non_null(strstr(one.remedy, "terminate the sessions that write"));
    assert_non_null(strstr(one.remedy, "`on-marked-down shutdown-sessions`"));
    assert_null(strstr(one.remedy, "[...]"));
}

TEST(test_the_advice_for_a_lock_fits_its_holder)
{
    static const struct {
        enum sample_blocker_kind kind;
        const char *who;
        const char *advice;
    } rows[] = {
  /* clang-format off */
        {SAMPLE_BLOCKER_SESSION,
         "pid 139 of the role \"app\", which is idle in a transaction that began 12 min 5 s ago",
         "end that transaction"},
        {SAMPLE_BLOCKER_PREPARED, "a prepared transaction", "ROLLBACK PREPARED"},
        {SAMPLE_BLOCKER_REPLAY, "replayed from the primary", "on the primary that writes this WAL, find the holder"},
        {SAMPLE_BLOCKER_REPLAY_WAITS, "is waiting for an older query here", "on this replica"},
        {SAMPLE_BLOCKER_AUTOVACUUM, "autovacuum", "let the vacuum finish"},
        {SAMPLE_BLOCKER_COMMIT, "pid 139", "is waiting for the synchronous standbys"},
  /* clang-format on */
    };
    struct effect effect = {
        .blocker = {.pid = 139, .role = "app", .is_idle = true, .age_ms = 725000}
    };

    for (size_t i = 0; i < 2 * ARRAY_SIZE(rows); i++) {
        struct finding one;

        effect.kind = i % 2 == 0 ? EFFECT_LOCK_WAIT : EFFECT_CLIENTS_BLOCKED;
        effect.blocker.kind = rows[i / 2].kind;
        one = finding_of(&effect);
        assert_non_null(strstr(one.text, rows[i / 2].who));
        assert_non_null(strstr(one.remedy, rows[i / 2].advice));
        assert_int_equal(strstr(one.text, "139") != NULL, strstr(rows[i / 2].who, "139") != NULL);
    }
}

static const char *event_of(uint64_t *found_ms, enum effect_kind kind, uint64_t now_ms)
{
    static char sentence[200];
    const struct effect effect = {
        .kind = kind, .since_ms = NOW_MS, .sessions = 4, .sqlstate = "42703"};
    struct text text;

    text_init(&text, sentence, sizeof sentence);
    return tell_outage(found_ms, &effect, now_ms, &text) ? sentence : "none";
}

TEST(test_only_the_beginning_and_the_end_of_an_outage_are_events)
{
    uint64_t found_ms = 0;

    assert_string_equal(event_of(&found_ms, EFFECT_LOGINS_REFUSED, NOW_MS), "none");
    assert_string_equal(
        event_of(&found_ms, EFFECT_CLIENTS_FAIL, NOW_MS + 35000),
        "an outage was detected: clients_fail, for 35.0 s so far, in 4 sessions, with SQLSTATE "
        "42703");
    assert_string_equal(event_of(&found_ms, EFFECT_CLIENTS_BLOCKED, NOW_MS + 40000), "none");
    assert_string_equal(
        event_of(&found_ms, EFFECT_LOCK_WAIT, NOW_MS + 55000),
        "the outage is no longer reported, after 20.0 s");
    assert_string_equal(event_of(&found_ms, EFFECT_NONE, NOW_MS + 60000), "none");
}
