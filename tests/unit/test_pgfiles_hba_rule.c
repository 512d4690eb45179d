/* What pg_hba_file_rules does not show. tests/io/test_pgfiles_hba.c compares the rest with it. */
#include "pgfiles/hba_rule.h"

#include <string.h>

#include "tests/lib/test.h"

static void assert_span(struct hba_span span, const char *text)
{
    assert_int_equal(span.length, strlen(text));
    assert_memory_equal(span.text, text, span.length);
}

TEST(test_spans_are_the_bytes_as_they_are_written)
{
    const struct hba_rule rule = hba_rule_of(
        " host a, \"b #\" u\\\r\nv \"10.0.0.0\"\t255.0.0.0 ident map=x  # \xfc\r\nx", 14);
    char joined[16];

    assert_int_equal(rule.kind, HBA_KIND_RULE);
    assert_span(rule.databases, "a, \"b #\"");
    assert_span(rule.users, "u\\\r\nv");
    assert_span(rule.address.span, "\"10.0.0.0\"\t255.0.0.0");
    assert_span(rule.options, "map=x");
    assert_true(hba_rule_lists_user(&rule, "uv"));
    hba_join(rule.users, joined);
    assert_string_equal(joined, "uv");
    assert_span(hba_without_comment(hba_first_line("a \"#\" \t# b", 14).span), "a \"#\"");
}

TEST(test_a_line_that_we_cannot_judge_is_not_invalid)
{
    static const struct {
        const char *line;
        uint32_t major;
        enum hba_kind kind;
        enum hba_fault fault;
    } rows[] = {
        {"include x",                    16,                HBA_KIND_INCLUDE, HBA_FAULT_NONE           },
        {"include x",                    HBA_MAJOR_UNKNOWN, HBA_KIND_INCLUDE, HBA_FAULT_NONE           },
        {"include x",                    15,                HBA_KIND_INVALID, HBA_FAULT_TYPE           },
        {"@rule",                        15,                HBA_KIND_UNKNOWN, HBA_FAULT_NONE           },
        {"host a b @net md5",            15,                HBA_KIND_UNKNOWN, HBA_FAULT_NONE           },
        {"host a b 10.0.0.0 @mask md5",  15,                HBA_KIND_UNKNOWN, HBA_FAULT_NONE           },
        {"host @a +b all ldap @options", 15,                HBA_KIND_RULE,    HBA_FAULT_NONE           },
        {"host a b all oauth",           17,                HBA_KIND_INVALID, HBA_FAULT_METHOD         },
        {"host a b all oauth scope=x",   18,                HBA_KIND_RULE,    HBA_FAULT_NONE           },
        {"local a b gss",                15,                HBA_KIND_INVALID, HBA_FAULT_METHOD_FOR_TYPE},
        {"host a b ::1 md5",             15,                HBA_KIND_INVALID, HBA_FAULT_NO_MASK        },
        {" , # a",                       15,                HBA_KIND_BLANK,   HBA_FAULT_NONE           },
    };

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        const struct hba_rule rule = hba_rule_of(rows[i].line, rows[i].major);

        if (rule.kind != rows[i].kind || rule.fault != rows[i].fault) {
            fail_msg("%s", rows[i].line);
        }
    }
}

static enum hba_name user(const char *word, uint32_t major)
{
    return hba_user_name(hba_first_line(word, major).span);
}

TEST(test_quotes_make_a_name_of_all_but_a_regular_expression)
{
    assert_int_equal(user("all", 15), HBA_NAME_ALL);
    assert_int_equal(user("+a", 15), HBA_NAME_GROUP);
    assert_int_equal(user("\"all\"", 15), HBA_NAME_PLAIN);
    assert_int_equal(user("\"+a\"", 15), HBA_NAME_PLAIN);
    assert_int_equal(user("\"@a\"", 15), HBA_NAME_PLAIN);
    assert_int_equal(user("/a", 15), HBA_NAME_PLAIN);
    assert_int_equal(user("\"/a\"", 16), HBA_NAME_PATTERN);
    assert_int_equal(hba_rule_of("host a b \"all\" md5", 15).address.origin, HBA_ORIGIN_NAME);
}

TEST(test_a_backslash_at_the_end_of_the_text_leaves_the_line_open)
{
    assert_true(hba_first_line("host \\", 14).is_open);
    assert_false(hba_first_line("host \\\n", 14).is_open);
    assert_false(hba_first_line("host \\", 13).is_open);
}

TEST(test_neither_a_file_nor_a_line_has_a_limit)
{
    static char file[1000000];
    struct hba_reader reader = hba_reader_begin(file, HBA_MAJOR_UNKNOWN);
    struct hba_line line;
    struct text text;
    uint32_t count = 0;

    text_init(&text, file, sizeof file);
    text_add(&text, "host all ");
    for (int i = 0; i < 10000; i++) {
        text_addf(&text, "user%05d, ", i);
    }
    for (int i = 0; i < 20000; i++) {
        text_addf(&text, "%slast 10.0.0.0/8 md5\n", i == 0 ? "" : "host all ");
    }
    while (hba_next_line(&reader, &line)) {
        const struct hba_rule rule = hba_rule_parse(line.span);

        count += rule.kind == HBA_KIND_RULE && hba_rule_lists_user(&rule, "last");
    }
    assert_int_equal(count, 20000);
}
