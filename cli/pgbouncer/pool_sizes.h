/*
 * cli/pgbouncer/pool_sizes.h - divides max_connections among the pools of all nodes. Pure.
 *
 * PgBouncer has no limit for all its databases together. So each database gets a pool, and the
 * pools of all nodes fit into four fifths of the server at once. A database whose clients wait may
 * also take a reserve. Clients usually all come through one node, so the pools and reserves of one
 * node fit there too. Those of several nodes may not, and pool_sizes_tell() says so.
 */
#ifndef PGBATON_CLI_PGBOUNCER_POOL_SIZES_H
#define PGBATON_CLI_PGBOUNCER_POOL_SIZES_H

#include <stdint.h>

#include "base/text.h"

struct pool_demand {
    uint64_t max_connections;
    uint64_t reserved;  /* Of them, for superusers and other chosen roles. */
    uint64_t nodes;     /* At least 1. */
    uint64_t databases; /* At least 1. */
    bool has_own_sizes; /* The user has set sizes, which no reserve or further limit may change. */
};

/* Each number counts connections from one node. */
struct pool_sizes {
    uint64_t pool;           /* For each database; at least 1. */
    uint64_t reserve;        /* On top of that. With 0, `role_limit` is 0 too. */
    uint64_t database_limit; /* For all roles in one database. */
    uint64_t role_limit;     /* For one role in all databases; 0: none. */
    bool fits;               /* False if the server has no room even for pools of 1. */
};

struct pool_sizes pool_sizes_choose(const struct pool_demand *demand);

/* Whether this text, which continues the section [pgbouncer], sets a size of the pools. */
bool pool_sizes_are_in(const char *ini);

/* Adds PgBouncer's settings. */
void pool_sizes_print(const struct pool_sizes *sizes, struct text *ini);

/* Adds the sizes, the worst case, and a warning of small pools. `own_ini` names the user's file. */
void pool_sizes_tell(const struct pool_demand *demand, const char *own_ini, struct text *out);

#endif
