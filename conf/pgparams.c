#include "conf/pgparams.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/layout.h"
#include "base/text.h"
#include "conf/value.h"

/* The size of a WAL segment that wal_keep_segments is counted in. */
#define SEGMENT_BYTES (INT64_C(16) << 20)

#define SYNC_NAMES "synchronous_standby_names"
#define ISOLATION  "default_transaction_isolation"

enum rule {
    RULE_COUNT, /* A whole number, at least `least`. */
    RULE_BOOL,
    RULE_WAL_LEVEL,
};

/*
 * The parameters that must be the same on all nodes for a standby to be able to follow and
 * to take over: from the cluster-wide settings alone, and on the command line, where
 * neither a file nor ALTER SYSTEM overrides them.
 */
static const struct controlled {
    const char *name;
    const char *fallback; /* NULL: pgparams_input has it. */
    enum rule rule;
    int64_t least;
} controlled[] = {
    {"wal_level",                 "replica", RULE_WAL_LEVEL, 0 },
    {"max_connections",           "100",     RULE_COUNT,     25},
    {"max_locks_per_transaction", NULL,      RULE_COUNT,     32},
    {"max_worker_processes",      "8",       RULE_COUNT,     2 },
    {"max_prepared_transactions", "0",       RULE_COUNT,     0 },
    {"max_wal_senders",           "10",      RULE_COUNT,     3 },
    {"max_replication_slots",     "10",      RULE_COUNT,     4 },
    {"track_commit_timestamp",    "off",     RULE_BOOL,      0 },
    {"wal_log_hints",             "on",      RULE_BOOL,      0 },
};

struct builder {
    struct pgparams *pgparams;
    struct tree *tree;
    const struct pgparams_input *input;
    struct problems *problems;
};

static const struct controlled *find_controlled(const char *name)
{
    for (size_t i = 0; i < ARRAY_SIZE(controlled); i++) {
        if (text_equal_nocase(controlled[i].name, name)) {
            return &controlled[i];
        }
    }
    return NULL;
}

static bool is_one_of(const char *name, const char *const names[], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (text_equal_nocase(names[i], name)) {
            return true;
        }
    }
    return false;
}

static bool is_wal_keep(const char *name)
{
    return text_equal_nocase(name, "wal_keep_segments") || text_equal_nocase(name, "wal_keep_size");
}

#define BY_LISTEN  "change postgresql.listen in the settings file of each node"
#define BY_CTL     "use `pgbatonctl switchover` or `pgbatonctl failover`"
#define NO_TARGETS "it can be set only for a new cluster, in recovery_conf of its bootstrap.method"

/* The parameters that the daemon sets itself, whatever the settings say. */
static const struct own {
    const char *name;
    const char *instead; /* What people can do who want another value. */
} own[] = {
    {"listen_addresses",          BY_LISTEN                                                       },
    {"port",                      BY_LISTEN                                                       },
    {"data_directory",            "change postgresql.data_dir in the settings file of each node"  },
    {"config_file",               "change postgresql.config_dir in the settings file of each node"},
    {"cluster_name",              "it is always the value of scope"                               },
    {"hot_standby",               "it is always on"                                               },
    {"restart_after_crash",       "the cluster decides which node is the primary after a crash"   },
    {"primary_conninfo",
     "change postgresql.authentication.replication in the settings file of each node"             },
    {"primary_slot_name",         "change postgresql.use_slots"                                   },
    {"promote_trigger_file",      BY_CTL                                                          },
    {"trigger_file",              BY_CTL                                                          },
    {"standby_mode",              "every node except the primary is a standby"                    },
    {"recovery_target",           NO_TARGETS                                                      },
    {"recovery_target_action",    NO_TARGETS                                                      },
    {"recovery_target_inclusive", NO_TARGETS                                                      },
    {"recovery_target_lsn",       NO_TARGETS                                                      },
    {"recovery_target_name",      NO_TARGETS                                                      },
    {"recovery_target_time",      NO_TARGETS                                                      },
    {"recovery_target_timeline",  "it is always latest"                                           },
    {"recovery_target_xid",       NO_TARGETS                                                      },
};

static const struct own *find_own(const char *name)
{
    for (size_t i = 0; i < ARRAY_SIZE(own); i++) {
        if (text_equal_nocase(own[i].name, name)) {
            return &own[i];
        }
    }
    return NULL;
}

