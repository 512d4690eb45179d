/*
 * pgctl/format/ended.h - reads in the log of a PostgreSQL why it has ended. Pure.
 *
 * For ended_parse() the log has to be written with ENDED_LOG_ARGS. So each line begins with the
 * kind of process and the SQLSTATE, and the messages are in English, whatever the settings say.
 */
#ifndef PGBATON_PGCTL_ENDED_H
#define PGBATON_PGCTL_ENDED_H

#include <stdbool.h>

#include "base/attr.h"
#include "pgctl/pgctl.h"

/* The first words of a standby that ends because of its restore_command. */
#define ENDED_BY_RESTORE "could not restore file "
/* The same from version 16 on, if that command has a % that is no placeholder. */
#define ENDED_BY_PLACEHOLDER "invalid value for parameter \"restore_command\""

/* Arguments of PostgreSQL. They have to be the last ones. */
#define ENDED_LOG_ARGS                                                                 \
    "--logging_collector=off", "--log_destination=stderr", "--log_line_prefix=%b|%e|", \
        "--lc_messages=C", "--log_min_messages=warning", "--log_error_verbosity=default"

/*
 * Sets `why` to the first error that ends a server; "" if there is none. True if this error lies in
 * the files of the data directory, so that a new copy of them helps. False if it speaks for the
 * machine or the settings, or if we do not know.
 */
MUST_CHECK bool ended_parse(const char *log, char why[PG_TEXT_SIZE]);

struct ended_process {
    long pid;
    int signal; /* 0: none is known. */
};

/* The last process that a signal has ended since the server came up. The log may have any format,
 * but only English messages are understood. */
struct ended_process ended_find_process(const char *log);

/* True if a process has panicked on a full disk since the server was last ready. */
bool ended_lacks_space(const char *log);

#endif
