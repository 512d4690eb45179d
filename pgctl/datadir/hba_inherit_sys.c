#include "pgctl/datadir/hba_inherit_sys.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/hosts_sys.h"
#include "base/log.h"
#include "conf/hba.h"
#include "pgctl/format/quote.h"
#include "pgfiles/hba_overlap.h"

/* --- The logins that the nodes need. --- */

/* `from` is empty for the socket. The method only makes the line whole, and is never written. */
static void add_login(struct text *out, const char *database, const char *role, const char *from)
{
    if (role == NULL) {
        return;
    }
    text_addf(out, "%s %s ", from[0] == '\0' ? "local" : "host", database);
    quote_access(out, role);
    text_addf(out, " %s reject\n", from);
}

static void add_logins(struct text *out, const struct conf_postgresql *roles, const char *from)
{
    add_login(out, "replication", roles->replication.username, from);
    add_login(out, "all", roles->superuser.username, from);
    add_login(out, "all", roles->rewind_user.username, from);
}

/* False if no address of this host is known. */
static bool add_node(struct text *out, const struct conf_postgresql *roles, const char *host)
{
    char address[HBA_ADDRESS_SIZE];
    struct hosts_found found;

    if (hosts_is_name(host)) {
        add_logins(out, roles, host);
    }
    hosts_peek(host, &found);
    for (uint32_t i = 0; i < found.count; i++) {
        add_logins(out, roles, hba_address(found.addresses[i], address));
    }
    return found.count > 0;
}

static void add_all_logins(struct text *out, const struct conf *conf)
{
    static const char *const here[] = {"", "127.0.0.1/32", "::1/128", "localhost", "samehost"};
    const struct conf_postgresql *postgresql = &conf->postgresql;
    const char *own = postgresql->connect_address.host;
    bool knows_nodes;

    for (size_t i = 0; i < ARRAY_SIZE(here); i++) {
        add_logins(out, postgresql, here[i]);
    }
    /* If Raft has a network of its own, its addresses do not tell where replicas come from. */
    knows_nodes = add_node(out, postgresql, own) && text_equal(own, conf->raft.self_addr.host);
    for (uint32_t i = 0; i < conf->raft.partner_addrs.count; i++) {
        if (!add_node(out, postgresql, conf->raft.partner_addrs.items[i].host)) {
            knows_nodes = false;
        }
    }
    if (!knows_nodes) {
        add_login(out, "replication", postgresql->replication.username, "all");
    }
}

struct hba_heir *hba_heir_new(const struct conf *conf)
{
    const struct node *list = conf->bootstrap.pg_hba;
    struct hba_heir *heir = malloc(sizeof *heir);
    struct text text;

    ASSERT(heir != NULL);
    text_print(
        heir->head, sizeof heir->head,
        "# The node at %s:%u has joined bootstrap.pg_hba with the lines of another cluster.\n",
        conf->raft.self_addr.host, (unsigned)conf->raft.self_addr.port);
    text_init(&text, heir->lines, sizeof heir->lines);
    for (const struct node *at = list == NULL ? NULL : list->first; at != NULL; at = at->next) {
        if (node_text(at) != NULL) {
            text_addf(&text, "%s\n", at->text);
        }
    }
    text_init(&text, heir->logins, sizeof heir->logins);
    add_all_logins(&text, conf);
    return heir;
}

/* --- The lines of a file. --- */

struct rules {
    char
        *text; /* The items point into it. Each is one line without continuations, and has a NUL. */
    struct hba_rule *items;
    size_t count;
};

static size_t count_lines(const char *file, uint32_t major)
{
    struct hba_reader reader = hba_reader_begin(file, major);
    struct hba_line line;
    size_t count = 0;

    while (hba_next_line(&reader, &line)) {
        count++;
    }
    return count;
}

static struct rules read_rules(const char *file, uint32_t major)
{
    struct rules rules = {
        .text = malloc(strlen(file) + 1),
        .items = calloc(count_lines(file, major) + 1, sizeof *rules.items),
    };
    struct hba_reader reader = hba_reader_begin(file, major);
    struct hba_line line;

    ASSERT(rules.text != NULL && rules.items != NULL);
    while (hba_next_line(&reader, &line)) {
        char *copy = &rules.text[line.span.text - file];

        /* A line that is repeated keeps the carriage return of its file. */
        line.span.length += strspn(&line.span.text[line.span.length], "\r");
        hba_join(line.span, copy);
        rules.items[rules.count] = hba_rule_of(copy, major);
        rules.count += rules.items[rules.count].kind != HBA_KIND_BLANK;
    }
    return rules;
}

static void free_rules(struct rules *rules)
{
    free(rules->items);
    free(rules->text);
}

bool hba_has_reject(const char *text, uint32_t major)
{
    struct rules rules = read_rules(text, major);
    bool has = false;

    for (size_t i = 0; i < rules.count && !has; i++) {
        has = hba_rule_rejects(&rules.items[i]);
    }
    free_rules(&rules);
    return has;
}

/* --- The joined file. --- */

struct joining {
    struct rules own;
    struct rules logins;
    struct rules source;
    struct text *out;
    char narrowed[HBA_HEIR_BYTES]; /* The last line of narrow(), between two line breaks. */
};

static enum hba_overlap narrow(
    struct joining *joining, const struct hba_rule *rule, const struct hba_rule *scope)
{
    enum hba_overlap overlap;
    struct text line;

    text_init(&line, joining->narrowed, sizeof joining->narrowed);
    text_add(&line, "\n");
    overlap = hba_rule_narrow(rule, scope, &line);
    text_add(&line, "\n");
    joining->out->overflow |= text_overflowed(&line);
    return overlap;
}

