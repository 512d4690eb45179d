#include "pgctl/format/ended.h"

#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "base/layout.h"
#include "base/text.h"

#define SQLSTATE_LENGTH 5
#define SIGNAL_MAX      64

/* Most errors of recovery have the SQLSTATE of an internal error. A full disk, a failed read, a
 * lack of memory, wrong permissions and settings have others. */
static const char *const states_of_files[] = {
    "XX000", /* Internal error: "could not locate a valid checkpoint record". */
    "XX001", /* Data is corrupted. */
    "XX002", /* An index is corrupted. */
    "58P01", /* A file is missing. */
};

/* These have such a SQLSTATE too, but a disk is not mounted, a library is not loaded, or
 * restore_command has ended badly. */
static const char *const words_of_machine[] = {
    ENDED_BY_RESTORE,
    "required WAL directory",
    "pg_tblspc/",
    "resource manager with ID",
};

/* "directory "/mnt/fast" does not exist": it was made for a new tablespace, but not on this node.
 */
static const char words_of_tablespace[] = "directory \"";

/* The startup process recovers the files. The postmaster only reads the control file. */
static const char *const words_of_postmaster[] = {"control file", "pg_control"};

static bool begins_with(const char *text, const char *words)
{
    return strncmp(text, words, strlen(words)) == 0;
}

static bool has_state_of_files(const char *state)
{
    for (size_t i = 0; i < ARRAY_SIZE(states_of_files); i++) {
        if (begins_with(state, states_of_files[i])) {
            return true;
        }
    }
    return false;
}

static bool has_one_of(const char *text, const char *const *words, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (strstr(text, words[i]) != NULL) {
            return true;
        }
    }
    return false;
}

/* "startup|XX000|PANIC:  ..." */
static bool lies_in_files(const char *line, const char *why)
{
    if (!has_state_of_files(strchr(line, '|') + 1) || begins_with(why, words_of_tablespace) ||
        has_one_of(why, words_of_machine, ARRAY_SIZE(words_of_machine))) {
        return false;
    }
    return begins_with(line, "startup|") ||
           has_one_of(why, words_of_postmaster, ARRAY_SIZE(words_of_postmaster));
}

/* The message of a line that ends the server; NULL if it is another one. Other processes also end
 * with FATAL, for example a session that comes too early. */
static const char *find_message(const char *line)
{
    const char *at = line;

    if (!begins_with(line, "startup|") && !begins_with(line, "postmaster|")) {
        return NULL;
    }
    at = strchr(at, '|') + 1;
    if (strcspn(at, "|\n") != SQLSTATE_LENGTH || at[SQLSTATE_LENGTH] != '|') {
        return NULL;
    }
    at += SQLSTATE_LENGTH + 1;
    if (!begins_with(at, "FATAL:  ") && !begins_with(at, "PANIC:  ")) {
        return NULL;
    }
    return at + strlen("FATAL:  ");
}

/* The last word on the settings only sums up: "contains errors". A line before it says which. */
static const char *find_setting(const char *log, const char *message)
{
    static const char *const marks[] = {
        "|LOG:  invalid value for parameter ",
        "|LOG:  unrecognized configuration parameter ",
        "|LOG:  syntax error in file ",
    };

    for (size_t i = 0; i < ARRAY_SIZE(marks) && strstr(message, "\" contains errors") != NULL;
         i++) {
        const char *found = strstr(log, marks[i]);

        if (found != NULL && found < message) {
            return found + strlen("|LOG:  ");
        }
    }
    return message;
}

/* `rest` is the log from this error on. PostgreSQL's hint there tells which table is full. */
static const char *find_remedy(const char *why, const char *rest)
{
    if (begins_with(why, "invalid value for parameter \"lc_")) {
        return "; install this locale with " LAYOUT_ADD_LOCALE;
    }
    if (text_equal(why, "out of shared memory") &&
        strstr(rest, "max_locks_per_transaction") != NULL) {
        return "; replay needs more locks: raise max_locks_per_transaction with edit-config -p";
    }
    return "";
}

bool ended_parse(const char *log, char why[PG_TEXT_SIZE])
{
    why[0] = '\0';
    for (const char *line = log; line != NULL; line = strchr(line, '\n')) {
        const char *message;

        line += *line == '\n';
        message = find_message(line);
        if (message != NULL) {
            text_copy_cut(why, PG_TEXT_SIZE, find_setting(log, message));
            why[strcspn(why, "\n")] = '\0';
            text_copy_cut(&why[strlen(why)], PG_TEXT_SIZE - strlen(why), find_remedy(why, message));
            return lies_in_files(line, why);
        }
    }
    return false;
}

/* What came before the server was last ready belongs to an earlier crash. */
static const char *skip_to_last_start(const char *log)
{
    static const char ready[] = "database system is ready to accept";

    for (const char *at = strstr(log, ready); at != NULL; at = strstr(&at[1], ready)) {
        log = at;
    }
    return log;
}

/* A session that fails for lack of space ends with an ERROR, and the server runs on. */
bool ended_lacks_space(const char *log)
{
    static const char panic[] = "PANIC:  ";

    for (const char *at = strstr(skip_to_last_start(log), panic); at != NULL;
         at = strstr(&at[1], panic)) {
        const char *words = strstr(at, "No space left on device");

        if (words != NULL && words < at + strcspn(at, "\n")) {
            return true;
        }
    }
    return false;
}

/* "server process (PID 4711) was terminated by signal 9: Killed" */
struct ended_process ended_find_process(const char *log)
{
    static const char before[] = "(PID ";
    static const char between[] = ") was terminated by signal ";
    struct ended_process process = {.signal = 0};

    log = skip_to_last_start(log);
    for (const char *at = strstr(log, before); at != NULL; at = strstr(&at[1], before)) {
        char *rest = NULL;
        const long pid = strtol(&at[strlen(before)], &rest, 10);
        const long signal =
            begins_with(rest, between) ? strtol(&rest[strlen(between)], NULL, 10) : 0;

        if (pid > 0 && signal > 0 && signal <= SIGNAL_MAX) {
            process = (struct ended_process){.pid = pid, .signal = (int)signal};
        }
    }
    return process;
}