/* Everybody's files ask for it, and get it, or they ask for nothing: nothing is to be said. */
static bool is_granted(const struct node *node)
{
    const char *value = node_text(node);
    bool truth = false;

    if (value != NULL && value[0] == '\0') {
        return true;
    }
    if (text_equal_nocase(node->key, "recovery_target_timeline")) {
        return value != NULL && text_equal_nocase(value, "latest");
    }
    return (text_equal_nocase(node->key, "hot_standby") ||
            text_equal_nocase(node->key, "standby_mode")) &&
           node_bool(node, &truth) && truth;
}

/* The entry of a value that would have no effect; NULL if it has one or the daemon sets it, too. */
static const struct own *overrules(const struct node *node)
{
    return is_granted(node) ? NULL : find_own(node->key);
}

/* Recovery settings that are the user's to give, in recovery_conf or among the parameters. */
static bool is_recovery(const char *name)
{
    static const char *const names[] = {
        "restore_command", "archive_cleanup_command", "recovery_end_command",
        "recovery_min_apply_delay"};

    return is_one_of(name, names, ARRAY_SIZE(names));
}

static bool obeys(const struct controlled *rule, const char *value)
{
    int64_t count = 0;
    bool truth = false;

    switch (rule->rule) {
    case RULE_COUNT:
        return value_count(value, &count) && count >= rule->least;
    case RULE_BOOL:
        return node_bool(&(struct node){.kind = NODE_STRING, .text = value}, &truth);
    case RULE_WAL_LEVEL:
        return text_equal_nocase(value, "replica") || text_equal_nocase(value, "hot_standby") ||
               text_equal_nocase(value, "logical");
    }
    UNREACHABLE();
}

static void describe_rule(const struct controlled *rule, char *text, size_t size)
{
    switch (rule->rule) {
    case RULE_COUNT:
        (void)snprintf(text, size, "an integer of at least %lld", (long long)rule->least);
        return;
    case RULE_BOOL:
        text_copy_cut(text, size, "true or false");
        return;
    case RULE_WAL_LEVEL:
        text_copy_cut(text, size, "replica or logical");
        return;
    }
    UNREACHABLE();
}

/* As PostgreSQL writes them, so that a value read back from it compares equal. */
static const char *canonical(const struct node *node)
{
    bool truth = false;

    if (node->kind == NODE_BOOL && node_bool(node, &truth)) {
        return truth ? "on" : "off";
    }
    return node->text;
}

const char *pgparams_find(const struct pgparams *pgparams, const char *name)
{
    for (uint32_t i = 0; i < pgparams->count; i++) {
        if (text_equal_nocase(pgparams->items[i].name, name)) {
            return pgparams->items[i].value;
        }
    }
    return NULL;
}

/* Later calls replace earlier ones: role variants stand over the base. */
static void put(struct builder *builder, const char *name, const char *value, bool command_line)
{
    struct pgparams *pgparams = builder->pgparams;

    for (uint32_t i = 0; i < pgparams->count; i++) {
        if (text_equal_nocase(pgparams->items[i].name, name)) {
            pgparams->items[i].value = value;
            return;
        }
    }
    if (pgparams->count == PGPARAMS_MAX) {
        problem_missing(
            builder->problems, NULL, "postgresql.parameters: more than %d; \"%s\" is ignored",
            PGPARAMS_MAX, name);
        return;
    }
    pgparams->items[pgparams->count++] = (struct pgparam){name, value, command_line};
}

static void put_recovery(struct builder *builder, const char *name, const char *value)
{
    struct pgparams *pgparams = builder->pgparams;

    for (uint32_t i = 0; i < pgparams->recovery_count; i++) {
        if (text_equal_nocase(pgparams->recovery[i].name, name)) {
            pgparams->recovery[i].value = value;
            return;
        }
    }
    if (pgparams->recovery_count < PGPARAMS_RECOVERY_MAX) {
        pgparams->recovery[pgparams->recovery_count++] = (struct pgparam){name, value, false};
    } else {
        problem_missing(
            builder->problems, NULL,
            "postgresql.recovery_conf: too many settings; \"%s\" is ignored; move some to "
            "postgresql.parameters",
            name);
    }
}

