/*
 * pgctl/datadir/files_sys.h - the data directory and the files that the daemon keeps in it.
 *
 * Every function may wait for a disk, so call them on a worker thread and never on the loop. If the
 * daemon is root, they act as the owner of the data directory, by the file system ids of the
 * calling thread. So new files belong to PostgreSQL's user. And a symbolic link of this user cannot
 * lead us to a place where the user itself may not go.
 */
#ifndef PGBATON_PGCTL_FILES_SYS_H
#define PGBATON_PGCTL_FILES_SYS_H

#include <inttypes.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/status.h"
#include "pgctl/format/controldata.h"
#include "pgctl/format/slot_state.h"
#include "pgctl/format/wal.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/pgctl.h"

#define FILES_PATH_SIZE 1024

/* The paths, and the user that we act as. It is plain data, so you may copy it to another
 * thread. */
struct files {
    char data_dir[FILES_PATH_SIZE];
    char config_dir[FILES_PATH_SIZE];
    char base_name[64];                /* "postgresql" */
    char program[64];                  /* "postgres", without a directory */
    char marker_path[FILES_PATH_SIZE]; /* Outside of the data directory, see files_set_partial(). */
    char places_path[FILES_PATH_SIZE]; /* The same, see files_keep_places(). */
    char volume_path[FILES_PATH_SIZE]; /* The same for the volume of the data directory itself. */
    char high_water_path[FILES_PATH_SIZE]; /* The same, see files_write_high_water(). */
    char unarchived_path[FILES_PATH_SIZE]; /* The same, see files_write_unarchived(). */
    char spare_lost_dir[FILES_PATH_SIZE];  /* For reports, if there can be no "<data_dir>.lost". */
    char passfile_path[FILES_PATH_SIZE];
    char trial_dir[FILES_PATH_SIZE]; /* See trial.h. It is outside of the data directory. */
    uint64_t daemon_id;              /* Another one after each start of the daemon. */
    bool change_user;                /* The daemon is root, so act as `user`. */
    struct proc_user user;
};

/*
 * Programs that make or change the data directory, such as pg_rewind, have these two in their
 * environment. They outlive a daemon that is killed, and by these two the next daemon knows them,
 * see files_clean_up().
 */
#define FILES_WORK_MARK "PGBATON_WORKS_IN=%s"           /* The data directory. */
#define FILES_WORK_ID   "PGBATON_WORKS_FOR=%016" PRIx64 /* The daemon. */

/*
 * Finds the user that runs PostgreSQL. This is the daemon's own user, unless the daemon is root.
 * Then it is the owner of the data directory, or of the nearest directory above it that does not
 * belong to root. If there is none, it is the user `postgres`.
 */
MUST_CHECK enum status files_find_owner(struct files *files, struct err *err);

/*
 * Sets `config_dir` and `base_name` if the configuration files of an existing server are outside of
 * its data directory. The status is INVALID if we cannot manage them there.
 */
MUST_CHECK enum status files_find_config(struct files *files, struct err *err);

/*
 * Creates the data directory with mode 0700, and the directories that are missing above it. One
 * that is there already gets this mode, because PostgreSQL does not start in one that others can
 * read.
 */
MUST_CHECK enum status files_make_dir(const struct files *files, struct err *err);

/* Sets mode 0700 on a directory with data, if others can write or read there. Backups are often
 * restored in this way. */
MUST_CHECK enum status files_shut_dir(const struct files *files, struct err *err);

/*
 * Why standby.signal is in the data directory. PostgreSQL only checks whether the file is there,
 * and only when it starts. The text in the file tells the reason, to us and to people.
 */
enum files_signal {
    FILES_SIGNAL_NONE,    /* The file is missing. A PostgreSQL that starts now is a primary. */
    FILES_SIGNAL_STANDBY, /* The directory is a standby's. */
    FILES_SIGNAL_PRIMARY, /* The directory is a primary's. The file stops others from starting it.
                           */
};

struct files_look {
    enum pg_data data;
    enum pg_lost lost;
    enum files_signal signal;
    bool is_backup; /* A base backup that has not been started yet. */
    /* A restored backup that is to be recovered: it has recovery.signal and a restore_command. A
     * promotion that was cut off leaves the signal alone. */
    bool wants_recovery;
    bool restores_wal; /* A file that PostgreSQL reads has a restore_command. */
    bool is_closed;    /* See files_settings. */
    bool has_record;
    bool server_runs;  /* A server runs on this directory. Anybody may have started it. */
    bool conninfo_set; /* A file that PostgreSQL reads has an upstream or a restore_command. */
    int64_t control_mtime_ns; /* Of the control file; 0 if there is none. */
    struct pg_record record;
    struct pg_high_water high_water;
    uint64_t mount_id;         /* See files_check_mount(). */
    uint32_t version;          /* 15, of PG_VERSION; 0 unknown */
    char broken[PG_TEXT_SIZE]; /* Why data is BROKEN. */
};

