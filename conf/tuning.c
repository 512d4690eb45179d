#include "conf/tuning.h"

#include <inttypes.h>
#include <string.h>

#include "base/assert.h"
#include "base/number.h"
#include "base/text.h"
#include "conf/value.h"

#define MB (UINT64_C(1) << 20)
#define GB (UINT64_C(1) << 30)

#define CONNECTIONS_USUAL 100
#define CONNECTIONS_LEAST 25   /* The daemon takes the usual number in place of a lower one. */
#define WORKERS_MOST      1024 /* PostgreSQL refuses more. */

static uint64_t lower_known(uint64_t a, uint64_t b)
{
    return a == 0 || b == 0 ? u64_max(a, b) : u64_min(a, b);
}

struct tuning_size tuning_smaller(struct tuning_size a, struct tuning_size b)
{
    return (struct tuning_size){
        .memory_bytes = lower_known(a.memory_bytes, b.memory_bytes),
        .processors = lower_known(a.processors, b.processors),
    };
}

void tuning_print_bytes(uint64_t bytes, char text[TUNING_VALUE_SIZE])
{
    const uint64_t count = u64_max(bytes / MB, 1);
    const bool is_whole = count % 1024 == 0;

    text_print(
        text, TUNING_VALUE_SIZE, "%" PRIu64 "%s", is_whole ? count / 1024 : count,
        is_whole ? "GB" : "MB");
}

static struct tuning_parameter of_bytes(const char *name, uint64_t bytes, const char *reason)
{
    struct tuning_parameter parameter = {.name = name, .reason = reason};

    tuning_print_bytes(bytes, parameter.value);
    return parameter;
}

static struct tuning_parameter of_count(const char *name, uint64_t count, const char *reason)
{
    struct tuning_parameter parameter = {.name = name, .reason = reason};

    text_print(parameter.value, sizeof parameter.value, "%" PRIu64, count);
    return parameter;
}

static uint64_t count_connections(const struct node *parameters)
{
    const char *text = node_text(tree_child_nocase(parameters, "max_connections"));
    int64_t count = 0;

    return text != NULL && value_count(text, &count) && count >= CONNECTIONS_LEAST
               ? (uint64_t)count
               : CONNECTIONS_USUAL;
}

struct tuning tuning_compute(struct tuning_size size, const struct node *parameters)
{
    const uint64_t quarter = size.memory_bytes / 4;
    const uint64_t for_each = quarter / count_connections(parameters);
    const uint64_t for_one_job = u64_min(size.processors / 2, 4);
    struct tuning tuning;
    struct tuning_parameter *next = tuning.items;

    *next++ = of_bytes(
        "shared_buffers", quarter, "a quarter of the memory, because the kernel caches data too");
    *next++ = of_bytes(
        "effective_cache_size", 3 * quarter,
        "three quarters, the size of both caches; only the planner uses it");
    *next++ = of_bytes(
        "work_mem", u64_min(u64_max(for_each, 4 * MB), 256 * MB),
        "a quarter, divided by max_connections; from 4MB to 256MB");
    *next++ = of_bytes(
        "maintenance_work_mem", u64_min(quarter / 4, GB),
        "a sixteenth, up to 1GB, because three autovacuums may each use it");
    *next++ = of_count(
        "max_parallel_workers", u64_min(size.processors, WORKERS_MOST),
        "one per processor, up to what max_worker_processes allows");
    *next++ = of_count(
        "max_parallel_workers_per_gather", for_one_job,
        "half of the processors, up to 4, so one query cannot use them all");
    *next++ =
        of_count("max_parallel_maintenance_workers", for_one_job, "the same for one index build");
    ASSERT(next == &tuning.items[TUNING_COUNT]);
    return tuning;
}

static struct tuning_size size_of(const struct conf_dynamic *dynamic)
{
    return (struct tuning_size){
        .memory_bytes = dynamic->tuned_memory_bytes > 0 ? (uint64_t)dynamic->tuned_memory_bytes : 0,
        .processors = dynamic->tuned_processors > 0 ? (uint64_t)dynamic->tuned_processors : 0,
    };
}

bool tuning_is_wanted(const struct conf_dynamic *dynamic)
{
    return dynamic->tuned_memory_bytes > 0 || dynamic->tuned_processors > 0;
}

const struct node *tuning_apply(
    struct tree *tree, const struct conf_dynamic *dynamic, struct tuning_size own)
{
    const struct tuning_size size = tuning_smaller(size_of(dynamic), own);
    const struct node *given = tree_get(dynamic->postgresql, "parameters");
    struct node *section;
    struct node *parameters;
    struct tuning tuning;

    if (!tuning_is_wanted(dynamic) || size.memory_bytes == 0 ||
        (given != NULL && given->kind != NODE_MAP)) {
        return dynamic->postgresql;
    }
    section = dynamic->postgresql == NULL ? tree_map(tree) : tree_copy(tree, dynamic->postgresql);
    if (section != NULL && given == NULL) {
        tree_put(tree, section, "parameters", tree_map(tree));
    }
    parameters = tree_child_mutable(section, "parameters");
    tuning = tuning_compute(size, given);
    for (size_t i = 0; i < TUNING_COUNT && parameters != NULL; i++) {
        const struct tuning_parameter *item = &tuning.items[i];

        if (node_text(tree_child_nocase(given, item->name)) == NULL) {
            tree_put(tree, parameters, item->name, tree_string(tree, item->value));
        }
    }
    return section;
}
