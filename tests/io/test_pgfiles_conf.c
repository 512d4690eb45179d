/*
 * PostgreSQL judges the reader and the writer of postgresql.conf: both read files as people write
 * them, with mistakes. PGFILES_SEED is the seed of the first file, and PGFILES_COUNT the number of
 * files.
 */
#include <libpq-fe.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "pgfiles/conf_line.h"
#include "tests/lib/chance.h"
#include "tests/lib/postgres.h"

#define FILE_SIZE  32768
#define LINE_SIZE  1024
#define LINES_MOST 12

#define JUDGED_FILE    "postgresql.auto.conf"
#define MISSING_FILE   "missing.conf"
#define MISSING_QUOTED "'missing.conf'"

/* An unknown name and a wrong value are errors too, but their rows have both. */
#define ROWS                                                                           \
    "SELECT coalesce(string_agg(sourceline || ' ' || CASE WHEN error = 'syntax error'" \
    " THEN 'invalid' WHEN name IS NULL THEN 'missing' ELSE name || '=' || setting END" \
    " || E'\\n', '' ORDER BY seqno), '') FROM pg_file_settings"                        \
    " WHERE sourcefile NOT LIKE '%/postgresql.conf'"

#define PICK(maker, list) (list)[prng_between(&(maker)->prng, 0, ARRAY_SIZE(list) - 1)]

static struct postgres postgres;
static PGconn *connection;

/* --- Making files --- */

struct maker {
    struct prng prng;
    struct text line;
};

static void add_between(struct maker *maker)
{
    static const char *const between[] = {" = ", " = ", " = ", "=", " ", "\t=\t", "= ", "\t"};

    text_add(&maker->line, PICK(maker, between));
}

static void add_quoted(struct maker *maker)
{
    /* clang-format off */
    static const char *const parts[] = {
        "cp %p /wal/%f", "host=db1", " ", "''", "\\'", "\\\\", "\"$user\"", ",", "#", "=", "\t",
        "\\n", "\\r", "\\t", "\\b", "\\f", "\\101", "\\7", "\\18", "\\0", "\\501", "\\x41", "C:\\dir",
        "m\xc3\xbcller", "M\xfcller", "1",
    };
    /* clang-format on */

    text_add(&maker->line, "'");
    while (prng_chance(&maker->prng, 70)) {
        text_add(&maker->line, PICK(maker, parts));
    }
    text_add(&maker->line, "'");
}

static void add_setting(struct maker *maker)
{
    /* clang-format off */
    static const char *const names[] = {
        "work_mem", "Work_Mem", "archive_command", "DateStyle", "log_line_prefix", "my.option",
        "pg_stat_statements.max", "_a1.B2", "m\xc3\xbcller.x", "includes",
    };
    static const char *const odd_names[] = {"a.b.c", "a.1", "1a", "a-b", "a$b", "\"a\"", "a.", ""};
    static const char *const values[] = {
        "on", "OFF", "100", "-1", "+5", "128MB", "5min", "0600", "0x1F", "0x1fkB", "0x", "0X1F", "0.9",
        ".5", "1.", ".", "-.5e-3", "1.5E+3", "1e5", "1.5e", "1.5GB", "4 MB", "1_000", "replica",
        "Europe/Berlin", "en_US.UTF-8", "pg_catalog.english", "a.b.c", "a:b", "/var/lib", "*",
        "10.0.0.1", "a,b", "\"a\"", "-", "-a", "",
    };
    /* clang-format on */

    text_add(
        &maker->line, prng_chance(&maker->prng, 8) ? PICK(maker, odd_names) : PICK(maker, names));
    if (prng_chance(&maker->prng, 95)) {
        add_between(maker);
    }
    if (prng_chance(&maker->prng, 45)) {
        add_quoted(maker);
    } else {
        text_add(&maker->line, PICK(maker, values));
    }
}

static void add_include(struct maker *maker)
{
    static const char *const files[] = {"include", "INCLUDE", "include_if_exists"};
    static const char *const paths[] = {
        "'more.conf'",   "more.conf",         "'mor\\145.conf'", "'it''s'",
        "\"more.conf\"", "'more.conf' twice", MISSING_QUOTED,    ""};
    const bool is_dir = prng_chance(&maker->prng, 25);

    text_add(&maker->line, is_dir ? "Include_dir" : PICK(maker, files));
    add_between(maker);
    text_add(&maker->line, is_dir ? "'more.d'" : PICK(maker, paths));
}

static void add_line(struct maker *maker, struct text *file)
{
    static const char *const indents[] = {" ", "\t", "    ", "\r", "#", "# "};
    static const char *const comments[] = {
        " # why", "#'open", "\t# f\xfcr M\xfcller", " # c:\\", " "};
    static const char *const slips[] = {" ", "'", "=", "#", "\r", "\\", "\f", "\v", ";", ":", "."};
    char bytes[LINE_SIZE];
    size_t cut = 0;

    text_init(&maker->line, bytes, sizeof bytes);
    text_add(file, prng_chance(&maker->prng, 20) ? PICK(maker, indents) : "");
    if (prng_chance(&maker->prng, 10)) {
        add_include(maker);
    } else if (prng_chance(&maker->prng, 92)) {
        add_setting(maker);
        cut = prng_between(&maker->prng, 0, maker->line.length);
        text_add_bytes(file, bytes, cut);
        text_add(file, prng_chance(&maker->prng, 15) ? PICK(maker, slips) : "");
    }
    text_add(file, &bytes[cut]);
    text_add(file, prng_chance(&maker->prng, 25) ? PICK(maker, comments) : "");
}