void files_look_at(const struct files *files, struct files_look *look);

/* What the record of a data directory says; see pg_record. False if there is none. */
bool files_is_left_behind(const char *data_dir);

/* The status is INVALID if the Raft store of this data directory was on a volume that is not
 * mounted now. */
MUST_CHECK enum status files_check_store_volume(
    const char *data_dir, const char *store_dir, struct err *err);

#define FILES_FSTAB "/etc/fstab"

/* The status is INVALID if the table `fstab` names a volume at or above `dir` that is not mounted.
 * `dir` need not exist. */
MUST_CHECK enum status files_check_listed_volume(
    const char *fstab, const char *dir, struct err *err);

/* The status is INVALID if somebody has mounted or unmounted the volume of the data directory since
 * the look that found `mount_id`. What that look has seen is not there any more. 0 always passes.
 */
MUST_CHECK enum status files_check_mount(
    const struct files *files, uint64_t mount_id, struct err *err);

/* True if the data directory has another database now than the one in which this server runs. */
bool files_are_covered(const struct files *files, pid_t server);

/*
 * For such a server, which works in `used_dir`: ends all its processes. PostgreSQL writes its
 * control file by the whole path. If it has done so since its start, the database that has appeared
 * would skip WAL. Then this one is marked as forked, and `is_spoilt` becomes true.
 */
MUST_CHECK enum status files_end_covered(
    const struct files *files, const char *used_dir, uint64_t start_wall_ms, bool *is_spoilt,
    struct err *err);

/* Writes a small file into the data directory and into pg_wal, syncs it, and removes it again. A
 * disk that is only full counts as one that works. */
MUST_CHECK enum status files_try_write(const struct files *files, struct err *err);

/* Syncs the directory of each tablespace. The status is CORRUPT if its disk reports an error. */
MUST_CHECK enum status files_try_tablespaces(const struct files *files, struct err *err);

/* Makes the next start recover to a target: there is recovery.signal and no standby.signal. A
 * backup of a server that had its configuration elsewhere gets files with which it can start. */
MUST_CHECK enum status files_prepare_recovery(const struct files *files, struct err *err);

/* Removes the record of a directory that is about to become another one. */
MUST_CHECK enum status files_remove_record(const struct files *files, struct err *err);

/* Writes the record and syncs it before it returns. */
MUST_CHECK enum status files_write_record(
    const struct files *files, const struct pg_record *record, struct err *err);

/* Writes the record again if it is missing, and if the server `pid` still runs in the directory. */
MUST_CHECK enum status files_keep_record(
    const struct files *files, pid_t pid, const struct pg_record *record, bool *was_missing,
    struct err *err);

/* Notes the mark for files_look_at(). It does not wait for the disk, so after a power cut the note
 * may be an older one, or none. */
MUST_CHECK enum status files_write_high_water(
    const struct files *files, struct pg_high_water high_water, struct err *err);

/*
 * These set and remove a mark. It says that the data directory is not complete. If the daemon finds
 * the mark later, it must make the directory again. initdb and pg_basebackup need an empty
 * directory, so the mark is outside of it. The mark names the inode of the directory, so it does
 * not apply to another directory that somebody puts in its place.
 */
MUST_CHECK enum status files_set_partial(const struct files *files, struct err *err);
MUST_CHECK enum status files_clear_partial(const struct files *files, struct err *err);

/* The new content of the configuration files. If a text is NULL, that file is left alone. */
struct files_settings {
    char *conf; /* <base_name>.conf */
    char *hba;
    char *ident;
    bool own_hba; /* If `hba` is NULL, the user's own lines come back. */
    bool own_ident;
    char *passfile;
    const char *custom_conf; /* Included instead of the base file; NULL: none. */
    bool keep_signal;        /* Leave standby.signal as it is. */
    bool with_auto;          /* A trial has what ALTER SYSTEM has set, too. */
    enum files_signal signal;
    /* Only the guard can start a server here. postgresql.auto.conf gets a line with which
     * PostgreSQL does not start, and the guard's command line overrides it. */
    bool closed;
};

