#include "cli/provision/proxies.h"

#include <stdio.h>
#include <string.h>

#include "base/embed.h"
#include "base/layout.h"
#include "conf/tls.h"

EMBED(haproxy_sample, "conf/haproxy.cfg");

/* A line "server NAME HOST:PORT OPTIONS" of HAProxy, as places in its text. Each release takes such
 * a line for a node, so the servers of the sample that are no nodes have other forms. */
struct server {
    const char *name;
    const char *address;
    const char *port; /* With its colon. */
};

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return line + (*line == '\n');
}

static const char *next_word(const char *word)
{
    word += strcspn(word, " \t\n");
    return word + strspn(word, " \t");
}

static bool is_word(const char *at, const char *word)
{
    return strcspn(at, " \t\n") == strlen(word) && text_starts_with(at, word);
}

static bool read_server(const char *line, struct server *server)
{
    const char *first = line + strspn(line, " \t");

    server->name = next_word(first);
    server->address = next_word(server->name);
    server->port = server->address + strcspn(server->address, " \t\n");
    while (server->port > server->address && *server->port != ':') {
        server->port--;
    }
    return is_word(first, "server") && server->port > server->address;
}

/* The same line for another node. */
static void add_server(
    const char *line, const struct server *server, const struct plan_node *node, struct text *out)
{
    text_add_bytes(out, line, (size_t)(server->name - line));
    text_addf(out, "%s %s", node->name, plan_host(node));
    text_add_bytes(out, server->port, strcspn(server->port, "\n"));
    text_add(out, "\n");
}

#define LOCAL_BIND "    bind 127.0.0.1:"

static bool binds_port_of_clients(const char *line)
{
    return text_starts_with(line, LOCAL_BIND "5000\n") ||
           text_starts_with(line, LOCAL_BIND "5001\n");
}

bool proxies_haproxy_is_local(const char *text)
{
    return strstr(text, LOCAL_BIND "5000\n") != NULL;
}

void proxies_add_haproxy(const struct plan *plan, struct text *out)
{
    for (const char *line = haproxy_sample; *line != '\0'; line = next_line(line)) {
        struct server server;
        struct server next;
        char rest[128];

        if (plan->has_proxy_machines && binds_port_of_clients(line)) {
            const char *port = line + strlen(LOCAL_BIND);

            text_addf(out, "    bind *:%.*s\n", (int)strcspn(port, "\n"), port);
            continue;
        }
        if (!read_server(line, &server)) {
            text_add_bytes(out, line, (size_t)(next_line(line) - line));
            continue;
        }
        if (plan->port != NULL) {
            (void)snprintf(rest, sizeof rest, ":%s %.99s", plan->port, next_word(server.port));
            server.port = rest;
        }
        for (uint32_t i = 0; i < plan->node_count && !read_server(next_line(line), &next); i++) {
            if (!plan->nodes[i].witness) {
                add_server(line, &server, &plan->nodes[i], out);
            }
        }
    }
}

/* Whether a server follows in this section. Sections begin in the first column. */
static bool has_more_servers(const char *line)
{
    struct server server;

    for (line = next_line(line); *line != '\0' && strchr(" \t\n#", *line) != NULL;
         line = next_line(line)) {
        if (read_server(line, &server)) {
            return true;
        }
    }
    return false;
}

void proxies_change_haproxy(
    const char *text, const struct plan_node *node, bool is_gone, struct text *out)
{
    bool is_done = is_gone; /* For this section. */

    for (const char *line = text; *line != '\0'; line = next_line(line)) {
        struct server server;
        const bool is_server = read_server(line, &server);

        if (!is_server || !is_word(server.name, node->name)) {
            text_addf(out, "%.*s\n", (int)strcspn(line, "\n"), line);
        }
        if (is_server && !is_done &&
            (is_word(server.name, node->name) || !has_more_servers(line))) {
            add_server(line, &server, node, out);
            is_done = true;
        }
        if (is_server && !has_more_servers(line)) {
            is_done = is_gone;
        }
    }
}

/* The authority signs only the nodes of this cluster, so their names need no check. */
void proxies_add_pgbouncer_tls(const char *store_dir, const char *mode, struct text *out)
{
    text_addf(
        out,
        "server_tls_sslmode = verify-ca\n"
        "server_tls_ca_file = %s/" CONF_TLS_AUTHORITY_FILE "\n"
        "client_tls_sslmode = %s\n"
        "client_tls_ca_file = %s/" CONF_TLS_AUTHORITY_FILE "\n"
        "client_tls_cert_file = %s/" CONF_TLS_NODE_FILE "\n"
        "client_tls_key_file = %s/" CONF_TLS_NODE_FILE "\n",
        store_dir, mode, store_dir, store_dir, store_dir);
}

/* The version of PgBouncer is not known here, and an unknown key stops its start. So the file
 * cannot have max_prepared_statements. The reset protects the clients in every version. */
static void add_pooling(const struct plan *plan, struct text *out)
{
    if (plan->has_pgbouncers) {
        text_add(out, "listen_addr = *\npool_mode = transaction\n");
    } else {
        text_add(
            out,
            "; If PgBouncer listened on other addresses, clients of other machines would pass\n"
            "; pg_hba as this machine, and could connect without TLS.\n"
            "listen_addr = localhost\n"
            "; Each session keeps its server connection, so the pool is as large as the default\n"
            "; of max_client_conn. For pool_mode = transaction, 20 is usually enough.\n"
            "pool_mode = session\n"
            "default_pool_size = 100\n"
            "; After a burst of clients the server soon gets its connections back.\n"
            "server_idle_timeout = 10\n");
    }
    text_add(
        out,
        "; With transaction pooling this runs DISCARD ALL after each transaction. Without it a\n"
        "; client can run another client's prepared statement, or inherit its settings.\n"
        "server_reset_query_always = 1\n");
}

