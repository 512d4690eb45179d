/*
 * pgctl/local/service/hba_uv.h - what a write of pg_hba.conf needs to keep the edits in that file.
 */
#ifndef PGBATON_PGCTL_LOCAL_SERVICE_HBA_UV_H
#define PGBATON_PGCTL_LOCAL_SERVICE_HBA_UV_H

#include "pgctl/local/core/job_uv.h"

/* Call these before a job writes the configuration files, and after it has succeeded. */
void hba_prepare_job(struct local *local, struct job *job);
void hba_note_job(struct local *local, const struct job *job);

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
