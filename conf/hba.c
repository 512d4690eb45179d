#include "conf/hba.h"

#include <string.h>

#include "base/attr.h"
#include "base/text.h"
#include "conf/value.h"
#include "pgfiles/hba_address.h"

#define SPACES " \t\r\n"

/* --- The rules of a list. --- */

struct hba_list hba_list_begin(const struct node *lines)
{
    return (struct hba_list){
        .next = lines == NULL ? NULL : lines->first,
        .reader = hba_reader_begin("", HBA_MAJOR_UNKNOWN),
    };
}

bool hba_list_next(struct hba_list *list, struct hba_rule *rule)
{
    do {
        while (!hba_next_line(&list->reader, &list->line)) {
            if (list->next == NULL) {
                return false;
            }
            list->item = list->next;
            list->next = list->item->next;
            list->reader = hba_reader_begin(
                node_text(list->item) == NULL ? "" : list->item->text, HBA_MAJOR_UNKNOWN);
        }
        *rule = hba_rule_parse(list->line.span);
    } while (rule->kind == HBA_KIND_BLANK);
    return true;
}

/* --- Whom the rules let in. --- */

enum match {
    MATCH_NO,
    MATCH_YES,
    MATCH_PERHAPS,
};

struct login {
    const char *user;
    const char *host; /* NULL: any other machine. */
    bool replicates;  /* If not, it is for any database. */
};

static enum match least(enum match a, enum match b)
{
    if (a == MATCH_NO || b == MATCH_NO) {
        return MATCH_NO;
    }
    return a == MATCH_YES && b == MATCH_YES ? MATCH_YES : MATCH_PERHAPS;
}

typedef enum match word_match(struct hba_span word, const struct login *login);

static enum match match_list(struct hba_span list, word_match *matches, const struct login *login)
{
    enum match found = MATCH_NO;

    for (struct hba_span word = hba_take_word(&list); word.length > 0;
         word = hba_take_word(&list)) {
        const enum match match = matches(word, login);

        found = found == MATCH_YES || match == MATCH_NO ? found : match;
    }
    return found;
}

/* "all" does not mean replication. */
static enum match match_database(struct hba_span word, const struct login *login)
{
    const enum hba_name name = hba_database_name(word);

    if (login->replicates && name == HBA_NAME_FILE) {
        return MATCH_PERHAPS;
    }
    return name == (login->replicates ? HBA_NAME_REPLICATION : HBA_NAME_ALL) ? MATCH_YES : MATCH_NO;
}

static enum match match_user(struct hba_span word, const struct login *login)
{
    const enum hba_name name = hba_user_name(word);

    if (name == HBA_NAME_PLAIN) {
        return hba_is(word, login->user) ? MATCH_YES : MATCH_NO;
    }
    return name == HBA_NAME_ALL ? MATCH_YES : MATCH_PERHAPS;
}

static enum match match_v4(const struct hba_network *network, const char *host)
{
    static const uint8_t no_bits[4];
    struct hba_ip client;

    if (host == NULL) {
        if (memcmp(&network->mask.bytes[IP_V4_OFFSET], no_bits, sizeof no_bits) == 0) {
            return MATCH_YES;
        }
        return ip_is_loopback(&network->address) ? MATCH_NO : MATCH_PERHAPS;
    }
    if (!hba_ip_parse(text_equal(host, "localhost") ? "127.0.0.1" : host, &client)) {
        return MATCH_PERHAPS;
    }
    return client.is_v4 && ip_is_in_network(&client.ip, &network->address, &network->mask)
               ? MATCH_YES
               : MATCH_NO;
}

static enum match match_v6(const struct hba_network *network, const char *host)
{
    struct hba_ip client;

    if (ip_is_loopback(&network->address) && network->mask.bytes[0] != 0) {
        return host != NULL && value_is_loopback(host) ? MATCH_PERHAPS : MATCH_NO;
    }
    return host != NULL && hba_ip_parse(host, &client) && client.is_v4 ? MATCH_NO : MATCH_PERHAPS;
}

static enum match match_address(const struct hba_address *address, const char *host)
{
    if (address->origin == HBA_ORIGIN_NETWORK) {
        return (address->network.is_v4 ? match_v4 : match_v6)(&address->network, host);
    }
    if (address->origin == HBA_ORIGIN_SAMEHOST) {
        return host != NULL && value_is_loopback(host) ? MATCH_YES : MATCH_NO;
    }
    return address->origin == HBA_ORIGIN_ALL ? MATCH_YES : MATCH_PERHAPS;
}