static void add_tls_of_node(const struct plan *plan, struct text *out)
{
    const char *mode = plan->demands_tls ? "require" : "allow";
    bool verifies = true;

    text_add(out, "; The daemon renews these files, and has PgBouncer read them.\n");
    if (!node_bool(tree_child(plan->tls, "verify"), &verifies) || verifies) {
        proxies_add_pgbouncer_tls(PLAN_STORE_DIR, mode, out);
        return;
    }
    text_addf(
        out,
        "client_tls_sslmode = %s\n"
        "client_tls_ca_file = " PLAN_STORE_DIR "/" CONF_TLS_AUTHORITY_FILE "\n"
        "client_tls_cert_file = " PLAN_STORE_DIR "/" CONF_TLS_NODE_FILE "\n"
        "client_tls_key_file = " PLAN_STORE_DIR "/" CONF_TLS_NODE_FILE "\n"
        "server_tls_sslmode = %s\n",
        mode, plan->demands_tls ? "require" : "prefer");
}

void proxies_add_pgbouncer(const struct plan *plan, struct text *out)
{
    text_add(
        out,
        "; PgBouncer before the cluster. Clients connect to port 6432. The "
        "file " LAYOUT_PGBOUNCER_DIR "/\n"
        "; userlist.txt has a line for each role: \"name\" \"password\". Logins are quicker with\n"
        "; the password in the form that pg_authid.rolpassword has.\n");
    if (plan->has_pgbouncers) {
        text_addf(
            out, "; The daemon writes the section [databases].\n%%include %s\n",
            plan->databases_file);
    } else if (plan->vip != NULL) {
        text_addf(
            out, "[databases]\n* = host=%.*s port=%s\n", (int)strcspn(plan->vip, "/"), plan->vip,
            plan->port != NULL ? plan->port : "5432");
    } else {
        text_add(
            out,
            "[databases]\n; HAProxy runs on the same machine.\n* = host=127.0.0.1 port=5000\n");
    }
    text_add(out, "\n[pgbouncer]\n");
    add_pooling(plan, out);
    text_add(
        out,
        "listen_port = 6432\n"
        "unix_socket_dir = " LAYOUT_SOCKETS "\n"
        "; The service of Ubuntu 22.04 starts PgBouncer in the background, which needs this file.\n"
        "; There it writes a log only if you add `syslog = 1`.\n"
        "pidfile = " LAYOUT_SOCKETS "/pgbouncer.pid\n"
        "auth_type = scram-sha-256\n"
        "auth_file = " LAYOUT_PGBOUNCER_DIR "/userlist.txt\n"
        "ignore_startup_parameters = extra_float_digits\n"
        "; After a failed login PgBouncer refuses clients until it tries again, even if the next\n"
        "; primary serves by then.\n");
    if (plan->has_pgbouncers) {
        text_add(out, "server_connect_timeout = 2\n");
    } else {
        text_add(
            out, "; So it must not give up a login that waits for that primary, for up to 10 s.\n"
                 "server_connect_timeout = 12\n");
    }
    text_add(
        out,
        "server_login_retry = 0.1\n"
        "; An idle connection to a primary that vanished ends after 3 seconds. On a node the "
        "daemon\n"
        "; ends the busy ones. Elsewhere set net.ipv4.tcp_retries2 = 5 in /etc/sysctl.d. Do not\n"
        "; set tcp_user_timeout: it also ends a COPY that waits for a lock.\n"
        "tcp_keepidle = 1\n"
        "tcp_keepintvl = 1\n"
        "tcp_keepcnt = 2\n");
    if (plan->has_pgbouncers && (plan->demands_tls || plan->tls != NULL)) {
        add_tls_of_node(plan, out);
    } else if (plan->demands_tls) {
        text_add(
            out, "; Put the output of `" CTL_NAME " tls authority` into this file.\n"
                 "server_tls_ca_file = " LAYOUT_PGBOUNCER_DIR "/ca.crt\n"
                 "server_tls_sslmode = verify-ca\n");
    } else {
        /* PgBouncer 1.18 uses no TLS unless it is told to. */
        text_add(out, "server_tls_sslmode = prefer\n");
    }
}

void proxies_add_keepalived(const char *address, const char *interface, struct text *out)
{
    text_addf(
        out,
        "# Machines with HAProxy share one address. That of them which has it answers. Put this\n"
        "# file on each of them. The primary itself needs no keepalived: it has the setting vip.\n"
        "global_defs {\n"
        "    enable_script_security\n"
        "    script_user nobody\n"
        "}\n\n"
        "vrrp_script haproxy {\n"
        "    script \"/usr/bin/pgrep -x haproxy\"\n"
        "    interval 1\n"
        "    fall 2\n"
        "    rise 1\n"
        "}\n\n"
        "vrrp_instance haproxy {\n"
        "    state BACKUP\n"
        "    interface %s\n"
        "    virtual_router_id 51 # No other pair in this network has this number.\n"
        "    priority 100\n"
        "    advert_int 1\n"
        "    virtual_ipaddress {\n"
        "        %s\n"
        "    }\n"
        "    track_script {\n"
        "        haproxy\n"
        "    }\n"
        "}\n",
        interface, address);
}
