#include "ha/events/event_msgpack.h"

#include "base/assert.h"
#include "ha/state/fields_msgpack.h"

#define FIELDS_HEAD(type)                                                 \
    FIELD_UINT("node", type, head.node), FIELD_UINT("id", type, head.id), \
        FIELD_UINT("wall", type, head.wall_ms)
#define FIELD_CAUSE(key, member) \
    FIELD_ENUM(key, struct event_change, member, FIELD_UP_TO(EVENT_CAUSES - 1), EVENT_CAUSE_UNKNOWN)

struct origin {
    uint32_t cluster;
    struct event_told_verdict told;
    uint64_t tells_since_wall_ms; /* It counts only in the file. */
};

static const struct field origin_fields[] = {
    FIELD_UINT("cluster", struct origin, cluster),
    FIELD_UINT("verdict", struct origin, told.rank),
    FIELD_UINT("verdict.level", struct origin, told.verdict.level),
    FIELD_UINT("verdict.sum", struct origin, told.verdict.sum),
    FIELD_UINT("tells", struct origin, tells_since_wall_ms),
};
static const struct field_table origin_table = FIELD_TABLE("events", origin_fields);

static const struct field change_fields[] = {
    FIELDS_HEAD(struct event_change),
    FIELD_UINT("from.epoch", struct event_change, from_epoch),
    FIELD_UINT("from.node", struct event_change, from_node),
    FIELD_TEXT("from", struct event_change, from),
    FIELD_TEXT("to", struct event_change, to),
    FIELD_UINT("start", struct event_change, start_lsn),
    FIELD_TEXT("reason", struct event_change, reason),
    FIELD_TEXT("proof", struct event_change, proof),
    FIELD_BOOL("acknowledged", struct event_change, acknowledged),
    FIELD_BOOL("restore", struct event_change, is_restore),
    FIELD_UINT("restore.timeline", struct event_change, restored_timeline),
    FIELD_ENUM("told", struct event_change, told, FIELD_UP_TO(EVENT_TOLD_LOSS), EVENT_TOLD_LOSS),
    FIELD_ENUM(
        "subscribers", struct event_change, subscribers, FIELD_UP_TO(EVENT_SUBSCRIBERS_ANSWERED),
        EVENT_SUBSCRIBERS_IN_DOUBT),
    FIELD_UINT("outage", struct event_change, outage.rank),
    FIELD_UINT("outage.since", struct event_change, outage.since_wall_ms),
    FIELD_UINT("outage.ms", struct event_change, outage.duration_ms),
    FIELD_BOOL("outage.minimum", struct event_change, outage.is_minimum),
    FIELD_UINT("outage.commit", struct event_change, outage.last_commit_wall_ms),
    FIELD_BOOL("outage.none", struct event_change, outage.kept_serving),
    FIELD_BOOL("outage.shutdown", struct event_change, outage.was_shutdown),
    FIELD_CAUSE("outage.cause", outage.cause),
    FIELD_SENTENCE("outage.detail", struct event_change, outage.detail),
    FIELD_SENTENCE("outage.obstacle", struct event_change, outage.obstacle),
    FIELD_UINT("old", struct event_change, testimony.rank),
    FIELD_CAUSE("old.cause", testimony.cause),
    FIELD_SENTENCE("old.detail", struct event_change, testimony.detail),
    FIELD_BOOL("old.fenced", struct event_change, testimony.was_fenced),
    FIELD_BOOL("old.suspended", struct event_change, testimony.was_suspended),
    FIELD_UINT("old.earlier", struct event_change, testimony.earlier_ms),
    FIELD_UINT("old.end", struct event_change, testimony.end_lsn),
    FIELD_BOOL("old.shutdown", struct event_change, testimony.was_shut_down),
    FIELD_BOOL("old.clean", struct event_change, testimony.lost_nothing),
    FIELD_BOOL("old.other", struct event_change, testimony.has_other_wal),
    FIELD_UINT("choice", struct event_change, choice.rank),
    FIELD_UINT("choice.request", struct event_change, choice.request_id),
    FIELD_ENUM(
        "choice.proof", struct event_change, choice.proof, FIELD_UP_TO(EVENT_PROOFS - 1),
        EVENT_PROOF_NONE),
    FIELD_UINT("choice.last", struct event_change, choice.last_lsn),
    FIELD_UINT("wait", struct event_change, wait.ms),
    FIELD_BOOL("wait.lasts", struct event_change, wait.lasts),
    FIELD_UINT("work", struct event_change, work.rank),
    FIELD_UINT("work.indexes", struct event_change, work.index_count),
    FIELD_TEXT("work.text", struct event_change, work.text),
};
static const struct field_table change_table = FIELD_TABLE("change", change_fields);

