#include "pgfiles/controldata.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/text.h"

#define ADVICE \
    "; run it manually, and check that postgresql.bin_dir matches the version of the data"

#define VALUE_SIZE 128

/* The file begins with the system identifier and the version of its own format. */
#define CATALOG_OFFSET 12 /* catalog_version_no */
#define STATE_OFFSET   16 /* state */

static const char *const state_names[] = {
    [CONTROL_STATE_UNKNOWN] = "unknown",
    [CONTROL_STATE_STARTING_UP] = "starting up",
    [CONTROL_STATE_SHUT_DOWN] = "shut down",
    [CONTROL_STATE_SHUT_DOWN_IN_RECOVERY] = "shut down in recovery",
    [CONTROL_STATE_SHUTTING_DOWN] = "shutting down",
    [CONTROL_STATE_IN_CRASH_RECOVERY] = "in crash recovery",
    [CONTROL_STATE_IN_ARCHIVE_RECOVERY] = "in archive recovery",
    [CONTROL_STATE_IN_PRODUCTION] = "in production",
};

/* The file has the byte order of its machine. */
struct controldata_head controldata_read_head(const uint8_t *bytes, size_t size)
{
    /* In the order of PostgreSQL's DBState. */
    static const enum control_state states[] = {
        CONTROL_STATE_STARTING_UP,           CONTROL_STATE_SHUT_DOWN,
        CONTROL_STATE_SHUT_DOWN_IN_RECOVERY, CONTROL_STATE_SHUTTING_DOWN,
        CONTROL_STATE_IN_CRASH_RECOVERY,     CONTROL_STATE_IN_ARCHIVE_RECOVERY,
        CONTROL_STATE_IN_PRODUCTION,
    };
    struct controldata_head head = {.state = CONTROL_STATE_UNKNOWN};
    uint32_t state;

    if (size >= CATALOG_OFFSET + sizeof head.catalog_version) {
        memcpy(&head.system_identifier, bytes, sizeof head.system_identifier);
        memcpy(&head.catalog_version, &bytes[CATALOG_OFFSET], sizeof head.catalog_version);
    }
    if (size >= CONTROLDATA_HEAD_BYTES) {
        memcpy(&state, &bytes[STATE_OFFSET], sizeof state);
        head.state = state < ARRAY_SIZE(states) ? states[state] : CONTROL_STATE_UNKNOWN;
    }
    return head;
}

/* The value behind "<label>:" at the start of a line; false if there is no such line. */
static bool find_value(const char *text, const char *label, char value[VALUE_SIZE])
{
    const size_t length = strlen(label);
    const char *line = text;

    while (line != NULL && *line != '\0') {
        if (strncmp(line, label, length) == 0 && line[length] == ':') {
            const char *from = &line[length + 1];
            size_t size;

            from += strspn(from, " \t");
            size = strcspn(from, "\r\n");
            if (size >= VALUE_SIZE) {
                return false;
            }
            memcpy(value, from, size);
            value[size] = '\0';
            return true;
        }
        line = strchr(line, '\n');
        line = line == NULL ? NULL : &line[1];
    }
    return false;
}

static bool get_u64(const char *text, const char *label, uint64_t *number)
{
    char value[VALUE_SIZE];
    char *end;

    if (!find_value(text, label, value) || value[0] < '0' || value[0] > '9') {
        return false;
    }
    errno = 0;
    *number = strtoull(value, &end, 10);
    return errno == 0 && *end == '\0';
}

static bool get_u32(const char *text, const char *label, uint32_t *number)
{
    uint64_t wide = 0;

    if (!get_u64(text, label, &wide) || wide > UINT32_MAX) {
        return false;
    }
    *number = (uint32_t)wide;
    return true;
}

static bool get_lsn(const char *text, const char *label, uint64_t *lsn)
{
    char value[VALUE_SIZE];

    return find_value(text, label, value) && pg_lsn_parse(value, lsn);
}

static bool get_state(const char *text, enum control_state *state)
{
    char value[VALUE_SIZE];

    if (!find_value(text, "Database cluster state", value)) {
        return false;
    }
    *state = CONTROL_STATE_UNKNOWN;
    for (size_t i = 1; i < ARRAY_SIZE(state_names); i++) {
        if (text_equal(value, state_names[i])) {
            *state = (enum control_state)i;
        }
    }
    return *state != CONTROL_STATE_UNKNOWN;
}

static bool get_switches(const char *text, struct controldata *control)
{
    char value[VALUE_SIZE];
    uint32_t checksum_version = 0;

    if (!find_value(text, "wal_log_hints setting", value)) {
        return false;
    }
    control->wal_log_hints = text_equal(value, "on");
    control->is_minimal =
        find_value(text, "wal_level setting", value) && text_equal(value, "minimal");
    control->is_logical =
        find_value(text, "wal_level setting", value) && text_equal(value, "logical");
    control->track_commit_timestamp =
        find_value(text, "track_commit_timestamp setting", value) && text_equal(value, "on");
    if (!get_u32(text, "Data page checksum version", &checksum_version)) {
        return false;
    }
    control->data_checksums = checksum_version != 0;
    return true;
}

