#include "cli/stop/judge.h"

#include "tests/lib/settings.h"

/* One map stands for a member both in GET /cluster and in GET /state. */
#define UP                  "voter: true, fresh: true"
#define PRIMARY             "{name: n1, role: leader, state: running, site: a, " UP "},"
#define REPLICA(name, more) "{name: " name ", role: replica, state: streaming, " more "},"
#define WITNESS             "{name: w, role: witness, witness: true, state: running, " UP "},"
#define WITH(third)         "members: [" PRIMARY REPLICA("n2", "site: b, " UP) third "]\n"
#define THREE               WITH(REPLICA("n3", "site: a, " UP))
#define STRICT              "synchronous_mode: quorum\nsynchronous_mode_strict: true\n"
#define BACKLOG             "forecast: {successor: n2, unarchived_bytes: 200000000}"

static void expect(
    const char *name, const char *view, const char *config, enum stop_answer want,
    const char *words)
{
    static struct conf_dynamic dynamic;
    struct settings *settings = settings_new();
    const struct node *root = settings_parse(settings, view);
    const struct stop_question question = {name, root, root, &dynamic};
    char why[1024];
    struct text text;

    text_init(&text, why, sizeof why);
    conf_dynamic_read(
        &dynamic, &settings->tree, settings_parse(settings, config), &settings->problems);
    if (stop_judge(&question, &text) != want || strstr(why, words) == NULL) {
        fail_msg("%s: no answer %d with \"%s\": %s", name, (int)want, words, why);
    }
}

TEST(test_each_node_of_a_whole_cluster_may_stop)
{
    expect("n1", THREE, STRICT, STOP_OK, "takes over");
    expect("n2", THREE, STRICT, STOP_OK, "n1 remains the primary");
    expect("n1", WITH(WITNESS), "{}", STOP_OK, "takes over");
    expect("w", WITH(WITNESS), STRICT, STOP_OK, "n1 remains");
    expect("n2", THREE "request: {kind: switchover, at: later}", "{}", STOP_OK, "n1 remains");
}

TEST(test_only_voters_that_stay_make_the_majority)
{
    expect("n2", WITH(REPLICA("n3", "voter: true")), "{}", STOP_NOT_NOW, "n3 is down");
    expect("n3", WITH(REPLICA("n3", "voter: true")), "{}", STOP_OK, "n1 remains");
    expect("n2", WITH(REPLICA("n3", UP ", stopping: true")), "{}", STOP_NOT_NOW, "n3 is down");
    expect("n2", WITH(REPLICA("n3", "fresh: true")), "{}", STOP_NOT_NOW, "n3 has no vote yet");
    expect(
        "n2", "members: [" PRIMARY REPLICA("n2", "fresh: true") "{name: n3}]", "{}", STOP_NOT_NOW,
        "n3 is down");
    expect("n2", WITH(REPLICA("n3", "novote: true")), "{}", STOP_NEVER, "three voters");
    expect("n3", WITH(REPLICA("n3", "novote: true")), "{}", STOP_OK, "n1 remains");
}

TEST(test_the_others_need_a_primary)
{
    expect("n1", "members: [" PRIMARY "]", "{}", STOP_NEVER, "no other node");
    expect("n2", "members: []", "{}", STOP_NOT_NOW, "no primary");
    expect("n2", THREE "pause: true", "{}", STOP_NOT_NOW, "paused");
    expect(
        "n2", THREE "request: {kind: switchover}", "{}", STOP_NOT_NOW,
        "a switchover or failover is in progress");
    expect(
        "n1", "members: [" PRIMARY WITNESS REPLICA("n2", UP ", cannot_take_over: lags") "]", "{}",
        STOP_NOT_NOW, "n2 lags");
}

#define LACKING(name) \
    REPLICA(name, UP ", lacks_slot_copy: true, slots_at_risk: 'cdc,hourly', slots_at_risk_count: 9")

TEST(test_the_primary_waits_until_a_replica_has_its_logical_slots)
{
    expect(
        "n1", "members: [" PRIMARY LACKING("n2") LACKING("n3") "]", "{}", STOP_NOT_NOW,
        "logical slot");
    expect("n2", "members: [" PRIMARY LACKING("n2") LACKING("n3") "]", "{}", STOP_OK, "n1 remains");
    expect("n1", WITH(LACKING("n3")), "{}", STOP_OK, "takes over");
    expect(
        "n1", "members: [" PRIMARY LACKING("n2") LACKING("n3") "]", "{}", STOP_NOT_NOW,
        "n3 would lose \"cdc\", \"hourly\" and 7 more");
}