static void make_file(uint64_t seed, struct text *file)
{
    static const char *const line_ends[] = {"\n", "\n", "\n", "\r\n"};
    struct maker maker;
    const char *line_end;

    prng_init(&maker.prng, seed);
    line_end = PICK(&maker, line_ends);
    text_add(file, prng_chance(&maker.prng, 3) ? "\xef\xbb\xbf" : "");
    for (uint64_t left = prng_between(&maker.prng, 1, LINES_MOST); left > 0; left--) {
        add_line(&maker, file);
        text_add(file, left > 1 || prng_chance(&maker.prng, 80) ? line_end : "");
    }
    assert_false(text_overflowed(file));
}

/* --- Our reading, in the form of ROWS --- */

/* Each file that can be included has one line, with its own name as the value. */
static void print_included(const struct conf_line *line, struct text *out)
{
    char path[LINE_SIZE];
    struct text text;

    text_init(&text, path, sizeof path);
    conf_line_get_value(line, &text);
    if (!text_equal(path, MISSING_FILE)) {
        text_addf(
            out, "1 from.file=%s%s\n", path, line->include == CONF_INCLUDE_DIR ? "/a.conf" : "");
    } else if (line->include != CONF_INCLUDE_IF_EXISTS) {
        text_addf(out, "%u missing\n", line->number);
    }
}

/* The view ends with the first invalid line. Returns that line, or NULL. */
static char *print_reading(char *file, struct text *out)
{
    struct conf_reader reader = conf_line_begin(file);
    struct conf_line line;

    while (conf_line_next(&reader, &line)) {
        if (line.kind == CONF_LINE_INVALID) {
            text_addf(out, "%u invalid\n", line.number);
            return &file[line.span.text - file];
        }
        if (line.include != CONF_INCLUDE_NONE) {
            print_included(&line, out);
        } else if (line.kind == CONF_LINE_VALID) {
            text_addf(out, "%u %.*s=", line.number, (int)line.name.length, line.name.text);
            conf_line_get_value(&line, out);
            text_add(out, "\n");
        }
    }
    return NULL;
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

static void write_included(const char *name)
{
    char bytes[LINE_SIZE];
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    conf_line_add_setting(&text, "from.file", name);
    write_file(name, bytes);
}

/* The view reads the files anew for each query, so the server never has to load them. */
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
    write_included("more.conf");
    write_included("it's");
    write_included("more.d/a.conf");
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

static bool postgresql_reads(const char *file, const char *expected)
{
    PGresult *result;
    bool is_same;

    write_file(JUDGED_FILE, file);
    result = PQexec(connection, ROWS);
    is_same =
        PQresultStatus(result) == PGRES_TUPLES_OK && text_equal(expected, PQgetvalue(result, 0, 0));
    if (!is_same) {
        (void)fprintf(
            stderr, "The file:\n%s\nOur reading:\n%sThat of PostgreSQL:\n%s", file, expected,
            PQntuples(result) == 1 ? PQgetvalue(result, 0, 0) : PQerrorMessage(connection));
    }
    PQclear(result);
    return is_same;
}

/* If the file ends where a value should be, PostgreSQL may blame the line before. */
static void end_invalid_line(struct text *file)
{
    const char *feed = strrchr(file->data, '\n');
    const struct conf_line last = conf_line_first(feed == NULL ? file->data : feed + 1);

    text_add(file, last.kind == CONF_LINE_INVALID && !last.has_value ? "\n" : "");
}

/* Each invalid line becomes a comment in its turn, so that PostgreSQL judges all lines. */
static void compare(uint64_t seed)
{
    static char file[FILE_SIZE];
    static char ours[FILE_SIZE];
    struct text text;

    text_init(&text, file, sizeof file);
    make_file(seed, &text);
    end_invalid_line(&text);
    for (int round = 0; round <= LINES_MOST; round++) {
        char *invalid;

        text_init(&text, ours, sizeof ours);
        invalid = print_reading(file, &text);
        if (!postgresql_reads(file, ours)) {
            break;
        }
        if (invalid == NULL) {
            return;
        }
        *invalid = '#';
    }
    fail_msg("the readings differ with PGFILES_SEED=%llu", (unsigned long long)seed);
}

TEST(test_we_read_each_file_as_postgresql_does)
{
    const uint64_t first = number_of("PGFILES_SEED", 1);
    const uint64_t count = number_of("PGFILES_COUNT", 300);

    assert_int_equal(PQserverVersion(connection) / 10000, TEST_POSTGRES_MAJOR);
    assert_true(count > 0);
    for (uint64_t i = 0; i < count; i++) {
        compare(first + i);
    }
}

TEST(test_postgresql_reads_each_byte_as_we_wrote_it)
{
    char value[UINT8_MAX + 1] = "";
    char file[LINE_SIZE];
    char expected[LINE_SIZE];
    struct text text;

    for (size_t i = 0; i < UINT8_MAX; i++) {
        value[i] = (char)(i + 1);
    }
    text_init(&text, file, sizeof file);
    conf_line_add_setting(&text, "a.b", value);
    conf_line_add_include(&text, "it's");
    text_init(&text, expected, sizeof expected);
    text_addf(&text, "1 a.b=%s\n1 from.file=it's\n", value);
    assert_true(postgresql_reads(file, expected));
}
