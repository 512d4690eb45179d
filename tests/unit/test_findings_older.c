/* The sentences here are those of the releases, so a change of base/words.h fails. */
#include "tests/lib/test.h"

#include "base/attr.h"
#include "findings/older.h"

TEST(test_only_a_whole_proof_holds)
{
    assert_true(older_proof_holds("commits of n1 waited for n2"));
    assert_false(older_proof_holds(""));
    assert_false(older_proof_holds("none, commits may be lost: commits of n1 waited for n2"));
    assert_false(older_proof_holds(
        "with a lower synchronous_commit, commits may be lost; other commits of n1"));
}

TEST(test_each_answer_has_its_code)
{
    static const char *const answers[] = {
        [ANSWER_PLAIN] = "reload scheduled",
        [ANSWER_TRY_AGAIN] = "the daemon has not looked at its data directory yet; try this again",
        [ANSWER_BUSY] = "reinitialize already in progress",
        [ANSWER_UNKNOWN] = "status unknown: there was no answer in time",
        [ANSWER_CALLED_OFF] = "Switchover called off: the primary has not changed",
        [ANSWER_RELOAD_FAILED] = "reload failed: \"status unknown\" is no number",
        [ANSWER_RELOAD_IN_PART] = "reload scheduled, but name takes effect only later",
        [ANSWER_NOT_PENDING] = "restart conditions are not satisfied: no restart is pending",
        [ANSWER_NOT_LOWER] = "server version is not lower than the one given",
    };

    for (size_t code = 0; code < ARRAY_SIZE(answers); code++) {
        assert_int_equal(older_answer_code(answers[code]), code);
        assert_int_equal(answer_code_find(answer_code_name((enum answer_code)code)), code);
    }
}
