#include "cli/output/rows.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/member.h"
#include "conf/tree_json.h"
#include "tests/lib/test.h"

#define SYSTEM_IDENTIFIER "\"system_identifier\": \"7415036829190013573\""

/* Everything a case needs; big, so that it lives on the heap of the group. */
struct fixture {
    struct tree tree;
    char memory[1 << 18];
    char out[1 << 16];
    char header[256];
    const char *cells[1024];
};

static void set_up(void)
{
    test_state = calloc(1, sizeof(struct fixture));
    assert_non_null(test_state);
}

static void tear_down(void)
{
    free(test_state);
}

AROUND_ALL_TESTS(set_up, tear_down);

static struct node *parse(struct fixture *fixture, const char *json)
{
    struct node *root = NULL;
    struct err err = {.text = ""};

    tree_init(&fixture->tree, fixture->memory, sizeof fixture->memory);
    if (tree_json_parse(&fixture->tree, json, strlen(json), &root, &err) != STATUS_OK) {
        fail_msg("%s", err.text);
    }
    return root;
}

/* The table a user would see; in the fixture's memory. */
static const char *render(
    struct fixture *fixture, const char *json, enum rows_form form, bool extended)
{
    const struct node *cluster = parse(fixture, json);
    const struct node *rows = rows_members(&fixture->tree, cluster, form);
    struct rows_layout layout;
    struct table table = {.header = fixture->header};
    struct text text;

    text_init(&text, fixture->header, sizeof fixture->header);
    rows_header(cluster, &text);
    rows_members_layout(rows, form, extended, &layout);
    assert_true(rows->count * layout.count <= ARRAY_SIZE(fixture->cells));
    rows_cells(&fixture->tree, rows, &layout, form, fixture->cells);
    table.columns = layout.columns;
    table.column_count = layout.count;
    table.cells = fixture->cells;
    table.row_count = rows->count;

    text_init(&text, fixture->out, sizeof fixture->out);
    if (form == ROWS_TSV) {
        table_render_tsv(&table, &text);
    } else {
        table_render(&table, &text);
        rows_footer(cluster, true, &text);
    }
    assert_false(tree_full(&fixture->tree));
    assert_false(text_overflowed(&text));
    return fixture->out;
}

static const char healthy[] =
    "{\"scope\": \"demo\", " SYSTEM_IDENTIFIER ", \"pause\": true,"
    " \"ttl_change\": {\"from_ms\": 30000, \"to_ms\": 2000, \"within_ms\": 30301,"
    " \"wanted_ms\": 2000},"
    " \"scheduled_switchover\": {\"at\": \"2026-08-01T03:00:00+00:00\", \"from\": \"n1\","
    "  \"to\": \"n2\"},"
    " \"members\": ["
    "{\"name\": \"n3\", \"role\": \"replica\", \"state\": \"streaming\", \"timeline\": 4,"
    " \"host\": \"10.0.0.3\", \"port\": 5432, \"receive_lsn\": \"0/9000148\","
    " \"receive_lag\": 0, \"replay_lsn\": \"0/7F00000\", \"replay_lag\": 17826120,"
    " \"lag\": 2097152},"
    "{\"name\": \"n1\", \"role\": \"leader\", \"state\": \"running\", \"timeline\": 4,"
    " \"host\": \"10.0.0.1\", \"port\": 5432},"
    "{\"name\": \"n2\", \"role\": \"sync_standby\", \"state\": \"streaming\", \"timeline\": 4,"
    " \"host\": \"10.0.0.2\", \"port\": 5432, \"receive_lsn\": \"0/9000148\","
    " \"receive_lag\": 0, \"replay_lsn\": \"0/9000148\", \"replay_lag\": 0,"
    " \"lag\": \"unknown\"}]}";

