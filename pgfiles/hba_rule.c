#include "pgfiles/hba_rule.h"

#include <stdlib.h>
#include <string.h>

#include "pgfiles/hba_address.h"

#define NUMBERS_SIZE 128 /* A longer word is no numeric address. */
#define IP_BITS      128L
#define V4_BITS      32L

#define MAJOR_CLIENTNAME 14
#define MAJOR_OAUTH      18

/* --- The address --- */

static void set_first_bits(struct ip *mask, long count)
{
    for (long bit = 0; bit < count; bit++) {
        mask->bytes[bit / 8] |= (uint8_t)(0x80U >> (bit % 8));
    }
}

/* False if the word is too long. */
static bool copy_word(struct hba_span word, char bytes[NUMBERS_SIZE])
{
    struct text text;

    text_init(&text, bytes, NUMBERS_SIZE);
    hba_add_word(&text, word);
    return !text_overflowed(&text);
}

static enum hba_fault read_prefix(const char *digits, struct hba_network *network)
{
    const long most = network->is_v4 ? V4_BITS : IP_BITS;
    char *end;
    const long bits = strtol(digits, &end, 10);

    if (end == digits || *end != '\0' || bits < 0 || bits > most) {
        return HBA_FAULT_MASK;
    }
    network->is_unusual = network->is_unusual || digits[strspn(digits, "0123456789")] != '\0';
    set_first_bits(&network->mask, IP_BITS - most + bits);
    return HBA_FAULT_NONE;
}

/* A field that is no mask stays in `rest`, because it is most likely the method. */
static enum hba_fault take_mask(struct hba_span *rest, struct hba_address *address)
{
    struct hba_network *network = &address->network;
    struct hba_span behind = *rest;
    const struct hba_span field = hba_take_field(&behind);
    char bytes[NUMBERS_SIZE];
    struct hba_ip mask;

    if (!copy_word(field, bytes) || !hba_ip_parse(bytes, &mask)) {
        return HBA_FAULT_NO_MASK;
    }
    *rest = behind;
    address->mask = field;
    address->span.length = (size_t)(&field.text[field.length] - address->span.text);
    network->mask = mask.ip;
    network->is_unusual = network->is_unusual || mask.is_unusual;
    set_first_bits(&network->mask, network->is_v4 ? IP_BITS - V4_BITS : 0);
    return mask.is_v4 == network->is_v4 ? HBA_FAULT_NONE : HBA_FAULT_MASK;
}

static enum hba_fault take_name_or_network(struct hba_span *rest, struct hba_address *address)
{
    char bytes[NUMBERS_SIZE];
    const bool fits = copy_word(address->host, bytes);
    char *slash = strchr(bytes, '/');
    enum hba_fault fault;
    struct hba_ip ip;

    if (slash != NULL) {
        *slash = '\0';
    }
    if (!fits || !hba_ip_parse(bytes, &ip)) {
        if (hba_word_has(address->host, '/')) {
            return HBA_FAULT_NAME_WITH_MASK;
        }
        address->origin = HBA_ORIGIN_NAME;
        return HBA_FAULT_NONE;
    }
    address->network =
        (struct hba_network){.address = ip.ip, .is_v4 = ip.is_v4, .is_unusual = ip.is_unusual};
    fault = slash != NULL ? read_prefix(&slash[1], &address->network) : take_mask(rest, address);
    if (fault == HBA_FAULT_NONE) {
        address->origin = HBA_ORIGIN_NETWORK;
    }
    return fault;
}

enum hba_fault hba_take_address(struct hba_span *rest, struct hba_address *address)
{
    const struct hba_span field = hba_take_field(rest);

    *address = (struct hba_address){.span = field, .host = field, .mask = field};
    address->mask.length = 0;
    if (hba_is_list(field)) {
        return HBA_FAULT_LIST;
    }
    if (hba_is_keyword(field, "all")) {
        address->origin = HBA_ORIGIN_ALL;
    } else if (hba_is_keyword(field, "samehost")) {
        address->origin = HBA_ORIGIN_SAMEHOST;
    } else if (hba_is_keyword(field, "samenet")) {
        address->origin = HBA_ORIGIN_SAMENET;
    } else if (field.length > 0) {
        return take_name_or_network(rest, address);
    }
    return HBA_FAULT_NONE;
}

/* --- The type, the method and its options --- */

