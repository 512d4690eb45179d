/*
 * daemon/certificates.h - tries the certificates of the settings, without a daemon.
 */
#ifndef PGBATON_DAEMON_CERTIFICATES_H
#define PGBATON_DAEMON_CERTIFICATES_H

#include "conf/conf.h"
#include "conf/problem.h"

/* Reads them as the daemon does, and adds an error for each one with which it would not start: a
 * file is missing, or a key does not belong to its certificate. */
void certificates_check(const struct conf *conf, struct problems *problems);

/* The part of it that also suits a machine that is no node: it warns of a ctl.certfile that nodes
 * may refuse for its purposes. */
void certificates_check_ctl(const struct conf *conf, struct problems *problems);

#endif
