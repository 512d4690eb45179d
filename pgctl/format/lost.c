#include "pgctl/format/lost.h"

#include <inttypes.h>

#include "backup/catalogue.h"
#include "base/assert.h"
#include "base/text.h"
#include "pgctl/format/history.h"
#include "pgctl/format/lines.h"
#include "pgfiles/position.h"
#include "pgfiles/waldump.h"

#define CLOCKS_MS 5000 /* The clocks of two nodes may differ by this much. */

static void add(struct lost_xids *list, uint32_t xid)
{
    if (xid != 0 && list->count < LOST_OWN_MAX) {
        list->xids[list->count++] = xid;
    }
}

/* False if the list does not have it. */
static bool take(struct lost_xids *list, uint32_t xid)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->xids[i] == xid) {
            list->xids[i] = list->xids[--list->count];
            return true;
        }
    }
    return false;
}

void lost_count_line(struct pg_lost_wal *lost, struct lost_own *own, const char *line)
{
    struct waldump_record record;

    if (!waldump_read_line(line, &record)) {
        return;
    }
    own->is_complete = own->is_complete || text_starts_with(line, "rmgr: Transaction");
    if (!own->is_complete && text_starts_with(record.description, LOST_OWN_MESSAGE)) {
        add(&own->daemon, record.xid);
    }
    /* The daemon rolls its message back, and commits the transaction around it, which has got the
     * ID before. If another one came between, its commit is left out, and the daemon's counts. */
    if (record.kind == WAL_KIND_ABORT && take(&own->daemon, record.xid)) {
        add(&own->daemon, record.xid - 1);
    }
    /* A prepared transaction was counted when it was prepared. */
    if (record.kind == WAL_KIND_ABORT_PREPARED && take(&own->prepared, record.prepared_xid)) {
        lost->transactions--;
    }
    if (record.kind == WAL_KIND_PREPARE) {
        add(&own->prepared, record.xid);
    } else if (
        (record.kind != WAL_KIND_COMMIT && record.kind != WAL_KIND_COMMIT_PREPARED) ||
        take(&own->daemon, record.xid) || take(&own->prepared, record.prepared_xid)) {
        return;
    }
    lost->transactions++;
    if (record.time[0] != '\0') {
        text_copy_cut(lost->last_commit, sizeof lost->last_commit, record.time);
    }
    if (lost->transactions == 1 && record.time[0] != '\0') {
        text_copy_cut(lost->first_commit, sizeof lost->first_commit, record.time);
    }
}

void lost_print(const struct pg_lost_wal *lost, char text[LOST_REPORT_SIZE])
{
    char from[PG_LSN_TEXT_SIZE];
    char to[PG_LSN_TEXT_SIZE];
    struct text out;

    pg_lsn_print(lost->from_lsn, from);
    pg_lsn_print(lost->to_lsn, to);
    text_init(&out, text, LOST_REPORT_SIZE);
    text_addf(&out, "wall_ms: %" PRIu64 "\n", lost->wall_ms);
    text_addf(&out, "timeline: %" PRIu32 "\n", lost->timeline);
    text_addf(&out, "from_lsn: %s\nto_lsn: %s\n", from, to);
    text_addf(&out, "transactions: %" PRIu64 "\n", lost->transactions);
    text_addf(&out, "first_commit: %s\n", lost->first_commit);
    text_addf(&out, "last_commit: %s\n", lost->last_commit);
    ASSERT(!text_overflowed(&out));
}

static bool read_lsn(const char *text, const char *key, uint64_t *lsn)
{
    char value[PG_LSN_TEXT_SIZE];

    return lines_value(text, key, value, sizeof value) && pg_lsn_parse(value, lsn);
}

bool lost_parse(const char *text, struct pg_lost_wal *lost)
{
    uint64_t timeline = 0;

    *lost = (struct pg_lost_wal){0};
    if (!lines_number(text, "wall_ms", 10, UINT64_MAX, &lost->wall_ms) ||
        !lines_number(text, "timeline", 10, UINT32_MAX, &timeline) ||
        !read_lsn(text, "from_lsn", &lost->from_lsn) || !read_lsn(text, "to_lsn", &lost->to_lsn) ||
        !lines_number(text, "transactions", 10, UINT64_MAX, &lost->transactions) ||
        !lines_value(text, "first_commit", lost->first_commit, sizeof lost->first_commit) ||
        !lines_value(text, "last_commit", lost->last_commit, sizeof lost->last_commit)) {
        return false;
    }
    lost->timeline = (uint32_t)timeline;
    return true;
}

static bool has_wal(const char *history, uint32_t timeline, uint64_t to_lsn)
{
    for (struct pg_position end; history_next_end(&history, &end);) {
        if (end.timeline == timeline) {
            return end.lsn >= to_lsn;
        }
    }
    return false;
}

/* The position alone proves nothing, because a promotion by hand uses the cluster's numbers too. */
bool lost_is_back(const struct pg_lost_wal *lost, const char *history)
{
    const char *comments = history;

    for (struct backups_left left; backups_next_left(&comments, &left);) {
        if (left.timeline >= lost->timeline && left.wall_ms <= lost->wall_ms + CLOCKS_MS &&
            has_wal(history, left.timeline, left.end_lsn)) {
            return has_wal(history, lost->timeline, lost->to_lsn);
        }
    }
    return false;
}
