#include "base/status.h"

#include <string.h>

#include "base/text.h"
#include "tests/lib/test.h"

TEST(test_err_says_what_happened)
{
    struct err err;
    const enum status status = ERR(&err, TIMEOUT, "no answer from \"%s\" in %d ms", "n2", 500);

    assert_int_equal(status, STATUS_TIMEOUT);
    assert_int_equal(err.status, STATUS_TIMEOUT);
    assert_string_equal(err.text, "no answer from \"n2\" in 500 ms");
}

TEST(test_context_goes_before_the_text)
{
    struct err err;

    (void)ERR(&err, IO, "disk is gone");
    err_add_context(&err, "could not save \"%s\"", "vote");
    err_add_context(&err, "term %d", 7);
    assert_string_equal(err.text, "term 7: could not save \"vote\": disk is gone");
    assert_int_equal(err.status, STATUS_IO);
}

TEST(test_err_may_be_made_of_its_own_text)
{
    struct err err;

    (void)ERR(&err, IO, "disk is gone");
    (void)ERR(&err, FULL, "rather: %s", err.text);
    assert_string_equal(err.text, "rather: disk is gone");
    assert_int_equal(err.status, STATUS_FULL);
}

TEST(test_a_long_text_keeps_its_remedy)
{
    char longer[2 * sizeof((struct err *)0)->text];
    struct err err;

    memset(longer, 'x', sizeof longer);
    longer[sizeof longer - 1] = '\0';
    (void)ERR(&err, INVALID, "\"%s\" is no directory: make it", longer);
    assert_non_null(strstr(err.text, "[...]"));
    assert_true(text_ends_with(err.text, "is no directory: make it"));
    err_add_context(&err, "line %d", 3);
    assert_true(text_starts_with(err.text, "line 3: \"xxx"));
    assert_true(text_ends_with(err.text, ": make it"));
    (void)ERR(&err, INVALID, "one\ntwo");
    assert_string_equal(err.text, "one\ntwo");
}
