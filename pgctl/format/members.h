/*
 * pgctl/format/members.h - the list of the cluster's members in the data directory. Pure.
 *
 * It outlives the Raft store. A node that has lost its store reads there with which nodes it has
 * served, even if its settings never named them.
 */
#ifndef PGBATON_PGCTL_FORMAT_MEMBERS_H
#define PGBATON_PGCTL_FORMAT_MEMBERS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"

#define MEMBERS_MAX          16
#define MEMBERS_ADDRESS_SIZE 128
#define MEMBERS_NAME_SIZE    256
#define MEMBERS_TEXT_SIZE    4096

struct members {
    char scope[MEMBERS_NAME_SIZE];
    char name[MEMBERS_NAME_SIZE]; /* Of the node that wrote the list. */
    uint32_t count;
    char addresses[MEMBERS_MAX][MEMBERS_ADDRESS_SIZE]; /* Of Raft. The writer is among them. */
};

void members_print(const struct members *members, char text[MEMBERS_TEXT_SIZE]);

/* False if the text is no such list. Lines with other keys are ignored. */
MUST_CHECK bool members_parse(const char *text, struct members *members);

/* Clones and backups carry the list to other clusters too, which often have the same scope and
 * names. So it is about a node only if it has the address of that node. */
bool members_have(const struct members *members, const char *scope, const char *address);

/* True if a node of this name wrote the list, and was not the only member. */
bool members_were_with(const struct members *members, const char *scope, const char *name);

#endif
