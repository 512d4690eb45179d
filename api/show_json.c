#include "api/show_json.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/events_json.h"
#include "api/findings_json.h"
#include "api/values_json.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/name.h"
#include "base/revision.h"
#include "base/text.h"
#include "base/time.h"
#include "base/when.h"
#include "conf/secrets.h"
#include "conf/size_sys.h"
#include "findings/alter_system.h"
#include "findings/render.h"

/* Putting values. What cannot be had for want of memory ends the process. */

static void put_number(json_t *object, const char *key, uint64_t number)
{
    put(object, key, integer(number));
}

static void put_text(json_t *object, const char *key, const char *text)
{
    put(object, key, clean_string(text));
}

static void put_flag(json_t *object, const char *key, bool flag)
{
    put(object, key, json_boolean(flag));
}

/* Only where it is true: that is how users know it. */
static void put_if(json_t *object, const char *key, bool flag)
{
    if (flag) {
        put(object, key, json_true());
    }
}

static void put_stamp(json_t *object, const char *key, uint64_t wall_ms, char separator)
{
    char text[WHEN_SIZE];

    when_print(wall_ms, separator, text);
    put_text(object, key, text);
}

static void put_u64_text(json_t *object, const char *key, uint64_t number)
{
    char text[24];

    (void)snprintf(text, sizeof text, "%" PRIu64, number);
    put_text(object, key, text);
}

/* Random 64 bits, which not every program can hold as a number. */
static void put_id(json_t *object, const char *key, uint64_t id)
{
    char text[24];

    (void)snprintf(text, sizeof text, "%016" PRIx64, id);
    put_text(object, key, text);
}

static void put_lsn(json_t *object, const char *key, uint64_t lsn)
{
    char text[PG_LSN_TEXT_SIZE];

    (void)snprintf(text, sizeof text, "%" PRIX32 "/%" PRIX32, (uint32_t)(lsn >> 32), (uint32_t)lsn);
    put_text(object, key, text);
}

/* JSON text made elsewhere; left out if it is none or has nothing in it. */
static void put_object_text(json_t *object, const char *key, const char *text)
{
    json_t *value = text[0] == '\0' ? NULL : json_loads(text, 0, NULL);

    if (value != NULL && json_is_object(value) && json_object_size(value) > 0) {
        put(object, key, value);
    } else {
        json_decref(value);
    }
}

static void put_restart_reasons(json_t *object, const char *text)
{
    static const char *const fields[] = {"old_value", "new_value"};
    static const char key[] = "pending_restart_reason";
    json_t *reasons;

    put_object_text(object, key, text);
    reasons = json_object_get(object, key);
    for (void *at = json_object_iter(reasons); at != NULL;
         at = json_object_iter_next(reasons, at)) {
        const char *name = json_object_iter_key(at);

        for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
            json_t *value = json_object_get(json_object_iter_value(at), fields[i]);

            if (json_is_string(value) && secrets_in_parameter(name, json_string_value(value))) {
                const int failed = json_string_set(value, MASK_STARS);

                ASSERT(failed == 0);
            }
        }
    }
}

static json_t *new_object(void)
{
    json_t *object = json_object();

    ASSERT(object != NULL);
    return object;
}

static json_t *new_array(void)
{
    json_t *array = json_array();

    ASSERT(array != NULL);
    return array;
}

/* ", " and ": " between things, as users' scripts search for them. */
static char *finish(json_t *root)
{
    char *text = json_dumps(root, 0);

    ASSERT(text != NULL);
    json_decref(root);
    return text;
}

/* GET /patroni */

static json_t *make_xlog(const struct show *show)
{
    const struct pg_facts *facts = show->view->facts;
    json_t *xlog = new_object();

    if (!facts->in_recovery) {
        put_number(xlog, "location", facts->position.lsn);
        return xlog;
    }
    put_number(
        xlog, "received_location",
        facts->received_lsn != 0 ? facts->received_lsn : facts->replayed_lsn);
    put_number(xlog, "replayed_location", facts->replayed_lsn);
    if (facts->replayed_wall_ms > 0) {
        put_stamp(xlog, "replayed_timestamp", (uint64_t)facts->replayed_wall_ms, ' ');
    } else {
        put(xlog, "replayed_timestamp", json_null());
    }
    put_flag(xlog, "paused", facts->replay_paused);
    return xlog;
}

static void put_replication(json_t *root, const struct pg_facts *facts)
{
    json_t *replication;

    if (facts->replica_count == 0) {
        return;
    }
    replication = new_array();
    for (uint32_t i = 0; i < facts->replica_count; i++) {
        const struct pg_replica *replica = &facts->replicas[i];
        json_t *item = new_object();

        put_text(item, "usename", replica->user_name);
        put_text(item, "application_name", replica->application_name);
        /* Through a socket there is none. */
        put(item, "client_addr",
            replica->client_address[0] == '\0' ? json_null()
                                               : clean_string(replica->client_address));
        put_text(item, "state", replica->state);
        put_text(item, "sync_state", replica->sync_state);
        put(item, "sync_priority", json_integer(replica->sync_priority));
        append(replication, item);
    }
    put(root, "replication", replication);
}

static void put_live(json_t *root, const struct show *show)
{
    const struct pg_facts *facts = show->view->facts;

    if (!show_is_live(show)) {
        return;
    }
    put_stamp(root, "postmaster_start_time", facts->postmaster_start_wall_ms, ' ');
    put_number(root, "server_version", facts->server_version);
    put(root, "xlog", make_xlog(show));
    if (facts->position.timeline != 0) {
        put_number(root, "timeline", facts->position.timeline);
    } else {
        put(root, "timeline", json_null());
    }
    if (show->health->replication_state[0] != '\0') {
        put_text(root, "replication_state", show->health->replication_state);
    }
    put_replication(root, facts);
}

