#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/check/check_cluster.h"
#include "cli/check/check_here.h"
#include "cli/check/check_machine.h"
#include "cli/member.h"
#include "conf/tree_json.h"
#include "findings/collect/databases.h"
#include "tests/lib/test.h"

#define GIB    (UINT64_C(1) << 30)
#define DAY_MS (UINT64_C(24) * 3600 * 1000)
#define NOW_MS (UINT64_C(20000) * DAY_MS)

struct fixture {
    struct tree tree;
    char memory[1 << 18];
    char text[1 << 15];
    char out[1 << 15];
    struct check check;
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

static void begin(struct fixture *fixture)
{
    tree_init(&fixture->tree, fixture->memory, sizeof fixture->memory);
    check_init(&fixture->check, &fixture->tree);
}

/* What a user would see with --quiet. */
static const char *print(struct fixture *fixture)
{
    struct text text;

    text_init(&text, fixture->out, sizeof fixture->out);
    check_print(&fixture->check, true, &text);
    assert_false(text_overflowed(&text));
    assert_false(tree_full(&fixture->tree));
    return fixture->out;
}

static void expect(struct fixture *fixture, enum check_state want, const char *part)
{
    const char *out = print(fixture);

    if (check_worst(&fixture->check) != want || strstr(out, part) == NULL) {
        fail_msg("no \"%s\" with state %d in: %s", part, (int)want, out);
    }
}

/* The one line with this code. */
static const struct node *expect_code(struct fixture *fixture, const char *code, const char *level)
{
    const struct node *found = NULL;

    for (const struct node *row = fixture->check.rows->first; row != NULL; row = row->next) {
        if (text_equal(member_field(row, "Code"), code)) {
            assert_null(found);
            found = row;
        }
    }
    assert_string_equal(member_field(found, "Level"), level);
    assert_string_equal(member_field(found, "State"), text_equal(level, "note") ? "ok" : level);
    return found;
}

static struct node *parse_changed(
    struct fixture *fixture, const char *json, const char *from, const char *to)
{
    const char *at = from == NULL ? NULL : strstr(json, from);
    struct node *root = NULL;
    struct text text;
    struct err err = {.text = ""};

    text_init(&text, fixture->text, sizeof fixture->text);
    if (at != NULL) {
        text_add_bytes(&text, json, (size_t)(at - json));
        text_add(&text, to);
        text_add(&text, at + strlen(from));
    } else {
        assert_null(from);
        text_add(&text, json);
    }
    if (tree_json_parse(&fixture->tree, fixture->text, text.length, &root, &err) != STATUS_OK) {
        fail_msg("%s", err.text);
    }
    return root;
}

TEST_WITH(test_votes_of_nodes_that_were_stopped_come_back_with_them, set_up, tear_down)
{
    struct fixture *fixture = test_state;
    struct check_member members[] = {{.name = "n1"}, {.name = "n2"}};
    const struct node *cluster;

    begin(fixture);
    cluster = parse_changed(
        fixture, "{\"members\": [{\"name\": \"n1\", \"role\": \"leader\"}]}", NULL, NULL);
    members[0].state = parse_changed(
        fixture, "{\"members\": [{\"name\": \"n1\", \"voter\": true}, {\"name\": \"n2\"}]}", NULL,
        NULL);
    check_cluster(&fixture->check, cluster, members, 2, 2, "n1");
    assert_non_null(strstr(print(fixture), "they become voters again"));
    assert_null(strstr(print(fixture), "witness"));
}

TEST(test_lines_say_what_is_wrong_and_what_helps)
{
    struct fixture *fixture = test_state;

    begin(fixture);
    check_ok(&fixture->check, "names", "", "n1, n2");
    assert_string_equal(print(fixture), "1 ok\n");
    check_find(&fixture->check, "vip", "", FINDING_TICKLE_MISSING, "is off");
    assert_string_equal(print(fixture), "1 note, 1 ok\n");
    assert_int_equal(check_worst(&fixture->check), 0);
    check_find(&fixture->check, "boot", "", FINDING_SERVICE_DISABLED);
    check_find(&fixture->check, "port", "n1", FINDING_SETTING_INVALID, "8008\nis taken");
    assert_string_equal(
        print(fixture), "1 wrong, 1 warning, 1 note, 1 ok\n"
                        "warning  boot       the daemon does not start at boot; "
                        "`systemctl enable pgbaton` [service_disabled]\n"
                        "wrong    port   n1  8008 is taken [setting_invalid]\n");
    assert_int_equal(check_worst(&fixture->check), 2);
}

TEST(test_a_disk_is_judged_by_its_part_and_its_size)
{
    static const struct {
        uint64_t free_gib;
        uint64_t size_gib;
        enum check_state want;
    } cases[] = {
        {50,  100,   CHECK_OK     },
        {14,  100,   CHECK_WARNING},
        {4,   100,   CHECK_WRONG  },
        {0,   100,   CHECK_WRONG  },
        {140, 1000,  CHECK_OK     },
        {30,  1000,  CHECK_WARNING},
        {400, 10000, CHECK_OK     },
        {0,   0,     CHECK_OK     }, /* A file system without a size. */
    };
    struct fixture *fixture = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct machine machine = {
            .is_clock_kept = true,
            .disk_count = 1,
            .disks = {{"raft.data_dir", cases[i].free_gib * GIB, cases[i].size_gib * GIB, "", ""}},
        };

        begin(fixture);
        check_machine(&fixture->check, "n1", &machine, NOW_MS);
        if (check_worst(&fixture->check) != cases[i].want) {
            fail_msg("case %zu: %s", i, print(fixture));
        }
    }
}

