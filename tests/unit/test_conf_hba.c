#include "conf/hba.h"

#include "base/text.h"
#include "tests/lib/settings.h"

TEST(test_the_first_line_that_is_about_a_replica_decides)
{
    static const struct {
        const char *lines;
        const char *host;
        enum hba_answer want;
    } cases[] = {
        {"['host replication repl 10.0.0.0/24 md5']",                                   "10.0.0.7",   HBA_LET_IN },
        {"['host replication repl 10.0.0.0/24 md5']",                                   "10.0.1.7",   HBA_REFUSED},
        {"['host replication repl 10.0.0.0 255.255.0.0 md5']",                          "10.0.1.7",   HBA_LET_IN },
        {"['host replication repl 10.0.0.7 255.255.255.255 md5']",                      "10.0.0.8",   HBA_REFUSED},
        {"['host replication repl 0.0.0.0/0 md5']",                                     "10.0.1.7",   HBA_LET_IN },
        {"['host replication repl all md5']",                                           "n2.example", HBA_LET_IN },
        {"['host  all,\"x y\", replication  a,repl  all  md5  # x']",                   "10.0.0.7",   HBA_LET_IN },
        {"['host \"replication\" repl all md5']",                                       "10.0.0.7",   HBA_REFUSED},
        {"['host replication \"repl\" all md5']",                                       "10.0.0.7",   HBA_LET_IN },
        {"['host replication \"all\" all md5']",                                        "10.0.0.7",   HBA_REFUSED},
 /* What everybody writes who does not know it. */
        {"['local all all peer', 'host all all 0.0.0.0/0 md5']",                        "10.0.0.7",   HBA_REFUSED},
        {"['local replication repl peer']",                                             "10.0.0.7",   HBA_REFUSED},
        {"['host replication other all md5']",                                          "10.0.0.7",   HBA_REFUSED},
        {"['# host replication repl all md5']",                                         "10.0.0.7",   HBA_REFUSED},
        {"[]",                                                                          "10.0.0.7",   HBA_REFUSED},
        {"['host replication all 10.0.0.7/32 reject', 'host replication all all md5']", "10.0.0.7",
         HBA_REFUSED                                                                                             },
        {"['host replication all 10.0.0.7/32 reject', 'host replication all all md5']", "10.0.0.8",
         HBA_LET_IN                                                                                              },
 /* Only the server knows. */
        {"['host replication +nodes all md5']",                                         "10.0.0.7",   HBA_UNKNOWN},
        {"['host replication @nodes all md5']",                                         "10.0.0.7",   HBA_UNKNOWN},
        {"['hostssl replication repl all cert']",                                       "10.0.0.7",   HBA_UNKNOWN},
        {"['host replication repl samenet md5']",                                       "10.0.0.7",   HBA_UNKNOWN},
        {"['host replication repl .example md5']",                                      "10.0.0.7",   HBA_UNKNOWN},
        {"['host replication repl 10.0.0.0/24 md5']",                                   "n2.example", HBA_UNKNOWN},
        {"['include_dir hba.d']",                                                       "10.0.0.7",   HBA_UNKNOWN},
        {"['hostssl all all all md5']",                                                 "10.0.0.7",   HBA_REFUSED},
        {"['host replication \"/^re\" all md5']",                                       "10.0.0.7",   HBA_UNKNOWN},
        {"['host replication repl \"all\" md5']",                                       "10.0.0.7",   HBA_UNKNOWN},
        {"['host replication repl 10.0.1.1.example md5']",                              "10.0.0.7",   HBA_UNKNOWN},
 /* An item may have several rules, or continue in the next one. */
        {"[\"# replicas\\nhost replication repl all md5\"]",                            "10.0.0.7",   HBA_LET_IN },
        {"['host replication \\', 'repl all md5']",                                     "10.0.0.7",   HBA_UNKNOWN},
 /* IPv6. */
        {"['host replication repl fd00::/8 md5']",                                      "10.0.0.7",   HBA_REFUSED},
        {"['host replication repl fd00::/8 md5']",                                      "fd00::7",    HBA_UNKNOWN},
        {"['host replication repl 10.0.0.0/8 md5']",                                    "fd00::7",    HBA_REFUSED},
 /* Any other machine. */
        {"['host replication repl 10.0.0.0/24 md5']",                                   NULL,         HBA_UNKNOWN},
        {"['host replication repl all md5']",                                           NULL,         HBA_LET_IN },
        {"['host replication repl 127.0.0.1/32 md5', 'host replication repl ::1/128 md5',"
         " 'host all all all md5']",                                           NULL,         HBA_REFUSED},
        {"['host replication repl 127.0.0.1/32 md5']",                                  "127.0.0.1",  HBA_LET_IN },
        {"['host replication repl samehost md5']",                                      "localhost",  HBA_LET_IN },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();

        print_message("%s from %s\n", cases[i].lines, cases[i].host);
        assert_int_equal(
            hba_ask(settings_parse(settings, cases[i].lines), "repl", cases[i].host),
            cases[i].want);
    }
}

TEST(test_a_file_is_read_line_by_line)
{
#define LOCAL "# replication\n\nlocal all all peer\nhost replication all 127.0.0.1/32 md5\n"
    assert_int_equal(hba_ask_file("", "repl", NULL), HBA_REFUSED);
    assert_int_equal(hba_ask_file(LOCAL, "repl", NULL), HBA_REFUSED);
    assert_int_equal(
        hba_ask_file(LOCAL "host\nreplication repl all md5", "repl", NULL), HBA_REFUSED);
    assert_int_equal(hba_ask_file(LOCAL "host replication repl all md5", "repl", NULL), HBA_LET_IN);
    /* The version decides what a backslash means, and the settings do not tell it. */
    assert_int_equal(hba_ask_file("host replication \\\nrepl all md5", "repl", NULL), HBA_UNKNOWN);
    assert_int_equal(hba_ask_file("# \\\nhost replication all all md5", "repl", NULL), HBA_UNKNOWN);
}

