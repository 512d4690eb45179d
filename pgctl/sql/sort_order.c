#include "pgctl/sql/sort_order.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "pgctl/version.h"

/* --- The record: words of the form COLLATION:VERSION:BUILT:WRITTEN. --- */

/* It begins the word of a nondeterministic collation, so that 0.8.0 skips that word. Whichever of
 * the two orders it had, a node of 0.8.0 with another minor version would differ from it. */
#define TIES_MARK "n"

static bool read_entry(const char *word, struct sort_entry *entry)
{
    uint32_t *const fields[] = {&entry->collation, &entry->version, &entry->built, &entry->written};
    const char *at = word;

    entry->has_ties = text_starts_with(word, TIES_MARK);
    at += entry->has_ties ? strlen(TIES_MARK) : 0;
    for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
        const size_t digits = strspn(at, "0123456789");
        const uint64_t value = strtoull(at, NULL, 10);

        if (digits == 0 || value > UINT32_MAX ||
            (i + 1 < ARRAY_SIZE(fields) && at[digits] != ':')) {
            return false;
        }
        *fields[i] = (uint32_t)value;
        at += digits + 1;
    }
    return entry->built != 0;
}

bool sort_record_find(const char *record, uint32_t collation, struct sort_entry *entry)
{
    for (const char *at = record; *at != '\0'; at += strspn(at, " ")) {
        if (read_entry(at, entry) && entry->collation == collation) {
            return true;
        }
        at += strcspn(at, " ");
    }
    return false;
}

void sort_record_add(const struct sort_entry *entry, struct text *record)
{
    text_addf(
        record, "%s%s%" PRIu32 ":%" PRIu32 ":%" PRIu32 ":%" PRIu32, record->length == 0 ? "" : " ",
        entry->has_ties ? TIES_MARK : "", entry->collation, entry->version, entry->built,
        entry->written);
}

/* --- Verdicts. --- */

static uint32_t latest_order(const struct sort_entry *entry)
{
    return entry->written != 0 ? entry->written : entry->built;
}

/* Both orders of this node count as one, so a change from one to the other was no difference. */
static struct sort_entry unify(const struct sort_entry *entry, const struct sort_probe *probe)
{
    struct sort_entry same = *entry;

    if (probe->loose_order != 0) {
        same.built = entry->built == probe->loose_order ? probe->order : entry->built;
        same.written = entry->written == probe->loose_order ? probe->order : entry->written;
    }
    if (same.written == same.built && entry->written != entry->built) {
        same.written = 0;
    }
    return same;
}

enum sort_verdict sort_judge(const struct sort_entry *stored, const struct sort_probe *probe)
{
    struct sort_entry entry;

    if (stored == NULL || probe->order == 0) {
        return SORT_UNKNOWN;
    }
    entry = unify(stored, probe);
    /* REFRESH has run, and the primary has not renewed the record yet. One that keeps no record
     * never does, and then only the version tells in which order it has rebuilt the indexes. */
    if (entry.version != probe->version) {
        return probe->order == latest_order(&entry) || (entry.written == 0 && probe->is_current)
                   ? SORT_SAME
                   : SORT_DIFFERS;
    }
    if (probe->order != latest_order(&entry)) {
        return SORT_DIFFERS;
    }
    if (probe->order != entry.built) {
        return SORT_OUTDATED;
    }
    return entry.written != 0 ? SORT_MIXED : SORT_SAME;
}

struct sort_entry sort_renew(const struct sort_entry *stored, const struct sort_probe *probe)
{
    struct sort_entry next = {
        probe->collation, probe->version, probe->order, 0, probe->loose_order != 0};
    struct sort_entry entry;

    ASSERT(probe->order != 0);
    if (stored == NULL || !probe->is_used) {
        return next;
    }
    entry = unify(stored, probe);
    if (entry.version == probe->version) {
        next.built = entry.built;
        next.written = entry.written != 0 || probe->order != entry.built ? probe->order : 0;
    } else if (!probe->is_current) { /* REFRESH has run on the primary before this one. */
        next.built = latest_order(&entry);
        next.written = probe->order != next.built ? probe->order : 0;
    }
    return next;
}

/* --- Queries. The search path of our sessions has only pg_catalog. --- */

#define SETTING "pgbaton.sort_order_"

#define RECORDS                                                                                 \
    "(SELECT substring(split_part(c, '=', 1), '[0-9]+') AS id, split_part(c, '=', 2) AS record" \
    " FROM pg_db_role_setting, unnest(setconfig) AS c WHERE setrole = 0"                        \
    " AND setdatabase = (SELECT oid FROM pg_database WHERE datname = 'template0')"              \
    " AND c ~ '^pgbaton[.]sort_order_[1-9][0-9]{0,9}=') AS records"

/* It is odd, so it is never 0. */
#define HASH(value) "(hashtext((" value ") COLLATE \"C\") & 2147483647)::int8 * 2 + 1"

void sort_query_databases(uint32_t server_major, struct text *out)
{
    text_addf(
        out,
        "SET LOCAL lock_timeout = '100ms';"
        " SELECT coalesce(oid::int8, id::int8), datname, record IS NOT NULL,"
        " " HASH("concat(%s, ' ', record)") " FROM pg_database FULL JOIN " RECORDS
                                            " ON id = oid::text WHERE datallowconn AND NOT "
                                            "datistemplate AND datconnlimit <> -2"
                                            " OR oid IS NULL AND id::int8 <= 4294967295 ORDER BY 1",
        pg_has_collation_version(server_major) ? "datcollversion" : "''");
}

