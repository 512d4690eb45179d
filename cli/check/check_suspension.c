#include "cli/check/check_suspension.h"

#include "cli/member.h"
#include "conf/value.h"

#define COST                                                                                      \
    "if this node is the primary and has no majority for one ttl, PostgreSQL is stopped and all " \
    "sessions end, because it cannot be suspended (frozen) to wait for the majority"

static bool has_ring(const struct node *guard, const char *name)
{
    const struct node *rings = tree_child(guard, "rings");

    for (const struct node *ring = rings == NULL ? NULL : rings->first; ring != NULL;
         ring = ring->next) {
        if (text_equal(node_text(ring), name)) {
            return true;
        }
    }
    return false;
}

static void check_guard(struct check *check, const char *member, const struct node *guard)
{
    /* A witness has no guard, and an older daemon does not tell. */
    if (!member_flag(guard, "ok") || tree_child(guard, "can_freeze") == NULL ||
        member_flag(guard, "can_freeze")) {
        return;
    }
    /* Its guard is that of an older version, or did not start this server. */
    if (has_ring(guard, "cgroup") || !has_ring(guard, "timer")) {
        check_add(
            check, CHECK_OK, "suspension", member,
            "not in effect until PostgreSQL is restarted, which is not urgent. Until then, " COST);
        return;
    }
    check_add(check, CHECK_WARNING, "suspension", member, "PostgreSQL has no cgroup: " COST);
    check_help(
        check, "it needs Linux 5.14 or newer with cgroup v2, and a service with `Delegate=yes`, as "
               "the shipped one has. If the machine has all that, restart the service, which "
               "restarts PostgreSQL too. If it cannot have that, set retry_timeout: 0, which turns "
               "suspension and this warning off, and a ttl that is longer than the network outages "
               "that the primary should survive");
}

void check_suspension(
    struct check *check, const struct node *config, const struct check_member members[],
    uint32_t count)
{
    int64_t timeout_ms = 0;

    if (value_seconds(member_field(config, "retry_timeout"), &timeout_ms) && timeout_ms == 0) {
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        check_guard(check, members[i].name, tree_child(members[i].state, "guard"));
    }
}
