/*
 * One engine with a disk in memory around it. It is the only voter of its cluster, so that it leads
 * alone; the other nodes are names whose messages the tests write.
 */
#include "node/engine.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/number.h"
#include "base/text.h"
#include "ha/ha_impl.h"
#include "ha/state/message_msgpack.h"
#include "raft/config.h"
#include "raft/wire.h"
#include "tests/fake/disk.h"
#include "tests/lib/test.h"

#define SELF    "self:7000"
#define MEMBER  "member:7000"
#define ANOTHER "another:7000"

#define TTL_MS 1500

static struct {
    void *memory;
    struct engine *engine;
    struct disk disk;
    uint32_t waits_to_form; /* 1: it lists another node, which is not there. */
    bool disk_stuck;
    struct store store;
    uint64_t now_ms;

    uint32_t steps; /* Of ha/: each ends in a word to PostgreSQL. */
    uint32_t configured;
    uint32_t notes[ENGINE_NOTE_KINDS];
    uint32_t received; /* Messages that ha/ was given. */
    uint32_t sent_count;
    uint64_t sent_to;
    enum ha_message_kind sent_kind;
    uint32_t proposed[COMMAND_KINDS];
    uint64_t snapshot_index;
    uint32_t ended_count;
    enum engine_end end;
} lab;

/* --- Surroundings --- */

static void submit(struct store *store, const struct raft *raft, const struct raft_persist *persist)
{
    (void)store;
    disk_submit(&lab.disk, raft, persist, lab.now_ms + 1);
}

static const struct store_ops store_ops = {.submit = submit};

static void send(
    void *owner, uint64_t to, enum frame_channel channel, const uint8_t *bytes, uint32_t size)
{
    (void)owner;
    (void)bytes;
    (void)size;
    if (channel == FRAME_CHANNEL_HA) {
        lab.sent_count++;
        lab.sent_to = to;
    }
}

static void raft_stepped(void *owner)
{
    (void)owner;
}

static bool configure(void *owner, const char *json, size_t size, struct ha_dynamic *dynamic)
{
    (void)owner;
    lab.configured++;
    dynamic->ttl_ms = TTL_MS;
    return size != strlen("damaged") || memcmp(json, "damaged", size) != 0;
}

static void renew(void *owner, uint64_t epoch, uint64_t fence_at_ms, uint64_t deadline_ms)
{
    (void)owner;
    (void)epoch;
    (void)fence_at_ms;
    (void)deadline_ms;
}

static void start(void *owner, const struct pg_action *action)
{
    (void)owner;
    (void)action;
}

static void watch_closely(void *owner, bool closely)
{
    (void)owner;
    (void)closely;
    lab.steps++;
}

static void take_reply(void *owner, const struct ha_reply *reply)
{
    (void)owner;
    (void)reply;
}

static void take_note(void *owner, const struct engine_note *note)
{
    (void)owner;
    lab.notes[note->kind]++;
}

static void take_raft_note(void *owner, const struct raft_note *note)
{
    (void)owner;
    (void)note;
}

static void take_ha_note(void *owner, const struct ha_note *note)
{
    (void)owner;
    (void)note;
}

static void ended(void *owner, enum engine_end end)
{
    (void)owner;
    lab.ended_count++;
    lab.end = end;
}

static void sends_ha(void *owner, const struct ha_message *message)
{
    (void)owner;
    lab.sent_kind = message->kind;
}

static void receives_ha(void *owner, const struct ha_message *message)
{
    (void)owner;
    (void)message;
    lab.received++;
}

static void proposes(void *owner, const struct command *command)
{
    (void)owner;
    lab.proposed[command->kind]++;
}

static void took_snapshot(void *owner, uint64_t index, const uint8_t *bytes, uint32_t size)
{
    (void)owner;
    (void)bytes;
    (void)size;
    lab.snapshot_index = index;
}

