/*
 * findings/collect/machine.h - what a node's machine has to offer, and for how long yet: space on
 * its disks, certificates, a watchdog, a clock that is kept right. Pure.
 *
 * The daemon looks every few seconds and tells it in GET /state. `pgbatonctl check` looks by itself
 * where no daemon runs yet. Both look with machine_sys.h.
 */
#ifndef PGBATON_FINDINGS_COLLECT_MACHINE_H
#define PGBATON_FINDINGS_COLLECT_MACHINE_H

#include <stdbool.h>
#include <stdint.h>

#include "conf/conf.h"
#include "findings/finding.h"

#define MACHINE_DISKS_MAX        3
#define MACHINE_CERTIFICATES_MAX 5
#define MACHINE_SETTING_SIZE     48
#define MACHINE_PATH_SIZE        1024
#define MACHINE_LIBC_SIZE        32
#define MACHINE_ERROR_SIZE       48
#define MACHINE_OUTLOOK_SIZE     160

struct machine_disk {
    char setting[MACHINE_SETTING_SIZE]; /* "postgresql.data_dir": whose disk it is. */
    uint64_t free_bytes;
    uint64_t size_bytes;
    char error[MACHINE_ERROR_SIZE];     /* Why nothing can be written there; "" if it can. */
    char outlook[MACHINE_OUTLOOK_SIZE]; /* See growth_describe(). Only a daemon knows it. */
};

enum machine_room {
    MACHINE_ROOM_ENOUGH,
    MACHINE_ROOM_LOW,
    MACHINE_ROOM_CRITICAL,
};

/* A file system that knows no size has enough. */
enum machine_room machine_judge_disk(const struct machine_disk *disk);

#define MACHINE_SERVER_CERTIFICATE "postgresql.parameters.ssl_cert_file"

struct machine_certificate {
    char setting[MACHINE_SETTING_SIZE];
    uint64_t ends_wall_ms; /* When it expires. 0: the file cannot be read. */
};

/* A certificate with fewer days left is a finding. */
#define MACHINE_CERTIFICATE_DAYS 30

/* Whole days; 0 if it has expired, or cannot be read. */
uint64_t machine_days_left(const struct machine_certificate *certificate, uint64_t wall_ms);

/* Whether the guard could open the watchdog of the settings. */
enum machine_watchdog {
    MACHINE_WATCHDOG_OFF, /* The settings want none. */
    MACHINE_WATCHDOG_READY,
    MACHINE_WATCHDOG_MISSING,
    MACHINE_WATCHDOG_REFUSED, /* This user may not write to it. */
};

/* "off", "ready", "missing", "refused" */
const char *machine_watchdog_name(enum machine_watchdog watchdog);

struct machine {
    bool is_known;      /* False until somebody has looked. */
    bool is_clock_kept; /* A time service keeps the clock of this machine. */
    /* "glibc 2.36". PostgreSQL sorts text by its rules. On a node with another version, an index
     * may miss rows. */
    char libc[MACHINE_LIBC_SIZE];
    enum machine_watchdog watchdog;
    uint32_t disk_count;
    struct machine_disk disks[MACHINE_DISKS_MAX]; /* Each disk once. */
    uint32_t wal_disk;  /* Which of them has pg_wal. Only the daemon itself knows it. */
    uint32_t data_disk; /* The same for the data directory. */
    uint32_t certificate_count;
    struct machine_certificate certificates[MACHINE_CERTIFICATES_MAX];
};

/* A renewed file helps only after a reload. So a certificate of `now` keeps the earlier end that it
 * had `before`, unless its user has read it again since. */
void machine_keep_in_use(
    struct machine *now, const struct machine *before, bool daemon_has_read, bool server_has_read);

/* Adds the findings of the topic MACHINE. */
void machine_collect(const struct machine *machine, uint64_t wall_ms, struct findings *found);

struct machine_place {
    char setting[MACHINE_SETTING_SIZE];
    char path[MACHINE_PATH_SIZE];
    bool is_authorities; /* The file may have several, and the one that lasts longest counts. */
};

/* Where to look. It has copies of all texts, so another thread can use it. */
struct machine_places {
    char watchdog[MACHINE_PATH_SIZE]; /* "": none is wanted. */
    uint32_t dir_count;
    struct machine_place dirs[MACHINE_DISKS_MAX];
    uint32_t file_count;
    struct machine_place files[MACHINE_CERTIFICATES_MAX];
};

/* `postgresql` is the section that is in effect. `certificate` is the file that its server uses, or
 * "" for that of the settings. */
void machine_find_places(
    const struct conf *conf, const struct conf_postgresql *postgresql, const char *certificate,
    struct machine_places *places);

#endif
