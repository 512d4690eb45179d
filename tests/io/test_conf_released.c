/*
 * Settings that a release has started with start again, unless they open a security hole.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "conf/effective_json.h"
#include "conf/load_sys.h"
#include "conf/pgparams.h"
#include "conf/table.h"
#include "conf/tree_json.h"
#include "tests/lib/settings.h"

#define OUTCOME_SIZE 4096

enum grade {
    SILENT,
    WARNING,
    MISTAKE,     /* It starts with a warning, and `check` calls it wrong. */
    MEMBER_ONLY, /* A member starts with a warning, a new node does not. */
    REFUSED,
};

struct example {
    const char *yaml;
    enum grade grade;
    mode_t mode;        /* Of the file; 0: 0600. */
    const char *effect; /* A part of what describe() writes; NULL: starting is all. */
};

static const char base[] =
    "scope: demo\n"
    "name: n1\n"
    "restapi: {listen: '0.0.0.0:8008', connect_address: '10.0.0.1:8008'}\n"
    "raft: {self_addr: '10.0.0.1:2222', partner_addrs: ['10.0.0.2:2222'],\n"
    "       password: 8c2f51d07be94a36}\n"
    "postgresql: {listen: '0.0.0.0:5432', connect_address: '10.0.0.1:5432', data_dir: /data,\n"
    "  authentication: {superuser: {username: postgres}, replication: {username: rep}}}\n";

#define PASSWORD "restapi: {authentication: {username: a, password: b}}"

/* Each is a second file, which wins over the one above. */
static const struct example files[] = {
    {"name: n2",                                                                         SILENT,      0644, NULL                     },
    {PASSWORD,                                                                           SILENT,      0660, NULL                     },
    {PASSWORD,                                                                           MISTAKE,     0644, NULL                     },
    {PASSWORD,                                                                           REFUSED,     0666, NULL                     },
    {"raft: {password: secret}",                                                         MEMBER_ONLY, 0,    NULL                     },
    {"raft: {old_password: secret}",                                                     SILENT,      0,    NULL                     },
    {"raft: {data_dir: /data/raft}",                                                     MEMBER_ONLY, 0,    "rewinds=0 clones=0"     },
    {"raft: {data_dir: ~/raft}",                                                         MISTAKE,     0,    NULL                     },
    {"name: z\xc3\xbcrich-1",                                                            SILENT,      0,    NULL                     },
    {"name: not_primary",                                                                SILENT,      0,    NULL                     },
    {"scope: not_primary",                                                               SILENT,      0,    NULL                     },
    {"name: db$1",                                                                       MISTAKE,     0,    NULL                     },
    {"name: '*'",                                                                        MISTAKE,     0,    NULL                     },
    {"log: {dir: '/var/log/${NAME}'}",                                                   MISTAKE,     0,    NULL                     },
    {"restapi: {listen: '0:8008'}",                                                      SILENT,      0,    NULL                     },
    {"tags: {place: \xe2\x80\x9c"
     "cellar\xe2\x80\x9d}",                                                         MISTAKE,     0,    NULL                     },
    {"tags: {novote: sometimes}",                                                        MISTAKE,     0,    NULL                     },
    {"vip: 10.0.0.100",                                                                  MISTAKE,     0,    "vip=0"                  },
    {"vip: {ip: 10.0.0.100}",                                                            MISTAKE,     0,    "vip=0"                  },
    {"site: {city: Bern}",                                                               WARNING,     0,    NULL                     },
    {"raft: {password: 8c2f51d07be94a36, password_file: /nowhere}",                      WARNING,     0,    NULL                     },
    {"pgbouncer: true",                                                                  MISTAKE,     0,    NULL                     },
    {"pgbouncer: {port: default}",                                                       MISTAKE,     0,    NULL                     },
    {"postgresql: {pgpass: ~/.pgpass}",                                                  MISTAKE,     0,    NULL                     },
    {"postgresql: {listen: '127.0.0.1:5432'}",                                           MISTAKE,     0,    NULL                     },
    {"postgresql: {authentication: {rewind: {sslmode: required}}}",                      MISTAKE,     0,    NULL                     },
    {"postgresql: {basebackup: [--verbose, --max-rate=9M, {--waldir: /w}, {label: x}]}", SILENT,      0,
     "[\"verbose\",{\"max-rate\":\"9M\"},{\"waldir\":\"/w\"},{\"label\":\"x\"}]"                                                     },
    {"postgresql: {basebackup: {--max-rate: 9M}}",                                       SILENT,      0,    "[{\"max-rate\":\"9M\"}]"},
    {"postgresql: {basebackup: [-P, verbose]}",                                          MISTAKE,     0,    "[\"verbose\"]"          },
    {"postgresql: {basebackup: [--wal-method=stream]}",                                  MISTAKE,     0,
     "[{\"wal-method\":\"stream\"}]"                                                                                                 },
    {"postgresql: {rewind: [--debug]}",                                                  SILENT,      0,    "[\"debug\"]"            },
    {"bootstrap: {initdb: [--data-checksums]}",                                          SILENT,      0,    "[\"data-checksums\"]"   },
    {"bootstrap: {dcs: {ttl: 7200}}",                                                    WARNING,     0,    NULL                     },
    {"bootstrap: {dcs: {owner: team-db}}",                                               WARNING,     0,    NULL                     },
    {"bootstrap: {dcs: {slots: {a: {database: b, plugin: c}}}}",                         MISTAKE,     0,    NULL                     },
};

