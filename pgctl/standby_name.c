#include "pgctl/standby_name.h"

#include "base/text.h"

static bool is_printable_ascii(const char *text)
{
    while (*text >= ' ' && *text <= '~') {
        text++;
    }
    return *text == '\0';
}

const char *standby_name_of(const char *member, char name[PG_NAME_SIZE])
{
    if (text_equal_nocase(member, STANDBY_NAME_NOBODY)) {
        text_copy_cut(name, PG_NAME_SIZE, "member " STANDBY_NAME_NOBODY); /* None has a blank. */
    } else if (text_equal_nocase(member, STANDBY_NAME_STRICT)) {
        text_copy_cut(name, PG_NAME_SIZE, "member " STANDBY_NAME_STRICT);
    } else if (text_equal(member, "*") || !is_printable_ascii(member)) {
        pg_slot_name(member, name, PG_NAME_SIZE);
    } else {
        text_copy_cut(name, PG_NAME_SIZE, member);
    }
    return name;
}

bool standby_name_is_of(const char *application_name, const char *member)
{
    char name[PG_NAME_SIZE];

    return text_equal_nocase(application_name, standby_name_of(member, name));
}