TEST(test_a_line_that_postgresql_refuses_is_told)
{
    static const struct {
        const char *line;
        const char *why; /* NULL: it is good. */
    } cases[] = {
        {"local all all peer",                                 NULL                                                                 },
        {"local all all peer map=x  # why",                    NULL                                                                 },
        {"local \"a b\",c all peer",                           NULL                                                                 },
        {"host all all 10.0.0.1/0 md5",                        NULL                                                                 },
        {"host all all 10.0.0.0 255.0.0.0 md5",                NULL                                                                 },
        {"hostssl all all fd00::/8 cert clientcert=verify-ca", NULL                                                                 },
        {"host all all n1.example trust",                      NULL                                                                 },
        {"host all all samenet ldap ldapprefix=\"cn=a b\"",    NULL                                                                 },
        {"include_if_exists x",                                NULL                                                                 },
        {"# anything",                                         NULL                                                                 },
        {"",                                                   NULL                                                                 },
        {"host all all fd00:: ffff:: md5",                     NULL                                                                 },
        {"host all all 10.0.0.1.example md5",                  NULL                                                                 },
        {"host all all all ldap @options",                     NULL                                                                 },
        {"host all all ::1/129 md5",                           "\"::1/129\" has a mask that is not valid for the address"           },
        {"host all all 10.0.0.08/32 md5",                      "\"10.0.0.08/32\" is not valid; only an IP address"                  },
        {"host all all ::1 md5",                               "\"::1\" needs a mask, such as ::1/128"                              },
        {"host all all a,b md5",                               "\"a,b\" is not valid in this place"                                 },
        {"host all all all peer",                              "\"peer\" is not valid for this connection type"                     },
        {"host all all all md5 colour=red",                    "line: an option is unknown, misplaced"                              },
        {"host all all all radius radiusservers=a,b",          "line: an option is unknown, misplaced"                              },
        {"host all all \\",                                    NULL                                                                 },
        {"include",                                            NULL                                                                 },
        {"local all all md5,trust",                            "only options such as map=x can follow the method"                   },
 /* Templates write these when a value is missing. */
        {"local all all None peer",
         "\"None\" is not an authentication method; use one such as scram-sha-256"                                                  },
        {"host all all 10.0.0.0/8 md5 None",                   "only options such as map=x can follow the method"                   },
        {"host all all all",                                   "\"\" is not an authentication method; use one such as scram-sha-256"},
        {"host all all NODE/32 md5",
         "\"NODE/32\" is not valid; only an IP address can have a mask"                                                             },
        {"host all all 10.0.0.1 md5",                          "\"10.0.0.1\" needs a mask, such as 10.0.0.1/32"                     },
        {"all all 10.0.0.1/32 md5",                            "\"all\" is not a connection type; begin with local or host"         },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct problems *problems = test_calloc(1, sizeof *problems);
        struct settings *settings = settings_new();
        char yaml[200];

        (void)snprintf(yaml, sizeof yaml, "bootstrap: {pg_hba: ['%s']}", cases[i].line);
        print_message("%s\n", cases[i].line);
        problems_init(problems);
        hba_check_form(settings_parse(settings, yaml), false, problems);
        assert_int_equal(problems->warning_count, cases[i].why == NULL ? 0 : 1);
        if (cases[i].why != NULL) {
            assert_non_null(strstr(problems->items[0].text, "bootstrap.pg_hba[0]: PostgreSQL "));
            assert_non_null(strstr(problems->items[0].text, cases[i].why));
        }
        test_free(problems);
    }
}

TEST(test_an_example_has_the_mask_that_postgresql_wants)
{
    char text[HBA_ADDRESS_SIZE];

    assert_string_equal(hba_address("10.0.0.1", text), "10.0.0.1/32");
    assert_string_equal(hba_address("fd00::7", text), "fd00::7/128");
    assert_string_equal(hba_address("n2.example", text), "n2.example");
}

TEST(test_tls_is_demanded_if_no_other_line_admits_over_tcp)
{
    struct settings *settings = settings_new();

    assert_true(hba_demands_tls(settings_parse(
        settings, "['# why', local a b peer, hostssl a b all md5, 'host a b all reject # why']")));
    assert_false(hba_demands_tls(
        settings_parse(settings, "[hostssl a b all md5, 'host a b all md5 # no reject']")));
    assert_false(hba_demands_tls(settings_parse(settings, "[hostssl a b all md5, include x]")));
    assert_false(hba_demands_tls(NULL));
}

TEST(test_manual_rejects_takes_only_rejects_that_name_roles)
{
    static const char *const lists[] = {
        "['host all bob,+temps all reject # added on n1']",
        "['host all bob all md5']",
        "['host all all all reject']",
        "['host all @file all reject']",
        "['host all /^a all reject']",
        "['host all bob 10.0.0.1 reject']",
        "[\"local all bob reject\\nlocal all all trust\"]"};

    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        struct problems *problems = test_calloc(1, sizeof *problems);

        problems_init(problems);
        hba_check_bans(settings_parse(settings_new(), lists[i]), problems);
        assert_int_equal(problems->count, i > 0);
        test_free(problems);
    }
}
