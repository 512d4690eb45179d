/*
 * PostgreSQL judges the reader of pg_hba.conf: both read files as people write them, with mistakes.
 * PGFILES_SEED is the seed of the first file, and PGFILES_COUNT the number of files.
 */
#include <arpa/inet.h>
#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "pgfiles/hba_rule.h"
#include "tests/lib/chance.h"
#include "tests/lib/postgres.h"

#define FILE_SIZE  32768
#define LINE_SIZE  1024
#define LINES_MOST 12

#define NAMES_FILE    "one, two\n"
#define NAMES_READ    "one|two"
#define INCLUDED_FILE "local included all reject\n"
#define INCLUDED_READ "1 local;included;all;;;reject;\n"

/* The view adds options of its own, and rewrites the values of others. */
#define ROWS                                                                                      \
    "SELECT coalesce(string_agg(line_number || ' ' || CASE WHEN type IS NULL THEN 'invalid' ELSE" \
    " format('%s;%s;%s;%s;%s;%s;%s', type, array_to_string(database, '|'),"                       \
    " array_to_string(user_name, '|'), address, netmask, auth_method,"                            \
    " (SELECT string_agg(o, '|') FROM unnest(options) o"                                          \
    " WHERE split_part(o, '=', 1) IN ('map', 'pamservice', 'ldapserver', 'ldapprefix')))"         \
    " END || E'\\n', ''), '') FROM pg_hba_file_rules"

#define PICK(maker, list) (list)[prng_between(&(maker)->prng, 0, ARRAY_SIZE(list) - 1)]

static struct postgres postgres;
static PGconn *connection;
static bool has_ldap; /* A server may be built without it. */

/* --- Making files --- */

struct maker {
    struct prng prng;
    struct text line;
};

static void add_blanks(struct maker *maker)
{
    static const char *const blanks[] = {" ", " ", " ", " ", "\t", "    ", " \t ", "\t\t"};

    text_add(&maker->line, PICK(maker, blanks));
}

static void add_word(struct maker *maker, const char *word)
{
    const bool quotes = strchr(word, '"') == NULL && prng_chance(&maker->prng, 8);

    text_addf(&maker->line, quotes ? "\"%s\"" : "%s", word);
}

static void add_field(struct maker *maker, const char *word)
{
    add_word(maker, word);
    add_blanks(maker);
}

static void add_names(struct maker *maker)
{
    /* clang-format off */
    static const char *const names[] = {
        "all", "all", "all", "replication", "replicator", "backup", "sameuser", "samerole", "+staff",
        "@names", "\"/^app.*$\"", "\"my db\"", "\"a,b\"", "\"no # comment\"", "\"say \"\"x\"\"\"",
        "a\"l\"l", "\"\"", "DOMAIN\\user", "m\xc3\xbcller", "host", "@", "it's",
    };
    /* clang-format on */
    static const char *const commas[] = {",", ",", ", ", ", ", ",\t", ",,"};

    add_word(maker, PICK(maker, names));
    while (prng_chance(&maker->prng, 25)) {
        text_add(&maker->line, PICK(maker, commas));
        add_word(maker, PICK(maker, names));
    }
    add_blanks(maker);
}

static void add_address(struct maker *maker)
{
    /* clang-format off */
    static const char *const usual[] = {
        "all", "samehost", "samenet", "localhost", "db1.example.com", ".example.com", "0.0.0.0/0",
        "10.0.0.7/32", "10.1.2.3/9", "::1/128", "::/0", "fd00:1::7/64", "FE80::A:0:1/10",
        "::ffff:10.0.0.0/104", "1:2:3:4:5:6:7:8/127", "1:2:3:4:5:6:7::/112", "fe80::1%lo/64",
    };
    static const char *const odd[] = {
        "10/8", "10.1/16", "010.0.0.0/8", "0x0a.0.0.1/32", "08.0.0.0/8", "10.0.0.256/32",
        "10.0.0.0/33", "10.0.0.0/", "10.0.0.0/+8", "10.0.0.0/8x", "::1/129", "10.0.0.1", "::1",
        "db1/32", "10.0.0.1.example.com", "10.0.0.1.", "1::2::3/64", ":1/64", "1:2:3:4:5:6:7:8::/8",
        "12345::/16", "1:/16", "::1.2.3/96", "10.0.0.1/32,10.0.0.2/32", "4294967296/8", "*",
    };
    static const char *const hosts[] = {"10.0.0.0", "192.168.1.7", "fd00::"};
    static const char *const masks[] = {"255.255.255.255", "255.0.255.0", "ffff:ffff::", "24"};
    /* clang-format on */

    if (prng_chance(&maker->prng, 15)) {
        add_field(maker, PICK(maker, hosts));
        add_field(maker, PICK(maker, masks));
    } else {
        add_field(maker, prng_chance(&maker->prng, 20) ? PICK(maker, odd) : PICK(maker, usual));
    }
}