static json_t *make_about(const struct show *show)
{
    json_t *about = new_object();

    put_text(about, "version", SHOW_PATRONI_VERSION);
    put_text(about, "scope", show->scope);
    put_text(about, "name", show->name);
    return about;
}

static json_t *make_product(void)
{
    json_t *product = new_object();

    put_text(product, "version", PRODUCT_VERSION);
    return product;
}

static void put_version(json_t *object, const char *key, uint32_t version)
{
    char text[32];

    (void)snprintf(text, sizeof text, "%u.%u", version / 10000, version % 10000);
    put_text(object, key, text);
}

static void put_scheduled_restart(json_t *root, const struct ha_member_view *member)
{
    const struct ha_restart *restart = &member->status.restart;
    json_t *scheduled;

    if (!member->known || restart->at_wall_ms == 0) {
        return;
    }
    scheduled = new_object();
    put_stamp(scheduled, "schedule", restart->at_wall_ms, 'T');
    put_if(scheduled, "restart_pending", restart->pending_only);
    if (restart->role[0] != '\0') {
        put_text(scheduled, "role", restart->role);
    }
    if (restart->below_version != 0) {
        put_version(scheduled, "postgres_version", restart->below_version);
    }
    if (restart->timeout_ms != 0) {
        put_number(scheduled, "timeout", restart->timeout_ms / 1000);
    }
    put(root, "scheduled_restart", scheduled);
}

/* A witness has no PostgreSQL, so its state is that of its daemon. */
static const char *own_state(const struct show *show)
{
    if (show->health->witness) {
        return ha_state_name(HA_STATE_RUNNING);
    }
    return show_is_silent(show) ? "unknown" : ha_state_name(show_state(show));
}

char *show_patroni(const struct show *show)
{
    const struct ha_member_view *self = show_self(show);
    const struct pg_facts *facts = show->view->facts;
    const uint64_t system = show->view->cluster->system_identifier;
    json_t *root = new_object();

    put_text(root, "state", own_state(show));
    put_text(root, "role", show_role(show));
    put_live(root, show);
    put_if(root, "sync_standby", show->health->sync_standby);
    put_if(root, "quorum_standby", show->health->quorum_standby);
    put_if(root, "pause", show->health->paused);
    put_if(root, "cluster_unlocked", show->health->unlocked || !show->health->cluster_known);
    put_if(root, "failsafe_mode_is_active", show->health->failsafe);
    put_number(root, "dcs_last_seen", show_last_seen_s(show));
    put_object_text(root, "tags", show->health->tags);
    if (facts->system_identifier != 0 || system != 0) {
        put_u64_text(
            root, "database_system_identifier",
            facts->system_identifier != 0 ? facts->system_identifier : system);
    }
    put_if(root, "pending_restart", facts->pending_restart);
    put_restart_reasons(root, facts->pending_restart_reason);
    if (self != NULL) {
        put_scheduled_restart(root, self);
    }
    put_if(root, "watchdog_failed", facts->watchdog_failed);
    put(root, "patroni", make_about(show));
    put(root, PRODUCT_NAME, make_product());
    return finish(root);
}

/* GET /cluster */

static const char *member_role(const struct show *show, const struct ha_member_view *member)
{
    if (member->leader) {
        return show->view->cluster->last.standby ? ha_role_name(HA_ROLE_STANDBY_LEADER) : "leader";
    }
    if (member->sync_standby || member->quorum_standby) {
        return member->sync_standby ? "sync_standby" : "quorum_standby";
    }
    return member->member.witness ? ha_role_name(HA_ROLE_WITNESS) : ha_role_name(HA_ROLE_REPLICA);
}

/* What a silent member did last is known only if it said that it stops. */
static const char *member_state(const struct ha_member_view *member)
{
    const struct ha_status *status = &member->status;

    if (member->member.witness && member->fresh && !status->leaving) {
        return ha_state_name(HA_STATE_RUNNING);
    }
    if (!member->known || (!member->fresh && status->state != HA_STATE_STOPPED)) {
        return "unknown";
    }
    if (status->state == HA_STATE_RUNNING && status->in_recovery &&
        (status->streaming || status->restores_wal)) {
        return ha_replication_state(status->streaming, status->restores_wal);
    }
    return ha_state_name(status->state);
}

/* 0 if nobody knows it. check_patroni fails if the field is missing. */
static uint32_t member_timeline(const struct show *show, const struct ha_member_view *member)
{
    const uint32_t told = member->status.position.timeline;

    return told == 0 && member->leader ? show->view->cluster->last.served_at.timeline : told;
}

static void put_lsn_and_lag(
    json_t *item, const char *lsn_key, const char *lag_key, const struct show *show, uint64_t lsn)
{
    if (lsn == 0) {
        put_text(item, lsn_key, "unknown");
        put_text(item, lag_key, "unknown");
        return;
    }
    put_lsn(item, lsn_key, lsn);
    put_number(item, lag_key, show_lag(show, lsn));
}

static void put_positions(
    json_t *item, const struct show *show, const struct ha_member_view *member)
{
    const struct ha_status *status = &member->status;
    const bool heard = member->known && member->fresh;
    const uint64_t received = heard ? status->received_lsn : 0;
    const uint64_t replayed = heard ? status->replayed_lsn : 0;

    put_lsn_and_lag(item, "receive_lsn", "receive_lag", show, received);
    put_lsn_and_lag(item, "replay_lsn", "replay_lag", show, replayed);
    put_lsn_and_lag(item, "lsn", "lag", show, received > replayed ? received : replayed);
    /* Patroni drops a lost member from its list, so its clients take `lag` for a number. Such a
     * member counts as one that has no WAL at all, which no limit accepts. */
    if (!heard) {
        put_number(item, "lag", show_lag(show, 0));
    }
    /* For those who choose a candidate: the timeline does not tell whose WAL is newer. */
    if (heard && show->view->primary == 0) {
        put_number(item, "wal_epoch", status->marker_epoch);
        if (status->torn) {
            put_flag(item, "torn", true);
        }
    }
}

