#include "cli/each.h"

#include <ctype.h>
#include <stdio.h>

#include "cli/member.h"

static int report(const struct each_call *call, const char *name, struct client_answer *answer)
{
    const char *body = ctl_answer_text(answer);

    for (uint32_t i = 0; i < call->meaning_count; i++) {
        const struct each_meaning *meaning = &call->meanings[i];

        if (meaning->code == answer->code &&
            (meaning->answer == ANSWER_PLAIN || meaning->answer == ctl_answer_code(answer))) {
            const char *result = meaning->success ? "Success: " : "Failed: ";

            (void)printf(
                "%s%s %s\n", isupper((unsigned char)meaning->text[0]) != 0 ? "" : result,
                meaning->text, name);
            return meaning->success ? CTL_OK : CTL_FAILED;
        }
    }
    (void)printf(
        "Failed: %s for member %s, status code=%ld, (%s)\n", call->action, name, answer->code,
        body);
    return CTL_FAILED;
}

/* `to` is NULL if any node may take the request. */
static int send_and_report(
    struct ctl *ctl, const struct node *to, const char *name, const struct each_call *call)
{
    struct client_answer answer;
    struct err err;
    const enum status sent = to != NULL ? ctl_send_to(ctl, to, &call->request, &answer, &err)
                                        : ctl_send(ctl, &call->request, &answer, &err);
    int status = CTL_FAILED;

    if (sent == STATUS_OK) {
        status = report(call, name, &answer);
    } else {
        (void)printf("Failed: %s for member %s, (%s)\n", call->action, name, err.text);
    }
    client_answer_deinit(&answer);
    return status;
}

int each_send_one(struct ctl *ctl, const struct node *member, const struct each_call *call)
{
    return send_and_report(ctl, member, member_field(member, "name"), call);
}

int each_send_about(struct ctl *ctl, const struct node *member, const struct each_call *call)
{
    return send_and_report(ctl, NULL, member_field(member, "name"), call);
}

int each_send(struct ctl *ctl, const struct selection *selection, const struct each_call *call)
{
    int status = CTL_OK;

    for (uint32_t i = 0; i < selection->count; i++) {
        if (each_send_one(ctl, selection->members[i], call) != CTL_OK) {
            status = CTL_FAILED;
        }
    }
    return status;
}
