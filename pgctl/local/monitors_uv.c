
#include "pgctl/local/monitors_uv.h"

#include "base/clock_sys.h"
#include "base/time.h"
#include "pgctl/local/action/clone_uv.h"
#include "pgctl/local/action/lost_uv.h"
#include "pgctl/local/action/promote_uv.h"
#include "pgctl/local/archive/runner_uv.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/backup/backup_uv.h"
#include "pgctl/local/monitor/backup/push_path_uv.h"
#include "pgctl/local/monitor/backup/restore_uv.h"
#include "pgctl/local/monitor/drift/alter_system_uv.h"
#include "pgctl/local/monitor/drift/bans_uv.h"
#include "pgctl/local/monitor/drift/edits_uv.h"
#include "pgctl/local/monitor/drift/extensions_uv.h"
#include "pgctl/local/monitor/drift/inheritance_uv.h"
#include "pgctl/local/monitor/drift/locales_uv.h"
#include "pgctl/local/monitor/drift/members_uv.h"
#include "pgctl/local/monitor/drift/minor_update_uv.h"
#include "pgctl/local/monitor/drift/patroni_dynamic_uv.h"
#include "pgctl/local/monitor/drift/signal_files_uv.h"
#include "pgctl/local/monitor/drift/sort_order_uv.h"
#include "pgctl/local/monitor/health/clients_uv.h"
#include "pgctl/local/monitor/health/crash_uv.h"
#include "pgctl/local/monitor/health/databases_uv.h"
#include "pgctl/local/monitor/health/effects_uv.h"
#include "pgctl/local/monitor/health/held_uv.h"
#include "pgctl/local/monitor/health/keep_out_uv.h"
#include "pgctl/local/monitor/health/libraries_uv.h"
#include "pgctl/local/monitor/health/probe_uv.h"
#include "pgctl/local/monitor/health/slot_space_uv.h"
#include "pgctl/local/monitor/health/start_progress_uv.h"
#include "pgctl/local/monitor/health/tablespaces_uv.h"
#include "pgctl/local/monitor/integrity/file_copy_uv.h"
#include "pgctl/local/monitor/integrity/high_water_uv.h"
#include "pgctl/local/monitor/integrity/resent_wal_uv.h"
#include "pgctl/local/monitor/integrity/segment_end_uv.h"
#include "pgctl/local/monitor/integrity/wrong_rows_uv.h"
#include "pgctl/local/monitor/replication/checkpoint_uv.h"
#include "pgctl/local/monitor/replication/missing_uv.h"
#include "pgctl/local/monitor/replication/new_segment_uv.h"
#include "pgctl/local/monitor/replication/pause_uv.h"
#include "pgctl/local/monitor/replication/receiver_uv.h"
#include "pgctl/local/monitor/replication/replay_uv.h"
#include "pgctl/local/monitor/replication/subscriptions_uv.h"
#include "pgctl/local/monitor/replication/sync_uv.h"
#include "pgctl/local/monitor/replication/unconfirmed_uv.h"
#include "pgctl/local/monitor/replication/wal_start_uv.h"
#include "pgctl/local/scan/look_uv.h"
#include "pgctl/local/scan/measure_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/passwords_uv.h"
#include "pgctl/local/service/priority_uv.h"
#include "pgctl/local/service/sessions_uv.h"
#include "pgctl/local/slots/logical_uv.h"
#include "pgctl/local/slots/replica_slots_uv.h"
#include "pgctl/local/slots/slot_record_uv.h"
#include "pgctl/local/slots/slots_uv.h"
#include "pgctl/local/watch_uv.h"

#define LOCALES_MS 30000

/* States in which a monitor may have to wait. */
enum {
    BUSY = 1,     /* An action runs. */
    IN_HASTE = 2, /* The primary changes, and what only informs people waits. */
    LOCKED = 4,   /* Queries that read the catalogue would hang. */
};

