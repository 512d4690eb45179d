/*
 * pgctl/datadir/hba_names_sys.h - host names in the lines of pg_hba.conf, while the name server is
 * gone.
 *
 * For such a line PostgreSQL asks the name server about each client that comes over TCP. Without an
 * answer every such client waits, and the line matches nobody. So for that time the line is written
 * with the last addresses of its name. A name that begins with a dot has no addresses, and stays.
 */
#ifndef PGBATON_PGCTL_HBA_NAMES_SYS_H
#define PGBATON_PGCTL_HBA_NAMES_SYS_H

#include <stdint.h>

#include "base/text.h"
#include "conf/tree.h"
#include "pgctl/datadir/files_sys.h"

/* Adds the lines of the list as they are to be written now. It never waits. */
void hba_names_add_lines(const struct node *lines, struct text *out);

/* A number that changes whenever hba_names_add_lines() may have put other addresses in the place of
 * names. It is 0 as long as it has never put in any. It also keeps the addresses fresh. `lines` may
 * be NULL. */
uint64_t hba_names_fingerprint(const struct node *lines);

/* Adds the lines of `old`, which it changes, as they are to be written now. It may begin a look-up,
 * so the caller must not act as PostgreSQL's user. */
void hba_names_renew(char *old, struct text *out);

/* Brings the names and addresses in pg_hba.conf up to date, and changes nothing else in it. The
 * status is REFUSED for a file that the daemon has not generated, or that somebody is writing. */
MUST_CHECK enum status hba_names_renew_file(const struct files *files, struct err *err);

#endif