static enum hba_type read_type(struct hba_span field)
{
    static const char *const names[] = {
        [HBA_TYPE_LOCAL] = "local",           [HBA_TYPE_HOST] = "host",
        [HBA_TYPE_HOSTSSL] = "hostssl",       [HBA_TYPE_HOSTNOSSL] = "hostnossl",
        [HBA_TYPE_HOSTGSSENC] = "hostgssenc", [HBA_TYPE_HOSTNOGSSENC] = "hostnogssenc",
    };

    for (size_t i = HBA_TYPE_LOCAL; i < ARRAY_SIZE(names); i++) {
        if (hba_is(field, names[i])) {
            return (enum hba_type)i;
        }
    }
    return HBA_TYPE_NONE;
}

/* `names` ends with NULL. */
static bool is_one_of(struct hba_span field, const char *const *names)
{
    while (*names != NULL && !hba_is(field, *names)) {
        names++;
    }
    return *names != NULL;
}

static enum hba_fault check_method(const struct hba_rule *rule)
{
    static const char *const methods[] = {
        "trust", "reject", "scram-sha-256", "md5",  "password", "gss", "sspi", "ident",
        "peer",  "ldap",   "radius",        "cert", "pam",      "bsd", NULL,
    };
    const struct hba_span method = rule->method;

    if (hba_is_list(method)) {
        return HBA_FAULT_LIST;
    }
    if (!is_one_of(method, methods) && !(method.major >= MAJOR_OAUTH && hba_is(method, "oauth"))) {
        return HBA_FAULT_METHOD;
    }
    if (hba_is(method, rule->type == HBA_TYPE_LOCAL ? "gss" : "peer") ||
        (hba_is(method, "cert") && rule->type != HBA_TYPE_HOSTSSL)) {
        return HBA_FAULT_METHOD_FOR_TYPE;
    }
    return HBA_FAULT_NONE;
}

/* The many options of LDAP and of RADIUS count by their beginning. */
static bool takes_option(const struct hba_rule *rule, struct hba_span word)
{
    static const struct {
        const char *beginning;
        const char *methods[7];
    } options[] = {
        {"map=",                    {"ident", "peer", "gss", "sspi", "cert", "oauth"}},
        {"ldap",                    {"ldap"}                                         },
        {"radius",                  {"radius"}                                       },
        {"pamservice=",             {"pam"}                                          },
        {"pam_use_hostname=",       {"pam"}                                          },
        {"krb_realm=",              {"gss", "sspi"}                                  },
        {"include_realm=",          {"gss", "sspi"}                                  },
        {"compat_realm=",           {"sspi"}                                         },
        {"upn_username=",           {"sspi"}                                         },
        {"issuer=",                 {"oauth"}                                        },
        {"scope=",                  {"oauth"}                                        },
        {"validator",               {"oauth"}                                        },
        {"delegate_ident_mapping=", {"oauth"}                                        },
    };

    for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
        if (hba_word_starts_with(word, options[i].beginning)) {
            return is_one_of(rule->method, options[i].methods);
        }
    }
    return rule->type == HBA_TYPE_HOSTSSL &&
           (hba_word_starts_with(word, "clientcert=") ||
            (word.major >= MAJOR_CLIENTNAME && hba_word_starts_with(word, "clientname=")));
}

static enum hba_fault check_options(const struct hba_rule *rule, struct hba_span field)
{
    for (struct hba_span word = hba_take_word(&field); word.length > 0;
         word = hba_take_word(&field)) {
        if (hba_names_file(word)) {
            continue;
        }
        if (!hba_word_has(word, '=')) {
            return HBA_FAULT_OPTION_FORM;
        }
        if (!takes_option(rule, word)) {
            return HBA_FAULT_OPTION;
        }
    }
    return HBA_FAULT_NONE;
}

/* --- The line --- */

/* The first field that is wrong or unknown decides. */
static void note(struct hba_rule *rule, struct hba_span field, enum hba_fault fault)
{
    if (rule->kind == HBA_KIND_RULE && fault != HBA_FAULT_NONE) {
        rule->kind = HBA_KIND_INVALID;
        rule->fault = fault;
        rule->culprit = field;
    }
}

static void note_file(struct hba_rule *rule, struct hba_span field)
{
    if (rule->kind == HBA_KIND_RULE && hba_names_file(field)) {
        rule->kind = HBA_KIND_UNKNOWN;
    }
}

static void take_type(struct hba_span *rest, struct hba_rule *rule)
{
    const struct hba_span field = hba_take_field(rest);
    struct hba_include include;

    rule->type_field = field;
    rule->type = read_type(field);
    if (field.length == 0) {
        rule->kind = HBA_KIND_BLANK;
    } else if (hba_read_include(rule->line, &include)) {
        rule->kind = HBA_KIND_INCLUDE;
    } else if (rule->type == HBA_TYPE_NONE) {
        note_file(rule, field);
        note(rule, field, hba_is_list(field) ? HBA_FAULT_LIST : HBA_FAULT_TYPE);
    }
}

