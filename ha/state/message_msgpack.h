/*
 * ha/state/message_msgpack.h - turns the messages of ha/ into bytes, and back.
 *
 * They are maps, as in command_msgpack.h: a missing field is zero, and an unknown one is skipped.
 */
#ifndef PGBATON_HA_MESSAGE_MSGPACK_H
#define PGBATON_HA_MESSAGE_MSGPACK_H

#include <stddef.h>

#include "base/status.h"
#include "ha/state/message.h"

/* Returns the number of bytes, or 0 if `size` is too small. `from` and `to` are not included,
 * because the frame has them. */
size_t ha_message_encode(const struct ha_message *message, uint8_t *bytes, size_t size);

/* The text of a command points into `config_buffer`, which has CLUSTER_CONFIG_SIZE bytes. */
MUST_CHECK enum status ha_message_decode(
    const uint8_t *bytes, size_t size, struct ha_message *message, char *config_buffer,
    struct err *err);

#endif
