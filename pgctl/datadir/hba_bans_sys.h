/*
 * pgctl/datadir/hba_bans_sys.h - the manual rejects of the primary, which all nodes get.
 *
 * A ban is a reject that names roles (hba_is_ban()). The primary stores those that were added to
 * its pg_hba.conf in the setting manual_rejects, and each node adds them to its own rules:
 *
 *     host all bob all reject # added on n1 # below: host all bob 10.0.0.5/32 md5 # above: ...
 *
 * The comment names the rules of the settings that are exceptions from the ban, the nearest first,
 * and then the first rule that the ban overrides. So the ban keeps its place when some of them
 * change. A ban without exceptions comes first. The setting is apart from pg_hba, because nodes may
 * have their own lists, and tools replace the cluster's list as a whole.
 *
 * In a file that is the user's own (hba_own_sys.h), each rule counts as one of the settings.
 */
#ifndef PGBATON_PGCTL_DATADIR_HBA_BANS_SYS_H
#define PGBATON_PGCTL_DATADIR_HBA_BANS_SYS_H

#include "base/text.h"
#include "pgctl/datadir/hba_edits_sys.h"
#include "pgctl/datadir/hba_ids_sys.h"

/* Adds the lines of `rules`, and each ban in its place, with HBA_BAN_MARK. It leaves out a ban that
 * could lock out a member or the daemon. */
void hba_bans_insert(const struct hba_edit *edit, const char *rules, struct text *out);

/*
 * The bans that somebody has deleted from this file on purpose. That needs a whole file without a
 * mistake, which either stems from one with the ban, or is on the node where the ban was added. So
 * half a file lifts no ban, and neither does a template that is put on the next primary.
 */
struct hba_ids hba_bans_find_lifted(const struct hba_edit *edit, const char *file, uint32_t major);

struct hba_spread {
    uint32_t changed; /* Bans that are new, or have another comment. */
    uint32_t lifted;
    bool is_sound;         /* The file is whole, and has no mistake. */
    bool lacks_ban;        /* The file lacks one that is not lifted. */
    bool needs_groups;     /* A ban waits for `knows_groups`. */
    const char *why_local; /* Why a reject of `local_roles` is not stored; NULL: all are. */
    char local_roles[64];
};

/* Both functions below take the rejects that stay `local` as lines, or as this text. */
#define HBA_ALL_LOCAL "replica\n"

/* Adds the lines that manual_rejects must have for this file of the primary. */
struct hba_spread hba_bans_spread(
    const struct hba_edit *edit, const char *file, uint32_t major, const char *local,
    struct text *out);

/* Adds those of the `local` rejects that the file has, and that could become bans. */
void hba_bans_add_local(
    const struct hba_edit *edit, const char *file, uint32_t major, const char *local,
    struct text *out);

/* --- A file that is the user's own. --- */

struct hba_own {
    const char *record; /* The bans that the file had at the last write. */
    uint32_t major;
};

/*
 * Adds the file with the bans that it lacks, and without those that were lifted. A lifted line of
 * the user's becomes a comment, and all other bytes stay. False if a ban is left out, because the
 * file lacks its exception.
 */
bool hba_bans_apply(
    const struct hba_edit *edit, const struct hba_own *own, const char *file, struct text *out);

/* Adds the next record for this file. */
void hba_bans_record(
    const struct hba_edit *edit, const struct hba_own *own, const char *file, struct text *out);

#endif
