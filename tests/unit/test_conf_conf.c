#include "conf/conf.h"

#include <stdio.h>
#include <string.h>

#include "tests/lib/settings.h"

#define NAMES "scope: demo\nname: n1\n"
#define API   "restapi: {listen: '0.0.0.0:8008', connect_address: '10.0.0.1:8008'}\n"
#define RAFT                                                                          \
    "raft: {self_addr: '10.0.0.1:2222', partner_addrs: ['10.0.0.2:2222'], password: " \
    "8c2f51d07be94a36}\n"
#define USERS "authentication: {superuser: {username: postgres}, replication: {username: rep}}"
#define POSTGRESQL                                                            \
    "postgresql: {listen: '0.0.0.0:5432', connect_address: '10.0.0.1:5432', " \
    "data_dir: /data, " USERS "}\n"
#define GOOD NAMES API RAFT POSTGRESQL
#define HBA  "pg_hba: [host replication rep all md5]"

static struct conf read_as(struct settings *settings, const char *yaml, enum conf_check check)
{
    struct conf conf;

    conf_read(
        &conf, &settings->tree, settings_parse(settings, yaml), "s.yaml", check,
        &settings->problems);
    return conf;
}

/* For a node that belongs to no cluster yet. A mistake is an error, as for --validate-config. */
static struct conf read_yaml(struct settings *settings, const char *yaml)
{
    const struct conf conf = read_as(settings, yaml, CONF_CHECK_START);

    conf_check_new(&conf, &settings->tree, &settings->problems);
    problems_refuse_mistakes(&settings->problems, 0);
    return conf;
}

TEST(test_the_least_settings_are_enough)
{
    struct settings *settings = settings_new();
    const struct conf conf = read_as(settings, GOOD, CONF_CHECK_STRICT);

    settings_assert_counts(settings, 0, 0);
    assert_string_equal(conf.scope, "demo");
    assert_string_equal(conf.raft.bind_addr.host, "10.0.0.1");
    assert_int_equal(conf.raft.bind_addr.port, 2222);
    assert_int_equal(conf.raft.partner_addrs.count, 1);
    assert_string_equal(conf.raft.partner_addrs.items[0].host, "10.0.0.2");
    assert_string_equal(conf.postgresql.config_dir, "/data");
    assert_string_equal(conf.postgresql.rewind_user.username, "postgres");
    assert_false(conf.bootstrap.present);
    assert_int_equal(conf.tags.failover_priority, 1);
}

/* A slash at the end is common in settings files. What we put beside the directory is not in it. */
TEST(test_a_path_is_that_of_postgresql_however_it_is_written)
{
    static const struct {
        const char *text;
        const char *path;
    } cases[] = {
        {"/data/",      "/data"  },
        {"/srv//pg///", "/srv/pg"},
        {"/",           "/"      },
        {"data",        "data"   }
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        char yaml[512];
        struct conf conf;

        (void)snprintf(
            yaml, sizeof yaml,
            NAMES API RAFT "postgresql: {listen: '0.0.0.0:5432', connect_address: 'h:5432', "
                           "data_dir: '%s', config_dir: '%s', " USERS "}\n",
            cases[i].text, cases[i].text);
        conf = read_as(settings, yaml, CONF_CHECK_START);
        assert_string_equal(conf.postgresql.data_dir, cases[i].path);
        assert_string_equal(conf.postgresql.config_dir, cases[i].path);
    }
}

TEST(test_everything_that_is_missing_is_named_at_once)
{
    static const char *const missing[] = {
        "s.yaml: scope: missing",
        "s.yaml: name: missing",
        "s.yaml: restapi.listen: missing",
        "s.yaml: restapi.connect_address: missing",
        "s.yaml: raft.self_addr: missing",
        "s.yaml: raft.password: missing",
        "s.yaml: postgresql.listen: missing",
        "s.yaml: postgresql.connect_address: missing",
        "s.yaml: postgresql.data_dir: missing",
        "s.yaml: postgresql.authentication.replication.username: missing",
    };
    struct settings *settings = settings_new();

    (void)read_yaml(settings, "{}");
    for (size_t i = 0; i < ARRAY_SIZE(missing); i++) {
        settings_assert_error(settings, missing[i]);
    }
    settings_assert_counts(settings, ARRAY_SIZE(missing), 0);
}

TEST(test_the_command_line_requires_nothing)
{
    struct settings *settings = settings_new();

    (void)read_as(settings, "{}", CONF_CHECK_CTL);
    settings_assert_counts(settings, 0, 0);
}

