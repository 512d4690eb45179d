#include "cli/setup/import_parameters.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "cli/kit/dirs_sys.h"
#include "conf/pgparams.h"
#include "conf/size_sys.h"
#include "conf/value.h"

#define PAGE_BYTES 8192

/* --- Values --- */

/* PostgreSQL also takes the beginning of such a word. */
static bool abbreviates(const char *value, const char *word)
{
    return value[0] != '\0' && strncasecmp(value, word, strlen(value)) == 0;
}

static bool is_off(const char *value)
{
    return abbreviates(value, "off") || abbreviates(value, "false") || abbreviates(value, "no") ||
           text_equal(value, "0");
}

static bool demands_huge_pages(const char *value)
{
    return !is_off(value) && !text_equal_nocase(value, "try");
}

/* A unit may follow the number. */
static bool is_zero(const char *value)
{
    char *end = NULL;

    return strtod(value, &end) <= 0 && end != value;
}

static bool is_minimal(const char *level)
{
    return text_equal_nocase(level, "minimal");
}

static bool is_of_initdb(const char *buffers)
{
    return text_equal(buffers, "128MB");
}

/* A prefix that somebody has chosen stays, because a tool may read the log by it. */
static bool is_of_package(const char *prefix)
{
    static const char debian[] = "%m [%p] %q%u@%d ";
    static const char postgresql[] = "%m [%p] ";

    return text_equal(prefix, debian) || text_equal(prefix, postgresql);
}

static bool takes_most_memory(const char *buffers)
{
    const int64_t half = (int64_t)(size_own().memory_bytes / 2);
    int64_t size = 0;

    if (value_count(buffers, &size)) {
        return size > half / PAGE_BYTES;
    }
    return value_bytes(buffers, &size) && size > half;
}

static bool is_closed(const char *dir)
{
    return dir[0] == '/' && !file_is_writable(dir);
}

static bool has_closed(const char *dirs)
{
    for (const char *at = dirs; *at != '\0'; at += strcspn(at, ",")) {
        size_t length;

        at += strspn(at, ", \"");
        length = strcspn(at, ",\"");
        while (length > 0 && at[length - 1] == ' ') {
            length--;
        }
        if (is_closed(DIRS_PATH("%.*s", (int)length, at))) {
            return true;
        }
    }
    return false;
}

/* --- The table --- */

#define ALWAYS          (IMPORT_OF_SERVER | IMPORT_OF_BACKUP)
#define BACKUP          IMPORT_OF_BACKUP
#define NEW_CERTIFICATE IMPORT_GETS_CERTIFICATE

#define OLD_CLUSTER  "it belongs to the old cluster"
#define OLD_ARCHIVE  "the new cluster must not archive as the old one did"
#define OLD_FILES    "it belongs to the certificates of the old machines"
#define OLD_MEMORY   "it was chosen for the memory of the old machines"
#define NO_DIRECTORY "it specifies a directory that PostgreSQL cannot write to on this machine"

/* The first row that fits counts. */
static const struct rule {
    const char *name;
    unsigned facts;                  /* The row counts if one of these holds, ... */
    bool (*fits)(const char *value); /* ... and only for such a value; NULL: for each. */
    const char *why;                 /* NULL: the user is not told, and a comment has the reason. */
} rules[] = {
  /* clang-format off */
    /* These would win over values that the cluster needs. */
    {"wal_log_hints", ALWAYS, is_off,
     "the cluster enables it, so that pg_rewind can rewind a former primary"},
    {"archive_timeout", IMPORT_GETS_BACKUPS, is_zero,
     "the cluster sets it to 5min, so that commits are archived even when there is little activity"},
    {"log_line_prefix", ALWAYS, is_of_package,
     "the cluster sets a prefix with the SQLSTATE, so that it can count the errors in the log"},
    {"shared_buffers", IMPORT_TUNES, is_of_initdb,
     "it has the initdb default, and --tune chooses a value for these machines"},
    {"wal_level", IMPORT_OF_SERVER, is_minimal, "the level minimal does not write enough WAL for replicas"},
    /* No server with this level has backups, so the line is SETTINGS_CLOSED_LINE. */
    {"wal_level", BACKUP, is_minimal, NULL},

    /* These have no effect so far, and would keep `backup enable` from working. */
    {"archive_mode",    IMPORT_HAS_NO_ARCHIVE, NULL, NULL},
    {"archive_command", IMPORT_HAS_NO_ARCHIVE, NULL, NULL},
    /* These would win over the cluster's TLS, which the user is told about. */
    {"ssl",           NEW_CERTIFICATE, NULL, NULL},
    {"ssl_cert_file", NEW_CERTIFICATE, NULL, NULL},
    {"ssl_key_file",  NEW_CERTIFICATE, NULL, NULL},
    /* These name places that only Debian's tools on the old machine make and read. */
    {"external_pid_file",    ALWAYS, NULL, NULL},
    {"stats_temp_directory", ALWAYS, NULL, NULL},

    {"archive_mode",               BACKUP, NULL,               OLD_ARCHIVE},
    {"archive_command",            BACKUP, NULL,               OLD_ARCHIVE},
    {"archive_library",            BACKUP, NULL,               OLD_ARCHIVE},
    {"synchronized_standby_slots", BACKUP, NULL,               "backups do not include replication slots"},
    {"ssl",                        BACKUP, NULL,               OLD_FILES},
    {"ssl_cert_file",              BACKUP, NULL,               OLD_FILES},
    {"ssl_key_file",               BACKUP, NULL,               OLD_FILES},
    {"ssl_ca_file",                BACKUP, NULL,               OLD_FILES},
    {"ssl_crl_file",               BACKUP, NULL,               OLD_FILES},
    {"ssl_crl_dir",                BACKUP, NULL,               OLD_FILES},
    {"ssl_dh_params_file",         BACKUP, NULL,               OLD_FILES},
    {"ssl_passphrase_command",     BACKUP, NULL,               OLD_FILES},
    {"log_directory",              BACKUP, is_closed,          NO_DIRECTORY},
    {"unix_socket_directories",    BACKUP, has_closed,         NO_DIRECTORY},
    {"huge_pages",                 BACKUP, demands_huge_pages, OLD_MEMORY},
    {"shared_buffers",             BACKUP, takes_most_memory,  OLD_MEMORY},
    {"timescaledb.max_background_workers", IMPORT_IS_COPY, NULL, "a copy does not run jobs"},
  /* clang-format on */
};

static void tell(const char *name, const char *why)
{
    (void)printf("- The parameter %s is omitted, because %s.\n", name, why);
}

bool import_keeps(const char *name, const char *value, unsigned facts)
{
    for (size_t i = 0; i < ARRAY_SIZE(rules); i++) {
        const struct rule *rule = &rules[i];

        if (text_equal_nocase(name, rule->name) && (rule->facts & facts) != 0 &&
            (rule->fits == NULL || rule->fits(value))) {
            if (rule->why != NULL) {
                tell(name, rule->why);
            }
            return false;
        }
    }
    if (!pgparams_is_daemons(name)) {
        return true;
    }
    /* A server of this machine keeps its places, and each way in tells of the port itself. */
    if ((facts & IMPORT_OF_BACKUP) != 0 && !text_equal_nocase(name, "port")) {
        tell(name, OLD_CLUSTER);
    }
    return false;
}
