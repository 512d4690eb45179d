#include "cli/support/timeline.h"

#include "cli/member.h"
#include "cli/output/why.h"

static bool have_same(const struct node *one, const struct node *other, const char *key)
{
    return text_equal(member_field(one, key), member_field(other, key));
}

/* Two versions of one change are both kept, because the node that was away may know its cause. */
static bool is_in(const struct node *all, const struct node *event)
{
    for (const struct node *one = all->first; one != NULL; one = one->next) {
        if (have_same(one, event, "time_ms") && have_same(one, event, "text") &&
            have_same(one, event, "cause_text")) {
            return true;
        }
    }
    return false;
}

void timeline_merge(struct tree *tree, struct node *all, const struct node *answer)
{
    for (const struct node *event = member_first(answer, "events"); event != NULL;
         event = event->next) {
        if (!is_in(all, event)) {
            tree_append(all, tree_copy(tree, event));
        }
    }
}

/* The newest time before `before_ms`; 0: there is none. */
static uint64_t find_time_before(const struct node *all, uint64_t before_ms)
{
    uint64_t found_ms = 0;

    for (const struct node *event = all->first; event != NULL; event = event->next) {
        const uint64_t time_ms = member_number(event, "time_ms");

        found_ms = time_ms < before_ms && time_ms > found_ms ? time_ms : found_ms;
    }
    return found_ms;
}

void timeline_add(struct tree *tree, const struct node *all, struct text *out)
{
    struct node *sorted = tree_list(tree);

    if (sorted == NULL) {
        return;
    }
    for (uint64_t time_ms = find_time_before(all, UINT64_MAX); time_ms != 0;
         time_ms = find_time_before(all, time_ms)) {
        for (const struct node *event = all->first; event != NULL; event = event->next) {
            if (member_number(event, "time_ms") == time_ms) {
                tree_append(sorted, tree_copy(tree, event));
            }
        }
    }
    why_add_all(sorted, out);
    for (const struct node *event = sorted->last; event != NULL; event = event->previous) {
        if (member_field(event, "cause_text")[0] != '\0') {
            text_add(out, "\n");
            why_add_story(sorted, event, out);
        }
    }
}