static const char *print_count(struct builder *builder, int64_t count, const char *unit)
{
    char text[40];
    const char *copy = NULL;

    (void)snprintf(text, sizeof text, "%lld%s", (long long)count, unit);
    copy = tree_text(builder->tree, text);
    return copy == NULL ? "" : copy;
}

static const char *controlled_value(struct builder *builder, const struct controlled *rule)
{
    const struct node *node = tree_child_nocase(builder->input->dynamic_parameters, rule->name);
    const char *value = node_text(node) == NULL ? NULL : canonical(node);
    const char *fallback =
        rule->fallback != NULL ? rule->fallback : builder->input->default_max_locks;
    char wanted[64];

    if (value == NULL) {
        return fallback;
    }
    if (!obeys(rule, value)) {
        describe_rule(rule, wanted, sizeof wanted);
        problem_warning(
            builder->problems, node, "\"%s\" is not %s; %s is used", value, wanted, fallback);
        return fallback;
    }
    /* The old name of the same level. */
    return text_equal_nocase(value, "hot_standby") ? "replica" : value;
}

/* What the control file has of a parameter that a standby must not have less of. */
static int64_t control_value(const struct pgparams_input *input, const char *name)
{
    const struct {
        const char *name;
        int64_t value;
    } known[] = {
        {"max_connections",           input->control.max_connections          },
        {"max_worker_processes",      input->control.max_worker_processes     },
        {"max_wal_senders",           input->control.max_wal_senders          },
        {"max_prepared_transactions", input->control.max_prepared_transactions},
        {"max_locks_per_transaction", input->control.max_locks_per_transaction},
    };

    for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
        if (text_equal(known[i].name, name)) {
            return known[i].value;
        }
    }
    return 0;
}

/*
 * A standby that starts with less than its primary had stops replay with an error, or
 * does not start at all: take the larger value and let the restart be pending.
 */
static const char *raise(struct builder *builder, const char *name, const char *value)
{
    struct pgparams *pgparams = builder->pgparams;
    const int64_t had = control_value(builder->input, name);
    const char *used = NULL;
    int64_t wanted = 0;

    if (!builder->input->starts_as_standby || had == 0 || !value_count(value, &wanted) ||
        wanted >= had) {
        return value;
    }
    ASSERT(pgparams->raised_count < ARRAY_SIZE(pgparams->raised));
    used = print_count(builder, had, "");
    pgparams->raised[pgparams->raised_count++] = (struct pgparams_raised){name, value, used};
    return used;
}

static bool knows(const struct builder *builder, const char *name)
{
    const struct pgparams_input *input = builder->input;

    return strchr(name, '.') != NULL || input->is_known == NULL ||
           input->is_known(input->owner, name);
}

/* What takes the place of a value that PostgreSQL refuses; NULL: nothing. */
static const char *value_before(const struct builder *builder, const char *name)
{
    const struct pgparams_input *input = builder->input;

    return input->value_before == NULL ? NULL
                                       : input->value_before(input->owner, name, builder->tree);
}

static void put_controlled(struct builder *builder)
{
    for (size_t i = 0; i < ARRAY_SIZE(controlled); i++) {
        const char *before =
            knows(builder, controlled[i].name) ? NULL : value_before(builder, controlled[i].name);
        const char *value = before != NULL ? before : controlled_value(builder, &controlled[i]);

        put(builder, controlled[i].name, raise(builder, controlled[i].name, value), true);
    }
}

/* The bytes that wal_keep_segments or wal_keep_size stands for; false if it is wrong. */
static bool wal_keep_bytes(const struct node *node, int64_t *bytes)
{
    const char *text = node_text(node);
    int64_t count = 0;

    if (text == NULL) {
        return false;
    }
    if (text_equal_nocase(node->key, "wal_keep_segments")) {
        *bytes = value_count(text, &count) && count <= INT32_MAX ? count * SEGMENT_BYTES : 0;
    } else if (value_count(text, &count)) {
        *bytes = count <= INT32_MAX ? count << 20 : 0; /* PostgreSQL's unit of it is MB. */
    } else if (!value_bytes(text, bytes)) {
        return false;
    }
    return *bytes >= SEGMENT_BYTES;
}

