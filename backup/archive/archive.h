/*
 * backup/archive/archive.h - what a daemon does so that each segment of WAL reaches the archive,
 * whoever is the primary. Pure. backup/README.md says who sends a segment.
 *
 * An event goes in, and an update comes out: tasks, the note, findings, and lines for the log. The
 * caller only carries the tasks out (task.h). It takes all else from an update before it calls
 * archive_step() again.
 *
 * A file of WAL is a struct pg_position: a segment by its first byte, and the history of a timeline
 * by the LSN 0. The timeline 0 stands for no file.
 */
#ifndef PGBATON_BACKUP_ARCHIVE_ARCHIVE_H
#define PGBATON_BACKUP_ARCHIVE_ARCHIVE_H

#include "backup/archive/task.h"
#include "findings/finding.h"

/* The action that this node runs, or the last one that it has run. */
struct archive_action {
    uint64_t id; /* Each action has another one. */
    enum pg_action_kind kind;
    bool is_running;
    bool leaves_site; /* PROMOTE: until now the cluster has followed another one. */
    /* The rest is for PREPARE_STOP. */
    bool is_switchover;      /* Only this one may be refused. A failover or a stop goes ahead. */
    bool has_successor;      /* A standby is to take over, ... */
    bool successor_archives; /* ... and will archive what this node leaves. */
    bool restarts;           /* The same server will be the primary again. */
    bool hurries;
    uint64_t until_ms; /* Work that only shortens the outage ends by then; 0: there is no limit. */
};

/* The world at this moment. Nothing of it is kept beyond a call. */
struct archive_facts {
    /* The data directory. */
    uint64_t data_dir_id;      /* A clone or a rewind changes it, and so voids the note. */
    struct wal_shape shape;    /* All zero until the control file was read. */
    uint32_t control_timeline; /* Of the newest checkpoint. */
    bool is_being_made;        /* initdb, a clone or a rewind runs. */

    /* The server. */
    uint64_t start_id;             /* Each start has another one. It stays when the server ends. */
    struct pg_position position;   /* The end of its flushed WAL. */
    uint64_t end_lsn;              /* The same, or that of its files while it is not known. */
    bool is_primary;               /* It is writable. */
    bool was_primary;              /* It is gone, and has ended as a primary. */
    bool is_gone;                  /* No process of it is left. */
    bool answers;                  /* ARCHIVE_ASK has a connection. */
    bool follows;                  /* It is a standby, and has been given an upstream, ... */
    bool follows_site;             /* ... whose WAL comes from another cluster. */
    bool switches_without_command; /* Its stop ends the segment even if the command is empty. */
    /* The archiver's running call of archive_command; 0: there is none. Each call has another
     * number. Only ARCHIVE_TICK reads it. */
    uint64_t call_id;

    /* The room for WAL. */
    bool checkpoint_runs;   /* One that the daemon has asked for. */
    bool misses_member;     /* The daemon of another member is silent. */
    bool has_full_member;   /* Another member lacks the disk space to follow. */
    bool is_full;           /* A full disk keeps PostgreSQL from working. */
    bool has_settled_files; /* The control file says where the next recovery begins. */

    /* The settings. */
    uint64_t keep_bytes;   /* wal_keep_size, without ARCHIVE_KEEP. */
    uint32_t repositories; /* The set of those of auto_backup if there are several, or else 0. */
    bool has_auto_backup;
    bool are_backups_off;     /* Nobody asks for backups. A wrong value does not count. */
    bool allows_gap;          /* auto_backup.allow_gap */
    bool hands_over;          /* hand_over_archiving */
    bool is_paused;           /* The cluster is. */
    bool is_standby_cluster;  /* It is one, or is being demoted to one. */
    bool reads_other_archive; /* standby_cluster.restore_command is set. */

    /* The daemon. */
    bool is_in_haste;   /* The primary changes, so work that can wait does so. */
    bool awaits_stanza; /* There is no backup yet, so the archiver may fail for a moment. */
    struct archive_action action;
};

enum archive_event_kind {
    /* Time has passed. It comes about once a second, whether the server runs or not, and at
     * `wake_ms` of an update. A longer time between two ticks only delays things. */
    ARCHIVE_TICK,
    /* The server has just answered the status query, so the facts about it are fresh. It comes
     * about once a second. Only this event begins a look at the archiver that no stop has asked
     * for. */
    ARCHIVE_STATUS,
    ARCHIVE_SERVER_GONE,
    /* The status of the cluster's primary, if that is another node. It comes at each change, and
     * every few seconds. It comes with zeros on the primary itself, and if its status is not known.
     */
    ARCHIVE_NEWS,
    ARCHIVE_REPAIRED, /* A stanza or a backup was made, so the next status brings a look. */
    ARCHIVE_ENDED,    /* Each task ends exactly once, even if it was killed. */

    /* The server is about to be promoted. The caller first drops the marks that `drops` names. */
    ARCHIVE_PROMOTING,

