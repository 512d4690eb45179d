#include "cli/check/check_cluster.h"

#include "cli/member.h"

/* False if the member does its part, or if nothing is known. */
static bool check_tickle(struct check *check, const struct check_member *member)
{
    const struct node *tickle = tree_child(member->state, "vip_tickle");
    const char *state = member_field(tickle, "state");

    if (member->state == NULL || member_is_witness(member->entry)) {
        return false;
    }
    if (tickle != NULL && !text_equal(state, "off") && !text_equal(state, "failing")) {
        return false;
    }
    check_find(
        check, "vip", member->name, FINDING_TICKLE_MISSING,
        tickle == NULL             ? "runs a version that does not reset dead sessions"
        : text_equal(state, "off") ? "has vip_tickle: false"
                                   : member_field(tickle, "why"));
    return true;
}

/* False if the member lets logins wait, or if nothing is known. `off` gets its name if it could. */
static bool check_login_hold(
    struct check *check, const struct check_member *member, struct text *off)
{
    const struct node *hold = tree_child(member->state, "vip_hold_logins");
    const char *state = member_field(hold, "state");

    if (member->state == NULL || member_is_witness(member->entry)) {
        return false;
    }
    if (text_equal(state, "off")) {
        text_addf(off, "%s%s", off->length == 0 ? "" : ", ", member->name);
        return true;
    }
    if (hold != NULL && !text_equal(state, "failing")) {
        return false;
    }
    check_find(
        check, "logins", member->name, FINDING_LOGINS_NOT_HELD,
        hold == NULL ? "its version cannot delay logins" : member_field(hold, "why"));
    return true;
}

static void check_login_holds(
    struct check *check, const struct check_member members[], uint32_t count)
{
    char names[2048];
    struct text off;
    bool has_gap = false;

    text_init(&off, names, sizeof names);
    for (uint32_t i = 0; i < count; i++) {
        has_gap = check_login_hold(check, &members[i], &off) || has_gap;
    }
    if (off.length > 0) {
        check_find(check, "logins", "", FINDING_LOGIN_HOLD_OFF, names);
    }
    if (!has_gap) {
        check_ok(
            check, "logins", "",
            "while the primary changes, logins at the virtual IP wait for the new primary");
    }
}

void check_address(
    struct check *check, const struct node *cluster, const struct check_member members[],
    uint32_t count)
{
    bool has_gap = false;

    if (member_field(member_find_leader(cluster), "vip")[0] == '\0') {
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        has_gap = check_tickle(check, &members[i]) || has_gap;
    }
    if (!has_gap) {
        check_ok(
            check, "vip", "",
            "the node that takes over the virtual IP resets the old primary's dead sessions");
    }
    check_login_holds(check, members, count);
}
