/*
 * What befalls a cluster in a year, and the loop that lets the year pass.
 */
#include <inttypes.h>

#include "tests/years/world.h"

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
};

static void begin_spell(enum spell spell, uint64_t most_ms)
{
    *spells[spell].holds = true;
    spells[spell].until_ms = now_ms() + draw(SECOND, one_in(3) ? HOUR : most_ms);
}

/* --- The cluster --- */

static void fail_over(void)
{
    daemon_stop_postgres();
    daemon_replace();
    cluster->gap[0] = '\0';
    cluster_promote();
}

static void fail_over_with_gap(void)
{
    const struct pg_position lost = cluster->server.at;

    cluster_drop_backlog();
    cluster->server.at.lsn += SEGMENT_BYTES;
    fail_over();
    fake_name_segment(repository, lost, cluster->gap);
}

static void restore(void)
{
    const uint64_t wall_ms = now_wall_ms() - draw(HOUR, 9 * DAY);
    struct restored restored;

    if (is_off || !fake_takes_wal(repository, &cluster->server)) {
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

    if (cluster->number + 1 == FAKE_DATABASES_MAX ||
        !fake_takes_wal(repository, &cluster->server)) {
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
    daemon_stop_postgres();
    world.conf.stanza = NULL;
    cluster->archives = false;
    cluster_drop_backlog();
    begin_spell(OFF, 10 * DAY);
    if (one_in(2)) {
        happen("event: a timeline begins whose history is never archived");
        fail_over();
    }
}

static void turn_on(void)
{
    daemon_stop_postgres();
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
    truth->jumped_ms = now_ms();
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

static void unmount_share(void)
{
    begin_spell(ABSENT, 4 * DAY);
    if (one_in(3)) {
        wal_disk_write_batch();
    }
}

static void fill_share(void)
{
    begin_spell(FILLED, 4 * DAY);
    if (one_in(3)) {
        wal_disk_write_batch();
    }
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

static const struct {
    const char *name;
    void (*run)(void);
    uint32_t weight;
    bool harms; /* It may split a window. */
} events[] = {
    {"event: a failover",               fail_over,            8, false},
    {"event: a failover loses WAL",     fail_over_with_gap,   2, true },
    {"event: PostgreSQL restarts",      daemon_stop_postgres, 5, false},
    {"event: the daemon restarts",      daemon_replace,       6, false},
    {"event: a reload",                 daemon_reload,        2, false},
    {"event: a pause",                  pause_cluster,        2, false},
    {"event: a restore is tried",       restore,              4, true },
    {"event: a major upgrade is tried", upgrade,              1, false},
    {"event: backups are turned off",   turn_off,             1, true },
    {"event: backup now --full",        back_up_full,         8, false},
    {"event: backup now",               back_up_diff,         4, false},
    {"event: backup verify",            people_verify,        3, false},
    {"event: the clock jumps ahead",    jump_ahead,           2, false},
    {"event: the clock jumps back",     jump_back,            2, true },
    {"event: the share is absent",      unmount_share,        3, false},
    {"event: the share is full",        fill_share,           3, false},
    {"event: a page is damaged",        damage_page,          1, true },
    {"event: a backup is damaged",      damage_backup,        4, true },
    {"event: a segment is damaged",     damage_segment,       2, true },
    {"event: a segment is lost",        lose_segment,         3, true },
    {"event: a history is lost",        lose_history,         1, true },
};

static size_t choose_event(void)
{
    uint64_t sum = 0;
    size_t chosen = 0;

    for (size_t i = 0; i < ARRAY_SIZE(events); i++) {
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
        if (*spells[i].holds && spells[i].until_ms <= now_ms()) {
            tell("* %s", spells[i].end);
            *spells[i].holds = false;
            if (i == OFF) {
                turn_on();
            }
            cluster_archive();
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
    if (is_off || is_behind || world.is_paused || repository->is_absent) {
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
    cluster_init_database();
    if (one_in(3)) {
        happen("year: backups begin late, on a timeline above 1");
        fail_over();
        turn_off();
    } else {
        turn_on();
    }
    event_ms = now_ms() + draw(SECOND, 20 * DAY);
}

void events_live_year(void)
{
    uint64_t commit_ms = 0;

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
        if (event_ms <= now_ms()) {
            run_event();
        }
        next_ms = u64_min(end_spells(), commit_ms);
        people_run();
        daemon_run();
        next_ms = u64_min(u64_min(next_ms, event_ms), u64_min(people_next_ms(), daemon_next_ms()));
        pass_time(u64_max(next_ms, now_ms() + 1));
    }
}
