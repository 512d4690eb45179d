#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/name.h"
#include "base/url.h"
#include "cli/call.h"
#include "cli/cmd.h"
#include "cli/kit/settings_file_sys.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"
#include "cli/select.h"

#define PGBOUNCER_PORT "6432"

/* Those of conf/haproxy.cfg. */
#define HAPROXY_PRIMARY_PORT  "5000"
#define HAPROXY_REPLICAS_PORT "5001"

static const struct node *find_for_dsn(
    const struct node *cluster, const char *role, const char *name, bool is_for_now)
{
    const struct node *member = member_first(cluster, "members");

    if (name != NULL) {
        return member_find(cluster, name);
    }
    while (member != NULL && !(is_for_now ? member_serves_as : member_has_role)(member, role)) {
        member = member->next;
    }
    return member;
}

/* How each driver chooses among several hosts. */
struct target {
    const char *libpq;
    const char *jdbc;
};

static const struct target to_primary = {"read-write", "primary"};
static const struct target to_any = {"any", "any"};
/* Reads go on at the primary if no replica answers. */
static const struct target to_replica = {"prefer-standby", "preferSecondary"};

static bool names_replica(const char *role)
{
    return role != NULL && (text_equal(role, "replica") || text_equal(role, "standby"));
}

static const struct target *choose_target(const char *role, const struct node *member)
{
    if (names_replica(role)) {
        return &to_replica;
    }
    if ((role != NULL && text_equal(role, "any")) || member_has_role(member, "standby-leader")) {
        return &to_any;
    }
    return &to_primary;
}

struct wanted {
    const char *driver;
    const char *authority; /* The client's file; NULL: the client does not verify. */
    const char *role;      /* These three are NULL without their option. */
    const char *name;
    const char *via;
    bool all;
};

/* Where the string leads: to one member, or to several. */
struct route {
    const struct node *members;  /* The first one of the cluster. */
    const struct node *member;   /* NULL: several. */
    char address[64];            /* The floating one, in the place of that member's own; or "". */
    const struct node *names;    /* Of those several members; NULL: each one with a PostgreSQL. */
    char port[24];               /* "": that of each member's PostgreSQL. */
    const struct target *target; /* NULL: each of several hosts is as good as the others. */
    bool encrypts;               /* Even without an authority. */
    bool avoids_prepared;
};

static bool is_named(const struct node *names, const struct node *member)
{
    for (const struct node *at = names->first; at != NULL; at = at->next) {
        if (node_text(at) != NULL && text_equal(node_text(at), member_field(member, "name"))) {
            return true;
        }
    }
    return false;
}

/* The driver may choose a replica. */
static bool is_for_reads(const struct route *route)
{
    return route->target != NULL && route->target != &to_primary;
}

/* Members that are down belong to it too, because the application keeps the string. */
static bool leads_to(const struct route *route, const struct node *member)
{
    if (route->member != NULL) {
        return member == route->member;
    }
    return member_field(member, "host")[0] != '\0' &&
           !(is_for_reads(route) && member_takes_no_reads(member)) &&
           (route->names == NULL || is_named(route->names, member));
}

static uint32_t count_members(const struct route *route)
{
    uint32_t count = 0;

    for (const struct node *at = route->members; at != NULL; at = at->next) {
        count += leads_to(route, at);
    }
    return count;
}

static const char *host_of(const struct route *route, const struct node *member)
{
    return route->address[0] != '\0' ? route->address : member_field(member, "host");
}

static const char *port_of(const struct route *route, const struct node *member)
{
    return route->port[0] != '\0' ? route->port : member_field(member, "port");
}

static void add_keywords(const struct wanted *wanted, const struct route *route, struct text *out)
{
    const char *before = "host=";

    for (const struct node *at = route->members; at != NULL; at = at->next) {
        if (leads_to(route, at)) {
            text_addf(out, "%s%s", before, host_of(route, at));
            before = ",";
        }
    }
    before = " port=";
    for (const struct node *at = route->members; at != NULL; at = at->next) {
        if (leads_to(route, at)) {
            text_addf(out, "%s%s", before, port_of(route, at));
            before = ",";
        }
    }
    if (route->target != NULL) {
        text_addf(out, " target_session_attrs=%s", route->target->libpq);
    }
    if (route->member == NULL) {
        text_add(
            out, " connect_timeout=2 keepalives_idle=1 keepalives_interval=1 keepalives_count=2");
    }
    if (wanted->authority != NULL) {
        text_add(out, " sslmode=verify-full sslrootcert=");
        for (const char *at = wanted->authority; *at != '\0'; at++) {
            text_addf(out, "%s%c", strchr(" \t'\\", *at) != NULL ? "\\" : "", *at);
        }
    } else if (route->encrypts) {
        text_add(out, " sslmode=require");
    }
}