TEST(test_a_certificate_warns_a_month_before_its_end)
{
    static const struct {
        uint64_t ends_ms;
        enum check_state want;
        const char *part;
    } cases[] = {
        {NOW_MS + 31 * DAY_MS, CHECK_OK,      "ok"                         },
        {NOW_MS + 29 * DAY_MS, CHECK_WARNING, "raft.certfile expires in 29"},
        {NOW_MS,               CHECK_WRONG,   "expired 0 days ago"         },
        {NOW_MS - 3 * DAY_MS,  CHECK_WRONG,   "expired 3 days ago"         },
        {0,                    CHECK_WRONG,   "cannot be read"             },
    };
    struct fixture *fixture = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct machine machine = {
            .is_clock_kept = true,
            .certificate_count = 1,
            .certificates = {{"raft.certfile", cases[i].ends_ms}},
        };

        begin(fixture);
        check_machine(&fixture->check, "n1", &machine, NOW_MS);
        expect(fixture, cases[i].want, cases[i].part);
    }
}

/* --- A cluster of three nodes without any fault. Each case changes one text of it. --- */

static const char healthy_cluster[] =
    "{\"members\": ["
    "{\"name\": \"n1\", \"role\": \"leader\", \"state\": \"running\"},"
    "{\"name\": \"n2\", \"role\": \"replica\", \"state\": \"streaming\"},"
    "{\"name\": \"n3\", \"role\": \"replica\", \"state\": \"streaming\"}], \"scope\": \"demo\"}";

static const char healthy_state[] =
    "{\"version\": \"0.1.0\", \"time_ms\": 1728000000000,"
    "\"postgresql\": {\"server_version\": 150018},"
    "\"raft\": {\"address\": \"10.0.0.%d:2222\", \"store_commit_last_ms\": 2, \"peers\": ["
    "{\"address\": \"10.0.0.1:2222\", \"connected\": true, \"why\": \"\"},"
    "{\"address\": \"10.0.0.9:2222\", \"connected\": false, \"why\": \"gone\"}]},"
    "\"machine\": {\"clock_kept\": true, \"libc\": \"glibc 2.36\", \"watchdog\": \"ready\","
    "\"disks\": [{\"setting\": \"pg_wal\", \"free_bytes\": 50, \"size_bytes\": 99}],"
    "\"certificates\": []}, \"members\": ["
    "{\"name\": \"n1\", \"voter\": true}, {\"name\": \"n2\", \"voter\": true},"
    "{\"name\": \"n3\", \"voter\": true}]}";

enum {
    CLUSTER,
    STATE_OF_N2,
    N2_IS_SILENT
};

static void check_changed(struct fixture *fixture, int where, const char *from, const char *to)
{
    static const char *const names[] = {"n1", "n2", "n3"};
    struct check_member members[3];
    const struct node *cluster;

    begin(fixture);
    cluster = parse_changed(fixture, healthy_cluster, where == CLUSTER ? from : NULL, to);
    for (int i = 0; i < 3; i++) {
        char json[2048];

        (void)snprintf(json, sizeof json, healthy_state, i + 1);
        members[i] = (struct check_member){
            .name = names[i],
            .entry = tree_child(cluster, "members")->first,
            .state = parse_changed(fixture, json, where == STATE_OF_N2 && i == 1 ? from : NULL, to),
            .here_wall_ms = NOW_MS,
            .took_ms = 5,
            .primary_code = i == 0 ? 200 : 503,
            .replica_code = i == 0 ? 503 : 200,
        };
        members[i].state = where == N2_IS_SILENT && i == 1 ? NULL : members[i].state;
        for (int k = 0; k < i; k++) {
            members[i].entry = members[i].entry->next;
        }
    }
    check_cluster(&fixture->check, cluster, members, 3, 3, "n1");
}