/* Each stands in a file, in bootstrap.dcs, and in the stored dynamic configuration. */
static const struct example sections[] = {
    {"postgresql: {parameters: {synchronous_standby_names: 'ANY 1 (*)'}}",              SILENT,  0,
     "primary: ANY 1 (*),-; replica: ANY 1 (*),-;"                                                                 },
    {"postgresql: {parameters_primary: {Synchronous_Standby_Names: n2}}",               SILENT,  0,
     "primary: n2,-; replica: n2,-;"                                                                               },
    {"postgresql: {parameters_replica: {synchronous_standby_names: n2}}",               WARNING, 0,
     "primary: -,-; replica: -,-;"                                                                                 },
    {"postgresql: {parameters: {default_transaction_isolation: serializable}}",         SILENT,  0,
     "primary: -,serializable; replica: -,repeatable read;"                                                        },
    {"postgresql: {parameters_replica: {default_transaction_isolation: SERIALIZABLE}}", WARNING, 0,
     "primary: -,-; replica: -,repeatable read;"                                                                   },
    {"postgresql: {parameters: {promote_trigger_file: /x}}",                            MISTAKE, 0, "deadly=0"     },
    {"postgresql: {parameters: {db_user_namespace: on}}",                               MISTAKE, 0, "deadly=0"     },
    {"postgresql: {parameters: {app.tenant-id: 7}}",                                    MISTAKE, 0, "deadly=0"     },
    {"postgresql: {recovery_conf: {app.tenant-id: 7}}",                                 MISTAKE, 0, "deadly=0"     },
    {"postgresql: {basebackup: [--verbose]}",                                           SILENT,  0, "[\"verbose\"]"},
};

static const char *const no_environment[] = {NULL};

struct world {
    char dir[TEST_PATH_SIZE];
    struct problems problems;
    struct conf_file file;
};

static void set_up(void)
{
    static struct world world;

    /* Others can enter it, wherever TMPDIR is. */
    text_copy_cut(world.dir, sizeof world.dir, "/tmp/pgbaton-test-XXXXXX");
    assert_non_null(mkdtemp(world.dir));
    assert_int_equal(chmod(world.dir, 0755), 0);
    test_state = &world;
}

static void tear_down(void)
{
    struct world *world = test_state;

    conf_unload(&world->file);
    test_dir_remove(world->dir);
}

AROUND_EACH_TEST(set_up, tear_down);

static void write_file(const struct world *world, const char *name, const char *text, mode_t mode)
{
    char path[TEST_PATH_SIZE];
    struct err err;

    test_path(path, world->dir, name);
    test_ok(file_replace(path, text, strlen(text), 0600, &err), &err);
    assert_int_equal(chmod(path, mode == 0 ? 0600 : mode), 0);
}

/* As the daemon does at its start. */
static enum grade start(struct world *world, const char *yaml, mode_t mode)
{
    struct problems *problems = &world->problems;
    enum grade grade = SILENT;

    write_file(world, "1.yml", base, 0);
    write_file(world, "2.yml", yaml, mode);
    conf_unload(&world->file);
    problems_init(problems);
    if (conf_load(&world->file, world->dir, no_environment, CONF_CHECK_START, problems) !=
        STATUS_OK) {
        return REFUSED;
    }
    conf_check_new(&world->file.conf, &world->file.tree, problems);
    for (uint32_t i = 0; i < problems->count; i++) {
        grade = problems->items[i].is_mistake || grade == MISTAKE ? MISTAKE : WARNING;
    }
    return problems->error_count > 0 ? MEMBER_ONLY : grade;
}

