/*
 * How the cluster is set up, as the statuses tell it.
 */
#include "base/text.h"
#include "findings/collect/layout.h"
#include "ha/findings/collect.h"
#include "ha/ha_impl.h"
#include "ha/report/view.h"

static void compare_members(const struct ha_view *view, struct findings *found)
{
    struct layout_value daemons[CLUSTER_MEMBERS_MAX];
    struct layout_value servers[CLUSTER_MEMBERS_MAX];
    struct layout_value sites[CLUSTER_MEMBERS_MAX];
    struct layout_value libraries[CLUSTER_MEMBERS_MAX];
    uint32_t count = 0;

    for (uint32_t i = 0; i < view->member_count; i++) {
        const struct ha_member_view *one = &view->members[i];

        if (one->fresh) {
            daemons[count].member = servers[count].member = sites[count].member = one->member.name;
            text_copy_cut(daemons[count].text, sizeof daemons[count].text, one->status.version);
            layout_set_server_version(&servers[count], one->status.server_version);
            text_copy_cut(sites[count].text, sizeof sites[count].text, one->member.site);
            libraries[count].member = one->member.name;
            text_copy_cut(
                libraries[count].text, sizeof libraries[count].text,
                one->member.witness ? "" : one->status.clients.libc);
            count++;
        }
    }
    (void)layout_compare(FINDING_DAEMON_VERSIONS_DIFFER, daemons, count, found);
    (void)layout_compare(FINDING_SERVER_VERSIONS_DIFFER, servers, count, found);
    (void)layout_compare(FINDING_C_LIBRARIES_DIFFER, libraries, count, found);
    layout_collect_sites(sites, count, found);
}

void collect_setup(const struct ha *ha, const struct ha_view *view, struct findings *found)
{
    const uint32_t votes = ha_count_whole(ha);

    if (view->primary == 0) {
        return; /* The members may still be joining, and nothing shall distract from the outage. */
    }
    if (votes < 3) {
        findings_add(found, FINDING_FEW_VOTES, finding_number(votes));
    }
    if (ha->dynamic.sync_mode != HA_SYNC_OFF) {
        layout_collect_sync(votes, ha->dynamic.sync_node_count, found);
    } else if (ha->dynamic.sync_strict) {
        findings_add(found, FINDING_STRICT_MODE_IN_VAIN);
    }
    compare_members(view, found);
}
