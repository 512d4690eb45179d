/*
 * Each limit of the settings is filled, and passed by one. The buffers behind it have that room,
 * and docs/reference/limits.md says what the code does.
 */
#include "conf/limits.h"

#include <stdlib.h>
#include <string.h>

#include "api/health.h"
#include "api/http/conn_sys.h"
#include "api/http/listen_sys.h"
#include "api/server_sys.h"
#include "base/file_sys.h"
#include "base/log_format.h"
#include "base/text.h"
#include "conf/load_sys.h"
#include "conf/pgparams.h"
#include "ha/state/message.h"
#include "pgctl/datadir/files_sys.h"
#include "pgctl/guard_proto.h"
#include "pgctl/os/run_uv.h"
#include "raft/raft.h"
#include "tests/lib/node_file.h"

_Static_assert(LIMITS_CONFIG_BYTES == CLUSTER_CONFIG_SIZE - 1, "the state has room for it");
_Static_assert(CLUSTER_CONFIG_SIZE + 8192 <= RAFT_ENTRY_BYTES_MAX, "an entry has room for it");
_Static_assert(RAFT_ENTRY_BYTES_MAX + (64 << 10) <= RAFT_LOG_BYTES_MAX / 2, "half a log has too");
_Static_assert(2 * CLUSTER_CONFIG_SIZE <= SERVER_BODY_MAX, "a request has, with indentation");
_Static_assert(LIMITS_TAGS_BYTES == HA_TAGS_SIZE - 1, "the status has room for them");
_Static_assert(LIMITS_COMMAND_BYTES + 5 * LIMITS_TEXT_BYTES <= RUN_STRINGS_SIZE, "with its paths");
_Static_assert(LIMITS_TEXT_BYTES + 200 <= FILES_PATH_SIZE, "a path gets a name at its end");

/* `yaml` has a @ where the filling goes. */
struct example {
    const char *path;
    const char *yaml;
    const char *item; /* With a @ for a number of four digits. NULL: the filling is letters. */
    size_t frame;     /* What the rest of `yaml` adds to the measure. */
    enum limits_measure measure;
};

#define PG(yaml)        "postgresql: {" yaml "}"
#define DCS(yaml)       "bootstrap: {dcs: {" yaml "}}"
#define POOLER(yaml)    "pgbouncer: {" yaml "}"
#define SUPERUSER(yaml) PG("authentication: {superuser: {" yaml "}}")

