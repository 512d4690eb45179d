/*
 * Reads the target of a recovery, and prints times in its zone.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/amount.h"
#include "base/clock_sys.h"
#include "base/time.h"
#include "cli/pitr/ago.h"
#include "cli/pitr/recovery_sys.h"
#include "cli/zone_sys.h"

#define NO_TIME                                                                                 \
    "\"%s\" is not a time; write it as \"2026-08-01 03:00:00+02:00\". An abbreviation such as " \
    "CET must match this machine's time zone on that date"

/* Completes a target whose `when` has been parsed. */
static enum status take_time(
    const char *option, const char *typed, struct recovery_target *target, struct err *err)
{
    struct when *to = &target->when;
    const bool has_zone = to->has_zone;

    zone_complete(to);
    if (!has_zone && !zone_is_unique(to)) {
        return ERR(
            err, INVALID,
            "%s: because of a clock change in this machine's time zone, \"%s\" occurred twice or "
            "not at all; add the UTC offset, for example +02:00",
            option, typed);
    }
    if (!has_zone) {
        (void)printf("\"%s\" has no time zone, so this machine's time zone is used\n", typed);
    }
    if (!when_to_wall_ms(to, &target->wall_ms) || target->wall_ms > clock_wall_ms()) {
        char now[WHEN_SIZE];

        when_print(clock_wall_ms(), 'T', now);
        return ERR(
            err, INVALID,
            "%s: no archive can contain \"%s\", because it is now %s; check the date and the time "
            "zone",
            option, typed, now);
    }
    target->wall_us = target->wall_ms * 1000 + (uint64_t)to->microsecond % 1000;
    return STATUS_OK;
}

enum status recovery_read_time(
    const char *option, const char *typed, struct recovery_target *target, struct err *err)
{
    char time[WHEN_SIZE];
    struct text shown;
    struct when now;

    *target = (struct recovery_target){.kind = BACKUPS_TO_TIME};
    if (zone_parse(typed, &target->when)) {
        return take_time(option, typed, target, err);
    }
    zone_now(0, &now);
    if (!ago_parse(typed, &now, &target->when)) {
        return ERR(
            err, INVALID, "%s: " NO_TIME ". \"6 hours ago\", \"90min\" and \"yesterday\" work too",
            option, typed);
    }
    zone_complete(&target->when);
    if (take_time(option, typed, target, err) != STATUS_OK) {
        return err->status;
    }
    text_init(&shown, time, sizeof time);
    when_format(&target->when, &shown);
    (void)printf("\"%s\" is %s\n", typed, time);
    return STATUS_OK;
}

/* A restore that has broken off is run again, and "1 hour ago" would then be another time. */
static enum status refuse_target(const char *typed, struct err *err)
{
    char time[WHEN_SIZE];
    struct text shown;
    struct when now;
    struct when meant;

    zone_now(0, &now);
    if (!ago_parse(typed, &now, &meant)) {
        return ERR(err, INVALID, "--to: " NO_TIME ". An LSN and \"latest\" work too", typed);
    }
    zone_complete(&meant);
    text_init(&shown, time, sizeof time);
    when_format(&meant, &shown);
    return ERR(
        err, INVALID,
        "--to takes a fixed time, an LSN or \"latest\", so that a second run has the same target. "
        "\"%s\" counts back from now; for that time, write --to '%s'",
        typed, time);
}

enum status recovery_read_target(
    const char *typed, bool needs_zone, struct recovery_target *target, struct err *err)
{
    struct when *to = &target->when;
    bool has_zone;

    *target = (struct recovery_target){.kind = BACKUPS_TO_TIME};
    if (text_equal_nocase(typed, "latest") ||
        (pg_lsn_parse(typed, &target->lsn) && target->lsn != 0)) {
        target->kind = target->lsn != 0 ? BACKUPS_TO_LSN : BACKUPS_TO_LATEST;
        zone_now(0, to);
        return STATUS_OK;
    }
    if (!zone_parse(typed, to)) {
        return refuse_target(typed, err);
    }
    has_zone = to->has_zone;
    if (!has_zone && needs_zone) {
        return ERR(
            err, INVALID,
            "--to: with --force you cannot confirm the time zone, so add it to \"%s\", for example "
            "+00:00 for UTC",
            typed);
    }
    return take_time("--to", typed, target, err);
}

const char *recovery_print_time(const struct recovery *recovery, uint64_t wall_us, char *bytes)
{
    struct when when;
    struct text text;

    when_from_wall_ms(wall_us / 1000, recovery->target.when.zone_minutes, &when);
    when.microsecond = (int)(wall_us % 1000000);
    text_init(&text, bytes, WHEN_SIZE);
    when_format(&when, &text);
    return bytes;
}

void recovery_tell_target(const struct recovery *recovery)
{
    const uint64_t ago_ms = time_since(clock_wall_ms(), recovery->target.wall_ms);
    char bytes[4 * WHEN_SIZE];
    char utc[WHEN_SIZE];
    struct text text;

    if (recovery->target.kind != BACKUPS_TO_TIME) {
        return;
    }
    text_init(&text, bytes, sizeof bytes);
    when_format(&recovery->target.when, &text);
    if (recovery->target.when.zone_minutes != 0) {
        when_print(recovery->target.wall_ms, 'T', utc);
        text_addf(&text, ", which is %s", utc);
    }
    text_add(&text, ". That was ");
    if (ago_ms >= 2 * BACKUPS_DAY_MS) {
        text_addf(&text, "%" PRIu64 " days", ago_ms / BACKUPS_DAY_MS);
    } else {
        amount_add_span(&text, ago_ms);
    }
    (void)printf("The time is %s ago\n", bytes);
}
