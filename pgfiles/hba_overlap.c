#include "pgfiles/hba_overlap.h"

#include <string.h>

/* --- What two fields share. Each function replaces `own` if `scope` is the narrower one. --- */

static enum hba_overlap narrow_type(struct hba_rule *own, const struct hba_rule *scope)
{
    if (hba_words_equal(own->type_field, scope->type_field)) {
        return HBA_SHARED;
    }
    if (own->type == HBA_TYPE_LOCAL || scope->type == HBA_TYPE_LOCAL) {
        return HBA_APART;
    }
    if (scope->type == HBA_TYPE_HOST) {
        return HBA_SHARED;
    }
    if (own->type == HBA_TYPE_HOST) {
        own->type_field = scope->type_field;
        return HBA_SHARED;
    }
    if ((own->type == HBA_TYPE_HOSTSSL && scope->type == HBA_TYPE_HOSTNOSSL) ||
        (own->type == HBA_TYPE_HOSTNOSSL && scope->type == HBA_TYPE_HOSTSSL)) {
        return HBA_APART;
    }
    return HBA_UNCERTAIN;
}

static enum hba_overlap narrow_name(
    struct hba_span *own, enum hba_name own_name, struct hba_span scope, enum hba_name scope_name)
{
    if ((own_name == scope_name && hba_words_equal(*own, scope)) || scope_name == HBA_NAME_ALL) {
        return HBA_SHARED;
    }
    if (own_name == HBA_NAME_ALL) {
        *own = scope;
        return HBA_SHARED;
    }
    return own_name == HBA_NAME_PLAIN && scope_name == HBA_NAME_PLAIN ? HBA_APART : HBA_UNCERTAIN;
}

static enum hba_overlap narrow_user(struct hba_span *own, struct hba_span scope)
{
    return narrow_name(own, hba_user_name(*own), scope, hba_user_name(scope));
}

/* "all" does not include replication, but a file may name it. */
static enum hba_overlap narrow_database(struct hba_span *own, struct hba_span scope)
{
    const enum hba_name own_name = hba_database_name(*own);
    const enum hba_name scope_name = hba_database_name(scope);

    if ((own_name == HBA_NAME_FILE) != (scope_name == HBA_NAME_FILE)) {
        return HBA_UNCERTAIN;
    }
    if ((own_name == HBA_NAME_REPLICATION) != (scope_name == HBA_NAME_REPLICATION)) {
        return HBA_APART;
    }
    return narrow_name(own, own_name, scope, scope_name);
}

typedef enum hba_overlap item_narrower(struct hba_span *own, struct hba_span scope);

/* Adds a blank, and a list of what each item of `own` shares with each item of `scope`. */
static enum hba_overlap add_shared_items(
    struct hba_span own, struct hba_span scope, item_narrower *narrow, struct text *out)
{
    enum hba_overlap all = HBA_APART;

    for (struct hba_span item = hba_take_word(&own); item.length > 0; item = hba_take_word(&own)) {
        struct hba_span rest = scope;

        for (struct hba_span other = hba_take_word(&rest); other.length > 0;
             other = hba_take_word(&rest)) {
            struct hba_span shared = item;
            const enum hba_overlap overlap = narrow(&shared, other);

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

static bool lies_in(const struct hba_network *inner, const struct hba_network *outer)
{
    return memcmp(&inner->mask, &outer->mask, sizeof inner->mask) >= 0 &&
           ip_is_in_network(&inner->address, &outer->address, &outer->mask);
}

static enum hba_overlap narrow_address(struct hba_address *own, const struct hba_address *scope)
{
    const bool are_networks =
        own->origin == HBA_ORIGIN_NETWORK && scope->origin == HBA_ORIGIN_NETWORK;

    if ((own->origin == scope->origin && hba_words_equal(own->span, scope->span)) ||
        scope->origin == HBA_ORIGIN_ALL ||
        (are_networks && lies_in(&own->network, &scope->network))) {
        return HBA_SHARED;
    }
    if (own->origin == HBA_ORIGIN_ALL ||
        (are_networks && lies_in(&scope->network, &own->network))) {
        *own = *scope;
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
    enum hba_overlap overlap = narrow_type(&own, scope);

    overlap = least(overlap, narrow_address(&own.address, &scope->address));
    if (overlap == HBA_APART) {
        return HBA_APART;
    }
    hba_add_word(out, own.type_field);
    overlap =
        least(overlap, add_shared_items(own.databases, scope->databases, narrow_database, out));
    overlap = least(overlap, add_shared_items(own.users, scope->users, narrow_user, out));
    if (own.address.span.length > 0) {
        text_add(out, " ");
        text_add_bytes(out, own.address.span.text, own.address.span.length);
    }
    text_addf(out, " %s", own.method.text);
    return overlap;
}

/* --- Two rules as a whole. --- */

/* PostgreSQL compares a client only with the networks of its own family. */
static bool differ_in_family(const struct hba_address *a, const struct hba_address *b)
{
    return a->origin == HBA_ORIGIN_NETWORK && b->origin == HBA_ORIGIN_NETWORK &&
           a->network.is_v4 != b->network.is_v4;
}

enum hba_overlap hba_rules_overlap(const struct hba_rule *a, const struct hba_rule *b)
{
    char unused[1];
    struct text out;

    text_init(&out, unused, sizeof unused);
    return differ_in_family(&a->address, &b->address) ? HBA_APART : hba_rule_narrow(a, b, &out);
}

static bool covers_address(const struct hba_address *outer, const struct hba_address *inner)
{
    if (outer->origin == HBA_ORIGIN_NETWORK && inner->origin == HBA_ORIGIN_NETWORK) {
        return !differ_in_family(outer, inner) && lies_in(&inner->network, &outer->network);
    }
    return outer->origin == HBA_ORIGIN_ALL ||
           (outer->origin == inner->origin && hba_words_equal(outer->span, inner->span));
}

/* A word is covered if narrowing leaves it as it is. */
static bool covers_words(struct hba_span outer, struct hba_span inner, item_narrower *narrow)
{
    for (struct hba_span item = hba_take_word(&inner); item.length > 0;
         item = hba_take_word(&inner)) {
        struct hba_span rest = outer;
        bool is_covered = false;

        for (struct hba_span other = hba_take_word(&rest); other.length > 0 && !is_covered;
             other = hba_take_word(&rest)) {
            struct hba_span shared = item;

            is_covered = narrow(&shared, other) == HBA_SHARED && shared.text == item.text;
        }
        if (!is_covered) {
            return false;
        }
    }
    return true;
}

bool hba_rule_covers(const struct hba_rule *outer, const struct hba_rule *inner)
{
    return (outer->type == inner->type ||
            (outer->type == HBA_TYPE_HOST && hba_rule_is_for_tcp(inner))) &&
           covers_address(&outer->address, &inner->address) &&
           covers_words(outer->databases, inner->databases, narrow_database) &&
           covers_words(outer->users, inner->users, narrow_user);
}
