#include "cli/setup/proxies.h"

#include <string.h>

static const char haproxy_primary[] =
    "# HAProxy in front of three nodes. Port 5000 leads to the primary, and port 5001 to the "
    "replicas.\n"
    "# Run one HAProxy beside each application, or two of them behind a floating address.\n"
    "#\n"
    "# The nodes answer health checks from memory, so frequent checks cost almost nothing. The "
    "time\n"
    "# between two checks is a part of every failover that a client sees.\n"
    "\n"
    "global\n"
    "    maxconn 2000\n"
    "\n"
    "defaults\n"
    "    mode tcp\n"
    "    log global\n"
    "    # HAProxy does not try a node again that refuses a connection, because it would wait a "
    "second\n"
    "    # before that. The client gets the error at once and finds the new primary sooner.\n"
    "    retries 0\n"
    "    timeout connect 2s\n"
    "    timeout check 1s\n"
    "    # Sessions to a database may be idle for hours. TCP keep-alive finds the dead ones.\n"
    "    timeout client 24h\n"
    "    timeout server 24h\n"
    "    option clitcpka\n"
    "    option srvtcpka\n"
    "    # A node is down after two missed checks (0.25 s). A connection that fails counts as the "
    "first\n"
    "    # one. It is no reason by itself, because a stranger can fill the port of a good primary. "
    "A node\n"
    "    # is up after one good check. When a node is down, HAProxy closes the sessions to it. So "
    "the\n"
    "    # client connects again at once, and does not wait for an answer that never comes.\n"
    "    default-server inter 200ms fastinter 50ms downinter 100ms fall 2 rise 1 on-marked-down "
    "shutdown-sessions observe layer4 error-limit 1 on-error sudden-death\n"
    "\n"
    "listen stats\n"
    "    mode http\n"
    "    bind *:7000\n"
    "    timeout client 10s\n"
    "    timeout server 10s\n"
    "    stats enable\n"
    "    stats uri /\n"
    "\n"
    "listen primary\n"
    "    bind *:5000\n"
    "    option httpchk OPTIONS /primary\n"
    "    http-check expect status 200\n";

static const char haproxy_replicas[] = "\n"
                                       "listen replicas\n"
                                       "    bind *:5001\n"
                                       "    balance leastconn\n"
                                       "    option httpchk OPTIONS /replica\n"
                                       "    http-check expect status 200\n";

static void add_servers(const struct plan *plan, struct text *out)
{
    for (uint32_t i = 0; i < plan->node_count; i++) {
        const struct plan_node *node = &plan->nodes[i];

        if (!node->witness) {
            text_addf(
                out, "    server %s %s:5432 maxconn 200 check port 8008\n", node->name,
                node->address);
        }
    }
}

void proxies_add_haproxy(const struct plan *plan, struct text *out)
{
    text_add(out, haproxy_primary);
    add_servers(plan, out);
    text_add(out, haproxy_replicas);
    add_servers(plan, out);
}

void proxies_add_pgbouncer(const struct plan *plan, struct text *out)
{
    text_add(
        out,
        "; PgBouncer before the cluster. Clients connect to port 6432. The file /etc/pgbouncer/\n"
        "; userlist.txt has a line for each role: \"name\" \"password\".\n");
    if (plan->has_pgbouncers) {
        text_add(
            out, "; The daemon writes the section [databases].\n"
                 "%include " PLAN_DATABASES_FILE "\n");
    } else if (plan->vip != NULL) {
        text_addf(
            out, "[databases]\n* = host=%.*s port=5432\n", (int)strcspn(plan->vip, "/"), plan->vip);
    } else {
        text_add(
            out,
            "[databases]\n; HAProxy runs on the same machine.\n* = host=127.0.0.1 port=5000\n");
    }
    text_add(
        out, "\n[pgbouncer]\n"
             "listen_addr = *\n"
             "listen_port = 6432\n"
             "unix_socket_dir = /var/run/postgresql\n"
             "auth_type = scram-sha-256\n"
             "auth_file = /etc/pgbouncer/userlist.txt\n"
             "pool_mode = transaction\n"
             "ignore_startup_parameters = extra_float_digits\n"
             "; After a failover clients wait for the new primary, and get no error.\n"
             "server_connect_timeout = 2\n"
             "server_login_retry = 1\n"
             "; A primary that vanished is noticed after about 3 seconds.\n"
             "tcp_keepidle = 1\n"
             "tcp_keepintvl = 1\n"
             "tcp_keepcnt = 2\n"
             "tcp_user_timeout = 3000\n");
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
