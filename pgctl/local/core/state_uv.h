/*
 * pgctl/local/core/state_uv.h - questions that every layer asks. They change nothing.
 */
#ifndef PGBATON_PGCTL_LOCAL_CORE_STATE_UV_H
#define PGBATON_PGCTL_LOCAL_CORE_STATE_UV_H

#include "pgctl/local/local_impl_uv.h"

bool watch_is_up(const struct local *local);
bool watch_is_gone(const struct local *local);
/* The primary of a paused cluster is in recovery. New configuration files would take its
 * restore_command away, and so end that recovery too early. */
bool watch_is_recovered_by_hand(const struct local *local);
/*
 * True if the data directory has WAL of an epoch of this cluster. Before that, a server that we
 * find is taken over as it is, and we leave standby.signal as its owner left it.
 */
bool watch_is_managed(const struct local *local);
/* True if the action at hand makes or remakes the data directory: what is in it means nothing yet.
 */
bool watch_makes_directory(const struct local *local);
/* True while the action PROMOTE runs. */
bool promote_is_under_way(const struct local *local);
/* True if that promotion first reads what is left in the archive of another site. */
bool promote_reads_rest(const struct local *local);

/* The user as which pg_rewind reads the files of its source. */
const struct conf_user *action_rewind_user(const struct local *local);
/* The sizes of segments and pages, as the control file says. */
struct wal_shape archive_shape(const struct local *local);
/* True if the settings have a restore_command, even if it is not in effect. */
bool archive_has_restore(const struct local *local);
const char *local_watchdog_device(const struct local *local);
/* What the server said: "..." of "connection to ... failed: FATAL:  28000: ...". */
const char *watch_words_of_server(const char *why);

#endif
