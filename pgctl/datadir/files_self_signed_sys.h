/*
 * pgctl/datadir/files_self_signed_sys.h - the certificate of a node with `self_signed_tls`.
 *
 * The generated postgresql.conf does not name the certificate. It includes a small file that does,
 * before anything that the user has written. Both files are outside of the data directory. So no
 * clone, rewind or backup has the key, and a copy of the data starts on a machine without them.
 */
#ifndef PGBATON_PGCTL_FILES_SELF_SIGNED_SYS_H
#define PGBATON_PGCTL_FILES_SELF_SIGNED_SYS_H

#include "base/text.h"
#include "pgctl/datadir/files_sys.h"

/* Adds the line that includes the small file. It touches no disk. */
void files_include_self_signed(const struct files *files, struct text *out);

/*
 * If `conf`, the text of a postgresql.conf, has that line, this writes the files that are missing
 * or damaged. If the data directory has a server.crt or a server.key, the small file only turns
 * `ssl` on, so that PostgreSQL uses those.
 */
MUST_CHECK enum status files_keep_self_signed(
    const struct files *files, const char *conf, struct err *err);

#endif
