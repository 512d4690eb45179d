/*
 * What the caller of POST /reload is told. The daemon knows at once whether it has taken its
 * settings, and PostgreSQL says a moment later what it refuses of them.
 */
#include <string.h>

#include "api/server_uv.h"
#include "base/bytes.h"
#include "base/name.h"
#include "base/text.h"
#include "daemon/daemon_impl_uv.h"

#define ANSWER_SIZE 8192

/* NULL: PostgreSQL is being asked. */
static const char *find_refusals(const struct daemon *daemon)
{
    return daemon->local == NULL ? "" : local_refusals(daemon->local);
}

static uint64_t hash_refusals(const char *refusals)
{
    return hash64(HASH64_SEED, refusals, strlen(refusals));
}

void reload_begin(struct daemon *daemon)
{
    const char *refusals = find_refusals(daemon);

    daemon->reloaded.failure[0] = daemon->reloaded.waiting[0] = '\0';
    if (refusals != NULL) {
        daemon->reloaded.refusals_before = hash_refusals(refusals);
    }
}

void reload_add_failure(struct daemon *daemon, const char *text)
{
    static const char more[] = "the log of the daemon has more\n";
    char *failure = daemon->reloaded.failure;
    const size_t used = strlen(failure);
    struct text rest;

    if (text_ends_with(failure, more)) {
        return;
    }
    text_init(&rest, &failure[used], sizeof daemon->reloaded.failure - used);
    if (strlen(text) + 1 + sizeof more <= sizeof daemon->reloaded.failure - used) {
        text_addf(&rest, "%s\n", text);
    } else {
        text_add(&rest, more);
    }
}

void reload_answer_later(struct daemon *daemon, uint64_t id)
{
    daemon->reloaded.ask_id = id;
}

/* What PostgreSQL had refused before is no failure of this reload: it may stand in the
 * configuration of the cluster since an older version of PostgreSQL. */
void reload_answer(struct daemon *daemon)
{
    struct reloaded *last = &daemon->reloaded;
    const char *refusals = last->ask_id == 0 ? NULL : find_refusals(daemon);
    char answer[ANSWER_SIZE];
    struct text text;

    if (last->ask_id == 0 || daemon->api == NULL ||
        (refusals == NULL && last->failure[0] == '\0')) {
        return;
    }
    text_init(&text, answer, sizeof answer);
    if (last->failure[0] != '\0') {
        text_addf(&text, "reload failed: %s", last->failure);
    } else if (refusals[0] != '\0') {
        text_addf(
            &text, "reload %s PostgreSQL refuses these settings, and all others are in effect:\n%s",
            hash_refusals(refusals) != last->refusals_before ? "failed:" : "scheduled, but",
            refusals);
    } else if (last->waiting[0] != '\0') {
        text_addf(
            &text,
            "reload scheduled, but %s takes effect only when the daemon starts again; run "
            "`" CTL_NAME " restart-daemon` there",
            last->waiting);
    } else {
        text_add(&text, "reload scheduled");
    }
    api_reply(daemon->api, last->ask_id, 202, answer);
    last->ask_id = 0;
}