TEST(test_a_healthy_cluster_is_ok)
{
    struct fixture *fixture = test_state;

    check_changed(fixture, CLUSTER, NULL, NULL);
    if (check_worst(&fixture->check) != CHECK_OK) {
        fail_msg("%s", print(fixture));
    }
}

TEST(test_each_fault_of_a_cluster_has_its_line)
{
    static const char without_n1[] =
        "{\"name\": \"n1\", \"role\": \"leader\", \"state\": \"running\"},";
    static const char without_n3[] =
        ",{\"name\": \"n3\", \"role\": \"replica\", \"state\": \"streaming\"}";
    static const struct {
        int where;
        const char *from;
        const char *to;
        enum check_state want;
        const char *part;
    } cases[] = {
        {CLUSTER,      "\"scope\"",                                                            "\"pause\": true, \"scope\"",                   CHECK_WARNING, "pgbatonctl resume"                          },
        {CLUSTER,      "\"leader\"",                                                           "\"replica\"",                                  CHECK_WRONG,   "no node is primary"                         },
        {CLUSTER,      "\"streaming\"",                                                        "\"unknown\"",                                  CHECK_WRONG,   "pgbatonctl member remove n2"                },
        {CLUSTER,      "\"streaming\"",                                                        "\"starting\"",                                 CHECK_WARNING, "n2  replica, starting"                      },
        {CLUSTER,      "\"streaming\"",                                                        "\"streaming\", \"pending_restart\": true",     CHECK_WARNING,
         "pgbatonctl restart demo n2"                                                                                                                                                                      },
        {CLUSTER,      ",{\"name\": \"n3\", \"role\": \"replica\", \"state\": \"streaming\"}", "",
         CHECK_WRONG,                                                                                                                                         "list 3 nodes, but the cluster has 2 members"},
        {CLUSTER,      "\"leader\"",                                                           "\"leader\", \"no_synchronous_replica\": true", CHECK_WARNING,
         "can take over only manually"                                                                                                                                                                     },
        {STATE_OF_N2,  "0.1.0",                                                                "0.0.9",                                        CHECK_WARNING, "n1 has 0.1.0, n2 has 0.0.9"                 },
        {N2_IS_SILENT, NULL,                                                                   NULL,                                           CHECK_WRONG,   "only 2 of them respond, and a majority is 2"},
        {STATE_OF_N2,  "150018",                                                               "150003",                                       CHECK_WARNING, "n2 has 15.3"                                },
        {STATE_OF_N2,  "2.36",                                                                 "2.41",                                         CHECK_WARNING, "REINDEX"                                    },
        {STATE_OF_N2,  "1728000000000",                                                        "1728000090000",                                CHECK_WARNING,
         "the clock of n2 is 90.0 s ahead of the clock of n1"                                                                                                                                              },
        {STATE_OF_N2,  "\"connected\": true, \"why\": \"\"",
         "\"connected\": false, \"why\": \"wrong password\"",                                                                                  CHECK_WRONG,
         "n2  has no connection to 10.0.0.1:2222: wrong password"                                                                                                                                          },
        {STATE_OF_N2,  "\"connected\": true, \"why\": \"\"",
         "\"connected\": false, \"why\": \"could not connect: connection refused\"",                                                           CHECK_WRONG,
         "/etc/hosts"                                                                                                                                                                                      },
        {STATE_OF_N2,  "\"store_commit_last_ms\": 2",                                          "\"store_commit_last_ms\": 900",                CHECK_WARNING,
         "900 ms"                                                                                                                                                                                          },
        {STATE_OF_N2,  "\"ready\"",                                                            "\"missing\"",                                  CHECK_WARNING, "modprobe softdog"                           },
        {STATE_OF_N2,  "\"clock_kept\": true",                                                 "\"clock_kept\": false",                        CHECK_WARNING, "chrony"                                     },
        {STATE_OF_N2,  "\"free_bytes\": 50",                                                   "\"free_bytes\": 1",                            CHECK_WRONG,   "[disk_nearly_full]"                         },
        {STATE_OF_N2,  "\"free_bytes\": 50",
         "\"error\": \"Read-only file system\", \"free_bytes\": 50",                                                                           CHECK_WRONG,
         "nothing can be written to pg_wal: Read-only"                                                                                                                                                     },
    };
    struct fixture *fixture = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        check_changed(fixture, cases[i].where, cases[i].from, cases[i].to);
        expect(fixture, cases[i].want, cases[i].part);
    }
    check_changed(
        fixture, CLUSTER, "\"streaming\"}]",
        "\"streaming\", \"problem\": \"its replay is paused\"}], \"findings\": [{\"member\": "
        "\"n3\", "
        "\"code\": \"replay_paused\", \"level\": \"warning\", \"text\": \"its replay is "
        "paused\"}]");
    expect(fixture, CHECK_WARNING, "its replay is paused");
    check_changed(fixture, CLUSTER, without_n3, "");
    expect(fixture, CHECK_WRONG, "settings set raft.partner_addrs='10.0.0.2:2222'` here");
    check_changed(fixture, CLUSTER, without_n1, "");
    assert_non_null(strstr(print(fixture), "delete it from raft.partner_addrs"));
}

