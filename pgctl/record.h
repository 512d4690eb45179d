/*
 * pgctl/record.h - turns the daemon's record of a data directory into text, and back. Pure.
 *
 * People read the text too, so its values have names. It has a checksum, so a damaged record is not
 * used. Unknown keys are ignored, because a newer daemon may have written them.
 */
#ifndef PGBATON_PGCTL_RECORD_H
#define PGBATON_PGCTL_RECORD_H

#include "base/status.h"
#include "pgctl/pgctl.h"

#define RECORD_TEXT_SIZE 768
#define RECORD_FILE_NAME "pgbaton.record"

/* See format/members.h. With this beginning it counts as a file of the daemon everywhere. */
#define RECORD_MEMBERS_FILE_NAME RECORD_FILE_NAME ".members"
/* That list after `remove`. It names no partners, and only shows whose data these are. */
#define RECORD_REMOVED_FILE_NAME RECORD_FILE_NAME ".removed"

void record_print(const struct pg_record *record, char text[RECORD_TEXT_SIZE]);

/* The status is CORRUPT if the checksum is wrong, and INVALID if the text is not a record. */
MUST_CHECK enum status record_parse(const char *text, struct pg_record *record, struct err *err);

/* The record keeps one doubt. It gets the new reason, and is about the databases of both. */
void record_add_doubt(struct pg_record *record, uint64_t doubt, uint64_t id, uint64_t oid);

/*
 * The newest epoch whose first commit is in this WAL, if the WAL reaches `position`. It is
 * `follow_epoch` if `position` is past the first commit of that epoch on its timeline. Otherwise it
 * is `marker_epoch`. Only the grantee of the newest epoch is followed. So if `follow_epoch` is the
 * lower one, the cluster has lost all its Raft stores and counts from 1 again.
 */
uint64_t record_epoch_at(const struct pg_record *record, struct pg_position position);

/*
 * For a standby whose WAL ends at `end`, and which follows `upstream` from now on. An unproven
 * server was asked whether its WAL goes on from ours. So ours is of its epoch already, whatever
 * timeline that server has by now. If ours may go on behind the end in that question, it is of no
 * epoch until it has come to the timeline of that server.
 */
void record_follow(
    struct pg_record *record, const struct pg_upstream *upstream, struct pg_position end);

/* Moves the mark to what the facts of a status query say. If it is not wanted, it becomes 0 as soon
 * as it shows no loss. */
void record_raise_high_water(
    struct pg_high_water *mark, const struct pg_facts *facts, bool is_wanted);

#endif
