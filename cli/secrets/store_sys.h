/*
 * cli/secrets/store_sys.h - puts changing passwords into the settings, or into the files that these
 * name. After a power cut at any moment, the node still has the password that the others use.
 */
#ifndef PGBATON_CLI_SECRETS_STORE_SYS_H
#define PGBATON_CLI_SECRETS_STORE_SYS_H

#include "cli/secrets/secret.h"

/* Names a variable or a file that has one of the passwords, and that cannot be written. */
MUST_CHECK enum status store_check(const struct secret_job *secrets, struct err *err);

/* The node gets the old and the new passwords, unless it has only the new ones already. */
MUST_CHECK enum status store_both(const struct secret_job *secrets, struct err *err);

/* The node keeps only the new ones. */
MUST_CHECK enum status store_only_new(const struct secret_job *secrets, struct err *err);

#endif