/* True if rules that we do not see may stand in the place of this line. */
static bool hides_rules(const struct hba_rule *rule)
{
    return rule->kind == HBA_KIND_INCLUDE ||
           (rule->kind == HBA_KIND_UNKNOWN && rule->type == HBA_TYPE_NONE);
}

/* The types of encryption depend on what the server offers. */
static enum match match_rule(const struct hba_rule *rule, bool is_open, const struct login *login)
{
    enum match match =
        rule->type == HBA_TYPE_HOST && rule->kind != HBA_KIND_UNKNOWN ? MATCH_YES : MATCH_PERHAPS;

    if (hides_rules(rule) || (is_open && hba_rule_is_for_tcp(rule))) {
        return MATCH_PERHAPS;
    }
    if (!hba_rule_is_for_tcp(rule)) {
        return MATCH_NO;
    }
    match = least(match, match_list(rule->databases, match_database, login));
    match = least(match, match_list(rule->users, match_user, login));
    return least(match, match_address(&rule->address, login->host));
}

/* Adds a rule to what those before it have said. The first one that matches decides: then it
 * returns false. */
static bool hear(
    const struct hba_rule *rule, bool is_open, const struct login *login, enum hba_answer *answer)
{
    const enum match match = match_rule(rule, is_open, login);

    if (match != MATCH_NO && !hba_rule_rejects(rule)) {
        *answer = match == MATCH_YES ? HBA_LET_IN : HBA_UNKNOWN;
    }
    return match != MATCH_YES;
}

enum hba_answer hba_ask(const struct node *lines, const char *user, const char *host)
{
    const struct login login = {.user = user, .host = host, .replicates = true};
    struct hba_list list = hba_list_begin(lines);
    enum hba_answer answer = HBA_REFUSED;
    struct hba_rule rule;
    bool goes_on = true;

    while (goes_on && hba_list_next(&list, &rule)) {
        goes_on = hear(&rule, list.line.is_open, &login, &answer);
    }
    return answer;
}

static enum hba_answer ask_version(const char *text, uint32_t major, const struct login *login)
{
    struct hba_reader reader = hba_reader_begin(text, major);
    enum hba_answer answer = HBA_REFUSED;
    struct hba_line line;
    bool goes_on = true;

    while (goes_on && hba_next_line(&reader, &line)) {
        const struct hba_rule rule = hba_rule_parse(line.span);

        goes_on = hear(&rule, false, login, &answer);
    }
    return answer;
}

enum hba_answer hba_ask_file(const char *text, const char *user, const char *host)
{
    const struct login login = {.user = user, .host = host, .replicates = true};
    const enum hba_answer answer = ask_version(text, HBA_MAJOR_UNKNOWN, &login);

    return answer == ask_version(text, HBA_MAJOR_JOINS_LINES - 1, &login) ? answer : HBA_UNKNOWN;
}

const struct node *hba_find_method(
    const struct node *lines, const char *user, bool replicates, const char *host,
    const char *method)
{
    const struct login login = {.user = user, .host = host, .replicates = replicates};
    struct hba_list list = hba_list_begin(lines);
    struct hba_rule rule;

    while (hba_list_next(&list, &rule)) {
        const enum match match = match_rule(&rule, list.line.is_open, &login);

        if (match != MATCH_NO) {
            return hba_is(rule.method, method) && match == MATCH_YES ? list.item : NULL;
        }
    }
    return NULL;
}

bool hba_demands_tls(const struct node *lines)
{
    struct hba_list list = hba_list_begin(lines);
    struct hba_rule rule;
    bool demands = false;

    while (hba_list_next(&list, &rule)) {
        if (rule.type == HBA_TYPE_HOSTSSL) {
            demands = true;
        } else if (rule.type != HBA_TYPE_LOCAL && !hba_rule_rejects(&rule)) {
            return false;
        }
    }
    return demands;
}

const char *hba_address(const char *host, char text[HBA_ADDRESS_SIZE])
{
    const bool is_v6 = strchr(host, ':') != NULL;
    const bool is_v4 = host[strspn(host, "0123456789.")] == '\0';
    struct text out;

    text_init(&out, text, HBA_ADDRESS_SIZE);
    text_add(&out, host);
    text_add(&out, is_v6 ? "/128" : is_v4 ? "/32" : "");
    return text;
}

/* --- The form of a line. --- */

static bool has_several_lines(const char *text)
{
    const char *end = text + strcspn(text, "\n");

    return end[strspn(end, SPACES)] != '\0';
}