/*
 * Writes the configuration files that have changed, and syncs them. The first time it renames the
 * user's own postgresql.conf to <base_name>.base.conf, and keeps a pg_hba.conf or pg_ident.conf
 * that it replaces as pg_hba.base.conf or pg_ident.base.conf. It removes the daemon's parameters
 * from postgresql.auto.conf.
 */
MUST_CHECK enum status files_write_settings(
    const struct files *files, const struct files_settings *settings, struct err *err);

/*
 * Makes the directory of a trial, see trial.h, for the files that `settings` has. `live` becomes
 * the postgresql.conf that is there, on the heap, or NULL. The status is NOT_FOUND if there is no
 * data directory.
 */
MUST_CHECK enum status files_make_trial(
    const struct files *files, const struct files_settings *settings, char **live, struct err *err);

/* Why the logging collector could not write there, and so PostgreSQL would not start; "" if it
 * could. A relative path begins in the data directory. */
void files_try_log_dir(const struct files *files, const char *dir, char *why, size_t size);

/*
 * Creates standby.signal if it is missing. If somebody starts PostgreSQL here from now on, without
 * the daemon, it is a read-only standby.
 */
MUST_CHECK enum status files_protect(const struct files *files, struct err *err);

/* The opposite: whoever starts PostgreSQL here gets a primary, as if there were no daemon. The file
 * of a real standby stays. */
MUST_CHECK enum status files_open(const struct files *files, struct err *err);

/* True if standby.signal is there. It asks the kernel's cache of names, so the loop may call it. */
bool files_is_protected(const struct files *files);

/*
 * Makes pg_promote() and `pg_ctl promote` fail on a standby. Both create the file `promote`, which
 * they cannot do while this name is a link that leads nowhere. PostgreSQL removes the link when it
 * starts, and files_make_promote() replaces it.
 */
MUST_CHECK enum status files_block_promotion(const struct files *files, struct err *err);

/* Applies only the field `closed` of the settings. */
MUST_CHECK enum status files_close(const struct files *files, bool closed, struct err *err);

/*
 * Sets passfile_path, for settings that give none. The file is beside the data directory. If the
 * daemon may not write there, the file is in `own_dir`, which belongs to the daemon. Such a daemon
 * runs as PostgreSQL's user, so this user can read the file there too.
 */
MUST_CHECK enum status files_choose_passfile(
    struct files *files, const char *own_dir, struct err *err);

/* Writes only the password file. */
MUST_CHECK enum status files_write_passfile(
    const struct files *files, const char *text, struct err *err);

/* These write and remove a file outside of the data directory. Only PostgreSQL's user can read
 * it. */
MUST_CHECK enum status files_write_private(
    const struct files *files, const char *path, const char *text, struct err *err);
MUST_CHECK enum status files_remove_private(
    const struct files *files, const char *path, struct err *err);

/* These do the same with a directory and all that is in it. The directory must not exist when it is
 * made. */
MUST_CHECK enum status files_make_private_dir(
    const struct files *files, const char *path, struct err *err);
MUST_CHECK enum status files_remove_private_dir(
    const struct files *files, const char *path, struct err *err);

/*
 * Keeps copies of the configuration files in the data directory, as .backup. Call it when a server
 * has started with these files. files_read_copy() reads the copy of <base_name>.conf into a heap
 * block.
 */
MUST_CHECK enum status files_keep_copies(const struct files *files, struct err *err);
MUST_CHECK enum status files_read_copy(const struct files *files, char **text, struct err *err);

/* True if <base_name>.base.conf differs from its copy. False if one of them cannot be read. */
bool files_base_has_changed(const struct files *files);

/*
 * What ALTER SYSTEM has set may keep PostgreSQL from starting. The first function brings back
 * postgresql.auto.conf as it was at the last start that came up, and keeps the newer one beside it,
 * as .refused. `taken` becomes false if they are the same. The second function undoes this.
 */
MUST_CHECK enum status files_take_back_auto(
    const struct files *files, bool *taken, struct err *err);
MUST_CHECK enum status files_give_back_auto(const struct files *files, struct err *err);

/*
 * Removes what ALTER SYSTEM has set and only the daemon may set. `cleaned` tells whether there was
 * something. The directory stays closed if it is.
 */
MUST_CHECK enum status files_clean_auto(const struct files *files, bool *cleaned, struct err *err);

struct files_line {
    uint32_t number;     /* From 1. */
    uint64_t file_bytes; /* The size that the file had when somebody counted its lines. */
};

/* Makes a line of a configuration file a comment. The status is REFUSED if the file has changed
 * since its lines were counted. */
