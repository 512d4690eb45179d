#include "ha/state/command_msgpack.h"

#include <string.h>

#include "base/assert.h"
#include "base/sparse.h"
#include "ha/state/fields_msgpack.h"

static const struct field command_fields[] = {
    FIELD_ENUM("kind", struct command, kind, FIELD_UP_TO(COMMAND_KINDS - 1), COMMAND_NONE),
    FIELD_UINT("epoch", struct command, epoch),
    FIELD_UINT("node", struct command, node),
    FIELD_UINT("from", struct command, from),
    FIELD_UINT("dir", struct command, data_dir_id),
    FIELD_UINT("parent", struct command, parent),
    FIELDS_POSITION("", struct command, position),
    FIELD_BOOL("fenced", struct command, fenced),
    FIELD_BOOL("proven", struct command, proven),
    FIELD_BOOL("promotes", struct command, promotes),
    FIELD_BOOL("torn", struct command, torn),
    FIELD_BOOL("unpaused", struct command, unpaused),
    FIELD_BOOL("standby", struct command, standby),
    FIELD_UINT("system", struct command, system_identifier),
    FIELD_UINT("wall", struct command, wall_ms),
    FIELD_UINT("ttl", struct command, ttl_ms),
    FIELD_UINT("pause", struct command, pause),
    FIELD_TEXT("reason", struct command, reason),
    FIELD_TEXT("proof", struct command, proof),
    FIELD_ENUM("cover", struct command, cover, FIELD_UP_TO(CLUSTER_COVER_ALL), CLUSTER_COVER_NONE),
    FIELDS_MEMBER("member.", struct command, member),
    FIELDS_REQUEST("request.", struct command, request),
    FIELDS_OUTCOME("outcome.", struct command, outcome),
    FIELD_UINT("id", struct command, id),
    FIELD_UINT("version", struct command, config_version),
    FIELD_UINT("sync.version", struct command, sync_version),
};
static const struct field_table command_table = FIELD_TABLE("command", command_fields);

static const struct field cluster_fields[] = {
    FIELD_UINT("system", struct cluster, system_identifier),
    FIELD_UINT("init", struct cluster, init_node),
    FIELD_UINT("epoch", struct cluster, epoch),
    FIELD_ENUM("phase", struct cluster, phase, FIELD_UP_TO(CLUSTER_SERVING), FIELD_NEEDED),
    FIELD_TEXT("revoked", struct cluster, revoke_reason),
    FIELD_UINT("ttl", struct cluster, ttl_ms),
    FIELD_UINT("ttl.other", struct cluster, ttl_other_ms),
    FIELD_UINT("ttl.index", struct cluster, ttl_index),
    FIELD_UINT("pause", struct cluster, pause_index),
    FIELDS_REQUEST("request.", struct cluster, request),
    FIELD_UINT("outcome.next", struct cluster, outcome_next),
    FIELD_UINT("version", struct cluster, config_version),
    FIELD_UINT("over", struct cluster, over_epoch),
    FIELD_UINT("era", struct cluster, era_epoch),
    FIELD_UINT("flushed", struct cluster, flushed_lsn),
    FIELD_UINT("shutdown", struct cluster, shutdown_epoch),
    FIELD_BOOL("era.kept", struct cluster, era_has_kept),
    FIELD_BOOL("removed", struct cluster, has_removed_member),
    FIELD_UINT("sync.version", struct cluster, sync_version),
};
static const struct field_table cluster_table = FIELD_TABLE("cluster state", cluster_fields);