static const struct engine_ops ops = {
    .send = send,
    .raft_stepped = raft_stepped,
    .configure = configure,
    .renew = renew,
    .start = start,
    .watch_closely = watch_closely,
    .reply = take_reply,
    .note = take_note,
    .raft_note = take_raft_note,
    .ha_note = take_ha_note,
    .ended = ended,
    .sends_ha = sends_ha,
    .receives_ha = receives_ha,
    .proposes = proposes,
    .took_snapshot = took_snapshot,
};

/* --- Running --- */

static struct engine_time now(void)
{
    return (struct engine_time){.now_ms = lab.now_ms, .wall_ms = lab.now_ms};
}

static void start_engine(void)
{
    static struct raft_settings raft;
    static struct ha_settings ha;
    const struct raft_loaded loaded = disk_loaded(&lab.disk);

    /* Slow elections, so that a disk may stand still for a while. */
    raft = (struct raft_settings){
        .self_address = SELF,
        .heartbeat_ms = 100,
        .election_min_ms = 5000,
        .election_max_ms = 6000,
        .patience_ms = 6000,
        .random_seed = 1,
        .new_cluster_id = 1,
        .seed_count = lab.waits_to_form,
        .seeds = {MEMBER},
    };
    ha = (struct ha_settings){
        .self = raft_id(SELF),
        .start_id = 1,
        .member = {.id = raft_id(SELF), .name = "self", .pg_host = "self"},
        .initial_config = "{}",
        .initial_dynamic = {.ttl_ms = 2000 },
    };
    lab.engine = engine_init(
        lab.memory,
        &(struct engine_settings){
            .raft = &raft,
            .loaded = &loaded,
            .ha = &ha,
            .store = &lab.store,
            .ops = &ops,
            .snapshot_entries = 64,
        },
        now());
    engine_tick(lab.engine, now());
}

static bool finish_write(void)
{
    uint64_t number;

    if (lab.disk_stuck || lab.disk.writes == NULL) {
        return false;
    }
    assert_null(disk_finish(&lab.disk, &number));
    engine_persisted(lab.engine, now(), number);
    return true;
}

static void run(uint64_t span_ms)
{
    const uint64_t end_ms = lab.now_ms + span_ms;

    while (lab.now_ms < end_ms) {
        lab.now_ms++;
        while (finish_write()) {
        }
        if (lab.now_ms >= engine_wake_ms(lab.engine)) {
            engine_tick(lab.engine, now());
        }
    }
}

static const struct ha *ha(void)
{
    return engine_ha(lab.engine);
}

static void set_up(void)
{
    memset(&lab, 0, sizeof lab);
    lab.memory = malloc(engine_size());
    assert_non_null(lab.memory);
    lab.store.ops = &store_ops;
    lab.now_ms = 1000;
    disk_init(&lab.disk, 7);
}

static void tear_down(void)
{
    disk_deinit(&lab.disk);
    free(lab.memory);
}

/* Leads its cluster, which has its first configuration and knows its name. */
static void set_up_leader(void)
{
    set_up();
    start_engine();
    run(8000);
    assert_true(ha()->raft.leader);
    assert_int_equal(ha_cluster(ha())->config_version, 1);
    assert_non_null(cluster_find(ha_cluster(ha()), raft_id(SELF)));
}

AROUND_EACH_TEST(set_up_leader, tear_down);

/* A store whose membership is self and MEMBER, neither of which leads yet. */
static void set_up_follower(void)
{
    struct raft_config config = {
        .term = 1,
        .index = 1,
        .count = 2,
        .members =
            {
                      {raft_id(SELF), 7, RAFT_MEMBER_VOTER, SELF},
                      {raft_id(MEMBER), 8, RAFT_MEMBER_VOTER, MEMBER},
                      },
    };
    uint8_t *bytes = malloc(RAFT_CONFIG_BYTES_MAX);

    set_up();
    assert_non_null(bytes);
    lab.disk.hard = (struct raft_hard){.term = 1, .cluster_id = 1, .incarnation = 7};
    lab.disk.entry_count = 1;
    lab.disk.entries[0] = (struct raft_entry){
        .term = 1,
        .index = 1,
        .kind = RAFT_ENTRY_CONFIG,
        .size_bytes = raft_config_encode(&config, bytes),
        .data = bytes,
    };
    start_engine();
}

