#include "conf/misspelt.h"

#include <string.h>

#include "base/number.h"
#include "base/text.h"
#include "conf/pgparams.h"

#define NAME_SIZE    64
#define LONG_LETTERS 8 /* A name of this length is still recognised with two slips. */

/* In lower case, and with _ for - and for a blank. */
static void make_plain(const char *name, size_t length, char plain[NAME_SIZE])
{
    size_t used = 0;

    for (; used < length && used < NAME_SIZE - 1; used++) {
        const char sign = name[used];

        plain[used] = sign;
        if (sign >= 'A' && sign <= 'Z') {
            plain[used] = (char)(sign - 'A' + 'a');
        } else if (sign == '-' || sign == ' ') {
            plain[used] = '_';
        }
    }
    plain[used] = '\0';
}

/* How many letters are missing, too many, wrong, or swapped with their neighbour. */
static uint64_t count_slips(const char *typed, const char *name)
{
    const size_t rows = strlen(typed);
    const size_t columns = strlen(name);
    uint8_t slips[NAME_SIZE][NAME_SIZE] = {{0}};

    for (size_t row = 0; row <= rows; row++) {
        for (size_t column = 0; column <= columns; column++) {
            uint64_t least = row + column;

            if (row > 0 && column > 0) {
                least = u64_min(slips[row - 1][column], slips[row][column - 1]) + 1;
                least = u64_min(
                    least,
                    slips[row - 1][column - 1] + (typed[row - 1] == name[column - 1] ? 0U : 1U));
            }
            if (row > 1 && column > 1 && typed[row - 1] == name[column - 2] &&
                typed[row - 2] == name[column - 1]) {
                least = u64_min(least, slips[row - 2][column - 2] + 1U);
            }
            slips[row][column] = (uint8_t)least;
        }
    }
    return slips[rows][columns];
}

/* The letters that one of the two has and the other lacks, wherever they stand. There are at least
 * as many slips, and these are much quicker to count. */
static uint64_t count_other_letters(const char *typed, const char *name)
{
    uint8_t unused[UINT8_MAX + 1] = {0};
    uint64_t common = 0;

    for (const char *at = name; *at != '\0'; at++) {
        unused[(uint8_t)*at]++;
    }
    for (const char *at = typed; *at != '\0'; at++) {
        if (unused[(uint8_t)*at] > 0) {
            unused[(uint8_t)*at]--;
            common++;
        }
    }
    return u64_max(strlen(typed), strlen(name)) - common;
}

/* "sync_mode" for synchronous_mode, and "maximum_lag" for maximum_lag_on_failover. One word alone
 * must be half of the name: "primary" may be anybody's. */
static bool is_shortened(const char *typed, const char *name)
{
    const bool is_long_enough = strchr(typed, '_') != NULL || 2 * strlen(typed) >= strlen(name);

    while (*typed != '\0') {
        const size_t length = strcspn(typed, "_");

        if (length == 0 || strncmp(typed, name, length) != 0) {
            return false;
        }
        typed += length + (typed[length] == '_' ? 1 : 0);
        name += strcspn(name, "_");
        name += *name == '_' ? 1 : 0;
    }
    return is_long_enough;
}

/* "ttl_seconds" for ttl. */
static bool has_unit(const char *typed, const char *name)
{
    static const char *const units[] = {"_s", "_ms", "_sec", "_secs", "_seconds", "_bytes", "_mb"};

    for (size_t i = 0; i < ARRAY_SIZE(units) && text_starts_with(typed, name); i++) {
        if (text_equal(&typed[strlen(name)], units[i])) {
            return true;
        }
    }
    return false;
}

const char *misspelt_key(struct conf_table table, const char *path, int *length)
{
    const char *dot = strrchr(path, '.');
    const size_t above = dot == NULL ? 0 : (size_t)(dot - path) + 1;
    uint64_t fewest = UINT64_MAX;
    const char *found = NULL;
    char typed[NAME_SIZE];

    make_plain(&path[above], strlen(&path[above]), typed);
    for (size_t i = 0; i < table.count && typed[0] != '\0'; i++) {
        const char *key = table.keys[i].path;
        char name[NAME_SIZE];
        uint64_t slips = 0;
        uint64_t most = 0;

        if (strncmp(key, path, above) != 0) {
            continue;
        }
        make_plain(&key[above], strcspn(&key[above], "."), name);
        most = strlen(name) >= LONG_LETTERS ? 2 : 1;
        if (is_shortened(typed, name) || has_unit(typed, name)) {
            most = UINT64_MAX;
        } else if (count_other_letters(typed, name) > most) {
            continue;
        }
        slips = count_slips(typed, name);
        if (slips < fewest && slips <= most) {
            fewest = slips;
            found = key;
            *length = (int)(above + strlen(name));
        }
    }
    return found;
}

bool misspelt_is_parameter(const char *name)
{
    static const char *const beginnings[] = {
        "autovacuum",    "bgwriter_",    "checkpoint_",  "default_transaction_",
        "effective_",    "hot_standby",  "idle_",        "log_min_",
        "max_parallel_", "max_slot_",    "max_standby_", "max_wal_",
        "min_wal_",      "ssl_",         "synchronous_", "tcp_",
        "track_",        "unix_socket_", "wal_"};
    static const char *const endings[] = {
        "_buffers", "_page_cost", "_preload_libraries", "work_mem"};
    static const char *const names[] = {
        "archive_command",
        "archive_mode",
        "archive_timeout",
        "deadlock_timeout",
        "fsync",
        "full_page_writes",
        "huge_pages",
        "jit",
        "lock_timeout",
        "log_checkpoints",
        "log_connections",
        "log_destination",
        "log_directory",
        "log_line_prefix",
        "log_lock_waits",
        "log_statement",
        "logging_collector",
        "password_encryption",
        "search_path",
        "ssl",
        "statement_timeout",
        "timezone"};
    bool found = pgparams_is_shared(name) || pgparams_is_daemons(name);

    for (size_t i = 0; i < ARRAY_SIZE(beginnings); i++) {
        found = found || text_starts_with(name, beginnings[i]);
    }
    for (size_t i = 0; i < ARRAY_SIZE(endings); i++) {
        found = found || text_ends_with(name, endings[i]);
    }
    for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
        found = found || text_equal(name, names[i]);
    }
    return found;
}
