/*
 * conf/limits.h - how much each setting may hold. Pure.
 *
 * The buffers behind a setting have room for this much. What is larger is named where it is given,
 * see limits_json.h. docs/reference/limits.md is made from this table.
 */
#ifndef PGBATON_CONF_LIMITS_H
#define PGBATON_CONF_LIMITS_H

#include <stdbool.h>
#include <stddef.h>

#define LIMITS_CONFIG_BYTES      393215 /* Of the cluster-wide settings as JSON. */
#define LIMITS_TAGS_BYTES        4095
#define LIMITS_PARAMETERS        1000 /* In one map. */
#define LIMITS_RECOVERY_SETTINGS 100
#define LIMITS_ALLOWED           1000 /* Entries of the allowlist, ... */
#define LIMITS_ALLOWED_NAMES     100  /* ... and those of them that have to be looked up. */

enum limits_measure {
    LIMITS_TEXT,      /* The bytes of a text. */
    LIMITS_ITEMS,     /* The items of a list or a map, or of a text with commas. */
    LIMITS_ITEM_TEXT, /* The bytes of each value in a list or a map. */
    LIMITS_ITEM_NAME, /* The bytes of each key of a map. */
    LIMITS_ALL_TEXT,  /* The bytes of all keys and values, and two more for each of them. */
    LIMITS_JSON,      /* The bytes of the value as JSON. */
};

struct limits_row {
    /* Paths with blanks between them. A * stands for any letters but a dot. A path of the
     * cluster-wide settings counts below bootstrap.dcs too. The first row of a measure wins. */
    const char *paths;
    size_t max;
    enum limits_measure measure;
    bool is_checked_elsewhere; /* No node starts with more, so the reader of the key refuses it. */
};

/* The limits of texts that have no row, by the type of their key. */
#define LIMITS_TEXT_BYTES    800
#define LIMITS_SECRET_BYTES  990
#define LIMITS_COMMAND_BYTES 8000

const struct limits_row *limits_rows(size_t *count);

/* The row for this path and measure; NULL: there is none. */
const struct limits_row *limits_find(const char *path, enum limits_measure measure);

/* What a measure counts, as it stands after `count`: "bytes as JSON". */
const char *limits_unit(enum limits_measure measure, size_t count);

#endif
