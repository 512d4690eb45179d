/*
 * base/sparse.h - clears and copies large structs that are mostly empty. Pure.
 *
 * A page that was never written takes no memory, even if it is read. These functions write only
 * where something changes. So a buffer for the largest input costs only as much as is in it.
 */
#ifndef PGBATON_BASE_SPARSE_H
#define PGBATON_BASE_SPARSE_H

#include <stddef.h>

/* They have the same result as memset() with 0, and as memcpy(). */
void sparse_clear(void *target, size_t size);
void sparse_copy(void *target, const void *source, size_t size);

#endif
