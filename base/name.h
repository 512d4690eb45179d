/*
 * base/name.h - the name and the version of the product. They stand only here.
 */
#ifndef PGBATON_BASE_NAME_H
#define PGBATON_BASE_NAME_H

#define PRODUCT_NAME    "pgbaton"
#define PRODUCT_VERSION "0.9.0"
#define CTL_NAME        "pgbatonctl"
#define GUARD_NAME      "pgbaton-guard"

#endif
