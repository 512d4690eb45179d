#include "conf/value.h"

#include <string.h>

#include "tests/lib/test.h"

TEST(test_whole_numbers)
{
    static const struct {
        const char *text;
        bool ok;
        int64_t want;
    } cases[] = {
        {"0",                   true,  0                          },
        {"42",                  true,  42                         },
        {"-1",                  true,  -1                         },
        {"007",                 true,  7                          },
        {"999999999999999999",  true,  INT64_C(999999999999999999)},
        {"9999999999999999999", false, 0                          },
        {"",                    false, 0                          },
        {"-",                   false, 0                          },
        {"1.0",                 false, 0                          },
        {"1.5",                 false, 0                          },
        {"1MB",                 false, 0                          },
        {"1 ",                  true,  1                          },
        {" 1",                  false, 0                          },
        {"abc",                 false, 0                          },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        int64_t value = 77;

        assert_int_equal(value_count(cases[i].text, &value), cases[i].ok);
        assert_int_equal(value, cases[i].ok ? cases[i].want : 77);
    }
}

TEST(test_seconds_with_and_without_units)
{
    static const struct {
        const char *text;
        bool ok;
        int64_t ms;
    } cases[] = {
        {"2",              true,  2000    },
        {"1.5",            true,  1500    },
        {"0.1",            true,  100     },
        {"0.0004",         true,  0       },
        {"500ms",          true,  500     },
        {"500 ms",         true,  500     },
        {"1500us",         true,  1       },
        {"10s",            true,  10000   },
        {"30min",          true,  1800000 },
        {"1.5h",           true,  5400000 },
        {"1d",             true,  86400000},
        {"-1",             true,  -1000   },
        {"1m",             false, 0       },
        {"1.",             false, 0       },
        {".5",             false, 0       },
        {"1.1234567",      false, 0       },
        {"9999999999999d", false, 0       },
        {"ten",            false, 0       },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        int64_t ms = 77;

        assert_int_equal(value_seconds(cases[i].text, &ms), cases[i].ok);
        assert_int_equal(ms, cases[i].ok ? cases[i].ms : 77);
    }
}

TEST(test_bytes_with_and_without_units)
{
    static const struct {
        const char *text;
        bool ok;
        int64_t want;
    } cases[] = {
        {"1048576",       true,  1048576         },
        {"1MB",           true,  1048576         },
        {"0.5MB",         true,  524288          },
        {"16kB",          true,  16384           },
        {"2GB",           true,  INT64_C(2) << 30},
        {"1TB",           true,  INT64_C(1) << 40},
        {"-1",            true,  -1              },
        {"1mb",           false, 0               },
        {"MB",            false, 0               },
        {"99999999999TB", false, 0               },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        int64_t bytes = 77;

        assert_int_equal(value_bytes(cases[i].text, &bytes), cases[i].ok);
        assert_int_equal(bytes, cases[i].ok ? cases[i].want : 77);
    }
}

TEST(test_permission_bits_are_octal)
{
    int64_t mode = 0;

    assert_true(value_mode("0640", &mode));
    assert_int_equal(mode, 0640);
    assert_true(value_mode("0o600", &mode));
    assert_int_equal(mode, 0600);
    assert_false(value_mode("0648", &mode));
    assert_false(value_mode("", &mode));
    assert_false(value_mode("rw-r--r--", &mode));
}

TEST(test_addresses_to_connect_to)
{
    static const struct {
        const char *text;
        bool ok;
        const char *host;
        uint16_t port;
    } cases[] = {
        {"10.0.0.1:5432",        true,  "10.0.0.1",         5432 },
        {"db-1.example.com:1",   true,  "db-1.example.com", 1    },
        {"[fe80::1%eth0]:65535", true,  "fe80::1%eth0",     65535},
        {"[::1]:80",             true,  "::1",              80   },
        {"::1:80",               false, "",                 0    },
        {"10.0.0.1",             false, "",                 0    },
        {"10.0.0.1:",            false, "",                 0    },
        {"10.0.0.1:0",           false, "",                 0    },
        {"10.0.0.1:65536",       false, "",                 0    },
        {"10.0.0.1:5432x",       false, "",                 0    },
        {":5432",                false, "",                 0    },
        {"[]:5432",              false, "",                 0    },
        {"a b:5432",             false, "",                 0    },
        {"a,b:5432",             false, "",                 0    },
        {"*:5432",               false, "",                 0    },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct conf_address address = {.host = "unchanged", .port = 9};

        assert_int_equal(value_address(cases[i].text, 0, &address), cases[i].ok);
        assert_string_equal(address.host, cases[i].ok ? cases[i].host : "unchanged");
        assert_int_equal(address.port, cases[i].ok ? cases[i].port : 9);
    }
}

