#include "pgctl/datadir/hba_rule_sys.h"

#include <stdlib.h>
#include <string.h>

#include "base/ip_sys.h"

#define BLANKS  " \t\r"
#define V4_BITS 32u
#define V6_BITS 128u

static bool is_same(struct hba_field a, struct hba_field b)
{
    return a.length == b.length && strncmp(a.text, b.text, a.length) == 0;
}

bool hba_field_is(struct hba_field field, const char *text)
{
    return is_same(field, (struct hba_field){text, strlen(text)});
}

/* --- Reading. --- */

/* Takes one item of a list, and the comma behind it. It is empty at the end of the list. */
static struct hba_field take_item(const char **at)
{
    struct hba_field item = {.text = *at};
    bool in_quotes = false;

    while (**at != '\0' && (in_quotes || strchr(BLANKS ",#", **at) == NULL)) {
        in_quotes = in_quotes != (**at == '"');
        item.length++;
        (*at)++;
    }
    if (**at == ',') {
        *at += strspn(*at, BLANKS ",");
    }
    return item;
}

static struct hba_field take_field(const char **at)
{
    const char *begin = *at + strspn(*at, BLANKS ",");

    *at = begin;
    while (take_item(at).length > 0) {
    }
    return (struct hba_field){begin, (size_t)(*at - begin)};
}

static struct hba_field unquoted(struct hba_field item)
{
    if (item.length >= 2 && item.text[0] == '"' && item.text[item.length - 1] == '"') {
        return (struct hba_field){item.text + 1, item.length - 2};
    }
    return item;
}

static bool read_ip(const char *begin, size_t length, struct ip *ip)
{
    char bytes[IP_TEXT_SIZE];
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    text_add_bytes(&text, begin, length);
    return !text_overflowed(&text) && ip_parse(bytes, ip);
}

static void set_first_bits(struct ip *mask, unsigned long count)
{
    for (unsigned bit = 0; bit < count && bit < V6_BITS; bit++) {
        mask->bytes[bit / 8] |= (uint8_t)(0x80u >> (bit % 8));
    }
}

/* A network stands in one field or in two: "10.0.0.0/24", or "10.0.0.0 255.255.255.0". */
static void read_address(const char **at, struct hba_rule *rule)
{
    const struct hba_field field = take_field(at);
    const struct hba_field word = unquoted(field);
    const size_t length = strcspn(word.text, BLANKS "/\"");
    unsigned long bits = 0;

    rule->address = field;
    rule->is_network = read_ip(word.text, length, &rule->network);
    if (!rule->is_network) {
        return;
    }
    if (word.text[length] == '/') {
        bits = strtoul(&word.text[length + 1], NULL, 10);
    } else {
        const struct hba_field mask = unquoted(take_field(at));

        rule->is_network = read_ip(mask.text, mask.length, &rule->mask);
        rule->address.length = (size_t)(*at - field.text);
    }
    if (ip_is_v4(&rule->network)) {
        bits += V6_BITS - V4_BITS;
    }
    set_first_bits(&rule->mask, bits);
}

struct hba_rule hba_rule_read(const char *line)
{
    struct hba_rule rule = {.line = line, .address.text = ""};
    const char *at = line;

    rule.type = unquoted(take_field(&at));
    rule.databases = take_field(&at);
    rule.users = take_field(&at);
    if (!hba_field_is(rule.type, "local")) {
        read_address(&at, &rule);
    }
    rule.method = take_field(&at);
    rule.is_readable = rule.method.length > 0;
    return rule;
}

/* --- What two fields share. Each function replaces `own` if `scope` is the narrower one. --- */

static enum hba_overlap narrow_type(struct hba_field *own, struct hba_field scope)
{
    if (is_same(*own, scope)) {
        return HBA_SHARED;
    }
    if (hba_field_is(*own, "local") || hba_field_is(scope, "local")) {
        return HBA_APART;
    }
    if (hba_field_is(scope, "host")) {
        return HBA_SHARED;
    }
    if (hba_field_is(*own, "host")) {
        *own = scope;
        return HBA_SHARED;
    }
    if ((hba_field_is(*own, "hostssl") && hba_field_is(scope, "hostnossl")) ||
        (hba_field_is(*own, "hostnossl") && hba_field_is(scope, "hostssl"))) {
        return HBA_APART;
    }
    return HBA_UNCERTAIN;
}

