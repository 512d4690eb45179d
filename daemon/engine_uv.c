/*
 * The engine of this node, and in which file each thing around it is.
 */
#include <stdlib.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/text.h"
#include "base/time.h"
#include "conf/history_file.h"
#include "daemon/daemon_impl_uv.h"
#include "daemon/memory_sys.h"
#include "pgctl/datadir/files_sys.h"

#define SNAPSHOT_ENTRIES 256

static void on_ended(void *owner, enum engine_end end)
{
    struct daemon *daemon = owner;

    if (end == ENGINE_LOST_MEMORY) {
        log_error(
            "the raft store shows less than this node has acknowledged, or leads nowhere (the line "
            "before says why): it is emptied, and this node joins again as a learner");
    } else if (end == ENGINE_REJOINS) {
        log_info("this node empties its Raft store, and joins the cluster that has gone on");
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

#define PARTNERS_AWAITED_MS 60000

static bool store_has(const struct daemon *daemon, const char *name)
{
    char path[sizeof daemon->data_dir + 32];

    text_print(path, sizeof path, "%s/%s", daemon->data_dir, name);
    return file_exists(path);
}

/* If the data have served in a cluster, a silent partner may still have its store. Without the key
 * that wait ends, because the partner may be lost for good. `remove` and `upgrade` empty the stores
 * on purpose, and each leaves a file. */
static void limit_forming(struct daemon *daemon)
{
    const struct conf *conf = &daemon->conf.conf;
    const struct pg_record record =
        conf->witness ? (struct pg_record){0} : files_peek_record(conf->postgresql.data_dir);

    daemon->joins_only = record.left_behind;
    if (store_has(daemon, "data.mdb.removed") || store_has(daemon, HISTORY_FILE_NAME)) {
        return;
    }
    if (conf->raft.wait_for_partners) {
        daemon->seeds_awaited_until_ms = TIME_NEVER;
    } else if (record.marker_epoch != 0) {
        daemon->seeds_awaited_until_ms = clock_boot_ms() + PARTNERS_AWAITED_MS;
    }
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
        void *memory = malloc(engine_size());

        ASSERT(memory != NULL);
        memory_keep_sparse(memory, engine_size());
        limit_forming(daemon);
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
