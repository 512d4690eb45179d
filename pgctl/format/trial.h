/*
 * pgctl/format/trial.h - what PostgreSQL says about settings when it is started with them on trial.
 * Pure.
 *
 * A trial is a start in a directory that has all that PostgreSQL looks for, except WAL. It judges
 * the settings as at every start: names and values, access lines, libraries, certificates, sockets
 * and memory. Then it misses its WAL, and ends before there is anything that it could change.
 */
#ifndef PGBATON_PGCTL_TRIAL_H
#define PGBATON_PGCTL_TRIAL_H

#include <stdbool.h>
#include <stdint.h>

#include "pgctl/pgctl.h"

/* The end of the name of that directory. Its files are those of the settings on trial. */
#define TRIAL_DIR "pgbaton.trial"

enum trial_subject {
    TRIAL_PARAMETERS, /* Or a file that the parameters name. */
    TRIAL_HBA,
    TRIAL_IDENT,
};

struct trial_complaint {
    enum trial_subject subject;
    char text[384]; /* A part of a sentence, without the name of a file of the trial. */
};

/* `output` is what the program wrote to standard error. True if only WAL was missing. */
bool trial_passed(const char *output);

/*
 * Finds the complaints about settings and returns their number. A trial may pass with some:
 * PostgreSQL starts without its maps of user names. If it does not pass there is at least one.
 */
#define TRIAL_COMPLAINTS_MAX 16
uint32_t trial_read(const char *output, struct trial_complaint complaints[TRIAL_COMPLAINTS_MAX]);

/*
 * Why a server could not listen, and what helps; "" if this was not the reason. For a trial with
 * the addresses of the server itself. `port` is its port.
 */
void trial_explain_listen(const char *output, uint16_t port, char why[PG_TEXT_SIZE]);

/* True if it has ended because a library is missing or made for another server. */
bool trial_lacks_library(const char *output);

/* True if the complaint says that a certificate, a key or a list of revoked ones cannot be used. */
bool trial_is_about_tls_file(const char *complaint);

/* How much shared memory it could not get; 0 if this was not the reason. */
uint64_t trial_missing_memory(const char *output);

/*
 * Which parameter a complaint is about. `params` has lines as settings_add() writes them. False if
 * it is none of these.
 */
bool trial_blame(const char *params, const char *complaint, char name[PG_NAME_SIZE]);

#endif
