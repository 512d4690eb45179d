#include "cli/restore/table_names_sys.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/name.h"
#include "cli/output/visible.h"
#include "cli/restore/serving_primary_sys.h"
#include "pgctl/sql/sql_pq.h"

#define NAMES_SHOWN 8
#define SQL_SIZE    4096
#define NAMES_SIZE  300

#define VISIBLE_NAME_SIZE 640 /* Two names, with an escape for each byte. */

#define RELATIONS " FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
#define FULL_NAME "format('%I.%I', nspname, relname)"
#define IS_TABLE  "relkind IN ('r', 'p', 'm')"

static uint32_t number_at(const struct query *query, uint32_t row, uint32_t column)
{
    return (uint32_t)strtoul(query_value(query, row, column), NULL, 10);
}

static bool is_true(const struct query *query, uint32_t row, uint32_t column)
{
    return text_equal(query_value(query, row, column), "t");
}

/* --- From a number to its name --- */

enum status table_names_ask(
    const struct restore *restore, const char *database, struct table_names *names, struct err *err)
{
    static const char sql[] = "SELECT c.oid, " IS_TABLE " AND relpersistence <> 't', " FULL_NAME
                              ", relfilenode" RELATIONS " ORDER BY 1";
    struct query *query;
    const enum status status = serving_ask_catalog(restore, database, sql, &query, err);

    *names = (struct table_names){.count = status == STATUS_OK ? query_row_count(query) : 0};
    names->items = calloc(names->count + 1, sizeof *names->items);
    ASSERT(names->items != NULL);
    for (uint32_t row = 0; row < names->count; row++) {
        char bytes[VISIBLE_NAME_SIZE];
        struct text text;
        char *name;

        text_init(&text, bytes, sizeof bytes);
        visible_add(&text, query_value(query, row, 2));
        name = strdup(bytes);
        ASSERT(name != NULL);
        names->items[row] = (struct table_name){
            number_at(query, row, 0), number_at(query, row, 3), is_true(query, row, 1), name};
    }
    query_close(query);
    return status;
}

void table_names_free(struct table_names *names)
{
    for (size_t i = 0; i < names->count; i++) {
        free(names->items[i].name);
    }
    free(names->items);
}

static int compare_numbers(const void *a, const void *b)
{
    const uint32_t first = *(const uint32_t *)a;
    const uint32_t second = *(const uint32_t *)b;

    return (first > second) - (first < second);
}

/* Fills `numbers` in ascending order, and returns how many there are. */
static size_t collect(
    const struct transactions *all, const struct transaction *ended, enum transactions_use use,
    uint32_t numbers[TRANSACTIONS_RELATIONS_MAX])
{
    size_t count = 0;

    for (const struct transactions_relation *each =
             transactions_relation(all, ended->first_relation);
         each != NULL; each = transactions_relation(all, each->next)) {
        if (each->use == use) {
            numbers[count++] = each->number;
        }
    }
    qsort(numbers, count, sizeof *numbers, compare_numbers);
    return count;
}

/* Some of the relations that a transaction has locked. */
struct group {
    size_t count;
    const char *shown[NAMES_SHOWN];
};

static void add_to(struct group *group, const char *name)
{
    if (group->count < NAMES_SHOWN) {
        group->shown[group->count] = name;
    }
    group->count++;
}

static void print_group(const char *label, const struct group *group)
{
    for (size_t i = 0; i < group->count && i < NAMES_SHOWN; i++) {
        (void)printf("%s%s", i == 0 ? label : ", ", group->shown[i]);
    }
    if (group->count > NAMES_SHOWN) {
        (void)printf(" and %zu more", group->count - NAMES_SHOWN);
    }
}

struct locked {
    struct group tables;
    struct group others;
    size_t gone_count;
    uint32_t first_gone;
};

/* The first file of a relation has the number of its OID. So the transaction has made those
 * relations itself whose OIDs are among its new files, as a rewrite does for a moment. */
static struct locked sort_locks(
    const struct table_names *names, const struct transactions *all,
    const struct transaction *ended)
{
    static uint32_t oids[TRANSACTIONS_RELATIONS_MAX];
    static uint32_t files[TRANSACTIONS_RELATIONS_MAX];
    const size_t oid_count = collect(all, ended, TRANSACTIONS_LOCKED, oids);
    const size_t file_count = collect(all, ended, TRANSACTIONS_NEW_FILE, files);
    struct locked locked = {.gone_count = 0};

    for (size_t i = 0; i < oid_count; i++) {
        const struct table_name *known =
            bsearch(&oids[i], names->items, names->count, sizeof *known, compare_numbers);

        if (i > 0 && oids[i] == oids[i - 1]) {
            continue;
        }
        if (known != NULL) {
            add_to(known->is_table ? &locked.tables : &locked.others, known->name);
        } else if (bsearch(&oids[i], files, file_count, sizeof *files, compare_numbers) == NULL) {
            locked.first_gone = locked.gone_count++ == 0 ? oids[i] : locked.first_gone;
        }
    }
    return locked;
}