struct monitor {
    enum monitor_moment moment; /* After the status, unless the row says otherwise. */
    unsigned waits;
    uint64_t every_ms; /* 0: each time. A monitor whose pace depends on what it finds keeps it. */
    local_step *run;
    local_step *forget; /* NULL: it knows nothing that ends with the server. */
};

static void watch_archive(struct local *local)
{
    archive_on_status(local, backup_is_beginning(local));
}

/* clang-format off */
static const struct monitor table[] = {
    {.run = clone_watch},
    {.run = watch_keep_signals},
    {.run = lost_watch, .waits = IN_HASTE | BUSY},
    {.run = high_water_watch},
    {.run = wal_start_watch},
    {.run = resent_wal_watch},
    {.run = segment_end_watch, .forget = segment_end_forget},
    {.run = doubt_watch, .waits = IN_HASTE | BUSY},
    {.run = doubt_watch_databases, .waits = IN_HASTE | BUSY | LOCKED, .every_ms = DOUBT_EVERY_MS},
    {.run = watch_ask_settings},
    {.run = pause_watch, .forget = pause_forget},
    {.run = sessions_watch, .forget = sessions_forget, .waits = IN_HASTE | LOCKED},
    {.run = held_watch, .forget = held_forget},
    {.run = replay_watch, .forget = replay_forget},
    {.run = keep_out_watch, .waits = BUSY},
    {.run = missing_watch, .forget = missing_forget},
    {.run = edits_watch, .forget = edits_forget},
    {.run = watch_archive, .forget = archive_on_server_gone},
    {.run = restore_watch, .forget = restore_forget},
    {.run = backup_watch, .forget = backup_forget, .waits = IN_HASTE | BUSY | LOCKED},
    {.run = push_path_watch, .forget = push_path_forget, .waits = IN_HASTE | BUSY | LOCKED},
    {.run = libraries_watch, .forget = libraries_forget, .waits = IN_HASTE | BUSY},
    {.run = clients_watch, .forget = clients_forget, .waits = IN_HASTE | BUSY | LOCKED},
    {.run = bans_watch, .forget = bans_forget}, /* Its last look needs what the next forgets. */
    {.run = by_hand_watch, .forget = by_hand_forget, .waits = IN_HASTE | BUSY | LOCKED,
     .every_ms = BY_HAND_EVERY_MS},
    {.run = inheritance_watch, .forget = inheritance_forget, .waits = BUSY | LOCKED},
    {.run = installed_watch, .forget = installed_forget, .waits = IN_HASTE | BUSY | LOCKED,
     .every_ms = INSTALLED_EVERY_MS},
    {.run = locales_watch, .forget = locales_forget, .waits = IN_HASTE | BUSY | LOCKED,
     .every_ms = LOCALES_MS},
    {.run = databases_watch, .forget = databases_forget, .waits = IN_HASTE | BUSY | LOCKED,
     .every_ms = DATABASES_EVERY_MS},
    {.run = extensions_watch, .forget = extensions_forget, .waits = IN_HASTE | BUSY | LOCKED},
    {.run = sort_order_watch, .forget = sort_order_forget, .waits = IN_HASTE | BUSY | LOCKED},
    {.run = tablespaces_watch, .forget = tablespaces_forget, .waits = IN_HASTE | BUSY | LOCKED},
    {.run = slot_space_watch, .forget = slot_space_forget, .waits = IN_HASTE | BUSY | LOCKED},
    {.run = checkpoint_after_promotion},
    {.run = checkpoint_watch, .forget = checkpoint_forget},
    {.run = promote_archive_skipped, .waits = IN_HASTE | BUSY},
    {.run = slot_record_watch, .forget = slot_record_forget, .waits = IN_HASTE | BUSY | LOCKED},
    {.run = slots_tend, .forget = replica_slots_forget},
    {.run = logical_tend, .forget = logical_forget},
    {.run = sync_watch},
    {.run = sync_tend, .forget = sync_forget},
    {.run = unconfirmed_watch},
    {.run = subscriptions_watch, .forget = subscriptions_forget, .waits = IN_HASTE | BUSY | LOCKED},
    {.run = receiver_watch, .waits = BUSY},
    {.run = dynamic_copy_watch, .forget = dynamic_copy_forget, .waits = IN_HASTE | BUSY,
     .every_ms = LOCAL_TICK_MS},

    {.moment = MONITOR_EACH_TICK, .run = children_tick, .forget = children_forget},
    {.moment = MONITOR_EACH_TICK, .run = watch_show_replay},
    {.moment = MONITOR_EACH_TICK, .run = missing_watch_start},
    {.moment = MONITOR_EACH_TICK, .run = passwords_tick, .forget = passwords_forget,
     .every_ms = LOCAL_TICK_MS},
    {.moment = MONITOR_EACH_TICK, .run = file_copy_tick, .every_ms = LOCAL_TICK_MS},
    {.moment = MONITOR_EACH_TICK, .run = members_tick, .forget = members_forget, .waits = BUSY},
    {.moment = MONITOR_EACH_TICK, .run = probe_tick, .forget = probe_forget},
    {.moment = MONITOR_EACH_TICK, .run = restore_tick},
    {.moment = MONITOR_EACH_TICK, .run = new_segment_tick, .waits = IN_HASTE | BUSY},
    {.moment = MONITOR_EACH_TICK, .run = crash_tick, .every_ms = CRASH_EVERY_MS},
    {.moment = MONITOR_EACH_TICK, .run = watch_look_again, .waits = BUSY},
    {.moment = MONITOR_EACH_TICK, .run = replay_end_logins},
    {.moment = MONITOR_EACH_TICK, .run = replay_end_clients},
    {.moment = MONITOR_EACH_TICK, .run = held_watch_standby},
    {.moment = MONITOR_EACH_TICK, .run = held_watch_primary},
    {.moment = MONITOR_EACH_TICK, .run = sessions_tick},
    {.moment = MONITOR_EACH_TICK, .run = effects_tick, .forget = effects_forget},
};

