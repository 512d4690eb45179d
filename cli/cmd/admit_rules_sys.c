#include "cli/cmd/admit_rules_sys.h"

#include <stdlib.h>
#include <string.h>

#include "base/name.h"
#include "cli/kit/samenet_sys.h"
#include "cli/output/visible.h"
#include "conf/hba.h"
#include "conf/limits.h"

#define NAME_BYTES_MAX 63
#define LINE_SIZE      8192
#define QUOTED_SIZE    300
#define PLAIN_BYTES    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-."
#define BY_HAND        "`" CTL_NAME " edit-config`"

/* --- Spelling --- */

static bool needs_quotes(const char *name)
{
    const enum hba_name kind = hba_database_name(hba_first_line(name, HBA_MAJOR_UNKNOWN).span);

    return name[strspn(name, PLAIN_BYTES)] != '\0' || kind == HBA_NAME_SAMEUSER ||
           kind == HBA_NAME_GROUP;
}

enum status admit_spell_name(
    struct tree *tree, const char *option, const char *typed, const char **field, struct err *err)
{
    char bytes[2 * NAME_BYTES_MAX + 3];
    struct text text;

    *field = typed == NULL ? "all" : typed;
    if (typed == NULL) {
        return STATUS_OK;
    }
    if (typed[0] == '\0' || strlen(typed) > NAME_BYTES_MAX || !visible_is_plain(typed)) {
        return ERR(
            err, INVALID, "%s: specify a name of 1 to %d bytes, without control characters", option,
            NAME_BYTES_MAX);
    }
    if (strchr(typed, ',') != NULL || strchr("+/@", typed[0]) != NULL) {
        return ERR(
            err, INVALID,
            "%s %s: specify one name. For a list, a group, a file or a pattern, use " BY_HAND,
            option, typed);
    }
    if (!needs_quotes(typed)) {
        return STATUS_OK;
    }
    text_init(&text, bytes, sizeof bytes);
    text_add(&text, "\"");
    for (const char *at = typed; *at != '\0'; at++) {
        text_add_bytes(&text, *at == '"' ? "\"\"" : at, *at == '"' ? 2 : 1);
    }
    text_add(&text, "\"");
    *field = tree_text(tree, bytes);
    return *field == NULL ? ERR(err, FULL, "out of memory") : STATUS_OK;
}

/* The type, the method and the options are those of `model`. */
static struct hba_entry make_like(
    struct tree *tree, struct admit_logins logins, const struct hba_rule *model)
{
    const struct hba_span last = model->options.length > 0 ? model->options : model->method;
    char bytes[LINE_SIZE];
    const char *line;
    struct text text;

    text_init(&text, bytes, sizeof bytes);
    hba_add_word(&text, model->type_field);
    text_addf(&text, " %s %s %s ", logins.database, logins.role, logins.address);
    text_add_bytes(
        &text, model->method.text, (size_t)(last.text - model->method.text) + last.length);
    line = text_overflowed(&text) ? NULL : tree_text(tree, bytes);
    return hba_order_entry(line == NULL ? "" : line);
}

struct hba_entry admit_make_rule(struct tree *tree, struct admit_logins logins, const char *method)
{
    char bytes[64];
    struct hba_rule model;

    text_print(bytes, sizeof bytes, "host all all all %s", method);
    model = hba_rule_of(bytes, HBA_MAJOR_UNKNOWN);
    return make_like(tree, logins, &model);
}

static const char *quote(const struct hba_entry *entry, char bytes[QUOTED_SIZE])
{
    struct text text;

    text_init(&text, bytes, QUOTED_SIZE);
    hba_order_quote(entry, &text);
    return bytes;
}

/* --- Comparing --- */

static bool rejects(const struct hba_entry *entry)
{
    return entry->is_rule && hba_rule_rejects(&entry->rule);
}

