#include "cli/output/rows.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "cli/member.h"
#include "cli/output/outlook.h"
#include "cli/output/topology.h"
#include "cli/output/visible.h"
#include "cli/told_findings.h"
#include "conf/plain.h"
#include "conf/value.h"

#define CELL_SIZE       2048
#define REASON_MAX      50 /* Longer values of a changed parameter are hidden in tables. */
#define POSTGRESQL_PORT "5432"

/* The short table fits into a terminal of 80 columns. All others show everything. */
enum shown {
    SHOWN,
    SHOWN_SHORT,  /* Only in the short table. */
    SHOWN_IF_ANY, /* In every table, but only if a row has it. */
    SHOWN_LONG,   /* Not in the short table. */
    SHOWN_FILLED, /* The same, and only if a row has it or all columns are asked for. */
};

struct column {
    const char *key;
    const char *title_in_table;
    enum table_align align;
    enum shown shown;
};

static const struct column member_columns[] = {
    {"Cluster",                "Cluster",                TABLE_LEFT,  SHOWN       },
    {"Member",                 "Member",                 TABLE_LEFT,  SHOWN       },
    {"Host",                   "Host",                   TABLE_LEFT,  SHOWN       },
    {"Site",                   "Site",                   TABLE_LEFT,  SHOWN_IF_ANY},
    {"Role",                   "Role",                   TABLE_LEFT,  SHOWN       },
    {"State",                  "State",                  TABLE_LEFT,  SHOWN       },
    {"TL",                     "TL",                     TABLE_RIGHT, SHOWN       },
    {"Lag in MB",              "Lag in MB",              TABLE_RIGHT, SHOWN_SHORT },
    {"Receive LSN",            "Receive LSN",            TABLE_RIGHT, SHOWN_LONG  },
    {"Receive Lag",            "Lag",                    TABLE_RIGHT, SHOWN_LONG  },
    {"Replay LSN",             "Replay LSN",             TABLE_RIGHT, SHOWN_LONG  },
    {"Replay Lag",             "Lag",                    TABLE_RIGHT, SHOWN_LONG  },
    {"Pending restart",        "Pending restart",        TABLE_LEFT,  SHOWN_FILLED},
    {"Pending restart reason", "Pending restart reason", TABLE_LEFT,  SHOWN_FILLED},
    {"Scheduled restart",      "Scheduled restart",      TABLE_LEFT,  SHOWN_FILLED},
    {"Tags",                   "Tags",                   TABLE_LEFT,  SHOWN_FILLED},
    {"Rings",                  "Rings",                  TABLE_LEFT,  SHOWN_FILLED},
};

static const struct column history_columns[] = {
    {"TL",         "TL",         TABLE_RIGHT, SHOWN},
    {"LSN",        "LSN",        TABLE_RIGHT, SHOWN},
    {"Reason",     "Reason",     TABLE_LEFT,  SHOWN},
    {"Timestamp",  "Timestamp",  TABLE_LEFT,  SHOWN},
    {"New Leader", "New Leader", TABLE_LEFT,  SHOWN},
};

/* The key is that of a grant in GET /state. */
static const struct column grant_columns[] = {
    {"epoch",  "Epoch",      TABLE_RIGHT, SHOWN},
    {"at",     "Timestamp",  TABLE_LEFT,  SHOWN},
    {"name",   "New Leader", TABLE_LEFT,  SHOWN},
    {"begins", "Begins",     TABLE_LEFT,  SHOWN},
    {"served", "Served",     TABLE_LEFT,  SHOWN},
    {"reason", "Reason",     TABLE_LEFT,  SHOWN},
    {"proof",  "Proof",      TABLE_LEFT,  SHOWN},
};

/* The key is that of GET /lost; the member's name comes first. */
static const struct column lost_columns[] = {
    {"member",       "Member",       TABLE_LEFT,  SHOWN},
    {"timeline",     "TL",           TABLE_RIGHT, SHOWN},
    {"transactions", "Transactions", TABLE_RIGHT, SHOWN},
    {"first_commit", "First Commit", TABLE_LEFT,  SHOWN},
    {"last_commit",  "Last Commit",  TABLE_LEFT,  SHOWN},
};