TEST(test_wrong_values_are_refused_with_place_and_reason)
{
    static const struct {
        const char *yaml;
        const char *error;
    } cases[] = {
        {GOOD "bootstrap: {initdb: [-k]}",                                                               "\"-k\" is ignored; use the long name"                         },
        {NAMES API RAFT "postgresql: {create_replica_methods: [a: b], x: {command: c}}",
         "create_replica_methods[0]: a map is not valid; specify text"                                                                                                  },
        {GOOD "log: {level: LOUD}",
         "s.yaml:6: log.level: \"LOUD\" is not valid; specify one of DEBUG|INFO|WARNING"                                                                                },
        {GOOD "log: {file_num: -1}",                                                                     "log.file_num: \"-1\" is not valid; specify an integer, 0.."   },
        {GOOD "log:\n  file_size: huge\n",                                                               "s.yaml:7: log.file_size: \"huge\" is not valid"               },
        {GOOD "log: {format: '%(colour)s'}",
         "s.yaml:6: log.format: unknown field at \"%(colour)s\"; use the fields of Python"                                                                              },
        {GOOD "log: [a]",                                                                                "log: a list is not valid; specify a map"                      },
        {GOOD "log: {mode: 9}",                                                                          "log.mode: \"9\""                                              },
        {GOOD "tags: {nofailover: maybe}",                                                               "tags.nofailover: \"maybe\" is not valid; specify true"        },
        {GOOD "tags: text",                                                                              "tags: \"text\" is not valid; specify a map"                   },
        {NAMES API RAFT "postgresql: {pg_hba: [a, b: c]}",
         "postgresql.pg_hba[1]: a map is not valid; specify text, in quotes"                                                                                            },
        {NAMES API RAFT "postgresql: {authentication: {rewind: {sslmode: verify_full}}}",
         "\"verify_full\" is not valid; specify one of "
         "disable|allow|prefer|require|verify-ca|verify-full"                                                                                                           },
        {GOOD "witness: [1]",                                                                            "witness: a list is not valid; specify true or false"          },
        {GOOD "watchdog: {safety_margin: -2}",                                                           "-1..3600"                                                     },
        {GOOD "bootstrap: {dcs: {ttl: 0.5}}",
         "s.yaml:6: bootstrap.dcs.ttl: \"0.5\" is not valid; specify seconds"                                                                                           },
        {GOOD "bootstrap: {dcs: {postgresql: {parameters: {max_connections: x}}}}",
         "bootstrap.dcs.postgresql.parameters.max_connections: \"x\" is not valid; specify an "
         "integer of at least 25"                                                                                                                                       },
        {GOOD "bootstrap: {method: mine}",                                                               "bootstrap.mine has no command"                                },
        {GOOD "bootstrap: {initdb: [{pgdata: x}]}",
         "bootstrap.initdb[0]: the daemon sets the option \"pgdata\""                                                                                                   },
        {GOOD "bootstrap: {initdb: [nosync]}",                                                           "option \"nosync\""                                            },
        {GOOD "bootstrap: {initdb: [{a: 1, b: 2}]}",                                                     "is not an option"                                             },
        {GOOD "bootstrap: {users: {bob: secret}}",                                                       "bootstrap.users.bob: is not a valid user"                     },
        {NAMES API RAFT "postgresql: [1]",                                                               "postgresql: a list is not valid"                              },
        {"scope: s\nname: 'a b'\n" API RAFT POSTGRESQL,                                                  "name: \"a b\" is not a valid name"                            },
        {"scope: s\nname: '*'\n" API RAFT POSTGRESQL,                                                    "name: \"*\" is not a valid name"                              },
        {"scope: s\nname: $(hostname)\n" API RAFT POSTGRESQL,                                            "is not a valid name"                                          },
        {"scope: s\nname: <node>\n" API RAFT POSTGRESQL,                                                 "is not a valid name"                                          },
        {"scope: s\nname: __patroni_strict_sync_replica_placeholder__\n" API RAFT POSTGRESQL,
         "is a reserved name"                                                                                                                                           },
        {NAMES RAFT POSTGRESQL "restapi: {listen: '0.0.0.0:8008', connect_address: '0.0.0.0:8008'}",
         "restapi.connect_address: \"0.0.0.0\" is not an address that can be connected to"                                                                              },
        {NAMES RAFT POSTGRESQL
         "restapi: {listen: '10.0.0.9:5432', connect_address: '10.0.0.1:8008'}",                "port 5432 is also used by restapi.listen"                     },
        {NAMES POSTGRESQL
         "restapi: {listen: '10.0.0.1:8008', connect_address: 'h:8008'}\n"
         "raft: {self_addr: 'a:1', bind_addr: '*:8008', password: 8c2f51d07be94a36}",           "port 8008 is also used by raft.bind_addr"                     },
        {NAMES POSTGRESQL "restapi: {listen: 'h:8008', connect_address: 'h:8008'}\n"
                          "raft: {self_addr: 'h:8008', password: 8c2f51d07be94a36}",            "port 8008 is also used by raft.bind_addr"                     },
        {NAMES RAFT POSTGRESQL
         "restapi: {listen: '0.0.0.0:5432', connect_address: '10.0.0.1:8008'}",                 "port 5432 is also used by restapi.listen"                     },
        {GOOD "pgbouncer: {hosts: /run, databases: {my db: ''}}",                                        "PgBouncer accepts only letters"                               },
        {NAMES API RAFT "postgresql: {environment: {PATRONI_NAME: a}}",                                  "corresponds to a setting"                                     },
        {NAMES API RAFT "postgresql: {environment: {A: [1]}}",                                           "is not a valid variable"                                      },
        {GOOD "pgbouncer: {databases_file: /a}",                                                         "requires pgbouncer.hosts"                                     },
        {GOOD "pgbouncer: {hosts: /run, databases: {app: [1]}}",                                         "such as pool_size=50"                                         },
        {GOOD "site: \"a\\nb\"",                                                                         "site: must be one line of 1 to 63 bytes"                      },
        {GOOD "vip: 10.0.0.100",                                                                         "specify an address with its prefix length"                    },
        {GOOD "vip: ['10.0.0.100/33']",                                                                  "specify an address with its prefix length"                    },
        {GOOD "vip: [10.0.0.1/24]",                                                                      "vip[0]: is the address of a node"                             },
        {GOOD "vip: [10.0.0.2/24]",                                                                      "vip[0]: is the address of a node"                             },
        {GOOD "vip: ['10.0.0.100/24', 'fd00::100/64']",
         "with vip, PostgreSQL must listen on all addresses"                                                                                                            },
        {NAMES RAFT POSTGRESQL "restapi: {listen: '0.0.0.0:8008', connect_address: '8008'}",
         "specify host:port"                                                                                                                                            },
        {NAMES RAFT POSTGRESQL "restapi: {listen: 'h:1', connect_address: 'h:1', "
                               "authentication: {username: u}}",                                "specify both or neither"                                      },
        {NAMES RAFT POSTGRESQL
         "restapi: {listen: 'h:1', connect_address: 'h:1', verify_client: required}",           "requires restapi.certfile, and restapi.cafile"                },
        {NAMES API POSTGRESQL
         "raft: {self_addr: 'a:1', partner_addrs: ['b:1', 'b:1'], password: 8c2f51d07be94a36}", "contains b:1 twice"                                           },
        {NAMES API POSTGRESQL
         "raft: {self_addr: 'a:1', partner_addrs: ['b:'], password: 8c2f51d07be94a36}",         "raft.partner_addrs[0]: \"b:\" is not valid; specify host:port"},
        {NAMES API POSTGRESQL
         "raft: {self_addr: 'a:1', partner_addrs: [[x]], password: 8c2f51d07be94a36}",          "raft.partner_addrs[0]: \"a list\" is not valid"               },
        {NAMES API POSTGRESQL "raft: {self_addr: 'a:1', moved_addrs: {'b:1': c}}",
         "raft.moved_addrs.b:1: is not valid; specify"                                                                                                                  },
        {NAMES API POSTGRESQL "raft: {self_addr: 'a:1'}",                                                "raft.password: missing"                                       },
        {NAMES API POSTGRESQL "raft: {self_addr: 'a:1', certfile: c}",
         "requires raft.keyfile and raft.cafile"                                                                                                                        },
        {NAMES API POSTGRESQL "raft: {self_addr: '*:1', password: 8c2f51d07be94a36}",
         "raft.self_addr: \"*:1\""                                                                                                                                      },
        {NAMES API RAFT "witness: true\n" POSTGRESQL,                                                    "a witness does not run PostgreSQL"                            },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();

        (void)read_yaml(settings, cases[i].yaml);
        settings_assert_error(settings, cases[i].error);
    }
}

