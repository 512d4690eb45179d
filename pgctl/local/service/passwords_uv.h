/*
 * pgctl/local/service/passwords_uv.h - which of a role's two passwords goes into the password file.
 *
 * While a role has a next_password, the daemon's own logins try both. The WAL receiver, pg_rewind
 * and pg_basebackup try only one. So they get the one that another server has last accepted.
 */
#ifndef PGBATON_PGCTL_LOCAL_SERVICE_PASSWORDS_UV_H
#define PGBATON_PGCTL_LOCAL_SERVICE_PASSWORDS_UV_H

#include "pgctl/local/local_impl_uv.h"

/* `user` is one of the roles in local->pg. */
const char *passwords_choose(const struct local *local, const struct conf_user *user);

/* For `logged_in` of a connection to another server. `owner` is the struct local. */
void passwords_note_login(void *owner, const char *role, bool by_next_password);

/* Call this when local->pg has changed. */
void passwords_take_settings(struct local *local);

/* Logs in where a standby with two passwords does not stream, to learn which one counts there. */
void passwords_tick(struct local *local);
void passwords_forget(struct local *local);

#endif
