/* The findings in JSON and in the metrics. */
#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>

#include "api/metrics.h"
#include "api/notice_json.h"
#include "api/route.h"
#include "api/show_json.h"
#include "tests/fake/api_node.h"

static struct api_node node;

static struct show show_some(void)
{
    struct finding one;

    api_node_init(&node);
    finding_make(&one, FINDING_SLOT_NOT_COPIED, "a");
    one.level = FINDING_NOTE;
    one.traits = FINDING_ACCEPTED;
    text_copy_cut(one.detail, sizeof one.detail, "secret");
    findings_put(&node.view.members[0].findings, &one);
    findings_add(&node.view.findings, FINDING_NO_PRIMARY, "why");
    for (uint32_t i = 0; i < FINDINGS_ALIKE + 2; i++) {
        findings_add(
            &node.view.members[1].findings, FINDING_SLOT_NOT_MADE, finding_number(i), "no");
    }
    return api_node_show(&node);
}

TEST(test_the_list_has_the_worst_first_and_counts_the_rest)
{
    const struct show show = show_some();
    char *text = show_cluster(&show);

    assert_non_null(strstr(
        text,
        "\"findings\": [{\"code\": \"no_primary\", \"level\": \"wrong\", \"topic\": "
        "\"cluster\", \"text\": \"no node is primary: why\"}, {\"code\": \"slot_not_made\", "
        "\"level\": \"warning\", \"topic\": \"slots\", \"member\": \"n2\", \"subject\": \"0\""));
    assert_non_null(strstr(text, "ignore_slots\", \"accepted\": true}], \"findings_left_out\": 2"));
    free(text);
}

TEST(test_only_a_call_that_is_checked_has_the_details)
{
    const struct show show = show_some();
    char *texts[] = {show_findings(&show), show_cluster(&show), show_state_text(&show)};

    assert_false(route_find("GET", "/findings")->safe);
    for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
        assert_int_equal(strstr(texts[i], "secret") != NULL, i == 0);
        free(texts[i]);
    }
}

TEST(test_the_notice_of_a_warning_does_not_say_that_clients_are_served)
{
    static struct event_store store;
    struct show show = show_some();
    char *text;

    show.raft = &(struct api_raft){.events = &store};
    show.health = NULL; /* The daemon gives none. */
    node.view.verdict.level = VERDICT_WARNING;
    text = notice_print(&show, &(struct notice){.kind = NOTICE_VERDICT});
    assert_non_null(strstr(text, "\"pgbaton demo: Something needs attention, as seen by n1\""));
    free(text);
}

#define SERIES "pgbaton_finding{scope=\"demo\",name=\"n1\",member="

TEST(test_each_code_of_a_member_is_one_series)
{
    static char output[METRICS_SIZE];
    const struct show show = show_some();
    struct text text;

    text_init(&text, output, sizeof output);
    metrics_print(&show, &text);
    assert_non_null(strstr(
        output, "# TYPE pgbaton_finding gauge\n" SERIES
                "\"\",code=\"no_primary\",level=\"wrong\"} 1\n" SERIES
                "\"n1\",code=\"slot_not_copied\",level=\"note\"} 1\n" SERIES
                "\"n2\",code=\"slot_not_made\",level=\"warning\"} 5\n# HELP"));
    assert_non_null(strstr(
        output, "gauge\npgbaton_finding_accepted{scope=\"demo\",name=\"n1\",member=\"n1\",code="
                "\"slot_not_copied\",level=\"note\"} 1\n# HELP"));
}

static void expect_in_cluster(const struct show *show, const char *words)
{
    char *text = show_cluster(show);

    assert_non_null(strstr(text, words));
    free(text);
}

#define OUTLOOK(code, level) "\"outlook\": [{\"code\": \"" code "\", \"level\": \"" level "\""

TEST(test_the_outlook_is_judged_like_the_findings)
{
    const struct show show = show_some();

    node.view.members[1].status.pending_restart = true;
    expect_in_cluster(&show, OUTLOOK("restart_pending", "warning"));
    node.view.forecast.successor = 2;
    node.view.sites.count = 1;
    node.view.sites.sites[0].forecast.help = "add a site";
    expect_in_cluster(&show, OUTLOOK("site_at_risk", "warning"));
    node.view.forecast.state = FORECAST_NONE;
    expect_in_cluster(&show, OUTLOOK("failover_impossible", "warning"));
    node.health.paused = true;
    expect_in_cluster(&show, OUTLOOK("cluster_paused", "warning"));
    node.view.accepted = "cluster_paused";
    expect_in_cluster(&show, OUTLOOK("cluster_paused", "note"));
}