#define GOOD_WITH_PASSWORD(password) \
    NAMES API POSTGRESQL "raft: {self_addr: 'a:1', password: " password "}\n"

TEST(test_a_member_starts_with_what_only_a_new_node_is_refused)
{
    static const struct {
        const char *yaml;
        const char *error;
    } cases[] = {
        {GOOD_WITH_PASSWORD("short"),                                     "raft.password: is too short"                },
        {GOOD_WITH_PASSWORD("change-me-change-me"),                       "raft.password: is the publicly known sample"},
        {GOOD_WITH_PASSWORD("abababababababababab"),
         "raft.password: has too few different characters"                                                             },
        {GOOD "bootstrap: {dcs: {ttl: soon}}",                            "bootstrap.dcs.ttl"                          },
        {GOOD "bootstrap: {initdb: [{pgdata: x}]}",                       "bootstrap.initdb[0]"                        },
        {GOOD "bootstrap: {users: {bob: secret}}",                        "bootstrap.users.bob"                        },
        {GOOD "bootstrap: {dcs: {slots: {a: {database: b, plugin: c}}}}", "wal_level: logical"                         },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        const struct conf conf = read_as(settings, cases[i].yaml, CONF_CHECK_START);

        settings_assert_counts(settings, 0, 0);
        conf_check_new(&conf, &settings->tree, &settings->problems);
        problems_refuse_mistakes(&settings->problems, 0);
        settings_assert_error(settings, cases[i].error);
    }
}

TEST(test_passwords_are_never_shown)
{
    struct settings *settings = settings_new();

    (void)read_yaml(
        settings, NAMES API POSTGRESQL "raft: {self_addr: 'a:1', password: [hush, hush]}");
    settings_assert_error(settings, "raft.password: a list is not valid");
    assert_false(settings_has_problem(settings, true, "hush"));
}

TEST(test_a_loopback_address_is_refused_when_validating_and_else_warned_of)
{
    static const char yaml[] = NAMES POSTGRESQL
        "restapi: {listen: '*:8008', connect_address: '127.0.0.1:8008'}\n"
        "raft: {self_addr: 'pg:2222', partner_addrs: ['PG.:2223'], password: 8c2f51d07be94a36}";
    struct settings *settings = settings_new();

    (void)read_as(settings, yaml, CONF_CHECK_START);
    settings_assert_counts(settings, 0, 1);
    settings_assert_warning(settings, "\"127.0.0.1\" is not reachable from other nodes");
    (void)read_as(settings, yaml, CONF_CHECK_STRICT);
    settings_assert_error(settings, "\"127.0.0.1\" is not reachable from other nodes");
}

TEST(test_an_api_on_the_loopback_gets_the_address_that_other_machines_know)
{
    struct settings *settings = settings_new();
    const struct conf conf = read_as(
        settings,
        NAMES RAFT POSTGRESQL "restapi: {listen: '*:8008', connect_address: '127.0.0.1:8009'}",
        CONF_CHECK_STRICT);

    settings_assert_counts(settings, 0, 1);
    settings_assert_warning(settings, "so \"10.0.0.1\" from raft.self_addr is used");
    assert_string_equal(conf.restapi.connect_address.host, "10.0.0.1");
    assert_int_equal(conf.restapi.connect_address.port, 8009);
}

TEST(test_what_is_unknown_is_warned_of_and_told_where_it_belongs)
{
    static const struct {
        const char *yaml;
        const char *warning;
    } cases[] = {
        {"etcd: {hosts: 'h:2379'}",
         "s.yaml:6: etcd: is ignored, because pgbaton uses no external store"                                          },
        {"consul: {host: h}",                               "remove this section"                                      },
        {"citus: {group: 0}",                               "Citus is not supported"                                   },
        {"ttl: 30",                                         "ttl: is ignored here, because it is cluster-wide"         },
        {"synchronous_mode: on",                            "edit-config"                                              },
        {"restapi.listen: 'h:1'",                           "restapi.listen: is ignored, because there is"             },
        {"colour: blue",                                    "colour: is ignored, because there is no such"             },
        {"log: {colour: blue}",                             "log.colour: is ignored"                                   },
        {"bootstrap: {dcs: {colour: blue}}",                "bootstrap.dcs.colour: unknown setting; it is kept"        },
        {"bootstrap: {dcs: {postgresql: {listen: 'h:1'}}}", "it is specific to each node"                              },
        {"pg_hba: [local all all peer]",
         "pg_hba: has no effect here; move it to the postgresql section"                                               },
        {"users: {a: {password: x}}",
         "users: has no effect here; move it to the bootstrap section"                                                 },
        {"dcs: {ttl: 3}",                                   "dcs: has no effect here; move it to the bootstrap section"},
        {"bootstrap: {use_pg_rewind: on}",                  "move it to the postgresql section"                        },
        {"bootstrap: {dcs: {parameters: {work_mem: 4MB}}}", "move it to the postgresql section"                        },
        {"bootstrap: {dcs: {watchdog: {mode: required}}}",  "move it to the top level"                                 },
        {"bootstrap: {dcs: {postgresql: {ttl: 5}}}",        "move it up one level"                                     },
        {"log: {tags: {nofailover: true}}",                 "move it to the top level"                                 },
        {"thread_pool_size: 9",                             "thread_pool_size: has no effect here"                     },
        {"tags: {nofailover: true, failover_priority: 5}",
         "tags.nofailover: contradicts tags.failover_priority and overrides it"                                        },
        {"tags: {nosync: true, sync_priority: 5}",
         "tags.nosync: contradicts tags.sync_priority and overrides it"                                                },
        {"tags: {nosync: false, sync_priority: 0}",
         "tags.nosync: contradicts tags.sync_priority and overrides it"                                                },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        char yaml[2048];

        (void)snprintf(yaml, sizeof yaml, GOOD "%s\n", cases[i].yaml);
        (void)read_yaml(settings, yaml);
        settings_assert_warning(settings, cases[i].warning);
        settings_assert_counts(settings, 0, 1);
    }
}

TEST(test_names_that_were_mistyped_are_told_with_the_right_ones)
{
    static const struct {
        const char *yaml;
        const char *hint;
    } cases[] = {
        {"Tag: {nofailover: true}",                                      "did you mean \"tags\"?"                   },
        {"ctl: {username: admin}",                                       "did you mean \"authentication.username\"?"},
        {"log: {levl: INFO}",                                            "did you mean \"level\"?"                  },
        {"bootstrap: {dcs: {synchronus_mode: on}}",                      "did you mean \"synchronous_mode\"?"       },
        {"bootstrap: {dcs: {postgresql: {paramters: {work_mem: 4MB}}}}",
         "did you mean \"parameters\"?"                                                                             },
        {"log.level: INFO",                                              "use nested sections instead of dots"      },
        {"tags: {no_failover: true}",                                    "did you mean \"nofailover\"?"             },
        {"max_connections: 200",                                         "belong in postgresql.parameter"           },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        char yaml[2048];

        (void)snprintf(yaml, sizeof yaml, GOOD "%s\n", cases[i].yaml);
        (void)read_yaml(settings, yaml);
        settings_assert_warning(settings, cases[i].hint);
        settings_assert_counts(settings, 0, 1);
    }
}