/* Adds the word that is at fault, in quotes, and `rest`. */
static void blame(const struct hba_rule *rule, const char *rest, struct text *why)
{
    text_add(why, "\"");
    hba_add_word(why, rule->culprit);
    text_addf(why, "\" %s", rest);
}

void hba_find_fault(const char *text, struct text *why)
{
    const struct hba_rule rule = hba_rule_of(&text[strspn(text, SPACES)], HBA_MAJOR_UNKNOWN);
    const bool is_in_method = rule.culprit.text >= rule.method.text;

    if (rule.fault == HBA_FAULT_NONE || strchr(text, '\\') != NULL || has_several_lines(text) ||
        hba_word_starts_with(rule.type_field, "include")) {
        return;
    }
    if (hba_word_has(rule.culprit, '=')) { /* An option is not quoted: it may be a password. */
        text_add(why, "an option is unknown, misplaced, or not valid for this method");
    } else if (rule.fault == HBA_FAULT_TYPE) {
        blame(&rule, "is not a connection type; begin with local or host", why);
    } else if (rule.fault == HBA_FAULT_NAME_WITH_MASK) {
        blame(&rule, "is not valid; only an IP address can have a mask", why);
    } else if (rule.fault == HBA_FAULT_NO_MASK) {
        blame(&rule, "needs a mask, such as ", why);
        hba_add_word(why, rule.culprit);
        text_add(why, rule.address.network.is_v4 ? "/32" : "/128");
    } else if (rule.fault == HBA_FAULT_MASK) {
        blame(&rule, "has a mask that is not valid for the address", why);
    } else if (rule.fault == HBA_FAULT_METHOD) {
        blame(&rule, "is not an authentication method; use one such as scram-sha-256", why);
    } else if (rule.fault == HBA_FAULT_METHOD_FOR_TYPE) {
        blame(&rule, "is not valid for this connection type", why);
    } else if (is_in_method) {
        text_add(why, "only options such as map=x can follow the method");
    } else {
        blame(&rule, "is not valid in this place", why);
    }
}

void hba_check_form(const struct node *root, bool is_new, struct problems *problems)
{
    static const char *const paths[] = {
        "bootstrap.pg_hba",          "bootstrap.dcs.postgresql.pg_hba",
        "postgresql.pg_hba",         "postgresql.pg_hba_primary",
        "postgresql.pg_hba_replica", "postgresql.pg_hba_standby_leader",
    };

    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        const struct node *lines = tree_get(root, paths[i]);
        const struct node *at = lines == NULL ? NULL : lines->first;

        for (; at != NULL; at = at->next) {
            char fault[200];
            struct text why;

            text_init(&why, fault, sizeof fault);
            if (node_text(at) != NULL) {
                hba_find_fault(at->text, &why);
            }
            if (why.length > 0) {
                (is_new ? problem_mistake
                        : problem_warning)(problems, at, "PostgreSQL rejects this line: %s", fault);
            }
        }
    }
}

#define WORD_BYTES 255 /* Each version of PostgreSQL can read a word of this length. */

static bool has_only_names(struct hba_span list)
{
    for (struct hba_span word = hba_take_word(&list); word.length > 0;
         word = hba_take_word(&list)) {
        if (hba_names_file(word) || hba_word_starts_with(word, "/") || word.length > WORD_BYTES) {
            return false;
        }
    }
    return true;
}

bool hba_is_ban(const struct hba_rule *rule)
{
    return rule->kind == HBA_KIND_RULE && hba_rule_rejects(rule) && rule->options.length == 0 &&
           !hba_rule_lists_all_users(rule) && has_only_names(rule->databases) &&
           has_only_names(rule->users) && has_only_names(rule->address.host) &&
           !rule->address.network.is_unusual &&
           hba_without_comment(rule->line).length <= HBA_BAN_BYTES;
}

void hba_keep_bans(struct tree *tree, struct node *config, const struct node *stored)
{
    const struct node *bans = stored == NULL ? NULL : tree_child(stored, "manual_rejects");

    if (stored != NULL) {
        tree_put(tree, config, "manual_rejects", bans == NULL ? NULL : tree_copy(tree, bans));
    }
}

void hba_check_bans(const struct node *lines, struct problems *problems)
{
    for (const struct node *at = lines == NULL ? NULL : lines->first; at != NULL; at = at->next) {
        const char *text = node_text(at) == NULL ? "" : at->text;
        const struct hba_rule rule = hba_rule_of(text, HBA_MAJOR_UNKNOWN);

        if (!hba_is_ban(&rule) || has_several_lines(text)) {
            problem_mistake(
                problems, at,
                "is ignored; specify one reject that names roles, without files or patterns, such "
                "as \"host all bob all reject\". Other rules belong in postgresql.pg_hba");
        }
    }
}

