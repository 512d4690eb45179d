/*
 * What `setup --from-server` says before its question.
 */
#include <stdio.h>
#include <string.h>

#include "cli/member.h"
#include "cli/setup/from_server_impl.h"
#include "cli/setup/import_reach_sys.h"

/* The rules of pg_hba.conf that may admit a client of another machine. */
#define REMOTE_RULES                                                       \
    "SELECT * FROM pg_hba_file_rules"                                      \
    " WHERE type <> 'local' AND auth_method <> 'reject' AND error IS NULL" \
    " AND address NOT LIKE '127.%' AND address NOT IN ('::1', 'localhost', 'samehost')"

/* The roles that none of these rules names, by itself, by a group or by a pattern. postgres is
 * meant to be local, so it counts only if the application can have no other role. The method md5
 * takes both kinds of password. The caller ends it with whether other machines can connect. */
static const char local_roles_sql[] =
    "SELECT json_build_object("
    "  'roles', string_agg(quote_ident(rolname), ',' ORDER BY rolname),"
    "  'method', CASE WHEN bool_or(rolpassword LIKE 'md5%') THEN 'md5' ELSE 'scram-sha-256' END)"
    " FROM pg_authid login WHERE rolcanlogin"
    " AND (rolname <> 'postgres' OR (SELECT count(*) FROM pg_roles WHERE rolcanlogin) = 1)"
    " AND NOT EXISTS (SELECT FROM (" REMOTE_RULES ") rule, unnest(user_name) AS named"
    "  WHERE (database <> '{replication}' OR (rolreplication AND NOT rolsuper)) AND CASE"
    "   WHEN named LIKE '+%' THEN"
    "    pg_has_role(login.oid, to_regrole(quote_ident(substr(named, 2))), 'member')"
    "   WHEN named LIKE '/%' THEN rolname ~ substr(named, 2)"
    "   ELSE named IN ('all', rolname) END AND";

static const char logins_sql[] =
    "SELECT json_build_object("
    " 'file', current_setting('hba_file'),"
    " 'has_peer', EXISTS (SELECT FROM pg_hba_file_rules WHERE auth_method = 'peer'),"
    " 'without_password', (SELECT string_agg(quote_ident(rolname), ', ' ORDER BY rolname)"
    "  FROM pg_authid WHERE rolcanlogin AND rolpassword IS NULL))";

static const char tools_sql[] =
    "SELECT json_build_object("
    " 'collects_log', current_setting('logging_collector')::bool,"
    " 'readers', (SELECT string_agg(DISTINCT coalesce(host(client_addr), 'this machine'), ', ')"
    "  FROM pg_stat_replication))";

static const char unlogged_sql[] =
    "SELECT coalesce(json_object_agg(quote_ident(current_database()), names), '{}') FROM ("
    " SELECT string_agg(oid::regclass::text, ', ' ORDER BY oid) FROM pg_class"
    " WHERE relpersistence = 'u' AND relkind = 'r' HAVING count(*) > 0) t(names)";

void server_tell_plan(const struct server *server, const struct plan *plan)
{
    (void)printf(
        "The server in %s becomes the primary. It keeps its data, roles and passwords.\n"
        "- It keeps running until the other nodes have joined, and then restarts once.\n"
        "- From then on only " PRODUCT_NAME " starts it, and it listens on all addresses.\n"
        "- It gets the roles " SERVER_SUPERUSER " and " SERVER_REPLICATOR
        ", and at least 10 WAL senders and slots.\n"
        "- Its parameters, pg_hba, pg_ident and slots move into the cluster's configuration.\n",
        server->dir);
    if (plan->is_synchronous) {
        (void)printf(
            "- Commits wait for a replica as soon as one has finished copying the data.\n");
    }
    if (member_flag(server->facts, "archives")) {
        (void)printf("- Each node must be able to archive WAL in the same way as this server.\n");
    }
}

static void tell_address(const struct server *server, const struct plan *plan)
{
    (void)printf("- After a change of primary, this machine no longer accepts writes. ");
    if (plan->vip != NULL) {
        (void)printf("Move clients and jobs to %.*s.\n", (int)strcspn(plan->vip, "/"), plan->vip);
    } else {
        (void)printf("`dsn` prints where to connect.\n");
    }
    if (server_keeps_certificate(server)) {
        (void)printf("- The server keeps its certificate. On another node, a client that verifies "
                     "the server\n"
                     "  sees the certificate that is stored at the same path on that node.\n");
    } else if (plan->tls != NULL) {
        (void)printf(
            "- The server gets a new certificate.\n"
            "  Clients that verify it need the CA certificate that `tls authority` prints.\n");
    }
}

