#include "findings/judge.h"

#include "base/text.h"
#include "findings/accept.h"

/* --- Symptoms. --- */

/* One finding hides another only if it stands here: both are about one thing, and the first says
 * more. */
static const struct {
    enum finding_code cause;
    enum finding_code symptom;
    bool keeps_text; /* The symptom matters, and only its remedy is wrong or redundant. */
} symptoms[] = {
  /* clang-format off */
    {FINDING_DATA_BROKEN,            FINDING_DATA_FAULT,             false},
    {FINDING_DATA_BROKEN,            FINDING_CLONE_HELD_BACK,        false},
    {FINDING_CANNOT_SERVE,           FINDING_ALL_LOGINS_FAIL,        false},
    {FINDING_DISK_FULL,              FINDING_DISK_NEARLY_FULL,       true},
    {FINDING_DISK_FULL,              FINDING_WAL_VOLUME_NEARLY_FULL, false},
    {FINDING_WAL_VOLUME_NEARLY_FULL, FINDING_DISK_NEARLY_FULL,       true},
    {FINDING_RESTARTS_FOR_SLOTS,     FINDING_NOT_STREAMING,          false},
    {FINDING_RESTARTS_FOR_SLOTS,     FINDING_SLOT_COPY_UNREADY,      false},
    {FINDING_RESTARTS_FOR_UPDATE,    FINDING_NOT_STREAMING,          false},
    {FINDING_QUERY_HOLDS_REPLAY,     FINDING_REPLAY_STANDS,          false},
    {FINDING_SESSION_BLOCKS,         FINDING_REPLAY_STANDS,          false},
    {FINDING_ARCHIVE_DIVERGED,       FINDING_NO_WAL_SINCE_DEMOTION,  false},
    {FINDING_ARCHIVE_LACKS_WAL,      FINDING_NO_WAL_SINCE_DEMOTION,  false},
    {FINDING_RESTORE_HANGS,          FINDING_NO_WAL_SINCE_DEMOTION,  false},
    {FINDING_SYNC_OVERRIDDEN,        FINDING_SOME_COMMITS_ASYNC,     false},
    {FINDING_SYNC_COMMIT_OFF,        FINDING_SOME_COMMITS_ASYNC,     false},
    {FINDING_COMMITS_WAIT,           FINDING_SYNC_NOT_YET,           false},
    {FINDING_PORT_CLOSED,            FINDING_COMMITS_WAIT,           true},
    {FINDING_PORT_CLOSED,            FINDING_NO_SYNC_REPLICA,        true},
    {FINDING_PAUSED_REPLICA_AWAITED, FINDING_COMMITS_WAIT,           true},
    {FINDING_PAUSED_REPLICA_AWAITED, FINDING_NO_SYNC_REPLICA,        true},
    {FINDING_PRIMARY_ALONE,          FINDING_NO_SYNC_REPLICA,        true},
    {FINDING_POOLER_NOT_ENABLED,     FINDING_POOLER_DOWN,            false},
    {FINDING_POOLER_NOT_ENABLED,     FINDING_POOLER_RULES_STALE,     false},
  /* clang-format on */
};

/* False if nothing of `finding` is left to show. */
static bool drop_symptom(const struct findings *found, struct finding *finding)
{
    for (size_t i = 0; i < ARRAY_SIZE(symptoms); i++) {
        if (symptoms[i].symptom == finding->code && findings_find(found, symptoms[i].cause, NULL)) {
            if (!symptoms[i].keeps_text) {
                return false;
            }
            finding->remedy[0] = '\0';
        }
    }
    return true;
}

/* --- In a daemon. --- */

static bool is_accepted(const struct party *party, const struct finding *one)
{
    return party->accepted != NULL && accept_names(party->accepted, party->name, one);
}

void judge_one(struct party *party, struct finding *one)
{
    /* Nobody can accept that there is no primary, or that a node is down. */
    const bool is_failure = (party->is_down && (one->traits & FINDING_STATE) != 0) ||
                            (one->topic == TOPIC_CLUSTER && one->level == FINDING_WRONG);
    const bool is_outage = party->has_clients && (one->traits & FINDING_OUTAGE) != 0;

    if (!is_failure && is_accepted(party, one)) {
        one->level = FINDING_NOTE;
        one->traits = (one->traits | FINDING_ACCEPTED) & ~(uint32_t)FINDING_URGENT;
    } else if (is_failure || is_outage) {
        one->level = FINDING_WRONG;
        party->has_outage |= is_outage;
    }
    /* The worst finding of a primary that is down stands for that, whatever its own level is. */
    if (party->has_clients && one->level != FINDING_NOTE &&
        (is_outage || (party->is_down && (is_failure || !party->has_problem)))) {
        one->traits |= FINDING_URGENT;
    }
    party->has_problem |= one->level != FINDING_NOTE;
}

void judge_all(struct party *party, const struct findings *found, struct findings *judged)
{
    struct finding one;

    *judged = (struct findings){0};
    for (size_t at = 0; findings_next(found, &at, &one);) {
        if (drop_symptom(found, &one)) {
            judge_one(party, &one);
            findings_put(judged, &one);
        }
    }
    findings_merge_left_out(judged, found);
}

/* --- In `check`. --- */

static const struct {
    const char *label;
    enum finding_level level;
} shared[FINDING_UNKNOWN + 1] = {
#define SHARED(code, topic, level, in_check, label, ...) \
    [FINDING_##code] = {label, FINDING_##in_check},
#include "findings/table.h"
};

const char *judge_shared_label(enum finding_code code)
{
    return shared[code].label;
}

enum finding_level judge_level_in_check(const struct finding *one)
{
    return shared[one->code].label != NULL ? shared[one->code].level : one->level;
}

bool judge_accepts_in_check(const struct party *party, const char *name, const char *subject)
{
    const enum finding_code code = finding_code_of(name);
    const enum finding_topic topic = finding_topic_of(code);
    struct finding one;

    if (topic != TOPIC_CHECK_HERE && topic != TOPIC_CHECK_CLUSTER && topic != TOPIC_OUTLOOK &&
        shared[code].label == NULL) {
        return false;
    }
    finding_make(&one, code);
    text_copy_cut(one.subject, sizeof one.subject, subject);
    return (one.traits & FINDING_OUTAGE) == 0 && is_accepted(party, &one);
}
