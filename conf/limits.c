#include "conf/limits.h"

#include <string.h>

#include "base/assert.h"
#include "conf/conf.h"

#define NAME_BYTES (CONF_NAME_MAX - 1) /* As in PostgreSQL. */
#define PARAMETERS "postgresql.parameters*"
#define LINES      "postgresql.pg_hba* postgresql.pg_ident* bootstrap.pg_hba"

static const struct limits_row rows[] = {
  /* clang-format off */
    {"bootstrap.dcs", LIMITS_CONFIG_BYTES, LIMITS_JSON, false},
    {LINES, 512 << 10, LIMITS_ALL_TEXT, false},
    {PARAMETERS, LIMITS_PARAMETERS, LIMITS_ITEMS, false},
    {PARAMETERS " postgresql.recovery_conf", 8000, LIMITS_ITEM_TEXT, false},
    {PARAMETERS " postgresql.recovery_conf", 200 << 10, LIMITS_ALL_TEXT, false},
    {"postgresql.recovery_conf", LIMITS_RECOVERY_SETTINGS, LIMITS_ITEMS, false},
    {"slots ignore_slots", CONF_SLOTS_MAX, LIMITS_ITEMS, true},
    {"accept_findings", 2000, LIMITS_ALL_TEXT, false},
    {"tags", LIMITS_TAGS_BYTES, LIMITS_JSON, false},
    {"scope name", NAME_BYTES, LIMITS_TEXT, true},
    {"postgresql.authentication.*.username postgresql.database postgresql.config_base_name "
     "postgresql.krbsrvname tags.replicatefrom slots.*.database slots.*.plugin "
     "standby_cluster.primary_slot_name", NAME_BYTES, LIMITS_TEXT, false},
    /* PostgreSQL cuts primary_conninfo after 1,023 bytes. */
    {"postgresql.authentication.*.sslkey postgresql.authentication.*.sslcert "
     "postgresql.authentication.*.sslrootcert postgresql.authentication.*.sslcrl*", 150,
     LIMITS_TEXT, false},
    {"postgresql.*.command bootstrap.*.command", LIMITS_COMMAND_BYTES, LIMITS_TEXT, false},
    {"bootstrap.initdb postgresql.basebackup postgresql.rewind", 64, LIMITS_ITEMS, false},
    {"bootstrap.initdb postgresql.basebackup postgresql.rewind", 8000, LIMITS_ALL_TEXT, false},
    {"bootstrap.users", 1000, LIMITS_ITEMS, false},
    {"bootstrap.users", NAME_BYTES, LIMITS_ITEM_NAME, false},
    {"bootstrap.users.*.options", 1000, LIMITS_ALL_TEXT, false},
    {"standby_cluster.host", 250, LIMITS_TEXT, false},
    {"raft.partner_addrs raft.moved_addrs", CONF_PARTNERS_MAX, LIMITS_ITEMS, true},
    {"raft.bind_addr", 1, LIMITS_ITEMS, false},
    {"restapi.listen", 8, LIMITS_ITEMS, false},
    {"restapi.allowlist", LIMITS_ALLOWED, LIMITS_ITEMS, false},
    {"restapi.http*_extra_headers", 2000, LIMITS_ALL_TEXT, false},
    {"log.static_fields", 1023, LIMITS_JSON, false},
    {"vip", 4, LIMITS_ITEMS, false},
    {"vip_interface", 15, LIMITS_TEXT, false},
    {"pgbouncer.hosts", CONF_POOLERS_MAX, LIMITS_ITEMS, true},
    {"pgbouncer.hosts", CONF_HOST_MAX - 1, LIMITS_ITEM_TEXT, false},
    {"pgbouncer.databases", CONF_DATABASES_MAX, LIMITS_ITEMS, true},
  /* clang-format on */
};

const struct limits_row *limits_rows(size_t *count)
{
    *count = ARRAY_SIZE(rows);
    return rows;
}

/* `pattern` ends at a blank. A * takes as few letters as it can. */
static bool matches(const char *pattern, const char *path)
{
    for (; *pattern != '\0' && *pattern != ' '; pattern++) {
        if (*pattern == '*') {
            while (*path != '\0' && *path != '.' && *path != pattern[1]) {
                path++;
            }
        } else if (*pattern != *path++) {
            return false;
        }
    }
    return *path == '\0';
}

const struct limits_row *limits_find(const char *path, enum limits_measure measure)
{
    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        for (const char *at = rows[i].paths; rows[i].measure == measure && *at != '\0';) {
            if (matches(at, path)) {
                return &rows[i];
            }
            at += strcspn(at, " ");
            at += strspn(at, " ");
        }
    }
    return NULL;
}

const char *limits_unit(enum limits_measure measure, size_t count)
{
    switch (measure) {
    case LIMITS_TEXT:
        return "bytes";
    case LIMITS_ITEMS:
        return count == 1 ? "item" : "items";
    case LIMITS_ITEM_TEXT:
        return "bytes in one value";
    case LIMITS_ITEM_NAME:
        return "bytes in one name";
    case LIMITS_ALL_TEXT:
        return "bytes in total";
    case LIMITS_JSON:
        return "bytes as JSON";
    }
    UNREACHABLE();
}