/* A query may have these characters of a path as they are. */
static void add_path(struct text *out, const char *path)
{
    for (const char *at = path; *at != '\0'; at++) {
        const char one[] = {*at, '\0'};

        (strchr("/.~:", *at) != NULL ? text_add : url_add_escaped)(out, one);
    }
}

static void add_url(const struct wanted *wanted, const struct route *route, struct text *out)
{
    const bool is_jdbc = text_equal(wanted->driver, "jdbc");
    const char *before = is_jdbc ? "jdbc:postgresql://" : "postgresql://";

    for (const struct node *at = route->members; at != NULL; at = at->next) {
        const char *host = host_of(route, at);

        if (leads_to(route, at)) {
            text_addf(
                out, strchr(host, ':') != NULL ? "%s[%s]:%s" : "%s%s:%s", before, host,
                port_of(route, at));
            before = ",";
        }
    }
    text_add(out, "/postgres");
    before = "?";
    if (route->target != NULL) {
        text_addf(out, "%stargetServerType=%s", before, route->target->jdbc);
        before = "&";
    }
    if (route->member == NULL) {
        text_addf(out, "%sconnectTimeout=2&tcpKeepAlive=true", before);
        before = "&";
    }
    if (route->avoids_prepared && is_jdbc) {
        text_addf(out, "%sprepareThreshold=0", before);
        before = "&";
    }
    if (wanted->authority != NULL) {
        text_addf(out, "%ssslmode=verify-full&sslrootcert=", before);
        add_path(out, wanted->authority);
    } else if (route->encrypts) {
        /* With "require", node-postgres verifies the server against the system's authorities. */
        text_addf(out, "%ssslmode=%s", before, is_jdbc ? "require" : "no-verify");
    }
}

/* --- The routes. Each of these returns an exit status. --- */

static int route_to_members(
    const struct wanted *wanted, const struct node *cluster, struct route *route)
{
    const char *role = wanted->role;
    const struct node *member =
        find_for_dsn(cluster, role == NULL ? "leader" : role, wanted->name, !wanted->all);

    if (member == NULL && role != NULL && select_check_readers(cluster, role) != CTL_OK) {
        return CTL_FAILED;
    }
    if (member == NULL && wanted->name != NULL) {
        return select_unknown(tree_child(cluster, "members"), wanted->name);
    }
    if (member == NULL && role == NULL) {
        return ctl_no_leader(cluster, "to connect to");
    }
    if (member == NULL) {
        return ctl_error("no member of the cluster has the role \"%s\"", role);
    }
    if (!wanted->all && member_field(member, "host")[0] == '\0') {
        return ctl_error("member \"%s\" does not run PostgreSQL", member_field(member, "name"));
    }
    route->member = wanted->all ? NULL : member;
    route->target = wanted->all ? choose_target(role, member) : NULL;
    if (is_for_reads(route) && count_members(route) == 0) {
        return ctl_error("each member is delayed or tagged noloadbalance; to connect to one "
                         "anyway, use --member");
    }
    return CTL_OK;
}

/* False if the leader has no floating address now. Of several it takes the first. */
static bool take_address(const struct node *leader, struct route *route)
{
    const char *addresses = leader == NULL ? "" : member_field(leader, "vip");

    (void)snprintf(
        route->address, sizeof route->address, "%.*s", (int)strcspn(addresses, ","), addresses);
    route->member = leader;
    return route->address[0] != '\0';
}

static int route_to_address(const struct node *cluster, struct route *route)
{
    const struct node *leader = member_find_leader(cluster);

    if (leader == NULL) {
        return ctl_no_leader(cluster, "that holds the virtual IP");
    }
    if (!take_address(leader, route)) {
        return ctl_error(
            "the primary \"%s\" has no virtual IP. Set `vip` on each node; if it is already set, "
            "`" CTL_NAME " check` shows why the VIP is missing. Without a VIP, use --via "
            "pgbouncer, --all, or the address of your HAProxy",
            member_field(leader, "name"));
    }
    return CTL_OK;
}

