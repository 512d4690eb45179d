#include "pgctl/os/programs_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "tests/lib/settings.h"
#include "tests/lib/test.h"

/* Makes "<root>/<path>" with the folders above it. */
static void make_file(const char *root, const char *path, mode_t mode)
{
    char full[TEST_PATH_SIZE];
    struct err err;

    test_path(full, root, path);
    for (char *slash = strchr(full + strlen(root) + 1, '/'); slash != NULL;
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(full, 0755); /* It may be there. */
        *slash = '/';
    }
    test_ok(file_replace(full, "", 0, mode, &err), &err);
    assert_int_equal(chmod(full, mode), 0);
}

TEST(test_programs_are_found_in_path_or_where_packages_put_them)
{
    static const struct {
        const char *file; /* What there is besides the versions 14 and 16 of Debian. */
        mode_t mode;
        const char *path; /* The folders of PATH; "$" stands for the root of the test. */
        uint32_t major;
        const char *want; /* NULL: nothing is found. */
    } cases[] = {
        {"bin/postgres",                        0755, "$/none:$/bin", 14, "/bin"                      },
        {"bin/postgres",                        0755, "$/bin:$/none", 0,  "/bin"                      },
        {"bin/postgres",                        0755, "bin::$/none",  14, "/usr/lib/postgresql/14/bin"},
        {"bin/postgres",                        0644, "$/bin",        14, "/usr/lib/postgresql/14/bin"},
        {"bin/postgres/file",                   0755, "$/bin",        14, "/usr/lib/postgresql/14/bin"},
        {"bin/pg_basebackup",                   0755, "$/bin",        14, "/usr/lib/postgresql/14/bin"},
        {"bin/other",                           0755, "",             14, "/usr/lib/postgresql/14/bin"},
        {"bin/other",                           0755, "",             0,  "/usr/lib/postgresql/16/bin"},
        {"bin/other",                           0755, "",             15, NULL                        },
        {"usr/pgsql-15/bin/postgres",           0755, "",             15, "/usr/pgsql-15/bin"         },
        {"usr/pgsql-17/bin/postgres",           0755, "",             0,  "/usr/pgsql-17/bin"         },
        {"usr/lib/postgresql/9.6/bin/postgres", 0755, "",             9,  NULL                        },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char root[TEST_PATH_SIZE];
        char found[TEST_PATH_SIZE];
        char path[1024];
        struct text text;

        test_dir_make(root);
        make_file(root, "usr/lib/postgresql/14/bin/postgres", 0755);
        make_file(root, "usr/lib/postgresql/16/bin/postgres", 0755);
        make_file(root, cases[i].file, cases[i].mode);
        text_init(&text, path, sizeof path);
        for (const char *at = cases[i].path; *at != '\0'; at++) {
            text_addf(&text, *at == '$' ? "%s" : "%.1s", *at == '$' ? root : at);
        }
        print_message("case %zu\n", i);
        assert_int_equal(
            programs_find("postgres", path, root, cases[i].major, found, sizeof found),
            cases[i].want != NULL);
        if (cases[i].want != NULL) {
            assert_string_equal(found + strlen(root), cases[i].want);
        }
        test_dir_remove(root);
    }
}

/* Many have one to the server in /usr/local/bin, and none to the other programs. */
TEST(test_a_link_leads_to_where_the_programs_are)
{
    char root[TEST_PATH_SIZE];
    char link[TEST_PATH_SIZE];
    char found[TEST_PATH_SIZE];
    char *real;

    test_dir_make(root);
    make_file(root, "opt/pg/bin/postgres", 0755);
    test_path(link, root, "postgres");
    assert_int_equal(symlink("opt/pg/bin/postgres", link), 0);
    assert_true(programs_find("postgres", root, root, 14, found, sizeof found));
    real = realpath(root, NULL);
    assert_non_null(real);
    assert_memory_equal(found, real, strlen(real));
    assert_string_equal(found + strlen(real), "/opt/pg/bin");
    free(real);
    test_dir_remove(root);
}

TEST(test_a_command_whose_program_is_missing_is_known)
{
    static const struct {
        const char *command;
        const char *missing; /* NULL: it is there, or only a shell knows. */
    } cases[] = {
        {"no-such-program fetch %f %p",          "no-such-program" },
        {"  /no/such/program %f",                "/no/such/program"},
        {"cp /archive/%f %p",                    NULL              },
        {"/bin/cp /archive/%f %p",               NULL              },
        {"test ! -f /archive/%f && cp %p /a/%f", NULL              },
        {"AWS_PROFILE=x no-such-program",        NULL              },
        {"\"no such program\" %f",               NULL              },
        {"if true; then no-such-program; fi",    NULL              },
        {"",                                     NULL              },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char program[64];

        assert_int_equal(
            programs_miss(cases[i].command, "/usr/bin:/bin", program, sizeof program),
            cases[i].missing != NULL);
        if (cases[i].missing != NULL) {
            assert_string_equal(program, cases[i].missing);
        }
    }
}

/* The problems are those of this machine, not of the settings. */
static struct settings *check(const char *yaml)
{
    struct settings *settings = settings_new();
    struct problems ignored;
    struct conf conf;

    problems_init(&ignored);
    conf_read(
        &conf, &settings->tree, settings_parse(settings, yaml), "s.yaml", CONF_CHECK_START,
        &ignored);
    programs_check(&conf, &settings->problems);
    return settings;
}

TEST(test_commands_of_the_settings_whose_program_is_missing_are_told)
{
    static const char yaml[] =
        "bootstrap: {method: copy, copy: {command: /no/copy}, post_init: /no/init}\n"
        "postgresql:\n"
        "  callbacks: {on_start: /bin/true, on_stop: '/no/stop --now'}\n"
        "  create_replica_methods: [fetch, basebackup]\n"
        "  fetch: {command: /no/fetch}\n"
        "  later: {command: /no/later}\n"; /* Is not in use. */
    struct settings *settings = check(yaml);

    settings_assert_warning(settings, "s.yaml:1: bootstrap.copy.command: the program \"/no/copy\"");
    settings_assert_warning(settings, "bootstrap.post_init: the program \"/no/init\"");
    settings_assert_warning(settings, "s.yaml:3: postgresql.callbacks.on_stop: the program");
    settings_assert_warning(settings, "postgresql.fetch.command: the program \"/no/fetch\"");
    settings_assert_counts(settings, 0, 4);
}

/* Samples have en_US.UTF-8, which small machines do not. */
TEST(test_a_locale_and_a_watchdog_that_are_missing_are_told)
{
    static const char yaml[] =
        "bootstrap:\n"
        "  initdb: [data-checksums, {locale: xx_YY.UTF-8}, {encoding: UTF8}]\n"
        "  dcs: {locale: xx_YY.UTF-8}\n"
        "watchdog: {mode: required, device: /no/watchdog}\n";
    struct settings *settings = check(yaml);

    settings_assert_warning(
        settings, "s.yaml:2: bootstrap.initdb[1].locale: this machine has no locale");
    settings_assert_warning(
        settings, "s.yaml:4: watchdog.mode: this machine has no /no/watchdog, so this node");
    settings_assert_counts(settings, 0, 2);
}

TEST(test_a_custom_conf_that_is_missing_is_told)
{
    settings_assert_warning(
        check("postgresql: {custom_conf: /no/custom.conf}\n"),
        "s.yaml:1: postgresql.custom_conf: this machine has no file /no/custom.conf");
    settings_assert_counts(check("postgresql: {custom_conf: /dev/null}\n"), 0, 0);
}