static struct hba_entry with_any_encryption(struct hba_entry entry)
{
    entry.is_rule = entry.is_rule && hba_rule_is_for_tcp(&entry.rule);
    entry.rule.type = HBA_TYPE_HOST;
    return entry;
}

static bool has_same_logins(const struct hba_entry *a, const struct hba_entry *b)
{
    const struct hba_entry first = with_any_encryption(*a);
    const struct hba_entry second = with_any_encryption(*b);

    return hba_order_covers(&first, &second, NULL) && hba_order_covers(&second, &first, NULL);
}

static void note_change(struct admit_rules *rules, struct hba_entry entry)
{
    hba_order_insert(&rules->changed, rules->changed.count, entry);
}

/* --- Rules that allow --- */

/* False if the move would change what happens to some login. */
static bool can_lift(const struct admit_rules *rules, size_t from, size_t to)
{
    const struct hba_entry *entries = rules->order.entries;

    for (size_t i = to; i < from; i++) {
        if (entries[i].is_rule
                ? !(rejects(&entries[i]) && rejects(&entries[from])) &&
                      hba_order_may_overlap(&entries[i], &entries[from], rules->samenet)
                : entries[i].rule.kind != HBA_KIND_BLANK) {
            return false;
        }
    }
    return true;
}

/* The entry becomes an exception from the reject at `at`. It must not also bypass a later rule that
 * is stricter with some of its logins, so such rules move above it. */
static enum status put_above_reject(
    struct admit_rules *rules, struct hba_entry entry, size_t at, struct err *err)
{
    struct hba_order *order = &rules->order;
    char quoted[2][QUOTED_SIZE];

    for (size_t i = at; i < order->count; i++) {
        const struct hba_entry *later = &order->entries[i];

        if (rejects(later) && has_same_logins(later, &entry)) {
            return ERR(
                err, REFUSED,
                "the rule %s rejects exactly these logins. First remove it with `" CTL_NAME
                " admit --remove --reject`",
                quote(later, quoted[0]));
        }
        if (!hba_order_may_overlap(later, &entry, rules->samenet) ||
            hba_order_covers(later, &entry, rules->samenet) || hba_method_is_plain(&later->rule)) {
            continue;
        }
        if (!can_lift(rules, i, at)) {
            return ERR(
                err, REFUSED,
                "the new rule must come before %s, and would then also override %s. Order the "
                "rules yourself with " BY_HAND,
                quote(&order->entries[at], quoted[0]), quote(later, quoted[1]));
        }
        hba_order_insert(order, at++, hba_order_remove(order, i));
    }
    hba_order_insert(order, at, entry);
    return STATUS_OK;
}

/* The first rule that allows these logins, with or without TLS; NULL: none. */
static const struct hba_entry *find_allowing(
    const struct admit_rules *rules, struct admit_logins logins)
{
    const struct hba_entry wanted = admit_make_rule(rules->tree, logins, "reject");

    for (size_t i = 0; i < rules->order.count; i++) {
        const struct hba_entry one = with_any_encryption(rules->order.entries[i]);

        if (!rejects(&one) && hba_order_covers(&one, &wanted, rules->samenet)) {
            return &rules->order.entries[i];
        }
    }
    return NULL;
}

/* The logins keep the method that they have, or get that of the nodes' own network. A new network
 * never gets `trust`. */
static struct hba_entry make_allowing(const struct admit_rules *rules, struct admit_logins logins)
{
    const struct hba_entry *own = find_allowing(rules, logins);
    const struct hba_entry *near =
        find_allowing(rules, (struct admit_logins){logins.database, logins.role, "samenet"});
    const struct hba_entry usual = hba_order_entry(
        hba_demands_tls(hba_order_write(rules->tree, &rules->order))
            ? "hostssl all all all scram-sha-256"
            : "host all all all scram-sha-256");

    if (own == NULL) {
        own = near != NULL && !hba_is(near->rule.method, "trust") ? near : &usual;
    }
    return make_like(rules->tree, logins, &own->rule);
}