TEST(test_another_revision_of_the_same_version_is_told)
{
    struct fixture *fixture = test_state;

    check_changed(fixture, STATE_OF_N2, "\"time_ms\"", "\"revision\": \"1e23456\", \"time_ms\"");
    expect(fixture, CHECK_WARNING, "n1 has 0.1.0, n2 has 0.1.0+1e23456");
}

TEST(test_commits_on_fewer_nodes_than_may_be_lost_are_told)
{
    static const struct {
        const char *role;
        const char *config;
        const char *want;
    } cases[] = {
        {"quorum_standby", "{}",                                  "synchronous_node_count=2"},
        {"sync_standby",   "{\"synchronous_node_count\": 1}",     "synchronous_node_count=2"},
        {"sync_standby",   "{\"synchronous_node_count\": 2}",     "0 ok\n"                  },
        {"replica",        "{}",                                  "0 ok\n"                  },
        {"replica",        "{\"synchronous_mode_strict\": true}", "synchronous_mode=quorum" },
    };
    struct fixture *fixture = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct check_member n1 = {.name = "n1"};
        const struct node *cluster;

        begin(fixture);
        cluster = parse_changed(
            fixture, "{\"members\": [{\"role\": \"leader\"}, {\"role\": \"?\"}]}", "?",
            cases[i].role);
        n1.state = parse_changed(
            fixture,
            "{\"members\": [{\"voter\": true}, {\"voter\": true}, {\"voter\": true},"
            "{\"voter\": true}, {\"voter\": true}]}",
            NULL, NULL);
        check_synchronous(
            &fixture->check, cluster, parse_changed(fixture, cases[i].config, NULL, NULL), &n1, 1);
        assert_non_null(strstr(print(fixture), cases[i].want));
    }
}

TEST(test_nodes_that_still_look_for_each_other_are_not_blamed)
{
    struct fixture *fixture = test_state;
    struct check_member member = {.name = "n1", .here_wall_ms = NOW_MS};
    const struct node *cluster;

    begin(fixture);
    cluster = parse_changed(
        fixture,
        "{\"members\": [], \"problem\": \"no majority\", \"findings\": [{\"code\": \"no_quorum\", "
        "\"level\": \"wrong\", \"text\": \"no majority\"}]}",
        NULL, NULL);
    member.state = parse_changed(fixture, "{\"name\": \"n1\"}", NULL, NULL);
    check_cluster(&fixture->check, cluster, &member, 1, 3, "n1");
    assert_string_equal(
        print(fixture), "1 wrong, 2 ok\nwrong    primary      no majority [no_quorum]\n");
}

TEST(test_a_member_that_haproxy_does_not_know_is_named)
{
#define ASK "option httpchk\n"
    static const struct {
        const char *text;
        const char *want;
    } cases[] = {
        {ASK "server 10.0.0.1:5432\n server 10.0.0.2:5432",      "1 ok\n"                               },
        {ASK "server db1:5432\n server db2:5432",                "0 ok\n"                               },
        {ASK "server 10.0.0.1:5432 10.0.0.2:54321",              "1 wrong, 0 ok\nwrong    HAProxy  n2  "},
        {ASK "server 10.0.0.1:5432 110.0.0.2:5432",              "1 wrong, 0 ok\nwrong    HAProxy  n2  "},
        {"option tcp-check\nserver 10.0.0.1:5432 10.0.0.2:5432",
         "1 warning, 0 ok\nwarning  HAProxy"                                                            },
    };
    struct fixture *fixture = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        begin(fixture);
        check_proxy_file(
            &fixture->check,
            parse_changed(
                fixture,
                "{\"members\": [{\"name\": \"n1\", \"host\": \"10.0.0.1\", \"port\": 5432},"
                "{\"name\": \"n2\", \"host\": \"10.0.0.2\", \"port\": 5432},"
                "{\"name\": \"n3\", \"role\": \"witness\"}]}",
                NULL, NULL),
            cases[i].text);
        assert_int_equal(strncmp(print(fixture), cases[i].want, strlen(cases[i].want)), 0);
    }
}

