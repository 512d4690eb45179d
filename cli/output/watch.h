/*
 * cli/output/watch.h - the options -W and --watch, with which a command repeats itself. Pure.
 */
#ifndef PGBATON_CLI_WATCH_H
#define PGBATON_CLI_WATCH_H

#include <stdbool.h>

#include "cli/options_sys.h"

struct watch {
    bool plain;        /* -W: every two seconds. */
    const char *typed; /* What -w says; NULL: nothing. */
    double seconds;    /* 0: the command does not repeat itself. */
};

/* The two options, for the table of a command. `watch` is a struct watch. */
#define WATCH_OPTIONS(watch)                                              \
    OPTION_FLAG("watch2", 'W', &(watch).plain, "repeat every 2 seconds"), \
        OPTION_VALUE("watch", 'w', &(watch).typed, "SECONDS", "repeat at this interval")

/* Sets `seconds`. False if the user typed no number of seconds. */
MUST_CHECK bool watch_parse(struct watch *watch);

#endif
