/*
 * The limit of rule 45: a return to a snapshot destroys that node's copy of the later commits.
 *
 * If their other copies are lost too, nobody can compare, and the node may take over without them.
 * That is more than synchronous replication promises, so such a commit is excused. The product
 * still promises that the successor keeps its files when it is back, and that it tells the loss.
 */
#include "tests/sim/last_copy.h"

#include <string.h>

#include "ha/report/view.h"

void last_copy_note_destroyed(const struct sim_node *node, uint64_t lsn)
{
    struct world *world = node->world;

    for (uint64_t i = 0; i < world->commit_count; i++) {
        struct sim_commit *commit = &world->commits[i];

        if (pg_model_lsn(commit->at + 1) > lsn &&
            pg_model_contains(&node->pg, commit->at, commit->id)) {
            commit->destroyed_dir_id = node->pg.record.data_dir_id;
        }
    }
}

/* Nothing has disturbed it or its link since before the grant, so it could have answered. */
static bool was_within_reach(const struct sim_node *grantee, const struct sim_node *other)
{
    const struct world *world = grantee->world;
    const uint64_t since_us = time_since(grantee->grant_us, world->swarm.ttl_ms * 1000);

    return sim_is_awake(other) && !other->ended && other->disturbed_us < since_us &&
           net_is_quiet(world, grantee->number, other->number, since_us);
}

bool last_copy_excuses(struct sim_node *grantee, struct sim_commit commit)
{
    struct world *world = grantee->world;

    if (commit.destroyed_dir_id == 0 || commit.destroyed_dir_id != grantee->pg.record.data_dir_id) {
        return false;
    }
    for (uint32_t i = 0; i < world->node_count; i++) {
        const struct sim_node *other = &world->nodes[i];

        if (pg_model_contains(&other->pg, commit.at, commit.id) &&
            was_within_reach(grantee, other)) {
            return false;
        }
    }
    for (uint32_t i = 0; i < world->node_count; i++) {
        struct sim_node *other = &world->nodes[i];

        if (pg_model_contains(&other->pg, commit.at, commit.id) &&
            other->pg.wal.records[commit.at].timeline != pg_model_timeline(&other->pg)) {
            other->last_copy = commit;
        }
    }
    if (!world->has_lost_copies) {
        world->has_lost_copies = true;
        trace(world, grantee, "takes over without commits that a snapshot has destroyed");
    }
    return true;
}

void last_copy_watch(struct sim_node *node)
{
    const struct pg_model *pg = &node->pg;
    const struct sim_commit commit = node->last_copy;
    const struct sim_node *source;

    if (commit.id == 0) {
        return;
    }
    if (!pg->record.partial && pg_model_contains(pg, commit.at, commit.id)) {
        node->has_found_its_end = pg->facts.wal_end.lsn != 0;
        return;
    }
    node->last_copy.id = 0;
    if (!pg->busy || (pg->action.kind != PG_ACTION_REWIND && pg->action.kind != PG_ACTION_CLONE)) {
        return; /* A fault has taken the files. */
    }
    source = sim_find(node->world, pg->action.upstream.node);
    if (source != NULL && pg_model_contains(&source->pg, commit.at, commit.id)) {
        return; /* It has been the primary meanwhile, so its copy is no longer the last. */
    }
    /* The known limits name WAL that cannot be read, and a source whose daemon is silent. */
    CHECK(
        node,
        pg->action.is_reinit || !node->has_found_its_end || source == NULL || !source->pg.attached,
        "rule 45: it gives up the last copy of commits that a snapshot has destroyed");
}

bool last_copy_is_told(const struct sim_node *node)
{
    static struct ha_view view;
    struct finding one;

    ha_view(node->ha, clock_ms(node), &view);
    for (uint32_t i = 0; i < view.member_count; i++) {
        const struct ha_member_view *member = &view.members[i];

        for (size_t at = 0; findings_next(&member->findings, &at, &one);) {
            if (member->member.id == node->id &&
                strstr(one.text, "lost in a revert to a snapshot") != NULL) {
                return true;
            }
        }
    }
    return false;
}
