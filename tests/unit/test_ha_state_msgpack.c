#include "tests/lib/test.h"

#include <stdlib.h>
#include <string.h>

#include "base/prng.h"
#include "base/text.h"
#include "ha/state/command_msgpack.h"
#include "ha/state/fields_msgpack.h"
#include "ha/state/message_msgpack.h"
#include "tests/lib/chance.h"

#define ROUNDS      300
#define BUFFER_SIZE (CLUSTER_CONFIG_SIZE + 152u * 1024)

static uint8_t bytes[BUFFER_SIZE];
static uint8_t again[BUFFER_SIZE];
static char config_in[CLUSTER_CONFIG_SIZE];
static char config_out[CLUSTER_CONFIG_SIZE];
static struct cluster cluster_in;
static struct cluster cluster_out;
static struct prng prng;

/* Random content. Half of the fields stay zero, as in life. */

static uint64_t some_u64(void)
{
    static const uint64_t edges[] = {
        1, 127, 128, 255, 256, 65535, 65536, UINT32_MAX, UINT64_C(1) << 32, UINT64_MAX};

    if (prng_chance(&prng, 50)) {
        return 0;
    }
    return prng_chance(&prng, 50) ? edges[prng_next(&prng) % ARRAY_SIZE(edges)] : prng_next(&prng);
}

static uint32_t some_u32(void)
{
    return (uint32_t)some_u64();
}

static int64_t some_i64(void)
{
    return (int64_t)some_u64();
}

static bool some_bool(void)
{
    return prng_chance(&prng, 50);
}

static uint32_t below(uint32_t count)
{
    return (uint32_t)prng_between(&prng, 0, count - 1);
}

static void some_text(char *text, size_t size)
{
    size_t length = prng_chance(&prng, 30) ? 0 : prng_between(&prng, 0, size - 1);

    if (prng_chance(&prng, 10)) {
        length = size - 1;
    }
    for (size_t i = 0; i < length; i++) {
        text[i] = (char)prng_between(&prng, 1, 255);
    }
    text[length] = '\0';
}

static struct pg_position some_position(void)
{
    static struct pg_position position; /* Its padding is zero, and the tests compare bytes. */

    position.timeline = some_u32();
    position.lsn = some_u64();
    return position;
}

static void some_member(struct cluster_member *member)
{
    member->id = some_u64();
    member->data_dir_id = some_u64();
    member->witness = some_bool();
    member->has_voted = some_bool();
    member->pg_port = (uint16_t)some_u64();
    member->level = some_u32();
    member->absent_wall_ms = some_u64();
    some_text(member->name, sizeof member->name);
    some_text(member->site, sizeof member->site);
    some_text(member->pg_host, sizeof member->pg_host);
    some_text(member->api_url, sizeof member->api_url);
}

static void some_request(struct cluster_request *request)
{
    request->kind = (enum cluster_request_kind)below(CLUSTER_REQUEST_FAILOVER + 1);
    request->id = some_u64();
    request->from = some_u64();
    request->to = some_u64();
    some_text(request->site, sizeof request->site);
    request->scheduled_wall_ms = some_u64();
    request->set_wall_ms = some_u64();
    request->set_index = some_u64();
    request->granted_epoch = some_u64();
}

static void some_outcome(struct cluster_outcome *outcome)
{
    outcome->id = some_u64();
    outcome->code = some_u32();
    some_text(outcome->text, sizeof outcome->text);
}

static void some_sync(struct cluster_sync *sync)
{
    sync->owner = some_u64();
    sync->data_dir_id = some_u64();
    sync->wanted = 1 + below(CLUSTER_MEMBERS_MAX);
    sync->count = below(CLUSTER_MEMBERS_MAX + 1);
    for (uint32_t i = 0; i < sync->count; i++) {
        sync->standbys[i].node = some_u64();
        sync->standbys[i].data_dir_id = some_u64();
    }
}

static void some_command(struct command *command)
{
    memset(command, 0, sizeof *command);
    command->kind = (enum command_kind)(1 + below(COMMAND_KINDS - 1));
    command->epoch = some_u64();
    command->node = some_u64();
    command->from = some_u64();
    command->data_dir_id = some_u64();
    command->parent = some_u64();
    command->position = some_position();
    command->fenced = some_bool();
    command->proven = some_bool();
    command->promotes = some_bool();
    command->torn = some_bool();
    command->unpaused = some_bool();
    command->standby = some_bool();
    command->system_identifier = some_u64();
    command->wall_ms = some_u64();
    command->ttl_ms = some_u64();
    command->pause = some_u64();
    some_text(command->reason, sizeof command->reason);
    some_text(command->proof, sizeof command->proof);
    command->cover = (enum cluster_cover)(some_u64() % (CLUSTER_COVER_ALL + 1));
    some_member(&command->member);
    command->sync_version = some_u64();
    if (some_bool()) {
        some_sync(&command->sync);
    }
    some_request(&command->request);
    some_outcome(&command->outcome);
    command->id = some_u64();
    command->config_version = some_u64();
    some_text(config_in, prng_chance(&prng, 10) ? sizeof config_in : 100);
    command->config = config_in;
    command->config_size = (uint32_t)strlen(config_in);
}

static void some_grant(struct cluster_grant *grant, uint64_t epoch)
{
    grant->epoch = epoch;
    grant->node = some_u64();
    grant->data_dir_id = some_u64();
    grant->grant_term = some_u64();
    grant->grant_index = some_u64();
    grant->parent = some_u64();
    grant->start = some_position();
    grant->fenced = some_bool();
    grant->proven = some_bool();
    grant->promotes = some_bool();
    grant->torn = some_bool();
    grant->standby = some_bool();
    grant->served = some_bool();
    grant->ended_alone = some_bool();
    grant->served_at = some_position();
    grant->wall_ms = some_u64();
    some_text(grant->name, sizeof grant->name);
    some_text(grant->reason, sizeof grant->reason);
    some_text(grant->proof, sizeof grant->proof);
    grant->cover = (enum cluster_cover)(some_u64() % (CLUSTER_COVER_ALL + 1));
}