TEST(test_sites_have_a_column_and_a_forecast_each)
{
    static const char placed[] =
        "{\"scope\": \"demo\", \"members\": ["
        "{\"name\": \"n1\", \"role\": \"leader\", \"site\": \"dc1\"}, {\"name\": \"n2\"}],"
        " \"forecast\": {\"primary\": \"n1\", \"text\": \"If n1 is lost.\","
        " \"sites\": [{\"text\": \"If dc1 is lost.\"}]}}";

    for (enum rows_form form = ROWS_PRETTY; form <= ROWS_TSV; form++) {
        assert_non_null(strstr(render(test_state, placed, form, false), "Site"));
        assert_non_null(strstr(render(test_state, placed, form, true), "dc1"));
        assert_null(strstr(render(test_state, healthy, form, true), "Site"));
    }
    assert_non_null(strstr(
        render(test_state, placed, ROWS_PRETTY, false), " If n1 is lost.\n If dc1 is lost.\n"));
}

TEST(test_the_table_for_people_is_short)
{
    assert_string_equal(
        render(test_state, healthy, ROWS_PRETTY, false),
        "+ Cluster: demo (7415036829190013573) ---------+----+-----------+\n| Member | Host     | "
        "Role         | State     | TL | Lag in MB "
        "|\n+--------+----------+--------------+-----------+----+-----------+\n| n1     | 10.0.0.1 "
        "| Leader       | running   |  4 |           |\n| n2     | 10.0.0.2 | Sync Standby | "
        "streaming |  4 |   unknown |\n| n3     | 10.0.0.3 | Replica      | streaming |  4 |       "
        "  2 |\n+--------+----------+--------------+-----------+----+-----------+\n Maintenance "
        "mode: on\n The new ttl of 2 s takes effect 31 s after the change; a failover may take "
        "that long\n Switchover scheduled at: 2026-08-01T03:00:00+00:00\n                    from: "
        "n1\n                      to: n2\n The switchover will not happen unless the cluster is "
        "resumed "
        "before then.\n");
}

TEST(test_ordinary_names_fit_into_80_columns)
{
    const char *out = render(
        test_state,
        "{\"scope\": \"orders\", " SYSTEM_IDENTIFIER ", \"members\": ["
        "{\"name\": \"postgres-1\", \"role\": \"quorum_standby\", \"state\": \"streaming\","
        " \"timeline\": 12, \"host\": \"192.168.100.101\", \"port\": 5432, \"lag\": 0,"
        " \"pending_restart\": true, \"tags\": {\"clonefrom\": true}}]}",
        ROWS_PRETTY, false);

    assert_in_range(strcspn(out, "\n"), 60, 80);
}

TEST(test_what_is_wrong_stands_below_the_table)
{
    const char *out = render(
        test_state,
        "{\"scope\": \"demo\", \"problem\": \"no node is primary: start \\\"n1\\\"\","
        " \"members\": [{\"name\": \"n4\", \"state\": \"creating replica\","
        " \"progress\": \"3 of 12 GB\"}, {\"name\": \"n2\", \"problem\": \"its replay is paused\"},"
        " {\"name\": \"n1\", \"pending_restart\": true, \"pending_restart_reason\":"
        " {\"max_connections\": {\"old_value\": \"100\", \"new_value\": \"200\"}},"
        " \"scheduled_restart\": {\"schedule\": \"2026-08-01T03:00:00+00:00\"}},"
        " {\"name\": \"n3\", \"pending_restart\": true, \"pending_restart_reason\": {}}]}",
        ROWS_PRETTY, false);

    assert_true(text_ends_with(
        out, "-+\n No node is primary: start \"n1\"\n"
             " n1: needs a restart for new settings: max_connections: 100->200\n"
             " n1: a restart is scheduled at 2026-08-01T03:00:00+00:00\n"
             " n2: its replay is paused\n"
             " n3: needs a restart for many new settings\n"
             " n4: creating replica: 3 of 12 GB\n"));
}

TEST(test_a_pause_puts_a_scheduled_restart_in_doubt)
{
    const char *out = render(
        test_state,
        "{\"scope\": \"demo\", \"pause\": true, \"members\": [{\"name\": \"n1\","
        " \"scheduled_restart\": {\"schedule\": \"2026-08-01T03:00:00+00:00\"}}]}",
        ROWS_PRETTY, false);

    assert_non_null(strstr(out, "03:00:00+00:00\n That restart will not happen unless"));
}

