#include "pgctl/format/members.h"

#include <string.h>

#include "base/address.h"
#include "base/assert.h"
#include "base/text.h"
#include "pgctl/format/lines.h"

#define HEADING    "# Written by pgbaton: the members of the cluster. Do not edit.\n"
#define MEMBER_KEY "\nmember: "

void members_print(const struct members *members, char text[MEMBERS_TEXT_SIZE])
{
    struct text out;

    text_init(&out, text, MEMBERS_TEXT_SIZE);
    text_addf(&out, HEADING "scope: %s\nname: %s", members->scope, members->name);
    for (uint32_t i = 0; i < members->count; i++) {
        text_addf(&out, MEMBER_KEY "%s", members->addresses[i]);
    }
    text_add(&out, "\n");
    ASSERT(!text_overflowed(&out));
}

bool members_parse(const char *text, struct members *members)
{
    members->count = 0;
    for (const char *at = strstr(text, MEMBER_KEY); at != NULL; at = strstr(&at[1], MEMBER_KEY)) {
        if (members->count == MEMBERS_MAX ||
            !lines_value(
                &at[1], "member", members->addresses[members->count], MEMBERS_ADDRESS_SIZE)) {
            return false;
        }
        members->count++;
    }
    return members->count > 0 && text_ends_with(text, "\n") &&
           lines_value(text, "scope", members->scope, sizeof members->scope) &&
           lines_value(text, "name", members->name, sizeof members->name);
}

bool members_have(const struct members *members, const char *scope, const char *address)
{
    for (uint32_t i = 0; i < members->count && text_equal(members->scope, scope); i++) {
        if (address_same(members->addresses[i], address)) {
            return true;
        }
    }
    return false;
}

bool members_were_with(const struct members *members, const char *scope, const char *name)
{
    return members->count > 1 && text_equal(members->scope, scope) &&
           text_equal(members->name, name);
}
