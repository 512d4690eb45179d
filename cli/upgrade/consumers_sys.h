/*
 * cli/upgrade/consumers_sys.h - the consumers of logical slots, before and during the stop.
 *
 * From version 17 on pg_upgrade creates each logical slot again, at the end of the new WAL. So it
 * rejects a slot that has a commit left to read, even an empty one such as the daemon's marker. A
 * fast stop ends all sessions, and then waits until each connected consumer has confirmed all WAL.
 * So writes can continue until the stop if each consumer is connected and keeps up.
 *
 * All functions run as the owner of the data directory.
 */
#ifndef PGBATON_CLI_UPGRADE_CONSUMERS_SYS_H
#define PGBATON_CLI_UPGRADE_CONSUMERS_SYS_H

#include "base/status.h"
#include "cli/upgrade/upgrade.h"

/* On the running primary: INVALID if the upgrade would lose a slot, or pg_upgrade would probably
 * reject one. It waits up to a minute for consumers to confirm the present position. */
MUST_CHECK enum status consumers_check(const struct upgrade *upgrade, struct err *err);

/* A fast stop of the old or the new server, if it runs. A consumer that does not confirm is
 * disconnected after that same time, because nobody can write meanwhile. Its slot stays. */
MUST_CHECK enum status consumers_stop_server(
    const struct upgrade *upgrade, bool is_new, uint32_t seconds, struct err *err);

/* After pg_upgrade has failed: true if it has rejected slots. Then `err` names them. */
bool consumers_were_rejected(const struct upgrade *upgrade, struct err *err);

#endif
