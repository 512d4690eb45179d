#include "backup/schedule/repositories.h"

#include <string.h>

#include "base/name.h"
#include "base/number.h"
#include "base/time.h"

#define SEARCH_MS       BACKUPS_DAY_MS
#define EAGER_SEARCH_MS 60000
#define RECHECK_MS      30000
#define HELP_MS         30000

const struct schedule *repositories_schedule(const struct repositories *all, uint32_t number)
{
    return &all->items[number - 1].schedule;
}

uint32_t repositories_several(const struct repositories *all)
{
    return all->search.further == 0 ? 0 : all->search.further | REPOS_BIT(1);
}

uint32_t repositories_plain(const struct repositories *all)
{
    uint32_t set = 0;

    for (uint32_t number = 1; number <= BACKUPS_REPOSITORIES; number++) {
        set |= all->items[number - 1].is_plain ? REPOS_BIT(number) : 0;
    }
    return set;
}

static bool exists(const struct repositories *all, uint32_t number)
{
    return number == 1 || (all->search.further & REPOS_BIT(number)) != 0;
}

/* --- The search. `help` reads only pgBackRest's file. --- */

/* A repository that was just added stops the archiver, because it has no stanza. */
static bool is_stuck(const struct schedule_facts *facts)
{
    return facts->is_primary && facts->answer != NULL &&
           (facts->answer->archiver_fails || facts->answer->archiver_lags);
}

static bool misses_further(const struct repositories *all, const struct schedule_facts *facts)
{
    return facts->conf->stanza != NULL && facts->conf->offsite_every_ms != 0 &&
           all->search.is_known && all->search.further == 0;
}

static uint64_t next_search_ms(const struct repositories *all, const struct schedule_facts *facts)
{
    const struct repositories_search *search = &all->search;

    if (facts->conf->stanza == NULL || search->asks_for != 0) {
        return TIME_NEVER;
    }
    if (search->searched_ms == 0) {
        return 0;
    }
    return search->searched_ms +
           (is_stuck(facts) || misses_further(all, facts) ? EAGER_SEARCH_MS : SEARCH_MS);
}

static void ask_for(
    struct repositories_search *search, uint32_t number, const struct schedule_facts *facts,
    struct schedule_update *update)
{
    search->asks_for = number;
    backups_call_has_repository(&update->call, facts->conf, number);
    update->task = SCHEDULE_FIND_REPOSITORY;
    update->limit_ms = HELP_MS;
    update->limits_standstill = false;
}

static void take_answer(
    struct repositories_search *search, const struct schedule_facts *facts,
    const struct schedule_result *result, struct schedule_update *update)
{
    const uint32_t number = search->asks_for;

    search->asks_for = 0;
    if (result->failure[0] == '\0') {
        search->found |= REPOS_BIT(number);
    } else if (result->has_timed_out) {
        search->found |= search->further & REPOS_BIT(number);
    }
    if (facts->conf->stanza == NULL) {
        search->searched_ms = 0;
    } else if (number < BACKUPS_REPOSITORIES) {
        ask_for(search, number + 1, facts, update);
    } else {
        search->further = search->found;
        search->is_known = true;
    }
}

static void step_search(
    struct repositories *all, const struct schedule_facts *facts,
    const struct schedule_event *event, struct schedule_update *update)
{
    struct repositories_search *search = &all->search;

    if (event->kind == SCHEDULE_RELOADED || (facts->is_primary && !search->was_primary) ||
        (is_stuck(facts) && !search->was_stuck)) {
        search->searched_ms = 0;
    }
    search->was_primary = facts->is_primary;
    search->was_stuck = is_stuck(facts);
    if (event->kind == SCHEDULE_ENDED) {
        take_answer(search, facts, event->result, update);
    } else if (event->kind == SCHEDULE_TICK && facts->now_ms >= next_search_ms(all, facts)) {
        search->searched_ms = facts->now_ms;
        search->found = 0;
        ask_for(search, 2, facts, update);
    }
}

/* --- The facts of one schedule --- */

static bool has_lock(const struct schedule *schedule)
{
    return schedule->running.task >= SCHEDULE_CREATE && schedule->running.task <= SCHEDULE_EXPIRE;
}

static bool must_wait(const struct repositories *all, uint32_t number)
{
    for (uint32_t other = 1; other <= BACKUPS_REPOSITORIES; other++) {
        if (other != number && has_lock(repositories_schedule(all, other))) {
            return true;
        }
    }
    return !all->search.is_known;
}

/* A question that fails by accident would end a backup in that repository, so none is asked then.
 */
