/*
 * The daemon's settings, as its parts want them.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/address.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/file_sys.h"
#include "base/log.h"
#include "base/name.h"
#include "base/path.h"
#include "base/text.h"
#include "base/time.h"
#include "conf/method.h"
#include "conf/new_cluster.h"
#include "conf/tls.h"
#include "conf/tree_json.h"
#include "daemon/daemon_impl_uv.h"
#include "raft/config.h"

/* "host:port" of a setting. */
static enum status join_address(
    const struct conf_address *address, const char *key, char *text, struct err *err)
{
    const int length =
        snprintf(text, RAFT_ADDRESS_SIZE, "%s:%u", address->host, (unsigned)address->port);

    return length > 0 && length < RAFT_ADDRESS_SIZE
               ? STATUS_OK
               : ERR(err, INVALID, "%s: longer than %d characters", key, RAFT_ADDRESS_SIZE - 1);
}

static enum status join_addresses(struct daemon *daemon, struct err *err)
{
    const struct conf_raft *raft = &daemon->conf.conf.raft;
    enum status status =
        join_address(&raft->self_addr, "raft.self_addr", daemon->self_address, err);

    if (status == STATUS_OK) {
        status = join_address(&raft->bind_addr, "raft.bind_addr", daemon->bind_address, err);
    }
    for (uint32_t i = 0; status == STATUS_OK && i < raft->partner_addrs.count; i++) {
        status = join_address(
            &raft->partner_addrs.items[i], "raft.partner_addrs",
            daemon->partners[daemon->partner_count++], err);
    }
    return status;
}

#define ELECTION_MIN_BEATS 5

void settings_raft(const struct daemon *daemon, struct raft_settings *settings)
{
    const struct conf_raft *conf = &daemon->conf.conf.raft;

    memset(settings, 0, sizeof *settings);
    text_copy_cut(settings->self_address, sizeof settings->self_address, daemon->self_address);
    settings->seed_count = daemon->partner_count;
    memcpy(settings->seeds, daemon->partners, sizeof daemon->partners);
    settings->heartbeat_ms = (uint64_t)conf->heartbeat_ms;
    settings->election_min_ms = ELECTION_MIN_BEATS * settings->heartbeat_ms;
    settings->election_max_ms = 7 * settings->heartbeat_ms;
    settings->patience_ms = 10 * settings->heartbeat_ms;
    settings->random_seed = clock_random_u64();
    settings->new_cluster_id = clock_random_u64() | 1;
    settings->joins_only = daemon->joins_only;
    settings->seeds_awaited_until_ms = daemon->seeds_awaited_until_ms;
    settings->adopts = daemon->formation.adopts;
}

static void write_tags(const struct conf_tags *tags, char *json, size_t size)
{
    struct text text;
    struct err err;

    text_init(&text, json, size);
    if (tags->all == NULL || tree_json_print(tags->all, 0, &text, &err) != STATUS_OK ||
        text_overflowed(&text)) {
        text_copy_cut(json, size, "{}");
    }
}

