/*
 * base/words.h - parts of sentences by which a program decides.
 *
 * Where only a sentence crosses the wire, its writer and its reader share these words. They stay as
 * they are, because the two may be of different versions. findings/older.c reads them.
 */
#ifndef PGBATON_BASE_WORDS_H
#define PGBATON_BASE_WORDS_H

#include "base/name.h"

/* The problem of a member begins with these. */
#define WORDS_COMMITS_WAIT     "every commit waits"
#define WORDS_DAEMON_STOPPED   "its daemon was stopped"
#define WORDS_NO_WAL_FROM_SITE "gets no WAL from the other site"

/* Their problem has these if a line of PostgreSQL's files stops its next start. */
#define WORDS_NO_START "will not start again"

/* The proof of a grant begins with one of these if it does not cover every commit. */
#define WORDS_PROOF_NONE    "none, commits may be lost: "
#define WORDS_PROOF_IN_PART "with a lower synchronous_commit, commits may be lost; other "

/* The remedy for a node that needs a new clone. */
#define WORDS_REINIT CTL_NAME " reinit"

/* The reason why a peer is not connected begins with these. */
#define WORDS_PEER_IS_WRONG    "wrong "
#define WORDS_PEER_CERTIFICATE "its certificate"

/* An answer to an action that has no code of base/answer.h is recognised by these. */
#define WORDS_TRY_AGAIN      "try this again"
#define WORDS_BUSY           " already in progress"
#define WORDS_UNKNOWN        "status unknown"
#define WORDS_CALLED_OFF     "Switchover called off"
#define WORDS_TLS_FILES      "PostgreSQL cannot load its files for TLS"
#define WORDS_RELOAD_FAILED  "reload failed: "
#define WORDS_RELOAD_IN_PART "reload scheduled, but "
#define WORDS_NOT_PENDING    "no restart is pending"
#define WORDS_NOT_LOWER      "server version is not lower than the one given"

/* In the answer to a reload, after the key that needs a new daemon. */
#define WORDS_RELOAD_WAITS "takes effect only when the daemon starts again"

/* The last line of such an answer, or a warning of its own. */
#define WORDS_RELOAD_NO_VERDICT "PostgreSQL has not said whether it accepts the settings."

/* The first line of the daemon's password file. Its path may also be that of Patroni's file or of
 * the user's own, which `setup --undo` and debian/pgbaton.postrm must not remove. */
#define WORDS_PASSFILE "# Written by pgbaton. Changes are lost.\n"

#endif
