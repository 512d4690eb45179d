#include "cli/kit/meet/meet.h"

#include <stdio.h>
#include <string.h>

#include "base/name.h"
#include "cli/kit/meet/invite.h"
#include "cli/kit/place_sys.h"
#include "cli/member.h"
#include "cli/nodes.h"

static enum status find_address(
    const struct node *member, char address[PLAN_ADDRESS_SIZE], struct err *err)
{
    char host[NODES_URL_SIZE];

    return nodes_host(member_field(member, "api_url"), host, sizeof host) &&
                   place_find_address(host, address, PLAN_ADDRESS_SIZE)
               ? STATUS_OK
               : ERR(err, NOT_FOUND,
                     "this machine finds no IP address for %s, whose REST API is at \"%s\"; check "
                     "its restapi.connect_address, and the name server or /etc/hosts here",
                     member_field(member, "name"), member_field(member, "api_url"));
}

enum status meet_prepare(
    const struct node *cluster, const char *self, struct meet *meet, struct err *err)
{
    static char addresses[PLAN_NODES_MAX][PLAN_ADDRESS_SIZE];
    const struct node *members = tree_child(cluster, "members");
    enum status status = STATUS_OK;

    handout_make_code(meet->code);
    meet->count = 0;
    meet->help = "";
    for (const struct node *member = members == NULL ? NULL : members->first;
         member != NULL && status == STATUS_OK && meet->count < PLAN_NODES_MAX;
         member = member->next) {
        const char *name = member_field(member, "name");

        if (text_equal(name, self)) {
            status = find_address(member, meet->address, err);
            continue;
        }
        status = find_address(member, addresses[meet->count], err);
        meet->items[meet->count] =
            (struct handout_item){.name = name, .address = addresses[meet->count]};
        meet->count++;
    }
    return status;
}

static const struct meet *current; /* A handout has no place for it. */

static void say_what_to_do(const struct handout *handout)
{
    (void)printf(
        "Run this on each other node:\n\n    sudo %s %s %s\n\nIt asks for this code: %s\n",
        CTL_NAME, current->command, handout->address, handout->code);
    (void)fflush(stdout);
}

static void say_late(const struct handout *handout, const struct handout_item *item)
{
    (void)handout;
    (void)printf("Waiting for %s. %s\n", item->name, current->help);
    (void)fflush(stdout);
}

static void say_nothing(const struct handout *handout)
{
    (void)handout;
}

/* A node that waits for the next step asks again and again, and is refused meanwhile. */
static void tell(void *owner, const struct handout_item *item, const char *address, const char *why)
{
    (void)owner;
    (void)address;
    (void)why;
    if (item != NULL) {
        (void)printf("%s is ready.\n", item->name);
        (void)fflush(stdout);
    }
}

static void tell_nothing(
    void *owner, const struct handout_item *item, const char *address, const char *why)
{
    (void)owner;
    (void)item;
    (void)address;
    (void)why;
}

int meet_lead(struct meet *meet, bool is_first)
{
    struct handout handout = {
        .code = meet->code,
        .address = meet->address,
        .port = HANDOUT_PORT,
        .items = meet->items,
        .item_count = meet->count,
        .timeout_ms = meet->patience_ms,
        .ready = is_first ? say_what_to_do : say_nothing,
        .told = is_first ? tell : tell_nothing,
        .late = is_first ? NULL : say_late,
    };
    struct err err;
    enum status status;

    current = meet;
    for (uint32_t i = 0; i < meet->count; i++) {
        meet->items[i].is_taken = false;
    }
    status = meet->count == 0 ? STATUS_OK : handout_give(&handout, &err);
    for (uint32_t i = 0; i < meet->count && status == STATUS_TIMEOUT; i++) {
        if (!meet->items[i].is_taken) {
            (void)ctl_error("%s has not come", meet->items[i].name);
        }
    }
    if (status != STATUS_OK && status != STATUS_TIMEOUT) {
        return ctl_fail(&err);
    }
    return status == STATUS_OK ? CTL_OK : CTL_FAILED;
}
