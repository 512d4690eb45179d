/*
 * cli/output/diff_sys.h - the unified difference of two texts, from diff(1).
 */
#ifndef PGBATON_CLI_DIFF_SYS_H
#define PGBATON_CLI_DIFF_SYS_H

#include "base/status.h"
#include "base/text.h"

/* Adds the difference to `out`, labelled "before" and "after", or nothing if the texts are equal.
 * The texts may contain passwords: they are written to no file system. */
MUST_CHECK enum status diff_unified(
    const char *before, const char *after, struct text *out, struct err *err);

#endif
