#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "backup/pgbackrest/manifest.h"

static void test_only_the_files_of_other_databases_of_users_count(void **state)
{
    static const char text[] = "[target:file]\n"
                               "pg_data/base/1/1259={\"size\":1}\n"
                               "pg_data/base/16400/1259={\"size\":2}\n"
                               "pg_data/base/16401/1259={\"repo-size\":4,\"size\":8}\n"
                               "pg_data/global/16401={\"size\":16}\n"
                               "pg_tblspc/16400/PG_15_202209061/16401/7={\"size\":32}\n"
                               "pg_tblspc/16401/PG_15_202209061/16400/7={\"size\":64}\n"
                               "[target:path]\n"
                               "pg_data/base/16401={}\n"
                               "pg_tblspc/16401={}\n";
    struct backups_manifest manifest = {.wanted = {16400}};

    (void)state;
    for (size_t i = 0; i < strlen(text); i++) {
        backups_manifest_read(&manifest, &text[i], 1);
    }
    assert_int_equal(manifest.other_bytes, 8 + 32);
}

static void test_a_database_has_files_only_with_its_version(void **state)
{
    static const char text[] = "[target:file]\n"
                               "pg_data/PG_VERSION={\"size\":3}\n"
                               "pg_data/base/16400/PG_VERSION={\"size\":3}\n"
                               "pg_data/base/16401/1259={\"size\":8}\n"
                               "pg_tblspc/16401/PG_15_202209061/16402/PG_VERSION={\"size\":3}\n";
    struct backups_database databases[] = {{.oid = 16400}, {.oid = 16401}, {.oid = 16402}};
    struct backups_manifest manifest = {.databases = databases, .database_count = 3};

    (void)state;
    backups_manifest_read(&manifest, text, strlen(text));
    assert_true(databases[0].has_files);
    assert_false(databases[1].has_files);
    assert_true(databases[2].has_files);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_files_of_other_databases_of_users_count),
        cmocka_unit_test(test_a_database_has_files_only_with_its_version),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
