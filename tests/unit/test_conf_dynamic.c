/*
 * Cluster-wide settings, conf/dynamic.c.
 */
#include "conf/conf.h"

#include "tests/lib/settings.h"

static struct conf_dynamic read_yaml(struct settings *settings, const char *yaml)
{
    struct conf_dynamic dynamic;

    conf_dynamic_read(
        &dynamic, &settings->tree, settings_parse(settings, yaml), &settings->problems);
    return dynamic;
}

TEST(test_nothing_gives_the_defaults)
{
    struct settings *settings = settings_new();
    struct conf_dynamic dynamic;

    conf_dynamic_read(&dynamic, &settings->tree, NULL, &settings->problems);
    settings_assert_counts(settings, 0, 0);
    assert_int_equal(dynamic.ttl_ms, 2000);
    assert_false(dynamic.standby_cluster.active);
    assert_int_equal(dynamic.permanent.count, 0);
}

TEST(test_values_with_fractions_and_units)
{
    struct settings *settings = settings_new();
    const struct conf_dynamic dynamic = read_yaml(
        settings, "ttl: 1.5\nmaximum_lag_on_failover: 16MB\nmember_slots_ttl: 1h\n"
                  "primary_start_timeout: '0'\nfailsafe_mode: yes\n");

    settings_assert_counts(settings, 0, 0);
    assert_int_equal(dynamic.ttl_ms, 1500);
    assert_int_equal(dynamic.maximum_lag_on_failover_bytes, 16 << 20);
    assert_int_equal(dynamic.member_slots_ttl_ms, 3600000);
    assert_int_equal(dynamic.primary_start_timeout_ms, 0);
    assert_true(dynamic.failsafe_mode);
}

TEST(test_a_wrong_value_is_an_error_and_its_default)
{
    static const struct {
        const char *yaml;
        const char *error;
    } cases[] = {
        {"ttl: 0.1",                                         "ttl: \"0.1\" is not valid; specify seconds (or 500ms, 5min), 1.."},
        {"ttl: 0.999",                                       "ttl: \"0.999\""                                                  },
        {"ttl: ten",                                         "ttl: \"ten\""                                                    },
        {"ttl: [2]",                                         "ttl: a list is not valid"                                        },
        {"ttl: -5",                                          "ttl: \"-5\""                                                     },
        {"ttl: 86401",                                       "ttl: \"86401\""                                                  },
        {"synchronous_mode: some",                           "specify one of off|on|quorum"                                    },
        {"failsafe_mode: 2",                                 "failsafe_mode: \"2\""                                            },
        {"maximum_lag_on_failover: -1",                      "maximum_lag_on_failover: \"-1\""                                 },
        {"slots: [a]",                                       "slots: a list is not valid; specify a map"                       },
        {"slots: {Bad-Name: {}}",                            "slots.Bad-Name: \"Bad-Name\" is not a valid slot name"           },
        {"slots: {s: text}",                                 "slots.s: text is not valid; specify a map"                       },
        {"slots: {s: {type: odd}}",                          "slots.s.type: \"odd\" is not valid"                              },
        {"slots: {s: {type: logical}}",                      "requires database and plugin"                                    },
        {"slots: {s: {cluster_type: x}}",                    "specify primary or standby"                                      },
        {"ignore_slots: {a: b}",                             "ignore_slots: a map is not valid; specify a list"                },
        {"ignore_slots: [a]",                                "ignore_slots[0]: expected a map with the keys"                   },
        {"{pause: true, standby_cluster: {host: a}}",        "pause: a standby cluster cannot be paused"                       },
        {"standby_cluster: text",                            "standby_cluster: text is not valid; specify a map"               },
        {"postgresql: {use_pg_rewind: x}",                   "postgresql.use_pg_rewind: \"x\""                                 },
        {"postgresql: {parameters: {wal_level: high}}",      "specify replica or logical"                                      },
        {"postgresql: {parameters: {wal_keep_size: few}}",   "at least 16MB"                                                   },
        {"postgresql: {parameters: {work_mem: [1]}}",
         "work_mem: a list is not valid; specify a single string, with commas"                                                 },
        {"postgresql: {parameters: {wal_log_hints: maybe}}", "specify true or false"                                           },
        {"[a]",                                              "a list is not valid; specify a map"                              },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        const struct conf_dynamic dynamic = read_yaml(settings, cases[i].yaml);

        settings_assert_error(settings, cases[i].error);
        settings_assert_counts(settings, 1, 0);
        assert_int_equal(dynamic.ttl_ms, 2000);
        assert_int_equal(dynamic.synchronous_mode, CONF_SYNC_OFF);
        assert_int_equal(dynamic.permanent.count, 0);
    }
}

