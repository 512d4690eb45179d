/*
 * Readers of WAL that are not members: subscribers, pg_receivewal, the standbys of other clusters.
 *
 * A fast stop waits until each reader has confirmed all WAL, and nobody can write meanwhile. A
 * reader that does not confirm would hold it up for wal_sender_timeout, or for ever if it keeps
 * answering. So these readers get a moment, and then their WAL senders are ended. They lose nothing
 * by that, because their slots stay where they have confirmed.
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "pgctl/local/action/stop_uv.h"
#include "pgctl/local/core/state_uv.h"
#include "pgctl/local/core/step_uv.h"
#include "pgctl/local/service/children_uv.h"
#include "pgctl/local/service/connect_uv.h"
#include "pgctl/local/service/sessions_uv.h"
#include "pgctl/local/slots/slots_uv.h"
#include "pgctl/os/proc_sys.h"

/* The stop looks five times a second, and a sender with full buffers needs two signals. So no
 * reader holds it up for two seconds. */
#define READERS_MS 1200

#define ANSWER_MS 200 /* The answer normally takes a millisecond. */

/* A logical WAL sender has a database. Any other one may be a member's. */
static const char ask_senders[] =
    "SELECT pid, application_name, (SELECT pg_catalog.min(slot_name::pg_catalog.text)"
    " FROM pg_catalog.pg_get_replication_slots() WHERE active_pid OPERATOR(pg_catalog.=) pid)"
    " FROM pg_catalog.pg_stat_get_activity(NULL)"
    " WHERE backend_type OPERATOR(pg_catalog.=) 'walsender' AND datid IS NULL";

/* The site that people promote after a demotion is not a member, but it must get all WAL too. */
static bool must_get_all(const struct local *local, const char *name, const char *slot)
{
    char usual[PG_NAME_SIZE];

    if (!local->slots_known ||
        (local->dynamic.standby_cluster.active && local->facts.writable_start)) {
        return true;
    }
    pg_slot_name(name != NULL ? name : "", usual, sizeof usual);
    return slots_find(local, usual) != NULL || (slot != NULL && slots_find(local, slot) != NULL);
}

static void on_senders(void *owner, const struct sql_result *result)
{
    struct local *local = owner;
    struct stop *stop = local->stop;

    if (result->failure != SQL_FAILURE_NONE || !local->busy ||
        local->action.kind != PG_ACTION_STOP) {
        return;
    }
    stop->sender_count = 0;
    for (uint32_t row = 0; row < result->row_count; row++) {
        if (!must_get_all(local, sql_cell(result, row, 1), sql_cell(result, row, 2))) {
            continue;
        }
        if (stop->sender_count == PG_REPLICAS_MAX) {
            return; /* Then we go by the titles. */
        }
        stop->senders[stop->sender_count++] = (pid_t)strtol(sql_cell(result, row, 0), NULL, 10);
    }
    stop->knows_senders = true;
    step_poll_now(local);
}

bool readers_ask(struct local *local)
{
    local->step_ms = clock_boot_ms();
    return watch_is_up(local) && watch_ask(local, ask_senders, on_senders);
}

bool readers_await_answer(const struct local *local)
{
    return !local->stop->knows_senders && watch_is_up(local) &&
           time_since(clock_boot_ms(), local->step_ms) < ANSWER_MS;
}

/* A physical WAL sender shows "streaming" and its position, and a logical one keeps showing the
 * command with which it began. */
static bool is_of_reader(const struct stop *stop, pid_t pid, const char *title)
{
    if (!stop->knows_senders) {
        return text_ends_with(title, ") START_REPLICATION");
    }
    for (uint32_t i = 0; i < stop->sender_count; i++) {
        if (stop->senders[i] == pid) {
            return false;
        }
    }
    return true;
}

static void end_reader(void *context, pid_t pid, const char *title)
{
    const struct stop *stop = context;

    if (is_of_reader(stop, pid, title) && proc_signal(pid, SIGTERM) && !stop->has_ended_readers) {
        log_warning(
            "a replication client that is not a member is delaying the stop; terminating its WAL "
            "sender, pid=%ld: %s",
            (long)pid, title);
    }
}

void readers_end(struct local *local)
{
    struct stop *stop = local->stop;

    if (stop->mode == GUARD_STOP_FAST && (stop->knows_senders || !sessions_have_no_titles(local)) &&
        time_since(clock_boot_ms(), stop->asked_ms) >= READERS_MS) {
        children_each(local, "walsender", end_reader, stop);
        stop->has_ended_readers = true;
    }
}
