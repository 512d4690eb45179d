/*
 * Reads the configuration of a running server, and makes the cluster's settings of it.
 */
#include <stdio.h>
#include <string.h>

#include "cli/member.h"
#include "cli/setup/server.h"
#include "conf/hba.h"
#include "conf/pgparams.h"

/* The lines of pg_hba.conf and pg_ident.conf that are no comments. */
#define WITH_LINES                                                                             \
    "WITH lines AS (SELECT name, setting AS file, n, CASE WHEN line ~ '\"' THEN line"          \
    "  ELSE btrim(regexp_replace(line, '\\s+', ' ', 'g')) END AS line FROM pg_settings,"       \
    " regexp_split_to_table(regexp_replace(pg_read_file(CASE WHEN name IN ('hba_file',"        \
    "  'ident_file') THEN setting END, 0, 1000000, true), '\\\\\\r?\\n', '', 'g'), '\\r?\\n')" \
    " WITH ORDINALITY l(line, n) WHERE line !~ '^\\s*(#|$)')"

static const char refusals[] = WITH_LINES
    "SELECT json_build_object('why', (SELECT 'it is a standby; run this command on its primary'"
    "  WHERE pg_is_in_recovery()"
    " UNION ALL SELECT format('%s, line %s: %s; correct that, or restart the server if it waits"
    " for a restart', sourcefile, sourceline, error) FROM pg_file_settings WHERE error <> ''"
    " UNION ALL SELECT format('%s, line %s: %s; correct that, and reload',"
    "  current_setting('hba_file'), line_number, error) FROM pg_hba_file_rules"
    "  WHERE error !~ 'cannot match'"
    " UNION ALL SELECT file || ' has changed since the server read it; reload the server, and see"
    " that its clients still work' FROM (SELECT file FROM lines UNION SELECT sourcefile"
    "  FROM pg_file_settings) f WHERE (pg_stat_file(file)).modification > pg_conf_load_time()"
    " UNION ALL SELECT format('%s has the line \"%s\", and other nodes lack the file that it"
    " names; put the content in its place, and reload', file, line) FROM lines"
    "  WHERE line ~ '^\\s*include(_dir|_if_exists)?\\s|^[^#\"]*[\\s,]@'"
    " UNION ALL SELECT format('it has a role %s, and the cluster needs that name; rename the role',"
    "  rolname) FROM pg_roles WHERE rolname IN ('" SERVER_SUPERUSER "', '" SERVER_REPLICATOR "')"
    " UNION ALL SELECT 'its commits wait for a standby, and the cluster chooses its own; empty"
    " synchronous_standby_names, and reload'"
    "  WHERE current_setting('synchronous_standby_names') <> ''"
    " UNION ALL SELECT 'each replica and backup would get its private key; move the key out of the"
    " data directory, set ssl_key_file, and reload' FROM current_setting('ssl_key_file') k"
    "  WHERE current_setting('ssl')::bool"
    "  AND (k !~ '^/' OR starts_with(k, current_setting('data_directory') || '/')) LIMIT 1))";

/* pg_settings lacks an application's own parameters, and shows what a role or a session has set. */
static const char facts_sql[] = WITH_LINES
    "SELECT json_build_object('port', current_setting('port'),"
    " 'major', current_setting('server_version_num')::int / 10000,"
    " 'sh', json_build_object('programs', (SELECT setting FROM pg_config WHERE name = 'BINDIR'),"
    "  'debian', concat(substring(current_setting('config_file'), '^" SERVER_DEBIAN "(.*/.*)/')),"
    "  'wal_level', current_setting('wal_level'),"
    "  'max_slots', current_setting('max_replication_slots'),"
    "  'max_prepared', current_setting('max_prepared_transactions'),"
    "  'slots', (SELECT concat(string_agg(slot_name, ' ' ORDER BY slot_name))"
    "   FROM pg_replication_slots WHERE NOT temporary)),"
    " 'certificate', (SELECT current_setting('ssl_cert_file') WHERE current_setting('ssl')::bool),"
    " 'archives', current_setting('archive_mode') <> 'off' AND concat("
    "  current_setting('archive_command'), current_setting('archive_library', true)) <> '',"
    " 'pg_hba', array(SELECT line FROM lines WHERE name = 'hba_file' ORDER BY n),"
    " 'pg_ident', array(SELECT line FROM lines WHERE name = 'ident_file' ORDER BY n)"
    "  || text '" SERVER_SUPERUSER " postgres " SERVER_SUPERUSER "',"
    " 'slots', (SELECT json_strip_nulls(json_object_agg(slot_name, json_build_object('type',"
    "  slot_type, 'database', database, 'plugin', plugin))) FROM pg_replication_slots"
    "  WHERE NOT temporary),"
    " 'parameters', (SELECT json_object_agg(name, setting) FROM (SELECT DISTINCT ON (name) * FROM ("
    "  SELECT lower(name), setting, -seqno FROM pg_file_settings WHERE applied"
    "  UNION SELECT lower(name), setting, -1e8 FROM pg_settings WHERE source = 'command line'"
    "  UNION SELECT name, wanted::text, -1e9 FROM pg_settings, (SELECT greatest(10, count(*) + 6)"
    "   FROM pg_replication_slots WHERE NOT temporary) s(wanted) WHERE CASE WHEN name IN"
    "   ('max_wal_senders', 'max_replication_slots') THEN setting::int < wanted END"
    " ) a(name, setting, rank) ORDER BY name, rank) p))";

struct node *server_survey(const struct server *server)
{
    const struct node *answer = server_ask(server, "postgres", refusals);

