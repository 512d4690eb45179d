/*
 * pgctl/local/archive/runner_uv.h - gives backup/archive/ its events, and carries its updates out.
 * Each function is named after its event in backup/archive/archive.h.
 */
#ifndef PGBATON_PGCTL_LOCAL_ARCHIVE_RUNNER_UV_H
#define PGBATON_PGCTL_LOCAL_ARCHIVE_RUNNER_UV_H

#include "backup/archive/archive.h"
#include "pgctl/local/local_impl_uv.h"

void archive_on_tick(struct local *local);
/* Before the files for a start are written. If it returns false, call it again in a moment. */
bool archive_on_starting(struct local *local);
void archive_on_status(struct local *local, bool awaits_stanza);
void archive_on_server_gone(struct local *local);
void archive_on_news(struct local *local, const struct pg_slots *slots);
void archive_on_repaired(struct local *local);
enum archive_drops archive_on_promoting(struct local *local);
void archive_on_closing(struct local *local);

/* Steps of a planned stop. The action goes on with `next`, or it fails. */
void archive_on_drain(struct local *local, local_step *next);
void archive_on_demoting(struct local *local, local_step *next);
/* It goes on with `refill` instead if the WAL is no longer at a good place for the stop. */
void archive_on_pause(struct local *local, local_step *next, local_step *refill);

/* True while the running action waits until the archiver has caught up. */
bool archive_is_draining(const struct local *local);
/* See archive_gap(). */
const char *archive_find_gap(const struct local *local);
uint32_t archive_find_gap_spares(const struct local *local);

/* Takes the results of repositories_several() and repositories_plain(). */
void archive_set_repositories(struct local *local, uint32_t several, uint32_t plain);

/* The findings about restore_command have the same topic. While one of them stands, it hides those
 * of the core. */
void archive_lend_topic(struct local *local, bool is_lent);

#endif
