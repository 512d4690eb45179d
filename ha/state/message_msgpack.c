#include "ha/state/message_msgpack.h"

#include <string.h>

#include "base/assert.h"
#include "base/number.h"
#include "ha/state/fields_msgpack.h"
#include "ha/state/status_fields.h"

/* 7 is a state that others know and we never have. */

static const struct field message_fields[] = {
    FIELD_ENUM("kind", struct ha_message, kind, FIELD_UP_TO(HA_MESSAGE_KINDS - 1), HA_MESSAGE_NONE),
    FIELD_UINT("epoch", struct ha_message, round.epoch),
    FIELD_UINT("term", struct ha_message, round.grant_term),
    FIELD_UINT("index", struct ha_message, round.grant_index),
    FIELD_UINT("start", struct ha_message, round.start_id),
    FIELD_UINT("number", struct ha_message, round.number),
    FIELD_UINT("completed", struct ha_message, completed_number),
    FIELD_UINT("ttl", struct ha_message, ttl_ms),
    FIELD_BOOL("served", struct ha_message, served),
    FIELD_UINT("forward", struct ha_message, forward_id),
    FIELDS_OUTCOME("refusal.", struct ha_message, refusal),
};
static const struct field_table message_table = FIELD_TABLE("message", message_fields);

#define FIELD_POSITION FIELDS_POSITION
#define FIELD_MEMBER   FIELDS_MEMBER

static const struct field status_fields[] = {
#define X(when, kind, key, member) FIELD_##kind(key, struct ha_status, member),
#define E(when, key, member, last, unknown) \
    FIELD_ENUM(key, struct ha_status, member, FIELD_UP_TO(last), unknown),
    STATUS_FIELDS(X, E)
#undef E
#undef X
};
static const struct field_table status_table = FIELD_TABLE("status", status_fields);

/* What a status has beside its findings: how many are left out. */
struct summary {
    uint32_t left_out;
};

static const struct field summary_fields[] = {
    FIELD_UINT("findings.more", struct summary, left_out),
};
static const struct field_table summary_table = FIELD_TABLE("status", summary_fields);

static void pack_status(msgpack_packer *packer, const struct ha_status *status, uint32_t count)
{
    const struct summary summary = {.left_out = findings_left_out(&status->findings)};

    fields_pack_key(packer, "status");
    (void)msgpack_pack_map(packer, count + fields_count(&summary_table, &summary));
    fields_pack(packer, &status_table, status);
    fields_pack(packer, &summary_table, &summary);
}

static enum status read_status(const msgpack_object *map, struct ha_status *told, struct err *err)
{
    struct summary summary = {.left_out = 0};
    enum status status = fields_read(map, &status_table, told, err);

    status = status != STATUS_OK ? status : fields_read(map, &summary_table, &summary, err);
    told->findings.left_out[TOPIC_OTHER].count = (uint16_t)u64_min(summary.left_out, UINT16_MAX);
    return status;
}

/* More than what we write ourselves; a newer node may add some. */
static const struct packed_limits limits = {.depth = 6, .parts = 2048};

size_t ha_message_encode(const struct ha_message *message, uint8_t *bytes, size_t size)
{
    const uint32_t status_count = fields_count(&status_table, &message->status);
    const bool has_command = message->command.kind != COMMAND_NONE;
    struct fields_sink sink;
    msgpack_packer packer;

    ASSERT(message->kind != HA_MESSAGE_FORWARD || has_command);
    fields_begin(&sink, &packer, bytes, size);
    (void)msgpack_pack_map(
        &packer,
        fields_count(&message_table, message) + (status_count > 0 ? 1 : 0) + (has_command ? 1 : 0));
    fields_pack(&packer, &message_table, message);
    if (status_count > 0) {
        pack_status(&packer, &message->status, status_count);
    }
    if (has_command) {
        fields_pack_key(&packer, "command");
        command_pack(&packer, &message->command);
    }
    return fields_end(&sink);
}

static enum status read_message(
    const msgpack_object *map, struct ha_message *message, char *config_buffer, struct err *err)
{
    const msgpack_object *status_map = fields_find(map, "status");
    const msgpack_object *command_map = fields_find(map, "command");
    enum status status = fields_read(map, &message_table, message, err);

    if (status == STATUS_OK && fields_find(map, "kind") == NULL) {
        return ERR(err, INVALID, "\"kind\" of the message is missing");
    }
    if (status == STATUS_OK && message->kind == HA_MESSAGE_FORWARD && command_map == NULL) {
        return ERR(err, INVALID, "\"command\" of the message is missing");
    }
    if (status == STATUS_OK && status_map != NULL) {
        status = read_status(status_map, &message->status, err);
    }
    if (status == STATUS_OK && command_map != NULL) {
        status = command_read(command_map, &message->command, config_buffer, err);
    }
    return status;
}

enum status ha_message_decode(
    const uint8_t *bytes, size_t size, struct ha_message *message, char *config_buffer,
    struct err *err)
{
    msgpack_unpacked unpacked;
    enum status status = fields_unpack(bytes, size, limits, "message", &unpacked, err);

    memset(message, 0, sizeof *message);
    if (status == STATUS_OK) {
        status = read_message(&unpacked.data, message, config_buffer, err);
    }
    msgpack_unpacked_destroy(&unpacked);
    return status;
}
