#include "pgctl/pgbouncer/auth_hba.h"

#include <string.h>

#include "pgctl/pgbouncer/names.h"
#include "pgfiles/hba_rule.h"

#define NAMES_SIZE 8192

/* A line of PgBouncer's file. */
struct rule {
    const char *type;
    char databases[NAMES_SIZE];
    char users[NAMES_SIZE];
    enum hba_origin origin; /* A name is localhost. */
    struct hba_network network;
    const char *method;
    const char *obstacle; /* What PgBouncer cannot follow; NULL: nothing. */
    bool is_wider;        /* It matches clients that the primary's line may not match. */
};

/* --- What PgBouncer can follow --- */

static const char *find_obstacle(enum hba_name name)
{
    if (name == HBA_NAME_PATTERN) {
        return "a regular expression";
    }
    if (name == HBA_NAME_FILE) {
        return "an @file with a list of names";
    }
    return name == HBA_NAME_GROUP ? "a group" : NULL;
}

static void add_name(struct hba_span word, enum hba_name name, struct text *names)
{
    char bytes[NAMES_SIZE];
    struct text plain;

    if (name == HBA_NAME_REPLICATION) {
        return; /* No replica goes through PgBouncer. */
    }
    if (names->length > 0) {
        text_add(names, ",");
    }
    if (name != HBA_NAME_PLAIN) {
        hba_add_word(names, word);
        return;
    }
    text_init(&plain, bytes, sizeof bytes);
    hba_add_word(&plain, word); /* If it does not fit here, it overflows `names` too. */
    text_add(names, "\"");
    for (const char *at = bytes; *at != '\0'; at++) {
        text_add_bytes(names, at, 1);
        if (*at == '"') {
            text_add(names, "\"");
        }
    }
    text_add(names, "\"");
}

static void set_names(struct hba_span list, bool is_database, struct rule *rule)
{
    const char *obstacle = NULL;
    struct text names;

    text_init(&names, is_database ? rule->databases : rule->users, NAMES_SIZE);
    for (struct hba_span word = hba_take_word(&list); word.length > 0 && obstacle == NULL;
         word = hba_take_word(&list)) {
        const enum hba_name name = is_database ? hba_database_name(word) : hba_user_name(word);

        obstacle = find_obstacle(name);
        add_name(word, name, &names);
    }
    if (text_overflowed(&names)) {
        obstacle = "a line this long";
    }
    if (obstacle != NULL) {
        rule->obstacle = obstacle;
        rule->is_wider = true;
        text_copy_cut(names.data, names.size, "all");
    }
}

static bool is_usual_network(const struct hba_address *address)
{
    return address->origin == HBA_ORIGIN_NETWORK && !address->network.is_unusual;
}

static void set_origin(const struct hba_address *address, struct rule *rule)
{
    if (is_usual_network(address) || hba_is(address->host, "localhost") ||
        address->origin == HBA_ORIGIN_SAMENET || address->origin == HBA_ORIGIN_SAMEHOST) {
        rule->origin = address->origin;
        rule->network = address->network;
    } else if (address->origin != HBA_ORIGIN_ALL) {
        rule->obstacle = "a host name, or an address in an unusual form";
        rule->is_wider = true;
    }
}

/* PgBouncer needs the client's password to log in at the server, even after `trust`. Its `md5` uses
 * SCRAM for each role that has such a secret. */
static void set_method(const struct hba_rule *theirs, struct rule *rule)
{
    const struct hba_span method = theirs->method;

    if (hba_is(method, "scram-sha-256")) {
        rule->method = "scram-sha-256";
    } else if (hba_is(method, "md5") || hba_is(method, "password") || hba_is(method, "trust")) {
        rule->method = "md5";
    } else if (!hba_rule_rejects(theirs)) {
        rule->obstacle = "the rule's authentication method";
    }
    if (rule->obstacle == NULL && theirs->options.length > 0) {
        rule->obstacle = "the rule's authentication options";
    }
    if (rule->obstacle != NULL) {
        rule->method = "reject";
    }
}

