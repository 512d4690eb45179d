#include "pgctl/format/trial.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "pgfiles/conf_line.h"

#define LINE_SIZE 1024

/* Said of pg_ident without its name before PostgreSQL 16. */
#define BAD_PATTERN "invalid regular expression"

bool trial_passed(const char *output)
{
    return strstr(output, "WAL directory \"pg_wal\" does not exist") != NULL;
}

bool trial_lacks_library(const char *output)
{
    return strstr(output, "could not access file \"") != NULL ||
           strstr(output, "could not load library \"") != NULL ||
           strstr(output, "incompatible library \"") != NULL;
}

bool trial_is_about_tls_file(const char *complaint)
{
    return strstr(complaint, "certificate file \"") != NULL ||
           strstr(complaint, "private key") != NULL ||
           strstr(complaint, "certificate revocation list") != NULL;
}

uint64_t trial_missing_memory(const char *output)
{
    static const char words[] = "(currently ";
    const char *at = strstr(output, "could not map anonymous shared memory");

    at = at == NULL ? NULL : strstr(at, words);
    return at == NULL ? 0 : strtoull(at + strlen(words), NULL, 10);
}

/* --- Complaints. --- */

/* Copies the line, and returns the beginning of the next one. */
static const char *take_line(const char *text, char line[LINE_SIZE])
{
    const size_t length = strcspn(text, "\n");

    (void)snprintf(line, LINE_SIZE, "%.*s", (int)length, text);
    return &text[length + (text[length] == '\n')];
}

/* What follows "LOG:  " and the like; NULL if the line begins with something else. */
static const char *after_word(const char *line, const char *word)
{
    const size_t length = strlen(word);

    return strncmp(line, word, length) == 0 ? &line[length + strspn(&line[length], " ")] : NULL;
}

/* The CONTEXT of the message whose further lines begin at `output`; "" if it has none. */
static const char *find_context(const char *output, char line[LINE_SIZE])
{
    const char *context;

    do {
        output = take_line(output, line);
    } while (after_word(line, "DETAIL:") != NULL || after_word(line, "HINT:") != NULL);
    context = after_word(line, "CONTEXT:");
    return context == NULL ? "" : context;
}

static const char *after_fatal(const char *line)
{
    const char *message = after_word(line, "FATAL:");

    if (message == NULL) {
        message = after_word(line, "PANIC:");
    }
    /* Before its log is set up, it speaks as any program does. */
    return message != NULL ? message : after_word(line, "postgres:");
}

/* Lines that tell of a wrong setting, among those that tell what PostgreSQL does. */
static bool is_about_settings(const char *message, const char *context)
{
    if (text_starts_with(message, "skipping missing ")) {
        return false; /* include_if_exists asks for this, in any file. */
    }
    return text_starts_with(message, BAD_PATTERN) || strstr(message, "parameter \"") != NULL ||
           strstr(message, " in file \"") != NULL ||
           strstr(message, "configuration file \"") != NULL ||
           strstr(context, "configuration file \"") != NULL;
}

/* From version 16 on, a missing hba_file is told in the words for any file. The next line shows
 * that it was fatal, but has the path without the quotes by which trial_blame() knows a value. */
static bool is_unreadable_hba(const char *message, const char *next)
{
    const char *fatal = after_word(next, "FATAL:");

    return text_starts_with(message, "could not open file \"") && fatal != NULL &&
           text_starts_with(fatal, "could not load ");
}

static enum trial_subject find_subject(const char *message, const char *context)
{
    if (strstr(message, TRIAL_DIR "/pg_hba.conf") != NULL ||
        strstr(context, TRIAL_DIR "/pg_hba.conf") != NULL) {
        return TRIAL_HBA;
    }
    return text_starts_with(message, BAD_PATTERN) ||
                   strstr(message, TRIAL_DIR "/pg_ident.conf") != NULL ||
                   strstr(context, TRIAL_DIR "/pg_ident.conf") != NULL
               ? TRIAL_IDENT
               : TRIAL_PARAMETERS;
}

/* People know the file by its name in the settings: "/somewhere/trial/x.conf" becomes "x.conf". */
static void hide_trial(char *text)
{
    static const char dir[] = TRIAL_DIR "/";

    for (char *at = strstr(text, dir); at != NULL; at = strstr(at, dir)) {
        const char *rest = &at[strlen(dir)];

        while (at > text && at[-1] != '"') {
            at--;
        }
        memmove(at, rest, strlen(rest) + 1);
    }
}

