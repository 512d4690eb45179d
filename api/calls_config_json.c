/*
 * The dynamic configuration: shown as it was decided, or with masks in place of its secrets, and
 * changed only by one that is valid.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/calls.h"
#include "base/text.h"
#include "conf/hba.h"
#include "conf/limits_json.h"
#include "conf/secrets.h"
#include "conf/tree_json.h"

#define EXAMINE_MS 5000

#define NOT_READ                                                                             \
    "this node does not have the newest configuration yet: try again in a moment, or check " \
    "`pgbatonctl list`"

/* Masks may be longer than the values that they replace. */
#define MASKED_CONFIG_SIZE ((size_t)7 * CLUSTER_CONFIG_SIZE)

/* A member of 0.7.0 would store the masks that a script has read here, and it shows the secrets to
 * everybody anyway. While the log is being applied, the members may be those of the past. */
static bool masks_secrets(const struct ha_view *view)
{
    for (size_t i = 0; i < ARRAY_SIZE(view->cluster->members) && !view->config_may_be_old; i++) {
        const struct cluster_member *member = &view->cluster->members[i];

        if (member->id != 0 && member->level < CLUSTER_LEVEL_SAFE_DEFAULTS) {
            return false;
        }
    }
    return true;
}

static struct secrets_tagger tagger_of(struct api *api, const struct cluster *cluster)
{
    api->mask_key.cluster_id = api->raft.cluster_id; /* From calls_look(). */
    api->mask_key.config_version = cluster->config_version;
    return mask_key_tagger(&api->mask_key);
}

static enum status renew_masked(struct api *api, const struct cluster *cluster, struct err *err)
{
    const struct secrets_tagger tagger = tagger_of(api, cluster);
    struct masked_config *masked = &api->masked;
    void *memory;
    struct node *config;
    char *json = NULL;
    enum status status;
    struct tree tree;
    struct text text;

    if (masked->source != NULL && masked->version == cluster->config_version &&
        text_equal(masked->source, cluster->config)) {
        return STATUS_OK;
    }
    memory = calls_allocate(CALLS_TREE_BYTES);
    tree_init(&tree, memory, CALLS_TREE_BYTES);
    status = tree_json_parse(&tree, cluster->config, cluster->config_size, &config, err);
    if (status == STATUS_OK && secrets_mask(&tree, config, &tagger)) {
        json = calls_allocate(MASKED_CONFIG_SIZE);
        text_init(&text, json, MASKED_CONFIG_SIZE);
        status = tree_json_print(config, 0, &text, err);
    }
    if (status == STATUS_OK) {
        free(masked->source);
        free(masked->text);
        *masked = (struct masked_config){
            calls_copy(cluster->config), cluster->config_version,
            json == NULL ? NULL : calls_copy(json)};
    }
    free(json);
    free(memory);
    return status;
}

void call_config_get(struct exchange *exchange)
{
    const struct show show = calls_look(exchange->api);
    const struct cluster *cluster = show.view->cluster;
    struct masked_config *masked = &exchange->api->masked;
    const char *text = cluster->config;
    struct err err;

    /* A node that hears a leader knows the newest one in a moment. */
    if (show.view->config_may_be_old && show.view->raft_leader == 0) {
        answer_sentence(exchange, 503, NOT_READ);
        return;
    }
    if (cluster->config_size == 0) {
        answer_sentence(exchange, 502, "the cluster has no configuration yet");
        return;
    }
    if (!exchange->call->sees_secrets && masks_secrets(show.view)) {
        /* The words of the parser could quote a secret. */
        if (renew_masked(exchange->api, cluster, &err) != STATUS_OK) {
            answer_sentence(
                exchange, 503,
                "the secrets of the configuration cannot be masked; run `sudo pgbatonctl "
                "show-config` on a node");
            return;
        }
        if (masked->text != NULL) {
            text = masked->text;
            exchange->answer->meaning = ANSWER_MASKED;
        }
    }
    answer_body(exchange, API_TYPE_JSON, calls_copy(text));
    answer_etag(exchange, cluster->config_version);
}

/* What was too large before does not speak against a change of something else. */
static void check_limits(
    const struct node *config, const struct node *before, struct problems *problems)
{
    struct problems *old = calls_allocate(sizeof *old);

    problems_init(old);
    limits_check(before, true, old);
    problems_refuse_mistakes(old, 0);
    limits_check(config, true, problems);
    problems_refuse_mistakes(problems, 0);
    problems_forgive(problems, old);
    free(old);
}

/* Only PostgreSQL can judge its parameters. One mistake must not hide what it has to say, or people
 * correct their change in several goes. */