void settings_ha(const struct daemon *daemon, struct ha_settings *settings)
{
    const struct conf *conf = &daemon->conf.conf;
    char address[CONF_ADDRESS_TEXT_SIZE];
    struct cluster_member *member;

    memset(settings, 0, sizeof *settings);
    settings->self = raft_id(daemon->self_address);
    settings->start_id = clock_random_u64() | 1;
    settings->start_wall_ms = clock_wall_ms();
    member = &settings->member;
    member->id = settings->self;
    member->witness = conf->witness;
    text_copy_cut(member->name, sizeof member->name, conf->name);
    text_copy_cut(member->site, sizeof member->site, conf->site == NULL ? "" : conf->site);
    value_print_address(&conf->restapi.connect_address, address);
    (void)snprintf(
        member->api_url, sizeof member->api_url, "%s://%.108s/patroni", conf_tls_scheme(conf),
        address);
    if (!conf->witness) {
        text_copy_cut(
            member->pg_host, sizeof member->pg_host, conf->postgresql.connect_address.host);
        member->pg_port = (uint16_t)conf->postgresql.connect_address.port;
    }
    settings->joins_only = daemon->joins_only;
    settings->waits_for_partners = daemon->seeds_awaited_until_ms == TIME_NEVER;
    settings->witness = conf->witness;
    /* With this method of `setup`, the data come from a node that may start later. */
    settings->can_bootstrap =
        conf->bootstrap.present && !text_equal(conf->bootstrap.method, "pgbaton_server");
    settings->custom_bootstrap = conf->bootstrap.custom != NULL;
    settings->novote = conf->tags.novote;
    settings->nofailover = conf->tags.nofailover || conf->tags.novote;
    settings->failover_priority = (int32_t)conf->tags.failover_priority;
    settings->noloadbalance = conf->tags.noloadbalance;
    settings->balances_if_delayed = conf->tags.balances_if_delayed;
    settings->nosync = conf->tags.nosync;
    settings->sync_priority = (int32_t)conf->tags.sync_priority;
    settings->nostream = conf->tags.nostream;
    settings->clonefrom = conf->tags.clonefrom;
    text_copy_cut(
        settings->replicatefrom, sizeof settings->replicatefrom,
        conf->tags.replicatefrom == NULL ? "" : conf->tags.replicatefrom);
    settings->has_pooler = conf->pgbouncer.hosts != NULL && conf->pgbouncer.hosts->count > 0;
    settings->hold_after_crash_ms = (uint64_t)conf->pgbouncer.hold_after_crash_ms;
    settings->hold_patience_ms = (uint64_t)conf->pgbouncer.pause_timeout_ms;
    settings->awaits_logins = true;
    settings->holds_logins = conf->vip != NULL && conf->vip_hold_logins;
    settings->kill_budget_ms =
        conf->guard.kill_budget_ms == CONF_UNSET ? 0 : (uint64_t)conf->guard.kill_budget_ms;
    /* A cluster that begins with a copy of another one's data is new. */
    settings->initial_config = daemon->has_foreign_data && daemon->new_config != NULL
                                   ? daemon->new_config
                                   : daemon->initial_config;
    settings->new_config = daemon->new_config;
    settings->kept_config = daemon->kept_config;
    settings->is_kept_config_damaged = daemon->is_kept_config_damaged;
    settings->initial_dynamic = daemon->initial_dynamic;
    write_tags(&conf->tags, settings->tags, sizeof settings->tags);
}

/* conf/limits.c allows only as many as fit. */
static void fill_accepted(const struct node *list, struct ha_dynamic *dynamic)
{
    struct text lines;

    text_init(&lines, dynamic->accepted, sizeof dynamic->accepted);
    for (const struct node *at = list == NULL ? NULL : list->first; at != NULL; at = at->next) {
        text_addf(&lines, "%s\n", node_text(at));
    }
    if (text_overflowed(&lines)) {
        dynamic->accepted[0] = '\0'; /* A line that is cut off might accept more than is meant. */
        log_warning("dynamic configuration: accept_findings is too long, and has no effect");
    }
}

/* The part of it on which decisions depend. */
static void fill_dynamic(const struct conf_effective *effective, struct ha_dynamic *dynamic)
{
    const struct conf_dynamic *conf = &effective->dynamic;
    const struct conf_postgresql *postgresql = &effective->postgresql;

    *dynamic = (struct ha_dynamic){
        .ttl_ms = (uint64_t)conf->ttl_ms,
        .retry_timeout_ms = (uint64_t)conf->retry_timeout_ms,
        .maximum_lag_bytes = (uint64_t)conf->maximum_lag_on_failover_bytes,
        .primary_start_timeout_ms = (uint64_t)conf->primary_start_timeout_ms,
        .primary_stop_timeout_ms = (uint64_t)conf->primary_stop_timeout_ms,
        .primary_probe_timeout_ms = (uint64_t)conf->primary_probe_timeout_ms,
        .sync_mode = (enum ha_sync_mode)conf->synchronous_mode,
        .sync_strict = conf->synchronous_mode_strict,
        .cross_site = (enum sites_mode)conf->synchronous_cross_site,
        .strict_reads = conf->strict_reads,
        .sync_node_count = (uint32_t)conf->synchronous_node_count,
        .maximum_sync_lag_bytes = conf->maximum_lag_on_syncnode_bytes <= 0
                                      ? UINT64_MAX
                                      : (uint64_t)conf->maximum_lag_on_syncnode_bytes,
        .keeps_primary = conf->keep_primary_after_crash,
        .failsafe_mode = conf->failsafe_mode,
        .pause = conf->pause,
        .use_pg_rewind = postgresql->use_pg_rewind,
        .clone_after_failed_rewind = postgresql->remove_data_directory_on_rewind_failure,
        .clone_diverged = postgresql->remove_data_directory_on_diverged_timelines,
        .clone_without_wal = postgresql->remove_data_directory_on_missing_wal,
        .clone_without_primary = method_any_needs_no_primary(postgresql),
        .standby_cluster = conf->standby_cluster.active,
    };
    fill_accepted(conf->accept_findings, dynamic);
    if (conf->operation.kind != NULL) {
        text_copy_short(
            dynamic->operation.kind, sizeof dynamic->operation.kind, conf->operation.kind);
        text_copy_short(
            dynamic->operation.node, sizeof dynamic->operation.node, conf->operation.node);
        text_copy_short(
            dynamic->operation.back, sizeof dynamic->operation.back, conf->operation.back);
    }
}

