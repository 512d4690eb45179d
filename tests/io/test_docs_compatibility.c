/*
 * docs/dev/compatibility.md says what users of Patroni find here. Each `name` in a row with the
 * word "yes" is asked for: settings in the tables of conf/, calls, fields and metrics in api/,
 * commands and their options in the help of the programs.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/health.h"
#include "api/metrics.h"
#include "api/route.h"
#include "api/show_json.h"
#include "base/file_sys.h"
#include "base/text.h"
#include "conf/env.h"
#include "conf/table.h"
#include "conf/tree_json.h"
#include "tests/fake/api_node.h"
#include "tests/lib/test.h"

#define PAGE      "docs/dev/compatibility.md"
#define NAME_SIZE 256
#define NAMES_MAX 1024

struct name {
    char text[NAME_SIZE];
    char table[NAME_SIZE]; /* The title of its column. */
    bool yes;
};

static struct name names[NAMES_MAX];
static size_t name_count;

/* --- The page. --- */

/* The cell that begins at `*at`, which moves to the next one. */
static void take_cell(const char **at, char *cell, size_t size)
{
    const char *end = strstr(*at, " |");

    if (end == NULL || (size_t)(end - *at) >= size) {
        fail_msg("this row has no end, or is too long: %s", *at);
        return;
    }
    memcpy(cell, *at, (size_t)(end - *at));
    cell[end - *at] = '\0';
    *at = end + strlen(" |") + (end[2] == ' ');
}

static void take_row(const char *line, char title[NAME_SIZE])
{
    char first[2048];
    char state[NAME_SIZE];

    take_cell(&line, first, sizeof first);
    take_cell(&line, state, sizeof state);
    if (strcmp(state, "here") == 0) {
        text_copy_cut(title, NAME_SIZE, first);
        return;
    }
    if (strcmp(state, "yes") != 0 && strcmp(state, "differs") != 0 &&
        strcmp(state, "not yet") != 0) {
        fail_msg("\"%s\" is no state, in the row of %s", state, first);
    }
    for (char *at = strchr(first, '`'); at != NULL; at = strchr(at, '`')) {
        struct name *name = &names[name_count++];
        char *end = strchr(at + 1, '`');

        assert_true(name_count < NAMES_MAX);
        assert_non_null(end);
        *end = '\0';
        text_copy_cut(name->text, sizeof name->text, at + 1);
        text_copy_cut(name->table, sizeof name->table, title);
        name->yes = strcmp(state, "yes") == 0;
        at = end + 1;
    }
}

static void read_page(void)
{
    static char page[1 << 16];
    char title[NAME_SIZE] = "";
    char *save = NULL;
    struct err err;

    test_ok(file_read(PAGE, page, sizeof page, NULL, &err), &err);
    for (char *line = strtok_r(page, "\n", &save); line != NULL;
         line = strtok_r(NULL, "\n", &save)) {
        if (strncmp(line, "| ", 2) == 0) {
            take_row(line + 2, title);
        }
    }
}

AROUND_ALL_TESTS(read_page, NULL);

/* --- Settings. --- */

static bool has_effect(enum conf_when when)
{
    return when == CONF_WHEN_RELOAD || when == CONF_WHEN_RESTART || when == CONF_WHEN_BOOTSTRAP;
}

/* Below `above`, or the same. */
static bool is_part(const char *path, const char *above)
{
    const size_t length = strlen(above);

    return strncmp(path, above, length) == 0 && (path[length] == '\0' || path[length] == '.');
}

struct keys {
    enum conf_table_id id;
    const char *prefix; /* As users write the path. */
};

static const struct keys all_keys[] = {
    {CONF_TABLE_LOCAL,            ""           },
    {CONF_TABLE_POSTGRESQL_LOCAL, "postgresql."},
    {CONF_TABLE_POSTGRESQL_BOTH,  "postgresql."},
    {CONF_TABLE_DYNAMIC,          ""           },
};

/* The name may be that of a section. All settings in it must have an effect. */
static bool is_setting(const char *name)
{
    bool found = false;

    for (size_t i = 0; i < ARRAY_SIZE(all_keys); i++) {
        const struct conf_table table = conf_table(all_keys[i].id);

        for (size_t j = 0; j < table.count; j++) {
            char path[NAME_SIZE];

            (void)snprintf(path, sizeof path, "%s%s", all_keys[i].prefix, table.keys[j].path);
            if (is_part(path, name)) {
                if (!has_effect(table.keys[j].when)) {
                    return false;
                }
                found = true;
            }
        }
    }
    return found;
}

