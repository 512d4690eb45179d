/*
 * What befalls a cluster in a year, and the loop that lets the year pass.
 */
#include <inttypes.h>

#include "tests/years/check_archive.h"
#include "tests/years/offsite.h"

#define OFFSITE_SEEDS 5 /* Each multiple of this is a year with a second repository. */
#define FIRST_WALL_MS UINT64_C(1798761600000) /* 2027-01-01 */

static struct fake_cluster *const cluster = &world.cluster;
static struct fake_repository *const repository = &world.repository;
static struct truth *const truth = &world.truth;
static uint64_t event_ms;
static bool is_off;

/* States that end by themselves. */
enum spell {
    ABSENT,
    FILLED,
    PAUSED,
    BAD_PAGES,
    OFF,
    SLOW,
    HANGS,
    EMPTY_COMMAND,
    OFFSITE_ABSENT,
    OFFSITE_FILLED,
    SPELL_COUNT
};

static struct {
    bool *holds;
    const char *end;
    uint64_t until_ms;
} spells[SPELL_COUNT] = {
    [ABSENT] = {&world.repository.is_absent,         "the share is back",            0},
    [FILLED] = {&world.repository.is_filled,         "the share has room again",     0},
    [PAUSED] = {&world.is_paused,                    "the pause ends",               0},
    [BAD_PAGES] = {&world.cluster.server.has_bad_pages, "the damaged page is repaired", 0},
    [OFF] = {&is_off,                             "backups are turned on",        0},
    [SLOW] = {&site.is_slow,                       "the archive is quick again",   0},
    [HANGS] = {&site.hangs,                         "the archive answers again",    0},
    [EMPTY_COMMAND] = {&site.is_command_empty,              "archive_command is set again", 0},
    [OFFSITE_ABSENT] = {&world.offsite.is_absent,            "repo2 is back",                0},
    [OFFSITE_FILLED] = {&world.offsite.is_filled,            "repo2 has room again",         0},
};

static void begin_spell(enum spell spell, uint64_t most_ms)
{
    *spells[spell].holds = true;
    spells[spell].until_ms = now_ms() + draw(SECOND, one_in(3) ? HOUR : most_ms);
}

/* --- The cluster --- */

static void fail_over(void)
{
    if (storm_has_timelines()) {
        storm_fail_over();
    }
}

static void restart_postgres(void)
{
    if (storm_has_timelines()) {
        planned_begin(CHANGE_RESTART);
    }
}

static void restart_daemon(void)
{
    manager_kill_daemon(site.primary);
}

/* The commands that replace all data, or turn archiving off, are given to a cluster that is well.
 */
static bool is_well(void)
{
    return manager_is_at_rest() && !storm_is_under_way() && writer_pace_ms() == NEVER &&
           site.primary->wal.ready_count == 0 && !check_has_debts() && !site.is_slow &&
           disk_free_segments(site.primary) > 0 && storm_has_timelines();
}

static void restore(void)
{
    const uint64_t wall_ms = now_wall_ms() - draw(HOUR, 9 * DAY);
    struct restored restored;

    /* Like a commit, it must not fall into the second in which a backup ends. */
    if (is_off || !is_well() || !archive_works() || restore_may_branch() ||
        now_ms() <= cluster->backup_ms + SECOND) {
        return;
    }
    restored = restore_to(wall_ms);
    if (restored.failure == NULL && restored.next_commit != 0) {
        tally("event: a restore takes place");
        tell("the cluster goes back to %s", date(wall_ms));
        daemon_stop_postgres();
        cluster_restore(restored.next_commit);
    }
}

static void upgrade(void)
{
    static char former[24];

    if (cluster->number + 1 == FAKE_DATABASES_MAX || !is_well() || !archive_works()) {
        return;
    }
    happen("event: a major upgrade takes place");
    text_print(former, sizeof former, "%" PRIu64, cluster->server.system_id);
    world.conf.upgraded_from = former;
    daemon_stop_postgres();
    daemon_replace();
    cluster_switch_segment();
    cluster_init_database();
}

