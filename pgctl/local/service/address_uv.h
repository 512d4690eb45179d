/*
 * pgctl/local/service/address_uv.h - the addresses that only the primary has.
 */
#ifndef PGBATON_PGCTL_LOCAL_SERVICE_ADDRESS_UV_H
#define PGBATON_PGCTL_LOCAL_SERVICE_ADDRESS_UV_H

#include "pgctl/local/local_impl_uv.h"

/* There is a connection to a guard: it may have addresses that are not in the settings any more. */
void address_begin(struct local *local);

/* The daemon exits for good. The addresses stay only beside a server that it leaves running. */
void address_end(struct local *local);

/* The guard's answer; NULL: it has done so. */
void address_answered(struct local *local, const struct guard_refused *refused);

#endif