static void ask_postgresql_too(
    struct exchange *exchange, const struct node *config, const struct node *before)
{
    const struct node *wanted = tree_child(config, "postgresql");
    const struct node *old = tree_child(before, "postgresql");
    struct text text;
    struct err err;
    char *json;

    if (wanted == NULL || (old != NULL && tree_equal(wanted, old))) {
        return;
    }
    /* It lives as long as the answer, behind the end of its text. */
    json = calls_allocate(strlen(exchange->answer->body) + 1 + CLUSTER_CONFIG_SIZE);
    memcpy(json, exchange->answer->body, strlen(exchange->answer->body) + 1);
    free(exchange->answer->body);
    exchange->answer->body = json;
    json += strlen(json) + 1;
    text_init(&text, json, CLUSTER_CONFIG_SIZE);
    if (tree_json_print(config, 0, &text, &err) == STATUS_OK && !text_overflowed(&text)) {
        exchange->action->text = json;
        exchange->answer->may_improve = true;
        exchange->answer->wait_id = calls_new_id();
        exchange->answer->wait_ms = EXAMINE_MS;
    }
}

/* Answers with all that is wrong with it, one line each. */
static bool is_valid(
    struct exchange *exchange, const struct node *config, const struct node *before)
{
    struct problems *problems = calls_allocate(sizeof *problems);
    char reasons[PROBLEMS_MAX * sizeof problems->items[0].text + 1];
    struct text text;
    bool is_in_limits;
    bool valid;

    problems_init(problems);
    check_limits(config, before, problems);
    is_in_limits = problems->error_count == 0;
    valid = conf_dynamic_validate(exchange->tree, config, before, problems) &&
            problems->error_count == 0;
    if (!valid) {
        text_init(&text, reasons, sizeof reasons);
        for (uint32_t i = 0; i < problems->count; i++) {
            if (problems->items[i].is_error) {
                text_addf(&text, "%s\n", problems->items[i].text);
            }
        }
        answer_sentence(exchange, 400, reasons);
        if (is_in_limits) {
            ask_postgresql_too(exchange, config, before);
        }
    }
    free(problems);
    return valid;
}

static bool pauses(const struct node *config)
{
    bool pause = false;

    return node_bool(tree_child(config, "pause"), &pause) && pause;
}

/* The note of an operation ends with its pause. An older daemon leaves it behind, and the next
 * pause must not revive it. */
static void drop_ended_note(struct node *config)
{
    if (!pauses(config) && tree_get(config, "pgbaton_operation.kind") != NULL) {
        (void)tree_remove(config, "pgbaton_operation");
    }
}

/* A replica would take over, with all that this recovery was to undo. False if the caller was told
 * so. */
static bool may_resume(struct exchange *exchange, const struct ha_view *view)
{
    for (uint32_t i = 0; i < view->member_count; i++) {
        const struct ha_member_view *member = &view->members[i];

        if (member->leader && member->fresh && member->status.left_alone &&
            member->status.replay_paused) {
            answer_sentence(
                exchange, 409,
                "the primary is in a point-in-time recovery whose replay is paused, and `resume` "
                "would discard the restored data; to keep the data, first run SELECT "
                "pg_wal_replay_resume() on the primary; to discard it, first stop its PostgreSQL, "
                "and reinit the node afterwards");
            return false;
        }
    }
    return true;
}

/* False if a mask stands for no stored value, and the caller was told so. */
static bool unmask(
    struct exchange *exchange, const struct cluster *cluster, struct node *wanted,
    const struct node *before, char kept[ANSWER_KEPT_SIZE])
{
    const struct secrets_tagger tagger = tagger_of(exchange->api, cluster);
    char stale[ANSWER_KEPT_SIZE];
    char sentence[sizeof stale + 400];
    struct text kept_paths;
    struct text stale_paths;

    text_init(&kept_paths, kept, ANSWER_KEPT_SIZE);
    text_init(&stale_paths, stale, sizeof stale);
    secrets_unmask(exchange->tree, wanted, before, &tagger, &kept_paths, &stale_paths);
    /* A key may have any character, and a header may not. */
    for (size_t i = 0; i < kept_paths.length; i++) {
        kept[i] = (char)(kept[i] >= ' ' && kept[i] <= '~' ? kept[i] : '?');
    }
    if (stale_paths.length == 0) {
        return true;
    }
    text_print(
        sentence, sizeof sentence,
        "%s: " MASK_STARS
        " masks a secret, but does not match the stored value, because that value or %s "
        "has changed since the mask was read, or the mask was edited; specify the real value, or "
        "keep the stored one, which `sudo pgbatonctl show-config` shows on a node",
        stale, exchange->api->mask_key.is_secret ? "raft.password" : "another key");
    answer_sentence(exchange, 400, sentence);
    return false;
}

