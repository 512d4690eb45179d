/*
 * base/path.h - builds the path of a file. A path is never shortened, because the shorter one may
 * name another file.
 */
#ifndef PGBATON_BASE_PATH_H
#define PGBATON_BASE_PATH_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/attr.h"

/* No file can exist or be created at or below this path, and an error message that quotes it gives
 * the reason. */
#define PATH_TOO_LONG "/dev/null/path-too-long"

/*
 * Formats a path. If it does not fit, `path` becomes PATH_TOO_LONG and the result is false. So a
 * caller may ignore the result if it handles the failure of the access that follows. `size` is at
 * least that of PATH_TOO_LONG.
 */
PRINTF(3, 4) bool path_print(char *path, size_t size, const char *format, ...);
PRINTF(3, 0) bool path_printv(char *path, size_t size, const char *format, va_list args);

#endif
