#include "pgctl/version.h"

#include <stdio.h>

#include "tests/lib/test.h"

/* Every supported version, and one that is not known yet. */
TEST(test_each_version_has_what_its_release_notes_say)
{
    static const struct {
        uint32_t major;
        bool reloads_restore_command;
        bool has_recovery_init_sync_method;
        bool has_idle_session_timeout;
        bool rewind_has_config_file;
        bool is_17;
        const char *default_max_locks;
    } versions[] = {
        {0,  false, false, false, false, false, "64" },
        {13, false, false, false, false, false, "64" },
        {14, true,  true,  true,  false, false, "64" },
        {15, true,  true,  true,  true,  false, "64" },
        {16, true,  true,  true,  true,  false, "64" },
        {17, true,  true,  true,  true,  true,  "64" },
        {18, true,  true,  true,  true,  true,  "64" },
        {19, true,  true,  true,  true,  true,  "128"},
    };

    for (size_t i = 0; i < ARRAY_SIZE(versions); i++) {
        const uint32_t major = versions[i].major;

        print_message("PostgreSQL %u\n", major);
        assert_int_equal(pg_reloads_restore_command(major), versions[i].reloads_restore_command);
        assert_int_equal(
            pg_has_recovery_init_sync_method(major), versions[i].has_recovery_init_sync_method);
        assert_int_equal(pg_has_idle_session_timeout(major), versions[i].has_idle_session_timeout);
        assert_int_equal(pg_has_transaction_timeout(major), versions[i].is_17);
        assert_int_equal(pg_flushes_messages(major), versions[i].is_17);
        assert_int_equal(pg_has_checksums_by_default(major), major >= 18);
        assert_int_equal(pg_has_event_triggers_setting(major), versions[i].is_17);
        assert_int_equal(pg_has_require_auth(major), major >= 16);
        assert_int_equal(pg_refuses_long_records(major), major >= 16);
        assert_int_equal(pg_rewind_has_config_file(major), versions[i].rewind_has_config_file);
        assert_string_equal(pg_default_max_locks(major), versions[i].default_max_locks);
    }
}