MUST_CHECK enum status files_comment_out(
    const struct files *files, const char *path, struct files_line line, struct err *err);

/*
 * Removes the libraries that ALTER SYSTEM has each session load, and keeps the file with them as
 * .refused. `taken` tells whether there were any.
 */
MUST_CHECK enum status files_take_libraries(
    const struct files *files, bool *taken, struct err *err);

/* Why the last start failed, from the file that the logging collector wrote last; "" if it is not
 * known. */
void files_explain_start(const struct files *files, char *why, size_t size);

/*
 * A clone also brings copies of the configuration files of its source. They replace what is missing
 * in our own configuration directory.
 *
 * With a directory of its own, as in Debian, that may already have the pg_hba.conf of the package.
 * If that lets in no replica that logs in as `user`, the copy replaces it, too: else this node
 * would lock the others out as soon as it is the primary. With NULL it stays as it is.
 */
MUST_CHECK enum status files_restore_backups(
    const struct files *files, const char *user, struct err *err);

/*
 * Puts the lines of `bootstrap.pg_hba` into pg_hba.conf. They come before the other lines, because
 * the first line that fits a connection decides.
 */
MUST_CHECK enum status files_prepend_hba(
    const struct files *files, const char *lines, struct err *err);

/*
 * Makes `line` the first line of pg_hba.conf or pg_ident.conf, with a comment that says why. It
 * stays there when the file is written anew, until somebody deletes it.
 */
MUST_CHECK enum status files_let_in(
    const struct files *files, const char *name, const char *line, struct err *err);

/*
 * initdb and pg_basebackup make a new data directory in a directory of this name inside of the real
 * one, and do the same in the places where it will have its WAL and its tablespaces. So they find
 * empty directories, even if there is lost+found or the files of another version of PostgreSQL.
 */
#define FILES_NEW_NAME         "pgbaton.new"
#define FILES_VERSION_DIR_SIZE 48
#define FILES_TABLESPACES_MAX  32

/* What is known of a data directory that will be made. */
struct files_plan {
    char version_dir[FILES_VERSION_DIR_SIZE]; /* "PG_15_202209061": its part of each tablespace. */
    char wal_dir[FILES_PATH_SIZE];            /* "": WAL is in the data directory. */
    bool gives_up_volumes; /* An operator wants the copy although a volume is not mounted. */
    uint32_t tablespace_count;
    struct files_tablespace {
        char source[FILES_PATH_SIZE]; /* Where the source has it ... */
        char target[FILES_PATH_SIZE]; /* ... and where it will be here. */
    } tablespaces[FILES_TABLESPACES_MAX];
};

/*
 * Marks the data directory as partial and empties it, and also the places elsewhere where it has
 * its WAL and its tablespaces. If the plan names no place for the WAL, it gets the one that the
 * directory had. The status is INVALID if files are in the way that may belong to another server,
 * or if one of its volumes is not mounted. Then nothing was changed.
 */
MUST_CHECK enum status files_wipe(
    const struct files *files, struct files_plan *plan, struct err *err);

/* So much room on the volume of a directory. */
struct files_room {
    char dir[FILES_PATH_SIZE];
    uint64_t bytes;
};

/*
 * The status is FULL if a volume lacks room for a second copy of its part of the database. Then
 * `room` becomes what it needs. Otherwise it becomes what the data directory has.
 */
MUST_CHECK enum status files_check_room(
    const struct files *files, struct files_plan *plan, struct files_room *room, struct err *err);
bool files_has_room(const struct files_room *room);

/*
 * Marks the data directory as partial, and moves all that files_wipe() would remove out of its way.
 * With `needs_empty` nothing may stay in the folders. If that cannot be, as at a mount point, the
 * status is REFUSED and nothing was changed. After another failure, call files_put_back_old().
 */
MUST_CHECK enum status files_keep_old(
    const struct files *files, struct files_plan *plan, bool needs_empty, struct err *err);

/* True if some of the old files are kept inside of their folder. */
bool files_old_is_inside(const struct files *files);

/* Fills the empty folders with a copy of the old files. Another thread may set `is_cancelled`. */
MUST_CHECK enum status files_lend_old(
    const struct files *files, const atomic_bool *is_cancelled, struct err *err);

/*
 * Finishes what a clone or a crash has left: it removes the half copy, and puts the old files back.
 * It does nothing if none are kept. Unless the caller knows that the clone `has_failed`, a whole
 * database in the data directory stays. No clone may run.
 */
MUST_CHECK enum status files_put_back_old(
    const struct files *files, bool has_failed, struct err *err);

