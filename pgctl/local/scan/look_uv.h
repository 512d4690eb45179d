/*
 * pgctl/local/scan/look_uv.h - facts from the data directory.
 */
#ifndef PGBATON_PGCTL_LOCAL_SCAN_LOOK_UV_H
#define PGBATON_PGCTL_LOCAL_SCAN_LOOK_UV_H

#include "pgctl/local/local_impl_uv.h"

void watch_look(struct local *local);
/* The same for the broken directory of a standby that runs. */
void watch_look_again(struct local *local);
void watch_look_done(struct local *local, const struct files_look *look);

/* Makes standby.signal again if it is missing. Then it lets others start a server in the directory,
 * because such a server is a standby. */
void watch_protect(struct local *local);

/* Reads `facts.origin` if the timeline has changed. */
void watch_read_origin(struct local *local);

#endif