static const struct field grant_fields[] = {
    FIELD_UINT("epoch", struct cluster_grant, epoch),
    FIELD_UINT("node", struct cluster_grant, node),
    FIELD_UINT("dir", struct cluster_grant, data_dir_id),
    FIELD_UINT("term", struct cluster_grant, grant_term),
    FIELD_UINT("index", struct cluster_grant, grant_index),
    FIELD_UINT("parent", struct cluster_grant, parent),
    FIELDS_POSITION("start.", struct cluster_grant, start),
    FIELD_BOOL("fenced", struct cluster_grant, fenced),
    FIELD_BOOL("proven", struct cluster_grant, proven),
    FIELD_BOOL("promotes", struct cluster_grant, promotes),
    FIELD_BOOL("torn", struct cluster_grant, torn),
    FIELD_BOOL("standby", struct cluster_grant, standby),
    FIELD_BOOL("served", struct cluster_grant, served),
    FIELD_BOOL("alone", struct cluster_grant, ended_alone),
    FIELDS_POSITION("served.", struct cluster_grant, served_at),
    FIELD_UINT("wall", struct cluster_grant, wall_ms),
    FIELD_TEXT("name", struct cluster_grant, name),
    FIELD_TEXT("reason", struct cluster_grant, reason),
    FIELD_TEXT("proof", struct cluster_grant, proof),
    FIELD_ENUM(
        "cover", struct cluster_grant, cover, FIELD_UP_TO(CLUSTER_COVER_ALL), CLUSTER_COVER_NONE),
};
static const struct field_table grant_table = FIELD_TABLE("grant", grant_fields);

static const struct field recovery_fields[] = {
    FIELD_UINT("epoch", struct cluster_recovery, epoch),
    FIELD_UINT("wall", struct cluster_recovery, wall_ms),
    FIELD_TEXT("name", struct cluster_recovery, name),
    FIELD_TEXT("reason", struct cluster_recovery, reason),
};
static const struct field_table recovery_table = FIELD_TABLE("recovery", recovery_fields);

static const struct field sync_fields[] = {
    FIELD_UINT("owner", struct cluster_sync, owner),
    FIELD_UINT("dir", struct cluster_sync, data_dir_id),
    FIELD_UINT("wanted", struct cluster_sync, wanted),
};
static const struct field_table sync_table = FIELD_TABLE("synchronous rule", sync_fields);

static const struct field standby_fields[] = {
    FIELD_UINT("node", struct cluster_standby, node),
    FIELD_UINT("dir", struct cluster_standby, data_dir_id),
};
static const struct field_table standby_table = FIELD_TABLE("standby", standby_fields);

/* The lists of fields want a struct and where in it they lie. */
struct member_row {
    struct cluster_member row;
};
struct outcome_row {
    struct cluster_outcome row;
};

static const struct field member_fields[] = {FIELDS_MEMBER("", struct member_row, row)};
static const struct field_table member_table = FIELD_TABLE("member", member_fields);

static const struct field outcome_fields[] = {FIELDS_OUTCOME("", struct outcome_row, row)};
static const struct field_table outcome_table = FIELD_TABLE("outcome", outcome_fields);

/* Far more than what we write ourselves; a newer node may add some. */
static const struct packed_limits command_limits = {.depth = 6, .parts = 512};
static const struct packed_limits cluster_limits = {.depth = 6, .parts = 16384};

/* Rules for synchronous commits. */

static void pack_sync(msgpack_packer *packer, const struct cluster_sync *sync)
{
    (void)msgpack_pack_map(packer, fields_count(&sync_table, sync) + 1);
    fields_pack(packer, &sync_table, sync);
    fields_pack_key(packer, "standbys");
    (void)msgpack_pack_array(packer, sync->count);
    for (uint32_t i = 0; i < sync->count; i++) {
        fields_pack_map(packer, &standby_table, &sync->standbys[i]);
    }
}

static enum status read_sync(const msgpack_object *map, struct cluster_sync *sync, struct err *err)
{
    const msgpack_object *standbys;
    enum status status = fields_read(map, &sync_table, sync, err);

    if (status != STATUS_OK) {
        return status;
    }
    standbys = fields_find(map, "standbys");
    if (standbys == NULL || standbys->type != MSGPACK_OBJECT_ARRAY ||
        standbys->via.array.size > CLUSTER_MEMBERS_MAX) {
        return ERR(err, INVALID, "\"standbys\" is not an array, or is too long");
    }
    for (uint32_t i = 0; status == STATUS_OK && i < standbys->via.array.size; i++) {
        status = fields_read(&standbys->via.array.ptr[i], &standby_table, &sync->standbys[i], err);
    }
    sync->count = standbys->via.array.size;
    return status;
}

