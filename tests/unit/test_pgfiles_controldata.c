#include "pgfiles/controldata.h"

#include <stdio.h>
#include <string.h>

#include "pgctl/format/history.h"
#include "tests/lib/test.h"

static const char standby[] = "pg_control version number:            1300\n"
                              "Catalog version number:               202209061\n"
                              "Database system identifier:           7710179818768487421\n"
                              "Database cluster state:               in archive recovery\n"
                              "pg_control last modified:             Fri Nov 20 09:15:30 2026\n"
                              "Latest checkpoint location:           0/1511A88\n"
                              "Latest checkpoint's REDO location:    0/1511A00\n"
                              "Latest checkpoint's REDO WAL file:    000000010000000000000001\n"
                              "Latest checkpoint's TimeLineID:       4\n"
                              "Latest checkpoint's PrevTimeLineID:   4\n"
                              "Minimum recovery ending location:     0/3000000\n"
                              "Min recovery ending loc's timeline:   5\n"
                              "Backup start location:                0/2000028\n"
                              "wal_level setting:                    replica\n"
                              "wal_log_hints setting:                on\n"
                              "max_connections setting:              100\n"
                              "max_worker_processes setting:         8\n"
                              "max_wal_senders setting:              10\n"
                              "max_prepared_xacts setting:           0\n"
                              "max_locks_per_xact setting:           64\n"
                              "WAL block size:                       8192\n"
                              "Bytes per WAL segment:                16777216\n"
                              "Data page checksum version:           1\n";

static char edited[sizeof standby + 128];

/* The text above with the first `old` replaced. */
static const char *with(const char *old, const char *now)
{
    const char *at = strstr(standby, old);

    assert_non_null(at);
    (void)snprintf(
        edited, sizeof edited, "%.*s%s%s", (int)(at - standby), standby, now, &at[strlen(old)]);
    return edited;
}

TEST(test_every_field_is_read)
{
    struct controldata control;
    struct err err;

    test_ok(controldata_parse(standby, &control, &err), &err);
    assert_int_equal(control.system_identifier, UINT64_C(7710179818768487421));
    assert_int_equal(control.state, CONTROL_STATE_IN_ARCHIVE_RECOVERY);
    assert_int_equal(control.checkpoint_lsn, 0x1511A88);
    assert_int_equal(control.redo_lsn, 0x1511A00);
    assert_int_equal(control.timeline, 4);
    assert_int_equal(control.min_recovery.lsn, 0x3000000);
    assert_int_equal(control.min_recovery.timeline, 5);
    assert_int_equal(control.backup_start_lsn, 0x2000028);
    assert_int_equal(control.segment_bytes, 16777216);
    assert_int_equal(control.page_bytes, 8192);
    assert_true(control.wal_log_hints);
    assert_false(control.is_minimal || controldata_was_reset(&control));
    control.is_minimal = true;
    assert_true(controldata_was_reset(&control));
    control.max_wal_senders = 0; /* Then a server has run with it. */
    assert_false(controldata_was_reset(&control));
    control.max_wal_senders = 10;
    assert_true(control.data_checksums);
    assert_int_equal(control.max_connections, 100);
    assert_int_equal(control.max_worker_processes, 8);
    assert_int_equal(control.max_wal_senders, 10);
    assert_int_equal(control.max_prepared_transactions, 0);
    assert_int_equal(control.max_locks_per_transaction, 64);
}

TEST(test_the_sure_end_is_the_later_of_redo_and_minimum_recovery)
{
    struct controldata control;
    struct err err;

    test_ok(controldata_parse(standby, &control, &err), &err);
    assert_int_equal(controldata_end(&control).lsn, 0x3000000);
    assert_int_equal(controldata_end(&control).timeline, 5);
    test_ok(controldata_parse(with("0/3000000", "0/0"), &control, &err), &err);
    assert_int_equal(controldata_end(&control).lsn, 0x1511A00);
    assert_int_equal(controldata_end(&control).timeline, 4);
}

