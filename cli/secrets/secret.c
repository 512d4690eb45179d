#include "cli/secrets/secret.h"

#include "base/assert.h"

#define ROLE "postgresql.authentication."

/* clang-format off */
const struct secret_kind secret_kinds[SECRET_COUNT] = {
    {"superuser", ROLE "superuser.password", ROLE "superuser.next_password", false},
    {"replication", ROLE "replication.password", ROLE "replication.next_password", false},
    {"rewind", ROLE "rewind.password", ROLE "rewind.next_password", false},
    {"api", "restapi.authentication.password", "restapi.authentication.next_password", false},
    {"raft", "raft.password", "raft.old_password", true},
};
/* clang-format on */

const char *secret_value(const struct secret_job *secrets, const char *key)
{
    const char *text = node_text(tree_get(secrets->daemon.root, key));

    return text == NULL || text[0] == '\0' ? NULL : text;
}

bool secret_equal(const char *one, const char *other)
{
    return one != NULL && other != NULL && text_equal(one, other);
}

struct secret_change secret_pending(const struct secret_job *secrets, size_t id)
{
    const char *first = secret_value(secrets, secret_kinds[id].key);
    const char *second = secret_value(secrets, secret_kinds[id].second_key);

    if (first == NULL || second == NULL || text_equal(first, text_after_bom(second))) {
        return (struct secret_change){.old = first};
    }
    if (secret_kinds[id].second_is_old) {
        return (struct secret_change){.old = second, .fresh = first};
    }
    return (struct secret_change){.old = first, .fresh = second};
}

const struct conf_user *secret_user(const struct secret_job *secrets, size_t id)
{
    const struct conf_postgresql *conf = &secrets->node.postgresql;
    const struct conf_user *const users[SECRET_ROLES] = {
        &conf->superuser, &conf->replication, &conf->rewind_user};

    ASSERT(id < SECRET_ROLES);
    return users[id];
}

const char *secret_role(const struct secret_job *secrets, size_t id)
{
    const char *name = secret_user(secrets, id)->username;

    return name != NULL ? name : secrets->node.postgresql.superuser.username;
}

bool secret_changes_roles(const struct secret_job *secrets)
{
    for (size_t id = 0; id < SECRET_ROLES; id++) {
        if (secrets->changes[id].fresh != NULL) {
            return true;
        }
    }
    return false;
}