bool rows_form_parse(const char *name, enum rows_form *form)
{
    static const struct {
        const char *name;
        enum rows_form form;
    } forms[] = {
        {"pretty", ROWS_PRETTY},
        {"tsv",    ROWS_TSV   },
        {"json",   ROWS_JSON  },
        {"yaml",   ROWS_YAML  },
        {"yml",    ROWS_YAML  },
    };

    for (size_t i = 0; i < ARRAY_SIZE(forms); i++) {
        if (text_equal(name, forms[i].name)) {
            *form = forms[i].form;
            return true;
        }
    }
    return false;
}

static bool is_boxed(enum rows_form form)
{
    return form == ROWS_PRETTY || form == ROWS_TOPOLOGY;
}

/* "sync_standby" as "Sync Standby". */
static void add_role(const char *role, struct text *out)
{
    bool start = true;

    for (; *role != '\0'; role++) {
        const int c = *role == '_' ? ' ' : *role;

        text_addf(out, "%c", start ? toupper(c) : c);
        start = c == ' ';
    }
}

static bool has_plain_port(const struct node *member)
{
    const char *port = member_field(member, "port");

    return port[0] == '\0' || text_equal(port, POSTGRESQL_PORT);
}

static bool shares_host(const struct node *member)
{
    const char *host = member_field(member, "host");

    for (const struct node *other = member->next; other != NULL; other = other->next) {
        if (host[0] != '\0' && text_equal(host, member_field(other, "host"))) {
            return true;
        }
    }
    return false;
}

/* Ports are shown for all members or for none. */
static bool ports_matter(const struct node *members)
{
    for (const struct node *member = members->first; member != NULL; member = member->next) {
        if (!has_plain_port(member) || shares_host(member)) {
            return true;
        }
    }
    return false;
}

/* A cell of any length is written into the free memory of the tree. Make no node meanwhile. */
static bool begin_cell(struct tree *tree, struct text *cell)
{
    tree->full = tree->full || tree->used == tree->size;
    if (!tree->full) {
        text_init(cell, &tree->memory[tree->used], tree->size - tree->used);
    }
    return !tree->full;
}

static const char *end_cell(struct tree *tree, const struct text *cell)
{
    tree->used += cell->length + 1;
    tree->full = text_overflowed(cell);
    return cell->data;
}

/* Puts a text under a key, unless it is empty. */
static void put(
    struct tree *tree, struct node *row, const char *key, enum node_kind kind, const char *text)
{
    if (text[0] != '\0') {
        tree_put(tree, row, key, tree_scalar(tree, kind, text));
    }
}

PRINTF(4, 5)
static void put_printed(
    struct tree *tree, struct node *row, const char *key, const char *format, ...)
{
    char cell[CELL_SIZE];
    struct text text;
    va_list args;

    text_init(&text, cell, sizeof cell);
    va_start(args, format);
    text_addv(&text, format, args);
    va_end(args);
    put(tree, row, key, NODE_STRING, cell);
}

static void put_host(struct tree *tree, struct node *row, const struct node *member, bool with_port)
{
    const char *host = member_field(member, "host");

    if (with_port && host[0] != '\0') {
        put_printed(
            tree, row, "Host", strchr(host, ':') != NULL ? "[%s]:%s" : "%s:%s", host,
            member_field(member, "port"));
    } else {
        put(tree, row, "Host", NODE_STRING, host);
    }
}

/* Bytes become whole megabytes. The long tables show "unknown" as the position, not as the lag. */
static void put_lag(
    struct tree *tree, struct node *row, const char *key, const struct node *member,
    const char *field)
{
    const struct node *lag = tree_child(member, field);
    char cell[32];

    if (lag != NULL && lag->kind == NODE_INT) {
        text_print(
            cell, sizeof cell, "%lld", (strtoll(lag->text, NULL, 10) + (1 << 19)) / (1 << 20));
        put(tree, row, key, NODE_INT, cell);
    }
}