enum status admit_allow(struct admit_rules *rules, struct admit_logins logins, struct err *err)
{
    const struct hba_entry entry = make_allowing(rules, logins);
    struct hba_order *order = &rules->order;
    const size_t at = hba_order_find_cover(order, &entry, rules->samenet);

    if (!entry.is_rule) {
        return ERR(err, INVALID, "the rule would be too long; add it with " BY_HAND);
    }
    if (at < order->count && rejects(&order->entries[at])) {
        note_change(rules, entry);
        return put_above_reject(rules, entry, at, err);
    }
    for (size_t i = at; i < order->count; i++) {
        if (!rejects(&order->entries[i]) && has_same_logins(&order->entries[i], &entry)) {
            return STATUS_OK;
        }
    }
    note_change(rules, entry);
    hba_order_insert(order, at, entry);
    return STATUS_OK;
}

static bool rejects_network(const struct hba_entry *entry)
{
    return rejects(entry) && entry->rule.address.origin == HBA_ORIGIN_NETWORK;
}

/* A copy stands below its rule for samenet, where a reject of a wider network may hide it. */
static enum status settle_copy(
    struct admit_rules *rules, const struct hba_order *bans, struct hba_entry copy, struct err *err)
{
    struct hba_order *order = &rules->order;
    size_t own = order->count - 1;
    size_t at;

    if (rejects(&copy) || hba_order_find_cover(bans, &copy, NULL) == bans->count) {
        note_change(rules, copy);
        return STATUS_OK;
    }
    while (!text_equal(order->entries[own].text, copy.text)) {
        own--;
    }
    at = hba_order_find_cover(order, &copy, NULL);
    if (at < own && text_equal(order->entries[at].text, copy.text)) { /* From an earlier run. */
        (void)hba_order_remove(order, own);
        return STATUS_OK;
    }
    note_change(rules, copy);
    if (at >= own || !rejects_network(&order->entries[at])) {
        return STATUS_OK;
    }
    return put_above_reject(rules, hba_order_remove(order, own), at, err);
}

static size_t count_bytes(const struct node *lines)
{
    size_t count = 0;

    for (const struct node *at = lines->first; at != NULL; at = at->next) {
        count += strlen(at->text);
    }
    return count;
}

enum status admit_like_samenet(
    struct admit_rules *rules, const struct node *networks, struct err *err)
{
    struct tree *tree = rules->tree;
    struct node *added = tree_list(tree);
    struct hba_order bans = {.count = 0};
    struct hba_order copies;
    const struct node *lines;
    enum status status = STATUS_OK;

    for (size_t i = 0; i < rules->order.count; i++) {
        if (rejects_network(&rules->order.entries[i])) {
            hba_order_insert(&bans, bans.count, rules->order.entries[i]);
        }
    }
    lines = samenet_admit(tree, hba_order_write(tree, &rules->order), networks, added);
    if (tree_full(tree) || count_bytes(added) > LIMITS_CONFIG_BYTES) {
        free(bans.entries);
        return ERR(err, FULL, "the copied rules do not fit into the configuration");
    }
    free(rules->order.entries);
    rules->order = hba_order_read(tree, lines);
    copies = hba_order_read(tree, added);
    for (size_t i = 0; i < copies.count && status == STATUS_OK && !tree_full(tree); i++) {
        status = settle_copy(rules, &bans, copies.entries[i], err);
    }
    free(copies.entries);
    free(bans.entries);
    return status;
}

/* --- Rejecting and removing --- */

