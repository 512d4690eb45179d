/*
 * The translation of pg_hba.conf. tests/e2e/packages/pooling.py compares real logins.
 */
#include "pgctl/pgbouncer/auth_hba.h"

#include <string.h>

#include "base/ip_sys.h"
#include "tests/lib/test.h"

#define LOOPBACK_ENDS "host all all 127.0.0.0/8 reject\nhost all all ::1/128 reject\n"
#define INTERFACES    "10.0.0.1 255.255.255.0\nfd00::1 ffff::\n"

static char result[4096];
static uint32_t named_line;

static void note(void *owner, uint32_t line, const char *what)
{
    (void)owner;
    assert_true(what[0] != '\0');
    named_line = line;
}

/* Returns the lines for clients on other machines. */
static const char *translate(const char *file, const char *interfaces, bool joins_lines)
{
    const struct pooler_hba source = {
        .file = file,
        .joins_lines = joins_lines,
        .interfaces = interfaces,
        .own_address = "10.0.0.2",
        .parse_ip = ip_parse,
        .rejects = note,
    };
    const char *rest = "";
    struct text out;

    named_line = 0;
    text_init(&out, result, sizeof result);
    pooler_hba_translate(&source, &out);
    for (const char *at = strstr(result, LOOPBACK_ENDS); at != NULL;
         at = strstr(rest, LOOPBACK_ENDS)) {
        rest = &at[strlen(LOOPBACK_ENDS)];
    }
    return rest;
}

TEST(test_each_line_is_followed_or_becomes_a_reject)
{
    /* clang-format off */
    static const struct {
        const char *file;
        const char *wanted;
        uint32_t named_line;
    } rows[] = {
        {"# host all all all md5\n\nlocal all all trust", "", 0},
        {"host replication all all md5\nhostgssenc all all all md5", "", 0},
        {"host postgres pgbaton_pooler all md5", "", 0},
        {"hostssl all all all scram-sha-256 # why\r\n", "hostssl all all all scram-sha-256\n", 0},
        {"hostnogssenc all all all trust", "host all all all md5\n", 0},
        {"hostnossl all all all password", "hostnossl all all all md5\n", 0},
        {"host \"all\" \"+a\", \"b \"\"#\" all md5", "host \"all\" \"+a\",\"b \"\"#\" all md5\n", 0},
        {"host a\"l\"l all all reject", "host all all all reject\n", 0},
        {"host sameuser,replication samerole all md5", "host sameuser \"samerole\" all md5\n", 0},
        {"host all all 10.1.2.3/9 reject", "host all all 10.0.0.0 255.128.0.0 reject\n", 0},
        {"host all all 10.1.2.3 255.0.255.0 md5", "host all all 10.0.2.0 255.0.255.0 md5\n", 0},
        {"host all all ::ffff:10.0.0.0/104 md5",
         "host all all 0:0:0:0:0:ffff:a00:0 ffff:ffff:ffff:ffff:ffff:ffff:ff00:0 md5\n", 0},
        {"host all all samenet md5",
         "host all all 10.0.0.0 255.255.255.0 md5\n"
         "host all all fd00:0:0:0:0:0:0:0 ffff:0:0:0:0:0:0:0 md5\n", 0},
        {"host all all samehost md5",
         "host all all 10.0.0.1 255.255.255.255 md5\n"
         "host all all fd00:0:0:0:0:0:0:1 ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff md5\n", 0},
        {"# a comment \\\nhost all all all md5\nhost a \\\n+b all md5", "host \"a\" all all reject\n", 3},
        {"hostssl a b,+c 10.0.0.0/8 reject", "hostssl \"a\" all 10.0.0.0 255.0.0.0 reject\n", 1},
        {"host samerole b all md5", "host all \"b\" all reject\n", 1},
        {"host @names \"/^b\" all md5", "host all all all reject\n", 1},
        {"host a all .example.com md5", "host \"a\" all all reject\n", 1},
        {"host a all \"all\" md5", "host \"a\" all all reject\n", 1},
        {"host a all 010.0.0.0/8 md5", "host \"a\" all all reject\n", 1},
        {"host a all 10.0.0.0/33 md5", "host \"a\" all all reject\n", 1},
        {"host a all all ldap ldapserver=x", "host \"a\" all all reject\n", 1},
        {"hostssl a all all md5 clientcert=verify-ca", "hostssl \"a\" all all reject\n", 1},
        {"host a,", "host all all all reject\n", 1},
        {"\ninclude more.conf", "host all all all reject\n", 2},
    };
    /* clang-format on */

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        assert_string_equal(translate(rows[i].file, INTERFACES, true), rows[i].wanted);
        assert_int_equal(named_line, rows[i].named_line);
    }
}