static enum status read_effective(
    struct daemon *daemon, const char *json, size_t size, struct conf_effective **effective,
    struct err *err)
{
    enum status status;

    problems_init(&daemon->problems);
    status =
        conf_effective_create(&daemon->conf.conf, json, size, &daemon->problems, effective, err);

    for (uint32_t i = 0; i < daemon->problems.count; i++) {
        log_warning("dynamic configuration: %s", daemon->problems.items[i].text);
    }
    return status;
}

/* A watchdog counts whole seconds. Within a ttl with a fraction it could fire only before the lease
 * ends, so the ttl grows. The wish of Raft's leader counts, and the primary becomes that leader. */
static uint64_t fit_to_watchdog(const struct conf_watchdog *watchdog, uint64_t ttl_ms)
{
    const bool would_be_late =
        ttl_ms % 1000 != 0 && watchdog->mode != CONF_WATCHDOG_OFF &&
        file_is_writable(watchdog->device != NULL ? watchdog->device : "/dev/watchdog");

    return would_be_late ? ((ttl_ms / 1000) + 1) * 1000 : ttl_ms;
}

bool settings_configure(void *owner, const char *json, size_t size, struct ha_dynamic *dynamic)
{
    struct daemon *daemon = owner;
    struct conf_effective *old = daemon->effective;
    struct err err;
    const enum status status = read_effective(daemon, json, size, &daemon->effective, &err);

    if (daemon->local != NULL) {
        local_configure(daemon->local, &daemon->conf.conf, daemon->effective);
    }
    conf_effective_destroy(old);
    if (status != STATUS_OK) {
        log_error(
            "could not read the dynamic configuration: %s; PostgreSQL runs with the default "
            "settings, and everything else is unchanged",
            err.text);
        return false;
    }
    fill_dynamic(daemon->effective, dynamic);
    dynamic->ttl_ms = fit_to_watchdog(&daemon->conf.conf.watchdog, dynamic->ttl_ms);
    dynamic->sync_only_in_file =
        conf_begins_synchronous(&daemon->conf.conf) &&
        tree_get(daemon->effective->dynamic.root, "synchronous_mode") == NULL;
    return true;
}

void settings_renew(struct daemon *daemon)
{
    const struct cluster *cluster = ha_cluster(engine_ha(daemon->engine));
    struct ha_dynamic dynamic;

    if (cluster->config_version == 0) {
        (void)settings_configure(daemon, "{}", 2, &dynamic);
    } else if (settings_configure(daemon, cluster->config, cluster->config_size, &dynamic)) {
        daemon_feed(daemon, (struct ha_event){.kind = HA_EVENT_DYNAMIC, .dynamic = &dynamic});
    }
}

/* The caller frees `*json`, which is NULL after a failure. */
static enum status print_first_config(const struct node *dcs, char **json, struct err *err)
{
    enum status status;
    struct text text;

    *json = malloc(CLUSTER_CONFIG_SIZE);
    ASSERT(*json != NULL);
    text_init(&text, *json, CLUSTER_CONFIG_SIZE);
    status = tree_json_print(dcs, 0, &text, err);
    if (status == STATUS_OK && text_overflowed(&text)) {
        status = ERR(err, INVALID, "bootstrap.dcs: longer than %u bytes", CLUSTER_CONFIG_SIZE);
    }
    if (status != STATUS_OK) {
        free(*json);
        *json = NULL;
    }
    return status;
}

#define NEW_VALUES_BYTES ((size_t)16 << 10) /* Of the tree, for what a new cluster adds. */

/* `dcs`, which may be NULL, with the values of a new cluster. `*json` stays NULL if there is none
 * to add. */
static enum status complete_first_config(
    const struct daemon *daemon, const struct node *dcs, char **json, struct err *err)
{
    const struct node *own = tree_get(daemon->conf.root, "postgresql");
    const bool has_authority = daemon->conf.conf.tls.authority_secret != NULL;
    const size_t size = daemon->conf.tree.used + NEW_VALUES_BYTES;
    void *memory = malloc(size);
    enum status status = STATUS_OK;
    struct node *copy;
    struct tree tree;
    bool differs;

    ASSERT(memory != NULL);
    tree_init(&tree, memory, size);
    copy = dcs == NULL ? tree_map(&tree) : tree_copy(&tree, dcs);
    differs = copy != NULL && new_cluster_complete(&tree, copy, own, has_authority);
    if (tree_full(&tree)) {
        status = ERR(err, FULL, "bootstrap.dcs: too large; shorten its longest lists");
    } else if (differs) {
        status = print_first_config(copy, json, err);
    }
    free(memory);
    return status;
}

