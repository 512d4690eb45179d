/* What the daemons say of the layout of their cluster, and of one that is not formed yet. */
#include <string.h>

#include "base/text.h"
#include "ha/ha_impl.h"
#include "ha/report/view.h"
#include "tests/lib/ha_lab.h"

static struct ha_view view;

static void look(struct lab *lab, uint64_t id)
{
    ha_view(lab_node(lab, id)->ha, lab->now_ms, &view);
}

static void settle(struct lab *lab)
{
    lab_until(lab, lab_all_is_well, 10000);
    lab_run_long(lab, 8000);
    look(lab, 1);
}

static void assert_note(enum finding_code code, const char *words)
{
    struct finding one;

    assert_true(findings_find(&view.findings, code, &one));
    assert_int_equal(one.level, FINDING_NOTE);
    assert_non_null(strstr(one.text, words));
    assert_string_equal(view.problem, "");
    assert_int_equal(view.verdict.level, VERDICT_OK);
}

TEST(test_three_equal_nodes_have_no_note)
{
    settle(lab_new(3));
    assert_string_equal(view.findings.records, "");
}

TEST(test_the_layout_makes_notes_and_leaves_the_verdict_alone)
{
    struct lab *lab = lab_new(2);
    struct cluster_member *member = &lab_node(lab, 1)->settings.member;

    lab->dynamic.sync_strict = true;
    lab_daemon_dies(lab, 1);
    text_copy_cut(member->site, sizeof member->site, "dca");
    lab_daemon_starts(lab, 1);
    settle(lab);
    assert_note(FINDING_FEW_VOTES, "only 2 of the 3 votes");
    assert_note(FINDING_STRICT_MODE_IN_VAIN, "synchronous_mode_strict");
    assert_note(FINDING_SITE_MISSING, "n2 has no site");
}

TEST(test_commits_on_fewer_nodes_than_may_be_lost_are_a_note)
{
    struct lab *lab = lab_new(5);

    lab->dynamic.sync_mode = HA_SYNC_ON;
    lab->dynamic.sync_node_count = 1;
    lab->dynamic.maximum_sync_lag_bytes = UINT64_MAX;
    settle(lab);
    assert_note(FINDING_SYNC_COUNT_LOW, "commits wait for only 1");
}

TEST(test_a_node_that_has_just_joined_is_not_told_to_recover)
{
    for (uint32_t count = 3; count <= 5; count += 2) {
        struct lab *lab = lab_new(count);

        for (uint64_t id = count / 2 + 1; id <= count; id++) {
            lab_power_off(lab, id);
        }
        lab_run(lab, 4 * lab->dynamic.ttl_ms);
        look(lab, 1);
        assert_true(findings_find(&view.findings, FINDING_NO_QUORUM, NULL));
        assert_non_null(strstr(view.problem, "let them join"));
        assert_null(strstr(view.problem, "recover"));
        assert_null(strstr(view.problem, "in that case"));
    }
}
