/*
 * daemon/surroundings_uv.h - tells the engine what clients meet around PostgreSQL: the ports of the
 * other members, the PgBouncer of this machine, its disks and its certificate.
 */
#ifndef PGBATON_DAEMON_SURROUNDINGS_UV_H
#define PGBATON_DAEMON_SURROUNDINGS_UV_H

struct daemon;

/* The engine has to be open. */
void surroundings_open(struct daemon *daemon);
/* It may also be called if surroundings_open() was not. The memory is freed a moment later. */
void surroundings_close(struct daemon *daemon);

#endif