/* Only for a replica that is not ready. One that never takes over may be delayed on purpose. */
static void put_slow_replay(json_t *item, const struct ha_status *status)
{
    const uint64_t left_ms = replay_left_ms(status);
    char sentence[PG_TEXT_SIZE];
    struct text text;
    json_t *replay;

    if (left_ms < REPLAY_LONG_MS || status->nofailover) {
        return;
    }
    text_init(&text, sentence, sizeof sentence);
    text_add(&text, "before a promotion it has to replay ");
    replay_describe(replay_left_bytes(status), left_ms, &text);
    replay = new_object();
    put_number(replay, "bytes", replay_left_bytes(status));
    put_number(replay, "ms", left_ms);
    put_text(replay, "text", sentence);
    put(item, "slow_replay", replay);
}

/* The member from which it streams. */
static void put_upstream(json_t *item, const struct ha_view *view, uint64_t id)
{
    for (uint32_t i = 0; i < view->member_count; i++) {
        if (view->members[i].id == id) {
            put_text(item, "upstream", view->members[i].member.name);
        }
    }
}

/* Of a member that is not heard the connection tells more: its daemon is down, or has another
 * password. */
static void put_member_problem(
    json_t *item, const struct show *show, const struct ha_member_view *member)
{
    const struct api_raft *raft = show->raft;
    char problem[HA_PROBLEM_SIZE + 256];
    struct text text;

    text_init(&text, problem, sizeof problem);
    text_add(&text, member->problem);
    for (uint32_t i = 0; !member->fresh && i < raft->peer_count; i++) {
        const struct api_peer *peer = &raft->peers[i];

        if (peer->node == member->id && !peer->is_connected && peer->why[0] != '\0') {
            text_addf(&text, "; the connection fails: %s", peer->why);
        }
    }
    put_text(item, "problem", problem);
    if (member->level != VERDICT_OK) {
        put_text(item, "problem_level", verdict_level_name(member->level));
    }
}

/* While it lasts, the state and the problem of the member tell of it. */
static void put_last_suspension(
    json_t *item, const struct show *show, const struct ha_status *status)
{
    const struct ha_suspension_report *report = &status->suspension;
    char sentence[HA_SUSPENSION_TEXT_SIZE];

    if (report->state > HA_SUSPENSION_FROZEN &&
        show->wall_ms < report->since_wall_ms + report->lasted_ms + HA_SUSPENSION_SHOWN_MS) {
        ha_suspension_describe(report, sentence, sizeof sentence);
        put_text(item, "last_suspension", sentence);
    }
}

static void put_altered(json_t *item, const char *list)
{
    json_t *names = json_array();
    struct altered one;

    while (altered_next(&list, &one) && !text_equal(one.name, ALTERED_REST)) {
        (void)json_array_append_new(names, json_string(one.name));
    }
    if (json_array_size(names) == 0) {
        json_decref(names);
        return;
    }
    put(item, "alter_system", names);
}

/* An older primary tells nothing, and gets no such field. Only its own node knows how old the look
 * is, and its status may still have the look before. */
static void put_long_work(
    json_t *item, const struct show *show, const struct ha_member_view *member)
{
    const struct pg_clients *own = &show->view->facts->clients;
    const struct pg_long_work *told =
        member->self ? &own->long_work : &member->status.clients.long_work;
    const bool is_known = member->fresh && told->state == PG_LONG_WORK_KNOWN;
    json_t *work;

    if (!member->leader || (member->known && told->state == PG_LONG_WORK_UNTOLD)) {
        return;
    }
    work = new_object();
    put_flag(work, "known", is_known);
    if (is_known) {
        put_number(work, "count", told->count);
        put_number(work, "index_builds", told->index_count);
        put_text(work, "text", told->text);
    }
    if (is_known && member->self) {
        put_number(work, "look_age_ms", time_since(show->view->now_ms, own->long_work_ms));
    }
    put(item, "long_work", work);
}

static void put_risked_slots(json_t *item, const struct pg_slot_names *slots)
{
    if (slots->count != 0) {
        put_text(item, "slots_at_risk", slots->first);
        put_number(item, "slots_at_risk_count", slots->count);
    }
}