/* "max_connections: 100->200" for each parameter that waits for a restart. */
static void add_reasons(
    const struct node *member, bool cut_long, const char *separator, struct text *out)
{
    const struct node *reasons = tree_child(member, "pending_restart_reason");

    if (reasons == NULL || reasons->kind != NODE_MAP) {
        return;
    }
    for (const struct node *reason = reasons->first; reason != NULL; reason = reason->next) {
        const char *old_value = member_field(reason, "old_value");
        const char *new_value = member_field(reason, "new_value");

        text_addf(out, "%s%s", reason == reasons->first ? "" : separator, reason->key);
        if (old_value[0] == '\0' && new_value[0] == '\0') {
            continue; /* "and 3 more" */
        }
        text_add(out, ": ");
        if (cut_long && strlen(old_value) + strlen(new_value) + 2 > REASON_MAX) {
            text_add(out, "[hidden - too long]");
        } else {
            visible_add(out, old_value);
            text_add(out, "->");
            visible_add(out, new_value);
        }
    }
}

static void put_reason(
    struct tree *tree, struct node *row, const struct node *member, enum rows_form form)
{
    struct text cell;

    if (begin_cell(tree, &cell)) {
        add_reasons(member, is_boxed(form), form == ROWS_TSV ? ", " : "\n", &cell);
        put(tree, row, "Pending restart reason", NODE_STRING, end_cell(tree, &cell));
    }
}

/* The guard's rings that a member reported, in a list or as one text. */
static void put_rings(struct tree *tree, struct node *row, const struct node *member)
{
    const struct node *rings = tree_child(member, "rings");
    char cell[CELL_SIZE];
    struct text text;

    if (rings == NULL || rings->kind != NODE_LIST) {
        put(tree, row, "Rings", NODE_STRING, member_field(member, "rings"));
        return;
    }
    text_init(&text, cell, sizeof cell);
    for (const struct node *ring = rings->first; ring != NULL; ring = ring->next) {
        const char *name = node_text(ring);

        text_addf(&text, "%s%s", text.length == 0 ? "" : ", ", name == NULL ? "" : name);
    }
    put(tree, row, "Rings", NODE_STRING, cell);
}

static void put_extras(
    struct tree *tree, struct node *row, const struct node *member, enum rows_form form)
{
    const struct node *tags = tree_child(member, "tags");
    const struct node *restart = tree_child(member, "scheduled_restart");
    const char *version = member_field(restart, "postgres_version");

    if (member_flag(member, "pending_restart")) {
        put(tree, row, "Pending restart", NODE_STRING, "*");
    }
    put_reason(tree, row, member, form);
    put_printed(
        tree, row, "Scheduled restart", "%s%s%s", member_field(restart, "schedule"),
        version[0] == '\0' ? "" : " if version < ", version);
    if (tags != NULL && tags->kind == NODE_MAP && tags->count > 0) {
        tree_put(tree, row, "Tags", tree_copy(tree, tags));
    }
    put_rings(tree, row, member);
}

/* Levels below the leader: 0 is a member without mark, 1 is "+ name". */
static struct node *member_row(
    struct tree *tree, const struct node *cluster, const struct node *member, uint32_t level,
    enum rows_form form)
{
    struct node *row = tree_map(tree);
    char role[CELL_SIZE];
    struct text text;

    text_init(&text, role, sizeof role);
    add_role(member_field(member, "role"), &text);

