#include "pgctl/sql/slot_plan.h"

#include <string.h>

#include "base/attr.h"
#include "pgctl/slot_places.h"
#include "tests/lib/test.h"

#define PATIENCE_MS 60000

/* clang-format 14 crashes on a table whose rows have different lengths. */
#define FOUND(...)  \
    {               \
        __VA_ARGS__ \
    }
#define WISH(...)   \
    {               \
        __VA_ARGS__ \
    }

static const struct slot_plan no_steps;

static struct slot_scene scene_of(struct slot_found *found, uint32_t count)
{
    return (struct slot_scene){
        .found = found,
        .found_count = count,
        .most = 10,
        .end_lsn = 0x900,
        .now_ms = 1000,
        .patience_ms = PATIENCE_MS,
        .use_slots = true,
    };
}

/* Compares the steps, as "drop a, make b, move c 200", and returns how many slots are needed. */
static uint32_t assert_plan(const struct slot_scene *scene, const char *expected)
{
    static const char *const verbs[] = {"drop", "make", "move"};
    struct slot_step steps[16];
    struct slot_plan plan = {.steps = steps};
    char data[256];
    struct text text;

    slot_plan_make(scene, &plan);
    text_init(&text, data, sizeof data);
    for (uint32_t i = 0; i < plan.count; i++) {
        text_addf(&text, "%s%s %s", i > 0 ? ", " : "", verbs[steps[i].verb], steps[i].name);
        if (steps[i].verb == SLOT_MOVE) {
            text_addf(&text, " %x", (unsigned)steps[i].lsn);
        }
        assert_true(steps[i].verb != SLOT_DROP || steps[i].why != NULL);
    }
    assert_string_equal(data, expected);
    return plan.needed;
}

TEST(test_the_drop_of_a_slot_whose_reader_has_moved_is_told_as_routine)
{
    struct slot_found found = FOUND(.name = "n3", .has_xmin = true);
    const struct slot_wish wish = {.name = "n3", .is_kept = true, .is_elsewhere = true};
    struct slot_scene scene = scene_of(&found, 1);
    struct slot_step steps[2];
    struct slot_plan plan = {.steps = steps};

    scene.wishes = &wish;
    scene.wish_count = 1;
    slot_plan_make(&scene, &plan);
    assert_int_equal(plan.count, 1);
    assert_non_null(strstr(steps[0].why, "This is routine"));
}

TEST(test_only_slots_that_nobody_needs_are_dropped_and_none_in_a_pause)
{
    struct slot_found found[] = {
        FOUND(.name = "unknown"),
        FOUND(.name = "pg_conflict_detection", .has_xmin = true),
        FOUND(.name = "read", .is_active = true),
        FOUND(.name = "ignored", .is_spared = true),
        FOUND(.name = "subscription", .is_logical = true),
        FOUND(.name = "absent"),
    };
    const struct slot_wish wish = {.name = "absent"};
    struct slot_scene scene = scene_of(found, ARRAY_SIZE(found));

    scene.wishes = &wish;
    scene.wish_count = 1;
    assert_plan(&scene, "drop unknown, drop absent");
    scene.use_slots = false;
    assert_plan(&scene, "drop absent");
    scene.is_paused = true;
    assert_plan(&scene, "");
}

TEST(test_a_standby_keeps_logical_slots_until_it_follows_another_primary)
{
    struct slot_found found = {.name = "subscription", .is_logical = true};
    struct slot_scene scene = scene_of(&found, 1);

    scene.in_recovery = true;
    slot_plan_remember(&scene, NULL, &no_steps);
    assert_plan(&scene, "");
    scene.follows = true;
    assert_plan(&scene, "drop subscription");
}

TEST(test_a_users_slot_on_a_standby_stays_and_so_does_its_block)
{
    struct slot_found found[] = {
        FOUND(.name = "own", .is_logical = true, .is_unmarked = true),
        FOUND(.name = "invalidated", .is_logical = true, .is_unmarked = true, .is_lost = true),
        FOUND(.name = "blocked", .is_blocked = true),
        FOUND(.name = "former_setting", .is_logical = true, .is_unmarked = true, .was_ours = true),
        FOUND(.name = "leftover", .is_logical = true),
    };
    struct slot_scene scene = scene_of(found, ARRAY_SIZE(found));

    scene.in_recovery = scene.follows = true;
    assert_plan(&scene, "drop former_setting, drop leftover");
}

TEST(test_an_unknown_slot_waits_for_its_reader_but_that_of_a_member_does_not)
{
    struct slot_found first[] = {
        FOUND(.name = "barman", .is_active = true),
        FOUND(.name = "removed", .is_active = true),
        FOUND(.name = "found", .restart_lsn = 0x100),
    };
    struct slot_found second[] = {
        FOUND(.name = "barman"), FOUND(.name = "removed"), FOUND(.name = "found"),
        FOUND(.name = "never_read")};
    const struct slot_wish member = {.name = "removed", .is_kept = true};
    struct slot_scene before = scene_of(first, ARRAY_SIZE(first));
    struct slot_scene scene = scene_of(second, ARRAY_SIZE(second));

    before.wishes = &member;
    before.wish_count = 1;
    slot_plan_remember(&before, NULL, &no_steps);
    assert_plan(&before, "");
    scene.now_ms += PATIENCE_MS - 1;
    slot_plan_remember(&scene, &before, &no_steps);
    assert_plan(&scene, "drop removed");
    scene.now_ms++;
    assert_plan(&scene, "drop barman, drop removed, drop found");
}