TEST(test_the_holder_of_a_lock_stands_before_the_replicas_that_wait_for_it)
{
    static const char json[] =
        "{\"members\": [{\"name\": \"n1\", \"role\": \"replica\"},"
        " {\"name\": \"n2\", \"role\": \"leader\"}], \"findings\": ["
        "{\"member\": \"n1\", \"code\": \"clients_blocked\", \"level\": \"warning\", \"text\": "
        "\"a\"},"
        "{\"member\": \"n2\", \"code\": \"lock_waits\", \"level\": \"warning\", \"text\": \"b\"}]}";
    struct fixture *fixture = test_state;
    struct text text;

    text_init(&text, fixture->out, sizeof fixture->out);
    rows_footer(parse(fixture, json), false, &text);
    assert_string_equal(fixture->out, " n2: b [lock_waits]\n n1: a [clients_blocked]\n");
}

static const char busy[] =
    "{\"scope\": \"demo\", " SYSTEM_IDENTIFIER ", \"members\": ["
    "{\"name\": \"n1\", \"role\": \"leader\", \"state\": \"running\", \"timeline\": 4,"
    " \"host\": \"h\", \"port\": 5432, \"pending_restart\": true,"
    " \"pending_restart_reason\": {"
    "\"max_connections\": {\"old_value\": \"100\", \"new_value\": \"200\"},"
    "\"shared_buffers\": {\"old_value\": \"128MB\", \"new_value\": \"1GB\"}},"
    " \"scheduled_restart\": {\"schedule\": \"2026-08-01T03:00:00+00:00\"}},"
    "{\"name\": \"n2\", \"role\": \"replica\", \"state\": \"in archive recovery\","
    " \"timeline\": 4, \"host\": \"h\", \"port\": 5433, \"receive_lsn\": \"unknown\","
    " \"receive_lag\": \"unknown\", \"replay_lsn\": \"0/9000148\", \"replay_lag\": 0,"
    " \"tags\": {\"clonefrom\": true, \"nofailover\": true}}]}";

TEST(test_cells_of_several_lines_stand_between_rules)
{
    const char *out = render(test_state, busy, ROWS_PRETTY, true);

    assert_non_null(strstr(out, " | Receive LSN | Lag | Replay LSN | Lag | Pending restart | "));
    assert_non_null(strstr(out, " | max_connections: 100->200  | 2026-08-01T03:00:00+00:00 | "));
    assert_non_null(strstr(out, " | shared_buffers: 128MB->1GB |                           | "));
    assert_non_null(strstr(out, " |     unknown |     |  0/9000148 |   0 | "));
    assert_non_null(strstr(out, " | clonefrom: true  |"));
    assert_non_null(strstr(out, " | nofailover: true |"));
}

TEST(test_topology_hangs_replicas_below_their_upstream)
{
    assert_string_equal(
        render(
            test_state,
            "{\"scope\": \"dr\", " SYSTEM_IDENTIFIER ", \"members\": ["
            "{\"name\": \"n1\", \"role\": \"standby_leader\", \"state\": \"streaming\","
            " \"timeline\": 4, \"host\": \"10.0.0.1\", \"port\": 5432,"
            " \"receive_lsn\": \"0/9000148\", \"receive_lag\": 0, \"replay_lsn\": \"0/9000148\","
            " \"replay_lag\": 0},"
            "{\"name\": \"n2\", \"role\": \"replica\", \"state\": \"streaming\","
            " \"timeline\": 4, \"host\": \"10.0.0.2\", \"port\": 5432,"
            " \"receive_lsn\": \"0/9000148\", \"receive_lag\": 0, \"replay_lsn\": \"0/9000148\","
            " \"replay_lag\": 0},"
            "{\"name\": \"n3\", \"role\": \"replica\", \"state\": \"streaming\","
            " \"timeline\": 4, \"host\": \"10.0.0.3\", \"port\": 5432,"
            " \"receive_lsn\": \"0/9000148\", \"receive_lag\": 0, \"replay_lsn\": \"0/9000148\","
            " \"replay_lag\": 0, \"tags\": {\"replicatefrom\": \"n2\"}}]}",
            ROWS_TOPOLOGY, false),
        "+ Cluster: dr (7415036829190013573) -+-----------+----+-----------+\n"
        "| Member | Host     | Role           | State     | TL | Lag in MB |\n"
        "+--------+----------+----------------+-----------+----+-----------+\n"
        "| n1     | 10.0.0.1 | Standby Leader | streaming |  4 |           |\n"
        "| + n2   | 10.0.0.2 | Replica        | streaming |  4 |           |\n"
        "|   + n3 | 10.0.0.3 | Replica        | streaming |  4 |           |\n"
        "+--------+----------+----------------+-----------+----+-----------+\n");
}

