/*
 * pgctl/format/pending.h - shortens the list of the settings that wait for a restart. Pure.
 */
#ifndef PGBATON_PGCTL_FORMAT_PENDING_H
#define PGBATON_PGCTL_FORMAT_PENDING_H

#include <stddef.h>

/*
 * Copies `reasons`, a JSON object with an object for each setting. If it is too long, the copy has
 * the settings that fit, and then one with a name such as "and 3 more" and with empty values.
 * `size` is at least 128.
 */
void pending_copy(char *target, size_t size, const char *reasons);

#endif
