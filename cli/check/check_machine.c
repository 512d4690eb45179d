#include "cli/check/check_machine.h"

#include "base/assert.h"
#include "cli/member.h"

#define GIB    (UINT64_C(1) << 30)
#define DAY_MS (UINT64_C(24) * 3600 * 1000)

#define CERTIFICATE_WARN_DAYS 30

static void read_disks(const struct node *list, struct machine *machine)
{
    const struct node *item = list == NULL ? NULL : list->first;

    for (; item != NULL && machine->disk_count < MACHINE_DISKS_MAX; item = item->next) {
        struct machine_disk *disk = &machine->disks[machine->disk_count++];

        text_copy_cut(disk->setting, sizeof disk->setting, member_field(item, "setting"));
        disk->free_bytes = member_number(item, "free_bytes");
        disk->size_bytes = member_number(item, "size_bytes");
        text_copy_cut(disk->error, sizeof disk->error, member_field(item, "error"));
    }
}

static void read_certificates(const struct node *list, struct machine *machine)
{
    const struct node *item = list == NULL ? NULL : list->first;

    for (; item != NULL && machine->certificate_count < MACHINE_CERTIFICATES_MAX;
         item = item->next) {
        struct machine_certificate *found = &machine->certificates[machine->certificate_count++];

        text_copy_cut(found->setting, sizeof found->setting, member_field(item, "setting"));
        found->ends_wall_ms = member_number(item, "ends_ms");
    }
}

static enum machine_watchdog read_watchdog(const char *name)
{
    for (int i = MACHINE_WATCHDOG_OFF; i <= MACHINE_WATCHDOG_REFUSED; i++) {
        if (text_equal(name, machine_watchdog_name((enum machine_watchdog)i))) {
            return (enum machine_watchdog)i;
        }
    }
    return MACHINE_WATCHDOG_OFF; /* A newer version may know more. */
}

void check_read_machine(const struct node *map, struct machine *machine)
{
    *machine = (struct machine){.is_known = map != NULL && map->kind == NODE_MAP};
    if (!machine->is_known) {
        return;
    }
    machine->is_clock_kept = member_flag(map, "clock_kept");
    text_copy_cut(machine->libc, sizeof machine->libc, member_field(map, "libc"));
    machine->watchdog = read_watchdog(member_field(map, "watchdog"));
    read_disks(tree_child(map, "disks"), machine);
    read_certificates(tree_child(map, "certificates"), machine);
}

static void check_disk(struct check *check, const char *member, const struct machine_disk *disk)
{
    const enum machine_room room = machine_judge_disk(disk);
    const enum check_state state = room == MACHINE_ROOM_CRITICAL ? CHECK_WRONG
                                   : room == MACHINE_ROOM_LOW    ? CHECK_WARNING
                                                                 : CHECK_OK;

    if (disk->error[0] != '\0') {
        check_add(
            check, CHECK_WRONG, "disk", member, "nothing can be written to %s: %s", disk->setting,
            disk->error);
        check_help(
            check, "look what the kernel says of the disk (`dmesg`), repair it, and restart the "
                   "machine. Do it on one node after the other, a replica first: a daemon that "
                   "cannot write its log takes part in no change of primary");
        return;
    }
    if (disk->size_bytes == 0) {
        return; /* A file system that knows no size. */
    }
    check_add(
        check, state, "disk space", member, "%s has %.1f GiB free of %.1f GiB", disk->setting,
        (double)disk->free_bytes / (double)GIB, (double)disk->size_bytes / (double)GIB);
    if (state != CHECK_OK) {
        check_help(
            check, "enlarge the disk, or find out what fills it: a full one stops PostgreSQL. WAL "
                   "is kept for an archive_command that fails and for slots that nobody reads: "
                   "see pg_stat_archiver and pg_replication_slots");
    }
}

static void check_certificate(
    struct check *check, const char *member, const struct machine_certificate *certificate,
    uint64_t now_ms)
{
    const uint64_t ends_ms = certificate->ends_wall_ms;
    const uint64_t days = ends_ms > now_ms ? (ends_ms - now_ms) / DAY_MS : 0;

    if (ends_ms == 0) {
        check_add(
            check, CHECK_WRONG, "certificate", member, "%s cannot be read", certificate->setting);
        check_help(
            check, "let PostgreSQL's user read the file, and see that it is a certificate in PEM "
                   "format");
        return;
    }
    if (ends_ms <= now_ms) {
        check_add(
            check, CHECK_WRONG, "certificate", member, "%s has expired %llu days ago",
            certificate->setting, (unsigned long long)((now_ms - ends_ms) / DAY_MS));
    } else {
        check_add(
            check, days < CERTIFICATE_WARN_DAYS ? CHECK_WARNING : CHECK_OK, "certificate", member,
            "%s expires in %llu days", certificate->setting, (unsigned long long)days);
    }
    if (days < CERTIFICATE_WARN_DAYS) {
        check_help(
            check, "put a new one in its place, and run %s",
            text_starts_with(certificate->setting, "postgresql.") ? "`SELECT pg_reload_conf()`"
                                                                  : "`systemctl reload pgbaton`");
    }
}

static void check_watchdog(struct check *check, const char *member, enum machine_watchdog watchdog)
{
    static const char off[] = "or set watchdog.mode: off";

    switch (watchdog) {
    case MACHINE_WATCHDOG_OFF:
        return;
    case MACHINE_WATCHDOG_READY:
        check_add(check, CHECK_OK, "watchdog", member, "can be used");
        return;
    case MACHINE_WATCHDOG_MISSING:
        check_add(
            check, CHECK_WARNING, "watchdog", member,
            "the machine has none, so nothing resets it if PostgreSQL cannot be stopped in time");
        check_help(
            check, "`modprobe softdog`, and `echo softdog >/etc/modules-load.d/softdog.conf`; %s",
            off);
        return;
    case MACHINE_WATCHDOG_REFUSED:
        check_add(
            check, CHECK_WARNING, "watchdog", member,
            "PostgreSQL's user may not write to watchdog.device");
        check_help(
            check,
            "`chown postgres /dev/watchdog`, and for the next boot `echo "
            "'KERNEL==\"watchdog\", OWNER=\"postgres\"' >/etc/udev/rules.d/61-watchdog.rules`; "
            "%s",
            off);
        return;
    }
    UNREACHABLE();
}

void check_machine(
    struct check *check, const char *member, const struct machine *machine, uint64_t now_wall_ms)
{
    for (uint32_t i = 0; i < machine->disk_count; i++) {
        check_disk(check, member, &machine->disks[i]);
    }
    for (uint32_t i = 0; i < machine->certificate_count; i++) {
        check_certificate(check, member, &machine->certificates[i], now_wall_ms);
    }
    check_watchdog(check, member, machine->watchdog);
    if (machine->is_clock_kept) {
        check_add(check, CHECK_OK, "time service", member, "keeps the clock");
    } else {
        check_add(
            check, CHECK_WARNING, "time service", member,
            "nothing keeps the clock of this machine");
        check_help(check, "`apt install chrony`, or `timedatectl set-ntp true`");
    }
}