static void add_method(struct maker *maker)
{
    /* clang-format off */
    static const char *const plain[] = {
        "trust", "reject", "md5", "scram-sha-256", "password", "ident", "peer", "cert",
    };
    static const char *const others[] = {
        "ident map=x", "peer map=\"a b\"", "cert \"map=a,b\"", "md5 map=x", "md5 None", "MD5",
        "md5,trust", "md5 colour=red", "ident map=x,y", "md5 clientcert=verify-full",
        "cert clientname=DN", "md5 pamservice=x", "ldap ldapserver=a ldapprefix=\"cn=#, \"",
        "ldap ldapserver=a,ldapprefix=b", "",
    };
    /* clang-format on */

    if (prng_chance(&maker->prng, 25)) {
        const char *other = PICK(maker, others);

        text_add(&maker->line, has_ldap || !text_starts_with(other, "ldap") ? other : "md5");
    } else {
        add_word(maker, PICK(maker, plain));
    }
}

static void add_rule(struct maker *maker)
{
    static const char *const types[] = {"local", "local",     "host",       "host",
                                        "host",  "host",      "hostssl",    "hostssl",
                                        "Host",  "hostnossl", "hostgssenc", "hostnogssenc"};
    const char *type = PICK(maker, types);

    add_field(maker, type);
    add_names(maker);
    add_names(maker);
    if (!text_equal(type, "local")) {
        add_address(maker);
    }
    add_method(maker);
}

/* A slip in such a line may be one of the mistakes that only a server knows. */
static bool is_delicate(const char *line)
{
    static const char *const parts[] = {"@", "/^", "%", "ldap", "client", "include"};

    for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
        if (strstr(line, parts[i]) != NULL) {
            return true;
        }
    }
    return false;
}

static void add_line(struct maker *maker, const char *line_end, struct text *file)
{
    static const char *const others[] = {
        "",
        "# TYPE  DATABASE",
        "include more.conf",
        "include_if_exists \"more.conf\"",
        "include_dir more.d",
        "include",
        "include more.conf twice",
        "#host all all all trust"};
    static const char *const comments[] = {" # why", "#\"open", "\t# f\xfcr M\xfcller", " # c:\\"};
    static const char *const slips[] = {" ", ",", " ,", "\"", "#", "\r", "\\", "\f"};
    char bytes[LINE_SIZE];
    size_t cut;

    text_init(&maker->line, bytes, sizeof bytes);
    if (prng_chance(&maker->prng, 10)) {
        add_blanks(maker);
    }
    if (prng_chance(&maker->prng, 15)) {
        text_add(&maker->line, PICK(maker, others));
    } else {
        add_rule(maker);
    }
    cut = prng_between(&maker->prng, 0, maker->line.length);
    text_add_bytes(file, bytes, cut);
    if (prng_chance(&maker->prng, 20) &&
        (TEST_POSTGRES_MAJOR >= HBA_MAJOR_JOINS_LINES || !is_delicate(bytes))) {
        text_addf(file, "\\%s", line_end);
    } else if (prng_chance(&maker->prng, 15) && !is_delicate(bytes) && bytes[cut] != '\0') {
        text_add(file, PICK(maker, slips));
    }
    text_add(file, &bytes[cut]);
    text_add(file, prng_chance(&maker->prng, 20) ? PICK(maker, comments) : "");
}

static void make_file(uint64_t seed, struct text *file)
{
    static const char *const line_ends[] = {"\n", "\n", "\n", "\r\n", "\r\r\n"};
    struct maker maker;
    const char *line_end;

    prng_init(&maker.prng, seed);
    line_end = PICK(&maker, line_ends);
    text_add(file, prng_chance(&maker.prng, 3) ? "\xef\xbb\xbf" : "");
    for (uint64_t left = prng_between(&maker.prng, 1, LINES_MOST); left > 0; left--) {
        add_line(&maker, line_end, file);
        text_add(file, left > 1 || prng_chance(&maker.prng, 80) ? line_end : "");
    }
    assert_false(text_overflowed(file));
}

/* --- Our reading, in the form of ROWS --- */

static void print_names(struct hba_span list, struct text *out)
{
    const char *between = ";";

    for (struct hba_span word = hba_take_word(&list); word.length > 0;
         word = hba_take_word(&list)) {
        text_add(out, between);
        if (hba_user_name(word) == HBA_NAME_FILE) {
            text_add(out, NAMES_READ);
        } else {
            hba_add_word(out, word);
        }
        between = "|";
    }
}

static void print_ip(const struct ip *ip, bool is_v4, struct text *out)
{
    char bytes[INET6_ADDRSTRLEN];

    assert_non_null(inet_ntop(
        is_v4 ? AF_INET : AF_INET6, &ip->bytes[is_v4 ? IP_V4_OFFSET : 0], bytes, sizeof bytes));
    text_addf(out, ";%s", bytes);
}

static void print_options(struct hba_span options, struct text *out)
{
    const char *between = "";

    for (struct hba_span word = hba_take_word(&options); word.length > 0;
         word = hba_take_word(&options)) {
        if (!hba_word_starts_with(word, "client")) {
            text_add(out, between);
            hba_add_word(out, word);
            between = "|";
        }
    }
}

