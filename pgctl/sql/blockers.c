#include "pgctl/sql/blockers.h"

#include <string.h>

#include "base/text.h"

bool blockers_change_is_under_way(const struct blocker_scene *scene)
{
    /* The daemon before this one may have cut it off. */
    const bool was_cut = !scene->follows && !scene->has_conninfo && scene->has_sync_rule;
    const bool owes_first_commits =
        scene->follows && scene->holds_commits && scene->timeline < scene->upstream_timeline;
    /* The successor of a primary that has stopped may still follow it. */
    const bool has_lost_primary = scene->primary_changes && !scene->has_receiver;

    if (scene->action == PG_ACTION_PROMOTE || scene->action == PG_ACTION_CUT ||
        scene->action == PG_ACTION_START_PRIMARY) {
        return true;
    }
    if (!scene->in_recovery || scene->is_free) {
        return false;
    }
    return scene->is_cut ||
           (!scene->is_paused && (was_cut || owes_first_commits || has_lost_primary));
}

const char *blockers_why_all_stay(const struct blocker_scene *scene, bool holds_change)
{
    if (holds_change) {
        return NULL;
    }
    if (scene->is_paused || scene->is_free) {
        return "the cluster is paused";
    }
    return scene->ends_sessions ? NULL : "end_blocking_sessions is off";
}

bool blocker_has_role(const char *client, const char *role)
{
    return text_starts_with(client, role) && client[strlen(role)] == ' ';
}

/* Names may have blanks, so several may fit. */
bool blocker_is_ordinary(const struct blocker_scene *scene, const struct blocker *session)
{
    bool is_known = false;

    if (session->is_autovacuum) {
        return true;
    }
    for (uint32_t i = 0; i < scene->role_count; i++) {
        if (blocker_has_role(session->client, scene->roles[i].name)) {
            if (scene->roles[i].is_superuser) {
                return false;
            }
            is_known = true;
        }
    }
    return is_known;
}

bool blocker_is_login(const char *activity)
{
    return text_starts_with(activity, "authentication") || text_starts_with(activity, "startup");
}

bool blocker_is_superusers_work(const struct blocker_scene *scene, const struct blocker *session)
{
    return !text_equal(session->activity, "idle") && !blocker_is_login(session->activity) &&
           !session->is_own && !blocker_is_ordinary(scene, session);
}
