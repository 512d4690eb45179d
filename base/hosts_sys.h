/*
 * base/hosts_sys.h - the addresses of host names, also while the name server is gone.
 *
 * The rule: once a name was found, nothing waits for the name server or fails because of it. This
 * file remembers the last addresses of each name, in memory and on disk, and answers from there. It
 * asks the name server in the background. Each such look-up has a thread of its own, so one that
 * hangs holds up no other work. A name has at most one look-up at a time.
 *
 * The file "hosts" begins with the line "pgbaton hosts 1". Each other line has a name and its
 * addresses, with blanks between them. A file that cannot be read counts as an empty one.
 *
 * Any thread may call these functions. A numeric address is its own answer.
 */
#ifndef PGBATON_BASE_HOSTS_SYS_H
#define PGBATON_BASE_HOSTS_SYS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"

#define HOSTS_NAME_SIZE     256
#define HOSTS_ADDRESS_SIZE  64
#define HOSTS_ADDRESSES_MAX 8 /* If a name has more addresses, the others are not used. */

#define HOSTS_PATIENCE_MS 300   /* A name that is known waits this long for a newer answer. */
#define HOSTS_FIRST_MS    60000 /* No resolver needs longer to give up. */
#define HOSTS_POLL_MS     10    /* A loop that needs a pending answer asks again after this time. */

struct hosts_found {
    uint32_t count; /* 0: the name was never found. */
    char addresses[HOSTS_ADDRESSES_MAX][HOSTS_ADDRESS_SIZE];
    bool is_pending;      /* A look-up is under way. */
    uint64_t pending_ms;  /* For this long. */
    bool is_stale;        /* The last look-up has failed, or this one hangs. */
    bool is_denied;       /* The last answer was that there is no such name. */
    uint32_t stale_count; /* How often it has become stale. */
    const char *why;      /* Why the name is not found, if it is not. A static text. */
};

/* Reads the file in `dir`. If `writes`, this process keeps it up to date, logs what changes, and
 * looks all its names up at once. */
void hosts_open(const char *dir, bool writes);

/* Tells what is known now, and never waits. It is for a caller that is about to connect: the name
 * is looked up again unless that was just done. */
void hosts_find(const char *name, struct hosts_found *found);

/* The same for a caller that asks all the time. The name is looked up a few times a minute. */
void hosts_peek(const char *name, struct hosts_found *found);

/* Calls hosts_peek() for each name of a list with commas, so that it is known when it is needed. */
void hosts_keep(const char *list);

/* Like hosts_find(), but it waits for the look-up: for HOSTS_PATIENCE_MS at most if the name is
 * known, and otherwise for `limit_ms`. */
void hosts_wait(const char *name, uint64_t limit_ms, struct hosts_found *found);

/* The same for a name on which this machine wants to listen. If the machine has none of the known
 * addresses any more, it waits until the look-up ends. */
void hosts_wait_for_own(const char *name, struct hosts_found *found);

/* False for a numeric address, and for what stands in the place of a host without being one: "",
 * "*", and the folder of a socket. */
bool hosts_is_name(const char *host);

/* Copies the next item of a list with commas, without the blanks around it, and moves `list` behind
 * it. False at the end of the list, where `list` is NULL. */
MUST_CHECK bool hosts_take_item(const char **list, char item[HOSTS_NAME_SIZE]);

#endif
