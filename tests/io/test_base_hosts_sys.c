/*
 * No test here asks a name server. The resolver refuses a label of 64 characters by itself.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/hosts_sys.h"
#include "base/text.h"
#include "pgctl/os/listen_sys.h"
#include "pgctl/sql/hostaddr_sys.h"
#include "tests/lib/test.h"

#define GONE  "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"
#define NEVER GONE "y"

static void open_file(const char *content)
{
    char dir[] = "/tmp/pgbaton-hosts-XXXXXX";
    char path[64];
    struct err err;

    assert_non_null(mkdtemp(dir));
    (void)snprintf(path, sizeof path, "%s/hosts", dir);
    assert_int_equal(file_replace(path, content, strlen(content), 0600, &err), STATUS_OK);
    hosts_open(dir, false);
    assert_int_equal(file_remove_tree(dir, &err), STATUS_OK);
}

static void open_first_version(void)
{
    struct hosts_found found;

    open_file("pgbaton hosts 1\n\n" GONE " 192.0.2.1 nonsense fd00::1\n" NEVER "\n");
    do {
        hosts_wait(GONE, HOSTS_FIRST_MS, &found);
    } while (found.is_pending && !found.is_stale);
}

TEST(test_a_name_keeps_the_addresses_of_the_file_if_its_look_up_fails)
{
    struct hosts_found found;

    open_first_version();
    hosts_peek(GONE, &found);
    assert_true(found.is_stale);
    assert_int_equal(found.count, 2);
    assert_string_equal(found.addresses[0], "192.0.2.1");
    assert_string_equal(found.addresses[1], "fd00::1");
}

TEST(test_a_file_of_another_version_counts_as_empty)
{
    struct hosts_found found;

    open_file("pgbaton hosts 2\n" NEVER " 192.0.2.1\n");
    hosts_wait(NEVER, HOSTS_FIRST_MS, &found);
    assert_int_equal(found.count, 0);
    assert_false(found.is_pending);
}

TEST(test_libpq_gets_a_name_and_a_port_for_each_address)
{
    static const char *const cases[][3] = {
        {"10.0.0.1,/tmp",  "5432", "host=10.0.0.1,/tmp port=5432"                               },
        {"localhost",      "5432", "host=localhost port=5432"                                   },
        {NULL,             "5432", "port=5432"                                                  },
        {NEVER,            "5432", "host=" NEVER " port=5432"                                   },
        {GONE,             "5432", "host=" GONE "," GONE " port=5432 hostaddr=192.0.2.1,fd00::1"},
        {"10.0.0.1," GONE, "1,2",
         "host=10.0.0.1," GONE "," GONE " port=1,2,2 hostaddr=,192.0.2.1,fd00::1"               },
    };

    open_first_version();
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char conninfo[1024];
        struct text text;

        text_init(&text, conninfo, sizeof conninfo);
        hostaddr_add_conninfo(&text, cases[i][0], cases[i][1]);
        assert_string_equal(conninfo, cases[i][2]);
    }
}

TEST(test_postgresql_listens_on_the_last_addresses_of_a_name_that_is_not_found)
{
    static const char *const cases[][2] = {
        {"localhost, 10.0.0.1", "localhost, 10.0.0.1"        },
        {"*",                   "*"                          },
        {"localhost, " GONE,    "localhost,192.0.2.1,fd00::1"},
    };

    open_first_version();
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char hosts[256];
        struct text text;

        text_init(&text, hosts, sizeof hosts);
        listen_add_usable(cases[i][0], &text);
        assert_string_equal(hosts, cases[i][1]);
    }
}