TEST(test_addresses_to_listen_on)
{
    static const struct {
        const char *text;
        const char *host; /* NULL: refused. */
    } cases[] = {
        {"*:8008",                 "*"                 },
        {"0.0.0.0:8008",           "0.0.0.0"           },
        {"10.0.0.1, 127.0.0.1:80", "10.0.0.1,127.0.0.1"},
        {"[::1],10.0.0.1:80",      "::1,10.0.0.1"      },
        {"[::]:80",                "::"                },
        {",a:80",                  NULL                },
        {"a,:80",                  NULL                },
        {"a,,b:80",                NULL                },
        {"a;b:80",                 NULL                },
        {" :80",                   "*"                 },
        {":80",                    "*"                 },
        {"::1",                    NULL                },
        {"8008",                   NULL                },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct conf_address address = {.port = 0};

        assert_int_equal(value_listen(cases[i].text, 0, &address), cases[i].host != NULL);
        assert_string_equal(address.host, cases[i].host != NULL ? cases[i].host : "");
    }
}

TEST(test_an_address_without_a_port_has_the_default_one)
{
    static const struct {
        const char *text;
        const char *host; /* NULL: refused. */
        uint16_t port;
    } cases[] = {
        {"10.0.0.1",    "10.0.0.1", 5432},
        {"db",          "db",       5432},
        {"[fe80::1]",   "fe80::1",  5432},
        {"10.0.0.1:80", "10.0.0.1", 80  },
        {"fe80::1",     NULL,       0   },
        {"5432",        NULL,       0   },
        {"db:",         NULL,       0   },
        {"",            NULL,       0   },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct conf_address address = {.port = 0};
        struct conf_address listen = {.port = 0};
        const bool ok = cases[i].host != NULL;

        assert_int_equal(value_address(cases[i].text, 5432, &address), ok);
        assert_int_equal(value_listen(cases[i].text, 5432, &listen), ok);
        assert_string_equal(address.host, ok ? cases[i].host : "");
        assert_string_equal(listen.host, address.host);
        assert_int_equal(address.port, cases[i].port);
        assert_int_equal(listen.port, cases[i].port);
    }
}

TEST(test_a_host_longer_than_the_field_is_refused)
{
    char text[CONF_HOST_MAX + 16];
    struct conf_address address = {.port = 0};

    memset(text, 'a', sizeof text);
    memcpy(&text[CONF_HOST_MAX], ":80", 4);
    assert_false(value_address(text, 0, &address));
    assert_false(value_listen(text, 0, &address));
    memcpy(&text[CONF_HOST_MAX - 1], ":80", 4);
    assert_true(value_address(text, 0, &address));
    assert_int_equal(strlen(address.host), CONF_HOST_MAX - 1);
}

TEST(test_an_address_is_printed_as_a_url_has_it)
{
    static const char *const cases[] = {
        "10.0.0.1:8008", "db-1.example.com:80", "[fd00::1]:8008", "[::1]:1"};

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct conf_address address;
        char text[CONF_ADDRESS_TEXT_SIZE];

        assert_true(value_address(cases[i], 0, &address));
        value_print_address(&address, text);
        assert_string_equal(text, cases[i]);
    }
}

TEST(test_wildcard_and_loopback)
{
    assert_true(value_is_wildcard("*"));
    assert_true(value_is_wildcard("0.0.0.0"));
    assert_true(value_is_wildcard("::"));
    assert_false(value_is_wildcard("10.0.0.1"));
    assert_true(value_is_loopback("127.0.0.2"));
    assert_true(value_is_loopback("LocalHost"));
    assert_true(value_is_loopback("::1"));
    assert_false(value_is_loopback("12.0.0.1"));
}

TEST(test_a_mode_is_read_as_people_and_as_yaml_writers_give_it)
{
    static const struct {
        const char *text;
        int64_t mode;
    } cases[] = {
        {"416",  0640},
        {"384",  0600},
        {"420",  0644},
        {"432",  0660},
        {"640",  0640},
        {"600",  0600},
        {"400",  0400},
        {"440",  0440},
        {"0416", 0416}
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        int64_t mode = 0;

        assert_true(value_mode(cases[i].text, &mode));
        assert_int_equal(mode, cases[i].mode);
    }
}
