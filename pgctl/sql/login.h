/*
 * pgctl/sql/login.h - the users of the settings as settings of a connection. Pure.
 */
#ifndef PGBATON_PGCTL_LOGIN_H
#define PGBATON_PGCTL_LOGIN_H

#include <stddef.h>

#include "conf/conf.h"
#include "pgctl/sql/sql_setting.h"

/* A value of require_auth: the server gets no password in clear text. */
#define LOGIN_NOT_CLEAR "!password"

/* Adds a setting after the first `count`, unless its value is NULL or empty. Returns the new count.
 * `settings` has SQL_SETTINGS_MAX places. */
size_t login_add(struct sql_setting settings[], size_t count, const char *key, const char *value);

/* The same for all that the user has to say about the encryption of a connection. */
size_t login_add_tls(const struct conf_user *user, struct sql_setting settings[], size_t count);

/* All settings of a connection to the admin console of PgBouncer. Returns their number. */
size_t login_pgbouncer(
    const struct conf_pgbouncer *conf, const char *host, const char *port,
    struct sql_setting settings[]);

/*
 * The option require_auth for connections to other nodes; NULL: none. While PostgreSQL is down
 * there, anybody may listen at its port. So no server gets a password in clear text, unless the
 * settings have its certificate checked.
 */
const char *login_require_auth(const struct conf_user *user);

#endif