/* False if the line matches no client of PgBouncer. */
static bool translate_rule(const struct hba_rule *theirs, struct rule *rule)
{
    if (theirs->kind == HBA_KIND_BLANK || theirs->type == HBA_TYPE_LOCAL ||
        theirs->type == HBA_TYPE_HOSTGSSENC) {
        return false;
    }
    *rule = (struct rule){
        .type = "host",
        .databases = "all",
        .users = "all",
        .origin = HBA_ORIGIN_ALL,
        .method = "reject",
    };
    if (theirs->type == HBA_TYPE_HOSTSSL) {
        rule->type = "hostssl";
    } else if (theirs->type == HBA_TYPE_HOSTNOSSL) {
        rule->type = "hostnossl";
    } else if (theirs->type == HBA_TYPE_NONE) {
        rule->obstacle = "an included file, or an unknown connection type";
        rule->is_wider = true;
        return true;
    }
    if (theirs->users.length == 0) {
        rule->obstacle = "an incomplete line";
        return true;
    }
    set_names(theirs->databases, true, rule);
    set_names(theirs->users, false, rule);
    set_origin(&theirs->address, rule);
    set_method(theirs, rule);
    if (theirs->method.length == 0) {
        rule->obstacle = "an incomplete line";
    }
    return rule->databases[0] != '\0' && !text_equal(rule->users, "\"" POOLER_ROLE "\"");
}

/* --- Writing --- */

struct pass {
    const struct pooler_hba *source;
    const struct ip *own; /* Not NULL: write the lines for the loopback addresses. */
    struct text *out;
};

static void add_line(const struct rule *rule, const char *from, struct text *out)
{
    text_addf(
        out, "%s %s %s %s %s\n", rule->type, rule->databases, rule->users, from, rule->method);
}

static void add_loopback(const struct rule *rule, struct text *out)
{
    add_line(rule, "127.0.0.0/8", out);
    add_line(rule, "::1/128", out);
}

static void add_ip(const struct ip *ip, bool is_v4, struct text *out)
{
    const uint8_t *v4 = &ip->bytes[IP_V4_OFFSET];

    if (is_v4) {
        text_addf(out, "%d.%d.%d.%d", v4[0], v4[1], v4[2], v4[3]);
        return;
    }
    for (size_t i = 0; i < sizeof ip->bytes; i += 2) {
        text_addf(out, "%s%x", i == 0 ? "" : ":", (ip->bytes[i] * 256U) + ip->bytes[i + 1]);
    }
}

/* PostgreSQL ignores the bits beyond the mask. In PgBouncer such a line would match nobody. */
static void add_subnet(const struct pass *pass, const struct rule *rule, struct hba_network subnet)
{
    bool has_own = pass->own != NULL && ip_is_v4(pass->own) == subnet.is_v4;
    char bytes[96];
    struct text from;

    for (size_t i = 0; i < sizeof subnet.mask.bytes; i++) {
        subnet.address.bytes[i] &= subnet.mask.bytes[i];
        has_own =
            has_own && (pass->own->bytes[i] & subnet.mask.bytes[i]) == subnet.address.bytes[i];
    }
    if (has_own) {
        add_loopback(rule, pass->out);
    } else if (pass->own == NULL) {
        text_init(&from, bytes, sizeof bytes);
        add_ip(&subnet.address, subnet.is_v4, &from);
        text_add(&from, " ");
        add_ip(&subnet.mask, subnet.is_v4, &from);
        add_line(rule, bytes, pass->out);
    }
}

/* False if the list is empty or damaged. */
static bool add_subnets(const struct pass *pass, const struct rule *rule, const char *list)
{
    struct hba_reader reader = hba_reader_begin(list, HBA_MAJOR_UNKNOWN);
    struct hba_line line;

    while (hba_next_line(&reader, &line)) {
        struct hba_address address;

        if (hba_take_address(&line.span, &address) != HBA_FAULT_NONE ||
            !is_usual_network(&address)) {
            return false;
        }
        if (rule->origin == HBA_ORIGIN_SAMEHOST) {
            memset(&address.network.mask, 0xff, sizeof address.network.mask);
        }
        add_subnet(pass, rule, address.network);
    }
    return list[0] != '\0';
}

static void add_rule(const struct pass *pass, struct rule *rule)
{
    const char *list = pass->source->interfaces;

    if (rule->origin == HBA_ORIGIN_NETWORK) {
        add_subnet(pass, rule, rule->network);
        return;
    }
    if (rule->origin == HBA_ORIGIN_NAME) {
        list = "127.0.0.1/32\n::1/128";
    }
    if (rule->origin != HBA_ORIGIN_ALL) {
        if (add_subnets(pass, rule, list)) {
            return;
        }
        rule->obstacle = "samenet or samehost without the addresses of the primary";
        rule->method = "reject";
    }
    if (pass->own != NULL) {
        add_loopback(rule, pass->out);
    } else {
        add_line(rule, "all", pass->out);
    }
}

