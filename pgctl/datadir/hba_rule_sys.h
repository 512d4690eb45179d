/*
 * pgctl/datadir/hba_rule_sys.h - a line of pg_hba.conf, and the logins that it shares with another.
 *
 * The system only reads numeric addresses here. Nothing asks a name server or a database.
 */
#ifndef PGBATON_PGCTL_DATADIR_HBA_RULE_SYS_H
#define PGBATON_PGCTL_DATADIR_HBA_RULE_SYS_H

#include "base/ip.h"
#include "base/text.h"

/* A part of a line, with its quotes and commas. */
struct hba_field {
    const char *text;
    size_t length;
};

struct hba_rule {
    const char *line;
    bool is_readable; /* If not, as for `include`, the other members mean nothing. */
    struct hba_field type;
    struct hba_field databases;
    struct hba_field users;
    struct hba_field address; /* With its mask. It is empty for `local`. */
    struct hba_field method;  /* Its options follow it, up to the end of the line. */
    bool is_network;          /* The address is numeric, and the next two members have it. */
    struct ip network;
    struct ip mask;
};

enum hba_overlap {
    HBA_APART,     /* No login fits both lines. */
    HBA_UNCERTAIN, /* It depends on groups, names or files that only the server knows. */
    HBA_SHARED,
};

/* `line` has no line break, and must live as long as the result. */
struct hba_rule hba_rule_read(const char *line);

bool hba_field_is(struct hba_field field, const char *text);

/*
 * Adds to `out` the line `rule`, limited to the logins that also fit `scope`. Both must be
 * readable. A field whose overlap is uncertain stays as `rule` has it, so the new line never fits a
 * login that `rule` does not. After HBA_APART the text in `out` means nothing.
 */
enum hba_overlap hba_rule_narrow(
    const struct hba_rule *rule, const struct hba_rule *scope, struct text *out);

#endif
