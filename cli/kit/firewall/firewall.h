/*
 * cli/kit/firewall/firewall.h - all that we know of firewalld and ufw: whether one of them runs
 * here, which ports it may block, and the commands that open them.
 *
 * Nothing here changes a firewall, and nothing fails. Sets of addresses, policies and services of
 * the user can admit a caller in ways that we do not read, so a port only "may" be blocked.
 */
#ifndef PGBATON_CLI_KIT_FIREWALL_FIREWALL_H
#define PGBATON_CLI_KIT_FIREWALL_FIREWALL_H

#include "base/ip_sys.h"
#include "base/text.h"
#include "conf/tree.h"

#define FIREWALL_PORTS_MAX   4
#define FIREWALL_CALLERS_MAX 32
#define FIREWALL_NAME_SIZE   64
#define FIREWALL_RULES_SIZE  262144

/* A remark for the first rules of a node. */
#define FIREWALL_FOR_CLIENTS                                                                  \
    "Clients need a similar rule for the PostgreSQL port, and HAProxy also for the REST API " \
    "port.\n"

enum firewall_kind {
    FIREWALL_NONE,
    FIREWALL_FIREWALLD,
    FIREWALL_UFW,
};

/* The firewall of this machine. It is too large for the stack. */
struct firewall {
    enum firewall_kind kind;
    char default_zone[FIREWALL_NAME_SIZE];
    /* What `firewall-cmd --list-all-zones` or `ufw status verbose` has printed; "": unknown. */
    char rules[FIREWALL_RULES_SIZE];
};

/* Ports of TCP, in rising order. */
struct firewall_ports {
    uint16_t items[FIREWALL_PORTS_MAX];
    uint32_t count;
};

/* Another machine, and where its packets arrive here. "": that is unknown. */
struct firewall_caller {
    char address[IP_TEXT_SIZE];
    char own_address[IP_TEXT_SIZE];
    char interface[FIREWALL_NAME_SIZE];
    struct firewall_ports ports;
};

/* Who must reach which ports of this machine. It begins with all zeros. */
struct firewall_wish {
    struct firewall_caller callers[FIREWALL_CALLERS_MAX];
    uint32_t count;
    const char *remark; /* Lines that follow the commands; NULL: none. */
};

/* What a firewall lacks for one caller. */
struct firewall_gap {
    const char *address; /* Borrowed from the caller. */
    struct firewall_ports ports;
    char zone[FIREWALL_NAME_SIZE]; /* Of firewalld; "": the default one. */
    bool is_forbidden;             /* A rule keeps the caller out, so ours must come before it. */
};

/* --- commands.c --- */

const char *firewall_name(enum firewall_kind kind);

void firewall_add_port(struct firewall_ports *ports, uint16_t port);

/* "port 2223", or "ports 2222, 2223 and 8008". */
void firewall_print_ports(const struct firewall_ports *ports, struct text *out);

/*
 * The commands that close these gaps, now and after a reboot, and admit nobody else. `between`
 * separates them. Those of firewalld need the braces of bash.
 */
void firewall_print_commands(
    enum firewall_kind kind, const struct firewall_gap gaps[], uint32_t count, const char *between,
    struct text *out);

/* --- rules_sys.c --- */

/* False if the rules admit the caller at all of its ports. Unknown rules admit nobody. */
bool firewall_find_gap(
    const struct firewall *firewall, const struct firewall_caller *caller,
    struct firewall_gap *gap);

/* --- ask_sys.c --- */

/* False if no firewall can be running here. It only looks at files. */
bool firewall_is_installed(void);

/* Takes at most 10 s, and starts no program on a machine without a firewall. Only root gets the
 * rules, because polkit would ask another user for a password. */
void firewall_ask(struct firewall *firewall);

/* For a command that gives up root before it knows whether it must ask. A process keeps that right,
 * and does nothing but firewall_ask(). Always call firewall_end_asker() afterwards. */
struct firewall_asker {
    int pid; /* 0: there is no process, and the caller asks by itself. */
    int fd;
    struct firewall *answer;
};

void firewall_begin_asker(struct firewall_asker *asker);

/* Call it at most once. The answer lives until firewall_end_asker(). */
const struct firewall *firewall_use_asker(struct firewall_asker *asker);
void firewall_end_asker(struct firewall_asker *asker);

/* --- advice_sys.c --- */

/* The ports at which other nodes call the node that has the settings `root`. A witness calls no
 * PostgreSQL. */
struct firewall_ports firewall_ports_of_node(const struct node *root);
struct firewall_ports firewall_ports_for_witness(const struct node *root);

/* Adds a caller, by its name or address. This machine, and a host that nobody knows, are left out.
 * Returns the caller, or NULL. */
struct firewall_caller *firewall_wish_add(
    struct firewall_wish *wish, const char *host, const struct firewall_ports *ports);

/* Adds the raft.partner_addrs of the settings `root`, with the ports of that node. */
void firewall_wish_partners(struct firewall_wish *wish, const struct node *root);

/* Prints to stderr what the firewall of this machine lacks, if anything. */
void firewall_advise(const struct firewall_wish *wish);

/* The same for the node that has the settings `root`, and its partners. */
void firewall_advise_node(const struct node *root);

/* The firewall that fails a connection with this errno; FIREWALL_NONE: none does. */
enum firewall_kind firewall_of_error(int error);

/* Prints to stderr how the firewall of another machine would let this one reach that port.
 * `remark` has lines that follow the commands, or is "". */
void firewall_advise_other(
    enum firewall_kind kind, const char *host, uint16_t port, const char *remark);

#endif
