#include "cli/restore/copy_rules.h"

#include <string.h>

#include "conf/hba.h"
#include "pgfiles/hba_overlap.h"

/* Whether the copy would read the field as the cluster does. It has neither the cluster's files nor
 * the present members of a role, and its version may know no patterns or continuations. */
static bool is_portable(struct hba_span field, enum hba_name (*kind_of)(struct hba_span))
{
    if (memchr(field.text, '\n', field.length) != NULL) {
        return false;
    }
    for (struct hba_span word = hba_take_word(&field); word.length > 0;
         word = hba_take_word(&field)) {
        const enum hba_name kind = kind_of(word);

        if (kind == HBA_NAME_GROUP || kind == HBA_NAME_FILE || kind == HBA_NAME_PATTERN) {
            return false;
        }
    }
    return true;
}

static void add_field(struct hba_span field, bool is_kept, struct text *out)
{
    text_add(out, " ");
    if (is_kept) {
        text_add_bytes(out, field.text, field.length);
    } else {
        text_add(out, "all");
    }
}

static bool has_portable_address(const struct hba_rule *rule)
{
    return memchr(rule->address.span.text, '\n', rule->address.span.length) == NULL;
}

static bool is_for_everybody(const struct hba_rule *rule)
{
    return hba_rule_lists_all_users(rule) && hba_is_keyword(rule->databases, "all");
}

/* A rule that only demands encryption is no ban, and the copy has no certificate. */
static bool bans(const struct hba_rule *rule)
{
    return hba_rule_is_for_tcp(rule) && hba_rule_rejects(rule) &&
           !((rule->type == HBA_TYPE_HOSTNOSSL || rule->type == HBA_TYPE_HOSTNOGSSENC) &&
             is_for_everybody(rule));
}

/* Each client of the copy has the address 127.0.0.1, wherever it sits. So the ban of a role holds
 * whatever its address. */
static bool add_ban(const struct hba_rule *rule, struct text *out)
{
    const bool has_databases = is_portable(rule->databases, hba_database_name);
    const bool has_users = is_portable(rule->users, hba_user_name);

    text_add(out, "host");
    add_field(rule->databases, has_databases, out);
    add_field(rule->users, has_users, out);
    add_field(
        rule->address.span, hba_rule_lists_all_users(rule) && has_portable_address(rule), out);
    text_add(out, " reject\n");
    return has_databases && has_users;
}

/* A rule that asks for more than a password is no exception for a login with a password. */
static void add_exception(const struct hba_rule *rule, struct text *out)
{
    if (hba_rule_is_for_tcp(rule) && hba_method_is_plain(rule) && has_portable_address(rule) &&
        is_portable(rule->databases, hba_database_name) &&
        is_portable(rule->users, hba_user_name)) {
        text_add(out, "host");
        add_field(rule->databases, true, out);
        add_field(rule->users, true, out);
        add_field(rule->address.span, true, out);
        text_add(out, " md5\n");
    }
}

static bool has_line(const char *text, struct hba_span line)
{
    while (*text != '\0') {
        if (strncmp(text, line.text, line.length) == 0) {
            return true;
        }
        text += strcspn(text, "\n");
        text += *text == '\n';
    }
    return false;
}

static bool is_unreadable(const struct hba_rule *rule)
{
    return rule->kind != HBA_KIND_RULE && rule->kind != HBA_KIND_BLANK;
}

/* The number of the last line that may reject a login. The rules below it do not matter. */
static uint32_t find_last_ban(const struct copy_rules_source *source)
{
    struct hba_reader reader = hba_reader_begin(source->file, source->major);
    struct hba_line line;
    uint32_t last = 0;

    while (hba_next_line(&reader, &line)) {
        const struct hba_rule rule = hba_rule_parse(line.span);

        last = is_unreadable(&rule) || bans(&rule) ? line.number : last;
    }
    return last;
}

/* Whether a ban in the lines up to `last` keeps the rule from admitting anybody. */
static bool is_hidden(
    const struct copy_rules_source *source, const struct hba_rule *rule, uint32_t last)
{
    struct hba_reader reader = hba_reader_begin(source->file, source->major);
    struct hba_line line;

    while (hba_next_line(&reader, &line) && line.number <= last &&
           line.span.text < rule->line.text) {
        const struct hba_rule above = hba_rule_parse(line.span);

        if (bans(&above) && hba_rule_covers(&above, rule)) {
            return true;
        }
    }
    return false;
}

/* Admits on 127.0.0.1 the databases and roles that the file admits with a password from anywhere.
 * False if it omits some, because the copy cannot tell who they are now. */
static bool add_admitted(const struct copy_rules_source *source, uint32_t last, struct text *out)
{
    struct hba_reader reader = hba_reader_begin(source->file, source->major);
    struct hba_line line;
    bool is_exact = true;

    while (hba_next_line(&reader, &line)) {
        const struct hba_rule rule = hba_rule_parse(line.span);

        if (!hba_rule_is_for_tcp(&rule) || hba_rule_rejects(&rule) || !hba_method_is_plain(&rule) ||
            hba_is_keyword(rule.databases, "replication") || is_hidden(source, &rule, last)) {
            continue;
        }
        if (!is_portable(rule.databases, hba_database_name) ||
            !is_portable(rule.users, hba_user_name)) {
            is_exact = false;
            continue;
        }
        text_add(out, "host");
        add_field(rule.databases, true, out);
        add_field(rule.users, true, out);
        text_add(out, " 127.0.0.1/32 md5\n");
        if (is_for_everybody(&rule)) {
            return true;
        }
    }
    return is_exact;
}

bool copy_rules_add(const struct copy_rules_source *source, struct text *out)
{
    const uint32_t last = find_last_ban(source);
    struct hba_reader reader = hba_reader_begin(source->file, source->major);
    struct hba_list list = hba_list_begin(source->configured);
    struct hba_line line;
    struct hba_rule rule;
    bool is_exact = true;

    /* These come first, where a closing reject of everybody would lose its exceptions. */
    while (hba_list_next(&list, &rule)) {
        if (!is_unreadable(&rule) && bans(&rule) && !is_for_everybody(&rule) &&
            !has_line(source->file, rule.line)) {
            is_exact = add_ban(&rule, out) && is_exact;
        }
    }
    while (hba_next_line(&reader, &line) && line.number <= last) {
        rule = hba_rule_parse(line.span);
        if (is_unreadable(&rule)) {
            return false;
        }
        if (bans(&rule)) {
            is_exact = add_ban(&rule, out) && is_exact;
        } else if (!hba_rule_rejects(&rule)) {
            add_exception(&rule, out);
        }
    }
    return add_admitted(source, last, out) && is_exact;
}
