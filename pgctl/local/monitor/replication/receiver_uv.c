/*
 * A WAL receiver ignores connect_timeout, so a host that accepts and stays silent would hold it for
 * ever. A new primary_conninfo ends it.
 */
#include "pgctl/local/monitor/replication/receiver_uv.h"

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "pgctl/local/service/conf_uv.h"
#include "pgctl/local/service/hosts_uv.h"

#define HANG_MS 5000

struct receiver {
    int32_t pid; /* Of one that connects; 0: there is none. */
    uint64_t since_ms;
};
LOCAL_STATE(receiver);

static void after_files(struct local *local, struct job *job)
{
    if (job->status != STATUS_OK) {
        log_error("%s", job->err.text); /* The receiver still hangs, so it is tried again. */
        return;
    }
    edits_reload(local);
}

void receiver_watch(struct local *local)
{
    struct receiver *receiver = local->receiver;
    const struct pg_facts *facts = &local->facts;
    const bool connects = local->following && local->upstream.remote && !pg_is_streaming(facts) &&
                          !text_equal(facts->receiver_state, "waiting");
    const int32_t pid = connects ? local->up.memory.receiver_pid : 0;

    if (pid == 0 || pid != receiver->pid) {
        *receiver = (struct receiver){.pid = pid, .since_ms = clock_boot_ms()};
    } else if (
        time_since(clock_boot_ms(), receiver->since_ms) >= HANG_MS && remote_pass_on(local)) {
        receiver->since_ms = clock_boot_ms();
        log_warning(
            "a host in standby_cluster.host is not responding to the WAL receiver, which now "
            "retries with %s, port %u",
            local->upstream.host, (unsigned)local->upstream.port);
        local_write_files(local, after_files);
    }
}
