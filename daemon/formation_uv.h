/*
 * daemon/formation_uv.h - with which nodes a node without a Raft store may form a new cluster.
 *
 * It cannot tell a first start from the loss of its store, and a silent partner may still serve. So
 * it waits for all partners: those of the settings, and the members that its data directory names.
 */
#ifndef PGBATON_DAEMON_FORMATION_UV_H
#define PGBATON_DAEMON_FORMATION_UV_H

#include "daemon/daemon_impl_uv.h"

/* Completes the partners of the daemon, and decides how long it waits for them. Call this before
 * the engine gets its settings. It fails if the node cannot know whether it has partners. */
MUST_CHECK enum status formation_open(
    struct daemon *daemon, const struct raft_loaded *loaded, struct err *err);

/* Call this after each step of Raft. It has the members recorded, and logs the awaited partner. */
void formation_watch(struct daemon *daemon);

/* `recover --new-cluster`: forms the cluster without the missing partners, and answers the caller.
 */
void formation_force(struct daemon *daemon, const struct command *command);

/* True if the daemon need not restart for these raft.partner_addrs, because all are members. */
bool formation_knows_partners(const struct daemon *daemon, const struct conf *conf);

#endif
