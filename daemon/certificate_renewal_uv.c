/*
 * The certificate is judged by the wall clock, which may jump at any time. So there is no timer for
 * the day of the renewal: a worker thread looks every few seconds.
 */
#include "daemon/certificate_renewal_uv.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/authority_gnutls.h"
#include "base/clock_sys.h"
#include "base/hosts_sys.h"
#include "base/log.h"
#include "conf/tls.h"
#include "daemon/surroundings_uv.h"

#define LOOK_EVERY_MS 10000

struct outcome {
    const char *change; /* Why a file was written; NULL: none was. */
    enum status status;
    struct err err;
};

struct renewal {
    struct daemon *daemon;
    uv_timer_t timer;
    uv_work_t work;
    bool is_looking;
    bool is_closed;  /* The timer. */
    uv_mutex_t lock; /* For `wish` and the files. A reload must not be undone by an older look. */
    struct authority_wish wish; /* Without a secret: the settings ask for nothing any more. */
    struct outcome looked;      /* The worker thread has it while it looks. */
    struct err failure;
};

/* --- What the certificate names --- */

static void add_name(const char *name, struct text *names)
{
    if (conf_tls_is_name(name) && !value_is_wildcard(name)) {
        text_addf(names, "%s\n", name);
    }
}

/* Each host of a list with commas, and the addresses that are known of it. */
static void add_hosts(const char *list, struct text *names)
{
    char host[HOSTS_NAME_SIZE];

    while (hosts_take_item(&list, host)) {
        struct hosts_found found = {.count = 0};

        add_name(host, names);
        if (hosts_is_name(host)) {
            hosts_peek(host, &found);
        }
        for (uint32_t i = 0; i < found.count; i++) {
            add_name(found.addresses[i], names);
        }
    }
}

static void add_list(const struct node *list, struct text *names)
{
    for (const struct node *at = list == NULL ? NULL : list->first; at != NULL; at = at->next) {
        char name[CONF_HOST_MAX];

        text_copy_cut(name, sizeof name, node_text(at) == NULL ? "" : at->text);
        name[strcspn(name, "/")] = '\0'; /* A vip has the length of its network. */
        add_name(name, names);
    }
}

/* What the settings say comes first, so that it has room even if names have many addresses. */
static void add_names(const struct conf *conf, struct text *names)
{
    char machine[UV_MAXHOSTNAMESIZE];
    size_t size = sizeof machine;

    add_name(conf->name, names);
    text_add(names, "localhost\n127.0.0.1\n::1\n");
    add_list(conf->tls.names, names);
    add_list(conf->vip, names);
    add_hosts(conf->restapi.connect_address.host, names);
    add_hosts(conf->postgresql.connect_address.host, names);
    add_hosts(conf->raft.self_addr.host, names);
    add_hosts(conf->restapi.listen.host, names);
    add_hosts(conf->postgresql.listen.host, names);
    if (uv_os_gethostname(machine, &size) == 0) {
        add_name(machine, names);
    }
}

static void make_wish(const struct conf *conf, struct authority_wish *wish)
{
    const struct conf_tls *tls = &conf->tls;
    struct text names;

    wish->secret[0] = '\0';
    if (tls->node_file == NULL) {
        return;
    }
    /* They all fit: the settings have been checked. */
    text_copy_cut(wish->secret, sizeof wish->secret, tls->authority_secret);
    text_copy_cut(
        wish->other_secret, sizeof wish->other_secret,
        tls->other_authority_secret == NULL ? "" : tls->other_authority_secret);
    text_copy_cut(wish->authority_file, sizeof wish->authority_file, tls->authority_file);
    text_copy_cut(wish->node_file, sizeof wish->node_file, tls->node_file);
    text_copy_cut(wish->subject, sizeof wish->subject, conf->name);
    text_init(&names, wish->names, sizeof wish->names);
    add_names(conf, &names);
}

/* --- Looks --- */

static void keep(const struct authority_wish *wish, struct outcome *outcome)
{
    *outcome = (struct outcome){.status = STATUS_OK};
    if (wish->secret[0] != '\0') {
        outcome->status = authority_keep(wish, clock_wall_ms(), &outcome->change, &outcome->err);
    }
}

/* The address of its API shows whether a member requires TLS. */
static void compare_members(const struct daemon *daemon, struct findings *found)
{
    const struct conf *conf = &daemon->conf.conf;
    const struct cluster *cluster = ha_cluster(engine_ha(daemon->engine));

    if (conf->witness || !conf_tls_serves_api(conf) || conf->tls.plain_http == CONF_PLAIN_ALL) {
        return;
    }
    for (uint32_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) {
        const struct cluster_member *member = &cluster->members[i];

        if (member->id != 0 && !member->witness && !text_equal(member->name, conf->name) &&
            text_starts_with(member->api_url, "http:")) {
            findings_add(found, FINDING_MEMBER_WITHOUT_TLS, member->name);
        }
    }
}

