/*
 * Commits that did not wait for their standbys: somebody has cancelled the wait, or the session has
 * lowered synchronous_commit for itself (decision 0038).
 *
 * PostgreSQL counts neither. But a commit that waits is not visible yet. So if one becomes visible
 * while the standbys confirm nothing, it has not waited. We look only while they are behind.
 */
#include "pgctl/local/monitor/replication/unconfirmed_uv.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/number.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/replication/sync_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/slots/logical_uv.h"

LOCAL_STATE(unconfirmed);

#define EVERY_MS (LOCAL_TICK_MS / 2)
#define WARN_MS  60000

/* How many transactions are looked at: from before the first look, and in all. */
#define OLDER_XIDS "1000"
#define XIDS       "20000"

/* What enough standbys have confirmed; where to begin; the commits from `first` on. The snapshot is
 * older than the positions. */
static const char question[] =
    "SET LOCAL lock_timeout = '100ms';"
    " SELECT (SELECT pg_catalog.concat_ws(' ',"
    " (pg_catalog.array_agg(write_lsn ORDER BY write_lsn DESC NULLS LAST))[wanted],"
    " (pg_catalog.array_agg(flush_lsn ORDER BY flush_lsn DESC NULLS LAST))[wanted],"
    " (pg_catalog.array_agg(replay_lsn ORDER BY replay_lsn DESC NULLS LAST))[wanted])"
    " FROM pg_catalog.pg_stat_get_wal_senders() WHERE sync_priority OPERATOR(pg_catalog.>) 0),"
    " greatest(next OPERATOR(pg_catalog.-) " OLDER_XIDS ", 3),"
    " (SELECT pg_catalog.count(*) FROM (SELECT pg_catalog.generate_series(first, least(next,"
    " first OPERATOR(pg_catalog.+) " XIDS "))::pg_catalog.text::pg_catalog.xid8) AS each (xid)"
    " WHERE CASE WHEN pg_catalog.pg_visible_in_snapshot(xid, snapshot)"
    " THEN pg_catalog.pg_xact_status(xid) OPERATOR(pg_catalog.=) 'committed' END)"
    " FROM pg_catalog.pg_current_snapshot() AS snapshot, LATERAL (SELECT"
    " pg_catalog.pg_snapshot_xmax(snapshot)::pg_catalog.text::pg_catalog.int8,"
    " %s::pg_catalog.int8, %" PRIu32 ") AS given (next, first, wanted)";

static void add(struct local *local, uint64_t commits)
{
    struct unconfirmed *seen = local->unconfirmed;

    local->facts.unconfirmed_commits += commits;
    local_flush(local);
    if (seen->warned_ms == 0 || time_since(clock_boot_ms(), seen->warned_ms) >= WARN_MS) {
        seen->warned_ms = clock_boot_ms();
        log_warning(
            "some visible commits were not confirmed by a synchronous standby, and a failover may "
            "lose them (%" PRIu64
            " so far): do not cancel waiting commits, and do not lower synchronous_commit; commits "
            "of autovacuum and of temporary tables are harmless",
            local->facts.unconfirmed_commits);
    }
}

/* The first answer tells where to begin. By the second one, all commits are done that the last
 * confirmation has released. */
static void on_answer(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct unconfirmed *seen = local->unconfirmed;
    uint64_t commits;

    if (result->failure != SQL_FAILURE_NONE || result->row_count != 1) {
        log_debug("%s", result->text); /* Asked again with a later status. */
        return;
    }
    if (seen->answers == 0 || seen->sync_id != local->facts.sync_id ||
        !text_equal(seen->confirmed, sql_cell(result, 0, 0))) {
        seen->sync_id = local->facts.sync_id;
        text_copy_cut(seen->confirmed, sizeof seen->confirmed, sql_cell(result, 0, 0));
        seen->first_xid = strtoull(sql_cell(result, 0, 1), NULL, 10);
        seen->answers = 1;
        return;
    }
    commits = strtoull(sql_cell(result, 0, 2), NULL, 10);
    if (seen->answers > 1 && commits > seen->commits) {
        add(local, commits - seen->commits);
    }
    seen->commits = commits;
    seen->answers = 2;
}

void unconfirmed_watch(struct local *local)
{
    struct unconfirmed *seen = local->unconfirmed;
    char query[sizeof question + 40];
    char first[24] = "NULL";

    if (local->sync_names->alone_ms == 0 || local->facts.sync_id == 0 || local->busy) {
        seen->answers = 0;
        return;
    }
    /* Not at once: each new primary is alone for a moment, and has more urgent work. */
    if (time_since(clock_boot_ms(), u64_max(seen->asked_ms, local->logical->promoted_ms)) <
        EVERY_MS) {
        return;
    }
    seen->asked_ms = clock_boot_ms();
    if (seen->answers > 0) {
        (void)snprintf(first, sizeof first, "%" PRIu64, seen->first_xid);
    }
    sql_print(query, sizeof query, question, first, local->sync.wanted);
    (void)watch_ask(local, query, on_answer);
}
