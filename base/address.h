/*
 * base/address.h - compares addresses as the name service does. Pure.
 */
#ifndef PGBATON_BASE_ADDRESS_H
#define PGBATON_BASE_ADDRESS_H

#include <stdbool.h>

/* For "host" or "host:port". Capitals and a dot at the end of the host make no difference. */
bool address_same(const char *a, const char *b);

#endif
