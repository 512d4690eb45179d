#include "findings/collect/databases.h"

#include <stdlib.h>

#include "pgctl/version.h"

/* PostgreSQL gives out no transaction ID from this age on. */
#define AT_STOP                                                                          \
    "pg_catalog.age(datfrozenxid) >= 2147483647 - CASE WHEN pg_catalog.current_setting(" \
    "'server_version_num')::pg_catalog.int4 < 140000 THEN 1000000 ELSE 3000000 END"

/* Each query gives the subjects of its finding. */
static const struct {
    enum finding_code code;
    const char *query;
} questions[] = {
  /* clang-format off */
    {FINDING_WRAPAROUND_STOP, "datname FROM pg_catalog.pg_database WHERE " AT_STOP},
    /* Autovacuum begins at 200 or 400 million, so at half of the way something holds it back. */
    {FINDING_WRAPAROUND_NEAR,
     "datname FROM pg_catalog.pg_database WHERE NOT " AT_STOP
     " AND greatest(pg_catalog.age(datfrozenxid), pg_catalog.mxid_age(datminmxid)) > 1000000000"},
    {FINDING_PAGES_DAMAGED,
     "datname FROM pg_catalog.pg_database"
     " WHERE pg_catalog.pg_stat_get_db_checksum_failures(oid) > 0"},
    {FINDING_COLLATION_CHANGED,
     "datname FROM pg_catalog.pg_database"
     " WHERE datcollversion <> pg_catalog.pg_database_collation_actual_version(oid)"},
    /* A gid may have users' data, and everybody may read a finding. */
    {FINDING_PREPARED_TRANSACTION_OLD,
     "transaction FROM pg_catalog.pg_prepared_xacts"
     " WHERE prepared < pg_catalog.now() - interval '5 min'"},
    {FINDING_TRANSACTION_IDLE,
     "pid FROM pg_catalog.pg_stat_get_activity(NULL) WHERE state = 'idle in transaction'"
     " AND state_change < pg_catalog.now() - interval '5 min'"},
    {FINDING_DATABASE_CLOSED,
     "datname FROM pg_catalog.pg_database"
     " WHERE NOT datistemplate AND (NOT datallowconn OR datconnlimit = 0)"},
    {FINDING_DATABASE_READ_ONLY,
     "datname FROM pg_catalog.pg_database d"
     " JOIN pg_catalog.pg_db_role_setting s ON s.setdatabase = d.oid AND s.setrole = 0"
     " WHERE EXISTS (SELECT FROM pg_catalog.unnest(s.setconfig) AS c"
     " WHERE c ~* '^default_transaction_read_only=(on|t|y|1)')"},
    {FINDING_PASSWORD_EXPIRED,
     "rolname FROM pg_catalog.pg_authid"
     " WHERE rolcanlogin AND rolpassword IS NOT NULL AND rolvaliduntil < pg_catalog.now()"},
  /* clang-format on */
};

/* Bit i of `asked` stands for questions[i]. */
static void add_query(uint32_t asked, uint32_t most, struct text *out)
{
    const char *joint = "";

    text_addf(
        out,
        "SELECT code, subject, CASE WHEN place = %u THEN total - place ELSE 0 END"
        " FROM (SELECT code, subject,"
        " pg_catalog.row_number() OVER (PARTITION BY code ORDER BY subject) AS place,"
        " pg_catalog.count(*) OVER (PARTITION BY code) AS total FROM (",
        most);
    for (size_t i = 0; i < ARRAY_SIZE(questions); i++) {
        if ((asked & (UINT32_C(1) << i)) != 0) {
            text_addf(
                out, "%sSELECT %zu, s::pg_catalog.text COLLATE \"C\" FROM (SELECT %s) AS one (s)",
                joint, i, questions[i].query);
            joint = " UNION ALL ";
        }
    }
    text_addf(
        out, ") AS found (code, subject)) AS counted WHERE place <= %u ORDER BY code, place", most);
}

static uint32_t bit_of(enum finding_code code)
{
    uint32_t bit = 0;

    for (size_t i = 0; i < ARRAY_SIZE(questions); i++) {
        bit |= questions[i].code == code ? UINT32_C(1) << i : 0;
    }
    return bit;
}

void databases_query(uint32_t server_major, uint32_t most, struct text *out)
{
    const bool has_versions = pg_has_collation_version(server_major);

    add_query(has_versions ? UINT32_MAX : ~bit_of(FINDING_COLLATION_CHANGED), most, out);
}

void databases_standby_query(uint32_t most, struct text *out)
{
    add_query(bit_of(FINDING_PAGES_DAMAGED), most, out);
}

bool databases_read(
    const char *code, const char *subject, const char *more, struct finding *finding)
{
    const size_t place = code == NULL ? SIZE_MAX : strtoul(code, NULL, 10);
    char others[48] = "";

    if (place >= ARRAY_SIZE(questions) || subject == NULL || more == NULL) {
        return false;
    }
    if (!text_equal(more, "0")) {
        text_print(others, sizeof others, " (and %s more)", more);
    }
    finding_make(finding, questions[place].code, subject, others);
    return true;
}