TEST(test_a_value_below_the_minimum_of_patroni_is_only_a_warning)
{
    static const char *const parameters[] = {
        "wal_keep_size: 0",
        "wal_keep_size: 1MB",
        "wal_keep_segments: 0",
        "wal_level: minimal",
        "max_connections: 24",
        "max_wal_senders: 0",
        "max_replication_slots: 3",
        "max_worker_processes: 1",
        "max_locks_per_transaction: 10",
        "max_prepared_transactions: -1",
    };

    for (size_t i = 0; i < ARRAY_SIZE(parameters); i++) {
        struct settings *settings = settings_new();
        char yaml[128];
        struct text text;

        text_init(&text, yaml, sizeof yaml);
        text_addf(&text, "{postgresql: {parameters: {%s}}}", parameters[i]);
        (void)read_yaml(settings, yaml);
        settings_assert_counts(settings, 0, 1);
    }
}

TEST(test_a_zero_that_patroni_runs_with_is_only_a_warning)
{
    struct settings *settings = settings_new();
    const struct conf_dynamic dynamic =
        read_yaml(settings, "{ttl: 0, synchronous_node_count: 0, retry_timeout: 0}");

    settings_assert_counts(settings, 0, 2);
    assert_int_equal(dynamic.ttl_ms, 2000);
    assert_int_equal(dynamic.synchronous_node_count, 1);
}

TEST(test_both_ends_of_a_range_are_inside)
{
    static const struct {
        const char *yaml;
        int64_t ttl_ms;
        int64_t history;
    } cases[] = {
        {"{ttl: 1, max_timelines_history: 0}",    1000,    0},
        {"{ttl: 3600, max_timelines_history: 8}", 3600000, 8},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        const struct conf_dynamic dynamic = read_yaml(settings, cases[i].yaml);

        settings_assert_counts(settings, 0, 0);
        assert_int_equal(dynamic.ttl_ms, cases[i].ttl_ms);
        assert_int_equal(dynamic.max_timelines_history, cases[i].history);
    }
}

TEST(test_validate_is_false_only_for_errors)
{
    struct settings *settings = settings_new();
    const struct node *good = settings_parse(settings, "ttl: 3\nunheard_of: 1\n");
    const struct node *bad = settings_parse(settings, "ttl: -1\n");

    assert_true(conf_dynamic_validate(&settings->tree, good, good, &settings->problems));
    settings_assert_warning(settings, "unheard_of: unknown setting; it is kept, but has no effect");
    assert_false(conf_dynamic_validate(&settings->tree, bad, NULL, &settings->problems));
    /* Errors from before do not count against what is looked at now. */
    assert_true(conf_dynamic_validate(&settings->tree, good, good, &settings->problems));
}

TEST(test_a_list_in_the_place_of_parameters_or_their_value_is_refused)
{
    static const char *const cases[][2] = {
        {"postgresql: {parameters: [{work_mem: 8MB}]}",                                              "postgresql.parameters: "        },
        {"postgresql: {parameters_replica: [a]}",                                                    "postgresql.parameters_replica: "},
        {"postgresql: {recovery_conf: [a]}",                                                         "postgresql.recovery_conf: "     },
        {"{postgresql: {parameters: {wal_level: [logical]}}, slots: {s: {database: d, plugin: p}}}",
         "wal_level: "                                                                                                                },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        const struct node *root = settings_parse(settings, cases[i][0]);

        assert_false(conf_dynamic_validate(&settings->tree, root, NULL, &settings->problems));
        settings_assert_error(settings, cases[i][1]);
    }
}

