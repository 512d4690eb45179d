/*
 * cli/options_sys.h - parses the options of a command. A table says where each value goes.
 *
 * getopt_long() does the work. So users may shorten a long name to a unique prefix and mix options
 * with arguments, and "--" ends the options.
 */
#ifndef PGBATON_CLI_OPTIONS_SYS_H
#define PGBATON_CLI_OPTIONS_SYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include "base/attr.h"

#define OPTIONS_LIST_MAX 64

/* The values of an option that may be given several times. They are borrowed from argv. */
struct options_list {
    const char *values[OPTIONS_LIST_MAX];
    size_t count;
};

/* An option, made by one of the three macros below. Exactly one of the three pointers is set. */
struct options_spec {
    const char *name;   /* The long name, without dashes. */
    char letter;        /* The short name; 0: none. */
    bool *flag;         /* For an option without a value. It is set to true. */
    const char **value; /* For an option with a value. The last one counts. */
    struct options_list *list;
    const char *what;    /* What the value is: "FILE", or a choice of words: "json|yaml". */
    const char *purpose; /* For --help. NULL: it is an old name, which --help does not show. */
};

#define OPTION_FLAG(name, letter, flag, purpose)      \
    {                                                 \
        name, letter, flag, NULL, NULL, NULL, purpose \
    }
#define OPTION_VALUE(name, letter, value, what, purpose) \
    {                                                    \
        name, letter, NULL, value, NULL, what, purpose   \
    }
#define OPTION_LIST(name, letter, list, what, purpose) \
    {                                                  \
        name, letter, NULL, NULL, list, what, purpose  \
    }

enum options_result {
    OPTIONS_OK,
    OPTIONS_HELP,  /* The user gave --help. */
    OPTIONS_WRONG, /* The mistake is already explained on standard error. */
};

/*
 * Parses argv from argv[1] on. Afterwards the arguments begin at argv[*first]. With `stop_early`
 * these are the options of the program: the function stops at the first argument and leaves
 * everything after it as it is, even options. Otherwise argv[0] is the name of the command.
 */
MUST_CHECK enum options_result options_parse(
    int argc, char **argv, const struct options_spec specs[], size_t count, bool stop_early,
    int *first);

/* Prints a line for each option, with its purpose. The man page is made from these lines, and the
 * completion of the shell reads them. */
void options_describe(const struct options_spec specs[], size_t count, FILE *stream);

/* A row of a long table that is no option, and so has no name. options_describe() prints it above
 * the options that follow. */
#define OPTIONS_HEADING(heading) \
    {                            \
        .purpose = (heading)     \
    }

#endif
