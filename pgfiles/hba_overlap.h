/*
 * pgfiles/hba_overlap.h - the logins that two lines of pg_hba.conf share. Pure.
 */
#ifndef PGBATON_PGFILES_HBA_OVERLAP_H
#define PGBATON_PGFILES_HBA_OVERLAP_H

#include "base/text.h"
#include "pgfiles/hba_rule.h"

enum hba_overlap {
    HBA_APART,     /* No login fits both lines. */
    HBA_UNCERTAIN, /* It depends on groups, names or files that only the server knows. */
    HBA_SHARED,
};

/*
 * Adds to `out` the line `rule`, limited to the logins that also fit `scope`. Both must be
 * whole, and `rule` must end its text. A field whose overlap is uncertain stays as `rule` has it,
 * so the new line never fits a login that `rule` does not. After HBA_APART the text in `out` means
 * nothing.
 */
enum hba_overlap hba_rule_narrow(
    const struct hba_rule *rule, const struct hba_rule *scope, struct text *out);

/* Whether two whole rules have a login in common. */
enum hba_overlap hba_rules_overlap(const struct hba_rule *a, const struct hba_rule *b);

/* True if each login that fits `inner` surely fits `outer`. Both must be whole. */
bool hba_rule_covers(const struct hba_rule *outer, const struct hba_rule *inner);

#endif
