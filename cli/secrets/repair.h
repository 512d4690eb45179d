/*
 * cli/secrets/repair.h - `secrets repair`: the roles get the passwords of the settings again.
 */
#ifndef PGBATON_CLI_SECRETS_REPAIR_H
#define PGBATON_CLI_SECRETS_REPAIR_H

#include "cli/secrets/secret.h"

/* It is one transaction, so it has no steps. Returns an exit status. */
int repair_roles(struct secret_job *secrets, bool only_checks);

#endif
