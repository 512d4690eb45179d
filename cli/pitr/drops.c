#include "cli/pitr/drops.h"

#include "base/number.h"

static void take_files(
    const struct drops_search *search, const struct commit *commit, const struct transaction *ended)
{
    const struct records *records = &search->records;
    struct drop drop = {
        .kind = commit->file_count != 0 ? DROP_FILES : DROP_UNREAD,
        .lsn = records->lsn,
        .wall_us = records_wall_us(records),
        .xid = records_xid(records),
        .database = commit->database,
        .files = commit->file_count,
        .transaction = ended,
    };
    struct records_file file;

    if (!commit->removes_files) {
        if (ended == NULL || !ended->locks_table) {
            return;
        }
        drop.kind = DROP_LOCK;
        drop.database = search->transactions->table->database;
    }
    if (drop.database == 0 && commit_file(records, commit, 0, &file)) {
        drop.database = file.database;
    }
    search->take(search->owner, &drop);
}

static bool removes_known_file(const struct drops_search *search, const struct commit *commit)
{
    struct records_file file;

    for (uint32_t i = 0; commit_file(&search->records, commit, i, &file); i++) {
        if (table_find_file(search->transactions->table, file) != NULL) {
            return true;
        }
    }
    return false;
}

static void end_transaction(struct drops_search *search, bool commits)
{
    const struct records *records = &search->records;
    const struct commit commit = commit_read(records, search->major);
    struct transaction ended;

    if (search->transactions == NULL) {
        if (commits) {
            take_files(search, &commit, NULL);
        }
        return;
    }
    ended = transactions_end(search->transactions, records, &commit);
    if (commits) {
        take_files(search, &commit, &ended);
        if (ended.deleted + ended.updated != 0) {
            search->take_rows(search->owner, records->lsn, records_wall_us(records), &ended);
        }
        if (ended.replaces_file && !removes_known_file(search, &commit)) {
            search->replaced_wall_us = records_wall_us(records);
        }
    }
    transactions_forget(search->transactions, &ended);
}

static void open_database(struct drops_search *search)
{
    const struct records *records = &search->records;

    /* ALTER DATABASE SET TABLESPACE removes the old directory after its commit. */
    if (records_xid(records) == 0) {
        return;
    }
    if (search->open_count == DROPS_OPEN_MAX) {
        drops_finish(search);
    }
    search->open[search->open_count++] = (struct drop){
        .kind = DROP_DATABASE,
        .lsn = records->lsn,
        .wall_us = search->last_wall_us,
        .xid = records_xid(records),
        .database = records_word(records, records_find_data(records, WAL_RECORD_BYTES_MIN)),
    };
}

static void close_database(struct drops_search *search, uint64_t wall_us)
{
    for (uint32_t i = 0; i < search->open_count; i++) {
        if (search->open[i].xid == records_xid(&search->records)) {
            search->open[i].wall_us = wall_us;
            search->take(search->owner, &search->open[i]);
            search->open[i] = search->open[--search->open_count];
            return;
        }
    }
}

void drops_read_page(struct drops_search *search, struct records_page page)
{
    const uint32_t drop_kind =
        search->major <= 14 ? WAL_KIND_DROP_DATABASE_UNTIL_14 : WAL_KIND_DROP_DATABASE;

    while (records_next(&search->records, &page)) {
        const uint32_t kind = records_kind(&search->records);
        const uint64_t wall_us = records_wall_us(&search->records);

        search->last_wall_us = u64_max(search->last_wall_us, wall_us);
        if (kind == drop_kind) {
            open_database(search);
        } else if (kind == WAL_KIND_COMMIT || kind == WAL_KIND_COMMIT_PREPARED) {
            close_database(search, wall_us);
            end_transaction(search, true);
        } else if (kind == WAL_KIND_ABORT || kind == WAL_KIND_ABORT_PREPARED) {
            end_transaction(search, false);
        } else if (search->transactions != NULL) {
            transactions_read(search->transactions, &search->records);
        }
    }
}

void drops_finish(struct drops_search *search)
{
    for (uint32_t i = 0; i < search->open_count; i++) {
        search->take(search->owner, &search->open[i]);
    }
    search->open_count = 0;
}
