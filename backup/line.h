/*
 * backup/line.h - on which line of timelines a cluster has served. Pure.
 *
 * A restore abandons a line of timelines, and its times stay reachable in the archive. PostgreSQL's
 * history of a timeline names only its ancestors. So each restore adds a comment that says when the
 * cluster left which timeline, and hands on those of earlier restores.
 */
#ifndef PGBATON_BACKUP_LINE_H
#define PGBATON_BACKUP_LINE_H

#include "backup/source.h"
#include "base/text.h"

/* The last timeline of the line that served at this time, and when a restore has left it. That is
 * UINT64_MAX for the line of `present`, whose history is given. */
struct backups_left line_at(const char *history, uint32_t present, uint64_t wall_ms);

/* Adds the comments that a new history lacks: those of `left_history`, and one for its timeline. */
void line_add_left(struct text *history, const char *left_history, struct backups_left last);

/* Adds the comment that this node keeps the data of that timeline. Only PostgreSQL hands it on, so
 * the data that an undo brings back have the comments of the restores before. */
void line_add_kept(struct text *history, uint32_t timeline, const char *node);

/* The timeline that the last restore has kept, of those that are not undone; 0: there is none. */
uint32_t line_last_kept(const char *history, char *node, size_t size);

/* That of the archive's last segment, if it is higher than `present`. */
uint32_t line_highest(const struct backups *backups, uint32_t present);

/* Where a cluster was last seen, when no primary can be asked. */
struct line_seen {
    uint32_t timeline;
    uint32_t namer; /* The last history_cluster() that was not 0. */
    uint64_t lsn;   /* The files of this node reach that far on the timeline. */
    bool is_node;   /* A node follows another timeline only on evidence. */
};

/* Moves `seen` to this higher timeline, if the cluster has gone on with it. A copy
 * that archives into the same stanza begins its timeline in WAL that the archive has already. */
void line_follow(
    struct line_seen *seen, const struct backups_archive *archive, uint32_t timeline,
    const char *history);

/* The last timeline up to `highest` on which the cluster wrote, as far as the repository and the
 * files of this node tell. 0: they begin behind `highest`. */
uint32_t line_find_last(const struct backups_source *source, uint32_t highest);

#endif