/* wal_keep_segments is the name that PostgreSQL had for it before version 13. */
static const struct node *find_wal_keep(const struct node *parameters)
{
    const struct node *node = tree_child_nocase(parameters, "wal_keep_size");

    return node != NULL ? node : tree_child_nocase(parameters, "wal_keep_segments");
}

int64_t pgparams_wal_keep_bytes(const struct node *parameters)
{
    int64_t bytes = 0;

    return wal_keep_bytes(find_wal_keep(parameters), &bytes) ? bytes : 8 * SEGMENT_BYTES;
}

static void put_wal_keep(struct builder *builder)
{
    const struct node *parameters = builder->input->dynamic_parameters;
    const struct node *node = find_wal_keep(parameters);
    int64_t bytes = 0;

    if (node != NULL && !wal_keep_bytes(node, &bytes)) {
        problem_warning(
            builder->problems, node, "\"%s\" is not at least 16MB or 1 segment; 128MB is used",
            node_text(node) == NULL ? "" : node->text);
    }
    bytes = pgparams_wal_keep_bytes(parameters);
    put(builder, "wal_keep_size", print_count(builder, bytes >> 20, "MB"), false);
}

static const char *join(struct builder *builder, const char *a, const char *b)
{
    char path[4096];
    struct text text;
    const char *copy = NULL;

    text_init(&text, path, sizeof path);
    text_addf(&text, "%s%s", a, b);
    copy = tree_text(builder->tree, path);
    return copy == NULL ? "" : copy;
}

static void put_fixed(struct builder *builder)
{
    const struct conf_postgresql *postgresql = builder->input->postgresql;

    /* This text alone is inside of the struct, which the caller may have on its stack. */
    put(builder, "listen_addresses", join(builder, postgresql->listen.host, ""), true);
    put(builder, "port", print_count(builder, postgresql->listen.port, ""), true);
    put(builder, "cluster_name", builder->input->scope, true);
    put(builder, "hot_standby", "on", true);
    /* Nobody but the daemon decides whether a crashed primary goes on as one. */
    put(builder, "restart_after_crash", "off", true);
}

/* Why a parameter would keep PostgreSQL from starting, from serving, or from being managed; NULL if
 * it does not. */
static const char *why_deadly(const struct node *node)
{
    const char *value = node_text(node);
    bool is_on = false;

    if (!value_is_parameter(node->key)) {
        return "is not a valid parameter name, and would make the configuration file unreadable; "
               "use letters, digits and _";
    }
    if (value == NULL) {
        return NULL;
    }
    if ((text_equal_nocase(node->key, "promote_trigger_file") ||
         text_equal_nocase(node->key, "trigger_file")) &&
        value[0] != '\0') {
        return "cannot be used, because such a trigger file would create a second primary; use "
               "`pgbatonctl switchover` or `pgbatonctl failover`";
    }
    if (text_equal_nocase(node->key, "db_user_namespace") && node_bool(node, &is_on) && is_on) {
        return "cannot be used, because it would prevent the daemon and the replicas from logging "
               "in; remove it";
    }
    return NULL;
}

static bool is_serializable(const char *value)
{
    return value != NULL && text_equal_nocase(value, "serializable");
}

/* What the primary has of a parameter; NULL: nothing. */
static const struct node *find_for_primary(
    const struct conf_postgresql *postgresql, const char *name)
{
    const struct node *const sections[] = {postgresql->parameters_primary, postgresql->parameters};
    const struct node *found = NULL;

    for (size_t i = 0; i < ARRAY_SIZE(sections) && found == NULL; i++) {
        /* The last one counts, if upper and lower case make two of them. */
        for (const struct node *at = tree_first_entry(sections[i]); at != NULL; at = at->next) {
            found = text_equal_nocase(at->key, name) && node_text(at) != NULL ? at : found;
        }
    }
    return found;
}

const char *pgparams_given_standby_names(const struct conf_postgresql *postgresql)
{
    const struct node *node = find_for_primary(postgresql, SYNC_NAMES);

    return node == NULL ? "" : node->text;
}

bool pgparams_primary_is_serializable(const struct conf_postgresql *postgresql)
{
    return is_serializable(node_text(find_for_primary(postgresql, ISOLATION)));
}