/* Within what cluster_flaw() allows. */
static void make_whole(struct cluster *cluster)
{
    struct cluster_grant *newest = &cluster->history[cluster->history_count - 1];
    struct cluster_request *request = &cluster->request;

    cluster->epoch = newest->epoch + (cluster->phase == CLUSTER_REVOKED ? 1 : 0);
    newest->served = cluster->phase == CLUSTER_SERVING || newest->served;
    newest->served = cluster->phase == CLUSTER_GRANTED ? false : newest->served;
    cluster->last = *newest;
    cluster->served.served = true;
    for (uint32_t i = 0; i < cluster->history_count; i++) {
        cluster->served = cluster->history[i].served ? cluster->history[i] : cluster->served;
    }
    cluster->ttl_other_ms += cluster->ttl_other_ms == cluster->ttl_ms ? 1 : 0;
    request->id = request->kind == CLUSTER_REQUEST_NONE ? 0 : request->id | 1;
    request->granted_epoch %= cluster->epoch;
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        struct cluster_member *member = &cluster->members[i];

        if (member->id != 0) {
            member->id = member->id - member->id % CLUSTER_MEMBERS_MAX + i + 1;
            member->name[0] = (char)('a' + i);
        }
    }
}

static void some_recovery(struct cluster_recovery *recovery)
{
    recovery->epoch = some_u64();
    recovery->wall_ms = some_u64();
    some_text(recovery->name, sizeof recovery->name);
    some_text(recovery->reason, sizeof recovery->reason);
}

static void some_cluster(struct cluster *cluster)
{
    memset(cluster, 0, sizeof *cluster);
    cluster->system_identifier = some_u64();
    cluster->init_node = some_u64();
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        if (some_bool()) {
            some_member(&cluster->members[i]);
        }
    }
    cluster->phase = (enum cluster_phase)(CLUSTER_REVOKED + below(CLUSTER_SERVING));
    some_text(cluster->revoke_reason, sizeof cluster->revoke_reason);
    cluster->history_count = 1 + below(CLUSTER_HISTORY_MAX);
    for (uint32_t i = 0; i < cluster->history_count; i++) {
        some_grant(&cluster->history[i], 1001 - cluster->history_count + i);
    }
    some_grant(&cluster->served, 900);
    cluster->recovery_count = some_bool() ? 0 : below(CLUSTER_RECOVERIES_MAX + 1);
    for (uint32_t i = 0; i < cluster->recovery_count; i++) {
        some_recovery(&cluster->recoveries[i]);
    }
    cluster->over_epoch = some_u64();
    cluster->flushed_lsn = some_u64();
    cluster->shutdown_epoch = some_u64();
    cluster->era_has_kept = some_bool();
    cluster->has_removed_member = true;
    cluster->ttl_ms = 1 + (some_u64() >> 1);
    cluster->ttl_other_ms = some_u64();
    cluster->ttl_index = some_u64();
    cluster->sync_version = some_u64();
    cluster->sync_count = some_bool() ? 0 : below(CLUSTER_SYNC_MAX + 1);
    for (uint32_t i = 0; i < cluster->sync_count; i++) {
        some_sync(&cluster->sync[i]);
    }
    some_request(&cluster->request);
    cluster->outcome_next = below(CLUSTER_OUTCOMES_MAX);
    for (size_t i = 0; i < CLUSTER_OUTCOMES_MAX; i++) {
        some_outcome(&cluster->outcomes[i]);
    }
    cluster->config_version = some_u64();
    some_text(cluster->config, prng_chance(&prng, 10) ? 49152 : 100);
    cluster->config_size = (uint32_t)strlen(cluster->config);
    make_whole(cluster);
}