void repositories_recheck(struct repositories *all, const struct schedule_facts *facts)
{
    if (facts->conf->offsite_every_ms != 0 && all->search.asks_for == 0 && !must_wait(all, 1) &&
        time_has_lasted(all->search.searched_ms, RECHECK_MS, facts->now_ms)) {
        all->search.searched_ms = 0;
    }
}

static bool has_last_backup(const struct repositories *all, uint32_t number)
{
    return number == u64_max(all->last_backup, 1);
}

/* The result points to `conf`. */
static struct schedule_facts narrow(
    const struct repositories *all, uint32_t number, const struct schedule_facts *facts,
    struct conf_backup *conf)
{
    const struct repositories_item *item = &all->items[number - 1];
    const struct schedule_look *first = &repositories_schedule(all, 1)->look;
    struct schedule_facts own = *facts;

    *conf = repos_conf(facts->conf, number);
    if (!exists(all, number)) {
        conf->stanza = NULL;
    }
    own.conf = conf;
    own.others = repositories_several(all) & ~REPOS_BIT(number);
    own.is_new = first->seen_wall_ms != 0 && backups_newest(&first->found) == NULL;
    own.must_wait = must_wait(all, number);
    if (own.others != 0) {
        own.gap = item->gap;
    }
    if (!has_last_backup(all, number)) {
        own.met_file_copy = item->met_file_copy;
    }
    return own;
}

/* The gap of the facts ends with the next backup in any repository, but each needs its own. */
static void remember(struct repositories *all, uint32_t number, const struct schedule_facts *facts)
{
    struct repositories_item *item = &all->items[number - 1];
    const struct backups_item *newest = backups_newest(&item->schedule.look.found);

    if ((facts->gap_spares & REPOS_BIT(number)) == 0 && strcmp(facts->gap, item->gap) > 0) {
        text_copy_cut(item->gap, sizeof item->gap, facts->gap);
    }
    if ((newest != NULL && strcmp(newest->start_segment, item->gap) > 0) ||
        text_equal(item->gap, item->schedule.missing.gap_done) || !facts->is_primary) {
        item->gap[0] = '\0';
    }
    if (item->schedule.look.found.has_stanza) {
        item->last_wall_ms = newest == NULL ? 0 : newest->stop_wall_ms;
        item->is_plain = !item->schedule.look.found.is_encrypted;
    }
    if (has_last_backup(all, number)) {
        item->met_file_copy = facts->met_file_copy;
    }
}

void repositories_step(
    struct repositories *all, uint32_t part, const struct schedule_facts *facts,
    const struct schedule_event *event, struct schedule_update *update)
{
    struct schedule_facts own;
    struct conf_backup conf;

    schedule_clear(update);
    if (part == REPOSITORIES_SEARCH) {
        step_search(all, facts, event, update);
        return;
    }
    if (!exists(all, part) && repositories_schedule(all, part)->place == 0) {
        return; /* It has never been used, so its memory stays untouched. */
    }
    remember(all, part, facts);
    own = narrow(all, part, facts, &conf);
    schedule_step(&all->items[part - 1].schedule, &own, event, update);
    if (update->task == SCHEDULE_BACKUP) {
        all->last_backup = part;
    }
}

uint64_t repositories_wake_ms(const struct repositories *all, const struct schedule_facts *facts)
{
    uint64_t wake_ms = u64_max(next_search_ms(all, facts), facts->now_ms);

    for (uint32_t number = 1; number <= BACKUPS_REPOSITORIES; number++) {
        struct conf_backup conf;
        const struct schedule_facts own = narrow(all, number, facts, &conf);

        wake_ms = u64_min(wake_ms, schedule_wake_ms(repositories_schedule(all, number), &own));
    }
    return wake_ms;
}

/* --- The report --- */

/* Each schedule finds these alike, or their sentence names the repository. */
static bool needs_no_name(enum finding_code code)
{
    return code == FINDING_BACKUP_PROGRAM_MISSING || code == FINDING_BACKUP_NEEDS_ARCHIVE_MODE ||
           code == FINDING_BACKUP_OPTION_IGNORED || code == FINDING_ARCHIVE_OVERDUE ||
           code == FINDING_ARCHIVE_DISCARDS || code == FINDING_BACKUP_OTHER_REPOSITORY;
}

static void report_one(
    const struct repositories *all, uint32_t number, const struct schedule_facts *facts,
    struct pg_backups *shown, struct findings *found)
{
    const struct schedule *schedule = repositories_schedule(all, number);
    struct pg_repository *summary = &shown->repositories[number - 1];
    struct conf_backup conf;
    const struct schedule_facts own = narrow(all, number, facts, &conf);
    struct findings its = {0};
    struct pg_backups backups;
    struct finding one;