/* Its checkpoint is at 0/1511A88 on timeline 4, its minimum recovery point 0/3000000 on 5. */
TEST(test_a_newer_timeline_goes_on_only_if_it_contains_these_files)
{
    static const struct {
        const char *history;
        bool goes_on;
    } cases[] = {
        {"4\t0/2000000\tx\n5\t0/3000000\tx\n", true },
        {"4\t0/2000000\tx\n5\t0/4000000\tx\n", true },
        {"4\t0/2000000\tx\n5\t0/2FFFFFF\tx\n", false}, /* Left before the end that is sure. */
        {"4\t0/1000000\tx\n5\t0/4000000\tx\n", false}, /* Left before the checkpoint. */
        {"4\t0/4000000\tx\n",                  false}, /* Beside timeline 5. */
        {"",                                   false},
    };
    struct controldata control;
    struct err err;

    test_ok(controldata_parse(standby, &control, &err), &err);
    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(history_continues_files(&control, 6, cases[i].history), cases[i].goes_on);
    }
    test_ok(controldata_parse(with("0/3000000", "0/0"), &control, &err), &err);
    assert_true(
        history_continues_files(&control, 6, cases[4].history)); /* A primary that crashed. */
}

TEST(test_a_state_tells_how_the_server_ended_and_what_it_was)
{
    static const struct {
        const char *name;
        bool clean;
        bool primarys;
    } cases[] = {
        [CONTROL_STATE_STARTING_UP] = {"starting up",           false, false},
        [CONTROL_STATE_SHUT_DOWN] = {"shut down",             true,  true },
        [CONTROL_STATE_SHUT_DOWN_IN_RECOVERY] = {"shut down in recovery", true,  false},
        [CONTROL_STATE_SHUTTING_DOWN] = {"shutting down",         false, true },
        [CONTROL_STATE_IN_CRASH_RECOVERY] = {"in crash recovery",     false, true },
        [CONTROL_STATE_IN_ARCHIVE_RECOVERY] = {"in archive recovery",   false, false},
        [CONTROL_STATE_IN_PRODUCTION] = {"in production",         false, true },
    };

    for (int i = CONTROL_STATE_STARTING_UP; i <= CONTROL_STATE_IN_PRODUCTION; i++) {
        struct controldata control;
        struct err err;

        test_ok(
            controldata_parse(with("in archive recovery", cases[i].name), &control, &err), &err);
        assert_int_equal(control.state, i);
        assert_int_equal(controldata_is_clean(&control), cases[i].clean);
        assert_int_equal(controldata_is_primarys(&control), cases[i].primarys);
    }
}

TEST(test_a_standby_has_all_only_if_both_ended_in_order_with_one_checkpoint)
{
    const struct controldata primary = {
        .system_identifier = 7,
        .state = CONTROL_STATE_SHUT_DOWN,
        .checkpoint_lsn = 0x3000028,
        .timeline = 2,
    };
    struct controldata same = primary;
    struct controldata other;

    same.state = CONTROL_STATE_SHUT_DOWN_IN_RECOVERY;
    assert_true(controldata_has_all(&same, &primary));
    assert_false(controldata_has_all(&primary, &primary)); /* That is no standby. */
    other = same;
    other.state = CONTROL_STATE_IN_ARCHIVE_RECOVERY;
    assert_false(controldata_has_all(&other, &primary));
    other = same;
    other.checkpoint_lsn--;
    assert_false(controldata_has_all(&other, &primary));
    other = same;
    other.timeline++;
    assert_false(controldata_has_all(&other, &primary));
    other = same;
    other.system_identifier++;
    assert_false(controldata_has_all(&other, &primary));
    other = primary;
    other.state = CONTROL_STATE_IN_PRODUCTION;
    assert_false(controldata_has_all(&same, &other));
}

