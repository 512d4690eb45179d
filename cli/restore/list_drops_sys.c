#include "cli/restore/list_drops_sys.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/file_sys.h"
#include "base/name.h"
#include "cli/kit/await.h"
#include "cli/member.h"
#include "cli/pitr/changes.h"
#include "cli/pitr/contents_sys.h"
#include "cli/pitr/drops.h"
#include "cli/pitr/fetch_sys.h"
#include "cli/pitr/pages_sys.h"
#include "cli/restore/serving_primary_sys.h"
#include "cli/restore/table_names_sys.h"

#define NAME_SIZE  64
#define COUNT_SIZE 24
#define ROW        "%-32s  %-20s  %5s  %s\n"
#define CHANGE_ROW "%-32s  %12s  %12s  %s\n"
#define DETACHED   "For the rows of a detached partition, run --list-changes with its name"
#define UNREACHED  "(no backup reaches it)"

/* One more probe takes as long as the prefetch of half of this many segments. */
#define FEW_SEGMENTS 8

struct listing {
    const struct restore *restore;
    struct recovery *recovery;
    struct recovery_survey survey;
    struct prefetch prefetch;
    struct await progress;
    struct drops_search search;
    struct table table; /* Only with the restore's `table`. */
    struct changes changes;
    const struct recovery_span *span; /* The one that is being read. */
    uint64_t row_count;
    bool has_table_names;
    bool has_locks;
    bool has_holes;
    bool wal_waits;
    size_t name_count;
    size_t served_count; /* The primary has the first so many databases. */
    struct database_name {
        uint32_t oid;
        char name[NAME_SIZE];
        bool was_asked;
        struct table_names tables;
    } * names;
};

/* --- The names, which WAL does not have --- */

static void add_name(void *owner, uint32_t oid, const char *name)
{
    struct listing *listing = owner;
    struct database_name *grown =
        realloc(listing->names, (listing->name_count + 1) * sizeof *grown);

    ASSERT(grown != NULL);
    listing->names = grown;
    grown += listing->name_count++;
    *grown = (struct database_name){.oid = oid};
    text_copy_cut(grown->name, sizeof grown->name, name);
}

static void add_names_of_backup(struct listing *listing, const char *label)
{
    const struct contents *contents = NULL;
    struct err err;

    if (contents_read(&listing->recovery->backup, label, &contents, &err) != STATUS_OK) {
        (void)printf("Some database names may be missing, because %s\n", err.text);
        return;
    }
    for (size_t i = 0; i < contents->database_count; i++) {
        add_name(listing, contents->databases[i].oid, contents->databases[i].name);
    }
}

static struct database_name *find_database(const struct listing *listing, uint32_t oid)
{
    for (size_t i = 0; i < listing->name_count; i++) {
        if (listing->names[i].oid == oid) {
            return &listing->names[i];
        }
    }
    return NULL;
}

/* NULL if they are not known. On another line than the primary's, an OID may have meant another
 * table. */
static const struct table_names *find_tables(
    const struct listing *listing, struct database_name *database)
{
    const struct recovery_plan *plan = &listing->recovery->plan;
    struct err err;

    if (database == NULL || database >= listing->names + listing->served_count ||
        (plan->is_named && plan->line != plan->timeline)) {
        return NULL;
    }
    if (!database->was_asked &&
        table_names_ask(listing->restore, database->name, &database->tables, &err) != STATUS_OK) {
        (void)printf("    The table names of this database are missing, because %s\n", err.text);
    }
    database->was_asked = true;
    return database->tables.count != 0 ? &database->tables : NULL;
}

/* The names get a line of their own, because scripts take both the fourth and the last word of a
 * row. */
static void print_tables(
    struct listing *listing, struct database_name *database, const struct transaction *ended)
{
    const struct table_names *tables = ended == NULL ? NULL : find_tables(listing, database);

    if (tables != NULL) {
        table_names_print(tables, listing->search.transactions, ended);
        listing->has_table_names = true;
    }
}

/* --- The rows --- */

