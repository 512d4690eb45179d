#include "cli/output/table.h"

#include "tests/lib/test.h"

static const struct table_column columns[] = {
    {"Name", TABLE_LEFT },
    {"TL",   TABLE_RIGHT}
};

static const char *render(const char *header, const char *const cells[], uint32_t row_count)
{
    static char out[4096];
    const struct table table = {
        .header = header,
        .columns = columns,
        .column_count = ARRAY_SIZE(columns),
        .cells = cells,
        .row_count = row_count,
    };
    struct text text;

    text_init(&text, out, sizeof out);
    table_render(&table, &text);
    assert_false(text_overflowed(&text));
    return out;
}

TEST(test_columns_are_as_wide_as_their_widest_cell)
{
    static const char *const cells[] = {"a", "1", "longer", "12345"};

    assert_string_equal(
        render(NULL, cells, 2), "+--------+-------+\n"
                                "| Name   |    TL |\n"
                                "+--------+-------+\n"
                                "| a      |     1 |\n"
                                "| longer | 12345 |\n"
                                "+--------+-------+\n");
}

TEST(test_a_table_without_rows_ends_in_two_rules)
{
    assert_string_equal(
        render("", NULL, 0), "+------+----+\n"
                             "| Name | TL |\n"
                             "+------+----+\n"
                             "+------+----+\n");
}

TEST(test_header_covers_the_border_and_is_cut_to_it)
{
    static const char *const cells[] = {"a", "1"};

    assert_string_equal(
        render(" c ", cells, 1), "+ c ---+----+\n"
                                 "| Name | TL |\n"
                                 "+------+----+\n"
                                 "| a    |  1 |\n"
                                 "+------+----+\n");
    assert_string_equal(
        render(" Cluster: demo (1) ", cells, 1), "+ Cluster: d+\n"
                                                 "| Name | TL |\n"
                                                 "+------+----+\n"
                                                 "| a    |  1 |\n"
                                                 "+------+----+\n");
}

TEST(test_one_cell_of_two_lines_puts_rules_between_all_rows)
{
    static const char *const cells[] = {"a", "1", "b", "2\n34", "c", ""};

    assert_string_equal(
        render(NULL, cells, 3), "+------+----+\n"
                                "| Name | TL |\n"
                                "+------+----+\n"
                                "| a    |  1 |\n"
                                "+------+----+\n"
                                "| b    |  2 |\n"
                                "|      | 34 |\n"
                                "+------+----+\n"
                                "| c    |    |\n"
                                "+------+----+\n");
}

TEST(test_width_is_counted_in_characters_not_bytes)
{
    static const char *const cells[] = {"\xc3\xa4\xc3\xb6\xc3\xbc\xe2\x82\xac!", "1"};

    assert_string_equal(
        render(
            " \xc3\xa4\xc3\xb6\xc3\xbc\xc3\xa4\xc3\xb6\xc3\xbc\xc3\xa4\xc3\xb6\xc3\xbc"
            "\xc3\xa4\xc3\xb6\xc3\xbc",
            cells, 1),
        "+ \xc3\xa4\xc3\xb6\xc3\xbc\xc3\xa4\xc3\xb6\xc3\xbc\xc3\xa4\xc3\xb6\xc3\xbc"
        "\xc3\xa4\xc3\xb6+\n"
        "| Name  | TL |\n"
        "+-------+----+\n"
        "| \xc3\xa4\xc3\xb6\xc3\xbc\xe2\x82\xac! |  1 |\n"
        "+-------+----+\n");
}

TEST(test_tsv_has_a_line_of_titles_and_one_per_row)
{
    static const char *const cells[] = {"a", "1", "", "2"};
    const struct table table = {
        .columns = columns,
        .column_count = ARRAY_SIZE(columns),
        .cells = cells,
        .row_count = 2,
    };
    char out[128];
    struct text text;

    text_init(&text, out, sizeof out);
    table_render_tsv(&table, &text);
    assert_string_equal(out, "Name\tTL\na\t1\n\t2\n");
}

TEST(test_no_control_character_reaches_the_terminal)
{
    static const char *const cells[] = {"\033[m",       "\t",        "\xff\r",
                                        "\xe6\x9d\xb1", "e\xcc\x81", "\xc2\x85"};

    assert_string_equal(
        render("\a", cells, 3), "+\\x07----+------+\n"
                                "| Name   |   TL |\n"
                                "+--------+------+\n"
                                "| \\x1b[m |   \\t |\n"
                                "| \\xff\\r |   \xe6\x9d\xb1 |\n"
                                "| e\xcc\x81      | \\x85 |\n"
                                "+--------+------+\n");
}