TEST(test_what_is_missing_or_wrong_is_named)
{
    static const struct {
        const char *old;
        const char *now;
        const char *words;
    } cases[] = {
        {"Database system identifier",                     "Kennung",                 "system identifier"         },
        {"7710179818768487421",                            "99999999999999999999999", "system identifier"         },
        {"7710179818768487421",                            "-1",                      "system identifier"         },
        {"in archive recovery",                            "im Archiv",               "no known cluster state"    },
        {"0/1511A88",                                      "0",                       "Latest checkpoint location"},
        {"0/3000000",                                      "x",                       "Minimum recovery"          },
        {"max_connections",                                "max_verbindungen",        "max_connections"           },
        {"Bytes per WAL segment:                16777216",
         "Bytes per WAL segment:                4294967296",                          "Bytes per WAL segment"     },
        {"16777216",                                       "1",                       "invalid WAL sizes"         },
        {"Data page checksum version",                     "Pruefsumme",              "checksum setting"          },
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        struct controldata control;
        struct err err = {0};

        assert_int_equal(
            controldata_parse(with(cases[i].old, cases[i].now), &control, &err), STATUS_INVALID);
        if (strstr(err.text, cases[i].words) == NULL) {
            fail_msg("\"%s\" does not say \"%s\"", err.text, cases[i].words);
        }
    }
}

TEST(test_a_text_that_was_cut_off_is_refused_anywhere)
{
    char text[sizeof standby];

    /* All but the last digit is needed. */
    for (size_t length = 0; length < sizeof standby - 3; length++) {
        struct controldata control;
        struct err err;

        memcpy(text, standby, length);
        text[length] = '\0';
        assert_int_equal(controldata_parse(text, &control, &err), STATUS_INVALID);
    }
}

TEST(test_values_with_a_wrong_checksum_are_not_taken)
{
    static const char *const warnings[] = {
        "WARNING: Calculated CRC checksum does not match value stored in file.\n",
        "pg_controldata: warning: calculated CRC checksum does not match value stored in control "
        "file\n",
    };
    struct controldata control;
    struct err err;

    assert_false(controldata_warns(standby));
    for (size_t i = 0; i < ARRAY_SIZE(warnings); i++) {
        assert_true(controldata_warns(warnings[i]));
        assert_int_equal(controldata_parse(with("", warnings[i]), &control, &err), STATUS_CORRUPT);
    }
}

TEST(test_an_identifier_is_known_with_and_without_a_sign)
{
    static const struct {
        const char *text;
        uint64_t identifier;
        bool is_same;
    } cases[] = {
        {"7415036829190013573",  UINT64_C(7415036829190013573), true },
        {"9487534653230284801",  UINT64_C(9487534653230284801), true },
        {"-8959209420479266815", UINT64_C(9487534653230284801), true },
        {"-9223372036854775808", UINT64_C(1) << 63,             true },
        {"8959209420479266815",  UINT64_C(9487534653230284801), false},
        {"99999999999999999999", UINT64_MAX,                    false},
        {"7x",                   7,                             false},
        {"",                     0,                             false},
        {NULL,                   0,                             false},
    };

    for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
        assert_int_equal(
            controldata_is_identifier(cases[i].text, cases[i].identifier), cases[i].is_same);
    }
}

/* The version of the format is one that no PostgreSQL has. */
static struct controldata_head read_head(uint32_t state, size_t size)
{
    const uint64_t identifier = UINT64_C(7710179818768487421);
    const uint32_t words[4] = {UINT32_MAX, 202209061, state, 0};
    uint8_t bytes[CONTROLDATA_HEAD_BYTES];

    memcpy(bytes, &identifier, sizeof identifier);
    memcpy(&bytes[sizeof identifier], words, sizeof words);
    return controldata_read_head(bytes, size);
}

TEST(test_a_head_gives_what_it_has_whatever_its_version)
{
    for (size_t size = 0; size <= CONTROLDATA_HEAD_BYTES; size++) {
        const struct controldata_head head = read_head(6, size);

        assert_int_equal(head.system_identifier, size >= 16 ? UINT64_C(7710179818768487421) : 0);
        assert_int_equal(head.catalog_version, size >= 16 ? 202209061 : 0);
        assert_int_equal(
            head.state, size >= 24 ? CONTROL_STATE_IN_PRODUCTION : CONTROL_STATE_UNKNOWN);
    }
    assert_int_equal(read_head(7, CONTROLDATA_HEAD_BYTES).state, CONTROL_STATE_UNKNOWN);
}
