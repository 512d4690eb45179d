#include "cli/check/check_machine.h"

#include "cli/member.h"

#define GIB ((double)(UINT64_C(1) << 30))

static void read_disks(const struct node *item, struct machine *machine)
{
    for (; item != NULL && machine->disk_count < MACHINE_DISKS_MAX; item = item->next) {
        struct machine_disk *disk = &machine->disks[machine->disk_count++];

        text_copy_cut(disk->setting, sizeof disk->setting, member_field(item, "setting"));
        disk->free_bytes = member_number(item, "free_bytes");
        disk->size_bytes = member_number(item, "size_bytes");
        text_copy_cut(disk->error, sizeof disk->error, member_field(item, "error"));
        text_copy_cut(disk->outlook, sizeof disk->outlook, member_field(item, "outlook"));
    }
}

static void read_certificates(const struct node *item, struct machine *machine)
{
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
    machine->is_clock_kept = member_flag(map, "clock_kept");
    text_copy_cut(machine->libc, sizeof machine->libc, member_field(map, "libc"));
    machine->watchdog = read_watchdog(member_field(map, "watchdog"));
    read_disks(member_first(map, "disks"), machine);
    read_certificates(member_first(map, "certificates"), machine);
}

void check_machine(
    struct check *check, const char *member, const struct machine *machine, uint64_t now_wall_ms)
{
    struct findings found = {0};

    machine_collect(machine, now_wall_ms, &found);
    check_add_all(check, "machine", member, &found);
    for (uint32_t i = 0; i < machine->disk_count; i++) {
        const struct machine_disk *disk = &machine->disks[i];

        if (disk->size_bytes != 0 && disk->error[0] == '\0' &&
            machine_judge_disk(disk) == MACHINE_ROOM_ENOUGH) {
            check_ok(
                check, "disk space", member, "%s has %.1f GiB free of %.1f GiB", disk->setting,
                (double)disk->free_bytes / GIB, (double)disk->size_bytes / GIB);
        }
    }
    for (uint32_t i = 0; i < machine->certificate_count; i++) {
        const uint64_t days = machine_days_left(&machine->certificates[i], now_wall_ms);

        if (days >= MACHINE_CERTIFICATE_DAYS) {
            check_ok(
                check, "certificate", member, "%s expires in %llu days",
                machine->certificates[i].setting, (unsigned long long)days);
        }
    }
    if (machine->watchdog == MACHINE_WATCHDOG_READY) {
        check_ok(check, "watchdog", member, "can be used");
    }
    if (machine->is_clock_kept) {
        check_ok(check, "time service", member, "synchronizes the clock");
    }
}
