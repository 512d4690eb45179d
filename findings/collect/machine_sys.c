#include "findings/collect/machine_sys.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/timex.h>
#include <unistd.h>

#include "base/text.h"
#include "findings/collect/certificate_gnutls.h"

/* A directory that will be made later gets its place where the nearest one above it is. */
static bool find_existing(char *path, struct stat *info)
{
    while (stat(path, info) != 0) {
        char *slash = strrchr(path, '/');

        if (slash == NULL || text_equal(path, "/")) {
            return false;
        }
        slash[slash == path ? 1 : 0] = '\0';
    }
    return true;
}

/*
 * After an error the kernel makes a file system read-only. A quiet cluster writes nothing to the
 * disk of its log, so nobody would notice before the next change of primary, and then on all nodes
 * at once if they have the same storage. A file without a name leaves nothing behind.
 */
static void try_to_write(const char *dir, char error[MACHINE_ERROR_SIZE])
{
    const int fd = open(dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);

    if (fd != -1) {
        (void)close(fd);
    } else if (errno == EROFS || errno == EIO) { /* Others say something of the rights, say. */
        text_copy_cut(error, MACHINE_ERROR_SIZE, strerror(errno));
    }
}

/* Two directories on one disk are told once. */
static void look_at_disks(const struct machine_places *places, bool writes, struct machine *machine)
{
    dev_t known[MACHINE_DISKS_MAX] = {0};

    machine->disk_count = 0;
    for (uint32_t i = 0; i < places->dir_count; i++) {
        struct machine_disk *disk = &machine->disks[machine->disk_count];
        struct statvfs volume;
        struct stat info;
        char path[MACHINE_PATH_SIZE];
        uint32_t place = 0;

        memcpy(path, places->dirs[i].path, sizeof path);
        if (!find_existing(path, &info) || statvfs(path, &volume) != 0) {
            continue;
        }
        while (place < machine->disk_count && known[place] != info.st_dev) {
            place++;
        }
        machine->wal_disk = place; /* pg_wal is the last of the directories. */
        if (text_equal(places->dirs[i].setting, "postgresql.data_dir")) {
            machine->data_disk = place;
        }
        if (place == machine->disk_count) {
            memcpy(disk->setting, places->dirs[i].setting, sizeof disk->setting);
            /* What root keeps for itself is no use to PostgreSQL. */
            disk->free_bytes = (uint64_t)volume.f_bavail * volume.f_frsize;
            disk->size_bytes =
                (uint64_t)(volume.f_blocks - volume.f_bfree + volume.f_bavail) * volume.f_frsize;
            if (writes && text_equal(path, places->dirs[i].path)) {
                try_to_write(path, disk->error);
            }
            known[machine->disk_count++] = info.st_dev;
        }
    }
}

/* The kernel knows whether somebody disciplines its clock: chrony, ntpd, systemd-timesyncd. */
static bool is_clock_kept(void)
{
    struct timex timex = {.modes = 0};
    const int state = adjtimex(&timex);

    return state != -1 && state != TIME_ERROR;
}

/* It must not be opened: this would arm it. */
static enum machine_watchdog look_at_watchdog(const char *device)
{
    if (device[0] == '\0') {
        return MACHINE_WATCHDOG_OFF;
    }
    if (access(device, F_OK) != 0) {
        return MACHINE_WATCHDOG_MISSING;
    }
    return access(device, W_OK) == 0 ? MACHINE_WATCHDOG_READY : MACHINE_WATCHDOG_REFUSED;
}

/* A file of authorities may have hundreds, so what is known of it stays. */
static void look_at_certificates(const struct machine_places *places, struct machine *machine)
{
    for (uint32_t i = 0; i < places->file_count; i++) {
        const struct machine_place *file = &places->files[i];
        struct machine_certificate *found = &machine->certificates[i];

        if (!file->is_authorities || !text_equal(found->setting, file->setting)) {
            memcpy(found->setting, file->setting, sizeof found->setting);
            found->ends_wall_ms = certificate_ends(file->path, file->is_authorities);
        }
    }
    machine->certificate_count = places->file_count;
}

void machine_look(const struct machine_places *places, struct machine *machine)
{
    *machine = (struct machine){.is_known = true, .is_clock_kept = is_clock_kept()};
    if (confstr(_CS_GNU_LIBC_VERSION, machine->libc, sizeof machine->libc) == 0) {
        machine->libc[0] = '\0'; /* Another C library. */
    }
    machine->watchdog = look_at_watchdog(places->watchdog);
    look_at_disks(places, true, machine);
    look_at_certificates(places, machine);
}

void machine_look_again(const struct machine_places *places, struct machine *machine)
{
    look_at_disks(places, false, machine);
    look_at_certificates(places, machine);
}
