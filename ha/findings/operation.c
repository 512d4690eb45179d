#include "ha/findings/operation.h"

#include "base/text.h"
#include "ha/ha_impl.h"

/* A restore of version 0.4.0 leaves no note in the configuration, but its node finds its journal.
 */
struct ha_operation ha_find_operation(const struct ha *ha)
{
    struct ha_operation found = ha->dynamic.operation;

    for (uint32_t i = 0; i < ha->raft.member_count && ha->dynamic.pause && found.kind[0] == '\0';
         i++) {
        const struct ha_status *status = ha_fresh_status(ha, ha->raft.members[i].id);

        if (status != NULL && findings_find(&status->findings, FINDING_RESTORE_UNFINISHED, NULL)) {
            found = (struct ha_operation){.kind = HA_OPERATION_RESTORE, .back = "restore --undo"};
            text_copy_cut(found.node, sizeof found.node, status->member.name);
        }
    }
    return found;
}
