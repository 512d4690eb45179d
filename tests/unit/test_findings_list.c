/* The rows, the sentences that are made of them, and lists that are full or damaged. */
#include "findings/render.h"

#include <string.h>

#include "base/text.h"
#include "tests/lib/found.h"
#include "tests/lib/test.h"

TEST(test_every_row_makes_a_sentence_and_has_its_own_code)
{
    for (enum finding_code code = 0; code < FINDING_UNKNOWN; code++) {
        struct findings list = {0};
        struct finding one;

        findings_add(&list, code, "a", "b", "c", "d", "e", "f", "g", "h");
        assert_true(findings_find(&list, code, &one));
        assert_string_not_equal(one.text, "");
        assert_null(strpbrk(list.records, "{}"));
        assert_int_equal(
            (one.traits & FINDING_SETTING) != 0,
            text_starts_with(one.text, "a setting is not in effect: "));
        assert_true(one.level != FINDING_NOTE || (one.traits & FINDING_OUTAGE) == 0);
    }
}

TEST(test_arguments_fill_the_names_in_their_order)
{
    char sentence[FINDING_SENTENCE_SIZE];
    struct finding one;

    finding_make(&one, FINDING_SESSION_BLOCKS, finding_number(7), "a\n{pid}\x1f", "idle", "replay");
    assert_string_equal(
        finding_sentence(&one, sentence, sizeof sentence),
        "session 7 of a {pid}  (idle) is blocking replay: wait, or terminate session 7");
    finding_make(&one, FINDING_NO_SUPERUSER, "app");
    assert_string_equal(one.name, "no_superuser");
    assert_string_equal(one.subject, "app");
    assert_string_equal(one.text, "\"app\" is not a superuser, and the daemon requires one");
    assert_non_null(strstr(finding_sentence(&one, sentence, sizeof sentence), "one; see auth"));
    finding_make(&one, FINDING_SLOT_NOT_MADE, "cdc");
    assert_string_equal(one.text, "the logical slot \"cdc\" was not created: ?");
}

TEST(test_the_worst_comes_first_and_nothing_twice)
{
    struct findings list = {0};

    findings_add(&list, FINDING_ACCEPTED_CODE_UNKNOWN, "x");
    findings_add(&list, FINDING_FSYNC_OFF);
    findings_add(&list, FINDING_ARCHIVE_FAILS, "fails");
    findings_add(&list, FINDING_FSYNC_OFF);
    findings_add(&list, FINDING_READ_ONLY_BY_ALTER_SYSTEM);
    findings_add(&list, FINDING_NO_PRIMARY, "why");
    assert_string_equal(
        found_codes(&list),
        "no_primary read_only_by_alter_system archive_fails fsync_off accepted_code_unknown");
}

TEST(test_a_topic_is_replaced_as_a_whole)
{
    struct findings list = {0};
    struct findings found = {0};

    findings_add(&list, FINDING_FSYNC_OFF);
    findings_add(&list, FINDING_ARCHIVE_FAILS, "fails");
    findings_add(&found, FINDING_RESTORE_HANGS);
    assert_true(findings_replace(&list, TOPIC_ARCHIVE, &found));
    assert_false(findings_replace(&list, TOPIC_ARCHIVE, &found));
    assert_string_equal(found_codes(&list), "restore_hangs fsync_off");
    assert_true(findings_replace(&list, TOPIC_ARCHIVE, NULL));
    assert_string_equal(found_codes(&list), "fsync_off");
}

TEST(test_a_full_list_counts_the_rest_and_keeps_its_traits)
{
    struct findings list = {0};
    struct findings copy = {0};
    struct finding one;
    uint32_t shown = 0;
    char text[400];

    findings_add(&list, FINDING_LIBRARY_REFUSED, "shared_preload_libraries", "no such file");
    for (uint32_t i = 0; i < 100; i++) {
        findings_add(&list, FINDING_SLOT_NOT_MADE + i % 10, finding_number(i), "why");
    }
    findings_add(&list, FINDING_COMMITS_WAIT, "too few standbys get WAL", "repair them");
    findings_merge(&copy, &list);
    for (size_t at = 0; findings_next(&copy, &at, &one);) {
        shown++;
    }
    assert_true(text_starts_with(found_codes(&copy), "commits_wait slot_not_made"));
    assert_false(findings_find(&copy, FINDING_LIBRARY_REFUSED, NULL));
    assert_int_equal(shown + findings_left_out(&copy), 102);
    assert_true(findings_have_trait(&copy, FINDING_RANKS_LAST));
    findings_print(&copy, text, sizeof text);
    assert_true(text_ends_with(text, " more findings"));
    assert_true(findings_replace(&copy, TOPIC_PARAMETERS, NULL));
    assert_false(findings_have_trait(&copy, FINDING_RANKS_LAST));
}

