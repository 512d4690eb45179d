#include "pgctl/format/pending.h"

#include <string.h>

#include "base/text.h"
#include "pgctl/pgctl.h"
#include "tests/lib/test.h"

#define ROOM sizeof((struct pg_facts *)NULL)->pending_restart_reason

/* Three settings in `length` bytes. The one in the middle has a long value. */
static const char *reasons_of(size_t length)
{
    static const char end[] = "\"}, \"c\" : {\"old_value\" : \"1\", \"new_value\" : \"2\"} }";
    static char reasons[ROOM + 1];
    struct text text;

    text_init(&text, reasons, sizeof reasons);
    text_add(&text, "{ \"a\" : {\"old_value\" : \"\\\"}\", \"new_value\" : \"\\\\\"}, ");
    text_add(&text, "\"b\" : {\"old_value\" : \"\", \"new_value\" : \"");
    while (text.length + strlen(end) < length) {
        text_add(&text, "x");
    }
    text_add(&text, end);
    return reasons;
}

TEST(test_settings_that_do_not_fit_are_counted)
{
    char copy[ROOM];

    pending_copy(copy, sizeof copy, reasons_of(ROOM - 1));
    assert_string_equal(copy, reasons_of(ROOM - 1));
    pending_copy(copy, sizeof copy, reasons_of(ROOM));
    assert_true(text_starts_with(
        copy, "{ \"a\" : {\"old_value\" : \"\\\"}\", \"new_value\" : \"\\\\\"}, \""));
    assert_true(
        text_ends_with(copy, "}, \"and 1 more\" : {\"old_value\" : \"\", \"new_value\" : \"\"} }"));
}
