#include "cli/waiting.h"

#include <stdio.h>
#include <string.h>

#include "base/clock_sys.h"
#include "base/text.h"
#include "base/time.h"
#include "cli/member.h"
#include "pgfiles/position.h"

#define EVERY_MS 5000

void waiting_begin(struct waiting *waiting, struct ctl *ctl, const struct node *member)
{
    *waiting = (struct waiting){
        .ctl = ctl, .member = member_field(member, "name"), .asked_ms = clock_boot_ms()};
    waiting->moved_ms = waiting->asked_ms;
}

void waiting_note_progress(struct waiting *waiting, const struct node *member, uint64_t now_ms)
{
    static const char word[] = "recovering ";
    const char *title = strstr(member_field(member, "progress"), word);
    char segment[sizeof waiting->segment] = "";
    uint64_t lsn = 0;

    if (pg_lsn_parse(member_field(member, "replay_lsn"), &lsn) && lsn > waiting->place) {
        waiting->place = lsn;
        waiting->moved_ms = now_ms;
    }
    text_copy_cut(segment, sizeof segment, title != NULL ? &title[strlen(word)] : "");
    if (strcmp(segment, waiting->segment) > 0) {
        text_copy_cut(waiting->segment, sizeof waiting->segment, segment);
        waiting->moved_ms = now_ms;
    }
}

/* What `list` says of the member, or else its state. */
static void find_reason(struct waiting *waiting, char *reason, size_t size)
{
    struct node *cluster = NULL;
    const struct node *member;
    const char *problem;
    struct err err;

    if (ctl_get(waiting->ctl, "/cluster", &cluster, NULL, &err) != STATUS_OK) {
        text_copy_cut(reason, size, err.text);
        return;
    }
    member = member_find(cluster, waiting->member);
    waiting_note_progress(waiting, member, clock_boot_ms());
    problem = member == NULL ? "it is no longer a member" : member_field(member, "problem");
    if (problem[0] != '\0') {
        text_copy_cut(reason, size, problem);
    } else {
        (void)snprintf(reason, size, "its state is \"%s\"", member_field(member, "state"));
    }
}

void waiting_tell(void *waiting)
{
    struct waiting *self = waiting;
    const struct tree before = self->ctl->tree;
    char reason[sizeof self->told];

    if (time_since(clock_boot_ms(), self->asked_ms) < EVERY_MS) {
        return;
    }
    find_reason(self, reason, sizeof reason);
    self->ctl->tree = before;
    self->asked_ms = clock_boot_ms();
    if (!text_equal(reason, self->told)) {
        text_copy_cut(self->told, sizeof self->told, reason);
        (void)fprintf(stderr, "Waiting for member %s: %s\n", self->member, reason);
    }
}
