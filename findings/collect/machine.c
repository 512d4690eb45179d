#include "findings/collect/machine.h"

#include "base/assert.h"
#include "base/attr.h"
#include "base/text.h"

#define GIB    (UINT64_C(1) << 30)
#define DAY_MS (UINT64_C(24) * 3600 * 1000)

/* A large disk has room for days with a small part of it, so both the part and the size count. */
#define LOW_PERCENT      15
#define LOW_BYTES        (100 * GIB)
#define CRITICAL_PERCENT 5
#define CRITICAL_BYTES   (20 * GIB)

static double percent_free(const struct machine_disk *disk)
{
    return disk->size_bytes == 0 ? 100
                                 : 100.0 * (double)disk->free_bytes / (double)disk->size_bytes;
}

enum machine_room machine_judge_disk(const struct machine_disk *disk)
{
    const double percent = percent_free(disk);

    if (percent < CRITICAL_PERCENT && disk->free_bytes < CRITICAL_BYTES) {
        return MACHINE_ROOM_CRITICAL;
    }
    return percent < LOW_PERCENT && disk->free_bytes < LOW_BYTES ? MACHINE_ROOM_LOW
                                                                 : MACHINE_ROOM_ENOUGH;
}

uint64_t machine_days_left(const struct machine_certificate *certificate, uint64_t wall_ms)
{
    return certificate->ends_wall_ms > wall_ms ? (certificate->ends_wall_ms - wall_ms) / DAY_MS : 0;
}

static void collect_disk(const struct machine_disk *disk, struct findings *found)
{
    char outlook[MACHINE_OUTLOOK_SIZE + 2];

    text_print(
        outlook, sizeof outlook, "%s%s", disk->outlook[0] != '\0' ? "; " : "", disk->outlook);
    if (disk->error[0] != '\0') {
        findings_add(found, FINDING_DISK_UNWRITABLE, disk->setting, disk->error);
    }
    if (machine_judge_disk(disk) == MACHINE_ROOM_CRITICAL) {
        findings_add(found, FINDING_DISK_NEARLY_FULL, disk->setting, outlook);
    } else if (machine_judge_disk(disk) == MACHINE_ROOM_LOW) {
        findings_add(
            found, FINDING_DISK_LOW, disk->setting,
            finding_number((uint64_t)(100 - percent_free(disk))), outlook);
    }
}

static void collect_certificate(
    const struct machine_certificate *one, uint64_t wall_ms, struct findings *found)
{
    const bool is_of_server = text_equal(one->setting, MACHINE_SERVER_CERTIFICATE);
    const uint64_t days = machine_days_left(one, wall_ms);

    if (one->ends_wall_ms == 0) {
        findings_add(found, FINDING_CERTIFICATE_UNREADABLE, one->setting);
    } else if (one->ends_wall_ms <= wall_ms && is_of_server) {
        findings_add(found, FINDING_SERVER_CERTIFICATE_EXPIRED);
    } else if (one->ends_wall_ms <= wall_ms) {
        findings_add(
            found, FINDING_CERTIFICATE_EXPIRED, one->setting,
            finding_number((wall_ms - one->ends_wall_ms) / DAY_MS));
    } else if (days < MACHINE_CERTIFICATE_DAYS) {
        findings_add(
            found, FINDING_CERTIFICATE_EXPIRES, one->setting, finding_number(days),
            is_of_server ? "SELECT pg_reload_conf()" : "systemctl reload pgbaton");
    }
}

void machine_keep_in_use(
    struct machine *now, const struct machine *before, bool daemon_has_read, bool server_has_read)
{
    for (uint32_t i = 0; i < now->certificate_count && i < before->certificate_count; i++) {
        const struct machine_certificate *old = &before->certificates[i];
        struct machine_certificate *one = &now->certificates[i];

        if (!(text_equal(one->setting, MACHINE_SERVER_CERTIFICATE) ? server_has_read
                                                                   : daemon_has_read) &&
            text_equal(one->setting, old->setting) && old->ends_wall_ms != 0 &&
            old->ends_wall_ms < one->ends_wall_ms) {
            one->ends_wall_ms = old->ends_wall_ms;
        }
    }
}