    put(tree, row, "Cluster", NODE_STRING, member_field(cluster, "scope"));
    put_printed(
        tree, row, "Member", "%*s%s", (int)(2 * level), level > 0 ? "+ " : "",
        member_field(member, "name"));
    put_host(tree, row, member, ports_matter(member->parent));
    put(tree, row, "Site", NODE_STRING, member_field(member, "site"));
    put(tree, row, "Role", NODE_STRING, role);
    put(tree, row, "State", NODE_STRING, member_field(member, "state"));
    if (member_number(member, "timeline") != 0) {
        put(tree, row, "TL", NODE_INT, member_field(member, "timeline"));
    }
    put(tree, row, "Receive LSN", NODE_STRING, member_field(member, "receive_lsn"));
    put_lag(tree, row, "Receive Lag", member, "receive_lag");
    put(tree, row, "Replay LSN", NODE_STRING, member_field(member, "replay_lsn"));
    put_lag(tree, row, "Replay Lag", member, "replay_lag");
    if (form != ROWS_TSV) { /* Programs know it from Patroni 4.0 and older. */
        put_lag(tree, row, "Lag in MB", member, "lag");
        if (text_equal(member_field(member, "lag"), "unknown") ||
            text_equal(member_field(member, "lsn"), "unknown")) {
            put(tree, row, "Lag in MB", NODE_STRING, "unknown");
        }
    }
    put_extras(tree, row, member, form);
    return row;
}

struct node *rows_members(struct tree *tree, const struct node *cluster, enum rows_form form)
{
    const struct node *members = tree_child(cluster, "members");
    struct topology_place places[TOPOLOGY_MEMBERS_MAX];
    struct node *rows = tree_list(tree);
    uint32_t count;

    if (rows == NULL || members == NULL || members->kind != NODE_LIST) {
        return rows;
    }
    count = form == ROWS_TOPOLOGY ? topology_by_tree(members, places)
                                  : topology_by_name(members, places);
    for (uint32_t i = 0; i < count; i++) {
        tree_append(rows, member_row(tree, cluster, places[i].member, places[i].level, form));
    }
    return rows;
}

/* An entry is a list of three to five values; what it lacks stays empty. */
struct node *rows_history(struct tree *tree, const struct node *history)
{
    struct node *rows = tree_list(tree);
    const struct node *entry =
        history == NULL || history->kind != NODE_LIST ? NULL : history->first;

    for (; rows != NULL && entry != NULL; entry = entry->next) {
        struct node *row = tree_map(tree);
        const struct node *value = entry->kind == NODE_LIST ? entry->first : NULL;

        for (size_t i = 0; row != NULL && i < ARRAY_SIZE(history_columns); i++) {
            struct node *cell = value == NULL ? tree_string(tree, "") : tree_copy(tree, value);

            tree_put(tree, row, history_columns[i].key, cell);
            value = value == NULL ? NULL : value->next;
        }
        tree_append(rows, row);
    }
    return rows;
}

/* The next primary may begin when the old one is gone, when it can acknowledge nothing any more, or
 * after its lease. */
static const char *when_it_begins(const struct node *grant)
{
    if (member_flag(grant, "fenced")) {
        return "old primary gone";
    }
    return member_flag(grant, "proven") ? "with the proof" : "after the lease";
}

struct node *rows_grants(struct tree *tree, const struct node *state)
{
    const struct node *grant = member_first(state, "grants");
    struct node *rows = tree_list(tree);

    for (; rows != NULL && grant != NULL; grant = grant->next) {
        struct node *row = tree_map(tree);

        for (size_t i = 0; row != NULL && i < ARRAY_SIZE(grant_columns); i++) {
            const char *key = grant_columns[i].key;
            const struct node *value = tree_child(grant, key);
            const char *text = strcmp(key, "begins") == 0 ? when_it_begins(grant) : "";

            tree_put(
                tree, row, key, value == NULL ? tree_string(tree, text) : tree_copy(tree, value));
        }
        tree_append(rows, row);
    }
    return rows;
}

void rows_add_lost(
    struct tree *tree, struct node *rows, const char *member, const struct node *reports)
{
    const struct node *report =
        reports == NULL || reports->kind != NODE_LIST ? NULL : reports->first;

    for (; rows != NULL && report != NULL; report = report->next) {
        struct node *row = tree_map(tree);

        tree_put(tree, row, "member", tree_string(tree, member));
        for (const struct node *value = report->first; value != NULL; value = value->next) {
            tree_put(tree, row, value->key, tree_copy(tree, value));
        }
        tree_append(rows, row);
    }
}

