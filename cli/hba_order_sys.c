#include "cli/hba_order_sys.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/name.h"
#include "cli/kit/place_sys.h"
#include "cli/kit/samenet_sys.h"
#include "cli/member.h"
#include "cli/output/visible.h"

#define WARNINGS_MAX 10

/* --- The list --- */

struct hba_entry hba_order_entry(const char *text)
{
    const struct hba_line line = hba_first_line(text, HBA_MAJOR_UNKNOWN);
    const struct hba_rule rule = hba_rule_parse(line.span);

    return (struct hba_entry){text, rule, rule.kind == HBA_KIND_RULE && !line.is_open};
}

void hba_order_insert(struct hba_order *order, size_t at, struct hba_entry entry)
{
    struct hba_entry *grown = realloc(order->entries, (order->count + 1) * sizeof *grown);

    ASSERT(grown != NULL);
    memmove(&grown[at + 1], &grown[at], (order->count - at) * sizeof *grown);
    grown[at] = entry;
    order->entries = grown;
    order->count++;
}

struct hba_entry hba_order_remove(struct hba_order *order, size_t at)
{
    struct hba_entry *entries = order->entries;
    const struct hba_entry removed = entries[at];

    order->count--;
    memmove(&entries[at], &entries[at + 1], (order->count - at) * sizeof *entries);
    return removed;
}

struct hba_order hba_order_read(struct tree *tree, const struct node *lines)
{
    struct hba_order order = {.count = 0};

    for (const struct node *at = lines == NULL ? NULL : lines->first; at != NULL; at = at->next) {
        const char *item = node_text(at) == NULL ? "" : at->text;
        struct hba_reader reader = hba_reader_begin(item, HBA_MAJOR_UNKNOWN);
        struct hba_line line;

        if (strchr(item, '\n') == NULL) {
            hba_order_insert(&order, order.count, hba_order_entry(item));
            continue;
        }
        while (hba_next_line(&reader, &line)) {
            const char *text = tree_text_n(tree, line.span.text, line.span.length);

            hba_order_insert(&order, order.count, hba_order_entry(text == NULL ? "" : text));
        }
    }
    return order;
}

struct node *hba_order_write(struct tree *tree, const struct hba_order *order)
{
    struct node *lines = tree_list(tree);

    for (size_t i = 0; i < order->count && !tree_full(tree); i++) {
        tree_append(lines, tree_string(tree, order->entries[i].text));
    }
    return lines;
}

/* --- Two rules --- */

const struct node *hba_order_find_samenet(struct tree *tree, const struct node *cluster)
{
    struct node *networks = NULL;
    struct err unknown;

    for (const struct node *at = member_first(cluster, "members"); at != NULL; at = at->next) {
        if (!member_is_witness(at) && !place_is_near(member_field(at, "host"))) {
            return NULL;
        }
    }
    if (samenet_own_networks(tree, &networks, &unknown) != STATUS_OK) {
        return NULL;
    }
    tree_append(networks, tree_string(tree, "127.0.0.0/8"));
    tree_append(networks, tree_string(tree, "::1/128"));
    return networks;
}

static bool is_samenet_and_network(const struct hba_entry *a, const struct hba_entry *b)
{
    return a->rule.address.origin == HBA_ORIGIN_SAMENET &&
           b->rule.address.origin == HBA_ORIGIN_NETWORK;
}

static struct hba_rule with_network(struct hba_rule rule, const char *network)
{
    struct hba_span rest = hba_first_line(network, HBA_MAJOR_UNKNOWN).span;
    const enum hba_fault fault = hba_take_address(&rest, &rule.address);

    ASSERT(fault == HBA_FAULT_NONE);
    return rule;
}

bool hba_order_covers(
    const struct hba_entry *outer, const struct hba_entry *inner, const struct node *samenet)
{
    if (!outer->is_rule || !inner->is_rule) {
        return false;
    }
    if (samenet == NULL || !is_samenet_and_network(outer, inner)) {
        return hba_rule_covers(&outer->rule, &inner->rule);
    }
    for (const struct node *at = samenet->first; at != NULL; at = at->next) {
        const struct hba_rule one = with_network(outer->rule, at->text);

        if (hba_rule_covers(&one, &inner->rule)) {
            return true;
        }
    }
    return false;
}

bool hba_order_may_overlap(
    const struct hba_entry *a, const struct hba_entry *b, const struct node *samenet)
{
    const struct hba_entry *near = is_samenet_and_network(a, b) ? a : b;
    const struct hba_entry *other = near == a ? b : a;

    if (!a->is_rule || !b->is_rule || hba_rules_overlap(&a->rule, &b->rule) == HBA_APART) {
        return false;
    }
    if (samenet == NULL || !is_samenet_and_network(near, other)) {
        return true;
    }
    for (const struct node *at = samenet->first; at != NULL; at = at->next) {
        const struct hba_rule one = with_network(near->rule, at->text);

        if (hba_rules_overlap(&one, &other->rule) != HBA_APART) {
            return true;
        }
    }
    return false;
}

size_t hba_order_find_cover(
    const struct hba_order *order, const struct hba_entry *entry, const struct node *samenet)
{
    size_t at = 0;

    while (at < order->count && !hba_order_covers(&order->entries[at], entry, samenet)) {
        at++;
    }
    return at;
}