TEST(test_custom_methods_are_no_unknown_settings)
{
    struct settings *settings = settings_new();
    const struct conf conf = read_yaml(
        settings, NAMES API RAFT
        "bootstrap: {method: clone, clone: {command: /c, no_params: true}}\n"
        "postgresql: {listen: 'h:1', connect_address: 'h:1', data_dir: /d, " USERS ",\n"
        " create_replica_methods: [wal_g, basebackup], wal_g: {command: /w, no_leader: true}}");

    settings_assert_counts(settings, 0, 0);
    assert_string_equal(node_text(tree_get(conf.bootstrap.custom, "command")), "/c");
    assert_int_equal(conf.postgresql.create_replica_methods->count, 2);
}

/*
 * Each would be taken, and then keep PostgreSQL from starting, serving or being managed. What
 * stands in the file of a node is refused as what is to be decided for all of them.
 */
TEST(test_what_would_be_deadly_later_is_refused_wherever_it_is_given)
{
    static const struct {
        const char *yaml;  /* Below postgresql. */
        const char *error; /* NULL: it is taken. */
    } cases[] = {
        {"parameters: {app.tenant-id: 7}",
         "parameters.app.tenant-id: is not a valid parameter name"                                           },
        {"parameters: {'work mem': 4MB}",                                     "is not a valid parameter name"},
        {"parameters: {'1st.x': 1}",                                          "is not a valid parameter name"},
        {"parameters: {'a..b': 1}",                                           "is not a valid parameter name"},
        {"parameters: {'x = 1 # ': 1}",                                       "is not a valid parameter name"},
        {"parameters_replica: {app.a-b: 1}",
         "parameters_replica.app.a-b: is not a valid parameter name"                                         },
        {"recovery_conf: {restore-command: cp}",
         "recovery_conf.restore-command: is not a valid parameter name"                                      },
        {"parameters: {app.tenant_id: 7, Work_Mem: 4MB}",                     NULL                           },
        {"parameters: {synchronous_standby_names: '*'}",                      NULL                           },
        {"parameters: {Synchronous_Standby_Names: 'ANY 1 (n2)'}",             NULL                           },
        {"parameters_primary: {synchronous_standby_names: n2}",               NULL                           },
        {"parameters: {promote_trigger_file: /tmp/x}",                        "would create a second primary"},
        {"recovery_conf: {trigger_file: /tmp/x}",                             "would create a second primary"},
        {"parameters: {db_user_namespace: 'on'}",                             "replicas from logging in"     },
        {"parameters: {db_user_namespace: off}",                              NULL                           },
        {"parameters: {promote_trigger_file: ''}",                            NULL                           },
        {"parameters: {synchronous_standby_names: ''}",                       NULL                           },
        {"parameters: {default_transaction_isolation: serializable}",         NULL                           },
        {"parameters_replica: {default_transaction_isolation: SERIALIZABLE}", NULL                           },
        {"parameters_primary: {default_transaction_isolation: serializable}", NULL                           },
        {"parameters: {default_transaction_isolation: repeatable read}",      NULL                           },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char yaml[2048];

        for (int in_file = 0; in_file < 2; in_file++) {
            struct settings *settings = settings_new();

            print_message("%s\n", cases[i].yaml);
            if (in_file) {
                (void)snprintf(
                    yaml, sizeof yaml,
                    NAMES API RAFT "postgresql: {listen: 'h:1', connect_address: 'h:1', data_dir: "
                                   "/d, " USERS ", %s}\n",
                    cases[i].yaml);
                (void)read_yaml(settings, yaml);
            } else {
                (void)snprintf(yaml, sizeof yaml, "postgresql: {%s}", cases[i].yaml);
                assert_int_equal(
                    conf_dynamic_validate(
                        &settings->tree, settings_parse(settings, yaml), NULL, &settings->problems),
                    cases[i].error == NULL);
            }
            assert_int_equal(settings->problems.error_count, cases[i].error != NULL);
            if (cases[i].error != NULL) {
                settings_assert_error(settings, cases[i].error);
                settings_assert_error(settings, "s.yaml:");
            }
        }
    }
}

/* Scripts and templates of others write such files, and people copy them as they are. */
TEST(test_a_variable_that_nobody_has_filled_in_is_no_value)
{
    static const struct {
        const char *yaml;
        const char *error;
        const char *warning;
    } cases[] = {
        {"log: {dir: '${LOG_DIR}/pgbaton'}",
         "log.dir: \"${LOG_DIR}/pgbaton\" is an unexpanded variable; replace it", NULL},
        {"ctl: {cacert: '{{ tls_dir }}/ca.crt'}",
         "ctl.cacert: \"{{ tls_dir }}/ca.crt\" is an unexpanded variable",        NULL},
        {"ctl: {authentication: {username: u, password: '${SECRET}'}}", NULL,
         "ctl.authentication.password: looks like an unexpanded variable"             },
        {"bootstrap: {post_init: '/first.sh ${HOME}'}",                 NULL,     NULL},
        {"log: {dir: '/var/log/a$b'}",                                  NULL,     NULL},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        char yaml[1024];

        (void)snprintf(yaml, sizeof yaml, GOOD "%s\n", cases[i].yaml);
        (void)read_yaml(settings, yaml);
        settings_assert_counts(settings, cases[i].error != NULL, cases[i].warning != NULL);
        if (cases[i].error != NULL) {
            settings_assert_error(settings, cases[i].error);
        }
        if (cases[i].warning != NULL) {
            settings_assert_warning(settings, cases[i].warning);
        }
    }
}