TEST(test_an_old_server_continues_no_line)
{
    assert_string_equal(
        translate("# \\\nhost a all all reject", INTERFACES, false), "host \"a\" all all reject\n");
}

TEST(test_samenet_without_addresses_rejects)
{
    assert_string_equal(
        translate("host a all samenet md5", "", true), "host \"a\" all all reject\n");
    assert_int_equal(named_line, 1);
}

TEST(test_a_client_at_the_loopback_address_counts_as_its_node)
{
    (void)translate("host a all 127.0.0.1/32 trust\nhost b all samenet md5", INTERFACES, true);
    assert_non_null(strstr(
        result, "host pgbouncer all all reject\nhost \"b\" all 127.0.0.0/8 md5\n"
                "host \"b\" all ::1/128 md5\n" LOOPBACK_ENDS));
}

TEST(test_what_has_no_room_admits_nobody)
{
    static char file[20000];
    struct text text;

    text_init(&text, file, sizeof file);
    text_addf(&text, "host all all all md5%9000s", "clientcert=verify-ca");
    assert_string_equal(translate(file, INTERFACES, true), "host all all all reject\n");
    text_init(&text, file, sizeof file);
    for (int i = 0; i < 200; i++) {
        text_addf(&text, "host all all 10.1.0.%d/32 md5\n", i);
    }
    assert_true(text_ends_with(translate(file, INTERFACES, true), " 255.255.255.255 md5\n"));
    assert_in_range(named_line, 2, 199);
}

TEST(test_a_long_comment_rejects_nobody)
{
    static char file[110000];
    struct text text;

    text_init(&text, file, sizeof file);
    text_addf(&text, "host all all all md5 #%100000s", "why");
    assert_string_equal(translate(file, INTERFACES, true), "host all all all md5\n");
}

static void note_hidden(void *owner, const struct pooler_reject *reject)
{
    text_addf(owner, "%u>%u ", reject->line.number, reject->hidden.number);
}

TEST(test_a_wider_reject_names_the_line_that_it_hides)
{
    /* clang-format off */
    static const struct {
        const char *file;
        const char *wanted; /* Each line that becomes a reject, and the line that it hides. */
    } rows[] = {
        {"hostssl all +dba all md5\nhostssl shop app samenet md5", "1>2 "},
        {"host all +a all md5\nhost all +b all md5\n#\nhost a a all md5\nhost all +c all md5", "1>4 2>4 5>0 "},
        {"include more.conf\nhost sameuser all all md5", "1>2 "},
        {"host all app .example.com md5\nhost all b,app 10.1.0.0/16 md5", "1>2 "},
        {"host all +dba 10.0.0.128/25 reject\nhost all all samenet md5", "1>2 "},
        {"host a +dba all md5\nhost b all all md5\nhost b,a all all md5", "1>3 "},
        {"host all +dba all md5\nhost all postgres,app all md5", "1>2 "},
        /* It stands below, or the lines have no client in common. */
        {"host all all all md5\nhost all +dba all md5", "2>0 "},
        {"host a b all md5\nhost all +dba all md5\nhost a b all md5", "2>0 "},
        {"host all +dba 10.9.0.0/24 md5\nhost all all samenet md5\nhost all all 10.8.0.0/16 md5", "1>0 "},
        {"host all +dba 10.0.0.2/32 md5\nhost all all samehost md5\nhost all all ::/0 md5", "1>0 "},
        {"hostssl all +dba all md5\nhostnossl all all all md5", "1>0 "},
        {"host all a db.example.com md5\nhost all \"all\" all md5", "1>0 "},
        /* PostgreSQL would not reach the second line for that role either. */
        {"hostssl all dba all cert\nhost all all all md5", "1>0 "},
        /* The later lines admit nobody at PgBouncer. */
        {"host all +dba all md5\nhost all all all reject\nhost replication all all md5\n"
         "host all all 127.0.0.1/32 md5\nhost all all ::1/128 md5\nhost all postgres all md5", "1>0 "},
    };
    /* clang-format on */

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct text found;
        const struct pooler_hba source = {
            .file = rows[i].file,
            .interfaces = INTERFACES,
            .owner = &found,
            .own_roles = {"postgres"},
        };

        text_init(&found, result, sizeof result);
        pooler_hba_find_rejects(&source, note_hidden);
        if (!text_equal(result, rows[i].wanted)) {
            fail_msg("%s: %s", rows[i].file, result);
        }
    }
}
