/*
 * cli/call.h - the options and arguments of one command, and the errors for incorrect ones.
 */
#ifndef PGBATON_CLI_CALL_H
#define PGBATON_CLI_CALL_H

#include <stdbool.h>
#include <stddef.h>

#include "base/text.h"
#include "cli/options_sys.h"

/* Prints how the command is used, with its options, and returns the exit status. After a mistake it
 * prints to standard error. */
int ctl_usage(
    const char *usage, const struct options_spec specs[], size_t spec_count, bool mistake);

/* How a command was called. It borrows the table of options and argv. */
struct ctl_call {
    bool ok; /* False after --help or a wrong option. Then there are no words. */
    bool wants_help;
    char **words; /* The arguments that are no options. NULL follows them. */
    int count;
    const struct options_spec *specs;
    size_t spec_count;
};

/* Parses the options of a command, and stores their values where the table says. */
struct ctl_call ctl_parse(
    int argc, char **argv, const struct options_spec specs[], size_t spec_count);

/* True if the options are valid, and the call has `least` to `most` arguments. Prints an error if
 * that number is wrong. */
bool ctl_call_has(const struct ctl_call *call, int least, int most);

/* ctl_usage() after --help, or after an error that was already printed. */
int ctl_call_usage(const struct ctl_call *call, const char *usage);

/* Prints `why`, unless --help or a wrong option ended the parsing, and then the usage. */
int ctl_call_refuse(const struct ctl_call *call, const char *usage, const char *why);

/* The same for a call that fits none of the command's subcommands. `names` lists them for the
 * user, as in "dump, load". */
int ctl_call_refuse_subcommand(const struct ctl_call *call, const char *usage, const char *names);

#endif