/* Many files have all parameters there, and some of them count only for the whole cluster. */
TEST(test_parameters_of_a_node_that_do_not_count_are_named)
{
    static const struct {
        const char *cluster; /* Below bootstrap.dcs. */
        const char *node;    /* Parameters. */
        const char *warning;
    } cases[] = {
        {"",                                                                            "max_connections: 300",
         "parameters.max_connections: has no effect here, because it must be the same on all "
         "nodes"                                                                                                                                             },
        {"postgresql: {parameters: {max_connections: 200}}",                            "max_connections: 300",             "edit-config"                    },
        {"postgresql: {parameters: {max_connections: 300}}",                            "max_connections: 300",             NULL                             },
        {"",                                                                            "wal_keep_segments: 100",           "edit-config"                    },
        {"",                                                                            "max_connections: 100",             NULL                             },
        {"",                                                                            "wal_level: hot_standby",           NULL                             },
        {"",                                                                            "hot_standby: 'on'",                NULL                             },
        {"",                                                                            "work_mem: 64MB",                   NULL                             },
        {"",                                                                            "listen_addresses: '*'",
         "parameters.listen_addresses: has no effect, because the daemon sets it"                                                                            },
        {"synchronous_mode: quorum",                                                    "synchronous_standby_names: n2",
         "synchronous_standby_names: has no effect, because synchronous_mode chooses"                                                                        },
        {"synchronous_mode: true",                                                      "synchronous_commit: local",        "despite synchronous_mode"       },
        {"synchronous_mode: true, postgresql: {parameters: {synchronous_commit: off}}", "",
         "despite"                                                                                                                                           },
        {"synchronous_mode: true",                                                      "fsync: 'off'",                     "despite synchronous_mode"       },
        {"synchronous_mode: true",                                                      "synchronous_commit: remote_apply", NULL                             },
        {"",                                                                            "synchronous_commit: local",        NULL                             },
        {"",                                                                            "synchronous_mode: true",           "set it at the same level as ttl"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        char yaml[1024];

        (void)snprintf(
            yaml, sizeof yaml,
            NAMES API RAFT "bootstrap: {" HBA
                           ", dcs: {%s}}\npostgresql: {listen: 'h:1', connect_address: "
                           "'h:1', data_dir: /d, " USERS ", parameters: {%s}}\n",
            cases[i].cluster, cases[i].node);
        (void)read_as(settings, yaml, CONF_CHECK_STRICT);
        settings_assert_counts(settings, 0, cases[i].warning != NULL);
        if (cases[i].warning != NULL) {
            settings_assert_warning(settings, cases[i].warning);
        }
    }
}

TEST(test_a_user_for_rewinds_that_could_not_log_in_is_named)
{
    static const struct {
        const char *line;
        const char *users;
        bool is_named;
    } cases[] = {
        {"host all all all md5",            "superuser: {username: postgres}",           true },
        {"host all all 127.0.0.1/32 trust", "superuser: {password: ''}",                 true },
        {"host all all 10.0.0.0/24 trust",  "superuser: {username: postgres}",           false},
        {"host all all all md5",            "superuser: {password: x}",                  false},
        {"host all all all md5",            "rewind: {username: rewinder, password: x}", false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        char yaml[1024];

        (void)snprintf(
            yaml, sizeof yaml,
            NAMES API RAFT "bootstrap: {pg_hba: [host replication rep all md5, %s]}\n"
                           "postgresql: {listen: 'h:1', connect_address: 'h:1', data_dir: /d,\n"
                           "  authentication: {replication: {username: rep, password: x}, %s}}\n",
            cases[i].line, cases[i].users);
        (void)read_as(settings, yaml, CONF_CHECK_STRICT);
        settings_assert_counts(settings, 0, cases[i].is_named);
        if (cases[i].is_named) {
            settings_assert_warning(settings, "\"postgres\" has no password");
        }
    }
}

TEST(test_a_recovery_target_of_a_node_is_named)
{
    struct settings *settings = settings_new();

    (void)read_as(
        settings,
        NAMES API RAFT "postgresql: {listen: 'h:1', connect_address: 'h:1', data_dir: /d, " USERS
                       ",\n  recovery_conf: {restore_command: x, recovery_target_name: y}}\n",
        CONF_CHECK_STRICT);
    settings_assert_counts(settings, 0, 1);
    settings_assert_warning(settings, "postgresql.recovery_conf.recovery_target_name: ");
}

/* Nobody is told but the log of a replica that never comes. */
TEST(test_access_lines_that_let_no_replica_in_are_named)
{
    static const struct {
        const char *bootstrap;
        const char *postgresql;
        const char *warning; /* NULL: none. */
    } cases[] = {
        {"",                                                          "",                                 "pg_hba: missing, so a new cluster allows no"},
        {"pg_hba: [host all all all md5]",                            "",
         "bootstrap.pg_hba: allows no replication connections from 10.0.0.2; add"                                                                      },
        {HBA,                                                         "",                                 NULL                                         },
        {"pg_hba: [host replication rep 10.0.0.2/32 md5]",            "",                                 NULL                                         },
        {"dcs: {postgresql: {" HBA "}}",                              "",                                 NULL                                         },
        {"dcs: {postgresql: {pg_hba: [host all all all md5]}}, " HBA, "",
         "bootstrap.dcs.postgresql.pg_hba: allows no"                                                                                                  },
        {"method: mine, mine: {command: x}",                          "",                                 NULL                                         },
        {HBA,                                                         ", pg_hba: [host all all all md5]",
         " postgresql.pg_hba: allows no replication connections"                                                                                       },
        {"",                                                          ", " HBA,                           NULL                                         },
        {"",                                                          ", parameters: {hba_file: /x}",     NULL                                         },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        char yaml[1024];

        (void)snprintf(
            yaml, sizeof yaml,
            NAMES API RAFT "bootstrap: {%s}\npostgresql: {listen: '0.0.0.0:5432', "
                           "connect_address: '10.0.0.1:5432', data_dir: /data, " USERS "%s}\n",
            cases[i].bootstrap, cases[i].postgresql);
        print_message("%s", yaml);
        (void)read_as(settings, yaml, CONF_CHECK_STRICT);
        settings_assert_counts(settings, 0, cases[i].warning != NULL);
        if (cases[i].warning != NULL) {
            settings_assert_warning(settings, cases[i].warning);
        }
    }
}

TEST(test_roles_of_a_new_cluster_have_options_of_create_role)
{
    static const struct {
        const char *option;
        bool good;
    } cases[] = {
        {"createdb",                                 true },
        {"NOSUPERUSER",                              true },
        {"connection limit -1",                      true },
        {"\"valid until '2030-01-01 00:00:00+02'\"", true },
        {"\"VALID UNTIL 'infinity'\"",               true },
        {"in role pg_monitor",                       true },
        {"creatdb",                                  false},
        {"\"valid until '2030\"",                    false},
        {"\"valid until '2030'; drop table x\"",     false},
        {"\"createdb; select 1\"",                   false},
        {"password secret",                          false},
        {"[a]",                                      false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        char yaml[1024];

        print_message("%s\n", cases[i].option);
        (void)snprintf(
            yaml, sizeof yaml, GOOD "bootstrap: {users: {app: {options: [%s]}}}", cases[i].option);
        (void)read_yaml(settings, yaml);
        settings_assert_counts(settings, !cases[i].good, 0);
        if (!cases[i].good) {
            settings_assert_error(settings, "bootstrap.users.app.options[0]: ");
            settings_assert_error(settings, "is not an option of CREATE ROLE");
        }
    }
}

/* The data directory is made before its roles: what fails there fails for ever. */
TEST(test_roles_that_could_not_be_made_are_refused)
{
    static const struct {
        const char *users;
        const char *error; /* NULL: it is good. */
    } cases[] = {
        {"{app: {options: [login]}}",                                                NULL                                 },
        {"{app: {options: [nologin]}}",                                              NULL                                 },
        {"{app: {options: [in role staff, createdb]}, staff: {options: [nologin]}}", NULL                                 },
        {"{app: {options: ['admin staff, OTHER']}, staff: {}, other: {}}",           NULL                                 },
        {"{postgres: {options: [login, createrole]}}",                               NULL                                 },
        {"{app: {options: [in role staff]}}",                                        "a new cluster has no role \"staff\""},
        {"{app: {options: [role app]}}",                                             "member of itself"                   },
        {"{app: {options: [login, nologin]}}",
         "conflicts with \"login\"; PostgreSQL accepts only one such option"                                              },
        {"{app: {options: [createdb, CREATEDB]}}",                                   "only one such option"               },
        {"{postgres: {options: [nosuperuser]}}",                                     "would lock out the daemon"          },
        {"{postgres: {options: [connection limit 1]}}",                              "would lock out the daemon"          },
        {"{postgres: {options: [nologin]}}",                                         "would lock out the daemon"          },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        char yaml[1024];

        print_message("%s\n", cases[i].users);
        (void)snprintf(yaml, sizeof yaml, GOOD "bootstrap: {users: %s}", cases[i].users);
        (void)read_yaml(settings, yaml);
        settings_assert_counts(settings, cases[i].error != NULL, 0);
        if (cases[i].error != NULL) {
            settings_assert_error(settings, cases[i].error);
        }
    }
}

/* Everybody's files have some of these, because the samples do. */
TEST(test_ignored_settings_are_warned_of_only_if_they_ask_for_something)
{
    static const struct {
        const char *yaml;
        const char *warning; /* NULL: there is none. */
    } cases[] = {
        {"namespace: /service",                                                    NULL                                              },
        {"namespace: /db/",
         "namespace: has no effect here. There is no external configuration store"                                                   },
        {"thread_pool_size: 5",                                                    NULL                                              },
        {"bootstrap: {dcs: {loop_wait: 10, retry_timeout: 10}}",                   NULL                                              },
        {"bootstrap: {dcs: {ttl: 9}}",                                             NULL                                              },
        {"bootstrap: {dcs: {ttl: 30}}",                                            NULL                                              },
        {"bootstrap: {dcs: {loop_wait: 5}}",                                       "loop_wait: has no effect here. The daemon checks"},
        {"bootstrap: {dcs: {loop_wait: soon}}",                                    "loop_wait: has no effect here"                   },
        {"bootstrap: {dcs: {retry_timeout: 3}}",                                   NULL                                              },
        {"bootstrap: {dcs: {synchronous_mode: on, synchronous_mode_strict: yes}}", NULL                                              },
        {"bootstrap: {dcs: {synchronous_mode_strict: yes}}",
         "has no effect without synchronous_mode"                                                                                    },
        {"bootstrap: {dcs: {synchronous_mode: false}}",                            NULL                                              },
        {"bootstrap: {dcs: {check_timeline: true}}",                               "check_timeline: has no effect here"              },
        {"bootstrap: {dcs: {postgresql: {pg_ctl_timeout: 60}}}",                   NULL                                              },
        {"bootstrap: {dcs: {postgresql: {pg_ctl_timeout: 90}}}",                   "pg_ctl_timeout: has no effect"                   },
        {"log: {loggers: {urllib3: INFO}}",                                        "log.loggers: has no effect here"                 },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        char yaml[1024];

        (void)snprintf(yaml, sizeof yaml, GOOD "%s\n", cases[i].yaml);
        (void)read_yaml(settings, yaml);
        settings_assert_counts(settings, 0, cases[i].warning != NULL);
        if (cases[i].warning != NULL) {
            settings_assert_warning(settings, cases[i].warning);
        }
    }
}

TEST(test_tags_that_are_false_are_neither_shown_nor_warned_of)
{
    static const char all[] =
        "{clonefrom: false, nofailover: no, noloadbalance: off, nosync: false, nostream: false}";
    struct settings *settings = settings_new();
    struct conf conf;
    char yaml[1024];

    (void)snprintf(yaml, sizeof yaml, GOOD "tags: %s\n", all);
    conf = read_yaml(settings, yaml);
    settings_assert_counts(settings, 0, 0);
    assert_int_equal(conf.tags.all->count, 0);
    conf = read_yaml(settings_new(), GOOD "tags: {nofailover: false, failover_priority: 2, a: no}");
    assert_int_equal(conf.tags.all->count, 3);
}

TEST(test_a_method_without_a_command_is_refused)
{
    struct settings *settings = settings_new();

    (void)read_yaml(
        settings, NAMES API RAFT
        "postgresql: {listen: 'h:1', connect_address: 'h:1', data_dir: /d, " USERS ",\n"
        " create_replica_methods: [wal_g]}");
    settings_assert_error(settings, "\"wal_g\" has no command");
}

TEST(test_an_empty_log_format_means_the_usual_one)
{
    struct settings *settings = settings_new();
    const struct conf conf = read_yaml(settings, GOOD "log: {format: ''}");

    settings_assert_counts(settings, 0, 0);
    assert_null(conf.log.format);
}

TEST(test_a_witness_needs_no_postgresql)
{
    struct settings *settings = settings_new();
    const struct conf conf = read_yaml(settings, NAMES API RAFT "witness: true\n");

    settings_assert_counts(settings, 0, 0);
    assert_true(conf.witness);
}

TEST(test_tags_agree_whichever_way_they_are_written)
{
    static const struct {
        const char *tags;
        bool nofailover;
        int64_t priority;
    } cases[] = {
        {"{}",                                        false, 1},
        {"{nofailover: true}",                        true,  0},
        {"{failover_priority: 0}",                    true,  0},
        {"{failover_priority: 7}",                    false, 7},
        {"{nofailover: false, failover_priority: 7}", false, 7},
        {"{nofailover: true, failover_priority: 7}",  true,  0},
        {"{nofailover: false, failover_priority: 0}", false, 1},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        struct conf conf;
        char yaml[2048];

        (void)snprintf(yaml, sizeof yaml, GOOD "tags: %s\n", cases[i].tags);
        conf = read_yaml(settings, yaml);
        assert_int_equal(conf.tags.nofailover, cases[i].nofailover);
        assert_int_equal(conf.tags.failover_priority, cases[i].priority);
    }
}

TEST(test_nosync_wins_over_sync_priority)
{
    assert_false(read_yaml(settings_new(), GOOD).tags.nosync);
    assert_true(read_yaml(settings_new(), GOOD "tags: {sync_priority: 0}").tags.nosync);
    assert_true(read_yaml(settings_new(), GOOD "tags: {nosync: on, sync_priority: 5}").tags.nosync);
    assert_false(
        read_yaml(settings_new(), GOOD "tags: {nosync: no, sync_priority: 0}").tags.nosync);
}

TEST(test_words_may_be_one_text_with_commas)
{
    struct settings *settings = settings_new();
    const struct conf conf = read_yaml(
        settings, NAMES POSTGRESQL
        "restapi: {listen: 'h:1', connect_address: 'h:1', allowlist: 'a, 10.0.0.0/8 ,b'}\n"
        "raft: {self_addr: 'a:1', partner_addrs: 'b:1,c:1', password: 8c2f51d07be94a36}\n");

    settings_assert_counts(settings, 0, 0);
    assert_int_equal(conf.restapi.allowlist->count, 3);
    assert_string_equal(conf.restapi.allowlist->first->next->text, "10.0.0.0/8");
    assert_int_equal(conf.raft.partner_addrs.count, 2);
    assert_string_equal(conf.raft.partner_addrs.items[1].host, "c");
}

/* As in a tutorial that gives all nodes the same list. */
TEST(test_addresses_may_lack_a_port_and_partners_have_the_node_itself)
{
    struct settings *settings = settings_new();
    const struct conf conf = read_yaml(
        settings, NAMES POSTGRESQL
        "restapi: {listen: ':8008', connect_address: h1}\n"
        "raft: {self_addr: h1, partner_addrs: [h1, h2, 'h3:9'], password: 8c2f51d07be94a36}");

    settings_assert_counts(settings, 0, 0);
    assert_string_equal(conf.restapi.listen.host, "*");
    assert_int_equal(conf.restapi.connect_address.port, 8008);
    assert_int_equal(conf.raft.self_addr.port, 2222);
    assert_int_equal(conf.raft.partner_addrs.count, 2);
    assert_string_equal(conf.raft.partner_addrs.items[0].host, "h2");
    assert_int_equal(conf.raft.partner_addrs.items[0].port, 2222);
    assert_int_equal(conf.raft.partner_addrs.items[1].port, 9);
}

TEST(test_more_partners_than_there_is_room_for_are_refused)
{
    struct settings *settings = settings_new();
    char yaml[2048] = NAMES API POSTGRESQL "raft: {self_addr: 'a:1', password: s, partner_addrs: [";
    struct conf conf;

    for (int i = 0; i <= CONF_PARTNERS_MAX; i++) {
        const size_t length = strlen(yaml);

        (void)snprintf(yaml + length, sizeof yaml - length, "'p%d:1', ", i);
    }
    (void)strncat(yaml, "]}\n", sizeof yaml - strlen(yaml) - 1);
    conf = read_yaml(settings, yaml);
    settings_assert_error(settings, "more than 15 addresses");
    assert_int_equal(conf.raft.partner_addrs.count, CONF_PARTNERS_MAX);
}

TEST(test_ctl_falls_back_to_the_api_s_settings)
{
    struct settings *settings = settings_new();
    const struct conf conf = read_as(
        settings, "restapi: {authentication: {username: u, password: p}, cafile: /ca}\n",
        CONF_CHECK_CTL);

    assert_string_equal(conf.ctl.authentication.username, "u");
    assert_string_equal(conf.ctl.authentication.password, "p");
    assert_string_equal(conf.ctl.cacert, "/ca");
}

TEST(test_a_login_in_one_text_counts)
{
    static const struct {
        const char *yaml;
        const char *username; /* NULL: refused. */
        const char *password;
        const char *ctl_username;
    } cases[] = {
        {"restapi: {auth: 'u:p'}",                                             "u",  "p",   "u" },
        {"restapi: {auth: 'u:p:q'}\nctl: {auth: 'c:d'}",                       "u",  "p:q", "c" },
        {"restapi: {auth: 'u:p', authentication: {username: a, password: b}}", "a",  "b",   "a" },
        {"restapi: {auth: up}",                                                NULL, NULL,  NULL},
        {"restapi: {auth: 'u:'}",                                              NULL, NULL,  NULL},
        {"restapi: {auth: ':p'}",                                              NULL, NULL,  NULL},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        const struct conf conf = read_as(settings, cases[i].yaml, CONF_CHECK_CTL);

        if (cases[i].username == NULL) {
            settings_assert_error(settings, "restapi.auth: must have the form username:password");
            continue;
        }
        settings_assert_counts(settings, 0, 0);
        assert_string_equal(conf.restapi.authentication.username, cases[i].username);
        assert_string_equal(conf.restapi.authentication.password, cases[i].password);
        assert_string_equal(conf.ctl.authentication.username, cases[i].ctl_username);
    }
}

TEST(test_the_node_s_postgresql_stands_over_the_cluster_s)
{
    struct settings *settings = settings_new();
    const struct conf conf = read_yaml(
        settings, NAMES API RAFT
        "postgresql: {listen: 'h:1', connect_address: 'h:1', data_dir: /d, " USERS ",\n"
        " use_slots: false, parameters: {work_mem: 8MB}, " HBA ", database: mine}");
    const struct node *cluster = settings_parse(
        settings, "{listen: 'x:9', data_dir: /x, pgpass: /x, use_slots: "
                  "true, use_pg_rewind: true,\n"
                  " parameters: {work_mem: 4MB, max_connections: 50}, pg_hba: [a, b],\n"
                  " authentication: {superuser: {username: evil}}}");
    struct conf_postgresql postgresql;

    conf_postgresql_read(&postgresql, &settings->tree, &conf, cluster, &settings->problems);
    settings_assert_counts(settings, 0, 0);
    assert_string_equal(postgresql.listen.host, "h");
    assert_string_equal(postgresql.data_dir, "/d");
    assert_string_equal(postgresql.superuser.username, "postgres");
    /* Not even where the node says nothing. */
    assert_null(postgresql.pgpass);
    assert_string_equal(postgresql.database, "mine");
    assert_true(postgresql.use_slots); /* Counts in the cluster-wide settings only. */
    assert_true(postgresql.use_pg_rewind);
    assert_int_equal(postgresql.pg_hba->count, 1);
    assert_string_equal(node_text(tree_get(postgresql.parameters, "work_mem")), "8MB");
    assert_string_equal(node_text(tree_get(postgresql.parameters, "max_connections")), "50");
    /* The cluster's own settings are left as they are. */
    assert_string_equal(node_text(tree_get(cluster, "parameters.work_mem")), "4MB");
}

static void assert_change(
    const struct conf_change *changes, size_t count, const char *path, bool needs_restart)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(changes[i].path, path) == 0) {
            assert_int_equal(changes[i].needs_restart, needs_restart);
            return;
        }
    }
    fail_msg("%s is not among the changes", path);
}