static struct hba_reader begin_reading(const struct pooler_hba *source)
{
    return hba_reader_begin(
        source->file, source->joins_lines ? HBA_MAJOR_UNKNOWN : HBA_MAJOR_JOINS_LINES - 1);
}

static void add_rules(const struct pass *pass)
{
    const struct pooler_hba *source = pass->source;
    struct hba_reader reader = begin_reading(source);
    struct hba_line line;
    bool is_full = false;

    while (!is_full && hba_next_line(&reader, &line)) {
        const struct hba_rule theirs = hba_rule_parse(line.span);
        struct rule rule;

        if (!translate_rule(&theirs, &rule)) {
            continue;
        }
        add_rule(pass, &rule);
        is_full = text_overflowed(pass->out);
        if (is_full) {
            rule.obstacle = "this many rules (the remaining ones are ignored)";
        }
        if (pass->own == NULL && rule.obstacle != NULL) {
            source->rejects(source->owner, line.number, rule.obstacle);
        }
    }
}

void pooler_hba_translate(const struct pooler_hba *source, struct text *out)
{
    struct ip own;

    text_add(
        out, "# The daemon makes this file of the primary's pg_hba.conf.\n"
             "local " POOLER_DATABASE " " POOLER_ROLE " scram-sha-256\n"
             "host all " POOLER_ROLE " all reject\n"
             "host pgbouncer all all reject\n");
    if (source->parse_ip(source->own_address, &own)) {
        add_rules(&(struct pass){.source = source, .own = &own, .out = out});
    }
    text_add(out, "host all all 127.0.0.0/8 reject\nhost all all ::1/128 reject\n");
    add_rules(&(struct pass){.source = source, .out = out});
    while (out->length > 0 && out->data[out->length - 1] != '\n') {
        out->data[--out->length] = '\0';
    }
}

/* --- What a wider `reject` hides --- */

/* False at the end of the file. */
static bool next_rule(struct hba_reader *reader, struct hba_line *line, struct rule *rule)
{
    while (hba_next_line(reader, line)) {
        const struct hba_rule theirs = hba_rule_parse(line->span);

        if (translate_rule(&theirs, rule)) {
            return true;
        }
    }
    return false;
}

static struct hba_span span_of(const char *names)
{
    return (struct hba_span){names, strlen(names), HBA_MAJOR_JOINS_LINES - 1};
}

static bool has_other_roles(const struct pooler_hba *source, const struct rule *rule)
{
    struct hba_span rest = span_of(rule->users);

    for (struct hba_span word = hba_take_word(&rest); word.length > 0;
         word = hba_take_word(&rest)) {
        bool is_own = false;

        for (size_t i = 0; i < POOLER_OWN_ROLES; i++) {
            is_own = is_own || (source->own_roles[i] != NULL && hba_is(word, source->own_roles[i]));
        }
        if (!is_own) {
            return true;
        }
    }
    return false;
}

/* A line for the loopback addresses decides about no client of PgBouncer. */
static bool admits(const struct pooler_hba *source, const struct rule *rule)
{
    const bool is_loopback =
        rule->origin == HBA_ORIGIN_NAME ||
        (rule->origin == HBA_ORIGIN_NETWORK && ip_is_loopback(&rule->network.address) &&
         rule->network.mask.bytes[rule->network.is_v4 ? IP_V4_OFFSET : 0] == 0xff);

    return !text_equal(rule->method, "reject") && !is_loopback && has_other_roles(source, rule);
}

/* Each plain name has quotes here, so a word without them is `all` or `sameuser`. */
static bool names_meet(const char *first, const char *second)
{
    struct hba_span rest = span_of(first);

    for (struct hba_span a = hba_take_word(&rest); a.length > 0; a = hba_take_word(&rest)) {
        struct hba_span others = span_of(second);

        for (struct hba_span b = hba_take_word(&others); b.length > 0; b = hba_take_word(&others)) {
            if (!hba_is_quoted(a) || !hba_is_quoted(b) || hba_words_equal(a, b)) {
                return true;
            }
        }
    }
    return false;
}