    if (tree_get(answer, "why") != NULL) {
        (void)ctl_error("the server cannot become a cluster: %s", member_field(answer, "why"));
        return NULL;
    }
    return answer == NULL ? NULL : server_ask(server, "postgres", facts_sql);
}

static void put_parameters(const struct server *server, bool keeps_certificate, struct node *root)
{
    struct ctl *ctl = server->ctl;
    const struct node *planned = tree_get(root, "bootstrap.dcs.postgresql.parameters");
    struct node *shared = planned == NULL ? tree_map(&ctl->tree) : tree_copy(&ctl->tree, planned);
    struct node *own = tree_map(&ctl->tree);
    const bool tunes = tree_get(root, "bootstrap.dcs.tuned_for") != NULL;
    /* initdb writes this shared_buffers, which would win over that of --tune. */
    const char *left_out = server_print(
        ctl, " external_pid_file stats_temp_directory wal_level=minimal %s%s%s",
        keeps_certificate ? "" : "ssl ssl_cert_file ssl_key_file ",
        member_flag(server->facts, "archives") ? "" : "archive_mode archive_command ",
        tunes ? "shared_buffers=128MB " : "");

    SERVER_EACH (server->facts, "parameters") {
        if (!pgparams_is_daemons(at->key) &&
            strstr(left_out, server_print(ctl, " %s ", at->key)) == NULL &&
            strstr(left_out, server_print(ctl, " %s=%s ", at->key, at->text)) == NULL) {
            const bool is_own = server_is_path(at) || text_equal(at->key, "ssl");

            ctl_put_text(ctl, is_own ? own : shared, at->key, at->text);
        }
    }
    server_put(ctl, root, "bootstrap.dcs.postgresql.parameters", shared);
    server_put(ctl, root, "postgresql.parameters", own);
}

static struct node *make_hba(const struct server *server, const struct plan *plan)
{
    static const char *const logins[] = {"all " SERVER_SUPERUSER, "replication " SERVER_REPLICATOR};
    struct tree *tree = &server->ctl->tree;
    const bool gets_tls = plan->tls != NULL && tree_get(server->facts, "certificate") == NULL;
    const char *type = plan->tls == NULL ? "host" : "hostssl";
    const char *line = "local all " SERVER_SUPERUSER " peer map=" SERVER_SUPERUSER;
    struct node *lines = tree_list(tree);
    char address[HBA_ADDRESS_SIZE];

    tree_append(lines, tree_string(tree, line));
    for (uint32_t i = 0; i <= plan->node_count; i++) {
        const char *from = i == 0 ? "samenet" : hba_address(plan->nodes[i - 1].address, address);

        for (size_t k = 0; k < ARRAY_SIZE(logins) && (i == 0 || !plan->nodes[i - 1].witness); k++) {
            line = server_print(server->ctl, "%s %s %s scram-sha-256", type, logins[k], from);
            tree_append(lines, tree_string(tree, line));
        }
    }
    /* Without TLS, `hostssl` has matched no client and `hostnossl` each one. That must stay so. */
    SERVER_EACH (server->facts, "pg_hba") {
        line = at->text + strspn(at->text, " \t");
        if (gets_tls && text_starts_with(line, "hostnossl")) {
            line = server_print(server->ctl, "host%s", line + strlen("hostnossl"));
        }
        tree_append(
            lines, gets_tls && text_starts_with(line, "hostssl") ? NULL : tree_string(tree, line));
    }
    return lines;
}

void server_shape(const struct server *server, const struct plan *plan, struct node *root)
{
    struct ctl *ctl = server->ctl;
    const struct node *facts = server->facts;
    const char *file = member_field(facts, "certificate");
    /* Clients may verify a certificate that somebody has chosen, but hardly Debian's own. */
    const bool keeps = file[0] != '\0' && (plan->tls == NULL || strstr(file, "-snakeoil") == NULL);

    put_parameters(server, keeps, root);
    server_put(ctl, root, "bootstrap.dcs.postgresql.pg_hba", make_hba(server, plan));
    server_put(ctl, root, "bootstrap.dcs.postgresql.pg_ident", tree_get(facts, "pg_ident"));
    server_put(ctl, root, "bootstrap.dcs.slots", tree_get(facts, "slots"));
    server_put_text(ctl, root, "postgresql.authentication.superuser.username", SERVER_SUPERUSER);
    server_put_text(ctl, root, "postgresql.authentication.replication.username", SERVER_REPLICATOR);
    (void)printf(
        "The server of %s becomes the primary. Its data, roles and passwords stay.\n"
        "- It serves until the other nodes have joined, and then restarts once.\n"
        "- From then on only " PRODUCT_NAME " starts it, and it listens on all addresses.\n"
        "- pg_dropcluster, or a purge of PostgreSQL's package, would still delete its data.\n"
        "- It gets the roles " SERVER_SUPERUSER " and " SERVER_REPLICATOR ".\n"
        "- Its parameters, pg_hba, pg_ident and slots move into the cluster's configuration.\n"
        "%s%s%s",
        server->dir,
        plan->is_synchronous ? "- Commits wait for a replica, as soon as one has its copy.\n" : "",
        member_flag(facts, "archives") ? "- Each node must be able to archive as it does.\n" : "",
        keeps ? "- It keeps its certificate. On another node, a client that verifies meets the\n"
                "  certificate that this other machine has at the same path.\n"
        : plan->tls != NULL ? "- A client that verifies needs the output of `tls authority`.\n"
                            : "");
}