static const struct example examples[] = {
  /* clang-format off */
    {"bootstrap.dcs", DCS("own: [@]"), NULL, 13, LIMITS_JSON},
    {"postgresql.pg_hba", PG("pg_hba: ['#@']"), NULL, 3, LIMITS_ALL_TEXT},
    {"postgresql.pg_ident_replica", PG("pg_ident_replica: [@]"), NULL, 2, LIMITS_ALL_TEXT},
    {"bootstrap.pg_hba", "bootstrap: {pg_hba: ['#@']}", NULL, 3, LIMITS_ALL_TEXT},
    {"postgresql.parameters", PG("parameters: {@}"), "a.p@: 1", 0, LIMITS_ITEMS},
    {"postgresql.parameters_primary", DCS(PG("parameters_primary: {@}")), "a.p@: 1", 0,
     LIMITS_ITEMS},
    {"postgresql.parameters", PG("parameters: {a.b: @}"), NULL, 0, LIMITS_ITEM_TEXT},
    {"postgresql.parameters", PG("parameters: {? a.@ : 1}"), NULL, 7, LIMITS_ALL_TEXT},
    {"postgresql.recovery_conf", PG("recovery_conf: {@}"), "a.p@: 1", 0, LIMITS_ITEMS},
    {"slots", DCS("slots: {@}"), "s@: {}", 0, LIMITS_ITEMS},
    {"ignore_slots", DCS("ignore_slots: [@]"), "{name: s@}", 0, LIMITS_ITEMS},
    {"slots.a.database", DCS("slots: {a: {database: @}}"), NULL, 0, LIMITS_TEXT},
    {"accept_findings", DCS("accept_findings: [@]"), NULL, 2, LIMITS_ALL_TEXT},
    {"tags", "tags: {t: @}", NULL, 9, LIMITS_JSON},
    {"tags.replicatefrom", "tags: {replicatefrom: @}", NULL, 0, LIMITS_TEXT},
    {"scope", "scope: @", NULL, 0, LIMITS_TEXT},
    {"name", "name: @", NULL, 0, LIMITS_TEXT},
    {"postgresql.authentication.superuser.username", SUPERUSER("username: @"), NULL, 0,
     LIMITS_TEXT},
    {"postgresql.authentication.superuser.sslcrldir", SUPERUSER("sslcrldir: @"), NULL, 0,
     LIMITS_TEXT},
    {"postgresql.own.command", PG("own: {command: @}"), NULL, 0, LIMITS_TEXT},
    {"postgresql.basebackup", PG("basebackup: [@]"), "o@", 0, LIMITS_ITEMS},
    {"bootstrap.initdb", "bootstrap: {initdb: [{set: @}]}", NULL, 7, LIMITS_ALL_TEXT},
    {"bootstrap.users", "bootstrap: {users: {@}}", "u@: {}", 0, LIMITS_ITEMS},
    {"bootstrap.users", "bootstrap: {users: {@: {}}}", NULL, 0, LIMITS_ITEM_NAME},
    {"bootstrap.users.a.options", "bootstrap: {users: {a: {options: [valid until '@']}}}", NULL, 16,
     LIMITS_ALL_TEXT},
    {"standby_cluster.host", DCS("standby_cluster: {host: @}"), NULL, 0, LIMITS_TEXT},
    {"raft.partner_addrs", "raft: {partner_addrs: [@]}", "h@", 0, LIMITS_ITEMS},
    {"raft.partner_addrs", "raft: {partner_addrs: [10.0.0.1, @]}", "h@", 0, LIMITS_ITEMS},
    {"raft.moved_addrs", "raft: {moved_addrs: {@}}", "'h@:1': 'g:1'", 0, LIMITS_ITEMS},
    {"raft.bind_addr", "raft: {bind_addr: '@:2222'}", "h@", 0, LIMITS_ITEMS},
    {"restapi.listen", "restapi: {listen: '@:8008'}", "h@", 0, LIMITS_ITEMS},
    {"restapi.allowlist", "restapi: {allowlist: [@]}", "'fd00::@'", 0, LIMITS_ITEMS},
    {"restapi.allowlist", "restapi: {allowlist: '@'}", "fd00::@", 0, LIMITS_ITEMS},
    {"restapi.https_extra_headers", "restapi: {https_extra_headers: {X: @}}", NULL, 5,
     LIMITS_ALL_TEXT},
    {"log.static_fields", "log: {static_fields: {t: @}}", NULL, 9, LIMITS_JSON},
    {"vip", "vip: [@]", "'fd00::@/64'", 0, LIMITS_ITEMS},
    {"vip_interface", "vip_interface: @", NULL, 0, LIMITS_TEXT},
    {"pgbouncer.hosts", POOLER("hosts: [@]"), "h@", 0, LIMITS_ITEMS},
    {"pgbouncer.hosts", POOLER("hosts: [@]"), NULL, 0, LIMITS_ITEM_TEXT},
    {"pgbouncer.databases", POOLER("databases: {@}"), "d@: ''", 0, LIMITS_ITEMS},
  /* clang-format on */
};