TEST(test_many_findings_of_one_code_leave_room_for_others)
{
    struct findings list = {0};

    findings_add(&list, FINDING_FSYNC_OFF);
    for (uint32_t i = 0; i < 100; i++) {
        findings_add(&list, FINDING_SLOT_LOST_WAL, finding_number(i));
    }
    assert_true(findings_find(&list, FINDING_FSYNC_OFF, NULL));
    assert_int_equal(findings_left_out(&list), 100 - FINDINGS_ALIKE);
}

TEST(test_a_newer_code_is_shown_and_a_damaged_record_is_not)
{
    struct findings list = {
        .records = "cut\0371\n\nnew_thing\0379\0374\037s\037it \033is\037:\037act\037\037more\037\n"
                   "cut\0371\037"};
    struct finding one;
    char text[200];

    assert_string_equal(found_codes(&list), "new_thing");
    assert_true(findings_find(&list, FINDING_UNKNOWN, &one));
    assert_int_equal(one.level, FINDING_WRONG);
    assert_int_equal(one.traits, FINDING_RANKS_LAST);
    findings_print(&list, text, sizeof text);
    assert_string_equal(text, "it  is: act");
}

TEST(test_the_private_part_of_a_row_is_only_in_the_detail)
{
    char sentence[FINDING_SENTENCE_SIZE];
    struct finding one;

    finding_make(&one, FINDING_BACKUP_FAILS, "backup", "no room", "secret");
    assert_string_equal(one.text, "pgBackRest's backup failed and will be retried: no room");
    assert_string_equal(one.detail, "secret");
    assert_null(strstr(finding_sentence(&one, sentence, sizeof sentence), "secret"));
}

TEST(test_the_summaries_come_without_notes_and_details)
{
    struct findings list = {0};
    struct finding_texts texts;
    struct finding one;

    findings_add(&list, FINDING_ACCEPTED_CODE_UNKNOWN, "x");
    findings_add(&list, FINDING_DAEMON_NEEDS_RESTART, "name");
    findings_add(&list, FINDING_ALL_LOGINS_FAIL, "no");
    findings_add(&list, FINDING_POOLER_DOWN, "/run");
    finding_make(&one, FINDING_SLOT_NOT_MADE, "a", "b");
    text_copy_cut(one.detail, sizeof one.detail, "secret");
    findings_put(&list, &one);
    findings_add(&list, FINDING_SLOT_NOT_MADE, "c", "d");
    findings_to_texts(&list, &texts);
    assert_string_equal(
        texts.trouble,
        "the logical slot \"a\" was not created: b; and the logical slot \"c\" was not created: d");
    assert_string_equal(
        texts.settings, "name has changed in its settings file: restart its daemon");
}

/* Each of these acts does harm if the same effect has another cause. */
TEST(test_a_remedy_names_its_condition_before_its_act)
{
    static const struct {
        enum finding_code code;
        const char *condition;
        const char *act;
    } rows[] = {
        {FINDING_PAGES_DAMAGED,              "if this node is the primary",         "switchover"          },
        {FINDING_CLIENT_LOGIN_SLOW,          "if pg_locks shows",                   "terminate the oldest"},
        {FINDING_CONNECTIONS_USED_UP,        "if sessions are waiting",             "raise"               },
        {FINDING_CONNECTIONS_NEARLY_USED_UP, "if sessions are waiting",             "raise"               },
        {FINDING_ROLE_AT_LIMIT,              "if sessions are waiting",             "raise"               },
        {FINDING_DATABASE_AT_LIMIT,          "if sessions are waiting",             "raise"               },
        {FINDING_SLOT_FORGOTTEN,             "if the consumer is permanently gone", "drop"                },
        {FINDING_WAITS_FOR_ARCHIVE,          "if both work",                        "reinit"              },
    };

    for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
        struct finding one;
        const char *condition;

        finding_make(&one, rows[i].code);
        condition = strstr(one.remedy, rows[i].condition);
        assert_non_null(condition);
        assert_non_null(strstr(condition, rows[i].act));
        assert_ptr_equal(strstr(one.remedy, rows[i].act), strstr(condition, rows[i].act));
    }
}
