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