static json_t *make_member(const struct show *show, const struct ha_member_view *member)
{
    const struct ha_status *status = &member->status;
    json_t *item = new_object();

    put_text(item, "name", member->member.name);
    put_text(item, "role", member_role(show, member));
    put_text(item, "state", member_state(member));
    put_text(item, "api_url", member->member.api_url);
    if (member->member.site[0] != '\0') {
        put_text(item, "site", member->member.site);
    }
    if (member->member.pg_host[0] != '\0') {
        put_text(item, "host", member->member.pg_host);
        put_number(item, "port", member->member.pg_port);
    }
    if (!member->member.witness) {
        put_number(item, "timeline", member_timeline(show, member));
    }
    put_if(item, "pending_restart", status->pending_restart);
    put_restart_reasons(item, status->pending_restart_reason);
    put_if(item, "reloading", member->fresh && status->reloading);
    put_scheduled_restart(item, member);
    put_object_text(item, "tags", status->tags);
    put_altered(item, status->clients.altered);
    put_if(item, "has_failover_slots", status->has_failover_slots);
    put_if(item, "has_consumed_slots", status->slots_consumed);
    put_if(item, "lacks_slot_copy", !member->leader && status->slots_unready);
    put_if(item, "replay_hangs", member->fresh && status->replay_hangs);
    put_if(item, "takes_no_reads", status->noloadbalance);
    put_risked_slots(item, &status->risked_slots);
    if (!member->leader && status->upstream != 0) {
        put_upstream(item, show->view, status->upstream);
    }
    if (!member->leader && !member->member.witness) {
        put_positions(item, show, member);
    }
    if (member->fresh && status->preparing[0] != '\0') {
        put_text(item, "preparing", status->preparing);
    }
    if (member->known && member->fresh) {
        put_slow_replay(item, status);
    }
    if (member->leader && member->fresh && status->state == HA_STATE_RUNNING &&
        status->clients.vip_here[0] != '\0') {
        put_text(item, "vip", status->clients.vip_here);
    }
    put_long_work(item, show, member);
    put_if(item, "no_synchronous_replica", member->waits_for_none);
    put_last_suspension(item, show, status);
    if (!member->leader && !member->candidate) {
        put_text(item, "cannot_take_over", member->takeover);
    }
    if (member->problem[0] != '\0') {
        put_member_problem(item, show, member);
    } else if (member->fresh && status->run != PG_RUN_UP && status->progress[0] != '\0') {
        put_text(item, "progress", status->progress);
    }
    return item;
}

static void put_scheduled(json_t *root, const struct show *show)
{
    const struct cluster_request *request = &show->view->cluster->request;
    json_t *scheduled;

    if (request->kind == CLUSTER_REQUEST_NONE || request->scheduled_wall_ms == 0) {
        return;
    }
    scheduled = new_object();
    put_stamp(scheduled, "at", request->scheduled_wall_ms, 'T');
    if (request->from != 0) {
        put_text(scheduled, "from", show_name(show, request->from));
    }
    if (request->to != 0) {
        put_text(scheduled, "to", show_name(show, request->to));
    }
    if (request->site[0] != '\0') {
        put_text(scheduled, "site", request->site);
    }
    put(root, "scheduled_switchover", scheduled);
}

/* A failover takes as long as with the longer of the two until the newer one stands alone. Between
 * two steps the next one is shown, because a script may wait until this field is gone. */
static void put_ttl_change(json_t *root, const struct ha_view *view)
{
    const struct cluster *cluster = view->cluster;
    const uint64_t wanted_ms = cluster->config_version == 0 ? 0 : view->wanted_ttl_ms;
    uint64_t to_ms = cluster->ttl_other_ms;
    uint64_t within_ms;
    uint64_t steps = 1;
    json_t *change;

    if (to_ms == 0 && wanted_ms != cluster->ttl_ms) {
        to_ms = cluster_next_ttl(cluster, cluster->ttl_ms, wanted_ms);
    }
    if (to_ms == 0) {
        return;
    }
    within_ms = time_lengthen(u64_max(cluster->ttl_ms, to_ms));
    change = new_object();
    put_number(change, "from_ms", cluster->ttl_ms);
    put_number(change, "to_ms", to_ms);
    put_number(change, "within_ms", within_ms);
    put_number(change, "wanted_ms", view->wanted_ttl_ms);
    for (; wanted_ms != 0 && to_ms != wanted_ms; steps++) {
        const uint64_t next_ms = cluster_next_ttl(cluster, to_ms, wanted_ms);

        within_ms += time_lengthen(u64_max(to_ms, next_ms));
        to_ms = next_ms;
    }
    put_number(change, "wanted_within_ms", within_ms);
    put_number(change, "steps_left", steps);
    put(root, "ttl_change", change);
}

/* Without a leader, the connections show what has to be mended: a daemon that is down, or another
 * password. */
static void put_problem(json_t *root, const struct show *show)
{
    const struct api_raft *raft = show->raft;
    char problem[HA_PROBLEM_SIZE + 1024];
    uint32_t missing = 0;
    struct text text;

    text_init(&text, problem, sizeof problem);
    text_add(&text, show->view->problem);
    for (uint32_t i = 0; show->view->raft_leader == 0 && i < raft->peer_count; i++) {
        if (!raft->peers[i].is_connected) {
            text_addf(
                &text, "%s %s (%s)", missing++ == 0 ? "; no connection to" : ",",
                raft->peers[i].address, raft->peers[i].why);
        }
    }
    if (show->view->problem[0] != '\0') {
        put_text(root, "problem", problem);
    }
    if (show->view->needs_failover) {
        put_flag(root, "without_quorum", true);
    }
    for (uint32_t i = 0; i < show->view->member_count && show->view->needs_failover; i++) {
        if (show->view->members[i].id == show->view->emptied_primary) {
            put_text(root, "primary_without_store", show->view->members[i].member.name);
        }
    }
}

/*
 * Writes each escape of a JSON text in the form \uXXXX, and frees the old text. Pigsty reads the
 * answer with COPY, which would turn \" and \n into characters that end a string.
 */
static char *escape_for_copy(char *json)
{
    static const char letters[] = "\"\\bfnrt";
    static const char meanings[] = "\"\\\b\f\n\r\t";
    const size_t size = 3 * strlen(json) + 1;
    char *escaped = malloc(size);
    struct text out;

    ASSERT(escaped != NULL);
    text_init(&out, escaped, size);
    for (const char *at = json; *at != '\0'; at++) {
        const char *letter = *at == '\\' ? strchr(letters, at[1]) : NULL;

        if (letter != NULL) {
            text_addf(&out, "\\u%04x", (unsigned)meanings[letter - letters]);
            at++;
        } else {
            text_add_bytes(&out, at, 1);
        }
    }
    free(json);
    return escaped;
}

