/*
 * What users do themselves: their settings, their timer, and `backup now` and `backup verify`.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "backup/pgbackrest/verify.h"
#include "tests/years/nodes.h"

static struct conf_backup *const conf = &world.conf;
static struct fake_repository *const repository = &world.repository;
static struct job job;
static uint64_t cron_ms = NEVER;
static uint64_t cron_after_slot_ms;

uint64_t last_slot_wall_ms(uint64_t wall_ms)
{
    return wall_ms - (wall_ms - (uint64_t)conf->at_ms) % (uint64_t)conf->every_ms;
}

static void plan_cron(void)
{
    const uint64_t since_ms =
        (now_wall_ms() + MINUTE - (uint64_t)conf->at_ms - cron_after_slot_ms) % DAY;

    cron_ms = now_ms() + MINUTE + DAY - since_ms + draw(0, 4 * SECOND) - SECOND;
}

static void choose_own_keys(void)
{
    conf->keep = (int64_t)draw(1, 3);
    conf->keep_days = one_in(2) ? 0 : (int64_t)draw(1, 14);
    conf->every_ms = (int64_t)((12 * HOUR) << draw(0, 2));
    conf->full_every_ms = (int64_t)(draw(1, 7) * DAY);
    conf->verify = !one_in(3);
}

static void choose_own_file(void)
{
    conf->keep = CONF_UNSET;
    conf->keep_days = 0;
    repository->file.is_by_days = one_in(2);
    repository->file.full = repository->file.is_by_days ? draw(3, 30) : draw(1, 4);
    repository->file.diff = one_in(3) ? draw(1, 4) : 0;
    repository->never_expires = one_in(6);
}

static void choose_retention(void)
{
    switch (draw(1, 5)) {
    case 1:
        tally("year: with the settings of 0.5.0");
        conf->allow_gap = false;
        conf->keep_days = 0;
        break;
    case 2:
        tally("year: with the user's keys");
        choose_own_keys();
        break;
    case 3:
        tally("year: with the retention of pgbackrest.conf");
        choose_own_file();
        break;
    default:
        tally("year: with the shipped settings");
    }
}

static void choose_user_command(void)
{
    tally("year: with the user's archive_command");
    site.has_user_command = true;
    site.has_restore_command = one_in(2);
    site.hands_over = one_in(2);
    repository->total_bytes = UINT64_MAX;
    tell(
        "the user's archive_command; restore_command %d, hand_over_archiving %d",
        site.has_restore_command, site.hands_over);
}

static void choose_offsite(void)
{
    tally("year: with an off-site repository");
    repository->total_bytes = 500 * FULL_BYTES;
    world.offsite.total_bytes = 500 * FULL_BYTES;
    world.offsite.segment_bytes = SEGMENT_BYTES;
    world.offsite.file.full = draw(1, 3);
    conf->allow_gap = !one_in(5);
    conf->offsite_at_ms = (int64_t)((one_in(2) ? 2 : 4) * HOUR);
    conf->offsite_full_every_ms = (int64_t)(draw(4, 10) * DAY);
    tell("repo2 keeps %d fulls; allow_gap %d", (int)world.offsite.file.full, conf->allow_gap);
}

void people_set_up(void)
{
    if (!site.has_offsite && one_in(4)) {
        choose_user_command();
        return;
    }
    *conf = (struct conf_backup){
        .directory = "/b",
        .keep = 2,
        .keep_days = 7,
        .every_ms = DAY,
        .at_ms = 2 * HOUR,
        .full_every_ms = 7 * DAY,
        .verify = true,
        .fast = true,
        .allow_gap = true,
    };
    repository->segment_bytes = SEGMENT_BYTES;
    if (site.has_offsite) {
        choose_offsite();
        return;
    }
    choose_retention();
    repository->total_bytes = one_in(4) ? draw(4 * FULL_BYTES, 6 * FULL_BYTES) : 500 * FULL_BYTES;
    if (repository->never_expires) {
        world.cron = "expire";
    } else if (one_in(3)) {
        world.cron = one_in(2) ? "--type=incr backup" : "--type=diff backup";
    }
    if (world.cron != NULL) {
        tally("year: with cron");
        cron_after_slot_ms = one_in(3) ? draw(0, DAY) : 0;
        plan_cron();
    }
    tell(
        "keep %d, keep_days %d, every %dh, full_every %dd, verify %d; the file keeps %d %s and %d "
        "diffs; room for %d; allow_gap %d; cron: %s",
        conf->keep == CONF_UNSET ? 0 : (int)conf->keep, (int)conf->keep_days,
        (int)((uint64_t)conf->every_ms / HOUR), (int)((uint64_t)conf->full_every_ms / DAY),
        conf->verify, (int)repository->file.full, repository->file.is_by_days ? "days" : "fulls",
        (int)repository->file.diff, (int)(repository->total_bytes / FULL_BYTES), conf->allow_gap,
        world.cron == NULL ? "none" : world.cron);
}

static bool may_begin(void)
{
    return job.end_ms == 0 && conf->stanza != NULL;
}

void people_back_up(bool is_full)
{
    const struct backups_program program = {.annotates = true};
    const struct backups_order order = {
        .program = &program,
        .server = {"/data", 5432, "postgres", "postgres"},
        .is_full = is_full,
        .cluster = world.cluster.number,
        .node = "n1",
    };
    struct backups_call call;

    if (may_begin()) {
        backups_call_backup(&call, conf, &order);
        job_begin(&job, &call);
    }
}

void people_verify(void)
{
    static struct backups_verify verify;
    struct backups_call call;
    struct backups found;

    if (!may_begin() || fake_newest(repository, "F") == NULL) {
        return;
    }
    fake_info(repository, &found);
    backups_verify_begin(&verify, &found, u64_max(now_wall_ms(), found.verified.wall_ms + 1));
    backups_call_verify(&call, conf);
    job_begin(&job, &call);
    job_end(&job);
    backups_verify_read(&verify, &found, job.process.output, job.process.out.length);
    if (job.process.status == FAKE_OK && backups_verify_end(&verify, &found) == NULL) {
        text_print(
            world.cluster.verified, sizeof world.cluster.verified, "%08x %" PRIu64 "%s",
            backups_place(conf), verify.note.wall_ms, verify.note.words);
        world.truth.verified_ms = now_ms();
        world.truth.changed_ms = now_ms();
    }
    free(found.items);
}

void people_kill_job(void)
{
    job_kill(&job);
}

uint64_t people_next_ms(void)
{
    return job.end_ms == 0 ? cron_ms : u64_min(job.end_ms, cron_ms);
}

void people_run(void)
{
    struct backups_call call;

    if (job.end_ms != 0 && job.end_ms <= now_ms()) {
        job_end(&job);
        if (repository->file.full != 0) { /* pgBackRest may have let something expire. */
            world.truth.changed_ms = now_ms();
        }
        daemon_wake();
    }
    if (cron_ms > now_ms()) {
        return;
    }
    plan_cron();
    if (may_begin()) {
        happen("event: cron runs");
        backups_call_begin(&call, conf);
        backups_call_add_each(&call, world.cron);
        job_begin(&job, &call);
    }
}