static void receive_raft(uint64_t from, const struct raft_message *message)
{
    uint8_t bytes[4096];
    const size_t size = wire_encode(message, bytes, sizeof bytes);

    engine_received(lab.engine, now(), from, FRAME_CHANNEL_RAFT, bytes, (uint32_t)size);
}

/* A heartbeat: whoever it is from leads from now on. */
static struct raft_message heartbeat(const char *from)
{
    return (struct raft_message){
        .kind = RAFT_APPEND,
        .from = raft_id(from),
        .to = raft_id(SELF),
        .cluster_id = 1,
        .from_incarnation = 8,
        .to_incarnation = 7,
        .term = 2,
        .prev_index = 1,
        .prev_term = 1,
    };
}

static void receive_ha(const char *from, const struct ha_message *message)
{
    uint8_t bytes[4096];
    const size_t size = ha_message_encode(message, bytes, sizeof bytes);

    assert_true(size > 0);
    engine_received(lab.engine, now(), raft_id(from), FRAME_CHANNEL_HA, bytes, (uint32_t)size);
}

static void receive_status(const char *from)
{
    receive_ha(from, &(struct ha_message){.kind = HA_MESSAGE_STATUS, .status = {.number = 1}});
}

static void ask_for_config(uint64_t id, const char *text, size_t size)
{
    const struct command command = {
        .kind = COMMAND_CONFIG_SET,
        .id = id,
        .config = text,
        .config_size = (uint32_t)size,
        .config_version = ha_cluster(ha())->config_version,
    };

    engine_feed(lab.engine, now(), (struct ha_event){.kind = HA_EVENT_ASK, .ask = &command});
}

/* --- Tests --- */

TEST(test_a_new_configuration_is_read_once_and_told_to_ha)
{
    assert_int_equal(lab.configured, 1);
    assert_int_equal(ha()->dynamic.ttl_ms, TTL_MS);
    assert_int_equal(ha_cluster(ha())->ttl_ms, TTL_MS);
}

TEST(test_a_configuration_that_cannot_be_read_changes_nothing)
{
    ask_for_config(1, "damaged", strlen("damaged"));
    run(100);
    assert_int_equal(ha_cluster(ha())->config_version, 2);
    assert_int_equal(lab.configured, 2);
    assert_int_equal(ha()->dynamic.ttl_ms, TTL_MS);
}

/* The same text may have another effect with new settings of the node. */
TEST(test_another_effect_of_the_configuration_is_told_to_ha)
{
    const struct ha_dynamic dynamic = {.ttl_ms = TTL_MS, .use_pg_rewind = true};

    assert_false(ha()->dynamic.use_pg_rewind);
    engine_feed(
        lab.engine, now(), (struct ha_event){.kind = HA_EVENT_DYNAMIC, .dynamic = &dynamic});
    assert_true(ha()->dynamic.use_pg_rewind);
}

TEST(test_ha_looks_again_when_its_own_proposal_has_moved_the_log)
{
    uint32_t steps = lab.steps;

    engine_feed(lab.engine, now(), (struct ha_event){.kind = HA_EVENT_TICK});
    assert_int_equal(lab.steps, steps + 1);
    steps = lab.steps;
    ask_for_config(1, "{ }", 3);
    assert_int_equal(lab.steps, steps + 2);
}

