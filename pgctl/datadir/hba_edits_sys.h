/*
 * pgctl/datadir/hba_edits_sys.h - keeps what somebody has edited in a generated pg_hba.conf.
 */
#ifndef PGBATON_PGCTL_HBA_EDITS_SYS_H
#define PGBATON_PGCTL_HBA_EDITS_SYS_H

#include "conf/conf.h"
#include "conf/hba_file.h"
#include "pgctl/datadir/files_sys.h"

struct hba_edit {
    /* The caller sets these, and owns the texts. */
    char dir[FILES_PATH_SIZE]; /* For copies. No rewind or clone may replace it. */
    char *logins;              /* See struct hba_members. */
    char *written;        /* What the daemon last wrote for the running server; NULL: not known. */
    bool was_refused;     /* See struct hba_merge. */
    uint32_t refused_sum; /* The same, but only for a file with this hba_file_sum(); 0: none. */

    uint32_t rest_ms; /* An edited file that is younger may be half written. */
    uint64_t own;     /* The `seen` of the last write. That file needs no rest. */

    /* For hba_bans_sys.h. */
    char *bans;  /* The lines of manual_rejects. */
    char *roles; /* The daemon's roles, and their groups with a "+", each between line breaks. */
    char node[CONF_NAME_MAX];
    bool is_own;       /* The file is not generated; see hba_own_sys.h. */
    bool has_bans_key; /* The configuration has manual_rejects, even if it is empty. */
    bool knows_groups;
    bool has_written_bans; /* `written` is of these very `bans`. */
    bool leads;            /* This node is the primary, or becomes it. */
    bool may_lift; /* It is the primary, and its file has had each ban since it became so. */

    /* What the last merge or look has found. */
    bool is_deferred; /* Somebody is writing the file, so it was left alone. */
    bool is_ident_deferred;
    bool has_changed_own; /* hba_own_update() has replaced the file. */
    bool is_set_aside;    /* These two tell what the last merge has newly done. */
    bool admits_members;
    char why[200];  /* With is_set_aside: the first such line of `copy`, and why. */
    uint64_t seen;  /* The files_shared_sum() of the file. */
    uint32_t sum;   /* Its hba_file_sum(), if it is edited. */
    bool is_kept;   /* It lacks the checksums, and already has the rules of the result. */
    bool is_as_set; /* These are the rules of the settings. */
    int64_t written_wall_ms;
    char copy[FILES_PATH_SIZE]; /* Its name depends on the rules, so no edit replaces another. */
};

/* The `major` of pgfiles/hba_line.h for the data directory. */
uint32_t hba_read_major(const struct files *files);

/*
 * `*merged` gets the text to write in the place of `next`, for free(). It is NULL if the file is
 * missing, has no edit, or is not one that a daemon has generated. If an edit is set aside, a copy
 * goes to `edit->dir`. If only that copy fails, `*merged` is still set.
 *
 * A file without the checksums belongs to a tool, which would restore it at each run. So it is
 * changed only if its rules must change. Its copy has the checksums in its place.
 */
MUST_CHECK enum status hba_edits_merge(
    const struct files *files, const char *next, struct hba_edit *edit, char **merged,
    struct err *err);

/* Judges a file that this daemon has written, and copies an edited one to `edit->dir`. A missing or
 * empty file counts as unedited. `*state` is also set if the copy fails. The newest copies stay. */
MUST_CHECK enum status hba_edits_look(
    const struct files *files, struct hba_edit *edit, enum hba_file_state *state, struct err *err);

/* `*text` is for free(). It is NULL if the file is missing, empty, or younger than `wall_ms`. */
MUST_CHECK enum status hba_edits_read(
    const struct files *files, int64_t wall_ms, char **text, struct err *err);

#endif