/* No node publishes the port of its PgBouncer, so the settings of this one stand for all. */
static enum status read_own_pgbouncer(
    const struct settings *settings, struct route *route, bool *has_own, struct err *err)
{
    struct conf_file file;
    enum status status;

    *has_own = false;
    if (settings->postgresql == NULL) {
        return STATUS_OK;
    }
    status = settings_file_load(settings->path, &file, err);
    if (status == STATUS_OK) {
        *has_own = file.conf.pgbouncer.hosts != NULL;
        (void)snprintf(route->port, sizeof route->port, "%" PRId64, file.conf.pgbouncer.port);
        conf_unload(&file);
    }
    return status;
}

/* The floating address leads to a PgBouncer after each failover only if each node has one. */
static bool take_pooled_address(const struct node *cluster, struct route *route)
{
    const struct route to_all = {.members = route->members};

    return count_members(route) == count_members(&to_all) &&
           take_address(member_find_leader(cluster), route);
}

static int choose_one_pgbouncer(
    const struct wanted *wanted, const struct node *cluster, struct route *route)
{
    const struct node *member = wanted->name == NULL ? NULL : member_find(cluster, wanted->name);

    if (wanted->name == NULL) {
        return take_pooled_address(cluster, route)
                   ? CTL_OK
                   : ctl_error("node-postgres accepts only one host, so it requires a virtual IP "
                               "and PgBouncer on each node. Alternatively, choose one PgBouncer "
                               "with --member");
    }
    if (member == NULL) {
        return select_unknown(tree_child(cluster, "members"), wanted->name);
    }
    if (!leads_to(route, member)) {
        return ctl_error(
            "member \"%s\" has no PgBouncer; run `" CTL_NAME
            " pgbouncer enable` there to set it up",
            wanted->name);
    }
    route->member = member;
    return CTL_OK;
}

static enum status find_pgbouncers(
    struct ctl *ctl, struct route *route, bool *found, struct err *err)
{
    struct node *config = NULL;
    const struct node *names;
    bool has_own = false;

    ctl->accepts_masks = true;
    if (ctl_get(ctl, "/config", &config, NULL, err) != STATUS_OK ||
        read_own_pgbouncer(&ctl->settings, route, &has_own, err) != STATUS_OK) {
        return err->status;
    }
    names = tree_get(config, "pgbouncer_nodes");
    route->names = names != NULL && names->kind == NODE_LIST && names->count > 0 ? names : NULL;
    /* One that was set up by hand may be older than 1.21, and mix up the statements of clients. */
    route->avoids_prepared = route->names == NULL;
    *found = (route->names != NULL || has_own) && count_members(route) > 0;
    return STATUS_OK;
}

static int route_to_pgbouncers(
    struct ctl *ctl, const struct wanted *wanted, const struct node *cluster, struct route *route)
{
    bool found = false;
    struct err err;

