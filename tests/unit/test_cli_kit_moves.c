#include "cli/kit/moves.h"

#include "tests/lib/test.h"

static void assert_moved(const char *text, const char *expected)
{
    struct moves moves = {.count = 0};
    char moved[256];
    struct text out;

    moves_add(&moves, (struct move){.from = "/pg/data", .to = "/pg/data-18"});
    moves_add(&moves, (struct move){.from = "/wal", .to = "/wal/18"});
    moves_add(&moves, (struct move){.from = "/pg", .to = "/pg-18", .is_shared = true});
    moves_add(&moves, (struct move){.from = "", .to = "/nothing"});
    text_init(&out, moved, sizeof moved);
    moves_apply(&moves, text, &out);
    assert_string_equal(moved, expected);
}

TEST(test_each_old_path_in_a_text_becomes_the_new_one)
{
    assert_moved("/pg/data", "/pg/data-18");
    assert_moved("cp '/pg/data/a' /wal/b --to=/wal", "cp '/pg/data-18/a' /wal/18/b --to=/wal/18");
    assert_moved("file:///wal/a", "file:///wal/18/a");
}

TEST(test_a_path_that_only_looks_like_an_old_one_stays)
{
    assert_moved("/wal-archive /srv/wal /walls", "/wal-archive /srv/wal /walls");
}

TEST(test_a_new_path_stays_even_if_it_lies_in_an_old_one)
{
    assert_moved("/wal/18/a /pg/data-18", "/wal/18/a /pg/data-18");
}

TEST(test_only_the_configuration_leaves_a_directory_that_others_share)
{
    assert_moved(
        "/pg/a.conf /pg/conf.d/b /pg/archive", "/pg-18/a.conf /pg-18/conf.d/b /pg/archive");
}
