/*
 * backup/archive/task.h - the tasks that archive_step() hands out, and their results. Pure.
 *
 * Each comment says all that a runner must do. A runner decides nothing. It ends each task with
 * exactly one ARCHIVE_ENDED, and a task that cannot begin ends with ARCHIVE_FAILED.
 *
 * A mark is a file in pg_wal/archive_status. A file of WAL *waits* while it has a ".ready".
 */
#ifndef PGBATON_BACKUP_ARCHIVE_TASK_H
#define PGBATON_BACKUP_ARCHIVE_TASK_H

#include "backup/archive/room.h"
#include "backup/repos.h"
#include "pgctl/format/wal.h"
#include "pgctl/pgctl.h"

/* The names of partial segments and of backups are longer than those of segments. */
#define ARCHIVE_NAME_SIZE 48

/* A lane has one task at a time, and no lane waits for another. So an archive that hangs holds up
 * only the lane that has called it. */
enum archive_lane {
    ARCHIVE_LANE_NOTE,
    ARCHIVE_LANE_BACKLOG,
    ARCHIVE_LANE_PARTIAL,
    ARCHIVE_LANE_FORMER,
    ARCHIVE_LANE_WATCH,
    ARCHIVE_LANE_STOP,
    ARCHIVE_LANE_PAUSE,
    ARCHIVE_LANE_SERVICE,
    ARCHIVE_LANE_LAST_WAL,
    ARCHIVE_LANE_OVERFLOW,
    ARCHIVE_LANE_FULL,
    ARCHIVE_LANE_RETAIN,
    ARCHIVE_LANE_RELAY, /* That of repo1. Each further repository has the next one. */
    ARCHIVE_LANES = ARCHIVE_LANE_RELAY + BACKUPS_REPOSITORIES,
};

/* What a node remembers across a restart of its daemon. */
struct archive_note {
    struct pg_position oldest;       /* The oldest file that the archive may lack. */
    char gap[WAL_SEGMENT_NAME_SIZE]; /* The newest file that it has lost; "": none. */
    bool owes_last_wal;              /* The last stop has left its WAL to this node's next start. */
};

enum archive_task_kind {
    ARCHIVE_NOTHING,

    /* --- The note. --- */

    /* Gives `note`. It is all zero if none is stored for `data_dir_id`. */
    ARCHIVE_READ_NOTE,
    /* Stores `note` for `data_dir_id`, in the place of the last one. With `owes_last_wal` it also
     * stores the command that ARCHIVE_PUSH would run, and ARCHIVE_READ_NOTE brings that back. */
    ARCHIVE_WRITE_NOTE,

    /* --- The server. --- */

    /* Gives `archiver`. It fails if the server does not answer. */
    ARCHIVE_ASK,
    /* Ends the current segment, even if it is empty, so that the archiver gets something to do. */
    ARCHIVE_SWITCH_WAL,
    /* Makes archive_command empty, and has the server read that. The running call goes on. The
     * pause ends by itself when the server is gone, because each start writes the files anew. */
    ARCHIVE_PAUSE_ARCHIVER,
    /* Puts archive_command back into the files, and has the server read it if one runs. */
    ARCHIVE_RESUME_ARCHIVER,
    /* Makes wal_keep_size at least `bytes`, for the running server and for each later start. With
     * 0 only the settings count again, as they do for a new daemon. */
    ARCHIVE_KEEP,

    /* --- Files in pg_wal. --- */

    /*
     * Finds the next file of the backlog.
     * 1. With `marks_older`, each segment in pg_wal whose name sorts before that of `file` gets a
     *    ".done". With `spares_waiting`, those that wait are left as they are.
     * 2. history_next_file() moves `file` along the history of `timeline`. The result's `file` is
     *    that one, or none if it returns false. With `with_own` archive_next_file() does that.
     * 3. `place` says where that file is, and `begin_lsn` where `timeline` begins.
     */
    ARCHIVE_FIND_BACKLOG,
    /* Makes each segment wait that history_next_file() gives from `file` on, in the history of
     * `timeline`, oldest first. It leaves histories out, and fails at a segment that is not in
     * pg_wal. Then it wakes the archiver. */
    ARCHIVE_QUEUE,
    /* Gives as `file` the oldest segment that waits, or none. If `timeline` is not 0, only its
     * segments count. With `with_histories` it is the first of all segments and histories by name.
     */
    ARCHIVE_FIND_WAITING,
    /* The file `name` waits no longer, and gets a ".done". */
    ARCHIVE_MARK_DONE,
    /* The same for all segments and histories that wait. If `bytes` is not 0, and the volume has
     * room for so many more, it does nothing and is ARCHIVE_NEEDLESS. */
    ARCHIVE_MARK_ALL_DONE,