/* "line 2 of configuration file ..." says which line of which section, if the file is ours. */
static void describe(struct trial_complaint *complaint, const char *message, const char *context)
{
    const char *file = strstr(message, " in file \"");
    const char *of = strstr(context, " of ");
    const bool is_trials = file != NULL && strstr(file, TRIAL_DIR "/") != NULL;
    const int length = (int)(is_trials ? (size_t)(file - message) : strlen(message));

    complaint->subject = find_subject(message, context);
    if (context[0] == '\0' && complaint->subject != TRIAL_PARAMETERS) {
        const char *rest =
            is_trials ? strstr(&file[strlen(" in file \"")], "\" ") : NULL; /* "at end of line 1" */

        (void)snprintf(
            complaint->text, sizeof complaint->text, "%s: %.*s%.60s",
            complaint->subject == TRIAL_HBA ? "pg_hba" : "pg_ident", length, message,
            rest == NULL ? "" : &rest[1]);
    } else if (context[0] == '\0') {
        (void)snprintf(complaint->text, sizeof complaint->text, "%.*s", length, message);
    } else if (complaint->subject == TRIAL_PARAMETERS || of == NULL) {
        (void)snprintf(
            complaint->text, sizeof complaint->text, "%.*s (%.160s)", length, message, context);
    } else {
        (void)snprintf(
            complaint->text, sizeof complaint->text, "%s, %.*s: %.*s",
            complaint->subject == TRIAL_HBA ? "pg_hba" : "pg_ident", (int)(of - context), context,
            length, message);
    }
    hide_trial(complaint->text);
}

uint32_t trial_read(const char *output, struct trial_complaint complaints[TRIAL_COMPLAINTS_MAX])
{
    const bool passed = trial_passed(output);
    uint32_t count = 0;

    while (*output != '\0' && count < TRIAL_COMPLAINTS_MAX) {
        char line[LINE_SIZE];
        char next[LINE_SIZE];
        char context_line[LINE_SIZE];
        const char *message;
        const char *context;

        output = take_line(output, line);
        (void)take_line(output, next);
        context = find_context(output, context_line);
        message = after_word(line, "LOG:");
        if (message != NULL &&
            (is_about_settings(message, context) || is_unreadable_hba(message, next))) {
            describe(&complaints[count++], message, context);
        }
        /* The last word only sums up what was said before, if anything was. */
        message = after_fatal(line);
        if (message != NULL && !passed && count == 0) {
            /* It names both versions. Another detail could name a parameter that is not at fault.
             */
            const char *detail = strstr(message, "incompatible with server") == NULL
                                     ? NULL
                                     : after_word(next, "DETAIL:");

            describe(&complaints[count++], message, detail == NULL ? context : detail);
        }
    }
    if (!passed && count == 0) {
        complaints[count++] =
            (struct trial_complaint){.text = "it exits without reporting a reason"};
    }
    return count;
}

/* --- Sockets. --- */

/* The beginning of a message, up to the end of its line. */
static void print_why(const char *message, char why[PG_TEXT_SIZE], const char *help)
{
    (void)snprintf(why, PG_TEXT_SIZE, "%.*s; %s", (int)strcspn(message, "\n"), message, help);
}

void trial_explain_listen(const char *output, uint16_t port, char why[PG_TEXT_SIZE])
{
    const char *bind = strstr(output, "could not bind ");
    const char *lock = strstr(output, "lock file \"");
    const char *socket = strstr(output, "could not create any ");
    char help[80];

    why[0] = '\0';
    if (trial_passed(output)) {
        return;
    }
    if (bind != NULL && strstr(bind, "Address already in use") != NULL) {
        (void)snprintf(
            help, sizeof help, "stop the program that uses port %u, or change postgresql.listen",
            (unsigned)port);
        print_why(bind, why, help);
    } else if (bind != NULL) {
        print_why(bind, why, "change postgresql.listen");
    } else if (lock != NULL && strstr(lock, "No space left on device") != NULL) {
        print_why(lock, why, "free some disk space");
    } else if (lock != NULL && strstr(lock, "No such file or directory") != NULL) {
        print_why(lock, why, "create this directory, owned by PostgreSQL's user");
    } else if (lock != NULL && strstr(lock, "Permission denied") != NULL) {
        print_why(lock, why, "make PostgreSQL's user the owner of this directory");
    } else if (lock != NULL) {
        print_why(lock, why, "stop that server, or change unix_socket_directories");
    } else if (socket != NULL) {
        print_why(socket, why, "check postgresql.listen and unix_socket_directories");
    }
}

