/*
 * conf/sample_passwords.h - finds the passwords that the samples and the manual print. Pure.
 *
 * No new cluster gets one. An existing cluster may have one, and its nodes must still start, join
 * and be rebuilt. A node with empty disks does not know at its start which of these it will do, so
 * the daemon refuses only when it is told to make the first data directory. api/auth.h accepts none
 * of them from another machine.
 */
#ifndef PGBATON_CONF_SAMPLE_PASSWORDS_H
#define PGBATON_CONF_SAMPLE_PASSWORDS_H

#include "conf/conf.h"
#include "conf/problem.h"

/* True if `password`, which may be NULL, is one of them. */
bool sample_passwords_have(const char *password);

/* Adds a mistake for each such password that the API or one of the daemon's roles has. With
 * `may_begin`, those that a new cluster would get from these settings are errors instead. */
void sample_passwords_check(const struct conf *conf, bool may_begin, struct problems *problems);

#endif