static const struct field candidate_fields[] = {
    FIELD_TEXT("name", struct event_candidate, name),
    FIELD_UINT("lsn", struct event_candidate, lsn),
    FIELD_UINT("lag", struct event_candidate, lag_bytes),
    FIELD_TEXT("why_not", struct event_candidate, why_not),
};
static const struct field_table candidate_table = FIELD_TABLE("candidate", candidate_fields);

static const struct field note_fields[] = {
    FIELDS_HEAD(struct event_note),
    FIELD_UINT("rank", struct event_note, rank),
    FIELD_UINT("epoch", struct event_note, epoch),
    FIELD_UINT("ms", struct event_note, duration_ms),
    FIELD_UINT("repeats", struct event_note, repeats),
    FIELD_TEXT("kind", struct event_note, kind),
    FIELD_TEXT("name", struct event_note, name),
    FIELD_TEXT("caller", struct event_note, caller),
    FIELD_SENTENCE("text", struct event_note, text),
};
static const struct field_table note_table = FIELD_TABLE("note", note_fields);

static const struct field report_fields[] = {
    FIELDS_HEAD(struct event_report),
    FIELD_BOOL("acknowledged", struct event_report, acknowledged),
    FIELD_TEXT("name", struct event_report, name),
    FIELD_TEXT("directory", struct event_report, directory),
    FIELD_UINT("timeline", struct event_report, wal.timeline),
    FIELD_UINT("from", struct event_report, wal.from_lsn),
    FIELD_UINT("to", struct event_report, wal.to_lsn),
    FIELD_UINT("transactions", struct event_report, wal.transactions),
    FIELD_TEXT("first", struct event_report, wal.first_commit),
    FIELD_TEXT("last", struct event_report, wal.last_commit),
    FIELD_BOOL("kept", struct event_report, wal.wal_kept),
};
static const struct field_table report_table = FIELD_TABLE("report", report_fields);

/* Several times what a full store has, because a newer version may keep more. */
static const struct packed_limits limits = {.depth = 8, .parts = 65536};

/* Writing. */

static void pack_change(msgpack_packer *packer, const void *record)
{
    const struct event_change *change = record;

    (void)msgpack_pack_map(packer, fields_count(&change_table, change) + 1);
    fields_pack(packer, &change_table, change);
    fields_pack_key(packer, "candidates");
    (void)msgpack_pack_array(packer, change->choice.count);
    for (uint32_t i = 0; i < change->choice.count; i++) {
        fields_pack_map(packer, &candidate_table, &change->choice.candidates[i]);
    }
}

static void pack_note(msgpack_packer *packer, const void *record)
{
    fields_pack_map(packer, &note_table, record);
}

static void pack_report(msgpack_packer *packer, const void *record)
{
    fields_pack_map(packer, &report_table, record);
}

struct list {
    const char *key;
    void (*pack)(msgpack_packer *packer, const void *record);
    void *records;
    size_t record_size;
    uint32_t count;
};

static struct event_head *head_at(const struct list *list, uint32_t place)
{
    return (void *)((char *)list->records + place * list->record_size);
}

static void pack_list(msgpack_packer *packer, const struct list *list, bool only_unsent)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < list->count; i++) {
        count += !only_unsent || head_at(list, i)->is_unsent ? 1 : 0;
    }
    fields_pack_key(packer, list->key);
    (void)msgpack_pack_array(packer, count);
    for (uint32_t i = 0; i < list->count; i++) {
        struct event_head *head = head_at(list, i);

        if (!only_unsent || head->is_unsent) {
            list->pack(packer, head);
        }
        head->is_unsent = head->is_unsent && !only_unsent;
    }
}

size_t event_encode(struct event_store *store, enum event_selection selection, uint8_t *bytes)
{
    const uint32_t open_count = selection == EVENT_FOR_FILE && store->is_open ? 1 : 0;
    const struct list lists[] = {
        {"changes", pack_change, store->changes, sizeof store->changes[0], store->change_count},
        {"notes",   pack_note,   store->notes,   sizeof store->notes[0],   store->note_count  },
        {"reports", pack_report, store->reports, sizeof store->reports[0], store->report_count},
        {"open",    pack_change, &store->open,   sizeof store->open,       open_count         },
    };
    const struct origin origin = {store->cluster, store->told_verdict, store->tells_since_wall_ms};
    struct fields_sink sink;
    msgpack_packer packer;

    fields_begin(&sink, &packer, bytes, EVENT_BYTES_MAX);
    (void)msgpack_pack_map(&packer, fields_count(&origin_table, &origin) + ARRAY_SIZE(lists));
    fields_pack(&packer, &origin_table, &origin);
    for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
        pack_list(&packer, &lists[i], selection == EVENT_UNSENT);
    }
    store->has_unsent = store->has_unsent && selection != EVENT_UNSENT;
    ASSERT(fields_end(&sink) > 0);
    return fields_end(&sink);
}