TEST(test_a_name_that_another_node_has_is_found_before_the_start)
{
    struct fixture *fixture = test_state;
    struct check_member n1 = {.name = "n1"};

    begin(fixture);
    n1.state = parse_changed(fixture, "{\"raft\": {\"address\": \"10.0.0.1:2222\"}}", NULL, NULL);
    check_own_name(&fixture->check, "n2", "10.0.0.2:2222", &n1, 1);
    check_own_name(&fixture->check, "n1", "10.0.0.1:2222", &n1, 1);
    assert_string_equal(print(fixture), "0 ok\n");
    check_own_name(&fixture->check, "n1", "10.0.0.2:2222", &n1, 1);
    expect(fixture, CHECK_WRONG, "10.0.0.1:2222 already uses this member name");
}

/* --- A machine that is ready for its first start. Each case changes one thing. --- */

static struct here ready(void)
{
    return (struct here){
        .own_hosts = "10.0.0.2",
        .port_count = 2,
        .ports =
            {{.setting = "raft.self_addr", .host = "10.0.0.2", .port = 2222},
                    {.setting = "postgresql.connect_address", .host = "10.0.0.2", .port = 5432}},
        .partner_count = 1,
        .partners = {{.address = "10.0.0.1:2222", .reach = HERE_REACH_REFUSED}      },
        .store_dir = {.path = "/var/lib/pgbaton",                                              .can_write = true          },
        .data_dir = {.path = "/srv/pg",                                              .can_write = true},
        .bin_dir = "/usr/lib/postgresql/15/bin",
        .version = "postgres (PostgreSQL) 15.18",
        .program_major = 15,
    };
}

static void expect_here(
    struct fixture *fixture, const struct here *here, enum check_state want, const char *part)
{
    begin(fixture);
    check_here(&fixture->check, here);
    expect(fixture, want, part);
}

TEST(test_a_copied_file_is_noticed_by_its_address)
{
    struct fixture *fixture = test_state;
    struct here here = ready();

    expect_here(fixture, &here, CHECK_OK, "ok");
    here.ports[0].kind = HERE_HOST_FOREIGN;
    expect_here(fixture, &here, CHECK_WRONG, "this machine has 10.0.0.2");
    here.ports[0].is_behind = true; /* As in a container. */
    expect_here(fixture, &here, CHECK_WARNING, "10.0.0.2 is not an address of this machine");
    here.ports[0].kind = HERE_HOST_LOOPBACK;
    expect_here(fixture, &here, CHECK_WRONG, "/etc/hosts");
    here.is_on_one_machine = true;
    expect_here(fixture, &here, CHECK_OK, "ok");
    here.ports[0].kind = HERE_HOST_UNKNOWN;
    expect_here(fixture, &here, CHECK_WRONG, "cannot resolve the host name");
}

TEST(test_a_member_in_another_network_is_not_told_to_change_its_addresses)
{
    struct fixture *fixture = test_state;
    struct here here = ready();

    here.was_member = true;
    here.ports[0].kind = HERE_HOST_FOREIGN;
    expect_here(fixture, &here, CHECK_WRONG, "docs/membership.md");
    (void)expect_code(fixture, "address_changed", "wrong");
    here.ports[0].is_behind = true;
    expect_here(fixture, &here, CHECK_WARNING, "docs/membership.md");
    here.partners[0].reach = HERE_REACH_SILENT;
    expect_here(fixture, &here, CHECK_WRONG, "cannot be reached");
    (void)expect_code(fixture, "partner_may_have_moved", "wrong");
}

TEST(test_what_the_first_start_would_meet_is_told_before)
{
    struct fixture *fixture = test_state;
    struct here here = ready();

    here.ports[1].is_taken = true;
    text_copy_cut(here.ports[1].service, sizeof here.ports[1].service, "postgresql-17");
    expect_here(fixture, &here, CHECK_WRONG, "`systemctl disable --now postgresql-17`");
    here = ready();
    here.partners[0].reach = HERE_REACH_SILENT;
    expect_here(fixture, &here, CHECK_WRONG, "firewalls");
    here = ready();
    here.store_dir.can_write = false;
    expect_here(fixture, &here, CHECK_WRONG, "install -d -o postgres");
    here = ready();
    here.store_dir.is_memory = true;
    expect_here(fixture, &here, CHECK_WRONG, "a reboot would empty it");
    here = ready();
    here.sync_ms = 80;
    expect_here(fixture, &here, CHECK_WARNING, "takes 80 ms");
}