/* Templates leave them empty. */
TEST(test_an_empty_text_is_the_default)
{
    struct settings *settings = settings_new();
    const struct conf conf = read_yaml(settings, GOOD "bootstrap: {method: '', odd: 1}");

    assert_string_equal(conf.bootstrap.method, "initdb");
}

TEST(test_a_log_level_has_two_names_as_in_python)
{
    struct settings *settings = settings_new();
    const struct conf old = read_yaml(settings, GOOD "log: {level: warn}");
    const struct conf now = read_yaml(settings, GOOD "log: {level: WARNING}");

    settings_assert_counts(settings, 0, 0);
    assert_int_equal(old.log.level, now.log.level);
}

TEST(test_a_reload_tells_what_changed)
{
    struct settings *settings = settings_new();
    const struct conf old = read_yaml(settings, GOOD "tags: {a: 1}\nlog: {level: INFO}\n");
    const struct conf now = read_yaml(
        settings, "scope: demo\nname: n2\n" API RAFT
                  "postgresql: {listen: '0.0.0.0:5433', connect_address: '10.0.0.1:5432',\n"
                  " data_dir: /data, " USERS ", parameters: {work_mem: 1MB}}\n"
                  "tags: {a: 2}\nthread_pool_size: 7\nbootstrap: {dcs: {ttl: 5}}\n");
    struct conf_change changes[16];
    const size_t count = conf_diff(&old, &now, changes, ARRAY_SIZE(changes));

    assert_int_equal(count, 4); /* log.level is the default, written or not. */
    assert_change(changes, count, "name", true);
    assert_change(changes, count, "tags", false);
    assert_change(changes, count, "postgresql.listen", true);
    assert_change(changes, count, "postgresql.parameters", false);
    assert_int_equal(conf_diff(&old, &old, changes, ARRAY_SIZE(changes)), 0);
    assert_int_equal(conf_diff(&old, &now, changes, 2), 2);
}