TEST(test_a_change_may_bring_no_setting_that_is_unknown)
{
    static const struct {
        const char *yaml;
        const char *error; /* NULL: it is accepted. */
    } cases[] = {
        {"loop_wiat: 5",                                "loop_wiat: there is no such setting"               },
        {"max_connections: 200",                        "belong in postgresql.parameters"                   },
        {"postgresql: {paramters: {a: 1}}",             "postgresql.paramters: there is no such setting"    },
        {"postgresql: {work_mem: 64MB}",                "postgresql.work_mem: there is no such setting"     },
        {"postgresql: {listen: 'h:1'}",                 "it is specific to each node"                       },
        {"postgresql: {ttl: 5}",                        "postgresql.ttl: has no effect here; move it up one"},
        {"use_pg_rewind: on",                           "move it to the postgresql section"                 },
        {"pg_hba: [local all all peer]",                "move it to the postgresql section"                 },
        {"tags: {nofailover: true}",                    "tags: has no effect here; move it to the top"      },
        {"bootstrap: {dcs: {ttl: 5}}",                  "specify its settings without this prefix"          },
        {"standby_cluster: {host: 'a,10.1.0.1:5432'}",
         "includes a port; specify the port in standby_cluster.port"                                        },
        {"standby_cluster: {port: 5433}",               "a port alone does not identify the source cluster" },
        {"standby_cluster: {host: 'a, b'}",             "remove the space"                                  },
        {"standby_cluster: {host: '10.1.0.1,fe80::1'}", NULL                                                },
        {"postgresql: {parameters: {a: [b, c]}}",
         "specify a single string, with commas between its items"                                           },
        {"odd: 2",                                      NULL                                                }, /* It was there. */
        {"postgresql: {odder: 2}",                      NULL                                                },
        {"of_a_friend: {x: 1}",                         NULL                                                },
        {"postgresql: {wal_g: {command: 'x'}}",         NULL                                                },
        {"check_timeline: true",                        NULL                                                },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        const struct node *before = settings_parse(settings, "odd: 1\npostgresql: {odder: 1}\n");
        const struct node *wanted = settings_parse(settings, cases[i].yaml);

        assert_int_equal(
            conf_dynamic_validate(&settings->tree, wanted, before, &settings->problems),
            cases[i].error == NULL);
        if (cases[i].error != NULL) {
            settings_assert_error(settings, cases[i].error);
        }
    }
}

/* It would be decided, and nothing would happen. */
TEST(test_a_change_may_set_nothing_in_vain)
{
    static const struct {
        const char *postgresql;
        const char *error; /* NULL: it is accepted. */
    } cases[] = {
        {"parameters: {port: 5433}",                          "change postgresql.listen in the settings file"  },
        {"parameters: {PORT: 5433}",                          "change postgresql.listen in the settings file"  },
        {"parameters: {listen_addresses: '*'}",               "change postgresql.listen in the settings file"  },
        {"parameters: {data_directory: /pg}",                 "change postgresql.data_dir in the settings file"},
        {"parameters: {hot_standby: 'off'}",                  "it is always on"                                },
        {"parameters: {cluster_name: x}",                     "it is always the value of scope"                },
        {"parameters: {restart_after_crash: 'on'}",           "the cluster decides"                            },
        {"parameters: {primary_conninfo: 'host=x'}",          "authentication.replication"                     },
        {"parameters: {recovery_target_time: '2030-01-01'}",
         "recovery_conf of its bootstrap.method"                                                               },
        {"recovery_conf: {recovery_target: immediate}",       "recovery_conf of its bootstrap.method"          },
        {"parameters_primary: {port: 5433}",                  "change postgresql.listen in the settings file"  },
        {"parameters_replica: {max_connections: 50}",         "move it to postgresql.parameters"               },
        {"parameters: {port: 5434}",                          "change postgresql.listen in the settings file"  },
        {"parameters: {port: 5432}",                          NULL                                             }, /* It was there. */
        {"parameters: {hot_standby: 'on', work_mem: 8MB}",    NULL                                             },
        {"recovery_conf: {recovery_target_timeline: latest}", NULL                                             },
        {"parameters: {max_connections: 200}",                NULL                                             },
        {"parameters: {port: null}",                          NULL                                             },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        const struct node *before =
            settings_parse(settings, "postgresql: {parameters: {port: '5432'}}\n");
        char yaml[256];

        (void)snprintf(yaml, sizeof yaml, "postgresql: {%s}\n", cases[i].postgresql);
        print_message("%s", yaml);
        assert_int_equal(
            conf_dynamic_validate(
                &settings->tree, settings_parse(settings, yaml), before, &settings->problems),
            cases[i].error == NULL);
        if (cases[i].error != NULL) {
            settings_assert_error(settings, cases[i].error);
        }
    }
}

TEST(test_old_names_count_where_the_new_one_is_absent)
{
    struct settings *settings = settings_new();
    struct conf_dynamic dynamic =
        read_yaml(settings, "master_start_timeout: 10\nmaster_stop_timeout: 20\n");

    assert_int_equal(dynamic.primary_start_timeout_ms, 10000);
    assert_int_equal(dynamic.primary_stop_timeout_ms, 20000);
    dynamic = read_yaml(settings, "master_start_timeout: 10\nprimary_start_timeout: 30\n");
    assert_int_equal(dynamic.primary_start_timeout_ms, 30000);
    settings_assert_counts(settings, 0, 0);
}

