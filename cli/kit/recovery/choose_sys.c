/*
 * Reads the target, and chooses the timeline and the backup that lead to it.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/amount.h"
#include "base/clock_sys.h"
#include "base/number.h"
#include "base/time.h"
#include "cli/kit/recovery/fetch_sys.h"
#include "cli/kit/recovery/line.h"
#include "cli/kit/recovery/timelines_sys.h"
#include "cli/kit/repository/repository_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/zone_sys.h"
#include "conf/backup.h"

#define MB     UINT64_C(1000000)
#define DAY_MS UINT64_C(86400000)

enum status recovery_read_target(
    const char *typed, bool needs_zone, struct recovery_target *target, struct err *err)
{
    struct when *to = &target->when;
    bool has_zone;

    if (!zone_parse(typed, to)) {
        return ERR(
            err, INVALID,
            "--to: \"%s\" is not a time; write it as \"2026-08-01 03:00:00+02:00\". A name such as "
            "CET must be the one that this machine's zone had then",
            typed);
    }
    has_zone = to->has_zone;
    if (!has_zone && needs_zone) {
        return ERR(
            err, INVALID,
            "--to: with --force nobody checks the time zone, so add it to \"%s\", for example "
            "+00:00 for UTC",
            typed);
    }
    zone_complete(to);
    if (!has_zone && !zone_is_unique(to)) {
        return ERR(
            err, INVALID,
            "--to: when the clocks of this machine's time zone were changed, they showed \"%s\" "
            "twice or not at all; add the zone, for example +02:00",
            typed);
    }
    if (!has_zone) {
        (void)printf("\"%s\" has no time zone, so that of this machine counts\n", typed);
    }
    if (!when_to_wall_ms(to, &target->wall_ms) || target->wall_ms > clock_wall_ms()) {
        char now[WHEN_SIZE];

        when_print(clock_wall_ms(), 'T', now);
        return ERR(
            err, INVALID,
            "--to: no archive has \"%s\", because it is %s now; check the date and the time zone",
            typed, now);
    }
    return STATUS_OK;
}

const char *recovery_print_time(const struct recovery *recovery, uint64_t wall_ms, char *bytes)
{
    struct when when;
    struct text text;

    when_from_wall_ms(wall_ms, recovery->target.when.zone_minutes, &when);
    text_init(&text, bytes, WHEN_SIZE);
    when_format(&when, &text);
    return bytes;
}

static void tell_time(const struct recovery *recovery)
{
    const uint64_t ago_ms = time_since(clock_wall_ms(), recovery->target.wall_ms);
    char bytes[4 * WHEN_SIZE];
    char utc[WHEN_SIZE];
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    when_format(&recovery->target.when, &text);
    if (recovery->target.when.zone_minutes != 0) {
        when_print(recovery->target.wall_ms, 'T', utc);
        text_addf(&text, ", which is %s", utc);
    }
    text_add(&text, ". That was ");
    if (ago_ms >= 2 * DAY_MS) {
        text_addf(&text, "%" PRIu64 " days", ago_ms / DAY_MS);
    } else {
        amount_add_span(&text, ago_ms);
    }
    (void)printf("The time is %s ago\n", bytes);
}

/* A node that was cloned has only the history of the timeline of that moment. */
static enum status read_history(
    const struct recovery *recovery, uint32_t timeline, char **history, struct err *err)
{
    static const char script[] = "t=$(mktemp -d) || exit; %s" BACKUP_QUIET " archive-get %08" PRIX32
                                 ".history \"$t/h\" >/dev/null 2>&1 &&"
                                 " cat \"$t/h\"; s=$?; rm -r \"$t\"; exit $s";
    static char output[BACKUPS_JSON_MAX];
    const char *data = recovery->live;
    char program[BACKUP_COMMAND_SIZE];
    char command[BACKUP_COMMAND_SIZE + sizeof script + 8];
    struct text text;

    if (timelines_read(data, timeline, history, err) != STATUS_NOT_FOUND) {
        return *history != NULL ? STATUS_OK : err->status;
    }
    text_init(&text, program, sizeof program);
    backup_add_command(&text, &recovery->backup, data);
    (void)snprintf(command, sizeof command, script, program, timeline);
    if (run_program((const char *const[]){"/bin/sh", "-c", command, NULL}, output, sizeof output) !=
        0) {
        return ERR(
            err, NOT_FOUND,
            "neither this node nor the archive has the history of timeline %" PRIu32, timeline);
    }
    *history = strdup(output);
    return *history != NULL ? STATUS_OK : ERR(err, FULL, "out of memory");
}