static void report(const struct renewal *renewal)
{
    struct findings found = {0};

    if (renewal->failure.text[0] != '\0') {
        findings_add(&found, FINDING_CERTIFICATE_NOT_RENEWED, renewal->failure.text);
    }
    if (conf_tls_is_unverified(&renewal->daemon->conf.conf)) {
        findings_add(&found, FINDING_TLS_NOT_VERIFIED);
    }
    compare_members(renewal->daemon, &found);
    daemon_report(renewal->daemon, TOPIC_TLS, &found);
}

static void note(struct renewal *renewal, const struct outcome *outcome)
{
    if (outcome->change != NULL) {
        log_info("the TLS files were rewritten, because %s", outcome->change);
    }
    if (outcome->status == STATUS_OK) {
        renewal->failure.text[0] = '\0';
    } else if (!text_equal(renewal->failure.text, outcome->err.text)) {
        renewal->failure = outcome->err;
        log_error("could not renew the certificate of this node: %s", outcome->err.text);
    }
    report(renewal);
}

static void work_look(uv_work_t *work)
{
    struct renewal *renewal = container_of(work, struct renewal, work);

    uv_mutex_lock(&renewal->lock);
    keep(&renewal->wish, &renewal->looked);
    uv_mutex_unlock(&renewal->lock);
}

static void free_if_done(struct renewal *renewal)
{
    if (renewal->is_closed && !renewal->is_looking) {
        uv_mutex_destroy(&renewal->lock);
        free(renewal);
    }
}

static void reload_pgbouncer(const struct daemon *daemon)
{
    if (daemon->pgbouncer != NULL) {
        pgbouncer_reload(daemon->pgbouncer);
    }
}

static void on_looked(uv_work_t *work, int status)
{
    struct renewal *renewal = container_of(work, struct renewal, work);
    struct daemon *daemon = renewal->daemon;
    const struct ha_local reload = {.kind = HA_LOCAL_RELOAD};

    ASSERT(status == 0); /* It is never cancelled. */
    renewal->is_looking = false;
    note(renewal, &renewal->looked);
    if (renewal->looked.change != NULL && !daemon->closing) {
        http_reload(daemon);
        reload_pgbouncer(daemon);
        settings_renew(daemon); /* PostgreSQL may have refused `ssl` for lack of the file. */
        daemon_feed(daemon, (struct ha_event){.kind = HA_EVENT_LOCAL, .local = &reload});
    }
    free_if_done(renewal);
}

static void on_timer(uv_timer_t *timer)
{
    struct renewal *renewal = container_of(timer, struct renewal, timer);
    int rc;

    if (renewal->is_looking) {
        return;
    }
    make_wish(&renewal->daemon->conf.conf, &renewal->wish);
    renewal->is_looking = true;
    rc = uv_queue_work(timer->loop, &renewal->work, work_look, on_looked);
    ASSERT(rc == 0); /* It refuses only a missing work function. */
}

/* --- The daemon's calls --- */

static struct renewal *open_renewal(struct daemon *daemon)
{
    struct renewal *renewal = calloc(1, sizeof *renewal);
    int rc;

    ASSERT(renewal != NULL);
    renewal->daemon = daemon;
    rc = uv_mutex_init(&renewal->lock);
    ASSERT(rc == 0);
    rc = uv_timer_init(&daemon->loop, &renewal->timer);
    ASSERT(rc == 0);
    rc = uv_timer_start(&renewal->timer, on_timer, LOOK_EVERY_MS, LOOK_EVERY_MS);
    ASSERT(rc == 0);
    return renewal;
}

void renewal_take_settings(struct daemon *daemon)
{
    const bool is_first = daemon->renewal == NULL;
    struct renewal *renewal;
    struct outcome outcome;

    if (is_first && daemon->conf.conf.tls.node_file == NULL) {
        return;
    }
    renewal = daemon->renewal = is_first ? open_renewal(daemon) : daemon->renewal;
    uv_mutex_lock(&renewal->lock);
    make_wish(&daemon->conf.conf, &renewal->wish);
    keep(&renewal->wish, &outcome);
    uv_mutex_unlock(&renewal->lock);
    note(renewal, &outcome);
    if (outcome.status != STATUS_OK) {
        reload_add_failure(daemon, outcome.err.text);
    }
    /* The last daemon may have ended between a renewal and this reload. */
    if (outcome.change != NULL || is_first) {
        reload_pgbouncer(daemon);
    }
}

static void on_closed(uv_handle_t *handle)
{
    struct renewal *renewal = container_of((uv_timer_t *)handle, struct renewal, timer);

    renewal->is_closed = true;
    free_if_done(renewal);
}

void renewal_close(struct daemon *daemon)
{
    if (daemon->renewal != NULL) {
        uv_close((uv_handle_t *)&daemon->renewal->timer, on_closed);
        daemon->renewal = NULL;
    }
}
