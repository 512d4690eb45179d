#include "pgctl/listen_sys.h"

#include <string.h>

#include "tests/lib/test.h"

static void test_only_one_address_among_several_can_be_missed(void **state)
{
    (void)state;
    assert_true(listen_has_others("127.0.0.1,10.0.0.1", "10.0.0.1"));
    assert_true(listen_has_others("db1, localhost", "db1"));
    assert_false(listen_has_others("10.0.0.1", "10.0.0.1")); /* PostgreSQL itself does not start. */
    assert_false(listen_has_others("127.0.0.1,10.0.0.11", "10.0.0.1"));
    assert_false(listen_has_others("0.0.0.0,::", "10.0.0.1"));
}

static void test_an_address_that_this_machine_lacks_is_named(void **state)
{
    struct err err;

    (void)state;
    test_ok(listen_check("127.0.0.1", &err), &err);
    test_ok(listen_check("localhost", &err), &err);
    assert_int_equal(listen_check("192.0.2.1", &err), STATUS_NOT_FOUND); /* Nothing is sent. */
    assert_non_null(strstr(err.text, "does not have the address 192.0.2.1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_one_address_among_several_can_be_missed),
        cmocka_unit_test(test_an_address_that_this_machine_lacks_is_named),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
