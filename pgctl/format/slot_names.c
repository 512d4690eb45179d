#include "pgctl/format/slot_names.h"

#include <string.h>

#include "pgctl/format/slot_state.h"

#define SEPARATORS " \n"

bool slot_names_has(const struct slot_names *names, const char *name)
{
    for (uint32_t i = 0; i < names->count; i++) {
        if (text_equal(names->items[i], name)) {
            return true;
        }
    }
    return false;
}

bool slot_names_add(struct slot_names *names, const char *name)
{
    if (slot_names_has(names, name)) {
        return true;
    }
    if (!slot_name_is_valid(name) || names->count == SLOT_NAMES_MAX) {
        return false;
    }
    text_copy_cut(names->items[names->count++], PG_NAME_SIZE, name);
    return true;
}

bool slot_names_parse(struct slot_names *names, const char *text)
{
    bool has_all = true;

    for (text += strspn(text, SEPARATORS); *text != '\0'; text += strspn(text, SEPARATORS)) {
        const size_t length = strcspn(text, SEPARATORS);
        char name[PG_NAME_SIZE] = "";

        if (length < sizeof name) {
            memcpy(name, text, length);
        }
        has_all = slot_names_add(names, name) && has_all;
        text += length;
    }
    return has_all;
}

void slot_names_print(const struct slot_names *names, struct text *out)
{
    for (uint32_t i = 0; i < names->count; i++) {
        text_addf(out, "%s%s", i == 0 ? "" : " ", names->items[i]);
    }
}