static void print_rule(const struct hba_rule *rule, struct text *out)
{
    const struct hba_network *network = &rule->address.network;

    hba_add_word(out, rule->type_field);
    print_names(rule->databases, out);
    print_names(rule->users, out);
    if (rule->address.origin == HBA_ORIGIN_NETWORK) {
        print_ip(&network->address, network->is_v4, out);
        print_ip(&network->mask, network->is_v4, out);
    } else {
        text_add(out, ";");
        hba_add_word(out, rule->address.host);
        text_add(out, ";");
    }
    text_add(out, ";");
    if (rule->type == HBA_TYPE_LOCAL && hba_is(rule->method, "ident")) {
        text_add(out, "peer");
    } else {
        hba_add_word(out, rule->method);
    }
    text_add(out, ";");
    print_options(rule->options, out);
}

static void print_reading(const char *file, struct text *out)
{
    struct hba_reader reader = hba_reader_begin(file, TEST_POSTGRES_MAJOR);
    struct hba_line line;

    while (hba_next_line(&reader, &line)) {
        const struct hba_rule rule = hba_rule_parse(line.span);

        if (rule.kind == HBA_KIND_INCLUDE) {
            text_add(out, INCLUDED_READ);
        } else if (rule.kind == HBA_KIND_RULE) {
            text_addf(out, "%u ", line.number);
            print_rule(&rule, out);
            text_add(out, "\n");
        } else if (rule.kind != HBA_KIND_BLANK) {
            /* The names in the file are no type, no mask and no method, and too many as an address.
             */
            text_addf(out, "%u invalid\n", line.number);
        }
    }
}

/* --- The server --- */

static void write_file(const char *name, const char *text)
{
    char path[TEST_PATH_SIZE];
    FILE *file;

    test_path(path, postgres.data, name);
    file = fopen(path, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fchmod(fileno(file), 0644), 0);
    assert_int_equal(fclose(file), 0);
}

static bool takes(const char *file)
{
    PGresult *result;
    bool has_row;

    write_file("pg_hba.conf", file);
    result = PQexec(connection, "SELECT FROM pg_hba_file_rules WHERE error IS NULL");
    assert_int_equal(PQresultStatus(result), PGRES_TUPLES_OK);
    has_row = PQntuples(result) > 0;
    PQclear(result);
    return has_row;
}

/* The view reads the file anew for each query, so the server never has to load it. */
static void set_up(void)
{
    char path[TEST_PATH_SIZE];

    postgres_create(&postgres);
    postgres_configure(&postgres, "log_min_messages = fatal");
    postgres_start(&postgres, true);
    connection =
        PQsetdbLogin(postgres.dir, postgres.port_text, NULL, NULL, "postgres", "postgres", NULL);
    assert_int_equal(PQstatus(connection), CONNECTION_OK);
    test_path(path, postgres.data, "more.d");
    assert_int_equal(mkdir(path, 0755), 0);
    assert_int_equal(chmod(path, 0755), 0);
    write_file("names", NAMES_FILE);
    write_file("more.conf", INCLUDED_FILE);
    write_file("more.d/a.conf", INCLUDED_FILE);
    has_ldap = takes("local all all ldap ldapserver=a ldapprefix=b");
}

static void tear_down(void)
{
    PQfinish(connection);
    postgres_destroy(&postgres);
}

AROUND_ALL_TESTS(set_up, tear_down);

static uint64_t number_of(const char *variable, uint64_t otherwise)
{
    const char *text = getenv(variable);

    return text == NULL ? otherwise : strtoull(text, NULL, 10);
}

static void compare(uint64_t seed)
{
    static char file[FILE_SIZE];
    static char ours[FILE_SIZE];
    struct text text;
    PGresult *result;

    text_init(&text, file, sizeof file);
    make_file(seed, &text);
    write_file("pg_hba.conf", file);
    text_init(&text, ours, sizeof ours);
    print_reading(file, &text);
    result = PQexec(connection, ROWS);
    if (PQresultStatus(result) != PGRES_TUPLES_OK || !text_equal(ours, PQgetvalue(result, 0, 0))) {
        (void)fprintf(
            stderr, "The file:\n%s\nOur reading:\n%sThat of PostgreSQL:\n%s", file, ours,
            PQntuples(result) == 1 ? PQgetvalue(result, 0, 0) : PQerrorMessage(connection));
        fail_msg("the readings differ with PGFILES_SEED=%llu", (unsigned long long)seed);
    }
    PQclear(result);
}

TEST(test_we_read_each_file_as_postgresql_does)
{
    const uint64_t first = number_of("PGFILES_SEED", 1);
    const uint64_t count = number_of("PGFILES_COUNT", 500);

    assert_int_equal(PQserverVersion(connection) / 10000, TEST_POSTGRES_MAJOR);
    assert_true(count > 0);
    for (uint64_t i = 0; i < count; i++) {
        compare(first + i);
    }
}
