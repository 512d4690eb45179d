/*
 * cli/pitr/changes.h - keeps the commits that have deleted or updated the most rows. Pure.
 */
#ifndef PGBATON_CLI_PITR_CHANGES_H
#define PGBATON_CLI_PITR_CHANGES_H

#include <stdbool.h>
#include <stdint.h>

#define CHANGES_KEPT       20
#define CHANGES_OTHERS_MAX 32

/* The rows that a commit has changed in another file of the database. */
struct change_other {
    uint32_t file;
    uint64_t deleted;
    uint64_t updated;
};

struct change {
    uint64_t lsn; /* Of the commit. A replay that stops before it still has the rows. */
    uint64_t wall_us;
    uint64_t deleted;
    uint64_t updated;
    bool is_rough;
    bool is_unreached; /* No backup reaches that position. */
    bool lacks_others;
    uint32_t other_count;
    struct change_other others[CHANGES_OTHERS_MAX];
};

/* It begins as all zero. */
struct changes {
    uint64_t seen_count;
    uint64_t deleted; /* These two are the sums of all that were seen. */
    uint64_t updated;
    struct change first_delete; /* These two are all zero until there is such a commit. */
    struct change first_update;
    uint32_t count;
    struct change largest[CHANGES_KEPT]; /* The largest is first, and of equal ones the earliest. */
};

/* Adds the rows to those that the commit has in this file. */
void changes_add_other(struct change *change, struct change_other other);

/* Give it the commits in their order. */
void changes_add(struct changes *changes, struct change change);

#endif
