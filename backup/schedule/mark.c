/*
 * The daemon must not use the mount point of a missing volume, or pgBackRest's default directory.
 * So repo1 needs the mark that `setup` and `backup enable` leave. missing.c judges the others.
 */
#include "backup/pgbackrest/output.h"
#include "backup/schedule/state.h"
#include "conf/backup.h"

static void name_mark(const struct schedule_turn *turn, const char *words)
{
    const struct conf_backup *conf = turn->facts->conf;

    backups_call_init(&turn->update->call, words);
    backups_call_add(&turn->update->call, "%s/" BACKUP_MARKS "/%s", conf->directory, conf->stanza);
}

void schedule_find_mark(const struct schedule_turn *turn)
{
    const struct conf_backup *conf = turn->facts->conf;
    char folder[sizeof BACKUP_MARKS "/" + CONF_NAME_MAX];

    if (conf->directory != NULL) {
        name_mark(turn, "test -d");
    } else {
        text_print(folder, sizeof folder, BACKUP_MARKS "/%s", conf->stanza);
        backups_call_names(&turn->update->call, conf, folder);
    }
    schedule_begin(turn, SCHEDULE_FIND_MARK);
}

bool schedule_take_mark(
    const struct schedule_turn *turn, enum schedule_task task, const struct schedule_result *result)
{
    enum schedule_mark *mark = &turn->schedule->look.mark;
    const bool has_failed = result->failure[0] != '\0';

    if (task == SCHEDULE_MAKE_MARK) { /* On a full volume backups must still expire. */
        *mark = SCHEDULE_MARK_FOUND;
        schedule_say(
            turn, has_failed ? SCHEDULE_LOG_WARNING : SCHEDULE_LOG_INFO,
            "%s the mark " BACKUP_MARKS "/%s in the backup directory%s%s",
            has_failed ? "could not create" : "created", turn->facts->conf->stanza,
            has_failed ? ": " : "", result->failure);
        return true;
    }
    if (turn->facts->conf->directory != NULL) {
        *mark = has_failed ? SCHEDULE_MARK_MISSING : SCHEDULE_MARK_FOUND;
        return !has_failed ||
               (result->exit_code == SCHEDULE_TEST_IS_FALSE && !result->has_timed_out);
    }
    *mark = backups_skip_warnings(result->output)[0] == '\0' ? SCHEDULE_MARK_MISSING
                                                             : SCHEDULE_MARK_FOUND;
    return !has_failed;
}

/* Such a cluster has no backups that could be elsewhere. WAL begins with the segment 1. */
static bool is_new_cluster(const struct schedule_turn *turn)
{
    const struct schedule_facts *facts = turn->facts;
    const uint64_t oldest_lsn =
        facts->unarchived.timeline != 0 ? facts->unarchived.lsn : facts->written_lsn;

    return facts->timeline == 1 && oldest_lsn < 2 * (uint64_t)facts->segment_bytes &&
           !turn->schedule->look.has_seen_stanza;
}

static enum schedule_verdict make_mark(const struct schedule_turn *turn)
{
    name_mark(turn, "mkdir -p -m 750");
    schedule_begin(turn, SCHEDULE_MAKE_MARK);
    return SCHEDULE_ASKS;
}

/* Only the command line can mark a repository of pgbackrest.conf, so there the stanza counts. */
enum schedule_verdict schedule_judge_mark(
    const struct schedule_turn *turn, const struct backups *found)
{
    const struct schedule_facts *facts = turn->facts;
    const bool has_directory = facts->conf->directory != NULL;
    const enum schedule_mark mark = turn->schedule->look.mark;

    if (mark == SCHEDULE_MARK_FOUND || facts->conf->other_repo != 0 ||
        (found->has_stanza && !has_directory) ||
        backups_owner(found, facts->conf, facts->system_id) == BACKUPS_FOREIGN) {
        return SCHEDULE_ACCEPTS; /* Nothing is written to a foreign stanza. */
    }
    if (found->count > 0) {
        return make_mark(turn);
    }
    if (is_new_cluster(turn)) {
        return has_directory && facts->is_primary ? make_mark(turn) : SCHEDULE_ACCEPTS;
    }
    if (mark == SCHEDULE_MARK_MISSING) {
        return SCHEDULE_REFUSES;
    }
    schedule_find_mark(turn);
    return SCHEDULE_ASKS;
}