static void some_status(struct ha_status *status)
{
    status->start_id = some_u64();
    status->start_wall_ms = some_u64();
    status->number = some_u64();
    some_member(&status->member);
    status->log_epoch = some_u64();
    status->applied_index = some_u64();
    status->position_checked = some_bool();
    status->suspects_epoch = some_u64();
    status->wait_left_ms = some_u64();
    status->data = (enum pg_data)below(PG_DATA_BROKEN + 1);
    status->run = (enum pg_run)below(PG_RUN_DYING + 1);
    status->system_identifier = some_u64();
    status->writable = some_bool();
    status->writable_epoch = some_u64();
    status->in_recovery = some_bool();
    status->left_alone = some_bool();
    status->position = some_position();
    status->received_lsn = some_u64();
    status->replayed_lsn = some_u64();
    status->replayed_wall_ms = some_i64();
    status->receiver_running = some_bool();
    status->streaming = some_bool();
    status->replay_paused = some_bool();
    status->replay_hangs = some_bool();
    status->replay_held = some_bool();
    status->replay_rate = some_u64();
    status->replay_stood_ms = some_u64();
    status->was_primary = some_bool();
    status->may_fetch = some_bool();
    status->wants_clone = some_bool();
    status->lacks_space = some_bool();
    status->is_full_but_whole = some_bool();
    status->clone_size = (struct pg_clone_size){some_u64(), some_u64()};
    status->marker_epoch = some_u64();
    status->follows_epoch = some_u64();
    some_text(status->progress, sizeof status->progress);
    status->progressed_ago_ms = some_u64();
    status->pledged_epoch = some_u64();
    status->pledged_position = some_position();
    status->ready_epoch = some_u64();
    status->ready_at = some_position();
    status->refused_epoch = some_u64();
    status->stopped.epoch = some_u64();
    status->stopped.planned = some_bool();
    status->stopped.restart = some_bool();
    status->stopped.end = some_position();
    status->stopped.end_final = some_bool();
    status->stopped.redo_bytes = some_u64();
    status->stopped.stay = (enum ha_stay)below(HA_STAY_UNKNOWN + 1);
    status->guarded_epoch = some_u64();
    status->guarded_pause = some_u64();
    status->unfit_epoch = some_u64();
    status->lacked_tablespaces = some_u64();
    some_text(status->why_unfit, sizeof status->why_unfit);
    status->nofailover = some_bool();
    status->failover_priority = (int32_t)some_u32();
    status->noloadbalance = some_bool();
    status->clonefrom = some_bool();
    status->nosync = some_bool();
    status->sync_priority = (int32_t)some_u32();
    status->can_bootstrap = some_bool();
    status->has_first_config = some_bool();
    status->shut_out = some_bool();
    status->is_crashing = some_bool();
    status->restored = some_bool();
    status->watchdog_failed = some_bool();
    status->guard_rings = some_u32();
    status->suspension.possible = some_bool();
    status->suspension.state = (enum ha_suspension_state)below(HA_SUSPENSION_UNKNOWN);
    status->suspension.epoch = some_u64();
    status->suspension.since_wall_ms = some_u64();
    status->suspension.lasted_ms = some_u64();
    status->suspension.by_clock = some_bool();
    status->suspension.resumed_count = some_u64();
    status->suspension.killed_count = some_u64();
    status->server_version = some_u32();
    status->state = prng_chance(&prng, 50) ? HA_STATE_CRASHED : (enum ha_member_state)below(7);
    status->role = (enum ha_member_role)below(HA_ROLE_STANDBY_LEADER + 1);
    status->pending_restart = some_bool();
    status->reloading = some_bool();
    status->leaving = some_bool();
    status->lingers = some_bool();
    status->log_index = some_u64();
    status->heard_primary_ms = some_u64();
    status->era_age_ms = some_u64();
    status->era_unserved = some_bool();
    status->restart = (struct ha_restart){
        .at_wall_ms = some_u64(),
        .pending_only = some_bool(),
        .below_version = some_u32(),
        .timeout_ms = some_u64(),
    };
    some_text(status->restart.role, sizeof status->restart.role);
    status->stopping = some_bool();
    some_text(status->preparing, sizeof status->preparing);
    status->successor = some_u64();
    status->patient_request = some_u64();
    status->failed_epoch = some_u64();
    status->rest_ms = some_u64();
    some_text(status->why_failed, sizeof status->why_failed);
    some_text(status->no_grant_reason, sizeof status->no_grant_reason);
    some_text(status->pending_restart_reason, sizeof status->pending_restart_reason);
    some_text(status->permanent_slots, sizeof status->permanent_slots);
    status->permanent_slot_count = (uint32_t)some_u64();
    status->unmade_slots.names_crc = (uint32_t)some_u64();
    for (size_t i = 0; i < ARRAY_SIZE(status->unmade_slots.bits); i++) {
        status->unmade_slots.bits[i] = some_u64();
    }
    status->unarchived = some_position();
    some_text(status->findings.records, sizeof status->findings.records);
    some_text(status->tags, sizeof status->tags);
    some_text(status->version, sizeof status->version);
}

static void some_message(struct ha_message *message)
{
    memset(message, 0, sizeof *message);
    message->kind = (enum ha_message_kind)(1 + below(HA_MESSAGE_KINDS - 1));
    message->round.epoch = some_u64();
    message->round.grant_term = some_u64();
    message->round.grant_index = some_u64();
    message->round.start_id = some_u64();
    message->round.number = some_u64();
    message->completed_number = some_u64();
    message->ttl_ms = some_u64();
    message->served = true;
    some_status(&message->status);
    message->forward_id = some_u64();
    some_command(&message->command);
    some_outcome(&message->refusal);
}

/*
 * The trap for a field that was added to a struct and to no table: of a struct without a zero
 * byte only the padding comes back as zero. Its sum stands in the tests; where another one is
 * found, either it has changed or a field is lost.
 */
#define COMMAND_PADDING 34
#define CLUSTER_PADDING 956
#define MESSAGE_PADDING 202

static size_t count_lost(const void *in, const void *out, size_t size)
{
    size_t count = 0;

    for (size_t i = 0; i < size; i++) {
        count += ((const char *)in)[i] != ((const char *)out)[i];
    }
    return count;
}

#define END_TEXT(array) ((array)[sizeof(array) - 1] = '\0')

static void end_member(struct cluster_member *member)
{
    END_TEXT(member->name);
    END_TEXT(member->site);
    END_TEXT(member->pg_host);
    END_TEXT(member->api_url);
}

static void end_grant(struct cluster_grant *grant)
{
    END_TEXT(grant->name);
    END_TEXT(grant->reason);
    END_TEXT(grant->proof);
    grant->cover = CLUSTER_COVER_ALL;
}

static void full_command(struct command *command)
{
    memset(command, 1, sizeof *command);
    command->kind = COMMAND_GRANT;
    END_TEXT(command->reason);
    END_TEXT(command->request.site);
    END_TEXT(command->proof);
    command->cover = CLUSTER_COVER_ALL;
    end_member(&command->member);
    command->sync.count = CLUSTER_MEMBERS_MAX;
    command->request.kind = CLUSTER_REQUEST_FAILOVER;
    END_TEXT(command->outcome.text);
    command->config = config_out; /* As the decoder will set it. */
    text_copy_cut(config_out, sizeof config_out, "{}");
    command->config_size = 2;
}

TEST(test_every_field_of_a_command_travels)
{
    struct command in;
    struct command out;
    struct err err;
    size_t size;

    full_command(&in);
    size = command_encode(&in, bytes, sizeof bytes);
    test_ok(command_decode(bytes, size, &out, config_out, &err), &err);
    assert_int_equal(count_lost(&in, &out, sizeof in), COMMAND_PADDING);
}