TEST(test_a_database_that_is_there_must_fit)
{
    struct fixture *fixture = test_state;
    struct here here = ready();

    here.has_other_files = true;
    expect_here(fixture, &here, CHECK_WRONG, "has files, but no database");
    here.has_other_files = false;
    here.data_major = 15;
    expect_here(fixture, &here, CHECK_WARNING, "does not belong to this cluster");
    here.was_member = true;
    expect_here(fixture, &here, CHECK_OK, "ok");
    here.data_major = 13;
    expect_here(fixture, &here, CHECK_WRONG, "binaries of version 13");
    here = ready();
    here.program_major = 12;
    expect_here(fixture, &here, CHECK_WRONG, "too old");
    text_copy_cut(here.missing, sizeof here.missing, "pg_rewind");
    expect_here(fixture, &here, CHECK_WRONG, "no program \"pg_rewind\" in /usr/lib");
    here.is_witness = true;
    expect_here(fixture, &here, CHECK_OK, "ok");
}

TEST(test_the_first_database_needs_right_parameters)
{
    struct fixture *fixture = test_state;
    struct here here = ready();

    here.complaint_count = 1;
    here.complaints[0] = (struct trial_complaint){.text = "unrecognized parameter \"max\""};
    expect_here(fixture, &here, CHECK_WRONG, "not start: unrecognized parameter \"max\"");
    here.data_major = 15; /* It is there already. */
    here.was_member = true;
    expect_here(fixture, &here, CHECK_OK, "ok");
}

TEST(test_a_login_tells_what_a_failover_would_need)
{
    static const struct {
        bool replicates;
        enum sql_failure failure;
        enum check_state want;
        const char *part;
    } cases[] = {
        {true,  SQL_FAILURE_NONE,     CHECK_OK,      "1 ok"                                   },
        {true,  SQL_FAILURE_STARTING, CHECK_OK,      "0 ok"                                   },
        {true,  SQL_FAILURE_AUTH,     CHECK_WRONG,   "host replication rep 10.0.0.1/32 scram-"},
        {false, SQL_FAILURE_AUTH,     CHECK_WARNING, "needs them for pg_rewind"               },
        {true,  SQL_FAILURE_TIMEOUT,  CHECK_WRONG,   "postgresql.listen"                      },
    };
    struct fixture *fixture = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        const struct here_login login = {
            .member = "n2",
            .user = "rep",
            .from = "10.0.0.1",
            .replicates = cases[i].replicates,
            .failure = cases[i].failure,
        };

        begin(fixture);
        check_login(&fixture->check, &login);
        expect(fixture, cases[i].want, cases[i].part);
    }
    begin(fixture);
    check_login(
        &fixture->check, &(struct here_login){
                             .member = "n2",
                             .user = "rep",
                             .from = "10.0.0.1",
                             .failure = SQL_FAILURE_AUTH,
                             .has_lines = true});
    expect(fixture, CHECK_WARNING, "edit postgresql.pg_hba in the settings file of each node");
    begin(fixture);
    check_login(
        &fixture->check, &(struct here_login){.member = "n2", .user = "rep", .took_ms = 3400});
    expect(fixture, CHECK_WARNING, "takes 3400 ms");
    begin(fixture);
    check_login(
        &fixture->check, &(struct here_login){
                             .member = "n2",
                             .user = "rep",
                             .failure = SQL_FAILURE_AUTH,
                             .why = "FATAL:  28P01: password authentication failed"});
    expect(fixture, CHECK_WARNING, "run `pgbatonctl secrets repair`");
}

TEST(test_the_silence_that_changes_the_primary_is_told_beside_the_longest_one)
{
    static const struct {
        const char *role;
        const char *config;
        const char *said;
    } cases[] = {
        {"replica",        "{}",
         "2 s: with this ttl, a failover starts when the primary has not responded for 1 s; the "
         "longest gap in the last day was 0.7 s"                                                },
        {"quorum_standby", "{}",                       "has not responded for 0.6 s"            },
        {"quorum_standby", "{}",                       "is normal; `pgbatonctl why --all` shows"},
        {"quorum_standby", "{\"strict_reads\": true}", "has not responded for 1 s"              },
    };
    static const unsigned silences_ms[] = {200, 9000, 700}; /* The second node was cut off. */
    struct fixture *fixture = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct check_member members[ARRAY_SIZE(silences_ms)] = {0};
        char text[256];

        begin(fixture);
        for (size_t k = 0; k < ARRAY_SIZE(members); k++) {
            (void)snprintf(
                text, sizeof text,
                "{\"lease\": {\"ttl_ms\": 2000, \"longest_silence_ms\": %u, \"watched_ms\": "
                "86400000}}",
                silences_ms[k]);
            members[k].state = parse_changed(fixture, text, NULL, NULL);
        }
        (void)snprintf(text, sizeof text, "{\"members\": [{\"role\": \"%s\"}]}", cases[i].role);
        check_synchronous(
            &fixture->check, parse_changed(fixture, text, NULL, NULL),
            parse_changed(fixture, cases[i].config, NULL, NULL), members, ARRAY_SIZE(members));
        assert_non_null(
            strstr(node_text(tree_child(fixture->check.rows->first, "Text")), cases[i].said));
        assert_int_equal(check_worst(&fixture->check), CHECK_OK);
    }
}

