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
#include "pgctl/format/slot_state.h"
#include "pgctl/format/wal.h"
#include "pgctl/os/proc_sys.h"
#include "pgctl/pgctl.h"
#include "pgfiles/controldata.h"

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

/* True if standby.signal has the text that the daemon writes for a standby. People, other programs
 * and releases up to 0.4.0 leave that file empty. */
bool files_has_own_signal(const struct files *files);

struct files_look {
    enum pg_data data;
    enum pg_lost lost;
    enum files_signal signal;
    bool has_own_signal;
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

/* What the record of a data directory says; see pg_record. All zero if there is none. */
struct pg_record files_peek_record(const char *data_dir);

#define FILES_FSTAB "/etc/fstab"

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

/* Removes the data directory if it is empty, and if PostgreSQL's user could make the same one
 * again. The mark then applies to the next directory at its path. */
MUST_CHECK enum status files_remove_empty_dir(const struct files *files, struct err *err);

/* True if nobody has made the directory again since then. */
bool files_awaits_dir(const struct files *files);

/* Moves the mark to the directory that is at the path now, if there is one. */
MUST_CHECK enum status files_follow_partial(const struct files *files, struct err *err);

MUST_CHECK enum status files_clear_partial(const struct files *files, struct err *err);

/* The new content of the configuration files. If a text is NULL, that file is left alone. */
struct files_settings {
    char *conf; /* <base_name>.conf */
    char *hba;
    char *ident;
    bool own_hba; /* If `hba` is NULL, the user's own lines come back. */
    bool own_ident;
    struct hba_edit *hba_edit; /* Borrowed; see hba_edits_merge(). NULL: edits are lost. */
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
 * Makes pg_promote() and `pg_ctl promote` fail on a standby. Both create the file `promote`, which
 * they cannot do while this name is a link that leads nowhere. PostgreSQL removes the link when it
 * starts, and files_make_promote() replaces it.
 */
MUST_CHECK enum status files_block_promotion(const struct files *files, struct err *err);

/*
 * initdb and pg_basebackup make a new data directory in a directory of this name inside of the real
 * one, and do the same in the places where it will have its WAL and its tablespaces. So they find
 * empty directories, even if there is lost+found or the files of another version of PostgreSQL.
 */
#define FILES_NEW_NAME         "pgbaton.new"
#define FILES_VERSION_DIR_SIZE 48
#define FILES_TABLESPACES_MAX  32

/* Which run of a method of the settings this is; see method_uv.c. */
enum files_run {
    FILES_RUN_USUAL,
    FILES_RUN_SECOND, /* The first one has missed a file. */
    FILES_RUN_THIRD,
};

/* What is known of a data directory that will be made. */
struct files_plan {
    char version_dir[FILES_VERSION_DIR_SIZE]; /* "PG_15_202209061": its part of each tablespace. */
    char wal_dir[FILES_PATH_SIZE];            /* "": WAL is in the data directory. */
    bool gives_up_volumes; /* An operator wants the copy although a volume is not mounted. */
    enum files_run run;
    uint32_t tablespace_count;
    struct files_tablespace {
        char source[FILES_PATH_SIZE]; /* Where the source has it ... */
        char target[FILES_PATH_SIZE]; /* ... and where it will be here. */
    } tablespaces[FILES_TABLESPACES_MAX];
};

/*
 * Creates the file that PostgreSQL looks for when it is signalled to promote. The promotion removes
 * standby.signal. So this function also creates recovery.signal, which stays until files_protect()
 * has made the other file again. With it alone, PostgreSQL does not start without a
 * restore_command.
 */
MUST_CHECK enum status files_make_promote(const struct files *files, struct err *err);

/* In the directory of a logical slot: nobody may use this slot yet. */
#define FILES_UNREADY_NAME PRODUCT_NAME ".unready"

/* The file in pg_wal that a restore_command writes. After a crash PostgreSQL removes such names. */
#define FILES_RESTORED "xlogtemp.pgbaton"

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

/* Asks proc_has_deleted_wal() as the user of PostgreSQL, who may look at its processes. */
bool files_open_wal_is_deleted(const struct files *files, pid_t pid);

/* Reads the pid in postmaster.pid. False if it is not a live postmaster of this data directory. */
MUST_CHECK bool files_running_postmaster(const struct files *files, pid_t *pid);

#endif
