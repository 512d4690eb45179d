#include "pgctl/format/pending.h"

#include <stdbool.h>
#include <string.h>

#include "base/assert.h"
#include "base/text.h"

#define REST       "\"and %u more\" : {\"old_value\" : \"\", \"new_value\" : \"\"} }"
#define REST_BYTES (sizeof REST + sizeof "4294967295, ")

/* The length of `"name" : {...}`; 0 if it has no end. Its values are texts, not objects. */
static size_t entry_length(const char *entry)
{
    bool in_text = false;

    for (size_t i = 0; entry[i] != '\0'; i++) {
        if (in_text && entry[i] == '\\' && entry[i + 1] != '\0') {
            i++;
        } else if (entry[i] == '"') {
            in_text = !in_text;
        } else if (!in_text && entry[i] == '}') {
            return i + 1;
        }
    }
    return 0;
}

void pending_copy(char *target, size_t size, const char *reasons)
{
    unsigned left_out = 0;
    struct text text;

    ASSERT(size > REST_BYTES);
    if (text_copy(target, size, reasons)) {
        return;
    }
    text_init(&text, target, size);
    text_add(&text, "{ ");
    for (const char *at = strchr(reasons, '"'); at != NULL && entry_length(at) > 0;
         at = strchr(at + entry_length(at), '"')) {
        if (text.length + entry_length(at) + REST_BYTES < size) {
            text_add_bytes(&text, at, entry_length(at));
            text_add(&text, ", ");
        } else {
            left_out++;
        }
    }
    text_addf(&text, REST, left_out);
}