static enum status read_syncs(const msgpack_object *map, struct cluster *cluster, struct err *err)
{
    const msgpack_object *value = fields_find(map, "sync");
    enum status status = STATUS_OK;

    if (value == NULL) {
        return STATUS_OK;
    }
    if (value->type != MSGPACK_OBJECT_ARRAY || value->via.array.size > CLUSTER_SYNC_MAX) {
        return ERR(err, INVALID, "\"sync\" is not an array, or is too long");
    }
    for (uint32_t i = 0; status == STATUS_OK && i < value->via.array.size; i++) {
        status = read_sync(&value->via.array.ptr[i], &cluster->sync[i], err);
    }
    cluster->sync_count = value->via.array.size;
    return status;
}

/* Commands. */

static void pack_config(msgpack_packer *packer, const char *config, uint32_t size)
{
    if (size > 0) {
        fields_pack_key(packer, "config");
        fields_pack_text(packer, config, size);
    }
}

void command_pack(msgpack_packer *packer, const struct command *command)
{
    ASSERT(command->kind != COMMAND_NONE);
    ASSERT(command->config_size < CLUSTER_CONFIG_SIZE);
    ASSERT(command->config_size == 0 || strlen(command->config) == command->config_size);
    (void)msgpack_pack_map(
        packer, fields_count(&command_table, command) + (command->sync.wanted > 0 ? 1 : 0) +
                    (command->config_size > 0 ? 1 : 0));
    fields_pack(packer, &command_table, command);
    if (command->sync.wanted > 0) {
        fields_pack_key(packer, "sync");
        pack_sync(packer, &command->sync);
    }
    pack_config(packer, command->config, command->config_size);
}

/* Into a buffer of CLUSTER_CONFIG_SIZE bytes. */
static enum status read_config(
    const msgpack_object *map, char *buffer, uint32_t *size, struct err *err)
{
    const msgpack_object *value = fields_find(map, "config");

    buffer[0] = '\0';
    *size = 0;
    if (value == NULL) {
        return STATUS_OK;
    }
    if (!fields_read_text(value, buffer, CLUSTER_CONFIG_SIZE)) {
        return ERR(err, INVALID, "\"config\" is not a string, or is too long");
    }
    *size = value->via.str.size;
    return STATUS_OK;
}