/* Removes the old files, if some are kept. */
MUST_CHECK enum status files_drop_old(const struct files *files, struct err *err);

/*
 * Takes the files of this node (owned.h) to a place outside of the data directory. It does nothing
 * if they are there already. `settings` is text that names more paths than the configuration of
 * PostgreSQL does. Without `keeps_strays` it takes only what the node is known to use.
 */
MUST_CHECK enum status files_stash_own(
    const struct files *files, const char *settings, bool keeps_strays, struct err *err);

bool files_own_is_away(const struct files *files);

/* Puts copies of the small ones into the data directory: a program may need a setting or a key. */
MUST_CHECK enum status files_lend_own(const struct files *files, struct err *err);

/* Brings them back, in place of what has their names. Call it only when the data directory is not
 * marked as partial, because a clone may empty it until then. */
MUST_CHECK enum status files_return_own(const struct files *files, struct err *err);

/* Moves a complete new directory, and its parts elsewhere, to where they belong. It does nothing if
 * there is none. */
MUST_CHECK enum status files_settle(const struct files *files, struct err *err);

/*
 * Remembers the places elsewhere of a complete data directory, outside of it: files_wipe() finds
 * them there if the directory is gone. It writes only what has changed, and nothing while the
 * directory or a tablespace is gone. It also removes an empty lost+found that PostgreSQL cannot
 * read. The status is IO if such a directory has to stay.
 */
MUST_CHECK enum status files_keep_places(const struct files *files, struct err *err);

/*
 * Finds the folder of a tablespace that had this server's files when its place was remembered, and
 * has none now; "" if there is none. PostgreSQL would start all the same, and make the missing
 * files anew as far as WAL has them.
 */
MUST_CHECK enum status files_find_unmounted(
    const struct files *files, char folder[FILES_PATH_SIZE], struct err *err);

/*
 * Syncs the data directory, its tablespaces and pg_wal. It syncs each of their file systems as a
 * whole. PostgreSQL's programs would sync one file after the other, which takes a hundred times as
 * long for a small database. The status is IO even if the kernel failed to write something earlier.
 */
MUST_CHECK enum status files_sync(const struct files *files, struct err *err);

/* True if syncfs() reports failed writes. It does so since Linux 5.8. */
bool files_syncfs_reports(void);

/* Removes files of the source that a clone or rewind brings: its slots, sockets and promote files,
 * and the copy of its settings. */
MUST_CHECK enum status files_clean_copied(const struct files *files, struct err *err);

/*
 * Creates the file that PostgreSQL looks for when it is signalled to promote. The promotion removes
 * standby.signal. So this function also creates recovery.signal, which stays until files_protect()
 * has made the other file again. With it alone, PostgreSQL does not start without a
 * restore_command.
 */
MUST_CHECK enum status files_make_promote(const struct files *files, struct err *err);

/* In the directory of a logical slot: nobody may use this slot yet. */
#define FILES_UNREADY_NAME PRODUCT_NAME ".unready"

/*
 * Makes the physical slot of this name a logical one, which is not ready. It does nothing if there
 * is no such slot. No server may run.
 */
MUST_CHECK enum status files_copy_slot(
    const struct files *files, const char *slot, const struct slot_state *state, struct err *err);

/* Notes whether the slot can be used. It does nothing if there is no such slot. */
MUST_CHECK enum status files_mark_slot(
    const struct files *files, const char *slot, bool is_ready, struct err *err);
bool files_is_slot_unready(const struct files *files, const char *slot);

struct files_timelines {
    uint32_t own;    /* Of the WAL that is here. */
    uint32_t served; /* The newest one that served. Its primary has archived its history. */
    uint32_t next;   /* The first one that no other node can have begun. */
};

/* Makes the next promotion begin `next` or a later timeline. The server may run. */
MUST_CHECK enum status files_skip_timelines(
    const struct files *files, const struct files_timelines *timelines, struct err *err);

/*
 * Gives the timeline that the next promotion begins a name that no other one has. Two sites may
 * promote at the same position, and then their timelines have the same number and the same history.
 * The name is a comment in the history of our timeline, which PostgreSQL copies into the next one.
 */
MUST_CHECK enum status files_name_timeline(
    const struct files *files, uint32_t own, uint64_t name, struct err *err);

struct files_history {
    uint32_t timeline; /* Of the WAL that is here. */
    uint32_t copied;   /* The timeline of the copy; 0: it is not known. */
    bool is_restored;
};

/* Before a start: restores the history of which there is a copy, if its file is there but empty. A
 * file that is missing may have been removed with its timeline. */
