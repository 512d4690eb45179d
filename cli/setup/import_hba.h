/*
 * cli/setup/import_hba.h - makes a list for the cluster's configuration of a pg_hba.conf or
 * pg_ident.conf.
 *
 * Those files may have any encoding, but the configuration is UTF-8. A comment in another encoding
 * is left out. A rule cannot be, because it may keep somebody out. So such a rule gets a mark, and
 * the user corrects it while the recovered data wait.
 */
#ifndef PGBATON_CLI_SETUP_IMPORT_HBA_H
#define PGBATON_CLI_SETUP_IMPORT_HBA_H

#include "cli/ctl.h"

/* The rules in `text`, which this changes. `file` is its name, and `major` the version of the
 * PostgreSQL that has read it. NULL if the tree is full. */
struct node *import_read_lines(struct ctl *ctl, const char *file, char *text, uint32_t major);

/* REFUSED, with the file and the line, if a rule still has the mark. `lines` may be NULL. */
MUST_CHECK enum status import_check_lines(const struct node *lines, struct err *err);

/* True if the configuration can hold this text. */
bool import_is_utf8(const char *text);

#endif
