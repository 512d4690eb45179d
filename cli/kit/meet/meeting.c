#include "cli/kit/meet/meeting.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock_sys.h"
#include "base/name.h"
#include "cli/kit/await.h"
#include "cli/kit/place_sys.h"
#include "cli/member.h"
#include "cli/prompt_sys.h"

#define NAMES_SIZE 400
#define LOOK_MS    2000
#define POLL_MS    500

enum status meeting_read_code(struct meeting *meeting, struct err *err)
{
    return meeting->code_file == NULL ? STATUS_OK
                                      : handout_read_code(meeting->code_file, meeting->code, err);
}

/* --- The host --- */

void meeting_add(struct meeting *meeting, const char *name, const char *address, const char *text)
{
    const uint32_t i = meeting->count++;

    ASSERT(i < MEETING_GUESTS_MAX);
    text_copy_cut(meeting->addresses[i], IP_TEXT_SIZE, address);
    meeting->guests[i] =
        (struct handout_item){.name = name, .address = meeting->addresses[i], .text = text};
}

enum status meeting_add_members(
    struct meeting *meeting, const struct node *cluster, const char *self, struct err *err)
{
    const struct node *members = tree_child(cluster, "members");

    meeting->count = 0;
    for (const struct node *at = members == NULL ? NULL : members->first;
         at != NULL && meeting->count < MEETING_GUESTS_MAX; at = at->next) {
        const char *name = member_field(at, "name");
        char host[NODES_URL_SIZE];
        char address[IP_TEXT_SIZE];

        if (!nodes_host(member_field(at, "api_url"), host, sizeof host) ||
            !place_find_address(host, address, sizeof address)) {
            return ERR(
                err, NOT_FOUND,
                "this machine cannot resolve the address of %s, whose REST API is at \"%s\"; check "
                "its restapi.connect_address, and DNS or /etc/hosts on this machine",
                name, member_field(at, "api_url"));
        }
        if (text_equal(name, self)) {
            text_copy_cut(meeting->address, sizeof meeting->address, address);
        } else {
            meeting_add(meeting, name, address, NULL);
        }
    }
    return STATUS_OK;
}

void meeting_tell_all(struct meeting *meeting, const char *text)
{
    for (uint32_t i = 0; i < meeting->count; i++) {
        meeting->guests[i].text = text;
    }
}

/* "n2, n3 and n4". Returns how many guests have not come. */
static uint32_t name_missing(const struct meeting *meeting, char names[NAMES_SIZE])
{
    uint32_t missing = 0;
    struct text text;

    text_init(&text, names, NAMES_SIZE);
    for (uint32_t i = 0; i < meeting->count; i++) {
        missing += !meeting->guests[i].is_taken;
    }
    for (uint32_t i = 0, named = 0; i < meeting->count; i++) {
        if (!meeting->guests[i].is_taken) {
            const char *between = ++named == missing ? " and " : ", ";

            text_addf(&text, "%s%s", named == 1 ? "" : between, meeting->guests[i].name);
        }
    }
    return missing;
}

static void advise_on_firewall(const struct meeting *meeting, const struct meeting_call *call)
{
    const struct firewall_ports ports = {.items = {HANDOUT_PORT}, .count = 1};
    struct firewall_wish wish = {.count = 0};

    for (uint32_t i = 0; i < meeting->count; i++) {
        (void)firewall_wish_add(&wish, meeting->guests[i].address, &ports);
    }
    firewall_advise(call->wish != NULL ? call->wish : &wish);
}

static void say_what_to_do(const struct meeting *meeting, const struct meeting_call *call)
{
    const bool has_file = meeting->code_file != NULL;
    char names[NAMES_SIZE];

    (void)name_missing(meeting, names);
    (void)printf(
        "Run this on %s within %u minutes:\n\n    sudo " CTL_NAME " %s %s%s\n\n%s", names,
        MEETING_MINUTES, call->command, meeting->address, has_file ? " --code-file FILE" : "",
        call->remark == NULL ? "" : call->remark);
    if (!has_file) {
        (void)printf("That command asks for this code: %s\n", meeting->code);
    }
    if (!has_file && call->secret != NULL) {
        (void)printf(
            "Keep the code secret: it gives access to %s. Ctrl-C revokes it.\n", call->secret);
    }
    (void)fflush(stdout);
}

/* A guest that waits for a later meeting asks again and again, and is refused meanwhile. So
 * refusals are told only if there is a secret to lose. */
static void say_who_came(
    void *owner, const struct handout_item *guest, const char *address, const char *why)
{
    const struct meeting_call *call = owner;

    if (call->arrived != NULL && guest != NULL) {
        (void)printf("%s %s.\n", guest->name, call->arrived);
    } else if (call->secret != NULL) {
        (void)printf("A connection from %s was refused: %s.\n", address, why);
    }
    (void)fflush(stdout);
}

static void say_late(const struct meeting *meeting, const char *help)
{
    for (uint32_t i = 0; i < meeting->count; i++) {
        if (!meeting->guests[i].is_taken) {
            (void)printf("Waiting for %s. %s\n", meeting->guests[i].name, help);
        }
    }
}

