#include "api/notice_json.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "api/events_json.h"
#include "api/findings_json.h"
#include "api/values_json.h"
#include "base/name.h"
#include "base/when.h"

#define LINE_SIZE 512
#define TEXT_SIZE ((size_t)256 << 10) /* More than all findings of all members. */

struct words {
    struct text id;
    struct text subject;
    struct text text;
};

static const char *field(const json_t *object, const char *key)
{
    const char *value = json_string_value(json_object_get(object, key));

    return value == NULL ? "" : value;
}

static void tell_change(
    json_t *root, const struct show *show, const struct notice *notice, struct words *words)
{
    const struct event_change *known = event_find_change(show->raft->events, notice->epoch);
    json_t *change = events_make_change(show, known);
    const json_t *lines = json_object_get(change, "lines");
    const char *slots = field(json_object_get(change, "loss"), "slots");

    text_addf(
        &words->id, "change/%" PRIu64 "/%s", notice->epoch,
        field(json_object_get(change, "loss"), "state"));
    text_add(&words->subject, field(change, "text"));
    if (notice->told == EVENT_TOLD_NO_LOSS) {
        text_add(&words->subject, slots[0] == '\0' ? ", nothing was lost" : ", no commit was lost");
    } else if (known->restored_timeline == 0) {
        text_addf(
            &words->subject, ", commits %s lost",
            notice->told == EVENT_TOLD_LOSS ? "were" : "may be");
    }
    if (slots[0] != '\0') {
        text_addf(&words->subject, "; %s", slots);
    }
    text_addf(&words->text, "%s\n", words->subject.data);
    if (known->told != EVENT_TOLD_NOTHING) {
        text_add(&words->text, "This change was reported earlier. Its data loss is now known.\n");
    }
    for (size_t i = 0; i < json_array_size(lines); i++) {
        const json_t *line = json_array_get(lines, i);

        text_addf(&words->text, "%s: %s\n", field(line, "label"), field(line, "text"));
    }
    put(root, "change", change);
}

static void tell_verdict(
    const json_t *root, const struct show *show, const struct notice *notice, struct words *words)
{
    /* A warning does not say that clients are served, because an outage is found only later. */
    static const char *const subjects[] = {
        [VERDICT_OK] = "No problem found any longer",
        [VERDICT_WARNING] = "Something needs attention",
        [VERDICT_WRONG] = "Clients are not served",
    };
    const json_t *findings = json_object_get(root, "findings");
    const bool is_ok = show->view->verdict.level == VERDICT_OK;

    text_addf(
        &words->id, "verdict/%s/%08" PRIx32 "-%" PRIx64,
        verdict_level_name(show->view->verdict.level), notice->verdict.sum,
        show->raft->events->told_verdict.rank);
    text_add(
        &words->subject, is_ok && notice->has_risk ? "No node would take over"
                         : is_ok && notice->lacks_writes
                             ? "The outage is no longer detected, but no client is writing"
                             : subjects[show->view->verdict.level]);
    text_addf(&words->subject, ", as seen by %s", show->name);
    text_addf(&words->text, "%s\n", words->subject.data);
    if (notice->has_risk) {
        text_addf(&words->text, "%s\n", show->view->forecast.text);
    }
    if (show->view->raft_leader == 0) {
        text_addf(
            &words->text, "%s has no quorum. If it is cut off, the other nodes may still serve.\n",
            show->name);
    }
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *one = json_array_get(findings, i);
        const char *member = field(one, "member");
        const char *remedy = field(one, "remedy");

        if (!text_equal(field(one, "level"), "note")) {
            text_addf(
                &words->text, "%s: %s%s%s%s%s\n", field(one, "level"), member,
                member[0] == '\0' ? "" : ": ", field(one, "text"), remedy[0] == '\0' ? "" : "; ",
                remedy);
        }
    }
}

/* Chat programs show the field `text`, whatever else there is. */
char *notice_print(const struct show *show, const struct notice *notice)
{
    char *text = malloc(TEXT_SIZE);
    json_t *root = json_object();
    char subject[LINE_SIZE];
    char id[LINE_SIZE];
    char time[WHEN_SIZE];
    struct words words;
    char *json;
    int length;

    ASSERT(text != NULL);
    text_init(&words.id, id, sizeof id);
    text_init(&words.subject, subject, sizeof subject);
    text_init(&words.text, text, TEXT_SIZE);
    text_addf(&words.id, "%s/", show->scope);
    text_addf(&words.subject, PRODUCT_NAME " %s: ", show->scope);
    when_print(show->wall_ms, 'T', time);
    put(root, "kind", json_string(notice->kind == NOTICE_CHANGE ? "change" : "verdict"));
    put(root, "cluster", clean_string(show->scope));
    put(root, "node", clean_string(show->name));
    put(root, "time", json_string(time));
    put(root, "level", json_string(verdict_level_name(show->view->verdict.level)));
    findings_put_json(root, show->view, false);
    findings_put_outlook(root, show, show->view->cluster->pause_index != 0);
    if (notice->kind == NOTICE_CHANGE) {
        tell_change(root, show, notice, &words);
    } else {
        tell_verdict(root, show, notice, &words);
    }
    text_flatten(subject); /* It may become the header of a mail. */
    put(root, "id", clean_string(id));
    put(root, "subject", clean_string(subject));
    put(root, "text", clean_string(text));
    json = json_dumps(root, 0);
    json_decref(root);
    free(text);
    ASSERT(json != NULL);
    length = asprintf(&text, "%s\n", json);
    ASSERT(length != -1);
    free(json);
    return text;
}
