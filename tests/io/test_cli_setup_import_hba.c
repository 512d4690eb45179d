#include "cli/setup/import_hba.h"

#include "tests/lib/test.h"

static void assert_imported(const char *file, uint32_t major, const char *items)
{
    struct ctl *ctl = NULL;
    char text[256];
    char bytes[256];
    struct text all;
    struct err err;

    test_ok(ctl_create(&ctl, &err), &err);
    assert_true(text_copy(text, sizeof text, file));
    text_init(&all, bytes, sizeof bytes);
    for (const struct node *at = import_read_lines(ctl, "f", text, major)->first; at != NULL;
         at = at->next) {
        text_addf(&all, "[%s]", at->text);
    }
    assert_string_equal(bytes, items);
    ctl_destroy(ctl);
}

TEST(test_the_version_decides_whether_a_line_continues)
{
    static const char file[] = "# a \\\r\nlocal a b md5\r\n\r\n host a \\\r\n b all md5 # why";

    assert_imported(file, 14, "[host a  b all md5 # why]");
    assert_imported(file, 13, "[local a b md5][host a \\][b all md5 # why]");
}

TEST(test_another_encoding_costs_a_comment_but_never_a_rule)
{
    assert_imported(
        "# f\xfcr\nlocal \"#\" \\\nb md5 # f\xfcr\nlocal a j\xf6rg md5\n", 14,
        "[local \"#\" b md5][NOT UTF-8 in f, line 4: local a j?rg md5]");
}
