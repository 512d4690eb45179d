#include "cli/check/check_database.h"

#include "pgctl/version.h"

/* PostgreSQL takes no writes any more at about 2100 million transactions or multixacts. Autovacuum
 * begins at 200 or 400 million, so at half of the way something keeps it from its work. */
#define OLD_TRANSACTIONS "1000000000"

#define MUCH_WAL_BYTES "10737418240"

/* How much WAL is kept for a slot. */
#define KEPT "pg_catalog.pg_wal_lsn_diff(pg_catalog.pg_current_wal_lsn(), s.restart_lsn)"

static const struct {
    const char *kind;
    enum check_state state;
    const char *what; /* The name follows, and then the text. */
    const char *text;
    const char *help;
    const char *query;
} findings[] = {
    {"checksum",  CHECK_WRONG,   "database", "has damaged pages",
     "see PostgreSQL's log for them, run `pgbatonctl switchover`, and then `pgbatonctl reinit` for "
     "this node; look at its disk",                                                                                                                                                             "SELECT 'checksum', d.datname::text FROM pg_catalog.pg_stat_database d"
     " WHERE d.checksum_failures > 0 AND d.datname IS NOT NULL"                         },
    {"age",       CHECK_WRONG,   "database",
     "has very old rows that are not frozen, so PostgreSQL refuses writes to avoid wraparound, or "
     "will do so",                                                                                         "end old transactions, prepared ones and unused slots, and run VACUUM there",
     "SELECT 'age', d.datname::text FROM pg_catalog.pg_database d"
     " WHERE greatest(pg_catalog.age(d.datfrozenxid), pg_catalog.mxid_age(d.datminmxid)) "
     "> " OLD_TRANSACTIONS                                                                                                 },
    {"slot",      CHECK_WARNING, "slot",     "has no reader, and more than 10 GiB of WAL are kept for it",
     "start its reader, or run SELECT pg_drop_replication_slot()",                                                                                                                              "SELECT 'slot', s.slot_name::text FROM pg_catalog.pg_replication_slots s"
     " WHERE NOT s.active AND " KEPT " > " MUCH_WAL_BYTES},
    {"collation", CHECK_WRONG,   "database",
     "was made with another version of the C library or of ICU, so its indexes on text may miss "
     "rows",                                                                                               "run REINDEX DATABASE there, and then ALTER DATABASE ... REFRESH COLLATION VERSION",
     "SELECT 'collation', d.datname::text FROM pg_catalog.pg_database d"
     " WHERE d.datcollversion <> pg_catalog.pg_database_collation_actual_version(d.oid)"                                   },
};

void check_database_query(uint32_t server_major, struct text *out)
{
    for (size_t i = 0; i < ARRAY_SIZE(findings); i++) {
        if (!text_equal(findings[i].kind, "collation") || pg_has_collation_version(server_major)) {
            text_addf(out, "%s%s", i == 0 ? "" : " UNION ALL ", findings[i].query);
        }
    }
}

void check_database(struct check *check, const char *member, const char *kind, const char *name)
{
    for (size_t i = 0; i < ARRAY_SIZE(findings); i++) {
        if (text_equal(findings[i].kind, kind)) {
            check_add(
                check, findings[i].state, "database", member, "%s \"%s\" %s", findings[i].what,
                name, findings[i].text);
            check_help(check, "%s", findings[i].help);
        }
    }
}
