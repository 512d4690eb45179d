#include "cli/check/check_database.h"

#include "pgctl/version.h"

/* PostgreSQL takes no writes any more at about 2100 million transactions or multixacts. Autovacuum
 * begins at 200 or 400 million, so at half of the way something keeps it from its work. */
#define OLD_TRANSACTIONS "1000000000"

static const struct {
    const char *kind;
    enum check_state state;
    const char *what; /* The name follows, and then the text. */
    const char *text;
    const char *help;
    const char *query;
} findings[] = {
  /* clang-format off */
    {"checksum", CHECK_WRONG, "database", "has damaged pages",
     "see PostgreSQL's log for them, run `pgbatonctl switchover`, and then `pgbatonctl reinit` for "
     "this node; look at its disk",
     "SELECT 'checksum', d.datname::text FROM pg_catalog.pg_stat_database d"
     " WHERE d.checksum_failures > 0 AND d.datname IS NOT NULL"},
    {"age", CHECK_WRONG, "database",
     "has very old rows that are not frozen, so PostgreSQL refuses writes to avoid wraparound, or "
     "will do so",
     "end old transactions, prepared ones and unused slots, and run VACUUM there",
     "SELECT 'age', d.datname::text FROM pg_catalog.pg_database d"
     " WHERE greatest(pg_catalog.age(d.datfrozenxid), pg_catalog.mxid_age(d.datminmxid)) "
     "> " OLD_TRANSACTIONS},
    {"collation", CHECK_WRONG, "database",
     "was made with another version of the C library or of ICU, so its indexes on text may miss "
     "rows",
     "run REINDEX DATABASE there, and then ALTER DATABASE ... REFRESH COLLATION VERSION",
     "SELECT 'collation', d.datname::text FROM pg_catalog.pg_database d"
     " WHERE d.datcollversion <> pg_catalog.pg_database_collation_actual_version(d.oid)"},
    /* People may want the following ones. So the daemon raises no alarm for them. */
    {"closed", CHECK_WARNING, "database", "takes no connections of clients",
     "if that is not meant, run ALTER DATABASE ... ALLOW_CONNECTIONS true CONNECTION LIMIT -1",
     "SELECT 'closed', d.datname::text FROM pg_catalog.pg_database d"
     " WHERE NOT d.datistemplate AND (NOT d.datallowconn OR d.datconnlimit = 0)"},
    {"read only", CHECK_WARNING, "database",
     "has default_transaction_read_only, so its clients cannot write",
     "if that is not meant, run ALTER DATABASE ... RESET default_transaction_read_only",
     "SELECT 'read only', d.datname::text FROM pg_catalog.pg_database d"
     " JOIN pg_catalog.pg_db_role_setting s ON s.setdatabase = d.oid AND s.setrole = 0"
     " WHERE EXISTS (SELECT FROM pg_catalog.unnest(s.setconfig) AS c"
     " WHERE c ~* '^default_transaction_read_only=(on|t|y|1)')"},
    {"expired", CHECK_WARNING, "the password of the role",
     "has expired, so its clients cannot log in",
     "run ALTER ROLE ... VALID UNTIL with a later time; if nobody needs it, give it NOLOGIN",
     "SELECT 'expired', r.rolname::text FROM pg_catalog.pg_authid r"
     " WHERE r.rolcanlogin AND r.rolpassword IS NOT NULL AND r.rolvaliduntil < pg_catalog.now()"},
    {"prepared", CHECK_WARNING, "the prepared transaction",
     "has been open for more than five minutes; it keeps its locks, and holds back VACUUM",
     "end it with COMMIT PREPARED or ROLLBACK PREPARED",
     "SELECT 'prepared', p.gid FROM pg_catalog.pg_prepared_xacts p"
     " WHERE p.prepared < pg_catalog.now() - interval '5 min'"},
    {"idle", CHECK_WARNING, "the session with pid",
     "has been idle in a transaction for more than five minutes; it keeps its locks, and holds "
     "back VACUUM",
     "see pg_stat_activity, and end it with pg_terminate_backend() if it is forgotten",
     "(SELECT 'idle', a.pid::text FROM pg_catalog.pg_stat_activity a"
     " WHERE a.state = 'idle in transaction'"
     " AND a.state_change < pg_catalog.now() - interval '5 min' ORDER BY a.xact_start LIMIT 3)"},
  /* clang-format on */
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
