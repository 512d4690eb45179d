#include "pgctl/slot_places.h"

#include <string.h>

void slot_places_add(struct text *places, const char *name, uint64_t lsn)
{
    const char *comma = places->length > 0 ? "," : "";
    char position[PG_LSN_TEXT_SIZE];

    pg_lsn_print(lsn, position);
    if (places->length + strlen(comma) + strlen(name) + 1 + strlen(position) < places->size) {
        text_addf(places, "%s%s %s", comma, name, position);
    }
}

uint64_t slot_places_find(const char *places, const char *name)
{
    const size_t name_length = strlen(name);

    while (*places != '\0') {
        const size_t length = strcspn(places, ",");

        if (length > name_length && length - name_length <= PG_LSN_TEXT_SIZE &&
            places[name_length] == ' ' && memcmp(places, name, name_length) == 0) {
            char position[PG_LSN_TEXT_SIZE] = "";
            uint64_t lsn = 0;

            memcpy(position, &places[name_length + 1], length - name_length - 1);
            return pg_lsn_parse(position, &lsn) ? lsn : 0;
        }
        places += length + (places[length] == ',' ? 1 : 0);
    }
    return 0;
}
