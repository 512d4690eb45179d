/*
 * tests/years/archive_daemon.h - the daemon of one node, as far as it runs backup/archive/.
 */
#ifndef PGBATON_TESTS_YEARS_ARCHIVE_DAEMON_H
#define PGBATON_TESTS_YEARS_ARCHIVE_DAEMON_H

#include "backup/archive/archive.h"
#include "tests/years/nodes.h"

/* --- archive_daemon.c --- */

void archive_daemon_start(struct fake_node *node);
/* Its programs end with it. */
void archive_daemon_end(struct fake_node *node);
/* For an event that needs only its kind. */
void archive_daemon_send(struct fake_node *node, enum archive_event_kind kind);
/* All events that a real daemon gives its core about once a second. */
void archive_daemon_look(struct fake_node *node);
/* Ends the tasks that are due. Returns when it has to run again. */
uint64_t archive_daemon_run(struct fake_node *node);
bool archive_daemon_has_tasks(const struct fake_node *node);
/* The action gets a new id, and runs until it is ended. */
void archive_daemon_begin_action(struct fake_node *node, struct archive_action action);
void archive_daemon_end_action(struct fake_node *node);
/* Each verdict is given out once. */
enum archive_verdict archive_daemon_take_verdict(struct fake_node *node);
/* What the schedule of the backups is told. */
const char *archive_daemon_gap(const struct fake_node *node);
uint32_t archive_daemon_gap_spares(const struct fake_node *node);

/* --- archive_tasks.c --- */

/* Carries out each task but the two that send, as backup/archive/task.h describes it. */
struct archive_result archive_tasks_run(struct fake_node *node, const struct archive_task *task);
void archive_tasks_drop_marks(struct fake_node *node, enum archive_drops drops);
struct wal_name archive_tasks_name(const struct archive_task *task);

/* --- room_tasks.c --- */

/* The same for the tasks about the room for WAL. */
struct archive_result room_tasks_run(struct fake_node *node, const struct archive_task *task);

/* The server is about to start. */
void archive_daemon_prepare_start(struct fake_node *node);

#endif