/* Whether `node` is a parameter that is the user's to give; warns if not. */
static bool is_users(struct builder *builder, const struct node *node, bool is_role_variant)
{
    const char *name = node->key;
    const char *why;

    if (node_text(node) == NULL) {
        if (node->kind != NODE_NULL) {
            problem_warning(
                builder->problems, node, "is ignored, because it is not a single value");
        }
        return false;
    }
    if (find_controlled(name) != NULL || is_wal_keep(name)) {
        /* Among the base parameters they have been taken from where they count. */
        if (is_role_variant) {
            problem_warning(
                builder->problems, node,
                "is ignored, because it must be the same for all roles and nodes");
        }
        return false;
    }
    if (text_equal_nocase(name, SYNC_NAMES)) {
        return false; /* See put_sync_names(). */
    }
    why = why_deadly(node);
    if (why != NULL) {
        problem_warning(builder->problems, node, "is ignored: it %s", why);
        return false;
    }
    if (overrules(node) != NULL) {
        problem_warning(builder->problems, node, "is ignored, because the daemon sets it");
    }
    return find_own(name) == NULL;
}

static void put_before(struct builder *builder, const struct node *node)
{
    const char *value = value_before(builder, node->key);

    if (value == NULL) {
        problem_warning(builder->problems, node, "is ignored, because PostgreSQL rejects it");
        return;
    }
    problem_warning(
        builder->problems, node, "remains \"%s\", because PostgreSQL rejects \"%s\"", value,
        canonical(node));
    put(builder, node->key, value, false);
}

static void put_users(struct builder *builder, const struct node *parameters, bool is_role_variant)
{
    for (const struct node *at = tree_first_entry(parameters); at != NULL; at = at->next) {
        if (!is_users(builder, at, is_role_variant)) {
            continue;
        }
        if (is_recovery(at->key)) {
            put_recovery(builder, at->key, canonical(at));
        } else if (!knows(builder, at->key)) {
            put_before(builder, at);
        } else {
            put(builder, at->key, canonical(at), false);
        }
    }
}

/*
 * They count only without synchronous_mode. A standby gets those of the primary: PostgreSQL ignores
 * them there, and after a promotion they count from the first commit on.
 */
static void put_sync_names(struct builder *builder)
{
    const struct node *node = find_for_primary(builder->input->postgresql, SYNC_NAMES);

    if (node == NULL || node->text[0] == '\0') {
        return;
    }
    if (builder->input->is_synchronous) {
        problem_warning(
            builder->problems, node, "is ignored, because synchronous_mode chooses the standbys");
    } else if (knows(builder, SYNC_NAMES)) {
        put(builder, SYNC_NAMES, node->text, false);
    } else {
        put_before(builder, node);
    }
}

/* What this role cannot work with, although another one can. */
static void adjust_to_role(struct builder *builder)
{
    const char *feedback = pgparams_find(builder->pgparams, "hot_standby_feedback");

    /* A standby answers no query with serializable. This is the strictest level that it has. */
    if (builder->input->role != PGPARAMS_ROLE_PRIMARY &&
        is_serializable(pgparams_find(builder->pgparams, ISOLATION))) {
        put(builder, ISOLATION, "repeatable read", false);
    }
    if (builder->input->needs_feedback) {
        bool is_on = true;

        if (feedback != NULL &&
            node_bool(&(struct node){.kind = NODE_STRING, .text = feedback}, &is_on) && !is_on) {
            problem_notice(
                builder->problems, NULL,
                "hot_standby_feedback is enabled despite the settings, because the copies of "
                "logical slots require it");
        }
        put(builder, "hot_standby_feedback", "on", false);
    }
}

static const struct node *by_role(
    enum pgparams_role role, const struct node *primary, const struct node *replica,
    const struct node *standby_leader)
{
    switch (role) {
    case PGPARAMS_ROLE_REPLICA:
        return replica;
    case PGPARAMS_ROLE_PRIMARY:
        return primary;
    case PGPARAMS_ROLE_STANDBY_LEADER:
        return standby_leader;
    }
    UNREACHABLE();
}

/*
 * A file the user names in the parameters is the user's to write. Else the parameter
 * points at the one beside postgresql.conf, whatever the base configuration says.
 */