/* What is asked for is never decided. The requests get smaller, until nothing has room. */
static void stop_disk_and_fill_log(void)
{
    static char text[CLUSTER_CONFIG_SIZE - 1];

    memset(text, ' ', sizeof text);
    lab.disk_stuck = true;
    for (uint64_t i = 0; i < 16; i++) {
        ask_for_config(i + 1, text, sizeof text >> (i == 0 ? 0 : i - 1));
        if ((i + 1) % HA_ASKS_MAX == 0) {
            run(21000); /* The requests are given up, and their entries stay. */
        }
    }
    assert_true(ha()->raft.leader);
}

TEST(test_a_proposal_that_raft_refuses_is_made_again_soon)
{
    struct ha_settings settings = ha()->settings;
    uint32_t proposed;

    stop_disk_and_fill_log();
    memset(settings.member.pg_host, 'a', sizeof settings.member.pg_host - 1);
    engine_feed(
        lab.engine, now(), (struct ha_event){.kind = HA_EVENT_SETTINGS, .settings = &settings});
    proposed = lab.proposed[COMMAND_MEMBER_SET];
    run(HA_PROPOSE_AGAIN_MS / 2);
    assert_true(lab.proposed[COMMAND_MEMBER_SET] >= proposed + 2);
}

TEST_WITH(test_messages_of_ha_go_to_members_only, set_up_follower, tear_down)
{
    const struct command command = {.kind = COMMAND_REQUEST_CLEAR, .id = 1};
    struct raft_message message = heartbeat(ANOTHER);

    receive_raft(raft_id(ANOTHER), &message);
    run(10);
    assert_int_equal(raft_leader(engine_raft(lab.engine)), raft_id(ANOTHER));
    lab.sent_count = 0;
    engine_feed(lab.engine, now(), (struct ha_event){.kind = HA_EVENT_ASK, .ask = &command});
    assert_int_equal(lab.sent_kind, HA_MESSAGE_FORWARD);
    assert_int_equal(lab.sent_count, 0);

    message = heartbeat(MEMBER);
    message.term = 3;
    receive_raft(raft_id(MEMBER), &message);
    run(300);
    assert_int_equal(lab.sent_to, raft_id(MEMBER));
}

TEST_WITH(test_messages_for_ha_are_taken_from_members_only, set_up_follower, tear_down)
{
    receive_status(ANOTHER);
    assert_int_equal(lab.received, 0);
    receive_status(MEMBER);
    assert_int_equal(lab.received, 1);
}

TEST_WITH(test_a_node_without_a_cluster_is_told_why_none_takes_it_in, set_up, tear_down)
{
    struct ha_message message = {.kind = HA_MESSAGE_REFUSED, .refusal = {.code = 409}};

    lab.waits_to_form = 1;
    start_engine();
    receive_ha(ANOTHER, &message);
    assert_int_equal(lab.received, 1);
    message.kind = HA_MESSAGE_STATUS;
    receive_ha(ANOTHER, &message);
    assert_int_equal(lab.received, 1);
}

TEST_WITH(test_a_message_in_the_name_of_another_node_is_dropped, set_up_follower, tear_down)
{
    const struct raft_message message = heartbeat(MEMBER);

    receive_raft(raft_id(ANOTHER), &message);
    assert_int_equal(raft_leader(engine_raft(lab.engine)), 0);
    receive_raft(raft_id(MEMBER), &message);
    assert_int_equal(raft_leader(engine_raft(lab.engine)), raft_id(MEMBER));
}

TEST_WITH(test_a_message_that_is_not_understood_is_dropped, set_up_follower, tear_down)
{
    const uint8_t bytes[] = {0xc1};

    engine_received(lab.engine, now(), raft_id(MEMBER), FRAME_CHANNEL_RAFT, bytes, sizeof bytes);
    engine_received(lab.engine, now(), raft_id(MEMBER), FRAME_CHANNEL_HA, bytes, sizeof bytes);
    assert_int_equal(lab.notes[ENGINE_NOTE_MESSAGE_UNREADABLE], 2);
    assert_int_equal(lab.received, 0);
    assert_int_equal(lab.ended_count, 0);
}