static void assert_grade(struct world *world, const char *yaml, const struct example *example)
{
    const enum grade grade = start(world, yaml, example->mode);

    if (grade != example->grade) {
        fail_msg(
            "%s has grade %d: %s", yaml, (int)grade,
            world->problems.count > 0 ? world->problems.items[0].text : "");
    }
}

static bool is_deadly(const char *name)
{
    return strchr(name, '-') != NULL || text_ends_with(name, "trigger_file") ||
           text_equal(name, "db_user_namespace");
}

/* Returns how many parameters of this role are deadly. */
static int describe_role(
    struct world *world, const struct conf_effective *effective, enum pgparams_role role,
    struct text *out)
{
    static struct pgparams got;
    const struct pgparams_input input = {
        .postgresql = &effective->postgresql,
        .dynamic_parameters = effective->parameters,
        .scope = "demo",
        .role = role,
        .default_max_locks = "64",
    };
    const char *names = NULL;
    const char *isolation = NULL;
    int deadly = 0;

    pgparams_compute(&got, &world->file.tree, &input, &world->problems);
    names = pgparams_find(&got, "synchronous_standby_names");
    isolation = pgparams_find(&got, "default_transaction_isolation");
    text_addf(
        out, "%s: %s,%s; ", role == PGPARAMS_ROLE_PRIMARY ? "primary" : "replica",
        names == NULL ? "-" : names, isolation == NULL ? "-" : isolation);
    for (uint32_t i = 0; i < got.count; i++) {
        deadly += is_deadly(got.items[i].name) ? 1 : 0;
    }
    for (uint32_t i = 0; i < got.recovery_count; i++) {
        deadly += is_deadly(got.recovery[i].name) ? 1 : 0;
    }
    return deadly;
}

/* What is in effect with the loaded file and this stored configuration. */
static void describe(struct world *world, const char *stored, struct text *out)
{
    const struct conf *conf = &world->file.conf;
    struct conf_effective *effective = NULL;
    const struct node *options[3];
    int deadly = 0;
    struct err err;

    test_ok(
        conf_effective_create(conf, stored, strlen(stored), &world->problems, &effective, &err),
        &err);
    assert_int_equal(world->problems.error_count, 0);
    deadly += describe_role(world, effective, PGPARAMS_ROLE_PRIMARY, out);
    deadly += describe_role(world, effective, PGPARAMS_ROLE_REPLICA, out);
    text_addf(
        out, "deadly=%d vip=%d rewinds=%d clones=%d ttl=%lld ", deadly, conf->vip != NULL,
        effective->postgresql.use_pg_rewind,
        effective->postgresql.remove_data_directory_on_missing_wal,
        (long long)effective->dynamic.ttl_ms);
    options[0] = effective->postgresql.basebackup;
    options[1] = effective->postgresql.rewind;
    options[2] = conf->bootstrap.initdb;
    for (size_t i = 0; i < ARRAY_SIZE(options); i++) {
        if (options[i] != NULL) {
            test_ok(tree_json_print(options[i], 0, out, &err), &err);
        }
    }
    conf_effective_destroy(effective);
}

static void assert_effect(struct world *world, const char *stored, const char *effect)
{
    char outcome[OUTCOME_SIZE];
    char *kept = outcome;
    struct text text;

    text_init(&text, outcome, sizeof outcome);
    describe(world, stored, &text);
    for (const char *at = outcome; *at != '\0'; at++) { /* JSON without its blanks. */
        if (*at != ' ' || effect[0] != '[') {
            *kept++ = *at;
        }
    }
    *kept = '\0';
    if (strstr(outcome, effect) == NULL) {
        fail_msg("\"%s\" lacks \"%s\"", outcome, effect);
    }
}

TEST(test_files)
{
    struct world *world = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
        assert_grade(world, files[i].yaml, &files[i]);
        if (files[i].effect != NULL) {
            assert_effect(world, "{}", files[i].effect);
        }
    }
}

TEST(test_the_section_postgresql_wherever_it_stands)
{
    struct world *world = test_state;

    for (size_t i = 0; i < ARRAY_SIZE(sections); i++) {
        struct settings *settings = settings_new();
        const struct node *stored = settings_parse(settings, sections[i].yaml);
        char buffer[OUTCOME_SIZE];
        struct text text;
        struct err err;

        assert_grade(world, sections[i].yaml, &sections[i]);
        assert_effect(world, "{}", sections[i].effect);

        (void)snprintf(buffer, sizeof buffer, "bootstrap: {dcs: {%s}}", sections[i].yaml);
        assert_grade(world, buffer, &sections[i]);
        text_init(&text, buffer, sizeof buffer);
        test_ok(tree_json_print(stored, 0, &text, &err), &err);
        assert_effect(world, buffer, sections[i].effect);

        /* A mistake is refused when it is new, and holds up no other change when it is not. */
        assert_int_equal(
            conf_dynamic_validate(&settings->tree, stored, NULL, &settings->problems),
            sections[i].grade != MISTAKE);
        problems_init(&settings->problems);
        assert_true(conf_dynamic_validate(&settings->tree, stored, stored, &settings->problems));
    }
}

