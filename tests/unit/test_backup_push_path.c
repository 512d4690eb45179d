#include "backup/pgbackrest/push_path.h"

#include <string.h>

#include "tests/lib/test.h"

#define HELP "pgBackRest 2.45 - 'archive-push' command - 'pg-path' option help\n"

static struct backups_call call;
static struct push_path path;

TEST(test_the_question_has_the_options_of_the_command)
{
    static const char words[] =
        "/opt/pgbackrest\0help\0archive-push\0pg1-path\0--stanza\0main\0--config=/a b";

    assert_true(push_path_ask(
        " /opt/pgbackrest --stanza main  archive-push \"%p\" --config='/a b' ", &path, &call));
    assert_false(path.is_in_command);
    assert_int_equal(call.used, sizeof words);
    assert_memory_equal(call.words, words, sizeof words);
}

TEST(test_a_path_in_the_command_needs_no_question)
{
    assert_true(push_path_ask("pgbackrest --pg1-path '/a b' archive-push %p", &path, &call));
    assert_true(path.is_in_command);
    assert_string_equal(path.dir, "/a b");
    assert_true(push_path_ask("pgbackrest archive-push %p --pg1-path=/c", &path, &call));
    assert_string_equal(path.dir, "/c");
}

TEST(test_what_only_a_shell_knows_is_not_judged)
{
    static const char *const commands[] = {
        "",
        "(disabled)",
        "wal-g wal-push %p",
        "true pgbackrest archive-push %p",
        "PGBACKREST_PG1_PATH=/pgbackrest pgbackrest archive-push %p",
        "pgbackrest --pg1-path=$PWD archive-push %p",
        "pgbackrest archive-push %p && touch /done",
        "pgbackrest archive-push /data/%p",
        "pgbackrest archive-push '%p",
        "pgbackrest archive-get %f %p",
        "pgbackrest archive-push",
    };

    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        assert_false(push_path_ask(commands[i], &path, &call));
    }
}

TEST(test_only_a_known_answer_counts)
{
    struct finding finding;

    assert_true(push_path_ask("pgbackrest archive-push %p", &path, &call));
    assert_true(push_path_answer(HELP "\ncurrent: /a b\n\ndeprecated name: db-path\n", &path));
    assert_string_equal(path.dir, "/a b");
    assert_true(push_path_answer(HELP "\ncurrent:\n  pg1: /one\n  pg2: /two\n", &path));
    assert_string_equal(path.dir, "/one");
    assert_false(push_path_answer(HELP "\ncurrent: <multi>\n", &path));
    assert_false(push_path_answer("", &path));
    assert_true(push_path_answer(HELP, &path));
    push_path_blame(&path, "/data", &finding);
    assert_non_null(strstr(finding.text, "is not set"));
    assert_non_null(strstr(finding.remedy, "pg1-path=/data "));
}