/* All ways up through the layers. */
static const struct {
    enum local_news news;
    local_step *hear;
} listeners[] = {
    {NEWS_ACTION_ENDED,   clone_note_end},
    {NEWS_ACTION_ENDED,   watch_look},
    {NEWS_SERVER_CHANGED, watch_judge_again},
    {NEWS_WAL_END_WANTED, measure_start},
    {NEWS_LOOK_WANTED,    watch_look},
    {NEWS_LOOK_DONE,      clone_note_look},
    {NEWS_COPIES_AWAITED, replay_hurry},
    {NEWS_DISK_FULL,      held_free_disk},
};
/* clang-format on */

struct monitors {
    uint64_t ran_ms[ARRAY_SIZE(table)]; /* 0: not yet with this server. */
};
LOCAL_STATE(monitors);

static bool must_wait(const struct local *local, unsigned waits)
{
    return ((waits & BUSY) != 0 && local->busy) || ((waits & LOCKED) != 0 && local->up.is_locked) ||
           ((waits & IN_HASTE) != 0 && local_is_in_haste(local));
}

static bool takes_turn(uint64_t *ran_ms, uint64_t every_ms)
{
    if (every_ms == 0) {
        return true;
    }
    if (*ran_ms != 0 && time_since(clock_boot_ms(), *ran_ms) < every_ms) {
        return false;
    }
    *ran_ms = clock_boot_ms();
    return true;
}

void monitors_run(struct local *local, enum monitor_moment moment)
{
    for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
        if (table[i].moment == moment && !must_wait(local, table[i].waits) &&
            takes_turn(&local->monitors->ran_ms[i], table[i].every_ms)) {
            table[i].run(local);
        }
    }
}

void monitors_hear(struct local *local, enum local_news news)
{
    for (size_t i = 0; i < ARRAY_SIZE(listeners); i++) {
        if (listeners[i].news == news) {
            listeners[i].hear(local);
        }
    }
}

void monitors_forget(struct local *local)
{
    for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
        local->monitors->ran_ms[i] = 0;
        if (table[i].forget != NULL) {
            table[i].forget(local);
        }
    }
}
