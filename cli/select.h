/*
 * cli/select.h - selects the members for a command: by name, by role, or all.
 */
#ifndef PGBATON_CLI_SELECT_H
#define PGBATON_CLI_SELECT_H

#include <stdbool.h>
#include <stdint.h>

#include "cli/ctl.h"

#define SELECT_MAX 256

struct selection {
    const struct node *members[SELECT_MAX];
    uint32_t count;
};

/*
 * Selects the members with these names (none: all) and this role (NULL: any). If a name or the role
 * is unknown, or if no member is left, it prints what is wrong and returns an exit status.
 */
MUST_CHECK int select_members(
    const struct node *cluster, char *const names[], int name_count, const char *role,
    struct selection *selection);

/* False, with an error, if there is no such role. NULL means any. */
MUST_CHECK bool select_role(const char *role);

/* The arguments "[CLUSTER] [MEMBER...]" of a command. */
struct select_arguments {
    char *const *words;
    int count;
};

/*
 * Asks for the cluster, and takes its name out of the arguments, so that only members are left.
 * Without a name it is the `scope` of the settings. It prints what is wrong, and returns an exit
 * status.
 */
MUST_CHECK int select_ask_cluster(
    struct ctl *ctl, struct select_arguments *arguments, struct node **cluster);

/* Says that no member has this name, and which names there are. */
int select_unknown(const struct node *members, const char *name);

/* If members have this role and none of them serves reads (member_serves_as()), this prints why and
 * returns an exit status. Otherwise it returns CTL_OK. */
MUST_CHECK int select_check_readers(const struct node *cluster, const char *role);

/* "n1, n2" */
void select_names(const struct selection *selection, struct text *out);

/* "Are you sure you want to <action> members n1, n2?" */
MUST_CHECK int select_confirm(const char *action, const struct selection *selection, bool force);

/* Asks for the cluster and shows it, as every command does that is about to change something. */
MUST_CHECK int select_show_cluster(
    struct ctl *ctl, struct select_arguments *arguments, struct node **cluster);

#endif