TEST(test_every_field_of_the_state_travels)
{
    struct err err;
    size_t size;

    memset(&cluster_in, 1, sizeof cluster_in);
    cluster_in.phase = CLUSTER_SERVING;
    cluster_in.history_count = CLUSTER_HISTORY_MAX;
    cluster_in.outcome_next = 1;
    cluster_in.request.kind = CLUSTER_REQUEST_FAILOVER;
    cluster_in.config_size = CLUSTER_CONFIG_SIZE - 1;
    END_TEXT(cluster_in.revoke_reason);
    END_TEXT(cluster_in.config);
    END_TEXT(cluster_in.request.site);
    end_grant(&cluster_in.served);
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        end_member(&cluster_in.members[i]);
    }
    cluster_in.recovery_count = CLUSTER_RECOVERIES_MAX;
    for (size_t i = 0; i < CLUSTER_RECOVERIES_MAX; i++) {
        END_TEXT(cluster_in.recoveries[i].name);
        END_TEXT(cluster_in.recoveries[i].reason);
    }
    cluster_in.sync_count = CLUSTER_SYNC_MAX;
    for (size_t i = 0; i < CLUSTER_SYNC_MAX; i++) {
        cluster_in.sync[i].count = CLUSTER_MEMBERS_MAX;
    }
    for (size_t i = 0; i < CLUSTER_HISTORY_MAX; i++) {
        end_grant(&cluster_in.history[i]);
        cluster_in.history[i].epoch += i;
    }
    for (size_t i = 0; i < CLUSTER_OUTCOMES_MAX; i++) {
        END_TEXT(cluster_in.outcomes[i].text);
    }
    memset(cluster_in.unknown, 0, sizeof cluster_in.unknown);
    memcpy(cluster_in.unknown, "\xa5newer\x01", 7);
    cluster_in.unknown_size = 7;
    cluster_in.unknown_count = 1;
    make_whole(&cluster_in);
    size = cluster_encode(&cluster_in, bytes, sizeof bytes);
    assert_true(size > 0);
    test_ok(cluster_decode(bytes, size, &cluster_out, &err), &err);
    assert_int_equal(count_lost(&cluster_in, &cluster_out, sizeof cluster_in), CLUSTER_PADDING);
}

TEST(test_every_field_of_a_message_travels)
{
    static struct ha_message in;
    static struct ha_message out;
    struct err err;
    size_t size;

    memset(&in, 1, sizeof in);
    in.kind = HA_MESSAGE_FORWARD;
    in.from = 0; /* In the frame. */
    in.to = 0;
    full_command(&in.command);
    end_member(&in.status.member);
    in.status.data = PG_DATA_VALID;
    in.status.run = PG_RUN_UP;
    in.status.state = HA_STATE_RUNNING;
    in.status.role = HA_ROLE_PRIMARY;
    in.status.suspension.state = HA_SUSPENSION_FROZEN;
    END_TEXT(in.status.progress);
    END_TEXT(in.status.preparing);
    END_TEXT(in.status.why_unfit);
    END_TEXT(in.status.why_failed);
    END_TEXT(in.status.no_grant_reason);
    END_TEXT(in.status.pending_restart_reason);
    END_TEXT(in.status.permanent_slots);
    END_TEXT(in.status.replicatefrom);
    END_TEXT(in.status.findings.records);
    /* Only their sum travels. */
    memset(in.status.findings.left_out, 0, sizeof in.status.findings.left_out);
    END_TEXT(in.status.clients.libc);
    END_TEXT(in.status.clients.long_work.text);
    END_TEXT(in.status.clients.altered);
    END_TEXT(in.status.clients.own_parameters);
    END_TEXT(in.status.clients.tls_names);
    END_TEXT(in.status.clients.vip);
    END_TEXT(in.status.clients.vip_here);
    END_TEXT(in.status.lone_slot);
    END_TEXT(in.status.risked_slots.first);
    END_TEXT(in.status.archive_gap);
    END_TEXT(in.status.tags);
    END_TEXT(in.status.version);
    END_TEXT(in.status.restart.role);
    END_TEXT(in.refusal.text);
    size = ha_message_encode(&in, bytes, sizeof bytes);
    assert_true(size > 0);
    test_ok(ha_message_decode(bytes, size, &out, config_out, &err), &err);
    assert_int_equal(count_lost(&in, &out, sizeof in), MESSAGE_PADDING);
}

/* Random round trips. */

TEST(test_commands_come_back_as_they_were)
{
    static struct command in;
    static struct command out;
    struct err err;

    for (uint32_t i = 0; i < ROUNDS; i++) {
        size_t size;

        some_command(&in);
        size = command_encode(&in, bytes, sizeof bytes);
        assert_true(size > 0);
        test_ok(command_decode(bytes, size, &out, config_out, &err), &err);
        assert_ptr_equal(out.config, config_out);
        assert_string_equal(out.config, config_in);
        out.config = in.config;
        assert_memory_equal(&out, &in, sizeof in);
        assert_int_equal(command_encode(&out, again, sizeof again), size);
        assert_memory_equal(again, bytes, size);
    }
}

TEST(test_states_come_back_as_they_were)
{
    struct err err;

    for (uint32_t i = 0; i < ROUNDS; i++) {
        size_t size;

        some_cluster(&cluster_in);
        size = cluster_encode(&cluster_in, bytes, sizeof bytes);
        assert_true(size > 0);
        test_ok(cluster_decode(bytes, size, &cluster_out, &err), &err);
        assert_memory_equal(&cluster_out, &cluster_in, sizeof cluster_in);
        assert_int_equal(cluster_encode(&cluster_out, again, sizeof again), size);
        assert_memory_equal(again, bytes, size);
    }
}

TEST(test_a_new_state_comes_back_too)
{
    struct err err;
    size_t size;

    cluster_init(&cluster_in, 2000);
    size = cluster_encode(&cluster_in, bytes, sizeof bytes);
    assert_true(size > 0 && size < 200); /* What is zero costs nothing. */
    test_ok(cluster_decode(bytes, size, &cluster_out, &err), &err);
    assert_memory_equal(&cluster_out, &cluster_in, sizeof cluster_in);
}