/* After a start a node may know nothing of the cluster until a majority is connected. Its own data
 * tell that there is one. */
static void put_system_identifier(json_t *root, const struct ha_view *view)
{
    const bool is_unknown = view->member_count == 0 && view->facts->record.marker_epoch != 0;
    const uint64_t identifier =
        is_unknown ? view->facts->system_identifier : view->cluster->system_identifier;

    if (identifier != 0) {
        put_u64_text(root, "system_identifier", identifier);
    }
}

static json_t *make_verdict(const struct ha_verdict *verdict)
{
    json_t *item = new_object();

    put_text(item, "level", verdict_level_name(verdict->level));
    put_if(item, "successor_is_flawed", verdict->successor_is_flawed);
    return item;
}

static json_t *make_windows(const struct pg_windows *windows)
{
    json_t *list = new_array();
    char time[WHEN_SIZE];

    for (uint32_t i = 0; i < windows->count && i < PG_WINDOWS_MAX; i++) {
        json_t *item = new_object();

        when_print(windows->items[i].from_wall_ms, 'T', time);
        put_text(item, "from", time);
        when_print(windows->items[i].to_wall_ms, 'T', time);
        put_text(item, "to", time);
        put_flag(item, "open", windows->is_open && i + 1 == windows->count);
        append(list, item);
    }
    return list;
}

static void put_tested(json_t *backup, const struct ha_member_view *tester)
{
    json_t *item;
    char time[WHEN_SIZE];

    if (tester == NULL) {
        return;
    }
    item = new_object();
    when_print(tester->status.restore_test.passed_wall_ms / 1000 * 1000, 'T', time);
    put_text(item, "time", time);
    put_number(item, "duration_ms", tester->status.restore_test.took_ms);
    put_text(item, "member", tester->member.name);
    put(backup, "tested", item);
}

static void put_known_time(json_t *item, const char *key, uint64_t wall_ms)
{
    char time[WHEN_SIZE];

    if (wall_ms != 0) {
        when_print(wall_ms, 'T', time);
        put_text(item, key, time);
    }
}

static json_t *make_repositories(const struct pg_backups *backups)
{
    json_t *list = new_array();

    for (uint32_t i = 0; i < PG_REPOSITORIES; i++) {
        const struct pg_repository *one = &backups->repositories[i];
        char name[sizeof "repo1"];
        json_t *item;

        if (one->flags == 0) {
            continue;
        }
        item = new_object();
        text_print(name, sizeof name, "repo%u", (unsigned)i + 1);
        put_text(item, "name", name);
        put_flag(item, "reachable", (one->flags & PG_REPOSITORY_FAILS) == 0);
        put_flag(item, "encrypted", (one->flags & PG_REPOSITORY_ENCRYPTS) != 0);
        put_known_time(item, "last", one->last_wall_ms);
        put_known_time(item, "from", one->window.from_wall_ms);
        put_known_time(item, "to", one->window.to_wall_ms);
        append(list, item);
    }
    return list;
}

static void put_backup(json_t *root, const struct show *show)
{
    const struct pg_backups *backups = show_backups(show);
    json_t *item;
    char time[WHEN_SIZE];

    if (backups->last_wall_ms == 0 && !backups->is_running && backups->repositories[0].flags == 0) {
        return;
    }
    item = new_object();
    if (backups->last_wall_ms != 0) {
        when_print(backups->last_wall_ms, 'T', time);
        put_text(item, "last", time);
        when_print(backups->oldest_wall_ms, 'T', time);
        put_text(item, "restorable_since", time);
    }
    if (backups->windows.are_known) {
        put(item, "windows", make_windows(&backups->windows));
        put_flag(item, "damaged", backups->is_damaged);
    }
    if (backups->verified_wall_ms != 0) {
        when_print(backups->verified_wall_ms / 1000 * 1000, 'T', time);
        put_text(item, "verified", time);
    }
    if (backups->repositories[0].flags != 0) {
        put(item, "repositories", make_repositories(backups));
    }
    put_tested(item, show_last_tester(show));
    put_flag(item, "running", backups->is_running);
    put(root, "backup", item);
}

char *show_cluster(const struct show *show)
{
    json_t *root = new_object();
    json_t *members = new_array();

    for (uint32_t i = 0; i < show->view->member_count; i++) {
        append(members, make_member(show, &show->view->members[i]));
    }
    put(root, "members", members);
    put_text(root, "scope", show->scope);
    put_system_identifier(root, show->view);
    put_if(root, "pause", show->health->paused || show->health->pause_wanted);
    put_scheduled(root, show);
    put_ttl_change(root, show->view);
    put_backup(root, show);
    put_problem(root, show);
    put(root, "verdict", make_verdict(&show->view->verdict));
    findings_put_json(root, show->view, false);
    events_put_cluster(root, show);
    return escape_for_copy(finish(root));
}

char *show_findings(const struct show *show)
{
    json_t *root = new_object();

    findings_put_json(root, show->view, true);
    return finish(root);
}

/* GET /history */

/* What does not fit any more is the oldest of the others: these stay for ever. */
static void put_recoveries(json_t *root, const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->recovery_count; i++) {
        const struct cluster_recovery *recovery = &cluster->recoveries[i];
        const struct cluster_grant *grant = cluster_grant_of(cluster, recovery->epoch);
        char stamp[WHEN_SIZE];
        size_t place = 0;
        json_t *entry = new_array();

        when_print(recovery->wall_ms, 'T', stamp);
        while (place < json_array_size(root) &&
               strcmp(json_string_value(json_array_get(json_array_get(root, place), 3)), stamp) <=
                   0) {
            place++;
        }
        append(entry, integer(grant == NULL ? 0 : grant->served_at.timeline));
        append(entry, integer(grant == NULL ? 0 : grant->served_at.lsn));
        append(entry, clean_string(recovery->reason));
        append(entry, clean_string(stamp));
        append(entry, clean_string(recovery->name));
        (void)json_array_insert_new(root, place, entry);
    }
}

