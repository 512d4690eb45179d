/*
 * backup/schedule/schedule.h - what a daemon does about its backups, and when. Pure.
 *
 * Each node looks at the repository, and the primary does what the look shows to be missing: it
 * makes or upgrades the stanza, makes a backup, verifies, or lets backups expire. Then it looks
 * again.
 *
 * An event goes in, and an update comes out. The caller only runs the programs. They run one at a
 * time, but for the verification, which may take hours.
 *
 * A schedule looks after one repository. repositories.h has one for each.
 */
#ifndef PGBATON_BACKUP_SCHEDULE_SCHEDULE_H
#define PGBATON_BACKUP_SCHEDULE_SCHEDULE_H

#include "backup/pgbackrest/call.h"
#include "findings/finding.h"
#include "pgctl/pgctl.h"

enum schedule_task {
    SCHEDULE_NOTHING,
    /* A look. */
    SCHEDULE_FIND_DIRECTORY,
    SCHEDULE_FIND_RIGHTS,
    SCHEDULE_FIND_MARK,
    SCHEDULE_MAKE_MARK,
    SCHEDULE_INFO,
    SCHEDULE_FIND_OWNER, /* Only after a refusal. */
    /* The survey, with which a primary's look ends. */
    SCHEDULE_PROGRAM,
    SCHEDULE_MANIFEST,
    SCHEDULE_LISTING,
    SCHEDULE_HISTORY,
    SCHEDULE_COMMIT, /* It has no call: the caller finds the last commit in `segment`. */
    /* What is missing. A failure is tried again after a pause. */
    SCHEDULE_CREATE,
    SCHEDULE_UPGRADE,
    SCHEDULE_BACKUP,
    /* Chores. A failure waits for the next backup, and holds up none. */
    SCHEDULE_ANNOTATE,
    SCHEDULE_EXPIRE,
    SCHEDULE_VERIFY,
    /* The search of repositories.h. */
    SCHEDULE_FIND_REPOSITORY,
};

/* What this node's PostgreSQL has last answered. */
struct schedule_answer {
    const char *history; /* Of its timeline. */
    bool archives;       /* archive_mode is on. */
    bool archiver_lags;  /* A file has waited for 15 minutes. */
    bool archiver_fails;
    bool archiver_discards; /* Its command only reports success. */
    /* Only SCHEDULE_ANSWERED reads the rest. */
    uint32_t last_backup;    /* A hash of the name of the newest backup that it has seen. */
    const char *verified;    /* What BACKUPS_VERIFIED_FILE has. */
    const char *tablespaces; /* Their OIDs, with blanks between them. */
};

/* The world at this moment. Nothing of it is kept beyond a call. */
struct schedule_facts {
    uint64_t now_ms; /* Never 0. */
    uint64_t now_wall_ms;
    const struct conf_backup *conf;
    bool is_paused;
    uint64_t notice_ms; /* on_event hears of a warning that lasts this long; 0: there is none. */

    uint32_t cluster;
    const char *node;
    uint64_t processors;

    struct backups_server server;
    uint64_t system_id;
    uint32_t segment_bytes;
    bool is_primary;
    uint32_t timeline;
    uint64_t written_lsn;          /* The end of its WAL. */
    struct pg_position unarchived; /* WAL from here on may still come. Timeline 0: none will. */
    const char *gap;               /* The newest segment that no node will archive; or "". */
    const struct schedule_answer *answer; /* NULL: there is none on this timeline yet. */
    bool met_file_copy;  /* A database was created or moved during the daemon's last backup. */
    uint32_t gap_spares; /* This set of repositories has the WAL of `gap` all the same. */
    uint32_t required;   /* See backup_find_required(). */

    /* repositories.h sets these. */
    bool is_new;     /* repo1 is known to have no backup yet. */
    uint32_t others; /* The set of the other repositories. */
    bool must_wait;  /* Another schedule has pgBackRest's lock, or `others` is not known yet. */
};

/* How a task has ended. All texts but `output` of a history are needed only during the call. */
struct schedule_result {
    const char *failure; /* "" after a success. */
    int exit_code;
    bool has_timed_out;
    /* The standard output, except of a manifest, a listing or a verification. That of
     * SCHEDULE_HISTORY must stay valid until the next SCHEDULE_INFO begins. */
    const char *output;
    const char *errors;
    /* What backups_parse() has made of SCHEDULE_INFO; NULL after a failure. The
     * items must stay valid for as long as schedule_items() returns them. */
    const struct backups *backups;
    /* Of SCHEDULE_COMMIT, in whole seconds; 0: the segment has no commit. A segment that the
     * archive lacks is no failure, and has the exit code BACKUPS_EXIT_NOT_ARCHIVED. */
    uint64_t commit_wall_ms;
};

enum schedule_event_kind {
    SCHEDULE_TICK,     /* PostgreSQL runs, and time has passed or a fact has changed. */
    SCHEDULE_ANSWERED, /* `answer` of the facts is new. */
    SCHEDULE_RELOADED, /* People reload after a repair, so what has failed is tried at once. */
    SCHEDULE_STOPPED,  /* PostgreSQL has ended, or the daemon is about to. */
    SCHEDULE_PRINTED,  /* `task` has printed `bytes`. */
    SCHEDULE_ENDED,    /* Each task ends exactly once, even if it was killed. */
};

struct schedule_event {
    enum schedule_event_kind kind;
    enum schedule_task task;
    const char *bytes;
    size_t count;
    const struct schedule_result *result;
};

#define SCHEDULE_MESSAGES_MAX 4

struct schedule_update {
    bool kills; /* All tasks that run are to be killed, before the next one begins. */

    enum schedule_task task; /* This one is to begin. */
    struct backups_call call;
    char segment[BACKUPS_SEGMENT_SIZE];
    /* If this set is not empty, the caller makes a scratch directory, and adds backups_call_hide()
     * to the call. Before SCHEDULE_UPGRADE it runs backups_call_stand_ins(). */
    uint32_t hides;
    uint64_t limit_ms;
    bool limits_standstill; /* The limit counts only while the program does nothing. */

    bool has_written; /* A stanza or a backup was made, so an archiver that failed may work now. */

    uint32_t message_count;
    struct schedule_message {
        enum schedule_level {
            SCHEDULE_LOG_INFO,
            SCHEDULE_LOG_WARNING,
            SCHEDULE_RECORD_EXPIRY, /* For the log, and an event. */
        } level;
        char text[1200];
    } messages[SCHEDULE_MESSAGES_MAX];
};

/* All zero is the state of a new daemon. state.h has its fields, for a caller that needs the size.
 */
struct schedule;

/* Only a tick begins a look or a piece of work. The end of a task may begin the next of its look.
 */
void schedule_step(
    struct schedule *schedule, const struct schedule_facts *facts,
    const struct schedule_event *event, struct schedule_update *update);

/* When the next tick is needed, unless a fact changes or a task ends. Earlier ones do no harm. */
uint64_t schedule_wake_ms(const struct schedule *schedule, const struct schedule_facts *facts);

/* Fills `shown`, and adds the findings of TOPIC_BACKUP. */
void schedule_report(
    const struct schedule *schedule, const struct schedule_facts *facts, struct pg_backups *shown,
    struct findings *found);

/* True while there is no backup yet, and nothing has gone wrong. */
bool schedule_is_beginning(const struct schedule *schedule);

/* The items of the one SCHEDULE_INFO that the schedule still uses, or NULL. */
const struct backups_item *schedule_items(const struct schedule *schedule);

#endif
