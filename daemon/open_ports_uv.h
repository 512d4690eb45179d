/*
 * daemon/open_ports_uv.h - whether new connections get in: at the ports of the other
 * members, and at the PgBouncer of this machine.
 */
#ifndef PGBATON_DAEMON_OPEN_PORTS_UV_H
#define PGBATON_DAEMON_OPEN_PORTS_UV_H

#include <uv.h>

#include "conf/conf.h"
#include "ha/ha.h"

#define OPEN_PORTS_EVERY_MS \
    2000 /* Call the next two this often. A knock has this long for its answer. */

struct open_ports;

struct open_ports *open_ports_create(uv_loop_t *loop);

/* Sets the bits of the ports in `around`. Each member gets one knock in `interval_ms`; 0: none. */
void open_ports_try_members(
    struct open_ports *open_ports, const struct ha *ha, uint64_t interval_ms,
    struct ha_surroundings *around);

/* Adds the findings of the topic POOLER. */
void open_ports_try_poolers(
    struct open_ports *open_ports, const struct conf_pgbouncer *conf, struct findings *found);

/* The loop frees the knocks that are under way a moment later. */
void open_ports_destroy(struct open_ports *open_ports);

#endif
