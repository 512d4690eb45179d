/*
 * cli/kit/meet/tls.h - the section `tls` in the settings that `setup --tls` and `tls enable` write.
 */
#ifndef PGBATON_CLI_KIT_MEET_TLS_H
#define PGBATON_CLI_KIT_MEET_TLS_H

#include "cli/ctl.h"

/* Makes a section with a new authority. `names` are those of the option `option`. INVALID if a
 * certificate cannot have one of them. */
MUST_CHECK enum status tls_make_section(
    struct tree *tree, const struct options_list *names, const char *option, struct node **section,
    struct err *err);

/* The section for a new cluster. If this machine has settings, because `setup` runs again, it is
 * theirs, and REFUSED if they have none. `proxy_vip` may be NULL. */
MUST_CHECK enum status tls_plan_section(
    struct ctl *ctl, const struct options_list *names, const char *proxy_vip,
    const struct node **section, struct err *err);

#endif
