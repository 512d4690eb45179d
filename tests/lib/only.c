/*
 * A test program that is linked with `-u test_only` runs only the test that the variable TEST_ONLY
 * names. tests/mutants.py needs this, because some programs take many seconds as a whole.
 */
#include <stdlib.h>

#include "tests/lib/test.h"

void test_only(void) __attribute__((constructor));

void test_only(void)
{
    cmocka_set_test_filter(getenv("TEST_ONLY"));
}
