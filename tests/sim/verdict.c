#include "tests/sim/verdict.h"

#include <string.h>

#include "ha/report/view.h"

/* The worst level in the list. A collector that forgets an argument leaves a "?". */
static enum finding_level check_list(const struct sim_node *node, const struct findings *list)
{
    enum finding_level worst = FINDING_NOTE;
    struct finding one;

    for (size_t at = 0; findings_next(list, &at, &one);) {
        if (one.code == FINDING_UNKNOWN || strchr(one.text, '?') != NULL ||
            strchr(one.remedy, '?') != NULL) {
            sim_fail(node->world, node, "VERDICT: %s has lost something: %s", one.name, one.text);
        }
        worst = one.level > worst ? one.level : worst;
    }
    return worst;
}

static void check_view(const struct sim_node *node, const struct ha_view *view)
{
    bool has_problem = check_list(node, &view->findings) != FINDING_NOTE;

    for (uint32_t i = 0; i < view->member_count; i++) {
        const struct ha_member_view *member = &view->members[i];
        const enum finding_level worst = check_list(node, &member->findings);

        if ((worst != FINDING_NOTE) != (member->level != VERDICT_OK) ||
            (!member->fresh && worst != FINDING_WRONG)) {
            sim_fail(
                node->world, node, "VERDICT: %s is %s with \"%s\"", member->member.name,
                verdict_level_name(member->level), member->problem);
        }
        has_problem |= worst != FINDING_NOTE;
    }
    if ((view->primary == 0 && (view->verdict.level != VERDICT_WRONG || !has_problem)) ||
        (view->verdict.level != VERDICT_WRONG &&
         has_problem == (view->verdict.level == VERDICT_OK))) {
        sim_fail(
            node->world, node, "VERDICT: it is %s, against the findings",
            verdict_level_name(view->verdict.level));
    }
}

void sim_verdict_check(struct world *world)
{
    static struct ha_view view;

    for (uint32_t i = 0; i < world->node_count; i++) {
        const struct sim_node *node = &world->nodes[i];

        if (node->up) {
            ha_view(node->ha, clock_ms(node), &view);
            check_view(node, &view);
        }
    }
}
