#include <stdio.h>
#include <string.h>

#include "base/name.h"
#include "base/url.h"
#include "cli/cmd.h"
#include "cli/member.h"
#include "cli/select.h"

static const struct node *find_for_dsn(
    const struct node *cluster, const char *role, const char *name)
{
    const struct node *member = member_first(cluster, "members");

    if (name != NULL) {
        return member_find(cluster, name);
    }
    while (member != NULL && !member_has_role(member, role)) {
        member = member->next;
    }
    return member;
}

/* Members that are down belong to it too, because the application keeps the string. */
static void add_all(const struct node *cluster, const char *field, struct text *out)
{
    const char *before = "=";

    text_add(out, field);
    for (const struct node *at = tree_child(cluster, "members")->first; at != NULL; at = at->next) {
        if (member_field(at, "host")[0] != '\0') {
            text_addf(out, "%s%s", before, member_field(at, field));
            before = ",";
        }
    }
    text_add(out, " ");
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

static struct target choose_target(const char *role, const struct node *member)
{
    if (names_replica(role)) {
        return to_replica;
    }
    if ((role != NULL && text_equal(role, "any")) || member_has_role(member, "standby-leader")) {
        return to_any;
    }
    return to_primary;
}

struct wanted {
    const char *driver;
    const char *authority; /* The client's file; NULL: the client does not verify. */
    bool all;
    struct target target; /* With `all`. */
};

static void add_keywords(
    const struct wanted *wanted, const struct node *cluster, const struct node *member,
    struct text *out)
{
    if (wanted->all) {
        add_all(cluster, "host", out);
        add_all(cluster, "port", out);
        text_addf(
            out,
            "target_session_attrs=%s connect_timeout=2 keepalives_idle=1 keepalives_interval=1 "
            "keepalives_count=2",
            wanted->target.libpq);
    } else {
        text_addf(
            out, "host=%s port=%s", member_field(member, "host"), member_field(member, "port"));
    }
    if (wanted->authority != NULL) {
        text_add(out, " sslmode=verify-full sslrootcert=");
        for (const char *at = wanted->authority; *at != '\0'; at++) {
            text_addf(out, "%s%c", strchr(" \t'\\", *at) != NULL ? "\\" : "", *at);
        }
    }
}

static void add_url(
    const struct wanted *wanted, const struct node *cluster, const struct node *member,
    struct text *out)
{
    const char *before =
        text_equal(wanted->driver, "jdbc") ? "jdbc:postgresql://" : "postgresql://";

    for (const struct node *at = tree_child(cluster, "members")->first; at != NULL; at = at->next) {
        const char *host = member_field(at, "host");

        if (host[0] != '\0' && (wanted->all || at == member)) {
            text_addf(
                out, strchr(host, ':') != NULL ? "%s[%s]:%s" : "%s%s:%s", before, host,
                member_field(at, "port"));
            before = ",";
        }
    }
    text_add(out, "/postgres");
    if (wanted->all) {
        text_addf(
            out, "?targetServerType=%s&connectTimeout=2&tcpKeepAlive=true", wanted->target.jdbc);
    }
    if (wanted->authority != NULL) {
        text_addf(out, "%csslmode=verify-full&sslrootcert=", wanted->all ? '&' : '?');
        url_add_escaped(out, wanted->authority);
    }
}

/* The other drivers encrypt by themselves. Only the user knows where the client has its files. */
static void warn_of_plain_text(const struct wanted *wanted, const struct node *member)
{
    if (text_equal(wanted->driver, "node") && wanted->authority == NULL &&
        text_starts_with(member_field(member, "api_url"), "https:")) {
        (void)fputs(
            "Warning: node-postgres does not encrypt with this string, so a cluster that demands "
            "TLS refuses it. Copy the output of `" CTL_NAME " tls authority` to the client, and "
            "name that file with --sslrootcert.\n",
            stderr);
    }
}

int cmd_dsn(struct ctl *ctl, int argc, char **argv)
{
    static const char usage[] = "dsn [OPTION]... [CLUSTER]";
    const char *role = NULL;
    const char *name = NULL;
    struct wanted wanted = {.driver = "libpq"};
    const struct options_spec specs[] = {
        OPTION_VALUE(
            "role", 'r', &role, "leader|replica|any",
            "a member with this role; the default is the leader"),
        OPTION_VALUE("member", 'm', &name, "MEMBER", "this member"),
        OPTION_FLAG("all", 0, &wanted.all, "all members, with keepalives: for an application"),
        OPTION_VALUE("driver", 0, &wanted.driver, "libpq|jdbc|node", "a string for this driver"),
        OPTION_VALUE(
            "sslrootcert", 0, &wanted.authority, "FILE",
            "verify the cluster, with the client's copy of `tls authority`"),
    };
    struct node *cluster = NULL;
    const struct node *member;
    struct err err;
    const struct ctl_call call = ctl_parse(argc, argv, specs, ARRAY_SIZE(specs));

    if (!call.ok || call.count > 1 || !select_role(role) ||
        !(text_equal(wanted.driver, "libpq") || text_equal(wanted.driver, "jdbc") ||
          text_equal(wanted.driver, "node"))) {
        return ctl_call_usage(&call, usage);
    }
    if (role != NULL && name != NULL) {
        return ctl_error("a role and a member exclude each other");
    }
    if (wanted.all && text_equal(wanted.driver, "node")) {
        return ctl_error("node-postgres takes only one host; leave out --all, and put the floating "
                         "address or HAProxy into the string");
    }
    if (wanted.all && name != NULL) {
        return ctl_error("--all names every member; leave out --member");
    }
    if (ctl_cluster(ctl, call.words[0], &cluster, &err) != STATUS_OK) {
        return ctl_fail(&err);
    }
    member = find_for_dsn(cluster, role == NULL ? "leader" : role, name);
    if (member == NULL && name != NULL) {
        return select_unknown(tree_child(cluster, "members"), name);
    }
    if (member == NULL && role == NULL) {
        return ctl_no_leader(cluster, "to connect to");
    }
    if (member == NULL) {
        return ctl_error("no member of the cluster has the role \"%s\"", role);
    }
    if (!wanted.all && member_field(member, "host")[0] == '\0') {
        return ctl_error("member \"%s\" runs no PostgreSQL", member_field(member, "name"));
    }
    wanted.target = choose_target(role, member);
    warn_of_plain_text(&wanted, member);
    (text_equal(wanted.driver, "libpq") ? add_keywords
                                        : add_url)(&wanted, cluster, member, &ctl->text);
    text_add(&ctl->text, "\n");
    return ctl_print(ctl);
}