static void excuse_guests(struct meeting *meeting, const struct meeting_call *call)
{
    for (uint32_t i = 0; i < meeting->count && call->excuse != NULL; i++) {
        struct handout_item *guest = &meeting->guests[i];
        const char *why = guest->is_taken ? NULL : call->excuse(call->owner, guest->name);

        if (why != NULL) {
            guest->is_taken = true;
            (void)printf("%s %s.\n", guest->name, why);
            (void)fflush(stdout);
        }
    }
}

/* A later meeting has `help`, and an empty `call`. */
static enum status hold(
    struct meeting *meeting, struct meeting_call call, uint64_t patience_ms, const char *help,
    struct err *err)
{
    struct handout handout = {
        .code = meeting->code,
        .address = meeting->address,
        .port = HANDOUT_PORT,
        .items = meeting->guests,
        .item_count = meeting->count,
        .told = say_who_came,
        .owner = &call,
    };
    struct await await = await_begin(NULL, patience_ms, 0);
    char names[NAMES_SIZE];
    struct giver *giver;
    enum status status;

    for (uint32_t i = 0; i < meeting->count; i++) {
        meeting->guests[i].is_taken = false;
    }
    excuse_guests(meeting, &call);
    if (name_missing(meeting, names) == 0) {
        return STATUS_OK;
    }
    status = handout_open(&handout, &giver, err);
    if (status == STATUS_OK && help == NULL) {
        advise_on_firewall(meeting, &call);
        say_what_to_do(meeting, &call);
    }
    for (uint64_t look_ms = 0; status == STATUS_OK && name_missing(meeting, names) > 0;) {
        if (clock_boot_ms() < look_ms) {
            handout_serve(giver, look_ms);
        } else if (clock_boot_ms() - await.since_ms >= patience_ms) {
            status =
                ERR(err, TIMEOUT, "%s %s not connected%s", names,
                    name_missing(meeting, names) == 1 ? "has" : "have",
                    help == NULL ? ", and the code has expired. Run this command again" : "");
        } else {
            if (help != NULL && await_is_late(&await)) {
                say_late(meeting, help);
            }
            excuse_guests(meeting, &call);
            look_ms = clock_boot_ms() + LOOK_MS;
        }
    }
    handout_close(giver);
    return status;
}

enum status meeting_open(struct meeting *meeting, const struct meeting_call *call, struct err *err)
{
    if (meeting->code[0] == '\0') {
        handout_make_code(meeting->code);
    }
    return hold(meeting, *call, MEETING_MS, NULL, err);
}

enum status meeting_repeat(
    struct meeting *meeting, uint64_t patience_ms, const char *help, struct err *err)
{
    return hold(meeting, (struct meeting_call){.command = NULL}, patience_ms, help, err);
}

/* --- A guest --- */

enum status meeting_ask_code(struct meeting *meeting, struct err *err)
{
    return meeting->code[0] != '\0' || prompt_secret("Code", meeting->code, sizeof meeting->code)
               ? STATUS_OK
               : ERR(err, REFUSED, "no code was entered; in a script, use --code-file");
}

enum status meeting_visit(
    const struct meeting *meeting, handout_keep *keep, void *owner, struct err *err)
{
    return handout_fetch(meeting->from, HANDOUT_PORT, meeting->code, keep, owner, err);
}

struct guest {
    handout_keep *keep;
    void *owner;
    bool has_answer;
};

static enum status note_answer(void *owner, char *text, struct err *err)
{
    struct guest *guest = owner;

    guest->has_answer = true;
    return guest->keep(guest->owner, text, err);
}

/* The firewall that would fail a visit with this error. */
static enum firewall_kind suspect(const struct err *err)
{
    if (strstr(err->text, HANDOUT_REJECTED) != NULL) {
        return FIREWALL_FIREWALLD;
    }
    return strstr(err->text, HANDOUT_DROPPED) != NULL ? FIREWALL_UFW : FIREWALL_NONE;
}

enum status meeting_come(struct meeting *meeting, handout_keep *keep, void *owner, struct err *err)
{
    struct await await = await_begin(NULL, MEETING_MS, POLL_MS);
    struct guest guest = {.keep = keep, .owner = owner};
    enum firewall_kind suspected = FIREWALL_NONE;

    if (meeting_ask_code(meeting, err) != STATUS_OK) {
        return err->status;
    }
    for (bool is_first = true;; is_first = false) {
        const enum status status = meeting_visit(meeting, note_answer, &guest, err);

        if (status != STATUS_OK && suspected == FIREWALL_NONE) {
            suspected = suspect(err);
            firewall_advise_other(
                suspected, meeting->from, HANDOUT_PORT,
                "The command that is waiting on that machine has printed all the rules that its "
                "firewall needs.\n");
        }
        if ((status != STATUS_IO && status != STATUS_TIMEOUT) || guest.has_answer ||
            meeting->code_file == NULL || !await_more(&await)) {
            return status;
        }
        if (is_first) {
            (void)printf("%s. Retrying for %u minutes.\n", err->text, MEETING_MINUTES);
            (void)fflush(stdout);
        }
    }
}
