/*
 * pgctl/local/service/hba_uv.h - what a write of pg_hba.conf needs to keep the edits in that file.
 */
#ifndef PGBATON_PGCTL_LOCAL_SERVICE_HBA_UV_H
#define PGBATON_PGCTL_LOCAL_SERVICE_HBA_UV_H

#include "pgctl/local/core/job_uv.h"

/* Call these before a job writes the configuration files, and after it has succeeded. */
void hba_prepare_job(struct local *local, struct job *job);
void hba_note_job(struct local *local, const struct job *job);

/* Adds the lines of this list and of manual_rejects, for a job that is prepared. */
void hba_add_rules(const struct job *job, const struct node *list, struct text *out);

/* Sets the caller's part of `edit`, whose texts a job frees. `groups` has a line "+name" for each
 * group of the daemon's roles, or is NULL. */
void hba_describe(const struct local *local, const char *groups, struct hba_edit *edit);

/* True if the daemon has generated the file for the running server, or has given the user's own
 * file its bans. With the second, this node is also the primary or the standby leader. */
bool hba_knows_file(const struct local *local);
bool hba_leads(const struct local *local);

/* Whether manual_rejects still has these lines. */
bool hba_has_bans(const struct local *local, const char *bans);

/* The first asks for another write. The second tells for how long one is due; 0: none is. */
void hba_defer(struct local *local);
uint64_t hba_overdue_ms(const struct local *local);

/* Whether the last write has left the file with this hba_file_sum() as it is. With the second, that
 * file also has just the rules of the settings. */
bool hba_has_kept(const struct local *local, uint32_t sum);
bool hba_is_as_set(const struct local *local, uint32_t sum);

/* No edit may lock these members out. */
void hba_set_members(struct local *local, const struct members *members);

/* True if their addresses have changed since the file was written. */
bool hba_has_old_members(struct local *local);

/* A start has failed, perhaps because of an edit. The next write sets doubtful lines aside. */
void hba_suspect_edit(struct local *local);

/* The same, because the running server finds a mistake in the file with this hba_file_sum(). 0
 * takes that back. */
void hba_note_refusal(struct local *local, uint32_t sum);

/* Call this when the server is gone. The next one may have other files. */
void hba_forget(struct local *local);

#endif