/* The first version of the dynamic configuration as text. NULL, and defaults, without any. */
static enum status take_first_config(struct daemon *daemon, const struct node *dcs, struct err *err)
{
    char *config = NULL;
    enum status status = dcs == NULL ? STATUS_OK : print_first_config(dcs, &config, err);

    if (status == STATUS_OK) {
        const char *json = config == NULL ? "{}" : config;
        struct conf_effective *effective;

        status = read_effective(daemon, json, strlen(json), &effective, err);
        fill_dynamic(effective, &daemon->initial_dynamic);
        conf_effective_destroy(effective);
    }
    if (status == STATUS_OK) {
        status = complete_first_config(daemon, dcs, &daemon->new_config, err);
    }
    if (status == STATUS_OK) {
        daemon->initial_config = config;
    } else {
        free(config);
    }
    return status;
}

static void take_spelling(char address[RAFT_ADDRESS_SIZE], const struct raft_member *member)
{
    if (address_same(address, member->address)) {
        text_copy_cut(address, RAFT_ADDRESS_SIZE, member->address);
    }
}

/* The id of a member is the hash of its address as it was first written. So the store's spelling
 * counts, whatever the settings say today. */
static void keep_spellings(struct daemon *daemon, const struct raft_loaded *loaded)
{
    struct raft_config config = loaded->snapshot.config;

    for (uint32_t i = 0; i < loaded->entry_count; i++) {
        const struct raft_entry *entry = &loaded->entries[i];
        struct raft_config newer;
        struct err err; /* The store has refused such an entry already. */

        if (entry->kind == RAFT_ENTRY_CONFIG &&
            raft_config_decode(entry->data, entry->size_bytes, &newer, &err) == STATUS_OK) {
            config = newer;
        }
    }
    for (uint32_t i = 0; i < config.count; i++) {
        if (config.members[i].incarnation == loaded->hard.incarnation) {
            take_spelling(daemon->self_address, &config.members[i]);
        }
        for (uint32_t k = 0; k < daemon->partner_count; k++) {
            take_spelling(daemon->partners[k], &config.members[i]);
        }
    }
}

enum status settings_take_first(
    struct daemon *daemon, const struct raft_loaded *loaded, struct err *err)
{
    /* A store that was emptied has still a mark beside it. */
    const bool is_new = loaded->hard.cluster_id == 0 && loaded->mark.incarnation == 0;
    struct conf_file *file = &daemon->conf;
    enum status status;

    keep_spellings(daemon, loaded);
    problems_init(&daemon->problems);
    conf_check_new(&file->conf, &file->tree, &daemon->problems);
    daemon_report_problems(&daemon->problems, is_new);
    status = daemon->problems.error_count == 0
                 ? take_first_config(daemon, file->conf.bootstrap.dcs, err)
                 : ERR(err, INVALID, "a new cluster cannot be created with these settings");
    kept_config_open(daemon, loaded->hard.cluster_id != 0);
    return status == STATUS_OK || is_new ? status : take_first_config(daemon, NULL, err);
}

/* guard.program, or else the one beside this program. */
static enum status find_guard(struct daemon *daemon, struct err *err)
{
    char self[sizeof daemon->guard_path];
    size_t size = sizeof self;
    char *slash;
    int rc;

    if (daemon->conf.conf.guard.program != NULL) {
        return text_copy(
                   daemon->guard_path, sizeof daemon->guard_path, daemon->conf.conf.guard.program)
                   ? STATUS_OK
                   : ERR(err, INVALID, "guard.program: too long");
    }
    rc = uv_exepath(self, &size);
    if (rc != 0) {
        return ERR(err, IO, "could not find the path of this program: %s", uv_strerror(rc));
    }
    slash = strrchr(self, '/');
    ASSERT(slash != NULL);
    *slash = '\0';
    return path_print(daemon->guard_path, sizeof daemon->guard_path, "%s/" GUARD_NAME, self)
               ? STATUS_OK
               : ERR(err, INVALID, "the path of this program is too long");
}

enum status settings_take(struct daemon *daemon, struct err *err)
{
    enum status status = join_addresses(daemon, err);

    if (status == STATUS_OK) {
        /* Until that of the cluster is known. */
        status = read_effective(daemon, "{}", 2, &daemon->effective, err);
    }
    return status == STATUS_OK ? find_guard(daemon, err) : status;
}
