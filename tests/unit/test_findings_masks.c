/* The log, the events and the findings mask what they quote. test_conf_secrets.c has the rule. */
#include "base/mask.h"

#include <string.h>

#include "base/act.h"
#include "base/log.h"
#include "findings/finding.h"
#include "tests/lib/test.h"

#define QUOTED "host all all all ldap ldapbindpasswd=HIDE"
#define MASKED "host all all all ldap ldapbindpasswd=*****"

static char logged[LOG_MESSAGE_SIZE];
static char recorded[LOG_MESSAGE_SIZE];

static void on_log(enum log_level level, const char *message)
{
    (void)level;
    text_copy_cut(logged, sizeof logged, message);
}

static void on_act(void *owner, const char *kind, uint64_t epoch, const char *message)
{
    (void)owner;
    (void)kind;
    (void)epoch;
    text_copy_cut(recorded, sizeof recorded, message);
}

TEST(test_the_log_and_an_event_have_no_quoted_password)
{
    log_set_sink(on_log);
    act_set_sink(on_act, NULL);
    act_log("settings", "left out: %s", QUOTED);
    assert_string_equal(logged, "left out: " MASKED);
    assert_string_equal(recorded, "left out: " MASKED);
}

TEST(test_a_finding_has_none_and_keeps_its_own_words)
{
    struct finding finding;

    finding_make(&finding, FINDING_ALTER_SYSTEM_TAKEN_BACK, QUOTED);
    assert_true(text_ends_with(finding.text, MASKED));
    assert_non_null(strstr(finding.remedy, "postgresql.auto.conf.refused"));
}

TEST(test_the_reason_after_the_name_of_a_file_or_variable_stays)
{
    static const char message[] = "could not read \"/run/secrets/raft.password\": no such file";

    log_set_sink(on_log);
    log_error("%s", message);
    assert_string_equal(logged, message);
    log_warning("PATRONI_SUPERUSER_PASSWORD: has quotes around it");
    assert_true(text_ends_with(logged, "has quotes around it"));
}