static void fill_log(void)
{
    char text[16];

    for (uint64_t i = 1; lab.snapshot_index == 0 && i < 100; i++) {
        const int size = snprintf(text, sizeof text, "{\"a\": %u}", (unsigned)i);

        ask_for_config(i, text, (size_t)size);
        run(10);
    }
    run(10);
}

TEST(test_a_snapshot_and_what_follows_it_are_the_whole_state)
{
    struct cluster *before = malloc(sizeof *before);

    assert_non_null(before);
    fill_log();
    assert_int_not_equal(lab.disk.snapshot.index, 0);
    assert_int_equal(lab.disk.snapshot.index, lab.snapshot_index);
    ask_for_config(1000, "{}", 2);
    run(10);
    memcpy(before, ha_cluster(ha()), sizeof *before);

    start_engine();
    run(8000);
    assert_int_equal(ha_cluster(ha())->config_version, before->config_version);
    assert_string_equal(ha_cluster(ha())->config, before->config);
    free(before);
}

static void damage(const uint8_t *data)
{
    union {
        const uint8_t *borrowed;
        uint8_t *owned;
    } pointer = {.borrowed = data};

    pointer.owned[0] = 0xc1; /* Never used by msgpack. */
}

TEST(test_a_snapshot_that_is_not_understood_ends_the_engine)
{
    fill_log();
    damage(lab.disk.snapshot.data);
    start_engine();
    run(10);
    assert_int_equal(lab.notes[ENGINE_NOTE_SNAPSHOT_UNREADABLE], 1);
    assert_int_equal(lab.ended_count, 1);
    assert_int_equal(lab.end, ENGINE_GAVE_UP);
}

TEST(test_an_entry_that_is_not_understood_is_skipped)
{
    uint32_t damaged = 0;

    for (uint32_t i = 0; i < lab.disk.entry_count; i++) {
        if (lab.disk.entries[i].kind == RAFT_ENTRY_DATA && damaged++ == 0) {
            damage(lab.disk.entries[i].data);
        }
    }
    assert_true(damaged > 1);
    start_engine();
    run(8000);
    assert_true(lab.notes[ENGINE_NOTE_ENTRY_UNREADABLE] > 0);
    assert_int_equal(lab.ended_count, 0);
    assert_true(ha()->raft.leader);
}

TEST(test_nothing_comes_of_an_event_after_the_end)
{
    uint32_t steps;

    lab.disk.mark.term = lab.disk.hard.term + 1; /* More than the store shows. */
    start_engine();
    assert_int_equal(lab.ended_count, 1);
    assert_int_equal(lab.end, ENGINE_LOST_MEMORY);
    steps = lab.steps;
    lab.sent_count = 0;
    receive_status(SELF);
    engine_peer_up(lab.engine, now(), raft_id(MEMBER));
    engine_peer_down(lab.engine, now(), raft_id(MEMBER));
    engine_feed(lab.engine, now(), (struct ha_event){.kind = HA_EVENT_TICK});
    run(1000);
    assert_int_equal(lab.steps, steps);
    assert_int_equal(lab.sent_count, 0);
    assert_int_equal(lab.ended_count, 1);
}

TEST(test_the_largest_configuration_can_be_changed_again_and_again)
{
    static char text[CLUSTER_CONFIG_SIZE];
    const uint64_t version = ha_cluster(ha())->config_version;

    memset(text, ' ', sizeof text - 1);
    for (uint64_t i = 1; i <= 30; i++) {
        ask_for_config(i, text, sizeof text - 1);
        run(10);
        assert_int_equal(ha_cluster(ha())->config_version, version + i);
    }
    start_engine();
    run(8000);
    assert_int_equal(ha_cluster(ha())->config_version, version + 30);
    assert_string_equal(ha_cluster(ha())->config, text);
}