    /* --- The room for WAL. --- */

    /* Gives `room`, from the server's settings and slots, and from pg_wal. */
    ARCHIVE_MEASURE,
    /* The same without the server. Only recovery and the slots of users count as keeping WAL. */
    ARCHIVE_MEASURE_FULL,
    /* The segments before `end_lsn` that wait get a ".done", but for the oldest one that waits. It
     * gives the newest of them as `file`, or none, even if it fails. */
    ARCHIVE_GIVE_UP,
    /* Removes the oldest segments from pg_wal: `bytes` of them, and only before `end_lsn`. It gives
     * as `file` the newest of them that had waited, or none, and `count`, even if it fails. */
    ARCHIVE_REMOVE_OLDEST,
    /* Moves `slot` forward to `end_lsn`. ARCHIVE_NEEDLESS: it is gone, or has got a reader. */
    ARCHIVE_MOVE_SLOT,

    /* --- Programs. They are killed after `limit_ms`. --- */

    /* Runs archive_command for `name`, in the way that `push` says. The command is that of
     * auto_backup with `is_own_command`. Otherwise it is the last one that ARCHIVE_ASK has seen and
     * that was not empty. The marks are the same afterwards. */
    ARCHIVE_PUSH,
    /*
     * Sends `name` to `repository` alone, by backups_call_push(). It changes no mark.
     *
     * Two calls that write one file into a directory share its temporary name, and can damage it.
     * So each call holds a lock on the file in pg_wal, as ARCHIVE_COMMAND_OWN does with `locks`. If
     * the lock stays taken for some seconds, the task is ARCHIVE_NEEDLESS. If the
     * archiver's running call has the `call_id` in `ends_call`, the task kills it in that case.
     *
     * The background process of archive-async takes no such lock, and may be at any waiting file.
     * Two encrypted copies never have the same bytes, so with that option the task sends nothing to
     * an encrypted directory, and is ARCHIVE_UNSAFE.
     */
    ARCHIVE_RELAY,
    /* Fetches `name` from the archive, by restore_command or else by auto_backup, and compares it
     * with the file in pg_wal. ARCHIVE_DONE: they are the same. ARCHIVE_DIFFERS: it has come, but
     * is not known to be the same. ARCHIVE_FAILED: it has not come. ARCHIVE_NEEDLESS: the settings
     * have no way to fetch it. */
    ARCHIVE_COMPARE,
    /* Asks the service manager. ARCHIVE_DONE: a restart of this daemon or a reboot is queued. Any
     * other outcome: it is not, or that is not known. */
    ARCHIVE_ASK_RETURN,
};

enum archive_push {
    ARCHIVE_PUSH_WAITING, /* The file waits, so the command runs as it does for the archiver. */
    ARCHIVE_PUSH_ALONE,   /* pgBackRest is told to send this file itself, and no other. */
    ARCHIVE_PUSH_MARKED,  /* The file gets a ".ready" only while the command runs. */
};

/* Only the fields that the comment of its kind names have a meaning. The others are zero. */
struct archive_task {
    enum archive_lane lane;
    enum archive_task_kind kind;

    struct pg_position file;
    char name[ARCHIVE_NAME_SIZE]; /* That of `file`; or of a partial segment, without `file`. */
    uint32_t timeline;
    uint64_t bytes;
    uint64_t end_lsn;
    char slot[PG_NAME_SIZE];
    uint64_t limit_ms;
    uint64_t data_dir_id;
    struct archive_note note;
    enum archive_push push;
    bool is_own_command;
    bool is_thorough; /* ASK: the last fields of struct archive_archiver are wanted too. */
    bool marks_older;
    bool spares_waiting;
    bool with_histories;
    bool with_own;
    uint32_t repository;
    uint64_t ends_call;
};

