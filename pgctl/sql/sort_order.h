/*
 * pgctl/sql/sort_order.h - the record of how text was sorted when indexes were built, its queries,
 * and the verdict on a node's own order. Pure.
 *
 * An order is a hash of a fixed list of probe strings, as PostgreSQL sorts them with one collation.
 * So the C library and ICU are treated alike, and two versions that sort alike have the same order.
 *
 * The record of a database is the setting pgbaton.sort_order_OID of template0. That is a row of a
 * shared catalog, so it travels with the WAL into every replica, backup and standby cluster. No
 * session gets the setting, and no dump contains it, which is right because a restored dump has new
 * indexes.
 */
#ifndef PGBATON_PGCTL_SQL_SORT_ORDER_H
#define PGBATON_PGCTL_SQL_SORT_ORDER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/text.h"

#define SORT_COLLATIONS_MAX    64  /* Of one database. Those with higher OIDs are not compared. */
#define SORT_DEFAULT_COLLATION 100 /* The OID that stands for the database's own collation. */
#define SORT_QUERY_SIZE        4096
#define SORT_RECORD_SIZE       (SORT_COLLATIONS_MAX * 45 + 1)

/* One collation of a database, as this node finds it. */
struct sort_probe {
    uint32_t collation; /* Its OID. */
    uint32_t version;   /* A hash of the version in the catalog, which REFRESH changes; 0: none. */
    bool is_current;    /* The catalog names no other version than this node has. */
    bool is_used;       /* An index or the key of a range partition depends on it. */
    uint32_t order;     /* 0: not known. */
    /* The order if equal strings stay as the sort leaves them; 0: the collation is deterministic.
     * 0.8.0 has recorded this one if its PostgreSQL ignored the second key of an aggregate. */
    uint32_t loose_order;
};

/* What the record says about one collation. */
struct sort_entry {
    uint32_t collation;
    uint32_t version; /* As in struct sort_probe, when the entry was made. */
    uint32_t built;   /* The order of the primary at that time. */
    uint32_t written; /* The order of the latest primary, if any has differed since; else 0. */
    bool has_ties;    /* The collation is nondeterministic. */
};

enum sort_verdict {
    SORT_SAME,
    SORT_UNKNOWN,
    SORT_MIXED, /* This node has the recorded order, but a primary with another one has served. */
    SORT_OUTDATED, /* It has the order of the latest primary, and the record has an older one. */
    SORT_DIFFERS,  /* It has another order than the latest primary. */
};

/* Finds the entry of a collation in a record. Words that it cannot read count as absent. */
bool sort_record_find(const char *record, uint32_t collation, struct sort_entry *entry);
void sort_record_add(const struct sort_entry *entry, struct text *record);

/* `stored` is NULL if the record has none. The verdict does not depend on `is_used`. */
enum sort_verdict sort_judge(const struct sort_entry *stored, const struct sort_probe *probe);

/* The entry that a primary with this probe stores. `probe->order` must be known. */
struct sort_entry sort_renew(const struct sort_entry *stored, const struct sort_probe *probe);

/*
 * Works in any database. It returns a row for each database that can be visited: its OID, its name,
 * whether it has a record, and a number that changes with the record and the collation version. The
 * record of a dropped database gets a row without a name. The rows are ordered by OID.
 */
void sort_query_databases(uint32_t server_major, struct text *out);

/* Returns a row for each collation of this database whose order depends on a library: the first
 * four fields of struct sort_probe, its quoted name, and the database's record or NULL. */
void sort_query_collations(uint32_t server_major, struct text *out);

/* Returns the last two fields of struct sort_probe for the collation with this quoted name. */
void sort_query_order(uint32_t oid, const char *collation, struct text *out);

/* Adds the statement that stores a record, or removes it if `record` is empty. */
void sort_statement_store(uint32_t database, const char *record, struct text *out);

#endif
