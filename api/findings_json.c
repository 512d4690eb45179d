#include "api/findings_json.h"

#include "api/values_json.h"
#include "base/text.h"
#include "ha/findings/outlook.h"

static void put_unless_empty(json_t *item, const char *key, const char *text)
{
    if (text[0] != '\0') {
        put(item, key, clean_string(text));
    }
}

static json_t *make_finding(const char *member, const struct finding *one, bool with_details)
{
    json_t *item = json_object();
    char topic[FINDING_NAME_SIZE];

    put(item, "code", clean_string(one->name));
    put(item, "level", clean_string(finding_level_name(one->level)));
    put(item, "topic", clean_string(finding_topic_name(one->topic, topic)));
    put_unless_empty(item, "member", member);
    put_unless_empty(item, "subject", one->subject);
    put(item, "text", clean_string(one->text));
    put_unless_empty(item, "remedy", one->remedy);
    put_unless_empty(item, "detail", with_details ? one->detail : "");
    if ((one->traits & FINDING_ACCEPTED) != 0) {
        put(item, "accepted", json_true());
    }
    if ((one->traits & FINDING_URGENT) != 0) {
        put(item, "urgent", json_true());
    }
    return item;
}

static void append_level(
    json_t *items, const char *member, const struct findings *list, int level, bool with_details)
{
    struct finding one;

    for (size_t at = 0; findings_next(list, &at, &one);) {
        if ((int)one.level == level) {
            append(items, make_finding(member, &one, with_details));
        }
    }
}

void findings_put_json(json_t *root, const struct ha_view *view, bool with_details)
{
    json_t *items = json_array();
    uint64_t left_out = findings_left_out(&view->findings);

    for (int level = FINDING_WRONG; level >= FINDING_NOTE; level--) {
        append_level(items, "", &view->findings, level, with_details);
        for (uint32_t i = 0; i < view->member_count; i++) {
            const struct ha_member_view *member = &view->members[i];

            append_level(items, member->member.name, &member->findings, level, with_details);
        }
    }
    for (uint32_t i = 0; i < view->member_count; i++) {
        left_out += findings_left_out(&view->members[i].findings);
    }
    put(root, "findings", items);
    put(root, "findings_left_out", integer(left_out));
}

static void append_finding(void *items, const char *member, const struct finding *one)
{
    append(items, make_finding(member, one, false));
}

static const char *text_of(const json_t *object, const char *key)
{
    const char *value = json_string_value(json_object_get(object, key));

    return value == NULL ? "" : value;
}

void findings_put_outlook(json_t *root, const struct show *show, bool is_paused)
{
    const json_t *losses = json_object_get(root, "losses");
    const struct outlook outlook = {
        .view = show->view,
        .scope = show->scope,
        .is_paused = is_paused,
        .take = append_finding,
        .owner = json_array(),
    };

    for (size_t i = 0; i < json_array_size(losses); i++) {
        const json_t *loss = json_array_get(losses, i);

        outlook_collect_loss(
            &outlook, text_of(loss, "node"), text_of(loss, "text"),
            text_equal(text_of(loss, "state"), "certain"));
    }
    outlook_collect(&outlook);
    if (json_array_size(outlook.owner) > 0) {
        put(root, "outlook", outlook.owner);
    } else {
        json_decref(outlook.owner);
    }
}
