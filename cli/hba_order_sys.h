/*
 * cli/hba_order_sys.h - the rules of a pg_hba list in their order, and which one hides which.
 *
 * PostgreSQL uses the first rule that matches a login, and never looks at the later ones.
 */
#ifndef PGBATON_CLI_HBA_ORDER_SYS_H
#define PGBATON_CLI_HBA_ORDER_SYS_H

#include "conf/tree.h"
#include "pgfiles/hba_overlap.h"

struct hba_entry {
    const char *text; /* One line, with its comment and its continuations. */
    struct hba_rule rule;
    bool is_rule; /* False for a comment, an include, and a line that cannot be read. */
};

/* It begins as all zero. `entries` is on the heap. */
struct hba_order {
    size_t count;
    struct hba_entry *entries;
};

/* The entry borrows the text. */
struct hba_entry hba_order_entry(const char *text);

/* `lines` may be NULL. An item with several lines gives an entry for each. */
struct hba_order hba_order_read(struct tree *tree, const struct node *lines);

/* The entries as a list for the configuration. The caller checks whether the tree is full. */
struct node *hba_order_write(struct tree *tree, const struct hba_order *order);

void hba_order_insert(struct hba_order *order, size_t at, struct hba_entry entry);
struct hba_entry hba_order_remove(struct hba_order *order, size_t at);

/* The networks that samenet stands for, as a list of texts. NULL unless all members of `cluster`
 * are in the networks of this machine. */
const struct node *hba_order_find_samenet(struct tree *tree, const struct node *cluster);

/* As hba_rule_covers() and hba_rules_overlap(), with what is known of samenet, which may be NULL.
 * Both are false for an entry that is no rule. */
bool hba_order_covers(
    const struct hba_entry *outer, const struct hba_entry *inner, const struct node *samenet);
bool hba_order_may_overlap(
    const struct hba_entry *a, const struct hba_entry *b, const struct node *samenet);

/* The position of the first entry that covers this one, or `count`. */
size_t hba_order_find_cover(
    const struct hba_order *order, const struct hba_entry *entry, const struct node *samenet);

/* Adds the rule in quotes, without its options, which may hold a password. */
void hba_order_quote(const struct hba_entry *entry, struct text *out);

/* Adds a warning for each rule that the change from `before` to `wanted` leaves without effect, and
 * for each reject that an earlier rule undercuts. Both are configurations of `cluster`. */
void hba_order_tell(
    struct tree *tree, const struct node *cluster, const struct node *before,
    const struct node *wanted, struct text *out);

#endif