enum status command_read(
    const msgpack_object *map, struct command *command, char *config_buffer, struct err *err)
{
    const msgpack_object *sync;
    enum status status;

    memset(command, 0, sizeof *command);
    status = fields_read(map, &command_table, command, err);
    sync = status == STATUS_OK ? fields_find(map, "sync") : NULL;
    if (sync != NULL) {
        status = read_sync(sync, &command->sync, err);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (fields_find(map, "kind") == NULL) {
        return ERR(err, INVALID, "\"kind\" of the command is missing");
    }
    command->config = config_buffer;
    return read_config(map, config_buffer, &command->config_size, err);
}

size_t command_encode(const struct command *command, uint8_t *bytes, size_t size)
{
    struct fields_sink sink;
    msgpack_packer packer;

    fields_begin(&sink, &packer, bytes, size);
    command_pack(&packer, command);
    return fields_end(&sink);
}

enum status command_decode(
    const uint8_t *bytes, size_t size, struct command *command, char *config_buffer,
    struct err *err)
{
    msgpack_unpacked unpacked;
    enum status status = fields_unpack(bytes, size, command_limits, "command", &unpacked, err);

    if (status == STATUS_OK) {
        status = command_read(&unpacked.data, command, config_buffer, err);
    }
    msgpack_unpacked_destroy(&unpacked);
    return status;
}

/* The state. */

struct list {
    const char *key;
    const struct field_table *table;
    size_t offset;
    size_t size; /* Of one. */
    uint32_t count;
};

/* Places keep their number, free ones included: where a member goes next depends on it. */
static const struct list members_list = {
    "members", &member_table, offsetof(struct cluster, members), sizeof(struct cluster_member),
    CLUSTER_MEMBERS_MAX};
static const struct list outcomes_list = {
    "outcomes", &outcome_table, offsetof(struct cluster, outcomes), sizeof(struct cluster_outcome),
    CLUSTER_OUTCOMES_MAX};
static const struct list history_list = {
    "history", &grant_table, offsetof(struct cluster, history), sizeof(struct cluster_grant),
    CLUSTER_HISTORY_MAX};

static const struct list recoveries_list = {
    "recoveries", &recovery_table, offsetof(struct cluster, recoveries),
    sizeof(struct cluster_recovery), CLUSTER_RECOVERIES_MAX};

static void pack_list(
    msgpack_packer *packer, const struct list *list, const struct cluster *cluster, uint32_t count)
{
    const char *first = (const char *)cluster + list->offset;

    ASSERT(count <= list->count);
    fields_pack_key(packer, list->key);
    (void)msgpack_pack_array(packer, count);
    for (uint32_t i = 0; i < count; i++) {
        fields_pack_map(packer, list->table, first + i * list->size);
    }
}

/* `count`: how many there were. */
static enum status read_list(
    const msgpack_object *map, const struct list *list, struct cluster *cluster, uint32_t *count,
    struct err *err)
{
    const msgpack_object *value = fields_find(map, list->key);
    char *first = (char *)cluster + list->offset;

    *count = 0;
    if (value == NULL) {
        return STATUS_OK;
    }
    if (value->type != MSGPACK_OBJECT_ARRAY || value->via.array.size > list->count) {
        return ERR(err, INVALID, "\"%s\" is not an array, or is too long", list->key);
    }
    for (uint32_t i = 0; i < value->via.array.size; i++) {
        const enum status status =
            fields_read(&value->via.array.ptr[i], list->table, first + i * list->size, err);

        if (status != STATUS_OK) {
            return status;
        }
    }
    *count = value->via.array.size;
    return STATUS_OK;
}

/* Keys of the state that no table has. */
static const char *const other_keys[] = {"last",    "served", "members", "outcomes",
                                         "history", "config", "sync",    "recoveries"};

static bool is_known(const msgpack_object *key)
{
    for (size_t i = 0; i < ARRAY_SIZE(other_keys); i++) {
        if (fields_is_key(key, other_keys[i])) {
            return true;
        }
    }
    return fields_know(&cluster_table, key);
}

/* A newer version that gets this state back, in a snapshot of ours, finds all its fields. */
static enum status keep_unknown(const msgpack_object *map, struct cluster *cluster, struct err *err)
{
    struct fields_sink sink;
    msgpack_packer packer;

    fields_begin(&sink, &packer, cluster->unknown, sizeof cluster->unknown);
    for (uint32_t i = 0; i < map->via.map.size; i++) {
        const msgpack_object_kv *pair = &map->via.map.ptr[i];

        if (!is_known(&pair->key)) {
            (void)msgpack_pack_object(&packer, pair->key);
            (void)msgpack_pack_object(&packer, pair->val);
            cluster->unknown_count++;
        }
    }
    cluster->unknown_size = (uint32_t)fields_end(&sink);
    return cluster->unknown_count == 0 || cluster->unknown_size > 0
               ? STATUS_OK
               : ERR(err, INVALID,
                     "the cluster state has too many fields that this version does not know");
}

size_t cluster_encode(const struct cluster *cluster, uint8_t *bytes, size_t size)
{
    const uint32_t lists = 3;
    struct fields_sink sink;
    msgpack_packer packer;

    ASSERT(strlen(cluster->config) == cluster->config_size);
    fields_begin(&sink, &packer, bytes, size);
    (void)msgpack_pack_map(
        &packer, fields_count(&cluster_table, cluster) + lists + 2 /* last, served */ +
                     (cluster->config_size > 0 ? 1 : 0) + (cluster->sync_count > 0 ? 1 : 0) +
                     (cluster->recovery_count > 0 ? 1 : 0) + cluster->unknown_count);
    fields_pack(&packer, &cluster_table, cluster);
    fields_pack_key(&packer, "last");
    fields_pack_map(&packer, &grant_table, &cluster->last);
    fields_pack_key(&packer, "served");
    fields_pack_map(&packer, &grant_table, &cluster->served);
    pack_list(&packer, &members_list, cluster, CLUSTER_MEMBERS_MAX);
    pack_list(&packer, &outcomes_list, cluster, CLUSTER_OUTCOMES_MAX);
    pack_list(&packer, &history_list, cluster, cluster->history_count);
    if (cluster->recovery_count > 0) {
        pack_list(&packer, &recoveries_list, cluster, cluster->recovery_count);
    }
    pack_config(&packer, cluster->config, cluster->config_size);
    if (cluster->sync_count > 0) {
        fields_pack_key(&packer, "sync");
        (void)msgpack_pack_array(&packer, cluster->sync_count);
        for (uint32_t i = 0; i < cluster->sync_count; i++) {
            pack_sync(&packer, &cluster->sync[i]);
        }
    }
    fields_pack_raw(&packer, cluster->unknown, cluster->unknown_size);
    return fields_end(&sink);
}

static enum status read_lists(const msgpack_object *map, struct cluster *cluster, struct err *err)
{
    uint32_t places; /* All of them are there always; fewer leave the rest free. */
    enum status status = read_list(map, &members_list, cluster, &places, err);

    if (status == STATUS_OK) {
        status = read_list(map, &outcomes_list, cluster, &places, err);
    }
    if (status == STATUS_OK) {
        status = read_list(map, &history_list, cluster, &cluster->history_count, err);
    }
    if (status == STATUS_OK) {
        status = read_list(map, &recoveries_list, cluster, &cluster->recovery_count, err);
    }
    return status;
}

/* A version that does not know "served" has left it out, or as it was: the history may be newer. */
static void find_served(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->history_count; i++) {
        if (cluster->history[i].served && cluster->history[i].epoch > cluster->served.epoch) {
            cluster->served = cluster->history[i];
            cluster->flushed_lsn = cluster->history[i].served_at.lsn;
        }
    }
}