TEST(test_a_slot_that_was_just_made_waits_for_no_reader_when_its_member_leaves)
{
    struct slot_found found[] = {
        FOUND(.name = "barman", .is_active = true), FOUND(.name = "n2", .is_active = true)};
    const struct slot_wish member = {.name = "n2", .is_kept = true, .is_made = true};
    struct slot_scene before = scene_of(NULL, 0);
    struct slot_scene scene = scene_of(found, ARRAY_SIZE(found));
    struct slot_step step;
    struct slot_plan planned = {.steps = &step};

    before.wishes = &member;
    before.wish_count = 1;
    slot_plan_make(&before, &planned);
    slot_plan_remember(&scene, &before, &planned);
    found[0].is_active = found[1].is_active = false;
    assert_plan(&scene, "drop n2");
}

TEST(test_a_new_slot_waits_for_its_first_reader)
{
    struct slot_found first[] = {
        FOUND(.name = "barman"), FOUND(.name = "decoded_here", .is_logical = true)};
    struct slot_found later[] = {first[0], first[1]};
    struct slot_scene empty = scene_of(NULL, 0);
    struct slot_scene before = scene_of(first, ARRAY_SIZE(first));
    struct slot_scene scene = scene_of(later, ARRAY_SIZE(later));

    empty.in_recovery = before.in_recovery = scene.in_recovery = true;
    before.follows = scene.follows = true;
    slot_plan_remember(&before, &empty, &no_steps);
    assert_plan(&before, "");
    scene.now_ms += PATIENCE_MS - 1;
    slot_plan_remember(&scene, &before, &no_steps);
    assert_plan(&scene, "");
    scene.now_ms++;
    assert_plan(&scene, "drop barman, drop decoded_here");
    empty.in_recovery = false;
    slot_plan_remember(&before, &empty, &no_steps);
    assert_plan(&before, "drop decoded_here");
}

TEST(test_slots_move_forward_as_far_as_the_wal_goes)
{
    struct slot_found found[] = {
        FOUND(.name = "behind", .restart_lsn = 0x100),
        FOUND(.name = "ahead", .restart_lsn = 0x300),
        FOUND(.name = "far", .restart_lsn = 0x100),
        FOUND(.name = "lost", .is_lost = true),
    };
    const struct slot_wish wishes[] = {
        WISH(.name = "behind", .is_kept = true, .lsn = 0x200),
        WISH(.name = "ahead", .is_kept = true, .lsn = 0x200),
        WISH(.name = "far", .is_kept = true, .lsn = 0x5000),
        WISH(.name = "lost", .is_kept = true, .is_made = true, .lsn = 0x200),
    };
    struct slot_scene scene = scene_of(found, ARRAY_SIZE(found));

    scene.wishes = wishes;
    scene.wish_count = ARRAY_SIZE(wishes);
    assert_plan(&scene, "drop lost, move behind 200, move far 900, make lost");
}

TEST(test_without_room_the_first_slots_are_made_and_the_others_still_move)
{
    struct slot_found found[] = {
        FOUND(.name = "unknown"), FOUND(.name = "c", .restart_lsn = 0x100)};
    const struct slot_wish wishes[] = {
        WISH(.name = "a", .is_kept = true, .is_made = true),
        WISH(.name = "b", .is_kept = true, .is_made = true),
        WISH(.name = "c", .is_kept = true, .is_made = true, .lsn = 0x200),
    };
    struct slot_scene scene = scene_of(found, ARRAY_SIZE(found));

    scene.wishes = wishes;
    scene.wish_count = ARRAY_SIZE(wishes);
    scene.most = 2;
    assert_int_equal(assert_plan(&scene, "drop unknown, make a, move c 200"), 3);
}

TEST(test_places_are_whole_and_are_read_in_each_form_of_a_position)
{
    char data[24];
    struct text places;

    text_init(&places, data, sizeof data);
    slot_places_add(&places, "ab", 0x5027170);
    slot_places_add(&places, "long", 0x5027170);
    slot_places_add(&places, "a", UINT64_C(0x100000060));
    assert_string_equal(data, "ab 0/5027170,a 1/60");
    assert_int_equal(slot_places_find(data, "a"), UINT64_C(0x100000060));
    assert_int_equal(slot_places_find(data, "long"), 0);
    assert_int_equal(slot_places_find("a 0/05027170", "a"), 0x5027170);
    assert_int_equal(slot_places_find("a FFFFFFFF/FFFFFFFF", "a"), UINT64_MAX);
    assert_int_equal(slot_places_find("a,a ,a 0/000000000000000000000001", "a"), 0);
}

TEST(test_the_slot_for_the_copy_of_one_table_is_known_by_its_name)
{
    assert_true(slot_is_of_one_table("pg_16390_sync_16384_7455"));
    assert_false(slot_is_of_one_table("pg__sync_1"));
    assert_false(slot_is_of_one_table("pg_16390_orders"));
    assert_false(slot_is_of_one_table("p"));
}
