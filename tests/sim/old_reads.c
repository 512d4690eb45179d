#include "tests/sim/old_reads.h"

/* A paused virtual machine and a server that was started without a guard are known limits. */
static bool answers_as_older_primary(const struct sim_node *node, uint64_t epoch)
{
    return !node->witness && !sim_is_frozen(node) && pg_model_can_acknowledge(&node->pg) &&
           node->pg.guard.armed_epoch < epoch && !sim_is_misled(node) &&
           !pg_model_is_unguarded(&node->pg);
}

/* Only a synchronous mode without strict_reads allows such reads. The check goes by the setting, so
 * that it does not rely on what the grant says about itself. */
void check_no_old_reads(struct sim_node *node, uint64_t epoch)
{
    struct world *world = node->world;

    if (!world->swarm.strict_reads) {
        return;
    }
    for (uint32_t i = 0; i < world->node_count; i++) {
        struct sim_node *other = &world->nodes[i];

        CHECK(
            other, other == node || !answers_as_older_primary(other, epoch),
            "OLD READ: answers queries as a primary, after %s has committed in epoch %llu",
            node->name, (unsigned long long)epoch);
    }
}