/* As history_next_file(), but the files of `timeline` itself follow, even if they do not exist yet.
 */
struct pg_position archive_next_file(
    const char *history, uint32_t timeline, uint32_t segment_bytes, struct pg_position file);

enum archive_mode {
    ARCHIVE_MODE_OFF,
    ARCHIVE_MODE_ON,
    ARCHIVE_MODE_ALWAYS,
};

enum archive_command {
    ARCHIVE_COMMAND_EMPTY, /* The archiver pauses, and WAL waits. */
    ARCHIVE_COMMAND_OWN,   /* That of auto_backup. It takes a file twice. */
    ARCHIVE_COMMAND_USERS, /* It may refuse a file that the archive has. */
};

/* What a server says about its archiver. */
struct archive_archiver {
    enum archive_mode mode;
    bool is_standby;
    bool has_library;
    enum archive_command command;
    bool locks;            /* It is the form of our command for several repositories. */
    uint32_t command_hash; /* It changes with the text of the command. */
    uint64_t keep_bytes;   /* wal_keep_size */

    /* The marks. */
    uint64_t waiting_count;            /* Of whole segments. */
    struct pg_position oldest_waiting; /* The first of all segments and histories, by name. */
    struct pg_position newest_waiting; /* The last segment, by name. */
    /* The last mark of a backup, by name; or "". It begins with the name of the segment in which
     * that backup has begun, and is made when the backup ends. */
    char newest_backup[ARCHIVE_NAME_SIZE];

    /* pg_stat_archiver. It knows nothing of the daemon's own calls. */
    uint64_t archived_count;
    bool fails;                     /* The last call that has ended has failed. */
    bool is_stalled;                /* A file has waited for a minute in which none was archived. */
    char failed[ARCHIVE_NAME_SIZE]; /* The file of the last failure, however old; or "". */
    bool failed_just_now;           /* That was in the last 5 s. */
    bool failed_waits;              /* That file still waits. */

    /* Only with `is_thorough`. */
    bool is_mode_left;     /* archive_mode is left over from auto_backup, and no file sets it. */
    bool is_command_fixed; /* ARCHIVE_PAUSE_ARCHIVER would have no effect, as after ALTER SYSTEM. */
    bool backup_runs;      /* pgBackRest makes one. */
    char missing_program[60]; /* The command calls this one, which is not installed; or "". */
};

enum archive_outcome {
    ARCHIVE_DONE,
    ARCHIVE_FAILED,
    ARCHIVE_DIFFERS,
    ARCHIVE_NEEDLESS,
    ARCHIVE_UNSAFE,
};

enum archive_place {
    ARCHIVE_IS_THERE, /* It is in pg_wal, and does not wait. */
    ARCHIVE_IS_WAITING,
    ARCHIVE_IS_REMOVED,
};

/* How pgBackRest ends if the archive has a file of that name with other contents; and if its
 * command line has --archive-async, or an option that needs it, and the file does not wait. */
#define ARCHIVE_EXIT_OTHER_CONTENTS 45
#define ARCHIVE_EXIT_WAITED_IN_VAIN 82
#define ARCHIVE_EXIT_INVALID_OPTION 31

/* How a task has ended. It is needed only during the call. */
struct archive_result {
    enum archive_outcome outcome;
    const char *why; /* A sentence for the log, for ARCHIVE_FAILED and ARCHIVE_DIFFERS. */

    int exit_code; /* PUSH. It is 128 + N if the signal N has ended the program. */
    bool has_timed_out;
    bool was_killed; /* At once, by `kills_ms` of an update. */

    struct archive_note note;
    struct archive_archiver archiver;
    struct pg_position file;
    enum archive_place place;
    uint64_t begin_lsn;
    struct room_look room;
    uint64_t count;
};

#endif