/* Those that no row has. */
static const struct {
    struct example example;
    size_t max;
} others[] = {
  /* clang-format off */
    {{"postgresql.data_dir", PG("data_dir: /@"), NULL, 1, LIMITS_TEXT}, LIMITS_TEXT_BYTES},
    {{"log.dir", "log: {dir: @}", NULL, 0, LIMITS_TEXT}, LIMITS_TEXT_BYTES},
    {{"superuser.password", SUPERUSER("password: @"), NULL, 0, LIMITS_TEXT}, LIMITS_SECRET_BYTES},
    {{"postgresql.pre_promote", DCS(PG("pre_promote: @")), NULL, 0, LIMITS_TEXT},
    LIMITS_COMMAND_BYTES},
    {{"restore_command", DCS("standby_cluster: {restore_command: @}"), NULL, 0, LIMITS_TEXT},
    LIMITS_COMMAND_BYTES},
    {{"connect_address", PG("connect_address: @"), NULL, 0, LIMITS_TEXT}, CONF_REACHABLE_HOST_MAX},
    {{"restapi.allowlist", "restapi: {allowlist: [@]}", "h@", 0, LIMITS_ITEMS},
    LIMITS_ALLOWED_NAMES},
    {{"pgbouncer.databases", POOLER("databases: {d: @}"), NULL, 1, LIMITS_TEXT},
    CONF_DATABASE_SIZE - 1},
    {{"log.format", "log: {format: '%(message)s@'}", NULL, 11, LIMITS_TEXT}, LOG_FORMAT_SIZE - 1},
    {{"anchors", "own: [@]", "&a@ 1", 0, LIMITS_ITEMS}, 1000},
    {{"longer than", "#@", NULL, 1, LIMITS_TEXT}, CONF_FILE_BYTES},
  /* clang-format on */
};

static void add_around(struct text *out, const char *form, bool before)
{
    const char *mark = strchr(form, '@');

    if (before) {
        text_add_bytes(out, form, (size_t)(mark - form));
    } else {
        text_add(out, mark + 1);
    }
}

static const char *fill(const struct example *example, size_t size)
{
    static char yaml[CONF_FILE_BYTES + 2];
    struct text text;

    text_init(&text, yaml, sizeof yaml);
    add_around(&text, example->yaml, true);
    for (size_t i = example->frame; i < size; i++) {
        if (example->item == NULL) {
            text_add_bytes(&text, "x", 1);
            continue;
        }
        text_add(&text, i == 0 ? "" : ",");
        add_around(&text, example->item, true);
        text_addf(&text, "%04zu", i);
        add_around(&text, example->item, false);
    }
    add_around(&text, example->yaml, false);
    assert_false(text_overflowed(&text));
    return yaml;
}

static void fill_and_pass(const struct example *example, size_t max)
{
    const char *said = node_file_validate(fill(example, max));
    char number[32];

    if (said[0] != '\0') {
        fail_msg("%s of %zu is refused: %s", example->path, max, said);
    }
    (void)snprintf(number, sizeof number, " %zu", max);
    said = node_file_validate(fill(example, max + 1));
    if (strstr(said, example->path) == NULL || strstr(said, number) == NULL) {
        fail_msg("%s of %zu is not refused by name: \"%s\"", example->path, max + 1, said);
    }
}

TEST(test_each_limit_can_be_filled_and_one_more_is_refused_by_name)
{
    size_t count = 0;
    const struct limits_row *rows = limits_rows(&count);
    uint64_t tried = 0;

    for (size_t i = 0; i < ARRAY_SIZE(examples); i++) {
        const struct limits_row *row = limits_find(examples[i].path, examples[i].measure);

        assert_non_null(row);
        fill_and_pass(&examples[i], row->max);
        tried |= UINT64_C(1) << (size_t)(row - rows);
    }
    assert_int_equal(tried, (UINT64_C(1) << count) - 1);
    for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
        fill_and_pass(&others[i].example, others[i].max);
    }
    assert_int_equal(limits_find("vip", LIMITS_ITEMS)->max, GUARD_ADDRESSES_MAX);
    assert_int_equal(limits_find("restapi.listen", LIMITS_ITEMS)->max, LISTEN_MAX);
}

TEST(test_a_key_of_the_cluster_is_not_taken_for_one_of_a_node)
{
    assert_string_equal(node_file_validate(DCS("vip: [1, 2, 3, 4, 5]")), "");
}

/* --- The page. --- */

