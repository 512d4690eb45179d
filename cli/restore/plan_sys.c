#include "cli/restore/plan_sys.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/amount.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "base/number.h"
#include "base/time.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/repository/repository_sys.h"
#include "cli/kit/run_sys.h"
#include "cli/restore/copy_sys.h"
#include "cli/restore/line.h"
#include "cli/restore/serving_sys.h"
#include "cli/restore/sets_sys.h"
#include "cli/upgrade/dirs_sys.h"
#include "conf/backup.h"
#include "pgctl/format/backups_yaml.h"

#define MB          UINT64_C(1000000)
#define SPARE_BYTES (400 * MB) /* For the WAL of the recovery, and of the primary meanwhile. */
#define DAY_MS      UINT64_C(86400000)
#define TIME_SIZE   128

/* --- Times --- */

/* In the zone of --to, so that people can compare them. */
static const char *print_time(const struct restore *restore, uint64_t wall_ms, char *bytes)
{
    struct when when;
    struct text text;

    when_from_wall_ms(wall_ms, restore->to.zone_minutes, &when);
    text_init(&text, bytes, TIME_SIZE);
    when_format(&when, &text);
    return bytes;
}

static void tell_time(const struct restore *restore)
{
    const uint64_t ago_ms = time_since(clock_wall_ms(), restore->to_wall_ms);
    char bytes[2 * TIME_SIZE];
    char utc[WHEN_SIZE];
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    when_format(&restore->to, &text);
    if (restore->to.zone_minutes != 0) {
        when_print(restore->to_wall_ms, 'T', utc);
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

/* --- The directories --- */

static enum status refuse_inside(const struct sets_link *link, void *parent, struct err *err)
{
    return dirs_lies_in(parent, link->target)
               ? ERR(err, INVALID, "--into must not lie in \"%s\", which the cluster uses",
                     link->target)
               : STATUS_OK;
}

static enum status check_into(const struct upgrade *upgrade, struct err *err)
{
    const char *dir = upgrade->new_data;
    struct sets_link data = {.oid = NULL};
    char place[UPGRADE_PATH_SIZE];
    struct stat info;

    text_copy_cut(data.target, sizeof data.target, upgrade->old_data);
    text_copy_cut(place, sizeof place, dir);
    if (!file_exists(dir)) {
        strrchr(place, '/')[1] = '\0';
    }
    if (stat(place, &info) != 0 || !S_ISDIR(info.st_mode)) {
        return ERR(
            err, INVALID, "--into: \"%s\" is no directory that PostgreSQL's user can reach", place);
    }
    if (refuse_inside(&data, place, err) != STATUS_OK ||
        sets_each_link(upgrade->old_data, refuse_inside, place, err) != STATUS_OK) {
        return err->status;
    }
    if (access(place, W_OK) != 0 || (file_exists(dir) && info.st_uid != geteuid())) {
        return ERR(
            err, INVALID,
            "--into: PostgreSQL's user must own \"%s\". Make it with: sudo install -d -m 700 -o "
            "postgres %s",
            dir, dir);
    }
    return place_is_empty(dir)
               ? STATUS_OK
               : ERR(err, INVALID, "--into: \"%s\" is not empty; give a new directory", dir);
}

static enum status check_room_at(const char *path, uint64_t bytes, struct err *err)
{
    const uint64_t needed = bytes + bytes / 10 + SPARE_BYTES;
    const uint64_t free_bytes = sets_free_bytes(path);

    return free_bytes >= needed
               ? STATUS_OK
               : ERR(err, FULL,
                     "the volume of \"%s\" has %" PRIu64 " MB free, and the restore needs %" PRIu64
                     " MB there. Make room, for example with `" CTL_NAME
                     " restore --done` after an earlier restore, or use --into on another volume",
                     path, free_bytes / MB, needed / MB);
}

struct room {
    const char *data;
    uint64_t bytes; /* What is left for the volume of the data directory. */
};

/* The repository tells only the whole size, so a tablespace counts with its present one. */
static enum status check_room_beside(const struct sets_link *link, void *context, struct err *err)
{
    struct room *room = context;
    char output[UPGRADE_FILE_SIZE] = "0";
    uint64_t bytes;

    if (sets_share_volume(link->target, room->data)) {
        return STATUS_OK;
    }
    if (link->oid != NULL) { /* It fails if a file vanishes, and still has the sum. */
        (void)run_program(
            (const char *const[]){
                "/bin/sh", "-c", "exec du -sk \"$0\" 2>/dev/null", link->target, NULL},
            output, sizeof output);
    }
    bytes = u64_min(strtoull(output, NULL, 10) * 1024, room->bytes);
    room->bytes -= bytes;
    return check_room_at(link->target, bytes, err);
}

static enum status check_room(const struct restore *restore, uint64_t bytes, struct err *err)
{
    const struct upgrade *upgrade = &restore->node.upgrade;
    struct room room = {.data = upgrade->old_data, .bytes = bytes};

    if (!restore->is_copy &&
        sets_each_link(upgrade->old_data, check_room_beside, &room, err) != STATUS_OK) {
        return err->status;
    }
    return check_room_at(upgrade->new_data, room.bytes, err);
}

static enum status name_out(struct restore *restore, const char *kind, struct err *err)
{
    const char *data = restore->node.upgrade.old_data;
    struct restore_facts *facts = &restore->facts;

    (void)snprintf(facts->out, sizeof facts->out, "%s%" PRIu32, kind, facts->timeline);
    return sets_exists(data, facts->out)
               ? ERR(err, INVALID,
                     "\"%s%s\" is in the way: move it, or remove it with `" CTL_NAME
                     " restore --done`",
                     data, facts->out)
               : sets_check(data, err);
}

/* --- The backup --- */

static enum status read_repository(
    const struct restore *restore, struct backups *backups, struct err *err)
{
    const struct repository repository = {.backup = restore->backup};

    return repository_read(&repository, backups, err);
}

static uint32_t find_archived(const struct backups *backups)
{
    char digits[9];

    text_copy_cut(digits, sizeof digits, backups->archive_max);
    return (uint32_t)strtoul(digits, NULL, 16);
}

/* A copy is wanted most when the cluster is broken. Then the files and the archive tell. */
static enum status find_timeline(
    struct restore *restore, const struct controldata *control, uint32_t archived, struct err *err)
{
    struct restore_facts *facts = &restore->facts;

    if (serving_ask_timeline(restore, &facts->timeline, err) != STATUS_OK) {
        if (!restore->is_copy) {
            return err->status;
        }
        facts->timeline = (uint32_t)u64_max(control->timeline, archived);
    }
    facts->highest = (uint32_t)u64_max(facts->timeline, archived);
    return STATUS_OK;
}

/* A node that was cloned has only the history of the timeline of that moment. */
static enum status read_history(
    const struct restore *restore, uint32_t timeline, char **history, struct err *err)
{
    static const char script[] = "t=$(mktemp -d) || exit; %s" BACKUP_QUIET " archive-get %08" PRIX32
                                 ".history \"$t/h\" >/dev/null 2>&1 &&"
                                 " cat \"$t/h\"; s=$?; rm -r \"$t\"; exit $s";
    static char output[BACKUPS_JSON_MAX];
    const char *data = restore->node.upgrade.old_data;
    char program[BACKUP_COMMAND_SIZE];
    char command[BACKUP_COMMAND_SIZE + sizeof script + 8];
    struct text text;

    if (serving_read_history(data, timeline, history, err) != STATUS_NOT_FOUND) {
        return *history != NULL ? STATUS_OK : err->status;
    }
    text_init(&text, program, sizeof program);
    backup_add_command(&text, &restore->backup, data);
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

static enum status find_line(struct restore *restore, char **history, struct err *err)
{
    struct restore_facts *facts = &restore->facts;

    if (facts->line == 0) {
        if (read_history(restore, facts->timeline, history, err) != STATUS_OK) {
            return err->status;
        }
        facts->line = line_at(*history, facts->timeline, restore->to_wall_ms);
        free(*history);
        *history = NULL;
        if (facts->line != facts->timeline) {
            (void)printf(
                "A restore has abandoned timeline %" PRIu32 " since then. This one follows it, "
                "and gives the data that the cluster served at that time\n",
                facts->line);
        }
    }
    return read_history(restore, facts->line, history, err);
}

static enum status take_backup(
    struct restore *restore, const struct backups_item *backup, struct err *err)
{
    char time[TIME_SIZE];

    if (backup == NULL) {
        return ERR(
            err, NOT_FOUND,
            "the stanza \"%s\" has no backup from which timeline %" PRIu32
            " of this database can be recovered; `pgbackrest info` lists what it has",
            restore->backup.stanza, restore->facts.line);
    }
    if (backups_first_wall_ms(backup) > restore->to_wall_ms) {
        return ERR(
            err, NOT_FOUND,
            "the backups do not reach back to that time. The earliest time that they reach is %s",
            print_time(restore, backups_first_wall_ms(backup), time));
    }
    text_copy_cut(restore->facts.label, sizeof restore->facts.label, backup->label);
    (void)printf(
        "It takes the backup %s of %" PRIu64 " MB, which ended at %s, and follows timeline %" PRIu32
        "\n",
        backup->label, backup->bytes / MB, print_time(restore, backup->stop_wall_ms, time),
        restore->facts.line);
    return check_room(restore, backup->bytes, err);
}

static enum status find_backup(struct restore *restore, struct err *err)
{
    const struct upgrade *upgrade = &restore->node.upgrade;
    struct controldata control;
    struct backups backups;
    char *history = NULL;
    enum status status;

    if (serving_read_control(restore, upgrade->old_data, &control, err) != STATUS_OK ||
        read_repository(restore, &backups, err) != STATUS_OK) {
        return err->status;
    }
    status = backups.has_stanza ? find_timeline(restore, &control, find_archived(&backups), err)
                                : ERR(err, NOT_FOUND,
                                      "the repository of pgBackRest has no stanza \"%s\": check "
                                      "the name, and that the repository is mounted",
                                      restore->backup.stanza);
    status = status != STATUS_OK ? status : find_line(restore, &history, err);
    if (status == STATUS_OK) {
        const struct line line = {
            .system_id = control.system_identifier,
            .major = upgrade->from,
            .timeline = restore->facts.line,
            .history = history};

        status =
            take_backup(restore, line_choose_backup(&line, &backups, restore->to_wall_ms), err);
    }
    free(history);
    backups_free(&backups);
    return status;
}

/* --- What people have to know --- */

static enum status tell_cluster(const struct restore *restore, struct err *err)
{
    (void)printf(
        "The present data stay in \"%s%s\". The cluster keeps its members and settings\n"
        "Unlogged tables become empty. The replicas are copied anew, and until the first one is "
        "done no node can take over\n",
        restore->node.upgrade.old_data, restore->facts.out);
    return serving_tell_slots(restore, err);
}

enum status plan_restore(struct restore *restore, struct err *err)
{
    static struct copy_tablespaces tablespaces;

    tell_time(restore);
    if ((restore->is_copy && check_into(&restore->node.upgrade, err) != STATUS_OK) ||
        find_backup(restore, err) != STATUS_OK ||
        copy_find_tablespaces(restore, &tablespaces, err) != STATUS_OK) {
        return err->status;
    }
    if (restore->is_copy) {
        (void)printf("The copy lacks all later commits. The cluster stays as it is\n");
        return STATUS_OK;
    }
    text_copy_cut(restore->facts.in, sizeof restore->facts.in, RESTORE_NEW);
    if (name_out(restore, RESTORE_BEFORE, err) != STATUS_OK) {
        return err->status;
    }
    (void)printf(
        "Each commit after that time will be gone, in all databases, and so will those that are "
        "made while the restore runs. Roles, passwords and sequences go back too\n"
        "All replication slots will be gone. The daemon creates those of the members and of the "
        "key `slots` anew\n");
    return tell_cluster(restore, err);
}

/* The undo needs no repository, so it works while that is down. */
enum status plan_undo_timeline(struct restore *restore, struct err *err)
{
    const struct controldata none = {.timeline = 0};
    struct backups backups;
    uint32_t archived = 0;

    if (restore->backup.stanza != NULL && read_repository(restore, &backups, err) == STATUS_OK) {
        archived = find_archived(&backups);
        backups_free(&backups);
    }
    return find_timeline(restore, &none, archived, err) == STATUS_OK
               ? name_out(restore, RESTORE_UNDONE, err)
               : err->status;
}

/* An undo takes back one restore. These data would take back the later ones too. */
static enum status check_is_last(const struct restore *restore, struct err *err)
{
    const char *data = restore->node.upgrade.old_data;
    char node[CONF_NAME_MAX + 1];
    char *history = NULL;
    uint32_t kept;

    if (serving_read_history(data, restore->facts.timeline, &history, err) != STATUS_OK) {
        err_add_context(err, "this node does not follow the primary yet");
        return err->status;
    }
    kept = line_last_kept(history, node, sizeof node);
    free(history);
    return kept <= restore->facts.line
               ? STATUS_OK
               : ERR(err, REFUSED,
                     "the data here are from before an older restore. The last one ran on the "
                     "node of \"%s\", so run --undo there first. If its \"" RESTORE_BEFORE
                     "%" PRIu32 "\" is gone, only `restore --to` leads back",
                     node, kept);
}

enum status plan_undo(struct restore *restore, struct err *err)
{
    const char *data = restore->node.upgrade.old_data;
    struct restore_facts *facts = &restore->facts;
    char dir[UPGRADE_PATH_SIZE];
    char path[UPGRADE_FILE_SIZE];
    char time[TIME_SIZE];
    struct controldata kept;
    struct controldata present;
    struct stat info;

    if (sets_find(data, RESTORE_BEFORE, UINT32_MAX, &facts->line, err) != STATUS_OK) {
        return err->status;
    }
    if (facts->line == 0) {
        return ERR(
            err, NOT_FOUND,
            "this node has no data from before a restore. Run this on the node on which the "
            "restore ran. After --done, only `restore --to` with the time of the restore leads "
            "back");
    }
    (void)snprintf(facts->in, sizeof facts->in, RESTORE_BEFORE "%" PRIu32, facts->line);
    sets_name(data, facts->in, dir);
    (void)snprintf(path, sizeof path, "%s/global/pg_control", dir);
    if (upgrade_read_version(dir) != restore->node.upgrade.from || stat(path, &info) != 0 ||
        serving_read_control(restore, dir, &kept, err) != STATUS_OK ||
        serving_read_control(restore, data, &present, err) != STATUS_OK ||
        kept.system_identifier != present.system_identifier) {
        return ERR(err, INVALID, "\"%s\" has no whole database of this cluster", dir);
    }
    if (upgrade_may_run(dir)) {
        return ERR(err, INVALID, "a PostgreSQL runs in \"%s\": stop it first", dir);
    }
    if (plan_undo_timeline(restore, err) != STATUS_OK || check_is_last(restore, err) != STATUS_OK) {
        return err->status;
    }
    (void)printf(
        "It takes \"%s\", whose server stopped at %s\n"
        "Each commit since that restore will be gone, and the replication slots will be those of "
        "before it\n",
        dir, print_time(restore, (uint64_t)info.st_mtime * 1000, time));
    return tell_cluster(restore, err);
}
