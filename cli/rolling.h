/*
 * cli/rolling.h - restarts members one after the other, so that the cluster keeps serving.
 *
 * Replicas come first and the leader last. If a restart fails, for example because of a setting
 * with which PostgreSQL does not start, the rest of the cluster keeps running.
 */
#ifndef PGBATON_CLI_ROLLING_H
#define PGBATON_CLI_ROLLING_H

#include "cli/each.h"
#include "cli/long_work.h"

/*
 * Sends the request for a restart to all selected members. After each replica it waits until this
 * replica streams again. It stops at the first failure, says which members were not restarted, and
 * returns CTL_FAILED. Just before the primary it waits for long work, if `defer` asks for that.
 *
 * A replica must not have less of some parameters, such as max_connections, than its primary. So
 * it takes a lower value only after the primary has it. Replicas that wait for this are restarted
 * once more after the leader.
 */
MUST_CHECK int rolling_send(
    struct ctl *ctl, const struct selection *selection, const struct each_call *call,
    const struct long_work_defer *defer);

/*
 * Restarts the replicas in the same way. Then the leader hands over to one of them, which restarts
 * it too, and clients can write again sooner than after a restart in place.
 *
 * If a replica of the cluster does not stream, or if none may take over, it restarts nothing, says
 * why, and returns CTL_FAILED.
 */
MUST_CHECK int rolling_switch_over(
    struct ctl *ctl, const struct node *cluster, const struct selection *selection,
    const struct each_call *call, const struct long_work_defer *defer);

/* True if the member says that it streams from the primary. */
bool rolling_streams(struct ctl *ctl, const struct node *member);

#endif
