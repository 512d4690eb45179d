/*
 * ha/rules/flaws.h - all that can be wrong with a data directory which PostgreSQL itself would
 * take. Pure.
 *
 * ha/member/datadir.c judges the files of this node by this table. The comment of each test there
 * says how the flaw comes about. A set of flaws is a mask.
 */
#ifndef PGBATON_HA_RULES_FLAWS_H
#define PGBATON_HA_RULES_FLAWS_H

/* X(name, its test, a sentence for people) */
#define FLAW_MAP(X)                                                                              \
    X(FORKED, is_forked,                                                                         \
      "its data directory was made writable outside of pgbaton, and must be cloned again")       \
    X(FOREIGN_TIMELINE, has_foreign_timeline,                                                    \
      "it replayed a timeline that no primary of this cluster started")                          \
    X(FOREIGN_TABLES, has_crossed_tear, "it replayed WAL that does not match its data files")    \
    X(OLD_BACKUP, is_old_backup, "a backup was restored here")                                   \
    X(RESET, was_reset, "pg_resetwal was run here")                                              \
    X(UNUSED_INITDB, is_unused_initdb, "the cluster started with the data of another node")      \
    X(LOST_WAL, has_lost_wal, "it has less WAL than it had before")                              \
    X(TORN, is_torn, "it lost WAL, and its tables may have changes from that WAL")               \
    X(TEAR_OPEN, is_tear_open, "it is not known yet whether it has lost WAL")                    \
    X(TEARABLE, may_be_torn, "its tables may have changes from any WAL that it ever had")        \
    X(ACROSS_TEAR, is_across_tear,                                                               \
      "but first copy its data directory, which may have the only intact tables, because a "     \
      "primary lost WAL and was then promoted again. troubleshooting.md explains how to choose " \
      "the data to keep")                                                                        \
    X(DIVERGED, has_diverged, "the server that it should follow has different WAL")              \
    X(EMPTY_FORK, has_empty_fork,                                                                \
      "only recovery has written to it since it last followed a primary")                        \
    X(ARCHIVE_BRANCH, has_archive_branch, "its diverged WAL came from an archive")               \
    X(TABLES_AHEAD, has_tables_ahead, "its tables have changes from WAL that it is missing")     \
    X(HALF_REWOUND, is_half_rewound,                                                             \
      "the source of its rewind was lost before the rewind was complete")                        \
    X(REWIND_ONLY, is_for_rewind_only, "it has WAL that no other node has")

enum flaw_place {
#define X(name, test, text) FLAW_PLACE_##name,
    FLAW_MAP(X)
#undef X
    FLAW_PLACES,
};

enum flaw {
#define X(name, test, text) FLAW_##name = 1 << FLAW_PLACE_##name,
    FLAW_MAP(X)
#undef X
    /* Its WAL is not that of this cluster, so it neither pledges nor takes a grant. */
    FLAWS_FOREIGN_WAL = FLAW_FOREIGN_TIMELINE | FLAW_FOREIGN_TABLES,
    /* Nothing of the end that it tells can be trusted (rule 33). */
    FLAWS_NO_END = FLAW_LOST_WAL | FLAW_RESET,
};

#endif
