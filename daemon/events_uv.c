#include "daemon/events_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/act.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/path.h"
#include "base/time.h"
#include "daemon/daemon_impl_uv.h"
#include "daemon/on_event_uv.h"
#include "ha/events/event_msgpack.h"
#include "ha/events/recorder.h"

#define FILE_MODE 0600

#define TEND_EVERY_MS 100
#define SAVE_AFTER_MS 1000  /* A change of primary has most often ended by then. */
#define SAVE_AGAIN_MS 30000 /* After a failure. */
#define GREET_MS      500   /* A new connection first carries the lease and the log. */

/* A member that has all events of this node. */
struct listener {
    uint64_t node;
    uint64_t incarnation;
    uint64_t up_ms; /* Since when it waits for them; 0: it has them. */
};

struct events {
    struct daemon *daemon;
    char path[sizeof((struct daemon *)NULL)->data_dir + sizeof EVENT_FILE_NAME];
    uint64_t tended_ms;
    uint64_t save_ms; /* When the file is written next; 0: it need not be. */
    bool has_failed;  /* The log says that it cannot be written. */
    struct listener listeners[RAFT_MEMBERS_MAX];

    uv_work_t work;
    uint8_t *bytes; /* Not NULL: the worker thread has these and the two fields below. */
    size_t size;
    struct err err;

    struct teller teller;
    struct recorder recorder;
};

static uint8_t *encode(struct events *events, enum event_selection selection, size_t *size)
{
    uint8_t *bytes = malloc(EVENT_BYTES_MAX);

    ASSERT(bytes != NULL);
    *size = event_encode(&events->recorder.store, selection, bytes);
    return bytes;
}

/* --- The file. --- */

static void load(struct events *events)
{
    char *bytes = NULL;
    size_t size = 0;
    struct err err;
    enum status status = file_read_alloc(events->path, EVENT_FILE_BYTES_MAX, &bytes, &size, &err);

    if (status == STATUS_OK) {
        status = event_decode((const uint8_t *)bytes, size, true, &events->recorder.store, &err);
    }
    free(bytes);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        log_warning(
            "could not read the events in \"%s\"; the other nodes will send theirs: %s",
            events->path, err.text);
    }
    events->recorder.store.is_unsaved = false;
}

static void work_write(uv_work_t *work)
{
    struct events *events = container_of(work, struct events, work);

    events->err.status =
        file_replace(events->path, events->bytes, events->size, FILE_MODE, &events->err);
}

static void on_written(uv_work_t *work, int status)
{
    struct events *events = container_of(work, struct events, work);
    const bool has_failed = events->err.status != STATUS_OK;

    ASSERT(status == 0); /* It is never cancelled. */
    free(events->bytes);
    events->bytes = NULL;
    if (has_failed && !events->has_failed) {
        log_warning("could not save the events, will retry: %s", events->err.text);
    }
    if (has_failed) {
        events->recorder.store.is_unsaved = true;
        events->save_ms = clock_boot_ms() + SAVE_AGAIN_MS;
    }
    events->has_failed = has_failed;
}

static void prepare_file(struct events *events)
{
    events->save_ms = 0;
    events->recorder.store.is_unsaved = false;
    events->bytes = encode(events, EVENT_FOR_FILE, &events->size);
}

static void save(struct events *events, uint64_t now_ms)
{
    const struct cluster *cluster = ha_cluster(engine_ha(events->daemon->engine));
    int rc;

    if (!events->recorder.store.is_unsaved || events->bytes != NULL) {
        return;
    }
    if (events->save_ms == 0) {
        events->save_ms = now_ms + SAVE_AFTER_MS;
    }
    /* A promotion needs the disk more, unless it takes long. */
    if (now_ms >= events->save_ms + (cluster->phase == CLUSTER_GRANTED ? SAVE_AFTER_MS : 0)) {
        prepare_file(events);
        rc = uv_queue_work(&events->daemon->loop, &events->work, work_write, on_written);
        ASSERT(rc == 0); /* It refuses only a missing work function. */
    }
}

/* --- The other nodes. --- */

/* A node with a new store has none of the events. And it takes them only when it knows its cluster,
 * which it does when the member table has it. */
static void greet(struct events *events, uint64_t now_ms)
{
    const struct daemon *daemon = events->daemon;
    const struct raft_config *config = raft_config(engine_raft(daemon->engine));
    const struct cluster *cluster = ha_cluster(engine_ha(daemon->engine));

    for (uint32_t i = 0; i < config->count; i++) {
        const struct raft_member *member = &config->members[i];
        const struct cluster_member *known = cluster_find(cluster, member->id);
        struct listener *listener = &events->listeners[i];
        uint8_t *bytes;
        size_t size;

        if (listener->node != member->id || listener->incarnation != member->incarnation) {
            *listener = (struct listener){member->id, member->incarnation, now_ms};
        }
        if (!time_has_lasted(listener->up_ms, GREET_MS, now_ms) || known == NULL ||
            !mesh_reaches(daemon->mesh, member->id, member->incarnation)) {
            continue;
        }
        bytes = encode(events, EVENT_ALL, &size);
        listener->up_ms =
            mesh_send(daemon->mesh, member->id, FRAME_CHANNEL_EVENTS, bytes, (uint32_t)size)
                ? 0
                : now_ms;
        free(bytes);
    }
}

