/*
 * Makes the settings of the first node from the facts of a server.
 */
#include <string.h>

#include "cli/member.h"
#include "cli/setup/from_server_impl.h"
#include "cli/setup/import_parameters.h"
#include "cli/setup/setup.h"
#include "conf/hba.h"
#include "conf/tls.h"

/* Clients may verify a certificate that somebody has chosen, but hardly Debian's own. */
bool server_keeps_certificate(const struct server *server)
{
    const char *file = member_field(server->facts, "certificate");

    return file[0] != '\0' && !text_ends_with(file, CONF_TLS_SELF_SIGNED_FILE) &&
           strstr(file, "-snakeoil") == NULL;
}

/* The parameters have only what somebody has written. */
static bool keeps_ssl_off(const struct server *server, const struct plan *plan)
{
    bool is_on = true;

    return !plan->demands_tls && node_bool(tree_get(server->facts, "parameters.ssl"), &is_on) &&
           !is_on;
}

static unsigned describe_way_in(const struct server *server, const struct setup *job)
{
    unsigned facts = IMPORT_OF_SERVER;

    if (!server_keeps_certificate(server) && !keeps_ssl_off(server, &job->plan)) {
        facts |= IMPORT_GETS_CERTIFICATE;
    }
    if (!member_flag(server->facts, "archives")) {
        facts |= IMPORT_HAS_NO_ARCHIVE;
    }
    if (job->choice.tunes) {
        facts |= IMPORT_TUNES;
    }
    if (job->choice.backup != NULL) {
        facts |= IMPORT_GETS_BACKUPS;
    }
    return facts;
}

/* A path may differ between machines, so it goes into the node's file. `ssl` needs such paths. */
static void put_parameters(const struct server *server, struct setup *job)
{
    struct ctl *ctl = server->ctl;
    const unsigned way_in = describe_way_in(server, job);
    struct node *shared = tree_map(&ctl->tree);
    struct node *own = tree_map(&ctl->tree);

    SERVER_EACH (job->root, "bootstrap.dcs.postgresql.parameters") {
        ctl_put_text(ctl, shared, at->key, at->text);
    }
    SERVER_EACH (server->facts, "parameters") {
        const bool is_own = server_is_path(at) || text_equal(at->key, "ssl");

        if (import_keeps(at->key, at->text, way_in)) {
            ctl_put_text(ctl, is_own ? own : shared, at->key, at->text);
        }
    }
    server_put(ctl, job->root, "bootstrap.dcs.postgresql.parameters", shared);
    server_put(ctl, job->root, "postgresql.parameters", own);
}

static void add_rule(struct ctl *ctl, struct node *rules, const char *rule)
{
    tree_append(rules, tree_string(&ctl->tree, rule));
}

static void admit_our_roles(
    struct ctl *ctl, struct node *rules, const struct plan *plan, const char *from)
{
    const char *type = plan->demands_tls ? "hostssl" : "host";

    add_rule(
        ctl, rules, server_print(ctl, "%s all " SERVER_SUPERUSER " %s scram-sha-256", type, from));
    add_rule(
        ctl, rules,
        server_print(ctl, "%s replication " SERVER_REPLICATOR " %s scram-sha-256", type, from));
}

/* Without TLS, `hostssl` has matched no client and `hostnossl` each one. That must stay so. */
static void add_rule_from_before_tls(struct ctl *ctl, struct node *rules, const char *line)
{
    const struct hba_rule rule = hba_rule_of(line, HBA_MAJOR_UNKNOWN);
    const struct hba_span type = rule.type_field;

    if (rule.type == HBA_TYPE_HOSTNOSSL) {
        add_rule(ctl, rules, server_print(ctl, "host%s", &type.text[type.length]));
    } else if (rule.type != HBA_TYPE_HOSTSSL) {
        add_rule(ctl, rules, line);
    }
}

static struct node *make_hba(const struct server *server, const struct plan *plan)
{
    struct ctl *ctl = server->ctl;
    const bool gets_tls = plan->tls != NULL && tree_get(server->facts, "certificate") == NULL;
    struct node *rules = tree_list(&ctl->tree);
    char address[HBA_ADDRESS_SIZE];

    add_rule(ctl, rules, "local all " SERVER_SUPERUSER " peer map=" SERVER_SUPERUSER);
    admit_our_roles(ctl, rules, plan, "samenet");
    for (uint32_t i = 0; i < plan->node_count; i++) {
        if (!plan->nodes[i].witness) {
            admit_our_roles(ctl, rules, plan, hba_address(plan->nodes[i].address, address));
        }
    }
    for (const struct node *at = server_first_rule(server); at != NULL; at = at->next) {
        const char *rule = at->text + strspn(at->text, " \t");

        if (gets_tls) {
            add_rule_from_before_tls(ctl, rules, rule);
        } else {
            add_rule(ctl, rules, rule);
        }
    }
    return rules;
}

void server_shape(const struct server *server, struct setup *job)
{
    struct ctl *ctl = server->ctl;
    struct node *root = job->root;

    if (keeps_ssl_off(server, &job->plan)) {
        job->plan.tls = NULL;
        (void)tree_remove(root, "tls");
    } else if (
        job->plan.tls != NULL && !job->plan.demands_tls && server_keeps_certificate(server)) {
        /* The authority has not signed that certificate. */
        tree_put_path(&ctl->tree, root, "tls.verify", tree_scalar(&ctl->tree, NODE_BOOL, "false"));
        job->plan.tls = tree_get(root, "tls");
    }
    put_parameters(server, job);
    server_put(ctl, root, "bootstrap.dcs.postgresql.pg_hba", make_hba(server, &job->plan));
    server_put(ctl, root, "bootstrap.dcs.postgresql.pg_ident", tree_get(server->facts, "pg_ident"));
    server_put(ctl, root, "bootstrap.dcs.slots", tree_get(server->facts, "slots"));
    server_put_text(ctl, root, "postgresql.authentication.superuser.username", SERVER_SUPERUSER);
    server_put_text(ctl, root, "postgresql.authentication.replication.username", SERVER_REPLICATOR);
}
