/*
 * Asks a running server whether it can become a cluster, and for its configuration.
 *
 * The note keeps these facts until `setup --undo`, and a second run compares them with a new
 * survey. Another release may do either, so their keys and their form must stay.
 */
#include "cli/member.h"
#include "cli/setup/from_server_impl.h"

#define FORMER "sh" /* The key of the facts for the way back. */

/* --- Refusals. A row of such a query says what is wrong, and what to do. --- */

static const char is_standby[] =
    "SELECT 'it is a standby; run this command on its primary' WHERE pg_is_in_recovery()";

static const char has_wrong_parameter[] =
    "SELECT format('%s, line %s: %s; correct that, or restart the server if it waits for a"
    " restart', sourcefile, sourceline, error)"
    " FROM pg_file_settings WHERE error <> ''";

/* The pattern takes characters of one to four bytes, in hexadecimal digits. A database with another
 * encoding converts the value for us. */
static const char has_value_not_in_utf8[] =
    "SELECT format('%s, line %s: the value is not in UTF-8, as the cluster''s configuration must"
    " be; convert it, and reload', sourcefile, sourceline)"
    " FROM pg_file_settings"
    " WHERE applied AND current_setting('server_encoding') IN ('UTF8', 'SQL_ASCII')"
    " AND encode(replace(setting, '\\', '')::bytea, 'hex')"
    "  !~ '^([0-7].|[cd].[89ab].|e.([89ab].){2}|f[0-4]([89ab].){3})*$'";

/* A rule for TLS "cannot match" while the server has none, and that is no mistake. */
static const char has_wrong_rule[] = "SELECT format('%s, line %s: %s; correct that, and reload',"
                                     "  current_setting('hba_file'), line_number, error)"
                                     " FROM pg_hba_file_rules WHERE error !~ 'cannot match'";

static const char has_unread_change[] =
    "SELECT file || ' has changed since the server read it; reload the server, and see that its"
    " clients still work'"
    " FROM (SELECT setting FROM pg_settings WHERE name IN ('hba_file', 'ident_file')"
    "  UNION SELECT sourcefile FROM pg_file_settings) AS files(file)"
    " WHERE (pg_stat_file(file, true)).modification > pg_conf_load_time()";

static const char has_our_role[] =
    "SELECT format('it has a role %s, and the cluster needs that name; rename the role', rolname)"
    " FROM pg_roles WHERE rolname IN ('" SERVER_SUPERUSER "', '" SERVER_REPLICATOR "')";

static const char waits_for_standby[] =
    "SELECT 'its commits wait for a standby, and the cluster chooses its own; empty"
    " synchronous_standby_names, and reload'"
    " WHERE current_setting('synchronous_standby_names') <> ''";

static const char has_key_among_data[] =
    "SELECT 'each replica and backup would get its private key; move the key out of the data"
    " directory, set ssl_key_file, and reload'"
    " FROM current_setting('ssl_key_file') AS file WHERE current_setting('ssl')::bool"
    " AND (file NOT LIKE '/%' OR starts_with(file, current_setting('data_directory') || '/'))";

static int check_refusals(const struct server *server)
{
    static const char *const refusals[] = {
        is_standby,        has_wrong_parameter, has_value_not_in_utf8, has_wrong_rule,
        has_unread_change, has_our_role,        waits_for_standby,     has_key_among_data};

    for (size_t i = 0; i < ARRAY_SIZE(refusals); i++) {
        const struct node *answer = server_ask(
            server, "postgres",
            server_print(
                server->ctl, "SELECT json_build_object('why', (%s LIMIT 1))", refusals[i]));

        if (answer == NULL) {
            return CTL_FAILED;
        }
        if (tree_get(answer, "why") != NULL) {
            return ctl_error(SERVER_REFUSAL "%s", member_field(answer, "why"));
        }
    }
    return CTL_OK;
}

/* --- Facts --- */

static const char basics_sql[] =
    "SELECT json_build_object("
    " 'port', current_setting('port'),"
    " 'major', current_setting('server_version_num')::int / 10000,"
    " 'certificate', (SELECT current_setting('ssl_cert_file') WHERE current_setting('ssl')::bool),"
    " 'archives', current_setting('archive_mode') <> 'off' AND concat("
    "  current_setting('archive_command'), current_setting('archive_library', true)) <> '',"
    " 'slots', (SELECT json_strip_nulls(json_object_agg(slot_name,"
    "  json_build_object('type', slot_type, 'database', database, 'plugin', plugin)))"
    "  FROM pg_replication_slots WHERE NOT temporary))";

