/*
 * conf/login_advice.h - what helps if a server refuses one of our roles. Pure.
 */
#ifndef PGBATON_CONF_LOGIN_ADVICE_H
#define PGBATON_CONF_LOGIN_ADVICE_H

#include "conf/conf.h"

#define LOGIN_ADVICE_SIZE 256

/* True if this error of a login says that the password is wrong. */
bool login_has_wrong_password(const char *error);

/* `user` points to one of the three roles in `postgresql`. The advice names the key from which that
 * role has its password. It returns `advice`. */
const char *login_advise(
    const struct conf_postgresql *postgresql, const struct conf_user *user, const char *error,
    char advice[LOGIN_ADVICE_SIZE]);

#endif
