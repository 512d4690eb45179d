/*
 * api/values_json.h - makes values of JSON and puts them together. A lack of memory ends the
 * process.
 */
#ifndef PGBATON_API_VALUES_JSON_H
#define PGBATON_API_VALUES_JSON_H

#include <jansson.h>
#include <stdint.h>

#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"

#define VALUES_CLEAN_SIZE 640 /* A text that is not UTF-8 is cut to this size. */

static inline void put(json_t *object, const char *key, json_t *value)
{
    const int rc = json_object_set_new(object, key, value);

    ASSERT(rc == 0);
}

static inline void append(json_t *list, json_t *value)
{
    const int rc = json_array_append_new(list, value);

    ASSERT(rc == 0);
}

static inline json_t *integer(uint64_t value)
{
    /* JSON has no larger ones that every program understands. */
    return json_integer((json_int_t)u64_min(value, INT64_MAX));
}

/* Texts come from other programs too: what is not UTF-8 is shown as question marks. */
static inline json_t *clean_string(const char *text)
{
    json_t *value = json_string(text);
    char clean[VALUES_CLEAN_SIZE];

    if (value != NULL) {
        return value;
    }
    text_copy_cut(clean, sizeof clean, text);
    for (char *c = clean; *c != '\0'; c++) {
        *c = (*c & 0x80) != 0 ? '?' : *c;
    }
    return json_string(clean);
}

#endif