static void print_drop(void *owner, const struct drop *drop)
{
    struct listing *listing = owner;
    struct database_name *database = find_database(listing, drop->database);
    char files[16] = "?";
    char name[NAME_SIZE];
    char time[WHEN_SIZE] = "?";
    char lsn[PG_LSN_TEXT_SIZE];

    if (listing->restore->table != NULL &&
        (drop->transaction == NULL || !drop->transaction->locks_table)) {
        return;
    }
    if (drop->wall_us != 0) {
        if (drop->wall_us < listing->recovery->target.wall_us) {
            return;
        }
        (void)recovery_print_time(listing->recovery, drop->wall_us, time);
    }
    if (listing->row_count++ == 0) {
        (void)printf(ROW, "Time", "Database", "Files", "--to");
    }
    listing->has_locks |= drop->kind == DROP_LOCK;
    if (drop->kind == DROP_FILES || drop->kind == DROP_LOCK) {
        text_print(files, sizeof files, "%" PRIu32, drop->files);
    } else if (drop->kind == DROP_DATABASE) {
        text_copy_cut(files, sizeof files, "all");
    }
    if (database == NULL) {
        text_print(name, sizeof name, "(OID %" PRIu32 ")", drop->database);
    } else {
        text_copy_cut(name, sizeof name, database->name);
        text_flatten(name);
    }
    pg_lsn_print(drop->lsn, lsn);
    (void)printf(
        ROW, time, name, files, drop->lsn < listing->span->consistent_lsn ? UNREACHED : lsn);
    print_tables(listing, database, drop->transaction);
}

static void keep_change(
    void *owner, uint64_t lsn, uint64_t wall_us, const struct transaction *ended)
{
    struct listing *listing = owner;
    const struct transactions *all = listing->search.transactions;
    struct change change = {
        .lsn = lsn,
        .wall_us = wall_us,
        .deleted = ended->deleted,
        .updated = ended->updated,
        .is_rough = ended->is_rough,
        .is_unreached = lsn < listing->span->consistent_lsn,
        .lacks_others = ended->lacks_relations,
    };

    if (wall_us < listing->recovery->target.wall_us) {
        return;
    }
    for (const struct transactions_relation *each =
             transactions_relation(all, ended->first_relation);
         each != NULL; each = transactions_relation(all, each->next)) {
        if (each->use == TRANSACTIONS_OTHER_ROWS) {
            changes_add_other(
                &change, (struct change_other){each->number, each->deleted, each->updated});
        }
    }
    changes_add(&listing->changes, change);
}

static void print_change(const struct listing *listing, const struct change *change)
{
    const struct table_names *tables;
    const char *mark = change->is_rough ? "~" : "";
    char deleted[COUNT_SIZE];
    char updated[COUNT_SIZE];
    char time[WHEN_SIZE];
    char lsn[PG_LSN_TEXT_SIZE];

    text_print(deleted, sizeof deleted, "%s%" PRIu64, mark, change->deleted);
    text_print(updated, sizeof updated, "%s%" PRIu64, mark, change->updated);
    pg_lsn_print(change->lsn, lsn);
    (void)printf(
        CHANGE_ROW, recovery_print_time(listing->recovery, change->wall_us, time), deleted, updated,
        change->is_unreached ? UNREACHED : lsn);
    tables = find_tables(listing, find_database(listing, listing->table.database));
    if (tables != NULL) {
        table_names_print_others(tables, change);
    }
}

/* A script may have made its mistake in many small commits, and a copy must precede all of them. */
static void print_sum(const struct listing *listing)
{
    const struct changes *changes = &listing->changes;

    (void)printf(
        "These are the largest of %" PRIu64 " commits, which deleted %" PRIu64
        " and updated %" PRIu64 " rows in total\n",
        changes->seen_count, changes->deleted, changes->updated);
    if (changes->deleted != 0) {
        (void)printf("The first commit that deleted rows:\n");
        print_change(listing, &changes->first_delete);
    }
    if (changes->updated != 0) {
        (void)printf("The first commit that updated rows:\n");
        print_change(listing, &changes->first_update);
    }
}

static void print_changes(const struct listing *listing)
{
    const struct changes *changes = &listing->changes;
    char time[WHEN_SIZE];

    if (changes->count != 0) {
        (void)printf(CHANGE_ROW, "Time", "Deleted", "Updated", "--to");
    }
    for (uint32_t i = 0; i < changes->count; i++) {
        print_change(listing, &changes->largest[i]);
    }
    if (changes->seen_count > changes->count) {
        print_sum(listing);
    }
    if (listing->search.transactions->has_skipped_others) {
        (void)printf("Warning: too many transactions were open at once, so the list may omit other "
                     "tables that a commit changed\n");
    }
    if (listing->search.replaced_wall_us > listing->recovery->target.wall_us) {
        (void)printf(
            "Warning: the table or a partition was created, truncated or rewritten at %s. WAL "
            "identifies tables only by their files, so earlier deletes and updates may be missing "
            "from the list. If the mistake is older, specify a time with --to\n",
            recovery_print_time(listing->recovery, listing->search.replaced_wall_us, time));
    }
}