/* The column of names, one per line, without padding. */
static const char *names_of(struct fixture *fixture, const char *json)
{
    const struct node *rows = rows_members(&fixture->tree, parse(fixture, json), ROWS_TOPOLOGY);
    struct text text;

    text_init(&text, fixture->out, sizeof fixture->out);
    for (const struct node *row = rows->first; row != NULL; row = row->next) {
        text_addf(&text, "%s\n", member_field(row, "Member"));
    }
    return fixture->out;
}

#define MEMBER(name, role) "{\"name\": \"" name "\", \"role\": \"" role "\"}"
#define CASCADE(name, upstream)                       \
    "{\"name\": \"" name "\", \"role\": \"replica\"," \
    " \"tags\": {\"replicatefrom\": \"" upstream "\"}}"
#define MEMBERS(list) "{\"scope\": \"c\", \"members\": [" list "]}"

TEST(test_topology_keeps_every_member_whatever_the_tags_say)
{
    static const struct {
        const char *json;
        const char *want;
    } cases[] = {
  /* The leader stands first, whatever its name. */
        {MEMBERS(MEMBER("a",         "replica") "," MEMBER("z",           "leader")), "z\n+ a\n"},
 /* An upstream that does not exist, or is the leader, means the leader. */
        {MEMBERS(MEMBER("a",                "leader") "," CASCADE("b",                                                   "x") "," CASCADE("c", "a")),
         "a\n+ b\n+ c\n"},
 /* A chain against the order of names. */
        {MEMBERS(MEMBER("a","leader") "," CASCADE("b","c") "," CASCADE("c", "d") "," MEMBER(
             "d", "replica")),
         "a\n+ d\n  + c\n    + b\n"},
 /* Branches come back to the right level. */
        {MEMBERS(MEMBER("a",            "leader") "," MEMBER("b",                                               "replica") "," CASCADE("c", "b") "," CASCADE(
             "d", "c") "," CASCADE("e", "b") "," MEMBER("f", "replica")),
         "a\n+ b\n  + c\n    + d\n  + e\n+ f\n"},
 /* Two that name each other are still shown. */
        {MEMBERS(MEMBER("a",                "leader") "," CASCADE("b",                                                                                 "c") "," CASCADE("c", "b")),
         "a\n+ b\n  + c\n"},
 /* One that names itself. */
        {MEMBERS(MEMBER("a",               "leader") "," CASCADE("b",                                      "b")), "a\n+ b\n"},
 /* Nobody leads. */
        {MEMBERS(MEMBER("a",         "replica") "," MEMBER("b",         "replica")), "+ a\n+ b\n"},
        {MEMBERS(""),           ""                         },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_string_equal(names_of(test_state, cases[i].json), cases[i].want);
    }
}

TEST(test_tsv_names_cluster_and_columns_in_full)
{
    assert_string_equal(
        render(test_state, busy, ROWS_TSV, false),
        "Cluster\tMember\tHost\tRole\tState\tTL\tReceive LSN\tReceive Lag\tReplay LSN\tReplay Lag\t"
        "Pending restart\tPending restart reason\tScheduled restart\tTags\n"
        "demo\tn1\th:5432\tLeader\trunning\t4\t\t\t\t\t*\t"
        "max_connections: 100->200, shared_buffers: 128MB->1GB\t2026-08-01T03:00:00+00:00\t\n"
        "demo\tn2\th:5433\tReplica\tin archive recovery\t4\tunknown\t\t0/9000148\t0\t\t\t\t"
        "{clonefrom: true, nofailover: true}\n");
}