TEST(test_slots_are_what_patroni_takes_them_for)
{
    struct settings *settings = settings_new();
    const struct conf_dynamic dynamic = read_yaml(
        settings, "slots:\n"
                  "  a:\n"
                  "  b: false\n"
                  "  c: {type: physical, cluster_type: standby}\n"
                  "  d: {database: app, plugin: pgoutput}\n"
                  "  e: {type: logical, database: app, plugin: pgoutput}\n");
    static const int types[] = {
        CONF_SLOT_PHYSICAL, CONF_SLOT_PHYSICAL, CONF_SLOT_PHYSICAL, CONF_SLOT_LOGICAL,
        CONF_SLOT_LOGICAL};

    settings_assert_counts(settings, 0, 0);
    assert_int_equal(dynamic.permanent.count, ARRAY_SIZE(types));
    for (uint32_t i = 0; i < ARRAY_SIZE(types); i++) {
        assert_int_equal(dynamic.permanent.items[i].type, types[i]);
        assert_int_equal(dynamic.permanent.items[i].name[0], "abcde"[i]);
    }
    assert_string_equal(dynamic.permanent.items[2].cluster_type, "standby");
    assert_string_equal(dynamic.permanent.items[3].database, "app");
}

/* A server that has such a slot would not start. */
TEST(test_a_logical_slot_keeps_its_wal_level)
{
    static const struct {
        const char *parameters;
        bool is_right;
    } cases[] = {
        {"",                                                 false},
        {"postgresql: {parameters: {wal_level: replica}}\n", false},
        {"postgresql: {parameters: {WAL_LEVEL: Logical}}\n", true },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        char yaml[160];

        (void)snprintf(
            yaml, sizeof yaml, "%sslots: {e: {type: logical, database: app, plugin: pgoutput}}\n",
            cases[i].parameters);
        assert_int_equal(
            conf_dynamic_validate(
                &settings->tree, settings_parse(settings, yaml), NULL, &settings->problems),
            cases[i].is_right);
    }
}

/* In an emergency a pause must be possible, whatever an older version has let in. */
TEST(test_what_is_wrong_already_refuses_no_other_change)
{
    static const char before[] = "slots: {e: {type: logical, database: app, plugin: pgoutput}}\n"
                                 "retry_timeout: soon\n";
    static const struct {
        const char *change;
        bool is_right;
    } cases[] = {
        {"pause: true\n",  true },
        {"ttl: soon\n",    false},
        {"loop_wiat: 1\n", false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        char yaml[200];

        (void)snprintf(yaml, sizeof yaml, "%s%s", before, cases[i].change);
        assert_int_equal(
            conf_dynamic_validate(
                &settings->tree, settings_parse(settings, yaml), settings_parse(settings, before),
                &settings->problems),
            cases[i].is_right);
    }
}

TEST(test_the_first_name_of_slots_that_holds_any_wins)
{
    struct settings *settings = settings_new();
    const struct conf_dynamic dynamic = read_yaml(
        settings, "slots: {}\npermanent_slots: {p: {}}\npermanent_replication_slots: {r: {}}\n");

    assert_int_equal(dynamic.permanent.count, 1);
    assert_string_equal(dynamic.permanent.items[0].name, "p");
}

TEST(test_an_empty_matcher_takes_any_slot)
{
    struct settings *settings = settings_new();
    const struct conf_dynamic dynamic =
        read_yaml(settings, "ignore_slots: [{}, {name: n, type: logical, database: d}]");

    settings_assert_counts(settings, 0, 0);
    assert_int_equal(dynamic.ignored_slots.count, 2);
    assert_null(dynamic.ignored_slots.items[0].name);
    assert_int_equal(dynamic.ignored_slots.items[0].type, -1);
    assert_int_equal(dynamic.ignored_slots.items[1].type, CONF_SLOT_LOGICAL);
    assert_null(dynamic.ignored_slots.items[1].plugin);
}

TEST(test_more_slots_than_there_is_room_for_are_refused)
{
    struct settings *settings = settings_new();
    char yaml[4096] = "slots:\n";
    struct conf_dynamic dynamic;

    for (int i = 0; i <= CONF_SLOTS_MAX; i++) {
        const size_t length = strlen(yaml);

        (void)snprintf(yaml + length, sizeof yaml - length, "  s%d: {}\n", i);
    }
    dynamic = read_yaml(settings, yaml);
    settings_assert_error(settings, "slots.s256: too many slots at \"s256\"");
    assert_int_equal(dynamic.permanent.count, CONF_SLOTS_MAX);
}
