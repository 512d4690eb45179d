#include "conf/compat.h"

#include "base/log_format.h"
#include "tests/lib/settings.h"

TEST(test_fields_of_a_line_come_as_a_text_or_a_list)
{
    static const struct {
        const char *yaml;
        const char *want;    /* NULL: the usual format. */
        const char *problem; /* NULL: none. */
        bool is_json;
        bool is_error;
    } cases[] = {
        {"",                                                               NULL,                                 NULL,                                  true,  false},
        {"format: ''",                                                     NULL,                                 NULL,                                  false, false},
        {"format: '%(message)s'",                                          "%(message)s",                        NULL,                                  false, false},
        {"format: '%(message)s'",                                          "%(message)s",                        NULL,                                  true,  false},
        {"format: [message, levelname]",                                   "%(message)s%(levelname)s",           NULL,                                  true,  false},
        {"format: [message, {levelname: level}, {asctime: '@timestamp'}]",
         "%(message)s%(levelname:level)s%(asctime:@timestamp)s",                                                 NULL,                                  true,  false},
        {"format: {message: msg, levelname: level}",                       "%(message:msg)s%(levelname:level)s", NULL,
         true,                                                                                                                                                 false},
        {"format: []",                                                     NULL,                                 NULL,                                  true,  false},
        {"format: [message]",                                              NULL,
         "format: is ignored, because a list of fields requires type: json",                                                                            false, false},
        {"format: [[message]]",                                            NULL,                                 "format[0]: a list is not a field",    true,  true },
        {"format: [{message: [a]}]",                                       NULL,                                 "message: a list is not a field name", true,  true },
        {"format: ['a)b']",                                                NULL,                                 "\"a)b\" is not a log field",          true,  true },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        const struct node *root = settings_parse(settings, cases[i].yaml);
        const char *got = compat_log_format(
            &settings->tree, tree_get(root, "format"), cases[i].is_json, &settings->problems);
        struct log_format format;
        struct err err;

        print_message("%s\n", cases[i].yaml);
        settings_assert_counts(
            settings, cases[i].is_error, cases[i].problem != NULL && !cases[i].is_error);
        if (cases[i].problem != NULL) {
            assert_true(settings_has_problem(settings, cases[i].is_error, cases[i].problem));
        }
        if (cases[i].want == NULL) {
            assert_null(got);
        } else {
            assert_string_equal(got, cases[i].want);
            test_ok(log_format_parse(&format, got, &err), &err);
        }
    }
}

TEST(test_ciphers_are_those_of_gnutls_or_a_list_of_openssl)
{
    static const struct {
        const char *yaml;
        bool is_openssl;
    } cases[] = {
        {"NORMAL",                                           false},
        {"'NORMAL:-VERS-TLS1.2'",                            false},
        {"'SECURE256:+SECURE128:%SERVER_PRECEDENCE'",        false},
        {"'@SYSTEM'",                                        false},
        {"'HIGH:!aNULL:!MD5'",                               true },
        {"'ALL:!SSLv1:!SSLv2:!SSLv3:!TLSv1:!TLSv1.1'",       true },
        {"'ECDHE-RSA-AES256-GCM-SHA384:DHE-RSA-AES128-SHA'", true },
        {"'DEFAULT@SECLEVEL=2'",                             true },
        {"'NORMALLY'",                                       true },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct settings *settings = settings_new();
        const struct node *node = settings_parse(settings, cases[i].yaml);
        const char *got = compat_ciphers(node, &settings->problems);

        settings_assert_counts(settings, 0, cases[i].is_openssl);
        if (cases[i].is_openssl) {
            settings_assert_warning(
                settings, "is an OpenSSL cipher list, which is treated as TLS 1.2 or later");
            assert_string_not_equal(got, node->text);
        } else {
            assert_string_equal(got, node->text);
        }
    }
}