TEST(test_json_keeps_types_and_leaves_out_what_is_empty)
{
    struct fixture *fixture = test_state;
    const struct node *rows = rows_members(&fixture->tree, parse(fixture, busy), ROWS_JSON);
    struct text text;
    struct err err;

    text_init(&text, fixture->out, sizeof fixture->out);
    assert_int_equal(tree_json_print(rows, 0, &text, &err), STATUS_OK);
    assert_string_equal(
        fixture->out,
        "[{\"Cluster\": \"demo\", \"Member\": \"n1\", \"Host\": \"h:5432\", \"Role\": \"Leader\","
        " \"State\": \"running\", \"TL\": 4, \"Pending restart\": \"*\","
        " \"Pending restart reason\":"
        " \"max_connections: 100->200\\nshared_buffers: 128MB->1GB\","
        " \"Scheduled restart\": \"2026-08-01T03:00:00+00:00\"},"
        " {\"Cluster\": \"demo\", \"Member\": \"n2\", \"Host\": \"h:5433\","
        " \"Role\": \"Replica\", \"State\": \"in archive recovery\", \"TL\": 4,"
        " \"Receive LSN\": \"unknown\", \"Replay LSN\": \"0/9000148\", \"Replay Lag\": 0,"
        " \"Tags\": {\"clonefrom\": true, \"nofailover\": true}}]");
}

TEST(test_extended_shows_columns_that_nobody_fills)
{
    const char *out = render(
        test_state, MEMBERS("{\"name\": \"a\", \"rings\": [\"timer\", \"cgroup.kill\"]}"),
        ROWS_PRETTY, true);

    assert_non_null(strstr(
        out, "| Pending restart | Pending restart reason | Scheduled restart | Tags | Rings"));
    assert_non_null(strstr(out, "| timer, cgroup.kill |"));
    assert_null(
        strstr(render(test_state, MEMBERS(MEMBER("a", "leader")), ROWS_PRETTY, false), "Tags"));
}

TEST(test_long_reasons_are_hidden_in_tables_only)
{
    static const char json[] =
        MEMBERS("{\"name\": \"a\", \"pending_restart\": true, \"pending_restart_reason\": {\"p\":"
                "{\"old_value\": \"12345678901234567890123456789012345678901234567890\","
                " \"new_value\": \"1\"}}}");

    assert_non_null(strstr(render(test_state, json, ROWS_PRETTY, true), "p: [hidden - too long]"));
    assert_non_null(strstr(render(test_state, json, ROWS_TSV, false), "67890->1\n"));
}

TEST(test_header_tells_of_a_cluster_without_data)
{
    static const struct {
        const char *json;
        const char *want;
    } cases[] = {
        {"{\"scope\": \"c\", \"system_identifier\": \"12\"}", " Cluster: c (12) "           },
        {"{\"scope\": \"c\", \"system_identifier\": null}",   " Cluster: c (uninitialized) "},
        {"{\"scope\": \"c\"}",                                " Cluster: c (uninitialized) "},
    };
    struct fixture *fixture = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct text text;

        text_init(&text, fixture->out, sizeof fixture->out);
        rows_header(parse(fixture, cases[i].json), &text);
        assert_string_equal(fixture->out, cases[i].want);
    }
}

TEST(test_tags_that_read_as_something_else_are_quoted)
{
    const char *out = render(
        test_state,
        MEMBERS("{\"name\": \"a\", \"tags\": {\"a\": \"true\", \"b\": \"it's: so\", \"c\": 7,"
                " \"d\": [1, \"x\"], \"e\": \"plain\"}}"),
        ROWS_TSV, false);

    assert_non_null(strstr(out, "\t{a: 'true', b: 'it''s: so', c: 7, d: [1, x], e: plain}\n"));
}