    /* The running action asks these, one at a time, and waits until an update has a verdict. If the
     * action ends first, there is none. */
    ARCHIVE_DRAIN,    /* A planned stop of the primary begins. Clients still write. */
    ARCHIVE_DEMOTING, /* The same in its place, if the cluster is to follow another one's archive.
                       */
    ARCHIVE_PAUSE,    /* The last thing before a fast stop. */

    ARCHIVE_TOLD_TO_STOP, /* The daemon has got SIGTERM, for the first time or again. */
    /* The daemon ends as soon as no task runs. From now on only ENDED and TOLD_TO_STOP come. */
    ARCHIVE_CLOSING,
};

struct archive_event {
    enum archive_event_kind kind;
    const struct archive_facts *facts; /* Each event has them. */

    enum archive_lane lane; /* ENDED */
    const struct archive_result *result;

    struct pg_position file; /* NEWS: `note.oldest` of the primary; none if it is not writable. */
    bool primary_serves;     /* NEWS: it is writable. */
    const char *gap;         /* NEWS: archive_told_gap() of the primary; NULL counts as "". */
};

/* The marks of files from before the new timeline that become ".done" before a promotion. */
enum archive_drops {
    ARCHIVE_DROPS_NOTHING,
    ARCHIVE_DROPS_HISTORIES,
    ARCHIVE_DROPS_ALL, /* Segments too. */
};

enum archive_verdict {
    ARCHIVE_NO_VERDICT,
    ARCHIVE_GO_ON,
    ARCHIVE_GO_ON_LATE, /* Clients have written meanwhile, so the segment may have to be filled. */
    ARCHIVE_REFUSE,     /* The action fails with `refusal`. */
};

#define ARCHIVE_TEXT_SIZE    600
#define ARCHIVE_MESSAGES_MAX 6
#define ARCHIVE_TOPICS_MAX   3
#define ARCHIVE_FINDINGS_MAX 2
#define ARCHIVE_AT_ONCE      1

/* All findings of one topic. They take the place of those that were told before. */
struct archive_topic {
    enum finding_topic topic;
    bool is_unknown; /* There are none because nothing is known any more, so the log is silent. */
    uint32_t count;
    struct archive_finding {
        enum finding_code code;
        char argument[PG_NAME_SIZE + 16]; /* "" if the row has none. */
        uint32_t repositories;            /* For repos_name_in(). */
    } findings[ARCHIVE_FINDINGS_MAX];
};

struct archive_message {
    enum archive_level {
        ARCHIVE_LOG_DEBUG,
        ARCHIVE_LOG_INFO,
        ARCHIVE_LOG_WARNING,
        ARCHIVE_LOG_ERROR,
        ARCHIVE_RECORD_WAL,      /* An event for `why`, without a line in the log. */
        ARCHIVE_RECORD_SETTINGS, /* The same, of another kind. */
    } level;
    char text[ARCHIVE_TEXT_SIZE];
};

struct archive_update {
    /* The note as it is now. While this node is writable, its status tells `oldest` to the others.
     * It goes to the disk only by ARCHIVE_WRITE_NOTE. */
    struct archive_note note;

    /* The program that runs in this lane is to be killed after this time; 0: its limit stays. */
    uint32_t kills_ms[ARCHIVE_LANES];

    bool begins_checkpoint; /* At once, and beside the tasks; see `checkpoint_runs`. */

    enum archive_drops drops; /* For ARCHIVE_PROMOTING. */

    enum archive_verdict verdict;
    char refusal[ARCHIVE_TEXT_SIZE];
    /* The action has no verdict yet, and needs ARCHIVE_TICK at this time; 0: nothing new. */
    uint64_t wake_ms;

    uint32_t task_count;
    uint32_t topic_count;
    uint32_t message_count;
    struct archive_task tasks[ARCHIVE_LANES]; /* These are to begin. */
    struct archive_topic topics[ARCHIVE_TOPICS_MAX];
    struct archive_message messages[ARCHIVE_MESSAGES_MAX];
};

/* All zero is the state of a new daemon. state.h has its fields, for a caller that needs the size.
 */
struct archive;

/* `now_ms` is never 0. It fills `update`, which need not be initialised. */
void archive_step(
    struct archive *archive, const struct archive_event *event, uint64_t now_ms,
    struct archive_update *update);

/* The newest file that the archive will never get, or may lack; "": there is none. It counts until
 * a later backup. */
const char *archive_gap(const struct archive *archive);
/* The set of repositories that have the WAL of that gap all the same. */
uint32_t archive_gap_spares(const struct archive *archive);
/* The gap that a primary tells the others, so that its successor knows it too. */
const char *archive_told_gap(const struct archive *archive);

/* A server may remove WAL as soon as it runs. So before its start the caller sends ARCHIVE_TICK
 * until this is true. */
bool archive_may_start(const struct archive *archive);

/* What the running action waits for, so that people can be told. */
enum archive_wait {
    ARCHIVE_WAITS_NOT,
    ARCHIVE_WAITS_FOR_QUEUE, /* The archiver catches up. */
    ARCHIVE_WAITS_FOR_CALL,  /* It is paused, and ends its current file. */
};

enum archive_wait archive_waits(const struct archive *archive, uint64_t action_id);

#endif
