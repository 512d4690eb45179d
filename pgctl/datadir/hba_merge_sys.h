/*
 * pgctl/datadir/hba_merge_sys.h - applies the settings to a pg_hba.conf that was edited by hand.
 *
 * It is a three-way merge. The base is the list of rules that the settings had when the file was
 * written, which the file itself records (conf/hba_file.h). What the settings have changed since
 * then is changed in the file, and everything else stays as the user left it.
 *
 * The first matching line decides, so where both have changed the same place, the reject wins. A
 * new rule of the settings goes below the user's rejects there, and a new reject of the settings
 * goes above the user's lines that would admit its logins.
 *
 * A ban (hba_bans_sys.h) belongs to the cluster. Only the primary's file may lack or weaken it.
 */
#ifndef PGBATON_PGCTL_DATADIR_HBA_MERGE_SYS_H
#define PGBATON_PGCTL_DATADIR_HBA_MERGE_SYS_H

#include <stdint.h>

#include "base/text.h"
#include "pgctl/datadir/hba_ids_sys.h"

struct hba_merge {
    const char *edited; /* The file, without carriage returns. */
    const char *base;   /* A text with the record of the base; NULL: the base is not known. */
    const char *next;   /* The file as the settings would have it now. */
    uint32_t major;     /* See pgfiles/hba_line.h. */
    bool was_refused;   /* PostgreSQL has refused `edited`, or may have failed because of it. */
    bool may_lift;      /* See struct hba_edit. */
    struct hba_ids lifted;
};

enum hba_merged {
    HBA_MERGED_NO_EDIT, /* The rules are those of `next`. Nothing was added to `out`. */
    HBA_MERGED_KEPT,
    /* The edit has a mistake, or its base is not known. Its valid rejects stay, and so do its lines
     * above the first invalid one, if that and the base are known. Its other new lines have become
     * comments, and the lines that it removed are back. */
    HBA_MERGED_SET_ASIDE,
};

/* Adds the merged lines to `out`, without banner and checksums. The caller checks for overflow.
 * `why` gets the number of the first line that is set aside, and the reason. `*is_changed` is false
 * if `edited` already has the effect of the result. */
enum hba_merged hba_merge(
    const struct hba_merge *merge, struct text *out, struct text *why, bool *is_changed);

#endif
