/*
 * The engine of this node, and in which file each thing around it is.
 */
#include <stdlib.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "daemon/daemon_impl_uv.h"
#include "daemon/formation_uv.h"
#include "daemon/memory_sys.h"

#define SNAPSHOT_ENTRIES 256

static void on_ended(void *owner, enum engine_end end)
{
    struct daemon *daemon = owner;

    if (end == ENGINE_LOST_MEMORY) {
        log_error(
            "the Raft store is missing entries that this node acknowledged, or cannot be used to "
            "continue (see the previous line): it is emptied, and this node rejoins as a learner");
    } else if (end == ENGINE_REJOINS) {
        log_info(
            "this node empties its Raft store, and joins the cluster that continued without it");
    }
    daemon->start_over = end == ENGINE_LOST_MEMORY || end == ENGINE_REJOINS;
    daemon_stop(daemon, end == ENGINE_GAVE_UP ? 1 : 0);
}

static void on_reply(void *owner, const struct ha_reply *reply)
{
    move_replied(owner, reply);
    http_reply(owner, reply);
}

static const struct engine_ops ops = {
    .send = peers_send,
    .raft_stepped = peers_raft_stepped,
    .configure = settings_configure,
    .renew = postgres_renew,
    .order = postgres_order,
    .start = postgres_act,
    .watch_closely = postgres_watch_closely,
    .mark_forked = postgres_mark_forked,
    .note_wal_loss = postgres_note_wal_loss,
    .set_slots = postgres_set_slots,
    .set_sync = postgres_set_sync,
    .call_back = postgres_call_back,
    .reply = on_reply,
    .note = notes_engine,
    .raft_note = notes_raft,
    .ha_note = notes_ha,
    .ended = on_ended,
};

struct engine_time daemon_time(void)
{
    return (struct engine_time){.now_ms = clock_boot_ms(), .wall_ms = clock_wall_ms()};
}

void daemon_feed(struct daemon *daemon, struct ha_event event)
{
    engine_feed(daemon->engine, daemon_time(), event);
}

enum status daemon_open_engine(struct daemon *daemon, struct err *err)
{
    struct raft_settings raft;
    struct ha_settings ha;
    struct store_image *image = NULL;
    enum status status = store_open(daemon, &image, err);

    if (status == STATUS_OK) {
        status = settings_take_first(daemon, &image->loaded, err);
    }
    if (status == STATUS_OK) {
        status = formation_open(daemon, &image->loaded, err);
    }
    if (status == STATUS_OK) {
        void *memory = malloc(engine_size());

        ASSERT(memory != NULL);
        memory_keep_sparse(memory, engine_size());
        settings_raft(daemon, &raft);
        settings_ha(daemon, &ha);
        ha.was_alone = alone_was_lately(daemon);
        schedule_load(daemon, &ha.schedule);
        cluster_member_claims(&ha.member, raft.claims);
        daemon->engine = engine_init(
            memory,
            &(struct engine_settings){
                .raft = &raft,
                .loaded = &image->loaded,
                .ha = &ha,
                .store = store_uv_store(daemon->store),
                .ops = &ops,
                .owner = daemon,
                .snapshot_entries = SNAPSHOT_ENTRIES,
            },
            daemon_time());
    }
    store_image_destroy(image);
    return status;
}
