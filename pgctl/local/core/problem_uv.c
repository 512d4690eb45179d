#include "pgctl/local/core/problem_uv.h"

#include "base/log.h"
#include "findings/accept.h"
#include "pgctl/local/core/wake_uv.h"

/* clang-format off */
/* What the log says. A topic without a row is logged where it is found, with more detail. */
static const struct {
    bool is_logged;
    bool is_error;
    const char *at_its_end; /* NULL: nothing. */
} topics[TOPIC_OTHER] = {
    [TOPIC_FILES] = {.is_logged = true},
    [TOPIC_ROOM] = {.is_logged = true, .at_its_end = "the disk has free space again"},
    [TOPIC_LOGIN] = {.is_logged = true, .at_its_end = "logins succeed again"},
    [TOPIC_ADDRESS] = {.is_logged = true, .is_error = true},
    [TOPIC_ARCHIVE] =
        {.is_logged = true, .at_its_end = "WAL archiving is no longer stuck"},
    [TOPIC_OVERFLOW] = {.is_logged = true},
    [TOPIC_SLOT_CONSUMERS] = {.is_logged = true},
    [TOPIC_BACKUP] = {.is_logged = true},
    [TOPIC_BACKUP_WAL] = {.is_logged = true},
    [TOPIC_SNAPSHOT] = {.is_logged = true},
    [TOPIC_SLOTS] = {.is_logged = true, .at_its_end = "the logical slots are healthy again"},
    [TOPIC_LOCALE] = {.is_logged = true},
    [TOPIC_PROGRAMS] = {.is_logged = true},
};
/* clang-format on */

static void log_news(
    enum finding_topic topic, const struct findings *before, const struct findings *now)
{
    const enum log_level level = topics[topic].is_error ? LOG_ERROR : LOG_WARNING;
    char sentence[FINDING_SENTENCE_SIZE];
    struct finding one;

    for (size_t at = 0; findings_next(now, &at, &one);) {
        if (one.topic == topic && !findings_contain(before, &one)) {
            log_write(
                one.level == FINDING_NOTE ? LOG_INFO : level, "%s",
                finding_sentence(&one, sentence, sizeof sentence));
        }
    }
    if (topics[topic].at_its_end != NULL && !findings_have_topic(now, topic)) {
        log_warning("%s", topics[topic].at_its_end);
    }
}

bool problem_tell(struct local *local, enum finding_topic topic, const struct findings *found)
{
    const struct findings before = local->facts.findings;

    if (!findings_replace(&local->facts.findings, topic, found)) {
        return false;
    }
    if (topics[topic].is_logged) {
        log_news(topic, &before, &local->facts.findings);
    }
    local_flush(local);
    return true;
}

bool problem_set_with(struct local *local, enum finding_code code, const char *const args[])
{
    struct findings found = {0};

    findings_add_with(&found, code, args);
    return problem_tell(local, finding_topic_of(code), &found);
}

bool problem_end(struct local *local, enum finding_topic topic)
{
    return problem_tell(local, topic, NULL);
}

bool problem_forget(struct local *local, enum finding_topic topic)
{
    const bool stood = findings_replace(&local->facts.findings, topic, NULL);

    if (stood) {
        local_flush(local);
    }
    return stood;
}

bool problem_stands(const struct local *local, enum finding_topic topic)
{
    return findings_have_topic(&local->facts.findings, topic);
}

const char *problem_quote(
    const struct local *local, enum finding_topic topic, char target[PG_TEXT_SIZE])
{
    struct finding one;

    for (size_t at = 0; findings_next(&local->facts.findings, &at, &one);) {
        if (one.topic == topic) {
            return finding_sentence(&one, target, PG_TEXT_SIZE);
        }
    }
    target[0] = '\0';
    return target;
}

bool problem_is_accepted(const struct local *local, enum finding_code code, const char *subject)
{
    const struct node *entries = local->dynamic.accept_findings;
    const struct node *at = entries == NULL ? NULL : entries->first;
    struct finding one;

    finding_make(&one, code, subject);
    while (at != NULL && !accept_names(node_text(at), local->conf->name, &one)) {
        at = at->next;
    }
    return at != NULL;
}