TEST(test_a_stored_ttl_of_two_hours_is_one_hour)
{
    struct world *world = test_state;

    assert_int_equal(start(world, "{}", 0), SILENT);
    assert_effect(world, "{\"ttl\": 7200}", "ttl=3600000 ");
}

TEST(test_a_key_of_ones_own_is_taken_and_a_misspelt_one_is_not)
{
    static const struct {
        const char *yaml;
        const char *error; /* NULL: it is taken. */
    } changes[] = {
        {"ttl: 7200",                              NULL                                      },
        {"owner: team-db",                         NULL                                      },
        {"pause_reason: migration",                NULL                                      },
        {"postgresql_version: 15",                 NULL                                      },
        {"primary: site-a",                        NULL                                      },
        {"example.com/owner: me",                  NULL                                      },
        {"postgresql: {owner: me, notes: {a: b}}", NULL                                      },
        {"tll: 5",                                 "did you mean \"ttl\""                    },
        {"TTL: 5",                                 "did you mean \"ttl\""                    },
        {"ttl_seconds: 5",                         "did you mean \"ttl\""                    },
        {"paused: true",                           "did you mean \"pause\""                  },
        {"syncronus_mode: on",                     "did you mean \"synchronous_mode\""       },
        {"sync_mode: on",                          "did you mean \"synchronous_mode\""       },
        {"max_lag_on_failover: 1",                 "did you mean \"maximum_lag_on_failover\""},
        {"standby_cluster: {hots: a}",             "did you mean \"standby_cluster.host\""   },
        {"postgresql: {use_pgrewind: true}",       "did you mean \"use_pg_rewind\""          },
        {"max_connections: 200",                   "belong in postgresql.parameters"         },
        {"postgresql: {work_mem: 8MB}",            "belong in postgresql.parameters"         },
        {"postgresql.use_slots: false",            "use nested sections instead"             },
        {"ttl: soon\nfailsave_mode: true",         "did you mean \"failsafe_mode\""          },
    };

    for (size_t i = 0; i < ARRAY_SIZE(changes); i++) {
        struct settings *settings = settings_new();

        if (conf_dynamic_validate(
                &settings->tree, settings_parse(settings, changes[i].yaml), NULL,
                &settings->problems) != (changes[i].error == NULL)) {
            fail_msg("%s is judged wrongly", changes[i].yaml);
        }
        if (changes[i].error != NULL) {
            settings_assert_error(settings, changes[i].error);
        }
    }
}

TEST(test_a_closed_directory_protects_its_files)
{
    struct world *world = test_state;

    assert_int_equal(chmod(world->dir, 0700), 0);
    assert_int_equal(start(world, PASSWORD, 0644), MISTAKE);
    assert_int_equal(start(world, PASSWORD, 0666), MISTAKE);
}

/* The packages replace the daemon only if --validate-config passes. */
TEST(test_a_member_with_a_guessable_password_can_take_a_new_package)
{
    struct world *world = test_state;
    char yaml[2 * TEST_PATH_SIZE];

    (void)snprintf(yaml, sizeof yaml, "raft: {password: secret, data_dir: '%s'}", world->dir);
    assert_int_equal(start(world, yaml, 0644), MEMBER_ONLY);
    assert_int_equal(conf_check_main(world->dir, no_environment, NULL, false), 1);
    write_file(world, "data.mdb", "", 0);
    assert_int_equal(conf_check_main(world->dir, no_environment, NULL, false), 0);
}

/* `path` has dots. */
static void assert_any_value_passes(struct world *world, const char *path)
{
    static const char *const values[] = {"true", "-7", "some words", "{a: b}", "[{a: b}]"};

    for (size_t i = 0; i < ARRAY_SIZE(values); i++) {
        char yaml[OUTCOME_SIZE];
        struct text text;
        int depth = 0;

        text_init(&text, yaml, sizeof yaml);
        for (const char *at = path; *at != '\0'; at++) {
            if (*at == '.') {
                text_addf(&text, ":\n%*s", ++depth, "");
            } else {
                text_add_bytes(&text, at, 1);
            }
        }
        text_addf(&text, ": %s\n", values[i]);
        if (start(world, yaml, 0) > MISTAKE) {
            fail_msg("%s; see was_any_value_taken()", world->problems.items[0].text);
        }
    }
}

