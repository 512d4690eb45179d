/*
 * When the daemons look. A real one looks twice a second, and a year has too many seconds for that.
 * So the looks get rare while nothing changes, and end when nothing is left to do.
 */
#include "tests/years/archive_daemon.h"
#include "tests/years/check_archive.h"
#include "tests/years/offsite.h"

#define LOOK_MS  500
#define QUICK_MS (40 * SECOND) /* After a change the looks stay quick for this long. */
#define REST_MS  (20 * SECOND) /* If all is well, they end this long after it. */

static uint64_t stirred_ms;
static uint64_t look_ms;
static uint64_t looked_ms;

void pulse_quicken(void)
{
    stirred_ms = now_ms();
    look_ms = u64_min(look_ms, u64_max(looked_ms + LOOK_MS, now_ms() + 1));
}

bool pulse_is_quick(void)
{
    return now_ms() < stirred_ms + QUICK_MS;
}

static bool is_all_well(void)
{
    EACH_NODE (node) {
        if (node->wal.ready_count > 0 || node->shown.count > 0 ||
            now_ms() < node->changed_ms + REST_MS) {
            return false;
        }
    }
    return manager_is_at_rest() && !check_has_debts();
}

static uint64_t choose_next_look_ms(void)
{
    const uint64_t still_ms = now_ms() - stirred_ms;

    if (is_all_well()) {
        return still_ms >= REST_MS ? NEVER : now_ms() + SECOND + 3 * still_ms;
    }
    return now_ms() + (pulse_is_quick() ? LOOK_MS : u64_min(still_ms / 4, 6 * HOUR));
}

static uint64_t run_servers(void)
{
    uint64_t next_ms = NEVER;

    EACH_NODE (node) {
        next_ms = u64_min(next_ms, u64_min(checkpoint_run(node), archiver_run(node)));
    }
    return next_ms;
}

static uint64_t run_daemons(void)
{
    uint64_t next_ms = NEVER;

    EACH_NODE (node) {
        if (node->has_daemon) {
            next_ms = u64_min(next_ms, archive_daemon_run(node));
        }
    }
    return next_ms;
}

static void look(void)
{
    looked_ms = now_ms();
    look_ms = NEVER;
    (void)run_servers();
    EACH_NODE (node) {
        if (node->has_daemon) {
            archive_daemon_look(node);
            (void)archive_daemon_run(node);
            check_silence(node);
        }
    }
    check_debts();
    check_offsite_wal();
    look_ms = u64_min(look_ms, choose_next_look_ms());
}

uint64_t pulse_run(void)
{
    uint64_t next_ms = storm_run();

    next_ms = u64_min(next_ms, writer_run());
    if (look_ms <= now_ms()) {
        look();
    }
    next_ms = u64_min(next_ms, operator_run());
    next_ms = u64_min(next_ms, planned_run());
    next_ms = u64_min(next_ms, manager_run());
    next_ms = u64_min(next_ms, run_daemons());
    next_ms = u64_min(next_ms, run_servers());
    return u64_min(next_ms, look_ms);
}