TEST(test_a_pgbouncer_must_take_commands)
{
    struct fixture *fixture = test_state;

    begin(fixture);
    check_pgbouncer(&fixture->check, "/run/pg", "transaction", "");
    expect(fixture, CHECK_OK, "1 ok");
    check_pgbouncer(&fixture->check, "/run/pg", "session", "");
    expect(fixture, CHECK_WARNING, "pool_mode = transaction");
    begin(fixture);
    check_pgbouncer(&fixture->check, "/run/pg", NULL, "admin access needed");
    expect(fixture, CHECK_WARNING, "admin access needed");
}

TEST(test_clients_that_wait_in_pgbouncer_are_told)
{
    struct fixture *fixture = test_state;

    begin(fixture);
    check_pool_wait(&fixture->check, "/run", 2);
    expect(fixture, CHECK_OK, "");
    check_pool_wait(&fixture->check, "/run", 30);
    expect(fixture, CHECK_WRONG, "has been waiting for 30 s, so PgBouncer is paused");
}

TEST(test_a_container_gets_no_advice_for_systemd)
{
    struct fixture *fixture = test_state;

    begin(fixture);
    fixture->check.in_container = true;
    check_find(&fixture->check, "member", "n2", FINDING_MEMBER_UNHEARD, "n2");
    check_find(&fixture->check, "member", "n3", FINDING_NOT_A_MEMBER);
    expect(fixture, CHECK_WRONG, "run `docker start CONTAINER` there");
    expect(fixture, CHECK_WRONG, "and `docker logs CONTAINER` there");
}

TEST(test_a_pgbouncer_must_notice_a_lost_primary)
{
    static const struct here_keepalives quick[] = {
        {true, 1, 0,    5 },
        {true, 1, 3000, 15}
    };
    static const struct {
        struct here_keepalives found;
        const char *help;
    } slow[] = {
        {{false, 1, 0, 5},     "tcp_keepalive = 1"      },
        {{true, 7200, 0, 5},   "tcp_keepidle = 1"       },
        {{true, 1, 0, 15},     "tcp_retries2 = 5"       },
        {{true, 1, 600000, 5}, "remove tcp_user_timeout"},
    };
    struct fixture *fixture = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(quick); i++) {
        begin(fixture);
        check_keepalives(&fixture->check, "/run/pg", &quick[i]);
        assert_int_equal(check_worst(&fixture->check), CHECK_OK);
    }
    (void)expect_code(fixture, "pooler_user_timeout", "note");
    for (size_t i = 0; i < ARRAY_SIZE(slow); i++) {
        begin(fixture);
        check_keepalives(&fixture->check, "/run/pg", &slow[i].found);
        expect(fixture, CHECK_WARNING, slow[i].help);
    }
}

TEST(test_what_years_do_to_databases_has_its_lines)
{
    struct fixture *fixture = test_state;
    char query[DATABASES_QUERY_SIZE];
    struct finding one;
    struct text text;

    begin(fixture);
    for (int row = 6; row < 9; row++) { /* Closed, read-only and retired may be meant. */
        assert_true(databases_read(finding_number((uint64_t)row), "old", "4", &one));
        check_add(&fixture->check, "database", "n1", &one);
    }
    expect(fixture, CHECK_OK, "3 note, ");
    assert_non_null(strstr(one.text, "\"old\" (and 4 more) has expired"));
    assert_false(databases_read("9", "x", "0", &one));
    /* A user who may create databases chooses the name, and forges no line. */
    assert_true(databases_read("3", "app\nok  all\x1b[2J", "0", &one));
    check_add(&fixture->check, "database", "n1", &one);
    expect(fixture, CHECK_WRONG, "\"app ok  all [2J\" was created");
    text_init(&text, query, sizeof query);
    databases_query(14, 1, &text);
    assert_null(strstr(query, "datcollversion"));
    text_init(&text, query, sizeof query);
    databases_query(15, 1, &text);
    assert_non_null(strstr(query, "datcollversion"));
    assert_false(text_overflowed(&text));
}

#define TOLD(items) "\"findings\": [" items "], \"scope\""
#define ITEM(code, level, more)                                                                   \
    "{\"code\": \"" code "\", \"level\": \"" level "\", \"member\": \"n2\", \"text\": \"t\"" more \
    "}"