    if (find_pgbouncers(ctl, route, &found, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    if (!found) {
        return ctl_error(
            "no node is known to run PgBouncer. Set it up with `" CTL_NAME
            " pgbouncer enable`; if you set it up manually, run this command on a node that has "
            "it. Without PgBouncer, use --via vip, --all, or the address of your HAProxy");
    }
    if (route->port[0] == '\0') {
        text_copy_cut(route->port, sizeof route->port, PGBOUNCER_PORT);
        (void)fputs(
            "Note: the string uses PgBouncer's default port. If you have set pgbouncer.port, run "
            "this command on a node.\n",
            stderr);
    }
    return wanted->name != NULL || text_equal(wanted->driver, "node")
               ? choose_one_pgbouncer(wanted, cluster, route)
               : CTL_OK;
}

/* --- The hint. It names only what this command would accept for this cluster and driver. --- */

/* If the search fails, so would --via pgbouncer. The string that was asked for does not need it. */
static bool pgbouncer_fits(struct ctl *ctl, const struct node *cluster, bool takes_one_host)
{
    struct route route = {.members = member_first(cluster, "members")};
    bool found = false;
    struct err err;

    return find_pgbouncers(ctl, &route, &found, &err) == STATUS_OK && found &&
           (!takes_one_host || take_pooled_address(cluster, &route));
}

static void add_ways_to_primary(
    struct ctl *ctl, const struct wanted *wanted, const struct node *cluster, struct text *out)
{
    const bool takes_one_host = text_equal(wanted->driver, "node");
    struct route route = {0};
    const char *ways[3];
    size_t count = 0;

    if (take_address(member_find_leader(cluster), &route)) {
        ways[count++] = "--via vip";
    }
    if (pgbouncer_fits(ctl, cluster, takes_one_host)) {
        ways[count++] = "--via pgbouncer";
    }
    if (!takes_one_host) {
        ways[count++] = "--all";
    }
    for (size_t i = 0; i < count; i++) {
        text_addf(out, "%s%s", i == 0 ? "" : i + 1 < count ? ", " : " or ", ways[i]);
    }
    if (count == 0) {
        text_add(out, "HAProxy's port " HAPROXY_PRIMARY_PORT "");
    } else if (wanted->role != NULL || wanted->name != NULL) {
        text_addf(out, " instead of %s", wanted->role != NULL ? "--role" : "--member");
    }
}

static void hint(
    struct ctl *ctl, const struct wanted *wanted, const struct node *cluster,
    const struct node *member)
{
    const bool takes_any = wanted->role != NULL && text_equal(wanted->role, "any");
    char ways[128];
    struct text text;

    text_init(&text, ways, sizeof ways);
    if (member_is_leader(member) && !takes_any) {
        add_ways_to_primary(ctl, wanted, cluster, &text);
    } else if (text_equal(wanted->driver, "node")) {
        text_add(&text, "HAProxy's port " HAPROXY_REPLICAS_PORT ", which routes to the replicas");
    } else if (wanted->name != NULL) {
        text_add(
            &text, "HAProxy's port " HAPROXY_REPLICAS_PORT
                   ", or --all --role replica instead of --member");
    } else {
        text_addf(
            &text, "HAProxy's port " HAPROXY_REPLICAS_PORT ", or --all --role %s",
            takes_any ? "any" : "replica");
    }
    (void)fprintf(
        stderr,
        "Hint: this string points to one node, whose role changes in a switchover. For an "
        "application, use %s.\n",
        ways);
}

/* --- The command. --- */

/* Only a node that runs can tell whether it is delayed. */
static void advise_readers(const struct route *route)
{
    if (prompt_is_terminal()) {
        (void)fputs(
            "Note: for reads, prefer HAProxy's port " HAPROXY_REPLICAS_PORT
            ". With this string the driver ignores the health checks, so it can connect to a stale "
            "or "
            "damaged replica.\n",
            stderr);
    }
    for (const struct node *at = route->members; at != NULL; at = at->next) {
        if (member_takes_no_reads(at) && !member_is_witness(at)) {
            (void)fprintf(
                stderr, "Note: \"%s\" is omitted, because it is delayed or tagged noloadbalance.\n",
                member_field(at, "name"));
        } else if (leads_to(route, at) && !member_is_well(at) && prompt_is_terminal()) {
            (void)fprintf(
                stderr,
                "Warning: \"%s\" is included, but is not serving now. If it is delayed or tagged "
                "noloadbalance, run this command again when it is back.\n",
                member_field(at, "name"));
        }
    }
}

/* The other drivers encrypt by themselves. Only the user knows where the client has its files. */
static void advise(const struct wanted *wanted, const struct route *route)
{
    if (route->encrypts && wanted->authority == NULL) {
        (void)fputs(
            "Note: with this string the client uses encryption, but does not verify the server. To "
            "verify it, copy the output of `" CTL_NAME
            " tls authority` to the client, and specify that file with --sslrootcert.\n",
            stderr);
    } else if (
        text_equal(wanted->driver, "node") && wanted->authority == NULL &&
        text_starts_with(member_field(route->member, "api_url"), "https:")) {
        (void)fputs(
            "Warning: node-postgres does not use encryption with this string, so a cluster that "
            "requires TLS rejects it. Copy the output of `" CTL_NAME
            " tls authority` to the client, and specify that file with --sslrootcert.\n",
            stderr);
    }
}

static bool knows_driver(const char *driver)
{
    if (text_equal(driver, "libpq") || text_equal(driver, "jdbc") || text_equal(driver, "node")) {
        return true;
    }
    (void)ctl_error(
        "--driver must be libpq, jdbc or node, not \"%s\". For psycopg and other drivers based on "
        "libpq, use --driver libpq",
        driver);
    return false;
}

static bool knows_via(const char *via)
{
    if (via == NULL || text_equal(via, "vip") || text_equal(via, "pgbouncer")) {
        return true;
    }
    (void)ctl_error(
        "--via must be vip or pgbouncer, not \"%s\"%s", via,
        text_equal_nocase(via, "haproxy")
            ? ". The cluster does not know where HAProxy runs; point the application to that "
              "machine, port " HAPROXY_PRIMARY_PORT
            : "");
    return false;
}

static int check_options(const struct wanted *wanted)
{
    const bool via_vip = wanted->via != NULL && text_equal(wanted->via, "vip");

    if (wanted->role != NULL && wanted->name != NULL) {
        return ctl_error("--role and --member cannot be used together");
    }
    if (wanted->via != NULL && (wanted->all || wanted->role != NULL)) {
        return ctl_error(
            "--via %s always connects to the primary; omit %s", wanted->via,
            wanted->all ? "--all" : "--role");
    }
    if (via_vip && wanted->name != NULL) {
        return ctl_error("the virtual IP moves with the primary; omit --member");
    }
    if (wanted->all && text_equal(wanted->driver, "node") && names_replica(wanted->role)) {
        return ctl_error("node-postgres accepts only one host; for the replicas, use HAProxy's "
                         "port " HAPROXY_REPLICAS_PORT "");
    }
    if (wanted->all && text_equal(wanted->driver, "node")) {
        return ctl_error("node-postgres accepts only one host; use --via vip instead of --all, or "
                         "connect through HAProxy");
    }
    if (wanted->all && wanted->name != NULL) {
        return ctl_error("--all lists every member; omit --member");
    }
    return CTL_OK;
}

static int print_string(struct ctl *ctl, const struct wanted *wanted, const struct node *cluster)
{
    struct route route = {
        .members = member_first(cluster, "members"),
        .encrypts = wanted->via != NULL && ctl->settings.only_https,
    };
    const int status = wanted->via == NULL ? route_to_members(wanted, cluster, &route)
                       : text_equal(wanted->via, "vip")
                           ? route_to_address(cluster, &route)
                           : route_to_pgbouncers(ctl, wanted, cluster, &route);

    if (status != CTL_OK) {
        return status;
    }
    if (is_for_reads(&route)) {
        advise_readers(&route);
    }
    advise(wanted, &route);
    if (wanted->via == NULL && !wanted->all && prompt_is_terminal()) {
        hint(ctl, wanted, cluster, route.member);
    }
    (text_equal(wanted->driver, "libpq") ? add_keywords : add_url)(wanted, &route, &ctl->text);
    text_add(&ctl->text, "\n");
    return ctl_print(ctl);
}

int cmd_dsn(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "dsn [OPTION]... [CLUSTER]";
    struct wanted wanted = {.driver = "libpq"};
    const struct options_spec specs[] = {
        OPTION_VALUE(
            "role", 'r', &wanted.role, "leader|replica|any",
            "connect to a member with this role (default: leader)"),
        OPTION_VALUE("member", 'm', &wanted.name, "MEMBER", "connect to this member"),
        OPTION_VALUE(
            "via", 0, &wanted.via, "vip|pgbouncer",
            "connect through the virtual IP or PgBouncer (for applications)"),
        OPTION_FLAG("all", 0, &wanted.all, "list all members, with keepalives (for applications)"),
        OPTION_VALUE(
            "driver", 0, &wanted.driver, "libpq|jdbc|node", "format the string for this driver"),
        OPTION_VALUE(
            "sslrootcert", 0, &wanted.authority, "FILE",
            "verify the server with the client's copy of `tls authority`"),
    };
    struct node *cluster = NULL;
    struct err err;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (!ctl_call_has(&call, 0, 1) || !select_role(wanted.role) || !knows_driver(wanted.driver) ||
        !knows_via(wanted.via)) {
        return ctl_call_usage(&call, usage);
    }
    if (check_options(&wanted) != CTL_OK) {
        return CTL_FAILED;
    }
    if (ctl_cluster(ctl, call.words[0], &cluster, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    return print_string(ctl, &wanted, cluster);
}