static bool is_variable(const char *name)
{
    char assignment[NAME_SIZE + 2];
    char path[TREE_PATH_MAX];
    struct env_variable variable;
    const struct conf_key *key;

    (void)snprintf(assignment, sizeof assignment, "%s=x", name);
    variable = env_split(assignment);
    key = env_find(&variable, path);
    return key != NULL && has_effect(key->when);
}

/* --- HTTP. --- */

static bool is_call(const char *name)
{
    char method[16];
    char path[NAME_SIZE];
    const struct route *route;
    struct health_query query;

    if (sscanf(name, "%15s %255s", method, path) != 2) {
        return false;
    }
    route = route_find(method, path);
    health_query_init(&query, path);
    return route->kind == ROUTE_HEALTH ? query.kind != HEALTH_NOTHING
                                       : route->kind != ROUTE_UNKNOWN;
}

/* "?lag=", and "?tag_KEY=VALUE" */
static bool is_argument(const char *name)
{
    char key[NAME_SIZE];
    struct health_query query;

    (void)snprintf(key, sizeof key, "%.*s", (int)strcspn(name + 1, "="), name + 1);
    health_query_init(&query, "/replica");
    health_query_add(&query, key, "1");
    return query.has_lag || query.replication_state != NULL || query.tag_count != 0;
}

static void make_unusual(struct api_node *node)
{
    struct ha_member_view *self = &node->view.members[0];

    node->health.paused = true;
    node->health.unlocked = true;
    node->health.failsafe = true;
    node->health.sync_standby = true;
    node->health.quorum_standby = true;
    node->health.tags = "{\"dc\": \"east\"}";
    node->facts.pending_restart = true;
    node->facts.watchdog_failed = true;
    text_copy_cut(
        node->facts.pending_restart_reason, sizeof node->facts.pending_restart_reason,
        "{\"max_connections\": {}}");
    text_copy_cut(self->status.tags, sizeof self->status.tags, node->health.tags);
    self->status.restart.at_wall_ms = 1785553300000;
    node->cluster.request = (struct cluster_request){
        .kind = CLUSTER_REQUEST_SWITCHOVER, .scheduled_wall_ms = 1785553300000};
}

/* ".xlog.location"; in a list any item may have it. */
static bool has_field(const struct node *node, const char *path)
{
    char key[NAME_SIZE];
    const struct node *child;

    if (path[0] == '\0') {
        return true;
    }
    if (node->kind == NODE_LIST) {
        for (child = node->first; child != NULL; child = child->next) {
            if (has_field(child, path)) {
                return true;
            }
        }
        return false;
    }
    (void)snprintf(key, sizeof key, "%.*s", (int)strcspn(path + 1, "."), path + 1);
    child = tree_child(node, key);
    return child != NULL && has_field(child, path + 1 + strlen(key));
}

static bool shows_field(char *shown, const char *path)
{
    static char memory[1 << 18];
    struct node *root = NULL;
    struct tree tree;
    struct err err;
    bool found;

    tree_init(&tree, memory, sizeof memory);
    test_ok(tree_json_parse(&tree, shown, strlen(shown), &root, &err), &err);
    found = has_field(root, path);
    free(shown);
    return found;
}

static bool is_field(const struct name *name)
{
    static struct api_node node;
    const bool of_cluster = strstr(name->table, "`GET /cluster`") != NULL;

    assert_true(of_cluster || strstr(name->table, "`GET /patroni`") != NULL);
    for (int standby = 0; standby <= 1; standby++) {
        struct show show;

        if (standby == 1) {
            api_node_be_standby(&node);
        } else {
            api_node_init(&node);
        }
        make_unusual(&node);
        show = api_node_show(&node);
        if (shows_field(of_cluster ? show_cluster(&show) : show_patroni(&show), name->text)) {
            return true;
        }
    }
    return false;
}

static bool is_metric(const char *name)
{
    static struct api_node node;
    static const struct slot_figures slots = {.count = 1};
    static char data[METRICS_SIZE];
    char sample[NAME_SIZE + 2];
    struct show show;
    struct text text;

    api_node_init(&node);
    node.facts.backups.windows.are_known = true;
    node.facts.backups.repositories[0].flags = PG_REPOSITORY_EXISTS;
    node.raft.slots = &slots;
    show = api_node_show(&node);
    text_init(&text, data, sizeof data);
    metrics_print(&show, &text);
    text_init(&text, sample, sizeof sample);
    /* A sound cluster has no sample of the findings. */
    text_addf(&text, text_starts_with(name, "pgbaton_finding") ? "\n# TYPE %s " : "\n%s{", name);
    return strstr(data, sample) != NULL;
}

