/*
 * stuck_connections_pq.c, with rows as PgBouncer 1.18 and 1.24 give them.
 */
#include "pgctl/pgbouncer/stuck_connections_pq.h"

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "tests/lib/test.h"

#define TIMES "2026-01-01 10:00:00 UTC|2026-01-01 10:00:01 UTC|0|0"
#define OLD(database, state, address, mark, unsent)                           \
    "S|app|" database "|" state "|" address "|10.0.0.2|40000|" TIMES "|" mark \
    "|0x10|0x20|77|||0|0|0|0|0|0|" unsent "|"
#define NEW(type, state, address, mark, links, id)                                       \
    type "|app|shop|none|" state "|" address "|10.0.0.2|40000|" TIMES "|" mark "|" links \
         "|77|||0|" id "|0|0|0|0|0|0|0|"
#define LOST "10.0.0.1|5432"

struct answer {
    char text[2048];
    const char *cells[256];
    struct sql_result result;
    struct stuck_command commands[16];
    struct stuck_plan plan;
};

/* Each cell ends with a bar. */
static void read_answer(struct answer *answer, const char *text, uint32_t rows)
{
    uint32_t count = 0;

    text_copy_cut(answer->text, sizeof answer->text, text);
    for (char *at = answer->text; *at != '\0'; at++) {
        answer->cells[count++] = at;
        at += strcspn(at, "|");
        *at = '\0';
    }
    assert_int_equal(count % rows, 0);
    answer->result = (struct sql_result){
        .row_count = rows, .column_count = count / rows, .cells = answer->cells};
    answer->plan = (struct stuck_plan){.commands = answer->commands};
}

static void expect_commands(const struct stuck_plan *plan, const char *expected)
{
    char all[512];
    struct text text;

    text_init(&text, all, sizeof all);
    for (uint32_t i = 0; i < plan->count; i++) {
        text_addf(&text, "%s;", plan->commands[i].text);
    }
    assert_string_equal(all, expected);
}

static void expect(
    const char *text, uint32_t rows, bool may_kill, const char *commands, uint32_t left)
{
    static const struct stuck_server others[] = {
        {"10.0.0.3", 5432},
        {"10.0.0.1", 5432}
    };
    struct answer answer;
    char *led;

    read_answer(&answer, "shop|db2|5432|a\"b c|db2|5432|sho|" LOST "|beside|db2|5433|", 4);
    led = stuck_list_led(&answer.result, "db2", 5432);
    read_answer(&answer, text, rows);
    stuck_plan_ends(&answer.result, led, others, 2, may_kill, &answer.plan);
    free(led);
    expect_commands(&answer.plan, commands);
    assert_int_equal(answer.plan.left_count, left);
}

TEST(test_a_database_is_killed_once_and_only_if_that_is_asked_for)
{
    static const char rows[] = OLD("shop", "sv_active", LOST, "1", "0")
        OLD("a\"b c", "sv_tested", LOST, "1", "0") OLD("shop", "sv_active", LOST, "1", "0");

    expect(
        rows, 3, true, "KILL \"shop\";RESUME \"shop\";KILL \"a\"\"b c\";RESUME \"a\"\"b c\";", 0);
    expect(rows, 3, false, "", 3);
}

TEST(test_other_connections_are_spared)
{
    static const char *const rows[] = {
        OLD("shop", "sv_idle", LOST, "1", "0"),
        OLD("shop", "sv_active", LOST, "0", "0"),
        OLD("shop", "sv_active", "10.0.0.2|5432", "1", "0"), /* At the primary. */
        OLD("shop", "sv_active", "10.0.0.1|5433", "1", "0"), /* Of another cluster. */
        OLD("shop", "sv_active", LOST, "1", "4096"),         /* With a slow client. */
        OLD("sho", "sv_active", LOST, "1", "0"),             /* Meant for that replica. */
        OLD("beside", "sv_active", LOST, "1", "0"),
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        expect(rows[i], 1, true, "", 0);
    }
}

TEST(test_a_newer_pgbouncer_ends_only_the_stuck_client)
{
    static const char rows[] = NEW("C", "cl_active", "10.0.0.9|50000", "0", "0x30|", "6")
        NEW("C", "cl_active", "10.0.0.9|50001", "0", "0x20|0x10", "7")
            NEW("S", "sv_active", LOST, "1", "0x10|0x20", "8");

    expect(rows, 3, false, "KILL_CLIENT 7;", 0);
    expect(rows, 3, true, "KILL_CLIENT 7;", 0);
}

TEST(test_only_paused_databases_are_resumed)
{
    struct answer answer;

    read_answer(&answer, "shop|10.0.0.2|5432|1|0|closed|10.0.0.2|5432|0|1|", 2);
    stuck_plan_resumes(&answer.result, &answer.plan);
    expect_commands(&answer.plan, "RESUME \"shop\";");
}