void machine_collect(const struct machine *machine, uint64_t wall_ms, struct findings *found)
{
    for (uint32_t i = 0; i < machine->disk_count; i++) {
        collect_disk(&machine->disks[i], found);
    }
    for (uint32_t i = 0; i < machine->certificate_count; i++) {
        collect_certificate(&machine->certificates[i], wall_ms, found);
    }
    if (machine->watchdog == MACHINE_WATCHDOG_MISSING) {
        findings_add(found, FINDING_WATCHDOG_MISSING);
    } else if (machine->watchdog == MACHINE_WATCHDOG_REFUSED) {
        findings_add(found, FINDING_WATCHDOG_REFUSED);
    }
    if (machine->is_known && !machine->is_clock_kept) {
        findings_add(found, FINDING_CLOCK_NOT_KEPT);
    }
}

const char *machine_watchdog_name(enum machine_watchdog watchdog)
{
    static const char *const names[] = {
        [MACHINE_WATCHDOG_OFF] = "off",
        [MACHINE_WATCHDOG_READY] = "ready",
        [MACHINE_WATCHDOG_MISSING] = "missing",
        [MACHINE_WATCHDOG_REFUSED] = "refused",
    };

    ASSERT((size_t)watchdog < ARRAY_SIZE(names));
    return names[watchdog];
}

/* A path that is too long is left out: the daemon has refused it already. */
static bool fill(
    struct machine_place *place, const char *setting, const char *dir, const char *path)
{
    struct text text;

    text_copy_cut(place->setting, sizeof place->setting, setting);
    text_init(&text, place->path, sizeof place->path);
    if (dir != NULL && path[0] != '/') {
        text_addf(&text, "%s/", dir);
    }
    text_add(&text, path);
    return !text_overflowed(&text);
}

static void add_dir(
    struct machine_places *places, const char *setting, const char *dir, const char *path)
{
    ASSERT(places->dir_count < ARRAY_SIZE(places->dirs));
    if (path != NULL && path[0] != '\0' &&
        fill(&places->dirs[places->dir_count], setting, dir, path)) {
        places->dir_count++;
    }
}

static void add_file(
    struct machine_places *places, const char *setting, const char *dir, const char *path,
    bool is_authorities)
{
    ASSERT(places->file_count < ARRAY_SIZE(places->files));
    if (path != NULL && path[0] != '\0' &&
        fill(&places->files[places->file_count], setting, dir, path)) {
        places->files[places->file_count++].is_authorities = is_authorities;
    }
}

/* PostgreSQL uses TLS only if `ssl` is on, and then it has a name for the file. */
static void add_server_certificate(
    struct machine_places *places, const struct conf_postgresql *postgresql, const char *in_use)
{
    const struct node *parameters = postgresql->parameters;
    const char *file = node_text(tree_child_nocase(parameters, "ssl_cert_file"));
    bool is_on = false;

    if (in_use[0] != '\0') {
        add_file(places, MACHINE_SERVER_CERTIFICATE, postgresql->data_dir, in_use, false);
    } else if (node_bool(tree_child_nocase(parameters, "ssl"), &is_on) && is_on) {
        add_file(
            places, MACHINE_SERVER_CERTIFICATE, postgresql->data_dir,
            file != NULL ? file : "server.crt", false);
    }
}

void machine_find_places(
    const struct conf *conf, const struct conf_postgresql *postgresql, const char *certificate,
    struct machine_places *places)
{
    *places = (struct machine_places){.dir_count = 0};
    add_dir(places, "raft.data_dir", NULL, conf->raft.data_dir);
    add_file(places, "raft.certfile", NULL, conf->raft.certfile, false);
    add_file(places, "raft.cafile", NULL, conf->raft.cafile, true);
    add_file(places, "restapi.certfile", NULL, conf->restapi.certfile, false);
    add_file(places, "restapi.cafile", NULL, conf->restapi.cafile, true);
    if (conf->witness) {
        return;
    }
    add_dir(places, "postgresql.data_dir", NULL, postgresql->data_dir);
    if (postgresql->data_dir != NULL) {
        add_dir(places, "pg_wal", postgresql->data_dir, "pg_wal");
    }
    add_server_certificate(places, postgresql, certificate);
    if (conf->watchdog.mode != CONF_WATCHDOG_OFF && conf->watchdog.device != NULL) {
        text_copy_cut(places->watchdog, sizeof places->watchdog, conf->watchdog.device);
    }
}
