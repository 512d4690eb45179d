/*
 * ha/state/command_msgpack.h - turns commands and the whole replicated state into bytes, and back.
 *
 * They are maps with short keys. A missing field is zero, and an unknown one is skipped, so a newer
 * version may add fields. Every size is checked before it is used.
 */
#ifndef PGBATON_HA_COMMAND_MSGPACK_H
#define PGBATON_HA_COMMAND_MSGPACK_H

#include <stddef.h>

#include "base/status.h"
#include "ha/state/cluster.h"

/* Returns the number of bytes, or 0 if `size` is too small. */
size_t command_encode(const struct command *command, uint8_t *bytes, size_t size);

/* `command->config` points into `config_buffer`, which has CLUSTER_CONFIG_SIZE bytes. */
MUST_CHECK enum status command_decode(
    const uint8_t *bytes, size_t size, struct command *command, char *config_buffer,
    struct err *err);

/* These are for the snapshot of the state machine. */
size_t cluster_encode(const struct cluster *cluster, uint8_t *bytes, size_t size);
MUST_CHECK enum status cluster_decode(
    const uint8_t *bytes, size_t size, struct cluster *cluster, struct err *err);

#endif
