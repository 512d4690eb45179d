#include "cli/output/value.h"

#include <string.h>

/* Numbers of types, which PostgreSQL never changes. */
enum {
    TYPE_BOOL = 16,
    TYPE_INT8 = 20,
    TYPE_INT2 = 21,
    TYPE_INT4 = 23,
    TYPE_OID = 26,
    TYPE_FLOAT4 = 700,
    TYPE_FLOAT8 = 701,
    TYPE_TIMESTAMP = 1114,
    TYPE_TIMESTAMPTZ = 1184,
    TYPE_NUMERIC = 1700,
};

#define FRACTION_DIGITS 6

/* "2026-08-01 03:00:00.25+02" as "2026-08-01 03:00:00.250000+02:00". */
static void add_time(const char *value, struct text *out)
{
    const char *dot = strchr(value, '.');
    const size_t before = dot == NULL ? strcspn(value, " ") : (size_t)(dot - value);
    const char *zone = value + before + strcspn(value + before, "+-");

    text_add_bytes(out, value, (size_t)(zone - value));
    if (dot != NULL) {
        for (size_t digits = (size_t)(zone - dot) - 1; digits < FRACTION_DIGITS; digits++) {
            text_add(out, "0");
        }
    }
    text_addf(out, "%s%s", zone, strlen(zone) == strlen("+02") ? ":00" : "");
}

void value_add(uint32_t type, const char *value, struct text *out)
{
    if (value == NULL) {
        return;
    }
    if (type == TYPE_BOOL) {
        text_add(out, value[0] == 't' ? "True" : "False");
    } else if (type == TYPE_TIMESTAMP || type == TYPE_TIMESTAMPTZ) {
        add_time(value, out);
    } else {
        text_add(out, value);
        if ((type == TYPE_FLOAT4 || type == TYPE_FLOAT8) &&
            strspn(value, "-0123456789") == strlen(value)) {
            text_add(out, ".0");
        }
    }
}

static bool is_number(uint32_t type)
{
    return type == TYPE_INT2 || type == TYPE_INT4 || type == TYPE_INT8 || type == TYPE_OID ||
           type == TYPE_FLOAT4 || type == TYPE_FLOAT8 || type == TYPE_NUMERIC;
}

struct node *value_node(struct tree *tree, uint32_t type, const char *value)
{
    char shown[64];
    struct text text;

    if (value == NULL) {
        return tree_scalar(tree, NODE_NULL, "");
    }
    if (type == TYPE_BOOL) {
        return tree_scalar(tree, NODE_BOOL, value[0] == 't' ? "true" : "false");
    }
    if (is_number(type)) {
        const enum node_kind kind = tree_plain_kind(value);

        /* "NaN", and what has more digits than a number of JSON, stay texts. */
        return kind == NODE_INT || kind == NODE_REAL ? tree_scalar(tree, kind, value)
                                                     : tree_string(tree, value);
    }
    if (type != TYPE_TIMESTAMP && type != TYPE_TIMESTAMPTZ) {
        return tree_string(tree, value);
    }
    text_init(&text, shown, sizeof shown);
    add_time(value, &text);
    return tree_string(tree, shown);
}