static bool put_file(struct builder *builder, const char *parameter, const char *file)
{
    const struct conf_postgresql *postgresql = builder->input->postgresql;
    const char *dir = postgresql->config_dir == NULL ? "" : postgresql->config_dir;
    const char *path = join(builder, dir, file);
    const char *users = pgparams_find(builder->pgparams, parameter);

    if (users != NULL && !text_equal(users, path)) {
        return false;
    }
    put(builder, parameter, path, false);
    return true;
}

static void put_access(struct builder *builder)
{
    const struct conf_postgresql *postgresql = builder->input->postgresql;
    struct pgparams *pgparams = builder->pgparams;
    const enum pgparams_role role = builder->input->role;

    pgparams->hba = by_role(
        role, postgresql->pg_hba_primary, postgresql->pg_hba_replica,
        postgresql->pg_hba_standby_leader);
    pgparams->ident = by_role(
        role, postgresql->pg_ident_primary, postgresql->pg_ident_replica,
        postgresql->pg_ident_standby_leader);
    pgparams->hba = pgparams->hba != NULL ? pgparams->hba : postgresql->pg_hba;
    pgparams->ident = pgparams->ident != NULL ? pgparams->ident : postgresql->pg_ident;
    pgparams->hba_managed = put_file(builder, "hba_file", "/pg_hba.conf");
    pgparams->ident_managed = put_file(builder, "ident_file", "/pg_ident.conf");
    pgparams->hba = pgparams->hba_managed ? pgparams->hba : NULL;
    pgparams->ident = pgparams->ident_managed ? pgparams->ident : NULL;
}

static void put_recovery_conf(struct builder *builder)
{
    const struct node *map = builder->input->postgresql->recovery_conf;

    for (const struct node *at = tree_first_entry(map); at != NULL; at = at->next) {
        if (overrules(at) != NULL || text_equal_nocase(at->key, SYNC_NAMES)) {
            problem_warning(builder->problems, at, "is ignored, because the daemon sets it");
        } else if (why_deadly(at) != NULL) {
            problem_warning(builder->problems, at, "is ignored: it %s", why_deadly(at));
        } else if (find_own(at->key) == NULL && node_text(at) != NULL) {
            put_recovery(builder, at->key, canonical(at));
        }
    }
}

static void put_standby_cluster(struct builder *builder)
{
    const struct conf_standby_cluster *standby = builder->input->standby_cluster;

    if (standby == NULL || !standby->active) {
        return;
    }
    if (standby->restore_command != NULL) {
        put_recovery(builder, "restore_command", standby->restore_command);
    }
    if (standby->archive_cleanup_command != NULL) {
        put_recovery(builder, "archive_cleanup_command", standby->archive_cleanup_command);
    }
    if (standby->recovery_min_apply_delay != NULL &&
        builder->input->role == PGPARAMS_ROLE_STANDBY_LEADER) {
        put_recovery(builder, "recovery_min_apply_delay", standby->recovery_min_apply_delay);
    }
}

/* A target left over in some file would end recovery where nobody wants it to. */
static void put_targets(struct builder *builder)
{
    static const char *const emptied[] = {
        "recovery_target", "recovery_target_lsn", "recovery_target_name", "recovery_target_time",
        "recovery_target_xid"};

    put_recovery(builder, "recovery_target_timeline", "latest");
    for (size_t i = 0; i < ARRAY_SIZE(emptied); i++) {
        put_recovery(builder, emptied[i], "");
    }
}

void pgparams_compute(
    struct pgparams *pgparams, struct tree *tree, const struct pgparams_input *input,
    struct problems *problems)
{
    struct builder builder = {pgparams, tree, input, problems};
    const struct conf_postgresql *postgresql = input->postgresql;

    *pgparams = (struct pgparams){.count = 0};
    put_fixed(&builder);
    put_controlled(&builder);
    put_wal_keep(&builder);
    if (postgresql->copy_log) {
        /* What a client cannot choose comes first. */
        put(&builder, "log_line_prefix", "%m [%p] %e %qclient=%h,user=%u,db=%d ", false);
    }
    put_users(&builder, postgresql->parameters, false);
    put_users(
        &builder,
        by_role(
            input->role, postgresql->parameters_primary, postgresql->parameters_replica,
            postgresql->parameters_standby_leader),
        true);
    put_sync_names(&builder);
    adjust_to_role(&builder);
    put_access(&builder);
    put_recovery_conf(&builder);
    put_standby_cluster(&builder);
    put_targets(&builder);
    if (tree_full(tree)) {
        problem_missing(
            problems, NULL, "postgresql: the section is larger than %zu bytes; shorten it",
            tree->size);
    }
}

