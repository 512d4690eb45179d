/*
 * tests/years/check_archive.h - the world tells the checks of the archive what happens in it.
 */
#ifndef PGBATON_TESTS_YEARS_CHECK_ARCHIVE_H
#define PGBATON_TESTS_YEARS_CHECK_ARCHIVE_H

#include "tests/years/nodes.h"

/* --- check_archive.c: each file arrives, and no planned change loses one --- */

/* The archive needs this file from now on. */
void check_owe(struct wal_name name);
void check_forgive_all(void);
/* Some file is neither archived nor in a gap. */
bool check_has_debts(void);
/* This one is. */
bool check_is_owed(struct wal_name name);
/* A daemon has taken this such file for archived, and could not know better. */
bool check_is_excused(struct wal_name name);
/* One of them is a history, or from an earlier timeline. */
bool check_has_backlog(void);
/* The line of timelines that leads to the present has this file. */
bool check_is_served(struct wal_name name);
void check_arrival(const struct wal_file *file);
/* A backup that began here has succeeded. */
void check_note_backup(struct pg_position start);
/* The primary has stopped for this change, and a promotion follows. `has_written`: clients have
 * ended a segment since the drain. */
void check_hand_over(enum change change, bool has_written);
void check_refusal(const struct fake_node *node, enum change change);
/* The node has just been promoted. */
void check_promotion(struct fake_node *node, bool is_planned);
/* The daemon of the last node has ended after a planned stop, and began to end at this time. */
void check_last_stop(struct fake_node *node, uint64_t begun_ms);
void check_note_given_up(struct wal_name name);
/* The daemon is about to mark the file as done, and does not call that a gap. */
void check_mark(const struct fake_node *node, const struct wal_file *file);
/* `gap` of the node's note has become this file. */
void check_gap(struct fake_node *node, struct pg_position gap);
/* Call this whenever time has passed, before anything else happens. */
void check_watch_archive(void);
/* Call this after each look of the daemons. */
void check_debts(void);

/* --- check_findings.c: each finding is true, and so is its silence --- */

/* The daemon has just told this finding. */
void check_finding(struct fake_node *node, enum finding_code code);
/* False if the node has told this gap before. */
bool check_remember_gap(const struct fake_node *node, struct pg_position gap);
void check_end_of_backup(struct pg_position start);
void check_silence(struct fake_node *node);

/* --- check_room.c: WAL goes only when it must, and in time --- */

/* Call this whenever time has passed. */
void check_watch_room(void);
/* The primary's disk has lost the room of a segment. */
void check_note_fall(void);
/* The daemon is about to let go of this segment, which waits. */
void check_give_up(const struct fake_node *node, const struct wal_file *file);
/* It is about to move the slot of this member. */
void check_slot_move(const struct fake_node *node, const struct fake_node *member);
/* A checkpoint or a restartpoint is about to remove this segment. */
void check_recycling(const struct fake_node *node, const struct wal_file *file);
/* It is about to remove this segment from a full disk. */
void check_removal(const struct fake_node *node, const struct wal_file *file);
void check_full_disk(const struct fake_node *node);

#endif
