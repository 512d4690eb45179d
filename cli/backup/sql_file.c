/* The rules are those of PostgreSQL's own scanner. */
#include "cli/backup/sql_file.h"

#include <string.h>
#include <unistr.h>

#include "base/text.h"

#define BLANKS " \t\r\n\f\v"

struct scanner {
    char *sql;
    bool always_escapes; /* As with standard_conforming_strings = off. */
    bool blanks;         /* It changes the comments. */
    size_t at;
    bool follows_escapes; /* The last token was a string with escapes, which the next continues. */
    bool has_statement;
};

static unsigned line_of(const struct scanner *scanner, size_t place)
{
    unsigned line = 1;

    for (size_t i = 0; i < place; i++) {
        line += scanner->sql[i] == '\n';
    }
    return line;
}

static bool is_letter(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || (unsigned char)c >= 0x80;
}

/* --- The length of a token. It is 0 if the token does not end. --- */

static size_t measure_word(const char *word, bool takes_dollars)
{
    size_t at = 0;

    while (is_letter(word[at]) || (at > 0 && word[at] >= '0' && word[at] <= '9') ||
           (takes_dollars && word[at] == '$')) {
        at++;
    }
    return at;
}

static size_t measure_comment(const char *comment)
{
    size_t depth = 0;

    if (comment[0] == '-') {
        return strcspn(comment, "\r\n");
    }
    for (size_t at = 0; comment[at] != '\0'; at++) {
        if (comment[at] == '/' && comment[at + 1] == '*') {
            depth++;
            at++;
        } else if (comment[at] == '*' && comment[at + 1] == '/') {
            at++;
            if (--depth == 0) {
                return at + 1;
            }
        }
    }
    return 0;
}

/* A doubled quote counts as the end of one token and the beginning of the next. */
static size_t measure_quoted(const char *quoted, bool has_escapes)
{
    for (size_t at = 1; quoted[at] != '\0'; at++) {
        if (quoted[at] == quoted[0]) {
            return at + 1;
        }
        if (has_escapes && quoted[at] == '\\' && quoted[at + 1] != '\0') {
            at++;
        }
    }
    return 0;
}

static size_t measure_dollars(const char *dollar)
{
    const size_t tag = measure_word(dollar + 1, false) + 2;

    if (dollar[tag - 1] != '$') {
        return 1;
    }
    for (const char *at = strchr(dollar + tag, '$'); at != NULL; at = strchr(at + 1, '$')) {
        if (strncmp(at, dollar, tag) == 0) {
            return (size_t)(at - dollar) + tag;
        }
    }
    return 0;
}

static size_t measure_token(struct scanner *scanner)
{
    const char *token = &scanner->sql[scanner->at];
    const bool has_escapes = scanner->always_escapes || scanner->follows_escapes;

    if (token[0] == '\'') {
        return measure_quoted(token, has_escapes);
    }
    scanner->follows_escapes = (token[0] == 'e' || token[0] == 'E') && token[1] == '\'';
    if (token[0] == '"') {
        return measure_quoted(token, false);
    }
    if (token[0] == '$') {
        return measure_dollars(token);
    }
    return is_letter(token[0]) ? measure_word(token, true) : 1;
}

/* --- The file --- */

/* Moves over `count` bytes. */
static enum status pass(struct scanner *scanner, size_t count, bool is_comment, struct err *err)
{
    const size_t end = scanner->at + count;

    while (scanner->at < end) {
        const int bytes = u8_mblen((const uint8_t *)&scanner->sql[scanner->at], end - scanner->at);

        if (bytes <= 0 && !is_comment) {
            return ERR(
                err, INVALID, "line %u is not UTF-8; save the file in that encoding",
                line_of(scanner, scanner->at));
        }
        if (bytes <= 0 && scanner->blanks) {
            scanner->sql[scanner->at] = ' ';
        }
        scanner->at += bytes <= 0 ? 1 : (size_t)bytes;
    }
    return STATUS_OK;
}

static enum status take_token(struct scanner *scanner, struct err *err)
{
    const char *token = &scanner->sql[scanner->at];
    const bool is_comment = text_starts_with(token, "--") || text_starts_with(token, "/*");
    const size_t count = is_comment ? measure_comment(token) : measure_token(scanner);

    if (token[0] == '\\') {
        return ERR(
            err, INVALID,
            "line %u has a backslash outside quotes, as in a psql meta-command. The server runs "
            "the file, so use only SQL",
            line_of(scanner, scanner->at));
    }
    if (count == 0) {
        return ERR(
            err, INVALID, "the %s that begins on line %u is not terminated; close it",
            is_comment ? "comment" : "quote", line_of(scanner, scanner->at));
    }
    scanner->has_statement |= !is_comment && token[0] != ';';
    return pass(scanner, count, is_comment, err);
}

static enum status scan(struct scanner scanner, struct err *err)
{
    for (;;) {
        scanner.at += strspn(&scanner.sql[scanner.at], BLANKS);
        if (scanner.sql[scanner.at] == '\0') {
            break;
        }
        if (take_token(&scanner, err) != STATUS_OK) {
            return err->status;
        }
    }
    return scanner.has_statement
               ? STATUS_OK
               : ERR(err, INVALID, "the file has no statement; write at least one query");
}

/* Only the restored database knows its standard_conforming_strings, so either reading will do. */
enum status sql_file_prepare(char *sql, struct err *err)
{
    struct scanner scanner = {.at = (size_t)(text_after_bom(sql) - sql)};
    struct err unusual;

    scanner.sql = sql;
    if (scan(scanner, err) != STATUS_OK) {
        scanner.always_escapes = true;
        if (scan(scanner, &unusual) != STATUS_OK) {
            return err->status;
        }
    }
    scanner.blanks = true;
    return scan(scanner, err);
}
