#include "cli/output/why.h"

#include <inttypes.h>
#include <string.h>

#include "base/act.h"
#include "base/amount.h"
#include "base/name.h"
#include "base/when.h"
#include "cli/member.h"
#include "cli/output/visible.h"

#define LABEL_WIDTH 10
#define LATER_MAX   5 /* Events below a story, or below the history. */

typedef bool event_filter(const struct node *event);

static bool is_kind(const struct node *event, const char *kind)
{
    return text_equal(member_field(event, "kind"), kind);
}

static bool is_about_primary(const struct node *event)
{
    return is_kind(event, "change") || is_kind(event, "no_primary") || is_kind(event, "suspension");
}

/* A suspension that has ended in a change belongs to the story of that change. */
static bool has_ended_in_change(const struct node *events, const struct node *event)
{
    const uint64_t since_ms = member_number(event, "time_ms");

    for (const struct node *one = events->first; one != NULL; one = one->next) {
        if (member_number(one, "from_epoch") == member_number(event, "epoch") &&
            member_number(one, "time_ms") <= since_ms + member_number(event, "duration_ms")) {
            return true;
        }
    }
    return false;
}

const struct node *why_find(const struct node *events, uint64_t epoch)
{
    for (const struct node *event = events->first; event != NULL; event = event->next) {
        const bool is_change = tree_child(event, "from_epoch") != NULL;
        const uint64_t to = member_number(event, "epoch");
        const uint64_t from = member_number(event, "from_epoch");

        if (epoch == 0
                ? is_change || (is_about_primary(event) && !has_ended_in_change(events, event))
                : is_change &&
                      (epoch == to ? epoch != from : from != 0 && from < epoch && epoch < to)) {
            return event;
        }
    }
    return NULL;
}

static void add_time(const struct node *event, struct text *out)
{
    struct when when;

    when_from_wall_ms(member_number(event, "time_ms"), 0, &when);
    text_addf(
        out, "%04d-%02d-%02d %02d:%02d:%02d UTC", when.year, when.month, when.day, when.hour,
        when.minute, when.second);
}

static void add_row(const struct node *event, const char *indent, struct text *out)
{
    text_add(out, indent);
    add_time(event, out);
    text_add(out, "  ");
    if (is_kind(event, "change")) {
        text_addf(out, "Epoch %" PRIu64 ": ", member_number(event, "epoch"));
    }
    visible_add(out, member_field(event, "text"));
    if (member_field(event, "cause_text")[0] != '\0') {
        text_add(out, member_flag(event, "duration_is_minimum") ? ", at least " : ", ");
        amount_add_span(out, member_number(event, "duration_ms"));
        if (member_number(event, "duration_max_ms") != 0) {
            text_add(out, " and at most ");
            amount_add_span(out, member_number(event, "duration_max_ms"));
        }
        text_add(
            out,
            member_flag(event, "standby_cluster") ? " without a leader (" : " without writes (");
        visible_add(out, member_field(event, "cause_text"));
        text_add(out, ")");
    }
    text_add(out, "\n");
}

/* Adds the newest `most` of the events from `first` up to `end` that pass the filter, oldest first.
 * Returns how many have passed. */
static uint32_t add_rows(
    const struct node *first, const struct node *end, event_filter *passes, uint32_t most,
    const char *indent, struct text *out)
{
    const struct node *oldest = NULL;
    uint32_t count = 0;

    for (const struct node *one = first; one != NULL && one != end; one = one->next) {
        oldest = passes(one) && ++count <= most ? one : oldest;
    }
    for (; oldest != NULL && oldest != first->previous; oldest = oldest->previous) {
        if (passes(oldest)) {
            add_row(oldest, indent, out);
        }
    }
    return count;
}

/* The story has told the others already. The crash of a replica has no epoch. */
static bool is_aftermath(const struct node *event)
{
    const bool is_crash = is_kind(event, ACT_CRASH) || is_kind(event, ACT_OOM_KILL);

    return !(is_crash && member_number(event, "epoch") != 0) && !is_kind(event, "request") &&
           !is_kind(event, "change") && !member_flag(event, "ongoing");
}

static void add_lines(const struct node *event, struct text *out)
{
    for (const struct node *line = member_first(event, "lines"); line != NULL; line = line->next) {
        const char *label = member_field(line, "label");
        const uint32_t width = visible_width(label, strlen(label)) + 1;

        text_add(out, "  ");
        visible_add(out, label);
        text_addf(out, ":%*s", width < LABEL_WIDTH ? (int)(LABEL_WIDTH - width) : 1, "");
        visible_add(out, member_field(line, "text"));
        text_add(out, "\n");
    }
}

void why_add_story(const struct node *events, const struct node *event, struct text *out)
{
    const struct node *first = events->first;
    uint32_t count;

    if (!member_flag(event, "ongoing")) {
        text_addf(out, "Epoch %" PRIu64 ", ", member_number(event, "epoch"));
        add_time(event, out);
        text_add(out, ": ");
    }
    visible_add(out, member_field(event, "text"));
    text_add(out, "\n");
    add_lines(event, out);
    for (const struct node *one = first; one != event; one = one->next) {
        first = is_kind(one, "change") ? one->next : first;
    }
    count = add_rows(first, event, is_aftermath, 0, "", out);
    if (count > 0) {
        text_add(out, "Afterwards:\n");
        (void)add_rows(first, event, is_aftermath, LATER_MAX, "  ", out);
    }
    if (count > LATER_MAX) {
        text_addf(
            out, "  `" CTL_NAME " why --all` shows %" PRIu32 " more before these.\n",
            count - LATER_MAX);
    }
}

void why_add_all(const struct node *events, struct text *out)
{
    for (const struct node *one = events->last; one != NULL; one = one->previous) {
        add_row(one, "", out);
    }
}

static bool is_interruption(const struct node *event)
{
    return is_kind(event, "change")
               ? text_equal(member_field(event, "from"), member_field(event, "to"))
               : is_about_primary(event);
}

void why_add_interruptions(const struct node *events, struct text *out)
{
    if (add_rows(events->first, NULL, is_interruption, LATER_MAX, " ", out) > LATER_MAX) {
        text_add(out, " `" CTL_NAME " why --all` shows the earlier ones.\n");
    }
}