MUST_CHECK enum status files_refill_history(const struct files *files, struct err *err);

/* Keeps a copy of the history of this timeline, and restores the file if it is removed or emptied.
 * Without it nobody can be cloned from here, and no other server can follow. */
MUST_CHECK enum status files_keep_history(
    const struct files *files, struct files_history *history, struct err *err);

/* The history of a timeline as a new text, which is "" if there is none. The caller frees it. */
MUST_CHECK enum status files_read_history(
    const struct files *files, uint32_t timeline, char **text, struct err *err);

/*
 * Undoes this for the newest timelines, above `own`. Call it before PostgreSQL starts as a standby
 * or follows another server to a timeline. If such a file is the newest one here, PostgreSQL can do
 * neither.
 */
MUST_CHECK enum status files_forget_skipped(
    const struct files *files, uint32_t own, struct err *err);

/*
 * Also forgets the newest timelines above `own` of which there is no WAL here. A standby gets the
 * history of a timeline before its WAL. If the primary is lost in between, no other one goes on
 * with this timeline, and PostgreSQL would ask each of them for it. No server may run.
 */
MUST_CHECK enum status files_forget_unreached(
    const struct files *files, uint32_t own, struct err *err);

/*
 * Lets PostgreSQL archive the history files of the timelines that were skipped. Call it every
 * minute on a primary, which is on timeline `own`. `is_refused` becomes true if the archive did not
 * take one of the files within three minutes. Then it is not asked again.
 */
MUST_CHECK enum status files_archive_skipped(
    const struct files *files, uint32_t own, bool *is_refused, struct err *err);

/* `name` is the segment in which the WAL of a former primary ends. It becomes the oldest segment or
 * history file that is not archived yet; "": all are. */
MUST_CHECK enum status files_find_unarchived(
    const struct files *files, char name[WAL_SEGMENT_NAME_SIZE], struct err *err);

/* Finds out whether a whole segment waits for the archiver. */
MUST_CHECK enum status files_find_waiting_segment(
    const struct files *files, bool *waits, struct err *err);

/* The note of pg_facts.unarchived. The timeline that is read is 0 if there is no note, or if it is
 * about another data directory. */
MUST_CHECK enum status files_write_unarchived(
    const struct files *files, uint64_t data_dir_id, struct pg_position oldest, struct err *err);
MUST_CHECK enum status files_read_unarchived(
    const struct files *files, uint64_t data_dir_id, struct pg_position *oldest, struct err *err);

enum files_wal_file {
    FILES_WAL_THERE,
    FILES_WAL_WAITS, /* For PostgreSQL's archiver. */
    FILES_WAL_REMOVED,
};

/* Looks for a segment or a history file in pg_wal. */
MUST_CHECK enum status files_look_at_wal(
    const struct files *files, const char *name, enum files_wal_file *found, struct err *err);

/* The file in pg_wal that a restore_command writes. After a crash PostgreSQL removes such names. */
#define FILES_RESTORED "xlogtemp.pgbaton"

/* Removes FILES_RESTORED. STATUS_REFUSED if it was not the same as the file `name` in pg_wal. */
MUST_CHECK enum status files_compare_restored(
    const struct files *files, const char *name, struct err *err);

/* For a standby that was a primary: no file from before `timeline` waits for its archiver any
 * more. */
MUST_CHECK enum status files_give_up_archiving(
    const struct files *files, uint32_t timeline, struct err *err);

/* Tells PostgreSQL that the archive has this file. */
MUST_CHECK enum status files_mark_archived(
    const struct files *files, const char *name, struct err *err);
/* The same for all segments whose names sort before this one. */
MUST_CHECK enum status files_mark_archived_before(
    const struct files *files, const char *name, struct err *err);

/*
 * STATUS_REFUSED if the WAL behind `from_lsn` tells of a copy of a database's files. Then a rewind
 * gives other data than the source has. `from_lsn` is 0 for the WAL that pg_rewind has copied. WAL
 * that is not in pg_wal is not seen.
 */
MUST_CHECK enum status files_check_file_copies(
    const struct files *files, struct wal_shape shape, uint64_t from_lsn, struct err *err);

/* Removes the rows of all unlogged tables, as a start as a standby does. No server may run. `major`
 * is the version of the data. */
MUST_CHECK enum status files_empty_unlogged(
    const struct files *files, uint32_t major, struct err *err);

/*
 * The WAL segments of the timeline on which these files go on: where the first one begins, and
 * where the last one ends. PostgreSQL prepares segments for later, so the last ones may have no WAL
 * yet.
 */