static enum status find_line(struct recovery *recovery, char **history, struct err *err)
{
    if (recovery->plan.line == 0) {
        if (read_history(recovery, recovery->plan.timeline, history, err) != STATUS_OK) {
            return err->status;
        }
        recovery->plan.line = line_at(*history, recovery->plan.timeline, recovery->target.wall_ms);
        free(*history);
        *history = NULL;
        if (recovery->plan.line != recovery->plan.timeline) {
            (void)printf(
                "A restore has abandoned timeline %" PRIu32 " since then. This one follows it, "
                "and gives the data that the cluster served at that time\n",
                recovery->plan.line);
        }
    }
    return read_history(recovery, recovery->plan.line, history, err);
}

static enum status take_backup(
    struct recovery *recovery, const struct backups_item *backup, struct err *err)
{
    char time[WHEN_SIZE];

    if (backup == NULL) {
        return ERR(
            err, NOT_FOUND,
            "the stanza \"%s\" has no backup from which timeline %" PRIu32
            " of this database can be recovered; `pgbackrest info` lists what it has",
            recovery->backup.stanza, recovery->plan.line);
    }
    if (backups_first_wall_ms(backup) > recovery->target.wall_ms) {
        return ERR(
            err, NOT_FOUND,
            "the backups do not reach back to that time. The earliest time that they reach is %s",
            recovery_print_time(recovery, backups_first_wall_ms(backup), time));
    }
    text_copy_cut(recovery->plan.label, sizeof recovery->plan.label, backup->label);
    (void)printf(
        "It takes the backup %s of %" PRIu64 " MB, which ended at %s, and follows timeline %" PRIu32
        "\n",
        backup->label, backup->bytes / MB,
        recovery_print_time(recovery, backup->stop_wall_ms, time), recovery->plan.line);
    recovery->plan.bytes = backup->bytes;
    return STATUS_OK;
}

enum status recovery_plan(struct recovery *recovery, struct err *err)
{
    static struct fetch_tablespaces tablespaces;
    const struct repository repository = {.backup = recovery->backup};
    struct recovery_plan *plan = &recovery->plan;
    struct controldata control;
    struct backups backups;
    char *history = NULL;
    enum status status;

    tell_time(recovery);
    if (server_read_control(recovery->programs, recovery->live, &control, err) != STATUS_OK ||
        repository_read(&repository, &backups, err) != STATUS_OK) {
        return err->status;
    }
    if (plan->timeline == 0) {
        plan->timeline = line_highest(&backups, control.timeline);
    }
    plan->highest = line_highest(&backups, plan->timeline);
    status = backups.has_stanza ? find_line(recovery, &history, err)
                                : ERR(err, NOT_FOUND,
                                      "the repository of pgBackRest has no stanza \"%s\": check "
                                      "the name, and that the repository is mounted",
                                      recovery->backup.stanza);
    if (status == STATUS_OK) {
        const struct line line = {
            .system_id = control.system_identifier,
            .major = server_read_version(recovery->live),
            .timeline = plan->line,
            .history = history};

        status = take_backup(
            recovery, line_choose_backup(&line, &backups, recovery->target.wall_ms), err);
    }
    free(history);
    backups_free(&backups);
    return status != STATUS_OK ? status : fetch_find_tablespaces(recovery, &tablespaces, err);
}
