#include "pgctl/datadir/hba_ids_sys.h"

#include <stdlib.h>

#include "base/assert.h"
#include "conf/hba_file.h"

void hba_ids_add(struct hba_ids *ids, uint64_t id, size_t at)
{
    if (id == 0) {
        return;
    }
    if (ids->count == ids->size) {
        ids->size = 2 * ids->size + 64;
        ids->items = reallocarray(ids->items, ids->size, sizeof *ids->items);
        ASSERT(ids->items != NULL);
    }
    ids->items[ids->count++] = (struct hba_id){id, at};
}

static int compare(const void *first, const void *second)
{
    const struct hba_id *a = first;
    const struct hba_id *b = second;

    return a->id != b->id ? (a->id > b->id) - (a->id < b->id) : (a->at > b->at) - (a->at < b->at);
}

void hba_ids_sort(struct hba_ids *ids)
{
    if (ids->count > 0) {
        qsort(ids->items, ids->count, sizeof *ids->items, compare);
    }
}

struct hba_ids hba_ids_read(const char *text)
{
    const size_t count = hba_file_read_ids(text, NULL);
    uint64_t *listed = calloc(count + 1, sizeof *listed);
    struct hba_ids ids = {.count = 0};

    ASSERT(listed != NULL);
    (void)hba_file_read_ids(text, listed);
    for (size_t i = 0; i < count; i++) {
        hba_ids_add(&ids, listed[i], i);
    }
    free(listed);
    hba_ids_sort(&ids);
    return ids;
}

static size_t count_lower(const struct hba_ids *ids, uint64_t id)
{
    size_t low = 0;

    for (size_t high = ids->count; low < high;) {
        const size_t middle = low + (high - low) / 2;

        if (ids->items[middle].id < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

size_t hba_ids_find(const struct hba_ids *ids, uint64_t id)
{
    const size_t i = count_lower(ids, id);

    return i < ids->count && ids->items[i].id == id ? ids->items[i].at : HBA_NOWHERE;
}

struct hba_ids hba_ids_akin(const struct hba_ids *ids, uint64_t id)
{
    size_t first = count_lower(ids, id);
    size_t end = first;

    while (first > 0 && hba_file_ids_are_akin(ids->items[first - 1].id, id)) {
        first--;
    }
    while (end < ids->count && hba_file_ids_are_akin(ids->items[end].id, id)) {
        end++;
    }
    return (struct hba_ids){.items = first < end ? &ids->items[first] : NULL, .count = end - first};
}
