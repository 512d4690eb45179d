/*
 * cli/secrets/rotate.h - `secrets rotate`. The README.md here says why its steps are safe.
 */
#ifndef PGBATON_CLI_SECRETS_ROTATE_H
#define PGBATON_CLI_SECRETS_ROTATE_H

#include "cli/kit/meet/meeting.h"
#include "cli/kit/operation_sys.h"
#include "cli/secrets/secret.h"

struct rotation {
    struct secret_job secrets;
    struct meeting meeting; /* Without `from` this node is the host, which leads the others. */
    struct options_list standbys;
    bool is_named[SECRET_COUNT];
    bool has_names;
    bool check;
    bool force;

    struct operation operation;
    uint32_t own_guests;    /* The further guests belong to a standby cluster. */
    struct node *addresses; /* A list, of all nodes that take part. */
    struct node *order;     /* On a guest: the first one that it has got. */
    bool is_in_use;         /* Other programs are logged in as one of the roles. */
};

/* Returns an exit status. */
int rotate(struct rotation *rotation);

#endif