TEST(test_each_finding_of_a_daemon_has_its_line_and_its_level)
{
    struct fixture *fixture = test_state;

    check_changed(
        fixture, CLUSTER, "\"scope\"",
        TOLD(ITEM("of_a_later_version", "warning", ", \"remedy\": \"r\"") "," ITEM(
            "fsync_off", "warning", "")));
    assert_string_equal(
        member_field(expect_code(fixture, "of_a_later_version", "warning"), "Help"), "r");
    assert_string_equal(member_field(expect_code(fixture, "fsync_off", "warning"), "Member"), "n2");

    /* On a machine that is no node, `check` has never failed for this. */
    check_changed(fixture, CLUSTER, "\"scope\"", TOLD(ITEM("collation_changed", "note", "")));
    (void)expect_code(fixture, "collation_changed", "note");
    assert_int_equal(check_worst(&fixture->check), CHECK_OK);
}

TEST(test_what_both_find_is_one_line_with_the_old_exit_status)
{
    struct fixture *fixture = test_state;

    check_changed(fixture, CLUSTER, "\"scope\"", TOLD(ITEM("clock_not_kept", "note", "")));
    check_find(&fixture->check, "machine", "n2", FINDING_CLOCK_NOT_KEPT);
    assert_string_equal(
        member_field(expect_code(fixture, "clock_not_kept", "warning"), "Check"), "time service");
    assert_int_equal(check_worst(&fixture->check), CHECK_WARNING);
}

TEST(test_an_accepted_finding_is_a_note_unless_clients_are_not_served)
{
    struct fixture *fixture = test_state;

    begin(fixture);
    check_find(&fixture->check, "machine", "n1", FINDING_WATCHDOG_MISSING);
    check_find(&fixture->check, "machine", "n1", FINDING_DISK_LOW, "pg_wal", "90", "");
    check_find(&fixture->check, "HAProxy", "", FINDING_HEALTH_CHECKS_FIND_NONE);
    check_accept(
        &fixture->check, parse_changed(
                             fixture,
                             "{\"accept_findings\": [\"watchdog_missing\", \"disk_low:other\", "
                             "\"health_checks_find_none\"]}",
                             NULL, NULL));
    assert_true(member_flag(expect_code(fixture, "watchdog_missing", "note"), "Accepted"));
    (void)expect_code(fixture, "disk_low", "warning");
    (void)expect_code(fixture, "health_checks_find_none", "wrong");
}

TEST(test_a_missing_tickle_is_a_note)
{
    struct fixture *fixture = test_state;
    struct check_member n1 = {.name = "n1"};

    begin(fixture);
    n1.state = parse_changed(fixture, "{\"vip_tickle\": {\"state\": \"off\"}}", NULL, NULL);
    check_address(
        &fixture->check,
        parse_changed(
            fixture, "{\"members\": [{\"role\": \"leader\", \"vip\": \"10.0.0.9\"}]}", NULL, NULL),
        &n1, 1);
    (void)expect_code(fixture, "tickle_missing", "note");
    (void)expect_code(fixture, "logins_not_held", "note"); /* As with an older version. */
}

TEST(test_programs_that_wait_for_a_restart_are_told)
{
    static const struct {
        const char *installed;
        uint64_t running;
        const char *want; /* NULL: nothing. */
    } cases[] = {
        {"postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)", 150017,
         "15.17 is running here, but 15.18 is installed"                     },
        {"postgres (PostgreSQL) 15.18",                          150018, NULL},
        {"postgres (PostgreSQL) 15.18",                          150019, NULL},
        {"postgres (PostgreSQL) 18.1",                           150018, NULL},
        {"postgres (PostgreSQL) 18beta1",                        180000, NULL},
        {"",                                                     150018, NULL},
    };
    struct fixture *fixture = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        begin(fixture);
        check_installed(&fixture->check, cases[i].installed, cases[i].running, "demo");
        if (cases[i].want != NULL) {
            expect(fixture, CHECK_WARNING, cases[i].want);
            expect(fixture, CHECK_WARNING, "`pgbatonctl restart --switchover demo`");
        } else {
            assert_int_equal(check_worst(&fixture->check), CHECK_OK);
        }
    }
}

TEST(test_services_of_the_next_boot)
{
    static const struct {
        enum here_service pgbaton;
        const char *postgresql;
        enum check_state want;
        const char *part;
    } cases[] = {
        {HERE_SERVICE_ENABLED,  NULL,            CHECK_OK,      "1 ok"                             },
        {HERE_SERVICE_UNKNOWN,  NULL,            CHECK_OK,      "0 ok"                             },
        {HERE_SERVICE_DISABLED, NULL,            CHECK_WARNING, "systemctl enable pgbaton"         },
        {HERE_SERVICE_ENABLED,  "postgresql-17", CHECK_WARNING, "`systemctl disable postgresql-17`"},
    };
    struct fixture *fixture = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        begin(fixture);
        check_services(&fixture->check, cases[i].pgbaton, cases[i].postgresql);
        expect(fixture, cases[i].want, cases[i].part);
    }
}