static bool any_row_has(const struct node *rows, const char *key)
{
    for (const struct node *row = rows->first; row != NULL; row = row->next) {
        if (tree_child(row, key) != NULL) {
            return true;
        }
    }
    return false;
}

static void add_column(struct rows_layout *layout, const struct column *column, const char *title)
{
    ASSERT(layout->count < TABLE_COLUMNS_MAX);
    layout->keys[layout->count] = column->key;
    layout->columns[layout->count] = (struct table_column){title, column->align};
    layout->count++;
}

static bool is_shown(
    const struct column *column, const struct node *rows, bool is_short, bool extended)
{
    switch (column->shown) {
    case SHOWN:
        return true;
    case SHOWN_SHORT:
        return is_short;
    case SHOWN_IF_ANY:
        return any_row_has(rows, column->key);
    case SHOWN_LONG:
        return !is_short;
    case SHOWN_FILLED:
        return !is_short && (extended || any_row_has(rows, column->key));
    }
    UNREACHABLE();
}

void rows_members_layout(
    const struct node *rows, enum rows_form form, bool extended, struct rows_layout *layout)
{
    const bool boxed = is_boxed(form);

    layout->count = 0;
    for (size_t i = 0; i < ARRAY_SIZE(member_columns); i++) {
        const struct column *column = &member_columns[i];
        const char *title = boxed ? column->title_in_table : column->key;

        if (boxed && i == 0) {
            continue; /* The cluster's name is in the border. */
        }
        if (is_shown(column, rows, boxed && !extended, extended)) {
            add_column(layout, column, title);
        }
    }
}

static void add_all(struct rows_layout *layout, const struct column columns[], size_t count)
{
    layout->count = 0;
    for (size_t i = 0; i < count; i++) {
        add_column(layout, &columns[i], columns[i].title_in_table);
    }
}

void rows_history_layout(struct rows_layout *layout)
{
    add_all(layout, history_columns, ARRAY_SIZE(history_columns));
}

void rows_grants_layout(struct rows_layout *layout)
{
    add_all(layout, grant_columns, ARRAY_SIZE(grant_columns));
}

void rows_lost_layout(struct rows_layout *layout)
{
    add_all(layout, lost_columns, ARRAY_SIZE(lost_columns));
}

/* Whether a text must be quoted to be read back from YAML as the same text. */
static bool needs_quotes(const char *text)
{
    return plain_is_not_text(text) || strpbrk(text, ":#,[]{}&*!|>'\"%@`") != NULL ||
           strchr("-? ", text[0]) != NULL || text_ends_with(text, " ");
}

/* Only between double quotes does YAML read an escape as the character that it stands for. */
static void add_text(const char *text, struct text *out)
{
    const bool is_plain = visible_is_plain(text);
    const char *quote = is_plain ? "'" : "\"";

    if (is_plain && !needs_quotes(text)) {
        text_add(out, text);
        return;
    }
    text_add(out, quote);
    while (*text != '\0') {
        const size_t length = strcspn(text, is_plain ? "'" : "\"\\");

        visible_add_bytes(out, text, length);
        text += length;
        if (*text != '\0') {
            text_addf(out, "%c%c", is_plain ? '\'' : '\\', *text++);
        }
    }
    text_add(out, quote);
}

static void add_scalar(const struct node *node, struct text *out)
{
    if (node->kind == NODE_STRING) {
        add_text(node->text, out);
    } else {
        text_add(out, node->kind == NODE_NULL ? "null" : node->text);
    }
}

static void add_key(const struct node *node, struct text *out)
{
    if (node->key != NULL) {
        add_text(node->key, out);
        text_add(out, ": ");
    }
}

