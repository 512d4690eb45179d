#include "conf/login_advice.h"

#include <string.h>

#include "base/name.h"
#include "base/text.h"

#define WRONG_PASSWORD "28P01" /* The SQLSTATE, which no language changes. */

bool login_has_wrong_password(const char *error)
{
    return strstr(error, WRONG_PASSWORD) != NULL;
}

static const char *find_section(
    const struct conf_postgresql *postgresql, const struct conf_user *user)
{
    if (user == &postgresql->replication) {
        return "replication";
    }
    /* Without a section of its own, the role for rewinds has the superuser's very strings. */
    if (user->username == postgresql->superuser.username) {
        return "superuser";
    }
    return "rewind";
}

const char *login_advise(
    const struct conf_postgresql *postgresql, const struct conf_user *user, const char *error,
    char advice[LOGIN_ADVICE_SIZE])
{
    const char *section = find_section(postgresql, user);

    if (login_has_wrong_password(error)) {
        text_print(
            advice, LOGIN_ADVICE_SIZE,
            "run `" CTL_NAME " secrets repair` as root on the primary, which resets the password "
            "to postgresql.authentication.%s.password; if that setting is wrong "
            "here, fix it and reload",
            section);
    } else {
        text_print(advice, LOGIN_ADVICE_SIZE, "see postgresql.authentication.%s", section);
    }
    return advice;
}
