/*
 * cli/kit/meet/meeting.h - how a command that runs on several machines agrees across them.
 *
 * One machine is the host. It shows a code, or reads one from --code-file, and waits until each
 * guest has come with that code and has kept its text. They can meet again for each further step.
 * No daemon takes part; handout_sys.h carries the texts.
 */
#ifndef PGBATON_CLI_KIT_MEET_MEETING_H
#define PGBATON_CLI_KIT_MEET_MEETING_H

#include "base/ip_sys.h"
#include "cli/ctl.h"
#include "cli/kit/firewall/firewall.h"
#include "cli/kit/meet/handout_sys.h"

#define MEETING_GUESTS_MAX 16
#define MEETING_MINUTES    15U /* A code is valid for this long. */
#define MEETING_MS         ((uint64_t)MEETING_MINUTES * 60 * 1000)

/* A meeting begins with all zeros. Do not copy one that has guests. */
struct meeting {
    const char *code_file;           /* NULL: a person reads the code, and types it. */
    const char *from;                /* On a guest: the host, as it was typed. */
    char code[HANDOUT_CODE_MAX + 1]; /* "": there is none yet. */
    char address[IP_TEXT_SIZE];      /* On the host: where it listens. */
    struct handout_item guests[MEETING_GUESTS_MAX];
    char addresses[MEETING_GUESTS_MAX][IP_TEXT_SIZE];
    uint32_t count;
};

#define MEETING_OPTION(meeting)                        \
    OPTION_VALUE(                                      \
        "code-file", 0, &(meeting)->code_file, "FILE", \
        "read the code from this file on each machine, instead of typing it")

/* Reads the file of --code-file, if there is one. Call this before anything changes. */
MUST_CHECK enum status meeting_read_code(struct meeting *meeting, struct err *err);

/* --- The host --- */

/* `name` and `text` are borrowed. */
void meeting_add(struct meeting *meeting, const char *name, const char *address, const char *text);

/* Makes `self` the host, and all other members of GET /cluster its only guests. NOT_FOUND if one of
 * them has no address. */
MUST_CHECK enum status meeting_add_members(
    struct meeting *meeting, const struct node *cluster, const char *self, struct err *err);

/* Each guest gets this text from now on. */
void meeting_tell_all(struct meeting *meeting, const char *text);

struct meeting_call {
    const char *command; /* What the guests run, up to the address: "tls enable --from". */
    const char *remark;  /* Lines that follow the command; NULL: none. */
    const char *secret;  /* What the code opens; NULL: nothing secret. */
    const char *arrived; /* Follows the name of a guest that has come: "is ready". */
    /* Why a guest need not come, in the same form, or NULL if it must. May be NULL itself. */
    const char *(*excuse)(void *owner, const char *name);
    void *owner;
    /* What the firewall here must admit; NULL: only the guests, to the meeting. */
    const struct firewall_wish *wish;
};

/* The first meeting: makes a code if there is none, says what to run on the guests, and waits for
 * them. TIMEOUT names those that have not come. */
MUST_CHECK enum status meeting_open(
    struct meeting *meeting, const struct meeting_call *call, struct err *err);

/* A later meeting. It prints only who is late, with the sentence `help`. */
MUST_CHECK enum status meeting_repeat(
    struct meeting *meeting, uint64_t patience_ms, const char *help, struct err *err);

/* --- A guest --- */

/* Asks for the code, unless there is one. */
MUST_CHECK enum status meeting_ask_code(struct meeting *meeting, struct err *err);

/* Comes to the first meeting, and asks for the code if it must. A program starts its commands in
 * any order, so with --code-file this waits for the host. */
MUST_CHECK enum status meeting_come(
    struct meeting *meeting, handout_keep *keep, void *owner, struct err *err);

/* Tries once to come. IO or TIMEOUT between two meetings, when nobody listens. */
MUST_CHECK enum status meeting_visit(
    const struct meeting *meeting, handout_keep *keep, void *owner, struct err *err);

#endif
