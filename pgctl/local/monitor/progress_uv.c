#include "pgctl/local/monitor/progress_uv.h"

#include <stdio.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/text.h"
#include "pgctl/local/core/wake_uv.h"
#include "pgctl/local/monitor/mute_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/priority_uv.h"
#include "pgctl/os/proc_sys.h"

static void on_settings(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct err err = {0};

    watch_note_failure(local, result->failure);
    /* For people to see: nothing else depends on it. */
    if (result->failure != SQL_FAILURE_NONE ||
        facts_pq_read_settings(&local->up.memory, result, &local->facts, &err) != STATUS_OK) {
        watch_note_trouble(
            local, "could not look for parameters that need a restart",
            result->failure != SQL_FAILURE_NONE ? result->text : err.text);
    }
    local_flush(local);
}

void watch_ask_settings(struct local *local)
{
    char query[FACTS_PQ_SETTINGS_SIZE];
    struct text text;

    /* The first answer also tells of the command line, on which synchronous commits depend. */
    if (local_is_in_haste(local) && local->up.memory.settings_wall_ms != 0) {
        return;
    }
    if (local->wanted_changed) {
        local->wanted_changed = false;
        local->up.memory.settings_wall_ms = 0;
    }
    if (!facts_pq_wants_settings(&local->up.memory) || local->up.is_locked) {
        return;
    }
    text_init(&text, query, sizeof query);
    facts_pq_settings_query(local->wanted, &text);
    (void)watch_ask(local, query, on_settings);
}

/* Replay at the start has no other voice than its process title, or the segment that it reads. */
void watch_show_replay(struct local *local)
{
    char title[PROC_TITLE_SIZE];
    char segment[PROC_SEGMENT_SIZE];
    const pid_t startup =
        local->facts.run == PG_RUN_STARTING ? children_find(local, "startup", title) : 0;
    const char *what;

    if (startup == 0) {
        return;
    }
    if (mute_has_no_titles(local) && proc_find_open_wal(startup, segment)) {
        (void)snprintf(title, sizeof title, "startup recovering %s", segment);
    } else if (mute_has_no_titles(local) && text_starts_with(local->facts.progress, "startup")) {
        return; /* As a title would, it names the last segment while it waits for more. */
    }
    what = strstr(title, "startup");
    if (what != NULL && !text_equal(what, local->facts.progress)) {
        text_copy_cut(local->facts.progress, sizeof local->facts.progress, what);
        local->facts.progress_ms = clock_boot_ms();
        local_flush(local);
    }
}
