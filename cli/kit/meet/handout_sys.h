/*
 * cli/kit/meet/handout_sys.h - gives the settings of new nodes to their machines, and fetches them.
 *
 * The settings have all passwords of the cluster. A code of 80 random bits protects them. Somebody
 * reads it on the one machine and types it on the other, so no network and no command line has it.
 * It is the pre-shared key of a TLS 1.3 session. So each side proves to the other one that it knows
 * the code, and no certificate and no clock is needed. Who records the session and learns the code
 * later still cannot read it.
 *
 * A program may bring a code of its own in a file instead. Either code is worth nothing when the
 * process that gives the settings has ended, after a time or when each node has its settings. The
 * address from which a machine comes decides which node it is. Each gets its settings once.
 */
#ifndef PGBATON_CLI_HANDOUT_SYS_H
#define PGBATON_CLI_HANDOUT_SYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/status.h"

#define HANDOUT_PORT          2223
#define HANDOUT_CODE_SIZE     20 /* "abcd-efgh-ijkl-mnop" */
#define HANDOUT_CODE_MIN      16 /* Letters of a code from a file, ... */
#define HANDOUT_CODE_MAX      256
#define HANDOUT_PASSWORD_SIZE 33 /* 160 random bits */
#define HANDOUT_BYTES_MAX     ((size_t)2 << 20)

/* A refusal has these words if trying again cannot help. */
#define HANDOUT_WRONG_CODE "the code is wrong"

/* An error has these words if the connection failed as it does at such a firewall. */
#define HANDOUT_REJECTED \
    "that machine may be down, or its firewalld may be rejecting the connection"
#define HANDOUT_DROPPED "no response; open this port in the firewalls, such as ufw on that machine"

/* A new code. If the kernel has no random bytes, the process ends. */
void handout_make_code(char code[HANDOUT_CODE_SIZE]);

/* Reads a code from a file of one line. INVALID if it is too short or too long. */
MUST_CHECK enum status handout_read_code(
    const char *path, char code[HANDOUT_CODE_MAX + 1], struct err *err);

/* Random letters and digits for a password, five bits each. */
void handout_make_password(char *password, size_t size);

struct handout_item {
    const char *name;
    const char *address; /* The machine comes from there. */
    const char *text;    /* The settings. */
    bool is_taken;
};

struct handout {
    const char *code;
    const char *address; /* Where to listen. */
    uint16_t port;
    struct handout_item *items;
    uint32_t item_count;
    /* Somebody came. `item` is the node that has its settings now, or NULL if he was refused. */
    void (*told)(
        void *owner, const struct handout_item *item, const char *address, const char *why);
    void *owner;
};

/* Machines can come from now on. Always call handout_close() afterwards. */
struct giver;
MUST_CHECK enum status handout_open(
    struct handout *handout, struct giver **opened, struct err *err);
void handout_close(struct giver *giver);

/* One round: waits for something to happen, at most until `end_ms`, and deals with it. */
void handout_serve(struct giver *giver, uint64_t end_ms);

/* Keeps what was fetched. Only if the status is OK, the other side counts it as taken. */
typedef enum status handout_keep(void *owner, char *text, struct err *err);

/* Fetches the settings of this machine. REFUSED if the code is wrong, or with the reason that the
 * other side gives. Without `keep` this only finds out whether the other side waits for us. */
MUST_CHECK enum status handout_fetch(
    const char *address, uint16_t port, const char *code, handout_keep *keep, void *owner,
    struct err *err);

/* Only shakes hands. REFUSED if the program at this port does not know the secret. */
struct tls_settings;
MUST_CHECK enum status handout_greet(
    const char *address, uint16_t port, const struct tls_settings *secret);

#endif