static void print_legend(const struct listing *listing)
{
    if (listing->row_count != 0) {
        (void)printf(
            "Each table, partition and index has a file; \"all\" means DROP DATABASE. A rewrite, "
            "such as by VACUUM FULL, REINDEX or ALTER TABLE, looks like a DROP or TRUNCATE\n");
    }
    if (listing->has_locks) {
        (void)printf(
            "A commit with 0 files locked the table exclusively, as DROP COLUMN and DETACH "
            "PARTITION do. " DETACHED "\n");
    }
    if (listing->has_table_names) {
        (void)printf("The tables that a commit locked are listed below it, by their current names. "
                     "\"gone\" means dropped, then or later\n");
    }
    (void)printf(
        "To get a copy from just before a commit, pass the value in its last column to `" CTL_NAME
        " restore --to LSN --database NAME --into DIR`%s\n",
        listing->recovery->plan.is_named ? ", with the same --timeline" : "");
}

static void print_end(const struct listing *listing)
{
    const struct recovery *recovery = listing->recovery;
    char time[WHEN_SIZE];

    print_changes(listing);
    if (listing->search.last_wall_us != 0) {
        (void)printf(
            "The archive has commits up to %s\n",
            recovery_print_time(recovery, listing->search.last_wall_us, time));
    }
    if (listing->row_count != 0 || listing->changes.count != 0) {
        print_legend(listing);
    } else if (listing->restore->table != NULL) {
        (void)printf(
            "No DELETE, UPDATE, TRUNCATE or exclusive lock of that table was found since that "
            "time. " DETACHED "\n");
    } else {
        (void)printf("No DROP or TRUNCATE was found since that time. DELETE and UPDATE are not "
                     "listed; --list-changes TABLE finds those\n");
    }
}

/* --- The search --- */

static void read_page(void *owner, struct records_page page)
{
    drops_read_page(owner, page);
}

static void ignore_drop(void *owner, const struct drop *drop)
{
    (void)owner;
    (void)drop;
}

/* The backup may be days older than the time. A bisection finds a late segment whose commits are
 * all too early. One that has no commit or cannot be read proves nothing, so the search reads it.
 */
static enum status find_begin(struct listing *listing, uint64_t *lsn, struct err *err)
{
    const uint64_t segment_bytes = listing->prefetch.shape.segment_bytes;
    uint64_t end_lsn = listing->span->end_lsn;

    *lsn = listing->span->begin_lsn;
    listing->prefetch.last_lsn = 0;
    while (end_lsn - *lsn > FEW_SEGMENTS * segment_bytes) {
        const uint64_t middle_lsn = *lsn + (end_lsn - *lsn) / segment_bytes / 2 * segment_bytes;
        struct drops_search probe = {.take = ignore_drop};
        const enum status status =
            pages_read(&listing->prefetch, middle_lsn, read_page, &probe, err);

        if (status != STATUS_OK && status != STATUS_NOT_FOUND && status != STATUS_CORRUPT) {
            return status;
        }
        if (probe.last_wall_us != 0 && probe.last_wall_us < listing->recovery->target.wall_us) {
            *lsn = middle_lsn;
        } else {
            end_lsn = middle_lsn;
        }
    }
    return STATUS_OK;
}

static void tell_hole(struct listing *listing, uint64_t lsn)
{
    char name[WAL_SEGMENT_NAME_SIZE];

    prefetch_name(&listing->prefetch, lsn, name);
    (void)printf(
        "Warning: segment %s is missing or damaged. You cannot restore to a time between that "
        "segment and the next backup\n",
        name);
    listing->has_holes = true;
}

static enum status read_span(struct listing *listing, struct err *err)
{
    const uint64_t segment_bytes = listing->prefetch.shape.segment_bytes;
    const uint64_t end_lsn = listing->span->end_lsn;
    uint64_t begin_lsn;

    if (find_begin(listing, &begin_lsn, err) != STATUS_OK) {
        return err->status;
    }
    listing->prefetch.last_lsn = end_lsn - 1;
    for (uint64_t lsn = begin_lsn; lsn < end_lsn; lsn += segment_bytes) {
        const enum status status =
            pages_read(&listing->prefetch, lsn, read_page, &listing->search, err);

        if (status == STATUS_NOT_FOUND || status == STATUS_CORRUPT) {
            tell_hole(listing, lsn);
        } else if (status != STATUS_OK) {
            return status;
        }
        if (ferror(stdout)) {
            return ERR(err, IO, "the list is incomplete, because the output was closed or is full");
        }
        if (await_is_late(&listing->progress)) {
            (void)fprintf(
                stderr, "Read %" PRIu64 " of %" PRIu64 " segments\n",
                (lsn - begin_lsn) / segment_bytes + 1, (end_lsn - begin_lsn) / segment_bytes);
        }
    }
    drops_finish(&listing->search);
    if (listing->span->has_gap) {
        tell_hole(listing, end_lsn);
    }
    return STATUS_OK;
}

