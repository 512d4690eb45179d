/*
 * cli/setup/heritage.h - what a new cluster keeps of the configuration that came with its data.
 */
#ifndef PGBATON_CLI_SETUP_HERITAGE_H
#define PGBATON_CLI_SETUP_HERITAGE_H

#include "cli/setup/choice.h"

#define HERITAGE_FILE "patroni.dynamic.json"

/* These remove what belongs to the old cluster or its machines, from a map of parameters and from a
 * configuration. They print each name, but no value, which may be a secret. */
void heritage_clean_parameters(struct tree *tree, struct node *parameters, bool is_copy);
void heritage_clean(struct tree *tree, struct node *config, bool is_copy);

/* Merges the cleaned `config` into the plan's `dcs`, and changes both. Options win over `config`,
 * and that wins over our defaults. REFUSED if its clients need TLS, and the plan has none. */
MUST_CHECK enum status heritage_merge(
    struct tree *tree, struct node *config, const struct choice *choice, const struct plan *plan,
    struct node *dcs, struct err *err);

#endif