/* Reading. */

typedef enum status record_taker(
    const msgpack_object *map, struct event_store *store, struct err *err);

static enum status read_change(
    const msgpack_object *map, struct event_change *change, struct err *err)
{
    enum status status = fields_read(map, &change_table, change, err);
    const msgpack_object *list = status == STATUS_OK ? fields_find(map, "candidates") : NULL;

    if (list == NULL) {
        return status;
    }
    if (list->type != MSGPACK_OBJECT_ARRAY || list->via.array.size > CLUSTER_MEMBERS_MAX) {
        return ERR(err, INVALID, "\"candidates\" is not an array, or is too long");
    }
    change->choice.count = list->via.array.size;
    for (uint32_t i = 0; status == STATUS_OK && i < list->via.array.size; i++) {
        status = fields_read(
            &list->via.array.ptr[i], &candidate_table, &change->choice.candidates[i], err);
    }
    return status;
}

static enum status take_change(
    const msgpack_object *map, struct event_store *store, struct err *err)
{
    struct event_change change = {0};
    const enum status status = read_change(map, &change, err);

    if (status == STATUS_OK) {
        event_merge_change(store, &change, false);
    }
    return status;
}

static enum status take_open(const msgpack_object *map, struct event_store *store, struct err *err)
{
    struct event_change change = {0};
    const enum status status = read_change(map, &change, err);

    if (status == STATUS_OK) {
        store->open = change;
        store->is_open = true;
    }
    return status;
}

static enum status take_note(const msgpack_object *map, struct event_store *store, struct err *err)
{
    struct event_note note = {0};
    const enum status status = fields_read(map, &note_table, &note, err);

    if (status == STATUS_OK) {
        event_merge_note(store, &note, false);
    }
    return status;
}

static enum status take_report(
    const msgpack_object *map, struct event_store *store, struct err *err)
{
    struct event_report report = {0};
    const enum status status = fields_read(map, &report_table, &report, err);

    if (status == STATUS_OK) {
        event_merge_report(store, &report, false);
    }
    return status;
}

static enum status take_list(
    const msgpack_object *map, const char *key, record_taker *take, struct event_store *store,
    struct err *err)
{
    const msgpack_object *list = fields_find(map, key);
    enum status status = STATUS_OK;

    if (list != NULL && list->type != MSGPACK_OBJECT_ARRAY) {
        return ERR(err, INVALID, "\"%s\" is not an array", key);
    }
    for (uint32_t i = 0; list != NULL && status == STATUS_OK && i < list->via.array.size; i++) {
        status = take(&list->via.array.ptr[i], store, err);
    }
    return status;
}

static enum status take_all(
    const msgpack_object *map, bool is_file, struct event_store *store, struct err *err)
{
    struct origin origin = {0};
    enum status status = fields_read(map, &origin_table, &origin, err);

    if (status != STATUS_OK) {
        return status;
    }
    if (is_file) {
        store->cluster = origin.cluster;
        store->tells_since_wall_ms = origin.tells_since_wall_ms;
    } else if (origin.cluster == 0 || origin.cluster != store->cluster) {
        return ERR(err, REFUSED, "the events belong to another cluster");
    }
    event_merge_verdict(store, &origin.told, false);
    status = take_list(map, "reports", take_report, store, err);
    status = status != STATUS_OK ? status : take_list(map, "changes", take_change, store, err);
    status = status != STATUS_OK ? status : take_list(map, "notes", take_note, store, err);
    return status != STATUS_OK || !is_file ? status : take_list(map, "open", take_open, store, err);
}

enum status event_decode(
    const uint8_t *bytes, size_t size, bool is_file, struct event_store *store, struct err *err)
{
    msgpack_unpacked unpacked;
    enum status status = fields_unpack(bytes, size, limits, "events", &unpacked, err);

    if (status == STATUS_OK) {
        status = take_all(&unpacked.data, is_file, store, err);
    }
    msgpack_unpacked_destroy(&unpacked);
    return status;
}
