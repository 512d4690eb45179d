/*
 * conf/secret_sys.h - passwords that come from files.
 *
 * Each SECRET of keys.h, and the password of each role in bootstrap.users, has a twin whose key
 * ends with _file. The rest of the code never sees the twins, only the passwords.
 */
#ifndef PGBATON_CONF_SECRET_SYS_H
#define PGBATON_CONF_SECRET_SYS_H

#include "base/status.h"
#include "conf/conf.h"
#include "conf/problem.h"
#include "conf/tree.h"

/*
 * Replaces each twin below `root` by its password, without one final line break. If both are given,
 * a variable wins as it always does. Otherwise that is a mistake, and the password wins.
 *
 * A file that cannot be read or is empty is an error. With CONF_CHECK_CTL it is only a warning,
 * unless the command line needs that password for the API: the secrets of a service may exist only
 * while it runs.
 */
void secret_read_files(
    struct tree *tree, struct node *root, enum conf_check check, struct problems *problems);

/* Reads the one line of such a file. The caller frees `text`, even after a failure. */
MUST_CHECK enum status secret_read_password(const char *path, char **text, struct err *err);

#endif