TEST(test_messages_come_back_as_they_were)
{
    static struct ha_message in;
    static struct ha_message out;
    struct err err;

    for (uint32_t i = 0; i < ROUNDS; i++) {
        size_t size;

        some_message(&in);
        size = ha_message_encode(&in, bytes, sizeof bytes);
        assert_true(size > 0);
        test_ok(ha_message_decode(bytes, size, &out, config_out, &err), &err);
        assert_string_equal(out.command.config, config_in);
        out.command.config = in.command.config;
        assert_memory_equal(&out, &in, sizeof in);
        assert_int_equal(ha_message_encode(&out, again, sizeof again), size);
        assert_memory_equal(again, bytes, size);
    }
}

TEST(test_a_lease_round_is_short)
{
    static const struct ha_message round = {
        .kind = HA_MESSAGE_RENEW,
        .round = {5, 6, 7, UINT64_MAX, 100000},
        .completed_number = 99999,
        .ttl_ms = 2000,
    };

    assert_in_range(ha_message_encode(&round, bytes, sizeof bytes), 1, 100);
}

/* Sizes and bad input. */

/* Each way to decode, with its own target; all buffers are exact, so that ASan sees more. */
static enum status decode_command(const uint8_t *data, size_t size, struct err *err)
{
    static struct command command;

    return command_decode(data, size, &command, config_out, err);
}

static enum status decode_cluster(const uint8_t *data, size_t size, struct err *err)
{
    return cluster_decode(data, size, &cluster_out, err);
}

static enum status decode_message(const uint8_t *data, size_t size, struct err *err)
{
    static struct ha_message message;

    return ha_message_decode(data, size, &message, config_out, err);
}

static enum status (*const decoders[])(const uint8_t *, size_t, struct err *) = {
    decode_command, decode_cluster, decode_message};

static struct command command_in;
static struct ha_message message_in;

static size_t encode(size_t which, uint8_t *target, size_t size)
{
    switch (which) {
    case 0:
        return command_encode(&command_in, target, size);
    case 1:
        return cluster_encode(&cluster_in, target, size);
    default:
        return ha_message_encode(&message_in, target, size);
    }
}

/* One of each, not too large to be cut at each byte. */
static void set_up_samples(void)
{
    prng_init(&prng, 5);
    some_message(&message_in);
    some_command(&command_in);
    message_in.command = command_in; /* They share the text of the configuration. */
    some_cluster(&cluster_in);
    cluster_in.history_count = 2;
    cluster_in.history[1] = cluster_in.last;
}

TEST_WITH(test_what_does_not_fit_is_not_encoded, set_up_samples, NULL)
{
    for (size_t which = 0; which < ARRAY_SIZE(decoders); which++) {
        const size_t size = encode(which, bytes, sizeof bytes);

        assert_true(size > 0);
        for (size_t room = 0; room < size; room++) {
            uint8_t *exact = malloc(room + 1);

            assert_int_equal(encode(which, exact, room), 0);
            free(exact);
        }
        assert_int_equal(encode(which, again, size), size);
    }
}

TEST_WITH(test_input_cut_off_anywhere_is_refused, set_up_samples, NULL)
{
    struct err err;

    for (size_t which = 0; which < ARRAY_SIZE(decoders); which++) {
        const size_t size = encode(which, bytes, sizeof bytes);

        test_ok(decoders[which](bytes, size, &err), &err);
        for (size_t cut = 0; cut < size; cut++) {
            uint8_t *exact = malloc(cut + 1);

            memcpy(exact, bytes, cut);
            assert_int_equal(decoders[which](exact, cut, &err), STATUS_INVALID);
            assert_true(strlen(err.text) > 0);
            free(exact);
        }
        assert_int_equal(decoders[which](bytes, size + 1, &err), STATUS_INVALID);
    }
}

/* Whatever comes in, what is accepted can be encoded again: nothing in it is out of bounds. */
TEST_WITH(test_damaged_input_is_refused_or_within_bounds, set_up_samples, NULL)
{
    struct err err;
    struct prng damage;

    prng_init(&damage, 99);
    for (size_t which = 0; which < ARRAY_SIZE(decoders); which++) {
        const size_t size = encode(which, bytes, sizeof bytes);

        for (uint32_t i = 0; i < 3000; i++) {
            uint8_t *copy = malloc(size);

            memcpy(copy, bytes, size);
            for (uint64_t n = prng_between(&damage, 1, 4); n > 0; n--) {
                copy[prng_between(&damage, 0, size - 1)] = (uint8_t)prng_next(&damage);
            }
            if (decoders[which](copy, size, &err) != STATUS_OK) {
                assert_int_equal(err.status, STATUS_INVALID);
            } else if (which == 1) {
                assert_true(cluster_encode(&cluster_out, again, sizeof again) > 0);
            }
            free(copy);
        }
    }
}

TEST(test_garbage_is_refused)
{
    uint8_t garbage[64];
    struct err err;

    prng_init(&prng, 3);
    for (uint32_t i = 0; i < 20000; i++) {
        const size_t size = prng_between(&prng, 0, sizeof garbage);

        for (size_t j = 0; j < size; j++) {
            garbage[j] = (uint8_t)prng_next(&prng);
        }
        for (size_t which = 0; which < ARRAY_SIZE(decoders); which++) {
            assert_int_equal(decoders[which](garbage, size, &err), STATUS_INVALID);
        }
    }
}

/* A value of its own for one key; the rest as small as can be. */
static void check_refused(size_t which, const char *literal, size_t size, const char *names)
{
    struct err err;

    assert_int_equal(decoders[which]((const uint8_t *)literal, size, &err), STATUS_INVALID);
    if (strstr(err.text, names) == NULL) {
        fail_msg("\"%s\" does not name %s", err.text, names);
    }
}

#define REFUSED(which, literal, names) check_refused(which, literal, sizeof(literal) - 1, names)