/* The last release had these too. Its record has no values for them. */
static bool is_unrecorded(const char *path)
{
    return text_equal(path, "restapi.certfile") || text_equal(path, "raft.certfile") ||
           text_equal(path, "raft.password") || text_equal(path, "pgbouncer.databases_file") ||
           text_equal(path, "bootstrap.dcs.standby_cluster.port");
}

/* Tries the key and the sections above it, as far as `known` lacks them. */
static void assert_new_parts_pass(struct world *world, const char *known, char *path)
{
    /* These say that their section is ours. */
    const bool is_sign =
        text_ends_with(path, "authority_secret") || text_ends_with(path, ".stanza");

    for (char *end = &path[strlen(path)]; end != NULL && !is_sign && !is_unrecorded(path);
         end = strrchr(path, '.')) {
        char key[2 * TREE_PATH_MAX];
        char section[2 * TREE_PATH_MAX];

        *end = '\0';
        text_print(key, sizeof key, "\"key\": \"%s\"", path);
        text_print(section, sizeof section, "\"key\": \"%s.", path);
        if (strstr(known, key) == NULL && strstr(known, section) == NULL) {
            assert_any_value_passes(world, path);
        }
    }
}

/* The last release took each of them for a key of the user's own. */
TEST(test_no_value_of_a_newer_key_stops_the_daemon)
{
    static const struct {
        enum conf_table_id id;
        const char *above;
    } tables[] = {
        {CONF_TABLE_LOCAL,            ""                         },
        {CONF_TABLE_POSTGRESQL_LOCAL, "postgresql."              },
        {CONF_TABLE_POSTGRESQL_BOTH,  "postgresql."              },
        {CONF_TABLE_POSTGRESQL_BOTH,  "bootstrap.dcs.postgresql."},
        {CONF_TABLE_DYNAMIC,          "bootstrap.dcs."           },
    };
    char *known = NULL;
    struct err err;

    test_ok(
        file_read_alloc("tests/releases/8b9e8117/keys.json", 1U << 24, &known, NULL, &err), &err);
    for (size_t i = 0; i < ARRAY_SIZE(tables); i++) {
        const struct conf_table table = conf_table(tables[i].id);

        for (size_t k = 0; k < table.count; k++) {
            char path[TREE_PATH_MAX];

            text_print(path, sizeof path, "%s%s", tables[i].above, table.keys[k].path);
            assert_new_parts_pass(test_state, known, path);
        }
    }
    free(known);
}

/* 0.3.0 took these for keys of the user's own, and its files are still in use. */
TEST(test_no_value_of_a_key_since_0_4_stops_the_daemon)
{
    /* clang-format off */
    static const char *const paths[] = {
        "bootstrap.dcs.accept_findings", "bootstrap.dcs.auto_backup",
        "bootstrap.dcs.auto_backup.keep_days", "bootstrap.dcs.hand_over_archiving",
        "bootstrap.dcs.pgbaton_operation", "bootstrap.dcs.pgbouncer_nodes",
        "bootstrap.dcs.port_probe_interval", "bootstrap.dcs.tuned_for",
        "bootstrap.dcs.tuned_for.memory", "bootstrap.limit_logical_messages", "on_event",
        "on_event_delay", "on_event_risk_delay", "pgbouncer.directory", "pgbouncer.hold_after_crash",
        "pgbouncer.kill_on_failover", "postgresql.authentication.superuser.next_password",
        "postgresql.copy_log", "raft.wait_for_partners", "tls", "tls.verify", "vip_hold_logins",
        "vip_switchover", "vip_tickle",
        "bootstrap.dcs.auto_backup.offsite_at", "bootstrap.dcs.auto_backup.offsite_every",
        "bootstrap.dcs.auto_backup.offsite_full_every", "bootstrap.dcs.self_signed_tls",
        "ctl.force_without_quorum", /* It was ours up to 0.7.0. */
    };
    /* clang-format on */

    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        assert_any_value_passes(test_state, paths[i]);
    }
}

TEST(test_a_wrong_value_that_is_meant_for_us_is_refused)
{
    struct settings *settings = settings_new();
    const struct node *stored = settings_parse(settings, "tuned_for: reports");

    assert_int_equal(start(test_state, "tls: {authority_secret: {a: b}}", 0), REFUSED);
    assert_true(conf_dynamic_validate(&settings->tree, stored, stored, &settings->problems));
    assert_false(conf_dynamic_validate(&settings->tree, stored, NULL, &settings->problems));
}
