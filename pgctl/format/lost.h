/*
 * pgctl/format/lost.h - reports of WAL that only one node had, as text and back. Pure.
 *
 * When a node is rewound or cloned because its WAL diverged, the transactions behind the point that
 * it shares with the primary are gone. The report says which ones these were.
 */
#ifndef PGBATON_PGCTL_LOST_H
#define PGBATON_PGCTL_LOST_H

#include <stdbool.h>

#include "base/attr.h"
#include "pgctl/pgctl.h"

#define LOST_REPORT_SIZE 512

#define LOST_OWN_MAX 256

/* What pg_waldump prints of a message of the daemon, from version 14 on. */
#define LOST_OWN_MESSAGE "desc: MESSAGE transactional, prefix \"pgbaton\";"

struct lost_xids {
    uint32_t count;
    uint32_t xids[LOST_OWN_MAX];
};

/* Transactions whose commit is not counted. Those of the daemon hold only a message, so nobody
 * misses them. Prepared ones have been counted already. */
struct lost_own {
    bool is_complete; /* The list of transactions has begun, where users can put any text. */
    struct lost_xids daemon;
    struct lost_xids prepared;
};

/* Takes a line of pg_waldump. A message of the daemon is noted in `own`; all of them come first. A
 * commit or a PREPARE TRANSACTION is counted, unless `own` has its transaction. */
void lost_count_line(struct pg_lost_wal *lost, struct lost_own *own, const char *line);

/* Writes everything but `name` and `wal_kept`, which the directory tells. */
void lost_print(const struct pg_lost_wal *lost, char text[LOST_REPORT_SIZE]);

/* False if the text is not such a report. */
MUST_CHECK bool lost_parse(const char *text, struct pg_lost_wal *lost);

/* True if a restore has given up this WAL, and an undo has brought all of it back into the timeline
 * with this history. */
bool lost_is_back(const struct pg_lost_wal *lost, const char *history);

#endif
