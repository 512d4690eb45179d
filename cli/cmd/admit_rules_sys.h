/*
 * cli/cmd/admit_rules_sys.h - puts a rule of pg_hba where it takes effect, or removes it.
 *
 * A reject goes to the top. A rule that allows goes above the first rule that covers all of its
 * logins, or else to the end. So a reject of only some of them, such as of one role, stays in
 * force.
 */
#ifndef PGBATON_CLI_CMD_ADMIT_RULES_SYS_H
#define PGBATON_CLI_CMD_ADMIT_RULES_SYS_H

#include "base/status.h"
#include "cli/hba_order_sys.h"

/* The logins of one rule. The fields are spelled as in pg_hba.conf. */
struct admit_logins {
    const char *database;
    const char *role;
    const char *address;
};

struct admit_rules {
    struct tree *tree;
    const struct node *samenet; /* See hba_order_find_samenet(). */
    struct hba_order order;
    struct hba_order changed; /* The rules that were added or removed. */
    struct hba_order present; /* See admit_note_present(). */
};

/* Spells the name that was typed for `option`. NULL stands for all. */
MUST_CHECK enum status admit_spell_name(
    struct tree *tree, const char *option, const char *typed, const char **field, struct err *err);

/* A rule of the type `host` for these logins, in the tree. */
struct hba_entry admit_make_rule(struct tree *tree, struct admit_logins logins, const char *method);

/* These three change nothing if the rules are there already. REFUSED if a rule is in the way,
 * and FULL if there is no room. */
MUST_CHECK enum status admit_allow(
    struct admit_rules *rules, struct admit_logins logins, struct err *err);
MUST_CHECK enum status admit_like_samenet(
    struct admit_rules *rules, const struct node *networks, struct err *err);
void admit_reject(struct admit_rules *rules, struct admit_logins logins);

/* Adds to `present` the rules with exactly this address that allow some of these logins. */
void admit_note_present(struct admit_rules *rules, struct admit_logins logins);

enum admit_removal {
    ADMIT_REMOVE_ALLOW,
    ADMIT_REMOVE_REJECT,
    ADMIT_REMOVE_COPIES, /* Also the rules that admit_like_samenet() adds to allow logins. */
};

/* Removes the rules for exactly these logins. NOT_FOUND if there is none. */
MUST_CHECK enum status admit_remove(
    struct admit_rules *rules, struct admit_logins logins, enum admit_removal removal,
    struct err *err);

#endif