static void turn_off(void)
{
    if (!is_well()) {
        return;
    }
    manager_restart_all();
    world.conf.stanza = NULL;
    cluster->archives = false;
    begin_spell(OFF, 10 * DAY);
    if (one_in(2)) {
        happen("event: a timeline begins whose history is never archived");
        fail_over();
    }
}

static void turn_on(void)
{
    manager_restart_all();
    world.conf.stanza = "s";
    cluster->archives = true;
}

static void pause_cluster(void)
{
    begin_spell(PAUSED, 3 * DAY);
}

static void damage_page(void)
{
    begin_spell(BAD_PAGES, 70 * DAY);
}

static void jump_ahead(void)
{
    cluster->server.wall_ms += draw(2 * HOUR, one_in(2) ? DAY : 60 * DAY);
    daemon_note_jump();
}

static void jump_back(void)
{
    cluster_set_clock_back(draw(SECOND, one_in(2) ? HOUR : 2 * DAY));
}

static void back_up_full(void)
{
    people_back_up(true);
}

static void back_up_diff(void)
{
    people_back_up(false);
}

/* --- The repository --- */

/* Storms and bursts of WAL matter most while the archive is in trouble. */
static void add_load(void)
{
    if (one_in(3)) {
        writer_begin_batch();
    }
    if (!one_in(4)) {
        storm_begin();
    }
}

static void unmount_share(void)
{
    begin_spell(ABSENT, 4 * DAY);
    add_load();
}

void events_lose_share(void)
{
    begin_spell(ABSENT, HOUR);
}

static void fill_share(void)
{
    begin_spell(FILLED, 4 * DAY);
    add_load();
}

static void hang_share(void)
{
    begin_spell(HANGS, 3 * HOUR);
    add_load();
}

static void slow_down_share(void)
{
    begin_spell(SLOW, 3 * HOUR);
    site.push_ms = draw(SECOND, one_in(3) ? 4 * SECOND : 25 * SECOND);
    if (one_in(2)) {
        writer_begin_import();
    }
    add_load();
}

static void lose_offsite(void)
{
    begin_spell(OFFSITE_ABSENT, 6 * DAY);
    add_load();
}

static void fill_offsite(void)
{
    begin_spell(OFFSITE_FILLED, 4 * DAY);
    add_load();
}

/* As `backup enable repo2`, which needs the stanza. */
static void enable_offsite(void)
{
    if (world.offsite.database != 0 && world.conf.offsite_every_ms == 0) {
        world.conf.offsite_every_ms = (int64_t)(draw(1, 2) * DAY);
        daemon_reload();
        check_offsite_disturb();
    }
}

static void empty_command(void)
{
    begin_spell(EMPTY_COMMAND, 3 * HOUR);
    add_load();
}

/* The newest files matter most, so they are hit more often. */
static uint32_t pick(uint32_t count)
{
    return count - (uint32_t)draw(1, one_in(3) ? u64_min(count, 2) : count);
}

static void damage_backup(void)
{
    if (repository->backup_count > 0) {
        const uint32_t index = pick(repository->backup_count);

        tell("it is %s", repository->backups[index].item.label);
        fake_damage_backup(repository, index, now_ms());
    }
}

static void damage_segment(void)
{
    if (repository->segment_count > 0) {
        struct fake_segment *segment = &repository->segments[pick(repository->segment_count)];

        tell("it is %s", segment->name);
        if (segment->damaged_ms == 0) {
            segment->damaged_ms = now_ms();
        }
    }
}

static void lose_segment(void)
{
    if (repository->segment_count > 0) {
        const uint32_t index = pick(repository->segment_count);

        tell("it is %s", repository->segments[index].name);
        fake_remove_segment(repository, index);
    }
}

static void lose_history(void)
{
    repository->databases[repository->database].histories[cluster->server.at.timeline] = NULL;
}