void table_names_print(
    const struct table_names *names, const struct transactions *all,
    const struct transaction *ended)
{
    const struct locked locked = sort_locks(names, all, ended);

    if (locked.tables.count + locked.others.count + locked.gone_count == 0) {
        return;
    }
    if (locked.tables.count != 0) {
        print_group("    tables: ", &locked.tables);
    } else {
        print_group("    indexes or sequences: ", &locked.others);
    }
    if (locked.gone_count != 0) {
        (void)printf(
            "%sgone: OID %" PRIu32, locked.tables.count + locked.others.count == 0 ? "    " : "; ",
            locked.first_gone);
    }
    if (locked.gone_count > 1) {
        (void)printf(" and %zu more", locked.gone_count - 1);
    }
    (void)printf("%s\n", ended->lacks_relations ? "; it locked more than can be listed" : "");
}

static const struct table_name *find_by_file(const struct table_names *names, uint32_t file)
{
    for (size_t i = 0; i < names->count; i++) {
        if (names->items[i].file == file) {
            return &names->items[i];
        }
    }
    return NULL;
}

static void print_other(const struct table_name *known, const struct change_other *other)
{
    if (known != NULL) {
        (void)printf("%s (", known->name);
    } else {
        (void)printf(
            "a table that was dropped or rewritten since (file %" PRIu32 ", ", other->file);
    }
    if (other->deleted != 0) {
        (void)printf("%" PRIu64 " deleted%s", other->deleted, other->updated != 0 ? ", " : "");
    }
    if (other->updated != 0) {
        (void)printf("%" PRIu64 " updated", other->updated);
    }
    (void)printf(")");
}

/* TOAST tables and catalogs are no news. */
void table_names_print_others(const struct table_names *names, const struct change *change)
{
    bool has_begun = false;

    for (uint32_t i = 0; i < change->other_count; i++) {
        const struct table_name *known = find_by_file(names, change->others[i].file);

        if (known == NULL || (known->is_table && known->oid >= FIRST_USER_OID)) {
            (void)printf(has_begun ? ", " : "    also: ");
            print_other(known, &change->others[i]);
            has_begun = true;
        }
    }
    if (change->lacks_others) {
        (void)printf("%smore tables than can be listed", has_begun ? ", and " : "    also: ");
    }
    if (has_begun || change->lacks_others) {
        (void)printf("\n");
    }
}

/* --- From a name to its numbers --- */

enum candidate_column {
    OID,
    NAME,
    SHORT_NAME,
    MATCHES,
    IS_UNLOGGED
};

/* Adds as many whole names as fit. */
static void add_name(struct text *names, const char *name)
{
    if (names->length + strlen(name) + sizeof ", , ..." <= names->size) {
        text_addf(names, "%s%s", names->length == 0 ? "" : ", ", name);
    } else if (!text_ends_with(names->data, "...")) {
        text_add(names, ", ...");
    }
    text_flatten(names->data);
}

static enum status refuse_unknown(
    const struct query *query, const char *database, const char *typed, struct err *err)
{
    const char *dot = strrchr(typed, '.');
    char bytes[NAMES_SIZE];
    struct text near;

    text_init(&near, bytes, sizeof bytes);
    for (uint32_t row = 0; row < query_row_count(query); row++) {
        if (text_is_near(dot != NULL ? dot + 1 : typed, query_value(query, row, SHORT_NAME))) {
            add_name(&near, query_value(query, row, NAME));
        }
    }
    return ERR(
        err, NOT_FOUND,
        "--list-changes: the database \"%s\" has no table \"%s\". %s%s. For a table that was "
        "dropped, use --list-drops",
        database, typed, near.length != 0 ? "Similar names are: " : "Specify its current name",
        bytes);
}

static enum status choose(
    const struct query *query, const char *database, const char *typed, uint32_t *oid,
    struct err *err)
{
    char bytes[NAMES_SIZE];
    struct text names;
    uint32_t count = 0;
    uint32_t found = 0;

    text_init(&names, bytes, sizeof bytes);
    for (uint32_t row = 0; row < query_row_count(query); row++) {
        if (is_true(query, row, MATCHES)) {
            add_name(&names, query_value(query, row, NAME));
            found = row;
            count++;
        }
    }
    if (count == 0) {
        return refuse_unknown(query, database, typed, err);
    }
    if (count > 1) {
        return ERR(
            err, INVALID, "--list-changes: several schemas have a table \"%s\"; specify one of: %s",
            typed, bytes);
    }
    if (is_true(query, found, IS_UNLOGGED)) {
        return ERR(
            err, INVALID,
            "--list-changes: table %s is unlogged, so its rows are in neither the WAL nor the "
            "backups",
            bytes);
    }
    *oid = number_at(query, found, OID);
    return STATUS_OK;
}