void admit_reject(struct admit_rules *rules, struct admit_logins logins)
{
    const struct hba_entry entry = admit_make_rule(rules->tree, logins, "reject");
    struct hba_order *order = &rules->order;
    bool is_bypassed = false;

    for (size_t i = 0; i < order->count; i++) {
        const struct hba_entry *one = &order->entries[i];

        if (rejects(one) && one->rule.type == HBA_TYPE_HOST && has_same_logins(one, &entry)) {
            if (!is_bypassed) {
                return;
            }
            (void)hba_order_remove(order, i);
            break;
        }
        is_bypassed |= one->is_rule ? !rejects(one) && hba_order_may_overlap(one, &entry, NULL)
                                    : one->rule.kind != HBA_KIND_BLANK;
    }
    note_change(rules, entry);
    hba_order_insert(order, 0, entry);
}

/* True if the entry at `at` has this address, and the databases and users of a client rule for
 * samenet. That rule is usually just above it, so the search goes upwards. */
static bool is_copy(const struct hba_order *order, size_t at, const struct hba_address *address)
{
    const struct hba_entry *entry = &order->entries[at];

    for (size_t back = 0; back < order->count; back++) {
        struct hba_entry model = order->entries[(at + order->count - back) % order->count];

        if (model.rule.address.origin == HBA_ORIGIN_SAMENET &&
            !hba_rule_lists_replication(&model.rule)) {
            model.rule.address = *address;
            if (has_same_logins(&model, entry)) {
                return true;
            }
        }
    }
    return false;
}

static bool has_address(const struct hba_entry *entry, const struct hba_entry *wanted)
{
    struct hba_entry moved = *entry;

    moved.rule.address = wanted->rule.address;
    return has_same_logins(entry, &moved);
}

void admit_note_present(struct admit_rules *rules, struct admit_logins logins)
{
    const struct hba_entry wanted = admit_make_rule(rules->tree, logins, "reject");

    for (size_t i = 0; i < rules->order.count; i++) {
        const struct hba_entry *one = &rules->order.entries[i];

        if (!rejects(one) && hba_order_covers(&wanted, one, NULL) && has_address(one, &wanted)) {
            hba_order_insert(&rules->present, rules->present.count, *one);
        }
    }
}

static enum status refuse_missing(
    const struct admit_rules *rules, struct admit_logins logins, enum admit_removal removal,
    struct err *err)
{
    const struct hba_entry wanted = admit_make_rule(rules->tree, logins, "reject");
    const struct hba_entry *similar = NULL;
    char quoted[QUOTED_SIZE];

    for (size_t i = 0; i < rules->order.count; i++) {
        const struct hba_entry *one = &rules->order.entries[i];

        if (has_same_logins(one, &wanted) || (similar == NULL && has_address(one, &wanted))) {
            similar = one;
        }
    }
    return ERR(
        err, NOT_FOUND,
        "pg_hba has no rule that %s role %s in database %s from %s, so nothing was changed. %s%s",
        removal == ADMIT_REMOVE_REJECT ? "rejects" : "allows", logins.role, logins.database,
        logins.address,
        similar == NULL ? "`" CTL_NAME " show-config` lists the rules"
                        : "Specify --role, --database and --reject as in the rule, such as ",
        similar == NULL ? "" : quote(similar, quoted));
}

enum status admit_remove(
    struct admit_rules *rules, struct admit_logins logins, enum admit_removal removal,
    struct err *err)
{
    const struct hba_entry wanted = admit_make_rule(rules->tree, logins, "reject");
    struct hba_order *order = &rules->order;
    const size_t count = order->count;

    for (size_t i = 0; i < order->count;) {
        const struct hba_entry *one = &order->entries[i];

        if (rejects(one) == (removal == ADMIT_REMOVE_REJECT) && has_address(one, &wanted) &&
            (has_same_logins(one, &wanted) ||
             (removal == ADMIT_REMOVE_COPIES && is_copy(order, i, &wanted.rule.address)))) {
            note_change(rules, hba_order_remove(order, i));
        } else {
            i++;
        }
    }
    return order->count < count ? STATUS_OK : refuse_missing(rules, logins, removal, err);
}
