#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "cli/kit/recovery/line.h"

#define SECOND UINT64_C(1000)

/* A restore has left timeline 2 at 100 s, and its undo has left timeline 3 at 200 s. */
static const char after_undo[] = "1\t0/5000000\tno recovery target specified\n"
                                 "2\t0/9000000\tno recovery target specified\n"
                                 "# pgbaton left timeline 3 at 200000\n"
                                 "# pgbaton left timeline 2 at 100000\n";

static void test_a_time_is_on_the_line_that_served_then(void **state)
{
    (void)state;
    assert_int_equal(line_at("", 1, 5), 1);
    assert_int_equal(line_at(after_undo, 4, 50 * SECOND), 2);
    assert_int_equal(line_at(after_undo, 4, 100 * SECOND), 2);
    assert_int_equal(line_at(after_undo, 4, 100 * SECOND + 1), 3);
    assert_int_equal(line_at(after_undo, 4, 201 * SECOND), 4);
    assert_int_equal(line_at("# pgbaton left timeline x\n# pgbaton left timeline 2", 4, 0), 4);
}

static void test_a_new_history_has_each_comment_once(void **state)
{
    char bytes[512];
    struct text history;

    (void)state;
    text_init(&history, bytes, sizeof bytes);
    text_add(&history, "# pgbaton left timeline 2 at 100000\n3\t0/7000000\tbefore\n");
    line_add_left(&history, after_undo, 4, 300 * SECOND);
    line_add_left(&history, after_undo, 4, 300 * SECOND);
    assert_string_equal(
        bytes, "# pgbaton left timeline 2 at 100000\n3\t0/7000000\tbefore\n"
               "# pgbaton left timeline 3 at 200000\n# pgbaton left timeline 4 at 300000\n");
}

static void test_the_last_restore_names_its_node(void **state)
{
    char bytes[512];
    char node[8];
    struct text history;

    (void)state;
    text_init(&history, bytes, sizeof bytes);
    text_add(&history, after_undo);
    assert_int_equal(line_last_kept(bytes, node, sizeof node), 0);
    line_add_kept(&history, 4, "n1");
    line_add_kept(&history, 6, "n2");
    text_add(&history, "7\t0/9000000\tno recovery target specified\n");
    assert_int_equal(line_last_kept(bytes, node, sizeof node), 6);
    assert_string_equal(node, "n2");
}

static struct backups_item made(uint32_t timeline, uint64_t stop_lsn, uint64_t seconds)
{
    return (struct backups_item){
        .system_id = 7,
        .major = 15,
        .timeline = timeline,
        .stop_lsn = stop_lsn,
        .stop_wall_ms = seconds * SECOND};
}

static void test_the_backup_is_the_newest_one_of_the_line_before_the_time(void **state)
{
    struct backups_item items[] = {
        made(1, 0x1000000, 1),  made(1, 0x2000000, 10),  made(2, 0x6000000, 50),
        made(2, 0xA000000, 90), made(3, 0x7000000, 150), made(4, 0xB000000, 250),
    };
    const struct backups backups = {.count = ARRAY_SIZE(items), .items = items};
    struct line line = {.system_id = 7, .major = 15, .timeline = 4, .history = after_undo};

    (void)state;
    items[0].system_id = 6; /* From before a major upgrade. */
    assert_ptr_equal(line_choose_backup(&line, &backups, 300 * SECOND), &items[5]);
    assert_ptr_equal(line_choose_backup(&line, &backups, 251 * SECOND - 1), &items[2]);
    assert_ptr_equal(line_choose_backup(&line, &backups, 20 * SECOND), &items[1]);
    assert_ptr_equal(line_choose_backup(&line, &backups, 5 * SECOND), &items[1]);
    line.major = 16;
    assert_null(line_choose_backup(&line, &backups, 300 * SECOND));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_time_is_on_the_line_that_served_then),
        cmocka_unit_test(test_a_new_history_has_each_comment_once),
        cmocka_unit_test(test_the_last_restore_names_its_node),
        cmocka_unit_test(test_the_backup_is_the_newest_one_of_the_line_before_the_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