/* --- The year --- */

enum command {
    ANY,
    OWN, /* That of auto_backup. */
    USERS,
    OFFSITE, /* That of auto_backup, with two repositories. */
};

static const struct {
    const char *name;
    void (*run)(void);
    uint32_t weight;
    enum command command; /* It happens only in a year with this archive_command. */
    bool harms;           /* It may split a window. */
} events[] = {
    {"event: a failover",                 fail_over,        5, ANY,     false},
    {"event: a storm",                    storm_begin,      3, ANY,     false},
    {"event: PostgreSQL restarts",        restart_postgres, 4, ANY,     false},
    {"event: the daemon restarts",        restart_daemon,   6, ANY,     false},
    {"event: a reload",                   daemon_reload,    2, OWN,     false},
    {"event: a pause",                    pause_cluster,    2, ANY,     false},
    {"event: a restore is tried",         restore,          4, OWN,     true },
    {"event: a major upgrade is tried",   upgrade,          1, OWN,     false},
    {"event: backups are turned off",     turn_off,         1, OWN,     true },
    {"event: backup now --full",          back_up_full,     8, OWN,     false},
    {"event: backup now",                 back_up_diff,     4, OWN,     false},
    {"event: backup verify",              people_verify,    3, OWN,     false},
    {"event: the clock jumps ahead",      jump_ahead,       2, OWN,     false},
    {"event: the clock jumps back",       jump_back,        2, OWN,     true },
    {"event: the share is absent",        unmount_share,    3, ANY,     false},
    {"event: the share is full",          fill_share,       3, ANY,     false},
    {"event: the share hangs",            hang_share,       2, ANY,     false},
    {"event: the share is slow",          slow_down_share,  5, ANY,     false},
    {"event: archive_command is emptied", empty_command,    2, USERS,   false},
    {"event: repo2 is away",              lose_offsite,     8, OFFSITE, false},
    {"event: repo2 is full",              fill_offsite,     3, OFFSITE, false},
    {"event: backup enable repo2",        enable_offsite,   8, OFFSITE, false},
    {"event: a page is damaged",          damage_page,      1, OWN,     true },
    {"event: a backup is damaged",        damage_backup,    4, OWN,     true },
    {"event: a segment is damaged",       damage_segment,   2, OWN,     true },
    {"event: a segment is lost",          lose_segment,     3, OWN,     true },
    {"event: a history is lost",          lose_history,     1, OWN,     true },
};

static size_t choose_event(void)
{
    const enum command own = site.has_offsite ? OFFSITE : OWN;
    uint64_t sum = 0;
    size_t chosen = 0;

    for (size_t i = 0; i < ARRAY_SIZE(events); i++) {
        if (events[i].command != ANY &&
            events[i].command != (site.has_user_command ? USERS : own)) {
            continue;
        }
        sum += events[i].weight;
        if (draw(1, sum) <= events[i].weight) {
            chosen = i;
        }
    }
    return chosen;
}

/* Events come in bursts, with calm weeks between them. */
static void run_event(void)
{
    static const uint64_t pauses_ms[] = {10 * MINUTE, DAY, 6 * DAY, 30 * DAY};
    const size_t chosen = choose_event();

    happen(events[chosen].name);
    events[chosen].run();
    truth->troubled_ms = now_ms();
    if (events[chosen].harms) {
        truth->harmed_ms = now_ms();
        truth->changed_ms = now_ms();
    }
    event_ms = now_ms() + draw(SECOND, pauses_ms[draw(0, ARRAY_SIZE(pauses_ms) - 1)]);
    daemon_wake();
}

void events_aim(uint64_t within_ms)
{
    if (one_in(80)) {
        event_ms = now_ms() + draw(1, within_ms);
    }
}