/* YAML in one line: {clonefrom: true, zones: [a, b]}. */
static void add_flow(const struct node *root, struct text *out)
{
    struct tree_walk walk;

    tree_walk_init(&walk, root);
    while (tree_walk_next(&walk)) {
        const struct node *node = walk.node;
        const bool map = node->kind == NODE_MAP;

        if (walk.leaving) {
            text_add(out, map ? "}" : "]");
            continue;
        }
        if (node != root) {
            text_addf(out, "%s", node == node->parent->first ? "" : ", ");
            add_key(node, out);
        }
        if (map || node->kind == NODE_LIST) {
            text_add(out, map ? "{" : "[");
        } else {
            add_scalar(node, out);
        }
    }
}

/* A line per tag; what is nested in a tag stays in its line. */
static void add_block(const struct node *map, struct text *out)
{
    for (const struct node *child = map->first; child != NULL; child = child->next) {
        text_add(out, child == map->first ? "" : "\n");
        add_key(child, out);
        add_flow(child, out);
    }
}

static const char *cell_of(struct tree *tree, const struct node *value, enum rows_form form)
{
    struct text text;

    if (value == NULL || value->kind == NODE_NULL) {
        return "";
    }
    if (value->kind != NODE_MAP && value->kind != NODE_LIST) {
        return value->text;
    }
    if (!begin_cell(tree, &text)) {
        return "";
    }
    if (value->kind == NODE_MAP && form == ROWS_PRETTY) {
        add_block(value, &text);
    } else {
        add_flow(value, &text);
    }
    return end_cell(tree, &text);
}

void rows_cells(
    struct tree *tree, const struct node *rows, const struct rows_layout *layout,
    enum rows_form form, const char *cells[])
{
    size_t count = 0;

    for (const struct node *row = rows->first; row != NULL; row = row->next) {
        for (uint32_t i = 0; i < layout->count; i++) {
            cells[count++] = cell_of(tree, tree_child(row, layout->keys[i]), form);
        }
    }
}

void rows_header(const struct node *cluster, struct text *out)
{
    const char *identifier = node_text(tree_child(cluster, "system_identifier"));

    if (identifier == NULL) {
        identifier = "uninitialized";
    }
    text_addf(out, " Cluster: %s (%s) ", member_field(cluster, "scope"), identifier);
}

/* The node names no settings if they are too many for its answer. */
static void add_pending(const struct node *member, const char *name, struct text *out)
{
    const struct node *reasons = tree_child(member, "pending_restart_reason");

    if (reasons == NULL || reasons->first == NULL) {
        text_addf(out, " %s: needs a restart for many new settings\n", name);
        return;
    }
    text_addf(out, " %s: needs a restart for new settings: ", name);
    add_reasons(member, true, ", ", out);
    text_add(out, "\n");
}

/* " n2: its replay is paused: ...", or " n2: creating replica: 3 of 12 GB". */
static void add_member_lines(
    const struct node *cluster, const struct node *member, struct text *out)
{
    const char *name = member_field(member, "name");
    const char *problem = member_field(member, "problem");
    const char *progress = member_field(member, "progress");
    const char *suspension = member_field(member, "last_suspension");
    const char *replay = member_field(tree_child(member, "slow_replay"), "text");
    const char *restart_at = member_field(tree_child(member, "scheduled_restart"), "schedule");

    told_add_lines(cluster, member, out);
    if (problem[0] == '\0' && progress[0] != '\0') {
        text_addf(out, " %s: %s: %s\n", name, member_field(member, "state"), progress);
    }
    if (tree_child(member, "preparing") != NULL) {
        text_addf(out, " %s: is preparing to stop: %s\n", name, member_field(member, "preparing"));
    }
    if (replay[0] != '\0') {
        text_addf(out, " %s: %s\n", name, replay);
    }
    if (suspension[0] != '\0') {
        text_addf(out, " %s: %s\n", name, suspension);
    }
    if (member_flag(member, "pending_restart")) {
        add_pending(member, name, out);
    }
    if (restart_at[0] != '\0') {
        text_addf(out, " %s: a restart is scheduled at %s\n", name, restart_at);
        if (member_flag(cluster, "pause")) {
            text_add(out, " That restart will not happen unless the cluster is resumed first.\n");
        }
    }
}

