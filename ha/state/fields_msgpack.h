/*
 * ha/state/fields_msgpack.h - turns structs into msgpack maps and back, with the help of tables.
 * Only the codecs of ha/ use it.
 *
 * For each field of a struct the table has its key, its type and its place. A field of an inner
 * struct has the key of that struct before its own ("at." and "lsn"). So a table is flat, and the
 * code needs no recursion. A field that is zero is left out. The fields have the order of the
 * table, so equal structs give equal bytes.
 *
 * What any release stored opens whole in every later one, unchanged or through a tested migration.
 * A rolling upgrade works from the last release, so its nodes and ours read what the other writes.
 * Code kept only for the messages of an older release is debt. See docs/dev/formats.md.
 *
 * A reader skips keys that it does not know. It reads an unknown enumerator as the one for
 * "unknown", and a text that is too long as an empty one. For writers this means:
 * - A key keeps its meaning and its type for ever. Never use it again for something else.
 * - A missing key keeps its meaning too, because an upgrade does not reinterpret what is stored.
 *   For a safer default, a new cluster stores the safe value. A value that the user wrote stays.
 * - A new field of the state must be at the top level of its map. There, a version that does not
 *   know the field keeps it (cluster.unknown).
 * - A new kind of command, or a new meaning of an old one, gets a level (CLUSTER_LEVEL).
 */
#ifndef PGBATON_HA_FIELDS_MSGPACK_H
#define PGBATON_HA_FIELDS_MSGPACK_H

#include <msgpack.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/packed.h"
#include "base/status.h"
#include "ha/state/cluster.h"

enum field_kind {
    FIELD_UINT, /* Of 2, 4 or 8 bytes. */
    FIELD_INT,  /* Of 4 or 8 bytes. */
    FIELD_BOOL,
    FIELD_ENUM,  /* A value whose bit is not set in `valid` is read as `unknown`. */
    FIELD_TEXT,  /* A NUL-terminated array. */
    FIELD_WHOLE, /* The same, but only read. See FIELD_SENTENCE(). */
};

struct field {
    const char *key;
    size_t key_length;
    enum field_kind kind;
    uint32_t valid;
    uint32_t unknown;
    size_t offset;
    size_t size;
};

#define FIELD(kind_, key_, type, member, valid_, unknown_)                        \
    {                                                                             \
        .key = (key_), .key_length = sizeof(key_) - 1, .kind = FIELD_##kind_,     \
        .offset = offsetof(type, member), .size = sizeof(((type *)NULL)->member), \
        .valid = (valid_), .unknown = (unknown_)                                  \
    }
#define FIELD_UINT(key, type, member)                 FIELD(UINT, key, type, member, 0, 0)
#define FIELD_INT(key, type, member)                  FIELD(INT, key, type, member, 0, 0)
#define FIELD_BOOL(key, type, member)                 FIELD(BOOL, key, type, member, 0, 0)
#define FIELD_TEXT(key, type, member)                 FIELD(TEXT, key, type, member, 0, 0)
#define FIELD_ENUM(key, type, member, valid, unknown) FIELD(ENUM, key, type, member, valid, unknown)

/* Releases up to 0.7.0 shorten such a text, and repeat it in full under a second key. Their files
 * `events` have that form. */
#define FIELD_SENTENCE(key, type, member) \
    FIELD_TEXT(key, type, member), FIELD(WHOLE, key ".whole", type, member, 0, 0)

/* For `unknown`: no other value can replace an unknown one, so the whole map is refused. */
#define FIELD_NEEDED UINT32_MAX

/* For `valid`: all values from 0 to `last`. */
#define FIELD_UP_TO(last) ((UINT32_C(2) << (last)) - 1)

/* Structs that are parts of other structs. `member` is the place of the struct in `type`. */
#define FIELDS_POSITION(key, type, member) \
    FIELD_UINT(key "timeline", type, member.timeline), FIELD_UINT(key "lsn", type, member.lsn)
