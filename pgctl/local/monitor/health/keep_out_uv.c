/*
 * A standby that lets no clients in, because it had to be killed for one of them.
 *
 * It replays from its last restart point, and PostgreSQL lets clients in long before that is done.
 * The same client would hold up replay again, and no standby would ever be promoted.
 *
 * So each session is told to load a library that does not exist. A user cannot override that, and
 * our own sessions do, see session.c. Lines in pg_hba.conf would do the same, but that file may be
 * the user's, while we write this one anew at each change of role and after each start of the
 * daemon.
 */
#include "pgctl/local/monitor/health/keep_out_uv.h"

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "pgctl/local/core/job_uv.h"
#include "pgctl/local/monitor/health/libraries_uv.h"
#include "pgctl/local/monitor/replication/replay_uv.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/sessions_uv.h"

/* If no node can be the primary, clients are to read here at last. */
#define STANDSTILL_MS 30000

bool keep_out_has_killed(const struct local *local)
{
    return local->facts.keeps_clients_out && local->keep_out->start_id == local->facts.start_id;
}

bool keep_out_end(struct local *local)
{
    const bool lasted = local->facts.keeps_clients_out;

    if (lasted) {
        log_info("clients can log in again");
        libraries_forget(local);
    }
    local->facts.keeps_clients_out = false;
    return lasted;
}

static void after_files(struct local *local, struct job *job)
{
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text); /* The next log-in that fails tries it again. */
        return;
    }
    edits_reload(local);
}

void keep_out_take_over(struct local *local)
{
    if (!local->facts.keeps_clients_out) {
        *local->keep_out = (struct keep_out){.start_id = 0};
        local->facts.keeps_clients_out = true;
    }
}

void keep_out_watch(struct local *local)
{
    struct keep_out *keep_out = local->keep_out;
    const uint64_t now_ms = clock_boot_ms();

    /* Until it is told an upstream or a rule, a new daemon lacks the settings of the cluster. */
    if (!local->facts.keeps_clients_out || keep_out_has_killed(local) ||
        (!local->following && local->sync.id == 0)) {
        return;
    }
    if (keep_out->moved_ms == 0 || keep_out->lsn != local->facts.replayed_lsn) {
        keep_out->lsn = local->facts.replayed_lsn;
        keep_out->moved_ms = now_ms;
    }
    if (!local->facts.in_recovery || (local->following && !replay_keeps_next_primary(local)) ||
        time_since(now_ms, keep_out->moved_ms) >= STANDSTILL_MS) {
        /* TOPIC_LOGIN stays until a log-in shows that the reload has taken effect. */
        log_info("client connections are allowed again");
        local->facts.keeps_clients_out = false;
        local_write_files(local, after_files);
    }
}
