/*
 * pgctl/datadir/hba_members.h - keeps an edit of pg_hba.conf from locking the members out. Pure.
 *
 * If an edit may refuse a login that the members need, the rules of the settings are repeated above
 * it, narrowed to that login. So a wide reject or an include still applies to every client.
 */
#ifndef PGBATON_PGCTL_DATADIR_HBA_MEMBERS_H
#define PGBATON_PGCTL_DATADIR_HBA_MEMBERS_H

#include <stdint.h>

#include "base/text.h"

struct hba_members {
    const char *logins; /* A whole line of pg_hba.conf for each login, with one address or `all`. */
    const char *settings; /* The file as the settings would have it. */
    const char *edited;
    uint32_t major;
};

/* Adds the lines that must come before `edited`, each with HBA_MEMBER_MARK. `out` must be empty. */
void hba_members_admit(const struct hba_members *members, struct text *out);

/* Adds those lines of `file` that may decide about one of the logins. They give the same result,
 * and hba_members_admit() reads each line once for each login. */
void hba_members_select(const char *logins, const char *file, uint32_t major, struct text *out);

#endif