/* Keep each key, even 'slots', which nothing reads: server_move() compares the result with the one
 * that an earlier release may have stored. */
static const char former_sql[] =
    "SELECT json_build_object("
    " 'programs', (SELECT setting FROM pg_config WHERE name = 'BINDIR'),"
    " 'debian',"
    "  coalesce(substring(current_setting('config_file'), '^" SERVER_DEBIAN "(.*/.*)/'), ''),"
    " 'wal_level', current_setting('wal_level'),"
    " 'max_slots', current_setting('max_replication_slots'),"
    " 'max_prepared', current_setting('max_prepared_transactions'),"
    " 'slots', (SELECT coalesce(string_agg(slot_name, ' ' ORDER BY slot_name), '')"
    "  FROM pg_replication_slots WHERE NOT temporary))";

/* pg_settings lacks an application's own parameters, and shows what a role or a session has set. */
static const char parameters_of_files[] =
    "SELECT DISTINCT ON (lower(name)) lower(name), setting FROM pg_file_settings WHERE applied"
    " ORDER BY lower(name), seqno DESC";

static const char parameters_of_command_line[] =
    "SELECT lower(name), setting FROM pg_settings WHERE source = 'command line'";

/* The replicas and their clones get six beside those that are in use. */
static const char parameters_for_replicas[] =
    "SELECT name, needed::text FROM unnest(ARRAY['max_wal_senders', 'max_replication_slots']) name,"
    " (SELECT greatest(10, count(*) + 6) AS needed FROM pg_replication_slots WHERE NOT temporary) s"
    " WHERE current_setting(name)::int < needed";

static int add_parameters(const struct server *server, struct node *facts)
{
    /* A later source wins. */
    static const char *const sources[] = {
        parameters_of_files, parameters_of_command_line, parameters_for_replicas};
    struct tree *tree = &server->ctl->tree;
    struct node *all = tree_map(tree);

    for (size_t i = 0; i < ARRAY_SIZE(sources); i++) {
        const char *sql = server_print(
            server->ctl,
            "SELECT coalesce(json_object_agg(name, value), '{}') FROM (%s) AS source(name, value)",
            sources[i]);
        const struct node *more = server_ask(server, "postgres", sql);

        if (more == NULL) {
            return CTL_FAILED;
        }
        (void)tree_merge(tree, all, more);
    }
    tree_sort_map(all);
    tree_put(tree, facts, "parameters", all);
    return CTL_OK;
}

static int add_rules(
    const struct server *server, struct node *facts, const char *key, const char *parameter)
{
    const char *sql = server_print(
        server->ctl, "SELECT json_build_object('path', current_setting('%s'))", parameter);
    const struct node *file = server_ask(server, "postgres", sql);
    struct node *rules;

    if (file == NULL) {
        return CTL_FAILED;
    }
    rules = server_read_rules(server, member_field(file, "path"), member_number(facts, "major"));
    tree_put(&server->ctl->tree, facts, key, rules);
    return rules == NULL ? CTL_FAILED : CTL_OK;
}

struct node *server_survey(const struct server *server)
{
    /* The daemon runs as postgres, and logs in through the socket as our superuser. */
    static const char our_map[] = SERVER_SUPERUSER " postgres " SERVER_SUPERUSER;
    struct tree *tree = &server->ctl->tree;
    struct node *facts;
    struct node *former;

    if (check_refusals(server) != CTL_OK) {
        return NULL;
    }
    facts = server_ask(server, "postgres", basics_sql);
    former = server_ask(server, "postgres", former_sql);
    if (facts == NULL || former == NULL || add_parameters(server, facts) != CTL_OK ||
        add_rules(server, facts, "pg_hba", "hba_file") != CTL_OK ||
        add_rules(server, facts, "pg_ident", "ident_file") != CTL_OK) {
        return NULL;
    }
    tree_put(tree, facts, FORMER, former);
    tree_append(tree_child_mutable(facts, "pg_ident"), tree_string(tree, our_map));
    if (tree_full(tree)) {
        (void)ctl_error("out of memory");
        return NULL;
    }
    return facts;
}

const char *server_former(const struct server *server, const char *name)
{
    return member_field(tree_get(server->facts, FORMER), name);
}

bool server_is_debians(const struct server *server)
{
    return server_former(server, "debian")[0] != '\0';
}