TEST(test_a_refusal_names_the_field)
{
    REFUSED(0, "\x80", "\"kind\"");
    REFUSED(0, "\x90", "command is not a map");
    REFUSED(0, "\x81\xa4kind\xa1x", "\"kind\"");
    REFUSED(0, "\x81\xa4kind\xff", "\"kind\"");
    REFUSED(
        0,
        "\x82\xa4kind\x01\xa5"
        "epoch\xff",
        "\"epoch\"");
    REFUSED(
        0,
        "\x82\xa4kind\x01\xa5"
        "epoch\xc0",
        "\"epoch\"");
    REFUSED(
        0,
        "\x82\xa4kind\x01\xa6"
        "fenced\x01",
        "\"fenced\"");
    REFUSED(
        0,
        "\x82\xa4kind\x01\xa6reason\xa2"
        "a\0",
        "\"reason\"");
    REFUSED(0, "\x82\xa4kind\x01\xa6reason\x05", "\"reason\"");
    REFUSED(0, "\x82\xa4kind\x01\xabmember.port\xce\x00\x01\x00\x00", "\"member.port\"");
    REFUSED(0, "\x82\xa4kind\x01\xa8timeline\xcf\x00\x00\x00\x01\x00\x00\x00\x00", "\"timeline\"");
    REFUSED(
        0,
        "\x82\xa4kind\x01\xa6"
        "config\x90",
        "\"config\"");
    REFUSED(1, "\x80", "\"ttl\"");
    REFUSED(1, "\x82\xa3ttl\x01\xa5phase\x04", "\"phase\"");
    REFUSED(1, "\x82\xa3ttl\x01\xacoutcome.next\x10", "\"outcome.next\"");
    REFUSED(1, "\x82\xa3ttl\x01\xa7members\x80", "\"members\"");
    REFUSED(1, "\x82\xa3ttl\x01\xa7members\x91\x01", "member is not a map");
    REFUSED(1, "\x82\xa3ttl\x01\xa7members\x91\x81\xa2id\xa0", "\"id\" of the member");
    REFUSED(
        1,
        "\x82\xa3ttl\x01\xa7history\x91\x81\xa5"
        "epoch\x01",
        "\"last\"");
    REFUSED(
        1,
        "\x82\xa3ttl\x01\xa4last\x81\xa5"
        "epoch\x01",
        "\"last\"");
    REFUSED(
        1,
        "\x83\xa3ttl\x01\xa5phase\x02\xa5"
        "epoch\x01",
        "\"last\"");
    REFUSED(2, "\x80", "\"kind\"");
    REFUSED(2, "\x81\xa4kind\x04", "\"command\"");
    REFUSED(2, "\x82\xa4kind\x03\xa6status\x01", "status is not a map");
    REFUSED(2, "\x82\xa4kind\x03\xa6status\x81\xa5state\xc0", "\"state\" of the status");
    REFUSED(
        2, "\x82\xa4kind\x03\xa6status\x81\xa8priority\xcf\x00\x00\x00\x00\x80\x00\x00\x00",
        "\"priority\"");
    REFUSED(
        2,
        "\x82\xa4kind\x04\xa7"
        "command\x80",
        "\"kind\" of the command");
}

/* A newer version has written it. What else the command says, its epoch above all, must be known.
 */
TEST(test_a_text_that_is_too_long_is_left_out)
{
    char text[CLUSTER_REASON_SIZE + 16];
    struct command command;
    struct err err;

    for (uint8_t length = CLUSTER_REASON_SIZE - 2; length <= CLUSTER_REASON_SIZE; length++) {
        memcpy(text, "\x82\xa4kind\x01\xa6reason\xd9", 15);
        text[15] = (char)length;
        memset(&text[16], 'x', length);
        test_ok(
            command_decode((const uint8_t *)text, 16u + length, &command, config_out, &err), &err);
        assert_int_equal(strlen(command.reason), length < CLUSTER_REASON_SIZE ? length : 0);
    }
}

TEST(test_a_long_sentence_is_sent_once_and_read_in_both_forms)
{
    static const char twice[] = "\202\244kind\003\246status\202\250progress\241a"
                                "\256progress.whole\243abc";
    static struct ha_message in = {.kind = HA_MESSAGE_STATUS};
    static struct ha_message out;
    struct err err;
    size_t size;

    memset(in.status.progress, 'x', sizeof in.status.progress - 1);
    size = ha_message_encode(&in, bytes, sizeof bytes);
    assert_null(memmem(bytes, size, ".whole", strlen(".whole")));
    test_ok(ha_message_decode(bytes, size, &out, config_out, &err), &err);
    assert_string_equal(out.status.progress, in.status.progress);
    test_ok(
        ha_message_decode((const uint8_t *)twice, sizeof twice - 1, &out, config_out, &err), &err);
    assert_string_equal(out.status.progress, "abc");
}

TEST(test_lists_longer_than_ours_are_refused)
{
    char text[256] = "\x82\xa3ttl\x01\xa7history\xdc\x00\x41";

    memset(&text[17], '\x80', CLUSTER_HISTORY_MAX + 1);
    check_refused(1, text, 17 + CLUSTER_HISTORY_MAX + 1, "\"history\"");
}

TEST(test_a_count_that_promises_too_much_is_refused_at_once)
{
    for (size_t which = 0; which < ARRAY_SIZE(decoders); which++) {
        REFUSED(which, "\xdf\xff\xff\xff\xff", "truncated");
        REFUSED(which, "\x81\xa7history\xdd\xff\xff\xff\xff", "truncated");
        REFUSED(which, "\x81\xa1x\x91\x91\x91\x91\x91\x91\x91\x91\x90", "too many parts");
    }
}

TEST(test_keys_of_a_newer_version_are_skipped)
{
    static const char text[] = "\x84\xa4kind\x05\x07\x08\xa5newer\x92\x01\x02\xa4node\x09";
    struct command command;
    struct err err;

    test_ok(
        command_decode((const uint8_t *)text, sizeof text - 1, &command, config_out, &err), &err);
    assert_int_equal(command.kind, 5);
    assert_int_equal(command.node, 9);
    assert_string_equal(command.config, "");
    assert_int_equal(command.config_size, 0);
}

/* --- Other versions. --- */