static enum status find_oid(
    struct query *query, const char *database, const char *typed, uint32_t *oid, struct err *err)
{
    char bytes[SQL_SIZE];
    struct text sql;

    text_init(&sql, bytes, sizeof bytes);
    text_add(
        &sql, "SELECT c.oid, " FULL_NAME ", relname,"
              " typed::name[] IN (ARRAY[relname], ARRAY[nspname, relname]),"
              " relpersistence = 'u' AND relkind <> 'p'" RELATIONS ", parse_ident(");
    sql_add_literal(&sql, typed);
    text_add(
        &sql, ") AS typed WHERE " IS_TABLE " AND relpersistence <> 't' AND c.oid >= 16384"
              " ORDER BY 2");
    if (text_overflowed(&sql)) {
        return ERR(err, INVALID, "--list-changes: the table name is too long");
    }
    if (query_run(query, bytes, err) != STATUS_OK) {
        err_add_context(err, "--list-changes: could not look up \"%s\" as an SQL name", typed);
        return err->status;
    }
    return choose(query, database, typed, oid, err);
}

#define PARTS                                                     \
    "WITH RECURSIVE parts(oid) AS (SELECT %" PRIu32 "::oid UNION" \
    " SELECT inhrelid FROM pg_inherits JOIN parts ON inhparent = parts.oid) "

static enum status find_parts(
    struct query *query, uint32_t oid, struct table *table, struct err *err)
{
    char sql[SQL_SIZE];

    sql_print(
        sql, sizeof sql,
        PARTS "SELECT parts.oid, d.oid FROM parts, pg_database d"
              " WHERE datname = current_database() ORDER BY 1",
        oid);
    if (query_run(query, sql, err) != STATUS_OK) {
        return err->status;
    }
    table->oid_count = query_row_count(query);
    table->oids = calloc(table->oid_count + 1, sizeof *table->oids);
    ASSERT(table->oids != NULL);
    for (uint32_t row = 0; row < table->oid_count; row++) {
        table->oids[row] = number_at(query, row, 0);
        table->database = number_at(query, row, 1);
    }
    return STATUS_OK;
}

/* The catalog knows the present file, and the first one, which had the number of the OID. The
 * tablespace counts only where it must, because ALTER DATABASE moves files with their numbers. */
static enum status find_files(
    struct query *query, uint32_t oid, struct table *table, struct err *err)
{
    char sql[SQL_SIZE];

    sql_print(
        sql, sizeof sql,
        PARTS "SELECT relfilenode, CASE WHEN relfilenode IN"
              " (SELECT relfilenode FROM pg_class GROUP BY 1 HAVING count(*) > 1)"
              " THEN coalesce(nullif(reltablespace, 0), dattablespace) ELSE 0 END,"
              " relfilenode <> c.oid OR c.oid = %" PRIu32
              " FROM parts JOIN pg_class c USING (oid), pg_database"
              " WHERE relfilenode <> 0 AND datname = current_database()"
              " UNION ALL SELECT oid, 0, oid = %" PRIu32
              " FROM (TABLE parts EXCEPT SELECT relfilenode FROM pg_class) AS first ORDER BY 1",
        oid, oid, oid);
    if (query_run(query, sql, err) != STATUS_OK) {
        return err->status;
    }
    table->file_count = query_row_count(query);
    table->files = calloc(table->file_count + 1, sizeof *table->files);
    ASSERT(table->files != NULL);
    for (uint32_t row = 0; row < table->file_count; row++) {
        table->files[row] = (struct table_file){
            number_at(query, row, 0), number_at(query, row, 1), is_true(query, row, 2)};
    }
    return STATUS_OK;
}

enum status table_names_find_table(
    const struct restore *restore, const char *database, const char *typed, struct table *table,
    struct err *err)
{
    struct query *query;
    enum status status = serving_ask_catalog(restore, database, NULL, &query, err);
    uint32_t oid = 0;

    *table = (struct table){.database = 0};
    if (status != STATUS_OK) {
        err_add_context(
            err, "--list-changes must look up the table in database \"%s\" on the primary",
            database);
    }
    status = status != STATUS_OK ? status : find_oid(query, database, typed, &oid, err);
    status = status != STATUS_OK ? status : find_parts(query, oid, table, err);
    status = status != STATUS_OK ? status : find_files(query, oid, table, err);
    query_close(query);
    return status;
}

void table_names_free_table(struct table *table)
{
    free(table->oids);
    free(table->files);
}