struct files_wal {
    uint32_t timeline;
    uint64_t start_lsn;
    uint64_t end_lsn;
    bool is_whole; /* No segment is missing between the two. */
};

/*
 * The log of a server that is observed (see pg_facts), in the data directory. Every start removes
 * it first. So a server that runs is observed if the file is there. files_is_observed() asks the
 * kernel's cache of names, so the loop may call it.
 */
MUST_CHECK enum status files_observed_path(
    const struct files *files, char path[FILES_PATH_SIZE], struct err *err);
bool files_is_observed(const struct files *files);
MUST_CHECK enum status files_remove_observed(const struct files *files, struct err *err);
/* Reads the log into a heap block, which the caller frees. */
MUST_CHECK enum status files_read_observed(const struct files *files, char **log, struct err *err);

/*
 * Searches pg_wal. The timeline is that of the control file, or the highest one that continues it.
 * Segments of a timeline that was given up may be left for long, and do not count. The status is
 * NOT_FOUND if there are no segments.
 */
MUST_CHECK enum status files_find_wal(
    const struct files *files, const struct controldata *control, struct files_wal *wal,
    struct err *err);

/* WAL that only this node has, on its way to "<data_dir>.lost". */
struct files_lost {
    struct wal_shape shape;
    uint64_t keep_bytes;       /* For all copies of WAL together. */
    struct pg_lost_wal report; /* The caller sets when and where; the functions below the rest. */
    uint64_t first_lsn;        /* Of the first segment of this timeline that has such WAL. */
    bool is_unlisted;          /* `pg_waldump` did not come to the end of it. */
    char dir[FILES_PATH_SIZE];
    char list[FILES_PATH_SIZE]; /* Here `pg_waldump` shall write its lines. */
};

/* Makes the directory and copies the WAL, if there is room for it. The status is NOT_FOUND if the
 * data directory does not have this WAL any more. */
MUST_CHECK enum status files_begin_lost(
    const struct files *files, struct files_lost *lost, struct err *err);

/* Reads the lines of `pg_waldump` and writes the report. If no transaction was committed there is
 * nothing to tell, and the directory is removed. If that is not known, the directory stays without
 * a report, and the status is IO. */
MUST_CHECK enum status files_finish_lost(
    const struct files *files, struct files_lost *lost, struct err *err);

/* Reads the reports, the newest first. Returns how many there are. */
uint32_t files_list_lost(const struct files *files, struct pg_lost_wal reports[PG_LOST_MAX]);

/*
 * Fills segments that are too short with zeroes. A power cut may leave such a one. A WAL receiver
 * would write into it and confirm commits, and replay could not read them. No server may run. What
 * fails is logged, because the server may never come to that segment.
 */
void files_pad_wal(const struct files *files, struct wal_shape shape);

/*
 * With an archive, a promotion renames the last segment of the timeline before it to
 * "<name>.partial". If that timeline also began in this segment, a WAL sender needs the segment for
 * a standby that is still on an earlier timeline. So it is copied back, and marked as archived.
 * `own` is the timeline of the primary.
 */
MUST_CHECK enum status files_restore_partial(
    const struct files *files, uint32_t own, struct wal_shape shape, struct err *err);

/*
 * Renames segments that have nothing of their own timeline to "<name>.partial". Such a segment is
 * left if a WAL receiver is killed shortly after a change of the primary. PostgreSQL prefers the
 * segment of the newest timeline, so it would read this one, then need older WAL from the primary,
 * and end with "previous recovered WAL file came from timeline ...", at each start. PostgreSQL
 * removes the renamed file with old WAL.
 *
 * A promotion that is cut off may leave a segment whose timeline has no history yet. It is renamed
 * too, if its timeline is above `own`, that of the control file. No server may run. `count` is the
 * number of segments.
 */
MUST_CHECK enum status files_set_aside_wal(
    const struct files *files, struct wal_shape shape, uint32_t own, uint32_t *count,
    struct err *err);

/* Some WAL that lies in one segment. */
struct files_piece {
    struct pg_position at;
    struct wal_shape shape;
    uint32_t size_bytes;
};

/* Reads it into `wal`. It is on the disk afterwards, even if PostgreSQL had not synced it. */
MUST_CHECK enum status files_read_piece(
    const struct files *files, const struct files_piece *piece, uint8_t *wal, struct err *err);

/* Writes it and syncs it. A segment that is missing is made. A standby may run meanwhile. */
MUST_CHECK enum status files_write_piece(
    const struct files *files, const struct files_piece *piece, uint8_t *wal, struct err *err);