/* As revision 8dcf003 has written them. */
static const char old_grant[] =
    "\213\244kind\005\245epoch\007\244node\002\243dir\013\246parent\005\250timeline\003\243lsn\315"
    "\003\350"
    "\246fenced\303\246systemc\244wall\317\000\000\001\213\317\345h\000\246reason\255best position";
static const char old_state[] =
    "\212\246systemc\245epoch\001\245phase\003\243ttl\315\007\320\247version\001\244last\215\245epo"
    "ch\001"
    "\244node\002\243dir\013\244term\001\245index\005\256start.timeline\001\251start."
    "lsn\315\001\364"
    "\246fenced\303\246served\303\257served.timeline\002\252served.lsn\315\002X\244name\242n2"
    "\246reason\255best "
    "position\247members\334\000\020\206\242id\002\243dir\013\244port\315\0258\244name\242n2"
    "\244host\242h2\243api\266http://h2:8008/"
    "patroni\200\200\200\200\200\200\200\200\200\200\200\200\200\200\200"
    "\250outcomes\334\000\020\200\200\200\200\200\200\200\200\200\200\200\200\200\200\200\200"
    "\247history\221\215\245epoch\001\244node\002\243dir\013\244term\001\245index\005\256start."
    "timeline\001"
    "\251start.lsn\315\001\364\246fenced\303\246served\303\257served.timeline\002\252served."
    "lsn\315\002X"
    "\244name\242n2\246reason\255best position\246config\242{}";
static const char old_status[] = "\202\244kind\003\246status\336\000\025\245start\001\246number\002"
                                 "\251member.id\002\252member.dir\013"
                                 "\253member.port\315\0258\253member.name\242n2\253member."
                                 "host\242h2\252member.api\266http://h2:8008/patroni"
                                 "\251log."
                                 "epoch\001\247applied\006\247checked\303\244data\002\243run\003"
                                 "\250writable\303\256writable.epoch\001"
                                 "\250timeline\002\243lsn\315\002\274\246marker\001\245state\005"
                                 "\244role\003\247version\2450.1.0";

#define DECODE(decoder, text, out, err) \
    decoder((const uint8_t *)(text), sizeof(text) - 1, out, config_out, err)

TEST(test_what_the_first_version_has_written_is_read)
{
    static struct ha_message message;
    struct command command;
    struct err err;

    test_ok(DECODE(command_decode, old_grant, &command, &err), &err);
    assert_int_equal(command.kind, COMMAND_GRANT);
    assert_int_equal(command.epoch, 7);
    assert_int_equal(command.position.lsn, 1000);
    assert_true(command.fenced);
    assert_string_equal(command.reason, "best position");

    test_ok(
        cluster_decode((const uint8_t *)old_state, sizeof old_state - 1, &cluster_out, &err), &err);
    assert_int_equal(cluster_out.phase, CLUSTER_SERVING);
    assert_int_equal(cluster_out.last.served_at.lsn, 600);
    assert_string_equal(cluster_find(&cluster_out, 2)->api_url, "http://h2:8008/patroni");
    assert_string_equal(cluster_out.config, "{}");
    assert_int_equal(cluster_last_served(&cluster_out)->epoch, 1); /* From the history. */
    assert_int_equal(cluster_out.flushed_lsn, 600);

    test_ok(DECODE(ha_message_decode, old_status, &message, &err), &err);
    assert_int_equal(message.kind, HA_MESSAGE_STATUS);
    assert_int_equal(message.status.state, HA_STATE_RUNNING);
    assert_int_equal(message.status.position.lsn, 700);
    assert_string_equal(message.status.version, "0.1.0");
}

/* Every enumerator that a message has, the first number that means nothing, and what is read. */
static const struct enumerator {
    size_t offset;
    uint32_t newer;
    uint32_t unknown;
} enumerators[] = {
    {offsetof(struct ha_message, kind),                 HA_MESSAGE_KINDS,             HA_MESSAGE_NONE },
    {offsetof(struct ha_message, status.data),          PG_DATA_BROKEN + 1,           PG_DATA_UNKNOWN },
    {offsetof(struct ha_message, status.run),           PG_RUN_DYING + 1,             PG_RUN_UNKNOWN  },
    {offsetof(struct ha_message, status.state),         HA_STATE_SUSPENDED + 1,       HA_STATE_UNKNOWN},
    {offsetof(struct ha_message, status.role),          HA_ROLE_STANDBY_LEADER + 1,   HA_ROLE_UNKNOWN },
    {offsetof(struct ha_message, command.kind),         COMMAND_KINDS,                COMMAND_NONE    },
    {offsetof(struct ha_message, command.request.kind), CLUSTER_REQUEST_FAILOVER + 1,
     CLUSTER_REQUEST_NONE                                                                             },
};

static void set_enumerator(struct ha_message *message, const struct enumerator *which, uint32_t to)
{
    memcpy((char *)message + which->offset, &to, sizeof to);
}

static void check_unknown(const struct enumerator *which, uint32_t newer)
{
    static struct ha_message in;
    static struct ha_message out;
    struct err err;
    size_t size;

    some_message(&in);
    in.kind = HA_MESSAGE_FORWARD;
    set_enumerator(&in, which, newer);
    size = ha_message_encode(&in, bytes, sizeof bytes);
    test_ok(ha_message_decode(bytes, size, &out, config_out, &err), &err);
    set_enumerator(&in, which, which->unknown);
    out.command.config = in.command.config;
    assert_memory_equal(&out, &in, sizeof in);
}

TEST(test_an_enumerator_of_a_newer_version_reads_as_unknown)
{
    for (size_t i = 0; i < ARRAY_SIZE(enumerators); i++) {
        const uint32_t first = enumerators[i].newer;

        check_unknown(&enumerators[i], first);
        check_unknown(&enumerators[i], 31);
        check_unknown(&enumerators[i], 32);
        check_unknown(&enumerators[i], 32 + first);
        check_unknown(&enumerators[i], UINT32_MAX);
    }
}