#define FIELDS_MEMBER(key, type, member)                                                           \
    FIELD_UINT(key "id", type, member.id), FIELD_UINT(key "dir", type, member.data_dir_id),        \
        FIELD_BOOL(key "witness", type, member.witness),                                           \
        FIELD_UINT(key "port", type, member.pg_port), FIELD_UINT(key "level", type, member.level), \
        FIELD_BOOL(key "voted", type, member.has_voted),                                           \
        FIELD_UINT(key "absent", type, member.absent_wall_ms),                                     \
        FIELD_TEXT(key "name", type, member.name), FIELD_TEXT(key "host", type, member.pg_host),   \
        FIELD_TEXT(key "api", type, member.api_url), FIELD_TEXT(key "site", type, member.site)
#define FIELDS_REQUEST(key, type, member)                                                 \
    FIELD_ENUM(                                                                           \
        key "kind", type, member.kind, FIELD_UP_TO(CLUSTER_REQUEST_FAILOVER),             \
        CLUSTER_REQUEST_NONE),                                                            \
        FIELD_UINT(key "id", type, member.id), FIELD_UINT(key "from", type, member.from), \
        FIELD_UINT(key "to", type, member.to), FIELD_TEXT(key "site", type, member.site), \
        FIELD_UINT(key "at", type, member.scheduled_wall_ms),                             \
        FIELD_UINT(key "set", type, member.set_wall_ms),                                  \
        FIELD_UINT(key "index", type, member.set_index),                                  \
        FIELD_UINT(key "granted", type, member.granted_epoch)
#define FIELDS_OUTCOME(key, type, member)                                             \
    FIELD_UINT(key "id", type, member.id), FIELD_UINT(key "code", type, member.code), \
        FIELD_TEXT(key "text", type, member.text)

struct field_table {
    const char *what; /* For error texts: "command". */
    const struct field *fields;
    size_t count;
};

#define FIELD_TABLE(what, fields)            \
    {                                        \
        (what), (fields), ARRAY_SIZE(fields) \
    }

/* It collects the bytes in memory of the caller. */
struct fields_sink {
    uint8_t *bytes;
    size_t size;
    size_t length;
    bool overflow;
};
void fields_begin(struct fields_sink *sink, msgpack_packer *packer, uint8_t *bytes, size_t size);

/* Returns the number of bytes, or 0 if there was not enough room. */
size_t fields_end(const struct fields_sink *sink);

void fields_pack_text(msgpack_packer *packer, const char *text, size_t length);
void fields_pack_key(msgpack_packer *packer, const char *key);

/* Writes bytes that are already msgpack. */
void fields_pack_raw(msgpack_packer *packer, const uint8_t *bytes, size_t size);

/* Returns how many keys fields_pack() will write. The caller opens the map and may add more
 * keys. */
uint32_t fields_count(const struct field_table *table, const void *object);
void fields_pack(msgpack_packer *packer, const struct field_table *table, const void *object);

/* Writes a whole map with only these fields. */
void fields_pack_map(msgpack_packer *packer, const struct field_table *table, const void *object);

/* Unpacks one complete object, which must be a map. Always destroy `unpacked`. */
MUST_CHECK enum status fields_unpack(
    const uint8_t *bytes, size_t size, struct packed_limits limits, const char *what,
    msgpack_unpacked *unpacked, struct err *err);

/* The value of a key, or NULL. `map` must be a map. */
const msgpack_object *fields_find(const msgpack_object *map, const char *key);

bool fields_is_key(const msgpack_object *object, const char *key);
bool fields_know(const struct field_table *table, const msgpack_object *key);

/* Reads the keys of the table into `object`, which must be zero before. It skips other keys. */
MUST_CHECK enum status fields_read(
    const msgpack_object *map, const struct field_table *table, void *object, struct err *err);

/* Reads a text with at most `size - 1` bytes and without a NUL. False if it is anything else. */
bool fields_read_text(const msgpack_object *value, char *target, size_t size);

/* command_msgpack.c: these write and read a command that is a part of something else. */
void command_pack(msgpack_packer *packer, const struct command *command);
MUST_CHECK enum status command_read(
    const msgpack_object *map, struct command *command, char *config_buffer, struct err *err);

#endif
