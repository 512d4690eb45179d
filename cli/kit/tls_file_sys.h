/*
 * cli/kit/tls_file_sys.h - the settings file of a running node, which `tls enable` changes.
 *
 * Root does that in a directory of PostgreSQL's user. So no text, owner or mode is read or written
 * through a symbolic link, which that user could point to any file.
 */
#ifndef PGBATON_CLI_KIT_TLS_FILE_SYS_H
#define PGBATON_CLI_KIT_TLS_FILE_SYS_H

#include "cli/kit/place_sys.h"
#include "conf/load_sys.h"

/* Fails unless it is a regular file, and one that can keep a secret. */
MUST_CHECK enum status tls_file_check(const char *path, struct err *err);

/* Reads it as the daemon does. An error is its first problem. Call conf_unload() after OK. */
MUST_CHECK enum status tls_file_load(const char *path, struct conf_file *file, struct err *err);

struct tls_file {
    char *text; /* The caller frees it. */
    struct place_user owner;
    uint32_t mode;
};

MUST_CHECK enum status tls_file_read(const char *path, struct tls_file *file, struct err *err);

/* Gives it this text, if the daemon would take that. It keeps the owner and the mode of `before`.
 */
MUST_CHECK enum status tls_file_replace(
    const char *path, const struct tls_file *before, const char *text, struct err *err);

#endif
