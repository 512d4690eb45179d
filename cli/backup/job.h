/* cli/backup/job.h - what `backup` and `pgbackrest` know of this node and its PostgreSQL. */
#ifndef PGBATON_CLI_BACKUP_JOB_H
#define PGBATON_CLI_BACKUP_JOB_H

#include "cli/ctl.h"
#include "cli/kit/node_sys.h"
#include "cli/kit/server_sys.h"
#include "cli/kit/swap_sys.h"
#include "cli/pitr/repository/repository_sys.h"
#include "conf/backup.h"

/* The columns of `answer`. */
enum column {
    COLUMN_SYSTEM_ID,
    COLUMN_MAJOR,
    COLUMN_IN_RECOVERY,
    COLUMN_ARCHIVES,
    COLUMN_STAYS_OFF,
    COLUMN_COMMAND,
    COLUMN_LIBRARY,
    COLUMN_ARCHIVER_FAILS,
};

struct backup_job {
    struct ctl *ctl;
    struct this_node node;
    const struct node *config;
    struct repository repository; /* Of the configuration, until `enable` has chosen another. */
    struct postmaster postmaster;
    const char *host; /* At which this node's PostgreSQL has let us in. */
    struct backups_server server;
    struct query *answer;

    /* For `enable`: */
    bool restarts;
    bool is_new;      /* The repository does not have the stanza yet. */
    bool has_changed; /* This run has turned backups on. */
    uint32_t cluster; /* Its number, and those from before major upgrades. */
    struct swap_formers formers;
    bool awaits_primary;    /* That node has yet to take over the backups of those. */
    char upgraded_from[24]; /* For auto_backup.upgraded_from; "": the stanza does not need it. */
};

/* Without `needs_cluster` the node's own copy of the configuration will do. */
MUST_CHECK enum status backup_read_node(
    struct backup_job *job, bool needs_cluster, struct err *err);

/* Becomes the owner of the data for good, logs in by the socket or else by TCP, and sets `answer`.
 */
MUST_CHECK enum status backup_ask_server(struct backup_job *job, struct err *err);
bool backup_is_told(const struct backup_job *job, enum column column);

/* postgresql.environment for a pgBackRest that logs in, so that no limit for clients ends it. The
 * map is in the tree of `ctl`, so check tree_full(). */
struct node *backup_make_environment(const struct backup_job *job);

/* `backup enable`. Each argument may be NULL. Returns an exit status. */
int backup_enable(struct backup_job *job, const char *directory, const char *stanza);

/* For `backup enable repo2`, on the primary. The first one creates the stanza if it is missing. The
 * second one turns the schedule on, and returns an exit status. */
MUST_CHECK enum status backup_prepare_further(const struct backup_job *job, struct err *err);
int backup_schedule_further(const struct backup_job *job);

/* Runs the call of a backup, and returns what run_process() does. With `watches` it gives up if
 * the backup waits for an archiver that stands still, or that only reports success. `answer` loses
 * its columns. */
MUST_CHECK int backup_run_watched(
    const struct backup_job *job, const struct backups_call *call, bool watches);

/* After a full backup by hand: prints what the next scheduled backup lets expire, if anything. */
void backup_tell_expiry(const struct backup_job *job, const struct backups_program *program);

/* --- The owner of the stanza, its files, and the windows of restores --- */

/* REFUSED if the annotations of the backups name only other clusters. */
MUST_CHECK enum status backup_check_owner(const struct backup_job *job, struct err *err);

/* The next three are for `enable`. True if backups have one of this cluster's former numbers. */
bool backup_has_inherited(const struct backup_job *job, const struct backups *found);

/* True if the stanza has an older version of PostgreSQL, and its last backup is of this cluster. */
bool backup_is_upgraded_from(const struct backup_job *job, const struct backups *found);

/* Gives those backups the present number. pgBackRest locks only its own machine, so only the
 * primary may do this. */
MUST_CHECK enum status backup_inherit(
    const struct backup_job *job, const struct backups *found, struct err *err);

/* After a backup: warns if a database got a new directory meanwhile. Replay would copy its
 * template as the backup has it, with later changes. */
void backup_warn_of_copies(const struct backup_job *job, uint64_t since_wall_ms);

/* Prints the windows that the primary has found. Returns an exit status. */
int backup_show_windows(struct ctl *ctl);

/* Without a cluster: prints the damage that is noted in the stanza. Returns an exit status. */
int backup_show_noted(const struct repository *repository);

/* `backup verify`, as the owner of the primary's data directory. Returns an exit status. */
int backup_verify(const struct backup_job *job);

#endif