/* False for a group, a file, a pattern, and a database that depends on the user. */
static bool is_plain_name(struct hba_field item)
{
    return item.text[0] != '+' && item.text[0] != '@' && unquoted(item).text[0] != '/' &&
           !hba_field_is(item, "sameuser") && !hba_field_is(item, "samerole") &&
           !hba_field_is(item, "samegroup");
}

static enum hba_overlap narrow_name(struct hba_field *own, struct hba_field scope)
{
    if (is_same(*own, scope) || hba_field_is(scope, "all")) {
        return HBA_SHARED;
    }
    if (hba_field_is(*own, "all")) {
        *own = scope;
        return HBA_SHARED;
    }
    if (!is_plain_name(*own) || !is_plain_name(scope)) {
        return HBA_UNCERTAIN;
    }
    return is_same(unquoted(*own), unquoted(scope)) ? HBA_SHARED : HBA_APART;
}

/* "all" does not include replication, but a file may name it. */
static enum hba_overlap narrow_database(struct hba_field *own, struct hba_field scope)
{
    if ((own->text[0] == '@' || scope.text[0] == '@') && !is_same(*own, scope)) {
        return HBA_UNCERTAIN;
    }
    if (hba_field_is(*own, "replication") != hba_field_is(scope, "replication")) {
        return HBA_APART;
    }
    return narrow_name(own, scope);
}

typedef enum hba_overlap item_narrower(struct hba_field *own, struct hba_field scope);

/* Adds a blank, and a list of what each item of `own` shares with each item of `scope`. */
static enum hba_overlap add_shared_items(
    struct hba_field own, struct hba_field scope, item_narrower *narrow, struct text *out)
{
    enum hba_overlap all = HBA_APART;

    for (const char *at = own.text; at < own.text + own.length;) {
        const struct hba_field item = take_item(&at);

        for (const char *other = scope.text; other < scope.text + scope.length;) {
            struct hba_field shared = item;
            const enum hba_overlap overlap = narrow(&shared, take_item(&other));

            if (overlap == HBA_APART) {
                continue;
            }
            text_add(out, all == HBA_APART ? " " : ",");
            text_add_bytes(out, shared.text, shared.length);
            if (all != HBA_UNCERTAIN) {
                all = overlap;
            }
        }
    }
    return all;
}

static bool lies_in(const struct hba_rule *inner, const struct hba_rule *outer)
{
    return memcmp(&inner->mask, &outer->mask, sizeof inner->mask) >= 0 &&
           ip_is_in_network(&inner->network, &outer->network, &outer->mask);
}

static enum hba_overlap narrow_address(struct hba_rule *own, const struct hba_rule *scope)
{
    const bool are_networks = own->is_network && scope->is_network;

    if (is_same(own->address, scope->address) || hba_field_is(scope->address, "all") ||
        (are_networks && lies_in(own, scope))) {
        return HBA_SHARED;
    }
    if (hba_field_is(own->address, "all") || (are_networks && lies_in(scope, own))) {
        own->address = scope->address;
        return HBA_SHARED;
    }
    return are_networks ? HBA_APART : HBA_UNCERTAIN;
}

static enum hba_overlap least(enum hba_overlap a, enum hba_overlap b)
{
    return a < b ? a : b;
}

enum hba_overlap hba_rule_narrow(
    const struct hba_rule *rule, const struct hba_rule *scope, struct text *out)
{
    struct hba_rule own = *rule;
    enum hba_overlap overlap = narrow_type(&own.type, scope->type);

    overlap = least(overlap, narrow_address(&own, scope));
    if (overlap == HBA_APART) {
        return HBA_APART;
    }
    text_add_bytes(out, own.type.text, own.type.length);
    overlap =
        least(overlap, add_shared_items(own.databases, scope->databases, narrow_database, out));
    overlap = least(overlap, add_shared_items(own.users, scope->users, narrow_name, out));
    if (own.address.length > 0) {
        text_add(out, " ");
        text_add_bytes(out, own.address.text, own.address.length);
    }
    text_addf(out, " %s", own.method.text);
    return overlap;
}