bool pgparams_is_daemons(const char *name)
{
    return find_own(name) != NULL || is_recovery(name) || text_equal_nocase(name, "hba_file") ||
           text_equal_nocase(name, "ident_file") || text_equal_nocase(name, SYNC_NAMES);
}

bool pgparams_ends_recovery(const char *name)
{
    const struct own *found = find_own(name);

    return found != NULL && (text_starts_with(found->name, "recovery_target") ||
                             text_ends_with(found->name, "trigger_file"));
}

/* With this parameter a synchronous_mode does not keep its promise. */
static bool risks_commits(const struct node *node)
{
    bool is_on = true;
    const bool is_off = node_bool(node, &is_on) && !is_on;

    if (text_equal_nocase(node->key, "synchronous_commit")) {
        return is_off || (node->text != NULL && text_equal_nocase(node->text, "local"));
    }
    return text_equal_nocase(node->key, "fsync") && is_off;
}

static bool is_sync_setting(const char *name)
{
    return text_starts_with(name, "synchronous_mode") || text_equal(name, "synchronous_node_count");
}

void pgparams_check_names(
    const struct node *parameters, bool for_primary, bool is_synchronous, struct problems *problems)
{
    for (const struct node *at = tree_first_entry(parameters); at != NULL; at = at->next) {
        const char *why = why_deadly(at);

        if (why != NULL) {
            problem_mistake(problems, at, "%s", why);
        } else if (
            !for_primary && text_equal_nocase(at->key, ISOLATION) &&
            is_serializable(node_text(at))) {
            problem_warning(
                problems, at,
                "is treated as \"repeatable read\", because a standby cannot run queries with "
                "serializable");
        } else if (
            text_equal_nocase(at->key, SYNC_NAMES) && !is_granted(at) &&
            (is_synchronous || !for_primary)) {
            problem_warning(
                problems, at, "has no effect, because %s",
                is_synchronous ? "synchronous_mode chooses the standbys"
                               : "only a primary waits for standbys");
        } else if (is_synchronous && risks_commits(at)) {
            problem_warning(
                problems, at,
                "with \"%s\", acknowledged commits can be lost despite synchronous_mode; specify "
                "\"on\"",
                at->text);
        } else if (is_sync_setting(at->key)) {
            problem_warning(
                problems, at,
                "has no effect here, because it is not a PostgreSQL parameter; set it at the same "
                "level as ttl, in bootstrap.dcs or with `pgbatonctl edit-config -s`");
        }
    }
}

#define SETS_IT "has no effect, because the daemon sets it; %s"

/* `dirs` is a value of unix_socket_directories. Old samples of Patroni have '.' there. */
static bool has_data_dir(const char *dirs)
{
    while (*dirs != '\0') {
        const size_t length = strcspn(dirs, ", ");

        if ((length == 1 && dirs[0] == '.') || (length == 2 && memcmp(dirs, "./", 2) == 0)) {
            return true;
        }
        dirs += length;
        dirs += strspn(dirs, ", ");
    }
    return false;
}

/* Warns of what has no effect, and of what has one that nobody expects. */
static void warn_of_surprise(struct problems *problems, const struct node *node)
{
    const struct own *found = overrules(node);

    if (found != NULL) {
        problem_warning(problems, node, SETS_IT, found->instead);
    } else if (
        text_equal_nocase(node->key, "unix_socket_directories") && has_data_dir(node->text)) {
        /* It takes the socket of its source for a file, and cannot read it. */
        problem_warning(
            problems, node,
            "pg_rewind fails if the socket is in the data directory, and the node then needs a "
            "full clone; specify another directory, such as " LAYOUT_SOCKETS);
    }
}

static bool is_same_value(const struct node *a, const char *b)
{
    return node_text(a) != NULL && b != NULL && text_equal_nocase(canonical(a), b);
}

