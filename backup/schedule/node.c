/*
 * What the schedule remembers of this node's PostgreSQL, and of its clocks.
 */
#include <stdlib.h>
#include <string.h>

#include "backup/schedule/state.h"
#include "base/time.h"

#define JUMP_MS 3600000

static bool has_new_tablespace(const struct schedule *schedule)
{
    const char *known = schedule->survey.manifests.detail.tablespaces;
    const char *oids = schedule->node.tablespaces;
    char oid[16];
    char word[20];

    while (known[0] != '\0' && backups_note_next(&oids, oid, sizeof oid)) {
        text_print(word, sizeof word, " %s ", oid);
        if (strstr(known, word) == NULL) {
            return true;
        }
    }
    return false;
}

uint64_t schedule_tablespace_wall_ms(const struct schedule *schedule)
{
    const struct backups_item *newest = backups_newest(&schedule->look.found);

    if (newest == NULL || !has_new_tablespace(schedule)) {
        return 0;
    }
    if (schedule->node.covered_wall_ms == 0) {
        return newest->start_wall_ms;
    }
    return schedule->node.covered_wall_ms / 1000 * 1000 - 1000;
}

static void take_tablespaces(const struct schedule_turn *turn, const char *oids)
{
    struct schedule *schedule = turn->schedule;
    const bool can_compare =
        oids[0] == '\0' || schedule->survey.manifests.detail.tablespaces[0] != '\0';

    if (text_copy(schedule->node.tablespaces, sizeof schedule->node.tablespaces, oids) &&
        can_compare && !has_new_tablespace(schedule)) {
        schedule->node.covered_wall_ms = turn->facts->now_wall_ms;
    }
}

/* `backup verify` leaves the place of the repository, and then its note. */
static void take_verification(struct schedule *schedule, const char *file)
{
    struct schedule_look *look = &schedule->look;
    const uint64_t before_wall_ms = look->verified.wall_ms;
    char *value = NULL;

    if (strtoul(file, &value, 16) == schedule->place) {
        backups_note_read(&look->verified, value);
    }
    if (look->verified.wall_ms != before_wall_ms) {
        look->is_current = false;
    }
}

void schedule_take_answer(const struct schedule_turn *turn)
{
    const struct schedule_answer *answer = turn->facts->answer;
    struct schedule *schedule = turn->schedule;
    struct schedule_node *node = &schedule->node;
    const bool is_first = node->answered_timeline != turn->facts->timeline;

    /* The archive is back, and no restore reaches the present before the next backup. */
    if (node->archiver_fails && !answer->archiver_fails && turn->facts->gap[0] != '\0') {
        schedule->look.is_current = false;
        schedule->missing.tries = 0;
    }
    /* The repository that has failed the last look takes WAL again. */
    if (node->archiver_fails && !answer->archiver_fails && schedule->look.failure[0] != '\0') {
        schedule->look.is_current = false;
    }
    /* Only a look shows which of several repositories fails. */
    if (!node->archiver_fails && answer->archiver_fails && turn->facts->others != 0) {
        schedule->look.is_current = false;
    }
    if (!node->archiver_discards && answer->archiver_discards) {
        schedule->look.is_current = false;
    }
    node->archiver_discards = answer->archiver_discards;
    node->archiver_fails = answer->archiver_fails;
    /* A survey has waited for this answer, or somebody may have made a backup by hand. */
    if ((is_first && node->primary_ms != 0) || answer->last_backup != node->last_backup) {
        schedule->look.is_current = false;
    }
    node->answered_timeline = turn->facts->timeline;
    node->last_backup = answer->last_backup;
    if (!answer->archives) {
        node->off_wall_ms = turn->facts->now_wall_ms;
    }
    if (node->primary_ms != 0) {
        take_verification(schedule, answer->verified);
        take_tablespaces(turn, answer->tablespaces);
    }
}

void schedule_watch_clocks(const struct schedule_turn *turn)
{
    const uint64_t boot_wall_ms = time_since(turn->facts->now_wall_ms, turn->facts->now_ms);
    struct schedule_node *node = &turn->schedule->node;

    if (node->boot_wall_ms != 0 && boot_wall_ms > node->boot_wall_ms + JUMP_MS) {
        node->jumped_ms = turn->facts->now_ms;
    }
    node->boot_wall_ms = boot_wall_ms;
}
