/*
 * pgfiles/hba_rule.h - what a line of pg_hba.conf says. Pure.
 *
 * Only a server knows some mistakes: a method that it was built without, the value of an option, an
 * option that is missing, a bad regular expression, a missing file or interface, and a word or line
 * that is too long for its version. A line with one of those counts as a rule here.
 */
#ifndef PGBATON_PGFILES_HBA_RULE_H
#define PGBATON_PGFILES_HBA_RULE_H

#include "base/ip.h"
#include "pgfiles/hba_line.h"

enum hba_kind {
    HBA_KIND_BLANK, /* Or a comment. */
    HBA_KIND_RULE,
    /* The next two may be valid, and may admit or reject anybody. */
    HBA_KIND_INCLUDE,
    HBA_KIND_UNKNOWN, /* An @file stands for its type, its address or its method. */
    HBA_KIND_INVALID, /* PostgreSQL refuses the whole file. */
};

enum hba_fault {
    HBA_FAULT_NONE,
    HBA_FAULT_TYPE,
    HBA_FAULT_LIST, /* In a field that takes one word. */
    HBA_FAULT_NAME_WITH_MASK,
    HBA_FAULT_NO_MASK,
    HBA_FAULT_MASK,            /* It does not fit the family of the address. */
    HBA_FAULT_METHOD,          /* Unknown in this version, or the line ends before it. */
    HBA_FAULT_METHOD_FOR_TYPE, /* Such as `peer` in a line for `host`. */
    HBA_FAULT_OPTION_FORM,     /* It is not name=value. */
    HBA_FAULT_OPTION,          /* Unknown, or not for this method or type. */
};

enum hba_type {
    HBA_TYPE_NONE,
    HBA_TYPE_LOCAL,
    HBA_TYPE_HOST,
    HBA_TYPE_HOSTSSL,
    HBA_TYPE_HOSTNOSSL,
    HBA_TYPE_HOSTGSSENC,
    HBA_TYPE_HOSTNOGSSENC,
};

enum hba_origin {
    HBA_ORIGIN_NONE, /* The line is for `local`, or its address is missing or wrong. */
    HBA_ORIGIN_ALL,
    HBA_ORIGIN_SAMEHOST,
    HBA_ORIGIN_SAMENET,
    HBA_ORIGIN_NAME,
    HBA_ORIGIN_NETWORK,
};

struct hba_network {
    struct ip address; /* It may have bits beyond the mask, which PostgreSQL ignores. */
    struct ip mask;    /* For IPv4 its first 96 bits are set. */
    bool is_v4;        /* See struct hba_ip for these two. */
    bool is_unusual;
};

struct hba_address {
    enum hba_origin origin;
    struct hba_span span; /* Both of the next two. */
    struct hba_span host; /* The first field, with its "/24". */
    struct hba_span mask; /* Empty unless it is a field of its own. */
    struct hba_network network;
};

/* Even an invalid line has the fields that stand in their places. The others are empty. */
struct hba_rule {
    struct hba_span line;
    enum hba_kind kind;
    enum hba_fault fault;    /* The first one of an invalid line. */
    struct hba_span culprit; /* The field that has it. */
    enum hba_type type;
    struct hba_span type_field;
    struct hba_span databases;
    struct hba_span users;
    struct hba_address address;
    struct hba_span method;
    struct hba_span options; /* From the first one to the last one. */
};

struct hba_rule hba_rule_parse(struct hba_span line);

/* Reads the first line of the text. */
struct hba_rule hba_rule_of(const char *text, uint32_t major);

/* Whether the line has all fields up to its method, so that they tell which logins it is for. */
bool hba_rule_is_whole(const struct hba_rule *rule);

/* True for `host` and its four variants. */
bool hba_rule_is_for_tcp(const struct hba_rule *rule);

bool hba_rule_rejects(const struct hba_rule *rule);

/* True if the right password is all that a login needs, or not even that. */
bool hba_method_is_plain(const struct hba_rule *rule);

/* Takes one field or two: "10.0.0.0/24", or "10.0.0.0 255.255.255.0". */
enum hba_fault hba_take_address(struct hba_span *rest, struct hba_address *address);

/* What a word in the list of databases or of users stands for. */
enum hba_name {
    HBA_NAME_PLAIN,
    HBA_NAME_ALL, /* Among the databases it does not include replication. */
    HBA_NAME_REPLICATION,
    HBA_NAME_SAMEUSER,
    /* Only the server knows whom the next three match. */
    HBA_NAME_GROUP, /* +role, samerole or samegroup. */
    HBA_NAME_FILE,
    HBA_NAME_PATTERN,
};

enum hba_name hba_database_name(struct hba_span word);
enum hba_name hba_user_name(struct hba_span word);

/* Whether the list of databases has the keyword `replication`. */
bool hba_rule_lists_replication(const struct hba_rule *rule);

/* Whether the list of users has the keyword `all`. */
bool hba_rule_lists_all_users(const struct hba_rule *rule);

/* Whether the list of users has this very name. */
bool hba_rule_lists_user(const struct hba_rule *rule, const char *name);

#endif