static void refuse_size(struct exchange *exchange)
{
    char sentence[128];

    text_print(
        sentence, sizeof sentence, "the configuration is too large; the limit is %u bytes of JSON",
        CLUSTER_CONFIG_SIZE - 1);
    answer_sentence(exchange, 400, sentence);
}

/* Has `wanted` decided in place of the version that is there; the answer is the new text. */
static void set_config(
    struct exchange *exchange, const struct ha_view *view, struct node *wanted, bool replaces)
{
    const struct cluster *cluster = view->cluster;
    struct command *command = &exchange->action->command;
    struct node *before = NULL;
    char kept[ANSWER_KEPT_SIZE];
    struct text text;
    struct err err;
    char *config;

    if (cluster->config_size > 0 &&
        tree_json_parse(exchange->tree, cluster->config, cluster->config_size, &before, &err) !=
            STATUS_OK) {
        answer_sentence(exchange, 503, err.text);
        return;
    }
    if (replaces) {
        hba_keep_bans(exchange->tree, wanted, before);
    }
    if (!unmask(exchange, cluster, wanted, before, kept) || !is_valid(exchange, wanted, before) ||
        (pauses(before) && !pauses(wanted) && !may_resume(exchange, view))) {
        return;
    }
    config = calls_allocate(CLUSTER_CONFIG_SIZE);
    text_init(&text, config, CLUSTER_CONFIG_SIZE);
    if (tree_full(exchange->tree) || tree_json_print(wanted, 0, &text, &err) != STATUS_OK) {
        refuse_size(exchange);
        free(config);
        return;
    }
    answer_body(exchange, API_TYPE_JSON, config);
    text_copy_cut(exchange->answer->kept, sizeof exchange->answer->kept, kept);
    if (text_equal(config, cluster->config)) {
        answer_etag(exchange, cluster->config_version);
        return;
    }
    answer_etag(exchange, cluster->config_version + 1);
    command->kind = COMMAND_CONFIG_SET;
    command->id = calls_new_id();
    command->config_version = cluster->config_version;
    command->config = config;
    command->config_size = (uint32_t)text.length;
    exchange->answer->keep_body = true;
    calls_record_config(exchange, command->id, before, wanted);
    answer_later(exchange, command->id);
}

/* False: this node may not know the newest version, or the caller changed another one. Then the
 * caller was told so. */
static bool is_newest(struct exchange *exchange, const struct ha_view *view)
{
    const struct cluster *cluster = view->cluster;
    const char *if_match = exchange->call->if_match;
    char etag[API_ETAG_SIZE];

    if (view->config_may_be_old) {
        answer_sentence(exchange, 503, NOT_READ);
        exchange->answer->is_early = view->raft_leader != 0;
        return false;
    }
    (void)snprintf(etag, sizeof etag, "\"%" PRIu64 "\"", cluster->config_version);
    if (if_match == NULL || text_equal(if_match, "*") || text_equal(if_match, etag)) {
        return true;
    }
    answer_sentence(
        exchange, 412,
        "the configuration was changed concurrently: read it again, and repeat your change");
    return false;
}

void call_config_put(struct exchange *exchange)
{
    const struct show show = calls_look(exchange->api);
    struct node *config = tree_copy(exchange->tree, exchange->body);

    if (config == NULL) {
        refuse_size(exchange);
    } else if (is_newest(exchange, show.view)) {
        drop_ended_note(config);
        set_config(exchange, show.view, config, true);
    }
}

void call_config_patch(struct exchange *exchange)
{
    const struct show show = calls_look(exchange->api);
    const struct cluster *cluster = show.view->cluster;
    struct node *config;
    struct err err;

    if (!is_newest(exchange, show.view)) {
        return;
    }
    if (cluster->config_size == 0) {
        answer_sentence(exchange, 503, "the cluster has no configuration yet");
        return;
    }
    if (tree_json_parse(exchange->tree, cluster->config, cluster->config_size, &config, &err) !=
        STATUS_OK) {
        answer_sentence(exchange, 503, err.text);
        return;
    }
    drop_ended_note(config);
    if (tree_merge(exchange->tree, config, exchange->body)) {
        drop_ended_note(config);
        set_config(exchange, show.view, config, false);
        return;
    }
    /* After a start it may look so, although others have changed it meanwhile. */
    if (show.view->raft_leader == 0) {
        answer_sentence(exchange, 503, NOT_READ);
        return;
    }
    answer_body(exchange, API_TYPE_JSON, calls_copy(cluster->config));
    answer_etag(exchange, cluster->config_version);
}
