#include "pgctl/sql/standby_slots.h"

#include "base/attr.h"
#include "tests/lib/test.h"

static void assert_of_sync(
    const struct pg_sync *sync, const struct pg_slots *slots, const char *expected)
{
    char data[256];
    struct text text;

    text_init(&text, data, sizeof data);
    standby_slots_of_sync(sync, slots, &text);
    assert_string_equal(data, expected);
}

static void assert_of_user(const char *given, const struct pg_slots *slots, const char *expected)
{
    char data[256];
    struct text text;

    text_init(&text, data, sizeof data);
    standby_slots_of_user(given, slots, "n1", &text);
    assert_string_equal(data, expected);
}

TEST(test_subscribers_wait_for_the_standbys_that_commits_wait_for)
{
    struct pg_sync sync = {.wanted = 1, .count = 2};
    struct pg_slots slots = {.count = 0};

    sync.standbys[0] = (struct pg_standby){.node = 2, .name = "Db-2"};
    sync.standbys[1] = (struct pg_standby){.node = 3, .name = "db.2"};
    slots.items[slots.count++] = (struct pg_slot){.node = 3, .name = "db_2_00000003"};
    assert_of_sync(&sync, &slots, "db_2,db_2_00000003");
    sync.holds = true;
    assert_of_sync(&sync, &slots, "");
    sync.holds = false;
    sync.wanted = 0;
    assert_of_sync(&sync, &slots, "");
}

TEST(test_a_list_loses_only_the_members_that_never_have_a_slot_here)
{
    struct pg_slots slots = {.count = 0};

    assert_of_user(" N1, \"n2\",n10 , witness", &slots, "n2,n10,witness");
    text_copy_cut(slots.slotless[slots.slotless_count++], PG_NAME_SIZE, "n1");
    text_copy_cut(slots.slotless[slots.slotless_count++], PG_NAME_SIZE, "witness");
    assert_of_user("n1,n2,witness,barman", &slots, "n2,barman");
    assert_of_user("n1", &slots, "");
    assert_of_user("", &slots, "");
}

TEST(test_a_slot_is_awaited_if_it_is_behind_lost_logical_or_missing)
{
    static const char *const awaited[] = {"behind", "lost", "logical", "missing"};
    struct slot_found found[4];
    const struct slot_scene scene = {.found = found, .found_count = ARRAY_SIZE(found)};
    char name[PG_NAME_SIZE];

    found[0] = (struct slot_found){.name = "n2", .restart_lsn = 0x900};
    found[1] = (struct slot_found){.name = "behind", .restart_lsn = 0x8ff};
    found[2] = (struct slot_found){.name = "lost", .restart_lsn = 0x900, .is_lost = true};
    found[3] = (struct slot_found){.name = "logical", .restart_lsn = 0x900, .is_logical = true};
    assert_false(standby_slots_find_awaited("", &scene, 0x900, name));
    assert_false(standby_slots_find_awaited("n2", &scene, 0x900, name));
    for (size_t i = 0; i < ARRAY_SIZE(awaited); i++) {
        char list[PG_NAME_SIZE];
        struct text text;

        text_init(&text, list, sizeof list);
        text_addf(&text, "n2, %s", awaited[i]);
        assert_true(standby_slots_find_awaited(list, &scene, 0x900, name));
        assert_string_equal(name, awaited[i]);
    }
}