static bool networks_meet(const struct hba_network *a, const struct hba_network *b)
{
    struct ip mask;

    for (size_t i = 0; i < sizeof mask.bytes; i++) {
        mask.bytes[i] = a->mask.bytes[i] & b->mask.bytes[i];
    }
    return a->is_v4 == b->is_v4 && ip_is_in_network(&a->address, &b->address, &mask);
}

static bool meets_network(
    const struct rule *rule, const struct hba_network *network, const char *interfaces)
{
    struct hba_reader reader;
    struct hba_address address;
    struct hba_line line;

    if (rule->origin == HBA_ORIGIN_NETWORK) {
        return networks_meet(&rule->network, network);
    }
    if (rule->origin == HBA_ORIGIN_ALL || interfaces == NULL) {
        return true;
    }
    reader = hba_reader_begin(interfaces, HBA_MAJOR_UNKNOWN);
    while (hba_next_line(&reader, &line) &&
           hba_take_address(&line.span, &address) == HBA_FAULT_NONE) {
        if (rule->origin == HBA_ORIGIN_SAMEHOST) {
            memset(&address.network.mask, 0xff, sizeof address.network.mask);
        }
        if (!ip_is_loopback(&address.network.address) && networks_meet(&address.network, network)) {
            return true;
        }
    }
    return false;
}

/* Whether both rules match some client. */
static bool rules_meet(const struct rule *a, const struct rule *b, const char *interfaces)
{
    if ((!text_equal(a->type, b->type) && !text_equal(a->type, "host") &&
         !text_equal(b->type, "host")) ||
        !names_meet(a->databases, b->databases) || !names_meet(a->users, b->users)) {
        return false;
    }
    if (a->origin == HBA_ORIGIN_NETWORK) {
        return meets_network(b, &a->network, interfaces);
    }
    if (b->origin == HBA_ORIGIN_NETWORK) {
        return meets_network(a, &b->network, interfaces);
    }
    return true;
}

static bool match_alike(const struct rule *a, const struct rule *b)
{
    return text_equal(a->type, b->type) && text_equal(a->databases, b->databases) &&
           text_equal(a->users, b->users) && a->origin == b->origin &&
           (a->origin != HBA_ORIGIN_NETWORK ||
            (ip_equal(&a->network.address, &b->network.address) &&
             ip_equal(&a->network.mask, &b->network.mask)));
}

/* The user may have copied the line to a place above the `reject`, in place of moving it. */
static bool stands_above(const struct pooler_hba *source, const struct rule *rule, uint32_t number)
{
    struct hba_reader reader = begin_reading(source);
    struct hba_line line;
    struct rule other;

    while (next_rule(&reader, &line, &other) && line.number < number) {
        if (admits(source, &other) && match_alike(&other, rule)) {
            return true;
        }
    }
    return false;
}

/* `below` reads the lines below the `reject`. It moves on to the first one that admits somebody, so
 * that a long row of lines for groups is not read again for each of them. */
static void find_hidden(
    const struct pooler_hba *source, const struct rule *rule, struct hba_reader *below,
    struct pooler_reject *reject)
{
    struct hba_reader reader = *below;
    bool has_met_one = false;
    struct hba_line line;
    struct rule other;

    while (next_rule(&reader, &line, &other)) {
        has_met_one = has_met_one || admits(source, &other);
        if (!has_met_one) {
            *below = reader;
        } else if (
            admits(source, &other) && rules_meet(rule, &other, source->interfaces) &&
            !stands_above(source, &other, reject->line.number)) {
            reject->hidden = line;
            return;
        }
    }
}

void pooler_hba_find_rejects(const struct pooler_hba *source, pooler_reject_visitor *visit)
{
    struct hba_reader reader = begin_reading(source);
    struct hba_reader below = reader;
    struct hba_line line;
    struct rule rule;

    while (next_rule(&reader, &line, &rule)) {
        struct pooler_reject reject = {.line = line, .what = rule.obstacle};

        if (below.lines_read < reader.lines_read) {
            below = reader;
        }
        if (rule.is_wider && rule.origin != HBA_ORIGIN_NAME) {
            find_hidden(source, &rule, &below, &reject);
        }
        if (rule.obstacle != NULL) {
            visit(source->owner, &reject);
        }
    }
}