static enum status read_cluster(const msgpack_object *map, struct cluster *cluster, struct err *err)
{
    const msgpack_object *last = fields_find(map, "last");
    const msgpack_object *served = fields_find(map, "served");
    enum status status = fields_read(map, &cluster_table, cluster, err);

    if (status == STATUS_OK && last != NULL) {
        status = fields_read(last, &grant_table, &cluster->last, err);
    }
    if (status == STATUS_OK && served != NULL) {
        status = fields_read(served, &grant_table, &cluster->served, err);
    }
    if (status == STATUS_OK) {
        status = read_lists(map, cluster, err);
    }
    if (status == STATUS_OK) {
        status = read_config(map, cluster->config, &cluster->config_size, err);
    }
    if (status == STATUS_OK) {
        status = read_syncs(map, cluster, err);
    }
    if (status == STATUS_OK) {
        status = keep_unknown(map, cluster, err);
    }
    find_served(cluster);
    if (status == STATUS_OK && cluster_flaw(cluster) != NULL) {
        status = ERR(err, INVALID, "the cluster state: %s", cluster_flaw(cluster));
    }
    return status;
}

enum status cluster_decode(
    const uint8_t *bytes, size_t size, struct cluster *cluster, struct err *err)
{
    msgpack_unpacked unpacked;
    enum status status =
        fields_unpack(bytes, size, cluster_limits, "cluster state", &unpacked, err);

    sparse_clear(cluster, sizeof *cluster);
    if (status == STATUS_OK) {
        status = read_cluster(&unpacked.data, cluster, err);
    }
    msgpack_unpacked_destroy(&unpacked);
    return status;
}