void pgparams_check_change(
    const struct node *parameters, const struct node *before, bool is_common,
    struct problems *problems)
{
    for (const struct node *at = tree_first_entry(parameters); at != NULL; at = at->next) {
        const struct node *old = tree_child_nocase(before, at->key);
        const struct own *found = overrules(at);

        if (node_text(at) == NULL ||
            (node_text(old) != NULL && is_same_value(at, canonical(old)))) {
            continue;
        }
        if (why_deadly(at) != NULL) {
            continue; /* pgparams_check_names() has said so. */
        }
        if (found != NULL) {
            problem_error(problems, at, SETS_IT, found->instead);
        } else if (!is_common && (find_controlled(at->key) != NULL || is_wal_keep(at->key))) {
            problem_error(
                problems, at,
                "has no effect here, because it must be the same for all roles; move it to "
                "postgresql.parameters");
        }
    }
}

/* A right value that is too low for a cluster. Patroni takes the default for it, and files that
 * were written for Patroni rely on that. */
static bool is_too_low(const struct node *node, const struct controlled *rule)
{
    int64_t number = 0;

    if (rule != NULL && rule->rule == RULE_WAL_LEVEL) {
        return text_equal_nocase(node->text, "minimal");
    }
    if (rule != NULL) {
        return rule->rule == RULE_COUNT && value_count(node->text, &number) && number < rule->least;
    }
    if (!is_wal_keep(node->key) || wal_keep_bytes(node, &number)) {
        return false;
    }
    return value_count(node->text, &number)
               ? number <= INT32_MAX
               : text_equal_nocase(node->key, "wal_keep_size") && value_bytes(node->text, &number);
}

static void warn_of_low(
    struct problems *problems, const struct node *node, const struct controlled *rule)
{
    char wanted[64] = "at least 16MB or 1 segment";

    if (rule != NULL) {
        describe_rule(rule, wanted, sizeof wanted);
    }
    problem_warning(
        problems, node, "\"%s\" is too low, so the default is used; specify %s", node->text,
        wanted);
}

void pgparams_check(const struct node *parameters, struct problems *problems)
{
    for (const struct node *at = tree_first_entry(parameters); at != NULL; at = at->next) {
        const struct controlled *rule = find_controlled(at->key);
        int64_t bytes = 0;

        if (at->kind == NODE_NULL) {
            continue;
        }
        if (at->text == NULL) {
            problem_error(
                problems, at, "%s is not valid; specify a single string%s",
                node_kind_text(at->kind),
                at->kind == NODE_LIST ? ", with commas between its items" : "");
        } else if (is_too_low(at, rule)) {
            warn_of_low(problems, at, rule);
        } else if (rule != NULL && !obeys(rule, at->text)) {
            char wanted[64];

            describe_rule(rule, wanted, sizeof wanted);
            problem_error(problems, at, "\"%s\" is not valid; specify %s", at->text, wanted);
        } else if (is_wal_keep(at->key) && !wal_keep_bytes(at, &bytes)) {
            problem_error(
                problems, at,
                "\"%s\" is not valid; specify at least 16MB for wal_keep_size, or 1 for "
                "wal_keep_segments",
                at->text);
        } else if (why_deadly(at) == NULL) {
            warn_of_surprise(problems, at);
        }
    }
}

static bool counts_anyway(const struct node *node, const struct node *cluster)
{
    const struct controlled *rule = find_controlled(node->key);
    const struct node *decided = tree_child_nocase(cluster, node->key);

    if (decided != NULL) {
        return node_text(decided) != NULL && is_same_value(node, canonical(decided));
    }
    return rule != NULL && (rule->fallback == NULL || is_same_value(node, rule->fallback) ||
                            (rule->rule == RULE_WAL_LEVEL && is_same_value(node, "hot_standby")));
}

bool pgparams_is_shared(const char *name)
{
    return find_controlled(name) != NULL || is_wal_keep(name);
}

void pgparams_check_local(
    const struct node *parameters, const struct node *cluster, bool is_all,
    struct problems *problems)
{
    for (const struct node *at = tree_first_entry(parameters); at != NULL; at = at->next) {
        if (node_text(at) == NULL) {
            continue;
        }
        if (pgparams_is_shared(at->key) && !counts_anyway(at, cluster)) {
            problem_warning(
                problems, at,
                "has no effect here, because it must be the same on all nodes; set it in "
                "bootstrap.dcs.postgresql.parameters for a new cluster, or change it with "
                "edit-config");
        } else if (is_all) {
            warn_of_surprise(problems, at);
        }
    }
}