/* A daemon has started with one file and reloads another. */
TEST(test_what_needs_a_restart_keeps_its_value_until_then)
{
#define WITNESS NAMES "witness: true\n" API RAFT
    static const struct {
        const char *running;
        const char *now;
        const char *path;
        const char *want; /* NULL: not there. */
    } cases[] = {
        {GOOD,                  "scope: demo\nname: n2\n" API RAFT POSTGRESQL, "name",                                         "n1"      },
        {GOOD,                  WITNESS,                                       "witness",                                      NULL      },
        {GOOD,                  WITNESS,                                       "postgresql.data_dir",                          "/data"   },
        {GOOD,                  WITNESS,                                       "postgresql.authentication.superuser.username", "postgres"},
        {WITNESS,               GOOD,                                          "witness",                                      "true"    },
        {WITNESS,               GOOD,                                          "postgresql",                                   NULL      },
        {GOOD,                  GOOD "guard: {program: /g, kill_budget: 1}\n", "guard.program",                                NULL      },
        {GOOD,                  GOOD "guard: {program: /g, kill_budget: 1}\n", "guard.kill_budget",                            "1"       },
        {GOOD "tags: {a: 1}\n", GOOD "tags: {a: 2}\n",                         "tags.a",                                       "2"       },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        const struct conf running = read_yaml(settings, cases[i].running);
        struct conf now = read_yaml(settings, cases[i].now);
        const char *value;

        conf_keep_running(&now, &settings->tree, &running, "s.yaml", &settings->problems);
        settings_assert_counts(settings, 0, 0);
        assert_int_equal(now.witness, running.witness);
        value = node_text(tree_get(now.root, cases[i].path));
        if (cases[i].want == NULL) {
            assert_null(tree_get(now.root, cases[i].path));
        } else {
            assert_non_null(value);
            assert_string_equal(value, cases[i].want);
        }
    }
#undef WITNESS
}