char *show_history(const struct show *show)
{
    const struct cluster *cluster = show->view->cluster;
    json_t *root = new_array();
    uint32_t timeline =
        0; /* That was left: what the standby that was chosen knew of it may be old. */

    for (uint32_t i = 0; i < cluster->history_count; i++) {
        const struct cluster_grant *grant = &cluster->history[i];
        const uint32_t before = timeline != 0 ? timeline : grant->start.timeline;
        char stamp[WHEN_SIZE];
        json_t *entry;

        if (!grant->served) {
            continue;
        }
        timeline = grant->served_at.timeline;
        /* A restart in place goes on on its timeline; the first grant had none before it. */
        if (before == 0 || before == timeline) {
            continue;
        }
        when_print(grant->wall_ms, 'T', stamp);
        entry = new_array();
        append(entry, integer(before));
        append(entry, integer(grant->start.lsn));
        append(entry, events_make_reason(show, grant));
        append(entry, clean_string(stamp));
        append(entry, clean_string(grant->name));
        append(root, entry);
    }
    /* The newest ones are the last. */
    while (show->max_timelines_history != 0 &&
           json_array_size(root) > show->max_timelines_history) {
        (void)json_array_remove(root, 0);
    }
    put_recoveries(root, cluster);
    return finish(root);
}

char *show_failsafe(const struct show *show)
{
    json_t *root = new_object();

    for (uint32_t i = 0; i < show->view->member_count; i++) {
        const struct cluster_member *member = &show->view->members[i].member;

        if (!member->witness) {
            put_text(root, member->name, member->api_url);
        }
    }
    return finish(root);
}

/* GET /state */

static json_t *make_position(struct pg_position position)
{
    json_t *item = new_object();

    put_number(item, "timeline", position.timeline);
    put_lsn(item, "lsn", position.lsn);
    return item;
}

static json_t *make_grant(const struct cluster_grant *grant)
{
    json_t *item = new_object();

    put_number(item, "epoch", grant->epoch);
    put_text(item, "name", grant->name);
    put_id(item, "node", grant->node);
    put_id(item, "data_dir", grant->data_dir_id);
    put_number(item, "parent", grant->parent);
    put(item, "start", make_position(grant->start));
    put_flag(item, "fenced", grant->fenced);
    put_flag(item, "proven", grant->proven);
    put_flag(item, "served", grant->served);
    put(item, "served_at", make_position(grant->served_at));
    put_stamp(item, "at", grant->wall_ms, 'T');
    put_text(item, "reason", grant->reason);
    put_text(item, "proof", grant->proof);
    return item;
}

static json_t *make_epoch(const struct show *show)
{
    const struct cluster *cluster = show->view->cluster;
    json_t *item = new_object();

    put_number(item, "number", cluster->epoch);
    put_text(item, "phase", cluster_phase_name(cluster->phase));
    put_text(item, "grantee", show_name(show, cluster_grantee(cluster)));
    put_text(item, "revoke_reason", cluster->revoke_reason);
    put_text(item, "no_grant_reason", show->view->no_grant_reason);
    put_number(item, "in_log", show->view->log_epoch);
    put_lsn(item, "last_lsn", cluster->flushed_lsn);
    return item;
}

static json_t *make_lease(const struct show *show)
{
    const struct ha_view *view = show->view;
    json_t *item = new_object();

    put_flag(item, "runs", view->lease_runs);
    put_number(item, "left_ms", view->lease_runs ? view->lease_left_ms : 0);
    put_number(item, "ttl_ms", view->cluster->ttl_ms);
    put_number(item, "ttl_beside_ms", view->cluster->ttl_other_ms);
    put_number(item, "round", view->round_number);
    put_number(item, "completed_round", view->completed_number);
    put_number(item, "completed_ago_ms", view->completed_ago_ms);
    put_number(item, "longest_silence_ms", view->longest_silence_ms);
    put_number(item, "watched_ms", view->watched_ms);
    return item;
}

static json_t *make_peers(const struct api_raft *raft)
{
    json_t *peers = new_array();

    for (uint32_t i = 0; i < raft->peer_count; i++) {
        json_t *peer = new_object();

        put_text(peer, "address", raft->peers[i].address);
        put_flag(peer, "connected", raft->peers[i].is_connected);
        put_text(peer, "why", raft->peers[i].why);
        append(peers, peer);
    }
    return peers;
}

static json_t *make_raft(const struct show *show)
{
    json_t *item = new_object();

    put_text(item, "address", show->raft->address);
    put_id(item, "cluster_id", show->raft->cluster_id);
    put_flag(item, "is_leader", show->view->is_raft_leader);
    put_text(item, "leader", show_name(show, show->view->raft_leader));
    put_number(item, "term", show->view->raft_term);
    put_number(item, "last_index", show->raft->last_index);
    put_number(item, "commit_index", show->raft->commit_index);
    put_number(item, "applied_index", show->view->applied_index);
    put_number(item, "store_commit_last_ms", show->raft->commit_last_ms);
    put_number(item, "store_commit_max_ms", show->raft->commit_max_ms);
    put_number(item, "peers_up", show->raft->peers_up);
    put(item, "peers", make_peers(show->raft));
    put_flag(item, "left_out", show->raft->left_out);
    return item;
}