static void tell_logins(const struct node *local, const struct node *logins, bool is_reached)
{
    if (tree_get(local, "roles") != NULL && !is_reached) {
        (void)printf(
            "- No other machine can connect now, so the VIP and the other nodes will refuse the\n"
            "  roles below. After setup, add this rule with `edit-config`, restricted to what they "
            "need.\n"
            "  samenet means the networks of the nodes.\n"
            "      host all %s samenet %s\n",
            member_field(local, "roles"), member_field(local, "method"));
    } else if (tree_get(local, "roles") != NULL) {
        (void)printf(
            "- No pg_hba rule allows the roles below to connect over the network, so the virtual "
            "IP\n"
            "  and the other nodes will refuse them. Add this rule, restricted to what they need, "
            "to\n"
            "  %s and reload, or add it later with `edit-config`.\n"
            "  samenet means the networks of the nodes.\n"
            "      host all %s samenet %s\n",
            member_field(logins, "file"), member_field(local, "roles"),
            member_field(local, "method"));
    }
    if (member_flag(logins, "has_peer")) {
        (void)printf("- `peer` logins cannot follow the primary, because they need this machine's "
                     "Unix socket.\n");
    }
    if (member_flag(logins, "has_peer") && tree_get(logins, "without_password") != NULL) {
        (void)printf(
            "  These roles have no password for logging in over the network: %s\n",
            member_field(logins, "without_password"));
    }
}

static void tell_unlogged(const struct node *tables)
{
    for (const struct node *at = tables->first; at != NULL; at = at->next) {
        (void)printf(
            "- The restart may empty these unlogged tables in %s, and a change of primary always "
            "does.\n"
            "  To keep their rows, run ALTER TABLE ... SET LOGGED: %s\n",
            at->key, at->text);
    }
}

static void tell_replication(const struct server *server, const struct node *tools)
{
    if (tree_get(tools, "readers") != NULL) {
        (void)printf(
            "- The replicas and subscribers at these addresses do not become nodes automatically: "
            "%s\n",
            member_field(tools, "readers"));
    }
    if (server_first(server->facts, "slots") != NULL) {
        (void)printf("- Each replication slot retains WAL on all nodes, and is recreated if you "
                     "drop it in SQL. When a\n"
                     "  slot is no longer used, for example because its replica becomes a node, "
                     "remove it as follows:\n");
    }
    SERVER_EACH (server->facts, "slots") {
        (void)printf("      sudo " CTL_NAME " edit-config -s slots.%s=null\n", at->key);
        /* The daemon never drops a logical slot of the primary. */
        if (text_equal(member_field(at, "type"), "logical")) {
            (void)printf(
                "        and then, on the primary: SELECT pg_drop_replication_slot('%s');\n",
                at->key);
        }
    }
    (void)printf(
        "- Add each new slot to `slots`. Otherwise it is lost when the primary changes, and the\n"
        "  daemon drops a physical slot that is not in use.\n");
}

static void tell_tools(const struct server *server, const struct node *tools)
{
    (void)printf("- Use `" CTL_NAME " reload` and `" CTL_NAME
                 " restart` instead of the server's service and pg_ctl.\n"
                 "- The server loses its environment variables. If it needs any, set\n"
                 "  them in postgresql.environment.\n");
    if (!member_flag(tools, "collects_log")) {
        (void)printf(
            "- Messages that went to the server's log file now go to `journalctl -u " PRODUCT_NAME
            "`.\n");
    }
    if (server_is_debians(server)) {
        (void)printf(
            "- The files in " SERVER_DEBIAN
            "%s are no longer used, and pg_ctlcluster neither starts\n"
            "  nor reloads the server. pg_lsclusters still shows whether it is running.\n"
            "- pg_dropcluster would still delete the data, with --stop or while the server is "
            "down.\n"
            "  So would purging the PostgreSQL package.\n",
            server_former(server, "debian"));
    }
}

static int tell_clients(
    const struct server *server, const struct plan *plan, const struct reach *reach)
{
    const bool is_reached = reach_has_other_machines(reach);
    const struct node *local = server_ask(
        server, "postgres",
        server_print(server->ctl, "%s %s)", local_roles_sql, is_reached ? "true" : "false"));
    const struct node *logins = server_ask(server, "postgres", logins_sql);
    const struct node *unlogged = server_ask_each(server, unlogged_sql);

    if (local == NULL || logins == NULL || unlogged == NULL) {
        return CTL_FAILED;
    }
    (void)printf("What changes for clients and jobs:\n");
    tell_address(server, plan);
    (void)reach_narrow(&server->ctl->tree, reach, tree_get(server->facts, "pg_hba"), true);
    tell_logins(local, logins, is_reached);
    tell_unlogged(unlogged);
    return CTL_OK;
}

int server_tell_effects(const struct server *server, const struct plan *plan)
{
    const struct node *tools = server_ask(server, "postgres", tools_sql);
    struct reach reach;

    if (tools == NULL || server_find_reach(server, &reach) != CTL_OK ||
        tell_clients(server, plan, &reach) != CTL_OK) {
        return CTL_FAILED;
    }
    (void)printf("What changes for tools:\n");
    tell_replication(server, tools);
    tell_tools(server, tools);
    return CTL_OK;
}