/*
 * After pg_rewind from a server on `timeline`. It keeps our segment in which the WAL parts, with
 * our own records behind the fork. PostgreSQL replays them if it finds no segment of the next
 * timeline there. So in that case the first of them loses its length, and the segment is not
 * archived. No server may run.
 */
MUST_CHECK enum status files_end_at_forks(
    const struct files *files, struct wal_shape shape, uint32_t timeline, struct err *err);

/* The segments end at `limit`. Finds the end of the last whole record in them; see
 * wal_page_find_end(). It does not look before `start_lsn`, and the status is NOT_FOUND then. */
MUST_CHECK enum status files_find_whole_end(
    const struct files *files, struct pg_position limit, struct wal_shape shape, uint64_t start_lsn,
    uint64_t *end_lsn, struct err *err);

/* Reads the length of the WAL record that begins at `at`. The status is CORRUPT if no record can
 * have this length. */
MUST_CHECK enum status files_read_record_bytes(
    const struct files *files, struct pg_position at, struct wal_shape shape, uint32_t *bytes,
    struct err *err);

enum files_server {
    FILES_SERVER_COMING,  /* The server does not accept connections yet. */
    FILES_SERVER_READY,   /* It accepts connections. */
    FILES_SERVER_ENDING,  /* It accepts none any more: somebody is shutting it down. */
    FILES_SERVER_ANOTHER, /* Another server has the directory, or had it last. */
};

/* The longest path of a socket, and its end. */
#define FILES_SOCKET_DIR_SIZE 108

/* A server keeps these until it is restarted, whatever the settings say by then. */
struct files_socket {
    char dir[FILES_SOCKET_DIR_SIZE]; /* Of its first Unix socket; "": none, or not told yet. */
    uint16_t port;                   /* 0: not told yet. */
    uint64_t since_wall_ms;          /* When the server was started, in whole seconds. */
};

/*
 * Reads what postmaster.pid says of the server `pid`. Ask this before you connect: each attempt
 * before the server is ready leaves a line in its log, and another server may listen there.
 * `socket` becomes where it listens. This reads one cached page, so the loop may call it.
 */
enum files_server files_ask_server(
    const struct files *files, pid_t pid, struct files_socket *socket);

/*
 * True if the control file says that the running server is a primary. You can ask this even if the
 * server takes no connection. This reads one cached page, so the loop may call it.
 */
bool files_is_in_production(const struct files *files);

/* True if a promotion has removed standby.signal. It does so after its last restore_command, and
 * before recovery_end_command. The name is cached, so the loop may call this. */
bool files_has_left_replay(const struct files *files);

/*
 * Finds out whether the running server `pid` has lost files without which it can neither write a
 * checkpoint nor start again. `name` becomes the first that is gone, or "". If a tablespace is
 * gone, it is its folder, a path. We look where the server does, so a data directory that was
 * renamed or unmounted meanwhile is not lost to it.
 */
void files_find_lost(const struct files *files, pid_t pid, char name[PG_NAME_SIZE]);

/* `name` becomes an entry of the data directory that PostgreSQL's user may not read, or "".
 * pg_basebackup and pg_rewind fail at such a one. Deeper levels are not searched. */
void files_find_unreadable(const struct files *files, char name[PG_NAME_SIZE]);

/* True if the volume of pg_wal is known to have less room than this. */
bool files_wal_lacks_room(const struct files *files, uint64_t wanted_bytes);

/* Asks proc_has_deleted_wal() as the user of PostgreSQL, who may look at its processes. */
bool files_open_wal_is_deleted(const struct files *files, pid_t pid);

/* Makes the directories of the sockets that are missing, such as one below /run after a reboot.
 * `conf` is the text of the settings. If this fails, PostgreSQL says the same when it starts. */
void files_make_socket_dirs(const struct files *files, const char *conf);

/*
 * Cleans up after a daemon that was killed: it ends the programs that this daemon had started and
 * that still write into the data directory. It also cleans up after a server that did not stop by
 * itself. A postmaster and its guard may both be gone while other processes of the server are left:
 * this ends them. It also removes lock files that would keep PostgreSQL from starting although
 * their server is gone. It does not touch a session in single-user mode, because a person is
 * working there. The status is TIMEOUT if a process does not end.
 */
MUST_CHECK enum status files_clean_up(const struct files *files, struct err *err);

/* Reads the pid in postmaster.pid. False if it is not a live postmaster of this data directory. */
MUST_CHECK bool files_running_postmaster(const struct files *files, pid_t *pid);

#endif