/* Keys with their values, as a newer version may have them. */
static const struct extra {
    const char *bytes;
    size_t size;
} extras[] = {
#define EXTRA(text)              \
    {                            \
        (text), sizeof(text) - 1 \
    }
    EXTRA("\xa5newer\x01"),
    EXTRA("\xa4list\x93\x01\xa1x\xc0"),
    EXTRA("\xa3map\x82\xa1x\xc3\xa1y\x81\x07\x90"),
    EXTRA("\x07\xca\x3f\x80\x00\x00"),
    EXTRA("\xa5"
          "bytes\xc4\x02\x00\xff"),
    EXTRA("\xa4time\xd6\xff\x00\x00\x00\x01"),
    EXTRA("\xa6"
          "longer\xd9\x08"
          "12345678"),
#undef EXTRA
};

/* The map that begins at `at` is the last thing in `data`. Returns the new size. */
static size_t add_extras(uint8_t *data, size_t size, size_t at)
{
    const bool is_small = (data[at] & 0xf0) == 0x80;
    uint32_t count = is_small ? data[at] & 0x0f : (uint32_t)data[at + 1] << 8 | data[at + 2];

    assert_true(is_small || data[at] == 0xde);
    if (is_small) {
        memmove(&data[at + 3], &data[at + 1], size - at - 1);
        size += 2;
    }
    for (uint32_t n = below(4); n > 0; n--) {
        const struct extra *extra = &extras[below(ARRAY_SIZE(extras))];

        memcpy(&data[size], extra->bytes, extra->size);
        size += extra->size;
        count++;
    }
    data[at] = 0xde;
    data[at + 1] = (uint8_t)(count >> 8);
    data[at + 2] = (uint8_t)count;
    return size;
}

static size_t find_bytes(const char *wanted, size_t size)
{
    size_t at = 0;

    while (memcmp(&bytes[at], wanted, strlen(wanted)) != 0) {
        at++;
        assert_true(at + strlen(wanted) < size);
    }
    return at;
}

TEST(test_no_status_of_a_newer_version_is_dropped)
{
    static struct ha_message in;
    static struct ha_message out;
    struct err err;

    for (uint32_t i = 0; i < 20 * ROUNDS; i++) {
        size_t size;

        memset(&in, 0, sizeof in);
        in.kind = HA_MESSAGE_STATUS;
        some_status(&in.status);
        in.status.number = i + 1;
        for (uint32_t n = below(4); n > 0; n--) {
            /* Not the first, which is the kind of the message. */
            const struct enumerator *which = &enumerators[1 + below(5)];

            set_enumerator(&in, which, which->newer + below(UINT32_MAX - which->newer));
        }
        size = ha_message_encode(&in, bytes, sizeof bytes);
        size = add_extras(bytes, size, find_bytes("\xa6status", size) + strlen("\xa6status"));
        size = add_extras(bytes, size, 0);
        test_ok(ha_message_decode(bytes, size, &out, config_out, &err), &err);
        assert_int_equal(out.kind, HA_MESSAGE_STATUS);
        assert_int_equal(out.status.number, i + 1);
        assert_int_equal(out.status.log_epoch, in.status.log_epoch);
        assert_string_equal(out.status.version, in.status.version);
    }
}

TEST(test_a_snapshot_keeps_what_a_newer_version_has_put_there)
{
    const struct command revoke = {.kind = COMMAND_REVOKE, .epoch = 1001, .reason = "lost"};
    struct err err;

    for (uint32_t i = 0; i < ROUNDS; i++) {
        size_t size;
        uint32_t unknown;

        some_cluster(&cluster_in);
        cluster_in.phase = CLUSTER_SERVING;
        make_whole(&cluster_in);
        size = add_extras(bytes, cluster_encode(&cluster_in, bytes, sizeof bytes), 0);
        test_ok(cluster_decode(bytes, size, &cluster_out, &err), &err);
        unknown = cluster_out.unknown_count;
        assert_int_equal(unknown > 0, cluster_out.unknown_size > 0);

        assert_true(cluster_apply(&cluster_out, &revoke, 1, 1)); /* This version goes on with it. */
        size = cluster_encode(&cluster_out, again, sizeof again);
        test_ok(cluster_decode(again, size, &cluster_in, &err), &err);
        assert_int_equal(cluster_encode(&cluster_in, bytes, sizeof bytes), size);
        assert_memory_equal(bytes, again, size);
        assert_int_equal(cluster_in.unknown_count, unknown);
        if (unknown > 0) {
            /* Last in both, byte for byte. */
            assert_memory_equal(
                &again[size - cluster_out.unknown_size], cluster_out.unknown,
                cluster_out.unknown_size);
        }
    }
}

TEST(test_a_snapshot_with_too_much_that_is_unknown_is_refused)
{
    const char head[] = "\x82\xa3ttl\x01\xa5newer\xc5\x40\x00";

    memcpy(bytes, head, sizeof head - 1);
    memset(&bytes[sizeof head - 1], 0, 0x4000);
    check_refused(1, (const char *)bytes, sizeof head - 1 + 0x4000, "does not know");
}

TEST(test_numbers_of_either_sign_fit_to_their_edges)
{
    static const int32_t priorities[] = {0, 1, -1, INT32_MIN, INT32_MAX};
    static struct ha_message in;
    static struct ha_message out;
    struct err err;

    for (size_t i = 0; i < ARRAY_SIZE(priorities); i++) {
        in.kind = HA_MESSAGE_STATUS;
        in.status.failover_priority = priorities[i];
        in.status.replayed_wall_ms = priorities[i] < 0 ? INT64_MIN : INT64_MAX;
        test_ok(
            ha_message_decode(
                bytes, ha_message_encode(&in, bytes, sizeof bytes), &out, config_out, &err),
            &err);
        assert_int_equal(out.status.failover_priority, priorities[i]);
        assert_true(out.status.replayed_wall_ms == in.status.replayed_wall_ms);
    }
}

static void set_up(void)
{
    prng_init(&prng, 1);
}

AROUND_EACH_TEST(set_up, NULL);