/* The replicas wait for the same lock, and only the primary can name its holder. */
static bool names_lock_holder(const struct node *cluster, const struct node *member)
{
    return member_is_leader(member) && (told_has(cluster, member, FINDING_LOCK_WAITS) ||
                                        told_has(cluster, member, FINDING_CLIENTS_BLOCKED));
}

static void add_ttl_change(const struct node *change, struct text *out)
{
    const uint64_t to_ms = member_number(change, "to_ms");
    const uint64_t wanted_ms = member_number(change, "wanted_ms");
    const uint64_t within_s = (member_number(change, "within_ms") + 999) / 1000;

    if (to_ms == 0) {
        return;
    }
    if (wanted_ms == to_ms) {
        text_addf(
            out, " The new ttl of %g s takes effect %" PRIu64 " s after the change",
            (double)to_ms / 1000, within_s);
    } else {
        text_addf(
            out,
            " The ttl changes to %g s in steps. The next step, to %g s, takes effect within "
            "%" PRIu64 " s",
            (double)wanted_ms / 1000, (double)to_ms / 1000, within_s);
    }
    text_add(out, "; a failover may take that long\n");
}

static void add_switchover(const struct node *switchover, struct text *out)
{
    const char *from = member_field(switchover, "from");
    const char *to = member_field(switchover, "to");

    if (switchover == NULL || switchover->kind != NODE_MAP) {
        return;
    }
    text_addf(out, " Switchover scheduled at: %s\n", member_field(switchover, "at"));
    if (from[0] != '\0') {
        text_addf(out, "%24s: %s\n", "from", from);
    }
    if (to[0] != '\0') {
        text_addf(out, "%24s: %s\n", "to", to);
    } else if (member_field(switchover, "site")[0] != '\0') {
        text_addf(out, "%24s: %s\n", "to site", member_field(switchover, "site"));
    }
}

static void add_site_forecasts(const struct node *forecast, struct text *out)
{
    const struct node *site = member_first(forecast, "sites");

    for (; site != NULL && member_field(forecast, "primary")[0] != '\0'; site = site->next) {
        text_add(out, " ");
        visible_add(out, member_field(site, "text"));
        text_add(out, "\n");
    }
}

void rows_footer(const struct node *cluster, bool with_forecast, struct text *out)
{
    const char *problem = member_field(cluster, "problem");
    const struct node *members = tree_child(cluster, "members");
    struct topology_place places[TOPOLOGY_MEMBERS_MAX];
    const uint32_t count =
        members == NULL || members->kind != NODE_LIST ? 0 : topology_by_name(members, places);

    if (problem[0] != '\0') {
        text_addf(out, " %c%s", toupper((unsigned char)problem[0]), problem + 1);
        told_add_codes(cluster, out);
        text_add(out, "\n");
    }
    for (uint32_t i = 0; i < count; i++) {
        if (names_lock_holder(cluster, places[i].member)) {
            add_member_lines(cluster, places[i].member, out);
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        if (!names_lock_holder(cluster, places[i].member)) {
            add_member_lines(cluster, places[i].member, out);
        }
    }
    if (member_flag(cluster, "pause")) {
        text_add(out, " Maintenance mode: on\n");
        told_add_operation(cluster, " Operation: ", out);
    }
    add_ttl_change(tree_child(cluster, "ttl_change"), out);
    add_switchover(tree_child(cluster, "scheduled_switchover"), out);
    if (tree_child(cluster, "scheduled_switchover") != NULL && member_flag(cluster, "pause") &&
        !member_has_role(member_find_leader(cluster), "standby-leader")) {
        text_add(
            out, " The switchover will not happen unless the cluster is resumed before then.\n");
    }
    outlook_add_footer(cluster, with_forecast, out);
    if (with_forecast) {
        add_site_forecasts(tree_child(cluster, "forecast"), out);
    }
}