/* --- Blame. --- */

/* The next "name = 'value'"; the value as it is quoted. */
static const char *next_param(const char *params, char name[PG_NAME_SIZE], char value[LINE_SIZE])
{
    struct conf_reader reader = conf_line_begin(params);
    struct conf_line line;

    while (conf_line_next(&reader, &line)) {
        if (line.has_equals && line.is_quoted) {
            (void)snprintf(name, PG_NAME_SIZE, "%.*s", (int)line.name.length, line.name.text);
            (void)snprintf(value, LINE_SIZE, "%.*s", (int)line.value.length, line.value.text);
            return reader.rest;
        }
    }
    return NULL;
}

static bool is_name_byte(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '.';
}

/* Where the complaint names the parameter; NULL if it does not. */
static const char *find_name(const char *complaint, const char *name)
{
    const size_t length = strlen(name);

    for (const char *at = strstr(complaint, name); at != NULL; at = strstr(&at[1], name)) {
        if ((at == complaint || !is_name_byte(at[-1])) && !is_name_byte(at[length])) {
            return at;
        }
    }
    return NULL;
}

/* The one that is named first: others say what it does not go with. */
static bool find_named(const char *params, const char *complaint, char name[PG_NAME_SIZE])
{
    const char *first = NULL;
    char value[LINE_SIZE];
    char each[PG_NAME_SIZE];

    for (const char *at = params; (at = next_param(at, each, value)) != NULL;) {
        const char *found = find_name(complaint, each);

        if (found != NULL && (first == NULL || found < first)) {
            first = found;
            text_copy_cut(name, PG_NAME_SIZE, each);
        }
    }
    return first != NULL;
}

/* Right in it: the data directory may be somewhere below that of the sockets. */
static bool is_in_directory(const char *path, const char *dir)
{
    const size_t length = strlen(dir);

    return text_starts_with(path, dir) &&
           (path[length] == '\0' || strchr(&path[length + 1], '/') == NULL);
}

/* A file, a library or a directory that is not there is named by the value, or is one of those in
 * it. */
static bool quotes_value(const char *complaint, const char *value)
{
    const char *from = strchr(complaint, '"');
    const size_t length = from == NULL ? 0 : strcspn(&from[1], "\"");
    char quoted[LINE_SIZE];

    if (length < 2 || strlen(value) < 2) {
        return false;
    }
    (void)snprintf(quoted, sizeof quoted, "%.*s", (int)length, &from[1]);
    return strstr(value, quoted) != NULL || is_in_directory(quoted, value) ||
           text_ends_with(quoted, value);
}

/* What is said where neither the name nor the value is. */
static bool hints_at(const char *complaint, const char *name, const char *value)
{
    static const struct {
        const char *words;
        const char *name;
        const char *value; /* NULL: any. */
    } hints[] = {
        {"shared memory", "huge_pages",      "on"},
        {"shared memory", "shared_buffers",  NULL},
        {"semaphores",    "max_connections", NULL},
        {"certificate",   "ssl",             "on"},
        {"private key",   "ssl",             "on"},
        {"SSL",           "ssl",             "on"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(hints); i++) {
        if (strstr(complaint, hints[i].words) != NULL && text_equal_nocase(name, hints[i].name) &&
            (hints[i].value == NULL || text_equal_nocase(value, hints[i].value))) {
            return true;
        }
    }
    return false;
}

bool trial_blame(const char *params, const char *complaint, char name[PG_NAME_SIZE])
{
    char value[LINE_SIZE];

    if (find_named(params, complaint, name)) {
        return true;
    }
    for (const char *at = params; (at = next_param(at, name, value)) != NULL;) {
        if (quotes_value(complaint, value)) {
            return true;
        }
    }
    for (const char *at = params; (at = next_param(at, name, value)) != NULL;) {
        if (hints_at(complaint, name, value)) {
            return true;
        }
    }
    return false;
}
