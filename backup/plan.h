/*
 * backup/plan.h - which backup and which timeline lead to a target, or why none does. Pure.
 *
 * Each restore carries out such a plan, and a window is a span of targets for which it succeeds. So
 * `list` cannot promise a time that `restore` refuses.
 */
#ifndef PGBATON_BACKUP_PLAN_H
#define PGBATON_BACKUP_PLAN_H

#include "backup/source.h"

enum backups_target_kind {
    BACKUPS_TO_TIME,
    BACKUPS_TO_LSN,
    BACKUPS_TO_LATEST,
};

struct backups_target {
    enum backups_target_kind kind;
    uint64_t wall_us; /* Only a time has this, ... */
    uint64_t lsn;     /* ... and only an LSN this. */
    /* Each of the others may be 0. */
    uint32_t timeline;        /* The user has named it, so it may be that of another cluster. */
    const char *before_label; /* This backup has failed, so only older ones count. */
    bool avoids_bad_pages;    /* An older sound backup comes first, if it reaches the target. */
};

enum backups_verdict {
    BACKUPS_RESTORES,
    BACKUPS_BRANCHES,   /* The latest data may be on `present` or on `highest`. */
    BACKUPS_NO_HISTORY, /* `timeline` has neither a history nor a backup of its own. */
    BACKUPS_NO_BACKUP,  /* No backup leads to `timeline`. */
    BACKUPS_TOO_EARLY,  /* `backup` is the first one, and ends after the target. */
    BACKUPS_GAP,        /* `reach` ends before the target. */
};

struct backups_plan {
    enum backups_verdict verdict;
    uint32_t present; /* The timeline on which the cluster wrote last; 0: nobody has asked. */
    uint32_t highest; /* No higher number is in use. */

    /* The line that the recovery follows. */
    uint32_t timeline;
    const char *history;
    bool lacks_history;     /* `history` is "", and the recovery stays on the backup's timeline. */
    uint64_t until_wall_ms; /* Later times lie on another line; UINT64_MAX: none does. */
    uint32_t abandoned;     /* A restore has left this timeline after the target; or 0. */
    uint64_t end_lsn;       /* All its commits lie before this position; 0: not known. */
    bool is_cut;            /* The cluster went on with a timeline that no recovery can enter. */
    uint32_t twin;          /* Another server has archived a timeline with this number; or 0. */

    const struct backups_item *backup;
    const struct backups_item *bad_pages; /* The first choice, if it was to be avoided; or NULL. */
    struct backups_reach reach;           /* All zero without a listing. */
    uint64_t commit_us;                   /* With BACKUPS_GAP: the last one; 0: not known. */
    uint64_t least_lsn;   /* A replay to the archive's end gets beyond this; 0: not known. */
    uint64_t closing_lsn; /* The archive has the last segment of an abandoned line here; or 0. */
};

/* If the time of the last commit is not known, the plan succeeds for each target that may lie
 * before it, and replay decides. */
struct backups_plan backups_plan(
    const struct backups_source *source, const struct backups_target *target);

/* The last time to which the backup and the line of a successful plan lead for certain. */
uint64_t backups_plan_last_wall_ms(
    const struct backups_source *source, const struct backups_plan *plan);

#endif