TEST(test_a_tree_that_is_full_is_an_error)
{
    struct settings *settings = settings_new();
    const struct node *root = settings_parse(settings, GOOD);
    struct conf conf;

    settings->tree.size = settings->tree.used + 100;
    conf_read(&conf, &settings->tree, root, "s.yaml", CONF_CHECK_START, &settings->problems);
    settings_assert_error(settings, "the settings are larger than");
}

TEST(test_a_server_that_only_this_machine_reaches_is_refused)
{
    static const struct {
        const char *listen;
        bool is_refused;
    } cases[] = {
        {"127.0.0.1:5432",          true },
        {"localhost,::1:5432",      true },
        {"127.0.0.1,10.0.0.1:5432", false},
        {"127.0.0.1:5433",          false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        char yaml[1000];

        (void)snprintf(
            yaml, sizeof yaml,
            NAMES API RAFT "postgresql: {listen: '%s', connect_address: '10.0.0.1:5432', "
                           "data_dir: /data, " USERS "}",
            cases[i].listen);
        (void)read_yaml(settings, yaml);
        settings_assert_counts(settings, cases[i].is_refused, 0);
        if (cases[i].is_refused) {
            settings_assert_error(settings, "does not accept connections to 10.0.0.1");
        }
    }
}

TEST(test_the_raft_store_is_outside_the_data_directory)
{
    static const char *const dirs[] = {"/data_raft", "/data", "/data/raft"};

    for (size_t i = 0; i < ARRAY_SIZE(dirs); i++) {
        struct settings *settings = settings_new();
        char yaml[1000];

        (void)snprintf(
            yaml, sizeof yaml,
            NAMES API POSTGRESQL "raft: {self_addr: '10.0.0.1:2222', partner_addrs: "
                                 "['10.0.0.2:2222'], password: 8c2f51d07be94a36, data_dir: %s}",
            dirs[i]);
        (void)read_yaml(settings, yaml);
        settings_assert_counts(settings, i > 0, 0);
        if (i > 0) {
            settings_assert_error(settings, "raft.data_dir: is inside postgresql.data_dir");
        }
    }
}
