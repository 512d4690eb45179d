#include "cli/cmd/admit_members_sys.h"

#include "base/hosts_sys.h"
#include "base/name.h"
#include "cli/ctl.h"
#include "cli/member.h"
#include "conf/hba.h"
#include "pgctl/pgbouncer/names.h"

#define QUOTED_SIZE 300

struct guarding {
    const struct admit_rules *rules;
    bool removes;
    const struct admit_members *members;
};

/* The removed rule tells whether the login uses TLS. */
static bool is_still_allowed(
    const struct admit_rules *rules, struct hba_entry login, const struct hba_entry *removed)
{
    login.rule.type = removed->rule.type;
    login.rule.type_field = removed->rule.type_field;
    for (size_t i = 0; i < rules->order.count; i++) {
        const struct hba_entry *one = &rules->order.entries[i];

        if (hba_rule_rejects(&one->rule) && hba_order_may_overlap(one, &login, rules->samenet)) {
            return false;
        }
        if (hba_order_covers(one, &login, rules->samenet)) {
            return true;
        }
    }
    return false;
}

static enum status spare_login(
    const struct guarding *guarding, struct admit_logins logins, struct err *err)
{
    const struct admit_rules *rules = guarding->rules;
    const struct hba_entry login = admit_make_rule(rules->tree, logins, "reject");

    for (size_t i = 0; i < rules->changed.count; i++) {
        const struct hba_entry *changed = &rules->changed.entries[i];
        char quoted[QUOTED_SIZE];
        struct text text;

        if (hba_rule_rejects(&changed->rule) == guarding->removes ||
            !hba_order_may_overlap(changed, &login, NULL) ||
            (guarding->removes && is_still_allowed(rules, login, changed))) {
            continue;
        }
        text_init(&text, quoted, sizeof quoted);
        hba_order_quote(changed, &text);
        return ERR(
            err, REFUSED,
            "%s the rule %s would lock out a member, which logs in as %s to %s from %s. Nothing "
            "was changed. %s",
            guarding->removes ? "removing" : "adding", quoted, logins.role, logins.database,
            logins.address,
            guarding->removes ? "First allow that login with `" CTL_NAME " admit --role --database`"
                              : "Limit the rule with --role, --database or a smaller network");
    }
    return STATUS_OK;
}

static enum status spare_address(
    const struct guarding *guarding, const char *address, struct err *err)
{
    const struct conf_postgresql *postgresql = &guarding->members->node->postgresql;
    const bool has_pooler = member_first(guarding->members->config, "pgbouncer_nodes") != NULL;
    const char *database = postgresql->database != NULL ? postgresql->database : "postgres";
    const char *const needed[][2] = {
        {"replication",   postgresql->replication.username},
        {database,        postgresql->superuser.username  },
        {database,        postgresql->rewind_user.username},
        {POOLER_DATABASE, has_pooler ? POOLER_ROLE : NULL },
    };
    struct tree *tree = guarding->rules->tree;

    for (size_t i = 0; i < ARRAY_SIZE(needed); i++) {
        struct admit_logins logins = {.address = address};

        if (needed[i][1] != NULL &&
            (admit_spell_name(tree, "postgresql.database", needed[i][0], &logins.database, err) !=
                 STATUS_OK ||
             admit_spell_name(tree, "postgresql.authentication", needed[i][1], &logins.role, err) !=
                 STATUS_OK ||
             spare_login(guarding, logins, err) != STATUS_OK)) {
            return err->status;
        }
    }
    return STATUS_OK;
}

/* A host whose name does not resolve may have any address. */
static enum status spare_host(const struct guarding *guarding, const char *host, struct err *err)
{
    char address[HBA_ADDRESS_SIZE];
    struct hosts_found found;

    hosts_wait(host, CTL_QUERY_MS, &found);
    if (found.count == 0) {
        return spare_address(guarding, "all", err);
    }
    for (uint32_t i = 0; i < found.count; i++) {
        if (spare_address(guarding, hba_address(found.addresses[i], address), err) != STATUS_OK) {
            return err->status;
        }
    }
    return STATUS_OK;
}

enum status admit_spare_members(
    const struct admit_rules *rules, bool removes, const struct admit_members *members,
    struct err *err)
{
    const struct guarding guarding = {rules, removes, members};
    const struct conf_addresses *partners = &members->node->file.conf.raft.partner_addrs;
    bool lacks_host = false;

    for (const struct node *at = member_first(members->cluster, "members"); at != NULL;
         at = at->next) {
        const char *host = member_field(at, "host");

        if (member_is_witness(at)) {
            continue;
        }
        lacks_host |= host[0] == '\0';
        if (host[0] != '\0' && spare_host(&guarding, host, err) != STATUS_OK) {
            return err->status;
        }
    }
    /* A member that is down may have told no address. */
    for (uint32_t i = 0; i < partners->count && lacks_host; i++) {
        if (spare_host(&guarding, partners->items[i].host, err) != STATUS_OK) {
            return err->status;
        }
    }
    /* A daemon may reach its own server by TCP. */
    return removes ? STATUS_OK : spare_host(&guarding, "127.0.0.1", err);
}