static enum status read_spans(struct listing *listing, struct err *err)
{
    static struct transactions transactions;
    enum status status = pages_begin(&listing->prefetch, listing->recovery, err);

    if (status != STATUS_OK) {
        return status;
    }
    listing->progress = await_begin(NULL, AWAIT_FOR_EVER, 0);
    listing->search.major = listing->recovery->plan.major;
    listing->search.take = print_drop;
    listing->search.take_rows = keep_change;
    listing->search.owner = listing;
    listing->search.transactions = &transactions;
    transactions.major = listing->search.major;
    transactions.table = listing->restore->table != NULL ? &listing->table : NULL;
    for (uint32_t i = 0; i < listing->survey.count && status == STATUS_OK; i++) {
        listing->span = &listing->survey.spans[i];
        status = read_span(listing, err);
    }
    prefetch_end(&listing->prefetch);
    if (status != STATUS_OK) {
        return status;
    }
    print_end(listing);
    if (listing->has_holes) {
        return ERR(
            err, NOT_FOUND,
            "commits may be missing from the list, because the archive has a gap; `" CTL_NAME
            " backup verify` reports all damage");
    }
    if (transactions.has_lost && transactions.table != NULL) {
        return ERR(
            err, FULL,
            "commits may be missing from the list, because not all open transactions could be "
            "tracked; try a later --since");
    }
    if (listing->wal_waits) {
        return ERR(
            err, NOT_FOUND,
            "the newest commits are missing from the list, because their WAL is not archived yet; "
            "`" CTL_NAME " list` shows why");
    }
    return STATUS_OK;
}

/* pgBackRest hands out WAL only for a data directory, so this takes one without its databases. */
static enum status read_without_node(
    struct restore *restore, struct listing *listing, struct err *err)
{
    struct recovery *recovery = &restore->recovery;
    enum status status;
    struct err why;

    if (!this_node_find_programs(
            &restore->node.file.conf.postgresql, recovery->plan.major, restore->programs)) {
        return ERR(
            err, NOT_FOUND, "the PostgreSQL %" PRIu32 " binaries are missing",
            recovery->plan.major);
    }
    if (pages_make_scratch(recovery->dir, err) != STATUS_OK) {
        return err->status;
    }
    recovery->programs = restore->programs;
    recovery->plan.part = RECOVERY_NONE;
    status = fetch_backup(recovery, err);
    if (status == STATUS_OK) {
        status = read_spans(listing, err);
    }
    if (file_remove_tree(recovery->dir, &why) != STATUS_OK) {
        (void)ctl_fail(&why);
    }
    return status;
}

static enum status search_archive(struct restore *restore, struct listing *listing, struct err *err)
{
    enum status status;

    /* WAL that still waits on the primary is no damage. */
    if (!serving_archive(restore) && restore->recovery.plan.written_lsn != 0) {
        restore->recovery.plan.written_lsn = 0;
        listing->wal_waits = true;
    }
    if (recovery_survey(&restore->recovery, &listing->survey, err) != STATUS_OK) {
        return err->status;
    }
    serving_each_database(restore, add_name, listing);
    listing->served_count = listing->name_count;
    if (!text_equal(listing->survey.last_label, restore->recovery.plan.label)) {
        add_names_of_backup(listing, listing->survey.last_label);
    }
    add_names_of_backup(listing, restore->recovery.plan.label);
    if (restore->recovery.live != NULL) {
        status = read_spans(listing, err);
    } else {
        status = read_without_node(restore, listing, err);
    }
    for (size_t i = 0; i < listing->name_count; i++) {
        table_names_free(&listing->names[i].tables);
    }
    free(listing->names);
    free(listing->survey.spans);
    return status;
}

static enum status search(struct restore *restore, struct err *err)
{
    struct listing listing = {.restore = restore, .recovery = &restore->recovery};
    enum status status = STATUS_OK;

    (void)signal(SIGPIPE, SIG_IGN); /* The spool must also go after `| head`. */
    if (restore->table != NULL) {
        status = table_names_find_table(
            restore, restore->table_database, restore->table, &listing.table, err);
    }
    status = status != STATUS_OK ? status : search_archive(restore, &listing, err);
    table_names_free_table(&listing.table);
    return status;
}

/* Without a primary the archive tells the timeline, and serving_archive() names the cause. */
static enum status find_timeline(struct restore *restore, struct err *err)
{
    if (serving_ask_timeline(restore, &restore->recovery.plan.timeline, err) != STATUS_OK) {
        restore->recovery.plan.timeline = 0;
    }
    return STATUS_OK;
}

int list_drops(struct restore *restore)
{
    if (serving_as_owner(restore, find_timeline) != CTL_OK) {
        return CTL_FAILED;
    }
    serving_await_backlog(restore);
    return serving_as_owner(restore, search);
}
