#include "pgctl/effects/changes.h"

#include <string.h>

#include "base/time.h"

#define RELEVANT_MS 3600000 /* A pool may keep its sessions for this long. */
/* A change is found late, and the beginning of an incident is known only to a period. */
#define SLACK_MS (CHANGES_EVERY_MS + 10000)

static bool is_from_files(enum change_kind kind)
{
    return kind >= CHANGE_PARAMETER;
}

static bool has(const struct change_item items[], uint32_t count, const struct change_item *item)
{
    for (uint32_t i = 0; i < count; i++) {
        if (items[i].kind == item->kind && items[i].stamp == item->stamp &&
            text_equal(items[i].name, item->name)) {
            return true;
        }
    }
    return false;
}

static void consider(struct change *best, const struct change_item *item, uint64_t now_ms)
{
    if (best->found_ms == 0 || item->kind > best->item.kind) {
        *best = (struct change){.found_ms = now_ms, .item = *item};
    }
}

void changes_take(
    struct changes *changes, const struct change_item items[], uint32_t count, bool has_files,
    uint64_t now_ms)
{
    struct change best = {.found_ms = 0};
    uint32_t kept = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (changes->knows[items[i].kind] && !has(changes->items, changes->count, &items[i])) {
            consider(&best, &items[i], now_ms);
        }
    }
    for (uint32_t i = 0; i < changes->count; i++) {
        const struct change_item old = changes->items[i];

        if (is_from_files(old.kind) && !has_files) {
            changes->items[kept++] = old;
        } else if (old.kind == CHANGE_PARAMETER && !has(items, count, &old)) {
            consider(&best, &old, now_ms);
        }
    }
    for (uint32_t i = 0; i < count && kept < CHANGES_ITEMS_MAX; i++) {
        changes->items[kept++] = items[i];
    }
    changes->count = kept;
    for (uint32_t kind = 0; kind < CHANGE_KINDS; kind++) {
        changes->knows[kind] |= has_files || !is_from_files((enum change_kind)kind);
    }
    if (best.found_ms == 0) {
        return;
    }
    memmove(&changes->last[1], &changes->last[0], (CHANGES_KEPT - 1) * sizeof changes->last[0]);
    changes->last[0] = best;
}

static bool is_suspect(const struct change_item *item, struct suspects suspects)
{
    const char *name = item->kind == CHANGE_DATABASE ? suspects.database
                       : item->kind == CHANGE_ROLE   ? suspects.role
                                                     : "";

    return (suspects.kinds >> item->kind & 1) != 0 &&
           (name[0] == '\0' || text_equal(name, item->name));
}

const struct change *changes_before(
    const struct changes *changes, struct suspects suspects, uint64_t time_ms)
{
    for (uint32_t i = 0; i < CHANGES_KEPT && changes->last[i].found_ms != 0; i++) {
        const struct change *change = &changes->last[i];

        if (change->found_ms <= time_ms + SLACK_MS && is_suspect(&change->item, suspects)) {
            return time_since(time_ms, change->found_ms) <= RELEVANT_MS ? change : NULL;
        }
    }
    return NULL;
}

void changes_describe(const struct change *change, struct text *text)
{
    static const char *const words[CHANGE_KINDS][2] = {
        [CHANGE_START] = {"PostgreSQL was started",         ""                         },
        [CHANGE_PROMOTION] = {"this server became the primary", ""                         },
        [CHANGE_DATABASE] = {"the database \"",                "\" was created or changed"},
        [CHANGE_ROLE] = {"the role \"",                    "\" was created or changed"},
        [CHANGE_DEFAULTS] = {"a parameter was set for \"",     "\""                       },
        [CHANGE_VERSION] = {"PostgreSQL was updated to ",     ""                         },
        [CHANGE_PARAMETER] = {"the parameter ",                 " was changed"             },
        [CHANGE_ACCESS] = {"pg_hba.conf was changed",        ""                         },
    };

    text_addf(
        text, "%s%s%s", words[change->item.kind][0], change->item.name,
        words[change->item.kind][1]);
}
