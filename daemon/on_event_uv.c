#include "daemon/on_event_uv.h"

#include <stdlib.h>

#include "api/notice_json.h"
#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/log.h"
#include "base/time.h"
#include "daemon/daemon_impl_uv.h"
#include "daemon/surroundings_uv.h"
#include "pgctl/os/run_uv.h"

#define LOOK_EVERY_MS 1000
#define LIMIT_MS      60000

/* What the command says may have its URL, so only the log gets it. */
static void report(struct teller *teller, const struct run_result *failure)
{
    struct findings found = {0};
    char why[PG_TEXT_SIZE];

    if (failure != NULL) {
        run_explain(failure, why, sizeof why);
        log_warning("on_event failed, will retry: %s", why);
        findings_add(&found, FINDING_ON_EVENT_FAILED, finding_number((uint64_t)failure->exit_code));
    }
    daemon_report(teller->daemon, TOPIC_ON_EVENT, &found);
}

static void on_done(void *owner, const struct run_result *result)
{
    struct teller *teller = owner;

    teller->run = NULL;
    notices_done(
        &teller->notices, teller->store, &teller->notice, run_succeeded(result), clock_boot_ms(),
        clock_wall_ms());
    if (!teller->daemon->closing) {
        report(teller, run_succeeded(result) ? NULL : result);
    }
}

/* It gets no arguments, so that it may end with a URL. */
static void tell(struct teller *teller, const struct notice *notice, const struct ha_view *view)
{
    static const struct run_events events = {.done = on_done};
    struct daemon *daemon = teller->daemon;
    const struct api_raft raft = {.events = teller->store};
    const struct show show = {
        .view = view,
        .raft = &raft,
        .scope = daemon->conf.conf.scope,
        .name = daemon->conf.conf.name,
        .wall_ms = clock_wall_ms(),
    };
    char *json = notice_print(&show, notice);
    struct run_spec spec;

    if (daemon->local != NULL) {
        local_callback_spec(daemon->local, &spec);
    } else {
        run_spec_init(&spec);
    }
    spec.limit_ms = LIMIT_MS;
    spec.input = json;
    run_spec_arg(&spec, "/bin/sh");
    run_spec_arg(&spec, "-c");
    run_spec_arg(&spec, "%s", daemon->conf.conf.on_event);
    if (notice->kind == NOTICE_CHANGE) {
        log_info("running on_event for epoch %llu", (unsigned long long)notice->epoch);
    } else {
        log_info("running on_event for the verdict %s", verdict_level_name(view->verdict.level));
    }
    teller->notice = *notice;
    teller->run = run_start(&daemon->loop, &spec, &events, teller);
    free(json);
}

/* It hears nobody any more, and would report an outage of a cluster that is well. Raft forgets the
 * removal after seconds. `left_out_told` stays set until this node has a leader again. */
static bool was_removed(const struct daemon *daemon)
{
    const struct raft *raft = engine_raft(daemon->engine);

    return (daemon->left_out_told || raft_is_left_out(raft)) && !raft_is_retired(raft);
}

static void look(struct teller *teller, uint64_t now_ms)
{
    const struct daemon *daemon = teller->daemon;
    const struct ha *ha = engine_ha(daemon->engine);
    struct ha_view *view = malloc(sizeof *view);
    struct notice notice;

    ASSERT(view != NULL);
    ha_view(ha, now_ms, view);
    notice = notices_look(
        &teller->notices, teller->store,
        &(struct notice_moment){
            .now_ms = now_ms,
            .wall_ms = clock_wall_ms(),
            .delay_ms = (uint64_t)daemon->conf.conf.on_event_delay_ms,
            .place = notices_find_place(ha),
            .verdict = notices_sum_up(view),
            .age_ms = notices_find_age(view),
            .lacks_writes = notices_lack_writes(view),
            .risk_delay_ms =
                notices_find_risk(view) ? (uint64_t)daemon->conf.conf.on_event_risk_delay_ms : 0,
        });
    if (notice.kind != NOTICE_NONE && teller->run == NULL && !daemon->was_told_to_stop &&
        !was_removed(daemon)) {
        tell(teller, &notice, view);
    }
    free(view);
}

void teller_look(struct teller *teller)
{
    const char *command = teller->daemon->conf.conf.on_event;
    const uint64_t now_ms = clock_boot_ms();

    if (time_since(now_ms, teller->looked_ms) < LOOK_EVERY_MS) {
        return;
    }
    teller->looked_ms = now_ms;
    if (command != NULL && command[0] != '\0') {
        look(teller, now_ms);
    } else if (teller->store->tells_since_wall_ms != 0) {
        notices_rest(&teller->notices, teller->store);
        report(teller, NULL);
    }
}

void teller_close(struct teller *teller)
{
    if (teller->run != NULL) {
        run_kill(teller->run);
    }
}