static json_t *make_postgresql(const struct ha_view *view)
{
    const struct pg_facts *facts = view->facts;
    json_t *item = new_object();

    put_text(item, "data", pg_data_name(facts->data));
    put_id(item, "data_dir", facts->record.data_dir_id);
    put_number(item, "marker_epoch", facts->record.marker_epoch);
    put_number(item, "wal_epoch", view->wal_epoch);
    put_lsn(item, "wal_end", view->wal_end);
    put_text(item, "run", pg_run_name(facts->run));
    put_number(item, "writable_epoch", facts->writable_start ? facts->start_epoch : 0);
    put_flag(item, "answers", facts->sql_ok);
    put_number(item, "server_version", facts->server_version);
    put_flag(item, "in_recovery", facts->in_recovery);
    put_flag(item, "writable", facts->writable);
    put(item, "position", make_position(facts->position));
    put_lsn(item, "received", facts->received_lsn);
    put_lsn(item, "replayed", facts->replayed_lsn);
    put_text(item, "receiver", facts->receiver_state);
    put_text(item, "progress", facts->progress);
    return item;
}

static json_t *make_guard(const struct pg_facts *facts)
{
    const char *names[SHOW_RINGS_MAX];
    const uint32_t count = show_rings(facts->guard_rings, names);
    json_t *rings = new_array();
    json_t *item = new_object();

    for (uint32_t i = 0; i < count; i++) {
        append(rings, json_string(names[i]));
    }
    put_flag(item, "ok", facts->guard_ok);
    put(item, "rings", rings);
    put_number(item, "epoch", facts->guard_epoch);
    put_number(item, "fenced_epoch", facts->guard_fenced);
    put_flag(item, "watchdog_failed", facts->watchdog_failed);
    put_flag(item, "can_freeze", facts->freeze.possible);
    return item;
}

static json_t *make_request(const struct show *show)
{
    const struct cluster_request *request = &show->view->cluster->request;
    json_t *item;

    if (request->kind == CLUSTER_REQUEST_NONE) {
        return json_null();
    }
    item = new_object();
    put_text(item, "kind", request->kind == CLUSTER_REQUEST_FAILOVER ? "failover" : "switchover");
    put_id(item, "id", request->id);
    put_text(item, "from", show_name(show, request->from));
    put_text(item, "to", show_name(show, request->to));
    if (request->scheduled_wall_ms != 0) {
        put_stamp(item, "at", request->scheduled_wall_ms, 'T');
    }
    return item;
}

/* Of "name lsn,name lsn". The last one may be cut off, and is left out then. */
static json_t *make_slots(const char *places)
{
    json_t *slots = new_object();

    while (strchr(places, ' ') != NULL) {
        const size_t length = strcspn(places, ",");
        char place[PG_NAME_SIZE + PG_LSN_TEXT_SIZE];
        char *lsn;
        uint64_t value;

        (void)snprintf(place, sizeof place, "%.*s", (int)length, places);
        lsn = strchr(place, ' ');
        if (lsn != NULL && pg_lsn_parse(lsn + 1, &value)) {
            *lsn = '\0';
            put_text(slots, place, lsn + 1);
        }
        places += length + (places[length] == ',' ? 1 : 0);
    }
    return slots;
}

static json_t *make_suspension(const struct ha_suspension_report *report)
{
    json_t *item = new_object();

    put_text(item, "state", ha_suspension_name(report->state));
    if (report->state != HA_SUSPENSION_NONE) {
        put_number(item, "epoch", report->epoch);
        put_stamp(item, "since", report->since_wall_ms, 'T');
        put_text(item, "cause", report->by_clock ? "clock" : "no majority");
    }
    if (report->state > HA_SUSPENSION_FROZEN) {
        put_number(item, "lasted_ms", report->lasted_ms);
    }
    put_number(item, "resumed", report->resumed_count);
    put_number(item, "killed", report->killed_count);
    return item;
}

static void put_trouble(json_t *item, const struct findings *findings)
{
    struct finding_texts texts;

    findings_to_texts(findings, &texts);
    put_text(item, "settings_refused", texts.settings);
    put_text(item, "trouble", texts.trouble);
}

static json_t *make_state_member(const struct ha_member_view *member)
{
    const struct ha_status *status = &member->status;
    json_t *item = new_object();

    put_text(item, "name", member->member.name);
    put_id(item, "node", member->id);
    put_flag(item, "witness", member->member.witness);
    put_flag(item, "in_raft", member->in_raft);
    put_flag(item, "voter", member->voter);
    put_flag(item, "novote", member->status.novote);
    put_flag(item, "known", member->known);
    put_flag(item, "fresh", member->fresh);
    put_text(item, "takeover", member->takeover);
    if (!member->known) {
        return item;
    }
    put_number(item, "heard_ago_ms", member->heard_ago_ms);
    put_text(item, "version", status->version);
    put_text(item, "state", ha_state_name(status->state));
    put_text(item, "role", ha_role_name(status->role));
    put_text(item, "data", pg_data_name(status->data));
    put_text(item, "run", pg_run_name(status->run));
    put(item, "position", make_position(status->position));
    put_number(item, "marker_epoch", status->marker_epoch);
    put_number(item, "follows_epoch", status->follows_epoch);
    put_number(item, "log_epoch", status->log_epoch);
    put_number(item, "applied_index", status->applied_index);
    put_flag(item, "position_checked", status->position_checked);
    put_number(item, "suspects_epoch", status->suspects_epoch);
    put_number(item, "wait_left_ms", status->wait_left_ms);
    put_number(item, "pledged_epoch", status->pledged_epoch);
    put_number(item, "ready_epoch", status->ready_epoch);
    put_number(item, "refused_epoch", status->refused_epoch);
    put_number(item, "failed_epoch", status->failed_epoch);
    put_text(item, "why_failed", status->why_failed);
    put_number(item, "unfit_epoch", status->unfit_epoch);
    put_text(item, "cannot_serve", status->why_unfit);
    put_trouble(item, &status->findings);
    put_text(item, "progress", status->progress);
    if (status->permanent_slots[0] != '\0') {
        json_t *slots = make_slots(status->permanent_slots);
        const size_t shown = json_object_size(slots);

        put(item, "slots", slots);
        if (status->permanent_slot_count > shown) {
            put_number(item, "more_slots", status->permanent_slot_count - shown);
        }
    }
    put_flag(item, "leaving", status->leaving);
    put_flag(item, "stopping", status->stopping);
    put(item, "suspension", make_suspension(&status->suspension));
    return item;
}

