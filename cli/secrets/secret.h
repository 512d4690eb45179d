/*
 * cli/secrets/secret.h - the passwords that all nodes of a cluster share, and what `secrets` works
 * with.
 */
#ifndef PGBATON_CLI_SECRETS_SECRET_H
#define PGBATON_CLI_SECRETS_SECRET_H

#include "cli/kit/daemon_sys.h"
#include "cli/kit/node_sys.h"

enum secret_id {
    SECRET_SUPERUSER,
    SECRET_REPLICATION,
    SECRET_REWIND,
    SECRET_API,
    SECRET_RAFT,
    SECRET_COUNT,
};

#define SECRET_ROLES SECRET_API /* Those before it belong to roles of PostgreSQL. */

struct secret_kind {
    const char *name;
    const char *key;
    const char *second_key; /* It has the other password while both count. */
    bool second_is_old;
};

extern const struct secret_kind secret_kinds[SECRET_COUNT];

struct secret_change {
    const char *old;
    const char *fresh; /* NULL: this password stays. */
};

struct secret_job {
    struct ctl *ctl;
    struct own_daemon daemon;
    struct this_node node; /* As it was when the command began. */
    struct secret_change changes[SECRET_COUNT];
    const char *login; /* A further password that the superuser may have now; NULL: none. */
};

/* The value of a key when the command began; NULL if there was none. */
const char *secret_value(const struct secret_job *secrets, const char *key);

/* False if one of them is NULL. */
bool secret_equal(const char *one, const char *other);

/* The change that the settings are in the middle of. Its `fresh` is NULL if there is none. */
struct secret_change secret_pending(const struct secret_job *secrets, size_t id);

/* The login and the name of one of the roles. */
const struct conf_user *secret_user(const struct secret_job *secrets, size_t id);
const char *secret_role(const struct secret_job *secrets, size_t id);

bool secret_changes_roles(const struct secret_job *secrets);

#endif