/* --- Programs. --- */

static bool has_word(const char *help, const char *word)
{
    const size_t length = strlen(word);

    for (const char *at = strstr(help, word); at != NULL; at = strstr(at + 1, word)) {
        if (strchr(" ,\n", at[length]) != NULL) {
            return true;
        }
    }
    return false;
}

/* "pgbatonctl list --format": the help of the command must know each option. */
static bool is_command(const char *name)
{
    static char help[1 << 14];
    char words[NAME_SIZE];
    char line[2 * NAME_SIZE];
    char *save = NULL;
    const char *program;
    const char *word;
    size_t length;
    FILE *pipe;
    bool good = true;

    (void)snprintf(words, sizeof words, "%s", name);
    program = strtok_r(words, " ", &save);
    word = strtok_r(NULL, " ", &save);
    assert_non_null(word);
    (void)snprintf(
        line, sizeof line, "%s/%s %s --help", getenv("PGBATON_BUILD"), program,
        word[0] == '-' ? "" : word);
    pipe = popen(line, "r");
    assert_non_null(pipe);
    length = fread(help, 1, sizeof help - 1, pipe);
    help[length] = '\0';
    if (pclose(pipe) != 0) {
        return false;
    }
    for (; word != NULL; word = strtok_r(NULL, " ", &save)) {
        good = good && has_word(help, word);
    }
    return good;
}

static bool is_there(const struct name *name)
{
    const char *text = name->text;

    if (strncmp(text, "pgbaton", 7) == 0) {
        return is_command(text);
    }
    if (text[0] == '.') {
        return is_field(name);
    }
    if (text[0] == '?') {
        return is_argument(text);
    }
    if (strncmp(text, "patroni_", 8) == 0) {
        return is_metric(text);
    }
    if (strncmp(text, "PATRONI_", 8) == 0) {
        return is_variable(text);
    }
    return strchr(text, '/') != NULL ? is_call(text) : is_setting(text);
}

TEST(test_what_the_page_calls_there_is_there)
{
    size_t checked = 0;
    size_t wrong = 0;

    assert_non_null(getenv("PGBATON_BUILD"));
    for (size_t i = 0; i < name_count; i++) {
        if (names[i].yes && !is_there(&names[i])) {
            print_error(PAGE ": there is no `%s`, or it has no effect\n", names[i].text);
            wrong++;
        }
        checked += names[i].yes;
    }
    assert_int_equal(wrong, 0);
    assert_true(checked > 100);
}

static bool is_told(const char *path)
{
    for (size_t i = 0; i < name_count; i++) {
        if (!names[i].yes && is_part(path, names[i].text)) {
            return true;
        }
    }
    return strcmp(path, "strict_reads") == 0; /* Patroni does not have it. */
}

TEST(test_the_page_tells_every_setting_without_effect)
{
    for (size_t i = 0; i < ARRAY_SIZE(all_keys); i++) {
        const struct conf_table table = conf_table(all_keys[i].id);

        for (size_t j = 0; j < table.count; j++) {
            char path[NAME_SIZE];

            (void)snprintf(path, sizeof path, "%s%s", all_keys[i].prefix, table.keys[j].path);
            if (!has_effect(table.keys[j].when) && !is_told(path)) {
                fail_msg(PAGE ": %s has no effect, and no row says so", path);
            }
        }
    }
}

/* An alarm that asks for a metric with another name would never come. */
TEST(test_the_alerts_ask_for_metrics_that_exist)
{
    static char rules[1 << 14];
    size_t count = 0;
    struct err err;

    test_ok(file_read("conf/alerts.yaml", rules, sizeof rules, NULL, &err), &err);
    for (const char *at = rules; *at != '\0';) {
        char word[NAME_SIZE];
        const size_t length = strspn(at, "abcdefghijklmnopqrstuvwxyz_");

        (void)snprintf(word, sizeof word, "%.*s", (int)length, at);
        if (text_starts_with(word, "patroni_") || text_starts_with(word, "pgbaton_")) {
            if (!is_metric(word)) {
                fail_msg("there is no metric %s", word);
            }
            count++;
        }
        at += length == 0 ? 1 : length;
    }
    assert_true(count > 10);
}