char *show_lost(
    const struct pg_lost_wal *reports, uint32_t count, const char *data_dir, const char *raft_dir)
{
    json_t *root = new_array();

    for (uint32_t i = 0; i < count; i++) {
        const struct pg_lost_wal *report = &reports[i];
        json_t *item = new_object();

        put_stamp(item, "time", report->wall_ms, 'T');
        put_number(item, "timeline", report->timeline);
        put_lsn(item, "from_lsn", report->from_lsn);
        put_lsn(item, "to_lsn", report->to_lsn);
        put_number(item, "transactions", report->transactions);
        put_text(item, "first_commit", report->first_commit);
        put_text(item, "last_commit", report->last_commit);
        put_flag(item, "wal_kept", report->wal_kept);
        put(item, "directory",
            report->is_spare
                ? json_sprintf("%s/lost/%s", raft_dir, report->name)
                : json_sprintf("%s.lost/%s", data_dir == NULL ? "" : data_dir, report->name));
        append(root, item);
    }
    return finish(root);
}

static json_t *make_disks(const struct machine *machine)
{
    json_t *disks = new_array();

    for (uint32_t i = 0; i < machine->disk_count; i++) {
        json_t *disk = new_object();

        put_text(disk, "setting", machine->disks[i].setting);
        put_number(disk, "free_bytes", machine->disks[i].free_bytes);
        put_number(disk, "size_bytes", machine->disks[i].size_bytes);
        if (machine->disks[i].error[0] != '\0') {
            put_text(disk, "error", machine->disks[i].error);
        }
        if (machine->disks[i].outlook[0] != '\0') {
            put_text(disk, "outlook", machine->disks[i].outlook);
        }
        append(disks, disk);
    }
    return disks;
}

static json_t *make_certificates(const struct machine *machine)
{
    json_t *certificates = new_array();

    for (uint32_t i = 0; i < machine->certificate_count; i++) {
        json_t *certificate = new_object();

        put_text(certificate, "setting", machine->certificates[i].setting);
        put_number(certificate, "ends_ms", machine->certificates[i].ends_wall_ms);
        append(certificates, certificate);
    }
    return certificates;
}

static json_t *make_tickle(const struct api_tickle *tickle)
{
    json_t *item = new_object();

    put_text(item, "state", tickle->state);
    put_text(item, "why", tickle->why);
    put_number(item, "sessions", tickle->sessions);
    put_number(item, "earlier_sessions", tickle->earlier);
    return item;
}

static json_t *make_login_hold(const struct api_login_hold *hold)
{
    json_t *item = new_object();

    put_text(item, "state", hold->state);
    put_text(item, "why", hold->why);
    return item;
}

/* What pgbatonctl check wants to know of a machine. */
static json_t *make_machine(const struct machine *machine)
{
    json_t *item = new_object();

    put_flag(item, "clock_kept", machine->is_clock_kept);
    put_text(item, "libc", machine->libc);
    put_number(item, "memory_bytes", size_own().memory_bytes);
    put_number(item, "processors", size_own().processors);
    put_text(item, "watchdog", machine_watchdog_name(machine->watchdog));
    put(item, "disks", make_disks(machine));
    put(item, "certificates", make_certificates(machine));
    return item;
}

char *show_state_text(const struct show *show)
{
    const struct cluster *cluster = show->view->cluster;
    json_t *root = new_object();
    json_t *members = new_array();
    json_t *grants = new_array();

    for (uint32_t i = 0; i < show->view->member_count; i++) {
        append(members, make_state_member(&show->view->members[i]));
    }
    for (uint32_t i = 0; i < cluster->history_count; i++) {
        append(grants, make_grant(&cluster->history[i]));
    }
    put_text(root, "name", show->name);
    put_text(root, "scope", show->scope);
    put_text(root, "version", PRODUCT_VERSION);
    put_text(root, "revision", product_revision());
    put_id(root, "node", show->view->self);
    put_number(root, "time_ms", show->wall_ms);
    put(root, "epoch", make_epoch(show));
    put(root, "lease", make_lease(show));
    put(root, "raft", make_raft(show));
    put(root, "postgresql", make_postgresql(show->view));
    put(root, "guard", make_guard(show->view->facts));
    if (show->raft->machine->is_known) {
        put(root, "machine", make_machine(show->raft->machine));
    }
    if (show->raft->tickle.state != NULL) {
        put(root, "vip_tickle", make_tickle(&show->raft->tickle));
    }
    if (show->raft->login_hold.state != NULL) {
        put(root, "vip_hold_logins", make_login_hold(&show->raft->login_hold));
    }
    put(root, "request", make_request(show));
    put_number(root, "config_version", cluster->config_version);
    put(root, "members", members);
    put(root, "grants", grants);
    return finish(root);
}