/* --- The settings of a node. --- */

const struct node *hba_lines(const struct conf_postgresql *postgresql)
{
    return postgresql->pg_hba_primary != NULL ? postgresql->pg_hba_primary : postgresql->pg_hba;
}

/* Those with which a new cluster begins. */
static const struct node *first_lines(const struct conf *conf)
{
    const struct node *lines = tree_get(conf->root, "bootstrap.dcs.postgresql.pg_hba");

    return lines != NULL ? lines : conf->bootstrap.pg_hba;
}

/* The addresses of the partners are those of their PostgreSQL, too, if this node has only one. */
static void find_refused(
    const struct conf *conf, const struct node *lines, const char *user, struct text *hosts)
{
    const struct conf_addresses *partners = &conf->raft.partner_addrs;

    if (!text_equal(conf->raft.self_addr.host, conf->postgresql.connect_address.host)) {
        text_add(hosts, hba_ask(lines, user, NULL) == HBA_REFUSED ? "another machine" : "");
        return;
    }
    for (uint32_t i = 0; i < partners->count; i++) {
        const char *host = partners->items[i].host;
        const bool is_again = i > 0 && text_equal(host, partners->items[i - 1].host);

        if (!is_again && hba_ask(lines, user, host) == HBA_REFUSED) {
            text_addf(hosts, "%s%s", hosts->length == 0 ? "" : ", ", host);
        }
    }
}

/* False for a line that may let somebody in from another machine without a password. */
static bool wants_password(const struct hba_rule *rule)
{
    if (!hba_rule_is_for_tcp(rule)) {
        return !hides_rules(rule);
    }
    return match_address(&rule->address, NULL) == MATCH_NO || hba_rule_rejects(rule) ||
           hba_is(rule->method, "scram-sha-256") || hba_is(rule->method, "md5") ||
           hba_is(rule->method, "password");
}

/* Nothing else shows this before the first failover. Without a password for replication, people see
 * at once that there are no replicas. */
static void check_rewind_user(
    const struct conf *conf, const struct node *lines, struct problems *problems)
{
    const struct conf_postgresql *postgresql = &conf->postgresql;
    const char *password = postgresql->rewind_user.password;
    struct hba_list list = hba_list_begin(lines);
    struct hba_rule rule;

    if (lines == NULL || postgresql->replication.password == NULL ||
        (password != NULL && password[0] != '\0')) {
        return;
    }
    while (hba_list_next(&list, &rule)) {
        if (!wants_password(&rule)) {
            return;
        }
    }
    problem_warning(
        problems, tree_get(conf->root, "postgresql.authentication"),
        "\"%s\" has no password, but pg_hba requires one for connections from other nodes, so a "
        "former primary cannot be rewound; specify a password",
        postgresql->rewind_user.username);
}

void hba_check(const struct conf *conf, bool is_new, struct problems *problems)
{
    const struct conf_postgresql *postgresql = &conf->postgresql;
    const char *user = postgresql->replication.username;
    const struct node *lines = hba_lines(postgresql);
    char refused[200];
    struct text hosts;

    if (lines == NULL && is_new && conf->bootstrap.present &&
        text_equal(conf->bootstrap.method, "initdb") &&
        !value_is_loopback(postgresql->connect_address.host)) {
        lines = first_lines(conf); /* What initdb adds is for this machine alone. */
    } else if (lines == NULL) {
        return; /* A file that is there already has them. */
    }
    if (user == NULL || conf->raft.partner_addrs.count == 0 ||
        tree_child_nocase(postgresql->parameters, "hba_file") != NULL) {
        return;
    }
    check_rewind_user(conf, lines, problems);
    text_init(&hosts, refused, sizeof refused);
    find_refused(conf, lines, user, &hosts);
    if (hosts.length == 0) {
        return;
    }
    if (lines == NULL) {
        problem_notice(
            problems, NULL,
            "bootstrap.pg_hba: missing, so a new cluster allows no replication connections from "
            "%s; " HBA_EXAMPLE,
            refused, user, "ADDRESS/32");
    } else {
        problem_warning(
            problems, lines, "allows no replication connections from %s; " HBA_EXAMPLE, refused,
            user, "ADDRESS/32");
    }
}