TEST(test_the_long_history_says_when_each_primary_may_begin)
{
    struct fixture *fixture = test_state;
    const struct node *grants = parse(
        fixture, "{\"grants\": [{\"epoch\": 1, \"fenced\": true, \"proven\": false},"
                 " {\"epoch\": 2, \"fenced\": false, \"proven\": true, \"name\": \"n2\"},"
                 " {\"epoch\": 3, \"fenced\": false, \"proven\": false}]}");
    static const char *const begins[] = {"old primary gone", "with the proof", "after the lease"};
    const struct node *row = rows_grants(&fixture->tree, grants)->first;

    for (size_t i = 0; i < ARRAY_SIZE(begins); i++, row = row->next) {
        assert_string_equal(node_text(tree_child(row, "begins")), begins[i]);
        assert_string_equal(node_text(tree_child(row, "name")), i == 1 ? "n2" : "");
    }
    assert_null(row);
}

TEST(test_history_is_a_table_with_blanks_for_what_is_missing)
{
    struct fixture *fixture = test_state;
    const struct node *history = parse(
        fixture, "[[1, 25623960, \"no recovery target specified\","
                 " \"2026-07-01T10:00:00.123456+00:00\", \"n2\"], [2, 7, \"x\"]]");
    const struct node *rows = rows_history(&fixture->tree, history);
    struct rows_layout layout;
    struct table table = {.header = NULL};
    struct text text;

    rows_history_layout(&layout);
    rows_cells(&fixture->tree, rows, &layout, ROWS_PRETTY, fixture->cells);
    table.columns = layout.columns;
    table.column_count = layout.count;
    table.cells = fixture->cells;
    table.row_count = rows->count;
    text_init(&text, fixture->out, sizeof fixture->out);
    table_render(&table, &text);
    assert_string_equal(
        fixture->out, "+----+----------+------------------------------+----------------------------"
                      "------+------------+\n"
                      "| TL |      LSN | Reason                       | Timestamp                  "
                      "      | New Leader |\n"
                      "+----+----------+------------------------------+----------------------------"
                      "------+------------+\n"
                      "|  1 | 25623960 | no recovery target specified | "
                      "2026-07-01T10:00:00.123456+00:00 | n2         |\n"
                      "|  2 |        7 | x                            |                            "
                      "      |            |\n"
                      "+----+----------+------------------------------+----------------------------"
                      "------+------------+\n");
}

TEST(test_a_tag_stays_in_its_cell_and_reads_back_as_yaml)
{
    static const struct {
        const char *json;
        const char *shown;
    } cases[] = {
        {"\"t\": \"a\\tb\"",       "t: \"a\\tb\""      },
        {"\"t\": \"a\\r\\nb\"",    "t: \"a\\r\\nb\""   },
        {"\"t\": \"\\u001b[2J\"",  "t: \"\\x1b[2J\""   },
        {"\"t\": \"\\u009b2J\"",   "t: \"\\x9b2J\""    },
        {"\"t\": \"\\u202eab\"",   "t: \"\\u202eab\""  },
        {"\"t\": \"\\\"\\\\\\n\"", "t: \"\\\"\\\\\\n\""},
        {"\"a\\tb\": 1",           "\"a\\tb\": 1"      },
        {"\"a, b\": 1",            "'a, b': 1"         },
        {"\"t\": [\"a\\nb\"]",     "t: [\"a\\nb\"]"    },
        {"\"t\": \"0123\"",        "t: '0123'"         },
        {"\"t\": \"it's \"",       "t: 'it''s '"       },
        {"\"t\": \"c\\\\d\"",      "t: c\\d"           },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char json[256];
        char want[128];

        (void)snprintf(
            json, sizeof json, "{\"members\": [{\"name\": \"n1\", \"tags\": {%s}}]}",
            cases[i].json);
        (void)snprintf(want, sizeof want, "\t{%s}\n", cases[i].shown);
        assert_true(text_ends_with(render(test_state, json, ROWS_TSV, false), want));
        assert_non_null(strstr(render(test_state, json, ROWS_PRETTY, true), cases[i].shown));
    }
}

TEST(test_a_long_tag_is_shown_whole)
{
    static char json[20000];

    (void)snprintf(json, sizeof json, "{\"members\": [{\"tags\": {\"t\": \"x%016000dend\"}}]}", 0);
    assert_true(text_ends_with(render(test_state, json, ROWS_TSV, false), "0end}\n"));
}