/* The default collation is recorded before it has an index, because it usually gets one. C, POSIX,
 * C.UTF-8 and the builtin provider sort by code point, whatever the machine has. */
void sort_query_collations(uint32_t server_major, struct text *out)
{
    text_addf(
        out,
        "SET LOCAL lock_timeout = '100ms';"
        " WITH used (oid) AS (SELECT unnest(indcollation) FROM pg_index UNION"
        " SELECT unnest(partcollation) FROM pg_partitioned_table WHERE partstrat = 'r'),"
        " own (oid, locale, provider, version, actual) AS (SELECT 100::oid, datcollate::text, %s"
        " FROM pg_database WHERE datname = current_database() UNION ALL"
        " SELECT oid, collcollate::text, collprovider, collversion,"
        " pg_collation_actual_version(oid) FROM pg_collation WHERE oid <> 100"
        " AND oid = ANY (ARRAY(TABLE used)))"
        " SELECT oid, coalesce(" HASH(
            "version") ", 0), (version <> actual) IS NOT TRUE,"
                       " oid IN (TABLE used), format('%%s.%%I', collnamespace::regnamespace, "
                       "collname),"
                       " (SELECT record FROM " RECORDS " JOIN pg_database d ON id = d.oid::text"
                       " WHERE datname = current_database())"
                       " FROM own JOIN pg_collation USING (oid)"
                       " WHERE provider = 'i' OR provider = 'c' AND locale !~* '^(C|POSIX|C[.].*)$'"
                       " ORDER BY oid LIMIT %d",
        pg_has_collation_version(server_major)
            ? "datlocprovider, datcollversion, pg_database_collation_actual_version(oid)"
            : "'c'::\"char\", NULL::text, NULL::text",
        SORT_COLLATIONS_MAX);
}

/*
 * Records outlive releases, so these strings must never change. Other strings need another name for
 * the setting. They have only characters that Unicode has had for long, because each new library
 * gives a place to the newest ones, which would make every two versions differ.
 */
/* clang-format off */
static const char probes[] =
    /* Case, digits, blanks and punctuation, in each place of a word. */
    "SELECT replace(shape, '_', chr(code)) FROM generate_series(32, 126) AS code,"
    " unnest(ARRAY['_', '__', '_a', 'a_', 'a_b', 'A_B', '1_1']) AS shape"
    /* Pairs that some languages treat as one letter, such as "ch" and "aa". */
    " UNION ALL SELECT chr(one) || chr(two)"
    " FROM generate_series(97, 122) AS one, generate_series(97, 122) AS two"
    " UNION ALL SELECT replace(shape, '_', chr(code)) FROM ("
    " SELECT 160, 255, 1 WHERE getdatabaseencoding() <> 'SQL_ASCII'"
    " AND pg_encoding_max_length(pg_char_to_encoding(getdatabaseencoding())) = 1"
    " UNION ALL SELECT * FROM (VALUES"
    " (160, 383, 1), (536, 539, 1), (7840, 7929, 3), (768, 780, 1)," /* Latin, and its accents */
    " (913, 929, 1), (945, 969, 1), (1024, 1119, 1),"                /* Greek, Cyrillic */
    " (1488, 1514, 1), (1569, 1594, 1),"                             /* Hebrew, Arabic */
    " (2309, 2361, 2), (3585, 3630, 2),"                             /* Devanagari, Thai */
    " (12353, 12435, 3), (12449, 12534, 3), (65281, 65374, 3),"      /* Kana, full width */
    " (19968, 40869, 211), (44032, 55203, 223),"                     /* Han, Hangul */
    " (8208, 8230, 1), (8364, 8364, 1), (128513, 128527, 2)"         /* Punctuation, symbols */
    " ) AS unicode WHERE getdatabaseencoding() = 'UTF8') AS blocks (low, high, step),"
    " generate_series(low, high, step) AS code, unnest(ARRAY['_', 'a_b']) AS shape";
/* clang-format on */

#define ORDER_HASH HASH("string_agg(probe, ' ')")

/* From 16 on, some minor versions ignore the second key in string_agg(... ORDER BY a, b). */
void sort_query_order(uint32_t oid, const char *collation, struct text *out)
{
    text_addf(out, "WITH probes (probe) AS MATERIALIZED (%s)", probes);
    text_addf(
        out,
        " SELECT (SELECT " ORDER_HASH " FROM (SELECT probe FROM probes"
        " ORDER BY probe COLLATE %s, probe COLLATE \"C\") AS sorted),",
        collation);
    text_addf(
        out,
        " CASE WHEN (SELECT NOT collisdeterministic FROM pg_collation WHERE oid = '%" PRIu32 "')"
        " THEN (SELECT " ORDER_HASH
        " FROM (SELECT probe FROM probes ORDER BY probe COLLATE %s) AS sorted) ELSE 0 END",
        oid, collation);
}

void sort_statement_store(uint32_t database, const char *record, struct text *out)
{
    if (record[0] == '\0') {
        text_addf(out, "ALTER DATABASE template0 RESET " SETTING "%" PRIu32, database);
    } else {
        text_addf(
            out, "ALTER DATABASE template0 SET " SETTING "%" PRIu32 " = '%s'", database, record);
    }
}