static void send_news(struct events *events, uint64_t now_ms)
{
    size_t size;
    uint8_t *bytes = encode(events, EVENT_UNSENT, &size);

    for (uint32_t i = 0; i < raft_config(engine_raft(events->daemon->engine))->count; i++) {
        struct listener *listener = &events->listeners[i];

        if (listener->up_ms == 0 && listener->node != 0 &&
            !mesh_send(
                events->daemon->mesh, listener->node, FRAME_CHANNEL_EVENTS, bytes,
                (uint32_t)size)) {
            listener->up_ms = now_ms;
        }
    }
    free(bytes);
}

void events_peer_up(struct daemon *daemon, uint64_t node)
{
    for (uint32_t i = 0; daemon->events != NULL && i < RAFT_MEMBERS_MAX; i++) {
        if (daemon->events->listeners[i].node == node) {
            daemon->events->listeners[i].up_ms = clock_boot_ms();
        }
    }
}

void events_peer_down(struct daemon *daemon, uint64_t node, const struct err *why)
{
    if (daemon->events != NULL && text_ends_with(why->text, uv_strerror(UV_ECONNREFUSED))) {
        recorder_refused(&daemon->events->recorder, engine_ha(daemon->engine), node);
    }
}

void events_received(struct daemon *daemon, uint64_t from, const uint8_t *bytes, uint32_t size)
{
    struct err err;
    enum status status;

    if (daemon->events == NULL) {
        return;
    }
    status = event_decode(bytes, size, false, &daemon->events->recorder.store, &err);
    if (status != STATUS_OK) {
        log_write(
            status == STATUS_REFUSED ? LOG_DEBUG : LOG_WARNING,
            "events of peer %016llx are ignored: %s", (unsigned long long)from, err.text);
    }
}

/* --- What happens here. --- */

static void offer_reports(struct events *events)
{
    const struct daemon *daemon = events->daemon;
    uint32_t count = 0;
    const struct pg_lost_wal *reports =
        daemon->local == NULL ? NULL : local_lost(daemon->local, &count);

    for (uint32_t i = 0; i < count; i++) {
        char directory[sizeof daemon->data_dir + PG_NAME_SIZE + 8];

        path_print(
            directory, sizeof directory, "%s%s/%s",
            reports[i].is_spare ? daemon->data_dir : daemon->conf.conf.postgresql.data_dir,
            reports[i].is_spare ? "/lost" : ".lost", reports[i].name);
        recorder_report(&events->recorder, engine_ha(daemon->engine), &reports[i], directory);
    }
}

void events_look(struct daemon *daemon)
{
    struct events *events = daemon->events;
    const uint64_t now_ms = clock_boot_ms();

    if (events == NULL) {
        return;
    }
    /* This half of the id stays when a node goes on alone. */
    event_set_cluster(
        &events->recorder.store, (uint32_t)(raft_cluster_id(engine_raft(daemon->engine)) >> 32));
    recorder_look(&events->recorder, engine_ha(daemon->engine));
    if (time_since(now_ms, events->tended_ms) >= TEND_EVERY_MS) {
        events->tended_ms = now_ms;
        offer_reports(events);
        teller_look(&events->teller);
        greet(events, now_ms);
        save(events, now_ms);
    }
    if (events->recorder.store.has_unsent) {
        send_news(events, now_ms);
    }
}

void events_noted(struct daemon *daemon, const struct ha_note *note)
{
    if (daemon->events != NULL) {
        recorder_noted(&daemon->events->recorder, engine_ha(daemon->engine), note);
    }
}

void events_replied(struct daemon *daemon, const struct ha_reply *reply)
{
    if (daemon->events != NULL) {
        recorder_replied(&daemon->events->recorder, engine_ha(daemon->engine), reply);
    }
}

void events_done(struct daemon *daemon, const struct pg_action_done *done)
{
    if (daemon->events != NULL) {
        recorder_done(&daemon->events->recorder, engine_ha(daemon->engine), done);
    }
}

static void on_act(void *owner, const char *kind, uint64_t epoch, const char *message)
{
    struct events *events = owner;
    const struct ha *ha = engine_ha(events->daemon->engine);

    if (event_is_crash(kind)) {
        recorder_crash(&events->recorder, ha, kind, epoch, message);
    } else {
        (void)recorder_act(&events->recorder, ha, kind, message, 0);
    }
}

struct event_store *events_store(const struct daemon *daemon)
{
    return daemon->events == NULL ? NULL : &daemon->events->recorder.store;
}

void events_open(struct daemon *daemon)
{
    struct events *events = calloc(1, sizeof *events);

    ASSERT(events != NULL);
    events->daemon = daemon;
    path_print(events->path, sizeof events->path, "%s/" EVENT_FILE_NAME, daemon->data_dir);
    events->teller = (struct teller){.daemon = daemon, .store = &events->recorder.store};
    load(events);
    act_set_sink(on_act, events);
    daemon->events = events;
}

void events_close(struct daemon *daemon)
{
    if (daemon->events != NULL) {
        teller_close(&daemon->events->teller);
        recorder_end(&daemon->events->recorder, engine_ha(daemon->engine));
        send_news(daemon->events, clock_boot_ms());
    }
}

void events_release(struct daemon *daemon)
{
    struct events *events = daemon->events;

    act_set_sink(NULL, NULL);
    if (events != NULL && events->recorder.store.is_unsaved) {
        prepare_file(events);
        work_write(&events->work);
        on_written(&events->work, 0);
    }
    free(events);
    daemon->events = NULL;
}