bool controldata_warns(const char *text)
{
    /* The first letter is a capital one in some versions. */
    return strstr(text, "alculated CRC checksum does not match") != NULL;
}

bool controldata_is_identifier(const char *text, uint64_t identifier)
{
    char *end;

    if (text == NULL || text[0] == '\0') {
        return false;
    }
    errno = 0;
    /* strtoull() turns a negative number into the unsigned one with the same bits. */
    return strtoull(text, &end, 10) == identifier && errno == 0 && *end == '\0';
}

enum status controldata_parse(const char *text, struct controldata *control, struct err *err)
{
    const struct {
        const char *label;
        uint64_t *lsn;
    } lsns[] = {
        {"Latest checkpoint location",        &control->checkpoint_lsn  },
        {"Latest checkpoint's REDO location", &control->redo_lsn        },
        {"Minimum recovery ending location",  &control->min_recovery.lsn},
        {"Backup start location",             &control->backup_start_lsn},
    };
    const struct {
        const char *label;
        uint32_t *number;
    } numbers[] = {
        {"Latest checkpoint's TimeLineID",     &control->timeline                 },
        {"Min recovery ending loc's timeline", &control->min_recovery.timeline    },
        {"WAL block size",                     &control->page_bytes               },
        {"Bytes per WAL segment",              &control->segment_bytes            },
        {"max_connections setting",            &control->max_connections          },
        {"max_worker_processes setting",       &control->max_worker_processes     },
        {"max_wal_senders setting",            &control->max_wal_senders          },
        {"max_prepared_xacts setting",         &control->max_prepared_transactions},
        {"max_locks_per_xact setting",         &control->max_locks_per_transaction},
    };

    *control = (struct controldata){0};
    if (controldata_warns(text)) {
        return ERR(err, CORRUPT, CONTROLDATA_DAMAGED);
    }
    if (!get_u64(text, "Database system identifier", &control->system_identifier)) {
        return ERR(err, INVALID, "pg_controldata printed no system identifier" ADVICE);
    }
    if (!get_state(text, &control->state)) {
        return ERR(err, INVALID, "pg_controldata printed no known cluster state" ADVICE);
    }
    for (size_t i = 0; i < ARRAY_SIZE(lsns); i++) {
        if (!get_lsn(text, lsns[i].label, lsns[i].lsn)) {
            return ERR(err, INVALID, "pg_controldata printed no \"%s\"" ADVICE, lsns[i].label);
        }
    }
    for (size_t i = 0; i < ARRAY_SIZE(numbers); i++) {
        if (!get_u32(text, numbers[i].label, numbers[i].number)) {
            return ERR(err, INVALID, "pg_controldata printed no \"%s\"" ADVICE, numbers[i].label);
        }
    }
    if (!get_switches(text, control)) {
        return ERR(
            err, INVALID, "pg_controldata printed no wal_log_hints or checksum setting" ADVICE);
    }
    if (control->page_bytes < 512 || control->segment_bytes < control->page_bytes) {
        return ERR(err, INVALID, "pg_controldata printed invalid WAL sizes" ADVICE);
    }
    return STATUS_OK;
}

bool controldata_is_clean(const struct controldata *control)
{
    return control->state == CONTROL_STATE_SHUT_DOWN ||
           control->state == CONTROL_STATE_SHUT_DOWN_IN_RECOVERY;
}

bool controldata_has_all(const struct controldata *standby, const struct controldata *primary)
{
    return primary->state == CONTROL_STATE_SHUT_DOWN &&
           standby->state == CONTROL_STATE_SHUT_DOWN_IN_RECOVERY &&
           standby->system_identifier == primary->system_identifier &&
           standby->timeline == primary->timeline &&
           standby->checkpoint_lsn == primary->checkpoint_lsn;
}

bool controldata_is_primarys(const struct controldata *control)
{
    return control->state == CONTROL_STATE_IN_PRODUCTION ||
           control->state == CONTROL_STATE_SHUTTING_DOWN ||
           control->state == CONTROL_STATE_SHUT_DOWN ||
           control->state == CONTROL_STATE_IN_CRASH_RECOVERY;
}

bool controldata_was_reset(const struct controldata *control)
{
    return control->is_minimal && control->max_wal_senders > 0;
}

struct pg_position controldata_end(const struct controldata *control)
{
    if (control->min_recovery.lsn > control->redo_lsn) {
        return control->min_recovery;
    }
    return (struct pg_position){.timeline = control->timeline, .lsn = control->redo_lsn};
}