void hba_order_quote(const struct hba_entry *entry, struct text *out)
{
    const struct hba_rule *rule = &entry->rule;

    text_add(out, "\"");
    visible_add_bytes(
        out, rule->type_field.text,
        (size_t)(rule->method.text - rule->type_field.text) + rule->method.length);
    text_add(out, "\"");
}

/* --- The warnings --- */

static bool has_same_method(const struct hba_rule *a, const struct hba_rule *b)
{
    return hba_words_equal(a->method, b->method) && hba_words_equal(a->options, b->options);
}

/* An earlier rule that is narrower in each field is an exception, and is meant. */
static bool undercuts(
    const struct hba_entry *earlier, const struct hba_entry *reject, const struct node *samenet)
{
    return hba_rule_rejects(&reject->rule) && !hba_rule_rejects(&earlier->rule) &&
           hba_order_may_overlap(earlier, reject, samenet) &&
           !hba_order_covers(reject, earlier, samenet);
}

struct hiding {
    const struct hba_entry *by; /* NULL: the rule does what it says. */
    bool is_whole;
};

/* A rule below a wider one with the same method does no harm, and `setup` writes such rules for the
 * nodes. Only the entries from `from` to `until` are compared with it. */
static struct hiding find_hiding(
    const struct hba_order *order, const struct hba_entry *entry, size_t from, size_t until,
    const struct node *samenet)
{
    struct hiding hiding = {.by = NULL};

    for (size_t i = from; i < until; i++) {
        const struct hba_entry *earlier = &order->entries[i];

        if (hba_order_covers(earlier, entry, samenet)) {
            return has_same_method(&earlier->rule, &entry->rule) ? hiding
                                                                 : (struct hiding){earlier, true};
        }
        if (hiding.by == NULL && undercuts(earlier, entry, samenet)) {
            hiding.by = earlier;
        }
    }
    return hiding;
}

static bool was_hidden(
    const struct hba_order *old, const struct hba_entry *entry, struct hiding now,
    const struct node *samenet)
{
    for (size_t i = 0; i < old->count; i++) {
        if (text_equal(old->entries[i].text, entry->text)) {
            const struct hiding then = find_hiding(old, entry, 0, i, samenet);

            return then.by != NULL && (then.is_whole || !now.is_whole);
        }
    }
    return false;
}

static void warn(
    const char *key, const struct hba_entry *entry, struct hiding hiding, struct text *out)
{
    text_add(out, "Warning: the rule ");
    hba_order_quote(entry, out);
    text_addf(
        out,
        hiding.is_whole ? " in %s can never match, because the earlier rule "
                        : " in %s does not apply to the logins that the earlier rule ",
        key);
    hba_order_quote(hiding.by, out);
    text_add(out, hiding.is_whole ? " matches all of its logins. " : " allows. ");
    text_add(
        out, hba_rule_rejects(&entry->rule) ? "Move it above that rule, or add it with `" CTL_NAME
                                              " admit --reject`\n"
                                            : "Move it above that rule, or remove it\n");
}

/* A list may have thousands of rules, so a pair is skipped if both lie in its unchanged ends. */
static void tell_of_list(
    const char *key, const struct hba_order *old, const struct hba_order *now,
    const struct node *samenet, struct text *out)
{
    size_t first = 0;
    size_t end = now->count;
    uint32_t count = 0;

    while (first < end && first < old->count &&
           text_equal(old->entries[first].text, now->entries[first].text)) {
        first++;
    }
    for (size_t old_end = old->count;
         end > first && old_end > first &&
         text_equal(old->entries[old_end - 1].text, now->entries[end - 1].text);
         old_end--) {
        end--;
    }
    for (size_t i = first; i < now->count; i++) {
        const struct hba_entry *entry = &now->entries[i];
        struct hiding hiding;

        if (i >= end && find_hiding(now, entry, first, end, samenet).by == NULL) {
            continue;
        }
        hiding = find_hiding(now, entry, 0, i, samenet);
        if (hiding.by == NULL || was_hidden(old, entry, hiding, samenet)) {
            continue;
        }
        if (++count > WARNINGS_MAX) {
            text_addf(out, "Warning: earlier rules hide further rules in %s\n", key);
            return;
        }
        warn(key, entry, hiding, out);
    }
}

void hba_order_tell(
    struct tree *tree, const struct node *cluster, const struct node *before,
    const struct node *wanted, struct text *out)
{
    static const char *const keys[] = {
        "pg_hba", "pg_hba_primary", "pg_hba_replica", "pg_hba_standby_leader"};

    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        const struct node *was = tree_child(tree_child(before, "postgresql"), keys[i]);
        const struct node *lines = tree_child(tree_child(wanted, "postgresql"), keys[i]);

        if (lines != NULL && (was == NULL || !tree_equal(was, lines))) {
            const struct hba_order old = hba_order_read(tree, was);
            const struct hba_order now = hba_order_read(tree, lines);

            tell_of_list(keys[i], &old, &now, hba_order_find_samenet(tree, cluster), out);
            free(old.entries);
            free(now.entries);
        }
    }
}