static void add_settings(struct text *page)
{
    size_t count = 0;
    const struct limits_row *rows = limits_rows(&count);

    for (size_t i = 0; i < count; i++) {
        text_add(page, "| `");
        for (const char *at = rows[i].paths; *at != '\0'; at++) {
            if (*at == ' ') {
                text_add(page, "`, `");
            } else {
                text_add_bytes(page, at, 1);
            }
        }
        text_addf(
            page, "` | %zu %s | rejected |\n", rows[i].max,
            limits_unit(rows[i].measure, rows[i].max));
    }
}

static void add_others(struct text *page)
{
    static const struct {
        const char *what;
        size_t max;
        const char *unit;
        const char *beyond;
    } rows[] = {
  /* clang-format off */
        {"any other command", LIMITS_COMMAND_BYTES, "bytes", "rejected"},
        {"a password", LIMITS_SECRET_BYTES, "bytes", "rejected"},
        {"any other text value, such as a path", LIMITS_TEXT_BYTES, "bytes", "rejected"},
        {"the host of `raft.self_addr` or of a `connect_address`", CONF_REACHABLE_HOST_MAX, "bytes",
         "rejected"},
        {"`restapi.allowlist`", LIMITS_ALLOWED_NAMES, "host names", "rejected"},
        {"one entry of `pgbouncer.databases`", CONF_DATABASE_SIZE - 1, "bytes", "rejected"},
        {"`log.format`", LOG_FORMAT_SIZE - 1, "bytes", "rejected"},
        {"a settings file", CONF_FILE_BYTES, "bytes", "rejected"},
        {"a settings file", 1000, "YAML anchors", "rejected"},
        {"YAML and JSON", TREE_DEPTH_MAX, "levels of nesting", "rejected"},
        {"a cluster", RAFT_MEMBERS_MAX, "members", "rejected"},
        {"a cluster", RAFT_VOTERS_MAX, "voters", "additional members do not vote"},
        {"an HTTP request", SERVER_BODY_MAX, "bytes in the body", "HTTP status 413"},
        {"an HTTP request", CONN_HEAD_MAX, "bytes in the URL and the headers",
         "HTTP status 414 or 431"},
        {"a health check", HEALTH_TAGS_MAX, "tags", "HTTP status 503"},
        {"`pending_restart_reason`", PG_PENDING_SIZE - 1, "bytes",
         "the remaining parameters are only counted: `and 3 more`"},
        {"a clone", FILES_TABLESPACES_MAX, "tablespaces",
         "a warning; if the clone fails, empty the directories of the others manually"},
        {"the history of primaries", CLUSTER_HISTORY_MAX, "entries",
         "the oldest entries are removed"},
  /* clang-format on */
    };

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        text_addf(
            page, "| %s | %zu %s | %s |\n", rows[i].what, rows[i].max, rows[i].unit,
            rows[i].beyond);
    }
}

/* REWRITE=1 in the environment rewrites the page; `make docs` does that. */
TEST(test_the_manual_has_each_limit)
{
    static const char path[] = "docs/reference/limits.md";
    static char want[16384];
    static char have[sizeof want];
    struct text page;
    struct err err;

    text_init(&page, want, sizeof want);
    text_add(
        &page, "# Limits\n\n"
               "<!-- `make docs` writes this page, see tests/io/test_conf_limits.c. Do not edit "
               "it. -->\n\n"
               "`pgbaton --validate-config` reports each setting that exceeds its limit, and a "
               "change of the dynamic configuration that exceeds a limit is rejected.\n"
               "A node that is already a member logs a warning instead, and still starts if it "
               "can. In this table, `bootstrap.dcs` means the whole dynamic configuration.\n\n"
               "| item | limit | if the limit is exceeded |\n|---|---|---|\n");
    add_settings(&page);
    add_others(&page);
    assert_false(text_overflowed(&page));
    if (getenv("REWRITE") != NULL) {
        test_ok(file_replace_if_changed(path, want, page.length, 0644, NULL, &err), &err);
    }
    test_ok(file_read(path, have, sizeof have, NULL, &err), &err);
    if (strcmp(want, have) != 0) {
        fail_msg("%s is stale: run \"make docs\"", path);
    }
}
