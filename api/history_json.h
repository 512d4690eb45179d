/*
 * api/history_json.h - the entries of GET /history from before this Raft store began.
 *
 * A major upgrade begins with an empty store. It leaves the last answer of GET /history beside it,
 * in the file HISTORY_FILE_NAME of conf/history_file.h.
 */
#ifndef PGBATON_API_HISTORY_JSON_H
#define PGBATON_API_HISTORY_JSON_H

#include <stdint.h>

/* The text of that file, which the caller frees. NULL if there is none. `store_dir` may be NULL. */
char *history_read_earlier(const char *store_dir);

/*
 * Puts the earlier entries before the `own` ones, as far as the list stays within `max` (0: any
 * number). It takes over `own`. The caller frees the result.
 */
char *history_join(const char *earlier, char *own, uint64_t max);

#endif
