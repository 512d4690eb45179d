#include "pgctl/sql/blockers.h"

#include "base/attr.h"
#include "tests/lib/test.h"

/* clang-format off */
#define STANDBY  .in_recovery = true
#define STREAMS  STANDBY, .follows = true, .has_conninfo = true, .has_receiver = true
#define OWES     STREAMS, .holds_commits = true, .timeline = 1, .upstream_timeline = 2
#define WAS_CUT  STANDBY, .has_sync_rule = true
#define ORPHANED STANDBY, .follows = true, .primary_changes = true

TEST(test_only_a_node_that_a_new_primary_needs_is_in_a_change)
{
    static const struct {
        bool is_in_change;
        struct blocker_scene scene;
    } rows[] = {
        /* A primary. */
        {false, {.action = PG_ACTION_NONE}},
        {false, {.is_cut = true, .has_sync_rule = true, .primary_changes = true}},
        {false, {.action = PG_ACTION_PREPARE_STOP}},
        {false, {.action = PG_ACTION_RELOAD}},
        /* Actions, for which an operator may ask in a pause. */
        {true,  {.action = PG_ACTION_PROMOTE, .is_paused = true, .is_free = true}},
        {true,  {.action = PG_ACTION_CUT, .is_paused = true}},
        {true,  {.action = PG_ACTION_START_PRIMARY}},
        {false, {STREAMS, .action = PG_ACTION_FOLLOW}},
        /* A standby that is cut off. */
        {true,  {STANDBY, .is_cut = true}},
        {true,  {STANDBY, .is_cut = true, .is_paused = true}},
        {false, {STANDBY, .is_cut = true, .is_free = true}},
        /* One that the daemon before this one has cut off. */
        {true,  {WAS_CUT}},
        {false, {WAS_CUT, .is_paused = true}},
        {false, {WAS_CUT, .has_conninfo = true}},
        {false, {WAS_CUT, .follows = true}},
        {false, {STANDBY}},
        /* One for which the first commits of a new primary wait. */
        {true,  {OWES}},
        {false, {OWES, .is_paused = true}},
        {false, {STREAMS, .timeline = 1, .upstream_timeline = 2}},
        {false, {STREAMS, .holds_commits = true, .timeline = 2, .upstream_timeline = 2}},
        {false, {STANDBY, .holds_commits = true, .timeline = 1, .upstream_timeline = 2}},
        /* One whose primary has stopped. */
        {true,  {ORPHANED}},
        {false, {ORPHANED, .is_paused = true}},
        {false, {ORPHANED, .has_receiver = true}},
        {false, {STANDBY, .follows = true}},
    };

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        if (blockers_change_is_under_way(&rows[i].scene) != rows[i].is_in_change) {
            fail_msg("row %zu is judged wrongly", i);
        }
    }
}

TEST(test_a_pause_or_the_setting_spares_all_sessions_unless_a_change_waits)
{
    static const struct {
        const char *why;
        struct blocker_scene scene;
    } rows[] = {
        {"",                             {.ends_sessions = true}},
        {"end_blocking_sessions is off", {.ends_sessions = false}},
        {"the cluster is paused",        {.ends_sessions = true, .is_paused = true}},
        {"the cluster is paused",        {.ends_sessions = true, .is_free = true}},
        {"the cluster is paused",        {.ends_sessions = false, .is_paused = true}},
    };

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        const char *why = blockers_why_all_stay(&rows[i].scene, false);

        assert_string_equal(why == NULL ? "" : why, rows[i].why);
        assert_null(blockers_why_all_stay(&rows[i].scene, true));
    }
}

TEST(test_only_known_users_are_ordinary_and_the_work_of_all_others_is_spared)
{
    static const struct blocker_role roles[] = {
        {"app", false}, {"app admin", true}, {"boss", true}, {"boss junior", false},
    };
    static const struct {
        bool is_ordinary;
        bool is_work;
        struct blocker session;
    } rows[] = {
        {true,  false, {.client = "app shop [local]", .activity = "SELECT"}},
        {true,  false, {.client = "boss shop", .activity = "", .is_autovacuum = true}},
        {false, true,  {.client = "boss shop [local]", .activity = "VACUUM"}},
        {false, true,  {.client = "boss shop [local]", .activity = "idle in transaction"}},
        {false, true,  {.client = "boss shop [local]", .activity = ""}},
        {false, false, {.client = "boss shop [local]", .activity = "idle"}},
        {false, false, {.client = "boss shop [local]", .activity = "authentication"}},
        {false, false, {.client = "boss shop [local]", .activity = "startup waiting"}},
        {false, false, {.client = "boss shop [local]", .activity = "SELECT", .is_own = true}},
        /* Roles that were made after the last look. */
        {false, true,  {.client = "new shop [local]", .activity = "SELECT"}},
        {false, true,  {.client = "apple shop [local]", .activity = "SELECT"}},
        {false, true,  {.client = "", .activity = ""}},
        /* Two roles fit, and one of them is a superuser. */
        {false, true,  {.client = "app admin shop [local]", .activity = "SELECT"}},
        {false, true,  {.client = "boss junior shop [local]", .activity = "SELECT"}},
    };
    const struct blocker_scene scene = {.roles = roles, .role_count = ARRAY_SIZE(roles)};

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        if (blocker_is_ordinary(&scene, &rows[i].session) != rows[i].is_ordinary ||
            blocker_is_superusers_work(&scene, &rows[i].session) != rows[i].is_work) {
            fail_msg("row %zu is judged wrongly", i);
        }
    }
}
/* clang-format on */

TEST(test_before_the_roles_are_read_no_user_is_ordinary)
{
    const struct blocker_scene scene = {.roles = NULL};
    const struct blocker session = {.client = "app shop [local]", .activity = "SELECT"};

    assert_false(blocker_is_ordinary(&scene, &session));
}