TEST(test_commits_must_go_on)
{
    expect("n1", WITH(WITNESS), STRICT, STOP_NEVER, "all commits would wait");
    expect("n2", WITH(WITNESS), STRICT, STOP_NEVER, "all commits would wait");
    expect("n2", WITH(WITNESS), "synchronous_mode_strict: true", STOP_OK, "n1 remains");
    expect("n2", WITH("{name: n3, state: starting, " UP "}"), STRICT, STOP_NOT_NOW, "on n1 would");
    expect("n2", THREE, STRICT "synchronous_cross_site: remote_only", STOP_NOT_NOW, "on n1 would");
    expect("n3", THREE, STRICT "synchronous_cross_site: remote_only", STOP_OK, "n1 remains");
    expect(
        "n2", THREE, "postgresql: {parameters: {synchronous_standby_names: n2}}", STOP_NEVER,
        "you set synchronous_standby_names yourself");
}

#define HUNG(name) REPLICA(name, UP ", replay_hangs: true, cannot_take_over: hangs")

TEST(test_a_replica_whose_replay_hangs_stands_in_for_no_node)
{
    expect("n1", WITH(HUNG("n3")), "{}", STOP_NOT_NOW, "n3 has stopped replaying");
    expect("n2", WITH(HUNG("n3")), "{}", STOP_NOT_NOW, "n3 has stopped replaying");
    expect("n3", WITH(HUNG("n3")), "{}", STOP_OK, "n1 remains");
    expect("n1", "members: [" PRIMARY HUNG("n2") HUNG("n3") "]", "{}", STOP_NOT_NOW, "n2 hangs");
    expect("n2", "members: [" PRIMARY HUNG("n2") HUNG("n3") "]", "{}", STOP_OK, "n1 remains");
    expect(
        "n2", "members: [" PRIMARY HUNG("n2") "{name: n3, role: replica, " UP "}]", "{}",
        STOP_NOT_NOW, "only one machine");
}

#define STARTING(more) "{name: n3, role: replica, state: starting, " more "},"

TEST(test_the_only_replica_that_streams_waits_for_another_one)
{
    expect("n2", WITH(STARTING(UP)), "{}", STOP_NOT_NOW, "only one machine; n3 is not streaming");
    expect("n1", WITH(STARTING(UP)), "{}", STOP_NOT_NOW, "only one replica is streaming");
    expect(
        "n2", WITH("{name: n3, role: replica, state: in archive recovery, " UP "}"), "{}",
        STOP_NOT_NOW, "only streaming replica");
    expect(
        "n2", WITH(WITNESS REPLICA("n3", "novote: true, fresh: true, leaving: true")), "{}",
        STOP_NOT_NOW, "n3 is not streaming");
}

TEST(test_a_stop_that_takes_no_last_copy_need_not_wait_for_a_replica)
{
    expect("n3", WITH(STARTING(UP)), "{}", STOP_OK, "n1 remains");
    expect("w", WITH(STARTING(UP) WITNESS), "{}", STOP_OK, "n1 remains");
    expect("n2", WITH(WITNESS), "{}", STOP_OK, "n1 remains");
    expect("n2", WITH(STARTING(UP ", tags: {nostream: true}")), "{}", STOP_OK, "n1 remains");
    expect("n2", WITH(STARTING(UP) REPLICA("n4", UP)), "{}", STOP_OK, "n1 remains");
    expect("n1", WITH(STARTING(UP) REPLICA("n4", UP)), "{}", STOP_OK, "takes over");
    expect(
        "n2",
        "members: [" PRIMARY STARTING(UP) "{name: n2, role: replica, state: stopped, " UP "}]",
        "{}", STOP_OK, "n1 remains");
}

TEST(test_the_archive_must_get_no_gap)
{
    expect("n1", THREE BACKLOG, "{}", STOP_NOT_NOW, "gap");
    expect("n2", THREE BACKLOG, "{}", STOP_OK, "n1 remains");
    expect("n1", THREE BACKLOG, "postgresql: {parameters: {wal_keep_size: 1GB}}", STOP_OK, "over");
    expect(
        "n2", THREE "findings: [{member: n2, code: old_wal_waits, level: warning, text: waits}]",
        "{}", STOP_NOT_NOW, "has not been archived yet");
}