static void add_narrowed(struct joining *joining)
{
    if (strstr(joining->out->data, joining->narrowed) == NULL) {
        text_add(joining->out, &joining->narrowed[1]);
    }
}

/* The new lines keep the method of `rule`, so a role that logs in by a certificate still does. */
static void add_for_nodes(struct joining *joining, const struct hba_rule *rule)
{
    /* The nodes most likely share a network. That is no reason to trust one without a password. */
    const bool has_nodes =
        rule->address.origin == HBA_ORIGIN_SAMENET && !hba_is(rule->method, "trust");

    for (size_t i = 0; i < joining->logins.count; i++) {
        const struct hba_rule *login = &joining->logins.items[i];
        const bool is_network = login->address.origin == HBA_ORIGIN_NETWORK;
        const bool is_by_name = !is_network && login->address.origin != HBA_ORIGIN_ALL;
        struct hba_rule line = *rule;

        /* A name in a line makes each client wait for the name server, so no line gains one. */
        if (is_by_name && rule->address.origin == HBA_ORIGIN_ALL) {
            continue;
        }
        if (has_nodes && is_network) {
            line.address = login->address;
        }
        if (narrow(joining, &line, login) == HBA_SHARED) {
            add_narrowed(joining);
        }
    }
}

/* The last one is named, because a reject of all other logins stands at the end. */
static const char *find_last_reject(struct joining *joining, const struct hba_rule *rule)
{
    for (size_t i = joining->source.count; i > 0; i--) {
        const struct hba_rule *theirs = &joining->source.items[i - 1];

        if (hba_rule_rejects(theirs) && narrow(joining, theirs, rule) != HBA_APART) {
            return theirs->line.text;
        }
    }
    return NULL;
}

static void add_admitting(struct joining *joining, const struct hba_rule *rule)
{
    const char *reject = find_last_reject(joining, rule);

    text_addf(joining->out, "%s\n", rule->line.text);
    log_warning(
        "\"%s\" in bootstrap.pg_hba also allows logins for which the source cluster has no rule. "
        "If that is not intended, remove it from pg_hba.conf on each node",
        rule->line.text);
    if (reject != NULL) {
        log_warning(
            "\"%s\" from the source comes before \"%s\" from bootstrap.pg_hba. If a client needs "
            "the second rule, move it up in pg_hba.conf on each node",
            reject, rule->line.text);
    }
}

/* If an overlap is uncertain, a reject of the source is repeated, and a line that admits is not. */
static void add_exception(struct joining *joining, const struct hba_rule *rule)
{
    for (size_t i = 0; i < joining->source.count; i++) {
        const struct hba_rule *theirs = &joining->source.items[i];
        enum hba_overlap overlap;

        if (!hba_rule_is_whole(theirs)) {
            text_addf(joining->out, "# %s\n", rule->line.text);
            log_warning(
                "\"%s\" from bootstrap.pg_hba is commented out in pg_hba.conf, because \"%s\" from "
                "the source may reject the same logins. List all rules in the right order in "
                "postgresql.pg_hba",
                rule->line.text, theirs->line.text);
            return;
        }
        overlap = narrow(joining, theirs, rule);
        if (overlap == HBA_SHARED || (overlap == HBA_UNCERTAIN && hba_rule_rejects(theirs))) {
            add_narrowed(joining);
        }
        if (overlap == HBA_UNCERTAIN) {
            log_warning(
                "\"%s\" from bootstrap.pg_hba and \"%s\" from the source may match the same "
                "logins. Check their order in pg_hba.conf",
                rule->line.text, theirs->line.text);
        }
    }
    add_admitting(joining, rule);
}

/* The number of our lines up to the last one that may reject a login. */
static size_t count_early_lines(const struct rules *own)
{
    size_t count = own->count;

    while (count > 0 && hba_rule_is_whole(&own->items[count - 1]) &&
           !hba_rule_rejects(&own->items[count - 1])) {
        count--;
    }
    return count;
}

static void add_early_line(struct joining *joining, const struct hba_rule *rule)
{
    if (hba_rule_is_whole(rule) && !hba_rule_rejects(rule)) {
        add_for_nodes(joining, rule);
        add_exception(joining, rule);
        return;
    }
    text_addf(joining->out, "%s\n", rule->line.text);
    if (!hba_rule_is_whole(rule)) {
        log_warning(
            "\"%s\" in bootstrap.pg_hba may contain reject rules, so it is placed before the rules "
            "of the source. Check that it allows no login that the source rejects",
            rule->line.text);
    }
}

static void add_all(struct joining *joining, const char *source)
{
    const struct rules *own = &joining->own;
    const size_t early = count_early_lines(own);

    text_add(
        joining->out,
        "# First come the logins of the nodes, and our rejects with their exceptions.\n");
    for (size_t i = 0; i < early; i++) {
        add_early_line(joining, &own->items[i]);
    }
    for (size_t i = early; i < own->count; i++) {
        add_for_nodes(joining, &own->items[i]);
    }
    text_addf(joining->out, "\n# These are the lines of the other cluster.\n%s\n", source);
    if (early < own->count) {
        text_add(
            joining->out, "\n# These lines admit logins for which that cluster has no line.\n");
    }
    for (size_t i = early; i < own->count; i++) {
        add_admitting(joining, &own->items[i]);
    }
}

void hba_inherit(const struct hba_heir *heir, const char *source, uint32_t major, struct text *out)
{
    struct joining *joining = malloc(sizeof *joining);

    ASSERT(joining != NULL);
    joining->own = read_rules(heir->lines, major);
    joining->logins = read_rules(heir->logins, major);
    joining->source = read_rules(source, major);
    joining->out = out;
    text_add(out, heir->head);
    add_all(joining, source);
    free_rules(&joining->own);
    free_rules(&joining->logins);
    free_rules(&joining->source);
    free(joining);
}