static void take_options(struct hba_span *rest, struct hba_rule *rule)
{
    struct hba_span field = hba_take_field(rest);

    for (rule->options = field; field.length > 0; field = hba_take_field(rest)) {
        rule->options.length = (size_t)(&field.text[field.length] - rule->options.text);
        note(rule, field, check_options(rule, field));
    }
}

struct hba_rule hba_rule_parse(struct hba_span line)
{
    const struct hba_span none = {.text = line.text, .major = line.major};
    struct hba_rule rule = {
        .line = line,
        .kind = HBA_KIND_RULE,
        .culprit = none,
        .address = {.span = none, .host = none, .mask = none},
    };
    struct hba_span rest = line;
    enum hba_fault of_address = HBA_FAULT_NONE;

    take_type(&rest, &rule);
    rule.databases = hba_take_field(&rest);
    rule.users = hba_take_field(&rest);
    if (rule.type != HBA_TYPE_LOCAL) {
        of_address = hba_take_address(&rest, &rule.address);
    }
    rule.method = hba_take_field(&rest);
    note_file(&rule, rule.address.span);
    note_file(&rule, rule.method);
    note(&rule, rule.address.host, of_address);
    note(&rule, rule.method, check_method(&rule));
    take_options(&rest, &rule);
    return rule;
}

struct hba_rule hba_rule_of(const char *text, uint32_t major)
{
    return hba_rule_parse(hba_first_line(text, major).span);
}

bool hba_rule_is_whole(const struct hba_rule *rule)
{
    return rule->method.length > 0 && rule->kind != HBA_KIND_UNKNOWN;
}

bool hba_rule_is_for_tcp(const struct hba_rule *rule)
{
    return rule->type != HBA_TYPE_NONE && rule->type != HBA_TYPE_LOCAL;
}

bool hba_method_is_plain(const struct hba_rule *rule)
{
    return rule->options.length == 0 &&
           (hba_is(rule->method, "scram-sha-256") || hba_is(rule->method, "md5") ||
            hba_is(rule->method, "password") || hba_is(rule->method, "trust"));
}

bool hba_rule_rejects(const struct hba_rule *rule)
{
    return hba_is(rule->method, "reject");
}

/* --- Names --- */

/* Quotes protect a name from all meanings but that of a regular expression. */
static enum hba_name read_name(struct hba_span word)
{
    if (word.major >= HBA_MAJOR_INCLUDES && hba_word_starts_with(word, "/")) {
        return HBA_NAME_PATTERN;
    }
    if (hba_names_file(word)) {
        return HBA_NAME_FILE;
    }
    return hba_is_keyword(word, "all") ? HBA_NAME_ALL : HBA_NAME_PLAIN;
}

enum hba_name hba_database_name(struct hba_span word)
{
    if (hba_is_keyword(word, "replication")) {
        return HBA_NAME_REPLICATION;
    }
    if (hba_is_keyword(word, "sameuser")) {
        return HBA_NAME_SAMEUSER;
    }
    if (hba_is_keyword(word, "samerole") || hba_is_keyword(word, "samegroup")) {
        return HBA_NAME_GROUP;
    }
    return read_name(word);
}

enum hba_name hba_user_name(struct hba_span word)
{
    return !hba_is_quoted(word) && hba_word_starts_with(word, "+") ? HBA_NAME_GROUP
                                                                   : read_name(word);
}

static bool lists_keyword(struct hba_span list, const char *keyword)
{
    struct hba_span word;

    do {
        word = hba_take_word(&list);
    } while (word.length > 0 && !hba_is_keyword(word, keyword));
    return word.length > 0;
}

bool hba_rule_lists_replication(const struct hba_rule *rule)
{
    return lists_keyword(rule->databases, "replication");
}

bool hba_rule_lists_all_users(const struct hba_rule *rule)
{
    return lists_keyword(rule->users, "all");
}

bool hba_rule_lists_user(const struct hba_rule *rule, const char *name)
{
    struct hba_span list = rule->users;

    for (struct hba_span word = hba_take_word(&list); word.length > 0;
         word = hba_take_word(&list)) {
        if (hba_user_name(word) == HBA_NAME_PLAIN && hba_is(word, name)) {
            return true;
        }
    }
    return false;
}
