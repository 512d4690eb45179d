#include "cli/check/check_cluster.h"

#include "cli/member.h"
#include "conf/value.h"

static bool has_ring(const struct node *guard, const char *name)
{
    for (const struct node *ring = member_first(guard, "rings"); ring != NULL; ring = ring->next) {
        if (text_equal(node_text(ring), name)) {
            return true;
        }
    }
    return false;
}

static void check_guard(struct check *check, const char *member, const struct node *guard)
{
    /* A witness has no guard. */
    if (!member_flag(guard, "ok") || member_flag(guard, "can_freeze")) {
        return;
    }
    /* Its guard is that of an older version, or did not start this server. */
    check_find(
        check, "suspension", member,
        has_ring(guard, "cgroup") || !has_ring(guard, "timer") ? FINDING_SUSPENSION_NEEDS_RESTART
                                                               : FINDING_SUSPENSION_IMPOSSIBLE);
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
