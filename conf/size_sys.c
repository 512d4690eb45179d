#include "conf/size_sys.h"

#include <linux/limits.h>
#include <pthread.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/number.h"
#include "base/path.h"
#include "base/text.h"

#define TEXT_SIZE  8192
#define STEPS      32 /* Rounded memory is one of this many multiples of a power of two. */
#define NO_LIMIT   UINT64_MAX
#define GROUPS_DIR "/sys/fs/cgroup"

/* The text is empty if there is no such file: each kernel has only some of them. */
static void read_text(const char *dir, const char *name, char text[TEXT_SIZE])
{
    char path[PATH_MAX];
    struct err missing;

    path_print(path, sizeof path, "%s/%s", dir, name);
    if (file_read(path, text, TEXT_SIZE, NULL, &missing) != STATUS_OK) {
        text[0] = '\0';
    }
}

/* Files without a limit have "max" or "-1". */
static uint64_t limit_of(const char *text)
{
    return text[0] >= '1' && text[0] <= '9' ? strtoull(text, NULL, 10) : NO_LIMIT;
}

static uint64_t read_limit(const char *dir, const char *name)
{
    char text[TEXT_SIZE];

    read_text(dir, name, text);
    return limit_of(text);
}

/* A group may run for `quota` in each `period`. */
static uint64_t processors_of(uint64_t quota, uint64_t period)
{
    return quota == NO_LIMIT || period == NO_LIMIT ? NO_LIMIT : (quota + period - 1) / period;
}

/* Version 2 of the control groups has the first files, and version 1 the others. */
static void obey_group(const char *dir, struct tuning_size *size)
{
    static const char *const limits[] = {"memory.max", "memory.high", "memory.limit_in_bytes"};
    char text[TEXT_SIZE];
    const char *period;

    for (size_t i = 0; i < ARRAY_SIZE(limits); i++) {
        size->memory_bytes = u64_min(size->memory_bytes, read_limit(dir, limits[i]));
    }
    read_text(dir, "cpu.max", text);
    period = strchr(text, ' ');
    if (period != NULL) {
        size->processors =
            u64_min(size->processors, processors_of(limit_of(text), limit_of(period + 1)));
    }
    size->processors = u64_min(
        size->processors,
        processors_of(read_limit(dir, "cpu.cfs_quota_us"), read_limit(dir, "cpu.cfs_period_us")));
}

/*
 * `line` is "4:memory:/a/b", or "0::/a/b" in version 2. The limit of each group above counts too. A
 * container may see only its own group, at the top, while the line has the path on its host.
 */
static void obey_groups(const char *root, char *line, struct tuning_size *size)
{
    char *controllers = strchr(line, ':');
    char *group = controllers == NULL ? NULL : strchr(controllers + 1, ':');
    char dir[PATH_MAX];

    if (group == NULL) {
        return;
    }
    *group++ = '\0';
    for (char *end = group + strlen(group); end != NULL; end = strrchr(group, '/')) {
        *end = '\0';
        path_print(dir, sizeof dir, "%s" GROUPS_DIR "/%s%s", root, controllers + 1, group);
        obey_group(dir, size);
    }
}

static uint64_t round_down(uint64_t bytes)
{
    uint64_t step = 1;

    while (bytes / step >= STEPS) {
        step *= 2;
    }
    return bytes / step * step;
}

/* The call fails only on a machine with more processors than the set has room for. */
static uint64_t count_processors(void)
{
    cpu_set_t set;

    return sched_getaffinity(0, sizeof set, &set) == 0 ? (uint64_t)CPU_COUNT(&set) : CPU_SETSIZE;
}

struct tuning_size size_look(const char *root)
{
    static const char key[] = "MemTotal:";
    struct tuning_size size = {.processors = count_processors()};
    char text[TEXT_SIZE];
    char *rest = NULL;

    read_text(root, "proc/meminfo", text);
    if (text_starts_with(text, key)) {
        size.memory_bytes = strtoull(&text[strlen(key)], NULL, 10) * 1024;
    }
    read_text(root, "proc/self/cgroup", text);
    for (char *line = strtok_r(text, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        obey_groups(root, line, &size);
    }
    size.memory_bytes = round_down(size.memory_bytes);
    return size;
}

static struct tuning_size own;

static void look_once(void)
{
    own = size_look("");
}

struct tuning_size size_own(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    ASSERT(pthread_once(&once, look_once) == 0);
    return own;
}