/* Returns when the next one ends. */
static uint64_t end_spells(void)
{
    uint64_t next_ms = NEVER;

    for (size_t i = 0; i < SPELL_COUNT; i++) {
        if (i == OFF && is_off && spells[i].until_ms <= now_ms() && !is_well()) {
            spells[i].until_ms = now_ms() + MINUTE;
        }
        if (*spells[i].holds && spells[i].until_ms <= now_ms()) {
            tell("* %s", spells[i].end);
            *spells[i].holds = false;
            if (i == OFF) {
                turn_on();
            }
            cluster_archive();
            pulse_quicken();
            daemon_wake();
        } else if (*spells[i].holds) {
            next_ms = u64_min(next_ms, spells[i].until_ms);
        }
    }
    return next_ms;
}

/* If no full backup has fitted for ten days, the user buys room. */
static void watch_room(void)
{
    static uint64_t roomy_ms;

    if (fake_free_bytes(repository) >= FULL_BYTES + DIFF_BYTES) {
        roomy_ms = now_ms();
        return;
    }
    truth->troubled_ms = now_ms();
    if (now_ms() > roomy_ms + 10 * DAY) {
        happen("event: the share is enlarged");
        repository->total_bytes += FULL_BYTES;
        roomy_ms = now_ms();
        cluster_archive();
    }
}

static void pass_time(uint64_t until_ms)
{
    const bool is_behind = now_wall_ms() < truth->latest_wall_ms;

    cluster->server.wall_ms += until_ms - now_ms();
    cluster->server.now_ms = until_ms;
    truth->latest_wall_ms = u64_max(truth->latest_wall_ms, now_wall_ms());
    check_watch_archive();
    check_watch_room();
    check_offsite_watch();
    if (is_off || is_behind || world.is_paused || repository->is_absent || site.is_slow ||
        site.hangs || site.primary == NULL || storm_is_under_way() || check_has_debts()) {
        truth->troubled_ms = now_ms();
    }
    if (is_behind || cluster->server.has_bad_pages) {
        truth->harmed_ms = now_ms();
    }
    watch_room();
}

static void begin_year(void)
{
    cluster->server.now_ms = MINUTE;
    cluster->server.wall_ms = FIRST_WALL_MS + draw(0, DAY);
    people_set_up();
    manager_set_up();
    cluster_init_database();
    if (site.has_user_command) {
        cluster->archives = true;
    } else if (!site.has_offsite && one_in(3)) {
        happen("year: backups begin late, on a timeline above 1");
        begin_spell(OFF, 10 * DAY);
        storm_begin();
        manager_lose_node(site.primary, SECOND);
    } else {
        turn_on();
    }
    event_ms = now_ms() + draw(SECOND, 20 * DAY);
}

/* Only a primary has a schedule, and only with auto_backup. Returns when it has to run again. */
static uint64_t run_backups(void)
{
    if (site.primary == NULL || site.has_user_command) {
        return NEVER;
    }
    if (site.has_offsite) {
        return offsite_run();
    }
    people_run();
    daemon_run();
    return u64_min(people_next_ms(), daemon_next_ms());
}

void events_live_year(uint64_t seed)
{
    uint64_t commit_ms = 0;

    site.has_offsite = seed % OFFSITE_SEEDS == 0;
    begin_year();
    while (now_ms() < 365 * DAY) {
        uint64_t next_ms;

        if (commit_ms <= now_ms()) {
            cluster_commit();
            if (one_in(3)) {
                cluster_switch_segment();
            }
            commit_ms = now_ms() + draw(SECOND, one_in(100) ? 3 * DAY : 10 * HOUR);
        }
        if (event_ms <= now_ms() && site.primary != NULL) {
            run_event();
        }
        (void)end_spells();
        next_ms = u64_min(commit_ms, run_backups());
        next_ms = u64_min(next_ms, pulse_run());
        next_ms = u64_min(next_ms, end_spells()); /* A storm may have begun one. */
        if (site.primary != NULL) {
            next_ms = u64_min(next_ms, event_ms);
        }
        pass_time(u64_max(next_ms, now_ms() + 1));
    }
}
