#include "pgctl/sql/standby_slots.h"

#include <string.h>

#define BETWEEN ", \t\""

/* Takes the next name from the list. A slot has no capitals, and PostgreSQL lowers them too. */
static bool take_name(const char **list, char name[PG_NAME_SIZE])
{
    const char *first = *list + strspn(*list, BETWEEN);
    const size_t length = strcspn(first, BETWEEN);
    size_t at = 0;

    for (; at < length && at < PG_NAME_SIZE - 1; at++) {
        name[at] = (char)(first[at] >= 'A' && first[at] <= 'Z' ? first[at] - 'A' + 'a' : first[at]);
    }
    name[at] = '\0';
    *list = first + length;
    return length > 0;
}

static void add_name(struct text *out, const char *name)
{
    text_addf(out, "%s%s", out->length > 0 ? "," : "", name);
}

void standby_slots_of_sync(
    const struct pg_sync *sync, const struct pg_slots *slots, struct text *out)
{
    for (uint32_t i = 0; i < sync->count && !sync->holds && sync->wanted > 0; i++) {
        char name[PG_NAME_SIZE];

        pg_slot_name(sync->standbys[i].name, name, sizeof name);
        for (uint32_t k = 0; k < slots->count; k++) {
            if (slots->items[k].node == sync->standbys[i].node) {
                text_copy_cut(name, sizeof name, slots->items[k].name);
            }
        }
        add_name(out, name);
    }
}

void standby_slots_of_user(
    const char *given, const struct pg_slots *slots, const char *own, struct text *out)
{
    char name[PG_NAME_SIZE];

    while (take_name(&given, name)) {
        if (slots->slotless_count == 0 ? !text_equal(name, own)
                                       : !slot_is_of_slotless(slots, name)) {
            add_name(out, name);
        }
    }
}

bool standby_slots_find_awaited(
    const char *list, const struct slot_scene *scene, uint64_t lsn, char name[PG_NAME_SIZE])
{
    while (take_name(&list, name)) {
        const struct slot_found *slot = slot_plan_find(scene, name);

        if (slot == NULL || slot->is_logical || slot->is_lost || slot->restart_lsn < lsn) {
            return true;
        }
    }
    return false;
}