    schedule_report(schedule, &own, &backups, &its);
    if (number == 1) {
        *shown = backups;
    }
    if (schedule_has_lost_stanza(schedule, &own)) {
        backups.last_wall_ms = all->items[number - 1].last_wall_ms;
    }
    shown->is_running |= backups.is_running;
    *summary = (struct pg_repository){
        .flags = PG_REPOSITORY_EXISTS,
        .looked_wall_ms = backups.looked_wall_ms,
        .last_wall_ms = backups.last_wall_ms};
    if (schedule->look.failure[0] != '\0' || schedule_hangs(schedule, &own) ||
        schedule_has_lost_stanza(schedule, &own)) {
        summary->flags |= PG_REPOSITORY_FAILS;
    }
    if (schedule->look.found.is_encrypted) {
        summary->flags |= PG_REPOSITORY_ENCRYPTS;
    }
    if (backups.windows.count > 0) {
        summary->window = backups.windows.items[backups.windows.count - 1];
    }
    for (size_t at = 0; findings_next(&its, &at, &one);) {
        repos_name_in(&one, needs_no_name(one.code) ? 0 : REPOS_BIT(number), backups.last_wall_ms);
        findings_put(found, &one);
    }
}

/* Many users encrypt only what leaves their site, so for repo1 this is a note. */
static void collect_ciphers(const struct pg_backups *shown, struct findings *found)
{
    char other[sizeof "repo1"] = "";

    for (uint32_t i = BACKUPS_REPOSITORIES; i > 0; i--) {
        if ((shown->repositories[i - 1].flags & PG_REPOSITORY_ENCRYPTS) != 0) {
            text_print(other, sizeof other, "repo%u", (unsigned)i);
        }
    }
    for (uint32_t i = 0; i < BACKUPS_REPOSITORIES && other[0] != '\0'; i++) {
        const struct pg_repository *one = &shown->repositories[i];
        char name[sizeof other];
        struct finding finding;

        if (one->looked_wall_ms != 0 && (one->flags & PG_REPOSITORY_ENCRYPTS) == 0) {
            text_print(name, sizeof name, "repo%u", (unsigned)i + 1);
            finding_make(&finding, FINDING_BACKUP_CIPHER_MISSING, name, other);
            finding.level = i == 0 ? FINDING_NOTE : finding.level;
            findings_put(found, &finding);
        }
    }
}

static void collect_missing(
    const struct repositories *all, const struct schedule_facts *facts, struct findings *found)
{
    const uint32_t missing = facts->required & ~all->search.further;
    char reason[FINDING_SENTENCE_SIZE];

    for (unsigned number = 2; number <= BACKUPS_REPOSITORIES; number++) {
        if ((missing & REPOS_BIT(number)) != 0) {
            text_print(
                reason, sizeof reason,
                "pgbackrest.conf here does not define repo%u, so WAL accumulates while this node "
                "is the primary; add it to that file, or to retire it, remove it on all nodes or "
                "run `" CTL_NAME " edit-config -s auto_backup.offsite_every=0`",
                number);
            findings_add(found, FINDING_BACKUP_REPOSITORY_FAILS, reason, "");
            return;
        }
    }
    if (misses_further(all, facts)) {
        findings_add(
            found, FINDING_BACKUP_REPOSITORY_FAILS,
            "auto_backup.offsite_every is set, but pgbackrest.conf here defines no second "
            "repository, so the off-site copy gets no WAL and no backups while this node is "
            "the primary; add the repository to that file, or to retire it, run `" CTL_NAME
            " edit-config -s auto_backup.offsite_every=0`",
            "");
    }
}

static void report_several(
    const struct repositories *all, const struct schedule_facts *facts, struct pg_backups *shown,
    struct findings *found)
{
    for (uint32_t number = 1; number <= BACKUPS_REPOSITORIES; number++) {
        if (exists(all, number)) {
            report_one(all, number, facts, shown, found);
        }
    }
    if (facts->is_primary) {
        collect_ciphers(shown, found);
    }
}

void repositories_report(
    const struct repositories *all, const struct schedule_facts *facts, struct pg_backups *shown,
    struct findings *found)
{
    if (repositories_several(all) == 0 || facts->conf->stanza == NULL) {
        schedule_report(repositories_schedule(all, 1), facts, shown, found);
    } else {
        report_several(all, facts, shown, found);
    }
    if (!all->search.is_known) {
        shown->looked_wall_ms = 0; /* With a time, other nodes take the list to be complete. */
    } else if (
        facts->conf->stanza != NULL &&
        !findings_find(found, FINDING_BACKUP_PROGRAM_MISSING, NULL)) {
        collect_missing(all, facts, found);
    }
}
