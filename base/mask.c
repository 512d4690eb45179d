#include "base/mask.h"

#include <string.h>

#define NAME_BYTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"
#define NAME_SIZE  128

#define NOT_AN_OPTION "name=value format: "

/* --- Names. --- */

/* Only the end of a name that is too long counts. */
static void copy_lower(char name[NAME_SIZE], const char *from, size_t length)
{
    const size_t skipped = length < NAME_SIZE ? 0 : length - NAME_SIZE + 1;

    for (size_t i = skipped; i < length; i++) {
        name[i - skipped] =
            (char)(from[i] >= 'A' && from[i] <= 'Z' ? from[i] - 'A' + 'a' : from[i]);
    }
    name[length - skipped] = '\0';
}

static enum mask_kind judge_lower(const char *name)
{
    static const char *const endings[] = {
        "password", "passwd", "passphrase", "_pass",  "-pass",       "secrets",       "secret",
        "token",    "_key",   "-key",       "apikey", "credentials", "authorization",
    };

    for (size_t i = 0; i < ARRAY_SIZE(endings); i++) {
        if (text_ends_with(name, endings[i])) {
            return MASK_SECRET;
        }
    }
    if (text_equal(name, "auth")) {
        return MASK_SECRET;
    }
    return text_ends_with(name, "_command") || text_ends_with(name, "conninfo") ? MASK_DOUBTFUL
                                                                                : MASK_PUBLIC;
}

enum mask_kind mask_judge_name(const char *name)
{
    char lower[NAME_SIZE];

    copy_lower(lower, name, strlen(name));
    return judge_lower(lower);
}

/* --- Texts. --- */

static bool skip_word(const char **at, const char *word)
{
    char name[NAME_SIZE];
    const size_t length = strspn(*at, NAME_BYTES);

    copy_lower(name, *at, length);
    if (!text_equal(name, word)) {
        return false;
    }
    *at += length + strspn(*at + length, " ");
    return true;
}

/* SQL may go on in a later line, which begins with the words of the journal. A log in JSON has its
 * line breaks as escapes. NULL if this line goes on, or if the next one has no string. */
static const char *find_string_below(const char *at)
{
    const char *const first = at;

    for (;;) {
        if (text_starts_with(at, "--") || text_starts_with(at, "/*")) {
            at += strcspn(at, "\n'$");
        } else if (at[0] == '\\' && at[1] != '\0' && strchr("nrt", at[1]) != NULL) {
            at += 2;
        } else if (strspn(at, " \t\r\n") > 0) {
            at++;
        } else {
            break;
        }
    }
    if (at == first + strspn(first, " ")) {
        return NULL;
    }
    at += strcspn(at, "\n'$");
    return *at == '\'' || *at == '$' ? at : NULL;
}

/* A log in JSON has a backslash before each double quote. */
static bool begins_double_quote(const char *at)
{
    return at[strspn(at, "\\")] == '"';
}

static bool begins_sql_string(const char *at)
{
    return *at == '\'' || *at == '$' || text_starts_with(at, "E'") || text_starts_with(at, "e'");
}

/* Where the value of the name at `word` begins; NULL if it is only a word of a sentence. */
static const char *find_value(const struct mask_scan *scan, size_t length)
{
    const char *word = scan->at;
    const char *end = word + length;
    const char *at = end + strspn(end, "\"\\");
    /* Not so in: could not read "/run/secrets": Permission denied */
    const bool is_field = scan->begins_line || (at != end && !scan->is_in_path);
    char name[NAME_SIZE];

    copy_lower(name, word, length);
    at += strspn(at, " ");
    if (text_equal(name, "command")) {
        if (text_starts_with(at, "was: ")) { /* The failed archive command was: ... */
            return at + strlen("was: ");
        }
        return begins_double_quote(at) ? at : NULL; /* command "..." failed */
    }
    /* PostgreSQL quotes the second word of a password in pg_hba that lacks its quotes. */
    if (text_starts_with(word, NOT_AN_OPTION)) {
        return word + strlen(NOT_AN_OPTION);
    }
    if (judge_lower(name) == MASK_PUBLIC) {
        return NULL;
    }
    if (*at == '=' || (*at == ':' && (is_field || text_equal(name, "authorization")))) {
        at += 1 + strspn(at + 1, " ");
        return strspn(at, "\r\n") > 0 ? find_string_below(at) : at;
    }
    if (word[0] == '-' && at != end) {
        return at;
    }
    (void)skip_word(&at, "changed");
    if (skip_word(&at, "to")) {
        return begins_double_quote(at) || begins_sql_string(at) ? at : find_string_below(at);
    }
    return at != end && begins_sql_string(at) ? at : find_string_below(end);
}

/* "://name:password@host" */
static void find_login(struct mask_scan *scan, const char *at)
{
    const size_t host_end = strcspn(at, " \t\n/\"'");
    const size_t colon = strcspn(at, ": \t\n");

    for (size_t sign = host_end; sign > colon + 1; sign--) {
        if (at[sign] == '@') {
            scan->login = &at[colon + 1];
            scan->login_end = &at[sign];
            return;
        }
    }
}

static bool take(struct mask_scan *scan, const char *from, const char *to)
{
    scan->secret = from;
    scan->length = (size_t)(to - from);
    scan->at = to;
    return scan->length > 0;
}

/* "name: value" counts only after a line break, because a message may begin with the name of a
 * variable as its place. */
struct mask_scan mask_begin(const char *text)
{
    return (struct mask_scan){.at = text};
}

bool mask_next(struct mask_scan *scan)
{
    while (*scan->at != '\0') {
        const char *at = scan->at;
        const size_t length = strspn(at, NAME_BYTES);
        const char *value = length == 0 ? NULL : find_value(scan, length);

        if (at == scan->login) {
            return take(scan, at, scan->login_end);
        }
        if (value == NULL) {
            if (text_starts_with(at, "://")) {
                find_login(scan, at + strlen("://"));
            }
            scan->begins_line = *at == '\n' || (scan->begins_line && *at == ' ');
            scan->is_in_path = *at == '/' || (scan->is_in_path && (length > 0 || *at == '.'));
            scan->at += length == 0 ? 1 : length;
        } else if (take(scan, value, value + strcspn(value, "\n"))) {
            return true; /* Nobody knows how a value is quoted, so the rest of its line goes too. */
        }
    }
    return false;
}

void mask_add(struct text *out, const char *text)
{
    mask_add_as(out, text, MASK_STARS);
}

void mask_add_as(struct text *out, const char *text, const char *mask)
{
    for (struct mask_scan scan = mask_begin(text); mask_next(&scan);) {
        text_add_bytes(out, text, (size_t)(scan.secret - text));
        text_add(out, mask);
        text = scan.secret + scan.length;
    }
    text_add(out, text);
}
