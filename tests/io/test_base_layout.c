#include "base/layout_sys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/file_sys.h"
#include "base/text.h"
#include "tests/lib/test.h"

#define COPY "deploy/ansible/roles/pgbaton/vars/layouts.yml"

static void make_program(const char *root, const char *path)
{
    char full[TEST_PATH_SIZE];
    struct err err;

    test_path(full, root, path);
    *strrchr(full, '/') = '\0';
    test_ok(file_make_dirs(full, 0755, &err), &err);
    test_path(full, root, path);
    test_ok(file_replace(full, "", 0, 0755, &err), &err);
    assert_int_equal(chmod(full, 0755), 0);
}

/* What packages/layout.sh takes this machine for; "": it fails. */
static void ask_script(const char *root, char name[LAYOUT_TEXT_SIZE])
{
    FILE *script;

    assert_int_equal(setenv("LAYOUT_ROOT", root, 1), 0);
    script = popen("packages/layout.sh name 2>/dev/null", "r"); /* NOLINT(cert-env33-c) */
    assert_non_null(script);
    if (fgets(name, LAYOUT_TEXT_SIZE, script) == NULL) {
        name[0] = '\0';
    }
    name[strcspn(name, "\n")] = '\0';
    assert_int_equal(pclose(script) == 0, name[0] != '\0');
}

static void add_layout(const struct layout *layout, struct text *copy)
{
    const char *const fields[][2] = {
        {"name",              layout->name             },
        {"system_file",       layout->system_file      },
        {"installer",         layout->installer        },
        {"programs",          layout->programs         },
        {"home",              layout->home             },
        {"server_package",    layout->server_package   },
        {"contrib_package",   layout->contrib_package  },
        {"libpq_package",     layout->libpq_package    },
        {"server_module",     layout->server_module    },
        {"server_settings",   layout->server_settings  },
        {"server_unit",       layout->server_unit      },
        {"server_maker",      layout->server_maker     },
        {"pgbouncer_program", layout->pgbouncer_program},
        {"pgbouncer_user",    layout->pgbouncer_user   },
    };

    assert_int_equal(ARRAY_SIZE(fields), sizeof *layout / sizeof(const char *));
    text_addf(copy, "\n  %s:\n", layout->name);
    for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
        text_addf(copy, "    %s: \"%s\"\n", fields[i][0], fields[i][1]);
    }
}

/* REWRITE=1 in the environment writes the copy anew; `make docs` does that. */
TEST(test_the_role_and_the_scripts_have_the_same_table)
{
    static char want[8192];
    static char have[sizeof want];
    struct text copy;
    struct err err;

    text_init(&copy, want, sizeof want);
    text_add(
        &copy, "# `make docs` writes this file from base/layout.c. Do not edit it.\n"
               "# base/layout.h explains the fields. " LAYOUT_MAJOR
               " stands for the major version of PostgreSQL.\n"
               "pgbaton_layouts:\n");
    for (enum layout_id id = 0; id < LAYOUT_COUNT; id++) {
        add_layout(layout_get(id), &copy);
    }
    assert_false(text_overflowed(&copy));
    if (getenv("REWRITE") != NULL) {
        test_ok(file_replace_if_changed(COPY, want, copy.length, 0644, NULL, &err), &err);
    }
    test_ok(file_read(COPY, have, sizeof have, NULL, &err), &err);
    if (strcmp(want, have) != 0) {
        fail_msg(COPY " is stale: run \"make docs\"");
    }
}

TEST(test_the_family_decides_and_then_the_server_in_c_and_in_the_script)
{
    static const struct {
        const char *files[3];
        const char *want;
    } cases[] = {
        {{"etc/debian_version"},                                                  "debian"},
        {{"etc/debian_version", "usr/pgsql-15/bin/postgres"},                     "debian"},
        {{"etc/redhat-release"},                                                  "redhat"},
        {{"etc/redhat-release", "usr/bin/postgres"},                              "redhat"},
        {{"etc/redhat-release", "usr/pgsql-17/bin/psql"},                         "redhat"},
        {{"etc/redhat-release", "usr/pgsql-17/bin/postgres"},                     "pgdg"  },
        {{"etc/redhat-release", "usr/pgsql-17/bin/postgres", "usr/bin/postgres"}, "pgdg"  },
        {{"usr/pgsql-17/bin/postgres"},                                           "pgdg"  },
        {{"usr/lib/postgresql/15/bin/postgres"},                                  "debian"},
        {{"usr/bin/postgres"},                                                    ""      },
        {{NULL},                                                                  ""      },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        char root[TEST_PATH_SIZE];
        char of_script[LAYOUT_TEXT_SIZE];
        const struct layout *found;

        test_dir_make(root);
        for (size_t k = 0; k < ARRAY_SIZE(cases[i].files) && cases[i].files[k] != NULL; k++) {
            make_program(root, cases[i].files[k]);
        }
        found = layout_find(root);
        ask_script(root, of_script);
        assert_string_equal(found == NULL ? "" : found->name, cases[i].want);
        assert_string_equal(of_script, cases[i].want);
        test_dir_remove(root);
    }
}

TEST(test_a_directory_of_programs_tells_its_layout_and_its_version)
{
    uint32_t major = 1;

    assert_ptr_equal(
        layout_of_programs("/usr/lib/postgresql/15/bin", &major), layout_get(LAYOUT_DEBIAN));
    assert_int_equal(major, 15);
    assert_ptr_equal(layout_of_programs("/usr/pgsql-17/bin", &major), layout_get(LAYOUT_PGDG));
    assert_int_equal(major, 17);
    assert_ptr_equal(layout_of_programs("/usr/bin", &major), layout_get(LAYOUT_REDHAT));
    assert_int_equal(major, 0);
    assert_null(layout_of_programs("/opt/pg16/bin", &major));
    assert_int_equal(major, 0);
    assert_null(layout_of_programs("/usr/pgsql-170/bin", &major));
}
