/*
 * Which entries of a data directory belong to its node.
 */
#include "pgctl/format/owned.h"

#include "tests/lib/test.h"

TEST(test_the_database_is_never_the_nodes_even_if_a_setting_names_it)
{
    const char *const conf = "archive_cleanup_command = 'clean pg_wal/ base'\n";

    assert_int_equal(owned_judge("pg_wal", true, conf), OWNED_BY_DATABASE);
    assert_int_equal(owned_judge("pg_wal", false, conf), OWNED_BY_DATABASE);
    assert_int_equal(owned_judge("base", true, conf), OWNED_BY_DATABASE);
    assert_int_equal(owned_judge("backup_label.old", false, conf), OWNED_BY_DATABASE);
    assert_int_equal(owned_judge("standby.signal", false, conf), OWNED_BY_DATABASE);
    assert_int_equal(owned_judge("pgbaton.record", false, conf), OWNED_BY_DATABASE);
}

TEST(test_other_files_and_the_usual_log_are_the_nodes)
{
    assert_int_equal(owned_judge("server.crt", false, ""), OWNED_BY_NODE);
    assert_int_equal(owned_judge("pg_hba.conf", false, ""), OWNED_BY_NODE);
    assert_int_equal(owned_judge("postgresql.auto.conf", false, ""), OWNED_BY_NODE);
    assert_int_equal(owned_judge("pgbaton.yaml", false, ""), OWNED_BY_USER);
    assert_int_equal(owned_judge("push", false, "archive_command = './push %p'"), OWNED_BY_NODE);
    assert_int_equal(owned_judge("log", true, ""), OWNED_BY_NODE);
}

TEST(test_another_directory_is_the_nodes_only_if_its_configuration_names_it)
{
    static const char *const naming[] = {
        "ssl_cert_file = 'tls/server.crt'", "log_directory=tls",
        "include_dir 'tls' # Ours.",        "ssl_key_file = '/data/#1/tls/key'",
        "host all @tls/admins all md5",
    };
    static const char *const others[] = {
        "# ssl_cert_file = 'tls/server.crt'",
        "port = 1 # see tls/",
        "a = 'tls2/x'",
        "a = 'mtls'",
    };

    for (size_t i = 0; i < ARRAY_SIZE(naming); i++) {
        assert_int_equal(owned_judge("tls", true, naming[i]), OWNED_BY_NODE);
    }
    for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
        assert_int_equal(owned_judge("tls", true, others[i]), OWNED_BY_UNKNOWN);
    }
}
